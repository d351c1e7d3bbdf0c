/* fetcher.c: follows the logs of all shards. fetcher.h has the invariants.
 *
 * One follower for each shard has at most one LOG_FETCH and one LOG_COVER under way:
 *
 *     a timestamp is wanted --> the system shard takes a snapshot --> the others cover it
 *     a cover's position is reached by the fetches --> the shard's bound is that snapshot
 *
 * A follower normally reads from the primary. A primary that was built by a copy lacks the older
 * log, so the follower then tries the other in-sync replicas in turn.
 */
#include "binlog/stream/fetcher.h"

#include "base/backoff.h"
#include "base/deadline.h"
#include "base/grow.h"
#include "wire/pack.h"

/* The wait after a refusal, and between two looks at a full window. */
#define RETRY_US 5000
/* The wait for a reply that its sender does not hold back. */
#define REPLY_US 100000
/* That wait doubles with each repetition of a fetch, at most this often. A reply has at least one
 * record, which may be very large, and every repetition makes the shard send it once more. */
#define REPLY_US_MAX (64 * REPLY_US)
/* How long missing records may still be on a replica that is out of sync. */
#define MISSING_US      30000000
#define FETCH_BYTES_MIN (4 * KIB)

struct request_slot {
    uint16_t node; /* The receiver of the unanswered request, or 0 if there is none. */
    uint64_t id;
    uint64_t at_us; /* When that request was sent, or else when the next one may be. */
    uint32_t doubling_count;
};

/* The search for records that the primary no longer has. */
struct search {
    /* The place of the asked backup in the in-sync set, from 1. It is 0 for the primary. */
    uint8_t replica;
    uint8_t missing_count; /* The replicas that have answered NOT_FOUND in this pass. */
    uint32_t durable_term;
    uint64_t durable_position;
    uint64_t since_us; /* When the next record was first missed, or 0. */
};

struct follower {
    struct deadline timer;
    struct merger_shard *shard;
    uint32_t term, version; /* The shard's state in the configuration that was seen last. */
    struct request_slot fetch, cover;
    struct search search;
    /* A cover whose position has not been reached yet. The snapshot is 0 if there is none. */
    uint64_t promised_snapshot, promised_position;
    /* The first positions after the checkpoint that is being written, and after the durable one. */
    uint64_t saved_position, released_position;
};

struct fetcher {
    struct fetcher_options options;
    struct arena fetcher_arena; /* It holds this struct and the followers. */
    struct follower **followers;
    uint32_t follower_count, follower_capacity;
    struct follower **by_shard;
    struct deadline_heap timers;
    uint64_t binlog_id, revision, request_id;
    uint64_t snapshot; /* The newest one from the system shard. */
    /* A snapshot that was requested after a shard was last seen to retire, or 0 (FETCHER-4). */
    uint64_t fresh_snapshot;
    uint64_t wanted;
    uint64_t release_us; /* When the next LOG_RELEASE is due. */
    uint64_t now_us;
    bool has_input; /* The merger has got something since it has last advanced. */
    struct fetcher_unsaved unsaved;
    struct stream_failure failure;
};

struct fetcher *fetcher_open(const struct fetcher_options *options) {
    struct arena arena;
    arena_open(&arena, options->source, 0);
    struct fetcher *fetcher = arena_new(&arena, struct fetcher);
    fetcher->by_shard = arena_array(&arena, struct follower *, SHARDS_TOTAL_MAX + 1);
    fetcher->options = *options;
    fetcher->fetcher_arena = arena;
    fetcher->binlog_id = binlog_files_configuration(options->files)->binlog.generation;
    /* The upper half of a request's id tells its reply from those for another stream. */
    fetcher->request_id = fetcher->binlog_id << 32;
    fetcher->release_us = DEADLINE_NEVER;
    deadline_open(&fetcher->timers, options->source);
    return fetcher;
}

void fetcher_close(struct fetcher *fetcher) {
    deadline_close(&fetcher->timers);
    struct arena arena = fetcher->fetcher_arena;
    arena_close(&arena);
}

struct stream_failure fetcher_failure(const struct fetcher *fetcher) {
    return fetcher->failure;
}
uint64_t fetcher_fresh_snapshot(const struct fetcher *fetcher) { return fetcher->fresh_snapshot; }
struct fetcher_unsaved fetcher_unsaved(const struct fetcher *fetcher) {
    return fetcher->unsaved;
}

static void fetcher_fail(struct fetcher *fetcher, const struct follower *follower,
                         const char *reason) {
    if (fetcher->failure.reason != NULL) return;
    fetcher->failure.reason =
        arena_printf(&fetcher->fetcher_arena, "shard %u, after position %llu of its log: %s",
                     follower->shard->id, (unsigned long long)follower->shard->position, reason);
}

static void follower_wake(struct fetcher *fetcher, struct follower *follower) {
    deadline_arm(&fetcher->timers, &follower->timer, 0);
}

static const struct configuration_shard *follower_placement(const struct fetcher *fetcher,
                                                            const struct follower *follower) {
    return configuration_shard_find(binlog_files_configuration(fetcher->options.files),
                                    follower->shard->id);
}

/* Returns the position to fetch next. It is 0 for the record that turns the binlog on. */
static uint64_t shard_next_position(const struct merger_shard *shard) {
    return shard->position == 0 ? 0 : shard->position + 1;
}

/* ---- requests ---- */

static struct message *request_send(struct fetcher *fetcher, const struct follower *follower,
                                    struct request_slot *slot, enum message_kind kind) {
    struct message *message = binlog_files_message(fetcher->options.files, kind, slot->node);
    fetcher->request_id = fetcher->binlog_id << 32 | (uint32_t)(fetcher->request_id + 1);
    slot->id = message->header.request_id = fetcher->request_id;
    slot->at_us = fetcher->now_us;
    message->header.shard = follower->shard->id;
    return message;
}

/* Moves the search to the next backup, or back to the primary after the last one. */
static void search_advance(struct search *search, const struct configuration_shard *placed) {
    do search->replica++;
    while (search->replica <= placed->replica_count &&
           placed->replicas[search->replica - 1].node == placed->primary);
    if (search->replica > placed->replica_count) search->replica = 0;
}

static bool follower_has_room(const struct fetcher *fetcher, const struct follower *follower) {
    const struct merger_progress progress = merger_progress(fetcher->options.merger);
    if (!binlog_spills_have_room(fetcher->options.files)) return false;
    if (progress.held_bytes <= fetcher->options.window_bytes) return true;
    return progress.passed == progress.closed && follower->shard->bound <= progress.bound_min;
}

/* Sends a fetch if one is due, and returns when to look again. */
static uint64_t follower_fetch(struct fetcher *fetcher, struct follower *follower,
                               const struct configuration_shard *placed) {
    struct request_slot *fetch = &follower->fetch;
    struct search *search = &follower->search;
    /* A primary holds a fetch only while it has no further record. */
    const bool is_behind = follower->promised_snapshot != 0 || search->replica != 0;
    const uint64_t wait_us = (is_behind ? 0 : LOG_FEED_WAIT_US) +
                             backoff_at(fetch->doubling_count, REPLY_US, REPLY_US_MAX);
    const uint64_t due_us = fetch->at_us + (fetch->node != 0 ? wait_us : 0);
    if (due_us > fetcher->now_us) return due_us;
    if (!follower_has_room(fetcher, follower)) return fetcher->now_us + RETRY_US; /* FETCHER-3 */
    if (fetch->node != 0 && search->replica != 0) search_advance(search, placed);
    if (fetch->node != 0) fetch->doubling_count++;
    fetch->node =
        search->replica == 0 ? placed->primary : placed->replicas[search->replica - 1].node;
    const uint64_t share_bytes = fetcher->options.window_bytes / fetcher->follower_count;
    struct message *message = request_send(fetcher, follower, fetch, MESSAGE_LOG_FETCH);
    message->log_fetch = (struct log_fetch){
        .binlog_id = fetcher->binlog_id,
        .position = shard_next_position(follower->shard),
        .bytes_max = (uint32_t)MIN(MAX(share_bytes, FETCH_BYTES_MIN), (uint64_t)LOG_FEED_BYTES_MAX),
        .durable_position = search->replica == 0 ? 0 : search->durable_position,
        .durable_term = search->replica == 0 ? 0 : search->durable_term};
    return fetcher->now_us + wait_us;
}

/* Sends a cover if one is due, and returns when to look again (FETCHER-2). */
static uint64_t follower_cover(struct fetcher *fetcher, struct follower *follower,
                               const struct configuration_shard *placed) {
    struct request_slot *cover = &follower->cover;
    const bool is_system = follower->shard->id == SHARD_SYSTEM;
    const bool is_needed = is_system ? fetcher->snapshot < fetcher->wanted
                                     : follower->shard->bound < fetcher->snapshot;
    if (!is_needed || follower->promised_snapshot != 0) return DEADLINE_NEVER;
    const uint64_t due_us = cover->at_us + (cover->node != 0 ? REPLY_US : 0);
    if (due_us > fetcher->now_us) return due_us;
    cover->node = placed->primary;
    request_send(fetcher, follower, cover, MESSAGE_LOG_COVER)->log_cover =
        (struct log_cover){fetcher->binlog_id, is_system ? 0 : fetcher->snapshot};
    return fetcher->now_us + REPLY_US;
}

/* A follower without a primary sleeps until the configuration changes. */
static void follower_drive(struct fetcher *fetcher, struct follower *follower) {
    const struct configuration_shard *placed = follower_placement(fetcher, follower);
    if (follower->shard->is_finished || placed == NULL || placed->primary == 0) return;
    uint64_t fetch_us = follower_fetch(fetcher, follower, placed);
    deadline_arm(&fetcher->timers, &follower->timer,
                 deadline_min(fetch_us, follower_cover(fetcher, follower, placed)));
}

/* ---- replies ---- */

static void follower_keep_promise(struct follower *follower) {
    if (follower->shard->position < follower->promised_position) return;
    merger_cover(follower->shard, follower->promised_snapshot);
    follower->promised_snapshot = follower->promised_position = 0;
}

static void on_covered(struct fetcher *fetcher, struct follower *follower,
                       const struct message *message) {
    const struct log_covered *covered = &message->log_covered;
    const bool is_system = follower->shard->id == SHARD_SYSTEM;
    struct request_slot *cover = &follower->cover;
    if (cover->node != 0 && cover->id == message->header.request_id) {
        cover->node = 0;
        if (covered->status != STATUS_OK) cover->at_us = fetcher->now_us + RETRY_US;
        if (covered->status == STATUS_OK && is_system) cover->at_us += FETCHER_ROUND_US;
        if (covered->status == STATUS_OK && is_system && fetcher->fresh_snapshot == 0)
            fetcher->fresh_snapshot = covered->snapshot;
    }
    if (covered->status != STATUS_OK || follower->promised_snapshot != 0) return;
    follower->promised_snapshot = covered->snapshot;
    follower->promised_position = covered->position;
    follower_keep_promise(follower);
    /* The wait for a fetch begins anew now that records are expected. */
    if (follower->promised_snapshot != 0 && follower->fetch.node != 0)
        follower->fetch.at_us = fetcher->now_us;
    if (!is_system || covered->snapshot <= fetcher->snapshot) return;
    fetcher->snapshot = covered->snapshot;
    for (uint32_t i = 0; i < fetcher->follower_count; i++)
        follower_wake(fetcher, fetcher->followers[i]);
}

static bool record_is_next(const struct fetcher *fetcher, const struct merger_shard *shard,
                           const struct record *record) {
    if (record->shard != shard->id || record_is_local(record)) return false;
    if (shard->position != 0) return record->position == shard->position + 1;
    return record->kind == RECORD_BINLOG && record->binlog.step == BINLOG_STEP_ON &&
           record->binlog.binlog_id == fetcher->binlog_id;
}

/* Gives the merger the records of a reply that it does not have yet (FETCHER-1). Returns whether it
 * then has all of them. */
static bool follower_take(struct fetcher *fetcher, struct follower *follower,
                          struct slice records) {
    struct merger_shard *shard = follower->shard;
    struct slice bytes;
    struct record record;
    enum status status;
    while ((status = record_next(&records, &bytes, &record)) == STATUS_OK) {
        if (record.position <= shard->position) continue;
        if (!record_is_next(fetcher, shard, &record)) return false;
        /* The stream has ended, and the configuration that says so is on its way. */
        if (record.kind == RECORD_BINLOG && (record.binlog.binlog_id != fetcher->binlog_id ||
                                             record.binlog.step == BINLOG_STEP_OFF))
            return false;
        status = merger_take(fetcher->options.merger, shard, &record);
        if (status != STATUS_OK) break;
        fetcher->unsaved.bytes += bytes.size;
        follower->search.since_us = 0;
    }
    fetcher->failure.is_defect = status != STATUS_END && status != STATUS_NOT_FOUND;
    if (status == STATUS_NOT_FOUND)
        fetcher_fail(fetcher, follower, "it has ceded buckets to a shard that has retired since");
    else if (status == STATUS_WRONG_ORDER)
        fetcher_fail(fetcher, follower, "a transaction commits at a timestamp that was closed");
    else if (status != STATUS_END)
        fetcher_fail(fetcher, follower, "a record is damaged, or contradicts an earlier one");
    return status == STATUS_END;
}

static uint32_t group_size(const struct cluster_configuration *configuration, uint16_t group) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < configuration->node_count; i++)
        count += configuration->nodes[i].group == group;
    return count;
}

static void follower_on_missing(struct fetcher *fetcher, struct follower *follower,
                                const struct log_records *reply) {
    const struct configuration_shard *placed = follower_placement(fetcher, follower);
    struct search *search = &follower->search;
    if (placed == NULL) return;
    if (search->since_us == 0) search->since_us = fetcher->now_us;
    if (search->replica == 0)
        *search = (struct search){.durable_term = reply->durable_term,
                                  .durable_position = reply->durable_position,
                                  .since_us = search->since_us};
    search->missing_count++;
    search_advance(search, placed);
    if (search->replica != 0) return;
    follower->fetch.at_us = fetcher->now_us + REPLY_US;
    const struct cluster_configuration *all = binlog_files_configuration(fetcher->options.files);
    const bool may_return = placed->replica_count < group_size(all, placed->group) &&
                            fetcher->now_us < search->since_us + MISSING_US;
    if (search->missing_count >= placed->replica_count && !may_return)
        fetcher_fail(fetcher, follower, "no replica has the following records any more");
}

static void on_records(struct fetcher *fetcher, struct follower *follower,
                       const struct message *message) {
    const struct log_records *reply = &message->log_records;
    struct request_slot *fetch = &follower->fetch;
    const bool is_whole =
        reply->status == STATUS_OK && follower_take(fetcher, follower, reply->records);
    follower_keep_promise(follower);
    if (fetch->node == 0 || fetch->id != message->header.request_id) return;
    *fetch = (struct request_slot){.at_us = fetcher->now_us};
    if (is_whole && reply->is_final) {
        merger_finish_shard(fetcher->options.merger, follower->shard);
        fetcher->unsaved.has_finished_shard = true;
    } else if (reply->status == STATUS_NOT_FOUND) {
        follower_on_missing(fetcher, follower, reply);
    } else if (!is_whole) {
        const struct configuration_shard *placed = follower_placement(fetcher, follower);
        if (reply->status == STATUS_END || placed == NULL) follower->search.replica = 0;
        if (follower->search.replica != 0) search_advance(&follower->search, placed);
        fetch->at_us += RETRY_US;
    }
}

/* Repeats the requests that a broken connection may have lost. */
static void on_peer(struct fetcher *fetcher, const struct peer *peer) {
    if (peer->peer_state != PEER_OPEN || !node_is_storage(peer->node)) return;
    for (uint32_t i = 0; i < fetcher->follower_count; i++) {
        struct follower *follower = fetcher->followers[i];
        if (follower->fetch.node != peer->node && follower->cover.node != peer->node) continue;
        follower->fetch = follower->cover = (struct request_slot){0};
        follower_wake(fetcher, follower);
    }
}

/* ---- the set of shards ---- */

static bool fetcher_is_founding(const struct fetcher *fetcher) {
    return binlog_files_phase(fetcher->options.files) == BINLOG_FILES_EMPTY;
}

/* Handles a shard that has retired before the fetcher had read its log to the end (FETCHER-4). */
static void follower_on_retired(struct fetcher *fetcher, struct follower *follower) {
    if (fetcher_is_founding(fetcher)) {
        fetcher->fresh_snapshot = 0;
        fetcher->by_shard[SHARD_SYSTEM]->cover.node = 0;
    } else if (follower->shard->is_owner) {
        fetcher_fail(fetcher, follower, "the shard has retired");
    } else {
        follower->shard->is_missed = true;
    }
    merger_finish_shard(fetcher->options.merger, follower->shard);
    fetcher->has_input = true;
}

static void fetcher_on_configuration(struct fetcher *fetcher,
                                     const struct cluster_configuration *configuration) {
    fetcher->revision = configuration->revision;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *placed = &configuration->shards[i];
        struct merger_shard *shard = merger_add_shard(fetcher->options.merger, placed->shard);
        shard->is_owner |= fetcher_is_founding(fetcher) && !placed->is_loading;
    }
    for (uint32_t i = 0; i < fetcher->follower_count; i++) {
        struct follower *follower = fetcher->followers[i];
        const struct configuration_shard *placed = follower_placement(fetcher, follower);
        if (placed == NULL) continue;
        if (placed->term == follower->term && placed->version == follower->version) continue;
        follower->term = placed->term;
        follower->version = placed->version;
        follower->fetch = follower->cover = (struct request_slot){0};
        follower->search = (struct search){.since_us = follower->search.since_us};
        follower_wake(fetcher, follower);
    }
}

static void follower_open(struct fetcher *fetcher, struct merger_shard *shard) {
    struct follower *follower = arena_new(&fetcher->fetcher_arena, struct follower);
    follower->shard = shard;
    const struct configuration_shard *placed = follower_placement(fetcher, follower);
    follower->term = placed == NULL ? 0 : placed->term;
    follower->version = placed == NULL ? 0 : placed->version;
    fetcher->followers = (struct follower **)array_grow(
        &fetcher->fetcher_arena, (void *)fetcher->followers, fetcher->follower_count,
        &fetcher->follower_capacity, sizeof(void *));
    fetcher->followers[fetcher->follower_count++] = fetcher->by_shard[shard->id] = follower;
    follower_wake(fetcher, follower);
}

/* Gives a follower to each shard that the configuration or a log has named. */
static void fetcher_update_shards(struct fetcher *fetcher) {
    const struct cluster_configuration *configuration =
        binlog_files_configuration(fetcher->options.files);
    const bool is_new = configuration->revision != fetcher->revision;
    const uint32_t first = is_new ? 0 : fetcher->follower_count;
    if (is_new) fetcher_on_configuration(fetcher, configuration);
    struct merger_shard *shard;
    while ((shard = merger_shard_at(fetcher->options.merger, fetcher->follower_count)) != NULL)
        follower_open(fetcher, shard);
    for (uint32_t i = first; i < fetcher->follower_count; i++) {
        shard = fetcher->followers[i]->shard;
        if (!shard->is_finished && configuration_shard_is_retired(configuration, shard->id))
            follower_on_retired(fetcher, fetcher->followers[i]);
    }
}

void fetcher_on_message(struct fetcher *fetcher, const struct message *message, uint64_t now_us) {
    const struct message_header *header = &message->header;
    fetcher->now_us = now_us;
    if (header->kind == MESSAGE_PEER) on_peer(fetcher, &message->peer);
    if (header->kind != MESSAGE_LOG_RECORDS && header->kind != MESSAGE_LOG_COVERED) return;
    if (header->request_id >> 32 != fetcher->binlog_id || header->shard > SHARDS_TOTAL_MAX) return;
    struct follower *follower = fetcher->by_shard[header->shard];
    if (follower == NULL || follower->shard->is_finished || fetcher->failure.reason != NULL) return;
    if (header->kind == MESSAGE_LOG_RECORDS)
        on_records(fetcher, follower, message);
    else
        on_covered(fetcher, follower, message);
    fetcher->has_input = true;
    follower_wake(fetcher, follower);
}

/* ---- releasing the logs ---- */

void fetcher_on_saved(struct fetcher *fetcher) {
    fetcher_update_shards(fetcher);
    fetcher->unsaved = (struct fetcher_unsaved){0};
    for (uint32_t i = 0; i < fetcher->follower_count; i++) {
        const struct merger_shard *shard = fetcher->followers[i]->shard;
        fetcher->followers[i]->saved_position =
            shard->is_finished ? LOG_FEED_FINISHED : shard_next_position(shard);
    }
}

void fetcher_on_durable(struct fetcher *fetcher) {
    for (uint32_t i = 0; i < fetcher->follower_count; i++)
        fetcher->followers[i]->released_position = fetcher->followers[i]->saved_position;
    fetcher->release_us = 0;
}

/* Lists the released positions of one node group's shards. */
static struct slice group_positions(const struct fetcher *fetcher,
                                    const struct cluster_configuration *configuration,
                                    uint16_t group, struct arena *arena) {
    struct buffer positions = buffer_of(arena);
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        if (configuration->shards[i].group != group) continue;
        const struct follower *follower = fetcher->by_shard[configuration->shards[i].shard];
        if (follower->released_position == 0) continue;
        pack_u16(&positions, follower->shard->id);
        pack_u64(&positions, follower->released_position);
    }
    return buffer_slice(&positions);
}

static uint16_t other_member(const struct binlog_state *binlog, uint16_t own) {
    for (uint32_t i = 0; i < binlog->member_count; i++)
        if (binlog->members[i].node != own) return binlog->members[i].node;
    return 0;
}

/* Each storage node gets only the positions of its group, so that the bytes do not grow with the
 * square of the cluster (N6). */
static void fetcher_release(struct fetcher *fetcher, struct effects *out) {
    const struct cluster_configuration *configuration =
        binlog_files_configuration(fetcher->options.files);
    fetcher->release_us = fetcher->now_us + LOG_FEED_RELEASE_US;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role != ROLE_STORAGE || !node->is_live || node->group == 0) continue;
        struct message *message =
            binlog_files_message(fetcher->options.files, MESSAGE_LOG_RELEASE, node->node);
        message->log_release = (struct log_release){
            fetcher->binlog_id, other_member(&configuration->binlog, message->header.from_node),
            group_positions(fetcher, configuration, node->group, out->arena)};
    }
}

void fetcher_advance(struct fetcher *fetcher) {
    if (fetcher->has_input) merger_advance(fetcher->options.merger);
    fetcher->has_input = false;
}

void fetcher_drive(struct fetcher *fetcher, uint64_t wanted, uint64_t now_us, struct effects *out) {
    fetcher->now_us = now_us;
    fetcher_update_shards(fetcher);
    /* While the window is full, an idle shard must not keep the lowest bound (FETCHER-3). */
    if (merger_progress(fetcher->options.merger).held_bytes > fetcher->options.window_bytes)
        wanted = UINT64_MAX;
    if (fetcher->fresh_snapshot == 0) wanted = UINT64_MAX;
    struct follower *system = fetcher->by_shard[SHARD_SYSTEM];
    if (wanted != fetcher->wanted && system != NULL) follower_wake(fetcher, system);
    fetcher->wanted = wanted;
    struct deadline *timer;
    while ((timer = deadline_pop(&fetcher->timers, now_us)) != NULL)
        follower_drive(fetcher, CONTAINER_OF(timer, struct follower, timer));
    if (fetcher->has_input) effects_deadline(out, now_us);
    if (fetcher->release_us <= now_us) fetcher_release(fetcher, out);
    effects_deadline(out,
                     deadline_min(deadline_earliest_us(&fetcher->timers), fetcher->release_us));
}
