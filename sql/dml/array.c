/* array.c: builds the keys of multi-valued indexes, and finds duplicates in unique ones.
 *
 * A multi-valued index has one entry for each element of a JSON array. A hidden generated column of
 * the row lists these keys. In a composite index, the other key parts surround each element:
 *
 *   KEY (shop, (CAST(tags AS ..ARRAY)), day)      key = | head: shop | element | tail: day |
 *
 * The generated column yields only the elements. The other parts may get their values later
 * (AUTO_INCREMENT), or may change while the JSON document stays the same (UPDATE, ON UPDATE
 * CASCADE). A separate step therefore adds them just before the row is encoded.
 *
 *   (DML-ARRAY-1) The `number` of each list item records the sizes of its head and tail. The step
 *       can thus strip the old head and tail, and may run any number of times.
 */
#include "row/format/key_list.h"
#include "row/text/collation.h"
#include "sql/dml/copy.h"

/* Limits the size of the list of keys that one row has in a multi-valued index, because a shard
 * inserts all index entries of a row without yielding. */
#define LIST_BYTES_MAX (4 * MIB)
#define SIZE_BITS      13
static_assert(KEY_LIST_KEY_BYTES_MAX < 1 << SIZE_BITS, "DML-ARRAY-1");

/* Appends the encoded key parts [from, to) of the row to `out`. */
static enum status parts_append(const struct key_layout *layout, const struct value *values,
                                uint32_t from, uint32_t to, struct buffer *out) {
    const struct key_layout some = {
        .row = layout->row, .part_count = to - from, .parts = layout->parts + from};
    struct value parts[INDEX_PART_COUNT_MAX] = {0};
    for (uint32_t i = 0; i < some.part_count; i++) parts[i] = values[some.parts[i].column];
    return key_of_values(&some, parts, some.part_count, out);
}

/* Rebuilds each key of `list` for a composite multi-valued index: the key parts before the array
 * (the head), one array element, and the key parts after the array (`tail`). On entry, `key` holds
 * the new head. */
static enum status list_complete(struct value *list, struct buffer *key, struct slice tail) {
    struct key_list_reader old = key_list_of(value_slice(list));
    struct buffer made = buffer_of(key->arena);
    struct key_list_item item;
    size_t head_size = key->size;
    while (key_list_next(&old, &item)) {
        uint64_t before = item.number % (1 << SIZE_BITS), after = item.number >> SIZE_BITS;
        if (before + after >= item.key.size) return STATUS_CORRUPT;
        key->size = head_size;
        buffer_append(key, slice_part(item.key, before, item.key.size - before - after));
        buffer_append(key, tail);
        if (key->size > KEY_LIST_KEY_BYTES_MAX || made.size > LIST_BYTES_MAX)
            return STATUS_TOO_LARGE;
        item = (struct key_list_item){buffer_slice(key), tail.size << SIZE_BITS | head_size};
        key_list_add(&made, &item);
    }
    *list = value_of_binary(buffer_slice(&made));
    return STATUS_OK;
}

enum status dml_arrays_complete(const struct table *table, struct value *values,
                                struct arena *arena) {
    enum status status = STATUS_OK;
    for (uint32_t i = 1; i < table->definition->index_count && status == STATUS_OK; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        if (index->part_count == 1 || !index_is_multi_valued(index)) continue;
        uint32_t part = (uint32_t)index_array_part(index);
        struct value *list = &values[index->parts[part].column];
        struct buffer head = buffer_of(arena), tail = buffer_of(arena);
        if (value_is_null(list)) continue;
        status = parts_append(table->index_keys[i], values, 0, part, &head);
        if (status == STATUS_OK)
            status = parts_append(table->index_keys[i], values, part + 1, index->part_count, &tail);
        if (status == STATUS_OK) status = list_complete(list, &head, buffer_slice(&tail));
    }
    return status;
}

/* ---- duplicates ---- */

void dml_array_positions(struct slice row, struct arena *arena, struct scan_spec *spec) {
    const struct table *table = spec->table;
    struct key_list_reader keys = key_list_of_unique(&table->definition->indexes[spec->index],
                                                     table->index_keys[spec->index], row, arena);
    struct buffer positions = buffer_of(arena);
    struct key_list_item item;
    for (spec->position_count = 0; key_list_next(&keys, &item); spec->position_count++) {
        struct key_range range = key_list_entries(key_range_prefix(item.key, arena), arena);
        uint8_t flags = range.upper.size == 0 ? RANGE_UPPER_NONE : RANGE_UPPER_OPEN;
        scan_add_range(&positions, &(struct pack_range){flags, range.lower, range.upper});
    }
    spec->position_kind = POSITION_RANGES;
    spec->positions = buffer_slice(&positions);
    spec->sees_statement = 1;
}

/* Returns the bound generated columns of `table`. Returns NULL if the table is not a target of the
 * statement, which happens when a foreign key action has changed it. */
static const struct bound_generated *generated_of(const struct bound_statement *bound,
                                                  const struct table *table) {
    if (bound->kind == BOUND_INSERT)
        return bound->insert->table->base == table ? &bound->insert->generated : NULL;
    for (uint32_t i = 0; bound->kind == BOUND_MODIFY && i < bound->modify->target_count; i++)
        if (bound->modify->targets[i].table->base == table)
            return &bound->modify->targets[i].generated;
    return NULL;
}

/* Returns the row's indexed JSON array for a duplicate key message. The array cannot be recovered
 * from the encoded index keys, so the indexed expression is evaluated again. */
struct value dml_array_for_message(struct execution *execution, const struct txn_error *error) {
    const struct table *table = error->table;
    const struct exec_context *context = execution->context;
    const struct bound_generated *generated = context->plan == NULL
                                                  ? context->copy->generated
                                                  : generated_of(context->plan->bound, table);
    uint32_t column = index_list_column(&table->definition->indexes[error->index]);
    for (uint32_t i = 0; generated != NULL && i < generated->all_count; i++) {
        if (generated->all[i].column != column) continue;
        uint32_t first = generated->row_slot == UINT32_MAX ? 0 : generated->row_slot;
        struct eval_context own = *execution->eval;
        struct value document;
        own.slots = arena_array(own.arena, struct value, first + table->layout->column_count);
        row_values(table->layout, error->row, own.arena, own.slots + first);
        if (expr_eval(generated->all[i].value->args[0], &own, &document) == STATUS_OK)
            return document;
    }
    return value_of_string(SLICE_LITERAL("[..]"), COLLATION_UTF8MB4_BIN);
}
