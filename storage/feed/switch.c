/* switch.c: turns a shard's before-images on and off through its log (S3).
 *
 * The switch is a log record, so a failover, a restart and a full copy all preserve it, and a
 * backup replica keeps its log for the stream nodes even if the configuration reaches it late.
 * storage/state/binlog.h draws the stages.
 */
#include "storage/feed/feed.h"

#include "row/json/json_build.h"
#include "storage/replica/replica.h"
#include "storage/txn/chain.h"
#include "storage/txn/participant.h"

static void switch_apply(struct binlog_switch *state, const struct record *record) {
    switch ((enum record_binlog_step)record->binlog.step) {
    case BINLOG_STEP_ON:
        *state =
            (struct binlog_switch){SHARD_BINLOG_ON, record->binlog.binlog_id, record->position};
        return;
    case BINLOG_STEP_READY:
        if (state->stage == SHARD_BINLOG_ON) state->stage = SHARD_BINLOG_READY;
        return;
    case BINLOG_STEP_OFF: *state = (struct binlog_switch){.stage = SHARD_BINLOG_OFF}; return;
    case BINLOG_STEP_CLOCK: return;
    }
    UNREACHABLE();
}

void feed_apply_record(struct shard *shard, const struct record *record) {
    switch_apply(&shard->binlog.applied, record);
}

static void switch_append(struct shard *shard, struct record_binlog body, struct effects *out) {
    struct record record = {.kind = RECORD_BINLOG, .binlog = body};
    replica_append(shard, &record, out);
    switch_apply(&shard->binlog.appended, &record);
}

/* Returns the position of the transaction's first log record, or 0 if it has none. */
static uint64_t txn_first_position(const struct shard_txn *txn) {
    if (txn->chain != NULL) return txn->chain->first;
    return txn->chain_first != 0 ? txn->chain_first : txn->position;
}

/* Returns an undecided transaction that began to log before the binlog was turned on, or NULL. */
static const struct shard_txn *earlier_transaction(const struct shard *shard) {
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state == TXN_STAMPING) continue;
        uint64_t first = txn_first_position(txn);
        if (first != 0 && first < shard->binlog.appended.on_position) return txn;
    }
    return NULL;
}

void feed_switch(struct shard *shard, struct effects *out) {
    CHECK(shard_is_primary(shard));
    const struct binlog_switch *own = &shard->binlog.appended;
    const struct binlog_state *binlog = &shard->store->configuration->binlog;
    uint64_t wanted_id = binlog_is_on(binlog) ? binlog->generation : 0;
    if (own->binlog_id != wanted_id && own->binlog_id != 0)
        switch_append(shard, (struct record_binlog){own->binlog_id, BINLOG_STEP_OFF, 0, 0}, out);
    if (own->binlog_id != wanted_id) {
        uint64_t wall_us = shard->system != NULL ? store_wall_us(shard->store) : 0;
        switch_append(shard, (struct record_binlog){wanted_id, BINLOG_STEP_ON, 0, wall_us}, out);
    }
    if (own->stage != SHARD_BINLOG_ON || earlier_transaction(shard) != NULL) return;
    uint64_t timestamp = shard->times.max_commit_timestamp;
    switch_append(shard, (struct record_binlog){wanted_id, BINLOG_STEP_READY, timestamp, 0}, out);
}

void feed_items(const struct shard *shard, struct buffer *items) {
    const struct binlog_switch *applied = &shard->binlog.applied;
    if (applied->stage == SHARD_BINLOG_OFF) return;
    const struct item item = {
        .kind = ITEM_BINLOG,
        .binlog = {applied->binlog_id, applied->on_position, applied->stage == SHARD_BINLOG_READY}};
    item_append(items, &item);
}

enum status feed_apply_item(struct shard *shard, const struct item_binlog *item) {
    if (item->binlog_id == 0 || item->on_position == 0) return STATUS_CORRUPT;
    shard->binlog.applied = (struct binlog_switch){
        item->is_ready ? SHARD_BINLOG_READY : SHARD_BINLOG_ON, item->binlog_id, item->on_position};
    return STATUS_OK;
}

void feed_describe(const struct shard *shard, struct json_builder *json) {
    const struct binlog_switch *applied = &shard->binlog.applied;
    if (applied->stage == SHARD_BINLOG_OFF) return;
    json_add_text(json, "binlog", applied->stage == SHARD_BINLOG_READY ? "ready" : "starting");
    json_add_number(json, "binlog_kept_from",
                    MIN(shard_binlog_kept_position(shard), shard->log.appended + 1));
    if (replica_learner_awaits_binlog(shard))
        json_add_text(json, "learner_waits_for", "the binlog");
    if (shard->binlog.appended.stage != SHARD_BINLOG_ON) return;
    const struct shard_txn *txn = earlier_transaction(shard);
    if (txn != NULL)
        json_add_text(json, "binlog_waits_for",
                      txn->branch.size > 0 ? "a prepared XA transaction" : "a commit");
}
