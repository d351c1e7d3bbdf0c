/* foreign_key.h: writes rows while enforcing foreign keys and running their actions. */
#ifndef SQL_DML_FOREIGN_KEY_H
#define SQL_DML_FOREIGN_KEY_H

#include "sql/common/foreign_key.h"
#include "sql/dml/private.h"

/* Collects the foreign keys in which `table` is the child or the parent. Returns NULL if there are
 * none, or if foreign_key_checks is 0. When a referential action writes the table, `cause` belongs
 * to the table whose change triggered the action. It is NULL for the statement's own writes. */
struct dml_foreign_keys *dml_foreign_keys_open(struct execution *execution,
                                               const struct table *table,
                                               const struct dml_foreign_keys *cause);
/* The context of dml_send. `foreign_keys` is NULL if no foreign keys are to be enforced. */
struct dml_sending {
    struct txn *txn;
    struct dml_foreign_keys *foreign_keys;
    struct arena *arena;
    struct dml_mirror *mirror; /* NULL unless the table is being rebuilt online. */
};
/* Calls txn_write and enforces the foreign keys. It locks the parents of new rows, and fails with
 * ER_NO_REFERENCED_ROW_2 (1452) if one is missing. It runs CASCADE and SET NULL on the children of
 * removed keys, and otherwise fails with ER_ROW_IS_REFERENCED_2 (1451) if a child exists. These
 * errors go to the diagnostics. The statuses of cluster/ are returned unreported. */
MUST_USE enum status dml_send(const struct dml_sending *sending, const struct write_spec *spec);
/* Enforces the foreign keys for the writes in batch->unchecked, as dml_send would have for all of
 * them together (FOREIGN-KEY-3). Errors go to the diagnostics. */
MUST_USE enum status dml_foreign_keys_catch_up(struct dml_batch *batch);
/* Checks the foreign keys of the batch's table after its writes, and any others, have been made. It
 * runs no action, and fails if a child is left without a parent. It reports errors like
 * dml_send. */
MUST_USE enum status dml_foreign_keys_verify(const struct dml_batch *batch);
/* Implements IGNORE: removes the writes that would violate a foreign key, with a warning for each.
 * *count_io is the number of writes before and after. */
MUST_USE enum status dml_foreign_keys_filter(struct dml_foreign_keys *foreign_keys,
                                             struct row_write *writes, uint32_t *count_io);
/* Checks that the rows have their parents at the transaction's snapshot. Returns NOT_FOUND if one
 * does not. It writes nothing, takes no locks and reports no error. */
MUST_USE enum status dml_parents_find(struct txn *txn,
                                      const struct resolved_foreign_key *constraint,
                                      const struct write_spec *spec, struct arena *arena);
/* Takes shared locks on the parents that the writes need under all of their table's foreign keys.
 * Returns NOT_FOUND, with the position of the foreign key, if one is missing. It reports no error.
 */
MUST_USE enum status dml_parents_lock(struct txn *txn, const struct schema *schema,
                                      const struct write_spec *spec, struct arena *arena,
                                      uint32_t *violated_out);
/* Returns whether a new row has parents to look up, and whether that is possible before its column
 * `unknown_column` has a value. */
bool dml_parents_are_known(const struct dml_foreign_keys *foreign_keys, uint32_t unknown_column);
/* Starts to lock the parents of the only row that an autocommit INSERT will write (FOREIGN-KEY-11).
 * The transaction must have no locks, and must lock optimistically. Call dml_parents_end whatever
 * the result is. Neither function reports an error, and a missing parent is none. */
MUST_USE enum status dml_parents_begin(struct dml_foreign_keys *foreign_keys, struct slice row);
/* Waits for those parents if `status` is OK. Otherwise drops the lookups and returns `status`. */
MUST_USE enum status dml_parents_end(struct dml_foreign_keys *foreign_keys, enum status status);
/* Returns whether the table references itself, so that one row of a batch may be the parent of
 * another. */
bool dml_is_self_referencing(const struct dml_foreign_keys *foreign_keys);
/* Returns the table whose change has begun the cascade, or NULL if these are not the foreign keys
 * of a table that an action writes. `foreign_keys` may be NULL. */
const struct table *dml_cascade_origin(const struct dml_foreign_keys *foreign_keys);
/* Returns whether deleting a row of the table triggers CASCADE or SET NULL. */
bool dml_has_delete_action(const struct dml_foreign_keys *foreign_keys);
/* Returns whether a foreign key references this column of the table. */
bool dml_is_referenced(const struct execution *execution, const struct table *table,
                       uint32_t column);
/* Sets *has_cycle_out to whether a chain of foreign keys leads from the table back to itself, so
 * that a referential action could change the table again. `foreign_keys` may be NULL. */
MUST_USE enum status dml_foreign_keys_find_cycle(struct dml_foreign_keys *foreign_keys,
                                                 bool *has_cycle_out);
/* Returns whether the table of `child` has a foreign key to `parent`. A self-reference does not
 * count. `child` may be NULL. */
bool dml_is_child_of(const struct dml_foreign_keys *child, const struct table *parent);

#endif
