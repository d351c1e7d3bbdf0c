/* binlog_request.c: asks the controller for the binlog, and starts this host's stream daemon. */
#include "tool/host/binlog_request.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "io/log.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/stream_nodes.h"
#include "tool/link/admin_request.h"

enum { LOOK_US = 20000, EXPLAIN_US = 5000000, TIMEOUT_S_DEFAULT = 60 };

static bool is_interrupted(void) {
    sigset_t pending; /* `tessera up` blocks these signals. */
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1);
}

static bool binlog_await(const struct deployment *deployment, struct arena *arena) {
    const uint64_t timeout_s =
        deployment->start_timeout_s != 0 ? deployment->start_timeout_s : TIMEOUT_S_DEFAULT;
    const uint64_t until_us = clock_monotonic_us() + timeout_s * 1000000;
    uint64_t explain_us = clock_monotonic_us() + EXPLAIN_US;
    for (; clock_monotonic_us() < until_us && !is_interrupted(); usleep(LOOK_US)) {
        arena_reset(arena);
        stream_nodes_look(deployment);
        const struct json *binlog = json_get(admin_describe(deployment, arena), "binlog");
        if (json_is_text(json_get(binlog, "stage"), "running")) {
            const struct slice uuid = json_get(binlog, "uuid")->text;
            printf("the binlog is on, and its GTIDs have the UUID %.*s\n", (int)uuid.size,
                   (const char *)uuid.data);
            return true;
        }
        if (clock_monotonic_us() < explain_us) continue;
        explain_us = UINT64_MAX;
        printf("  waiting for a stream daemon, and for the transactions that were writing when the "
               "binlog was turned on\n");
        fflush(stdout);
    }
    log_error("the binlog is turned on, but has not begun yet. See `tessera binlog status`.");
    return false;
}

static bool binlog_request(const struct deployment *deployment, const struct admin *request) {
    const bool turns_on = request->command == ADMIN_BINLOG_ON;
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const struct admin_result result = admin_request(deployment, request, &arena);
    if (result.status != STATUS_OK)
        log_error("cannot turn the binlog %s: %s", turns_on ? "on" : "off", result.reason);
    bool is_done = result.status == STATUS_OK && (!turns_on || binlog_await(deployment, &arena));
    arena_close(&arena);
    heap_close(&heap);
    return is_done;
}

bool binlog_turn_on(const struct deployment *deployment, const struct binlog_limits *limits) {
    uint8_t payload[BINLOG_LIMITS_BYTES];
    struct writer writer = writer_of(payload, sizeof payload);
    binlog_limits_write(&writer, limits);
    return binlog_request(deployment, &(struct admin){.command = ADMIN_BINLOG_ON,
                                                      .payload = writer_written(&writer)});
}

bool binlog_turn_off(const struct deployment *deployment) {
    if (!binlog_request(deployment, &(struct admin){.command = ADMIN_BINLOG_OFF})) return false;
    printf("the binlog is off, and its files are being deleted\n");
    return true;
}
