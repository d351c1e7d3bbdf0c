/* give_up.c: prints the controller's plan to give up a node group, and confirms it.
 *
 * The controller must work for that. `tessera up` fails while a shard is lost, so the command
 * starts this host's controller and storage daemons if they are down, and stops them again at its
 * end. A daemon that was only stopped thus also shows that it still has the rows. The operator must
 * name each member that does not run, because it may only lack its master key (LOST-GROUP-7).
 */
#include "tool/members/give_up.h"

#include <stdio.h>
#include <unistd.h>

#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/host/up.h"
#include "tool/link/admin_request.h"
#include "tool/link/status_request.h"

#define LOOK_US 200000
#define WAIT_US 60000000
/* In this time, a started daemon connects, and a started controller declares absent ones dead. */
#define SETTLE_US 10000000

struct give_up {
    const struct deployment *deployment;
    const struct give_up_options *options;
    struct arena arena;
    struct start *starts;
    uint32_t start_count;
};

static bool daemons_start(struct give_up *give_up) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const uint32_t count = deployment_nodes_with_etcd(give_up->deployment, nodes);
    give_up->starts = arena_array(&give_up->arena, struct start, count);
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t role = nodes[i].role;
        if (role != ROLE_META && role != ROLE_STORAGE && role != DEPLOYMENT_ROLE_ETCD) continue;
        if (deployment_node_is_removed(give_up->deployment, &nodes[i])) continue;
        struct supervisor_view supervisor;
        supervisor_inspect(give_up->deployment, &nodes[i], &supervisor);
        if (supervisor.pid != 0 || deployment_node_pid(give_up->deployment, &nodes[i]) != 0)
            continue;
        struct start *start = &give_up->starts[give_up->start_count++];
        start->node = nodes[i];
        if (!start_begin_service(give_up->deployment, start)) return false;
    }
    return true;
}

/* Returns whether each storage daemon that the command has started has exited or has connected. */
static bool daemons_have_reported(struct give_up *give_up) {
    for (uint32_t i = 0; i < give_up->start_count; i++) {
        const struct start *start = &give_up->starts[i];
        const struct json *reply = NULL;
        if (start->node.role != ROLE_STORAGE || !start_has_supervisor(start)) continue;
        if (request_state(give_up->deployment, &start->node, &give_up->arena, &reply) !=
                STATUS_OK ||
            json_get_number(reply, "peers") == 0)
            return false;
    }
    return true;
}

/* Sends ADMIN_GIVE_UP, and repeats it after the refusals that a starting cluster can cause. */
static struct admin_result give_up_request(struct give_up *give_up, uint64_t plan_id) {
    const struct admin request = {.command = ADMIN_GIVE_UP,
                                  .number = plan_id,
                                  .name = slice_of_text(give_up->options->daemon)};
    for (const uint64_t began_us = clock_monotonic_us();; usleep(LOOK_US)) {
        const uint64_t waited_us = clock_monotonic_us() - began_us;
        if (waited_us < SETTLE_US && !daemons_have_reported(give_up)) continue;
        struct admin_result result = admin_request(give_up->deployment, &request, &give_up->arena);
        if (result.status == STATUS_UNAVAILABLE && waited_us < WAIT_US) continue;
        if (result.status == STATUS_DUPLICATE && waited_us < SETTLE_US) continue;
        if (result.status == STATUS_TIMEOUT)
            log_error("%s", result.reason);
        else if (result.status != STATUS_OK)
            log_error("nothing was changed, because %s.", result.reason);
        return result;
    }
}

/* Returns whether the remaining shards have taken over the buckets in time. */
static bool buckets_await(struct give_up *give_up) {
    for (const uint64_t until_us = clock_monotonic_us() + WAIT_US; clock_monotonic_us() < until_us;
         usleep(LOOK_US)) {
        const struct arena_mark mark = arena_mark(&give_up->arena);
        const struct json *leader = admin_describe(give_up->deployment, &give_up->arena);
        if (leader != NULL && !json_get_flag(leader, "assigns_buckets")) return true;
        arena_release(&give_up->arena, &mark);
    }
    return false;
}

struct give_up_plan {
    uint64_t id;
    struct slice text;
    const char *unheard; /* The members that do not run, with commas between them. */
};

static bool names_have(struct arena *arena, const char *names, const char *name) {
    return strstr(arena_printf(arena, ",%s,", names), arena_printf(arena, ",%s,", name)) != NULL;
}

/* Returns whether a member is missing from the plan although the command has just started it. */
static bool plan_is_early(struct give_up *give_up, const struct give_up_plan *plan) {
    for (uint32_t i = 0; i < give_up->start_count; i++)
        if (names_have(&give_up->arena, plan->unheard, give_up->starts[i].node.name) &&
            deployment_node_pid(give_up->deployment, &give_up->starts[i].node) != 0)
            return true;
    return false;
}

static bool plan_fetch(struct give_up *give_up, struct give_up_plan *plan_out) {
    for (const uint64_t until_us = clock_monotonic_us() + SETTLE_US;; usleep(LOOK_US)) {
        const struct admin_result result = give_up_request(give_up, 0);
        if (result.status != STATUS_OK) return false;
        struct reader reader = reader_of(result.payload);
        plan_out->id = reader_u64(&reader);
        plan_out->unheard = arena_text(&give_up->arena, reader_slice32(&reader));
        plan_out->text = reader_take(&reader, reader_left(&reader));
        if (reader.failed) return false;
        if (!plan_is_early(give_up, plan_out) || clock_monotonic_us() >= until_us) return true;
    }
}

/* Returns false after a message unless the operator has named each member that does not run. */
static bool plan_check_unheard(struct give_up *give_up, const struct give_up_plan *plan) {
    const char *destroyed = give_up->options->destroyed == NULL ? "" : give_up->options->destroyed;
    char *rest = arena_printf(&give_up->arena, "%s", plan->unheard);
    for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
        if (name[0] == '\0' || names_have(&give_up->arena, destroyed, name)) continue;
        log_error("nothing was changed, because %s has not shown that its rows are lost. It may "
                  "only be unable to start, for example with a wrong master key. Start it on its "
                  "host, and read the error. If the files are really gone, add --destroyed %s.",
                  name, plan->unheard);
        return false;
    }
    return true;
}

static bool give_up_confirm(struct give_up *give_up) {
    const struct give_up_options *options = give_up->options;
    struct give_up_plan plan;
    if (!plan_fetch(give_up, &plan)) return false;
    printf("%.*s", (int)plan.text.size, (const char *)plan.text.data);
    fflush(stdout);
    if (!options->is_dry_run && !plan_check_unheard(give_up, &plan)) return false;
    if (options->is_dry_run || (options->is_accepted != NULL && !options->is_accepted())) {
        printf("Nothing was changed.\n");
        return options->is_dry_run;
    }
    if (give_up_request(give_up, plan.id).status != STATUS_OK) return false;
    const bool serves = buckets_await(give_up);
    printf("The node group is given up. %s\n",
           serves
               ? "`tessera up` or `run` starts the daemons that are down."
               : "The cluster serves once all other shards have a primary. See `tessera status`.");
    return serves;
}

int give_up_run(const struct deployment *deployment, const struct give_up_options *options) {
    struct heap heap;
    struct give_up give_up = {.deployment = deployment, .options = options};
    /* A daemon that cannot decrypt its rows exits. This check says why. */
    if (!up_key_check(deployment)) return 1;
    heap_open(&heap);
    arena_open(&give_up.arena, &heap.source, 0);
    const bool is_done = daemons_start(&give_up) && give_up_confirm(&give_up);
    starts_undo(deployment, give_up.starts, give_up.start_count);
    arena_close(&give_up.arena);
    heap_close(&heap);
    return is_done ? 0 : 1;
}
