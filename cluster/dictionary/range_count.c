/* range_count.c: sends the reads that count key ranges, and keeps their results. range_count.h has
 * the design. */
#include "cluster/dictionary/range_count.h"

#include "base/hash.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "cluster/statistics.h"

#define RENEW_US 10000000
/* The longest wait of a statement for its counts, which covers a round trip between zones. */
#define WAIT_US 50000

enum {
    ENTRIES_MAX = 4096,
    ROUNDS_MAX = 32,
    REQUESTS_MAX = 128, /* for one count, over all shards and partitions */
    /* The cap of one request. Each row that is not in memory costs a read from disk. */
    SHARD_ROWS_MAX = 256,
    COLD_SHARD_ROWS_MAX = 64,
};

struct range_count_entry {
    struct range_count known;
    bool is_first;                     /* The count in flight renews no earlier one. */
    uint64_t table_rows, requested_us; /* as of the beginning of the last count */
    struct range_count_round *round;   /* The count in flight, or NULL. */
};

struct range_count_round {
    struct range_count_entry *entry;
    struct arena round_arena; /* Holds this struct and its requests. */
    struct range_count gathered;
    uint32_t pending_count, row_limit;
};

struct range_count_request {
    struct rpc rpc;
    struct range_count_round *round;
};

static void round_close(struct range_counts *counts, struct range_count_round *round) {
    struct arena arena = round->round_arena;
    round->entry->known = round->gathered;
    round->entry->round = NULL;
    round->entry->is_first = false;
    counts->round_count--;
    arena_close(&arena);
}

void range_counts_close(struct range_counts *counts) {
    uint64_t cursor = 0;
    for (struct range_count_entry *entry; (entry = map_next(&counts->entries, &cursor, NULL));)
        if (entry->round != NULL) round_close(counts, entry->round);
    map_close(&counts->entries);
}

/* ---- counting ---- */

static void round_request(struct cluster *cluster, struct range_count_round *round,
                          const struct index_ranges *ranges, uint32_t partition, uint16_t shard) {
    struct route_map *map = route_map_of(&cluster->route, ranges->table);
    struct range_count_request *request =
        arena_new(&round->round_arena, struct range_count_request);
    request->round = round;
    request->rpc.owner = RPC_OF_RANGE_COUNT;
    struct message *message = rpc_to_shard(cluster, &request->rpc, MESSAGE_READ, shard);
    message->header.schema_version = (uint32_t)ranges->table->definition->schema_version;
    message->read = (struct read){.incarnation = cluster->incarnation,
                                  .is_dirty = 1, /* RANGE-COUNT-3 */
                                  .table_id = scan_table_id(ranges->table, partition),
                                  .index_id = scan_index_id(ranges->table, ranges->index),
                                  .flags = READ_KEYS_ONLY,
                                  .position_kind = POSITION_RANGES,
                                  .row_limit = round->row_limit,
                                  .positions = arena_copy(cluster->out->arena, ranges->packed)};
    if (map->has_moved)
        message->read.buckets =
            route_map_name_buckets(map, NULL, &message->header, cluster->out->arena);
    if (request->rpc.state == RPC_SENT)
        round->pending_count++;
    else
        round->gathered.kind = RANGE_COUNT_UNKNOWN;
}

static void entry_count(struct cluster *cluster, struct range_count_entry *entry,
                        const struct index_ranges *ranges,
                        const struct table_statistics *statistics) {
    const struct route_map *map = route_map_of(&cluster->route, ranges->table);
    const struct partitioning *partitioning = ranges->table->definition->partitioning;
    struct arena arena;
    arena_open(&arena, cluster->options.source, 0);
    struct range_count_round *round = arena_new(&arena, struct range_count_round);
    *round = (struct range_count_round){.entry = entry,
                                        .round_arena = arena,
                                        .gathered.kind = RANGE_COUNT_EXACT,
                                        .row_limit = statistics->cold_rows > 0 ? COLD_SHARD_ROWS_MAX
                                                                               : SHARD_ROWS_MAX};
    entry->round = round;
    entry->table_rows = statistics->rows;
    entry->requested_us = cluster->now_us;
    cluster->range_counts.round_count++;
    const uint32_t last = partitioning == NULL ? 0 : partitioning->count;
    for (uint32_t partition = MIN(last, 1u); partition <= last; partition++)
        for (uint32_t i = 0; i < map->shard_count; i++)
            round_request(cluster, round, ranges, partition, map->shards[i]);
    if (round->pending_count == 0) round_close(&cluster->range_counts, round);
}

void range_counts_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct range_count_round *round = CONTAINER_OF(rpc, struct range_count_request, rpc)->round;
    struct range_count *gathered = &round->gathered;
    const bool has_rows = rpc->state == RPC_ANSWERED && rpc->answer.header.kind == MESSAGE_ROWS &&
                          rpc_status(rpc) == STATUS_OK;
    if (has_rows) gathered->rows += rpc->answer.rows.row_count;
    if (!has_rows)
        gathered->kind = RANGE_COUNT_UNKNOWN;
    else if (rpc->answer.rows.row_count >= round->row_limit && gathered->kind == RANGE_COUNT_EXACT)
        gathered->kind = RANGE_COUNT_CAPPED;
    if (--round->pending_count > 0) return;
    if (round->entry->is_first) cluster_changed(cluster);
    round_close(&cluster->range_counts, round);
}

/* ---- the cache ---- */

/* Returns an unused entry. In a full cache, it takes the next one whose count is not in flight. */
static struct range_count_entry *entry_take(struct cluster *cluster) {
    struct range_counts *counts = &cluster->range_counts;
    if (counts->entries.count < ENTRIES_MAX)
        return arena_new(&cluster->cluster_arena, struct range_count_entry);
    for (;;) {
        uint64_t key;
        struct range_count_entry *entry =
            map_next(&counts->entries, &counts->eviction_cursor, &key);
        if (entry == NULL) counts->eviction_cursor = 0;
        if (entry == NULL || entry->round != NULL) continue;
        map_remove(&counts->entries, key);
        return entry;
    }
}

static uint64_t entry_key(const struct index_ranges *ranges,
                          const struct table_statistics *statistics) {
    const struct table_definition *definition = ranges->table->definition;
    const uint64_t parts[] = {definition->id, definition->schema_version,
                              statistics->analysis_count, ranges->index,
                              hash_bytes(ranges->packed)};
    return hash_bytes(slice_of(parts, sizeof parts));
}

static bool table_may_be_counted(const struct cluster *cluster, const struct table *table) {
    if (table_is_temporary(table) || cluster->route.configuration == NULL) return false;
    const struct partitioning *partitioning = table->definition->partitioning;
    return route_map_of(&cluster->route, table)->shard_count *
               (partitioning == NULL ? 1 : partitioning->count) <=
           REQUESTS_MAX;
}

/* Returns the entry of the ranges, and begins their count if it is missing or old. Returns NULL if
 * it is missing and cannot begin (RANGE-COUNT-4). */
static struct range_count_entry *entry_get(struct cluster *cluster, uint64_t key,
                                           const struct index_ranges *ranges,
                                           const struct table_statistics *statistics) {
    struct range_counts *counts = &cluster->range_counts;
    struct range_count_entry *entry = map_find(&counts->entries, key);
    if (entry != NULL && entry->round != NULL) return entry;
    const bool is_missing = entry == NULL || entry->table_rows > 2 * statistics->rows ||
                            statistics->rows > 2 * entry->table_rows; /* RANGE-COUNT-2 */
    if (!is_missing && cluster->now_us < entry->requested_us + RENEW_US) return entry;
    if (counts->round_count == ROUNDS_MAX || !table_may_be_counted(cluster, ranges->table))
        return is_missing ? NULL : entry;
    if (entry == NULL) {
        entry = entry_take(cluster);
        map_put(&counts->entries, key, entry);
    }
    if (is_missing) *entry = (struct range_count_entry){.is_first = true};
    entry_count(cluster, entry, ranges, statistics);
    return entry;
}

static bool entry_is_awaited(const struct cluster *cluster, const struct range_count_entry *entry) {
    return entry != NULL && entry->is_first && cluster->now_us < entry->requested_us + WAIT_US;
}

struct range_count range_counter_get(struct range_counter *counter,
                                     const struct index_ranges *ranges,
                                     const struct table_statistics *statistics) {
    const uint64_t key = entry_key(ranges, statistics);
    const struct range_count_entry *entry = entry_get(counter->cluster, key, ranges, statistics);
    bool is_new = entry_is_awaited(counter->cluster, entry);
    for (uint32_t i = 0; i < counter->pending_count; i++) is_new &= counter->pending[i] != key;
    if (is_new && counter->pending_count < ARRAY_COUNT(counter->pending))
        counter->pending[counter->pending_count++] = key;
    return entry != NULL ? entry->known : (struct range_count){RANGE_COUNT_UNKNOWN, 0};
}

enum status range_counter_await(struct range_counter *counter, struct waiter *waiter) {
    struct cluster *cluster = counter->cluster;
    enum status status = STATUS_OK;
    while (counter->pending_count > 0 && status == STATUS_OK) {
        const struct range_count_entry *entry =
            map_find(&cluster->range_counts.entries, counter->pending[counter->pending_count - 1]);
        if (entry_is_awaited(cluster, entry))
            status =
                cluster_wait_change(cluster, waiter, WAIT_CLUSTER, entry->requested_us + WAIT_US);
        else
            counter->pending_count--;
    }
    return status;
}
