/* partition.c: checks that a row belongs to a partition which the statement may write.
 *
 * The check uses the encoded row, as cluster/ does when it routes the write
 * (row/table/partition.h).
 */
#include "row/table/partition.h"
#include "sql/dml/private.h"

static enum status report(struct execution *execution, enum mysql_error error, const char *text) {
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if ((execution->eval->mode & EVAL_IGNORE) == 0)
        return diagnostics_error(diagnostics, error, text);
    diagnostics_warn(diagnostics, CONDITION_WARNING, error, text);
    return STATUS_END;
}

/* Formats the partitioning value for the error message. For COLUMNS partitioning, MySQL prints a
 * fixed phrase instead of the values. */
static const char *partition_value_text(struct execution *execution,
                                        const struct partition_rule *rule, struct slice row) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (rule->partitioning->flags & PARTITIONING_COLUMNS) return "from column_list";
    struct value value =
        row_value(rule->key->row, row, rule->partitioning->columns[0], execution->eval->arena);
    if (value_is_null(&value)) return "NULL";
    return arena_text(execution->eval->arena, value_text(&value, memory));
}

static bool is_named(const struct partition_set *partitions, int32_t place) {
    for (uint32_t i = 0; i < partitions->count; i++)
        if (partitions->places[i] == place) return true;
    return false;
}

enum status dml_check_partition(struct execution *execution, const struct bound_table *table,
                                struct slice row) {
    const struct partition_rule *rule = table->base->partitions;
    if (rule == NULL) return STATUS_OK;
    struct arena *arena = execution->eval->arena;
    const struct arena_mark mark = arena_mark(arena);
    int32_t place = partition_of_row(rule, row, arena);
    arena_release(arena, &mark);
    if (place == PARTITION_NONE)
        return report(execution, ER_NO_PARTITION_FOR_GIVEN_VALUE,
                      partition_value_text(execution, rule, row));
    if (table->partitions == NULL || is_named(table->partitions, place)) return STATUS_OK;
    return report(execution, ER_ROW_DOES_NOT_MATCH_GIVEN_PARTITION_SET, "");
}
