/* data_set_redis.c: a benchmark's keys on a server of the Redis protocol.
 *
 * All keys begin with the name of the database and a colon. The benchmark uses such a prefix only
 * if no key has it, or if the key with the record exists. That key is the first to be written and
 * the last to be deleted. Its value is "LAYOUT SCALE partial" or "LAYOUT SCALE loaded".
 */
#include <stdio.h>
#include <stdlib.h>

#include "bench/workloads/data_set.h"
#include "bench/workloads/redis_link.h"

static const char *record_key(struct client *client) {
    return arena_printf(&client->arena, "%s:" DATA_SET_RECORD, client->bench->database);
}

/* Returns the value of a line such as "redis_version:7.0.15", or NULL. */
static const char *info_field(struct arena *arena, const char *info, const char *label) {
    const char *at = strstr(info, label);
    if (at == NULL) return NULL;
    at += strlen(label);
    return arena_text(arena, slice_of(at, strcspn(at, "\r\n")));
}

static void redis_identify(struct client *client) {
    struct bench *bench = client->bench;
    const redisReply *reply = redis_link_call(client, "INFO server");
    const char *info = reply != NULL && reply->type == REDIS_REPLY_STRING ? reply->str : "";
    const char *own = info_field(bench->arena, info, "tessera_version:");
    const char *other = info_field(bench->arena, info, "redis_version:");
    bench->is_tessera = own != NULL;
    bench->server_name = own != NULL ? arena_printf(bench->arena, "Tessera %s", own)
                                     : arena_printf(bench->arena, "Redis %s", other ? other : "");
}

/* Makes one step of a scan over the prefix, and advances the cursor. Returns the array of keys, or
 * NULL after a failure. */
static const redisReply *prefix_scan(struct client *client, const char **cursor_io) {
    const redisReply *reply = redis_link_call(client, "SCAN %s MATCH %s:* COUNT 1000", *cursor_io,
                                              client->bench->database);
    if (reply == NULL || reply->type != REDIS_REPLY_ARRAY || reply->elements != 2 ||
        reply->element[0]->type != REDIS_REPLY_STRING ||
        reply->element[1]->type != REDIS_REPLY_ARRAY) {
        client_fail(client, CLIENT_FATAL, "the server's reply to SCAN has an unknown form");
        return NULL;
    }
    *cursor_io = arena_text(&client->arena, slice_of_text(reply->element[0]->str));
    return reply->element[1];
}

static bool prefix_is_unused(struct client *client) {
    const char *cursor = "0";
    do {
        const redisReply *keys = prefix_scan(client, &cursor);
        if (keys == NULL || keys->elements > 0) return false;
    } while (strcmp(cursor, "0") != 0);
    return true;
}

static struct data_set redis_find(struct client *client) {
    struct data_set set = {.state = DATA_SET_FOREIGN};
    const redisReply *record = redis_link_call(client, "GET %s", record_key(client));
    if (record == NULL || record->type != REDIS_REPLY_STRING) {
        if (prefix_is_unused(client)) set.state = DATA_SET_ABSENT;
        return set;
    }
    char *state;
    const int layout_size = (int)strcspn(record->str, " ");
    snprintf(set.layout, sizeof set.layout, "%.*s", layout_size, record->str);
    set.scale = strtod(record->str + layout_size, &state);
    if (strcmp(state, " partial") == 0) set.state = DATA_SET_PARTIAL;
    if (strcmp(state, " loaded") == 0) set.state = DATA_SET_LOADED;
    return set;
}

static void record_write(struct client *client, const struct data_set *set, const char *state) {
    const char *value = arena_printf(&client->arena, "%s %.17g %s", set->layout, set->scale, state);
    do redis_link_call(client, "SET %s %s", record_key(client), value);
    while (client_recover(client));
}

static void redis_create(struct client *client, struct data_set *set) {
    record_write(client, set, "partial");
}

static void redis_complete(struct client *client, const struct data_set *set) {
    record_write(client, set, "loaded");
}

/* Deletes the keys of a scan, but for the record. */
static void keys_delete(struct client *client, const redisReply *keys) {
    const struct arena_mark mark = arena_mark(&client->arena);
    const struct slice record = slice_of_text(record_key(client));
    struct slice *words = arena_array(&client->arena, struct slice, 1 + keys->elements);
    uint32_t count = 0;
    words[count++] = SLICE_LITERAL("DEL");
    for (size_t i = 0; i < keys->elements; i++) {
        words[count] = slice_of(keys->element[i]->str, keys->element[i]->len);
        count += !slice_equal(words[count], record);
    }
    if (count > 1) {
        redis_link_append(client, words, count);
        redis_link_receive(client);
    }
    arena_release(&client->arena, &mark);
}

static void prefix_empty(struct client *client) {
    const char *cursor = "0";
    do {
        const redisReply *keys = prefix_scan(client, &cursor);
        if (keys == NULL) return;
        keys_delete(client, keys);
    } while (strcmp(cursor, "0") != 0);
}

static void redis_remove(struct client *client, const struct data_set *set) {
    record_write(client, set, "partial");
    do {
        prefix_empty(client);
        redis_link_call(client, "DEL %s", record_key(client));
    } while (client_recover(client));
}

const struct data_store redis_data_store = {.identify = redis_identify,
                                            .find = redis_find,
                                            .create = redis_create,
                                            .complete = redis_complete,
                                            .remove = redis_remove};
