/* from.c: binding of the FROM clause: tables, views, derived tables, CTEs and joins.
 *
 * The scope lists a block's tables in the order of the SQL text, and a separate tree describes the
 * joins. A join binds its left side, its right side, and then its condition. The condition sees
 * only the tables of those two sides, which are a contiguous range of the list:
 *
 *   scope.tables   | a | b | c | d |        FROM a, b LEFT JOIN (c JOIN d ON ..) ON ..
 *                          [---right---]    nullable
 *                      [------ON------]
 *
 *   (FROM-1) A RIGHT JOIN becomes a LEFT JOIN with its sides swapped.
 *   (FROM-2) Two columns that NATURAL or USING joins share one unqualified name. In an outer join
 *       that name reads the preserved side.
 *   (FROM-3) As in MySQL, a statement can name a temporary table only once (ER_CANT_REOPEN_TABLE
 *       (1137)).
 */
#include "cluster/table.h"
#include "row/table/partition.h"
#include "sql/bind/private.h"

/* ---- tables ---- */

static struct bound_table *table_new(struct binder *binder, enum bound_table_kind kind) {
    struct bound_table *table = arena_new(binder->arena, struct bound_table);
    table->kind = kind;
    table->number = binder->statement->table_count++;
    return table;
}

static void table_columns(struct binder *binder, struct bound_table *table, uint32_t count) {
    table->column_count = count;
    table->columns = arena_array(binder->arena, struct bound_column *, count);
}

static struct slice schema_of(const struct binder *binder, const struct ast_name *name) {
    return name->schema.size > 0 ? name->schema : binder->input->database;
}

static enum status report_no_table(struct binder *binder, struct slice schema, struct slice name) {
    const struct bind_catalog *catalog = binder->input->catalog;
    if (catalog->has_schema != NULL && !catalog->has_schema(catalog, schema)) {
        return diagnostics_error(binder->diagnostics, ER_BAD_DB_ERROR, bind_text(binder, schema));
    }
    return diagnostics_error(binder->diagnostics, ER_NO_SUCH_TABLE, bind_text(binder, schema),
                             bind_text(binder, name));
}

const struct table *bind_temporary(const struct binder *binder, const struct ast_name *name) {
    const struct bind_catalog *catalog = binder->input->catalog;
    bool applies = catalog->find_temporary != NULL && binder->view_depth == 0;
    return applies ? catalog->find_temporary(catalog, schema_of(binder, name), name->object) : NULL;
}

/* Records that the statement names a temporary table. As in MySQL, naming the same one again raises
 * ER_CANT_REOPEN_TABLE (1137) (FROM-3). */
static enum status note_temporary(struct binder *binder, const struct table *table) {
    struct bound_statement *statement = binder->statement;
    if (binder->rebind_depth > 0) return STATUS_OK;
    for (uint32_t i = 0; i < statement->temporary_count; i++)
        if (statement->temporaries[i] == table)
            return diagnostics_error(binder->diagnostics, ER_CANT_REOPEN_TABLE,
                                     bind_text(binder, table->definition->name));
    *BIND_PUSH(binder->arena, &statement->temporaries, &statement->temporary_count) = table;
    return STATUS_OK;
}

static enum status find_table(struct binder *binder, const struct ast_name *name,
                              const struct table **base_out,
                              const struct virtual_table **virtual_out) {
    const struct bind_catalog *catalog = binder->input->catalog;
    if (name->table_id != 0) return catalog->find_by_id(catalog, name, base_out, virtual_out);
    *base_out = bind_temporary(binder, name);
    if (*base_out != NULL) return STATUS_OK;
    return catalog->find_table(catalog, schema_of(binder, name), name->object, base_out,
                               virtual_out);
}

enum status bind_named_table(struct binder *binder, const struct ast_name *name, struct slice alias,
                             struct bound_table **out) {
    struct slice schema = schema_of(binder, name);
    const struct virtual_table *virtual_table = NULL;
    if (schema.size == 0) return diagnostics_error(binder->diagnostics, ER_NO_DB_ERROR);
    const struct table *base = NULL;
    enum status status = find_table(binder, name, &base, &virtual_table);
    if (status == STATUS_OK && base != NULL && (base->definition->options & TABLE_TEMPORARY) != 0)
        status = note_temporary(binder, base);
    if (status == STATUS_INVALID) return status;
    if (status == STATUS_NOT_FOUND) return report_no_table(binder, schema, name->object);
    if (status != STATUS_OK) return diagnostics_status(binder->diagnostics, status);
    struct bound_table *table = table_new(binder, base != NULL ? BOUND_BASE : BOUND_VIRTUAL);
    const struct table_definition *definition =
        base != NULL ? base->definition : virtual_table->definition;
    table->base = base;
    bind_note_virtuals(binder, table);
    table->virtual_table = virtual_table;
    table->schema = bind_copy(binder, schema);
    table->name = bind_copy(binder, name->object);
    table->alias = alias.size > 0 ? bind_copy(binder, alias) : table->name;
    table->has_own_name = alias.size == 0;
    /* Only HANDLER and MATCH read the row id. */
    bool omits_row_id = table_row_id_column(definition) >= 0 && !binder->input->shows_row_id;
    for (uint32_t i = 0; omits_row_id && i < definition->index_count; i++)
        omits_row_id = definition->indexes[i].kind != INDEX_INVERTED;
    table_columns(binder, table, definition->column_count - (omits_row_id ? 1u : 0u));
    *out = table;
    return STATUS_OK;
}

/* ---- derived tables, CTEs and views ---- */

enum status bind_column_names(struct binder *binder, const struct bound_query *query,
                              const struct ast_identifiers *list, struct hash_index *index,
                              const struct slice **out) {
    struct slice *names = arena_array(binder->arena, struct slice, query->column_count);
    if (list->count > 0 && list->count != query->column_count)
        return diagnostics_error(binder->diagnostics, ER_VIEW_WRONG_LIST);
    for (uint32_t i = 0; i < query->column_count; i++) {
        names[i] = list->count > 0 ? bind_copy(binder, list->items[i]) : query->items[i].name;
        const struct hashed_list known = bind_list(binder, names, sizeof *names, i + 1, NULL);
        if (hash_index_find_name(index, known, names[i]) != i) {
            return diagnostics_error(binder->diagnostics, ER_DUP_FIELDNAME,
                                     bind_text(binder, names[i]));
        }
    }
    *out = names;
    return STATUS_OK;
}

static enum status name_columns(struct binder *binder, struct bound_table *table,
                                const struct ast_identifiers *list) {
    table->name_index = arena_new(binder->arena, struct hash_index);
    enum status status =
        bind_column_names(binder, table->query, list, table->name_index, &table->column_names);
    if (status == STATUS_OK) table_columns(binder, table, table->query->column_count);
    return status;
}

static enum status bind_derived(struct binder *binder, const struct ast_table_ref *ref,
                                struct bound_table **out) {
    if (ref->alias.size == 0) {
        return diagnostics_error(binder->diagnostics, ER_DERIVED_MUST_HAVE_ALIAS);
    }
    struct bound_table *table = table_new(binder, BOUND_DERIVED);
    struct scope *own = binder->scope;
    struct query_context context = {.outer = ref->is_lateral ? own : own->outer};
    table->alias = bind_copy(binder, ref->alias);
    table->is_lateral = ref->is_lateral;
    enum status status = bind_query(binder, ref->query, &context, &table->query);
    *out = table;
    return status == STATUS_OK ? name_columns(binder, table, &ref->alias_columns) : status;
}

static enum status bind_cte_table(struct binder *binder, const struct ast_table_ref *ref,
                                  struct bound_cte *cte, struct bound_table **out) {
    struct bound_table *table = table_new(binder, BOUND_CTE);
    table->cte = cte;
    table->name = cte->name;
    table->alias = ref->alias.size > 0 ? bind_copy(binder, ref->alias) : cte->name;
    table->column_names = cte->column_names;
    table->name_index = &cte->name_index;
    binder->query_depth = MAX(binder->query_depth, cte->depth);
    if (cte->is_open) { /* The CTE refers to itself. */
        if (cte->column_names == NULL) {
            const enum mysql_error error = !cte->has_set_operation ? ER_CTE_RECURSIVE_REQUIRES_UNION
                                           : cte->query->arm_count == 1
                                               ? ER_CTE_RECURSIVE_REQUIRES_SINGLE_REFERENCE
                                               : ER_CTE_RECURSIVE_REQUIRES_NONRECURSIVE_FIRST;
            return diagnostics_error(binder->diagnostics, error, bind_text(binder, cte->name));
        }
        cte->is_recursive = 1;
    }
    cte->reference_count++;
    /* A query that uses the CTE inherits the CTE's outer references. */
    for (uint32_t i = 0; !cte->is_open && i < cte->query->outer_slot_count; i++)
        bind_note_outer(binder, cte->around, cte->query->outer_slots[i]);
    table_columns(binder, table, cte->query->column_count);
    *out = table;
    return STATUS_OK;
}

static enum status bind_named_view(struct binder *binder, const struct ast_table_ref *ref,
                                   const struct bind_view *view, struct bound_table **out) {
    struct bound_table *table = *out = table_new(binder, BOUND_BASE);
    table->schema = bind_copy(binder, schema_of(binder, &ref->name));
    table->name = bind_copy(binder, ref->name.object);
    table->alias = ref->alias.size > 0 ? bind_copy(binder, ref->alias) : table->name;
    table->has_own_name = ref->alias.size == 0;
    for (uint32_t i = 0; i < ref->hints.count && !bind_is_in_view(binder); i++)
        if (ref->hints.items[i].indexes.count > 0) /* A view has no indexes. */
            return diagnostics_error(binder->diagnostics, ER_KEY_DOES_NOT_EXITS,
                                     bind_text(binder, ref->hints.items[i].indexes.items[0]),
                                     bind_text(binder, table->alias));
    enum status status = bind_view(binder, view, table);
    return status == STATUS_OK ? name_columns(binder, table, &view->columns) : status;
}

/* Copies index hints into the plan's arena. An unknown index raises ER_KEY_DOES_NOT_EXITS (1176).
 */
static enum status bind_hints(struct binder *binder, const struct ast_index_hints *ast,
                              struct bound_table *table) {
    struct ast_index_hints *hints = arena_new(binder->arena, struct ast_index_hints);
    if (ast->count == 0 || table->kind != BOUND_BASE) return STATUS_OK;
    const struct table_definition declared =
        table_with_spatial_keys(table->base->definition, binder->arena);
    *hints = *ast;
    hints->capacity = ast->count;
    hints->items = arena_array(binder->arena, struct ast_index_hint, ast->count);
    for (uint32_t i = 0; i < ast->count; i++) {
        struct ast_index_hint *hint = &hints->items[i];
        *hint = ast->items[i];
        hint->indexes.items = arena_array(binder->arena, struct slice, hint->indexes.count);
        for (uint32_t n = 0; n < hint->indexes.count; n++) {
            struct slice name = ast->items[i].indexes.items[n];
            hint->indexes.items[n] = bind_copy(binder, name);
            if (table_find_index(&declared, name) >= 0) continue;
            return diagnostics_error(binder->diagnostics, ER_KEY_DOES_NOT_EXITS,
                                     bind_text(binder, name), bind_text(binder, table->alias));
        }
    }
    table->hints = hints;
    return STATUS_OK;
}

/* Binds PARTITION (p0, ..). The caller passes a NULL `table` for a view or CTE. Raises
 * ER_PARTITION_CLAUSE_ON_NONPARTITIONED (1747) or ER_UNKNOWN_PARTITION (1735). */
static enum status bind_partitions(struct binder *binder, const struct ast_table_ref *ref,
                                   struct bound_table *table) {
    const struct partition_rule *rule =
        table == NULL || table->base == NULL ? NULL : table->base->partitions;
    if (rule == NULL)
        return diagnostics_error(binder->diagnostics, ER_PARTITION_CLAUSE_ON_NONPARTITIONED);
    uint8_t *marks = arena_alloc_zeroed(binder->arena, rule->partitioning->count);
    for (uint32_t i = 0; i < ref->partitions.count; i++) {
        if (!partition_mark_name(rule->partitioning, ref->partitions.items[i], marks))
            return diagnostics_error(binder->diagnostics, ER_UNKNOWN_PARTITION,
                                     bind_text(binder, ref->partitions.items[i]),
                                     bind_text(binder, table->name));
        /* Count the work of the linear search for the partition's name. */
        bind_count(binder, rule->partitioning->count);
        enum status status = bind_yield(binder);
        if (status != STATUS_OK) return status;
    }
    struct partition_set *set = arena_new(binder->arena, struct partition_set);
    *set = partition_set_of(rule->partitioning, marks, binder->arena);
    table->partitions = set;
    return STATUS_OK;
}

/* Checks the privileges on a table name before the table is looked up, so that a refusal does not
 * reveal whether the table exists. Tables inside a view are checked after binding, in the view's
 * security context. */
enum status bind_authorize(struct binder *binder, const struct ast_name *written,
                           uint32_t privileges) {
    const struct bind_catalog *catalog = binder->input->catalog;
    const struct ast_name name = {.schema = schema_of(binder, written), .object = written->object};
    if (catalog->authorize_table == NULL || binder->view_depth > 0 || name.schema.size == 0 ||
        written->table_id != 0 || bind_temporary(binder, written) != NULL)
        return STATUS_OK;
    return catalog->authorize_table(catalog, &name, privileges);
}

static enum status bind_named(struct binder *binder, const struct ast_table_ref *ref,
                              struct bound_table **out) {
    const struct bind_catalog *catalog = binder->input->catalog;
    struct bound_cte *cte;
    struct slice schema = schema_of(binder, &ref->name);
    struct bind_view view;
    /* A query in a table's definition is refused, because it would read with the privileges of
     * whichever account writes a row. */
    if (binder->is_stored_text)
        return diagnostics_unsupported(binder->diagnostics, "a query in a table's definition");
    enum status status = bind_find_cte(binder, &ref->name, &cte);
    if (status != STATUS_OK) return status;
    if (cte != NULL && ref->partitions.count > 0) return bind_partitions(binder, ref, NULL);
    if (cte != NULL) return bind_cte_table(binder, ref, cte, out);
    bind_qualify_schema(binder, &ref->name.schema);
    status = bind_authorize(binder, &ref->name,
                            binder->names_a_target ? binder->target_privileges : NEED_SELECT);
    if (status != STATUS_OK) return status;
    bool is_view = schema.size > 0 && catalog->find_view != NULL && ref->name.table_id == 0 &&
                   bind_temporary(binder, &ref->name) == NULL &&
                   catalog->find_view(catalog, schema, ref->name.object, &view) == STATUS_OK;
    if (is_view && ref->partitions.count > 0) return bind_partitions(binder, ref, NULL);
    if (is_view) return bind_named_view(binder, ref, &view, out);
    status = bind_named_table(binder, &ref->name, ref->alias, out);
    if (status == STATUS_OK && ref->partitions.count > 0)
        status = bind_partitions(binder, ref, *out);
    if (status != STATUS_OK) return status;
    if (!binder->names_a_target) bind_need(binder, *out, NEED_SELECT);
    return bind_hints(binder, &ref->hints, *out);
}

/* Binds a table, or a view with all that it reads, by the definitions of a past moment (H3). */
static enum status bind_named_past(struct binder *binder, const struct ast_table_ref *ref,
                                   struct bound_table **out) {
    const struct bind_input *present = binder->input;
    struct bound_cte *cte;
    if (present->catalog->find_past == NULL || present->defines_view || binder->view_depth > 0)
        return diagnostics_unsupported(binder->diagnostics, "AS OF TIMESTAMP in a definition");
    enum status status = bind_find_cte(binder, &ref->name, &cte);
    if (status != STATUS_OK) return status;
    if (cte != NULL || bind_temporary(binder, &ref->name) != NULL)
        return diagnostics_unsupported(binder->diagnostics,
                                       "AS OF TIMESTAMP for a temporary table or a CTE");
    struct bind_input *past = arena_new(binder->arena, struct bind_input);
    *past = *present;
    status = bind_authorize(binder, &ref->name, NEED_SELECT);
    if (status == STATUS_OK)
        status = present->catalog->find_past(present, ref->as_of, &past->catalog);
    if (status != STATUS_OK) return status;
    const uint8_t had_table_routine = binder->statement->has_table_routine;
    binder->statement->has_table_routine = 0;
    binder->input = past;
    status = bind_named(binder, ref, out);
    binder->input = present;
    /* A stored function runs in the transaction, so it would not read the view's moment. */
    if (status == STATUS_OK && binder->statement->has_table_routine)
        return diagnostics_unsupported(
            binder->diagnostics,
            "AS OF TIMESTAMP for a view whose stored function reads tables; use START TRANSACTION "
            "READ ONLY AS OF TIMESTAMP");
    binder->statement->has_table_routine = had_table_routine;
    return status;
}

/* ---- adding tables to the scope ---- */

static enum status scope_add(struct binder *binder, struct bound_table *table) {
    struct scope *scope = binder->scope;
    uint32_t count = bind_joined_table_count(table);
    for (uint32_t i = 0; i < scope->table_count; i++) {
        const struct bound_table *other = scope->tables[i];
        count += bind_joined_table_count(other);
        bool is_same =
            slice_equal(other->alias, table->alias) && slice_equal(other->schema, table->schema);
        if (!is_same) continue;
        return diagnostics_error(binder->diagnostics, ER_NONUNIQ_TABLE,
                                 bind_text(binder, table->alias));
    }
    if (count > JOIN_TABLES_MAX) {
        return diagnostics_error(binder->diagnostics, ER_TOO_MANY_TABLES, JOIN_TABLES_MAX);
    }
    *BIND_PUSH(binder->arena, &scope->tables, &scope->table_count) = table;
    return STATUS_OK;
}

static enum status bind_ref(struct binder *binder, const struct ast_table_ref *ref,
                            struct bound_from **out);

static enum status bind_table(struct binder *binder, const struct ast_table_ref *ref,
                              struct bound_from **out) {
    struct bound_table *table = NULL;
    uint8_t names_a_target = binder->names_a_target;
    enum status status;
    switch (ref->kind) {
    case AST_TABLE_NAMED:
        status = (ref->as_of != NULL ? bind_named_past : bind_named)(binder, ref, &table);
        break;
    case AST_TABLE_DERIVED: status = bind_derived(binder, ref, &table); break;
    default:
        table = table_new(binder, BOUND_JSON);
        /* The document of JSON_TABLE is only read, so its tables are not targets of the statement.
         */
        binder->names_a_target = 0;
        status = bind_json_table(binder, ref, table);
        binder->names_a_target = names_a_target;
        break;
    }
    if (status == STATUS_OK) status = scope_add(binder, table);
    if (status != STATUS_OK) return status;
    if (ref->label.size > 0) table->label = bind_copy(binder, ref->label);
    bind_qualify_note_table(binder, ref, table);
    *out = table->kind == BOUND_VIEW ? bind_view_from(binder, table) : NULL;
    if (*out != NULL) return STATUS_OK;
    struct bound_from *from = arena_new(binder->arena, struct bound_from);
    from->kind = FROM_TABLE;
    from->table = table;
    *out = from;
    return STATUS_OK;
}

/* ---- joins ---- */

/* The tables of a join as positions in scope.tables: [start, middle) on the left and [middle, end)
 * on the right. */
struct join_span {
    uint32_t start, middle, end;
};

static void mark_nullable(struct scope *scope, uint32_t from, uint32_t to) {
    for (uint32_t i = from; i < to; i++) {
        struct bound_table *table = scope->tables[i];
        table->is_nullable = 1;
        const struct bound_select *view = table->kind == BOUND_VIEW ? table->view->select : NULL;
        for (uint32_t k = 0; view != NULL && k < view->table_count; k++)
            view->tables[k]->is_nullable = 1;
    }
}

/* One side of a join, as a range of scope.tables, and the USING column that was found in it. */
struct side {
    uint32_t from, to;
    struct bound_table *table;
    uint32_t column;
};

static uint32_t side_find(const struct scope *scope, struct side *side, struct slice name) {
    uint32_t count = 0;
    for (uint32_t i = side->from; i < side->to; i++) {
        int32_t column = bound_find_column(scope->tables[i], name);
        if (column < 0 || scope_is_merged_away(scope, scope->tables[i], (uint32_t)column)) continue;
        if (count++ > 0) continue;
        side->table = scope->tables[i];
        side->column = (uint32_t)column;
    }
    return count;
}

static enum status report_using(struct binder *binder, struct slice name, enum mysql_error number) {
    return diagnostics_error(binder->diagnostics, number, bind_text(binder, name), "from clause");
}

/* Adds the condition left.name = right.name, and gives the two columns one name (FROM-2). */
static enum status merge_column(struct binder *binder, const struct join_span *span,
                                struct slice name, const struct ast_table_ref *ref,
                                struct bound_from *from) {
    struct scope *scope = binder->scope;
    struct side left = {.from = span->start, .to = span->middle};
    struct side right = {.from = span->middle, .to = span->end};
    /* Limiting the USING columns bounds the linear search for a column name. */
    if (scope->merged_count == COLUMNS_MAX)
        return diagnostics_error(binder->diagnostics, ER_TOO_MANY_FIELDS);
    enum status status = bind_yield(binder);
    if (status != STATUS_OK) return status;
    uint32_t left_count = side_find(scope, &left, name);
    uint32_t right_count = side_find(scope, &right, name);
    if (left_count == 0 || right_count == 0) return report_using(binder, name, ER_BAD_FIELD_ERROR);
    if (left_count > 1 || right_count > 1) return report_using(binder, name, ER_NON_UNIQ_ERROR);
    struct expr *equal;
    struct expr *a = bind_column_of(binder, left.table, left.column);
    struct expr *b = bind_column_of(binder, right.table, right.column);
    bind_need_read(binder, left.table, left.column, a);
    bind_need_read(binder, right.table, right.column, b);
    status = bind_compare(binder, PROGRAM_EQ, a, b, &equal);
    if (status != STATUS_OK) return status;
    *BIND_PUSH(binder->arena, &from->conditions, &from->condition_count) = equal;
    bool is_right = ref->join == AST_JOIN_RIGHT;
    struct merged_column *merged = BIND_PUSH(binder->arena, &scope->merged, &scope->merged_count);
    *merged = (struct merged_column){.name = bind_copy(binder, name),
                                     .left = is_right ? right.table : left.table,
                                     .right = is_right ? left.table : right.table,
                                     .left_column = is_right ? right.column : left.column,
                                     .right_column = is_right ? left.column : right.column};
    return STATUS_OK;
}

/* Joins on all column names that both sides of a NATURAL join have, in the left side's order. */
static enum status merge_natural(struct binder *binder, const struct join_span *span,
                                 const struct ast_table_ref *ref, struct bound_from *from) {
    struct scope *scope = binder->scope;
    uint32_t merged_before = scope->merged_count;
    for (uint32_t i = span->start; i < span->middle; i++) {
        struct bound_table *table = scope->tables[i];
        for (uint32_t c = 0; c < table->column_count; c++) {
            struct slice name = bound_column_name(table, c);
            if (!bound_column_is_visible(table, c)) continue;
            struct side right = {.from = span->middle, .to = span->end};
            bool is_done = false;
            bind_count(binder, scope->merged_count + scope->table_count);
            for (uint32_t m = merged_before; m < scope->merged_count; m++) {
                is_done = is_done || slice_equal_nocase(scope->merged[m].name, name);
            }
            if (is_done || scope_is_merged_away(scope, table, c)) continue;
            const uint32_t count = side_find(scope, &right, name);
            if (count == 0 || (count == 1 && !bound_column_is_visible(right.table, right.column)))
                continue;
            enum status status = merge_column(binder, span, name, ref, from);
            if (status != STATUS_OK) return status;
        }
    }
    return STATUS_OK;
}

/* Binds ON with only the tables of its own join in scope. Outer blocks stay visible. */
static enum status bind_on(struct binder *binder, const struct join_span *span,
                           const struct ast_expr *on, struct bound_from *from) {
    struct scope *scope = binder->scope, whole = *scope;
    uint8_t names_a_target = binder->names_a_target;
    binder->names_a_target = 0; /* A condition reads its columns, so it needs SELECT. */
    scope->tables += span->start;
    scope->table_count = span->end - span->start;
    scope->clause = CLAUSE_ON;
    enum status status = bind_condition(binder, on, &from->conditions, &from->condition_count);
    scope->tables = whole.tables;
    scope->table_count = whole.table_count;
    scope->clause = whole.clause;
    binder->names_a_target = names_a_target;
    return status;
}

static enum status bind_join_condition(struct binder *binder, const struct ast_table_ref *ref,
                                       const struct join_span *span, struct bound_from *from) {
    if (ref->is_natural) return merge_natural(binder, span, ref, from);
    for (uint32_t i = 0; i < ref->using_columns.count; i++) {
        enum status status = merge_column(binder, span, ref->using_columns.items[i], ref, from);
        if (status != STATUS_OK) return status;
    }
    return ref->on != NULL ? bind_on(binder, span, ref->on, from) : STATUS_OK;
}

static bool reads_table(const struct expr *expr, const struct bound_table *table) {
    if (expr->kind == EXPR_COLUMN && expr->table == table) return true;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if (reads_table(expr->args[i], table)) return true;
    }
    return false;
}

/* Returns a column of `other` that a LATERAL table reads, or NULL. */
static const struct bound_column *lateral_input(const struct bound_table *table,
                                                const struct bound_table *other) {
    for (uint32_t i = 0; table->is_lateral && i < table->query->outer_slot_count; i++) {
        for (uint32_t c = 0; c < other->column_count; c++) {
            const struct bound_column *column = other->columns[c];
            if (column != NULL && column->slot == table->query->outer_slots[i]) return column;
        }
    }
    return NULL;
}

/* Refuses a LATERAL table or JSON_TABLE on the right of a RIGHT JOIN that reads the left side. The
 * right side is the outer input, so it cannot depend on the inner one. */
static enum status check_right_join(struct binder *binder, const struct join_span *span) {
    struct bound_table *const *tables = binder->scope->tables;
    for (uint32_t i = span->middle; i < span->end; i++) {
        for (uint32_t k = span->start; k < span->middle; k++) {
            if (tables[i]->kind != BOUND_JSON) {
                const struct bound_column *input = lateral_input(tables[i], tables[k]);
                if (input == NULL) continue;
                return report_using(binder, input->name.column, ER_BAD_FIELD_ERROR);
            }
            if (!reads_table(tables[i]->document, tables[k])) continue;
            return diagnostics_error(binder->diagnostics, ER_TF_FORBIDDEN_JOIN_TYPE,
                                     bind_text(binder, tables[i]->alias));
        }
    }
    return STATUS_OK;
}

/* Binds the null-extended side of an outer join. A view that is merged on that side adds its
 * conditions to the block's WHERE, where they would discard the null-extended rows. This function
 * therefore moves them into the join's ON (BIND-VIEW-3). The block's own WHERE is not bound yet. */
static enum status bind_inner_side(struct binder *binder, const struct ast_table_ref *ref,
                                   struct bound_from *join, struct bound_from **out) {
    struct scope *scope = binder->scope;
    struct bound_select *select = scope->select;
    uint32_t where_count = select->where_count;
    enum scope_views views = scope->views;
    if (views == VIEWS_ARE_MERGED) scope->views = VIEWS_ARE_INSIDE_OUTER_JOIN;
    enum status status = bind_ref(binder, ref, out);
    scope->views = views;
    for (uint32_t i = where_count; i < select->where_count; i++)
        *BIND_PUSH(binder->arena, &join->conditions, &join->condition_count) = select->where[i];
    select->where_count = where_count;
    return status;
}

static enum status bind_join(struct binder *binder, const struct ast_table_ref *ref,
                             struct bound_from **out) {
    struct scope *scope = binder->scope;
    struct bound_from *from = arena_new(binder->arena, struct bound_from);
    struct join_span span = {.start = scope->table_count};
    from->kind = FROM_JOIN;
    bool is_straight =
        ref->join == AST_JOIN_STRAIGHT ||
        (scope->select != NULL && (scope->select->options & AST_SELECT_STRAIGHT_JOIN) != 0);
    from->join = is_straight ? BOUND_STRAIGHT : BOUND_INNER;
    enum status status = ref->join == AST_JOIN_RIGHT
                             ? bind_inner_side(binder, ref->left, from, &from->left)
                             : bind_ref(binder, ref->left, &from->left);
    span.middle = scope->table_count;
    if (status == STATUS_OK)
        status = ref->join == AST_JOIN_LEFT
                     ? bind_inner_side(binder, ref->right, from, &from->right)
                     : bind_ref(binder, ref->right, &from->right);
    if (status != STATUS_OK) return status;
    span.end = scope->table_count;
    if (ref->join == AST_JOIN_RIGHT) status = check_right_join(binder, &span);
    if (status != STATUS_OK) return status;
    from->merged_start = scope->merged_count;
    status = bind_join_condition(binder, ref, &span, from);
    from->merged_count = scope->merged_count - from->merged_start;
    bind_qualify_join(binder, ref, from);
    if (ref->join == AST_JOIN_LEFT) mark_nullable(scope, span.middle, span.end);
    if (ref->join == AST_JOIN_RIGHT) mark_nullable(scope, span.start, span.middle);
    if (ref->join == AST_JOIN_LEFT || ref->join == AST_JOIN_RIGHT) from->join = BOUND_LEFT;
    if (ref->join == AST_JOIN_RIGHT) { /* Swap the sides to make a LEFT JOIN (FROM-1). */
        from->is_swapped = 1;
        struct bound_from *left = from->left;
        from->left = from->right;
        from->right = left;
    }
    *out = from;
    return status;
}

static enum status bind_ref(struct binder *binder, const struct ast_table_ref *ref,
                            struct bound_from **out) {
    if (ref->kind == AST_TABLE_JOIN) return bind_join(binder, ref, out);
    return bind_table(binder, ref, out);
}

enum status bind_from(struct binder *binder, const struct ast_table_refs *refs,
                      struct bound_from **out) {
    *out = NULL;
    for (uint32_t i = 0; i < refs->count; i++) {
        struct bound_from *next;
        enum status status = bind_ref(binder, refs->items[i], &next);
        if (status != STATUS_OK) return status;
        if (*out == NULL) {
            *out = next;
            continue;
        }
        struct bound_from *join = arena_new(binder->arena, struct bound_from);
        join->kind = FROM_JOIN;
        join->join = BOUND_INNER;
        join->left = *out;
        join->right = next;
        *out = join;
    }
    return STATUS_OK;
}
