/* set_var.c: the optimizer hint SET_VAR(x = value), which changes a system variable for one
 * statement. It may stand in any query block.
 *
 * The variable is set before the statement is planned and restored after it ends. Only the
 * variables in `settable` may be set this way. Any other variable, or an illegal value, raises a
 * warning, and the statement still runs. As in MySQL, the first hint for a variable wins, so there
 * is at most one old value to restore.
 */
#include "base/text.h"
#include "row/text/collation.h"
#include "sql/catalog/variable_privilege.h"
#include "sql/parse/grammar.h"
#include "sql/parse/hint.h"
#include "sql/parse/lexer.h"
#include "sql/query/query.h"

#define LEXING_WORK 32 /* the work charged for reading one token (base/work_budget.h) */

static const uint16_t settable[] = {
    VARIABLE_auto_increment_increment,
    VARIABLE_auto_increment_offset,
    VARIABLE_big_tables,
    VARIABLE_bulk_insert_buffer_size,
    VARIABLE_cte_max_recursion_depth,
    VARIABLE_default_tmp_storage_engine,
    VARIABLE_div_precision_increment,
    VARIABLE_end_markers_in_json,
    VARIABLE_eq_range_index_dive_limit,
    VARIABLE_foreign_key_checks,
    VARIABLE_group_concat_max_len,
    VARIABLE_insert_id,
    VARIABLE_internal_tmp_mem_storage_engine,
    VARIABLE_join_buffer_size,
    VARIABLE_lock_wait_timeout,
    VARIABLE_max_error_count,
    VARIABLE_max_execution_time,
    VARIABLE_max_heap_table_size,
    VARIABLE_max_join_size,
    VARIABLE_max_length_for_sort_data,
    VARIABLE_max_points_in_geometry,
    VARIABLE_max_seeks_for_key,
    VARIABLE_max_sort_length,
    VARIABLE_optimizer_prune_level,
    VARIABLE_optimizer_search_depth,
    VARIABLE_optimizer_switch,
    VARIABLE_range_alloc_block_size,
    VARIABLE_range_optimizer_max_mem_size,
    VARIABLE_read_buffer_size,
    VARIABLE_read_rnd_buffer_size,
    VARIABLE_sort_buffer_size,
    VARIABLE_sql_auto_is_null,
    VARIABLE_sql_big_selects,
    VARIABLE_sql_buffer_result,
    VARIABLE_sql_mode,
    VARIABLE_sql_safe_updates,
    VARIABLE_sql_select_limit,
    VARIABLE_tessera_read,
    VARIABLE_tessera_switch,
    VARIABLE_time_zone,
    VARIABLE_timestamp,
    VARIABLE_tmp_table_size,
    VARIABLE_unique_checks,
    VARIABLE_updatable_views_with_limit,
    VARIABLE_windowing_use_high_precision,
};

struct variable_before {
    enum variable variable;
    struct value value;
    struct variable_before *next; /* The variable of the previous hint. */
};

static bool may_set(struct session *session, enum variable variable, struct slice name) {
    struct arena *arena = session->frame->arena;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    for (size_t i = 0; i < ARRAY_COUNT(settable); i++)
        if (variable == settable[i]) return true;
    if (variable == VARIABLE_COUNT)
        diagnostics_warn(diagnostics, CONDITION_WARNING, ER_UNRESOLVED_HINT_NAME,
                         arena_printf(arena, "'%s'", arena_text(arena, name)), "SET_VAR");
    else
        diagnostics_warn(diagnostics, CONDITION_WARNING, ER_NOT_HINT_UPDATABLE_VARIABLE,
                         variable_info(variable)->name);
    return false;
}

/* An integer may end in K, M or G, which stand for powers of 1024. */
static struct value value_of_item(const struct hint_item *item) {
    const struct slice text = item->text;
    if (item->is_quoted) return value_of_string(text, COLLATION_DEFAULT);
    const uint8_t last = text.data[text.size - 1] | 0x20;
    const uint32_t shift = last == 'k' ? 10 : last == 'm' ? 20 : last == 'g' ? 30 : 0;
    uint64_t number;
    double real;
    if (text_parse_u64(slice_part(text, 0, text.size - (shift > 0)), &number) == STATUS_OK &&
        number <= UINT64_MAX >> shift)
        return value_of_uint(number << shift);
    return text_parse_double(text, &real) == STATUS_OK ? value_of_double(real)
                                                       : value_of_string(text, COLLATION_DEFAULT);
}

/* Sets the variable, and turns any error into a warning. Unless `needed` is 0, the current account
 * must hold one of those privileges. */
static enum status put(struct session *session, enum variable variable, const struct value *value,
                       uint64_t needed) {
    struct diagnostics *reported = session->frame->diagnostics, own;
    diagnostics_open(&own, session->frame->arena, 1);
    session->frame->diagnostics = &own;
    enum status status = needed == 0 ? STATUS_OK : privilege_check_global(session, needed);
    if (status == STATUS_OK) status = settings_put(session, variable, value);
    session->frame->diagnostics = reported;
    if (status == STATUS_OK || own.error.number == 0) return status;
    diagnostics_warn_text(reported, (enum mysql_error)own.error.number, "%s",
                          arena_text(session->frame->arena, own.error.message));
    return status;
}

static void set_one(struct session *session, const struct hint *hint,
                    struct variable_before **before) {
    if (hint->kind != HINT_SET_VAR || hint->item_count != 2) return;
    enum variable variable = variable_find(hint->items[0].text);
    if (!may_set(session, variable, hint->items[0].text)) return;
    for (const struct variable_before *set = *before; set != NULL; set = set->next) {
        if (set->variable != variable) continue;
        diagnostics_warn(session->frame->diagnostics, CONDITION_WARNING, ER_WARN_CONFLICTING_HINT,
                         arena_printf(session->frame->arena, "SET_VAR(%s=%s) ",
                                      variable_info(variable)->name,
                                      arena_text(session->frame->arena, hint->items[1].text)));
        return;
    }
    struct value old = settings_read(session, AST_SCOPE_SESSION, variable);
    if (variable == VARIABLE_timestamp) old.d = (double)session->settings->fixed_now_us / 1e6;
    struct value value = value_of_item(&hint->items[1]);
    struct variable_before *kept = arena_new(session->frame->arena, struct variable_before);
    *kept = (struct variable_before){variable, value_copy(&old, session->frame->arena), *before};
    if (put(session, variable, &value, variable_session_privileges(variable)) == STATUS_OK)
        *before = kept;
}

struct variable_before *set_var_begin(struct session *session, struct slice text) {
    if (!hint_may_occur(text)) return NULL;
    struct variable_before *before = NULL;
    struct lexer lexer = lexer_of(text, 0, session->settings->parse_mode);
    lexer.waiter = session->waiter;
    for (;;) {
        const struct token token = lexer_next(&lexer);
        waiter_count(session->waiter, LEXING_WORK);
        if (token.kind == TOKEN_END_OF_INPUT || token.kind == TOKEN_ILLEGAL ||
            token.kind == TOKEN_SEMICOLON || waiter_must_stop(session->waiter))
            return before;
        if (token.kind != TOKEN_HINT) continue;
        struct slice hints = slice_of(token.data + 3, token.size - 5);
        struct hint hint;
        while (hint_next(&hints, session->frame->arena, session->waiter, &hint) == STATUS_OK)
            set_one(session, &hint, &before);
    }
}

void set_var_end(struct session *session, struct variable_before *before) {
    for (; before != NULL; before = before->next) {
        enum status status = put(session, before->variable, &before->value, 0);
        CHECK(status == STATUS_OK); /* The old value is legal, because the variable held it. */
    }
}
