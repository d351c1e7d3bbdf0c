/* tool/backup/restore_private.h: the state of a running restore.
 *
 * A restore records its progress in a table of the target cluster, which it drops at its end:
 *
 *     mysql.tessera_restore_HASH (item, file)     HASH is of the backup and the options
 *
 *     (i, 0)            the restore has claimed the name of item i, and may have created it
 *     (i, f + 1)        the rows of file f are in the table that is item i
 *     (ITEM_LOADED, 0)  all tables have been compared with the manifest
 *     (ITEM_DONE, 0)    all objects exist, and the caller may have changed them since
 */
#ifndef TOOL_BACKUP_RESTORE_PRIVATE_H
#define TOOL_BACKUP_RESTORE_PRIVATE_H

#include "io/log.h"
#include "tool/backup/job.h"

#define ITEM_LOADED UINT32_MAX
#define ITEM_DONE   (UINT32_MAX - 1)
/* These two rows of until.c have a hash of the target, and a random number that names the
 * replay. */
#define ITEM_TARGET (UINT32_MAX - 2)
#define ITEM_REPLAY (UINT32_MAX - 3)

struct restore {
    const struct backup_access *access;
    const struct restore_options *options;
    struct job main;
    struct heap heap;
    struct arena arena; /* Holds the backup and the arrays. Only the main thread allocates. */
    struct stored_backup backup;
    char progress_table[RESTORE_TABLE_BYTES_MAX];
    bool *is_claimed; /* For each item. */
    bool *is_loaded;  /* For each file. */
    enum { RESTORE_LOADING, RESTORE_LOADED, RESTORE_DONE } stage;
    bool has_progress_table;
};

/* The name that a database, table or view gets. */
struct target {
    struct slice database, name;
};

/* ---- restore.c ---- */

/* Opens a job whose sessions take every value as it is, and check no foreign key. */
void restore_open_job(const struct restore *restore, struct job *job, uint32_t index);
bool restore_wants(const struct restore *restore, const struct backup_item *item);
/* Returns whether the restore makes a copy beside the original. */
bool restore_renames(const struct restore *restore);
struct slice restore_database_of(const struct restore *restore, struct slice database);
struct target restore_target_of(const struct restore *restore, const struct backup_item *item);
void target_put(struct buffer *out, struct target target);
/* Appends the name that the chosen database or table gets. */
void restore_put_choice(struct buffer *out, const struct restore_options *options);
/* Returns OK if that name exists, NOT_FOUND, or INVALID after a message. */
MUST_USE enum status restore_find_choice(struct job *job, const struct restore_options *options);
/* Returns a phrase such as "create the table shop.orders", for job_report. */
const char *target_action(struct job *job, const char *verb, struct target target);
/* Returns the statement that records the step (item, file). */
struct slice restore_step_statement(const struct restore *restore, uint32_t item, uint32_t file,
                                    struct arena *arena);
/* Records a step that may have been recorded before. */
bool restore_record(struct restore *restore, uint32_t item);
/* Deletes all steps of an item. */
bool restore_forget(struct restore *restore, uint32_t item);

/* ---- restore_define.c ---- */

/* Creates the databases and the empty tables. */
bool restore_create_tables(struct restore *restore);
/* Creates all that must not act during the loading, or that needs the tables. */
bool restore_create_rest(struct restore *restore);

/* ---- restore_load.c ---- */

bool restore_load_files(struct restore *restore);
/* Compares each table with the sums of its files that are recorded as loaded. Tables that the
 * restore has not claimed are left out. `advice` ends the message about a difference. */
bool restore_compare(struct restore *restore, const char *advice);

#endif
