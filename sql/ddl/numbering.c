/* numbering.c: lets every replica give existing rows the same AUTO_INCREMENT numbers (S5b).
 *
 * InnoDB numbers the rows partition by partition, in the order of the clustered index, and so does
 * copy.c. In a table without a key, that is the order of insertion. A replica has inserted its rows
 * in the order of their commits or of a dump, which need not be that of the source's row ids. The
 * source therefore deletes and inserts all rows once more, in order, before the ALTER commits:
 *
 *     row ids     | 1 2 3 4 5 |            -->  | 4 5 | 6 7 8 |   -->   | 6 7 8 9 10 |
 *
 *   (NUMBERING-1) Each transaction inserts exactly the values that it deletes, so the table has the
 *       same rows at every position of the binlog, even if the ALTER fails.
 *   (NUMBERING-2) A step moves the first rows below the first new row id. It can therefore be
 *       repeated after an unknown outcome.
 */
#include "base/planted.h"
#include "binlog/format/session_state.h"
#include "cluster/counters.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/backfill.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "cluster/write.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/primary_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/replica.h"
#include "sql/dml/dml.h"
#include "sql/query/transaction.h"

#define MOVED_ROWS_MAX  2048u
#define MOVED_BYTES_MAX MIB
/* Rows of these total sizes fit into one page of InnoDB, and into the sort buffer that all indexes
 * of a table share at the default innodb_ddl_buffer_size. */
#define INNODB_PAGE_BYTES         15000u
#define INNODB_SORT_BYTES         (256u * 1024)
#define INNODB_ROW_OVERHEAD_BYTES 25u
/* A value of half a page is certainly on overflow pages. Its row then has a pointer, and in the row
 * formats COMPACT and REDUNDANT also a prefix. */
#define INNODB_INLINE_BYTES_MAX 8192u
#define INNODB_POINTER_BYTES    20u
#define INNODB_PREFIX_BYTES     768u

bool alter_numbers_rows(const struct ddl_alter *alter) {
    for (uint32_t i = 0; i < alter->table.column_count; i++)
        if (alter->table.columns[i].options & COLUMN_AUTO_INCREMENT)
            return alter->sources[i] < 0 ||
                   alter->sources[i] != table_auto_increment_column(alter->old);
    return false;
}

uint64_t alter_first_number(const struct ddl_alter *alter) {
    const struct settings *settings = alter->table.session->settings;
    const uint64_t start = alter->names_counter ? alter->table.definition.auto_increment : 0;
    const uint64_t step = settings->auto_increment_increment;
    if (alter->is_copied_by_mysql || (step <= 1 && settings->auto_increment_offset <= 1))
        return start;
    /* In place, InnoDB begins one step after the start, which it mirrors at a greater offset. */
    const uint64_t offset =
        settings->auto_increment_offset > step ? 0 : settings->auto_increment_offset;
    const uint64_t distance = MAX(start, offset) - MIN(start, offset);
    return MAX(start, offset + (distance / step + 1) * step);
}

struct reinsertion {
    struct backfill backfill;
    struct session *session;
    uint64_t table_id;
    uint64_t moved_id;     /* The rows up to this id have been moved. */
    uint64_t first_new_id; /* All old row ids are lower. */
    uint64_t next_id;
    /* The writes of the current step, and the old id of its last row. */
    struct row_write *writes;
    uint32_t count;
    size_t bytes;
    uint64_t last_id;
};

static enum status step_begin(struct backfill *backfill) {
    struct reinsertion *work = CONTAINER_OF(backfill, struct reinsertion, backfill);
    frame_push(work->session);
    backfill->arena = frame_add_arena(work->session);
    backfill->source = schema_table_by_id(work->session->schema, work->table_id);
    work->writes = arena_array(backfill->arena, struct row_write, MOVED_ROWS_MAX);
    work->bytes = work->count = 0;
    return backfill->source == NULL ? STATUS_NOT_FOUND : STATUS_OK;
}

static void step_end(struct backfill *backfill) {
    struct session *session = CONTAINER_OF(backfill, struct reinsertion, backfill)->session;
    transaction_raise_floor(session, backfill->floor);
    frame_pop(session);
}

/* Adds the write that gives the row its new id. Returns END if the step is then full. */
static enum status step_add(struct reinsertion *work, struct slice row, struct value *values) {
    const struct table *table = work->backfill.source;
    struct buffer bytes = buffer_of(work->backfill.arena);
    struct value *id = &values[table_row_id_column(table->definition)];
    struct row_write *write = &work->writes[work->count++];
    *write = (struct row_write){.kind = ROW_UPDATE, .old_row = arena_copy(bytes.arena, row)};
    row_values(table->layout, row, bytes.arena, values);
    work->last_id = id->u;
    *id = value_of_uint(work->next_id++);
    work->bytes += row.size;
    const enum status status = row_encode(table->layout, values, &bytes, &write->row);
    const bool is_full = work->count == MOVED_ROWS_MAX || work->bytes >= MOVED_BYTES_MAX;
    return status == STATUS_OK && is_full ? STATUS_END : status;
}

static enum status step_read(struct reinsertion *work) {
    struct backfill *backfill = &work->backfill;
    uint8_t lower[sizeof(uint64_t)], upper[sizeof(uint64_t)];
    store_be64(lower, work->moved_id);
    store_be64(upper, work->first_new_id);
    struct buffer range = buffer_of(backfill->arena);
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_UPPER_OPEN,
                                                .lower = slice_of(lower, sizeof lower),
                                                .upper = slice_of(upper, sizeof upper)});
    const struct scan_spec spec = {.table = backfill->source,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .lock_mode = LOCK_EXCLUSIVE,
                                   .order = SCAN_INDEX_ORDER,
                                   .row_limit = MOVED_ROWS_MAX};
    struct value *values =
        arena_array(backfill->arena, struct value, backfill->source->definition->column_count);
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++)
            status = step_add(work, batch.rows[i].bytes, values);
    scan_close(scan);
    return status == STATUS_END && work->count > 0 ? STATUS_OK : status;
}

/* MySQL evaluates the table's expressions for each row that it inserts (S4b). */
static void step_note_state(struct reinsertion *work) {
    const struct table_definition *table = work->backfill.source->definition;
    struct buffer encoded = buffer_of(work->backfill.arena);
    struct session_state state = query_session_state(work->session);
    if (!table_has_expressions(table)) return;
    if (!dml_reads_zone(table, encoded.arena)) state.time_zone = SLICE_EMPTY;
    session_state_encode(&state, &encoded);
    txn_set_session_state(work->backfill.txn, buffer_slice(&encoded));
}

/* Moves the next rows to the end of the table. Returns END if none is left. */
static enum status step_run(struct backfill *backfill, void *context) {
    struct reinsertion *work = context;
    uint64_t end_id = work->next_id + MOVED_ROWS_MAX;
    enum status status =
        cluster_row_ids_raise(backfill->cluster, backfill->waiter, backfill->source, &end_id);
    if (status != STATUS_OK) return status;
    if (work->first_new_id == 0) { /* The first step only learns the counter. */
        work->first_new_id = work->next_id = end_id;
        return STATUS_OK;
    }
    txn_pass_freeze(backfill->txn);
    step_note_state(work);
    status = step_read(work);
    const struct write_spec spec = {
        .table = backfill->source, .writes = work->writes, .count = work->count};
    if (status == STATUS_OK) status = txn_write(backfill->txn, &spec, backfill->arena);
    if (status != STATUS_OK) return status;
    status = txn_commit(backfill->txn, &backfill->floor);
    backfill->txn = NULL;
    if (status == STATUS_OK) work->moved_id = work->last_id;
    return status;
}

static enum status reinsert_rows(struct session *session, uint64_t table_id) {
    static const struct backfill_methods methods = {.begin_step = step_begin, .end_step = step_end};
    struct reinsertion work = {.backfill = {.methods = &methods,
                                            .cluster = session_cluster(session),
                                            .waiter = session->waiter,
                                            .wait_s = session->settings->table_lock_wait_s,
                                            .floor = session->transaction->floor},
                               .session = session,
                               .table_id = table_id};
    enum status status = STATUS_OK;
    while (status == STATUS_OK) status = backfill_step(&work.backfill, step_run, &work);
    return status == STATUS_END ? STATUS_OK
                                : diagnostics_status(session->frame->diagnostics, status);
}

static const char *order_obstacle(const struct ddl_alter *alter) {
    const struct index_definition *key = primary_key_presented(alter->old);
    for (uint32_t i = 0; key != NULL && i < key->part_count; i++)
        if (ddl_sorts_unlike_mysql(&alter->old->columns[key->parts[i].column].type))
            return "number the rows alike, because the key's collation has another order in MySQL";
    if (alter->order != NULL) return "number the rows alike, because ORDER BY may leave ties";
    const int32_t counter = table_auto_increment_column(alter->old);
    for (uint32_t i = 0; counter >= 0 && !alter->names_counter && i < alter->table.column_count;
         i++)
        if (alter->sources[i] == counter)
            return "number the rows alike, because MySQL continues the old column's counter";
    return NULL;
}

/* Returns whether the table keeps its declared primary key, whose order InnoDB then relies on. */
static bool keeps_primary_key(const struct ddl_alter *alter) {
    const struct index_definition *was = table_primary(alter->old), *key = &alter->table.primary;
    if (key->part_count != was->part_count) return false;
    for (uint32_t i = 0; i < key->part_count; i++)
        if (alter->sources[key->parts[i].column] != was->parts[i].column ||
            key->parts[i].flags != was->parts[i].flags ||
            key->parts[i].prefix_chars != was->parts[i].prefix_chars)
            return false;
    return true;
}

/* Writes an expression for the bytes that a value of variable length takes in its row. */
static void put_inline_size(const struct table_definition *table,
                            const struct column_definition *column, struct buffer *out) {
    const char *format = storage_option_row_format(table);
    const bool has_prefix = strcmp(format, "Compact") == 0 || strcmp(format, "Redundant") == 0;
    struct buffer name = buffer_of(out->arena);
    quote_name(&name, column->name);
    const char *size = arena_printf(
        out->arena, "%s(%s)", column->type.kind == COLUMN_JSON ? "JSON_STORAGE_SIZE" : "LENGTH",
        arena_text(out->arena, buffer_slice(&name)));
    buffer_printf(out, "IF(%s > %u, %u, IFNULL(%s, 0))", size, INNODB_INLINE_BYTES_MAX,
                  INNODB_POINTER_BYTES + (has_prefix ? INNODB_PREFIX_BYTES : 0), size);
}

/* Returns the condition that the rows may take more than `bytes_max` in InnoDB. */
static struct slice size_condition(const struct ddl_alter *alter, uint32_t bytes_max) {
    const struct table_definition *old = alter->old;
    struct buffer out = buffer_of(alter->table.arena);
    uint32_t fixed_bytes = INNODB_ROW_OVERHEAD_BYTES;
    for (uint32_t i = 0; i < alter->table.column_count; i++)
        if (alter->sources[i] < 0)
            fixed_bytes += column_type_mysql_bytes(&alter->table.columns[i].type);
    buffer_printf(&out, "TRUE HAVING SUM(");
    for (uint32_t i = 0; i < table_visible_column_count(old); i++) {
        const struct column_type *type = &old->columns[i].type;
        if (column_is_virtual(&old->columns[i])) continue;
        const bool is_varying = type->kind == COLUMN_VARCHAR || type->kind == COLUMN_VARBINARY;
        fixed_bytes += 1 + (is_varying ? 1 : column_type_mysql_bytes(type));
        if (!is_varying && !column_kind_is_blob(type->kind) && type->kind != COLUMN_JSON) continue;
        put_inline_size(old, &old->columns[i], &out);
        buffer_printf(&out, " + ");
    }
    buffer_printf(&out, "%u) > %u", fixed_bytes, bytes_max);
    return buffer_slice(&out);
}

/* In place, InnoDB skips a number whenever its sort buffer is full. For a new clustered key,
 * several threads also read the pages and race for the numbers. The binlog tells neither
 * outcome. */
static enum status check_numbered_in_place(const struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    if (!session->frame->repeats_mysql || alter->is_copied_by_mysql) return STATUS_OK;
    uint32_t bytes_max = INNODB_SORT_BYTES / (alter->table.index_count + 1);
    if (!keeps_primary_key(alter)) bytes_max = MIN(bytes_max, INNODB_PAGE_BYTES);
    const enum status status = ddl_find_row(session, alter->old, size_condition(alter, bytes_max));
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return ddl_report_divergence(session,
                                 "know the AUTO_INCREMENT numbers of so many rows, because "
                                 "MySQL gives them in order only with ALGORITHM=COPY");
}

enum status alter_publish_order(const struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    const char *obstacle = order_obstacle(alter);
    enum status status = obstacle != NULL
                             ? ddl_report_divergence(session, obstacle)
                             : alter_compare_placement(session, alter->old, alter->old);
    if (status == STATUS_OK) status = check_numbered_in_place(alter);
    if (status != STATUS_OK || !ddl_is_logged(session) || ddl_is_replicated(session) ||
        primary_key_presented(alter->old) != NULL || PLANTED(SKIP_REINSERTION))
        return status;
    /* The stored rows lack the values that MySQL compares when it searches for them (S3a). */
    if (table_is_partly_recorded(alter->old))
        ddl_note_obstacle(session, "number rows without a key that are older than a VIRTUAL "
                                   "column. Run ALTER TABLE .. FORCE, ALGORITHM=COPY first");
    return reinsert_rows(session, alter->old->id);
}
