/* disk.c: a disk in memory that models the page cache and power loss.
 *
 * A file consists of its bytes as a reader sees them, and an undo list with the previous contents
 * of each unsynced write. At a power loss, each unsynced write is independently kept, undone or
 * torn. A torn write keeps a random subset of its 512-byte sectors.
 *
 *   - A sync covers the writes that were performed before it. A write that is still queued when its
 *     process ends never happens.
 *   - A checkpoint or a sorted file becomes visible only when it is published. Publishing is
 *     atomic and durable, like a sync followed by a rename.
 *   - A removed file disappears at once, but it may come back after a power loss.
 *   - On a full disk, a write that extends a file takes space from the reserve. If that is not
 *     enough, a write of a checkpoint fails, and a write of the log waits.
 *   - A stalled disk performs only reads, like a frozen file system.
 *   - A task runs at one random moment between its submission and its completion. If its process
 *     ends before the completion, any of its files may be missing, as if it had been interrupted.
 *   - If sync_ns_per_byte is set, the duration of a sync depends on the dirty bytes, and operations
 *     wait in queues called lanes. A lane models one disk thread of server/. Reads of sorted
 *     files have many threads, and so wait in no lane.
 */
#include "sim/core/disk.h"

#include <stdlib.h>

#include "sim/core/node_memory.h"

#define SECTOR      512
#define AMPLE_BYTES ((uint64_t)1 << 40)
#define RETRY_US    10000 /* An operation that must wait is tried again after this time. */

struct unsynced {
    uint64_t offset, size;
    /* The `size` bytes that the write replaced. Bytes beyond the old end of the file are zero. */
    uint8_t *before;
    uint64_t file_size_before;
};

struct file {
    struct disk_file name;
    bool is_published, is_removed;
    uint64_t flipped_at;
    uint8_t flipped_bits; /* The damage that sim_disk_heal undoes. */
    uint64_t task_end_us; /* When the task that has written the file completes. */
    uint8_t *bytes;
    uint64_t size, capacity;
    struct unsynced *unsynced;
    uint32_t unsynced_count, unsynced_capacity;
};

enum lane { LANE_READS, LANE_LOG, LANE_REST, LANE_SORTED, LANE_FLUSH, LANE_COMPACTION, LANE_COUNT };

struct sim_disk {
    struct sim *sim;
    struct file **files;
    uint32_t count, capacity;
    uint8_t *read_bytes;
    struct disk_listed *listed;
    uint64_t free_bytes, reserved_bytes;
    enum sim_room room;
    bool is_stalled, are_flushes_stalled;
    uint32_t sync_delay_us;
    struct dirty *dirty; /* For each file, the bytes submitted since its last sync. */
    uint32_t dirty_count, dirty_capacity;
    /* For each queue of disk operations (enum lane), the time at which it becomes empty. */
    uint64_t free_us[LANE_COUNT];
    struct task_disk task_disk;
    struct node_memory task_memory;
    const struct payload *running; /* The task that is running, or NULL. */
};

struct dirty {
    struct disk_file name;
    uint64_t bytes;
};

struct sim_disk *sim_disk_open(struct sim *sim) {
    struct sim_disk *disk = calloc(1, sizeof *disk);
    CHECK(disk != NULL);
    disk->sim = sim;
    node_memory_open(&disk->task_memory);
    disk->free_bytes = AMPLE_BYTES;
    return disk;
}

static void file_forget_unsynced(struct file *file) {
    for (uint32_t i = 0; i < file->unsynced_count; i++) free(file->unsynced[i].before);
    file->unsynced_count = 0;
}

static void file_free(struct file *file) {
    file_forget_unsynced(file);
    free(file->unsynced);
    free(file->bytes);
    free(file);
}

void sim_disk_close(struct sim_disk *disk) {
    for (uint32_t i = 0; i < disk->count; i++) file_free(disk->files[i]);
    node_memory_forget(&disk->task_memory);
    free(disk->files);
    free(disk->dirty);
    free(disk->read_bytes);
    free(disk->listed);
    free(disk);
}

static int name_compare(const struct disk_file *a, const struct disk_file *b) {
    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

/* Returns the index at which `name` is, or would be inserted, in the sorted list of files. */
static uint32_t file_place(const struct sim_disk *disk, const struct disk_file *name) {
    uint32_t place = 0;
    for (uint32_t end = disk->count; place < end;) {
        const uint32_t middle = place + (end - place) / 2;
        if (name_compare(&disk->files[middle]->name, name) < 0)
            place = middle + 1;
        else
            end = middle;
    }
    return place;
}

static struct file *file_find(const struct sim_disk *disk, const struct disk_file *name) {
    uint32_t place = file_place(disk, name);
    if (place == disk->count || name_compare(&disk->files[place]->name, name) != 0) return NULL;
    return disk->files[place]->is_removed ? NULL : disk->files[place];
}

static void file_drop(struct sim_disk *disk, uint32_t place) {
    file_free(disk->files[place]);
    disk->count--;
    memmove(disk->files + place, disk->files + place + 1,
            (disk->count - place) * sizeof *disk->files);
}

static struct file *file_create(struct sim_disk *disk, const struct disk_file *name) {
    uint32_t place = file_place(disk, name);
    if (place < disk->count && name_compare(&disk->files[place]->name, name) == 0) {
        file_drop(disk, place); /* The new file replaces a removed one of the same name. */
    }
    if (disk->count == disk->capacity) {
        disk->capacity = MAX(8u, disk->capacity * 2);
        disk->files = realloc(disk->files, disk->capacity * sizeof *disk->files);
        CHECK(disk->files != NULL);
    }
    memmove(disk->files + place + 1, disk->files + place,
            (disk->count - place) * sizeof *disk->files);
    struct file *file = calloc(1, sizeof *file);
    CHECK(file != NULL);
    file->name = *name;
    file->is_published = name->kind != DISK_CHECKPOINT && name->kind != DISK_SORTED;
    disk->files[place] = file;
    disk->count++;
    return file;
}

static void file_reserve(struct file *file, uint64_t size) {
    if (size <= file->capacity) return;
    uint64_t capacity = MAX(size, file->capacity * 2);
    file->bytes = realloc(file->bytes, capacity);
    CHECK(file->bytes != NULL);
    memset(file->bytes + file->capacity, 0, capacity - file->capacity);
    file->capacity = capacity;
}

static void file_write(struct file *file, uint64_t offset, struct slice bytes) {
    if (file->unsynced_count == file->unsynced_capacity) {
        file->unsynced_capacity = MAX(8u, file->unsynced_capacity * 2);
        file->unsynced = realloc(file->unsynced, file->unsynced_capacity * sizeof *file->unsynced);
        CHECK(file->unsynced != NULL);
    }
    file_reserve(file, offset + bytes.size);
    struct unsynced *unsynced = &file->unsynced[file->unsynced_count++];
    *unsynced =
        (struct unsynced){offset, bytes.size, malloc(MAX(bytes.size, (size_t)1)), file->size};
    CHECK(unsynced->before != NULL);
    if (bytes.size > 0) memcpy(unsynced->before, file->bytes + offset, bytes.size);
    if (bytes.size > 0) memcpy(file->bytes + offset, bytes.data, bytes.size);
    file->size = MAX(file->size, offset + bytes.size);
}

/* ---- Operations ---- */

struct payload {
    struct disk_op op;
    uint64_t done_us;
    bool has_run; /* The task has ended with `status`, and only its completion is left. */
    enum status status;
    uint64_t byte_count;
    uint8_t bytes[]; /* the data of a write, or the result of a task */
};

static struct dirty *dirty_of(struct sim_disk *disk, const struct disk_file *name) {
    for (uint32_t i = 0; i < disk->dirty_count; i++)
        if (name_compare(&disk->dirty[i].name, name) == 0) return &disk->dirty[i];
    if (disk->dirty_count == disk->dirty_capacity) {
        disk->dirty_capacity = MAX(8u, disk->dirty_capacity * 2);
        disk->dirty = realloc(disk->dirty, disk->dirty_capacity * sizeof *disk->dirty);
        CHECK(disk->dirty != NULL);
    }
    disk->dirty[disk->dirty_count] = (struct dirty){*name, 0};
    return &disk->dirty[disk->dirty_count++];
}

static enum lane lane_of(const struct disk_op *op) {
    static const enum lane task_lanes[] = {[TASK_READ] = LANE_READS,
                                           [TASK_FLUSH] = LANE_FLUSH,
                                           [TASK_COMPACTION] = LANE_COMPACTION,
                                           [TASK_LONG_READ] = LANE_READS};
    if (op->kind == DISK_TASK) return task_lanes[op->task->queue];
    if (op->kind == DISK_READ || op->kind == DISK_LIST || op->kind == DISK_RESERVE)
        return LANE_READS;
    if (op->file.kind == DISK_SORTED) return LANE_SORTED;
    return op->file.kind == DISK_LOG && op->kind != DISK_REMOVE ? LANE_LOG : LANE_REST;
}

/* Returns the time at which an operation completes. `takes_us` is its base latency. The time for
 * syncing dirty bytes and for waiting after earlier operations of the same disk thread is added to
 * it. */
static uint64_t done_at_us(struct sim_disk *disk, const struct disk_op *op, uint64_t takes_us) {
    uint64_t now_us = sim_now(disk->sim), ns_per_byte = sim_faults(disk->sim)->sync_ns_per_byte;
    bool is_sorted = op->kind == DISK_TASK || op->file.kind == DISK_SORTED;
    if (ns_per_byte == 0 || (is_sorted && lane_of(op) == LANE_READS)) return now_us + takes_us;
    struct dirty *dirty = dirty_of(disk, &op->file);
    dirty->bytes += op->bytes.size;
    bool is_sync = op->kind == DISK_WRITE_SYNC || op->kind == DISK_SYNC || op->kind == DISK_PUBLISH;
    if (is_sync) takes_us += dirty->bytes * ns_per_byte / 1000;
    if (is_sync || op->kind == DISK_REMOVE) *dirty = disk->dirty[--disk->dirty_count];
    uint64_t *free_us = &disk->free_us[lane_of(op)];
    *free_us = MAX(*free_us, now_us) + takes_us;
    return *free_us;
}

void sim_disk_submit(struct sim_disk *disk, uint16_t node, uint32_t generation,
                     const struct disk_op *op) {
    struct payload *payload = malloc(sizeof *payload + op->bytes.size);
    CHECK(payload != NULL);
    *payload = (struct payload){.op = *op, .byte_count = op->bytes.size};
    if (op->bytes.size > 0) memcpy(payload->bytes, op->bytes.data, op->bytes.size);
    const struct sim_faults *faults = sim_faults(disk->sim);
    uint64_t takes_us =
        random_range(sim_random(disk->sim), faults->disk_us_min, faults->disk_us_max);
    if (sim_with_probability(disk->sim, faults->slow_disk_rate)) takes_us += 30000;
    if (op->kind == DISK_TASK && lane_of(op) == LANE_READS &&
        sim_with_probability(disk->sim, faults->slow_read_rate))
        takes_us += random_below(sim_random(disk->sim), 10000);
    if (lane_of(op) == LANE_COMPACTION) takes_us *= 2;
    if (lane_of(op) == LANE_LOG && (op->kind == DISK_WRITE_SYNC || op->kind == DISK_SYNC))
        takes_us += disk->sync_delay_us;
    uint64_t at_us = payload->done_us = done_at_us(disk, op, takes_us);
    if (op->kind == DISK_TASK && lane_of(op) != LANE_READS)
        at_us -= random_range(sim_random(disk->sim), 0, takes_us);
    sim_push(disk->sim, (struct sim_event){.at_us = at_us,
                                           .kind = SIM_DISK,
                                           .node = node,
                                           .generation = generation,
                                           .payload = payload,
                                           .payload_size = sizeof *payload + op->bytes.size});
}

static void perform_list(struct sim_disk *disk, struct disk_done *done) {
    free(disk->listed);
    disk->listed = calloc(MAX(disk->count, 1u), sizeof *disk->listed);
    CHECK(disk->listed != NULL);
    for (uint32_t i = 0; i < disk->count; i++) {
        const struct file *file = disk->files[i];
        if (!file->is_published || file->is_removed) continue;
        disk->listed[done->listed_count++] = (struct disk_listed){file->name, file->size};
    }
    done->listed = disk->listed;
}

static void perform_read(struct sim_disk *disk, const struct disk_op *op, struct disk_done *done) {
    const struct file *file = file_find(disk, &op->file);
    if (file == NULL) {
        done->status = STATUS_NOT_FOUND;
        return;
    }
    uint64_t from = MIN(op->offset, file->size), size = MIN(op->size, file->size - from);
    free(disk->read_bytes);
    disk->read_bytes = malloc(MAX(size, 1u));
    CHECK(disk->read_bytes != NULL);
    if (size > 0) memcpy(disk->read_bytes, file->bytes + from, size);
    done->bytes = slice_of(disk->read_bytes, size);
}

static void space_give(struct sim_disk *disk, uint64_t bytes) {
    if (disk->room != SIM_KEPT_FULL) disk->free_bytes += bytes;
}

/* Takes free space, and then space from the reserve, of which `kept_bytes` must stay. Returns false
 * if there is not enough. */
static bool space_take(struct sim_disk *disk, uint64_t bytes, uint64_t kept_bytes) {
    uint64_t lacking = bytes - MIN(bytes, disk->free_bytes);
    if (lacking > 0 && lacking + kept_bytes > disk->reserved_bytes) return false;
    disk->free_bytes -= bytes - lacking;
    disk->reserved_bytes -= lacking;
    return true;
}

static void perform_reserve(struct sim_disk *disk, const struct disk_op *op,
                            struct disk_done *done) {
    uint64_t size = MIN(op->size, disk->reserved_bytes + disk->free_bytes);
    if (size < disk->reserved_bytes)
        space_give(disk, disk->reserved_bytes - size);
    else
        disk->free_bytes -= size - disk->reserved_bytes;
    done->reserved_bytes = disk->reserved_bytes = size;
    done->free_bytes = disk->free_bytes;
}

/* Returns false if the write must wait for space. */
static bool perform_write(struct sim_disk *disk, const struct payload *payload,
                          struct disk_done *done) {
    const struct disk_op *op = &payload->op;
    struct file *file = file_find(disk, &op->file);
    uint64_t end = op->offset + payload->byte_count, size = file == NULL ? 0 : file->size;
    bool is_log = op->file.kind == DISK_LOG;
    if (end > size && !space_take(disk, end - size, is_log ? 0 : op->size)) {
        struct sim_counts *counts = sim_counts_mutable(disk->sim);
        counts->space_waits += is_log;
        counts->unfit_blocks += !is_log;
        done->status = STATUS_FULL;
        return !is_log;
    }
    if (file == NULL) file = file_create(disk, &op->file);
    file_write(file, op->offset, slice_of(payload->bytes, payload->byte_count));
    if (op->kind == DISK_WRITE_SYNC) file_forget_unsynced(file);
    return true;
}

static void file_publish(struct sim_disk *disk, struct file *file) {
    CHECK(file != NULL);
    file_forget_unsynced(file);
    file->is_published = true;
    sim_counts_mutable(disk->sim)->checkpoints += file->name.kind == DISK_CHECKPOINT;
    if (file->name.kind != DISK_SORTED) return;
    /* The sync of the folder also makes the removals there durable. */
    for (uint32_t i = disk->count; i > 0 && disk->files[i - 1]->name.kind == DISK_SORTED; i--)
        if (disk->files[i - 1]->is_removed) file_drop(disk, i - 1);
}

static enum status task_read(struct task_disk *task_disk, struct disk_file name, uint64_t offset,
                             uint8_t *bytes_out, size_t size) {
    const struct file *file = file_find(CONTAINER_OF(task_disk, struct sim_disk, task_disk), &name);
    if (file == NULL || !file->is_published || offset > file->size || size > file->size - offset)
        return STATUS_DAMAGED;
    if (size > 0) memcpy(bytes_out, file->bytes + offset, size);
    return STATUS_OK;
}

static enum status task_write(struct task_disk *task_disk, struct disk_file name, uint64_t offset,
                              struct slice bytes) {
    struct sim_disk *disk = CONTAINER_OF(task_disk, struct sim_disk, task_disk);
    struct file *file = file_find(disk, &name);
    if (file == NULL) file = file_create(disk, &name);
    CHECK(disk->running != NULL && !file->is_published);
    const uint64_t growth = MAX(offset + bytes.size, file->size) - file->size;
    if (!space_take(disk, growth, disk->running->op.task->reserve_kept_bytes)) {
        sim_counts_mutable(disk->sim)->unfit_blocks++;
        return STATUS_DISK_FULL;
    }
    file_write(file, offset, bytes);
    file->task_end_us = disk->running->done_us;
    return STATUS_OK;
}

static enum status task_publish(struct task_disk *task_disk, struct disk_file name) {
    struct sim_disk *disk = CONTAINER_OF(task_disk, struct sim_disk, task_disk);
    file_publish(disk, file_find(disk, &name));
    return STATUS_OK;
}

struct task_disk *sim_disk_task_disk(struct sim_disk *disk) {
    disk->task_disk = (struct task_disk){.source = &disk->task_memory.source,
                                         .read = task_read,
                                         .write = task_write,
                                         .publish = task_publish};
    return &disk->task_disk;
}

/* Runs a task, and queues its completion. */
static void task_run(struct sim_disk *disk, const struct sim_event *event) {
    const struct memory_chunk *newest_chunk = disk->task_memory.ring.next;
    const struct payload *payload = disk->running = event->payload;
    struct arena arena;
    arena_open(&arena, &disk->task_memory.source, 0);
    struct buffer result = buffer_of(&arena);
    enum status status = payload->op.task->run(payload->op.task, sim_disk_task_disk(disk), &result);
    disk->running = NULL;
    struct sim_event completion = *event;
    completion.at_us = MAX(payload->done_us, sim_now(disk->sim));
    completion.payload_size = sizeof *payload + result.size;
    struct payload *done = completion.payload = malloc(completion.payload_size);
    CHECK(done != NULL);
    *done = (struct payload){
        .op = payload->op, .has_run = true, .status = status, .byte_count = result.size};
    if (result.size > 0) memcpy(done->bytes, result.data, result.size);
    sim_push(disk->sim, completion);
    arena_close(&arena);
    CHECK(disk->task_memory.ring.next == newest_chunk); /* The task has freed all its memory. */
}

static bool op_is_stalled(const struct sim_disk *disk, const struct disk_op *op) {
    if (disk->are_flushes_stalled && lane_of(op) == LANE_FLUSH) return true;
    return disk->is_stalled && lane_of(op) != LANE_READS;
}

/* Returns false if the operation must wait. */
static bool perform(struct sim_disk *disk, const struct payload *payload, struct disk_done *done) {
    const struct disk_op *op = &payload->op;
    struct file *file = file_find(disk, &op->file);
    if (op_is_stalled(disk, op)) {
        sim_counts_mutable(disk->sim)->stall_waits += lane_of(op) == LANE_LOG;
        return false;
    }
    switch (op->kind) {
    case DISK_LIST: perform_list(disk, done); return true;
    case DISK_READ: perform_read(disk, op, done); return true;
    case DISK_RESERVE: perform_reserve(disk, op, done); return true;
    case DISK_TASK:
        done->status = payload->status;
        done->bytes = slice_of(payload->bytes, payload->byte_count);
        return true;
    case DISK_WRITE:
    case DISK_WRITE_SYNC: return perform_write(disk, payload, done);
    case DISK_SYNC:
        if (file != NULL) file_forget_unsynced(file);
        return true;
    case DISK_PUBLISH: file_publish(disk, file); return true;
    case DISK_REMOVE:
        if (file == NULL) return true;
        file->is_removed = true;
        space_give(disk, file->size);
        return true;
    }
    UNREACHABLE();
}

bool sim_disk_perform(struct sim_disk *disk, const struct sim_event *event,
                      struct disk_done *done_out) {
    const struct payload *payload = event->payload;
    *done_out = (struct disk_done){.tag = payload->op.tag, .kind = payload->op.kind};
    if (payload->op.kind == DISK_TASK && !payload->has_run && !op_is_stalled(disk, &payload->op)) {
        task_run(disk, event);
        return false;
    }
    if (perform(disk, payload, done_out)) return true;
    struct sim_event again = *event;
    again.at_us = sim_now(disk->sim) + RETRY_US;
    again.payload = malloc(event->payload_size);
    CHECK(again.payload != NULL);
    memcpy(again.payload, payload, event->payload_size);
    sim_push(disk->sim, again);
    return false;
}

/* ---- Crashes ---- */

static void unsynced_take_back(struct file *file, const struct unsynced *unsynced, uint64_t from,
                               uint64_t size) {
    if (size > 0) memcpy(file->bytes + unsynced->offset + from, unsynced->before + from, size);
}

static void unsynced_tear(struct sim_disk *disk, struct file *file,
                          const struct unsynced *unsynced) {
    for (uint64_t from = 0; from < unsynced->size;) {
        uint64_t size = MIN(SECTOR - (unsynced->offset + from) % SECTOR, unsynced->size - from);
        if (random_chance(sim_random(disk->sim), 0.5))
            unsynced_take_back(file, unsynced, from, size);
        from += size;
    }
}

/* Keeps, undoes or tears each unsynced write of a file. It starts with the newest write, so that
 * overlapping writes are undone in the right order. */
static void file_crash(struct sim_disk *disk, struct file *file) {
    for (uint32_t i = file->unsynced_count; i > 0; i--) {
        const struct unsynced *unsynced = &file->unsynced[i - 1];
        if (sim_with_probability(disk->sim, sim_faults(disk->sim)->torn_rate)) {
            unsynced_tear(disk, file, unsynced);
        } else if (random_chance(sim_random(disk->sim), 0.5)) {
            unsynced_take_back(file, unsynced, 0, unsynced->size);
            uint64_t end = unsynced->offset + unsynced->size;
            if (file->size == end) file->size = MIN(end, unsynced->file_size_before);
        }
    }
    file_forget_unsynced(file);
}

void sim_disk_end_process(struct sim_disk *disk) {
    for (uint32_t i = disk->count; i > 0 && disk->files[i - 1]->name.kind == DISK_SORTED; i--) {
        struct file *file = disk->files[i - 1];
        if (file->task_end_us > sim_now(disk->sim) && random_chance(sim_random(disk->sim), 0.5))
            file->is_published = false;
        file->task_end_us = 0;
        if (file->is_published) continue;
        if (!file->is_removed) space_give(disk, file->size);
        file_drop(disk, i - 1);
    }
}

void sim_disk_crash(struct sim_disk *disk) {
    disk->dirty_count = 0;
    for (uint32_t i = disk->count; i > 0; i--) {
        struct file *file = disk->files[i - 1];
        bool is_back = file->is_removed && random_chance(sim_random(disk->sim), 0.5);
        if (is_back) file->is_removed = false;
        if (!file->is_published || file->is_removed)
            file_drop(disk, i - 1);
        else
            file_crash(disk, file);
    }
}

enum sim_room sim_disk_room(const struct sim_disk *disk) { return disk->room; }

void sim_disk_set_room(struct sim_disk *disk, enum sim_room room) {
    disk->room = room;
    disk->free_bytes = room == SIM_ROOM ? AMPLE_BYTES : 0;
}

void sim_disk_stall(struct sim_disk *disk) { disk->is_stalled = true; }

void sim_disk_stall_flushes(struct sim_disk *disk) { disk->are_flushes_stalled = true; }

void sim_disk_delay_syncs(struct sim_disk *disk, uint32_t delay_us) {
    disk->sync_delay_us = delay_us;
}

void sim_disk_resume(struct sim_disk *disk) {
    disk->is_stalled = disk->are_flushes_stalled = false;
}

void sim_disk_wipe(struct sim_disk *disk) {
    for (uint32_t i = 0; i < disk->count; i++) file_free(disk->files[i]);
    disk->count = 0;
    disk->reserved_bytes = 0;
}

void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from, enum sim_files files) {
    for (uint32_t i = to->count; i > 0; i--)
        if (files == SIM_ALL_FILES || to->files[i - 1]->name.kind == DISK_LOG) file_drop(to, i - 1);
    for (uint32_t i = 0; i < from->count; i++) {
        const struct file *file = from->files[i];
        if (!file->is_published || file->is_removed) continue;
        if (files == SIM_LOG_FILES && file->name.kind != DISK_LOG) continue;
        struct file *copy = file_create(to, &file->name);
        copy->is_published = true;
        file_write(copy, 0, slice_of(file->bytes, file->size));
        file_forget_unsynced(copy);
    }
}

bool sim_disk_corrupt(struct sim_disk *disk) {
    if (disk->count == 0) return false;
    struct file *file = disk->files[random_below(sim_random(disk->sim), disk->count)];
    if (file->size == 0) return false;
    uint64_t at = random_below(sim_random(disk->sim), file->size);
    if (file->name.kind == DISK_SORTED) file->size = at;
    file->bytes[at] ^= (uint8_t)(1u << random_below(sim_random(disk->sim), 8));
    return true;
}

static bool file_damage(struct sim_disk *disk, struct file *file) {
    if (file->name.kind != DISK_SORTED || file->size == 0 || file->flipped_bits != 0) return false;
    file->flipped_at = random_below(sim_random(disk->sim), file->size);
    file->flipped_bits = (uint8_t)(1u << random_below(sim_random(disk->sim), 8));
    file->bytes[file->flipped_at] ^= file->flipped_bits;
    return true;
}

void sim_disk_damage_sorted(struct sim_disk *disk) {
    for (uint32_t i = 0; i < disk->count; i++) (void)file_damage(disk, disk->files[i]);
}

uint64_t sim_disk_damage_one(struct sim_disk *disk) {
    if (disk->count == 0) return 0;
    struct file *file = disk->files[random_below(sim_random(disk->sim), disk->count)];
    return file_damage(disk, file) ? file->name.number : 0;
}

void sim_disk_heal(struct sim_disk *disk, uint64_t number) {
    for (uint32_t i = 0; i < disk->count; i++) {
        struct file *file = disk->files[i];
        if (file->flipped_bits == 0 || (number != 0 && file->name.number != number)) continue;
        file->bytes[file->flipped_at] ^= file->flipped_bits;
        file->flipped_bits = 0;
    }
}
