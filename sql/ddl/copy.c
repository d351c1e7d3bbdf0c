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
#include "cluster/counters.h"
#include "sql/common/foreign_key.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/replica.h"
#include "sql/parse/ast_make.h"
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
        /* Only a scan without ORDER BY has the order of a key with prefixes. */
        if (primary->parts[i].prefix_chars > 0) return (struct ast_orders){0};
        struct slice name = old->columns[primary->parts[i].column].name;
        orders.items[orders.count++] = (struct ast_order){
            .expr = ast_make_column(arena, name),
            .descending = (primary->parts[i].flags & INDEX_PART_DESCENDING) != 0};
    }
    return orders;
}

/* Builds the INSERT .. SELECT. */
static const struct ast_statement *copy_statement(const struct ddl_alter *alter,
                                                  const struct table *copy) {
    struct arena *arena = alter->table.arena;
    const struct ast_name to = catalog_name_of(copy->definition, arena);
    const struct ast_name from = catalog_name_of(alter->old, arena);
    const int32_t *copied = alter_copied_sources(alter, copy->definition);
    const struct ast_exprs targets = columns_of(alter, copied, COPY_TO),
                           sources = columns_of(alter, copied, COPY_FROM);
    struct ast_query *query = ast_make_select(arena, &sources, &from, NULL);
    query->order = order_of(alter);
    if (alter->omits_lost) { /* Only a scan of the rows themselves can omit some. */
        struct ast_index_hint *none = arena_new(arena, struct ast_index_hint);
        *none = (struct ast_index_hint){.action = AST_HINT_USE, .scope = AST_HINT_FOR_ALL};
        query->body->select->from.items[0]->hints = (struct ast_index_hints){none, 1, 1};
        query->order = (struct ast_orders){0};
    }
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

/* A consumer of the binlog runs the ALTER itself, and would compute other values for a default such
 * as UUID(). MySQL refuses that too. The table has no writers now, so an empty one is allowed.
 * MySQL accepts DATABASE() and CONNECTION_ID(), whose values an applier takes from the event. */
static enum status check_repeatable(const struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    if (!ddl_is_logged(table->session) || session_follows_binlog(table->session) ||
        ddl_is_temporary(alter->old))
        return STATUS_OK;
    bool is_repeatable = true;
    for (uint32_t i = 0; i < table->column_count && is_repeatable; i++)
        is_repeatable =
            alter->sources[i] >= 0 || alter_default_is_repeatable(&table->columns[i], table->arena);
    const enum status status =
        is_repeatable ? STATUS_END
                      : ddl_find_row(table->session, alter->old, SLICE_LITERAL("TRUE"));
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return diagnostics_error(table->diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "a replica would compute other values for the existing rows. Add a "
                             "plain column, fill it with UPDATE, and then change its definition");
}

static void select_partition(const struct ast_statement *statement, struct slice name,
                             struct arena *arena) {
    struct slice *item = arena_new(arena, struct slice);
    *item = name;
    statement->insert->query->body->select->from.items[0]->partitions =
        (struct ast_identifiers){.items = item, .count = 1};
}

/* InnoDB numbers the rows of one partition after the other (S5b). */
static enum status copy_in_order(const struct ddl_alter *alter,
                                 const struct ast_statement *statement, struct exec_copy *copy) {
    const struct partitioning *partitioning = alter->old->partitioning;
    if (partitioning == NULL || alter->order != NULL || !alter_numbers_rows(alter))
        return copy_run(alter->table.session, statement, copy);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < partitioning->count && status == STATUS_OK; i++) {
        const struct partition_definition *item = &partitioning->items[i];
        select_partition(statement, partitioning->sub != NULL ? item->sub_name : item->name,
                         alter->table.arena);
        status = copy_run(alter->table.session, statement, copy);
    }
    return status;
}

enum status ddl_copy_rows(const struct ddl_alter *alter, const struct table *old,
                          const struct table *copy, uint64_t *row_count_out) {
    struct session *session = alter->table.session;
    *row_count_out = 0;
    if (old == NULL || copy == NULL)
        return diagnostics_status(session->frame->diagnostics, STATUS_ABORTED);
    const struct ast_statement *statement = copy_statement(alter, copy);
    struct exec_copy pieces = {.lock_wait_ms = session->settings->lock_wait_ms,
                               .fault = transaction_fault(session),
                               .floor = session->transaction->floor,
                               .next_number = MAX(copy->definition->auto_increment, (uint64_t)1),
                               .keeps_zero = alter_keeps_zero(alter),
                               .trusts_rows = alter_trusts_rows(alter),
                               .omits_lost = alter->omits_lost,
                               .checked_keys = new_keys(alter, PARENT_OTHER),
                               .shown_table = alter->table.definition.name};
    session_stage_begin(session, STAGE_COPY, old->definition);
    bool had_binlog = ddl_is_logged(session);
    enum status status = check_repeatable(alter);
    if (status == STATUS_OK) status = copy_in_order(alter, statement, &pieces);
    if (status == STATUS_OK && !had_binlog) status = check_repeatable(alter);
    if (status != STATUS_OK) return status;
    const uint8_t *self_keys = new_keys(alter, PARENT_SELF);
    if (self_keys != NULL) status = ddl_validation_of_copy(alter, copy, self_keys);
    /* If the ALTER lowers AUTO_INCREMENT, the new table must not inherit the old table's counter
     * (ALTER-METHOD-2). */
    if (status == STATUS_OK && !alter->lowers_counter) status = carry_counter(session, old, copy);
    if (status != STATUS_OK) return status;
    *row_count_out = pieces.row_count;
    return pieces.has_numbered && !ddl_is_temporary(alter->old) ? alter_publish_order(alter)
                                                                : STATUS_OK;
}

enum status ddl_copy_same_columns(struct session *session, const struct table *from,
                                  struct slice partition, const struct table *copy,
                                  struct slice shown) {
    struct ddl_alter unchanged = {.old = from->definition};
    ddl_table_of(&unchanged.table, session, from->definition);
    ddl_place_open(&unchanged, 0);
    const struct ast_statement *statement = copy_statement(&unchanged, copy);
    if (partition.size > 0) select_partition(statement, partition, session->frame->arena);
    struct exec_copy pieces = {.lock_wait_ms = session->settings->lock_wait_ms,
                               .fault = transaction_fault(session),
                               .floor = session->transaction->floor,
                               .keeps_zero = 1,
                               .shown_table = shown};
    session_stage_begin(session, STAGE_COPY, from->definition);
    return copy_run(session, statement, &pieces);
}
