/* shard_items.c: serialization of a shard into items, for a checkpoint or for a new replica, and
 * the loading of such items (D4).
 *
 *     SHARD | TERM* | LOW_WATERMARK, ENDED, OUTCOME* | COUNTER, SEQUENCE*, NAMED_LOCK* |
 *     PAST* | MOVE? | INHERITED_RANGES* | BINLOG? | (PART* CHAIN? PREPARED?)* | TABLE* | FILE* |
 *     PAST_LIMITS? | SHARD_END
 *
 * LOW_WATERMARK tells which transactions a SQL daemon has finished, and ENDED that the daemon is
 * dead. A PART holds some changes of a transaction that is too large for one log record, and
 * a CHAIN names the key space that has all such parts instead (L10).
 *
 * The stream is a fuzzy checkpoint. The first call captures the header, which is everything except
 * the undecided transactions, the tables and the sorted files. Later calls capture those, while
 * commits continue. Replaying the log after the SHARD item's position makes the state consistent.
 *
 *   (SHARD-ITEMS-1) A call exceeds the requested size by at most one item. A checkpoint block or a
 *       message therefore needs room for only one item of the largest size beyond that.
 *   (SHARD-ITEMS-2) A prepared transaction that is decided before the scan reaches it is left out.
 *       The same holds for a transaction that is logged in parts, and a further PART item then
 *       cancels those that were already emitted. No replay can restore the writes of either. The
 *       manifest is therefore captured afterwards, when all commits up to there are stamped.
 *   (SHARD-ITEMS-3) Only a replica that has discarded its data (COPY_EMPTY) has a log position
 *       without a term. A replica that loads such a checkpoint therefore knows that it needs a
 *       copy.
 *   (SHARD-ITEMS-4) The TABLE items show the same moment as the manifest, because row formats, key
 *       spaces, row counts and backfills must match the files. A replay skips the schema changes up
 *       to that moment.
 *   (SHARD-ITEMS-5) The files may have lost the tombstone of a row that the replay then inserts and
 *       deletes again. A replica that loads the items therefore refuses snapshots older than any
 *       commit in the files. That delete is never one that SHARD-ITEMS-2 leaves out. Such a
 *       transaction had all its locks before its first record (PARTICIPANT-COMMIT-2), so no
 *       replayed change of its rows precedes its outcome.
 */
#include "base/planted.h"
#include "storage/feed/feed.h"
#include "storage/log/redo.h"
#include "storage/lsm/manifest.h"
#include "storage/move/move.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/schema_snapshot.h"
#include "storage/shard/shard.h"
#include "storage/system/system_shard.h"
#include "storage/txn/chain.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"
#include "storage/txn/participant_stamp.h"

#define ITEMS_PER_CALL_MAX 128

enum items_stage {
    ITEMS_BEGIN,
    ITEMS_HEAD,     /* emits the header that the first call captured */
    ITEMS_PREPARED, /* emits the undecided transactions (SHARD-ITEMS-2) */
    ITEMS_STAMPING, /* waits for the commits that are decided by now */
    ITEMS_TABLES,
    ITEMS_FILES, /* waits for the flush, and emits the manifest */
    ITEMS_DONE
};

/* A transaction that was undecided when the scan began. */
struct items_open {
    struct writer_id id; /* txn_number is 0 if the transaction is only partly logged */
    /* The PART records that the transaction had then. All fields are 0 if it had none. */
    struct item_chain chain;
    uint32_t part_next;
};

struct shard_items {
    struct shard *shard;
    enum items_stage stage;
    struct arena *arena;
    struct slice head; /* the part of the header that is not emitted yet */
    struct items_open *open;
    uint32_t open_count, open_next;
    bool holds_chains;       /* a CHAIN item waits for the capture of the manifest (CHAIN-5) */
    uint64_t stamp_position; /* the files must have all commits up to here */
    struct schema_snapshot *tables; /* NULL outside of ITEMS_TABLES */
    struct lsm_manifest *manifest;
    uint32_t file_next;
    uint64_t resume_us; /* see store_options.capture_pause_us */
    struct item_shard_end end;
    struct item_past_limits past_limits;
};

struct shard_items *shard_items_begin(struct arena *arena, struct shard *shard) {
    struct shard_items *scan = arena_new(arena, struct shard_items);
    CHECK(shard != NULL);
    scan->shard = shard;
    scan->stage = ITEMS_BEGIN;
    scan->arena = arena;
    return scan;
}

static void items_append_daemon(struct buffer *items, const struct outcome_daemon *daemon) {
    struct buffer exceptions = buffer_of(items->arena);
    for (uint32_t i = 0; i < daemon->exception_count; i++) {
        buffer_append_le64(&exceptions, daemon->exceptions[i]);
    }
    struct item low_watermark = {
        .kind = ITEM_LOW_WATERMARK,
        .low_watermark = {daemon->incarnation, daemon->low_watermark, buffer_slice(&exceptions)}};
    item_append(items, &low_watermark);
    if (daemon->state != OUTCOME_DAEMON_LIVE) {
        struct item ended = {
            .kind = ITEM_ENDED,
            .ended = {daemon->incarnation, daemon->state == OUTCOME_DAEMON_FORGOTTEN}};
        item_append(items, &ended);
    }
    for (const struct list_link *link = daemon->outcomes.head.next; link != &daemon->outcomes.head;
         link = link->next) {
        const struct outcome_entry *entry = CONTAINER_OF(link, struct outcome_entry, link);
        /* An entry of this kind exists only in this replica's memory and has no log record, so it
         * is left out of checkpoints and copies (OUTCOME-3). */
        if (entry->kind == OUTCOME_KIND_ENDED) continue;
        struct item outcome = {.kind = ITEM_OUTCOME,
                               .outcome = {entry->id.incarnation, entry->id.txn_number,
                                           entry->timestamp, entry->position, entry->matched,
                                           entry->changed}};
        item_append(items, &outcome);
    }
}

static struct item_chain item_of_chain(const struct chain *chain) {
    return (struct item_chain){.first = chain->first,
                               .last = chain->last,
                               .part_count = chain->part_count,
                               .is_closed = chain->is_closed};
}

static void items_take_open(struct shard_items *scan) {
    uint32_t prepared_count, count = 0;
    struct writer_id *ids = participant_prepared(scan->shard, scan->arena, &prepared_count);
    LIST_EACH(link, &scan->shard->chains->all) count++;
    scan->open = arena_array(scan->arena, struct items_open, prepared_count + count + 1);
    for (uint32_t i = 0; i < prepared_count; i++) {
        const struct chain *chain = participant_find(scan->shard, ids[i])->chain;
        struct items_open *open = &scan->open[scan->open_count++];
        open->id = ids[i];
        if (chain != NULL) open->chain = item_of_chain(chain);
    }
    LIST_EACH(link, &scan->shard->chains->all) {
        const struct chain *chain = CONTAINER_OF(link, struct chain, link);
        if (!chain->is_claimed) scan->open[scan->open_count++].chain = item_of_chain(chain);
    }
}

static void items_release_chains(struct shard_items *scan) {
    if (scan->holds_chains) chains_release(scan->shard->chains);
    scan->holds_chains = false;
}

static void items_pause_before(struct shard_items *scan, enum items_stage stage) {
    const struct store_common *store = scan->shard->store;
    scan->resume_us = store->now_us + store->options.capture_pause_us;
    scan->stage = stage;
}

static void items_capture(struct shard_items *scan) {
    struct shard *shard = scan->shard;
    scan->manifest = lsm_manifest_capture(shard->tree);
    items_release_chains(scan);
    scan->tables = schema_snapshot_open(&shard->schema, scan->arena);
    scan->end = (struct item_shard_end){.shard = shard->id,
                                        .position = MAX(shard->log.applied, shard->log.reach),
                                        .decided = shard->times.max_commit_timestamp,
                                        .history = shard->times.history_start};
    scan->past_limits = (struct item_past_limits){
        MAX(shard->past.serial, shard->store->past.serial), shard->past.moved_below,
        shard->past.repaired_below, shard->past.erased};
}

static void items_take_head(struct shard_items *scan) {
    CHECK(scan->stage == ITEMS_BEGIN);
    struct shard *shard = scan->shard;
    const struct shard_log *log = &shard->log;
    struct buffer head = buffer_of(scan->arena), *items = &head;
    struct item item = {.kind = ITEM_SHARD,
                        .shard = {.shard = shard->id,
                                  .term = shard_log_term(shard, log->applied),
                                  .position = log->applied,
                                  .durability = shard->configured.durability}};
    item_append(items, &item);
    for (uint32_t i = 0; i < log->term_count; i++) {
        if (log->terms[i].first_position > log->applied) break;
        struct item term = {.kind = ITEM_TERM,
                            .term = {log->terms[i].term, log->terms[i].first_position}};
        item_append(items, &term);
    }
    uint64_t cursor = 0;
    const struct outcome_daemon *daemon;
    while ((daemon = outcome_daemon_next(&shard->outcomes, &cursor)) != NULL)
        items_append_daemon(items, daemon);
    system_items(shard, items);
    move_items(shard, items);
    inherited_range_items(shard, items);
    feed_items(shard, items);
    items_take_open(scan);
    if (PLANTED(CAPTURE_EARLY)) items_capture(scan);
    scan->head = buffer_slice(&head);
    scan->stage = ITEMS_HEAD;
}

/* Appends whole items of the header until `room` bytes are used. */
static void items_append_head(struct shard_items *scan, struct buffer *items, size_t room) {
    struct slice rest = scan->head;
    struct item item;
    while (scan->head.size - rest.size < room) {
        enum status status = item_next(&rest, &item);
        CHECK(status == STATUS_OK || status == STATUS_END);
        if (status == STATUS_END) break;
    }
    buffer_append(items, slice_part(scan->head, 0, scan->head.size - rest.size));
    scan->head = rest;
    if (rest.size == 0) items_pause_before(scan, ITEMS_PREPARED);
}

/* Appends the next PART record of a chain, or the one item that names all of them. */
static void items_append_part(struct shard_items *scan, struct items_open *open,
                              const struct chain *chain, struct buffer *items) {
    if (chain->space == 0) {
        const struct slice record = chain->parts[open->part_next++].record;
        item_append(items, &(struct item){.kind = ITEM_PART, .part = {record}});
        return;
    }
    if (!scan->holds_chains) chains_hold(scan->shard->chains);
    scan->holds_chains = true;
    open->chain.space = chain->space;
    open->part_next = open->chain.part_count;
    if (!PLANTED(OMIT_SPILLED_CHAIN))
        item_append(items, &(struct item){.kind = ITEM_CHAIN, .chain = open->chain});
}

/* Cancels the emitted parts of a transaction that has ended during the scan (SHARD-ITEMS-2). */
static void items_append_void(const struct shard *shard, uint64_t first, struct buffer *items) {
    struct buffer bytes = buffer_of(items->arena);
    struct record record = {.kind = RECORD_PART,
                            .shard = shard->id,
                            .term = 1,
                            .position = first + 1,
                            .part = {first, PART_VOID, 0, SLICE_EMPTY}};
    item_append(items, &(struct item){.kind = ITEM_PART, .part = {record_append(&bytes, &record)}});
}

static void items_append_open(struct shard_items *scan, struct buffer *items) {
    CHECK(scan->stage == ITEMS_PREPARED);
    if (scan->open_next == scan->open_count) {
        scan->stamp_position = scan->shard->log.applied;
        items_pause_before(scan, ITEMS_STAMPING);
        return;
    }
    struct items_open *open = &scan->open[scan->open_next];
    const struct chain *chain = chain_find(scan->shard->chains, open->chain.first);
    if (chain != NULL && open->part_next < open->chain.part_count) {
        items_append_part(scan, open, chain, items);
        return;
    }
    const bool is_undecided =
        open->id.txn_number == 0 ? chain != NULL : participant_item(scan->shard, open->id, items);
    if (!is_undecided && open->part_next > 0)
        items_append_void(scan->shard, open->chain.first, items);
    scan->open_next++;
}

static void items_append_table(struct shard_items *scan, struct buffer *items) {
    if (schema_snapshot_next(scan->tables, items)) return;
    schema_snapshot_close(scan->tables);
    scan->tables = NULL;
    scan->stage = ITEMS_FILES;
}

static void items_append_file(struct shard_items *scan, struct buffer *items) {
    if (scan->file_next < lsm_manifest_file_count(scan->manifest)) {
        item_append_file(items, scan->manifest, scan->file_next++);
        return;
    }
    scan->end.space_end = lsm_manifest_space_end(scan->manifest);
    if (scan->past_limits.serial != 0) /* Only FORMAT_LEVEL_0_12 has a history. */
        item_append(items,
                    &(struct item){.kind = ITEM_PAST_LIMITS, .past_limits = scan->past_limits});
    item_append(items, &(struct item){.kind = ITEM_SHARD_END, .shard_end = scan->end});
    scan->stage = ITEMS_DONE;
}

enum status shard_items_next(struct shard_items *scan, struct buffer *items, size_t bytes) {
    for (uint32_t i = 0; items->size < bytes && i < ITEMS_PER_CALL_MAX; i++) {
        if (scan->shard->store->now_us < scan->resume_us) return STATUS_NOT_CACHED;
        switch (scan->stage) {
        case ITEMS_BEGIN: items_take_head(scan); break;
        case ITEMS_HEAD: items_append_head(scan, items, bytes - items->size); break;
        case ITEMS_PREPARED: items_append_open(scan, items); break;
        case ITEMS_STAMPING:
            if (!participant_has_stamped(scan->shard, scan->stamp_position))
                return STATUS_NOT_CACHED;
            if (!PLANTED(CAPTURE_EARLY)) items_capture(scan);
            items_pause_before(scan, ITEMS_TABLES);
            break;
        case ITEMS_TABLES: items_append_table(scan, items); break;
        case ITEMS_FILES:
            if (!lsm_manifest_is_complete(scan->manifest))
                return fragments_await_tree(scan->shard->fragments);
            items_append_file(scan, items);
            break;
        case ITEMS_DONE: return STATUS_END;
        }
    }
    return scan->stage == ITEMS_DONE ? STATUS_END : STATUS_OK;
}

struct lsm_manifest *shard_items_take_manifest(struct shard_items *scan) {
    CHECK(scan->stage == ITEMS_DONE);
    struct lsm_manifest *manifest = scan->manifest;
    scan->manifest = NULL;
    return manifest;
}

void shard_items_end(struct shard_items *scan) {
    items_release_chains(scan);
    if (scan->tables != NULL) schema_snapshot_close(scan->tables);
    if (scan->manifest != NULL) lsm_manifest_release(scan->manifest);
}

/* ---- loading items ---- */

static enum status apply_shard_item(struct shard *shard, const struct item_shard *item) {
    if (item->shard != shard->id || item->durability > DURABILITY_REPLICATED || shard->is_loading)
        return STATUS_CORRUPT;
    shard_log_begin_at(shard, item->position);
    shard->is_loading = true;
    shard->past = (struct shard_past){0};
    shard->restored_files = lsm_manifest_open(shard->store->lsm);
    return STATUS_OK;
}

static enum status apply_end_item(struct shard *shard, const struct item_shard_end *end) {
    if (MAX(end->decided, end->history) > TIMESTAMP_MAX) return STATUS_CORRUPT;
    times_raise_max_commit(&shard->times, end->decided);
    times_raise_history(&shard->times, MAX(end->history, end->decided)); /* SHARD-ITEMS-5 */
    if (shard->past.serial == 0) shard_past_note_repair(shard);
    shard->log.reach = shard->log.restored = end->position;
    enum status status = lsm_tree_restore(shard->tree, shard->restored_files, end->space_end);
    if (status != STATUS_OK) return status;
    if (shard->store->is_recovered)
        lsm_manifest_release(shard->restored_files); /* No checkpoint names a received copy yet. */
    else
        checkpoint_pin(shard->store->checkpoint, shard->restored_files);
    shard->restored_files = NULL;
    shard_load_begin(shard);
    /* A log position without any term means that the replica had discarded its data, so it must
     * request a full copy from the primary (SHARD-ITEMS-3). */
    if (shard->log.applied > 0 && shard->log.term_count == 0) backup_replica_give_up(shard);
    return STATUS_OK;
}

enum status shard_apply_item(struct shard *shard, const struct item *item) {
    if (item->kind != ITEM_SHARD && shard->restored_files == NULL) return STATUS_CORRUPT;
    switch ((enum item_kind)item->kind) {
    case ITEM_SHARD: return apply_shard_item(shard, &item->shard);
    case ITEM_SHARD_END: return apply_end_item(shard, &item->shard_end);
    case ITEM_TABLE: return schema_restore(&shard->schema, &item->table);
    case ITEM_FILE: return item_claim_file(&item->file, shard->restored_files);
    case ITEM_PREPARED: {
        struct record record;
        enum status status = record_decode(item->prepared.record, &record);
        if (status != STATUS_OK || record.kind != RECORD_PREPARE) return STATUS_CORRUPT;
        return participant_apply_prepare(shard, &record, item->prepared.record);
    }
    case ITEM_PART: {
        struct record record;
        enum status status = record_decode(item->part.record, &record);
        if (status != STATUS_OK || record.kind != RECORD_PART) return STATUS_CORRUPT;
        return chain_apply_part(shard, &record, item->part.record);
    }
    case ITEM_CHAIN: return chain_apply_item(shard, &item->chain);
    case ITEM_OUTCOME: {
        struct outcome_entry outcome = {
            .id = {item->outcome.incarnation, item->outcome.txn_number},
            .kind = item->outcome.timestamp == 0 ? OUTCOME_KIND_ABORTED : OUTCOME_KIND_COMMITTED,
            .timestamp = item->outcome.timestamp,
            .position = item->outcome.position,
            .matched = item->outcome.matched,
            .changed = item->outcome.changed};
        return outcome_put(&shard->outcomes, &outcome);
    }
    case ITEM_LOW_WATERMARK:
        return outcome_low_watermark(&shard->outcomes, item->low_watermark.incarnation,
                                     item->low_watermark.low_watermark,
                                     item->low_watermark.exceptions);
    case ITEM_ENDED:
        outcome_end_daemon(&shard->outcomes, item->ended.incarnation);
        if (item->ended.is_forgotten)
            outcome_forget_daemon(&shard->outcomes, item->ended.incarnation);
        return STATUS_OK;
    case ITEM_TERM:
        shard_log_begin_term(shard, item->term.term, item->term.first_position);
        return STATUS_OK;
    case ITEM_MOVE: return move_apply_item(shard, &item->move);
    case ITEM_INHERITED_RANGES: return inherited_range_apply_item(shard, &item->inherited_ranges);
    case ITEM_BINLOG: return feed_apply_item(shard, &item->binlog);
    case ITEM_PAST: return system_apply_past_item(shard, &item->past);
    case ITEM_PAST_LIMITS:
        shard->past = (struct shard_past){.serial = item->past_limits.serial,
                                          .moved_below = item->past_limits.moved_below,
                                          .repaired_below = item->past_limits.repaired_below,
                                          .erased = item->past_limits.erased};
        return STATUS_OK;
    case ITEM_COUNTER:
        system_apply_counter(shard, item->counter.reserved_below, item->counter.fence_count);
        return STATUS_OK;
    case ITEM_SEQUENCE:
        system_apply_sequence(shard, item->sequence.table_id, item->sequence.next_value);
        return STATUS_OK;
    case ITEM_NAMED_LOCK:
        return system_apply_named_lock(shard, item->named_lock.name, item->named_lock.incarnation,
                                       item->named_lock.owner);
    case ITEM_HEAD:
    case ITEM_FLOOR:
    case ITEM_TAIL:
    case ITEM_IDENTITY:
    /* these belong to the store or to the checkpoint file */
    case ITEM_REVISION: return STATUS_CORRUPT;
    }
    return STATUS_CORRUPT;
}
