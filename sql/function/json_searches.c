/* json_searches.c: JSON_CONTAINS, JSON_OVERLAPS, JSON_SEARCH and MEMBER OF.
 *
 * Arrays are compared with nested loops, which takes quadratic time. The loops therefore count
 * their work, so that the fiber yields and KILL can stop it.
 */
#include "sql/expr/json/args.h"

/* ---- JSON_CONTAINS ---- */

/* Returns whether `whole` contains `part`. An object contains another if it contains each of the
 * other's members. An array contains a value if one of its elements does, and another array if it
 * contains each of that array's elements. Other values must be equal. */
static bool contains(struct json_walk *walk, const struct json *whole, const struct json *part);

static bool array_contains(struct json_walk *walk, const struct json *whole,
                           const struct json *wanted) {
    for (uint32_t i = 0; i < whole->count && json_walk_step(walk); i++) {
        if (contains(walk, &whole->items[i], wanted)) return true;
    }
    return false;
}

static bool contains(struct json_walk *walk, const struct json *whole, const struct json *part) {
    if (whole->kind == JSON_ARRAY) {
        bool is_list = part->kind == JSON_ARRAY;
        const struct json *wanted = is_list ? part->items : part;
        for (uint32_t i = 0, count = is_list ? part->count : 1; i < count; i++) {
            if (!array_contains(walk, whole, &wanted[i])) return false;
        }
        return true;
    }
    if (whole->kind != JSON_OBJECT || part->kind != JSON_OBJECT)
        return json_compare(whole, part) == 0;
    for (uint32_t i = 0; i < part->count && json_walk_step(walk); i++) {
        const struct json *member = json_member(whole, part->items[i].key);
        if (member == NULL || !contains(walk, member, &part->items[i])) return false;
    }
    return true;
}

static enum status eval_contains(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct json candidate, *place;
    struct json_walk walk = {.context = context};
    bool is_null;
    *out = value_null();
    enum status status = json_read_place(expr, context, 2, &place);
    if (status != STATUS_OK || place == NULL) return status;
    status = json_read_document(expr, context, 1, &candidate, &is_null);
    if (status != STATUS_OK || is_null) return status;
    *out = value_of_int(contains(&walk, place, &candidate));
    return walk.status;
}

/* ---- JSON_OVERLAPS, MEMBER OF ---- */

static bool has_item(struct json_walk *walk, const struct json *list, const struct json *wanted) {
    for (uint32_t i = 0; i < list->count && json_walk_step(walk); i++) {
        if (json_compare(&list->items[i], wanted) == 0) return true;
    }
    return false;
}

/* Returns whether two arrays share an element, or two objects share a member. A value that is
 * compared with an array counts as a one-element array. Other values must be equal. */
static bool overlaps(struct json_walk *walk, const struct json *a, const struct json *b) {
    if (a->kind == JSON_ARRAY && b->kind != JSON_ARRAY) return has_item(walk, a, b);
    if (b->kind == JSON_ARRAY && a->kind != JSON_ARRAY) return has_item(walk, b, a);
    if (a->kind != b->kind || a->kind < JSON_ARRAY) return json_compare(a, b) == 0;
    for (uint32_t i = 0; i < a->count && json_walk_step(walk); i++) {
        const struct json *item = &a->items[i];
        if (a->kind == JSON_ARRAY && has_item(walk, b, item)) return true;
        const struct json *member = json_member(b, item->key); /* This is NULL if b is an array. */
        if (member != NULL && json_compare(member, item) == 0) return true;
    }
    return false;
}

static enum status eval_overlaps(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct json documents[2];
    struct json_walk walk = {.context = context};
    *out = value_null();
    for (uint32_t i = 0; i < 2; i++) {
        bool is_null;
        enum status status = json_read_document(expr, context, i, &documents[i], &is_null);
        if (status != STATUS_OK || is_null) return status;
    }
    *out = value_of_int(overlaps(&walk, &documents[0], &documents[1]));
    return walk.status;
}

/* Evaluates MEMBER OF. A document that is not an array counts as a one-element array. */
static enum status eval_member_of(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct value value;
    struct json wanted, list;
    struct json_walk walk = {.context = context};
    bool is_null;
    *out = value_null();
    enum status status = expr_eval(expr->args[0], context, &value);
    if (status != STATUS_OK || value_is_null(&value)) return status;
    status = json_read_document(expr, context, 1, &list, &is_null);
    if (status != STATUS_OK || is_null) return status;
    status = json_part_of(expr, context, 0, &value, &wanted);
    if (status != STATUS_OK) return status;
    bool is_there = list.kind == JSON_ARRAY ? has_item(&walk, &list, &wanted)
                                            : json_compare(&list, &wanted) == 0;
    *out = value_of_int(is_there);
    return walk.status;
}

/* ---- JSON_SEARCH ---- */

struct text_search {
    struct json_walk walk;
    struct slice pattern;
    uint16_t collation;
    uint32_t escape;
    bool wants_one;
    /* The number of values around the current one that a path argument of JSON_SEARCH has selected.
     * Strings are searched only while it is positive, which means inside a selected path. */
    uint32_t inside;
    struct buffer path; /* The path of the value that is being visited. */
    struct json *found; /* The paths of the matching strings. */
    uint32_t count, capacity;
};

static void add_found(struct text_search *search) {
    struct arena *arena = search->walk.context->arena;
    if (search->count == search->capacity) {
        search->capacity = MAX(2 * search->capacity, 4u);
        struct json *found = arena_array(arena, struct json, search->capacity);
        if (search->count > 0) memcpy(found, search->found, search->count * sizeof *found);
        search->found = found;
    }
    search->found[search->count++] =
        (struct json){.kind = JSON_STRING, .text = arena_copy(arena, buffer_slice(&search->path))};
}

static bool is_like(struct text_search *search, struct slice text) {
    struct arena *arena = search->walk.context->arena;
    struct arena_mark mark = arena_mark(arena);
    bool matches = false;
    struct like_search *like =
        collation_like_open(search->collation, text, search->pattern, search->escape, arena);
    while (search->walk.status == STATUS_OK && collation_like_step(like, &matches) == STATUS_BUSY)
        search->walk.status = expr_yield(search->walk.context);
    arena_release(arena, &mark);
    return matches;
}

/* Searches `place` and its descendants for matching strings within the selected paths. search->path
 * must hold the path of `place`. */
static void search_below(struct text_search *search, const struct json *place) {
    bool is_selected = place->place >= JSON_MARK_FIRST;
    size_t size = search->path.size;
    search->inside += is_selected;
    if (place->kind == JSON_STRING && search->inside > 0 && is_like(search, place->text))
        add_found(search);
    for (uint32_t i = 0; i < place->count && json_walk_step(&search->walk); i++) {
        if (search->wants_one && search->count > 0) break;
        if (place->kind == JSON_OBJECT)
            json_path_print_member(place->items[i].key, &search->path);
        else
            buffer_printf(&search->path, "[%u]", i);
        search_below(search, &place->items[i]);
        search->path.size = size;
    }
    search->inside -= is_selected;
}

/* Reads the escape character from the fourth argument. It is a backslash if the argument is absent,
 * NULL or empty. */
static enum status read_escape(const struct expr *expr, struct eval_context *context,
                               uint32_t *out) {
    struct slice text = SLICE_EMPTY;
    bool is_null = true;
    *out = '\\';
    if (expr->arg_count < 4) return STATUS_OK;
    enum status status = function_read_text(expr->args[3], context, &text, &is_null);
    if (status != STATUS_OK || text.size == 0) return status;
    if (!collation_escape(COLLATION_UTF8MB4_BIN, json_argument_text(expr->args[3], context, text),
                          out))
        return diagnostics_error(context->diagnostics, ER_WRONG_ARGUMENTS, "ESCAPE");
    return STATUS_OK;
}

static enum status read_pattern(const struct expr *expr, struct eval_context *context,
                                struct text_search *search, bool *is_null_out) {
    struct value value;
    enum status status = json_read_choice(expr, context, &search->wants_one, is_null_out);
    if (status != STATUS_OK || *is_null_out) return status;
    status = expr_eval_named(expr->args[2], context, &value);
    *is_null_out = status == STATUS_OK && value_is_null(&value);
    if (status != STATUS_OK || *is_null_out) return status;
    /* The document's strings are as weak as literals, so a stronger pattern has its way. */
    const struct expr *pattern = expr->args[2];
    const bool is_stronger = coerce_is_text(pattern) && pattern->coercibility < COERCE_LITERAL &&
                             collation_charset(pattern->collation)->id == CHARSET_UTF8MB4;
    search->collation = is_stronger ? pattern->collation : COLLATION_UTF8MB4_BIN;
    status = json_key_of(context, &value, &search->pattern);
    return status == STATUS_OK ? read_escape(expr, context, &search->escape) : status;
}

static enum status eval_search(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct json_search places;
    struct text_search search = {.walk = {.context = context}, .path = buffer_of(context->arena)};
    bool is_null;
    *out = value_null();
    enum status status = json_search_begin(expr, context, &places);
    if (status != STATUS_OK || places.is_null) return status;
    status = read_pattern(expr, context, &search, &is_null);
    if (status != STATUS_OK || is_null) return status;
    for (uint32_t i = 4; i < expr->arg_count; i++) {
        status = json_search_path(expr, context, i, &places);
        if (status != STATUS_OK || places.is_null) return status;
    }
    buffer_append_byte(&search.path, '$');
    /* Without path arguments, the whole document is searched. */
    search.inside = expr->arg_count <= 4;
    search_below(&search, &places.document);
    if (search.walk.status != STATUS_OK || search.count == 0) return search.walk.status;
    struct json list = {.kind = JSON_ARRAY, .count = search.count, .items = search.found};
    return json_set_result(search.count == 1 ? &search.found[0] : &list, context, out);
}

#define ANY   FUNCTION_ARGS_ANY
#define TRUTH (FUNCTION_ALWAYS_NULLABLE | FUNCTION_IS_BOOLEAN)

static const struct function functions[] = {
    PURE_FUNCTION("JSON_CONTAINS", 2, 3, "jbs", TRUTH, function_resolve_bool, eval_contains,
                  .id = BUILTIN_JSON_CONTAINS),
    PURE_FUNCTION("JSON_OVERLAPS", 2, 2, "ss", TRUTH, function_resolve_bool, eval_overlaps,
                  .id = BUILTIN_JSON_OVERLAPS),
    PURE_FUNCTION("JSON_SEARCH", 3, ANY, "j|s", FUNCTION_ALWAYS_NULLABLE, json_resolve,
                  eval_search),
    PURE_FUNCTION("MEMBER OF", 2, 2, "ss", TRUTH, function_resolve_bool, eval_member_of,
                  .id = BUILTIN_MEMBER_OF),
};
const struct function_list function_json_searches = {functions, ARRAY_COUNT(functions)};
