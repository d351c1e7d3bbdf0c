/* server/driver/peers.h: the connections between the daemons of a cluster.
 *
 * Of two nodes with a standing link (wire/link_plan.h), the one of the higher rank connects. The
 * ranks rise from controllers over storage nodes and SQL daemons to stream nodes, and then with
 * the number.
 *
 * Both ends prove that they know the cluster's secret (peer_auth.h) before any other message is
 * accepted. Every TCP connection uses TLS 1.3, and peer_keys.h states which certificates are
 * admitted.
 */
#ifndef SERVER_DRIVER_PEERS_H
#define SERVER_DRIVER_PEERS_H

#include "wire/configuration.h"
#include "wire/step.h"

struct json_builder;
struct loop;

/* The most accepted connections that belong to no node. A low limit of descriptors reduces it. */
#define PEERS_STRANGERS_MAX 256

struct peers;

struct peers_options {
    struct loop *loop;
    struct chunk_source *source;
    uint16_t node; /* This process's node number. */
    uint8_t role;  /* enum node_role */
    struct slice secret;
    uint32_t timeout_scale; /* The factor for all failure timeouts (N7). 0 means 1. */
    /* The folder with the host's certificates, or NULL. The process exits if it cannot be used. */
    const char *certificates;
    void *context;
    /* Called for each received message, which is valid only during the call. */
    void (*deliver)(void *context, const struct message *message, uint64_t now_us);
    /* Called when the connection to a node has opened or closed. */
    void (*changed)(void *context, uint16_t node, uint32_t incarnation, enum peer_state state);
    /* Called for a status request. It adds the status of this process to the JSON object. */
    void (*describe)(void *context, struct json_builder *json);
    /* Like `describe`, for the commands about blockers and the workload. It may be NULL. */
    void (*answer_tool)(void *context, const struct admin *request, struct json_builder *json);
};

struct peers *peers_open(const struct peers_options *options);
void peers_close(struct peers *peers);
/* Uses a copy of this secret for new links, and reloads the certificates (N9). Open links stay. The
 * second function returns true until the new certificates are in use. */
void peers_set_credentials(struct peers *peers, struct slice secret);
bool peers_are_reloading(const struct peers *peers);
/* Accepts connections on a listening socket, and takes ownership of the descriptor. */
void peers_accept_on(struct peers *peers, int listening_fd);
/* Accepts connections at HOST:PORT as soon as that is possible, and follows the name if it gets
 * another address. Failures are logged and retried. */
void peers_listen(struct peers *peers, const char *address);
/* Connects to the node at this address, and reconnects whenever the connection closes. */
void peers_add(struct peers *peers, uint16_t node, struct slice address);
/* Declares that a state machine of this process has this node number. No connection is made to that
 * node, and a peer that claims its number is refused. */
void peers_add_local(struct peers *peers, uint16_t node);
/* Calls peers_add for every node of the configuration to which this process has to connect. */
void peers_learn(struct peers *peers, const struct cluster_configuration *configuration);
/* Encodes the message into the buffer for header.to_node. The message is dropped if a standing
 * link is not open, because the protocols tolerate lost messages. */
void peers_send(struct peers *peers, const struct message *message);
/* Returns the bytes in that buffer. */
size_t peers_unsent_bytes(const struct peers *peers, uint16_t node);
/* Sends the buffered messages, with one send for each connection. */
void peers_flush(struct peers *peers);
/* Delivers received messages that earlier event loop iterations had no time for, up to a time limit
 * for each connection. */
void peers_process_backlog(struct peers *peers);
/* Returns whether peers_flush or peers_process_backlog has anything to do. */
bool peers_has_work(const struct peers *peers);
/* Returns when peers_on_deadline has to be called, or UINT64_MAX for never. */
uint64_t peers_deadline_us(const struct peers *peers);
void peers_on_deadline(struct peers *peers, uint64_t now_us);
/* The number of open connections to nodes, and how many of them use shared memory. */
struct peers_count {
    uint32_t all, by_rings;
    /* The messages since the start. KEEPALIVE and the replies that report this do not count. */
    uint64_t sent_count, sent_bytes;
};
struct peers_count peers_connected(const struct peers *peers);

#endif
