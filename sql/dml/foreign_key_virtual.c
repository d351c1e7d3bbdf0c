/* foreign_key_virtual.c: computes the VIRTUAL columns of rows that CASCADE or SET NULL updates.
 *
 * The statement does not name the child table, so its plan has none of that table's expressions.
 * They are bound when an action first updates a child, and get slots of their own. The hidden
 * columns of indexes count as VIRTUAL here. DDL ensures that no STORED column depends on an action.
 */
#include "sql/bind/bind.h"
#include "sql/dml/foreign_key_private.h"

struct child_virtuals {
    struct bound_row bound;
    uint8_t *changed; /* Marks the foreign key's columns, and those that depend on them. */
    struct value *slots;
};

/* Keeps only the CHECK constraints that read a changed column. */
static void checks_select(struct bound_checks *checks, const uint8_t *changed) {
    checks->count = 0;
    for (uint32_t i = 0; i < checks->all_count; i++) {
        const struct bound_check check = checks->items[i];
        bool is_due = false;
        for (uint32_t c = 0; c < check.column_count; c++) is_due |= changed[check.columns[c]];
        if (is_due) checks->items[checks->count++] = check;
    }
    checks->all_count = checks->count;
}

static enum status virtuals_open(struct execution *execution,
                                 const struct resolved_foreign_key *constraint,
                                 struct child_virtuals **out) {
    struct arena *arena = execution->arena;
    const struct bind_input input = dml_bind_input(execution);
    struct child_virtuals *virtuals = arena_new(arena, struct child_virtuals);
    virtuals->changed = arena_alloc_zeroed(arena, constraint->child->definition->column_count);
    for (uint16_t i = 0; i < constraint->foreign_key->part_count; i++)
        virtuals->changed[constraint->foreign_key->columns[i]] = 1;
    enum status status =
        bind_row_of_table(&input, constraint->child, virtuals->changed, &virtuals->bound);
    if (status != STATUS_OK) return status;
    checks_select(&virtuals->bound.checks, virtuals->changed);
    virtuals->slots = arena_array(arena, struct value, virtuals->bound.slot_count + 1);
    *out = virtuals;
    return STATUS_OK;
}

/* As in InnoDB, a value has to fit its column only if a key has that column. */
static enum status virtuals_compute(struct execution *own, const struct child_virtuals *virtuals,
                                    const struct table_definition *child, struct value *values) {
    const struct bound_generated *generated = &virtuals->bound.generated;
    const uint32_t input_count =
        generated->row_slot == UINT32_MAX ? 0 : table_visible_column_count(child);
    for (uint32_t i = 0; i < input_count; i++) own->slots[generated->row_slot + i] = values[i];
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < generated->all_count && status == STATUS_OK; i++) {
        const uint32_t place = generated->all[i].column;
        const struct column_definition *column = &child->columns[place];
        const struct expr *expr = generated->all[i].value;
        if (table_column_is_unkeyed_virtual(child, place))
            status = exec_virtual_unchecked(own->eval, column, expr, &values[place]);
        else if (virtuals->changed[place])
            status = dml_compute(own, column, DML_NULL_ERROR, expr, &values[place]);
        if (place < input_count) own->slots[generated->row_slot + place] = values[place];
    }
    return status;
}

static bool has_virtuals(const struct table_definition *definition) {
    for (uint32_t i = 0; i < definition->column_count; i++)
        if (definition->columns[i].options & COLUMN_GENERATED_VIRTUAL) return true;
    return false;
}

enum status dml_child_generate(struct dml_foreign_keys *foreign_keys, uint32_t place,
                               struct arena *arena, struct value *values) {
    struct execution *execution = foreign_keys->execution;
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    if (!has_virtuals(constraint->child->definition)) return STATUS_OK;
    enum status status = STATUS_OK;
    if (foreign_keys->virtuals[place] == NULL)
        status = virtuals_open(execution, constraint, &foreign_keys->virtuals[place]);
    if (status != STATUS_OK) return status;
    const struct child_virtuals *virtuals = foreign_keys->virtuals[place];
    struct eval_context eval = *execution->eval;
    eval.arena = arena;
    eval.slots = virtuals->slots;
    eval.in_sets = NULL;                 /* Those belong to the IN lists of the statement. */
    eval.mode &= ~(uint32_t)EVAL_IGNORE; /* A child that is skipped would lose its parent. */
    struct execution own = {
        .context = execution->context, .eval = &eval, .arena = arena, .slots = eval.slots};
    status = virtuals_compute(&own, virtuals, constraint->child->definition, values);
    if (status == STATUS_OK)
        status = dml_check_row(&own, constraint->child, &virtuals->bound.checks, values);
    return status == STATUS_OK && exec_has_deferred_error(&own) ? STATUS_INVALID : status;
}
