/* reconcile.c: finds the rows without an image, after the cut-over has counted too few images.
 *
 * A row lacks its image if a writer has made it unfit for the new definition, or could not insert
 * the image at the time. Two rows may also be twins, which means that they have the same image. The
 * backfill cannot notice twins, because it takes the first one's image for that of the second.
 *
 * At one snapshot, we hash the new primary keys into buckets, and count the rows of both tables in
 * each bucket. A row without an image is in a bucket that has more rows than images. Another scan
 * lists the rows of those buckets, and compares their keys. This takes no locks, and its memory
 * does not depend on the size of the table.
 */
#include "sql/ddl/rebuild.h"
#include "sql/expr/value_table.h"

#include "row/text/collation.h"

#define BUCKET_BITS        16
#define SUSPECTS_MAX       65536u
#define SUSPECTS_BYTES_MAX (4 * MIB)

struct reconciliation {
    struct rebuild *rebuild;
    int32_t *surpluses;            /* For each bucket, its rows minus its images. */
    struct backfill_keys suspects; /* The rows in buckets with a surplus. */
    struct value_table image_keys; /* The keys of their images. */
    struct backfill_scan scan;
    uint32_t row_number; /* The position of the current row in the scan. */
    struct arena *row_arena;
    bool is_truncated; /* There are more suspects than the list may hold. */
};

static int32_t *surplus_of(const struct reconciliation *search, struct slice key) {
    return &search->surpluses[key_hash(key) & (BIT(BUCKET_BITS) - 1)];
}

/* Computes the key of the row's image. If that fails, the row does not fit, and so the ALTER fails.
 */
static enum status key_of_image(struct reconciliation *search, struct slice row,
                                struct slice *key_out) {
    arena_reset(search->row_arena);
    search->rebuild->diagnostics.row_number = ++search->row_number;
    return image_key(search->rebuild->images, row, search->row_arena, key_out);
}

static enum status count_row(void *context, struct slice row) {
    struct reconciliation *search = context;
    struct slice key;
    enum status status = key_of_image(search, row, &key);
    if (status == STATUS_OK) ++*surplus_of(search, key);
    return status;
}

static enum status count_image(void *context, struct slice image) {
    struct reconciliation *search = context;
    arena_reset(search->row_arena);
    struct buffer key = buffer_of(search->row_arena);
    key_of_row(search->rebuild->backfill.target->index_keys[0], image, &key);
    --*surplus_of(search, buffer_slice(&key));
    return STATUS_OK;
}

static enum status report_twin(struct reconciliation *search, struct slice row) {
    struct txn_error error = {.table = search->rebuild->backfill.target};
    enum status status = image_make(search->rebuild->images, row, search->row_arena, &error.row);
    return status == STATUS_OK ? image_report_duplicate(search->rebuild->images, &error) : status;
}

/* Lists the row if its bucket has a surplus. A full list still finds the twins of its rows. */
static enum status list_suspect(void *context, struct slice row) {
    struct reconciliation *search = context;
    struct backfill_keys *suspects = &search->suspects;
    struct slice key;
    enum status status = key_of_image(search, row, &key);
    if (status != STATUS_OK || *surplus_of(search, key) <= 0) return status;
    const struct value value = value_of_binary(key);
    uint64_t hash = value_table_hash(&search->image_keys, &value);
    if (value_table_find(&search->image_keys, hash, &value) != ROW_NONE)
        return report_twin(search, row);
    search->is_truncated = suspects->count == SUSPECTS_MAX || suspects->bytes >= SUSPECTS_BYTES_MAX;
    if (search->is_truncated) return STATUS_OK;
    value_table_add(&search->image_keys, hash, &value, 1);
    backfill_keys_add(suspects, &search->scan, row, search->row_number);
    suspects->bytes += key.size;
    return STATUS_OK;
}

static enum status scan_all(struct reconciliation *search, struct backfill_scan scan) {
    search->scan = scan;
    search->scan.context = search;
    search->row_number = 0;
    return backfill_scan_run(&search->rebuild->backfill, &search->scan);
}

static enum status search_work(struct backfill *backfill, void *context) {
    static const uint16_t of_key = COLLATION_BINARY;
    struct reconciliation *search = context;
    arena_reset(search->suspects.arena);
    *search = (struct reconciliation){
        .rebuild = rebuild_of(backfill),
        .surpluses = arena_alloc_zeroed(backfill->arena, BIT(BUCKET_BITS) * sizeof(int32_t)),
        .suspects.arena = search->suspects.arena,
        .row_arena = frame_add_arena(rebuild_of(backfill)->session)};
    value_table_open(&search->image_keys, backfill->arena, &of_key, 1, 0);
    struct backfill_scan rows = {
        .table = backfill->source, .needs_values = true, .visit = count_row};
    const struct backfill_scan images = {.table = backfill->target, .visit = count_image};
    enum status status = scan_all(search, rows);
    if (status == STATUS_OK) status = scan_all(search, images);
    rows.visit = list_suspect;
    return status == STATUS_OK ? scan_all(search, rows) : status;
}

enum status reconcile_run(struct rebuild *rebuild) {
    struct session *session = rebuild->session;
    frame_push(session);
    struct reconciliation search = {.suspects.arena = frame_add_arena(session)};
    enum status status = backfill_step(&rebuild->backfill, search_work, &search);
    if (status == STATUS_OK)
        status = search.is_truncated ? backfill_table(&rebuild->backfill)
                                     : backfill_keys_run(&rebuild->backfill, &search.suspects);
    frame_pop(session);
    return rebuild_report(rebuild, status);
}
