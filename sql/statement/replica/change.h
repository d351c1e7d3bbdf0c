/* change.h: applies the evaluated change of a DDL transaction from another Tessera (A3).
 *
 *     change_filter --> the caller applies the settings and records its intent --> change_apply
 *
 * A function that fails has reported its error, unless its comment says otherwise.
 */
#ifndef SQL_STATEMENT_REPLICA_CHANGE_H
#define SQL_STATEMENT_REPLICA_CHANGE_H

#include "binlog/format/change.h"
#include "sql/ddl/alter_replay.h"
#include "sql/statement/replica/applier.h"

/* A change on its way. All that it points to is in the frame's arena or in the events. */
struct replayed_change {
    struct session *session;
    const struct applier_options *options;
    struct binlog_query query;  /* The source's statement, and then the one for the local binlog. */
    struct binlog_change local; /* The items that pass the filter, under their local names. */
    struct alter_replay table;  /* The definitions of a CREATE TABLE or an ALTER TABLE. */
    bool precedes_rows;         /* It is the CREATE TABLE of MySQL's CREATE TABLE .. SELECT. */
    bool is_partial;            /* The filter has removed items. */
    bool is_trusted;            /* The principal may do anything, so it gains nothing by forgery. */
    struct ast_statement statement; /* Parsed from `query`, for the locks and the audit log. */
};

/* Decodes the event's body into a change that has its first three fields. Returns END if the filter
 * removes all of it. */
MUST_USE enum status change_filter(struct replayed_change *change, struct slice body);
/* Makes the change, with one request to the controller. Returns UNSUPPORTED, without an error, if
 * the caller must run the statement instead (CHANGE-1, CHANGE-2). */
MUST_USE enum status change_apply(struct replayed_change *change);
/* Sets change->query and change->statement to what the local binlog gets (change_text.c). */
MUST_USE enum status change_choose_text(struct replayed_change *change);

static inline struct ast_name change_ast_name(const struct change_name *name) {
    return (struct ast_name){.schema = name->database, .object = name->name};
}

#endif
