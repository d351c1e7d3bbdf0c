/* server/driver/peers_private.h: the structures and functions that peers.c shares with link.c,
 * link_handshake.c, link_tool.c and listener.c. */
#ifndef SERVER_DRIVER_PEERS_PRIVATE_H
#define SERVER_DRIVER_PEERS_PRIVATE_H

#include "base/list.h"
#include "base/machine.h"
#include "io/channel.h"
#include "server/driver/link_health.h"
#include "server/driver/link_log.h"
#include "server/driver/link_stream.h"
#include "server/driver/peer_auth.h"
#include "server/driver/peer_keys.h"
#include "server/driver/peers.h"

#define RETRY_US_MIN 5000
#define RETRY_US_MAX 500000

enum {
    CONNECTING,
    SECURING,
    APPLYING,
    APPLIED,
    CHALLENGING,
    GREETING,
    PROBING,
    CONFIRMING,
    OPEN,
    CLOSED
};

struct link {
    struct machine machine;
    struct peers *peers;
    struct neighbour *peer; /* NULL for a tool, and for an accepted link before its HELLO. */
    struct channel channel;
    struct list_link all, dirty, lazy, backlog, stranger;
    struct peer_auth handshake;
    struct link_stream stream;
    struct tls_peer certificate; /* The peer's, once a TCP link has left SECURING. */
    uint64_t greet_until_us;
    bool is_tcp;
    bool is_outdated; /* The link is on demand, and the peer has restarted since (PEERS-13). */
    struct link_health health;
    enum link_failure failure;        /* Why the link is about to be closed, for the log. */
    char host[SOCKET_HOST_BYTES_MAX]; /* Where an accepted link comes from. */
    /* The peer's latest incarnation, a number that changes with each restart (PEERS-5). */
    uint32_t incarnation;
    uint8_t role;
    uint16_t tool_node; /* The number of a tool that has sent a command, or 0 (PEERS-10). */
    uint64_t tool_nonce;
};

struct neighbour {
    struct list_link known; /* The link in peers.neighbours. */
    uint16_t node;
    uint32_t configured_incarnation;
    bool is_local; /* The node is a state machine of this process. */
    bool is_connected_by_us;
    /* The link opens on demand, and these encoded messages wait for it until a time (PEERS-13). */
    bool is_on_demand;
    struct stream_bytes queued;
    uint64_t queued_until_us;
    char address[SOCKET_ADDRESS_BYTES_MAX];
    uint32_t address_index; /* Each failed attempt moves on to the name's next address. */
    struct link *link;
    uint64_t retry_at_us, retry_us;
    bool is_declared_dead; /* The controller has logged that, so failures to connect are no news. */
    char name[32];         /* The node's name in the configuration, or empty. */
    struct link_log log;
};

struct peers {
    struct peers_options options;
    /* This process's incarnation, a number that changes with each restart. It is sent in HELLO
     * (PEERS-5). */
    uint32_t incarnation;
    uint8_t format_level; /* The cluster's level, or 0 before the first configuration. */
    struct list listeners, links, dirty, backlogs;
    /* The links that have only lazy messages to send, and when those must go (PEERS-15). */
    struct list lazy;
    uint64_t lazy_until_us;
    struct list strangers; /* The accepted links that belong to no node, oldest first (PEERS-1). */
    uint32_t stranger_count, stranger_count_max;
    struct link_log stranger_log;
    uint64_t sent_count, sent_bytes; /* See struct peers_count. */
    uint32_t tool_count;             /* The tools that have been given a number (PEERS-10). */
    uint64_t tick_us; /* When to examine the TCP links next, or UINT64_MAX if there are none. */
    uint32_t tick_count, resting_count; /* The resting links of the last tick (LINK-HEALTH-5). */
    struct list neighbours; /* The entries of by_node as a list, because that array is sparse. */
    struct neighbour *by_node[NODE_NUMBER_END];
    uint8_t *secret;
    struct peer_keys *keys;
    uint64_t review_us;   /* When to judge the certificates of all links again, or UINT64_MAX. */
    uint64_t deadline_us; /* No handshake timeout, reconnect or accept is due before this time. */
};

/* A node as log lines name it, such as "store2 at 10.0.0.2:7000". */
struct peer_label {
    char text[SOCKET_ADDRESS_BYTES_MAX + 48];
};

/* ---- peers.c ---- */

void peer_retry_later(struct peers *peers, struct neighbour *peer);
struct peer_label peer_label(const struct neighbour *peer);
void peer_log_attempt(struct neighbour *peer, enum link_failure failure);
struct neighbour *peer_of(struct peers *peers, uint16_t node);
/* Returns whether this process has to open a link to the peer if there is none. */
bool peer_is_wanted(const struct neighbour *peer);
/* Returns whether this process keeps its own new link when the peer connects too (PEERS-14). */
bool peer_keeps_own_link(const struct peers *peers, const struct neighbour *peer);

/* Lets the next flush send the lazy messages of all links (PEERS-15). */
void peers_hurry(struct peers *peers);

/* ---- listener.c ---- */

/* Accepts connections again after a lack of descriptors. */
void listeners_resume(struct peers *peers);
void listeners_close(struct peers *peers);

/* ---- link.c ---- */

void message_append(struct peers *peers, struct stream_bytes *bytes, const struct message *message,
                    void (*encode)(struct writer *, const struct message *));
/* Makes the next flush send what the link holds. */
void link_mark_dirty(struct link *link);
void link_encode(struct link *link, const struct message *message);
/* Moves the messages that have waited for this link into it. */
void link_take_queued(struct link *link);
void link_keep_alive(struct link *link, size_t padding_bytes);
/* Sends a KEEPALIVE that fills a packet. */
void link_probe(struct link *link);
/* Ticks are aligned to the clock, so that the daemons of a host wake up together. */
uint64_t link_next_tick_us(uint64_t now_us);
struct link *link_open(struct peers *peers, int fd, uint8_t first_state);
void link_free(struct link *link);
void link_leave_strangers(struct link *link);
/* Closes and frees a link. The state machines are notified last, because their effects may send on
 * other links. */
void link_close(struct link *link);
/* Closes a link that has failed. Its unsent bytes are dropped, because the kernel would otherwise
 * deliver them when the path recovers, possibly minutes later. */
void link_abort(struct link *link, enum link_failure failure);
void link_work(struct link *link);
void link_flush(struct link *link);
/* Sends a heartbeat on a TCP link, or closes the link if it has failed (PEERS-8). */
void link_tick(struct link *link, uint64_t now_us);

/* ---- link_handshake.c ---- */

void link_challenge(struct link *link);
/* Returns whether the link's certificate is admitted for this node (PEERS-11). */
bool link_is_admitted(struct link *link, uint16_t node);
/* Ends the state SECURING. Returns false if the link must be closed. */
bool link_accept_certificate(struct link *link);
/* Handles the peer's CHALLENGE. Returns false if the link must be closed. */
bool link_accept_challenge(struct link *link, const struct message *message);
/* Handles the two KEEPALIVE messages that end the handshake of a TCP link (PEERS-9). */
bool link_accept_probe(struct link *link, const struct message *message);
/* Verifies the peer's HELLO. Returns false if the HMAC of the cluster's
 * secret or the node number is wrong, and the connection must be closed. */
bool link_accept_hello(struct link *link, const struct message *message);

/* ---- link_tool.c ---- */

void link_answer_tool(struct link *link, const struct message *request);
/* Passes a tool's command to the controller (PEERS-10). */
void link_take_command(struct link *link, struct message *message, uint64_t now_us);
/* Passes the one request of a guest to the controller (PEERS-12). Returns false for any other. */
bool link_take_application(struct link *link, struct message *message, uint64_t now_us);
/* Sends a reply to the newest tool that has the receiver's number and the request's nonce. */
void peers_send_to_tool(struct peers *peers, const struct message *message);

#endif
