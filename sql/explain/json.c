/* explain/json.c: EXPLAIN FORMAT=JSON, with the objects of version 1 of MySQL's format.
 *
 * The objects nest in this order:
 *
 *     query_block > ordering_operation > windowing > grouping_operation > duplicates_removal >
 *     nested_loop of tables, or one table
 *
 * A materialized table contains the query_block of its query. Costs are in the planner's own unit,
 * which is one row read (plan/cost.h).
 */
#include "row/json/json.h"
#include "row/table/spatial_key.h"
#include "sql/explain/private.h"
#include "sql/expr/function.h"
#include "sql/plan/shard_join.h"

struct report {
    const struct plan_shard_join *joins; /* the pushed-down joins above, or NULL */
    struct execution *execution;
    struct buffer out;
    uint32_t depth, select_count;
    bool has_member; /* the current object or array is not empty, so a comma is needed */
    /* The last FILTER passed on the way down. Its conditions are printed with the next table. */
    const struct plan_node *filter;
};

/* ---- JSON ---- */

static void print_key(struct report *report, const char *name) {
    if (report->has_member) buffer_append_byte(&report->out, ',');
    if (report->depth > 0) buffer_append_byte(&report->out, '\n');
    for (uint32_t i = 0; i < report->depth; i++) buffer_append(&report->out, SLICE_LITERAL("  "));
    if (name != NULL) buffer_printf(&report->out, "\"%s\": ", name);
    report->has_member = true;
}

static void begin(struct report *report, const char *name, char bracket) {
    print_key(report, name);
    buffer_append_byte(&report->out, (uint8_t)bracket);
    report->depth++;
    report->has_member = false;
}

static void end(struct report *report, char bracket) {
    report->depth--;
    if (report->has_member) buffer_append_byte(&report->out, '\n');
    for (uint32_t i = 0; report->has_member && i < report->depth; i++)
        buffer_append(&report->out, SLICE_LITERAL("  "));
    buffer_append_byte(&report->out, (uint8_t)bracket);
    report->has_member = true;
}

static void put_text(struct report *report, const char *name, struct slice text) {
    print_key(report, name);
    json_print_string(text, &report->out);
}

static void put_number(struct report *report, const char *name, double number) {
    print_key(report, name);
    buffer_printf(&report->out, "%.0f", number);
}

static void put_cost(struct report *report, const char *name, double cost) {
    print_key(report, name);
    buffer_printf(&report->out, "\"%.2f\"", cost);
}

static void put_truth(struct report *report, const char *name, int truth) {
    print_key(report, name);
    buffer_append(&report->out, truth ? SLICE_LITERAL("true") : SLICE_LITERAL("false"));
}

static void put_conditions(struct report *report, const char *name, struct expr *const *lists[],
                           const uint32_t *counts, uint32_t list_count) {
    struct buffer text = buffer_of(report->execution->arena);
    for (uint32_t l = 0; l < list_count; l++) {
        for (uint32_t i = 0; i < counts[l]; i++) {
            if (text.size > 0) buffer_append(&text, SLICE_LITERAL(" and "));
            explain_print_expr(report->execution, lists[l][i], &text);
        }
    }
    if (text.size > 0) put_text(report, name, buffer_slice(&text));
}

/* ---- tables ---- */

static void print_block(struct report *report, const struct plan_node *root);
static void print_rows(struct report *report, const struct plan_node *node);

static void print_index(struct report *report, const struct plan_scan *scan,
                        enum explain_side side) {
    const struct access_path *path = scan->path;
    const struct table_definition *definition = path->table->definition;
    if (path->kind == ACCESS_FULL && path->index == 0) return;
    begin(report, "possible_keys", '[');
    put_text(report, NULL, explain_index_name(path));
    end(report, ']');
    put_text(report, "key", explain_index_name(path));
    if (path->part_count == 0) return;
    begin(report, "used_key_parts", '[');
    for (uint32_t i = 0; i < path->part_count; i++) {
        const uint16_t place = definition->indexes[path->index].parts[i].column;
        const struct column_definition *column =
            &definition->columns[spatial_key_source(definition, place)];
        put_text(report, NULL,
                 column->options & COLUMN_HIDDEN ? column->default_text : column->name);
    }
    end(report, ']');
    put_text(report, "key_length",
             slice_of_text(arena_printf(report->execution->arena, "%u", explain_key_bytes(path))));
    if (!explain_is_reference(path)) return;
    begin(report, "ref", '[');
    for (uint32_t i = 0; i < path->part_count; i++)
        put_text(report, NULL, slice_of_text(side == SIDE_INNER ? "func" : "const"));
    end(report, ']');
}

static void print_columns(struct report *report, const struct bound_table *table) {
    begin(report, "used_columns", '[');
    const int32_t row_id =
        table->kind == BOUND_BASE ? table_row_id_column(table->base->definition) : -1;
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i] != NULL && (int32_t)i != row_id)
            put_text(report, NULL, bound_column_name(table, i));
    end(report, ']');
}

static void print_partitions(struct report *report, const struct plan_scan *scan) {
    const struct partition_set *set;
    if (explain_partitions(report->execution, scan, &set) != STATUS_OK || set == NULL) return;
    const struct partitioning *partitioning = scan->bound->base->partitions->partitioning;
    begin(report, "partitions", '[');
    for (uint32_t i = 0; i < set->count; i++)
        put_text(
            report, NULL,
            partition_full_name(&partitioning->items[set->places[i]], report->execution->arena));
    end(report, ']');
}

static void print_scan(struct report *report, const struct plan_node *node,
                       enum explain_side side) {
    const struct plan_scan *scan = node->scan;
    put_text(report, "table_name", scan->bound->alias);
    print_partitions(report, scan);
    put_text(report, "access_type", slice_of_text(explain_access_type(scan, side)));
    print_index(report, scan, side);
    put_number(report, "rows_examined_per_scan", scan->path->rows);
    put_number(report, "rows_produced_per_join", node->rows);
    const bool is_outer = report->joins != NULL && report->joins->outer == node;
    put_truth(report, "using_pushed_aggregates",
              (is_outer ? &report->joins->joined : scan)->is_grouped);
    const char *shards = explain_fan_out(report->execution, scan);
    if (shards != NULL) put_text(report, "shards", slice_of_text(shards));
    print_columns(report, scan->bound);
}

static void print_made(struct report *report, const struct plan_node *node) {
    put_text(report, "table_name", node->table->alias);
    put_text(report, "access_type", SLICE_LITERAL("ALL"));
    put_number(report, "rows_examined_per_scan", node->rows);
    if (node->kind != PLAN_DERIVED || node->query == NULL) return;
    begin(report, "materialized_from_subquery", '{');
    put_truth(report, "using_temporary_table", true);
    put_truth(report, "dependent", node->is_correlated);
    put_truth(report, "cacheable", !node->is_correlated);
    print_block(report, node->query->root);
    if (node->step != NULL) print_block(report, node->step->root);
    end(report, '}');
}

/* Prints a table's attached_condition: its own conditions, those of the filter above it, and those
 * of its join. */
static void print_attached(struct report *report, const struct plan_node *node,
                           const struct plan_join *join) {
    struct expr *const *lists[5];
    uint32_t counts[5], count = 0;
    lists[count] = node->gate.conditions, counts[count++] = node->gate.count;
    if (node->kind == PLAN_SCAN) {
        lists[count] = node->scan->pushed, counts[count++] = node->scan->pushed_count;
        lists[count] = node->scan->filter, counts[count++] = node->scan->filter_count;
    }
    if (report->filter != NULL) {
        lists[count] = report->filter->filter.conditions;
        counts[count++] = report->filter->filter.condition_count;
    }
    if (join != NULL) lists[count] = join->conditions, counts[count++] = join->condition_count;
    report->filter = NULL;
    put_conditions(report, "attached_condition", lists, counts, count);
}

static bool is_table(const struct plan_node *node) {
    return node->kind == PLAN_SCAN || node->kind == PLAN_VIRTUAL || node->kind == PLAN_DERIVED ||
           node->kind == PLAN_CTE_WORK || node->kind == PLAN_CTE_REUSE || node->kind == PLAN_JSON;
}

/* Prints one table. `join` is the join whose inner side the table is, or NULL. */
static void print_table(struct report *report, const struct plan_node *node,
                        const struct plan_node *join) {
    static const char *const ways[] = {
        [JOIN_LEFT] = "outer", [JOIN_SEMI] = "semi", [JOIN_ANTI] = "anti"};
    begin(report, "table", '{');
    if (node->kind == PLAN_SCAN)
        print_scan(report, node, join != NULL ? SIDE_INNER : SIDE_OUTER);
    else
        print_made(report, node);
    if (join != NULL && join->kind != PLAN_LOOKUP && join->kind != PLAN_LATERAL)
        put_text(report, "using_join_buffer",
                 join->kind == PLAN_HASH ? SLICE_LITERAL("hash join")
                                         : SLICE_LITERAL("Block Nested Loop"));
    if (join != NULL && join->join->kind != JOIN_INNER)
        put_text(report, "join_type", slice_of_text(ways[join->join->kind]));
    const char *place = explain_join_place(report->joins, join, report->execution->arena);
    if (place != NULL) put_text(report, "pushed_join", slice_of_text(place));
    print_attached(report, node, join != NULL ? join->join : NULL);
    end(report, '}');
}

/* ---- operators ---- */

static bool is_join(const struct plan_node *node) {
    return node->kind >= PLAN_LOOKUP && node->kind <= PLAN_LATERAL;
}

/* Prints the tables of a join as a flat list, outer sides first. */
static void print_joined(struct report *report, const struct plan_node *node) {
    if (node->kind == PLAN_FILTER) report->filter = node;
    if (node->kind == PLAN_FILTER || node->kind == PLAN_PROJECT) {
        print_joined(report, node->input);
        return;
    }
    if (is_join(node) && !plan_is_automatic_index(node)) print_joined(report, node->input);
    const struct plan_node *inner = is_join(node) ? node->inner : node;
    begin(report, NULL, '{');
    if (is_table(inner))
        print_table(report, inner, is_join(node) ? node : NULL);
    else
        print_rows(report, inner);
    end(report, '}');
}

static void print_subqueries(struct report *report, const struct plan_node *apply) {
    begin(report, "attached_subqueries", '[');
    for (uint32_t i = 0; i < apply->apply.count; i++) {
        const struct plan_apply *item = &apply->apply.items[i];
        begin(report, NULL, '{');
        put_truth(report, "dependent", item->subquery->is_correlated);
        put_truth(report, "cacheable", !item->subquery->is_correlated);
        print_block(report, item->plan->root);
        end(report, '}');
    }
    end(report, ']');
}

static void print_union(struct report *report, const struct plan_node *node) {
    begin(report, "union_result", '{');
    begin(report, "query_specifications", '[');
    for (uint32_t i = 0; i < node->set.arm_count; i++) {
        begin(report, NULL, '{');
        print_block(report, node->set.arms[i].plan->root);
        end(report, '}');
    }
    end(report, ']');
    end(report, '}');
}

static void print_operation(struct report *report, const struct plan_node *node, const char *name) {
    begin(report, name, '{');
    put_truth(report, "using_filesort", node->kind == PLAN_SORT && !plan_is_presorted(node));
    if (node->kind != PLAN_SORT)
        put_truth(report, "using_temporary_table",
                  node->kind == PLAN_DISTINCT ||
                      (node->group->key_count > 0 && !node->group->is_ordered));
    print_rows(report, node->input);
    end(report, '}');
}

/* Returns the input of a WINDOW, skipping the sort that belongs to it. */
static const struct plan_node *below_window(const struct plan_node *window) {
    return window->input->kind == PLAN_SORT ? window->input->input : window->input;
}

/* Prints a stack of WINDOW operators in the order in which they are computed. */
static void print_windows(struct report *report, const struct plan_node *node) {
    const struct plan_window *window = node->window;
    if (below_window(node)->kind == PLAN_WINDOW) print_windows(report, below_window(node));
    begin(report, NULL, '{');
    put_text(report, "name", slice_of_text(window->calls[0]->window->name));
    if (node->input->kind == PLAN_SORT) put_truth(report, "using_filesort", true);
    begin(report, "functions", '[');
    for (uint32_t i = 0; i < window->call_count; i++) {
        const struct function *function = window->calls[i]->function.function;
        put_text(report, NULL,
                 slice_of_text(function_lower_case(function, report->execution->arena)));
    }
    end(report, ']');
    end(report, '}');
}

static void print_windowing(struct report *report, const struct plan_node *node) {
    begin(report, "windowing", '{');
    begin(report, "windows", '[');
    print_windows(report, node);
    end(report, ']');
    while (node->kind == PLAN_WINDOW) node = below_window(node);
    print_rows(report, node);
    end(report, '}');
}

static void print_rows(struct report *report, const struct plan_node *node) {
    if (report->depth > EXPLAIN_DEPTH_MAX) return;
    if (is_table(node)) {
        print_table(report, node, NULL);
        return;
    }
    switch (node->kind) {
    case PLAN_SORT: print_operation(report, node, "ordering_operation"); return;
    case PLAN_GROUP: print_operation(report, node, "grouping_operation"); return;
    case PLAN_DISTINCT: print_operation(report, node, "duplicates_removal"); return;
    case PLAN_WINDOW: print_windowing(report, node); return;
    case PLAN_SET: print_union(report, node); return;
    case PLAN_NEVER: put_text(report, "message", SLICE_LITERAL("Impossible WHERE")); return;
    case PLAN_LOOKUP:
    case PLAN_HASH:
    case PLAN_LOOP:
    case PLAN_LATERAL:
        begin(report, "nested_loop", '[');
        print_joined(report, node);
        end(report, ']');
        return;
    default: break;
    }
    if (node->kind == PLAN_FILTER) report->filter = node;
    if (node->kind == PLAN_SHARD_JOIN) report->joins = explain_shard_join(report->execution, node);
    if (node->input != NULL)
        print_rows(report, node->input);
    else if (node->kind != PLAN_APPLY)
        put_text(report, "message", SLICE_LITERAL("No tables used"));
    if (node->kind == PLAN_APPLY) print_subqueries(report, node);
}

static void print_block(struct report *report, const struct plan_node *root) {
    report->filter = NULL;
    begin(report, "query_block", '{');
    put_number(report, "select_id", ++report->select_count);
    begin(report, "cost_info", '{');
    put_cost(report, "query_cost", root->cost);
    end(report, '}');
    print_rows(report, root);
    end(report, '}');
}

/* Prints an INSERT, UPDATE or DELETE, with the plan of the rows that it reads. INSERT .. VALUES has
 * none. */
static void print_change(struct report *report, const struct plan *plan) {
    bool is_insert = plan->kind == BOUND_INSERT;
    const char *name = is_insert ? "insert" : plan->modify->bound->is_delete ? "delete" : "update";
    begin(report, "query_block", '{');
    put_number(report, "select_id", ++report->select_count);
    put_truth(report, name, true);
    put_text(report, "target_table",
             is_insert ? plan->bound->insert->table->alias
                       : plan->modify->bound->targets[0].table->alias);
    const struct plan_node *root = explain_root(plan);
    if (root != NULL) print_rows(report, root);
    end(report, '}');
}

enum status explain_json(struct execution *execution, struct exec_result *result) {
    const struct plan *plan = execution->context->plan;
    struct report report = {.execution = execution, .out = buffer_of(execution->arena)};
    begin(&report, NULL, '{');
    if (plan->kind == BOUND_QUERY)
        print_block(&report, plan->query->root);
    else
        print_change(&report, plan);
    end(&report, '}');
    return explain_send(execution, buffer_slice(&report.out), result);
}
