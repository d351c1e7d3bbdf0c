/* cluster/txn/row_cache.h: a transaction's cache of the rows that it has locked (X18).
 *
 * No other transaction can change a locked row, so the lock is all the coherence that this cache
 * needs. Client caches with locks work in the same way in object databases (Franklin, Carey and
 * Livny, "Transactional Client-Server Cache Consistency", ACM TODS 1997), except that this one ends
 * with its transaction. The shards fill it through their replies, and txn_write through its rows.
 *
 *   (ROW-CACHE-1) An entry has the newest row that the transaction sees, or says that the key has
 *       no row. The transaction holds at least the entry's lock in the entry's shard. An entry
 *       describes one partition, because a hidden row id may occur in several.
 *   (ROW-CACHE-2) Every write replaces or removes the entries that it could make wrong. An undo and
 *       a release of locks empty the whole cache.
 *   (ROW-CACHE-3) A reply is cached only if the transaction has written, undone and released
 *       nothing since the request was sent. A nested statement could otherwise have outdated it.
 *   (ROW-CACHE-4) An entry is not used once the daemon knows that its shard has lost the lock, by
 *       a fail-over or a closed connection. Before that, the transaction may still read it, but
 *       cannot commit (X1).
 *   (ROW-CACHE-5) The cache of a transaction and those of the whole daemon are bounded in bytes. A
 *       row that does not fit is read from its shard again.
 */
#ifndef CLUSTER_TXN_ROW_CACHE_H
#define CLUSTER_TXN_ROW_CACHE_H

#include "base/bytes.h"
#include "row/table/access_mode.h"

struct arena;
struct call_arena;
struct cluster;
struct table;
struct txn;

struct cached_row {
    struct slice key;
    struct slice row; /* It is empty if the key has no row. */
    enum lock_mode lock_mode;
    uint16_t shard;
    uint16_t partition; /* It counts as in scan_table_id. */
    bool is_written;    /* The row is the transaction's own, so its snapshot sees this row too. */
};

struct cached_table;
struct row_cache {
    struct call_arena *memory;   /* It is NULL while the cache is empty. */
    struct cached_table *tables; /* A linked list. */
    size_t bytes;
    uint32_t change_count; /* Counts the events of ROW-CACHE-3. */
};

/* The bytes of locked rows that are worth fetching on the chance that a later statement needs them.
 */
#define ROW_CACHE_GUESS_BYTES 16384u

/* The state that a request keeps for its reply. */
struct cache_request {
    uint32_t bytes_max; /* For the request's cache_bytes_max. 0 caches nothing. */
    uint32_t change_count;
};
/* Prepares a request that asks for at most `bytes_max` of locked rows. It may empty the cache to
 * make room. */
struct cache_request row_cache_request(struct txn *txn, const struct table *table,
                                       uint32_t bytes_max);
struct rpc;
/* Caches the locked rows of a successful READ, WRITE or CHANGE, and notes how many bytes of writes
 * its shard lets the transaction defer. */
void row_cache_absorb(struct txn *txn, const struct table *table, uint16_t partition,
                      const struct cache_request *request, const struct rpc *rpc);

/* Returns the entries of this table, or NULL if it has none that the transaction may use now. */
struct cached_table *row_cache_table(const struct txn *txn, const struct table *table);
/* Returns the entry of a primary key, or NULL. It is valid until the next request or wait. */
const struct cached_row *row_cache_find(struct txn *txn, const struct cached_table *cached,
                                        struct slice key);
/* Records a row that the transaction has written, or removes the key's entry if the row cannot be
 * cached. */
void row_cache_write(struct txn *txn, const struct table *table, const struct cached_row *written);
/* These remove entries before a write. `points` are primary keys, packed by scan_add_point. */
void row_cache_forget_keys(struct txn *txn, const struct table *table, struct slice points);
void row_cache_forget_table(struct txn *txn, const struct table *table);
void row_cache_clear(struct txn *txn);
/* Empties the caches of all transactions, whose fibers must be suspended. */
void row_cache_clear_all(struct cluster *cluster);

struct split_spec;
/* Returns whether the search is a lookup of primary keys that all have entries with at least this
 * lock. In a partitioned table, they must be in the only partition that the search reads. */
bool row_cache_has_keys(struct txn *txn, const struct split_spec *search, enum lock_mode lock_mode,
                        struct arena *arena);

#endif
