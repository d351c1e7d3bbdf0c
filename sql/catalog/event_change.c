/* catalog/event_change.c: the server's own changes of the dictionary for events. It creates
 * their system tables, and disables an event that must not run.
 *
 * Several daemons may create the tables at once. The controller refuses all but the first.
 */

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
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

/* Creates the next missing table, and releases `how->schema`. Returns END if none is missing. */
static enum status create_next(const struct event_change *how) {
    for (enum system_table which = 0; which < SYSTEM_TABLE_COUNT; which++) {
        if (system_table_find(how->schema, which) == NULL) return create(how, which);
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
        status = create_next(&how);
        bool is_race_lost =
            status == STATUS_DUPLICATE || status == STATUS_OLD_SCHEMA || status == STATUS_NOT_FOUND;
        if (is_race_lost) status = ++lost_count < LOST_RACES_MAX ? STATUS_OK : STATUS_UNAVAILABLE;
    }
    arena_close(&arena);
    /* The call is safe to repeat, so an unknown outcome is reported as an error that the caller
     * can retry. */
    if (status == STATUS_UNKNOWN_OUTCOME) return STATUS_UNAVAILABLE;
    return status == STATUS_END ? STATUS_OK : status;
}

enum status event_tables_ensure(struct session *session) {
    struct cluster *cluster = session_cluster(session);
    if (system_table_find(session->schema, SYSTEM_EVENT_RUN) != NULL &&
        system_table_find(session->schema, SYSTEM_EVENT_ATTEMPT) != NULL)
        return STATUS_OK;
    schema_release(cluster, session->schema);
    session->schema = NULL;
    enum status status =
        event_tables_make(session->server, session->waiter, session->settings->table_lock_wait_s);
    session->schema = schema_hold(cluster);
    return status;
}
