/* cluster/dictionary/reader.h: reads the dictionary from its table in the system shard (V7). */
#ifndef CLUSTER_DICTIONARY_READER_H
#define CLUSTER_DICTIONARY_READER_H

#include "base/bytes.h"
#include "base/status.h"

struct arena;
struct cluster;
struct table;
struct txn;
struct waiter;

/* The value of a table's key begins with its version and its next index id. */
#define TABLE_VALUE_HEAD_BYTES 8

/* Opens a read-only transaction that does not depend on this daemon's dictionary version. */
struct txn *dictionary_reader_open(struct cluster *cluster, struct waiter *waiter);
void dictionary_reader_close(struct txn *txn);
/* Reads the value of a key of the dictionary, which is empty if the key does not exist. */
MUST_USE enum status dictionary_pair_read(struct txn *txn, struct slice name, struct arena *arena,
                                          struct slice *value_out);
struct pair_search {
    const struct table *table; /* The dictionary's own table. */
    struct arena *arena;
    enum status (*on_pair)(void *context, struct slice key, struct slice value);
    void *context;
};
/* Visits the pairs whose keys begin with `prefix`. */
MUST_USE enum status dictionary_pairs_visit(struct txn *txn, struct slice prefix,
                                            const struct pair_search *search);

struct dictionary_state {
    uint64_t cluster_id;
    uint32_t version, table_id_end;
};
/* Returns SNAPSHOT_ENDED if the transaction's snapshot has no dictionary. */
MUST_USE enum status dictionary_state_read(struct txn *txn, struct dictionary_state *state_out);

#endif
