/* foreign_key_private.h: the interface between the three files that enforce foreign keys. */
#ifndef SQL_DML_FOREIGN_KEY_PRIVATE_H
#define SQL_DML_FOREIGN_KEY_PRIVATE_H

#include "sql/dml/foreign_key.h"

struct dml_foreign_keys {
    struct execution *execution;
    const struct table *table;
    const struct dml_foreign_keys *cause;
    uint32_t depth;
    /* The table's own foreign keys, and the foreign keys that reference the table. */
    struct resolved_foreign_key *parents, *children;
    uint32_t parent_count, child_count;
    /* For each entry of `children`, the batch of writes that its CASCADE or SET NULL makes to the
     * child table. Created on first use. */
    struct dml_batch **batches;
    struct arena *arena; /* Holds the keys that are being looked up. */
};

/* Returns whether foreign key checks may wait for locks. They may not between txn_begin_attempt and
 * its end, because an upsert writes speculatively there and undoes its work instead of waiting
 * (ON-DUPLICATE-1). */
static inline enum wait_policy wait_policy_of(const struct txn *txn) {
    return txn_is_in_attempt(txn) ? WAIT_NOWAIT : WAIT_TIMEOUT;
}

/* ---- foreign_key_lookup.c ---- */

/* A key to look up in the other table, and the write that needs it. */
struct lookup_key {
    struct slice key;
    uint32_t write; /* The index of the write in its batch. */
};
struct lookup_keys {
    struct lookup_key *items;
    uint32_t count, capacity;
    /* The distinct keys, encoded as the list of points or ranges that a scan reads. */
    struct slice positions;
    uint32_t position_count;
    /* For each distinct key, the index of its first entry in the sorted `items`. One extra entry at
     * the end holds `count`. */
    uint32_t *firsts;
};

/* Describes how columns of a row form a key prefix in an index of the other table. */
struct key_source {
    const struct row_layout *layout;
    const uint16_t *columns;
    uint16_t count;
    const struct key_layout *key; /* NULL if there is no such index. */
};

/* Sorts the keys and encodes each distinct key for a scan, either as a point or as the range of all
 * keys with that prefix. */
void lookup_keys_finish(struct lookup_keys *keys, enum position_kind kind, struct arena *arena);
void lookup_keys_add(struct lookup_keys *keys, struct slice key, uint32_t write,
                     struct arena *arena);
/* Marks as refused all writes that need the distinct key with index `position`. */
void lookup_keys_mark(const struct lookup_keys *keys, uint32_t position, uint8_t *is_refused);
/* Encodes the row's columns as a key of the other table's index. Returns NOT_FOUND if a column is
 * NULL, and INVALID if the index is missing or cannot hold the values. */
MUST_USE enum status lookup_key_encode(const struct key_source *source, struct slice row,
                                       struct arena *arena, struct slice *key_out);
bool lookup_key_is_unchanged(const struct key_source *source, const struct row_write *write,
                             struct arena *arena);

/* ---- foreign_key.c ---- */

/* Fails the statement because of a violated foreign key. */
MUST_USE enum status dml_report_violation(struct execution *execution, enum mysql_error error,
                                          const struct resolved_foreign_key *constraint);
/* Removes the refused writes from `spec`, with a warning for each. */
void dml_drop_refused(struct dml_foreign_keys *foreign_keys,
                      const struct resolved_foreign_key *constraint, enum mysql_error error,
                      const uint8_t *is_refused, struct write_spec *spec);

/* ---- foreign_key_action.c ---- */

/* Enforces each foreign key that references the table, after the writes of `spec` have deleted or
 * changed parent rows. */
MUST_USE enum status dml_children_enforce(struct dml_foreign_keys *foreign_keys,
                                          const struct write_spec *spec);
/* Refuses the update of one row before it is written if a RESTRICT child references its old key.
 * InnoDB checks the children before it inserts the new key, so such an update must not wait for
 * that key. The check after the write is still needed, because a child may arrive in between. */
MUST_USE enum status dml_children_restrict_early(const struct dml_sending *sending,
                                                 const struct write_spec *spec);
MUST_USE enum status dml_children_filter(struct dml_foreign_keys *foreign_keys,
                                         const struct resolved_foreign_key *constraint,
                                         struct write_spec *spec);

#endif
