/* explain/table.c: EXPLAIN FORMAT=TRADITIONAL, with MySQL's twelve columns.
 *
 * The result has one row for each table, in join order.
 */
#include "sql/explain/private.h"

#include "row/table/spatial_key.h"
#include "row/text/collation.h"
#include "sql/expr/function.h"
#include "sql/plan/shard_join.h"

enum { EXPLAIN_COLUMN_COUNT = 12 };
#define SPATIAL_KEY_BYTES 34 /* MySQL counts a bounding box and its length. */

static const char *const column_names[EXPLAIN_COLUMN_COUNT] = {
    "id",  "select_type", "table", "partitions", "type",     "possible_keys",
    "key", "key_len",     "ref",   "rows",       "filtered", "Extra",
};

struct table_list {
    struct execution *execution;
    struct exec_result *result;
    uint32_t id;
    /* Operators passed on the way down. They are reported in the Extra column of the next table. */
    bool has_sort, has_group, has_window;
    /* the next table is read through an automatic index, a hash table that a correlated subquery
     * builds once */
    bool has_automatic_index;
    const char *select_type;
    const struct plan_shard_join *joins; /* the pushed-down joins above, or NULL */
    const char *join_place;              /* how the shards join the next table, or NULL */
};

static void extra_add(struct buffer *extra, const char *text) {
    if (extra->size > 0) buffer_append(extra, SLICE_LITERAL("; "));
    buffer_append_text(extra, text);
}

/* Returns the size of an index part as MySQL counts it. A string of variable length has two more
 * bytes for its length. */
static uint32_t key_part_bytes(const struct column_type *type, uint32_t prefix_chars) {
    bool is_fixed = type->kind == COLUMN_CHAR || type->kind == COLUMN_BINARY;
    bool has_length = column_kind_is_string(type->kind) && !is_fixed;
    return column_type_key_bytes(type, prefix_chars) + (has_length ? 2 : 0);
}

uint32_t explain_key_bytes(const struct access_path *path) {
    const struct table_definition *definition = path->table->definition;
    if (spatial_key_is(definition, &definition->indexes[path->index])) return SPATIAL_KEY_BYTES;
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < path->part_count; i++) {
        const struct index_part *part = &definition->indexes[path->index].parts[i];
        const struct column_type *type = &definition->columns[part->column].type;
        bytes += column_type_is_nullable(type) ? 1 : 0;
        if (part->flags & INDEX_PART_ARRAY) type = &path->array->element;
        bytes += key_part_bytes(type, part->prefix_chars);
    }
    return bytes;
}

static void scan_values(struct table_list *list, const struct plan_scan *scan,
                        enum explain_side side, struct value *values) {
    const struct access_path *path = scan->path;
    values[4] = explain_text(slice_of_text(explain_access_type(scan, side)));
    if (path->kind != ACCESS_FULL || path->index != 0) {
        values[5] = values[6] = explain_text(explain_index_name(path));
        uint32_t bytes = explain_key_bytes(path);
        if (bytes > 0) {
            values[7] = explain_text(
                slice_of_text(arena_printf(list->execution->arena, "%u", (unsigned)bytes)));
        }
    }
    if (explain_is_reference(path)) {
        values[8] = explain_text(slice_of_text(side == SIDE_INNER ? "func" : "const"));
    }
    values[9] = value_of_uint((uint64_t)path->rows);
}

/* Lists the partitions that the scan reads with the statement's current values. */
static enum status partition_names(struct table_list *list, const struct plan_scan *scan,
                                   struct value *out) {
    struct execution *execution = list->execution;
    struct buffer names = buffer_of(execution->arena);
    const struct partition_set *set;
    enum status status = explain_partitions(execution, scan, &set);
    if (status != STATUS_OK || set == NULL) return status;
    const struct partitioning *partitioning = scan->bound->base->partitions->partitioning;
    for (uint32_t i = 0; i < set->count; i++) {
        if (i > 0) buffer_append_byte(&names, ',');
        buffer_append(&names,
                      partition_full_name(&partitioning->items[set->places[i]], execution->arena));
    }
    if (set->count > 0) *out = explain_text(buffer_slice(&names));
    return STATUS_OK;
}

static enum status send_table(struct table_list *list, const struct plan_node *node,
                              enum explain_side side) {
    struct value values[EXPLAIN_COLUMN_COUNT];
    for (uint32_t i = 0; i < EXPLAIN_COLUMN_COUNT; i++) values[i] = value_null();
    values[0] = value_of_uint(list->id);
    values[1] = explain_text(slice_of_text(list->select_type));
    struct buffer extra = buffer_of(list->execution->arena);
    if (node->kind == PLAN_SCAN) {
        values[2] = explain_text(node->scan->bound->alias);
        scan_values(list, node->scan, side, values);
        enum status status = partition_names(list, node->scan, &values[3]);
        if (status != STATUS_OK) return status;
        bool is_filtered = node->scan->pushed_count > 0 || node->scan->filter_count > 0;
        if (is_filtered && node->scan->path->kind != ACCESS_POINT) extra_add(&extra, "Using where");
        if (node->scan->loose != NULL) extra_add(&extra, "Using index for group-by");
        if (node->scan->path->skips) extra_add(&extra, "Using index for skip scan");
        const bool is_outer = list->joins != NULL && list->joins->outer == node;
        const struct plan_scan *sent = is_outer ? &list->joins->joined : node->scan;
        if (sent->is_grouped) extra_add(&extra, "Using pushed aggregates");
        if (sent->is_top) extra_add(&extra, "Using pushed limit");
        const char *shards = explain_fan_out(list->execution, node->scan);
        if (shards != NULL)
            extra_add(&extra, arena_printf(list->execution->arena, "Shards: %s", shards));
    } else if (node->kind == PLAN_VIRTUAL || node->kind == PLAN_DERIVED ||
               node->kind == PLAN_CTE_WORK || node->kind == PLAN_CTE_REUSE ||
               node->kind == PLAN_JSON) {
        values[2] = explain_text(node->table->alias);
        values[4] = explain_text(SLICE_LITERAL("ALL"));
        values[9] = value_of_uint((uint64_t)node->rows);
    } else {
        extra_add(&extra, node->kind == PLAN_NEVER ? "Impossible WHERE" : "No tables used");
    }
    if (values[2].kind != VALUE_NULL) values[10] = value_of_double(100);
    if (list->has_group) extra_add(&extra, "Using temporary");
    if (list->has_sort) extra_add(&extra, "Using filesort");
    if (list->has_window) extra_add(&extra, "Using window functions");
    if (list->has_automatic_index) extra_add(&extra, "Using automatic index");
    if (side == SIDE_INNER && node->kind != PLAN_SCAN)
        extra_add(&extra, "Using join buffer (hash join)");
    if (list->join_place != NULL)
        extra_add(&extra,
                  arena_printf(list->execution->arena, "Using pushed join (%s)", list->join_place));
    list->join_place = NULL;
    list->has_group = list->has_sort = list->has_window = list->has_automatic_index = false;
    if (extra.size > 0) values[11] = explain_text(buffer_slice(&extra));
    list->result->rows_sent++;
    struct result_sink *sink = list->execution->context->sink;
    return sink->row(sink, values, EXPLAIN_COLUMN_COUNT);
}

/* Adds the note ER_WINDOW_FUNCTION_IGNORES_FRAME (3599) for each function that ignores its window's
 * frame, as MySQL's EXPLAIN does. */
static void note_ignored_frames(struct execution *execution, const struct plan_window *window) {
    for (uint32_t i = 0; i < window->call_count; i++) {
        const struct bound_window_call *call = window->calls[i];
        const struct function *function = call->function.function;
        bool is_ignored = call->window->has_frame && function->class == FUNCTION_WINDOW &&
                          function->kind < WINDOW_KIND_FIRST_VALUE;
        if (!is_ignored) continue;
        diagnostics_warn(execution->eval->diagnostics, CONDITION_NOTE,
                         ER_WINDOW_FUNCTION_IGNORES_FRAME,
                         function_lower_case(function, execution->arena), call->window->name);
    }
}

static enum status send_nodes(struct table_list *list, const struct plan_node *node,
                              enum explain_side side);

/* Sends the rows of a nested query block, whose tables get the next id. */
static enum status send_block(struct table_list *list, const struct plan_node *root,
                              const char *select_type) {
    struct table_list block = {.execution = list->execution,
                               .result = list->result,
                               .id = list->id + 1,
                               .select_type = select_type};
    return send_nodes(&block, root, SIDE_OUTER);
}

static enum status send_nodes(struct table_list *list, const struct plan_node *node,
                              enum explain_side side) {
    enum status status = STATUS_OK;
    if (node->kind == PLAN_SORT && !plan_is_presorted(node)) list->has_sort = true;
    if (node->kind == PLAN_WINDOW) {
        list->has_window = true;
        note_ignored_frames(list->execution, node->window);
    }
    if (node->kind == PLAN_GROUP && node->group->key_count > 0 && !node->group->is_ordered)
        list->has_group = true;
    if (node->kind == PLAN_SET) {
        for (uint32_t i = 0; i < node->set.arm_count && status == STATUS_OK; i++) {
            if (!node->set.is_of_one_table) list->select_type = i == 0 ? "PRIMARY" : "UNION";
            status = send_nodes(list, node->set.arms[i].plan->root, SIDE_OUTER);
            if (!node->set.is_of_one_table) list->id++;
        }
        return status;
    }
    if (node->input == NULL) {
        status = send_table(list, node, side);
        if (status != STATUS_OK || node->kind != PLAN_DERIVED || node->query == NULL) return status;
        return send_block(list, node->query->root, "DERIVED");
    }
    if (node->kind == PLAN_SHARD_JOIN) list->joins = explain_shard_join(list->execution, node);
    list->has_automatic_index = plan_is_automatic_index(node);
    if (!list->has_automatic_index) status = send_nodes(list, node->input, SIDE_OUTER);
    list->join_place = explain_join_place(list->joins, node, list->execution->arena);
    if (status == STATUS_OK && node->inner != NULL)
        status = send_nodes(list, node->inner, SIDE_INNER);
    for (uint32_t i = 0; node->kind == PLAN_APPLY && i < node->apply.count && status == STATUS_OK;
         i++) {
        const struct plan_apply *item = &node->apply.items[i];
        status = send_block(list, item->plan->root,
                            item->subquery->is_correlated ? "DEPENDENT SUBQUERY" : "SUBQUERY");
    }
    return status;
}

enum status explain_table(struct execution *execution, struct exec_result *result) {
    struct result_column columns[EXPLAIN_COLUMN_COUNT];
    for (uint32_t i = 0; i < EXPLAIN_COLUMN_COUNT; i++)
        columns[i] = explain_column(column_names[i]);
    columns[0].type = columns[9].type = column_type_bigint(COLUMN_UNSIGNED);
    columns[10].type = column_type_double();
    struct result_sink *sink = execution->context->sink;
    sink->columns(sink, columns, EXPLAIN_COLUMN_COUNT);
    result->has_rows = 1;
    const struct plan *plan = execution->context->plan;
    struct table_list list = {.execution = execution, .result = result, .id = 1};
    bool is_insert = plan->kind == BOUND_INSERT;
    list.select_type = plan->kind == BOUND_QUERY        ? "SIMPLE"
                       : is_insert                      ? "INSERT"
                       : plan->modify->bound->is_delete ? "DELETE"
                                                        : "UPDATE";
    const struct plan_node *root = explain_root(plan);
    if (root != NULL) return send_nodes(&list, root, SIDE_OUTER);
    struct value values[EXPLAIN_COLUMN_COUNT];
    for (uint32_t i = 0; i < EXPLAIN_COLUMN_COUNT; i++) values[i] = value_null();
    values[0] = value_of_uint(1);
    values[1] = explain_text(SLICE_LITERAL("INSERT"));
    values[2] = explain_text(plan->bound->insert->table->alias);
    values[4] = explain_text(SLICE_LITERAL("ALL"));
    result->rows_sent = 1;
    return sink->row(sink, values, EXPLAIN_COLUMN_COUNT);
}
