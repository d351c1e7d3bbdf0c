/* plan/modify.c: planning of UPDATE and DELETE.
 *
 * Every plan has a source that reads the rows with exclusive locks, and dml/modify.c writes them
 * back. If the shards can do all the work, the plan also has a "pushed change", which updates or
 * deletes the rows where they are stored. The executor prefers it in strict mode. It requires that:
 *
 *   - The statement has one table, no subquery and no ORDER BY, and the shards can evaluate all of
 *     its conditions and values.
 *   - No CHECK constraint reads an assigned column, and no view has a CHECK OPTION.
 *   (MODIFY-1) No assigned column is part of the primary key or a unique index, is read by a
 *       generated column, is set by ON UPDATE, or determines the row's partition.
 */
#include "sql/plan/private.h"

/* ---- the pushed change ---- */

/* Returns whether a shard can assign the column without help from the SQL daemon. It cannot if the
 * column is, for example, part of a unique key or of the partitioning (MODIFY-1). */
static bool column_is_plain(const struct table_definition *table, uint32_t column) {
    const struct column_definition *definition = &table->columns[column];
    if (definition->type.kind == COLUMN_TIMESTAMP || definition->options != 0) return false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        bool is_of_shards =
            index->kind == INDEX_ORDERED && !index->is_global && !index_is_multi_valued(index);
        if (!is_of_shards && index_has_column(index, column)) return false;
    }
    return !partitioning_has_column(table->partitioning, column);
}

/* Returns whether an assigned column belongs to a foreign key, which only the SQL daemon can check
 * (sql/dml/foreign_key.c). */
static bool is_referring(const struct table_definition *table, const struct bound_target *target) {
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        for (uint16_t p = 0; p < table->foreign_keys[i].part_count; p++)
            for (uint32_t a = 0; a < target->assignment_count; a++)
                if (target->assignments[a].column == table->foreign_keys[i].columns[p]) return true;
    return false;
}

static bool assigns_parent_index(const struct bound_target *target) {
    const struct table *table = target->table->base;
    for (uint32_t i = 0; table->child_key_count > 0 && i < table->definition->index_count; i++)
        for (uint32_t a = 0; a < target->assignment_count; a++)
            if (index_has_column(&table->definition->indexes[i], target->assignments[a].column))
                return true;
    return false;
}

static bool table_is_plain(const struct table_definition *table, const struct bound_modify *bound) {
    bool is_related = bound->is_delete ? bound->targets[0].table->base->child_key_count > 0
                                       : is_referring(table, &bound->targets[0]);
    if (is_related) return false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (bound->is_delete && index_has_table(&table->indexes[i])) return false;
    }
    for (uint32_t i = 0; !bound->is_delete && i < table->column_count; i++) {
        if (table->columns[i].options & COLUMN_ON_UPDATE_NOW) return false;
    }
    if (bound->targets[0].generated.count > 0) return false;
    return true;
}

static bool change_is_simple(const struct bound_modify *bound) {
    const struct bound_select *source = bound->source;
    bool is_one = bound->target_count == 1 && source->table_count == 1 &&
                  source->row_subquery_count + bound->set_subquery_count == 0 &&
                  bound->order_count == 0 && !bound->is_ignore;
    if (!is_one) return false;
    const struct table_definition *table = bound->targets[0].table->base->definition;
    bool has_checks = bound->targets[0].checks.count + bound->targets[0].view_check.count > 0;
    if (has_checks || !table_is_plain(table, bound)) return false;
    for (uint32_t i = 0; i < bound->targets[0].assignment_count; i++) {
        const struct bound_assignment *assignment = &bound->targets[0].assignments[i];
        bool is_plain =
            column_is_plain(table, assignment->column) && assignment->value->kind != EXPR_DEFAULT;
        if (!is_plain) return false;
    }
    return true;
}

/* Returns whether a shard would store the value as the SQL daemon does. A shard would accept a
 * number or date as JSON instead of raising ER_INVALID_JSON_TEXT (3140). It also knows no names of
 * ENUM and SET members, and validates no geometries, vectors, or JSON for other types. */
static bool is_storable(const struct column_definition *column, const struct expr *value) {
    uint8_t kind = value->type.kind;
    if (column_takes_names(&column->type, &value->type)) return false;
    if (column_type_is_spatial(&column->type) || column_type_is_vector(&column->type)) return false;
    if (column->type.kind != COLUMN_JSON) return kind != COLUMN_JSON;
    return kind == COLUMN_JSON || kind == COLUMN_NULL || column_kind_is_string(kind);
}

static enum status emit_assignments(struct expr_program *program,
                                    const struct bound_target *target) {
    if (target->assignment_count == 0) return STATUS_OK;
    program_begin(program->builder, SECTION_ASSIGN);
    int32_t counted = table_auto_increment_column(target->table->base->definition);
    for (uint32_t i = 0; i < target->assignment_count; i++) {
        program_operand operand;
        bool is_counted = (int32_t)target->assignments[i].column == counted;
        /* Not pushed down, because the SQL daemon must raise the table's AUTO_INCREMENT counter
         * above the new value. */
        if (is_counted) return STATUS_UNSUPPORTED;
        const struct column_definition *column =
            &target->table->base->definition->columns[target->assignments[i].column];
        if (!is_storable(column, target->assignments[i].value)) return STATUS_UNSUPPORTED;
        enum status status = expr_to_program(target->assignments[i].value, program, &operand);
        if (status != STATUS_OK) return status;
        program_add_assignment(program->builder, target->assignments[i].column, operand);
    }
    return STATUS_OK;
}

/* Compiles the conditions and assignments into a program for the shards. Returns STATUS_UNSUPPORTED
 * if they cannot evaluate one of them. */
static enum status change_program(struct planner *planner, const struct bound_modify *bound,
                                  const struct scan_goal *want, struct plan_change *change) {
    const struct bound_table *table = bound->targets[0].table;
    struct expr **pushed = arena_array(planner->arena, struct expr *, want->conjunct_count + 1);
    uint32_t pushed_count = 0;
    change->gate.conditions = arena_array(planner->arena, struct expr *, want->conjunct_count + 1);
    for (uint32_t i = 0; i < want->conjunct_count; i++) {
        if (i < 64 && (change->path->covered >> i & 1) != 0) continue;
        if ((want->conjuncts[i]->flags & EXPR_STATEMENT_CONSTANT) != 0) {
            change->gate.conditions[change->gate.count++] = want->conjuncts[i];
            continue;
        }
        pushed[pushed_count] = plan_guarded(planner, table, want->conjuncts[i]);
        if (!plan_is_pushable(planner, table, pushed[pushed_count++])) return STATUS_UNSUPPORTED;
    }
    struct program_builder builder;
    program_builder_open(&builder, planner->arena, table->base->layout->column_count);
    struct expr_program program = {.builder = &builder,
                                   .table = table,
                                   .filled = planner->filled,
                                   .arena = planner->arena,
                                   .format_level = planner->input->format_level};
    plan_emit_filter(&program, &(struct plan_scan){.pushed = pushed, .pushed_count = pushed_count});
    enum status status = emit_assignments(&program, &bound->targets[0]);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < bound->targets[0].assignment_count; i++)
        if (plan_has_raising_branch(planner, bound->targets[0].assignments[i].value))
            return STATUS_UNSUPPORTED;
    change->parameters = program.parameters;
    change->parameter_count = program.parameter_count;
    if (pushed_count == 0 && bound->targets[0].assignment_count == 0) return STATUS_OK;
    struct buffer bytes = buffer_of(planner->arena);
    status = program_builder_finish(&builder, &bytes);
    change->program = buffer_slice(&bytes);
    return status;
}

/* Lists the conditions of the statement and of the views through which it changes its only table.
 * Returns false if a scan alone cannot enforce the filter of such a view (BARRIER-1). */
static bool change_conditions(struct planner *planner, const struct bound_select *source,
                              struct scan_goal *want) {
    for (const struct bound_select *block = source; block != NULL;
         block = plan_merged_select(planner, block->from->table)) {
        if (!plan_barrier_admits(planner, block, &(struct conditions){0})) return false;
        for (uint32_t i = 0; i < block->where_count; i++)
            expr_conjuncts(block->where[i], planner->arena, &want->conjuncts,
                           &want->conjunct_count);
    }
    return true;
}

/* Returns the plan with which the shards run the whole UPDATE or DELETE by themselves, or NULL if
 * they cannot. */
static struct plan_change *plan_change_make(struct planner *planner,
                                            const struct bound_modify *bound) {
    if (!rule_is_on(planner, RULE_CHANGE_PUSHDOWN) || !change_is_simple(bound)) return NULL;
    /* An index merge reads several indexes, but a pushed-down UPDATE or DELETE can read only one.
     */
    if ((planner->rules_used >> RULE_INDEX_MERGE & 1) != 0) return NULL;
    struct scan_goal want = {
        .table = bound->targets[0].table, .known = slots_new(planner), .row_slot = UINT32_MAX};
    if (!change_conditions(planner, bound->source, &want)) return NULL;
    struct plan_change *change = arena_new(planner->arena, struct plan_change);
    change->bound = want.table;
    change->path = plan_path_best(planner, &want);
    change->partitions = plan_partitions_of(planner, change->path, &want);
    change->limit = bound->limit;
    change->assigns_parent_index = assigns_parent_index(&bound->targets[0]);
    return change_program(planner, bound, &want, change) == STATUS_OK ? change : NULL;
}

/* ---- the source ---- */

static bool target_may_set(const struct bound_target *target, uint32_t column) {
    for (uint32_t i = 0; i < target->assignment_count; i++)
        if (target->assignments[i].column == column) return true;
    const struct column_definition *definition = &target->table->base->definition->columns[column];
    return (definition->options & (COLUMN_GENERATED | COLUMN_ON_UPDATE_NOW)) != 0;
}

static bool target_may_set_key(const struct bound_target *target) {
    const struct table_definition *table = target->table->base->definition;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        for (uint32_t k = 0; k < index->part_count && (i == 0 || index->kind == INDEX_UNIQUE); k++)
            if (target_may_set(target, index->parts[k].column)) return true;
    }
    return false;
}

/* Returns whether the statement may remove a value of a unique key. Foreign keys refer to unique
 * keys, so no other statement can trigger a referential action. */
static bool modify_takes_keys(const struct bound_modify *bound) {
    for (uint32_t i = 0; i < bound->target_count; i++)
        if (bound->is_delete || target_may_set_key(&bound->targets[i])) return true;
    return false;
}

/* Returns whether a join reads its only target once, before all other tables. MySQL then updates
 * each row as it is joined. */
static bool is_only_read_first(const struct bound_modify *bound, const struct plan_scan *first) {
    const struct bound_select *source = bound->source;
    const struct bound_table *target = bound->targets[0].table;
    if (bound->target_count > 1 || first->bound != target || modify_takes_keys(bound)) return false;
    for (uint32_t i = 0; i < source->table_count; i++) {
        const struct bound_table *table = source->tables[i];
        if (table != target && (table->kind != BOUND_BASE || table->base == target->base))
            return false;
    }
    return source->row_subquery_count + bound->set_subquery_count == 0;
}

/* Returns whether the source could read a row again after it was changed (the Halloween problem).
 * With one table, that happens only if an assigned column is part of the scanned index or the
 * primary key. */
static bool source_moves_rows(const struct bound_modify *bound, const struct plan_node *node) {
    if (bound->is_delete) return false;
    while (node->kind != PLAN_SCAN && node->input != NULL) node = node->input;
    if (node->kind != PLAN_SCAN) return true;
    if (bound->source->table_count != 1 && !is_only_read_first(bound, node->scan)) return true;
    const struct table_definition *table = node->scan->bound->base->definition;
    const struct index_definition *index = &table->indexes[node->scan->path->index];
    const struct bound_target *target = &bound->targets[0];
    for (uint32_t i = 0; i < target->assignment_count + target->generated.count; i++) {
        const struct bound_assignment *set =
            i < target->assignment_count ? &target->assignments[i]
                                         : &target->generated.columns[i - target->assignment_count];
        if (index_has_column(index, set->column)) return true;
        if (index_has_column(table_primary(table), set->column)) return true;
    }
    return false;
}

/* Returns whether writing a row may need more locks than the row's own. A new index entry may fall
 * into a range that another transaction has locked, a unique key has its own lock, and foreign keys
 * lock rows of other tables. */
static bool target_writes_may_wait(const struct bound_modify *bound,
                                   const struct bound_target *target) {
    const struct table_definition *table = target->table->base->definition;
    if (bound->is_delete) return !table_is_plain(table, bound);
    for (uint32_t i = 0; i < table->index_count; i++)
        for (uint32_t k = 0; k < table->indexes[i].part_count; k++)
            if (target_may_set(target, table->indexes[i].parts[k].column)) return true;
    return false;
}

/* Adds the ORDER BY and LIMIT of an UPDATE or DELETE, which are planned like those of a query. */
static struct plan_node *source_order(struct planner *planner, const struct bound_modify *bound,
                                      struct plan_node *node) {
    const struct bound_query query = {
        .order = bound->order, .order_count = bound->order_count, .limit = bound->limit};
    return plan_order_and_limit(planner, node, &query, bound->source);
}

/* Returns whether each run of the subquery reads, and thus locks, all rows of its key. */
static bool reads_whole_key(struct planner *planner, const struct bound_subquery *subquery) {
    const struct bound_query *query = subquery->query;
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (subquery->kind != SUBQUERY_SCALAR || select == NULL || query->limit != NULL ||
        select->from == NULL || select->from->kind != FROM_TABLE ||
        select->from->table->kind != BOUND_BASE || select->row_subquery_count > 0)
        return false;
    uint64_t *own = slots_new(planner);
    slots_of_table(select->from->table, own);
    for (uint32_t i = 0; i < select->where_count; i++)
        if (!slots_are_read_by(planner, select->where[i], own)) return false;
    return true;
}

/* Finds the assignment that reads the subquery. It sees the new values of the earlier ones. */
static enum status set_reader(struct planner *planner, const struct bound_target *target,
                              struct plan_apply *item) {
    uint64_t *assigned = slots_new(planner);
    for (uint32_t i = 0; i < target->assignment_count && item->gathered_count > 0; i++) {
        const struct bound_assignment *set = &target->assignments[i];
        if (plan_reads_subquery(set->value, item->subquery))
            plan_set_reader(planner, item, set->value, assigned);
        const struct bound_column *column = target->table->columns[set->column];
        if (column != NULL) slots_set(assigned, column->slot);
    }
    planner->work_budget += target->assignment_count;
    return plan_yield(planner);
}

/* Runs the subqueries of SET above the source, where their lookups can be batched (plan/gather.c).
 * That requires that no assignment, trigger or foreign key action changes what they read. A batch
 * then locks the same rows as single runs would, and X16 restores their order if that matters. */
static enum status batch_set_subqueries(struct planner *planner, struct plan_modify *plan) {
    const struct bound_statement *statement = planner->input->bound;
    const struct bound_modify *bound = plan->bound;
    const struct bound_target *target = &bound->targets[0];
    bool may_batch = bound->set_subquery_count > 0 && bound->source->table_count == 1 &&
                     bound->source->tables[0] == target->table && !plan->takes_keys &&
                     target->table->base->child_key_count == 0 && !statement->has_routine &&
                     !statement->has_volatile_call && !statement->assigns_variables &&
                     rule_is_on(planner, RULE_GATHERED_KEYS);
    for (uint32_t i = 0; i < bound->set_subquery_count && may_batch; i++)
        may_batch = reads_whole_key(planner, bound->set_subqueries[i]);
    if (!may_batch) return STATUS_OK;
    uint64_t *unchanged = slots_new(planner);
    for (uint32_t i = 0; i < target->table->column_count; i++)
        if (target->table->columns[i] != NULL && !target_may_set(target, i))
            slots_set(unchanged, target->table->columns[i]->slot);
    struct conditions values = {0};
    for (uint32_t i = 0; i < target->assignment_count; i++)
        conditions_add(planner, &values, target->assignments[i].value);
    const struct apply_want want = {
        .place = APPLY_ROWS, .input = plan->source, .have = unchanged, .conditions = &values};
    planner->batches_set_subqueries = true;
    enum status status = plan_apply_make(planner, &want, &plan->source);
    planner->batches_set_subqueries = false;
    for (uint32_t i = 0; plan->source != want.input && i < plan->source->apply.count; i++) {
        if (status == STATUS_OK)
            status = set_reader(planner, target, &plan->source->apply.items[i]);
    }
    return status;
}

static enum status plan_set_values(struct planner *planner, const struct bound_modify *bound,
                                   struct plan_modify *plan) {
    struct subqueries_pending pending;
    subqueries_open(&pending, bound->set_subqueries, bound->set_subquery_count, planner->arena);
    planner->subqueries = &pending;
    enum status status = batch_set_subqueries(planner, plan);
    struct gathering gathering;
    plan_repeat_begin(planner, &gathering, plan->source);
    plan->applies = arena_array(planner->arena, struct plan_node **, bound->target_count + 1);
    plan->view_applies = arena_array(planner->arena, struct plan_node **, bound->target_count + 1);
    for (uint32_t i = 0; i < bound->target_count && status == STATUS_OK; i++) {
        const struct bound_target *target = &bound->targets[i];
        status = plan_assignments(planner, target->assignments, target->assignment_count,
                                  &plan->applies[i]);
        if (status == STATUS_OK)
            status = plan_assignments(planner, target->view_check.conditions,
                                      target->view_check.count, &plan->view_applies[i]);
    }
    plan_repeat_end(planner);
    planner->subqueries = NULL;
    return status;
}

enum status plan_modify(struct planner *planner, const struct bound_modify *bound,
                        struct plan_modify **out) {
    struct plan_modify *plan = arena_new(planner->arena, struct plan_modify);
    plan->bound = bound;
    plan->row_slots = arena_array(planner->arena, uint32_t, bound->target_count);
    for (uint32_t i = 0; i < bound->target_count; i++) {
        plan->row_slots[i] = plan_row_slot(planner, bound->targets[i].table);
    }
    enum status status = plan_rows(planner, bound->source, slots_new(planner), &plan->source);
    if (status != STATUS_OK) return status;
    plan->source = source_order(planner, bound, plan->source);
    plan->moves_rows = source_moves_rows(bound, plan->source);
    plan->takes_keys = modify_takes_keys(bound);
    plan->writes_may_wait = target_writes_may_wait(bound, &bound->targets[0]);
    plan_buffer_update(planner, plan);
    plan->change = plan_change_make(planner, bound);
    status = plan_reaches(planner, plan->source);
    if (status == STATUS_OK) status = plan_set_values(planner, bound, plan);
    *out = plan;
    return status;
}
