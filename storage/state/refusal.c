/* refusal.c: the mapping from each kind of request to its refusal. */
#include "storage/state/refusal.h"

static uint8_t refusal_kind_of_write(const struct write *write) {
    if (write->is_deferred || write->commit_mode == COMMIT_FOLLOWS) return MESSAGE_NONE;
    if (write->commit_mode == COMMIT_BY_COMMIT) return MESSAGE_DONE;
    return write->commit_mode == COMMIT_BY_PREPARE ? MESSAGE_PREPARED : MESSAGE_WRITTEN;
}

#define OR_IS_KIND(number, NAME, ...) || kind == MESSAGE_##NAME
static bool kind_is_for_shard(uint8_t kind) { return false SHARD_MESSAGES(OR_IS_KIND); }

uint8_t refusal_kind_of(const struct message *request) {
    const uint8_t kind = request->header.kind, reply = message_reply_kind(kind);
    if (reply == MESSAGE_NONE || !kind_is_for_shard(kind)) return MESSAGE_NONE;
    if (kind == MESSAGE_WRITE) return refusal_kind_of_write(&request->write);
    /* Only these two need no reply without a request id. LOW_WATERMARK has no id either, but its
     * sender repeats it only after a refusal (LOW-WATERMARK-2). */
    if ((kind == MESSAGE_UNLOCK || kind == MESSAGE_COMPLETE) && request->header.request_id == 0)
        return MESSAGE_NONE;
    return message_has_status(reply) || reply == MESSAGE_OUTCOME ? reply : MESSAGE_DONE;
}

void refusal_set(struct message *answer, enum status status) {
    CHECK(status != STATUS_OK);
    if (answer->header.kind == MESSAGE_OUTCOME)
        answer->outcome.state = OUTCOME_UNKNOWN;
    else
        message_set_status(answer, status);
}
