/* cte.c: binding of WITH, and the copies of a common table expression (CTE) that is named again.
 *
 * The planner can merge a CTE into the query that names it only if no other reference shares its
 * tables and slots. So each further reference to a simple CTE binds the CTE's text again, as a
 * reference to a view does, and gets a bound_cte of its own. The references to any other CTE share
 * one bound_cte, whose rows the planner stores once.
 *
 *   (BIND-CTE-1) A CTE is copied only if every copy is certain to return the same rows, and has no
 *       effect. It reads no variable or outer column, calls nothing like RAND(), and locks no row.
 *   (BIND-CTE-2) A CTE with a hint comment is not copied, because the hints name one query block.
 *   (BIND-CTE-3) CTEs that each name the previous one twice would need exponentially many copies.
 *       So the copies of a statement have a budget, and references beyond it share the original.
 */
#include "sql/bind/private.h"

/* The budget of BIND-CTE-3: the number of copies, and the bytes of their SQL text. */
#define CTE_COPIES_MAX       64
#define CTE_COPIED_BYTES_MAX (256 * 1024)
/* A copy is bound inside the block that names it. It must stay far from the limit of nesting. */
#define CTE_COPY_DEPTH_MAX 16

static enum status bind_cte(struct binder *binder, const struct ast_cte *ast, struct scope *outer,
                            struct bound_cte *cte) {
    struct query_context context = {.outer = outer, .cte = cte, .cte_columns = &ast->columns};
    const uint32_t outer_depth = binder->query_depth;
    binder->query_depth = 0;
    enum status status = bind_query(binder, ast->query, &context, &cte->query);
    cte->depth = binder->query_depth;
    binder->query_depth = outer_depth; /* The CTE's depth is added where it is referenced. */
    cte->is_open = 0;
    return status;
}

/* Returns the position of the CTE with this name among those of one WITH clause that are bound so
 * far, or UINT32_MAX. */
static uint32_t cte_position(struct binder *binder, struct cte_scope *scope, struct slice name) {
    struct hashed_list list =
        bind_list(binder, scope->ast->items, sizeof *scope->ast->items, scope->count, hash_of_name);
    list.key_offset = offsetof(struct ast_cte, name);
    struct hash_search search = hash_search_open(&scope->names, &list, &name);
    for (uint32_t i; hash_search_next(&search, &i);)
        if (slice_equal(scope->ast->items[i].name, name)) return i;
    return UINT32_MAX;
}

/* Returns whether the query only joins and filters tables, without locks. The CTEs that it names
 * must do the same, because a CTE that the copies share would not get their conditions. */
static bool only_filters(const struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->from == NULL || query->cte_count > 0) return false;
    if (query->limit != NULL || query->order_count > 0 || select->is_grouped ||
        select->is_distinct || select->having_count > 0 || select->window_count > 0)
        return false;
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct bound_table *table = select->tables[i];
        const bool is_plain = (table->kind == BOUND_BASE && !bound_is_temporary(table)) ||
                              (table->kind == BOUND_CTE && table->cte->may_copy) ||
                              (table->kind == BOUND_DERIVED && only_filters(table->query));
        if (!is_plain || table->lock_mode != LOCK_NONE) return false;
    }
    for (uint32_t i = 0; i < select->row_subquery_count; i++) {
        const struct bound_subquery *subquery = select->row_subqueries[i];
        if (subquery->kind != SUBQUERY_EXISTS && subquery->kind != SUBQUERY_IN) return false;
        if (!only_filters(subquery->query)) return false;
    }
    return true;
}

/* Decides BIND-CTE-1 and BIND-CTE-2 for the CTE that has just been bound, and whose query blocks
 * begin at binder->blocks[first_block]. A statement that writes locks the rows that it reads. */
static bool may_copy(const struct binder *binder, const struct bound_cte *cte,
                     uint32_t first_block) {
    const struct bound_statement *statement = binder->statement;
    if (statement->kind != BOUND_QUERY || binder->new_view != NULL) return false;
    if (!statement->is_deterministic || statement->has_volatile_call || statement->has_routine)
        return false;
    for (uint32_t i = first_block; i < binder->block_count; i++)
        if (binder->blocks[i].hints.size > 0) return false;
    return !cte->query->is_correlated && only_filters(cte->query);
}

enum status bind_with(struct binder *binder, const struct ast_with *with, struct scope *outer,
                      struct cte_scope *scope) {
    *scope = (struct cte_scope){.outer = binder->ctes, .ast = with};
    if (with == NULL) return STATUS_OK;
    scope->ctes = arena_array(binder->arena, struct bound_cte *, with->count);
    binder->ctes = scope;
    for (uint32_t i = 0; i < with->count; i++) {
        struct bound_cte *cte = arena_new(binder->arena, struct bound_cte);
        if (cte_position(binder, scope, with->items[i].name) != UINT32_MAX) {
            return diagnostics_error(binder->diagnostics, ER_NONUNIQ_TABLE,
                                     bind_text(binder, with->items[i].name));
        }
        cte->name = bind_copy(binder, with->items[i].name);
        cte->is_open = 1;
        cte->has_set_operation = with->items[i].query->body->kind == AST_BODY_SET;
        cte->around = binder->scope;
        scope->ctes[i] = cte;
        if (with->is_recursive) scope->count = i + 1; /* The CTE may refer to itself. */
        const uint32_t first_block = binder->block_count;
        enum status status = bind_cte(binder, &with->items[i], outer, cte);
        if (status != STATUS_OK) return status;
        cte->may_copy = may_copy(binder, cte, first_block);
        scope->count = i + 1;
    }
    return STATUS_OK;
}

/* Replaces *cte_io, the CTE at `position` of `scope`, by a copy if the budget allows one. */
static enum status cte_copy(struct binder *binder, const struct cte_scope *scope, uint32_t position,
                            struct bound_cte **cte_io) {
    const struct ast_cte *ast = &scope->ast->items[position];
    const struct bound_cte *original = *cte_io;
    if (binder->cte_copy_count == CTE_COPIES_MAX ||
        binder->cte_copied_bytes + ast->query->source.size > CTE_COPIED_BYTES_MAX ||
        binder->select_depth + original->depth > CTE_COPY_DEPTH_MAX)
        return STATUS_OK;
    binder->cte_copy_count++;
    binder->cte_copied_bytes += ast->query->source.size;
    struct bound_cte *copy = *cte_io = arena_new(binder->arena, struct bound_cte);
    *copy = (struct bound_cte){.name = original->name, .around = original->around, .may_copy = 1};
    /* The text sees the CTEs that it saw the first time. Its blocks get no numbers for hints. */
    struct cte_scope earlier = {
        .outer = scope->outer, .ctes = scope->ctes, .count = position, .ast = scope->ast};
    struct cte_scope *visible = binder->ctes;
    const uint32_t block_count = binder->block_count;
    binder->ctes = &earlier;
    const enum status status = bind_cte(binder, ast, NULL, copy);
    binder->ctes = visible;
    binder->block_count = block_count;
    return status;
}

enum status bind_find_cte(struct binder *binder, const struct ast_name *name,
                          struct bound_cte **out) {
    *out = NULL;
    if (name->schema.size > 0) return STATUS_OK;
    for (struct cte_scope *scope = binder->ctes; scope != NULL; scope = scope->outer) {
        const uint32_t position = cte_position(binder, scope, name->object);
        if (position == UINT32_MAX) continue;
        *out = scope->ctes[position];
        const bool needs_copy = (*out)->may_copy && (*out)->reference_count > 0;
        return needs_copy ? cte_copy(binder, scope, position, out) : STATUS_OK;
    }
    return STATUS_OK;
}
