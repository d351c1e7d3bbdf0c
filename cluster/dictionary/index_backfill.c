/* index_backfill.c: fills the index table of a new UNIQUE or GLOBAL index from the existing rows.
 *
 * The index is write-only by now, so every SQL daemon maintains it for new writes, and only the
 * entries of older rows are missing (V3). backfill.c scans the rows.
 *
 *   (INDEX-BACKFILL-1) One pass over the rows proves nothing. If two rows have the same key, the
 *       writer of the second may delete the entry of the first before the pass meets the second.
 *       Each entry belongs to a current row, so the index is complete exactly if a snapshot has as
 *       many entries as rows with a key. Otherwise the backfill makes another pass.
 */
#include "cluster/cluster_private.h"
#include "cluster/dictionary/backfill.h"
#include "cluster/txn/txn.h"
#include "row/format/stub.h"

#define PASSES_MAX 16 /* INDEX-BACKFILL-1 */

struct index_build {
    struct backfill backfill;
    const struct table *table;
    uint32_t index;
    const struct index_table *index_table;
    struct entry_table entries;
    struct call_arena *step_call;
    struct ddl_duplicate *duplicate; /* It may be NULL. */
};

static struct index_build *build_of(struct backfill *backfill) {
    return CONTAINER_OF(backfill, struct index_build, backfill);
}

static enum status step_begin(struct backfill *backfill) {
    struct index_build *build = build_of(backfill);
    build->step_call = call_arena_take(backfill->cluster);
    backfill->arena = &build->step_call->arena;
    backfill->source = build->table;
    backfill->target = &build->entries.schema_table.table;
    return STATUS_OK;
}

static void step_end(struct backfill *backfill) {
    call_arena_give(backfill->cluster, build_of(backfill)->step_call);
}

/* A key with a NULL has no entry. */
static enum status derive_entry(struct backfill *backfill, struct slice row, uint32_t row_number,
                                struct slice *entry_out) {
    const struct index_build *build = build_of(backfill);
    struct buffer entry = buffer_of(backfill->arena);
    (void)row_number;
    if (key_row_has_null(build->table->index_keys[build->index], row)) return STATUS_OK;
    stub_project(build->table->layout, row, build->index_table->base_columns,
                 build->index_table->layout, &entry);
    *entry_out = buffer_slice(&entry);
    return STATUS_OK;
}

/* Prints the key of the refused entry, for the client's error message. */
static enum status report_duplicate(struct backfill *backfill, struct slice entry) {
    const struct index_build *build = build_of(backfill);
    struct ddl_duplicate *out = build->duplicate;
    if (out == NULL || entry.size == 0) return STATUS_DUPLICATE;
    const struct table_definition *definition = build->table->definition;
    const struct index_definition *index = &definition->indexes[build->index];
    struct buffer key = buffer_of(out->arena);
    for (uint32_t i = 0; i < index->part_count; i++) {
        uint32_t column = index->parts[i].column, place = 0;
        while (build->index_table->base_columns[place] != column) place++;
        const struct value value = row_value(build->index_table->layout, entry, place, out->arena);
        if (i > 0) buffer_append_byte(&key, '-');
        buffer_append(&key,
                      value_text_typed(&value, &definition->columns[column].type, out->arena));
    }
    out->index_name = arena_copy(out->arena, index->name);
    out->key = buffer_slice(&key);
    return STATUS_DUPLICATE;
}

static enum status insert_entries(struct backfill *backfill, const struct write_spec *spec) {
    enum status status = txn_write(backfill->txn, spec, backfill->arena);
    if (status != STATUS_DUPLICATE) return status;
    return report_duplicate(backfill, txn_error(backfill->txn)->row);
}

static const struct backfill_methods methods = {.begin_step = step_begin,
                                                .end_step = step_end,
                                                .derive = derive_entry,
                                                .insert = insert_entries,
                                                .report_duplicate = report_duplicate};

/* ---- counting (INDEX-BACKFILL-1) ---- */

struct key_count {
    const struct key_layout *key;
    uint64_t count; /* The number of rows without a NULL in the key. */
};

static enum status count_key(void *context, struct slice row) {
    struct key_count *keys = context;
    keys->count += !key_row_has_null(keys->key, row);
    return STATUS_OK;
}

static enum status count_keys(struct backfill *backfill, const struct table *table,
                              struct key_count *keys) {
    struct backfill_scan scan = {.table = table, .visit = count_key, .context = keys};
    return backfill_scan_run(backfill, &scan);
}

static enum status count_work(struct backfill *backfill, void *context) {
    bool *is_complete = context;
    struct key_count rows = {.key = backfill->source->index_keys[build_of(backfill)->index]};
    struct key_count entries = {.key = backfill->target->index_keys[0]};
    enum status status = count_keys(backfill, backfill->source, &rows);
    if (status == STATUS_OK) status = count_keys(backfill, backfill->target, &entries);
    *is_complete = rows.count == entries.count;
    return status;
}

/* ---- whole indexes ---- */

static enum status run_passes(struct backfill *backfill) {
    for (uint32_t pass = 0; pass < PASSES_MAX; pass++) {
        bool is_complete = false;
        enum status status = backfill_table(backfill);
        backfill->row_count = NULL;
        if (status == STATUS_OK) status = backfill_step(backfill, count_work, &is_complete);
        if (status == STATUS_LOCK_TIMEOUT) break;
        if (status != STATUS_OK || is_complete) return status;
    }
    return STATUS_TIMEOUT;
}

enum status cluster_backfill(struct cluster *cluster, struct waiter *waiter,
                             const struct table *table, const struct backfill_options *options) {
    enum status status = STATUS_OK;
    for (uint32_t i = 1; i < table->definition->index_count && status == STATUS_OK; i++) {
        const struct index_definition *index = &table->definition->indexes[i];
        if (!index_has_table(index) || !index_is_uncommitted(index)) continue;
        struct index_build build = {.backfill = {.methods = &methods,
                                                 .cluster = cluster,
                                                 .waiter = waiter,
                                                 .wait_s = options->wait_s,
                                                 .row_count = options->row_count},
                                    .table = table,
                                    .index = i,
                                    .index_table = &schema_table_of(table)->index_tables[i],
                                    .duplicate = options->duplicate};
        entry_table_open(&build.entries, table, i);
        status = run_passes(&build.backfill);
    }
    return status;
}
