/* storage/node/schedule.h: decides which shards of a store take part in a step.
 *
 * A store has up to SHARDS_MAX shards, and most events concern one of them. The cost of a step must
 * not depend on the others (N6).
 *
 *     quiescent --a message, its deadline, an event for the whole store--> active
 *        ^-- the end of a step: shard_is_quiescent, and no turn end is owed --'
 *
 *   (SCHEDULE-1) A shard's code runs only after schedule_enter. Only such a shard can have changed
 *       its deadline or its term, or have memory to free at the end of the step.
 *   (SCHEDULE-2) The end of a turn and the progress of the redo log are reported to the active
 *       shards. A shard that waits for something that another shard can cause, such as free memory
 *       or room in the log, is not quiescent.
 *   (SCHEDULE-3) The active shards share the rows that one step may process.
 */
#ifndef STORAGE_NODE_SCHEDULE_H
#define STORAGE_NODE_SCHEDULE_H

#include "storage/state/state.h"
#include "wire/step.h"

struct store;

struct schedule {
    struct list active, entered; /* the shards with pending work, and those run in this step */
    uint32_t active_count;
    struct deadline_heap deadlines;
    bool is_turn_end_due;
};

void schedule_open(struct schedule *schedule, struct chunk_source *source);
void schedule_close(struct schedule *schedule);
/* These mark one or all shards as having work. Call them before shard code runs (SCHEDULE-1). */
void schedule_enter(struct store *store, struct shard *shard);
void schedule_enter_all(struct store *store);
void schedule_on_deadline(struct store *store, struct effects *out);
/* Lets the shards with pending work send their batches, at the end of an event loop iteration. */
void schedule_turn_end(struct store *store, struct effects *out);
/* Finishes the step for the shards that have taken part, and adds the next deadline to `out`. */
void schedule_end_step(struct store *store, struct effects *out);

#define SCHEDULE_SHARD(place) CONTAINER_OF(place, struct shard, schedule.active)

#endif
