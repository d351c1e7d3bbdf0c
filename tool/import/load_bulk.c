/* load_bulk.c: runs the bulk load of a series of rows exactly once (L12).
 *
 *   (LOAD-BULK-1) A bulk load cannot share a transaction with its record. An intent is therefore
 *       recorded before the upload ends. The table was empty and gets all rows or none, so a later
 *       run learns the outcome by counting them.
 *   (LOAD-BULK-2) The server may still be finishing the load of a lost connection. The count thus
 *       follows a second load without an upload, which waits for the first one and then fails.
 */
#include <inttypes.h>

#include "base/hash.h"
#include "row/mysql_error.h"
#include "tool/import/load.h"

static enum status call_send(struct job *job, struct slice head, const struct sql_source *source) {
    struct buffer call = buffer_of(&job->arena);
    buffer_append_text(&call, "CALL mysql.tessera_import_values(");
    sql_put_bytes(&call, head);
    buffer_append_byte(&call, ')');
    return sql_link_send(&job->link, buffer_slice(&call), source);
}

static enum status source_read_nothing(void *context, struct slice *bytes_out) {
    (void)context, (void)bytes_out;
    return STATUS_END;
}

/* LOAD-BULK-2 */
static enum status earlier_load_await(struct job *job, struct slice head) {
    const enum status status =
        call_send(job, head, &(struct sql_source){source_read_nothing, NULL});
    const uint32_t error = status == STATUS_ABORTED ? job->link.error_number : 0;
    const bool has_ended = error == ER_WRONG_ARGUMENTS || error == ER_NOT_SUPPORTED_YET ||
                           error == ER_TABLE_DEF_CHANGED;
    return has_ended ? STATUS_OK : status;
}

/* A statement for the reader's connection that may be repeated. */
struct request {
    struct file_load *load;
    struct slice awaited; /* The head of a load that must end first, or empty. */
    const char *text;
    uint64_t result;
};

static enum status request_work(struct job *job, void *context) {
    struct request *request = context;
    enum status status = load_link_adopt(&request->load->link, &request->load->session);
    if (status == STATUS_OK && request->awaited.size > 0)
        status = earlier_load_await(job, request->awaited);
    if (status == STATUS_OK)
        status = job_query_number(job, slice_of_text(request->text), &request->result);
    if (status != STATUS_OK) load_link_reset(&request->load->link);
    return status;
}

static bool request_run(struct request *request) {
    struct job *job = &request->load->link.job;
    return job_run(job, request_work, request) == STATUS_OK ||
           infile_fail(&request->load->input, job->link.error);
}

static const char *success_statement(const struct file_load *load, struct arena *arena) {
    return arena_printf(arena, "UPDATE %s.steps SET is_done = %d WHERE is_done = %d", load->record,
                        RECORD_DONE, RECORD_BULK_INTENT);
}

/* The server would refuse a table with rows too, but only after it has stopped its writers. */
bool load_bulk_is_possible(struct file_load *load) {
    struct request probe = {.load = load,
                            .text = arena_printf(load->arena, "SELECT 1 FROM %s LIMIT 1",
                                                 arena_text(load->arena, load->table))};
    return job_run(&load->link.job, request_work, &probe) == STATUS_OK && probe.result == 0;
}

enum status load_bulk_run(struct load_link *link, const struct sql_source *source) {
    const struct load_step *first = link->step;
    struct job *job = &link->job;
    enum status status = job_connect(job);
    if (status == STATUS_OK) status = load_link_adopt(link, &first->session);
    if (status == STATUS_OK)
        status = call_send(job, slice_of(first->text.data, first->head_size), source);
    if (status != STATUS_OK) return status;
    return sql_link_run(&job->link, slice_of_text(success_statement(link->load, &job->arena)));
}

bool load_bulk_announce(struct file_load *load, const struct load_mark *from, struct slice head) {
    const char *text =
        arena_printf(load->arena,
                     "REPLACE %s.steps VALUES (%d, %" PRIu64 ", %" PRIu64 ", %" PRIu64 ", %" PRIu64
                     ", %" PRIu64 ")",
                     load->record, RECORD_BULK_INTENT, from->item_count, load->read.item_count,
                     load->read.hash, load->read.row_count, hash_bytes(head));
    return request_run(&(struct request){.load = load, .text = text});
}

bool load_bulk_resolve(struct file_load *load, struct slice head) {
    struct arena *arena = load->arena;
    const char *table = arena_text(arena, load->table);
    const uint64_t expected = load->doubt.to.row_count - load->resumed.row_count;
    struct request count = {.load = load,
                            .awaited = head,
                            .text = arena_printf(arena, "SELECT COUNT(*) FROM %s LIMIT 1", table)};
    if (!request_run(&count)) return false;
    if (count.result != 0 && count.result != expected)
        return infile_fail(
            &load->input,
            arena_printf(arena,
                         "%s has changed since an interrupted bulk load, whose outcome is thus "
                         "unknown. Empty the table, and run the command again.",
                         table));
    const char *outcome = count.result > 0
                              ? success_statement(load, arena)
                              : arena_printf(arena, "DELETE FROM %s.steps WHERE is_done = %d",
                                             load->record, RECORD_BULK_INTENT);
    if (!request_run(&(struct request){.load = load, .text = outcome})) return false;
    if (count.result > 0) load->resumed = load->doubt.to;
    load->doubt = (struct load_doubt){0};
    return true;
}
