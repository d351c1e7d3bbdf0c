/* full_disk.c: names the disk or the quota that has refused a write. */
#include "sql/query/full_disk.h"

#include "cluster/database_quota.h"
#include "cluster/transaction.h"

void full_disk_explain(struct session *session, struct diagnostics *diagnostics) {
    if (diagnostics->cause != STATUS_DISK_FULL || diagnostics->error.number != ER_RECORD_FILE_FULL)
        return;
    struct quota_message quota;
    const bool is_quota = database_quota_explain(session_cluster(session), session->waiter, &quota);
    const char *disk = cluster_full_disk(session_cluster(session));
    if (!is_quota && disk[0] == '\0') return;
    diagnostics_clear(diagnostics);
    if (is_quota)
        (void)!diagnostics_error_text(diagnostics, ER_RECORD_FILE_FULL, "%s", quota.text);
    else
        (void)!diagnostics_error_text(diagnostics, ER_RECORD_FILE_FULL,
                                      "The disk of %s is full; free space on it, drop tables, or "
                                      "delete rows in small transactions",
                                      disk);
    diagnostics->cause = STATUS_DISK_FULL;
}
