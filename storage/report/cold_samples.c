/* cold_samples.c: decides when the sorted files of a table are sampled for the planner.
 *
 * Only a request for statistics begins a sample, and it never waits for one. A shard takes one
 * sample at a time, with about one read in flight. A full cache replaces only samples that are no
 * longer requested, because it would otherwise read the disk constantly.
 */
#include "storage/report/cold_samples.h"

#include "storage/rows/fragment_persist.h"

#define MEMORY_SHARE    128 /* The samples of all shards take this fraction of a daemon's memory. */
#define SHARD_BYTES_MIN ((uint64_t)128 * KIB)
#define UNUSED_US       10000000
/* Updates can change all values but not their number, so any change counts after this time. */
#define REFRESH_US 300000000

struct held_sample {
    struct cold_sample *sample; /* It may be NULL. */
    size_t bytes;
};

struct sampled_table {
    struct list_link link, running_link;
    uint32_t table_id;
    uint64_t asked_us, begun_us;
    struct held_sample complete, next;
};

void cold_samples_open(struct cold_samples *samples, struct shard *shard) {
    *samples = (struct cold_samples){.shard = shard};
    map_open(&samples->by_table, shard->store->options.source);
    list_open(&samples->all);
    list_open(&samples->running);
}

static void *samples_take(struct cold_samples *samples, size_t bytes) {
    struct chunk_source *source = samples->shard->store->options.source;
    samples->bytes += bytes;
    return source->take(source, bytes);
}

static void samples_give(struct cold_samples *samples, void *object, size_t bytes) {
    struct chunk_source *source = samples->shard->store->options.source;
    samples->bytes -= bytes;
    if (object != NULL) source->give(source, object, bytes);
}

static void table_forget(struct cold_samples *samples, struct sampled_table *table) {
    map_remove(&samples->by_table, table->table_id);
    list_remove(&table->link);
    if (table->next.sample != NULL) list_remove(&table->running_link);
    samples_give(samples, table->complete.sample, table->complete.bytes);
    samples_give(samples, table->next.sample, table->next.bytes);
    samples_give(samples, table, sizeof *table);
}

void cold_samples_forget(struct cold_samples *samples) {
    LIST_EACH(link, &samples->all) {
        table_forget(samples, CONTAINER_OF(link, struct sampled_table, link));
    }
    map_close(&samples->by_table);
}

/* Returns whether the cache has room for another table. */
static bool samples_make_room(struct cold_samples *samples) {
    const struct store_common *store = samples->shard->store;
    const uint64_t share_bytes =
        store->options.memory_bytes / MEMORY_SHARE * store->even_rows / store->options.step_rows;
    while (samples->bytes >= MAX(share_bytes, SHARD_BYTES_MIN)) {
        struct sampled_table *table =
            CONTAINER_OF(list_first(&samples->all), struct sampled_table, link);
        const bool is_dropped = schema_peek(&samples->shard->schema, table->table_id) == NULL;
        if (!is_dropped && store->now_us < table->asked_us + UNUSED_US) return false;
        table_forget(samples, table);
    }
    return true;
}

/* Finds or adds a table, and marks it as requested. Returns NULL if the cache is full. */
static struct sampled_table *table_request(struct cold_samples *samples, uint32_t table_id) {
    struct sampled_table *table = map_find(&samples->by_table, table_id);
    if (table != NULL) {
        list_remove(&table->link);
    } else {
        if (!samples_make_room(samples)) return NULL;
        table = samples_take(samples, sizeof *table);
        *table = (struct sampled_table){.table_id = table_id};
        map_put(&samples->by_table, table_id, table);
    }
    list_push_last(&samples->all, &table->link);
    table->asked_us = samples->shard->store->now_us;
    return table;
}

static bool table_is_due(const struct sampled_table *table, const struct fragment *fragment) {
    if (table->next.sample != NULL) return false;
    if (table->complete.sample == NULL) return true;
    const bool is_old = table->asked_us >= table->begun_us + REFRESH_US;
    return cold_sample_drift(table->complete.sample, fragment) >=
           (is_old ? SAMPLE_DRIFT_SOME : SAMPLE_DRIFT_MUCH);
}

const struct cold_sample *cold_samples_get(struct cold_samples *samples,
                                           const struct fragment *fragment, bool *is_sampling_out) {
    *is_sampling_out = false;
    if (!fragment_needs_cold_sample(fragment)) return NULL;
    struct sampled_table *table = table_request(samples, fragment_table_id(fragment));
    if (table == NULL) return NULL;
    if (table_is_due(table, fragment)) {
        const size_t bytes = cold_sample_bytes(fragment);
        table->next = (struct held_sample){samples_take(samples, bytes), bytes};
        cold_sample_begin(table->next.sample, fragment, samples->shard->id);
        table->begun_us = table->asked_us;
        list_push_last(&samples->running, &table->running_link);
        store_want_turn_end(samples->shard->store);
    }
    *is_sampling_out = table->next.sample != NULL;
    return table->complete.sample;
}

void cold_samples_work(struct cold_samples *samples) {
    if (list_is_empty(&samples->running)) return;
    struct shard *shard = samples->shard;
    struct sampled_table *table =
        CONTAINER_OF(list_first(&samples->running), struct sampled_table, running_link);
    enum status status = cold_sample_advance(table->next.sample, shard->fragments);
    if (status == STATUS_NOT_CACHED)
        status = fragments_await_tree(shard->fragments);
    else
        store_want_turn_end(shard->store);
    if (status != STATUS_END) return;
    samples_give(samples, table->complete.sample, table->complete.bytes);
    const size_t bytes = cold_sample_used_bytes(table->next.sample);
    table->complete = (struct held_sample){samples_take(samples, bytes), bytes};
    memcpy(table->complete.sample, table->next.sample, bytes);
    samples_give(samples, table->next.sample, table->next.bytes);
    table->next = (struct held_sample){0};
    list_remove(&table->running_link);
}
