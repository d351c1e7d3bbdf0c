/* block_cache.c: a hash table of blocks, with one LRU list for each use.
 *
 * Reads are numbered, and a ticket is the number of the latest one. It is served when no read up to
 * that number is unfinished. The reads that short work needs are also numbered among themselves, so
 * that its tickets ignore all others. Requests for nearby blocks share a read.
 *
 *   (BLOCK-CACHE-1) A block is pinned if it was used in or after the step that requested the oldest
 *       unfinished read. That includes the blocks of all unserved tickets (LSM-CURSOR-2), and no
 *       caller has to release anything.
 *   (BLOCK-CACHE-2) A full cache refuses a request only while the read of an earlier attempt is
 *       unfinished. The refused attempt thus gets a ticket that a completion will serve.
 *   (BLOCK-CACHE-3) A running task owns the contents of its blocks. It reads no field that the
 *       cache changes meanwhile.
 *   (BLOCK-CACHE-4) A read becomes short when short work needs one of its blocks. An attempt gets a
 *       short ticket only if short reads bring all blocks that it has missed. A refused attempt
 *       thus waits for all reads, whatever its class, and cannot starve the attempts before it.
 */
#include "storage/lsm/block_cache.h"

#include "base/hash.h"
#include "base/list.h"
#include "storage/lsm/file_reader.h"
#include "wire/disk_task.h"

#define READ_BYTES_MAX    (256 * KIB)
#define RUNNING_COUNT_MAX 64 /* For each class. */
#define BYTES_PER_BUCKET  (8 * KIB)
/* Stubs and their parts alternate in a file, and a task for each would cost too much. A
 * read therefore takes the bytes of a short gap along, and a scan jumps over a longer one. */
#define READ_GAP_BYTES KIB
#define SCAN_GAP_BYTES (64 * KIB)
/* A contended store starts no long read beyond this, because the disk knows no classes. */
#define CONTENDED_RUNNING_BYTES (256 * KIB)
/* Eviction leaves an eighth of the budget, or this much, for the requests of the next step. */
#define HEADROOM_BYTES_MAX (8 * MIB)
/* A step evicts at most this many blocks more than it has requested. */
#define EVICTION_COUNT_MAX 1024

/* Damaged blocks have a list of their own. They leave when they are no longer pinned, so that a
 * later request tries the disk again. */
enum { LIST_DAMAGED = BLOCK_FOR_INDEX + 1, LIST_COUNT };
/* How fast the blocks of each use age. */
static const uint64_t aging[] = {
    [BLOCK_FOR_SCAN] = 16, [BLOCK_FOR_LOOKUP] = 4, [BLOCK_FOR_INDEX] = 1};

/* Its struct sorted_block follows it. */
struct cached_block {
    struct cached_block *next_in_bucket, *next_in_read;
    struct block_read *read; /* It is valid while the status is NOT_CACHED. */
    uint64_t number;
    struct block_reference reference;
    struct list_link link;
    uint64_t used_step;
    uint32_t list;
    enum status status; /* It is NOT_CACHED until the read is done, and then OK or DAMAGED. */
};

/* Reads nearby blocks of one file. Its result has one byte for each, which is 1 if it is
 * intact. */
struct block_read {
    struct disk_task task;
    struct list_link link, short_link, queue_link;
    uint64_t number, step;
    uint64_t short_number; /* It is 0 unless short work needs the read. */
    struct cached_block *first, *last;
};

struct read_queue {
    struct list queued;
    uint64_t running_count, running_bytes;
};

struct block_cache {
    struct chunk_source *source;
    const struct scheduler *scheduler;
    uint64_t budget_bytes, target_bytes, tag_base;
    struct cached_block **buckets;
    size_t bucket_count;           /* It is a power of two. */
    struct list lists[LIST_COUNT]; /* In each, the least recently used block is the first. */
    uint64_t list_bytes[LIST_COUNT];
    struct list reads, short_reads; /* The unfinished ones, by number and by short_number. */
    struct read_queue queues[WORK_CLASS_COUNT];
    uint64_t short_count;
    enum work_class work_class, ticket_class; /* Those of the current attempt (BLOCK-CACHE-4). */
    uint64_t step, step_request_count;
    uint64_t taken_number; /* Later reads belong to the current attempt. */
    struct block_cache_counters counters;
};

/* ---- blocks ---- */

static struct sorted_block *contents_of(struct cached_block *block) { return (void *)(block + 1); }

static size_t memory_bytes(const struct block_reference *reference) {
    return sizeof(struct cached_block) + sorted_block_memory_bytes(reference);
}

static uint64_t end_of(const struct cached_block *block) {
    return block->reference.offset + block->reference.stored_size;
}

/* Returns the pointer to a block, or the NULL at the end of its bucket. */
static struct cached_block **place_of(struct block_cache *cache, uint64_t number, uint64_t offset) {
    const uint64_t hash = hash_u64((number << 32) + offset);
    struct cached_block **place = &cache->buckets[hash & (cache->bucket_count - 1)];
    while (*place != NULL && ((*place)->number != number || (*place)->reference.offset != offset))
        place = &(*place)->next_in_bucket;
    return place;
}

static void block_link(struct block_cache *cache, struct cached_block *block, uint32_t list) {
    block->list = list;
    block->used_step = cache->step;
    list_push_last(&cache->lists[list], &block->link);
    cache->list_bytes[list] += memory_bytes(&block->reference);
}

static void block_unlink(struct block_cache *cache, struct cached_block *block) {
    list_remove(&block->link);
    cache->list_bytes[block->list] -= memory_bytes(&block->reference);
}

/* Marks a block as used now. It never moves to an earlier list. */
static void block_touch(struct block_cache *cache, struct cached_block *block, uint32_t list) {
    if (block->used_step == cache->step && block->list >= list) return;
    block_unlink(cache, block);
    block_link(cache, block, MAX(block->list, list));
}

static void block_free(struct block_cache *cache, struct cached_block *block) {
    const size_t size = memory_bytes(&block->reference);
    *place_of(cache, block->number, block->reference.offset) = block->next_in_bucket;
    block_unlink(cache, block);
    cache->counters.used_bytes -= size;
    cache->source->give(cache->source, block, size);
}

/* ---- reads ---- */

static struct block_read *read_of(struct list_link *link) {
    return link == NULL ? NULL : CONTAINER_OF(link, struct block_read, queue_link);
}

static const struct block_read *oldest_read(const struct block_cache *cache) {
    struct list_link *link = list_first(&cache->reads);
    return link == NULL ? NULL : CONTAINER_OF(link, struct block_read, link);
}

static bool reads_are_done(const struct block_cache *cache, uint64_t number) {
    const struct block_read *oldest = oldest_read(cache);
    return oldest == NULL || oldest->number > number;
}

static uint64_t read_bytes(const struct block_read *read) {
    return end_of(read->last) - read->first->reference.offset;
}

static uint64_t tag_of(const struct block_cache *cache, const struct block_read *read) {
    return cache->tag_base + read->number % ((uint64_t)1 << BLOCK_CACHE_TAG_BITS);
}

/* Returns the end of the bytes that are read together with a block. */
static uint64_t stretch_end(const struct cached_block *block) {
    while (block->next_in_read != NULL &&
           block->next_in_read->reference.offset - end_of(block) <= READ_GAP_BYTES)
        block = block->next_in_read;
    return end_of(block);
}

static enum status read_run(struct disk_task *task, struct task_disk *disk, struct buffer *result) {
    const struct block_read *read = CONTAINER_OF(task, struct block_read, task);
    struct file_window window = {.disk = disk, .number = read->first->number};
    enum status status = STATUS_OK;
    uint64_t end = 0;
    for (struct cached_block *block = read->first; block != NULL && status != STATUS_CANCELLED;
         block = block->next_in_read) {
        if (end_of(block) > end) end = stretch_end(block);
        status = file_window_load(&window, &block->reference, end, contents_of(block));
        buffer_append_byte(result, status == STATUS_OK);
    }
    file_window_clear(&window);
    return status == STATUS_CANCELLED ? status : STATUS_OK;
}

/* Adds a block to either end of a read that has not started, if it fits there. */
static bool read_extend(struct block_read *read, struct cached_block *block) {
    if (read == NULL || read->first->number != block->number) return false;
    const uint64_t offset = read->first->reference.offset, end = end_of(read->last);
    const uint64_t begin = block->reference.offset;
    const uint64_t gap_max = block->list == BLOCK_FOR_SCAN ? SCAN_GAP_BYTES : READ_GAP_BYTES;
    if (MAX(end, end_of(block)) - MIN(offset, begin) > READ_BYTES_MAX) return false;
    if (begin >= end && begin - end <= gap_max) {
        read->last->next_in_read = block;
        read->last = block;
        return true;
    }
    if (end_of(block) > offset || offset - end_of(block) > gap_max) return false;
    block->next_in_read = read->first;
    read->first = block;
    return true;
}

static void read_make_short(struct block_cache *cache, struct block_read *read) {
    if (read->short_number != 0) return;
    read->short_number = ++cache->short_count;
    list_push_last(&cache->short_reads, &read->short_link);
    if (!list_holds(&read->queue_link)) return; /* It is running. */
    read->task.queue = TASK_READ;
    list_remove(&read->queue_link);
    list_push_last(&cache->queues[WORK_SHORT].queued, &read->queue_link);
}

static enum work_class class_of(const struct block_cache *cache, enum block_use use) {
    return use == BLOCK_FOR_SCAN ? WORK_LONG : cache->work_class;
}

static struct cached_block *block_request(struct block_cache *cache, uint64_t number,
                                          const struct block_reference *reference,
                                          enum block_use use) {
    struct cached_block *block = cache->source->take(cache->source, memory_bytes(reference));
    *block = (struct cached_block){
        .number = number, .reference = *reference, .status = STATUS_NOT_CACHED};
    block_link(cache, block, use);
    cache->step_request_count++;
    cache->counters.used_bytes += memory_bytes(reference);
    cache->counters.miss_count++;
    cache->counters.data_miss_count += use != BLOCK_FOR_INDEX;
    cache->counters.read_bytes += reference->stored_size;
    block->read = read_of(list_last(&cache->queues[class_of(cache, use)].queued));
    if (read_extend(block->read, block)) return block;
    struct block_read *read = block->read = cache->source->take(cache->source, sizeof *read);
    *read = (struct block_read){.task = {.queue = TASK_LONG_READ, .run = read_run},
                                .number = ++cache->counters.read_count,
                                .step = cache->step,
                                .first = block,
                                .last = block};
    list_push_last(&cache->reads, &read->link);
    list_push_last(&cache->queues[WORK_LONG].queued, &read->queue_link);
    if (class_of(cache, use) == WORK_SHORT) read_make_short(cache, read);
    return block;
}

static void reads_start(struct block_cache *cache, enum work_class work_class,
                        struct effects *out) {
    struct read_queue *queue = &cache->queues[work_class];
    const bool is_limited = work_class == WORK_LONG && cache->scheduler != NULL &&
                            scheduler_is_contended(cache->scheduler);
    while (!list_is_empty(&queue->queued) && queue->running_count < RUNNING_COUNT_MAX) {
        if (is_limited && queue->running_bytes >= CONTENDED_RUNNING_BYTES) return;
        struct block_read *read = read_of(list_pop_first(&queue->queued));
        queue->running_count++;
        queue->running_bytes += read_bytes(read);
        const struct disk_op op = {
            .kind = DISK_TASK, .tag = tag_of(cache, read), .task = &read->task};
        effects_disk(out, &op);
    }
}

static struct block_read *read_find(const struct block_cache *cache, uint64_t tag) {
    LIST_EACH(link, &cache->reads) {
        struct block_read *read = CONTAINER_OF(link, struct block_read, link);
        if (tag_of(cache, read) == tag) return read;
    }
    UNREACHABLE();
}

void block_cache_on_disk_done(struct block_cache *cache, const struct disk_done *done) {
    struct block_read *read = read_find(cache, done->tag);
    struct read_queue *queue =
        &cache->queues[read->task.queue == TASK_READ ? WORK_SHORT : WORK_LONG];
    queue->running_count--;
    queue->running_bytes -= read_bytes(read);
    struct reader result = reader_of(done->bytes);
    for (struct cached_block *block = read->first, *next; block != NULL; block = next) {
        next = block->next_in_read;
        block->status = reader_u8(&result) == 1 ? STATUS_OK : STATUS_DAMAGED;
        if (done->status == STATUS_CANCELLED)
            block_free(cache, block);
        else if (block->status == STATUS_DAMAGED)
            block_touch(cache, block, LIST_DAMAGED);
    }
    list_remove(&read->link);
    if (read->short_number != 0) list_remove(&read->short_link);
    cache->source->give(cache->source, read, sizeof *read);
}

/* ---- requests ---- */

bool block_cache_has_room(const struct block_cache *cache) {
    return cache->counters.used_bytes < cache->budget_bytes;
}

uint64_t block_cache_read_ahead_bytes(const struct block_cache *cache) {
    return MIN(2 * READ_BYTES_MAX, cache->budget_bytes / 64);
}

void block_cache_set_class(struct block_cache *cache, enum work_class work_class) {
    cache->work_class = cache->ticket_class = work_class;
}

uint64_t block_cache_ticket(struct block_cache *cache) {
    cache->taken_number = cache->counters.read_count;
    /* A ticket that is served already would make its holder retry without a pause. */
    if (cache->ticket_class == WORK_SHORT && !list_is_empty(&cache->short_reads))
        return cache->short_count * WORK_CLASS_COUNT + WORK_SHORT;
    return cache->taken_number * WORK_CLASS_COUNT + WORK_LONG;
}

enum work_class block_cache_ticket_class(uint64_t ticket) {
    return (enum work_class)(ticket % WORK_CLASS_COUNT);
}

uint64_t block_cache_oldest_read(const struct block_cache *cache) {
    const struct block_read *oldest = oldest_read(cache);
    return oldest == NULL ? 0 : oldest->number;
}

bool block_cache_is_served(const struct block_cache *cache, uint64_t ticket) {
    const uint64_t number = ticket / WORK_CLASS_COUNT;
    if (block_cache_ticket_class(ticket) == WORK_LONG) return reads_are_done(cache, number);
    struct list_link *link = list_first(&cache->short_reads);
    return link == NULL || CONTAINER_OF(link, struct block_read, short_link)->short_number > number;
}

enum status block_cache_report_damage(struct block_cache *cache, struct sorted_file *file) {
    cache->counters.damaged_file_count += !file->is_damaged;
    cache->counters.failed_file = file->number;
    file->is_damaged = true;
    return STATUS_DAMAGED;
}

void block_cache_note_failure(struct block_cache *cache, uint64_t file_number, uint64_t space) {
    cache->counters.failed_file = file_number;
    cache->counters.failed_space = space;
}

/* Makes the attempt's ticket cover a block, which is NULL if it was refused (BLOCK-CACHE-4). */
static enum status block_await(struct block_cache *cache, struct cached_block *block,
                               enum block_use use) {
    if (block != NULL && class_of(cache, use) == WORK_SHORT)
        read_make_short(cache, block->read);
    else
        cache->ticket_class = WORK_LONG;
    return STATUS_NOT_CACHED;
}

enum status block_cache_get(struct block_cache *cache, struct sorted_file *file,
                            const struct block_reference *reference, enum block_use use,
                            const struct sorted_block **block_out) {
    struct cached_block **place = place_of(cache, file->number, reference->offset);
    struct cached_block *block = *place;
    if (block == NULL) {
        if (!block_reference_fits(reference, file)) return block_cache_report_damage(cache, file);
        if (block_cache_has_room(cache) || reads_are_done(cache, cache->taken_number))
            *place = block_request(cache, file->number, reference, use); /* BLOCK-CACHE-2 */
        return block_await(cache, *place, use);
    }
    block_touch(cache, block, use);
    if (block->status == STATUS_NOT_CACHED) return block_await(cache, block, use);
    if (block->status == STATUS_DAMAGED) return block_cache_report_damage(cache, file);
    cache->counters.hit_count++;
    *block_out = contents_of(block);
    return STATUS_OK;
}

void block_cache_prefetch(struct block_cache *cache, const struct sorted_file *file,
                          const struct block_reference *reference, enum block_use use) {
    struct cached_block **place = place_of(cache, file->number, reference->offset);
    if (*place != NULL)
        block_touch(cache, *place, use);
    else if (block_cache_has_room(cache) && block_reference_fits(reference, file))
        *place = block_request(cache, file->number, reference, use);
}

/* ---- eviction ---- */

static struct cached_block *first_unpinned(const struct block_cache *cache, uint32_t list) {
    struct list_link *link = list_first(&cache->lists[list]);
    if (link == NULL) return NULL;
    struct cached_block *block = CONTAINER_OF(link, struct cached_block, link);
    const struct block_read *oldest = oldest_read(cache);
    return oldest == NULL || block->used_step < oldest->step ? block : NULL; /* BLOCK-CACHE-1 */
}

static struct cached_block *choose_victim(const struct block_cache *cache) {
    struct cached_block *victim = first_unpinned(cache, LIST_DAMAGED);
    if (victim != NULL || cache->counters.used_bytes <= cache->target_bytes) return victim;
    uint64_t age_max = 0;
    for (uint32_t use = 0; use < ARRAY_COUNT(aging); use++) {
        struct cached_block *block = first_unpinned(cache, use);
        if (block == NULL) continue;
        /* Scans keep a share, or the blocks that they read ahead would leave before their use. */
        if (use == BLOCK_FOR_SCAN && cache->list_bytes[use] > cache->budget_bytes / 4) return block;
        const uint64_t age = (cache->step - block->used_step + 1) * aging[use];
        if (age > age_max) victim = block;
        age_max = MAX(age, age_max);
    }
    return victim;
}

void block_cache_end_step(struct block_cache *cache, struct effects *out) {
    if (!list_is_empty(&cache->reads)) {
        reads_start(cache, WORK_SHORT, out);
        reads_start(cache, WORK_LONG, out);
    }
    for (uint64_t i = 0; i < cache->step_request_count + EVICTION_COUNT_MAX; i++) {
        struct cached_block *victim = choose_victim(cache);
        if (victim == NULL) break;
        block_free(cache, victim);
    }
    block_cache_set_class(cache, WORK_SHORT);
    cache->step++;
    cache->step_request_count = 0;
    cache->taken_number = cache->counters.read_count;
}

/* ---- the cache ---- */

struct block_cache *block_cache_open(struct chunk_source *source, uint64_t budget_bytes,
                                     uint64_t tag_base, const struct scheduler *scheduler) {
    struct block_cache *cache = source->take(source, sizeof *cache);
    *cache = (struct block_cache){.source = source,
                                  .budget_bytes = budget_bytes,
                                  .target_bytes =
                                      budget_bytes - MIN(budget_bytes / 8, HEADROOM_BYTES_MAX),
                                  .tag_base = tag_base,
                                  .scheduler = scheduler,
                                  .bucket_count = 256};
    while (cache->bucket_count < budget_bytes / BYTES_PER_BUCKET) cache->bucket_count *= 2;
    const size_t size = cache->bucket_count * sizeof(struct cached_block *);
    cache->buckets = memset(source->take(source, size), 0, size);
    for (uint32_t list = 0; list < LIST_COUNT; list++) list_open(&cache->lists[list]);
    list_open(&cache->reads);
    list_open(&cache->short_reads);
    for (uint32_t i = 0; i < WORK_CLASS_COUNT; i++) list_open(&cache->queues[i].queued);
    return cache;
}

void block_cache_close(struct block_cache *cache) {
    struct chunk_source *source = cache->source;
    LIST_EACH(link, &cache->reads) {
        source->give(source, CONTAINER_OF(link, struct block_read, link),
                     sizeof(struct block_read));
    }
    for (size_t i = 0; i < cache->bucket_count; i++)
        while (cache->buckets[i] != NULL) block_free(cache, cache->buckets[i]);
    source->give(source, cache->buckets, cache->bucket_count * sizeof(struct cached_block *));
    source->give(source, cache, sizeof *cache);
}

const struct block_cache_counters *block_cache_counters(const struct block_cache *cache) {
    return &cache->counters;
}
