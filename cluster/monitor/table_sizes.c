/* table_sizes.c: asks all shards how much memory some tables and their indexes occupy.
 *
 * A shard stores each partition, and the entries of each UNIQUE or GLOBAL index, as a table of its
 * own. One request names many such stored tables, and their sizes are added up by index here.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/monitor/tables.h"

#define ANSWER_MS 1000

struct wanted {
    struct table_size *size;
    struct physical_table stored;
};

struct round {
    struct cluster *cluster;
    struct waiter *waiter;
    struct arena *arena;
    uint32_t shard_count;
    uint16_t *shards;
    bool *has_answered;
    struct wanted *wanted;
    uint32_t wanted_count;
};

static void size_open(const struct round *round, struct table_size *size) {
    const struct table_definition *definition = size->table->definition;
    size->partition_count = definition->partitioning == NULL ? 1 : definition->partitioning->count;
    size->index_count = definition->index_count;
    /* The system shard is the first (CONFIGURATION-1). */
    size->shard_count = size->table->map_number == MAP_SYSTEM ? 1 : round->shard_count;
    size->shards = round->shards;
    size->may_be_too_high = false;
    size->has_answered = round->has_answered;
    size->cells =
        arena_array(round->arena, struct index_size,
                    (size_t)size->partition_count * size->index_count * size->shard_count);
}

/* Returns the position of the index with this id, or index_count if the definition lacks it. */
static uint32_t index_position(const struct table_definition *definition, uint32_t index_id) {
    uint32_t index = 0;
    while (index < definition->index_count && definition->indexes[index].id != index_id) index++;
    return index;
}

static void stored_read(const struct wanted *wanted, uint32_t shard, struct reader *reader) {
    const struct table_size *size = wanted->size;
    const uint32_t partition = MAX(wanted->stored.partition, 1u) - 1;
    const uint64_t row_count = reader_u64(reader);
    for (uint32_t left = reader_u8(reader); left > 0; left--) {
        const uint32_t index_id = reader_u32(reader);
        const uint64_t bytes = reader_u64(reader);
        const uint32_t index = wanted->stored.index != 0
                                   ? wanted->stored.index
                                   : index_position(size->table->definition, index_id);
        if (reader->failed || shard >= size->shard_count || index == size->index_count) continue;
        struct index_size *cell = table_size_cell(size, partition, index, shard);
        cell->bytes += bytes;
        if (index == 0) cell->row_count = row_count;
    }
}

static bool reply_read(const struct round *round, uint32_t shard, const struct rpc *rpc) {
    if (rpc->state != RPC_ANSWERED || rpc->answer.header.kind != MESSAGE_SIZES_REPLY) return false;
    const enum status status = rpc_status(rpc);
    if (status != STATUS_OK && status != STATUS_DAMAGED) return false;
    struct reader reader = reader_of(rpc->answer.sizes_reply.sizes);
    for (uint32_t i = 0; i < round->wanted_count; i++) {
        stored_read(&round->wanted[i], shard, &reader);
        round->wanted[i].size->may_be_too_high |= status == STATUS_DAMAGED;
    }
    return !reader.failed;
}

/* Asks for the wanted tables. A shard that has failed once is not asked again. */
static enum status round_run(struct round *round) {
    struct cluster *cluster = round->cluster;
    const struct arena_mark mark = arena_mark(round->arena);
    struct rpc *rpcs = arena_array(round->arena, struct rpc, round->shard_count);
    uint8_t *ids = arena_alloc(cluster->out->arena, round->wanted_count * sizeof(uint32_t));
    for (uint32_t i = 0; i < round->wanted_count; i++)
        store_le32(ids + i * sizeof(uint32_t), (uint32_t)round->wanted[i].stored.id);
    for (uint32_t i = 0; i < round->shard_count; i++) {
        rpcs[i] =
            (struct rpc){.owner = RPC_OF_FIBER, .waiter = round->waiter, .arena = round->arena};
        if (round->has_answered[i])
            rpc_to_shard(cluster, &rpcs[i], MESSAGE_SIZES, round->shards[i])->sizes.table_ids =
                slice_of(ids, round->wanted_count * sizeof(uint32_t));
    }
    const enum status status = rpc_wait_all(rpcs, round->shard_count, round->waiter, ANSWER_MS);
    for (uint32_t i = 0; i < round->shard_count; i++) {
        round->has_answered[i] = reply_read(round, i, &rpcs[i]) || PLANTED(IGNORE_SILENT_SHARD);
        rpc_forget(cluster, &rpcs[i]);
    }
    arena_release(round->arena, &mark);
    round->wanted_count = 0;
    return status;
}

static enum status round_add(struct round *round, struct table_size *size) {
    const struct table_definition *definition = size->table->definition;
    struct physical_table physical = {0};
    enum status status = STATUS_OK;
    size_open(round, size);
    while (status == STATUS_OK && table_next_physical(definition, &physical)) {
        if (physical.partition == 0 && definition->partitioning != NULL) continue;
        round->wanted[round->wanted_count++] = (struct wanted){size, physical};
        if (round->wanted_count == SIZES_TABLES_MAX) status = round_run(round);
    }
    return status;
}

enum status cluster_table_sizes(struct cluster *cluster, struct waiter *waiter,
                                struct table_size *sizes, uint32_t count, struct arena *arena) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    if (configuration == NULL || configuration->shard_count == 0) return STATUS_UNAVAILABLE;
    struct round round = {.cluster = cluster,
                          .waiter = waiter,
                          .arena = arena,
                          .shards = arena_array(arena, uint16_t, configuration->shard_count),
                          .has_answered = arena_array(arena, bool, configuration->shard_count),
                          .wanted = arena_array(arena, struct wanted, SIZES_TABLES_MAX)};
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        if (!route_needs_shard(&cluster->route, configuration->shards[i].shard)) continue;
        round.has_answered[round.shard_count] = true;
        round.shards[round.shard_count++] = configuration->shards[i].shard;
    }
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = round_add(&round, &sizes[i]);
    return status == STATUS_OK && round.wanted_count > 0 ? round_run(&round) : status;
}
