/* sequence_scan.c: finds the largest value of a counter in the rows of its table. */
#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/scan/scan.h"

int32_t index_ordered_by(const struct table_definition *definition, uint32_t column) {
    for (int32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->state == INDEX_PUBLIC && index->parts[0].column == column &&
            !index_has_key_list(index))
            return i;
    }
    return -1;
}

static enum status largest_scan(struct txn *txn, const struct scan_spec *spec, uint32_t column,
                                struct arena *arena, uint64_t *largest_io) {
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, spec, arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct value value =
                row_value(spec->table->layout, batch.rows[i].bytes, column, arena);
            if (value.kind == VALUE_UINT || (value.kind == VALUE_INT && value.i > 0))
                *largest_io = MAX(*largest_io, value.u);
        }
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status txn_read_largest(struct txn *txn, const struct table *table, uint32_t column,
                             uint64_t *largest_out) {
    const int32_t index = index_ordered_by(table->definition, column);
    const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};
    struct call_arena *call = call_arena_take(txn->cluster);
    struct buffer range = buffer_of(&call->arena);
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    struct scan_spec spec = {.table = table,
                             .expiry = &all_rows,
                             .position_kind = POSITION_RANGES,
                             .positions = buffer_slice(&range),
                             .position_count = 1};
    if (index >= 0) {
        spec.index = (uint32_t)index;
        spec.order = SCAN_INDEX_ORDER;
        spec.row_limit = spec.takes_stubs = 1;
        if ((table->definition->indexes[index].parts[0].flags & INDEX_PART_DESCENDING) == 0)
            spec.flags = READ_DESCENDING;
    }
    *largest_out = 0;
    const enum status status = largest_scan(txn, &spec, column, &call->arena, largest_out);
    call_arena_give(txn->cluster, call);
    return status;
}
