/* past.c: takes the restore points, and answers the requests about them (H1, H4, H5).
 *
 *     a commit asks for its floor --1 s--> point --1 s--> point --> idle until the oldest expires
 *
 * The second point catches a commit with its floor before the first, and its timestamp after it.
 * A point has the time of the last floor before it. So it also serves all moments between the last
 * commit and itself, and a quiet cluster reads its past exactly.
 */
#include <stdlib.h>

#include "base/planted.h"
#include "row/table/dictionary_table.h"
#include "storage/system/private.h"
#include "storage/system/stored_dictionary.h"
#include "wire/past_level.h"

#define POINT_US        1000000
#define IDLE_US         60000000
#define USED_US         5000000 /* A SQL daemon reports the point that it reads within this time. */
#define PAUSE_US        5000000
#define HOLD_US_MAX     600000000
#define DROP_US_MAX     60000000
#define RELEASE_SOON_US 10000
/* A dropped table keeps its slot and its definition in memory, so their number is limited. */
#define DROPPED_TABLES_MAX       4096u
#define MEMORY_PER_DROPPED_TABLE (256 * KIB)

static bool is_supported(const struct shard *shard) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration != NULL && past_level_has_history(configuration->format_level);
}

static bool is_ready(const struct shard *shard) {
    return system_is_serving(shard) && is_supported(shard) && shard_dictionary_is_readable(shard);
}

static uint64_t window_us_of(struct shard *shard, struct effects *out) {
    const struct slice value = shard_dictionary_value(shard, DICTIONARY_KEY_PAST_WINDOW, out);
    const bool is_set = value.size >= PAST_WINDOW_OFFSET + sizeof(uint64_t);
    return 1000000 * (is_set ? load_le64(value.data + PAST_WINDOW_OFFSET) : PAST_WINDOW_S_DEFAULT);
}

static uint32_t dictionary_version_of(struct shard *shard, struct effects *out) {
    struct reader counters = reader_of(shard_dictionary_value(shard, DICTIONARY_KEY_COUNTERS, out));
    return reader_u32(&counters);
}

static bool is_on(struct shard *shard, struct effects *out) {
    return is_ready(shard) && shard->store->now_us >= shard->system->past.paused_until_us &&
           window_us_of(shard, out) != 0;
}

/* ---- holds (PAST-2) ---- */

static void holds_review(struct shard *shard) {
    struct system_past *past = &shard->system->past;
    for (uint32_t i = past->hold_count; i-- > 0;) {
        const struct past_hold *hold = &past->holds[i];
        const bool is_over = hold->position != 0
                                 ? hold->position <= shard->log.applied
                                 : shard->store->now_us >= hold->since_us + HOLD_US_MAX ||
                                       !horizon_has_daemon(shard->system, hold->incarnation);
        if (is_over) past->holds[i] = past->holds[--past->hold_count];
    }
}

static struct past_hold *hold_find(struct system_past *past, uint64_t timestamp) {
    for (uint32_t i = 0; i < past->hold_count; i++)
        if (past->holds[i].position == 0 && past->holds[i].point.timestamp == timestamp)
            return &past->holds[i];
    return NULL;
}

bool past_awaits_commit(const struct system_past *past) {
    for (uint32_t i = 0; i < past->hold_count; i++)
        if (past->holds[i].position == 0) return !PLANTED(EQUAL_FLOORS_AFTER_RISK);
    return false;
}

/* Takes a snapshot and holds it. Returns NULL if fewer than spare_count other holds would fit. */
static struct past_hold *hold_take(struct shard *shard, uint32_t spare_count, struct effects *out) {
    struct system_past *past = &shard->system->past;
    holds_review(shard);
    if (past->hold_count + spare_count >= PAST_HOLDS_MAX ||
        past->point_count + 2 * (past->hold_count + spare_count + 1) > PAST_POINTS_MAX)
        return NULL;
    const uint64_t timestamp = clock_snapshot(shard, out);
    if (timestamp == 0) return NULL;
    struct past_hold *hold = &past->holds[past->hold_count++];
    *hold = (struct past_hold){.point = {.timestamp = timestamp,
                                         .time_us = past->commit_us + shard->store->wall_offset_us,
                                         .version = dictionary_version_of(shard, out)},
                               .since_us = shard->store->now_us};
    return hold;
}

/* ---- records ---- */

/* Logs the additions of a record, together with all removals that are due. It also removes the
 * points below `below`, including those that are on their way. Returns false if it has to wait. */
static bool record_log(struct shard *shard, struct record_past change, uint64_t below,
                       struct effects *out) {
    struct system_past *past = &shard->system->past;
    const uint64_t window_us = window_us_of(shard, out);
    below = window_us == 0 ? UINT64_MAX : MAX(below, shard->store->timestamp_floor + 1);
    past_thin(shard, window_us, below, &change, out->arena);
    const bool is_rolled_back =
        past->serial <= shard->store->timestamp_floor && shard->store->timestamp_floor != 0;
    if (change.points.size + change.removed.size + change.forgotten.size == 0 && !change.erases &&
        !is_rolled_back)
        return true;
    change.serial = clock_snapshot(shard, out);
    if (change.serial == 0) return false;
    past->position =
        replica_append(shard, &(struct record){.kind = RECORD_PAST, .past = change}, out);
    return true;
}

/* Logs a held point. `record` may have further points and a change. */
static bool hold_log(struct shard *shard, struct past_hold *hold, struct record_past record,
                     struct effects *out) {
    struct system_past *past = &shard->system->past;
    struct buffer points = buffer_of(out->arena);
    past_point_pack(&points, &hold->point);
    buffer_append(&points, record.points);
    record.points = buffer_slice(&points);
    if (!record_log(shard, record, 0, out)) {
        *hold = past->holds[--past->hold_count];
        return false;
    }
    hold->position = past->position;
    return true;
}

/* The list of each replica is the only memory of a point, so one that is on its way could outlive
 * the removal. The caller therefore repeats this until it returns true. */
static bool points_remove(struct shard *shard, struct record_past record, uint64_t below,
                          struct effects *out) {
    struct system_past *past = &shard->system->past;
    bool is_complete = true;
    holds_review(shard);
    for (uint32_t i = past->hold_count; i-- > 0;) {
        if (past->holds[i].point.timestamp >= below) continue;
        if (past->holds[i].position != 0)
            is_complete = false;
        else
            past->holds[i] = past->holds[--past->hold_count];
    }
    past_note_commit(shard); /* The present may have lost its point. */
    return record_log(shard, record, below, out) && is_complete;
}

void past_on_applied(struct shard *shard) {
    struct system_past *past = &shard->system->past;
    past->release_us = MIN(past->release_us, shard->store->now_us + RELEASE_SOON_US);
    horizon_want_again(shard);
}

/* ---- periodic points ---- */

void past_take_over(struct shard *shard) {
    struct system_past *past = &shard->system->past;
    past->hold_count = 0;
    past->position = past->paused_until_us = 0;
    past->due_us = past->release_us =
        is_supported(shard) ? shard->store->now_us + POINT_US : UINT64_MAX;
    past_note_commit(shard);
}

void past_note_commit(struct shard *shard) {
    struct system_past *past = &shard->system->past;
    past->commit_us = shard->store->now_us;
    if (!is_supported(shard)) return;
    past->owed_count = 2;
    past->due_us = MIN(past->due_us, past->commit_us + POINT_US);
}

static void points_on_due(struct shard *shard, struct effects *out) {
    struct system_past *past = &shard->system->past;
    const uint64_t now_us = shard->store->now_us;
    past->due_us = now_us + POINT_US;
    if (!is_supported(shard) || shard_dictionary_is_missing(shard)) past->due_us = UINT64_MAX;
    if (!is_ready(shard) || now_us < past->paused_until_us || shard->log.fed < shard->log.appended)
        return;
    const uint64_t window_us = window_us_of(shard, out);
    struct past_hold *hold =
        past->owed_count > 0 && window_us != 0 ? hold_take(shard, 1, out) : NULL;
    if (hold != NULL) {
        past->owed_count -= hold_log(shard, hold, (struct record_past){0}, out);
        return;
    }
    if (!record_log(shard, (struct record_past){0}, 0, out) ||
        (past->owed_count > 0 && window_us != 0))
        return;
    holds_review(shard);
    const bool can_expire = past->point_count > 1 || past->hold_count > 0;
    past->due_us = can_expire
                       ? now_us + MAX(MIN(window_us / 8, (uint64_t)IDLE_US), (uint64_t)POINT_US)
                       : UINT64_MAX;
}

/* ---- dropped tables (H5) ---- */

static uint32_t dropped_count_max(const struct shard *shard) {
    const struct store_options *options = &shard->store->options;
    const uint64_t slot_count = options->table_count == 0 ? FRAGMENTS_MAX : options->table_count;
    return (uint32_t)MIN(MIN(options->memory_bytes / MEMORY_PER_DROPPED_TABLE, slot_count / 32),
                         (uint64_t)DROPPED_TABLES_MAX);
}

void past_before_drop(struct shard *shard, struct effects *out) {
    struct system_past *past = &shard->system->past;
    if (!is_supported(shard)) return;
    past->release_us = MIN(past->release_us, shard->store->now_us + RELEASE_SOON_US);
    past->drop_until_us = shard->store->now_us + DROP_US_MAX;
    past->drop_follows = dictionary_version_of(shard, out);
    struct past_hold *hold = is_on(shard, out) ? hold_take(shard, 0, out) : NULL;
    if (hold == NULL) return;
    hold->point.precedes_drop = true;
    (void)hold_log(shard, hold, (struct record_past){0}, out);
}

static void release_on_due(struct shard *shard, struct effects *out) {
    struct system_past *past = &shard->system->past;
    const bool is_changing =
        shard->store->now_us < past->drop_until_us &&
        (!is_ready(shard) || dictionary_version_of(shard, out) <= past->drop_follows);
    past->release_us = shard->store->now_us + (is_changing ? RELEASE_SOON_US : POINT_US);
    if (!is_supported(shard) || shard_dictionary_is_missing(shard)) past->release_us = UINT64_MAX;
    if (!is_ready(shard)) return;
    struct buffer ids = buffer_of(out->arena);
    if (shard_dictionary_drops(shard, 1, &ids, out) == 0) {
        if (!is_changing) past->release_us = UINT64_MAX;
        return;
    }
    const uint32_t version = past->point_count > 0 && !PLANTED(RELEASE_DROPS_EARLY)
                                 ? past->points[0].point.version
                                 : dictionary_version_of(shard, out);
    shard_message(shard, MESSAGE_PAST_RELEASE, shard->store->leader.node, 0, out)->past_release =
        (struct past_release){version, dropped_count_max(shard)};
}

void past_on_deadline(struct shard *shard, struct effects *out) {
    if (shard->store->now_us >= shard->system->past.due_us) points_on_due(shard, out);
    if (shard->store->now_us >= shard->system->past.release_us) release_on_due(shard, out);
}

/* ---- publishing (H2) ---- */

void past_publish(struct shard *shard, struct horizon *news_io) {
    struct system_past *past = &shard->system->past;
    if (!is_supported(shard) && past->serial == 0) return;
    holds_review(shard);
    news_io->past_serial = past->serial;
    news_io->points_below = news_io->complete_below;
    for (uint32_t i = 0; i < past->hold_count && !PLANTED(PUBLISH_PAST_HOLD); i++)
        news_io->points_below = MIN(news_io->points_below, past->holds[i].point.timestamp);
}

static int id_compare(const void *a, const void *b) {
    return (load_le32(a) > load_le32(b)) - (load_le32(a) < load_le32(b));
}

struct slice past_encode(struct shard *shard, struct effects *out) {
    const struct system_past *past = &shard->system->past;
    struct buffer list = buffer_of(out->arena);
    buffer_append_le64(&list, past->erased);
    buffer_append_sized(&list, past_pack_points(past, out->arena));
    const size_t ids_at = list.size;
    if (past->point_count > 0 && shard_dictionary_is_readable(shard))
        (void)shard_dictionary_drops(shard, DROPPED_TABLES_MAX, &list, out);
    qsort(list.data + ids_at, (list.size - ids_at) / sizeof(uint32_t), sizeof(uint32_t),
          id_compare);
    return buffer_slice(&list);
}

void past_on_trim(struct shard *shard, const struct message *message, struct effects *out) {
    struct system_past *past = &shard->system->past;
    if (!is_ready(shard)) return;
    if (message->past_trim.below == UINT64_MAX)
        past->paused_until_us = shard->store->now_us + PAUSE_US;
    if (past->position <= shard->log.applied)
        (void)points_remove(shard, (struct record_past){0}, message->past_trim.below, out);
}

/* ---- requests ---- */

static struct slice point_packed(const struct past_point *point, struct arena *arena) {
    struct buffer packed = buffer_of(arena);
    past_point_pack(&packed, point);
    return buffer_slice(&packed);
}

static enum status on_find(struct shard *shard, uint64_t time_us, struct past_reply *reply,
                           struct effects *out) {
    struct system_past *past = &shard->system->past;
    if (time_us < reply->oldest_us) return STATUS_OUT_OF_RANGE;
    uint32_t at = past->point_count - 1;
    while (past->points[at].point.time_us > time_us) at--;
    past->points[at].used_until_us = shard->store->now_us + USED_US;
    reply->points = point_packed(&past->points[at].point, out->arena);
    return STATUS_OK;
}

static enum status on_query(struct shard *shard, const struct past_request *request,
                            struct past_reply *reply, struct effects *out) {
    const struct system_past *past = &shard->system->past;
    reply->position =
        request->position != 0 ? MIN(request->position, past->position) : past->position;
    if (reply->position > shard->log.applied) return STATUS_BUSY;
    const uint64_t window_us = window_us_of(shard, out), now_us = past_now_us(shard);
    if (window_us == 0 || past->point_count == 0 ||
        past->points[0].point.timestamp <= shard->store->timestamp_floor)
        return STATUS_NOT_FOUND;
    reply->oldest_us = MAX(past->points[0].point.time_us, now_us - MIN(now_us, window_us));
    if (request->op == PAST_FIND) return on_find(shard, request->time_us, reply, out);
    struct buffer changes = buffer_of(out->arena);
    for (uint32_t i = 0; i < past->change_count; i++) past_change_pack(&changes, &past->changes[i]);
    reply->points = past_pack_points(past, out->arena);
    reply->changes = buffer_slice(&changes);
    return STATUS_OK;
}

static enum status on_begin(struct shard *shard, const struct message *message,
                            struct past_reply *reply, struct effects *out) {
    struct past_hold *hold = is_on(shard, out) ? hold_take(shard, 2, out) : NULL;
    if (hold == NULL) return STATUS_NOT_FOUND;
    hold->incarnation = message->header.from_incarnation;
    struct past_point point = hold->point;
    point.time_us = store_wall_us(shard->store);
    reply->points = point_packed(&point, out->arena);
    const bool is_taken = message->past_request.op == PAST_BEGIN_COMMIT ||
                          hold_log(shard, hold, (struct record_past){0}, out);
    return is_taken ? STATUS_OK : STATUS_NOT_FOUND;
}

/* Gives a schema change its points. A long one may have lost the first, and takes an older one. */
static struct past_hold *ddl_end(struct shard *shard, struct past_change *change,
                                 struct effects *out) {
    struct system_past *past = &shard->system->past;
    const uint32_t at = past_place(past, change->before + 1);
    bool is_on_its_way = false;
    for (uint32_t i = 0; i < past->hold_count; i++)
        is_on_its_way |= past->holds[i].point.timestamp == change->before;
    if (!is_on_its_way && at == 0) return NULL;
    if (!is_on_its_way) {
        change->before = past->points[at - 1].point.timestamp;
        past->points[at - 1].used_until_us = shard->store->now_us + POINT_US;
    }
    struct past_hold *hold = hold_take(shard, 2, out);
    if (hold != NULL) change->after = hold->point.timestamp;
    return hold;
}

static enum status on_end(struct shard *shard, const struct past_request *request,
                          struct effects *out) {
    struct system_past *past = &shard->system->past;
    struct past_hold *hold = hold_find(past, request->timestamp);
    struct reader reader = reader_of(request->change);
    struct past_change change;
    struct record_past record = {0};
    if (!past_change_unpack(&reader, &change) || change.detail.size == 0 ||
        change.detail.size > PAST_DETAIL_BYTES_MAX || change.after > shard->system->clock.counter ||
        !is_on(shard, out)) {
        if (hold != NULL) *hold = past->holds[--past->hold_count];
        horizon_want_again(shard);
        return STATUS_OK;
    }
    change.id = 0;
    change.before = request->timestamp;
    if (change.after == 0) hold = ddl_end(shard, &change, out);
    if (hold == NULL) return STATUS_NOT_FOUND;
    /* The record's serial moves the counter past the commit, so later floors are above it. */
    const struct past_point after = {change.after, store_wall_us(shard->store), hold->point.version,
                                     false};
    struct buffer packed = buffer_of(out->arena);
    past_change_pack(&packed, &change);
    record.points = point_packed(&after, out->arena);
    record.changes = buffer_slice(&packed);
    return hold_log(shard, hold, record, out) ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status on_erase(struct shard *shard, uint64_t time_us, struct effects *out) {
    const struct system_past *past = &shard->system->past;
    uint64_t below = 0;
    for (uint32_t i = 0; i < past->point_count; i++)
        if (past->points[i].point.time_us < time_us) below = past->points[i].point.timestamp + 1;
    for (uint32_t i = 0; i < past->hold_count; i++)
        if (past->holds[i].point.time_us < time_us)
            below = MAX(below, past->holds[i].point.timestamp + 1);
    return points_remove(shard, (struct record_past){.erases = 1}, below, out) ? STATUS_OK
                                                                               : STATUS_BUSY;
}

static enum status request_run(struct shard *shard, const struct message *message,
                               struct past_reply *reply, struct effects *out) {
    const struct past_request *request = &message->past_request;
    if (!is_ready(shard)) return is_supported(shard) ? STATUS_BUSY : STATUS_NOT_FOUND;
    switch ((enum past_op)request->op) {
    case PAST_FIND:
    case PAST_LIST: return on_query(shard, request, reply, out);
    case PAST_BEGIN_COMMIT:
    case PAST_BEGIN_DDL: return on_begin(shard, message, reply, out);
    case PAST_END: return on_end(shard, request, out);
    case PAST_ERASE: return on_erase(shard, request->time_us, out);
    }
    return STATUS_INVALID;
}

void past_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    struct past_reply reply = {0};
    reply.status = (uint8_t)request_run(shard, message, &reply, out);
    struct message answer;
    shard_answer_open(shard, message, MESSAGE_PAST_REPLY, &answer);
    answer.past_reply = reply;
    /* The points of a replaced primary never reach the list, so only a query needs the check. */
    const bool is_query =
        message->past_request.op == PAST_FIND || message->past_request.op == PAST_LIST;
    leader_check_answer(shard, &answer, is_query ? ANSWER_UNDER_LEASE : ANSWER_NOW, out);
}
