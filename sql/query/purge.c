/* purge.c: runs the deletion of expired rows as statements of a session (X17).
 *
 * Each batch is planned as DELETE FROM table, and dml_purge then takes the place of that plan. The
 * batch thus passes table locks, pins its definition and is retried like any other statement, so
 * LOCK TABLES, schema changes and online rebuilds need to know nothing about the purge.
 */
#include "sql/query/purge.h"

#include "cluster/dictionary.h"
#include "cluster/topology.h"
#include "sql/catalog/catalog.h"
#include "sql/parse/ast_make.h"
#include "sql/query/query.h"
#include "sql/query/transaction.h"

/* A pass misses rows only if their buckets move meanwhile, so few repetitions are enough. */
#define PASSES_MAX 3

enum status purge_execute(struct session *session, struct exec_context *context,
                          struct purge_batch *batch) {
    /* The system principal is exempt from read_only. The statement has passed the table locks, so a
     * later SET GLOBAL read_only waits for it (READ-ONLY-2). */
    if (batch->kind == PURGE_IN_BACKGROUND && session->server->is_read_only)
        return diagnostics_error(session->frame->diagnostics, ER_OPTION_PREVENTS_STATEMENT,
                                 "--read-only");
    return dml_purge(context, batch);
}

enum status purge_run_batch(struct session *session, const struct ast_name *table,
                            struct purge_batch *batch) {
    struct answer answer = {0};
    struct recall recall = {0};
    if (batch->kind == PURGE_IN_BACKGROUND) answer.lock_wait_until_us = session->waiter->now_us;
    struct frame *frame = frame_push_system(session);
    frame_take_arena(session);
    frame->answer = &answer;
    frame->recall = &recall;
    const struct query query = {.ast = ast_make_delete(frame->arena, table),
                                .parse_mode = session->settings->parse_mode,
                                .is_own = 1,
                                .purge = batch};
    /* Replicas have these rows, so their deletion is logged even under sql_log_bin = 0. */
    const bool was_unlogged = session->is_unlogged;
    session->is_unlogged = false;
    enum status status = query_run(session, &query);
    session->is_unlogged = was_unlogged;
    if (status == STATUS_OK)
        status = transaction_commit_implicitly(session);
    else
        transaction_roll_back(session);
    frame_pop(session);
    return status;
}

static enum status purge_shard(struct session *session, const struct ast_name *table,
                               struct purge_batch batch) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK && !batch.from.is_at_end) {
        status = purge_run_batch(session, table, &batch);
        batch.from = batch.until;
    }
    return status;
}

static uint32_t shards_of(struct session *session, uint64_t table_id, uint16_t **shards_out) {
    const struct table *table = schema_table_by_id(session->schema, table_id);
    return table == NULL ? 0
                         : cluster_purge_shards(session_cluster(session), table, SHARDS_ALL,
                                                session->frame->arena, shards_out);
}

static uint64_t revision_of(const struct session *session) {
    const struct cluster_configuration *now = cluster_configuration(session_cluster(session));
    return now == NULL ? 0 : now->revision;
}

enum status purge_run_table(struct session *session, const struct table_definition *table) {
    const struct ast_name name = catalog_name_of(table, session->frame->arena);
    enum status status = cluster_await_time(session_cluster(session), session->waiter);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    struct purge_batch batch = {.kind = PURGE_FOR_ALTER,
                                .time_us = cluster_time_us(session_cluster(session)),
                                .arena = session->frame->arena};
    for (uint32_t pass = 0; pass < PASSES_MAX && status == STATUS_OK; pass++) {
        const uint64_t revision = revision_of(session);
        uint16_t *shards = NULL;
        const uint32_t count = shards_of(session, name.table_id, &shards);
        for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
            batch.shard = shards[i];
            status = purge_shard(session, &name, batch);
        }
        if (revision_of(session) == revision) break;
    }
    return status;
}
