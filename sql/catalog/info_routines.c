/* info_routines.c: the tables ROUTINES, PARAMETERS and TRIGGERS of information_schema.
 *
 * An account sees a routine if it is the definer, or may create, alter or execute it. The body is
 * visible only to the definer, and to accounts with a global SELECT or SHOW_ROUTINE. An account
 * sees the triggers of the tables on which it holds TRIGGER.
 */
#include "cluster/dictionary.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"

#define CATALOG "def"

typedef enum status on_routine(struct info_row *row, struct slice database,
                               const struct stored_routine *routine);

/* ---- visibility ---- */

static bool is_definer(const struct session *session, const struct stored_routine *routine) {
    return principal_is_account(session_principal(session), &routine->definer);
}

bool info_sees_routine_text(struct session *session, const struct stored_routine *routine) {
    const uint64_t all = PRIVILEGE(SELECT) | PRIVILEGE(SHOW_ROUTINE);
    return is_definer(session, routine) || (privilege_global(session) & all) != 0;
}

bool info_sees_routine(struct session *session, struct slice database,
                       const struct stored_routine *routine) {
    const uint64_t any = PRIVILEGE(CREATE_ROUTINE) | PRIVILEGE(ALTER_ROUTINE) | PRIVILEGE(EXECUTE);
    return info_sees_routine_text(session, routine) ||
           (privilege_routine(session, database, routine->kind, routine->name) & any) != 0;
}

/* ---- walking ---- */

static bool has_prefix(struct slice key, enum ast_routine_kind kind, struct arena *arena) {
    struct slice prefix = routine_key(arena, kind, SLICE_EMPTY);
    return key.size > prefix.size && slice_has_prefix(key, prefix);
}

static enum status each_of_database(struct info_row *row, struct slice database,
                                    on_routine *visit) {
    struct session *session = row->session;
    /* The functions come before the procedures, and both after the accounts. */
    struct schema_cursor cursor = schema_seek_object(
        session->schema, database, routine_key(row->arena, AST_FUNCTION, SLICE_EMPTY));
    struct slice key, bytes;
    enum status status = STATUS_OK;
    while (status == STATUS_OK &&
           schema_next_object(session->schema, database, &cursor, &key, &bytes)) {
        struct stored_routine routine;
        bool is_routine =
            has_prefix(key, AST_PROCEDURE, row->arena) || has_prefix(key, AST_FUNCTION, row->arena);
        struct reader reader = reader_of(bytes);
        if (!is_routine || !routine_decode(&reader, row->arena, &routine)) continue;
        if (info_sees_routine(session, database, &routine)) status = visit(row, database, &routine);
    }
    return status;
}

static enum status each_routine(struct info_row *row, on_routine *visit) {
    struct info_walk walk = {0};
    struct slice database;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && info_walk_next(row, &walk, &database))
        if (info_wants(row, database, SLICE_EMPTY)) status = each_of_database(row, database, visit);
    return status;
}

/* ---- ROUTINES ---- */

static void put_type_text(struct info_row *row, const struct column_type *type) {
    struct buffer text = buffer_of(row->arena);
    column_type_print(type, &text);
    info_text(row, buffer_slice(&text));
}

static void put_returns(struct info_row *row, const struct stored_routine *routine) {
    if (routine->kind != AST_FUNCTION) {
        info_literal(row, "");
        info_nulls(row, 8);
        return;
    }
    info_literal(row, column_type_name(&routine->returns));
    info_type(row, &routine->returns);
    put_type_text(row, &routine->returns);
}

void info_definer(struct info_row *row, const struct account_name *definer) {
    struct buffer text = buffer_of(row->arena);
    buffer_append(&text, definer->user);
    buffer_append_byte(&text, '@');
    buffer_append(&text, definer->host);
    info_text(row, buffer_slice(&text));
}

static enum status row_of_routine(struct info_row *row, struct slice database,
                                  const struct stored_routine *routine) {
    static const char *const accesses[] = {[AST_CONTAINS_SQL] = "CONTAINS SQL",
                                           [AST_NO_SQL] = "NO SQL",
                                           [AST_READS_SQL_DATA] = "READS SQL DATA",
                                           [AST_MODIFIES_SQL_DATA] = "MODIFIES SQL DATA",
                                           [AST_DATA_ACCESS_UNSET] = "CONTAINS SQL"};
    info_text(row, routine->name);
    info_literal(row, CATALOG);
    info_text(row, database);
    info_text(row, routine->name);
    info_literal(row, routine_kind_name((enum ast_routine_kind)routine->kind));
    put_returns(row, routine);
    info_literal(row, "SQL");
    if (info_sees_routine_text(row->session, routine))
        info_text(row, routine->body);
    else
        info_null(row);
    info_null(row);
    info_literal(row, "SQL");
    info_literal(row, "SQL");
    info_literal(row, routine->is_deterministic ? "YES" : "NO");
    info_literal(row, accesses[MIN(routine->access, (uint8_t)AST_DATA_ACCESS_UNSET)]);
    info_null(row);
    info_literal(row, routine->is_invoker ? "INVOKER" : "DEFINER");
    info_time(row, routine->created_us);
    info_time(row, routine->altered_us);
    info_text(row, routine->sql_mode);
    info_text(row, routine->comment);
    info_definer(row, &routine->definer);
    info_text(row, routine->client_charset);
    info_text(row, routine->connection_collation);
    info_text(row, routine->database_collation);
    return info_emit(row);
}

enum status info_routines(struct info_row *row) { return each_routine(row, row_of_routine); }

/* ---- PARAMETERS ---- */

static void put_place(struct info_row *row, struct slice database,
                      const struct stored_routine *routine, uint32_t place) {
    info_literal(row, CATALOG);
    info_text(row, database);
    info_text(row, routine->name);
    info_uint(row, place);
}

static enum status end_parameter(struct info_row *row, const struct stored_routine *routine,
                                 const struct column_type *type) {
    info_literal(row, column_type_name(type));
    info_type(row, type);
    put_type_text(row, type);
    info_literal(row, routine_kind_name((enum ast_routine_kind)routine->kind));
    return info_emit(row);
}

/* Emits the parameters of a routine. A function's result is parameter 0, which has no name. */
static enum status rows_of_parameters(struct info_row *row, struct slice database,
                                      const struct stored_routine *routine) {
    static const char *const modes[] = {
        [AST_PARAMETER_IN] = "IN", [AST_PARAMETER_OUT] = "OUT", [AST_PARAMETER_INOUT] = "INOUT"};
    enum status status = STATUS_OK;
    if (routine->kind == AST_FUNCTION) {
        put_place(row, database, routine, 0);
        info_nulls(row, 2);
        status = end_parameter(row, routine, &routine->returns);
    }
    for (uint32_t i = 0; i < routine->parameter_count && status == STATUS_OK; i++) {
        const struct stored_parameter *parameter = &routine->parameters[i];
        put_place(row, database, routine, i + 1);
        info_literal(row, modes[MIN(parameter->mode, (uint8_t)AST_PARAMETER_INOUT)]);
        info_text(row, parameter->name);
        status = end_parameter(row, routine, &parameter->type);
    }
    return status;
}

enum status info_parameters(struct info_row *row) { return each_routine(row, rows_of_parameters); }

/* ---- TRIGGERS ---- */

/* Returns ACTION_ORDER: the trigger's position, from 1, among those with the same event and timing.
 */
static uint32_t order_of(const struct stored_triggers *triggers, uint32_t place) {
    const struct stored_routine *trigger = &triggers->items[place];
    uint32_t order = 1;
    for (uint32_t i = 0; i < place; i++)
        order +=
            triggers->items[i].event == trigger->event && triggers->items[i].time == trigger->time;
    return order;
}

static enum status row_of_trigger(struct info_row *row, struct slice database,
                                  const struct stored_triggers *triggers, uint32_t place) {
    const struct stored_routine *trigger = &triggers->items[place];
    info_literal(row, CATALOG);
    info_text(row, database);
    info_text(row, trigger->name);
    info_literal(row, trigger_event_name(trigger->event));
    info_literal(row, CATALOG);
    info_text(row, database);
    info_text(row, trigger->table);
    info_uint(row, order_of(triggers, place));
    info_null(row);
    info_text(row, trigger->body);
    info_literal(row, "ROW");
    info_literal(row, trigger_time_name(trigger->time));
    info_nulls(row, 2);
    info_literal(row, "OLD");
    info_literal(row, "NEW");
    info_time(row, trigger->created_us);
    info_text(row, trigger->sql_mode);
    info_definer(row, &trigger->definer);
    info_text(row, trigger->client_charset);
    info_text(row, trigger->connection_collation);
    info_text(row, trigger->database_collation);
    return info_emit(row);
}

static enum status triggers_of_database(struct info_row *row, struct slice database) {
    struct session *session = row->session;
    struct info_walk walk = {.database = database,
                             .prefix = routine_key(row->arena, AST_TRIGGER, SLICE_EMPTY)};
    struct slice table, bytes;
    enum status status = STATUS_OK;
    while (info_walk_next(row, &walk, &table)) {
        struct stored_triggers triggers;
        const struct slice key = routine_key(row->arena, AST_TRIGGER, table);
        if (!schema_object(session->schema, database, key, &bytes)) continue;
        triggers_decode(arena_copy(row->arena, bytes), row->arena, &triggers);
        for (uint32_t i = 0; i < triggers.count && status == STATUS_OK; i++) {
            uint64_t held = privilege_table(session, database, triggers.items[i].table);
            if ((held & PRIVILEGE(TRIGGER)) != 0)
                status = row_of_trigger(row, database, &triggers, i);
        }
        if (status != STATUS_OK) return status;
    }
    return status;
}

enum status info_triggers(struct info_row *row) {
    struct info_walk walk = {0};
    struct slice database;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && info_walk_next(row, &walk, &database))
        if (info_wants(row, database, SLICE_EMPTY)) status = triggers_of_database(row, database);
    return status;
}
