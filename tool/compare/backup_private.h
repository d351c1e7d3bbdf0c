/* tool/compare/backup_private.h: the parts of the comparison with a backup. */
#ifndef TOOL_COMPARE_BACKUP_PRIVATE_H
#define TOOL_COMPARE_BACKUP_PRIVATE_H

#include "base/slice_map.h"
#include "tool/backup/job.h"
#include "tool/compare/private.h"

enum { SNAPSHOT_LEASE_S = 60 };

struct backup_table {
    struct table_pair *pair;
    uint32_t places[SIDE_COUNT]; /* among the tables of each side's definitions */
    uint64_t change_sum; /* The hashes of the after-images in the binlog, less the before-images. */
    bool is_written;     /* The binlog has rows of the table. */
};

struct backup_comparison {
    const struct compare_options *options;
    /* SIDE_HERE is a snapshot of the cluster, as a new backup would list it. It has no files. */
    struct stored_backup sides[SIDE_COUNT];
    struct backup_table *tables;
    struct slice_map tables_by_title;
    struct findings findings;
    uint64_t change_count, ddl_count; /* in the binlog between the two sides */
    struct job job;                   /* Keeps the snapshot. Only the main thread uses it. */
    uint32_t taken_count, done_count, tick_count;
};

/* ---- backup_facts.c ---- */

void backup_facts_add_table(struct facts *facts, const struct table_definition *table);
/* Adds a database, a view or a stored program, and ignores other items. */
void backup_facts_add_object(struct facts *facts, const struct backup_item *item,
                             const struct choice *choice);

/* ---- backup_rows.c ---- */

/* The functions that take it return the statuses of a job_work. */
struct backup_reader {
    struct backup_comparison *comparison;
    struct job job;
    struct arena row_arena;
    struct backup_table *table;
    struct row_tally tally;
    bool reads_changes;
    enum status status;
};
struct slice backup_renewal_of(const struct backup_comparison *comparison, struct arena *arena);
/* These add the rows of reader->table to the tally. */
MUST_USE enum status backup_rows_read_files(struct backup_reader *reader);
MUST_USE enum status backup_rows_read_cluster(struct backup_reader *reader);
/* Applies the table's changes in the binlog to the backup's side of the tally. If reader->table is
 * NULL, it computes change_sum for all tables instead. It closes the link. */
MUST_USE enum status backup_rows_read_changes(struct backup_reader *reader);

#endif
