/* flush.c: the write buffers, and their flushes into level 0.
 *
 * Each tree appends to its own list of chunks. When all trees together have filled one buffer's
 * worth, the largest list is frozen. A busy shard thus writes large runs, and a quiet one writes
 * nothing. The frozen lists are the second buffer, and are flushed in order (LSM-2).
 */
#include "storage/lsm/buffered_entry.h"
#include "storage/lsm/private.h"

#define CHUNKS_PER_BUFFER 512 /* The last chunks of all trees then waste an eighth of a buffer. */
#define CHUNK_BYTES_MIN   ((uint64_t)KIB)
#define CHUNK_BYTES_MAX   ((uint64_t)MIB)
/* A DELETE has ended if a tick adds less than one in this many to the buffer's tombstones. */
#define DELETE_ENDED 64
/* Skipping a tombstone costs about as much as flushing this many bytes. */
#define SKIPPED_BYTES     16
#define SKIPPED_COUNT_MAX ((uint64_t)2000000)

/* ---- appending ---- */

static void chunk_seal(struct lsm_tree *tree) {
    struct list_link *last = list_last(&tree->buffer->chunks);
    if (last == NULL) return;
    struct buffer_chunk *chunk = CONTAINER_OF(last, struct buffer_chunk, link);
    chunk->size = chunk->capacity - tree->room;
    tree->room = 0;
}

static void chunk_add(struct lsm_tree *tree, size_t size) {
    struct lsm *lsm = tree->lsm;
    if (tree->buffer == NULL) tree->buffer = job_of_tree(tree);
    tree->buffer->buffered_bytes += tree->room; /* The unused end of a chunk takes memory too. */
    lsm->filling_bytes += tree->room;
    chunk_seal(tree);
    size_t capacity = MIN(lsm->options.buffer_bytes / CHUNKS_PER_BUFFER, CHUNK_BYTES_MAX);
    capacity = MAX(capacity, CHUNK_BYTES_MIN);
    /* A wide row gets its own chunk, with some room for its index entries. */
    if (size > capacity / 4) capacity = size + size / 32;
    /* Flushed chunks are freed gradually, and a heavy row must not come on top of them (M4). */
    flush_free_chunks(lsm, capacity);
    struct buffer_chunk *chunk =
        lsm->options.source->take(lsm->options.source, sizeof *chunk + capacity);
    *chunk = (struct buffer_chunk){.capacity = capacity};
    list_push_last(&tree->buffer->chunks, &chunk->link);
    tree->buffer->merge.chunk_count++;
    tree->at = chunk->bytes;
    tree->room = capacity;
}

void lsm_append(struct lsm_tree *tree, const struct lsm_entry *entry) {
    struct lsm *lsm = tree->lsm;
    size_t size = buffered_entry_size(entry);
    if (size > tree->room) chunk_add(tree, size);
    uint64_t *recent = &tree->recent_spaces[entry->key.space % RECENT_SPACES];
    if (*recent != entry->key.space) {
        *recent = entry->key.space;
        id_set_add(&tree->buffer->spaces, entry->key.space);
    }
    uint8_t *at = tree->at;
    tree->at += size;
    tree->room -= size;
    tree->tombstone_count += entry->version.is_tombstone;
    tree->buffer->buffered_bytes += size;
    lsm->filling_bytes += size;
    if (lsm->filling_bytes >= lsm->options.buffer_bytes) lsm->due_us = 0;
    buffered_entry_write(at, entry);
}

struct slice lsm_append_borrow(struct lsm_tree *tree, const struct lsm_entry *entry) {
    lsm_append(tree, entry);
    return buffered_entry_value((const void *)(tree->at - buffered_entry_size(entry)));
}

bool lsm_buffer_is_empty(const struct lsm_tree *tree) { return tree->buffer == NULL; }

uint64_t lsm_generation(const struct lsm_tree *tree) { return tree->generation; }

uint64_t lsm_want_flush(struct lsm_tree *tree) {
    const uint64_t generation = tree->generation;
    tree->is_flush_wanted = true;
    /* An empty buffer needs no disk operation, whose end would wake the caller. */
    if (tree->buffer == NULL) flush_freeze(tree);
    lsm_wake(tree->lsm, 0);
    return generation;
}

struct lsm_flushed lsm_flushed(const struct lsm_tree *tree) {
    return (struct lsm_flushed){.generation = tree->flushed_generation};
}

/* ---- freezing ---- */

void flush_freeze(struct lsm_tree *tree) {
    struct lsm *lsm = tree->lsm;
    if (tree->buffer != NULL) {
        chunk_seal(tree);
        lsm->filling_bytes -= tree->buffer->buffered_bytes;
        lsm->frozen_bytes += tree->buffer->buffered_bytes;
        list_push_last(&lsm->frozen, &tree->buffer->link);
        tree->newest_frozen = tree->buffer;
        tree->buffer = NULL;
        tree->skipped_count = tree->tombstone_count = tree->ticked_tombstone_count = 0;
        memset(tree->recent_spaces, 0, sizeof tree->recent_spaces);
    }
    if (tree->newest_frozen != NULL)
        tree->newest_frozen->generation = tree->generation;
    else
        tree->flushed_generation = tree->generation;
    tree->generation++;
    tree->is_flush_wanted = false;
    lsm_wake(lsm, 0);
}

static struct lsm_tree *fullest_tree(const struct lsm *lsm) {
    struct lsm_tree *fullest = NULL;
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        if (tree->buffer == NULL) continue;
        if (fullest == NULL || tree->buffer->buffered_bytes > fullest->buffer->buffered_bytes)
            fullest = tree;
    }
    CHECK(fullest != NULL);
    return fullest;
}

/* Tombstones are small, so those of a large DELETE may never fill the buffer. They free disk space
 * only once they are in a file. */
void flush_on_tick(struct lsm_tree *tree) {
    uint64_t count = tree->tombstone_count, added = count - tree->ticked_tombstone_count;
    tree->ticked_tombstone_count = count;
    if (count == 0) return;
    if (tree->lsm->room.is_tight || (tree->view_count > 0 && added <= count / DELETE_ENDED))
        tree->is_flush_wanted = true;
}

void lsm_note_unflushed_waste(struct lsm_tree *tree, uint32_t count) {
    tree->skipped_count += MIN((uint64_t)count, tree->tombstone_count);
    if (tree->skipped_count >
            MIN(tree->lsm->options.buffer_bytes / SKIPPED_BYTES, SKIPPED_COUNT_MAX) &&
        lsm_pressure(tree->lsm) == LSM_RELAXED)
        (void)lsm_want_flush(tree);
}

void flush_discard_buffers(struct lsm_tree *tree) {
    struct lsm *lsm = tree->lsm;
    flush_freeze(tree);
    LIST_EACH(link, &lsm->frozen) {
        struct lsm_job *job = CONTAINER_OF(link, struct lsm_job, link);
        if (job->tree != tree) continue;
        job->tree = NULL;
        if (job != lsm->flush) job_close(lsm, job);
    }
}

void flush_free_chunks(struct lsm *lsm, uint64_t bytes_max) {
    for (uint64_t bytes = 0; bytes < bytes_max && !list_is_empty(&lsm->spent_chunks);) {
        struct buffer_chunk *chunk =
            CONTAINER_OF(list_pop_first(&lsm->spent_chunks), struct buffer_chunk, link);
        bytes += chunk->capacity;
        lsm_give(lsm, chunk, sizeof *chunk + chunk->capacity);
    }
}

/* ---- flushing ---- */

static void flush_begin(struct lsm_job *job, struct effects *out) {
    struct lsm_tree *tree = job->tree;
    struct slice *chunks = arena_array(&job->task_arena, struct slice, job->merge.chunk_count);
    job->merge.chunks = chunks;
    LIST_EACH(link, &job->chunks) {
        const struct buffer_chunk *chunk = CONTAINER_OF(link, struct buffer_chunk, link);
        *chunks++ = slice_of(chunk->bytes, chunk->size);
    }
    /* A manifest that waits for this flush has set its retention. It may also hold files that have
     * left the tree since, and the tombstones must hide their rows (LSM-MANIFEST-2). */
    bool is_awaited = !list_is_empty(&tree->manifests);
    job->merge.keeps_tombstones = is_awaited && job->retention_removals != tree->removal_count;
    if (!is_awaited) job_set_retention(job);
    CHECK(job->has_retention);
    job_set_older(job, tree->run_count, NULL);
    job->merge.dead =
        tree->dead.count == 0 ? NULL : arena_new(&job->task_arena, struct dead_ranges);
    if (job->merge.dead != NULL) *job->merge.dead = tree->dead;
    tree->lsm->flush = job;
    job_start(job, TASK_FLUSH, job->buffered_bytes, out);
}

void flush_advance(struct lsm *lsm, struct effects *out) {
    LIST_EACH(link, &lsm->trees) {
        struct lsm_tree *tree = CONTAINER_OF(link, struct lsm_tree, link);
        /* Requests wait for the tree's last flush, so that they cannot queue up tiny buffers. */
        if (tree->is_flush_wanted && (tree->newest_frozen == NULL || tree->buffer == NULL))
            flush_freeze(tree);
    }
    while (lsm->filling_bytes >= lsm->options.buffer_bytes) flush_freeze(fullest_tree(lsm));
    if (list_is_empty(&lsm->frozen))
        lsm->flush_retry = (struct lsm_retry){0};
    else if (lsm->flush == NULL && lsm_retry_is_due(lsm, &lsm->flush_retry))
        flush_begin(CONTAINER_OF(list_first(&lsm->frozen), struct lsm_job, link), out);
}

static bool is_being_compacted(const struct lsm_tree *tree, struct lsm_span range) {
    const struct lsm_job *job = tree->lsm->compaction;
    return job != NULL && job->tree == tree && slice_compare(range.first, job->range.last) <= 0 &&
           slice_compare(range.last, job->range.first) >= 0;
}

/* A file that overlaps nothing goes straight to the bottom, so ascending keys are written once. */
static void flush_install(struct lsm_tree *tree, struct sorted_run outputs) {
    uint32_t height = tree->run_count;
    tree_push_run(tree);
    for (uint32_t i = 0; i < outputs.count; i++) {
        const struct sorted_run file = {outputs.files + i, 1};
        const struct lsm_span range = lsm_span_of(file);
        bool sinks =
            tree_floor(tree, height, range).files.count == 0 && !is_being_compacted(tree, range);
        tree_insert(tree, sinks ? 0 : height, file);
    }
    tree_on_changed(tree);
}

void flush_on_done(struct lsm *lsm, const struct disk_done *done, struct effects *out) {
    struct lsm_job *job = lsm->flush;
    struct lsm_tree *tree = job->tree;
    struct sorted_run outputs;
    lsm->flush = NULL;
    if (job_take_outputs(lsm, job, done, out, &outputs)) {
        flush_install(tree, outputs);
        tree->dead.count = 0;
        if (job->merge.dead != NULL) tree->dead = *job->merge.dead; /* DEAD-RANGES-1 */
        tree->flushed_generation = job->generation;
        if (tree->newest_frozen == job) tree->newest_frozen = NULL;
        manifest_on_flushed(tree, outputs);
        file_set_release(lsm, outputs);
    } else if (tree != NULL) {
        job_end_task(lsm, job); /* The buffer stays first in the queue. */
        return;
    }
    job_close(lsm, job);
}
