/* meta/placement/binlog.h: turns the binlog on and off, and chooses its stream nodes (S6).
 *
 * A stream node is a daemon that writes the binlog files, and the members are the one or two that
 * currently do. Every host with a storage node can run one stream node, whose number follows from
 * the host (wire/member.h). The controller only lists members in the configuration. The host's
 * supervisor then starts the daemon, which reports when it has the files.
 *
 *   (META-BINLOG-1) The last member with the files is dropped only when it says that it has lost
 *       them, or when its host is dead and the operator removes it. A new stream then begins.
 *   (META-BINLOG-2) A host leaves only after its stream node has been dropped, and that waits until
 *       a live member on another host has the files.
 */
#ifndef META_PLACEMENT_BINLOG_H
#define META_PLACEMENT_BINLOG_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* These handle the operator's commands that turn the binlog on and off. */
void binlog_decide_on(struct controller *controller, struct decision *decision,
                      struct pending_request *pending_request);
void binlog_decide_off(struct decision *decision);
/* Starts a new binlog after `tessera recover`, if one was on. The old one cannot continue, because
 * it may contain commits that the shards have lost (R9). */
void binlog_rebuild(const struct controller *controller, struct decision *decision,
                    const struct binlog_state *before);

void binlog_on_report(struct controller *controller, const struct message *message);
void binlog_decide(struct controller *controller, struct decision *decision);
uint64_t binlog_deadline(const struct controller *controller);
/* Logs when the binlog starts or ends, and when a node that writes it is added or dropped. */
void binlog_log(struct controller *controller, const struct binlog_state *before,
                const struct binlog_state *after);
void binlog_describe(const struct placement *placement, struct json_builder *json);

#endif
