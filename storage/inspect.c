/* inspect.c: consistency checks of the in-memory tables, for tests and the simulator.
 *
 * A fragment (the rows of one table in one shard) is verified in both directions. Every row must be
 * reachable through the hash index and through every ordered index, and every index entry must lead
 * to a row with a version that has the entry's key. The engine's running counts are compared with
 * the counts of the walk.
 */
#include "storage/inspect.h"

#include "base/hash.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/leader_lease.h"
#include "storage/replica/loan.h"
#include "storage/replica/replica.h"
#include "storage/rows/fragment_private.h"
#include "storage/shard/hand_over.h"
#include "storage/txn/carry.h"
#include "storage/txn/chain.h"
#include "storage/txn/follower_read.h"
#include "storage/txn/run.h"

static struct inspect_version inspect_version_of(const struct version *version) {
    struct inspect_version seen = {.is_pending = version_is_pending(version),
                                   .is_tombstone = version_is_tombstone(version),
                                   .row = version_row(version)};
    if (seen.is_pending) {
        seen.writer = version_writer(version);
        seen.statement = version_statement(version);
    } else {
        seen.timestamp = version_timestamp(version);
        seen.position = version_position(version);
    }
    CHECK(!seen.is_tombstone || seen.row.size == 0);
    return seen;
}

bool inspect_row_next(const struct fragment *fragment, struct slice after,
                      struct inspect_row *row_out) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    struct ordered_point point =
        ordered_point_of(after, after.size == 0 ? ORDERED_BEFORE : ORDERED_AFTER);
    struct ordered_cursor cursor;
    if (!ordered_seek_right(&fragment->indexes[0].tree, &point, &cursor)) return false;
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, ordered_row(&cursor));
    row_out->key = row_key(anchor);
    row_out->version_count = 0;
    for (uint32_t at = anchor->newest; at != MEMORY_NONE;) {
        const struct version *version = version_at(memory, at);
        if (row_out->version_count < INSPECT_VERSIONS_MAX)
            row_out->versions[row_out->version_count] = inspect_version_of(version);
        row_out->version_count++;
        at = version_older(version);
    }
    CHECK(row_out->version_count > 0);
    return true;
}

/* Returns the row's newest committed version, or NULL if the row is absent or deleted. */
static const struct version *committed_version(const struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t at = row == MEMORY_NONE ? MEMORY_NONE : row_at(memory, row)->newest;
    while (at != MEMORY_NONE && version_is_pending(version_at(memory, at)))
        at = version_older(version_at(memory, at));
    return version_is_absent_row(memory, at) ? NULL : version_at(memory, at);
}

uint64_t inspect_dropped_bytes(const struct fragment *fragment, struct arena *scratch) {
    const struct memory *memory = fragment_memory(fragment);
    uint64_t total = 0;
    struct ordered_cursor cursor;
    bool more = ordered_seek_first(&fragment->indexes[0].tree, &cursor);
    for (; more; more = ordered_next(&cursor)) {
        const struct slice key = row_key(row_at(memory, ordered_row(&cursor)));
        const struct version *committed = committed_version(fragment, ordered_row(&cursor));
        if (committed == NULL) continue;
        const struct slice stored = version_row(committed);
        const struct arena_mark mark = arena_mark(scratch);
        size_t kept = row_without_dropped(fragment, key, stored, scratch).size;
        arena_release(scratch, &mark);
        total += row_bytes_needed(key.size, stored.size);
        total -= kept == 0 ? 0 : row_bytes_needed(key.size, kept);
    }
    return total;
}

/* ---- verification of one fragment ---- */

struct verify {
    const struct fragment *fragment;
    struct arena *scratch;
    uint64_t row_count, live_count, committed_count, row_bytes;
};

/* CHECKs that two adjacent versions of a row are in the right order (VERSION-1, VERSION-2). */
static void verify_neighbours(const struct version *newer, const struct version *older) {
    if (version_is_pending(older)) {
        CHECK(version_is_pending(newer));
        CHECK(version_writer(newer) == version_writer(older));
        CHECK(version_statement(newer) > version_statement(older));
    } else if (!version_is_pending(newer)) {
        CHECK(version_precedes(older, version_timestamp(newer), version_position(newer)));
    }
}

/* CHECKs that an inverted index has an entry for each key of the version, and that each entry leads
 * to the row. */
static void verify_keys(const struct verify *verify, uint32_t index, uint32_t row,
                        const struct version *version) {
    struct buffer entry = buffer_of(verify->scratch);
    struct slice primary = row_key(row_at(fragment_memory(verify->fragment), row));
    struct inverted_keys keys = inverted_keys_of(verify->fragment, index, version);
    struct slice key;
    while (inverted_keys_next(&keys, &key)) {
        inverted_entry(key, primary, &entry);
        CHECK(ordered_index_find(&verify->fragment->indexes[index].tree, buffer_slice(&entry)) ==
              row);
    }
}

/* CHECKs the index entries of one version. A version with VERSION_SAME_KEYS must really have the
 * keys of the next older version (FRAGMENT-INDEX-1). */
static void verify_entries(const struct verify *verify, uint32_t row,
                           const struct version *version) {
    const struct fragment *fragment = verify->fragment;
    const struct memory *memory = fragment_memory(fragment);
    bool says_same = (version_flags_of(version) & VERSION_SAME_KEYS) != 0;
    if (version_is_tombstone(version)) CHECK(!says_same);
    for (uint32_t i = 1; i < fragment->index_count && !version_is_tombstone(version); i++) {
        bool is_public = fragment->schema->definition->indexes[i].state == INDEX_PUBLIC;
        if (!is_public) continue;
        if (index_is_inverted(fragment, i)) {
            verify_keys(verify, i, row, version);
            const struct version *older =
                says_same ? version_at(memory, version_older(version)) : version;
            CHECK(inverted_is_same(fragment, i, version, older));
            continue;
        }
        struct buffer key = buffer_of(verify->scratch);
        fragment_entry_key(fragment, i, version_row(version), &key);
        CHECK(ordered_index_find(&fragment->indexes[i].tree, buffer_slice(&key)) == row);
        if (!says_same) continue;
        const struct version *older = version_at(memory, version_older(version));
        CHECK(!version_is_tombstone(older));
        CHECK(fragment_entry_matches(fragment, i, version_row(older), buffer_slice(&key),
                                     verify->scratch));
    }
}

static void verify_row(struct verify *verify, uint32_t row) {
    const struct memory *memory = fragment_memory(verify->fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    const struct version *newer = NULL;
    CHECK(anchor->newest != MEMORY_NONE);
    CHECK(hash_index_find(&verify->fragment->hash, row_key(anchor), hash_bytes(row_key(anchor))) ==
          row);
    verify->row_count++;
    verify->row_bytes += row_allocation_bytes(anchor);
    if (row_live(verify->fragment, row)) verify->live_count++;
    verify->committed_count +=
        !anchor_is_part(anchor) && committed_version(verify->fragment, row) != NULL;
    bool inline_used = false;
    for (uint32_t at = anchor->newest; at != MEMORY_NONE;) {
        const struct version *version = version_at(memory, at);
        if (newer != NULL) verify_neighbours(newer, version);
        if (!anchor_is_part(anchor)) verify_entries(verify, row, version);
        if (row_has_inline(anchor, row, at))
            inline_used = true;
        else
            verify->row_bytes += memory_class_bytes(version_bytes(version));
        newer = version;
        at = version_older(version);
    }
    CHECK(inline_used == ((anchor->inline_units & ROW_INLINE_USED) != 0));
    arena_reset(verify->scratch);
}

/* Returns whether some version of the entry's row has the entry's key (FRAGMENT-1). */
static bool entry_has_version(const struct verify *verify, uint32_t index,
                              const struct ordered_cursor *cursor) {
    const struct memory *memory = fragment_memory(verify->fragment);
    uint32_t at = row_at(memory, ordered_row(cursor))->newest;
    CHECK(at != MEMORY_NONE);
    while (at != MEMORY_NONE) {
        const struct version *version = version_at(memory, at);
        at = version_older(version);
        if (version_is_tombstone(version)) continue;
        struct buffer key = buffer_of(verify->scratch);
        if (index_is_inverted(verify->fragment, index)) {
            ordered_key(cursor, &key);
            if (inverted_has_entry(verify->fragment, index, version_row(version),
                                   buffer_slice(&key)))
                return true;
            continue;
        }
        fragment_entry_key(verify->fragment, index, version_row(version), &key);
        if (ordered_key_equals(cursor, buffer_slice(&key))) return true;
    }
    return false;
}

static void verify_index(const struct verify *verify, uint32_t index) {
    const struct fragment_index *at = &verify->fragment->indexes[index];
    struct ordered_cursor cursor;
    CHECK(at->id == verify->fragment->schema->definition->indexes[index].id);
    ordered_index_verify(&at->tree);
    for (bool more = ordered_seek_first(&at->tree, &cursor); more; more = ordered_next(&cursor)) {
        CHECK(entry_has_version(verify, index, &cursor));
        arena_reset(verify->scratch);
    }
}

void inspect_fragment_verify(const struct fragment *fragment, struct arena *scratch) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    struct verify verify = {.fragment = fragment, .scratch = scratch};
    const struct ordered_index *primary = &fragment->indexes[0].tree;
    struct ordered_cursor cursor;
    ordered_index_verify(primary);
    for (bool more = ordered_seek_first(primary, &cursor); more; more = ordered_next(&cursor)) {
        const struct row_anchor *anchor = row_at(fragment_memory(fragment), ordered_row(&cursor));
        CHECK(ordered_key_equals(&cursor, row_key(anchor)));
        verify_row(&verify, ordered_row(&cursor));
    }
    CHECK(verify.row_count == fragment->hash.entry_count);
    /* The duplicates of a failed bulk load count as cold rows (FRAGMENT-BULK-3). */
    const bool is_only_loaded = fragment->bulk_number > 0 && fragment->changed_at == 0 &&
                                fragment->residency != RESIDENCY_BULK;
    const uint64_t cold_count = fragment_has_cold_rows(fragment) || is_only_loaded
                                    ? fragment->stored_count - verify.committed_count
                                    : 0;
    CHECK(verify.live_count + cold_count == fragment->row_count);
    CHECK(cold_count == fragment->cold_count);
    CHECK(verify.row_bytes == fragment->row_bytes);
    for (uint32_t i = 1; i < fragment->index_count; i++) verify_index(&verify, i);
}

/* ---- garbage ---- */

static void garbage_count_row(const struct fragments *fragments, uint32_t row,
                              struct inspect_garbage *garbage) {
    bool has_committed = false;
    uint32_t at = row_at(fragments->memory, row)->newest;
    CHECK(at != MEMORY_NONE);
    while (at != MEMORY_NONE) {
        const struct version *version = version_at(fragments->memory, at);
        at = version_older(version);
        if (version_is_pending(version)) garbage->pending_count++;
        if (version_is_pending(version)) continue;
        if (has_committed) garbage->version_count++;
        if (has_committed) garbage->version_bytes += version_bytes(version);
        has_committed = true;
    }
}

struct inspect_garbage inspect_garbage_of(const struct fragments *fragments) {
    struct inspect_garbage garbage = {.entry_count = fragments->garbage.entry_count};
    CHECK(fragments->memory != NULL);
    for (uint32_t i = 0; i < fragments->place_count; i++) {
        const struct fragment *fragment = fragment_at(fragments, fragments->places[i].slot);
        struct ordered_cursor cursor;
        bool more = ordered_seek_first(&fragment->indexes[0].tree, &cursor);
        for (; more; more = ordered_next(&cursor))
            garbage_count_row(fragments, ordered_row(&cursor), &garbage);
    }
    /* The engine's count of garbage bytes may be larger, because it also includes the tables that
     * are being dropped. */
    CHECK(garbage.version_bytes <= fragments->garbage.bytes);
    return garbage;
}

/* ---- a shard's replica ---- */

/* Estimates the garbage that waits for no snapshot. */
static uint64_t unneeded_bytes(const struct garbage *garbage) {
    const uint64_t held_count = garbage->parked_count - garbage->unflushed.count;
    if (held_count == 0) return garbage->bytes;
    return garbage->bytes - garbage->bytes * held_count / garbage->entry_count;
}

bool inspect_store(const struct store *store, struct inspect_store *store_out) {
    if (!store->common.is_recovered) return false;
    *store_out =
        (struct inspect_store){.now_us = store->common.now_us,
                               .touched = store->common.memory.touch_count,
                               .memory_bytes = store->common.options.memory_bytes,
                               .buffered_bytes = lsm_disk_usage(store->common.lsm).buffered_bytes,
                               .limit_bytes = memory_limit_bytes(&store->common.memory),
                               .charged_bytes = store->common.accounts.bytes,
                               .past_serial = store->common.past.serial,
                               .points_below = store->common.past.points.below,
                               .points = store->common.past.points.timestamps,
                               .point_count = store->common.past.points.count,
                               .used_bytes = store->common.memory.used_bytes};
    for (uint32_t i = 0; i < store->shard_count; i++) {
        store_out->garbage_bytes += unneeded_bytes(&store->shards[i]->fragments->garbage);
        store_out->cold_reads += fragments_cache_totals(store->shards[i]->fragments).miss_count;
        store_out->examined += store->shards[i]->fragments->examined_count;
        store_out->backup_reads += follower_read_count(store->shards[i]);
        store_out->pieces_read += store->shards[i]->replication->gap_count;
        store_out->commits_held += store->shards[i]->replication->hold_count;
    }
    return true;
}

uint64_t inspect_ahead_bytes(const struct store *store) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < store->shard_count; i++)
        bytes += store->shards[i]->chains->ahead_bytes;
    return bytes;
}

uint64_t inspect_shard_set(const struct store *store) {
    uint64_t shards = 0;
    for (uint32_t i = 0; i < store->shard_count; i++) shards |= BIT(store->shards[i]->id % 64);
    return shards;
}

bool inspect_is_in_sync(const struct store *store) {
    for (uint32_t i = 0; i < store->shard_count; i++)
        if (store->shards[i]->role.state < SHARD_BACKUP) return false;
    return store->shard_count > 0;
}

uint64_t inspect_position_sum(const struct store *store, enum inspect_position which) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard_log *log = &store->shards[i]->log;
        sum += which == INSPECT_APPENDED ? log->appended : log->applied;
    }
    return sum;
}

enum inspect_copy inspect_copy_of(const struct store *store) {
    static const enum inspect_copy seen[] = {
        [COPY_COMPLETE] = INSPECT_NONE,     [COPY_DISCARDING] = INSPECT_NONE,
        [COPY_EMPTY] = INSPECT_NONE,        [COPY_RECEIVING] = INSPECT_TAKING,
        [COPY_FETCHING] = INSPECT_TAKING,   [COPY_LOADING] = INSPECT_FILLING,
        [COPY_REPLAYING] = INSPECT_FILLING, [COPY_CHECKPOINTING] = INSPECT_KEEPING};
    enum inspect_copy furthest = INSPECT_NONE;
    for (uint32_t i = 0; i < store->shard_count; i++)
        furthest = MAX(furthest, seen[backup_replica_copy_stage(store->shards[i])]);
    return furthest;
}

_Static_assert(INSPECT_HAND_OVER_LAST == HAND_OVER_RETURNING, "the last state");

struct inspect_hand_over inspect_hand_over_of(const struct store *store) {
    struct inspect_hand_over seen = {0};
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct hand_over_attempt *attempt = store->shards[i]->hand_over;
        if (attempt->machine.state >= HAND_OVER_SETTLING)
            seen.paused_us = MAX(seen.paused_us, store->common.now_us - attempt->paused_us);
        seen.has_restored_outdated |= carried_was_outdated(store->shards[i]);
        if (attempt->machine.state <= seen.state) continue;
        seen.state = attempt->machine.state;
        seen.successor = attempt->successor.node;
    }
    return seen;
}

static bool shard_is_whole(const struct shard *shard) {
    return backup_replica_is_complete(shard) ||
           backup_replica_copy_stage(shard) == COPY_CHECKPOINTING;
}

/* Counts the in-sync replicas, except those that this replica has asked the controller to
 * remove. */
static uint32_t staying_count(const struct shard *shard) {
    uint32_t count = shard->configured.replica_count;
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        const struct replica_peer *peer = &shard->replication->peers[i];
        const struct configuration_replica *replica =
            configuration_replica_find(&shard->configured, peer->node);
        count -= peer->machine.state == REPLICA_LEAVING && replica != NULL &&
                 replica->incarnation == peer->incarnation;
    }
    return count;
}

bool inspect_shard_at(const struct store *store, uint32_t place, struct arena *scratch,
                      struct inspect_shard *shard_out) {
    if (!store->common.is_recovered || place >= store->shard_count) return false;
    struct shard *shard = store->shards[place];
    const struct fragments *fragments = shard->fragments;
    CHECK(fragments != NULL);
    *shard_out = (struct inspect_shard){.shard = shard->id,
                                        .term = shard->term,
                                        .is_primary = shard_is_primary(shard),
                                        .leads = shard_leads(shard),
                                        .is_whole = shard_is_whole(shard),
                                        .applied = shard->log.applied,
                                        .appended = shard->log.appended,
                                        .schema_work_count = shard->schema.work_count,
                                        .transaction_count = shard->participants->pool.count,
                                        .lock_count = lock_count(shard->locks),
                                        .garbage_bytes = fragments_garbage_bytes(fragments),
                                        .in_sync_count = staying_count(shard)};
    (void)participant_prepared(shard, scratch, &shard_out->undecided_count);
    if (shard_is_primary(shard)) shard_out->required = replica_required(shard);
    for (uint32_t i = 0; i < fragments->place_count; i++) {
        const struct fragment *fragment = fragment_at(fragments, fragments->places[i].slot);
        /* Skip dropped tables. As a side effect, schema_find reloads a table definition that was
         * evicted from memory, which the checks below need. */
        if (schema_find(&shard->schema, fragment->table_id) == NULL) continue;
        inspect_fragment_verify(fragment, scratch);
        shard_out->dropped_bytes += inspect_dropped_bytes(fragment, scratch);
    }
    return true;
}

const struct fragment *inspect_fragment_of(const struct store *store, uint16_t shard,
                                           uint32_t table_id) {
    for (uint32_t i = 0; store->common.is_recovered && i < store->shard_count; i++) {
        if (store->shards[i]->id != shard) continue;
        const struct shard_table *table = schema_find(&store->shards[i]->schema, table_id);
        return table == NULL ? NULL : table->fragment;
    }
    return NULL;
}

/* ---- buckets ---- */

bool inspect_lease_at(const struct store *store, uint32_t place, struct inspect_lease *lease_out) {
    if (!store->common.is_recovered || place >= store->shard_count) return false;
    const struct shard *shard = store->shards[place];
    *lease_out = (struct inspect_lease){
        .shard = shard->id,
        .term = shard->term - !shard_leads(shard), /* A backup's lease is of an earlier term. */
        .has_confirmed_term = shard_leads(shard) && shard->log.confirmed >= shard->term_position,
        .until_us = shard->lease->until_us,
        .loan_until_us = shard->loans->term == shard->term ? shard->loans->until_us : 0,
        .confirmed_position = shard->log.confirmed,
        .matched_position = shard->following->matched};
    return true;
}

bool inspect_buckets_at(const struct store *store, uint32_t place,
                        struct inspect_buckets *buckets_out) {
    if (!store->common.is_recovered || place >= store->shard_count) return false;
    const struct shard *shard = store->shards[place];
    const struct shard_ownership *ownership = &shard->ownership;
    *buckets_out =
        (struct inspect_buckets){.shard = shard->id,
                                 .version = ownership->version,
                                 .is_primary = shard_is_primary(shard),
                                 .is_in_sync = shard->role.state >= SHARD_BACKUP,
                                 .is_moving = ownership->quiet_version != ownership->version,
                                 .max_read_timestamp = shard->times.max_read_timestamp,
                                 .owned = &ownership->owned,
                                 .arriving = &ownership->arriving};
    return true;
}

static bool outcomes_have_live_commit(const struct outcomes *outcomes) {
    const struct outcome_daemon *daemon;
    for (uint64_t cursor = 0; (daemon = outcome_daemon_next(outcomes, &cursor)) != NULL;) {
        LIST_EACH(link, &daemon->outcomes) {
            const struct outcome_entry *entry = CONTAINER_OF(link, struct outcome_entry, link);
            if (entry->kind == OUTCOME_KIND_COMMITTED && !outcome_is_over(outcomes, entry->id))
                return true;
        }
    }
    return false;
}

const char *inspect_retired_need(const struct store *store, uint16_t shard_id) {
    const struct shard *shard = store->common.is_recovered ? store_shard(store, shard_id) : NULL;
    if (shard == NULL || !shard_is_primary(shard)) return NULL;
    LIST_EACH(link, &shard->participants->transactions) {
        if (CONTAINER_OF(link, struct shard_txn, link)->machine.state == TXN_PREPARED)
            return "a prepared transaction";
    }
    if (outcomes_have_live_commit(&shard->outcomes)) return "a commit of a live SQL daemon";
    return lock_count(shard->locks) > 0 ? "locks" : NULL;
}

const char *inspect_log_flaw(const struct store *primary_store, const struct store *backup_store,
                             uint16_t shard_id) {
    if (!primary_store->common.is_recovered || !backup_store->common.is_recovered) return NULL;
    const struct shard *primary = store_shard(primary_store, shard_id);
    const struct shard *backup = store_shard(backup_store, shard_id);
    if (primary == NULL || backup == NULL || primary->role.state <= SHARD_EQUALISING) return NULL;
    if (backup->role.state != SHARD_BACKUP || backup->term > primary->term) return NULL;
    const struct configuration_replica *in_sync =
        configuration_replica_find(&primary->configured, backup->store->options.node);
    if (in_sync == NULL || in_sync->incarnation != backup->store->incarnation) return NULL;
    if (backup->log.appended < primary->term_position) return "lacks the primary's TERM record";
    return backup->log.applied > primary->log.confirmed ? "has applied an unconfirmed record"
                                                        : NULL;
}

bool inspect_awaits_commit(const struct store *store, uint16_t shard_id, const struct store *other,
                           uint16_t other_id) {
    if (!store->common.is_recovered || !other->common.is_recovered) return false;
    const struct shard *shard = store_shard(store, shard_id),
                       *decided = store_shard(other, other_id);
    if (shard == NULL || decided == NULL || !shard_is_primary(shard)) return false;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        const struct outcome_entry *outcome = outcome_find(&decided->outcomes, txn->id);
        if (txn->machine.state == TXN_PREPARED && outcome != NULL &&
            outcome->kind == OUTCOME_KIND_COMMITTED)
            return true;
    }
    return false;
}

bool inspect_is_upgraded(const struct store *store) {
    return store_checkpoint_count(&store->common) >= store->damage.upgrade_checkpoint;
}

bool inspect_is_damaged(const struct store *store) {
    return store->directory.damage != NULL || store->common.disks.own.is_damaged ||
           lsm_damaged_file(store->common.lsm) != 0;
}
