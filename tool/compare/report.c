/* report.c: the text of values and of the verdict. */
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/utf8.h"
#include "io/log.h"
#include "row/json/json_tags.h"
#include "tool/compare/private.h"

enum { SHOWN_TEXT_BYTES_MAX = 100, SHOWN_TAGS_MAX = 2 };

void report_line(const char *text) {
    for (struct slice rest = slice_of_text(text); rest.size > 0;) {
        const size_t valid_size = utf8_valid_size(rest);
        for (size_t i = 0; i <= valid_size && i < rest.size; i++) {
            const uint8_t byte = rest.data[i];
            printf(i == valid_size || byte < ' ' || byte == 0x7f ? "\\x%02x" : "%c", byte);
        }
        rest = slice_part(rest, MIN(valid_size + 1, rest.size), SIZE_MAX);
    }
    putchar('\n');
}

/* A long string is shown by its beginning, its size and its hash. */
static void put_string(struct buffer *out, struct slice bytes, uint16_t collation) {
    struct slice shown = slice_part(bytes, 0, SHOWN_TEXT_BYTES_MAX);
    if (collation == COLLATION_BINARY || strlen(arena_text(out->arena, shown)) < shown.size) {
        shown = slice_part(bytes, 0, SHOWN_TEXT_BYTES_MAX / 2);
        sql_put_bytes(out, shown);
    } else {
        buffer_printf(out, "'%s'", arena_text(out->arena, shown));
    }
    if (shown.size < bytes.size)
        buffer_printf(out, ".. (%zu bytes, hash %08x)", bytes.size, (uint32_t)hash_bytes(bytes));
}

static void put_json(struct buffer *out, struct slice stored) {
    static const char *const names[] = {"",     "SIGNED",   "UNSIGNED",  "DECIMAL", "DATE",
                                        "TIME", "DATETIME", "TIMESTAMP", "OPAQUE"};
    struct json_parts parts = json_tags_split(stored);
    put_string(out, parts.text, COLLATION_DEFAULT);
    for (size_t at = 0, count = 0; at < parts.text.size && count < SHOWN_TAGS_MAX; at++) {
        const enum json_tag tag = json_tags_take(&parts.tags, at);
        if (tag == JSON_TAG_NONE || tag >= ARRAY_COUNT(names)) continue;
        buffer_printf(out, "%s %s at %zu", count++ == 0 ? " with" : ",", names[tag], at);
    }
    if (parts.tags.size > 0) buffer_printf(out, ".. (hash %08x)", (uint32_t)hash_bytes(parts.tags));
}

static void put_members(struct buffer *out, const struct value *value,
                        const struct column_type *type) {
    struct buffer names = buffer_of(out->arena);
    for (uint32_t i = 0; i < type->member_count; i++) {
        if (value->kind == VALUE_ENUM ? value->u != i + 1 : i >= 64 || (value->u >> i & 1) == 0)
            continue;
        if (names.size > 0) buffer_append_byte(&names, ',');
        buffer_append(&names, type->members[i]);
    }
    put_string(out, buffer_slice(&names), type->collation);
    buffer_printf(out, " (%" PRIu64 ")", value->u);
}

const char *report_value(const struct value *value, const struct column_type *type,
                         struct arena *arena) {
    struct buffer text = buffer_of(arena);
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (value->kind == VALUE_STRING)
        put_string(&text, column_text_to_utf8(type->collation, value_slice(value), arena),
                   type->collation);
    else if (value->kind == VALUE_JSON)
        put_json(&text, value_slice(value));
    else if (value->kind == VALUE_ENUM || value->kind == VALUE_SET)
        put_members(&text, value, type);
    else if (value->kind == VALUE_BIT)
        buffer_printf(&text, "0x%" PRIx64, value->u);
    else if (value->kind == VALUE_FLOAT)
        buffer_printf(&text, "%.9g", value->d); /* Nine digits identify any float. */
    else if (value->kind == VALUE_DOUBLE)
        buffer_append(&text, slice_of(memory, double_to_text(value->d, SCALE_NOT_FIXED, memory)));
    else
        value_print(value, &text);
    return arena_text(arena, buffer_slice(&text));
}

enum compare_outcome report_verdict(const struct findings *findings, struct arena *arena) {
    uint32_t table_count = 0;
    for (uint32_t i = 0; i < findings->pair_count; i++) {
        const struct table_pair *pair = &findings->pairs[i];
        if (pair->different_count == 0) continue;
        table_count++;
        report_line(arena_printf(arena, "table %s differs in %s%" PRIu64 " row%s", pair->title,
                                 pair->has_more ? "at least " : "", pair->different_count,
                                 pair->different_count == 1 ? "" : "s"));
    }
    const bool differs = table_count + findings->definition_count > 0;
    if (differs)
        printf("Different: the rows of %u of %u tables, and %u definition%s.\n", table_count,
               findings->pair_count, findings->definition_count,
               findings->definition_count == 1 ? "" : "s");
    if (!findings->is_complete) {
        log_error("the comparison is incomplete; see above.");
        return COMPARE_FAILED;
    }
    if (!differs) printf("All %u tables are equal.\n", findings->pair_count);
    return differs ? COMPARE_DIFFERENT : COMPARE_EQUAL;
}
