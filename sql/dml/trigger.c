/* dml/trigger.c: where in the life of a row do the triggers of its table run?
 *
 *   INSERT   values and defaults --BEFORE--> checks, AUTO_INCREMENT --> written --AFTER-->
 *   UPDATE   assignments         --BEFORE--> checks                 --> written --AFTER-->
 *   DELETE                       --BEFORE-->                            deleted --AFTER-->
 *
 * REPLACE fires DELETE's for each row that gives way, ON DUPLICATE KEY UPDATE those of INSERT
 * (BEFORE) and of UPDATE. A statement whose tables have triggers writes each row before it looks at
 * the next one, and sends no change to the shards to be made there. What foreign keys do to other
 * rows fires nothing, as in InnoDB.
 */
#include "sql/dml/private.h"

enum status dml_fire(struct execution *execution, const struct trigger_row *row) {
    if (!dml_has_triggers(execution)) return STATUS_OK;
    return execution->context->fire(execution->eval->session, row);
}

static struct value *values_of(struct execution *execution, const struct table *table,
                               struct slice row) {
    if (row.size == 0) return NULL;
    struct value *values =
        arena_array(execution->eval->arena, struct value, table->layout->column_count);
    row_values(table->layout, row, execution->eval->arena, values);
    return values;
}

enum status dml_fire_write(struct execution *execution, const struct table *table,
                           enum ast_trigger_time time, const struct row_write *write) {
    static const enum ast_trigger_event events[] = {
        [ROW_INSERT] = AST_ON_INSERT, [ROW_UPDATE] = AST_ON_UPDATE, [ROW_DELETE] = AST_ON_DELETE};
    if (!dml_has_triggers(execution)) return STATUS_OK;
    const struct trigger_row row = {.table = table,
                                    .time = time,
                                    .event = events[write->kind],
                                    .old = values_of(execution, table, write->old_row),
                                    .new = values_of(execution, table, write->row),
                                    .arena = execution->eval->arena};
    return execution->context->fire(execution->eval->session, &row);
}
