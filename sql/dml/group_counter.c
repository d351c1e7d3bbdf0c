/* group_counter.c: MyISAM's AUTO_INCREMENT counter within groups of rows (ENGINE-2).
 *
 * With PRIMARY KEY (board, n), a new row gets the largest n of its board plus one. No counter is
 * stored, so the values survive whatever the rows survive. The table's sequence is raised all the
 * same, because ALTER TABLE may turn the column into an ordinary AUTO_INCREMENT column.
 *
 *   (GROUP-COUNTER-1) The transactions that insert into such a table take turns, as statements do
 *       under MyISAM's table lock. Each locks the primary key that consists of zeros, whether a row
 *       has it or not. A lock on the group's last row would not serve an empty group, and a lock
 *       for each group would let two statements deadlock.
 *   (GROUP-COUNTER-2) The statement writes its earlier rows before it reads a group. It skips
 *       both steps if it has just generated a value in the same group. An upsert never skips them,
 *       because it may have deleted or changed rows of the group.
 */
#include "cluster/txn_options.h"
#include "sql/common/engine.h"
#include "sql/dml/copy.h"
#include "sql/dml/fill.h"
#include "sql/dml/insert.h"

/* Runs a locking read of at most one row, and stores its AUTO_INCREMENT value if it is positive. */
static enum status read_value(const struct insertion *insertion, struct txn *txn,
                              const struct scan_spec *spec, uint64_t *value_out) {
    struct arena *arena = insertion->execution->eval->arena;
    struct scan *scan;
    struct scan_batch batch;
    *value_out = 0;
    enum status status = scan_open(txn, spec, arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK) {
        const struct value value = row_value(spec->table->layout, batch.rows[0].bytes,
                                             (uint32_t)insertion->counter_column, arena);
        *value_out = insertion_counter_number(&value);
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status lock_table(const struct insertion *insertion) { /* GROUP-COUNTER-1 */
    const struct table *table = insertion->table;
    const struct index_definition *primary = table_primary(table->definition);
    struct arena *arena = insertion->execution->eval->arena;
    struct buffer key = buffer_of(arena), positions = buffer_of(arena);
    struct value zeros[INDEX_PART_COUNT_MAX];
    for (uint32_t i = 0; i < primary->part_count; i++)
        zeros[i] = column_type_zero(&table->definition->columns[primary->parts[i].column].type);
    const enum status status =
        key_of_values(table->index_keys[0], zeros, primary->part_count, &key);
    if (status != STATUS_OK) return status;
    scan_add_point(&positions, buffer_slice(&key));
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .lock_mode = LOCK_EXCLUSIVE,
                                   .wait_policy = WAIT_TIMEOUT};
    uint64_t unused;
    return read_value(insertion, insertion->execution->context->txn, &spec, &unused);
}

enum status insertion_group_open(struct insertion *insertion) {
    const struct table_definition *definition = insertion->table->definition;
    const struct exec_context *context = insertion->execution->context;
    struct counter_group *group = &insertion->group;
    *group = (struct counter_group){.index = engine_counter_group_index(definition),
                                    .key = buffer_of(insertion->execution->arena)};
    if (group->index < 0) return STATUS_OK;
    while (definition->indexes[group->index].parts[group->part].column != insertion->counter_column)
        group->part++;
    /* ALTER TABLE and CREATE TABLE .. SELECT fill a table that no other session sees. */
    if (context->copy != NULL || context->fill != NULL) return STATUS_OK;
    const enum status status = lock_table(insertion);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(insertion->execution, status);
}

static enum status group_key(const struct insertion *insertion, struct buffer *out) {
    const struct counter_group *group = &insertion->group;
    const struct index_definition *index = &insertion->table->definition->indexes[group->index];
    struct value values[INDEX_PART_COUNT_MAX];
    for (uint32_t i = 0; i < group->part; i++)
        values[i] = insertion->values[index->parts[i].column];
    return key_of_values(insertion->table->index_keys[group->index], values, group->part, out);
}

/* Returns whether the statement knows the largest value of the row's group (GROUP-COUNTER-2). */
static bool is_known(const struct insertion *insertion) {
    struct buffer key = buffer_of(insertion->execution->eval->arena);
    return insertion->group.largest != 0 && !insertion->is_upsert &&
           group_key(insertion, &key) == STATUS_OK &&
           slice_equal(buffer_slice(&key), buffer_slice(&insertion->group.key));
}

bool insertion_group_needs_flush(struct insertion *insertion) {
    return insertion->group.index >= 0 && insertion->batch.count > 0 && !is_known(insertion);
}

static enum status read_last(const struct insertion *insertion, struct txn *txn,
                             uint64_t *largest_out) {
    const struct counter_group *group = &insertion->group;
    const struct index_part *part =
        &insertion->table->definition->indexes[group->index].parts[group->part];
    const struct slice key = buffer_slice(&group->key);
    struct buffer positions = buffer_of(insertion->execution->eval->arena);
    scan_add_range(&positions, &(struct pack_range){RANGE_UPPER_PREFIX, key, key});
    const struct scan_spec spec = {
        .table = insertion->table,
        .index = (uint32_t)group->index,
        .position_kind = POSITION_RANGES,
        .positions = buffer_slice(&positions),
        .position_count = 1,
        .lock_mode = LOCK_SHARED,
        .wait_policy = WAIT_TIMEOUT,
        .flags = (part->flags & INDEX_PART_DESCENDING) != 0 ? 0 : READ_DESCENDING,
        .order = SCAN_INDEX_ORDER,
        .row_limit = 1,
        .sees_statement = 1};
    return read_value(insertion, txn, &spec, largest_out);
}

/* Reads a table that the statement fills by other transactions than its own. Its own must take no
 * lock there, because those would wait for it. */
static enum status read_copied(const struct insertion *insertion, uint64_t *largest_out) {
    struct txn *txn = txn_open_writer(insertion->execution->context->txn);
    const enum status status = read_last(insertion, txn, largest_out);
    uint64_t floor;
    txn_rollback(txn, &floor);
    return status;
}

enum status insertion_group_read(struct insertion *insertion, uint64_t *largest_out) {
    const struct exec_context *context = insertion->execution->context;
    struct counter_group *group = &insertion->group;
    *largest_out = group->largest;
    if (is_known(insertion)) return STATUS_OK;
    group->key.size = 0;
    enum status status = group_key(insertion, &group->key);
    struct txn *txn =
        context->fill != NULL && context->fill->txn != NULL ? context->fill->txn : context->txn;
    if (status == STATUS_OK)
        status = context->copy != NULL || (context->fill != NULL && context->fill->txn == NULL)
                     ? read_copied(insertion, largest_out)
                     : read_last(insertion, txn, largest_out);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(insertion->execution, status);
}
