/* statement_metrics.c: sorts finished statements and their errors into a few fixed classes. */
#include "sql/session/statement_metrics.h"

#include "row/json/json_histogram.h"
#include "row/mysql_error.h"
#include "sql/session/digest_table.h"

enum statement_class {
    CLASS_OTHER,
    CLASS_SELECT,
    CLASS_INSERT,
    CLASS_UPDATE,
    CLASS_DELETE,
    CLASS_TRANSACTION,
    CLASS_KEYS,
    CLASS_COUNT
};
static const char *const class_names[CLASS_COUNT] = {"other",  "select",      "insert", "update",
                                                     "delete", "transaction", "keys"};
static const uint8_t class_by_tally[TALLY_COUNT + 1] = {
    [TALLY_select] = CLASS_SELECT,
    [TALLY_insert] = CLASS_INSERT,
    [TALLY_insert_select] = CLASS_INSERT,
    [TALLY_replace] = CLASS_INSERT,
    [TALLY_replace_select] = CLASS_INSERT,
    [TALLY_load] = CLASS_INSERT,
    [TALLY_update] = CLASS_UPDATE,
    [TALLY_update_multi] = CLASS_UPDATE,
    [TALLY_delete] = CLASS_DELETE,
    [TALLY_delete_multi] = CLASS_DELETE,
    [TALLY_begin] = CLASS_TRANSACTION,
    [TALLY_commit] = CLASS_TRANSACTION,
    [TALLY_rollback] = CLASS_TRANSACTION,
    [TALLY_savepoint] = CLASS_TRANSACTION,
    [TALLY_release_savepoint] = CLASS_TRANSACTION,
    [TALLY_rollback_to_savepoint] = CLASS_TRANSACTION,
    [TALLY_xa_start] = CLASS_TRANSACTION,
    [TALLY_xa_end] = CLASS_TRANSACTION,
    [TALLY_xa_prepare] = CLASS_TRANSACTION,
    [TALLY_xa_commit] = CLASS_TRANSACTION,
    [TALLY_xa_rollback] = CLASS_TRANSACTION,
};

enum failure {
    FAILURE_DEADLOCK,
    FAILURE_LOCK_TIMEOUT,
    FAILURE_INTERRUPTED,
    FAILURE_FULL,
    FAILURE_CLUSTER,
    FAILURE_OTHER,
    FAILURE_COUNT
};
static const char *const failure_names[FAILURE_COUNT] = {"deadlock", "lock_timeout", "interrupted",
                                                         "full",     "cluster",      "other"};

struct statement_metrics {
    uint64_t rows_examined, rows_sent, rows_affected;
    uint64_t failures[FAILURE_COUNT];
    struct histogram times[CLASS_COUNT], lock_waits;
};

struct statement_metrics *statement_metrics_open(struct arena *arena) {
    return arena_new(arena, struct statement_metrics);
}

static enum statement_class class_of(const struct statement_record *record) {
    if (record->origin == STATEMENT_KEYS) return CLASS_KEYS;
    return record->digest == NULL ? CLASS_OTHER
                                  : (enum statement_class)class_by_tally[record->digest->tally];
}

static enum failure failure_of(uint16_t error_number) {
    switch (error_number) {
    case ER_LOCK_DEADLOCK: return FAILURE_DEADLOCK;
    case ER_LOCK_WAIT_TIMEOUT: return FAILURE_LOCK_TIMEOUT;
    case ER_QUERY_INTERRUPTED:
    case ER_QUERY_TIMEOUT: return FAILURE_INTERRUPTED;
    case ER_RECORD_FILE_FULL: return FAILURE_FULL;
    case ER_UNKNOWN_ERROR:
    case ER_SERVER_SHUTDOWN: return FAILURE_CLUSTER;
    default: return FAILURE_OTHER;
    }
}

void statement_metrics_add(struct statement_metrics *metrics,
                           const struct statement_record *record) {
    const uint64_t *counts = record->counts;
    histogram_add(&metrics->times[class_of(record)], record->duration_ns / 1000);
    metrics->rows_examined += counts[STATEMENT_ROWS_EXAMINED];
    metrics->rows_sent += counts[STATEMENT_ROWS_SENT];
    metrics->rows_affected += counts[STATEMENT_ROWS_AFFECTED];
    if (counts[STATEMENT_LOCK_NS] != 0)
        histogram_add(&metrics->lock_waits, counts[STATEMENT_LOCK_NS] / 1000);
    if (record->error_number != 0) metrics->failures[failure_of(record->error_number)]++;
}

void statement_metrics_describe(const struct statement_metrics *metrics,
                                struct json_builder *json) {
    struct json_builder times = json_build_object(json->arena);
    struct json_builder failures = json_build_object(json->arena);
    struct json_builder rows = json_build_object(json->arena);
    for (uint32_t i = 0; i < CLASS_COUNT; i++)
        json_add_histogram(&times, class_names[i], &metrics->times[i]);
    for (uint32_t i = 0; i < FAILURE_COUNT; i++)
        json_add_number(&failures, failure_names[i], metrics->failures[i]);
    json_add_number(&rows, "examined", metrics->rows_examined);
    json_add_number(&rows, "sent", metrics->rows_sent);
    json_add_number(&rows, "affected", metrics->rows_affected);
    json_add(json, "statement_times", &times.value);
    json_add(json, "errors", &failures.value);
    json_add(json, "rows", &rows.value);
    json_add_histogram(json, "lock_waits", &metrics->lock_waits);
}
