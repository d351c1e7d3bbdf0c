/* statistics.c: a cache of table statistics for the planner.
 *
 * The first lookup of a table sends STATISTICS to its shards and returns nothing, unless the caller
 * chooses to wait briefly. Later lookups return the last complete result, and start a refresh in
 * the background when it is older than REFRESH_US. Partitions and the index tables of unique
 * indexes are separate tables in the shards, so each of them is queried too.
 *
 * Row counts and sizes are summed over the shards, but counts of distinct keys cannot be. The
 * shards send sketches of them, which are merged (distinct_union.h).
 *
 * A few shards also return an equi-depth histogram of each index (Piatetsky-Shapiro and Connell,
 * "Accurate Estimation of the Number of Tuples Satisfying a Condition", SIGMOD 1984). The
 * selectivity of a range counts the buckets inside it, and interpolates linearly in the two buckets
 * at its ends. The same shards return sample rows, for conditions on columns without an index.
 *
 * A table with runs of ids (K2) is not spread that evenly. A small one has rows in only a few
 * shards, and one shard sees only some stretches of the ids, and of every column that grows with
 * them. The histograms of such a table's shards are therefore merged into one, weighted by their
 * rows.
 *
 * The entries of dropped tables are reused, because every TRUNCATE creates a new table id.
 */
#include "base/yielding_sort.h"
#include "cluster/cluster_private.h"
#include "cluster/dictionary/distinct_union.h"
#include "cluster/dictionary/schema.h"
#include "cluster/temp_table/temp_table.h"

#define REFRESH_US 2000000
/* The time between two refreshes of a table's statistics is at least this much for each request
 * that a refresh sends. Tables with many partitions are therefore refreshed less often. */
#define REFRESH_INTERVAL_US 10000
/* A table of steady size is refreshed after this time for each of its shards, if that is longer.
 * All SQL daemons ask all shards, so the work would otherwise grow with the square of the cluster
 * (N6). A size is steady if it has changed by less than one part in STEADY_PARTS. */
#define STEADY_SHARD_US 125000
#define STEADY_PARTS    10
/* The statistics expire when this daemon has inserted so many times the known rows. A table counts
 * as having at least ROWS_FEW, so that a small one does not expire with every statement. */
#define GROWTH_MAX    3
#define ROWS_FEW      100
#define LOOK_AGAIN_US 1000
#define FIRST_WAIT_US 20000
/* While a shard samples its files, refreshes follow each other faster. Their interval doubles this
 * often until it is the usual one, and a statement waits only for the first few. */
#define SAMPLING_ROUNDS 10u
#define AWAITED_ROUNDS  3
/* No new refresh starts while this many requests are unanswered. */
#define PENDING_MAX 4096
/* For a table with runs of ids, these are the most shards whose histograms are merged, and the most
 * keys in the result. */
#define MERGED_SHARDS_MAX 32
#define MERGED_KEYS_MAX   129

/* The cached statistics of one table. */
struct statistics_entry {
    uint32_t table_id;
    /* When the last refresh began, and how long after that the next may begin. */
    uint64_t refreshed_us, interval_us;
    uint64_t schema_version; /* That of the table when the last refresh began. */
    uint64_t inserted_count; /* The rows that this daemon has inserted since then. */
    bool is_steady;          /* That refresh has found about the same size as the one before. */
    uint32_t sampling_count; /* The refreshes in a row that have found a shard sampling. */
    struct table_statistics known; /* known.samples is NULL until the first refresh has finished. */
    struct arena known_arena;      /* Holds the histograms and sample rows of `known`. */
    struct statistics_round *round; /* The refresh in progress, or NULL. */
};

/* One refresh of a table's statistics, which collects the replies of all its shards. */
struct statistics_round {
    struct statistics_entry *entry;
    struct arena round_arena; /* Holds this struct and its requests. */
    struct table_statistics gathered;
    struct distinct_union *distinct; /* One for each index. */
    struct arena gathered_arena;     /* Holds the contents of the replies. */
    uint32_t pending;                /* The number of unanswered requests. */
    /* For a table with runs of ids in several shards, the replies of the shards that have rows.
     * They are combined when all have arrived. It is NULL for other tables. */
    const struct statistics_reply **replies;
    uint32_t request_count, reply_count;
};
struct statistics_request {
    struct rpc rpc;
    /* The unique index whose internal index table this request is about, or 0 if it is about the
     * base table. */
    uint32_t index;
    /* The array position at which this shard's histograms and sample rows are stored. They are
     * discarded if it is SAMPLED_SHARDS or more. */
    uint32_t sampled;
    uint32_t number; /* The position of this request among those of its round. */
    struct statistics_round *round;
};

#define LOOKED_AT_ONCE 4

/* Examines the next few cache entries, and removes and returns one whose table was dropped. Returns
 * NULL if it finds none. */
static struct statistics_entry *entry_of_dropped(struct cluster *cluster) {
    for (uint32_t i = 0; i < LOOKED_AT_ONCE; i++) {
        uint64_t id;
        struct statistics_entry *entry =
            map_next(&cluster->statistics, &cluster->statistics_cursor, &id);
        if (entry == NULL) {
            cluster->statistics_cursor = 0;
            continue;
        }
        bool is_there = schema_table_by_id(cluster->schemas.newest, (uint32_t)id) != NULL;
        if (is_there || entry->round != NULL) continue;
        map_remove(&cluster->statistics, id);
        return entry;
    }
    return NULL;
}

static struct statistics_entry *entry_of(struct cluster *cluster, const struct table *table) {
    uint32_t id = (uint32_t)table->definition->id;
    struct statistics_entry *entry = map_find(&cluster->statistics, id);
    if (entry != NULL) return entry;
    entry = entry_of_dropped(cluster);
    if (entry == NULL)
        entry = arena_new(&cluster->cluster_arena, struct statistics_entry);
    else
        arena_close(&entry->known_arena);
    *entry = (struct statistics_entry){.table_id = id};
    arena_open(&entry->known_arena, cluster->options.source, 0);
    map_put(&cluster->statistics, id, entry);
    return entry;
}

/* Returns the array position at which a shard's histograms and sample rows are stored, or at least
 * SAMPLED_SHARDS if they are discarded. An unpartitioned table keeps those of its first shards, and
 * a partitioned one picks evenly across its partitions. */
static uint32_t sampled_place(const struct table_definition *definition,
                              const struct physical_table *physical, const struct route_map *map,
                              uint32_t shard) {
    if (definition->partitioning == NULL) return shard;
    uint32_t place = (physical->partition - 1) * map->shard_count + shard;
    uint32_t stride =
        (definition->partitioning->count * map->shard_count + SAMPLED_SHARDS - 1) / SAMPLED_SHARDS;
    return place % stride == 0 ? place / stride : SAMPLED_SHARDS;
}

/* Sends STATISTICS to every shard for one stored table, which is the base table, a partition or an
 * index table. */
static void round_request(struct cluster *cluster, struct statistics_round *round,
                          const struct table *table, const struct physical_table *physical) {
    const struct route_map *map = route_map_of(&cluster->route, table);
    struct statistics_request *rpcs =
        arena_array(&round->round_arena, struct statistics_request, map->shard_count);
    for (uint32_t i = 0; i < map->shard_count; i++) {
        struct rpc *rpc = &rpcs[i].rpc;
        rpcs[i] = (struct statistics_request){
            .index = physical->index,
            .sampled = sampled_place(table->definition, physical, map, i),
            .number = round->request_count++,
            .round = round};
        /* The base table's histogram of a GLOBAL index is kept, because it also counts NULLs. */
        if (table->definition->indexes[physical->index].is_global) rpcs[i].sampled = SAMPLED_SHARDS;
        rpc->owner = RPC_OF_STATISTICS;
        rpc->arena = &round->gathered_arena;
        struct message *message = rpc_to_shard(cluster, rpc, MESSAGE_STATISTICS, map->shards[i]);
        message->statistics = (struct statistics){.table_id = (uint32_t)physical->id};
        if (rpc->state == RPC_SENT) round->pending++;
    }
}

static void round_close(struct statistics_round *round) {
    /* Copy the arena first, because the round that contains it is allocated in it. */
    struct arena arena = round->round_arena;
    round->entry->round = NULL;
    arena_close(&round->gathered_arena);
    arena_close(&arena);
}

static bool entry_may_refresh(const struct cluster *cluster, const struct statistics_entry *entry) {
    return entry->round == NULL && cluster->statistics_pending < PENDING_MAX &&
           cluster->route.configuration != NULL;
}

static void entry_refresh(struct cluster *cluster, struct statistics_entry *entry,
                          const struct table *table) {
    const struct table_definition *definition = table->definition;
    struct arena arena;
    arena_open(&arena, cluster->options.source, 0);
    struct statistics_round *round = arena_new(&arena, struct statistics_round);
    round->entry = entry;
    round->round_arena = arena;
    arena_open(&round->gathered_arena, cluster->options.source, 0);
    round->gathered.sampled_count = definition->index_count;
    round->gathered.samples = arena_array(&round->gathered_arena, struct key_sample,
                                          definition->index_count * SAMPLED_SHARDS);
    round->distinct =
        arena_alloc_zeroed(&round->round_arena, definition->index_count * sizeof *round->distinct);
    const size_t shard_count = route_map_of(&cluster->route, table)->shard_count;
    if (definition->shard_run_bits > 0 && shard_count > 1)
        round->replies = arena_alloc_zeroed(
            &round->round_arena, shard_count * table_physical_count(definition) * sizeof(void *));
    entry->round = round;
    entry->refreshed_us = cluster->now_us;
    entry->schema_version = definition->schema_version;
    entry->is_steady = false;
    entry->inserted_count = 0;
    struct physical_table physical = {0};
    while (table_next_physical(definition, &physical))
        if (physical.partition > 0 || definition->partitioning == NULL)
            round_request(cluster, round, table, &physical);
    entry->interval_us = MAX((uint64_t)REFRESH_US, round->pending * REFRESH_INTERVAL_US);
    cluster->statistics_pending += round->pending;
    if (round->pending == 0) round_close(round);
}

static void sample_read(struct reader *reader, struct arena *arena, struct key_sample *sample) {
    uint32_t count = reader_u8(reader);
    struct slice *keys = arena_array(arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++) keys[i] = reader_take(reader, reader_u8(reader));
    if (count > 0 && !reader->failed) *sample = (struct key_sample){keys, count};
}

/* Stores the histograms of one shard's reply, beginning with the table's index number `first`. The
 * reply for a base table has a histogram for each index. The reply for the internal table of a
 * unique index has only the one for that index. */
static void samples_gather(struct statistics_round *round, uint32_t first, uint32_t shard,
                           struct slice samples) {
    if (shard >= SAMPLED_SHARDS) return;
    struct table_statistics *all = &round->gathered;
    struct reader reader = reader_of(samples);
    for (uint32_t i = first; i < all->sampled_count && reader_left(&reader) > 0; i++)
        sample_read(&reader, &round->gathered_arena, &all->samples[i * SAMPLED_SHARDS + shard]);
}

static void counts_gather(struct statistics_round *round,
                          const struct statistics_reply *statistics_reply) {
    struct table_statistics *all = &round->gathered;
    all->rows += statistics_reply->rows;
    all->cold_rows += MIN(statistics_reply->cold_rows, statistics_reply->rows);
    all->backfilled_rows += statistics_reply->backfilled_rows;
    struct reader reader = reader_of(statistics_reply->distinct);
    struct reader sketches = reader_of(statistics_reply->sketches);
    for (uint32_t i = 0; i < all->sampled_count && reader_left(&reader) >= 8; i++) {
        const struct distinct_report report = {
            .row_count = statistics_reply->rows,
            .estimate = reader_u64(&reader),
            .sketch = reader_take(&sketches, 8 * (size_t)reader_u8(&sketches))};
        distinct_union_add(&round->distinct[i], &report);
        all->distinct[i] = distinct_union_estimate(&round->distinct[i]);
    }
}

/* ---- tables with runs of ids ---- */

/* A key of one shard's histogram, and the number of that shard's rows for which it stands. */
struct weighted_key {
    struct slice key;
    double rows;
};

static int weighted_key_compare(const void *a, const void *b, void *of) {
    (void)of;
    return slice_compare(((const struct weighted_key *)a)->key,
                         ((const struct weighted_key *)b)->key);
}

/* Merges the histograms of one index, of which samples[i] comes from round->replies[i]. */
static struct key_sample samples_merge(struct statistics_round *round,
                                       const struct key_sample *samples) {
    struct arena *arena = &round->round_arena;
    const uint32_t stride = (round->reply_count + MERGED_SHARDS_MAX - 1) / MERGED_SHARDS_MAX;
    struct yielding_sort sort = {.compare = weighted_key_compare, .arena = arena};
    uint32_t count = 0;
    double rows = 0, below = 0;
    for (uint32_t i = 0; i < round->reply_count; i += stride) count += samples[i].count;
    if (count == 0) return (struct key_sample){0};
    struct weighted_key *all = arena_array(arena, struct weighted_key, count);
    sort.items = arena_array(arena, const void *, count);
    for (uint32_t i = 0; i < round->reply_count; i += stride) {
        for (uint32_t k = 0; k < samples[i].count; k++, sort.count++) {
            all[sort.count] = (struct weighted_key){
                samples[i].keys[k], (double)round->replies[i]->rows / samples[i].count};
            sort.items[sort.count] = &all[sort.count];
            rows += all[sort.count].rows;
        }
    }
    enum status status = yielding_sort(&sort);
    CHECK(status == STATUS_OK); /* A sort without a waiter cannot be cancelled. */
    const uint32_t key_count = MIN(count, (uint32_t)MERGED_KEYS_MAX);
    struct slice *keys = arena_array(&round->gathered_arena, struct slice, key_count);
    for (uint32_t i = 0, at = 0; i < key_count; i++) {
        const double wanted = i == 0 ? 0 : rows * (i + 0.5) / key_count;
        const struct weighted_key *found = sort.items[at];
        while (at + 1 < count && (below + found->rows <= wanted || i + 1 == key_count)) {
            below += found->rows;
            found = sort.items[++at];
        }
        keys[i] = found->key;
    }
    return (struct key_sample){keys, key_count};
}

/* Combines the replies for a table with runs of ids. `table` is NULL if it has been dropped. */
static void replies_merge(struct statistics_round *round, const struct table *table) {
    struct table_statistics *all = &round->gathered;
    /* The replies keep the order of the requests, so that the result does not depend on timing. */
    for (uint32_t i = 0; i < round->request_count; i++)
        if (round->replies[i] != NULL) round->replies[round->reply_count++] = round->replies[i];
    const uint32_t count = round->reply_count;
    if (table == NULL || count == 0) return;
    const uint32_t stride = (count + SAMPLED_SHARDS - 1) / SAMPLED_SHARDS;
    struct reader *readers = arena_array(&round->round_arena, struct reader, count);
    for (uint32_t i = 0; i < count; i++) {
        readers[i] = reader_of(round->replies[i]->samples);
        if (i % stride == 0) all->sample_rows[i / stride] = round->replies[i]->sample_rows;
    }
    for (uint32_t index = 0; index < MIN(all->sampled_count, table->definition->index_count);
         index++) {
        struct arena_mark mark = arena_mark(&round->round_arena);
        struct key_sample *samples =
            arena_alloc_zeroed(&round->round_arena, count * sizeof *samples);
        for (uint32_t i = 0; i < count; i++)
            if (reader_left(&readers[i]) > 0)
                sample_read(&readers[i], &round->round_arena, &samples[i]);
        /* The histograms of a unique index come from its index table, which is spread evenly. */
        if (table->definition->indexes[index].kind != INDEX_UNIQUE)
            all->samples[index * SAMPLED_SHARDS] = samples_merge(round, samples);
        arena_release(&round->round_arena, &mark);
    }
}

/* ---- replies ---- */

static void reply_gather(struct statistics_round *round, const struct statistics_request *request) {
    const struct statistics_reply *reply = &request->rpc.answer.statistics_reply;
    round->gathered.bytes += reply->bytes_used;
    round->gathered.is_sampling |= reply->is_sampling != 0;
    if (request->index == 0)
        counts_gather(round, reply);
    else
        round->gathered.index_table_rows[request->index] += reply->rows;
    if (request->index == 0 && round->replies != NULL) {
        if (reply->rows > 0) round->replies[request->number] = reply;
        return;
    }
    if (request->index == 0 && request->sampled < SAMPLED_SHARDS)
        round->gathered.sample_rows[request->sampled] = reply->sample_rows;
    samples_gather(round, request->index, request->sampled, reply->samples);
}

static uint64_t distance(uint64_t a, uint64_t b) { return MAX(a, b) - MIN(a, b); }

static bool size_is_steady(const struct table_statistics *before,
                           const struct table_statistics *now) {
    const uint64_t change =
        distance(before->rows, now->rows) + distance(before->cold_rows, now->cold_rows);
    return !now->is_sampling && change < before->rows / STEADY_PARTS;
}

void statistics_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct statistics_request *own = CONTAINER_OF(rpc, struct statistics_request, rpc);
    struct statistics_round *round = own->round;
    struct statistics_entry *entry = round->entry;
    CHECK(round->pending > 0 && cluster->statistics_pending > 0);
    if (rpc->state == RPC_ANSWERED && rpc->answer.header.kind == MESSAGE_STATISTICS_REPLY &&
        rpc->answer.statistics_reply.status == STATUS_OK)
        reply_gather(round, own);
    cluster->statistics_pending--;
    if (--round->pending > 0) return;
    if (round->replies != NULL)
        replies_merge(round, schema_table_by_id(cluster->schemas.newest, entry->table_id));
    struct arena before = entry->known_arena;
    entry->is_steady = size_is_steady(&entry->known, &round->gathered);
    round->gathered.analysis_count = entry->known.analysis_count;
    round->gathered.is_outdated = entry->known.is_outdated && entry->refreshed_us == 0;
    entry->known = round->gathered;
    if (entry->known.is_sampling) {
        entry->interval_us >>= SAMPLING_ROUNDS - entry->sampling_count;
        entry->sampling_count = MIN(entry->sampling_count + 1, SAMPLING_ROUNDS);
    } else {
        entry->sampling_count = 0;
    }
    entry->known_arena = round->gathered_arena;
    round->gathered_arena = before;
    round_close(round);
}

/* ---- selectivity ---- */

/* Returns the eight bytes of `key` from offset `at` as a big-endian number, padded with zeros. */
static uint64_t number_at(struct slice key, size_t at) {
    return at < key.size ? slice_abbreviate(slice_part(key, at, key.size)) : 0;
}

/* Interpolates where `key` lies between `low` and `high`, from 0 to 1. It reads the bytes after
 * their common prefix as numbers. */
static double place_between(struct slice low, struct slice high, struct slice key) {
    size_t common = 0, size = MIN(low.size, high.size);
    while (common < size && low.data[common] == high.data[common]) common++;
    uint64_t from = number_at(low, common), to = number_at(high, common);
    if (to <= from) return 0.5;
    uint64_t at = number_at(key, common);
    return at <= from ? 0 : MIN(1.0, (double)(at - from) / (double)(to - from));
}

/* Estimates the fraction of the index's entries that are less than `key`. */
static double fraction_below(const struct key_sample *sample, struct slice key) {
    uint32_t low = 0, high = sample->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (slice_compare(sample->keys[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0 || low == sample->count) return low == 0 ? 0 : 1;
    return (low - 1 + place_between(sample->keys[low - 1], sample->keys[low], key)) /
           (sample->count - 1);
}

bool statistics_selectivity(const struct table_statistics *statistics, uint32_t index,
                            const struct key_range *range, double *selectivity_out) {
    double sum = 0;
    uint32_t count = 0;
    bool is_sampled = index < statistics->sampled_count;
    for (uint32_t i = 0; is_sampled && i < SAMPLED_SHARDS; i++) {
        const struct key_sample *sample = &statistics->samples[index * SAMPLED_SHARDS + i];
        if (sample->count == 0) continue;
        double above = range->upper.size == 0 ? 1 : fraction_below(sample, range->upper);
        sum += MAX(0.0, above - fraction_below(sample, range->lower));
        count++;
    }
    *selectivity_out = count > 0 ? sum / count : 0;
    return count > 0;
}

uint32_t statistics_rows(const struct table_statistics *statistics, const struct table *table,
                         struct slice rows[SAMPLE_ROWS_ALL]) {
    uint32_t count = 0, shard_count = 0;
    for (uint32_t i = 0; i < SAMPLED_SHARDS; i++)
        shard_count += statistics->sample_rows[i].size > 0;
    for (uint32_t i = 0; i < SAMPLED_SHARDS; i++) {
        struct reader reader = reader_of(statistics->sample_rows[i]);
        /* Each shard contributes the same number of rows. */
        const uint32_t end = count + SAMPLE_ROWS_ALL / MAX(shard_count, 1u);
        while (reader_left(&reader) > 0 && count < end) {
            const struct slice row = reader_take(&reader, reader_u16(&reader));
            if (reader.failed) break;
            if (row_verify(table->layout, row) == STATUS_OK) rows[count++] = row;
        }
    }
    return count;
}

/* ---- lookups ---- */

static bool entry_is_old(const struct cluster *cluster, const struct statistics_entry *entry,
                         const struct table *table) {
    if (entry->refreshed_us == 0) return true;
    if (cluster->now_us < entry->refreshed_us + entry->interval_us) return false;
    if (!entry->is_steady || entry->schema_version != table->definition->schema_version)
        return true;
    const uint64_t shard_count = route_map_of(&cluster->route, table)->shard_count;
    return cluster->now_us >= entry->refreshed_us + shard_count * STEADY_SHARD_US;
}

const struct table_statistics *cluster_statistics(struct cluster *cluster,
                                                  const struct table *table) {
    if (table_is_temporary(table)) return temp_statistics(table);
    /* The present says little about the past of a table, which may have just been emptied. */
    if (cluster->route.configuration == NULL || table->past != NULL) return NULL;
    struct statistics_entry *entry = entry_of(cluster, table);
    if (entry_is_old(cluster, entry, table) && entry_may_refresh(cluster, entry))
        entry_refresh(cluster, entry, table);
    return entry->known.samples != NULL ? &entry->known : NULL;
}

const struct table_statistics *cluster_statistics_first(struct cluster *cluster,
                                                        struct waiter *waiter,
                                                        const struct table *table) {
    const struct table_statistics *known = cluster_statistics(cluster, table);
    const uint64_t until_us = cluster->now_us + FIRST_WAIT_US;
    while ((known == NULL || known->is_sampling || known->is_outdated) &&
           cluster->route.configuration != NULL && table->past == NULL &&
           cluster->now_us < until_us) {
        const struct statistics_entry *entry = entry_of(cluster, table);
        if (known == NULL || known->is_outdated ? entry->round == NULL
                                                : entry->sampling_count > AWAITED_ROUNDS)
            break;
        if (cluster_wait_change(cluster, waiter, WAIT_CLUSTER, cluster->now_us + LOOK_AGAIN_US) !=
            STATUS_OK)
            return NULL;
        known = cluster_statistics(cluster, table);
    }
    return known;
}

void cluster_statistics_expire(struct cluster *cluster, const struct table *table) {
    if (table_is_temporary(table) || table->past != NULL) return;
    struct statistics_entry *entry = entry_of(cluster, table);
    entry->known.is_outdated = true;
    entry->refreshed_us = 0;
    (void)cluster_statistics(cluster, table);
}

bool cluster_statistics_count_inserts(struct cluster *cluster, const struct table *table,
                                      uint64_t row_count) {
    if (table_is_temporary(table)) return false;
    struct statistics_entry *entry =
        map_find(&cluster->statistics, (uint32_t)table->definition->id);
    if (entry == NULL) return false;
    entry->inserted_count += row_count;
    if (entry->inserted_count < GROWTH_MAX * MAX(entry->known.rows, (uint64_t)ROWS_FEW))
        return false;
    entry->inserted_count = 0;
    cluster_statistics_expire(cluster, table);
    return true;
}

enum awaited { AWAIT_COUNTS, AWAIT_SAMPLES };

static enum status refresh_and_wait(struct cluster *cluster, struct waiter *waiter,
                                    const struct table *table, enum awaited awaited) {
    if (table_is_temporary(table)) return STATUS_OK;
    struct statistics_entry *entry = entry_of(cluster, table);
    const uint64_t until_us = cluster->now_us + REFRESH_US;
    entry->known.analysis_count += awaited == AWAIT_SAMPLES; /* RANGE-COUNT-2 */
    bool is_asked = false;
    while (cluster->now_us < until_us && (!is_asked || entry->round != NULL ||
                                          (awaited == AWAIT_SAMPLES && entry->known.is_sampling))) {
        const bool is_due =
            !is_asked || cluster->now_us >= entry->refreshed_us + entry->interval_us;
        const bool may_refresh = is_due && entry_may_refresh(cluster, entry);
        if (may_refresh) entry_refresh(cluster, entry, table);
        is_asked = is_asked || may_refresh;
        enum status status =
            cluster_wait_change(cluster, waiter, WAIT_CLUSTER, cluster->now_us + LOOK_AGAIN_US);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status cluster_statistics_refresh(struct cluster *cluster, struct waiter *waiter,
                                       const struct table *table) {
    return refresh_and_wait(cluster, waiter, table, AWAIT_SAMPLES);
}

enum status cluster_statistics_recount(struct cluster *cluster, struct waiter *waiter,
                                       const struct table *table) {
    return refresh_and_wait(cluster, waiter, table, AWAIT_COUNTS);
}

void statistics_close(struct cluster *cluster) {
    uint64_t cursor = 0;
    for (struct statistics_entry *entry;
         (entry = map_next(&cluster->statistics, &cursor, NULL)) != NULL;) {
        arena_close(&entry->known_arena);
        if (entry->round != NULL) round_close(entry->round);
    }
    map_close(&cluster->statistics);
}
