/* read_only.c: refuses writes while read_only or super_read_only is on.
 *
 * A standby must stay read-only on every SQL daemon and across restarts. SET GLOBAL therefore
 * stores these two variables as SET PERSIST does.
 *
 *   (READ-ONLY-1) A write is checked when its statement begins, and again when it commits.
 *   (READ-ONLY-2) A commit may have passed its check just before the variable was turned on. As in
 *       MySQL, the SET takes the global read lock for a moment, which waits for such commits. A
 *       GTID set that is read after the SET therefore has the last write.
 */
#include "sql/query/read_only.h"

#include "sql/catalog/catalog.h"
#include "sql/catalog/privilege.h"
#include "sql/query/table_lock_private.h"
#include "sql/query/transaction.h"

enum status read_only_check_slow(struct session *session) {
    const struct sql_server *server = session->server;
    if (session->is_applier) return STATUS_OK;
    const uint64_t exempt = PRIVILEGE(SUPER) | PRIVILEGE(CONNECTION_ADMIN);
    /* The server's own statements work for one that has been checked (PRINCIPAL-2). */
    bool is_administrator = principal_is_system(session_principal(session)) ||
                            (privilege_global(session) & exempt) != 0;
    if (is_administrator && !server->is_super_read_only) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_OPTION_PREVENTS_STATEMENT,
                             is_administrator ? "--super-read-only" : "--read-only");
}

/* Stores the value. super_read_only = ON implies read_only = ON, and the reverse holds for OFF. */
static enum status store(struct session *session, enum variable variable,
                         const struct value *value) {
    struct dictionary_list list = {.session = session};
    bool is_super = variable == VARIABLE_super_read_only;
    persisted_add(&list, variable, value, PERSISTED_FROM_NOW);
    if (is_super == (value->i != 0))
        persisted_add(&list, is_super ? VARIABLE_read_only : VARIABLE_super_read_only, value,
                      PERSISTED_FROM_NOW);
    enum status status = persisted_commit(&list);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

enum status read_only_set(struct session *session, enum variable variable,
                          const struct value *given) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct value value;
    enum status status = settings_check_global(session, variable, given, &value);
    if (status != STATUS_OK) return status;
    bool has_read_lock = session->table_locks->has_read_lock;
    if (session->transaction->txn != NULL || (table_lock_is_held(session) && !has_read_lock))
        return diagnostics_error(diagnostics, ER_LOCK_OR_ACTIVE_TRANSACTION);
    status = store(session, variable, &value);
    if (status != STATUS_OK || value.i == 0 || has_read_lock) return status;
    status = table_lock_all_read(session); /* READ-ONLY-2 */
    if (status == STATUS_OK) table_lock_release(session);
    return status;
}
