/* histogram.c: ANALYZE TABLE .. UPDATE HISTOGRAM and DROP HISTOGRAM.
 *
 * The planner samples the rows by itself, so Tessera stores no histogram for these statements. They
 * must still succeed, because mysqldump writes one for each histogram (ADMIN-2). They check their
 * names and return MySQL's rows, in which most mistakes are a row instead of an error.
 */
#include "base/slice_map.h"
#include "base/yielding_sort.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/json/json.h"
#include "row/text/collation.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/ddl/ddl.h"
#include "sql/statement/statement.h"

#define BUCKETS_MAX 1024
#define NAME_WORK   256 /* The cost of looking up one column, for waiter_count. */

struct histogram_request {
    struct session *session;
    const struct ast_maintain *ast;
    const struct table_definition *table; /* NULL if the statement has named no suitable table. */
    const char *title;                    /* The result's column Table. */
};

static enum status send_row(const struct histogram_request *request, const char *type,
                            const char *text) {
    const struct value row[] = {value_of_system_text(slice_of_text(request->title)),
                                value_of_system_text(SLICE_LITERAL("histogram")),
                                value_of_system_text(slice_of_text(type)),
                                value_of_system_text(slice_of_text(text))};
    return answer_row(request->session, row, ARRAY_COUNT(row));
}

static enum status check_distinct_columns(struct session *session,
                                          const struct ast_identifiers *names) {
    struct slice_map seen;
    enum status status = STATUS_OK;
    slice_map_open(&seen, session_source(session), random_u64(&session->server->random));
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++) {
        struct slice *name = &names->items[i];
        waiter_count(session->waiter, NAME_WORK);
        if (slice_map_put(&seen, charset_lower_name(*name, session->frame->arena), name) != NULL)
            status = diagnostics_error(session->frame->diagnostics, ER_DUP_FIELDNAME,
                                       session_text(session, *name));
    }
    slice_map_close(&seen);
    return status;
}

/* Sets the request's title and table. Returns why the table can have no histogram, or NULL. */
static const char *find_table(struct histogram_request *request, struct slice database) {
    struct session *session = request->session;
    struct arena *arena = session->frame->arena;
    const struct slice name = request->ast->tables.items[0].object;
    struct view view;
    if (request->ast->tables.count > 1)
        return "Only one table can be specified while modifying histogram statistics.";
    request->title =
        arena_printf(arena, "%s.%s", arena_text(arena, database), arena_text(arena, name));
    const struct table *table = catalog_find(session, database, name);
    if (table != NULL && table_is_temporary(table))
        return "Cannot create histogram statistics for a temporary table.";
    if (table != NULL) {
        request->table = table->definition;
        return NULL;
    }
    if (view_find(session, database, name, &view))
        return "Cannot create histogram statistics for a view.";
    if (built_in_table(session, database, name) != NULL)
        return "Histograms are not supported on the MySQL system schema.";
    if (!schema_has_database(session->schema, database) && !catalog_is_virtual(database))
        return arena_printf(arena, "Unknown database '%s'", arena_text(arena, database));
    return arena_printf(arena, "Table '%s' doesn't exist", request->title);
}

/* Returns why the column can have no histogram, as the end of a sentence, or NULL. */
static const char *column_refusal(const struct table_definition *table, struct slice name) {
    const int32_t column = table_find_column(table, name);
    if (column < 0) return "does not exist";
    const struct column_type *type = &table->columns[column].type;
    if (type->kind == COLUMN_JSON || (type->flags & (COLUMN_SPATIAL | COLUMN_VECTOR)) != 0)
        return "has an unsupported data type";
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if ((i == 0 || index->kind == INDEX_UNIQUE) && index->part_count == 1 &&
            index_has_column(index, (uint32_t)column))
            return "is covered by a single-part unique index";
    }
    return NULL;
}

/* Sets *refusal_out if the text of USING DATA is not JSON. Its contents are not examined. */
static enum status check_data(const struct histogram_request *request, const char **refusal_out) {
    struct session *session = request->session;
    struct json_reading reading = {.waiter = session->waiter, .is_validation_only = true};
    struct json unused;
    if (request->ast->columns.count > 1) {
        *refusal_out =
            "Only one column can be specified while modifying histogram statistics with JSON data.";
        return STATUS_OK;
    }
    const enum status status =
        json_read(request->ast->data, session->frame->arena, &reading, &unused);
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    if (status != STATUS_OK) *refusal_out = "JSON format error.";
    return STATUS_OK;
}

static enum status send_column(const struct histogram_request *request, struct slice name) {
    struct arena *arena = request->session->frame->arena;
    const char *refusal = column_refusal(request->table, name), *column = arena_text(arena, name);
    const bool drops = request->ast->drop_histogram;
    waiter_count(request->session->waiter, NAME_WORK);
    if (refusal == NULL)
        return send_row(request, "status",
                        arena_printf(arena, "Histogram statistics %s for column '%s'.",
                                     drops ? "removed" : "created", column));
    return send_row(
        request, "Error",
        drops ? arena_printf(arena, "No histogram statistics found for column '%s'.", column)
              : arena_printf(arena, "The column '%s' %s.", column, refusal));
}

static int compare_names(const void *a, const void *b, void *of) {
    (void)of;
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* MySQL sorts the rows by the bytes of the names. UPDATE spells a name as the table does. */
static enum status send_columns(const struct histogram_request *request) {
    struct session *session = request->session;
    const struct ast_identifiers *names = &request->ast->columns;
    struct yielding_sort sort = {.items =
                                     arena_array(session->frame->arena, const void *, names->count),
                                 .count = names->count,
                                 .compare = compare_names,
                                 .arena = session->frame->arena,
                                 .waiter = session->waiter};
    for (uint32_t i = 0; i < names->count; i++) {
        const int32_t column = table_find_column(request->table, names->items[i]);
        waiter_count(session->waiter, NAME_WORK);
        sort.items[i] = column >= 0 && request->ast->update_histogram
                            ? &request->table->columns[column].name
                            : &names->items[i];
    }
    enum status status = yielding_sort(&sort);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        status = send_column(request, *(const struct slice *)sort.items[i]);
    return status;
}

enum status histogram_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_maintain *ast = statement->maintain;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct histogram_request request = {.session = session, .ast = ast, .title = ""};
    struct slice database;
    if (ast->has_buckets && (ast->buckets == 0 || ast->buckets > BUCKETS_MAX))
        return diagnostics_error(diagnostics, ER_DATA_OUT_OF_RANGE, "Number of buckets",
                                 "ANALYZE TABLE");
    enum status status = catalog_database(session, ast->tables.items[0].schema, &database);
    if (status == STATUS_OK) status = ddl_check_distinct(session, &ast->tables);
    if (status == STATUS_OK) status = check_distinct_columns(session, &ast->columns);
    if (status != STATUS_OK) return status;
    const char *refusal = find_table(&request, database);
    if (refusal == NULL && ast->has_data) status = check_data(&request, &refusal);
    if (status != STATUS_OK) return status;
    maintain_columns(session);
    if (refusal != NULL) return send_row(&request, "Error", refusal);
    diagnostics_no_effect(diagnostics, ast->drop_histogram ? "DROP HISTOGRAM" : "UPDATE HISTOGRAM");
    return send_columns(&request);
}
