/* plan/shard_join.c: pushes a chain of joins down to the shards, with the GROUP or SORT above it.
 *
 *     GROUP > join > join > SCAN     becomes     GROUP > SHARD_JOIN > join > join > SCAN
 *
 * The pass runs on the finished plan, and changes neither the order nor the operators of the joins.
 * They remain for the rows that a shard cannot join, and for executions that push nothing down
 * (sql/exec/shard_join.c). shard_join_consumer.c decides about the GROUP or SORT, and
 * shard_join_order.c has chosen an order that can be pushed down if that costs less.
 *
 *   (SHARD-JOIN-1) All joins between the scan and the consumer are pushed down, or none. The shards
 *       must be able to evaluate all of their conditions.
 *   (SHARD-JOIN-2) A join is co-located if it equates the shard key of its inner table with that of
 *       a table whose rows are known to be in the scanned row's bucket (K5). Any other hash
 *       join may be broadcast. The execution decides that when it has read the inner side.
 *   (SHARD-JOIN-3) If the scan names its shard keys, and some table has several rows for each,
 *       round trips cost more than the work in the shards. Such a chain accepts more co-located
 *       joins.
 */
#include "sql/plan/shard_join_private.h"

#include "base/grow.h"
#include "cluster/statistics.h"
#include "sql/plan/cost.h"

/* Larger statements are left alone, because this pass never yields. */
#define NODE_COUNT_MAX     512
#define OPERATOR_COUNT_MAX 4096
/* A shard tests about this many candidates in the time that it takes to fetch one row from it. */
#define CANDIDATES_PER_FETCHED_ROW 4.0
/* Testing this many candidates takes about a millisecond. */
#define CANDIDATES_NEGLIGIBLE 16000.0
/* A shard waits for each cold inner row by itself, whereas a batched lookup overlaps the reads. */
#define COLD_SHARE_MAX 0.1
/* SHARD-JOIN-3 does not apply to a larger scan. */
#define NAMED_ROWS_MAX (128.0 * STEP_ROWS_MAX)

struct expr_list {
    struct expr **items;
    uint32_t count, capacity;
};

static void list_add(struct planner *planner, struct expr_list *list, struct expr **items,
                     uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        list->items = array_grow(planner->arena, list->items, list->count, &list->capacity,
                                 sizeof *list->items);
        list->items[list->count++] = items[i];
    }
}

/* ---- the chain ---- */

bool plan_table_is_in_shards(const struct table *table) {
    return !table_is_temporary(table) && !table_is_replicated(table->definition) &&
           table->past == NULL;
}

/* Returns whether the scan returns all rows that pass its conditions, and takes no locks. */
static bool scan_is_plain(const struct planner *planner, const struct plan_scan *scan) {
    const struct access_path *path = scan->path;
    return plan_scan_may_push(planner, scan) && scan->loose == NULL && !path->skips &&
           !access_is_inverted(path) && path->match == NULL && scan->order != SCAN_INDEX_ORDER &&
           !scan->is_descending && plan_table_is_in_shards(scan->bound->base);
}

static enum named_keys chain_named_keys(const struct join_chain *chain) {
    const struct plan_shard_join *plan = chain->plan;
    const struct plan_scan *outer = plan->outer->scan;
    const enum named_keys keys = plan_scan_keys(outer, chain->planner->sets);
    if (keys == KEYS_UNNAMED || outer->path->rows > NAMED_ROWS_MAX) return KEYS_UNNAMED;
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_node *inner = plan->steps[i].node->inner;
        if (inner->kind == PLAN_SCAN && table_shares_shard_keys(inner->scan->bound->base))
            return keys;
    }
    return table_shares_shard_keys(outer->bound->base) ? keys : KEYS_UNNAMED;
}

/* Lists the joins from `top` down to their scan. Returns false if there is another operator. */
static bool chain_find(struct join_chain *chain, struct plan_node *top) {
    const struct plan_node *joins[PUSHED_JOIN_COUNT_MAX];
    struct plan_shard_join *plan = chain->plan;
    struct plan_node *node = top, *above = NULL;
    for (;; above = node, node = node->input) {
        if (node->gate.count > 0 && chain->gated != NULL) return false;
        if (node->gate.count > 0) chain->gated = node;
        if (node->kind == PLAN_FILTER) continue;
        if (node->kind != PLAN_HASH && node->kind != PLAN_LOOKUP) break;
        if (plan->step_count == PUSHED_JOIN_COUNT_MAX || node->join->apply != NULL ||
            plan_is_automatic_index(node))
            return false;
        joins[plan->step_count++] = node;
    }
    if (plan->step_count == 0 || node->kind != PLAN_SCAN || above->kind == PLAN_FILTER)
        return false;
    for (uint32_t i = 0; i < plan->step_count; i++)
        plan->steps[i].node = joins[plan->step_count - 1 - i];
    chain->top = top;
    plan->outer = node;
    chain->named_keys = chain_named_keys(chain);
    return scan_is_plain(chain->planner, node->scan);
}

/* Lists the conditions of the FILTER operators directly above a join, the lowest first. */
static struct expr_list filters_above(const struct join_chain *chain,
                                      const struct plan_node *join) {
    struct expr_list list = {0};
    for (const struct plan_node *below = join; below != chain->top;) {
        const struct plan_node *node = chain->top;
        while (node->input != below) node = node->input;
        if (node->kind != PLAN_FILTER) break;
        list_add(chain->planner, &list, node->filter.conditions, node->filter.condition_count);
        below = node;
    }
    return list;
}

/* Compiles a program that has only a filter. Returns false if the shards cannot run it. */
static bool filter_compile(struct join_chain *chain, const struct expr_list *conditions,
                           struct slice *out) {
    struct planner *planner = chain->planner;
    const struct bound_table *outer = chain->program.table;
    if (conditions->count == 0) return true;
    struct expr *all = plan_make_logic(planner, EXPR_AND, conditions->items, conditions->count);
    if (!plan_is_pushable(planner, outer, all)) return false;
    struct program_builder builder;
    struct buffer bytes = buffer_of(planner->arena);
    program_operand condition;
    program_builder_open(&builder, planner->arena, outer->base->layout->column_count);
    program_begin(&builder, SECTION_FILTER);
    chain->program.builder = &builder;
    enum status status = expr_to_condition(all, &chain->program, &condition);
    chain->program.builder = NULL;
    if (status != STATUS_OK) return false;
    program_set_filter(&builder, condition);
    status = program_builder_finish(&builder, &bytes);
    *out = buffer_slice(&bytes);
    return status == STATUS_OK;
}

/* Finds the operand of a column that the join's condition reads, which needs no instruction. */
static bool key_compile(struct join_chain *chain, const struct expr *column, program_operand *out) {
    struct program_builder unused = {0};
    CHECK(column->kind == EXPR_COLUMN);
    chain->program.builder = &unused;
    const enum status status = expr_to_program(column, &chain->program, out);
    chain->program.builder = NULL;
    return status == STATUS_OK && !unused.too_large;
}

/* ---- co-located joins ---- */

const struct expr *plan_equated_column(const struct expr *condition,
                                       const struct bound_table *table, uint32_t column) {
    if (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ) return NULL;
    for (uint32_t side = 0; side < 2; side++) {
        const struct expr *own = condition->args[side], *other = condition->args[1 - side];
        if (own->kind != EXPR_COLUMN || own->table != table || own->column != column) continue;
        const struct column_type *type = &table->base->layout->columns[column].type;
        const bool is_alike =
            other->kind == EXPR_COLUMN && other->table != table &&
            table_keys_are_alike(type, &other->type) &&
            (!column_kind_is_string(type->kind) || condition->collation == type->collation);
        if (is_alike) return other;
    }
    return NULL;
}

/* Returns whether the column is part `part` of the shard key of a table whose current row is in the
 * bucket of the scanned row. Only the joins before `place` count. */
static bool is_outer_shard_key(const struct join_chain *chain, uint32_t place,
                               const struct expr *column, uint32_t part) {
    bool is_in_bucket = column->table == chain->program.table;
    for (uint32_t i = 0; i < place; i++) {
        const struct plan_shard_step *step = &chain->plan->steps[i];
        is_in_bucket |=
            step->inner.table != NULL && step->node->inner->scan->bound == column->table;
    }
    return is_in_bucket && column->table->base->partition_key->parts[part].column == column->column;
}

/* The outer columns that the leading parts of an index are equal to. */
struct index_keys {
    const struct expr *columns[PUSHED_JOIN_KEY_COUNT_MAX];
    uint32_t index, count;
    double rows; /* The estimated rows for one key. */
};

/* Finds the keys of keys_io->index. Returns false unless they contain the shard key (SHARD-JOIN-2).
 */
static bool index_keys_find(const struct join_chain *chain, uint32_t place,
                            struct index_keys *keys_io) {
    const struct plan_node *node = chain->plan->steps[place].node;
    const struct bound_table *inner = node->inner->scan->bound;
    const struct key_layout *shard_key = inner->base->partition_key;
    const struct key_layout *index = inner->base->index_keys[keys_io->index];
    uint32_t found_parts = 0; /* A bit for each part of the shard key. */
    while (keys_io->count < MIN(index->part_count, (uint32_t)PUSHED_JOIN_KEY_COUNT_MAX)) {
        const struct key_part *own = &index->parts[keys_io->count];
        const struct expr *other = NULL;
        uint32_t part = 0;
        while (part < shard_key->part_count && shard_key->parts[part].column != own->column) part++;
        for (uint32_t i = 0; i < node->join->condition_count && other == NULL; i++) {
            other = plan_equated_column(node->join->conditions[i], inner, own->column);
            if (other != NULL && part < shard_key->part_count &&
                !is_outer_shard_key(chain, place, other, part))
                other = NULL;
        }
        if (other == NULL || own->prefix_chars != 0) break;
        if (part < shard_key->part_count) found_parts |= 1u << part;
        keys_io->columns[keys_io->count++] = other;
    }
    return found_parts == (1u << shard_key->part_count) - 1;
}

static double rows_in(const struct table_statistics *statistics) {
    return statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
}

static double rows_per_key(const struct table *table, const struct table_statistics *statistics,
                           const struct index_keys *keys) {
    const struct key_layout *index = table->index_keys[keys->index];
    const double rows = rows_in(statistics);
    if (keys->index == 0 && keys->count == index->part_count) return 0;
    double values = 1;
    for (uint32_t i = 0; i < keys->count; i++)
        values =
            MAX(values, distinct_values(table, statistics, index->parts[i].column, MAX(rows, 1.0)));
    return rows / values;
}

/* The sample of a table may show no repeated value although each has hundreds of rows. Such a
 * column is assumed to have the values of the unique column that it is equated with, or else only
 * DISTINCT_UNKNOWN_MIN values. */
double plan_rows_per_value_max(struct planner *planner, const struct table *table, uint32_t column,
                               const struct expr *other) {
    const struct table_statistics *statistics = plan_statistics(planner, table);
    const struct table *parent = other->table == NULL ? NULL : other->table->base;
    const double rows = rows_in(statistics);
    double values = distinct_values(table, statistics, column, MAX(rows, 1.0));
    if (distinct_is_unknown(table, statistics, column))
        values = parent != NULL && column_is_unique(parent, other->column)
                     ? MIN(values, rows_in(plan_statistics(planner, parent)))
                     : DISTINCT_UNKNOWN_MIN;
    return rows / MAX(values, 1.0);
}

static double rows_per_key_max(struct planner *planner, const struct table *table,
                               const struct index_keys *keys) {
    const struct key_part *parts = table->index_keys[keys->index]->parts;
    double rows = rows_in(plan_statistics(planner, table));
    for (uint32_t i = 0; i < keys->count; i++) {
        const double own =
            plan_rows_per_value_max(planner, table, parts[i].column, keys->columns[i]);
        rows = MIN(rows, own);
    }
    return rows;
}

/* Returns whether the searches cost at most about twice as much as the operator that they replace.
 * They may read far more rows, because a lookup can use further key parts or another index, and a
 * hash join filters its inner rows only once and hashes all of its equalities. */
static bool search_is_affordable(struct planner *planner, const struct plan_node *node,
                                 const struct index_keys *keys) {
    const struct access_path *path = node->inner->scan->path;
    if (keys->rows == 0) return true; /* The keys are the whole primary key. */
    const double rows = rows_per_key_max(planner, path->table, keys);
    if (node->kind == PLAN_LOOKUP)
        return (keys->index == path->index && keys->count >= path->part_count) ||
               rows <= 2 * CANDIDATES_PER_FETCHED_ROW * (1 + path->rows);
    const double outer = node->input->rows, inner = node->inner->rows, candidates = outer * rows;
    const double selectivity = inner / MAX(rows_in(plan_statistics(planner, path->table)), 1.0);
    const double pairs = keys->count >= node->join->key_count ? candidates * selectivity : 0;
    const double hash_cost = path->rows + CANDIDATES_PER_FETCHED_ROW * (outer + inner) + pairs;
    return candidates <= CANDIDATES_NEGLIGIBLE + 2 * hash_cost;
}

/* Chooses the index that finds the fewest candidates. Returns false if none finds few enough. */
static bool index_choose(const struct join_chain *chain, uint32_t place, struct index_keys *out) {
    const struct plan_node *node = chain->plan->steps[place].node;
    const struct plan_scan *scan = node->inner->scan;
    const struct table *table = scan->bound->base;
    const struct table_statistics *statistics = plan_statistics(chain->planner, table);
    const struct access_input input = {.base = table, .table = scan->bound};
    *out = (struct index_keys){.rows = chain->named_keys == KEYS_UNNAMED
                                           ? SHARD_JOIN_ROWS_PER_KEY_MAX
                                           : SHARD_JOIN_NAMED_ROWS_PER_KEY_MAX};
    for (uint32_t i = 0; i < table->definition->index_count; i++) {
        struct index_keys keys = {.index = i};
        const struct index_definition *index = &table->definition->indexes[i];
        if (index->kind > INDEX_ORDERED || index_has_key_list(index) ||
            !access_allows_index(&input, i) || !index_keys_find(chain, place, &keys))
            continue;
        keys.rows = rows_per_key(table, statistics, &keys);
        if (chain->named_keys != KEYS_UNNAMED)
            keys.rows = MIN(keys.rows, plan_rows_per_shard_key(chain->planner, table));
        if (keys.rows < out->rows || (keys.rows == out->rows && keys.count > out->count))
            *out = keys;
    }
    /* A lookup of ranges would make a round trip for each key of a list. */
    const bool saves_round_trips = chain->named_keys == KEYS_LIST && node->kind == PLAN_LOOKUP &&
                                   !access_is_batched(scan->path);
    return out->count > 0 && (saves_round_trips || search_is_affordable(chain->planner, node, out));
}

bool plan_may_search_in_shards(struct planner *planner, const struct bound_table *table) {
    return rule_is_on(planner, RULE_COLOCATED_JOINS) && table->partitions == NULL &&
           plan_table_is_in_shards(table->base) && table_is_one_fragment(table->base) &&
           cost_cold_share(plan_statistics(planner, table->base)) <= COLD_SHARE_MAX;
}

/* Makes the step a co-located join, and lists the conditions on its inner table alone. */
static bool step_colocate(struct join_chain *chain, uint32_t place, struct expr_list *conditions) {
    struct planner *planner = chain->planner;
    struct plan_shard_step *step = &chain->plan->steps[place];
    const struct plan_node *inner = step->node->inner;
    if (inner->kind != PLAN_SCAN) return false;
    const struct plan_scan *scan = inner->scan;
    if (inner->gate.count > 0 || !scan_is_plain(planner, scan) ||
        !plan_may_search_in_shards(planner, scan->bound) ||
        !tables_are_colocated(chain->program.table->base, scan->bound->base))
        return false;
    /* A Bloom filter or a few broadcast rows are cheaper than a search for every outer row. */
    const bool is_hash = step->node->kind == PLAN_HASH;
    const bool is_cheap =
        plan_join_has_bloom_filter(step->node->join) || scan->path->kind == ACCESS_POINT;
    if (is_hash && (scan->want == NULL || (is_cheap && chain->named_keys == KEYS_UNNAMED)))
        return false;
    struct index_keys keys;
    if (!index_choose(chain, place, &keys)) return false;
    /* The search replaces the scan's key ranges, so it needs the conditions that they enforce. */
    if (is_hash)
        list_add(planner, conditions, scan->want->conjuncts, scan->want->conjunct_count);
    else
        list_add(planner, conditions, scan->pushed, scan->pushed_count);
    uint64_t *slots = slots_new(planner);
    slots_of_table(scan->bound, slots);
    chain->step_slots[place] = slots;
    step->inner = (struct scan_join_table){scan->bound->base, keys.index};
    step->join.key_count = keys.count;
    for (uint32_t i = 0; i < keys.count; i++) chain->keys[i] = keys.columns[i];
    return true;
}

/* ---- broadcast joins ---- */

/* Makes the step a broadcast join. The keys that it leaves out are still among its conditions. */
static bool step_broadcast(struct join_chain *chain, uint32_t place) {
    struct plan_shard_step *step = &chain->plan->steps[place];
    const struct plan_node *node = step->node;
    const struct plan_join *join = node->join;
    if (!rule_is_on(chain->planner, RULE_BROADCAST_JOINS) || node->kind != PLAN_HASH ||
        node->inner->rows > SHARD_JOIN_BROADCAST_ROWS_MAX)
        return false;
    /* The scan could not share a request with the inner side that it has to send. */
    const struct plan_scan *scan = chain->plan->outer->scan;
    if (plan_scan_keys(scan, chain->planner->sets) == KEYS_ONE &&
        rule_is_on(chain->planner, RULE_BUNDLED_READS) &&
        (scan->path->kind == ACCESS_POINT || plan_reads_small_key(chain->planner, scan)))
        return false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < join->key_count && count < PUSHED_JOIN_KEY_COUNT_MAX; i++) {
        const struct expr *outer = join->outer_keys[i];
        if (join->is_null_safe[i] || outer->kind != EXPR_COLUMN ||
            !plan_keys_hash_alike(&outer->type, &join->inner_keys[i]->type))
            continue;
        chain->keys[count] = outer;
        step->join.collations[count] = join->key_collations[i];
        step->key_places[count++] = i;
    }
    step->join.key_count = count;
    chain->step_slots[place] = node_slots(chain->planner, node->inner);
    return count > 0;
}

/* ---- all joins ---- */

static bool step_compile(struct join_chain *chain, uint32_t place) {
    static const enum pushed_join_kind kinds[] = {[JOIN_INNER] = PUSHED_JOIN_INNER,
                                                  [JOIN_LEFT] = PUSHED_JOIN_LEFT,
                                                  [JOIN_SEMI] = PUSHED_JOIN_SEMI,
                                                  [JOIN_ANTI] = PUSHED_JOIN_ANTI};
    struct plan_shard_step *step = &chain->plan->steps[place];
    const struct plan_join *join = step->node->join;
    struct expr_list conditions = {0};
    if (!step_colocate(chain, place, &conditions) && !step_broadcast(chain, place)) return false;
    slots_add(chain->planner, chain->joined_slots, chain->step_slots[place]);
    list_add(chain->planner, &conditions, join->conditions, join->condition_count);
    const struct expr_list filters = filters_above(chain, step->node);
    step->join.kind = kinds[join->kind];
    if (!filter_compile(chain, &conditions, &step->join.condition) ||
        !filter_compile(chain, &filters, &step->join.filter))
        return false;
    for (uint32_t i = 0; i < step->join.key_count; i++)
        if (!key_compile(chain, chain->keys[i], &step->join.keys[i])) return false;
    return true;
}

/* Tells each join which parameters its inner rows fill. Returns false if there are too many. */
static bool steps_assign_columns(const struct join_chain *chain) {
    struct plan_shard_join *plan = chain->plan;
    const struct plan_scan *joined = &plan->joined;
    struct pushed_join_column *columns =
        arena_array(chain->planner->arena, struct pushed_join_column, PUSHED_JOIN_COLUMN_COUNT_MAX);
    uint32_t count = 0;
    for (uint32_t place = 0; place < plan->step_count; place++) {
        struct plan_shard_step *step = &plan->steps[place];
        step->join.columns = &columns[count];
        for (uint32_t i = 0; i < joined->parameter_count; i++) {
            const struct expr *column = joined->parameters[i];
            if (!expr_is_joined_parameter(column)) continue;
            if (!slots_have(chain->step_slots[place], column->slot)) continue;
            if (count == PUSHED_JOIN_COLUMN_COUNT_MAX) return false;
            columns[count++] = (struct pushed_join_column){(uint16_t)column->column, (uint16_t)i};
            step->join.column_count++;
        }
    }
    return true;
}

bool join_chain_open(struct join_chain *chain, struct planner *planner, struct plan_node *top) {
    if (top->kind != PLAN_FILTER && top->kind != PLAN_HASH && top->kind != PLAN_LOOKUP)
        return false;
    *chain = (struct join_chain){.planner = planner,
                                 .plan = arena_new(planner->arena, struct plan_shard_join)};
    return chain_find(chain, top);
}

bool join_chain_compile(struct join_chain *chain, const struct scan_push *top) {
    struct planner *planner = chain->planner;
    struct plan_shard_join *plan = chain->plan;
    const uint32_t slot_count = planner->slot_count;
    chain->joined_slots = slots_new(planner);
    chain->program = (struct expr_program){.table = plan->outer->scan->bound,
                                           .filled = planner->filled,
                                           .joined = chain->joined_slots,
                                           .arena = planner->arena,
                                           .format_level = planner->input->format_level};
    planner->joins_program = &chain->program;
    bool is_pushed = true;
    for (uint32_t i = 0; i < plan->step_count && is_pushed; i++) is_pushed = step_compile(chain, i);
    planner->joins_program = NULL; /* The probe's own program has no joins. */
    if (is_pushed) join_chain_add_probe(chain);
    planner->joins_program = &chain->program;
    if (is_pushed)
        is_pushed = top != NULL ? plan_push_joined_top(planner, &plan->joined, top)
                                : plan_push_joined_group(planner, &plan->joined, &plan->group);
    is_pushed = is_pushed && steps_assign_columns(chain);
    planner->joins_program = NULL;
    if (!is_pushed) planner->slot_count = slot_count;
    return is_pushed;
}

struct plan_node *join_chain_finish(const struct join_chain *chain) {
    struct planner *planner = chain->planner;
    const struct plan_shard_join *plan = chain->plan;
    struct plan_node *node = node_new(planner, PLAN_SHARD_JOIN, chain->top);
    node->shard_join = plan;
    uint64_t *slots = node_slots(planner, chain->top);
    for (uint32_t i = 0; i < plan->joined.column_count; i++)
        slots_set(slots, plan->joined.columns[i]->slot);
    if (plan->joined.is_grouped) slots_set(slots, plan->is_partial_slot);
    node_set_slots(planner, node, slots);
    if (chain->gated != NULL) { /* The one-time filter must precede the requests. */
        node->gate = chain->gated->gate;
        chain->gated->gate = (struct plan_gate){0};
    }
    for (uint32_t i = 0; i < plan->step_count; i++)
        rule_fired(planner, plan->steps[i].inner.table != NULL ? RULE_COLOCATED_JOINS
                                                               : RULE_BROADCAST_JOINS);
    if (plan->probe != NULL) rule_fired(planner, RULE_JOIN_KEY_LOOKUPS);
    return node;
}

/* ---- the pass ---- */

static void queue_add(struct node_queue *queue, struct plan_node *node) {
    if (node == NULL || queue->is_listed[node->number]) return;
    queue->is_listed[node->number] = true;
    queue->nodes[queue->count++] = node;
}

static void queue_add_children(struct node_queue *queue, const struct plan_node *node) {
    queue_add(queue, node->input);
    queue_add(queue, node->inner);
    if (node->query != NULL) queue_add(queue, node->query->root);
    for (uint32_t i = 0; node->kind == PLAN_APPLY && i < node->apply.count; i++)
        queue_add(queue, node->apply.items[i].plan->root);
    for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        queue_add(queue, node->set.arms[i].plan->root);
}

bool plan_list_nodes(struct planner *planner, const struct plan_query *query,
                     struct node_queue *out) {
    const struct bound_statement *bound = planner->input->bound;
    /* A stored function could write between two reads of the statement. */
    if (planner->locks_rows || bound->has_routine || planner->node_count > NODE_COUNT_MAX ||
        bound->operator_count > OPERATOR_COUNT_MAX)
        return false;
    *out = (struct node_queue){
        .nodes = arena_array(planner->sets, struct plan_node *, planner->node_count),
        .is_listed = arena_alloc_zeroed(planner->sets, planner->node_count)};
    queue_add(out, query->root);
    for (uint32_t i = 0; i < out->count; i++) queue_add_children(out, out->nodes[i]);
    return true;
}

void plan_push_joins(struct planner *planner, const struct plan_query *query) {
    struct node_queue queue;
    if (planner->scan_count < 2 || !plan_list_nodes(planner, query, &queue)) return;
    for (uint32_t i = 0; i < queue.count; i++) plan_push_joins_below(planner, queue.nodes[i]);
}
