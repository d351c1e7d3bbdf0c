/* exec/row_set.c: keeps rows in a hash table, or in a B+ tree by their hash if they are many.
 *
 *     key:  | hash | row number |      value:  a packed row
 *
 * A lookup reads about one page. A load sorts its rows by hash, so that it writes each page once.
 * All rows move to the tree, because its cache can shrink when other operators need the memory.
 */
#include "sql/exec/row_set.h"

#include "base/yielding_copy.h"
#include "row/text/collation.h"

/* So few rows never spill, because a lookup in the tree would need as much memory for copies. */
#define KEPT_ROWS_MIN 2

struct row_set_file {
    struct spill_tree tree;
    struct spill_cursor cursor;
    struct arena *row_arena; /* holds the row that was last read or written */
    struct sorter *loaded;   /* the rows of a load, each after its hash */
    struct value *values;    /* scratch space for such a row */
};

void row_set_open(struct row_set *set, struct execution *execution,
                  const struct row_set_spec *spec) {
    *set = (struct row_set){.execution = execution, .spec = *spec};
    value_table_open(&set->memory, exec_arena_open(execution), spec->collations, spec->key_count,
                     0);
    value_table_set_waiter(&set->memory, execution->context->waiter);
}

void row_set_clear(struct row_set *set) {
    yielding_arena_reset(set->memory.waiter, set->memory.arena);
    value_table_clear(&set->memory);
    set->count = 0;
    set->is_spilling = false;
    if (set->file == NULL) return;
    spill_pages_clear(set->file->tree.pages);
    set->file->tree = spill_tree_of(set->file->tree.pages);
}

/* ---- searching ---- */

static void search_hashed(struct row_set *set, const struct value *keys, uint64_t hash) {
    set->keys = keys;
    set->hash = hash;
    set->next_row = keys == NULL ? 0 : value_table_find(&set->memory, hash, keys);
    set->has_sought = false;
}

void row_set_search(struct row_set *set, const struct value *keys) {
    search_hashed(set, keys, keys == NULL ? 0 : value_table_hash(&set->memory, keys));
}

static bool is_wanted(const struct row_set *set, const struct value *row) {
    for (uint32_t i = 0; set->keys != NULL && i < set->spec.key_count; i++)
        if (value_compare_yielding(&row[i], &set->keys[i], set->spec.collations[i],
                                   set->memory.waiter) != 0)
            return false;
    return true;
}

static enum status file_next(struct row_set *set, const struct value **row_out) {
    struct row_set_file *file = set->file;
    uint8_t hash[sizeof set->hash];
    store_be64(hash, set->hash);
    const struct spill_bound first = {slice_of(hash, sizeof hash), SPILL_BEFORE};
    enum status status =
        set->has_sought ? STATUS_OK : spill_tree_seek(&file->tree, first, &file->cursor);
    set->has_sought = true;
    struct slice key, bytes;
    while (status == STATUS_OK &&
           (status = spill_cursor_step(&file->cursor, SPILL_FORWARD, &key)) == STATUS_OK) {
        if (set->keys != NULL && load_be64(key.data) != set->hash) return STATUS_END;
        status = spill_cursor_value(&file->cursor, &bytes);
        if (status != STATUS_OK) break;
        arena_reset(file->row_arena);
        *row_out = row_unpack(set->memory.waiter, file->row_arena, bytes)->values;
        if (is_wanted(set, *row_out)) return STATUS_OK;
    }
    return spill_report(set->execution->eval->diagnostics, status);
}

enum status row_set_next(struct row_set *set, const struct value **row_out) {
    const uint32_t row = set->next_row;
    if (set->is_spilling) return file_next(set, row_out);
    if (row >= set->memory.count) return STATUS_END;
    *row_out = set->memory.rows[row];
    set->next_row =
        set->keys == NULL ? row + 1 : value_table_find_older(&set->memory, row, set->keys);
    return STATUS_OK;
}

/* ---- adding ---- */

static void file_open(struct row_set *set) {
    static const struct sort_key by_hash = {.collation = COLLATION_BINARY};
    struct execution *execution = set->execution;
    const struct sorter_spec order = {&by_hash, 1, 1 + set->spec.value_count, UINT64_MAX,
                                      SORTER_ALL};
    set->file = arena_new(execution->arena, struct row_set_file);
    set->file->tree = spill_tree_of(exec_pages_open(execution));
    set->file->row_arena = exec_arena_open(execution);
    set->file->loaded = sorter_open(execution, &order);
    set->file->values = arena_array(execution->arena, struct value, order.value_count);
    if (execution->context->counts != NULL) execution->context->counts->tables_on_disk++;
}

static enum status add_hashed(struct row_set *set, const struct value *values, uint64_t hash) {
    if (set->spec.repeats == ROW_SET_DISTINCT) {
        const struct value *equal;
        search_hashed(set, values, hash);
        const enum status status = row_set_next(set, &equal);
        if (status != STATUS_END) return status;
    }
    set->count++;
    if (!set->is_spilling) {
        value_table_add(&set->memory, hash, values, set->spec.value_count);
        return STATUS_OK;
    }
    uint8_t key[2 * sizeof(uint64_t)];
    store_be64(key, hash);
    store_be64(key + sizeof hash, set->count);
    arena_reset(set->file->row_arena);
    const struct packed_row *row =
        row_pack(set->execution, set->file->row_arena, values, set->spec.value_count, 0);
    return spill_report(
        set->execution->eval->diagnostics,
        spill_tree_put(&set->file->tree, slice_of(key, sizeof key), slice_of(row, row->size)));
}

static enum status file_load(struct row_set *set, const struct value *values) {
    set->file->values[0] = value_of_uint(value_table_hash(&set->memory, values));
    memcpy(set->file->values + 1, values, set->spec.value_count * sizeof *values);
    const enum status status = sorter_add(set->file->loaded, set->file->values);
    return status == STATUS_OK ? exec_yield(set->execution) : status;
}

enum status row_set_load(struct row_set *set, const struct value *values) {
    if (set->is_spilling) return file_load(set, values);
    enum status status = add_hashed(set, values, value_table_hash(&set->memory, values));
    if (status != STATUS_OK || set->count <= KEPT_ROWS_MIN ||
        !exec_is_full(set->execution, set->memory.arena))
        return status;
    if (set->file == NULL) file_open(set);
    for (uint32_t i = 0; i < set->memory.count && status == STATUS_OK; i++)
        status = file_load(set, set->memory.rows[i]);
    row_set_clear(set);
    set->is_spilling = true;
    return status;
}

enum status row_set_finish_load(struct row_set *set) {
    if (!set->is_spilling) return STATUS_OK;
    const struct value *row;
    enum status status = sorter_finish(set->file->loaded);
    while (status == STATUS_OK && (status = sorter_next(set->file->loaded, &row)) == STATUS_OK) {
        status = add_hashed(set, row + 1, row[0].u);
        if (status == STATUS_OK) status = exec_yield(set->execution);
    }
    sorter_reset(set->file->loaded, UINT64_MAX);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status row_set_add(struct row_set *set, const struct value *values) {
    if (set->is_spilling) return add_hashed(set, values, value_table_hash(&set->memory, values));
    const enum status status = row_set_load(set, values);
    return status == STATUS_OK ? row_set_finish_load(set) : status;
}
