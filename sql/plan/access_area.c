/* access_area.c: finds the spatial predicates that an index can serve, and the cells to read.
 *
 *   (ACCESS-AREA-1) An index changes no error or warning. If the geometry raises one, or the
 *       predicate would refuse the geometry, the whole index is read, and the filter reports it.
 */
#include "sql/plan/access_area.h"

#include "sql/bind/bound.h"
#include "sql/expr/in_set.h"
#include "sql/function/spatial_measures.h"

struct expr *access_area_of(const struct access_input *input, const struct expr *call,
                            uint32_t column) {
    const uint32_t source = spatial_key_source(input->base->definition, (uint16_t)column);
    if (source == column || !function_needs_contact(call->function)) return NULL;
    for (uint32_t i = 0; i < 2; i++) {
        const struct expr *arg = call->args[i];
        if (arg->kind == EXPR_COLUMN && arg->table == input->table && arg->column == source)
            return call->args[1 - i];
    }
    return NULL;
}

static struct cell_cover cover_of_all(struct arena *arena) {
    struct cell_range *all = arena_new(arena, struct cell_range);
    memset(all->high.bytes, UINT8_MAX, CELL_BYTES);
    return (struct cell_cover){.ranges = all, .count = 1};
}

enum status access_area_cover(const struct expr *area, const struct column_type *type,
                              struct eval_context *context, struct arena *arena,
                              struct cell_cover *out) {
    struct diagnostics *const reported = context->diagnostics;
    struct diagnostics raised;
    struct value value;
    /* A subquery or a stored function has effects that cannot be taken back. */
    const bool is_trial = (area->flags & (EXPR_HAS_SUBQUERY | EXPR_WAITS)) == 0;
    diagnostics_open(&raised, arena, 0);
    if (is_trial) context->diagnostics = &raised;
    const enum status status = in_sets_eval_once(area, context, &value);
    context->diagnostics = reported;
    if (status != STATUS_OK && !is_trial) return status;
    *out = (struct cell_cover){0};
    const bool is_quiet = status == STATUS_OK && raised.warning_count == 0;
    if (is_quiet && value_is_null(&value)) return STATUS_OK;
    struct geometry_work work = {.arena = arena, .waiter = context->waiter};
    if (!is_quiet || value.kind != VALUE_STRING ||
        !cell_cover(&work, value_slice(&value), type, out))
        *out = cover_of_all(arena); /* ACCESS-AREA-1 */
    return STATUS_OK;
}
