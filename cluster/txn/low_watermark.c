/* low_watermark.c: tells the shards which transaction outcomes they may forget (X5, N6).
 *
 *     a transaction finishes --> its shards join the queue --every REPORT_US--> LOW_WATERMARK
 *
 * A watermark costs its shard a replicated log record. If every daemon sent one to every shard in
 * each period, that work would grow with the square of the cluster.
 *
 *   (LOW-WATERMARK-2) A shard is queued when a transaction that has used it finishes. The message
 *       is not acknowledged, so the shard is queued again if it may have missed the last one. That
 *       is so after a refusal, a new term, or a new connection to its primary.
 *   (LOW-WATERMARK-3) A report goes to the first REPORT_SHARDS shards of the queue, and to each
 *       shard in which URGENT_COUNT transactions have finished. The first number bounds the
 *       periodic work, and the second the outcomes that a shard keeps because of that bound.
 */
#include "cluster/txn/low_watermark.h"

#include "cluster/cluster_private.h"

#define REPORT_US 100000

enum { REPORT_SHARDS = 8, URGENT_COUNT = 256 };

/* A shard that this daemon has used. */
struct watermark_shard {
    struct list_link known, queued;
    uint16_t shard;
    uint16_t told_node; /* The receiver and the term of the last report, or 0 if it was not sent. */
    uint32_t told_term;
    uint64_t finished_count; /* The transactions that have finished since that report. */
};

void low_watermark_open(struct watermark_tracker *low_watermark, struct chunk_source *source) {
    *low_watermark = (struct watermark_tracker){.next_number = 1, .report_at_us = UINT64_MAX};
    list_open(&low_watermark->open);
    list_open(&low_watermark->known);
    list_open(&low_watermark->queue);
    map_open(&low_watermark->by_shard, source);
    pool_open(&low_watermark->shards, source, sizeof(struct watermark_shard), UINT16_MAX + 1);
}

void low_watermark_close(struct watermark_tracker *low_watermark) {
    map_close(&low_watermark->by_shard);
    pool_abandon(&low_watermark->shards);
}

/* ---- the queue of shards (LOW-WATERMARK-2) ---- */

static void shard_enqueue(struct cluster *cluster, struct watermark_shard *shard) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    if (!list_holds(&shard->queued)) list_push_last(&low_watermark->queue, &shard->queued);
    if (low_watermark->report_at_us != UINT64_MAX) return;
    low_watermark->report_at_us = cluster->now_us + REPORT_US;
    effects_deadline(cluster->out, low_watermark->report_at_us);
}

void low_watermark_note_shard(struct cluster *cluster, uint16_t id) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    struct watermark_shard *shard = map_find(&low_watermark->by_shard, id);
    if (shard == NULL) {
        shard = pool_take(&low_watermark->shards);
        shard->shard = id;
        map_put(&low_watermark->by_shard, id, shard);
        list_push_last(&low_watermark->known, &shard->known);
    }
    shard->finished_count++;
    shard_enqueue(cluster, shard);
}

static void shard_forget(struct watermark_tracker *low_watermark, struct watermark_shard *shard) {
    if (list_holds(&shard->queued)) list_remove(&shard->queued);
    list_remove(&shard->known);
    map_remove(&low_watermark->by_shard, shard->shard);
    pool_give(&low_watermark->shards, shard);
}

void low_watermark_on_change(struct cluster *cluster, uint16_t connected_node) {
    LIST_EACH(link, &cluster->low_watermark.known) {
        struct watermark_shard *shard = CONTAINER_OF(link, struct watermark_shard, known);
        const struct route_shard *route = route_shard_find(&cluster->route, shard->shard);
        if (route == NULL)
            shard_forget(&cluster->low_watermark, shard); /* The shard is retired. */
        else if (route->is_reachable &&
                 (route->term != shard->told_term || shard->told_node == connected_node))
            shard_enqueue(cluster, shard);
    }
}

void low_watermark_on_refusal(struct cluster *cluster, uint16_t id) {
    struct watermark_shard *shard = map_find(&cluster->low_watermark.by_shard, id);
    if (shard != NULL) shard_enqueue(cluster, shard);
}

/* ---- unfinished transactions (LOW-WATERMARK-1) ---- */

uint64_t low_watermark_add(struct cluster *cluster, struct watermark_entry *link) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    link->number = low_watermark->next_number++;
    link->has_dropped_shard = false;
    list_push_last(&low_watermark->open, &link->link);
    low_watermark->open_count++;
    return link->number;
}

void low_watermark_move(struct watermark_entry *from, struct watermark_entry *to) {
    to->number = from->number;
    to->has_dropped_shard = from->has_dropped_shard;
    list_insert_after(&from->link, &to->link);
    list_remove(&from->link);
}

void low_watermark_remove(struct cluster *cluster, struct watermark_entry *link) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    CHECK(low_watermark->open_count > 0);
    list_remove(&link->link);
    low_watermark->open_count--;
    for (uint32_t i = 0; link->has_dropped_shard && i < cluster->route.configuration->shard_count;
         i++)
        low_watermark_note_shard(cluster, cluster->route.shards[i].shard);
}

/* ---- reports (LOW-WATERMARK-3) ---- */

/* Takes a shard out of the queue, and returns whether the report could be sent to it. */
static bool shard_tell(struct cluster *cluster, struct watermark_shard *shard,
                       const struct low_watermark *report) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard->shard);
    list_remove(&shard->queued);
    shard->finished_count = 0;
    bool is_reachable = route != NULL && route->is_reachable;
    shard->told_node = is_reachable ? route->node : 0;
    shard->told_term = is_reachable ? route->term : 0;
    if (is_reachable)
        cluster_message_to_shard(cluster, MESSAGE_LOW_WATERMARK, route)->low_watermark = *report;
    return is_reachable;
}

static void low_watermark_report(struct cluster *cluster) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    low_watermark->report_at_us = cluster->now_us + REPORT_US;
    if (cluster->incarnation == 0) return;
    struct buffer exceptions = buffer_of(cluster->out->arena);
    buffer_reserve(&exceptions, 8 * (size_t)low_watermark->open_count + 8);
    LIST_EACH(link, &low_watermark->open)
    pack_u64(&exceptions, CONTAINER_OF(link, struct watermark_entry, link)->number);
    const struct low_watermark report = {cluster->incarnation, low_watermark->next_number,
                                         buffer_slice(&exceptions)};
    uint32_t sent_count = 0;
    LIST_EACH(link, &low_watermark->queue) {
        struct watermark_shard *shard = CONTAINER_OF(link, struct watermark_shard, queued);
        if (sent_count < REPORT_SHARDS || shard->finished_count >= URGENT_COUNT)
            sent_count += shard_tell(cluster, shard, &report);
    }
    if (list_is_empty(&low_watermark->queue)) low_watermark->report_at_us = UINT64_MAX;
}

void low_watermark_on_deadline(struct cluster *cluster) {
    if (cluster->low_watermark.report_at_us <= cluster->now_us) low_watermark_report(cluster);
}
