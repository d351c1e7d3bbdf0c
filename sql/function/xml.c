/* xml.c: ExtractValue and UpdateXML, for the location paths of XPath 1.0 in abbreviated syntax.
 *
 * A conforming library such as libxml2 would give other answers than MySQL. A fragment may have
 * several roots and unquoted attributes, and its entities stay as they are written. A declaration
 * counts as an empty element. The text of a node is that of its direct children, and follows the
 * collation. A path is true if it finds exactly one node, and last() counts the whole step.
 *
 * A path is evaluated while it is parsed. A predicate is read again for each node, and once without
 * a node, which checks its syntax and finds its end.
 */
#include "base/grow.h"
#include "base/yielding_copy.h"
#include "sql/function/private.h"

#define XML_NODES_MAX   1048576 /* in a fragment, and in the result of one step of a path */
#define XPATH_DEPTH_MAX 32

enum xml_kind { XML_ELEMENT, XML_ATTRIBUTE, XML_TEXT };
/* Nodes are numbered in document order, from a nameless root. An attribute's value is its child. */
struct xml_node {
    enum xml_kind kind;
    uint32_t parent, end; /* `end` is the number that follows the node's last descendant. */
    bool is_marked;
    struct slice name, source;
};
/* A position in a fragment or a path. After the first failure, no more tokens are taken. */
struct scanner {
    struct eval_context *context;
    struct slice rest;
    enum status status;
};

static bool goes_on(struct scanner *in) {
    if (in->status == STATUS_OK) in->status = function_count(in->context, CHAR_WORK);
    return in->status == STATUS_OK;
}

static bool has_room(struct scanner *in, uint32_t count) {
    if (goes_on(in) && count == XML_NODES_MAX)
        in->status =
            diagnostics_unsupported_count(in->context->diagnostics, XML_NODES_MAX, "XML nodes");
    return in->status == STATUS_OK;
}

static struct slice take_bytes(struct scanner *in, size_t size) {
    const struct slice taken = slice_part(in->rest, 0, size);
    in->rest = slice_part(in->rest, taken.size, SIZE_MAX);
    waiter_count(in->context->waiter, taken.size);
    return taken;
}

static struct slice take_until(struct scanner *in, const char *end) {
    return take_bytes(in, function_find_bytes(in->context, in->rest, slice_of_text(end)));
}

/* This and the next two skip white space, and then take their token if it follows. */
static bool take(struct scanner *in, const char *token) {
    while (in->rest.size > 0 && ascii_is_space(in->rest.data[0])) take_bytes(in, 1);
    const bool follows =
        goes_on(in) && slice_is_word(slice_part(in->rest, 0, strlen(token)), token);
    if (follows) take_bytes(in, strlen(token));
    return follows;
}

static bool take_name(struct scanner *in, struct slice *out) {
    size_t size = 0;
    for (take(in, ""); size < in->rest.size && goes_on(in); size++) {
        const uint8_t byte = in->rest.data[size], letter = byte | 0x20;
        if ((letter >= 'a' && letter <= 'z') || byte >= 0x80 || byte == '_' || byte == ':')
            continue;
        if (size == 0 || !(ascii_is_digit(byte) || byte == '-' || byte == '.')) break;
    }
    *out = take_bytes(in, size);
    return size > 0;
}

static bool take_quoted(struct scanner *in, struct slice *out) {
    const char *quote = take(in, "'") ? "'" : take(in, "\"") ? "\"" : NULL;
    if (quote != NULL) *out = take_until(in, quote);
    return quote != NULL && take(in, quote);
}

struct xml_parser {
    struct scanner *in;
    struct xml_node *nodes;
    uint32_t count, capacity;
    uint32_t open; /* the innermost node that has not ended */
};

static bool open_node(struct xml_parser *parser, enum xml_kind kind, struct slice name,
                      const uint8_t *start) {
    if (!has_room(parser->in, parser->count)) return false;
    parser->nodes = array_grow(parser->in->context->arena, parser->nodes, parser->count,
                               &parser->capacity, sizeof *parser->nodes);
    parser->nodes[parser->count] =
        (struct xml_node){.kind = kind, .parent = parser->open, .name = name, .source = {start, 0}};
    parser->open = parser->count++;
    return true;
}

static void close_node(struct xml_parser *parser, const uint8_t *end) {
    struct xml_node *node = &parser->nodes[parser->open];
    node->source.size = (size_t)(end - node->source.data);
    node->end = parser->count;
    parser->open = node->parent;
}

static bool add_text(struct xml_parser *parser, struct slice text) {
    if (!open_node(parser, XML_TEXT, SLICE_EMPTY, text.data)) return false;
    close_node(parser, text.data + text.size);
    return true;
}

static bool parse_attributes(struct xml_parser *parser) {
    struct slice name, value;
    while (take_name(parser->in, &name) && take(parser->in, "=")) {
        if (!take_name(parser->in, &value) && !take_quoted(parser->in, &value)) return false;
        if (!open_node(parser, XML_ATTRIBUTE, name, name.data) || !add_text(parser, value))
            return false;
        close_node(parser, parser->in->rest.data);
    }
    return true;
}

/* Reads a tag, whose "<" at `start` has been taken. */
static bool parse_tag(struct xml_parser *parser, const uint8_t *start) {
    struct scanner *in = parser->in;
    struct slice name;
    const int sign = take(in, "/") ? '/' : take(in, "?") ? '?' : take(in, "!") ? '!' : 0;
    if (!take_name(in, &name)) return false;
    if (sign == '/' ? !slice_equal(name, parser->nodes[parser->open].name)
                    : !open_node(parser, XML_ELEMENT, name, start) || !parse_attributes(parser))
        return false;
    while (sign == '!' && (take_name(in, &name) || take_quoted(in, &name))) continue;
    const bool closes = sign != 0 || take(in, "/");
    if (!take(in, sign == '?' ? "?>" : ">")) return false;
    if (closes) close_node(parser, in->rest.data);
    return true;
}

static bool parse_item(struct xml_parser *parser) {
    struct scanner *in = parser->in;
    if (in->rest.data[0] != '<') return add_text(parser, take_until(in, "<"));
    if (take(in, "<![CDATA[")) return add_text(parser, take_until(in, "]]>")) && take(in, "]]>");
    if (!take(in, "<!--")) return parse_tag(parser, take_bytes(in, 1).data);
    take_until(in, "-->");
    return take(in, "-->") || in->rest.size == 0;
}

/* Returns NULL if the fragment is malformed, or if the scanner has failed. */
static struct xml_node *xml_parse(struct scanner *in) {
    struct xml_parser parser = {.in = in};
    bool is_valid = open_node(&parser, XML_ELEMENT, SLICE_EMPTY, in->rest.data);
    while (is_valid && in->rest.size > 0) is_valid = parse_item(&parser);
    if (!is_valid || parser.open != 0 || in->status != STATUS_OK) return NULL;
    close_node(&parser, in->rest.data);
    return parser.nodes;
}

/* ---- lists of nodes ---- */

struct hit {
    uint32_t node, position;
};
struct nodes {
    struct hit *hits;
    uint32_t count, capacity;
};
struct xpath {
    struct scanner in;
    const struct expr *call;
    struct xml_node *nodes;
    struct hit focus; /* the start of a relative path; position 0 means that there is none */
    uint32_t step_count, depth;
};

static void add(struct xpath *path, struct nodes *list, uint32_t node) {
    if (!has_room(&path->in, list->count)) return;
    list->hits = array_grow(path->in.context->arena, list->hits, list->count, &list->capacity,
                            sizeof *list->hits);
    list->hits[list->count] = (struct hit){node, list->count + 1};
    list->count++;
}

/* Returns the distinct nodes of two lists in document order. */
static struct nodes united(struct xpath *path, struct nodes a, struct nodes b) {
    struct nodes list = {0};
    uint32_t first = UINT32_MAX, last = 0;
    for (uint32_t i = 0; i < a.count + b.count && goes_on(&path->in); i++) {
        const uint32_t node = i < a.count ? a.hits[i].node : b.hits[i - a.count].node;
        path->nodes[node].is_marked = true;
        first = MIN(first, node);
        last = MAX(last, node);
    }
    for (uint32_t node = first; node <= last && goes_on(&path->in); node++) {
        if (path->nodes[node].is_marked) add(path, &list, node);
        path->nodes[node].is_marked = false;
    }
    return list;
}

/* Returns the children of one kind. An empty name matches all. */
static struct nodes children(struct xpath *path, struct nodes from, enum xml_kind kind,
                             struct slice name) {
    const struct xml_node *nodes = path->nodes;
    struct nodes list = {0};
    for (uint32_t i = 0; i < from.count && goes_on(&path->in); i++) {
        const uint32_t before = list.count, top = from.hits[i].node;
        for (uint32_t at = top + 1; at < nodes[top].end && goes_on(&path->in); at = nodes[at].end)
            if (nodes[at].kind == kind &&
                (name.size == 0 || yielding_equal(path->in.context->waiter, name, nodes[at].name)))
                add(path, &list, at);
        for (uint32_t k = before; k < list.count; k++) list.hits[k].position -= before;
    }
    return list;
}

static struct nodes subtrees(struct xpath *path, struct nodes from) {
    struct nodes list = {0};
    for (uint32_t i = 0; i < from.count; i++) {
        const uint32_t top = from.hits[i].node;
        for (uint32_t at = top; at < path->nodes[top].end && goes_on(&path->in); at++)
            if (at == top || path->nodes[at].kind == XML_ELEMENT) add(path, &list, at);
    }
    return list;
}

static struct nodes parents(struct xpath *path, struct nodes from) {
    struct nodes list = {0};
    for (uint32_t i = 0; i < from.count; i++)
        if (from.hits[i].node != 0) add(path, &list, path->nodes[from.hits[i].node].parent);
    return united(path, list, (struct nodes){0});
}

static struct slice text_of(struct xpath *path, struct nodes list) {
    struct buffer text = buffer_of(path->in.context->arena);
    list = united(path, children(path, list, XML_TEXT, SLICE_EMPTY), (struct nodes){0});
    for (uint32_t i = 0; i < list.count && goes_on(&path->in); i++) {
        if (text.size > 0) buffer_append_byte(&text, ' ');
        yielding_append(path->in.context->waiter, &text, path->nodes[list.hits[i].node].source);
    }
    return buffer_slice(&text);
}

/* ---- paths ---- */

static void expect(struct scanner *in, int condition) {
    if (condition || in->status != STATUS_OK) return;
    in->status = diagnostics_unsupported(in->context->diagnostics, "this form of XPath");
}

static struct nodes read_paths(struct xpath *path);
static bool read_condition(struct xpath *path);

/* Reads a number, position() or last(). Returns NULL if none follows. */
static struct value read_number(struct xpath *path) {
    struct scanner *in = &path->in;
    if (take(in, "position()")) return value_of_double(path->focus.position);
    if (take(in, "last()")) return value_of_double(path->step_count);
    size_t size = 0, points = 0;
    while (size < in->rest.size && goes_on(in) &&
           (ascii_is_digit(in->rest.data[size]) ||
            (size > 0 && in->rest.data[size] == '.' && points++ == 0)))
        size++;
    const struct value digits = value_of_binary(take_bytes(in, size));
    return size == 0 ? value_null() : value_of_double(operand_to_double_quiet(&digits));
}

/* Reads a comparison, which holds for a path if it does for one of its texts, or a lone path. */
static bool read_comparison(struct xpath *path) {
    struct scanner *in = &path->in;
    struct value a = read_number(path);
    const bool is_path = value_is_null(&a);
    struct nodes list = is_path ? read_paths(path) : (struct nodes){.count = 1};
    const bool differs = take(in, "!="), below = differs || take(in, "<");
    const bool above = differs || (!below && take(in, ">")), equal = !differs && take(in, "=");
    expect(in, is_path || below || above || equal);
    if (!below && !above && !equal) return list.count == 1;
    struct slice text;
    const struct value b =
        take_quoted(in, &text) ? function_text_result(path->call, text) : read_number(path);
    expect(in, !value_is_null(&b));
    if (is_path) list = children(path, list, XML_TEXT, SLICE_EMPTY);
    for (uint32_t i = 0; i < list.count && goes_on(in); i++) {
        if (is_path) a = function_text_result(path->call, path->nodes[list.hits[i].node].source);
        waiter_count(in->context->waiter, a.size);
        const double order = is_path && b.kind == VALUE_STRING
                                 ? value_compare_yielding(&a, &b, a.collation, in->context->waiter)
                                 : operand_to_double_quiet(&a) - operand_to_double_quiet(&b);
        if (order < 0 ? below : order > 0 ? above : equal) return true;
    }
    return false;
}

static bool read_test(struct xpath *path) {
    const bool is_negated = take(&path->in, "not(");
    if (!is_negated && !take(&path->in, "(")) return read_comparison(path);
    const bool holds = read_condition(path);
    expect(&path->in, take(&path->in, ")"));
    return holds != is_negated;
}

static bool read_condition(struct xpath *path) {
    bool any = false;
    expect(&path->in, ++path->depth <= XPATH_DEPTH_MAX);
    do {
        bool all = read_test(path);
        while (take(&path->in, "and ")) all &= read_test(path);
        any |= all;
    } while (take(&path->in, "or "));
    path->depth--;
    return any;
}

static bool read_predicate(struct xpath *path) {
    const struct slice start = path->in.rest;
    const struct value index = read_number(path);
    if (!value_is_null(&index) && take(&path->in, "]"))
        return operand_to_int_quiet(&index) == path->focus.position;
    path->in.rest = start;
    const bool holds = read_condition(path);
    expect(&path->in, take(&path->in, "]"));
    return holds;
}

static struct nodes filtered(struct xpath *path, struct nodes list) {
    const struct xpath outer = *path;
    struct nodes kept = {0};
    for (uint32_t i = 0; i <= list.count && goes_on(&path->in); i++) {
        const struct arena_mark mark = arena_mark(path->in.context->arena);
        struct xpath inner = outer;
        inner.focus = i < list.count ? list.hits[i] : (struct hit){0};
        inner.step_count = list.count;
        const bool holds = read_predicate(&inner);
        path->in = inner.in;
        if (path->in.status == STATUS_OK) arena_release(path->in.context->arena, &mark);
        if (holds && i < list.count) add(path, &kept, inner.focus.node);
    }
    return kept;
}

static struct nodes read_step(struct xpath *path, struct nodes list) {
    struct scanner *in = &path->in;
    struct slice name = SLICE_EMPTY;
    if (take(in, "/")) list = subtrees(path, list);
    if (take(in, "..")) return parents(path, list);
    if (take(in, ".") || take(in, "text()")) return list;
    const enum xml_kind kind = take(in, "@") ? XML_ATTRIBUTE : XML_ELEMENT;
    expect(in, take(in, "*") || take_name(in, &name));
    expect(in, function_find_bytes(in->context, name, SLICE_LITERAL("::")) == SIZE_MAX);
    for (list = children(path, list, kind, name); take(in, "[");) list = filtered(path, list);
    return list;
}

static struct nodes read_path(struct xpath *path) {
    struct nodes list = {0};
    const bool is_absolute = take(&path->in, "/");
    if (path->focus.position > 0) add(path, &list, is_absolute ? 0 : path->focus.node);
    if (!is_absolute || path->in.rest.size > 0) list = read_step(path, list);
    while (take(&path->in, "/")) list = read_step(path, list);
    return list;
}

static struct nodes read_paths(struct xpath *path) {
    struct nodes list = read_path(path);
    while (take(&path->in, "|")) list = united(path, list, read_path(path));
    return list;
}

/* Returns the fragment with `part` in the place of the list's node, if it has exactly one. */
static struct slice updated(struct xpath *path, struct nodes list, struct slice part) {
    struct eval_context *context = path->in.context;
    const struct slice all = path->nodes[0].source;
    if (list.count != 1) return all;
    const struct slice old = path->nodes[list.hits[0].node].source;
    const size_t at = (size_t)(old.data - all.data);
    struct buffer text = buffer_of(context->arena);
    yielding_append(context->waiter, &text, slice_part(all, 0, at));
    yielding_append(context->waiter, &text, part);
    yielding_append(context->waiter, &text, slice_part(all, at + old.size, SIZE_MAX));
    return buffer_slice(&text);
}

static enum status eval_xml(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct xpath path = {.in = {context, in.args[0].text, STATUS_OK}, .call = expr};
    path.nodes = xml_parse(&path.in);
    path.focus.position = path.nodes != NULL;
    path.in.rest = in.args[1].text;
    const bool is_update = expr->arg_count == 3, counts = !is_update && take(&path.in, "count(");
    const struct nodes list = read_paths(&path);
    expect(&path.in, take(&path.in, counts ? ")" : "") && path.in.rest.size == 0);
    if (path.in.status != STATUS_OK) return path.in.status;
    if (path.nodes == NULL) return expr_warn_or_fail(context, ER_WRONG_VALUE, "XML", "parse error");
    const struct slice text = is_update ? updated(&path, list, in.args[2].text)
                              : counts
                                  ? slice_of_text(arena_printf(context->arena, "%u", list.count))
                                  : text_of(&path, list);
    if (function_fits_packet(expr, context, text.size)) *out = function_text_result(expr, text);
    return path.in.status;
}

static enum status resolve_xml(struct function_call *call) {
    enum status status = coerce_texts(call, 0, call->expr->arg_count);
    function_type_derived(call, 1 << 24);
    return status;
}

static const struct function functions[] = {
    PURE_FUNCTION("EXTRACTVALUE", 2, 2, "ss", FUNCTION_ALWAYS_NULLABLE, resolve_xml, eval_xml),
    PURE_FUNCTION("UPDATEXML", 3, 3, "sss", FUNCTION_ALWAYS_NULLABLE, resolve_xml, eval_xml),
};
const struct function_list function_xml = {functions, ARRAY_COUNT(functions)};
