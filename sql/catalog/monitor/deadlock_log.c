/* deadlock_log.c: the last deadlocks among row locks, and the table tessera.deadlocks.
 *
 * No process knows all about a deadlock. The shards know the locks, and each SQL daemon knows only
 * the statements of its own sessions. So a shard tells the daemon of each waiter just before the
 * cycle is broken (DEADLOCK_SIDE in wire/lock_report.h), and that daemon keeps the side in a ring.
 * A reader collects all rings, and follows the waits from each victim around its cycle.
 *
 * A side without a victim belongs to a cycle that another shard did not confirm (DEADLOCK-2), and
 * is never shown.
 */
#include "sql/catalog/monitor/deadlock_log.h"

#include "base/hash.h"
#include "base/yielding_sort.h"
#include "cluster/dictionary.h"
#include "row/type/temporal.h"
#include "sql/catalog/monitor/lock_survey.h"
#include "sql/catalog/privilege.h"

#define SIDES_KEPT      256
#define DEADLOCKS_SHOWN 100

struct kept_side {
    uint8_t *bytes; /* An encoded row, taken from the server's source, or NULL. */
    size_t size;
};

struct deadlock_log {
    struct sql_server *server;
    struct kept_side sides[SIDES_KEPT];
    uint32_t oldest; /* The place that the next side takes. */
};

/* ---- the sides of this daemon ---- */

static void side_free(struct deadlock_log *log, struct kept_side *side) {
    struct chunk_source *source = log->server->source;
    if (side->bytes != NULL) source->give(source, side->bytes, side->size);
}

static void side_keep(struct deadlock_log *log, struct slice row) {
    struct chunk_source *source = log->server->source;
    struct kept_side *side = &log->sides[log->oldest];
    side_free(log, side);
    *side = (struct kept_side){source->take(source, row.size), row.size};
    memcpy(side->bytes, row.data, row.size);
    log->oldest = (log->oldest + 1) % SIDES_KEPT;
}

static void lock_describe(const struct reported_lock *lock, struct value *out) {
    out[SIDE_LOCK_MODE] = value_of_uint(lock->mode);
    out[SIDE_LOCK_EXTENT] = value_of_uint(lock->extent);
    out[SIDE_LOCK_DATA] = session_row_text(lock->data);
}

static void on_side(void *context, const struct deadlocked_wait *wait) {
    struct deadlock_log *log = context;
    struct sql_server *server = log->server;
    const struct reported_lock *wanted = &wait->wanted;
    const struct lock_place place = lock_place_of(schema_current(server->options.cluster), NULL,
                                                  wanted->base_table_id, wanted->table_id);
    struct value values[SIDE_VALUE_COUNT] = {
        [SIDE_DEADLOCK_ID] = value_of_uint(wait->deadlock_id >> 1),
        [SIDE_WALL_US] = value_of_uint(server->wall_us),
        [SIDE_IS_VICTIM] = value_of_uint(wait->is_victim),
        [SIDE_TRX_ID] = value_of_uint(trx_id_of(wanted->incarnation, wanted->txn_number)),
        [SIDE_BLOCKING_TRX_ID] =
            value_of_uint(trx_id_of(wait->blocking.incarnation, wait->blocking.txn_number)),
        [SIDE_SHARD] = value_of_uint(wait->shard),
        [SIDE_TABLE_ID] = value_of_uint(wanted->table_id),
        [SIDE_DATABASE] = session_row_text(place.database),
        [SIDE_TABLE] = session_row_text(place.table),
        [SIDE_INDEX] = session_row_text(lock_index_name(&place, wanted->index_id))};
    lock_describe(wanted, &values[SIDE_WANTED]);
    lock_describe(&wait->blocking, &values[SIDE_BLOCKING]);
    struct arena arena;
    arena_open(&arena, server->source, 0);
    struct buffer row = buffer_of(&arena);
    if (wait->txn != NULL)
        open_transaction_describe(session_of_waiter(server, txn_facts_of(wait->txn).waiter),
                                  wait->txn, &arena, &values[SIDE_TRANSACTION]);
    session_row_encode(values, wait->txn != NULL ? SIDE_VALUE_COUNT : SIDE_TRANSACTION, &row);
    side_keep(log, buffer_slice(&row));
    arena_close(&arena);
}

struct deadlock_log *deadlock_log_open(struct sql_server *server) {
    struct deadlock_log *log = arena_new(&server->arena, struct deadlock_log);
    log->server = server;
    cluster_set_deadlock_listener(server->options.cluster,
                                  &(struct deadlock_listener){on_side, log});
    return log;
}

void deadlock_log_close(struct deadlock_log *log) {
    cluster_set_deadlock_listener(log->server->options.cluster, &(struct deadlock_listener){0});
    for (uint32_t i = 0; i < SIDES_KEPT; i++) side_free(log, &log->sides[i]);
}

void deadlock_log_list(struct session_list *list) {
    const struct deadlock_log *log = list->server->deadlocks;
    for (uint32_t i = 1; i <= SIDES_KEPT && list->viewer.sees_all; i++) {
        const struct kept_side *side = &log->sides[(log->oldest + SIDES_KEPT - i) % SIDES_KEPT];
        if (side->bytes != NULL) buffer_append(list->out, slice_of(side->bytes, side->size));
    }
}

/* ---- the deadlocks of the cluster ---- */

static uint64_t side_key(const struct value *side, enum side_value trx_id) {
    return hash_pair(session_row_number(&side[SIDE_DEADLOCK_ID]),
                     session_row_number(&side[trx_id]));
}

static int newest_first(const void *a, const void *b, void *unused) {
    const uint64_t a_us = session_row_number((const struct value *)a + SIDE_WALL_US);
    const uint64_t b_us = session_row_number((const struct value *)b + SIDE_WALL_US);
    (void)unused;
    return (a_us < b_us) - (a_us > b_us);
}

/* Enters the sides into the map, and returns those of the victims. A shard may have sent a side
 * twice, and then the newer one counts. */
static struct yielding_sort sides_index(struct session *session, const struct session_rows *rows,
                                        struct map *sides) {
    struct arena *arena = session->frame->arena;
    struct yielding_sort victims = {.items = arena_array(arena, const void *, rows->count),
                                    .compare = newest_first,
                                    .arena = arena,
                                    .waiter = session->waiter};
    for (uint32_t i = 0; i < rows->count; i++) {
        const struct value *side = rows->items[i];
        if (map_find(sides, side_key(side, SIDE_TRX_ID)) != NULL) continue;
        map_put(sides, side_key(side, SIDE_TRX_ID), &rows->items[i]);
        if (session_row_number(&side[SIDE_IS_VICTIM]) != 0) victims.items[victims.count++] = side;
    }
    return victims;
}

static struct deadlock cycle_follow(const struct map *sides, const struct value *victim) {
    struct deadlock deadlock = {.sides = {victim}, .side_count = 1};
    while (deadlock.side_count < DEADLOCK_SIDES_SHOWN_MAX) {
        const struct value *last = deadlock.sides[deadlock.side_count - 1];
        const struct value *const *next = map_find(sides, side_key(last, SIDE_BLOCKING_TRX_ID));
        for (uint32_t i = 0; i < deadlock.side_count && next != NULL; i++)
            if (deadlock.sides[i] == *next) next = NULL;
        if (next == NULL) break;
        deadlock.sides[deadlock.side_count++] = *next;
    }
    return deadlock;
}

enum status deadlocks_collect(struct session *session, uint32_t count_max,
                              struct deadlock **deadlocks_out, uint32_t *count_out) {
    const struct session_rows_query query = {SUBJECT_DEADLOCKS, SIDE_VALUE_COUNT,
                                             viewer_of(session)};
    struct session_rows rows;
    *deadlocks_out = arena_array(session->frame->arena, struct deadlock, count_max);
    *count_out = 0;
    enum status status = privilege_check_global(session, PRIVILEGE(PROCESS));
    if (status == STATUS_OK) status = session_rows_collect(session, &query, &rows);
    if (status != STATUS_OK) return status;
    struct map sides;
    map_open(&sides, session_source(session));
    struct yielding_sort victims = sides_index(session, &rows, &sides);
    status = yielding_sort(&victims);
    for (; status == STATUS_OK && *count_out < MIN(victims.count, count_max); ++*count_out)
        (*deadlocks_out)[*count_out] = cycle_follow(&sides, victims.items[*count_out]);
    map_close(&sides);
    return status;
}

struct slice deadlock_side_key(struct session *session, const struct value *side,
                               enum side_value lock) {
    const bool is_visible = lock_keys_are_visible(session, sql_peer_text(&side[SIDE_DATABASE]),
                                                  sql_peer_text(&side[SIDE_TABLE]));
    return is_visible ? sql_peer_text(&side[lock] + SIDE_LOCK_DATA) : SLICE_EMPTY;
}

/* ---- tessera.deadlocks ---- */

static void add_mode(struct info_row *row, const struct value *lock) {
    info_literal(row,
                 lock_mode_name((enum lock_mode)session_row_number(&lock[SIDE_LOCK_MODE]),
                                (enum lock_extent)session_row_number(&lock[SIDE_LOCK_EXTENT])));
}

/* Adds the columns from connection_id to query. */
static void add_transaction(struct info_row *row, const struct value *values) {
    if (value_is_null(&values[TRANSACTION_ID])) {
        info_nulls(row, 7);
        return;
    }
    info_uint(row, session_row_number(&values[TRANSACTION_CONNECTION_ID]));
    info_text_or_null(row, sql_peer_text(&values[TRANSACTION_USER]));
    info_text_or_null(row, sql_peer_text(&values[TRANSACTION_HOST]));
    info_text_or_null(row, sql_peer_text(&values[TRANSACTION_DATABASE]));
    info_uint(row, session_row_number(&values[TRANSACTION_AGE_US]) / US_PER_SECOND);
    info_uint(row, session_row_number(&values[TRANSACTION_ROWS_WRITTEN]));
    info_text_or_null(row, sql_peer_text(&values[TRANSACTION_QUERY]));
}

static enum status emit_side(struct info_row *row, const struct deadlock *deadlock, uint32_t at) {
    const struct value *side = deadlock->sides[at];
    info_uint(row, session_row_number(&side[SIDE_DEADLOCK_ID]));
    info_time(row, MAX(session_row_number(&deadlock->sides[0][SIDE_WALL_US]), (uint64_t)1));
    info_uint(row, at + 1);
    info_uint(row, at == 0);
    info_uint(row, session_row_number(&side[SIDE_TRX_ID]));
    add_transaction(row, &side[SIDE_TRANSACTION]);
    info_uint(row, session_row_number(&side[SIDE_SHARD]));
    info_text_or_null(row, sql_peer_text(&side[SIDE_DATABASE]));
    info_text_or_null(row, sql_peer_text(&side[SIDE_TABLE]));
    info_text_or_null(row, sql_peer_text(&side[SIDE_INDEX]));
    add_mode(row, &side[SIDE_WANTED]);
    info_text_or_null(row, deadlock_side_key(row->session, side, SIDE_WANTED));
    info_uint(row, session_row_number(&side[SIDE_BLOCKING_TRX_ID]));
    add_mode(row, &side[SIDE_BLOCKING]);
    return info_emit(row);
}

enum status info_deadlocks(struct info_row *row) {
    struct deadlock *deadlocks;
    uint32_t count;
    enum status status = deadlocks_collect(row->session, DEADLOCKS_SHOWN, &deadlocks, &count);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t at = 0; at < deadlocks[i].side_count && status == STATUS_OK; at++)
            status = emit_side(row, &deadlocks[i], at);
    return status;
}
