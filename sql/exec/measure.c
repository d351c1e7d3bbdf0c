/* measure.c: measures the rows, time and requests of each operator for EXPLAIN ANALYZE.
 *
 * A measured stage's `next` and `rewind` are replaced by wrappers that call the originals. So an
 * execution that is not measured pays nothing.
 */
#include "sql/exec/measure.h"

struct measure *measures_new(const struct exec_context *context) {
    return arena_alloc_zeroed(context->arena,
                              (context->plan->node_count + 1) * sizeof(struct measure));
}

static struct measure *measure_of(const struct execution *execution, const struct stage *stage) {
    return &execution->context->measures[stage->node->number];
}

static uint64_t now_ns(const struct execution *execution) {
    const struct exec_context *context = execution->context;
    return context->clock_ns != NULL ? context->clock_ns() : context->waiter->now_us * 1000;
}

static enum status measured_next(struct stage *stage, struct execution *execution) {
    struct measure *measure = measure_of(execution, stage);
    const struct txn *txn = execution->context->txn;
    if (!measure->is_begun) {
        measure->loops++;
        measure->has_row = 0;
    }
    measure->is_begun = 1;
    uint64_t from_ns = now_ns(execution), requests = txn_read_count(txn),
             bytes = txn_read_bytes(txn);
    enum status status = measure->next(stage, execution);
    uint64_t took_ns = now_ns(execution) - from_ns;
    measure->requests += txn_read_count(txn) - requests;
    measure->bytes += txn_read_bytes(txn) - bytes;
    measure->all_ns += took_ns;
    if (!measure->has_row) measure->first_ns += took_ns;
    measure->has_row = 1;
    if (status == STATUS_OK) measure->rows++;
    return status;
}

static void measured_rewind(struct stage *stage, struct execution *execution) {
    struct measure *measure = measure_of(execution, stage);
    measure->is_begun = 0;
    measure->rewind(stage, execution);
}

void measure_stage(const struct execution *execution, struct stage *stage) {
    struct measure *measure = measure_of(execution, stage);
    measure->next = stage->next;
    measure->rewind = stage->rewind;
    stage->next = measured_next;
    if (stage->rewind != NULL) stage->rewind = measured_rewind;
    const struct plan_node *node = stage->node;
    if (node->kind == PLAN_LOOKUP) execution->context->measures[node->inner->number].is_within = 1;
}
