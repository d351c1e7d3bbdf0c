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

/* The level of release 0.9, which is the lowest that the programs read. They refuse all
 * directories, backups and daemons of lower levels. */
#define FORMAT_LEVEL 17
/* The level of release 0.10. docs/internals/formats.md lists what it adds. */
#define FORMAT_LEVEL_0_10 18
/* The level of release 0.11. */
#define FORMAT_LEVEL_0_11 19
/* The level of release 0.12. */
#define FORMAT_LEVEL_0_12 20
/* The level of an imaginary next release, which only the simulator and the programs of
 * tests/releases/newer read. It adds the field `is_marked` to DDL requests. */
#define FORMAT_LEVEL_ARTIFICIAL (FORMAT_LEVEL_0_12 + 1)

struct format_range {
    uint8_t lowest, highest;
};

/* The lowest level at which a cluster of these programs runs, which is that of the previous series.
 * A controller raises the level of an older cluster to it (UPGRADE-5). */
#define FORMAT_LEVEL_RUNNING_MIN FORMAT_LEVEL_0_11

/* Returns the levels of the files that this program reads. */
struct format_range format_range_of_program(void);

/* Returns the levels at which this program runs, but up to `level_max` unless that is 0. The
 * simulator and the tests stand in for another release in this way. */
static inline struct format_range format_range_running(uint8_t level_max) {
    struct format_range range = {FORMAT_LEVEL_RUNNING_MIN, format_range_of_program().highest};
    if (level_max != 0) range.highest = level_max;
    return range;
}

static inline bool format_range_has(struct format_range range, uint64_t level) {
    return level >= range.lowest && level <= range.highest;
}

#endif
