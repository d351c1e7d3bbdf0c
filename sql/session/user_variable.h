/* user_variable.h: the user variables (@x) of a session.
 *
 * user_variable_get and user_variable_set take the session as a void pointer, because they are
 * callbacks of struct eval_context.
 */
#ifndef SQL_SESSION_USER_VARIABLE_H
#define SQL_SESSION_USER_VARIABLE_H

#include "row/type/value.h"

struct session;

void user_variables_open(struct session *session);
/* Frees the long values that assignments have replaced. They were kept because the statement might
 * still refer to them, so no statement of the session may be running. */
void user_variables_free_retired(struct session *session);
void user_variables_close(struct session *session);
MUST_USE enum status user_variable_get(void *session, struct slice name, struct value *out);
MUST_USE enum status user_variable_set(void *session, struct slice name, const struct value *value);
/* Returns the type of the variable's current value, or NOT_FOUND if it is unset or NULL. */
MUST_USE enum status user_variable_type(const struct session *session, struct slice name,
                                        struct column_type *type_out);
/* Iterates over the variables, with *cursor_io at 0 first. The results are valid until the session
 * next runs. */
bool user_variable_next(const struct session *session, uint32_t *cursor_io, struct slice *name_out,
                        struct value *value_out);

#endif
