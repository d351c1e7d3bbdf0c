/* base/wait.h: the cooperative scheduler of fibers, with waiting, waking and cancellation.
 *
 * Code on a fiber calls waiter_wait when it needs something from outside, such as a reply from a
 * shard, space in the client's socket or a disk block. The code that obtains the awaited thing
 * calls waiter_wake. After each event, the driver resumes the fibers that are ready.
 *
 *   (WAIT-1) A wake-up may be spurious or meant for another reason, so the caller of waiter_wait
 *       must check its condition in a loop.
 *   (WAIT-2) KILL, a statement timeout or a shutdown cancels a waiter. That wakes it, and every
 *       later waiter_wait returns WAIT_CANCELLED at once, until waiter_clear_cancel. The statement
 *       then unwinds through its normal error paths.
 *   (WAIT-3) The ready fibers of one class and account are resumed in FIFO order
 *       (base/scheduler.h). The order never depends on addresses.
 *   (WAIT-4) A waiter's entry is queued exactly while the waiter is ready to be resumed.
 *   (WAIT-5) A waiter that is resumed at or after its limit_us is cancelled once, with
 *       CANCEL_TIMEOUT. This bounds the run time of a statement, whatever it waits for.
 *   (WAIT-6) Long work that cannot be abandoned halfway calls waiter_yield. It must not use
 *       waiter_wait, which stops suspending once the waiter is cancelled, and would then starve the
 *       other fibers. During a shutdown, waiter_yield does not suspend either.
 *   (WAIT-7) The waiter counts all work, from rows to bytes, since the fiber last waited
 *       (base/work_budget.h). Many medium-sized values therefore cause a yield, just as one long
 *       value does.
 *   (WAIT-8) The time from a suspension to the wake-up is charged to the reason of the wait, and a
 *       noticeable delay after that to WAIT_CPU. A reply may tell afterwards why it took so long,
 *       and waiter_refine then moves time to those reasons. Requests that waited in parallel share
 *       the time that has elapsed.
 *   (WAIT-9) A statement begins as short work. It becomes long work when it has received a few
 *       milliseconds of service in all daemons together, or when its owner knows that it will.
 *   (WAIT-10) A client's waiter is interactive if one of its last statements has used a table, and
 *       none of them was long. Only such waiters make the daemons contended. So neither monitoring
 *       nor the beginnings of a series of reports slow long work down.
 */
#ifndef BASE_WAIT_H
#define BASE_WAIT_H

#include "base/fiber.h"
#include "base/scheduler.h"
#include "base/wait_times.h"

enum wait_result { WAIT_WOKEN, WAIT_CANCELLED };
enum cancel_cause {
    CANCEL_NOT = 0,
    CANCEL_QUERY,
    CANCEL_TIMEOUT,
    CANCEL_CONNECTION,
    CANCEL_SHUTDOWN
};

enum waiter_role {
    WAITER_INTERNAL, /* It is never interactive, and forgets its service whenever it sleeps. */
    WAITER_CLIENT,
    WAITER_MAINTENANCE, /* All its work is long. */
};

struct waiter;

/* A long job that runs on a helper thread, because a library does the work and cannot yield. The
 * job may use only its `bytes`, which hold first its input and then its result. They may be copied
 * to another address. */
struct side_work {
    void *bytes;
    size_t size;
    void (*run)(void *bytes); /* Does the job, on the helper thread. */
    /* Frees the result after `run`, if the fiber no longer waits for it. */
    void (*drop)(void *bytes);
};
struct side_thread {
    enum wait_result (*await)(struct side_thread *thread, struct waiter *waiter,
                              const struct side_work *work);
};

/* The queue of waiters that are ready to be resumed. Each driver thread has one. */
struct wait_queue {
    /* The helper thread for long library calls (struct side_work). If it is NULL, they run on the
     * calling fiber. */
    struct side_thread *side;
    /* The clock of now_us, which tells a fiber's own work from its wait (WAIT-8). If it is NULL, a
     * step of a fiber takes step_ns, and unit_ns more for each unit of its work (WAIT-7). */
    uint64_t (*clock_us)(void);
    uint32_t step_ns, unit_ns;
    struct scheduler scheduler;
};

struct waiter {
    struct wait_queue *queue;
    struct fiber *fiber;          /* The fiber that waits. */
    struct scheduler_entry entry; /* WAIT-4 */
    uint32_t service_us; /* The service of the current statement, up to a limit (WAIT-9). */
    uint8_t role;        /* enum waiter_role */
    /* For how many more statements a long one, and the use of a table, count (WAIT-10). */
    uint8_t long_left, interactive_left;
    /* Short work waits for this fiber, which is therefore scheduled as short until this time. */
    uint64_t awaited_until_us;
    uint64_t ready_us;       /* When it was woken. */
    enum wait_reason reason; /* WAIT_NONE while the fiber is running. */
    enum cancel_cause cancel;
    uint64_t deadline_us; /* The driver wakes the fiber at this time. UINT64_MAX means never. */
    /* The time at which the statement is cancelled as timed out (WAIT-5), or UINT64_MAX. */
    uint64_t limit_us;
    uint64_t now_us; /* The time of the last resume. Code on a fiber has no other clock. */
    /* The bytes processed since the last wait. Too many make the fiber yield (WAIT-7). */
    uint64_t work;
    uint64_t charged_until_us; /* `waits` covers the current wait up to this time. */
    /* The latest period for which waiter_refine has been told the reasons. */
    uint64_t refined_from_us, refined_until_us;
    /* The sum of waits.round_trip_count over all statements. It is never cleared, because a request
     * may be sent ahead for a later statement. */
    uint64_t round_trip_clock;
    struct wait_times waits; /* The owner of the waiter clears them (WAIT-8). */
};

/* A period in which a request has waited in another process. */
struct wait_part {
    enum wait_reason reason;
    uint64_t us;
};
/* The consecutive waits of a request, oldest first, of which the last one ended at `until_us`. */
struct wait_parts {
    const struct wait_part *items;
    uint32_t count;
    uint64_t until_us;
};

void wait_queue_open(struct wait_queue *queue);
void waiter_open(struct waiter *waiter, struct wait_queue *queue, struct fiber *fiber);
/* Suspends the calling fiber, which must be the waiter's own, until the waiter is woken or
 * cancelled. */
MUST_USE enum wait_result waiter_wait(struct waiter *waiter, enum wait_reason reason);
/* Lets the other ready fibers run, even if this waiter is cancelled (WAIT-6). It does nothing if
 * the waiter is NULL or its fiber has ended. */
void waiter_yield(struct waiter *waiter);
#define WAIT_TURN_BYTES 32768
/* Adds `bytes` to the work since the last wait, and yields when that reaches WAIT_TURN_BYTES
 * (WAIT-7). The waiter may be NULL. */
static inline void waiter_count(struct waiter *waiter, uint64_t bytes) {
    if (waiter != NULL && (waiter->work += bytes) >= WAIT_TURN_BYTES) waiter_yield(waiter);
}
/* Returns whether the waiter has been cancelled. A loop that uses waiter_count calls this to stop
 * early. */
static inline bool waiter_must_stop(const struct waiter *waiter) {
    return waiter != NULL && waiter->cancel != CANCEL_NOT;
}
/* Runs the job on the helper thread and waits for it. If the waiter is NULL, the job runs in the
 * caller. After WAIT_CANCELLED, the job's bytes hold no result. */
MUST_USE enum wait_result waiter_run_on_helper(struct waiter *waiter, const struct side_work *work);
/* Moves time that was charged to the reason `general` to the reasons in `parts` (WAIT-8). */
void waiter_refine(struct waiter *waiter, enum wait_reason general, const struct wait_parts *parts);
/* Makes the waiter ready. Any code on the same thread may call it, any number of times. */
void waiter_wake(struct waiter *waiter);
void waiter_cancel(struct waiter *waiter, enum cancel_cause cause);
void waiter_clear_cancel(struct waiter *waiter);
/* Returns the latest time at which the driver must wake the waiter. */
static inline uint64_t waiter_wake_at_us(const struct waiter *waiter) {
    return waiter->deadline_us < waiter->limit_us ? waiter->deadline_us : waiter->limit_us;
}
/* Removes the waiter from the ready queue, because its fiber has ended or was abandoned. */
void waiter_close(struct waiter *waiter);

/* ---- classes ---- */

/* Says for whom the waiter works from now on, and forgets its earlier statements. */
void waiter_set_role(struct waiter *waiter, enum waiter_role role, uint8_t flow);
/* Makes the fiber's work short, unless it is maintenance (WAIT-9). Several layers may call this for
 * one statement, because it does nothing before the statement has received service. */
void waiter_begin_statement(struct waiter *waiter);
/* Adds service that the statement has received. */
void waiter_add_service(struct waiter *waiter, uint64_t us);
/* Makes the rest of the statement long work. */
void waiter_make_long(struct waiter *waiter);
void waiter_note_table_use(struct waiter *waiter); /* WAIT-10 */
bool waiter_is_long(const struct waiter *waiter);
bool waiter_is_interactive(const struct waiter *waiter); /* WAIT-10 */
/* Lets the fiber inherit the class of short work that waits for it. That lasts for a fraction of a
 * second, so the caller repeats it while the wait goes on. */
void waiter_note_awaited(struct waiter *waiter);

/* ---- running ---- */

static inline struct waiter *waiter_of(struct scheduler_entry *entry) {
    return CONTAINER_OF(entry, struct waiter, entry);
}
/* Runs one step of a waiter that the caller has taken from the scheduler, and charges it. The step
 * begins at the scheduler's time, and moves that time to its end. Returns its microseconds. */
uint64_t waiter_resume(struct waiter *waiter);
/* Resumes as many waiters of each class as are ready now, and returns their number. This is the
 * whole driver of tests that need no quanta, and it charges nothing to WAIT_CPU. */
uint32_t wait_queue_run(struct wait_queue *queue, uint64_t now_us);
bool wait_queue_is_empty(const struct wait_queue *queue);

#endif
