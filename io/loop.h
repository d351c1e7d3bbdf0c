/* io/loop.h: what one executing thread waits for: descriptors, rings, a time, a signal to stop.
 *
 * Level-triggered: a watch is called again each turn until what it is ready for was consumed.
 */
#ifndef IO_LOOP_H
#define IO_LOOP_H

#include "base/list.h"
#include "io/ring.h"

struct loop;

enum loop_interest { LOOP_NOTHING = 0, LOOP_READ = 1, LOOP_WRITE = 2 };

/* Lives in whoever owns the descriptor; must not move while it is open. */
struct loop_watch {
    struct loop *loop;
    void *read_event, *write_event; /* libevent's; write_event only once it was wanted */
    void (*ready)(struct loop_watch *watch, enum loop_interest what);
    int fd;
    unsigned interest; /* enum loop_interest bits that are armed */
};

/* An end of a ring that a loop looks after; must not move while it is watched. */
struct loop_ring {
    struct ring ring;
    struct loop *loop;
    void (*ready)(struct loop_ring *ring);
    struct list_link link; /* among the warm ones (LOOP-3) */
    uint64_t used_us;
    bool is_watched;
};

/* Monotonic microseconds, and microseconds since 1970 UTC. */
uint64_t clock_monotonic_us(void);
uint64_t clock_monotonic_ns(void);
uint64_t clock_wall_us(void);

struct loop *loop_open(void);
/* Every watch is closed before. */
void loop_close(struct loop *loop);
/* Waits until something is ready or `until_us` (monotonic; UINT64_MAX: for ever; not in the future:
 * does not wait), then calls the watches that are ready. Returns the time after the wait. */
uint64_t loop_turn(struct loop *loop, uint64_t until_us);

/* Of the last 10 ms or so, the share in which it did not wait: 0 to 100. */
uint8_t loop_busy_percent(const struct loop *loop);
/* The thread has a processor to itself: it may spin before it sleeps (io/spin.h). */
void loop_allow_spinning(struct loop *loop);

/* `ready` may close its own watch, and others. Nothing is armed yet. */
void loop_watch_open(struct loop_watch *watch, struct loop *loop, int fd,
                     void (*ready)(struct loop_watch *watch, enum loop_interest what));
/* Bits of enum loop_interest; the same again costs nothing. */
void loop_watch_want(struct loop_watch *watch, unsigned interest);
/* The descriptor stays open. Closing twice does nothing. */
void loop_watch_close(struct loop_watch *watch);

/* A watch that is armed, and called after each write to the eventfd `fd`, which nobody reads. */
void loop_bell_open(struct loop_watch *watch, struct loop *loop, int fd,
                    void (*ready)(struct loop_watch *watch, enum loop_interest what));

/* The ring itself is opened afterwards. It is not watched yet. */
void loop_ring_open(struct loop_ring *ring, struct loop *loop,
                    void (*ready)(struct loop_ring *ring));
/* `ready` is called each turn in which the ring is ready. For that its owner calls loop_ring_rouse
 * whenever the other end has asked for a wake-up (ring_must_wake). */
void loop_ring_watch(struct loop_ring *ring);
void loop_ring_rouse(struct loop_ring *ring);
void loop_ring_ignore(struct loop_ring *ring);

/* SIGTERM and SIGINT ask to stop instead of ending the process; SIGPIPE is ignored. Call it before
 * any thread is started. */
void loop_catch_signals(struct loop *loop);
bool loop_is_asked_to_stop(const struct loop *loop);

#endif
