/* sql/parse/ast_table.h: what makes and changes tables, views and databases; rules are in ast.h. */
#ifndef SQL_PARSE_AST_TABLE_H
#define SQL_PARSE_AST_TABLE_H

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
/* Of INVISIBLE, NOT ENFORCED and others that may be left out. */
enum ast_tristate { AST_UNSET, AST_YES, AST_NO };

struct ast_key_part {
    struct slice column;
    uint32_t length;       /* of a prefix; 0: whole */
    struct ast_expr *expr; /* functional part: column is empty */
    bool descending;
    bool has_order; /* ASC or DESC is written */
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
    struct slice name, constraint; /* either may be empty */
    enum ast_key_method method;
    struct ast_key_parts parts;
    struct ast_foreign_key *foreign_key; /* FOREIGN */
    struct slice comment, parser;
    enum ast_tristate visible;
    uint64_t block_size;
};

struct ast_check {
    struct slice name;
    struct ast_expr *expr;
    enum ast_tristate enforced;
    uint32_t offset; /* in the text: they are numbered from left to right */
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
    struct ast_expr *default_value; /* literal, NOW(n) call, or a parenthesised expression */
    struct ast_expr *on_update;     /* NOW(n) call */
    enum ast_generated generated;
    struct ast_expr *generated_expr;
    enum ast_tristate visible;
    bool has_comment;
    struct slice comment, format, storage; /* COLUMN_FORMAT, STORAGE as written */
    struct slice collation;                /* COLLATE among the attributes */
    struct ast_checks checks;
    struct ast_foreign_key *foreign_key; /* parsed, and ignored by MySQL too */
    bool has_srid;
    uint64_t srid;
    struct slice
        source; /* of the generated or default expression: SHOW CREATE TABLE prints the tree */
};

struct ast_columns {
    struct ast_column **items;
    uint32_t count, capacity;
};

struct ast_keys {
    struct ast_key **items;
    uint32_t count, capacity;
};

/* ENGINE, AUTO_INCREMENT, DEFAULT CHARSET ...: name in upper case, one spelling for each option. */
enum ast_option_kind {
    AST_OPTION_ENGINE,
    AST_OPTION_AUTO_INCREMENT,
    AST_OPTION_AUTO_ID_CACHE,
    AST_OPTION_CHARSET,
    AST_OPTION_COLLATE,
    AST_OPTION_COMMENT,
    AST_OPTION_ROW_FORMAT,
    AST_OPTION_MAX_ROWS,
    AST_OPTION_MIN_ROWS,
    AST_OPTION_AVG_ROW_LENGTH,
    AST_OPTION_CHECKSUM,
    AST_OPTION_COMPRESSION,
    AST_OPTION_CONNECTION,
    AST_OPTION_DATA_DIRECTORY,
    AST_OPTION_INDEX_DIRECTORY,
    AST_OPTION_DELAY_KEY_WRITE,
    AST_OPTION_ENCRYPTION,
    AST_OPTION_INSERT_METHOD,
    AST_OPTION_KEY_BLOCK_SIZE,
    AST_OPTION_PACK_KEYS,
    AST_OPTION_PASSWORD,
    AST_OPTION_STATS_AUTO_RECALC,
    AST_OPTION_STATS_PERSISTENT,
    AST_OPTION_STATS_SAMPLE_PAGES,
    AST_OPTION_TABLESPACE,
    AST_OPTION_STORAGE,
    AST_OPTION_UNION,
    AST_OPTION_ENGINE_ATTRIBUTE,
    AST_OPTION_SECONDARY_ENGINE,
    AST_OPTION_SECONDARY_ENGINE_ATTRIBUTE,
    AST_OPTION_AUTOEXTEND_SIZE,
    AST_OPTION_START_TRANSACTION,
    AST_OPTION_READ_ONLY,
    AST_OPTION_NODEGROUP,
};

struct ast_option {
    enum ast_option_kind kind;
    struct slice value;      /* word or string; digits of a number too */
    uint64_t number;         /* when the value is a number; DEFAULT gives an empty value */
    struct ast_names tables; /* UNION */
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
    struct ast_rows values; /* LESS THAN: one row; IN: one row a value. MAXVALUE is an item NULL */
    struct ast_options options;
    struct ast_partitions subpartitions;
};

#define AST_NO_PARTITIONS UINT64_MAX /* PARTITIONS 0 */
struct ast_partition_method {
    enum ast_partition_kind kind;
    bool is_linear, is_columns; /* RANGE COLUMNS, LIST COLUMNS; KEY always */
    struct ast_expr *expr;
    struct ast_identifiers columns;
    uint64_t algorithm; /* KEY ALGORITHM = n; 0: none */
    uint64_t count;     /* PARTITIONS n, or AST_NO_PARTITIONS; 0: it was not said */
};

struct ast_partitioning {
    struct ast_partition_method method;
    struct ast_partition_method *sub; /* SUBPARTITION BY, or NULL */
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
    struct ast_query *query; /* AS SELECT, or NULL */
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

struct ast_alter {
    enum ast_alter_kind kind;
    struct slice name;         /* column, key, constraint or partition it is about */
    struct slice new_name;     /* of the RENAME kinds; for CHANGE see column->name */
    struct ast_column *column; /* ADD, MODIFY, CHANGE */
    bool is_first;
    struct slice after;
    struct ast_key *key;
    struct ast_check *check;
    struct ast_expr *default_value;
    enum ast_tristate flag; /* visible, enforced, WITH VALIDATION */
    struct ast_name table;  /* RENAME TO, EXCHANGE WITH TABLE */
    struct ast_option option;
    struct slice charset, collation; /* CONVERT TO; an empty charset is DEFAULT */
    struct ast_orders order;
    struct ast_partitioning *partitioning;
    struct ast_partitions partitions;
    struct ast_identifiers names; /* of partitions; empty: ALL */
    uint64_t number;              /* ADD PARTITION PARTITIONS n, COALESCE PARTITION n */
    struct slice word;            /* MAINTAIN: ANALYZE, CHECK, OPTIMIZE, REBUILD, REPAIR ... */
};

struct ast_alters {
    struct ast_alter *items;
    uint32_t count, capacity;
};

struct ast_alter_table {
    struct ast_name table;
    struct ast_alters actions;    /* in the order of the text; ADD (a, b) gives two */
    struct slice algorithm, lock; /* ALGORITHM =, LOCK =, as written */
    enum ast_tristate validation;
};

enum ast_drop_behaviour { AST_DROP_UNSET, AST_DROP_RESTRICT, AST_DROP_CASCADE };

/* DROP TABLE, DROP VIEW, TRUNCATE (one name). */
struct ast_drop {
    bool is_temporary, if_exists;
    struct ast_names names;
    enum ast_drop_behaviour behaviour;
};

struct ast_rename {
    struct ast_names from, to; /* of the same count */
};

struct ast_create_index {
    struct ast_key *key;
    struct ast_name table;
    struct slice algorithm, lock;
};

struct ast_drop_index {
    struct slice name; /* PRIMARY in backticks: the primary key */
    struct ast_name table;
    struct slice algorithm, lock;
};

/* Account as user@host; an empty host means '%', is_current means CURRENT_USER. */
struct ast_account {
    struct slice user, host;
    bool has_host, is_current;
};

struct ast_accounts {
    struct ast_account *items;
    uint32_t count, capacity;
};

enum ast_view_check { AST_VIEW_CHECK_NONE, AST_VIEW_CHECK_CASCADED, AST_VIEW_CHECK_LOCAL };

struct ast_create_view {
    bool or_replace, is_invoker;
    struct slice algorithm; /* UNDEFINED, MERGE, TEMPTABLE, or empty */
    bool has_definer;
    struct ast_account definer;
    struct ast_name name;
    struct ast_identifiers columns;
    struct ast_query *query;
    enum ast_view_check check;
};

struct ast_database {
    bool if_exists;             /* or IF NOT EXISTS */
    struct slice name;          /* ALTER DATABASE without a name: empty */
    struct ast_options options; /* CHARSET, COLLATE, ENCRYPTION, READ_ONLY */
};

#endif
