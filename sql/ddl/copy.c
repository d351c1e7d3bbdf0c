/* copy.c: copies the rows for an ALTER by copy and for EXCHANGE PARTITION.
 *
 * At this point the new table exists under a hidden name, and the old one accepts no writes. The
 * copy is an ordinary statement, whose values dml_convert_for_alter converts:
 *
 *   INSERT INTO db.`#copy-7` (kept columns) SELECT kept columns FROM db.t ORDER BY primary key
 *
 * The statement names both tables by id. It runs as the system principal, because the ALTER's
 * privileges were already checked. It commits in batches (dml/copy.c). New columns get their
 * defaults, and the AUTO_INCREMENT counter continues from that of the old table.
 */
#include "sql/dml/copy.h"
#include "cluster/binlog/client.h"
#include "cluster/counters.h"
#include "sql/common/foreign_key.h"
#include "sql/common/primary_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/alter.h"
#include "sql/parse/ast_make.h"
#include "sql/parse/parse.h"
#include "sql/query/transaction.h"
#include "sql/session/stage.h"

/* Selects whether columns_of lists the copied columns by their new or their old names. VIRTUAL
 * columns are never listed, because the INSERT computes them. */
enum copy_side { COPY_TO, COPY_FROM };

static struct ast_exprs columns_of(const struct ddl_alter *alter, const int32_t *sources,
                                   enum copy_side side) {
    struct arena *arena = alter->table.arena;
    uint32_t capacity = alter->table.column_count;
    struct ast_exprs list = {.items = arena_array(arena, struct ast_expr *, capacity),
                             .capacity = capacity};
    for (uint32_t i = 0; i < capacity; i++) {
        int32_t source = sources[i];
        if (source < 0 || (alter->table.columns[i].options & COLUMN_GENERATED_VIRTUAL) != 0)
            continue;
        struct slice name =
            side == COPY_TO ? alter->table.columns[i].name : alter->old->columns[source].name;
        ast_make_push(&list, ast_make_column(arena, name));
    }
    return list;
}

/* Returns the order in which the rows are copied: the ALTER's ORDER BY, or else the primary key.
 * New AUTO_INCREMENT values and row ids are assigned in this order. */
static struct ast_orders order_of(const struct ddl_alter *alter) {
    const struct table_definition *old = alter->old;
    const struct index_definition *primary = primary_key_presented(old);
    struct arena *arena = alter->table.arena;
    if (alter->order != NULL) return *alter->order;
    if (primary == NULL) return (struct ast_orders){0};
    struct ast_orders orders = {.capacity = primary->part_count};
    orders.items = arena_array(arena, struct ast_order, primary->part_count);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        struct slice name = old->columns[primary->parts[i].column].name;
        orders.items[orders.count++] = (struct ast_order){
            .expr = ast_make_column(arena, name),
            .descending = (primary->parts[i].flags & INDEX_PART_DESCENDING) != 0};
    }
    return orders;
}

/* Builds the INSERT .. SELECT. Returns NULL if no column is copied. */
static const struct ast_statement *copy_statement(const struct ddl_alter *alter,
                                                  const struct table *copy) {
    struct arena *arena = alter->table.arena;
    const struct ast_name to = catalog_name_of(copy->definition, arena);
    const struct ast_name from = catalog_name_of(alter->old, arena);
    const int32_t *copied = alter_copied_sources(alter, copy->definition);
    const struct ast_exprs targets = columns_of(alter, copied, COPY_TO),
                           sources = columns_of(alter, copied, COPY_FROM);
    if (targets.count == 0) return NULL;
    struct ast_query *query = ast_make_select(arena, &sources, &from, NULL);
    query->order = order_of(alter);
    const struct ast_statement *statement = ast_make_insert(arena, &to, &targets, query);
    statement->insert->copies_generated = true;
    return statement;
}

/* Raises the new table's AUTO_INCREMENT counter to that of the old table, if both have one. */
static enum status carry_counter(struct session *session, const struct table *old,
                                 const struct table *copy) {
    struct cluster *cluster = session_cluster(session);
    bool has_both = table_auto_increment_column(old->definition) >= 0 &&
                    table_auto_increment_column(copy->definition) >= 0;
    uint64_t next;
    if (!has_both) return STATUS_OK;
    enum status status = cluster_sequence_peek(cluster, session->waiter, old, &next);
    if (status == STATUS_OK && next > 1)
        status = cluster_sequence_raise(cluster, session->waiter, copy, next - 1);
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

/* Runs the INSERT .. SELECT that copies the rows. It gets its own frame, with the system principal
 * and a separate result, so that it does not change the client's LAST_INSERT_ID(), ROW_COUNT() or
 * result. */
static enum status copy_run(struct session *session, const struct ast_statement *statement,
                            struct exec_copy *copy) {
    struct frame *frame = frame_push_system(session);
    struct answer answer = {0};
    struct recall recall = {0};
    frame->answer = &answer;
    frame->recall = &recall;
    frame->copy = copy;
    copy->rows_done = &session->stage->rows_done;
    enum status status = query_run_tree(session, statement);
    /* The session's own transaction has only read the old table. The copied rows were committed in
     * separate transactions, one for each batch. */
    if (status == STATUS_OK)
        status = transaction_commit_implicitly(session);
    else
        transaction_roll_back(session);
    frame_pop(session);
    transaction_raise_floor(session, copy->floor);
    return status;
}

enum parent_kind { PARENT_OTHER, PARENT_SELF };

/* Marks the foreign keys with this kind of parent that the ALTER adds and must check. Returns NULL
 * if there are none. A self-reference is checked after the copy, because its parents must be read
 * in their new form, and a row may precede its parent. */
static const uint8_t *new_keys(const struct ddl_alter *alter, enum parent_kind kind) {
    const struct ddl_table *table = &alter->table;
    uint8_t *is_marked = NULL;
    if (!alter->adds_foreign_key) return NULL;
    for (uint32_t i = table->kept_foreign_key_count; i < table->foreign_key_count; i++) {
        if (foreign_key_references(&table->foreign_keys[i], alter->old) != (kind == PARENT_SELF))
            continue;
        if (is_marked == NULL)
            is_marked = arena_alloc_zeroed(table->arena, table->foreign_key_count);
        is_marked[i] = 1;
    }
    return is_marked;
}

/* Returns the condition for the rows to which the ALTER gives arbitrary values, such as UUIDs or
 * AUTO_INCREMENT numbers. It is empty if there can be none. */
static struct slice arbitrary_rows_of(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    int32_t numbered = -1;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (alter->sources[i] < 0 && alter_column_is_arbitrary(&table->columns[i], table->arena))
            return SLICE_LITERAL("TRUE");
        if (table->columns[i].options & COLUMN_AUTO_INCREMENT) numbered = alter->sources[i];
    }
    if (numbered < 0 || numbered == table_auto_increment_column(alter->old)) return SLICE_EMPTY;
    struct buffer out = buffer_of(table->arena);
    quote_name(&out, alter->old->columns[numbered].name);
    buffer_printf(&out, alter_keeps_zero(alter) ? " IS NULL" : " IS NOT TRUE");
    return buffer_slice(&out);
}

static struct ast_expr *expression_of(struct slice text, struct arena *arena) {
    struct parse_result result;
    enum status status = parse_expression(arena, &(struct parse_input){.text = text}, &result);
    return status == STATUS_OK ? result.expr : NULL;
}

/* A consumer of the binlog runs the ALTER itself, and would compute other values (S5). The table
 * has no writers at this point, so the ALTER is allowed if no row is concerned. */
static enum status check_repeatable(const struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    struct arena *arena = alter->table.arena;
    if (cluster_binlog(session_cluster(session)) == NULL || ddl_is_temporary(alter->old) ||
        session->origin_server_id == TXN_ORIGIN_UNLOGGED)
        return STATUS_OK;
    const struct slice condition = arbitrary_rows_of(alter);
    if (condition.size == 0) return STATUS_OK;
    const struct ast_name from = catalog_name_of(alter->old, arena);
    struct ast_query *query =
        ast_make_select(arena, &(struct ast_exprs){0}, &from, expression_of(condition, arena));
    query->limit.count = expression_of(SLICE_LITERAL("1"), arena);
    struct recorder rows;
    recorder_open(&rows, arena, 1);
    (void)frame_push_system(session);
    enum status status =
        query_record_query(session, &(struct query){.ast = ast_make_query(arena, query)}, &rows);
    frame_pop(session);
    transaction_roll_back(session);
    if (status != STATUS_OK || rows.row_count == 0) return status;
    return diagnostics_error(alter->table.diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "a replica would compute other values for the existing rows. Add a "
                             "plain column, fill it with UPDATE, and then change its definition");
}

enum status ddl_copy_rows(const struct ddl_alter *alter, const struct table *old,
                          const struct table *copy, uint64_t *row_count_out) {
    struct session *session = alter->table.session;
    *row_count_out = 0;
    if (old == NULL || copy == NULL)
        return diagnostics_status(session->frame->diagnostics, STATUS_ABORTED);
    const struct ast_statement *statement = copy_statement(alter, copy);
    if (statement == NULL)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "ALTER TABLE that replaces all columns of a table");
    struct exec_copy pieces = {.lock_wait_ms = session->settings->lock_wait_ms,
                               .floor = session->transaction->floor,
                               .keeps_zero = alter_keeps_zero(alter),
                               .trusts_rows = alter_trusts_rows(alter),
                               .checked_keys = new_keys(alter, PARENT_OTHER),
                               .shown_table = alter->table.definition.name};
    session_stage_begin(session, STAGE_COPY, old->definition);
    bool had_binlog = cluster_binlog(session_cluster(session)) != NULL;
    enum status status = check_repeatable(alter);
    if (status == STATUS_OK) status = copy_run(session, statement, &pieces);
    if (status == STATUS_OK && !had_binlog) status = check_repeatable(alter);
    if (status != STATUS_OK) return status;
    const uint8_t *self_keys = new_keys(alter, PARENT_SELF);
    if (self_keys != NULL) status = ddl_validation_of_copy(alter, copy, self_keys);
    if (status != STATUS_OK) return status;
    *row_count_out = pieces.row_count;
    /* If the ALTER lowers AUTO_INCREMENT, the new table must not inherit the old table's counter
     * (ALTER-METHOD-2). */
    return alter->lowers_counter ? STATUS_OK : carry_counter(session, old, copy);
}

enum status ddl_copy_same_columns(struct session *session, const struct table *from,
                                  struct slice partition, const struct table *copy,
                                  struct slice shown) {
    struct ddl_alter unchanged = {.old = from->definition};
    ddl_table_of(&unchanged.table, session, from->definition);
    ddl_place_open(&unchanged, 0);
    const struct ast_statement *statement = copy_statement(&unchanged, copy);
    if (statement == NULL)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "copying a table that has only generated columns");
    if (partition.size > 0)
        statement->insert->query->body->select->from.items[0]->partitions =
            (struct ast_identifiers){.items = &partition, .count = 1};
    struct exec_copy pieces = {.lock_wait_ms = session->settings->lock_wait_ms,
                               .floor = session->transaction->floor,
                               .keeps_zero = 1,
                               .shown_table = shown};
    session_stage_begin(session, STAGE_COPY, from->definition);
    return copy_run(session, statement, &pieces);
}
