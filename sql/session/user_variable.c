/* user_variable.c: @x of a session: set by SET, := and SELECT .. INTO, read by any statement.
 *
 * Names compare without regard to ASCII case. A variable has the type of its last value; an unset
 * one is NULL. The variables count as memory of the connection, and have a limit of their own.
 *
 * A long value lies in an arena of its own, so that a shorter value gives the memory back. The
 * statement that replaces it may still refer to it, as in SELECT @a, @a := 1. The arena is
 * therefore retired, and closed when the client's statement has ended.
 */
#include "sql/session/user_variable.h"

#include "base/slice_map.h"
#include "row/json/json_tags.h"
#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/session/session.h"

#define USER_VARIABLE_NAME_MAX 64
#define LONG_BYTES_MIN         ((size_t)4096)
#define LONG_BYTES_OF_ALL_MAX  GIB

struct long_value {
    struct arena arena; /* This struct itself is allocated in the arena. */
    struct list_link link;
};

struct user_variable {
    struct slice name; /* In lower case. */
    struct kept_value kept;
    /* The arena of a long value. If it is NULL, kept.memory is in session->state_arena. */
    struct long_value *long_value;
    /* The variable's buffer for short values, set aside while it has a long value. */
    struct kept_value short_kept;
    uint64_t shrunk_round;
};

struct user_variables {
    struct slice_map by_name;         /* Maps a name to its struct user_variable. */
    struct list long_values, retired; /* Lists of struct long_value. */
    uint64_t long_bytes;              /* The memory of all long values, current and replaced. */
    /* Begins at 1, and grows whenever replaced long values are freed at the end of a client's
     * statement. A variable's memory shrinks at most once for each value of this counter. */
    uint64_t round;
};

void user_variables_open(struct session *session) {
    session->user_variables = arena_new(&session->state_arena, struct user_variables);
    slice_map_open(&session->user_variables->by_name, session_source(session),
                   random_u64(&session->server->random));
    list_open(&session->user_variables->long_values);
    list_open(&session->user_variables->retired);
    session->user_variables->round = 1;
}

void user_variables_free_retired(struct session *session) {
    struct user_variables *variables = session->user_variables;
    for (struct list_link *link; (link = list_pop_first(&variables->retired)) != NULL;) {
        struct arena arena = CONTAINER_OF(link, struct long_value, link)->arena;
        variables->long_bytes -= arena.used_bytes;
        arena_close(&arena);
    }
    variables->round++;
    session->has_retired_variables = false;
}

void user_variables_close(struct session *session) {
    list_append(&session->user_variables->retired, &session->user_variables->long_values);
    user_variables_free_retired(session);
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

/* Converts a value to one of the few kinds that a user variable can hold (see type_of). Other kinds
 * need a column type to be printed, which a variable does not keep. Their text has MySQL's
 * collations, which can be compared with a column in utf8mb4_unicode_ci, unlike the default. */
static struct value plain_value(const struct value *value, uint8_t text[VALUE_TEXT_BYTES_MAX]) {
    switch ((enum value_kind)value->kind) {
    case VALUE_YEAR:
    case VALUE_BIT:
    case VALUE_ENUM:
    case VALUE_SET: return value_of_uint(value->u);
    case VALUE_DOUBLE: /* It loses a fixed number of decimals. */
    case VALUE_FLOAT: return value_of_double(value->d);
    case VALUE_JSON:
        return value_of_string(json_tags_split(value_slice(value)).text, COLLATION_UTF8MB4_BIN);
    case VALUE_DATE:
    case VALUE_TIME:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP:
        return value_of_string(value_text(value, text), COLLATION_LATIN1_SWEDISH_CI);
    default: return *value;
    }
}

static size_t bytes_of(const struct value *value) {
    return value->kind == VALUE_STRING ? value->size : 0;
}

/* Fails unless the session can keep the value in `variable`, which is NULL for a new one. */
static enum status check_room(struct session *session, const struct user_variable *variable,
                              const struct value *value) {
    if (variable != NULL && bytes_of(value) <= variable->kept.capacity) return STATUS_OK;
    size_t size = 2 * bytes_of(value); /* kept_value_set leaves room to grow. */
    if (session->user_variables->long_bytes + size > LONG_BYTES_OF_ALL_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_CAPACITY_EXCEEDED,
                                 (long long)LONG_BYTES_OF_ALL_MAX, "user variables",
                                 "The variable keeps its value.");
    return memory_require(session, size);
}

static void retire(struct session *session, struct user_variable *variable) {
    list_remove(&variable->long_value->link);
    list_push_last(&session->user_variables->retired, &variable->long_value->link);
    session->has_retired_variables = true;
    variable->long_value = NULL;
    variable->kept = variable->short_kept;
}

static void keep_long(struct session *session, struct user_variable *variable,
                      const struct value *value) {
    struct arena arena;
    arena_open(&arena, session_source(session), 0);
    struct long_value *long_value = variable->long_value = arena_new(&arena, struct long_value);
    variable->short_kept = variable->kept;
    kept_value_set(&variable->kept, &arena, value);
    long_value->arena = arena;
    list_push_last(&session->user_variables->long_values, &long_value->link);
    session->user_variables->long_bytes += arena.used_bytes;
}

/* Stores the value. If the arena of the variable's long value is too small or much too large, it is
 * retired: it is replaced now, and freed when the client's statement ends. A variable shrinks at
 * most once in each client statement. Otherwise a loop that alternates between long and short
 * values would retire an arena in every iteration. */
static void keep(struct session *session, struct user_variable *variable,
                 const struct value *value) {
    size_t size = bytes_of(value), capacity = variable->kept.capacity;
    uint64_t round = session->user_variables->round;
    bool shrinks = size < capacity / 8 && variable->shrunk_round != round;
    if (variable->long_value != NULL && (size > capacity || shrinks)) {
        retire(session, variable);
        if (shrinks) variable->shrunk_round = round;
    }
    if (size >= LONG_BYTES_MIN && size > variable->kept.capacity)
        keep_long(session, variable, value);
    else
        kept_value_set(&variable->kept, &session->state_arena, value);
}

enum status user_variable_set(void *context, struct slice name, const struct value *value) {
    struct session *session = context;
    if (name.size == 0 || name.data[name.size - 1] == ' ' ||
        charset_length(CHARSET_UTF8MB4, name) > USER_VARIABLE_NAME_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_ILLEGAL_USER_VAR,
                                 arena_text(session->frame->arena, name));
    const enum status noted = session_note_side_effect(session);
    if (noted != STATUS_OK) return noted;
    uint8_t text[VALUE_TEXT_BYTES_MAX];
    struct value plain = plain_value(value, text);
    struct user_variable *variable = variable_of(session, name);
    enum status status = check_room(session, variable, &plain);
    if (status != STATUS_OK) return status;
    if (variable == NULL) {
        uint8_t memory[USER_VARIABLE_NAME_MAX * 4];
        variable = arena_new(&session->state_arena, struct user_variable);
        variable->name = arena_copy(&session->state_arena, lower(name, memory));
        void *before = slice_map_put(&session->user_variables->by_name, variable->name, variable);
        CHECK(before == NULL);
    }
    keep(session, variable, &plain);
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
    default: UNREACHABLE(); /* plain_value returns no other kind. */
    }
}

enum status user_variable_type(const struct session *session, struct slice name,
                               struct column_type *type_out) {
    const struct user_variable *variable = variable_of(session, name);
    if (variable == NULL || value_is_null(&variable->kept.value)) return STATUS_NOT_FOUND;
    *type_out = type_of(&variable->kept.value);
    return STATUS_OK;
}

bool user_variable_next(const struct session *session, uint32_t *cursor_io, struct slice *name_out,
                        struct value *value_out) {
    const struct user_variable *variable =
        slice_map_next(&session->user_variables->by_name, cursor_io, name_out);
    if (variable != NULL) *value_out = variable->kept.value;
    return variable != NULL;
}
