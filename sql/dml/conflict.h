/* sql/dml/conflict.h: finds and locks the rows that hold the unique keys of a proposed row.
 *
 * All functions run inside a lock attempt of the transaction (txn_begin_attempt), and return the
 * statuses of cluster/ without entering them into the diagnostics.
 */
#ifndef SQL_DML_CONFLICT_H
#define SQL_DML_CONFLICT_H

#include "sql/dml/private.h"

/* A row that a statement wants to insert. */
struct proposal {
    struct slice row;
    /* Its AUTO_INCREMENT value is newly generated, so keys with that column are not looked up. */
    bool is_counter_fresh;
};

struct conflict {
    uint32_t index;   /* the first index, in the definition's order, in which the key is taken */
    struct slice row; /* the row that holds the key; empty with CONFLICTS_SKIPPED */
    /* The batch has written that row already. conflict_find leaves this false. */
    bool is_written;
};

/* The statement's action on a conflict. It decides which keys and rows are locked. */
enum conflict_use {
    CONFLICTS_SKIPPED,  /* INSERT IGNORE: a shared lock on the first key that is taken */
    CONFLICTS_UPDATED,  /* ON DUPLICATE KEY UPDATE: the first conflicting row */
    CONFLICTS_REPLACED, /* REPLACE: all conflicting rows */
};

struct conflict_search {
    struct execution *execution;
    const struct table *table;
    enum conflict_use use;
    int32_t counter_column;    /* -1: the table has none */
    struct value_table *keys;  /* by index: the keys of a batch's proposals */
    struct key_state **states; /* by proposal and index; NULL: cannot conflict */
};

/* Whether a row could be refused for its key in the index, whatever its values are. */
bool conflict_index_is_unique(const struct table *table, uint32_t index);
/* Whether the proposal's key in the index is one that the functions below look up. */
bool conflict_is_possible(const struct conflict_search *search, const struct proposal *proposal,
                          uint32_t index);
/* Whether `row` has the key of `other` in the index. A key with a NULL equals no other. */
bool conflict_keys_equal(const struct conflict_search *search, uint32_t index, struct slice row,
                         struct slice other);

/* Waits for the locks of one row, and finds its first conflict in the indexes from `index_from` on.
 * Returns NOT_FOUND if there is none. The row is a temporary. The call may undo the attempt and
 * begin another, so the attempt must not have written. */
MUST_USE enum status conflict_find(const struct conflict_search *search,
                                   const struct proposal *proposal, uint32_t index_from,
                                   struct conflict *conflict_out);

/* Whether the table's keys can be looked up in batches. */
bool conflict_can_batch(const struct table *table);
/* Locks and reads for all proposals at once, into `arena`. Returns LOCK_NOWAIT instead of waiting,
 * and BUSY when the rows are too large for a batch. */
MUST_USE enum status conflict_batch_load(struct conflict_search *search,
                                         const struct proposal *proposals, uint32_t count,
                                         struct arena *arena);
/* As conflict_find for the batch's proposal at `place`, after the writes that were noted. Returns
 * BUSY when those writes have made a key matter that was not looked up. */
MUST_USE enum status conflict_batch_find(const struct conflict_search *search, uint32_t place,
                                         uint32_t index_from, struct conflict *conflict_out);
/* The write's row must live as long as the batch. */
void conflict_batch_note(const struct conflict_search *search, const struct row_write *write);

#endif
