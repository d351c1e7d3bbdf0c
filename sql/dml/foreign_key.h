/* foreign_key.h: writes rows while enforcing foreign keys and running their actions. */
#ifndef SQL_DML_FOREIGN_KEY_H
#define SQL_DML_FOREIGN_KEY_H

#include "sql/common/foreign_key.h"
#include "sql/dml/private.h"

/* Collects the foreign keys in which `table` is the child or the parent. Returns NULL if there are
 * none, or if foreign_key_checks is 0. When a referential action writes the table, `cause` belongs
 * to the table whose change triggered the action. It is NULL for the statement's own writes. */
struct dml_relations *dml_relations_open(struct execution *execution, const struct table *table,
                                         const struct dml_relations *cause);
/* The context of dml_send. `relations` is NULL if no foreign keys are to be enforced. */
struct dml_sending {
    struct txn *txn;
    struct dml_relations *relations;
    struct arena *arena;
};
/* Calls txn_write and enforces the foreign keys. It locks the parents of new rows, and fails with
 * ER_NO_REFERENCED_ROW_2 (1452) if one is missing. It runs CASCADE and SET NULL on the children of
 * removed keys, and otherwise fails with ER_ROW_IS_REFERENCED_2 (1451) if a child exists. These
 * errors go to the diagnostics. The statuses of cluster/ are returned unreported. */
MUST_USE enum status dml_send(const struct dml_sending *sending, const struct write_spec *spec);
/* Implements IGNORE: removes the writes that would violate a foreign key, with a warning for each.
 * *count_io is the number of writes before and after. */
MUST_USE enum status dml_relations_filter(struct dml_relations *relations, struct row_write *writes,
                                          uint32_t *count_io);
/* Checks that the rows have their parents at the transaction's snapshot. Returns NOT_FOUND if one
 * does not. It writes nothing, takes no locks and reports no error. */
MUST_USE enum status dml_parents_find(struct txn *txn, const struct resolved_foreign_key *relation,
                                      const struct write_spec *spec, struct arena *arena);
/* Returns whether the table references itself, so that one row of a batch may be the parent of
 * another. */
bool dml_relations_are_own(const struct dml_relations *relations);
/* Returns whether deleting a row of the table triggers CASCADE or SET NULL. */
bool dml_relations_follow_delete(const struct dml_relations *relations);
/* Sets *returns_out to whether a chain of foreign keys leads from the table back to itself, so that
 * a referential action could change the table again. `relations` may be NULL. */
MUST_USE enum status dml_relations_return(struct dml_relations *relations, bool *returns_out);
/* Returns whether the table of `child` has a foreign key to `parent`. A self-reference does not
 * count. `child` may be NULL. */
bool dml_relations_refer(const struct dml_relations *child, const struct table *parent);

#endif
