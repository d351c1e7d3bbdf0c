/* sql/parse/ast_statement.h: the root of a syntax tree, and session and administration statements.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_STATEMENT_H
#define SQL_PARSE_AST_STATEMENT_H

#include "sql/parse/ast_account.h"
#include "sql/parse/ast_replica.h"

/* The kinds of statements. Each entry has the kind, the member of ast_statement's union that holds
 * the details, and the name for logs and for ER_NOT_SUPPORTED_YET (1235). A kind whose member is
 * `none` has no details. */
#define AST_STATEMENT_LIST(S)                                                                      \
    S(EMPTY, none, "empty statement") /* the text has only comments */                             \
    S(SELECT, query, "SELECT")        /* also the VALUES and TABLE statements */                   \
    S(INSERT, insert, "INSERT")                                                                    \
    S(REPLACE, insert, "REPLACE")                                                                  \
    S(UPDATE, update, "UPDATE")                                                                    \
    S(DELETE, delete, "DELETE")                                                                    \
    S(LOAD, load, "LOAD DATA")                                                                     \
    S(CREATE_TABLE, create_table, "CREATE TABLE")                                                  \
    S(ALTER_TABLE, alter_table, "ALTER TABLE")                                                     \
    S(DROP_TABLE, drop, "DROP TABLE")                                                              \
    S(RENAME_TABLE, rename, "RENAME TABLE")                                                        \
    S(TRUNCATE, drop, "TRUNCATE TABLE")                                                            \
    S(CREATE_INDEX, create_index, "CREATE INDEX")                                                  \
    S(DROP_INDEX, drop_index, "DROP INDEX")                                                        \
    S(CREATE_VIEW, create_view, "CREATE VIEW")                                                     \
    S(ALTER_VIEW, create_view, "ALTER VIEW")                                                       \
    S(DROP_VIEW, drop, "DROP VIEW")                                                                \
    S(CREATE_PROCEDURE, routine, "CREATE PROCEDURE")                                               \
    S(CREATE_FUNCTION, routine, "CREATE FUNCTION")                                                 \
    S(CREATE_TRIGGER, routine, "CREATE TRIGGER")                                                   \
    S(CREATE_EVENT, routine, "CREATE EVENT")                                                       \
    S(ALTER_PROCEDURE, routine, "ALTER PROCEDURE")                                                 \
    S(ALTER_FUNCTION, routine, "ALTER FUNCTION")                                                   \
    S(ALTER_EVENT, routine, "ALTER EVENT")                                                         \
    S(DROP_PROCEDURE, routine, "DROP PROCEDURE")                                                   \
    S(DROP_FUNCTION, routine, "DROP FUNCTION")                                                     \
    S(DROP_TRIGGER, routine, "DROP TRIGGER")                                                       \
    S(DROP_EVENT, routine, "DROP EVENT")                                                           \
    S(CREATE_DATABASE, database, "CREATE DATABASE")                                                \
    S(ALTER_DATABASE, database, "ALTER DATABASE")                                                  \
    S(DROP_DATABASE, database, "DROP DATABASE")                                                    \
    S(CREATE_TABLESPACE, tablespace, "CREATE TABLESPACE")                                          \
    S(ALTER_TABLESPACE, tablespace, "ALTER TABLESPACE")                                            \
    S(DROP_TABLESPACE, tablespace, "DROP TABLESPACE")                                              \
    S(CREATE_LOGFILE_GROUP, tablespace, "CREATE LOGFILE GROUP")                                    \
    S(ALTER_LOGFILE_GROUP, tablespace, "ALTER LOGFILE GROUP")                                      \
    S(DROP_LOGFILE_GROUP, tablespace, "DROP LOGFILE GROUP")                                        \
    S(CLONE, clone, "CREATE .. CLONE")                                                             \
    S(FLASHBACK, flashback, "FLASHBACK")                                                           \
    S(UNDO, undo, "FLASHBACK TRANSACTION")                                                         \
    S(PURGE_HISTORY, purge, "PURGE HISTORY")                                                       \
    S(CREATE_USER, user, "CREATE USER")                                                            \
    S(ALTER_USER, user, "ALTER USER")                                                              \
    S(DROP_USER, user, "DROP USER")                                                                \
    S(RENAME_USER, rename_user, "RENAME USER")                                                     \
    S(CREATE_ROLE, user, "CREATE ROLE")                                                            \
    S(DROP_ROLE, user, "DROP ROLE")                                                                \
    S(GRANT, grant, "GRANT")                                                                       \
    S(REVOKE, grant, "REVOKE")                                                                     \
    S(SET, set, "SET")                                                                             \
    S(SET_PASSWORD, set_password, "SET PASSWORD")                                                  \
    S(SET_ROLE, set_role, "SET ROLE")                                                              \
    S(SET_DEFAULT_ROLE, set_role, "SET DEFAULT ROLE")                                              \
    S(SET_TRANSACTION, set_transaction, "SET TRANSACTION")                                         \
    S(SHOW, show, "SHOW")                                                                          \
    S(USE, use, "USE")                                                                             \
    S(DESCRIBE, describe, "DESCRIBE") /* describes a table */                                      \
    S(EXPLAIN, explain, "EXPLAIN")    /* explains a statement or a connection */                   \
    S(KILL, kill, "KILL")                                                                          \
    S(FLUSH, flush, "FLUSH")                                                                       \
    S(RESET, flush, "RESET")                                                                       \
    S(PURGE, purge, "PURGE BINARY LOGS")                                                           \
    S(ALTER_INSTANCE, flush, "ALTER INSTANCE")                                                     \
    S(ANALYZE_TABLE, maintain, "ANALYZE TABLE")                                                    \
    S(CHECK_TABLE, maintain, "CHECK TABLE")                                                        \
    S(OPTIMIZE_TABLE, maintain, "OPTIMIZE TABLE")                                                  \
    S(REPAIR_TABLE, maintain, "REPAIR TABLE")                                                      \
    S(CACHE_INDEX, maintain, "CACHE INDEX")                                                        \
    S(LOAD_INDEX, maintain, "LOAD INDEX INTO CACHE")                                               \
    S(CHECKSUM_TABLE, maintain, "CHECKSUM TABLE")                                                  \
    S(LOCK_TABLES, lock_tables, "LOCK TABLES")                                                     \
    S(UNLOCK_TABLES, none, "UNLOCK TABLES")                                                        \
    S(LOCK_INSTANCE, none, "LOCK INSTANCE FOR BACKUP")                                             \
    S(UNLOCK_INSTANCE, none, "UNLOCK INSTANCE")                                                    \
    S(BEGIN, begin, "START TRANSACTION")                                                           \
    S(COMMIT, end, "COMMIT")                                                                       \
    S(ROLLBACK, end, "ROLLBACK")                                                                   \
    S(SAVEPOINT, savepoint, "SAVEPOINT")                                                           \
    S(RELEASE_SAVEPOINT, savepoint, "RELEASE SAVEPOINT")                                           \
    S(ROLLBACK_TO, savepoint, "ROLLBACK TO SAVEPOINT")                                             \
    S(XA, xa, "XA")                                                                                \
    S(PREPARE, prepare, "PREPARE")                                                                 \
    S(EXECUTE, prepare, "EXECUTE")                                                                 \
    S(DEALLOCATE, prepare, "DEALLOCATE PREPARE")                                                   \
    S(DO, call, "DO")                                                                              \
    S(CALL, call, "CALL")                                                                          \
    S(SIGNAL, routine, "SIGNAL") /* parsed as a stored program of one step */                      \
    S(RESIGNAL, routine, "RESIGNAL")                                                               \
    S(GET_DIAGNOSTICS, routine, "GET DIAGNOSTICS")                                                 \
    S(HANDLER, table_handler, "HANDLER")                                                           \
    S(HELP, help, "HELP")                                                                          \
    S(CHANGE_SOURCE, replica, "CHANGE REPLICATION SOURCE")                                         \
    S(CHANGE_FILTER, replica, "CHANGE REPLICATION FILTER")                                         \
    S(START_REPLICA, replica, "START REPLICA")                                                     \
    S(STOP_REPLICA, replica, "STOP REPLICA")                                                       \
    S(RESET_REPLICA, replica, "RESET REPLICA")                                                     \
    S(BINLOG, binlog, "BINLOG")                                                                    \
    S(SHUTDOWN, none, "SHUTDOWN")                                                                  \
    S(RESTART, none, "RESTART")                                                                    \
    S(UNSUPPORTED, unsupported, "unsupported statement") /* valid in MySQL, but not implemented */

#define AST_STATEMENT_ENUM(name, member, text) AST_##name,
enum ast_kind { AST_STATEMENT_LIST(AST_STATEMENT_ENUM) };
#undef AST_STATEMENT_ENUM

/* ---- Session ---- */

enum ast_set_kind { AST_SET_SYSTEM, AST_SET_USER, AST_SET_NAMES, AST_SET_CHARSET };

/* One assignment in a SET statement. */
struct ast_setting {
    enum ast_set_kind kind;
    enum ast_scope scope;    /* The scope of a system variable. */
    bool has_at_signs;       /* The system variable is written as @@name. */
    struct slice base, name; /* The variable's name. `base` is set only for the form @@base.name. */
    /* The new value, or NULL for DEFAULT. A bare word such as ON becomes a string literal. */
    struct ast_expr *value;
    struct slice charset; /* The argument of SET NAMES or SET CHARACTER SET. Empty means DEFAULT. */
    struct slice collation; /* The collation in SET NAMES ... COLLATE. */
};

struct ast_set {
    struct ast_setting *items;
    uint32_t count, capacity;
};

enum ast_isolation {
    AST_ISOLATION_UNSET,
    AST_READ_UNCOMMITTED,
    AST_READ_COMMITTED,
    AST_REPEATABLE_READ,
    AST_SERIALIZABLE
};
enum ast_access { AST_ACCESS_UNSET, AST_READ_WRITE, AST_READ_ONLY };

struct ast_set_transaction {
    enum ast_scope scope; /* AST_SCOPE_NONE means the next transaction only. */
    enum ast_isolation isolation;
    enum ast_access access;
};

#define AST_SHOW_LIST(S)                                                                           \
    S(DATABASES, "DATABASES")                                                                      \
    S(TABLES, "TABLES")                                                                            \
    S(COLUMNS, "COLUMNS")                                                                          \
    S(INDEX, "INDEX")                                                                              \
    S(TABLE_STATUS, "TABLE STATUS")                                                                \
    S(OPEN_TABLES, "OPEN TABLES")                                                                  \
    S(TRIGGERS, "TRIGGERS")                                                                        \
    S(EVENTS, "EVENTS")                                                                            \
    S(STATUS, "STATUS")                                                                            \
    S(VARIABLES, "VARIABLES")                                                                      \
    S(WARNINGS, "WARNINGS")                                                                        \
    S(ERRORS, "ERRORS")                                                                            \
    S(COUNT_WARNINGS, "COUNT(*) WARNINGS")                                                         \
    S(COUNT_ERRORS, "COUNT(*) ERRORS")                                                             \
    S(PROCESSLIST, "PROCESSLIST")                                                                  \
    S(ENGINES, "ENGINES")                                                                          \
    S(ENGINE, "ENGINE")                                                                            \
    S(COLLATION, "COLLATION")                                                                      \
    S(CHARSET, "CHARACTER SET")                                                                    \
    S(GRANTS, "GRANTS")                                                                            \
    S(PRIVILEGES, "PRIVILEGES")                                                                    \
    S(PLUGINS, "PLUGINS")                                                                          \
    S(CREATE_TABLE, "CREATE TABLE")                                                                \
    S(CREATE_VIEW, "CREATE VIEW")                                                                  \
    S(CREATE_DATABASE, "CREATE DATABASE")                                                          \
    S(CREATE_PROCEDURE, "CREATE PROCEDURE")                                                        \
    S(CREATE_FUNCTION, "CREATE FUNCTION")                                                          \
    S(CREATE_TRIGGER, "CREATE TRIGGER")                                                            \
    S(CREATE_EVENT, "CREATE EVENT")                                                                \
    S(CREATE_USER, "CREATE USER")                                                                  \
    S(BINARY_LOGS, "BINARY LOGS")                                                                  \
    S(BINARY_LOG_STATUS, "BINARY LOG STATUS")                                                      \
    S(BINLOG_EVENTS, "BINLOG EVENTS")                                                              \
    S(RELAYLOG_EVENTS, "RELAYLOG EVENTS")                                                          \
    S(REPLICAS, "REPLICAS")                                                                        \
    S(REPLICA_STATUS, "REPLICA STATUS")                                                            \
    S(PROCEDURE_STATUS, "PROCEDURE STATUS")                                                        \
    S(FUNCTION_STATUS, "FUNCTION STATUS")                                                          \
    S(PROCEDURE_CODE, "PROCEDURE CODE")                                                            \
    S(FUNCTION_CODE, "FUNCTION CODE")                                                              \
    S(PROFILE, "PROFILE") S(PROFILES, "PROFILES") S(PARSE_TREE, "PARSE_TREE")

#define AST_SHOW_ENUM(name, text) AST_SHOW_##name,
enum ast_show_kind { AST_SHOW_LIST(AST_SHOW_ENUM) };
#undef AST_SHOW_ENUM

struct ast_show {
    enum ast_show_kind kind;
    bool is_full;
    bool if_not_exists;   /* As in SHOW CREATE DATABASE IF NOT EXISTS. */
    bool has_old_names;   /* Set for SHOW SLAVE STATUS. */
    enum ast_scope scope; /* The scope of SHOW STATUS and SHOW VARIABLES. */
    /* The table, view or routine. SHOW CREATE DATABASE has its database in name.object. */
    struct ast_name name;
    struct slice schema; /* The database after FROM or IN. */
    bool has_like;
    struct slice like;
    struct ast_expr *where;
    struct ast_limit limit; /* The LIMIT of statements such as SHOW WARNINGS. */
    bool has_account;       /* Set for SHOW GRANTS FOR and SHOW CREATE USER. */
    struct ast_account account;
    struct ast_accounts roles; /* The roles in SHOW GRANTS ... USING. */
    /* The engine of SHOW ENGINE, or the log file of SHOW BINLOG EVENTS and SHOW RELAYLOG EVENTS. */
    struct slice word;
    /* The replication channel. SHOW ENGINE stores STATUS, MUTEX or LOGS here. */
    struct slice channel;
    uint64_t number; /* The n of SHOW PROFILE FOR QUERY n or SHOW BINLOG EVENTS FROM n. */
    struct ast_statement *statement; /* The statement of SHOW PARSE_TREE. */
};

struct ast_use {
    struct slice database;
};

struct ast_describe {
    struct ast_name table;
    bool has_like; /* Set for DESCRIBE t 'pattern' and DESCRIBE t column. */
    struct slice like;
};

enum ast_explain_format {
    AST_EXPLAIN_DEFAULT,
    AST_EXPLAIN_TRADITIONAL,
    AST_EXPLAIN_JSON,
    AST_EXPLAIN_TREE
};

struct ast_explain {
    bool is_analyze;
    enum ast_explain_format format;
    /* The format as written. An unknown one is ER_UNKNOWN_EXPLAIN_FORMAT (1791). */
    struct slice format_name;
    struct slice into;   /* The user variable in EXPLAIN ... INTO @variable. */
    struct slice schema; /* The database in EXPLAIN ... FOR SCHEMA. */
    /* The statement to explain, or NULL for FOR CONNECTION. Only its kind and its union are filled
     * in. */
    struct ast_statement *statement;
    uint64_t connection; /* The n of EXPLAIN FOR CONNECTION n. */
};

struct ast_kill {
    bool only_query;
    struct ast_expr *connection;
};

struct ast_purge {
    struct slice file;       /* The file of PURGE BINARY LOGS TO. */
    struct ast_expr *before; /* The time after BEFORE, or NULL. */
};

/* A FLUSH or RESET statement. */
struct ast_flush {
    bool no_write_to_binlog;
    /* The things to flush or reset, in upper case, such as "PRIVILEGES" or "ENGINE LOGS". */
    struct ast_identifiers what;
    struct ast_names tables; /* The tables in FLUSH TABLES t1, t2. */
    bool with_read_lock, for_export;
    /* The name after FOR CHANNEL, or the variable of RESET PERSIST. */
    struct slice channel;
    bool if_exists;
};

struct ast_index_lists {
    struct ast_identifiers *items;
    uint32_t count, capacity;
};

/* An ANALYZE, CHECK, CHECKSUM, OPTIMIZE or REPAIR TABLE statement, CACHE INDEX or LOAD INDEX. */
struct ast_maintain {
    bool no_write_to_binlog;
    struct ast_names tables;
    struct ast_identifiers options; /* Options such as QUICK and EXTENDED, in upper case. */
    bool update_histogram, drop_histogram;
    struct ast_identifiers columns; /* The columns of UPDATE HISTOGRAM or DROP HISTOGRAM. */
    bool has_buckets, has_data;
    uint64_t buckets;  /* The number in WITH n BUCKETS. */
    struct slice data; /* The text after USING DATA. */
    /* These fields serve CACHE INDEX and LOAD INDEX. */
    struct ast_index_lists indexes;           /* The named indexes of each table. */
    const struct ast_identifiers *partitions; /* Empty for ALL, and NULL without the clause. */
    struct slice key_cache;
};

struct ast_table_lock {
    struct ast_name table;
    struct slice alias;
    bool is_write, is_local, is_low_priority;
};

struct ast_lock_tables {
    struct ast_table_lock *items;
    uint32_t count, capacity;
};

/* A BEGIN or START TRANSACTION statement. */
struct ast_begin {
    bool with_snapshot;
    enum ast_access access;
    struct ast_expr *as_of; /* The moment of AS OF TIMESTAMP, or NULL. */
};

/* The options of COMMIT and ROLLBACK. The variable completion_type decides those that are unset. */
struct ast_end {
    enum ast_tristate chain, release;
};

struct ast_savepoint {
    struct slice name;
};

enum ast_xa_kind {
    AST_XA_START,
    AST_XA_END,
    AST_XA_PREPARE,
    AST_XA_COMMIT,
    AST_XA_ROLLBACK,
    AST_XA_RECOVER
};

struct ast_xa {
    enum ast_xa_kind kind;
    struct slice gtrid, bqual;
    uint64_t format;
    bool is_join, is_resume, is_suspend, for_migrate, one_phase, convert_xid;
};

/* A PREPARE, EXECUTE or DEALLOCATE PREPARE statement. */
struct ast_prepare {
    struct slice name;
    bool from_variable;
    /* The SQL text to prepare, or the name of the user variable that holds it. */
    struct slice text;
    struct ast_identifiers variables;
};

/* A CALL statement, or a DO statement, which has no name. */
struct ast_call_statement {
    struct ast_name name;
    struct ast_exprs args;
};

struct ast_help {
    struct slice topic;
};

enum ast_handler_kind { AST_HANDLER_OPEN, AST_HANDLER_READ, AST_HANDLER_CLOSE };
enum ast_handler_direction {
    AST_HANDLER_FIRST,
    AST_HANDLER_NEXT,
    AST_HANDLER_PREVIOUS,
    AST_HANDLER_LAST,
    AST_HANDLER_KEY, /* Seek to the key in `values` with the operator `compare`. */
};

struct ast_table_handler {
    enum ast_handler_kind kind;
    /* The table for HANDLER OPEN. Later HANDLER statements name the handler's alias here. */
    struct ast_name table;
    struct slice alias; /* The alias in HANDLER ... OPEN AS. */
    struct slice index; /* The index to read, or empty for the table's natural order. */
    enum ast_handler_direction way;
    enum ast_expr_kind compare;
    struct ast_exprs values;
    struct ast_expr *where;
    struct ast_limit limit;
};

/* A MySQL statement that Tessera does not support. It is recognized by its first words and not
 * parsed further. */
struct ast_unsupported {
    /* The statement's name for ER_NOT_SUPPORTED_YET (1235), such as "CREATE SERVER". */
    const char *name;
};

/* The places in the text at which the clauses begin that the binlog may hide from MySQL: Tessera's
 * own options, those of storage engines, and ALGORITHM and LOCK. They are in order. */
struct ast_local_clauses {
    const uint8_t **items;
    uint32_t count, capacity;
};

struct ast_statement {
    enum ast_kind kind;
    struct slice source;      /* The SQL text without the final ';'. */
    uint32_t parameter_count; /* The number of ? placeholders. */
    /* The number of literals that became parameters for the plan cache. It is 0 without
     * PARSE_LIFT_LITERALS. */
    uint32_t literal_count;
    uint32_t parse_mode;    /* The bits of enum parse_mode with which `source` was parsed. */
    bool begins_in_comment; /* `source` begins inside an executable comment. */
    struct ast_local_clauses local_clauses;
    union {
        void *none;
        struct ast_query *query;
        struct ast_insert *insert;
        struct ast_update *update;
        struct ast_delete *delete;
        struct ast_load *load;
        struct ast_create_table *create_table;
        struct ast_alter_table *alter_table;
        struct ast_drop *drop;
        struct ast_rename *rename;
        struct ast_create_index *create_index;
        struct ast_drop_index *drop_index;
        struct ast_create_view *create_view;
        struct ast_routine *routine;
        struct ast_database *database;
        struct ast_clone *clone;
        struct ast_flashback *flashback;
        struct ast_undo *undo;
        struct ast_tablespace *tablespace;
        struct ast_user *user;
        struct ast_rename_user *rename_user;
        struct ast_grant *grant;
        struct ast_set *set;
        struct ast_set_password *set_password;
        struct ast_set_role *set_role;
        struct ast_set_transaction *set_transaction;
        struct ast_show *show;
        struct ast_use *use;
        struct ast_describe *describe;
        struct ast_explain *explain;
        struct ast_kill *kill;
        struct ast_purge *purge;
        struct ast_flush *flush;
        struct ast_maintain *maintain;
        struct ast_lock_tables *lock_tables;
        struct ast_begin *begin;
        struct ast_end *end;
        struct ast_savepoint *savepoint;
        struct ast_xa *xa;
        struct ast_prepare *prepare;
        struct ast_call_statement *call;
        struct ast_help *help;
        struct ast_replica *replica;
        struct ast_binlog *binlog;
        struct ast_table_handler *table_handler;
        struct ast_unsupported *unsupported;
    };
};

/* Returns the name of a statement kind, such as "CREATE TABLE". */
const char *ast_kind_name(enum ast_kind kind);
/* Returns the name of the statement's kind. An unsupported statement gets its specific name. */
const char *ast_statement_name(const struct ast_statement *statement);
/* Returns the keywords that follow SHOW for this kind, such as "CREATE VIEW". */
const char *ast_show_name(enum ast_show_kind kind);

#endif
