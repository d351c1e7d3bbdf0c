/* networks.c: IP address functions, such as INET_ATON, INET6_NTOA and IS_IPV6.
 *
 * In binary form, an IPv4 address has 4 bytes and an IPv6 address has 16, in network byte order.
 * IPv6 addresses are printed in the shortest form, in which "::" replaces the longest
 * run of zero groups, even a single one. IPv4-compatible and IPv4-mapped addresses end in dotted
 * notation.
 */
#include "base/codec/hex.h"
#include "sql/function/private.h"

#define IPV4_BYTES      4
#define IPV6_BYTES      16
#define IPV6_GROUPS     8
#define IPV4_TEXT_CHARS 15
#define IPV6_TEXT_CHARS 39

static enum status resolve_aton(struct function_call *call) {
    function_texts(call, 0, 1);
    call->expr->type = column_type_bigint(COLUMN_UNSIGNED);
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}
static enum status resolve_ntoa(struct function_call *call) {
    function_type_ascii(call, IPV4_TEXT_CHARS);
    return STATUS_OK;
}
static enum status resolve_aton6(struct function_call *call) {
    function_texts(call, 0, 1);
    function_type_bytes(call, IPV6_BYTES);
    return STATUS_OK;
}
static enum status resolve_ntoa6(struct function_call *call) {
    function_texts(call, 0, 1);
    function_type_ascii(call, IPV6_TEXT_CHARS);
    return STATUS_OK;
}
static enum status resolve_is(struct function_call *call) {
    function_texts(call, 0, 1);
    return function_resolve_bool(call);
}

/* ---- parsing and printing ---- */

/* Parses a dotted IPv4 address, which has four numbers of one to three digits each. */
static bool ipv4_parse(struct slice text, uint8_t *bytes) {
    size_t at = 0;
    for (uint32_t i = 0; i < IPV4_BYTES; i++) {
        if (i > 0 && (at >= text.size || text.data[at++] != '.')) return false;
        uint32_t number = 0, digits = 0;
        for (; at < text.size && digits < 4; at++, digits++) {
            if (text.data[at] < '0' || text.data[at] > '9') break;
            number = number * 10 + (uint32_t)(text.data[at] - '0');
        }
        if (digits == 0 || digits > 3 || number > 255) return false;
        bytes[i] = (uint8_t)number;
    }
    return at == text.size;
}

struct ipv6_scan {
    struct slice text;
    size_t at;
    uint8_t bytes[IPV6_BYTES];
    uint32_t size; /* The number of address bytes read so far. */
    int32_t gap;   /* The byte offset of "::" in the address, or -1 if it has not occurred. */
};

static bool scan_gap(struct ipv6_scan *scan) {
    bool is_gap = scan->at + 1 < scan->text.size && scan->text.data[scan->at] == ':' &&
                  scan->text.data[scan->at + 1] == ':';
    if (!is_gap || scan->gap >= 0) return false;
    scan->gap = (int32_t)scan->size;
    scan->at += 2;
    return true;
}

/* Reads one group of hexadecimal digits, or a dotted IPv4 address at the end of the string. */
static bool scan_group(struct ipv6_scan *scan) {
    struct slice rest = slice_part(scan->text, scan->at, scan->text.size);
    uint32_t number = 0, digits = 0;
    while (digits < rest.size && digits < 4 && hex_value(rest.data[digits]) >= 0) {
        number = number << 4 | (uint32_t)hex_value(rest.data[digits++]);
    }
    bool is_dotted = digits < rest.size && rest.data[digits] == '.';
    if (is_dotted && scan->size + IPV4_BYTES <= IPV6_BYTES) {
        bool is_read = ipv4_parse(rest, scan->bytes + scan->size);
        scan->size += IPV4_BYTES;
        scan->at = scan->text.size;
        return is_read;
    }
    if (digits == 0 || scan->size + 2 > IPV6_BYTES) return false;
    store_be16(scan->bytes + scan->size, (uint16_t)number);
    scan->size += 2;
    scan->at += digits;
    return true;
}

static bool ipv6_parse(struct slice text, uint8_t *bytes) {
    struct ipv6_scan scan = {.text = text, .gap = -1};
    if (text.size < 2) return false;
    bool needs_group = !scan_gap(&scan);
    while (scan.at < text.size || needs_group) {
        if (!scan_group(&scan)) return false;
        needs_group = false;
        if (scan.at == text.size || scan_gap(&scan)) continue;
        if (text.data[scan.at++] != ':') return false;
        needs_group = true;
    }
    if (scan.gap < 0 ? scan.size != IPV6_BYTES : scan.size >= IPV6_BYTES) return false;
    uint32_t before = scan.gap < 0 ? scan.size : (uint32_t)scan.gap, after = scan.size - before;
    memset(bytes, 0, IPV6_BYTES);
    memcpy(bytes, scan.bytes, before);
    memcpy(bytes + IPV6_BYTES - after, scan.bytes + before, after);
    return true;
}

static struct slice ipv4_print(const uint8_t *bytes, struct arena *arena) {
    return slice_of_text(
        arena_printf(arena, "%u.%u.%u.%u", bytes[0], bytes[1], bytes[2], bytes[3]));
}

static bool is_zero(const uint8_t *bytes, size_t size) {
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != 0) return false;
    }
    return true;
}

static bool is_mapped(const uint8_t *bytes) {
    return is_zero(bytes, 10) && bytes[10] == 0xff && bytes[11] == 0xff;
}

/* Returns whether the address is IPv4-compatible (::a.b.c.d). Addresses such as :: and ::1 are not.
 */
static bool is_compatible(const uint8_t *bytes) {
    return is_zero(bytes, 12) && load_be32(bytes + 12) > UINT16_MAX;
}

/* Returns the start of the longest run of zero groups, preferring the first of equal runs.
 * *size_out is its length, or 0 if there is none. */
static uint32_t longest_gap(const uint16_t *groups, uint32_t *size_out) {
    uint32_t best = 0, size = 0;
    *size_out = 0;
    for (uint32_t i = 0; i < IPV6_GROUPS; i++) {
        size = groups[i] == 0 ? size + 1 : 0;
        if (size <= *size_out) continue;
        *size_out = size;
        best = i + 1 - size;
    }
    return best;
}

static struct slice ipv6_print(const uint8_t *bytes, struct arena *arena) {
    struct slice tail = ipv4_print(bytes + 12, arena);
    const char *dotted = (const char *)tail.data;
    if (is_mapped(bytes)) return slice_of_text(arena_printf(arena, "::ffff:%s", dotted));
    if (is_compatible(bytes)) return slice_of_text(arena_printf(arena, "::%s", dotted));
    uint16_t groups[IPV6_GROUPS];
    for (uint32_t i = 0; i < IPV6_GROUPS; i++) groups[i] = load_be16(bytes + 2 * i);
    uint32_t size, gap = longest_gap(groups, &size);
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < IPV6_GROUPS; i++) {
        if (size > 0 && i == gap) {
            buffer_append(&text, SLICE_LITERAL("::"));
            i += size - 1;
            continue;
        }
        bool needs_colon = i > 0 && !(size > 0 && i == gap + size);
        buffer_printf(&text, "%s%x", needs_colon ? ":" : "", groups[i]);
    }
    return buffer_slice(&text);
}

/* ---- functions ---- */

/* Evaluates INET_ATON. The address may have fewer than four numbers, in which case zeros are
 * inserted before the last one: '127.1' means 127.0.0.1. */
static enum status eval_aton(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text;
    uint64_t address = 0;
    uint32_t part = 0, dots = 0;
    bool has_digit = false;
    for (size_t i = 0; i < text.size; i++) {
        bool is_dot = text.data[i] == '.';
        bool is_digit = text.data[i] >= '0' && text.data[i] <= '9';
        if (is_digit) part = part * 10 + (uint32_t)(text.data[i] - '0');
        if ((!is_digit && !is_dot) || part > 255)
            return function_report_bad_string(expr, context, text);
        has_digit = is_digit;
        if (!is_dot) continue;
        if (++dots > 3) return function_report_bad_string(expr, context, text);
        address = address << 8 | part;
        part = 0;
    }
    if (!has_digit) return function_report_bad_string(expr, context, text);
    uint32_t missing = 3 - dots;
    *out = value_of_uint((dots == 0 ? 0 : address << (8 * missing)) << 8 | part);
    return STATUS_OK;
}

static enum status eval_ntoa(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    uint8_t bytes[IPV4_BYTES];
    enum status status = function_read(expr, context, "i", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    if (in.args[0].i < 0 || in.args[0].i > UINT32_MAX) {
        const char *text = arena_printf(context->arena, "%lld", (long long)in.args[0].i);
        return function_report_bad_string(expr, context, slice_of_text(text));
    }
    store_be32(bytes, (uint32_t)in.args[0].i);
    *out = function_text_result(expr, ipv4_print(bytes, context->arena));
    return STATUS_OK;
}

static enum status eval_aton6(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t *bytes = arena_alloc(context->arena, IPV6_BYTES);
    if (ipv4_parse(in.args[0].text, bytes))
        *out = function_text_result(expr, slice_of(bytes, IPV4_BYTES));
    else if (ipv6_parse(in.args[0].text, bytes))
        *out = function_text_result(expr, slice_of(bytes, IPV6_BYTES));
    else
        return function_report_bad_string(expr, context, in.args[0].text);
    return STATUS_OK;
}

static enum status eval_ntoa6(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice bytes = in.args[0].text;
    bool is_binary = in.args[0].value.collation == COLLATION_BINARY;
    if (is_binary && bytes.size == IPV4_BYTES)
        *out = function_text_result(expr, ipv4_print(bytes.data, context->arena));
    else if (is_binary && bytes.size == IPV6_BYTES)
        *out = function_text_result(expr, ipv6_print(bytes.data, context->arena));
    else
        return function_report_bad_string(expr, context, bytes);
    return STATUS_OK;
}

static enum status eval_is_address(const struct expr *expr, struct eval_context *context,
                                   bool (*parse)(struct slice, uint8_t *), struct value *out) {
    struct function_input in;
    uint8_t bytes[IPV6_BYTES];
    enum status status = function_read(expr, context, "t", &in, out);
    if (status == STATUS_OK && !in.is_null) *out = value_of_int(parse(in.args[0].text, bytes));
    return status;
}

static enum status eval_is_ipv4(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    return eval_is_address(expr, context, ipv4_parse, out);
}

static enum status eval_is_ipv6(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    return eval_is_address(expr, context, ipv6_parse, out);
}

static enum status eval_is_mapped(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice bytes = in.args[0].text;
    *out = value_of_int(bytes.size == IPV6_BYTES && is_mapped(bytes.data));
    return STATUS_OK;
}

static enum status eval_is_compatible(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice bytes = in.args[0].text;
    *out = value_of_int(bytes.size == IPV6_BYTES && is_compatible(bytes.data));
    return STATUS_OK;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("INET6_ATON", 1, 1, "s", NULLABLE, resolve_aton6, eval_aton6),
    PURE_FUNCTION("INET6_NTOA", 1, 1, "b", NULLABLE, resolve_ntoa6, eval_ntoa6),
    PURE_FUNCTION("INET_ATON", 1, 1, "s", NULLABLE, resolve_aton, eval_aton),
    PURE_FUNCTION("INET_NTOA", 1, 1, "i", NULLABLE, resolve_ntoa, eval_ntoa),
    PURE_FUNCTION("IS_IPV4", 1, 1, "s", FUNCTION_IS_BOOLEAN, resolve_is, eval_is_ipv4),
    PURE_FUNCTION("IS_IPV4_COMPAT", 1, 1, "b", FUNCTION_IS_BOOLEAN, resolve_is, eval_is_compatible),
    PURE_FUNCTION("IS_IPV4_MAPPED", 1, 1, "b", FUNCTION_IS_BOOLEAN, resolve_is, eval_is_mapped),
    PURE_FUNCTION("IS_IPV6", 1, 1, "s", FUNCTION_IS_BOOLEAN, resolve_is, eval_is_ipv6),
};
const struct function_list function_networks = {functions, ARRAY_COUNT(functions)};
