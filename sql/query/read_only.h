/* read_only.h: the variables read_only and super_read_only, which hold for the whole cluster. */
#ifndef SQL_QUERY_READ_ONLY_H
#define SQL_QUERY_READ_ONLY_H

#include "sql/catalog/persisted.h"

MUST_USE enum status read_only_check_slow(struct session *session);
/* Fails with ER_OPTION_PREVENTS_STATEMENT (1290) if the session must not write now. It looks at the
 * newest dictionary, and not at the statement's own version. */
MUST_USE static inline enum status read_only_check(struct session *session) {
    struct sql_server *server = session->server;
    const struct schema *newest = schema_current(session_cluster(session));
    if (newest != NULL) persisted_renew(server, newest);
    return server->is_read_only || server->is_super_read_only ? read_only_check_slow(session)
                                                              : STATUS_OK;
}

static inline bool read_only_is_variable(enum variable variable) {
    return variable == VARIABLE_read_only || variable == VARIABLE_super_read_only;
}
/* Sets one of the two variables on all SQL daemons, and stores it. When it has turned one on, no
 * commit that the variable forbids is under way any more. Suspends the fiber. */
MUST_USE enum status read_only_set(struct session *session, enum variable variable,
                                   const struct value *given);

#endif
