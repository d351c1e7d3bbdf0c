/* hint.c: parses the content of an optimizer hint comment.
 *
 *     hint = name "(" ["@" block] [item {[","] item}] ")"
 *     item = name ["@" block] | number | string
 *
 * Commas are optional, so INDEX(t a, b) has the three items t, a and b. SET_VAR(name = value) has
 * two items.
 */
#include "sql/parse/hint.h"

/* The work charged for parsing and applying one hint or item (base/work_budget.h). */
#define HINT_WORK 256

static const struct {
    const char *name;
    enum hint_kind kind;
    uint8_t rule;
} names[] = {
    {"BKA", HINT_NO_EFFECT, 0},
    {"BNL", HINT_TABLE_RULE, HINT_RULE_HASH_TABLES},
    {"DERIVED_CONDITION_PUSHDOWN", HINT_TABLE_RULE, HINT_RULE_CONDITION_PUSHDOWN},
    {"GROUP_INDEX", HINT_NO_EFFECT, 0},
    {"HASH_JOIN", HINT_NO_EFFECT, 0},
    {"INDEX", HINT_INDEX, 0},
    {"INDEX_MERGE", HINT_TABLE_RULE, HINT_RULE_INDEX_MERGE},
    {"JOIN_FIXED_ORDER", HINT_JOIN_FIXED_ORDER, 0},
    {"JOIN_INDEX", HINT_INDEX, 0},
    {"JOIN_ORDER", HINT_JOIN_ORDER, 0},
    {"JOIN_PREFIX", HINT_JOIN_PREFIX, 0},
    {"JOIN_SUFFIX", HINT_JOIN_SUFFIX, 0},
    {"MAX_EXECUTION_TIME", HINT_MAX_EXECUTION_TIME, 0},
    {"MERGE", HINT_MERGE, 0},
    {"MRR", HINT_NO_EFFECT, 0},
    {"NO_BKA", HINT_NO_EFFECT, 0},
    {"NO_BNL", HINT_NO_TABLE_RULE, HINT_RULE_HASH_TABLES},
    {"NO_DERIVED_CONDITION_PUSHDOWN", HINT_NO_TABLE_RULE, HINT_RULE_CONDITION_PUSHDOWN},
    {"NO_GROUP_INDEX", HINT_NO_EFFECT, 0},
    {"NO_HASH_JOIN", HINT_NO_EFFECT, 0},
    {"NO_ICP", HINT_NO_EFFECT, 0},
    {"NO_INDEX", HINT_NO_INDEX, 0},
    {"NO_INDEX_MERGE", HINT_NO_TABLE_RULE, HINT_RULE_INDEX_MERGE},
    {"NO_JOIN_INDEX", HINT_NO_INDEX, 0},
    {"NO_MERGE", HINT_NO_MERGE, 0},
    {"NO_MRR", HINT_NO_EFFECT, 0},
    {"NO_ORDER_INDEX", HINT_NO_EFFECT, 0},
    {"NO_RANGE_OPTIMIZATION", HINT_NO_EFFECT, 0},
    {"NO_SEMIJOIN", HINT_NO_SEMIJOIN, 0},
    {"NO_SKIP_SCAN", HINT_NO_TABLE_RULE, HINT_RULE_SKIP_SCAN},
    {"ORDER_INDEX", HINT_NO_EFFECT, 0},
    {"QB_NAME", HINT_QB_NAME, 0},
    {"RESOURCE_GROUP", HINT_NO_EFFECT, 0},
    {"SEMIJOIN", HINT_SEMIJOIN, 0},
    {"SET_VAR", HINT_SET_VAR, 0},
    {"SKIP_SCAN", HINT_TABLE_RULE, HINT_RULE_SKIP_SCAN},
    {"SUBQUERY", HINT_NO_SEMIJOIN, 0},
};

static bool is_word(uint8_t byte) {
    return byte == '_' || byte == '$' || byte == '.' || byte == '#' || byte >= 128 ||
           (byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= 'a' && byte <= 'z') || byte == '-';
}

static void skip(struct slice *text, size_t size) { *text = slice_part(*text, size, text->size); }

static void skip_spaces(struct slice *text) {
    size_t size = 0;
    while (size < text->size && ascii_is_space(text->data[size])) size++;
    skip(text, size);
}

/* Skips white space, and consumes `byte` if it comes next. Returns whether it did. */
static bool take(struct slice *text, uint8_t byte) {
    skip_spaces(text);
    if (text->size == 0 || text->data[0] != byte) return false;
    skip(text, 1);
    return true;
}

/* Consumes a word or a quoted string, and returns it without quotes. Returns an empty slice if
 * neither comes next. */
static struct slice take_word(struct slice *text, bool *is_quoted_out) {
    size_t size = 0;
    skip_spaces(text);
    uint8_t quote = text->size > 0 ? text->data[0] : 0;
    *is_quoted_out = quote == '`' || quote == '\'' || quote == '"';
    if (*is_quoted_out) {
        for (size = 1; size < text->size && text->data[size] != quote;) size++;
        struct slice word = slice_part(*text, 1, size - 1);
        skip(text, MIN(size + 1, text->size));
        return word;
    }
    while (size < text->size && is_word(text->data[size])) size++;
    struct slice word = slice_part(*text, 0, size);
    skip(text, size);
    return word;
}

static bool find_kind(struct hint *hint) {
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (!slice_is_word(hint->name, names[i].name)) continue;
        hint->kind = names[i].kind;
        hint->rule = names[i].rule;
        return true;
    }
    return false;
}

/* Parses a hint's arguments and the closing parenthesis. Returns false on a syntax error. */
static bool read_items(struct slice *text, struct arena *arena, struct waiter *waiter,
                       struct hint *out) {
    bool is_quoted;
    if (take(text, '@')) out->block = take_word(text, &is_quoted);
    uint32_t capacity = 0;
    while (!take(text, ')')) {
        struct hint_item item = {.text = take_word(text, &item.is_quoted)};
        if (item.text.size == 0 && !item.is_quoted) return false;
        if (text->size > 0 && text->data[0] == '@' && take(text, '@'))
            item.block = take_word(text, &is_quoted);
        if (out->item_count == capacity) {
            capacity = MAX(4u, 2 * capacity);
            struct hint_item *larger = arena_array(arena, struct hint_item, capacity);
            if (out->item_count > 0) memcpy(larger, out->items, out->item_count * sizeof *larger);
            out->items = larger;
        }
        out->items[out->item_count++] = item;
        waiter_count(waiter, HINT_WORK + item.text.size);
        if (!take(text, ',') && out->kind == HINT_SET_VAR) (void)take(text, '=');
    }
    return true;
}

enum status hint_next(struct slice *text, struct arena *arena, struct waiter *waiter,
                      struct hint *out) {
    bool is_quoted;
    skip_spaces(text);
    if (text->size == 0) return STATUS_END;
    waiter_count(waiter, HINT_WORK);
    if (waiter_must_stop(waiter)) return STATUS_CANCELLED;
    struct slice from = *text;
    *out = (struct hint){.name = take_word(text, &is_quoted)};
    if (!is_quoted && find_kind(out) && take(text, '(') && read_items(text, arena, waiter, out))
        return STATUS_OK;
    *text = from;
    return STATUS_INVALID;
}

bool hint_may_occur(struct slice statement) {
    return statement.size > 0 && memchr(statement.data, '+', statement.size) != NULL &&
           memmem(statement.data, statement.size, "/*+", 3) != NULL;
}
