/* trigger.c: fires the row triggers of INSERT, UPDATE and DELETE.
 *
 *   INSERT   values and defaults --BEFORE--> checks, AUTO_INCREMENT --> written --AFTER-->
 *   UPDATE   assignments         --BEFORE--> checks                 --> written --AFTER-->
 *   DELETE                       --BEFORE-->                            deleted --AFTER-->
 *
 * REPLACE also fires the DELETE triggers for each row that it removes. ON DUPLICATE KEY UPDATE
 * fires BEFORE INSERT and then the UPDATE triggers. A statement with triggers is never pushed
 * down to the shards, and writes each row before it computes the next unless it has a hold
 * (hold.h). Foreign key actions fire no triggers, as in InnoDB.
 */
#include "sql/dml/private.h"

enum status dml_fire(struct execution *execution, const struct trigger_row *row) {
    if (!dml_has_triggers(execution)) return STATUS_OK;
    return execution->context->fire(execution->eval->session, row);
}

static enum status values_of(struct execution *execution, const struct bound_table *target,
                             struct slice row, struct value **values_out) {
    *values_out = NULL;
    if (row.size == 0) return STATUS_OK;
    *values_out =
        arena_array(execution->eval->arena, struct value, target->base->layout->column_count);
    return dml_decode(execution, target, row, *values_out);
}

enum status dml_fire_write(struct execution *execution, const struct bound_table *target,
                           enum ast_trigger_time time, const struct row_write *write) {
    static const enum ast_trigger_event events[] = {
        [ROW_INSERT] = AST_ON_INSERT, [ROW_UPDATE] = AST_ON_UPDATE, [ROW_DELETE] = AST_ON_DELETE};
    if (!dml_has_triggers(execution)) return STATUS_OK;
    struct value *old, *new;
    enum status status = values_of(execution, target, write->old_row, &old);
    if (status == STATUS_OK) status = values_of(execution, target, write->row, &new);
    if (status != STATUS_OK) return status;
    const struct trigger_row row = {.table = target->base,
                                    .time = time,
                                    .event = events[write->kind],
                                    .old = old,
                                    .new = new,
                                    .arena = execution->eval->arena};
    return execution->context->fire(execution->eval->session, &row);
}
