/* repair.c: `tessera repair`, which shows and controls the automatic replacement of dead and slow
 * daemons (E15). The controller does the work. */
#include <stdio.h>

#include "io/log.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/link/admin_request.h"
#include "tool/tool.h"

static const char usage[] =
    "tessera repair [--delay SECONDS] [--suspend|--resume] [--data DIR]\n"
    "\n"
    "When a host has been dead for the delay, the cluster moves its replicas and its vote to the\n"
    "other hosts. It does the same with the replicas on a slow disk. This command shows the\n"
    "pending repairs, and changes the settings for the whole cluster.";

struct repair_options {
    uint64_t delay_s;
    bool suspends, resumes;
};

static bool repair_request(const struct deployment *deployment, struct admin request,
                           struct arena *arena, struct slice *reply_out) {
    const struct admin_result result = admin_request(deployment, &request, arena);
    if (result.status != STATUS_OK) log_error("%s", result.reason);
    *reply_out = result.payload;
    return result.status == STATUS_OK;
}

static void repair_print(const struct json *repair, struct arena *arena) {
    const struct json *notes = json_get(repair, "notes");
    printf("repairs are %s, with a delay of %lu s\n",
           json_get_flag(repair, "is_suspended") ? "suspended" : "on",
           (unsigned long)json_get_number(repair, "delay_s"));
    for (uint32_t i = 0; i < json_array_length(notes); i++)
        printf("  %s\n", arena_text(arena, notes->items[i].text));
}

/* A new delay is set after a suspension and before a resumption, so that no repair starts between
 * the two requests. */
static bool repair_run(const struct deployment *deployment, const struct repair_options *options,
                       struct arena *arena) {
    struct admin requests[4];
    struct slice reply = SLICE_EMPTY;
    struct json status;
    struct json_fault fault;
    uint32_t count = 0;
    if (options->suspends) requests[count++] = (struct admin){.command = ADMIN_SUSPEND_REPAIRS};
    if (options->delay_s != 0)
        requests[count++] =
            (struct admin){.command = ADMIN_REPAIR_DELAY, .number = options->delay_s};
    if (options->resumes) requests[count++] = (struct admin){.command = ADMIN_RESUME_REPAIRS};
    requests[count++] = (struct admin){.command = ADMIN_DESCRIBE};
    for (uint32_t i = 0; i < count; i++)
        if (!repair_request(deployment, requests[i], arena, &reply)) return false;
    if (json_parse(reply, arena, &status, &fault) != STATUS_OK) {
        log_error("cannot read the controller's status. Use the tool of the cluster's release.");
        return false;
    }
    repair_print(json_get(&status, "repair"), arena);
    return true;
}

int tool_repair(int argument_count, char **arguments) {
    struct repair_options options = {0};
    struct node_call call = {
        .name = "tessera repair",
        .usage = usage,
        .takes = CALL_WITHOUT_NODE,
        .own = {
            {.name = "delay",
             .kind = SETTING_NUMBER,
             .value = &options.delay_s,
             .least = 1,
             .greatest = ADMIN_REPAIR_DELAY_S_MAX,
             .what = "SECONDS",
             .help = "Replace a daemon when it has been dead or slow for this long. Default: 600."},
            tool_flag_setting("suspend", &options.suspends,
                              "Replace nothing, for example during maintenance."),
            tool_flag_setting("resume", &options.resumes, "End such a suspension."),
        }};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    if (options.suspends && options.resumes) {
        log_error("give either --suspend or --resume");
        return 1;
    }
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const bool is_done = repair_run(&call.deployment, &options, &arena);
    arena_close(&arena);
    heap_close(&heap);
    return is_done ? 0 : 1;
}
