/* sql/catalog/definer.h: the rights of the definers of views and stored programs.
 *
 * A definer's privileges are never cached in a plan or a compiled program. They are checked at each
 * execution, so REVOKE and DROP USER take effect at once. A locked account remains a valid definer,
 * as in MySQL.
 */
#ifndef SQL_CATALOG_DEFINER_H
#define SQL_CATALOG_DEFINER_H

#include "sql/catalog/catalog.h"

/* Fails with ER_NO_SUCH_USER (1449) if the account does not exist. */
MUST_USE enum status definer_check_exists(struct session *session,
                                          const struct account_name *definer);
/* Fails if a view's definer does not exist. A principal with SUPER gets ER_NO_SUCH_USER (1449), and
 * any other gets ER_ACCESS_DENIED_ERROR (1045), which does not name the definer. */
MUST_USE enum status definer_check_of_view(struct session *session,
                                           const struct account_name *definer);
/* Pushes a frame with the authority of the view: its definer's, or the current principal's if the
 * view and all views around it have SQL SECURITY INVOKER. *storage must outlive the frame. */
void definer_push_view(struct session *session, const struct bound_security *view,
                       struct principal *storage);
/* Replaces an error that would reveal names inside the view with ER_VIEW_INVALID (1356). */
MUST_USE enum status definer_hide_error(struct session *session, const struct bound_security *view,
                                        enum status status);
/* Checks that the definers of the statement's views exist. */
MUST_USE enum status definer_check_views(struct session *session,
                                         const struct bound_statement *bound);
/* Checks that the definer of each stored function that the statement calls exists and holds EXECUTE
 * on the function. A call checks this too, but CREATE VIEW makes no call. */
MUST_USE enum status definer_check_functions(struct session *session,
                                             const struct bound_statement *bound);
/* Checks that the definers of the statement's views exist, and that each stored function may be
 * executed by the principal that calls it. It runs before execution, so it fails even if no row
 * would make the call. */
MUST_USE enum status definer_check_statement(struct session *session,
                                             const struct bound_statement *bound);
/* Fails with ER_NOT_SUPPORTED_YET (1235), because the running statement may not run this stored
 * code (PRINCIPAL-3). `noun` is a word such as "view". */
MUST_USE enum status definer_refuse_code(struct diagnostics *diagnostics, const char *noun,
                                         struct slice database, struct slice name);
/* Checks that the statement uses no stored view, unless its frame allows all stored code. */
MUST_USE enum status definer_admit_views(struct session *session,
                                         const struct bound_statement *bound);
/* Returns "a view", "a trigger" or the like if the account is the definer of one, or NULL. */
const char *definer_find_object(struct session *session, const struct account_name *definer);

#endif
