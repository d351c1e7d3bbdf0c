/* tool/members/stop_wait.h: names the transactions for which a planned change waits (E2). */
#ifndef TOOL_MEMBERS_STOP_WAIT_H
#define TOOL_MEMBERS_STOP_WAIT_H

#include "server/process/deployment.h"
#include "server/process/setting.h"

/* The output of a waiting command so far. It begins as zeros, except for is_forced. */
struct stop_wait {
    bool is_forced; /* The command has the option --force. */
    uint64_t looked_us, printed_us;
    uint64_t printed_hash; /* Identifies the connections that were named last. */
    /* The same for the work that blocks moves of buckets, and how many reports in a row have found
     * such sessions. */
    uint64_t blockers_hash, blockers_us;
    uint32_t blocked_count;
};

/* Defines the option --force. */
struct setting stop_wait_force_setting(bool *value);
/* Prints the connections that keep a primary or buckets from moving, or a SQL daemon from exiting.
 * With --force it kills those that block buckets, and leaves the others to ADMIN_FORCE. It may be
 * called often, because it asks the daemons only now and then, and prints only news. */
void stop_wait_report(struct stop_wait *wait, const struct deployment *deployment);
/* Waits until this incarnation of a storage or SQL daemon can be stopped without aborting anything.
 * The caller must then stop it within RESTART_PREPARE_US. Returns false after a message if that has
 * not been reached after `timeout_s`. */
bool stop_wait_prepare(const struct deployment *deployment, const char *name, uint64_t incarnation,
                       uint64_t timeout_s);

#endif
