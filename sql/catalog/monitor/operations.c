/* operations.c: tessera.operations, which lists the long work of the whole cluster.
 *
 * It has three sources. A session knows the stage of its schema change, and the progress that a
 * backup, restore or import has reported to it (sql/session/stage.h). The leading controller knows
 * the copies of replicas and the moves of buckets.
 */
#include "sql/catalog/monitor/operations.h"

#include "cluster/dictionary.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/statistics.h"
#include "cluster/table.h"
#include "sql/catalog/monitor/survey.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/metadata_wait.h"

/* One row. An empty text and a 0 in `connection_id`, `elapsed_us` or `total` stand for NULL. */
struct operation {
    struct slice kind, target, stage, unit, cancel;
    uint64_t node, connection_id, elapsed_us, done, total;
    double per_second;
};

static void put_unless_zero(struct info_row *row, uint64_t test, uint64_t number) {
    if (test == 0)
        info_null(row);
    else
        info_uint(row, number);
}

static enum status operation_emit(struct info_row *row, const struct survey *survey,
                                  const struct operation *operation) {
    const uint64_t total = operation->total == 0 ? 0 : MAX(operation->total, operation->done);
    const bool has_rate = total > 0 && operation->per_second > 0;
    const double left_s = has_rate ? (double)(total - operation->done) / operation->per_second : 0;
    info_text(row, operation->kind);
    info_text_or_null(row, operation->target);
    info_text_or_null(row, operation->stage);
    info_node_name(row, survey, operation->node);
    put_unless_zero(row, operation->connection_id, operation->connection_id);
    put_unless_zero(row, operation->elapsed_us, operation->elapsed_us / 1000000);
    put_unless_zero(row, total, operation->done);
    put_unless_zero(row, total, total);
    info_text_or_null(row, total == 0 ? SLICE_EMPTY : operation->unit);
    put_unless_zero(row, total,
                    total == 0 ? 0 : (uint64_t)(100 * (double)operation->done / (double)total));
    if (has_rate)
        info_double(row, (double)(uint64_t)MIN(operation->per_second * 100, 1e18) / 100);
    else
        info_null(row);
    put_unless_zero(row, has_rate, (uint64_t)MIN(left_s + 0.5, 1e9));
    info_text_or_null(row, operation->cancel);
    return info_emit(row);
}

static double rate_of(uint64_t count, uint64_t elapsed_us) {
    return elapsed_us == 0 ? 0 : (double)count * 1e6 / (double)elapsed_us;
}

/* ---- sessions ---- */

enum status stage_estimate(struct session *self, const struct session_stage *stage,
                           struct stage_progress *progress_out) {
    struct cluster *cluster = session_cluster(self);
    *progress_out = (struct stage_progress){0};
    if (stage->kind == STAGE_UNDO) {
        *progress_out = (struct stage_progress){true, stage->rows_done,
                                                MAX(stage->rows_done, (uint64_t)stage->pass_count)};
        return STATUS_OK;
    }
    if (stage->kind == STAGE_NONE || stage->pass_count == 0) return STATUS_OK;
    const struct table *table = schema_table_by_id(self->schema, stage->table_id);
    if (table == NULL) return STATUS_OK;
    enum status status = cluster_statistics_recount(cluster, self->waiter, table);
    const struct table_statistics *statistics = cluster_statistics(cluster, table);
    if (status != STATUS_OK || statistics == NULL) return status;
    uint64_t done = stage->rows_done;
    /* Until the change has made its first step, the shards report the previous index build. */
    if (stage->kind == STAGE_BUILD_INDEX &&
        table->definition->schema_version != stage->table_version)
        done += statistics->backfilled_rows;
    *progress_out =
        (struct stage_progress){true, done, MAX(done, statistics->rows * stage->pass_count)};
    return STATUS_OK;
}

/* The values by which a SQL daemon describes a session. */
enum session_value {
    AT_ID,
    AT_ELAPSED_US,
    AT_MEASURED_US, /* The time in which AT_GAINED was done. */
    AT_GAINED,
    AT_DONE,
    AT_STAGE,
    AT_TABLE_ID,
    AT_TABLE_VERSION,
    AT_PASS_COUNT,
    AT_KIND,
    AT_TARGET,
    AT_STEP,
    AT_UNIT,
    AT_TOTAL,
    SESSION_VALUES
};

static struct value text_value(const char *text) { return value_of_binary(slice_of_text(text)); }

/* Returns the table for whose metadata lock an ALTER waits before its first stage, or NULL. */
static const struct table_access *awaited_table(const struct session *session) {
    const struct ast_statement *statement = session->frame->statement;
    const struct metadata_wait *wait = session->metadata_wait;
    if (statement == NULL || wait->kind == METADATA_WAIT_NONE || wait->wanted.count == 0)
        return NULL;
    const bool is_alter =
        statement->kind == AST_ALTER_TABLE || statement->kind == AST_CREATE_INDEX ||
        statement->kind == AST_DROP_INDEX || statement->kind == AST_OPTIMIZE_TABLE;
    return is_alter ? &wait->wanted.items[0] : NULL;
}

static const char *table_title(struct arena *arena, struct slice database, struct slice table) {
    return arena_printf(arena, "%s.%s", arena_text(arena, database), arena_text(arena, table));
}

static void session_encode(const struct session *session, struct buffer *out) {
    const struct session_stage *stage = session->stage;
    const struct progress_report *report = stage->report;
    const uint64_t now_us = session->server->wall_us;
    struct value values[SESSION_VALUES];
    for (uint32_t i = 0; i < SESSION_VALUES; i++) values[i] = value_of_uint(0);
    values[AT_ID].u = session->id;
    if (report == NULL) {
        const struct table_access *awaited = awaited_table(session);
        values[AT_KIND] = text_value(stage->kind == STAGE_UNDO ? "undo" : "alter table");
        values[AT_STEP] = text_value(session->wait_state != NULL ? session->wait_state
                                                                 : stage_state(stage->kind));
        values[AT_UNIT] = text_value("rows");
        if (awaited != NULL)
            values[AT_TARGET] =
                text_value(table_title(out->arena, awaited->database, awaited->table));
        values[AT_ELAPSED_US].u = now_us - MIN(now_us, session->command->since_wall_us);
        values[AT_MEASURED_US].u = now_us - MIN(now_us, stage->since_wall_us);
        values[AT_DONE].u = stage->rows_done;
        values[AT_STAGE].u = stage->kind;
        values[AT_TABLE_ID].u = stage->table_id;
        values[AT_TABLE_VERSION].u = stage->table_version;
        values[AT_PASS_COUNT].u = stage->pass_count;
    } else {
        values[AT_ELAPSED_US].u = report->elapsed_us + now_us - MIN(now_us, report->wall_us);
        values[AT_MEASURED_US].u = report->elapsed_us;
        values[AT_GAINED].u = report->gained;
        values[AT_DONE].u = report->done;
        values[AT_KIND] = text_value(report->kind);
        values[AT_TARGET] = text_value(report->target);
        values[AT_STEP] = text_value(report->step);
        values[AT_UNIT] = text_value(report->unit);
        values[AT_TOTAL].u = report->total;
    }
    for (uint32_t i = 0; i < SESSION_VALUES; i++) value_encode(&values[i], out);
}

void operations_answer(const struct sql_server *server, struct buffer *out) {
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        if (session->stage->kind != STAGE_NONE || session->stage->report != NULL ||
            awaited_table(session) != NULL)
            session_encode(session, out);
    }
}

static enum status alter_describe(struct info_row *row, const struct value *values,
                                  struct operation *operation) {
    const struct session_stage stage = {.kind = (enum stage_kind)values[AT_STAGE].u,
                                        .table_id = values[AT_TABLE_ID].u,
                                        .table_version = values[AT_TABLE_VERSION].u,
                                        .pass_count = (uint32_t)values[AT_PASS_COUNT].u,
                                        .rows_done = values[AT_DONE].u};
    struct stage_progress progress;
    const enum status status = stage_estimate(row->session, &stage, &progress);
    const struct table *table = schema_table_by_id(row->session->schema, stage.table_id);
    if (table != NULL)
        operation->target = slice_of_text(
            table_title(row->arena, table->definition->database, table->definition->name));
    operation->done = progress.rows_done;
    operation->total = progress.rows_estimated;
    operation->per_second = rate_of(progress.rows_done, values[AT_MEASURED_US].u);
    return status;
}

static enum status sessions_emit(struct info_row *row, const struct survey *survey,
                                 struct slice answer) {
    struct reader reader = reader_of(answer);
    enum status status = STATUS_OK;
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        struct value values[SESSION_VALUES];
        for (uint32_t i = 0; i < SESSION_VALUES; i++) values[i] = value_decode(&reader, row->arena);
        if (reader.failed || values[AT_STAGE].u >= STAGE_COUNT) break;
        const unsigned long long id = values[AT_ID].u;
        struct operation operation = {
            .kind = sql_peer_text(&values[AT_KIND]),
            .target = sql_peer_text(&values[AT_TARGET]),
            .stage = sql_peer_text(&values[AT_STEP]),
            .unit = sql_peer_text(&values[AT_UNIT]),
            .cancel = slice_of_text(arena_printf(row->arena, "KILL QUERY %llu", id)),
            .node = NODE_SQL_FIRST + (id >> CONNECTION_SERIAL_BITS),
            .connection_id = id,
            .elapsed_us = MAX(values[AT_ELAPSED_US].u, (uint64_t)1),
            .done = values[AT_DONE].u,
            .total = values[AT_TOTAL].u,
            .per_second = rate_of(values[AT_GAINED].u, values[AT_MEASURED_US].u)};
        if (values[AT_STAGE].u != STAGE_NONE) status = alter_describe(row, values, &operation);
        if (status == STATUS_OK) status = operation_emit(row, survey, &operation);
    }
    return status;
}

/* ---- the controller ---- */

static struct slice json_text_of(const struct json *value) {
    return value != NULL && value->kind == JSON_STRING ? value->text : SLICE_EMPTY;
}

/* Returns the command that keeps a leaving host, which ends the changes of members for it. */
static struct slice leave_cancel(const struct json *moves, struct arena *arena) {
    const struct json *leaving = json_get(moves, "leaving");
    if (json_array_length(leaving) != 1) return SLICE_EMPTY;
    return slice_of_text(arena_printf(arena, "tessera leave --cancel %s",
                                      arena_text(arena, json_text_of(&leaving->items[0]))));
}

static struct operation step_describe(const struct json *meta, const struct json *step,
                                      struct arena *arena) {
    const struct json *name = json_get(step, "step"), *moving = json_get(meta, "rebalancing");
    struct operation operation = {.stage = json_text_of(json_get(step, "text")),
                                  .unit = SLICE_LITERAL("bytes"),
                                  .node = json_get_number(step, "node")};
    if (json_is_text(name, "rebalance")) {
        operation.kind = SLICE_LITERAL("bucket move");
        operation.cancel = SLICE_LITERAL("tessera scale --pause");
        operation.elapsed_us = json_get_number(moving, "elapsed_us");
        operation.done = json_get_number(moving, "bytes_done");
        operation.total = operation.done + json_get_number(moving, "bytes_left");
        operation.per_second = (double)json_get_number(moving, "bytes_per_second");
        return operation;
    }
    operation.kind =
        slice_of_text(json_is_text(name, "copy") ? "replica copy" : "membership change");
    if (json_get_number(step, "group") != 0)
        operation.target = slice_of_text(
            arena_printf(arena, "group %u", (unsigned)json_get_number(step, "group")));
    operation.cancel = leave_cancel(json_get(meta, "moves"), arena);
    operation.elapsed_us = json_get_number(step, "elapsed_us");
    operation.done = json_get_number(step, "copied_bytes");
    operation.total = json_get_number(step, "total_bytes");
    operation.per_second = (double)json_get_number(step, "bytes_per_second");
    return operation;
}

static enum status steps_emit(struct info_row *row, const struct survey *survey,
                              const struct json *meta) {
    const struct json *steps = json_get(json_get(meta, "moves"), "steps");
    enum status status = STATUS_OK;
    if (json_is_text(json_get(meta, "state"), "standby")) return STATUS_OK;
    for (uint32_t i = 0; i < json_array_length(steps) && status == STATUS_OK; i++) {
        const struct operation operation = step_describe(meta, &steps->items[i], row->arena);
        status = operation_emit(row, survey, &operation);
    }
    return status;
}

enum status info_tessera_operations(struct info_row *row) {
    struct survey survey;
    struct peer_query_answers answers = {0};
    struct buffer own = buffer_of(row->arena);
    enum status status = survey_take_for_process(row, SURVEY_CONTROLLERS, &survey);
    if (status == STATUS_OK)
        status = sql_peers_query(row->session, SQL_PEER_OPERATIONS, SLICE_EMPTY, &answers);
    if (status != STATUS_OK) return status;
    sql_peers_warn(row->session, &answers);
    operations_answer(row->session->server, &own);
    status = sessions_emit(row, &survey, buffer_slice(&own));
    for (uint32_t i = 0; i < answers.count && status == STATUS_OK; i++)
        status = sessions_emit(row, &survey, answers.items[i].text);
    for (uint32_t i = 0; i < survey.configuration->node_count && status == STATUS_OK; i++)
        if (survey.configuration->nodes[i].role == ROLE_META)
            status = steps_emit(row, &survey, json_get(survey.replies[i], "meta"));
    return status;
}
