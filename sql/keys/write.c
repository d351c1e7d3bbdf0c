/* write.c: runs the writes of a key batch as SQL statements with cached plans.
 *
 * Writes have all the semantics of SQL, because they are SQL (KEY-BATCH-3). The statement's text
 * depends only on the target and on the number of rows, so it is its own key in the plan cache, and
 * is not parsed again.
 *
 *   (KEYS-WRITE-1) Consecutive inserts, upserts or deletes of one target share a statement. If that
 *       fails, it has been undone, and each of them runs alone to find its own outcome.
 *   (KEYS-WRITE-2) Writes share no statement if the table references itself, because foreign keys
 *       are checked after a whole statement, which would hide the order of the rows.
 *   (KEYS-WRITE-3) ON DUPLICATE KEY UPDATE would change the row of another key if a second unique
 *       index has a conflict, and it needs a value for each column without a default even if the
 *       row exists. In these cases an upsert is an UPDATE, and an INSERT if that matches no row.
 *       The UPDATE locks the missing key, so no other transaction can insert it in between.
 */
#include "sql/keys/private.h"

#include "sql/common/quote.h"

/* Each number of rows has a plan of its own, so these limits also bound the number of plans. */
#define STATEMENT_ROWS_MAX   128
#define STATEMENT_VALUES_MAX 2048

struct write_step {
    struct key_run *run;
    struct session *session;
    struct arena *arena;
    const struct key_target *given;
    /* It is valid only until the first statement, which may renew the session's dictionary. */
    struct resolved_target target;
    struct key_span span;
    uint32_t column_count; /* The number of columns that each operation sets. */
    /* For each operation, the values of its key followed by those of its columns. */
    struct value *values;
};

/* ---- the text of statements ---- */

static void put_key_names(const struct write_step *step, struct buffer *text) {
    for (uint32_t part = 0; part < step->given->key_count; part++) {
        if (part > 0) buffer_append_text(text, ",");
        quote_name(text, key_part_column(step->target.table, part)->name);
    }
}

/* Appends "(?,?),(?,?)" for one row of `width` values per operation. */
static void put_rows(const struct write_step *step, uint32_t width, struct buffer *text) {
    for (uint32_t row = 0; row < step->span.count; row++)
        for (uint32_t i = 0; i < width; i++) {
            if (i > 0 || row > 0) buffer_append_byte(text, ',');
            if (i == 0) buffer_append_byte(text, '(');
            buffer_append_byte(text, '?');
            if (i + 1 == width) buffer_append_byte(text, ')');
        }
}

static void put_key_condition(const struct write_step *step, struct buffer *text) {
    for (uint32_t part = 0; part < step->given->key_count; part++) {
        buffer_append_text(text, part == 0 ? " WHERE " : " AND ");
        quote_name(text, key_part_column(step->target.table, part)->name);
        buffer_append_text(text, "=?");
    }
}

/* Appends the assignments of the columns. Each takes a parameter if `alias` is NULL, and otherwise
 * the column of that row. Without columns, the statement assigns a key column to itself. */
static void put_assignments(const struct write_step *step, const char *alias, struct buffer *text) {
    for (uint32_t i = 0; i < MAX(step->column_count, 1u); i++) {
        struct slice name = step->column_count > 0 ? step->given->columns[i]
                                                   : key_part_column(step->target.table, 0)->name;
        if (i > 0) buffer_append_text(text, ",");
        quote_name(text, name);
        buffer_append_text(text, "=");
        if (alias != NULL) buffer_append_text(text, alias);
        if (alias != NULL) buffer_append_text(text, ".");
        if (alias == NULL && step->column_count > 0)
            buffer_append_text(text, "?");
        else
            quote_name(text, name);
    }
}

static struct buffer text_open(const struct write_step *step, const char *verb) {
    struct buffer text = buffer_of(step->arena);
    buffer_reserve(&text, 256);
    buffer_append_text(&text, verb);
    key_print_table(&text, step->given);
    return text;
}

static struct query query_of(const struct write_step *step, const struct buffer *text,
                             const struct value *values, uint32_t count) {
    return (struct query){.text = buffer_slice(text),
                          .key = buffer_slice(text),
                          .parse_mode = step->session->settings->parse_mode,
                          .parameters = values,
                          .parameter_count = count};
}

static struct query insert_query(const struct write_step *step, enum key_operation_kind kind) {
    const uint32_t width = step->given->key_count + step->column_count;
    struct buffer text = text_open(step, "INSERT ");
    buffer_append_text(&text, "(");
    put_key_names(step, &text);
    for (uint32_t i = 0; i < step->column_count; i++) {
        buffer_append_text(&text, ",");
        quote_name(&text, step->given->columns[i]);
    }
    buffer_append_text(&text, ") VALUES ");
    put_rows(step, width, &text);
    if (kind == KEY_UPSERT) {
        const char *alias = slice_equal(step->given->table, SLICE_LITERAL("n")) ? "m" : "n";
        buffer_append_text(&text, " AS ");
        buffer_append_text(&text, alias);
        buffer_append_text(&text, " ON DUPLICATE KEY UPDATE ");
        put_assignments(step, alias, &text);
    }
    struct query query = query_of(step, &text, step->values, step->span.count * width);
    query.only_stores_parameters = query.ignores_row_counts = 1;
    return query;
}

static struct query update_query(const struct write_step *step) {
    const uint32_t key_count = step->given->key_count, width = key_count + step->column_count;
    struct buffer text = text_open(step, "UPDATE ");
    buffer_append_text(&text, " SET ");
    put_assignments(step, NULL, &text);
    put_key_condition(step, &text);
    struct value *values = arena_array(step->arena, struct value, width);
    for (uint32_t i = 0; i < width; i++) values[i] = step->values[(key_count + i) % width];
    return query_of(step, &text, values, width);
}

static struct query delete_query(const struct write_step *step) {
    struct buffer text = text_open(step, "DELETE FROM ");
    if (step->span.count == 1) {
        put_key_condition(step, &text);
    } else {
        buffer_append_text(&text, " WHERE (");
        put_key_names(step, &text);
        buffer_append_text(&text, ") IN (");
        put_rows(step, step->given->key_count, &text);
        buffer_append_text(&text, ")");
    }
    return query_of(step, &text, step->values, step->span.count * step->given->key_count);
}

/* ---- the operations of a step ---- */

static bool references_itself(const struct table *table) {
    for (uint32_t i = 0; i < table->child_key_count; i++)
        if (table->child_keys[i].table_id == table->definition->id) return true;
    return false;
}

/* Returns whether an upsert can be an INSERT .. ON DUPLICATE KEY UPDATE (KEYS-WRITE-3). */
static bool upserts_by_insert(const struct write_step *step) {
    const struct table_definition *table = step->target.table->definition;
    for (uint32_t i = 1; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_UNIQUE) return false;
    bool *is_given = arena_array(step->arena, bool, table->column_count);
    for (uint32_t part = 0; part < step->given->key_count; part++)
        is_given[table_primary(table)->parts[part].column] = true;
    for (uint32_t i = 0; i < step->column_count; i++) {
        int32_t column = table_find_column(table, step->given->columns[i]);
        if (column >= 0) is_given[column] = true;
    }
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if (is_given[i] || (column->options & COLUMN_GENERATED) != 0) continue;
        bool is_required = column->default_kind == DEFAULT_NONE &&
                           !column_type_is_nullable(&column->type) &&
                           (column->options & COLUMN_AUTO_INCREMENT) == 0;
        /* A CHECK constraint would see the proposed row, in which this column has its default. */
        if (is_required || table->check_count > 0) return false;
    }
    return true;
}

/* Converts the operation's key into parameters that do not refer to the dictionary. */
static enum status key_parameters(const struct write_step *step,
                                  const struct key_operation *operation, struct value *key_out) {
    enum status status = key_convert(step->session, &step->target, operation->key, key_out);
    for (uint32_t part = 0; part < step->given->key_count && status == STATUS_OK; part++) {
        struct value *value = &key_out[part];
        *value = key_parameter(step->session, value);
        if (value->kind != VALUE_ENUM && value->kind != VALUE_SET) continue;
        *value = value_named(value, &key_part_column(step->target.table, part)->type, step->arena);
        *value = value_copy(value, step->arena);
    }
    return status;
}

/* SQL takes local times. When the clocks go back, two instants have the same local time, and a
 * statement would write only one of them. */
static enum status check_instants(struct session *session, const struct value *values,
                                  uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (values[i].kind != VALUE_TIMESTAMP) continue;
        const struct value local = key_parameter(session, &values[i]);
        struct value back;
        if (timezone_to_timestamp(session->settings->zone, &local, &back) != STATUS_OK ||
            back.i != values[i].i)
            return diagnostics_error_text(
                session->frame->diagnostics, ER_TRUNCATED_WRONG_VALUE,
                "A TIMESTAMP lies in an hour that the time zone repeats, so it cannot be written; "
                "set the global time_zone to a fixed offset");
    }
    return STATUS_OK;
}

/* Returns whether an earlier operation of the step has the key of the one at `at`. */
static bool is_repeated(const struct write_step *step, uint32_t at) {
    const uint32_t count = step->given->key_count;
    const struct value *key = &step->values[at * count];
    for (uint32_t earlier = 0; earlier < at; earlier++) {
        const struct value *other = &step->values[earlier * count];
        uint32_t part = 0;
        while (part < count &&
               value_compare_total(&key[part], &other[part],
                                   key_part_column(step->target.table, part)->type.collation) == 0)
            part++;
        if (part == count) return true;
    }
    return false;
}

/* Converts the values of step->span. The span ends before a later operation with a bad key, and
 * before a second delete of a key, which finds no row. */
static enum status collect_values(struct write_step *step) {
    const struct table_definition *table = step->target.table->definition;
    const uint32_t key_count = step->given->key_count, width = key_count + step->column_count;
    step->values = arena_array(step->arena, struct value, (size_t)step->span.count * width);
    for (uint32_t at = 0; at < step->span.count; at++) {
        const struct key_operation *operation = &step->span.items[at];
        enum status status = key_parameters(step, operation, &step->values[at * width]);
        if (status == STATUS_OK) status = check_instants(step->session, operation->key, key_count);
        if (status == STATUS_OK)
            status = check_instants(step->session, operation->values, step->column_count);
        if (status != STATUS_OK && at == 0) return status;
        if (status != STATUS_OK || (operation->kind == KEY_DELETE && is_repeated(step, at)))
            step->span.count = at;
    }
    diagnostics_clear(step->session->frame->diagnostics);
    for (uint32_t i = 0; i < step->column_count; i++) {
        int32_t column = table_find_column(table, step->given->columns[i]);
        /* The statement reports an unknown column, because that depends on the privileges. */
        for (uint32_t at = 0; at < step->span.count && column >= 0; at++) {
            const struct value *given = &step->span.items[at].values[i];
            step->values[at * width + key_count + i] =
                given->kind == VALUE_TIMESTAMP
                    ? key_parameter(step->session, given)
                    : key_given_value(given, &table->columns[column].type);
        }
    }
    return STATUS_OK;
}

/* Shortens step->span to the operations that can share a statement (KEYS-WRITE-1, KEYS-WRITE-2). */
static void choose_span(struct write_step *step, uint32_t count_max) {
    const struct key_operation *first = step->span.items;
    const uint32_t width = step->given->key_count + step->column_count;
    count_max = MIN(count_max, MIN(step->span.count, STATEMENT_VALUES_MAX / width));
    if (first->kind == KEY_UPDATE || references_itself(step->target.table)) count_max = 1;
    uint32_t count = 1;
    while (count < count_max && first[count].kind == first->kind &&
           key_targets_equal(first[count].target, first->target))
        count++;
    step->span.count = count;
}

/* ---- statements ----
 *
 * These functions return the status of their last statement, whose error is in the diagnostics, or
 * that of a failed batch. */

static uint64_t affected_rows(const struct write_step *step) {
    return step->session->frame->answer->affected_rows;
}

static enum status run_only(struct write_step *step, const struct query *query) {
    enum status status = key_begin_only_statement(step->run, step->span);
    return status == STATUS_OK ? query_run(step->session, query) : status;
}

static enum status run_insert(struct write_step *step) {
    const struct query query = insert_query(step, step->span.items->kind);
    enum status status = run_only(step, &query);
    for (uint32_t i = 0; i < step->span.count; i++) step->span.items[i].row_count = 1;
    return status;
}

/* No row of a ring has the number 0. An UPDATE would lock that key in shared mode, and two upserts
 * would then deadlock at their inserts (DML-RING-2). */
static bool appends_to_ring(const struct write_step *step) {
    return table_has_rings(step->target.table->definition) &&
           step->values[step->given->key_count - 1].u == 0;
}

static enum status run_update_or_insert(struct write_step *step) { /* KEYS-WRITE-3 */
    const struct query update = update_query(step), insert = insert_query(step, KEY_INSERT);
    step->span.items->row_count = 1;
    if (appends_to_ring(step)) return run_only(step, &insert);
    enum status status = key_need_transaction(step->run);
    if (status == STATUS_OK) status = query_run(step->session, &update);
    if (status == STATUS_OK && affected_rows(step) == 0) status = query_run(step->session, &insert);
    return status;
}

static enum status run_one(struct write_step *step, const struct query *query) {
    enum status status = run_only(step, query);
    step->span.items->row_count = affected_rows(step);
    return status;
}

/* Deletes rows. A DELETE returns no columns, and does not tell which of its keys had rows, so they
 * are locked and read first. Returns END if that has failed for a key, and the deletes must run
 * alone. */
static enum status run_deletes(struct write_step *step) {
    const struct query query = delete_query(step);
    const uint32_t count = step->span.count;
    struct key_target target = *step->given;
    if (!target.returns_deleted) {
        target.columns = &target.table;
        target.column_count = 0;
    }
    struct key_operation *reads = arena_array(step->arena, struct key_operation, count);
    for (uint32_t i = 0; i < count; i++)
        reads[i] = (struct key_operation){
            .kind = KEY_READ_FOR_UPDATE, .target = &target, .key = step->span.items[i].key};
    for (uint32_t at = 0, read_count; at < count; at += read_count) {
        enum status status =
            key_read(step->run, (struct key_span){reads + at, count - at}, &read_count);
        if (status != STATUS_OK && reads[at].error == NULL) return status;
        if (reads[at].error == NULL) continue;
        step->run->batch->error = NULL;
        return count > 1 ? STATUS_END : key_set_error(step->run, step->span.items, reads->error);
    }
    for (uint32_t i = 0; i < count; i++) {
        step->span.items[i].row_count = reads[i].row_count;
        if (!target.returns_deleted) continue;
        step->span.items[i].columns = reads[i].columns;
        step->span.items[i].rows = reads[i].rows;
    }
    return query_run(step->session, &query);
}

static enum status run_statements(struct write_step *step, uint32_t count_max) {
    const enum key_operation_kind kind = step->span.items->kind;
    const bool updates_first = kind == KEY_UPSERT && !upserts_by_insert(step);
    choose_span(step, updates_first ? 1 : count_max);
    enum status status = collect_values(step);
    if (status != STATUS_OK) {
        step->span.count = 1;
        return status;
    }
    if (updates_first) return run_update_or_insert(step);
    if (kind == KEY_INSERT || kind == KEY_UPSERT) return run_insert(step);
    if (kind == KEY_DELETE && (step->span.count > 1 || step->given->returns_deleted))
        return run_deletes(step);
    const struct query query = kind == KEY_UPDATE ? update_query(step) : delete_query(step);
    return run_one(step, &query);
}

/* Runs up to `count_max` operations. Returns END if they must each run alone instead. */
static enum status run_step(struct key_run *run, struct key_span rest, uint32_t count_max,
                            uint32_t *count_out) {
    struct session *session = run->session;
    struct key_target given = *rest.items->target;
    given.allows_prefix = false;
    bool sets_columns = rest.items->kind != KEY_DELETE && given.columns != NULL;
    key_step_begin(run);
    struct write_step step = {.run = run,
                              .session = session,
                              .arena = session->frame->arena,
                              .given = &given,
                              .span = rest,
                              .column_count = sets_columns ? given.column_count : 0};
    enum status status = step.column_count > TABLE_COLUMN_COUNT_MAX
                             ? diagnostics_error(session->frame->diagnostics, ER_TOO_MANY_FIELDS)
                             : key_resolve_target(session, &given, &step.target);
    if (status == STATUS_OK)
        status = run_statements(&step, count_max);
    else
        step.span.count = 1;
    *count_out = step.span.count;
    if (status != STATUS_OK && status != STATUS_END) {
        status = key_take_error(run, status);
        if (status == STATUS_OK)
            status = *count_out > 1 ? STATUS_END : key_set_error(run, rest.items, run->error);
    }
    frame_pop(session);
    return status;
}

enum status key_write(struct key_run *run, struct key_span rest, uint32_t *count_out) {
    enum status status = run_step(run, rest, STATEMENT_ROWS_MAX, count_out);
    if (status != STATUS_END) return status;
    status = STATUS_OK;
    for (uint32_t i = 0, one; i < *count_out && status == STATUS_OK; i++) /* KEYS-WRITE-1 */
        status = run_step(run, (struct key_span){rest.items + i, 1}, 1, &one);
    return status;
}
