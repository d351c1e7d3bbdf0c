/* news.c: writes log lines for the controller's decisions about nodes and shards.
 *
 * A decision is logged after the store has committed it and before it is applied. At that moment,
 * both the old placement and the new one are in memory and can be compared.
 */
#include "meta/controller_private.h"

struct news {
    struct controller *controller;
    const struct placement *before, *after;
};

static struct buffer news_begin(const struct news *news) {
    return buffer_of(news->controller->out->arena);
}
static void news_end(const struct news *news, enum log_level level, const struct buffer *text) {
    effects_log(news->controller->out, level, buffer_slice(text));
}

static void append_node(const struct news *news, uint16_t number, struct buffer *text) {
    const struct meta_node *node = placement_node(news->after, number);
    if (node == NULL || node->name.size == 0)
        buffer_printf(text, "node %u", number);
    else
        buffer_append(text, node->name);
}

static void tell_node(const struct news *news, const struct meta_node *node) {
    const struct meta_node *before = placement_node(news->before, node->node);
    bool is_new = before == NULL || before->incarnation != node->incarnation;
    if (!is_new && before->is_live == node->is_live) return;
    struct buffer text = news_begin(news);
    append_node(news, node->node, &text);
    if (is_new)
        buffer_printf(&text, " has registered as incarnation %u", node->incarnation);
    else if (node->is_live)
        buffer_printf(&text, " is reachable again");
    else
        buffer_printf(&text, " is declared dead: %s", member_evidence(news->controller, node));
    news_end(news, is_new || node->is_live ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, &text);
}

static bool is_same_shard(const struct configuration_shard *a,
                          const struct configuration_shard *b) {
    if (a->term != b->term || a->primary != b->primary || a->durability != b->durability)
        return false;
    if (a->replica_count != b->replica_count) return false;
    for (uint32_t i = 0; i < a->replica_count; i++)
        if (a->replicas[i].node != b->replicas[i].node) return false;
    return true;
}

static void tell_shard(const struct news *news, const struct configuration_shard *shard) {
    const struct configuration_shard *before = placement_shard(news->before, shard->shard);
    if (before != NULL && is_same_shard(before, shard)) return;
    struct buffer text = news_begin(news);
    buffer_printf(&text, "shard %u, term %u: ", shard->shard, shard->term);
    buffer_printf(&text, shard->primary == 0 ? "there is no primary" : "the primary is ");
    if (shard->primary != 0) append_node(news, shard->primary, &text);
    if (shard->replica_count > 0) buffer_printf(&text, ", in sync:");
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        buffer_append_byte(&text, ' ');
        append_node(news, shard->replicas[i].node, &text);
    }
    bool is_degraded =
        before != NULL && (shard->primary == 0 || shard->replica_count < before->replica_count);
    news_end(news, is_degraded ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, &text);
}

static uint32_t live_on_host(const struct placement *placement, struct slice host) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        count += node->role == ROLE_STORAGE && node->is_live && slice_equal(node->host, host);
    }
    return count;
}

/* Logs that a host is down, if `node` is its last storage node and has just died along with all
 * others. Nothing is logged for a host without a name. */
static void tell_host(const struct news *news, const struct meta_node *node) {
    const struct meta_node *before = placement_node(news->before, node->node);
    bool has_died = node->role == ROLE_STORAGE && !node->is_live && before != NULL &&
                    before->is_live && node->host.size > 0;
    if (!has_died || live_on_host(news->after, node->host) > 0) return;
    for (const struct meta_node *next = node + 1;
         next < news->after->nodes + news->after->node_count; next++)
        if (next->role == ROLE_STORAGE && slice_equal(next->host, node->host)) return;
    struct buffer text = news_begin(news);
    buffer_printf(&text, "host %.*s is down: its last %u storage nodes are declared dead",
                  (int)node->host.size, (const char *)node->host.data,
                  live_on_host(news->before, node->host));
    news_end(news, LOG_LEVEL_WARNING, &text);
}

void news_tell(struct controller *controller, const struct decision *decision) {
    if (!decision->is_placement_changed) return;
    const struct news news = {controller, &controller->state.placement, &decision->draft};
    for (uint32_t i = 0; i < news.after->node_count; i++) tell_node(&news, &news.after->nodes[i]);
    for (uint32_t i = 0; i < news.after->node_count; i++) tell_host(&news, &news.after->nodes[i]);
    for (uint32_t i = 0; i < news.after->shard_count; i++)
        tell_shard(&news, &news.after->shards[i]);
}
