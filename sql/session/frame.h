/* sql/session/frame.h: a statement under way, and the statements that it runs itself.
 *
 * The client's own statement is the lowest frame of its session. One that runs another (EXECUTE,
 * SET @x = (SELECT ..), SHOW .. WHERE, the rows of ALTER TABLE) pushes a frame, says in it what the
 * inner statement has of its own, and pops it:
 *
 *                        sink      answer    names' database   parameters   table
 *   EXECUTE s            client    client's  selected          -            -
 *   SET @x = (SELECT ?)  |         |         s was made in     s's          -
 *   SELECT ?             recorder  own       |                 |            -
 *
 *   CALL p()             client    client's  selected          -            -
 *   SELECT v             |         own       p's               p's v        -
 *
 *   (FRAME-1) What runs is a tree, never its text a second time: a ? is a place among the
 *       parameters of the tree that it was parsed in, and these are the frame's.
 *   (FRAME-2) Frames are memory of the session: when a fiber is forgotten, session_close still
 *       finds what each of them held.
 *   (FRAME-3) Everything here dies with the statement. What outlives it is the session's, in a part
 *       that one file owns.
 */
#ifndef SQL_SESSION_FRAME_H
#define SQL_SESSION_FRAME_H

#include "sql/common/error.h"
#include "sql/session/principal.h"
#include "sql/sql.h"

struct ast_name;
struct exec_copy;
struct frame_arena;
struct frame_triggers;
struct routine_run;
struct plan_entry;
struct session;
struct table;
struct virtual_table;

/* What the client will be told at the end. */
struct answer {
    uint64_t affected_rows, last_insert_id;
    struct slice info;
    uint8_t has_rows;
    uint8_t has_more;   /* results of the same client's statement follow */
    uint16_t end_flags; /* cursors */
    struct session_track *tracks;
    uint32_t track_count, track_capacity;
    uint8_t is_state_tracked;
    uint8_t has_changed_dictionary; /* so KILL comes too late for the rest of its changes */
    uint64_t lock_wait_until_us;    /* when its waits for table locks time out; 0: it had none */
};

/* What later statements ask of those before: LAST_INSERT_ID(), FOUND_ROWS(), ROW_COUNT(), SET
 * insert_id. */
struct recall {
    uint64_t last_insert_id, found_rows;
    uint64_t insert_id_next; /* 0: none was set */
    int64_t row_count;
};

/* The first group is shared with the frame below unless it is given anew; the second begins
 * empty. */
struct frame {
    struct arena *arena; /* the statement's memory */
    struct diagnostics *diagnostics;
    struct answer *answer;
    struct recall *recall;
    struct result_sink *sink;
    struct slice database;          /* of names without one; empty: none */
    struct slice selected;          /* what DATABASE() gives */
    struct principal *principal;    /* Read it with session_principal (PRINCIPAL-1). */
    const struct value *parameters; /* (FRAME-1) */
    uint32_t parameter_count;
    const struct column_type *parameter_types; /* of a program's variables; NULL: of the values */

    /* made for this statement: what SHOW .. WHERE filters, the file that LOAD DATA reads */
    const struct virtual_table *table;
    const struct ast_name *made; /* the view that is checked before it is there */
    uint8_t is_made_read;        /* by what it reads: there is no such view yet */
    /* The temporary table that CREATE .. SELECT fills. The query's names do not see it yet. */
    const struct table *filled;
    struct exec_copy *copy;          /* where the rows of an ALTER TABLE go */
    struct plan_entry *entry;        /* in use */
    struct routine_run *run;         /* the stored program whose statement it is (sql/routine/) */
    struct frame_arena *arenas;      /* its own; closed with it */
    struct frame_triggers *triggers; /* of the tables that the statement changes, once they fire */

    struct frame *below, *above; /* above: made once, used again */
};

/* A statement inside the one that runs now. */
struct frame *frame_push(struct session *session);
/* Pushes a frame for a statement that the server has built itself (PRINCIPAL-2). */
struct frame *frame_push_system(struct session *session);
void frame_pop(struct session *session);
/* What a statement of the session may take: more where max_allowed_packet is raised. */
uint64_t frame_budget_bytes(const struct session *session);
/* Memory that goes with the frame. */
struct arena *frame_add_arena(struct session *session);
/* Gives the frame's statement memory of its own, for work that comes in parts. */
void frame_take_arena(struct session *session);

/* Something that the client is told with the reply: kind as in struct session_track. */
void answer_track(struct session *session, uint8_t kind, struct slice name, struct slice value);
/* "1", once a statement, to who tracks that something has changed. */
void answer_track_state(struct session *session);

#endif
