/* sqld.c: the main program of tessera-sqld, the SQL daemon.
 *
 * It speaks the MySQL protocol, and parses, plans and executes statements. With --embedded, the
 * controller and one storage node run in the same thread, so no other process is needed.
 */
#include <stdio.h>
#include <unistd.h>

#include "io/file.h"
#include "io/ownership.h"
#include "io/topology.h"
#include "server/front/front.h"
#include "server/front/shared_listener.h"
#include "server/machine_stream.h"
#include "server/machines.h"
#include "server/process/deployment.h"
#include "server/process/farewell.h"
#include "server/process/layout.h"
#include "sql/session/workload_log.h"

/* The code and the caches would take too much of a smaller budget from the connections (M1). */
#define RESIDENT_BYTES_MIN (256 * MIB)

/* Connections get less memory this early, because running statements keep what they have. */
#define HEADROOM_BYTES (16 * MIB)
/* This part of the connections' memory is on huge pages, which are never returned (IO-MEMORY-6). */
#define HUGE_PAGES_PART 64

static const char usage[] =
    "tessera-sqld --data DIR --embedded [options]\n"
    "       tessera-sqld --data DIR --node NUMBER --meta ADDRESS --secret-file FILE [options]\n"
    "\n"
    "Runs a SQL daemon, which serves MySQL clients. It stores no rows unless --embedded is given.";

enum { OWN_SETTING_COUNT = 14, SHARED_SETTING_COUNT = 4, PORT_SETTING_COUNT = 4 };

/* The protocol that clients speak at each kind of socket, whether it is shared or not. */
static const struct dialect *const dialects[SHARED_LISTENER_SOCKETS] = {
    [SHARED_LISTENER_UNIX] = &mysql_dialect,
    [SHARED_LISTENER_TCP] = &mysql_dialect,
    [SHARED_LISTENER_REDIS] = &redis_dialect,
    [SHARED_LISTENER_HTTP] = &http_dialect,
};

static const char *const event_scheduler_states[] = {"ON", "OFF", "DISABLED"};

struct sqld {
    struct daemon_options options;
    char *bind_address, *socket, *tls_directory, *shared_socket, *unused_file;
    uint64_t port, port_fd, shared_port, shared_port_fd, connections_max, connect_timeout_s,
        durability, event_scheduler, statement_bytes, lower_case_table_names;
    uint64_t redis_port, http_port, shared_redis_port, shared_http_port; /* 0 means none. */
    bool is_embedded, is_ready, skip_networking, is_safe_mode;
    struct daemon daemon;
    struct shared_listener *shared_listener; /* NULL if this daemon shares no port with others. */
    struct front *front;
    /* An embedded server's store, and the watch by which its row cache shrinks (M1). */
    struct store *store;
    struct resident_watch resident;
    bool has_stream;
    char tls_path[4096], socket_path[4096], socket_address[SOCKET_ADDRESS_BYTES_MAX];
    char tcp_address[SOCKET_ADDRESS_BYTES_MAX], host_name[256];
    /* The addresses that this daemon shares with no other. All but the first may be empty. */
    char own_addresses[SHARED_LISTENER_SOCKETS][SOCKET_ADDRESS_BYTES_MAX];
    char port_text[24], redis_text[24], http_text[24], connections_text[24], timeout_text[24];
};

static struct setting port_setting(const char *name, uint64_t *port, const char *help) {
    return (struct setting){.name = name,
                            .kind = SETTING_NUMBER,
                            .value = port,
                            .greatest = 65535,
                            .what = "NUMBER",
                            .help = help};
}

/* Defines the ports of the protocols that are off by default. */
static void sqld_port_settings(struct sqld *sqld, struct setting *rows_out) {
    const struct setting rows[PORT_SETTING_COUNT] = {
        port_setting("redis-port", &sqld->redis_port,
                     "Serve Redis clients on this port of --bind-address. Default: 0, which opens "
                     "no port."),
        port_setting("http-port", &sqld->http_port,
                     "Serve the REST interface and GET /ready on this port of --bind-address. "
                     "Default: 0, which opens no port."),
        port_setting("shared-redis-port", &sqld->shared_redis_port,
                     "A Redis port that all SQL daemons of this host share. Requires "
                     "--shared-port."),
        port_setting("shared-http-port", &sqld->shared_http_port,
                     "An HTTP port that all SQL daemons of this host share. Requires "
                     "--shared-port."),
    };
    memcpy(rows_out, rows, sizeof rows);
}

static void sqld_settings(struct sqld *sqld, struct setting *rows_out) {
    const struct setting rows[OWN_SETTING_COUNT] = {
        {.name = "embedded",
         .kind = SETTING_FLAG,
         .value = &sqld->is_embedded,
         .help = "Also run the controller and the storage, with only one replica."},
        port_setting("port", &sqld->port,
                     "The TCP port for clients. 0 picks a free port. Default: 3306."),
        {.name = "bind-address",
         .kind = SETTING_TEXT,
         .value = &sqld->bind_address,
         .what = "HOST",
         .help = "The address on which to accept TCP clients. Default: 127.0.0.1."},
        {.name = "socket",
         .kind = SETTING_TEXT,
         .value = &sqld->socket,
         .what = "PATH",
         .help = "The Unix socket for clients. Default: DIR/mysql.sock."},
        {.name = "skip-networking",
         .kind = SETTING_FLAG,
         .value = &sqld->skip_networking,
         .help = "Accept clients only on the Unix socket."},
        {.name = "max-connections",
         .kind = SETTING_NUMBER,
         .value = &sqld->connections_max,
         .least = 1,
         .greatest = CONNECTIONS_MAX,
         .what = "NUMBER",
         .help = "Further clients get ER_CON_COUNT_ERROR (1040). Default: 10000."},
        {.name = "connect-timeout",
         .kind = SETTING_NUMBER,
         .value = &sqld->connect_timeout_s,
         .least = 2,
         .greatest = 31536000,
         .what = "SECONDS",
         .help = "The time that a client has to log in. Default: 10."},
        {.name = "tls-directory",
         .kind = SETTING_TEXT,
         .value = &sqld->tls_directory,
         .what = "DIR",
         .help = "Holds server-cert.pem and server-key.pem, which are generated if missing."},
        {.name = "durability",
         .kind = SETTING_CHOICE,
         .value = &sqld->durability,
         .choices = "sync|replicated",
         .help = "Only for a new --embedded directory. " DAEMON_DURABILITY_HELP},
        deployment_name_case_setting(&sqld->lower_case_table_names),
        {.name = "event-scheduler",
         .kind = SETTING_CHOICE,
         .value = &sqld->event_scheduler,
         .choices = "ON|OFF|DISABLED",
         .help = "Whether this daemon runs events. SET GLOBAL cannot change DISABLED."},
        {.name = "safe-mode",
         .kind = SETTING_FLAG,
         .value = &sqld->is_safe_mode,
         .help = "Run no events, and ignore the variables that SET PERSIST has stored."},
        {.name = "statement-memory",
         .kind = SETTING_SIZE,
         .value = &sqld->statement_bytes,
         .least = 16 * MIB,
         .greatest = 1024 * 1024 * GIB,
         .what = "SIZE",
         .help = "The memory for all connections. Default: 1/4 of the host's, at most 2G."},
        {.name = "port-fd", .kind = SETTING_NUMBER, .value = &sqld->port_fd, .greatest = 65536},
    };
    memcpy(rows_out, rows, sizeof rows);
}

/* Defines the options of the shared listener, which is the one port and Unix socket at which all
 * SQL daemons of a host accept clients. They must be the same for all those daemons. */
static void sqld_shared_settings(struct sqld *sqld, struct setting *rows_out) {
    const struct setting rows[SHARED_SETTING_COUNT] = {
        {.name = "unused-file",
         .kind = SETTING_TEXT,
         .value = &sqld->unused_file,
         .what = "FILE",
         .help = "Remove this file before a client first creates a table or an account."},
        {.name = "shared-port",
         .kind = SETTING_NUMBER,
         .value = &sqld->shared_port,
         .greatest = 65535,
         .what = "NUMBER",
         .help = "A TCP port that all SQL daemons of this host share. The least busy daemon "
                 "accepts each new client. Requires --shared-socket."},
        {.name = "shared-socket",
         .kind = SETTING_TEXT,
         .value = &sqld->shared_socket,
         .what = "PATH",
         .help = "A Unix socket that the same daemons share. Requires --shared-port."},
        {.name = "shared-port-fd",
         .kind = SETTING_NUMBER,
         .value = &sqld->shared_port_fd,
         .greatest = 65536},
    };
    memcpy(rows_out, rows, sizeof rows);
}

static void sqld_on_ready(void *context) {
    struct sqld *sqld = context;
    sqld->is_ready = true;
}

static bool sqld_is_ready(void *context) { return ((struct sqld *)context)->is_ready; }

static bool sqld_drain(void *context, uint64_t until_us) {
    (void)until_us;
    return front_drain(((struct sqld *)context)->front);
}

static void sqld_resume(void *context) {
    struct sqld *sqld = context;
    if (!front_resume(sqld->front)) return;
    log_info("accepting clients again, because the rolling restart has not gone on");
    for (uint32_t i = 0; i < ARRAY_COUNT(sqld->own_addresses); i++) {
        const char *address = sqld->own_addresses[i];
        if (address[0] != '\0' && !dialects[i]->serves_probes)
            front_listen(sqld->front, socket_must_listen(address, SOCKET_EVERYBODY), dialects[i]);
    }
    if (sqld->shared_listener == NULL) return;
    shared_listener_return(sqld->shared_listener);
    front_share(sqld->front, sqld->shared_listener, dialects);
}

static void sqld_address(const struct sqld *sqld, uint64_t port,
                         char address_out[SOCKET_ADDRESS_BYTES_MAX]) {
    snprintf(address_out, SOCKET_ADDRESS_BYTES_MAX, "%.60s:%lu", sqld->bind_address,
             (unsigned long)port);
}

/* Returns the socket of a protocol that is off by default, or -1 if `port` is 0. */
static int sqld_listen_optional(struct sqld *sqld, enum shared_listener_socket which, uint64_t port,
                                const char *protocol) {
    if (port == 0) return -1;
    sqld_address(sqld, port, sqld->own_addresses[which]);
    int fd = socket_must_listen(sqld->own_addresses[which], SOCKET_EVERYBODY);
    log_info("listening for %s clients on %s", protocol, sqld->own_addresses[which]);
    return fd;
}

/* Opens this daemon's own sockets for clients. This happens early in the start, so that clients
 * wait in the listen queue instead of being refused. */
static void sqld_listen(struct sqld *sqld, int fds_out[SHARED_LISTENER_SOCKETS]) {
    const char *path = sqld->socket;
    if (path == NULL) {
        daemon_path(&sqld->daemon, "mysql.sock", sqld->socket_path);
        path = sqld->socket_path;
    }
    if (strlen(path) > 100)
        die("the path %s is too long for a Unix socket. Choose a shorter --socket.", path);
    snprintf(sqld->socket_address, sizeof sqld->socket_address, "unix:%.100s", path);
    fds_out[SHARED_LISTENER_UNIX] = socket_must_listen(sqld->socket_address, SOCKET_EVERYBODY);
    memcpy(sqld->own_addresses[SHARED_LISTENER_UNIX], sqld->socket_address,
           sizeof sqld->socket_address);
    fds_out[SHARED_LISTENER_REDIS] =
        sqld_listen_optional(sqld, SHARED_LISTENER_REDIS, sqld->redis_port, "Redis");
    fds_out[SHARED_LISTENER_HTTP] =
        sqld_listen_optional(sqld, SHARED_LISTENER_HTTP, sqld->http_port, "HTTP");
    fds_out[SHARED_LISTENER_TCP] = -1;
    if (sqld->skip_networking) return;
    sqld_address(sqld, sqld->port, sqld->tcp_address);
    int fd = sqld->port_fd != 0 ? (int)sqld->port_fd
                                : socket_must_listen(sqld->tcp_address, SOCKET_EVERYBODY);
    fds_out[SHARED_LISTENER_TCP] = fd;
    socket_bound_address(fd, sqld->tcp_address);
    memcpy(sqld->own_addresses[SHARED_LISTENER_TCP], sqld->tcp_address, sizeof sqld->tcp_address);
    const char *colon = strrchr(sqld->tcp_address, ':');
    snprintf(sqld->port_text, sizeof sqld->port_text, "%s", colon + 1);
    log_info("listening for clients on %s", sqld->tcp_address);
    sqld->daemon.client_address = sqld->tcp_address;
}

/* Joins the shared listener (the port and Unix socket that all SQL daemons of a host share), if one
 * is configured. The variables @@port and @@socket then show the shared addresses. */
static void sqld_open_shared_listener(struct sqld *sqld) {
    if (sqld->shared_socket == NULL) return;
    snprintf(sqld->socket_address, sizeof sqld->socket_address, "unix:%.100s", sqld->shared_socket);
    if (!sqld->skip_networking) {
        sqld_address(sqld, sqld->shared_port, sqld->tcp_address);
        snprintf(sqld->port_text, sizeof sqld->port_text, "%lu", (unsigned long)sqld->shared_port);
    }
    struct shared_listener_options options = {
        .loop = sqld->daemon.loop,
        .path = sqld->shared_socket,
        .port_fd = sqld->shared_port_fd == 0 ? -1 : (int)sqld->shared_port_fd,
        .place = (uint32_t)sqld->options.node - NODE_SQL_FIRST,
    };
    const uint64_t ports[SHARED_LISTENER_SOCKETS] = {
        [SHARED_LISTENER_TCP] = sqld->shared_port,
        [SHARED_LISTENER_REDIS] = sqld->shared_redis_port,
        [SHARED_LISTENER_HTTP] = sqld->shared_http_port};
    snprintf(options.addresses[SHARED_LISTENER_UNIX], SOCKET_ADDRESS_BYTES_MAX, "unix:%.107s",
             sqld->shared_socket);
    for (size_t i = 0; i < ARRAY_COUNT(ports); i++)
        if (ports[i] != 0 && !sqld->skip_networking)
            sqld_address(sqld, ports[i], options.addresses[i]);
    sqld->shared_listener = shared_listener_open(&options);
}

/* Adds the stream node to an embedded server, which then runs it until the process ends. */
static void sqld_open_stream(struct sqld *sqld) {
    char directory[4096];
    struct driven *driven;
    daemon_path(&sqld->daemon, "stream", directory);
    machines_open_stream(&sqld->daemon, directory, "stream1", NODE_STREAM_FIRST, &driven);
    sqld->has_stream = true;
}

static void sqld_on_embedded_turn(void *context) {
    struct sqld *sqld = context;
    struct resident_watch *watch = &sqld->resident;
    if (resident_watch_poll(watch, clock_monotonic_us()))
        watch->is_pressed = store_set_resident(sqld->store, watch->bytes, watch->budget_bytes);
    if (sqld->has_stream) return;
    const struct cluster_configuration *configuration = driver_configuration(sqld->daemon.driver);
    if (configuration != NULL && binlog_is_on(&configuration->binlog)) sqld_open_stream(sqld);
}

static void sqld_open_machines(struct sqld *sqld) {
    char directory[4096];
    if (!sqld->is_embedded) {
        daemon_connect_controllers(&sqld->daemon);
        return;
    }
    const struct meta_options meta = {.storage_count = 1,
                                      .replicas = 1,
                                      .has_default_replicas = true,
                                      .shards_per_group = 1,
                                      .durability = sqld->durability,
                                      .node_name = "meta1",
                                      .node = NODE_META_FIRST};
    struct driven *driven;
    machines_open_meta(&sqld->daemon, sqld->options.data, &meta, &driven);
    daemon_path(&sqld->daemon, "store", directory);
    sqld->store =
        machines_open_store(&sqld->daemon, directory, "store1", NODE_STORAGE_FIRST, &driven);
    sqld->daemon.on_turn = sqld_on_embedded_turn;
    /* The node also has to run if the binlog was turned off before it could delete its files. */
    daemon_path(&sqld->daemon, "stream", directory);
    if (file_exists(directory)) sqld_open_stream(sqld);
}

static const char *port_text(char text[24], uint64_t shared_port, uint64_t own_port) {
    snprintf(text, 24, "%lu", (unsigned long)(shared_port != 0 ? shared_port : own_port));
    return text;
}

static void sqld_open_front(struct sqld *sqld, const int fds[SHARED_LISTENER_SOCKETS]) {
    struct driven *driven;
    struct cluster *cluster = machines_open_cluster(&sqld->daemon, sqld->options.name,
                                                    (uint16_t)sqld->options.node, &driven);
    snprintf(sqld->connections_text, sizeof sqld->connections_text, "%lu",
             (unsigned long)sqld->connections_max);
    snprintf(sqld->timeout_text, sizeof sqld->timeout_text, "%lu",
             (unsigned long)sqld->connect_timeout_s);
    if (gethostname(sqld->host_name, sizeof sqld->host_name - 1) != 0) sqld->host_name[0] = '\0';
    const struct front_variable variables[] = {
        {"port", sqld->port_text[0] == '\0' ? "0" : sqld->port_text},
        {"socket", sqld->socket_address + strlen("unix:")},
        {"tessera_redis_port",
         port_text(sqld->redis_text, sqld->shared_redis_port, sqld->redis_port)},
        {"tessera_http_port", port_text(sqld->http_text, sqld->shared_http_port, sqld->http_port)},
        {"datadir", sqld->options.data},
        {"hostname", sqld->host_name},
        {"bind_address", sqld->bind_address},
        {"max_connections", sqld->connections_text},
        {"connect_timeout", sqld->timeout_text},
        {"skip_networking", sqld->skip_networking ? "ON" : "OFF"},
        {"default_table_encryption", sqld->options.master_key != NULL ? "ON" : "OFF"},
        {"ssl_cert", "server-cert.pem"},
        {"ssl_key", "server-key.pem"},
        {"event_scheduler",
         sqld->is_safe_mode ? "DISABLED" : event_scheduler_states[sqld->event_scheduler]},
        {"lower_case_table_names", sqld->lower_case_table_names != 0 ? "1" : "0"},
        {"persisted_globals_load", sqld->is_safe_mode ? "OFF" : "ON"},
    };
    const uint64_t memory_bytes =
        sqld->statement_bytes != 0 ? sqld->statement_bytes
                                   : MIN(topology_memory_bytes() / 4, LAYOUT_STATEMENT_BYTES_MAX);
    sqld->resident.budget_bytes = MAX(memory_bytes, RESIDENT_BYTES_MIN) - HEADROOM_BYTES +
                                  (sqld->is_embedded ? sqld->options.memory_bytes : 0);
    heap_use_huge_pages(&sqld->daemon.heap, memory_bytes / HUGE_PAGES_PART);
    sqld->front = front_open(&(struct front_options){
        .memory_bytes = memory_bytes,
        .resident_bytes_max = sqld->resident.budget_bytes,
        .loop = sqld->daemon.loop,
        .driver = sqld->daemon.driver,
        .driven = driven,
        .cluster = cluster,
        .source = &sqld->daemon.heap.source,
        .node = (uint16_t)sqld->options.node,
        .certificate_directory = sqld->tls_directory,
        .host_certificate_directory = sqld->options.certificates,
        .data_directory = sqld->options.data,
        .unused_file = sqld->unused_file,
        .variables = variables,
        .variable_count = ARRAY_COUNT(variables),
        .on_ready = sqld_on_ready,
        .context = sqld,
    });
    for (size_t i = 0; i < SHARED_LISTENER_SOCKETS; i++)
        if (fds[i] >= 0) front_listen(sqld->front, fds[i], dialects[i]);
    if (sqld->shared_listener != NULL) front_share(sqld->front, sqld->shared_listener, dialects);
}

static void sqld_check(struct sqld *sqld) {
    const struct daemon_options *options = &sqld->options;
    if (options->data == NULL) die("--data DIR is required. See --help.");
    if (!sqld->is_embedded && (options->meta == NULL || options->secret_file == NULL))
        die("give either --embedded, or --meta ADDRESS and --secret-file FILE. See --help.");
    if ((sqld->shared_socket == NULL) != (sqld->shared_port == 0))
        die("--shared-port and --shared-socket must be given together");
    const bool shares_more = sqld->shared_redis_port != 0 || sqld->shared_http_port != 0;
    if (shares_more && sqld->shared_port == 0)
        die("--shared-redis-port and --shared-http-port need --shared-port");
    if (sqld->skip_networking && (shares_more || sqld->redis_port != 0 || sqld->http_port != 0))
        die("--skip-networking cannot be combined with a Redis or HTTP port. Omit one of them.");
    if (options->node < NODE_SQL_FIRST || options->node >= NODE_SQL_FIRST + SQL_NODES_MAX)
        die("--node of a SQL daemon must be from %u to %u", NODE_SQL_FIRST,
            NODE_SQL_FIRST + SQL_NODES_MAX - 1);
}

/* The workload log passes from run to run, because a console may not have copied its end yet. */
static int sqld_run_keeping_workload(struct sqld *sqld) {
    struct workload_log *workload = workload_log_of(front_server(sqld->front));
    struct arena arena;
    arena_open(&arena, &sqld->daemon.heap.source, 0);
    workload_log_restore(workload, farewell_take(sqld->options.data, &arena), clock_wall_us());
    arena_reset(&arena);
    const int exit_status = daemon_run(&sqld->daemon, sqld_is_ready, sqld);
    front_stop(sqld->front);
    struct buffer saved = buffer_of(&arena);
    workload_log_save(workload, &saved);
    if (exit_status != EXIT_REFUSED && exit_status != EXIT_REMOVED)
        farewell_write(sqld->options.data, buffer_slice(&saved));
    arena_close(&arena);
    return exit_status;
}

static int sqld_serve(struct sqld *sqld) {
    int fds[SHARED_LISTENER_SOCKETS];
    daemon_open(&sqld->daemon, &sqld->options, ROLE_SQL);
    sqld_listen(sqld, fds);
    sqld_open_shared_listener(sqld);
    if (sqld->tls_directory == NULL) {
        daemon_path(&sqld->daemon, "tls", sqld->tls_path);
        sqld->tls_directory = sqld->tls_path;
    }
    machines_make_directory(sqld->tls_directory);
    if (!ownership_check_entries(sqld->tls_directory))
        die("cannot use the directory %s. Correct the problem in the previous line.",
            sqld->tls_directory);
    if (sqld->is_safe_mode)
        log_warning("starting in safe mode, which runs no events and ignores persisted variables");
    sqld_open_machines(sqld);
    sqld_open_front(sqld, fds);
    /* The clients of an embedded server have no other daemon to go to. */
    if (!sqld->is_embedded) sqld->daemon.drain = sqld_drain;
    sqld->daemon.resume = sqld_resume;
    int exit_status = sqld_run_keeping_workload(sqld);
    if (!sqld->is_embedded && !loop_is_interrupted(sqld->daemon.loop)) front_retire(sqld->front);
    daemon_finish(&sqld->daemon);
    return exit_status;
}

int main(int argument_count, char **arguments) {
    char bind_address[] = "127.0.0.1", name[] = "sql1";
    struct sqld sqld = {
        .options = {.node = NODE_SQL_FIRST, .name = name, .memory_bytes = GIB},
        .bind_address = bind_address,
        .port = 3306,
        .connections_max = 10000,
        .connect_timeout_s = 10,
    };
    struct setting settings[OWN_SETTING_COUNT + SHARED_SETTING_COUNT + DAEMON_SETTING_COUNT +
                            PORT_SETTING_COUNT];
    sqld_settings(&sqld, settings);
    sqld_shared_settings(&sqld, settings + OWN_SETTING_COUNT);
    struct setting *next = settings + OWN_SETTING_COUNT + SHARED_SETTING_COUNT;
    sqld_port_settings(&sqld, next);
    daemon_settings(&sqld.options, next + PORT_SETTING_COUNT);
    struct program_options program = {.name = "tessera-sqld",
                                      .group = "sqld",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings)};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    if (outcome != SETTING_RUN) return outcome == SETTING_SHOWN ? 0 : 1;
    sqld_check(&sqld);
    int exit_status = sqld_serve(&sqld);
    setting_close(&program);
    return exit_status;
}
