/* built_in.c: resolves the names of the tables and views that are part of the program. */
#include "sql/catalog/built_in.h"

#include "cluster/dictionary.h"
#include "row/text/collation.h"
#include "sql/catalog/info_schema.h"

struct sys_view {
    const char *name, *query;
};
#include "sql/catalog/sys_views.h"

bool built_in_is_database(struct slice database) {
    return slice_equal(database, SYS_DATABASE) || slice_equal(database, TESSERA_DATABASE);
}

bool built_in_or_stored_database(const struct session *session, struct slice database) {
    return catalog_is_virtual(database) || built_in_is_database(database) ||
           schema_has_database(session->schema, database);
}

static bool is_stored(struct session *session, struct slice database, struct slice name) {
    struct slice view;
    return schema_table(session->schema, database, name) != NULL ||
           catalog_view(session, database, name, &view);
}

/* Grants and stored names distinguish case, so another spelling is another table. */
static bool is_named(const struct virtual_table *table, struct slice database, struct slice name) {
    return slice_equal(table->definition->database, database) &&
           slice_equal(table->definition->name, name);
}

static const struct sys_view *sys_view_of(struct slice database, struct slice name) {
    if (!slice_equal(database, SYS_DATABASE)) return NULL;
    for (size_t i = 0; i < ARRAY_COUNT(sys_views); i++)
        if (slice_equal(name, slice_of_text(sys_views[i].name))) return &sys_views[i];
    return NULL;
}

/* Returns whether a stored object of this name takes precedence (BUILT-IN-1, BUILT-IN-5). */
static bool can_be_hidden(struct slice database, struct slice name) {
    static const char *const fixed[] = {"db",
                                        "default_roles",
                                        "general_log",
                                        "global_grants",
                                        "innodb_index_stats",
                                        "innodb_table_stats",
                                        "proxies_priv",
                                        "role_edges",
                                        "slow_log",
                                        "tables_priv",
                                        "user"};
    if (!slice_equal(database, SYSTEM_DATABASE)) return built_in_is_database(database);
    for (size_t i = 0; i < ARRAY_COUNT(fixed); i++)
        if (slice_equal(name, slice_of_text(fixed[i]))) return false;
    return true;
}

bool built_in_has_name(const struct session *session, struct slice database, struct slice name) {
    if (!can_be_hidden(database, name)) return false;
    const struct virtual_table *table = info_schema_find(session->server->info, database, name);
    return table != NULL ? is_named(table, database, name) : sys_view_of(database, name) != NULL;
}

const struct virtual_table *built_in_table(struct session *session, struct slice database,
                                           struct slice name) {
    const struct virtual_table *table = info_schema_find(session->server->info, database, name);
    if (table == NULL || catalog_is_virtual(database)) return table;
    if (!is_named(table, database, name)) return NULL;
    return can_be_hidden(database, name) && is_stored(session, database, name) ? NULL : table;
}

bool built_in_or_stored_view(struct session *session, struct slice database, struct slice name,
                             struct view *view_out) {
    if (view_find(session, database, name, view_out)) return true;
    const struct sys_view *view = sys_view_of(database, name);
    if (view == NULL || is_stored(session, database, name)) return false;
    *view_out = (struct view){.definer = SLICE_LITERAL("`mysql.sys`@`localhost`"),
                              .database = SYS_DATABASE,
                              .algorithm = SLICE_LITERAL("TEMPTABLE"),
                              .text = slice_of_text(view->query),
                              .is_invoker = true,
                              .collation = COLLATION_DEFAULT};
    return true;
}

struct slice built_in_view_name(uint32_t index) {
    return index < ARRAY_COUNT(sys_views) ? slice_of_text(sys_views[index].name) : SLICE_EMPTY;
}
