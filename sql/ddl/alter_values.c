/* alter_values.c: decides which values a rebuild copies, and which it computes.
 *
 * The result of an expression can depend on the session, for example on its time zone or its
 * sql_mode. The session of an ALTER TABLE is not the one that wrote the rows, so evaluating an
 * expression again could change a value that the statement does not mention.
 *
 *   (ALTER-VALUES-1) A rebuild copies the value of a generated column, unless the statement changes
 *       the column's expression, its type, or one of its inputs. A VIRTUAL column has a value to
 *       keep only if a key has it.
 *   (ALTER-VALUES-2) A change that MySQL makes in place does not test the rows against the existing
 *       CHECK constraints, or against the types of VIRTUAL columns that no key has.
 */
#include "sql/common/sql_mode.h"
#include "sql/ddl/alter.h"
#include "sql/parse/parse.h"

static bool takes_default(const struct ast_expr *expr, struct slice column) {
    if (expr->kind == AST_EXPR_DEFAULT_OF)
        return slice_equal_nocase(expr->args[0]->column.column, column);
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (takes_default(expr->args[i], column)) return true;
    return false;
}

bool alter_changes_read_default(const struct ddl_alter *alter, uint32_t place) {
    if (alter->sources[place] < 0) return false;
    const struct column_definition *column = &alter->table.columns[place],
                                   *was = &alter->old->columns[alter->sources[place]];
    if (was->default_kind == column->default_kind &&
        was->default_value.kind == column->default_value.kind &&
        value_compare_total(&was->default_value, &column->default_value, COLLATION_BINARY) == 0)
        return false;
    for (uint32_t i = 0; i < alter->old->column_count; i++) {
        const struct parse_input input = {.text = alter->old->columns[i].default_text};
        struct parse_result parsed;
        if ((alter->old->columns[i].options & COLUMN_GENERATED) == 0) continue;
        const struct arena_mark mark = arena_mark(alter->table.arena);
        const bool is_read = parse_expression(alter->table.arena, &input, &parsed) == STATUS_OK &&
                             takes_default(parsed.expr, was->name);
        arena_release(alter->table.arena, &mark);
        if (is_read) return true;
        waiter_count(alter->table.session->waiter, input.text.size);
    }
    return false;
}

/* Returns whether the type `to` holds each value of the old column unchanged, apart from its
 * character set. */
static bool keeps_values(const struct ddl_alter *alter, uint32_t source, struct column_type to) {
    const struct column_type *from = &alter->old->columns[source].type;
    const bool is_strict = (alter->table.session->settings->eval_mode & EVAL_STRICT) != 0;
    /* Only strict mode refuses a NULL, instead of replacing it. */
    if (column_type_is_nullable(from) && !column_type_is_nullable(&to) && !is_strict) return false;
    if (((from->flags ^ to.flags) & (COLUMN_UNSIGNED | COLUMN_ZEROFILL)) != 0) return false;
    if ((to.flags & COLUMN_ZEROFILL) != 0 && from->length != to.length) return false;
    if (column_kind_is_integer(from->kind) && column_kind_is_integer(to.kind))
        return from->kind <= to.kind;
    if (column_kind_is_text(from->kind) && column_kind_is_text(to.kind) &&
        column_kind_is_blob(from->kind))
        return from->kind <= to.kind;
    if (column_kind_is_text(from->kind) && from->kind == to.kind) return from->length <= to.length;
    to.collation = from->collation;
    return alter_innodb_keeps_type(alter->old, source, &to);
}

/* Returns whether the type `to` holds results that the old generated column may have cut off. As in
 * MySQL, a VARCHAR that grows in place does not count. A hidden column has the type of its
 * expression, so it cuts off nothing. */
static bool holds_more(const struct ddl_alter *alter, uint32_t source, struct column_type to) {
    const struct column_definition *was = &alter->old->columns[source];
    if (was->options & COLUMN_HIDDEN) return false;
    const uint8_t charset = collation_charset(was->type.collation)->id;
    if (charset == CHARSET_UTF8MB4 || charset == collation_charset(to.collation)->id)
        to.collation = was->type.collation;
    return !alter_innodb_keeps_type(alter->old, source, &to);
}

/* Returns whether `column` has the values of the old column `source`. `changed` marks the declared
 * columns that expressions would now read differently. */
static bool is_unchanged(const struct ddl_alter *alter, const struct column_definition *column,
                         uint32_t source, const uint8_t *changed) {
    const struct column_definition *was = &alter->old->columns[source];
    if (!keeps_values(alter, source, column->type)) return false;
    if ((column->options & COLUMN_GENERATED) == 0) return true;
    return (was->options & COLUMN_GENERATED) != 0 && !holds_more(alter, source, column->type) &&
           slice_equal(was->default_text, column->default_text) &&
           ddl_text_find_column(&alter->table, column->default_text, changed) < 0;
}

/* Returns whether an expression that names the column gets the same values as before. */
static bool reads_alike(const struct ddl_alter *alter, uint32_t place, const uint8_t *changed) {
    const struct column_definition *column = &alter->table.columns[place];
    const int32_t source = alter->sources[place];
    if (source < 0 || alter_changes_read_default(alter, place)) return false;
    const struct column_definition *was = &alter->old->columns[source];
    return slice_equal_nocase(was->name, column->name) &&
           was->type.collation == column->type.collation &&
           is_unchanged(alter, column, (uint32_t)source, changed);
}

/* Marks the declared columns that expressions would now read differently. Ordinary columns come
 * first, because a generated column may read later ones. */
static const uint8_t *changed_columns(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    uint8_t *changed = arena_alloc_zeroed(table->arena, table->column_count);
    for (int is_generated = 0; is_generated <= 1; is_generated++)
        for (uint32_t i = 0; i < table->column_count; i++)
            if (((table->columns[i].options & COLUMN_GENERATED) != 0) == is_generated)
                changed[i] = !reads_alike(alter, i, changed);
    return changed;
}

/* Returns the hidden column of `old` that has the same expression as `column`, or -1. */
static int32_t hidden_source(const struct table_definition *old,
                             const struct column_definition *column) {
    /* A blob is the key list of a FULLTEXT or multi-valued index. It depends on the definition of
     * that index, and not only on the expression. */
    if (column_kind_is_blob(column->type.kind)) return -1;
    for (uint32_t i = table_visible_column_count(old); i < old->column_count; i++)
        if (slice_equal(old->columns[i].default_text, column->default_text)) return (int32_t)i;
    return -1;
}

const int32_t *alter_copied_sources(const struct ddl_alter *alter,
                                    const struct table_definition *definition) {
    int32_t *sources = arena_array(alter->table.arena, int32_t, definition->column_count);
    const uint8_t *changed = changed_columns(alter);
    for (uint32_t i = 0; i < definition->column_count; i++) {
        const struct column_definition *column = &definition->columns[i];
        const bool is_declared = i < alter->table.column_count;
        if ((column->options & COLUMN_GENERATED) == 0) {
            sources[i] = is_declared ? alter->sources[i] : table_row_id_column(alter->old);
            continue;
        }
        const int32_t source = is_declared ? alter->sources[i] : hidden_source(alter->old, column);
        bool is_copied = source >= 0 && !alter->table.recomputes &&
                         !table_column_is_unkeyed_virtual(alter->old, (uint32_t)source) &&
                         is_unchanged(alter, column, (uint32_t)source, changed);
        sources[i] = is_copied ? source : -1; /* ALTER-VALUES-1 */
    }
    return sources;
}

bool alter_trusts_rows(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    if (alter->is_replayed || table->session->frame->repeats_mysql)
        return alter->is_in_place_in_mysql; /* ALTER-REPLAY-1 */
    const uint8_t *changed = changed_columns(alter);
    for (uint32_t i = 0; i < table->check_count; i++)
        if (ddl_text_find_column(table, table->checks[i].text, changed) >= 0) return false;
    return alter->is_in_place_in_mysql;
}

bool alter_keeps_zero(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    const int32_t old_counter = table_auto_increment_column(alter->old);
    for (uint32_t i = 0; old_counter >= 0 && i < table->column_count; i++)
        if ((table->columns[i].options & COLUMN_AUTO_INCREMENT) != 0 &&
            alter->sources[i] == old_counter)
            return true;
    return (table->session->settings->sql_mode & SQL_MODE_NO_AUTO_VALUE_ON_ZERO) != 0;
}
