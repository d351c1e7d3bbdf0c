/* trigger.c: runs the triggers of a table for one changed row.
 *
 * The columns of OLD and NEW that a trigger uses are variables of its program. We load them from
 * the row, run the program, and after a BEFORE trigger copy the NEW variables back into the row.
 *
 * Like a stored function, a trigger is a part of the statement that fires it. It has the same
 * transaction and dictionary version, and cannot change the tables that the statement uses.
 * Triggers run in their stored order, and an error in one fails the statement.
 */
#include "cluster/table.h"
#include "row/text/collation.h"
#include "sql/dml/dml.h"
#include "sql/expr/timezone.h"
#include "sql/routine/private.h"

struct firing {
    struct session *session;
    const struct trigger_row *row;
    struct slice database;
};

/* Converts a stored value to the form that a program sees: a TIMESTAMP becomes local time, and an
 * ENUM or SET becomes its string. */
static struct value shown_value(const struct firing *firing, const struct value *value,
                                const struct column_type *type) {
    if (value->kind == VALUE_TIMESTAMP)
        return timezone_to_local(firing->session->settings->zone, value);
    return value_named(value, type, firing->session->frame->arena);
}

static const struct value *stored_value(const struct firing *firing, const struct routine_run *run,
                                        uint32_t variable) {
    const struct value *row =
        run->ast->variables.items[variable].is_new ? firing->row->new : firing->row->old;
    return &row[run->routine->columns[variable]];
}

static bool is_of_row(const struct routine_run *run, uint32_t variable) {
    const struct ast_routine_variable *item = &run->ast->variables.items[variable];
    return item->is_new || item->is_old;
}

static void load_row(const struct firing *firing, struct routine_run *run) {
    for (uint32_t i = 0; i < run->ast->variables.count; i++) {
        if (!is_of_row(run, i)) continue;
        struct value value =
            shown_value(firing, stored_value(firing, run, i), &run->routine->variables[i].type);
        kept_value_set(&run->variables[i], run->arena, &value);
    }
}

static bool is_same(const struct value *a, const struct value *b) {
    return a->kind == b->kind && value_compare_total(a, b, COLLATION_BINARY) == 0;
}

/* Copies the NEW variables that a BEFORE trigger has changed into the row, converted to their
 * columns' types. */
static enum status store_row(const struct firing *firing, struct routine_run *run) {
    const struct trigger_row *row = firing->row;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < run->ast->variables.count && status == STATUS_OK; i++) {
        uint32_t place = run->routine->columns[i];
        if (!run->ast->variables.items[i].is_new || row->time != AST_BEFORE) continue;
        const struct column_definition *column = &row->table->definition->columns[place];
        struct value before = shown_value(firing, &row->new[place], &column->type), stored;
        if (is_same(&before, &run->variables[i].value)) continue;
        /* NULL asks for a generated value, as it does in the INSERT itself. */
        if (row->event == AST_ON_INSERT && (column->options & COLUMN_AUTO_INCREMENT) != 0 &&
            value_is_null(&run->variables[i].value)) {
            row->new[place] = value_null();
            continue;
        }
        struct eval_context context;
        query_context(firing->session, firing->session->frame->arena, &context);
        status = dml_assign(&context, column, &run->variables[i].value, &stored);
        if (status == STATUS_OK) row->new[place] = value_copy(&stored, row->arena);
    }
    return status;
}

static enum status run_trigger(const struct firing *firing, struct compiled_routine *routine) {
    struct session *session = firing->session;
    struct recorder no_results;
    struct routine_run *run = routine_open(session, routine);
    recorder_open(&no_results, run->arena, 0);
    run->recall = *run->frame->recall;
    run->frame->recall = &run->recall;
    run->frame->sink = &no_results.sink;
    load_row(firing, run);
    enum status status = routine_steps(run);
    if (status == STATUS_OK) status = store_row(firing, run);
    if (status != STATUS_OK && run->diagnostics.error.number == 0)
        status = diagnostics_status(&run->diagnostics, status);
    /* As in MySQL, the warnings of a trigger that succeeds do not reach its statement. */
    if (status != STATUS_OK) diagnostics_join(run->frame->below->diagnostics, &run->diagnostics);
    routine_close(run);
    return status;
}

static enum status take(const struct firing *firing, const struct frame_triggers *list,
                        uint32_t place, struct compiled_routine **out) {
    struct session *session = firing->session;
    const struct stored_routine *stored = &list->triggers.items[place];
    *out = routine_acquire_cached(session, list->keys[place]);
    if (*out != NULL) return STATUS_OK;
    struct buffer bytes = buffer_of(session->frame->arena);
    routine_encode(stored, &bytes);
    return routine_acquire(session, firing->database, stored, buffer_slice(&bytes), out);
}

static enum status fire_one(const struct firing *firing, const struct frame_triggers *list,
                            uint32_t place) {
    struct session *session = firing->session;
    const struct stored_routine *stored = &list->triggers.items[place];
    struct compiled_routine *routine;
    struct routine_settings saved;
    enum status status = routine_check_depth(session, stored, firing->database);
    if (status != STATUS_OK) return status;
    status = routine_settings_enter(session, stored, &saved);
    if (status == STATUS_OK) status = take(firing, list, place, &routine);
    if (status == STATUS_OK) {
        status = run_trigger(firing, routine);
        routine_release(session, routine);
    }
    routine_settings_leave(session, &saved);
    return status;
}

/* Returns the triggers of the row's table. The list is decoded once per statement and cached in the
 * frame. */
static const struct frame_triggers *list_of(const struct firing *firing) {
    struct session *session = firing->session;
    struct frame *frame = session->frame;
    struct slice table = firing->row->table->definition->name;
    struct frame_triggers *list = frame->triggers;
    while (list != NULL && list->table != firing->row->table) list = list->next;
    if (list != NULL) return list;
    list = arena_new(frame->arena, struct frame_triggers);
    *list = (struct frame_triggers){.next = frame->triggers, .table = firing->row->table};
    triggers_of(session, firing->database, table, frame->arena, &list->triggers);
    list->keys = arena_array(frame->arena, struct slice, list->triggers.count + 1);
    for (uint32_t i = 0; i < list->triggers.count; i++)
        list->keys[i] = routine_full_key(frame->arena, firing->database, AST_TRIGGER,
                                         list->triggers.items[i].name);
    frame->triggers = list;
    return list;
}

enum status routine_fire(void *context, const struct trigger_row *row) {
    struct session *session = context;
    const struct firing firing = {session, row, row->table->definition->database};
    /* A temporary table has no triggers. Triggers are looked up by table name, so without this test
     * it would fire those of the stored table that it hides. */
    if ((row->table->definition->options & TABLE_TEMPORARY) != 0) return STATUS_OK;
    if (session->frame->truncates) return STATUS_OK;
    const struct frame_triggers *list = list_of(&firing);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < list->triggers.count && status == STATUS_OK; i++) {
        const struct stored_routine *trigger = &list->triggers.items[i];
        if (trigger->time == row->time && trigger->event == row->event)
            status = fire_one(&firing, list, i);
    }
    return status;
}
