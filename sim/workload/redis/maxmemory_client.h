/* maxmemory_client.h: clients that use the Redis port as a cache at its size quota.
 *
 * They write far more keys with a TTL than the quota holds, under the policies volatile-random and
 * volatile-ttl, so both SQL daemons keep evicting (sql/redis/eviction.c). The clients of
 * redis_workload.h run beside them. Their keys have no TTL, so their invariants must
 * still hold. No TTL ends within a run, so only an eviction can remove a key.
 *
 *   (MAXMEMORY-CLIENT-1) A key is never evicted after PERSIST or SET has removed its TTL, even if
 *       an eviction was choosing it at that moment.
 *   (MAXMEMORY-CLIENT-2) A split hash with a TTL has all its fields, or is absent.
 *   (MAXMEMORY-CLIENT-3) After the faults have stopped, each SQL daemon can write twice the quota
 *       within the time of the audit (RUN-1).
 *   (MAXMEMORY-CLIENT-4) Some of those keys are then gone, so eviction has made the room.
 */
#ifndef SIM_WORKLOAD_REDIS_MAXMEMORY_CLIENT_H
#define SIM_WORKLOAD_REDIS_MAXMEMORY_CLIENT_H

#include "sim/workload/sql_client.h"

#define MAXMEMORY_CLIENT_COUNT 2 /* The clients in each SQL daemon. */
#define MAXMEMORY_LEDGER_COUNT (2 * MAXMEMORY_CLIENT_COUNT)
#define MAXMEMORY_SLOT_COUNT   4

/* A place for one key without a TTL. Each new key has a new name, because a write of the previous
 * one may still be in doubt. */
struct maxmemory_slot {
    uint32_t serial;
    bool is_kept; /* The removal of the TTL was acknowledged, and no DEL has been sent since. */
};

/* The knowledge of one client, which survives the crashes of its daemon. */
struct maxmemory_ledger {
    struct maxmemory_slot slots[MAXMEMORY_SLOT_COUNT];
    uint32_t audit_write_count;
    bool is_audited;
};

struct maxmemory_history {
    struct maxmemory_ledger ledgers[MAXMEMORY_LEDGER_COUNT];
    bool is_configured; /* The quota and a policy have been set. */
    /* The host of the second SQL daemon has left, so the first one audits its ledgers too. */
    bool has_second_left;
};

struct maxmemory_client {
    struct sql_client sql_client;
    struct maxmemory_history *history;
    uint32_t index; /* Among the clients of all daemons. */
};

void maxmemory_client_open(struct maxmemory_client *client,
                           const struct sql_client_options *options,
                           struct maxmemory_history *history, uint32_t index);
bool maxmemory_is_audited(const struct maxmemory_history *history);

#endif
