/* ddl.h: statements that change the dictionary: tables, views, databases and accounts.
 *
 * A statement builds the whole new table definition in its arena (struct ddl_table), and sends it
 * to the controller, which assigns the ids. Unless a comment says otherwise, a function that fails
 * has put its error into the session's diagnostics. sql/ddl/README.md lists the files and has the
 * designs.
 */
#ifndef SQL_DDL_DDL_H
#define SQL_DDL_DDL_H

#include "cluster/dictionary/ddl.h"
#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/query/query.h"
#include "sql/query/table_lock.h"

/* The statement handlers that sql/statement/ calls. */
statement_handler set_password_run, ddl_create_table_run, ddl_alter_table_run, ddl_drop_table_run,
    ddl_create_view_run, ddl_drop_view_run, ddl_rename_table_run, ddl_truncate_run,
    ddl_create_index_run, ddl_drop_index_run, ddl_database_run, ddl_tablespace_run, user_run,
    rename_user_run, grant_run, set_role_run, set_default_role_run;

/* A PARTITION BY clause under construction. It refers to columns by name, because ALTER TABLE may
 * still move them. */
struct ddl_partitioning {
    /* The partitioning as far as it is built. Its column positions are filled in at the end. */
    struct partitioning made;
    /* The names of the made.column_count partitioning columns. Unused with an expression. */
    struct slice *names;
    /* The SQL text of the partitioning expression, which becomes a hidden generated column. */
    struct slice expression;
    struct column_type type; /* The type of the expression. */
    /* The index in ddl_table.expressions of the hidden column that holds the expression's value. */
    uint32_t number;
    uint16_t place; /* The position of the expression's hidden column in the finished definition. */
    /* The SUBPARTITION BY clause, or NULL. made.sub points to sub->made. */
    struct ddl_partitioning *sub;
};

/* A table definition under construction. */
struct ddl_table {
    struct session *session;
    struct arena *arena;
    struct diagnostics *diagnostics;
    /* The name and options. The columns and indexes are in the arrays below until ddl_table_finish.
     */
    struct table_definition definition;
    struct column_definition *columns;
    struct index_definition *indexes; /* The secondary indexes. */
    uint32_t column_count, index_count;
    struct index_definition primary; /* Its part_count is 0 while the table has no primary key. */
    uint32_t column_capacity, index_capacity;
    struct check_definition *checks;
    uint32_t check_count, check_capacity;
    struct foreign_key_definition *foreign_keys;
    uint32_t foreign_key_count, foreign_key_capacity;
    /* The number of leading entries of foreign_keys that existed before this statement. */
    uint32_t kept_foreign_key_count;
    const struct table_definition *before; /* The definition before an ALTER. NULL for CREATE. */
    /* The hidden generated columns of expressions in keys and partitioning. A key part refers to
     * one as EXPRESSION_PLACE + its index. ddl_table_finish appends those in use after the named
     * columns. */
    struct column_definition *expressions;
    uint32_t expression_count, expression_capacity;
    struct ddl_partitioning *partitioning; /* NULL if the table is not partitioned. */
    /* The columns of the option SHARD_KEY, if the table has it. The name of a column that the
     * statement drops is empty. */
    struct ast_identifiers shard_key;
    /* The character set of the statement's options CHARACTER SET and COLLATE, or NULL. */
    const struct charset *named_charset;
    /* How many columns, at the end of the list, come from the query of CREATE TABLE .. SELECT. */
    uint32_t selected_count;
    bool names_collation;       /* The statement has the table option COLLATE. */
    bool states_shard_key;      /* The statement has the option SHARD_KEY. */
    bool states_run_length;     /* The statement has SHARD_RUN_LENGTH with a number. */
    bool resets_run_length;     /* The statement has SHARD_RUN_LENGTH = DEFAULT. */
    bool states_plain_comment;  /* The statement has PLAIN_COMMENT = 1. */
    bool names_expiry;          /* The statement has a comment with the option TTL. */
    struct slice expiry_column; /* The name in the option TTL, or empty if rows do not expire. */
    struct slice ring_column;   /* The name in the option MAX_ROWS_PER_PK, or empty without it. */
    /* No generated column keeps its values, because REPAIR TABLE or the source computes them. */
    bool recomputes;
};

/* Returns whether the table is temporary. Such a table is private to its session, so its constraint
 * names cannot clash with others, and it takes no part in foreign keys. */
static inline bool ddl_is_temporary(const struct table_definition *definition) {
    return (definition->options & TABLE_TEMPORARY) != 0;
}

#define EXPRESSION_PLACE (COLUMNS_MAX + 1)
static inline bool ddl_part_is_expression(const struct index_part *part) {
    return part->column >= EXPRESSION_PLACE;
}

/* The state of one ALTER TABLE. */
struct ddl_alter {
    struct ddl_table table;
    /* A private copy of the old definition, because the session's dictionary version changes
     * meanwhile. */
    const struct table_definition *old;
    /* The dictionary version that the statement has read, if a purge has left it behind, or 0. */
    uint32_t based_on;
    /* The name of RENAME TO. It is NULL if there is none, or once a change has taken it along. */
    const struct ast_name *rename_to;
    struct ddl_change rename; /* The renames of that clause, if the table gets another name. */
    const struct ast_orders *order; /* The ORDER BY for the copied rows, or NULL. */
    int32_t *sources;       /* For each column, its position in `old`, or -1 if it is new. */
    bool needs_copy;        /* The rows must be rewritten into a new table. */
    bool changes_full_text; /* A FULLTEXT key is added, which also requires a copy. */
    bool only_drops_keys;   /* All actions of the statement are DROP KEY. */
    bool leaves_columns;    /* The hidden columns of the dropped keys are kept (ALTER-SLOTS-1). */
    bool validates;         /* The statement has WITH VALIDATION. */
    bool omits_lost;        /* The copy gives up the rows that are lost to damage (R17). */
    bool names_counter;     /* The statement has the option AUTO_INCREMENT = n. */
    bool is_forced;         /* The statement has FORCE or ENGINE, which ask for a rebuild. */
    bool repartitions;      /* The statement has PARTITION BY or REMOVE PARTITIONING. */
    bool is_in_place_in_mysql; /* MySQL would not copy the table. */
    bool is_copied_by_mysql;   /* MySQL copies it under the statement as the binlog has it. */
    bool converts_charset;     /* The statement has CONVERT TO CHARACTER SET. */
    bool redefines_column;     /* A generated column gets a new expression or type. */
    /* The statement's AUTO_INCREMENT value is below the table's counter. A counter never decreases,
     * so this requires a copy (ALTER-METHOD-2). */
    bool lowers_counter;
    bool is_replayed;      /* The definition is that of another cluster's ALTER (alter_replay.c). */
    bool adds_foreign_key; /* The statement adds a foreign key, and foreign_key_checks is on. */
    bool may_load;         /* A bulk load may be tried (V15). It is cleared when one has failed. */
};

void ddl_table_open(struct ddl_table *table, struct session *session, struct slice database,
                    struct slice name);
/* Initializes `table` from an existing definition, leaving out the hidden row id. */
void ddl_table_of(struct ddl_table *table, struct session *session,
                  const struct table_definition *stored);
/* Completes the definition. It runs the checks that need the whole table, sorts the keys as MySQL
 * does, and adds a hidden row id if there is no primary key. */
MUST_USE enum status ddl_table_finish(struct ddl_table *table,
                                      struct table_definition **definition_out);
/* Returns the position of the column with that name, or -1. */
int32_t ddl_table_find(const struct ddl_table *table, struct slice column);
/* Returns a NUL-terminated copy of `text`, for an error message. */
const char *ddl_text(const struct ddl_table *table, struct slice text);
/* Returns whether the statement has already succeeded on another server. An older release accepts
 * more definitions, and a standby or a restore must not stop at one of them. */
bool ddl_was_accepted(const struct ddl_table *table);
/* Copies the comment of `owner` into the table's arena. One that is too long fails with `error` in
 * strict mode, and is otherwise cut with a warning. */
MUST_USE enum status ddl_comment_fit(struct ddl_table *table, enum mysql_error error,
                                     struct slice owner, struct slice *comment_io);
/* Applies a table option such as ENGINE, CHARSET or COMMENT. Fails with ER_NOT_SUPPORTED_YET (1235)
 * for an option whose effect Tessera cannot provide. */
MUST_USE enum status ddl_table_option(struct ddl_table *table, const struct ast_option *option);
/* Takes over the option SHARD_KEY of a stored definition (shard_key.c). */
void ddl_shard_key_of(struct ddl_table *table, const struct table_definition *definition);
/* Applies the option SHARD_KEY. */
MUST_USE enum status ddl_shard_key_option(struct ddl_table *table, const struct ast_option *option);
/* Lets a shard key that the statement does not mention follow its columns to their new names. */
void ddl_shard_key_follow(struct ddl_alter *alter);
/* Makes the option's columns the shard key of a definition whose partitioning is final. */
MUST_USE enum status ddl_shard_key_finish(struct ddl_table *table,
                                          struct table_definition *definition);
/* Makes some parts of the primary key the shard key. `parts` has one bit for each, and is not 0. */
void ddl_shard_key_set(struct table_definition *definition, uint32_t parts);
/* Returns the position of the primary key's part that has the whole column, or -1. */
int32_t ddl_primary_part_of(const struct ddl_table *table, struct slice column);
/* Applies the option SHARD_RUN_LENGTH (run_length.c). */
MUST_USE enum status ddl_run_length_option(struct ddl_table *table,
                                           const struct ast_option *option);
/* Gives a table whose rows are yet to be written the default run length, unless it has the option.
 */
void ddl_run_length_choose(struct session *session, struct table_definition *definition);
/* Settles the run length of a definition whose shard key is final, and checks that it suits it. */
MUST_USE enum status ddl_run_length_finish(struct ddl_table *table,
                                           struct table_definition *definition);
/* Checks that a finished definition suits the option FULLY_REPLICATED (replicated.c). */
MUST_USE enum status ddl_replicated_check(struct ddl_table *table,
                                          const struct table_definition *definition);
/* Checks that a table or a partition may name this tablespace. */
MUST_USE enum status ddl_storage_check_tablespace(struct ddl_table *table, struct slice name);
/* Refuses ENCRYPTION = 'Y' like MySQL without a keyring, unless the cluster is encrypted. */
MUST_USE enum status ddl_storage_check_encryption(struct session *session, struct slice value);
/* Checks COLUMN_FORMAT and STORAGE, and returns them as a set of enum column_hint. */
MUST_USE enum status ddl_storage_column_hints(struct ddl_table *table,
                                              const struct ast_column *column, uint8_t *hints_out);

/* Returns whether the type is a string whose collation has other weights in MySQL. */
bool ddl_sorts_unlike_mysql(const struct column_type *type);
/* Adds a warning if the column has such a type. */
void ddl_warn_of_collation(struct ddl_table *table, const struct column_definition *column);
/* Builds a column without adding it to the table. ddl_column_keys adds the keys that its PRIMARY
 * KEY and UNIQUE attributes imply. */
MUST_USE enum status ddl_column_make(struct ddl_table *table, const struct ast_column *ast,
                                     struct column_definition *out);
/* Gives a TIMESTAMP NOT NULL column the default that explicit_defaults_for_timestamp = OFF implies.
 * That is the current time for the table's first TIMESTAMP, and zero for the others. */
MUST_USE enum status ddl_column_imply_default(struct ddl_table *table, uint32_t place);
MUST_USE enum status ddl_column_add(struct ddl_table *table, const struct ast_column *ast);
/* Appends a column. Fails with ER_DUP_FIELDNAME (1060) or ER_TOO_MANY_FIELDS (1117). */
MUST_USE enum status ddl_column_push(struct ddl_table *table,
                                     const struct column_definition *column);
MUST_USE enum status ddl_column_keys(struct ddl_table *table, const struct ast_column *ast);
/* Fails with ER_PRIMARY_CANT_HAVE_NULL (1171) if the column is declared NULL and is in the primary
 * key. Call it once the statement has added all its keys. */
MUST_USE enum status ddl_column_check_null(struct ddl_table *table, const struct ast_column *ast);
MUST_USE enum status ddl_column_default(struct ddl_table *table, const struct ast_expr *ast,
                                        struct column_definition *column);
/* Gives a spatial type the attribute SRID. */
MUST_USE enum status ddl_spatial_srid(struct ddl_table *table, uint64_t srid,
                                      struct column_type *type);
/* Returns whether the key is spatial, because it is declared SPATIAL or has a spatial column. */
bool ddl_key_is_spatial(const struct ddl_table *table, const struct ast_key *key);
MUST_USE enum status ddl_spatial_parts(struct ddl_table *table, const struct ast_key *key,
                                       struct index_definition *index);
/* Checks that the spatial keys allow the column at `place` to be redefined as `to`. */
MUST_USE enum status ddl_spatial_check_change(const struct ddl_table *table, uint32_t place,
                                              const struct column_definition *to);
/* Checks the spatial keys of the finished table, because ALTER TABLE can change the columns of
 * existing keys. */
MUST_USE enum status ddl_spatial_check(const struct ddl_table *table);
/* Gives the SPATIAL keys of `table`, which was loaded from `stored`, the form for editing. */
void ddl_spatial_keys_open(struct ddl_table *table, const struct table_definition *stored);
/* Treats the keys without entries as new ones, so that they get entries if they can. */
void ddl_spatial_keys_renew(struct ddl_table *table);
/* Adds the hidden columns of new keys and updates those of the others. A key whose spatial column
 * was dropped is dropped too. */
void ddl_spatial_keys_refresh(struct ddl_table *table);
/* Returns an index in its stored form. */
struct index_definition ddl_spatial_key_stored(struct index_definition index);
/* Applies an ALTER TABLE action that adds, changes or drops columns. */
MUST_USE enum status ddl_columns_alter(struct ddl_alter *alter, const struct ast_alter *action);
/* Returns the position of the first column that the expression `text` reads and whose byte in
 * `columns` is set, or -1. */
int32_t ddl_text_find_column(const struct ddl_table *table, struct slice text,
                             const uint8_t *columns);
/* Returns n if `name` has the form of a generated constraint name, <table><infix><n>, and 0
 * otherwise. */
uint32_t ddl_ordinal_of(const struct ddl_table *table, struct slice infix, struct slice name);
/* Adds a foreign key, and checks the REFERENCES privilege on its parent. The parent's definition is
 * checked later, by ddl_foreign_keys_finish. */
MUST_USE enum status ddl_foreign_key_add(struct ddl_table *table, const struct ast_key *key);
MUST_USE enum status ddl_foreign_key_drop(struct ddl_table *table, struct slice name);
int32_t ddl_foreign_key_find(const struct ddl_table *table, struct slice name);
/* Puts the foreign keys into the definition. Checks them against their parents, and checks the
 * foreign keys that reference this table. */
MUST_USE enum status ddl_foreign_keys_finish(struct ddl_table *table,
                                             struct table_definition *definition);
/* Checks that `parent` fits the foreign keys that already reference the unused name which it is
 * about to get, and that the generated names of its constraints stay valid. */
MUST_USE enum status ddl_foreign_keys_check_rename(struct session *session,
                                                   const struct table_definition *parent,
                                                   struct slice database, struct slice name);
/* Checks that no foreign key needs the column at `place`, which is to be dropped. */
MUST_USE enum status ddl_foreign_key_check_drop(const struct ddl_alter *alter, uint32_t place);
/* Returns another table that references the named table and is not in `leaving`, and sets
 * *foreign_key_out to its foreign key. Returns NULL if there is none, or if foreign_key_checks is
 * 0. `leaving` may be NULL. */
const struct table *ddl_referring_table(struct session *session, struct slice database,
                                        struct slice name, const struct ast_names *leaving,
                                        const struct foreign_key_definition **foreign_key_out);
/* Validates the expressions of defaults, generated columns and key parts. `old` is the definition
 * before an ALTER, or NULL. */
MUST_USE enum status ddl_expressions_check(struct ddl_table *table,
                                           const struct table_definition *old);
/* Returns whether a generated column or a key expression reads a column whose byte in `columns` is
 * set. */
bool ddl_expressions_read(const struct ddl_table *table, const uint8_t *columns);
/* Returns whether the call is deterministic: its result depends only on its arguments, not on the
 * time or the session. */
bool ddl_call_is_deterministic(const struct ast_expr *call);
/* Returns whether every writer of a table can safely evaluate the expression. It then has no
 * subquery, variable or stored function, and no call that acts with the writer's privileges. */
bool ddl_expression_is_harmless(const struct ast_expr *expr);
/* Returns the built-in function that the call names, or NULL if it can only be a stored one. */
const struct function *ddl_call_builtin(const struct ast_expr *call);
/* Refuses a partition's value unless every copy of the table would compute the same. */
MUST_USE enum status ddl_partition_check_value(const struct ddl_table *table,
                                               const struct ast_expr *value);
/* Returns whether an expression is a string without an introducer whose bytes in the character set
 * of the session's connection may differ from those in utf8mb4. */
bool ddl_string_is_recoded(const struct ddl_table *table, const struct ast_expr *expr);
/* Returns the text in which an expression of a table is stored. Its strings keep the bytes that
 * they have in the character set of the session's connection. */
struct slice ddl_expression_text(struct ddl_table *table, const struct ast_expr *ast);
/* Refuses a rename after which an expression of the table would not find its columns. Releases
 * before 0.11 stored a column as it was written, which may be with the table's name. */
MUST_USE enum status ddl_expressions_check_rename(struct session *session,
                                                  const struct table_definition *table,
                                                  const struct ddl_rename *rename);
/* Returns the function's name as errors about a definition print it. */
const char *ddl_call_name(const struct ast_expr *call, struct arena *arena);
/* Returns the column of a key part, which may be the hidden column of an expression. */
const struct column_definition *ddl_part_column(const struct ddl_table *table,
                                                const struct index_part *part);
/* Adds a hidden generated column for an expression in a key, and returns its provisional position
 * in *place_out. `key` is the key's name, for error messages. */
MUST_USE enum status ddl_expression_add(struct ddl_table *table, const struct ast_expr *ast,
                                        struct slice key, uint16_t *place_out);
/* Appends a hidden generated column to table->expressions. */
void ddl_expression_push(struct ddl_table *table, const struct column_definition *column);
/* Returns the column type that can store the results of an expression of type `given`. */
struct column_type ddl_stored_type(const struct column_type *given);
bool ddl_index_has_expression(const struct index_definition *index);
/* Fills in the kind and parts of a FULLTEXT key, and adds the hidden column that lists its words.
 */
MUST_USE enum status ddl_full_text_parts(struct ddl_table *table, const struct ast_key *key,
                                         struct index_definition *index);
/* Updates the hidden columns of FULLTEXT keys after columns were renamed or dropped. A key that has
 * no columns left is dropped. */
MUST_USE enum status ddl_full_texts_refresh(struct ddl_table *table);
/* Returns whether the column is the hidden word list of a FULLTEXT key. */
bool ddl_is_word_list(const struct column_definition *column);
/* Returns whether a FULLTEXT key includes the column. */
bool ddl_full_text_has(const struct ddl_table *table, uint32_t column);
MUST_USE enum status ddl_index_add(struct ddl_table *table, const struct ast_key *key);
/* Checks the name of a new or renamed index. */
MUST_USE enum status ddl_index_check_name(struct ddl_table *table, struct slice given);
/* Adds the implicit index for the FOREIGN KEY clause `key`. */
MUST_USE enum status ddl_index_add_implicit(struct ddl_table *table, const struct ast_key *key);
/* Drops the implicit indexes that other keys make redundant, names the unnamed keys, and checks all
 * keys against the final types of their columns. */
MUST_USE enum status ddl_indexes_finish(struct ddl_table *table);
/* Checks the key sizes of the GLOBAL indexes of a definition that has its primary key. */
MUST_USE enum status ddl_global_indexes_check(struct ddl_table *table,
                                              const struct table_definition *definition);
/* Applies a PARTITION BY clause. The table's columns must have been added. */
MUST_USE enum status ddl_partition_by(struct ddl_table *table, const struct ast_partitioning *ast);
/* Gives a partitioning by HASH or KEY the partitions p0, p1, .. of PARTITIONS n. */
void ddl_partitions_count(struct ddl_table *table, uint32_t count, struct ddl_partitioning *out);
/* Loads the partitioning of an existing definition into `table`. */
void ddl_partitions_of(struct ddl_table *table, const struct table_definition *definition);
/* Adds the hidden columns of the partitioning expressions to table->expressions. Call it before the
 * hidden columns get their final positions. */
MUST_USE enum status ddl_partitions_add_columns(struct ddl_table *table);
/* Puts the partitioning into a definition whose columns and keys are final. Fails with
 * ER_UNIQUE_KEY_NEED_ALL_FIELDS_IN_PF (1503) if a unique key lacks a partitioning column. It also
 * refuses foreign keys and temporary tables. An NDB table may get a shard clause instead. */
MUST_USE enum status ddl_partitions_finish(struct ddl_table *table,
                                           struct table_definition *definition);
/* Returns whether the partitioning or subpartitioning reads a column whose byte in `columns` is
 * set. */
bool ddl_partitions_read(const struct ddl_table *table, const uint8_t *columns);
/* Builds the listed partitions, with their values and subpartitions. */
MUST_USE enum status ddl_partitions_make(struct ddl_table *table, const struct ast_partitions *ast,
                                         struct ddl_partitioning *partitioning);
/* Checks the whole list of partitions: names must be unique, RANGE bounds must increase, and no
 * LIST value may occur twice. */
MUST_USE enum status ddl_partitions_check(struct ddl_table *table,
                                          const struct ddl_partitioning *partitioning);
/* Applies an ALTER TABLE action on partitions, other than EXCHANGE PARTITION. */
MUST_USE enum status ddl_partitions_alter(struct ddl_alter *alter, const struct ast_alter *action);
/* Checks and runs EXCHANGE PARTITION. Returns OLD_SCHEMA, without an error, if one of the
 * definitions has changed meanwhile. */
MUST_USE enum status ddl_partition_exchange(struct session *session, const struct ast_name *name,
                                            const struct ast_alter *action);
/* Fails with ER_DEPENDENT_BY_PARTITION_FUNC (3855) if the partitioning reads the column at `place`,
 * which is to be dropped or renamed. */
MUST_USE enum status ddl_partitions_check_column(const struct ddl_alter *alter, uint32_t place);
/* Binds the expression `text` over the table's columns, and returns its type. */
MUST_USE enum status ddl_text_type(struct ddl_table *table, struct slice text,
                                   struct column_type *type_out);
/* Adds all CHECK constraints of a CREATE TABLE, in their written order. */
MUST_USE enum status ddl_checks_create(struct ddl_table *table,
                                       const struct ast_table_elements *elements);
/* Adds one CHECK constraint. `owner` is the column whose definition contains it, or is empty for a
 * table constraint. */
MUST_USE enum status ddl_check_add(struct ddl_table *table, const struct ast_check *ast,
                                   struct slice owner);
/* Checks the existing CHECK constraints after an ALTER has changed the columns. A constraint whose
 * columns are all gone is dropped. */
MUST_USE enum status ddl_checks_keep(struct ddl_alter *alter);
MUST_USE enum status ddl_check_drop(struct ddl_table *table, struct slice name);
MUST_USE enum status ddl_check_enforce(struct ddl_alter *alter, const struct ast_alter *action);
/* Puts the CHECK constraints into the definition, and binds each one to find its errors. */
MUST_USE enum status ddl_checks_finish(struct ddl_table *table,
                                       struct table_definition *definition);
/* Initializes alter->sources, with room for `more` added columns. */
void ddl_place_open(struct ddl_alter *alter, uint32_t more);
/* Moves a column to another position, and updates the keys that refer to columns by position. */
void ddl_place_move(struct ddl_alter *alter, uint32_t from, uint32_t to);
/* Removes a column from the table and from its keys. A key that has no columns left is dropped. */
void ddl_place_drop(struct ddl_alter *alter, uint32_t place);
/* Applies the new names of all CHANGE and RENAME COLUMN actions at once (alter_rename.c). */
MUST_USE enum status ddl_columns_rename(struct ddl_alter *alter, const struct ast_alters *actions);
/* Fails if an existing expression reads a renamed column whose name another column has taken. */
MUST_USE enum status ddl_columns_check_reuse(const struct ddl_alter *alter);
/* Calls ddl_column_imply_default once the columns have their final order. */
MUST_USE enum status ddl_columns_imply_defaults(struct ddl_alter *alter,
                                                const struct ast_alters *actions);
/* Gives each kept column its id from the old definition, and each new one an unused id. */
void ddl_place_identify(struct ddl_alter *alter);
/* Copies the rows of `old` into `copy`, the new table of an ALTER, which clients cannot see yet. It
 * maps the columns by alter->sources. It fails if either table is NULL, which means that the table
 * has left the dictionary. */
MUST_USE enum status ddl_copy_rows(const struct ddl_alter *alter, const struct table *old,
                                   const struct table *copy, uint64_t *row_count_out);
/* Copies the rows of `from` into a hidden table with the same columns. A nonempty `partition`
 * restricts the copy to that partition. `shown` is the target's name in error messages. */
MUST_USE enum status ddl_copy_same_columns(struct session *session, const struct table *from,
                                           struct slice partition, const struct table *copy,
                                           struct slice shown);
/* Returns a copy of `wanted` in which the new constraints are marked as pending, which means that
 * they are not shown until the controller has finished adding them. It is for an ALTER that adds
 * constraints online. */
struct table_definition ddl_with_pending_constraints(const struct ddl_alter *alter,
                                                     const struct table_definition *wanted);
/* Checks all rows of the table against its constraints that are not validated yet. Fails with
 * ER_NO_REFERENCED_ROW_2 (1452) or ER_CHECK_CONSTRAINT_VIOLATED (3819). `shown` is the table's
 * name in the message. */
MUST_USE enum status ddl_validation_run(struct session *session, const struct table *table,
                                        struct slice shown, uint64_t *row_count_out);
/* Checks the finished copy of an ALTER TABLE against the self-references that `self_keys` marks. */
MUST_USE enum status ddl_validation_of_copy(const struct ddl_alter *alter, const struct table *copy,
                                            const uint8_t *self_keys);

/* Adds the columns of CREATE TABLE .. SELECT, both the declared ones and those of the query. */
MUST_USE enum status ddl_select_columns(struct ddl_table *table,
                                        const struct ast_create_table *create);
/* Checks the names and privileges in the query of CREATE TABLE .. SELECT, without running it. */
MUST_USE enum status ddl_select_check(struct session *session,
                                      const struct ast_create_table *create);
/* Fills the new temporary table of a CREATE TABLE .. SELECT, and drops it if that fails. */
MUST_USE enum status ddl_select_temporary(struct ddl_table *table,
                                          const struct ast_create_table *create,
                                          const struct table *made);
/* Sends the change that creates the table of a CREATE TABLE .. SELECT, and fills the table.
 * DUPLICATE and OLD_SCHEMA come without an error, as from dictionary_change. */
MUST_USE enum status ddl_select_create(struct ddl_table *table,
                                       const struct ast_create_table *create,
                                       struct ddl_change *change);

/* Fails with ER_TOO_LONG_IDENT (1059) if the name has more than 64 characters, and with
 * ER_INVALID_CHARACTER_STRING (1300) if it is not UTF-8. */
MUST_USE enum status ddl_name_fits(struct session *session, struct slice name);
/* Returns whether MySQL calls the name of a table or database incorrect, not merely too long. */
bool ddl_name_is_malformed(struct slice name);
/* Checks the name of a new table or view as ddl_name_fits does. It also fails with
 * ER_WRONG_TABLE_NAME (1103) if the name ends with a space, because such names are reserved for the
 * server's hidden tables. */
MUST_USE enum status ddl_check_table_name(struct session *session, struct slice name);
/* Fails with ER_NONUNIQ_TABLE (1066) if the list names a table twice. */
MUST_USE enum status ddl_check_distinct(struct session *session, const struct ast_names *names);
/* Fails with ER_BAD_DB_ERROR (1049) if the database does not exist. */
MUST_USE enum status ddl_check_database(struct session *session, struct slice database);
/* Checks the new name of a renamed table, and the CREATE and INSERT privileges on it. */
MUST_USE enum status ddl_check_new_name(struct session *session, const struct ast_name *name,
                                        struct slice *database_out);
/* Reports a status from the controller for which the caller has no more specific error. */
MUST_USE enum status ddl_refused(struct session *session, enum status status);
/* Sends a change to the controller through table_lock_change. It locks one table, or the whole
 * database if `table` is empty. */
MUST_USE enum status ddl_change_locked(struct session *session, enum ddl_lock_kind kind,
                                       struct slice table, struct ddl_change *change);
/* Resolves the database of a table name, and checks `privileges` on the table. A virtual database
 * such as information_schema is refused. */
MUST_USE enum status ddl_name(struct session *session, const struct ast_name *name,
                              uint64_t privileges, struct slice *database_out);
/* Returns the rules_level of the table's database (struct database_options). */
uint8_t ddl_rules_level(const struct ddl_table *table);
/* Applies the CHARSET and COLLATE options of a list to *collation_io. */
MUST_USE enum status ddl_database_collation(struct session *session,
                                            const struct ast_options *options, uint8_t rules_level,
                                            uint16_t *collation_io);

/* Fails with ER_TRG_IN_WRONG_SCHEMA (1435) if the table has triggers and moves to another database.
 */
MUST_USE enum status ddl_triggers_check_move(struct session *session, struct slice database,
                                             struct slice table, struct slice new_database);
/* Returns the dictionary change that moves a renamed table's triggers. `last` is the table's name
 * at the end of the RENAME statement. */
struct ddl_moved ddl_triggers_move(struct session *session, const struct ddl_rename *rename,
                                   struct slice last);
/* Checks the pairs of a RENAME TABLE, and builds the change that renames them with their triggers.
 * Returns OLD_SCHEMA, without an error, if the statement must start again. */
MUST_USE enum status ddl_rename_plan(struct session *session, const struct ast_rename *rename,
                                     struct ddl_change *change_out);
/* Returns the dictionary change that gives a view its final name `last`. */
struct ddl_moved ddl_view_move(struct session *session, const struct ddl_rename *rename,
                               struct slice last);

/* Checks that the account which runs a GRANT or REVOKE holds the privileges with GRANT OPTION. */
MUST_USE enum status grant_check_grantor(struct session *session,
                                         const struct ast_statement *statement);
/* Returns whether the statement revokes on all levels. As in MySQL 8.4, REVOKE ALL ON *.* does. */
bool grant_revokes_everything(const struct ast_statement *statement);
/* Checks that the session may name this account as the DEFINER of a view or stored program. */
MUST_USE enum status ddl_check_definer(struct session *session, const struct ast_account *definer);
/* Returns whether the session copies the definitions of another server, as `tessera import` does.
 * Those were valid once, but the objects that they name may have changed, and time has passed. */
bool ddl_keeps_stale(struct session *session);

/* Runs SHOW GRANTS. */
MUST_USE enum status grant_show(struct session *session, const struct ast_show *show);
struct account;
/* Sends the result of SHOW GRANTS without the lines for roles. */
MUST_USE enum status grant_send_privileges(struct session *session, const struct account *account);
/* Returns the statement that SHOW CREATE USER prints, in the frame's arena. */
struct slice grant_create_user_text(struct session *session, const struct account *account);
MUST_USE enum status grant_show_create_user(struct session *session, const struct ast_show *show);

/* ---- virtual.c: VIRTUAL columns ---- */

/* Notes that the existing rows record no value for a VIRTUAL column. */
void ddl_virtual_mark_new(struct column_definition *column);
/* Finds the existing generated columns whose values change. It replaces them by new ones, or sets
 * needs_copy if their values must be stored or checked (DDL-VIRTUAL-3). */
void ddl_virtuals_redefine(struct ddl_alter *alter);
/* Notes that all rows record the VIRTUAL columns, for a table that starts empty (DDL-VIRTUAL-2). */
void ddl_virtuals_mark_recorded(struct column_definition *columns, uint32_t count);
/* Returns whether the new definition begins to need recorded values (DDL-VIRTUAL-1).
 * `pending` is the result of ddl_with_pending_constraints. */
bool ddl_virtuals_need_rebuild(const struct ddl_alter *alter,
                               const struct table_definition *pending);

/* ---- invisible_key.c: sql_generate_invisible_primary_key ---- */

/* Adds a generated invisible primary key to a new table, if the setting calls for one. Call it
 * before the declared columns are added. */
MUST_USE enum status ddl_invisible_key_add(struct ddl_table *table,
                                           const struct ast_create_table *create);
/* Returns whether the table's first column is a generated invisible primary key that the ALTER must
 * preserve. */
bool ddl_invisible_key_is_guarded(const struct ddl_alter *alter);
/* Checks the rules for a generated invisible primary key, after all actions of an ALTER are
 * applied. */
MUST_USE enum status ddl_invisible_key_check(const struct ddl_alter *alter);

/* ---- expiry.c ---- */

/* Checks the column of the option TTL, and enters the option into the finished definition. */
MUST_USE enum status ddl_expiry_finish(struct ddl_table *table,
                                       struct table_definition *definition);

#endif
