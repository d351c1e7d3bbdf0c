/* sql/plan/shard_key.h: what the planner knows about scans that name values of the shard key. */
#ifndef SQL_PLAN_SHARD_KEY_H
#define SQL_PLAN_SHARD_KEY_H

#include "sql/plan/private.h"

enum named_keys { KEYS_UNNAMED, KEYS_ONE, KEYS_LIST };

/* These tell how many shard keys one run reads. A scan may also name them in its filter. */
enum named_keys plan_path_keys(const struct access_path *path, struct arena *arena);
enum named_keys plan_scan_keys(const struct plan_scan *scan, struct arena *arena);

/* Returns whether several rows can have one shard key, as the events of a card do. */
static inline bool table_shares_shard_keys(const struct table *table) {
    return table->partition_key->part_count < table->index_keys[0]->part_count;
}

double plan_rows_per_shard_key(struct planner *planner, const struct table *table);
/* Returns whether the scan reads within one shared shard key, and fetching all rows of that key in
 * a bundle costs less than the round trips for a snapshot and for a second request. */
bool plan_reads_small_key(struct planner *planner, const struct plan_scan *scan);

/* Returns the scans of a finished query that can share a request, or NULL (plan/bundle.c). */
const struct plan_bundle *plan_bundle_scans(struct planner *planner,
                                            const struct plan_query *query);

#endif
