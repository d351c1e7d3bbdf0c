/* merge_input.c: a k-way merge. The sources are few and one of them usually wins many times in a
 * row, so they are kept in a sorted array instead of a heap. */
#include "storage/lsm/merge_input.h"

#include "storage/lsm/buffer_sort.h"
#include "storage/lsm/file_reader.h"

/* Sorted entries are scattered over the buffer, so they are fetched this many entries early. */
#define PREFETCH_DISTANCE 8

struct source {
    uint32_t age; /* It is 0 for the write buffer, and rises over the runs. */
    struct file_entry entry;
    struct sorted_run rest; /* The files from the reader's on. */
    struct file_reader reader;
    struct buffer key;
};

struct merge_input {
    struct task_disk *disk;
    struct buffer_order buffer; /* The entries after that of the buffer's source. */
    /* The sources that have not ended. The first stale_count of them have yet to advance, and the
     * others are in the order of their entries. */
    struct source **sources;
    uint32_t source_count, stale_count;
    struct buffer last_key;
    uint64_t last_timestamp;
    uint64_t damaged_number;
    bool omits_holes;
};

struct merge_input *merge_input_open(const struct merge_task *task, struct task_disk *disk,
                                     struct arena *arena) {
    struct merge_input *input = arena_new(arena, struct merge_input);
    input->disk = disk;
    input->omits_holes = task->omits_holes;
    input->buffer = buffer_sort(task->chunks, task->chunk_count, disk, arena);
    input->last_key = buffer_of(arena);
    input->source_count = input->stale_count = 1 + task->input_count;
    input->sources = arena_array(arena, struct source *, input->source_count);
    for (uint32_t age = 0; age < input->source_count; age++) {
        struct source *source = input->sources[age] = arena_new(arena, struct source);
        source->age = age;
        source->key = buffer_of(arena);
        if (age > 0) source->rest = task->inputs[age - 1];
    }
    return input;
}

void merge_input_close(struct merge_input *input) {
    for (uint32_t i = 0; i < input->source_count; i++)
        file_reader_close(&input->sources[i]->reader);
}

uint64_t merge_input_damaged(const struct merge_input *input) { return input->damaged_number; }

static enum status buffer_next(struct buffer_order *buffer, struct file_entry *entry_out) {
    if (buffer->count == 0) return STATUS_END;
    if (buffer->count > PREFETCH_DISTANCE)
        __builtin_prefetch(buffer->items[PREFETCH_DISTANCE].item);
    const struct buffered_entry *entry = buffer->items[0].item;
    buffer->items++;
    buffer->count--;
    entry_out->full_key = buffered_entry_key(entry);
    entry_out->prefix_size = entry->prefix_size;
    entry_out->version = (struct lsm_version){entry->timestamp, entry->position,
                                              buffered_entry_value(entry), entry->is_tombstone};
    return STATUS_OK;
}

static enum status source_next(struct merge_input *input, struct source *source) {
    if (source->age == 0) return buffer_next(&input->buffer, &source->entry);
    for (; source->rest.count > 0; source->rest.files++, source->rest.count--) {
        const struct sorted_file *file = source->rest.files[0];
        if (source->reader.file != file) {
            source->reader = file_reader_of(file, input->disk);
            source->reader.omits_holes = input->omits_holes;
        }
        const enum status status = file_reader_next(&source->reader, &source->key, &source->entry);
        if (status == STATUS_DAMAGED) input->damaged_number = file->number;
        if (status != STATUS_END) return status;
        file_reader_close(&source->reader);
    }
    return STATUS_END;
}

static bool source_precedes(const struct source *a, const struct source *b) {
    const int order = slice_compare(a->entry.full_key, b->entry.full_key);
    return order != 0 ? order < 0 : a->age < b->age;
}

static enum status sources_advance(struct merge_input *input) {
    struct source **sources = input->sources;
    while (input->stale_count > 0) {
        uint32_t at = --input->stale_count;
        struct source *source = sources[at];
        const enum status status = source_next(input, source);
        if (status != STATUS_OK && status != STATUS_END) return status;
        for (; at + 1 < input->source_count; at++) {
            if (status == STATUS_OK && source_precedes(source, sources[at + 1])) break;
            sources[at] = sources[at + 1];
        }
        sources[at] = source;
        if (status == STATUS_END) input->source_count--;
    }
    return input->source_count == 0 ? STATUS_END : STATUS_OK;
}

enum status merge_input_next(struct merge_input *input, struct file_entry *entry_out) {
    enum status status;
    while ((status = sources_advance(input)) == STATUS_OK) {
        const struct file_entry *entry = &input->sources[0]->entry;
        input->stale_count = 1;
        const bool has_newer = slice_equal(entry->full_key, buffer_slice(&input->last_key));
        if (!has_newer) {
            input->last_key.size = 0;
            buffer_append(&input->last_key, entry->full_key);
        } else if (entry->version.timestamp >= input->last_timestamp) {
            continue; /* LSM-ENTRY-2 */
        }
        input->last_timestamp = entry->version.timestamp;
        *entry_out = *entry;
        entry_out->has_newer = has_newer;
        entry_out->has_older = false;
        return STATUS_OK;
    }
    return status;
}

bool merge_input_space_reaches(const struct merge_input *input, uint64_t bytes) {
    const uint64_t space = full_key_space(buffer_slice(&input->last_key));
    uint64_t sum = 0;
    for (uint32_t i = 0; i < input->source_count; i++) {
        const struct source *source = input->sources[i];
        if (full_key_space(source->entry.full_key) != space) continue;
        if (source->age == 0) sum += source->entry.full_key.size + source->entry.version.value.size;
        for (uint32_t k = 0; k < source->rest.count; k++) {
            if (full_key_space(source->rest.files[k]->first_key) > space) break;
            sum += sorted_file_space(source->rest.files[k], space).plain_bytes;
        }
    }
    for (size_t i = 0; i < input->buffer.count && sum < bytes; i++) {
        const struct buffered_entry *entry = input->buffer.items[i].item;
        if (full_key_space(buffered_entry_key(entry)) != space) break;
        sum += buffered_entry_key(entry).size + entry->value_size;
    }
    return sum >= bytes;
}
