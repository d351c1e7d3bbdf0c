/* range_repair.c: fills the holes of a replica with patches, supplies patches to its peers, and
 * runs the reindexes and recounts.
 *
 *        idle -> choosing -> reading -> asking -> applying -> flushing
 *        ^---------'  ^---------^--------------------'           |
 *                     '------------------------------------------'
 *
 * A round visits each hole once, and goes through it in pieces. It tries the sources for a piece in
 * turn, and keeps the rows even of an insufficient patch. The first source is the replica itself,
 * whose memory may have the rows.
 *
 *   (RANGE-REPAIR-1) A source has stamped all changes that the hole may have had.
 *   (RANGE-REPAIR-2) A replica applies a patch only when it has itself stamped all changes that the
 *       patch may have. Otherwise its log would skip them, and with them their index entries (D4).
 *   (RANGE-REPAIR-3) A reply states all that its validity depends on, so a late one does no harm.
 *   (RANGE-REPAIR-4) The rows that a lost hole puts in doubt may be given up (R17). Before it is
 *       declared lost, a second pass thus appends and flushes all of them that some source knows.
 *   (RANGE-REPAIR-5) A filled hole may hide rows that await their purge, and that no source has any
 *       longer. They return if the block is readable after a restart, and the purge then subtracts
 *       them from the counts. No reindex therefore lowers the counts until the file is rewritten.
 *   (RANGE-REPAIR-6) A source omits the rows that await its purge, because their buckets may have
 *       returned to the receiver. Its patch is then also valid at later ownership versions, because
 *       the receiver has the tombstones of its later purges, or else asks for a later position
 *       (LSM-HOLE-4). A damaged primary needs such patches if all its peers lag.
 */
#include "storage/shard/range_repair.h"

#include "base/backoff.h"
#include "base/timeout.h"
#include "storage/move/move.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_repair.h"
#include "storage/state/message.h"
#include "storage/state/rows.h"
#include "storage/txn/participant.h"
#include "storage/txn/participant_stamp.h"

#define BACKOFF_US_MIN 50000
#define BACKOFF_US_MAX 60000000
#define LEARNER_US     1000000 /* For this long, no hole is lost while a learner may answer. */
#define ANSWER_US      3000000
#define HORIZON_US     1000000  /* How long a patch waits for the GC horizon of its source. */
#define CATCH_UP_US    60000000 /* Likewise for its log position. */

enum repair_state { IDLE, CHOOSING, READING, ASKING, APPLYING, FLUSHING };
#define TO_NEXT (TO(CHOOSING) | TO(READING) | TO(FLUSHING))
static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(CHOOSING)},
    [CHOOSING] = {"choosing", TO(IDLE) | TO(READING)},
    [READING] = {"reading", TO_NEXT | TO(ASKING) | TO(APPLYING)},
    [ASKING] = {"asking", TO_NEXT | TO(APPLYING)},
    [APPLYING] = {"applying", TO_NEXT},
    [FLUSHING] = {"flushing", TO(CHOOSING)},
};

struct range_repair {
    struct machine machine;
    uint64_t since_us, backoff_us, first_round_us;
    uint64_t ticket;
    uint64_t survey_count, revision; /* A change of either ends the backoff. */

    /* The round. Its sets of sources have a bit for each index of `sources`. */
    uint16_t sources[GROUP_NODES_MAX];
    uint32_t source_count, source;
    uint32_t silent, tried;

    struct lsm_hole hole;
    uint32_t table_id;
    uint32_t logged_id;         /* The table whose loss was logged last. */
    bool is_incomplete;         /* Some piece has got no sufficient patch. */
    bool may_complete;          /* An in-sync replica could not answer. */
    bool rescues;               /* RANGE-REPAIR-4 */
    bool has_restored;          /* Some patch had news, so a recount may succeed now. */
    uint64_t purge_position;    /* Patches may have omitted rows that were ceded up to here. */
    uint64_t generation;        /* The flush of the rescued rows. */
    struct buffer lower, upper; /* The piece. An insufficient patch shortens it. */
    struct lsm_loss loss;       /* That of all holes around the piece. */

    struct arena reply_arena;
    struct repair_rows reply;
    struct fragment_patching patching;

    struct arena request_arena;
    struct message *request; /* That of a peer, or NULL. */

    struct fragment_reindex reindex;
    uint32_t reindex_version, reindexed_id;
    uint64_t recount_from; /* The key spaces from this one on are due for a recount. */
    uint64_t recount_space, recount_survey_count;
};

void range_repair_open(struct shard *shard) {
    struct range_repair *repair = shard->range_repair =
        arena_new(&shard->rows_arena, struct range_repair);
    machine_open(&repair->machine, states, IDLE);
    machine_set_name(&repair->machine, "range repair", shard->id);
    repair->lower = repair->upper = buffer_of(&shard->rows_arena);
    arena_open(&repair->reply_arena, shard->store->options.source, 0);
    arena_open(&repair->request_arena, shard->store->options.source, 0);
}

void range_repair_close(struct shard *shard) {
    fragments_end_reindex(shard->fragments);
    arena_close(&shard->range_repair->reply_arena);
    arena_close(&shard->range_repair->request_arena);
}

bool range_repair_is_needed(const struct shard *shard) {
    return lsm_tree_is_damaged(shard->tree) || fragments_next_unsound(shard->fragments, 0) != 0;
}

static void repair_move(struct shard *shard, enum repair_state state) {
    machine_move(&shard->range_repair->machine, (uint8_t)state);
    shard->range_repair->since_us = shard->store->now_us;
    if (state != APPLYING) arena_close(&shard->range_repair->reply_arena);
}

static bool has_waited(const struct shard *shard, uint64_t wait_us) {
    return shard->store->now_us - shard->range_repair->since_us >=
           timeout_scaled(shard->store->options.timeout_scale, wait_us);
}

static bool has_rows(const struct shard *shard) {
    return backup_replica_follows_log(shard) && !shard->is_loading;
}

static bool has_stamped(const struct shard *shard, uint64_t position) {
    return shard->log.applied >= MAX(position, shard->log.restored) &&
           participant_has_stamped(shard, position);
}

static uint64_t reach_of(const struct shard *shard) {
    return MAX(shard->log.applied, shard->log.reach);
}

/* ---- the source ---- */

/* Returns the ownership version at which a patch is valid (RANGE-REPAIR-6). A patch with losses
 * promises the tombstones of deleted rows, but an unfinished purge has not written them all. There
 * is no request if the replica reads a patch for itself. */
static uint32_t patch_ownership_version(const struct shard *shard,
                                        const struct fragment_patch *patch) {
    const struct message *request = shard->range_repair->request;
    if (request == NULL || (patch->buckets != NULL && patch->loss.position != 0))
        return shard->ownership.version;
    return MAX(shard->ownership.version, request->header.map_version);
}

/* Returns a reply with the status OK, BUSY or NOT_CACHED. */
static struct repair_rows patch_read(struct shard *shard, const struct repair_read *read,
                                     uint32_t budget, struct arena *arena) {
    const struct shard_table *table = schema_find(&shard->schema, read->table_id);
    const struct message *request = shard->range_repair->request;
    /* Releases up to 0.11.0 send no version, and may miscount the rows that a patch omits. */
    const bool omits_stale_rows = request != NULL && request->header.map_version != 0 &&
                                  table != NULL && table->layout->is_movable &&
                                  move_has_stale_rows(shard);
    const struct bucket_set kept = move_kept_buckets(shard);
    struct fragment_patch patch = {
        .keys = {arena_copy(arena, read->lower), arena_copy(arena, read->upper)},
        .wanted = {.position = read->kept_after, .written = read->position},
        .buckets = omits_stale_rows ? &kept : NULL,
        /* A peer may have the versions that this replica cannot supply to itself. */
        .may_shorten = request != NULL,
        .history_start = shard->times.history_start};
    enum status status = STATUS_BUSY;
    if (table != NULL && has_stamped(shard, read->position)) /* RANGE-REPAIR-1 */
        status = fragment_read_patch(table->fragment, budget, arena, &patch);
    return (struct repair_rows){.table_id = read->table_id,
                                .position = read->position,
                                .kept_after = read->kept_after,
                                .lower = patch.keys.lower,
                                .upper = patch.keys.upper,
                                .status = status == STATUS_OK || status == STATUS_NOT_CACHED
                                              ? (uint8_t)status
                                              : STATUS_BUSY,
                                .reach = reach_of(shard),
                                .reach_term = shard_log_term(shard, reach_of(shard)),
                                .ownership_version = patch_ownership_version(shard, &patch),
                                .lost_position = patch.loss.position,
                                .lost_written = patch.loss.written,
                                .history_start = patch.history_start,
                                .complete_below = shard->horizon.complete_below,
                                .rows = patch.rows};
}

static enum status request_serve(struct shard *shard, uint32_t budget, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    const struct repair_rows reply =
        patch_read(shard, &repair->request->repair_read, budget, out->arena);
    if (reply.status == STATUS_NOT_CACHED) return STATUS_NOT_CACHED;
    shard_answer(shard, repair->request, MESSAGE_REPAIR_ROWS, out)->repair_rows = reply;
    repair->request = NULL;
    arena_close(&repair->request_arena);
    return STATUS_OK;
}

void range_repair_on_read(struct shard *shard, const struct message *message, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    const struct repair_read *read = &message->repair_read;
    if (repair->request != NULL || !has_rows(shard) ||
        !lsm_key_is_below(read->lower, read->upper) ||
        MAX(read->lower.size, read->upper.size) > ORDERED_KEY_BYTES_MAX) {
        shard_answer(shard, message, MESSAGE_REPAIR_ROWS, out)->repair_rows =
            (struct repair_rows){.table_id = read->table_id,
                                 .position = read->position,
                                 .kept_after = read->kept_after,
                                 .lower = arena_copy(out->arena, read->lower),
                                 .status = STATUS_BUSY};
        return;
    }
    repair->request = arena_new(&repair->request_arena, struct message);
    repair->request->header = message->header;
    repair->request->repair_read =
        (struct repair_read){read->table_id, read->position, read->kept_after,
                             arena_copy(&repair->request_arena, read->lower),
                             arena_copy(&repair->request_arena, read->upper)};
    range_repair_work(shard, out);
}

/* ---- holes and their pieces ---- */

static void round_begin(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    const struct cluster_configuration *configuration = shard->store->configuration;
    repair->sources[0] = shard->store->options.node;
    repair->source_count = 1;
    for (uint32_t i = 0; i < configuration->node_count && repair->source_count < GROUP_NODES_MAX;
         i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->is_live && node->group != 0 && node->group == shard->configured.group &&
            node->node != repair->sources[0])
            repair->sources[repair->source_count++] = node->node;
    }
    repair->silent = 0;
    repair->hole = (struct lsm_hole){0};
    repair->survey_count = lsm_survey_count(shard->tree);
    repair->revision = configuration->revision;
    if (repair->backoff_us == 0) repair->first_round_us = shard->store->now_us;
    repair->backoff_us = backoff_next(repair->backoff_us, BACKOFF_US_MIN, BACKOFF_US_MAX);
    repair_move(shard, CHOOSING);
}

static void piece_begin(struct shard *shard, struct slice lower) {
    struct range_repair *repair = shard->range_repair;
    buffer_replace(&repair->lower, lower);
    buffer_replace(&repair->upper, repair->hole.keys.upper);
    repair->tried = repair->silent;
    if ((repair->silent & BIT(repair->source)) != 0) repair->source = 0;
    repair_move(shard, READING);
}

static void hole_begin(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    repair->is_incomplete = repair->may_complete = repair->has_restored = false;
    repair->purge_position = 0;
    repair->source = 0;
    piece_begin(shard, repair->hole.keys.lower);
}

static void hole_choose(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    if (!lsm_hole_next(shard->tree, &repair->hole)) {
        repair_move(shard, IDLE);
        return;
    }
    const struct space_use use = fragments_find_space(shard->fragments, repair->hole.space);
    const struct shard_table *table = schema_peek(&shard->schema, use.table_id);
    if (table == NULL) return; /* The key space of a transaction ends with it. */
    if (use.index > 0) {
        if (fragment_index_health(table->fragment) == INDEXES_SOUND)
            fragment_want_reindex(table->fragment, INDEXES_STALE);
        return;
    }
    repair->table_id = use.table_id;
    repair->rescues = repair->hole.is_lost;
    hole_begin(shard);
}

static enum status hole_lose(struct shard *shard, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    if (fragments_await_flush(shard->fragments, &repair->generation) != STATUS_OK)
        return STATUS_NOT_CACHED;
    lsm_hole_set_lost(shard->tree, &repair->hole);
    repair->recount_from = 0;
    store_want_checkpoint(shard->store); /* It saves the rows that memory has supplied. */
    const char *text = arena_printf(
        out->arena,
        "no running replica of shard %u can read some rows of %s. See docs/operating/disks.md.",
        shard->id, shard_space_name(shard, repair->hole.space, out->arena));
    if (repair->table_id != repair->logged_id)
        effects_log(out, LOG_LEVEL_ERROR, slice_of_text(text));
    repair->logged_id = repair->table_id;
    repair_move(shard, CHOOSING);
    return STATUS_OK;
}

static void piece_end(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    if (!slice_equal(buffer_slice(&repair->upper), repair->hole.keys.upper)) {
        piece_begin(shard, buffer_slice(&repair->upper));
        return;
    }
    if (!repair->is_incomplete) {
        shard_past_note_repair(shard);
        lsm_hole_set_copied(shard->tree, &repair->hole, repair->purge_position);
        /* A peer may have needed this hole to fill one of its own. */
        repair->backoff_us = BACKOFF_US_MIN;
        repair->recount_from = repair->generation = 0;
    } else if (repair->hole.is_lost ? repair->has_restored : !repair->may_complete) {
        if (!repair->rescues) { /* RANGE-REPAIR-4 */
            repair->rescues = true;
            hole_begin(shard);
            return;
        }
        repair->generation = lsm_want_flush(shard->tree);
        repair_move(shard, FLUSHING);
        return;
    }
    repair_move(shard, CHOOSING);
}

static void source_advance(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    repair->tried |= (uint32_t)BIT(repair->source);
    repair->source = (uint32_t)__builtin_ctz(~repair->tried);
    if (repair->source < repair->source_count) {
        repair_move(shard, READING);
        return;
    }
    for (uint32_t i = 0; i < repair->source_count; i++)
        repair->may_complete |=
            (repair->silent & BIT(i)) != 0 &&
            (i == 0 || shard->store->now_us < repair->first_round_us + LEARNER_US ||
             configuration_replica_find(&shard->configured, repair->sources[i]) != NULL);
    repair->is_incomplete = true;
    repair->source = 0;
    piece_end(shard);
}

/* Does without the current source for the rest of the round. */
static void source_give_up(struct shard *shard) {
    shard->range_repair->silent |= (uint32_t)BIT(shard->range_repair->source);
    source_advance(shard);
}

/* ---- patches ---- */

static void patch_take(struct shard *shard, const struct repair_rows *reply) {
    struct range_repair *repair = shard->range_repair;
    struct arena *arena = &repair->reply_arena;
    const struct fragment_patch patch = {
        .keys = {buffer_slice(&repair->lower), arena_copy(arena, reply->upper)},
        .rows = arena_copy(arena, reply->rows),
        .wanted = repair->loss,
        .loss = {.position = reply->lost_position, .written = reply->lost_written}};
    const bool is_too_long =
        repair->upper.size > 0 && lsm_key_is_below(buffer_slice(&repair->upper), reply->upper);
    if (reply->status != STATUS_OK || is_too_long || !fragment_patch_is_valid(&patch) ||
        reply->reach < reply->position ||
        MAX(reply->history_start, reply->complete_below) > TIMESTAMP_MAX) {
        source_give_up(shard);
        return;
    }
    repair->reply = *reply;
    repair->reply.lower = repair->reply.upper = repair->reply.rows = SLICE_EMPTY;
    repair->patching = (struct fragment_patching){.hole = &repair->hole,
                                                  .patch = patch,
                                                  .resume = buffer_of(arena),
                                                  .rescues = repair->rescues,
                                                  .is_sufficient = true};
    repair_move(shard, APPLYING);
}

static enum status patch_request(struct shard *shard, uint32_t budget, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    struct lsm_interval keys = {arena_copy(out->arena, buffer_slice(&repair->lower)),
                                arena_copy(out->arena, buffer_slice(&repair->upper))};
    const struct shard_table *table = schema_peek(&shard->schema, repair->table_id);
    repair->loss = fragment_loss_of(table->fragment, &keys, NULL, out->arena);
    buffer_replace(&repair->upper, keys.upper);
    const struct repair_read read = {repair->table_id, repair->loss.written, repair->loss.position,
                                     keys.lower, keys.upper};
    if (repair->source > 0) {
        struct message *request = shard_message(shard, MESSAGE_REPAIR_READ,
                                                repair->sources[repair->source], shard->id, out);
        request->header.map_version = shard->ownership.version;
        request->repair_read = read;
        repair_move(shard, ASKING);
        return STATUS_OK;
    }
    const struct repair_rows reply = patch_read(shard, &read, budget, out->arena);
    if (reply.status == STATUS_NOT_CACHED) return STATUS_NOT_CACHED;
    patch_take(shard, &reply);
    return STATUS_OK;
}

static bool patch_is_due(const struct shard *shard) {
    const struct repair_rows *reply = &shard->range_repair->reply;
    return has_stamped(shard, reply->reach) && /* RANGE-REPAIR-2 */
           (shard->horizon.complete_below >= reply->complete_below ||
            has_waited(shard, HORIZON_US));
}

static enum status patch_apply(struct shard *shard, uint32_t budget, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    const struct repair_rows *reply = &repair->reply;
    if (reply->reach_term != shard_log_term(shard, reply->reach) ||
        reply->ownership_version != shard->ownership.version) {
        source_give_up(shard);
        return STATUS_OK;
    }
    if (fragments_await_room(shard->fragments, LSM_PRESSED) != STATUS_OK) return STATUS_NOT_CACHED;
    times_raise_history(&shard->times, reply->history_start);
    shard_past_note_repair(shard);
    if (shard->horizon.complete_below < reply->complete_below)
        times_raise_history(&shard->times, reply->complete_below);
    const struct shard_table *table = schema_find(&shard->schema, repair->table_id);
    /* Each replica purges by itself, so the source may have more or fewer stale rows (E4). */
    const bool may_purge = table->layout->is_movable && shard->ownership.is_logged;
    const struct bucket_set kept = move_kept_buckets(shard);
    if (may_purge && move_has_stale_rows(shard)) {
        fragment_want_reindex(table->fragment, INDEXES_STALE);
        if (repair->source > 0) repair->purge_position = MAX(repair->purge_position, reply->reach);
    }
    repair->patching.buckets = may_purge ? &kept : NULL;
    repair->patching.position = reach_of(shard);
    const enum status status =
        fragment_apply_patch(table->fragment, &repair->patching, budget, out->arena);
    repair->patching.buckets = NULL;
    repair->has_restored |= repair->patching.has_restored;
    if (status == STATUS_OK || status == STATUS_NOT_CACHED) return status;
    buffer_replace(&repair->upper, repair->patching.patch.keys.upper);
    if (status != STATUS_END)
        repair_move(shard, CHOOSING);
    else if (repair->patching.is_sufficient)
        piece_end(shard);
    else
        source_advance(shard);
    return STATUS_OK;
}

/* ---- reindexes ---- */

/* A recount reads a whole table, so it is repeated only after a round that has made progress. */
static void recount_begin(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    const uint64_t space = lsm_space_next_lost(shard->tree, repair->recount_from);
    if (space == 0 || fragments_await_flush(shard->fragments, &repair->generation) != STATUS_OK)
        return;
    repair->recount_space = space;
    repair->recount_from = space + 1;
    repair->recount_survey_count = lsm_survey_count(shard->tree);
    const struct shard_table *table =
        schema_peek(&shard->schema, fragments_find_space(shard->fragments, space).table_id);
    if (table != NULL && fragment_recount_begin(table->fragment, &repair->reindex))
        repair->reindex_version = table->version;
}

static void recount_end(struct shard *shard, enum status status) {
    struct range_repair *repair = shard->range_repair;
    if (status == STATUS_ABORTED || repair->recount_survey_count != lsm_survey_count(shard->tree))
        repair->recount_from = MIN(repair->recount_from, repair->recount_space);
    else if (status == STATUS_END)
        times_raise_history(&shard->times,
                            lsm_space_set_copied(shard->tree, repair->recount_space));
}

/* RANGE-REPAIR-5 */
static bool may_hide_stale_rows(const struct shard *shard) {
    return move_has_stale_rows(shard) && lsm_tree_has_filled_hole(shard->tree);
}

/* The tables take turns, because some may have to wait for ever. */
static void reindex_begin(struct shard *shard) {
    struct range_repair *repair = shard->range_repair;
    repair->reindexed_id = fragments_next_unsound(shard->fragments, repair->reindexed_id);
    if (repair->reindexed_id == 0)
        repair->reindexed_id = fragments_next_unsound(shard->fragments, 0);
    const struct shard_table *table = schema_peek(&shard->schema, repair->reindexed_id);
    if (table == NULL || (may_hide_stale_rows(shard) && !fragment_lacks_entries(table->fragment)))
        return;
    if (fragment_reindex_begin(table->fragment, &repair->reindex))
        repair->reindex_version = table->version;
}

static enum status reindex_continue(struct shard *shard, uint32_t budget) {
    struct range_repair *repair = shard->range_repair;
    const struct shard_table *table = schema_find(&shard->schema, repair->reindex.table_id);
    enum status status = STATUS_ABORTED;
    repair->reindex.keeps_counts = may_hide_stale_rows(shard);
    const struct bucket_set kept = move_kept_buckets(shard);
    repair->reindex.kept_buckets = move_has_stale_rows(shard) ? &kept : NULL;
    if (table != NULL && table->version == repair->reindex_version && table->backfill_index_id == 0)
        status = fragment_reindex_continue(table->fragment, budget);
    repair->reindex.kept_buckets = NULL;
    if (status == STATUS_OK || status == STATUS_NOT_CACHED) return status;
    if (repair->reindex.work != REINDEX_BUILDS) recount_end(shard, status);
    if (repair->reindex.work == REINDEX_BUILDS && status == STATUS_END)
        shard_past_note_repair(shard);
    fragments_end_reindex(shard->fragments);
    if (status == STATUS_END) reindex_begin(shard);
    return STATUS_OK;
}

/* ---- events ---- */

/* Returns the state of the round, after it has left a hole that is no longer current. */
static enum repair_state round_check(struct shard *shard) {
    const struct range_repair *repair = shard->range_repair;
    if (repair->machine.state >= READING && (!lsm_hole_is_current(shard->tree, &repair->hole) ||
                                             schema_peek(&shard->schema, repair->table_id) == NULL))
        repair_move(shard, CHOOSING);
    return repair->machine.state;
}

void range_repair_work(struct shard *shard, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    const enum repair_state state = round_check(shard);
    const bool round_goes_on =
        state == APPLYING ? patch_is_due(shard) : state != IDLE && state != ASKING;
    if (!round_goes_on && repair->request == NULL && repair->reindex.table_id == 0) return;
    if (!has_rows(shard) || shard_awaits_ticket(shard, repair->ticket)) return;
    const uint32_t budget = job_budget(shard, JOB_REPAIR, shard->store->even_rows / 2 + 1);
    if (budget == 0) return;
    enum status status = STATUS_OK;
    if (repair->request != NULL)
        status = request_serve(shard, budget, out);
    else if (!round_goes_on)
        status = reindex_continue(shard, budget);
    else if (state == CHOOSING)
        hole_choose(shard);
    else if (state == FLUSHING)
        status = hole_lose(shard, out);
    else
        status =
            state == READING ? patch_request(shard, budget, out) : patch_apply(shard, budget, out);
    if (status == STATUS_NOT_CACHED)
        repair->ticket = shard_take_ticket(shard);
    else
        job_continue(shard, JOB_REPAIR);
}

void range_repair_on_rows(struct shard *shard, const struct message *message, struct effects *out) {
    const struct range_repair *repair = shard->range_repair;
    const struct repair_rows *reply = &message->repair_rows;
    if (round_check(shard) == ASKING &&
        message->header.from_node == repair->sources[repair->source] &&
        reply->table_id == repair->table_id && reply->position == repair->loss.written &&
        reply->kept_after == repair->loss.position &&
        slice_equal(reply->lower, buffer_slice(&repair->lower))) /* RANGE-REPAIR-3 */
        patch_take(shard, reply);
    range_repair_work(shard, out);
}

void range_repair_on_beat(struct shard *shard, struct effects *out) {
    struct range_repair *repair = shard->range_repair;
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (configuration == NULL || !has_rows(shard)) return;
    const enum repair_state state = round_check(shard);
    if (state == IDLE && lsm_tree_is_damaged(shard->tree)) {
        if (repair->survey_count != lsm_survey_count(shard->tree) ||
            repair->revision != configuration->revision)
            repair->backoff_us = 0;
        if (shard->store->now_us >= repair->since_us + repair->backoff_us) round_begin(shard);
    } else if (state == ASKING
                   ? has_waited(shard, ANSWER_US)
                   : state == APPLYING && !patch_is_due(shard) && has_waited(shard, CATCH_UP_US)) {
        source_give_up(shard);
    }
    if (repair->reindex.table_id == 0) reindex_begin(shard);
    if (repair->reindex.table_id == 0 && state == IDLE) recount_begin(shard);
    range_repair_work(shard, out);
}
