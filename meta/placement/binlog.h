/* meta/placement/binlog.h: turns the binlog on and off, and chooses its stream nodes (S6).
 *
 * Every host with a storage node can run one stream node, whose number follows from the host
 * (wire/member.h). The controller only lists members in the configuration. The host's supervisor
 * then starts the daemon, which reports when it has the files.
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

/* These decide ADMIN_BINLOG_ON and ADMIN_BINLOG_OFF. */
void binlog_decide_on(struct controller *controller, struct decision *decision,
                      struct pending_request *pending_request);
void binlog_decide_off(struct decision *decision);
/* Ends the stream of `before`, and begins the next one if it was on. A rebuilt placement needs
 * this, because the shards may have lost commits that the stream has shown (R9). */
void binlog_rebuild(const struct controller *controller, struct decision *decision,
                    const struct binlog_state *before);

void binlog_on_report(struct controller *controller, const struct message *message);
void binlog_decide(struct controller *controller, struct decision *decision);
uint64_t binlog_deadline(const struct controller *controller);
/* Logs what a decision changes. */
void binlog_log(struct controller *controller, const struct binlog_state *before,
                const struct binlog_state *after);
void binlog_describe(const struct placement *placement, struct json_builder *json);

#endif
