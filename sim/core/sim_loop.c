/* sim_loop.c: the turns of a simulated event loop. sim_loop.h states the invariants. */
#include "sim/core/sim_loop.h"

#include <stdlib.h>

enum loop_stage { LOOP_POLL, LOOP_INPUT, LOOP_SHORT, LOOP_SENT, LOOP_QUANTUM, LOOP_STEPPED };

void sim_queue_push(struct sim_queue *queue, const struct sim_event *event) {
    if (queue->end == queue->capacity) {
        queue->capacity = MAX(64u, queue->capacity * 2);
        queue->events = realloc(queue->events, queue->capacity * sizeof *queue->events);
        CHECK(queue->events != NULL);
    }
    queue->events[queue->end++] = *event;
}

bool sim_queue_pop(struct sim_queue *queue, struct sim_event *event_out) {
    if (queue->end == 0) return false;
    *event_out = queue->events[queue->first++];
    if (queue->first == queue->end) queue->first = queue->end = 0;
    return true;
}

static void queue_close(struct sim_queue *queue) {
    for (struct sim_event event; sim_queue_pop(queue, &event);) free(event.payload);
    free(queue->events);
}

void sim_loop_close(struct sim_loop *loop) {
    queue_close(&loop->inbox);
    queue_close(&loop->outbox);
    *loop = (struct sim_loop){0};
}

static uint64_t quantum_at_us(const struct sim_loop *loop) {
    return MAX(scheduler_quantum_at_us(loop->scheduler), loop->postponed_until_us);
}

uint64_t sim_loop_wake_at_us(const struct sim_loop *loop, uint64_t deadline_us) {
    if (loop->stage != LOOP_POLL || loop->inbox.end > 0) return loop->busy_until_us;
    return MAX(MIN(deadline_us, quantum_at_us(loop)), loop->busy_until_us);
}

static enum sim_action take_input(struct sim_loop *loop, uint64_t now_us) {
    const uint64_t wait_us = now_us - loop->inbox.events[loop->inbox.first].at_us;
    if (wait_us > loop->times.input_us_max) {
        loop->times.input_us_max = wait_us;
        loop->times.input_at_us = now_us;
    }
    loop->polled_count--;
    return SIM_ACTION_INPUT;
}

static enum sim_action send_before(struct sim_loop *loop, enum loop_stage next, uint64_t now_us) {
    if (loop->request_us != 0) {
        loop->times.reply_count++;
        loop->times.late_reply_count += now_us - loop->request_us >= SCHEDULER_QUANTUM_US / 2;
    }
    loop->request_us = 0;
    loop->stage = (uint8_t)next;
    return SIM_ACTION_SEND;
}

enum sim_action sim_loop_next(struct sim_loop *loop, uint64_t now_us, uint64_t deadline_us) {
    if (now_us < loop->busy_until_us) return SIM_ACTION_SLEEP;
    if (loop->has_long) loop->times.long_ready_us += now_us - loop->measured_us;
    loop->has_long = loop->scheduler->ready[WORK_LONG].count > 0;
    loop->measured_us = now_us;
    for (;;) {
        switch ((enum loop_stage)loop->stage) {
        case LOOP_POLL:
            if (sim_loop_wake_at_us(loop, deadline_us) > now_us) return SIM_ACTION_SLEEP;
            loop->polled_count = loop->inbox.end - loop->inbox.first;
            loop->stage = LOOP_INPUT;
            break;
        case LOOP_INPUT:
            if (loop->polled_count > 0) return take_input(loop, now_us);
            loop->stage_end_us = now_us + SCHEDULER_QUANTUM_US; /* DRIVER-3 */
            loop->stage = LOOP_SHORT;
            break;
        case LOOP_SHORT:
            if (deadline_us <= now_us && now_us < loop->stage_end_us) return SIM_ACTION_DEADLINE;
            return send_before(loop, LOOP_SENT, now_us); /* DRIVER-7 */
        case LOOP_SENT:
            loop->stage = quantum_at_us(loop) <= now_us ? LOOP_QUANTUM : LOOP_POLL;
            if (loop->stage == LOOP_POLL) break;
            loop->stage_end_us = scheduler_begin_quantum(loop->scheduler, now_us);
            loop->step_us = 0;
            break;
        case LOOP_QUANTUM:
            loop->stage = LOOP_POLL;
            if (!scheduler_has_ready(loop->scheduler)) {
                loop->times.unused_us += loop->stage_end_us - MIN(loop->stage_end_us, now_us);
                break;
            }
            if (now_us + loop->step_us >= loop->stage_end_us) break;
            loop->stage = LOOP_STEPPED;
            return SIM_ACTION_QUANTUM;
        case LOOP_STEPPED: return send_before(loop, LOOP_QUANTUM, now_us);
        }
    }
}

static bool event_is_interactive(const struct event *event) {
    if (event->kind != EVENT_MESSAGE) return false;
    const struct message_header *header = &event->message->header;
    return header->kind == MESSAGE_READ && request_header_is_interactive(header);
}

void sim_loop_charge(struct sim_loop *loop, const struct event *event, uint64_t step_us) {
    if (loop->request_us == 0 && event_is_interactive(event)) loop->request_us = event->now_us;
    loop->step_us = step_us;
    loop->busy_until_us = event->now_us + step_us;
    loop->times.busy_us += step_us;
    loop->times.long_us += (loop->scheduler->used_ns[WORK_LONG] - loop->long_ns) / 1000;
    loop->long_ns = loop->scheduler->used_ns[WORK_LONG];
}
