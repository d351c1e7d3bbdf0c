/* branch.c: XA branches, whose outcome an external transaction manager decides (X13).
 *
 *     XA START     txn_enter_branch       BRANCH to the branch's first shard
 *     XA PREPARE   txn_prepare            PREPARE to all participants (committer.c)
 *     XA RECOVER   cluster_branches       BRANCHES to all shards
 *     XA COMMIT,   cluster_branch_decide  DECIDE to the first shard,
 *     XA ROLLBACK                         then COMPLETE to the other participants
 *
 * A hash of the branch's name selects a bucket. Its owner is the branch's first shard, which
 * records the outcome, and the bucket does not move until the branch has ended (E3a). Two
 * transactions with the same name therefore collide in that shard. A search by name starts there
 * and goes on in all other shards, because this daemon's bucket map may be out of date. Any
 * SQL daemon can decide a branch, even one that has never seen it.
 */
#include "cluster/cluster_private.h"
#include "cluster/rpc/refusal.h"
#include "cluster/transaction.h"
#include "cluster/txn/committer.h"
#include "cluster/txn/reroute.h"
#include "cluster/xa.h"
#include "row/format/branch_name.h"

#define RETRY_US        20000
#define TABLES_WAIT_MS  1000
#define AT_ONCE_WAIT_MS 1000

/* Returns the shard that records the outcome of a new XA branch that locks this name. */
static uint16_t shard_of_name(const struct cluster *cluster, struct slice name) {
    const struct route *route = &cluster->route;
    const struct route_map *map = route->maps[MAP_DEFAULT];
    return map->shards[map->place_of_bucket[key_bucket(name)]];
}

static enum status enter_once(struct txn *txn, struct rpc *rpc, struct slice name) {
    struct cluster *cluster = txn->cluster;
    struct txn_shard *entry;
    if (cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    txn->branch_shard = shard_of_name(cluster, name);
    const uint32_t version = route_map_version(cluster->route.maps[MAP_DEFAULT], txn->branch_shard);
    enum status status = txn_shard_touch(txn, txn->branch_shard, &entry);
    if (status != STATUS_OK) return status;
    struct message *message =
        claim_rpc(cluster, entry->claim, rpc, MESSAGE_BRANCH, txn->branch_shard);
    message->header.map_version = version;
    message->branch = (struct branch){.incarnation = txn->incarnation,
                                      .txn_number = txn->watermark_entry.number,
                                      .request_number = entry->request_count,
                                      .statement_number = txn->statement_first,
                                      .name = arena_copy(cluster->out->arena, name)};
    claim_keep(entry->claim, message);
    status = rpc_wait(cluster, rpc);
    if (status != STATUS_CANCELLED) status = txn_request_status(txn, rpc);
    if (status == STATUS_OLD_MAP) txn_note_moved(txn, rpc);
    entry = txn_shard_find(txn, txn->branch_shard);
    if (entry != NULL && (status == STATUS_OK || refusal_is_taken(status)))
        entry->is_answered = true;
    return status;
}

enum status txn_enter_branch(struct txn *txn, struct slice name) {
    CHECK(txn->shard_count == 0 && name.size > 0 && name.size <= BRANCH_NAME_BYTES_MAX);
    uint64_t since_us = 0;
    struct reroute reroute = {0};
    const struct slice locked = branch_name_identity(name, &txn->txn_arena);
    txn_begin_statement(txn);
    for (;;) {
        struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = txn->waiter, .shard = 0};
        enum status status = enter_once(txn, &rpc, locked);
        if (status == STATUS_OK) break;
        /* If no request was sent, only a new route could help. */
        if (rpc.shard == 0 && status != STATUS_OLD_MAP) return status;
        const struct txn_refusal refusal = {&rpc, status, true};
        status = status == STATUS_OLD_MAP ? txn_await_route(txn, &reroute)
                                          : txn_on_refusal(txn, &refusal, &since_us);
        if (status != STATUS_OK) return status;
    }
    if (txn->branch.size == 0) txn->branch = arena_copy(&txn->txn_arena, name);
    return STATUS_OK;
}

/* ---- listing prepared branches ---- */

struct branch_question {
    struct cluster *cluster;
    struct waiter *waiter;
    struct slice name;
    struct arena *arena; /* Receives the replies. */
};

/* Returns false for a shard that has retired (REROUTE-3), or is so new that it never had a
 * bucket. */
static bool shard_may_have_branches(const struct cluster *cluster, uint16_t shard) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    return route != NULL && !route->configured->is_loading;
}

/* Fetches one shard's list of prepared branches. It retries for up to REQUEST_TIMEOUT_US. */
static enum status list_of_shard(const struct branch_question *question, uint16_t shard,
                                 struct slice *list_out) {
    struct cluster *cluster = question->cluster;
    uint64_t until_us = cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    *list_out = SLICE_EMPTY;
    for (;;) {
        if (!shard_may_have_branches(cluster, shard)) return STATUS_OK;
        struct rpc rpc = {
            .owner = RPC_OF_FIBER, .waiter = question->waiter, .arena = question->arena};
        struct message *message = rpc_to_shard(cluster, &rpc, MESSAGE_BRANCHES, shard);
        message->branches = (struct branches){arena_copy(cluster->out->arena, question->name)};
        enum status status = rpc_wait(cluster, &rpc);
        if (status == STATUS_OK) status = rpc_status(&rpc);
        if (status == STATUS_OK) *list_out = rpc.answer.branch_list.list;
        if (status == STATUS_OK || status == STATUS_CANCELLED) return status;
        if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
        status = cluster_wait_change(cluster, question->waiter, WAIT_FAILOVER,
                                     cluster->now_us + RETRY_US);
        if (status != STATUS_OK) return status;
    }
}

/* Decodes a BRANCH_LIST and appends its entries to `branches` as struct prepared_branch. */
static void branches_add(struct buffer *branches, uint16_t shard, struct slice list) {
    struct reader reader = reader_of(list);
    while (reader_left(&reader) > 0) {
        struct prepared_branch branch = {
            .incarnation = reader_u32(&reader), .txn_number = reader_u64(&reader), .shard = shard};
        uint8_t size = reader_u8(&reader);
        branch.name = reader_take(&reader, size);
        uint16_t participants_size = reader_u16(&reader);
        branch.participants = reader_take(&reader, participants_size);
        uint16_t owner_size = reader_u16(&reader);
        branch.owner = reader_take(&reader, owner_size);
        if (reader.failed) return;
        buffer_append(branches, slice_of(&branch, sizeof branch));
    }
}

static struct prepared_branches branches_of(const struct buffer *branches) {
    return (struct prepared_branches){(struct prepared_branch *)branches->data,
                                      (uint32_t)(branches->size / sizeof(struct prepared_branch))};
}

enum status cluster_branches(struct cluster *cluster, struct waiter *waiter, struct slice name,
                             struct arena *arena, struct prepared_branches *list_out) {
    const struct branch_question question = {cluster, waiter, name, arena};
    struct buffer branches = buffer_of(arena);
    *list_out = (struct prepared_branches){0};
    if (cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    uint32_t count = cluster->route.configuration->shard_count;
    /* Copy the ids, because shards come and go while the fiber waits. */
    uint16_t *shards = arena_array(arena, uint16_t, count);
    const uint16_t likely =
        name.size > 0 ? shard_of_name(cluster, branch_name_identity(name, arena)) : 0;
    uint32_t first = 0;
    for (uint32_t i = 0; i < count; i++) {
        shards[i] = cluster->route.shards[i].shard;
        if (shards[i] == likely) first = i;
    }
    bool is_found = false;
    for (uint32_t i = 0; i < count && !is_found; i++) {
        struct slice list;
        uint16_t shard = shards[(first + i) % count];
        enum status status = list_of_shard(&question, shard, &list);
        if (status != STATUS_OK) return status;
        branches_add(&branches, shard, list);
        is_found = name.size > 0 && branches.size > 0;
    }
    *list_out = branches_of(&branches);
    return STATUS_OK;
}

enum status cluster_branches_at_once(struct cluster *cluster, struct waiter *waiter,
                                     struct arena *arena, struct prepared_branches *list_out) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t count = configuration == NULL ? 0 : configuration->shard_count;
    struct rpc *rpcs = arena_array(arena, struct rpc, count);
    for (uint32_t i = 0; i < count; i++) {
        rpcs[i] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        rpc_to_shard(cluster, &rpcs[i], MESSAGE_BRANCHES, cluster->route.shards[i].shard)
            ->branches = (struct branches){SLICE_EMPTY};
    }
    struct buffer branches = buffer_of(arena);
    enum status status = rpc_wait_all(rpcs, count, waiter, AT_ONCE_WAIT_MS);
    for (uint32_t i = 0; i < count; i++) {
        if (rpcs[i].state == RPC_ANSWERED && rpc_status(&rpcs[i]) == STATUS_OK)
            branches_add(&branches, rpcs[i].shard, rpcs[i].answer.branch_list.list);
        rpc_forget(cluster, &rpcs[i]);
    }
    *list_out = branches_of(&branches);
    return status;
}

/* ---- the tables that prepared branches use ---- */

static void tables_add(struct buffer *tables, struct slice list) {
    struct reader reader = reader_of(list);
    while (reader_left(&reader) > 0) {
        struct branch_table table;
        table.incarnation = reader_u32(&reader);
        table.txn_number = reader_u64(&reader);
        table.table_id = reader_u32(&reader);
        if (reader.failed) return;
        buffer_append(tables, slice_of(&table, sizeof table));
    }
}

enum status cluster_branch_tables(struct cluster *cluster, struct waiter *waiter,
                                  enum table_users users, struct arena *arena,
                                  struct branch_table_list *list_out) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t count = configuration->shard_count;
    struct rpc *rpcs = arena_array(arena, struct rpc, count);
    for (uint32_t i = 0; i < count; i++) {
        rpcs[i] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        struct message *message =
            rpc_to_shard(cluster, &rpcs[i], MESSAGE_BRANCH_TABLES, cluster->route.shards[i].shard);
        message->branch_tables.revision = configuration->revision;
        message->branch_tables.lists_stamping = users == USERS_STAMPING_TOO;
    }
    struct buffer tables = buffer_of(arena);
    enum status status = rpc_wait_all(rpcs, count, waiter, TABLES_WAIT_MS);
    for (uint32_t i = 0; i < count; i++) {
        if (rpcs[i].state == RPC_ANSWERED && rpc_status(&rpcs[i]) == STATUS_OK)
            tables_add(&tables, rpcs[i].answer.branch_list.list);
        else if ((status == STATUS_OK || status == STATUS_BUSY) &&
                 shard_may_have_branches(cluster, rpcs[i].shard))
            status = reach_has_timed_out(cluster, rpcs[i].shard) ? STATUS_UNAVAILABLE : STATUS_BUSY;
        rpc_forget(cluster, &rpcs[i]);
    }
    *list_out = (struct branch_table_list){(struct branch_table *)tables.data,
                                           (uint32_t)(tables.size / sizeof(struct branch_table))};
    return status;
}

/* ---- XA COMMIT and XA ROLLBACK ---- */

static enum status decided_status(const struct rpc *rpc, enum branch_decision decision) {
    bool is_committed = rpc->answer.done.timestamp != 0;
    if (decision == BRANCH_COMMIT) return is_committed ? STATUS_OK : STATUS_ABORTED;
    return is_committed ? STATUS_NOT_FOUND : STATUS_OK;
}

/* Makes sure that the XA branch gets a commit timestamp above every snapshot that was taken before
 * XA COMMIT (T4). Taking a snapshot now raises the daemon's largest seen timestamp above all of
 * them, and the DECIDE message carries that timestamp as a lower bound. With a binlog, it is also
 * above all earlier commits (S1). */
static enum status branch_raise_floor(struct cluster *cluster, struct waiter *waiter) {
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ};
    struct txn *txn = txn_open(cluster, waiter, &options);
    txn->pending_snapshot.wants_floor = true;
    enum status status = txn_take_snapshot(txn);
    uint64_t floor;
    txn_rollback(txn, &floor);
    return status;
}

/* Sends DECIDE, which commits or rolls back an XA branch, to the shard that records the branch's
 * outcome, and repeats it until it is answered. Once an earlier DECIDE may have been executed,
 * NOT_FOUND becomes UNKNOWN_OUTCOME, because the shard may have ended the branch and then forgotten
 * it. */
static enum status decide_in_first(struct cluster *cluster, struct rpc *rpc, uint16_t shard,
                                   const struct decide *decide) {
    uint64_t until_us = cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    bool is_in_doubt = false;
    for (;;) {
        rpc_to_shard(cluster, rpc, MESSAGE_DECIDE, shard)->decide = *decide;
        bool is_sent = rpc->state == RPC_SENT;
        enum status status = rpc_wait(cluster, rpc);
        if (status == STATUS_OK) status = rpc_status(rpc);
        if (status == STATUS_OK) return status;
        if (status == STATUS_NOT_FOUND) return is_in_doubt ? STATUS_UNKNOWN_OUTCOME : status;
        is_in_doubt |= is_sent;
        if (status != STATUS_CANCELLED)
            status = cluster->now_us >= until_us
                         ? STATUS_UNAVAILABLE
                         : cluster_wait_change(cluster, rpc->waiter, WAIT_RETRY,
                                               cluster->now_us + RETRY_US);
        if (status != STATUS_OK) return is_in_doubt ? STATUS_UNKNOWN_OUTCOME : status;
    }
}

/* Returns whether a shard needs no further COMPLETE message with the XA branch's outcome. The reply
 * WRONG_ORDER means that it is already releasing the locks, or was never prepared. */
static bool complete_is_acknowledged(const struct rpc *rpc) {
    if (rpc->state != RPC_ANSWERED) return false;
    return rpc_status(rpc) == STATUS_OK || rpc_status(rpc) == STATUS_WRONG_ORDER;
}

/* Sends an XA branch's outcome to all its shards except the one that recorded it, and waits for
 * them. The client then finds the rows unlocked, even if the recording shard cannot reach the
 * others. A shard that this daemon cannot reach keeps asking the recording shard for the outcome.
 */
static void complete_in_others(struct cluster *cluster, struct waiter *waiter,
                               const struct prepared_branch *branch, uint64_t timestamp) {
    uint64_t until_us = cluster->now_us + BRANCH_COMPLETE_TIMEOUT_US;
    uint32_t count = (uint32_t)(branch->participants.size / sizeof(uint16_t));
    struct call_arena *call = call_arena_take(cluster);
    struct rpc *rpcs = arena_array(&call->arena, struct rpc, count + 1);
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint16_t shard = load_le16(branch->participants.data + i * sizeof(uint16_t));
        if (shard != branch->shard)
            rpcs[left++] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter, .shard = shard};
    }
    while (left > 0 && cluster->now_us < until_us) {
        for (uint32_t i = 0; i < left; i++)
            rpc_to_shard(cluster, &rpcs[i], MESSAGE_COMPLETE, rpcs[i].shard)->complete =
                (struct complete){branch->incarnation, branch->txn_number, timestamp};
        count = left;
        left = 0;
        for (uint32_t i = 0; i < count; i++) {
            bool is_answered = rpc_wait_until(cluster, &rpcs[i], until_us) == STATUS_OK;
            if (!is_answered || !complete_is_acknowledged(&rpcs[i])) rpcs[left++] = rpcs[i];
        }
        if (left > 0 && cluster_wait_change(cluster, waiter, WAIT_RETRY,
                                            cluster->now_us + RETRY_US) != STATUS_OK)
            break;
    }
    call_arena_give(cluster, call);
}

enum status cluster_branch_decide(struct cluster *cluster, struct waiter *waiter,
                                  const struct prepared_branch *branch,
                                  enum branch_decision decision) {
    struct decide decide = {branch->incarnation, branch->txn_number, decision == BRANCH_COMMIT};
    struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = waiter};
    enum status status = decide.is_commit ? branch_raise_floor(cluster, waiter) : STATUS_OK;
    if (status == STATUS_OK) status = decide_in_first(cluster, &rpc, branch->shard, &decide);
    if (status != STATUS_OK) return status;
    cluster->timestamp_seen = MAX(cluster->timestamp_seen, rpc.answer.done.timestamp);
    complete_in_others(cluster, waiter, branch, rpc.answer.done.timestamp);
    committers_on_decided(cluster, branch->incarnation, branch->txn_number);
    return decided_status(&rpc, decision);
}
