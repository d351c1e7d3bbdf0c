/* rest_scan.c: parses and validates a scan of RonDB's REST interface.
 *
 *     filters   {"op": "AND", "args": [FILTER, FILTER]}, and likewise OR, NAND and NOR
 *               {"op": "CMP", "column": C, "cond": "EQ", "value": V}
 *               {"op": "ISNULL", "column": C}, and likewise ISNOTNULL
 *     index     {"name": I, "key_columns": [C], "order": "asc",
 *                "ranges": [{"lower": {"values": [V], "inclusive": true}, "upper": ..}]}
 */
#include "base/grow.h"
#include "protocol/http/rest_json.h"

struct scan_parser {
    struct rest_request *request;
    struct rest_scan *scan;
    uint32_t filter_capacity, bound_value_count;
};

static bool is_absent_or(const struct json *json, enum json_kind kind) {
    return json == NULL || json->kind == kind;
}

/* ---- filters ---- */

/* Finds the name among those of the tests from `first` to `last`. */
static bool find_test(const struct json *name, enum rest_test first, enum rest_test last,
                      enum rest_test *test_out) {
    static const char *const names[] = {"EQ",     "NE",        "LT",  "LE", "GT",   "GE",
                                        "ISNULL", "ISNOTNULL", "AND", "OR", "NAND", "NOR"};
    static_assert(ARRAY_COUNT(names) == REST_NOR + 1, "each test has a name");
    for (uint32_t test = first; test <= last; test++) {
        *test_out = (enum rest_test)test;
        if (json_is_text(name, names[test])) return true;
    }
    return false;
}

static bool read_node(struct rest_request *request, const struct json *given,
                      struct rest_filter *node) {
    static const char *const of_comparison[] = {"op", "column", "cond", "value", NULL};
    static const char *const of_null_test[] = {"op", "column", NULL};
    static const char *const of_junction[] = {"op", "args", NULL};
    const struct json *op = json_get(given, "op");
    *node = (struct rest_filter){.column = rest_text(json_get(given, "column")),
                                 .value = rest_member(given, "value"),
                                 .operand_count = json_array_length(json_get(given, "args"))};
    if (find_test(op, REST_AND, REST_NOR, &node->test))
        return rest_check_members(request, given, of_junction) &&
               (node->operand_count >= 2 ||
                rest_refuse(request, "args must be an array of two or more filters"));
    if (find_test(op, REST_ISNULL, REST_ISNOTNULL, &node->test))
        return rest_check_members(request, given, of_null_test) &&
               rest_check_name(request, node->column);
    if (!json_is_text(op, "CMP"))
        return rest_refuse(request, "a filter must be an object whose op is CMP, ISNULL, "
                                    "ISNOTNULL, AND, OR, NAND or NOR");
    if (!find_test(json_get(given, "cond"), REST_EQ, REST_GE, &node->test))
        return rest_refuse(request, "cond must be EQ, NE, LT, LE, GT or GE");
    if (node->value == NULL) return rest_refuse(request, "CMP needs a value that is not null");
    return rest_check_members(request, given, of_comparison) &&
           rest_check_name(request, node->column);
}

static bool read_filter(struct scan_parser *parser, const struct json *given) {
    struct rest_scan *scan = parser->scan;
    if (scan->filter_count == REST_SCAN_TERMS_MAX)
        return rest_refuse(parser->request, "filters may have at most 256 terms");
    scan->filters = array_grow(parser->request->arena, scan->filters, scan->filter_count,
                               &parser->filter_capacity, sizeof *scan->filters);
    if (!read_node(parser->request, given, &scan->filters[scan->filter_count++])) return false;
    const struct json *operands = json_get(given, "args");
    for (uint32_t i = 0; i < json_array_length(operands); i++)
        if (!read_filter(parser, &operands->items[i])) return false;
    return true;
}

/* ---- the index ---- */

static bool read_bound(struct scan_parser *parser, const struct json *given,
                       struct rest_bound *bound) {
    static const char *const names[] = {"values", "inclusive", NULL};
    const struct json *values = rest_member(given, "values");
    const struct json *inclusive = rest_member(given, "inclusive");
    if (!rest_check_members(parser->request, given, names)) return false;
    if (!is_absent_or(given, JSON_OBJECT) || !is_absent_or(values, JSON_ARRAY) ||
        json_array_length(values) > parser->scan->shape.key.count)
        return rest_refuse(parser->request, "a bound must be an object whose values are an array "
                                            "that is no longer than key_columns");
    if (json_array_length(values) == 0) return true;
    if (inclusive == NULL || (inclusive->kind != JSON_TRUE && inclusive->kind != JSON_FALSE))
        return rest_refuse(parser->request, "inclusive must be true or false");
    *bound = (struct rest_bound){values->items, values->count, inclusive->kind == JSON_TRUE};
    parser->bound_value_count += bound->count;
    return parser->bound_value_count <= REST_SCAN_TERMS_MAX ||
           rest_refuse(parser->request, "the bounds may have at most 256 values in all");
}

static bool read_ranges(struct scan_parser *parser, const struct json *ranges) {
    static const char *const names[] = {"lower", "upper", NULL};
    static const char refusal[] = "ranges must be an array of at most 256 objects";
    struct rest_scan *scan = parser->scan;
    scan->range_count = json_array_length(ranges);
    if (!is_absent_or(ranges, JSON_ARRAY) || scan->range_count > REST_SCAN_TERMS_MAX)
        return rest_refuse(parser->request, refusal);
    scan->bounds =
        arena_array(parser->request->arena, struct rest_bound, 2 * (size_t)scan->range_count);
    for (size_t i = 0; i < scan->range_count; i++) {
        const struct json *range = &ranges->items[i];
        if (range->kind != JSON_OBJECT) return rest_refuse(parser->request, refusal);
        if (!rest_check_members(parser->request, range, names) ||
            !read_bound(parser, rest_member(range, "lower"), &scan->bounds[2 * i]) ||
            !read_bound(parser, rest_member(range, "upper"), &scan->bounds[2 * i + 1]))
            return false;
    }
    return true;
}

/* Reads a list of names. If `member` is not NULL, each name is that member of an object. */
static bool read_names(struct rest_request *request, const struct json *list, const char *member,
                       struct rest_names *names_out) {
    const uint32_t count = json_array_length(list);
    if (count > COLUMNS_MAX) return rest_refuse(request, "a list has too many columns");
    struct slice *names = arena_array(request->arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++) {
        names[i] = rest_text(member == NULL ? &list->items[i] : json_get(&list->items[i], member));
        if (!rest_check_name(request, names[i])) return false;
        for (uint32_t earlier = 0; earlier < i; earlier++)
            if (slice_equal(names[earlier], names[i]))
                return rest_refuse(request, "a column may occur only once in a list");
        waiter_count(request->waiter, 4 * (size_t)i);
    }
    *names_out = (struct rest_names){names, count};
    return true;
}

static bool read_index(struct scan_parser *parser, const struct json *index) {
    static const char *const names[] = {"name", "key_columns", "ranges", "order", NULL};
    struct rest_request *request = parser->request;
    struct rest_scan *scan = parser->scan;
    const struct json *order = rest_member(index, "order");
    scan->index = rest_text(json_get(index, "name"));
    if (!rest_check_members(request, index, names) || !rest_check_name(request, scan->index) ||
        !read_names(request, json_get(index, "key_columns"), NULL, &scan->shape.key))
        return false;
    if (scan->shape.key.count == 0)
        return rest_refuse(request, "key_columns must list the leading columns of the index");
    scan->order = json_is_text(order, "asc")    ? REST_ASCENDING
                  : json_is_text(order, "desc") ? REST_DESCENDING
                                                : REST_ANY_ORDER;
    /* RonDB's client for Go sends an empty string if it wants no order. */
    if (order != NULL && scan->order == REST_ANY_ORDER && !json_is_text(order, ""))
        return rest_refuse(request, "order must be \"asc\" or \"desc\"");
    return read_ranges(parser, rest_member(index, "ranges"));
}

/* ---- the request ---- */

static bool read_scan(struct scan_parser *parser, const struct json *document) {
    static const char *const names[] = {"limit", "readColumns", "filters", "index", NULL};
    struct rest_request *request = parser->request;
    struct rest_scan *scan = parser->scan;
    const struct json *limit = json_get(document, "limit"), *index = rest_member(document, "index");
    const struct json *columns = rest_member(document, "readColumns");
    const struct json *filters = rest_member(document, "filters");
    if (!rest_check_members(request, document, names)) return false;
    if (limit == NULL || limit->kind != JSON_INT || limit->i < 0 || limit->i > REST_SCAN_ROWS_MAX)
        return rest_refuse(request, "limit must be an integer from 0 to 10000");
    scan->limit = (uint64_t)limit->i;
    return rest_check_name(request, scan->shape.database) &&
           rest_check_name(request, scan->shape.table) &&
           rest_check_read_columns(request, columns) &&
           read_names(request, columns, "column", &scan->shape.columns) &&
           (filters == NULL || read_filter(parser, filters)) &&
           (index == NULL || read_index(parser, index));
}

enum http_code rest_parse_scan(struct rest_request *request, const struct slice path[2],
                               struct slice body, struct rest_scan *scan_out) {
    struct scan_parser parser = {.request = request, .scan = scan_out};
    struct json document;
    *scan_out =
        (struct rest_scan){.shape = {.database = http_decode_segment(path[0], request->arena),
                                     .table = http_decode_segment(path[1], request->arena)}};
    const enum http_code code = rest_read_document(request, body, &document);
    if (code != HTTP_OK) return code;
    return read_scan(&parser, &document) ? HTTP_OK : HTTP_BAD_REQUEST;
}
