/* select.c: binding of one query block, with its ORDER BY and its locking clauses.
 *
 * The clauses are bound in the order in which their names become visible: FROM, WHERE, WINDOW, the
 * select list, GROUP BY, HAVING and ORDER BY. Only then is it known whether the block is grouped.
 * If it is, the expressions that are evaluated after grouping are rewritten (sql/bind/group.c).
 *
 *   (BIND-SELECT-1) ORDER BY reads select items. A key that is not in the select list becomes a
 *       hidden item, which follows the items that the client sees.
 *   (BIND-SELECT-2) A subquery in the select list runs once per group, or once per row if the block
 *       is not grouped.
 */
#include <stdlib.h>

#include "cluster/table.h"
#include "row/table/spatial_key.h"
#include "sql/bind/private.h"
#include "sql/common/primary_key.h"

/* ---- select items ---- */

/* Returns the MySQL protocol's column flags for a table column. */
static uint16_t origin_flags(const struct table_definition *definition, uint32_t column) {
    const struct column_definition *c = &definition->columns[column];
    uint32_t flags = 0;
    if (!column_type_is_nullable(&c->type)) flags |= ORIGIN_NOT_NULL;
    if ((c->options & COLUMN_AUTO_INCREMENT) != 0) flags |= ORIGIN_AUTO_INCREMENT;
    if ((c->options & COLUMN_ON_UPDATE_NOW) != 0) flags |= ORIGIN_ON_UPDATE_NOW | ORIGIN_TIMESTAMP;
    if (c->default_kind == DEFAULT_NONE && (flags & ORIGIN_AUTO_INCREMENT) == 0) {
        flags |= ORIGIN_NO_DEFAULT;
    }
    const struct index_definition *primary = primary_key_presented(definition);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        for (uint32_t p = 0; p < index->part_count && index->state == INDEX_PUBLIC; p++) {
            if (spatial_key_source(definition, index->parts[p].column) != column) continue;
            flags |= ORIGIN_KEY_PART;
            if (index == primary) {
                flags |= ORIGIN_PRIMARY_KEY;
            } else if (p == (index->kind == INDEX_INVERTED ? 1u : 0u)) {
                bool is_unique = index->kind == INDEX_UNIQUE && index->part_count == 1;
                flags |= is_unique ? ORIGIN_UNIQUE_KEY : ORIGIN_MULTIPLE_KEY;
            }
        }
    }
    return (uint16_t)flags;
}

static void item_origin(struct bound_item *item) {
    const struct bound_table *table = item->expr->table;
    item->origin_alias = table->label.size > 0 ? table->label : table->alias;
    item->origin_column = item->shown_column = bound_column_name(table, item->expr->column);
    if (table->kind == BOUND_BASE || table->kind == BOUND_VIRTUAL) {
        const struct table_definition *definition =
            table->kind == BOUND_BASE ? table->base->definition : table->virtual_table->definition;
        item->origin_schema = item->shown_schema = table->schema;
        item->origin_table = item->shown_table = table->name;
        item->origin_flags = origin_flags(definition, item->expr->column);
        return;
    }
    if (table->kind == BOUND_JSON) return;
    const struct bound_query *query = table->kind == BOUND_CTE ? table->cte->query : table->query;
    const struct bound_item *inner = &query->items[item->expr->column];
    item->origin_schema = inner->origin_schema;
    item->origin_table = inner->origin_table;
    item->origin_flags = inner->origin_flags;
    if (inner->origin_column.size > 0) item->origin_column = inner->origin_column;
    const bool is_view = table->kind != BOUND_CTE && table->name.size > 0;
    const bool has_schema = inner->shown_schema.size > 0 || !bind_has_mergeable_clauses(table);
    item->shown_schema = is_view && has_schema ? table->schema : inner->shown_schema;
    item->shown_table = is_view ? table->name : inner->shown_table;
    item->description = inner->description;
    if (bind_has_mergeable_clauses(table)) return;
    /* MySQL describes the column of its temporary table, which has no keys. */
    item->description.is_computed = false;
    item->origin_flags &= ORIGIN_NOT_NULL | ORIGIN_NO_DEFAULT;
}

uint8_t bind_item_coercibility(const struct bound_item *item) {
    uint8_t own = item->expr != NULL ? item->expr->coercibility : item->coercibility;
    if (item->type.kind == COLUMN_BIT && own == COERCE_LITERAL) return own;
    if (!column_kind_is_string(item->type.kind)) return COERCE_NUMERIC;
    return MIN(own, (uint8_t)COERCE_LITERAL);
}

/* Returns whether the slot belongs to an enclosing block. Items and keys must not share it.
 * Operators that buffer rows write them back into the items' slots and free that memory when they
 * finish, which would leave the outer block with dangling pointers. */
static bool is_of_outer_block(const struct binder *binder, uint32_t slot) {
    const struct bound_query *query = binder->scope == NULL ? NULL : binder->scope->query;
    if (query != NULL) bind_count(binder, query->outer_slot_count / 8);
    for (uint32_t i = 0; query != NULL && i < query->outer_slot_count; i++)
        if (query->outer_slots[i] == slot) return true;
    return false;
}

/* Sets the type, slot and origin of a select item whose expression is final. An item that only
 * reads a slot of its own block shares that slot, and other items get a new one (BOUND-4). */
void bind_finish_item(struct binder *binder, struct bound_item *item) {
    if (item->expr->kind == EXPR_COLUMN && !item->is_read_by_subquery) item_origin(item);
    if (item->expr->kind != EXPR_COLUMN && item->origin_column.size == 0)
        item->description = bind_describe(item->expr);
    const struct expr *expr = item->expr = expr_rounded(binder->arena, item->expr);
    bool is_slot = expr->kind == EXPR_SLOT ||
                   (expr->kind == EXPR_COLUMN && expr->type.kind != COLUMN_TIMESTAMP);
    item->type = expr->type;
    item->is_nullable = (expr->flags & EXPR_NULLABLE) != 0;
    if (item->is_read_by_subquery) return; /* The item already has its slot. */
    item->slot =
        is_slot && !is_of_outer_block(binder, expr->slot) ? expr->slot : bind_new_slot(binder);
    if (!item->is_nullable) return;
    /* A NOT NULL column can be NULL after an outer join or a ROLLUP. */
    item->origin_flags &= (uint16_t)~ORIGIN_NOT_NULL;
    item->type.flags &= (uint8_t)~COLUMN_NOT_NULL;
}

void bind_keep_sort_key(struct binder *binder, struct bound_query *query, uint32_t column) {
    struct bound_select *select = query->arms[0].select;
    const struct bound_item item = select->items[column];
    bool is_key = false;
    bind_count(binder, query->order_count);
    for (uint32_t i = 0; i < query->order_count; i++)
        is_key |=
            query->order[i].expr->kind == EXPR_SLOT && query->order[i].expr->slot == item.slot;
    if (!is_key) return;
    uint32_t count = select->item_count + select->hidden_item_count++;
    *BIND_PUSH(binder->arena, &select->items, &count) = item;
    query->items = select->items;
}

void bind_replace_item(struct binder *binder, struct bound_query *query, uint32_t column,
                       struct expr *expr) {
    struct bound_select *select = query->arms[0].select;
    const struct expr *old = select->items[column].expr;
    /* The item may share its column's slot, which other expressions still read (BOUND-4). */
    const bool is_slot = old->kind == EXPR_COLUMN || old->kind == EXPR_SLOT;
    if (is_slot && select->items[column].slot == old->slot) {
        bind_keep_sort_key(binder, query, column);
        select->items[column].slot = bind_new_slot(binder);
    }
    select->items[column].expr = expr;
}

static struct bound_item *item_push(struct binder *binder, struct bound_select *select,
                                    uint32_t *count) {
    return BIND_PUSH(binder->arena, &select->items, count);
}

/* Casts a select item that is a hexadecimal or bit literal, such as 0x41, to a binary string. A
 * choice such as IF(a, B'1', B'0') stays as it is, also as the column of a derived table or the
 * result of a subquery, because MySQL lets HAVING and outer blocks use it as a number. */
static struct expr *shown(struct binder *binder, struct expr *expr) {
    if (!coerce_is_bit_literal(expr)) return expr;
    const struct expr *source = expr->origin != NULL ? expr->origin : expr;
    if (source->kind == EXPR_CASE || source->kind == EXPR_COALESCE || source->kind == EXPR_COLUMN ||
        source->subquery != NULL)
        return expr;
    return coerce_text(binder->arena, expr, COLLATION_BINARY);
}

/* A DECIMAL placeholder has a type with 30 decimal places. As in MySQL, a result that is computed
 * from it shows all of them. */
static struct expr *with_all_places(struct binder *binder, struct expr *expr) {
    if (expr->type.kind != COLUMN_DECIMAL || expr->type.scale != DECIMAL_SCALE_MAX) return expr;
    const bool is_computed =
        expr->kind == EXPR_ARITHMETIC || expr->kind == EXPR_NEGATE || expr->kind == EXPR_COALESCE ||
        expr_is_call_of(expr, BUILTIN_GREATEST) || expr_is_call_of(expr, BUILTIN_LEAST);
    if (!is_computed || !bind_has_placeholder(expr)) return expr;
    struct expr *padded = expr_copy(binder->arena, expr);
    padded->places = PLACES_ALL;
    return padded;
}

/* Returns the label of a select item. A column is labelled as the statement spells it, but MySQL
 * takes the spelling of a merged view or derived table from its definition. The labels inside a
 * view are fixed by its text. */
static struct slice item_label(struct binder *binder, const struct ast_select_item *ast,
                               const struct expr *expr) {
    const struct slice written = ast_select_item_name(ast);
    if (!ast->has_alias && ast->expr->kind == AST_EXPR_COLUMN && expr->kind == EXPR_COLUMN &&
        binder->view_depth == 0) {
        const struct slice defined = bound_column_name(expr->table, expr->column);
        const bool differs_in_case =
            !slice_equal(written, defined) && slice_equal_nocase(written, defined);
        if (differs_in_case && bind_is_merged_in_mysql(binder, expr->table)) return defined;
    }
    return bind_copy(binder, written);
}

static enum status bind_item(struct binder *binder, const struct ast_select_item *ast,
                             struct bound_select *select) {
    struct expr *expr;
    enum status status = bind_expr(binder, ast->expr, &expr);
    if (status != STATUS_OK) return status;
    struct bound_item *item = item_push(binder, select, &select->item_count);
    item->expr = shown(binder, with_all_places(binder, expr));
    item->name = item_label(binder, ast, expr);
    return STATUS_OK;
}

/* ---- expansion of * ---- */

static enum status star_column(struct binder *binder, struct bound_select *select,
                               struct bound_table *table, uint32_t column) {
    struct bound_item *item = item_push(binder, select, &select->item_count);
    item->expr = bind_column_of(binder, table, column);
    item->name = bound_column_name(table, column);
    if (!binder->names_a_target) {
        bind_need_read(binder, table, column, item->expr);
        bind_need_whole(binder, table, NEED_SELECT);
    }
    enum status status = bind_check_size(binder, item->expr, binder->expanded_count);
    return status == STATUS_OK ? bind_yield(binder) : status;
}

bool bound_column_is_visible(const struct bound_table *table, uint32_t column) {
    /* Derived tables, views and JSON_TABLE have no definition that could mark a column invisible.
     */
    if (table->column_names != NULL) return column < table->column_count - table->hidden_count;
    const struct table_definition *definition =
        table->kind == BOUND_BASE ? table->base->definition : table->virtual_table->definition;
    return (definition->columns[column].options & (COLUMN_INVISIBLE | COLUMN_HIDDEN)) == 0;
}

/* The columns to which a * expands, in order. */
struct star {
    struct star_column {
        struct bound_table *table;
        uint32_t column;
    } * columns;
    uint32_t count;
};

enum merge_side { NOT_MERGED, MERGED_LEFT, MERGED_RIGHT };

/* Returns whether the column is one of this join's USING or NATURAL columns, and on which side. */
static enum merge_side merge_side_of(const struct scope *scope, const struct bound_from *join,
                                     const struct star_column *column) {
    for (uint32_t i = 0; i < join->merged_count; i++) {
        const struct merged_column *m = &scope->merged[join->merged_start + i];
        if (m->left == column->table && m->left_column == column->column) return MERGED_LEFT;
        if (m->right == column->table && m->right_column == column->column) return MERGED_RIGHT;
    }
    return NOT_MERGED;
}

static void star_take(struct binder *binder, const struct bound_from *join, const struct star *side,
                      enum merge_side which, struct star *star) {
    for (uint32_t i = 0; i < side->count; i++) {
        bind_count(binder, 1 + join->merged_count / 4);
        if (merge_side_of(binder->scope, join, &side->columns[i]) != which) continue;
        *BIND_PUSH(binder->arena, &star->columns, &star->count) = side->columns[i];
    }
}

static void star_of_from(struct binder *binder, const struct bound_from *from, struct star *star);

/* Expands * over a join. The USING or NATURAL columns come first, once each. A RIGHT JOIN (FROM-1)
 * without such columns shows its sides in the order in which they were written. */
static void star_of_join(struct binder *binder, const struct bound_from *join, struct star *star) {
    struct star left = {0}, right = {0};
    star_of_from(binder, join->left, &left);
    star_of_from(binder, join->right, &right);
    bool is_as_written = join->is_swapped && join->merged_count == 0;
    star_take(binder, join, &left, MERGED_LEFT, star);
    if (is_as_written) star_take(binder, join, &right, NOT_MERGED, star);
    star_take(binder, join, &left, NOT_MERGED, star);
    if (!is_as_written) star_take(binder, join, &right, NOT_MERGED, star);
}

static bool is_merged(struct binder *binder, const struct bound_table *table, uint32_t column) {
    const struct scope *scope = binder->scope;
    bind_count(binder, 1 + scope->merged_count / 4);
    for (uint32_t i = 0; i < scope->merged_count; i++)
        if (scope->merged[i].left == table && scope->merged[i].left_column == column) return true;
    return false;
}

/* An unqualified * also shows an invisible column that USING names. */
enum star_kind { STAR_OF_TABLE, STAR_OF_ALL };
static void star_of_table(struct binder *binder, struct bound_table *table, enum star_kind kind,
                          struct star *star) {
    for (uint32_t c = 0; c < table->column_count; c++) {
        if (!bound_column_is_visible(table, c) &&
            !(kind == STAR_OF_ALL && is_merged(binder, table, c)))
            continue;
        *BIND_PUSH(binder->arena, &star->columns, &star->count) = (struct star_column){table, c};
    }
}

static void star_of_from(struct binder *binder, const struct bound_from *from, struct star *star) {
    if (from->kind == FROM_JOIN)
        star_of_join(binder, from, star);
    else
        star_of_table(binder, from->table, STAR_OF_ALL, star);
}

/* Expands * or t.* into `star`. Returns false if no table in scope has the name t. */
static bool star_find(struct binder *binder, const struct ast_select_item *ast,
                      const struct bound_select *select, struct star *star) {
    const struct scope *scope = binder->scope;
    bool is_of_table = ast->table.size > 0, is_found = !is_of_table;
    *star = (struct star){0};
    if (!is_of_table) star_of_from(binder, select->from, star);
    for (uint32_t i = 0; i < scope->table_count && is_of_table; i++) {
        if (!bind_table_is(scope->tables[i], ast->schema, ast->table)) continue;
        is_found = true;
        star_of_table(binder, scope->tables[i], STAR_OF_TABLE, star);
    }
    return is_found;
}

static enum status bind_star(struct binder *binder, const struct ast_select_item *ast,
                             struct bound_select *select) {
    struct star star;
    if (binder->scope->table_count == 0 && ast->table.size == 0) {
        const struct bound_subquery *subquery = binder->scope->subquery;
        if (subquery == NULL || subquery->kind != SUBQUERY_EXISTS)
            return diagnostics_error(binder->diagnostics, ER_NO_TABLES_USED);
        item_push(binder, select, &select->item_count)->expr = bind_constant_int(binder, 1);
        return STATUS_OK;
    }
    bool is_found = star_find(binder, ast, select, &star);
    for (uint32_t i = 0; i < star.count; i++) {
        enum status status =
            star_column(binder, select, star.columns[i].table, star.columns[i].column);
        if (status != STATUS_OK) return status;
    }
    if (is_found) return STATUS_OK;
    return diagnostics_error(binder->diagnostics, ER_BAD_TABLE_ERROR,
                             bind_text(binder, ast->table));
}

/* Replaces each * in the syntax tree of a new view by its columns (sql/bind/qualify.c). */
static void qualify_stars(struct binder *binder, struct ast_select *ast,
                          const struct bound_select *select) {
    struct ast_select_item *items =
        arena_array(binder->arena, struct ast_select_item, select->item_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < ast->items.count; i++) {
        const struct ast_select_item *item = &ast->items.items[i];
        struct star star = {0};
        if (item->expr != NULL || select->from == NULL)
            items[count++] = *item;
        else
            (void)star_find(binder, item, select, &star);
        for (uint32_t c = 0; c < star.count; c++)
            items[count++].expr =
                bind_qualified_column(binder, star.columns[c].table, star.columns[c].column);
    }
    ast->items.items = items;
    ast->items.count = ast->items.capacity = count;
}

static enum status bind_items(struct binder *binder, const struct ast_select *ast,
                              struct bound_select *select) {
    binder->scope->clause = CLAUSE_FIELDS;
    binder->scope->ast = ast;
    binder->scope->ctes = binder->ctes;
    binder->scope->allows_aggregates = 1;
    for (uint32_t i = 0; i < ast->items.count; i++) {
        const struct ast_select_item *item = &ast->items.items[i];
        enum status status =
            item->expr == NULL ? bind_star(binder, item, select) : bind_item(binder, item, select);
        if (status != STATUS_OK) return status;
    }
    binder->scope->are_aliases_visible = 1;
    if (bind_is_in_new_view(binder)) qualify_stars(binder, (struct ast_select *)ast, select);
    return STATUS_OK;
}

/* ---- GROUP BY ---- */

/* MySQL's limit. With ROLLUP, every key adds one more group that each row is aggregated into. */
#define ROLLUP_KEYS_MAX 127

bool bind_ordinal(const struct ast_expr *ast, uint64_t *number_out) {
    bool is_number = ast->kind == AST_EXPR_LITERAL && ast->literal.kind == AST_LITERAL_INTEGER;
    *number_out = is_number ? ast->literal.integer : 0;
    return is_number;
}

static enum status report_ordinal(struct binder *binder, uint64_t number) {
    return diagnostics_error(binder->diagnostics, ER_BAD_FIELD_ERROR,
                             arena_printf(binder->arena, "%llu", (unsigned long long)number),
                             bind_clause_name(binder));
}

static enum status bind_key(struct binder *binder, const struct ast_expr *ast,
                            struct bound_select *select, struct expr **out) {
    uint64_t number;
    if (bind_ordinal(ast, &number)) {
        if (number == 0 || number > select->item_count) return report_ordinal(binder, number);
        *out = select->items[number - 1].expr;
        bool is_above = bind_reads_aggregate(select, *out) || bind_reads_window(select, *out);
        if (is_above) {
            return diagnostics_error(binder->diagnostics, ER_WRONG_GROUP_FIELD,
                                     bind_text(binder, select->items[number - 1].name));
        }
        return bind_check_size(binder, *out, binder->expanded_count);
    }
    return bind_expr(binder, ast, out);
}

void bind_move_below_grouping(struct binder *binder, struct bound_select *select,
                              const struct expr *key) {
    for (uint32_t i = 0; i < key->arg_count; i++) {
        bind_move_below_grouping(binder, select, key->args[i]);
    }
    const struct bound_subquery *subquery = key->kind == EXPR_SLOT ? key->subquery : NULL;
    if (subquery == NULL) return;
    for (uint32_t i = 0; subquery->operands != NULL && i < subquery->column_count; i++) {
        bind_move_below_grouping(binder, select, subquery->operands[i]);
    }
    uint32_t kept = 0;
    bind_count(binder, select->group_subquery_count / 4);
    for (uint32_t i = 0; i < select->group_subquery_count; i++) {
        struct bound_subquery *above = select->group_subqueries[i];
        if (above == subquery) {
            *BIND_PUSH(binder->arena, &select->row_subqueries, &select->row_subquery_count) = above;
        } else {
            select->group_subqueries[kept++] = above;
        }
    }
    select->group_subquery_count = kept;
}

/* Returns the select item that a bound GROUP BY key names, or NULL. */
static struct bound_item *key_item(struct binder *binder, const struct ast_expr *ast) {
    uint64_t number;
    uint32_t count;
    if (bind_ordinal(ast, &number)) return &binder->scope->select->items[number - 1];
    if (ast->kind != AST_EXPR_COLUMN) return NULL;
    const int32_t item = bind_named_item(binder, binder->scope, ast->column.column, &count);
    return item < 0 ? NULL : &binder->scope->select->items[item];
}

/* ROLLUP takes two aliases of one expression one after the other. If the next key names the second,
 * both become an expression with the same value that matches no other key. */
static enum status separate_rollup_alias(struct binder *binder, const struct ast_orders *keys,
                                         struct expr **key) {
    const struct bound_select *select = binder->scope->select;
    struct bound_item *item = key_item(binder, keys->items[select->group_count].expr);
    if (item == NULL || !expr_same_structure(item->expr, *key)) return STATUS_OK;
    for (uint32_t i = 0; i < select->group_count; i++) {
        bind_count(binder, (*key)->size);
        if (!expr_same_structure(select->group[i], *key)) continue;
        const struct bound_item *first = key_item(binder, keys->items[i].expr);
        if (first == NULL || slice_equal_nocase(first->name, item->name)) break;
        enum status status = bind_function(binder, "ANY_VALUE", &item->expr, 1, key);
        (*key)->operation = (uint16_t)select->group_count;
        item->expr = *key;
        return status;
    }
    return STATUS_OK;
}

static enum status bind_group(struct binder *binder, const struct ast_select *ast,
                              struct bound_select *select) {
    uint32_t count = ast->group_by.count;
    if (ast->has_rollup && count > ROLLUP_KEYS_MAX)
        return diagnostics_error(binder->diagnostics, ER_TOO_MANY_GROUP_BY_MODIFIER_BRANCHES,
                                 "ROLLUP", ROLLUP_KEYS_MAX);
    binder->scope->clause = CLAUSE_GROUP;
    binder->scope->allows_aggregates = 0;
    select->has_rollup = ast->has_rollup;
    select->group = arena_array(binder->arena, struct expr *, count);
    select->group_slots = arena_array(binder->arena, uint32_t, count);
    for (uint32_t i = 0; i < count; i++) {
        struct expr *key;
        enum status status = bind_key(binder, ast->group_by.items[i].expr, select, &key);
        if (status == STATUS_OK && ast->has_rollup)
            status = separate_rollup_alias(binder, &ast->group_by, &key);
        if (status != STATUS_OK) return status;
        bind_qualify_group_key(binder, ast->group_by.items[i].expr);
        bind_move_below_grouping(binder, select, key);
        bool is_column = key->kind == EXPR_COLUMN && !is_of_outer_block(binder, key->slot);
        select->group[i] = key;
        select->group_slots[i] = is_column ? key->slot : bind_new_slot(binder);
        if (is_column && key->eval != expr_eval_slot) { /* Group a TIMESTAMP by its UTC value. */
            struct expr *raw = arena_new(binder->arena, struct expr);
            *raw = *key;
            raw->eval = expr_eval_slot;
            select->group[i] = raw;
        }
        select->group_count = i + 1;
    }
    return STATUS_OK;
}

/* ---- ORDER BY (BIND-SELECT-1) ---- */

/* Finds the select item that an ORDER BY key names by alias or position. *item_out is -1 for other
 * keys. */
static enum status order_item(struct binder *binder, const struct ast_expr *ast,
                              const struct bound_select *select, int32_t *item_out) {
    uint64_t number;
    *item_out = -1;
    if (bind_ordinal(ast, &number)) {
        if (number == 0 || number > select->item_count) return report_ordinal(binder, number);
        *item_out = (int32_t)number - 1;
        return STATUS_OK;
    }
    if (ast->kind != AST_EXPR_COLUMN || ast->column.table.size > 0) return STATUS_OK;
    uint32_t count;
    *item_out = bind_named_item(binder, binder->scope, ast->column.column, &count);
    if (count < 2) return STATUS_OK;
    return diagnostics_error(binder->diagnostics, ER_NON_UNIQ_ERROR, bind_column_text(binder, ast),
                             bind_clause_name(binder));
}

static int32_t find_item(struct binder *binder, const struct expr *expr) {
    const struct bound_select *select = binder->scope->select;
    if ((expr->flags & EXPR_NOT_DETERMINISTIC) != 0) return -1;
    struct hashed_list list = bind_list(binder, select->items, sizeof *select->items,
                                        select->item_count + select->hidden_item_count, expr_hash);
    list.key_offset = offsetof(struct bound_item, expr);
    struct hash_search search = hash_search_open(&binder->scope->item_exprs, &list, &expr);
    bind_count(binder, expr->size);
    for (uint32_t i; hash_search_next(&search, &i);) {
        if (expr_equal(select->items[i].expr, expr)) return (int32_t)i;
    }
    return -1;
}

static bool is_item_slot(const struct bound_select *select, uint32_t slot) {
    for (uint32_t i = 0; i < select->item_count; i++) {
        const struct expr *item = select->items[i].expr;
        if (item->kind == EXPR_COLUMN && item->slot == slot) return true;
    }
    return false;
}

/* Returns whether a part of an ORDER BY key is a selected column, or names an item by its alias. */
static bool is_selected(struct binder *binder, const struct expr *expr) {
    const struct bound_select *select = binder->scope->select;
    if (expr->kind == EXPR_COLUMN || bind_is_in_view(binder)) return find_item(binder, expr) >= 0;
    bind_count(binder, select->item_count / 4);
    for (uint32_t i = 0; i < select->item_count; i++)
        if (select->items[i].expr == expr) return true;
    return false;
}

static const struct expr *find_unselected(struct binder *binder, const struct expr *expr);

/* As in MySQL, the arguments of a window function are checked, but not the keys of its window. */
static const struct expr *find_unselected_input(struct binder *binder, uint32_t slot) {
    const struct bound_window_call *call = binder->scope->select->window_calls;
    bind_count(binder, binder->scope->select->window_call_count / 4);
    while (call->function.slot != slot) call++;
    const struct expr *found = NULL;
    for (uint32_t i = 0; i < call->function.arg_count && found == NULL; i++)
        found = find_unselected(binder, call->function.args[i]);
    return found;
}

/* Returns a part of `expr` that the select items do not determine, or NULL. With DISTINCT,
 * ONLY_FULL_GROUP_BY allows none in an ORDER BY key. */
static const struct expr *find_unselected(struct binder *binder, const struct expr *expr) {
    const struct bound_select *select = binder->scope->select;
    if (is_selected(binder, expr) || expr_is_call_of(expr, BUILTIN_ANY_VALUE)) return NULL;
    if (expr->kind == EXPR_SLOT && expr->subquery == NULL && bind_reads_window(select, expr))
        return find_unselected_input(binder, expr->slot);
    if (expr->kind == EXPR_COLUMN || (expr->kind == EXPR_SLOT && expr->subquery == NULL))
        return is_of_outer_block(binder, expr->slot) ? NULL : expr;
    const struct bound_subquery *subquery = expr->kind == EXPR_SLOT ? expr->subquery : NULL;
    for (uint32_t i = 0; subquery != NULL && i < subquery->outer_slot_count; i++) {
        uint32_t slot = subquery->outer_slots[i];
        bind_count(binder, select->item_count / 4);
        if (!is_item_slot(select, slot) && !bind_read_is_exempt(subquery, slot)) return expr;
    }
    const bool has_operands =
        subquery != NULL && subquery->operands != NULL && !bind_is_in_view(binder);
    struct expr *const *parts = has_operands ? subquery->operands : expr->args;
    const uint32_t count = has_operands ? subquery->column_count : expr->arg_count;
    const struct expr *found = NULL;
    const bool is_match = expr_is_call_of(expr, BUILTIN_MATCH); /* Only its texts count. */
    for (uint32_t i = is_match; i < (is_match ? expr->key_arg : count) && found == NULL; i++)
        found = find_unselected(binder, parts[i]);
    return found;
}

/* Returns whether the select list has all group keys, so that DISTINCT removes no row. */
static bool selects_all_keys(struct binder *binder, const struct bound_select *select) {
    for (uint32_t i = 0; i < select->group_count; i++)
        if (find_item(binder, select->group[i]) < 0) return false;
    return select->group_count > 0 && !select->has_rollup;
}

static enum status report_not_distinct(struct binder *binder, uint32_t number,
                                       const struct ast_expr *ast, const struct expr *part) {
    if ((part->flags & EXPR_HAS_AGGREGATE) != 0)
        return diagnostics_error(binder->diagnostics, ER_AGGREGATE_IN_ORDER_NOT_SELECT,
                                 (unsigned)number);
    return diagnostics_error_text(
        binder->diagnostics, ER_FIELD_IN_ORDER_NOT_SELECT,
        "Expression #%u of ORDER BY clause is not in SELECT list, references column '%s' which is "
        "not in SELECT list; this is incompatible with DISTINCT",
        (unsigned)number, bind_text(binder, ast->source));
}

static int32_t add_hidden_item(struct binder *binder, struct bound_select *select,
                               struct expr *expr) {
    uint32_t count = select->item_count + select->hidden_item_count;
    int32_t item = (int32_t)count;
    item_push(binder, select, &count)->expr = expr;
    select->hidden_item_count++;
    return item;
}

/* Returns a hidden item that holds the UTC value if `item` is a TIMESTAMP column, and otherwise
 * `item`. Local time would sort wrongly in the hour that repeats when daylight saving time ends. */
static int32_t utc_item_of(struct binder *binder, struct bound_select *select, int32_t item) {
    const struct expr *expr = item < 0 ? NULL : select->items[item].expr;
    bool is_timestamp =
        expr != NULL && expr->kind == EXPR_COLUMN && expr->eval == expr_eval_timestamp;
    if (!is_timestamp || select->is_distinct) return item;
    struct expr *utc = arena_new(binder->arena, struct expr);
    *utc = *expr;
    utc->eval = expr_eval_slot;
    return add_hidden_item(binder, select, utc);
}

/* Finds or adds the select item for each ORDER BY key. items[i] is -1 for a key that cannot affect
 * the order: a constant, or any key of a query with a single group or an unused order. In such a
 * query a key is still computed if it reads a window function. */
static enum status bind_order_items(struct binder *binder, const struct ast_orders *ast,
                                    const struct select_context *context, int32_t *items) {
    struct bound_select *select = binder->scope->select;
    binder->scope->clause = CLAUSE_ORDER;
    binder->scope->allows_aggregates = 1;
    bool is_checked = select->is_distinct &&
                      (binder->input->sql_mode & SQL_MODE_ONLY_FULL_GROUP_BY) != 0 &&
                      !selects_all_keys(binder, select);
    bool is_one_group = select->group_count == 0 && select->aggregate_count > 0;
    for (uint32_t i = 0; i < ast->count; i++) {
        const struct ast_expr *by = ast->items[i].expr;
        enum status status = bind_yield(binder);
        if (status == STATUS_OK) status = order_item(binder, by, select, &items[i]);
        if (status != STATUS_OK) return status;
        if (items[i] >= 0) continue;
        struct expr *expr;
        const uint32_t subquery_count = select->group_subquery_count;
        status = bind_expr(binder, by, &expr);
        if (status != STATUS_OK) return status;
        const bool has_aggregate = bind_is_in_view(binder) ? (expr->flags & EXPR_HAS_AGGREGATE) != 0
                                                           : bind_reads_aggregate(select, expr);
        if (select->group_count == 0 && !is_one_group && has_aggregate)
            return diagnostics_error(binder->diagnostics, ER_AGGREGATE_ORDER_NON_AGG_QUERY,
                                     (unsigned)i + 1);
        if (expr->kind == EXPR_CONSTANT) continue;
        if ((is_one_group || context->is_order_unused) && !bind_reads_window(select, expr)) {
            /* The subqueries of the key need not run. */
            select->group_subquery_count = MIN(select->group_subquery_count, subquery_count);
            continue;
        }
        bool is_plain =
            !select->is_distinct && select->group_count == 0 && select->aggregate_count == 0;
        if (is_plain) expr = bind_indexed_for(binder, expr, expr);
        items[i] = find_item(binder, expr);
        if (items[i] >= 0) continue;
        const struct expr *unselected = is_checked ? find_unselected(binder, expr) : NULL;
        if (unselected != NULL) return report_not_distinct(binder, i + 1, by, unselected);
        items[i] = add_hidden_item(binder, select, expr);
    }
    for (uint32_t i = 0; i < ast->count; i++) items[i] = utc_item_of(binder, select, items[i]);
    return STATUS_OK;
}

static struct expr *item_slot(struct binder *binder, const struct bound_item *item) {
    struct expr *slot = expr_new(binder->arena, EXPR_SLOT, 0);
    slot->slot = item->slot;
    slot->type = item->type;
    slot->flags = item->is_nullable ? EXPR_NULLABLE : 0;
    slot->collation = item->expr->collation;
    slot->coercibility = item->expr->coercibility;
    return slot;
}

static void finish_order(struct binder *binder, const struct ast_orders *ast,
                         const struct bound_select *select, const int32_t *items,
                         struct bound_query *query) {
    query->order = arena_array(binder->arena, struct bound_order, ast->count);
    for (uint32_t i = 0; i < ast->count; i++) {
        if (items[i] < 0) continue;
        struct bound_order *order = &query->order[query->order_count++];
        order->expr = item_slot(binder, &select->items[items[i]]);
        order->is_descending = ast->items[i].descending;
    }
}

enum status bind_order(struct binder *binder, const struct ast_orders *ast,
                       struct bound_order **order_out, uint32_t *count_out) {
    binder->scope->clause = CLAUSE_ORDER;
    *order_out = arena_array(binder->arena, struct bound_order, ast->count);
    *count_out = ast->count;
    for (uint32_t i = 0; i < ast->count; i++) {
        enum status status = bind_rounded(binder, ast->items[i].expr, &(*order_out)[i].expr);
        if (status != STATUS_OK) return status;
        (*order_out)[i].expr = bind_indexed_for(binder, (*order_out)[i].expr, (*order_out)[i].expr);
        (*order_out)[i].is_descending = ast->items[i].descending;
    }
    return STATUS_OK;
}

/* ---- locking clauses ---- */

/* Applies FOR UPDATE or FOR SHARE to a table. As in MySQL, the clause reaches the tables of a
 * mergeable view, but not those of other views, derived tables or subqueries. */
static void lock_table(struct binder *binder, struct bound_table *table,
                       const struct ast_lock *lock) {
    const uint32_t privileges =
        lock->strength == AST_LOCK_UPDATE ? NEED_SELECT | NEED_UPDATE : NEED_SELECT;
    table->lock_mode = lock->strength == AST_LOCK_UPDATE ? LOCK_EXCLUSIVE : LOCK_SHARED;
    table->wait_policy = lock->wait == AST_LOCK_NOWAIT        ? WAIT_NOWAIT
                         : lock->wait == AST_LOCK_SKIP_LOCKED ? WAIT_SKIP_LOCKED
                                                              : WAIT_TIMEOUT;
    bind_need(binder, table, privileges);
    binder->statement->has_locking_clause = 1;
    if (table->lock_mode == LOCK_EXCLUSIVE && table->kind == BOUND_BASE &&
        !bound_is_temporary(table))
        binder->statement->locks_for_update = 1;
    if (table->kind != BOUND_DERIVED) return;
    bind_need_whole(binder, table, privileges);
    if (!table->is_mergeable_view) return;
    const struct bound_security *outer = binder->security;
    const struct bound_select *select = table->view->select;
    binder->security = table->view->security;
    for (uint32_t i = 0; i < select->table_count; i++) lock_table(binder, select->tables[i], lock);
    binder->security = outer;
}

static enum status lock_once(struct binder *binder, struct bound_table *table,
                             const struct ast_lock *lock) {
    /* A view that release 0.9 has stored may have such clauses. */
    if (table->lock_mode != LOCK_NONE && binder->view_depth == 0)
        return diagnostics_error(binder->diagnostics, ER_DUPLICATE_TABLE_LOCK,
                                 bind_text(binder, table->alias));
    lock_table(binder, table, lock);
    return STATUS_OK;
}

static enum status bind_lock(struct binder *binder, const struct ast_lock *lock) {
    struct scope *scope = binder->scope;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < scope->table_count && lock->tables.count == 0; i++)
        if (status == STATUS_OK) status = lock_once(binder, scope->tables[i], lock);
    for (uint32_t i = 0; i < lock->tables.count && status == STATUS_OK; i++) {
        const struct ast_name *name = &lock->tables.items[i];
        struct bound_table *table = scope_find_table(scope, name->schema, name->object);
        if (table == NULL) {
            return diagnostics_error(binder->diagnostics, ER_UNRESOLVED_TABLE_LOCK,
                                     bind_text(binder, name->object));
        }
        bind_qualify_mention(binder, &name->schema, &name->object, table);
        status = lock_once(binder, table, lock);
    }
    return status;
}

/* ---- the block ---- */

static enum status lift_all(struct binder *binder, struct bound_select *select) {
    uint32_t visible = select->item_count;
    for (uint32_t i = 0; i < visible + select->hidden_item_count; i++) {
        bool is_visible = i < visible;
        enum status status = bind_lift(binder, select, &select->items[i].expr,
                                       is_visible ? "SELECT list" : "ORDER BY clause",
                                       is_visible ? i + 1 : i - visible + 1);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < select->having_count; i++) {
        enum status status = bind_lift(binder, select, &select->having[i], "HAVING clause", i + 1);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; i < select->having_item_count; i++) {
        enum status status =
            bind_lift(binder, select, &select->having_items[i].expr, "SELECT list", i + 1);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

static enum status bind_clauses(struct binder *binder, const struct ast_select *ast,
                                struct bound_select *select) {
    struct scope *scope = binder->scope;
    enum status status = bind_from(binder, &ast->from, &select->from);
    uint8_t names_a_target = binder->names_a_target;
    bind_take_tables(binder, select);
    select->merged = scope->merged;
    select->merged_count = scope->merged_count;
    scope->clause = CLAUSE_WHERE;
    binder->names_a_target = 0; /* A condition reads its columns, so it needs SELECT. */
    if (status == STATUS_OK) {
        status = bind_condition(binder, ast->where, &select->where, &select->where_count);
    }
    binder->names_a_target = names_a_target;
    if (status == STATUS_OK) status = bind_windows(binder, &ast->windows);
    if (status == STATUS_OK) status = bind_items(binder, ast, select);
    if (status == STATUS_OK) status = bind_group(binder, ast, select);
    scope->clause = CLAUSE_HAVING;
    scope->allows_aggregates = 1;
    if (status == STATUS_OK) {
        status = bind_condition(binder, ast->having, &select->having, &select->having_count);
    }
    return status;
}

static bool is_read_by_row_subquery(const struct bound_select *select, uint32_t slot) {
    for (uint32_t i = 0; i < select->row_subquery_count; i++) {
        const struct bound_subquery *subquery = select->row_subqueries[i];
        for (uint32_t k = 0; k < subquery->outer_slot_count; k++)
            if (subquery->outer_slots[k] == slot) return true;
    }
    return false;
}

static int compare_result_slots(const void *a, const void *b) {
    const struct bound_subquery *const *left = a, *const *right = b;
    return ((*left)->slot > (*right)->slot) - ((*left)->slot < (*right)->slot);
}

/* Makes a subquery of the select list run before the grouping if another subquery that runs before
 * the grouping reads it by its alias. A subquery can name only aliases that were bound before it.
 * One backward pass therefore finds all that must move, and the order of their slots is a valid
 * order of execution. */
static void move_chained_subqueries(struct binder *binder, struct bound_select *select) {
    const struct scope *scope = binder->scope;
    for (uint32_t i = scope->chained_count; i > 0; i--) {
        bind_count(binder, select->row_subquery_count);
        if (is_read_by_row_subquery(select, scope->chained[i - 1]->slot))
            bind_move_below_grouping(binder, select, scope->chained[i - 1]);
    }
    if (scope->chained_count > 0 && select->row_subquery_count > 1)
        qsort(select->row_subqueries, select->row_subquery_count, sizeof *select->row_subqueries,
              compare_result_slots);
}

static enum status finish_block(struct binder *binder, struct bound_select *select) {
    select->is_grouped = select->group_count > 0 || select->aggregate_count > 0;
    if (select->is_grouped) move_chained_subqueries(binder, select);
    enum status status = select->is_grouped ? bind_lift_chained(binder, select) : STATUS_OK;
    if (status == STATUS_OK && select->is_grouped) status = lift_all(binder, select);
    if (status == STATUS_OK) status = bind_finish_windows(binder, select);
    if (status != STATUS_OK) return status;
    if (!select->is_grouped) bind_join_subqueries(binder, select);
    for (uint32_t i = 0; i < select->group_count; i++)
        select->group[i] = expr_rounded(binder->arena, select->group[i]);
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        bind_finish_item(binder, &select->items[i]);
    }
    return STATUS_OK;
}

static enum status bind_block(struct binder *binder, const struct select_context *context,
                              struct bound_select *select) {
    static const struct ast_orders no_orders;
    const struct ast_orders *orders = context->order != NULL ? context->order : &no_orders;
    enum status status = bind_clauses(binder, context->ast, select);
    const struct ast_orders *relevance = NULL;
    if (status == STATUS_OK && context->order != NULL && orders->count == 0)
        relevance = bind_match_order(binder, context->ast, select);
    if (relevance != NULL) orders = relevance;
    int32_t *order_items = arena_array(binder->arena, int32_t, orders->count);
    if (status == STATUS_OK) status = bind_order_items(binder, orders, context, order_items);
    for (uint32_t i = 0; context->locks != NULL && i < context->locks->count; i++) {
        if (status == STATUS_OK) status = bind_lock(binder, &context->locks->items[i]);
    }
    if (status == STATUS_OK) status = finish_block(binder, select);
    if (status != STATUS_OK || context->order == NULL) return status;
    finish_order(binder, orders, select, order_items, context->query);
    return STATUS_OK;
}

/* The deepest nesting of query blocks, as in MySQL. */
#define SELECT_DEPTH_MAX 63

enum status bind_select(struct binder *binder, const struct select_context *context,
                        struct bound_select **out) {
    struct scope scope;
    if (binder->select_depth >= SELECT_DEPTH_MAX) {
        return diagnostics_error(binder->diagnostics, ER_TOO_HIGH_LEVEL_OF_NESTING_FOR_SELECT);
    }
    binder->select_depth++;
    struct bound_select *select = arena_new(binder->arena, struct bound_select);
    scope_open(binder, &scope, context->at->outer);
    scope.level++;
    scope.select = select;
    scope.subquery = context->at->owner;
    scope.query = context->query;
    scope.views = context->at->view != NULL ? VIEWS_ARE_MERGED : VIEWS_ARE_KEPT;
    select->options = context->ast->options;
    select->is_barrier = bound_has_definer(binder->security);
    select->is_distinct = (context->ast->options & AST_SELECT_DISTINCT) != 0;
    bind_note_block(binder, select, context->ast->hints, context->ast->source.data);
    enum status status = bind_block(binder, context, select);
    if (context->at->view != NULL) context->at->view->scope = scope;
    scope_close(binder, &scope);
    binder->select_depth--;
    *out = select;
    return status;
}
