/* inspect.c: reads a key space through the input side of a merge. */
#include "storage/lsm/inspect.h"

#include "base/grow.h"
#include "storage/lsm/buffered_entry.h"
#include "storage/lsm/merge_input.h"
#include "storage/lsm/private.h"

/* Copies the entries that a write buffer has for the key space. */
static void buffer_collect(const struct lsm_job *job, uint64_t space, struct buffer *entries) {
    if (!id_set_has(&job->spaces, space)) return;
    LIST_EACH(link, &job->chunks) {
        const struct buffer_chunk *chunk = CONTAINER_OF(link, struct buffer_chunk, link);
        const uint8_t *end = chunk->size > 0 ? chunk->bytes + chunk->size : job->tree->at;
        for (const uint8_t *at = chunk->bytes; at < end;) {
            const struct buffered_entry *entry = (const struct buffered_entry *)at;
            const struct slice key = buffered_entry_key(entry);
            size_t size = sizeof *entry + key.size + entry->value_size;
            if (full_key_space(key) == space) buffer_append(entries, slice_of(at, size));
            at += size;
        }
    }
}

static MUST_USE enum status histories_read(struct merge_input *input, uint64_t space,
                                           struct arena *arena,
                                           struct lsm_histories *histories_out) {
    struct lsm_history *list = NULL;
    struct lsm_version *versions = NULL;
    uint32_t count = 0, capacity = 0, version_count = 0, version_capacity = 0;
    struct file_entry entry;
    enum status status;
    while ((status = merge_input_next(input, &entry)) == STATUS_OK) {
        if (full_key_space(entry.full_key) < space) continue;
        if (full_key_space(entry.full_key) > space) break;
        const struct slice key = slice_part(entry.full_key, FULL_KEY_SPACE_BYTES, SIZE_MAX);
        if (count == 0 || !slice_equal(list[count - 1].key.bytes, key)) {
            list = array_grow(arena, list, count, &capacity, sizeof *list);
            list[count++].key = (struct lsm_key){space, arena_copy(arena, key), entry.prefix_size};
        }
        versions = array_grow(arena, versions, version_count, &version_capacity, sizeof *versions);
        versions[version_count] = entry.version;
        versions[version_count++].value = arena_copy(arena, entry.version.value);
        list[count - 1].version_count++;
    }
    for (uint32_t i = 0; i < count; versions += list[i++].version_count)
        list[i].versions = versions;
    *histories_out = (struct lsm_histories){list, count};
    return status == STATUS_END ? STATUS_OK : status;
}

/* The entries of the write buffers that a read merges with the files. */
struct space_read {
    uint64_t space;
    struct slice buffered;
};

static MUST_USE enum status space_read(const struct lsm_tree *tree, const struct space_read *read,
                                       struct task_disk *disk, struct arena *arena,
                                       struct lsm_histories *histories_out) {
    *histories_out = (struct lsm_histories){0};
    if (read->space == 0) return STATUS_OK;
    struct arena input_arena;
    arena_open(&input_arena, arena->source, 0);
    struct sorted_run *runs = arena_array(&input_arena, struct sorted_run, tree->view_count);
    struct merge_task merge = {
        .chunks = &read->buffered, .chunk_count = read->buffered.size > 0, .inputs = runs};
    for (uint32_t i = 0; i < tree->view_count; i++) {
        const struct sorted_run files = run_of_space(tree->view[i], read->space);
        if (files.count > 0) runs[merge.input_count++] = files;
    }
    struct merge_input *input = merge_input_open(&merge, disk, &input_arena);
    enum status status = histories_read(input, read->space, arena, histories_out);
    merge_input_close(input);
    arena_close(&input_arena);
    return status;
}

enum status lsm_inspect_space(const struct lsm_tree *tree, uint64_t space, struct task_disk *disk,
                              struct arena *arena, struct lsm_histories *histories_out) {
    struct buffer entries = buffer_of(arena);
    LIST_EACH(link, &tree->lsm->frozen) {
        const struct lsm_job *job = CONTAINER_OF(link, struct lsm_job, link);
        if (job->tree == tree) buffer_collect(job, space, &entries);
    }
    if (tree->buffer != NULL) buffer_collect(tree->buffer, space, &entries);
    const struct space_read read = {space, buffer_slice(&entries)};
    return space_read(tree, &read, disk, arena, histories_out);
}

enum status lsm_inspect_files(const struct lsm_tree *tree, uint64_t space, struct task_disk *disk,
                              struct arena *arena, struct lsm_histories *histories_out) {
    return space_read(tree, &(struct space_read){.space = space}, disk, arena, histories_out);
}

uint64_t lsm_inspect_written(struct sorted_file *file) { return lsm_file_of(file)->position; }
