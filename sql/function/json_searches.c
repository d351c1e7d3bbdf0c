/* json_searches.c: JSON_CONTAINS, JSON_OVERLAPS, JSON_SEARCH and MEMBER OF.
 *
 * A few values are each searched by a pass over the stored text of an array. For more of them,
 * one array is sorted. Only the search for arrays or objects that an element contains without
 * being equal to them takes nested loops, as it does in MySQL.
 */
#include "sql/expr/json/args.h"

#define SCANNED_MAX 4 /* the most values that are each searched by a pass over an array */

/* ---- sets of values ---- */

static bool set_has(const struct yielding_sort *set, const struct json *wanted) {
    for (uint32_t low = 0, high = set->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = json_compare(set->items[middle], wanted);
        if (order == 0) return true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

/* Compares two values, each of which is either lazy or completely parsed. */
static bool are_equal(struct json_walk *walk, struct json *a, struct json *b) {
    if ((a->kind >= JSON_ARRAY || b->kind >= JSON_ARRAY) && a->kind != b->kind) return false;
    return json_walk_expand_all(walk, a) && json_walk_expand_all(walk, b) &&
           json_compare(a, b) == 0;
}

/* ---- JSON_CONTAINS ---- */

/* Returns whether `whole` contains `part`. An object contains another if it contains each of the
 * other's members. An array contains a value if one of its elements does, and another array if it
 * contains each of that array's elements. Other values must be equal. `whole` is lazy or completely
 * parsed, and `part` is completely parsed. */
static bool contains(struct json_walk *walk, struct json whole, struct json *part);

static bool array_contains(struct json_walk *walk, const struct json *whole, struct json *wanted) {
    struct json_items items = json_items_of(whole);
    for (struct json item; json_walk_step(walk) && json_items_next(&items, &item);) {
        if (contains(walk, item, wanted)) return true;
    }
    return false;
}

static bool array_contains_all(struct json_walk *walk, struct json *whole, struct json *part) {
    const bool is_sorted = part->count > SCANNED_MAX;
    struct arena *arena = walk->context->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct yielding_sort set = {0};
    if (is_sorted) set = json_walk_set(walk, whole, JSON_DEPTH_MAX);
    uint32_t i = 0;
    for (; i < part->count && json_walk_step(walk); i++) {
        struct json *wanted = &part->items[i];
        if (set_has(&set, wanted)) continue;
        if ((is_sorted && wanted->kind < JSON_ARRAY) || !array_contains(walk, whole, wanted)) break;
    }
    if (walk->status == STATUS_OK) arena_release(arena, &mark);
    return i == part->count;
}

static bool contains(struct json_walk *walk, struct json whole, struct json *part) {
    if (whole.kind == JSON_ARRAY)
        return part->kind == JSON_ARRAY ? array_contains_all(walk, &whole, part)
                                        : array_contains(walk, &whole, part);
    if (whole.kind != JSON_OBJECT || part->kind != JSON_OBJECT)
        return are_equal(walk, &whole, part);
    if (!json_walk_expand(walk, &whole)) return false;
    for (uint32_t i = 0; i < part->count && json_walk_step(walk); i++) {
        const struct json *member = json_member(&whole, part->items[i].key);
        if (member == NULL || !contains(walk, *member, &part->items[i])) return false;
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
    *out = value_of_int(contains(&walk, *place, &candidate));
    return walk.status;
}

/* ---- JSON_OVERLAPS, MEMBER OF ---- */

static bool has_item(struct json_walk *walk, const struct json *list, struct json *wanted) {
    struct json_items items = json_items_of(list);
    for (struct json item; json_walk_step(walk) && json_items_next(&items, &item);) {
        if (are_equal(walk, &item, wanted)) return true;
    }
    return false;
}

/* Returns a measure of the size of an array or object that takes no pass over it. */
static size_t rough_size(const struct json *list) {
    return list->is_lazy ? (list->lazy.to - list->lazy.from) / 8 : list->count;
}

/* Returns whether two arrays share an element, or two objects share a member. A value that is
 * compared with an array counts as a one-element array. Other values must be equal. */
static bool overlaps(struct json_walk *walk, struct json *a, struct json *b) {
    if (a->kind == JSON_ARRAY && b->kind != JSON_ARRAY) return has_item(walk, a, b);
    if (b->kind == JSON_ARRAY && a->kind != JSON_ARRAY) return has_item(walk, b, a);
    if (a->kind != b->kind || a->kind < JSON_ARRAY) return are_equal(walk, a, b);
    struct json *few = rough_size(a) < rough_size(b) ? a : b, *many = few == a ? b : a, item;
    if (few->kind == JSON_OBJECT) {
        if (!json_walk_expand(walk, few) || !json_walk_expand(walk, many)) return false;
        for (uint32_t i = 0; i < few->count && json_walk_step(walk); i++) {
            struct json *member = json_member(many, few->items[i].key);
            if (member != NULL && are_equal(walk, member, &few->items[i])) return true;
        }
        return false;
    }
    const struct yielding_sort set = json_walk_set(walk, few, 1);
    struct json_items items = json_items_of(many);
    while (json_walk_step(walk) && json_items_next(&items, &item)) {
        if (json_walk_expand_all(walk, &item) && set_has(&set, &item)) return true;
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
        enum status status = json_read_lazy(expr, context, i, &documents[i], &is_null);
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
    status = json_read_lazy(expr, context, 1, &list, &is_null);
    if (status != STATUS_OK || is_null) return status;
    status = json_part_of(expr, context, 0, &value, &wanted);
    if (status != STATUS_OK) return status;
    bool is_there = list.kind == JSON_ARRAY ? has_item(&walk, &list, &wanted)
                                            : are_equal(&walk, &list, &wanted);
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
    struct json found;  /* An array with the paths of the matching strings. */
};

static void add_found(struct text_search *search) {
    struct arena *arena = search->walk.context->arena;
    *json_insert(&search->found, search->found.count, arena) =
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
static void search_below(struct text_search *search, struct json *place) {
    bool is_selected = place->place >= JSON_MARK_FIRST;
    size_t size = search->path.size;
    /* The search by the paths has expanded all nodes above a selected one. */
    if ((is_selected || search->inside > 0) && place->kind >= JSON_STRING &&
        !json_walk_expand(&search->walk, place))
        return;
    search->inside += is_selected;
    if (place->kind == JSON_STRING && search->inside > 0 && is_like(search, place->text))
        add_found(search);
    for (uint32_t i = 0; i < place->count && json_walk_step(&search->walk); i++) {
        if (search->wants_one && search->found.count > 0) break;
        if (place->items[i].kind < JSON_STRING) continue;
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
    struct text_search search = {
        .walk = {.context = context}, .path = buffer_of(context->arena), .found.kind = JSON_ARRAY};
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
    const struct json *found = &search.found;
    if (search.walk.status != STATUS_OK || found->count == 0) return search.walk.status;
    return json_set_result(found->count == 1 ? found->items : found, context, out);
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
