/* restore.c: the steps of a restore, its choice of objects, and its record of progress (B2).
 *
 *     names are free? --> tables --> rows --> checksums --> programs, views, accounts, events
 *
 *   (RESTORE-1) A restore changes nothing that it has not created. It claims each name in its table
 *       of progress before it creates the object, so a later run knows its own objects.
 *   (RESTORE-2) A file is recorded in the transaction that inserts its rows. Its rows are thus
 *       inserted once, even if the outcome of a commit is unknown.
 *   (RESTORE-3) Triggers and events are created after the rows have been compared with the
 *       manifest, so neither changes a table before that.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/text.h"
#include "row/mysql_error.h"
#include "tool/backup/restore_private.h"

/* The checksum of a table is one statement, which sends nothing until it has read all rows. */
enum { RESTORE_TIMEOUT_S = 3600 };

void restore_open_job(const struct restore *restore, struct job *job, uint32_t index) {
    backup_job_open(job, restore->access, index, RESTORE_TIMEOUT_S);
    job->has_connected = job != &restore->main;
    job->setup = SLICE_LITERAL(
        "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', "
        "collation_connection = utf8mb4_0900_ai_ci, autocommit = 1, foreign_key_checks = 0, "
        "sql_require_primary_key = 0, sql_generate_invisible_primary_key = 0, "
        "restrict_fk_on_non_standard_key = 0, sql_select_limit = 18446744073709551615");
}

/* ---- the objects and their names ---- */

static bool text_is(struct slice text, const char *other) {
    return slice_equal(text, slice_of_text(other));
}

bool restore_renames(const struct restore *restore) {
    const struct restore_options *options = restore->options;
    return (options->new_database != NULL &&
            strcmp(options->new_database, options->database) != 0) ||
           (options->new_table != NULL && strcmp(options->new_table, options->table) != 0);
}

bool restore_wants(const struct restore *restore, const struct backup_item *item) {
    const struct restore_options *options = restore->options;
    if (item->kind < ITEM_DATABASE) return false;
    if (item->kind == ITEM_UNFINISHED_TABLE && options->progress_table_out == NULL) return false;
    /* Tablespaces belong to no database, and any table may need them. */
    if (options->database == NULL || item->kind == ITEM_TABLESPACE) return true;
    if (!text_is(item->database, options->database)) return false;
    if (options->table == NULL || item->kind == ITEM_DATABASE) return true;
    /* The names of triggers are unique in a database, and a copy must not act on other tables. */
    bool is_of_table =
        item_is_table(item) || (item->kind == ITEM_TRIGGER && !restore_renames(restore));
    return is_of_table && text_is(item->name, options->table);
}

struct slice restore_database_of(const struct restore *restore, struct slice database) {
    const struct restore_options *options = restore->options;
    bool is_renamed = options->new_database != NULL && text_is(database, options->database);
    return is_renamed ? slice_of_text(options->new_database) : database;
}

struct target restore_target_of(const struct restore *restore, const struct backup_item *item) {
    const char *new_table = restore->options->new_table;
    return (struct target){restore_database_of(restore, item->database),
                           new_table != NULL && item_is_table(item) ? slice_of_text(new_table)
                                                                    : item->name};
}

void target_put(struct buffer *out, struct target target) {
    sql_put_name(out, target.database);
    buffer_append_byte(out, '.');
    sql_put_name(out, target.name);
}

const char *target_action(struct job *job, const char *verb, struct target target) {
    return arena_printf(&job->arena, "%s %s%s%s", verb, arena_text(&job->arena, target.database),
                        target.database.size > 0 && target.name.size > 0 ? "." : "",
                        arena_text(&job->arena, target.name));
}

static bool restore_check_choice(const struct restore *restore) {
    const struct restore_options *options = restore->options;
    const struct definitions *definitions = &restore->backup.definitions;
    /* The binlog may create what the backup lacks. */
    if (options->database == NULL || options->progress_table_out != NULL) return true;
    for (uint32_t i = 0; i < definitions->item_count; i++) {
        const struct backup_item *item = &definitions->items[i];
        if (restore_wants(restore, item) &&
            (options->table == NULL ? item->kind == ITEM_DATABASE : item_is_table(item)))
            return true;
    }
    log_error("backup %s has no %s %s%s%s.", restore->backup.id,
              options->table == NULL ? "database" : "table", options->database,
              options->table == NULL ? "" : ".", options->table == NULL ? "" : options->table);
    return false;
}

/* ---- the table of progress ---- */

static void progress_name(struct restore *restore) {
    const struct restore_options *options = restore->options;
    const struct manifest *manifest = &restore->backup.manifest;
    const char *const names[] = {options->database, options->table, options->new_database,
                                 options->new_table};
    uint64_t hash = hash_pair(manifest->cluster_id, manifest->snapshot);
    hash = hash_pair(hash, options->progress_table_out != NULL);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        hash = hash_pair(hash, names[i] == NULL ? 0 : hash_bytes(slice_of_text(names[i])));
    snprintf(restore->progress_table, sizeof restore->progress_table,
             "mysql.tessera_restore_%016" PRIx64, hash);
}

struct slice restore_step_statement(const struct restore *restore, uint32_t item, uint32_t file,
                                    struct arena *arena) {
    return slice_of_text(arena_printf(arena, "INSERT INTO %s VALUES (%" PRIu32 ", %" PRIu32 ")",
                                      restore->progress_table, item, file));
}

bool restore_record(struct restore *restore, uint32_t item) {
    struct job *job = &restore->main;
    enum status status =
        job_run_statement(job, restore_step_statement(restore, item, 0, &job->arena));
    if (status == STATUS_ABORTED && job->link.error_number == ER_DUP_ENTRY) return true;
    return job_report(job, status, "record the progress");
}

bool restore_forget(struct restore *restore, uint32_t item) {
    struct job *job = &restore->main;
    const char *statement = arena_printf(&job->arena, "DELETE FROM %s WHERE item = %" PRIu32,
                                         restore->progress_table, item);
    return job_report(job, job_run_statement(job, slice_of_text(statement)), "record the progress");
}

static void progress_note(struct restore *restore, uint64_t item, uint64_t file) {
    if (item == ITEM_DONE)
        restore->stage = RESTORE_DONE;
    else if (item == ITEM_LOADED && restore->stage == RESTORE_LOADING)
        restore->stage = RESTORE_LOADED;
    else if (file == 0 && item < restore->backup.definitions.item_count)
        restore->is_claimed[item] = true;
    else if (file > 0 && file <= restore->backup.manifest.file_count)
        restore->is_loaded[file - 1] = true;
}

static enum status progress_read(struct job *job, void *context) {
    struct restore *restore = context;
    const char *statement =
        arena_printf(&job->arena, "SELECT item, file FROM %s", restore->progress_table);
    struct slice fields[2];
    enum status status = sql_link_query(&job->link, slice_of_text(statement));
    if (status == STATUS_ABORTED && job->link.error_number == ER_NO_SUCH_TABLE) return STATUS_OK;
    restore->has_progress_table = status == STATUS_OK;
    while (status == STATUS_OK && (status = sql_link_next(&job->link, fields, 2)) == STATUS_OK) {
        uint64_t item, file;
        if (text_parse_u64(fields[0], &item) == STATUS_OK &&
            text_parse_u64(fields[1], &file) == STATUS_OK)
            progress_note(restore, item, file);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static bool progress_create(struct restore *restore) {
    struct job *job = &restore->main;
    const char *statement =
        arena_printf(&job->arena,
                     "CREATE TABLE IF NOT EXISTS %s (item INT UNSIGNED, file INT UNSIGNED, "
                     "PRIMARY KEY (item, file))",
                     restore->progress_table);
    restore->has_progress_table =
        job_report(job, job_run_statement(job, slice_of_text(statement)), "record the progress");
    return restore->has_progress_table;
}

static bool progress_drop(struct restore *restore) {
    struct job *job = &restore->main;
    const char *statement =
        arena_printf(&job->arena, "DROP TABLE IF EXISTS %s", restore->progress_table);
    return job_report(job, job_run_statement(job, slice_of_text(statement)), "end the restore");
}

/* ---- the names in the cluster (RESTORE-1) ---- */

/* Forgets a table that an earlier run has claimed, but that does not exist (any more). */
static bool table_forget(struct restore *restore, uint32_t item) {
    const struct stored_backup *backup = &restore->backup;
    if (!restore_forget(restore, ITEM_LOADED) || !restore_forget(restore, item)) return false;
    restore->stage = RESTORE_LOADING;
    restore->is_claimed[item] = false;
    for (uint32_t i = 0; i < backup->manifest.file_count; i++)
        if (backup->definitions.tables[backup->manifest.files[i].table] == item)
            restore->is_loaded[i] = false;
    return true;
}

static bool name_check(struct restore *restore, uint32_t place) {
    struct job *job = &restore->main;
    const struct backup_item *item = &restore->backup.definitions.items[place];
    const struct target target = restore_target_of(restore, item);
    struct buffer probe = buffer_of(&job->arena);
    buffer_printf(&probe, "SHOW CREATE TABLE ");
    target_put(&probe, target);
    const enum status status = job_run_statement(job, buffer_slice(&probe));
    const uint32_t error = status == STATUS_ABORTED ? job->link.error_number : 0;
    if (error == ER_NO_SUCH_TABLE || error == ER_BAD_DB_ERROR)
        return !restore->is_claimed[place] || !item_is_table(item) || table_forget(restore, place);
    if (!job_report(job, status, target_action(job, "look for", target))) return false;
    if (restore->is_claimed[place]) return true;
    log_error("%s exists already, and a restore replaces nothing. Drop or rename it, or restore "
              "under another name with --as.",
              target_action(job, "the table or view", target));
    return false;
}

static bool names_check(struct restore *restore) {
    const struct definitions *definitions = &restore->backup.definitions;
    for (uint32_t i = 0; i < definitions->item_count; i++) {
        const struct backup_item *item = &definitions->items[i];
        bool has_name = item->kind >= ITEM_TABLE && item->kind <= ITEM_INVALID_VIEW;
        if (has_name && restore_wants(restore, item) && !name_check(restore, i)) return false;
        arena_reset(&restore->main.arena);
    }
    return true;
}

void restore_put_choice(struct buffer *out, const struct restore_options *options) {
    sql_put_name(out, slice_of_text(options->new_database != NULL ? options->new_database
                                                                  : options->database));
    if (options->table == NULL) return;
    buffer_append_byte(out, '.');
    sql_put_name(out,
                 slice_of_text(options->new_table != NULL ? options->new_table : options->table));
}

enum status restore_find_choice(struct job *job, const struct restore_options *options) {
    struct buffer probe = buffer_of(&job->arena);
    buffer_printf(&probe, "SHOW CREATE %s ", options->table == NULL ? "DATABASE" : "TABLE");
    restore_put_choice(&probe, options);
    const enum status status = job_run_statement(job, buffer_slice(&probe));
    const uint32_t error = status == STATUS_ABORTED ? job->link.error_number : 0;
    if (error == ER_NO_SUCH_TABLE || error == ER_BAD_DB_ERROR) return STATUS_NOT_FOUND;
    return job_report(job, status, "look for the name") ? STATUS_OK : STATUS_INVALID;
}

/* The binlog may change anything under the chosen name, even if the backup has nothing there. */
static bool choice_is_new(struct restore *restore) {
    const struct restore_options *options = restore->options;
    struct job *job = &restore->main;
    if (options->progress_table_out == NULL || options->database == NULL ||
        restore->has_progress_table)
        return true;
    const enum status status = restore_find_choice(job, options);
    if (status == STATUS_OK)
        log_error(
            "the %s exists already, and a restore replaces nothing. Drop it, or restore under "
            "another name with --as.",
            options->table == NULL ? "database" : "table");
    return status == STATUS_NOT_FOUND;
}

/* ---- the steps ---- */

static bool restore_begin(struct restore *restore) {
    struct job *job = &restore->main;
    struct stored_backup *backup = &restore->backup;
    if (!job_open_existing_store(job) ||
        !backup_read(job->archive, restore->options->id, &restore->arena, backup) ||
        !restore_check_choice(restore))
        return false;
    restore->is_claimed = arena_array(&restore->arena, bool, backup->definitions.item_count);
    restore->is_loaded = arena_array(&restore->arena, bool, backup->manifest.file_count);
    progress_name(restore);
    if (!job_report(job, job_run(job, progress_read, restore), "begin the restore")) return false;
    if (restore->stage == RESTORE_DONE) return true;
    if (!choice_is_new(restore) || !names_check(restore)) return false;
    job_print(restore->access, "The restore of backup %s %s.\n", backup->id,
              restore->has_progress_table ? "continues" : "begins");
    return progress_create(restore);
}

static bool restore_tables(struct restore *restore) {
    if (restore->stage == RESTORE_LOADED) return true;
    return restore_compare(restore, "It has changed since the restore was interrupted. Drop it, "
                                    "and run the command again.") &&
           restore_create_tables(restore) && restore_load_files(restore) &&
           restore_compare(restore, "Another client may have written to it.") &&
           restore_record(restore, ITEM_LOADED);
}

static bool restore_all(struct restore *restore) {
    if (!restore_tables(restore) || !restore_create_rest(restore)) return false; /* RESTORE-3 */
    return restore->options->progress_table_out == NULL ? progress_drop(restore)
                                                        : restore_record(restore, ITEM_DONE);
}

static void restore_report(const struct restore *restore) {
    const struct stored_backup *backup = &restore->backup;
    uint32_t table_count = 0;
    uint64_t row_count = 0;
    for (uint32_t i = 0; i < backup->definitions.table_count; i++)
        table_count += restore_wants(restore, definitions_table(&backup->definitions, i));
    for (uint32_t i = 0; i < backup->manifest.file_count; i++)
        if (restore->is_loaded[i]) row_count += backup->manifest.files[i].rows.count;
    job_print(restore->access,
              "Backup %s is restored: %" PRIu32 " tables, %" PRIu64 " rows. All checksums match.\n",
              backup->id, table_count, row_count);
}

bool restore_run(const struct backup_access *access, const struct restore_options *options) {
    struct restore restore = {.access = access, .options = options};
    heap_open(&restore.heap);
    arena_open(&restore.arena, &restore.heap.source, 0);
    restore_open_job(&restore, &restore.main, 0);
    const bool is_done =
        restore_begin(&restore) && (restore.stage == RESTORE_DONE || restore_all(&restore));
    if (options->progress_table_out != NULL)
        memcpy(options->progress_table_out, restore.progress_table, sizeof restore.progress_table);
    if (is_done)
        restore_report(&restore);
    else if (restore.has_progress_table)
        log_error("the restore is unfinished. Run the command with --backup %s to continue it, or "
                  "drop the table %s to give it up.",
                  restore.backup.id, restore.progress_table);
    job_close(&restore.main);
    arena_close(&restore.arena);
    heap_close(&restore.heap);
    return is_done;
}
