/* sql/routine/private.h: a program that was compiled, and one that runs. */
#ifndef SQL_ROUTINE_PRIVATE_H
#define SQL_ROUTINE_PRIVATE_H

#include "base/list.h"
#include "sql/routine/routine.h"

/* Shared by all who run it, and never changed. */
struct compiled_routine {
    struct arena arena; /* of all below, and of this */
    struct list_link link;
    struct slice key;        /* database and name of the object in the dictionary */
    struct slice bytes;      /* the object that it was made of */
    uint32_t schema_version; /* the last one in which the object was seen to be the same */
    uint32_t use_count;
    uint8_t is_kept;
    uint64_t cached_bytes; /* It counts in the cache with these until it is freed. */
    struct stored_routine stored;
    struct slice database;
    const struct ast_routine *ast;
    struct column_definition *variables; /* what each may hold; COLUMN_NULL: whatever comes */
    uint32_t *columns;                   /* of the table, for NEW and OLD of a trigger */
    struct column_type *types;           /* the same as parameters of statements */
    struct query *queries;               /* by step, then by cursor; without text: it has none */
};

/* Taken for a run, compiled if it is not yet; 1305. The session has the program's modes. */
MUST_USE enum status routine_take(struct session *session, struct slice database,
                                  const struct stored_routine *stored, struct slice bytes,
                                  struct compiled_routine **out);
/* The same by its key, without a look at the dictionary; NULL: that is needed. */
struct compiled_routine *routine_take_current(struct session *session, struct slice key);
void routine_give(struct session *session, struct compiled_routine *routine);
/* The prepared statement that a fragment's text is; the text is in the arena. */
struct query routine_query(struct session *session, const struct ast_fragment *fragment,
                           struct arena *arena);
/* A variable's column and type from how it is declared. */
MUST_USE enum status routine_type_of(struct session *session, const struct ast_type *ast,
                                     uint16_t collation, struct arena *arena,
                                     struct column_type *out);

/* ---- define.c, event.c ---- */

struct account_name define_definer(const struct session *session, const struct ast_routine *ast);
/* What the statement says, with the session's modes and character sets. */
struct stored_routine define_stored(struct session *session, const struct ast_routine *ast,
                                    uint16_t collation);
MUST_USE enum status define_check_body(struct session *session, const struct ast_routine *ast);
/* ADD_OBJECT: OLD_SCHEMA, without an error, when there is one of that name by now. */
MUST_USE enum status define_put(struct session *session, enum ddl_kind kind, struct slice database,
                                const struct stored_routine *stored);
MUST_USE enum status event_create(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_alter(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_drop(struct session *session, const struct ast_routine *ast);
MUST_USE enum status event_show(struct session *session, const struct ast_show *show);

/* ---- enter.c ---- */

/* Of the session, while a program runs: modes and character sets of its creation. */
struct routine_surroundings {
    struct slice sql_mode, collation;
};
MUST_USE enum status routine_surroundings_enter(struct session *session,
                                                const struct stored_routine *stored,
                                                struct routine_surroundings *before);
void routine_surroundings_leave(struct session *session, const struct routine_surroundings *before);
/* 1456, 1424, 1436 */
MUST_USE enum status routine_check_depth(struct session *session,
                                         const struct stored_routine *stored,
                                         struct slice database);
/* In a frame of its own, which goes with it. */
struct routine_run *routine_open(struct session *session, struct compiled_routine *routine);
void routine_close(struct routine_run *run);

/* ---- a run ---- */

/* The triggers of a table that the frame's statement changes. */
struct frame_triggers {
    struct frame_triggers *next;
    const struct table *table;
    struct stored_triggers triggers;
    struct slice *keys; /* of each, as compiled */
};

struct routine_cursor {
    struct arena *arena; /* NULL: never opened */
    struct recorder rows;
    enum status (*keep_row)(struct result_sink *sink, const struct value *values, uint32_t count);
    struct diagnostics *diagnostics;
    uint64_t at;
    uint8_t is_open;
};

/* What a handler handles. */
struct routine_handled {
    struct diagnostics diagnostics;
    struct arena *arena; /* NULL: it never ran */
    uint32_t resume;     /* the step that follows */
};

struct routine_run {
    struct session *session;
    struct compiled_routine *routine;
    const struct ast_routine *ast; /* the routine's */
    struct routine_run *caller;    /* the program that is under way around it, or NULL */
    struct frame *frame;
    struct principal definer; /* The principal of the frame, unless SQL SECURITY is INVOKER. */
    struct arena *arena;      /* of the run */
    struct kept_value *variables;
    struct routine_cursor *cursors;
    struct routine_handled *handled; /* by handler */
    struct diagnostics diagnostics;  /* of the statement under way, in an arena of their own */
    struct arena *diagnostics_arena;
    struct answer answer;
    uint32_t at, next;
    uint32_t conditions_before; /* in the diagnostics, of earlier steps */
    uint8_t is_inner; /* of a statement under way: a function or a trigger, or called by one */
    uint8_t is_returned;
    uint8_t checks_columns;   /* The trigger's definer lacks SELECT or UPDATE on the whole table. */
    struct recall recall;     /* of a function: what it does is not remembered */
    struct kept_value result; /* of a function */
};

/* Checks the program's rights and runs it. No stored code runs in any other way. The arguments are
 * in its first variables, and its errors are in its diagnostics. */
MUST_USE enum status routine_steps(struct routine_run *run);
/* As the variable's type has it. */
MUST_USE enum status routine_assign(struct routine_run *run, uint32_t variable,
                                    const struct value *value);
MUST_USE enum status routine_convert(struct session *session,
                                     const struct column_definition *column,
                                     const struct value *value, struct value *out);
/* The fragment's variables become parameters of the frame, and of the prepared statement that is
 * returned. */
struct query routine_bind(struct routine_run *run, const struct ast_fragment *fragment,
                          const struct query *query);
MUST_USE enum status routine_eval(struct routine_run *run, const struct ast_fragment *fragment,
                                  const struct query *query, struct value *out);
/* What was said before is forgotten. */
void routine_clear_diagnostics(struct routine_run *run);
static inline const struct ast_step *routine_step_now(const struct routine_run *run) {
    return &run->ast->steps.items[run->at];
}

/* ---- rights.c ---- */

/* Checks that the program may start, with the definer's privileges of this moment. */
MUST_USE enum status routine_check_rights(struct routine_run *run);
/* Checks SELECT or UPDATE if the variable is a column of NEW or OLD. */
MUST_USE enum status routine_check_column(struct routine_run *run, uint32_t variable,
                                          uint64_t privilege);
/* Checks SELECT on the columns of NEW and OLD that the fragment reads. */
MUST_USE enum status routine_check_reads(struct routine_run *run,
                                         const struct ast_fragment *fragment);

/* ---- rows.c: rows into variables ---- */

/* The statement's rows into the step's targets: one at most. */
MUST_USE enum status routine_select_into(struct routine_run *run, const struct query *query);
MUST_USE enum status routine_cursor_step(struct routine_run *run);
MUST_USE enum status routine_assign_target(struct routine_run *run, const struct ast_target *target,
                                           const struct value *value);

/* ---- condition.c ---- */

/* After a step: who handles its error or warning? OK: run->next says where it goes on. */
MUST_USE enum status routine_handle(struct routine_run *run, enum status status);
/* SIGNAL, RESIGNAL, GET DIAGNOSTICS. */
MUST_USE enum status routine_condition_step(struct routine_run *run);
/* The end of a handler. */
void routine_end_handler(struct routine_run *run);

#endif
