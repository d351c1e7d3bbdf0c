/* stub.c: splitting a long row into a stub and parts, and reassembling it.
 *
 *   row --truncate long values--> stub     stub --restore the sizes--> a row with holes
 *       '--copy their bytes-----> parts    parts --------------------> copied into the holes
 *
 * Each long value has its own parts, which start at its first byte, so reading one column fetches
 * no other. Both directions use the ordinary row encoder. Its encoding is canonical (ROW-1), so the
 * reassembled row equals the original byte for byte.
 */
#include "row/format/stub.h"

#include "row/format/row_parts.h"

#define CUT_BYTES 6
/* The fixed fields at the end of a stub: the tag that is in the keys of its parts (8 bytes), the
 * part size (4) and the number of truncated values (2). */
#define TAIL_BYTES 14
/* The most full-size parts (chunks) into which a row's long values may be split. Each column may
 * also have one shorter last part. */
#define FULL_PARTS_MAX (STUB_PARTS_MAX - TABLE_COLUMN_COUNT_MAX)

static_assert(STUB_PARTS_MAX <= UINT16_MAX, "numbers of parts are 16 bits");
static_assert(ROW_BYTES_MAX / FULL_PARTS_MAX < STUB_PART_BYTES, "no part exceeds STUB_PART_BYTES");

struct cut {
    uint16_t slot;
    uint32_t size;
};

static uint32_t cut_count(const struct stub *stub) {
    return (uint32_t)(stub->cuts.size / CUT_BYTES);
}

static struct cut cut_at(const struct stub *stub, uint32_t place) {
    const uint8_t *at = stub->cuts.data + (size_t)place * CUT_BYTES;
    return (struct cut){load_le16(at), load_le32(at + 2)};
}

/* Returns the column whose value is cut, or ROW_NO_COLUMN if it has been dropped (STUB-4). */
static uint32_t cut_column(const struct row_layout *layout, const struct stub *stub,
                           uint32_t place) {
    return layout->slot_columns[cut_at(stub, place).slot];
}

/* ---- creating stubs ---- */

static bool is_long(const struct value *value) {
    bool has_bytes = value->kind == VALUE_STRING || value->kind == VALUE_JSON;
    return has_bytes && value->size > STUB_KEPT_BYTES;
}

static bool is_key_list(const struct table_definition *table, uint32_t column) {
    for (uint32_t i = 1; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if (index_has_key_list(index) && index_list_column(index) == column) return true;
    }
    return false;
}

/* Turns the row in the last `size` bytes of the buffer into a stub. It appends the trailer, which
 * lists the truncated values, and sets ROW_STUB in the header. */
static struct slice mark_stub(struct buffer *bytes, size_t size, struct slice trailer) {
    buffer_append(bytes, trailer);
    uint8_t *stub = bytes->data + bytes->size - trailer.size - size;
    store_le16(stub, load_le16(stub) | ROW_STUB);
    return slice_of(stub, size + trailer.size);
}

struct slice stub_of_row(const struct stub_options *options, struct slice row,
                         struct arena *arena) {
    const struct row_layout *layout = options->layout;
    struct value *values = arena_array(arena, struct value, layout->column_count);
    size_t room = (size_t)layout->column_count * CUT_BYTES + TAIL_BYTES;
    struct writer trailer = writer_of(arena_alloc(arena, room), room);
    uint32_t stored_count = row_open(layout, row.data).count;
    uint16_t count = 0;
    row_values(layout, row, arena, values);
    for (uint32_t slot = 0; slot < stored_count; slot++) {
        const uint32_t i = layout->slot_columns[slot];
        /* A column that lists the row's keys for a full-text or multi-valued index is never
         * truncated, because the index needs all of them (STUB-1). */
        if (i == ROW_NO_COLUMN || !is_long(&values[i]) || is_key_list(options->table, i)) continue;
        writer_u16(&trailer, (uint16_t)slot);
        writer_u32(&trailer, values[i].size);
        values[i].size = STUB_KEPT_BYTES;
        count++;
    }
    if (count == 0) return row;
    writer_u64(&trailer, options->tag);
    writer_u32(&trailer, MAX(options->part_bytes, (uint32_t)(row.size / FULL_PARTS_MAX + 1)));
    writer_u16(&trailer, count);
    struct buffer bytes = buffer_of(arena);
    buffer_reserve(&bytes, row_size_max(layout, values) + room);
    size_t size = row_encode_fitting(layout, values, NULL, &bytes).size;
    return mark_stub(&bytes, size, writer_written(&trailer));
}

void stub_append_uncut(struct slice row, struct buffer *out) {
    static const uint8_t tail[TAIL_BYTES];
    buffer_reserve(out, row.size + sizeof tail);
    buffer_append(out, row);
    if (!row_is_stub(row)) mark_stub(out, row.size, slice_of(tail, sizeof tail));
}

void stub_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                  const struct row_layout *projected, struct buffer *out) {
    if (row.size <= STUB_KEPT_BYTES) {
        row_project(layout, row, columns, projected, out);
        return;
    }
    struct value *values = arena_array(out->arena, struct value, projected->column_count);
    for (uint32_t i = 0; i < projected->column_count; i++) {
        values[i] = row_value(layout, row, columns[i], out->arena);
        if (is_long(&values[i])) values[i].size = STUB_KEPT_BYTES;
    }
    row_encode_fitting(projected, values, NULL, out);
}

void stub_inherit_parts(const struct row_layout *layout, struct slice stub, struct buffer *bytes,
                        struct slice *row_io) {
    CHECK(row_io->data + row_io->size == bytes->data + bytes->size);
    const struct stub old = stub_open(stub);
    uint16_t count = 0;
    for (uint32_t i = 0; i < cut_count(&old); i++) {
        if (cut_column(layout, &old, i) == ROW_NO_COLUMN) continue;
        buffer_append(bytes, slice_part(old.cuts, (size_t)i * CUT_BYTES, CUT_BYTES));
        count++;
    }
    if (count == 0) return;
    uint8_t tail[TAIL_BYTES];
    memcpy(tail, stub.data + stub.size - TAIL_BYTES, TAIL_BYTES);
    store_le16(tail + TAIL_BYTES - 2, count);
    *row_io =
        mark_stub(bytes, row_io->size + (size_t)count * CUT_BYTES, slice_of(tail, TAIL_BYTES));
}

struct slice stub_renew(const struct row_layout *layout, struct slice stored, struct arena *arena) {
    struct value *values = arena_array(arena, struct value, layout->column_count);
    struct buffer bytes = buffer_of(arena);
    row_values(layout, stored, arena, values);
    struct slice row = row_encode_fitting(layout, values, NULL, &bytes);
    if (row_is_stub(stored)) stub_inherit_parts(layout, stored, &bytes, &row);
    return row;
}

/* ---- reading ---- */

static size_t trailer_bytes(struct slice bytes) {
    return (size_t)load_le16(bytes.data + bytes.size - 2) * CUT_BYTES + TAIL_BYTES;
}

struct stub stub_open(struct slice bytes) {
    size_t trailer = trailer_bytes(bytes), row_size = bytes.size - trailer;
    const uint8_t *tail = bytes.data + bytes.size - TAIL_BYTES;
    return (struct stub){.row = slice_part(bytes, 0, row_size),
                         .cuts = slice_part(bytes, row_size, trailer - TAIL_BYTES),
                         .tag = load_le64(tail),
                         .part_bytes = load_le32(tail + 8)};
}

static bool cuts_legal(const struct row_layout *layout, const struct stub *stub) {
    uint64_t part_count = 0;
    for (uint32_t i = 0; i < cut_count(stub); i++) {
        const struct cut cut = cut_at(stub, i);
        if (cut.slot >= layout->slot_count || cut.size <= STUB_KEPT_BYTES) return false;
        if (i > 0 && cut.slot <= cut_at(stub, i - 1).slot) return false;
        uint32_t column = cut_column(layout, stub, i);
        part_count += (cut.size - 1) / stub->part_bytes + 1;
        if (column == ROW_NO_COLUMN) continue; /* STUB-4 */
        if (!row_read_is_variable(layout->columns[column].read)) return false;
        if (row_value(layout, stub->row, column, NULL).size != STUB_KEPT_BYTES) return false;
    }
    return part_count > 0 && part_count <= STUB_PARTS_MAX;
}

enum status stub_verify_stored(const struct row_layout *layout, struct slice bytes) {
    if (!row_is_stub(bytes)) return row_verify(layout, bytes);
    if (bytes.size < trailer_bytes(bytes)) return STATUS_CORRUPT;
    const struct stub stub = stub_open(bytes);
    bool is_legal = stub.part_bytes > 0 &&
                    row_verify_marked(layout, stub.row, ROW_STUB) == STATUS_OK &&
                    cuts_legal(layout, &stub);
    return is_legal ? STATUS_OK : STATUS_CORRUPT;
}

enum status stub_verify(const struct row_layout *layout, struct slice bytes) {
    enum status status = stub_verify_stored(layout, bytes);
    if (status != STATUS_OK || !row_is_stub(bytes)) return status;
    const struct stub stub = stub_open(bytes);
    for (uint32_t i = 0; i < cut_count(&stub); i++)
        if (cut_column(layout, &stub, i) == ROW_NO_COLUMN) return STATUS_CORRUPT;
    return STATUS_OK;
}

bool stub_lacks_used_value(struct slice bytes, const struct program *program,
                           enum program_section section) {
    const struct stub stub = stub_open(bytes);
    for (uint32_t i = 0; i < cut_count(&stub); i++) {
        uint32_t column = cut_column(program_input_layout(program), &stub, i);
        if (column != ROW_NO_COLUMN && program_uses_value(program, section, column)) return true;
    }
    return false;
}

static bool is_read(const struct program *program, uint32_t column) {
    if (column == ROW_NO_COLUMN) return false;
    return program == NULL || program_uses_value(program, SECTION_FILTER, column) ||
           program_uses_value(program, SECTION_OUTPUT, column);
}

size_t stub_whole_bytes(const struct stub *stub, const struct row_layout *layout,
                        const struct program *program) {
    size_t size = stub->row.size;
    for (uint32_t i = 0; i < cut_count(stub); i++)
        if (is_read(program, cut_column(layout, stub, i))) size += cut_at(stub, i).size;
    return size;
}

struct slice stub_expand(const struct stub *stub, const struct row_layout *layout,
                         const struct program *program, struct arena *arena) {
    struct value *values = arena_array(arena, struct value, layout->column_count);
    row_values(layout, stub->row, arena, values);
    for (uint32_t i = 0; i < cut_count(stub); i++) {
        uint32_t column = cut_column(layout, stub, i);
        if (!is_read(program, column)) continue;
        values[column].bytes = NULL;
        values[column].size = cut_at(stub, i).size;
    }
    struct buffer bytes = buffer_of(arena);
    return row_encode_fitting(layout, values, NULL, &bytes);
}

/* ---- parts ---- */

static struct stub_part part_at(const struct stub *stub, uint32_t place, uint16_t number) {
    const struct cut cut = cut_at(stub, place);
    uint32_t offset = (uint32_t)MIN((uint64_t)number * stub->part_bytes, (uint64_t)cut.size);
    return (struct stub_part){place + 1, cut.slot, number, offset,
                              MIN(stub->part_bytes, cut.size - offset)};
}

bool stub_next_part(const struct stub *stub, struct stub_part *part_io) {
    uint32_t done = part_io->cut;
    if (done > 0) *part_io = part_at(stub, done - 1, (uint16_t)(part_io->number + 1));
    if (part_io->size == 0 && done < cut_count(stub)) *part_io = part_at(stub, done, 0);
    return part_io->size > 0;
}

void stub_part_key(const struct stub *stub, struct slice row_key, const struct stub_part *part,
                   struct buffer *out) {
    uint8_t suffix[STUB_KEY_SUFFIX_BYTES];
    store_be64(suffix, stub->tag);
    store_be16(suffix + 8, part->slot);
    store_be16(suffix + 10, part->number);
    buffer_append(out, row_key);
    buffer_append(out, slice_of(suffix, sizeof suffix));
}

struct slice stub_row_key(struct slice part_key) {
    return slice_part(part_key, 0, part_key.size - MIN(part_key.size, STUB_KEY_SUFFIX_BYTES));
}

bool stub_part_is_dropped(const struct row_layout *layout, struct slice part_key) {
    CHECK(part_key.size > STUB_KEY_SUFFIX_BYTES);
    uint32_t slot = load_be16(part_key.data + part_key.size - STUB_KEY_SUFFIX_BYTES + 8);
    return slot < layout->slot_count && layout->slot_columns[slot] == ROW_NO_COLUMN;
}

bool stub_has_part(const struct stub *stub, struct slice part_key, struct slice part) {
    if (part_key.size <= STUB_KEY_SUFFIX_BYTES || part.size <= ROW_HEADER_BYTES) return false;
    const uint8_t *suffix = part_key.data + part_key.size - STUB_KEY_SUFFIX_BYTES;
    if (load_be64(suffix) != stub->tag || load_le16(part.data) != ROW_PART) return false;
    for (uint32_t i = 0; i < cut_count(stub); i++)
        if (cut_at(stub, i).slot == load_be16(suffix + 8))
            return part_at(stub, i, load_be16(suffix + 10)).size == stub_part_bytes(part).size;
    return false;
}

struct slice stub_part_place(const struct row_layout *layout, struct slice row,
                             const struct stub_part *part) {
    uint32_t column = layout->slot_columns[part->slot];
    if (column == ROW_NO_COLUMN) return SLICE_EMPTY;
    const struct value value = row_value(layout, row, column, NULL);
    if (value.size <= STUB_KEPT_BYTES) return SLICE_EMPTY;
    return slice_part(value_slice(&value), part->offset, part->size);
}

void stub_part_encode(struct slice bytes, struct buffer *out) {
    uint8_t header[ROW_HEADER_BYTES];
    store_le16(header, ROW_PART);
    buffer_reserve(out, sizeof header + bytes.size);
    buffer_append(out, slice_of(header, sizeof header));
    buffer_append(out, bytes);
}
