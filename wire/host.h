/* wire/host.h: the record of a host, which the placement stores and every configuration carries.
 *
 * A host is one data directory of the `tessera` tool on one machine. A cluster has no host records
 * until `tessera up --address` has made it reachable, and neither has one whose daemons were
 * started by hand.
 *
 * Each node of a host has two addresses. The one that it registers is a Unix socket, which only the
 * same host uses. The other is a TCP port, which follows from the host's first port:
 *
 *     port        the controller            (only on a host that has one)
 *     port + 1    etcd, for its clients     (likewise)
 *     port + 2    etcd, for its members     (likewise)
 *     port + 3 .. the storage nodes, and after them the SQL daemons
 *     then        the nodes that `tessera scale` has added, and the stream node (S6), in the order
 *                 of their addition
 *
 *   (HOST-1) The record of a removed host stays for a time, so that the host can be told why it is
 *       refused. Its name, its address and all its numbers are free for later hosts.
 *   (HOST-2) A present host never gives up a node number or a port, so that the port of a running
 *       node never changes. A host that shrinks leaves its last numbers of a role unused.
 */
#ifndef WIRE_HOST_H
#define WIRE_HOST_H

#include "wire/member.h"

#define HOSTS_MAX              255
#define HOST_CONTROLLERS_MAX   3
#define HOST_NAME_BYTES_MAX    253 /* The longest DNS name. It also limits the address. */
#define HOST_FINGERPRINT_BYTES 32
#define HOST_PUBLIC_KEY_BYTES  91
#define HOST_PORT_DEFAULT      7400
/* The size of a buffer for ADDRESS:PORT, with brackets around an IPv6 address and a final NUL. */
#define HOST_ENDPOINT_BYTES    (HOST_NAME_BYTES_MAX + 9)
#define HOST_CONTROLLERS_BYTES (HOST_CONTROLLERS_MAX * HOST_ENDPOINT_BYTES)

enum host_port_offset {
    HOST_PORT_CONTROLLER,
    HOST_PORT_ETCD_CLIENT,
    HOST_PORT_ETCD_PEER,
    HOST_PORT_NODES,
};

/* Consecutive node numbers of one role. */
struct host_run {
    uint16_t first, count;
};
#define HOST_ADDED_RUNS_MAX 30
/* The size of a buffer for host_runs_format. */
#define HOST_RUNS_BYTES ((2 + HOST_ADDED_RUNS_MAX) * sizeof "65535+65535")

/* The node numbers of a host. A witness has only a controller. */
struct host_nodes {
    uint16_t controller; /* 1 to HOST_CONTROLLERS_MAX, or 0 if the host runs none. */
    uint16_t storage_first, storage_count;
    uint16_t sql_first, sql_count;
    /* These are 0 until the host is scaled (HOST-2). */
    uint16_t storage_unused, sql_unused;
    uint16_t added_count;
    struct host_run added[HOST_ADDED_RUNS_MAX];
};

struct host_record {
    uint16_t number; /* The record's place in the list of hosts, counted from 1. */
    /* This rises with each host that joins or becomes a voter, and is never repeated. A record with
     * 0 here is read back with its `number`. */
    uint32_t serial;
    struct slice name;    /* The label that the host's nodes register as their `host`. */
    struct slice address; /* An IP address or a DNS name, without a port or brackets. */
    /* The label of the host's zone (E8). A host with an empty
     * label is a zone of its own. */
    struct slice zone;
    uint16_t port;                                   /* The first of the host's ports. */
    uint8_t key_fingerprint[HOST_FINGERPRINT_BYTES]; /* The SHA-256 of the host's public key. */
    /* That key in DER form, or zeros. The members of etcd trust it if the host has a controller. */
    uint8_t public_key[HOST_PUBLIC_KEY_BYTES];
    struct host_nodes nodes;
    bool is_witness;
    bool is_removed; /* HOST-1 */
};

/* The first returns whether the host has the number, and the second whether it also uses it. */
bool host_nodes_have(const struct host_nodes *nodes, uint16_t node);
bool host_nodes_use(const struct host_nodes *nodes, uint16_t node);
/* Returns how many storage or SQL daemons the host runs. */
uint32_t host_nodes_count(const struct host_nodes *nodes, enum node_role role);
/* Returns the host's node of this role with this index, which may be an unused one, or 0. */
uint16_t host_nodes_at(const struct host_nodes *nodes, enum node_role role, uint32_t index);
/* Gives the host further numbers, and as many ports. Returns false if it has too many runs. */
MUST_USE bool host_nodes_add(struct host_nodes *nodes, struct host_run run);
/* Lists all storage and SQL numbers in the order of their ports, such as "11+2,155+1,15+2". */
void host_runs_format(const struct host_nodes *nodes, char text_out[HOST_RUNS_BYTES]);
/* Replaces the host's numbers by such a list, of which it uses as many as it did before. An empty
 * text changes nothing. Returns false, and changes nothing, if the list is malformed or too short.
 */
MUST_USE bool host_runs_parse(const char *text, struct host_nodes *nodes_io);
/* Returns the distance of a node's port from the host's first port. The host must have the node. */
uint16_t host_port_offset(const struct host_nodes *nodes, uint16_t node);
/* Returns how many consecutive ports the host uses. */
uint32_t host_port_count(const struct host_nodes *nodes);
/* Formats ADDRESS:PORT as io/socket.h expects it. */
void host_endpoint(struct slice address, uint32_t port, char endpoint_out[HOST_ENDPOINT_BYTES]);
/* Formats the address at which other hosts reach a node. The host must have the node. */
void host_node_endpoint(const struct host_record *host, uint16_t node,
                        char endpoint_out[HOST_ENDPOINT_BYTES]);
/* Returns whether the text can be the name, address or zone of a host. It can if it has 1 to
 * HOST_NAME_BYTES_MAX letters, digits and characters of ".:_-", and does not begin with "-". */
bool host_name_is_valid(struct slice text);

/* Returns whether the two hosts are the same one, or have the same zone label. */
bool hosts_share_zone(const struct host_record *a, const struct host_record *b);
/* Replaces the slices of the record by copies in `arena`. */
void host_copy_texts(struct host_record *host, struct arena *arena);

/* Returns the host that has this node, or NULL. It is a removed one only if no present host has
 * taken over the number. */
const struct host_record *host_of_node(const struct host_record *hosts, uint32_t count,
                                       uint16_t node);
/* Returns the host with this key, which may be a removed one, or NULL. */
const struct host_record *host_of_key(const struct host_record *hosts, uint32_t count,
                                      const uint8_t fingerprint[HOST_FINGERPRINT_BYTES]);
/* Returns the host that is not removed and has this name or else this address, or NULL. */
const struct host_record *host_named(const struct host_record *hosts, uint32_t count,
                                     struct slice name);

/* Lists the addresses of the controllers in the order of their numbers, such as
 * "10.0.0.1:7400,,10.0.0.3:7400". The entry of a number that no host has is empty. */
struct slice host_controllers(const struct host_record *hosts, uint32_t count,
                              char list_out[HOST_CONTROLLERS_BYTES]);
/* Returns a controller's entry in such a list, or an empty slice. */
struct slice host_controllers_entry(struct slice list, uint16_t node);

size_t host_encoded_size(const struct host_record *host);
void host_write(struct writer *writer, const struct host_record *host);
struct slice host_encode(const struct host_record *host, struct arena *arena);
/* Decodes a record, whose slices then point into the reader's bytes. Fails the reader if a text, a
 * node number or a port is out of range. */
void host_read(struct reader *reader, struct host_record *host_out);

#endif
