/* sim/core/feature.h: the random choices of a seed, and the worlds that pin some of them.
 *
 * Each seed enables a random subset of the features in features.def. Leaving some out lets the
 * others reach deeper states (A. Groce et al., "Swarm Testing", ISSTA 2012).
 *
 * Pins are words with spaces between them. "name" enables a feature, and "-name" disables it. The
 * words "-operators", "-workloads", "-variations", "-faults" and "-scripts" keep a seed from
 * drawing further features of that kind.
 */
#ifndef SIM_CORE_FEATURE_H
#define SIM_CORE_FEATURE_H

#include "base/random.h"

enum feature {
#define FEATURE(id, name, kind, percent, parent, implied) FEATURE_##id,
#include "sim/core/features.def"
#undef FEATURE
    FEATURE_COUNT
};

const char *feature_name(enum feature feature);
/* Decides which features a seed has. Returns false if the pins contain an unknown word or
 * contradict each other, which does not depend on the seed. */
MUST_USE bool features_draw(uint64_t seed, const char *pins, bool has_out[FEATURE_COUNT]);
/* Returns how many of the features run SQL clients of their own. */
uint32_t features_count_sql(const bool has[FEATURE_COUNT]);

struct sim_world {
    const char *name, *pins;
};
/* The last entry has no name. */
extern const struct sim_world sim_worlds[];

/* Returns the generator of the choice with this name. Each choice has its own, so that adding one
 * leaves the others as they were. */
struct random seed_stream(uint64_t seed, const char *name);
/* These draw once from such a generator. The last one returns `least` doubled up to `doublings`
 * times, which is a log-uniform distribution. */
bool seed_chance(uint64_t seed, const char *name, double probability);
uint16_t seed_range(uint64_t seed, const char *name, uint32_t low, uint32_t high);
uint32_t seed_doubled(uint64_t seed, const char *name, uint32_t least, uint32_t doublings);

#endif
