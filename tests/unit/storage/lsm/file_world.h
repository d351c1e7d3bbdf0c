/* tests/unit/storage/lsm/file_world.h: sorted files in memory with a block cache, but without a
 * tree. */
#ifndef TESTS_UNIT_STORAGE_LSM_FILE_WORLD_H
#define TESTS_UNIT_STORAGE_LSM_FILE_WORLD_H

#include "storage/lsm/buffered_entry.h"
#include "storage/lsm/merge.h"
#include "storage/lsm/view.h"
#include "tests/unit/base/chunks.h"

enum { WORLD_FILES_MAX = 1024, WORLD_RUNS_MAX = 16, WORLD_SPACES = 3 };

struct file_world {
    struct task_disk disk;
    struct chunks chunks;
    struct arena arena;
    struct buffer contents[WORLD_FILES_MAX];
    struct sorted_file files[WORLD_FILES_MAX];
    uint64_t free_bytes;
    uint32_t garbled_count; /* So many of the next reads return a wrong byte. */
    struct buffer appended, result;
    struct merge_space spaces[WORLD_SPACES];
    struct merge_task merge; /* A test may change its options. */
    struct sorted_run runs[WORLD_RUNS_MAX];
    struct lsm_view view;
    struct scheduler scheduler;
    struct effects reads; /* The reads that have started and are not done. */
};

MUST_USE static inline enum status world_read(struct task_disk *disk, struct disk_file file,
                                              uint64_t offset, uint8_t *bytes_out, size_t size) {
    struct file_world *world = CONTAINER_OF(disk, struct file_world, disk);
    const struct buffer *contents = &world->contents[file.number];
    if (offset + size > contents->size) return STATUS_DAMAGED;
    memcpy(bytes_out, contents->data + offset, size);
    if (world->garbled_count > 0) {
        world->garbled_count--;
        bytes_out[0] ^= 1;
    }
    return STATUS_OK;
}

MUST_USE static inline enum status world_write(struct task_disk *disk, struct disk_file file,
                                               uint64_t offset, struct slice bytes) {
    struct file_world *world = CONTAINER_OF(disk, struct file_world, disk);
    CHECK(file.number < WORLD_FILES_MAX);
    if (bytes.size > world->free_bytes) return STATUS_DISK_FULL;
    world->free_bytes -= bytes.size;
    if (offset == 0) world->contents[file.number] = buffer_of(&world->arena);
    CHECK(offset == world->contents[file.number].size);
    buffer_append(&world->contents[file.number], bytes);
    return STATUS_OK;
}

MUST_USE static inline enum status world_publish(struct task_disk *disk, struct disk_file file) {
    CHECK(CONTAINER_OF(disk, struct file_world, disk)->contents[file.number].size > 0);
    return STATUS_OK;
}

static inline struct file_world *world_open(uint32_t block_bytes, uint64_t cache_bytes) {
    struct file_world *world = calloc(1, sizeof *world);
    world->chunks = chunks_open();
    world->disk = (struct task_disk){.source = &world->chunks.source,
                                     .read = world_read,
                                     .write = world_write,
                                     .publish = world_publish};
    arena_open(&world->arena, world->disk.source, 0);
    world->free_bytes = UINT64_MAX;
    world->appended = world->result = buffer_of(&world->arena);
    for (uint32_t i = 0; i < WORLD_SPACES; i++) world->spaces[i].space = i + 1;
    world->merge = (struct merge_task){.spaces = world->spaces,
                                       .space_count = WORLD_SPACES,
                                       .first_number = 1,
                                       .number_count = 32,
                                       .block_bytes = block_bytes,
                                       .file_bytes = UINT64_MAX,
                                       .large_space_bytes = UINT64_MAX};
    world->view = (struct lsm_view){
        block_cache_open(world->disk.source, cache_bytes, 0, &world->scheduler), world->runs, 0};
    effects_open(&world->reads, &world->arena);
    return world;
}

static inline void world_close(struct file_world *world) {
    for (uint64_t number = 1; number < world->merge.first_number; number++)
        sorted_file_close(&world->files[number], world->disk.source);
    block_cache_close(world->view.cache);
    arena_close(&world->arena);
    CHECK(world->chunks.out_bytes == 0);
    free(world);
}

static inline void world_append(struct file_world *world, struct lsm_key key,
                                struct lsm_version version) {
    const struct lsm_entry entry = {key, version};
    buffer_reserve(&world->appended, buffered_entry_size(&entry));
    buffered_entry_write(world->appended.data + world->appended.size, &entry);
    world->appended.size += buffered_entry_size(&entry);
}

/* Replaces the appended entries and the newest runs with one run. */
MUST_USE static inline enum status world_merge(struct file_world *world, uint32_t run_count) {
    const struct slice chunk = buffer_slice(&world->appended);
    struct merge_task task = world->merge;
    task.chunks = &chunk;
    task.chunk_count = 1;
    task.inputs = world->runs;
    task.input_count = run_count;
    task.older = world->runs + run_count;
    task.older_count = world->view.run_count - run_count;
    world->result.size = 0;
    enum status status = merge_task_run(&task.task, &world->disk, &world->result);
    if (status != STATUS_OK) return status;
    struct sorted_file **files =
        arena_array(&world->arena, struct sorted_file *, task.number_count);
    uint32_t count = 0;
    for (struct reader reader = reader_of(buffer_slice(&world->result));
         reader_left(&reader) > 0;) {
        struct sorted_file *file = files[count++] = &world->files[world->merge.first_number];
        status = sorted_file_open(reader_slice(&reader), world->disk.source, file);
        CHECK(status == STATUS_OK);
        file->number = world->merge.first_number++;
    }
    memmove(world->runs + 1, task.older, task.older_count * sizeof *task.older);
    world->runs[0] = (struct sorted_run){files, count};
    world->view.run_count = task.older_count + 1;
    world->appended.size = 0;
    return STATUS_OK;
}

MUST_USE static inline enum status world_verify(struct file_world *world, uint64_t number) {
    struct verify_task verify = {.file = &world->files[number]};
    return verify_task_run(&verify.task, &world->disk, &world->result);
}

/* Ends the step, and begins the next with the completion of one read. */
static inline void world_step(struct file_world *world, uint64_t choice) {
    struct effects *reads = &world->reads;
    block_cache_end_step(world->view.cache, reads);
    CHECK(reads->count > 0);
    struct effect *chosen = &reads->list[choice % reads->count];
    const struct disk_op op = chosen->disk_op;
    *chosen = reads->list[--reads->count];
    world->result.size = 0;
    struct disk_done done = {.tag = op.tag, .kind = DISK_TASK};
    done.status = op.task->run(op.task, &world->disk, &world->result);
    done.bytes = buffer_slice(&world->result);
    block_cache_on_disk_done(world->view.cache, &done);
}

static inline void world_wait(struct file_world *world) {
    const uint64_t ticket = block_cache_ticket(world->view.cache);
    do world_step(world, ticket);
    while (!block_cache_is_served(world->view.cache, ticket));
}

MUST_USE static inline enum status world_get(struct file_world *world, struct lsm_key key,
                                             uint64_t oldest, struct lsm_history *history_out) {
    for (;; world_wait(world)) {
        const struct arena_mark mark = arena_mark(&world->arena);
        const enum status status =
            lsm_view_get(&world->view, &key, oldest, &world->arena, history_out);
        if (status != STATUS_NOT_CACHED) return status;
        arena_release(&world->arena, &mark);
    }
}

/* A scan that goes on after its last key when it has had to wait. */
struct world_scan {
    struct lsm_range range;
    struct lsm_cursor *cursor;
};
MUST_USE static inline enum status world_scan_next(struct file_world *world,
                                                   struct world_scan *scan,
                                                   struct lsm_history *history_out) {
    for (;; world_wait(world), scan->cursor = NULL) {
        if (scan->cursor == NULL)
            scan->cursor = lsm_view_cursor(&world->view, &scan->range, &world->arena);
        const enum status status = lsm_cursor_next(scan->cursor, history_out);
        if (status == STATUS_NOT_CACHED) continue;
        if (status != STATUS_OK) return status;
        const struct slice key = arena_copy(&world->arena, history_out->key.bytes);
        if (scan->range.is_backward)
            scan->range.upper = (struct lsm_bound){key, LSM_BEFORE};
        else
            scan->range.lower = (struct lsm_bound){key, LSM_AFTER};
        return STATUS_OK;
    }
}

#endif
