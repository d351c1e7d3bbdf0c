/* statement_pages.c: the requests for pages of statement statistics, and their answers.
 *
 *     request:  | subject | wishes | since_wall_us | cursor |   as varints
 *     answer:   | u64 cursor of the next page, or 0 | items |
 *
 * All other daemons are asked for their first page at once, and then one by one for the rest. A
 * daemon that stays silent therefore costs one timeout.
 */
#include "sql/catalog/monitor/statement_pages.h"

#include "base/planted.h"
#include "cluster/rpc/sql_peer.h"
#include "row/text/collation.h"
#include "sql/catalog/sql_peer.h"

#define PAGE_BYTES (256 * KIB)

/* ---- answering ---- */

/* The cursor is the serial number of the last session in the previous page. */
static uint64_t report_sessions(const struct sql_server *server, enum statement_list list,
                                const struct digest_page *page, struct buffer *out) {
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        const uint64_t serial = statement_record_session_serial(session);
        if (serial <= page->cursor) continue;
        statement_record_encode(session, list, out);
        if (out->size >= page->bytes_max) return serial;
    }
    return 0;
}

/* Appends the items of a page, and returns the next cursor. */
static uint64_t report(const struct sql_server *server, enum statement_subject subject,
                       const struct digest_page *page, struct buffer *out) {
    switch (subject) {
    case SUBJECT_DIGESTS:
    case SUBJECT_DIGEST_HISTOGRAMS: return digest_table_report(server->digests, page, out);
    case SUBJECT_INSTRUMENTS: digest_table_report_instruments(server->digests, out); return 0;
    case SUBJECT_HISTOGRAM: digest_table_encode_histogram(server->digests, out); return 0;
    case SUBJECT_CURRENT: return report_sessions(server, STATEMENTS_CURRENT, page, out);
    case SUBJECT_RECENT: return report_sessions(server, STATEMENTS_RECENT, page, out);
    case SUBJECT_SLOW_RUNS: return digest_table_report_slow_runs(server->digests, page, out);
    }
    UNREACHABLE();
}

static bool is_subject(uint64_t number) {
    return number >= SUBJECT_DIGESTS && number <= SUBJECT_SLOW_RUNS;
}

enum status statement_pages_answer(const struct sql_server *server, struct reader *question,
                                   struct buffer *out) {
    const uint64_t subject = reader_varint(question);
    struct digest_page page = {.wishes = (uint32_t)reader_varint(question),
                               .bytes_max = PAGE_BYTES};
    page.since_wall_us = reader_varint(question);
    page.cursor = reader_varint(question);
    if (question->failed || !is_subject(subject)) return STATUS_UNSUPPORTED;
    buffer_reserve(out, sizeof(uint64_t));
    out->size = sizeof(uint64_t);
    const uint64_t cursor = report(server, (enum statement_subject)subject, &page, out);
    store_le64(out->data, cursor);
    return STATUS_OK;
}

static void forget_statements(struct sql_server *server, enum statement_list list) {
    LIST_EACH(link, &server->sessions) {
        statement_record_forget(CONTAINER_OF(link, struct session, link), list);
    }
}

static void reset(struct sql_server *server, enum statement_subject subject) {
    switch (subject) {
    case SUBJECT_DIGESTS:
    case SUBJECT_SLOW_RUNS: digest_table_reset(server->digests, DIGEST_SUMMARIES); return;
    case SUBJECT_DIGEST_HISTOGRAMS: digest_table_reset(server->digests, DIGEST_HISTOGRAMS); return;
    case SUBJECT_INSTRUMENTS: digest_table_reset(server->digests, DIGEST_INSTRUMENTS); return;
    case SUBJECT_HISTOGRAM: digest_table_reset(server->digests, DIGEST_GLOBAL_HISTOGRAM); return;
    case SUBJECT_CURRENT: forget_statements(server, STATEMENTS_CURRENT); return;
    case SUBJECT_RECENT: forget_statements(server, STATEMENTS_RECENT); return;
    }
}

enum status statement_pages_answer_reset(struct sql_server *server, struct reader *question) {
    const uint64_t subject = reader_varint(question);
    if (question->failed || !is_subject(subject)) return STATUS_UNSUPPORTED;
    reset(server, (enum statement_subject)subject);
    return STATUS_OK;
}

/* ---- asking ---- */

enum status statement_pages_reset(struct session *session, enum statement_subject subject) {
    struct buffer question = buffer_of(session->frame->arena);
    struct peer_query_answers answers;
    buffer_append_varint(&question, subject);
    reset(session->server, subject);
    enum status status =
        sql_peers_query(session, SQL_PEER_RESET_STATEMENTS, buffer_slice(&question), &answers);
    if (status == STATUS_OK) sql_peers_warn(session, &answers);
    return status;
}

struct collection {
    struct session *session;
    const struct statement_request *request;
    struct arena *page_arena; /* Holds one page at a time. */
};

static struct slice question_of(const struct statement_request *request, uint64_t cursor,
                                struct arena *arena) {
    struct buffer question = buffer_of(arena);
    buffer_append_varint(&question, request->subject);
    buffer_append_varint(&question, request->wishes);
    buffer_append_varint(&question, request->since_wall_us);
    buffer_append_varint(&question, cursor);
    return buffer_slice(&question);
}

/* Passes the items of an answer on, and sets *cursor_out to the cursor of the next page. */
static enum status take_page(const struct collection *collection, struct slice answer,
                             uint64_t *cursor_out) {
    const struct statement_request *request = collection->request;
    struct waiter *waiter = collection->session->waiter;
    struct reader reader = reader_of(answer);
    *cursor_out = reader_u64(&reader);
    if (PLANTED(DROP_STATEMENT_PAGES)) *cursor_out = 0;
    enum status status =
        request->on_page(request->context, reader_take(&reader, reader_left(&reader)));
    waiter_count(waiter, answer.size);
    return status == STATUS_OK && waiter_must_stop(waiter) ? STATUS_CANCELLED : status;
}

static enum status collect_own(const struct collection *collection) {
    uint64_t cursor = 0;
    enum status status;
    do {
        arena_reset(collection->page_arena);
        struct reader question =
            reader_of(question_of(collection->request, cursor, collection->page_arena));
        struct buffer answer = buffer_of(collection->page_arena);
        status = statement_pages_answer(collection->session->server, &question, &answer);
        if (status == STATUS_OK) status = take_page(collection, buffer_slice(&answer), &cursor);
    } while (status == STATUS_OK && cursor != 0);
    return status;
}

/* Takes all pages of the daemon that has sent `first`. If the daemon falls silent, `first` gets the
 * status UNAVAILABLE. */
static enum status collect_peer(const struct collection *collection,
                                struct peer_query_answer *first) {
    struct session *session = collection->session;
    uint64_t cursor;
    enum status status = take_page(collection, first->text, &cursor);
    while (status == STATUS_OK && cursor != 0) {
        arena_reset(collection->page_arena);
        struct peer_query_answers answers;
        const struct peer_query_spec spec = {
            .topic = SQL_PEER_STATEMENTS,
            .node = first->node,
            .text = question_of(collection->request, cursor, collection->page_arena),
            .timeout_ms = SQL_PEER_TIMEOUT_MS};
        status = cluster_query_peers(session_cluster(session), session->waiter, &spec,
                                     collection->page_arena, &answers);
        if (status != STATUS_OK) return status;
        if (answers.count == 0 || answers.items[0].status != STATUS_OK) {
            first->status = STATUS_UNAVAILABLE;
            return STATUS_OK;
        }
        status = take_page(collection, answers.items[0].text, &cursor);
    }
    return status;
}

static enum status collect_peers(const struct collection *collection) {
    struct session *session = collection->session;
    struct peer_query_answers answers;
    enum status status =
        sql_peers_query(session, SQL_PEER_STATEMENTS,
                        question_of(collection->request, 0, session->frame->arena), &answers);
    for (uint32_t i = 0; i < answers.count && status == STATUS_OK; i++)
        if (answers.items[i].status == STATUS_OK)
            status = collect_peer(collection, &answers.items[i]);
    if (status == STATUS_OK) sql_peers_warn(session, &answers);
    return status;
}

enum status statement_pages_collect(struct session *session,
                                    const struct statement_request *request) {
    frame_push(session);
    const struct collection collection = {session, request, frame_add_arena(session)};
    enum status status = collect_own(&collection);
    if (status == STATUS_OK) status = collect_peers(&collection);
    frame_pop(session);
    return status;
}

/* ---- rows ---- */

void statement_table_text(struct info_row *row, struct slice text) {
    if (text.size == 0 || (row->columns >> row->at & 1) == 0) {
        info_null(row);
        return;
    }
    enum status status = charset_convert(CHARSET_UTF8MB4, CHARSET_UTF8MB3, text, row->arena, &text);
    (void)status; /* A string literal may hold any bytes. */
    info_text(row, text);
}

void statement_table_counts(struct info_row *row, const uint64_t counts[STATEMENT_COUNT_END]) {
    /* No plan chooses an index anew for each row, so SELECT_RANGE_CHECK and NO_GOOD_INDEX_USED are
     * always 0. */
    static const uint8_t order[] = {STATEMENT_ERRORS,
                                    STATEMENT_WARNINGS,
                                    STATEMENT_ROWS_AFFECTED,
                                    STATEMENT_ROWS_SENT,
                                    STATEMENT_ROWS_EXAMINED,
                                    STATEMENT_TMP_DISK_TABLES,
                                    STATEMENT_TMP_TABLES,
                                    STATEMENT_FULL_JOINS,
                                    STATEMENT_FULL_RANGE_JOINS,
                                    STATEMENT_RANGES,
                                    STATEMENT_COUNT_END,
                                    STATEMENT_SCANS,
                                    STATEMENT_SORT_MERGE_PASSES,
                                    STATEMENT_SORT_RANGES,
                                    STATEMENT_SORT_ROWS,
                                    STATEMENT_SORT_SCANS,
                                    STATEMENT_NO_INDEX_USED,
                                    STATEMENT_COUNT_END};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++)
        info_uint(row, order[i] == STATEMENT_COUNT_END ? 0 : counts[order[i]]);
}

enum status statement_table_emit(struct info_row *row) {
    struct waiter *waiter = row->session->waiter;
    if (row->wants == NULL || row->wants(row->to, row->values, UINT64_MAX)) return info_emit(row);
    row->at = 0;
    waiter_count(waiter, row->count * sizeof *row->values);
    return waiter_must_stop(waiter) ? STATUS_CANCELLED : STATUS_OK;
}
