/* xa.c: the XA statements, as MySQL has them with xa_detach_on_prepare=ON.
 *
 *     XA START -> statements -> XA END -> XA PREPARE -> (the branch is detached from the session)
 *                                    '--> XA COMMIT .. ONE PHASE, or XA ROLLBACK
 *
 * Any session can later end a prepared branch with XA COMMIT or XA ROLLBACK. That decision is
 * carried out even if its client disconnects or is killed while it waits.
 *
 *   (XA-1) XA COMMIT and XA ROLLBACK end the session's own branch if they name it. Any other name
 *       is looked up among the prepared branches, which requires that the session has no open
 *       transaction.
 *   (XA-2) Only the account that prepared a branch, or one with XA_RECOVER_ADMIN, can decide it.
 *       Otherwise an account could roll back the work of another by guessing its XID.
 */
#include "cluster/xa.h"
#include "base/codec/hex.h"
#include "row/text/collation.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/quota.h"
#include "sql/query/answer.h"
#include "sql/query/gtid_next.h"
#include "sql/query/read_only.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/statement/statement.h"

#define FORMAT_BYTES 8

static enum status refuse(struct session *session, enum mysql_error error) {
    return diagnostics_error(session->frame->diagnostics, error);
}

/* Encodes an XID as a branch name: u64 format id, u8 size of the gtrid, gtrid, bqual. */
static struct slice name_of(struct session *session, const struct ast_xa *xa) {
    struct buffer name = buffer_of(session->frame->arena);
    uint8_t head[FORMAT_BYTES + 1];
    store_le64(head, xa->format);
    head[FORMAT_BYTES] = (uint8_t)xa->gtrid.size;
    buffer_append(&name, slice_of(head, sizeof head));
    buffer_append(&name, xa->gtrid);
    buffer_append(&name, xa->bqual);
    CHECK(name.size <= BRANCH_NAME_MAX); /* The parser has limited the size of both parts. */
    return buffer_slice(&name);
}

/* ---- the session's own branch ---- */

static enum status start_run(struct session *session, const struct ast_xa *xa, struct slice name) {
    const struct transaction *transaction = session->transaction;
    if (transaction->branch_phase == BRANCH_IS_IDLE && xa->is_resume) {
        if (!slice_equal(transaction_branch(session), name)) return refuse(session, ER_XAER_NOTA);
        transaction_set_branch_phase(session, BRANCH_IS_ACTIVE);
        return STATUS_OK;
    }
    if (xa->format > INT64_MAX)
        return diagnostics_error_text(session->frame->diagnostics, ER_PARSE_ERROR,
                                      "The format id of an XID must be below 2^63");
    if (xa->is_join || xa->is_resume) return refuse(session, ER_XAER_INVAL);
    if (transaction->branch_phase != BRANCH_IS_NONE) return transaction_refuse_phase(session);
    if (table_lock_is_held(session)) return refuse(session, ER_XAER_OUTSIDE);
    return transaction_begin_branch(session, name);
}

static enum status end_run_of(struct session *session, const struct ast_xa *xa, struct slice name) {
    const struct transaction *transaction = session->transaction;
    enum mysql_error error = (enum mysql_error)transaction->branch_error;
    bool is_unreported = transaction->branch_phase == BRANCH_IS_ROLLED_BACK && error != 0;
    if (xa->is_suspend) return refuse(session, ER_XAER_INVAL);
    if (transaction->branch_phase != BRANCH_IS_ACTIVE && !is_unreported)
        return transaction_refuse_phase(session);
    if (!slice_equal(transaction_branch(session), name)) return refuse(session, ER_XAER_NOTA);
    transaction_set_branch_phase(session, is_unreported ? BRANCH_IS_ROLLED_BACK : BRANCH_IS_IDLE);
    return is_unreported ? refuse(session, error) : STATUS_OK;
}

/* Under SET gtid_next, XA PREPARE and the decision each have a GTID. This returns END if the
 * statement must be skipped. */
static enum status gtid_admit(struct session *session) {
    return session->gtid_next == NULL ? STATUS_OK : gtid_next_admit(session, GTID_NEXT_DML);
}

static enum status gtid_record(struct session *session) {
    return session->gtid_next == NULL ? STATUS_OK : gtid_next_record(session);
}

static enum status prepare_run_of(struct session *session, struct slice name) {
    if (session->transaction->branch_phase != BRANCH_IS_IDLE)
        return transaction_refuse_phase(session);
    if (!slice_equal(transaction_branch(session), name)) return refuse(session, ER_XAER_NOTA);
    enum status status = gtid_admit(session);
    if (status == STATUS_END) {
        transaction_end_branch(session);
        return gtid_record(session);
    }
    if (status == STATUS_OK) status = quota_branch_begin(session);
    /* If the quota refuses it, the XA branch stays in the state IDLE. */
    if (status != STATUS_OK) return status;
    status = transaction_prepare(session);
    quota_branch_end(session);
    return status == STATUS_OK ? gtid_record(session) : status;
}

static enum status end_own(struct session *session, const struct ast_xa *xa) {
    enum branch_phase phase = (enum branch_phase)session->transaction->branch_phase;
    if (phase == BRANCH_IS_ACTIVE) return transaction_refuse_phase(session);
    if (xa->kind == AST_XA_ROLLBACK || phase == BRANCH_IS_ROLLED_BACK) {
        transaction_roll_back(session);
        transaction_end_branch(session);
        return xa->kind == AST_XA_ROLLBACK ? STATUS_OK : refuse(session, ER_XA_RBROLLBACK);
    }
    return xa->one_phase ? transaction_commit_branch(session) : transaction_refuse_phase(session);
}

/* ---- prepared branches ---- */

static enum status list_branches(struct session *session, struct slice name,
                                 struct prepared_branches *list_out) {
    enum status status = cluster_branches(session_cluster(session), session->waiter, name,
                                          session->frame->arena, list_out);
    if (status == STATUS_UNAVAILABLE) return refuse(session, ER_XAER_RMERR);
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

/* Returns whether the session may commit or roll back a prepared XA branch. It must belong to the
 * account that prepared the branch, or have XA_RECOVER_ADMIN (XA-2). */
static bool may_decide(struct session *session, const struct prepared_branch *branch) {
    return slice_equal(branch->owner, session->quota.account->key) ||
           (privilege_global(session) & PRIVILEGE(XA_RECOVER_ADMIN)) != 0;
}

static enum status end_prepared(struct session *session, const struct ast_xa *xa,
                                struct slice name) {
    struct prepared_branches list;
    /* A session with an open transaction cannot end a prepared branch (XA-1). */
    if (session->transaction->branch_phase != BRANCH_IS_NONE || session->transaction->txn != NULL)
        return transaction_refuse_phase(session);
    enum status status = gtid_admit(session);
    if (status == STATUS_END) return gtid_record(session);
    if (status == STATUS_OK) status = table_lock_pass_decision(session);
    if (status == STATUS_OK && xa->kind == AST_XA_COMMIT) status = read_only_check(session);
    if (status == STATUS_OK) status = list_branches(session, name, &list);
    if (status != STATUS_OK) return status;
    if (list.count == 0 || !may_decide(session, &list.items[0]))
        return refuse(session, ER_XAER_NOTA);
    enum branch_decision decision = xa->kind == AST_XA_COMMIT ? BRANCH_COMMIT : BRANCH_ROLL_BACK;
    if (decision == BRANCH_COMMIT && session->gtid_next != NULL)
        status = gtid_next_announce(session, name);
    if (status != STATUS_OK) return status;
    status =
        cluster_branch_decide(session_cluster(session), session->waiter, &list.items[0], decision);
    transaction_raise_floor(session, cluster_timestamp_seen(session_cluster(session)));
    if (status == STATUS_NOT_FOUND) return refuse(session, ER_XAER_NOTA);
    if (status == STATUS_ABORTED) return refuse(session, ER_XA_RBROLLBACK);
    if (status == STATUS_UNAVAILABLE) return refuse(session, ER_XAER_RMERR);
    if (status == STATUS_UNKNOWN_OUTCOME) session_doubt(session);
    return status == STATUS_OK ? gtid_record(session)
                               : diagnostics_status(session->frame->diagnostics, status);
}

static void recover_columns(struct session *session) {
    static const char *const numbers[] = {"formatID", "gtrid_length", "bqual_length"};
    struct result_column columns[ARRAY_COUNT(numbers) + 1];
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        columns[i] = (struct result_column){.name = slice_of_text(numbers[i]),
                                            .type = column_type_bigint(0)};
    columns[ARRAY_COUNT(numbers)] = (struct result_column){
        .name = SLICE_LITERAL("data"),
        .type = column_type_varchar(2 * BRANCH_NAME_MAX + 2, COLLATION_UTF8MB3_GENERAL_CI)};
    answer_columns(session, columns, ARRAY_COUNT(columns));
}

static struct value data_value(struct session *session, const struct ast_xa *xa,
                               struct slice data) {
    if (!xa->convert_xid) return value_of_binary(data);
    struct buffer text = buffer_of(session->frame->arena);
    buffer_append(&text, SLICE_LITERAL("0x"));
    hex_append(data, HEX_UPPER, &text);
    return value_of_system_text(buffer_slice(&text));
}

static enum status recover_run(struct session *session, const struct ast_xa *xa) {
    struct prepared_branches list;
    enum status status = list_branches(session, SLICE_EMPTY, &list);
    if (status != STATUS_OK) return status;
    recover_columns(session);
    for (uint32_t i = 0; i < list.count && status == STATUS_OK; i++) {
        struct slice name = list.items[i].name;
        if (name.size <= FORMAT_BYTES) continue;
        uint8_t gtrid_size = name.data[FORMAT_BYTES];
        struct slice data = slice_part(name, FORMAT_BYTES + 1, name.size);
        if (gtrid_size > data.size) continue;
        const struct value row[] = {
            value_of_int((int64_t)load_le64(name.data)), value_of_int(gtrid_size),
            value_of_int((int64_t)data.size - gtrid_size), data_value(session, xa, data)};
        status = answer_row(session, row, ARRAY_COUNT(row));
    }
    return status;
}

enum status xa_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_xa *xa = statement->xa;
    if (xa->kind == AST_XA_RECOVER) return recover_run(session, xa);
    struct slice name = name_of(session, xa);
    switch (xa->kind) {
    case AST_XA_START: return start_run(session, xa, name);
    case AST_XA_END: return end_run_of(session, xa, name);
    case AST_XA_PREPARE: return prepare_run_of(session, name);
    case AST_XA_COMMIT:
    case AST_XA_ROLLBACK:
        return slice_equal(transaction_branch(session), name) ? end_own(session, xa)
                                                              : end_prepared(session, xa, name);
    case AST_XA_RECOVER: break;
    }
    UNREACHABLE();
}
