/* key_commands.c: the commands that delete, inspect, rename and copy keys of any type. */
#include "sql/redis/private.h"

#define SAME_KEY_ERROR "ERR source and destination objects are the same"

const char *redis_type_name(enum redis_type type) {
    static const char *const names[] = {
        [REDIS_ABSENT] = "none", [REDIS_STRING_TYPE] = "string", [REDIS_HASH_TYPE] = "hash"};
    return names[type];
}

void redis_del(struct redis_group *group, const struct redis_call *call) {
    int64_t count = 0;
    for (uint32_t i = 0; i < call->key_count; i++) {
        if (call->keys[i]->type == REDIS_ABSENT) continue;
        redis_entry_delete(call->keys[i]);
        count++;
    }
    redis_reply_integer(group, count);
}

void redis_exists(struct redis_group *group, const struct redis_call *call) {
    int64_t count = 0;
    for (uint32_t i = 0; i < call->key_count; i++) count += call->keys[i]->type != REDIS_ABSENT;
    redis_reply_integer(group, count);
}

void redis_type(struct redis_group *group, const struct redis_call *call) {
    redis_reply_status(group, redis_type_name(call->keys[0]->type));
}

/* MEMORY USAGE returns the bytes of the name and the value. It is exact, and needs no SAMPLES. */
void redis_memory(struct redis_group *group, const struct redis_call *call) {
    const bool has_samples = call->word_count == 5 && slice_is_word(call->words[3], "samples");
    if (!slice_is_word(call->words[1], "usage") || (call->word_count != 3 && !has_samples)) {
        redis_reply_unknown_subcommand(group, call, "USAGE");
        return;
    }
    const struct redis_entry *entry = call->keys[0];
    const uint64_t bytes =
        entry->hash != NULL ? redis_hash_bytes(group, entry->hash) : entry->value.size;
    if (entry->type == REDIS_ABSENT)
        redis_reply_null(group);
    else
        redis_reply_integer(group, (int64_t)(entry->name.size + bytes));
}

/* ---- renaming and copying ---- */

static void copy_key(struct redis_group *group, struct redis_entry *from, struct redis_entry *to) {
    redis_entry_delete(to);
    if (redis_is_split(from)) {
        redis_split_copy(group, from->hash, to);
    } else if (from->value.size > 0 && from->value.data == from->space.bytes) {
        redis_copy_string(group, to, from->value);
    } else {
        redis_hash_pack(group, from);
        to->type = from->type;
        to->value = from->value;
    }
    to->expires_ms = from->expires_ms;
}

static void move_key(struct redis_entry *from, struct redis_entry *to) {
    const struct redis_space space = to->space;
    to->space = from->space;
    from->space = space;
    to->type = from->type;
    to->value = from->value;
    to->hash = from->hash;
    to->expires_ms = from->expires_ms;
    to->is_dirty = true;
    if (redis_is_split(to)) to->hash->split->owner = to;
    redis_entry_delete(from);
}

static bool has_source(struct redis_group *group, const struct redis_call *call) {
    if (call->keys[0]->type == REDIS_ABSENT) redis_reply_error(group, "ERR no such key");
    return call->keys[0]->type != REDIS_ABSENT;
}

void redis_rename(struct redis_group *group, const struct redis_call *call) {
    if (!has_source(group, call)) return;
    if (call->keys[0] != call->keys[1]) move_key(call->keys[0], call->keys[1]);
    redis_reply_status(group, "OK");
}

static void move_if_free(struct redis_group *group, const struct redis_call *call) {
    const bool moves = call->keys[0]->type != REDIS_ABSENT && call->keys[1]->type == REDIS_ABSENT;
    if (moves) move_key(call->keys[0], call->keys[1]);
    redis_reply_integer(group, moves);
}

void redis_renamenx(struct redis_group *group, const struct redis_call *call) {
    if (has_source(group, call)) move_if_free(group, call);
}

uint8_t redis_destination_database(const struct redis_call *call, uint8_t database) {
    if (call->definition->run == redis_move) redis_parse_database(call->words[2], &database);
    for (uint32_t i = 3; i + 1 < call->word_count; i++)
        if (slice_is_word(call->words[i], "db")) redis_parse_database(call->words[++i], &database);
    return database;
}

void redis_move(struct redis_group *group, const struct redis_call *call) {
    uint8_t database;
    if (!redis_take_database(group, call->words[2], &database)) return;
    if (call->keys[0] == call->keys[1])
        redis_reply_error(group, SAME_KEY_ERROR);
    else
        move_if_free(group, call);
}

void redis_copy(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *from = call->keys[0], *to = call->keys[1];
    bool replaces = false;
    uint8_t database;
    for (uint32_t i = 3; i < call->word_count; i++) {
        if (slice_is_word(call->words[i], "replace")) {
            replaces = true;
        } else if (!slice_is_word(call->words[i], "db") || ++i == call->word_count) {
            redis_reply_error(group, REDIS_SYNTAX_ERROR);
            return;
        } else if (!redis_take_database(group, call->words[i], &database)) {
            return;
        }
    }
    if (from == to) {
        redis_reply_error(group, SAME_KEY_ERROR);
        return;
    }
    const bool copies = from->type != REDIS_ABSENT && (replaces || to->type == REDIS_ABSENT);
    if (copies) copy_key(group, from, to);
    redis_reply_integer(group, copies);
}
