/* sim/workload/binlog_model.h: a consumer of the binlog, which applies its bytes to a model of the
 * tables.
 *
 * The model learns tables and columns from the events, so it follows any workload. It keeps hashes
 * in place of values, and a checksum for each table, which is the sum of its rows' hashes.
 *
 * It executes the DDL statements of the database `shop` (sim/workload/shop_client.h), whose tables
 * it therefore knows completely. Of a table that is older than the stream, or that another
 * statement names, it knows only the rows that have changed since. The next sample then tells it
 * the checksum of the others.
 *
 *   (BINLOG-MODEL-1) Transactions are whole, and numbered without gaps. Each event states its
 *       position in the file, and has a valid checksum.
 *   (BINLOG-MODEL-2) Each row change can be applied in its turn. Its before-image equals the row,
 *       and its after-image takes no primary key and no `owner` that another row has.
 *   (BINLOG-MODEL-3) After the last transaction at or below a snapshot, every table has the rows
 *       that the cluster has at that snapshot.
 *   (BINLOG-MODEL-4) An errand follows the one that was acknowledged before it began (S1).
 *   (BINLOG-MODEL-5) The cluster's own GTIDs rise by one, and so do those of the modelled source.
 *       Each transaction of that source has exactly its own journal entry or its statement (S9).
 *   (BINLOG-MODEL-6) Every image has every column. A VIRTUAL column has the value of its
 *       expression, also in a row that is older than the column (S3a).
 *   (BINLOG-MODEL-7) A new AUTO_INCREMENT key counts through the last rows that the binlog has
 *       inserted, so it does not depend on the order in which a consumer had them before (S5b).
 *   (BINLOG-MODEL-8) A rows event turns the checks of foreign keys off (S4a). A transaction that
 *       writes a generated column has its session's locale (S4b).
 *   (BINLOG-MODEL-9) The source's rows keep their GTIDs (A2). In a stream that is younger than a
 *       database, the cluster's own GTIDs begin at 2 (S10).
 */
#ifndef SIM_WORKLOAD_BINLOG_MODEL_H
#define SIM_WORKLOAD_BINLOG_MODEL_H

#include "base/map.h"
#include "base/slice_map.h"
#include "row/type/value.h"
#include "sim/checker/history.h"

#define BINLOG_MODEL_NAME_BYTES 64

/* The rows of one table at a snapshot. */
struct table_sample {
    char database[BINLOG_MODEL_NAME_BYTES], name[BINLOG_MODEL_NAME_BYTES];
    uint64_t snapshot;
    uint64_t row_count, checksum;
};

/* A row's hash is binlog_model_row_hash of the sum of binlog_model_cell_hash over its columns. */
uint64_t binlog_model_cell_hash(struct slice column_name, const struct value *value);
uint64_t binlog_model_row_hash(uint64_t cell_sum);

struct binlog_model {
    struct history *history;
    struct arena model_arena, txn_arena;
    struct slice_map tables;
    struct map followed;                /* The errands that a later one has named. */
    uint64_t txn_count;                 /* The transactions that it has applied. */
    uint64_t own_number, source_number; /* Of the last GTID of each kind, or 0. */
    uint64_t entry_sum; /* The sum of the source's journal entries in the current transaction. */
    uint64_t row_count, statement_count;
    /* The samples that it has compared with a table, and those of them with all rows known. */
    uint64_t compared_count, whole_count;
    bool source_has_gtids; /* The caller sets this, and own_number if a GTID is reserved. */
    bool has_locale;       /* The current transaction names another locale than the default. */
    bool has_failed;
};

/* The model must not move afterwards. */
void binlog_model_open(struct binlog_model *model, struct history *history,
                       struct chunk_source *source);
void binlog_model_close(struct binlog_model *model);
/* Applies the next transaction of a file from *offset_io on, which is 0 at first. Returns false if
 * the file has no further whole transaction, or after a violation. */
bool binlog_model_apply(struct binlog_model *model, struct slice file, size_t *offset_io);
/* Checks BINLOG-MODEL-3 for a sample whose last transaction has just been applied. */
void binlog_model_compare(struct binlog_model *model, const struct table_sample *sample);

#endif
