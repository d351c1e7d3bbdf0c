/* query.c: binding of query expressions: set operations, and their ORDER BY and LIMIT.
 *
 * The operands of UNION, EXCEPT and INTERSECT are called arms. A query with a single SELECT shares
 * that block's select items. With several arms, each column gets a common type, and every arm's
 * item is cast to it. The query then has items of its own, which have slots but no expressions.
 *
 *   (BIND-QUERY-1) The result columns have the names of the first arm's columns.
 *   (BIND-QUERY-2) The ORDER BY of a set operation sees only the result columns, by name or
 *       position. It may use them in expressions.
 *   (BIND-QUERY-3) A recursive CTE takes its column types from its non-recursive arms, which come
 *       first. Values of the later arms are converted as if they were inserted into such columns.
 *   (BIND-QUERY-4) Only a query block can run a subquery. VALUES with a subquery is therefore bound
 *       as a UNION ALL of SELECTs, and a set operation that is ordered by one as a derived table.
 */
#include "sql/bind/private.h"
#include "sql/parse/ast_make.h"

/* The deepest nesting of queries. Later passes recurse without checking the stack, so the depth
 * must be limited (STACK-2). They also recurse from a CTE into the CTEs that it reads, so a chain
 * of CTEs counts as nesting, as it does in MySQL's limit of 63 levels. */
#define QUERY_DEPTH_MAX 128

/* ---- subqueries outside a query block (BIND-QUERY-4) ---- */

static bool has_subquery(const struct binder *binder, const struct ast_expr *ast) {
    bool has = ast->kind == AST_EXPR_SUBQUERY || ast->kind == AST_EXPR_EXISTS ||
               ast->kind == AST_EXPR_IN_QUERY || ast->kind == AST_EXPR_QUANTIFIED;
    bind_count(binder, 1);
    for (uint32_t i = 0; i < ast->arg_count && !has; i++) has = has_subquery(binder, ast->args[i]);
    return has;
}

static bool rows_have_subquery(const struct binder *binder, const struct ast_rows *rows) {
    for (uint32_t i = 0; i < rows->count; i++)
        for (uint32_t k = 0; k < rows->items[i].count; k++)
            if (has_subquery(binder, rows->items[i].items[k])) return true;
    return false;
}

static struct slice values_column_name(struct binder *binder, uint32_t column) {
    return slice_of_text(arena_printf(binder->arena, "column_%u", (unsigned)column));
}

static const struct ast_query *union_of_rows(struct binder *binder, const struct ast_rows *rows) {
    struct ast_set_arm *arms = arena_array(binder->arena, struct ast_set_arm, rows->count);
    for (uint32_t i = 0; i < rows->count; i++) {
        bind_count(binder, rows->items[i].count);
        arms[i] = (struct ast_set_arm){
            .op = i == 0 ? AST_SET_FIRST : AST_SET_UNION,
            .is_all = i > 0,
            .body = ast_make_select(binder->arena, &rows->items[i], NULL, NULL)->body};
    }
    const struct ast_select_items *first = &arms[0].body->select->items;
    for (uint32_t i = 0; i < first->count; i++) {
        first->items[i].alias = values_column_name(binder, i);
        first->items[i].has_alias = true;
    }
    struct ast_query *query = arena_new(binder->arena, struct ast_query);
    query->body = arms[0].body;
    if (rows->count == 1) return query;
    query->body = arena_new(binder->arena, struct ast_body);
    *query->body =
        (struct ast_body){.kind = AST_BODY_SET, .set = {.arms = arms, .arm_count = rows->count}};
    return query;
}

static bool order_needs_block(const struct binder *binder, const struct ast_query *ast) {
    if (ast->body->kind == AST_BODY_SELECT || ast->body->kind == AST_BODY_TABLE) return false;
    for (uint32_t i = 0; i < ast->order.count; i++)
        if (has_subquery(binder, ast->order.items[i].expr)) return true;
    return false;
}

/* Returns SELECT * FROM (body) with the query's other clauses. */
static const struct ast_query *with_derived_body(struct binder *binder,
                                                 const struct ast_query *ast) {
    struct arena *arena = binder->arena;
    struct ast_query *inner = arena_new(arena, struct ast_query);
    struct ast_query *outer = arena_new(arena, struct ast_query);
    *inner = (struct ast_query){.body = ast->body, .locks = ast->locks};
    *outer = *ast;
    outer->locks = (struct ast_locks){0};
    outer->body = ast_make_select(arena, &(struct ast_exprs){0}, &(struct ast_name){0}, NULL)->body;
    *outer->body->select->from.items[0] = (struct ast_table_ref){
        .kind = AST_TABLE_DERIVED, .alias = SET_RESULT_ALIAS, .query = inner};
    return outer;
}

/* ---- operands of set operations ---- */

struct arms {
    const struct ast_query *ast;
    const struct query_context *context;
    struct bound_query *query;
    const struct ast_orders
        *order; /* the query's ORDER BY if it has no set operation, otherwise NULL */
    /* the locking clauses if the last operand is being bound, otherwise NULL */
    const struct ast_locks *locks;
};

static uint32_t arm_columns(const struct bound_arm *arm, uint32_t row_width) {
    if (arm->select != NULL) return arm->select->item_count;
    return arm->query != NULL ? arm->query->column_count : row_width;
}

/* Only the rows of INSERT may be empty or contain DEFAULT, and change.c binds those. */
static enum status check_rows(struct binder *binder, const struct ast_rows *rows) {
    const uint32_t width = rows->items[0].count;
    if (width == 0)
        return diagnostics_error(binder->diagnostics, ER_TABLE_VALUE_CONSTRUCTOR_MUST_HAVE_COLUMNS);
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->items[i].count != width)
            return diagnostics_error(binder->diagnostics, ER_WRONG_VALUE_COUNT_ON_ROW, (long)i + 1);
        for (uint32_t k = 0; k < width; k++)
            if (rows->items[i].items[k]->kind == AST_EXPR_DEFAULT)
                return diagnostics_error(binder->diagnostics,
                                         ER_TABLE_VALUE_CONSTRUCTOR_CANNOT_HAVE_DEFAULT);
    }
    return STATUS_OK;
}

static enum status bind_rows(struct binder *binder, const struct ast_rows *rows,
                             const struct arms *arms, struct bound_arm *arm, uint32_t *width_out) {
    *width_out = rows->items[0].count;
    enum status status = check_rows(binder, rows);
    if (status != STATUS_OK) return status;
    if (rows_have_subquery(binder, rows)) {
        const struct query_context inner = {.owner = arms->context->owner,
                                            .outer = arms->context->outer};
        return bind_query(binder, union_of_rows(binder, rows), &inner, &arm->query);
    }
    struct scope scope;
    scope_open(binder, &scope, arms->context->outer);
    scope.subquery = arms->context->owner;
    scope.query = arms->query;
    arm->rows = arena_array(binder->arena, struct expr **, rows->count);
    arm->row_count = rows->count;
    for (uint32_t i = 0; i < rows->count && status == STATUS_OK; i++) {
        arm->rows[i] = arena_array(binder->arena, struct expr *, *width_out);
        for (uint32_t k = 0; k < *width_out && status == STATUS_OK; k++)
            status = bind_rounded(binder, rows->items[i].items[k], &arm->rows[i][k]);
    }
    scope_close(binder, &scope);
    return status;
}

/* Returns the syntax tree of SELECT * FROM t, for the statement TABLE t. */
static struct ast_select *select_of_table(struct binder *binder, const struct ast_name *name) {
    struct ast_select *select = arena_new(binder->arena, struct ast_select);
    struct ast_table_ref *ref = arena_new(binder->arena, struct ast_table_ref);
    ref->kind = AST_TABLE_NAMED;
    ref->name = *name;
    select->items.items = arena_new(binder->arena, struct ast_select_item);
    select->items.count = 1;
    select->from.items = arena_array(binder->arena, struct ast_table_ref *, 1);
    select->from.items[0] = ref;
    select->from.count = 1;
    return select;
}

/* Only the statement's first SELECT may have an option that concerns the whole statement. */
static enum status check_options(struct binder *binder, const struct ast_body *body) {
    const uint32_t options = body->select->options;
    const char *name = (options & AST_SELECT_HIGH_PRIORITY) != 0     ? "HIGH_PRIORITY"
                       : (options & AST_SELECT_BUFFER_RESULT) != 0   ? "SQL_BUFFER_RESULT"
                       : (options & AST_SELECT_CALC_FOUND_ROWS) != 0 ? "SQL_CALC_FOUND_ROWS"
                                                                     : NULL;
    if (name == NULL || body == binder->first_body || bind_is_in_view(binder)) return STATUS_OK;
    return diagnostics_error(binder->diagnostics, ER_CANT_USE_OPTION_HERE, name);
}

static enum status bind_arm_select(struct binder *binder, const struct arms *arms,
                                   const struct ast_select *ast, struct bound_arm *arm) {
    struct select_context context = {.ast = ast,
                                     .order = arms->order,
                                     .locks = arms->locks,
                                     .query = arms->query,
                                     .at = arms->context};
    const struct bound_subquery *owner = arms->context->owner;
    context.is_order_unused =
        arms->ast->limit.count == NULL &&
        (arms->context->is_operand || (owner != NULL && owner->query == arms->query));
    if (ast->into != NULL) arms->query->into = ast->into;
    return bind_select(binder, &context, &arm->select);
}

/* Returns `query` with the locking clauses `locks` added, because a locking clause after
 * parentheses belongs to the query inside them. */
static const struct ast_query *with_locks(struct binder *binder, const struct ast_query *query,
                                          const struct ast_locks *locks) {
    if (locks == NULL || locks->count == 0) return query;
    struct ast_query *copy = arena_new(binder->arena, struct ast_query);
    const struct ast_locks *own = &query->locks;
    *copy = *query;
    copy->locks.count = copy->locks.capacity = own->count + locks->count;
    copy->locks.items = arena_array(binder->arena, struct ast_lock, copy->locks.count);
    for (uint32_t i = 0; i < copy->locks.count; i++)
        copy->locks.items[i] = i < own->count ? own->items[i] : locks->items[i - own->count];
    return copy;
}

static enum status bind_arm(struct binder *binder, const struct arms *arms,
                            const struct ast_body *body, struct bound_arm *arm) {
    struct query_context inner = {.owner = arms->context->owner, .outer = arms->context->outer};
    /* An operand of a CTE keeps its ORDER BY, which a recursion must refuse. */
    inner.is_operand = arms->query->arm_count > 1 && arms->context->cte == NULL;
    uint32_t width = 0;
    enum status status = STATUS_OK;
    switch (body->kind) {
    case AST_BODY_SELECT:
        status = check_options(binder, body);
        if (status == STATUS_OK) status = bind_arm_select(binder, arms, body->select, arm);
        break;
    case AST_BODY_TABLE: {
        struct ast_select *select = select_of_table(binder, body->table);
        bind_qualify_table_body(binder, body, select);
        status = bind_arm_select(binder, arms, select, arm);
        break;
    }
    case AST_BODY_VALUES: status = bind_rows(binder, body->rows, arms, arm, &width); break;
    case AST_BODY_QUERY:
        status =
            bind_query(binder, with_locks(binder, body->query, arms->locks), &inner, &arm->query);
        break;
    case AST_BODY_SET: {
        struct ast_query *query = arena_new(binder->arena, struct ast_query);
        query->body = (struct ast_body *)body;
        status = bind_query(binder, with_locks(binder, query, arms->locks), &inner, &arm->query);
        break;
    }
    }
    if (status != STATUS_OK) return status;
    if (arm->query != NULL) bind_inherit_outer(binder, arms->query, arm->query);
    uint32_t columns = arm_columns(arm, width);
    if (arms->query->column_count == 0) arms->query->column_count = columns;
    if (columns == arms->query->column_count) return STATUS_OK;
    return diagnostics_error(binder->diagnostics, ER_WRONG_NUMBER_OF_COLUMNS_IN_SELECT);
}

/* ---- common column types ---- */

/* Returns an expression for one column of a set operation's operand. For VALUES it is the first
 * row's. */
static struct expr *arm_column(struct binder *binder, const struct bound_arm *arm,
                               uint32_t column) {
    if (arm->select != NULL) return arm->select->items[column].expr;
    if (arm->rows != NULL) return arm->rows[0][column];
    const struct bound_item *item = &arm->query->items[column];
    struct expr *slot = expr_new(binder->arena, EXPR_SLOT, 0);
    slot->slot = item->slot;
    slot->type = item->type;
    slot->collation = item->type.collation;
    slot->flags = item->is_nullable ? EXPR_NULLABLE : 0;
    slot->coercibility = bind_item_coercibility(item);
    return slot;
}

struct column_target {
    const struct column_type *type;
    struct slice name;
    bool is_stored; /* Convert as for storing into a table column (BIND-QUERY-3). */
};

static struct expr *cast_to_target(struct binder *binder, struct expr *expr,
                                   const struct column_target *target) {
    /* A plain cast would replace invalid or missing characters with '?' (COERCE-COLLATION-1). */
    const bool is_recoded =
        coerce_is_text(expr) && column_kind_is_text(target->type->kind) &&
        collation_charset(expr->type.collation) != collation_charset(target->type->collation) &&
        expr->coercibility == COERCE_LITERAL;
    if (!target->is_stored && column_kind_is_text(target->type->kind) &&
        target->type->collation != COLLATION_BINARY && (coerce_is_bytes(expr) || is_recoded))
        expr = coerce_text_checked(binder->arena, expr, target->type->collation, "UNION");
    if (!target->is_stored) return coerce_cast(binder->arena, expr, target->type);
    const uint64_t strict = SQL_MODE_STRICT_TRANS_TABLES | SQL_MODE_STRICT_ALL_TABLES;
    return coerce_store(binder->arena, expr, target->type, target->name,
                        (binder->input->sql_mode & strict) != 0 ? CAST_STORED_STRICT : CAST_STORED);
}

static void cast_query_column(struct binder *binder, struct bound_query *query, uint32_t column,
                              const struct column_target *target);

/* Returns SELECT * FROM (inner). */
static struct bound_query *query_around(struct binder *binder, struct bound_query *inner) {
    struct arena *arena = binder->arena;
    struct bound_table *table = arena_new(arena, struct bound_table);
    struct slice *names = arena_array(arena, struct slice, inner->column_count);
    *table = (struct bound_table){
        .kind = BOUND_DERIVED,
        .number = binder->statement->table_count++,
        .alias = SET_RESULT_ALIAS,
        .query = inner,
        .column_count = inner->column_count,
        .column_names = names,
        .columns = arena_array(arena, struct bound_column *, inner->column_count)};
    struct bound_select *select = arena_new(arena, struct bound_select);
    *BIND_PUSH(arena, &select->tables, &select->table_count) = table;
    select->from = arena_new(arena, struct bound_from);
    *select->from = (struct bound_from){.kind = FROM_TABLE, .table = table};
    select->is_barrier = bound_has_definer(binder->security);
    for (uint32_t i = 0; i < inner->column_count; i++) {
        struct bound_item *item = BIND_PUSH(arena, &select->items, &select->item_count);
        item->name = names[i] = inner->items[i].name;
        item->expr = bind_column_of(binder, table, i);
        bind_finish_item(binder, item);
    }
    struct bound_query *query = arena_new(arena, struct bound_query);
    *query = (struct bound_query){.column_count = inner->column_count, .items = select->items};
    BIND_PUSH(arena, &query->arms, &query->arm_count)->select = select;
    bind_inherit_outer(binder, query, inner);
    return query;
}

/* Returns whether a subquery of the arm's select list reads the alias of a varying item. */
static bool arm_reads_alias(const struct bound_arm *arm, uint32_t column) {
    for (uint32_t i = 0; arm->query != NULL && i < arm->query->arm_count; i++)
        if (arm_reads_alias(&arm->query->arms[i], column)) return true;
    return arm->select != NULL && arm->select->items[column].is_read_by_subquery;
}

/* Returns whether the arm is a SELECT DISTINCT that would find other duplicates after a cast. */
static bool cast_changes_duplicates(const struct bound_arm *arm, uint32_t column,
                                    const struct column_type *to) {
    while (arm->query != NULL && arm->query->arm_count == 1) arm = arm->query->arms;
    if (arm->select == NULL || !arm->select->is_distinct) return false;
    const struct expr *value = arm->select->items[column].expr;
    if ((value->flags & EXPR_STATEMENT_CONSTANT) != 0) return false;
    if (value->type.kind == COLUMN_JSON) return to->kind != COLUMN_JSON;
    if (column_kind_is_string(value->type.kind)) return value->type.collation != to->collation;
    return column_kind_is_real(value->type.kind) != column_kind_is_real(to->kind);
}

/* Turns an operand of `query` into a derived table, so that it cannot see casts of its columns. */
static void arm_enclose(struct binder *binder, const struct bound_query *query,
                        struct bound_arm *arm) {
    if (arm->query == NULL) {
        arm->query = arena_new(binder->arena, struct bound_query);
        arm->query->column_count = query->column_count;
        arm->query->items = arm->select->items;
        BIND_PUSH(binder->arena, &arm->query->arms, &arm->query->arm_count)->select = arm->select;
        bind_inherit_outer(binder, arm->query, query);
        arm->select = NULL;
    }
    arm->query = query_around(binder, arm->query);
}

static void cast_arm_column(struct binder *binder, struct bound_query *query, uint32_t place,
                            uint32_t column, const struct column_target *target) {
    struct bound_arm *arm = &query->arms[place];
    /* ORDER BY, DISTINCT and the readers of an alias need the values from before the cast. A
     * recursive operand stays as it is, because a derived table is computed only once. */
    const bool is_sorted = arm->query != NULL && arm->query->order_count > 0;
    if (!target->is_stored && (is_sorted || arm_reads_alias(arm, column) ||
                               cast_changes_duplicates(arm, column, target->type))) {
        struct expr *value = arm_column(binder, arm, column);
        if (cast_to_target(binder, value, target) == value) return;
        arm_enclose(binder, query, arm);
    }
    if (arm->query != NULL) {
        cast_query_column(binder, arm->query, column, target);
    } else if (arm->select != NULL) {
        struct expr *cast = cast_to_target(binder, arm->select->items[column].expr, target);
        if (cast == arm->select->items[column].expr) return;
        if (query->arm_count == 1) bind_keep_sort_key(binder, query, column);
        struct bound_item *item = &arm->select->items[column];
        item->expr = cast;
        item->type = *target->type;
        item->slot = bind_new_slot(binder);
    } else {
        for (uint32_t i = 0; i < arm->row_count; i++) {
            arm->rows[i][column] = cast_to_target(binder, arm->rows[i][column], target);
        }
    }
}

static void cast_query_column(struct binder *binder, struct bound_query *query, uint32_t column,
                              const struct column_target *target) {
    for (uint32_t i = 0; i < query->arm_count; i++) {
        cast_arm_column(binder, query, i, column, target);
    }
    struct bound_item *item = &query->items[column];
    uint8_t is_nullable = item->is_nullable;
    item->type = *target->type;
    bool is_plain = query->arm_count == 1 && query->arms[0].select != NULL;
    if (is_plain) *item = query->arms[0].select->items[column];
    item->is_nullable = is_nullable;
}

/* Gives a result column of a set operation a new slot, and the name that it has in the first
 * operand (BIND-QUERY-1). */
static void own_item(struct binder *binder, const struct bound_query *query, uint32_t column,
                     struct bound_item *item) {
    const struct bound_arm *first = &query->arms[0];
    item->slot = bind_new_slot(binder);
    if (first->select != NULL)
        item->name = first->select->items[column].name;
    else if (first->query != NULL)
        item->name = first->query->items[column].name;
    else
        item->name = values_column_name(binder, column);
}

/* Finds the common type of a column over the first `arm_count` operands (arms) of a set operation,
 * and casts the column to that type in each of them. */
static enum status unite_column(struct binder *binder, struct bound_query *query, uint32_t column,
                                uint32_t arm_count) {
    uint32_t count = 0, most = 0;
    for (uint32_t i = 0; i < arm_count; i++) most += MAX(query->arms[i].row_count, 1u);
    struct expr *node = expr_new(binder->arena, EXPR_ROW, most);
    for (uint32_t i = 0; i < arm_count; i++) {
        const struct bound_arm *arm = &query->arms[i];
        if (arm->rows == NULL) node->args[count++] = arm_column(binder, arm, column);
        for (uint32_t r = 0; r < arm->row_count; r++) node->args[count++] = arm->rows[r][column];
    }
    expr_inherit(node);
    struct bound_item *item = &query->items[column];
    item->is_nullable = (node->flags & EXPR_NULLABLE) != 0;
    struct function_call call = bind_call_of(binder, node);
    enum status status = coerce_common(&call, node->args, count);
    if (status != STATUS_OK) return status;
    item->type = node->type;
    item->coercibility = node->coercibility;
    for (uint32_t i = 0; i < arm_count && status == STATUS_OK; i++) {
        cast_arm_column(binder, query, i, column, &(struct column_target){.type = &item->type});
        status = bind_yield(binder);
    }
    return status;
}

static enum status unite(struct binder *binder, struct bound_query *query, uint32_t arm_count) {
    bool is_plain = query->arm_count == 1 && query->arms[0].select != NULL;
    if (is_plain) {
        query->items = query->arms[0].select->items;
        return STATUS_OK;
    }
    query->items = arena_array(binder->arena, struct bound_item, query->column_count);
    for (uint32_t i = 0; i < query->column_count; i++) {
        own_item(binder, query, i, &query->items[i]);
        enum status status = unite_column(binder, query, i, arm_count);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* Sets a CTE's column names and types from the UNION operands (arms) that are bound so far. It runs
 * before each further operand is bound, because that operand may refer to the CTE (BIND-QUERY-3).
 */
static enum status open_recursion(struct binder *binder, const struct arms *arms,
                                  uint32_t arm_count) {
    if (arms->context->cte == NULL || arm_count == 0) return STATUS_OK;
    if (arms->context->cte->is_recursive) return STATUS_OK;
    enum status status = unite(binder, arms->query, arm_count);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < arms->query->column_count; i++) arms->query->items[i].is_nullable = 1;
    arms->context->cte->query = arms->query;
    return bind_column_names(binder, arms->query, arms->context->cte_columns,
                             &arms->context->cte->name_index, &arms->context->cte->column_names);
}

#define TEMPORARY_VARCHAR_CHARS_MAX 512

/* Returns the column type that MySQL's temporary table would have for a recursive CTE. A column of
 * NULLs becomes VARBINARY(0), and a long string becomes TEXT or BLOB. */
static struct column_type stored_type(const struct column_type *type) {
    if (type->kind == COLUMN_NULL) return coerce_text_type(0, COLLATION_BINARY);
    bool is_varying = type->kind == COLUMN_VARCHAR || type->kind == COLUMN_VARBINARY;
    if (!is_varying || type->length <= TEMPORARY_VARCHAR_CHARS_MAX) return *type;
    return (struct column_type){.kind = type->kind == COLUMN_VARCHAR ? COLUMN_TEXT : COLUMN_BLOB,
                                .collation = type->collation};
}

/* Converts the values of a CTE's recursive UNION operands (arms) to the column types of its first
 * `seed_count` operands, which are not recursive (BIND-QUERY-3). */
static void store_recursive_arms(struct binder *binder, const struct bound_cte *cte,
                                 uint32_t seed_count) {
    struct bound_query *query = cte->query;
    for (uint32_t column = 0; column < query->column_count; column++) {
        const struct column_type type = stored_type(&query->items[column].type);
        const struct column_target target = {
            .type = &type, .name = cte->column_names[column], .is_stored = true};
        for (uint32_t i = seed_count; i < query->arm_count; i++)
            cast_arm_column(binder, query, i, column, &target);
    }
}

/* Returns whether a join forces the CTE to be read after another table. */
static bool is_joined_late(const struct bound_from *from, const struct bound_table *cte) {
    while (from->kind == FROM_JOIN) {
        const bool is_right = bind_from_has(from->right, cte);
        if (is_right && from->join != BOUND_INNER) return true;
        from = is_right ? from->right : from->left;
    }
    return false;
}

/* Checks that a UNION operand (arm) of a recursive CTE has a form that can be iterated. It is
 * called for the first operand that names the CTE and for all later ones. `reference_count` is how
 * often this operand names the CTE. Each iteration sees only the rows of the previous one, so forms
 * such as aggregation would give wrong results. */
static enum status check_recursive_arm(struct binder *binder, const struct bound_cte *cte,
                                       const struct bound_arm *arm, uint32_t reference_count) {
    const bool is_strict = !bind_is_in_view(binder);
    for (uint32_t i = 0; i < cte->query->column_count; i++)
        if (arm_reads_alias(arm, i))
            return diagnostics_unsupported(binder->diagnostics,
                                           "a subquery that uses the alias of a nondeterministic "
                                           "expression in a recursive query");
    const struct bound_arm *inner = arm;
    bool is_cut = false;
    for (; is_strict && inner->query != NULL && inner->query->arm_count == 1;
         inner = inner->query->arms)
        is_cut |= inner->query->order_count > 0 || inner->query->limit != NULL;
    const struct bound_select *select = inner->select;
    const struct bound_table *table = NULL;
    for (uint32_t i = 0; select != NULL && i < select->table_count; i++)
        if (select->tables[i]->cte == cte) table = select->tables[i];
    enum mysql_error error;
    if (arm->op != ARM_UNION)
        error = ER_CTE_RECURSIVE_REQUIRES_UNION;
    else if (reference_count == 0)
        error = ER_CTE_RECURSIVE_REQUIRES_NONRECURSIVE_FIRST;
    else if (is_strict && inner->query != NULL && inner->query->arms[1].op != ARM_UNION)
        error = ER_CTE_RECURSIVE_NOT_UNION;
    else if (select != NULL && (reference_count > 1 || table == NULL))
        error = ER_CTE_RECURSIVE_REQUIRES_SINGLE_REFERENCE;
    else if (select != NULL && (select->is_grouped || select->window_call_count > 0))
        error = ER_CTE_RECURSIVE_FORBIDS_AGGREGATION;
    else if (select != NULL && is_strict && is_joined_late(select->from, table))
        error = ER_CTE_RECURSIVE_FORBIDDEN_JOIN_ORDER;
    else if (select != NULL && is_strict && (is_cut || (select->is_distinct && arm->is_all)))
        return diagnostics_unsupported(binder->diagnostics,
                                       "ORDER BY / LIMIT / SELECT DISTINCT in recursive query "
                                       "block of Common Table Expression");
    else
        return STATUS_OK;
    return diagnostics_error(binder->diagnostics, error, bind_text(binder, cte->name));
}

static enum status bind_set(struct binder *binder, const struct arms *arms) {
    const struct ast_body *body = arms->ast->body;
    struct bound_query *query = arms->query;
    const struct bound_cte *cte = arms->context->cte;
    uint32_t seed_count = 0;
    query->arm_count = body->set.arm_count;
    query->arms = arena_array(binder->arena, struct bound_arm, query->arm_count);
    for (uint32_t i = 0; i < query->arm_count; i++) {
        static const enum bound_arm_operator ops[] = {
            [AST_SET_FIRST] = ARM_FIRST,
            [AST_SET_UNION] = ARM_UNION,
            [AST_SET_EXCEPT] = ARM_EXCEPT,
            [AST_SET_INTERSECT] = ARM_INTERSECT,
        };
        const struct ast_set_arm *arm = &body->set.arms[i];
        enum status status = open_recursion(binder, arms, i);
        if (status != STATUS_OK) return status;
        query->arms[i].op = ops[arm->op];
        query->arms[i].is_all = arm->is_all;
        uint32_t count_before = cte != NULL ? cte->reference_count : 0;
        struct arms own = *arms;
        if (i + 1 == query->arm_count) own.locks = &arms->ast->locks;
        status = bind_arm(binder, &own, arm->body, &query->arms[i]);
        if (status == STATUS_OK && cte != NULL && cte->is_recursive)
            status = check_recursive_arm(binder, cte, &query->arms[i],
                                         cte->reference_count - count_before);
        if (status != STATUS_OK) return status;
        if (i > seed_count && arm->is_all && !arm[-1].is_all && !bind_is_in_view(binder))
            return diagnostics_unsupported(binder->diagnostics,
                                           "UNION ALL after a recursive UNION DISTINCT");
        if (cte == NULL || !cte->is_recursive) seed_count++;
        /* As in MySQL, the ORDER BY of an operand only chooses the rows for its LIMIT. */
        struct bound_query *operand = query->arms[i].query;
        if (operand != NULL && operand->limit == NULL) operand->order_count = 0;
    }
    if (seed_count == query->arm_count) return unite(binder, query, query->arm_count);
    store_recursive_arms(binder, cte, seed_count);
    return STATUS_OK;
}

static enum status bind_body(struct binder *binder, const struct arms *arms) {
    struct bound_query *query = arms->query;
    if (arms->ast->body->kind == AST_BODY_SET) return bind_set(binder, arms);
    struct arms only = *arms;
    only.order = &arms->ast->order;
    only.locks = &arms->ast->locks;
    query->arm_count = 1;
    query->arms = arena_new(binder->arena, struct bound_arm);
    enum status status = bind_arm(binder, &only, arms->ast->body, &query->arms[0]);
    return status == STATUS_OK ? unite(binder, query, 1) : status;
}

/* ---- ORDER BY and LIMIT ---- */

static struct expr *union_column(struct binder *binder, const struct bound_query *query,
                                 uint32_t column) {
    struct expr *slot = expr_new(binder->arena, EXPR_SLOT, 0);
    slot->slot = query->items[column].slot;
    slot->type = query->items[column].type;
    slot->collation = slot->type.collation;
    slot->coercibility = bind_item_coercibility(&query->items[column]);
    slot->flags = EXPR_NULLABLE;
    return slot;
}

/* Returns a query block without tables whose items are a set operation's result columns. ORDER BY
 * can then resolve their names as aliases. */
static struct bound_select *union_columns(struct binder *binder, const struct bound_query *query) {
    struct bound_select *columns = arena_new(binder->arena, struct bound_select);
    columns->items = arena_array(binder->arena, struct bound_item, query->column_count);
    columns->item_count = query->column_count;
    for (uint32_t i = 0; i < query->column_count; i++) {
        columns->items[i] = query->items[i];
        columns->items[i].expr = union_column(binder, query, i);
    }
    return columns;
}

/* Binds the key t.c after a single query in parentheses, which must select that column. */
static enum status bind_qualified_key(struct binder *binder, const struct ast_expr *key,
                                      const struct bound_query *query, struct expr **out) {
    const struct bound_query *inner = query->arm_count == 1 ? query->arms[0].query : NULL;
    bind_count(binder, query->column_count);
    for (uint32_t i = 0; inner != NULL && i < inner->column_count; i++) {
        const struct expr *item = inner->items[i].expr;
        if (item == NULL || item->kind != EXPR_COLUMN ||
            !bind_table_is(item->table, key->column.schema, key->column.table) ||
            !slice_equal_nocase(item->column_name->column, key->column.column))
            continue;
        bind_qualify_column(binder, key, item->table);
        *out = union_column(binder, query, i);
        return STATUS_OK;
    }
    if (inner != NULL && inner->arm_count == 1) return bind_report_unknown_column(binder, key);
    return diagnostics_error(binder->diagnostics, ER_TABLENAME_NOT_ALLOWED_HERE,
                             bind_text(binder, key->column.table), "SELECT", "global ORDER clause");
}

static enum status bind_union_keys(struct binder *binder, const struct ast_orders *ast,
                                   struct bound_query *query) {
    query->order = arena_array(binder->arena, struct bound_order, ast->count);
    for (uint32_t i = 0; i < ast->count; i++) {
        const struct ast_expr *by = ast->items[i].expr;
        struct expr *expr;
        uint64_t number;
        enum status status = STATUS_OK;
        if (by->kind == AST_EXPR_COLUMN && by->column.table.size > 0) {
            status = bind_qualified_key(binder, by, query, &expr);
        } else if (!bind_ordinal(by, &number)) {
            status = bind_rounded(binder, ast->items[i].expr, &expr);
        } else if (number >= 1 && number <= query->column_count) {
            expr = union_column(binder, query, (uint32_t)number - 1);
        } else {
            status = diagnostics_error(binder->diagnostics, ER_BAD_FIELD_ERROR,
                                       bind_text(binder, by->source), "order clause");
        }
        if (status != STATUS_OK) return status;
        query->order[query->order_count++] = (struct bound_order){expr, ast->items[i].descending};
    }
    return STATUS_OK;
}

static enum status bind_union_order(struct binder *binder, const struct ast_orders *ast,
                                    struct bound_query *query) {
    struct scope scope;
    scope_open(binder, &scope, NULL);
    if (ast->count > 0) scope.select = union_columns(binder, query);
    scope.clause = CLAUSE_ORDER;
    scope.are_aliases_visible = 1;
    enum status status = bind_union_keys(binder, ast, query);
    scope_close(binder, &scope);
    return status;
}

enum status bind_limit(struct binder *binder, const struct ast_expr *ast, struct expr **out) {
    *out = NULL;
    if (ast == NULL) return STATUS_OK;
    bool is_legal = ast->kind == AST_EXPR_LITERAL || ast->kind == AST_EXPR_PARAMETER;
    if (!is_legal) return bind_report_unknown_column(binder, ast);
    const struct column_type count = column_type_bigint(COLUMN_UNSIGNED);
    bind_derive(binder, ast, &count, PLACEHOLDER_COUNT);
    return bind_expr(binder, ast, out);
}

static enum status bind_tail(struct binder *binder, const struct arms *arms) {
    const struct ast_query *ast = arms->ast;
    struct bound_query *query = arms->query;
    struct scope scope;
    bool is_plain = query->arm_count == 1 && query->arms[0].select != NULL;
    enum status status = STATUS_OK;
    if (!is_plain) status = bind_union_order(binder, &ast->order, query);
    scope_open(binder, &scope, NULL);
    if (status == STATUS_OK) status = bind_limit(binder, ast->limit.count, &query->limit);
    if (status == STATUS_OK) status = bind_limit(binder, ast->limit.offset, &query->offset);
    scope_close(binder, &scope);
    if (ast->into != NULL) query->into = ast->into;
    return status;
}

/* Sets a CTE's column names after its whole query is bound. A non-recursive CTE may have none yet.
 */
static enum status close_cte(struct binder *binder, const struct query_context *context,
                             const struct bound_query *query) {
    if (context->cte == NULL) return STATUS_OK;
    return bind_column_names(binder, query, context->cte_columns, &context->cte->name_index,
                             &context->cte->column_names);
}

static void note_first_body(struct binder *binder, const struct ast_body *body) {
    while (body->kind == AST_BODY_QUERY || body->kind == AST_BODY_SET)
        body = body->kind == AST_BODY_QUERY ? body->query->body : body->set.arms[0].body;
    binder->first_body = body;
    binder->statement->counts_found_rows =
        body->kind == AST_BODY_SELECT && (body->select->options & AST_SELECT_CALC_FOUND_ROWS) != 0;
}

enum status bind_query(struct binder *binder, const struct ast_query *ast,
                       const struct query_context *context, struct bound_query **out) {
    struct bound_query *query = arena_new(binder->arena, struct bound_query);
    if (binder->first_body == NULL && context->owner == NULL && binder->view_depth == 0)
        note_first_body(binder, ast->body);
    if (order_needs_block(binder, ast)) ast = with_derived_body(binder, ast);
    struct arms arms = {.ast = ast, .context = context, .query = query};
    struct cte_scope ctes;
    uint8_t names_a_target = binder->names_a_target;
    /* The select list of a mergeable view records no SELECT privileges here. They are recorded
     * later, only for the view's columns that the statement reads (BIND-VIEW-2). */
    binder->names_a_target = context->view != NULL;
    *out = query;
    const uint32_t outer_depth = binder->query_depth;
    binder->query_depth = 0;
    enum status status = bind_with(binder, ast->with, context->outer, &ctes);
    if (status == STATUS_OK) status = bind_yield(binder);
    query->ctes = ctes.ctes;
    query->cte_count = ctes.count;
    if (status == STATUS_OK) status = bind_body(binder, &arms);
    if (status == STATUS_OK) status = bind_tail(binder, &arms);
    if (status == STATUS_OK) status = close_cte(binder, context, query);
    if (status == STATUS_OK && binder->query_depth >= QUERY_DEPTH_MAX)
        status = diagnostics_error(binder->diagnostics, ER_TOO_HIGH_LEVEL_OF_NESTING_FOR_SELECT);
    binder->query_depth = MAX(outer_depth, binder->query_depth + 1);
    binder->ctes = ctes.outer;
    binder->names_a_target = names_a_target;
    return status;
}
