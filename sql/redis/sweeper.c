/* sweeper.c: deletes the fields of split hashes whose keys have gone, in the background.
 *
 * A SET does not read the old row, and the purge and SQL know nothing of fields. The sweeper
 * therefore walks through keyspace_hashes, and looks for the header of each id. One SQL daemon
 * always does this, and the others join it at a slower pace once they have served a Redis command.
 * It stores no position, because a pass can always start again, and two passes do no harm.
 *
 *   (SWEEPER-1) An id is garbage if the key that keyspace_hashes names has no header with that id.
 *       Each deletion confirms this under locks, because SQL can put a header back.
 *   (SWEEPER-2) An expired header counts until the purge has deleted it. A renewal or a corrected
 *       clock can bring it back until then (X17).
 *   (SWEEPER-3) Like the purge, it leaves a read-only cluster and an unfinished restore alone.
 *   (SWEEPER-4) Without the tables, it sends no request and sets no timer.
 *   (SWEEPER-5) A missing header may be one that a loader has yet to insert. The sweeper therefore
 *       deletes only hashes whose origin is that of the present tables (REDIS-TABLES-2). A copy of
 *       a row has another origin, until the sweeper has seen its header and *adopts* it.
 *   (SWEEPER-6) A cluster adopts nothing while it has a replication channel or no Redis clients.
 *       A copy that is not in use thus stays equal to its source.
 *   (SWEEPER-7) A transaction that deletes fields also deletes the owner, or moves it to a database
 *       that no client can select. A header that returns thus never yields a part of a hash.
 *
 * On every SQL daemon, the same task runs eviction.c and measures the tables for the metrics.
 */
#include "cluster/cluster.h"
#include "cluster/database_quota.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/table.h"
#include "row/text/collation.h"
#include "sql/redis/private.h"
#include "sql/statement/purger.h"
#include "sql/statement/replica/channel.h"

#define PAGE_HASHES      256
#define PAGE_PAUSE_US    200000 /* The pause after a page without garbage. */
#define PASS_PAUSE_US    1000000
#define MEASURE_PAUSE_US 10000000
#define FAILURE_PAUSE_US 50000 /* The pause after a round of eviction that has failed. */
#define BATCH_FIELDS_MAX 1000

enum { ID, DB, NAME, ORIGIN, HEADER, WIDTH };

/* ---- the session ---- */

static bool session_begin(const struct redis_sweeper *sweeper) {
    struct sql_server *server = sweeper->server;
    const struct session_options options = {.waiter = sweeper->waiter,
                                            .connection_id = sweeper_connection_id(server),
                                            .user = SLICE_LITERAL("system user"),
                                            .account_user = SLICE_LITERAL("system user"),
                                            .collation_id = COLLATION_DEFAULT,
                                            .stored_code = STORED_CODE_TRIGGERS};
    const struct {
        enum variable variable;
        int64_t value;
    } settings[] = {{VARIABLE_tessera_show_expired_rows, 1}, /* SWEEPER-2 */
                    {VARIABLE_transaction_read_only, 0},
                    {VARIABLE_max_execution_time, 0},
                    {VARIABLE_innodb_lock_wait_timeout, 1}};
    struct session *session = server->sweeper_session = session_open(server, &options);
    waiter_set_role(session->waiter, WAITER_MAINTENANCE, FLOW_SYSTEM);
    session->client.kind = PRINCIPAL_REDIS;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < ARRAY_COUNT(settings) && status == STATUS_OK; i++) {
        const struct value value = value_of_int(settings[i].value);
        status = settings_put(session, settings[i].variable, &value);
    }
    return status == STATUS_OK;
}

static void session_end(struct sql_server *server) {
    if (server->sweeper_session != NULL) session_close(server->sweeper_session);
    server->sweeper_session = NULL;
    arena_reset(&server->sweeper_arena);
}

bool redis_sweeper_submit(const struct redis_sweeper *sweeper, struct key_batch batch) {
    struct session *session = sweeper->server->sweeper_session;
    batch.arena = &sweeper->server->sweeper_arena;
    batch.description = SLICE_LITERAL("sweeping and evicting Redis keys");
    batch.is_atomic = true;
    return !session_must_close(session) && sweeper->waiter->cancel == CANCEL_NOT &&
           redis_may_clean(sweeper->server) && session_run_keys(session, &batch); /* SWEEPER-3 */
}

bool redis_sweeper_run(const struct redis_sweeper *sweeper, struct key_statement statement,
                       const struct value *values, struct key_operation *result_out) {
    *result_out =
        (struct key_operation){.kind = KEY_STATEMENT, .statement = &statement, .values = values};
    const bool is_done = redis_sweeper_submit(
        sweeper,
        (struct key_batch){.operations = result_out, .count = 1, .keeps_transaction = true});
    result_out->statement = NULL;
    return is_done;
}

static bool commit(const struct redis_sweeper *sweeper) {
    return redis_sweeper_submit(sweeper, (struct key_batch){0});
}

/* ---- one hash ---- */

static bool is_header_of(const struct value *header, uint64_t id) {
    return header->kind == VALUE_STRING && redis_split_header_id(value_slice(header)) == id;
}

bool redis_sweeper_adopt(const struct redis_sweeper *sweeper, uint32_t origin, uint64_t id,
                         const struct value *key) {
    const struct value values[] = {value_of_uint(origin), value_of_uint(id), key[0], key[1]};
    struct key_operation update;
    return redis_sweeper_run(sweeper,
                             REDIS_STATEMENT("UPDATE " REDIS_HASHES
                                             " SET origin = ? WHERE id = ? AND db = ? AND name = ?",
                                             4),
                             values, &update);
}

enum verdict { IS_GARBAGE, IS_KEPT, IS_UNKNOWN };

/* Locks the hash's owner and its key, and judges them (SWEEPER-1, SWEEPER-5). */
static enum verdict lock_hash(const struct redis_sweeper *sweeper, uint32_t origin, uint64_t id) {
    const struct key_statement find_owner = REDIS_STATEMENT(
        "SELECT db, name FROM " REDIS_HASHES " WHERE id = ? AND origin = ? FOR UPDATE", 2);
    const struct key_statement find_header =
        REDIS_STATEMENT("SELECT LEFT(value, 100) FROM " REDIS_KEYSPACE " FORCE INDEX (PRIMARY) "
                        "WHERE db = ? AND name = ? AND is_hash = 2 FOR SHARE",
                        2);
    const struct value values[] = {value_of_uint(id), value_of_uint(origin)};
    struct key_operation owner, header;
    if (!redis_sweeper_run(sweeper, find_owner, values, &owner)) return IS_UNKNOWN;
    if (owner.row_count == 0) return IS_KEPT;
    if (!redis_sweeper_run(sweeper, find_header, owner.rows, &header)) return IS_UNKNOWN;
    return header.row_count > 0 && is_header_of(header.rows, id) ? IS_KEPT : IS_GARBAGE;
}

/* Deletes some fields, or the owner if none is left. The last call thus waits until the shard has
 * applied the earlier ones (EVICTION-1). */
static bool delete_some(struct redis_sweeper *sweeper, uint64_t id, bool *is_gone_out) {
    const struct value values[] = {value_of_uint(id), value_of_uint(sweeper->batch_fields)};
    struct key_operation deletion;
    if (!redis_sweeper_run(sweeper,
                           REDIS_STATEMENT("DELETE FROM " REDIS_FIELDS " WHERE id = ? LIMIT ?", 2),
                           values, &deletion))
        return false;
    *is_gone_out = deletion.row_count == 0;
    const struct key_statement disowning = /* SWEEPER-7 */
        *is_gone_out ? REDIS_STATEMENT("DELETE FROM " REDIS_HASHES " WHERE id = ?", 1)
                     : REDIS_STATEMENT("UPDATE " REDIS_HASHES " SET db = 255 WHERE id = ?", 1);
    return redis_sweeper_run(sweeper, disowning, values, &deletion);
}

bool redis_sweeper_delete_hash(struct redis_sweeper *sweeper, uint32_t origin, uint64_t id) {
    for (bool is_gone = false; !is_gone;) {
        const enum verdict verdict = lock_hash(sweeper, origin, id);
        if (verdict != IS_GARBAGE) return verdict == IS_KEPT && commit(sweeper);
        /* A loader may have replaced a table between the statements (SWEEPER-5). */
        const bool is_done = delete_some(sweeper, id, &is_gone) &&
                             redis_tables_origin(sweeper->server) == origin && commit(sweeper);
        sweeper->batch_fields = is_done ? MIN(2 * sweeper->batch_fields, (uint64_t)BATCH_FIELDS_MAX)
                                        : (sweeper->batch_fields + 7) / 8;
        if (!is_done) return false;
        redis_eviction_note_progress(sweeper);
    }
    return true;
}

/* ---- a pass ---- */

static bool may_adopt(struct sql_server *server) { /* SWEEPER-6 */
    const struct schema *schema = schema_current(server->options.cluster);
    struct schema_cursor cursor = {0};
    struct replica_channel channel;
    return server->redis_counts.commands > 0 && schema != NULL &&
           !channel_next(schema, &cursor, &server->sweeper_arena, &channel);
}

/* Sweeps the next page, and returns the pause that follows it. */
static uint64_t sweep_page(struct redis_sweeper *sweeper, uint32_t origin) {
    const struct key_statement statement = REDIS_STATEMENT(
        "SELECT h.id, h.db, h.name, h.origin, LEFT(k.value, 100) FROM (SELECT * "
        "FROM " REDIS_HASHES " WHERE id > ? ORDER BY id LIMIT ?) h LEFT JOIN " REDIS_KEYSPACE
        " k FORCE INDEX (PRIMARY) "
        "ON k.db = h.db AND k.name = h.name AND k.is_hash = 2 ORDER BY h.id",
        2);
    const struct value values[] = {value_of_uint(sweeper->last_id), value_of_uint(PAGE_HASHES)};
    struct key_operation page;
    uint64_t pause_us = PAGE_PAUSE_US;
    if (!session_begin(sweeper) || !redis_sweeper_run(sweeper, statement, values, &page) ||
        !commit(sweeper))
        return PASS_PAUSE_US;
    const bool adopts = may_adopt(sweeper->server);
    for (uint64_t i = 0; i < page.row_count; i++) {
        const struct value *row = &page.rows[i * WIDTH];
        if (row[ID].kind != VALUE_UINT || row[ORIGIN].kind != VALUE_UINT)
            return PASS_PAUSE_US; /* SQL has altered the table. */
        const uint64_t id = sweeper->last_id = row[ID].u;
        const bool is_own = row[ORIGIN].u == origin, has_header = is_header_of(&row[HEADER], id);
        if (is_own && !has_header) {
            if (!redis_sweeper_delete_hash(sweeper, origin, id)) return PASS_PAUSE_US;
            pause_us = 0;
        } else if (!is_own && has_header && adopts) {
            if (!redis_sweeper_adopt(sweeper, origin, id, &row[DB]) || !commit(sweeper))
                return PASS_PAUSE_US;
        }
    }
    if (page.row_count >= PAGE_HASHES) return pause_us;
    sweeper->last_id = 0;
    return PASS_PAUSE_US;
}

/* ---- the task ---- */

/* Returns whether this daemon purges the table's first shard. */
static bool is_chosen(struct sql_server *server, const struct table *table) {
    const struct cluster *cluster = server->options.cluster;
    uint16_t *all, *own;
    return cluster_purge_shards(cluster, table, SHARDS_ALL, &server->sweeper_arena, &all) > 0 &&
           cluster_purge_shards(cluster, table, SHARDS_OWN, &server->sweeper_arena, &own) > 0 &&
           own[0] == all[0];
}

static void sweep(struct redis_sweeper *sweeper) {
    struct sql_server *server = sweeper->server;
    const uint32_t origin = redis_tables_origin(server);
    uint64_t pause_us = PASS_PAUSE_US;
    if (origin != 0 && redis_may_clean(server)) {
        if (is_chosen(server, redis_find_table(server, REDIS_HASHES_TABLE)))
            pause_us = sweep_page(sweeper, origin);
        else if (server->redis_counts.commands > 0)
            pause_us = sweep_page(sweeper, origin) *
                       MAX(cluster_sql_daemon_count(server->options.cluster), 1u);
    }
    sweeper->sweep_due_us = sweeper->waiter->now_us + pause_us;
}

/* Does one piece of work if any is due, and returns the time at which to call it again. */
static uint64_t step(struct redis_sweeper *sweeper) {
    struct sql_server *server = sweeper->server;
    const struct waiter *waiter = sweeper->waiter;
    if (!cluster_is_ready(server->options.cluster)) return UINT64_MAX;
    if (redis_find_table(server, REDIS_KEYSPACE_TABLE) == NULL) { /* SWEEPER-4 */
        server->redis_stored_bytes = 0;
        return UINT64_MAX;
    }
    if (!list_is_empty(&server->redis_room_requests)) {
        if (waiter->now_us < sweeper->eviction_due_us) return sweeper->eviction_due_us;
        /* Garbage goes first, because deleting it loses no key. */
        sweep(sweeper);
        session_end(server);
        if (!session_begin(sweeper) || !redis_eviction_round(sweeper))
            sweeper->eviction_due_us = waiter->now_us + FAILURE_PAUSE_US;
        return 0;
    }
    if (waiter->now_us >= sweeper->measure_due_us) {
        if (session_begin(sweeper))
            redis_measure_tables(server->sweeper_session, &server->sweeper_arena);
        sweeper->measure_due_us = waiter->now_us + MEASURE_PAUSE_US;
        return 0;
    }
    if (redis_find_table(server, REDIS_HASHES_TABLE) == NULL) return sweeper->measure_due_us;
    if (waiter->now_us < sweeper->sweep_due_us)
        return MIN(sweeper->sweep_due_us, sweeper->measure_due_us);
    sweep(sweeper);
    return 0;
}

void sql_server_sweep_redis(struct sql_server *server, struct waiter *waiter) {
    struct redis_sweeper sweeper = {
        .server = server, .waiter = waiter, .batch_fields = BATCH_FIELDS_MAX};
    while (waiter->cancel != CANCEL_SHUTDOWN) {
        waiter_clear_cancel(waiter);
        const uint64_t due_us = step(&sweeper);
        /* A new session has neither the error nor the effects of a KILL. */
        session_end(server);
        database_quota_forget(server->options.cluster, waiter);
        if (due_us == 0) {
            waiter_yield(waiter);
            continue;
        }
        server->sweeper_waiter = waiter;
        const enum status status =
            cluster_wait_change(server->options.cluster, waiter, WAIT_DEADLINE, due_us);
        server->sweeper_waiter = NULL;
        CHECK(status == STATUS_OK || waiter->cancel != CANCEL_NOT);
    }
}
