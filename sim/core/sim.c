/* sim.c: the discrete-event loop, the simulated network and the process model.
 *
 *     event queue --> one step of a node's state machine --> the step's effects become new events
 *
 *   (SIM-2) Each node has a generation number, which rises whenever the node starts or stops.
 *       Events for an earlier generation are dropped on delivery, so a crash need not search the
 *       queue.
 *   (SIM-3) Each change of a node's deadline queues a new timer event. Old timer events are not
 *       removed. They are ignored if the node's current deadline has not been reached.
 *   - The events of a paused process are held in order until it resumes (SIM-1).
 *   (SIM-4) The trace hash covers the time, node, kind and size of every delivered event, and the
 *       bytes of every message. Two runs with equal hashes have thus behaved in the same way.
 *   (SIM-5) No node spins on a deadline that has passed, for example while it waits for a quantum.
 *       That would waste a core of a real host, and would stop the virtual clock.
 */
#include "sim/core/sim.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "sim/core/config_store.h"
#include "sim/core/disk.h"
#include "sim/core/node_memory.h"
#include "sim/core/sim_loop.h"

/* When an end of a severed link closes it. These match server/driver/link_health.h. */
#define SILENCE_US_MIN 800000
#define SILENCE_US_MAX 1100000

#define LATE_QUANTUM_US_MAX 10000
#define INSTANT_STEPS_MAX   200000 /* SIM-5 */

struct node {
    uint16_t node;
    uint32_t process;
    struct node *next_of_process; /* in the order in which the nodes were added */
    struct sim_machine machine;
    void *context, *state; /* `state` is the state machine, or NULL while the node is down. */
    uint32_t generation;
    /* The registration number (incarnation) that the node puts into its messages, or 0 if it has
     * sent none since it started. */
    uint32_t incarnation;
    uint64_t deadline_us;
    struct node_memory memory, effects_memory;
    struct arena arena;
    struct effects effects;
    struct sim_disk *disk;
    struct sim_loop loop;               /* It is used if the machine has a scheduler. */
    uint64_t loop_wake_us;              /* The time of its queued SIM_LOOP event, or UINT64_MAX. */
    uint64_t instant_us, instant_count; /* The time of the last step, and the steps at that time. */
    bool is_rebuild_due; /* The last step has ended with STOP_REBUILD or STOP_ERASE. */
};

struct sim {
    struct random random;
    struct sim_faults faults;
    struct sim_costs costs;
    struct sim_counts counts;
    uint64_t now_us, number, trace_hash;
    struct sim_event *heap;
    uint32_t heap_count, heap_capacity;
    struct node nodes[SIM_NODES_MAX];
    uint32_t node_count, process_count;
    struct node *by_number[NODE_NUMBER_END];
    struct node *first_of_process[SIM_PROCESSES_MAX];
    enum sim_state states[SIM_PROCESSES_MAX];
    bool is_kept_down[SIM_PROCESSES_MAX];
    uint8_t zones[SIM_PROCESSES_MAX];
    uint32_t zone_delay_us;
    bool is_cut[SIM_PROCESSES_MAX][SIM_PROCESSES_MAX];
    uint64_t outcomes_from_us; /* See sim_delay_outcomes. */
    uint16_t prompt_shard;
    bool is_severed[SIM_PROCESSES_MAX][SIM_PROCESSES_MAX];
    /* Each new connection between two processes has a new epoch. Frames that were sent in an
     * earlier epoch are lost. */
    uint32_t epochs[SIM_PROCESSES_MAX][SIM_PROCESSES_MAX];
    uint64_t last_arrival_us[SIM_PROCESSES_MAX][SIM_PROCESSES_MAX];
    struct sim_event *held; /* The events of paused processes, oldest first. */
    uint32_t held_count, held_capacity;
    struct sim_config_store *store;
    sim_observer *observer;
    void *observer_context;
    bool is_printing;
};

struct frame {
    uint32_t epoch;
    uint16_t from_process;
    uint16_t to_process;
    uint32_t size;
    uint8_t bytes[];
};

/* ---- The event queue (a binary min-heap) ---- */

/* The comparison has no branch, because the processor could not predict it. */
static bool event_before(const struct sim_event *a, const struct sim_event *b) {
    return (a->at_us < b->at_us) | ((a->at_us == b->at_us) & (a->number < b->number));
}

void sim_push(struct sim *sim, struct sim_event event) {
    CHECK(event.at_us >= sim->now_us);
    event.number = ++sim->number;
    if (sim->heap_count == sim->heap_capacity) {
        sim->heap_capacity = MAX(256u, sim->heap_capacity * 2);
        sim->heap = realloc(sim->heap, sim->heap_capacity * sizeof *sim->heap);
        CHECK(sim->heap != NULL);
    }
    uint32_t at = sim->heap_count++;
    for (; at > 0 && event_before(&event, &sim->heap[(at - 1) / 2]); at = (at - 1) / 2) {
        sim->heap[at] = sim->heap[(at - 1) / 2];
    }
    sim->heap[at] = event;
}

static struct sim_event heap_pop(struct sim *sim) {
    struct sim_event first = sim->heap[0], last = sim->heap[--sim->heap_count];
    uint32_t at = 0;
    for (;;) {
        uint32_t child = at * 2 + 1;
        if (child >= sim->heap_count) break;
        if (child + 1 < sim->heap_count)
            child += event_before(&sim->heap[child + 1], &sim->heap[child]);
        if (!event_before(&sim->heap[child], &last)) break;
        sim->heap[at] = sim->heap[child];
        at = child;
    }
    sim->heap[at] = last;
    return first;
}

/* ---- Accessors ---- */

uint64_t sim_now(const struct sim *sim) { return sim->now_us; }
struct random *sim_random(struct sim *sim) {
    return &sim->random;
}
uint64_t sim_trace_hash(const struct sim *sim) { return sim->trace_hash; }
const struct sim_counts *sim_counts(const struct sim *sim) { return &sim->counts; }
struct sim_counts *sim_counts_mutable(struct sim *sim) {
    return &sim->counts;
}
const struct sim_faults *sim_faults(const struct sim *sim) { return &sim->faults; }
enum sim_state sim_state(const struct sim *sim, uint32_t process) { return sim->states[process]; }
void sim_observe(struct sim *sim, sim_observer *observer, void *context) {
    sim->observer = observer;
    sim->observer_context = context;
}

void sim_print_events(struct sim *sim) { sim->is_printing = true; }

bool sim_with_probability(struct sim *sim, uint32_t per_ten_thousand) {
    return per_ten_thousand > 0 && random_below(&sim->random, 10000) < per_ten_thousand;
}

static struct node *node_find(const struct sim *sim, uint16_t number) {
    return number < NODE_NUMBER_END ? sim->by_number[number] : NULL;
}

void *sim_machine_of(const struct sim *sim, uint16_t node_number) {
    const struct node *node = node_find(sim, node_number);
    return node == NULL ? NULL : node->state;
}

struct sim_loop *sim_loop_of(const struct sim *sim, uint16_t node_number) {
    return &node_find(sim, node_number)->loop;
}

void sim_set_costs(struct sim *sim, const struct sim_costs *costs) { sim->costs = *costs; }

/* Returns whether all events and messages of the node pass through its loop. */
static bool node_is_timed(const struct sim *sim, const struct node *node) {
    return sim->costs.step_ns != 0 && node->machine.scheduler != NULL;
}

/* ---- The network ---- */

static struct sim_event frame_event(struct sim *sim, const struct message *message, uint32_t from) {
    size_t size = message_size(message);
    struct frame *frame = malloc(sizeof *frame + size);
    CHECK(frame != NULL);
    const struct node *to = node_find(sim, message->header.to_node);
    frame->from_process = (uint16_t)from;
    frame->to_process = (uint16_t)to->process;
    frame->epoch = sim->epochs[from][to->process];
    frame->size = (uint32_t)size;
    struct writer writer = writer_of(frame->bytes, size);
    message_encode(&writer, message);
    return (struct sim_event){.at_us = sim->now_us,
                              .kind = SIM_MESSAGE,
                              .node = message->header.to_node,
                              .generation = to->generation,
                              .payload = frame,
                              .payload_size = sizeof *frame + size};
}

static uint64_t message_delay_us(struct sim *sim) {
    uint64_t delay_us =
        random_range(&sim->random, sim->faults.delay_us_min, sim->faults.delay_us_max);
    if (sim_with_probability(sim, sim->faults.slow_message_rate)) {
        delay_us += random_below(&sim->random, 50000);
    }
    return delay_us;
}

/* Queues a notification for `node` that its connection to `peer` has opened or closed, or that
 * `peer` has died. */
static void notify_peer_state(struct sim *sim, const struct node *node, const struct node *peer,
                              enum peer_state state, uint64_t at_us) {
    struct message *message = calloc(1, sizeof *message);
    CHECK(message != NULL);
    message->header = (struct message_header){.kind = MESSAGE_PEER,
                                              .wire_version = WIRE_VERSION,
                                              .from_node = node->node,
                                              .to_node = node->node};
    message->header.controller_epoch = sim->epochs[node->process][peer->process];
    message->peer = (struct peer){.node = peer->node, .peer_state = (uint8_t)state};
    /* The unused field `order` marks the timeout of a severed link. */
    message->header.order = sim->is_severed[node->process][peer->process];
    if (state == PEER_DEAD || message->header.order) message->peer.incarnation = peer->incarnation;
    sim_push(sim, (struct sim_event){.at_us = at_us,
                                     .kind = SIM_PEER,
                                     .node = node->node,
                                     .generation = node->generation,
                                     .payload = message,
                                     .payload_size = sizeof *message});
}

/* Notifies `node` about its connections to the nodes of another process. */
static void notify_node(struct sim *sim, const struct node *node, uint32_t other,
                        enum peer_state state) {
    if (node->state == NULL) return;
    for (const struct node *peer = sim->first_of_process[other]; peer != NULL;
         peer = peer->next_of_process) {
        if (state == PEER_OPEN && peer->state == NULL) continue;
        uint64_t after_us = sim->is_severed[node->process][other]
                                ? random_range(&sim->random, SILENCE_US_MIN, SILENCE_US_MAX)
                            : state == PEER_OPEN ? random_range(&sim->random, 2000, 6000)
                                                 : random_range(&sim->random, 10, 2000);
        notify_peer_state(sim, node, peer, state, sim->now_us + after_us);
    }
}

/* Notifies the nodes of two processes, in the order in which the nodes were added. */
static void notify_connection(struct sim *sim, uint32_t a, uint32_t b, enum peer_state state) {
    const struct node *of_a = sim->first_of_process[a];
    const struct node *of_b = a == b ? NULL : sim->first_of_process[b];
    while (of_a != NULL || of_b != NULL) {
        bool is_of_a = of_b == NULL || (of_a != NULL && of_a < of_b);
        const struct node **next = is_of_a ? &of_a : &of_b;
        notify_node(sim, *next, is_of_a ? b : a, state);
        *next = (*next)->next_of_process;
    }
}

void sim_break_link(struct sim *sim, uint32_t a, uint32_t b) {
    if (sim->is_severed[a][b]) return;
    sim->counts.breaks++;
    sim->epochs[a][b]++;
    sim->epochs[b][a]++;
    notify_connection(sim, a, b, PEER_CLOSED);
    if (sim->states[a] != SIM_DOWN && sim->states[b] != SIM_DOWN) {
        notify_connection(sim, a, b, PEER_OPEN);
    }
}

void sim_sever(struct sim *sim, uint32_t a, uint32_t b) {
    sim->is_severed[a][b] = sim->is_severed[b][a] = true;
    notify_connection(sim, a, b, PEER_CLOSED);
}

void sim_rejoin_all(struct sim *sim) {
    for (uint32_t a = 0; a < sim->process_count; a++) {
        for (uint32_t b = a + 1; b < sim->process_count; b++) {
            if (!sim->is_severed[a][b]) continue;
            sim->is_severed[a][b] = sim->is_severed[b][a] = false;
            sim_break_link(sim, a, b);
        }
    }
}

void sim_break_connections(struct sim *sim, uint32_t process) {
    for (uint32_t other = 0; other < sim->process_count; other++) {
        if (other != process && sim->states[other] != SIM_DOWN) sim_break_link(sim, process, other);
    }
}

void sim_delay_outcomes(struct sim *sim, uint16_t except_shard, uint64_t until_us) {
    sim->prompt_shard = except_shard;
    sim->outcomes_from_us = until_us;
}

static bool outcome_is_delayed(const struct sim *sim, const struct message_header *header) {
    return sim->now_us < sim->outcomes_from_us && header->shard != sim->prompt_shard &&
           (header->kind == MESSAGE_COMPLETE || header->kind == MESSAGE_INQUIRED);
}

static void send_between(struct sim *sim, const struct message *message, uint32_t from,
                         uint32_t to) {
    if (sim_with_probability(sim, sim->faults.break_rate)) {
        sim_break_link(sim, from, to);
        return;
    }
    struct sim_event event = frame_event(sim, message, from);
    event.at_us += message_delay_us(sim);
    if (sim->zones[from] != sim->zones[to]) event.at_us += sim->zone_delay_us;
    if (message->header.kind == MESSAGE_UNLOCK &&
        sim_with_probability(sim, sim->faults.slow_unlock_rate))
        event.at_us += random_below(&sim->random, 150000);
    /* Later commits and snapshots must often overtake a floor, to test its rounds (FLOOR-1). */
    if (message->header.kind == MESSAGE_FENCED &&
        sim_with_probability(sim, 10 * sim->faults.slow_message_rate))
        event.at_us += random_below(&sim->random, 40000);
    if (outcome_is_delayed(sim, &message->header)) {
        event.at_us += sim->outcomes_from_us - sim->now_us;
    } else if (!sim_with_probability(sim, sim->faults.reorder_rate)) {
        event.at_us = MAX(event.at_us, sim->last_arrival_us[from][to]);
        sim->last_arrival_us[from][to] = event.at_us;
    }
    sim_push(sim, event);
    if (sim_with_probability(sim, sim->faults.repeat_rate)) {
        sim->counts.repeats++;
        struct sim_event again = frame_event(sim, message, from);
        again.at_us = event.at_us + random_below(&sim->random, 5000);
        sim_push(sim, again);
    }
}

static void send_message(struct sim *sim, struct node *from, const struct message *message) {
    CHECK(message->header.from_node == from->node);
    from->incarnation = MAX(from->incarnation, message->header.from_incarnation);
    const struct node *to = node_find(sim, message->header.to_node);
    if (to != NULL && to->process != from->process) {
        send_between(sim, message, from->process, to->process);
    } else if (to != NULL) {
        sim_push(sim, frame_event(sim, message, from->process));
    }
}

/* SIM-LOOP-2 */
static void node_send(struct sim *sim, struct node *node, const struct message *message) {
    const struct node *to = node_find(sim, message->header.to_node);
    if (node_is_timed(sim, node) && to != NULL && to != node) {
        const struct sim_event event = frame_event(sim, message, node->process);
        sim_queue_push(&node->loop.outbox, &event);
    } else {
        send_message(sim, node, message);
    }
}

static void node_flush(struct sim *sim, struct node *node) {
    for (struct sim_event event; sim_queue_pop(&node->loop.outbox, &event); free(event.payload)) {
        const struct frame *frame = event.payload;
        struct message message;
        CHECK(message_decode(slice_of(frame->bytes, frame->size), &message) == STATUS_OK);
        send_message(sim, node, &message);
    }
}

/* ---- Stepping a node ---- */

static void process_stop(struct sim *sim, uint32_t process);

static void print_process(const struct sim *sim, uint32_t process, const char *what) {
    if (!sim->is_printing) return;
    fprintf(stderr, "%10llu process %u %s:", (unsigned long long)sim->now_us, process, what);
    for (uint32_t i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].process == process) fprintf(stderr, " node %u", sim->nodes[i].node);
    }
    fprintf(stderr, "\n");
}

static void print_note(const struct sim *sim, const struct node *node, const char *what,
                       struct slice text) {
    if (!sim->is_printing) return;
    fprintf(stderr, "%10llu node %u %s: %.*s\n", (unsigned long long)sim->now_us, node->node, what,
            (int)text.size, (const char *)text.data);
}

static void carry_out(struct sim *sim, struct node *node, const struct effect *effect) {
    switch (effect->kind) {
    case EFFECT_SEND: node_send(sim, node, effect->message); return;
    case EFFECT_DISK:
        sim_disk_submit(node->disk, node->node, node->generation, &effect->disk_op);
        return;
    case EFFECT_STORE:
        sim->counts.changes_asked += effect->config_store_op.kind == STORE_CHANGE;
        sim_config_store_submit(sim->store, node->node, node->generation, &effect->config_store_op);
        return;
    case EFFECT_LOG: print_note(sim, node, "logs", effect->log.text); return;
    case EFFECT_STOP:
        sim->counts.stops++;
        if (effect->stop_kind == STOP_REMOVED) sim_keep_down(sim, node->process);
        print_note(sim, node, "stops", slice_of_text(effect->stop_reason));
        return;
    }
    UNREACHABLE();
}

static void node_arm(struct sim *sim, struct node *node) {
    if (node->deadline_us == node->effects.deadline_us) return;
    node->deadline_us = node->effects.deadline_us;
    if (node->deadline_us == UINT64_MAX || node_is_timed(sim, node)) return;
    sim_push(sim, (struct sim_event){.at_us = MAX(node->deadline_us, sim->now_us),
                                     .kind = SIM_DEADLINE,
                                     .node = node->node,
                                     .generation = node->generation,
                                     .payload_size = 0});
}

static uint64_t loop_deadline_us(const struct sim *sim, const struct node *node) {
    return node_is_timed(sim, node) ? node->deadline_us : UINT64_MAX;
}

static void loop_arm(struct sim *sim, struct node *node) {
    if (node->loop.scheduler == NULL) return;
    const uint64_t at_us =
        MAX(sim_loop_wake_at_us(&node->loop, loop_deadline_us(sim, node)), sim->now_us);
    if (at_us >= node->loop_wake_us) return;
    node->loop_wake_us = at_us;
    sim_push(sim, (struct sim_event){.at_us = at_us,
                                     .kind = SIM_LOOP,
                                     .node = node->node,
                                     .generation = node->generation});
}

/* SIM-LOOP-1 */
static void node_charge(struct sim *sim, struct node *node, const struct event *event) {
    if (event->kind != EVENT_QUANTUM && !node_is_timed(sim, node)) return;
    uint64_t bytes = event->kind == EVENT_MESSAGE ? message_size(event->message) : 0;
    for (uint32_t i = 0; i < node->effects.count; i++)
        if (node->effects.list[i].kind == EFFECT_SEND)
            bytes += message_size(node->effects.list[i].message);
    const uint64_t base_ns = sim->costs.step_ns + bytes * sim->costs.byte_ns +
                             (event->kind == EVENT_QUANTUM ? sim->costs.quantum_ns : 0);
    const uint64_t step_us = node->machine.charge(node->context, node->state, event, base_ns);
    sim_loop_charge(&node->loop, event, MAX(step_us, (uint64_t)1));
    if (sim->is_printing)
        fprintf(stderr, "%10llu node %u works for %llu us%s\n", (unsigned long long)sim->now_us,
                node->node, (unsigned long long)step_us,
                event->kind == EVENT_QUANTUM ? " of a quantum" : "");
}

/* Finishes a step. Runs the node's fibers, shows the effects to the observer, and carries them out.
 * Each effect gets its own random latency, so they may complete in any order (STEP-1). Only the
 * messages on one connection keep their order. */
static void node_carry_out(struct sim *sim, struct node *node, const struct event *event) {
    const struct message *message =
        event != NULL && event->kind == EVENT_MESSAGE ? event->message : NULL;
    if (node->machine.after != NULL) {
        node->machine.after(node->state, sim->now_us, &node->effects);
    }
    if (event != NULL) node_charge(sim, node, event);
    if (sim->observer != NULL) {
        sim->observer(sim->observer_context, node->node, message, &node->effects);
    }
    bool stops = false;
    node->is_rebuild_due = false;
    for (uint32_t i = 0; i < node->effects.count; i++) {
        stops |= node->effects.list[i].kind == EFFECT_STOP;
        node->is_rebuild_due |= node->effects.list[i].kind == EFFECT_STOP &&
                                (node->effects.list[i].stop_kind == STOP_REBUILD ||
                                 node->effects.list[i].stop_kind == STOP_ERASE);
        carry_out(sim, node, &node->effects.list[i]);
    }
    if (event == NULL) node_flush(sim, node);
    node_arm(sim, node);
    loop_arm(sim, node);
    effects_clear(&node->effects);
    arena_reset(&node->arena);
    if (stops) process_stop(sim, node->process);
}

static void node_step(struct sim *sim, struct node *node, const struct event *event) {
    node->instant_count = node->instant_us == sim->now_us ? node->instant_count + 1 : 0;
    node->instant_us = sim->now_us;
    CHECK(node->instant_count < INSTANT_STEPS_MAX); /* SIM-5 */
    node->machine.step(node->state, event, &node->effects);
    node_carry_out(sim, node, event);
}

void sim_act(struct sim *sim, uint16_t node_number,
             void (*act)(void *machine, uint64_t now_us, struct effects *out)) {
    struct node *node = node_find(sim, node_number);
    act(node->state, sim->now_us, &node->effects);
    node_carry_out(sim, node, NULL);
}

/* ---- Processes ---- */

void sim_add_node(struct sim *sim, uint16_t node_number, uint32_t process,
                  const struct sim_machine *machine, void *context) {
    CHECK(sim->node_count < SIM_NODES_MAX && process < SIM_PROCESSES_MAX);
    struct node *node = &sim->nodes[sim->node_count++];
    *node = (struct node){.node = node_number,
                          .process = process,
                          .machine = *machine,
                          .context = context,
                          .deadline_us = UINT64_MAX};
    CHECK(node_number < NODE_NUMBER_END);
    sim->by_number[node_number] = node;
    sim->process_count = MAX(sim->process_count, process + 1);
    struct node **last = &sim->first_of_process[process];
    while (*last != NULL) last = &(*last)->next_of_process;
    *last = node;
    node_memory_open(&node->memory);
    node_memory_open(&node->effects_memory);
    arena_open(&node->arena, &node->effects_memory.source, 0);
    effects_open(&node->effects, &node->arena);
    node->disk = sim_disk_open(sim);
}

static void node_start(struct sim *sim, struct node *node) {
    CHECK(node->state == NULL);
    node->generation++;
    node->deadline_us = node->loop_wake_us = UINT64_MAX;
    node->state =
        node->machine.open(node->context, &node->memory.source, sim->now_us, &node->effects);
    if (node->machine.scheduler != NULL)
        node->loop.scheduler = node->machine.scheduler(node->state);
    node_carry_out(sim, node, NULL);
}

void sim_keep_down(struct sim *sim, uint32_t process) { sim->is_kept_down[process] = true; }
void sim_allow_start(struct sim *sim, uint32_t process) { sim->is_kept_down[process] = false; }

void sim_inject(struct sim *sim, const struct message *message) {
    const struct node *to = node_find(sim, message->header.to_node);
    if (to != NULL) sim_push(sim, frame_event(sim, message, to->process));
}

void sim_start(struct sim *sim, uint32_t process) {
    CHECK(sim->states[process] == SIM_DOWN);
    if (sim->is_kept_down[process]) return;
    sim->states[process] = SIM_UP;
    sim->counts.restarts++;
    print_process(sim, process, "starts");
    for (uint32_t i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].process == process) node_start(sim, &sim->nodes[i]);
    }
    for (uint32_t other = 0; other < sim->process_count; other++) {
        if (other == process || sim->states[other] == SIM_DOWN || sim->is_severed[process][other])
            continue;
        sim->epochs[process][other]++;
        sim->epochs[other][process]++;
        notify_connection(sim, process, other, PEER_OPEN);
    }
}

static void node_forget(struct node *node) {
    if (node->machine.forget != NULL) node->machine.forget(node->state);
    sim_loop_close(&node->loop);
    node->state = NULL;
    node->generation++;
    effects_clear(&node->effects);
    node_memory_forget(&node->memory);
}

/* May notify all running nodes that `dead` has died. This models a daemon on the same host that
 * learns of the death from the kernel, so that no timeout is needed. */
static void notify_death(struct sim *sim, const struct node *dead) {
    if (dead->incarnation == 0 || !sim_with_probability(sim, sim->faults.death_notice_rate)) return;
    sim->counts.death_notices++;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        const struct node *node = &sim->nodes[i];
        if (node->process == dead->process || node->state == NULL) continue;
        if (sim->is_severed[node->process][dead->process]) continue;
        uint64_t at_us = sim->now_us + random_range(&sim->random, 250, 3000);
        notify_peer_state(sim, node, dead, PEER_DEAD, at_us);
    }
}

enum exit_kind { EXIT_STOP, EXIT_CRASH };

static void process_end(struct sim *sim, uint32_t process, enum exit_kind exit_kind) {
    CHECK(sim->states[process] != SIM_DOWN);
    sim->states[process] = SIM_DOWN;
    print_process(sim, process, exit_kind == EXIT_CRASH ? "loses power" : "ends");
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct node *node = &sim->nodes[i];
        if (node->process != process) continue;
        node_forget(node);
        notify_death(sim, node);
        node->incarnation = 0;
        sim_disk_end_process(node->disk);
        if (exit_kind == EXIT_CRASH) sim_disk_crash(node->disk);
    }
    sim_break_connections(sim, process);
}

/* Ends a process that has stopped by itself. Its unsynced writes survive in the page cache. */
static void process_stop(struct sim *sim, uint32_t process) {
    process_end(sim, process, EXIT_STOP);
}

void sim_crash(struct sim *sim, uint32_t process) {
    sim->counts.crashes++;
    process_end(sim, process, EXIT_CRASH);
}

void sim_kill(struct sim *sim, uint32_t process) {
    sim->counts.crashes++;
    process_end(sim, process, EXIT_STOP);
}

void sim_pause(struct sim *sim, uint32_t process) {
    CHECK(sim->states[process] == SIM_UP);
    sim->counts.pauses++;
    print_process(sim, process, "pauses");
    sim->states[process] = SIM_PAUSED;
}

void sim_resume(struct sim *sim, uint32_t process) {
    CHECK(sim->states[process] == SIM_PAUSED);
    sim->states[process] = SIM_UP;
    print_process(sim, process, "resumes");
    uint32_t kept = 0;
    for (uint32_t i = 0; i < sim->held_count; i++) {
        struct sim_event event = sim->held[i];
        const struct node *node = node_find(sim, event.node);
        if (node->process != process) {
            sim->held[kept++] = event;
            continue;
        }
        event.at_us = sim->now_us;
        sim_push(sim, event);
    }
    sim->held_count = kept;
}

void sim_cut(struct sim *sim, uint32_t from_process, uint32_t to_process, enum sim_cut cut) {
    if (cut == SIM_CUT) {
        sim->counts.cuts++;
        print_process(sim, from_process, "is the sender on a cut link");
        print_process(sim, to_process, "is the receiver on that link");
    }
    sim->is_cut[from_process][to_process] = cut == SIM_CUT;
}

bool sim_can_reach(const struct sim *sim, uint16_t from_node, uint16_t to_node) {
    uint32_t from = node_find(sim, from_node)->process, to = node_find(sim, to_node)->process;
    return sim_state(sim, from) == SIM_UP && sim_state(sim, to) == SIM_UP &&
           !sim->is_cut[from][to] && !sim->is_severed[from][to];
}

static void inject_disk_fault(struct sim *sim, struct sim_disk *disk, enum sim_disk_fault fault) {
    switch (fault) {
    case SIM_DISK_FILLS:
    case SIM_DISK_STAYS_FULL:
        sim_disk_set_room(disk, fault == SIM_DISK_FILLS ? SIM_FULL : SIM_KEPT_FULL);
        sim->counts.full_disks++;
        return;
    case SIM_DISK_STALLS:
        sim_disk_stall(disk);
        sim->counts.stalled_disks++;
        return;
    case SIM_DISK_RESUMES: sim_disk_resume(disk); return;
    case SIM_DISK_HAS_ROOM: sim_disk_set_room(disk, SIM_ROOM); return;
    case SIM_DISK_CORRUPTS: sim->counts.bit_flips += sim_disk_corrupt(disk); return;
    case SIM_DISK_IS_NEW:
        sim_disk_wipe(disk);
        sim->counts.wipes++;
        return;
    }
    UNREACHABLE();
}

void sim_inject_disk_fault(struct sim *sim, uint32_t process, enum sim_disk_fault fault) {
    static const char *const words[] = {[SIM_DISK_FILLS] = "has a full disk",
                                        [SIM_DISK_STAYS_FULL] = "has a disk that stays full",
                                        [SIM_DISK_HAS_ROOM] = "has free disk space",
                                        [SIM_DISK_STALLS] = "has a stalled disk",
                                        [SIM_DISK_RESUMES] = "has a working disk",
                                        [SIM_DISK_CORRUPTS] = "has a corrupted disk",
                                        [SIM_DISK_IS_NEW] = "gets an empty disk"};
    print_process(sim, process, words[fault]);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].process == process) inject_disk_fault(sim, sim->nodes[i].disk, fault);
}

struct sim_disk *sim_disk_of(const struct sim *sim, uint32_t process) {
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].process == process) return sim->nodes[i].disk;
    UNREACHABLE();
}

struct sim_config_store *sim_config_store_of(const struct sim *sim) {
    return sim->store;
}

void sim_set_zone(struct sim *sim, uint32_t process, uint8_t zone, uint32_t delay_us) {
    sim->zones[process] = zone;
    sim->zone_delay_us = delay_us;
}

bool sim_crosses_zones(const struct sim *sim, const struct message *message) {
    const struct node *from = node_find(sim, message->header.from_node);
    const struct node *to = node_find(sim, message->header.to_node);
    return from != NULL && to != NULL && sim->zones[from->process] != sim->zones[to->process];
}

void sim_stop_faults(struct sim *sim) {
    struct sim_faults no_faults = {.delay_us_min = sim->faults.delay_us_min,
                                   .delay_us_max = sim->faults.delay_us_max,
                                   .disk_us_min = sim->faults.disk_us_min,
                                   .disk_us_max = sim->faults.disk_us_max,
                                   .sync_ns_per_byte = sim->faults.sync_ns_per_byte};
    sim->faults = no_faults;
    memset(sim->is_cut, 0, sizeof sim->is_cut);
}

/* ---- Delivery ---- */

static void event_hold(struct sim *sim, const struct sim_event *event) {
    if (sim->held_count == sim->held_capacity) {
        sim->held_capacity = MAX(64u, sim->held_capacity * 2);
        sim->held = realloc(sim->held, sim->held_capacity * sizeof *sim->held);
        CHECK(sim->held != NULL);
    }
    sim->held[sim->held_count++] = *event;
}

static bool frame_arrives(const struct sim *sim, const struct frame *frame) {
    if (frame->from_process == frame->to_process) return true;
    return !sim->is_cut[frame->from_process][frame->to_process] &&
           !sim->is_severed[frame->from_process][frame->to_process] &&
           frame->epoch == sim->epochs[frame->from_process][frame->to_process];
}

static void deliver_message(struct sim *sim, struct node *node, const struct sim_event *event) {
    const struct frame *frame = event->payload;
    if (!frame_arrives(sim, frame)) return;
    struct message message;
    CHECK(message_decode(slice_of(frame->bytes, frame->size), &message) == STATUS_OK);
    sim->counts.messages++;
    struct event step = {.now_us = sim->now_us, .kind = EVENT_MESSAGE, .message = &message};
    step.wall_offset_us = SIM_EPOCH_US;
    node_step(sim, node, &step);
}

/* Returns false for a notification that a connection has opened, if that connection has broken
 * again in the meantime, and for the timeout of a connection that has been replaced. */
static bool notification_is_current(const struct sim *sim, const struct node *node,
                                    const struct message *notification) {
    const struct node *peer = node_find(sim, notification->peer.node);
    /* A real SQL daemon learns of a death only by a closed connection, so never after a new one. */
    if (notification->peer.peer_state == PEER_DEAD && node->node >= NODE_SQL_FIRST &&
        peer->state != NULL)
        return false;
    if (notification->header.order) return sim->is_severed[node->process][peer->process];
    return notification->peer.peer_state != PEER_OPEN ||
           notification->header.controller_epoch == sim->epochs[node->process][peer->process];
}

static void deliver_node(struct sim *sim, struct node *node, const struct sim_event *event) {
    struct event step = {.now_us = sim->now_us};
    switch (event->kind) {
    case SIM_MESSAGE: deliver_message(sim, node, event); return;
    case SIM_PEER:
        if (!notification_is_current(sim, node, event->payload)) return;
        step.kind = EVENT_MESSAGE;
        step.message = event->payload;
        node_step(sim, node, &step);
        return;
    case SIM_DISK:
        step.kind = EVENT_DISK_DONE;
        if (sim_disk_perform(node->disk, event, &step.disk_done)) node_step(sim, node, &step);
        return;
    case SIM_STORE:
        step.kind = EVENT_CONFIG_STORE_DONE;
        sim_config_store_perform(sim->store, event, &step.config_store_done);
        node_step(sim, node, &step);
        return;
    case SIM_DEADLINE:
        /* Ignore an outdated timer event. The node has moved its deadline since the event was
         * queued (SIM-3). */
        if (node->deadline_us > sim->now_us) return;
        node->deadline_us = UINT64_MAX;
        step.kind = EVENT_DEADLINE;
        node_step(sim, node, &step);
        return;
    case SIM_LOOP:
        sim->counts.contended_steps += scheduler_is_contended(node->loop.scheduler);
        if (sim_with_probability(sim, sim->costs.late_quantum_rate))
            node->loop.postponed_until_us =
                sim->now_us + random_below(&sim->random, LATE_QUANTUM_US_MAX);
        step.kind = EVENT_QUANTUM;
        node_step(sim, node, &step);
        return;
    }
    UNREACHABLE();
}

/* Adds an event to the trace hash (SIM-4), and prints it unless it is a message. The payloads of
 * disk and configuration store events contain pointers, which differ between runs, so only their
 * size is hashed. */
static void trace_event(struct sim *sim, const struct sim_event *event) {
    static const char *const names[] = {"message",  "disk", "config store",
                                        "deadline", "peer", "quantum"};
    uint64_t facts[4] = {event->at_us, (uint64_t)event->node << 8 | event->kind,
                         event->payload_size, sim->trace_hash};
    sim->trace_hash = hash_bytes(slice_of(facts, sizeof facts));
    if (event->kind == SIM_MESSAGE) {
        const struct frame *frame = event->payload;
        sim->trace_hash ^= hash_bytes(slice_of(frame->bytes, frame->size));
    }
    if (sim->is_printing && event->kind == SIM_PEER) {
        const struct peer *peer = &((const struct message *)event->payload)->peer;
        fprintf(stderr, "%10llu connection to node %u %s at node %u\n",
                (unsigned long long)event->at_us, peer->node,
                peer->peer_state == PEER_OPEN ? "opens" : "closes", event->node);
    } else if (sim->is_printing && event->kind != SIM_MESSAGE) {
        fprintf(stderr, "%10llu %s to node %u\n", (unsigned long long)event->at_us,
                names[event->kind], event->node);
    }
}

static void print_message(struct sim *sim, const struct sim_event *event) {
    if (!sim->is_printing || event->kind != SIM_MESSAGE) return;
    const struct frame *frame = event->payload;
    struct message message;
    CHECK(message_decode(slice_of(frame->bytes, frame->size), &message) == STATUS_OK);
    struct node_memory memory;
    node_memory_open(&memory);
    struct arena arena;
    arena_open(&arena, &memory.source, 0);
    struct buffer buffer = buffer_of(&arena);
    message_print(&buffer, &message);
    fprintf(stderr, "%10llu %s%.*s\n", (unsigned long long)event->at_us,
            frame_arrives(sim, frame) ? "" : "LOST ", (int)buffer.size, (const char *)buffer.data);
    arena_close(&arena);
}

static void event_deliver(struct sim *sim, struct node *node, struct sim_event *event) {
    event->at_us = sim->now_us;
    sim->counts.events++;
    trace_event(sim, event);
    print_message(sim, event);
    deliver_node(sim, node, event);
    free(event->payload);
}

/* Runs the node's loop for at most one step, so that a script can strike between any two. */
static void loop_continue(struct sim *sim, struct node *node) {
    enum sim_action action;
    while ((action = sim_loop_next(&node->loop, sim->now_us, loop_deadline_us(sim, node))) ==
           SIM_ACTION_SEND)
        node_flush(sim, node);
    struct sim_event event = {.kind = action == SIM_ACTION_QUANTUM ? SIM_LOOP : SIM_DEADLINE,
                              .node = node->node};
    if (action == SIM_ACTION_INPUT) (void)sim_queue_pop(&node->loop.inbox, &event);
    if (action != SIM_ACTION_SLEEP) event_deliver(sim, node, &event);
    loop_arm(sim, node);
}

bool sim_step(struct sim *sim, uint64_t until_us) {
    if (sim->heap_count == 0 || sim->heap[0].at_us > until_us) {
        sim->now_us = MAX(sim->now_us, until_us);
        return false;
    }
    struct sim_event event = heap_pop(sim);
    sim->now_us = MAX(sim->now_us, event.at_us);
    struct node *node = node_find(sim, event.node);
    if (node->state == NULL || node->generation != event.generation) {
        if (event.kind == SIM_STORE) sim_config_store_orphan(sim->store, &event);
        free(event.payload); /* The node has stopped since the event was queued (SIM-2). */
        return true;
    }
    if (sim->states[node->process] == SIM_PAUSED) {
        event_hold(sim, &event);
        return true;
    }
    if (event.kind == SIM_LOOP) {
        if (node->loop_wake_us > sim->now_us) return true; /* It is outdated, as in SIM-3. */
        node->loop_wake_us = UINT64_MAX;
        loop_continue(sim, node);
    } else if (node_is_timed(sim, node)) {
        sim_queue_push(&node->loop.inbox, &event);
        loop_continue(sim, node);
    } else {
        event_deliver(sim, node, &event);
    }
    if (node->is_rebuild_due) {
        sim_inject_disk_fault(sim, node->process, SIM_DISK_IS_NEW);
        sim_start(sim, node->process);
    }
    return true;
}

void sim_run_for(struct sim *sim, uint64_t us) {
    uint64_t end_us = sim_now(sim) + us;
    while (sim_step(sim, end_us)) {}
}

struct sim *sim_open(uint64_t seed, const struct sim_faults *faults) {
    struct sim *sim = calloc(1, sizeof *sim);
    CHECK(sim != NULL);
    random_open(&sim->random, seed);
    sim->faults = *faults;
    sim->store = sim_config_store_open(sim);
    return sim;
}

void sim_close(struct sim *sim) {
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct node *node = &sim->nodes[i];
        node_memory_forget(&node->memory);
        arena_close(&node->arena);
        sim_loop_close(&node->loop);
        sim_disk_close(node->disk);
    }
    for (uint32_t i = 0; i < sim->heap_count; i++) free(sim->heap[i].payload);
    for (uint32_t i = 0; i < sim->held_count; i++) free(sim->held[i].payload);
    sim_config_store_close(sim->store);
    free(sim->heap);
    free(sim->held);
    free(sim);
}
