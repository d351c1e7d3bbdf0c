/* exec/gather.c: what do the subqueries of many rows read, asked for at once?
 *
 *   SELECT id, (SELECT name FROM customer c WHERE c.id = o.customer) FROM orders o
 *
 * A subquery about the row at hand runs for each row, but the rows that it finds by the row's own
 * key need not come one request after the other. APPLY takes a batch of its input, asks for the
 * keys of all, and then runs the subquery for one row after the other: its scan finds its rows
 * there (execution->gathered). What the subquery does with them is the same.
 *
 *   (GATHER-1) Which scans: plan_scan.is_gathered, whose positions are single points made of the
 *       input's slots and of what is known before, and to whose requests nothing was pushed that
 *       counts, orders or limits rows.
 *   - When a batch finds more than is kept, each run asks for itself, and the next batch is
 *     smaller.
 */
#include "sql/exec/gather.h"

#include "sql/exec/asked.h"

#define FOUND_BYTES_MAX (2u << 20) /* for a batch, by each scan */

struct gathered {
    struct answered found;
    struct scan_batch rows; /* of the outer row at hand */
};

struct gatherer {
    const struct plan_node *node; /* the APPLY */
    struct asking asking;
    uint32_t at; /* next row of the batch */
    uint32_t scan_count;
    struct gathered *scans;
    struct scan_source source; /* of the row at hand */
    bool has_batch;
};

static uint32_t scans_of(const struct plan_node *node) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->apply.count; i++) count += node->apply.items[i].gathered_count;
    return count;
}

struct gatherer *gatherer_open(struct execution *execution, const struct plan_node *node) {
    uint32_t count = scans_of(node);
    if (count == 0 || node->apply.is_first || node->input == NULL) return NULL;
    struct gatherer *gatherer = arena_new(execution->arena, struct gatherer);
    gatherer->node = node;
    gatherer->scan_count = count;
    gatherer->scans = arena_alloc_zeroed(execution->arena, count * sizeof *gatherer->scans);
    asking_open(&gatherer->asking, execution, node);
    gatherer->asking.found_bytes_max = FOUND_BYTES_MAX;
    if (execution->gathered == NULL)
        execution->gathered = arena_alloc_zeroed(
            execution->arena, execution->context->plan->node_count * sizeof *execution->gathered);
    return gatherer;
}

static void reverse(struct answered *found, uint32_t ordinal_count) {
    for (uint32_t ordinal = 0; ordinal < ordinal_count; ordinal++) {
        uint32_t i = found->firsts[ordinal], j = found->firsts[ordinal + 1];
        for (; i + 1 < j; i++) {
            struct scan_row row = found->rows[i];
            found->rows[i] = found->rows[--j];
            found->rows[j] = row;
        }
    }
}

/* What the batch asks of the scan: all of it, or *found is not whole. */
static enum status scan_gather(struct gatherer *gatherer, struct execution *execution,
                               const struct plan_scan *scan, struct answered *found) {
    const struct asking *asking = &gatherer->asking;
    struct plan_scan forward = *scan;
    struct access_positions positions;
    struct asked asked;
    struct scan *open;
    enum status status = asked_find(&asked, asking, execution, scan->path);
    if (status != STATUS_OK) return status;
    if (asked.wanted_count == 0) {
        found->ordinals = arena_array(asking->arena, uint32_t, asking->rows.count);
        memset(found->ordinals, 0xff, asking->rows.count * sizeof *found->ordinals);
        found->is_whole = true;
        return STATUS_OK;
    }
    forward.is_descending = 0;
    access_pack(&asked.positions, asking->arena, &positions);
    const struct scan_run run = {
        .positions = &positions, .order = scan->order, .arena = asking->arena};
    status = exec_scan_start(execution, &forward, &run, &open);
    if (status != STATUS_OK) return status;
    status = answered_take(found, &asked, asking, open);
    scan_close(open);
    if (status != STATUS_OK) return exec_refused(execution, status);
    if (found->is_whole && scan->is_descending) reverse(found, asked.positions.count);
    return STATUS_OK;
}

static enum status batch_begin(struct gatherer *gatherer, struct execution *execution) {
    uint32_t place = 0;
    for (uint32_t i = 0; i < gatherer->node->apply.count; i++) {
        const struct plan_apply *item = &gatherer->node->apply.items[i];
        for (uint32_t k = 0; k < item->gathered_count; k++, place++) {
            const struct plan_node *node = item->gathered[k];
            struct gathered *gathered = &gatherer->scans[place];
            enum status status = scan_gather(gatherer, execution, node->scan, &gathered->found);
            if (status != STATUS_OK) return status;
            execution->gathered[node->number] = gathered->found.is_whole ? &gathered->rows : NULL;
        }
    }
    return STATUS_OK;
}

/* As large as it can be and find no more than is kept. */
static uint32_t next_size(const struct gatherer *gatherer) {
    uint32_t size = gatherer->asking.size;
    for (uint32_t i = 0; i < gatherer->scan_count; i++)
        if (!gatherer->scans[i].found.is_whole) return MAX(size / 4, 1u);
    return MIN(size * 2, gatherer->asking.size_max);
}

enum status gatherer_next(struct gatherer *gatherer, struct execution *execution,
                          struct stage *input) {
    struct asking *asking = &gatherer->asking;
    if (!gatherer->has_batch || gatherer->at == asking->rows.count) {
        gatherer->has_batch = false;
        enum status status = asking_read(asking, execution, input);
        if (status == STATUS_OK) status = batch_begin(gatherer, execution);
        if (status != STATUS_OK) return status;
        asking->size = next_size(gatherer);
        gatherer->at = 0;
        gatherer->has_batch = true;
    }
    uint32_t outer = gatherer->at++;
    for (uint32_t i = 0; i < gatherer->scan_count; i++) {
        struct gathered *gathered = &gatherer->scans[i];
        if (gathered->found.is_whole) gathered->rows = answered_rows(&gathered->found, outer);
    }
    row_store_load(&asking->rows, outer, execution->slots);
    if (asking->keeps_sources) gatherer->source = asking->sources[outer];
    return STATUS_OK;
}

const struct scan_source *gatherer_track_source(struct gatherer *gatherer) {
    gatherer->asking.keeps_sources = true;
    return &gatherer->source;
}

void gatherer_rewind(struct gatherer *gatherer) {
    asking_rewind(&gatherer->asking);
    gatherer->has_batch = false;
}
