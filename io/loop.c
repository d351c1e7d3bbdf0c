/* loop.c: the event loop, a thin layer over libevent that also polls shared-memory rings.
 *
 * A turn normally makes one epoll_wait. Its timeout is a single timer event, which is rearmed only
 * when the deadline changes.
 *
 *   (LOOP-1) A watch that is closed during a turn is not called later in that turn, because
 *       libevent removes a freed event from its active list.
 *   (LOOP-2) A turn polls once and calls each ready watch once. Without EVLOOP_ONCE, libevent would
 *       continue as long as anything is ready. Under load the turn would then never end, and its
 *       buffered replies would not be sent.
 *   (LOOP-3) A ring that was used within WARM_US is warm. The loop polls the warm rings in each
 *       turn, and their other ends wake it only while it sleeps. All other rings permanently
 *       request a wakeup, so idle rings cost a turn nothing.
 *   (LOOP-4) Doorbells are edge-triggered, so the woken thread needs no extra system call to read
 *       the eventfd.
 *   (LOOP-5) While rings have work, descriptors are polled only once in LOOK_US. The turns in
 *       between make no system call. That time is longer than a round trip to another daemon of the
 *       host, and shorter than a quantum of long work.
 *   (LOOP-6) libevent's changelist stays off, whatever the environment says. It defers a removal
 *       until after the close, so epoll would keep a listener or doorbell that has a duplicate.
 */
#include "io/loop.h"

#include <event2/event.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "io/cgroup.h"
#include "io/file.h"
#include "io/spin.h"

#define WARM_US    2000  /* How long the loop keeps polling an idle ring (LOOP-3). */
#define LOOK_US    100   /* The interval for polling descriptors while rings have work (LOOP-5). */
#define BUSY_US    10000 /* The period over which busy_percent is measured. */
#define YIELDED_US 30    /* A yield or a poll that takes this long has left the processor. */

enum loop_phase { PHASE_WORKING, PHASE_LOOKING, PHASE_SLEEPING };

struct loop {
    struct event_base *base;
    struct event *timer;
    uint64_t timer_at_us; /* UINT64_MAX if the timer is not armed. */
    /* A timerfd, because libevent's timers follow the kernel's coarse clock. */
    struct loop_watch precise_timer;
    uint64_t precise_at_us; /* When it fires or has fired. */
    bool wants_precision;
    uint64_t *published_us;
    struct loop_watch signals;
    bool catches_signals, is_asked_to_stop, is_interrupted;
    enum loop_phase phase;
    struct list warm;
    uint64_t woken_us;
    uint64_t entered_us, last_woken_us; /* When this turn was entered, and woken_us until then. */
    uint64_t looked_us;                 /* When the descriptors were last polled. */
    bool may_spin;
    struct spin spin;
    /* The start of the current period for busy_percent, and the time spent waiting in it. */
    uint64_t counted_from_us, idle_us;
    uint8_t busy_percent;
};

static uint64_t clock_read_us(clockid_t clock) {
    struct timespec now;
    CHECK(clock_gettime(clock, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t clock_monotonic_us(void) { return clock_read_us(CLOCK_BOOTTIME); }
uint64_t clock_monotonic_ns(void) {
    struct timespec now;
    CHECK(clock_gettime(CLOCK_BOOTTIME, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}
uint64_t clock_wall_us(void) { return clock_read_us(CLOCK_REALTIME); }

/* The timer only has to end the wait, so this just records that it has fired. Shape fixed by
 * libevent. */
static void loop_on_timer(evutil_socket_t fd, short what, void *argument) {
    (void)fd;
    (void)what;
    struct loop *loop = argument;
    loop->timer_at_us = UINT64_MAX;
}

static void loop_on_precise_timer(struct loop_watch *watch, enum loop_interest what) {
    (void)watch;
    (void)what;
}

struct loop *loop_open(void) {
    struct loop *loop = calloc(1, sizeof *loop);
    if (loop == NULL) die_no_memory("an event loop");
    struct event_config *config = event_config_new();
    if (config == NULL) die_no_memory("an event loop");
    event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK);
    event_config_set_flag(config, EVENT_BASE_FLAG_IGNORE_ENV); /* LOOP-6 */
    loop->base = event_base_new_with_config(config);
    event_config_free(config);
    if (loop->base == NULL) die_errno("cannot create an event loop");
    loop->timer = event_new(loop->base, -1, 0, loop_on_timer, loop);
    if (loop->timer == NULL) die_no_memory("an event loop");
    loop->timer_at_us = UINT64_MAX;
    loop->woken_us = loop->counted_from_us = clock_monotonic_us();
    list_open(&loop->warm);
    const int timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer_fd < 0) die_errno("cannot create a timer");
    loop_doorbell_open(&loop->precise_timer, loop, timer_fd, loop_on_precise_timer);
    loop_publish_time(loop, NULL);
    return loop;
}

void loop_close(struct loop *loop) {
    if (loop->catches_signals) {
        int fd = loop->signals.fd;
        loop_watch_close(&loop->signals);
        close(fd);
    }
    loop_watch_close(&loop->precise_timer);
    close(loop->precise_timer.fd);
    event_free(loop->timer);
    event_base_free(loop->base);
    free(loop);
}

static void loop_set_timer(struct loop *loop, uint64_t now_us, uint64_t until_us) {
    if (loop->timer_at_us == until_us) return;
    loop->timer_at_us = until_us;
    if (until_us == UINT64_MAX) {
        event_del(loop->timer);
        return;
    }
    uint64_t left_us = MIN(until_us - now_us, (uint64_t)3600 * 1000000);
    struct timeval left = {(time_t)(left_us / 1000000), (suseconds_t)(left_us % 1000000)};
    event_add(loop->timer, &left);
}

/* A timer that will fire earlier stays, because one more turn is cheaper than moving it often. */
static void loop_set_precise_timer(struct loop *loop, uint64_t now_us, uint64_t until_us) {
    if (loop->precise_at_us > now_us && loop->precise_at_us <= until_us) return;
    loop->precise_at_us = until_us;
    const struct itimerspec at = {
        .it_value = {(time_t)(until_us / 1000000), (long)(until_us % 1000000 * 1000)}};
    CHECK(timerfd_settime(loop->precise_timer.fd, TFD_TIMER_ABSTIME, &at, NULL) == 0);
}

/* ---- rings ---- */

void loop_ring_open(struct loop_ring *ring, struct loop *loop,
                    void (*ready)(struct loop_ring *ring)) {
    *ring = (struct loop_ring){.loop = loop, .ready = ready};
}

void loop_ring_watch(struct loop_ring *ring) {
    ring->is_watched = true;
    loop_ring_wake(ring);
}

void loop_ring_wake(struct loop_ring *ring) {
    if (!ring->is_watched || list_holds(&ring->link)) return;
    ring->used_us = ring->loop->woken_us;
    list_push_last(&ring->loop->warm, &ring->link);
}

void loop_ring_ignore(struct loop_ring *ring) {
    ring->is_watched = false;
    if (list_holds(&ring->link)) list_remove(&ring->link);
}

static bool rings_have_work(const struct loop *loop) {
    LIST_EACH(link, &loop->warm) {
        if (ring_is_ready(&CONTAINER_OF(link, struct loop_ring, link)->ring)) return true;
    }
    return false;
}

/* Asks the other end of each recently used (warm) ring for a wakeup, and stops polling rings that
 * have been idle (LOOP-3). Returns false if a ring is ready, in which case the loop must not sleep.
 */
static bool rings_may_sleep(struct loop *loop) {
    LIST_EACH(link, &loop->warm) {
        struct loop_ring *ring = CONTAINER_OF(link, struct loop_ring, link);
        if (!ring_may_sleep(&ring->ring)) return false;
        if (ring->used_us + WARM_US < loop->woken_us) list_remove(link);
    }
    return true;
}

/* Calls the callback of each recently used (warm) ring that is ready, once (LOOP-2). It uses a
 * separate list, because a callback may close any other ring. */
static void rings_serve(struct loop *loop) {
    struct list left;
    list_open(&left);
    list_append(&left, &loop->warm);
    for (struct list_link *link; (link = list_pop_first(&left)) != NULL;) {
        struct loop_ring *ring = CONTAINER_OF(link, struct loop_ring, link);
        list_push_last(&loop->warm, link);
        if (!ring_is_ready(&ring->ring)) continue;
        ring->used_us = loop->woken_us;
        ring->ready(ring);
    }
}

/* ---- the turn ---- */

/* Records the end of the wait, and cancels the shared-memory rings' wakeup requests. It runs before
 * the first callback of a loop iteration, or after the wait if there was no callback. */
static void loop_end_wait(struct loop *loop) {
    if (loop->phase == PHASE_WORKING) return;
    if (loop->phase == PHASE_SLEEPING) {
        LIST_EACH(link, &loop->warm) {
            ring_stay_awake(&CONTAINER_OF(link, struct loop_ring, link)->ring);
        }
    }
    loop->phase = PHASE_WORKING;
    *loop->published_us = loop->woken_us = loop->looked_us = clock_monotonic_us();
}

static void loop_look(struct loop *loop) {
    event_base_loop(loop->base, EVLOOP_ONCE | EVLOOP_NONBLOCK); /* Poll only once (LOOP-2). */
}

/* Polls without sleeping (SPIN-2). Returns true if work arrived before `until_us`. */
static bool loop_spin(struct loop *loop, uint64_t until_us) {
    loop->phase = PHASE_LOOKING;
    for (;;) {
        loop_look(loop);
        if (loop->phase == PHASE_WORKING || rings_have_work(loop)) return true;
        if (clock_monotonic_us() >= until_us) return false;
        sched_yield();
    }
}

static void loop_sleep(struct loop *loop, uint64_t now_us, uint64_t until_us) {
    loop->phase = PHASE_SLEEPING;
    if (now_us >= until_us || !rings_may_sleep(loop)) {
        loop_look(loop);
        return;
    }
    if (loop->wants_precision)
        loop_set_precise_timer(loop, now_us, until_us);
    else
        loop_set_timer(loop, now_us, until_us);
    /* Wait even if no event is armed, instead of returning at once. */
    event_base_loop(loop->base, EVLOOP_ONCE | EVLOOP_NO_EXIT_ON_EMPTY);
}

static void loop_wait(struct loop *loop, uint64_t now_us, uint64_t until_us) {
    /* A precise wait is a pause of long work or of commits, which should free the processor. */
    const bool may_spin = loop->may_spin && !loop->wants_precision;
    const uint64_t spin_us = may_spin ? spin_allowed_us(&loop->spin, now_us) : 0;
    if (spin_us > 0 && loop_spin(loop, MIN(now_us + spin_us, until_us))) {
        loop_end_wait(loop);
        spin_account(&loop->spin, now_us, loop->woken_us - now_us, 0);
    } else {
        const uint64_t asleep_us = spin_us > 0 ? clock_monotonic_us() : now_us;
        loop_sleep(loop, asleep_us, until_us);
        loop_end_wait(loop);
        spin_account(&loop->spin, now_us, asleep_us - now_us,
                     MAX(loop->woken_us - asleep_us, (uint64_t)1));
    }
    loop->idle_us += loop->woken_us - now_us;
}

static void loop_count_busy(struct loop *loop) {
    uint64_t all_us = loop->woken_us - loop->counted_from_us;
    if (all_us < BUSY_US) return;
    loop->busy_percent = (uint8_t)(100 - 100 * loop->idle_us / all_us);
    loop->counted_from_us = loop->woken_us;
    loop->idle_us = 0;
}

uint64_t loop_turn(struct loop *loop, uint64_t until_us) {
    loop->last_woken_us = loop->woken_us;
    uint64_t now_us = *loop->published_us = loop->woken_us = clock_monotonic_us();
    loop->entered_us = now_us;
    bool has_work = rings_have_work(loop);
    if (!has_work && now_us < until_us) {
        loop_wait(loop, now_us, until_us);
        /* Poll descriptors only rarely while rings are busy (LOOP-5). */
    } else if (!has_work || now_us >= loop->looked_us + LOOK_US) {
        loop->looked_us = now_us;
        loop_look(loop);
    }
    loop->wants_precision = false;
    loop_count_busy(loop);
    rings_serve(loop);
    return clock_monotonic_us();
}

uint64_t loop_input_since_us(const struct loop *loop) {
    const bool has_waited = loop->woken_us > loop->entered_us + YIELDED_US;
    return has_waited ? loop->woken_us : loop->last_woken_us;
}

void loop_want_precision(struct loop *loop) { loop->wants_precision = true; }

bool loop_yield(struct loop *loop, uint64_t work_us) {
    const uint64_t since_us = clock_monotonic_us();
    sched_yield();
    const uint64_t away_us = clock_monotonic_us() - since_us;
    loop->idle_us += work_us + away_us;
    return away_us >= YIELDED_US;
}

void loop_request_time_slice(uint64_t slice_us) {
    /* The first version of struct sched_attr, which Debian 12's C library does not declare. */
    struct {
        uint32_t size, policy;
        uint64_t flags;
        uint32_t nice, priority;
        uint64_t runtime_ns, deadline_ns, period_ns;
    } attributes = {0};
    if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
    attributes.runtime_ns = slice_us * 1000;
    if (attributes.policy == SCHED_OTHER) (void)syscall(SYS_sched_setattr, 0, &attributes, 0);
}

void loop_publish_time(struct loop *loop, uint64_t *now_us_out) {
    loop->published_us = now_us_out == NULL ? &loop->woken_us : now_us_out;
}

uint8_t loop_busy_percent(const struct loop *loop) { return loop->busy_percent; }
struct event_base *loop_event_base(struct loop *loop) {
    return loop->base;
}

void loop_allow_spinning(struct loop *loop) {
    struct cgroup_bounds bounds;
    cpu_set_t allowed[8]; /* Linux supports 8,192 processors. */
    cgroup_read("", &bounds);
    loop->may_spin =
        sched_getaffinity(0, sizeof allowed, allowed) == 0 &&
        spin_is_affordable((uint32_t)CPU_COUNT_S(sizeof allowed, allowed), bounds.processors_milli);
}

/* ---- descriptors ---- */

/* Passes an event of libevent on to its watch. Shape fixed by libevent. */
static void loop_on_ready(evutil_socket_t fd, short what, void *argument) {
    (void)fd;
    struct loop_watch *watch = argument;
    loop_end_wait(watch->loop);
    watch->ready(watch, what & EV_READ ? LOOP_READ : LOOP_WRITE);
}

void loop_watch_open(struct loop_watch *watch, struct loop *loop, int fd,
                     void (*ready)(struct loop_watch *watch, enum loop_interest what)) {
    CHECK(fd >= 0 && ready != NULL);
    *watch = (struct loop_watch){.loop = loop, .ready = ready, .fd = fd};
}

static void loop_watch_set(struct loop_watch *watch, void **event, short what, unsigned is_wanted) {
    if (*event == NULL) {
        if (!is_wanted) return;
        *event = event_new(watch->loop->base, watch->fd, (short)(what | EV_PERSIST), loop_on_ready,
                           watch);
        if (*event == NULL) die_no_memory("an event");
    }
    int outcome = is_wanted ? event_add(*event, NULL) : event_del(*event);
    if (outcome != 0) die_errno("cannot add a file descriptor to the event loop");
}

void loop_watch_want(struct loop_watch *watch, unsigned interest) {
    unsigned changed = watch->interest ^ interest;
    watch->interest = interest;
    if (changed & LOOP_READ)
        loop_watch_set(watch, &watch->read_event, EV_READ, interest & LOOP_READ);
    if (changed & LOOP_WRITE)
        loop_watch_set(watch, &watch->write_event, EV_WRITE, interest & LOOP_WRITE);
}

void loop_doorbell_open(struct loop_watch *watch, struct loop *loop, int fd,
                        void (*ready)(struct loop_watch *watch, enum loop_interest what)) {
    loop_watch_open(watch, loop, fd, ready);
    watch->interest = LOOP_READ;
    /* The event is edge-triggered, so the eventfd never has to be read to reset it (LOOP-4). */
    loop_watch_set(watch, &watch->read_event, EV_READ | EV_ET, LOOP_READ);
}

void loop_watch_close(struct loop_watch *watch) {
    /* Freeing the event also cancels its pending callback in this loop iteration (LOOP-1). */
    if (watch->read_event != NULL) event_free(watch->read_event);
    if (watch->write_event != NULL) event_free(watch->write_event);
    watch->read_event = watch->write_event = NULL;
    watch->interest = LOOP_NOTHING;
}

static void loop_on_signal(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct loop *loop = CONTAINER_OF(watch, struct loop, signals);
    struct signalfd_siginfo info;
    while (read(watch->fd, &info, sizeof info) == (ssize_t)sizeof info) {
        loop->is_asked_to_stop = true;
        loop->is_interrupted |= info.ssi_signo == SIGINT;
    }
}

void loop_catch_signals(struct loop *loop) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) die_errno("cannot block signals");
    signal(SIGPIPE, SIG_IGN);
    int fd = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    if (fd < 0) die_errno("cannot create a signalfd");
    loop_watch_open(&loop->signals, loop, fd, loop_on_signal);
    loop_watch_want(&loop->signals, LOOP_READ);
    loop->catches_signals = true;
}

bool loop_is_asked_to_stop(const struct loop *loop) { return loop->is_asked_to_stop; }
bool loop_is_interrupted(const struct loop *loop) { return loop->is_interrupted; }
