/* checker.c: the checks that run after every step of a storage node. checker.h lists them.
 *
 * The checker learns a node's term from the headers of the messages that the node sends for a
 * shard. It looks only at the replies and APPEND messages of storage nodes. A SQL daemon merely
 * repeats a term that it was told, and that term may be out of date.
 */
#include "sim/checker/checker.h"

/* The allocations that a step may touch for one row: its versions, its locks, some index entries,
 * and the garbage that is freed on the way. */
#define ALLOCATIONS_PER_ROW 10
#define STEP_TOUCHED_MAX    (STEP_ROWS_MAX * ALLOCATIONS_PER_ROW)
#define USED_PERCENT_MAX    130
#define CHARGED_PERCENT_MAX 78
#define GARBAGE_SHARE       2
#define GARBAGE_US          500000

/* Returns the highest term of each shard that the sender of a message has used so far. */
static uint32_t *terms_of(struct checker *checker, const struct message_header *header) {
    for (uint32_t i = 0; i < checker->node_count; i++) {
        if (checker->nodes[i].node != header->from_node) continue;
        if (checker->nodes[i].incarnation == header->from_incarnation)
            return checker->nodes[i].terms;
        /* The node has restarted under a new incarnation number. Forget the terms that it used
         * before, because after a restart it may know only older ones. */
        memset(&checker->nodes[i], 0, sizeof checker->nodes[i]);
        checker->nodes[i].node = header->from_node;
        checker->nodes[i].incarnation = header->from_incarnation;
        return checker->nodes[i].terms;
    }
    CHECK(checker->node_count < CHECKER_NODES_MAX);
    uint32_t place = checker->node_count++;
    checker->nodes[place].node = header->from_node;
    checker->nodes[place].incarnation = header->from_incarnation;
    return checker->nodes[place].terms;
}

/* Returns whether a reply says that the request was carried out. */
static bool is_served(const struct message *answer) {
    switch (answer->header.kind) {
    case MESSAGE_CONFIRM: return answer->confirm.status == STATUS_OK;
    case MESSAGE_ROWS: return answer->rows.status == STATUS_OK;
    case MESSAGE_WRITTEN: return answer->written.status == STATUS_OK;
    case MESSAGE_PREPARED: return answer->prepared.status == STATUS_OK;
    default: return false;
    }
}

static bool is_answer_to(const struct message *answer, const struct message *message) {
    bool is_append = message->header.kind == MESSAGE_APPEND;
    if (is_append != (answer->header.kind == MESSAGE_CONFIRM)) return false;
    if (is_append && answer->confirm.round != message->append.round) return false;
    return answer->header.to_node == message->header.from_node &&
           answer->header.shard == message->header.shard &&
           answer->header.request_id == message->header.request_id;
}

/* Reports a violation if a node that knows `term` has served a request of an earlier term
 * (CHECKER-1). */
static void check_answer(struct checker *checker, const struct message *message,
                         const struct message *answer, uint32_t term) {
    if (message == NULL || message->header.term == 0 || message->header.term >= term) return;
    if (!is_answer_to(answer, message) || !is_served(answer)) return;
    history_violation(checker->history, FOUND_TERM,
                      "node %u served a request to shard %u from term %u although it knows term %u",
                      answer->header.from_node, answer->header.shard, message->header.term, term);
}

/* Records the sender of an APPEND message as the primary of its term. Reports a violation if that
 * term already has another primary (CHECKER-2). */
static void check_leader(struct checker *checker, const struct message_header *header) {
    if (header->shard >= CHECKER_SHARDS_MAX || header->term >= CHECKER_TERMS_MAX) return;
    uint16_t *node = &checker->leaders[header->shard][header->term].node;
    uint32_t *incarnation = &checker->leaders[header->shard][header->term].incarnation;
    if (*incarnation == 0) {
        *node = header->from_node;
        *incarnation = header->from_incarnation;
        checker->failovers += header->term > 1;
        if (header->shard == SHARD_SYSTEM && header->term > checker->system_term) {
            checker->system_node = header->from_node;
            checker->system_term = header->term;
        }
    }
    if (*node == header->from_node && *incarnation == header->from_incarnation) return;
    history_violation(checker->history, FOUND_LEADER,
                      "nodes %u and %u are both primary of shard %u in term %u", *node,
                      header->from_node, header->shard, header->term);
}

static void count_xa_commit(struct checker *checker, const struct message *received) {
    const struct message_header *header = &received->header;
    if (header->kind != MESSAGE_DECIDE || !received->decide.is_commit || header->term == 1) return;
    checker->xa_commits++;
    checker->xa_commit_from = header->from_node;
}

static void note_points(struct checker *checker, const struct horizon *horizon) {
    if (horizon->past.size == 0 || horizon->past_serial <= checker->past_serial) return;
    struct reader list = reader_of(horizon->past);
    (void)reader_take(&list, sizeof(uint64_t)); /* The timestamp of the last purge. */
    struct reader points = reader_of(reader_slice(&list));
    checker->past_serial = horizon->past_serial;
    checker->point_count = 0;
    for (struct past_point point; past_point_unpack(&points, &point);)
        checker->points[checker->point_count++] = point.timestamp;
}

static void count_message(struct checker *checker, const struct message *sent) {
    checker->release_count += sent->header.kind == MESSAGE_PAST_RELEASE;
    if (sent->header.kind == MESSAGE_HORIZON) note_points(checker, &sent->horizon);
    if (sent->header.kind == MESSAGE_PREPARED && sent->prepared.status == STATUS_OK) {
        checker->prepared++;
        checker->prepared_to = sent->header.to_node;
    }
    if (sent->header.kind != MESSAGE_COPY) return;
    checker->copies += sent->copy.part_number == 1;
    checker->copy_parts++;
}

/* Returns whether the stop is part of a change of members, which members_checker.c checks. */
static bool is_planned(enum stop_kind kind) { return kind == STOP_ERASE || kind == STOP_REMOVED; }

/* Reports a violation if a node stops although its files are its own and intact (CHECKER-3). */
static void check_stop(struct checker *checker, uint16_t node, const char *reason) {
    uint32_t process = node < NODE_STORAGE_FIRST ? 0 : 1u + node - NODE_STORAGE_FIRST;
    bool is_corrupted = process > 0 && checker->is_corrupted[process - 1];
    bool may_stop = checker->may_stop[process];
    checker->may_stop[process] = false;
    if (is_corrupted || may_stop) return;
    history_violation(checker->history, FOUND_ENDED, "node %u stopped by itself: %s", node, reason);
}

/* Reports a violation if a replica discards commits that no power failure explains (CHECKER-8). */
static void check_log(struct checker *checker, uint16_t node, struct slice text) {
    static const char loss[] = "has lost its last commits";
    if (memmem(text.data, text.size, loss, sizeof loss - 1) == NULL) return;
    checker->lost_tails++;
    history_loss(checker->history, FOUND_LOST, "node %u logs: %.*s", node, (int)text.size,
                 (const char *)text.data);
}

void checker_reset_garbage_timer(struct checker *checker, uint16_t node) {
    checker->stores[node - NODE_STORAGE_FIRST].garbage_since_us = 0;
}

/* Reports a violation if old row versions have filled half of the node's memory for longer than
 * GARBAGE_US (CHECKER-6). */
static void check_garbage(struct checker *checker, uint16_t node,
                          const struct inspect_store *store) {
    uint64_t *since_us = &checker->stores[node - NODE_STORAGE_FIRST].garbage_since_us;
    if (store->garbage_bytes <= store->memory_bytes / GARBAGE_SHARE) {
        *since_us = 0;
        return;
    }
    if (*since_us == 0) *since_us = store->now_us;
    if (store->now_us - *since_us > GARBAGE_US)
        history_violation(checker->history, FOUND_MEMORY,
                          "node %u keeps %lu bytes of old row versions in %lu bytes of memory",
                          node, (unsigned long)store->garbage_bytes,
                          (unsigned long)store->memory_bytes);
}

/* CHECKER-12 */
static void check_budget(struct checker *checker, uint16_t node,
                         const struct inspect_store *store) {
    if (store->used_bytes > store->limit_bytes / 100 * USED_PERCENT_MAX)
        history_violation(checker->history, FOUND_MEMORY,
                          "node %u uses %lu bytes for rows of its %lu", node,
                          (unsigned long)store->used_bytes, (unsigned long)store->limit_bytes);
    if (store->charged_bytes > store->limit_bytes / 100 * CHARGED_PERCENT_MAX)
        history_violation(checker->history, FOUND_MEMORY,
                          "open transactions keep %lu of the %lu bytes of node %u",
                          (unsigned long)store->charged_bytes, (unsigned long)store->limit_bytes,
                          node);
}

/* CHECKER-13. Both lists ascend. */
static void check_points(struct checker *checker, uint16_t node,
                         const struct inspect_store *store) {
    if (store->past_serial >= checker->past_serial) return;
    for (uint32_t i = 0, own = 0; i < checker->point_count; i++) {
        const uint64_t point = checker->points[i];
        if (point >= store->points_below) return;
        while (own < store->point_count && store->points[own] < point) own++;
        if (own == store->point_count || store->points[own] != point)
            history_violation(checker->history, FOUND_PAST,
                              "node %u lacks restore point %lu, and keeps no versions below %lu",
                              node, (unsigned long)point, (unsigned long)store->points_below);
    }
}

void checker_inspect(struct checker *checker, uint16_t node, const struct message *message,
                     const struct inspect_store *store) {
    struct checker_store *seen = &checker->stores[node - NODE_STORAGE_FIRST];
    if (store == NULL || !seen->serves) {
        *seen = (struct checker_store){0};
        if (store != NULL)
            *seen = (struct checker_store){.touched = store->touched,
                                           .backup_reads = store->backup_reads,
                                           .pieces_read = store->pieces_read,
                                           .commits_held = store->commits_held,
                                           .serves = true};
        return;
    }
    uint64_t touched = store->touched - seen->touched;
    seen->touched = store->touched;
    checker->backup_reads += store->backup_reads - seen->backup_reads;
    seen->backup_reads = store->backup_reads;
    checker->pieces_read += store->pieces_read - seen->pieces_read;
    seen->pieces_read = store->pieces_read;
    checker->commits_held += store->commits_held - seen->commits_held;
    seen->commits_held = store->commits_held;
    checker->cold_reads += store->cold_reads - MIN(seen->cold_reads, store->cold_reads);
    seen->cold_reads = store->cold_reads;
    checker->touched_max = MAX(checker->touched_max, touched);
    if (touched > STEP_TOUCHED_MAX)
        history_violation(checker->history, FOUND_STEP,
                          "node %u touched %lu allocations in one step (%s)", node,
                          (unsigned long)touched,
                          message == NULL ? "no message" : message_name(message->header.kind));
    check_garbage(checker, node, store);
    check_budget(checker, node, store);
    check_points(checker, node, store);
}

/* Reports a violation if a message or a disk write is too large (CHECKER-5). */
static void check_size(struct checker *checker, uint16_t node, const struct effect *effect) {
    size_t size = 0;
    if (effect->kind == EFFECT_SEND) size = message_size(effect->message);
    if (effect->kind == EFFECT_DISK) size = effect->disk_op.bytes.size;
    if (size <= checker->size_max) return;
    history_violation(
        checker->history, FOUND_SIZE, "node %u issued %s of %lu bytes, which is too large", node,
        effect->kind == EFFECT_SEND ? message_name(effect->message->header.kind) : "a write",
        (unsigned long)size);
}

/* A hand-over keeps the old primary in sync, so it gives up no replica. */
static bool gives_up_replica(enum proposal_kind kind) {
    return kind != PROPOSAL_ADD_IN_SYNC && kind != PROPOSAL_CHECK_HAND_OVER &&
           kind != PROPOSAL_HAND_OVER;
}

/* Counts the messages about disks, and checks the results of comparisons (CHECKER-7). */
static void check_disks_and_checksums(struct checker *checker, const struct message *sent) {
    const struct message_header *header = &sent->header;
    checker->disk_refusals += header->kind == MESSAGE_DISK_FULL;
    checker->removals_proposed +=
        header->kind == MESSAGE_PROPOSE && gives_up_replica(sent->propose.proposal_kind);
    if (header->kind == MESSAGE_COPY_PIECE && sent->copy_piece.file_index != UINT32_MAX &&
        sent->copy_piece.bytes.size == 0 &&
        !checker->is_corrupted[header->from_node - NODE_STORAGE_FIRST])
        history_violation(checker->history, FOUND_DISK,
                          "node %u lacks a file of its copy of shard %u", header->from_node,
                          header->shard);
    if (header->kind != MESSAGE_COMPARED) return;
    checker->ranges_compared += sent->compared.status == STATUS_OK;
    if (sent->compared.status == STATUS_CORRUPT)
        history_violation(checker->history, FOUND_CHECKSUM,
                          "node %u reports that table %u of shard %u differs from the primary's",
                          header->from_node, sent->compared.table_id, header->shard);
}

void checker_observe(void *context, uint16_t node, const struct message *message,
                     const struct effects *effects) {
    struct checker *checker = context;
    if (node >= NODE_SQL_FIRST) return;
    for (uint32_t i = 0; i < effects->count; i++)
        if (effects->list[i].kind == EFFECT_STOP && !is_planned(effects->list[i].stop_kind))
            check_stop(checker, node, effects->list[i].stop_reason);
    if (node < NODE_STORAGE_FIRST) return;
    if (message != NULL) count_xa_commit(checker, message);
    for (uint32_t i = 0; i < effects->count; i++) {
        check_size(checker, node, &effects->list[i]);
        if (effects->list[i].kind == EFFECT_LOG)
            check_log(checker, node, effects->list[i].log.text);
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        const struct message_header *header = &sent->header;
        count_message(checker, sent);
        check_disks_and_checksums(checker, sent);
        bool is_of_shard = header->shard != 0 && header->shard < CHECKER_SHARDS_MAX;
        if (!is_of_shard || header->from_incarnation == 0) continue;
        bool is_own = header->kind == MESSAGE_APPEND || header->kind == MESSAGE_CONFIRM ||
                      header->kind == MESSAGE_ROWS || header->kind == MESSAGE_WRITTEN ||
                      header->kind == MESSAGE_PREPARED;
        if (!is_own) continue;
        uint32_t *term = &terms_of(checker, header)[header->shard];
        check_answer(checker, message, sent, MAX(*term, header->term));
        *term = MAX(*term, header->term);
        if (header->kind == MESSAGE_APPEND) check_leader(checker, header);
    }
}

/* An idle replica may keep at most this many bytes of old row versions, because no snapshot needs
 * them (V1). */
#define GARBAGE_BYTES_MAX ((uint64_t)16 << 10)

void checker_check_idle(struct checker *checker, const struct inspect_shard *replica) {
    if (!replica->is_whole) return;
    bool holds = replica->transaction_count > 0 || replica->lock_count > 0;
    if (replica->is_primary && holds) {
        history_violation(checker->history, FOUND_REST,
                          "idle shard %u still has %lu transactions and %lu locks", replica->shard,
                          (unsigned long)replica->transaction_count,
                          (unsigned long)replica->lock_count);
    }
    if (replica->garbage_bytes > GARBAGE_BYTES_MAX) {
        history_violation(checker->history, FOUND_MEMORY,
                          "idle shard %u keeps %lu bytes of old row versions", replica->shard,
                          (unsigned long)replica->garbage_bytes);
    }
    if (replica->dropped_bytes > 0) {
        history_violation(checker->history, FOUND_MEMORY,
                          "idle shard %u keeps %lu bytes of dropped columns", replica->shard,
                          (unsigned long)replica->dropped_bytes);
    }
    if (replica->schema_work_count > 0) {
        history_violation(checker->history, FOUND_REST,
                          "shard %u has %u dropped tables or backfills left", replica->shard,
                          replica->schema_work_count);
    }
}

void checker_check_contents(struct checker *checker, const struct inspect_shard *replica,
                            const struct inspect_contents *contents, struct checker_digest *seen) {
    uint64_t found = contents->found_part_count;
    if (contents->part_count != found || contents->named_part_count != found) {
        history_violation(checker->history, FOUND_REST,
                          "shard %u stores %lu parts of long values; rows refer to %lu, %lu found",
                          replica->shard, (unsigned long)contents->part_count,
                          (unsigned long)contents->named_part_count, (unsigned long)found);
    }
    if (seen->applied == 0) *seen = (struct checker_digest){replica->applied, contents->digest};
    if (seen->applied == replica->applied && seen->digest != contents->digest) {
        history_violation(checker->history, FOUND_REPLICAS,
                          "replicas of shard %u differ at position %lu", replica->shard,
                          (unsigned long)replica->applied);
    }
}
