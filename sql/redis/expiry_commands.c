/* expiry_commands.c: EXPIRE, TTL and their relatives. */
#include "sql/redis/private.h"

/* The last millisecond of the year 9999, which is the latest DATETIME. */
#define EXPIRY_MS_MAX INT64_C(253402300799999)

enum expire_condition { IF_NONE = 1, IF_ANY = 2, IF_LATER = 4, IF_EARLIER = 8 };

static bool is_in_seconds(enum redis_time_unit unit) {
    return unit == REDIS_IN_SECONDS || unit == REDIS_AT_SECOND;
}

static int64_t origin_ms(const struct redis_group *group, enum redis_time_unit unit) {
    return unit == REDIS_IN_SECONDS || unit == REDIS_IN_MS ? group->now_ms : 0;
}

static bool convert_time(const struct redis_group *group, int64_t time, enum redis_time_unit unit,
                         int64_t *at_ms_out) {
    return !__builtin_mul_overflow(time, is_in_seconds(unit) ? 1000 : 1, &time) &&
           !__builtin_add_overflow(time, origin_ms(group, unit), at_ms_out);
}

static void refuse_time(struct redis_group *group, const struct redis_call *call) {
    redis_reply_error(group, arena_printf(group->arena, "ERR invalid expire time in '%s' command",
                                          call->definition->name));
}

bool redis_take_expiry(struct redis_group *group, const struct redis_call *call, struct slice word,
                       enum redis_time_unit unit, int64_t *at_ms_out) {
    int64_t time;
    if (!redis_take_integer(group, word, &time)) return false;
    if (time > 0 && convert_time(group, time, unit, at_ms_out)) return true;
    refuse_time(group, call);
    return false;
}

void redis_set_expiry(const struct redis_group *group, struct redis_entry *entry, int64_t at_ms) {
    entry->expires_ms = MIN(at_ms, EXPIRY_MS_MAX);
    entry->is_dirty = true;
    if (at_ms <= group->now_ms) redis_entry_delete(entry);
}

/* ---- setting ---- */

static bool take_conditions(struct redis_group *group, const struct redis_call *call,
                            unsigned *conditions_out) {
    static const char *const names[] = {"nx", "xx", "gt", "lt"};
    const char *error = NULL;
    unsigned given = 0;
    for (uint32_t i = 3; i < call->word_count && error == NULL; i++) {
        size_t bit = 0;
        while (bit < ARRAY_COUNT(names) && !slice_is_word(call->words[i], names[bit])) bit++;
        given |= 1u << bit;
        if (bit == ARRAY_COUNT(names))
            error = arena_printf(group->arena, "ERR Unsupported option %s",
                                 redis_shown(group, call->words[i]));
    }
    if (error == NULL && (given & IF_NONE) != 0 && given != IF_NONE)
        error = "ERR NX and XX, GT or LT options at the same time are not compatible";
    if (error == NULL && (given & IF_LATER) != 0 && (given & IF_EARLIER) != 0)
        error = "ERR GT and LT options at the same time are not compatible";
    if (error != NULL) redis_reply_error(group, error);
    *conditions_out = given;
    return error == NULL;
}

/* A key without an expiry counts as expiring later than any time. */
static bool conditions_hold(unsigned conditions, int64_t old_ms, int64_t new_ms) {
    unsigned holding = old_ms == 0 ? IF_NONE | IF_EARLIER : IF_ANY;
    if (old_ms != 0 && new_ms != old_ms) holding |= new_ms > old_ms ? IF_LATER : IF_EARLIER;
    return (conditions & ~holding) == 0;
}

static void expire(struct redis_group *group, const struct redis_call *call,
                   enum redis_time_unit unit) {
    struct redis_entry *entry = call->keys[0];
    unsigned conditions;
    int64_t time, at_ms;
    if (!take_conditions(group, call, &conditions) ||
        !redis_take_integer(group, call->words[2], &time))
        return;
    if (!convert_time(group, time, unit, &at_ms)) {
        refuse_time(group, call);
        return;
    }
    const bool applies =
        entry->type != REDIS_ABSENT && conditions_hold(conditions, entry->expires_ms, at_ms);
    if (applies) redis_set_expiry(group, entry, at_ms);
    redis_reply_integer(group, applies);
}

void redis_expire(struct redis_group *group, const struct redis_call *call) {
    expire(group, call, REDIS_IN_SECONDS);
}

void redis_pexpire(struct redis_group *group, const struct redis_call *call) {
    expire(group, call, REDIS_IN_MS);
}

void redis_expireat(struct redis_group *group, const struct redis_call *call) {
    expire(group, call, REDIS_AT_SECOND);
}

void redis_pexpireat(struct redis_group *group, const struct redis_call *call) {
    expire(group, call, REDIS_AT_MS);
}

void redis_persist(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    redis_reply_integer(group, entry->expires_ms != 0);
    entry->is_dirty |= entry->expires_ms != 0;
    entry->expires_ms = 0;
}

/* ---- reading ---- */

static void reply_expiry(struct redis_group *group, const struct redis_entry *entry,
                         enum redis_time_unit unit) {
    const int64_t ms = entry->expires_ms - origin_ms(group, unit);
    if (entry->expires_ms == 0)
        redis_reply_integer(group, entry->type == REDIS_ABSENT ? -2 : -1);
    else
        redis_reply_integer(group, is_in_seconds(unit) ? (ms + 500) / 1000 : ms);
}

void redis_ttl(struct redis_group *group, const struct redis_call *call) {
    reply_expiry(group, call->keys[0], REDIS_IN_SECONDS);
}

void redis_pttl(struct redis_group *group, const struct redis_call *call) {
    reply_expiry(group, call->keys[0], REDIS_IN_MS);
}

void redis_expiretime(struct redis_group *group, const struct redis_call *call) {
    reply_expiry(group, call->keys[0], REDIS_AT_SECOND);
}

void redis_pexpiretime(struct redis_group *group, const struct redis_call *call) {
    reply_expiry(group, call->keys[0], REDIS_AT_MS);
}
