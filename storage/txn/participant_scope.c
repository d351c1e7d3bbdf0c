/* participant_scope.c: checks a request against the buckets that the shard owns (E3).
 *
 * The scope of a request is the set of buckets that it is meant for (wire/bucket_move.h):
 *
 *     map_version is the shard's version    every bucket that is not hidden
 *     OWNERSHIP_UNSURE with a set           that set
 *     otherwise, keys that tell buckets     the buckets of those keys
 *     otherwise                             none; the request is refused
 *
 *   (PARTICIPANT-SCOPE-1) A request runs only if the shard owns its whole scope, and it neither
 *       sees nor locks a row outside. The check follows the counting of the request (X2), and is
 *       repeated whenever a waiting request runs again.
 *   (PARTICIPANT-SCOPE-2) A request for buckets that are moving here waits, and is refused only
 *       after ARRIVAL_US. Its sender knows of the move from the source, and has no other shard to
 *       ask.
 *   (PARTICIPANT-SCOPE-3) A backup checks against the log that it has applied, which may lack the
 *       latest move. It therefore answers BUSY instead of reporting a stale bucket map, and the SQL
 *       daemon asks the primary.
 */
#include "base/planted.h"
#include "row/format/shard_key.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/run.h"
#include "wire/pack.h"

#define ARRIVAL_US 100000

/* The fields that a read and a pushed-down UPDATE or DELETE (CHANGE) have in common. */
struct scan_request {
    struct slice positions, buckets;
    uint8_t position_kind, flags;
};

static struct scan_request scan_request_of(const struct message *message) {
    const struct read *read = &message->read;
    const struct change *change = &message->change;
    if (message->header.kind == MESSAGE_READ)
        return (struct scan_request){read->positions, read->buckets, read->position_kind,
                                     read->flags};
    return (struct scan_request){change->positions, change->buckets, change->position_kind,
                                 change->flags};
}

/* ---- refusing and holding ---- */

static struct run_end scope_refuse(struct run *run, enum status status) {
    struct shard *shard = run->shard;
    if (status == STATUS_OLD_MAP && shard_leads(shard))
        shard_refuse_old_map(shard, run->message, run->out);
    else /* a backup's ownership may be outdated, so BUSY sends the request to the primary */
        shard_refuse(shard, run->message, status == STATUS_OLD_MAP ? STATUS_BUSY : status,
                     run->out);
    return run_done();
}

/* Makes a request wait up to ARRIVAL_US for buckets that this shard is about to own. Its sender has
 * no other shard to try (PARTICIPANT-SCOPE-2). */
static struct run_end scope_await_arrival(struct run *run) {
    run->held_until_us = run_held_since_us(run) + ARRIVAL_US;
    bool may_wait = shard_leads(run->shard) && run->shard->store->now_us < run->held_until_us;
    return may_wait ? run_held() : scope_refuse(run, STATUS_OLD_MAP);
}

static bool run_has_version(const struct run *run) {
    return run->message->header.map_version == run->shard->ownership.version;
}

/* Returns whether the shard owns the buckets or is about to, as far as this request can tell. */
static bool scope_is_ours(const struct run *run, const struct bucket_set *scope) {
    const struct shard_ownership *ownership = &run->shard->ownership;
    if (PLANTED(SERVE_CEDED) && ownership->hint_count > 0) return true;
    if (run_has_version(run) && !bucket_set_overlaps(scope, &ownership->hidden)) return true;
    struct bucket_set ours = ownership_owned(run->shard);
    bucket_set_unite(&ours, &ownership->arriving);
    return bucket_set_contains(&ours, scope);
}

/* Returns whether the shard can serve the buckets in `scope` now. If not, it sets *end_out. */
static bool scope_admit(struct run *run, const struct bucket_set *scope, struct run_end *end_out) {
    const struct shard_ownership *ownership = &run->shard->ownership;
    if (!scope_is_ours(run, scope))
        *end_out = scope_refuse(run, STATUS_OLD_MAP);
    else if (bucket_set_overlaps(scope, &ownership->arriving) ||
             (run->txn != NULL && bucket_set_overlaps(scope, &ownership->unguarded)))
        *end_out = scope_await_arrival(run);
    else
        return true;
    return false;
}

/* ---- writes, and reservations of XA ids ---- */

/* Admits a request that locks all of its keys, and marks all their buckets as in use (E5). */
static bool scope_admit_keys(struct run *run, const struct bucket_set *scope,
                             struct run_end *end_out) {
    if (!scope_admit(run, scope, end_out)) return false;
    *end_out = run_held();
    return bucket_use_enter_all(run, scope);
}

bool scope_admit_write(struct run *run, const struct shard_table *table, struct run_end *end_out) {
    if (!table->layout->is_movable) return true;
    struct bucket_set scope = {0};
    struct reader ops = reader_of(run->message->write.ops);
    for (struct pack_op op; unpack_op(&ops, &op);)
        bucket_set_add(&scope, fragment_bucket_of(table->layout, op.key));
    return scope_admit_keys(run, &scope, end_out);
}

bool scope_admit_branch(struct run *run, struct run_end *end_out) {
    struct bucket_set scope = {0};
    bucket_set_add(&scope, key_bucket(run->message->branch.name));
    return scope_admit_keys(run, &scope, end_out);
}

/* ---- reads, and pushed-down UPDATE and DELETE ---- */

/* Adds the buckets of the request's keys to the set. Returns false if they cannot be computed. */
static bool scope_add_points(const struct run *run, const struct shard_table *table,
                             uint32_t ordinal, struct bucket_set *scope_io) {
    const struct scan_request request = scan_request_of(run->message);
    const struct fragment_schema *layout = table->layout;
    struct reader points = reader_of(request.positions);
    struct shard_search search;
    struct slice key;
    if (request.position_kind != POSITION_POINTS) return false;
    if (ordinal == 0) {
        while (unpack_point(&points, &key))
            bucket_set_add(scope_io, fragment_bucket_of(layout, key));
        return true;
    }
    /* A sender that trusts its bucket map may have broadcast secondary keys to all shards, so their
     * buckets need not be ours. */
    if (run->message->header.map_version != OWNERSHIP_UNSURE || layout->parts[ordinal] == NULL)
        return false;
    if (!shard_search_open(&search, layout->shard_key, layout->entries[ordinal], run->out->arena))
        return false;
    for (uint16_t bucket; unpack_point(&points, &key); bucket_set_add(scope_io, bucket))
        if (!shard_search_key(&search, key, &bucket)) return false;
    return true;
}

static struct bucket_set scope_of_version(const struct shard *shard) {
    struct bucket_set scope;
    memset(&scope, 0xff, sizeof scope);
    if (!PLANTED(SHOW_HIDDEN)) bucket_set_subtract(&scope, &shard->ownership.hidden);
    return scope;
}

static enum status scope_of_scan(const struct run *run, const struct shard_table *table,
                                 uint32_t ordinal, struct bucket_set *scope_out) {
    const struct slice named = scan_request_of(run->message).buckets;
    const bool is_unsure = run->message->header.map_version == OWNERSHIP_UNSURE;
    *scope_out = (struct bucket_set){0};
    if (is_unsure && named.size > 0) return bucket_set_decode(named, scope_out);
    if (run_has_version(run)) {
        *scope_out = scope_of_version(run->shard);
        return STATUS_OK;
    }
    if (scope_add_points(run, table, ordinal, scope_out)) return STATUS_OK;
    return is_unsure ? STATUS_INVALID : STATUS_OLD_MAP;
}

/* Returns whether the request may take range locks that would have to move with a bucket (E6).
 * Primary key lookups take them only by lock escalation, which blocks the move instead. */
static bool scan_locks_ranges(const struct run *run, uint32_t ordinal) {
    const struct scan_request request = scan_request_of(run->message);
    return run->txn != NULL && (request.flags & READ_LOCK_RANGES) != 0 &&
           (request.position_kind != POSITION_POINTS || ordinal != 0);
}

bool scope_admit_scan(struct run *run, const struct shard_table *table, uint32_t ordinal,
                      struct run_end *end_out) {
    if (!table->layout->is_movable) return true;
    struct bucket_set *scope = arena_new(run->out->arena, struct bucket_set);
    enum status status = scope_of_scan(run, table, ordinal, scope);
    if (PLANTED(LONG_READ_CEDED) && status == STATUS_OLD_MAP && run->request != NULL &&
        run->request->progress != NULL) {
        *scope = ownership_owned(run->shard);
        status = STATUS_OK;
    }
    if (status != STATUS_OK) {
        *end_out = scope_refuse(run, status);
        return false;
    }
    bool shows_hidden = run_has_version(run) && PLANTED(SHOW_HIDDEN);
    if (!shows_hidden && !scope_admit(run, scope, end_out)) return false;
    *end_out = run_held();
    if (scan_locks_ranges(run, ordinal) && !bucket_use_enter_ranges(run, scope)) return false;
    /* A non-locking read need not compute each row's bucket if it may see all stored rows. */
    bool sees_all = run_has_version(run) && bucket_set_is_empty(&run->shard->ownership.hidden);
    if (run->txn != NULL || !sees_all) run->scope = scope;
    return true;
}

void scope_filter_batch(const struct run *run, const struct shard_table *table,
                        struct fragment_batch *batch_io) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < batch_io->row_count; i++)
        if (bucket_set_has(run->scope, fragment_bucket_of(table->layout, batch_io->rows[i].key)))
            batch_io->rows[kept++] = batch_io->rows[i];
    batch_io->row_count = kept;
}
