/* wire/member.h: the messages for cluster membership, failure detection and configuration changes.
 *
 * PEER is the only message that never crosses a connection. The driver, which is the event loop
 * around a state machine, creates it locally.
 */
#ifndef WIRE_MEMBER_H
#define WIRE_MEMBER_H

#include "base/format_level.h"
#include "base/limits.h"
#include "wire/message_field.h"

enum node_role { ROLE_META = 1, ROLE_STORAGE = 2, ROLE_SQL = 3, ROLE_TOOL = 4, ROLE_STREAM = 5 };
/* Each role has its own node numbers. Those of the storage nodes lie in two ranges. Tables of
 * storage nodes use node_storage_index.
 *
 *     1 to 7          controllers
 *     11 to 154       store1 to store144
 *     201 to 455      SQL daemons
 *     501 to 755      stream nodes. Host N has 500 + N.
 *     901 to 1023     connections of tools
 *     1145 to 1960    store145 to store960
 */
#define NODE_META_FIRST         1
#define NODE_STORAGE_FIRST      11
#define NODE_SQL_FIRST          201
#define NODE_STREAM_FIRST       501
#define NODE_STREAM_COUNT       255
#define NODE_TOOL_FIRST         901
#define NODE_TOOL_END           1024
#define NODE_STORAGE_HIGH_FIRST 1145
#define NODE_STORAGE_LOW_COUNT  HOST_STORAGE_NODES_MAX
#define NODE_STORAGE_HIGH_COUNT (NODES_MAX - NODE_STORAGE_LOW_COUNT)
#define NODE_NUMBER_END         (NODE_STORAGE_HIGH_FIRST + NODE_STORAGE_HIGH_COUNT)

/* Returns the index of a storage node, which is below NODES_MAX, or NODES_MAX for other numbers. */
static inline uint32_t node_storage_index(uint64_t node) {
    if (node - NODE_STORAGE_FIRST < NODE_STORAGE_LOW_COUNT)
        return (uint32_t)(node - NODE_STORAGE_FIRST);
    if (node - NODE_STORAGE_HIGH_FIRST < NODE_STORAGE_HIGH_COUNT)
        return (uint32_t)(node - NODE_STORAGE_HIGH_FIRST) + NODE_STORAGE_LOW_COUNT;
    return NODES_MAX;
}

/* The inverse of node_storage_index. */
static inline uint16_t node_storage_number(uint32_t index) {
    return (uint16_t)(index < NODE_STORAGE_LOW_COUNT
                          ? NODE_STORAGE_FIRST + index
                          : NODE_STORAGE_HIGH_FIRST + index - NODE_STORAGE_LOW_COUNT);
}

static inline bool node_is_storage(uint64_t node) { return node_storage_index(node) < NODES_MAX; }
static inline bool node_is_sql(uint64_t node) { return node - NODE_SQL_FIRST < SQL_NODES_MAX; }
static inline bool node_is_stream(uint64_t node) {
    return node - NODE_STREAM_FIRST < NODE_STREAM_COUNT;
}

/* CHALLENGE and then HELLO are the first two messages on every connection, in both directions.
 * `proof` shows that the sender knows the cluster's secret (server/driver/peer_auth.h). */
#define CHALLENGE_FIELDS(F) F(bytes, nonce)
#define HELLO_FIELDS(F)                                                                            \
    F(u16, node) F(u8, role) F(u32, incarnation) F(u8, wire_version) F(bytes, proof)

/* KEEPALIVE: the heartbeat of a TCP connection, which no state machine sees. `padding` makes some
 * of them fill a whole packet (server/driver/link_health.h). */
#define KEEPALIVE_FIELDS(F) F(bytes, padding)

enum peer_state { PEER_OPEN = 1, PEER_CLOSED = 2, PEER_DEAD = 3 };
/* PEER: driver -> its own state machine. Reports that the connection to a node has opened or
 * closed, or that the node is dead. PEER_DEAD is certain, because a watcher on the node's host saw
 * its threads die. After PEER_CLOSED the node may still be running. */
#define PEER_FIELDS(F) F(u16, node) F(u32, incarnation) F(u8, peer_state)

/* REGISTER: node -> controller, when the node starts. It requests a new incarnation number. Other
 * nodes connect to `address`. `host` names the machine, and all nodes with an empty `host` count as
 * being on one machine. seen_revision is the newest configuration that the node has accepted (R6).
 *
 * The other fields describe the directory of a storage node (N4):
 *
 *     stores                  Its logs, each as u16 shard, u32 term, u64 position.
 *     cluster_id              The cluster that it belongs to, or 0 if it records none.
 *     recorded_incarnation    The last incarnation that it records, and the nonce of that process.
 *     is_damaged              Its files cannot be recovered, so `stores` is empty.
 *     configuration           The last configuration that it holds, for `tessera recover`.
 *     timestamp_max           The highest commit timestamp and table id in it, likewise.
 *
 * The last four fields describe the node's program: its release, the format levels that it reads,
 * and its COLLATION_WEIGHTS_VERSION (E7). register_describe_program sets them.
 *
 * The reply is REGISTERED. A SQL daemon must not plan a statement with a dictionary that is older
 * than the reply's dictionary_version (V5). That is 0 while the controller has not loaded the
 * dictionary, and the controller repeats the reply once it has.
 *
 * A storage node follows `action`, and `reason` explains that to the operator. The snapshot
 * counter must exceed timestamp_floor, which is 0 unless the placement was rebuilt (R9). The
 * actions ERASE and REMOVED also arrive without a request, and REMOVED applies to every role (E1).
 */
#define REGISTER_FIELDS(F)                                                                         \
    F(u16, node)                                                                                   \
    F(u8, role)                                                                                    \
    F(u64, nonce)                                                                                  \
    F(bytes, name)                                                                                 \
    F(bytes, address)                                                                              \
    F(bytes, host)                                                                                 \
    F(u64, seen_revision)                                                                          \
    F(bytes, stores)                                                                               \
    F(u64, cluster_id)                                                                             \
    F(u32, recorded_incarnation)                                                                   \
    F(u64, recorded_nonce)                                                                         \
    F(u8, is_damaged)                                                                              \
    F(bytes, configuration)                                                                        \
    F(u64, timestamp_max)                                                                          \
    F(u32, table_id_max)                                                                           \
    F(bytes, release) F(u8, level_lowest) F(u8, level_highest) F(u16, weights_version)
#define REGISTERED_FIELDS(F)                                                                       \
    F(u8, status)                                                                                  \
    F(u64, nonce)                                                                                  \
    F(u16, node)                                                                                   \
    F(u32, incarnation)                                                                            \
    F(u64, revision)                                                                               \
    F(u32, dictionary_version)                                                                     \
    F(u8, action) F(bytes, reason) F(u64, cluster_id) F(u64, timestamp_floor)
enum node_action {
    NODE_ACTION_SERVE = 0,   /* Take part in the cluster. */
    NODE_ACTION_RECORD = 1,  /* Record the incarnation in the directory, and register again. */
    NODE_ACTION_WAIT = 2,    /* Leave the directory as it is, and register again later. */
    NODE_ACTION_REBUILD = 3, /* Set the directory's files aside, and start again without them. */
    NODE_ACTION_REFUSE = 4,  /* Stop until an operator has acted. */
    NODE_ACTION_RESTART = 5, /* Stop, and start again with the same directory. */
    NODE_ACTION_ERASE = 6,   /* Delete the directory's files, and start again without them. */
    NODE_ACTION_REMOVED = 7, /* Stop for good, because the node's host has left the cluster. */
};

/* CONFIGURATION: controller -> every node, after each change. It carries the whole cluster
 * configuration in the encoding of wire/configuration.h. Besides the node's state machine, its
 * event loop reads the message too, to learn the addresses of the other nodes (DRIVER-6). */
#define CONFIGURATION_FIELDS(F) F(u64, revision) F(bytes, configuration)

/* BEAT: a heartbeat between any two nodes. If `answer` is 0, the receiver must reply with a BEAT
 * that has the same `sequence` and `answer` 1. An unsolicited heartbeat has `answer` 1 and
 * `sequence` 0. A storage node answers a SQL daemon that was declared dead with its CONFIGURATION
 * instead (N5). In a storage node's heartbeat to the controller, log_floors has a u16 shard and a
 * u64 position for each in-sync replica. Its log is confirmed and synced up to there (N4b).
 *
 * The unsolicited heartbeats of a storage node give the disk space that its sorted files could
 * take as capacity_bytes, which is never 0, and the space that they do take as data_bytes. Those
 * to the controller also list in led_shards the shards that it serves as the primary. Each entry is
 * u16 shard, u32 term, u32 version, and u8 whether all confirmed records are synced (E1).
 * sync_us is the delay that the node adds to a commit (R14), or 0 if no sync of its log has ended
 * since the last BEAT. It is UINT32_MAX while the disk is stalled.
 * is_sealed tells the controller that the node takes no more records, and has synced all (E16).
 * dictionary_room_bytes is the memory that is left for definitions, or 0 if it is unknown (M6).
 *
 * The remaining fields agree on the cluster time (X21). An offset turns the monotonic clock of the
 * node into microseconds since 1970, and is 0 if it is unknown.
 *
 *     wants_clocks       The controller asks for the next three fields in the reply.
 *     monotonic_us       The node's monotonic clock.
 *     wall_offset_us     The offset of its host's wall clock.
 *     time_offset_us     The offset of the cluster time. The controller sets it with this field.
 *     time_error_us      How much later than that the cluster time may be.
 *     time_has_majority  The cluster has several hosts, and most of them have that time.
 */
#define BEAT_FIELDS(F)                                                                             \
    F(u64, sequence)                                                                               \
    F(u8, answer)                                                                                  \
    F(u8, is_sealed)                                                                               \
    F(bytes, log_floors)                                                                           \
    F(u64, capacity_bytes)                                                                         \
    F(u64, data_bytes)                                                                             \
    F(bytes, led_shards)                                                                           \
    F(u32, sync_us)                                                                                \
    F(u8, wants_clocks)                                                                            \
    F(u64, monotonic_us)                                                                           \
    F(u64, wall_offset_us)                                                                         \
    F(u64, time_offset_us)                                                                         \
    F(u64, time_error_us) F(u8, time_has_majority) F(u64, dictionary_room_bytes, FORMAT_LEVEL_0_10)

/* SUSPECT: node -> controller. The sender cannot reach this incarnation of a node. has_exited is 1
 * if the sender knows for certain that the node is dead. The controller passes such a proof on to
 * the dead node's group (T15). */
#define SUSPECT_FIELDS(F) F(u16, node) F(u32, suspect_incarnation) F(u8, has_exited)

/* UNREACHED: node -> controller. `nodes` lists, each as a u16, the live storage nodes to which the
 * sender has no connection. It replaces the sender's previous list (wire/unreached.h). */
#define UNREACHED_FIELDS(F) F(bytes, nodes)

/* POLL: standby controller -> every node. It asks whether the node misses the leading controller,
 * and tells it that the sender does not lead. The reply is POLLED. Both have the highest epoch that
 * their sender knows, and its own answer to the question (N3). knows_migration is 1 if the sender
 * knows that the placement has moved to the shared store (N1). A leader that is about to exit names
 * in `successor` the standby that should claim the placement at once. It is 0 in other polls. */
#define POLL_FIELDS(F)   F(u32, epoch) F(u8, misses_leader) F(u8, knows_migration) F(u16, successor)
#define POLLED_FIELDS(F) F(u32, epoch) F(u8, misses_leader)

/* PROPOSE: a shard's primary -> controller. It asks to add a replica to the in-sync set, to remove
 * one, or to change the shard's durability mode (R1, R2, R7). The reply is DECIDED. The controller
 * also pushes the resulting configuration in a CONFIGURATION message.
 *
 * PROPOSAL_TAKE_OVER comes from an in-sync backup instead. It asks to replace the primary `node`,
 * whose disk has stalled (R10).
 *
 * PROPOSAL_HAND_OVER asks to make the in-sync backup `node` the primary, after the sender has
 * logged its open transactions for it (E2). PROPOSAL_CHECK_HAND_OVER comes before that, and changes
 * nothing. Its status OK means that the controller could decide such a proposal promptly. */
enum proposal_kind {
    PROPOSAL_ADD_IN_SYNC = 1,
    PROPOSAL_REMOVE_IN_SYNC = 2,
    PROPOSAL_SYNC = 3,
    PROPOSAL_TAKE_OVER = 4,
    PROPOSAL_HAND_OVER = 8,
    PROPOSAL_CHECK_HAND_OVER = 9,
};
#define PROPOSE_FIELDS(F) F(u8, proposal_kind) F(u16, node) F(u32, node_incarnation)
#define DECIDED_FIELDS(F) F(u8, status) F(u8, proposal_kind) F(u16, node) F(u32, node_incarnation)

/* PEER_QUERY: SQL daemon -> another SQL daemon. It asks about the other daemon's sessions, or asks
 * it to act on them, for example for KILL. The reply is PEER_ANSWER. sql/catalog/sql_peer.h defines
 * the topics and their payloads. */
#define PEER_QUERY_FIELDS(F)  F(u8, topic) F(bytes, text)
#define PEER_ANSWER_FIELDS(F) F(u8, status) F(bytes, text)

MESSAGE_STRUCT(challenge, CHALLENGE_FIELDS)
MESSAGE_STRUCT(hello, HELLO_FIELDS)
MESSAGE_STRUCT(keepalive, KEEPALIVE_FIELDS)
MESSAGE_STRUCT(peer, PEER_FIELDS)
/* The struct is not called `register`, because that is a keyword of C. */
MESSAGE_STRUCT(register_node, REGISTER_FIELDS)
MESSAGE_STRUCT(registered, REGISTERED_FIELDS)
MESSAGE_STRUCT(configuration, CONFIGURATION_FIELDS)
MESSAGE_STRUCT(beat, BEAT_FIELDS)
MESSAGE_STRUCT(suspect, SUSPECT_FIELDS)
MESSAGE_STRUCT(unreached, UNREACHED_FIELDS)
MESSAGE_STRUCT(leader_poll, POLL_FIELDS)
MESSAGE_STRUCT(polled, POLLED_FIELDS)
MESSAGE_STRUCT(propose, PROPOSE_FIELDS)
MESSAGE_STRUCT(decided, DECIDED_FIELDS)
MESSAGE_STRUCT(peer_query, PEER_QUERY_FIELDS)
MESSAGE_STRUCT(peer_answer, PEER_ANSWER_FIELDS)

/* Describes this program in a registration. `level_max` is that of format_range_running. */
void register_describe_program(struct register_node *request, uint8_t level_max);

#endif
