/* sim/core/sim_loop.h: the event loop of a simulated node whose steps take virtual time.
 *
 * It models the turn of server/driver/driver.c. The node's own scheduler (base/scheduler.h) decides
 * when a quantum begins and ends, as it does in a daemon.
 *
 *     poll --> the events found --> deadlines --> send --> step of a quantum --> send --> poll
 *                                                                 ^---------------'
 *
 *   (SIM-LOOP-1) A step changes the node's state at once, and the node is then busy for the step's
 *       time. Events that arrive meanwhile wait for the next poll, in their order.
 *   (SIM-LOOP-2) Messages stay in the node until the next send, so a crash can lose them.
 */
#ifndef SIM_CORE_SIM_LOOP_H
#define SIM_CORE_SIM_LOOP_H

#include "base/scheduler.h"
#include "sim/core/sim.h"

/* A FIFO queue that owns the payloads of its events. */
struct sim_queue {
    struct sim_event *events;
    uint32_t first, end, capacity;
};

enum sim_action {
    SIM_ACTION_SLEEP,
    SIM_ACTION_INPUT, /* Deliver the first event of the inbox. */
    SIM_ACTION_DEADLINE,
    SIM_ACTION_SEND, /* Send the whole outbox. */
    SIM_ACTION_QUANTUM,
};

/* The measurements since a checker has last cleared them. */
struct sim_loop_times {
    uint64_t input_us_max, input_at_us; /* The longest wait of an event, and when it ended. */
    /* The sends that follow an interactive READ, and those that do so by half a quantum or more. */
    uint64_t reply_count, late_reply_count;
    uint64_t long_ready_us;    /* The time in which long work was ready or running. */
    uint64_t unused_us;        /* The rest of the quanta that have ended for lack of work. */
    uint64_t long_us, busy_us; /* The time of its steps, and of all steps. */
};

/* A zeroed loop with a scheduler is idle. */
struct sim_loop {
    struct scheduler *scheduler;
    struct sim_queue inbox, outbox;
    uint8_t stage;
    uint32_t polled_count; /* The events of this turn that are still in the inbox. */
    uint64_t stage_end_us;
    uint64_t step_us, busy_until_us; /* The length and the end of the last step. */
    uint64_t postponed_until_us;     /* No quantum begins before this time. */
    /* These serve the measurements. */
    uint64_t request_us, measured_us, long_ns;
    bool has_long;
    struct sim_loop_times times;
};

void sim_queue_push(struct sim_queue *queue, const struct sim_event *event);
/* Returns false if the queue is empty. Otherwise the caller owns the payload. */
bool sim_queue_pop(struct sim_queue *queue, struct sim_event *event_out);

/* Returns when the loop has work next, or UINT64_MAX. `deadline_us` is that of its machine. */
uint64_t sim_loop_wake_at_us(const struct sim_loop *loop, uint64_t deadline_us);
/* Returns the loop's next action, which the caller must carry out. */
enum sim_action sim_loop_next(struct sim_loop *loop, uint64_t now_us, uint64_t deadline_us);
/* Makes the loop busy for the step that has handled this event. */
void sim_loop_charge(struct sim_loop *loop, const struct event *event, uint64_t step_us);
/* Discards the queued events, and zeroes the loop. */
void sim_loop_close(struct sim_loop *loop);

#endif
