/* logged.h: the form in which a DDL or account statement enters the binlog (S5).
 *
 * The SQL daemon attaches a Query event to the statement's change of the dictionary, and the
 * controller publishes it when the change becomes visible (meta/dictionary/stream.c). The event has
 * a text that means the same to MySQL 8.4 and to another Tessera, in a session that has none of
 * ours.
 */
#ifndef SQL_STATEMENT_LOGGED_H
#define SQL_STATEMENT_LOGGED_H

#include "sql/catalog/catalog.h"

struct binlog_query;

/* Sets change->logged for a change that the frame's statement makes. It fails with
 * ER_BINLOG_LOGGING_IMPOSSIBLE (1598) if the binlog is on and the statement is too long for it. */
MUST_USE enum status logged_attach(struct session *session, struct ddl_change *change);
/* Does the same with the caller's own event. A query without a text logs nothing. */
MUST_USE enum status logged_attach_query(struct session *session, struct ddl_change *change,
                                         const struct binlog_query *query);
/* Does the same for the change with which the scheduler drops an event that has expired. */
void logged_attach_expiry(const struct sql_server *server, struct slice name, struct arena *arena,
                          struct ddl_change *change);

/* Returns a CREATE TABLE for the definition that MySQL can run, with backslash escapes. `next` is
 * the next AUTO_INCREMENT value, or 0. */
struct slice logged_definition(struct session *session, const struct table_definition *definition,
                               uint64_t next);

/* ---- logged_obstacle.c ---- */

/* Returns the session's time zone for the event of a change. */
struct slice logged_time_zone(struct session *session, const struct ddl_change *change);
/* Notes why MySQL could not run the frame's statement, if there is a reason (sql/ddl/replica.h). */
void logged_find_obstacle(struct session *session, const struct ddl_change *change);
/* Warns of the obstacle if the frame's statement has ended with OK, and forgets it. */
void logged_warn(struct session *session, enum status status);

/* ---- logged_text.c ---- */

/* Returns the statement's own text with the edits that the top of that file lists. */
struct slice logged_text_copy(struct session *session, const struct ast_statement *statement,
                              const struct ddl_change *change);
/* Returns whether MySQL's grammar lacks the local clause that begins with a token of this kind. */
bool logged_clause_is_unknown_to_mysql(uint16_t kind);
/* Returns the CREATE statement of a stored program with a CHARACTER SET in each type that has
 * COLLATE, and with BLOB for VECTOR. `mode` has bits of enum parse_mode. */
struct slice logged_text_with_charsets(struct session *session, struct slice text, uint32_t mode);
/* Appends `user`@`host`. */
void logged_put_account(const struct session *session, const struct ast_account *account,
                        struct buffer *out);

/* ---- logged_change.c ---- */

/* Returns the evaluated change for another Tessera (binlog/format/change.h), or nothing if the
 * request concerns only this cluster. */
struct slice logged_change(struct session *session, const struct ddl_change *change);
/* Returns the change that drops the table or object which the request names. */
struct slice logged_change_drop(const struct ddl_change *change, struct arena *arena);
/* Returns the change that shows the table of a CREATE TABLE .. SELECT (A4). */
struct slice logged_change_finish(const struct ddl_change *change, struct arena *arena);

/* ---- logged_account.c ---- */

/* Returns a CREATE USER, ALTER USER or SET PASSWORD with hashes in place of its passwords. */
struct slice logged_account_print(struct session *session, const struct ast_statement *statement,
                                  const struct ddl_change *change);

/* A stream node begins a new file when it meets this text, and writes no event for it. */
#define LOGGED_ROTATION "FLUSH BINARY LOGS"
/* This statement stands for the commit of a CREATE TABLE .. SELECT. It has no effect on MySQL. */
#define LOGGED_FINISH                                                                              \
    SLICE_LITERAL("FLUSH OPTIMIZER_COSTS /* CREATE TABLE .. SELECT has finished */")
/* Converts the event's text from utf8mb4 back to the character set of the client that wrote it,
 * because a string after an introducer stands for that client's bytes. */
void logged_encode(struct session *session, uint8_t client, struct binlog_query *query);

#endif
