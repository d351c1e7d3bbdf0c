/* meta/core/event_log.h: the controller's latest events, which the table tessera.events shows.
 *
 * They are in memory only, because a failover must not wait for a further write. Each controller
 * keeps those of its own time as the leader, and a reader merges them.
 */
#ifndef META_CORE_EVENT_LOG_H
#define META_CORE_EVENT_LOG_H

#include "wire/step.h"

struct controller;
struct json_builder;

enum cluster_event_kind {
    CLUSTER_EVENT_NODE,
    CLUSTER_EVENT_HOST,
    CLUSTER_EVENT_SHARD,
    CLUSTER_EVENT_FAILOVER,
    CLUSTER_EVENT_MOVE,
    CLUSTER_EVENT_UPGRADE,
    CLUSTER_EVENT_CLUSTER,
};

struct event_log *event_log_open(struct arena *arena);
/* Records an event, and writes its text to the daemon's log. */
void event_log_print(struct controller *controller, enum cluster_event_kind kind,
                     enum log_level level, const char *text);
/* Records a change of a shard. The same change of several shards in one step is a single event, so
 * that the failure of a host with many shards does not displace all other events. */
void event_log_add_shard(struct controller *controller, enum cluster_event_kind kind,
                         enum log_level level, uint16_t shard, const char *text);
/* Adds the array "events" to the controller's status, with the oldest event first. */
void event_log_describe(const struct controller *controller, struct json_builder *json);

#endif
