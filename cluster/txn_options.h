/* cluster/txn_options.h: the isolation levels, and the other options of a new transaction. */
#ifndef CLUSTER_TXN_OPTIONS_H
#define CLUSTER_TXN_OPTIONS_H

#include "base/check.h"

struct chunk_source;
struct cluster_fault;
struct txn_work;

enum isolation {
    /* Like READ COMMITTED, but non-locking reads see uncommitted rows. */
    ISOLATION_READ_UNCOMMITTED = 0,
    ISOLATION_READ_COMMITTED = 1,
    ISOLATION_REPEATABLE_READ = 2,
    ISOLATION_SERIALIZABLE = 3, /* All reads of an explicit transaction take shared locks. */
};
enum txn_kind {
    TXN_EXPLICIT, /* The transaction may have many statements. */
    /* The transaction is a single statement. If that statement needs only one write request, the
     * same request also commits it. */
    TXN_AUTOCOMMIT,
};
enum txn_access { TXN_READ_WRITE, TXN_READ_ONLY };

struct txn_options {
    enum isolation isolation;
    enum txn_kind kind;
    enum txn_access access;
    bool is_of_client; /* It is a session's transaction, and not one that a statement opens. */
    /* txn_commit returns only when the commit is durable, also with `replicated` durability. A
     * schema change needs that for the rows that it will publish, and a loader for those on which
     * its next transaction builds (D5). */
    bool awaits_sync;
    /* A request that meets the lock of an open transaction fails instead of waiting. */
    bool never_waits;
    uint32_t lock_wait_ms;
    uint64_t account; /* A hash of the account that pays for the locks, or 0 for the server (M5). */
    /* If not NULL, the transaction survives a failover, and takes the memory for that from this
     * source (X25). Its commit then never travels with a write. An autocommit statement that can be
     * repeated needs none (X8). */
    struct chunk_source *claim_source;
    /* The largest timestamp that the session has seen, as returned by its last txn_commit or
     * txn_rollback. It is a lower bound for this transaction's commit timestamp (T4). */
    uint64_t session_floor;
    /* If not NULL, this is the oldest snapshot that the session may read at. The transaction raises
     * it to all that it has read or committed, so it must outlive the transaction (E8). */
    uint64_t *read_floor;
    /* If not NULL, it receives the fault for cluster_explain. It must outlive the transaction. */
    struct cluster_fault *fault_out;
    /* If not NULL, this counter is raised for each request that reads or writes rows in a shard. It
     * must outlive the transaction's last read or write. */
    uint64_t *request_count;
    struct txn_work *work; /* If not NULL, the work is added here. It has the same lifetime. */
};
/* Opens a transaction, and begins a statement in it, for some writes of the running statement of
 * `from`. It commits separately and durably, but appears in the binlog with the same settings. */
struct txn *txn_open_writer(const struct txn *from);
/* Sets the option claim_source. Call it before the first request that locks or writes. */
void txn_set_claim_source(struct txn *txn, struct chunk_source *source);
/* Sets the option awaits_sync of an open transaction. Call it before the write that needs it. */
void txn_await_sync(struct txn *txn);

#endif
