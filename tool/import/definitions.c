/* definitions.c: finds the obstacles to an import, and creates the source's definitions in Tessera.
 *
 * No list of unsupported features is kept here, because it would soon be wrong. The command tries
 * each definition on the target instead, and reports the target's own error.
 */
#include <stdio.h>

#include "row/mysql_error.h"
#include "tool/import/import.h"

static void obstacle(uint32_t *count_io, const char *subject, const char *reason) {
    printf("  obstacle: %s: %s\n", subject, reason);
    (*count_io)++;
}

/* ---- checks ---- */

/* MySQL hides the objects that an account may not see, so a missing privilege would lose them
 * without any error. */
static bool check_privileges(struct importer *import, uint32_t *count_io) {
    static const char *const needed[] = {"SELECT",  "RELOAD", "SHOW VIEW",
                                         "TRIGGER", "EVENT",  "REPLICATION SLAVE"};
    const char *grant;
    if (!import_value(&import->source, &grant, "SHOW GRANTS")) return false;
    const char *end = strstr(grant, " ON *.* TO ");
    const char *global =
        arena_text(import->arena, slice_of(grant, end == NULL ? 0 : (size_t)(end - grant)));
    for (size_t i = 0; i < ARRAY_COUNT(needed) && strstr(global, "ALL PRIVILEGES") == NULL; i++)
        if (strstr(global, needed[i]) == NULL)
            obstacle(count_io, "the account on MySQL",
                     arena_printf(import->arena, "it needs %s ON *.*", needed[i]));
    return true;
}

bool definitions_check_source(struct importer *import, uint32_t *obstacle_count_io) {
    static const struct {
        const char *variable, *value;
    } needed[] = {{"log_bin", "ON"},
                  {"binlog_format", "ROW"},
                  {"log_replica_updates", "ON"},
                  {"lower_case_table_names", "0"}};
    for (size_t i = 0; i < ARRAY_COUNT(needed); i++) {
        struct import_rows rows = {.column_count = 2};
        if (!import_query(&import->source, &rows, "SHOW GLOBAL VARIABLES LIKE '%s'",
                          needed[i].variable))
            return false;
        const char *value = rows.count > 0 ? rows.cells[1] : "missing";
        if (strcmp(value, needed[i].value) != 0)
            obstacle(
                obstacle_count_io, arena_printf(import->arena, "MySQL's %s", needed[i].variable),
                arena_printf(import->arena, "it is %s, but must be %s", value, needed[i].value));
    }
    return check_privileges(import, obstacle_count_io);
}

/* Accounts are not tried, because that would let clients log in. Their plugin is what can fail. */
static bool has_known_plugin(const struct import_object *account) {
    return strstr(account->statement, " WITH 'caching_sha2_password'") != NULL ||
           strstr(account->statement, " WITH 'mysql_native_password'") != NULL;
}

bool definitions_check_catalog(struct importer *import, uint32_t *obstacle_count_io,
                               bool *has_room_out) {
    *has_room_out = true;
    const struct import_catalog *catalog = &import->catalog;
    struct arena *arena = import->arena;
    for (uint32_t i = 0; i < catalog->database_count; i++) {
        const char *found;
        if (!import_value(&import->target, &found,
                          "SELECT 1 FROM information_schema.schemata WHERE schema_name = %s",
                          import_string(arena, catalog->databases[i])))
            return false;
        if (found[0] == '\0') continue;
        *has_room_out = false;
        obstacle(obstacle_count_io, import_name(arena, catalog->databases[i]),
                 "Tessera already has this database");
    }
    for (uint32_t i = 0; i < catalog->table_count; i++)
        if (strcmp(catalog->tables[i].engine, "InnoDB") != 0)
            obstacle(obstacle_count_io, catalog->tables[i].title,
                     arena_printf(arena, "its engine %s has no snapshots; convert it to InnoDB",
                                  catalog->tables[i].engine));
    for (uint32_t i = 0; i < catalog->object_count; i++)
        if (catalog->objects[i].kind == OBJECT_ACCOUNT && !has_known_plugin(&catalog->objects[i]))
            obstacle(obstacle_count_io, catalog->objects[i].title,
                     "Tessera lacks its authentication plugin; see --no-accounts");
    return true;
}

/* ---- creating ---- */

/* Returns whether the error only says that an interrupted import has created the object. */
static bool is_repetition(const struct import_object *object, uint32_t error) {
    return (object->kind == OBJECT_TRIGGER && error == ER_TRG_ALREADY_EXISTS) ||
           (object->kind == OBJECT_EVENT && error == ER_EVENT_ALREADY_EXISTS);
}

/* Grants the privileges of a global GRANT one by one, because administrators have dozens for parts
 * of MySQL that Tessera lacks. Returns ABORTED if the statement is of another form. */
static enum status grant_singly(struct importer *import, const struct import_object *grant) {
    static const char verb[] = "GRANT ";
    const char *rest = strstr(grant->statement, " ON *.* TO ");
    struct buffer refused = buffer_of(import->arena);
    if (rest == NULL || strncmp(grant->statement, verb, strlen(verb)) != 0) return STATUS_ABORTED;
    for (const char *at = grant->statement + strlen(verb); at < rest;) {
        const int size = (int)MIN(strcspn(at, ","), (size_t)(rest - at));
        const char *one = arena_printf(import->arena, "GRANT %.*s%s", size, at, rest);
        const enum status status = sql_link_run(&import->target.link, slice_of_text(one));
        if (status == STATUS_UNAVAILABLE) return status;
        if (status != STATUS_OK) buffer_printf(&refused, " %.*s", size, at);
        at += size + 1;
    }
    printf("  note: %s does not get these privileges, which Tessera lacks:%s\n", grant->title,
           arena_text(import->arena, buffer_slice(&refused)));
    return STATUS_OK;
}

static enum status object_create(struct importer *import, const struct import_object *object) {
    static const char create_user[] = "CREATE USER ";
    struct arena *arena = import->arena;
    struct sql_link *link = &import->target.link;
    const char *statement = object->statement;
    enum status status = STATUS_OK;
    if (object->kind == OBJECT_ACCOUNT && strncmp(statement, create_user, strlen(create_user)) == 0)
        statement =
            arena_printf(arena, "CREATE USER IF NOT EXISTS %s", statement + strlen(create_user));
    if (object->database != NULL)
        status = sql_link_run(link, slice_of_text(arena_printf(
                                        arena, "USE %s", import_name(arena, object->database))));
    if (status == STATUS_OK)
        status = sql_link_run(link, slice_of_text(arena_printf(arena, "SET %s", object->settings)));
    if (status == STATUS_OK) status = sql_link_run(link, slice_of_text(statement));
    if (status != STATUS_ABORTED || is_repetition(object, link->error_number))
        return status == STATUS_UNAVAILABLE ? status : STATUS_OK;
    return object->kind == OBJECT_GRANT ? grant_singly(import, object) : status;
}

/* Creates the objects of one kind. A view may need another view, and an account its default roles,
 * so those that fail are tried again for as long as any succeeds. */
static bool kind_create(struct importer *import, enum object_kind kind, uint32_t *count_io) {
    const struct import_catalog *catalog = &import->catalog;
    const bool has_dependencies = kind == OBJECT_VIEW || kind == OBJECT_ACCOUNT;
    bool *is_created = arena_array(import->arena, bool, catalog->object_count);
    for (bool is_last = !has_dependencies;;) {
        bool has_advanced = false;
        for (uint32_t i = 0; i < catalog->object_count; i++) {
            const struct import_object *object = &catalog->objects[i];
            if (object->kind != kind || is_created[i]) continue;
            const enum status status = object_create(import, object);
            if (status == STATUS_UNAVAILABLE)
                return import_link_report(&import->target, object->statement);
            is_created[i] = status == STATUS_OK;
            has_advanced = has_advanced || is_created[i];
            if (!is_created[i] && is_last)
                obstacle(
                    count_io,
                    arena_printf(import->arena, "%s %s", object_kind_name(kind), object->title),
                    import->target.link.error);
        }
        if (is_last) return true;
        is_last = !has_advanced;
    }
}

bool definitions_create(struct importer *import, enum object_kind first, enum object_kind last,
                        uint32_t *obstacle_count_io) {
    for (enum object_kind kind = first; kind <= last; kind++)
        if (!kind_create(import, kind, obstacle_count_io)) return false;
    /* A stored program's sql_mode may have changed how the tool's own statements are read. */
    return import_run(&import->target, "SET sql_mode = '', NAMES utf8mb4");
}

bool definitions_enable_events(struct importer *import) {
    static const char create[] = "CREATE ";
    for (uint32_t i = 0; i < import->catalog.object_count; i++) {
        const struct import_object *event = &import->catalog.objects[i];
        const char *end = event->is_enabled ? strstr(event->statement, " EVENT ") : NULL;
        if (end == NULL) continue;
        /* Without the DEFINER clause, the tool's account would become the definer. */
        const char *definer = event->statement + strlen(create);
        if (!import_run(&import->target, "ALTER %.*s EVENT %s ENABLE",
                        end > definer ? (int)(end - definer) : 0, definer, event->title))
            return false;
    }
    return true;
}
