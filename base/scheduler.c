/* scheduler.c: the run queues, quanta and CPU quotas of an event loop. scheduler.h states the
 * invariants. */
#include "base/scheduler.h"

#include "base/planted.h"

#define QUANTUM_NS             ((int64_t)SCHEDULER_QUANTUM_US * 1000)
#define QUANTUM_US_MAX         5000u
#define UNCONTENDED_QUANTUM_US 1000u
#define CONTENDED_US           500000u
/* Short work may use this many times as much of the loop as long work that waits (SCHEDULER-4). */
#define SHORT_PARTS 4u
/* A flow forgets the debt beyond this, because the kernel may have interrupted its step. */
#define DEFICIT_NS_MIN (-50 * QUANTUM_NS)

/* A pause covers a round trip to a client on the same network. The budget for pauses grows by a
 * part of the time that long work runs, and by a little for each request (SCHEDULER-3). */
#define PAUSE_US             200u
#define PAUSE_BUDGET_DIVISOR 8u
#define PAUSE_US_PER_REQUEST 25u
#define PAUSE_BUDGET_US_MAX  5000u

#define QUOTA_BURST_US    20000u
#define QUOTA_HOLD_US_MAX 20000u
/* One step that the operating system has interrupted must not stop a database for long. */
#define QUOTA_DEBT_US_MAX 2000000u
/* Work counts as recent for this long. It must exceed the latency of a client that already suffers,
 * because that client's requests would otherwise seem too rare to deserve protection. */
#define QUOTA_RECENT_US 250000u

void scheduler_open(struct scheduler *scheduler) {
    *scheduler =
        (struct scheduler){.held_until_us = UINT64_MAX, .quantum_us = SCHEDULER_QUANTUM_US};
    list_open(&scheduler->held.list);
    for (uint32_t i = 0; i < WORK_CLASS_COUNT; i++) {
        list_open(&scheduler->ready[i].list);
        for (uint32_t flow = 0; flow < FLOW_COUNT; flow++)
            list_open(&scheduler->flows[i][flow].entries);
    }
}

/* ---- queues ---- */

void scheduler_push(struct scheduler *scheduler, struct scheduler_entry *entry) {
    if (entry->queue != NULL) return;
    struct scheduler_flow *flow = &scheduler->flows[entry->work_class][entry->flow];
    entry->queue = &scheduler->ready[entry->work_class];
    entry->since_us = scheduler->now_us;
    if (entry->queue->count++ == 0)
        scheduler->since_us[entry->work_class] =
            MAX(scheduler->since_us[entry->work_class], scheduler->now_us);
    list_push_last(&flow->entries, &entry->link);
    if (!list_holds(&flow->link)) list_push_last(&entry->queue->list, &flow->link);
}

void run_queue_push(struct run_queue *queue, struct scheduler_entry *entry) {
    entry->queue = queue;
    queue->count++;
    list_push_last(&queue->list, &entry->link);
}

void scheduler_hold(struct scheduler *scheduler, struct scheduler_entry *entry, uint64_t until_us) {
    entry->since_us = until_us;
    scheduler->held_until_us = MIN(scheduler->held_until_us, until_us);
    run_queue_push(&scheduler->held, entry);
}

void scheduler_remove(struct scheduler_entry *entry) {
    if (entry->queue == NULL) return;
    list_remove(&entry->link);
    entry->queue->count--;
    entry->queue = NULL;
}

void scheduler_set_class(struct scheduler *scheduler, struct scheduler_entry *entry,
                         enum work_class work_class) {
    if (entry->work_class == work_class) return;
    const bool is_ready = entry->queue == &scheduler->ready[entry->work_class];
    entry->work_class = (uint8_t)work_class;
    if (!is_ready) return;
    scheduler_remove(entry);
    scheduler_push(scheduler, entry);
}

void scheduler_advance(struct scheduler *scheduler, uint64_t now_us) {
    scheduler->now_us = now_us;
    if (now_us < scheduler->held_until_us) return;
    scheduler->held_until_us = UINT64_MAX;
    LIST_EACH(link, &scheduler->held.list) {
        struct scheduler_entry *entry = CONTAINER_OF(link, struct scheduler_entry, link);
        if (entry->since_us > now_us) {
            scheduler->held_until_us = MIN(scheduler->held_until_us, entry->since_us);
            continue;
        }
        scheduler_remove(entry);
        scheduler_push(scheduler, entry);
    }
}

/* Returns the flow whose turn it is. The cost of a step is known only afterwards, so a flow runs
 * while its deficit is positive, and pays for an overrun in the next rounds. */
static struct scheduler_flow *flow_next(struct run_queue *queue) {
    for (;;) {
        struct scheduler_flow *flow =
            CONTAINER_OF(queue->list.head.next, struct scheduler_flow, link);
        const bool has_entries = !list_is_empty(&flow->entries);
        if (has_entries && flow->deficit_ns > 0) return flow;
        list_remove(&flow->link);
        if (!has_entries) continue;
        flow->deficit_ns += QUANTUM_NS;
        list_push_last(&queue->list, &flow->link);
    }
}

static uint64_t elapsed_us(const struct scheduler *scheduler, uint64_t since_us) {
    return scheduler->now_us - MIN(scheduler->now_us, since_us);
}

struct scheduler_entry *scheduler_pop(struct scheduler *scheduler, enum work_class work_class) {
    if (scheduler->ready[work_class].count == 0) return NULL;
    const struct scheduler_flow *flow = flow_next(&scheduler->ready[work_class]);
    struct scheduler_entry *entry =
        CONTAINER_OF(flow->entries.head.next, struct scheduler_entry, link);
    scheduler_remove(entry);
    if (entry->since_us != 0) /* A daemon queues some work before it first reads the clock. */
        histogram_add(&scheduler->delays[work_class], elapsed_us(scheduler, entry->since_us));
    return entry;
}

void scheduler_charge(struct scheduler *scheduler, enum work_class work_class, uint8_t flow,
                      uint64_t step_ns) {
    int64_t *deficit_ns = &scheduler->flows[work_class][flow].deficit_ns;
    *deficit_ns = MAX(*deficit_ns - (int64_t)step_ns, DEFICIT_NS_MIN);
    scheduler->used_ns[work_class] += step_ns;
    scheduler->since_us[work_class] = scheduler->now_us + step_ns / 1000;
    if (work_class == WORK_SHORT) return;
    scheduler->pause_budget_us += step_ns / 1000 / PAUSE_BUDGET_DIVISOR;
    if (!scheduler->is_share_owed) return;
    /* The next step may not fit into the rest of the quantum, which then stays owed. */
    scheduler->quantum_us -= MIN(scheduler->quantum_us, step_ns / 1000);
    scheduler->since_us[WORK_LONG] -=
        SHORT_PARTS * MIN(scheduler->quantum_us, SCHEDULER_QUANTUM_US);
}

/* ---- quanta ---- */

void scheduler_note_client(struct scheduler *scheduler) {
    const uint64_t now_us = scheduler->now_us;
    scheduler->clients_until_us = now_us + CONTENDED_US;
    if (now_us > scheduler->since_us[WORK_LONG] + CONTENDED_US) return; /* No work would pause. */
    const uint64_t budget_us =
        MIN(scheduler->pause_budget_us + PAUSE_US_PER_REQUEST, (uint64_t)PAUSE_BUDGET_US_MAX);
    const uint64_t from_us = MAX(scheduler->pause_until_us, now_us);
    const uint64_t added_us = MIN(now_us + PAUSE_US - MIN(now_us + PAUSE_US, from_us), budget_us);
    scheduler->pause_until_us = from_us + added_us;
    scheduler->pause_budget_us = budget_us - added_us;
}

void scheduler_note_peer_clients(struct scheduler *scheduler) {
    scheduler->peer_clients_until_us = scheduler->now_us + CONTENDED_US;
}

/* Returns when the long work that waits is owed a quantum (SCHEDULER-4). */
static uint64_t owed_at_us(const struct scheduler *scheduler) {
    if (PLANTED(STARVE_LONG_WORK)) return UINT64_MAX;
    return scheduler->since_us[WORK_LONG] + SHORT_PARTS * SCHEDULER_QUANTUM_US;
}

uint64_t scheduler_quantum_at_us(const struct scheduler *scheduler) {
    if (scheduler->ready[WORK_SHORT].count > 0) return scheduler->now_us;
    if (scheduler->ready[WORK_LONG].count == 0) return scheduler->held_until_us;
    const uint64_t at_us = MIN(scheduler->pause_until_us, owed_at_us(scheduler));
    return MIN(MAX(at_us, scheduler->since_us[WORK_LONG]), scheduler->held_until_us);
}

/* Returns the time that a class has earned by waiting (SCHEDULER-4). */
static uint64_t share_us_of(const struct scheduler *scheduler, enum work_class work_class) {
    if (scheduler->ready[work_class].count == 0) return 0;
    return elapsed_us(scheduler, scheduler->since_us[work_class]) / SHORT_PARTS;
}

uint64_t scheduler_begin_quantum(struct scheduler *scheduler, uint64_t now_us) {
    scheduler_advance(scheduler, now_us);
    const uint64_t share_us =
        MAX(share_us_of(scheduler, WORK_SHORT), share_us_of(scheduler, WORK_LONG));
    scheduler->is_share_owed =
        share_us_of(scheduler, WORK_LONG) >= MAX(share_us, SCHEDULER_QUANTUM_US);
    scheduler->quantum_us = MIN(MAX(share_us, SCHEDULER_QUANTUM_US), QUANTUM_US_MAX);
    if (!scheduler_is_contended(scheduler))
        scheduler->quantum_us = MAX(scheduler->quantum_us, UNCONTENDED_QUANTUM_US);
    return now_us + scheduler->quantum_us;
}

struct scheduler_entry *scheduler_next(struct scheduler *scheduler) {
    const bool is_long = scheduler->ready[WORK_SHORT].count == 0 ||
                         (scheduler->is_share_owed && scheduler->ready[WORK_LONG].count > 0);
    return scheduler_pop(scheduler, is_long ? WORK_LONG : WORK_SHORT);
}

/* ---- quotas ---- */

static uint64_t others_until_us(const struct scheduler *scheduler, const struct cpu_quota *quota) {
    return quota == scheduler->latest_quota ? scheduler->others_until_us
                                            : scheduler->latest_until_us;
}

uint64_t scheduler_quota_debt_us(const struct scheduler *scheduler, const struct cpu_quota *quota) {
    if (scheduler->now_us >= others_until_us(scheduler, quota)) return 0;
    const uint64_t paid_until_us = quota->paid_until_ns / 1000;
    return paid_until_us - MIN(paid_until_us, scheduler->now_us + QUOTA_BURST_US);
}

bool scheduler_admit(struct scheduler *scheduler, struct scheduler_entry *entry,
                     struct cpu_quota *quota) {
    if (quota == NULL) return true;
    const uint64_t now_us = scheduler->now_us;
    uint64_t at_us =
        MIN(now_us + scheduler_quota_debt_us(scheduler, quota), others_until_us(scheduler, quota));
    at_us = MIN(MAX(at_us, quota->held_until_us), now_us + QUOTA_HOLD_US_MAX);
    if (at_us <= now_us) return true;
    quota->delay_us += at_us - MIN(at_us, MAX(now_us, quota->delayed_until_us));
    quota->delayed_until_us = MAX(quota->delayed_until_us, at_us);
    scheduler_hold(scheduler, entry, at_us);
    return false;
}

void scheduler_charge_quota(struct scheduler *scheduler, struct cpu_quota *quota,
                            uint64_t step_ns) {
    const uint64_t now_us = scheduler->now_us;
    /* A quota that has just paid its debt is still at its limit (SCHEDULER-6). */
    if (quota == NULL || quota->paid_until_ns / 1000 <= now_us + QUOTA_BURST_US / 2) {
        scheduler->others_until_us = others_until_us(scheduler, quota);
        scheduler->latest_quota = quota;
        scheduler->latest_until_us = now_us + QUOTA_RECENT_US;
    }
    if (quota == NULL) return;
    /* Time that no other work wanted leaves almost no debt. */
    const uint64_t debt_us_max =
        now_us < others_until_us(scheduler, quota) ? QUOTA_DEBT_US_MAX : QUOTA_BURST_US;
    const uint64_t paid_until_ns =
        MAX(quota->paid_until_ns, now_us * 1000) + step_ns * 100 / quota->percent;
    quota->paid_until_ns = MIN(paid_until_ns, (now_us + QUOTA_BURST_US + debt_us_max) * 1000);
    quota->used_ns += step_ns;
}
