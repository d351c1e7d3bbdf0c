/* plan/bundle.c: finds the scans of a query about one shard key, which can share a request (K6).
 *
 *     SELECT name, (SELECT SUM(cents) FROM events e WHERE e.card = c.id) FROM cards c WHERE id = 5
 *
 * The pass runs on the finished plan and changes no operator. It only predicts what each scan will
 * read, whether that belongs to a join, a subquery, a CTE or a UNION.
 *
 *   (PLAN-BUNDLE-1) A column is fixed if its table's only scan equates it with a constant. Its slot
 *       then holds an equal key or NULL, so a search for it reads that constant's rows or none.
 *   (PLAN-BUNDLE-2) If later parts of an index depend on other rows, the bundle reads all rows of
 *       the parts before them, provided that these are few.
 *   (PLAN-BUNDLE-3) The bundle is the whole statement only if it serves every run of every scan.
 */
#include "sql/plan/bundle.h"

#include "sql/expr/node.h"
#include "sql/plan/shard_join_private.h"
#include "sql/plan/shard_key.h"

/* The longest chain of equalities that is followed from a column to its constant. */
#define EQUALITY_CHAIN_MAX 8

struct bundler {
    struct planner *planner;
    struct node_queue queue;
    bool *is_handled; /* By node number, whether a join above has decided about the scan. */
    struct plan_bundle bundle;
};

/* ---- constant bounds ---- */

static bool is_variable(const struct expr *expr) {
    return (expr->flags & (EXPR_STATEMENT_CONSTANT | EXPR_HAS_SUBQUERY | EXPR_WAITS)) !=
           EXPR_STATEMENT_CONSTANT;
}

static const struct plan_scan *only_scan_of(const struct bundler *bundler,
                                            const struct bound_table *table) {
    const struct plan_scan *only = NULL;
    for (uint32_t i = 0; i < bundler->queue.count; i++) {
        const struct plan_node *node = bundler->queue.nodes[i];
        if (node->kind != PLAN_SCAN || node->scan->bound != table) continue;
        if (only != NULL) return NULL;
        only = node->scan;
    }
    return only;
}

/* Returns the interval by which the path searches for one value of the whole column, or NULL. */
static struct access_interval *equality_of(const struct access_path *path, uint32_t column) {
    const struct index_part *parts = path->table->definition->indexes[path->index].parts;
    for (uint32_t i = 0; !path->skips && i < path->part_count; i++)
        if (parts[i].column == column && parts[i].prefix_chars == 0 &&
            access_part_is_single(path, i) && path->parts[i].intervals->flags == 0)
            return path->parts[i].intervals;
    return NULL;
}

/* Returns a constant interval that stands for a part of the path, or NULL (PLAN-BUNDLE-1). */
static struct access_interval *constant_of(const struct bundler *bundler,
                                           const struct access_path *path, uint32_t part) {
    const uint32_t own = path->table->definition->indexes[path->index].parts[part].column;
    const struct column_type *type = &path->table->layout->columns[own].type;
    struct access_interval *interval = equality_of(path, own);
    for (uint32_t i = 0; i < EQUALITY_CHAIN_MAX && interval != NULL; i++) {
        if (!is_variable(interval->low)) return interval;
        const struct expr *column = plan_base_column(interval->low);
        if (column == NULL || column->eval != expr_eval_slot ||
            !table_keys_are_alike(type, &column->type))
            return NULL;
        const struct plan_scan *scan = only_scan_of(bundler, column->table);
        if (scan == NULL) return NULL;
        interval = equality_of(scan->path, column->column);
        if (interval == NULL && scan->partitions != NULL && scan->bound->base->partitions == NULL)
            interval = equality_of(scan->partitions->partitions.path, column->column);
    }
    return NULL;
}

/* Returns a copy of the path that ends before its first part without constant bounds. */
static struct access_path *path_with_constants(const struct bundler *bundler,
                                               const struct access_path *path) {
    struct access_path *copy = arena_new(bundler->planner->arena, struct access_path);
    *copy = *path;
    copy->parts = arena_array(bundler->planner->arena, struct access_part, path->part_count + 1);
    for (uint32_t i = 0; i < copy->part_count; i++) {
        copy->parts[i] = path->parts[i];
        if (!access_part_has_bound(&path->parts[i], is_variable)) continue;
        copy->parts[i].intervals = constant_of(bundler, path, i);
        copy->parts[i].next = NULL; /* Further bounds can only drop the key, and may be unknown. */
        if (copy->parts[i].intervals != NULL) continue;
        copy->part_count = i;
        copy->kind = ACCESS_RANGE;
    }
    return copy;
}

/* ---- scans ---- */

static bool has_constant_parameters(const struct plan_scan *scan) {
    for (uint32_t i = 0; i < scan->parameter_count; i++)
        if (!expr_is_joined_parameter(scan->parameters[i]) && is_variable(scan->parameters[i]))
            return false;
    return true;
}

static bool joins_are_constant(const struct plan_shard_join *joins) {
    for (uint32_t i = 0; i < joins->step_count; i++)
        if (joins->steps[i].inner.table == NULL) return false;
    return !joins->shows_order && has_constant_parameters(&joins->joined);
}

/* PLAN-BUNDLE-2 */
static bool may_widen(struct planner *planner, const struct plan_bundled_scan *member) {
    const struct plan_scan *scan = member->scan;
    const struct access_path *path = member->path;
    return member->joins == NULL && !scan->is_grouped && !scan->is_top && !path->takes_primary &&
           (path->index == 0 ||
            path->table->definition->indexes[path->index].kind == INDEX_ORDERED) &&
           access_is_batched(path) && plan_path_keys(path, planner->sets) == KEYS_ONE &&
           plan_reads_small_key(planner, scan);
}

static bool bundler_add(struct bundler *bundler, struct plan_bundled_scan member) {
    struct plan_bundle *bundle = &bundler->bundle;
    const struct plan_scan *scan = member.scan;
    if (bundle->count == BUNDLE_READS_MAX || scan->loose != NULL || scan->path->skips ||
        scan->path->arm_count > 0 || access_is_inverted(scan->path) ||
        !has_constant_parameters(scan) ||
        (member.joins != NULL && !joins_are_constant(member.joins)))
        return false;
    if (bundle->count > 0 &&
        !tables_are_colocated(bundle->scans[0].scan->bound->base, scan->bound->base))
        return false;
    member.path = path_with_constants(bundler, scan->path);
    member.is_widened = member.path->part_count < scan->path->part_count;
    if (member.is_widened && !may_widen(bundler->planner, &member)) return false;
    bundle->scans[bundle->count++] = member;
    return true;
}

/* Returns whether the scan of one key is expected to need several steps, and so a snapshot (T8). */
static bool exceeds_step(struct planner *planner, const struct plan_scan *scan) {
    const struct table *table = scan->bound->base;
    if (scan->limit != NULL || scan->is_one_enough || !table_shares_shard_keys(table)) return false;
    return scan->path->histogram_rows > STEP_ROWS_MAX ||
           (scan->path->part_count <= table->partition_key->part_count &&
            plan_rows_per_shard_key(planner, table) > STEP_ROWS_MAX);
}

/* `reader` is the scan's own node, or the join that opens the scan. */
static void bundler_visit_scan(struct bundler *bundler, const struct plan_node *reader,
                               const struct plan_node *node) {
    if (bundler->is_handled[node->number]) return;
    bundler->is_handled[node->number] = true;
    struct plan_scan *scan = node->scan;
    const enum named_keys keys = plan_scan_keys(scan, bundler->planner->sets);
    const bool is_large = keys == KEYS_ONE && exceeds_step(bundler->planner, scan);
    scan->has_large_replies = keys != KEYS_UNNAMED && table_shares_shard_keys(scan->bound->base);
    if (is_large) scan->is_whole_statement = 0;
    const struct plan_bundled_scan member = {
        .scan = scan,
        .joins = reader->kind == PLAN_SHARD_JOIN ? reader->shard_join : NULL,
        .may_stop_early = reader->may_stop_early};
    const bool is_added =
        keys == KEYS_ONE && !scan->is_whole_statement && bundler_add(bundler, member);
    /* The bundle's reply serves all runs, but not a request for first rows (PLAN-GATHER-5) or
     * for keys that no run may need (GATHER-4). */
    if (is_added && (scan->limit != NULL || reader->kind == PLAN_LOOKUP)) scan->is_gathered = 0;
    /* A streamed scan has limits of its own, and a gathered scan may go in the other direction. */
    if (!is_added || is_large || scan->is_streamed || (scan->is_gathered && scan->is_descending))
        bundler->bundle.is_whole_statement = false;
}

/* Returns whether the node may read rows through a scan that is not in the queue. */
static bool has_unlisted_scans(const struct bundler *bundler, const struct plan_node *node) {
    return node->kind == PLAN_VIRTUAL || node->step != NULL ||
           (node->inner != NULL && node->join->apply != NULL) ||
           (node->owner != NULL && !bundler->queue.is_listed[node->owner->number]);
}

static void bundler_visit(struct bundler *bundler, const struct plan_node *node) {
    if (has_unlisted_scans(bundler, node)) bundler->bundle.is_whole_statement = false;
    if (node->kind == PLAN_SCAN) bundler_visit_scan(bundler, node, node);
    if (node->kind == PLAN_LOOKUP) bundler_visit_scan(bundler, node, node->inner);
    if (node->kind != PLAN_SHARD_JOIN) return;
    const struct plan_shard_join *joins = node->shard_join;
    bundler_visit_scan(bundler, node, joins->outer);
    /* These scans run only for unjoined rows, which a read without a snapshot never returns. */
    for (uint32_t i = 0; i < joins->step_count; i++)
        if (joins->steps[i].inner.table != NULL)
            bundler->is_handled[joins->steps[i].node->inner->number] = true;
}

const struct plan_bundle *plan_bundle_scans(struct planner *planner,
                                            const struct plan_query *query) {
    const struct bound_statement *bound = planner->input->bound;
    struct bundler bundler = {.planner = planner,
                              .bundle.is_whole_statement = bound->match_count == 0};
    if (!rule_is_on(planner, RULE_BUNDLED_READS) || bound->assigns_variables ||
        !plan_list_nodes(planner, query, &bundler.queue))
        return NULL;
    /* A bundle would also start the scans of the plans that a choice does not run. */
    for (uint32_t i = 0; i < bundler.queue.count; i++)
        if (bundler.queue.nodes[i]->kind == PLAN_SET && bundler.queue.nodes[i]->set.is_choice)
            return NULL;
    bundler.is_handled = arena_alloc_zeroed(planner->sets, planner->node_count);
    for (uint32_t i = 0; i < bundler.queue.count; i++)
        bundler_visit(&bundler, bundler.queue.nodes[i]);
    /* A bundle of one scan can only save the snapshot. */
    if (bundler.bundle.count < (bundler.bundle.is_whole_statement ? 1 : 2)) return NULL;
    if (bundler.bundle.count > 1) rule_fired(planner, RULE_BUNDLED_READS);
    struct plan_bundle *bundle = arena_new(planner->arena, struct plan_bundle);
    *bundle = bundler.bundle;
    return bundle;
}
