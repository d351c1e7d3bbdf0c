/* rpc_time.c: charges the time of a request to the reasons for which it waited. */
#include "cluster/rpc/rpc_time.h"

#include "base/planted.h"
#include "cluster/txn/committer.h"
#include "cluster/txn/txn.h"

/* The cost of a row in a shard, with the replication of a write. */
enum { READ_ROWS_PER_US = 2, READ_BYTES_PER_US = 1024, WRITE_US = 8 };

enum wait_reason rpc_time_reason(const struct rpc *rpc) {
    switch (rpc->kind) {
    case MESSAGE_NAMED_LOCK: return WAIT_USER_LOCK;
    case MESSAGE_SEQUENCE: return WAIT_AUTO_INCREMENT;
    case MESSAGE_DDL: return WAIT_SCHEMA_CHANGE;
    case MESSAGE_PEER_QUERY: return WAIT_SQL_PEER;
    case MESSAGE_BINLOG_LIST:
    case MESSAGE_BINLOG_LOCATE:
    case MESSAGE_BINLOG_READ:
    case MESSAGE_BINLOG_PURGE: return WAIT_BINLOG;
    default: return WAIT_CLUSTER;
    }
}

enum wait_reason rpc_time_reason_of(uint8_t listed_kind) {
    switch ((enum listed_wait_kind)listed_kind) {
    case LISTED_WAIT_HOLDER:
    case LISTED_WAIT_RELEASE: return WAIT_ROW_LOCK;
    case LISTED_WAIT_CHANGE: return WAIT_METADATA_LOCK;
    case LISTED_WAIT_FAILOVER: return WAIT_FAILOVER;
    case LISTED_WAIT_BUCKET: return WAIT_BUCKET_MOVE;
    case LISTED_WAIT_DISK: return WAIT_DISK_READ;
    case LISTED_WAIT_OUTCOME: return WAIT_OTHER_COMMIT;
    case LISTED_WAIT_MEMORY: return WAIT_MEMORY;
    case LISTED_WAIT_TIMESTAMP: return WAIT_TIMESTAMP;
    case LISTED_WAIT_LOG_SYNC: return WAIT_LOG_SYNC;
    case LISTED_WAIT_BACKUP: return WAIT_BACKUP;
    case LISTED_WAIT_CPU: return WAIT_CPU;
    case LISTED_WAIT_NONE: break;
    }
    return WAIT_CLUSTER; /* A later release may know more kinds. */
}

struct waiter *rpc_time_waiter(const struct rpc *rpc) {
    if (rpc->owner == RPC_OF_FIBER) return rpc->waiter;
    if (rpc->owner != RPC_OF_COMMITTER) return NULL;
    const struct committer_shard *shard =
        CONTAINER_OF((struct rpc *)rpc, struct committer_shard, rpc);
    const struct committer_result *result = shard->committer->result;
    return result == NULL || committer_shard_awaits_sync(shard) ? NULL : result->waiter;
}

void rpc_time_refine(const struct rpc *rpc, enum wait_reason reason, uint64_t us, uint64_t now_us) {
    struct waiter *waiter = us == 0 ? NULL : rpc_time_waiter(rpc);
    if (waiter == NULL) return;
    const struct wait_part part = {reason, us};
    waiter_refine(waiter, rpc_time_reason(rpc), &(struct wait_parts){&part, 1, now_us});
}

uint32_t rpc_time_decode(struct slice waits, struct wait_part parts_out[LISTED_WAIT_NONE]) {
    uint32_t count = 0;
    struct reader reader = reader_of(waits);
    while (reader_left(&reader) > 0 && count < LISTED_WAIT_NONE) {
        parts_out[count].reason = rpc_time_reason_of(reader_u8(&reader));
        parts_out[count++].us = reader_varint(&reader);
        if (reader.failed) return 0;
    }
    return count;
}

void rpc_time_on_waits(const struct rpc *rpc, struct slice waits, uint64_t now_us) {
    struct waiter *waiter = rpc_time_waiter(rpc);
    if (waiter == NULL) return;
    struct wait_part parts[LISTED_WAIT_NONE];
    const uint32_t count = rpc_time_decode(waits, parts);
    if (count == 0) return;
    waiter_refine(waiter, rpc_time_reason(rpc), &(struct wait_parts){parts, count, now_us});
}

/* Estimates the time that a shard has worked for this reply. A change that has many rows and is
 * unfinished counts as long at once, because its next step would be a full one. */
static uint64_t reply_service_us(const struct message *reply) {
    if (reply->header.kind == MESSAGE_ROWS)
        return reply->rows.examined / READ_ROWS_PER_US + reply->rows.rows.size / READ_BYTES_PER_US;
    if (reply->header.kind != MESSAGE_WRITTEN) return 0;
    if (reply->written.more && reply->written.changed >= SMALL_REQUEST_OPS) return UINT32_MAX;
    return reply->written.examined / READ_ROWS_PER_US + (uint64_t)reply->written.changed * WRITE_US;
}

void rpc_time_on_reply(const struct rpc *rpc) {
    if (rpc->owner != RPC_OF_FIBER || rpc->waiter == NULL) return;
    const uint64_t service_us = reply_service_us(&rpc->answer);
    if (service_us > 0 && !PLANTED(STAY_SHORT)) waiter_add_service(rpc->waiter, service_us);
    if (rpc->answer.header.scheduling == CONTENTION_NONE) return;
    scheduler_note_peer_clients(&rpc->waiter->queue->scheduler);
    if (rpc->answer.header.scheduling == CONTENTION_AWAITED) waiter_note_awaited(rpc->waiter);
}

/* A shard that fails takes its knowledge with it, so all of the request's time counts. */
void rpc_time_on_lost(const struct rpc *rpc, uint64_t now_us) {
    if (rpc->shard != 0) rpc_time_refine(rpc, WAIT_FAILOVER, now_us - rpc->since_us, now_us);
}
