/* cluster/pins.h: pins, with which a writing statement delays schema changes of its tables (V3). */
#ifndef CLUSTER_PINS_H
#define CLUSTER_PINS_H

#include "base/arena.h"

struct cluster;
struct table;

enum pin_kind {
    PIN_DEFINITION, /* The statement relies on the table's definition. */
    /* It also relies on the list of foreign keys that reference the table, because it may delete or
     * change their parent rows. */
    PIN_CHILD_KEYS,
    PIN_KIND_COUNT
};
struct schema_pin {
    const struct table *table;
    enum pin_kind kind;
};
/* The pins of one statement. The caller sets `arena`, in which the array grows. */
struct schema_pins {
    struct arena *arena;
    struct schema_pin *items;
    uint32_t count, capacity;
};
/* Pins a table of the dictionary, which the caller must do before it writes rows with that
 * definition. A schema change of the table then takes at most one more step until the pin is
 * released (V3). Returns false if the definition is outdated and not among `pins` yet. The caller
 * must then plan again with the newest dictionary version. */
MUST_USE bool schema_pin(struct cluster *cluster, struct schema_pins *pins,
                         const struct table *table, enum pin_kind kind);
/* Returns whether the pinned definition is outdated, so that a schema change may wait for it. */
bool schema_pin_is_outdated(const struct cluster *cluster, const struct schema_pin *pin);
/* Releases all pins but the first `kept_count`. */
void schema_unpin(struct cluster *cluster, struct schema_pins *pins, uint32_t kept_count);

#endif
