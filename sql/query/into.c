/* into.c: SELECT .. INTO @a, @b, which stores a row in user variables.
 *
 * A result sink assigns the first row as it arrives. A second row fails with ER_TOO_MANY_ROWS
 * (1172). An empty result leaves the variables unchanged and raises the warning ER_SP_FETCH_NO_DATA
 * (1329). INTO OUTFILE and INTO DUMPFILE would write files on the server, so they fail as they do
 * in MySQL when secure_file_priv is NULL.
 */
#include "sql/catalog/privilege.h"
#include "sql/query/query.h"
#include "sql/session/user_variable.h"

static struct into *into_of(struct result_sink *sink) {
    return CONTAINER_OF(sink, struct into, sink);
}

enum status into_check(struct session *session, const struct bound_query *query) {
    const struct ast_into *into = query->into;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (into == NULL) return STATUS_OK;
    if (into->kind != AST_INTO_VARIABLES) {
        enum status status = privilege_check_global(session, PRIVILEGE(FILE));
        if (status != STATUS_OK) return status;
        return diagnostics_error(diagnostics, ER_OPTION_PREVENTS_STATEMENT, "--secure-file-priv");
    }
    if (into->variables.count != query->column_count)
        return diagnostics_error(diagnostics, ER_WRONG_NUMBER_OF_COLUMNS_IN_SELECT);
    for (uint32_t i = 0; i < into->variables.count; i++) {
        const struct ast_expr *target = into->variables.items[i];
        if (target->kind == AST_EXPR_USER_VARIABLE) continue;
        return diagnostics_error(diagnostics, ER_SP_UNDECLARED_VAR,
                                 arena_text(session->frame->arena, target->column.column));
    }
    return STATUS_OK;
}

static void into_columns(struct result_sink *sink, const struct result_column *columns,
                         uint32_t count) {
    struct into *into = into_of(sink);
    CHECK(count == into->targets->variables.count);
    into->columns = columns;
}

static enum status into_row(struct result_sink *sink, const struct value *values, uint32_t count) {
    struct into *into = into_of(sink);
    if (into->row_count++ > 0)
        return diagnostics_error(into->session->frame->diagnostics, ER_TOO_MANY_ROWS);
    for (uint32_t i = 0; i < count; i++) {
        struct value value =
            value_named(&values[i], &into->columns[i].type, into->session->frame->arena);
        struct slice name = into->targets->variables.items[i]->variable.name;
        enum status status = user_variable_set(into->session, name, &value);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

struct result_sink *into_open(struct into *into, struct session *session,
                              const struct ast_into *targets) {
    /* This recorder only supplies the sink's other callbacks, which do nothing or refuse the call.
     */
    struct recorder refuser;
    recorder_open(&refuser, session->frame->arena, 0);
    *into = (struct into){.sink = refuser.sink, .session = session, .targets = targets};
    into->sink.columns = into_columns;
    into->sink.row = into_row;
    return &into->sink;
}

void into_end(const struct into *into, struct exec_result *result) {
    result->has_rows = 0;
    result->affected_rows = into->row_count;
    if (into->row_count == 0)
        diagnostics_warn(into->session->frame->diagnostics, CONDITION_WARNING, ER_SP_FETCH_NO_DATA);
}
