/* foreign_key_private.h: the interface between the files that enforce foreign keys. */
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
    /* The new foreign keys by which the shadow tables of online rebuilds reference the table. They
     * are not among `children`, because they refuse nothing yet (MIRROR-5). */
    struct resolved_foreign_key *shadows;
    uint32_t shadow_count;
    /* For each entry of `children`, the batch of writes that its CASCADE or SET NULL makes to the
     * child table. Created on first use. */
    struct dml_batch **batches;
    struct child_virtuals **virtuals; /* The same for the expressions of the child table. */
    struct arena *arena;              /* Holds the keys that are being looked up. */
    /* The lookups between dml_parents_begin and dml_parents_end, one for each of `parents`. */
    struct parent_lookup *early_lookups;
    bool holds_parents; /* Those lookups have found and locked all parents (FOREIGN-KEY-11). */
    bool only_verifies; /* See dml_foreign_keys_verify. */
};

/* Returns whether foreign key checks may wait for locks. They may not between txn_begin_attempt and
 * its end, because an upsert writes speculatively there and undoes its work instead of waiting
 * (ON-DUPLICATE-1). */
static inline enum wait_policy wait_policy_of(const struct txn *txn) {
    return txn_is_in_attempt(txn) ? WAIT_NOWAIT : WAIT_TIMEOUT;
}

/* ---- foreign_key_lookup.c ---- */

/* A key to look up in the other table, and the write that needs it. */
struct foreign_lookup {
    struct slice position; /* The leading columns, encoded for the index that is searched. */
    struct slice rest;     /* The other columns, encoded in the parent's types. Usually empty. */
    uint32_t write;        /* The index of the write in its batch. */
};
enum lookup_target { LOOKUP_PARENTS, LOOKUP_CHILDREN };
struct foreign_lookups {
    const struct resolved_foreign_key *constraint;
    enum lookup_target target;
    struct foreign_lookup *items;
    uint32_t count, capacity;
    uint32_t position_count; /* The number of distinct positions. */
    /* For each distinct position, the index of its first entry in the sorted `items`. One extra
     * entry at the end holds `count`. */
    uint32_t *firsts;
};
/* The entries of `items` from `first` up to, but not including, `end`. */
struct lookup_match {
    uint32_t first, end;
};

/* Returns whether an update leaves these columns unchanged. InnoDB compares bytes here, so a change
 * from 'gb' to 'GB' cascades to the children even if the collation treats both as the same key. */
bool lookup_key_is_unchanged(const struct row_layout *layout, const uint16_t *columns,
                             uint16_t count, const struct row_write *write, struct arena *arena);
/* Converts a value from the type of one end of a foreign key to that of the other end. Returns
 * false if the value would change. It does not check the length of a string. */
bool lookup_value_convert(const struct column_type *from, const struct column_type *to,
                          struct arena *arena, struct value *value_io);
/* Adds the key of a row. Returns without adding it
 *   NOT_FOUND  if a column is NULL
 *   INVALID    if the other table is missing or cannot hold the values */
MUST_USE enum status lookup_keys_add(struct foreign_lookups *keys, struct slice row, uint32_t write,
                                     struct arena *arena);
/* Sorts the keys and counts their distinct positions. */
void lookup_keys_finish(struct foreign_lookups *keys, struct arena *arena);
/* Returns whether the index decides alone which rows match, so that `rest` is empty. */
bool lookup_keys_are_indexed(const struct foreign_lookups *keys);
/* Returns a scan, as yet without locks, of `count` distinct positions from number `first` on. */
struct scan_spec lookup_keys_scan(const struct foreign_lookups *keys, uint32_t first,
                                  uint32_t count, struct arena *arena);
/* Returns the keys that a row matches, which the scan has found at the given distinct position. */
struct lookup_match lookup_keys_match(const struct foreign_lookups *keys, uint32_t position,
                                      struct slice row, struct arena *arena);
/* Sets is_refused to `value` for the writes of the matching keys. */
void lookup_keys_mark(const struct foreign_lookups *keys, struct lookup_match match, uint8_t value,
                      uint8_t *is_refused);

/* ---- foreign_key.c ---- */

/* Fails the statement because of a violated foreign key. If the key is not validated yet, it tells
 * the ALTER TABLE instead, and returns OK (FOREIGN-KEY-6). */
MUST_USE enum status dml_report_violation(struct execution *execution, enum mysql_error error,
                                          const struct resolved_foreign_key *constraint);
/* Works like dml_parents_find, with locks of the given mode. */
MUST_USE enum status dml_parents_read(struct txn *txn,
                                      const struct resolved_foreign_key *constraint,
                                      const struct write_spec *spec, enum lock_mode lock_mode,
                                      struct arena *arena);
/* Removes the refused writes from `spec`, with a warning for each. A key that is not validated yet
 * removes none. */
void dml_drop_refused(struct dml_foreign_keys *foreign_keys,
                      const struct resolved_foreign_key *constraint, enum mysql_error error,
                      const uint8_t *is_refused, struct write_spec *spec);

/* ---- foreign_key_virtual.c ---- */

/* Completes the `values` of a row whose columns the action of children[place] has set. It computes
 * the VIRTUAL columns in `arena`, and evaluates the CHECK constraints on those that change. */
MUST_USE enum status dml_child_generate(struct dml_foreign_keys *foreign_keys, uint32_t place,
                                        struct arena *arena, struct value *values);

/* ---- foreign_key_action.c ---- */

/* Returns whether the actions for these writes must run for one write after the other. They must if
 * ON UPDATE CASCADE references a non-unique key. One parent may then take the key that a later one
 * gives up, and the children follow both changes, as in InnoDB. */
bool dml_children_follow_singly(const struct dml_foreign_keys *foreign_keys,
                                const struct write_spec *spec);
/* Enforces each foreign key that references the table, after the writes of `spec` have deleted or
 * changed parent rows. */
MUST_USE enum status dml_children_enforce(struct dml_foreign_keys *foreign_keys,
                                          const struct write_spec *spec);
/* Refuses the update or deletion of one row before it is written if a RESTRICT child references its
 * old key. InnoDB checks the children before it changes other keys, so such a write must not wait
 * for those. The check after the write is still needed, because a child may arrive in between. */
MUST_USE enum status dml_children_restrict_early(const struct dml_sending *sending,
                                                 const struct write_spec *spec);
MUST_USE enum status dml_children_filter(struct dml_foreign_keys *foreign_keys,
                                         const struct resolved_foreign_key *constraint,
                                         struct write_spec *spec);

#endif
