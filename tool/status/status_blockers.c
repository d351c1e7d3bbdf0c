/* status_blockers.c: names the sessions, XA branches and backups for which moves wait.
 *
 *     the shards' status --numbers of transactions, a timestamp--> each SQL daemon --> sessions
 *
 * A SQL daemon searches all of its sessions, so no number of other connections can hide one. It
 * kills a session in the step that finds it, so a later transaction of that session is never hit.
 */
#include <inttypes.h>

#include "server/process/secret.h"
#include "tool/link/status_request.h"
#include "tool/status/status_report.h"
#include "wire/admin_command.h"
#include "wire/pack.h"

enum { NAMES_BYTES_MAX = ADMIN_REQUEST_BYTES_MAX / 4 * 3, BRANCHES_MAX = 10 };

struct search {
    struct status_report *report;
    uint64_t snapshot_below;
    struct buffer names;
    const struct json *branches[BRANCHES_MAX];
    uint32_t branch_count;
    bool has_backup;
    struct buffer text;
};

/* A branch may be prepared in many shards. */
static void search_add_branch(struct search *search, const struct json *txn) {
    const char *xid = report_text(search->report, json_get(txn, "xid"));
    for (uint32_t i = 0; i < search->branch_count; i++)
        if (json_is_text(json_get(search->branches[i], "xid"), xid)) return;
    if (search->branch_count == BRANCHES_MAX) return;
    search->branches[search->branch_count++] = txn;
    buffer_printf(&search->text,
                  "  waiting for the prepared XA branch %s (%s): end it with XA COMMIT or XA "
                  "ROLLBACK\n",
                  xid, report_text(search->report, json_get(txn, "account")));
}

static void search_add_replica(struct search *search, const struct json *replica) {
    const struct json *txns = json_get(replica, "blocking_transactions");
    search->snapshot_below =
        MAX(search->snapshot_below, json_get_number(replica, "blocking_snapshots_below"));
    for (uint32_t i = 0; i < json_array_length(txns); i++) {
        const struct json *txn = &txns->items[i];
        if (json_get(txn, "xid") != NULL) {
            search_add_branch(search, txn);
        } else if (search->names.size < NAMES_BYTES_MAX) {
            pack_u32(&search->names, (uint32_t)json_get_number(txn, "incarnation"));
            pack_u64(&search->names, json_get_number(txn, "transaction"));
        }
    }
}

static void search_ask(struct search *search, const struct node_state *daemon, struct slice secret,
                       enum blocker_action action) {
    struct status_report *report = search->report;
    const struct status_target target = {daemon->peer_address, daemon->node.node, secret,
                                         report->certificates, 1};
    const struct message query = {
        .header.kind = MESSAGE_ADMIN,
        .admin = {.command = action == BLOCKERS_KILL ? ADMIN_KILL_BLOCKERS : ADMIN_FIND_BLOCKERS,
                  .number = search->snapshot_below,
                  .payload = buffer_slice(&search->names)}};
    const struct json *reply = NULL;
    if (request_json(&target, &query, &report->arena, &reply) != STATUS_OK) return;
    if (json_get_number(reply, "blocking_backups") > 0) search->has_backup = true;
    const struct json *sessions = json_get(reply, "blockers");
    for (uint32_t i = 0; i < json_array_length(sessions); i++) {
        const struct json *session = &sessions->items[i];
        buffer_printf(&search->text, "  %s connection %" PRIu64 " (%s@%s) of %s%s%s: %s\n",
                      action == BLOCKERS_KILL ? "killed" : "waiting for",
                      json_get_number(session, "connection"),
                      report_text(report, json_get(session, "user")),
                      report_text(report, json_get(session, "client")), daemon->name,
                      daemon->host[0] == '\0' ? "" : " on ", daemon->host,
                      json_is_text(json_get(session, "holds"), "locks")
                          ? "its transaction holds locks"
                          : "its snapshot is older than the copied rows");
    }
}

struct blockers report_blockers(struct status_report *report, enum blocker_action action) {
    struct search search = {
        .report = report, .names = buffer_of(&report->arena), .text = buffer_of(&report->arena)};
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *shards = json_get(json_get(report->nodes[i].reply, "store"), "shards");
        for (uint32_t k = 0; k < json_array_length(shards); k++)
            search_add_replica(&search, &shards->items[k]);
    }
    const size_t branches_size = search.text.size;
    if (search.snapshot_below != 0 || search.names.size > 0) {
        const struct slice secret =
            file_exists(report->secret_path) ? secret_read(report->secret_path) : SLICE_EMPTY;
        for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
             node++)
            if (node->node.role == ROLE_SQL && node->reply != NULL)
                search_ask(&search, node, secret, action);
        if (secret.size > 0) secret_free(secret);
    }
    const bool has_sessions = search.text.size > branches_size;
    if (search.has_backup)
        buffer_printf(&search.text, "  waiting for a backup: let it finish. An interrupted one "
                                    "keeps its snapshot for the time of its --hold\n");
    return (struct blockers){arena_text(&report->arena, buffer_slice(&search.text)), has_sessions};
}
