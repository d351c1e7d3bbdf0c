/* filter.h: replication filters, which choose and rename the tables that an applier changes. */
#ifndef SQL_STATEMENT_REPLICA_FILTER_H
#define SQL_STATEMENT_REPLICA_FILTER_H

#include "sql/parse/ast.h"
#include "sql/session/session.h"

/* The rules of CHANGE REPLICATION FILTER. Their order is part of a channel's stored form. */
enum filter_rule {
    FILTER_DO_DB,
    FILTER_IGNORE_DB,
    FILTER_DO_TABLE,
    FILTER_IGNORE_TABLE,
    FILTER_WILD_DO_TABLE,
    FILTER_WILD_IGNORE_TABLE,
    FILTER_REWRITE_DB,
    FILTER_RULE_COUNT
};

struct filter {
    struct ast_identifiers rules[FILTER_RULE_COUNT]; /* As in struct ast_replica_option. */
    /* The ONLY clause of BINLOG (struct ast_binlog). A filter has either that or rules. */
    struct ast_name only, renamed;
    struct ast_names tables;
};
static inline bool filter_has_only(const struct filter *filter) {
    return filter->only.schema.size > 0;
}
static inline bool filter_renames(const struct filter *filter) {
    return filter_has_only(filter) || filter->rules[FILTER_REWRITE_DB].count > 0;
}

/* Returns the rule of that name, or FILTER_RULE_COUNT. */
enum filter_rule filter_rule_find(struct slice name);
/* Appends a rule's list as SHOW REPLICA STATUS has it. */
void filter_print(const struct filter *filter, enum filter_rule rule, struct buffer *out);

/* Replaces the source's name of a table by the local one. Returns whether its rows are applied. */
bool filter_table(const struct filter *filter, struct ast_name *name_io, struct arena *arena);
/* Returns whether a table of a MySQL source is one of that server's own, such as mysql.user. A
 * table in a system schema is a user's if this cluster stores it under its `local` name. */
bool filter_is_system_table(struct session *session, const struct ast_name *source,
                            const struct ast_name *local);
/* Returns the local name of a database of the source. */
struct slice filter_database(const struct filter *filter, struct slice database);
/* Returns whether the rules for databases let a statement with this default database pass. */
bool filter_passes_default(const struct filter *filter, struct slice database);

/* Returns whether a statement about accounts passes, which has this default database. */
bool filter_passes_accounts(const struct filter *filter, struct slice database,
                            struct arena *arena);

/* These three take the local name of a table. A copy stands beside its original, so it has no
 * foreign keys and no named constraints. Under ONLY, a replay owns just the tables that it
 * fills. */
bool filter_is_copy(const struct filter *filter, const struct ast_name *local);
bool filter_keeps_triggers(const struct filter *filter, const struct ast_name *local);
bool filter_owns(const struct filter *filter, const struct ast_name *local);
/* Reports a change of both tables that pass and tables that do not (FILTER-1). */
MUST_USE enum status filter_refuse_mixed(struct session *session);

struct filtered_statement {
    const struct ast_statement *ast; /* Parsed from `text`. */
    struct slice text, database;     /* As the source has them. */
};
/* Returns whether a statement that changes rows changes only tables that are filtered out. */
bool filter_skips_change(const struct filter *filter, struct session *session,
                         const struct filtered_statement *statement);
/* Returns the text to run in place of the statement, in the frame's arena. Returns END if the
 * statement is filtered out, and reports an error if it cannot be divided. */
MUST_USE enum status filter_statement(const struct filter *filter, struct session *session,
                                      const struct filtered_statement *statement,
                                      struct slice *text_out);

#endif
