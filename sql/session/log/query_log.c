/* query_log.c: the settings, the files and the tables of the logs. The invariants are in
 * query_log.h.
 */
#include "sql/session/log/query_log.h"

#include "base/utf8.h"
#include "base/version.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"

#define NAME_SUFFIX SLICE_LITERAL(".log")
#define SIZE_BYTES  4

static const struct {
    enum variable is_on, file;
} variables[QUERY_LOG_COUNT] = {
    [QUERY_LOG_SLOW] = {VARIABLE_slow_query_log, VARIABLE_slow_query_log_file},
    [QUERY_LOG_GENERAL] = {VARIABLE_general_log, VARIABLE_general_log_file},
    [QUERY_LOG_AUDIT] = {VARIABLE_tessera_audit_log, VARIABLE_tessera_audit_log_file},
};

static struct slice global_text(const struct sql_server *server, enum variable variable,
                                struct arena *arena) {
    const struct value value = settings_global(server, variable);
    return arena_copy(arena, variable_text(variable, &value, arena));
}

static uint64_t global_number(const struct sql_server *server, enum variable variable) {
    return settings_global(server, variable).u;
}

/* ---- names of files ---- */

static bool name_is_legal(struct slice name) { /* QUERY-LOG-2 */
    const struct slice suffix = NAME_SUFFIX;
    if (name.size <= suffix.size || name.size > QUERY_LOG_NAME_BYTES_MAX) return false;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i], letter = byte | 0x20;
        bool is_word = (letter >= 'a' && letter <= 'z') || (byte >= '0' && byte <= '9');
        if (!is_word && byte != '_' && (i == 0 || (byte != '-' && byte != '.'))) return false;
    }
    return slice_equal(slice_part(name, name.size - suffix.size, suffix.size), suffix);
}

/* Returns the directory of the logs with a final slash, or nothing if the server has no files. */
static struct slice directory_of(const struct sql_server *server, struct arena *arena) {
    const struct log_files *files = server->options.log_files;
    return files == NULL ? SLICE_EMPTY
                         : slice_of_text(arena_printf(arena, "%s/", files->directory));
}

enum status query_log_check_name(struct session *session, enum variable variable,
                                 struct value *value) {
    struct arena *arena = session->frame->arena;
    const struct slice given = value_is_null(value) ? SLICE_LITERAL("NULL") : value_slice(value);
    const struct slice directory = directory_of(session->server, arena);
    const enum variable other = variable == VARIABLE_general_log_file ? VARIABLE_slow_query_log_file
                                                                      : VARIABLE_general_log_file;
    struct slice name = given;
    if (slice_has_prefix(given, directory)) name = slice_part(given, directory.size, given.size);
    if (name_is_legal(name) && !slice_equal(name, global_text(session->server, other, arena))) {
        *value = value_of_string(name, value->collation);
        return STATUS_OK;
    }
    return diagnostics_error_text(
        session->frame->diagnostics, ER_WRONG_VALUE_FOR_VAR,
        "Variable '%s' can't be set to the value of '%.200s': each SQL daemon keeps its logs in "
        "its own directory, so give a plain name that ends with .log and differs from %s",
        variable_info(variable)->name, arena_text(arena, given), variable_info(other)->name);
}

const struct value *query_log_path(const struct sql_server *server, enum variable variable) {
    for (size_t kind = 0; kind < QUERY_LOG_COUNT; kind++)
        if (variable == variables[kind].file) return &server->logs->logs[kind].path.value;
    return NULL;
}

/* ---- files ---- */

/* Returns the three lines with which MySQL begins a log, and which tools know to skip. */
static struct slice header_of(const struct sql_server *server, struct arena *arena) {
    struct buffer header = buffer_of(arena);
    buffer_printf(&header,
                  "%.500s, Version: " SQL_VERSION " (Tessera). started with:\n"
                  "Tcp port: %llu  Unix socket: %.200s\n"
                  "Time                 Id Command    Argument\n",
                  server->options.log_files->program,
                  (unsigned long long)global_number(server, VARIABLE_port),
                  arena_text(arena, global_text(server, VARIABLE_socket, arena)));
    return buffer_slice(&header);
}

void query_log_reopen(struct sql_server *server, enum query_log_kind kind) {
    struct log_files *files = server->options.log_files;
    const struct query_logs *logs = server->logs;
    if (files == NULL) return;
    const struct query_log_file file = {
        .name = logs->logs[kind].has_file ? value_slice(&logs->logs[kind].name.value) : SLICE_EMPTY,
        .header = kind == QUERY_LOG_AUDIT ? SLICE_EMPTY : header_of(server, &server->logs->scratch),
        .bytes_max = logs->file_bytes_max,
        .file_count = (uint32_t)logs->file_count};
    files->reopen(files, kind, &file);
    arena_reset(&server->logs->scratch);
}

bool query_logs_are_reopening(const struct sql_server *server) {
    struct log_files *files = server->options.log_files;
    for (enum query_log_kind kind = 0; kind < QUERY_LOG_COUNT && files != NULL; kind++)
        if (files->is_reopening(files, kind)) return true;
    return false;
}

uint64_t query_log_dropped_count(const struct sql_server *server, enum query_log_kind kind) {
    struct log_files *files = server->options.log_files;
    return files == NULL ? 0 : files->dropped_count(files, kind);
}

void query_log_write(struct sql_server *server, enum query_log_kind kind, struct slice entry) {
    server->options.log_files->append(server->options.log_files, kind, entry);
}

/* ---- tables ---- */

/* Removes the oldest rows until at most `size_max` bytes are left. */
static void table_shrink(struct log_table *table, size_t size_max) {
    size_t from = 0;
    while (table->size - from > size_max) from += SIZE_BYTES + load_le32(table->bytes + from);
    if (from == 0) return;
    table->size -= from;
    memmove(table->bytes, table->bytes + from, table->size);
}

static void table_resize(struct chunk_source *source, struct log_table *table, size_t capacity) {
    uint8_t *bytes = capacity == 0 ? NULL : source->take(source, capacity);
    table_shrink(table, capacity);
    if (bytes != NULL && table->size > 0) memcpy(bytes, table->bytes, table->size);
    if (table->capacity > 0) source->give(source, table->bytes, table->capacity);
    table->bytes = bytes;
    table->capacity = capacity;
}

void query_log_keep(struct sql_server *server, enum query_log_kind kind, const struct value *values,
                    uint32_t count) {
    struct log_table *table = &server->logs->logs[kind].table;
    const size_t capacity = server->logs->table_bytes_max;
    struct buffer row = buffer_of(&server->logs->scratch);
    for (uint32_t i = 0; i < count; i++) {
        struct value value = values[i];
        if (value.kind == VALUE_STRING) {
            struct slice text = slice_part(value_slice(&value), 0, capacity / 8);
            value = value_of_string(slice_part(text, 0, utf8_valid_size(text)), value.collation);
        }
        value_encode(&value, &row);
    }
    const size_t size = SIZE_BYTES + row.size;
    CHECK(size <= capacity / 4 * 3); /* A row has at most three strings. */
    if (table->capacity == 0) table_resize(server->source, table, capacity);
    /* Making room for many rows at once spreads the cost of moving the others. */
    if (table->size + size > capacity) table_shrink(table, capacity / 4 * 3 - size);
    store_le32(table->bytes + table->size, (uint32_t)row.size);
    memcpy(table->bytes + table->size + SIZE_BYTES, buffer_slice(&row).data, row.size);
    table->size += size;
}

struct slice query_log_rows(const struct sql_server *server, enum query_log_kind kind) {
    const struct log_table *table = &server->logs->logs[kind].table;
    return table->size == 0 ? SLICE_EMPTY : slice_of(table->bytes, table->size);
}

void query_log_truncate(struct sql_server *server, enum query_log_kind kind) {
    table_resize(server->source, &server->logs->logs[kind].table, 0);
}

/* ---- settings ---- */

bool query_log_is_file_variable(enum variable variable) {
    for (size_t kind = 0; kind < QUERY_LOG_COUNT; kind++)
        if (variable == variables[kind].is_on || variable == variables[kind].file) return true;
    return variable == VARIABLE_log_output;
}

/* Takes the name of a log's file from its variable. Returns whether it has changed. The name is
 * checked again, because it may come from another daemon or from a restored dictionary. */
static bool log_renew_name(struct sql_server *server, enum query_log_kind kind,
                           struct arena *arena) {
    struct query_log *log = &server->logs->logs[kind];
    const enum variable variable = variables[kind].file;
    struct slice name = global_text(server, variable, arena);
    if (kind == QUERY_LOG_AUDIT || !name_is_legal(name))
        name = slice_of_text(variable_info(variable)->text);
    if (!value_is_null(&log->name.value) && slice_equal(name, value_slice(&log->name.value)))
        return false;
    struct buffer path = buffer_of(arena);
    buffer_append(&path, directory_of(server, arena));
    buffer_append(&path, name);
    struct value value = value_of_string(name, COLLATION_DEFAULT);
    kept_value_set(&log->name, &server->arena, &value);
    value = value_of_string(buffer_slice(&path), COLLATION_DEFAULT);
    kept_value_set(&log->path, &server->arena, &value);
    return true;
}

/* Returns whether the log's file has to be opened or closed. */
static bool log_renew(struct sql_server *server, enum query_log_kind kind) {
    struct query_log *log = &server->logs->logs[kind];
    struct arena *arena = query_log_begin(server);
    const char *outputs = arena_text(arena, global_text(server, VARIABLE_log_output, arena));
    if (kind == QUERY_LOG_AUDIT) outputs = "FILE";
    bool had_file = log->has_file;
    bool is_on = global_number(server, variables[kind].is_on) != 0 &&
                 variable_word_find(outputs, SLICE_LITERAL("NONE")) < 0;
    log->has_table = is_on && variable_word_find(outputs, SLICE_LITERAL("TABLE")) >= 0;
    log->has_file = is_on && variable_word_find(outputs, SLICE_LITERAL("FILE")) >= 0 &&
                    server->options.log_files != NULL;
    if (log->table.capacity > 0 && log->table.capacity != server->logs->table_bytes_max)
        table_resize(server->source, &log->table, server->logs->table_bytes_max);
    return log_renew_name(server, kind, arena) || had_file != log->has_file;
}

void query_logs_renew(struct sql_server *server) {
    struct query_logs *logs = server->logs;
    const uint64_t bytes_before = logs->file_bytes_max, count_before = logs->file_count;
    logs->wants_unindexed = global_number(server, VARIABLE_log_queries_not_using_indexes) != 0;
    logs->wants_admin = global_number(server, VARIABLE_log_slow_admin_statements) != 0;
    logs->wants_extra = global_number(server, VARIABLE_log_slow_extra) != 0;
    logs->has_local_times =
        slice_equal(global_text(server, VARIABLE_log_timestamps, query_log_begin(server)),
                    SLICE_LITERAL("SYSTEM"));
    logs->unindexed_count_max =
        global_number(server, VARIABLE_log_throttle_queries_not_using_indexes);
    logs->file_bytes_max = global_number(server, VARIABLE_tessera_log_file_size);
    logs->file_count = global_number(server, VARIABLE_tessera_log_file_count);
    logs->table_bytes_max = global_number(server, VARIABLE_tessera_log_table_size);
    bool has_new_bounds = bytes_before != logs->file_bytes_max || count_before != logs->file_count;
    for (enum query_log_kind kind = 0; kind < QUERY_LOG_COUNT; kind++)
        if (log_renew(server, kind) || has_new_bounds) query_log_reopen(server, kind);
}

void query_logs_open(struct sql_server *server) {
    server->logs = arena_new(&server->arena, struct query_logs);
    arena_open(&server->logs->scratch, server->source, 0);
    for (size_t kind = 0; kind < QUERY_LOG_COUNT; kind++)
        server->logs->logs[kind].name.value = value_null();
    query_logs_renew(server);
}

void query_logs_close(struct sql_server *server) {
    for (enum query_log_kind kind = 0; kind < QUERY_LOG_COUNT; kind++)
        query_log_truncate(server, kind);
    arena_close(&server->logs->scratch);
}

/* ---- parts of entries ---- */

struct arena *query_log_begin(struct sql_server *server) {
    arena_reset(&server->logs->scratch);
    return &server->logs->scratch;
}

void query_log_append_time(const struct sql_server *server, uint64_t wall_us, struct buffer *out) {
    const struct log_files *files = server->options.log_files;
    bool is_local = server->logs->has_local_times && files != NULL;
    int32_t offset_s = is_local ? files->local_offset_s(wall_us) : 0;
    int64_t packed;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (temporal_from_epoch_us((int64_t)wall_us + (int64_t)offset_s * 1000000, &packed) !=
        STATUS_OK)
        packed = 0;
    const struct value value = value_of_temporal(VALUE_DATETIME, packed, 6);
    const struct slice text = value_text(&value, memory);
    const size_t date_size = sizeof "2000-01-01" - 1;
    buffer_append(out, slice_part(text, 0, date_size));
    buffer_append_byte(out, 'T');
    buffer_append(out, slice_part(text, date_size + 1, text.size));
    int32_t minutes = (offset_s < 0 ? -offset_s : offset_s) / 60;
    if (is_local)
        buffer_printf(out, "%c%02d:%02d", offset_s < 0 ? '-' : '+', minutes / 60, minutes % 60);
    else
        buffer_append_byte(out, 'Z');
}

void query_log_append_name(struct slice name, struct buffer *out) {
    for (size_t i = 0; i < name.size; i++)
        buffer_append_byte(out, name.data[i] < ' ' ? '?' : name.data[i]);
}

struct slice query_log_user_host(struct slice account_user, struct slice user, struct slice host,
                                 struct arena *arena) {
    struct buffer out = buffer_of(arena);
    bool is_local = slice_equal(host, SLICE_LITERAL("localhost")); /* Any other is an address. */
    query_log_append_name(account_user, &out);
    buffer_append_byte(&out, '[');
    query_log_append_name(user, &out);
    buffer_printf(&out, "] @ %s [", is_local ? "localhost" : "");
    if (!is_local) query_log_append_name(host, &out);
    buffer_append_byte(&out, ']');
    return buffer_slice(&out);
}

struct value query_log_text(struct slice text, struct arena *arena) {
    size_t size = utf8_valid_size(text);
    if (size == text.size) return value_of_string(text, COLLATION_DEFAULT);
    uint8_t *copy = memcpy(arena_alloc(arena, text.size), text.data, text.size);
    while (size < text.size) {
        copy[size++] = '?';
        size += utf8_valid_size(slice_part(text, size, text.size));
    }
    return value_of_string(slice_of(copy, size), COLLATION_DEFAULT);
}
