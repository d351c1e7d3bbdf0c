/* private.h: declarations that only the files of sql/keys share. */
#ifndef SQL_KEYS_PRIVATE_H
#define SQL_KEYS_PRIVATE_H

#include "cluster/table.h"
#include "sql/query/query.h"

/* The state of a running batch. */
struct key_run {
    struct session *session;
    struct key_batch *batch;
    struct arena *arena;     /* Receives the results and the errors. */
    size_t arena_bytes_max;  /* The size up to which `arena` may grow. */
    struct result_sink sink; /* Turns the error of a step into `error`. */
    struct key_error *error;
    bool has_transaction; /* The batch runs in a transaction of several statements. */
};

/* Consecutive operations of a batch. */
struct key_span {
    struct key_operation *items;
    uint32_t count;
};

/* ---- batch.c ---- */

/* Pushes a frame with its own memory and diagnostics, for the statements of some operations. The
 * caller pops it with frame_pop. */
void key_step_begin(struct key_run *run);
/* Opens the batch's transaction if it has none. */
MUST_USE enum status key_need_transaction(struct key_run *run);
/* Prepares for the only statement of these operations. If they are the whole transaction, the
 * statement runs under autocommit, which saves a round trip. */
MUST_USE enum status key_begin_only_statement(struct key_run *run, struct key_span span);
/* Takes the error that goes with `status` out of the diagnostics, and leaves it in run->error.
 * Returns OK if only the failed statement was undone. Otherwise the batch has failed. */
MUST_USE enum status key_take_error(struct key_run *run, enum status status);
/* Gives the operation this error. Returns OK unless that makes the batch fail. */
MUST_USE enum status key_set_error(struct key_run *run, struct key_operation *operation,
                                   const struct key_error *error);
/* Calls key_take_error and key_set_error. */
MUST_USE enum status key_fail(struct key_run *run, struct key_operation *operation,
                              enum status status);
/* Fails the batch if its results with `more` further bytes are too large. */
MUST_USE enum status key_check_room(struct key_run *run, size_t more);

/* ---- target.c ---- */

/* A key_target whose names have been looked up in the session's version of the dictionary. */
struct resolved_target {
    const struct key_target *given;
    const struct table *table;
    /* For each part of the primary key, the position of its value in key_operation.key. */
    uint8_t key_places[INDEX_PART_COUNT_MAX];
};
bool key_targets_equal(const struct key_target *a, const struct key_target *b);
/* Finds the table, on which the account needs some privilege. */
MUST_USE enum status key_find_table(struct session *session, const struct key_target *given,
                                    const struct table **table_out);
/* Finds the table and its key columns. The account needs some privilege on the table. */
MUST_USE enum status key_resolve_target(struct session *session, const struct key_target *given,
                                        struct resolved_target *target_out);
const struct column_definition *key_part_column(const struct table *table, uint32_t part);
/* Returns a value that a client has given for a column, with a binary string taken as text. */
struct value key_given_value(const struct value *given, const struct column_type *type);
/* Converts a value to the type of its column, and refuses it if that changes it. */
MUST_USE enum status key_convert_value(struct session *session,
                                       const struct column_definition *column,
                                       const struct value *given, struct value *out);
/* Returns a converted value as the parameter of a statement, unless it is of an ENUM or a SET. */
struct value key_parameter(const struct session *session, const struct value *converted);
/* Converts a key to the types of its columns and to the order of the primary key. */
MUST_USE enum status key_convert(struct session *session, const struct resolved_target *target,
                                 const struct value *given, struct value *key_out);
struct key_column key_describe_column(const struct table_definition *table, uint32_t column,
                                      struct arena *arena);
MUST_USE enum status key_describe_table(struct session *session, const struct key_target *target,
                                        struct arena *arena, struct key_table *table_out);
/* Returns whether the values of this type must pass through key_present_value. */
bool key_needs_presenting(const struct column_type *type);
/* Returns a stored value in the form that sql/common/key_batch.h promises. */
struct value key_present_value(struct key_run *run, const struct value *value,
                               const struct column_type *type);
/* Appends the quoted names of the target's database and table. */
void key_print_table(struct buffer *text, const struct key_target *target);

/* ---- search.c ---- */

/* Runs the search as a SELECT, whose rows go to the sink of the current frame. */
MUST_USE enum status key_search_run(struct session *session, const struct key_search *search);

/* ---- read.c, write.c, statement.c ----
 *
 * Each of these runs at least the first operation of `rest`, and sets *count_out to the number that
 * it has run. A status other than OK means that the batch has failed. */

MUST_USE enum status key_read(struct key_run *run, struct key_span rest, uint32_t *count_out);
MUST_USE enum status key_write(struct key_run *run, struct key_span rest, uint32_t *count_out);
MUST_USE enum status key_run_statement(struct key_run *run, struct key_span rest,
                                       uint32_t *count_out);

#endif
