/* log_gaps.c: tracks which records each replica may lack, and which ones it has denied. */
#include "sim/cluster/log_gaps.h"

#include "sim/core/disk.h"

#define NOTICE_US                                                                                  \
    1000000 /* A storage node notices within this time that its disk has room again. */

static void allow_gap(struct store_gaps *store, uint16_t shard, uint64_t position) {
    CHECK(shard < SIM_SHARDS_MAX);
    store->kept_from[shard] = MAX(store->kept_from[shard], position + 1);
}

static void on_store_step(struct store_gaps *store, const struct message *message,
                          const struct effects *effects, uint64_t now_us) {
    if (message != NULL && message->header.kind == MESSAGE_COPY)
        allow_gap(store, message->header.shard, message->copy.as_of_position);
    for (uint32_t i = 0; i < effects->count && store->full_us != 0; i++) {
        const struct effect *effect = &effects->list[i];
        if (effect->kind != EFFECT_SEND || effect->message->header.kind != MESSAGE_BEAT) continue;
        struct reader floors = reader_of(effect->message->beat.log_floors);
        while (reader_left(&floors) > 0) {
            const uint16_t shard = reader_u16(&floors);
            allow_gap(store, shard, reader_u64(&floors));
            if (now_us > store->full_us + NOTICE_US) store->full_us = 0;
        }
    }
}

static bool is_denial(const struct message *message) {
    return message != NULL && message->header.kind == MESSAGE_LOG_RECORDS &&
           message->log_records.status == STATUS_NOT_FOUND;
}

static void on_stream_step(const struct log_gaps *gaps, struct stream_gaps *stream,
                           const struct message *message, const struct effects *effects) {
    if (is_denial(message)) {
        const struct message_header *header = &message->header;
        const struct store_gaps *store = &gaps->stores[header->from_node - NODE_STORAGE_FIRST];
        struct watched_fetch *fetch = &stream->fetches[header->shard];
        fetch->is_wrongly_denied |= header->request_id == fetch->request_id &&
                                    store->full_us == 0 &&
                                    fetch->position >= store->kept_from[header->shard];
    }
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        if (sent->header.kind != MESSAGE_LOG_FETCH) continue;
        CHECK(sent->header.shard < SIM_SHARDS_MAX);
        struct watched_fetch *fetch = &stream->fetches[sent->header.shard];
        /* Each round of requests begins at the primary, and only backups get this position. */
        if (sent->log_fetch.durable_position == 0) fetch->is_wrongly_denied = false;
        fetch->request_id = sent->header.request_id;
        fetch->position = sent->log_fetch.position;
        stream->generation = sent->log_fetch.binlog_id;
    }
}

static void note_retirements(struct log_gaps *gaps,
                             const struct cluster_configuration *configuration) {
    bool is_retiring = false;
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        is_retiring |= configuration->shards[i].is_retiring;
    for (uint32_t i = 0; is_retiring && i < configuration->binlog.member_count; i++) {
        const uint16_t node = configuration->binlog.members[i].node;
        const struct configuration_node *member = configuration_node_find(configuration, node);
        if (member == NULL || !member->is_live)
            gaps->streams[node - NODE_STREAM_FIRST].missed_generation =
                configuration->binlog.generation;
    }
}

void log_gaps_observe(struct log_gaps *gaps, struct sim_cluster *sim_cluster, uint16_t node,
                      const struct message *message, const struct effects *effects) {
    const struct sim *sim = sim_cluster_sim(sim_cluster);
    if (node_is_storage(node)) {
        const uint32_t index = node - NODE_STORAGE_FIRST;
        CHECK(index < ARRAY_COUNT(gaps->stores));
        if (sim_disk_room(sim_disk_of(sim, sim_cluster_process_of_store(sim_cluster, index))) !=
            SIM_ROOM)
            gaps->stores[index].full_us = sim_now(sim);
        on_store_step(&gaps->stores[index], message, effects, sim_now(sim));
    } else if (node_is_stream(node)) {
        on_stream_step(gaps, &gaps->streams[node - NODE_STREAM_FIRST], message, effects);
    } else if (sim_cluster_configuration(sim_cluster) != NULL) {
        note_retirements(gaps, sim_cluster_configuration(sim_cluster));
    }
}

bool log_gaps_explain(const struct log_gaps *gaps, const struct sim_cluster *sim_cluster,
                      uint16_t node, const struct message *message) {
    const struct binlog_state *state = &sim_cluster_configuration(sim_cluster)->binlog;
    const struct stream_gaps *stream = &gaps->streams[node - NODE_STREAM_FIRST];
    /* The shards keep nothing for a stream that has ended, or for a node that has left it. */
    if (stream->generation != state->generation || binlog_member_find(state, node) == NULL)
        return true;
    if (is_denial(message)) return !stream->fetches[message->header.shard].is_wrongly_denied;
    return stream->missed_generation == state->generation;
}
