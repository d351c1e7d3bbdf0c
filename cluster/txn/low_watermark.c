/* low_watermark.c: tells the shards which transaction outcomes they may forget (X5).
 *
 * The daemon sends LOW_WATERMARK to every shard within REPORT_US after a transaction has finished.
 * The message is not acknowledged. Each report supersedes the previous ones, so a lost report only
 * makes a shard keep some outcomes for longer.
 */
#include "cluster/txn/low_watermark.h"

#include "cluster/cluster_private.h"

#define REPORT_US 100000

void low_watermark_open(struct watermark_tracker *low_watermark) {
    *low_watermark = (struct watermark_tracker){.next_number = 1, .report_at_us = UINT64_MAX};
    list_open(&low_watermark->open);
}

uint64_t low_watermark_add(struct cluster *cluster, struct watermark_entry *link) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    link->number = low_watermark->next_number++;
    list_push_last(&low_watermark->open, &link->link);
    low_watermark->open_count++;
    return link->number;
}

void low_watermark_move(struct watermark_entry *from, struct watermark_entry *to) {
    to->number = from->number;
    list_insert_after(&from->link, &to->link);
    list_remove(&from->link);
}

void low_watermark_remove(struct cluster *cluster, struct watermark_entry *link) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    CHECK(low_watermark->open_count > 0);
    list_remove(&link->link);
    low_watermark->open_count--;
    if (low_watermark->report_at_us != UINT64_MAX) return;
    low_watermark->report_at_us = cluster->now_us + REPORT_US;
    effects_deadline(cluster->out, low_watermark->report_at_us);
}

static void low_watermark_report(struct cluster *cluster) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    low_watermark->report_at_us = UINT64_MAX;
    const struct cluster_configuration *configuration = cluster->route.configuration;
    if (configuration == NULL || cluster->incarnation == 0) return;
    struct buffer exceptions = buffer_of(cluster->out->arena);
    buffer_reserve(&exceptions, 8 * (size_t)low_watermark->open_count + 8);
    LIST_EACH(link, &low_watermark->open)
    pack_u64(&exceptions, CONTAINER_OF(link, struct watermark_entry, link)->number);
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct route_shard *shard = &cluster->route.shards[i];
        if (!shard->is_reachable) continue;
        struct message *message = cluster_message_to_shard(cluster, MESSAGE_LOW_WATERMARK, shard);
        message->low_watermark = (struct low_watermark){
            cluster->incarnation, low_watermark->next_number, buffer_slice(&exceptions)};
    }
}

void low_watermark_on_deadline(struct cluster *cluster) {
    if (cluster->low_watermark.report_at_us <= cluster->now_us) low_watermark_report(cluster);
}

void low_watermark_on_configuration(struct cluster *cluster) {
    struct watermark_tracker *low_watermark = &cluster->low_watermark;
    if (low_watermark->next_number == 1 || low_watermark->report_at_us != UINT64_MAX) return;
    low_watermark->report_at_us = cluster->now_us + REPORT_US;
}
