/* io/loop.h: the event loop, which waits for descriptors, shared-memory rings, a timeout and stop
 * signals.
 *
 * A turn is one iteration of the loop. Events are level-triggered, so a callback runs in every turn
 * while its descriptor or ring is ready.
 */
#ifndef IO_LOOP_H
#define IO_LOOP_H

#include "base/list.h"
#include "io/ring.h"

struct event_base;
struct loop;

enum loop_interest { LOOP_NOTHING = 0, LOOP_READ = 1, LOOP_WRITE = 2 };

/* A descriptor that the loop polls. It is embedded in its owner, and must not move while it is
 * open. */
struct loop_watch {
    struct loop *loop;
    void *read_event, *write_event; /* The events of libevent, each created on first use. */
    void (*ready)(struct loop_watch *watch, enum loop_interest what);
    int fd;
    unsigned interest; /* The selected bits of enum loop_interest. */
};

/* One end of a shared-memory ring that the loop polls. It must not move while it is watched. */
struct loop_ring {
    struct ring ring;
    struct loop *loop;
    void (*ready)(struct loop_ring *ring);
    /* Links the ring into the loop's list of recently used rings (LOOP-3). */
    struct list_link link;
    uint64_t used_us;
    bool is_watched;
};

/* These return the monotonic clock in microseconds and nanoseconds, and the microseconds since 1970
 * UTC. The monotonic clock goes on while the machine is suspended, so that no lease outlasts a
 * suspension (T15). */
uint64_t clock_monotonic_us(void);
uint64_t clock_monotonic_ns(void);
uint64_t clock_wall_us(void);

struct loop *loop_open(void);
/* Frees the loop. All watches must be closed first. */
void loop_close(struct loop *loop);
/* Waits until something is ready or the monotonic time `until_us`, and calls the ready callbacks.
 * UINT64_MAX waits indefinitely, and a past time does not wait. Returns the monotonic time
 * afterwards. */
uint64_t loop_turn(struct loop *loop, uint64_t until_us);
/* Makes the next loop_turn end its wait within microseconds of `until_us`, at the cost of a system
 * call. Other waits may last a few milliseconds longer. */
void loop_want_precision(struct loop *loop);
/* Lets the other threads of this processor run, after `work_us` of work that could have waited.
 * Returns whether one did. */
bool loop_yield(struct loop *loop, uint64_t work_us);
/* Asks the kernel for short time slices for this thread and its future threads. They then get a
 * processor sooner after a wakeup, and loop_yield also reaches other sessions and cgroups. Their
 * share of the CPU stays the same. Kernels before 6.12 ignore it. */
void loop_request_time_slice(uint64_t slice_us);
/* Makes each turn store the time in *now_us_out before its first callback. NULL ends that. */
void loop_publish_time(struct loop *loop, uint64_t *now_us_out);

/* Returns the percentage of the last 10 ms or so in which the loop was neither waiting nor doing
 * the work that loop_yield has named. */
uint8_t loop_busy_percent(const struct loop *loop);
/* Returns since when the input of this turn may have waited for the loop. That is the end of the
 * loop's wait, or the previous poll if the input was there at once. */
uint64_t loop_input_since_us(const struct loop *loop);
/* Lets the loop spin before it sleeps (io/spin.h), unless the process has only one processor or a
 * CPU quota. Call it before the thread is pinned. */
void loop_allow_spinning(struct loop *loop);

/* Returns libevent's event_base, for the code in io/ that uses other parts of that library. */
struct event_base *loop_event_base(struct loop *loop);

/* Initializes a watch, with no events selected. `ready` may close any watch, including its own. */
void loop_watch_open(struct loop_watch *watch, struct loop *loop, int fd,
                     void (*ready)(struct loop_watch *watch, enum loop_interest what));
/* Selects the events to wait for, as bits of enum loop_interest. An unchanged selection costs
 * nothing. */
void loop_watch_want(struct loop_watch *watch, unsigned interest);
/* Stops watching, but leaves the descriptor open. A second call does nothing. */
void loop_watch_close(struct loop_watch *watch);

/* Watches an eventfd as a doorbell. `ready` is called after writes to `fd`, which never has to be
 * read. */
void loop_doorbell_open(struct loop_watch *watch, struct loop *loop, int fd,
                        void (*ready)(struct loop_watch *watch, enum loop_interest what));

/* Initializes a ring's watch, which starts inactive. The caller then opens ring->ring. */
void loop_ring_open(struct loop_ring *ring, struct loop *loop,
                    void (*ready)(struct loop_ring *ring));
/* Makes the loop call `ready` in each turn in which the ring is ready. The loop stops polling an
 * idle ring, so the owner must call loop_ring_wake whenever the other end sends a wakeup
 * (ring_must_wake). */
void loop_ring_watch(struct loop_ring *ring);
void loop_ring_wake(struct loop_ring *ring);
void loop_ring_ignore(struct loop_ring *ring);

/* Makes SIGTERM and SIGINT set loop_is_asked_to_stop instead of ending the process, and ignores
 * SIGPIPE. Call it before any thread is started. */
void loop_catch_signals(struct loop *loop);
bool loop_is_asked_to_stop(const struct loop *loop);
/* Returns whether SIGINT was among those signals. It asks for an exit without any delay. */
bool loop_is_interrupted(const struct loop *loop);

#endif
