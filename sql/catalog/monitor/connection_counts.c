/* connection_counts.c: the tables accounts, users and hosts of performance_schema.
 *
 * Each SQL daemon counts its sessions for each pair of a user and a client's host, and a reader
 * adds up the pairs of all daemons. A daemon never forgets a pair, so a session ends in the entry
 * in which it began. Pairs beyond the limit share the entry without names.
 */
#include "sql/catalog/monitor/connection_counts.h"

#include "base/slice_map.h"
#include "sql/catalog/monitor/session_rows.h"

#define PAIRS_MAX      10000
#define PAIR_BYTES_MAX 512 /* Enough for a user of 32 characters and a host of 255 bytes. */

/* The values of a row of SUBJECT_CONNECTION_COUNTS. */
enum count_value { COUNT_USER, COUNT_HOST, COUNT_CURRENT, COUNT_TOTAL, COUNT_VALUE_COUNT };

struct pair_count {
    struct slice user, host;
    uint64_t current, total;
};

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
    if (count != NULL) count->current--;
}

void connection_counts_list(struct session_list *list) {
    const struct slice_map *pairs = &list->server->connection_counts->pairs;
    const struct pair_count *count;
    for (uint32_t cursor = 0; (count = slice_map_next(pairs, &cursor, NULL)) != NULL;) {
        if (!session_list_has_room(list)) return;
        const struct value values[COUNT_VALUE_COUNT] = {
            session_row_text(count->user), session_row_text(count->host),
            value_of_uint(count->current), value_of_uint(count->total)};
        session_row_encode(values, COUNT_VALUE_COUNT, list->out);
    }
}

/* ---- the counts of the cluster ---- */

enum grouping { BY_USER = 1, BY_HOST = 2 };

static enum status emit_count(struct info_row *row, const struct pair_count *count,
                              uint32_t grouping) {
    if (grouping & BY_USER) info_text_or_null(row, count->user);
    if (grouping & BY_HOST) info_text_or_null(row, count->host);
    info_uint(row, count->current);
    info_uint(row, count->total);
    info_nulls(row, 2); /* MAX_SESSION_CONTROLLED_MEMORY and MAX_SESSION_TOTAL_MEMORY */
    return info_emit(row);
}

static enum status emit_counts(struct info_row *row, const char *table, uint32_t grouping) {
    struct session *session = row->session;
    const struct session_rows_query query = {SUBJECT_CONNECTION_COUNTS, COUNT_VALUE_COUNT,
                                             viewer_of(session)};
    struct session_rows rows;
    enum status status = info_check_performance_table(session, table);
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
    return emit_counts(row, "accounts", BY_USER | BY_HOST);
}

enum status info_connections_by_user(struct info_row *row) {
    return emit_counts(row, "users", BY_USER);
}

enum status info_connections_by_host(struct info_row *row) {
    return emit_counts(row, "hosts", BY_HOST);
}
