/* reads.c: computes what a plan adds to MySQL's status counters, such as Select_scan.
 *
 * Select_scan and Select_range count queries whose first table is read in full or by ranges.
 * Select_full_join and Select_full_range_join count the joined tables that are read in these ways.
 * Lookups by equality and full-text searches count as none of these. The numbers are computed once
 * per plan, so that an execution only has to add them.
 */
#include "sql/plan/private.h"

enum place { PLACE_FIRST, PLACE_JOINED };

static void note_whole(enum place place, struct plan_reads *reads) {
    if (place == PLACE_FIRST)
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
    if (is_range && place == PLACE_FIRST) reads->ranges++;
    if (is_range && place == PLACE_JOINED) reads->range_joins++;
}

static bool scans_table(const struct plan_scan *scan) {
    return scan->path->kind == ACCESS_FULL && scan->path->index == 0 && scan->path->match == NULL &&
           scan->order != SCAN_INDEX_ORDER;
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

static void note_node(const struct plan_node *node, enum place place, struct plan_reads *reads);

static void note_parts(const struct plan_node *node, struct plan_reads *reads) {
    if (node->query != NULL) note_node(node->query->root, PLACE_FIRST, reads);
    if (node->step != NULL) note_node(node->step->root, PLACE_FIRST, reads);
    for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        note_node(node->set.arms[i].plan->root, PLACE_FIRST, reads);
    for (uint32_t i = 0; node->kind == PLAN_APPLY && i < node->apply.count; i++)
        note_node(node->apply.items[i].plan->root, PLACE_FIRST, reads);
}

static void note_node(const struct plan_node *node, enum place place, struct plan_reads *reads) {
    reads->kept_tables += keeps_table(node);
    note_parts(node, reads);
    if (node->kind == PLAN_SCAN) note_scan(node->scan->path, place, reads);
    reads->table_scans += node->kind == PLAN_SCAN && scans_table(node->scan);
    if (node->kind == PLAN_VIRTUAL || node->kind == PLAN_DERIVED || node->kind == PLAN_CTE_REUSE)
        note_whole(place, reads);
    if (node->input != NULL) note_node(node->input, place, reads);
    if (node->inner != NULL && node->kind != PLAN_LOOKUP)
        note_node(node->inner, PLACE_JOINED, reads);
}

struct plan_reads plan_reads_of(const struct plan *plan) {
    struct plan_reads reads = {0};
    if (plan->query != NULL) note_node(plan->query->root, PLACE_FIRST, &reads);
    if (plan->modify != NULL && plan->modify->source != NULL)
        note_node(plan->modify->source, PLACE_FIRST, &reads);
    return reads;
}
