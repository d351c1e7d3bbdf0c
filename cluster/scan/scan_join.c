/* scan_join.c: the SQL daemon's side of a scan whose shards also join (K5).
 *
 * The requests of such a scan carry the join's program in place of the scan's own. A shard returns
 * a row that it cannot join as a stub. overflow.c then runs the scan's own program on it, so the
 * caller gets it in the form of a scan without joins.
 */
#include "cluster/join.h"

#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/monitor/tables.h"
#include "cluster/scan/scan.h"

/* The length of a string does not affect its key, unless the type pads it. */
bool table_keys_are_alike(const struct column_type *a, const struct column_type *b) {
    if (a->kind != b->kind || column_type_is_unsigned(a) != column_type_is_unsigned(b))
        return false;
    if (column_kind_is_string(a->kind))
        return a->collation == b->collation && (a->kind != COLUMN_BINARY || a->length == b->length);
    if (a->kind == COLUMN_DECIMAL) return a->precision == b->precision && a->scale == b->scale;
    return column_kind_is_integer(a->kind) ||
           (column_kind_is_temporal(a->kind) && a->scale == b->scale);
}

static bool is_sharded(const struct table *table) {
    return !table_is_temporary(table) && !table_is_replicated(table->definition) &&
           table->past == NULL;
}

bool tables_are_colocated(const struct table *a, const struct table *b) {
    if (!is_sharded(a) || !is_sharded(b) || a->map_number != b->map_number) return false;
    const struct key_layout *left = a->partition_key, *right = b->partition_key;
    /* A shard key that is no prefix of the primary key is truncated before it is hashed. */
    if (left->part_count != right->part_count ||
        (left->fixed_bytes == 0 && (left->primary == NULL) != (right->primary == NULL)))
        return false;
    if (left->run_bits != right->run_bits && !PLANTED(COLOCATE_ANY_RUNS)) return false;
    for (uint32_t i = 0; i < left->part_count; i++) {
        const struct key_part *x = &left->parts[i], *y = &right->parts[i];
        if (x->prefix_chars != 0 || y->prefix_chars != 0 || x->flags != y->flags ||
            !table_keys_are_alike(&a->layout->columns[x->column].type,
                                  &b->layout->columns[y->column].type))
            return false;
    }
    return true;
}

bool table_is_one_fragment(const struct table *table) {
    const struct partitioning *partitioning = table->definition->partitioning;
    return table->partitions == NULL || (partitioning->count == 1 && partitioning->sub == NULL);
}

bool txn_may_push_joins(const struct txn *txn) {
    return txn->phase == TXN_PHASE_OPEN && !txn->is_kept && !txn_reads_lock(txn);
}

enum status txn_name_join_index(struct txn *txn, const struct scan_join_table *inner,
                                struct pushed_join_index *index_out) {
    const struct table *table = inner->table;
    enum status status = expiry_await_time(txn, table);
    /* If the statement takes its snapshot later, that is new enough for the table. */
    const bool needs_snapshot = !txn_may_read_newest(txn) || txn_hides_expired(txn, table);
    if (status == STATUS_OK && needs_snapshot) status = scan_need_snapshot(txn, table);
    if (status != STATUS_OK) return status;
    *index_out =
        (struct pushed_join_index){.table_id = scan_table_id(table, table->partitions != NULL),
                                   .schema_version = (uint32_t)table->definition->schema_version,
                                   .index_id = scan_index_id(table, inner->index),
                                   .expiry = expiry_filter_of_snapshot(txn, table)};
    return STATUS_OK;
}

void scan_join_fill_read(const struct scan_join *join, struct arena *arena, struct read *read) {
    read->program = arena_copy(arena, join->program);
    read->parameters = arena_copy(arena, join->parameters);
    read->joins = arena_copy(arena, join->joins);
}

void scan_join_note_examined(const struct scan *scan, struct slice counts) {
    const struct scan_join *join = scan->spec.join;
    struct reader reader = reader_of(counts);
    for (uint32_t i = 0; i < join->table_count; i++) {
        const uint32_t row_count = reader_u32(&reader);
        if (row_count == 0 || join->tables[i].table == NULL) continue;
        txn_note_examined(scan->txn, row_count);
        cluster_count_io(scan->txn->cluster, &(struct table_io){.table = join->tables[i].table,
                                                                .index = join->tables[i].index,
                                                                .kind = IO_FETCH,
                                                                .row_count = row_count});
    }
}
