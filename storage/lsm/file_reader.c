/* file_reader.c: sequential reads of a sorted file, and its verification. */
#include "storage/lsm/file_reader.h"

#include "storage/lsm/merge.h"

#define READ_AHEAD_BYTES (256 * KIB)

/* ---- the window ---- */

void file_window_clear(struct file_window *window) {
    if (window->size == 0) return;
    window->disk->source->give(window->disk->source, window->bytes, window->size);
    window->size = 0;
}

static enum status window_try(struct file_window *window, const struct block_reference *reference,
                              uint64_t ahead_end, struct sorted_block *block_out) {
    struct task_disk *disk = window->disk;
    const uint64_t end = reference->offset + reference->stored_size;
    enum status status = STATUS_OK;
    if (reference->offset < window->offset || end > window->offset + window->size) {
        file_window_clear(window);
        window->offset = reference->offset;
        window->size = MAX(end, ahead_end) - reference->offset;
        window->bytes = disk->source->take(disk->source, window->size);
        status = disk->read(disk, (struct disk_file){DISK_SORTED, window->number}, window->offset,
                            window->bytes, window->size);
    }
    const uint8_t *stored = window->bytes + (reference->offset - window->offset);
    if (status == STATUS_OK && !sorted_block_unpack(reference, stored, block_out))
        status = STATUS_DAMAGED;
    /* Clearing a window that is used up avoids a second copy of a large block. */
    if (status != STATUS_OK || end == window->offset + window->size) file_window_clear(window);
    return status;
}

enum status file_window_load(struct file_window *window, const struct block_reference *reference,
                             uint64_t ahead_end, struct sorted_block *block_out) {
    task_note_work(window->disk, reference->plain_size);
    const enum status status = window_try(window, reference, ahead_end, block_out);
    return status == STATUS_DAMAGED ? window_try(window, reference, 0, block_out) : status;
}

/* ---- the reader ---- */

struct file_reader file_reader_of(const struct sorted_file *file, struct task_disk *disk) {
    return (struct file_reader){.file = file, .window = {.disk = disk, .number = file->number}};
}

static void block_release(struct file_reader *reader, struct held_block *held) {
    if (held->block == NULL) return;
    struct chunk_source *source = reader->window.disk->source;
    source->give(source, held->block, held->memory_bytes);
    *held = (struct held_block){0};
}

void file_reader_close(struct file_reader *reader) {
    for (int depth = 0; depth < DEPTH_COUNT; depth++) block_release(reader, &reader->path[depth]);
    file_window_clear(&reader->window);
}

static enum status block_load(struct file_reader *reader, const struct block_reference *reference,
                              enum block_depth depth) {
    if (!block_reference_fits(reference, reader->file)) return STATUS_DAMAGED;
    struct chunk_source *source = reader->window.disk->source;
    struct held_block *held = &reader->path[depth];
    block_release(reader, held);
    held->memory_bytes = sorted_block_memory_bytes(reference);
    held->block = source->take(source, held->memory_bytes);
    held->count = reference->entry_count;
    if (depth == DEPTH_INDEX) reader->section_end = reference->offset;
    const uint64_t ahead_end = MIN(reference->offset + READ_AHEAD_BYTES, reader->section_end);
    return file_window_load(&reader->window, reference, ahead_end, held->block);
}

static bool block_is_omitted(const struct file_reader *reader,
                             const struct block_reference *block) {
    return reader->omits_holes &&
           sorted_file_hole_at(reader->file, block->offset) < reader->file->hole_count;
}

/* Loads one block on the way to the next entry. */
static enum status reader_descend(struct file_reader *reader) {
    if (block_is_omitted(reader, &reader->file->root)) return STATUS_END;
    if (reader->path[DEPTH_ROOT].block == NULL)
        return block_load(reader, &reader->file->root, DEPTH_ROOT);
    for (enum block_depth depth = DEPTH_DATA; depth > DEPTH_ROOT; depth--) {
        struct held_block *parent = &reader->path[depth - 1];
        if (parent->next == parent->count) continue;
        const struct block_reference child = sorted_block_child(parent->block, parent->next++);
        return block_is_omitted(reader, &child) ? STATUS_OK : block_load(reader, &child, depth);
    }
    return STATUS_END;
}

enum status file_reader_next(struct file_reader *reader, struct buffer *key,
                             struct file_entry *entry_out) {
    struct held_block *data = &reader->path[DEPTH_DATA];
    do {
        while (data->next == data->count) {
            const enum status status = reader_descend(reader);
            if (status != STATUS_OK) return status;
        }
        sorted_block_entry(data->block, data->next++, key, entry_out);
    } while (reader->omits_holes &&
             sorted_file_hole_has(reader->file, entry_out->full_key, BIT(HOLE_FILLED)));
    return STATUS_OK;
}

/* ---- verification ---- */

static bool entry_follows(const struct file_entry *entry, const struct file_entry *previous) {
    const int order = slice_compare(previous->full_key, entry->full_key);
    if (entry->has_newer != previous->has_older) return false;
    if (!entry->has_newer) return order < 0;
    return order == 0 && entry->version.timestamp < previous->version.timestamp;
}

static enum status verify_entries(struct file_reader *reader, struct arena *arena) {
    const struct sorted_file *file = reader->file;
    struct buffer keys[2] = {buffer_of(arena), buffer_of(arena)};
    struct file_entry entry, previous = {0};
    uint64_t count = 0;
    enum status status;
    while ((status = file_reader_next(reader, &keys[count % 2], &entry)) == STATUS_OK) {
        if (!entry_follows(&entry, &previous)) return STATUS_DAMAGED;
        if (count++ == 0 && !slice_equal(entry.full_key, file->first_key)) return STATUS_DAMAGED;
        previous = entry;
    }
    if (status != STATUS_END) return status;
    const bool is_whole = count == file->entry_count && !previous.has_older &&
                          slice_equal(previous.full_key, file->last_key);
    return is_whole ? STATUS_OK : STATUS_DAMAGED;
}

enum status verify_task_run(struct disk_task *task, struct task_disk *disk, struct buffer *result) {
    (void)result;
    struct file_reader reader =
        file_reader_of(CONTAINER_OF(task, struct verify_task, task)->file, disk);
    struct arena arena;
    arena_open(&arena, disk->source, 0);
    enum status status = verify_entries(&reader, &arena);
    const struct held_block *root = &reader.path[DEPTH_ROOT];
    for (uint32_t i = 0; status == STATUS_OK && i < root->count; i++) {
        const struct block_reference filter = sorted_block_filter(root->block, i);
        status = block_load(&reader, &filter, DEPTH_INDEX);
    }
    file_reader_close(&reader);
    arena_close(&arena);
    return status;
}

/* ---- the survey of a damaged file ---- */

struct survey {
    struct file_reader reader;
    struct buffer lower; /* The least key that the next block may have. */
    struct buffer keys[DEPTH_COUNT];
    struct buffer *holes;
};

struct file_hole survey_result_next(struct reader *result) {
    struct file_hole block = {.offset = reader_varint(result)};
    block.rows.position_min = reader_varint(result);
    block.rows.position_max = reader_varint(result);
    block.rows.has_tombstones = reader_u8(result) != 0;
    block.lower = reader_slice(result);
    block.upper = reader_slice(result);
    return block;
}

static void survey_add_hole(struct survey *survey, uint64_t offset, struct slice separator,
                            struct row_summary rows) {
    if (rows.position_max == 0) rows = (struct row_summary){0, UINT64_MAX, true};
    buffer_append_varint(survey->holes, offset);
    buffer_append_varint(survey->holes, rows.position_min);
    buffer_append_varint(survey->holes, rows.position_max);
    buffer_append_byte(survey->holes, rows.has_tombstones);
    buffer_append_sized(survey->holes, buffer_slice(&survey->lower));
    buffer_replace(&survey->lower, separator);
    buffer_append_byte(&survey->lower, 0);
    buffer_append_sized(survey->holes, buffer_slice(&survey->lower));
    survey->lower.size--; /* The versions of the block's last key may go on in the next block. */
}

/* Reads a block and all blocks below it. None of their keys is above the separator. */
static enum status survey_block(struct survey *survey, const struct block_reference *reference,
                                enum block_depth depth, struct slice separator,
                                struct row_summary rows) {
    const struct sorted_file *file = survey->reader.file;
    enum status status = STATUS_DAMAGED;
    if (sorted_file_hole_at(file, reference->offset) == file->hole_count)
        status = block_load(&survey->reader, reference, depth);
    if (status == STATUS_DAMAGED) survey_add_hole(survey, reference->offset, separator, rows);
    if (status != STATUS_OK) return status == STATUS_DAMAGED ? STATUS_OK : status;
    const struct sorted_block *block = survey->reader.path[depth].block;
    struct file_entry entry;
    if (depth == DEPTH_DATA) {
        if (block->count == 0) return STATUS_OK;
        sorted_block_entry(block, block->count - 1, &survey->keys[depth], &entry);
        buffer_replace(&survey->lower, separator);
        if (!entry.has_older) buffer_append_byte(&survey->lower, 0);
        return STATUS_OK;
    }
    for (uint32_t i = 0; i < block->count && status == STATUS_OK; i++) {
        const struct block_reference child = sorted_block_child(block, i);
        sorted_block_entry(block, i, &survey->keys[depth], &entry);
        rows = (struct row_summary){entry.version.timestamp, entry.version.position,
                                    entry.version.is_tombstone};
        if (depth == DEPTH_INDEX && sorted_block_repeated(block, i, &survey->keys[depth], &entry))
            rows.position_min = rows.position_max;
        status = survey_block(survey, &child, depth + 1, entry.full_key, rows);
    }
    return status;
}

enum status survey_task_run(struct disk_task *task, struct task_disk *disk, struct buffer *result) {
    const struct sorted_file *file = CONTAINER_OF(task, struct verify_task, task)->file;
    struct arena arena;
    arena_open(&arena, disk->source, 0);
    struct survey survey = {file_reader_of(file, disk), buffer_of(&arena), .holes = result};
    for (int depth = 0; depth < DEPTH_COUNT; depth++) survey.keys[depth] = buffer_of(&arena);
    buffer_append(&survey.lower, file->first_key);
    const enum status status =
        survey_block(&survey, &file->root, DEPTH_ROOT, file->last_key, file->rows);
    file_reader_close(&survey.reader);
    /* If the checksums match but the entries are out of order, none of them can be trusted. */
    if (status == STATUS_OK && result->size == 0 &&
        verify_entries(&survey.reader, &arena) == STATUS_DAMAGED) {
        buffer_replace(&survey.lower, file->first_key);
        survey_add_hole(&survey, file->root.offset, file->last_key, file->rows);
    }
    file_reader_close(&survey.reader);
    arena_close(&arena);
    return status;
}
