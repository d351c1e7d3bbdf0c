/* tests/unit/meta/meta_world.h: a test fixture with a controller, its configuration store and a
 * simulated clock. The test plays all other nodes. */
#ifndef TESTS_UNIT_META_META_WORLD_H
#define TESTS_UNIT_META_META_WORLD_H

#include "meta/meta.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/meta/fake_store.h"

struct meta_world {
    struct chunks chunks, state_chunks;
    struct controller *controller;
    struct fake_store store;
    /* `arena` holds the effects of a step, and `kept` holds lasting copies of them. */
    struct arena arena, kept;
    struct effects effects;
    uint64_t now_us, deadline_us;
    int64_t wall_offset_us;    /* That of the controller's host, or 0 if it has no wall clock. */
    struct beat sql_beats[16]; /* The last heartbeat that asked each SQL daemon for a reply. */
    struct controller_options options;
    /* The last configuration that the controller sent. */
    struct cluster_configuration *configuration;
    struct message last[256]; /* The last message of each kind that the controller sent. */
    uint32_t sent_count[256];
    struct buffer notes; /* The controller's log lines. */
    const char *host;    /* The host name for nodes that register next, or NULL for none. */
    /* Whether the fixture plays the system shard, and the last request that it has answered. */
    bool serves_dictionary;
    uint64_t answered_id;
    /* The last registration of each storage node, which has what its directory records. */
    struct register_node directories[NODES_MAX];
    const char *stopped; /* Why the controller has stopped, or NULL. */
};

void meta_world_open(struct meta_world *world, uint16_t storage_nodes, uint16_t replicas,
                     enum durability durability);
/* Opens a cluster in `sync` mode with the given number of shards for each node. */
void meta_world_open_wide(struct meta_world *world, uint16_t storage_nodes, uint16_t replicas,
                          uint16_t shards_per_node);
void meta_world_close(struct meta_world *world);
/* Replaces the controller by a new one on the same configuration store. */
void meta_world_restart(struct meta_world *world);
/* From now on, answers the controller as a system shard that starts with an empty dictionary and
 * accepts every write. */
void meta_world_serve_dictionary(struct meta_world *world);
void meta_world_send(struct meta_world *world, const struct message *message);
void meta_world_pass(struct meta_world *world, uint64_t us);
/* Advances the clock while two nodes send heartbeats. A node number of 0 is ignored. */
void meta_world_live(struct meta_world *world, uint64_t us, uint16_t node, uint16_t other);
void meta_world_peer(struct meta_world *world, uint16_t node, enum peer_state state);
/* A `position` for meta_world_register that stands for an empty log. */
#define META_WORLD_EMPTY UINT64_MAX
/* Connects and registers a node. Returns its incarnation, or 0 if it is refused. `position` is the
 * end of its log, in term 1, for the group's first shard. 0 means that it has no log. */
uint32_t meta_world_register(struct meta_world *world, uint16_t node, uint64_t nonce,
                             uint64_t position);
/* These are the two halves of meta_world_register, between which a test can change the request. The
 * second records the incarnation if it is told to, and returns the last reply. */
struct register_node meta_world_request(struct meta_world *world, uint16_t node, uint64_t nonce,
                                        uint64_t position);
const struct registered *meta_world_present(struct meta_world *world,
                                            const struct register_node *request);
/* Sends a primary's proposal, and returns the status of the DECIDED reply. */
uint8_t meta_world_propose(struct meta_world *world, enum proposal_kind kind, uint16_t node,
                           uint32_t incarnation);
void meta_world_suspect(struct meta_world *world, uint16_t from, uint16_t node, uint8_t proof);
const struct configuration_shard *meta_world_shard(struct meta_world *world, uint16_t shard);
uint32_t meta_world_incarnation(struct meta_world *world, uint16_t node);
bool meta_world_has_noted(const struct meta_world *world, const char *text);
bool meta_world_is_live(struct meta_world *world, uint16_t node);

#endif
