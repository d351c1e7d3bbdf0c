/* tests/unit/storage/lsm/tree_world.h: LSM trees on a disk in memory, which counts bytes and has
 * room for any number of files. A task runs when it completes, so it fails if an input was removed
 * early. */
#ifndef TESTS_UNIT_STORAGE_LSM_TREE_WORLD_H
#define TESTS_UNIT_STORAGE_LSM_TREE_WORLD_H

#include "base/map.h"
#include "base/random.h"
#include "storage/lsm/inspect.h"
#include "storage/lsm/manifest.h"

struct memory_file {
    uint8_t *bytes;
    uint64_t size;
    bool is_published;
};

struct tree_world {
    struct chunk_source source;
    struct arena world_arena, step_arena;
    struct random random;
    struct lsm_options options;
    struct lsm *lsm;
    struct lsm_tree *tree;
    uint64_t now_us, deadline_us, step_count;
    uint64_t timestamp; /* Of the last commit. */
    uint64_t snapshot;  /* The one open snapshot, or 0. */
    uint64_t points[4]; /* The restore points, in ascending order. */
    uint32_t point_count;

    struct task_disk disk;
    struct map files;
    struct disk_op ops[256];
    uint32_t op_count;
    enum task_queue running; /* The kind of the last task. */
    uint64_t ticket;         /* The one that tree_world_await_blocks waits for, or 0. */
    uint64_t disk_bytes, disk_bytes_max;
    uint64_t changed_bytes, written_bytes, task_bytes_max, task_count;
    bool holds_compactions;
};

struct tree_world *tree_world_open(uint64_t seed, uint64_t buffer_bytes);
void tree_world_close(struct tree_world *world);
struct lsm_tree *tree_world_add_tree(struct tree_world *world);
/* Ends a step without an event. */
void tree_world_step(struct tree_world *world);
/* Completes a random disk operation, and returns false if there is none. */
bool tree_world_complete(struct tree_world *world);
/* Waits for the requested blocks, and returns within the step that has them (LSM-CURSOR-2). */
void tree_world_await_blocks(struct tree_world *world);
/* Completes all operations at once, and follows the deadlines for this long. */
void tree_world_run(struct tree_world *world, uint64_t duration_us);
/* Crashes, and restores the tree from a complete manifest, which is replaced by the result. */
struct lsm_manifest *tree_world_restart(struct tree_world *world, struct lsm_manifest *manifest,
                                        const uint64_t *spaces, uint32_t space_count);
/* Commits a value that cannot be compressed, or a tombstone if the size is 0. */
void tree_world_put(struct tree_world *world, uint64_t space, uint32_t key, uint32_t size);

#endif
