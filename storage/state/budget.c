/* budget.c: the shares of a store's memory. */
#include "storage/state/budget.h"

#include "row/format/key_list.h"
#include "row/format/stub.h"
#include "storage/log/redo.h"
#include "storage/rows/fragment.h"
#include "storage/rows/memory.h"

#define ROWS_PERCENT          84
#define WRITE_BUFFER_SHARE    32
#define BLOCK_CACHE_SHARE     24
#define LONG_READ_SHARE       64
#define TAIL_SHARE            128
#define UNSENT_SHARE          128
#define UNAPPLIED_SHARE       64
#define WAITING_OPS_SHARE     32
#define ROW_WEIGHT_SHARE      8
#define REDO_BUFFER_SHARE     512
#define REDO_BUFFER_BYTES_MIN (768 * KIB)
/* A size class takes a whole page for a single row, which matters in the tiny stores of tests. */
#define CLASS_PAGES_BYTES ((uint64_t)MEMORY_CLASS_MAX * MEMORY_PAGE_BYTES)
#define TINY_BYTES_MAX    (16 * MIB)
/* An index entry has a header in the write buffer, and a place in the array that a flush sorts. */
#define ENTRY_OVERHEAD_BYTES 64
/* Unlike its entries, a row is also copied to the log and to links. */
#define ROW_COPIES 3

size_t store_spare_bytes(size_t memory_bytes) { return 2 * memory_bytes + CLASS_PAGES_BYTES; }

struct store_budget budget_divide(const struct store_options *options, uint64_t total_bytes) {
    const uint64_t bytes = options->memory_bytes;
    const uint64_t other_bytes = bytes / 100 * (100 - ROWS_PERCENT) + options->process_bytes;
    uint64_t row_bytes = total_bytes - MIN(other_bytes, total_bytes / 2);
    if (bytes <= TINY_BYTES_MAX) row_bytes += MIN(options->memory_spare_bytes, CLASS_PAGES_BYTES);
    const uint64_t redo_bytes = MAX(bytes / REDO_BUFFER_SHARE, REDO_BUFFER_BYTES_MIN);
    const uint64_t held_bytes = MAX(bytes, STORE_HELD_BYTES_MIN);
    return (struct store_budget){
        .total_bytes = total_bytes,
        .row_bytes = MIN(row_bytes, MEMORY_REGION_BYTES_MAX / 3 * 2),
        .write_buffer_bytes = bytes / WRITE_BUFFER_SHARE,
        .redo_buffer_bytes = MIN(redo_bytes, REDO_BUFFER_BYTES),
        /* Tests that shrink the write buffers get a small cache too. */
        .block_cache_bytes = options->write_buffer_bytes != 0
                                 ? MIN(options->write_buffer_bytes * 16, bytes / BLOCK_CACHE_SHARE)
                                 : bytes / BLOCK_CACHE_SHARE,
        .tail_bytes = bytes / TAIL_SHARE,
        .long_read_bytes = bytes / LONG_READ_SHARE,
        .unsent_bytes = MAX(bytes / UNSENT_SHARE, MIB),
        .unapplied_bytes = bytes / UNAPPLIED_SHARE,
        .waiting_ops_bytes = options->waiting_ops_bytes != 0 ? options->waiting_ops_bytes
                                                             : held_bytes / WAITING_OPS_SHARE,
        .row_weight_max = held_bytes / ROW_WEIGHT_SHARE,
    };
}

/* Ordinary indexes are left out, because all their entries for a row stay below a megabyte. */
uint64_t budget_row_weight(const struct fragment_schema *layout, struct slice key, struct slice row,
                           struct arena *arena) {
    const struct table_definition *definition = layout->definition;
    uint64_t bytes = ROW_COPIES * row.size;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (layout->entries[i] == NULL && !row_is_part(row))
            bytes += key_list_entries_bytes(&definition->indexes[i], layout->row, row,
                                            key.size + ENTRY_OVERHEAD_BYTES, arena);
    return bytes;
}

static struct key_list_reader keys_of(const struct fragment_schema *layout, uint32_t index,
                                      struct slice row, struct arena *arena) {
    const uint32_t column = index_list_column(&layout->definition->indexes[index]);
    const struct value list = row_value(layout->row, row, column, arena);
    return key_list_of(list.kind == VALUE_STRING ? value_slice(&list) : SLICE_EMPTY);
}

uint64_t budget_kept_weight(const struct fragment_schema *layout, struct slice key,
                            struct slice row, struct slice old_row, struct arena *arena) {
    if (row_is_part(row) || row_is_part(old_row)) return 0;
    uint64_t bytes = 0;
    for (uint32_t i = 1; i < layout->definition->index_count; i++) {
        if (layout->entries[i] != NULL) continue;
        struct key_list_reader keys = keys_of(layout, i, row, arena);
        struct key_list_reader old_keys = keys_of(layout, i, old_row, arena);
        struct key_list_item item, old;
        bool has_old = key_list_next(&old_keys, &old);
        while (has_old && key_list_next(&keys, &item)) {
            while (has_old && slice_compare(old.key, item.key) < 0)
                has_old = key_list_next(&old_keys, &old);
            if (has_old && slice_equal(old.key, item.key))
                bytes += 1 + item.key.size + key.size + ENTRY_OVERHEAD_BYTES;
        }
    }
    return bytes;
}
