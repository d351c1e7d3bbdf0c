/* monitoring.c: functions for monitoring and administration tools, such as FORMAT_BYTES. */
#include <math.h>

#include <unicode/uversion.h>

#include "row/type/convert.h"
#include "sql/common/redact.h"
#include "sql/function/private.h"
#include "sql/parse/parse.h"
#include "sql/parse/statement_digest.h"

/* ---- human-readable sizes and durations ---- */

struct unit {
    double size;
    const char *name;
};

static enum status resolve_shown(struct function_call *call) {
    function_type_ascii(call, 17);
    return STATUS_OK;
}

/* As in MySQL, the result is utf8mb3. A column of a sys view can thus be compared with a literal of
 * any utf8mb4 collation, whereas two collations of utf8mb4 would conflict. */
static enum status resolve_formatted(struct function_call *call) {
    function_set_text(call, 17, COLLATION_UTF8MB3_GENERAL_CI, COERCE_LITERAL);
    return STATUS_OK;
}

/* Formats the argument in the largest of `units` that does not exceed it. Values in the smallest
 * unit are printed without decimals. */
static enum status show(const struct expr *expr, struct eval_context *context,
                        const struct unit *units, uint32_t count, struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "d", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    double number = in.args[0].d, size = fabs(number);
    uint32_t unit = count - 1;
    while (unit > 0 && size < units[unit].size) unit--;
    const char *text = unit == 0 ? arena_printf(context->arena, "%4.0f %s", number, units[0].name)
                                 : arena_printf(context->arena, "%.2f %s",
                                                number / units[unit].size, units[unit].name);
    *out = function_text_result(expr, slice_of_text(text));
    return STATUS_OK;
}

static enum status eval_format_bytes(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    static const struct unit units[] = {{1, "bytes"},    {0x1p10, "KiB"}, {0x1p20, "MiB"},
                                        {0x1p30, "GiB"}, {0x1p40, "TiB"}, {0x1p50, "PiB"},
                                        {0x1p60, "EiB"}};
    return show(expr, context, units, ARRAY_COUNT(units), out);
}

static enum status eval_format_pico_time(const struct expr *expr, struct eval_context *context,
                                         struct value *out) {
    static const struct unit units[] = {{1, "ps"},      {1e3, "ns"},    {1e6, "us"},
                                        {1e9, "ms"},    {1e12, "s"},    {60e12, "min"},
                                        {3600e12, "h"}, {86400e12, "d"}};
    return show(expr, context, units, ARRAY_COUNT(units), out);
}

/* ---- the functions of the sys schema ---- */

#define STATEMENT_CHARS_DEFAULT 64

/* Evaluates sys.format_time, which has weeks and prints minutes as "m". */
static enum status eval_format_time(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    static const struct unit units[] = {{1, "ps"},      {1e3, "ns"},     {1e6, "us"},
                                        {1e9, "ms"},    {1e12, "s"},     {60e12, "m"},
                                        {3600e12, "h"}, {86400e12, "d"}, {604800e12, "w"}};
    enum status status = show(expr, context, units, ARRAY_COUNT(units), out);
    if (status != STATUS_OK || value_is_null(out)) return status;
    struct slice text = value_slice(out);
    while (text.data[0] == ' ') text = slice_part(text, 1, text.size);
    *out = function_text_result(expr, text);
    return STATUS_OK;
}

static enum status resolve_utf8_text(struct function_call *call) {
    struct expr **arg = &call->expr->args[0];
    *arg = coerce_text(call->arena, *arg, COLLATION_DEFAULT);
    function_set_text(call, (uint64_t)coerce_text_length(*arg) * 2 + 5, COLLATION_DEFAULT,
                      COERCE_IMPLICIT);
    return STATUS_OK;
}

/* Appends the text, with `replacement` in the place of each byte `found`. */
static void append_replaced(struct buffer *out, struct slice text, uint8_t found,
                            struct slice replacement, struct eval_context *context) {
    for (size_t i = 0; i < text.size; i++) {
        buffer_append(out, text.data[i] == found ? replacement : slice_part(text, i, 1));
        waiter_count(context->waiter, 1);
    }
}

static size_t statement_chars_max(struct eval_context *context) {
    struct value value;
    bool is_set =
        context->get_variable != NULL &&
        context->get_variable(context->session, SLICE_LITERAL("sys.statement_truncate_len"),
                              &value) == STATUS_OK &&
        !value_is_null(&value) && operand_to_int_quiet(&value) != 0;
    return is_set ? (size_t)MAX(operand_to_int_quiet(&value), INT64_C(4)) : STATEMENT_CHARS_DEFAULT;
}

/* Evaluates sys.format_statement. It makes one line, and omits the middle of a long statement. */
static enum status eval_format_statement(const struct expr *expr, struct eval_context *context,
                                         struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    const struct slice text = in.args[0].text;
    const size_t chars = function_length(context, CHARSET_UTF8MB4, text);
    const size_t chars_max = statement_chars_max(context), kept = (chars_max + 1) / 2 - 2;
    size_t head_end = text.size, tail = text.size;
    if (chars > chars_max) {
        head_end = function_offset(context, CHARSET_UTF8MB4, text, kept);
        tail = function_offset(context, CHARSET_UTF8MB4, text, chars - kept);
    }
    if (!function_fits_packet(expr, context, head_end + text.size - tail)) return STATUS_OK;
    struct buffer line = buffer_of(context->arena);
    append_replaced(&line, slice_part(text, 0, head_end), '\n', SLICE_LITERAL(" "), context);
    if (chars > chars_max) buffer_append(&line, SLICE_LITERAL(" ... "));
    append_replaced(&line, slice_part(text, tail, text.size), '\n', SLICE_LITERAL(" "), context);
    *out = function_text_result(expr, buffer_slice(&line));
    return STATUS_OK;
}

static enum status eval_quote_identifier(const struct expr *expr, struct eval_context *context,
                                         struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    if (!function_fits_packet(expr, context, 2 * (uint64_t)in.args[0].text.size)) return STATUS_OK;
    struct buffer quoted = buffer_of(context->arena);
    buffer_append_byte(&quoted, '`');
    append_replaced(&quoted, in.args[0].text, '`', SLICE_LITERAL("``"), context);
    buffer_append_byte(&quoted, '`');
    *out = function_text_result(expr, buffer_slice(&quoted));
    return STATUS_OK;
}

/* ---- digests of statements ---- */

/* Like MySQL, this quotes the parser's message only for a literal. Another argument may come from
 * a view, whose reader must not see it. */
static enum status refuse_statement(const struct expr *expr, struct eval_context *context,
                                    const char *message) {
    if (expr->args[0]->kind != EXPR_CONSTANT && expr->args[0]->kind != EXPR_PARAMETER)
        return diagnostics_error(context->diagnostics, ER_UNDISCLOSED_PARSE_ERROR_IN_DIGEST_FN);
    const struct slice shown = redact_passwords(slice_of_text(message), context->arena);
    return diagnostics_error(context->diagnostics, ER_PARSE_ERROR_IN_DIGEST_FN,
                             arena_text(context->arena, shown));
}

static enum status resolve_digest_text(struct function_call *call) {
    enum status status = coerce_texts(call, 0, 1);
    function_set_text(call, UINT16_MAX, COLLATION_UTF8MB4_GENERAL_CI, COERCE_LITERAL);
    return status;
}

static enum status eval_digest_text(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct parse_input input = {.text = in.args[0].text,
                                .mode = context->facts->parse_mode | PARSE_NO_PARAMETERS,
                                .waiter = context->waiter};
    const uint8_t charset = function_charset(expr->args[0]);
    const struct charset_work work = {context->arena, context->waiter};
    if (charset != CHARSET_BINARY && !charset_is_part_of_utf8mb4(charset) &&
        charset_convert_yielding(charset, CHARSET_UTF8MB4, input.text, work, &input.text) !=
            STATUS_OK)
        return diagnostics_error(context->diagnostics, ER_UNDISCLOSED_PARSE_ERROR_IN_DIGEST_FN);
    struct parse_result parsed;
    status = parse_single_statement(context->arena, &input, &parsed);
    if (status == STATUS_CANCELLED) return diagnostics_status(context->diagnostics, status);
    if (status != STATUS_OK) return refuse_statement(expr, context, parsed.error.text);
    *out = function_text_result(
        expr, statement_digest_text(parsed.statement, input.mode, context->waiter, context->arena));
    return STATUS_OK;
}

static enum status resolve_digest(struct function_call *call) {
    enum status status = coerce_texts(call, 0, 1);
    function_type_ascii(call, STATEMENT_DIGEST_HASH_CHARS);
    return status;
}

static enum status eval_digest(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    enum status status = eval_digest_text(expr, context, out);
    if (status != STATUS_OK || value_is_null(out)) return status;
    char *hash = arena_alloc(context->arena, STATEMENT_DIGEST_HASH_CHARS);
    statement_digest_hash(value_slice(out), hash);
    *out = function_text_result(expr, slice_of(hash, STATEMENT_DIGEST_HASH_CHARS));
    return STATUS_OK;
}

/* ---- others ---- */

static enum status eval_icu_version(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    UVersionInfo version;
    u_getVersion(version);
    const char *text = arena_printf(context->arena, "%u.%u", version[0], version[1]);
    *out = function_text_result(expr, slice_of_text(text));
    return STATUS_OK;
}

/* Resolves LOAD_FILE, which always returns NULL. Clients may not read the server's files, as in
 * MySQL with secure_file_priv set to NULL. */
static enum status resolve_load_file(struct function_call *call) {
    function_type_bytes(call, UINT32_MAX);
    return STATUS_OK;
}
static enum status eval_load_file(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    *out = value_null();
    return status;
}

static enum status resolve_attribute(struct function_call *call) {
    call->expr->args[0] = coerce_text(call->arena, call->expr->args[0], COLLATION_DEFAULT);
    function_set_text(call, UINT32_MAX, COLLATION_DEFAULT, COERCE_IMPLICIT);
    return STATUS_OK;
}

/* Evaluates MYSQL_QUERY_ATTRIBUTE_STRING. An attribute that is no valid text gives NULL. */
static enum status eval_attribute(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null || context->facts->query_attribute == NULL) return status;
    struct value value =
        context->facts->query_attribute(context->session, in.args[0].text, context->arena);
    if (value.kind == VALUE_TIME || value.kind == VALUE_DATETIME) value.scale = FSP_MAX;
    const struct convert_options options = {.waiter = context->waiter};
    if (value_is_null(&value) ||
        value_convert(&value, &expr->type, &options, context->arena, out) != STATUS_OK)
        *out = value_null();
    return STATUS_OK;
}

/* Evaluates PS_CURRENT_THREAD_ID. Tessera reports the connection id as the thread id. */
static enum status eval_current_thread(const struct expr *expr, struct eval_context *context,
                                       struct value *out) {
    (void)expr;
    *out = value_of_uint(context->facts->connection_id);
    return STATUS_OK;
}

/* Evaluates PS_THREAD_ID, which gives `of_null` for NULL. The session looks the connection up. */
static enum status find_thread(const struct expr *expr, struct eval_context *context,
                               struct value of_null, struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "i", &in, out);
    if (status != STATUS_OK) return status;
    *out = of_null;
    if (in.is_null) return STATUS_OK;
    if (context->wait_call == NULL)
        return diagnostics_unsupported(context->diagnostics, "PS_THREAD_ID in this clause");
    const struct value id = value_of_uint((uint64_t)in.args[0].i);
    return context->wait_call(context->session, &(struct waiting_call){expr->function, &id, 1},
                              out);
}

static enum status eval_thread(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    return find_thread(expr, context, value_null(), out);
}

/* Evaluates sys.ps_thread_id, for which NULL means the caller's connection. */
static enum status eval_thread_or_own(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    return find_thread(expr, context, value_of_int((int64_t)context->facts->connection_id), out);
}

/* Evaluates VALIDATE_PASSWORD_STRENGTH. It returns 0, as MySQL does without the validate_password
 * component. */
static enum status eval_password_strength(const struct expr *expr, struct eval_context *context,
                                          struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status == STATUS_OK && !in.is_null) *out = value_of_int(0);
    return status;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("FORMAT_BYTES", 1, 1, "f", NULLABLE, resolve_formatted, eval_format_bytes),
    PURE_FUNCTION("FORMAT_PICO_TIME", 1, 1, "f", NULLABLE, resolve_formatted,
                  eval_format_pico_time),
    PURE_FUNCTION("ICU_VERSION", 0, 0, "", FUNCTION_NEVER_NULL, resolve_shown, eval_icu_version),
    SCALAR_FUNCTION("LOAD_FILE", 1, 1, "s", NULLABLE | FUNCTION_READS_SESSION, resolve_load_file,
                    eval_load_file),
    SCALAR_FUNCTION("MYSQL_QUERY_ATTRIBUTE_STRING", 1, 1, "s",
                    NULLABLE | FUNCTION_NOT_DETERMINISTIC | FUNCTION_WAITS, resolve_attribute,
                    eval_attribute),
    SCALAR_FUNCTION("PS_CURRENT_THREAD_ID", 0, 0, "",
                    FUNCTION_NEVER_NULL | FUNCTION_READS_SESSION | FUNCTION_IN_DEFAULT,
                    function_resolve_int, eval_current_thread),
    SCALAR_FUNCTION("PS_THREAD_ID", 1, 1, "i", NULLABLE | FUNCTION_WAITS, function_resolve_int,
                    eval_thread, .id = BUILTIN_PS_THREAD_ID),
    SCALAR_FUNCTION("STATEMENT_DIGEST", 1, 1, "s",
                    NULLABLE | FUNCTION_READS_SESSION | FUNCTION_IN_DEFAULT, resolve_digest,
                    eval_digest),
    SCALAR_FUNCTION("STATEMENT_DIGEST_TEXT", 1, 1, "s",
                    NULLABLE | FUNCTION_READS_SESSION | FUNCTION_IN_DEFAULT, resolve_digest_text,
                    eval_digest_text),
    PURE_FUNCTION("SYS.FORMAT_BYTES", 1, 1, "s", NULLABLE, resolve_shown, eval_format_bytes),
    SCALAR_FUNCTION("SYS.FORMAT_STATEMENT", 1, 1, "s",
                    NULLABLE | FUNCTION_READS_SESSION | FUNCTION_IN_DEFAULT, resolve_utf8_text,
                    eval_format_statement),
    PURE_FUNCTION("SYS.FORMAT_TIME", 1, 1, "s", NULLABLE, resolve_shown, eval_format_time),
    SCALAR_FUNCTION("SYS.PS_THREAD_ID", 1, 1, "s",
                    NULLABLE | FUNCTION_WAITS | FUNCTION_READS_SESSION, function_resolve_int,
                    eval_thread_or_own, .id = BUILTIN_PS_THREAD_ID),
    PURE_FUNCTION("SYS.QUOTE_IDENTIFIER", 1, 1, "s", NULLABLE, resolve_utf8_text,
                  eval_quote_identifier),
    PURE_FUNCTION("VALIDATE_PASSWORD_STRENGTH", 1, 1, "s", NULLABLE, function_resolve_int,
                  eval_password_strength),
};
const struct function_list function_monitoring = {functions, ARRAY_COUNT(functions)};
