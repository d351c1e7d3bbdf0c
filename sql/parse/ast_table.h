/* sql/parse/ast_table.h: syntax tree nodes for DDL on tables, indexes, views and databases.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_TABLE_H
#define SQL_PARSE_AST_TABLE_H

#include "sql/common/option_list.h"
#include "sql/parse/ast_query.h"

enum ast_key_kind {
    AST_KEY_INDEX,
    AST_KEY_PRIMARY,
    AST_KEY_UNIQUE,
    AST_KEY_FULLTEXT,
    AST_KEY_SPATIAL,
    AST_KEY_FOREIGN
};
enum ast_key_method { AST_KEY_METHOD_UNSET, AST_KEY_BTREE, AST_KEY_HASH, AST_KEY_RTREE };
enum ast_foreign_key_action {
    AST_ACTION_UNSET,
    AST_ACTION_RESTRICT,
    AST_ACTION_CASCADE,
    AST_ACTION_SET_NULL,
    AST_ACTION_NO_ACTION,
    AST_ACTION_SET_DEFAULT
};
enum ast_match {
    AST_FOREIGN_KEY_MATCH_UNSET,
    AST_FOREIGN_KEY_MATCH_FULL,
    AST_FOREIGN_KEY_MATCH_PARTIAL,
    AST_FOREIGN_KEY_MATCH_SIMPLE
};
/* An optional yes-or-no clause, such as VISIBLE or INVISIBLE. */
enum ast_tristate { AST_UNSET, AST_YES, AST_NO };

struct ast_key_part {
    struct slice column;
    uint32_t length;       /* The prefix length, or 0 for the whole column. */
    struct ast_expr *expr; /* The expression of a functional key part, whose `column` is empty. */
    bool descending;
    bool has_order;  /* ASC or DESC was written explicitly. */
    bool has_length; /* A prefix length was written, even if it is 0. */
};

struct ast_key_parts {
    struct ast_key_part *items;
    uint32_t count, capacity;
};

struct ast_foreign_key {
    struct ast_name table;
    struct ast_identifiers columns;
    enum ast_match match;
    enum ast_foreign_key_action on_delete, on_update;
};

struct ast_key {
    enum ast_key_kind kind;
    /* The index name and the CONSTRAINT name. Either may be empty. */
    struct slice name, constraint;
    enum ast_key_method method;
    struct ast_key_parts parts;
    struct ast_foreign_key *foreign_key; /* The REFERENCES clause of an AST_KEY_FOREIGN. */
    struct slice comment, parser;
    enum ast_tristate visible;
    struct slice word_rules; /* The option WORD_RULES of a FULLTEXT key, or empty. */
    bool is_global;
    uint64_t block_size;
};

struct ast_check {
    struct slice name;
    struct ast_expr *expr;
    enum ast_tristate enforced;
    /* The position in the SQL text, by which unnamed checks are numbered from left to right. */
    uint32_t offset;
};

enum ast_column_null { AST_NULL_UNSET, AST_NULL_ALLOWED, AST_NULL_REFUSED };
enum ast_generated { AST_NOT_GENERATED, AST_GENERATED_VIRTUAL, AST_GENERATED_STORED };

struct ast_checks {
    struct ast_check *items;
    uint32_t count, capacity;
};

struct ast_column {
    struct slice name;
    struct ast_type *type;
    enum ast_column_null null;
    bool is_auto_increment, is_primary, is_unique, is_key;
    struct ast_expr *default_value; /* A literal, a call of NOW, or a parenthesized expression. */
    struct ast_expr *on_update;     /* The call of NOW in an ON UPDATE clause. */
    enum ast_generated generated;
    struct ast_expr *generated_expr;
    enum ast_tristate visible;
    bool has_comment;
    /* The values of COMMENT, COLUMN_FORMAT and STORAGE, as written. */
    struct slice comment, format, storage;
    struct slice collation; /* A COLLATE clause among the column attributes. */
    struct ast_checks checks;
    /* An inline REFERENCES clause, which MySQL 8.4 also parses and ignores. */
    struct ast_foreign_key *foreign_key;
    bool has_srid;
    uint64_t srid;
    /* Meant for the SQL text of a default or generated expression. The parser leaves it empty,
     * because SHOW CREATE TABLE prints the tree. */
    struct slice source;
};

struct ast_columns {
    struct ast_column **items;
    uint32_t count, capacity;
};

struct ast_keys {
    struct ast_key **items;
    uint32_t count, capacity;
};

#define AST_OPTION_ENUM(NAME, ...) AST_OPTION_##NAME,
enum ast_option_kind { OPTION_LIST(AST_OPTION_ENUM) };
#undef AST_OPTION_ENUM

bool ast_option_has_trait(enum ast_option_kind kind, enum option_trait trait);

struct ast_option {
    enum ast_option_kind kind;
    struct slice value; /* The word, string or digits after the option's name. */
    uint64_t number; /* The value of a numeric option. For DEFAULT it is 0, and `value` is empty. */
    struct ast_names tables;        /* The tables of the UNION option. */
    struct ast_identifiers columns; /* The columns of SHARD_KEY. It has none for DEFAULT. */
};

struct ast_options {
    struct ast_option *items;
    uint32_t count, capacity;
};

enum ast_partition_kind {
    AST_PARTITION_HASH,
    AST_PARTITION_KEY,
    AST_PARTITION_RANGE,
    AST_PARTITION_LIST
};

struct ast_partition;
struct ast_partitions {
    struct ast_partition **items;
    uint32_t count, capacity;
};

struct ast_partition {
    struct slice name;
    bool has_less_than, has_in;
    /* The bounds. VALUES LESS THAN has one row, and VALUES IN has one row per value. MAXVALUE is a
     * NULL pointer. */
    struct ast_rows values;
    struct ast_options options;
    struct ast_partitions subpartitions;
};

#define AST_NO_PARTITIONS UINT64_MAX /* Represents an explicit PARTITIONS 0. */
struct ast_partition_method {
    enum ast_partition_kind kind;
    bool is_linear, is_columns; /* `is_columns` is set for RANGE COLUMNS, LIST COLUMNS and KEY. */
    struct ast_expr *expr;
    struct ast_identifiers columns;
    uint64_t algorithm; /* The n of KEY ALGORITHM = n, or 0 if absent. */
    /* The n of PARTITIONS n. It is 0 if the clause is absent, and AST_NO_PARTITIONS if n is 0. */
    uint64_t count;
};

struct ast_partitioning {
    struct ast_partition_method method;
    struct ast_partition_method *sub; /* The SUBPARTITION BY clause, or NULL. */
    struct ast_partitions partitions;
};

struct ast_table_elements {
    struct ast_columns columns;
    struct ast_keys keys;
    struct ast_checks checks;
};

enum ast_duplicate { AST_DUPLICATE_UNSET, AST_DUPLICATE_IGNORE, AST_DUPLICATE_REPLACE };

struct ast_create_table {
    bool is_temporary, if_not_exists;
    struct ast_name table;
    bool is_like;
    struct ast_name like;
    struct ast_table_elements elements;
    struct ast_options options;
    struct ast_partitioning *partitioning;
    enum ast_duplicate duplicate;
    struct ast_query *query; /* The query of CREATE TABLE ... AS SELECT, or NULL. */
};

enum ast_alter_kind {
    AST_ALTER_ADD_COLUMN,
    AST_ALTER_MODIFY_COLUMN,
    AST_ALTER_CHANGE_COLUMN,
    AST_ALTER_DROP_COLUMN,
    AST_ALTER_RENAME_COLUMN,
    AST_ALTER_SET_DEFAULT,
    AST_ALTER_DROP_DEFAULT,
    AST_ALTER_SET_VISIBLE,
    AST_ALTER_ADD_KEY,
    AST_ALTER_DROP_KEY,
    AST_ALTER_DROP_PRIMARY,
    AST_ALTER_DROP_FOREIGN,
    AST_ALTER_RENAME_KEY,
    AST_ALTER_KEY_VISIBLE,
    AST_ALTER_ADD_CHECK,
    AST_ALTER_DROP_CHECK,
    AST_ALTER_DROP_CONSTRAINT,
    AST_ALTER_CHECK_ENFORCED,
    AST_ALTER_RENAME_TABLE,
    AST_ALTER_OPTION,
    AST_ALTER_CONVERT_CHARSET,
    AST_ALTER_ORDER_BY,
    AST_ALTER_FORCE,
    AST_ALTER_ENABLE_KEYS,
    AST_ALTER_DISABLE_KEYS,
    AST_ALTER_DISCARD_TABLESPACE,
    AST_ALTER_IMPORT_TABLESPACE,
    AST_ALTER_PARTITION_BY,
    AST_ALTER_REMOVE_PARTITIONING,
    AST_ALTER_ADD_PARTITIONS,
    AST_ALTER_DROP_PARTITIONS,
    AST_ALTER_TRUNCATE_PARTITIONS,
    AST_ALTER_COALESCE_PARTITION,
    AST_ALTER_REORGANIZE_PARTITIONS,
    AST_ALTER_EXCHANGE_PARTITION,
    AST_ALTER_MAINTAIN_PARTITIONS,
};

/* One action of ALTER TABLE. Its kind decides which of the fields are set. */
struct ast_alter {
    enum ast_alter_kind kind;
    struct slice name; /* The column, key, constraint or partition that the action applies to. */
    /* The new name in RENAME COLUMN and RENAME KEY. CHANGE has its new name in column->name. */
    struct slice new_name;
    struct ast_column *column; /* The column definition of ADD, MODIFY and CHANGE. */
    bool is_first;
    struct slice after;
    struct ast_key *key;
    struct ast_check *check;
    struct ast_expr *default_value;
    /* The choice of VISIBLE, ENFORCED or WITH VALIDATION, or of its opposite. */
    enum ast_tristate flag;
    struct ast_name table; /* The table of RENAME TO or EXCHANGE PARTITION ... WITH TABLE. */
    struct ast_option option;
    /* The target of CONVERT TO CHARACTER SET. An empty charset means DEFAULT. */
    struct slice charset, collation;
    struct ast_orders order;
    struct ast_partitioning *partitioning;
    struct ast_partitions partitions;
    struct ast_identifiers names; /* The partition names. An empty list means ALL. */
    uint64_t number;              /* The n of ADD PARTITION PARTITIONS n or COALESCE PARTITION n. */
    struct slice word; /* The verb of a partition maintenance action, such as ANALYZE or REBUILD. */
};

struct ast_alters {
    struct ast_alter *items;
    uint32_t count, capacity;
};

struct ast_alter_table {
    struct ast_name table;
    /* The actions in their written order. ADD (a, b) becomes two actions. */
    struct ast_alters actions;
    struct slice algorithm, lock; /* The values of the ALGORITHM and LOCK options, as written. */
    enum ast_tristate validation;
    bool omits_lost; /* The statement stands for REPAIR TABLE .. USE_FRM. */
    bool recomputes; /* The statement stands for REPAIR TABLE .. EXTENDED. */
};

/* A DROP TABLE, DROP VIEW or TRUNCATE TABLE statement. */
struct ast_drop {
    bool is_temporary, if_exists;
    struct ast_names names;
};

struct ast_rename {
    struct ast_names from, to; /* The old and the new names, as lists of equal length. */
};

struct ast_create_index {
    struct ast_key *key;
    struct ast_name table;
    struct slice algorithm, lock;
};

struct ast_drop_index {
    struct slice name; /* The index name. `PRIMARY` in backticks means the primary key. */
    struct ast_name table;
    struct slice algorithm, lock;
};

/* An account name of the form user@host. A missing host means '%', and is_current means
 * CURRENT_USER. */
struct ast_account {
    struct slice user, host;
    bool is_current;
};

struct ast_accounts {
    struct ast_account *items;
    uint32_t count, capacity;
};

enum ast_view_check { AST_VIEW_CHECK_NONE, AST_VIEW_CHECK_CASCADED, AST_VIEW_CHECK_LOCAL };

enum ast_view_security { AST_VIEW_SECURITY_ABSENT, AST_VIEW_DEFINER, AST_VIEW_INVOKER };

struct ast_create_view {
    bool or_replace;
    enum ast_view_security security;
    struct slice algorithm; /* The view's ALGORITHM as written, or empty if absent. */
    bool has_definer;
    struct ast_account definer;
    struct ast_name name;
    struct ast_identifiers columns;
    struct ast_query *query;
    enum ast_view_check check;
};

struct ast_database {
    bool if_exists;             /* IF EXISTS, or IF NOT EXISTS in a CREATE statement. */
    struct slice name;          /* Empty if ALTER DATABASE names no database. */
    struct ast_options options; /* The options CHARACTER SET, COLLATE, ENCRYPTION and READ ONLY. */
};

/* CREATE TABLE .. CLONE, or CREATE DATABASE .. CLONE, whose names have no `object`. */
struct ast_clone {
    bool if_not_exists;
    struct ast_name target, source;
    struct ast_expr *as_of; /* The moment of AS OF TIMESTAMP, or NULL. */
};

/* FLASHBACK TABLE, or DATABASE, whose names have no `object`. Without TO, they are equal. */
struct ast_flashback {
    struct ast_name target, source;
};

/* FLASHBACK TRANSACTION. */
struct ast_undo {
    struct ast_expr *id;
    bool skips_conflicts;
};

/* The sizes that a statement may give a tablespace, a log file group or one of their files. */
enum ast_file_size {
    AST_SIZE_INITIAL,
    AST_SIZE_MAX,
    AST_SIZE_AUTOEXTEND,
    AST_SIZE_EXTENT,
    AST_SIZE_FILE_BLOCK,
    AST_SIZE_UNDO_BUFFER,
    AST_SIZE_REDO_BUFFER,
    AST_SIZE_COUNT,
};
enum ast_file_action { AST_FILE_NONE, AST_FILE_ADD, AST_FILE_DROP };

/* CREATE, ALTER or DROP of a tablespace or a log file group. Clauses that are absent are empty. */
struct ast_tablespace {
    struct slice name;
    enum ast_file_action action;
    struct slice file;     /* The name after DATAFILE or UNDOFILE. */
    struct slice group;    /* The name after USE LOGFILE GROUP. */
    struct slice new_name; /* The name after RENAME TO. */
    struct slice engine, encryption, engine_attribute;
    uint64_t sizes[AST_SIZE_COUNT]; /* In bytes. */
};

#endif
