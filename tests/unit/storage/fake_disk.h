/* tests/unit/storage/fake_disk.h: a simulated disk with fault injection. It gives the guarantees of
 * wire/step.h and no others.
 *
 *   - Queued operations complete in a random order, which a seed determines.
 *   - A crash drops the unfinished operations, although any of their sectors may have been written.
 *     Each unsynced sector keeps its new contents, reverts to its synced contents, or becomes
 *     garbage.
 *   - A published file is visible and complete. If a crash interrupts the publishing or the removal
 *     of a file, either result is possible.
 *   - A test can corrupt a synced sector or make it unreadable.
 */
#ifndef TESTS_UNIT_STORAGE_FAKE_DISK_H
#define TESTS_UNIT_STORAGE_FAKE_DISK_H

#include "base/random.h"
#include "wire/disk_task.h"

#define FAKE_SECTOR_BYTES 512
#define FAKE_FILES_MAX    1024
#define FAKE_OPS_MAX      1024

struct fake_file {
    struct disk_file file;
    bool is_there; /* whether the file exists in the simulated page cache */
    /* Whether DISK_LIST shows the file. A log file is visible at once, and any other file once it
     * is published (synced and renamed). */
    bool is_visible;
    uint8_t *now;     /* the contents that a read returns */
    uint8_t *durable; /* for each unsynced sector, its contents at the last sync */
    uint8_t *synced;  /* one flag for each sector, set if `now` is durable */
    uint8_t *rotten;  /* one flag for each sector, set if reads fail */
    uint64_t now_bytes, durable_bytes, capacity;
};

struct fake_op {
    struct disk_op op;
    /* a copy of the buffer, to check that the caller leaves it unchanged (STEP-2) */
    uint8_t *bytes;
};

struct fake_disk {
    struct random random;
    struct fake_file files[FAKE_FILES_MAX];
    struct fake_op ops[FAKE_OPS_MAX];
    uint32_t op_count;
    struct disk_listed listed[FAKE_FILES_MAX];
    uint64_t write_count, sync_count, lost_count, kept_count, torn_count;
    struct task_disk task_disk;
    uint64_t task_read_count, task_written_bytes;
    bool is_full;               /* makes the writes of sorted files fail */
    bool holds_reads;           /* keeps the reads of blocks queued; it needs in_order */
    uint32_t passed_read_count; /* lets that many of them complete all the same */
    bool holds_flushes; /* keeps flushes queued, and must not be combined with holds_reads */
    bool in_order;      /* makes operations complete in the order of submission */
};

struct fake_disk *fake_disk_open(uint64_t seed);
void fake_disk_close(struct fake_disk *disk);
/* Queues the disk effects of a step. */
void fake_disk_take(struct fake_disk *disk, const struct effects *effects);
/* Performs one queued operation and fills in its completion event, except for the clocks, which the
 * caller must set. The event is valid until the next call, and data that was read lives in `arena`.
 * Returns false if nothing is queued. */
bool fake_disk_next(struct fake_disk *disk, struct arena *arena, struct event *event_out);
/* Returns the interface of tasks, through which a test can read and write sorted files at once. */
struct task_disk *fake_disk_task_disk(struct fake_disk *disk, struct chunk_source *source);
/* Simulates a power loss. */
void fake_disk_crash(struct fake_disk *disk);
/* Simulates a killed process. The page cache survives, and each operation in progress may or may
 * not take effect. */
void fake_disk_kill(struct fake_disk *disk);

/* Returns the file, or NULL if it is not visible. */
struct fake_file *fake_disk_file(struct fake_disk *disk, enum disk_file_kind kind, uint64_t number);
uint32_t fake_disk_count(const struct fake_disk *disk, enum disk_file_kind kind);
/* fake_disk_rot durably corrupts a byte of the sector at `offset`. fake_disk_make_unreadable makes
 * all later reads of that sector fail. */
void fake_disk_rot(struct fake_file *file, uint64_t offset);
void fake_disk_make_unreadable(struct fake_file *file, uint64_t offset);

#endif
