/* sql/ddl/ddl.h: what the ddl_*.c files share: a table definition in the making.
 *
 *   table.c     CREATE TABLE                   column.c    one column
 *   select.c    CREATE TABLE .. SELECT         index.c     one key
 *   alter.c     ALTER TABLE, indexes           place.c     places of columns
 *   drop.c      DROP, RENAME, TRUNCATE         copy.c      rows into a successor
 *   database.c  CREATE, ALTER, DROP DATABASE   expression.c  defaults, generated columns
 *   check.c     conditions (CHECK)             foreign_key.c foreign keys
 *   full_text.c FULLTEXT keys                  partition.c   PARTITION BY, partition_value.c
 *   alter_column.c, partition_alter.c, partition_exchange.c  actions of ALTER TABLE
 *   validation.c     do the rows that are there meet a new constraint?
 *
 * A definition is built in the statement's arena and given to meta whole; ids are meta's. See
 * NOTES: Schema changes.
 */
#ifndef SQL_DDL_DDL_H
#define SQL_DDL_DDL_H

#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/query/query.h"
#include "sql/query/table_lock.h"

/* What sql/statement/ calls. */
statement_handler set_password_run, ddl_create_table_run, ddl_alter_table_run, ddl_drop_table_run,
    ddl_create_view_run, ddl_drop_view_run, ddl_rename_table_run, ddl_truncate_run,
    ddl_create_index_run, ddl_drop_index_run, ddl_database_run, user_run, rename_user_run,
    grant_run, set_role_run, set_default_role_run;

/* PARTITION BY in the making: columns change places, so their names are kept. */
struct ddl_partitioning {
    struct partitioning made;     /* without its columns */
    struct slice *names;          /* made.column_count; empty with an expression */
    struct slice expression;      /* text; it becomes a hidden generated column */
    struct column_type type;      /* of that */
    uint32_t number;              /* of the column among table->expressions */
    uint16_t place;               /* and in the definition, once that is whole */
    struct ddl_partitioning *sub; /* SUBPARTITION BY, or NULL; made.sub is its `made` */
};

struct ddl_table {
    struct session *session;
    struct arena *arena;
    struct diagnostics *diagnostics;
    struct table_definition definition; /* columns and indexes below */
    struct column_definition *columns;
    struct index_definition *indexes; /* without the primary key */
    uint32_t column_count, index_count;
    struct index_definition primary; /* part_count 0: none yet */
    uint32_t column_capacity, index_capacity;
    struct check_definition *checks;
    uint32_t check_count, check_capacity;
    struct foreign_key_definition *foreign_keys;
    /* by place: the name that was given for its index, or empty */
    struct slice *foreign_key_indexes;
    uint32_t foreign_key_count, foreign_key_capacity;
    uint32_t kept_foreign_key_count;       /* the first ones: they were there before */
    const struct table_definition *before; /* ALTER */
    /* Key parts that are expressions, as generated columns. A part names them by EXPRESSION_PLACE
     * + number until the definition is whole: then those in use stand behind the named columns. */
    struct column_definition *expressions;
    uint32_t expression_count, expression_capacity;
    struct ddl_partitioning *partitioning; /* NULL: none */
    uint64_t explicit_null;                /* columns said NULL aloud: bit by place, the first 64 */
    uint32_t selected_count;               /* CREATE .. SELECT: its columns are the last ones */
};

/* Nobody else knows of it: names of others do not matter, nor do foreign keys. */
static inline bool ddl_is_temporary(const struct table_definition *definition) {
    return (definition->options & TABLE_TEMPORARY) != 0;
}

#define EXPRESSION_PLACE (COLUMNS_MAX + 1)
static inline bool ddl_part_is_expression(const struct index_part *part) {
    return part->column >= EXPRESSION_PLACE;
}

/* A table on its way from one definition to another. */
struct ddl_alter {
    struct ddl_table table;
    const struct table_definition *old; /* a copy: dictionary versions come and go meanwhile */
    const struct ast_name *rename_to;   /* NULL: it keeps its name */
    const struct ast_orders *order;     /* of the rows that are copied; NULL: as they are */
    int32_t *sources;                   /* by column: its place in `old`; -1: a new one */
    bool needs_copy;                    /* rows have to be written anew; see NOTES: ALTER by copy */
    bool changes_words;                 /* a FULLTEXT key comes or goes, which is a copy, too */
    bool names_counter;                 /* the statement has the option AUTO_INCREMENT */
    bool lowers_counter;                /* that value is below the counter (ALTER-4) */
    bool adds_foreign_key;              /* a foreign key, for which rows are checked */
    bool
        renames_referred; /* a column that other tables refer to: they follow what stays in place */
};

void ddl_table_open(struct ddl_table *table, struct session *session, struct slice database,
                    struct slice name);
/* From a definition that exists; without the hidden row id. */
void ddl_table_of(struct ddl_table *table, struct session *session,
                  const struct table_definition *stored);
/* Checks what only the whole shows, sorts the keys as MySQL does, adds the row id. */
MUST_USE enum status ddl_table_finish(struct ddl_table *table,
                                      struct table_definition **definition_out);
int32_t ddl_table_find(const struct ddl_table *table, struct slice column);
const char *ddl_text(const struct ddl_table *table, struct slice text);
/* ENGINE, CHARSET, COMMENT ...; 1235 for what has an effect that does not exist here. */
MUST_USE enum status ddl_table_option(struct ddl_table *table, const struct ast_option *option);
/* storage_option.c: ROW_FORMAT, TABLESPACE and the other options of MySQL's engines. */
MUST_USE enum status ddl_storage_option(struct ddl_table *table, const struct ast_option *option);
MUST_USE enum status ddl_storage_check_tablespace(struct ddl_table *table, struct slice name);
/* Checks COLUMN_FORMAT and STORAGE, which only NDB uses. */
MUST_USE enum status ddl_storage_check_column(struct ddl_table *table,
                                              const struct ast_column *column);

/* The column alone; keys that its attributes ask for are ddl_column_keys. */
MUST_USE enum status ddl_column_make(struct ddl_table *table, const struct ast_column *ast,
                                     struct column_definition *out);
MUST_USE enum status ddl_column_add(struct ddl_table *table, const struct ast_column *ast);
/* 1060, 1117. */
MUST_USE enum status ddl_column_push(struct ddl_table *table,
                                     const struct column_definition *column);
MUST_USE enum status ddl_column_keys(struct ddl_table *table, const struct ast_column *ast);
MUST_USE enum status ddl_column_default(struct ddl_table *table, const struct ast_expr *ast,
                                        struct column_definition *column);
/* Spatial columns and keys (ddl/spatial.c). Gives the type the attribute SRID. */
MUST_USE enum status ddl_spatial_srid(struct ddl_table *table, uint64_t srid,
                                      struct column_type *type);
/* A key is SPATIAL when it says so, and also when it has a spatial column. */
bool ddl_key_is_spatial(const struct ddl_table *table, const struct ast_key *key);
MUST_USE enum status ddl_spatial_parts(struct ddl_table *table, const struct ast_key *key,
                                       struct index_definition *index);
/* Checks whether the column at `place` may become `to`. */
MUST_USE enum status ddl_spatial_check_change(const struct ddl_table *table, uint32_t place,
                                              const struct column_definition *to);
/* Checks the finished table, because ALTER TABLE can change the columns of existing keys. */
MUST_USE enum status ddl_spatial_check(const struct ddl_table *table);
/* An action of ALTER TABLE that is about columns (ddl/alter_column.c). */
MUST_USE enum status ddl_columns_alter(struct ddl_alter *alter, const struct ast_alter *action);
/* The first column that the expression names, of those whose byte in `columns` is set; or -1. */
int32_t ddl_text_names(const struct ddl_table *table, struct slice text, const uint8_t *columns);
/* The number in a constraint's name that looks as if we had made it: table, `infix`, number; or 0.
 */
uint32_t ddl_ordinal_of(const struct ddl_table *table, struct slice infix, struct slice name);
/* Foreign keys (sql/ddl/foreign_key.c); 1215, 1239, 1553, 1821 to 1833, 3730 to 3780, 6125. */
MUST_USE enum status ddl_foreign_key_add(struct ddl_table *table, const struct ast_key *key);
MUST_USE enum status ddl_foreign_key_drop(struct ddl_table *table, struct slice name);
int32_t ddl_foreign_key_find(const struct ddl_table *table, struct slice name);
/* Indexes for those that have none; then, the definition being made, whether both sides fit. */
MUST_USE enum status ddl_foreign_keys_index(struct ddl_table *table);
MUST_USE enum status ddl_foreign_keys_finish(struct ddl_table *table,
                                             struct table_definition *definition);
/* May the column at `place` go, or become another? */
MUST_USE enum status ddl_foreign_key_check_drop(const struct ddl_alter *alter, uint32_t place);
MUST_USE enum status ddl_foreign_key_check_change(struct ddl_alter *alter, uint32_t place,
                                                  const struct column_definition *to);
/* Of a table that references itself. */
void ddl_foreign_keys_rename(struct ddl_table *table, struct slice from, struct slice to);
/* A table that refers to this one and is not among those that leave with it; NULL: none, or
 * foreign_key_checks = 0. */
const struct table *ddl_referring_table(struct session *session, struct slice database,
                                        struct slice name, const struct ast_names *leaving,
                                        const struct foreign_key_definition **foreign_key_out);
/* May the table's expressions stand? `old`: the table before an ALTER, or NULL
 * (ddl/expression.c). */
MUST_USE enum status ddl_expressions_check(struct ddl_table *table,
                                           const struct table_definition *old);
/* Does a generated column, or an expression of a key, read one of the columns (a byte by place)? */
bool ddl_expressions_name(const struct ddl_table *table, const uint8_t *columns);
/* Is the function worth the same for the same row, whoever asks, and whenever? */
bool ddl_call_is_steady(const struct ast_expr *call);
/* Returns the built-in function that the call names, or NULL if it can only be a stored one. */
const struct function *ddl_call_builtin(const struct ast_expr *call);
/* Refuses a stored function in a partitioning expression or value. MySQL does so in its parser. */
MUST_USE enum status ddl_partition_refuse_routine(const struct ddl_table *table);
/* Returns the function's name as errors about a definition print it. */
const char *ddl_call_name(const struct ast_expr *call, struct arena *arena);
/* The column that a key part is about. */
const struct column_definition *ddl_part_column(const struct ddl_table *table,
                                                const struct index_part *part);
/* A key part's expression as a column that can store it; `key`: whose, for errors. */
MUST_USE enum status ddl_expression_add(struct ddl_table *table, const struct ast_expr *ast,
                                        struct slice key, uint16_t *place_out);
/* A hidden generated column more. */
void ddl_expression_push(struct ddl_table *table, const struct column_definition *column);
/* What a column has to be that stores what an expression gives. */
struct column_type ddl_stored_type(const struct column_type *given);
bool ddl_index_has_expression(const struct index_definition *index);
/* FULLTEXT keys (ddl/full_text.c): kind and parts; 1128, 1283, 1796, 3106, 3759. */
MUST_USE enum status ddl_full_text_parts(struct ddl_table *table, const struct ast_key *key,
                                         struct index_definition *index);
/* Their hidden columns follow the others' names; a key without columns goes. */
MUST_USE enum status ddl_full_texts_refresh(struct ddl_table *table);
/* Is it one of these hidden columns? */
bool ddl_full_text_made(const struct column_definition *column);
/* Does one have the column? */
bool ddl_full_text_has(const struct ddl_table *table, uint32_t column);
MUST_USE enum status ddl_index_add(struct ddl_table *table, const struct ast_key *key);
/* PARTITION BY (ddl/partition.c), once the columns are there; 1479 to 1567, 1652 to 1697. */
MUST_USE enum status ddl_partition_by(struct ddl_table *table, const struct ast_partitioning *ast);
/* Of a definition that exists. */
void ddl_partitions_of(struct ddl_table *table, const struct table_definition *definition);
/* An expression has its column among table->expressions; before these get their places. */
MUST_USE enum status ddl_partitions_express(struct ddl_table *table);
/* Into the definition, whose keys and columns are there; 1503, 1506, 1562. */
MUST_USE enum status ddl_partitions_finish(struct ddl_table *table,
                                           struct table_definition *definition);
/* Does what chooses a partition or subpartition read one of the columns (a byte by place)? */
bool ddl_partitions_name(const struct ddl_table *table, const uint8_t *columns);
/* Partitions of a list, with their values and subpartitions (ddl/partition_value.c). */
MUST_USE enum status ddl_partitions_make(struct ddl_table *table, const struct ast_partitions *ast,
                                         struct ddl_partitioning *partitioning);
/* Whether all of them stand together: names, rising bounds, no value twice. */
MUST_USE enum status ddl_partitions_check(struct ddl_table *table,
                                          const struct ddl_partitioning *partitioning);
/* ALTER TABLE .. PARTITION (ddl/partition_alter.c); 1480 to 1520, 1735. */
MUST_USE enum status ddl_partitions_alter(struct ddl_alter *alter, const struct ast_alter *action);
/* EXCHANGE PARTITION, from its checks to its end (ddl/partition_exchange.c); 1731 to 1740.
 * OLD_SCHEMA without an error: a definition has changed. */
MUST_USE enum status ddl_partition_exchange(struct session *session, const struct ast_name *name,
                                            const struct ast_alter *action);
/* May the column at `place` go, or get another name? 3855. */
MUST_USE enum status ddl_partitions_check_column(const struct ddl_alter *alter, uint32_t place);
/* What an expression about the table's row is (ddl/expression.c). */
MUST_USE enum status ddl_text_type(struct ddl_table *table, struct slice text,
                                   struct column_type *type_out);
/* Conditions (ddl/check.c); 3812 to 3822, 3959. All of a CREATE TABLE; */
MUST_USE enum status ddl_checks_create(struct ddl_table *table,
                                       const struct ast_table_elements *elements);
/* one, in the definition of the column `owner` or of the table; */
MUST_USE enum status ddl_check_add(struct ddl_table *table, const struct ast_check *ast,
                                   struct slice owner);
/* those that were there, once the columns are those of the new definition; */
MUST_USE enum status ddl_checks_keep(struct ddl_alter *alter);
MUST_USE enum status ddl_check_drop(struct ddl_table *table, struct slice name);
MUST_USE enum status ddl_check_enforce(struct ddl_alter *alter, const struct ast_alter *action);
/* all into the definition, each bound once. */
MUST_USE enum status ddl_checks_finish(struct ddl_table *table,
                                       struct table_definition *definition);
/* Columns change places, keys follow (ddl/place.c). `more`: how many columns may be added. */
void ddl_place_open(struct ddl_alter *alter, uint32_t more);
void ddl_place_move(struct ddl_alter *alter, uint32_t from, uint32_t to);
/* Out of its keys, too; a key without columns goes. */
void ddl_place_drop(struct ddl_alter *alter, uint32_t place);
/* The old table's rows into the new one, which has a hidden name, by the sources (ddl/copy.c). Both
 * are NULL when they are gone. */
MUST_USE enum status ddl_copy_rows(const struct ddl_alter *alter, const struct table *old,
                                   const struct table *copy, uint64_t *row_count_out);
/* The rows of a table, or of its partition if that has a name, into a hidden one with the same
 * columns. `shown`: what errors call that. */
MUST_USE enum status ddl_copy_alike(struct session *session, const struct table *from,
                                    struct slice partition, const struct table *copy,
                                    struct slice shown);
/* Constraints for rows that stay where they are (sql/ddl/validation.c). The wanted definition, in
 * which new ones are coming; and whether all rows meet those that are unproven: 1452, 3819. */
struct table_definition ddl_needs_validation(const struct ddl_alter *alter,
                                             const struct table_definition *wanted);
MUST_USE enum status ddl_validation_run(struct session *session, const struct table *table,
                                        uint64_t *row_count_out);
struct slice ddl_index_name(const struct ddl_table *table, struct slice wanted);

/* CREATE TABLE .. SELECT (ddl/select.c): the columns, given and selected; then, the table being
 * there, its rows. */
MUST_USE enum status ddl_select_columns(struct ddl_table *table,
                                        const struct ast_create_table *create);
/* Checks the names and privileges in the query of CREATE TABLE .. SELECT, without running it. */
MUST_USE enum status ddl_select_check(struct session *session,
                                      const struct ast_create_table *create);
MUST_USE enum status ddl_select_rows(struct ddl_table *table, const struct ast_create_table *create,
                                     const struct table *made);

/* A new name of at most 64 characters; 1059. */
MUST_USE enum status ddl_name_fits(struct session *session, struct slice name);
/* The same for a table or view. Fails with ER_WRONG_TABLE_NAME (1103) if the name ends with a
 * space, which keeps the server's hidden tables out of reach. */
MUST_USE enum status ddl_check_table_name(struct session *session, struct slice name);
/* Fails with ER_NONUNIQ_TABLE (1066) if the list names a table twice. */
MUST_USE enum status ddl_check_distinct(struct session *session, const struct ast_names *names);
/* Checks the name that a table is to get, and the privileges on it. */
MUST_USE enum status ddl_check_new_name(struct session *session, const struct ast_name *name,
                                        struct slice *database_out);
/* The error that a refusal of meta's means where no other is known. */
MUST_USE enum status ddl_refused(struct session *session, enum status status);
/* table_lock_change for a change of one table, or of a whole database if `table` is empty. */
MUST_USE enum status ddl_change_locked(struct session *session, enum ddl_lock_kind kind,
                                       struct slice table, struct ddl_change *change);
/* Database of a name that must be no virtual one, with the privileges on the table; 1046, 1044,
 * 1142. */
MUST_USE enum status ddl_name(struct session *session, const struct ast_name *name,
                              uint64_t privileges, struct slice *database_out);
MUST_USE enum status ddl_database_collation(struct session *session,
                                            const struct ast_options *options,
                                            uint16_t *collation_io);

/* Triggers go with their table, and follow its name (trigger.c). */
MUST_USE enum status ddl_triggers_drop(struct session *session, struct slice database,
                                       struct slice table);
/* Fails with ER_TRG_IN_WRONG_SCHEMA (1435) if the table has triggers and leaves its database. */
MUST_USE enum status ddl_triggers_check_move(struct session *session, struct slice database,
                                             struct slice table, struct slice new_database);
/* They go with a table whose last name will be `last`. */
struct ddl_moved ddl_triggers_move(struct session *session, const struct ddl_rename *rename,
                                   struct slice last);
/* The same of a view itself (view.c). */
struct ddl_moved ddl_view_move(struct session *session, const struct ddl_rename *rename,
                               struct slice last);

/* DEFINER = account of a view or a stored program (view.c). */
/* Nobody holds anything of a procedure or function that is gone: grant.c. */
MUST_USE enum status grant_forget_routine(struct session *session, struct slice database,
                                          uint8_t kind, struct slice name);
/* Grants EXECUTE and ALTER ROUTINE on a new routine to the principal, unless it holds both
 * (automatic_sp_privileges). They can be revoked like any other grant. */
MUST_USE enum status grant_routine_to_creator(struct session *session, struct slice database,
                                              uint8_t kind, struct slice name);
/* The grantor of a GRANT or REVOKE must hold the privileges, with GRANT OPTION. */
MUST_USE enum status grant_check_grantor(struct session *session,
                                         const struct ast_statement *statement);
/* Returns whether the statement revokes on all levels. As in MySQL 8.4, REVOKE ALL ON *.* does. */
bool grant_revokes_everything(const struct ast_statement *statement);
MUST_USE enum status ddl_check_definer(struct session *session, const struct ast_account *definer);

/* SHOW GRANTS and SHOW CREATE USER (grant.c). */
MUST_USE enum status grant_show(struct session *session, const struct ast_show *show);
MUST_USE enum status grant_show_create_user(struct session *session, const struct ast_show *show);

/* ---- invisible_key.c: sql_generate_invisible_primary_key ---- */

/* CREATE TABLE, before its columns are added. */
MUST_USE enum status ddl_invisible_key_add(struct ddl_table *table,
                                           const struct ast_create_table *create);
/* Is the first column such a key? */
bool ddl_invisible_key_is_guarded(const struct ddl_alter *alter);
/* ALTER TABLE, when all its actions are applied. */
MUST_USE enum status ddl_invisible_key_check(const struct ddl_alter *alter);

#endif
