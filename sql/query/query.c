/* query.c: executes the plan of a query or DML statement, and retries it when that is safe.
 *
 *   (SQL-QUERY-2) A statement is run again if it met a newer table definition (OLD_SCHEMA), or if
 *       it was the first of a transaction that certainly aborted (X8). Both require that the client
 *       has received no part of its result.
 *   (SQL-QUERY-3) A statement waits for table locks before it runs, where deadlock detection sees
 *       the wait (table_lock_gate.c). A later step of an online change holds no table lock, but can
 *       still refuse a write with OLD_SCHEMA (V3, FOREIGN-KEY-6). The statement then retries until
 *       innodb_lock_wait_timeout or lock_wait_timeout has passed, and fails with
 *       ER_LOCK_WAIT_TIMEOUT (1205). Deadlock detection does not see these retries, and the step
 *       may be waiting for this very transaction. So a transaction that has run earlier statements
 *       is rolled back with ER_LOCK_DEADLOCK (1213) after LOCKED_WAIT_US.
 *   (SQL-QUERY-4) Only SELECT reads from a snapshot. Other statements read the newest rows with
 *       shared locks, so that they write no stale value. The exceptions are those of InnoDB.
 *   (SQL-QUERY-5) A statement that locks rows in batches restarts, and then locks row by row, if it
 *       meets another transaction's lock (X16). It also restarts if it fails at a row and its
 *       transaction continues, because InnoDB keeps the locks up to the failing row and no later
 *       ones, and if its hold fails (HOLD-2).
 */
#include "sql/query/private.h"

#include "binlog/format/session_state.h"
#include "cluster/binlog/client.h"
#include "cluster/counters.h"
#include "cluster/statistics.h"
#include "cluster/txn_options.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/privilege.h"
#include "sql/dml/copy.h"
#include "sql/dml/dml.h"
#include "sql/dml/fill.h"
#include "sql/dml/hold.h"
#include "sql/dml/replay.h"
#include "sql/dml/stored_rows.h"
#include "sql/dml/undo.h"
#include "sql/explain/explain.h"
#include "sql/expr/in_set.h"
#include "sql/query/past.h"
#include "sql/query/purge.h"
#include "sql/query/read_group.h"
#include "sql/query/risk.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/session/metadata_wait.h"

#define ATTEMPTS_MAX   20
#define REPEAT_US      5000
#define LOCKED_WAIT_US 2000000

/* ---- execution ---- */

/* One execution of a statement. */
struct attempt {
    struct session *session;
    const struct query *query;
    const struct plan_entry *entry;
    struct exec_result result;
    /* The statement may lock rows in batches, because it can be undone and restarted row by row if
     * it meets another transaction's lock (SQL-QUERY-5). */
    bool may_restart;
    struct exec_budget *budget; /* NULL unless the statement may get another plan (replan.c) */
    struct dml_hold *hold;      /* As in struct exec_context. */
};

/* The state that lasts across all attempts of a statement. */
struct retry_state {
    uint32_t attempts;
    uint64_t since_us;
    bool is_blocked; /* A trigger or function of the last attempt met a table lock. */
    /* The last attempt was undone so that the statement can run again and lock its rows one at a
     * time (SQL-QUERY-5). */
    bool is_restart;
    /* The AUTO_INCREMENT values that the first attempt reserved, which a restart uses again. NULL
     * until an attempt may restart. */
    struct id_memo *id_memo;
};

static bool is_ignore(const struct bound_statement *bound) {
    if (bound->kind == BOUND_INSERT) return bound->insert->is_ignore != 0;
    return bound->kind == BOUND_MODIFY && bound->modify->is_ignore != 0;
}

static bool may_see(void *session, const struct table_definition *table) {
    return principal_is_system(session_principal(session)) ||
           privilege_sees_definition(session, table->database, table->name);
}

struct session_state query_session_state(void *context) {
    struct session *session = context;
    const struct settings *settings = session->settings;
    const struct value zone = settings_read(session, AST_SCOPE_SESSION, VARIABLE_time_zone);
    return (struct session_state){
        settings->sql_mode, locale_number(settings->locale),
        settings->zone == NULL ? SLICE_LITERAL("+00:00")
                               : settings_portable_zone(session->server, value_slice(&zone))};
}

static void exec_context_fill(const struct attempt *attempt, struct eval_context *eval,
                              struct exec_context *context) {
    struct session *session = attempt->session;
    const struct query *query = attempt->query;
    const struct bound_statement *bound = attempt->entry->bound;
    const struct settings *settings = session->settings;
    query_context(session, session->frame->arena, eval);
    if ((bound->kind == BOUND_QUERY && !query->is_strict) || query->is_lenient)
        eval->mode &= ~(uint32_t)EVAL_STRICT;
    if (is_ignore(bound)) eval->mode |= EVAL_IGNORE;
    session->frame->is_strict = (eval->mode & (EVAL_STRICT | EVAL_IGNORE)) == EVAL_STRICT;
    eval->parameters = query->parameters;
    eval->parameter_count = query->literal_count + query->parameter_count;
    eval->rand_states = query_rand_states(session->frame->arena, bound->rand_state_count);
    eval->in_sets = in_sets_open(session->frame->arena, bound->in_set_count);
    session->frame->triggers = NULL;
    *context = (struct exec_context){
        .fire = bound->has_triggers ? session->server->fire : NULL,
        .plan = attempt->entry->plan,
        .txn = session->transaction->txn,
        .copy = session->frame->copy,
        .fill = session->frame->fill,
        .hold = attempt->hold,
        .cluster = session_cluster(session),
        .schema = session->schema,
        .waiter = session->waiter,
        .arena = session->frame->arena,
        .sink = session->frame->sink,
        .eval = eval,
        .capabilities = session->capabilities,
        .is_autocommit = session->transaction->is_single,
        .may_restart = attempt->may_restart,
        .id_memo = session->transaction->id_memo,
        .statement_extent = session->transaction->is_single,
        .ignores_row_counts = query->ignores_row_counts,
        .row_limit = query->is_own ? UINT64_MAX : settings->select_limit,
        .cte_rounds_max = settings->cte_rounds_max,
        .safe_updates = settings->safe_updates && !session->frame->truncates,
        .sql_mode = (uint32_t)settings->sql_mode,
        .checks_foreign_keys = settings->checks_foreign_keys,
        .has_old_timestamps = settings->has_old_timestamps,
        .explains_shards = settings->explains_shards,
        .may_see = may_see,
        .state_of = query_session_state,
        .auto_increment_increment = settings->auto_increment_increment,
        .auto_increment_offset = settings->auto_increment_offset,
        .no_auto_value_on_zero = (settings->sql_mode & SQL_MODE_NO_AUTO_VALUE_ON_ZERO) != 0 ||
                                 (session->frame->copy != NULL && session->frame->copy->keeps_zero),
        .insert_id = session->frame->recall->insert_id_next,
        .clock_ns = session->server->options.clock_ns,
        .spill_files = session->memory.spill_files,
        .counts = &session->counts.executed,
        .budget = attempt->budget,
        .replaced_work = attempt->entry->replaced_work,
        .keep_bytes = memory_keep_bytes(session),
    };
}

void query_start_early(struct session *session, struct queued_read *read, struct txn *txn) {
    const struct attempt attempt = {
        .session = session, .query = &read->query, .entry = read->entry};
    struct exec_context context;
    struct eval_context eval;
    exec_context_fill(&attempt, &eval, &context);
    eval.now_epoch_us = session->read_group->now_us;
    context.txn = txn;
    exec_start_early(&context, &read->early);
}

/* Gives a read of a group the group's time, and the scan that was opened for it (READ-GROUP-2). */
static void exec_context_join(const struct attempt *attempt, struct exec_context *context) {
    struct read_group *group = attempt->session->read_group;
    context->eval->now_epoch_us = group->now_us;
    if (group->running != NULL && group->running->entry == attempt->entry)
        context->early_scan = &group->running->early;
}

/* Updates LAST_INSERT_ID() and the id in the reply (DML-INSERT-1). As in MySQL, only INSERT and
 * UPDATE put the argument of LAST_INSERT_ID(expr) into the reply. */
static void insert_id_keep(const struct attempt *attempt, const struct eval_context *eval) {
    const struct bound_statement *bound = attempt->entry->bound;
    struct frame *frame = attempt->session->frame;
    uint64_t generated_id = attempt->result.generated_id;
    bool is_insert = bound->kind == BOUND_INSERT;
    if (generated_id != 0) {
        if (!bound->insert->hides_auto_increment) frame->recall->last_insert_id = generated_id;
    } else if (eval->has_last_insert_id_set) {
        frame->recall->last_insert_id = eval->last_insert_id_set;
        bool is_update = bound->kind == BOUND_MODIFY && !bound->modify->is_delete;
        if (is_insert || is_update) frame->answer->last_insert_id = eval->last_insert_id_set;
    }
}

/* As in MySQL, SELECT, INSERT .. SELECT and UPDATE set FOUND_ROWS(). */
static bool sets_found_rows(const struct query *query, const struct plan *plan) {
    if (query->is_expression || query->is_explained) return false;
    if (plan->kind == BOUND_INSERT && plan->bound->insert->is_load) return false;
    return plan->kind == BOUND_MODIFY ? !plan->bound->modify->is_delete : plan->query != NULL;
}

static void result_keep(struct attempt *attempt, const struct eval_context *eval) {
    struct session *session = attempt->session;
    const struct exec_result *result = &attempt->result;
    if (attempt->entry->plan->reads.table_scans > 0)
        session->frame->answer->end_flags |= RESULT_NO_INDEX_USED;
    session->frame->answer->affected_rows = result->affected_rows;
    session->frame->answer->last_insert_id = result->last_insert_id;
    session->frame->answer->info = result->info;
    insert_id_keep(attempt, eval);
    const struct bound_statement *bound = attempt->entry->bound;
    if (bound->kind == BOUND_INSERT &&
        cluster_statistics_count_inserts(session_cluster(session), bound->insert->table->base,
                                         result->affected_rows))
        session->server->grown_us = session->server->wall_us;
    if (sets_found_rows(attempt->query, attempt->entry->plan))
        session->frame->recall->found_rows = result->found_rows;
}

static const struct ast_into *into_of(const struct attempt *attempt) {
    const struct bound_statement *bound = attempt->entry->bound;
    bool is_read = bound->kind == BOUND_QUERY && !attempt->query->is_explained;
    return is_read ? bound->query->into : NULL;
}

static enum status exec_into(struct attempt *attempt, struct exec_context *context) {
    struct into into;
    context->sink = into_open(&into, attempt->session, into_of(attempt));
    enum status status = exec_query(context, &attempt->result);
    attempt->result.has_rows = 0;
    if (status == STATUS_OK) into_end(&into, &attempt->result);
    return status;
}

/* Advice for an INSERT would bring its rows together, so a lone row needs none. */
static void advice_keep(const struct attempt *attempt, const struct exec_context *context) {
    const struct plan *plan = attempt->entry->plan;
    const bool is_lone_row = plan->kind == BOUND_INSERT && context->is_autocommit &&
                             plan->query == NULL && plan->bound->insert->row_count == 1;
    if (!is_lone_row) statement_record_advise(attempt->session, &plan->reads.advice);
}

static enum status attempt_exec(struct attempt *attempt) {
    struct session *session = attempt->session;
    struct exec_context context;
    struct eval_context eval;
    exec_context_fill(attempt, &eval, &context);
    if (attempt->query->may_overlap && session->read_group->reader != NULL)
        exec_context_join(attempt, &context);
    /* The plans inside a stored program depend on its branches, so a CALL has none. */
    if (session->run == NULL && !attempt->query->is_own)
        statement_record_set_plan(session, attempt->entry->plan->reads.outline);
    enum status status;
    if (attempt->query->is_analyzed) {
        status = explain_analyze(&context, &attempt->result);
    } else if (attempt->query->is_explained) {
        status = explain_plan(&context, attempt->query->explain, &attempt->result);
    } else if (into_of(attempt) != NULL) {
        status = exec_into(attempt, &context);
    } else if (attempt->entry->plan->kind == BOUND_QUERY) {
        status = exec_query(&context, &attempt->result);
    } else if (attempt->query->replay != NULL) {
        status = dml_replay(&context, attempt->query->replay);
    } else if (attempt->query->stored != NULL) {
        status = dml_insert_stored(&context, attempt->query->stored);
    } else if (attempt->query->undo != NULL) {
        status = dml_undo(&context, attempt->query->undo);
    } else if (attempt->query->purge != NULL) {
        status = purge_execute(session, &context, attempt->query->purge);
    } else if (attempt->hold != NULL && attempt->hold->is_due) {
        status = dml_hold_finish(attempt->hold, &context);
    } else {
        status = dml_statement(&context, &attempt->result);
    }
    session->frame->answer->has_rows = attempt->result.has_rows;
    if (status == STATUS_OK) result_keep(attempt, &eval);
    /* A statement that meets a duplicate is not run again, and the value may be that duplicate. */
    if (attempt->result.has_used_insert_id &&
        (status == STATUS_OK || session->frame->diagnostics->error.number == ER_DUP_ENTRY))
        session->frame->recall->insert_id_next = 0;
    if (attempt->entry->plan->reads.advice.count > 0) advice_keep(attempt, &context);
    return status;
}

/* Returns the original status of a failure. Operators return INVALID once they have reported an
 * error, and the diagnostics remember the status that caused it. */
static enum status cause_of(const struct session *session, enum status status) {
    enum status cause = session->frame->diagnostics->cause;
    return status == STATUS_INVALID && cause != STATUS_OK ? cause : status;
}

/* Returns whether a READ ONLY transaction must refuse the statement. Writes to temporary tables are
 * allowed, and SELECT .. FOR UPDATE counts as a write. */
static bool writes_for_others(const struct bound_statement *bound) {
    if (bound->kind == BOUND_QUERY) return bound->locks_for_update;
    if (bound->kind == BOUND_INSERT) return !table_is_temporary(bound->insert->table->base);
    for (uint32_t i = 0; i < bound->modify->target_count; i++)
        if (!table_is_temporary(bound->modify->targets[i].table->base)) return true;
    return false;
}

/* The tables of information_schema and performance_schema do not count. Neither does the table
 * that SHOW .. WHERE filters. MySQL counts those among them that show its data dictionary. */
static bool may_use_table(const struct bound_statement *bound) {
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct slice database = bound->accesses[i].schema;
        if (!catalog_is_virtual(database) && !slice_equal(database, FRAME_DATABASE)) return true;
    }
    return bound->kind != BOUND_QUERY || bound->temporary_count > 0 || bound->has_table_routine;
}

static enum transaction_use use_of(const struct query *query, const struct bound_statement *bound) {
    bool writes = !query->is_explained && writes_for_others(bound);
    return (writes ? TRANSACTION_WRITES : TRANSACTION_READS) |
           (bound->has_routine ? TRANSACTION_HAS_INNER : 0) |
           (may_use_table(bound) ? 0 : TRANSACTION_NO_TABLE);
}

/* Returns whether the statement's plain reads lock rows or use the snapshot (SQL-QUERY-4), as
 * observed on MySQL 8.4. Under READ COMMITTED, INSERT .. SELECT and a single-table UPDATE read
 * their snapshot. ALTER TABLE copies without locks, because nothing can write to its source. */
static enum statement_reads reads_of(const struct session *session, const struct query *query,
                                     const struct bound_statement *bound) {
    if (bound->kind == BOUND_QUERY) return query->is_expression ? READS_LOCKED : READS_SNAPSHOT;
    if (session->frame->copy != NULL)
        return session->frame->copy->omits_lost ? READS_SALVAGE : READS_SNAPSHOT;
    if (bound->kind == BOUND_INSERT)
        return bound->insert->query != NULL ? READS_LOCKED_IF_REPEATABLE : READS_LOCKED;
    bool is_plain_update = !bound->modify->is_delete && bound->modify->source->table_count == 1;
    return is_plain_update ? READS_LOCKED_IF_REPEATABLE : READS_LOCKED;
}

/* Returns whether the statement may read a recent snapshot (E8). The server's own statements need
 * the newest one, and so does a session that has locked tables in order to read them at rest. */
static bool may_read_nearest(const struct session *session, const struct query *query,
                             const struct bound_statement *bound) {
    return session->settings->reads_nearest && bound->kind == BOUND_QUERY && !query->is_own &&
           session->frame->copy == NULL && !table_lock_is_held(session);
}

/* Counts the statement for SHOW STATUS and against the account's MAX_UPDATES_PER_HOUR. Retries are
 * not counted, and neither are statements that the server has built. */
static enum status count_query(struct session *session, const struct query *query,
                               const struct plan_entry *entry) {
    if (query->is_own || principal_is_system(session_principal(session))) return STATUS_OK;
    session->counts.tallies[entry->tally]++;
    bool is_update = entry->bound->kind != BOUND_QUERY && !query->is_explained;
    return is_update && session->run == NULL ? limit_count(session, LIMITED_UPDATES) : STATUS_OK;
}

/* Returns whether the statement cannot be retried, because it copies rows for ALTER TABLE or
 * consumes input that cannot be read again, such as a client's file. */
static bool runs_once(const struct frame *frame) {
    if (frame->fill != NULL && frame->fill->has_committed) return true; /* DML-FILL-1 */
    return frame->copy != NULL || (frame->table != NULL && frame->table->next != NULL);
}

static bool is_failure_of_row(enum status cause) {
    return cause == STATUS_INVALID || cause == STATUS_DUPLICATE || cause == STATUS_OUT_OF_RANGE ||
           cause == STATUS_LOCK_NOWAIT;
}

/* Returns whether the attempt must be undone and run again, locking row by row (SQL-QUERY-5). */
static bool must_restart(const struct attempt *attempt, enum status status) {
    const struct session *session = attempt->session;
    const struct transaction *transaction = session->transaction;
    if (txn_is_over(transaction->txn) || session->waiter->cancel != CANCEL_NOT) return false;
    if (session_must_restart(session)) return true;
    return txn_is_optimistic(transaction->txn) && !transaction->is_autocommit &&
           status != STATUS_OK && is_failure_of_row(cause_of(session, status));
}

/* A repetition that fails at an early row would leave a gap for the values of the later ones. */
static void give_back_ids(struct session *session, struct id_memo *memo) {
    for (struct id_range *range = memo->ranges + memo->count; range-- > memo->ranges;)
        if (cluster_sequence_give_back(session_cluster(session), range->table_id, range->next,
                                       range->end))
            range->next = range->end;
}

/* Runs a statement that locks rows in batches, and so in another order than InnoDB does. If it
 * meets another transaction's lock or fails at a row, it must run again and lock row by row. This
 * function then undoes the attempt, sets retry->is_restart and returns LOCK_TIMEOUT. */
static enum status attempt_exec_ordered(struct attempt *attempt, struct retry_state *retry) {
    struct session *session = attempt->session;
    if (retry->id_memo == NULL) retry->id_memo = arena_new(session->frame->arena, struct id_memo);
    attempt->may_restart = !retry->id_memo->is_replayed;
    transaction_order_locks(session, retry->id_memo);
    const struct bound_statement *bound = attempt->entry->bound;
    struct dml_hold *outer = session->hold;
    if (attempt->may_restart && bound->kind != BOUND_QUERY && session->frame->fill == NULL &&
        attempt->hold == NULL && (bound->has_triggers || bound->has_table_routine))
        session->hold = attempt->hold = arena_new(session->frame->arena, struct dml_hold);
    const enum status status = attempt_exec(attempt);
    retry->is_restart = attempt->may_restart && must_restart(attempt, status);
    session->hold = outer;
    if (!retry->is_restart) return status;
    struct txn *txn = session->transaction->txn;
    if (txn_is_optimistic(txn) || txn_has_conflict(txn)) txn_take_back_statement(txn);
    if (attempt->hold != NULL) give_back_ids(session, retry->id_memo);
    retry->id_memo->is_replayed = true;
    return STATUS_LOCK_TIMEOUT;
}

/* Runs a query, and runs it again with another plan if it exhausts its budget (REPLAN-1). */
static enum status attempt_exec_budgeted(struct attempt *attempt) {
    struct replan replan = {.session = attempt->session, .query = attempt->query};
    for (;;) {
        attempt->budget = replan_begin(&replan);
        enum status status = attempt_exec(attempt);
        const bool is_exhausted = attempt->budget != NULL && attempt->budget->is_exhausted;
        attempt->budget = NULL;
        if (status == STATUS_OK || !is_exhausted || attempt->result.has_rows) return status;
        if ((status = replan_switch(&replan)) != STATUS_OK) return status;
        attempt->entry = attempt->session->frame->entry;
    }
}

/* Decides whether the row of a program's statement joins the session's hold. Otherwise it stops
 * the hold if the statement could see that writes are missing (HOLD-1). */
static enum status attempt_meet_hold(struct attempt *attempt) {
    struct session *session = attempt->session;
    const struct bound_statement *bound = attempt->entry->bound;
    const struct settings *settings = session->settings;
    struct dml_hold *hold = session->hold;
    if (hold == NULL || hold->state == HOLD_OFF) return STATUS_OK;
    const struct table *joins =
        hold->depth == 0 && dml_hold_suits(bound) ? bound->insert->table->base : NULL;
    /* The rows are sent with default settings, which the binlog records for expressions (S4b). */
    if (joins != NULL &&
        (session->frame->recall->insert_id_next != 0 || settings->auto_increment_increment != 1 ||
         (!settings->checks_foreign_keys && joins->definition->foreign_key_count > 0) ||
         (table_has_expressions(joins->definition) &&
          cluster_binlog(session_cluster(session)) != NULL)))
        joins = NULL;
    if (settings->null_is_inserted_id) joins = NULL; /* `id IS NULL` reads LAST_INSERT_ID(). */
    /* A procedure cannot take back a statement, or the locks of its subqueries. */
    const bool is_of_procedure = !session->transaction->is_running;
    if (is_of_procedure ? joins == NULL || bound->insert->subquery_count > 0
                        : dml_hold_is_seen_by(hold, bound, joins))
        return session_stop_holding(session);
    if (joins == NULL || hold->state != HOLD_ON) return STATUS_OK;
    attempt->hold = hold;
    const enum status status = is_of_procedure ? STATUS_OK : dml_hold_make_room(hold);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

static enum status attempt_exec_outermost(struct attempt *attempt, struct retry_state *retry) {
    if (attempt->hold != NULL)
        return attempt->hold->is_due ? attempt_exec_ordered(attempt, retry) : attempt_exec(attempt);
    if (attempt->entry->plan->estimate.has_budget &&
        !txn_reads_lock(attempt->session->transaction->txn))
        return attempt_exec_budgeted(attempt);
    bool is_ordered = attempt->entry->plan->has_lock_steps && !attempt->query->is_explained &&
                      attempt->query->replay == NULL && attempt->query->purge == NULL &&
                      attempt->query->stored == NULL && attempt->query->undo == NULL &&
                      !runs_once(attempt->session->frame);
    return is_ordered ? attempt_exec_ordered(attempt, retry) : attempt_exec(attempt);
}

/* The executor holds the column definitions back until it has a row, so that the statement can be
 * retried. A data exception (SQLSTATE class 22) is final, and belongs to a row. As in MySQL, it
 * therefore follows the definitions, and a streaming client gets it when it fetches that row. */
static void describe_before_error(const struct attempt *attempt) {
    struct session *session = attempt->session;
    const struct condition *error = &session->frame->diagnostics->error;
    const struct query *query = attempt->query;
    const bool sends_rows = attempt->entry->plan->kind == BOUND_QUERY && !query->is_explained &&
                            !query->is_own && into_of(attempt) == NULL;
    /* A stored program's handler may still catch the error. */
    if (!sends_rows || attempt->result.has_rows || session->run != NULL) return;
    if (error->number == 0 || strncmp(error->sqlstate, "22", 2) != 0) return;
    const struct result_column *columns;
    uint32_t count;
    exec_describe(attempt->entry->plan, session->frame->arena, &columns, &count);
    answer_columns(session, columns, count);
}

static enum status query_attempt(struct session *session, const struct query *query,
                                 struct retry_state *retry) {
    struct attempt attempt = {.session = session, .query = query};
    struct plan_entry *entry;
    uint32_t use_count = session->table_uses.count;
    enum status status = entry_open(session, query, &entry);
    if (status != STATUS_OK) return status;
    if (retry->attempts == 1) status = count_query(session, query, entry);
    attempt.entry = session->frame->entry = entry;
    const struct bound_statement *bound = entry->bound;
    if (session->hold != NULL && session->hold->is_due)
        attempt.hold = session->hold;
    else if (status == STATUS_OK)
        status = attempt_meet_hold(&attempt);
    if (status == STATUS_OK) status = transaction_begin_statement(session, use_of(query, bound));
    if (status == STATUS_OK) {
        transaction_set_reads(session, reads_of(session, query, bound));
        /* X8 cannot repeat a statement that has sent rows, or has consumed its input. */
        if (bound->kind == BOUND_QUERY || runs_once(session->frame))
            txn_set_claim_source(session->transaction->txn, session_source(session));
        /* Another server has decided on row events, and a copy must have every stored row. */
        if (query->replay != NULL || query->stored != NULL || query->undo != NULL ||
            session->frame->copy != NULL)
            txn_set_expired(session->transaction->txn, EXPIRED_SHOWN);
        if (may_read_nearest(session, query, bound)) txn_read_nearest(session->transaction->txn);
        if (!query->is_explained) time_limit_begin(session, entry->ast);
        if (query->may_overlap) status = read_group_join(session, query, entry);
        const bool may_write = bound->kind != BOUND_QUERY || bound->has_table_routine;
        if (may_write) risk_begin_statement(session, query, bound);
        if (status == STATUS_OK) status = attempt_exec_outermost(&attempt, retry);
        if (status == STATUS_OK && may_write)
            risk_end_statement(session, query, attempt.entry->ast);
        status = time_limit_end(session, cause_of(session, status));
        status = transaction_end_statement(session, status);
        if (status != STATUS_OK && is_failure_of_row(status)) describe_before_error(&attempt);
    } else {
        /* The statement did not run, so it releases the shared metadata locks that it took on its
         * tables. */
        table_lock_end_uses(session, use_count);
    }
    plan_cache_release(session->server->plans, session->frame->entry); /* It may be a new plan. */
    session->frame->entry = NULL;
    return status;
}

enum status query_wait_before_repeat(struct session *session, enum wait_reason reason) {
    struct waiter *waiter = session->waiter;
    uint64_t before = waiter->deadline_us;
    waiter->deadline_us = waiter->now_us + REPEAT_US;
    enum wait_result result = waiter_wait(waiter, reason);
    waiter->deadline_us = before;
    return result == WAIT_WOKEN ? STATUS_OK : STATUS_CANCELLED;
}

/* Returns whether the transaction may hold locks from earlier statements, for which a schema change
 * could be waiting (SQL-QUERY-3). */
static bool has_locks(const struct session *session) {
    const struct transaction *transaction = session->transaction;
    return transaction->txn != NULL && !transaction->is_autocommit &&
           transaction->statement_count > 1;
}

static bool may_repeat(const struct session *session, enum status status,
                       const struct retry_state *retry) {
    if (runs_once(session->frame) || session->must_close || session_must_restart(session) ||
        !transaction_may_repeat(session, status))
        return false; /* A retry would not be safe (SQL-QUERY-2). */
    if (status != STATUS_OLD_SCHEMA) return retry->attempts < ATTEMPTS_MAX;
    uint64_t limit_us = (uint64_t)session->settings->lock_wait_ms * 1000;
    limit_us = MIN(limit_us, (uint64_t)session->settings->table_lock_wait_s * 1000000);
    if (has_locks(session)) limit_us = MIN(limit_us, (uint64_t)LOCKED_WAIT_US);
    if (retry->is_blocked) limit_us = (uint64_t)session->settings->table_lock_wait_s * 1000000;
    return session->waiter->now_us - retry->since_us < limit_us;
}

/* Reports that a schema change did not finish in time. A transaction that may be blocking the
 * change is rolled back as a deadlock victim (SQL-QUERY-3). */
static enum status report_schema_change_timeout(struct session *session,
                                                const struct retry_state *retry) {
    enum status status =
        has_locks(session) && !retry->is_blocked ? STATUS_DEADLOCK : STATUS_LOCK_TIMEOUT;
    diagnostics_clear(session->frame->diagnostics);
    if (status == STATUS_DEADLOCK) transaction_roll_back(session);
    return diagnostics_status(session->frame->diagnostics, status);
}

/* ---- nested statements ---- */

static bool accesses_table(const struct bound_statement *bound, const struct bound_access *wanted) {
    for (uint32_t i = 0; i < bound->access_count; i++)
        if (slice_equal(bound->accesses[i].schema, wanted->schema) &&
            slice_equal(bound->accesses[i].table, wanted->table))
            return true;
    return false;
}

/* Fails with ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG (1442) if a stored function or trigger would
 * change a table that one of its calling statements uses. */
static enum status check_not_used_by_caller(struct session *session,
                                            const struct bound_statement *bound) {
    const uint32_t changes = NEED_INSERT | NEED_UPDATE | NEED_DELETE;
    for (uint32_t i = 0; i < bound->access_count; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if ((access->privileges & changes) == 0) continue;
        for (const struct frame *frame = session->frame->below; frame != NULL; frame = frame->below)
            if (frame->entry != NULL && accesses_table(frame->entry->bound, access))
                return diagnostics_error(session->frame->diagnostics,
                                         ER_CANT_UPDATE_USED_TABLE_IN_SF_OR_TRG,
                                         arena_text(session->frame->arena, access->table));
    }
    return STATUS_OK;
}

bool query_uses_temporary(const struct session *session, const struct table *temporary) {
    for (const struct frame *frame = session->frame; frame != NULL; frame = frame->below) {
        const struct bound_statement *bound = frame->entry != NULL ? frame->entry->bound : NULL;
        for (uint32_t i = 0; bound != NULL && i < bound->temporary_count; i++)
            if (bound->temporaries[i] == temporary) return true;
    }
    return false;
}

/* Runs a statement of a stored function or trigger. It is not retried here, because only the
 * outermost statement can be run again. */
static enum status query_run_nested(struct session *session, const struct query *query) {
    struct attempt attempt = {.session = session, .query = query};
    struct plan_entry *entry;
    struct txn_outer outer;
    enum status status = entry_open(session, query, &entry);
    if (status != STATUS_OK) return status;
    attempt.entry = session->frame->entry = entry;
    status = count_query(session, query, entry);
    if (status == STATUS_OK) status = check_not_used_by_caller(session, entry->bound);
    if (status == STATUS_OK) status = attempt_meet_hold(&attempt);
    if (status == STATUS_OK)
        status = transaction_enter_statement(session, use_of(query, entry->bound), &outer);
    if (status == STATUS_OK) {
        /* As in InnoDB, a nested statement locks the rows that it reads only if the outermost
         * statement does. */
        enum statement_reads reads = reads_of(session, query, entry->bound);
        enum statement_reads outermost = session->transaction->outermost_reads;
        bool is_weaker = outermost == READS_SNAPSHOT || reads == READS_LOCKED;
        txn_set_reads(session->transaction->txn, is_weaker ? outermost : reads);
        if (session->hold != NULL) session->hold->depth++;
        status = cause_of(session, attempt_exec(&attempt));
        if (session->hold != NULL) session->hold->depth--;
        status = transaction_leave_statement(session, &outer, status);
    }
    session->frame->entry = NULL;
    plan_cache_release(session->server->plans, entry);
    return status;
}

static enum status query_attempts(struct session *session, const struct query *query) {
    if (session->transaction->is_running) return query_run_nested(session, query);
    struct retry_state retry = {.attempts = 1, .since_us = session->waiter->now_us};
    for (;; retry.attempts++) {
        uint32_t pin_count = session->pins.count;
        enum status status = query_attempt(session, query, &retry);
        schema_unpin(session_cluster(session), &session->pins, pin_count);
        if (status == STATUS_OK) return status;
        if (retry.is_restart && status == STATUS_LOCK_TIMEOUT) {
            retry.is_restart = false;
            transaction_repeat(session);
            diagnostics_clear(session->frame->diagnostics);
            continue;
        }
        if (session->frame->diagnostics->error.number == ER_DBACCESS_DENIED_ERROR)
            return setup_update_run(session, query, status);
        retry.is_blocked = table_lock_take_blocked(session);
        if (!may_repeat(session, status, &retry))
            return status == STATUS_OLD_SCHEMA && !session->frame->answer->has_rows
                       ? report_schema_change_timeout(session, &retry)
                       : status;
        transaction_repeat(session);
        diagnostics_clear(session->frame->diagnostics);
        status = query_wait_before_repeat(session, status == STATUS_OLD_SCHEMA ? WAIT_METADATA_LOCK
                                                                               : WAIT_RETRY);
        if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
        session_renew_schema(session);
    }
}

enum status query_run(struct session *session, const struct query *query) {
    struct frame *frame = session->frame;
    const enum stored_code allowed = frame->stored_code;
    if (query->is_own && !query->is_translated) frame->stored_code = STORED_CODE_NONE;
    struct variable_before *before = set_var_begin(session, query->text);
    const uint32_t past_count = session->past_count;
    enum status status = query_attempts(session, query);
    if (status != STATUS_OK && cause_of(session, status) == STATUS_SNAPSHOT_ENDED &&
        (session->past_count > past_count || session->transaction->past != NULL ||
         query->undo != NULL)) {
        diagnostics_clear(frame->diagnostics);
        status = past_refuse(session, STATUS_SNAPSHOT_ENDED);
    }
    if (session->past_count > past_count) past_close_later(session, past_count);
    if (before != NULL) set_var_end(session, before);
    frame->stored_code = allowed;
    return status;
}

bool query_run_text(struct session *session, struct slice text, enum status *status_out) {
    struct query query;
    if (!query_normalise(session, text, session->frame->arena, &query)) return false;
    if (query.parameter_count > 0) return false; /* Only a prepared statement may contain `?`. */
    query.may_overlap = 1;
    *status_out = query_run(session, &query);
    return true;
}

struct query query_of_tree(const struct session *session, const struct ast_statement *ast) {
    const struct frame *frame = session->frame;
    return (struct query){.text = ast->source,
                          .ast = ast,
                          .parse_mode = session->settings->parse_mode,
                          .parameters = frame->parameters,
                          .parameter_count = frame->parameter_count,
                          .parameter_types = frame->parameter_types};
}

enum status query_run_tree(struct session *session, const struct ast_statement *ast) {
    const struct query query = query_of_tree(session, ast);
    return query_run(session, &query);
}

enum status query_record(struct session *session, struct slice text, struct recorder *recorder) {
    const struct query query = {
        .text = text, .parse_mode = session->settings->parse_mode, .is_own = 1};
    return query_record_query(session, &query, recorder);
}

enum status query_record_query(struct session *session, const struct query *query,
                               struct recorder *recorder) {
    struct frame *frame = frame_push(session);
    struct answer answer = {0};
    struct recall recall = *frame->recall;
    frame->sink = &recorder->sink;
    frame->answer = &answer;
    frame->recall = &recall;
    enum status status = query_run(session, query);
    frame_pop(session);
    return status;
}
