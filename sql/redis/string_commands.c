/* string_commands.c: the commands for strings and counters.
 *
 *   (STRING-COMMANDS-1) A group keeps one copy of a string, however often it changes. The first
 *       change moves it to the entry's space, which doubles as it grows. Only a change of bytes to
 *       which a reply points needs another space.
 */
#include "sql/redis/private.h"

/* Replaces the value, and keeps the expiry. */
static void put_string(struct redis_entry *entry, struct slice value) {
    entry->type = REDIS_STRING_TYPE;
    entry->value = value;
    entry->hash = NULL;
    entry->is_dirty = true;
}

/* Makes the value `old` with `piece` at `offset`, and zeros in any gap (STRING-COMMANDS-1). */
static void put_spliced(struct redis_group *group, struct redis_entry *entry, struct slice old,
                        size_t offset, struct slice piece) {
    struct redis_space *space = &entry->space;
    const size_t size = MAX(old.size, offset + piece.size);
    const bool outgrows = space->bytes != NULL && size > space->capacity;
    if (space->bytes == NULL || outgrows ||
        (old.data == space->bytes ? MIN(offset, old.size) : 0) < space->shown_size) {
        const size_t capacity = MAX(size, MIN(size + (outgrows ? size : size / 16),
                                              session_packet_bytes_max(group->session)));
        if (!redis_has_room(group, capacity)) return;
        *space = (struct redis_space){arena_alloc(group->arena, capacity), capacity, 0};
    }
    const size_t moved_size = old.data == space->bytes ? 0 : old.size;
    const size_t gap_size = offset - MIN(offset, old.size);
    if (moved_size > 0) memcpy(space->bytes, old.data, moved_size);
    memset(space->bytes + old.size, 0, gap_size);
    if (piece.size > 0) memcpy(space->bytes + offset, piece.data, piece.size);
    waiter_count(group->waiter, moved_size + gap_size + piece.size);
    put_string(entry, slice_of(space->bytes, size));
}

void redis_copy_string(struct redis_group *group, struct redis_entry *entry, struct slice value) {
    put_spliced(group, entry, SLICE_EMPTY, 0, value);
}

static void replace_key(struct redis_entry *entry, struct slice value, int64_t expires_ms) {
    put_string(entry, value);
    entry->expires_ms = expires_ms;
}

/* Replies with a part of the value, which later commands must not change (STRING-COMMANDS-1). A
 * script takes its own copy when the command has ended. */
static void reply_part(struct redis_group *group, struct redis_entry *entry, struct slice part) {
    struct redis_space *space = &entry->space;
    const bool may_change =
        part.size > 0 && entry->value.data == space->bytes && group->client->script == NULL;
    if (may_change && part.size <= entry->value.size / 16)
        part = arena_copy(group->arena, part);
    else if (may_change)
        space->shown_size = MAX(space->shown_size, (size_t)(part.data - space->bytes) + part.size);
    redis_reply_string(group, part);
}

static void reply_if_string(struct redis_group *group, struct redis_entry *entry) {
    if (entry->type == REDIS_STRING_TYPE)
        reply_part(group, entry, entry->value);
    else
        redis_reply_null(group);
}

/* Replies as GET does, and returns false if that is an error. */
static bool reply_value(struct redis_group *group, struct redis_entry *entry) {
    if (redis_refuses_type(group, entry, REDIS_STRING_TYPE)) return false;
    reply_if_string(group, entry);
    return true;
}

/* ---- the options of SET and GETEX ---- */

/* The first four are in the order of enum redis_time_unit. */
enum option { EX, PX, EXAT, PXAT, KEEPTTL, PERSIST, NX, XX, GET, OPTION_COUNT };
#define TIME_OPTIONS   (BIT(EX) | BIT(PX) | BIT(EXAT) | BIT(PXAT))
#define EXPIRY_OPTIONS (TIME_OPTIONS | BIT(KEEPTTL) | BIT(PERSIST))
#define SET_OPTIONS    (TIME_OPTIONS | BIT(KEEPTTL) | BIT(NX) | BIT(XX) | BIT(GET))

struct options {
    uint64_t given;
    enum redis_time_unit unit;
    struct slice time;
};

static bool parse_options(const struct redis_call *call, uint32_t first, uint64_t allowed,
                          struct options *options_out) {
    static const char *const names[OPTION_COUNT] = {"ex",      "px", "exat", "pxat", "keepttl",
                                                    "persist", "nx", "xx",   "get"};
    *options_out = (struct options){0};
    for (uint32_t i = first; i < call->word_count; i++) {
        unsigned option = 0;
        while (option < OPTION_COUNT && !slice_is_word(call->words[i], names[option])) option++;
        if ((allowed & BIT(option)) == 0) return false;
        options_out->given |= BIT(option);
        if ((BIT(option) & TIME_OPTIONS) == 0) continue;
        if (++i == call->word_count) return false;
        options_out->unit = (enum redis_time_unit)option;
        options_out->time = call->words[i];
    }
    const uint64_t given = options_out->given;
    return __builtin_popcountll(given & EXPIRY_OPTIONS) <= 1 &&
           __builtin_popcountll(given & (BIT(NX) | BIT(XX))) <= 1;
}

bool redis_only_overwrites(const struct redis_call *call) {
    struct options options;
    return call->definition->run != redis_set || parse_options(call, 3, TIME_OPTIONS, &options);
}

/* ---- whole values ---- */

void redis_get(struct redis_group *group, const struct redis_call *call) {
    reply_value(group, call->keys[0]);
}

void redis_mget(struct redis_group *group, const struct redis_call *call) {
    redis_reply_count(group, REDIS_ARRAY, call->key_count);
    for (uint32_t i = 0; i < call->key_count; i++) reply_if_string(group, call->keys[i]);
}

void redis_getdel(struct redis_group *group, const struct redis_call *call) {
    if (reply_value(group, call->keys[0])) redis_entry_delete(call->keys[0]);
}

void redis_getset(struct redis_group *group, const struct redis_call *call) {
    if (reply_value(group, call->keys[0])) replace_key(call->keys[0], call->words[2], 0);
}

void redis_getex(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    struct options options;
    int64_t at_ms = 0;
    if (!parse_options(call, 2, TIME_OPTIONS | BIT(PERSIST), &options)) {
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
        return;
    }
    if (entry->type == REDIS_STRING_TYPE && (options.given & TIME_OPTIONS) != 0 &&
        !redis_take_expiry(group, call, options.time, options.unit, &at_ms))
        return;
    if (!reply_value(group, entry)) return;
    if (at_ms != 0)
        redis_set_expiry(group, entry, at_ms);
    else if ((options.given & BIT(PERSIST)) != 0 && entry->expires_ms != 0)
        replace_key(entry, entry->value, 0);
}

static void set(struct redis_group *group, const struct redis_call *call, struct slice value,
                const struct options *options) {
    struct redis_entry *entry = call->keys[0];
    const bool gets = (options->given & BIT(GET)) != 0;
    int64_t at_ms = 0;
    if ((options->given & TIME_OPTIONS) != 0 &&
        !redis_take_expiry(group, call, options->time, options->unit, &at_ms))
        return;
    if (gets && !reply_value(group, entry)) return;
    if ((options->given & BIT(entry->type == REDIS_ABSENT ? XX : NX)) != 0) {
        if (!gets) redis_reply_null(group);
        return;
    }
    replace_key(entry, value, (options->given & BIT(KEEPTTL)) != 0 ? entry->expires_ms : 0);
    if (at_ms != 0) redis_set_expiry(group, entry, at_ms);
    if (!gets) redis_reply_status(group, "OK");
}

void redis_set(struct redis_group *group, const struct redis_call *call) {
    struct options options;
    if (parse_options(call, 3, SET_OPTIONS, &options))
        set(group, call, call->words[2], &options);
    else
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
}

void redis_setex(struct redis_group *group, const struct redis_call *call) {
    set(group, call, call->words[3], &(struct options){BIT(EX), REDIS_IN_SECONDS, call->words[2]});
}

void redis_psetex(struct redis_group *group, const struct redis_call *call) {
    set(group, call, call->words[3], &(struct options){BIT(PX), REDIS_IN_MS, call->words[2]});
}

static bool has_pairs(struct redis_group *group, const struct redis_call *call) {
    if (call->word_count % 2 == 0) redis_reply_arity(group, call->definition->name);
    return call->word_count % 2 == 1;
}

static void replace_keys(const struct redis_call *call) {
    for (uint32_t i = 0; i < call->key_count; i++)
        replace_key(call->keys[i], call->words[2 + 2 * i], 0);
}

void redis_mset(struct redis_group *group, const struct redis_call *call) {
    if (!has_pairs(group, call)) return;
    replace_keys(call);
    redis_reply_status(group, "OK");
}

/* SETNX is the case of one key. */
void redis_msetnx(struct redis_group *group, const struct redis_call *call) {
    if (!has_pairs(group, call)) return;
    bool are_absent = true;
    for (uint32_t i = 0; i < call->key_count; i++)
        are_absent &= call->keys[i]->type == REDIS_ABSENT;
    if (are_absent) replace_keys(call);
    redis_reply_integer(group, are_absent);
}

/* ---- parts of values ---- */

void redis_strlen(struct redis_group *group, const struct redis_call *call) {
    if (!redis_refuses_type(group, call->keys[0], REDIS_STRING_TYPE))
        redis_reply_integer(group, (int64_t)call->keys[0]->value.size);
}

void redis_getrange(struct redis_group *group, const struct redis_call *call) {
    const struct slice value = call->keys[0]->value;
    const int64_t size = (int64_t)value.size;
    int64_t first, last;
    if (!redis_take_integer(group, call->words[2], &first) ||
        !redis_take_integer(group, call->words[3], &last) ||
        redis_refuses_type(group, call->keys[0], REDIS_STRING_TYPE))
        return;
    const bool is_reversed = first < 0 && first > last;
    if (first < 0) first = MAX(first + size, 0);
    if (last < 0) last = MAX(last + size, 0);
    last = MIN(last, size - 1);
    reply_part(group, call->keys[0],
               is_reversed || first > last
                   ? SLICE_EMPTY
                   : slice_part(value, (size_t)first, (size_t)(last - first + 1)));
}

static void splice(struct redis_group *group, struct redis_entry *entry, uint64_t offset,
                   struct slice piece) {
    if (offset + piece.size > session_packet_bytes_max(group->session)) {
        redis_reply_error(group, "ERR string exceeds maximum allowed size (max_allowed_packet)");
        return;
    }
    put_spliced(group, entry, entry->value, offset, piece);
    redis_reply_integer(group, (int64_t)entry->value.size);
}

void redis_append(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    if (!redis_refuses_type(group, entry, REDIS_STRING_TYPE))
        splice(group, entry, entry->value.size, call->words[2]);
}

void redis_setrange(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    int64_t offset;
    if (!redis_take_integer(group, call->words[2], &offset)) return;
    if (offset < 0)
        redis_reply_error(group, "ERR offset is out of range");
    else if (call->words[3].size == 0)
        redis_strlen(group, call);
    else if (!redis_refuses_type(group, entry, REDIS_STRING_TYPE))
        splice(group, entry, (uint64_t)offset, call->words[3]);
}

/* ---- counters ---- */

static void add(struct redis_group *group, struct redis_entry *entry, int64_t increment) {
    int64_t number = 0;
    if (redis_refuses_type(group, entry, REDIS_STRING_TYPE) ||
        (entry->type != REDIS_ABSENT && !redis_take_integer(group, entry->value, &number)) ||
        !redis_add_integers(group, number, increment, &number))
        return;
    put_string(entry, redis_integer_text(group, number));
    redis_reply_integer(group, number);
}

void redis_incr(struct redis_group *group, const struct redis_call *call) {
    add(group, call->keys[0], 1);
}

void redis_decr(struct redis_group *group, const struct redis_call *call) {
    add(group, call->keys[0], -1);
}

void redis_incrby(struct redis_group *group, const struct redis_call *call) {
    int64_t increment;
    if (redis_take_integer(group, call->words[2], &increment)) add(group, call->keys[0], increment);
}

void redis_decrby(struct redis_group *group, const struct redis_call *call) {
    int64_t decrement;
    if (!redis_take_integer(group, call->words[2], &decrement)) return;
    if (decrement == INT64_MIN)
        redis_reply_error(group, "ERR decrement would overflow");
    else
        add(group, call->keys[0], -decrement);
}

void redis_incrbyfloat(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    long double number = 0, increment;
    struct slice sum;
    if (redis_refuses_type(group, entry, REDIS_STRING_TYPE)) return;
    if ((entry->type != REDIS_ABSENT && !redis_parse_float(entry->value, &number)) ||
        !redis_parse_float(call->words[2], &increment)) {
        redis_reply_error(group, REDIS_FLOAT_ERROR);
        return;
    }
    if (!redis_add_floats(group, number, increment, &sum)) return;
    put_string(entry, sum);
    redis_reply_string(group, sum);
}
