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
/* The most full-size parts (chunks) into which a row's long values may be split. Each column may
 * also have one shorter last part. */
#define FULL_PARTS_MAX (STUB_PARTS_MAX - TABLE_COLUMN_COUNT_MAX)

static_assert(STUB_PARTS_MAX <= UINT16_MAX, "numbers of parts are 16 bits");
static_assert(ROW_BYTES_MAX / FULL_PARTS_MAX < STUB_PART_BYTES, "no part exceeds STUB_PART_BYTES");

struct stub_cut stub_cut_at(const struct stub *stub, uint32_t place) {
    const uint8_t *at =
        stub->cuts.data + (size_t)place * (stub->is_local ? LOCAL_CUT_BYTES : CUT_BYTES);
    if (!stub->is_local)
        return (struct stub_cut){stub->tag, load_le32(at + 2), .slot = load_le16(at)};
    return (struct stub_cut){load_le64(at + 10), load_le32(at + 2), load_le16(at),
                             load_le16(at + 6), load_le16(at + 8)};
}

/* Returns the column whose value is cut, or ROW_NO_COLUMN if it has been dropped (STUB-4). */
static uint32_t cut_column(const struct row_layout *layout, const struct stub *stub,
                           uint32_t place) {
    return layout->slot_columns[stub_cut_at(stub, place).slot];
}

/* The last part of a local cut takes a short rest along. That would otherwise share a block of the
 * sorted files with the next row, and every scan would read it. */
static uint32_t cut_part_count(const struct stub *stub, const struct stub_cut *cut) {
    const uint32_t last = cut->size - cut->offset - 1;
    const uint32_t rest_max = stub->is_local ? stub->part_bytes / 16 : 0;
    return (last - MIN(last, rest_max)) / stub->part_bytes + 1;
}

/* ---- creating stubs ---- */

static bool is_long(const struct value *value) {
    bool has_bytes = value->kind == VALUE_STRING || value->kind == VALUE_JSON;
    return has_bytes && value->size > STUB_KEPT_BYTES;
}

bool stub_is_key_list(const struct table_definition *table, uint32_t column) {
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

struct slice stub_append_trailer(const struct stub *form, const struct stub_cut *cuts,
                                 uint32_t count, size_t row_size, struct buffer *out) {
    if (count == 0) return slice_of(out->data + out->size - row_size, row_size);
    const size_t cut_bytes = form->is_local ? LOCAL_CUT_BYTES : CUT_BYTES;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t cut[LOCAL_CUT_BYTES];
        store_le16(cut, cuts[i].slot);
        store_le32(cut + 2, cuts[i].size);
        store_le16(cut + 6, cuts[i].variable);
        store_le16(cut + 8, cuts[i].offset);
        store_le64(cut + 10, cuts[i].tag);
        buffer_append(out, slice_of(cut, cut_bytes));
    }
    uint8_t tail[STUB_TAIL_BYTES];
    store_le64(tail, form->tag);
    store_le32(tail + 8, form->part_bytes);
    store_le16(tail + 12, (uint16_t)(count | (form->is_local ? STUB_LOCAL : 0)));
    return mark_stub(out, row_size + count * cut_bytes, slice_of(tail, sizeof tail));
}

struct slice stub_of_row(const struct stub_options *options, struct slice row,
                         struct arena *arena) {
    const struct row_layout *layout = options->layout;
    struct value *values = arena_array(arena, struct value, layout->column_count);
    struct stub_cut *cuts = arena_array(arena, struct stub_cut, layout->column_count);
    uint32_t stored_count = row_open(layout, row.data).count;
    uint16_t count = 0;
    row_values(layout, row, arena, values);
    for (uint32_t slot = 0; slot < stored_count; slot++) {
        const uint32_t i = layout->slot_columns[slot];
        /* A column that lists the row's keys for a full-text or multi-valued index is never
         * truncated, because the index needs all of them (STUB-1). */
        if (i == ROW_NO_COLUMN || !is_long(&values[i]) || stub_is_key_list(options->table, i))
            continue;
        cuts[count++] = (struct stub_cut){.slot = (uint16_t)slot, .size = values[i].size};
        values[i].size = STUB_KEPT_BYTES;
    }
    if (count == 0) return row;
    const struct stub form = {
        .tag = options->tag,
        .part_bytes = MAX(options->part_bytes, (uint32_t)(row.size / FULL_PARTS_MAX + 1))};
    struct buffer bytes = buffer_of(arena);
    buffer_reserve(&bytes,
                   row_size_max(layout, values) + (size_t)count * CUT_BYTES + STUB_TAIL_BYTES);
    size_t size = row_encode_fitting(layout, values, NULL, &bytes).size;
    return stub_append_trailer(&form, cuts, count, size, &bytes);
}

void stub_append_uncut(struct slice row, struct buffer *out) {
    static const uint8_t tail[STUB_TAIL_BYTES];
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
    const struct row_place *places = row_open(layout, row_io->data).places;
    struct stub_cut *cuts = arena_array(bytes->arena, struct stub_cut, old.cut_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < old.cut_count; i++) {
        const uint32_t column = cut_column(layout, &old, i);
        if (column == ROW_NO_COLUMN) continue;
        cuts[count] = stub_cut_at(&old, i);
        cuts[count++].variable = places[column].variable_before;
    }
    *row_io = stub_append_trailer(&old, cuts, count, row_io->size, bytes);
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
    const size_t count = load_le16(bytes.data + bytes.size - 2);
    return (count & ~STUB_LOCAL) * (count & STUB_LOCAL ? LOCAL_CUT_BYTES : CUT_BYTES) +
           STUB_TAIL_BYTES;
}

struct stub stub_open(struct slice bytes) {
    size_t trailer = trailer_bytes(bytes), row_size = bytes.size - trailer;
    const uint8_t *tail = bytes.data + bytes.size - STUB_TAIL_BYTES;
    return (struct stub){.row = slice_part(bytes, 0, row_size),
                         .cuts = slice_part(bytes, row_size, trailer - STUB_TAIL_BYTES),
                         .tag = load_le64(tail),
                         .part_bytes = load_le32(tail + 8),
                         .cut_count = load_le16(tail + 12) & (STUB_LOCAL - 1),
                         .is_local = (load_le16(tail + 12) & STUB_LOCAL) != 0};
}

static bool local_cut_legal(const struct row_layout *layout, const struct stub *stub,
                            uint32_t place) {
    const struct row_parts parts = row_open(layout, stub->row.data);
    const struct stub_cut cut = stub_cut_at(stub, place);
    const uint32_t column = cut_column(layout, stub, place);
    return place < LOCAL_CUTS_MAX && cut.slot < parts.count && cut.size <= LOCAL_ROW_BYTES_MAX &&
           cut.variable < layout->shapes[parts.count].variable_count &&
           (place == 0 || cut.variable > stub_cut_at(stub, place - 1).variable) &&
           (column == ROW_NO_COLUMN || cut.variable == parts.places[column].variable_before) &&
           cut.offset > 0 && variable_bytes(&parts, cut.variable).size == cut.offset;
}

static bool cuts_legal(const struct row_layout *layout, const struct stub *stub) {
    uint64_t part_count = 0;
    for (uint32_t i = 0; i < stub->cut_count; i++) {
        const struct stub_cut cut = stub_cut_at(stub, i);
        const uint32_t kept_bytes = stub->is_local ? cut.offset : STUB_KEPT_BYTES;
        if (cut.slot >= layout->slot_count || cut.size <= kept_bytes) return false;
        if (stub->is_local && !local_cut_legal(layout, stub, i)) return false;
        if (i > 0 && cut.slot <= stub_cut_at(stub, i - 1).slot) return false;
        uint32_t column = cut_column(layout, stub, i);
        part_count += cut_part_count(stub, &cut);
        if (column == ROW_NO_COLUMN) continue; /* STUB-4 */
        if (!row_read_is_variable(layout->columns[column].read)) return false;
        if (row_value(layout, stub->row, column, NULL).size != kept_bytes) return false;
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
    for (uint32_t i = 0; i < stub.cut_count; i++)
        if (cut_column(layout, &stub, i) == ROW_NO_COLUMN) return STATUS_CORRUPT;
    return STATUS_OK;
}

/* Describes the bytes that a cut has removed. Returns false if its column has been dropped. */
static bool cut_bytes(const struct stub *stub, uint32_t place, const struct program_run *run,
                      struct program_bytes *out) {
    const struct row_layout *layout = program_input_layout(program_of_run(run));
    const uint32_t column = cut_column(layout, stub, place), size = stub_cut_at(stub, place).size;
    if (column == ROW_NO_COLUMN) return false;
    const struct value kept = row_value(layout, stub->row, column, NULL);
    *out = (struct program_bytes){column, size, value_slice(&kept), kept.size, size - kept.size};
    return true;
}

bool stub_cut_is_read(const struct stub *stub, uint32_t place, const struct program_run *run,
                      enum program_section section) {
    struct program_bytes bytes;
    return cut_bytes(stub, place, run, &bytes) && program_reads_bytes(run, section, &bytes);
}

bool stub_part_is_read(const struct stub *stub, const struct stub_part *part,
                       const struct program_run *run) {
    struct program_bytes bytes;
    if (run == NULL || !cut_bytes(stub, part->cut - 1, run, &bytes)) return true;
    bytes.offset = part->offset;
    bytes.size = part->size;
    return program_reads_bytes(run, SECTION_FILTER, &bytes) ||
           program_reads_bytes(run, SECTION_OUTPUT, &bytes);
}

bool stub_lacks_used_value(struct slice bytes, const struct program_run *run,
                           enum program_section section) {
    const struct stub stub = stub_open(bytes);
    for (uint32_t i = 0; i < stub.cut_count; i++)
        if (stub_cut_is_read(&stub, i, run, section)) return true;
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
    for (uint32_t i = 0; i < stub->cut_count; i++)
        if (is_read(program, cut_column(layout, stub, i))) size += stub_cut_at(stub, i).size;
    return size;
}

struct slice stub_expand(const struct stub *stub, const struct row_layout *layout,
                         const struct program *program, struct arena *arena) {
    struct value *values = arena_array(arena, struct value, layout->column_count);
    row_values(layout, stub->row, arena, values);
    for (uint32_t i = 0; i < stub->cut_count; i++) {
        uint32_t column = cut_column(layout, stub, i);
        if (!is_read(program, column)) continue;
        values[column].bytes = NULL;
        values[column].size = stub_cut_at(stub, i).size;
    }
    struct buffer bytes = buffer_of(arena);
    const struct slice row = row_encode_fitting(layout, values, NULL, &bytes);
    for (uint32_t i = 0; i < stub->cut_count && stub->is_local; i++) {
        const uint32_t column = cut_column(layout, stub, i);
        if (!is_read(program, column)) continue;
        const struct value kept = row_value(layout, stub->row, column, NULL);
        memcpy((void *)(uintptr_t)row_value(layout, row, column, NULL).bytes, kept.bytes,
               kept.size);
    }
    return row;
}

/* ---- parts ---- */

static struct stub_part part_at(const struct stub *stub, uint32_t place, uint16_t number) {
    const struct stub_cut cut = stub_cut_at(stub, place);
    const uint32_t count = cut_part_count(stub, &cut);
    const uint32_t offset = number < count ? cut.offset + number * stub->part_bytes : cut.size;
    const uint32_t size = number + 1u < count ? stub->part_bytes : cut.size - offset;
    return (struct stub_part){place + 1, cut.slot, number, offset, size, cut.size};
}

bool stub_next_part(const struct stub *stub, struct stub_part *part_io) {
    uint32_t done = part_io->cut;
    if (done > 0) *part_io = part_at(stub, done - 1, (uint16_t)(part_io->number + 1));
    if (part_io->size == 0 && done < stub->cut_count) *part_io = part_at(stub, done, 0);
    return part_io->size > 0;
}

void stub_part_key(const struct stub *stub, struct slice row_key, const struct stub_part *part,
                   struct buffer *out) {
    uint8_t suffix[STUB_KEY_SUFFIX_BYTES];
    store_be64(suffix, stub->is_local ? stub_cut_at(stub, part->cut - 1).tag : stub->tag);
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
    if (load_le16(part.data) != ROW_PART) return false;
    for (uint32_t i = 0; i < stub->cut_count; i++)
        if (stub_cut_at(stub, i).slot == load_be16(suffix + 8) &&
            stub_cut_at(stub, i).tag == load_be64(suffix))
            return part_at(stub, i, load_be16(suffix + 10)).size == stub_part_bytes(part).size;
    return false;
}

struct slice stub_part_place(const struct row_layout *layout, struct slice row,
                             const struct stub_part *part) {
    uint32_t column = layout->slot_columns[part->slot];
    if (column == ROW_NO_COLUMN) return SLICE_EMPTY;
    const struct value value = row_value(layout, row, column, NULL);
    if (value.size != part->value_size) return SLICE_EMPTY;
    return slice_part(value_slice(&value), part->offset, part->size);
}

void stub_part_encode(struct slice bytes, struct buffer *out) {
    uint8_t header[ROW_HEADER_BYTES];
    store_le16(header, ROW_PART);
    buffer_reserve(out, sizeof header + bytes.size);
    buffer_append(out, slice_of(header, sizeof header));
    buffer_append(out, bytes);
}
