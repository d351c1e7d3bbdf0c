/* sql/session/user_variable.h: @x of a session. The first argument is the session, as struct
 * eval_context asks for it.
 */
#ifndef SQL_SESSION_USER_VARIABLE_H
#define SQL_SESSION_USER_VARIABLE_H

#include "row/type/value.h"

struct session;

void user_variables_open(struct session *session);
/* Closes the arenas of replaced values. No statement of the session may be running. */
void user_variables_free_retired(struct session *session);
void user_variables_close(struct session *session);
MUST_USE enum status user_variable_get(void *session, struct slice name, struct value *out);
MUST_USE enum status user_variable_set(void *session, struct slice name, const struct value *value);
/* NOT_FOUND: it is not set, or NULL. */
MUST_USE enum status user_variable_type(const struct session *session, struct slice name,
                                        struct column_type *type_out);

#endif
