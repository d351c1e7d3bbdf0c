/* sim/operator/buckets.h: an operator who keeps moving buckets among the shards, in any world (E3
 * to E6).
 *
 * The operator asks for a random share of one shard's buckets to go to another shard. It gives the
 * next order when that move is done, and sometimes earlier. The shares are large, so that nearly
 * every cut-over concerns rows that clients use. bucket_checker.h has the checks of the owners.
 *
 *   (BUCKETS-1) Buckets do move. A seed in which no cut-over has happened is a violation.
 *   (BUCKETS-2) After the faults have stopped, the last order is carried out, and all moves end.
 *       If a target is full, the operator withdraws the orders instead.
 *   (BUCKETS-3) In a seed without faults, no client sees an abort, an unknown outcome, an ended
 *       snapshot or unavailable data, and no request that needs no lock takes more than 100 ms.
 */
#ifndef SIM_OPERATOR_BUCKETS_H
#define SIM_OPERATOR_BUCKETS_H

#include "sim/cluster/sim_cluster.h"

/* The steps of a move, each of which begins with a message (wire/bucket_transfer.h). */
enum move_step {
    STEP_ORDERED,  /* The controller has sent MOVE_BUCKETS. */
    STEP_OFFERED,  /* The source has sent IMPORT_BEGIN. */
    STEP_COPYING,  /* It has sent rows. */
    STEP_HOLDING,  /* It holds requests, and has asked the target to log READY. */
    STEP_READY,    /* The target has confirmed READY, so the source is about to log CEDE. */
    STEP_CEDED,    /* The source has sent its decision, so the target is about to log OWN. */
    STEP_OWNED,    /* The target has acknowledged the cession. */
    STEP_REPORTED, /* A shard has reported new buckets, so the map is about to change. */
    /* The next steps begin with a configuration. Their source is the primary of the shard, and
     * their target is its last in-sync replica. */
    STEP_CREATED,  /* A new shard is getting its table definitions. */
    STEP_RETIRING, /* An empty shard is waiting until no transaction needs it. */
    STEP_RETIRED,  /* It has left the configuration, and its nodes are about to erase it. */
    MOVE_STEP_COUNT,
};
enum move_party { MOVE_SOURCE, MOVE_TARGET, MOVE_CONTROLLER, MOVE_PARTY_COUNT };

struct buckets_counts {
    uint64_t orders, cut_overs, moved, spanning_scans, spanning_transactions;
    uint64_t crashes[MOVE_STEP_COUNT][MOVE_PARTY_COUNT];
};

struct buckets {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    bool gives_orders;
    uint64_t orders_end_us; /* When it stops giving new orders, or 0. */
    bool is_target_full;    /* Some target has refused rows for lack of memory. */
    /* The present order, when to repeat it, and when to replace it although it is not done. */
    struct bucket_set wanted;
    uint16_t target;
    uint64_t nonce, repeat_us, replace_us;
    uint32_t sent_count; /* How often the current order has been sent. */
    /* How often each step has begun, and the nodes that took part the last time. */
    struct move_sighting {
        uint64_t count;
        uint16_t nodes[MOVE_PARTY_COUNT];
    } steps[MOVE_STEP_COUNT];
    uint16_t source_node, target_node; /* The last two nodes that have exchanged IMPORT. */
    uint64_t ready_position;
    uint64_t revision; /* The last configuration that was searched for steps, and its shards. */
    struct configuration_shard shards[SIM_SHARDS_MAX];
    struct buckets_counts counts;
};

/* Gives a seed at least two shards, and the memory that moves need. */
void buckets_draw(struct sim_cluster_options *options);

/* Begins to watch the moves. It does nothing in a seed without a bucket mode. */
void buckets_open(struct buckets *buckets, struct sim_cluster *sim_cluster);
/* Begins to give orders, which goes on by itself whenever the simulation runs. */
void buckets_begin(struct buckets *buckets);
/* Runs the simulation until a move is at a random step, and returns the process of a random party,
 * which the caller must end at once. Returns false if no move has reached that step in time. */
bool buckets_aim(struct buckets *buckets, uint32_t *process_out);
/* These two enclose a time without faults, and the second one checks BUCKETS-3. */
void buckets_calm_begin(struct buckets *buckets);
void buckets_calm_end(struct buckets *buckets);
/* Runs until some more cut-overs have happened (BUCKETS-1). The faults must have stopped. */
void buckets_await_cut_overs(struct buckets *buckets, uint32_t count);
/* Gives no new order after `end_us`. The last one is still carried out. */
void buckets_order_until(struct buckets *buckets, uint64_t end_us);
/* Gives no further order, and checks BUCKETS-2. The clients must have finished. */
void buckets_finish(struct buckets *buckets);

#endif
