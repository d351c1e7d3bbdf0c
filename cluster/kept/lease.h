/* cluster/kept/lease.h: the leases on the snapshots that a SQL daemon keeps for backups (B1). */
#ifndef CLUSTER_KEPT_LEASE_H
#define CLUSTER_KEPT_LEASE_H

#include "cluster/kept/kept.h"
#include "wire/meta.h"

enum kept_state {
    KEPT_FREE,
    KEPT_TAKING, /* A fiber takes the snapshot. The lease already defers drops (LEASE-1). */
    KEPT_HELD,
};

struct kept_lease {
    enum kept_state state;
    uint64_t serial; /* Tells a fiber that has waited whether the lease is still its own. */
    struct kept_name name;
    /* The dictionary version at the snapshot, and a table id above those of all its tables. */
    uint32_t version, table_id_end;
    uint32_t lease_ms;
    uint64_t until_us;
    /* A transaction without a fiber, which keeps the snapshot among the live ones (V1). */
    struct txn *holder;
};

struct kept_leases {
    struct kept_lease items[KEPT_SNAPSHOTS_MAX];
    uint64_t serial_last;
    uint64_t due_us; /* No lease expires before this time. It is UINT64_MAX without leases. */
};

static inline void kept_leases_open(struct kept_leases *leases) {
    *leases = (struct kept_leases){.due_us = UINT64_MAX};
}
void kept_leases_on_deadline(struct cluster *cluster);
/* Ends all leases, because the controller has declared this daemon dead (V5). */
void kept_leases_forget(struct cluster *cluster);
/* Fills in the fields by which a report asks the controller to defer drops. */
void kept_leases_report(const struct cluster *cluster, struct learned *learned_io);

#endif
