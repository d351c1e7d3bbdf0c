/* session_rows.c: rows about the sessions of all SQL daemons.
 *
 *     request   | u8 subject | viewer |
 *     reply     | u32 incarnation | u8 is cut | row | row .. |
 *     row       | u8 number of values | encoded values |
 */
#include "sql/catalog/monitor/session_rows.h"

#include "base/grow.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/topology.h"
#include "row/text/collation.h"

#define LIST_BYTES_MAX (8 * MIB)
#define HEAD_BYTES     5

struct value session_row_text(struct slice text) {
    return text.size == 0 ? value_null() : value_of_system_text(text);
}

/* ---- the list of this daemon ---- */

bool session_list_has_room(struct session_list *list) {
    list->is_cut = list->out->size >= LIST_BYTES_MAX;
    return !list->is_cut;
}

void session_row_encode(const struct value *values, uint32_t count, struct buffer *out) {
    CHECK(count <= UINT8_MAX);
    buffer_append_byte(out, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) value_encode(&values[i], out);
}

enum status session_rows_answer(struct sql_server *server, struct reader *question,
                                struct buffer *out) {
    static void (*const listers[SUBJECT_COUNT])(struct session_list *) = {
        [SUBJECT_TRANSACTIONS] = open_transactions_list,
        [SUBJECT_DEADLOCKS] = deadlock_log_list,
        [SUBJECT_THREADS] = threads_list,
        [SUBJECT_ATTRIBUTES] = connect_attributes_list,
        [SUBJECT_VARIABLES] = user_variables_list,
        [SUBJECT_CONNECTION_COUNTS] = connection_counts_list};
    const uint8_t subject = reader_u8(question), head[HEAD_BYTES] = {0};
    struct session_list list = {server, viewer_decode(question, out->arena), out, false};
    if (question->failed || subject >= SUBJECT_COUNT) return STATUS_UNSUPPORTED;
    CHECK(out->size == 0);
    buffer_append(out, slice_of(head, sizeof head));
    listers[subject](&list);
    store_le32(out->data, cluster_incarnation(server->options.cluster));
    out->data[HEAD_BYTES - 1] = list.is_cut;
    return STATUS_OK;
}

/* ---- the lists of all daemons ---- */

struct collector {
    struct session *session;
    uint32_t width, capacity;
    struct session_rows *rows;
    uint32_t list_count;
};

static void list_take(struct collector *collector, struct slice text) {
    struct arena *arena = collector->session->frame->arena;
    struct session_rows *rows = collector->rows;
    struct reader reader = reader_of(text);
    const uint32_t incarnation = reader_u32(&reader);
    const bool is_cut = reader_u8(&reader) != 0;
    while (reader_left(&reader) > 0 && !arena_over_budget(arena)) {
        struct value *values = arena_array(arena, struct value, collector->width);
        const uint32_t count = reader_u8(&reader);
        for (uint32_t i = 0; i < MAX(count, collector->width); i++) {
            const struct value value = i < count ? value_decode(&reader, arena) : value_null();
            if (i < collector->width) values[i] = value;
        }
        if (reader.failed) break;
        rows->items =
            array_grow(arena, rows->items, rows->count, &collector->capacity, sizeof *rows->items);
        rows->items[rows->count++] = values;
        waiter_count(collector->session->waiter, collector->width * sizeof *values);
    }
    collector->list_count++;
    if (!is_cut && !reader.failed) rows->incarnations[rows->incarnation_count++] = incarnation;
}

enum status session_rows_collect(struct session *session, const struct session_rows_query *query,
                                 struct session_rows *rows_out) {
    struct arena *arena = session->frame->arena;
    struct buffer question = buffer_of(arena), own = buffer_of(arena);
    struct peer_query_answers answers;
    *rows_out = (struct session_rows){0};
    buffer_append_byte(&question, (uint8_t)query->subject);
    viewer_encode(&query->viewer, &question);
    struct reader own_question = reader_of(buffer_slice(&question));
    enum status status = session_rows_answer(session->server, &own_question, &own);
    CHECK(status == STATUS_OK);
    status = sql_peers_query(session, SQL_PEER_SESSION_ROWS, buffer_slice(&question), &answers);
    if (status != STATUS_OK) return status;
    struct collector collector = {.session = session, .width = query->width, .rows = rows_out};
    rows_out->incarnations = arena_array(arena, uint32_t, answers.count + 1);
    list_take(&collector, buffer_slice(&own));
    for (uint32_t i = 0; i < answers.count; i++)
        if (answers.items[i].status == STATUS_OK) list_take(&collector, answers.items[i].text);
    if (arena_over_budget(arena)) return diagnostics_over_budget(session->frame->diagnostics);
    sql_peers_warn(session, &answers);
    if (rows_out->incarnation_count < collector.list_count)
        diagnostics_warn_text(session->frame->diagnostics, ER_UNKNOWN_ERROR,
                              "The result is incomplete, because a SQL daemon lists at most %d MiB "
                              "about its sessions",
                              (int)(LIST_BYTES_MAX / MIB));
    return STATUS_OK;
}
