/* plan/join.c: builds the join operators of a FROM clause.
 *
 * FROM is flattened into relations (plan/join.h), and plan/join_order.c chooses their order:
 *
 *     a JOIN (b LEFT JOIN c ON c.x = b.x) ON b.id = a.id     a, b, and c after b
 *
 * Each relation is then joined to the plan so far. It is either looked up by key for batches of
 * outer rows, or read once and kept, in a hash table if the join has an equality.
 *
 *   (PLAN-JOIN-1) A WHERE condition is never evaluated inside the nullable side of an outer join,
 *       and a condition of its ON is never evaluated above the join. Either would change which rows
 *       are extended with NULLs.
 *   (PLAN-JOIN-2) An outer join becomes an inner join if WHERE rejects its NULL-extended rows.
 *   (PLAN-JOIN-3) If a scan would lock all of an outer join's inner table, the table is first
 *       joined with each IN or EXISTS of the ON that reads no other table.
 */
#include "sql/plan/join.h"

#include "base/grow.h"
#include "sql/plan/shared_cte.h"

void join_slots_of_from(const struct planner *planner, const struct bound_from *from,
                        uint64_t *set) {
    if (from->kind == FROM_TABLE) {
        const struct bound_select *merged = plan_merged_select(planner, from->table);
        if (merged != NULL)
            join_slots_of_from(planner, merged->from, set);
        else
            slots_of_table(from->table, set);
        return;
    }
    join_slots_of_from(planner, from->left, set);
    join_slots_of_from(planner, from->right, set);
}

/* Adds the slots that the LATERAL tables and JSON_TABLEs in `from` read from other tables. */
static void slots_read_by(struct planner *planner, const struct bound_from *from, uint64_t *set) {
    if (from->kind == FROM_JOIN) {
        slots_read_by(planner, from->left, set);
        slots_read_by(planner, from->right, set);
        return;
    }
    const struct bound_table *table = from->table;
    const struct bound_select *merged = plan_merged_select(planner, table);
    if (merged != NULL)
        slots_read_by(planner, merged->from, set);
    else if (table->kind == BOUND_JSON)
        expr_slots(plan_merged_expr(planner, table->document), set);
    for (uint32_t i = 0; table->is_lateral && i < table->query->outer_slot_count; i++)
        slots_set(set, table->query->outer_slots[i]);
}

/* ---- relations ---- */

enum status join_relation_add(struct planner *planner, struct join_relations *relations,
                              const struct join_relation *add) {
    if (relations->count == JOIN_RELATIONS_MAX)
        return diagnostics_error(planner->input->diagnostics, ER_TOO_MANY_TABLES,
                                 JOIN_RELATIONS_MAX);
    relations->items = array_grow(planner->arena, relations->items, relations->count,
                                  &relations->capacity, sizeof *relations->items);
    struct join_relation *relation = &relations->items[relations->count++];
    *relation = *add;
    if (relation->from == NULL) return STATUS_OK;
    relation->slots = slots_new(planner);
    join_slots_of_from(planner, relation->from, relation->slots);
    uint64_t *read = slots_new(planner);
    slots_read_by(planner, relation->from, read);
    for (uint32_t i = 0; i + 1 < relations->count; i++) {
        if (!slots_intersect(planner, read, relations->items[i].slots)) continue;
        relation->reads_outer_row = true;
        relation->after |= (uint64_t)1 << i;
    }
    return STATUS_OK;
}

static void on_conditions(struct planner *planner, const struct bound_from *from,
                          struct conditions *conditions) {
    for (uint32_t i = 0; i < from->condition_count; i++)
        conditions_add(planner, conditions, from->conditions[i]);
}

const struct bound_from *join_from_merged(struct planner *planner, const struct bound_from *from,
                                          struct conditions *conditions) {
    while (from->kind == FROM_TABLE) {
        const struct bound_select *merged = plan_merged_select(planner, from->table);
        if (merged == NULL || !plan_barrier_admits(planner, merged, conditions)) break;
        const uint32_t first = conditions->count;
        for (uint32_t i = 0; i < merged->where_count; i++)
            conditions_add(planner, conditions, merged->where[i]);
        plan_factor_ors(planner, merged, conditions);
        plan_barrier_hold(planner, merged, conditions, first);
        subqueries_adopt(planner, merged);
        from = merged->from;
    }
    return from;
}

/* Returns whether a condition rejects rows in which all columns of `side` are NULL, so that the
 * outer join can become an inner join (PLAN-JOIN-2). */
static bool rejects_null_extension(struct planner *planner, const struct conditions *conditions,
                                   const struct bound_from *side) {
    uint64_t *slots = slots_new(planner);
    join_slots_of_from(planner, side, slots);
    bool refuses = false;
    for (uint32_t i = 0; i < conditions->count && !refuses; i++)
        refuses = expr_rejects_null(conditions->items[i].expr, slots);
    refuses = refuses && rule_is_on(planner, RULE_OUTER_TO_INNER);
    if (refuses) rule_fired(planner, RULE_OUTER_TO_INNER);
    return refuses;
}

/* Returns the relations, from number `first` on, that must precede an outer join's inner side.
 * These are the ones that its ON reads, or all of them if ON reads none or has a subquery. */
static uint64_t relations_before(struct planner *planner, const struct join_relations *relations,
                                 uint32_t first, const struct conditions *on) {
    uint64_t all = 0, read = 0;
    bool has_subquery = false;
    for (uint32_t i = first; i < relations->count; i++) all |= (uint64_t)1 << i;
    for (uint32_t k = 0; k < on->count; k++) {
        has_subquery |= (on->items[k].expr->flags & EXPR_HAS_SUBQUERY) != 0;
        for (uint32_t i = first; i < relations->count; i++)
            if (slots_intersect(planner, on->items[k].slots, relations->items[i].slots))
                read |= (uint64_t)1 << i;
    }
    return has_subquery || read == 0 ? all : read;
}

static enum status relations_collect(struct planner *planner, const struct bound_from *from,
                                     struct conditions *where, struct join_relations *relations);

static enum status relations_of_outer_join(struct planner *planner, const struct bound_from *from,
                                           struct conditions *where,
                                           struct join_relations *relations) {
    uint32_t first = relations->count;
    enum status status = relations_collect(planner, from->left, where, relations);
    if (status != STATUS_OK) return status;
    struct conditions *on = arena_new(planner->arena, struct conditions);
    on_conditions(planner, from, on);
    const struct bound_from *inner = join_from_merged(planner, from->right, on);
    struct join_relation relation = {.from = inner,
                                     .kind = JOIN_LEFT,
                                     .on = on,
                                     .after = relations_before(planner, relations, first, on),
                                     .is_left_join = true};
    join_outer_to_anti(planner, where, &relation);
    return join_relation_add(planner, relations, &relation);
}

static enum status relations_collect(struct planner *planner, const struct bound_from *from,
                                     struct conditions *where, struct join_relations *relations) {
    from = join_from_merged(planner, from, where);
    if (from->kind == FROM_TABLE)
        return join_relation_add(planner, relations, &(struct join_relation){.from = from});
    if (from->join == BOUND_LEFT && !rejects_null_extension(planner, where, from->right))
        return relations_of_outer_join(planner, from, where, relations);
    if (from->join == BOUND_STRAIGHT) relations->is_straight = true;
    on_conditions(planner, from, where);
    enum status status = relations_collect(planner, from->left, where, relations);
    return status == STATUS_OK ? relations_collect(planner, from->right, where, relations) : status;
}

struct bound_table *join_relation_table(const struct join_relation *relation) {
    bool is_table = relation->from != NULL && relation->from->kind == FROM_TABLE &&
                    relation->from->table->kind == BOUND_BASE;
    return is_table ? relation->from->table : NULL;
}

/* ---- one table as the inner side ---- */

/* Fills `want` with the unused conditions that read this table, and apart from it only values in
 * `known`, which are available before the table is read. It does not mark them as used. */
static void conjuncts_about(struct planner *planner, const struct conditions *conditions,
                            const struct bound_table *table, const uint64_t *known,
                            struct scan_goal *want) {
    uint64_t *own = slots_new(planner);
    slots_of_table(table, own);
    uint64_t *have = slots_new(planner);
    slots_add(planner, have, own);
    slots_add(planner, have, known);
    want->conjuncts = arena_array(planner->arena, struct expr *, conditions->count + 1);
    planner->work_budget += (uint64_t)conditions->count * planner->slot_words;
    for (uint32_t i = 0; i < conditions->count; i++) {
        const struct condition_pending *item = &conditions->items[i];
        bool is_about = !item->is_used && !item->is_for_whole_rows &&
                        slots_intersect(planner, item->slots, own) &&
                        slots_contain(planner, have, item->slots);
        if (is_about) want->conjuncts[want->conjunct_count++] = item->expr;
    }
}

/* Marks the conjuncts of `want` as used, because the scan evaluates them. */
static void conditions_mark(struct conditions *conditions, const struct scan_goal *want) {
    for (uint32_t i = 0, next = 0; i < conditions->count && next < want->conjunct_count; i++) {
        if (conditions->items[i].expr != want->conjuncts[next]) continue;
        conditions->items[i].is_used = true;
        next++;
    }
}

struct access_path *join_access_path(struct planner *planner, const struct conditions *conditions,
                                     struct bound_table *table, const uint64_t *known,
                                     struct scan_goal *want_out) {
    *want_out = (struct scan_goal){
        .table = table, .known = known, .row_slot = plan_row_slot(planner, table)};
    conjuncts_about(planner, conditions, table, known, want_out);
    return plan_path_best(planner, want_out);
}

struct plan_join *join_new(struct planner *planner, enum plan_join_kind kind) {
    struct plan_join *join = arena_new(planner->arena, struct plan_join);
    join->kind = kind;
    return join;
}

static void join_finish(struct planner *planner, struct plan_node *node, struct plan_node *inner) {
    uint64_t *slots = node_slots(planner, node->input);
    slots_add(planner, slots, node_slots(planner, inner));
    node->inner = inner;
    node->depth = MAX(node->depth, inner->depth + 1);
    node_set_slots(planner, node, slots);
}

static struct plan_node *inner_scan_node(struct planner *planner, struct plan_scan *scan) {
    struct plan_node *node = node_new(planner, PLAN_SCAN, NULL);
    uint64_t *slots = slots_new(planner);
    slots_of_scan(planner, scan->bound, slots);
    node_set_slots(planner, node, slots);
    node->scan = scan;
    node->rows = scan->path->rows;
    return node;
}

/* Counts the join conditions that a lookup's keys already guarantee. `all` has all conditions on
 * the inner table. Those that are also in `own` read no outer row, and are not counted. */
static uint32_t count_decided(const struct access_path *path, const struct scan_goal *all,
                              const struct scan_goal *own) {
    uint32_t count = 0, next = 0;
    for (uint32_t i = 0; i < all->conjunct_count && i < 64; i++) {
        bool is_own = next < own->conjunct_count && own->conjuncts[next] == all->conjuncts[i];
        next += is_own;
        count += !is_own && (path->covered >> i & 1) != 0;
    }
    return count;
}

/* Puts an index lookup join with `table` above *joined. One request serves many outer rows, so the
 * scan cannot evaluate conditions that read the outer row. The join evaluates those. */
static enum status join_lookup(struct planner *planner, struct bound_table *table,
                               struct conditions *conditions, const uint64_t *known,
                               struct plan_node **joined) {
    struct plan_node *outer = *joined;
    struct plan_node *node = node_new(planner, PLAN_LOOKUP, outer);
    node->join = join_new(planner, JOIN_INNER);
    uint64_t *have = node_slots(planner, outer);
    slots_add(planner, have, known);
    struct scan_goal all = {.table = table, .known = have};
    conjuncts_about(planner, conditions, table, have, &all);
    struct access_path *path = plan_path_best(planner, &all);
    /* The scan gets only the conditions that need no outer row. The path's `covered` bits refer to
     * the longer list `all`, so they are cleared. At worst a condition is then checked twice. */
    struct scan_goal own = {
        .table = table, .known = known, .row_slot = plan_row_slot(planner, table)};
    conjuncts_about(planner, conditions, table, known, &own);
    node->join->decided_count = count_decided(path, &all, &own);
    node->join->range_batch_rows = plan_range_batch_rows(planner, path);
    path->covered = 0;
    /* Record the key ranges that the table's own conditions give, so that the cached plan is used
     * only for ranges of similar size. With other literals or parameters it may be better to read
     * this table first. */
    if (own.conjunct_count > 0) (void)plan_path_recorded(planner, &own);
    struct plan_scan *scan;
    enum status status = plan_scan_with(planner, &own, path, &scan);
    if (status != STATUS_OK) return status;
    node->rows = outer->rows * path->rows;
    node->cost = outer->cost + node->rows + 1;
    struct plan_node *inner = inner_scan_node(planner, scan);
    join_finish(planner, node, inner);
    uint64_t *both = node_slots(planner, node);
    slots_add(planner, both, known);
    conditions_mark(conditions, &own);
    conditions_take(planner, conditions, both, &node->join->conditions,
                    &node->join->condition_count);
    plan_gather_lookup(planner, node);
    *joined = node;
    return STATUS_OK;
}

/* Finds the hash keys: the join conditions of the form `outer expression = inner expression`. */
static void join_keys(struct planner *planner, struct plan_join *join, const uint64_t *outer,
                      const uint64_t *inner) {
    join->outer_keys = arena_array(planner->arena, struct expr *, join->condition_count + 1);
    join->inner_keys = arena_array(planner->arena, struct expr *, join->condition_count + 1);
    join->key_collations = arena_array(planner->arena, uint16_t, join->condition_count + 1);
    join->is_null_safe = arena_array(planner->arena, uint8_t, join->condition_count + 1);
    for (uint32_t i = 0; i < join->condition_count; i++) {
        struct expr *condition = join->conditions[i];
        if (!join_is_equality(condition)) continue;
        uint64_t *left = slots_new(planner), *right = slots_new(planner);
        expr_slots(condition->args[0], left);
        expr_slots(condition->args[1], right);
        bool is_straight =
            slots_contain(planner, outer, left) && slots_contain(planner, inner, right);
        bool is_turned =
            slots_contain(planner, outer, right) && slots_contain(planner, inner, left);
        if (!is_straight && !is_turned) continue;
        if (join->key_count == i) join->hashed_count++;
        join->key_collations[join->key_count] = condition->collation;
        join->is_null_safe[join->key_count] = condition->operation == PROGRAM_NULL_SAFE_EQ;
        join->outer_keys[join->key_count] = condition->args[is_straight ? 0 : 1];
        join->inner_keys[join->key_count++] = condition->args[is_straight ? 1 : 0];
    }
}

struct plan_node *join_kept(struct planner *planner, struct plan_node *outer,
                            struct plan_node *inner, struct plan_join *join,
                            const uint64_t *around) {
    struct plan_node *node = node_new(planner, PLAN_LOOP, outer);
    node->join = join;
    join_finish(planner, node, inner);
    uint64_t *given = node_slots(planner, outer);
    if (around != NULL) slots_add(planner, given, around);
    join_keys(planner, join, given, node_slots(planner, inner));
    if (join->key_count > 0 && rule_is_on(planner, RULE_HASH_TABLES)) node->kind = PLAN_HASH;
    node->rows = join->key_count > 0 ? MAX(outer->rows, inner->rows) : outer->rows * inner->rows;
    node->cost = outer->cost + inner->cost + node->rows;
    return node;
}

struct plan_node *join_lateral(struct planner *planner, struct plan_node *outer,
                               struct plan_node *inner, struct plan_join *join) {
    struct plan_node *node = node_new(planner, PLAN_LATERAL, outer);
    node->join = join;
    join_finish(planner, node, inner);
    node->rows = outer->rows * inner->rows;
    node->cost = outer->cost + outer->rows * inner->cost + node->rows;
    return node;
}

/* ---- one relation ---- */

/* Gives the join the remaining conditions of its ON: those with subqueries, and nondeterministic
 * ones. They are evaluated for each pair of rows. */
static enum status join_take_rest(struct planner *planner, struct conditions *on,
                                  const uint64_t *known, struct plan_node *node) {
    struct plan_join *join = node->join;
    uint64_t *have = node_slots(planner, node);
    slots_add(planner, have, known);
    struct apply_want want = {.place = APPLY_ROWS, .have = have, .conditions = on};
    enum status status = plan_apply_make(planner, &want, &join->apply);
    if (status != STATUS_OK) return status;
    if (join->apply != NULL) slots_add(planner, have, node_slots(planner, join->apply));
    struct expr **taken = join->conditions, **rest;
    uint32_t taken_count = join->condition_count, rest_count;
    on->has_whole_rows = true;
    conditions_take(planner, on, have, &rest, &rest_count);
    for (uint32_t i = 0; i < on->count; i++) CHECK(on->items[i].is_used);
    if (rest_count == 0) return STATUS_OK;
    join->condition_count = taken_count + rest_count;
    join->conditions = arena_array(planner->arena, struct expr *, join->condition_count);
    if (taken_count > 0) memcpy(join->conditions, taken, taken_count * sizeof *taken);
    memcpy(join->conditions + taken_count, rest, rest_count * sizeof *rest);
    return STATUS_OK;
}

/* The state of building a join tree, one relation after another. */
struct joining {
    struct planner *planner;
    struct conditions *where;
    const uint64_t *known;
    struct plan_node *node; /* the plan so far; NULL before the first relation */
};

static enum status join_by_lookup(struct joining *joining, const struct join_relation *relation,
                                  struct conditions *conditions) {
    return join_lookup(joining->planner, join_relation_table(relation), conditions, joining->known,
                       &joining->node);
}

static enum status from_rows(struct planner *planner, const struct bound_from *from,
                             struct conditions *conditions, const uint64_t *known,
                             struct plan_node **out) {
    if (from->kind == FROM_JOIN) return plan_from(planner, from, conditions, known, out);
    return plan_table(planner, from->table, conditions, known, out);
}

/* Plans the relation's own rows, without the join to the plan so far. For a LATERAL table, it lists
 * the gathered scans in `join`. */
static enum status relation_rows(const struct joining *joining,
                                 const struct join_relation *relation,
                                 struct conditions *conditions, struct plan_join *join,
                                 struct plan_node **out) {
    struct planner *planner = joining->planner;
    *out = relation->node;
    if (relation->node != NULL) return STATUS_OK;
    if (!relation->reads_outer_row)
        return from_rows(planner, relation->from, conditions, joining->known, out);
    uint64_t *have = node_slots(planner, joining->node);
    slots_add(planner, have, joining->known);
    struct gathering gathering;
    const bool gathers = relation->from->kind == FROM_TABLE &&
                         (relation->from->table->is_lateral || relation->is_index_merge ||
                          plan_merged_select(planner, relation->from->table) != NULL) &&
                         plan_may_batch_freely(planner);
    if (gathers)
        plan_gather_begin(planner, &gathering, joining->node, have);
    else
        plan_repeat_begin(planner, &gathering, joining->node);
    enum status status = from_rows(planner, relation->from, conditions, have, out);
    if (gathers)
        plan_gather_end(planner, &join->gathered, &join->gathered_count);
    else
        plan_repeat_end(planner);
    return status;
}

bool join_relation_forbids_hash(const struct join_relation *relation) {
    const struct bound_table *table = join_relation_table(relation);
    return table != NULL && (table->rules_off & HINT_RULE_HASH_TABLES) != 0;
}

/* Gives the join all pending conditions that can be evaluated once both sides have a row. */
static void join_conditions(const struct joining *joining, const struct plan_node *inner,
                            struct conditions *conditions, struct plan_join *join) {
    struct planner *planner = joining->planner;
    uint64_t *have = node_slots(planner, joining->node);
    slots_add(planner, have, joining->known);
    slots_add(planner, have, node_slots(planner, inner));
    conditions_take(planner, conditions, have, &join->conditions, &join->condition_count);
}

/* Joins a relation without index lookups. Its rows are read once and kept, or read again for each
 * outer row if they depend on that row. */
static enum status join_read(struct joining *joining, const struct join_relation *relation,
                             struct conditions *conditions) {
    struct planner *planner = joining->planner;
    struct dependent_plan dependent;
    enum status status =
        join_dependent(planner, relation, joining->node, joining->known, &dependent);
    struct plan_node *inner = dependent.node;
    const bool reads_outer_row = relation->reads_outer_row || inner != NULL;
    struct plan_join *join = join_new(planner, JOIN_INNER);
    join->gathered = dependent.gathered;
    join->gathered_count = dependent.gathered_count;
    if (status == STATUS_OK && inner == NULL)
        status = relation_rows(joining, relation, conditions, join, &inner);
    if (status != STATUS_OK) return status;
    join_conditions(joining, inner, conditions, join);
    joining->node = reads_outer_row ? join_lateral(planner, joining->node, inner, join)
                                    : join_kept(planner, joining->node, inner, join, NULL);
    if (joining->node->kind == PLAN_HASH && join_relation_forbids_hash(relation))
        joining->node->kind = PLAN_LOOP;
    return STATUS_OK;
}

/* Lets the lookups of a semi-join or anti-join stop at the first row of each key. This is correct
 * only if every row with the key satisfies the join conditions. */
static void join_limit_to_first_match(struct plan_node *node) {
    const struct plan_join *join = node->join;
    uint32_t open_count = 0; /* conditions that can differ between rows with the same key */
    for (uint32_t i = 0; i < join->condition_count; i++)
        open_count += (join->conditions[i]->flags & EXPR_STATEMENT_CONSTANT) == 0;
    bool is_eligible = node->kind == PLAN_LOOKUP && join->kind != JOIN_LEFT &&
                       join->apply == NULL && open_count == join->decided_count;
    if (!is_eligible) return;
    struct plan_scan *scan = node->inner->scan;
    scan->is_one_enough = scan->filter_count == 0 && scan->bound->lock_mode == LOCK_NONE;
}

static enum status join_steps(struct joining *joining, const struct join_relations *relations,
                              const struct join_step *steps, uint32_t count);

/* Returns whether the condition is an IN or EXISTS that reads only the slots in `have`. */
static bool is_subquery_within(struct planner *planner, const struct condition_pending *condition,
                               const uint64_t *have) {
    const struct bound_subquery *subquery =
        condition->expr->kind == EXPR_SLOT ? condition->expr->subquery : NULL;
    return subquery != NULL && subquery_is_pending(planner, subquery) &&
           (subquery->kind == SUBQUERY_IN || subquery->kind == SUBQUERY_EXISTS) &&
           slots_contain(planner, have, plan_subquery_reads(planner, subquery));
}

/* Moves the conditions of ON that read only the inner table to `own`, if PLAN-JOIN-3 applies. */
static void take_inner_conditions(const struct joining *joining,
                                  const struct join_relation *relation, struct conditions *own) {
    struct planner *planner = joining->planner;
    struct bound_table *table = join_relation_table(relation);
    struct conditions *on = relation->on;
    if (relation->kind != JOIN_LEFT || table == NULL || relation->reads_outer_row ||
        !plan_may_lock(planner, table))
        return;
    uint64_t *inner = slots_new(planner), *outer = node_slots(planner, joining->node);
    slots_of_table(table, inner);
    slots_add(planner, inner, joining->known);
    slots_add(planner, outer, joining->known);
    bool has_subquery = false;
    for (uint32_t i = 0; i < on->count; i++)
        has_subquery |= is_subquery_within(planner, &on->items[i], inner);
    if (!has_subquery) return;
    struct scan_goal goal;
    const struct access_path *path = join_access_path(planner, on, table, outer, &goal);
    if ((path->kind != ACCESS_FULL && !path->is_broad) ||
        !slots_contain(planner, joining->known, path_slots(planner, path)))
        return;
    for (uint32_t i = 0; i < on->count; i++) {
        struct condition_pending *item = &on->items[i];
        if (item->is_used || item->is_for_whole_rows) continue;
        item->is_used =
            slots_contain(planner, inner, item->slots) || is_subquery_within(planner, item, inner);
        if (item->is_used) conditions_add(planner, own, item->expr);
    }
}

/* Sets relation->node to the join of its table with the subqueries of ON (PLAN-JOIN-3). */
static enum status join_inner_subqueries(const struct joining *joining,
                                         struct join_relation *relation) {
    struct planner *planner = joining->planner;
    const struct bound_select block = {.from = (struct bound_from *)(uintptr_t)relation->from};
    struct conditions own = {.block = &block};
    take_inner_conditions(joining, relation, &own);
    if (own.count == 0) return STATUS_OK;
    struct join_relations relations = {0};
    enum status status = relations_collect(planner, relation->from, &own, &relations);
    if (status == STATUS_OK)
        status = join_add_in_subqueries(planner, &own, joining->known, &relations);
    if (status == STATUS_OK) status = join_add_semijoins(planner, &own, joining->known, &relations);
    if (status != STATUS_OK) return status;
    struct join_step *steps = arena_array(planner->arena, struct join_step, JOIN_RELATIONS_MAX);
    struct joining inner = {planner, &own, joining->known, NULL};
    join_order_find(planner, &relations, &own, joining->known, steps);
    status = join_steps(&inner, &relations, steps, relations.count);
    relation->node = inner.node;
    for (uint32_t i = 0; i < own.count; i++)
        if (!own.items[i].is_used) conditions_add(planner, relation->on, own.items[i].expr);
    return status;
}

/* Adds a left join, semi-join or anti-join. The inner side sees only the conditions of ON, and
 * those that read nothing else are pushed into it (PLAN-JOIN-1). */
static enum status join_outer(struct joining *joining, const struct join_relation *relation,
                              const struct join_step *step) {
    struct planner *planner = joining->planner;
    uint64_t *have = node_slots(planner, joining->node);
    slots_add(planner, have, joining->known);
    struct apply_want want = {
        .place = APPLY_ROWS, .input = joining->node, .have = have, .conditions = relation->on};
    enum status status = plan_apply_make(planner, &want, &joining->node);
    if (status != STATUS_OK) return status;
    slots_add(planner, have, node_slots(planner, joining->node));
    plan_guard_keys(planner, relation->on, have);
    double outer_rows = joining->node->rows;
    struct join_relation inner = *relation;
    status = join_inner_subqueries(joining, &inner);
    if (status != STATUS_OK) return status;
    if (!step->is_lookup && inner.node == NULL)
        join_propagate_shard_keys(planner, joining->where, relation);
    status = step->is_lookup && inner.node == NULL ? join_by_lookup(joining, relation, relation->on)
                                                   : join_read(joining, &inner, relation->on);
    if (status != STATUS_OK) return status;
    struct plan_node *node = joining->node;
    node->join->kind = relation->kind;
    node->rows = relation->kind == JOIN_LEFT ? MAX(node->rows, outer_rows) : outer_rows;
    status = join_take_rest(planner, relation->on, joining->known, node);
    if (relation->kind == JOIN_LEFT || status != STATUS_OK) return status;
    join_limit_to_first_match(node);
    if (relation->is_left_join) return STATUS_OK; /* OUTER-TO-ANTI-2 */
    node->slots = node->input->slots; /* a semi-join or anti-join returns no inner columns */
    node->slot_count = node->input->slot_count;
    return STATUS_OK;
}

static enum status join_relation(struct joining *joining, const struct join_relation *relation,
                                 const struct join_step *step) {
    struct join_relation lateral = *relation;
    lateral.reads_outer_row = true;
    lateral.is_index_merge = step->is_index_merge;
    if (step->is_lateral) relation = &lateral;
    if (relation->on != NULL) return join_outer(joining, relation, step);
    if (step->is_lookup) return join_by_lookup(joining, relation, joining->where);
    if (joining->node != NULL) return join_read(joining, relation, joining->where);
    return relation_rows(joining, relation, joining->where, NULL, &joining->node);
}

/* Plans the derived and virtual tables before the join order is chosen, because the search needs
 * their estimated sizes. */
static enum status relations_plan(struct planner *planner, struct join_relations *relations,
                                  struct conditions *where, const uint64_t *known) {
    const struct join_outer_side side = {where, known, relations};
    for (uint32_t i = 0; i < relations->count; i++) {
        struct join_relation *relation = &relations->items[i];
        if (relation->on != NULL || relation->node != NULL || join_relation_table(relation) != NULL)
            continue;
        enum status status = join_consider_dependent_view(planner, &side, i);
        if (status == STATUS_OK && !relation->reads_outer_row)
            status = plan_first_rows_view(planner, where, known, relation);
        if (status == STATUS_OK && !relation->reads_outer_row)
            status = plan_table(planner, relation->from->table, where, known, &relation->node);
        if (status != STATUS_OK) return status;
    }
    plan_forget_shared_ctes(planner, where->block);
    return STATUS_OK;
}

/* Joins several relations with each other, and then joins the result as one inner side. This builds
 * a bushy tree (JOIN-ORDER-4). */
static enum status join_tree(struct joining *joining, const struct join_relations *relations,
                             const struct join_step *steps) {
    struct planner *planner = joining->planner;
    struct joining inner = {planner, joining->where, joining->known, NULL};
    enum status status = join_steps(&inner, relations, steps, steps->inner_count);
    if (status != STATUS_OK) return status;
    struct plan_join *join = join_new(planner, JOIN_INNER);
    join_conditions(joining, inner.node, joining->where, join);
    joining->node = join_kept(planner, joining->node, inner.node, join, NULL);
    rule_fired(planner, RULE_BUSHY_JOINS);
    return STATUS_OK;
}

/* Runs the subqueries that give the keys of the relation, which is joined next. */
static enum status join_key_subqueries(struct joining *joining,
                                       const struct join_relation *relation) {
    struct planner *planner = joining->planner;
    if (relation->key_conditions == NULL || joining->node == NULL) return STATUS_OK;
    uint64_t *have = node_slots(planner, joining->node);
    slots_add(planner, have, joining->known);
    const struct apply_want want = {.place = APPLY_ROWS,
                                    .input = joining->node,
                                    .have = have,
                                    .conditions = relation->key_conditions};
    const enum status status = plan_apply_make(planner, &want, &joining->node);
    if (status == STATUS_OK)
        joining->node = filter_above(planner, joining->node, joining->where, joining->known);
    return status;
}

static enum status join_steps(struct joining *joining, const struct join_relations *relations,
                              const struct join_step *steps, uint32_t count) {
    for (uint32_t i = 0, next; i < count; i = next) {
        const struct join_step *step = &steps[i];
        bool is_tree = joining->node != NULL && step->inner_count > 0;
        next = i + (is_tree ? step->inner_count : 1);
        if ((relations->late & BIT(step->relation)) != 0)
            joining->node = plan_first_rows(joining->planner, joining->node, joining->where);
        const struct join_relation *relation = &relations->items[step->relation];
        enum status status =
            is_tree ? join_tree(joining, relations, step) : join_key_subqueries(joining, relation);
        if (status == STATUS_OK && !is_tree) status = join_relation(joining, relation, step);
        if (status == STATUS_OK) status = plan_yield(joining->planner);
        if (status != STATUS_OK) return status;
        if (joining->node->kind == PLAN_HASH)
            plan_push_bloom_filters(joining->planner, joining->node);
        joining->node =
            filter_above(joining->planner, joining->node, joining->where, joining->known);
        bool is_counted = step->rows > 0 && (is_tree || step->inner_count == 0);
        if (is_counted) joining->node->rows = step->rows;
    }
    return STATUS_OK;
}

/* Requests the missing statistics of all tables at once, so that the waits for them overlap. */
static void relations_request_statistics(const struct planner *planner,
                                         const struct join_relations *relations) {
    const struct plan_input *input = planner->input;
    if (input->statistics_request == NULL || relations->count < 2) return;
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct bound_table *table = join_relation_table(&relations->items[i]);
        if (table != NULL) (void)input->statistics_request(input->statistics_context, table->base);
    }
}

enum status join_relations_build(struct planner *planner, struct join_relations *relations,
                                 struct conditions *conditions, const uint64_t *known,
                                 struct plan_node **out) {
    struct join_step steps[JOIN_RELATIONS_MAX];
    plan_first_rows_relations(planner, conditions, relations);
    if (conditions->block != NULL && relations->count > 1 &&
        !planner->input->bound->is_deterministic)
        join_order_for_variables(conditions->block, relations);
    join_order_find(planner, relations, conditions, known, steps);
    struct join_relation *first = &relations->items[steps[0].relation];
    if (conditions->has_leader && first->leading_node != NULL) first->node = first->leading_node;
    plan_first_rows_note_leader(planner, conditions);
    struct joining joining = {.planner = planner, .where = conditions, .known = known};
    enum status status = join_steps(&joining, relations, steps, relations->count);
    if (status == STATUS_OK)
        status = plan_barriers_close(planner, conditions, known, &joining.node);
    if (status != STATUS_OK) return status;
    if (conditions->has_leader && planner->has_order)
        joining.node = plan_first_rows(planner, joining.node, conditions);
    if (conditions->has_leader && !planner->has_order && !planner->locks_rows)
        plan_stream_unordered(joining.node);
    if (plan_wants_first_groups(planner, conditions) &&
        plan_may_stream(planner, conditions, relations) &&
        (conditions->has_leader || (relations->count == 1 && conditions->block->is_grouped)))
        plan_first_groups_scan(planner, joining.node);
    *out = joining.node;
    return STATUS_OK;
}

enum status plan_from(struct planner *planner, const struct bound_from *from,
                      struct conditions *conditions, const uint64_t *known,
                      struct plan_node **out) {
    struct join_relations relations = {0};
    struct plan_gate gate = {0};
    enum status status = relations_collect(planner, from, conditions, &relations);
    if (status == STATUS_OK) relations_request_statistics(planner, &relations);
    if (status == STATUS_OK && conditions->block != NULL) {
        plan_propagate_constants(planner, conditions);
        plan_gate_take(planner, conditions, known, &gate);
    }
    if (status == STATUS_OK && conditions->block != NULL)
        join_propagate_equalities(planner, conditions);
    if (status == STATUS_OK && conditions->block != NULL)
        status = join_add_in_subqueries(planner, conditions, known, &relations);
    if (status == STATUS_OK && conditions->block != NULL)
        status = join_add_semijoins(planner, conditions, known, &relations);
    if (status == STATUS_OK) status = relations_plan(planner, &relations, conditions, known);
    const struct join_outer_side side = {conditions, known, &relations};
    if (status == STATUS_OK && conditions->block != NULL) join_add_subquery_keys(planner, &side);
    if (status == STATUS_OK && conditions->block != NULL)
        status = join_decorrelate_aggregates(planner, conditions, known, &relations);
    if (status != STATUS_OK) return status;
    if (conditions->block != NULL && conditions->block->is_distinct)
        join_for_distinct(planner, conditions, known, &relations);
    if (conditions->block != NULL) join_apply_order_hints(planner, conditions->block, &relations);
    struct plan_node *node;
    status = join_constant_tables(planner, &side, &node);
    if (status == STATUS_OK && node == NULL)
        status = join_relations_build(planner, &relations, conditions, known, &node);
    if (status != STATUS_OK) return status;
    *out = plan_gate_close(planner, node, &gate);
    return STATUS_OK;
}
