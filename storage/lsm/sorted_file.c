/* sorted_file.c: the encoding of a file's description, and the questions that it answers. */
#include "storage/lsm/sorted_file.h"

#include "storage/lsm/sorted_block.h"

void sorted_file_encode(const struct sorted_file *file, struct buffer *out) {
    const uint64_t numbers[] = {file->size,          file->entry_count, file->tombstone_count,
                                file->key_count,     file->plain_bytes, file->timestamp_min,
                                file->timestamp_max, file->space_count};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) buffer_append_varint(out, numbers[i]);
    buffer_append_le64(out, file->fingerprint);
    buffer_append_sized(out, file->first_key);
    buffer_append_sized(out, file->last_key);
    block_reference_append(out, &file->root);
    for (uint32_t i = 0; i < file->listed_count; i++) {
        buffer_append_varint(out, file->listed[i].space);
        buffer_append_varint(out, file->listed[i].plain_bytes);
        buffer_append_varint(out, file->listed[i].entry_count);
        buffer_append_varint(out, file->listed[i].tombstone_count);
        buffer_append_varint(out, file->listed[i].expiry.slot_number);
        buffer_append_varint(out, (uint64_t)file->listed[i].expiry.value);
    }
    if (file->rows.position_max == 0) return;
    buffer_append_varint(out, file->rows.position_min);
    buffer_append_varint(out, file->rows.position_max);
}

static bool key_is_legal(struct slice key) {
    return key.size >= FULL_KEY_SPACE_BYTES && key.size <= FULL_KEY_BYTES_MAX;
}

static bool file_is_legal(const struct sorted_file *file) {
    uint64_t unlisted_bytes = file->plain_bytes;
    for (uint32_t i = 0; i < file->listed_count; i++) {
        if (file->listed[i].plain_bytes > unlisted_bytes) return false;
        unlisted_bytes -= file->listed[i].plain_bytes;
    }
    return key_is_legal(file->first_key) && key_is_legal(file->last_key) &&
           slice_compare(file->first_key, file->last_key) <= 0 && file->size <= INT64_MAX &&
           block_reference_fits(&file->root, file) && file->root.entry_count > 0 &&
           file->space_count > 0 && file->space_count <= file->key_count &&
           file->key_count <= file->entry_count && file->tombstone_count <= file->entry_count &&
           file->entry_count <= file->plain_bytes;
}

static size_t allocation_bytes(const struct sorted_file *file) {
    return file->listed_count * sizeof *file->listed + file->first_key.size + file->last_key.size;
}

enum status sorted_file_open(struct slice description, struct chunk_source *source,
                             struct sorted_file *file_out) {
    struct reader reader = reader_of(description);
    struct listed_space listed[SORTED_FILE_LISTED_MAX];
    struct sorted_file file = {.listed = listed};
    uint64_t *const numbers[] = {&file.size,          &file.entry_count, &file.tombstone_count,
                                 &file.key_count,     &file.plain_bytes, &file.timestamp_min,
                                 &file.timestamp_max, &file.space_count};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) *numbers[i] = reader_varint(&reader);
    file.fingerprint = reader_u64(&reader);
    file.first_key = reader_slice(&reader);
    file.last_key = reader_slice(&reader);
    file.root = block_reference_read(&reader);
    file.listed_count = (uint32_t)MIN(file.space_count, SORTED_FILE_LISTED_MAX);
    for (uint32_t i = 0; i < file.listed_count; i++) {
        listed[i].space = reader_varint(&reader);
        listed[i].plain_bytes = reader_varint(&reader);
        listed[i].entry_count = reader_varint(&reader);
        listed[i].tombstone_count = reader_varint(&reader);
        listed[i].expiry.slot_number = (uint16_t)reader_varint(&reader);
        listed[i].expiry.value = (int64_t)reader_varint(&reader);
    }
    if (reader_left(&reader) > 0) {
        file.rows.position_min = reader_varint(&reader);
        file.rows.position_max = reader_varint(&reader);
        file.rows.has_tombstones = file.tombstone_count > 0;
    }
    if (reader.failed || reader_left(&reader) > 0 || !file_is_legal(&file)) return STATUS_CORRUPT;

    void *memory = source->take(source, allocation_bytes(&file));
    uint8_t *at = memory;
    file.listed = memory;
    slice_copy_to(&at, slice_of(listed, file.listed_count * sizeof *listed));
    file.first_key = slice_copy_to(&at, file.first_key);
    file.last_key = slice_copy_to(&at, file.last_key);
    *file_out = file;
    return STATUS_OK;
}

void sorted_file_close(struct sorted_file *file, struct chunk_source *source) {
    source->give(source, file->listed, allocation_bytes(file));
    file->listed = NULL;
}

struct listed_space sorted_file_space(const struct sorted_file *file, uint64_t space) {
    if (space < full_key_space(file->first_key) || space > full_key_space(file->last_key))
        return (struct listed_space){0};
    struct listed_space rest = {.plain_bytes = file->plain_bytes, .entry_count = file->entry_count};
    for (uint32_t i = 0; i < file->listed_count; i++) {
        if (file->listed[i].space == space) return file->listed[i];
        rest.plain_bytes -= file->listed[i].plain_bytes;
        rest.entry_count -= MIN(rest.entry_count, file->listed[i].entry_count);
    }
    const uint64_t count = file->space_count - file->listed_count;
    if (count == 0) return (struct listed_space){0};
    return (struct listed_space){.plain_bytes = rest.plain_bytes / count,
                                 .entry_count = rest.entry_count / count};
}

uint32_t sorted_run_find(const struct sorted_run *run, struct slice full_key) {
    uint32_t low = 0, high = run->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (slice_compare(run->files[middle]->last_key, full_key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t sorted_file_hole_at(const struct sorted_file *file, uint64_t offset) {
    uint32_t low = 0, high = file->hole_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (file->holes[middle].offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low < file->hole_count && file->holes[low].offset == offset ? low : file->hole_count;
}

uint32_t sorted_file_hole_from(const struct sorted_file *file, struct slice full_key) {
    uint32_t low = 0, high = file->hole_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (slice_compare(file->holes[middle].upper, full_key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool sorted_file_hole_has(const struct sorted_file *file, struct slice full_key, uint32_t states) {
    for (uint32_t i = sorted_file_hole_from(file, full_key);
         i < file->hole_count && slice_compare(file->holes[i].lower, full_key) <= 0; i++)
        if ((states & BIT(file->holes[i].state)) != 0) return true;
    return false;
}
