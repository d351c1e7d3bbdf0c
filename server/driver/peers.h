/* server/driver/peers.h: connections between the nodes of a cluster: frames in, frames out.
 *
 * Of two nodes the one with the larger number connects. Both prove that they know the cluster's
 * secret (peer_auth.h) before any other message is accepted.
 */
#ifndef SERVER_DRIVER_PEERS_H
#define SERVER_DRIVER_PEERS_H

#include "io/io.h"
#include "wire/configuration.h"
#include "wire/step.h"

struct json_builder;

/* The most accepted connections that may be unauthenticated at a time. */
#define PEERS_STRANGERS_MAX 256

struct peers;

struct peers_options {
    struct loop *loop;
    struct chunk_source *source;
    uint16_t node; /* of this process */
    uint8_t role;  /* enum node_role */
    struct slice secret;
    void *context;
    /* A message came; it is valid during the call. */
    void (*deliver)(void *context, const struct message *message, uint64_t now_us);
    /* A connection to a node opened or closed. */
    void (*changed)(void *context, uint16_t node, uint32_t incarnation, enum peer_state state);
    /* A tool asks for the state of this process: JSON object members. */
    void (*describe)(void *context, struct json_builder *json);
};

struct peers *peers_open(const struct peers_options *options);
void peers_close(struct peers *peers);
/* Accepts connections on a listening socket, which is theirs from now on. */
void peers_accept_on(struct peers *peers, int listening_fd);
/* Keeps connected to this node at this address from now on. */
void peers_add(struct peers *peers, uint16_t node, struct slice address);
/* A machine of this process has this number: nobody connects to it, and nobody else may have it. */
void peers_add_local(struct peers *peers, uint16_t node);
/* The same for every node of the configuration that this one connects to. */
void peers_learn(struct peers *peers, const struct cluster_configuration *configuration);
/* Encodes it for header.to_node; without a connection it is lost, as on any network. */
void peers_send(struct peers *peers, const struct message *message);
/* One send for each connection that has something to send. */
void peers_flush(struct peers *peers);
/* Delivers some of what has come and had no room in its turn. */
void peers_work_off(struct peers *peers);
/* One of these two has something to do. */
bool peers_has_work(const struct peers *peers);
/* When peers_on_deadline wants to be called; UINT64_MAX: not. */
uint64_t peers_deadline_us(const struct peers *peers);
void peers_on_deadline(struct peers *peers, uint64_t now_us);
struct peers_count {
    uint32_t all, by_rings;
};
struct peers_count peers_connected(const struct peers *peers);

#endif
