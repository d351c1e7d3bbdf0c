/* bucket_checker.c: the checks of sim/checker/bucket_checker.h. */
#include "sim/checker/bucket_checker.h"

#include <stdio.h>

static const struct store *store_at(const struct bucket_checker *checker, uint32_t store) {
    return sim_machine_of(checker->sim, node_storage_number(store));
}

/* ---- Owners ---- */

static void owner_lose(struct bucket_checker *checker, const struct inspect_buckets *replica,
                       const struct bucket_set *lost) {
    for (uint32_t i = 0; (i = bucket_set_next(lost, i)) < BUCKET_COUNT; i++) {
        if (checker->owners[i] == replica->shard) checker->owners[i] = 0;
        checker->ceded_reads[i] = replica->is_primary ? replica->max_read_timestamp : 0;
    }
}

static void owner_gain(struct bucket_checker *checker, uint16_t shard,
                       const struct bucket_set *gained) {
    struct bucket_shard *known = &checker->shards[shard];
    for (uint32_t i = 0; (i = bucket_set_next(gained, i)) < BUCKET_COUNT; i++) {
        if (checker->owners[i] != 0) /* BUCKET-CHECKER-1 */
            history_violation(checker->history, FOUND_BUCKETS,
                              "shards %u and %u both own bucket %u", checker->owners[i], shard, i);
        checker->owners[i] = shard;
        known->read_floor = MAX(known->read_floor, checker->ceded_reads[i]);
        checker->moved_count++;
    }
    checker->cut_over_count += !bucket_set_is_empty(gained);
}

static void replica_check(struct bucket_checker *checker, const struct inspect_buckets *replica) {
    struct bucket_shard *known = &checker->shards[replica->shard];
    if (replica->version == 0 || replica->version < known->version) return;
    if (replica->version > known->version) {
        struct bucket_set lost = known->owned, gained = *replica->owned;
        bucket_set_subtract(&lost, replica->owned);
        bucket_set_subtract(&gained, &known->owned);
        owner_lose(checker, replica, &lost);
        owner_gain(checker, replica->shard, &gained);
        known->version = replica->version;
        known->owned = *replica->owned;
    } else if (!bucket_set_equals(&known->owned, replica->owned)) {
        history_violation(checker->history, FOUND_BUCKETS,
                          "replicas of shard %u own different buckets at version %u",
                          replica->shard, replica->version);
    }
    if (known->read_floor == 0 || !replica->is_primary || !bucket_set_is_empty(replica->arriving))
        return;
    if (replica->max_read_timestamp < known->read_floor) /* BUCKET-CHECKER-2 */
        history_violation(checker->history, FOUND_FUTURE,
                          "shard %u may commit at %lu in buckets that were read at %lu",
                          replica->shard, (unsigned long)replica->max_read_timestamp + 1,
                          (unsigned long)known->read_floor);
    known->read_floor = 0;
}

void bucket_checker_on_step(struct bucket_checker *checker, uint16_t node) {
    const struct store *store = sim_machine_of(checker->sim, node);
    struct inspect_buckets replica;
    for (uint32_t place = 0; checker->has_map && inspect_buckets_at(store, place, &replica);
         place++)
        replica_check(checker, &replica);
}

/* ---- Retirement (BUCKET-CHECKER-3) ---- */

/* Checks the primary of a shard that has just retired against the primaries of all others. */
static void retired_check_transactions(struct bucket_checker *checker, uint16_t shard) {
    const struct store *retired = sim_machine_of(checker->sim, checker->shards[shard].primary);
    if (retired == NULL) return;
    const char *need = inspect_retired_need(retired, shard);
    if (need != NULL)
        history_violation(checker->history, FOUND_RETIRED, "shard %u has retired with %s", shard,
                          need);
    for (uint16_t other = SHARD_SYSTEM; other < SIM_SHARDS_MAX; other++) {
        const struct bucket_shard *known = &checker->shards[other];
        const struct store *store = sim_machine_of(checker->sim, known->primary);
        if (other == shard || !known->is_configured || store == NULL) continue;
        if (inspect_awaits_commit(store, other, retired, shard))
            history_violation(checker->history, FOUND_RETIRED,
                              "shard %u has retired with a commit that is undecided in shard %u",
                              shard, other);
    }
}

static void retired_check(struct bucket_checker *checker, uint16_t shard) {
    struct bucket_shard *known = &checker->shards[shard];
    if (!bucket_set_is_empty(&known->owned))
        history_violation(checker->history, FOUND_RETIRED, "shard %u has retired with %u buckets",
                          shard, bucket_set_count(&known->owned));
    retired_check_transactions(checker, shard);
    known->is_configured = false;
    checker->retired_count++;
}

/* BUCKET-CHECKER-5 */
static void version_check(struct bucket_checker *checker, uint16_t shard) {
    const struct bucket_shard *known = &checker->shards[shard];
    if (known->configured_version != known->version) return;
    const struct bucket_set mapped = bucket_set_of_shard(checker->map, shard);
    if (!bucket_set_equals(&mapped, &known->owned))
        history_violation(checker->history, FOUND_BUCKETS,
                          "the map gives shard %u other buckets than it owns at version %u", shard,
                          known->version);
}

void bucket_checker_on_configuration(struct bucket_checker *checker,
                                     const struct cluster_configuration *configuration) {
    if (configuration->map_count == 0) return;
    memcpy(checker->map, configuration->maps[MAP_DEFAULT].shard_of_bucket, sizeof checker->map);
    if (!checker->has_map) memcpy(checker->owners, checker->map, sizeof checker->owners);
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *entry = &configuration->shards[i];
        CHECK(entry->shard < SIM_SHARDS_MAX);
        struct bucket_shard *known = &checker->shards[entry->shard];
        if (!checker->has_map) known->owned = bucket_set_of_shard(checker->map, entry->shard);
        checker->created_count += checker->has_map && !known->is_configured;
        known->is_configured = true;
        known->primary = entry->primary;
        known->configured_version = entry->ownership_version;
        version_check(checker, entry->shard);
    }
    checker->has_map = true;
    for (uint16_t shard = SHARD_SYSTEM; shard < SIM_SHARDS_MAX; shard++)
        if (checker->shards[shard].is_configured &&
            configuration_shard_find(configuration, shard) == NULL)
            retired_check(checker, shard);
}

/* ---- The end (BUCKET-CHECKER-4) ---- */

static const char *replica_flaw(const struct bucket_checker *checker,
                                const struct inspect_buckets *replica) {
    const struct bucket_shard *known = &checker->shards[replica->shard];
    if (!replica->is_in_sync || !known->is_configured) return NULL;
    if (replica->version != known->version) return "has an old ownership version";
    if (known->configured_version != known->version) return "has another version than the map";
    return replica->is_moving ? "still takes part in a move" : NULL;
}

const char *bucket_checker_flaw(const struct bucket_checker *checker, char buffer[128]) {
    for (uint32_t i = 0; i < BUCKET_COUNT; i++) {
        if (checker->owners[i] != 0 && checker->owners[i] == checker->map[i]) continue;
        snprintf(buffer, 128, "bucket %u has the owner %u, and the map names shard %u", i,
                 checker->owners[i], checker->map[i]);
        return buffer;
    }
    for (uint32_t i = 0; i < checker->store_count; i++) {
        const struct store *store = store_at(checker, i);
        struct inspect_buckets replica;
        for (uint32_t place = 0; store != NULL && inspect_buckets_at(store, place, &replica);
             place++) {
            const char *flaw = replica_flaw(checker, &replica);
            if (flaw == NULL) continue;
            snprintf(buffer, 128, "shard %u on node %u %s", replica.shard, node_storage_number(i),
                     flaw);
            return buffer;
        }
    }
    return NULL;
}

void bucket_checker_check_idle(struct bucket_checker *checker, const struct inspect_shard *replica,
                               const struct inspect_contents *contents) {
    if (contents->foreign_row_count > 0)
        history_violation(checker->history, FOUND_BUCKETS,
                          "idle shard %u stores %lu rows of buckets that it does not own",
                          replica->shard, (unsigned long)contents->foreign_row_count);
}
