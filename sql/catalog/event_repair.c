/* catalog/event_repair.c: changes that the server makes to keep events working: it creates and
 * repairs their tables, and disables an event that must not run.
 *
 * Earlier releases let an administrator alter or drop the system tables. An altered table is
 * renamed, because it may hold that administrator's data, and a new one is created. Without the old
 * mysql.event_run, the server cannot tell whether a one-time event in the past has run. It disables
 * such events first, because a second run may do more harm than none.
 *
 * Several daemons may repair at once. Each step is one change of the dictionary that the controller
 * refuses when another daemon was faster.
 */
#include <inttypes.h>

#include "sql/catalog/event.h"
#include "sql/catalog/system_table.h"
#include "sql/common/quote.h"

#define LOST_RACES_MAX 16

static void log_line(const struct sql_server *server, const char *line) {
    if (server->options.log != NULL) server->options.log(line);
}

enum status event_disable(const struct event_change *how, struct slice database,
                          const struct stored_routine *event, const char *reason) {
    struct arena *arena = how->arena;
    struct stored_routine disabled = *event;
    struct buffer bytes = buffer_of(arena), name = buffer_of(arena), definer = buffer_of(arena);
    disabled.schedule.status = AST_EVENT_DISABLED;
    disabled.altered_us = how->server->wall_us;
    routine_encode(&disabled, &bytes);
    quote_name(&name, database);
    buffer_append_byte(&name, '.');
    quote_name(&name, event->name);
    /* The ALTER EVENT that the log message recommends must name the DEFINER. Otherwise an
     * administrator who runs it would become the definer of another account's code. */
    quote_name(&definer, event->definer.user);
    buffer_append_byte(&definer, '@');
    quote_name(&definer, event->definer.host);
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = database,
                                      .name = routine_key(arena, AST_EVENT, event->name),
                                      .object = buffer_slice(&bytes),
                                      .based_on = schema_version(how->schema),
                                      .wait_s = how->wait_s,
                                      .held = how->schema};
    enum status status = cluster_ddl(how->server->options.cluster, how->waiter, &change);
    if (status != STATUS_OK) return status;
    const char *text = arena_text(arena, buffer_slice(&name));
    log_line(how->server,
             arena_printf(arena,
                          "Event Scheduler: event %s is disabled, because %s. Check it "
                          "with SHOW CREATE EVENT %s. To run it again, use "
                          "ALTER DEFINER = %s EVENT %s ENABLE.",
                          text, reason, text, arena_text(arena, buffer_slice(&definer)), text));
    return STATUS_OK;
}

static enum status set_aside(const struct event_change *how, const struct table *damaged) {
    const struct table_definition *definition = damaged->definition;
    const char *name = arena_text(how->arena, definition->name);
    const char *new_name = arena_printf(how->arena, "%s_damaged_%" PRIu64, name, definition->id);
    const struct ddl_rename rename = {SYSTEM_DATABASE, definition->name, SYSTEM_DATABASE,
                                      slice_of_text(new_name)};
    const struct ddl_change change = {.kind = DDL_RENAME_TABLE,
                                      .renames = &rename,
                                      .rename_count = 1,
                                      .wait_s = how->wait_s,
                                      .held = how->schema};
    enum status status = cluster_ddl(how->server->options.cluster, how->waiter, &change);
    if (status != STATUS_OK) return status;
    log_line(how->server,
             arena_printf(how->arena,
                          "the system table mysql.%s does not have the definition that the server "
                          "needs. It was renamed to mysql.%s and is created anew. Drop the renamed "
                          "table unless you need its rows.",
                          name, new_name));
    return STATUS_OK;
}

static enum status create(const struct event_change *how, enum system_table which) {
    struct table_definition *definition = system_table_definition(which, how->arena);
    definition->created_epoch_s = how->server->wall_us / 1000000;
    const struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                      .database = definition->database,
                                      .name = definition->name,
                                      .definition = definition,
                                      .wait_s = how->wait_s,
                                      .held = how->schema};
    return cluster_ddl(how->server->options.cluster, how->waiter, &change);
}

/* Finds an enabled one-time event whose time has passed. */
static bool find_past(const struct event_change *how, struct slice *database_out,
                      struct stored_routine *event_out) {
    struct schema_cursor databases = {0};
    while (schema_next_database(how->schema, &databases, database_out)) {
        struct schema_cursor events = {0};
        while (event_next(how->schema, *database_out, &events, how->arena, event_out)) {
            const struct stored_schedule *schedule = &event_out->schedule;
            if (schedule->status == AST_EVENT_ENABLED && !schedule->is_repeated &&
                schedule->starts_s <= (int64_t)(how->server->wall_us / 1000000))
                return true;
        }
    }
    return false;
}

/* Makes the next dictionary change that the system tables of events need, and releases
 * `how->schema`. Returns END if all of those tables are intact. */
static enum status repair_step(const struct event_change *how) {
    for (enum system_table which = 0; which < SYSTEM_TABLE_COUNT; which++) {
        struct stored_routine event;
        struct slice database;
        if (system_table_find(how->schema, which) != NULL) continue;
        const struct table *damaged =
            schema_table(how->schema, SYSTEM_DATABASE, system_table_name(which));
        if (damaged != NULL) return set_aside(how, damaged);
        if (which == SYSTEM_EVENT_RUN && find_past(how, &database, &event))
            return event_disable(how, database, &event,
                                 "mysql.event_run was lost, and the event may have run already");
        return create(how, which);
    }
    schema_release(how->server->options.cluster, how->schema);
    return STATUS_END;
}

enum status event_tables_make(struct sql_server *server, struct waiter *waiter, uint32_t wait_s) {
    struct arena arena;
    enum status status = STATUS_OK;
    arena_open(&arena, server->source, 0);
    for (uint32_t lost_count = 0; status == STATUS_OK; arena_reset(&arena)) {
        const struct event_change how = {server, waiter, schema_hold(server->options.cluster),
                                         &arena, wait_s};
        status = repair_step(&how);
        bool is_race_lost =
            status == STATUS_DUPLICATE || status == STATUS_OLD_SCHEMA || status == STATUS_NOT_FOUND;
        if (is_race_lost) status = ++lost_count < LOST_RACES_MAX ? STATUS_OK : STATUS_UNAVAILABLE;
    }
    arena_close(&arena);
    /* The repair is safe to repeat, so an unknown outcome is reported as an error that the caller
     * can retry. */
    if (status == STATUS_UNKNOWN_OUTCOME) return STATUS_UNAVAILABLE;
    return status == STATUS_END ? STATUS_OK : status;
}

bool event_tables_need_repair(const struct schema *schema, struct arena *arena) {
    bool is_missing = false;
    for (enum system_table which = 0; which < SYSTEM_TABLE_COUNT; which++)
        is_missing |= system_table_find(schema, which) == NULL;
    struct schema_cursor databases = {0};
    for (struct slice database;
         is_missing && schema_next_database(schema, &databases, &database);) {
        struct schema_cursor events = {0};
        struct stored_routine event;
        if (event_next(schema, database, &events, arena, &event)) return true;
    }
    return false;
}
