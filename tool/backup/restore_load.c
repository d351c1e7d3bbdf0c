/* restore_load.c: loads the files of a backup, and compares the tables with them, in parallel (B2).
 *
 * A large table that is still empty gets all its files in one call of tessera_restore_table, which
 * needs no transactions (L12). If that fails for any reason, the table is still empty. Like the
 * other tables, it then gets each file in one transaction (RESTORE-2):
 *
 *     BEGIN --> record the file --> tessera_restore_rows --> compare with the manifest --> COMMIT
 */
#include <inttypes.h>

#include "io/loop.h"
#include "io/parallel.h"
#include "row/mysql_error.h"
#include "tool/backup/restore_private.h"
#include "tool/link/progress_link.h"

/* A bulk load costs a schema change and a flush, which fewer files would not repay. */
#define BULK_FILES_MIN 4

/* The files of one table. */
struct table_files {
    struct row_sums sums;
    uint32_t count, loaded_count;
    uint32_t first; /* No earlier file of the manifest belongs to the table. */
};

/* Numbered pieces of work, of which each job takes the next. */
struct batch {
    struct restore *restore;
    uint32_t count;
    /* Returns false if the restore cannot go on. */
    bool (*run)(struct batch *batch, struct job *job, uint32_t index);
    const char *done_phrase;          /* Such as "files loaded". */
    const struct table_files *tables; /* For each table. */
    uint32_t total;                /* The work that the progress shows. Most pieces count as 1. */
    struct progress_link progress; /* The caller sets its step and its unit. */
    bool counts_files;             /* The pieces add their files to done_count themselves. */
    /* The mutex protects the following fields. */
    struct parallel *parallel;
    uint32_t next, done_count, tick_count;
    bool has_failed;
};

static void batch_work(struct parallel *parallel, void *context, uint32_t index) {
    struct batch *batch = context;
    struct job job;
    restore_open_job(batch->restore, &job, index);
    bool is_sound = job_open_store(&job);
    parallel_lock(parallel);
    if (batch->parallel == NULL) batch->parallel = parallel;
    while (is_sound && !batch->has_failed && batch->next < batch->count) {
        const uint32_t piece = batch->next++;
        parallel_unlock(parallel);
        is_sound = batch->run(batch, &job, piece);
        arena_reset(&job.arena);
        parallel_lock(parallel);
        batch->done_count += is_sound && !batch->counts_files;
    }
    batch->has_failed |= !is_sound;
    parallel_unlock(parallel);
    job_close(&job);
}

static void batch_tick(struct parallel *parallel, void *context) {
    struct batch *batch = context;
    parallel_lock(parallel);
    const uint32_t done_count = batch->done_count;
    parallel_unlock(parallel);
    if (!progress_link_report(&batch->progress, done_count, batch->total,
                              &batch->restore->main.arena)) {
        parallel_lock(parallel);
        batch->has_failed = true;
        parallel_unlock(parallel);
    }
    if (++batch->tick_count % JOB_PRINT_TICKS != 0) return;
    job_print(batch->restore->access, "  %" PRIu32 " of %" PRIu32 " %s\n", done_count, batch->total,
              batch->done_phrase);
}

static bool batch_run(struct batch *batch) {
    batch->progress.servers = batch->restore->access->servers;
    batch->progress.kind = "restore";
    batch->progress.target = batch->restore->backup.id;
    batch->progress.began_us = clock_monotonic_us();
    parallel_run(&(struct parallel_work){job_count_of(batch->restore->access), batch_work,
                                         batch_tick, JOB_TICK_MS, batch});
    progress_link_close(&batch->progress, batch->has_failed ? STATUS_ABORTED : STATUS_OK);
    return !batch->has_failed;
}

static struct table_files *table_files_of(struct restore *restore) {
    const struct manifest *manifest = &restore->backup.manifest;
    struct table_files *tables =
        arena_array(&restore->arena, struct table_files, manifest->table_count);
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        struct table_files *table = &tables[manifest->files[i].table];
        if (table->count++ == 0) table->first = i;
        table->loaded_count += restore->is_loaded[i];
        table->sums.count += manifest->files[i].rows.count;
        table->sums.checksum += manifest->files[i].rows.checksum;
    }
    return tables;
}

/* `sums` are further arguments, unless it is NULL. */
static struct slice call_of(const char *procedure, struct target target,
                            const struct row_sums *sums, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "CALL mysql.%s(", procedure);
    sql_put_bytes(&out, target.database);
    buffer_printf(&out, ", ");
    sql_put_bytes(&out, target.name);
    if (sums != NULL) buffer_printf(&out, ", %" PRIu64 ", %" PRIu64, sums->count, sums->checksum);
    buffer_printf(&out, ")");
    return buffer_slice(&out);
}

/* ---- the sums of a table ---- */

struct measure {
    struct target target;
    struct row_sums sums;
    bool has_sums;
};

static enum status measure_work(struct job *job, void *context) {
    struct measure *measure = context;
    struct slice fields[3];
    enum status status = sql_link_query(
        &job->link, call_of("tessera_restore_checksum", measure->target, NULL, &job->arena));
    while (status == STATUS_OK && (status = sql_link_next(&job->link, fields, 3)) == STATUS_OK)
        measure->has_sums = row_sums_parse(fields[1], fields[2], &measure->sums);
    return status == STATUS_END ? STATUS_OK : status;
}

static bool measure_matches(const struct measure *measure, const struct row_sums *expected) {
    return measure->has_sums && measure->sums.count == expected->count &&
           measure->sums.checksum == expected->checksum;
}

/* ---- loading a whole table ---- */

struct bulk {
    struct batch *batch;
    struct job *job;
    struct target target;
    uint32_t table, file, sent_count;
    struct archive_reader *reader; /* That of `file`, or NULL between two files. */
    bool has_given_up;             /* A file cannot be read, or the restore has stopped. */
};

static bool table_wants_bulk(const struct restore *restore, const struct table_files *files,
                             uint32_t table) {
    return files->count >= BULK_FILES_MIN && files->loaded_count == 0 &&
           restore->states[restore->backup.definitions.tables[table]] == ITEM_IS_LOADING;
}

/* Returns whether the restore goes on. */
static bool bulk_set_sent(struct bulk *bulk, uint32_t sent_count) {
    struct batch *batch = bulk->batch;
    parallel_lock(batch->parallel);
    batch->done_count += sent_count - bulk->sent_count;
    const bool has_failed = batch->has_failed;
    parallel_unlock(batch->parallel);
    bulk->sent_count = sent_count;
    return !has_failed && !job_is_cancelled(bulk->job);
}

/* Reads the table's files one after the other. */
static enum status bulk_read_files(struct bulk *bulk, struct slice *bytes_out) {
    const struct stored_backup *backup = &bulk->batch->restore->backup;
    while (bulk->sent_count < bulk->batch->tables[bulk->table].count) {
        while (backup->manifest.files[bulk->file].table != bulk->table) bulk->file++;
        const struct backup_file *file = &backup->manifest.files[bulk->file];
        struct archive_reader *reader = bulk->reader;
        if (reader == NULL &&
            archive_reader_open(bulk->job->archive, backup_file_name(backup->id, file).text,
                                &reader) != STATUS_OK)
            return STATUS_INVALID;
        bulk->reader = reader;
        const enum status status = archive_read(reader, bytes_out);
        if (status != STATUS_END) return status;
        if (!summaries_match(archive_reader_summary(reader), file->summary)) return STATUS_INVALID;
        archive_reader_close(reader);
        bulk->reader = NULL;
        bulk->file++;
        if (!bulk_set_sent(bulk, bulk->sent_count + 1)) return STATUS_INVALID;
    }
    return STATUS_END;
}

static enum status bulk_read(void *context, struct slice *bytes_out) {
    struct bulk *bulk = context;
    const enum status status = bulk_read_files(bulk, bytes_out);
    bulk->has_given_up = status != STATUS_OK && status != STATUS_END;
    return status;
}

static enum status bulk_work(struct job *job, void *context) {
    struct bulk *bulk = context;
    const struct table_files *files = &bulk->batch->tables[bulk->table];
    bulk->file = files->first;
    if (!bulk_set_sent(bulk, 0)) return STATUS_INVALID;
    const enum status status = sql_link_send(
        &job->link, call_of("tessera_restore_table", bulk->target, &files->sums, &job->arena),
        &(struct sql_source){bulk_read, bulk});
    if (bulk->reader != NULL) archive_reader_close(bulk->reader);
    bulk->reader = NULL;
    return bulk->has_given_up ? STATUS_INVALID : status;
}

static bool table_load(struct batch *batch, struct job *job, uint32_t index) {
    const struct restore *restore = batch->restore;
    const struct stored_backup *backup = &restore->backup;
    const struct table_files *files = &batch->tables[index];
    if (!table_wants_bulk(restore, files, index)) return true;
    const struct target target =
        restore_target_of(restore, definitions_table(&backup->definitions, index));
    struct bulk bulk = {.batch = batch, .job = job, .target = target, .table = index};
    enum status status = job_run(job, bulk_work, &bulk);
    if (status != STATUS_OK) {
        const char *cause = status == STATUS_INVALID
                                ? "A file cannot be read"
                                : arena_printf(&job->arena, "%s", job->link.error);
        /* The table has all its rows if an earlier call has succeeded without its reply. */
        struct measure measure = {.target = target};
        sql_link_close(&job->link);
        if (!bulk_set_sent(&bulk, 0)) return false;
        status = job_run(job, measure_work, &measure);
        if (status != STATUS_OK)
            return restore_goes_on(restore, job, status, backup->definitions.tables[index]);
        if (!measure_matches(&measure, &files->sums)) {
            job_print(restore->access, "%s is loaded file by file: %s\n",
                      target_action(job, "The table", target), cause);
            return true;
        }
    }
    /* No other thread uses these elements. */
    for (uint32_t i = files->first, left = files->count; left > 0; i++) {
        if (backup->manifest.files[i].table != index) continue;
        restore->is_loaded[i] = true;
        left--;
    }
    return true;
}

/* ---- loading one file ---- */

struct load {
    const struct restore *restore;
    uint32_t file;
    struct target target;
    struct archive_reader *reader;
    enum status store_status; /* The last status of the reader. */
};

static enum status load_read(void *context, struct slice *bytes_out) {
    struct load *load = context;
    return load->store_status = archive_read(load->reader, bytes_out);
}

static enum status load_send(struct job *job, struct load *load) {
    const struct stored_backup *backup = &load->restore->backup;
    const struct backup_file *file = &backup->manifest.files[load->file];
    const struct object_name name = backup_file_name(backup->id, file);
    load->store_status = archive_reader_open(job->archive, name.text, &load->reader);
    if (load->store_status != STATUS_OK) return job_report_store(job);
    const enum status status =
        sql_link_send(&job->link, call_of("tessera_restore_rows", load->target, NULL, &job->arena),
                      &(struct sql_source){load_read, load});
    const struct archive_summary summary = archive_reader_summary(load->reader);
    archive_reader_close(load->reader);
    if (load->store_status != STATUS_OK && load->store_status != STATUS_END)
        return job_report_store(job);
    if (status != STATUS_OK) return status;
    if (load->store_status == STATUS_END && summaries_match(summary, file->summary) &&
        sql_link_affected_rows(&job->link) == file->rows.count)
        return STATUS_OK;
    log_error("%s differs from the manifest.", name.text);
    return STATUS_INVALID;
}

/* After a failure, the job closes the link, and that rolls the transaction back. */
static enum status load_work(struct job *job, void *context) {
    struct load *load = context;
    const struct stored_backup *backup = &load->restore->backup;
    const uint32_t item = backup->definitions.tables[backup->manifest.files[load->file].table];
    enum status status = sql_link_run(&job->link, SLICE_LITERAL("BEGIN"));
    if (status != STATUS_OK) return status;
    status = sql_link_run(&job->link,
                          restore_step_statement(load->restore, item, load->file + 1, &job->arena));
    /* An earlier attempt has committed after all. */
    if (status == STATUS_ABORTED && job->link.error_number == ER_DUP_ENTRY)
        return sql_link_run(&job->link, SLICE_LITERAL("ROLLBACK"));
    if (status == STATUS_OK) status = load_send(job, load);
    return status == STATUS_OK ? sql_link_run(&job->link, SLICE_LITERAL("COMMIT")) : status;
}

static bool file_load(struct batch *batch, struct job *job, uint32_t index) {
    const struct restore *restore = batch->restore;
    const struct stored_backup *backup = &restore->backup;
    const uint32_t item = backup->definitions.tables[backup->manifest.files[index].table];
    const struct backup_item *table = &backup->definitions.items[item];
    if (restore->is_loaded[index] || restore->states[item] != ITEM_IS_LOADING) return true;
    struct load load = {
        .restore = restore, .file = index, .target = restore_target_of(restore, table)};
    const enum status status = job_run(job, load_work, &load);
    restore->is_loaded[index] = status == STATUS_OK; /* No other thread uses this element. */
    const bool goes_on = restore_goes_on(restore, job, status, item);
    if (status == STATUS_OK) return true;
    sql_link_close(&job->link);
    /* A full cluster or an unreachable store would refuse all other files too. */
    return goes_on && load.store_status != STATUS_UNAVAILABLE &&
           !(status == STATUS_ABORTED && job->link.error_number == ER_RECORD_FILE_FULL);
}

static bool tables_load(struct restore *restore) {
    struct batch batch = {.restore = restore,
                          .progress = {.step = "loading", .unit = "files"},
                          .count = restore->backup.manifest.table_count,
                          .total = restore->backup.manifest.file_count,
                          .counts_files = true,
                          .run = table_load,
                          .done_phrase = "files",
                          .tables = table_files_of(restore)};
    bool has_work = false;
    for (uint32_t i = 0; i < batch.count; i++) {
        has_work |= table_wants_bulk(restore, &batch.tables[i], i);
        batch.done_count += batch.tables[i].loaded_count;
    }
    batch.progress.done_before = batch.done_count;
    return !has_work || batch_run(&batch);
}

bool restore_load_files(struct restore *restore) {
    if (!tables_load(restore)) return false;
    struct progress_link progress = {.step = "loading", .unit = "files"};
    for (uint32_t i = 0; i < restore->backup.manifest.file_count; i++)
        progress.done_before += restore->is_loaded[i];
    return batch_run(&(struct batch){.restore = restore,
                                     .total = restore->backup.manifest.file_count,
                                     .progress = progress,
                                     .count = restore->backup.manifest.file_count,
                                     .run = file_load,
                                     .done_phrase = "files"});
}

/* ---- comparing ---- */

static bool table_compare(struct batch *batch, struct job *job, uint32_t index) {
    const struct restore *restore = batch->restore;
    const struct definitions *definitions = &restore->backup.definitions;
    const struct row_sums *expected = &batch->tables[index].sums;
    const uint32_t item = definitions->tables[index];
    if (restore->states[item] != ITEM_IS_LOADING) return true;
    struct measure measure = {
        .target = restore_target_of(restore, definitions_table(definitions, index))};
    enum status status = job_run(job, measure_work, &measure);
    if (status == STATUS_OK && !measure_matches(&measure, expected)) {
        log_error("%s differs from the backup: it has %" PRIu64
                  " rows with the checksum %016" PRIx64 ", and not %" PRIu64 " with %016" PRIx64
                  ". Another client may have written to it. "
                  "Drop it, and run the command again.",
                  target_action(job, "the table", measure.target), measure.sums.count,
                  measure.sums.checksum, expected->count, expected->checksum);
        status = STATUS_INVALID;
    }
    if (status == STATUS_OK) status = restore_record(restore, job, item);
    /* No other thread uses this element. */
    restore->states[item] = status == STATUS_OK ? ITEM_IS_COMPLETE : ITEM_HAS_FAILED;
    return restore_goes_on(restore, job, status, item);
}

bool restore_compare(struct restore *restore) {
    const struct manifest *manifest = &restore->backup.manifest;
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        enum item_state *state =
            &restore->states[restore->backup.definitions.tables[manifest->files[i].table]];
        if (!restore->is_loaded[i] && *state == ITEM_IS_LOADING) *state = ITEM_HAS_FAILED;
    }
    return batch_run(&(struct batch){.restore = restore,
                                     .count = manifest->table_count,
                                     .run = table_compare,
                                     .progress = {.step = "comparing", .unit = "tables"},
                                     .done_phrase = "tables compared",
                                     .total = manifest->table_count,
                                     .tables = table_files_of(restore)});
}
