/* storage/system/wait_edges.h: the formats of lock waits (EDGES) and suspected cycles (VICTIM),
 * which the shards and the deadlock detector exchange (X10). Numbers are little endian.
 *
 *   name           | incarnation 4 | txn number 8 |
 *   EDGES.waits    for each wait:  | waiter's name | wait id 8 | since 8 | weight 4 | queue 4 |
 *                                  | holder count 4 | the holders' names |
 *   VICTIM.cycle   for each edge:  | shard 2 | wait id 8 | waiter's name | holder's name |
 *
 * Only one wait of a queue lists the holders (WAIT-GRAPH-1). The first edge of a cycle is the
 * victim's.
 */
#ifndef STORAGE_SYSTEM_WAIT_EDGES_H
#define STORAGE_SYSTEM_WAIT_EDGES_H

#include "storage/state/state.h"
#include "wire/step.h"

/* A shard sends its list of lock waits to the deadlock detector again after this time, even if
 * unchanged, in case it was lost. */
#define WAIT_EDGES_REFRESH_US 200000

struct listed_wait {
    struct writer_id waiter;
    uint64_t wait_id, since_us;
    uint32_t weight, queue;
    uint32_t holder_count; /* the number of holder names that follow this wait */
};

struct cycle_edge {
    uint16_t shard; /* the shard in which the wait occurs */
    uint64_t wait_id;
    struct writer_id waiter, holder;
};

void wait_edges_put_name(struct buffer *list, struct writer_id name);
struct writer_id wait_edges_take_name(struct reader *list);
void wait_edges_put_wait(struct buffer *list, const struct listed_wait *wait);
void wait_edges_put_edge(struct buffer *cycle, const struct cycle_edge *edge);
/* Both return false at the end of the list, and if it is damaged. */
bool wait_edges_take_wait(struct reader *list, struct listed_wait *wait_out);
bool wait_edges_take_edge(struct reader *cycle, struct cycle_edge *edge_out);

/* Sends a suspected deadlock cycle to the next shard that must confirm that its waits on the cycle
 * still exist. The victim's shard is the last, and aborts the victim. The bytes must live in
 * out->arena. */
void wait_edges_send_cycle(struct shard *shard, struct slice cycle, struct effects *out);

#endif
