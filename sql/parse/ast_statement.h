/* sql/parse/ast_statement.h: the node above all others and its kinds, and the statements about
 * sessions and servers; rules are in ast.h. */
#ifndef SQL_PARSE_AST_STATEMENT_H
#define SQL_PARSE_AST_STATEMENT_H

#include "sql/parse/ast_account.h"

/* kind, type and name of the struct in `union` of ast_statement, text for error 1235 and the logs.
 * Kinds whose member is `none` have nothing but their kind. */
#define AST_STATEMENT_LIST(S)                                                                      \
    S(EMPTY, none, "empty statement") /* nothing but executable comments that expand to nothing */ \
    S(SELECT, query, "SELECT")        /* and VALUES, TABLE */                                      \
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
    S(DESCRIBE, describe, "DESCRIBE") /* of a table */                                             \
    S(EXPLAIN, explain, "EXPLAIN")    /* of a statement or a connection */                         \
    S(KILL, kill, "KILL")                                                                          \
    S(FLUSH, flush, "FLUSH")                                                                       \
    S(RESET, flush, "RESET")                                                                       \
    S(ANALYZE_TABLE, maintain, "ANALYZE TABLE")                                                    \
    S(CHECK_TABLE, maintain, "CHECK TABLE")                                                        \
    S(OPTIMIZE_TABLE, maintain, "OPTIMIZE TABLE")                                                  \
    S(REPAIR_TABLE, maintain, "REPAIR TABLE")                                                      \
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
    S(SIGNAL, routine, "SIGNAL") /* as its only step; so the next two */                           \
    S(RESIGNAL, routine, "RESIGNAL")                                                               \
    S(GET_DIAGNOSTICS, routine, "GET DIAGNOSTICS")                                                 \
    S(HANDLER, table_handler, "HANDLER")                                                           \
    S(HELP, help, "HELP")                                                                          \
    S(SHUTDOWN, none, "SHUTDOWN")                                                                  \
    S(RESTART, none, "RESTART")                                                                    \
    S(UNSUPPORTED, unsupported, "unsupported statement") /* see `name` there */

#define AST_STATEMENT_ENUM(name, member, text) AST_##name,
enum ast_kind { AST_STATEMENT_LIST(AST_STATEMENT_ENUM) };
#undef AST_STATEMENT_ENUM

/* ---- Session ---- */

enum ast_set_kind { AST_SET_SYSTEM, AST_SET_USER, AST_SET_NAMES, AST_SET_CHARSET };

struct ast_setting {
    enum ast_set_kind kind;
    enum ast_scope scope;    /* of a system variable */
    struct slice base, name; /* @@base.name */
    struct ast_expr *value;  /* NULL: DEFAULT. A bare word (ON, utf8mb4) is a string literal */
    struct slice charset;    /* NAMES, CHARACTER SET; empty: DEFAULT */
    struct slice collation;  /* NAMES .. COLLATE */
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
    enum ast_scope scope; /* NONE: the next transaction */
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
    S(GRANTS, "GRANTS") S(PRIVILEGES, "PRIVILEGES") S(PLUGINS, "PLUGINS")                          \
        S(CREATE_TABLE, "CREATE TABLE") S(CREATE_VIEW, "CREATE VIEW")                              \
            S(CREATE_DATABASE, "CREATE DATABASE") S(CREATE_PROCEDURE, "CREATE PROCEDURE")          \
                S(CREATE_FUNCTION, "CREATE FUNCTION") S(CREATE_TRIGGER, "CREATE TRIGGER")          \
                    S(CREATE_EVENT, "CREATE EVENT") S(CREATE_USER, "CREATE USER")                  \
                        S(BINARY_LOGS, "BINARY LOGS") S(BINARY_LOG_STATUS, "BINARY LOG STATUS")    \
                            S(BINLOG_EVENTS, "BINLOG EVENTS")                                      \
                                S(RELAYLOG_EVENTS, "RELAYLOG EVENTS") S(REPLICAS, "REPLICAS")      \
                                    S(REPLICA_STATUS, "REPLICA STATUS")                            \
                                        S(PROCEDURE_STATUS, "PROCEDURE STATUS")                    \
                                            S(FUNCTION_STATUS, "FUNCTION STATUS")                  \
                                                S(PROCEDURE_CODE, "PROCEDURE CODE")                \
                                                    S(FUNCTION_CODE, "FUNCTION CODE")              \
                                                        S(PROFILE, "PROFILE")                      \
                                                            S(PROFILES, "PROFILES")                \
                                                                S(PARSE_TREE, "PARSE_TREE")

#define AST_SHOW_ENUM(name, text) AST_SHOW_##name,
enum ast_show_kind { AST_SHOW_LIST(AST_SHOW_ENUM) };
#undef AST_SHOW_ENUM

struct ast_show {
    enum ast_show_kind kind;
    bool is_full, is_extended;
    bool if_not_exists;   /* SHOW CREATE DATABASE IF NOT EXISTS */
    enum ast_scope scope; /* STATUS, VARIABLES */
    struct ast_name name; /* table, view, routine; the database of SHOW CREATE DATABASE in object */
    struct slice schema;  /* FROM or IN db */
    bool has_like;
    struct slice like;
    struct ast_expr *where;
    struct ast_limit limit; /* WARNINGS, ERRORS, BINLOG EVENTS */
    bool has_account;       /* GRANTS FOR, CREATE USER */
    struct ast_account account;
    struct ast_accounts roles; /* GRANTS .. USING */
    struct slice word; /* ENGINE: name; STATUS, MUTEX or LOGS in `channel`; log name; channel */
    struct slice channel;
    uint64_t number;                 /* PROFILE FOR QUERY n, BINLOG EVENTS FROM n */
    struct ast_statement *statement; /* PARSE_TREE */
};

struct ast_use {
    struct slice database;
};

struct ast_describe {
    struct ast_name table;
    bool has_like; /* DESCRIBE t 'pattern' or DESCRIBE t column */
    struct slice like;
    bool is_full, is_extended; /* EXPLAIN EXTENDED is refused in 8.4; kept for SHOW's sake */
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
    struct slice format_name;        /* as written; an unknown one is error 1791 */
    struct slice into;               /* INTO @variable */
    struct slice schema;             /* FOR SCHEMA name */
    struct ast_statement *statement; /* only its kind and node are set; or NULL: */
    uint64_t connection;             /* FOR CONNECTION n */
};

struct ast_kill {
    bool only_query;
    struct ast_expr *connection;
};

/* FLUSH and RESET. */
struct ast_flush {
    bool no_write_to_binlog;
    struct ast_identifiers
        what;                /* upper case: "PRIVILEGES", "ENGINE LOGS", "TABLES", "REPLICA" ... */
    struct ast_names tables; /* FLUSH TABLES t1, t2 */
    bool with_read_lock, for_export;
    struct slice channel; /* FLUSH RELAY LOGS FOR CHANNEL; RESET PERSIST name */
    bool if_exists;
};

struct ast_maintain {
    bool no_write_to_binlog;
    struct ast_names tables;
    struct ast_identifiers options; /* QUICK, EXTENDED, FOR UPGRADE ... in upper case */
    bool update_histogram, drop_histogram;
    struct ast_identifiers columns; /* of the histogram */
    uint64_t buckets;               /* 0: not given */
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

/* BEGIN and START TRANSACTION. */
struct ast_begin {
    bool with_snapshot;
    enum ast_access access;
};

/* COMMIT and ROLLBACK; unset: as completion_type says. */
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

/* PREPARE name FROM text or @variable; EXECUTE name USING @a, @b; DEALLOCATE PREPARE name. */
struct ast_prepare {
    struct slice name;
    bool from_variable;
    struct slice text; /* statement text or variable name */
    struct ast_identifiers variables;
};

/* DO exprs; CALL name(args). */
struct ast_call_statement {
    struct ast_name name;
    struct ast_exprs args;
};

struct ast_help {
    struct slice topic;
};

enum ast_handler_kind { AST_HANDLER_OPEN, AST_HANDLER_READ, AST_HANDLER_CLOSE };
enum ast_handler_way {
    AST_HANDLER_FIRST,
    AST_HANDLER_NEXT,
    AST_HANDLER_PREVIOUS,
    AST_HANDLER_LAST,
    AST_HANDLER_KEY, /* `compare` values */
};

struct ast_table_handler {
    enum ast_handler_kind kind;
    struct ast_name table; /* behind OPEN its alias alone */
    struct slice alias;    /* OPEN .. AS */
    struct slice index;    /* empty: the natural order */
    enum ast_handler_way way;
    enum ast_expr_kind compare;
    struct ast_exprs values;
    struct ast_expr *where;
    struct ast_limit limit;
};

/* A statement of MySQL's that is recognised by its first words and not looked into. */
struct ast_unsupported {
    const char *name; /* "CREATE PROCEDURE" ... for error 1235 */
};

struct ast_statement {
    enum ast_kind kind;
    struct slice source;      /* without the ';' */
    uint32_t parameter_count; /* of ? */
    uint32_t literal_count;   /* of lifted literals; 0 unless asked for */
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
        struct ast_table_handler *table_handler;
        struct ast_unsupported *unsupported;
    };
};

/* "SELECT", "CREATE TABLE" ...; never NULL. */
const char *ast_kind_name(enum ast_kind kind);
/* The same, but for an unsupported statement its own name. */
const char *ast_statement_name(const struct ast_statement *statement);
/* "TABLES", "CREATE VIEW" ...: what follows SHOW; never NULL. */
const char *ast_show_name(enum ast_show_kind kind);

#endif
