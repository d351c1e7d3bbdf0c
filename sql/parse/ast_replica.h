/* sql/parse/ast_replica.h: the nodes of the statements that control replication, and of BINLOG.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_REPLICA_H
#define SQL_PARSE_AST_REPLICA_H

#include "sql/parse/ast_expr.h"

enum ast_replica_value {
    AST_REPLICA_NOTHING, /* NULL, or an option without a value such as SQL_AFTER_MTS_GAPS */
    AST_REPLICA_TEXT,
    AST_REPLICA_NUMBER,
    AST_REPLICA_OTHER /* a word, an account or a list */
};

/* One `name = value`. The parser accepts any name, and the statement's handler judges it. */
struct ast_replica_option {
    struct slice name;
    enum ast_replica_value kind;
    struct slice text; /* A string, or a number as it was written. */
    /* The names or patterns of a replication filter. A table takes two items, its database and its
     * name. So does a pair of REPLICATE_REWRITE_DB. */
    struct ast_identifiers items;
};
struct ast_replica_options {
    struct ast_replica_option *items;
    uint32_t count, capacity;
};

/* CHANGE REPLICATION SOURCE or FILTER, or START, STOP or RESET REPLICA. */
struct ast_replica {
    struct ast_replica_options options; /* For START REPLICA, what follows UNTIL and the rest. */
    bool names_io_thread, names_sql_thread;
    bool is_all; /* RESET REPLICA ALL */
    bool has_channel;
    struct slice channel;
};

/* BINLOG 'base64' [PROGRESS 'name'] [ONLY DATABASE a AS b | ONLY TABLE a.t AS b.u]
 * [TABLES (a.t AS b.u, ..)] [EXACT], or RESET BINLOG PROGRESS 'name'. */
struct ast_binlog {
    bool is_reset;
    struct slice events, progress;
    /* Both are empty without ONLY. A database is in `schema`, and then `object` is empty. */
    struct ast_name only, renamed;
    /* Pairs of the source's and the local name of each table that passes, besides those of ONLY
     * DATABASE. Without TABLES, ONLY TABLE is the one pair. */
    struct ast_names tables;
    bool is_exact; /* A row must equal its before-image. */
};

#endif
