/* daemon.c: the life of every daemon.
 *
 *   lock data/pid -> listen to peers -> machines -> "ready" -> turns -> SIGTERM or STOP -> exit
 *
 *   (DAEMON-1) data/pid is locked as long as the process lives; it has the process's number, and
 *       DAEMON_SERVES from when clients or peers are served. So who runs, and how well, is known
 *       without asking.
 *   (DAEMON-2) A daemon ends as it would in a crash: what was acknowledged is on disk, the rest was
 *       not promised. So there is one way to start, and it is always exercised.
 *   (DAEMON-3) Only the loop is bound to processors. Threads take over what their maker may use, so
 *       it is bound when they are all there, and before it touches much memory. They are its
 *       own, so it may spin there; a loop that is not bound never does.
 */
#include "server/process/daemon.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/process/secret.h"

enum { SPARE_DESCRIPTORS = 1024 };

void daemon_settings(struct daemon_options *options, struct setting *rows_out) {
    const struct setting rows[DAEMON_SETTING_COUNT] = {
        {.name = "data",
         .kind = SETTING_TEXT,
         .value = &options->data,
         .what = "DIR",
         .help = "directory of this node"},
        {.name = "name",
         .kind = SETTING_TEXT,
         .value = &options->name,
         .what = "NAME",
         .help = "name of this node"},
        {.name = "host",
         .kind = SETTING_TEXT,
         .value = &options->host,
         .what = "NAME",
         .help = "its machine: replicas of a row are on different ones where there are several"},
        {.name = "node",
         .kind = SETTING_NUMBER,
         .value = &options->node,
         .least = 1,
         .greatest = 900,
         .what = "NUMBER",
         .help = "number of this node: meta from 1, storage from 11, SQL from 201"},
        {.name = "listen",
         .kind = SETTING_TEXT,
         .value = &options->listen,
         .what = "ADDRESS",
         .help = "where other nodes connect: unix:PATH or HOST:PORT"},
        {.name = "meta",
         .kind = SETTING_TEXT,
         .value = &options->meta,
         .what = "ADDRESS",
         .help = "where tessera-metad listens"},
        {.name = "secret-file",
         .kind = SETTING_TEXT,
         .value = &options->secret_file,
         .what = "FILE",
         .help = "the cluster's secret; nobody connects without it"},
        {.name = "memory",
         .kind = SETTING_SIZE,
         .value = &options->memory_bytes,
         .least = 32 * MIB,
         .greatest = 1024 * 1024 * GIB,
         .what = "SIZE",
         .help = "for rows and indexes of this node, like 2G"},
        {.name = "processors",
         .kind = SETTING_TEXT,
         .value = &options->processors,
         .what = "LIST",
         .help = "for this node's loop alone, like 3,67; its other threads run anywhere"},
        {.name = "batch-rows",
         .kind = SETTING_NUMBER,
         .value = &options->batch_rows,
         .greatest = STEP_ROWS_MAX,
         .what = "NUMBER",
         .help = "for tests: rows in a batch and in a step of a shard; 0 keeps the usual sizes"},
    };
    memcpy(rows_out, rows, sizeof rows);
}

void daemon_path(const struct daemon *daemon, const char *name, char path_out[4096]) {
    if (snprintf(path_out, 4096, "%s/%s", daemon->options.data, name) >= 4096)
        die("the path %s is too long", daemon->options.data);
}

/* Creates the secret if its file is missing. */
static struct slice daemon_secret(const struct daemon *daemon) {
    char path[4096];
    if (daemon->options.secret_file != NULL)
        snprintf(path, sizeof path, "%s", daemon->options.secret_file);
    else
        daemon_path(daemon, "secret", path);
    enum status status = secret_make(path);
    if (status != STATUS_OK) die("cannot write a secret to %s: %s", path, status_text(status));
    return secret_read(path);
}

/* After this function the process runs as the owner of its directory. */
static void daemon_claim_directory(const struct daemon *daemon) {
    const char *directory = daemon->options.data;
    if (!ownership_adopt(directory)) _exit(EXIT_FAILED);
    enum status status = directory_make(directory);
    if (status != STATUS_OK)
        die("cannot make the directory %s: %s", directory, status_text(status));
    if (!ownership_check_entries(directory)) _exit(EXIT_FAILED);
}

static void daemon_lock(struct daemon *daemon) { /* DAEMON-1 */
    char path[4096];
    int pid = 0;
    daemon_path(daemon, "pid", path);
    enum status status = file_lock(path, &daemon->lock_fd, &pid);
    if (status == STATUS_BUSY) die("%s is in use by process %d", daemon->options.data, pid);
    if (status != STATUS_OK) die("cannot lock %s: %s", path, status_text(status));
}

static void daemon_listen(struct daemon *daemon) {
    int fd = socket_must_listen(daemon->listen_address, SOCKET_OWNER);
    peers_accept_on(driver_peers(daemon->driver), fd);
}

/* Where peers connect, as an address. */
static void daemon_choose_address(struct daemon *daemon) {
    char path[4096];
    if (daemon->options.listen != NULL) {
        snprintf(daemon->listen_address, sizeof daemon->listen_address, "%s",
                 daemon->options.listen);
        return;
    }
    daemon_path(daemon, "peer.sock", path);
    if (strlen(path) > 100) die("the path %s is too long for a socket", path);
    snprintf(daemon->listen_address, sizeof daemon->listen_address, "unix:%.100s", path);
}

/* A storage daemon can be proved dead by meta on the same host. */
static struct liveness_page *daemon_hold_liveness_page(const struct daemon *daemon, uint8_t role) {
    char path[SOCKET_ADDRESS_BYTES_MAX + sizeof LIVENESS_SUFFIX];
    if (role != ROLE_STORAGE || strncmp(daemon->listen_address, "unix:", 5) != 0) return NULL;
    snprintf(path, sizeof path, "%s" LIVENESS_SUFFIX, daemon->listen_address + 5);
    return liveness_hold(path);
}

void daemon_open(struct daemon *daemon, const struct daemon_options *options, uint8_t role) {
    *daemon = (struct daemon){.options = *options};
    if (daemon_host(daemon).size > HOST_CHARS_MAX)
        die("the name of a host has %d characters at most", HOST_CHARS_MAX);
    descriptors_raise(CONNECTIONS_MAX + SPARE_DESCRIPTORS); /* Root can raise the hard limit. */
    daemon_claim_directory(daemon);
    daemon_lock(daemon);
    daemon->loop = loop_open();
    loop_catch_signals(daemon->loop);
    heap_open(&daemon->heap);
    struct slice secret = daemon_secret(daemon);
    daemon_choose_address(daemon);
    daemon->driver = driver_open(
        &(struct driver_options){.loop = daemon->loop,
                                 .source = &daemon->heap.source,
                                 .node = (uint16_t)options->node,
                                 .role = role,
                                 .secret = secret,
                                 .liveness_page = daemon_hold_liveness_page(daemon, role),
                                 .watches_liveness = role == ROLE_META});
    secret_free(secret);
    daemon_listen(daemon);
}

struct slice daemon_address(const struct daemon *daemon) {
    return slice_of_text(daemon->listen_address);
}

struct slice daemon_host(const struct daemon *daemon) {
    return daemon->options.host == NULL ? SLICE_EMPTY : slice_of_text(daemon->options.host);
}

static void daemon_tell_ready(struct daemon *daemon) { /* DAEMON-1 */
    daemon->is_ready = true;
    file_lock_say(daemon->lock_fd, DAEMON_SERVES);
    say("%s serves", daemon->options.name);
}

static void daemon_bind(const struct daemon *daemon) { /* DAEMON-3 */
    const struct daemon_options *options = &daemon->options;
    if (options->processors == NULL) return;
    enum status status = processors_bind(options->processors);
    if (status == STATUS_INVALID)
        die("--processors takes numbers like 3,67, not %s", options->processors);
    if (status == STATUS_OK)
        loop_allow_spinning(daemon->loop);
    else
        say("%s is not bound: it may not run on processors %s", options->name, options->processors);
}

int daemon_run(struct daemon *daemon, bool (*is_ready)(void *context), void *context) {
    daemon_bind(daemon);
    while (!loop_is_asked_to_stop(daemon->loop)) {
        driver_turn(daemon->driver, UINT64_MAX);
        if (!daemon->is_ready && (is_ready == NULL || is_ready(context))) daemon_tell_ready(daemon);
        const char *reason = driver_stop_reason(daemon->driver);
        if (reason == NULL) continue;
        say("%s stops: %s", daemon->options.name, reason);
        return EXIT_STOPPED;
    }
    say("%s ends", daemon->options.name);
    return 0; /* DAEMON-2 */
}
