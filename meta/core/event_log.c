/* event_log.c: a ring of the controller's latest events. */
#include "meta/core/event_log.h"
#include "meta/core/context.h"
#include "row/json/json_build.h"

enum { EVENTS_MAX = 256, TEXT_BYTES_MAX = 255, SHARDS_NAMED_MAX = 8 };

struct cluster_event {
    uint64_t at_us;
    enum cluster_event_kind kind;
    enum log_level level;
    uint32_t shard_count;
    uint16_t shards[SHARDS_NAMED_MAX]; /* The first of the shards to which the text applies. */
    char text[TEXT_BYTES_MAX + 1];
};

struct event_log {
    uint64_t count; /* The number of events so far. Event n is in events[n % EVENTS_MAX]. */
    struct cluster_event events[EVENTS_MAX];
};

struct event_log *event_log_open(struct arena *arena) {
    return arena_new(arena, struct event_log);
}

static uint64_t oldest_number(const struct event_log *log) {
    return log->count - MIN(log->count, (uint64_t)EVENTS_MAX);
}

static struct cluster_event *event_add(struct controller *controller, enum cluster_event_kind kind,
                                       enum log_level level, const char *text) {
    struct event_log *log = controller->event_log;
    struct cluster_event *event = &log->events[log->count++ % EVENTS_MAX];
    *event = (struct cluster_event){.at_us = controller->now_us, .kind = kind, .level = level};
    memcpy(event->text, text, MIN(strlen(text), (size_t)TEXT_BYTES_MAX));
    return event;
}

void event_log_print(struct controller *controller, enum cluster_event_kind kind,
                     enum log_level level, const char *text) {
    event_add(controller, kind, level, text);
    effects_log(controller->out, level, slice_of_text(text));
}

/* Returns an event just recorded with the same text for other shards, to merge with, or NULL. */
static struct cluster_event *event_of_step(struct controller *controller, const char *text) {
    struct event_log *log = controller->event_log;
    for (uint64_t number = log->count; number-- > oldest_number(log);) {
        struct cluster_event *event = &log->events[number % EVENTS_MAX];
        if (event->at_us != controller->now_us) break;
        if (event->shard_count > 0 && strncmp(event->text, text, TEXT_BYTES_MAX) == 0) return event;
    }
    return NULL;
}

void event_log_add_shard(struct controller *controller, enum cluster_event_kind kind,
                         enum log_level level, uint16_t shard, const char *text) {
    struct cluster_event *event = event_of_step(controller, text);
    if (event == NULL) event = event_add(controller, kind, level, text);
    if (event->shard_count < SHARDS_NAMED_MAX) event->shards[event->shard_count] = shard;
    event->shard_count++;
}

static struct slice event_text(const struct cluster_event *event, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    if (event->shard_count > 0) buffer_printf(&text, event->shard_count == 1 ? "shard" : "shards");
    for (uint32_t i = 0; i < MIN(event->shard_count, (uint32_t)SHARDS_NAMED_MAX); i++)
        buffer_printf(&text, "%s %u", i == 0 ? "" : ",", event->shards[i]);
    if (event->shard_count > SHARDS_NAMED_MAX)
        buffer_printf(&text, " and %u more", event->shard_count - SHARDS_NAMED_MAX);
    buffer_printf(&text, "%s%s", event->shard_count > 0 ? ": " : "", event->text);
    return buffer_slice(&text);
}

void event_log_describe(const struct controller *controller, struct json_builder *json) {
    static const char *const kinds[] = {
        [CLUSTER_EVENT_NODE] = "node",      [CLUSTER_EVENT_HOST] = "host",
        [CLUSTER_EVENT_SHARD] = "shard",    [CLUSTER_EVENT_FAILOVER] = "failover",
        [CLUSTER_EVENT_MOVE] = "move",      [CLUSTER_EVENT_UPGRADE] = "upgrade",
        [CLUSTER_EVENT_CLUSTER] = "cluster"};
    const struct event_log *log = controller->event_log;
    struct json_builder events = json_build_array(json->arena);
    for (uint64_t number = oldest_number(log); number < log->count; number++) {
        const struct cluster_event *event = &log->events[number % EVENTS_MAX];
        struct json_builder item = json_build_object(json->arena);
        json_add_number(&item, "at_us", event->at_us);
        json_add_text(&item, "level", event->level == LOG_LEVEL_INFO ? "info" : "warning");
        json_add_text(&item, "kind", kinds[event->kind]);
        json_add_slice(&item, "text", event_text(event, json->arena));
        json_add(&events, NULL, &item.value);
    }
    json_add(json, "events", &events.value);
}
