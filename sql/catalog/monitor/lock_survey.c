/* lock_survey.c: joins the shards' reports on locks with the SQL daemons' transactions.
 *
 * The shards are asked first. A transaction that has locks there, but that its SQL daemon no longer
 * has, has usually just ended. Showing it would put phantoms into every survey of a busy cluster.
 *
 *   (LOCK-SURVEY-1) A transaction without a session is shown if it is a prepared XA branch, if its
 *       daemon has not answered, or if it is still ending and lingers or blocks another.
 */
#include "sql/catalog/monitor/lock_survey.h"

#include "base/grow.h"
#include "base/hash.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/privilege.h"

/* The costs of one item of a report and of decoding one table, for waiter_count. */
#define ITEM_WORK                256
#define TABLE_WORK               4096
#define TABLES_WITHOUT_YIELD_MAX 256

/* ---- names ---- */

static bool place_find_in(const struct table *table, uint32_t table_id,
                          struct lock_place *place_out) {
    for (struct physical_table physical = {0};
         table != NULL && table_next_physical(table->definition, &physical);) {
        const struct table_definition *definition = table->definition;
        if (physical.id != table_id) continue;
        *place_out = (struct lock_place){definition->database, definition->name,
                                         .definition = definition, .stored = physical};
        if (physical.partition == 0) return true;
        place_out->partition = definition->partitioning->items[physical.partition - 1].name;
        place_out->subpartition = definition->partitioning->items[physical.partition - 1].sub_name;
        return true;
    }
    return false;
}

struct lock_place lock_place_of(const struct schema *schema, struct waiter *waiter,
                                uint32_t base_table_id, uint32_t table_id) {
    struct lock_place place = {0};
    if (schema == NULL ||
        place_find_in(schema_table_by_id(schema, base_table_id), table_id, &place))
        return place;
    /* After EXCHANGE PARTITION, the shards still name the earlier owner of a stored table. */
    struct schema_cursor databases = {0};
    struct slice database, name;
    uint32_t count = 0;
    while (schema_next_database(schema, &databases, &database)) {
        for (struct schema_cursor tables = {0};
             schema_next_table(schema, database, &tables, &name);) {
            if (place_find_in(schema_table(schema, database, name), table_id, &place)) return place;
            if (waiter == NULL ? ++count == TABLES_WITHOUT_YIELD_MAX : waiter_must_stop(waiter))
                return place;
            waiter_count(waiter, TABLE_WORK);
        }
    }
    return place;
}

struct slice lock_index_name(const struct lock_place *place, uint32_t index_id) {
    const struct table_definition *definition = place->definition;
    if (definition == NULL) return SLICE_EMPTY;
    if (place->stored.index != 0) return definition->indexes[place->stored.index].name;
    if (index_id == 0)
        return table_row_id_column(definition) >= 0 ? SLICE_LITERAL("GEN_CLUST_INDEX")
                                                    : table_primary(definition)->name;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].id == index_id) return definition->indexes[i].name;
    return SLICE_EMPTY;
}

const char *lock_mode_name(enum lock_mode mode, enum lock_extent extent) {
    const bool is_shared = mode == LOCK_SHARED;
    switch (extent) {
    case LOCK_EXTENT_TABLE: return is_shared ? "IS" : "IX";
    case LOCK_EXTENT_RECORD: return is_shared ? "S,REC_NOT_GAP" : "X,REC_NOT_GAP";
    case LOCK_EXTENT_GAP: return is_shared ? "S,GAP" : "X,GAP";
    case LOCK_EXTENT_INSERT: return "X,GAP,INSERT_INTENTION";
    case LOCK_EXTENT_NEXT_KEY:
    case LOCK_EXTENT_COUNT: break;
    }
    return is_shared ? "S" : "X";
}

bool lock_keys_are_visible(struct session *session, struct slice database, struct slice table) {
    return table.size > 0 && (privilege_table(session, database, table) & PRIVILEGE(SELECT)) != 0;
}

const struct lock_place *lock_place_find(struct session *session, struct map *places,
                                         uint32_t base_table_id, uint32_t table_id) {
    struct lock_place *place = map_find(places, table_id);
    if (place != NULL) return place;
    place = arena_new(session->frame->arena, struct lock_place);
    *place = lock_place_of(session->schema, session->waiter, base_table_id, table_id);
    place->shows_keys = lock_keys_are_visible(session, place->database, place->table);
    map_put(places, table_id, place);
    return place;
}

/* ---- the reports of the shards ---- */

enum status lock_reports_collect(struct session *session, enum lock_report_topic topic,
                                 struct lock_reports *reports_out) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    *reports_out = (struct lock_reports){0};
    enum status status = privilege_check_global(session, PRIVILEGE(PROCESS));
    if (status != STATUS_OK) return status;
    status = cluster_lock_report(session_cluster(session), session->waiter, topic,
                                 session->frame->arena, reports_out);
    if (status != STATUS_OK) return status;
    if (reports_out->silent_count > 0)
        diagnostics_warn_text(diagnostics, ER_UNKNOWN_ERROR,
                              "The result is incomplete, because %u of the shards did not answer, "
                              "among them shard %u; see 'tessera status'",
                              reports_out->silent_count, reports_out->silent_shard);
    if (reports_out->is_cut)
        diagnostics_warn_text(diagnostics, ER_UNKNOWN_ERROR,
                              "The result is incomplete, because there are too many locks to list; "
                              "information_schema.innodb_trx counts those of each transaction");
    return STATUS_OK;
}

/* ---- transactions ---- */

static struct surveyed_txn *txn_of(struct lock_survey *survey, uint64_t id) {
    struct surveyed_txn *txn = map_find(&survey->txns_by_id, id);
    if (txn != NULL) return txn;
    txn = arena_new(survey->arena, struct surveyed_txn);
    *txn = (struct surveyed_txn){.id = id, .started_wall_us = survey->wall_us};
    map_put(&survey->txns_by_id, id, txn);
    survey->txns = array_grow(survey->arena, survey->txns, survey->txn_count, &survey->txn_capacity,
                              sizeof *survey->txns);
    survey->txns[survey->txn_count++] = txn;
    return txn;
}

static uint64_t wall_us_before(uint64_t wall_us, uint64_t age_us) {
    return wall_us - MIN(wall_us, age_us);
}

static void add_shard_part(struct lock_survey *survey, const struct reported_txn *part) {
    struct surveyed_txn *txn = txn_of(survey, trx_id_of(part->incarnation, part->txn_number));
    txn->started_wall_us = MIN(txn->started_wall_us, wall_us_before(survey->wall_us, part->age_us));
    txn->state = MAX(txn->state, (enum reported_state)part->state);
    if (part->branch.size > 0) txn->branch = part->branch;
    txn->row_lock_count += part->row_lock_count;
    txn->range_lock_count += part->range_lock_count;
    txn->lock_bytes += part->lock_bytes;
    txn->rows_written += part->write_count;
    txn->is_lingering |= part->is_lingering != 0;
}

static void add_session_part(struct lock_survey *survey, const struct value *values) {
    if (!transaction_has(values, TRANSACTION_HAS_BEGUN)) return;
    struct surveyed_txn *txn = txn_of(survey, session_row_number(&values[TRANSACTION_ID]));
    txn->values = values;
    txn->connection_id = session_row_number(&values[TRANSACTION_CONNECTION_ID]);
    txn->started_wall_us = wall_us_before(survey->session->server->wall_us,
                                          session_row_number(&values[TRANSACTION_AGE_US]));
    /* The shards' count would include the entries of index tables. */
    txn->rows_written = session_row_number(&values[TRANSACTION_ROWS_WRITTEN]);
    if (transaction_has(values, TRANSACTION_IS_ROLLED_BACK)) txn->state = REPORTED_ROLLING_BACK;
}

/* LOCK-SURVEY-1 */
static bool txn_is_shown(const struct surveyed_txn *txn, const struct session_rows *sessions) {
    if (txn->values != NULL || txn->state == REPORTED_PREPARED_BRANCH) return true;
    if (txn->state != REPORTED_ACTIVE && (txn->is_lingering || txn->is_blocker)) return true;
    for (uint32_t i = 0; i < sessions->incarnation_count; i++)
        if (trx_id_of(sessions->incarnations[i], 0) >> TRX_ID_NUMBER_BITS ==
            txn->id >> TRX_ID_NUMBER_BITS)
            return false;
    return true;
}

struct value surveyed_txn_value(const struct surveyed_txn *txn, enum transaction_value which) {
    return txn->values == NULL ? value_null() : txn->values[which];
}

/* ---- locks ---- */

static struct surveyed_lock lock_of(struct lock_survey *survey, struct surveyed_txn *txn,
                                    const struct reported_lock *reported, uint16_t shard) {
    const struct lock_place *place = lock_place_find(survey->session, &survey->places_by_id,
                                                     reported->base_table_id, reported->table_id);
    struct surveyed_lock lock = {txn, place, *reported, shard, NULL};
    if (!place->shows_keys) lock.reported.data = SLICE_EMPTY;
    return lock;
}

bool lock_survey_resolve(struct lock_survey *survey, const struct reported_lock *reported,
                         uint16_t shard, struct surveyed_lock *lock_out) {
    struct surveyed_txn *txn =
        map_find(&survey->txns_by_id, trx_id_of(reported->incarnation, reported->txn_number));
    if (txn == NULL || !txn->is_shown) return false;
    *lock_out = lock_of(survey, txn, reported, shard);
    return true;
}

uint64_t surveyed_lock_instance(const struct surveyed_lock *lock) {
    return hash_pair(lock->txn->id, lock->reported.lock_id) >> 1;
}

static struct surveyed_lock *locks_add(struct lock_survey *survey, struct surveyed_locks *locks,
                                       const struct surveyed_lock *lock) {
    struct surveyed_lock *added = arena_new(survey->arena, struct surveyed_lock);
    *added = *lock;
    locks->items = array_grow(survey->arena, locks->items, locks->count, &locks->capacity,
                              sizeof *locks->items);
    locks->items[locks->count++] = added;
    return added;
}

/* Keeps one lock for a table or partition, from those on its stored tables in all shards. */
static void add_table_lock(struct lock_survey *survey, struct surveyed_lock *lock) {
    const struct table_definition *definition = lock->place->definition;
    lock->reported.lock_id =
        hash_pair(definition != NULL ? definition->id : lock->reported.table_id,
                  lock->place->stored.partition);
    const uint64_t instance = surveyed_lock_instance(lock);
    struct surveyed_lock *known = map_find(&survey->table_locks_by_id, instance);
    if (known != NULL) {
        known->reported.mode = MAX(known->reported.mode, lock->reported.mode);
        return;
    }
    map_put(&survey->table_locks_by_id, instance, locks_add(survey, &survey->table_locks, lock));
    lock->txn->table_lock_count++;
}

static void add_lock(struct lock_survey *survey, const struct report_item *item, uint16_t shard) {
    struct surveyed_txn *txn =
        txn_of(survey, trx_id_of(item->lock.incarnation, item->lock.txn_number));
    struct surveyed_lock lock = lock_of(survey, txn, &item->lock, shard);
    const struct surveyed_locks *wanted = &survey->wanted_locks;
    if (item->kind == REPORT_ITEM_TABLE_LOCK) {
        add_table_lock(survey, &lock);
    } else if (item->kind == REPORT_ITEM_WANTED_LOCK) {
        const struct surveyed_lock *added = locks_add(survey, &survey->wanted_locks, &lock);
        if (txn->wanted == NULL || txn->wanted->reported.waited_us < item->lock.waited_us)
            txn->wanted = added;
    } else if (item->kind == REPORT_ITEM_BLOCKING_LOCK && wanted->count > 0) {
        lock.blocked = wanted->items[wanted->count - 1];
        locks_add(survey, &survey->blocking_locks, &lock);
        txn->is_blocker = true;
    }
}

/* ---- the survey ---- */

enum status lock_survey_take(struct session *session, struct lock_survey *survey_out) {
    struct lock_survey *survey = survey_out;
    *survey = (struct lock_survey){.session = session, .arena = session->frame->arena};
    map_open(&survey->txns_by_id, session_source(session));
    map_open(&survey->places_by_id, session_source(session));
    map_open(&survey->table_locks_by_id, session_source(session));
    struct lock_reports reports;
    enum status status = lock_reports_collect(session, LOCK_REPORT_TRANSACTIONS, &reports);
    if (status != STATUS_OK) return status;
    survey->wall_us = session->server->wall_us;
    const struct session_rows_query query = {SUBJECT_TRANSACTIONS, TRANSACTION_VALUE_COUNT,
                                             viewer_of(session)};
    struct session_rows sessions;
    status = session_rows_collect(session, &query, &sessions);
    if (status != STATUS_OK) return status;
    uint16_t shard;
    for (struct report_item item; lock_reports_next(&reports, &item, &shard);) {
        if (item.kind == REPORT_ITEM_TXN)
            add_shard_part(survey, &item.txn);
        else if (item.kind != REPORT_ITEM_HOT_KEY)
            add_lock(survey, &item, shard);
        waiter_count(session->waiter, ITEM_WORK);
        if (arena_over_budget(survey->arena))
            return diagnostics_over_budget(session->frame->diagnostics);
    }
    for (uint32_t i = 0; i < sessions.count; i++) add_session_part(survey, sessions.items[i]);
    for (uint32_t i = 0; i < survey->txn_count; i++)
        survey->txns[i]->is_shown = txn_is_shown(survey->txns[i], &sessions);
    return STATUS_OK;
}

void lock_survey_close(struct lock_survey *survey) {
    map_close(&survey->table_locks_by_id);
    map_close(&survey->places_by_id);
    map_close(&survey->txns_by_id);
}
