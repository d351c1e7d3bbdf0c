/* meta/member/registration.h: the registration of nodes, and the checks of their directories (N4).
 *
 *     registration.c   gives each starting process a unique number, and answers it
 *     directory_check.c        decides whether a storage node may serve from its directory
 *     log_floor.c      remembers how far each replica's log has been
 */
#ifndef META_MEMBER_REGISTRATION_H
#define META_MEMBER_REGISTRATION_H

#include "meta/state/state.h"

struct controller;
struct member;
struct pending_request;

/* The condition of a storage node's data directory. The order matters, because all
 * states from DIRECTORY_EMPTY on lack the node's data. */
enum directory_state {
    DIRECTORY_UNKNOWN,
    DIRECTORY_USABLE,
    DIRECTORY_EMPTY,
    DIRECTORY_STALE,
    DIRECTORY_DAMAGED,
};

/* The end of one shard's log on a storage node, as reported when the node registered. */
struct log_end {
    uint16_t shard;
    uint32_t term;
    uint64_t position;
};
static inline bool member_store_is_higher(const struct log_end *a, const struct log_end *b) {
    return a->term != b->term ? a->term > b->term : a->position > b->position;
}
/* A position up to which a replica's log was durable. A shorter log reveals an old copy. */
struct log_floor {
    uint16_t shard;
    uint32_t incarnation;
    uint64_t position;
};

/* The controller's volatile knowledge about the directory of a storage node. */
struct member_directory {
    uint64_t nonce;       /* Identifies the process that has reported `state` and `stores`. */
    uint64_t reported_us; /* When that process first registered with this controller. */
    enum directory_state state;
    struct log_end *stores; /* The end of each shard's log. NULL, or SHARDS_MAX entries. */
    uint32_t store_count;
    struct log_floor *floors; /* Each log's known durable position. NULL, or SHARDS_MAX entries. */
    uint32_t floor_count;
    bool are_floors_unstored;
    bool owes_floors; /* The exiting controller awaits this node's final log positions. */
    /* A second process that registers as this node, when it first did, and whether the original
     * process has shown since that it still runs (DIRECTORY-CHECK-2). */
    uint64_t rival_nonce, rival_since_us;
    bool is_rival_refuted;
    uint64_t logged_hash; /* The hash of the last logged refusal, to avoid repeating the line. */
};

/* Writes this controller into the placement as the leader. It gets a new registration number
 * (incarnation), which also serves as its election term (epoch). */
void registration_decide_own(struct controller *controller, struct decision *decision);
/* Accepts or refuses a starting node's registration, and stores the result in `pending_request`. */
void registration_decide(struct controller *controller, struct decision *decision,
                         struct pending_request *pending_request);
/* Answers a node's registration after the configuration store has committed it. */
void registration_answer(struct controller *controller,
                         const struct pending_request *pending_request);
/* Tells the registered SQL daemons the version of the dictionary that has just been loaded (V5). */
void registration_confirm_all(struct controller *controller);
/* Reads the end of the next shard's log from a registration. Returns false after the last. */
bool registration_next_store(struct reader *stores, struct log_end *store_out);

/* ---- checks of a storage node's data directory (directory_check.c) ---- */

/* Returns whether a storage node may register. If not, it stores the reply in `pending_request`, or
 * stops the controller because the configuration store is an old copy. */
bool directory_check(struct controller *controller, struct decision *decision,
                     struct pending_request *pending_request);
/* Returns whether the node has seen a later configuration than ours, so that ours is an old
 * copy. */
bool directory_is_ahead(const struct placement *placement, const struct register_node *request);
enum directory_state directory_classify(struct controller *controller,
                                        const struct placement *placement,
                                        const struct register_node *request);
/* Returns the state of the directory from which the node's current process has registered. */
enum directory_state directory_state_of(struct controller *controller,
                                        const struct meta_node *node);
/* Returns what a registered node must do next, such as serve or wait. *reason_out is in
 * controller->out->arena, and is NULL if there is nothing to explain. */
enum node_action directory_action_of(struct controller *controller, const struct meta_node *node,
                                     const char **reason_out);
/* Returns a phrase such as "is empty" for a directory that lacks the node's data. */
const char *directory_state_text(enum directory_state state);

/* ---- the replicas' last known log positions (log_floor.c) ---- */

struct log_floors {
    uint64_t store_at_us; /* The earliest time of the next write to the configuration store. */
    bool are_unstored;
    uint64_t flush_sequence; /* The heartbeat that requests final log positions at exit, or 0. */
};

void log_floors_on_beat(struct controller *controller, const struct message *message);
/* Merges the stored log positions into those in memory. Returns CORRUPT if they are damaged. */
MUST_USE enum status log_floors_on_load(struct controller *controller,
                                        const struct config_store_done *done);
void log_floors_decide(struct controller *controller, struct decision *decision);
uint64_t log_floors_deadline(const struct controller *controller);
void log_floors_forget(struct controller *controller);
/* Forgets the known log positions of a node that has erased its files. */
void log_floors_forget_node(struct controller *controller, uint16_t node);
/* Deletes the floors of a shard whose log begins again, in the decision that is being built. */
void log_floors_forget_shard(struct controller *controller, uint16_t shard);
/* Returns a position that the log of this in-sync replica must have reached. */
uint64_t log_floor_of(struct controller *controller, const struct configuration_shard *shard,
                      const struct configuration_replica *replica);

#endif
