/* warm_keys.c: keeps the rows that a primary's clients read in the memory of its backups.
 *
 * The log shows a backup only the written rows, so it would evict the others and be cold after a
 * failover. With each heartbeat, the primary therefore walks a little further through its rows,
 * and sends the keys of those that CLOCK has marked as used. Requests pay nothing for this.
 *
 *   (WARM-KEYS-1) A sample is only a hint. The backup drops it when the next one arrives, or when
 *       memory or the block cache is short.
 *   (WARM-KEYS-2) The keys are a fraction of the primary's hits, so an idle shard sends none. Nor
 *       does a store whose rows have always fitted into memory.
 */
#include "storage/lsm/cursor.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"

#define HITS_PER_KEY   4
#define LOAD_WORK_ROWS 4 /* the backup's cost of a key */

struct warm_keys_state {
    /* The primary's place in its rows, and its hits at the last sample. */
    uint32_t table_id;
    struct buffer resume;
    uint64_t hit_count;
    /* The backup's sample, the bytes of it that are loaded, and the blocks for which it waits. */
    struct buffer keys;
    size_t done_size;
    uint64_t ticket;
};

void warm_keys_open(struct shard *shard) {
    shard->warm_keys = arena_new(&shard->rows_arena, struct warm_keys_state);
    shard->warm_keys->resume = shard->warm_keys->keys = buffer_of(&shard->rows_arena);
}

/* ---- the primary ---- */

static void sample_collect(struct shard *shard, struct fragment_use_sample *sample) {
    struct warm_keys_state *own = shard->warm_keys;
    for (; sample->budget > 0; sample->budget -= MIN(sample->budget, 1u)) {
        const struct shard_table *table = schema_next(&shard->schema, own->table_id);
        if (table == NULL || table->table_id != own->table_id) own->resume.size = 0;
        own->table_id = table == NULL ? 0 : table->table_id;
        if (table == NULL) return;
        if (fragment_is_evictable(table->fragment) &&
            !fragment_sample_used(table->fragment, sample))
            return;
        own->table_id++;
        own->resume.size = 0;
    }
}

void warm_keys_on_beat(struct shard *shard, struct effects *out) {
    const struct store_common *store = shard->store;
    struct warm_keys_state *own = shard->warm_keys;
    if (!store->has_filled_memory || !shard_is_primary(shard) ||
        shard->configured.replica_count < 2)
        return;
    const uint64_t hit_count = fragments_cache_totals(shard->fragments).hit_count;
    const uint64_t key_count = (hit_count - own->hit_count) / HITS_PER_KEY;
    if (key_count == 0) return;
    own->hit_count = hit_count;
    struct fragment_use_sample sample = {
        .resume = &own->resume,
        .keys = buffer_of(out->arena),
        .budget = store->even_rows,
        .key_count_left = (uint32_t)MIN(key_count, (uint64_t)store->even_rows / LOAD_WORK_ROWS + 1),
    };
    sample_collect(shard, &sample);
    for (uint32_t i = 0; i < shard->configured.replica_count && sample.keys.size > 0; i++) {
        const struct configuration_replica *replica = &shard->configured.replicas[i];
        if (replica->node == store->options.node) continue;
        struct message *message =
            shard_message(shard, MESSAGE_WARM_KEYS, replica->node, shard->id, out);
        message->header.to_incarnation = replica->incarnation;
        message->warm_keys.keys = buffer_slice(&sample.keys);
    }
}

/* ---- the backup ---- */

static void sample_load(struct shard *shard) {
    struct warm_keys_state *own = shard->warm_keys;
    own->ticket = 0;
    if (shard->role.state != SHARD_BACKUP || shard->is_loading ||
        memory_is_short(&shard->store->memory))
        return;
    struct reader reader =
        reader_of(slice_of(own->keys.data + own->done_size, own->keys.size - own->done_size));
    bool waits = false;
    while (reader_left(&reader) > 0 && (!waits || lsm_may_prefetch(shard->store->lsm))) {
        const struct shard_table *table = schema_find(&shard->schema, reader_u32(&reader));
        const struct slice key = reader_take(&reader, reader_u16(&reader));
        if (reader.failed) break;
        waits |= table != NULL && fragment_load_sampled(table->fragment, key) == STATUS_NOT_CACHED;
        if (!waits) own->done_size = own->keys.size - reader_left(&reader);
    }
    if (!waits) return;
    own->ticket = lsm_ticket(shard->store->lsm);
    (void)!fragments_await_tree(shard->fragments);
}

void warm_keys_on_message(struct shard *shard, const struct warm_keys *message) {
    if (message->keys.size == 0 || message->keys.size > 2 * USE_SAMPLE_BYTES ||
        !lsm_may_prefetch(shard->store->lsm))
        return;
    shard->warm_keys->keys.size = shard->warm_keys->done_size = 0;
    buffer_append(&shard->warm_keys->keys, message->keys);
    sample_load(shard);
    store_want_turn_end(shard->store); /* It unloads the definitions of unused tables. */
}

void warm_keys_work(struct shard *shard) {
    if (shard->warm_keys->ticket == 0) return;
    if (lsm_ticket_is_served(shard->store->lsm, shard->warm_keys->ticket))
        sample_load(shard);
    else
        (void)!fragments_await_tree(shard->fragments);
}
