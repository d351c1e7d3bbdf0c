/* exec/json_table.c: the operator for JSON_TABLE, which returns the rows of a JSON document.
 *
 * The document is evaluated when the first row is requested, and again after each rewind, because
 * it may read columns of the outer row (sql/exec/lateral_join.c).
 */
#include "sql/exec/execution.h"
#include "sql/expr/json/args.h"
#include "sql/expr/json/table.h"

struct json_table_stage {
    struct stage stage;
    struct arena *arena; /* holds the document */
    struct json document;
    struct json_table_cursor cursor;
    bool is_started;
};

static enum status document_start(struct json_table_stage *self, struct execution *execution) {
    struct eval_context *context = execution->eval;
    struct arena *temporaries = context->arena;
    bool is_null;
    arena_reset(self->arena);
    context->arena = self->arena;
    enum status status =
        json_read_lazy(self->stage.node->table->document, context, 0, &self->document, &is_null);
    context->arena = temporaries;
    if (status != STATUS_OK) return status;
    if (is_null) return STATUS_END;
    json_table_start(&self->cursor, &self->document, execution->eval);
    self->is_started = true;
    return STATUS_OK;
}

static enum status json_table_next_row(struct stage *stage, struct execution *execution) {
    struct json_table_stage *self = (struct json_table_stage *)stage;
    const struct bound_table *table = stage->node->table;
    enum status status = self->is_started ? STATUS_OK : document_start(self, execution);
    if (status == STATUS_OK) status = json_table_next(&self->cursor, execution->eval);
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++) {
        if (table->columns[i] != NULL)
            execution->slots[table->columns[i]->slot] = self->cursor.row[i];
    }
    return status;
}

static void json_table_rewind(struct stage *stage, struct execution *execution) {
    (void)execution;
    ((struct json_table_stage *)stage)->is_started = false;
}

struct stage *exec_json_table_open(struct execution *execution, const struct plan_node *node) {
    struct json_table_stage *self = arena_new(execution->arena, struct json_table_stage);
    const struct json_table *table = node->table->json_table;
    self->stage.next = json_table_next_row;
    self->stage.rewind = json_table_rewind;
    self->arena = exec_arena_open(execution);
    json_table_open(&self->cursor, table, execution->arena);
    for (uint32_t i = 0; i < table->level_count; i++) {
        self->cursor.levels[i].places_arena = exec_arena_open(execution);
        self->cursor.levels[i].values_arena = exec_arena_open(execution);
    }
    return &self->stage;
}
