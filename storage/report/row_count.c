/* row_count.c: exact row counts, and the background scans that count the rows of each bucket.
 *
 * The SQL daemon repeats its request while the answer is BUSY, and may admit writers in between.
 * The counts stay valid, because writes update them and a move only changes which ones are
 * summed. */
#include "storage/report/row_count.h"

#include "storage/replica/leader_check.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/state/message.h"

/* Bounds memory: a table's row counts per bucket take 30 KiB. Small tables do not keep theirs. */
#define COUNT_SCANS_MAX    2048
#define COUNT_SCAN_IDLE_US 10000000
/* An estimate scans only partitions with fewer rows than this, as a table may have 1,000. */
#define ESTIMATED_ROWS_MIN 256u

struct table_count_scan {
    struct list_link link;         /* in row_counts.all */
    struct list_link running_link; /* in row_counts.running until it ends or meets damage */
    struct arena scan_arena;       /* holds this struct too */
    uint32_t table_id;
    uint64_t asked_us;
    struct fragment_count_scan count_scan;
};

struct row_counts {
    struct map by_table;
    struct list all; /* struct table_count_scan, least recently requested first */
    struct list running;
    uint32_t count;
};

struct row_counts *row_count_open(struct shard *shard) {
    struct row_counts *counts = arena_new(&shard->store->store_arena, struct row_counts);
    map_open(&counts->by_table, shard->store->options.source);
    list_open(&counts->all);
    list_open(&counts->running);
    return counts;
}

static struct table_count_scan *count_scan_begin(struct shard *shard, struct shard_table *table) {
    struct row_counts *counts = shard->row_counts;
    struct arena arena;
    arena_open(&arena, shard->store->options.source, 0);
    struct table_count_scan *entry = arena_new(&arena, struct table_count_scan);
    entry->scan_arena = arena;
    entry->table_id = table->table_id;
    entry->count_scan.last_key = buffer_of(&entry->scan_arena);
    fragment_set_count_scan(table->fragment, &entry->count_scan);
    map_put(&counts->by_table, table->table_id, entry);
    list_push_last(&counts->all, &entry->link);
    list_push_last(&counts->running, &entry->running_link);
    counts->count++;
    return entry;
}

static void count_scan_end(struct shard *shard, struct table_count_scan *entry) {
    struct row_counts *counts = shard->row_counts;
    struct fragment *fragment = fragments_find(shard->fragments, entry->table_id);
    struct arena arena = entry->scan_arena;
    if (fragment != NULL) fragment_set_count_scan(fragment, NULL);
    map_remove(&counts->by_table, entry->table_id);
    list_remove(&entry->link);
    if (list_holds(&entry->running_link)) list_remove(&entry->running_link);
    counts->count--;
    arena_close(&arena);
}

void row_count_forget(struct shard *shard) {
    LIST_EACH(link, &shard->row_counts->all)
    count_scan_end(shard, CONTAINER_OF(link, struct table_count_scan, link));
    map_close(&shard->row_counts->by_table);
}

/* Returns as fragment_count_scan_advance. */
static enum status count_scan_advance(struct shard *shard, struct table_count_scan *entry,
                                      struct fragment *fragment, uint32_t budget) {
    const enum status status = fragment_count_scan_advance(fragment, budget);
    if (status == STATUS_NOT_CACHED) return fragments_await_tree(shard->fragments);
    if (status != STATUS_OK) list_remove(&entry->running_link);
    return status;
}

bool row_count_has_work(struct shard *shard) {
    struct row_counts *counts = shard->row_counts;
    if (counts->count == 0) return false;
    LIST_EACH(link, &counts->all) {
        struct table_count_scan *entry = CONTAINER_OF(link, struct table_count_scan, link);
        if (shard->store->now_us < entry->asked_us + COUNT_SCAN_IDLE_US) break;
        count_scan_end(shard, entry);
    }
    return !list_is_empty(&counts->running);
}

bool row_count_work(struct shard *shard, uint32_t budget) {
    struct row_counts *counts = shard->row_counts;
    if (list_is_empty(&counts->running)) return false;
    struct table_count_scan *entry =
        CONTAINER_OF(list_first(&counts->running), struct table_count_scan, running_link);
    struct shard_table *table = schema_find(&shard->schema, entry->table_id);
    if (table == NULL)
        count_scan_end(shard, entry);
    else if (count_scan_advance(shard, entry, table->fragment, budget) == STATUS_NOT_CACHED)
        return false;
    return !list_is_empty(&counts->running);
}

static uint64_t count_scan_sum(const struct fragment_count_scan *count_scan,
                               const struct bucket_set *buckets) {
    uint64_t sum = 0;
    for (uint32_t bucket = bucket_set_next(buckets, 0); bucket < BUCKET_COUNT;
         bucket = bucket_set_next(buckets, bucket + 1))
        sum += count_scan->row_counts[bucket];
    return sum;
}

/* Counts the stored rows of some buckets. Returns BUSY while it scans. */
static enum status count_buckets(struct shard *shard, struct shard_table *table,
                                 const struct bucket_set *buckets, uint64_t *count_out) {
    struct row_counts *counts = shard->row_counts;
    struct table_count_scan *entry = map_find(&counts->by_table, table->table_id);
    bool is_small = false;
    if (entry == NULL) {
        if (counts->count == COUNT_SCANS_MAX) return STATUS_BUSY;
        entry = count_scan_begin(shard, table);
        is_small = count_scan_advance(shard, entry, table->fragment,
                                      shard->store->options.step_rows) == STATUS_END;
        if (!is_small) store_want_turn_end(shard->store);
    }
    entry->asked_us = shard->store->now_us;
    list_remove(&entry->link);
    list_push_last(&counts->all, &entry->link);
    if (list_holds(&entry->running_link)) return STATUS_BUSY;
    if (!entry->count_scan.is_complete) {
        count_scan_end(shard, entry);
        return STATUS_DAMAGED;
    }
    *count_out = count_scan_sum(&entry->count_scan, buckets);
    if (is_small) count_scan_end(shard, entry);
    return STATUS_OK;
}

static enum status count_hidden(struct shard *shard, struct shard_table *table,
                                uint64_t *count_out) {
    return count_buckets(shard, table, &shard->ownership.hidden, count_out);
}

enum status row_count_recount(struct shard *shard, struct shard_table *table, uint64_t *count_out) {
    struct bucket_set all = {0};
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) bucket_set_add(&all, bucket);
    const enum status status = count_buckets(shard, table, &all, count_out);
    struct table_count_scan *entry = map_find(&shard->row_counts->by_table, table->table_id);
    if (status == STATUS_OK && entry != NULL) count_scan_end(shard, entry);
    return status;
}

uint64_t row_count_estimate(struct shard *shard, uint32_t table_id, uint64_t stored_count) {
    if (stored_count == 0 ||
        stored_count >= MIN(ESTIMATED_ROWS_MIN, shard->store->options.step_rows) ||
        bucket_set_is_empty(&shard->ownership.hidden))
        return stored_count;
    struct shard_table *table = schema_find(&shard->schema, table_id);
    uint64_t hidden_count = 0;
    if (!table->layout->is_movable || count_hidden(shard, table, &hidden_count) != STATUS_OK)
        return stored_count;
    return stored_count - MIN(hidden_count, stored_count);
}

void row_count_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    struct shard_table *table = schema_find(&shard->schema, message->statistics.table_id);
    const bool is_movable = table->layout->is_movable;
    if (is_movable && message->header.map_version != shard->ownership.version) {
        shard_refuse_old_map(shard, message, out);
        return;
    }
    uint64_t hidden_count = 0;
    bool may_hide = is_movable && !bucket_set_is_empty(&shard->ownership.hidden);
    enum status status = may_hide ? count_hidden(shard, table, &hidden_count) : STATUS_OK;
    if (fragment_index_health(table->fragment) != INDEXES_SOUND) status = STATUS_DAMAGED;
    /* The counts include uncommitted rows, so they are exact only without a writer (V10). */
    if (status != STATUS_OK || table->use_count > 0) {
        shard_refuse(shard, message, status == STATUS_OK ? STATUS_BUSY : status, out);
        return;
    }
    struct message answer;
    shard_answer_open(shard, message, MESSAGE_STATISTICS_REPLY, &answer);
    answer.statistics_reply =
        (struct statistics_reply){.status = STATUS_OK,
                                  .table_id = table->table_id,
                                  .rows = fragment_row_count(table->fragment) - hidden_count};
    leader_check_answer(shard, &answer, ANSWER_AFTER_CHECK, out);
}
