/* connection_counts.c: the tables accounts, users and hosts of performance_schema, and
 * tessera.account_statistics.
 *
 * Each SQL daemon counts its sessions for each pair of a user and a client's host, and a reader
 * adds up the pairs of all daemons. A daemon never forgets a pair, so a session ends in the entry
 * in which it began. Pairs beyond the limit share the entry without names.
 */
#include "sql/catalog/monitor/connection_counts.h"

#include "base/slice_map.h"
#include "row/table/table.h"
#include "sql/catalog/monitor/session_rows.h"
#include "sql/catalog/privilege.h"
#include "sql/session/latency.h"
#include "sql/session/statement_sums.h"

#define PAIRS_MAX      10000
#define PAIR_BYTES_MAX 512 /* Enough for a user of 32 characters and a host of 255 bytes. */

/* The values of a row of SUBJECT_CONNECTION_COUNTS. */
enum count_value {
    COUNT_USER,
    COUNT_HOST,
    COUNT_CURRENT,
    COUNT_TOTAL,
    COUNT_STATEMENTS,
    COUNT_DURATION_NS,
    COUNT_FULL_SCANS,
    COUNT_MEMORY_BYTES,
    COUNT_VALUE_COUNT
};

struct pair_count {
    struct slice user, host;
    uint64_t current, total;
    struct statement_sums ended; /* The statements of the sessions that have ended. */
    /* These include the open sessions. They are computed for each list, so that a statement need
     * not look up its pair. */
    struct statement_sums all;
    uint64_t memory_bytes;
};

static void sums_add(struct statement_sums *sums, const struct statement_sums *more) {
    sums->count += more->count;
    sums->duration_ns += more->duration_ns;
    sums->full_scan_count += more->full_scan_count;
}

struct connection_counts {
    struct arena *arena;
    struct slice_map pairs; /* The keys are a user, a NUL and a host. */
};

static void counts_begin(struct connection_counts *counts, struct arena *arena,
                         struct chunk_source *source, uint64_t seed) {
    counts->arena = arena;
    slice_map_open(&counts->pairs, source, seed);
}

/* Finds or adds the entry of a pair. */
static struct pair_count *count_of(struct connection_counts *counts, struct slice user,
                                   struct slice host) {
    uint8_t bytes[PAIR_BYTES_MAX];
    user = slice_part(user, 0, PAIR_BYTES_MAX / 2 - 1);
    host = slice_part(host, 0, PAIR_BYTES_MAX / 2);
    if (user.size > 0) memcpy(bytes, user.data, user.size);
    bytes[user.size] = 0;
    if (host.size > 0) memcpy(bytes + user.size + 1, host.data, host.size);
    struct slice key = slice_of(bytes, user.size + 1 + host.size);
    struct pair_count *count = slice_map_find(&counts->pairs, key);
    if (count == NULL && counts->pairs.count >= PAIRS_MAX) {
        key = slice_of(bytes + user.size, 1);
        user = host = SLICE_EMPTY;
        count = slice_map_find(&counts->pairs, key);
    }
    if (count != NULL) return count;
    key = arena_copy(counts->arena, key);
    count = arena_new(counts->arena, struct pair_count);
    count->user = slice_part(key, 0, user.size);
    count->host = slice_part(key, user.size + 1, host.size);
    slice_map_put(&counts->pairs, key, count);
    return count;
}

/* ---- the counts of this daemon ---- */

struct connection_counts *connection_counts_open(struct sql_server *server) {
    struct connection_counts *counts = arena_new(&server->arena, struct connection_counts);
    counts_begin(counts, &server->arena, server->source, server->options.seed);
    return counts;
}

void connection_counts_close(struct connection_counts *counts) { slice_map_close(&counts->pairs); }

static struct pair_count *count_of_session(const struct session *session) {
    const struct identity *identity = session->identity;
    if (identity->transport == NULL) return NULL;
    return count_of(session->server->connection_counts, identity->user, identity->host);
}

void connection_counts_enter(const struct session *session) {
    struct pair_count *count = count_of_session(session);
    if (count == NULL) return;
    count->current++;
    count->total++;
}

void connection_counts_leave(const struct session *session) {
    struct pair_count *count = count_of_session(session);
    if (count == NULL) return;
    count->current--;
    sums_add(&count->ended, statement_sums_of(session));
}

static void add_open_sessions(struct sql_server *server) {
    const struct slice_map *pairs = &server->connection_counts->pairs;
    struct pair_count *count;
    for (uint32_t cursor = 0; (count = slice_map_next(pairs, &cursor, NULL)) != NULL;) {
        count->all = count->ended;
        count->memory_bytes = 0;
    }
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        count = count_of_session(session);
        if (count == NULL) continue;
        sums_add(&count->all, statement_sums_of(session));
        count->memory_bytes += session->memory.meter->used_bytes;
    }
}

void connection_counts_list(struct session_list *list) {
    const struct slice_map *pairs = &list->server->connection_counts->pairs;
    const struct pair_count *count;
    add_open_sessions(list->server);
    for (uint32_t cursor = 0; (count = slice_map_next(pairs, &cursor, NULL)) != NULL;) {
        if (!session_list_has_room(list)) return;
        const struct value values[COUNT_VALUE_COUNT] = {session_row_text(count->user),
                                                        session_row_text(count->host),
                                                        value_of_uint(count->current),
                                                        value_of_uint(count->total),
                                                        value_of_uint(count->all.count),
                                                        value_of_uint(count->all.duration_ns),
                                                        value_of_uint(count->all.full_scan_count),
                                                        value_of_uint(count->memory_bytes)};
        session_row_encode(values, COUNT_VALUE_COUNT, list->out);
    }
}

/* ---- the counts of the cluster ---- */

enum grouping { BY_USER = 1, BY_HOST = 2, WITH_STATEMENTS = 4 };

static enum status emit_count(struct info_row *row, const struct pair_count *count,
                              uint32_t grouping) {
    if (grouping & BY_USER) info_text_or_null(row, count->user);
    if (grouping & BY_HOST) info_text_or_null(row, count->host);
    info_uint(row, count->current);
    info_uint(row, count->total);
    if (grouping & WITH_STATEMENTS) {
        info_uint(row, count->all.count);
        info_uint(row, latency_ps(count->all.duration_ns));
        info_uint(row, count->all.full_scan_count);
        info_uint(row, count->memory_bytes);
    } else {
        info_nulls(row, 2); /* MAX_SESSION_CONTROLLED_MEMORY and MAX_SESSION_TOTAL_MEMORY */
    }
    return info_emit(row);
}

static enum status emit_counts(struct info_row *row, uint32_t grouping) {
    struct session *session = row->session;
    const struct session_rows_query query = {SUBJECT_CONNECTION_COUNTS, COUNT_VALUE_COUNT,
                                             viewer_of(session)};
    struct session_rows rows;
    enum status status =
        grouping & WITH_STATEMENTS
            ? privilege_check_global(session, PRIVILEGE(PROCESS))
            : info_check_performance_table(session, arena_text(row->arena, row->definition->name));
    if (status == STATUS_OK) status = session_rows_collect(session, &query, &rows);
    if (status != STATUS_OK) return status;
    struct connection_counts sums;
    counts_begin(&sums, session->frame->arena, session_source(session),
                 session->server->options.seed);
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct value *values = rows.items[i];
        struct pair_count *sum =
            count_of(&sums, grouping & BY_USER ? sql_peer_text(&values[COUNT_USER]) : SLICE_EMPTY,
                     grouping & BY_HOST ? sql_peer_text(&values[COUNT_HOST]) : SLICE_EMPTY);
        sum->current += session_row_number(&values[COUNT_CURRENT]);
        sum->total += session_row_number(&values[COUNT_TOTAL]);
        sum->all.count += session_row_number(&values[COUNT_STATEMENTS]);
        sum->all.duration_ns += session_row_number(&values[COUNT_DURATION_NS]);
        sum->all.full_scan_count += session_row_number(&values[COUNT_FULL_SCANS]);
        sum->memory_bytes += session_row_number(&values[COUNT_MEMORY_BYTES]);
        waiter_count(session->waiter, sizeof *sum);
    }
    const struct pair_count *sum;
    uint32_t cursor = 0;
    while (status == STATUS_OK && (sum = slice_map_next(&sums.pairs, &cursor, NULL)) != NULL)
        status = emit_count(row, sum, grouping);
    connection_counts_close(&sums);
    return status;
}

enum status info_connections_by_account(struct info_row *row) {
    return emit_counts(row, BY_USER | BY_HOST);
}

enum status info_connections_by_user(struct info_row *row) { return emit_counts(row, BY_USER); }

enum status info_connections_by_host(struct info_row *row) { return emit_counts(row, BY_HOST); }

enum status info_account_statistics(struct info_row *row) {
    return emit_counts(row, BY_USER | BY_HOST | WITH_STATEMENTS);
}
