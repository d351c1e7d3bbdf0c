/* sql/dml/foreign_key.h: writes to tables that foreign keys join with others.
 */
#ifndef SQL_DML_FOREIGN_KEY_H
#define SQL_DML_FOREIGN_KEY_H

#include "sql/common/foreign_key.h"
#include "sql/dml/private.h"

/* What the foreign keys of one table ask of its writers; NULL for a table without any, or with
 * foreign_key_checks = 0. `cause`: the changes that led to these by a referential action; NULL: the
 * statement itself. */
struct dml_relations *dml_relations_open(struct execution *execution, const struct table *table,
                                         const struct dml_relations *cause);
/* txn_write with all that follows from it: parents are there and locked (1452), children are gone
 * along, have been changed, or there are none (1451). What it does not say in the diagnostics is
 * txn_write's own. `relations` may be NULL. */
struct dml_sending {
    struct txn *txn;
    struct dml_relations *relations;
    struct arena *arena;
};
MUST_USE enum status dml_send(const struct dml_sending *sending, const struct write_spec *spec);
/* IGNORE: takes out what dml_send would refuse, with a warning each. `count_io`: of the writes. */
MUST_USE enum status dml_relations_filter(struct dml_relations *relations, struct row_write *writes,
                                          uint32_t *count_io);
/* Have these rows their parents, at the transaction's snapshot? Nothing is written or locked, nor
 * told. NOT_FOUND: one has none. */
MUST_USE enum status dml_parents_find(struct txn *txn, const struct resolved_foreign_key *relation,
                                      const struct write_spec *spec, struct arena *arena);
/* Does the table reference itself, so that a write's parent may be the one before it? */
bool dml_relations_are_own(const struct dml_relations *relations);
/* Does a row that is deleted take children along, or change them? */
bool dml_relations_follow_delete(const struct dml_relations *relations);
/* Can actions that follow from a change of the table come back to it? */
MUST_USE enum status dml_relations_return(struct dml_relations *relations, bool *returns_out);
/* Does one of these tables refer to the other one? */
bool dml_relations_refer(const struct dml_relations *child, const struct table *parent);

#endif
