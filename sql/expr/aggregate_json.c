/* aggregate_json.c: the aggregates JSON_ARRAYAGG and JSON_OBJECTAGG.
 *
 * The values arrive as normalized JSON text, because sql/function/aggregates.c casts them. An array
 * is therefore built by concatenating their texts in row order. The members of an object are kept
 * in a hash table by name, where a later value replaces an earlier one. They are sorted into the
 * normalized order when the result is read.
 */
#include "sql/expr/aggregate_private.h"
#include "sql/expr/function_read.h"

#include "base/wait.h"
#include "base/yielding_copy.h"
#include "sql/expr/json/args.h"

static struct json_assembly assembly_of(struct arena *arena) {
    return (struct json_assembly){buffer_of(arena), buffer_of(arena)};
}

static void assembly_add(struct json_assembly *assembly, const struct value *item,
                         struct waiter *waiter) {
    struct json_parts parts = {.text = SLICE_LITERAL("null")};
    if (!value_is_null(item)) parts = json_tags_split(value_slice(item));
    json_tags_add_all(&assembly->tags, assembly->text.size, parts.tags);
    yielding_append(waiter, &assembly->text, parts.text);
}

/* Fails if the document exceeds max_allowed_packet, because it could not be sent. */
static enum status check_size(struct eval_context *context, uint64_t size) {
    bool fits = size <= MIN(context->packet_bytes_max, (uint64_t)UINT32_MAX);
    return fits ? STATUS_OK : json_report_too_large(context);
}

/* ---- arrays ---- */

void aggregate_json_add_item(struct aggregate_state *state, const struct value *item) {
    if (state->array == NULL) {
        state->array = arena_new(state->arena, struct json_assembly);
        *state->array = assembly_of(state->arena);
    }
    struct buffer *text = &state->array->text;
    buffer_append(text, text->size == 0 ? SLICE_LITERAL("[") : SLICE_LITERAL(", "));
    assembly_add(state->array, item, state->waiter);
}

enum status aggregate_json_array(struct aggregate_state *state, struct eval_context *context,
                                 struct value *out) {
    *out = value_null();
    if (state->array == NULL) return STATUS_OK;
    struct buffer *text = &state->array->text;
    size_t open_size = text->size;
    buffer_append_byte(text, ']');
    enum status status =
        json_set_sealed_result(text, buffer_slice(&state->array->tags), context, out);
    text->size = open_size; /* Remove the ']' again, since a window may add more items. */
    return status;
}

/* ---- objects ---- */

enum status aggregate_json_key(struct eval_context *context, struct value *key) {
    struct slice name = SLICE_EMPTY;
    enum status status = json_key_of(context, key, &name);
    *key = value_of_binary(name); /* 'a' and 'a ' are different names. */
    return status;
}

void aggregate_json_add_member(struct aggregate_state *state, const struct value *member) {
    static const uint16_t collation = COLLATION_BINARY;
    if (state->entries == NULL) {
        state->entries = arena_new(state->arena, struct value_table);
        value_table_open(state->entries, state->arena, &collation, 1, sizeof(struct buffer));
        value_table_set_waiter(state->entries, state->waiter);
    }
    uint64_t hash = value_table_hash(state->entries, member);
    uint32_t row = value_table_find(state->entries, hash, member);
    if (row == ROW_NONE) {
        value_table_add(state->entries, hash, member, 2);
        return;
    }
    /* The replacements of a member share one buffer, so that memory does not grow with the rows. */
    struct buffer *bytes = value_table_note(state->entries, row);
    struct value *value = &state->entries->rows[row][1];
    *value = member[1];
    if (value_is_null(value)) return;
    bytes->arena = state->arena;
    bytes->size = 0;
    yielding_append(state->waiter, bytes, value_slice(value));
    value->bytes = bytes->data;
}

static int member_order(const void *a, const void *b, void *of) {
    (void)of;
    return json_key_compare(value_slice(a), value_slice(b));
}

#define MEMBER_WORK 64 /* WAIT-7 */

static enum status member_print(const struct value *member, struct eval_context *context,
                                struct json_assembly *object) {
    struct buffer *text = &object->text;
    const struct json name = {.kind = JSON_STRING, .text = value_slice(&member[0])};
    struct json_writer writer = {
        .text = text, .bytes_max = SIZE_MAX, .waiter = context->waiter, .yielded_at = text->size};
    yielding_reserve(context->waiter, text, name.text.size + member[1].size);
    json_write(&name, &writer);
    if (writer.status != STATUS_OK) return diagnostics_status(context->diagnostics, writer.status);
    buffer_append(text, SLICE_LITERAL(": "));
    assembly_add(object, &member[1], context->waiter);
    waiter_count(context->waiter, name.text.size + member[1].size);
    return check_size(context, (uint64_t)text->size + 1);
}

enum status aggregate_json_object(struct aggregate_state *state, struct eval_context *context,
                                  struct value *out) {
    *out = value_null();
    if (state->entries == NULL) return STATUS_OK;
    struct yielding_sort sort = {.compare = member_order};
    enum status status = aggregate_entries(state, &sort, context);
    struct json_assembly object = assembly_of(context->arena);
    for (uint32_t i = 0; i < state->entries->count && status == STATUS_OK; i++) {
        status = function_count(context, MEMBER_WORK);
        if (status != STATUS_OK) return status;
        buffer_append(&object.text, i == 0 ? SLICE_LITERAL("{") : SLICE_LITERAL(", "));
        status = member_print(sort.items[i], context, &object);
    }
    if (status != STATUS_OK) return status;
    buffer_append_byte(&object.text, '}');
    return json_set_sealed_result(&object.text, buffer_slice(&object.tags), context, out);
}
