/* local_stub.c: cuts the long values out of a row in a shard, and fills them in again. */
#include "row/format/local_stub.h"

#include "row/format/row_parts.h"
#include "row/text/collation.h"

/* This covers the usual prefixes of indexes, such as 191 and 255. */
#define KEPT_CHARS_MIN 255

struct cut_list {
    struct stub_cut items[LOCAL_CUTS_MAX]; /* They ascend by slot, and so by `variable`. */
    uint32_t count;
};

static bool set_has(uint64_t cuts, uint32_t place) { return (cuts & local_cut_bit(place)) != 0; }

/* Appends a plain row in which each listed value has the size of its cut. A value that grows keeps
 * its bytes, and the rest of it is undefined. */
static struct slice row_resize(const struct row_layout *layout, struct slice row,
                               const struct cut_list *resized, struct buffer *out) {
    const struct row_parts old = row_open(layout, row.data);
    const uint32_t count = layout->shapes[old.count].variable_count;
    size_t total = row_end(&old, count - 1);
    for (uint32_t i = 0; i < resized->count; i++)
        total += resized->items[i].size - variable_bytes(&old, resized->items[i].variable).size;
    const bool is_wide = total > ROW_NARROW_BYTES_MAX;
    const size_t head = (size_t)(old.ends - row.data), ends = (size_t)count * (is_wide ? 4 : 2);
    buffer_reserve(out, head + ends + total + LOCAL_TRAILER_BYTES_MAX);
    uint8_t *data = memcpy(out->data + out->size, row.data, head);
    store_le16(data, (uint16_t)(old.count | (is_wide ? ROW_WIDE : 0)));
    for (size_t i = 0, next = 0, end = 0; i < count; i++) {
        const struct slice value = variable_bytes(&old, (uint32_t)i);
        const bool is_listed = next < resized->count && resized->items[next].variable == i;
        const size_t size = is_listed ? resized->items[next++].size : value.size;
        memcpy(data + head + ends + end, value.data, MIN(size, value.size));
        end += size;
        if (is_wide)
            store_le32(data + head + 4 * i, (uint32_t)end);
        else
            store_le16(data + head + 2 * i, (uint16_t)end);
    }
    out->size += head + ends + total;
    return slice_of(data, head + ends + total);
}

static struct slice row_add_cuts(struct slice row, const struct cut_list *cuts, uint32_t part_bytes,
                                 struct buffer *out) {
    const struct stub form = {.is_local = true, .part_bytes = part_bytes};
    return stub_append_trailer(&form, cuts->items, cuts->count, row.size, out);
}

/* ---- cutting ---- */

/* Text that is held as UTF-8 has up to 4 bytes for each character, whatever its native size. */
bool local_stub_may_cut(const struct column_type *type) {
    return column_type_bytes_max(type) > LOCAL_INLINE_BYTES_MAX ||
           (charset_is_recoded(collation_charset(type->collation)->id) &&
            type->length > LOCAL_INLINE_BYTES_MAX / 4);
}

uint32_t local_stub_kept_chars(const struct table_definition *table, uint32_t column) {
    uint32_t chars = KEPT_CHARS_MIN;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        for (uint32_t j = 0; j < index->part_count; j++) {
            const struct index_part *part = &index->parts[j];
            if (part->column != column) continue;
            if (part->prefix_chars == 0 && !index_has_key_list(index)) return INDEX_KEY_BYTES_MAX;
            chars = MAX(chars, part->prefix_chars);
        }
    }
    return chars;
}

/* Returns the bytes that stay in the stub, or 0 if the value stays whole. They may exceed
 * INDEX_KEY_BYTES_MAX, which limits the native size of text that is held as UTF-8 (STUB-1). */
static uint16_t kept_bytes(const struct stub_options *options, uint32_t index, struct slice value,
                           size_t inline_bytes_max) {
    const struct row_column *column = &options->layout->columns[index];
    if (value.size <= inline_bytes_max || stub_is_key_list(options->table, index)) return 0;
    if (value.size <= LOCAL_INLINE_BYTES_MAX && !local_stub_may_cut(&column->type)) return 0;
    size_t size = local_stub_kept_chars(options->table, index);
    if (column->read == READ_STRING)
        size = charset_offset(collation_charset(column->collation)->id, value, size);
    if (size > MIN(value.size - 1, (size_t)LOCAL_INLINE_BYTES_MAX)) return 0;
    /* The encoder must omit a value from an updated stub exactly as from the row (ROW-1). */
    const struct value whole = value_of_binary(value);
    const struct value prefix = value_of_binary(slice_part(value, 0, size));
    if (row_same_stored_bytes(column, &whole, &column->absent_value)) return 0;
    return row_same_stored_bytes(column, &prefix, &column->absent_value) ? 0 : (uint16_t)size;
}

/* Returns the size above which the values of a row are cut. */
static size_t inline_bytes_max_of(const struct stub_options *options, const struct row_parts *row) {
    const uint32_t count = options->layout->shapes[row->count].variable_count;
    size_t short_bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        const size_t size = variable_bytes(row, i).size;
        if (size <= LOCAL_INLINE_BYTES_MAX) short_bytes += size;
    }
    return short_bytes > options->wide_row_bytes ? LOCAL_WIDE_VALUE_BYTES : LOCAL_INLINE_BYTES_MAX;
}

struct slice local_stub_of_row(const struct stub_options *options, size_t key_size,
                               struct slice row, struct arena *arena) {
    if (row.size > LOCAL_ROW_BYTES_MAX || key_size + STUB_KEY_SUFFIX_BYTES > KEY_ENCODED_BYTES_MAX)
        return row;
    const struct row_layout *layout = options->layout;
    const struct stub old =
        row_is_stub(row) ? stub_open(row) : (struct stub){.part_bytes = options->part_bytes};
    const struct row_parts parts = row_open(layout, row.data);
    const size_t inline_bytes_max = inline_bytes_max_of(options, &parts);
    struct cut_list all, resized;
    all.count = resized.count = 0;
    for (uint16_t slot = 0; slot < parts.count; slot++) {
        const uint32_t next = all.count - resized.count, column = layout->slot_columns[slot];
        if (next < old.cut_count && stub_cut_at(&old, next).slot == slot) {
            all.items[all.count++] = stub_cut_at(&old, next);
            continue;
        }
        if (column == ROW_NO_COLUMN || !row_read_is_variable(layout->columns[column].read))
            continue;
        const uint16_t variable = parts.places[column].variable_before;
        const struct slice value = variable_bytes(&parts, variable);
        const uint16_t kept = kept_bytes(options, column, value, inline_bytes_max);
        if (kept == 0 || old.cut_count + resized.count >= LOCAL_CUTS_MAX) continue;
        all.items[all.count++] =
            (struct stub_cut){options->tag, (uint32_t)value.size, slot, variable, kept};
        resized.items[resized.count++] = (struct stub_cut){.size = kept, .variable = variable};
    }
    if (resized.count == 0) return row;
    struct buffer bytes = buffer_of(arena);
    return row_add_cuts(row_resize(layout, row, &resized, &bytes), &all, old.part_bytes, &bytes);
}

void local_stub_set_tag(const struct stub *stub, uint32_t place, uint64_t tag) {
    const uint8_t *end = stub->cuts.data + (size_t)(place + 1) * LOCAL_CUT_BYTES;
    store_le64((uint8_t *)(uintptr_t)end - sizeof tag, tag);
}

/* ---- filling ---- */

bool local_stub_has_cut(const struct stub *stub, const struct row_layout *layout, uint32_t column) {
    for (uint32_t i = 0; i < stub->cut_count; i++)
        if (layout->slot_columns[stub_cut_at(stub, i).slot] == column) return true;
    return false;
}

uint64_t local_stub_cuts_used(const struct stub *stub, const struct program_run *run,
                              enum program_section section) {
    const struct program *program = program_of_run(run);
    if (section == SECTION_OUTPUT &&
        program_output_layout(program) == program_input_layout(program))
        return LOCAL_CUTS_ALL;
    uint64_t cuts = 0;
    for (uint32_t i = 0; i < stub->cut_count; i++)
        if (stub_cut_is_read(stub, i, run, section)) cuts |= local_cut_bit(i);
    return cuts;
}

size_t local_stub_cut_bytes(const struct stub *stub, uint64_t cuts) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < stub->cut_count; i++) {
        const struct stub_cut cut = stub_cut_at(stub, i);
        if (set_has(cuts, i)) bytes += cut.size - cut.offset;
    }
    return bytes;
}

bool local_stub_next_part(const struct stub *stub, uint64_t cuts, struct stub_part *part_io) {
    while (stub_next_part(stub, part_io))
        if (set_has(cuts, part_io->cut - 1)) return true;
    return false;
}

struct slice local_stub_fill(const struct stub *stub, const struct row_layout *layout,
                             uint64_t cuts, const struct slice *parts, struct buffer *out) {
    struct cut_list filled, rest;
    filled.count = rest.count = 0;
    for (uint32_t i = 0; i < stub->cut_count; i++) {
        struct cut_list *list = set_has(cuts, i) ? &filled : &rest;
        list->items[list->count++] = stub_cut_at(stub, i);
    }
    const struct slice row = row_resize(layout, stub->row, &filled, out);
    const struct row_parts opened = row_open(layout, row.data);
    for (struct stub_part part = {0}; local_stub_next_part(stub, cuts, &part); parts++) {
        const struct slice value =
            variable_bytes(&opened, stub_cut_at(stub, part.cut - 1).variable);
        memcpy((uint8_t *)(uintptr_t)value.data + part.offset, stub_part_bytes(*parts).data,
               part.size);
    }
    return row_add_cuts(row, &rest, stub->part_bytes, out);
}
