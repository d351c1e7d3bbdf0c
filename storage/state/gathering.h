/* storage/state/gathering.h: lets the commits of a crowded host share their log writes (D2).
 *
 * A fast disk syncs a batch before the next commit arrives, so almost every commit pays for its own
 * write, messages and wakeups. If processors are scarce, that work delays all clients. The daemon
 * then leaves some time between two batches, in which it neither writes nor sends the records of
 * commits. PostgreSQL's commit_delay does the same with fixed settings.
 *
 *   (GATHERING-1) That time is half the mean age of the committing transactions, and at most
 *       GATHERING_US_MAX. It passes only if several further commits are expected in it. By Little's
 *       law, that takes six transactions at work, so a few clients never wait for each other.
 *   (GATHERING-2) Nothing waits on a host with idle processors, where it would only add latency.
 *   (GATHERING-3) A batch goes at once if it has any other record, such as one from another
 *       primary, or if a request waits for a transaction.
 */
#ifndef STORAGE_STATE_GATHERING_H
#define STORAGE_STATE_GATHERING_H

#include "storage/state/pairing.h"

#define GATHERING_US_MAX 4000

struct commit_gathering {
    struct pairing pairing;
    bool is_forced; /* Tests let commits gather under any load. */
    /* The time until which the host counts as crowded, and when to ask the driver again. */
    uint64_t crowded_until_us, host_due_us;
    /* Moving averages of the transactions' ages at their commits, and of the gaps between those. */
    uint64_t age_us, gap_us;
    uint64_t commit_us, txn_number; /* the latest commit */
    /* The reasons to write the current batch, and how many of them are records that may wait. */
    uint32_t reason_count, patient_count;
    uint64_t sent_us;        /* when the previous batch went */
    uint64_t gathered_count; /* the batches that have waited */
    bool has_held;           /* The current one is among them. */
};

/* Counts a record that was appended, or another reason to write the batch at once (GATHERING-3). */
static inline void gathering_hurry(struct commit_gathering *gathering) {
    gathering->reason_count++;
}
/* Declares that the record which was just appended may wait. */
static inline void gathering_allow(struct commit_gathering *gathering) {
    gathering->patient_count++;
}
/* Notes the COMMIT or PREPARE of a transaction that began here at `opened_us`. */
void gathering_on_commit(struct commit_gathering *gathering, uint64_t txn_number,
                         uint64_t opened_us, uint64_t now_us);

bool gathering_wants_host_load(const struct commit_gathering *gathering, uint64_t now_us);
void gathering_set_host_load(struct commit_gathering *gathering, uint64_t now_us,
                             uint32_t idle_percent);

/* Returns when the batch must go, which may be in the past, or UINT64_MAX if there is none. */
uint64_t gathering_deadline(const struct commit_gathering *gathering);
static inline bool gathering_holds(const struct commit_gathering *gathering, uint64_t now_us) {
    return gathering->patient_count > 0 && now_us < gathering_deadline(gathering);
}
/* Sets has_held before the shards end their turn. Returns true if a held batch must now go. */
bool gathering_decide(struct commit_gathering *gathering, uint64_t now_us);
/* Lets the next batch begin, unless this one is held. */
void gathering_end_turn(struct commit_gathering *gathering, uint64_t now_us);
/* Returns whether this daemon's own disk must wait, for the batch or for a partner. */
bool gathering_holds_disk(const struct commit_gathering *gathering, uint64_t now_us);

#endif
