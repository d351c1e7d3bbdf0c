/* variables.c: applies the User_var, Intvar and Rand events before a statement of MySQL.
 *
 * Even a binlog in row format has them, for DDL such as CREATE EVENT .. AT @time. MySQL logs every
 * user variable that the statement reads, so the values of earlier statements can stay.
 */
#include "binlog/format/variable.h"
#include "sql/session/user_variable.h"
#include "sql/statement/replica/applier_private.h"

static enum status set_user_variable(struct session *session, struct slice body) {
    struct slice name;
    struct value value;
    /* A channel's session runs no client statement, at whose end old values would be freed. */
    if (session->is_applier) user_variables_free_retired(session);
    frame_push(session);
    enum status status = binlog_variable_decode(body, frame_add_arena(session), &name, &value);
    if (status == STATUS_OK) status = user_variable_set(session, name, &value);
    frame_pop(session);
    return status;
}

enum status variables_apply(struct applier *applier, const struct binlog_event *event) {
    struct session *session = applier->session;
    struct recall *recall = session->frame->recall;
    struct reader body = reader_of(event->body);
    enum status status = STATUS_OK;
    if (event->header.type == BINLOG_USER_VAR) status = set_user_variable(session, event->body);
    /* The other kind of Intvar is for the rows of an INSERT. */
    if (event->header.type == BINLOG_INTVAR && reader_u8(&body) == BINLOG_INTVAR_LAST_INSERT_ID)
        recall->last_insert_id = reader_u64(&body);
    for (size_t i = 0; event->header.type == BINLOG_RAND && i < ARRAY_COUNT(recall->rand_seeds);
         i++)
        recall->rand_seeds[i] = reader_u64(&body);
    if (status != STATUS_CORRUPT && !body.failed) return status;
    return diagnostics_error(session->frame->diagnostics, ER_REPLICA_CORRUPT_EVENT);
}
