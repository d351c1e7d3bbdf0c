/* sql/routine/routine.h: stored programs at work: CALL, stored functions, triggers. See NOTES:
 * Stored programs.
 */
#ifndef SQL_ROUTINE_ROUTINE_H
#define SQL_ROUTINE_ROUTINE_H

#include "sql/catalog/routine.h"
#include "sql/query/query.h"

struct routine_cache;

/* How a program runs what is above this room: the statements that are no queries. */
struct routine_host {
    /* Another statement begins, with a NOW() of its own. True: it asks for the diagnostics of the
     * one before. */
    bool (*begin)(struct session *session, const struct ast_statement *statement);
    statement_handler *run;
    /* 1336 and 1422 for what functions and triggers may not hold. */
    enum status (*refuse)(struct session *session, const struct ast_statement *statement);
};

struct routine_cache *routine_cache_open(struct arena *arena, struct chunk_source *source,
                                         uint64_t seed);
void routine_cache_close(struct routine_cache *cache);
/* What the frame's program held, when its fiber was forgotten in its middle. */
void routine_abandon(struct session *session, struct frame *frame);

/* A statement of a function or a trigger, or of what these call: part of another statement. */
bool routine_is_inner(const struct session *session);
/* A stored function in an expression; `session`: a struct session. */
MUST_USE enum status routine_function(void *session, const struct routine_call *call,
                                      struct value *out);

/* The triggers of a row that is changed; as exec_context.fire. */
struct trigger_row;
MUST_USE enum status routine_fire(void *session, const struct trigger_row *row);

/* The body of an event, as its definer; results go to the frame's sink. `bytes`: its object. */
MUST_USE enum status routine_event_run(struct session *session, struct slice database,
                                       const struct stored_routine *event, struct slice bytes);

/* CALL; SIGNAL, RESIGNAL and GET DIAGNOSTICS outside of a program. */
statement_handler routine_call_run, routine_alone_run;
/* CREATE, ALTER, DROP. */
statement_handler routine_define_run;
/* SHOW CREATE PROCEDURE and kin. */
MUST_USE enum status routine_show(struct session *session, const struct ast_show *show);

/* Fails with ER_SP_DOES_NOT_EXIST (1305) unless the procedure of a CALL exists. */
MUST_USE enum status routine_call_check(struct session *session,
                                        const struct ast_statement *statement);

#endif
