/* feature.c: the table of worlds, and the draw of a seed's features. */
#include "sim/core/feature.h"

#include "base/hash.h"

const struct sim_world sim_worlds[] = {
    {"any", ""},
    {"wide", "bulk"},
    {"xa", "xa link-cuts replicas two-groups several-shards"},
    {"named-locks", "named-locks link-cuts"},
    {"lock-order", "lock-order -short-runs"},
    {"routing", "short-runs"},
    {"columns", "columns"},
    {"migrations", "migrations"},
    {"rebuild", "rebuild"},
    {"lookups", "lookups"},
    {"quotas", "quotas"},
    {"joins", "joins"},
    {"spills", "savepoints evict-always"},
    {"cached", "cached"},
    {"monitor", "monitor"},
    {"replicated", "replicated"},
    {"expiry", "expiry"},
    {"rings", "rings"},
    {"keys", "keys"},
    {"maxmemory", "maxmemory -workloads"},
    {"applier", "applier"},
    {"backups", "backups"},
    {"history", "history"},
    {"partitions", "partitions"},
    {"controllers", "controllers"},
    {"failovers", "failovers"},
    {"leases", "leases replicas two-daemons link-cuts minorities pauses"},
    {"loans", "leases near-backups two-daemons quick-restarts minorities pauses"},
    {"wrong-clocks", "wrong-clocks replicas two-daemons link-cuts minorities pauses"},
    {"guests", "guests replicas two-daemons link-cuts minorities pauses ddl"},
    {"gathering", "gathering replicas several-shards"},
    {"takeovers", "failovers controllers several-hosts"},
    {"mixed", "mixed"},
    {"mixed-moves", "mixed buckets"},
    {"large-failovers", "large-failovers -two-groups"},
    {"scaled", "scaled-timeouts"},
    {"disks", "disk-trouble"},
    {"restarts", "restarts"},
    {"cluster-stop", "cluster-stop"},
    {"lost-group", "lost-group"},
    {"upgrades", "upgrades"},
    {"host-zones", "host-zones cached -operators"},
    {"members", "members"},
    {"hosts", "hosts -unequal"},
    {"planned", "planned"},
    {"zones", "zones"},
    {"unequal", "unequal"},
    {"power", "power"},
    {"buckets", "buckets"},
    {"damaged-moves", "buckets file-damage replicas"},
    {"elastic", "elastic"},
    {"binlog", "binlog"},
    {"loads", "loads -workloads"},
    {"followed", "binlog expiry keys applier backups"},
    {"large", "large bucket-clients -workloads -variations"},
    {NULL, NULL},
};

/* ---- Named choices ---- */

struct random seed_stream(uint64_t seed, const char *name) {
    struct random random;
    random_open(&random, hash_pair(seed, hash_bytes(slice_of_text(name))));
    return random;
}

bool seed_chance(uint64_t seed, const char *name, double probability) {
    struct random random = seed_stream(seed, name);
    return random_chance(&random, probability);
}

uint16_t seed_range(uint64_t seed, const char *name, uint32_t low, uint32_t high) {
    struct random random = seed_stream(seed, name);
    CHECK(high <= UINT16_MAX);
    return (uint16_t)random_range(&random, low, high);
}

uint32_t seed_doubled(uint64_t seed, const char *name, uint32_t least, uint32_t doublings) {
    return least << seed_range(seed, name, 0, doublings);
}

/* ---- Features ---- */

enum feature_kind {
    KIND_OPERATOR,
    KIND_WORKLOAD,
    KIND_VARIATION,
    KIND_FAULT,
    KIND_SCRIPT,
    KIND_TOPOLOGY,
    KIND_COUNT
};

static const char *const kind_names[] = {[KIND_OPERATOR] = "operators",
                                         [KIND_WORKLOAD] = "workloads",
                                         [KIND_VARIATION] = "variations",
                                         [KIND_FAULT] = "faults",
                                         [KIND_SCRIPT] = "scripts"};

static const struct {
    const char *name;
    enum feature_kind kind;
    uint32_t percent;
    const char *parent, *implied;
} features[FEATURE_COUNT] = {
#define FEATURE(id, name, kind, percent, parent, implied)                                          \
    {name, KIND_##kind, percent, parent, parent " " implied},
#include "sim/core/features.def"
#undef FEATURE
};

struct selection {
    bool is_on[FEATURE_COUNT], is_off[FEATURE_COUNT];
    bool is_closed[KIND_COUNT];
};

const char *feature_name(enum feature feature) { return features[feature].name; }

/* Returns FEATURE_COUNT for an unknown name. */
static uint32_t feature_find(struct slice name) {
    uint32_t i = 0;
    while (i < FEATURE_COUNT && !slice_equal(name, slice_of_text(features[i].name))) i++;
    return i;
}

static bool selection_close_kind(struct selection *selection, struct slice name) {
    for (uint32_t kind = 0; kind < ARRAY_COUNT(kind_names); kind++) {
        if (!slice_equal(name, slice_of_text(kind_names[kind]))) continue;
        selection->is_closed[kind] = true;
        return true;
    }
    return false;
}

/* Notes the pins. Returns false if a word is unknown. */
static bool selection_pin(struct selection *selection, const char *pins) {
    for (pins += strspn(pins, " "); *pins != 0; pins += strspn(pins, " ")) {
        const bool is_off = *pins == '-';
        pins += is_off;
        const struct slice name = slice_of(pins, strcspn(pins, " "));
        const uint32_t feature = feature_find(name);
        pins += name.size;
        if (feature < FEATURE_COUNT)
            (is_off ? selection->is_off : selection->is_on)[feature] = true;
        else if (!is_off || !selection_close_kind(selection, name))
            return false;
    }
    return true;
}

/* Adds all that the enabled features imply. Returns false if that is a contradiction. */
static bool selection_complete(struct selection *selection) {
    struct selection before;
    do {
        before = *selection;
        for (uint32_t i = 0; i < FEATURE_COUNT; i++) {
            if (!selection->is_on[i]) continue;
            if (selection->is_off[i]) return false;
            const bool is_known = selection_pin(selection, features[i].implied);
            CHECK(is_known);
        }
    } while (memcmp(&before, selection, sizeof before) != 0);
    return true;
}

bool features_draw(uint64_t seed, const char *pins, bool has_out[FEATURE_COUNT]) {
    struct selection selection = {0};
    if (!selection_pin(&selection, pins) || !selection_complete(&selection)) return false;
    for (uint32_t i = 0; i < FEATURE_COUNT; i++) {
        const uint32_t parent = feature_find(slice_of_text(features[i].parent));
        if (parent < FEATURE_COUNT && !selection.is_on[parent]) continue;
        if (selection.is_closed[features[i].kind]) continue;
        if (!seed_chance(seed, features[i].name, features[i].percent / 100.0)) continue;
        struct selection wider = selection;
        wider.is_on[i] = true;
        if (selection_complete(&wider)) selection = wider;
    }
    memcpy(has_out, selection.is_on, sizeof selection.is_on);
    return true;
}

uint32_t features_count_sql(const bool has[FEATURE_COUNT]) {
    uint32_t count = (uint32_t)has[FEATURE_BINLOG] + has[FEATURE_UPGRADES] +
                     has[FEATURE_LOST_GROUP] + has[FEATURE_MIXED];
    for (uint32_t i = 0; i < FEATURE_COUNT; i++)
        count += has[i] && features[i].kind == KIND_WORKLOAD;
    return count;
}
