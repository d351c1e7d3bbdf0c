/* user_variable.c: @x of a session: set by SET, := and SELECT .. INTO, read by any statement.
 *
 * Names compare without regard to ASCII case. A variable has the type of its last value; an unset
 * one is NULL. All of a session hold a limited number of bytes together, as its statements do.
 */
#include "sql/session/user_variable.h"

#include "base/slice_map.h"
#include "row/json_tags.h"
#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/session/session.h"

#define USER_VARIABLE_NAME_MAX 64

struct user_variable {
    struct slice name; /* lower case */
    struct kept_value kept;
};

struct user_variables {
    struct slice_map by_name; /* struct user_variable */
};

void user_variables_open(struct session *session) {
    session->user_variables = arena_new(&session->state_arena, struct user_variables);
    slice_map_open(&session->user_variables->by_name, session->server->source,
                   random_u64(&session->server->random));
}

void user_variables_close(struct session *session) {
    slice_map_close(&session->user_variables->by_name);
}

static struct slice lower(struct slice name, uint8_t *memory) {
    size_t size = MIN(name.size, (size_t)USER_VARIABLE_NAME_MAX * 4);
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = name.data[i];
        memory[i] = byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + 32) : byte;
    }
    return slice_of(memory, size);
}

static struct user_variable *variable_of(const struct session *session, struct slice name) {
    uint8_t memory[USER_VARIABLE_NAME_MAX * 4];
    return slice_map_find(&session->user_variables->by_name, lower(name, memory));
}

enum status user_variable_get(void *context, struct slice name, struct value *out) {
    const struct user_variable *variable = variable_of(context, name);
    *out = variable != NULL ? variable->kept.value : value_null();
    return STATUS_OK;
}

/* Kinds that only a column's type can print are kept as what the variable's type says (type_of). */
static struct value plain_value(const struct value *value, struct arena *arena) {
    switch ((enum value_kind)value->kind) {
    case VALUE_YEAR:
    case VALUE_BIT:
    case VALUE_ENUM:
    case VALUE_SET: return value_of_uint(value->u);
    case VALUE_FLOAT: return value_of_double(value->d);
    case VALUE_JSON:
        return value_of_string(json_tags_split(value_slice(value)).text, COLLATION_DEFAULT);
    case VALUE_DATE:
    case VALUE_TIME:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP: {
        uint8_t memory[VALUE_TEXT_BYTES_MAX];
        return value_of_string(arena_copy(arena, value_text(value, memory)), COLLATION_DEFAULT);
    }
    default: return *value;
    }
}

static bool has_room(struct session *session, const struct user_variable *variable,
                     const struct value *value) {
    bool has_bytes = value->kind == VALUE_STRING;
    size_t capacity = variable == NULL ? 0 : variable->kept.capacity;
    if (!has_bytes || value->size <= capacity) return true;
    return arena_has_room(&session->state_arena, 2 * (size_t)value->size); /* kept_value_set */
}

enum status user_variable_set(void *context, struct slice name, const struct value *value) {
    struct session *session = context;
    if (charset_length(CHARSET_UTF8MB4, name) > USER_VARIABLE_NAME_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_ILLEGAL_USER_VAR,
                                 arena_text(session->frame->arena, name));
    session_note_side_effect(session);
    struct value plain = plain_value(value, session->frame->arena);
    struct user_variable *variable = variable_of(session, name);
    if (!has_room(session, variable, &plain))
        return diagnostics_error(session->frame->diagnostics, ER_CAPACITY_EXCEEDED,
                                 (long long)SESSION_STATE_BYTES_MAX, "user variables",
                                 "The variable keeps its value.");
    if (variable == NULL) {
        uint8_t memory[USER_VARIABLE_NAME_MAX * 4];
        variable = arena_new(&session->state_arena, struct user_variable);
        variable->name = arena_copy(&session->state_arena, lower(name, memory));
        void *before = slice_map_put(&session->user_variables->by_name, variable->name, variable);
        CHECK(before == NULL);
    }
    kept_value_set(&variable->kept, &session->state_arena, &plain);
    return STATUS_OK;
}

static struct column_type type_of(const struct value *value) {
    switch ((enum value_kind)value->kind) {
    case VALUE_INT: return column_type_bigint(0);
    case VALUE_UINT: return column_type_bigint(COLUMN_UNSIGNED);
    case VALUE_DOUBLE: return column_type_double();
    case VALUE_DECIMAL: return column_type_decimal(DECIMAL_PRECISION_MAX, DECIMAL_SCALE_MAX);
    case VALUE_STRING: {
        uint32_t length = VARCHAR_LENGTH_MAX / 4;
        return coerce_text_type(value->size <= length ? length : UINT32_MAX / 4, value->collation);
    }
    default: UNREACHABLE(); /* plain_value made none of them */
    }
}

enum status user_variable_type(const struct session *session, struct slice name,
                               struct column_type *type_out) {
    const struct user_variable *variable = variable_of(session, name);
    if (variable == NULL || value_is_null(&variable->kept.value)) return STATUS_NOT_FOUND;
    *type_out = type_of(&variable->kept.value);
    return STATUS_OK;
}
