/* routine.h: stored programs: procedures, functions, triggers and events. The design is in
 * sql/routine/README.md. */
#ifndef SQL_ROUTINE_ROUTINE_H
#define SQL_ROUTINE_ROUTINE_H

#include "sql/catalog/routine.h"
#include "sql/query/query.h"

struct routine_cache;

/* Callbacks into sql/statement/, which this module may not include. They run the statements of a
 * program that are not queries, such as SET or COMMIT. */
struct routine_host {
    /* Begins a statement and gives it its own NOW(). Returns true if the statement reads the
     * diagnostics of the previous one, so that they must be kept. */
    bool (*begin)(struct session *session, const struct ast_statement *statement);
    statement_handler *run;
    /* Fails with ER_STMT_NOT_ALLOWED_IN_SF_OR_TRG (1336) or ER_COMMIT_NOT_ALLOWED_IN_SF_OR_TRG
     * (1422) if a function or trigger may not contain the statement. */
    enum status (*refuse)(struct session *session, const struct ast_statement *statement);
};

/* Creates a SQL daemon's cache of compiled programs. `seed` seeds its hash table. */
struct routine_cache *routine_cache_open(struct arena *arena, struct chunk_source *source,
                                         uint64_t seed);
void routine_cache_close(struct routine_cache *cache);
/* Releases the stored program that a frame was running when its session was closed without the
 * fiber being resumed. */
void routine_abandon(struct session *session, struct frame *frame);

/* Returns whether the session is running a function or a trigger, or a procedure called by one. Its
 * statements are then a part of an outer statement. */
bool routine_is_inner(const struct session *session);
/* Calls a stored function for an expression. `session` points to a struct session. The result is
 * allocated in call->arena. */
MUST_USE enum status routine_function(void *session, const struct routine_call *call,
                                      struct value *out);

struct trigger_row;
/* Runs the triggers that match one changed row. This is the exec_context.fire callback. */
MUST_USE enum status routine_fire(void *session, const struct trigger_row *row);

/* Runs the body of an event as its definer. `bytes` is the event's dictionary object. Result sets
 * go to the frame's sink. */
MUST_USE enum status routine_event_run(struct session *session, struct slice database,
                                       const struct stored_routine *event, struct slice bytes);

/* routine_call_run runs CALL. routine_standalone_run runs SIGNAL, RESIGNAL and GET DIAGNOSTICS
 * outside a program. */
statement_handler routine_call_run, routine_standalone_run;
/* Runs CREATE, ALTER and DROP of procedures, functions, triggers and events. */
statement_handler routine_define_run;
/* Runs SHOW CREATE PROCEDURE, FUNCTION, TRIGGER and EVENT. */
MUST_USE enum status routine_show(struct session *session, const struct ast_show *show);

/* Fails with ER_SP_DOES_NOT_EXIST (1305) unless the procedure of a CALL exists. Each
 * argument without a type of its own gets the type of the procedure's parameter. */
struct placeholder;
MUST_USE enum status routine_call_prepare(struct session *session,
                                          const struct ast_statement *statement,
                                          struct placeholder *placeholders);

#endif
