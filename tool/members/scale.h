/* tool/members/scale.h: the state of `tessera scale`, which the files of that command share. */
#ifndef TOOL_MEMBERS_SCALE_H
#define TOOL_MEMBERS_SCALE_H

#include "io/memory.h"
#include "tool/link/admin_request.h"
#include "tool/tool.h"

struct scale {
    struct node_call call; /* Its deployment is always the one in cluster.conf. */
    /* The wanted numbers. The options leave them at 0 for "as before". */
    uint64_t storage, sql, replicas, memory_bytes;
    uint64_t timeout_s;
    bool is_detached, is_forced, pauses, resumes;
    struct heap heap;
    struct arena arena;
    const struct json *status; /* The leading controller's last status, in `arena`. */
};

/* ---- scale.c ---- */

/* Fetches scale->status anew, and frees all else in the arena. Returns false after a message. */
bool scale_look(struct scale *scale);
/* Returns whether the placement has the node, and has not removed it. */
bool scale_knows_node(const struct scale *scale, uint16_t node);
/* Returns whether the controller considers the node alive. */
bool scale_runs_node(const struct scale *scale, uint16_t node);
/* Returns whether the controller has told the node to exit, or has removed it. */
bool scale_has_dismissed(const struct scale *scale, uint16_t node);
/* Sends a command. Returns its status, after printing the reason unless that is OK. */
MUST_USE enum status scale_ask(struct scale *scale, const struct admin *request);
/* Writes the sizes of `sized` to cluster.conf, and keeps what other commands have changed there.
 * Returns false after a message. */
bool scale_store(struct scale *scale, const struct deployment *sized);

/* ---- scale_nodes.c ---- */

/* Records the wanted numbers of daemons where they are higher than the present ones. */
bool scale_record_added(struct scale *scale);
/* Starts those of the wanted daemons that are down, and waits until they serve. */
bool scale_start_nodes(struct scale *scale);
/* Asks the controller to remove the daemons beyond the wanted numbers. */
bool scale_dismiss_surplus(struct scale *scale);
/* Withdraws that for all daemons. Some stay marked as surplus if it is too late for one of them. */
bool scale_keep_surplus(struct scale *scale);
/* Returns whether the placement has no surplus daemon any more, according to scale->status. */
bool scale_surplus_is_gone(struct scale *scale);
/* Removes the surplus daemons, which must be gone, from this directory and from the host's record.
 */
bool scale_forget_surplus(struct scale *scale);

/* ---- scale_embedded.c ---- */

/* Turns an embedded server into a controller, a storage daemon and a SQL daemon, and starts them.
 * It also completes such a change that was interrupted. */
bool scale_split_embedded(struct scale *scale);

#endif
