/* dml.c: the entry point for statements that change rows. */
#include "sql/dml/fill.h"
#include "sql/dml/private.h"

static enum status run(struct execution *execution, struct exec_result *result) {
    switch (execution->context->plan->kind) {
    case BOUND_INSERT: return dml_insert(execution, result);
    case BOUND_MODIFY: return dml_modify(execution, result);
    case BOUND_QUERY: break;
    }
    UNREACHABLE();
}

enum status dml_statement(struct exec_context *context, struct exec_result *result_out) {
    struct execution execution;
    *result_out = (struct exec_result){0};
    enum status status = execution_open(&execution, context);
    if (status == STATUS_OK) status = run(&execution, result_out);
    if (status == STATUS_OK && exec_has_deferred_error(&execution)) status = STATUS_INVALID;
    execution_close(&execution);
    if (context->fill != NULL) dml_fill_close(context->fill);
    return status;
}
