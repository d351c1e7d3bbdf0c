/* multi.c: MULTI, EXEC and WATCH.
 *
 * Queued commands wait in the client's memory, so an open MULTI holds no lock and no snapshot.
 *
 *   (REDIS-MULTI-1) WATCH is optimistic concurrency control. It keeps a fingerprint of each key,
 *       and EXEC compares that with the key in its own transaction. This also detects a change
 *       through SQL or another daemon, and expiry. It misses a key that was created and deleted in
 *       between, which cannot affect the outcome.
 */
#include "base/grow.h"
#include "base/hash.h"
#include "base/yielding_copy.h"
#include "sql/redis/private.h"

/* The queue and the watched keys may take this many times max_allowed_packet. */
#define QUEUE_PACKETS_MAX 4

static bool has_room(struct redis_client *client, const struct redis_call *call) {
    struct redis_host *host = client->options.host;
    struct arena *arena = &client->multi.arena;
    size_t bytes = 0;
    for (uint32_t i = 0; i < call->word_count; i++)
        bytes += call->words[i].size + 2 * sizeof(struct redis_watch);
    arena->budget_bytes = QUEUE_PACKETS_MAX * session_packet_bytes_max(host->session(host));
    return !arena_over_budget(arena) && arena_has_room(arena, bytes);
}

void redis_multi_clear(struct redis_multi *multi) {
    arena_reset(&multi->arena);
    *multi = (struct redis_multi){.arena = multi->arena};
}

const struct redis_definition *redis_multi_queue(struct redis_client *client,
                                                 const struct redis_call *call) {
    struct redis_multi *multi = &client->multi;
    const bool is_malformed = redis_is_malformed(call);
    if (is_malformed || (call->definition->flags & REDIS_NOT_IN_MULTI) != 0 ||
        !has_room(client, call)) {
        multi->is_doomed = true;
        return is_malformed ? call->definition : &redis_not_queued;
    }
    if (multi->is_doomed) return &redis_queued;
    struct slice *words = arena_array(&multi->arena, struct slice, call->word_count);
    for (uint32_t i = 0; i < call->word_count; i++) {
        words[i] = yielding_arena_copy(client->options.waiter, &multi->arena, call->words[i]);
        waiter_count(client->options.waiter, REDIS_ITEM_WORK);
    }
    multi->calls =
        array_grow(&multi->arena, multi->calls, multi->count, &multi->capacity, sizeof *call);
    multi->calls[multi->count++] = (struct redis_call){
        .definition = call->definition, .words = words, .word_count = call->word_count};
    return &redis_queued;
}

void redis_multi(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    if (group->client->multi.is_open)
        redis_reply_error(group, "ERR MULTI calls can not be nested");
    else
        redis_reply_status(group, "OK");
    group->client->multi.is_open = true;
}

/* The queue runs as a group of its own, which sends the reply. */
void redis_exec(struct redis_group *group, const struct redis_call *call) {
    struct redis_multi *multi = &group->client->multi;
    (void)call;
    if (!multi->is_open) {
        redis_reply_error(group, "ERR EXEC without MULTI");
        return;
    }
    if (multi->is_doomed)
        redis_reply_error(group, "EXECABORT Transaction discarded because of previous errors.");
    else
        redis_run_queue(group->client);
    redis_multi_clear(multi);
}

void redis_discard(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    if (!group->client->multi.is_open) {
        redis_reply_error(group, "ERR DISCARD without MULTI");
        return;
    }
    redis_multi_clear(&group->client->multi);
    redis_reply_status(group, "OK");
}

/* ---- watching ---- */

uint64_t redis_fingerprint(const struct redis_entry *entry) { /* REDIS-MULTI-1 */
    uint64_t hash = hash_pair(entry->type, (uint64_t)entry->expires_ms);
    if (entry->row == NULL) return hash_bytes_seeded(entry->value, hash_pair(hash, entry->version));
    for (uint32_t i = 0; i < entry->hash->count; i++) {
        const struct redis_field *field = &entry->hash->fields[i];
        hash = hash_bytes_seeded(field->value, hash_bytes_seeded(field->name, hash));
    }
    return hash;
}

void redis_watch(struct redis_group *group, const struct redis_call *call) {
    struct redis_multi *multi = &group->client->multi;
    if (multi->is_open) {
        redis_reply_error(group, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    if (!has_room(group->client, call)) {
        redis_reply_error(group, "ERR too many keys are watched; send UNWATCH");
        return;
    }
    for (uint32_t i = 0; i < call->key_count; i++) {
        const struct redis_entry *entry = call->keys[i];
        multi->watches = array_grow(&multi->arena, multi->watches, multi->watch_count,
                                    &multi->watch_capacity, sizeof *multi->watches);
        multi->watches[multi->watch_count++] = (struct redis_watch){
            arena_copy(&multi->arena, entry->name), entry->database, redis_fingerprint(entry)};
        waiter_count(group->waiter, REDIS_ITEM_WORK + entry->value.size);
    }
    redis_reply_status(group, "OK");
}

void redis_unwatch(struct redis_group *group, const struct redis_call *call) {
    (void)call;
    /* EXEC has compared the keys already, and forgets them when it ends. */
    if (!group->is_exec) redis_multi_clear(&group->client->multi);
    redis_reply_status(group, "OK");
}
