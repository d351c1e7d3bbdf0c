/* binlog_model.c: applies the binlog to a model of the tables. The header has the invariants.
 */
#include "sim/workload/binlog_model.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/grow.h"
#include "base/hash.h"
#include "binlog/format/rows.h"
#include "sim/workload/source_model.h"
#include "sim/workload/variant_client.h"

#define TWICE          SLICE_LITERAL("twice")
#define TABLE_MAPS_MAX 64 /* in one transaction of the workloads */

struct model_cell {
    uint64_t name, hash;
};

/* A row that the model knows. One without cells is known not to exist. */
struct model_row {
    struct model_cell *cells;
    uint32_t cell_count;
    uint64_t owner; /* The hash of its unique column, or 0 if that is NULL or absent. */
};

struct model_table {
    struct slice database, name;
    struct map rows, owners; /* struct model_row, by the hash of the primary key and by `owner` */
    bool is_whole;           /* A row that is not in `rows` does not exist. */
    bool has_checksum;       /* row_count and checksum are those of all rows. */
    uint64_t row_count, checksum;
    /* The first cell of each row that was inserted while the table had no key, in order. */
    uint64_t *inserted;
    uint32_t inserted_count, inserted_capacity;
};

/* The DECIMAL values of the workloads are small integers. */
static uint64_t decimal_hash(const struct value *value) {
    int64_t number = 0;
    return value_to_int(value, &number) == STATUS_OK ? hash_u64((uint64_t)number) : 0;
}

uint64_t binlog_model_cell_hash(struct slice column_name, const struct value *value) {
    /* The stored rows may lack VIRTUAL values, so twice_check has to verify those. */
    if (variant_column_is_virtual(column_name) || slice_equal(column_name, TWICE)) return 0;
    uint64_t hash = value->kind; /* Values of other kinds are not compared. */
    if (value->kind == VALUE_DECIMAL) hash = decimal_hash(value);
    if (value->kind == VALUE_INT || value->kind == VALUE_UINT) hash = hash_u64(value->u);
    if (value->kind == VALUE_STRING) hash = hash_bytes(value_slice(value));
    return hash_pair(hash_bytes(column_name), hash);
}

uint64_t binlog_model_row_hash(uint64_t cell_sum) { return hash_u64(cell_sum); }

static uint64_t row_hash(const struct model_row *row) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < row->cell_count; i++) sum += row->cells[i].hash;
    return binlog_model_row_hash(sum);
}

static void model_fail(struct binlog_model *model, const struct model_table *table,
                       const char *problem) {
    const struct slice name = table == NULL ? SLICE_LITERAL("the binlog") : table->name;
    history_violation(model->history, FOUND_BINLOG, "transaction %llu, in %.*s: %s",
                      (unsigned long long)model->txn_count + 1, (int)name.size,
                      (const char *)name.data, problem);
    model->has_failed = true;
}

/* ---- tables ---- */

static struct model_table *table_of(struct binlog_model *model, struct slice database,
                                    struct slice name) {
    const char *key =
        arena_printf(&model->txn_arena, "%.*s.%.*s", (int)database.size,
                     (const char *)database.data, (int)name.size, (const char *)name.data);
    struct model_table *table = slice_map_find(&model->tables, slice_of_text(key));
    if (table != NULL) return table;
    table = arena_new(&model->model_arena, struct model_table);
    table->database = arena_copy(&model->model_arena, database);
    table->name = arena_copy(&model->model_arena, name);
    map_open(&table->rows, model->model_arena.source);
    map_open(&table->owners, model->model_arena.source);
    slice_map_put(&model->tables, arena_copy(&model->model_arena, slice_of_text(key)), table);
    return table;
}

static void table_forget(struct model_table *table) {
    map_close(&table->rows);
    map_close(&table->owners);
    table->is_whole = table->has_checksum = false;
}

static void table_empty(struct model_table *table) {
    table_forget(table);
    table->is_whole = table->has_checksum = true;
    table->row_count = table->checksum = 0;
}

void binlog_model_open(struct binlog_model *model, struct history *history,
                       struct chunk_source *source) {
    *model = (struct binlog_model){.history = history};
    arena_open(&model->model_arena, source, 0);
    arena_open(&model->txn_arena, source, 0);
    slice_map_open(&model->tables, source, 0);
    map_open(&model->followed, source);
}

void binlog_model_close(struct binlog_model *model) {
    struct model_table *table;
    for (uint32_t cursor = 0; (table = slice_map_next(&model->tables, &cursor, NULL)) != NULL;)
        table_forget(table);
    slice_map_close(&model->tables);
    map_close(&model->followed);
    arena_close(&model->txn_arena);
    arena_close(&model->model_arena);
}

void binlog_model_compare(struct binlog_model *model, const struct table_sample *sample) {
    struct model_table *table =
        table_of(model, slice_of_text(sample->database), slice_of_text(sample->name));
    model->compared_count += table->has_checksum;
    model->whole_count += table->is_whole;
    if (table->has_checksum &&
        (table->row_count != sample->row_count || table->checksum != sample->checksum))
        history_violation(model->history, FOUND_BINLOG,
                          "%s.%s has %llu rows at snapshot %llu, and %llu other rows after "
                          "transaction %llu of the binlog",
                          sample->database, sample->name, (unsigned long long)sample->row_count,
                          (unsigned long long)sample->snapshot,
                          (unsigned long long)table->row_count,
                          (unsigned long long)model->txn_count);
    table->has_checksum = true;
    table->row_count = sample->row_count;
    table->checksum = sample->checksum;
}

/* ---- statements ---- */

static bool is_word_byte(char byte) { return isalnum((unsigned char)byte) || byte == '_'; }

static bool text_has_word(const char *text, struct slice word) {
    for (const char *at = text; (at = memmem(at, strlen(at), word.data, word.size)) != NULL; at++)
        if ((at == text || !is_word_byte(at[-1])) && !is_word_byte(at[word.size])) return true;
    return false;
}

/* Gives every row the column `extra` with this value, or takes it away if the value is NULL. */
static void table_set_extra(struct binlog_model *model, struct model_table *table,
                            const struct value *value) {
    const struct slice name = SLICE_LITERAL("extra");
    if (!table->is_whole) table_forget(table);
    table->checksum = 0;
    struct model_row *row;
    for (uint64_t cursor = 0; (row = map_next(&table->rows, &cursor, NULL)) != NULL;) {
        if (row->cell_count == 0) continue;
        struct model_cell *cells =
            arena_array(&model->model_arena, struct model_cell, row->cell_count + 1);
        uint32_t count = 0;
        for (uint32_t i = 0; i < row->cell_count; i++)
            if (row->cells[i].name != hash_bytes(name)) cells[count++] = row->cells[i];
        if ((count == row->cell_count) != (value != NULL))
            model_fail(model, table, "a column is added twice, or dropped twice");
        if (value != NULL)
            cells[count++] =
                (struct model_cell){hash_bytes(name), binlog_model_cell_hash(name, value)};
        row->cells = cells;
        row->cell_count = count;
        table->checksum += row_hash(row);
    }
}

/* Adds the key `id` to a table of one column. The next sample checks BINLOG-MODEL-7. */
static void table_number(struct model_table *table) {
    table->is_whole = false;
    table->has_checksum &= table->row_count <= table->inserted_count;
    table->checksum = 0;
    for (uint64_t i = 0; table->has_checksum && i < table->row_count; i++) {
        const struct value id = value_of_uint(i + 1);
        const uint64_t cell = table->inserted[table->inserted_count - table->row_count + i];
        table->checksum +=
            binlog_model_row_hash(cell + binlog_model_cell_hash(SLICE_LITERAL("id"), &id));
    }
}

/* Executes a statement of sim/workload/shop_client.c. Returns false for any other. */
static bool shop_execute(struct binlog_model *model, const char *text) {
    static const char added[] = "ADD COLUMN extra INT DEFAULT ";
    const char *named = strstr(text, " shop.");
    if (named == NULL) return false;
    named += strlen(" shop.");
    const struct slice name = slice_of(named, strcspn(named, " "));
    struct model_table *table = table_of(model, SLICE_LITERAL("shop"), name);
    const char *addition = strstr(text, added);
    if (addition != NULL) {
        const struct value value = value_of_int(strtol(addition + strlen(added), NULL, 10));
        table_set_extra(model, table, &value);
    } else if (strstr(text, "ADD id INT AUTO_INCREMENT") != NULL) {
        table_number(table);
    } else if (strstr(text, "DROP COLUMN extra") != NULL) {
        table_set_extra(model, table, NULL);
    } else if (strstr(text, "TRUNCATE") == text || strstr(text, "DROP TABLE") == text) {
        table_empty(table);
    } else if (strstr(text, "CREATE TABLE") == text && strstr(text, "IF NOT EXISTS") == NULL) {
        table_empty(table);
    }
    return true;
}

static void model_execute(struct binlog_model *model, const struct binlog_query *query) {
    const char *text = arena_text(&model->txn_arena, query->text);
    model->statement_count++;
    if (shop_execute(model, text)) return;
    const bool drops_database = strstr(text, "DROP DATABASE") != NULL;
    struct model_table *table;
    for (uint32_t cursor = 0; (table = slice_map_next(&model->tables, &cursor, NULL)) != NULL;)
        if (text_has_word(text, drops_database ? table->database : table->name))
            table_forget(table);
}

/* ---- rows ---- */

static uint64_t image_key(const struct binlog_table *map, const struct binlog_cell *image) {
    uint64_t key = 0;
    for (uint32_t i = 0; i < map->key_part_count; i++) {
        const uint32_t column = map->key_parts[i].column;
        key += binlog_model_cell_hash(map->columns[column].name, &image[column].value);
    }
    return key;
}

/* Checks the VIRTUAL column of shop.draft, whose columns are id, n, body and perhaps twice. */
static void twice_check(struct binlog_model *model, const struct model_table *table,
                        const struct binlog_cell *image) {
    if (value_is_null(&image[3].value) || image[3].value.i != 2 * image[1].value.i)
        model_fail(model, table, "an image has a wrong value in a VIRTUAL column");
    if (!model->has_locale) model_fail(model, table, "BEGIN lacks the locale of the session");
}

/* Returns the row of an image, and checks BINLOG-MODEL-6. */
static struct model_row *row_of_image(struct binlog_model *model, const struct model_table *table,
                                      const struct binlog_table *map,
                                      const struct binlog_cell *image) {
    struct model_row *row = arena_new(&model->model_arena, struct model_row);
    row->cells = arena_array(&model->model_arena, struct model_cell, map->column_count);
    for (; row->cell_count < map->column_count; row->cell_count++) {
        const struct slice name = map->columns[row->cell_count].name;
        const struct binlog_cell *given = &image[row->cell_count];
        struct model_cell *cell = &row->cells[row->cell_count];
        *cell = (struct model_cell){hash_bytes(name), binlog_model_cell_hash(name, &given->value)};
        if (given->kind != BINLOG_CELL_VALUE) model_fail(model, table, "an image lacks a column");
        if (!slice_equal(map->database, SLICE_LITERAL("shop"))) continue;
        if (slice_equal(name, TWICE)) twice_check(model, table, image);
        if (slice_equal(name, SLICE_LITERAL("owner")) && !value_is_null(&given->value))
            row->owner = cell->hash;
    }
    return row;
}

static void table_remove(struct binlog_model *model, struct model_table *table,
                         const struct binlog_table *map, const struct binlog_cell *image) {
    const bool has_key = map->key_part_count > 0;
    const uint64_t key = image_key(map, image);
    const struct model_row *known = has_key ? map_find(&table->rows, key) : NULL;
    const struct model_row *row = row_of_image(model, table, map, image);
    if (known != NULL ? known->cell_count == 0 : has_key && table->is_whole)
        model_fail(model, table, "the row of a before-image does not exist");
    else if (known != NULL && row_hash(row) != row_hash(known))
        model_fail(model, table, "a before-image differs from the row");
    if (has_key) map_put(&table->rows, key, arena_new(&model->model_arena, struct model_row));
    map_remove(&table->owners, row->owner);
    table->row_count--;
    table->checksum -= row_hash(row);
}

static void table_insert(struct binlog_model *model, struct model_table *table,
                         const struct binlog_table *map, const struct binlog_cell *image) {
    const uint64_t key = image_key(map, image);
    struct model_row *row = row_of_image(model, table, map, image);
    const struct model_row *known = map_remove(&table->rows, key);
    if (known != NULL && known->cell_count > 0)
        model_fail(model, table, "an after-image has the primary key of another row");
    if (map->key_part_count > 0) {
        map_put(&table->rows, key, row);
    } else {
        table->inserted = array_grow(&model->model_arena, table->inserted, table->inserted_count,
                                     &table->inserted_capacity, sizeof *table->inserted);
        table->inserted[table->inserted_count++] = row->cells[0].hash;
    }
    if (row->owner != 0 && map_put(&table->owners, row->owner, row) != NULL)
        model_fail(model, table, "an after-image has the unique key of another row");
    table->row_count++;
    table->checksum += row_hash(row);
}

/* Checks BINLOG-MODEL-4. The columns are id, number and previous. */
static void errand_check(struct binlog_model *model, struct model_table *table,
                         const struct binlog_cell *image) {
    if (map_find(&model->followed, image[1].value.u) != NULL)
        model_fail(model, table, "it comes after a commit that began when it was acknowledged");
    map_put(&model->followed, image[2].value.u, table);
}

struct table_maps {
    struct binlog_table items[TABLE_MAPS_MAX];
    uint32_t count;
};

static struct binlog_table *table_map_find(struct table_maps *maps, uint64_t id) {
    for (uint32_t i = 0; i < maps->count; i++)
        if (maps->items[i].id == id) return &maps->items[i];
    return NULL;
}

static void model_apply_rows(struct binlog_model *model, struct table_maps *maps,
                             struct binlog_rows rows) {
    const struct binlog_table *map = table_map_find(maps, rows.table_id);
    if (map == NULL) {
        model_fail(model, NULL, "a rows event has no table map");
        return;
    }
    struct model_table *table = table_of(model, map->database, map->name);
    if ((rows.flags & BINLOG_ROWS_NO_FOREIGN_KEY_CHECKS) == 0)
        model_fail(model, table, "a replica would check foreign keys, and repeat their cascades");
    struct binlog_row row;
    enum status status;
    while ((status = binlog_rows_next(&rows, map, &model->txn_arena, &row)) == STATUS_OK) {
        if (row.before != NULL) table_remove(model, table, map, row.before);
        if (row.after != NULL) table_insert(model, table, map, row.after);
        if (row.after != NULL && slice_equal(table->name, SLICE_LITERAL("errand")))
            errand_check(model, table, row.after);
        if (row.after != NULL && slice_equal(table->database, SLICE_LITERAL("followed")) &&
            slice_equal(table->name, SLICE_LITERAL("journal")))
            model->entry_sum += row.after[0].value.u;
        model->row_count++;
    }
    if (status != STATUS_END) model_fail(model, table, "a row cannot be decoded");
    if (rows.flags & BINLOG_ROWS_STATEMENT_END) maps->count = 0;
}

/* ---- transactions ---- */

/* Decodes the event at *offset_io. Returns false if the file ends before it does. */
static bool event_next(struct binlog_model *model, struct slice file, size_t *offset_io,
                       struct binlog_event *event_out) {
    struct binlog_decoder decoder = {.has_checksums = true};
    struct slice rest = slice_part(file, MIN(*offset_io, file.size), file.size), bytes;
    enum status status = binlog_next_event(&rest, &bytes);
    if (status == STATUS_END) return false;
    if (status == STATUS_OK) status = binlog_decode(&decoder, bytes, event_out);
    *offset_io = file.size - rest.size;
    if (status != STATUS_OK || event_out->header.end_position != *offset_io)
        model_fail(model, NULL, "an event is damaged, or states a wrong position");
    return !model->has_failed;
}

/* Applies an event inside a transaction, and returns whether it is the last one. */
static bool model_apply_event(struct binlog_model *model, struct table_maps *maps,
                              const struct binlog_event *event) {
    const uint8_t type = event->header.type;
    if (type == BINLOG_QUERY) {
        model->has_locale = event->query.time_names != 0;
        if (slice_equal(event->query.text, SLICE_LITERAL("BEGIN"))) return false;
        /* The stream may begin between a statement of the source and the commit of its GTID. */
        if (slice_equal(event->query.text, SLICE_LITERAL("COMMIT")) && model->source_number != 0)
            model_fail(model, NULL, "the transaction is empty");
        model_execute(model, &event->query);
    } else if (type == BINLOG_TABLE_MAP) {
        CHECK(maps->count < TABLE_MAPS_MAX);
        if (binlog_table_decode(event->body, &model->txn_arena, &maps->items[maps->count++]) !=
            STATUS_OK)
            model_fail(model, NULL, "a table map cannot be decoded");
    } else if (binlog_is_rows(type)) {
        model_apply_rows(model, maps, event->rows);
    } else if (type != BINLOG_XID && type != BINLOG_IGNORABLE) {
        model_fail(model, NULL, "the transaction does not end before the next event");
    }
    return type == BINLOG_QUERY || type == BINLOG_XID;
}

/* Checks BINLOG-MODEL-5 after the transaction that has begun with this Gtid event. */
static void identity_check(struct binlog_model *model, const struct binlog_event *event) {
    const bool is_applied = event->header.server_id == SOURCE_MODEL_ID;
    const uint64_t number = event->gtid.gtid.number;
    /* An anonymous transaction gets a GTID of the cluster, so only its entry tells its number. */
    const struct gtid_source source = source_model_gtid_source();
    const bool keeps_gtid = memcmp(event->gtid.gtid.source.uuid, source.uuid, GTID_UUID_BYTES) == 0;
    uint64_t *last = keeps_gtid ? &model->source_number : &model->own_number;
    if (*last != 0 && number != *last + 1) model_fail(model, NULL, "its GTID is not the next one");
    if (is_applied && !keeps_gtid) {
        if (model->entry_sum != 0 && model->source_has_gtids)
            model_fail(model, NULL, "it has lost the GTID of its source");
        if (model->entry_sum != 0 && model->entry_sum <= model->source_number)
            model_fail(model, NULL, "it repeats an anonymous transaction of the source");
        model->source_number = MAX(model->source_number, model->entry_sum);
    } else if (model->entry_sum != (is_applied && source_model_has_rows(number) ? number : 0)) {
        model_fail(model, NULL, "it has other rows than the source's transaction with its GTID");
    }
    *last = number;
}

bool binlog_model_apply(struct binlog_model *model, struct slice file, size_t *offset_io) {
    struct binlog_event event;
    struct table_maps maps = {.count = 0};
    arena_reset(&model->txn_arena);
    *offset_io = MAX(*offset_io, (size_t)BINLOG_MAGIC_BYTES);
    do {
        if (!event_next(model, file, offset_io, &event)) return false;
    } while (event.header.type == BINLOG_FORMAT_DESCRIPTION ||
             event.header.type == BINLOG_PREVIOUS_GTIDS || event.header.type == BINLOG_ROTATE);
    if (event.header.type != BINLOG_GTID || event.gtid.sequence_number != model->txn_count + 1)
        model_fail(model, NULL, "the next event is not its GTID");
    const struct binlog_event first = event;
    model->entry_sum = 0;
    do {
        if (!event_next(model, file, offset_io, &event)) return false;
    } while (!model_apply_event(model, &maps, &event));
    identity_check(model, &first);
    model->txn_count++;
    return !model->has_failed;
}
