/* sql/plan/bundle.h: the scans of a query that can share one request (K6). */
#ifndef SQL_PLAN_BUNDLE_H
#define SQL_PLAN_BUNDLE_H

#include "sql/plan/shard_join.h"

struct plan_bundled_scan {
    const struct plan_scan *scan;
    const struct plan_shard_join *joins; /* The joins that the shard adds to the scan, or NULL. */
    const struct access_path *path;      /* The scan's path with constants for all its bounds. */
    bool is_widened; /* `path` lacks the last parts, whose bounds are not constant. */
    bool may_stop_early;
};

struct plan_bundle {
    struct plan_bundled_scan scans[BUNDLE_READS_MAX];
    uint32_t count;
    /* The query reads nothing else, and one step probably suffices, so it may need no snapshot. */
    bool is_whole_statement;
};

#endif
