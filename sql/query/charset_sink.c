/* charset_sink.c: a result sink that converts to the client's character_set_results.
 *
 *   operators --columns, rows, messages--> charset_sink --converted--> the client's sink
 *
 * Strings in rows arrive in the character sets of their columns, while names and messages arrive in
 * UTF-8. A character that the target set lacks becomes '?'. If character_set_results is NULL or
 * binary, strings are sent in their own character sets. Rows are not copied if no column needs
 * conversion. Unless character_set_results is NULL, text columns are described with the collation
 * that the client has named at its login or in SET NAMES.
 */
#include "row/text/backslash.h"
#include "row/text/collation.h"
#include "sql/query/answer.h"

struct charset_sink {
    struct result_sink sink;
    struct result_sink *client;
    struct session *session;
    struct arena row_arena;
    const struct result_column *columns;
    uint8_t converts;
};

static struct charset_sink *sink_of(struct result_sink *sink) {
    return CONTAINER_OF(sink, struct charset_sink, sink);
}

static uint8_t results_charset(const struct session *session) {
    return session->settings->results_charset;
}

/* Returns whether every string in character set `from` can be sent unchanged as `to`. */
static bool is_same(uint8_t from, uint8_t to) {
    if (charset_is_recoded(from) || charset_is_recoded(to)) return from == CHARSET_BINARY;
    if (from == to || from == CHARSET_BINARY || to == CHARSET_BINARY || from == CHARSET_ASCII)
        return true;
    return from == CHARSET_UTF8MB3 && to == CHARSET_UTF8MB4;
}

static struct slice text_for_client(const struct session *session, uint8_t from, struct slice text,
                                    struct arena *arena) {
    struct slice out;
    uint8_t to = results_charset(session);
    if (is_same(from, to)) return text;
    const struct charset_work work = {arena, session->waiter};
    enum status status = charset_convert_yielding(from, to, text, work, &out);
    if (charset_is_recoded(to))
        status = charset_convert_yielding(to, CHARSET_BINARY, out, work, &out);
    (void)status; /* The client receives '?' for a character that cannot be converted. */
    return out;
}

static bool is_text_column(const struct column_type *type) {
    return column_kind_is_text(type->kind) || type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
}

/* Returns whether the column must be described with `collation` instead of its own. */
static bool has_other_collation(const struct result_column *column, uint16_t collation) {
    const struct column_type *type = &column->type;
    if (type->kind == COLUMN_JSON) return column->is_computed; /* A stored document is binary. */
    return is_text_column(type) && type->collation != collation &&
           collation_charset(type->collation)->id != CHARSET_BINARY;
}

/* Describes columns whose values are not converted, because character_set_results is NULL. A TEXT
 * then keeps its size in bytes, by which Connector/J tells it from a MEDIUMTEXT. */
static const struct result_column *unconverted(const struct result_column *columns, uint32_t count,
                                               struct arena *arena) {
    struct result_column *copies = arena_array(arena, struct result_column, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct column_type *type = &columns[i].type;
        copies[i] = columns[i];
        if (column_kind_is_text(type->kind) && column_kind_is_blob(type->kind))
            copies[i].length = column_type_bytes_max(type);
        if (type->kind != COLUMN_JSON || !columns[i].is_computed) continue;
        copies[i].type.collation = COLLATION_UTF8MB4_BIN;
        copies[i].length = UINT32_MAX;
    }
    return copies;
}

static void convert_names(const struct session *session, struct result_column *column,
                          struct arena *arena) {
    struct slice *const names[] = {&column->schema, &column->table, &column->original_table,
                                   &column->name, &column->original_name};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        *names[i] = text_for_client(session, CHARSET_UTF8MB4, *names[i], arena);
}

const struct result_column *charset_sink_describe(const struct session *session,
                                                  const struct result_column *columns,
                                                  uint32_t count, struct arena *arena) {
    const uint16_t collation = session->settings->results_collation;
    if (collation == 0) return unconverted(columns, count, arena);
    const bool keeps_names = is_same(CHARSET_UTF8MB4, results_charset(session));
    bool are_right = keeps_names;
    for (uint32_t i = 0; i < count && are_right; i++)
        are_right = !has_other_collation(&columns[i], collation);
    if (are_right) return columns;
    struct result_column *copies = arena_alloc(arena, count * sizeof *copies);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = columns[i];
        if (!keeps_names) convert_names(session, &copies[i], arena);
        if (has_other_collation(&columns[i], collation)) copies[i].type.collation = collation;
    }
    return copies;
}

void charset_sink_expect(struct session *session, const struct result_column *columns,
                         uint32_t count) {
    struct charset_sink *self = session->charset_sink;
    self->columns = columns;
    self->converts = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct column_type *type = &columns[i].type;
        if (!is_text_column(type) && type->kind != COLUMN_JSON) continue;
        uint8_t from = type->kind == COLUMN_JSON ? (uint8_t)CHARSET_UTF8MB4
                                                 : collation_charset(type->collation)->id;
        self->converts |= !is_same(from, results_charset(self->session));
    }
}

static void sink_columns(struct result_sink *sink, const struct result_column *columns,
                         uint32_t count) {
    struct charset_sink *self = sink_of(sink);
    struct arena *arena = self->session->frame->arena;
    charset_sink_expect(self->session, columns, count);
    columns = charset_sink_describe(self->session, columns, count, arena);
    self->client->columns(self->client, columns, count);
}

static struct value converted(struct charset_sink *self, const struct value *value,
                              uint32_t column) {
    const struct column_type *type = &self->columns[column].type;
    struct arena *arena = &self->row_arena;
    switch ((int)value->kind) {
    case VALUE_STRING: {
        uint8_t from = collation_charset(value->collation)->id;
        const uint16_t to = charset_find(results_charset(self->session))->collation_default;
        struct slice text =
            backslash_replace(value_slice(value), backslash_substitute(value->collation, to),
                              (struct charset_work){arena, self->session->waiter});
        text = text_for_client(self->session, from, text, arena);
        return value_of_string(text, value->collation);
    }
    case VALUE_JSON: {
        struct slice text = text_for_client(self->session, CHARSET_UTF8MB4,
                                            value_text_typed(value, type, arena), arena);
        struct value out = *value;
        out.bytes = text.data;
        out.size = (uint32_t)text.size;
        return out;
    }
    case VALUE_ENUM:
    case VALUE_SET: {
        struct slice text = value_text_typed(value, type, arena);
        uint8_t from = collation_charset(type->collation)->id;
        return value_of_string(text_for_client(self->session, from, text, arena), type->collation);
    }
    }
    return *value;
}

static enum status sink_row(struct result_sink *sink, const struct value *values, uint32_t count) {
    struct charset_sink *self = sink_of(sink);
    self->session->record->counts[STATEMENT_ROWS_SENT]++;
    if (!self->converts) return self->client->row(self->client, values, count);
    if (self->row_arena.used_bytes > 0) arena_reset(&self->row_arena);
    struct value *row = arena_array(&self->row_arena, struct value, count);
    for (uint32_t i = 0; i < count; i++) {
        row[i] = converted(self, &values[i], i);
        if (arena_over_budget(&self->row_arena))
            return diagnostics_over_budget(self->session->frame->diagnostics);
        bool is_text = values[i].kind == VALUE_STRING || values[i].kind == VALUE_JSON;
        /* A nonempty string became empty, which means that it was too long to convert. */
        if (is_text && values[i].size > 0 && row[i].size == 0)
            return diagnostics_error(self->session->frame->diagnostics, ER_TOO_LONG_STRING);
    }
    return self->client->row(self->client, row, count);
}

/* Frees a large converted row, so that an idle connection is not charged for it. */
static void forget_long_row(struct charset_sink *self) {
    if (self->row_arena.used_bytes > ARENA_CHUNK_BYTES) arena_reset(&self->row_arena);
}

static void sink_end(struct result_sink *sink, const struct result_end *end) {
    struct charset_sink *self = sink_of(sink);
    forget_long_row(self);
    self->client->end(self->client, end);
}

static void sink_ok(struct result_sink *sink, const struct result_ok *ok) {
    struct charset_sink *self = sink_of(sink);
    self->client->ok(self->client, ok);
}

static void sink_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                       struct slice message) {
    struct charset_sink *self = sink_of(sink);
    struct arena *arena = self->session->frame->arena;
    message = text_for_client(self->session, CHARSET_UTF8MB4, message, arena);
    forget_long_row(self);
    self->client->error(self->client, number, sqlstate, message);
}

static enum status sink_infile_open(struct result_sink *sink, struct slice file_name) {
    struct charset_sink *self = sink_of(sink);
    return self->client->infile_open(self->client, file_name);
}

static enum status sink_infile_read(struct result_sink *sink, struct slice *piece_out) {
    struct charset_sink *self = sink_of(sink);
    return self->client->infile_read(self->client, piece_out);
}

void charset_sink_open(struct session *session) {
    struct charset_sink *self = session->charset_sink =
        arena_new(&session->arena, struct charset_sink);
    *self = (struct charset_sink){.sink = {.columns = sink_columns,
                                           .row = sink_row,
                                           .end = sink_end,
                                           .ok = sink_ok,
                                           .error = sink_error,
                                           .infile_open = sink_infile_open,
                                           .infile_read = sink_infile_read},
                                  .session = session};
    arena_open(&self->row_arena, session_source(session), 0);
}

void charset_sink_close(struct session *session) { arena_close(&session->charset_sink->row_arena); }

struct result_sink *charset_sink_for(struct session *session, struct result_sink *client) {
    struct charset_sink *self = session->charset_sink;
    if (client == &self->sink) return client;
    self->client = client;
    return &self->sink;
}
