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
#include "row/program/program.h"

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
    if (status != STATUS_DUPLICATE || backfill_is_optimistic(backfill)) return status;
    return report_duplicate(backfill, txn_error(backfill->txn)->row);
}

static const struct backfill_methods methods = {.begin_step = step_begin,
                                                .end_step = step_end,
                                                .derive = derive_entry,
                                                .insert = insert_entries,
                                                .report_duplicate = report_duplicate};

/* ---- counting (INDEX-BACKFILL-1) ---- */

/* Builds the program that counts the rows without a NULL in the key. */
static enum status count_program(const struct key_layout *key, const struct column_type *type,
                                 struct buffer *out) {
    struct program_builder builder;
    program_operand filter = OPERAND_NONE;
    program_builder_open(&builder, out->arena, key->row->column_count);
    program_begin(&builder, SECTION_FILTER);
    for (uint32_t i = 0; i < key->part_count; i++) {
        const uint16_t column = key->parts[i].column;
        if (!key->row->columns[column].is_nullable) continue;
        const program_operand test =
            program_emit_unary(&builder, PROGRAM_IS_NOT_NULL, operand_column(column));
        filter =
            filter == OPERAND_NONE ? test : program_emit_logic(&builder, PROGRAM_AND, filter, test);
    }
    if (filter != OPERAND_NONE) program_set_filter(&builder, filter);
    program_begin(&builder, SECTION_OUTPUT);
    program_add_aggregate(&builder, AGGREGATE_COUNT_ROWS, OPERAND_NONE, type);
    return program_builder_finish(&builder, out);
}

/* Lets the shards count the rows that have a key in the index, and adds their number to
 * *count_io. */
static enum status count_keys(struct backfill *backfill, const struct table *table, uint32_t index,
                              uint64_t *count_io) {
    const struct column_type type = column_type_bigint(COLUMN_NOT_NULL);
    const struct row_layout *layout = row_layout_of_types(&type, 1, backfill->arena);
    struct buffer range = buffer_of(backfill->arena), program = buffer_of(backfill->arena);
    enum status status = count_program(table->index_keys[index], &type, &program);
    if (status != STATUS_OK) return status;
    scan_add_range(&range, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .program = buffer_slice(&program),
                                   .is_collected = 1};
    struct scan *scan;
    struct scan_batch batch;
    status = scan_open(backfill->txn, &spec, backfill->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            *count_io += row_value(layout, batch.rows[i].bytes, 0, backfill->arena).u;
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status count_work(struct backfill *backfill, void *context) {
    bool *is_complete = context;
    uint64_t row_count = 0, entry_count = 0;
    enum status status =
        count_keys(backfill, backfill->source, build_of(backfill)->index, &row_count);
    if (status == STATUS_OK) status = count_keys(backfill, backfill->target, 0, &entry_count);
    *is_complete = row_count == entry_count;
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
