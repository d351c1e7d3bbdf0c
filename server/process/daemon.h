/* server/process/daemon.h: the options, directory, event loop and driver that every daemon has. */
#ifndef SERVER_PROCESS_DAEMON_H
#define SERVER_PROCESS_DAEMON_H

#include "io/memory.h"
#include "io/socket.h"
#include "io/topology.h"
#include "server/driver/driver.h"
#include "server/driver/liveness_monitor.h"
#include "server/driver/peers.h"
#include "server/process/directory_key.h"
#include "server/process/setting.h"
#include "wire/join.h"

/* The text that a daemon writes to its pid file once it is ready to serve. */
#define DAEMON_SERVES "serves"

/* If the controller finds this file in its directory, it removes the file and starts to rebuild the
 * placement (R9). The file is empty, or holds the id of the plan that the operator has
 * confirmed. */
#define RECOVER_FILE "recover"

/* If the controller finds this file, it removes it, and may lead without the other hosts (R6). */
#define ALONE_FILE "alone"

/* This file in a node's directory says that its host has left the cluster. The commands of the tool
 * then ignore the node. */
#define REMOVED_FILE "removed"
#define REMOVED_TEXT "`tessera leave` has removed this daemon from its cluster.\n"

/* Once a cluster has several hosts, each daemon keeps the controllers' addresses in this file, so
 * that the tool finds controllers that have joined later than this host. It has the revision of a
 * configuration, a space, and the list of host_controllers. A line "confirmed" may follow (N3c). */
#define CONTROLLERS_FILE "controllers"

/* While the controller wants stream nodes on a host, its storage daemons list their numbers
 * in this file (tool/host/stream_nodes.h). */
#define STREAMS_FILE       "streams"
#define STREAMS_FILE_BYTES 32

/* The longest time for an orderly stop. Docker sends SIGKILL after 10 s. */
#define DAEMON_DRAIN_US 8000000

#define DAEMON_DURABILITY_HELP                                                                     \
    "sync (default): acknowledge a commit after a flush on every in-sync replica. replicated: "    \
    "acknowledge before the sync. If all replicas then lose power, the last 10 ms of commits may " \
    "be lost, but each transaction survives whole or not at all."

#define DAEMON_MASTER_KEY_HELP                                                                     \
    "Encrypt the data on disk. SOURCE is a file with the key, or exec:PROGRAM for a program that " \
    "prints it."

struct daemon_options {
    char *data;           /* This node's own directory. */
    char *name;           /* The node's name, such as "sql1". */
    char *host;           /* The name of the node's host. All nodes with NULL count as one host. */
    char *listen;         /* The address for peers and tools. NULL means peer.sock in `data`. */
    char *network_listen; /* A second address for them, which other hosts use, or NULL. */
    /* The controllers' addresses as host_controllers lists them, or NULL if there is only the one
     * in this process. */
    char *meta;
    char *secret_file;  /* NULL means the file `secret` in `data`. A missing file is created. */
    char *certificates; /* The folder with the host's certificates, or NULL. */
    char *master_key;   /* The source of the master key (io/master_key.h), or NULL. */
    char *processors;   /* The processors to which the event loop is pinned, or NULL for any. */
    uint64_t node;
    uint64_t memory_bytes;
    uint64_t timeout_scale;           /* The factor for all failure timeouts (N7). 0 means 1. */
    bool skips_leases, trusts_clocks; /* T18 */
    /* Tests set this to limit batches of writes, lookups and returned rows to about this many rows.
     * 0 keeps the usual sizes. */
    uint64_t batch_rows;
};

struct daemon {
    enum hypervisor hypervisor; /* Only a daemon that stores rows finds this out. */
    struct daemon_options options;
    /* If this is not NULL, an orderly stop calls it after each iteration of the event loop, until
     * it returns true or the time `until_us` has come (DAEMON-4). */
    bool (*drain)(void *context, uint64_t until_us);
    /* If this is not NULL, it undoes a drain for a restart that was given up (DAEMON-5). It is also
     * called when there is nothing to undo. */
    void (*resume)(void *context);
    /* If this is not NULL, it is called after each iteration of the event loop. */
    void (*on_turn)(void *context);
    struct loop *loop;
    struct heap heap;
    struct driver *driver;
    struct daemon_notes *notes;
    char listen_address[SOCKET_ADDRESS_BYTES_MAX];
    const char *client_address; /* The TCP address of a SQL daemon for clients, or NULL. */
    uint64_t started_us, started_wall_us;
    struct join_access join_access; /* Empty unless the daemon is a controller with a CA. */
    uint8_t recorded_level;         /* The format level that the directory had at the start. */
    /* That controller, and the function that gives it a changed join_access. */
    struct controller *controller;
    void (*set_join_access)(struct controller *controller, const struct join_access *access);
    struct credentials_job *credentials_job; /* NULL until the credentials first change (N9). */
    /* A controller shows joining hosts which master key its host has. Otherwise it is empty. */
    char key_fingerprint[KEY_FINGERPRINT_TEXT_BYTES];
    const struct json *previous_run; /* A controller's last events before its restart, or NULL. */
    int lock_fd;
    bool is_ready;
    bool stops_host; /* ADMIN_STOP_HOST has arrived. */
    bool may_stop;   /* The daemon was told to prepare for a restart, and has drained (DAEMON-5). */
};

/* These define --trust-clocks, --skip-leases and --timeout-scale, which the tool has too. */
struct setting daemon_clocks_setting(bool *trusts_clocks);
struct setting daemon_leases_setting(bool *skips_leases);
struct setting daemon_timeout_setting(uint64_t *scale);
#define DAEMON_SETTING_COUNT 16
/* Writes the DAEMON_SETTING_COUNT option definitions that all daemons have to `rows_out`. */
void daemon_settings(struct daemon_options *options, struct setting *rows_out);

/* Locks the data directory, creates the event loop and the driver, and listens for peers. The
 * process exits with a message if the directory or the address is in use. */
void daemon_open(struct daemon *daemon, const struct daemon_options *options, uint8_t role);
/* Connects to the controllers of --meta that have a lower node number than this daemon. */
void daemon_connect_controllers(struct daemon *daemon);
/* Runs the event loop until a signal or a state machine stops it. Returns the exit status, which is
 * 0 after a signal. `is_ready` is polled after each iteration of the loop until it returns true,
 * and the daemon then reports that it serves. If `is_ready` is NULL, it does so after the first
 * iteration. `context` is also passed to the daemon's callbacks. */
int daemon_run(struct daemon *daemon, bool (*is_ready)(void *context), void *context);
/* Waits until the daemon's notes are on disk. Call it after the last turn of the loop, so that a
 * slow disk does not delay the messages with which the daemon leaves (N7). */
void daemon_finish(struct daemon *daemon);
/* Reads the cluster's secret like secret_read, and first creates its file if that is missing. */
struct slice daemon_secret(const struct daemon *daemon);
/* Returns the address at which peers connect to this daemon. */
struct slice daemon_address(const struct daemon *daemon);
/* Returns the name of the daemon's host, which may be empty. */
struct slice daemon_host(const struct daemon *daemon);
/* Builds the path of a file in the data directory. The process exits if the path is too long. */
void daemon_path(const struct daemon *daemon, const char *name, char path_out[4096]);

#endif
