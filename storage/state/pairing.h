/* storage/state/pairing.h: lets two primaries of one commit each write its PREPAREs once (D2).
 *
 * Daemons of a node group are each other's backups. If both lead a participant, each has its own
 * PREPARE record first, and the other's a moment later. That one would have to wait for the sync of
 * the first, and the commit for two syncs in a row. So a daemon sends its record at once, but
 * writes it only with the other's, which the commit needs on this disk anyway.
 *
 *   (PAIRING-1) A daemon waits only if the SQL daemon has announced such a partner, and the
 *       partner's record has not arrived yet.
 *   (PAIRING-2) The wait ends with a record of any other work, when a backup has stored the
 *       daemon's record, or after PAIRING_US_MAX.
 */
#ifndef STORAGE_STATE_PAIRING_H
#define STORAGE_STATE_PAIRING_H

#include "base/check.h"

#define PAIRING_US_MAX 4000

enum { PAIRING_ARRIVED_COUNT = 64 };

/* Transaction numbers of several SQL daemons may collide, which only skips a wait. */
struct pairing {
    uint64_t txn_number, until_us;           /* until_us is 0 if nothing waits */
    uint64_t arrived[PAIRING_ARRIVED_COUNT]; /* recent PREPAREs of other primaries */
    uint64_t wait_count;
};

static inline void pairing_end(struct pairing *pairing) { pairing->until_us = 0; }

/* Notes a PREPARE record from another primary. */
static inline void pairing_on_arrival(struct pairing *pairing, uint64_t txn_number) {
    pairing->arrived[txn_number % PAIRING_ARRIVED_COUNT] = txn_number;
}

/* Notes a PREPARE record of this daemon for which a partner was announced. */
static inline void pairing_on_prepare(struct pairing *pairing, uint64_t txn_number,
                                      uint64_t now_us) {
    const bool is_first = txn_number != pairing->txn_number;
    const bool has_arrived = pairing->arrived[txn_number % PAIRING_ARRIVED_COUNT] == txn_number;
    const bool waits = !has_arrived && (!is_first || pairing->until_us == 0);
    pairing->wait_count += waits && is_first;
    pairing->txn_number = txn_number;
    pairing->until_us = waits ? now_us + PAIRING_US_MAX : 0;
}

static inline uint64_t pairing_deadline(const struct pairing *pairing) {
    return pairing->until_us == 0 ? UINT64_MAX : pairing->until_us;
}

#endif
