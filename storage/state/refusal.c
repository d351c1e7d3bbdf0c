/* refusal.c: the mapping from each kind of request to its refusal. */
#include "storage/state/refusal.h"

static uint8_t refusal_kind_of_write(const struct write *write) {
    if (write->is_deferred || write->commit_mode == COMMIT_FOLLOWS) return 0;
    if (write->commit_mode == COMMIT_BY_COMMIT) return MESSAGE_DONE;
    return write->commit_mode == COMMIT_BY_PREPARE ? MESSAGE_PREPARED : MESSAGE_WRITTEN;
}

uint8_t refusal_kind_of(const struct message *request) {
    switch (request->header.kind) {
    case MESSAGE_READ: return MESSAGE_ROWS;
    case MESSAGE_WRITE: return refusal_kind_of_write(&request->write);
    case MESSAGE_CHANGE: return MESSAGE_WRITTEN;
    case MESSAGE_PREPARE: return MESSAGE_PREPARED;
    case MESSAGE_UNLOCK:   /* an UNLOCK needs a reply only if it has a request id */
    case MESSAGE_COMPLETE: /* another shard's COMPLETE has no id and needs no reply */
        return request->header.request_id == 0 ? 0 : MESSAGE_DONE;
    case MESSAGE_COVER:
    case MESSAGE_LOW_WATERMARK: /* its sender repeats it only after a refusal (LOW-WATERMARK-2) */
    case MESSAGE_LIVE:
    case MESSAGE_RECALL:
    case MESSAGE_ROLL_BACK:
    case MESSAGE_COMMIT:
    case MESSAGE_ABORT:
    case MESSAGE_SCHEMA:
    case MESSAGE_BULK:
    case MESSAGE_DICTIONARY_WRITE:
    case MESSAGE_DICTIONARY_READ:
    case MESSAGE_BRANCH:
    case MESSAGE_DECIDE:
    case MESSAGE_LOCK_WAITS:
    case MESSAGE_LOCK_REPORT:
    case MESSAGE_NAMED_LOCK: return MESSAGE_DONE;
    case MESSAGE_BRANCH_TABLES:
    case MESSAGE_BRANCHES: return MESSAGE_BRANCH_LIST;
    case MESSAGE_QUERY_OUTCOME: return MESSAGE_OUTCOME;
    case MESSAGE_SNAPSHOT: return MESSAGE_SNAPSHOT_REPLY;
    case MESSAGE_SEQUENCE: return MESSAGE_SEQUENCE_REPLY;
    case MESSAGE_SIZES: return MESSAGE_SIZES_REPLY;
    case MESSAGE_QUOTA_USE: return MESSAGE_QUOTA_USED;
    case MESSAGE_STATISTICS: return MESSAGE_STATISTICS_REPLY;
    case MESSAGE_CHECK_LEADER: return MESSAGE_LEADER_CHECKED;
    case MESSAGE_LOG_FETCH: return MESSAGE_LOG_RECORDS;
    case MESSAGE_LOG_COVER: return MESSAGE_LOG_COVERED;
    default: return 0; /* the senders of the other requests retry on a timer */
    }
}

void refusal_set(struct message *answer, enum status status) {
    CHECK(status != STATUS_OK);
    switch (answer->header.kind) {
    case MESSAGE_ROWS: answer->rows.status = (uint8_t)status; return;
    case MESSAGE_WRITTEN: answer->written.status = (uint8_t)status; return;
    case MESSAGE_DONE: answer->done.status = (uint8_t)status; return;
    case MESSAGE_PREPARED: answer->prepared.status = (uint8_t)status; return;
    case MESSAGE_SNAPSHOT_REPLY: answer->snapshot_reply.status = (uint8_t)status; return;
    case MESSAGE_SEQUENCE_REPLY: answer->sequence_reply.status = (uint8_t)status; return;
    case MESSAGE_SIZES_REPLY: answer->sizes_reply.status = (uint8_t)status; return;
    case MESSAGE_QUOTA_USED: answer->quota_used.status = (uint8_t)status; return;
    case MESSAGE_STATISTICS_REPLY: answer->statistics_reply.status = (uint8_t)status; return;
    case MESSAGE_FENCED: answer->fenced.status = (uint8_t)status; return;
    case MESSAGE_BRANCH_LIST: answer->branch_list.status = (uint8_t)status; return;
    case MESSAGE_LEADER_CHECKED: answer->leader_checked.status = (uint8_t)status; return;
    case MESSAGE_READ_INDEX_REPLY: answer->read_index_reply.status = (uint8_t)status; return;
    case MESSAGE_LOG_RECORDS: answer->log_records.status = (uint8_t)status; return;
    case MESSAGE_LOG_COVERED: answer->log_covered.status = (uint8_t)status; return;
    case MESSAGE_OUTCOME: answer->outcome.state = OUTCOME_UNKNOWN; return;
    default: UNREACHABLE();
    }
}
