/* streamd.c: the main program of tessera-streamd, the stream daemon, which writes the binlog.
 *
 *   (STREAMD-1) The daemon is ready at once. A copy of the binlog may take long, and no command
 *       that starts the cluster should wait for it. `tessera binlog status` shows the progress.
 *   (STREAMD-2) The controller reserves the daemon's TCP port when it chooses the host, so the
 *       daemon learns that port from the configuration.
 */
#include "io/log.h"
#include "server/machine_stream.h"

static const char usage[] =
    "tessera-streamd --data DIR --node NUMBER --meta ADDRESS --secret-file FILE [options]\n"
    "\n"
    "Runs a stream daemon. It follows the logs of all shards, and keeps the binlog in DIR.\n"
    "--memory, by default 4G, limits the unfinished transactions that it holds.\n"
    "`tessera binlog on` starts it. It exits when the cluster no longer needs it.";

struct streamd {
    struct daemon daemon;
    struct stream_node *stream;
    struct driven *driven;
    bool knows_port;
    char *interface; /* The option --network-interface, or NULL. */
};

/* STREAMD-2 */
static void streamd_listen(struct streamd *streamd) {
    char endpoint[HOST_ENDPOINT_BYTES];
    const struct daemon *daemon = &streamd->daemon;
    const struct cluster_configuration *configuration = driver_configuration(daemon->driver);
    const uint16_t node = (uint16_t)daemon->options.node;
    if (configuration == NULL || streamd->knows_port) return;
    const struct host_record *host =
        host_of_node(configuration->hosts, configuration->host_count, node);
    if (host == NULL) return;
    struct host_record own = *host;
    if (streamd->interface != NULL) own.address = slice_of_text(streamd->interface);
    host_node_endpoint(&own, node, endpoint);
    peers_listen(driver_peers(daemon->driver), endpoint);
    streamd->knows_port = true;
}

static void streamd_on_turn(void *context) {
    struct streamd *streamd = context;
    streamd_listen(streamd);
    if (!binlog_files_is_dismissed(stream_node_files(streamd->stream))) return;
    effects_stop_as(driven_effects(streamd->driven), STOP_REMOVED,
                    "the cluster no longer needs this stream daemon");
    driven_carry_out(streamd->driven);
}

int main(int argument_count, char **arguments) {
    struct daemon_options options = {.node = NODE_STREAM_FIRST, .name = "stream1"};
    struct setting settings[DAEMON_SETTING_COUNT + 1];
    struct streamd streamd = {0};
    daemon_settings(&options, settings);
    settings[DAEMON_SETTING_COUNT] = (struct setting){
        .name = "network-interface",
        .kind = SETTING_TEXT,
        .value = &streamd.interface,
        .what = "HOST",
        .help = "The address on which to listen for other hosts. Default: that of this host."};
    struct program_options program = {.name = "tessera-streamd",
                                      .group = "streamd",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings)};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    if (outcome != SETTING_RUN) return outcome == SETTING_SHOWN ? 0 : 1;
    if (options.data == NULL || options.meta == NULL || options.secret_file == NULL)
        die("--data DIR, --meta ADDRESS and --secret-file FILE are required. See --help.");
    if (!node_is_stream(options.node))
        die("--node of a stream daemon must be from %u to %u", NODE_STREAM_FIRST,
            NODE_STREAM_FIRST + NODE_STREAM_COUNT - 1);
    daemon_open(&streamd.daemon, &options, ROLE_STREAM);
    streamd.stream = machines_open_stream(&streamd.daemon, options.data, options.name,
                                          (uint16_t)options.node, &streamd.driven);
    streamd.daemon.on_turn = streamd_on_turn;
    daemon_connect_controllers(&streamd.daemon);
    int exit_status = daemon_run(&streamd.daemon, NULL, &streamd); /* STREAMD-1 */
    daemon_finish(&streamd.daemon);
    setting_close(&program);
    return exit_status;
}
