/* frame.h: the stack of a session's running statements, with one frame for each.
 *
 * The client's statement uses the lowest frame. A statement that runs another one pushes a frame,
 * overrides the fields that the nested statement must not share, and pops the frame afterwards.
 * Examples are EXECUTE, SET @x = (SELECT ..), SHOW .. WHERE and the row copy of ALTER TABLE. In
 * this picture, '|' marks a field that is inherited from the line above:
 *
 *                          sink      answer    default database      parameters
 *     EXECUTE s            client    client's  the session's         none
 *     SET @x = (SELECT ?)  |         |         the one at PREPARE    those of s
 *     SELECT ?             recorder  own       |                     |
 *
 *     CALL p()             client    client's  the session's         none
 *     SELECT v             |         own       that of p             the variables of p
 *
 *   (FRAME-1) A nested statement runs from a syntax tree, and its text is never parsed again. A `?`
 *       is an index into the parameters of the tree that it was parsed in, and the frame holds
 *       those.
 *   (FRAME-2) Frames live in the session's memory and not on the fiber's stack. If the fiber is
 *       abandoned, session_close can therefore still free what each frame held.
 *   (FRAME-3) Everything in a frame ends with its statement. State that lasts longer belongs to the
 *       session, in a part that one file owns.
 */
#ifndef SQL_SESSION_FRAME_H
#define SQL_SESSION_FRAME_H

#include "sql/common/error.h"
#include "sql/session/principal.h"
#include "sql/sql.h"

struct ast_name;
struct ast_statement;
struct ddl_change;
struct dml_fill;
struct exec_copy;
struct frame_arena;
struct frame_triggers;
struct plan_entry;
struct result_sink;
struct routine_run;
struct session;
struct session_track;
struct table;
struct virtual_table;

/* The contents of the packet that will end the statement's reply. */
struct answer {
    uint64_t affected_rows, last_insert_id;
    struct slice info;
    uint8_t has_rows;
    uint8_t has_more;   /* More result sets of the same client statement follow. */
    uint16_t end_flags; /* Extra RESULT_* flags, for scans, cursors and OUT parameters. */
    struct session_track *tracks;
    uint32_t track_count, track_capacity;
    uint8_t is_state_tracked;
    uint8_t keeps_row_count; /* ROW_COUNT() stays as it is, as after GET DIAGNOSTICS. */
    /* The time at which the statement's waits for table locks expire, or 0 if it has not waited. */
    uint64_t lock_wait_until_us;
};

/* The values that earlier statements leave for LAST_INSERT_ID(), FOUND_ROWS() and ROW_COUNT(), and
 * the value of SET insert_id. */
struct recall {
    uint64_t last_insert_id, found_rows;
    uint64_t insert_id_next; /* The value of SET insert_id, or 0 if none is pending. */
    int64_t row_count;
    uint64_t rand_seeds[2]; /* The state of RAND() in a statement of MySQL's binlog, or zeros. */
};

/* The context of one running statement. A new frame inherits the fields from `arena` to
 * `parameter_types` from the frame below it. The other pointers start as NULL. */
struct frame {
    struct arena *arena; /* The statement's memory. */
    struct diagnostics *diagnostics;
    struct answer *answer;
    struct recall *recall;
    struct result_sink *sink;
    struct slice database; /* The database of unqualified names, or empty. */
    /* The text of the running statement, for the history of the dictionary. It is set only while a
     * statement runs that is not a query or DML. */
    struct slice source;
    /* The same statement's tree, and the function that gives its changes of the dictionary their
     * form for the binlog (statement/logged.h). */
    const struct ast_statement *statement;
    enum status (*log_change)(struct session *session, struct ddl_change *change);
    const char *replica_obstacle; /* Why MySQL cannot follow that statement (ddl/replica.h). */
    bool needs_lax_mode; /* MySQL would test stored values again, which Tessera leaves alone. */
    bool repeats_mysql;  /* MySQL has run that statement, and the result must be the same here. */
    bool truncates; /* The DELETE stands for a TRUNCATE. It fires no trigger and needs no WHERE. */
    /* The query or DML statement of a stored procedure that is running, with ? for variables. */
    struct slice procedure_text;
    struct slice selected; /* The value of DATABASE(). */
    /* The account on whose authority the statement runs. Read it with session_principal
     * (PRINCIPAL-1). */
    struct principal *principal;
    enum stored_code stored_code; /* What the statement may run (PRINCIPAL-3). */
    bool loads_backup;            /* The statement installs a part of a backup. */
    /* The latest query or DML statement treats failed conversions as errors. The conditions of its
     * stored functions and triggers then do so too. */
    uint8_t is_strict;
    const struct value *parameters; /* The values of `?` or of a program's variables (FRAME-1). */
    uint32_t parameter_count;
    /* The declared types of a stored program's variables. If NULL, the values determine the types.
     */
    const struct column_type *parameter_types;

    /* A virtual table that exists for this statement only, such as the rows that SHOW .. WHERE
     * filters or the file that LOAD DATA reads. */
    const struct virtual_table *table;
    const struct ast_name *made; /* The name of the view whose new definition is being checked. */
    /* The new definition of the view `made` reads that same view, which is an error. */
    uint8_t is_made_read;
    /* The temporary table that CREATE .. SELECT fills. Names in the SELECT do not resolve to it. */
    const struct table *filled;
    /* The last name that the binder has looked up in vain, in `arena`. */
    struct slice missing_database, missing_table;
    struct exec_copy *copy;   /* The destination of the rows that ALTER TABLE copies. */
    struct dml_fill *fill;    /* It lets CREATE TABLE .. SELECT commit its rows in pieces. */
    struct plan_entry *entry; /* The plan that the statement is building or executing. */
    struct routine_run *run;  /* The stored program that the statement belongs to (sql/routine/). */
    struct frame_arena *arenas; /* The arenas that frame_pop closes. */
    /* The triggers of the tables that the statement changes. They are loaded when the first one
     * fires. */
    struct frame_triggers *triggers;

    /* A popped frame stays linked as `above`, and the next push reuses it. */
    struct frame *below, *above;
};

/* Pushes a frame for a nested statement and returns it. */
struct frame *frame_push(struct session *session);
/* Pushes a frame for a statement that the server has built itself. It runs as the system principal,
 * whose table accesses are not checked for privileges (PRINCIPAL-2). */
struct frame *frame_push_system(struct session *session);
/* Pops the current frame and closes its arenas. The frame must have released its plan. */
void frame_pop(struct session *session);
/* Returns the memory budget of one statement. It grows if max_allowed_packet is above its default.
 */
uint64_t frame_budget_bytes(const struct session *session);
/* Returns a new arena, which is closed when the current frame is popped. */
struct arena *frame_add_arena(struct session *session);
/* Replaces the frame's inherited arena by a new one, so that a pop frees the memory of a batch of
 * work. */
void frame_take_arena(struct session *session);

/* Adds a session tracking item to the reply, if the client supports tracking. `kind` is as in
 * struct session_track. The name and the value are copied. */
void answer_track(struct session *session, uint8_t kind, struct slice name, struct slice value);
/* Tells a client that has set session_track_state_change that its session has changed. It does so
 * at most once for each statement. */
void answer_track_state(struct session *session);

#endif
