/* log.c: appending to and truncating a shard's log, and comparing two logs by their term histories.
 */
#include "storage/state/log.h"

#include "storage/log/redo.h"
#include "storage/state/gathering.h"
#include "storage/state/state.h"

#define TERM_BYTES 12 /* size of one entry of a packed term history */

void shard_log_open(struct shard *shard) {
    struct store_common *store = shard->store;
    struct shard_log *log = &shard->log;
    log->terms = arena_array(&store->store_arena, struct shard_term, SHARD_TERMS_MAX);
    size_t tail_chunk_bytes = LOG_TAIL_CHUNK_BYTES;
    /* The in-memory log tail is freed in whole chunks, so a small tail needs small chunks. */
    if (store->options.tail_bytes != 0)
        tail_chunk_bytes = MIN(tail_chunk_bytes, 256 + store->options.tail_bytes / 4);
    log_tail_open(&log->tail, store->options.source, tail_chunk_bytes);
    list_open(&log->waiters);
    CHECK(log->appended == 0);
}

void shard_log_forget(struct shard *shard) {
    struct shard_log *log = &shard->log;
    CHECK(list_is_empty(&log->waiters));
    log_tail_reset(&log->tail, 0);
    log->appended = log->fed = log->kept = log->synced = log->confirmed = log->applied = 0;
    log->reach = log->restored = 0;
    log->done_bytes = log->ticket = log->retry_us = 0;
    log->term_count = 0;
}

void shard_log_begin_at(struct shard *shard, uint64_t position) {
    struct shard_log *log = &shard->log;
    CHECK(log->appended == log->applied && list_is_empty(&log->waiters));
    log_tail_reset(&log->tail, position);
    log->appended = log->fed = log->kept = log->synced = position;
    log->confirmed = log->applied = position;
}

void shard_log_begin_term(struct shard *shard, uint32_t term, uint64_t first_position) {
    struct shard_log *log = &shard->log;
    if (log->term_count > 0 && log->terms[log->term_count - 1].term >= term) return;
    if (log->term_count == SHARD_TERMS_MAX) {
        memmove(log->terms, log->terms + 1, (SHARD_TERMS_MAX - 1) * sizeof *log->terms);
        log->term_count--;
    }
    CHECK(term > 0);
    log->terms[log->term_count++] = (struct shard_term){term, first_position};
}

uint32_t shard_log_term(const struct shard *shard, uint64_t position) {
    const struct shard_log *log = &shard->log;
    for (uint32_t i = log->term_count; i > 0; i--)
        if (log->terms[i - 1].first_position <= position) return log->terms[i - 1].term;
    return 0;
}

/* The bytes that one shard passes to the redo log in one call. All shards share the redo buffer, so
 * without this limit a shard with a long backlog would refill it each time and starve the others.
 */
#define FEED_BYTES_MAX (REDO_BUFFER_BYTES / 8)

void shard_log_feed(struct shard *shard) {
    struct shard_log *log = &shard->log;
    CHECK(log->fed <= log->appended);
    size_t bytes = 0;
    while (log->fed < log->appended && bytes < FEED_BYTES_MAX &&
           redo_has_room(shard->store->redo)) {
        const struct slice record = log_tail_record(&log->tail, log->fed + 1);
        enum status status = redo_append(shard->store->redo, record);
        bytes += record.size;
        /* the buffer has room, and the record's size was checked earlier */
        CHECK(status == STATUS_OK);
        log->fed++;
        store_want_turn_end(shard->store);
    }
}

void shard_log_append(struct shard *shard, struct slice record) {
    struct shard_log *log = &shard->log;
    uint32_t term = load_le32(record.data + 12);
    log_tail_append(&log->tail, record);
    log->appended++;
    gathering_hurry(shard->store->gathering);
    CHECK(log->tail.last == log->appended);
    shard_log_begin_term(shard, term, log->appended);
    if (log->fed + 1 == log->appended && redo_has_room(shard->store->redo)) {
        enum status status = redo_append(shard->store->redo, record);
        CHECK(status == STATUS_OK);
        log->fed++;
    }
    store_want_turn_end(shard->store);
}

void shard_log_cut(struct shard *shard, uint64_t position) {
    struct shard_log *log = &shard->log;
    /* Records that all required replicas have stored are never truncated (R3). */
    CHECK(position >= log->confirmed && position >= log->applied);
    if (position >= log->appended) return;
    log_tail_cut(&log->tail, position);
    log->appended = position;
    while (log->term_count > 0 && log->terms[log->term_count - 1].first_position > position)
        log->term_count--;
    if (log->fed > position) {
        enum status status =
            redo_cut(shard->store->redo, shard->id, shard_log_term(shard, position), position);
        if (status != STATUS_OK)
            shard->store->stop_reason =
                "the redo buffer is too full to record that a shard's log was truncated. Check "
                "that the disk keeps up, and start this daemon again.";
        log->fed = position;
    }
    log->kept = MIN(log->kept, position);
    log->synced = MIN(log->synced, position);
}

struct slice shard_log_history(const struct shard *shard, struct arena *arena) {
    const struct shard_log *log = &shard->log;
    struct buffer history = buffer_of(arena);
    for (uint32_t i = 0; i < log->term_count; i++) {
        uint8_t entry[TERM_BYTES];
        store_le32(entry, log->terms[i].term);
        store_le64(entry + 4, log->terms[i].first_position);
        buffer_append(&history, slice_of(entry, sizeof entry));
    }
    CHECK(history.size == TERM_BYTES * (size_t)log->term_count);
    return buffer_slice(&history);
}

bool shard_log_is_history(struct slice history) { return history.size % TERM_BYTES == 0; }

uint64_t shard_log_common(const struct shard *shard, struct slice history, uint64_t last_position) {
    const struct shard_log *log = &shard->log;
    CHECK(shard_log_is_history(history));
    uint64_t common = 0;
    size_t count = history.size / TERM_BYTES;
    for (size_t i = 0; i < count; i++) {
        uint32_t term = load_le32(history.data + TERM_BYTES * i);
        uint64_t first = load_le64(history.data + TERM_BYTES * i + 4);
        uint64_t last =
            i + 1 < count ? load_le64(history.data + TERM_BYTES * (i + 1) + 4) - 1 : last_position;
        for (uint32_t j = 0; j < log->term_count; j++) {
            if (log->terms[j].term != term || log->terms[j].first_position != first) continue;
            uint64_t ours =
                j + 1 < log->term_count ? log->terms[j + 1].first_position - 1 : log->appended;
            common = MAX(common, MIN(last, ours));
        }
    }
    CHECK(common <= log->appended);
    return common;
}

/* Notes the time in the waiters whose records the disk has just stored. The search begins at the
 * end, because any number of earlier ones may be waiting for a backup replica. */
static void waiters_note_kept(struct shard_log *log, uint64_t now_us) {
    for (struct list_link *link = log->waiters.head.previous; link != &log->waiters.head;
         link = link->previous) {
        struct log_waiter *waiter = CONTAINER_OF(link, struct log_waiter, link);
        if (waiter->kept_us != 0) return;
        if (waiter->position <= log->kept) waiter->kept_us = now_us;
    }
}

void shard_log_keep(struct shard *shard, uint64_t kept, uint64_t synced) {
    struct shard_log *log = &shard->log;
    CHECK(synced <= kept || shard->configured.durability == DURABILITY_REPLICATED);
    log->kept = MAX(log->kept, MIN(kept, log->fed));
    log->synced = MAX(log->synced, MIN(synced, log->fed));
    waiters_note_kept(log, shard->store->now_us);
}

void shard_log_confirm(struct shard *shard, uint64_t position) {
    struct shard_log *log = &shard->log;
    CHECK(position <= log->appended);
    if (position <= log->confirmed) return;
    log->confirmed = position;
    log->is_apply_due = true;
}

/* ---- waiters ---- */

void shard_wait_for_log(struct shard *shard, struct log_waiter *waiter, enum log_waiter_kind kind) {
    waiter->position = shard->log.appended;
    waiter->kept_us = 0;
    waiter->kind = kind;
    waiter->had_backups = shard->configured.replica_count > 1;
    CHECK(waiter->position > shard->log.confirmed || shard->log.confirmed == 0);
    list_push_last(&shard->log.waiters, &waiter->link);
}

struct log_waiter *shard_log_waiter_at(struct shard *shard, uint64_t position) {
    struct list_link *link = list_first(&shard->log.waiters);
    if (link == NULL) return NULL;
    struct log_waiter *waiter = CONTAINER_OF(link, struct log_waiter, link);
    CHECK(waiter->position >= position); /* no waiter was skipped (STATE-LOG-2) */
    return waiter->position == position ? waiter : NULL;
}
