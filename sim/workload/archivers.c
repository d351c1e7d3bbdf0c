/* archivers.c: the simulated archivers, and the checks of their store (archivers.h). */
#include "sim/workload/archivers.h"

#include "base/fiber.h"
#include "base/grow.h"
#include "sim/checker/history.h"
#include "sim/core/backup_store.h"
#include "tool/backup/archive/uploader.h"

enum { ARCHIVER_COUNT = 2, STEP_COUNT = 400, PAUSE_STEPS_MAX = 80, CALM_ROUNDS = 3 };
/* Only the beginning of a long stream is used, so that a seed stays short. */
#define STREAM_BYTES_MAX MIB

struct stream_txn {
    struct slice events;
    uint64_t commit_us;
};

struct sim_archiver {
    struct archivers *all;
    struct backup_store_client client;
    struct binlog_feed feed;
    struct archive *archive;
    struct fiber fiber;
    void *stack;
    uint32_t wake_step;
    bool has_crashed;      /* The rest of its round has no effect. */
    struct slice unread;   /* The events that the dump returns before it takes a transaction. */
    uint64_t dumped_count; /* The transactions that the dump has taken or skipped. */
};

struct archivers {
    const struct archivers_options *options;
    struct arena run_arena, check_arena;
    struct slice format; /* A Format_description event. */
    struct stream_txn *txns;
    uint32_t txn_count, txn_capacity;
    uint64_t revealed_count, purged_count;
    struct known_backups backups;
    uint64_t keep_us;
    struct backup_store store;
    struct archive *inspector; /* A connection without faults, for the checks. */
    struct sim_archiver archivers[ARCHIVER_COUNT];
    uint32_t step; /* The faults end at STEP_COUNT. */
};

static bool fault_strikes(const struct archivers *all, double probability) {
    return all->step < STEP_COUNT && random_chance(all->options->random, probability);
}

/* ---- the cluster ---- */

/* Cuts the first event off. The result is empty unless the bytes have a whole one. */
static struct slice event_take(struct slice *rest) {
    struct binlog_header header;
    if (binlog_header_decode(*rest, &header) != STATUS_OK || header.size > rest->size)
        return SLICE_EMPTY;
    const struct slice event = slice_part(*rest, 0, header.size);
    *rest = slice_part(*rest, header.size, rest->size);
    return event;
}

static void file_split(struct archivers *all, struct slice file) {
    struct binlog_decoder decoder = {.has_checksums = true};
    struct slice rest = slice_part(file, BINLOG_MAGIC_BYTES, file.size), bytes;
    struct binlog_event event;
    while (binlog_decode(&decoder, bytes = event_take(&rest), &event) == STATUS_OK) {
        if (event.header.type == BINLOG_FORMAT_DESCRIPTION) all->format = bytes;
        if (!binlog_is_gtid(event.header.type)) continue;
        if (event.gtid.transaction_bytes > bytes.size + rest.size) return;
        all->txns = array_grow(&all->run_arena, all->txns, all->txn_count, &all->txn_capacity,
                               sizeof *all->txns);
        all->txns[all->txn_count++] = (struct stream_txn){
            slice_of(bytes.data, event.gtid.transaction_bytes), event.gtid.commit_us};
    }
}

static struct stream_end end_of(const struct archivers *all) {
    const uint64_t count = all->revealed_count;
    const uint64_t seen_us =
        count < all->txn_count ? all->txns[count].commit_us - 1 : all->txns[count - 1].commit_us;
    return (struct stream_end){all->options->stream, count, seen_us};
}

static void backup_add(struct archivers *all) {
    const struct stream_end end = end_of(all);
    all->backups.items[all->backups.count++] = (struct known_backup){.name = "",
                                                                     .is_scheduled = true,
                                                                     .is_complete = true,
                                                                     .wall_us = end.seen_us,
                                                                     .stream = end.stream,
                                                                     .count = end.count};
}

static void cluster_advance(struct archivers *all) {
    all->revealed_count = (uint64_t)all->txn_count * (all->step + 1) / STEP_COUNT;
    if (fault_strikes(all, 0.01))
        all->purged_count =
            random_range(all->options->random, all->purged_count, all->revealed_count);
    if (fault_strikes(all, 0.03)) backup_add(all);
}

/* ---- an archiver ---- */

static enum store_fate archiver_on_request(struct backup_store_client *client) {
    struct sim_archiver *archiver = CONTAINER_OF(client, struct sim_archiver, client);
    const struct archivers *all = archiver->all;
    if (archiver->has_crashed) return STORE_LOSES_REQUEST;
    if (fault_strikes(all, 0.03))
        archiver->wake_step =
            all->step + (uint32_t)random_below(all->options->random, PAUSE_STEPS_MAX);
    fiber_suspend(&archiver->fiber);
    if (!fault_strikes(all, 0.1)) return STORE_SERVES;
    archiver->has_crashed = fault_strikes(all, 0.3);
    return fault_strikes(all, 0.5) ? STORE_LOSES_REQUEST : STORE_LOSES_REPLY;
}

static enum status dump_open(struct binlog_feed *feed, const struct stream_head *head) {
    struct sim_archiver *archiver = CONTAINER_OF(feed, struct sim_archiver, feed);
    archiver->unread = archiver->all->format;
    archiver->dumped_count = head->last;
    return head->last < archiver->all->purged_count ? STATUS_NOT_FOUND : STATUS_OK;
}

static enum status dump_next(struct binlog_feed *feed, struct slice *event_out) {
    struct sim_archiver *archiver = CONTAINER_OF(feed, struct sim_archiver, feed);
    const struct archivers *all = archiver->all;
    if (fault_strikes(all, 2.0 / (all->txn_count + 20))) return STATUS_UNAVAILABLE;
    if (archiver->unread.size == 0 && archiver->dumped_count == all->revealed_count)
        return STATUS_END;
    if (archiver->unread.size == 0) archiver->unread = all->txns[archiver->dumped_count++].events;
    *event_out = event_take(&archiver->unread);
    return STATUS_OK;
}

static void archiver_expire(struct sim_archiver *archiver, const struct stream_end *end) {
    struct known_backups *backups = &archiver->all->backups;
    const uint64_t horizon_us = retention_horizon_us(backups, end->seen_us, archiver->all->keep_us);
    for (uint32_t i = 0; i < backups->count; i++)
        if (retention_has_expired(&backups->items[i], horizon_us, end->seen_us))
            backups->items[i].is_complete = false;
    const struct known_backup *base = retention_base(backups, end->stream, horizon_us);
    struct stream_head head;
    if (base != NULL && uploader_read_head(archiver->archive, end->stream, &head) == STATUS_OK)
        (void)!uploader_trim(archiver->archive, base, &head);
}

/* This follows round_run in tool/backup/archiver.c. */
static void archiver_round(struct fiber *fiber, void *argument) {
    struct sim_archiver *archiver = argument;
    struct archivers *all = archiver->all;
    const struct stream_end end = end_of(all);
    struct stream_head head;
    (void)fiber;
    archiver->has_crashed = false;
    if (uploader_read_head(archiver->archive, end.stream, &head) != STATUS_OK) return;
    (void)uploader_advance(archiver->archive, &archiver->feed, &end, &head);
    if (archiver->has_crashed || head.first == 0) return;
    if (retention_span(&all->backups, end.stream, &head).needs_backup) backup_add(all);
    if (fault_strikes(all, 0.2)) archiver_expire(archiver, &end);
}

/* Runs the archiver up to its next request. Returns false if its round has ended instead. */
static bool archiver_step(struct sim_archiver *archiver) {
    const bool goes_on = fiber_resume(&archiver->fiber);
    if (!goes_on)
        fiber_open(&archiver->fiber, archiver->stack, FIBER_STACK_BYTES, archiver_round, archiver);
    return goes_on;
}

/* ---- the checks ---- */

static void report(const struct archivers *all, const char *fault, uint64_t number) {
    history_violation(all->options->history, FOUND_ARCHIVE, "%s: transaction %llu", fault,
                      (unsigned long long)number);
}

static bool segment_is_exact(const struct archivers *all, const struct segment *segment) {
    struct segment_reader *reader;
    struct binlog_event event;
    struct slice bytes;
    if (segment_reader_open(all->inspector, segment, &reader) != STATUS_OK) return false;
    bool is_exact = segment_read(reader, &bytes, &event) == STATUS_OK;
    for (uint64_t number = segment->first; number <= segment->last; number++)
        for (struct slice rest = all->txns[number - 1].events; is_exact && rest.size > 0;)
            is_exact = segment_read(reader, &bytes, &event) == STATUS_OK &&
                       slice_equal(bytes, event_take(&rest));
    is_exact = is_exact && segment_read(reader, &bytes, &event) == STATUS_END;
    segment_reader_close(reader);
    return is_exact;
}

/* Checks ARCHIVERS-1. It reads the segments only now and then, because that is slow. */
static void chain_check(struct archivers *all, uint64_t count, const struct stream_head *head) {
    struct segment_list chain;
    arena_reset(&all->check_arena);
    const enum status status =
        segments_after(all->inspector, all->options->stream, count, &all->check_arena, &chain);
    CHECK(status == STATUS_OK);
    const bool reads = !fault_strikes(all, 0.98);
    for (uint32_t i = 0; i < chain.count && chain.items[i].first <= count + 1; i++) {
        count = chain.items[i].last;
        if (reads && !segment_is_exact(all, &chain.items[i]))
            report(all, "a segment differs from the stream", count);
    }
    if (count < head->last) report(all, "the restorable span has a gap", count + 1);
}

static struct stream_head store_check(struct archivers *all) {
    struct stream_head head;
    const enum status status = uploader_read_head(all->inspector, all->options->stream, &head);
    CHECK(status == STATUS_OK);
    if (head.first == 0) return head;
    if (head.last < all->txn_count && all->txns[head.last].commit_us <= head.until_us)
        report(all, "the head's time is ahead of the upload", head.last + 1); /* ARCHIVERS-2 */
    for (uint32_t i = 0; i < all->backups.count; i++) {
        const struct known_backup *backup = &all->backups.items[i];
        if (!backup->is_complete || backup->count + 1 < head.first) continue;
        chain_check(all, backup->count, &head); /* The later backups need a part of this chain. */
        break;
    }
    return head;
}

/* ---- a run ---- */

static void archivers_play(struct archivers *all) {
    for (; all->step < STEP_COUNT; all->step++) {
        struct sim_archiver *archiver =
            &all->archivers[random_below(all->options->random, ARCHIVER_COUNT)];
        const uint64_t change_count = all->store.change_count;
        cluster_advance(all);
        if (archiver->wake_step <= all->step) (void)archiver_step(archiver);
        if (all->store.change_count != change_count) (void)store_check(all);
    }
    for (uint32_t round = 0; round < CALM_ROUNDS;)
        round += !archiver_step(&all->archivers[round % ARCHIVER_COUNT]);
    const struct stream_head head = store_check(all);
    const struct stream_end end = end_of(all);
    if (retention_span(&all->backups, end.stream, &head).latest_us < end.seen_us)
        report(all, "the end of the stream is not restorable", end.count); /* ARCHIVERS-3 */
}

static void archivers_open(struct archivers *all) {
    const uint64_t span_us = all->txns[all->txn_count - 1].commit_us - all->txns[0].commit_us;
    struct backup_store_client *inspector = arena_new(&all->run_arena, struct backup_store_client);
    inspector->store = &all->store;
    all->store.arena = &all->run_arena;
    all->inspector = backup_store_connect(inspector);
    all->keep_us = random_range(all->options->random, 0, span_us / 2);
    all->backups.items =
        arena_array(&all->run_arena, struct known_backup, 2 * STEP_COUNT + CALM_ROUNDS);
    for (uint32_t i = 0; i < ARCHIVER_COUNT; i++) {
        struct sim_archiver *archiver = &all->archivers[i];
        struct chunk_source *source = all->options->source;
        *archiver = (struct sim_archiver){.all = all,
                                          .client = {&all->store, archiver_on_request},
                                          .feed = {dump_open, dump_next},
                                          .stack = source->take(source, FIBER_STACK_BYTES)};
        archiver->archive = backup_store_connect(&archiver->client);
        fiber_open(&archiver->fiber, archiver->stack, FIBER_STACK_BYTES, archiver_round, archiver);
    }
}

static void archivers_close(struct archivers *all) {
    struct chunk_source *source = all->options->source;
    for (uint32_t i = 0; i < ARCHIVER_COUNT; i++) {
        fiber_abandon(&all->archivers[i].fiber);
        source->give(source, all->archivers[i].stack, FIBER_STACK_BYTES);
        archive_close(all->archivers[i].archive);
    }
    archive_close(all->inspector);
}

uint64_t archivers_run(const struct archivers_options *options) {
    struct archivers all = {.options = options};
    arena_open(&all.run_arena, options->source, 0);
    arena_open(&all.check_arena, options->source, 0);
    size_t room = STREAM_BYTES_MAX;
    for (uint32_t i = 0; i < options->file_count && room > 0; i++) {
        const struct slice file = slice_part(buffer_slice(&options->files[i]), 0, room);
        file_split(&all, file);
        room -= file.size;
    }
    if (all.txn_count > 0) {
        archivers_open(&all);
        archivers_play(&all);
        archivers_close(&all);
    }
    arena_close(&all.check_arena);
    arena_close(&all.run_arena);
    return all.store.change_count;
}
