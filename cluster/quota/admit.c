/* admit.c: admits writes to a database with a quota, and charges them to their transaction.
 *
 * A batch is charged before it is sent, so that two writers of a daemon cannot take the same room.
 * Only deletes of the same batch, and the row that REPLACE has deleted for it, offset its growth.
 * Other rows may still be needed by a rollback to a savepoint.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/statistics.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "row/format/key_list.h"

/* The size of an indexed value that no sample row shows. */
#define PART_BYTES_GUESS 8u
/* A write waits at most this long for a measurement that only replaces an old one. */
#define RENEWAL_US_MAX 50000

struct write_cost {
    uint64_t written_bytes; /* It counts against transaction_bytes_max. */
    uint64_t grown_bytes;
};

/* The writes of one transaction to one database. It holds a reference to the database. */
struct txn_charge {
    struct txn_charge *next;
    struct limited_database *database;
    struct write_cost cost;
    uint32_t statement;          /* The last statement that has written, as statement_first. */
    struct write_cost before_it; /* The cost before that statement. */
    uint64_t full_until_us;      /* Until then, it is refused without a wait (CLUSTER-QUOTA-2). */
};

/* ---- costs ---- */

/* Estimates the keys of a row. Each index entry repeats the primary key, and an index table repeats
 * the entry. */
static uint64_t keys_bytes(const struct table *table, struct slice row, struct buffer *key) {
    key->size = 0;
    key_of_row(table->index_keys[0], row, key);
    const size_t primary_bytes = key->size;
    uint64_t bytes = primary_bytes;
    for (uint32_t i = 1; i < table->definition->index_count; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        if (index_has_key_list(index)) {
            bytes += key_list_entries_bytes(index, table->layout, row, primary_bytes, key->arena);
            if (index_has_table(index))
                bytes += key_list_entries_bytes(index, table->layout, row, 0, key->arena);
            continue;
        }
        key->size = 0;
        key_of_row(table->index_keys[i], row, key);
        bytes += (key->size + primary_bytes) * (index_has_table(index) ? 2 : 1);
    }
    return bytes;
}

static struct write_cost cost_of(struct txn *txn, const struct write_spec *spec) {
    struct call_arena *call = call_arena_take(txn->cluster);
    struct buffer key = buffer_of(&call->arena);
    uint64_t written = 0, keys = 0, freed = 0;
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        if (write->kind == ROW_DELETE) continue;
        written += write->row.size;
        keys += keys_bytes(spec->table, write->row, &key);
    }
    for (uint32_t i = 0; i < spec->count && written > 0; i++) {
        const struct row_write *write = &spec->writes[i];
        if (write->kind == ROW_INSERT) continue;
        freed += write->old_row.size + keys_bytes(spec->table, write->old_row, &key);
    }
    if (spec->replaced_row.size > 0)
        freed += spec->replaced_row.size + keys_bytes(spec->table, spec->replaced_row, &key);
    call_arena_give(txn->cluster, call);
    /* The server chooses the transactions that fill a hidden table or an index. */
    const bool is_own =
        !txn->options.is_of_client || (spec->table->definition->options & TABLE_HIDDEN) != 0;
    return (struct write_cost){is_own ? 0 : written, written + keys - MIN(written + keys, freed)};
}

/* ---- room ---- */

static bool has_room(const struct limited_database *database, uint64_t bytes) {
    const uint64_t open_bytes = PLANTED(QUOTA_IGNORES_OPEN) ? 0 : database->open_bytes;
    return database->quota.stored_bytes_max == 0 || bytes == 0 ||
           (database->ended_count > 0 &&
            database->stored_bytes + open_bytes + database->ended_bytes + bytes <=
                database->quota.stored_bytes_max);
}

static enum status refuse(struct cluster *cluster, const struct waiter *waiter,
                          struct limited_database *database, enum quota_refusal refusal) {
    struct quota_fiber *fiber = quota_fiber_of(cluster, waiter);
    database->ref_count++;
    limited_database_release(cluster, fiber->refuser);
    fiber->refuser = database;
    fiber->refusal = refusal;
    database->size_refusal_count += refusal == REFUSED_SIZE;
    database->transaction_refusal_count += refusal == REFUSED_TRANSACTION;
    return STATUS_DISK_FULL;
}

/* Renews the measurement of a database that was idle here, because others may have filled it. */
static enum status size_renew(struct cluster *cluster, struct waiter *waiter,
                              struct limited_database *database) {
    if (cluster->now_us < database->measured_us + 2 * QUOTA_BUSY_INTERVAL_US ||
        cluster->now_us < database->rest_until_us || database->round != NULL)
        return STATUS_OK;
    const uint64_t deadline_before = waiter->deadline_us;
    waiter->deadline_us = MIN(deadline_before, waiter->now_us + RENEWAL_US_MAX);
    const enum status status = quota_measure_await(cluster, waiter, database);
    waiter->deadline_us = deadline_before;
    return status == STATUS_CANCELLED ? status : STATUS_OK;
}

/* The caller must hold a reference to the database. */
static enum status room_check(struct cluster *cluster, struct waiter *waiter,
                              struct limited_database *database, uint64_t bytes) {
    if (has_room(database, bytes)) return STATUS_OK;
    const enum status status = quota_measure_await(cluster, waiter, database); /* CLUSTER-QUOTA-2 */
    if (status == STATUS_CANCELLED) return status;
    if (has_room(database, bytes)) return STATUS_OK;
    /* A daemon that could not measure yet does not call the database full. */
    return database->ended_count == 0 ? STATUS_OK : refuse(cluster, waiter, database, REFUSED_SIZE);
}

/* ---- new indexes ---- */

struct sample {
    const struct table *table;
    struct slice rows[SAMPLE_ROWS_ALL];
    uint32_t count;
};

/* Returns the average size of the values that an index of `pending` has for the sample rows. */
static uint64_t sample_key_bytes(const struct sample *sample,
                                 const struct table_definition *pending, uint32_t index) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < pending->indexes[index].part_count; i++) {
        const struct index_part *part = &pending->indexes[index].parts[i];
        const int32_t column = table_same_column(pending, part->column, sample->table->definition);
        const size_t size_max = part->prefix_chars == 0 ? SIZE_MAX : part->prefix_chars;
        uint64_t sum = 0;
        struct slice value;
        for (uint32_t k = 0; k < sample->count && column >= 0; k++)
            if (row_stored_bytes(sample->table->layout, sample->rows[k], (uint32_t)column, &value))
                sum += MIN(value.size, size_max);
        bytes += sum == 0 ? PART_BYTES_GUESS : (sum + sample->count - 1) / sample->count;
    }
    return bytes;
}

static uint64_t new_entries_bytes(const struct table_statistics *statistics,
                                  const struct table *table,
                                  const struct table_definition *pending) {
    struct sample sample = {.table = table};
    uint64_t bytes = 0;
    if (statistics != NULL) sample.count = statistics_rows(statistics, table, sample.rows);
    for (uint32_t i = 1; i < pending->index_count; i++)
        if (pending->indexes[i].id == 0)
            bytes +=
                (sample_key_bytes(&sample, pending, i) + sample_key_bytes(&sample, pending, 0)) *
                (index_has_table(&pending->indexes[i]) ? 2 : 1);
    return bytes * (statistics == NULL ? 1 : statistics->rows);
}

enum status database_quota_check_entries(struct cluster *cluster, struct waiter *waiter,
                                         const struct table *table,
                                         const struct table_definition *pending,
                                         uint64_t *bytes_out) {
    struct limited_database *database = database_quotas_enter(cluster, waiter, table);
    *bytes_out = 0;
    if (database == NULL || database->quota.stored_bytes_max == 0) return STATUS_OK;
    database->ref_count++;
    enum status status = cluster_statistics_refresh(cluster, waiter, table);
    *bytes_out = new_entries_bytes(cluster_statistics(cluster, table), table, pending);
    if (status != STATUS_CANCELLED) status = quota_measure_await(cluster, waiter, database);
    if (status != STATUS_CANCELLED) status = room_check(cluster, waiter, database, *bytes_out);
    limited_database_release(cluster, database);
    return status;
}

enum status database_quota_check_size(struct cluster *cluster, struct waiter *waiter,
                                      const struct table *table) {
    struct limited_database *database = database_quotas_enter(cluster, waiter, table);
    if (database == NULL) return STATUS_OK;
    database->ref_count++;
    enum status status = quota_measure_await(cluster, waiter, database);
    const uint64_t bytes_max = database->quota.stored_bytes_max;
    if (status != STATUS_CANCELLED)
        status = bytes_max != 0 && database->stored_bytes > bytes_max
                     ? refuse(cluster, waiter, database, REFUSED_SIZE)
                     : STATUS_OK;
    limited_database_release(cluster, database);
    return status;
}

/* ---- transactions ---- */

static struct txn_charge *charge_of(struct txn *txn, struct limited_database *database) {
    struct txn_charge *charge = txn->charges;
    while (charge != NULL && charge->database != database) charge = charge->next;
    if (charge == NULL) {
        struct chunk_source *source = txn->cluster->options.source;
        charge = source->take(source, sizeof *charge);
        *charge = (struct txn_charge){.next = txn->charges, .database = database};
        txn->charges = charge;
        database->ref_count++;
    }
    if (charge->statement != txn->statement_first) charge->before_it = charge->cost;
    charge->statement = txn->statement_first;
    return charge;
}

static void charge_set(struct txn_charge *charge, struct write_cost cost) {
    charge->database->open_bytes += cost.grown_bytes - charge->cost.grown_bytes;
    charge->cost = cost;
}

/* A transaction that goes on after refusals, such as a batch of the REST interface, would otherwise
 * wait for a measurement at each of its rows, while it holds its locks. */
static enum status charge_check_room(struct txn *txn, struct txn_charge *charge, uint64_t bytes) {
    struct cluster *cluster = txn->cluster;
    if (cluster->now_us < charge->full_until_us && !has_room(charge->database, bytes))
        return refuse(cluster, txn->waiter, charge->database, REFUSED_SIZE);
    const enum status status = room_check(cluster, txn->waiter, charge->database, bytes);
    if (status == STATUS_DISK_FULL)
        charge->full_until_us = cluster->now_us + QUOTA_BUSY_INTERVAL_US;
    return status;
}

enum status quota_write(struct txn *txn, const struct write_spec *spec, quota_writer *writer,
                        void *context) {
    struct cluster *cluster = txn->cluster;
    struct limited_database *database = database_quotas_enter(cluster, txn->waiter, spec->table);
    if (database == NULL ||
        (database->quota.stored_bytes_max == 0 && database->quota.transaction_bytes_max == 0))
        return writer(txn, spec, context);
    quota_measure_within(cluster, database, QUOTA_BUSY_INTERVAL_US);
    struct txn_charge *charge = charge_of(txn, database);
    const struct write_cost cost = cost_of(txn, spec), before = charge->cost;
    const struct write_cost after = {before.written_bytes + cost.written_bytes,
                                     before.grown_bytes + cost.grown_bytes};
    const uint64_t written_max = database->quota.transaction_bytes_max;
    if (written_max != 0 && cost.written_bytes > 0 && after.written_bytes > written_max)
        return refuse(cluster, txn->waiter, database, REFUSED_TRANSACTION);
    const bool needs_room = cost.grown_bytes > 0 && database->quota.stored_bytes_max != 0;
    enum status status = needs_room ? size_renew(cluster, txn->waiter, database) : STATUS_OK;
    if (status != STATUS_OK) return status;
    /* Only the old rows tell whether an upsert needs room, so the caller must read them. */
    if (spec->upsert != NULL && !has_room(database, cost.grown_bytes)) return STATUS_UNSUPPORTED;
    status = charge_check_room(txn, charge, cost.grown_bytes);
    if (status != STATUS_OK) return status;
    charge_set(charge, after);
    status = writer(txn, spec, context);
    /* A batch that is undone and sent again has been refunded meanwhile. */
    charge_set(charge, status == STATUS_OK ? after : before);
    return status;
}

bool txn_quota_needs_rows(struct txn *txn, const struct change_spec *spec,
                          uint64_t row_growth_max) {
    struct cluster *cluster = txn->cluster;
    if (cluster->quotas.by_name.count == 0) return false;
    struct limited_database *database = database_quotas_enter(cluster, txn->waiter, spec->table);
    if (database == NULL) return false;
    quota_measure_within(cluster, database, QUOTA_BUSY_INTERVAL_US);
    if (spec->kind == CHANGE_DELETE) return false;
    if (database->quota.transaction_bytes_max != 0) return true;
    if (database->quota.stored_bytes_max == 0) return false;
    /* The next measurement has the real growth of a few rows that commit at once. */
    return spec->index != 0 || spec->position_kind != POSITION_POINTS || !txn_is_autocommit(txn) ||
           row_growth_max > UINT32_MAX ||
           !has_room(database, row_growth_max * spec->position_count);
}

void quota_undo_from(struct txn *txn, uint32_t statement) {
    for (struct txn_charge *charge = txn->charges; charge != NULL; charge = charge->next)
        if (statement <= charge->statement) charge_set(charge, charge->before_it);
}

void quota_end_txn(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    for (struct txn_charge *charge; (charge = txn->charges) != NULL;) {
        txn->charges = charge->next;
        charge->database->open_bytes -= charge->cost.grown_bytes;
        charge->database->ended_bytes += charge->cost.grown_bytes;
        limited_database_release(cluster, charge->database);
        cluster->options.source->give(cluster->options.source, charge, sizeof *charge);
    }
}
