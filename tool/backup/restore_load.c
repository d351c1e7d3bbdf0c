/* restore_load.c: loads the files of a backup, and compares the tables with them, in parallel (B2).
 *
 * Each file is one transaction (RESTORE-2):
 *
 *     BEGIN --> record the file --> tessera_restore_rows --> compare with the manifest --> COMMIT
 */
#include <inttypes.h>

#include "io/loop.h"
#include "io/parallel.h"
#include "row/mysql_error.h"
#include "tool/backup/restore_private.h"
#include "tool/link/progress_link.h"

/* Numbered pieces of work, of which each job takes the next. */
struct batch {
    struct restore *restore;
    uint32_t count;
    /* Returns false if the restore cannot go on. */
    bool (*run)(struct batch *batch, struct job *job, uint32_t index);
    const char *done_phrase;         /* Such as "files loaded". */
    const struct row_sums *expected; /* For a comparison, the sums of each table. */
    struct progress_link progress;   /* The caller sets its step and its unit. */
    /* The mutex protects the following fields. */
    uint32_t next, done_count, tick_count;
    bool has_failed;
};

static void batch_work(struct parallel *parallel, void *context, uint32_t index) {
    struct batch *batch = context;
    struct job job;
    restore_open_job(batch->restore, &job, index);
    bool is_sound = job_open_store(&job);
    parallel_lock(parallel);
    while (is_sound && !batch->has_failed && batch->next < batch->count) {
        const uint32_t piece = batch->next++;
        parallel_unlock(parallel);
        is_sound = batch->run(batch, &job, piece);
        arena_reset(&job.arena);
        parallel_lock(parallel);
        batch->done_count += is_sound;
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
    if (!progress_link_report(&batch->progress, done_count, batch->count,
                              &batch->restore->main.arena)) {
        parallel_lock(parallel);
        batch->has_failed = true;
        parallel_unlock(parallel);
    }
    if (++batch->tick_count % JOB_PRINT_TICKS != 0) return;
    job_print(batch->restore->access, "  %" PRIu32 " of %" PRIu32 " %s\n", done_count, batch->count,
              batch->done_phrase);
}

static bool batch_run(struct batch *batch) {
    batch->progress.servers = batch->restore->access->servers;
    batch->progress.kind = "restore";
    batch->progress.target = batch->restore->backup.id;
    batch->progress.began_us = clock_monotonic_us();
    parallel_run(&(struct parallel_work){job_count_of(batch->restore->access), batch_work,
                                         batch_tick, JOB_TICK_MS, batch});
    progress_link_close(&batch->progress);
    return !batch->has_failed;
}

static struct slice call_of(const char *procedure, struct target target, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "CALL mysql.%s(", procedure);
    sql_put_bytes(&out, target.database);
    buffer_printf(&out, ", ");
    sql_put_bytes(&out, target.name);
    buffer_printf(&out, ")");
    return buffer_slice(&out);
}

/* ---- loading ---- */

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
        sql_link_send(&job->link, call_of("tessera_restore_rows", load->target, &job->arena),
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

bool restore_load_files(struct restore *restore) {
    struct progress_link progress = {.step = "loading", .unit = "files"};
    for (uint32_t i = 0; i < restore->backup.manifest.file_count; i++)
        progress.done_before += restore->is_loaded[i];
    return batch_run(&(struct batch){.restore = restore,
                                     .progress = progress,
                                     .count = restore->backup.manifest.file_count,
                                     .run = file_load,
                                     .done_phrase = "files"});
}

/* ---- comparing ---- */

struct measure {
    struct target target;
    struct row_sums sums;
    bool has_sums;
};

static enum status measure_work(struct job *job, void *context) {
    struct measure *measure = context;
    struct slice fields[3];
    enum status status = sql_link_query(
        &job->link, call_of("tessera_restore_checksum", measure->target, &job->arena));
    while (status == STATUS_OK && (status = sql_link_next(&job->link, fields, 3)) == STATUS_OK)
        measure->has_sums = row_sums_parse(fields[1], fields[2], &measure->sums);
    return status == STATUS_END ? STATUS_OK : status;
}

static bool table_compare(struct batch *batch, struct job *job, uint32_t index) {
    const struct restore *restore = batch->restore;
    const struct definitions *definitions = &restore->backup.definitions;
    const struct row_sums *expected = &batch->expected[index];
    const uint32_t item = definitions->tables[index];
    if (restore->states[item] != ITEM_IS_LOADING) return true;
    struct measure measure = {
        .target = restore_target_of(restore, definitions_table(definitions, index))};
    enum status status = job_run(job, measure_work, &measure);
    if (status == STATUS_OK && (!measure.has_sums || measure.sums.count != expected->count ||
                                measure.sums.checksum != expected->checksum)) {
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
    struct row_sums *expected =
        arena_array(&restore->arena, struct row_sums, manifest->table_count);
    for (uint32_t i = 0; i < manifest->file_count; i++) {
        enum item_state *state =
            &restore->states[restore->backup.definitions.tables[manifest->files[i].table]];
        if (!restore->is_loaded[i] && *state == ITEM_IS_LOADING) *state = ITEM_HAS_FAILED;
        expected[manifest->files[i].table].count += manifest->files[i].rows.count;
        expected[manifest->files[i].table].checksum += manifest->files[i].rows.checksum;
    }
    return batch_run(&(struct batch){.restore = restore,
                                     .count = manifest->table_count,
                                     .run = table_compare,
                                     .progress = {.step = "comparing", .unit = "tables"},
                                     .done_phrase = "tables compared",
                                     .expected = expected});
}
