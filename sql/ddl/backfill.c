/* backfill.c: the methods with which a backfill inserts images into a rebuilt table (V10).
 *
 * cluster/dictionary/backfill.c scans the rows. Each of its steps uses the newest dictionary
 * version, so that a long rebuild does not hold other schema changes back.
 */
#include "cluster/binlog/client.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "sql/ddl/rebuild.h"
#include "sql/dml/foreign_key.h"
#include "sql/query/transaction.h"

/* Returns NOT_FOUND if the controller has given the rebuild up. */
static enum status step_begin(struct backfill *backfill) {
    struct rebuild *rebuild = rebuild_of(backfill);
    struct session *session = rebuild->session;
    struct eval_context eval;
    frame_push(session);
    session_renew_schema(session);
    backfill->source = schema_table_by_id(session->schema, rebuild->old_id);
    backfill->target = schema_table_by_id(session->schema, rebuild->shadow_id);
    backfill->arena = frame_add_arena(session);
    backfill->floor = session->transaction->floor;
    backfill->fault = transaction_fault(session);
    diagnostics_open(&rebuild->diagnostics, backfill->arena,
                     session->frame->diagnostics->count_max);
    if (backfill->source == NULL || backfill->target == NULL) return STATUS_NOT_FOUND;
    query_context(session, backfill->arena, &eval);
    const struct image_options options = {.table = backfill->source,
                                          .is_in_binlog = cluster_binlog(backfill->cluster) != NULL,
                                          .schema = session->schema,
                                          .eval = &eval,
                                          .diagnostics = &rebuild->diagnostics,
                                          .arena = backfill->arena,
                                          .scratch = frame_add_arena(session)};
    return image_open(&options, &rebuild->images);
}

static void step_end(struct backfill *backfill) {
    struct rebuild *rebuild = rebuild_of(backfill);
    struct session *session = rebuild->session;
    const bool reports_warnings = backfill->is_committed && rebuild->is_first_pass;
    transaction_raise_floor(session, backfill->floor);
    if (reports_warnings || rebuild->diagnostics.error.number != 0)
        diagnostics_join(session->frame->diagnostics, &rebuild->diagnostics);
    frame_pop(session);
}

static enum status check_stale(struct backfill *backfill) {
    return image_check_stale(backfill->cluster, backfill->waiter, backfill->target);
}

static enum status derive_image(struct backfill *backfill, struct slice row, uint32_t row_number,
                                struct slice *image_out) {
    struct rebuild *rebuild = rebuild_of(backfill);
    rebuild->diagnostics.row_number = row_number;
    return image_make(rebuild->images, row, backfill->arena, image_out);
}

static enum status report_duplicate(struct backfill *backfill, struct slice image) {
    const struct txn_error error = {.table = backfill->target, .row = image};
    return image_report_duplicate(rebuild_of(backfill)->images, &error);
}

/* Decides whether a write that was refused with LOCK_NOWAIT is really a duplicate, because a write
 * that must not wait gets that answer for every key in use. Our row is still locked, so another
 * image with its unique key at a new snapshot proves the duplicate. */
static enum status check_refused(struct backfill *backfill, const struct write_spec *refused) {
    struct txn_error error = *txn_error(backfill->txn);
    if (error.index == 0) return STATUS_LOCK_NOWAIT;
    struct scan_spec spec = {.table = backfill->target, .index = error.index, .takes_stubs = 1};
    error.row = refused->writes[error.op].row;
    if (index_is_multi_valued(&backfill->target->definition->indexes[error.index])) {
        dml_array_positions(error.row, backfill->arena, &spec);
    } else {
        struct buffer points = buffer_of(backfill->arena), key = buffer_of(backfill->arena);
        key_of_row(backfill->target->index_keys[error.index], error.row, &key);
        scan_add_point(&points, buffer_slice(&key));
        spec.positions = buffer_slice(&points);
        spec.position_count = 1;
    }
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    scan_close(scan);
    if (status == STATUS_OK) return image_report_duplicate(rebuild_of(backfill)->images, &error);
    return status == STATUS_END ? STATUS_LOCK_NOWAIT : status;
}

/* Locks the parents of the images under the ALTER's new foreign keys. The first pass leaves that to
 * a validation without locks, because a busy parent would keep its chunks from succeeding. */
static enum status lock_parents(struct backfill *backfill, const struct write_spec *spec) {
    const struct table_definition *shadow = backfill->target->definition;
    struct rebuild *rebuild = rebuild_of(backfill);
    uint32_t violated;
    if (rebuild->is_first_pass) return STATUS_OK;
    enum status status =
        dml_parents_lock(backfill->txn, rebuild->session->schema, spec, backfill->arena, &violated);
    if (status != STATUS_NOT_FOUND) return status;
    return diagnostics_error(&rebuild->diagnostics, ER_NO_REFERENCED_ROW_2,
                             foreign_key_text(shadow, backfill->source->definition->name,
                                              &shadow->foreign_keys[violated], backfill->arena));
}

static enum status insert_images(struct backfill *backfill, const struct write_spec *spec) {
    enum status status = lock_parents(backfill, spec);
    if (status != STATUS_OK) return status;
    status = txn_write(backfill->txn, spec, backfill->arena);
    if (backfill_is_optimistic(backfill)) return status;
    if (status == STATUS_LOCK_NOWAIT) return check_refused(backfill, spec);
    if (status != STATUS_DUPLICATE) return status;
    return image_report_duplicate(rebuild_of(backfill)->images, txn_error(backfill->txn));
}

struct backfill rebuild_backfill(struct session *session) {
    static const struct backfill_methods methods = {.begin_step = step_begin,
                                                    .end_step = step_end,
                                                    .check = check_stale,
                                                    .derive = derive_image,
                                                    .insert = insert_images,
                                                    .report_duplicate = report_duplicate};
    return (struct backfill){.methods = &methods,
                             .cluster = session_cluster(session),
                             .waiter = session->waiter,
                             .wait_s = session->settings->table_lock_wait_s,
                             .needs_values = true};
}

enum status rebuild_report(const struct rebuild *rebuild, enum status status) {
    if (status == STATUS_OK || status == STATUS_OLD_SCHEMA || status == STATUS_UNSUPPORTED)
        return status;
    return diagnostics_status(rebuild->session->frame->diagnostics,
                              status == STATUS_NOT_FOUND ? STATUS_ABORTED : status);
}
