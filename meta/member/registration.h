/* meta/member/registration.h: the registration of nodes, and the checks of their directories (N4).
 *
 *     registration.c   gives each starting process an incarnation, and answers it
 *     directory_check.c        decides whether a storage node may serve from its directory
 *     log_floor.c      remembers how far each replica's log has been
 */
#ifndef META_MEMBER_REGISTRATION_H
#define META_MEMBER_REGISTRATION_H

#include "meta/state/state.h"

struct controller;
struct member;
struct pending_request;

/* What the controller makes of the directory of a storage node. The order matters, because all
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
/* A position up to which that incarnation of a replica had confirmed and synced its log. */
struct log_floor {
    uint16_t shard;
    uint32_t incarnation;
    uint64_t position;
};

/* The controller's volatile knowledge about the directory of a storage node. */
struct member_directory {
    uint64_t nonce; /* The process that has reported `state` and `stores`. */
    enum directory_state state;
    struct log_end *stores; /* NULL, or an array with capacity SHARDS_MAX. */
    uint32_t store_count;
    struct log_floor *floors; /* Likewise. */
    uint32_t floor_count;
    bool are_floors_unstored;
    bool owes_floors; /* The controller is about to exit, and awaits the node's last floors. */
    /* A second process that wants to replace the running one, when it first asked, and whether the
     * running one has registered since (DIRECTORY-CHECK-2). */
    uint64_t rival_nonce, rival_since_us;
    bool is_rival_refuted;
    uint64_t logged_hash; /* The last reason for a refusal or a wait that was logged. */
};

/* ---- registration.c ---- */

/* Registers the controller itself as the leader. Each claim gets a new incarnation, which is its
 * epoch (N3). */
void registration_decide_own(struct controller *controller, struct decision *decision);
/* Decides a REGISTER message, and stores the result in `pending_request`. */
void registration_decide(struct controller *controller, struct decision *decision,
                         struct pending_request *pending_request);
/* Answers a REGISTER message after its decision has committed. */
void registration_answer(struct controller *controller,
                         const struct pending_request *pending_request);
/* Tells the registered SQL daemons the version of the dictionary that has just been loaded (V5). */
void registration_confirm_all(struct controller *controller);
/* Reads the next entry of the field `stores` of a REGISTER message. */
bool registration_next_store(struct reader *stores, struct log_end *store_out);

/* ---- directory_check.c ---- */

/* Returns whether a storage node may get an incarnation. If not, it stores the reply in
 * `pending_request`, or stops the controller because the placement is old. */
bool directory_check(struct controller *controller, struct decision *decision,
                     struct pending_request *pending_request);
/* Returns whether a directory of this cluster has a later history than the placement (R6). */
bool directory_is_ahead(const struct placement *placement, const struct register_node *request);
enum directory_state directory_classify(struct controller *controller,
                                        const struct placement *placement,
                                        const struct register_node *request);
/* Returns the state of the directory from which the node's present incarnation has registered. */
enum directory_state directory_state_of(struct controller *controller,
                                        const struct meta_node *node);
/* Returns what a node that has an incarnation must do next. *reason_out is in the arena of the
 * effects, and is NULL if there is nothing to explain. */
enum node_action directory_action_of(struct controller *controller, const struct meta_node *node,
                                     const char **reason_out);
/* Returns a phrase such as "is empty" for a directory that lacks the node's data. */
const char *directory_state_text(enum directory_state state);

/* ---- log_floor.c ---- */

struct log_floors {
    uint64_t store_at_us; /* The earliest time of the next write to the configuration store. */
    bool are_unstored;
    uint64_t flush_sequence; /* The heartbeat that controller_flush has sent, or 0. */
};

void log_floors_on_beat(struct controller *controller, const struct message *message);
/* Merges the stored floors into those in memory. Returns CORRUPT if they cannot be decoded. */
MUST_USE enum status log_floors_on_load(struct controller *controller,
                                        const struct config_store_done *done);
void log_floors_decide(struct controller *controller, struct decision *decision);
uint64_t log_floors_deadline(const struct controller *controller);
void log_floors_forget(struct controller *controller);
/* Forgets the floors of a node that has erased its files. */
void log_floors_forget_node(struct controller *controller, uint16_t node);
/* Returns a position that the log of this in-sync replica must have reached. */
uint64_t log_floor_of(struct controller *controller, const struct configuration_shard *shard,
                      const struct configuration_replica *replica);

#endif
