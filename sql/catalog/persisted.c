/* persisted.c: stores the values of SET PERSIST in the dictionary, and applies them on each SQL
 * daemon.
 *
 * Each value is an object of the database `mysql`, with a name such as "variable/max_connections".
 * A dictionary change returns when every SQL daemon has the new version. A daemon applies the new
 * values before the first statement or login that uses that version. The object's format is:
 *
 *   | u8 format | u8 from | u8 kind | u64 number | u64 stamp | text |
 *
 *   (PERSISTED-1) Each stored value has a random stamp, and a daemon applies each stamp once. An
 *       unrelated dictionary change therefore does not undo a later SET GLOBAL.
 *   (PERSISTED-2) The session that sets a value validates it. A daemon skips a value that is
 *       illegal for it, which another release may have written.
 *   (PERSISTED-3) A daemon in safe mode ignores the values that it finds when it starts. It applies
 *       those that are set later.
 */
#include "sql/catalog/persisted.h"

#include "base/format_level.h"
#include "cluster/dictionary/ddl.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/system_zone.h"

#define STAMP_OFFSET 11

struct persisted_list {
    uint32_t version;
    /* For each variable, the random stamp that identifies the last SET PERSIST of it that this
     * daemon has seen, or 0. */
    uint64_t stamp[VARIABLE_COUNT];
    struct variable_store configured; /* The global values with which the daemon has started. */
};

struct persisted {
    enum persisted_from from;
    struct value value;
    uint64_t stamp;
};

struct persisted_list *persisted_list_open(struct arena *arena) {
    struct persisted_list *list = arena_new(arena, struct persisted_list);
    variable_store_open(&list->configured, arena);
    return list;
}

void persisted_keep_configured(struct sql_server *server) {
    for (uint32_t i = 0; i < server->globals.count; i++) {
        const struct variable_entry *entry = &server->globals.entries[i];
        variable_store_put(&server->persisted->configured, entry->variable, &entry->kept.value);
    }
}

uint32_t persisted_version(const struct persisted_list *list) { return list->version; }

bool persisted_is_seen(const struct persisted_list *list, enum variable variable) {
    return list->stamp[variable] != 0;
}

bool persisted_is_loaded(const struct sql_server *server) {
    return settings_global(server, VARIABLE_persisted_globals_load).i != 0;
}

static bool fits(enum variable variable, const struct value *value);

bool persisted_is_legal(struct sql_server *server, enum variable variable,
                        const struct value *value) {
    struct arena arena;
    struct diagnostics ignored;
    struct value accepted;
    arena_open(&arena, server->source, 0);
    diagnostics_open(&ignored, &arena, 0);
    bool is_legal = fits(variable, value) && settings_knows(variable, value) &&
                    variable_accept(variable, value, &arena, &ignored, &accepted) == STATUS_OK;
    arena_close(&arena);
    return is_legal;
}

/* ---- the stored format ---- */

static struct slice encode(const struct persisted *persisted, struct arena *arena) {
    const struct value *value = &persisted->value;
    struct buffer out = buffer_of(arena);
    uint8_t head[19] = {FORMAT_LEVEL, (uint8_t)persisted->from, (uint8_t)value->kind};
    bool is_text = value->kind == VALUE_STRING;
    store_le64(head + 3, is_text || value_is_null(value) ? 0 : value->u);
    store_le64(head + STAMP_OFFSET, persisted->stamp);
    buffer_append(&out, slice_of(head, sizeof head));
    if (is_text) buffer_append(&out, value_slice(value));
    return buffer_slice(&out);
}

/* Returns whether the value has the kind that the variable's type requires (PERSISTED-2). */
static bool fits(enum variable variable, const struct value *value) {
    switch ((enum variable_type)variable_info(variable)->type) {
    case VARIABLE_BOOL: return value->kind == VALUE_INT;
    case VARIABLE_INT: return value->kind == VALUE_UINT;
    case VARIABLE_DOUBLE: return value->kind == VALUE_DOUBLE;
    case VARIABLE_TEXT: return value->kind == VALUE_STRING || value_is_null(value);
    case VARIABLE_ENUM:
    case VARIABLE_SET: return value->kind == VALUE_STRING;
    }
    UNREACHABLE();
}

static bool decode(struct slice bytes, enum variable variable, struct persisted *out) {
    struct reader reader = reader_of(bytes);
    if (reader_u8(&reader) != FORMAT_LEVEL) return false;
    out->from =
        reader_u8(&reader) == PERSISTED_FROM_NOW ? PERSISTED_FROM_NOW : PERSISTED_FROM_START;
    uint8_t kind = reader_u8(&reader);
    uint64_t number = reader_u64(&reader);
    out->stamp = reader_u64(&reader);
    if (reader.failed) return false;
    struct slice text = reader_take(&reader, reader_left(&reader));
    switch ((int)kind) {
    case VALUE_STRING: out->value = value_of_string(text, COLLATION_DEFAULT); break;
    case VALUE_NULL: out->value = value_null(); break;
    case VALUE_INT: out->value = value_of_int((int64_t)number); break;
    case VALUE_UINT: out->value = value_of_uint(number); break;
    case VALUE_DOUBLE:
        out->value = value_of_double(0);
        out->value.u = number;
        break;
    default: return false;
    }
    if (variable_info(variable)->type == VARIABLE_DOUBLE) out->value.scale = 6;
    return fits(variable, &out->value);
}

struct slice persisted_restamp(struct session *session, struct slice bytes) {
    struct buffer out = buffer_of(session->frame->arena);
    buffer_append(&out, bytes);
    if (out.size >= STAMP_OFFSET + sizeof(uint64_t))
        store_le64(out.data + STAMP_OFFSET, random_u64(&session->server->random) | 1);
    return buffer_slice(&out);
}

/* ---- applying the values ---- */

/* Decodes the dictionary's next persisted value, or returns VARIABLE_COUNT after the last. Skips
 * variables that are unknown or read-only here. */
static enum variable next(const struct schema *schema, struct schema_cursor *cursor,
                          struct persisted *out) {
    const struct slice prefix = PERSISTED_PREFIX;
    struct slice name, bytes;
    if (!cursor->is_begun) *cursor = schema_seek_object(schema, SYSTEM_DATABASE, prefix);
    while (schema_next_object(schema, SYSTEM_DATABASE, cursor, &name, &bytes) &&
           slice_has_prefix(name, prefix)) {
        enum variable variable = variable_find(slice_part(name, prefix.size, name.size));
        if (variable == VARIABLE_COUNT || variable_info(variable)->change == VARIABLE_FIXED)
            continue;
        if (decode(bytes, variable, out)) return variable;
    }
    return VARIABLE_COUNT;
}

void persisted_renew_slow(struct sql_server *server, const struct schema *schema) {
    struct persisted_list *list = server->persisted;
    struct schema_cursor cursor = {0};
    struct persisted persisted;
    enum variable variable;
    bool is_start = list->version == 0;
    list->version = schema_version(schema);
    struct slice bytes;
    server->only_follows =
        schema_object(schema, SYSTEM_DATABASE, SLICE_LITERAL(ONLY_FOLLOWS_NAME), &bytes);
    system_zone_renew(server, schema);
    /* The system shard reads this one from the dictionary itself, so no daemon has its own (H1). */
    struct value window = variable_default(VARIABLE_tessera_history_seconds);
    while ((variable = next(schema, &cursor, &persisted)) != VARIABLE_COUNT) {
        /* The stamp identifies one SET PERSIST. Each is applied only once, so that an unrelated
         * dictionary change does not undo a later SET GLOBAL (PERSISTED-1). */
        bool is_new = persisted.stamp != list->stamp[variable];
        list->stamp[variable] = persisted.stamp;
        bool is_due = is_new && (is_start ? persisted_is_loaded(server)
                                          : persisted.from == PERSISTED_FROM_NOW);
        if (is_due && persisted_is_legal(server, variable, &persisted.value))
            settings_apply_global(server, variable, &persisted.value);
        if (variable == VARIABLE_tessera_history_seconds) window = persisted.value;
    }
    if (window.u != settings_global(server, VARIABLE_tessera_history_seconds).u)
        settings_apply_global(server, VARIABLE_tessera_history_seconds, &window);
}

/* ---- SET PERSIST, RESET PERSIST ---- */

static struct slice name_of(enum variable variable, struct arena *arena) {
    struct buffer name = buffer_of(arena);
    buffer_append(&name, PERSISTED_PREFIX);
    buffer_append_text(&name, variable_info(variable)->name);
    return buffer_slice(&name);
}

void persisted_add(struct dictionary_list *list, enum variable variable, const struct value *value,
                   enum persisted_from from) {
    struct session *session = list->session;
    struct arena *arena = session->frame->arena;
    const struct persisted persisted = {
        .from = from, .value = *value, .stamp = random_u64(&session->server->random) | 1};
    const struct pack_change part = {DDL_PUT_OBJECT, 0, SYSTEM_DATABASE, name_of(variable, arena),
                                     encode(&persisted, arena)};
    uint32_t place = 0;
    while (place < list->count && !slice_equal(list->parts[place].name, part.name)) place++;
    if (place < list->count)
        list->parts[place] = part; /* The later value of a variable wins. */
    else
        dictionary_list_add(list, &part);
}

enum status persisted_commit(const struct dictionary_list *list) {
    enum status status = dictionary_list_commit(list);
    if (status == STATUS_OK) persisted_renew(list->session->server, list->session->schema);
    return status;
}

bool persisted_has(const struct session *session, struct slice name) {
    enum variable variable = variable_find(name);
    struct slice bytes;
    return variable != VARIABLE_COUNT &&
           schema_object(session->schema, SYSTEM_DATABASE, name_of(variable, session->frame->arena),
                         &bytes);
}

static void forget_variable(struct dictionary_list *list, enum variable variable) {
    dictionary_list_add(
        list, &(struct pack_change){.kind = DDL_DROP_OBJECT,
                                    .based_on = list->version,
                                    .database = SYSTEM_DATABASE,
                                    .name = name_of(variable, list->session->frame->arena)});
}

/* Removes the value of the variable `name`, or all values if `name` is empty, in one change. */
static enum status forget(struct session *session, struct slice name) {
    struct dictionary_list list = dictionary_list_of(session);
    struct schema_cursor cursor = {0};
    struct persisted persisted;
    enum variable variable;
    while (name.size == 0 &&
           (variable = next(session->schema, &cursor, &persisted)) != VARIABLE_COUNT)
        forget_variable(&list, variable);
    if (name.size > 0 && persisted_has(session, name)) forget_variable(&list, variable_find(name));
    return dictionary_list_commit(&list);
}

enum status persisted_forget(struct session *session, struct slice name) {
    enum status status;
    do status = forget(session, name);
    while (status == STATUS_OLD_SCHEMA); /* Another session has changed one of the values. */
    return status;
}

/* ---- listing the values ---- */

enum status info_persisted_variables(struct info_row *row) {
    struct schema_cursor cursor = {0};
    struct persisted persisted;
    enum variable variable;
    enum status status = STATUS_OK;
    while (status == STATUS_OK &&
           (variable = next(row->session->schema, &cursor, &persisted)) != VARIABLE_COUNT) {
        info_literal(row, variable_info(variable)->name);
        info_copy(row, variable_text(variable, &persisted.value, row->arena));
        status = info_emit(row);
    }
    return status;
}

/* ---- performance_schema.variables_info ---- */

static bool is_same(enum variable variable, const struct value *first, const struct value *second,
                    struct arena *arena) {
    return second != NULL && slice_equal(variable_text(variable, first, arena),
                                         variable_text(variable, second, arena));
}

/* Returns MySQL's word for the origin of a global value. The origin is inferred from the value,
 * because a daemon that joins the cluster copies only the values from the others. */
static const char *source_of(struct session *session, enum variable variable) {
    struct arena *arena = session->frame->arena;
    const struct sql_server *server = session->server;
    const struct value *set = variable_store_find(&server->globals, variable);
    const struct value global = settings_global(server, variable);
    struct value effective;
    struct persisted persisted;
    struct slice bytes;
    if (set != NULL &&
        schema_object(session->schema, SYSTEM_DATABASE, name_of(variable, arena), &bytes) &&
        decode(bytes, variable, &persisted) && is_same(variable, set, &persisted.value, arena))
        return "PERSISTED";
    if (set != NULL) {
        const struct value *first = variable_store_find(&server->persisted->configured, variable);
        return is_same(variable, set, first, arena) ? "COMMAND_LINE" : "DYNAMIC";
    }
    /* The options of the cluster dictate some values, such as that of log_bin. */
    const bool is_dictated =
        (variable_info(variable)->scope & VARIABLE_GLOBAL) != 0 &&
        !binlog_variable_is_remote(variable) &&
        binlog_variable_read(session, AST_SCOPE_GLOBAL, variable, &effective) == STATUS_OK &&
        !is_same(variable, &effective, &global, arena);
    return is_dictated ? "COMMAND_LINE" : "COMPILED";
}

enum status info_variable_sources(struct info_row *row) {
    enum status status = STATUS_OK;
    for (enum variable variable = 0; variable < VARIABLE_COUNT && status == STATUS_OK; variable++) {
        const struct variable_info *info = variable_info(variable);
        const bool has_range = info->type == VARIABLE_INT || info->type == VARIABLE_DOUBLE;
        const unsigned long long min = has_range ? info->min : 0, max = has_range ? info->max : 0;
        info_literal(row, info->name);
        info_literal(row, source_of(row->session, variable));
        info_literal(row, ""); /* VARIABLE_PATH */
        info_literal(row, arena_printf(row->arena, "%llu", min));
        info_literal(row, arena_printf(row->arena, "%llu", max));
        info_nulls(row, 3); /* Only the audit log records the time and the account of a SET. */
        status = info_emit(row);
    }
    return status;
}
