/* cluster/txn/deferred_write.h: writes to locked rows, which the daemon does not wait for (X19).
 *
 * A deferred write is a numbered WRITE without a reply. The driver sends it with the next message
 * for the same storage daemon, at the latest with the commit. CockroachDB's write pipelining is
 * similar, but checks its writes at the commit. Here the request numbers do that (X2).
 *
 *   (DEFERRED-WRITE-1) A write is deferred only if it can neither wait nor fail in the shard. It
 *       updates or deletes a cached row that is locked exclusively, and changes no index entry that
 *       another transaction could lock.
 *   (DEFERRED-WRITE-2) Each reply of a shard says how many bytes the transaction may defer until
 *       the next one. That bounds the unanswered writes, and lets a full shard report its errors at
 *       the statement that causes them.
 *   (DEFERRED-WRITE-3) If a deferred write fails nevertheless or is lost, its transaction aborts.
 *   (DEFERRED-WRITE-4) Only a dirty read could notice that a write is late. The reads of this
 *       daemon follow the write on its connection. Those of other daemons may miss it, so a
 *       transaction that itself runs under READ UNCOMMITTED defers nothing.
 */
#ifndef CLUSTER_TXN_DEFERRED_WRITE_H
#define CLUSTER_TXN_DEFERRED_WRITE_H

#include "base/check.h"

struct arena;
struct change_result;
struct change_spec;
struct txn;
struct write_spec;

/* Defers all of the writes, or none and returns false. The table must not be temporary. */
bool deferred_write_try(struct txn *txn, const struct write_spec *spec, struct arena *arena);
/* Runs a pushed-down change of keys that are all cached with exclusive locks, and defers its
 * writes. Returns false, and changes nothing, if the shards must run it. */
bool deferred_change_try(struct txn *txn, const struct change_spec *spec, struct arena *arena,
                         struct change_result *result_out);

#endif
