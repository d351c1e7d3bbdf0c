/* info_table_io.c: performance_schema's summaries of reads and writes by table and by index.
 *
 * Each SQL daemon counts for its own statements (cluster/monitor/table_io.c). SQL_PEER_TABLE_IO
 * lists table ids. For each in turn, the reply has the number of indexes that were used, and each
 * one's id and summaries. All are encoded values. While a table is visited, row->context points to
 * its sums: one struct index_io for each index, and a last one for accesses without an index.
 */
#include "cluster/monitor/tables.h"
#include "cluster/rpc/sql_peer.h"
#include "row/table/table.h"
#include "sql/catalog/monitor/table_window.h"
#include "sql/catalog/sql_peer.h"

/* ---- between SQL daemons ---- */

static void number_encode(uint64_t number, struct buffer *out) {
    const struct value value = value_of_uint(number);
    value_encode(&value, out);
}

void table_io_answer(struct cluster *cluster, struct reader *question, struct buffer *out) {
    for (uint32_t n = 0; n < WINDOW_TABLES_MAX && reader_left(question) > 0; n++) {
        const struct index_io *indexes;
        const uint32_t count =
            cluster_table_io(cluster, value_decode(question, out->arena).u, &indexes);
        number_encode(count, out);
        for (uint32_t i = 0; i < count; i++) {
            number_encode(indexes[i].index_id, out);
            for (uint32_t kind = 0; kind < IO_KIND_COUNT; kind++) {
                const struct io_summary *summary = &indexes[i].of[kind];
                number_encode(summary->row_count, out);
                number_encode(summary->total_us, out);
                number_encode(summary->row_ns_min, out);
                number_encode(summary->row_ns_max, out);
            }
        }
    }
}

/* Returns the position among a table's sums. The hidden primary key of a table without one is no
 * index for MySQL, and neither is an index that has been dropped. */
static uint32_t position_of(const struct table_definition *definition, uint64_t index_id) {
    uint32_t index = table_row_id_column(definition) >= 0 ? 1 : 0;
    while (index < definition->index_count && definition->indexes[index].id != index_id) index++;
    return index;
}

static void answer_add(const struct table_window *window, struct slice answer,
                       struct index_io **sums) {
    struct reader reader = reader_of(answer);
    for (uint32_t t = 0; t < window->count; t++) {
        if (window->tables[t].base == NULL) continue;
        for (uint64_t left = value_decode(&reader, window->arena).u; left > 0; left--) {
            const uint32_t index =
                position_of(window->tables[t].definition, value_decode(&reader, window->arena).u);
            for (uint32_t kind = 0; kind < IO_KIND_COUNT; kind++) {
                struct io_summary summary = {.row_count = value_decode(&reader, window->arena).u};
                summary.total_us = value_decode(&reader, window->arena).u;
                summary.row_ns_min = value_decode(&reader, window->arena).u;
                summary.row_ns_max = value_decode(&reader, window->arena).u;
                if (reader.failed) return;
                io_summary_merge(&sums[t][index].of[kind], &summary);
            }
        }
    }
}

static enum status sums_fetch(struct info_row *row, struct table_window *window,
                              struct index_io **sums) {
    struct session *session = row->session;
    struct buffer question = buffer_of(window->arena), own = buffer_of(window->arena);
    struct peer_query_answers answers;
    for (uint32_t t = 0; t < window->count; t++) {
        const struct table_definition *definition = window->tables[t].definition;
        if (window->tables[t].base == NULL) continue;
        sums[t] = arena_array(window->arena, struct index_io, definition->index_count + 1u);
        number_encode(definition->id, &question);
    }
    if (question.size == 0) return STATUS_OK;
    struct reader reader = reader_of(buffer_slice(&question));
    table_io_answer(session_cluster(session), &reader, &own);
    answer_add(window, buffer_slice(&own), sums);
    frame_push(session)->arena = window->arena;
    const enum status status =
        sql_peers_query(session, SQL_PEER_TABLE_IO, buffer_slice(&question), &answers);
    frame_pop(session);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    for (uint32_t i = 0; i < answers.count; i++) answer_add(window, answers.items[i].text, sums);
    if (!window->has_warned) window->has_warned = sql_peers_warn(session, &answers);
    return STATUS_OK;
}

static enum status io_handle(struct info_row *row, struct table_window *window) {
    struct index_io **sums = arena_array(window->arena, struct index_io *, window->count);
    enum status status = sums_fetch(row, window, sums);
    for (uint32_t t = 0; t < window->count && status == STATUS_OK; t++) {
        row->context = sums[t];
        if (sums[t] != NULL)
            status = window->visit(row, window->tables[t].definition, window->tables[t].base);
    }
    return status;
}

enum status info_table_io_truncate(struct session *session) {
    struct peer_query_answers answers;
    cluster_reset_io(session_cluster(session));
    const enum status status =
        sql_peers_query(session, SQL_PEER_RESET_TABLE_IO, SLICE_EMPTY, &answers);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    sql_peers_warn(session, &answers);
    return STATUS_OK;
}

/* ---- rows ---- */

/* Adds the count, and the sum, minimum, average and maximum in picoseconds, of the kinds from
 * `first` to before `end`. Like MySQL's timers, the sum wraps around after 213 days. */
static void put_summary(struct info_row *row, const struct index_io *io, uint32_t first,
                        uint32_t end) {
    struct io_summary sum = {0};
    for (uint32_t kind = first; kind < end; kind++) io_summary_merge(&sum, &io->of[kind]);
    info_uint(row, sum.row_count);
    info_uint(row, sum.total_us * 1000000);
    info_uint(row, sum.row_ns_min * 1000);
    info_uint(row, sum.row_count == 0 ? 0 : sum.total_us * 1000 / sum.row_count * 1000);
    info_uint(row, sum.row_ns_max * 1000);
}

static void put_object(struct info_row *row, const struct table_definition *definition) {
    info_literal(row, "TABLE");
    info_text(row, definition->database);
    info_text(row, definition->name);
}

static enum status summaries_emit(struct info_row *row, const struct index_io *io) {
    put_summary(row, io, IO_FETCH, IO_ROWS_END);  /* STAR */
    put_summary(row, io, IO_FETCH, IO_INSERT);    /* READ */
    put_summary(row, io, IO_INSERT, IO_ROWS_END); /* WRITE */
    for (uint32_t kind = 0; kind < IO_ROWS_END; kind++) put_summary(row, io, kind, kind + 1);
    return info_emit(row);
}

static enum status table_emit(struct info_row *row, const struct table_definition *definition,
                              const struct table *base) {
    const struct index_io *sums = row->context;
    struct index_io all = {0};
    (void)base;
    for (uint32_t index = 0; index <= definition->index_count; index++)
        for (uint32_t kind = 0; kind < IO_KIND_COUNT; kind++)
            io_summary_merge(&all.of[kind], &sums[index].of[kind]);
    put_object(row, definition);
    return summaries_emit(row, &all);
}

enum status info_table_io_by_table(struct info_row *row) {
    return table_window_each(row, io_handle, table_emit);
}

/* As in MySQL, the row without an index name exists only once it has a count. */
static enum status indexes_emit(struct info_row *row, const struct table_definition *definition,
                                const struct table *base) {
    const struct index_io *sums = row->context, *rest = &sums[definition->index_count];
    enum status status = STATUS_OK;
    uint64_t rest_count = 0;
    (void)base;
    for (uint32_t index = table_row_id_column(definition) >= 0 ? 1 : 0;
         index < definition->index_count && status == STATUS_OK; index++) {
        if (definition->indexes[index].state != INDEX_PUBLIC) continue;
        put_object(row, definition);
        info_text(row, definition->indexes[index].name);
        status = summaries_emit(row, &sums[index]);
    }
    for (uint32_t kind = 0; kind < IO_ROWS_END; kind++) rest_count += rest->of[kind].row_count;
    if (status != STATUS_OK || rest_count == 0) return status;
    put_object(row, definition);
    info_null(row);
    return summaries_emit(row, rest);
}

enum status info_table_io_by_index(struct info_row *row) {
    return table_window_each(row, io_handle, indexes_emit);
}

/* InnoDB's table locks appear only in the EXTERNAL columns, so the other kinds are 0 here too. */
static enum status lock_waits_emit(struct info_row *row, const struct table_definition *definition,
                                   const struct table *base) {
    enum { OTHER_KIND_COUNT = 4 };
    const struct index_io *sums = row->context, *io = &sums[definition->index_count];
    (void)base;
    put_object(row, definition);
    put_summary(row, io, IO_WAIT_TO_READ, IO_KIND_COUNT);
    for (uint32_t kind = IO_WAIT_TO_READ; kind < IO_KIND_COUNT; kind++)
        put_summary(row, io, kind, kind + 1);
    for (uint32_t kind = IO_WAIT_TO_READ; kind < IO_KIND_COUNT; kind++) {
        for (uint32_t i = 0; i < OTHER_KIND_COUNT; i++) put_summary(row, io, kind, kind);
        put_summary(row, io, kind, kind + 1);
    }
    return info_emit(row);
}

enum status info_table_lock_waits(struct info_row *row) {
    return table_window_each(row, io_handle, lock_waits_emit);
}
