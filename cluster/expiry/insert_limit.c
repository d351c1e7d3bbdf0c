/* insert_limit.c: delays the writers of a table whose purge cannot keep up (X17).
 *
 * The limit is a leaky bucket. Each batch of rows joins the table's queue, which drains at the
 * limit's rate, and waits until the rows before it have left. Writers are thus served in the order
 * of their arrival, however many they are, and a load below the limit never waits.
 *
 *   (INSERT-LIMIT-1) A limit lapses unless the purge renews it, and all waits end with it. A purge
 *       that has died or is blocked thus holds up no writer.
 *   (INSERT-LIMIT-2) A new rate applies to the writers that already wait. One slow moment of the
 *       purge would otherwise delay them for as long as it has work.
 */
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"
#include "row/type/temporal.h"

/* Writers may be this far ahead of the limit, so that single rows need no timer each. */
#define BURST_US 10000

static struct active_limit *limit_find(struct cluster *cluster, uint64_t table_id) {
    if (cluster->now_us >= cluster->expiry.limits_until_us) return NULL;
    for (uint32_t i = 0; i < INSERT_LIMITS_MAX; i++) {
        struct active_limit *limit = &cluster->expiry.limits[i];
        if (limit->table_id == table_id && cluster->now_us < limit->until_us) return limit;
    }
    return NULL;
}

/* Starts a limit in the place of the one that lapses first. */
static struct active_limit *limit_add(struct cluster *cluster, uint64_t table_id) {
    struct active_limit *limits = cluster->expiry.limits, *first = limits;
    for (uint32_t i = 1; i < INSERT_LIMITS_MAX; i++)
        if (limits[i].until_us < first->until_us) first = &limits[i];
    *first = (struct active_limit){.table_id = table_id};
    return first;
}

static void limit_drain(struct active_limit *limit, uint64_t now_us) {
    limit->drained +=
        MIN((now_us - limit->drained_us) * limit->rows_per_s, limit->queued - limit->drained);
    limit->drained_us = now_us;
}

/* Returns how long the batch at `place` in the queue must still wait at the present rate. A place
 * beyond the queue is from an earlier limit of the same table. */
static uint64_t limit_wait_us(struct active_limit *limit, uint64_t place, uint64_t now_us) {
    limit_drain(limit, now_us);
    if (place <= limit->drained || place >= limit->queued) return 0;
    return (place - limit->drained) / limit->rows_per_s;
}

void cluster_limit_inserts(struct cluster *cluster, const struct insert_limit *wanted) {
    struct active_limit *limit = limit_find(cluster, wanted->table_id);
    if (limit == NULL) limit = limit_add(cluster, wanted->table_id);
    limit_drain(limit, cluster->now_us);
    limit->rows_per_s = MAX(wanted->rows_per_s, 1u);
    limit->until_us = cluster->now_us + (uint64_t)wanted->duration_ms * 1000;
    cluster->expiry.limits_until_us = MAX(cluster->expiry.limits_until_us, limit->until_us);
}

bool insert_limit_is_active(struct cluster *cluster, const struct table *table) {
    return limit_find(cluster, table->definition->id) != NULL;
}

static bool will_expire(const struct table *table, struct slice row) {
    return !row_is_null(table->layout, row, table->definition->expiry_column);
}

/* Counts the writes that give the purge another row to delete. */
static uint64_t count_new_work(const struct write_spec *spec) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        count += write->kind != ROW_DELETE && will_expire(spec->table, write->row) &&
                 (write->kind == ROW_INSERT || !will_expire(spec->table, write->old_row));
    }
    return count;
}

enum status insert_limit_await(struct txn *txn, const struct write_spec *spec) {
    struct cluster *cluster = txn->cluster;
    const uint64_t table_id = spec->table->definition->id, since_us = cluster->now_us;
    struct active_limit *limit = limit_find(cluster, table_id);
    const uint64_t count = limit == NULL ? 0 : count_new_work(spec);
    if (count == 0) return STATUS_OK;
    limit_drain(limit, since_us);
    const uint64_t place = limit->queued;
    limit->queued += count * US_PER_SECOND;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && limit != NULL) {
        const uint64_t wait_us = limit_wait_us(limit, place, cluster->now_us); /* INSERT-LIMIT-2 */
        if (wait_us <= BURST_US) break;
        status = cluster_wait_change(cluster, txn->waiter, WAIT_THROTTLE,
                                     MIN(cluster->now_us + wait_us, limit->until_us));
        limit = limit_find(cluster, table_id); /* INSERT-LIMIT-1 */
    }
    cluster->expiry.counts.delay_us += cluster->now_us - since_us;
    return status;
}
