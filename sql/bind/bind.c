/* bind.c: the binder's entry points, and the helpers that all its files use.
 *
 * The helpers limit the size of expressions, yield during long statements, and collect the
 * privileges that a statement needs. sql/bind/README.md lists the other files.
 *
 * An error is put into the diagnostics where it is found, and binding stops at the first one.
 */
#include "base/hash.h"
#include "cluster/table.h"
#include "sql/bind/private.h"
#include "sql/parse/ast_make.h"

void *bind_push_bytes(struct arena *arena, void *items, uint32_t *count, size_t each) {
    void *list;
    memcpy(&list, items, sizeof list);
    bool is_full = *count == 0 || (*count >= 4 && (*count & (*count - 1)) == 0);
    if (is_full) {
        size_t capacity = MAX(4u, *count * 2);
        void *larger = arena_array_bytes(arena, capacity, each);
        if (*count > 0) memcpy(larger, list, *count * each);
        memcpy(items, &larger, sizeof larger);
        list = larger;
    }
    return (uint8_t *)list + (*count)++ * each;
}

enum status bind_yield(struct binder *binder) {
    struct waiter *waiter = binder->input->waiter;
    waiter_count(waiter, BIND_NODE_WORK);
    if (waiter_must_stop(waiter)) return diagnostics_status(binder->diagnostics, STATUS_CANCELLED);
    if (arena_over_budget(binder->arena)) return diagnostics_over_budget(binder->diagnostics);
    return stack_check(waiter, binder->diagnostics);
}

/* A subexpression that is used twice at each level turns a short text into a tree of exponential
 * size. This limit keeps every traversal of a statement's expressions linear in the length of its
 * text. */
enum { EXPANDED_NODES_FREE = 1 << 18, EXPANDED_NODES_PER_WRITTEN = 16 };

enum status bind_check_size(struct binder *binder, struct expr *expr, uint64_t expanded_before) {
    expr_measure(expr);
    /* Later traversals recurse without checking the stack, so the depth is limited here (STACK-2).
     */
    if (expr->depth > EXPRESSION_DEPTH_MAX)
        return stack_report_depth(binder->diagnostics, "an expression", EXPRESSION_DEPTH_MAX);
    const uint64_t expanded = MAX(binder->expanded_count, expanded_before + expr->size);
    const uint64_t added = expanded - binder->expanded_count;
    binder->expanded_count = expanded;
    binder->written_count++;
    if (expr->arg_count > 0 && binder->scope != NULL && binder->scope->clause != CLAUSE_VALUES)
        binder->statement->operator_count += added;
    bind_count(binder, added);
    if (expanded <= EXPANDED_NODES_FREE + EXPANDED_NODES_PER_WRITTEN * binder->written_count)
        return STATUS_OK;
    return diagnostics_unsupported(
        binder->diagnostics,
        "an expression that becomes this large when its views and aliases are expanded");
}

struct hashed_list bind_list(const struct binder *binder, const void *items, size_t item_bytes,
                             uint32_t count, uint64_t (*hash)(const void *key)) {
    return (struct hashed_list){.items = items,
                                .item_bytes = item_bytes,
                                .count = count,
                                .hash = hash,
                                .arena = binder->arena,
                                .waiter = binder->input->waiter};
}

uint32_t bind_new_slot(struct binder *binder) { return binder->statement->slot_count++; }

struct slice bind_copy(struct binder *binder, struct slice text) {
    return arena_copy(binder->arena, text);
}

const char *bind_text(struct binder *binder, struct slice text) {
    return arena_text(binder->arena, text);
}

const char *bind_clause_name(const struct binder *binder) {
    static const char *const names[] = {
        [CLAUSE_FIELDS] = "field list",
        [CLAUSE_WHERE] = "where clause",
        [CLAUSE_ON] = "on clause",
        [CLAUSE_GROUP] = "group statement",
        [CLAUSE_HAVING] = "having clause",
        [CLAUSE_ORDER] = "order clause",
        [CLAUSE_VALUES] = "field list",
        [CLAUSE_PARTITION] = "window partition by",
        [CLAUSE_WINDOW_ORDER] = "window order by",
    };
    return names[binder->scope->clause];
}

/* Hashes an entry of the statement's needed privileges. The hash includes a pointer, which differs
 * between runs. That keeps binding deterministic, because the hash chooses only the bucket and not
 * the order of the entries. */
static uint64_t hash_access(const void *key) {
    const struct bound_access *access = key;
    return hash_bytes_seeded(access->table, (uintptr_t)access->security);
}

/* Returns the entry that collects the privileges needed on the table in the current security
 * context, and creates it on first use. */
static struct bound_access *access_of(struct binder *binder, const struct bound_table *table) {
    struct bound_statement *statement = binder->statement;
    const struct bound_access key = {.security = binder->security, .table = table->name};
    const struct hashed_list list =
        bind_list(binder, statement->accesses, sizeof key, statement->access_count, hash_access);
    struct hash_search search = hash_search_open(&binder->accesses, &list, &key);
    for (uint32_t i; hash_search_next(&search, &i);) {
        struct bound_access *access = &statement->accesses[i];
        bool is_same = access->security == binder->security &&
                       slice_equal(access->schema, table->schema) &&
                       slice_equal(access->table, table->name);
        /* A name may have other columns in the past (H3). */
        const struct bound_table *named = access->named;
        if (is_same && access->base == (table->kind == BOUND_BASE ? table->base : NULL) &&
            (named == NULL || named->column_count == table->column_count))
            return access;
    }
    struct bound_access *access =
        BIND_PUSH(binder->arena, &statement->accesses, &statement->access_count);
    *access = (struct bound_access){.security = binder->security,
                                    .schema = table->schema,
                                    .table = table->name,
                                    .base = table->kind == BOUND_BASE ? table->base : NULL};
    return access;
}

void bind_need(struct binder *binder, const struct bound_table *table, uint32_t privileges) {
    bool is_stored =
        table->kind == BOUND_BASE || table->kind == BOUND_VIRTUAL || table->kind == BOUND_VIEW;
    if (!is_stored || bound_is_temporary(table)) return;
    access_of(binder, table)->privileges |= privileges;
}

/* Records that the statement needs `privileges` on the table, and returns the table's entry in the
 * list of needed privileges. Returns NULL for tables that have no privileges: temporary tables,
 * CTEs, JSON_TABLE, and derived tables that are not views. */
static struct bound_access *column_access(struct binder *binder, const struct bound_table *table,
                                          uint32_t privileges) {
    bool is_named = table->kind == BOUND_BASE || table->kind == BOUND_VIRTUAL ||
                    table->kind == BOUND_VIEW ||
                    (table->kind == BOUND_DERIVED && table->schema.size > 0);
    if (!is_named || bound_is_temporary(table)) return NULL;
    struct bound_access *access = access_of(binder, table);
    access->privileges |= privileges;
    return access;
}

void bind_need_column(struct binder *binder, const struct bound_table *table, uint32_t column,
                      uint32_t privileges) {
    struct bound_access *access = column_access(binder, table, privileges);
    if (access == NULL) return;
    if (access->columns == NULL) {
        access->columns = arena_alloc_zeroed(binder->arena, table->column_count);
        access->named = table;
    }
    access->columns[column] |= (uint8_t)privileges;
}

void bind_need_whole(struct binder *binder, const struct bound_table *table, uint32_t privileges) {
    struct bound_access *access = column_access(binder, table, privileges);
    if (access != NULL) access->whole |= privileges;
}

void bind_need_unknown(struct binder *binder, const struct ast_expr *column) {
    const struct scope *scope = binder->scope;
    for (uint32_t i = 0; i < scope->table_count && binder->security == NULL; i++) {
        const struct bound_table *table = scope->tables[i];
        if (column->column.table.size > 0 && !slice_equal(column->column.table, table->alias))
            continue;
        struct bound_access *access = column_access(binder, table, 0);
        if (access != NULL) access->unknown_column = bind_copy(binder, column->column.column);
    }
}

uint32_t bind_quotient_places(const struct binder *binder) {
    return (uint32_t)(DECIMAL_DIV_INCREMENT + binder->input->quotient_places_more);
}

uint8_t bind_keep_places(struct binder *binder, const struct bound_query *query, uint32_t column) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->window_call_count > 0) return PLACES_OF_TYPE;
    struct bound_item *item = &select->items[column];
    if (select->is_distinct && item->expr->places == PLACES_CUT &&
        !bind_has_one_value(binder, select, item->expr))
        return PLACES_OF_TYPE;
    item->expr = expr_unrounded(item->expr);
    if (!select->is_distinct) item->expr = bind_unpadded(binder, item->expr, PADDING_FOR_QUERY);
    return item->expr->places;
}

struct expr *bind_unpadded(struct binder *binder, struct expr *expr, enum padding_reader reader) {
    const struct function_call call = bind_call_of(binder, expr);
    return padding_remove(&call, expr, reader);
}

/* A block that reads a table of an earlier release names that table's version of the default
 * collation, so that CAST and COLLATE can still use its indexes. */
uint16_t bind_collation_version(struct binder *binder, uint16_t collation) {
    const struct scope *scope = binder->scope;
    uint8_t level = binder->input->format_level;
    for (uint32_t i = 0; scope != NULL && i < scope->table_count; i++) {
        if (scope->tables[i]->base == NULL) continue;
        const struct table_definition *table = scope->tables[i]->base->definition;
        if (table->collation != COLLATION_DEFAULT + COLLATION_REVISED)
            level = MIN(level, table_rules_level(table));
    }
    return collation_newest(collation_mysql_id(collation), level);
}

struct function_call bind_call_of(struct binder *binder, struct expr *expr) {
    return (struct function_call){
        .expr = expr,
        .arena = binder->arena,
        .diagnostics = binder->diagnostics,
        .connection_collation = binder->input->connection_collation,
        .sql_mode = (uint32_t)binder->input->sql_mode,
        .is_in_definition = bind_is_in_view(binder) || binder->is_stored_text,
        .is_of_table = binder->is_stored_text,
        .keeps_rules_0_11 =
            binder->is_stored_text && binder->input->format_level < FORMAT_LEVEL_0_12,
        .compares_item = binder->compares_item,
        .quotient_places = bind_quotient_places(binder)};
}

/* ---- statements ---- */

void binder_open(struct binder *binder, const struct bind_input *input) {
    struct bound_statement *statement = arena_new(input->arena, struct bound_statement);
    *binder = (struct binder){.input = input,
                              .arena = input->arena,
                              .diagnostics = input->diagnostics,
                              .statement = statement};
    statement->is_deterministic = 1;
    statement->parameter_count = input->literal_count + input->parameter_count;
}

/* MySQL shows the year 0 as 0000 only if it comes from a table, which may be the temporary one of
 * a grouping. Other items keep the type YEAR, but get integers as their values. */
static void unpad_years(struct binder *binder, struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->group_count > 0 || select->window_call_count > 0) return;
    const struct column_type number = column_type_bigint(COLUMN_UNSIGNED);
    for (uint32_t i = 0; i < query->column_count; i++) {
        struct bound_item *item = &select->items[i];
        if (item->type.kind == COLUMN_YEAR && item->expr->kind != EXPR_COLUMN &&
            item->expr->kind != EXPR_PARAMETER)
            bind_replace_item(binder, query, i, coerce_cast(binder->arena, item->expr, &number));
    }
}

/* Lets a result show the scale of the branch that IF or CASE has chosen. MySQL pads the value if it
 * passes through a temporary table, which DISTINCT and windows always need. */
static void unpad_decimals(struct binder *binder, struct bound_query *query,
                           enum padding_reader reader) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    if (select == NULL || select->is_distinct || select->window_call_count > 0) return;
    for (uint32_t i = 0; i < query->column_count; i++) {
        struct bound_item *item = &select->items[i];
        struct expr *own = bind_unpadded(binder, expr_unrounded(item->expr), reader);
        if (reader == PADDING_FOR_TEXT && own->padding != PADDING_NEVER) continue;
        if (reader == PADDING_FOR_TEXT && own->places == PLACES_ALL)
            item->expr->padding = PADDING_NEVER;
        else
            item->expr = own;
    }
}

static enum status bind_top_query(struct binder *binder, const struct ast_query *ast) {
    binder->statement->kind = BOUND_QUERY;
    struct query_context context = {0};
    enum status status = bind_query(binder, ast, &context, &binder->statement->query);
    if (status != STATUS_OK) return status;
    struct bound_query *query = binder->statement->query;
    if (binder->input->is_expression ||
        (query->into != NULL && query->into->kind == AST_INTO_VARIABLES)) {
        for (uint32_t i = 0; i < query->column_count; i++) bind_keep_places(binder, query, i);
        unpad_decimals(binder, query, PADDING_FOR_VALUE);
    } else {
        unpad_years(binder, query);
        unpad_decimals(binder, query, PADDING_FOR_TEXT);
    }
    return STATUS_OK;
}

static enum status bind_kind(struct binder *binder, const struct ast_statement *statement) {
    switch (statement->kind) {
    case AST_SELECT: return bind_top_query(binder, statement->query);
    case AST_INSERT:
    case AST_REPLACE: return bind_insert(binder, statement->insert);
    case AST_UPDATE: return bind_update(binder, statement->update);
    case AST_DELETE: return bind_delete(binder, statement->delete);
    case AST_DO:
        return bind_top_query(binder,
                              ast_make_select(binder->arena, &statement->call->args, NULL, NULL));
    default: return diagnostics_unsupported(binder->diagnostics, ast_statement_name(statement));
    }
}

enum status bind_statement(const struct bind_input *input, const struct ast_statement *statement,
                           struct bound_statement **bound_out) {
    struct binder binder;
    binder_open(&binder, input);
    *bound_out = binder.statement;
    enum status status = bind_kind(&binder, statement);
    if (status == STATUS_OK) status = bind_virtuals(&binder);
    return status == STATUS_OK ? bind_hint_comments(&binder) : status;
}

enum status bind_expression(const struct bind_input *input, const struct ast_expr *ast,
                            struct expr **expr_out, uint32_t *rand_state_count_out) {
    struct binder binder;
    struct scope scope;
    binder_open(&binder, input);
    scope_open(&binder, &scope, NULL);
    enum status status = bind_expr(&binder, ast, expr_out);
    bool needs_statement = status == STATUS_OK && ((*expr_out)->flags & EXPR_HAS_SUBQUERY) != 0;
    if (needs_statement)
        return diagnostics_unsupported(input->diagnostics, "a subquery in this clause");
    if (status == STATUS_OK) *expr_out = bind_unpadded(&binder, *expr_out, PADDING_FOR_VALUE);
    *rand_state_count_out = binder.statement->rand_state_count;
    return status;
}
