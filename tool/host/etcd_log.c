/* etcd_log.c: rewrites etcd's log, which has one JSON object on each line, as lines of io/log.h.
 *
 * `tessera logs` can then merge it with the other logs by time, and it is rotated like them. A
 * member that misses a peer repeats the same messages several times a second, so a message is
 * logged only once in REPEAT_US. Of the lines at the level info, only the main events are kept.
 */
#include "tool/host/etcd_log.h"

#include <stdio.h>

#include "base/hash.h"
#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/etcd_files.h"

#define REPEAT_US 60000000

enum { LINE_BYTES_MAX = 8192, RECENT_COUNT = 256 };

struct recent_message {
    uint64_t hash, until_us;
};

static enum log_level level_of(const struct json *level) {
    if (json_is_text(level, "info")) return LOG_LEVEL_INFO;
    if (json_is_text(level, "warn")) return LOG_LEVEL_WARNING;
    return json_is_text(level, "error") ? LOG_LEVEL_ERROR : LOG_LEVEL_FATAL;
}

static bool message_is_main_event(const char *message) {
    static const char *const events[] = {"raft.node:", "serving client traffic", "added member",
                                         "removed member", "shutting down"};
    for (size_t i = 0; i < ARRAY_COUNT(events); i++)
        if (strstr(message, events[i]) != NULL) return true;
    return false;
}

static bool field_is_shown(const struct json *field) {
    static const char *const hidden[] = {"level", "ts", "caller", "msg", "stacktrace"};
    for (size_t i = 0; i < ARRAY_COUNT(hidden); i++)
        if (slice_equal(field->key, slice_of_text(hidden[i]))) return false;
    return field->kind == JSON_STRING && field->text.size > 0;
}

static void line_relay(struct slice line, struct recent_message *recent, struct arena *arena) {
    struct json json = {0};
    struct json_fault fault;
    bool is_json = json_parse(line, arena, &json, &fault) == STATUS_OK;
    const struct json *message = is_json ? json_get(&json, "msg") : NULL;
    if (message == NULL || message->kind != JSON_STRING) {
        log_warning("%.*s", (int)line.size, (const char *)line.data);
        return;
    }
    enum log_level level = level_of(json_get(&json, "level"));
    if (level == LOG_LEVEL_INFO && !message_is_main_event(arena_text(arena, message->text))) return;
    uint64_t hash = hash_bytes(message->text), now_us = clock_monotonic_us();
    struct recent_message *earlier = &recent[hash % RECENT_COUNT];
    if (earlier->hash == hash && now_us < earlier->until_us) return;
    *earlier = (struct recent_message){hash, now_us + REPEAT_US};
    struct buffer text = buffer_of(arena);
    buffer_append(&text, message->text);
    for (uint32_t i = 0; i < json.count; i++) {
        const struct json *field = &json.items[i];
        if (field_is_shown(field))
            buffer_printf(&text, ", %s=%s", arena_text(arena, field->key),
                          arena_text(arena, field->text));
    }
    log_print(level, "%s", arena_text(arena, buffer_slice(&text)));
}

void etcd_log_relay(int fd, const char *directory) {
    char line[LINE_BYTES_MAX];
    struct recent_message recent[RECENT_COUNT] = {0};
    struct heap heap;
    struct arena arena;
    FILE *file = fdopen(fd, "r");
    if (file == NULL) die_errno("cannot read the log of etcd");
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    while (fgets(line, sizeof line, file) != NULL) {
        size_t size = strcspn(line, "\n");
        etcd_files_on_line(directory, line);
        if (size > 0) line_relay(slice_of(line, size), recent, &arena);
        arena_reset(&arena);
    }
    arena_close(&arena);
    heap_close(&heap);
    fclose(file);
}
