/* alter.h: the interface between the parts of ALTER TABLE.
 *
 * alter.c applies the statement's actions to the definition, alter_method.c chooses how the new
 * definition is installed, and alter_install.c runs each of these methods. A function that fails
 * has put its error into the session's diagnostics, except for OLD_SCHEMA (ALTER-2).
 */
#ifndef SQL_DDL_ALTER_H
#define SQL_DDL_ALTER_H

#include "sql/ddl/ddl.h"

enum alter_algorithm { ALTER_DEFAULT, ALTER_INSTANT, ALTER_INPLACE, ALTER_COPY };

/* The statement's ALGORITHM and LOCK clauses. */
struct alter_clauses {
    enum alter_algorithm algorithm_kind;
    bool is_lock_none;   /* LOCK = NONE: concurrent writes must remain possible. */
    bool blocks_writers; /* LOCK = SHARED or LOCK = EXCLUSIVE */
};

/* ---- alter.c ---- */

/* Begins an ALTER without actions, from the table's definition in the session's dictionary. */
MUST_USE enum status alter_open(struct ddl_alter *alter, struct session *session,
                                const struct ast_name *name);
/* Runs after an ALTER that has set leaves_columns. */
void alter_drop_unused_columns(struct session *session, const struct ast_name *name);

/* ---- alter_compare.c ---- */

/* The kinds of change that bear on the method. Any other change needs only a new definition. */
enum alter_change {
    ALTER_DEMANDS_COPY = 1 << 0, /* ALGORITHM=COPY */
    ALTER_ORDERS_ROWS = 1 << 1,
    ALTER_REPARTITIONS = 1 << 2,       /* PARTITION BY or REMOVE PARTITIONING */
    ALTER_COMPUTES_COLUMN = 1 << 3,    /* a new column that is STORED or has a default expression */
    ALTER_ADDS_CHECK = 1 << 4,         /* a CHECK constraint that must be validated */
    ALTER_CHANGES_EXPRESSION = 1 << 5, /* a new expression or type for a generated column */
    ALTER_VALIDATES = 1 << 6,          /* WITH VALIDATION */
    ALTER_CHANGES_TYPE = 1 << 7,       /* a change of type for which InnoDB copies the table */
    ALTER_ADDS_FOREIGN_KEY = 1 << 8,   /* while foreign_key_checks is on */
    ALTER_DROPS_PRIMARY_KEY = 1 << 9,  /* without adding another */
    ALTER_ADDS_COUNTER = 1 << 10,      /* a new AUTO_INCREMENT column */
    ALTER_ADDS_FULL_TEXT = 1 << 11,
    ALTER_INDEXES_NEW_VIRTUAL = 1 << 12, /* an index on an expression or a new VIRTUAL column */
    ALTER_ADDS_INDEX = 1 << 13,
    ALTER_REWRITES_ROWS = 1 << 14, /* any other reason for a rebuild */
};
/* Returns the statement's set of enum alter_change. `pending` is the result of
 * ddl_with_pending_constraints. */
uint32_t alter_compare(const struct ddl_alter *alter, const struct table_definition *pending);
/* Returns whether InnoDB gives the column at `place` of `old` the type `to` without a copy (MySQL
 * manual, "Online DDL Operations"). */
bool alter_innodb_keeps_type(const struct table_definition *old, uint32_t place,
                             const struct column_type *to);

/* ---- alter_method.c ---- */

/* Reads the ALGORITHM and LOCK clauses, and refuses those that contradict each other. */
MUST_USE enum status alter_clauses_of(struct session *session, const struct ast_alter_table *ast,
                                      struct alter_clauses *clauses_out);
/* Fails if the ALGORITHM or LOCK clause rules out EXCHANGE PARTITION, during which writers wait. */
MUST_USE enum status alter_check_exchange(const struct ddl_alter *alter,
                                          const struct alter_clauses *clauses);
/* Returns whether `wanted` has the same encoding as the old definition. */
bool alter_is_same(const struct ddl_alter *alter, const struct table_definition *wanted);
/* Installs the finished definition by the cheapest method that the change and the clauses allow. */
MUST_USE enum status alter_by_best_method(struct ddl_alter *alter, const struct ast_alters *actions,
                                          const struct alter_clauses *clauses,
                                          struct table_definition *definition);

/* ---- replica_method.c ---- */

/* Returns whether MySQL copies this table, although none of the `changes` (enum alter_change) needs
 * a copy by itself. */
bool alter_innodb_falls_back(const struct ddl_alter *alter, const struct ast_alters *actions,
                             const struct table_definition *wanted, uint32_t changes);

/* ---- alter_slots.c ---- */

/* Gives the columns of the finished definition the physical positions that they have in the stored
 * rows, or sets needs_copy if it cannot. Fails with ER_INNODB_MAX_ROW_VERSION (4092) if the table
 * has no row version left and the statement demands ALGORITHM=INSTANT. */
MUST_USE enum status alter_inherit_slots(struct ddl_alter *alter,
                                         const struct alter_clauses *clauses,
                                         struct table_definition *definition);

/* ---- alter_values.c ---- */

/* Returns for each column of the finished definition the old column whose values a rebuild copies
 * into it, or -1 if the rebuild computes them (ALTER-VALUES-1). */
const int32_t *alter_copied_sources(const struct ddl_alter *alter,
                                    const struct table_definition *definition);
/* Returns whether the column gets another default, which a generated column reads as DEFAULT(c). */
bool alter_changes_read_default(const struct ddl_alter *alter, uint32_t place);
/* Returns whether a rebuild leaves out the tests of ALTER-VALUES-2. */
bool alter_trusts_rows(const struct ddl_alter *alter);
/* Returns whether a 0 stays in the AUTO_INCREMENT column, instead of getting a generated value. */
bool alter_keeps_zero(const struct ddl_alter *alter);

/* ---- alter_confirm.c ---- */

/* Returns whether the definition adds a unique index or a constraint that writes can violate. */
bool alter_may_be_violated(const struct table_definition *pending);
/* Reads the table's counter of violations. A failure comes without an error in the diagnostics. */
MUST_USE enum status alter_count_violations(const struct ddl_alter *alter, uint64_t *count_out);
/* Returns OK with the table locked if the change may commit. `checked_count` is the counter from
 * before the change began. Only a failure that is due to the rows comes with an error. */
MUST_USE enum status alter_confirm(const struct ddl_alter *alter, const struct ddl_change *change,
                                   uint64_t checked_count);

/* ---- alter_install.c ---- */

/* Changes the definition, builds new indexes and validates new constraints, without rewriting rows.
 * Returns UNSUPPORTED, without an error in the diagnostics, if the controller cannot do that
 * atomically. */
MUST_USE enum status alter_in_place(struct ddl_alter *alter,
                                    const struct table_definition *pending);
/* Rewrites the rows into a new table. Writers continue unless the clauses or the change rule that
 * out. In the second case, LOCK=NONE fails with ER_ALTER_OPERATION_NOT_SUPPORTED_REASON (1846). */
MUST_USE enum status alter_by_rebuild(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                      struct table_definition *definition);
/* Alters a temporary table, which is always copied. */
MUST_USE enum status alter_temporary(struct ddl_alter *alter, struct table_definition *definition);

/* ---- expiry.c ---- */

/* Returns whether the table has a time to live that the `wanted` definition changes or removes. */
bool alter_changes_expiry(const struct ddl_alter *alter, const struct table_definition *wanted);
/* Refuses a `wanted` definition that would move the expiry of rows by accident (DDL-EXPIRY-5), and
 * requires DELETE if it has a new time to live (DDL-EXPIRY-4). */
MUST_USE enum status alter_authorize_expiry(const struct ddl_alter *alter,
                                            const struct table_definition *wanted);
/* Deletes the rows that have expired in the old definition, and commits that (DDL-EXPIRY-3). The
 * session may have a newer version of the dictionary afterwards. */
MUST_USE enum status alter_purge(struct ddl_alter *alter);

/* ---- rebuild.c ---- */

/* Returns why writers must wait while the table is rebuilt with this definition, or NULL. */
const char *alter_rebuild_obstacle(const struct ddl_alter *alter,
                                   const struct table_definition *definition);
/* Returns whether the default of a new column gives an existing row the same value everywhere. */
bool alter_default_is_repeatable(const struct column_definition *column, struct arena *arena);
/* Returns whether an online rebuild keeps the order of the rows. It does not if it drops a long
 * primary key and adds none. */
bool alter_rebuild_keeps_order(const struct ddl_alter *alter,
                               const struct table_definition *definition);
/* Returns the definition with which DDL_REBUILD_TABLE asks for an online rebuild. */
struct table_definition alter_rebuild_request(const struct ddl_alter *alter,
                                              const struct table_definition *definition);
/* Fills the table's shadow table. After OK, the shadow table is complete and the session has locked
 * the table. The statuses without an error are those of rebuild.h. */
MUST_USE enum status alter_rebuild_rows(const struct ddl_alter *alter,
                                        const struct ddl_change *change, uint64_t *row_count_out);

#endif
