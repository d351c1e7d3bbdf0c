/* server/process/deployment.h: which nodes a cluster on this machine has, and where their files
 * are.
 *
 * It is DIR/cluster.conf, written by the first `tessera up` and read by every later command. */
#ifndef SERVER_PROCESS_DEPLOYMENT_H
#define SERVER_PROCESS_DEPLOYMENT_H

#include "base/limits.h"
#include "io/io.h"
#include "wire/member.h"

#define DEPLOYMENT_PATH_BYTES_MAX 512
#define DEPLOYMENT_SQL_MAX        64
#define DEPLOYMENT_NODES_MAX      (NODES_MAX + DEPLOYMENT_SQL_MAX + META_NODES_MAX)

struct deployment {
    char directory[DEPLOYMENT_PATH_BYTES_MAX]; /* absolute */
    uint64_t storage, replicas, meta, sql, durability, memory_bytes;
    uint64_t shards; /* of each node group */
    bool is_embedded;
    bool is_bound;       /* each daemon to a core, where there are enough (layout.h) */
    bool is_safe_mode;   /* for the SQL daemons that start now; not in cluster.conf */
    uint64_t hosts;      /* that this machine pretends to be, for tests; 0, 1: one */
    uint64_t batch_rows; /* for tests; 0 keeps the usual sizes of batches and steps */
    uint64_t port;       /* for the clients of all SQL nodes; 0: there is one node */
    uint64_t ports[DEPLOYMENT_SQL_MAX]; /* of single SQL nodes */
};

struct deployment_node {
    char name[16]; /* meta1, store1, sql1 */
    uint16_t node;
    uint8_t role;  /* enum node_role */
    char host[16]; /* host1, host2 ..; empty: there is one */
    uint64_t port; /* SQL nodes */
};

/* All nodes, in the order in which they start; how many. */
uint32_t deployment_nodes(const struct deployment *deployment,
                          struct deployment_node nodes_out[DEPLOYMENT_NODES_MAX]);
/* False: there is no such node. */
bool deployment_find(const struct deployment *deployment, const char *name,
                     struct deployment_node *node_out);

/* Stores the absolute path of the directory. Returns NOT_FOUND or TOO_LARGE if it cannot. */
MUST_USE enum status deployment_set_directory(struct deployment *deployment, const char *directory);
/* NOT_FOUND: there is no cluster in the directory. INVALID: its file is damaged. DENIED: the file
 * or a node's directory is not safe (io/ownership.h), and a message was printed. */
MUST_USE enum status deployment_read(const char *directory, struct deployment *deployment_out);
MUST_USE enum status deployment_write(const struct deployment *deployment);

/* Checks all entries of the directory, the secret, and the directory of the sockets. If one is
 * unsafe, it prints a message and returns false or ends the process. */
bool deployment_check_for_start(const struct deployment *deployment);

/* DIR/<name of node>/<file>, or DIR/<file> when node is NULL. */
void deployment_path(const struct deployment *deployment, const struct deployment_node *node,
                     const char *file, char path_out[DEPLOYMENT_PATH_BYTES_MAX]);
/* The same for a unix socket: in a short directory of the user when DIR is too long for one. Some
 * bytes may be put behind its name. Ends the process if that short directory is not safe. */
void deployment_socket(const struct deployment *deployment, const struct deployment_node *node,
                       const char *file, char path_out[DEPLOYMENT_PATH_BYTES_MAX]);
/* The process that runs it, 0: none. */
int deployment_node_pid(const struct deployment *deployment, const struct deployment_node *node);
/* It runs and has told that it serves. */
bool deployment_node_serves(const struct deployment *deployment,
                            const struct deployment_node *node);
/* "meta", "storage", "sql", "embedded". */
const char *deployment_role_name(const struct deployment *deployment,
                                 const struct deployment_node *node);

#endif
