/* tree_world.c: drives LSM trees as a storage daemon does. */
#include "tests/unit/storage/lsm/tree_world.h"

#include <stdlib.h>

#include "storage/lsm/cursor.h"
#include "tests/unit/storage/test_region.h"

static enum status disk_read(struct task_disk *disk, struct disk_file name, uint64_t offset,
                             uint8_t *bytes_out, size_t size) {
    struct tree_world *world = CONTAINER_OF(disk, struct tree_world, disk);
    const struct memory_file *file = map_find(&world->files, name.number);
    if (file == NULL && (world->running == TASK_READ || world->running == TASK_LONG_READ))
        return STATUS_DAMAGED;                 /* It pins no file. */
    CHECK(file != NULL && file->is_published); /* L8 */
    memcpy(bytes_out, file->bytes + offset, size);
    return STATUS_OK;
}

static enum status disk_write(struct task_disk *disk, struct disk_file name, uint64_t offset,
                              struct slice bytes) {
    struct tree_world *world = CONTAINER_OF(disk, struct tree_world, disk);
    struct memory_file *file = map_find(&world->files, name.number);
    if (file == NULL) map_put(&world->files, name.number, file = calloc(1, sizeof *file));
    CHECK(!file->is_published && offset == file->size);
    if (world->disk_bytes + bytes.size > world->disk_bytes_max) return STATUS_DISK_FULL;
    file->size += bytes.size;
    file->bytes = realloc(file->bytes, file->size);
    memcpy(file->bytes + offset, bytes.data, bytes.size);
    world->disk_bytes += bytes.size;
    world->written_bytes += bytes.size;
    return STATUS_OK;
}

static enum status disk_publish(struct task_disk *disk, struct disk_file name) {
    struct memory_file *file =
        map_find(&CONTAINER_OF(disk, struct tree_world, disk)->files, name.number);
    file->is_published = true;
    return STATUS_OK;
}

static void file_free(struct tree_world *world, struct memory_file *file) {
    if (file == NULL) return;
    world->disk_bytes -= file->size;
    free(file->bytes);
    free(file);
}

static struct lsm_horizon horizon_of(void *context) {
    const struct tree_world *world = context;
    return (struct lsm_horizon){
        world->timestamp,
        &world->snapshot,
        world->snapshot != 0,
        {world->point_count > 0, world->timestamp, world->points, world->point_count}};
}

struct lsm_tree *tree_world_add_tree(struct tree_world *world) {
    return lsm_tree_open(world->lsm, &(struct lsm_owner){.context = world, .horizon = horizon_of});
}

struct tree_world *tree_world_open(uint64_t seed, uint64_t buffer_bytes) {
    struct tree_world *world = calloc(1, sizeof *world);
    world->source = region_chunks();
    world->disk = (struct task_disk){
        .source = &world->source, .read = disk_read, .write = disk_write, .publish = disk_publish};
    world->disk_bytes_max = UINT64_MAX;
    world->options = (struct lsm_options){.source = &world->source,
                                          .buffer_bytes = buffer_bytes,
                                          .block_bytes = (uint32_t)(buffer_bytes / 32)};
    random_open(&world->random, seed);
    arena_open(&world->world_arena, &world->source, 0);
    arena_open(&world->step_arena, &world->source, 0);
    map_open(&world->files, &world->source);
    world->lsm = lsm_open(&world->world_arena, &world->options);
    world->tree = tree_world_add_tree(world);
    return world;
}

void tree_world_close(struct tree_world *world) {
    lsm_tree_close(world->tree);
    lsm_close(world->lsm);
    uint64_t cursor = 0;
    for (struct memory_file *file; (file = map_next(&world->files, &cursor, NULL)) != NULL;)
        file_free(world, file);
    map_close(&world->files);
    arena_close(&world->step_arena);
    arena_close(&world->world_arena);
    free(world);
}

static void step(struct tree_world *world, const struct disk_done *done) {
    struct effects effects;
    effects_open(&effects, &world->step_arena);
    if (done != NULL) lsm_on_disk_done(world->lsm, done, &effects);
    if (done == NULL || world->ticket == 0 || !lsm_ticket_is_served(world->lsm, world->ticket))
        lsm_end_step(world->lsm, world->now_us, &effects);
    for (uint32_t i = 0; i < effects.count; i++) {
        if (effects.list[i].kind != EFFECT_DISK) continue;
        CHECK(world->op_count < ARRAY_COUNT(world->ops));
        world->ops[world->op_count++] = effects.list[i].disk_op;
    }
    world->deadline_us = effects.deadline_us;
    world->step_count++;
    arena_reset(&world->step_arena);
}

void tree_world_step(struct tree_world *world) { step(world, NULL); }

static void op_complete(struct tree_world *world, struct disk_op op) {
    struct disk_done done = {.tag = op.tag, .kind = op.kind};
    if (op.kind == DISK_REMOVE) {
        file_free(world, map_remove(&world->files, op.file.number));
    } else {
        struct buffer result = buffer_of(&world->step_arena);
        uint64_t before = world->written_bytes;
        world->running = op.task->queue;
        done.status = op.task->run(op.task, &world->disk, &result);
        done.bytes = buffer_slice(&result);
        world->task_bytes_max = MAX(world->task_bytes_max, world->written_bytes - before);
        world->task_count++;
    }
    step(world, &done);
}

bool tree_world_complete(struct tree_world *world) {
    uint32_t first = (uint32_t)random_below(&world->random, 60);
    for (uint32_t i = 0; i < world->op_count; i++) {
        struct disk_op *slot = &world->ops[(first + i) % world->op_count], op = *slot;
        if (world->holds_compactions && op.task != NULL && op.task->queue == TASK_COMPACTION)
            continue;
        *slot = world->ops[--world->op_count];
        op_complete(world, op);
        return true;
    }
    return false;
}

void tree_world_await_blocks(struct tree_world *world) {
    world->ticket = lsm_ticket(world->lsm);
    tree_world_step(world);
    while (!lsm_ticket_is_served(world->lsm, world->ticket)) {
        const bool has_completed = tree_world_complete(world);
        CHECK(has_completed);
    }
    world->ticket = 0;
}

void tree_world_run(struct tree_world *world, uint64_t duration_us) {
    uint64_t end_us = world->now_us + duration_us;
    do {
        tree_world_step(world);
        while (tree_world_complete(world)) continue;
        world->now_us = MIN(MAX(world->now_us, world->deadline_us), end_us);
    } while (world->deadline_us <= end_us);
}

struct lsm_manifest *tree_world_restart(struct tree_world *world, struct lsm_manifest *manifest,
                                        const uint64_t *spaces, uint32_t space_count) {
    struct lsm *old = world->lsm;
    lsm_tree_close(world->tree);
    world->op_count = 0;
    world->lsm = lsm_open(&world->world_arena, &world->options);
    world->tree = tree_world_add_tree(world);
    uint64_t cursor = 0, number;
    for (struct memory_file *file; (file = map_next(&world->files, &cursor, &number)) != NULL;)
        lsm_on_listed(world->lsm, &(struct disk_listed){{DISK_SORTED, number}, file->size}, 1);
    struct lsm_manifest *loaded = lsm_manifest_open(world->lsm);
    for (uint32_t i = 0; i < lsm_manifest_file_count(manifest); i++) {
        const struct lsm_manifest_file file = lsm_manifest_file(manifest, i, &world->step_arena);
        enum status status = lsm_manifest_add(loaded, &file);
        CHECK(status == STATUS_OK);
    }
    for (uint32_t i = 0; i < space_count; i++) lsm_space_restore(world->tree, spaces[i]);
    enum status status = lsm_tree_restore(world->tree, loaded, lsm_manifest_space_end(manifest));
    CHECK(status == STATUS_OK);
    lsm_on_recovered(world->lsm);
    lsm_close(old);
    return loaded;
}

void tree_world_put(struct tree_world *world, uint64_t space, uint32_t key, uint32_t size) {
    uint8_t key_bytes[4], value[2048];
    CHECK(size <= sizeof value);
    store_be32(key_bytes, key);
    random_bytes(&world->random, value, size);
    const struct lsm_entry entry = {
        .key = {space, slice_of(key_bytes, sizeof key_bytes), sizeof key_bytes},
        .version = {++world->timestamp, 0, slice_of(value, size), size == 0}};
    lsm_append(world->tree, &entry);
    world->changed_bytes += sizeof key_bytes + size;
}
