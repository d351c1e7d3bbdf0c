/* blocker.c: lists the transactions and snapshots for which a bucket move or shard removal waits.
 *
 * Any account can keep a transaction open, so an operator must be able to find it. A shard knows
 * only its number. The `tessera` tool passes the list to the SQL daemons, which know the sessions.
 *
 *   (BLOCKER-1) A move lists nothing until it has stalled, because ordinary transactions are always
 *       in its way for a moment.
 *   (BLOCKER-2) The list has the oldest transactions. Others appear when those have ended.
 */
#include "storage/move/private.h"

#include "row/format/branch_name.h"
#include "row/json/json_build.h"
#include "storage/txn/branch.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/inherited_range.h"

#define STALL_US 1000000

enum { LISTED_MAX = 16 };

/* Returns whether `obstacle` has blocked the move for long enough to be reported (BLOCKER-1). */
static bool export_is_stalled_by(const struct shard *shard, enum move_obstacle obstacle) {
    const struct move_export *export = &shard->move->export;
    return export->machine.state >= EXPORT_AGING && export->obstacle == obstacle &&
           shard->store->now_us >= export->advanced_us + STALL_US;
}

static struct json_builder id_describe(struct writer_id id, struct arena *arena) {
    struct json_builder json = json_build_object(arena);
    json_add_number(&json, "incarnation", id.incarnation);
    json_add_number(&json, "transaction", id.txn_number);
    return json;
}

/* Returns "user@host". The shard has the two parts with a NUL between them. */
static struct slice owner_text(struct slice owner, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (size_t i = 0; i < owner.size; i++)
        buffer_append(&text, owner.data[i] == 0 ? SLICE_LITERAL("@") : slice_of(owner.data + i, 1));
    return buffer_slice(&text);
}

static void txn_describe(const struct shard_txn *txn, struct json_builder *list) {
    struct json_builder json = id_describe(txn->id, list->arena);
    if (transaction_is_branch(txn) && txn->machine.state == TXN_PREPARED) {
        json_add_slice(&json, "xid", branch_name_text(txn->branch, list->arena));
        json_add_slice(&json, "account", owner_text(txn->branch_owner, list->arena));
    }
    json_add(list, NULL, &json.value);
}

/* Lists the transactions that block the move of the `stalled` buckets, or the shard's removal. */
static void txns_describe(const struct shard *shard, const struct bucket_set *stalled,
                          struct json_builder *list) {
    const bool is_stalled = !bucket_set_is_empty(stalled);
    if (!is_stalled && !shard->configured.is_retiring) return;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (json_array_length(&list->value) == LISTED_MAX) return;
        if (txn->machine.state == TXN_STAMPING) continue;
        if (!is_stalled || bucket_use_has_any(txn, stalled) ||
            inherited_range_is_oversized(shard, txn))
            txn_describe(txn, list);
    }
}

void blocker_describe(const struct shard *shard, struct json_builder *json) {
    if (!shard_is_primary(shard)) return;
    const struct move_export *export = &shard->move->export;
    if (export_is_stalled_by(shard, MOVE_OBSTACLE_SNAPSHOT))
        json_add_number(json, "blocking_snapshots_below", export->history_start);
    struct bucket_set stalled = {0};
    if (export_is_stalled_by(shard, MOVE_OBSTACLE_TRANSACTION)) stalled = export->remaining;
    struct json_builder list = json_build_array(json->arena);
    txns_describe(shard, &stalled, &list);
    struct writer_id owners[LISTED_MAX];
    const uint32_t owner_count = inherited_range_blockers(shard, &stalled, owners, LISTED_MAX);
    for (uint32_t i = 0; i < owner_count; i++) {
        const struct json_builder owner = id_describe(owners[i], json->arena);
        json_add(&list, NULL, &owner.value);
    }
    if (json_array_length(&list.value) > 0) json_add(json, "blocking_transactions", &list.value);
}
