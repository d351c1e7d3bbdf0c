/* fuzz_message.c: fuzzes the message decoder. No frame may crash it, and a decoded message must
 * encode to the same bytes. The checksum is recomputed first, because a fuzzer cannot guess it.
 * The same input goes to the decoders of a configuration, a request to join, and its reply. */
#include <stdlib.h>

#include "base/codec/crc32c.h"
#include "tests/unit/base/chunks.h"
#include "wire/configuration.h"
#include "wire/join.h"
#include "wire/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void round_trip(struct slice frame, struct arena *arena) {
    struct message message;
    if (message_decode(frame, &message) != STATUS_OK) return;
    size_t size = message_size(&message);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    message_encode(&writer, &message);
    CHECK(slice_equal(writer_written(&writer), frame));
}

/* Uses a decoded record as the controller and the drivers do. */
static void host_use(const struct host_record *host) {
    char endpoint[HOST_ENDPOINT_BYTES], controllers[HOST_CONTROLLERS_BYTES];
    const struct host_nodes *nodes = &host->nodes;
    (void)host_controllers(host, 1, controllers);
    if (nodes->storage_count > 0) host_node_endpoint(host, nodes->storage_first, endpoint);
    if (nodes->sql_count > 0) host_node_endpoint(host, nodes->sql_first, endpoint);
}

static void join_round_trip(struct slice bytes, struct arena *arena) {
    struct join_request request;
    struct join_grant grant;
    if (join_request_decode(bytes, &request) == STATUS_OK) {
        CHECK(slice_equal(join_request_encode(&request, arena), bytes));
        host_use(&request.host);
    }
    if (join_grant_decode(bytes, &grant) == STATUS_OK) {
        CHECK(slice_equal(join_grant_encode(&grant, arena), bytes));
        host_use(&grant.host);
        (void)host_controllers_entry(grant.controllers, HOST_CONTROLLERS_MAX);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct cluster_configuration *configuration;
    enum status status = configuration_read(slice_of(data, size), &arena, &configuration);
    (void)status;
    join_round_trip(slice_of(data, size), &arena);
    if (size >= MESSAGE_FRAME_BYTES + MESSAGE_HEADER_BYTES && size < MESSAGE_BYTES_MAX) {
        uint8_t *frame = arena_alloc(&arena, size);
        memcpy(frame, data, size);
        store_le32(frame, (uint32_t)size);
        store_le32(frame + 4, crc32c(0, slice_of(frame + 8, size - 8)));
        round_trip(slice_of(frame, size), &arena);
    }
    arena_close(&arena);
    CHECK(chunks.out_bytes == 0);
    return 0;
}
