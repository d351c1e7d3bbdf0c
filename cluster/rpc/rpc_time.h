/* cluster/rpc/rpc_time.h: charges the time of a request to the reasons for which it waited.
 *
 * A fiber knows only whom it has asked. The reply, or its loss, tells afterwards what the request
 * waited for (WAIT-8).
 */
#ifndef CLUSTER_RPC_RPC_TIME_H
#define CLUSTER_RPC_RPC_TIME_H

#include "cluster/rpc/rpc.h"

/* Returns the reason for which a fiber waits for this request, as long as nothing more is known. */
enum wait_reason rpc_time_reason(const struct rpc *rpc);
/* Returns the reason that a shard's enum listed_wait_kind stands for. */
enum wait_reason rpc_time_reason_of(uint8_t listed_kind);
/* Returns the waiter of the statement that needs the reply, or NULL if there is no single one. */
struct waiter *rpc_time_waiter(const struct rpc *rpc);

/* Notes that the request has waited for `reason` during the `us` before `now_us`. */
void rpc_time_refine(const struct rpc *rpc, enum wait_reason reason, uint64_t us, uint64_t now_us);
/* Decodes a reply's field `waits`. Returns the number of parts, which is 0 if it is damaged. */
uint32_t rpc_time_decode(struct slice waits, struct wait_part parts_out[LISTED_WAIT_NONE]);
/* Notes the waits that a reply reports in its field `waits`. */
void rpc_time_on_waits(const struct rpc *rpc, struct slice waits, uint64_t now_us);
void rpc_time_on_lost(const struct rpc *rpc, uint64_t now_us);
/* Tells the scheduler of the RPC's fiber about the shard's work and contention (WAIT-9). */
void rpc_time_on_reply(const struct rpc *rpc);

#endif
