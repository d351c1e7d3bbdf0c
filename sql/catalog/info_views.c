/* info_views.c: the tables of information_schema that list views, and the objects that they use. */
#include "row/text/collation.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/parse/parse.h"

/* ---- VIEWS ---- */

static bool sees_text(struct session *session, const struct table_definition *definition,
                      const struct view *view) {
    const uint64_t needed = PRIVILEGE(SELECT) | PRIVILEGE(SHOW_VIEW);
    struct account_name definer;
    view_definer(view, session->frame->arena, &definer.user, &definer.host);
    return principal_is_account(session_principal(session), &definer) ||
           (privilege_table(session, definition->database, definition->name) & needed) == needed;
}

static enum status row_of_views(struct info_row *row, const struct table_definition *definition,
                                const struct table *base) {
    static const char *const check_options[] = {[VIEW_CHECK_NONE] = "NONE",
                                                [VIEW_CHECK_LOCAL] = "LOCAL",
                                                [VIEW_CHECK_CASCADED] = "CASCADED"};
    struct view view;
    (void)base;
    if ((definition->options & TABLE_VIEW) == 0) return STATUS_OK;
    if (!built_in_or_stored_view(row->session, definition->database, definition->name, &view))
        return STATUS_OK;
    info_table_name(row, definition->database, definition->name);
    info_text(row, sees_text(row->session, definition, &view) ? view.text : SLICE_EMPTY);
    info_literal(row, check_options[view.check]);
    info_literal(row, view.is_updatable ? "YES" : "NO");
    struct slice user, host;
    view_definer(&view, row->arena, &user, &host);
    info_literal(row, arena_printf(row->arena, "%s@%s", arena_text(row->arena, user),
                                   arena_text(row->arena, host)));
    info_literal(row, view.is_invoker ? "INVOKER" : "DEFINER");
    info_literal(row, "utf8mb4");
    info_literal(row, collation_find(view.collation)->name);
    return info_emit(row);
}

enum status info_views(struct info_row *row) { return info_each_table(row, row_of_views); }

/* ---- VIEW_TABLE_USAGE and VIEW_ROUTINE_USAGE ---- */

/* Binds a view's query, whose own accesses and calls then have no security context. For an invalid
 * view, they end where binding failed. Returns NULL if the session may not see a view's text. */
static const struct bound_statement *uses_of(struct info_row *row,
                                             const struct table_definition *definition) {
    struct session *session = row->session;
    struct view view;
    struct parse_result parsed;
    if ((definition->options & TABLE_VIEW) == 0 ||
        !built_in_or_stored_view(session, definition->database, definition->name, &view) ||
        !sees_text(session, definition, &view))
        return NULL;
    const struct parse_input text = {.text = view.text, .waiter = session->waiter};
    if (parse_statement(row->arena, &text, &parsed) != STATUS_OK) return NULL;
    struct bound_statement *bound = NULL;
    struct diagnostics ignored;
    struct catalog catalog;
    diagnostics_open(&ignored, row->arena, 0);
    frame_push(session)->diagnostics = &ignored;
    catalog_open(&catalog, session);
    catalog.base.find_temporary = NULL; /* A temporary table of the same name must not stand in. */
    struct bind_input input = catalog_bind_input(&catalog, row->arena);
    input.database = view.database;
    input.connection_collation = view.collation;
    (void)!bind_statement(&input, parsed.statement, &bound);
    frame_pop(session);
    return bound;
}

static enum status row_of_use(struct info_row *row, const struct table_definition *view,
                              struct slice database, struct slice name) {
    info_table_name(row, view->database, view->name);
    info_table_name(row, database, name);
    return info_emit(row);
}

static enum status rows_of_tables(struct info_row *row, const struct table_definition *definition,
                                  const struct table *base) {
    const struct bound_statement *bound = base == NULL ? uses_of(row, definition) : NULL;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; bound != NULL && i < bound->access_count && status == STATUS_OK; i++) {
        const struct bound_access *used = &bound->accesses[i];
        if (used->security == NULL &&
            (catalog_is_virtual(used->schema) ||
             privilege_any_on_table(row->session, used->schema, used->table)))
            status = row_of_use(row, definition, used->schema, used->table);
    }
    return status;
}

enum status info_view_table_usage(struct info_row *row) {
    /* TABLE_SCHEMA and TABLE_NAME name the used table, so their conditions do not select views. */
    row->database_columns = BIT(1);
    row->table_columns = BIT(2);
    return info_each_table(row, rows_of_tables);
}

static bool is_called_earlier(const struct bound_call *calls, uint32_t place) {
    for (uint32_t i = place; i-- > 0;)
        if (calls[i].security == NULL && slice_equal(calls[i].schema, calls[place].schema) &&
            slice_equal_nocase(calls[i].name, calls[place].name))
            return true;
    return false;
}

static enum status rows_of_routines(struct info_row *row, const struct table_definition *definition,
                                    const struct table *base) {
    const struct bound_statement *bound = base == NULL ? uses_of(row, definition) : NULL;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; bound != NULL && i < bound->call_count && status == STATUS_OK; i++) {
        const struct ast_name name = {.schema = bound->calls[i].schema,
                                      .object = bound->calls[i].name};
        struct stored_routine routine;
        if (bound->calls[i].security == NULL && !is_called_earlier(bound->calls, i) &&
            routine_find(row->session, AST_FUNCTION, &name, &routine, NULL) &&
            info_sees_routine(row->session, name.schema, &routine))
            status = row_of_use(row, definition, name.schema, routine.name);
    }
    return status;
}

enum status info_view_routine_usage(struct info_row *row) {
    /* SPECIFIC_SCHEMA names the function's database, so its conditions do not select views. */
    row->database_columns = BIT(1);
    return info_each_table(row, rows_of_routines);
}
