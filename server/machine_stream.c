/* machine_stream.c: runs a stream node under the driver, with its directory and the wall clock. */
#include "server/machine_stream.h"

#include "io/entropy.h"
#include "server/machines.h"

static void step_stream(void *machine, const struct event *event, struct effects *out) {
    stream_node_step(machine, event, out);
}
static void describe_stream(const void *machine, struct json_builder *json) {
    stream_node_describe(machine, json);
}

struct stream_node *machines_open_stream(struct daemon *daemon, const char *directory,
                                         const char *node_name, uint16_t node,
                                         struct driven **driven_out) {
    machines_make_directory(directory);
    struct driven *driven = machines_add(daemon, &(struct machine_options){
                                                     .node = node,
                                                     .name = "stream",
                                                     .step = step_stream,
                                                     .describe = describe_stream,
                                                     .disk_directory = directory,
                                                 });
    const struct stream_node_options options = {
        /* In an embedded server, --memory is for the rows. */
        .memory_bytes = daemon->options.node == node ? daemon->options.memory_bytes : 0,
        .files = {
            .node = node,
            .node_name = slice_of_text(node_name),
            .node_address = daemon_address(daemon),
            .node_host = daemon_host(daemon),
            .timeout_scale = (uint32_t)daemon->options.timeout_scale,
            .registration_nonce = entropy_u64(),
            .source = &daemon->heap.source,
            .wall_offset_us = (int64_t)(clock_wall_us() - clock_monotonic_us()),
        }};
    struct stream_node *stream =
        stream_node_open(&options, clock_monotonic_us(), driven_effects(driven));
    driven_start(driven, stream);
    *driven_out = driven;
    return stream;
}
