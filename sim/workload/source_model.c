/* source_model.c: writes the events of the modelled source, and serves them as a link. */
#include "sim/workload/source_model.h"

#include "base/text.h"
#include "binlog/format/change.h"
#include "binlog/format/rows.h"
#include "row/table/table.h"
#include "row/text/collation.h"

#define COUNTER_COUNT 8
#define DDL_PERIOD    30
#define XA_PERIOD     7
#define PAUSE_US_MAX  12000
/* Each transaction begins a slot of its file, so a position tells its number. */
#define FILE_SLOTS  25
#define SLOT_BYTES  4096
#define FILE_PREFIX "model."

static const char *const first_statements[] = {
    "CREATE DATABASE followed", "CREATE TABLE counters (id INT PRIMARY KEY, n INT, UNIQUE (n))",
    "CREATE TABLE journal (n INT)"};
static const struct later_ddl {
    const char *text;
    /* A transaction that has a table comes with its evaluated change, as from Tessera (A3). */
    const char *table;
    enum change_item_kind kind;
    uint16_t column_count; /* Of the new definition. */
    bool is_unfinished; /* The statement fails later, so the source never shows the table (A4). */
} later_ddls[] = {
    {"CREATE TABLE made LIKE only_on_source", "made", CHANGE_CREATE_TABLE, 1, false},
    {.text = "ALTER TABLE journal ADD INDEX by_n (n)"},
    {"CREATE TABLE halfway (id BIGINT PRIMARY KEY)", "halfway", CHANGE_CREATE_TABLE, 1, true},
    {"ALTER TABLE made ADD n BIGINT UNIQUE", "made", CHANGE_ALTER_TABLE, 2, false},
    {"RENAME TABLE made TO renamed", "made", CHANGE_RENAME, 0, false},
    {.text = "ALTER TABLE renamed DROP INDEX n"},
    {.text = "ALTER TABLE journal DROP INDEX by_n"},
    {"DROP TABLE halfway", "halfway", CHANGE_DROP_TABLE, 0, false},
    {"DROP TABLE renamed", "renamed", CHANGE_DROP_TABLE, 0, false}};
enum { FILLING = ARRAY_COUNT(first_statements) + 1 }; /* This one inserts the counters. */

bool source_model_has_rows(uint64_t number) { return number > FILLING && number % DDL_PERIOD != 0; }

struct gtid_source source_model_gtid_source(void) {
    struct gtid_source source = {0};
    memset(source.uuid, 0x11, sizeof source.uuid);
    return source;
}

/* ---- events ---- */

static void put_statement(struct binlog_writer *writer, const char *text) {
    binlog_put_query(writer, &(struct binlog_query){.text = slice_of_text(text),
                                                    .database = SLICE_LITERAL("followed")});
}

/* Encodes a table with its first columns, each of which has an index. */
static struct slice made_definition(const char *name, uint16_t column_count, struct arena *arena) {
    const struct column_definition columns[] = {
        {.name = SLICE_LITERAL("id"), .type = column_type_bigint(COLUMN_NOT_NULL)},
        {.name = SLICE_LITERAL("n"), .type = column_type_bigint(0), .default_kind = DEFAULT_VALUE}};
    const struct index_part parts[] = {{.column = 0}, {.column = 1}};
    const struct index_definition indexes[] = {
        {.name = SLICE_LITERAL("PRIMARY"), .part_count = 1, .parts = &parts[0]},
        {.name = SLICE_LITERAL("n"), .kind = INDEX_UNIQUE, .part_count = 1, .parts = &parts[1]}};
    const struct table_definition table = {.database = SLICE_LITERAL("followed"),
                                           .name = slice_of_text(name),
                                           .collation = COLLATION_DEFAULT,
                                           .collation_weights_version = COLLATION_WEIGHTS_VERSION,
                                           .column_count = column_count,
                                           .index_count = column_count,
                                           .partition_part_count = 1,
                                           .columns = columns,
                                           .indexes = indexes};
    struct buffer out = buffer_of(arena);
    table_encode(&table, &out);
    return buffer_slice(&out);
}

static void put_later_ddl(struct binlog_writer *writer, const struct later_ddl *ddl) {
    struct arena *arena = writer->out->arena;
    struct change_item item = {.kind = ddl->kind, .entry.database = SLICE_LITERAL("followed")};
    if (ddl->column_count > 0) item.after = made_definition(ddl->table, ddl->column_count, arena);
    if (ddl->kind == CHANGE_ALTER_TABLE) item.before = made_definition(ddl->table, 1, arena);
    if (ddl->is_unfinished) item.details = CHANGE_UNFINISHED;
    if (ddl->kind == CHANGE_RENAME)
        item.other = (struct change_name){item.entry.database, SLICE_LITERAL("renamed")};
    if (ddl->table != NULL) {
        item.entry.name = slice_of_text(ddl->table);
        const struct binlog_change change = {.items = &item, .count = 1};
        binlog_put_change(writer, binlog_change_encode(&change, arena));
    }
    put_statement(writer, ddl->text);
}

/* Appends a statement that changes one row of `counters`, or of `journal` if it has one value. An
 * update has a minimal before-image. */
static void put_row(struct source_model *model, struct binlog_writer *writer, uint8_t type,
                    const struct value *values, uint32_t count) {
    struct binlog_column columns[] = {{.type = MYSQL_TYPE_LONG, .is_nullable = count == 1},
                                      {.type = MYSQL_TYPE_LONG, .is_nullable = true}};
    const struct binlog_table table = {.id = count,
                                       .database = SLICE_LITERAL("followed"),
                                       .name = count == 1 ? SLICE_LITERAL("journal")
                                                          : SLICE_LITERAL("counters"),
                                       .column_count = count,
                                       .columns = columns};
    const struct slice first = SLICE_LITERAL("\1"), all = count == 1 ? first : SLICE_LITERAL("\3");
    const struct binlog_rows rows = {
        .type = type,
        .table_id = table.id,
        .flags = BINLOG_ROWS_STATEMENT_END,
        .column_count = count,
        .before_columns = type == BINLOG_WRITE_ROWS ? SLICE_EMPTY : first,
        .after_columns = type == BINLOG_DELETE_ROWS ? SLICE_EMPTY : all};
    binlog_put_table_map(writer, &table);
    size_t start = binlog_rows_begin(writer, &rows);
    const struct slice images[] = {rows.before_columns, rows.after_columns};
    for (size_t i = 0; i < ARRAY_COUNT(images); i++) {
        if (images[i].size == 0) continue;
        enum status status =
            binlog_image_encode(&table, images[i], values, &model->link_arena, writer->out);
        CHECK(status == STATUS_OK);
    }
    binlog_event_end(writer, start);
}

static void put_changes(struct source_model *model, struct binlog_writer *writer) {
    const int64_t number = (int64_t)model->number;
    for (int64_t id = 0; number == FILLING && id < COUNTER_COUNT; id++)
        put_row(model, writer, BINLOG_WRITE_ROWS, (struct value[]){value_of_int(id), value_null()},
                2);
    if (number == FILLING) return;
    const struct value counter[] = {value_of_int(number % COUNTER_COUNT), value_of_int(number)};
    const struct value old = value_of_int(number - SOURCE_MODEL_WINDOW);
    put_row(model, writer, BINLOG_UPDATE_ROWS, counter, 2);
    put_row(model, writer, BINLOG_WRITE_ROWS, &counter[1], 1);
    if (old.i > 0 && source_model_has_rows(old.u))
        put_row(model, writer, BINLOG_DELETE_ROWS, &old, 1);
}

static void put_anonymous(struct source_model *model, struct binlog_writer *writer) {
    const uint64_t slot = (model->number - 1) % FILE_SLOTS,
                   file = (model->number - 1) / FILE_SLOTS + 1;
    const struct binlog_place place = {
        slice_of_text(arena_printf(&model->arena, FILE_PREFIX "%06lu", (unsigned long)file)),
        BINLOG_MAGIC_BYTES + slot * SLOT_BYTES};
    if (slot == 0 || !model->is_announced) binlog_put_rotate(writer, &place);
    model->is_announced = true;
    writer->position = place.position;
    binlog_put_gtid(writer, &(struct binlog_gtid){0}, 0);
}

/* Returns the number of transactions that begin before the requested position. */
static uint64_t count_before(const struct source_request *request) {
    uint64_t file = 1;
    CHECK(request->offset != 0);
    if (request->file.size > 0) {
        enum status status = text_parse_u64(
            slice_part(request->file, strlen(FILE_PREFIX), request->file.size), &file);
        CHECK(status == STATUS_OK);
    }
    return (file - 1) * FILE_SLOTS +
           (request->offset - BINLOG_MAGIC_BYTES + SLOT_BYTES - 1) / SLOT_BYTES;
}

static struct slice transaction_events(struct source_model *model) {
    const uint64_t number = model->number;
    struct buffer out = buffer_of(&model->arena);
    struct binlog_writer writer = {.out = &out, .server_id = SOURCE_MODEL_ID, .time_s = 1700000000};
    if (model->link.is_by_position)
        put_anonymous(model, &writer);
    else
        binlog_put_gtid(&writer,
                        &(struct binlog_gtid){.gtid = {source_model_gtid_source(), number}}, 0);
    if (number < FILLING) {
        put_statement(&writer, first_statements[number - 1]);
    } else if (number % DDL_PERIOD == 0) {
        put_later_ddl(&writer, &later_ddls[(number / DDL_PERIOD - 1) % ARRAY_COUNT(later_ddls)]);
    } else if (number % XA_PERIOD == 0) {
        put_statement(&writer, "XA START X'78',X'',1");
        put_changes(model, &writer);
        put_statement(&writer, "XA END X'78',X'',1");
        binlog_put_xa_prepare(
            &writer, &(struct binlog_xa_prepare){true, 1, SLICE_LITERAL("x"), SLICE_EMPTY});
    } else {
        put_statement(&writer, "BEGIN");
        put_changes(model, &writer);
        binlog_put_xid(&writer, number);
    }
    return buffer_slice(&out);
}

/* ---- the link ---- */

static enum status link_open(struct source_link *link, struct waiter *waiter,
                             const struct source_request *request) {
    struct source_model *model = CONTAINER_OF(link, struct source_model, link);
    enum status status = gtid_set_decode(request->gtids, &model->link_arena, &model->excluded);
    CHECK(status == STATUS_OK);
    /* The progress may advance after it was read, so the applier must bear repetitions. */
    if (random_chance(&model->random, 0.2)) model->excluded.count = 0;
    model->number = link->is_by_position ? count_before(request) : 0;
    model->is_announced = false;
    model->ready_us = waiter->now_us;
    return STATUS_OK;
}

static enum status link_next(struct source_link *link, struct waiter *waiter, uint64_t until_us,
                             struct slice *event_out) {
    struct source_model *model = CONTAINER_OF(link, struct source_model, link);
    const struct gtid_source source = source_model_gtid_source();
    model->is_applying_ddl = false;
    if (waiter_must_stop(waiter)) return STATUS_CANCELLED;
    if (waiter->now_us < MIN(model->ready_us, until_us)) {
        waiter->deadline_us = MIN(model->ready_us, until_us);
        enum wait_result result = waiter_wait(waiter, WAIT_CLIENT);
        waiter->deadline_us = UINT64_MAX;
        if (result == WAIT_CANCELLED) return STATUS_CANCELLED;
    }
    if (waiter->now_us < model->ready_us) return STATUS_BUSY;
    if (random_chance(&model->random, 0.001)) return STATUS_UNAVAILABLE;
    if (model->events.size == 0) {
        arena_reset(&model->arena);
        model->number = gtid_set_next_missing(&model->excluded, &source, model->number + 1);
        model->events = transaction_events(model);
    }
    enum status status = binlog_next_event(&model->events, event_out);
    CHECK(status == STATUS_OK);
    model->is_applying_ddl = !source_model_has_rows(model->number);
    if (random_chance(&model->random, model->events.size == 0 ? 0.3 : 0.01))
        model->ready_us = waiter->now_us + random_below(&model->random, PAUSE_US_MAX);
    return STATUS_OK;
}

static void link_close(struct source_link *link) {
    struct source_model *model = CONTAINER_OF(link, struct source_model, link);
    arena_reset(&model->link_arena);
    model->events = SLICE_EMPTY;
    model->is_applying_ddl = false;
}

void source_model_open(struct source_model *model, struct chunk_source *source, uint64_t seed) {
    *model = (struct source_model){.link = {.open = link_open,
                                            .next = link_next,
                                            .close = link_close,
                                            .server_id = SOURCE_MODEL_ID,
                                            .has_checksums = true,
                                            .error_number = 2013,
                                            .error = "Lost connection to the source"}};
    random_open(&model->random, seed);
    arena_open(&model->link_arena, source, 0);
    arena_open(&model->arena, source, 0);
}
