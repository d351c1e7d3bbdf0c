/* row_cache.c: the entries of a transaction's cache of locked rows. The invariants are in
 * row_cache.h.
 *
 * Each table has a hash table from primary keys to entries. The keys and rows are in one arena, so
 * a replaced row frees no memory. A transaction that has used up half of its bound empties the
 * cache at its next locking request, which lets a long transaction keep its latest rows.
 */
#include "cluster/txn/row_cache.h"

#include "base/slice_map.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "cluster/txn/txn.h"
#include "row/format/stub.h"

#define TXN_BYTES_MAX    (2 * LOCKED_ROWS_BYTES_MAX)
#define DAEMON_BYTES_MAX (64 * MIB)
/* An entry and its share of a hash table that has just doubled. */
#define ENTRY_BYTES (sizeof(struct cached_row) + 80)
/* The tables are searched one by one, and this charge bounds their number. */
#define TABLE_BYTES (4 * KIB)

struct cached_table {
    struct cached_table *next;
    uint64_t table_id, schema_version;
    struct slice_map rows; /* Maps a primary key to its struct cached_row. */
};

/* The entries of index tables and the rows of a shadow table are written without passing through
 * this cache. */
static bool table_is_cacheable(const struct table *table) {
    return table->definition->shadow == NULL && !schema_table_of(table)->is_index_table;
}

static struct cached_table *table_find(const struct row_cache *cache, const struct table *table) {
    struct cached_table *cached = cache->tables;
    while (cached != NULL && cached->table_id != table->definition->id) cached = cached->next;
    return cached;
}

/* Charges memory to both bounds of ROW-CACHE-5, or returns false. */
static bool cache_charge(struct txn *txn, size_t bytes) {
    struct cluster *cluster = txn->cluster;
    if (txn->row_cache.bytes + bytes > TXN_BYTES_MAX) return false;
    if (cluster->row_cache_bytes + bytes > DAEMON_BYTES_MAX) return false;
    if (txn->row_cache.memory == NULL) txn->row_cache.memory = call_arena_take(cluster);
    txn->row_cache.bytes += bytes;
    cluster->row_cache_bytes += bytes;
    return true;
}

/* Returns the table's entries for new rows, or NULL if there is no room. */
static struct cached_table *table_open(struct txn *txn, const struct table *table) {
    struct row_cache *cache = &txn->row_cache;
    struct cached_table *cached = table_find(cache, table);
    if (cached == NULL) {
        if (!cache_charge(txn, TABLE_BYTES)) return NULL;
        cached = arena_new(&cache->memory->arena, struct cached_table);
        cached->table_id = table->definition->id;
        cached->next = cache->tables;
        cache->tables = cached;
        slice_map_open(&cached->rows, txn->cluster->options.source, txn->cluster->options.seed);
    }
    if (cached->schema_version != table->definition->schema_version) slice_map_close(&cached->rows);
    cached->schema_version = table->definition->schema_version;
    return cached;
}

static void table_put(struct txn *txn, struct cached_table *cached, const struct cached_row *row) {
    const bool is_short =
        row->row.size <= MIN(LOCKED_ROW_BYTES_MAX, txn->cluster->options.row_bytes_max);
    if (!is_short || !cache_charge(txn, ENTRY_BYTES + row->key.size + row->row.size)) {
        slice_map_remove(&cached->rows, row->key);
        return;
    }
    struct arena *arena = &txn->row_cache.memory->arena;
    struct cached_row *entry = arena_new(arena, struct cached_row);
    *entry = *row;
    entry->key = arena_copy(arena, row->key);
    entry->row = arena_copy(arena, row->row);
    slice_map_put(&cached->rows, entry->key, entry);
}

/* ---- requests and replies ---- */

struct cache_request row_cache_request(struct txn *txn, const struct table *table,
                                       uint32_t bytes_max) {
    if (bytes_max == 0 || !table_is_cacheable(table)) return (struct cache_request){0};
    if (txn->row_cache.bytes > TXN_BYTES_MAX / 2) row_cache_clear(txn);
    if (txn->cluster->row_cache_bytes + bytes_max > DAEMON_BYTES_MAX) bytes_max = 0;
    return (struct cache_request){bytes_max, txn->row_cache.change_count};
}

void row_cache_absorb(struct txn *txn, const struct table *table, uint16_t partition,
                      const struct cache_request *request, const struct rpc *rpc) {
    struct txn_shard *entry = request->bytes_max == 0 ? NULL : txn_shard_find(txn, rpc->shard);
    if (entry == NULL) return;
    const struct message *reply = &rpc->answer;
    const bool is_read = reply->header.kind == MESSAGE_ROWS;
    entry->deferred_bytes_left =
        is_read ? reply->rows.deferred_bytes_max : reply->written.deferred_bytes_max;
    struct reader reader =
        reader_of(is_read ? reply->rows.locked_rows : reply->written.locked_rows);
    if (reader_left(&reader) == 0) return;
    if (request->change_count != txn->row_cache.change_count) return; /* ROW-CACHE-3 */
    struct cached_table *cached = table_open(txn, table);
    for (struct pack_locked_row locked; cached != NULL && unpack_locked_row(&reader, &locked);)
        table_put(txn, cached,
                  &(struct cached_row){locked.key, locked.row, locked.lock_mode, rpc->shard,
                                       partition, locked.is_written});
}

/* ---- lookups ---- */

struct cached_table *row_cache_table(const struct txn *txn, const struct table *table) {
    struct cached_table *cached = table_find(&txn->row_cache, table);
    if (cached == NULL || cached->schema_version != table->definition->schema_version) return NULL;
    /* In these cases a request fails, and the caller must learn that (LOCK-ORDER-3, V5). */
    return txn_has_conflict(txn) || txn->incarnation != txn->cluster->incarnation ? NULL : cached;
}

const struct cached_row *row_cache_find(struct txn *txn, const struct cached_table *cached,
                                        struct slice key) {
    const struct cached_row *row = slice_map_find(&cached->rows, key);
    if (row == NULL) return NULL;
    const struct txn_shard *entry = txn_shard_find(txn, row->shard);
    const struct route_shard *route = route_shard_find(&txn->cluster->route, row->shard);
    const bool is_locked =
        entry != NULL && route != NULL && route->is_reachable && route->term == entry->term;
    return is_locked ? row : NULL; /* ROW-CACHE-4 */
}

/* Returns whether the keys that would go to one shard have their entries from that shard. */
static bool split_is_cached(struct txn *txn, const struct cached_table *cached,
                            const struct scan_split *split) {
    struct reader reader = reader_of(split->positions);
    for (struct slice key; unpack_point(&reader, &key);) {
        const struct cached_row *row = row_cache_find(txn, cached, key);
        if (row == NULL || row->shard != split->shard || row->partition != split->partition)
            return false;
    }
    return true;
}

/* The shards return rows one partition after the other (SCAN-5), and none of a pruned partition. */
static bool search_reads_cached_partition(struct txn *txn, const struct cached_table *cached,
                                          const struct split_spec *search, struct arena *arena) {
    const struct arena_mark mark = arena_mark(arena);
    struct scan_split one;
    uint32_t count, key_count = 0;
    const struct scan_split *splits = scan_split(txn->cluster, search, arena, &one, &count);
    bool is_cached = true;
    for (uint32_t i = 0; i < count && is_cached; i++) {
        is_cached =
            splits[i].partition == splits[0].partition && split_is_cached(txn, cached, &splits[i]);
        key_count += splits[i].position_count;
    }
    arena_release(arena, &mark);
    return is_cached && key_count == search->position_count;
}

bool row_cache_has_keys(struct txn *txn, const struct split_spec *search, enum lock_mode lock_mode,
                        struct arena *arena) {
    const struct cached_table *cached = row_cache_table(txn, search->table);
    if (cached == NULL || search->index != 0 || search->position_kind != POSITION_POINTS ||
        search->position_count > STEP_ROWS_MAX)
        return false;
    struct reader reader = reader_of(search->positions);
    for (struct slice key; unpack_point(&reader, &key);) {
        const struct cached_row *row = row_cache_find(txn, cached, key);
        if (row == NULL || row->lock_mode < lock_mode) return false;
        if (lock_mode == LOCK_NONE && !row->is_written) return false;
    }
    return !reader.failed && (search->table->partitions == NULL ||
                              search_reads_cached_partition(txn, cached, search, arena));
}

/* ---- writes and undos (ROW-CACHE-2) ---- */

void row_cache_write(struct txn *txn, const struct table *table, const struct cached_row *written) {
    txn->row_cache.change_count++;
    struct cached_table *cached = table_open(txn, table);
    if (cached != NULL) table_put(txn, cached, written);
}

void row_cache_forget_keys(struct txn *txn, const struct table *table, struct slice points) {
    txn->row_cache.change_count++;
    struct cached_table *cached = table_find(&txn->row_cache, table);
    struct reader reader = reader_of(points);
    for (struct slice key; cached != NULL && cached->rows.count > 0 && unpack_point(&reader, &key);)
        slice_map_remove(&cached->rows, key);
}

void row_cache_forget_table(struct txn *txn, const struct table *table) {
    txn->row_cache.change_count++;
    struct cached_table *cached = table_find(&txn->row_cache, table);
    if (cached != NULL) slice_map_close(&cached->rows);
}

void row_cache_clear(struct txn *txn) {
    struct row_cache *cache = &txn->row_cache;
    for (struct cached_table *cached = cache->tables; cached != NULL; cached = cached->next)
        slice_map_close(&cached->rows);
    if (cache->memory != NULL) call_arena_give(txn->cluster, cache->memory);
    txn->cluster->row_cache_bytes -= cache->bytes;
    *cache = (struct row_cache){.change_count = cache->change_count + 1};
}

void row_cache_clear_all(struct cluster *cluster) {
    LIST_EACH(link, &cluster->txns) row_cache_clear(CONTAINER_OF(link, struct txn, link));
}
