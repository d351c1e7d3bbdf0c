/* driver.c: the event loop that feeds events to state machines and executes their effects.
 *
 * A state machine does no I/O. Each step takes one event, such as a message, a disk completion or a
 * deadline, and returns a list of effects. The driver executes them directly after the step:
 *
 *     SEND to a local machine     queued by pointer for this turn
 *     SEND to another process     encoded into the peer's buffer, sent at the end of the turn
 *     DISK, STORE                 passed to a thread, whose completion is a later event
 *     LOG, STOP                   writes a log line, or ends the process
 *
 *   (DRIVER-1) Everything that steps allocate for their effects is freed at the end of the turn. If
 *       local messages are still undelivered, their arena becomes last_arena and lives until the
 *       end of the next turn, which delivers them first.
 *   (DRIVER-2) Deadlines fire when no message is left, and at the latest when the turn's time is
 *       over. So a machine that wants to do something last in a turn, such as flushing its redo
 *       log, sets a deadline of now.
 *   (DRIVER-3) Short work is cut off after the time of a quantum, or after TURN_US if local
 *       messages are left, so that sockets and disks are not starved.
 *   (DRIVER-4) A step replaces its machine's deadline. Effects that are added outside of a step can
 *       only make it earlier.
 *   (DRIVER-5) Machines in one process see each other as peers that connected at the start.
 *   (DRIVER-6) The driver reads every CONFIGURATION message that passes through it, to learn the
 *       addresses of peers and of etcd, the liveness pages to watch, and for status requests.
 *       RESTART and ADMIN are the only other messages that it reads.
 *   (DRIVER-7) A turn ends with one quantum for each scheduler (base/scheduler.h). The replies of
 *       short work are sent before it. Its own messages are sent after each step, so that the peers
 *       can work in parallel.
 */
#include "server/driver/driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/deadline.h"
#include "base/scheduler.h"
#include "io/log.h"
#include "row/json/json_build.h"
#include "row/json/json_histogram.h"
#include "server/driver/config_store_jobs.h"
#include "server/driver/disk_files.h"
#include "server/driver/liveness_monitor.h"
#include "server/driver/peers.h"
#include "server/driver/slow_steps.h"

#define TURN_US 2000
/* Long work pauses for this long if another thread has wanted the processor. The kernel lets a loop
 * that sleeps run soon after a request, but lets one that is always ready wait for its turn. */
#define SHARED_CORE_PAUSE_US 150
/* After a yield that lasts this long, the processor counts as crowded for CROWDED_FOR_US. Shorter
 * yields cannot explain the average wait of 10 ms that makes a store slow (DISK-WATCH-8). */
#define CROWDED_YIELD_US 5000
#define CROWDED_FOR_US   1000000

enum { MACHINES_MAX = 8 };

struct driven {
    struct driver *driver;
    struct machine_options options;
    void *machine;
    struct scheduler *scheduler; /* NULL if the machine has none. */
    struct effects effects;
    uint64_t deadline_us;
    struct disk_files *files;
    struct config_store_jobs *ops;
};

struct local_message {
    struct local_message *next;
    const struct message *message;
};

struct driver {
    struct driver_options options;
    struct peers *peers;
    struct liveness_monitor *liveness_monitor;
    struct driven machines[MACHINES_MAX];
    uint32_t machine_count;
    struct driver_guest guest;
    /* The memory for the messages and other effects of this event loop iteration (turn) and of the
     * previous one, whose local messages may still be undelivered (DRIVER-1). */
    struct arena turn_arena, last_arena;
    struct arena configuration_arena;
    struct cluster_configuration *configuration;
    bool has_heard_leader;
    struct local_message *local_messages, **local_messages_end;
    uint64_t now_us;
    const char *stop_reason;
    enum stop_kind stop_kind;
    bool is_asked_to_restart, is_removed;
    uint64_t prepares_until_us;
    uint64_t crowded_until_us;
    struct slow_steps slow_steps;
};

static struct driven *driver_find(struct driver *driver, uint16_t node) {
    for (uint32_t i = 0; i < driver->machine_count; i++)
        if (driver->machines[i].options.node == node) return &driver->machines[i];
    return NULL;
}

static void driver_post(struct driver *driver, const struct message *message) {
    struct local_message *local_message = arena_new(&driver->turn_arena, struct local_message);
    local_message->message = message;
    *driver->local_messages_end = local_message;
    driver->local_messages_end = &local_message->next;
}

/* Returns whether the message asks the process to drain and exit, and so concerns no state machine.
 * The removal of a SQL daemon is such a message, because a stopped machine could not drain. */
static bool driver_takes_restart(struct driver *driver, const struct message *message) {
    bool is_removal = message->header.kind == MESSAGE_REGISTERED &&
                      message->registered.action == NODE_ACTION_REMOVED &&
                      node_is_sql(message->header.to_node);
    if (message->header.kind != MESSAGE_RESTART && !is_removal) return false;
    if (message->header.from_node >= NODE_STORAGE_FIRST) return true;
    if (!is_removal && message->restart.seals) return false; /* DRAIN-5 */
    if (!is_removal && message->restart.only_prepares) {
        /* A storage node prepares by itself (DRAIN-4), and a controller has no need to. */
        if (!node_is_sql(message->header.to_node)) return false;
        driver->prepares_until_us = driver->now_us + RESTART_PREPARE_US;
        return true;
    }
    driver->is_asked_to_restart = true;
    driver->is_removed |= is_removal;
    return true;
}

/* Adopts a newer configuration if the message carries one (DRIVER-6). */
static void driver_learn(struct driver *driver, const struct message *message) {
    struct arena arena;
    struct cluster_configuration *configuration = driver->configuration;
    if (message->header.kind != MESSAGE_CONFIGURATION) return;
    driver->has_heard_leader |= message->header.controller_epoch != 0;
    if (configuration != NULL && configuration->revision >= message->configuration.revision) return;
    arena_open(&arena, driver->options.source, 0);
    if (configuration_read(message->configuration.configuration, &arena, &configuration) !=
        STATUS_OK) {
        arena_close(&arena);
        return;
    }
    arena_close(&driver->configuration_arena);
    driver->configuration_arena = arena;
    driver->configuration = configuration;
    peers_learn(driver->peers, configuration);
    liveness_monitor_learn(driver->liveness_monitor, configuration);
    for (uint32_t i = 0; i < driver->machine_count; i++)
        if (driver->machines[i].ops != NULL)
            config_store_jobs_learn(driver->machines[i].ops, configuration);
}

/* Returns the reply to a STATUS_REQUEST from this very process. Like the reply over a link, it
 * describes the whole process and not only one state machine. */
static const struct message *driver_status_reply(struct driver *driver,
                                                 const struct message *request) {
    struct json_builder json = json_build_object(&driver->turn_arena);
    struct message *reply = arena_new(&driver->turn_arena, struct message);
    driver_describe(driver, &json);
    reply->header = (struct message_header){.kind = MESSAGE_STATUS_REPLY,
                                            .wire_version = WIRE_VERSION,
                                            .from_node = request->header.to_node,
                                            .to_node = request->header.from_node,
                                            .request_id = request->header.request_id};
    reply->status_reply.json = json_build_text(&json);
    return reply;
}

static void driver_send(struct driver *driver, const struct message *message) {
    driver_learn(driver, message);
    if (driver_find(driver, message->header.to_node) != NULL)
        driver_post(driver, message->header.kind == MESSAGE_STATUS_REQUEST
                                ? driver_status_reply(driver, message)
                                : message);
    else
        peers_send(driver->peers, message);
}

/* This is not inlined, so that the many turns without effects do not pay for its frame. */
__attribute__((noinline)) static void driven_carry_out_list(struct driven *driven) {
    const struct effects *effects = &driven->effects;
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct effect *effect = &effects->list[i];
        switch (effect->kind) {
        case EFFECT_SEND: driver_send(driven->driver, effect->message); continue;
        case EFFECT_DISK:
            CHECK(driven->files != NULL);
            disk_files_submit(driven->files, &effect->disk_op);
            continue;
        case EFFECT_STORE:
            CHECK(driven->ops != NULL);
            config_store_jobs_submit(driven->ops, &effect->config_store_op);
            continue;
        case EFFECT_LOG:
            log_print(effect->log.level, "%.*s", (int)effect->log.text.size,
                      (const char *)effect->log.text.data);
            continue;
        case EFFECT_STOP:
            driven->driver->stop_reason = effect->stop_reason;
            driven->driver->stop_kind = effect->stop_kind;
            continue;
        }
        UNREACHABLE();
    }
}

void driven_carry_out(struct driven *driven) {
    struct effects *effects = &driven->effects;
    if (effects->count == 0 && effects->deadline_us == UINT64_MAX) return;
    if (effects->count > 0) driven_carry_out_list(driven);
    /* The new effects can only make the state machine's deadline earlier (DRIVER-4). */
    driven->deadline_us = MIN(driven->deadline_us, effects->deadline_us);
    effects_clear(effects);
}

/* Returns what turns the monotonic clock into the wall clock. A pause between the two readings
 * makes the result too low, so the better of two tries counts. */
static int64_t wall_offset_us(void) {
    int64_t offset_us = INT64_MIN;
    for (uint32_t i = 0; i < 2; i++) {
        const uint64_t wall_us = clock_wall_us();
        const uint64_t monotonic_us = clock_monotonic_us();
        offset_us = MAX(offset_us, (int64_t)(wall_us - monotonic_us));
    }
    return offset_us;
}

static void driven_record_slow_step(struct driven *driven, const struct event *event) {
    struct slow_steps *steps = &driven->driver->slow_steps;
    if (event->kind == EVENT_MESSAGE)
        slow_steps_record(steps, STEP_CAUSE_MESSAGE, message_name(event->message->header.kind));
    else
        slow_steps_record(steps,
                          event->kind == EVENT_DEADLINE || event->kind == EVENT_QUANTUM
                              ? STEP_CAUSE_TIMER
                              : STEP_CAUSE_DISK,
                          driven->options.name);
}

/* Ends a piece of the loop's own work, so that its time is not charged to the next step. */
static void driver_end_own_step(struct driver *driver, const char *detail) {
    if (slow_steps_end(&driver->slow_steps))
        slow_steps_record(&driver->slow_steps, STEP_CAUSE_LOOP, detail);
}

static void driven_step(struct driven *driven, struct event *event) {
    if (driven->machine == NULL || driven->driver->stop_reason != NULL) return;
    /* First execute the effects (such as messages) that fibers have added since the last event. */
    driven_carry_out(driven);
    event->now_us = driven->driver->now_us;
    if (event->kind == EVENT_MESSAGE && (event->message->header.kind == MESSAGE_BEAT ||
                                         event->message->header.kind == MESSAGE_REGISTER))
        event->wall_offset_us = wall_offset_us();
    event->busy_percent = loop_busy_percent(driven->driver->options.loop);
    if (driven->options.set_failing_members != NULL)
        driven->options.set_failing_members(driven->machine,
                                            config_store_jobs_failing_members(driven->ops));
    driven->options.step(driven->machine, event, &driven->effects);
    /* The state machine sets a new deadline each time that it handles an event (DRIVER-4). */
    driven->deadline_us = UINT64_MAX;
    driven_carry_out(driven);
    if (slow_steps_end(&driven->driver->slow_steps)) driven_record_slow_step(driven, event);
}

/* Returns whether the message is a command for the process, which concerns no state machine. */
static bool driver_takes_command(struct driver *driver, const struct message *message) {
    if (message->header.kind != MESSAGE_ADMIN || driver->options.obey == NULL) return false;
    const enum status status = driver->options.obey(driver->options.process, &message->admin);
    if (status == STATUS_UNSUPPORTED) return false;
    peers_send(driver->peers, &(struct message){.header = {.kind = MESSAGE_ADMIN_REPLY,
                                                           .wire_version = WIRE_VERSION,
                                                           .from_node = message->header.to_node,
                                                           .to_node = message->header.from_node},
                                                .admin_reply = {.nonce = message->admin.nonce,
                                                                .status = (uint8_t)status}});
    return true;
}

/* A short request for rows waits in its link, and not in a queue of the scheduler. The time of its
 * arrival is unknown, so the earliest possible one counts. */
static void driven_count_delay(struct driven *driven, const struct message_header *header) {
    const bool is_for_rows = header->kind == MESSAGE_READ || header->kind == MESSAGE_WRITE ||
                             header->kind == MESSAGE_CHANGE;
    if (driven->scheduler == NULL || !is_for_rows || request_header_is_long(header)) return;
    const struct driver *driver = driven->driver;
    histogram_add(&driven->scheduler->delays[WORK_SHORT],
                  driver->now_us - loop_input_since_us(driver->options.loop));
}

static void driver_deliver(void *context, const struct message *message, uint64_t now_us) {
    struct driver *driver = context;
    struct driven *driven = driver_find(driver, message->header.to_node);
    /* No state machine here has the receiver's node number, so drop the message. The sender has an
     * outdated configuration, and will get a newer one. */
    if (driven == NULL || driver_takes_restart(driver, message)) return;
    if (driver_takes_command(driver, message)) return;
    driver->now_us = now_us;
    driven_count_delay(driven, &message->header);
    driver_learn(driver, message);
    struct event event = {.kind = EVENT_MESSAGE, .message = message};
    driven_step(driven, &event);
}

static void driven_tell_peer(struct driven *driven, const struct peer *peer) {
    struct message message = {.header = {.kind = MESSAGE_PEER,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = peer->node,
                                         .from_incarnation = peer->incarnation,
                                         .to_node = driven->options.node}};
    message.peer = *peer;
    struct event event = {.kind = EVENT_MESSAGE, .message = &message};
    driven_step(driven, &event);
}

static void driver_on_peer(void *context, uint16_t node, uint32_t incarnation,
                           enum peer_state state) {
    struct driver *driver = context;
    const struct peer peer = {node, incarnation, (uint8_t)state};
    driver->now_us = clock_monotonic_us();
    for (uint32_t i = 0; i < driver->machine_count; i++)
        driven_tell_peer(&driver->machines[i], &peer);
}

static void driver_on_dead(void *context, uint16_t node, uint32_t incarnation) {
    driver_on_peer(context, node, incarnation, PEER_DEAD);
}

static void driven_on_disk_done(void *context, const struct disk_done *done) {
    struct driven *driven = context;
    struct event event = {.kind = EVENT_DISK_DONE, .disk_done = *done};
    driven->driver->now_us = clock_monotonic_us();
    driven_step(driven, &event);
}

static void driven_on_config_store_done(void *context, const struct config_store_done *done) {
    struct driven *driven = context;
    struct event event = {.kind = EVENT_CONFIG_STORE_DONE, .config_store_done = *done};
    driven->driver->now_us = clock_monotonic_us();
    driven_step(driven, &event);
}

static void driver_describe_to(void *context, struct json_builder *json) {
    driver_describe(context, json);
}

static void driver_answer_tool(void *context, const struct admin *request,
                               struct json_builder *json) {
    const struct driver_guest *guest = &((struct driver *)context)->guest;
    if (guest->answer_tool != NULL) guest->answer_tool(guest->context, request, json);
}

struct driver *driver_open(const struct driver_options *options) {
    struct driver *driver = calloc(1, sizeof *driver);
    if (driver == NULL) die_no_memory("a driver");
    driver->options = *options;
    driver->local_messages_end = &driver->local_messages;
    driver->now_us = clock_monotonic_us();
    arena_open(&driver->turn_arena, options->source, 0);
    arena_open(&driver->last_arena, options->source, 0);
    arena_open(&driver->configuration_arena, options->source, 0);
    driver->peers = peers_open(&(struct peers_options){.loop = options->loop,
                                                       .source = options->source,
                                                       .node = options->node,
                                                       .role = options->role,
                                                       .secret = options->secret,
                                                       .timeout_scale = options->timeout_scale,
                                                       .certificates = options->certificates,
                                                       .context = driver,
                                                       .deliver = driver_deliver,
                                                       .changed = driver_on_peer,
                                                       .describe = driver_describe_to,
                                                       .answer_tool = driver_answer_tool});
    driver->liveness_monitor = liveness_monitor_open(&(struct liveness_monitor_options){
        options->loop, options->node, driver, options->watches_liveness ? driver_on_dead : NULL});
    return driver;
}

void driver_close(struct driver *driver) {
    peers_close(driver->peers);
    liveness_monitor_close(driver->liveness_monitor);
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        if (driver->machines[i].files != NULL) disk_files_close(driver->machines[i].files);
        if (driver->machines[i].ops != NULL) config_store_jobs_close(driver->machines[i].ops);
    }
    arena_close(&driver->turn_arena);
    arena_close(&driver->last_arena);
    arena_close(&driver->configuration_arena);
    free(driver);
}

struct peers *driver_peers(struct driver *driver) {
    return driver->peers;
}

struct slow_steps *driver_slow_steps(struct driver *driver) {
    return &driver->slow_steps;
}

enum status driver_add(struct driver *driver, const struct machine_options *options,
                       struct driven **driven_out) {
    CHECK(driver->machine_count < MACHINES_MAX && driver_find(driver, options->node) == NULL);
    struct driven *driven = &driver->machines[driver->machine_count];
    *driven = (struct driven){.driver = driver, .options = *options, .deadline_us = UINT64_MAX};
    effects_open(&driven->effects, &driver->turn_arena);
    if (options->store_path != NULL) {
        const struct config_store_jobs_options store = {
            .loop = driver->options.loop,
            .source = driver->options.source,
            .path = options->store_path,
            .etcd = options->etcd,
            .timeout_scale = driver->options.timeout_scale,
            .certificates = driver->options.certificates,
            .node = options->node,
            .done = driven_on_config_store_done,
            .context = driven};
        enum status status = config_store_jobs_open(&store, &driven->ops);
        if (status != STATUS_OK) return status;
    }
    if (options->disk_directory != NULL)
        driven->files = disk_files_open(&(struct disk_files_options){
            .loop = driver->options.loop,
            .directory = options->disk_directory,
            .has_redo_log = !node_is_stream(options->node),
            .liveness_page = driver->options.liveness_page,
            .arena = &driver->turn_arena,
            .done = driven_on_disk_done,
            .context = driven,
        });
    driver->machine_count++;
    peers_add_local(driver->peers, options->node);
    *driven_out = driven;
    return STATUS_OK;
}

struct effects *driven_effects(struct driven *driven) {
    return &driven->effects;
}

void driven_start(struct driven *driven, void *machine) {
    struct driver *driver = driven->driver;
    CHECK(driven->machine == NULL && machine != NULL);
    driven->machine = machine;
    if (driven->options.scheduler != NULL) driven->scheduler = driven->options.scheduler(machine);
    /* The state machine was opened with a fresh clock reading. Update the driver's time, so that
     * the machine's first event is not earlier than that. */
    driver->now_us = clock_monotonic_us();
    driven_carry_out(driven);
    /* Connect the local machines to each other (DRIVER-5). */
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        struct driven *other = &driver->machines[i];
        if (other == driven || other->machine == NULL) continue;
        driven_tell_peer(other, &(struct peer){driven->options.node, 0, PEER_OPEN});
        driven_tell_peer(driven, &(struct peer){other->options.node, 0, PEER_OPEN});
    }
}

void driver_set_guest(struct driver *driver, const struct driver_guest *guest) {
    driver->guest = *guest;
    loop_publish_time(driver->options.loop,
                      guest->scheduler == NULL ? NULL : &guest->scheduler->now_us);
}

static bool driver_deliver_local_messages(struct driver *driver) {
    struct local_message *local_message = driver->local_messages;
    bool did_something = local_message != NULL;
    /* Messages that the state machines send in response go to a new list, which a later call
     * delivers. The event loop can thus stop between two calls and poll its sockets (DRIVER-3). */
    driver->local_messages = NULL;
    driver->local_messages_end = &driver->local_messages;
    for (; local_message != NULL; local_message = local_message->next) {
        struct driven *driven = driver_find(driver, local_message->message->header.to_node);
        struct event event = {.kind = EVENT_MESSAGE, .message = local_message->message};
        if (driver_takes_restart(driver, local_message->message)) continue;
        driver_learn(driver, local_message->message);
        driven_step(driven, &event);
    }
    return did_something;
}

static bool driven_has_report(const struct driven *driven) {
    return driven->files != NULL && disk_files_has_report(driven->files);
}

static bool driver_report_disks(struct driver *driver) {
    bool did_something = false;
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        if (!driven_has_report(&driver->machines[i])) continue;
        disk_files_report(driver->machines[i].files);
        did_something = true;
    }
    return did_something;
}

/* Passes a deadline event to each state machine whose deadline is due (DRIVER-2). */
static bool driver_step_deadlines(struct driver *driver) {
    bool did_something = false;
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        struct driven *driven = &driver->machines[i];
        if (driven->deadline_us > driver->now_us) continue;
        struct event event = {.kind = EVENT_DEADLINE};
        driven_step(driven, &event);
        did_something = true;
    }
    return did_something;
}

/* Delivers local messages, runs short fibers and fires deadlines, until no work is left or the time
 * is over (DRIVER-3). */
static void driver_run(struct driver *driver) {
    const uint64_t begin_us = driver->now_us;
    bool has_just_fired = false;
    while (driver->now_us - begin_us <
           (driver->local_messages == NULL ? SCHEDULER_QUANTUM_US : TURN_US)) {
        bool goes_on = driver_report_disks(driver);
        goes_on |= driver_deliver_local_messages(driver);
        if (driver->guest.run != NULL)
            goes_on |= driver->guest.run(driver->guest.context, driver->now_us);
        has_just_fired = !goes_on && driver->local_messages == NULL;
        if (has_just_fired) goes_on = driver_step_deadlines(driver);
        if (driver->stop_reason != NULL || !goes_on) return;
        driver->now_us = clock_monotonic_us();
    }
    /* Fire the due deadlines even though work is left. Many clients use up the time of every
     * iteration, and would otherwise starve them. If they used up the time themselves, a second
     * step of that length would only delay the sockets. */
    if (!has_just_fired) driver_step_deadlines(driver);
}

static uint64_t driver_wake_at_us(struct driver *driver) {
    if (driver->local_messages != NULL || peers_has_work(driver->peers)) return 0;
    uint64_t wake_at_us = peers_deadline_us(driver->peers);
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        const struct driven *driven = &driver->machines[i];
        wake_at_us = deadline_min(wake_at_us, driven_has_report(driven) ? 0 : driven->deadline_us);
    }
    if (driver->guest.deadline_us != NULL)
        wake_at_us = deadline_min(wake_at_us, driver->guest.deadline_us(driver->guest.context));
    return wake_at_us;
}

/* Frees the memory of the messages and other effects of this event loop iteration, unless
 * undelivered local messages still use it (DRIVER-1). */
static void driver_forget_turn(struct driver *driver) {
    arena_reset(&driver->last_arena);
    if (driver->local_messages == NULL) {
        arena_reset(&driver->turn_arena);
        return;
    }
    struct arena empty = driver->last_arena;
    driver->last_arena = driver->turn_arena;
    driver->turn_arena = empty;
}

static void driver_flush(struct driver *driver) {
    if (driver->guest.flush != NULL) driver->guest.flush(driver->guest.context);
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        struct driven *driven = &driver->machines[i];
        driven_carry_out(driven);
        if (driven->files != NULL) disk_files_pace(driven->files, driven->scheduler);
    }
    peers_flush(driver->peers);
}

static uint64_t quantum_at_us(const struct scheduler *scheduler) {
    return scheduler == NULL ? UINT64_MAX : scheduler_quantum_at_us(scheduler);
}

static uint64_t driver_quantum_at_us(const struct driver *driver) {
    uint64_t at_us = quantum_at_us(driver->guest.scheduler);
    for (uint32_t i = 0; i < driver->machine_count; i++)
        at_us = deadline_min(at_us, quantum_at_us(driver->machines[i].scheduler));
    return at_us;
}

/* Runs a quantum of the machine, or of the guest if `driven` is NULL. Returns whether one was due
 * and its scheduler is contended. */
static bool driver_run_quantum(struct driver *driver, struct driven *driven) {
    struct scheduler *scheduler = driven == NULL ? driver->guest.scheduler : driven->scheduler;
    if (quantum_at_us(scheduler) > driver->now_us) return false;
    const uint64_t end_us = scheduler_begin_quantum(scheduler, driver->now_us);
    /* A step does not begin if one as long as the last would end after the quantum. */
    for (uint64_t step_us = 0;
         driver->now_us + step_us < end_us && scheduler_has_ready(scheduler);) {
        if (driven == NULL)
            driver->guest.run_quantum(driver->guest.context, driver->now_us);
        else
            driven_step(driven, &(struct event){.kind = EVENT_QUANTUM});
        peers_flush(driver->peers);
        step_us = clock_monotonic_us() - driver->now_us;
        driver->now_us += step_us;
    }
    return scheduler_is_contended(scheduler);
}

/* Lets other threads run, and tells the schedulers how much those have wanted the processor. */
static void driver_yield(struct driver *driver, uint64_t work_us) {
    const bool is_shared = loop_yield(driver->options.loop, work_us);
    const uint64_t now_us = is_shared ? clock_monotonic_us() : driver->now_us;
    if (now_us >= driver->now_us + CROWDED_YIELD_US)
        driver->crowded_until_us = now_us + CROWDED_FOR_US;
    for (uint32_t i = 0; i <= driver->machine_count; i++) {
        struct scheduler *scheduler =
            i < driver->machine_count ? driver->machines[i].scheduler : driver->guest.scheduler;
        if (scheduler == NULL) continue;
        scheduler->is_core_crowded = now_us < driver->crowded_until_us;
        if (is_shared) scheduler_pause(scheduler, now_us + SHARED_CORE_PAUSE_US);
    }
}

/* DRIVER-7 */
static void driver_run_quanta(struct driver *driver) {
    const uint64_t begin_us = driver->now_us = clock_monotonic_us();
    bool is_contended = driver_run_quantum(driver, NULL);
    for (uint32_t i = 0; i < driver->machine_count; i++)
        is_contended |= driver_run_quantum(driver, &driver->machines[i]);
    driver_flush(driver);
    if (is_contended) driver_yield(driver, driver->now_us - begin_us);
}

static bool driver_wants_precision(const struct driver *driver) {
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        const struct driven *driven = &driver->machines[i];
        if (driven->machine != NULL && driven->options.wants_precision != NULL &&
            driven->options.wants_precision(driven->machine))
            return true;
    }
    return false;
}

void driver_turn(struct driver *driver, uint64_t until_us) {
    until_us = deadline_min(until_us, driver_wake_at_us(driver));
    const uint64_t quantum_us = driver_quantum_at_us(driver);
    if (quantum_us < until_us || driver_wants_precision(driver))
        loop_want_precision(driver->options.loop);
    until_us = deadline_min(until_us, quantum_us);
    peers_process_backlog(driver->peers);
    driver->now_us = loop_turn(driver->options.loop, until_us);
    if (peers_deadline_us(driver->peers) <= driver->now_us)
        peers_on_deadline(driver->peers, driver->now_us);
    driver_end_own_step(driver, "input");
    driver_run(driver);
    driver_flush(driver);
    if (driver_quantum_at_us(driver) <= driver->now_us) driver_run_quanta(driver);
    driver_forget_turn(driver);
    driver_end_own_step(driver, "output");
}

const char *driver_stop_reason(const struct driver *driver) { return driver->stop_reason; }
enum stop_kind driver_stop_kind(const struct driver *driver) { return driver->stop_kind; }
bool driver_is_asked_to_restart(const struct driver *driver) { return driver->is_asked_to_restart; }
uint64_t driver_prepares_until_us(const struct driver *driver) { return driver->prepares_until_us; }
bool driver_is_removed(const struct driver *driver) { return driver->is_removed; }

const struct cluster_configuration *driver_configuration(const struct driver *driver) {
    return driver->configuration;
}

bool driver_has_heard_leader(const struct driver *driver) { return driver->has_heard_leader; }

static void describe_shard(const struct cluster_configuration *configuration,
                           const struct configuration_shard *shard, struct json_builder *shards) {
    struct json_builder json = json_build_object(shards->arena);
    struct json_builder in_sync = json_build_array(shards->arena);
    struct json_builder nodes = json_build_array(shards->arena);
    for (uint32_t i = 0; i < shard->replica_count; i++)
        json_add_number(&in_sync, NULL, shard->replicas[i].node);
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role == ROLE_STORAGE && node->group == shard->group)
            json_add_number(&nodes, NULL, node->node);
    }
    json_add_number(&json, "shard", shard->shard);
    json_add_number(&json, "term", shard->term);
    json_add_number(&json, "primary", shard->primary);
    if ((shard->is_loading && shard->shard != SHARD_SYSTEM) || shard->is_retiring)
        json_add_bool(&json, "is_empty", true);
    json_add(&json, "in_sync", &in_sync.value);
    json_add(&json, "nodes", &nodes.value);
    json_add(shards, NULL, &json.value);
}

static void describe_host(const struct host_record *host, struct json_builder *hosts) {
    struct json_builder json = json_build_object(hosts->arena);
    json_add_slice(&json, "name", host->name);
    json_add_slice(&json, "address", host->address);
    json_add_slice(&json, "zone", host->zone);
    json_add_number(&json, "port", host->port);
    json_add_number(&json, "controller", host->nodes.controller);
    json_add_number(&json, "first_storage", host->nodes.storage_first);
    json_add_number(&json, "storage", host_nodes_count(&host->nodes, ROLE_STORAGE));
    json_add_number(&json, "first_sql", host->nodes.sql_first);
    json_add_number(&json, "sql", host_nodes_count(&host->nodes, ROLE_SQL));
    char *runs = arena_alloc(hosts->arena, HOST_RUNS_BYTES);
    host_runs_format(&host->nodes, runs);
    json_add_text(&json, "node_numbers", runs);
    json_add_bool(&json, "witness", host->is_witness);
    json_add(hosts, NULL, &json.value);
}

/* The description has the address at which this process reaches the node. */
static void describe_node(const struct driver *driver, const struct configuration_node *node,
                          struct json_builder *nodes) {
    char *endpoint = arena_alloc(nodes->arena, HOST_ENDPOINT_BYTES);
    struct json_builder json = json_build_object(nodes->arena);
    json_add_number(&json, "node", node->node);
    json_add_number(&json, "role", node->role);
    json_add_slice(&json, "name", node->name);
    const struct host_record *host =
        host_of_node(driver->configuration->hosts, driver->configuration->host_count, node->node);
    json_add_slice(&json, "host", host == NULL || host->is_removed ? SLICE_EMPTY : host->name);
    json_add_slice(&json, "address",
                   configuration_node_address(driver->configuration, driver->options.node,
                                              node->node, endpoint));
    json_add(nodes, NULL, &json.value);
}

static void describe_configuration(const struct driver *driver, struct json_builder *json) {
    const struct cluster_configuration *configuration = driver->configuration;
    if (configuration == NULL) return;
    struct json_builder shards = json_build_array(json->arena);
    struct json_builder live = json_build_array(json->arena);
    struct json_builder nodes = json_build_array(json->arena);
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        describe_shard(configuration, &configuration->shards[i], &shards);
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->is_live) json_add_number(&live, NULL, node->node);
        describe_node(driver, node, &nodes);
    }
    struct json_builder hosts = json_build_array(json->arena);
    for (uint32_t i = 0; i < configuration->host_count; i++)
        if (!configuration->hosts[i].is_removed) describe_host(&configuration->hosts[i], &hosts);
    json_add(json, "hosts", &hosts.value);
    json_add_number(json, "revision", configuration->revision);
    json_add_number(json, "replicas", configuration->replicas_wanted);
    json_add_number(json, "format_level", configuration->format_level);
    json_add(json, "nodes", &nodes.value);
    json_add(json, "shards", &shards.value);
    json_add(json, "live", &live.value);
}

/* Describes the sum of the process's schedulers, if it has any. An embedded server has two. */
static void describe_schedulers(const struct driver *driver, struct json_builder *json) {
    const struct scheduler *schedulers[MACHINES_MAX + 1] = {driver->guest.scheduler};
    uint32_t count = driver->guest.scheduler != NULL;
    for (uint32_t i = 0; i < driver->machine_count; i++)
        if (driver->machines[i].scheduler != NULL)
            schedulers[count++] = driver->machines[i].scheduler;
    if (count == 0) return;
    struct json_builder classes = json_build_object(json->arena);
    for (uint32_t work_class = 0; work_class < WORK_CLASS_COUNT; work_class++) {
        struct json_builder figures = json_build_object(json->arena);
        struct histogram delays = {0};
        uint64_t used_ns = 0;
        for (uint32_t i = 0; i < count; i++) {
            histogram_merge(&delays, &schedulers[i]->delays[work_class]);
            used_ns += schedulers[i]->used_ns[work_class];
        }
        json_add_histogram(&figures, "delays", &delays);
        json_add_number(&figures, "used_us", used_ns / 1000);
        json_add(&classes, work_class == WORK_SHORT ? "short" : "long", &figures.value);
    }
    json_add(json, "scheduler", &classes.value);
}

void driver_describe(struct driver *driver, struct json_builder *json) {
    struct peers_count peers = peers_connected(driver->peers);
    json_add_number(json, "peers", peers.all);
    json_add_number(json, "shared_memory_peers", peers.by_rings);
    json_add_number(json, "sent_messages", peers.sent_count);
    json_add_number(json, "sent_bytes", peers.sent_bytes);
    json_add_number(json, "busy_percent", loop_busy_percent(driver->options.loop));
    slow_steps_describe(&driver->slow_steps, json);
    describe_schedulers(driver, json);
    if (driver->options.describe_process != NULL)
        driver->options.describe_process(driver->options.process, json);
    describe_configuration(driver, json);
    for (uint32_t i = 0; i < driver->machine_count; i++) {
        struct driven *driven = &driver->machines[i];
        if (driven->machine == NULL || driven->options.describe == NULL) continue;
        struct json_builder machine = json_build_object(json->arena);
        driven->options.describe(driven->machine, &machine);
        if (driven->files != NULL) disk_files_describe(driven->files, &machine);
        json_add(json, driven->options.name, &machine.value);
        if (driven->ops != NULL) config_store_jobs_describe(driven->ops, json);
    }
    if (driver->guest.describe != NULL) driver->guest.describe(driver->guest.context, json);
    driver_end_own_step(driver, "status");
}
