/* conflict.h: finds and locks the stored rows whose unique keys conflict with a new row.
 *
 * All functions run inside a lock attempt (txn_begin_attempt), a scope whose locks can be released
 * again. They return the statuses of cluster/ and add no error to the diagnostics.
 */
#ifndef SQL_DML_CONFLICT_H
#define SQL_DML_CONFLICT_H

#include "sql/dml/private.h"

/* A row that a statement wants to insert. */
struct proposal {
    struct slice row;
    /* The row's AUTO_INCREMENT value was just generated, so keys that include that column are
     * assumed to be free and are not looked up. */
    bool is_counter_fresh;
};

struct conflict {
    uint32_t index;   /* The first index, in definition order, that already has the key. */
    struct slice row; /* The row that has the key. Empty with CONFLICTS_SKIPPED. */
    /* True if the conflicting row was written by an earlier row of the same batch, not read from a
     * shard. conflict_find leaves this false. */
    bool is_written;
};

/* The statement's action on a conflict. It decides which keys and rows are locked. */
enum conflict_use {
    CONFLICTS_SKIPPED,  /* INSERT IGNORE takes a shared lock on the first key that exists. */
    CONFLICTS_UPDATED,  /* ON DUPLICATE KEY UPDATE locks the first conflicting row. */
    CONFLICTS_REPLACED, /* REPLACE locks all conflicting rows. */
};

struct conflict_search {
    struct execution *execution;
    const struct table *table;
    enum conflict_use use;
    int32_t counter_column; /* The AUTO_INCREMENT column, or -1. */
    /* For each index, a hash table of the keys of the batch's proposed rows. */
    struct value_table *keys;
    /* The state of each proposed row's key in each index. NULL if that key cannot conflict. */
    struct key_state **states;
};

/* Returns whether a new row can be a duplicate in this index. That is false for a primary key that
 * is a hidden row id, and for a unique index that a schema change has put into the delete-only
 * state, in which no entries are added. */
bool conflict_index_is_unique(const struct table *table, uint32_t index);
/* Returns whether the proposed row's key in the index needs a lookup. It needs none if the index is
 * not unique, if the key has a NULL, or if it includes a newly generated AUTO_INCREMENT value. */
bool conflict_is_possible(const struct conflict_search *search, const struct proposal *proposal,
                          uint32_t index);
/* Returns whether two rows have the same key in the index. A key with a NULL equals no key. */
bool conflict_keys_equal(const struct conflict_search *search, uint32_t index, struct slice row,
                         struct slice other);

/* Finds and locks the first stored row that shares a unique key with the proposed row, in the
 * indexes from `index_from` on. It waits for locks if necessary, and returns NOT_FOUND if there is
 * no conflict. The row found is allocated in the evaluation arena. The call may release all locks
 * taken since txn_begin_attempt and start again, so nothing may have been written since then. */
MUST_USE enum status conflict_find(const struct conflict_search *search,
                                   const struct proposal *proposal, uint32_t index_from,
                                   struct conflict *conflict_out);

/* Weakens the lock on the primary key of a proposed row that updates another row instead of being
 * inserted (DML-CONFLICT-5). */
MUST_USE enum status conflict_abandon(const struct conflict_search *search,
                                      const struct proposal *proposal);

/* Returns whether conflict_batch_load supports the table. It needs each unique index to be stored
 * as an index table, which maps a unique key to the primary key of its row. Multi-valued indexes
 * and the indexes of temporary tables have no such mapping. */
bool conflict_can_batch(const struct table *table);
/* Locks the keys of all proposed rows and reads the conflicting rows into `arena`. Returns
 * LOCK_NOWAIT instead of waiting, and BUSY if the conflicting rows exceed 8 MiB. */
MUST_USE enum status conflict_batch_load(struct conflict_search *search,
                                         const struct proposal *proposals, uint32_t count,
                                         struct arena *arena);
/* Finds the first conflict of the batch's proposed row number `place`, in memory. The result
 * reflects the writes given to conflict_batch_note. Returns NOT_FOUND if there is no conflict, and
 * BUSY if the answer depends on a key that was not looked up. */
MUST_USE enum status conflict_batch_find(const struct conflict_search *search, uint32_t place,
                                         uint32_t index_from, struct conflict *conflict_out);
/* Records a write, so that later rows of the batch see its keys. The bytes of the write's row must
 * live as long as the batch. */
void conflict_batch_note(const struct conflict_search *search, const struct row_write *write);
/* Does the work of conflict_abandon for the batch, after all its writes were noted. */
MUST_USE enum status conflict_batch_abandon(const struct conflict_search *search,
                                            const struct row_write *proposed, uint32_t count,
                                            struct arena *arena);

#endif
