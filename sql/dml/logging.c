/* logging.c: the work that the binlog adds to the writes of a table with expressions.
 *
 * Shards and stream nodes evaluate no SQL, so the writer supplies all that depends on a generated
 * column or a CHECK constraint.
 *
 *   (LOGGING-1) A row that is older than a VIRTUAL column has no value for it. The writer computes
 *       one for the before-image (S3a). If the expression fails, the column keeps its absent value.
 *   (LOGGING-2) A transaction has one session state, that of its first write to such a table. It
 *       gets a time zone only if an expression may need one, because a replica stops at the name of
 *       a zone that it does not know (S4b).
 *   (LOGGING-3) A MySQL replica evaluates all expressions of a changed row under that state. The
 *       statement warns if the replica could get other values in this way, or none.
 */
#include "base/planted.h"
#include "base/text.h"
#include "binlog/format/session_state.h"
#include "cluster/transaction.h"
#include "row/format/stub.h"
#include "sql/common/sql_mode.h"
#include "sql/dml/dml.h"
#include "sql/dml/recompute.h"

/* The modes that change the value of an expression, and not only its warnings. */
#define VALUE_MODES                                                                                \
    (SQL_MODE_NO_UNSIGNED_SUBTRACTION | SQL_MODE_ALLOW_INVALID_DATES |                             \
     SQL_MODE_TIME_TRUNCATE_FRACTIONAL)
#define AES_128_KEY_BYTES 16

struct dml_logging {
    struct row_restater restater;
    struct execution *execution;
    const struct table *table;
    bool is_partly_recorded;
    bool checks_rows; /* LOGGING-3 depends on the rows, and the statement has not warned yet. */
    /* The table's expressions, which a DELETE or a cascade does not have in its plan. They are
     * bound for the first old row. That may happen in the middle of a write, which afterwards frees
     * all that was allocated in the statement's arena, so they have an arena of their own. */
    struct row_evaluator evaluator;
};

/* ---- the settings that expressions read ---- */

/* Searches the stored texts of the expressions, which saves each statement their parsing. A match
 * inside a name or a literal costs at most a needless check or warning. */
static bool table_mentions(const struct table_definition *table, const char *word) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if ((table->columns[i].options & COLUMN_GENERATED) != 0 &&
            text_mentions(table->columns[i].default_text, word))
            return true;
    for (uint32_t i = 0; i < table->check_count; i++)
        if (text_mentions(table->checks[i].text, word)) return true;
    return false;
}

bool dml_reads_zone(const struct table_definition *table, struct arena *arena) {
    enum { SEARCHES_MAX = 8 };
    for (uint32_t i = 0, search_count = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        /* A string with an offset is converted to the session's zone. */
        if ((column->options & COLUMN_GENERATED) != 0 && column_kind_is_temporal(column->type.kind))
            return true;
        if (column->type.kind != COLUMN_TIMESTAMP) continue;
        const char *name = arena_text(arena, column->name);
        if (++search_count > SEARCHES_MAX || strchr(name, '`') != NULL ||
            table_mentions(table, name))
            return true;
    }
    return table_mentions(table, "unix") || table_mentions(table, " as date");
}

static bool reads_locale(const struct table_definition *table) {
    return table_mentions(table, "name(") || table_mentions(table, "date_format(") ||
           table_mentions(table, "from_unixtime(");
}

/* Returns the name of a setting that the expressions read and that no event has, or NULL. */
static const char *unlogged_setting(const struct table_definition *table,
                                    const struct eval_context *eval) {
    if (eval->division_scale_increment != DECIMAL_DIV_INCREMENT && table_mentions(table, "/"))
        return "div_precision_increment";
    if (eval->week_format != 0 && table_mentions(table, "week")) return "default_week_format";
    const bool is_usual = eval->cipher_mode == 0 && eval->cipher_key_bytes == AES_128_KEY_BYTES;
    return !is_usual && table_mentions(table, "aes_") ? "block_encryption_mode" : NULL;
}

static void warn(struct dml_logging *logging, const char *reason) {
    struct eval_context *eval = logging->execution->eval;
    logging->checks_rows = false;
    diagnostics_warn_text(eval->diagnostics, ER_BINLOG_UNSAFE_STATEMENT,
                          "The binlog has the rows of '%s', but a MySQL replica cannot evaluate "
                          "their expressions alike, because of %s",
                          arena_text(eval->arena, logging->table->definition->name), reason);
}

/* LOGGING-2 */
static void note_state(struct dml_logging *logging) {
    const struct exec_context *context = logging->execution->context;
    const struct table_definition *table = logging->table->definition;
    struct eval_context *eval = logging->execution->eval;
    const struct slice noted = txn_session_state(context->txn);
    struct session_state own = context->state_of(eval->session);
    if (!dml_reads_zone(table, eval->arena)) own.time_zone = SLICE_EMPTY;
    struct session_state state = noted.size > 0 ? session_state_decode(noted) : own;
    if (state.time_zone.size == 0) state.time_zone = own.time_zone;
    const bool needs_locale = reads_locale(table);
    logging->checks_rows = logging->is_partly_recorded || own.time_zone.size > 0 || needs_locale;
    const char *reason = unlogged_setting(table, eval);
    if ((own.time_zone.size > 0 && !slice_equal(own.time_zone, state.time_zone)) ||
        (needs_locale && own.time_names != state.time_names) ||
        ((own.sql_mode ^ state.sql_mode) & VALUE_MODES) != 0)
        reason = "a change of the session's settings inside the transaction";
    if (reason != NULL) warn(logging, reason);
    struct buffer encoded = buffer_of(eval->arena);
    session_state_encode(&state, &encoded);
    if (!slice_equal(buffer_slice(&encoded), noted) && !PLANTED(OMIT_SESSION_STATE))
        txn_set_session_state(context->txn, buffer_slice(&encoded));
}

/* ---- evaluating a stored row again ---- */

static enum status evaluate(struct dml_logging *logging, struct slice row,
                            struct row_evaluation *result_out) {
    return dml_evaluate_row(&logging->evaluator, logging->execution->eval, row, result_out);
}

/* LOGGING-1 */
static enum status restate(struct row_restater *restater, struct slice row, struct arena *arena,
                           struct slice *row_out) {
    struct dml_logging *logging = CONTAINER_OF(restater, struct dml_logging, restater);
    struct row_evaluation result;
    *row_out = SLICE_EMPTY;
    const enum status status = evaluate(logging, row, &result);
    if (status != STATUS_OK || !result.has_added || PLANTED(SKIP_RESTATING)) return status;
    return dml_encode(logging->execution, logging->table->layout, result.values, arena, row_out);
}

/* LOGGING-3. A replica computes the columns of the old row too, but checks only the new one. */
static enum status check_write(struct dml_logging *logging, const struct row_write *write) {
    struct row_evaluation old = {0}, new = {0};
    if (write->kind == ROW_INSERT || row_is_stub(write->old_row)) return STATUS_OK;
    enum status status = evaluate(logging, write->old_row, &old);
    if (status == STATUS_OK && write->kind == ROW_UPDATE)
        status = evaluate(logging, write->row, &new);
    if (status == STATUS_OK &&
        (old.key_differs || old.has_failed || new.key_differs || new.has_failed || new.violates))
        warn(logging, "a row that was written under other settings, or before the expression");
    return status;
}

/* ---- the writes of a statement ---- */

struct dml_logging *dml_logging_open(struct execution *execution, const struct table *table) {
    if (!dml_is_in_binlog(execution, table) || !table_has_expressions(table->definition))
        return NULL;
    struct dml_logging *logging = arena_new(execution->arena, struct dml_logging);
    *logging =
        (struct dml_logging){.restater = {restate},
                             .execution = execution,
                             .table = table,
                             .is_partly_recorded = table_is_partly_recorded(table->definition)};
    note_state(logging);
    if (!dml_logging_needs_rows(logging)) return logging;
    logging->evaluator = (struct row_evaluator){.table = table,
                                                .input = dml_bind_input(execution),
                                                .row_arena = exec_arena_open(execution)};
    logging->evaluator.input.arena = exec_arena_open(execution);
    return logging;
}

bool dml_logging_needs_rows(const struct dml_logging *logging) {
    return logging != NULL && (logging->is_partly_recorded || logging->checks_rows);
}

/* A failure needs no report here, because it recurs when the write restates the row. */
struct slice dml_logging_before(struct dml_logging *logging, struct slice row) {
    struct slice restated;
    if (logging == NULL || !logging->is_partly_recorded) return row;
    const enum status status =
        restate(&logging->restater, row, logging->evaluator.row_arena, &restated);
    return status == STATUS_OK && restated.size > 0 ? restated : row;
}

enum status dml_logging_prepare(struct dml_logging *logging, struct write_spec *spec) {
    enum status status = STATUS_OK;
    if (logging == NULL) return STATUS_OK;
    if (logging->is_partly_recorded) spec->restater = &logging->restater;
    for (uint32_t i = 0; i < spec->count && logging->checks_rows && status == STATUS_OK; i++)
        status = check_write(logging, &spec->writes[i]);
    return status;
}
