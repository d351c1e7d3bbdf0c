/* base/format_level.h: the format levels, which number everything that a cluster writes (E7).
 *
 * A build reads a range of levels. The cluster's level is stored in the placement, and no node
 * writes anything of a higher one. Two releases can thus run side by side, and either can replace
 * the other until the level is raised. docs/internals/formats.md has the rules for a new level.
 */
#ifndef BASE_FORMAT_LEVEL_H
#define BASE_FORMAT_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

enum format_level {
    /* A placement, a configuration or a directory that names no level has this one. */
    FORMAT_LEVEL_FIRST = 1,
    /* Table definitions may keep runs of ids together (K2), and may have GLOBAL indexes (K3). */
    FORMAT_LEVEL_ROUTING = 2,
    /* Buckets move and shards come and go (E3 to E6). Hosts may have zones (E8), and tables may be
     * fully replicated (E9). */
    FORMAT_LEVEL_ELASTIC = 3,
    /* The cluster may have a binlog (S2 to S7), backups (B1) and replication channels (A1). */
    FORMAT_LEVEL_BINLOG = 4,
    /* Tables may be declared as for NDB, with any parts of the primary key as their shard key. They
     * may have a time to live (X17). */
    FORMAT_LEVEL_KEYS = 5,
};
#define FORMAT_LEVEL_HIGHEST FORMAT_LEVEL_KEYS

/* The COLLATION_WEIGHTS_VERSION of a placement or a directory that names none. */
#define FORMAT_WEIGHTS_FIRST 14

struct format_range {
    uint8_t lowest, highest;
};

/* Returns the levels that this program reads. The build option format_level_max lowers `highest`.
 */
struct format_range format_range_of_program(void);

/* Returns the program's range, but at most up to `level_max` unless that is 0. The simulator and
 * the tests stand in for an older release in this way. */
static inline struct format_range format_range_up_to(uint8_t level_max) {
    struct format_range range = format_range_of_program();
    if (level_max != 0 && level_max < range.highest) range.highest = level_max;
    return range;
}

static inline bool format_range_has(struct format_range range, uint64_t level) {
    return level >= range.lowest && level <= range.highest;
}

#endif
