/* sim/checker/bucket_checker.h: follows the owner of every bucket, from the state of all replicas.
 *
 * A shard owns the buckets of the highest ownership version that any of its replicas has applied.
 *
 *   (BUCKET-CHECKER-1) A bucket never has two owners. A target gains it only after the source has
 *       lost it, and replicas with the same version own the same buckets (E5).
 *   (BUCKET-CHECKER-2) When a target begins to serve a bucket, its max read timestamp is at least
 *       the one that the source had when it ceded the bucket (E5).
 *   (BUCKET-CHECKER-3) A shard leaves the configuration only if it owns no bucket, has no prepared
 *       transaction, and has no commit for which another shard or a live SQL daemon may still ask
 *       (E10).
 *   (BUCKET-CHECKER-4) Once the moves have ended, every bucket has an owner, the map names that
 *       owner, and no replica stores a row of a bucket that it does not own.
 *   (BUCKET-CHECKER-5) A configuration that names a shard's ownership version gives the shard
 *       exactly the buckets of that version (E11).
 */
#ifndef SIM_CHECKER_BUCKET_CHECKER_H
#define SIM_CHECKER_BUCKET_CHECKER_H

#include "sim/checker/history.h"
#include "sim/core/sim.h"
#include "storage/inspect.h"
#include "wire/configuration.h"

struct bucket_checker {
    struct history *history;
    struct sim *sim;
    uint16_t store_count;
    /* The owner of each bucket, or 0 while it is ceded and not yet owned. */
    uint16_t owners[BUCKET_COUNT];
    uint16_t map[BUCKET_COUNT]; /* The bucket map of the newest configuration. */
    struct bucket_shard {
        bool is_configured;
        uint16_t primary;
        uint32_t version, configured_version;
        struct bucket_set owned;
        uint64_t read_floor; /* The bound of BUCKET-CHECKER-2, or 0 once it has been checked. */
    } shards[SIM_SHARDS_MAX];
    uint64_t ceded_reads[BUCKET_COUNT]; /* The source's max read timestamp at the last cession. */
    bool has_map;
    /* How often a shard has gained buckets, how many they were, and the shards that have come into
     * the configuration or left it since the first one. */
    uint64_t cut_over_count, moved_count, created_count, retired_count;
};

void bucket_checker_on_configuration(struct bucket_checker *checker,
                                     const struct cluster_configuration *configuration);
/* Looks at a storage node after one of its steps. */
void bucket_checker_on_step(struct bucket_checker *checker, uint16_t node);
/* Returns how the cluster differs from BUCKET-CHECKER-4 without looking at rows, or NULL. The text
 * is in `buffer`. */
const char *bucket_checker_flaw(const struct bucket_checker *checker, char buffer[128]);
/* Checks the rows of one replica of an idle cluster (BUCKET-CHECKER-4). */
void bucket_checker_check_idle(struct bucket_checker *checker, const struct inspect_shard *replica,
                               const struct inspect_contents *contents);

#endif
