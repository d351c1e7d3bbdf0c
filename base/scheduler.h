/* base/scheduler.h: the division of an event loop's time between short and long work.
 *
 * This is foreground-background scheduling. A SQL daemon queues its fibers here, and a storage
 * daemon its requests and its maintenance. The scheduler reads no clock and runs nothing. Its owner
 * takes an entry, runs one step of it, and reports how long that step took.
 *
 *     | poll | short work | send | quantum of long work | send | poll | short work | ..
 *
 *   (SCHEDULER-1) Long work runs only in quanta. The loop serves short work between any two.
 *   (SCHEDULER-2) A quantum lasts SCHEDULER_QUANTUM_US while the loop is contended, which means
 *       that interactive clients have used it, or a daemon that depends on it, in the last half
 *       second. Otherwise quanta are longer, so that a lone report loses nothing.
 *   (SCHEDULER-3) Long work pauses briefly after short work, because the next request of the same
 *       transaction is likely to follow. The pauses have a budget, so that they take little from
 *       long work unless short requests are frequent. The idea is from Iyer and Druschel,
 *       "Anticipatory Scheduling", SOSP 2001.
 *   (SCHEDULER-4) Long work that is ready gets a fifth of the time, whatever else the loop does. No
 *       pause outlasts four quanta, and a quantum grows with the time for which it has waited.
 *       Short entries that get no other time, as in a store, have such a share too.
 *   (SCHEDULER-5) Each class is divided among flows by deficit round robin (Shreedhar and Varghese,
 *       1996), and each flow is a FIFO queue. Accounts are hashed to flows, as in McKenney's
 *       "Stochastic Fairness Queueing", 1990, so that a flow fits into the header of a request.
 *   (SCHEDULER-6) Work is held back while its CPU quota is in debt and other work has run recently.
 *       Work at the limit of its quota does not count as other work, because two quotas would
 *       otherwise make each other wait on an idle daemon.
 */
#ifndef BASE_SCHEDULER_H
#define BASE_SCHEDULER_H

#include "base/histogram.h"
#include "base/list.h"

#define SCHEDULER_QUANTUM_US 200u

enum work_class { WORK_SHORT, WORK_LONG, WORK_CLASS_COUNT };
/* The flow of the work that no account has asked for. All other flows belong to accounts. */
enum { FLOW_SYSTEM = 0, FLOW_COUNT = 84 };

/* Work that can wait in a scheduler. It is embedded in its owner, and may begin as all zeros. */
struct scheduler_entry {
    struct list_link link;
    struct run_queue *queue; /* The queue that has it, or NULL. */
    uint64_t since_us;       /* When it became ready, or when it will if it is held back. */
    uint8_t work_class;      /* enum work_class */
    uint8_t flow;
    uint8_t kind; /* The owner tells its entries apart by this. */
};

struct scheduler_flow {
    struct list entries;
    struct list_link link; /* In the list of its queue. An empty flow may linger there. */
    int64_t deficit_ns;    /* The time that it may still use in this round. */
};

struct run_queue {
    struct list list; /* The flows of a class in their order, or the entries that are held back. */
    uint32_t count;   /* The entries. */
};

/* The limit of a database in one event loop. It is a token bucket in the form of the generic cell
 * rate algorithm (ITU-T I.371). A zeroed struct with a percentage has no debt. */
struct cpu_quota {
    uint8_t percent;        /* From 1 to 100. */
    uint64_t paid_until_ns; /* Work moves this ahead by its duration divided by the percentage. */
    uint64_t held_until_us; /* Work also waits until then, because another daemon has asked. */
    uint64_t used_ns;
    uint64_t delay_us, delayed_until_us; /* The total time in which some work has waited. */
};

struct scheduler {
    uint64_t now_us; /* The owner keeps this up to date. */
    struct run_queue ready[WORK_CLASS_COUNT], held;
    uint64_t held_until_us; /* No entry of `held` is due before this. */
    /* The loop counts as contended until the later of these times. */
    uint64_t clients_until_us, peer_clients_until_us;
    uint64_t pause_until_us, pause_budget_us; /* SCHEDULER-3 */
    uint64_t since_us[WORK_CLASS_COUNT]; /* The entries of each class have waited since then. */
    uint64_t quantum_us; /* The length of the latest quantum, or its rest if it is owed. */
    bool is_share_owed;  /* Whether long work goes first in that quantum (SCHEDULER-4). */
    /* Whether the loop has lately waited long after it yielded its processor. It yields only after
     * contended quanta, so the driver updates this only then. */
    bool is_core_crowded;
    /* The quota of the latest work, which is only compared, and until when that work and the work
     * of all other quotas count as recent (SCHEDULER-6). */
    const struct cpu_quota *latest_quota;
    uint64_t latest_until_us, others_until_us;
    /* For each class, the time that its entries have run, and how long they have waited. */
    uint64_t used_ns[WORK_CLASS_COUNT];
    struct histogram delays[WORK_CLASS_COUNT];
    struct scheduler_flow flows[WORK_CLASS_COUNT][FLOW_COUNT];
};

/* The scheduler must not move afterwards. It owns no memory. */
void scheduler_open(struct scheduler *scheduler);
/* Returns the flow of an account, given a hash of its name that all daemons agree on. */
static inline uint8_t scheduler_flow_of(uint64_t hash) {
    return (uint8_t)(1 + hash % (FLOW_COUNT - 1));
}

/* ---- queues ---- */

/* Makes an entry ready, unless it is queued already. */
void scheduler_push(struct scheduler *scheduler, struct scheduler_entry *entry);
/* Queues an entry that becomes ready at `until_us`. It must not be queued yet. */
void scheduler_hold(struct scheduler *scheduler, struct scheduler_entry *entry, uint64_t until_us);
/* Appends an entry to a plain queue, in which it cannot run until the caller pushes it. */
void run_queue_push(struct run_queue *queue, struct scheduler_entry *entry);
/* Takes an entry out of its queue, if it is in one. */
void scheduler_remove(struct scheduler_entry *entry);
/* Changes the class of an entry, which may be queued. */
void scheduler_set_class(struct scheduler *scheduler, struct scheduler_entry *entry,
                         enum work_class work_class);
/* Sets the time, and makes the held entries ready that are due. */
void scheduler_advance(struct scheduler *scheduler, uint64_t now_us);
/* Removes and returns the next entry of a class (SCHEDULER-5), or returns NULL if none is ready. */
struct scheduler_entry *scheduler_pop(struct scheduler *scheduler, enum work_class work_class);
/* Charges a step that began at now_us to its class and its flow. */
void scheduler_charge(struct scheduler *scheduler, enum work_class work_class, uint8_t flow,
                      uint64_t step_ns);

/* ---- quanta ---- */

/* Notes a request of an interactive client, or a reply for which one waits. */
void scheduler_note_client(struct scheduler *scheduler);
/* Notes that another daemon, which this one works with, has interactive clients. */
void scheduler_note_peer_clients(struct scheduler *scheduler);
static inline bool scheduler_has_clients(const struct scheduler *scheduler) {
    return scheduler->now_us < scheduler->clients_until_us;
}
static inline bool scheduler_is_contended(const struct scheduler *scheduler) {
    return scheduler_has_clients(scheduler) || scheduler->now_us < scheduler->peer_clients_until_us;
}
static inline bool scheduler_has_ready(const struct scheduler *scheduler) {
    return scheduler->ready[WORK_SHORT].count + scheduler->ready[WORK_LONG].count > 0;
}
/* Lets long work wait until then, as far as its share allows (SCHEDULER-4). */
static inline void scheduler_pause(struct scheduler *scheduler, uint64_t until_us) {
    scheduler->pause_until_us = MAX(scheduler->pause_until_us, until_us);
}
/* Returns when the next quantum may begin, or UINT64_MAX if no entry is queued. */
uint64_t scheduler_quantum_at_us(const struct scheduler *scheduler);
/* Begins a quantum that is due, and returns its end. Until then, the driver lets the owner run the
 * entries that scheduler_next returns. */
uint64_t scheduler_begin_quantum(struct scheduler *scheduler, uint64_t now_us);
/* Like scheduler_pop, for a quantum. Short entries go first, unless long work is owed its share. */
struct scheduler_entry *scheduler_next(struct scheduler *scheduler);

/* ---- quotas, where NULL stands for the work without one ---- */

/* Returns whether an entry that has just been taken may run. Otherwise the entry is held back for
 * at most 20 ms (SCHEDULER-6). */
bool scheduler_admit(struct scheduler *scheduler, struct scheduler_entry *entry,
                     struct cpu_quota *quota);
/* Charges a step that began at now_us. */
void scheduler_charge_quota(struct scheduler *scheduler, struct cpu_quota *quota, uint64_t step_ns);
/* Returns the time until the quota is out of debt, or 0 if no other work wants the loop. */
uint64_t scheduler_quota_debt_us(const struct scheduler *scheduler, const struct cpu_quota *quota);

#endif
