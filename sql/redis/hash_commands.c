/* hash_commands.c: the commands for hashes, which also serve the rows of SQL tables. */
#include <math.h>

#include "row/type/decimal.h"
#include "sql/redis/private.h"

enum parts { NAMES = 1, VALUES = 2, PAIRS = NAMES | VALUES };

/* The fields of a split hash that HRANDFIELD draws from at least. The first field after a random
 * digest alone would favour the fields after large gaps. */
#define RANDOM_CHOICES 64

/* Like redis_hash_of, but the hash has the fields that the call names even if it is split. */
static struct redis_hash *hash_with_named(struct redis_group *group,
                                          const struct redis_call *call) {
    if (redis_is_split(call->keys[0])) redis_split_fetch(group, call, 1);
    return redis_hash_of(group, call->keys[0]);
}

/* Like redis_hash_of, but may return only `count` random fields of a split hash. */
static const struct redis_hash *hash_with_some(struct redis_group *group, struct redis_entry *entry,
                                               uint64_t count) {
    return redis_is_split(entry) ? redis_split_sample(group, entry->hash, count)
                                 : redis_hash_of(group, entry);
}

/* Finds the field that the word after the key names. Returns false after an error reply. */
static bool find_named(struct redis_group *group, const struct redis_call *call,
                       const struct redis_field **field_out) {
    struct redis_hash *hash = hash_with_named(group, call);
    *field_out = hash == NULL ? NULL : redis_hash_find(group, hash, call->words[2]);
    return hash != NULL;
}

static void reply_value(struct redis_group *group, const struct redis_field *field) {
    if (field == NULL)
        redis_reply_null(group);
    else
        redis_reply_string(group, field->value);
}

static void reply_field(struct redis_group *group, const struct redis_field *field,
                        enum parts parts) {
    if ((parts & NAMES) != 0) redis_reply_string(group, field->name);
    if ((parts & VALUES) != 0) redis_reply_string(group, field->value);
    waiter_count(group->waiter, REDIS_ITEM_WORK);
}

/* ---- reading ---- */

void redis_hget(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    if (find_named(group, call, &field)) reply_value(group, field);
}

void redis_hexists(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    if (find_named(group, call, &field)) redis_reply_integer(group, field != NULL);
}

void redis_hstrlen(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    if (find_named(group, call, &field))
        redis_reply_integer(group, field == NULL ? 0 : (int64_t)field->value.size);
}

void redis_hmget(struct redis_group *group, const struct redis_call *call) {
    struct redis_hash *hash = hash_with_named(group, call);
    if (hash == NULL) return;
    redis_reply_count(group, REDIS_ARRAY, call->word_count - 2);
    for (uint32_t i = 2; i < call->word_count; i++)
        reply_value(group, redis_hash_find(group, hash, call->words[i]));
}

void redis_hlen(struct redis_group *group, const struct redis_call *call) {
    const struct redis_hash *hash = redis_hash_of(group, call->keys[0]);
    if (hash != NULL) redis_reply_integer(group, hash->present_count);
}

static void reply_all(struct redis_group *group, struct redis_entry *entry, enum parts parts) {
    const struct redis_hash *hash = hash_with_some(group, entry, UINT32_MAX);
    if (hash == NULL) return;
    redis_reply_count(group, parts == PAIRS ? REDIS_MAP : REDIS_ARRAY, hash->present_count);
    for (uint32_t i = 0; i < hash->count; i++)
        if (hash->fields[i].is_present) reply_field(group, &hash->fields[i], parts);
    waiter_count(group->waiter, hash->count); /* Most of the fields may be deleted ones. */
}

void redis_hgetall(struct redis_group *group, const struct redis_call *call) {
    reply_all(group, call->keys[0], PAIRS);
}

void redis_hkeys(struct redis_group *group, const struct redis_call *call) {
    reply_all(group, call->keys[0], NAMES);
}

void redis_hvals(struct redis_group *group, const struct redis_call *call) {
    reply_all(group, call->keys[0], VALUES);
}

/* ---- sampling ---- */

static uint32_t *present_places(struct redis_group *group, const struct redis_hash *hash) {
    uint32_t *places = arena_array(group->arena, uint32_t, hash->present_count);
    for (uint32_t i = 0, count = 0; i < hash->count; i++)
        if (hash->fields[i].is_present) places[count++] = i;
    waiter_count(group->waiter, hash->count);
    return places;
}

/* A positive count draws different fields by a partial Fisher-Yates shuffle. A negative one draws
 * each field independently. */
static void reply_sample(struct redis_group *group, const struct redis_hash *hash, int64_t count,
                         enum parts parts) {
    const uint64_t total = hash->present_count;
    const uint64_t size = count >= 0 || total == 0 ? MIN((uint64_t)count, total) : (uint64_t)-count;
    const bool nests = parts == PAIRS && group->client->protocol == 3;
    /* A pair has up to three items, and the list of items doubles as it grows. */
    if (!redis_has_room(group, MIN(size, (uint64_t)UINT32_MAX) * 6 * sizeof(struct redis_item)))
        return;
    uint32_t *places = present_places(group, hash);
    redis_reply_count(group, REDIS_ARRAY, (int64_t)size * (parts == PAIRS && !nests ? 2 : 1));
    for (uint64_t i = 0; i < size; i++) {
        const uint64_t first = count >= 0 ? i : 0;
        uint32_t *drawn = &places[random_range(&group->session->random, first, total - 1)];
        if (nests) redis_reply_count(group, REDIS_ARRAY, 2);
        reply_field(group, &hash->fields[*drawn], parts);
        if (count >= 0) *drawn = places[first];
    }
}

void redis_hrandfield(struct redis_group *group, const struct redis_call *call) {
    const enum parts parts = call->word_count == 4 ? PAIRS : NAMES;
    int64_t count = 1;
    if (call->word_count > 2 && !redis_take_integer(group, call->words[2], &count)) return;
    if (call->word_count > 4 || (parts == PAIRS && !slice_is_word(call->words[3], "withvalues"))) {
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
        return;
    }
    const int64_t count_max = parts == PAIRS ? INT64_MAX / 2 : INT64_MAX;
    if (count < -count_max || count > count_max) {
        redis_reply_error(group, REDIS_RANGE_ERROR);
        return;
    }
    const uint64_t wanted = MIN((uint64_t)(count < 0 ? -count : count), (uint64_t)UINT32_MAX);
    const struct redis_hash *hash =
        hash_with_some(group, call->keys[0], MAX(4 * wanted, (uint64_t)RANDOM_CHOICES));
    if (hash == NULL) return;
    if (call->word_count > 2) {
        reply_sample(group, hash, count, parts);
    } else if (hash->present_count == 0) {
        redis_reply_null(group);
    } else {
        const uint64_t drawn = random_below(&group->session->random, hash->present_count);
        reply_field(group, &hash->fields[present_places(group, hash)[drawn]], NAMES);
    }
}

/* ---- writing ---- */

/* Returns the number of new fields, or -1 after an error reply. */
static int64_t put_pairs(struct redis_group *group, const struct redis_call *call) {
    int64_t new_count = 0;
    if (call->word_count % 2 == 1) {
        redis_reply_arity(group, call->definition->name);
        return -1;
    }
    if (hash_with_named(group, call) == NULL) return -1;
    for (uint32_t i = 2; i < call->word_count; i += 2)
        new_count += redis_hash_put(group, call->keys[0], call->words[i], call->words[i + 1]);
    return new_count;
}

void redis_hset(struct redis_group *group, const struct redis_call *call) {
    const int64_t new_count = put_pairs(group, call);
    if (new_count >= 0) redis_reply_integer(group, new_count);
}

void redis_hmset(struct redis_group *group, const struct redis_call *call) {
    if (put_pairs(group, call) >= 0) redis_reply_status(group, "OK");
}

void redis_hsetnx(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    if (!find_named(group, call, &field)) return;
    if (field == NULL) redis_hash_put(group, call->keys[0], call->words[2], call->words[3]);
    redis_reply_integer(group, field == NULL);
}

void redis_hdel(struct redis_group *group, const struct redis_call *call) {
    struct redis_entry *entry = call->keys[0];
    const struct redis_hash *hash = hash_with_named(group, call);
    int64_t count = 0;
    if (hash == NULL) return;
    for (uint32_t i = 2; i < call->word_count; i++)
        count += redis_hash_remove(group, entry, call->words[i]);
    /* A row always has the columns of its key, although they may not have been read. */
    if (hash->present_count == 0 && entry->row == NULL) redis_entry_delete(entry);
    redis_reply_integer(group, count);
}

/* The text of an ENUM or a BIT may look like a number, but the sum would mean something else. */
static bool may_increment(struct redis_group *group, const struct redis_call *call) {
    const struct column_type *type = redis_row_type(call->keys[0], call->words[2]);
    if (type == NULL || column_kind_is_numeric(type->kind) || column_kind_is_string(type->kind) ||
        type->kind == COLUMN_YEAR || type->kind == COLUMN_JSON)
        return true;
    redis_reply_error(group, "ERR the column is not a number; use HSET");
    return false;
}

/* Adds to the value of a column with a fixed number of decimals, without any rounding. `field` is
 * NULL if the value is absent. Returns false after an error reply. */
static bool add_exactly(struct redis_group *group, const struct redis_field *field,
                        struct slice increment, uint8_t scale, struct slice *sum_out) {
    struct decimal number = decimal_from_int(0, 0), given, addend, sum;
    if ((field != NULL && decimal_from_text(field->value, &number) != STATUS_OK) ||
        decimal_from_text(increment, &given) != STATUS_OK ||
        decimal_round(&given, scale, DECIMAL_HALF_AWAY, &addend) != STATUS_OK ||
        decimal_add(&number, &addend, &sum) != STATUS_OK) {
        redis_reply_error(group, arena_printf(group->arena,
                                              "ERR the column cannot hold the sum exactly; give an "
                                              "increment with at most %u decimals",
                                              scale));
        return false;
    }
    uint8_t *text = arena_alloc(group->arena, DECIMAL_TEXT_BYTES_MAX);
    *sum_out = slice_of(text, decimal_to_text(&sum, text));
    return true;
}

void redis_hincrby(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    int64_t number = 0, increment;
    if (!redis_take_integer(group, call->words[3], &increment) ||
        !find_named(group, call, &field) || !may_increment(group, call))
        return;
    if (field != NULL && !redis_parse_integer(field->value, &number)) {
        redis_reply_error(group, "ERR hash value is not an integer");
        return;
    }
    if (!redis_add_integers(group, number, increment, &number)) return;
    redis_hash_put(group, call->keys[0], call->words[2], redis_integer_text(group, number));
    redis_reply_integer(group, number);
}

void redis_hincrbyfloat(struct redis_group *group, const struct redis_call *call) {
    const struct redis_field *field;
    long double number = 0, increment;
    struct slice sum;
    const bool is_number = redis_parse_float(call->words[3], &increment);
    if (!is_number || isinf(increment)) {
        redis_reply_error(group, is_number ? "ERR value is NaN or Infinity" : REDIS_FLOAT_ERROR);
        return;
    }
    if (!find_named(group, call, &field) || !may_increment(group, call)) return;
    if (field != NULL && !redis_parse_float(field->value, &number)) {
        redis_reply_error(group, "ERR hash value is not a float");
        return;
    }
    const struct column_type *type = redis_row_type(call->keys[0], call->words[2]);
    const bool is_exact =
        type != NULL && (column_kind_is_integer(type->kind) || type->kind == COLUMN_DECIMAL ||
                         type->kind == COLUMN_YEAR);
    if (is_exact ? !add_exactly(group, field, call->words[3],
                                type->kind == COLUMN_DECIMAL ? type->scale : 0, &sum)
                 : !redis_add_floats(group, number, increment, &sum))
        return;
    redis_hash_put(group, call->keys[0], call->words[2], sum);
    redis_reply_string(group, sum);
}
