/* backup_client.c: the workload of kept snapshots. The invariants are in the header. */
#include "sim/workload/backup_client.h"

#include "cluster/dictionary.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "row/format/key.h"

#define PAUSE_US_MAX   10000
#define WAIT_US_MAX    150000
#define LEASE_MS       5000
#define SHORT_LEASE_MS 100
#define EXTRA_FACTOR   1000

#define IDS "WITH RECURSIVE s (id) AS (SELECT 1 UNION SELECT id + 1 FROM s WHERE id < %u) "

static const char *const table_names[BACKUP_TABLE_COUNT] = {"accounts", "scratch"};

static struct history *history_of(const struct backup_client *client) {
    return client->sql_client.options.common.history;
}

static struct cluster *cluster_of(const struct backup_client *client) {
    return client->sql_client.options.common.cluster;
}

static void wait_a_while(struct backup_client *client) {
    sql_client_sleep(&client->sql_client, random_below(&client->sql_client.random, WAIT_US_MAX));
}

/* ---- Writing and changing ---- */

static void make_tables(struct backup_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS kept") && sql_run(&answer, "USE kept");
    if (is_made && !client->history->has_accounts)
        is_made =
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS accounts (id INT PRIMARY KEY, "
                             "balance INT NOT NULL)") &&
            sql_run(&answer, "INSERT IGNORE INTO accounts (id, balance) " IDS "SELECT id, 0 FROM s",
                    BACKUP_ACCOUNT_COUNT);
    client->history->has_accounts |= is_made;
    client->sql_client.has_tables = is_made;
}

static void transfer(struct backup_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t from =
        (uint32_t)random_range(&client->sql_client.random, 1, BACKUP_ACCOUNT_COUNT);
    (void)sql_run(&answer,
                  "UPDATE accounts SET balance = balance + IF(id = %u, -7, 7) WHERE id IN (%u, %u)",
                  from, from, (from + 12) % BACKUP_ACCOUNT_COUNT + 1);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void change(struct backup_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct random *random = &client->sql_client.random;
    switch (random_below(random, 8)) {
    case 0:
    case 1:
        if (!sql_run(&answer, "ALTER TABLE accounts ADD extra BIGINT NOT NULL DEFAULT 0 FIRST"))
            (void)sql_run(&answer, "ALTER TABLE accounts DROP extra");
        else
            (void)sql_run(&answer, "UPDATE accounts SET extra = id * %u", EXTRA_FACTOR);
        break;
    case 2:
        if (!sql_run(&answer, "CREATE INDEX by_balance ON accounts (balance)"))
            (void)sql_run(&answer, "DROP INDEX by_balance ON accounts");
        break;
    case 3:
        (void)sql_run(&answer, "ALTER TABLE accounts MODIFY balance %s NOT NULL",
                      random_chance(random, 0.5) ? "INT" : "BIGINT");
        break;
    case 4: (void)sql_run(&answer, "TRUNCATE scratch"); break;
    case 5: (void)sql_run(&answer, "DROP TABLE IF EXISTS scratch"); break;
    default:
        if (sql_run(&answer, "CREATE TABLE IF NOT EXISTS scratch (id INT PRIMARY KEY) "
                             "PARTITION BY HASH (id) PARTITIONS 2"))
            (void)sql_run(&answer, "INSERT IGNORE INTO scratch " IDS "SELECT id FROM s",
                          BACKUP_ACCOUNT_COUNT);
    }
    history_of(client)->changes += answer.error == 0;
}

/* ---- Reading ---- */

struct reading {
    struct backup_client *client;
    struct txn *txn;
    const struct table *table;
    uint64_t ids; /* One bit for each id that was read. */
    uint32_t row_count, filled_count;
    int64_t balance;
};

static int64_t column_read(const struct reading *reading, struct slice row, const char *name) {
    const int32_t column = table_find_column(reading->table->definition, slice_of_text(name));
    if (column < 0) return 0;
    return row_value(reading->table->layout, row, (uint32_t)column,
                     &reading->client->sql_client.arena)
        .i;
}

/* Reads one batch after the spec's key, and moves that key on, as a backup does with each file. */
static enum status batch_read(struct reading *reading, struct bucket_scan_spec *spec) {
    struct arena *arena = &reading->client->sql_client.arena;
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open_buckets(reading->txn, spec, arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    const uint32_t count = status == STATUS_OK ? MIN(batch.count, 15u) : 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct slice row = batch.rows[i].bytes;
        const int64_t id = column_read(reading, row, "id");
        reading->ids |= (uint64_t)1 << (id & 63);
        reading->row_count++;
        reading->balance += column_read(reading, row, "balance");
        reading->filled_count += column_read(reading, row, "extra") == id * EXTRA_FACTOR;
        struct buffer key = buffer_of(arena);
        key_of_row(reading->table->index_keys[0], row, &key);
        spec->after_key = buffer_slice(&key);
    }
    scan_close(scan);
    return status;
}

static enum status pieces_read(struct reading *reading) {
    struct backup_client *client = reading->client;
    const struct partitioning *partitioning = reading->table->definition->partitioning;
    struct slice *sets;
    const uint32_t set_count =
        cluster_bucket_sets(cluster_of(client), &client->sql_client.arena, &sets);
    wait_a_while(client);
    enum status status = STATUS_END;
    for (uint32_t i = 0; i < set_count * (partitioning == NULL ? 1u : partitioning->count); i++) {
        struct bucket_scan_spec spec = {
            .table = reading->table,
            .partition = (uint16_t)(partitioning == NULL ? 0 : i / set_count + 1),
            .buckets = sets[i % set_count]};
        while ((status = batch_read(reading, &spec)) == STATUS_OK) continue;
        if (status != STATUS_END) return status;
    }
    return STATUS_OK;
}

/* BACKUP-CLIENT-2 */
static void rows_check(const struct reading *reading, enum backed_up_table which) {
    struct history *history = history_of(reading->client);
    const uint32_t count = reading->row_count;
    bool is_whole = count == (uint32_t)__builtin_popcountll(reading->ids) &&
                    (count == BACKUP_ACCOUNT_COUNT || (count == 0 && which == BACKUP_SCRATCH));
    history->comparisons++;
    if (!is_whole || reading->balance != 0 || reading->filled_count % BACKUP_ACCOUNT_COUNT != 0)
        history_violation(history, FOUND_SNAPSHOT,
                          "backup: %s has %u rows, %u of them filled, with the balance %ld",
                          table_names[which], count, reading->filled_count, (long)reading->balance);
}

static enum status table_read(struct backup_client *client, const struct backup_snapshot *snapshot,
                              enum backed_up_table which) {
    struct sql_client *sql_client = &client->sql_client;
    if (snapshot->table_ids[which] == 0) return STATUS_OK;
    struct reading reading = {
        .client = client,
        .txn = kept_open_txn(cluster_of(client), &sql_client->waiter, &snapshot->name)};
    if (reading.txn == NULL) return STATUS_SNAPSHOT_ENDED;
    enum status status = kept_read_table(reading.txn, snapshot->table_ids[which],
                                         &sql_client->arena, &reading.table);
    if (status == STATUS_NOT_FOUND ||
        (status == STATUS_OK &&
         reading.table->definition->schema_version != snapshot->schema_versions[which]))
        history_violation(history_of(client), FOUND_SNAPSHOT, /* BACKUP-CLIENT-1 */
                          "backup: the definition of %s is not the one at snapshot %lu",
                          table_names[which], (unsigned long)snapshot->name.snapshot);
    if (status == STATUS_OK) status = pieces_read(&reading);
    if (status == STATUS_OK) rows_check(&reading, which);
    uint64_t floor;
    txn_rollback(reading.txn, &floor);
    return status;
}

static enum status tables_read(struct backup_client *client,
                               const struct backup_snapshot *snapshot) {
    enum status status = table_read(client, snapshot, BACKUP_ACCOUNTS);
    return status == STATUS_OK ? table_read(client, snapshot, BACKUP_SCRATCH) : status;
}

static bool snapshot_take(struct backup_client *client, uint32_t lease_ms,
                          struct backup_snapshot *snapshot_out) {
    struct cluster *cluster = cluster_of(client);
    struct schema *schema = schema_hold(cluster);
    *snapshot_out = (struct backup_snapshot){0};
    for (uint32_t i = 0; i < BACKUP_TABLE_COUNT; i++) {
        const struct table *table =
            schema_table(schema, SLICE_LITERAL("kept"), slice_of_text(table_names[i]));
        if (table == NULL) continue;
        snapshot_out->table_ids[i] = (uint32_t)table->definition->id;
        snapshot_out->schema_versions[i] = table->definition->schema_version;
    }
    enum status status =
        kept_take(cluster, &client->sql_client.waiter, schema, lease_ms, &snapshot_out->name);
    schema_release(cluster, schema);
    return status == STATUS_OK;
}

/* The controller refuses the DDL of a daemon that it has declared dead (V5). */
static bool daemon_has_lived(struct backup_client *client, uint32_t incarnation) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    return sql_run(&answer, "CREATE OR REPLACE VIEW alive AS SELECT 1") &&
           cluster_incarnation(cluster_of(client)) == incarnation;
}

static void take_and_read(struct backup_client *client) {
    struct waiter *waiter = &client->sql_client.waiter;
    const uint32_t incarnation = cluster_incarnation(cluster_of(client));
    const uint64_t until_us = waiter->now_us + (uint64_t)LEASE_MS * 1000;
    struct backup_snapshot snapshot;
    if (!snapshot_take(client, LEASE_MS, &snapshot)) return;
    client->history->last = snapshot;
    const enum status status = tables_read(client, &snapshot);
    const bool is_lost = status == STATUS_OLD_SCHEMA && waiter->now_us < until_us;
    kept_release(cluster_of(client), &snapshot.name);
    if (is_lost && daemon_has_lived(client, incarnation))
        history_violation(history_of(client), FOUND_LOST, /* BACKUP-CLIENT-3 */
                          "backup: a table of snapshot %lu was freed while it was kept",
                          (unsigned long)snapshot.name.snapshot);
}

/* The other daemon may release the snapshot at any moment, so a read may fail, but not lie. */
static void join_and_read(struct backup_client *client) {
    const struct backup_snapshot snapshot = client->history->last;
    if (snapshot.name.snapshot == 0 || kept_renew(cluster_of(client), &client->sql_client.waiter,
                                                  &snapshot.name, LEASE_MS) != STATUS_OK)
        return;
    const enum status status = tables_read(client, &snapshot);
    (void)status;
    kept_release(cluster_of(client), &snapshot.name);
}

static void back_up(struct backup_client *client) {
    const uint64_t choice = random_below(&client->sql_client.random, 10);
    struct backup_snapshot abandoned;
    if (choice == 0)
        (void)snapshot_take(client, SHORT_LEASE_MS, &abandoned); /* BACKUP-CLIENT-4 */
    else if (choice < 4)
        join_and_read(client);
    else
        take_and_read(client);
}

/* ---- The client ---- */

static void backup_turn(struct sql_client *sql_client) {
    struct backup_client *client = CONTAINER_OF(sql_client, struct backup_client, sql_client);
    if (*sql_client->options.common.phase != WORKLOAD_BUSY) return;
    if (!sql_client->has_tables) {
        make_tables(client);
        return;
    }
    switch (client->role) {
    case BACKUP_CHANGER: change(client); return;
    case BACKUP_WRITER: transfer(client); return;
    case BACKUP_READER: back_up(client); return;
    case BACKUP_RESTORER:
        wait_a_while(client);
        restore_client_turn(client);
        return;
    case BACKUP_ROLE_COUNT: break;
    }
    UNREACHABLE();
}

void backup_client_open(struct backup_client *client, const struct sql_client_options *options,
                        struct backup_history *history, enum backup_role role) {
    *client = (struct backup_client){.history = history, .role = role};
    sql_client_open_turns(&client->sql_client, options, backup_turn, PAUSE_US_MAX);
}
