/* json_print.c: printing of JSON documents, in normalised or pretty form.
 *
 * A writer's error status is sticky. Once the text is too long, the document is too deep or the
 * fiber is cancelled, no further value is written. The caller checks the status at the end.
 */
#include "base/text.h"
#include "base/yielding_copy.h"
#include "row/json/json_lazy.h"

#define YIELD_BYTES ((size_t)16384)

static const char *escape_of(uint8_t byte) {
    switch (byte) {
    case '"': return "\\\"";
    case '\\': return "\\\\";
    case '\b': return "\\b";
    case '\f': return "\\f";
    case '\n': return "\\n";
    case '\r': return "\\r";
    case '\t': return "\\t";
    default: return NULL;
    }
}

/* Appends a string's content with JSON escapes, but without the quotes. */
static void print_escaped(struct slice text, struct buffer *out) {
    size_t plain = 0; /* the start of the current run that needs no escape */
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
        buffer_append(out, slice_of(text.data + plain, i - plain));
        plain = i + 1;
        const char *escape = escape_of(byte);
        if (escape != NULL) {
            buffer_append_text(out, escape);
        } else {
            buffer_printf(out, "\\u%04x", byte);
        }
    }
    buffer_append(out, slice_part(text, plain, text.size));
}

void json_print_string(struct slice text, struct buffer *out) {
    buffer_append_byte(out, '"');
    print_escaped(text, out);
    buffer_append_byte(out, '"');
}

size_t json_double_text(char *out, double d) {
    size_t size = text_format_double(out, d);
    bool looks_whole = memchr(out, '.', size) == NULL && memchr(out, 'e', size) == NULL;
    if (looks_whole) {
        memcpy(out + size, ".0", 2);
        size += 2;
    }
    return size;
}

/* ---- the writer ---- */

/* Enforces the size limit and yields after every YIELD_BYTES of output. Returns false once the
 * writer has failed. */
static bool writer_may_continue(struct json_writer *writer) {
    size_t size = writer->text->size;
    if (writer->status == STATUS_OK && size > writer->bytes_max) writer->status = STATUS_TOO_LARGE;
    bool is_due = writer->waiter != NULL && size - writer->yielded_at >= YIELD_BYTES;
    if (writer->status != STATUS_OK || !is_due) return writer->status == STATUS_OK;
    writer->yielded_at = size;
    yielding_reserve(writer->waiter, writer->text, 2 * YIELD_BYTES); /* An append cannot yield. */
    if (waiter_wait(writer->waiter, WAIT_YIELD) == WAIT_WOKEN) return true;
    writer->status = STATUS_CANCELLED;
    return false;
}

/* Writes a quoted string in pieces, so that the fiber can yield during a long one. */
static void write_string(struct json_writer *writer, struct slice text) {
    buffer_append_byte(writer->text, '"');
    for (size_t at = 0; at < text.size && writer_may_continue(writer); at += YIELD_BYTES) {
        print_escaped(slice_part(text, at, YIELD_BYTES), writer->text);
    }
    buffer_append_byte(writer->text, '"');
}

/* Starts a new indented line in the pretty layout. It does nothing in the normalised layout. */
static void begin_line(struct json_writer *writer) {
    if (writer->layout == JSON_NORMAL) return;
    buffer_append_byte(writer->text, '\n');
    for (uint32_t i = 0; i < writer->depth; i++) {
        buffer_append(writer->text, SLICE_LITERAL("  "));
    }
}

static void write_items(struct json_writer *writer, const struct json *json) {
    bool is_object = json->kind == JSON_OBJECT;
    if (writer->depth == JSON_DEPTH_MAX) {
        writer->status = STATUS_INVALID;
        return;
    }
    struct slice comma = writer->layout == JSON_NORMAL ? SLICE_LITERAL(", ") : SLICE_LITERAL(",");
    buffer_append_byte(writer->text, is_object ? '{' : '[');
    writer->depth++;
    for (uint32_t i = 0; i < json->count && writer->status == STATUS_OK; i++) {
        if (i > 0) buffer_append(writer->text, comma);
        begin_line(writer);
        if (is_object) {
            write_string(writer, json->items[i].key);
            buffer_append(writer->text, SLICE_LITERAL(": "));
        }
        json_write(&json->items[i], writer);
    }
    writer->depth--;
    if (json->count > 0) begin_line(writer);
    buffer_append_byte(writer->text, is_object ? '}' : ']');
}

static void write_lazy(struct json_writer *writer, const struct json *lazy) {
    const struct json_parts parts = json_lazy_parts(lazy);
    CHECK(writer->layout == JSON_NORMAL);
    /* Only a value that lies deeper than in its source can exceed the limit, with two brackets for
     * each level. */
    const uint32_t levels = JSON_DEPTH_MAX - writer->depth;
    if (lazy->kind >= JSON_ARRAY && writer->depth > lazy->depth && parts.text.size > 2 * levels &&
        json_lazy_depth(lazy) > levels) {
        writer->status = STATUS_INVALID;
        return;
    }
    if (writer->tags != NULL)
        json_tags_add_all(writer->tags, writer->text->size - lazy->lazy.from, parts.tags);
    yielding_append(writer->waiter, writer->text, parts.text);
}

static enum json_tag tag_of(const struct json *json) {
    switch ((enum json_kind)json->kind) {
    case JSON_INT: return json->i >= JSON_UINT_TEXT_MIN ? JSON_TAG_SIGNED : JSON_TAG_NONE;
    case JSON_UINT: return json->u < JSON_UINT_TEXT_MIN ? JSON_TAG_UNSIGNED : JSON_TAG_NONE;
    case JSON_DECIMAL: return JSON_TAG_DECIMAL;
    case JSON_DATE: return JSON_TAG_DATE;
    case JSON_TIME: return JSON_TAG_TIME;
    case JSON_DATETIME: return JSON_TAG_DATETIME;
    case JSON_TIMESTAMP: return JSON_TAG_TIMESTAMP;
    case JSON_OPAQUE: return JSON_TAG_OPAQUE;
    default: return JSON_TAG_NONE;
    }
}

void json_write(const struct json *json, struct json_writer *writer) {
    char digits[TEXT_DOUBLE_BYTES_MAX];
    static_assert(TEXT_U64_BYTES_MAX <= TEXT_DOUBLE_BYTES_MAX,
                  "the buffer for a double also holds an integer");
    struct slice text = SLICE_EMPTY;
    if (!writer_may_continue(writer)) return;
    if (json->is_lazy) {
        write_lazy(writer, json);
        return;
    }
    enum json_tag tag = writer->tags != NULL ? tag_of(json) : JSON_TAG_NONE;
    if (tag != JSON_TAG_NONE) json_tags_add(writer->tags, writer->text->size, tag);
    switch ((enum json_kind)json->kind) {
    case JSON_NULL: text = SLICE_LITERAL("null"); break;
    case JSON_FALSE: text = SLICE_LITERAL("false"); break;
    case JSON_TRUE: text = SLICE_LITERAL("true"); break;
    case JSON_INT: text = slice_of(digits, text_format_i64(digits, json->i)); break;
    case JSON_UINT: text = slice_of(digits, text_format_u64(digits, json->u)); break;
    case JSON_DOUBLE: text = slice_of(digits, json_double_text(digits, json->d)); break;
    case JSON_DECIMAL: text = json->text; break;
    case JSON_STRING:
    case JSON_DATE:
    case JSON_TIME:
    case JSON_DATETIME:
    case JSON_TIMESTAMP:
    case JSON_OPAQUE: write_string(writer, json->text); return;
    case JSON_ARRAY:
    case JSON_OBJECT: write_items(writer, json); return;
    }
    buffer_append(writer->text, text);
}

struct value json_value(const struct json *json, struct arena *arena) {
    if (json->is_lazy) {
        const struct json_parts parts = json_lazy_parts(json);
        const size_t size = parts.text.size + json_tags_sealed_size(parts.tags);
        /* The root's tags follow its text. */
        if (parts.tags.size == 0 || json->depth == 0)
            return json_value_of_text(slice_of(parts.text.data, size));
    }
    struct buffer text = buffer_of(arena), tags = buffer_of(arena);
    struct json_writer writer = {.text = &text, .tags = &tags, .bytes_max = SIZE_MAX};
    json_write(json, &writer);
    json_tags_seal(&text, buffer_slice(&tags));
    return json_value_of_text(buffer_slice(&text));
}
