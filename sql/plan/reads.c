/* reads.c: computes what a plan adds to MySQL's status counters, such as Select_scan.
 *
 * Select_scan and Select_range count queries whose first table is read in full or by ranges.
 * Select_full_join and Select_full_range_join count the joined tables that are read in these ways.
 * Lookups by equality and full-text searches count as none of these. The numbers are computed once
 * per plan, so that an execution only has to add them.
 *
 * The count of table scans follows MySQL's NO_INDEX_USED, which is set for the access type ALL. So
 * it omits a scan for which InnoDB would read only an index, even if Tessera reads the rows.
 * MySQL also omits the scan of a single-table UPDATE or DELETE.
 *
 * The same walk collects the advice on shard keys (shard_advice.h). A second walk writes the plan's
 * outline, by which the console's history tells whether a statement's plan has changed.
 */
#include "sql/plan/private.h"

/* PLACE_PROBING is the first table of a hash join. */
enum place { PLACE_FIRST, PLACE_PROBING, PLACE_JOINED };

static void note_whole(enum place place, struct plan_reads *reads) {
    if (place != PLACE_JOINED)
        reads->scans++;
    else
        reads->full_joins++;
}

static void note_scan(const struct access_path *path, enum place place, struct plan_reads *reads) {
    if (path->kind == ACCESS_POINT || path->match != NULL) return;
    if (path->kind == ACCESS_FULL) {
        note_whole(place, reads);
        return;
    }
    bool is_range = false; /* false if every part equals a single value */
    for (uint32_t i = 0; i < path->part_count; i++)
        is_range |= !path->parts[i].is_points || path->parts[i].interval_count != 1;
    if (is_range && place != PLACE_JOINED) reads->ranges++;
    if (is_range && place == PLACE_JOINED) reads->range_joins++;
}

/* Returns whether the index and the primary key together have all columns that are read. */
static bool index_covers(const struct bound_table *table, const struct index_definition *index) {
    const struct index_definition *primary = table_primary(table->base->definition);
    for (uint32_t i = 0; i < table->column_count; i++) {
        const bool is_read = table->columns[i] != NULL && table->columns[i]->reference_count > 0;
        if (is_read && !index_has_whole_column(index, i) && !index_has_whole_column(primary, i))
            return false;
    }
    return true;
}

static bool has_covering_index(const struct bound_table *table) {
    const struct table_definition *definition = table->base->definition;
    const struct access_input input = {.base = table->base, .table = table};
    /* The key of a generated row id is no index for MySQL. */
    for (uint32_t i = table_row_id_column(definition) >= 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->kind <= INDEX_ORDERED && access_allows_index(&input, i) &&
            index_covers(table, index))
            return true;
    }
    return false;
}

static bool scans_table(const struct plan_scan *scan) {
    return scan->path->kind == ACCESS_FULL && scan->path->index == 0 && scan->path->match == NULL &&
           scan->order != SCAN_INDEX_ORDER &&
           (scan->row_slot != UINT32_MAX || !has_covering_index(scan->bound));
}

/* Returns whether a query has no table or a single group, so that MySQL takes it as a constant. */
static bool is_one_row(const struct plan_node *node) {
    while (node->kind != PLAN_GROUP && node->inner == NULL && node->input != NULL)
        node = node->input;
    return node->kind == PLAN_ONCE || (node->kind == PLAN_GROUP && node->group->key_count == 0);
}

/* Returns whether MySQL would read all of a table or of an intermediate result for this node. It
 * builds an index on a derived table that is joined. */
static bool uses_no_index(const struct plan_node *node, enum place place) {
    switch ((int)node->kind) {
    case PLAN_SCAN: return scans_table(node->scan);
    case PLAN_JSON: return true;
    case PLAN_DERIVED:
        return place == PLACE_FIRST && (node->step != NULL || !is_one_row(node->query->root));
    case PLAN_SET:
        for (uint32_t i = 1; i < node->set.arm_count && !node->set.is_of_one_table; i++)
            if (!node->set.arms[i].is_all) return true;
    }
    return false;
}

static bool keeps_table(const struct plan_node *node) {
    switch ((int)node->kind) {
    case PLAN_GROUP: return node->group->key_count > 0;
    case PLAN_SET: return !node->set.is_of_one_table;
    case PLAN_DERIVED:
    case PLAN_DISTINCT:
    case PLAN_WINDOW: return true;
    }
    return false;
}

/* The inner side of a lookup join may have filters above its scan. */
static void note_advice(const struct plan_node *node, struct plan_reads *reads) {
    while (node->kind != PLAN_SCAN && node->input != NULL) node = node->input;
    if (node->kind != PLAN_SCAN) return;
    const struct shard_advice advice = shard_advice_of_scan(node->scan);
    shard_advice_add(&reads->advice, &advice);
}

static void note_node(const struct plan_node *node, enum place place, struct plan_reads *reads);

static void note_parts(const struct plan_node *node, struct plan_reads *reads) {
    if (node->query != NULL) note_node(node->query->root, PLACE_FIRST, reads);
    if (node->step != NULL) note_node(node->step->root, PLACE_FIRST, reads);
    /* Only one plan of a choice runs. The last one counts, because it serves most values. */
    const uint32_t first =
        node->kind == PLAN_SET && node->set.is_choice ? node->set.arm_count - 1 : 0;
    for (uint32_t i = first; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        note_node(node->set.arms[i].plan->root, PLACE_FIRST, reads);
    for (uint32_t i = 0; node->kind == PLAN_APPLY && i < node->apply.count; i++)
        note_node(node->apply.items[i].plan->root, PLACE_FIRST, reads);
}

static void note_node(const struct plan_node *node, enum place place, struct plan_reads *reads) {
    reads->kept_tables += keeps_table(node);
    note_parts(node, reads);
    if (node->kind == PLAN_SCAN) note_scan(node->scan->path, place, reads);
    if (node->kind == PLAN_SCAN) note_advice(node, reads);
    if (node->kind == PLAN_LOOKUP && node->inner != NULL) note_advice(node->inner, reads);
    reads->table_scans += uses_no_index(node, place);
    if (node->kind == PLAN_VIRTUAL || node->kind == PLAN_DERIVED || node->kind == PLAN_CTE_REUSE)
        note_whole(place, reads);
    if (node->kind == PLAN_HASH && place == PLACE_FIRST) place = PLACE_PROBING;
    if (node->input != NULL) note_node(node->input, place, reads);
    if (node->inner != NULL && node->kind != PLAN_LOOKUP)
        note_node(node->inner, PLACE_JOINED, reads);
}

static void note_modify(const struct plan_modify *modify, struct plan_reads *reads) {
    const struct plan_node *node = modify->source;
    note_node(node, PLACE_FIRST, reads);
    while (node->inner == NULL && node->input != NULL) node = node->input;
    if (node->kind == PLAN_SCAN) reads->table_scans -= scans_table(node->scan);
    for (uint32_t i = 0; modify->applies != NULL && i < modify->bound->target_count; i++) {
        struct plan_node *const *applies = modify->applies[i];
        for (uint32_t at = 0; applies != NULL && at < modify->bound->targets[i].assignment_count;
             at++)
            if (applies[at] != NULL) note_parts(applies[at], reads);
    }
}

/* ---- the outline ---- */

static void outline_add(struct buffer *outline, struct slice step) {
    if (outline->size > 0) buffer_append(outline, SLICE_LITERAL(", "));
    buffer_append(outline, step);
}

static void outline_add_scan(struct buffer *outline, const struct access_path *path) {
    const struct table_definition *table = path->table->definition;
    const bool is_full = path->kind == ACCESS_FULL && path->match == NULL;
    outline_add(outline, is_full ? SLICE_LITERAL("full scan of ") : SLICE_EMPTY);
    buffer_append(outline, table->name);
    if (is_full && path->index == 0) return;
    buffer_append(outline, SLICE_LITERAL(" using "));
    buffer_append(outline, table->indexes[path->index].name);
}

static void outline_add_node(struct buffer *outline, const struct plan_node *node) {
    if (node->query != NULL) outline_add_node(outline, node->query->root);
    if (node->step != NULL) outline_add_node(outline, node->step->root);
    if (node->input != NULL) outline_add_node(outline, node->input);
    if (node->inner != NULL) outline_add_node(outline, node->inner);
    for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        outline_add_node(outline, node->set.arms[i].plan->root);
    for (uint32_t i = 0; node->kind == PLAN_APPLY && i < node->apply.count; i++)
        outline_add_node(outline, node->apply.items[i].plan->root);
    if (outline->size >= PLAN_OUTLINE_BYTES) return;
    switch ((int)node->kind) {
    case PLAN_SCAN: outline_add_scan(outline, node->scan->path); return;
    case PLAN_LOOKUP: outline_add(outline, SLICE_LITERAL("lookup join")); return;
    case PLAN_HASH: outline_add(outline, SLICE_LITERAL("hash join")); return;
    case PLAN_LOOP:
    case PLAN_LATERAL: outline_add(outline, SLICE_LITERAL("nested loop")); return;
    case PLAN_SORT: outline_add(outline, SLICE_LITERAL("sort")); return;
    }
}

struct plan_reads plan_reads_of(const struct plan *plan, struct arena *arena) {
    struct buffer outline = buffer_of(arena);
    if (plan->query != NULL) outline_add_node(&outline, plan->query->root);
    if (plan->modify != NULL && plan->modify->source != NULL)
        outline_add_node(&outline, plan->modify->source);
    struct plan_reads reads = {.outline = buffer_slice(&outline)};
    if (plan->query != NULL) note_node(plan->query->root, PLACE_FIRST, &reads);
    if (plan->modify != NULL && plan->modify->source != NULL) note_modify(plan->modify, &reads);
    if (plan->kind == BOUND_INSERT) {
        const struct shard_advice advice = shard_advice_of_insert(plan->bound->insert->table->base);
        shard_advice_add(&reads.advice, &advice);
    }
    return reads;
}
