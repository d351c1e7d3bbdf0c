/* fixture_tables.c: builds the small tables and simple statements of the cluster tests. */
#include "tests/unit/cluster/fixture_tables.h"

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "cluster/write.h"
#include "row/program/program.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"

static struct value integer(int64_t number) {
    return (struct value){.kind = VALUE_INT, .i = number};
}

static struct table_definition *definition_make(struct arena *arena, const char *name,
                                                enum test_cluster_table_kind kind) {
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct column_definition *columns = arena_array(arena, struct column_definition, 2);
    struct index_definition *indexes = arena_array(arena, struct index_definition, 2);
    struct index_part *parts = arena_array(arena, struct index_part, 2);
    parts[0] = (struct index_part){.column = 0};
    parts[1] = (struct index_part){.column = 1};
    columns[0] = (struct column_definition){.name = SLICE_LITERAL("id"),
                                            .type = column_type_bigint(COLUMN_NOT_NULL)};
    columns[1] =
        (struct column_definition){.name = SLICE_LITERAL("value"), .type = column_type_bigint(0)};
    indexes[0] = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                           .kind = INDEX_PRIMARY,
                                           .part_count = 1,
                                           .parts = &parts[0]};
    indexes[1] = (struct index_definition){.name = SLICE_LITERAL("by_value"),
                                           .kind = kind == TEST_CLUSTER_UNIQUE ? INDEX_UNIQUE
                                                                               : INDEX_ORDERED,
                                           .is_global = kind == TEST_CLUSTER_GLOBAL,
                                           .part_count = 1,
                                           .parts = &parts[1]};
    definition->database = TEST_CLUSTER_DATABASE;
    definition->name = slice_of_text(name);
    definition->options = kind == TEST_CLUSTER_REPLICATED ? TABLE_REPLICATED : 0;
    definition->collation = COLLATION_BINARY;
    definition->column_count = 2;
    definition->index_count = 2;
    definition->partition_part_count = 1;
    definition->columns = columns;
    definition->indexes = indexes;
    return definition;
}

enum status test_cluster_create_table(struct test_cluster_fiber *fiber, const char *name,
                                      enum test_cluster_table_kind kind) {
    struct ddl_change database = {.kind = DDL_CREATE_DATABASE, .database = TEST_CLUSTER_DATABASE};
    enum status status = cluster_ddl(fiber->cluster, &fiber->waiter, &database);
    if (status != STATUS_OK && status != STATUS_DUPLICATE) return status;
    struct ddl_change table = {.kind = DDL_CREATE_TABLE,
                               .database = TEST_CLUSTER_DATABASE,
                               .name = slice_of_text(name),
                               .definition = definition_make(&fiber->arena, name, kind)};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &table);
}

enum status test_cluster_add_index(struct test_cluster_fiber *fiber, const char *table,
                                   const char *name, enum test_cluster_table_kind kind) {
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *old = schema_table(schema, TEST_CLUSTER_DATABASE, slice_of_text(table));
    struct table_definition definition = *old->definition;
    struct index_definition *indexes =
        arena_array(&fiber->arena, struct index_definition, definition.index_count + 1u);
    memcpy(indexes, definition.indexes, definition.index_count * sizeof *indexes);
    indexes[definition.index_count] = indexes[1];
    indexes[definition.index_count].name = slice_of_text(name);
    indexes[definition.index_count].id = 0;
    indexes[definition.index_count].index_table_id = 0;
    indexes[definition.index_count].kind =
        kind == TEST_CLUSTER_UNIQUE ? INDEX_UNIQUE : INDEX_ORDERED;
    indexes[definition.index_count].is_global = kind == TEST_CLUSTER_GLOBAL;
    definition.index_count++;
    definition.indexes = indexes;
    struct ddl_change change = {.kind = DDL_ALTER_TABLE,
                                .database = TEST_CLUSTER_DATABASE,
                                .name = slice_of_text(table),
                                .definition = &definition,
                                .wait_s = fiber->test_cluster->ddl_wait_s,
                                .based_on = schema_version(schema),
                                .held = schema};
    return cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

void test_cluster_end_history(struct test_cluster_fiber *fiber) {
    static const uint8_t zero[PAST_WINDOW_OFFSET];
    struct ddl_change change = {.kind = DDL_CREATE_DATABASE, .database = SLICE_LITERAL("mysql")};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    struct buffer value = buffer_of(&fiber->arena);
    buffer_append(&value, slice_of(zero, PAST_WINDOW_OFFSET - sizeof(uint32_t)));
    buffer_append_le64(&value, 0);
    change.kind = DDL_PUT_OBJECT;
    change.name = SLICE_LITERAL("variable/tessera_history_seconds");
    change.object = buffer_slice(&value);
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

const struct table *test_cluster_table(struct cluster *cluster, const char *name) {
    struct schema *schema = schema_hold(cluster);
    const struct table *table = schema_table(schema, TEST_CLUSTER_DATABASE, slice_of_text(name));
    schema_release(cluster, schema);
    CHECK(table != NULL);
    return table;
}

void test_cluster_pin(struct test_cluster_fiber *fiber, const char *name, enum pin_kind kind) {
    fiber->pins.arena = &fiber->arena;
    CHECK(schema_pin(fiber->cluster, &fiber->pins, test_cluster_table(fiber->cluster, name), kind));
}

void test_cluster_unpin(struct test_cluster_fiber *fiber) {
    schema_unpin(fiber->cluster, &fiber->pins, 0);
    fiber->pins = (struct schema_pins){0};
}

struct slice test_cluster_row(struct test_cluster_fiber *fiber, const struct table *table,
                              int64_t id, int64_t value) {
    struct value values[2] = {integer(id), integer(value)};
    struct buffer buffer = buffer_of(&fiber->arena);
    struct slice row;
    enum status status = row_encode(table->layout, values, &buffer, &row);
    CHECK(status == STATUS_OK);
    return row;
}

int64_t test_cluster_column(struct test_cluster_fiber *fiber, const struct table *table,
                            struct slice row, uint32_t column) {
    return row_value(table->layout, row, column, &fiber->arena).i;
}

struct txn *test_cluster_begin(struct test_cluster_fiber *fiber, enum txn_kind kind) {
    struct txn_options options = {
        .isolation = ISOLATION_REPEATABLE_READ, .kind = kind, .lock_wait_ms = 1000};
    return txn_open(fiber->cluster, &fiber->waiter, &options);
}

static enum status write_one(struct test_cluster_fiber *fiber, struct txn *txn,
                             const struct table *table, const struct row_write *write) {
    struct write_spec spec = {
        .table = table, .writes = write, .count = 1, .extent = WRITE_WHOLE_STATEMENT};
    txn_begin_statement(txn);
    enum status status = txn_write(txn, &spec, &fiber->arena);
    if (status != STATUS_OK) {
        enum status undone = txn_fail_statement(txn);
        CHECK(undone == STATUS_OK || txn_is_over(txn));
    }
    return status;
}

enum status test_cluster_insert(struct test_cluster_fiber *fiber, struct txn *txn,
                                const struct table *table, int64_t id, int64_t value) {
    struct row_write write = {.kind = ROW_INSERT, .row = test_cluster_row(fiber, table, id, value)};
    return write_one(fiber, txn, table, &write);
}

static struct slice point_of(struct test_cluster_fiber *fiber, const struct table *table,
                             int64_t id) {
    struct buffer key = buffer_of(&fiber->arena), point = buffer_of(&fiber->arena);
    struct value value = integer(id);
    enum status status = key_of_values(table->index_keys[0], &value, 1, &key);
    CHECK(status == STATUS_OK);
    pack_point(&point, buffer_slice(&key));
    return buffer_slice(&point);
}

static enum status get_row(struct test_cluster_fiber *fiber, struct txn *txn,
                           const struct table *table, const struct scan_spec *spec,
                           struct slice *row_out) {
    (void)table;
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, spec, &fiber->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    if (status == STATUS_OK) *row_out = arena_copy(&fiber->arena, batch.rows[0].bytes);
    scan_close(scan);
    return status == STATUS_END ? STATUS_NOT_FOUND : status;
}

static enum status get_value(struct test_cluster_fiber *fiber, struct txn *txn,
                             const struct table *table, const struct scan_spec *spec,
                             int64_t *value_out) {
    struct slice row;
    txn_begin_statement(txn);
    enum status status = get_row(fiber, txn, table, spec, &row);
    if (status == STATUS_OK) *value_out = test_cluster_column(fiber, table, row, 1);
    return status;
}

enum status test_cluster_get(struct test_cluster_fiber *fiber, struct txn *txn,
                             const struct table *table, int64_t id, int64_t *value_out) {
    struct scan_spec spec = {.table = table,
                             .position_kind = POSITION_POINTS,
                             .positions = point_of(fiber, table, id),
                             .position_count = 1,
                             .extent = SCAN_WHOLE_STATEMENT};
    return get_value(fiber, txn, table, &spec, value_out);
}

enum status test_cluster_lock_as(struct test_cluster_fiber *fiber, struct txn *txn,
                                 const struct scan_spec *how, int64_t id, int64_t *value_out) {
    struct scan_spec spec = *how;
    spec.position_kind = POSITION_POINTS;
    spec.positions = point_of(fiber, how->table, id);
    spec.position_count = 1;
    return get_value(fiber, txn, how->table, &spec, value_out);
}

enum status test_cluster_lock(struct test_cluster_fiber *fiber, struct txn *txn,
                              const struct table *table, int64_t id, int64_t *value_out) {
    const struct scan_spec how = {.table = table, .lock_mode = LOCK_EXCLUSIVE};
    return test_cluster_lock_as(fiber, txn, &how, id, value_out);
}

/* Locks and reads one row, and then applies `write` to it. */
static enum status change_one(struct test_cluster_fiber *fiber, struct txn *txn,
                              const struct table *table, int64_t id, struct row_write *write) {
    struct scan_spec spec = {.table = table,
                             .position_kind = POSITION_POINTS,
                             .positions = point_of(fiber, table, id),
                             .position_count = 1,
                             .lock_mode = LOCK_EXCLUSIVE};
    struct write_spec write_spec = {.table = table, .writes = write, .count = 1};
    txn_begin_statement(txn);
    enum status status = get_row(fiber, txn, table, &spec, &write->old_row);
    if (status == STATUS_OK) status = txn_write(txn, &write_spec, &fiber->arena);
    if (status != STATUS_OK) {
        enum status undone = txn_fail_statement(txn);
        CHECK(undone == STATUS_OK || txn_is_over(txn));
    }
    return status;
}

enum status test_cluster_update(struct test_cluster_fiber *fiber, struct txn *txn,
                                const struct table *table, int64_t id, int64_t value) {
    struct row_write write = {.kind = ROW_UPDATE, .row = test_cluster_row(fiber, table, id, value)};
    return change_one(fiber, txn, table, id, &write);
}

enum status test_cluster_delete(struct test_cluster_fiber *fiber, struct txn *txn,
                                const struct table *table, int64_t id) {
    struct row_write write = {.kind = ROW_DELETE};
    return change_one(fiber, txn, table, id, &write);
}

enum status test_cluster_scan(struct test_cluster_fiber *fiber, struct txn *txn,
                              const struct table *table, uint32_t index,
                              struct test_cluster_rows *rows_out) {
    const struct scan_spec spec = {.table = table, .index = index, .order = SCAN_INDEX_ORDER};
    return test_cluster_scan_as(fiber, txn, &spec, rows_out);
}

enum status test_cluster_scan_as(struct test_cluster_fiber *fiber, struct txn *txn,
                                 const struct scan_spec *how, struct test_cluster_rows *rows_out) {
    const struct table *table = how->table;
    struct buffer range = buffer_of(&fiber->arena);
    struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    pack_range(&range, &all);
    struct scan_spec spec = *how;
    spec.position_kind = POSITION_RANGES;
    spec.positions = buffer_slice(&range);
    spec.position_count = 1;
    spec.extent = SCAN_WHOLE_STATEMENT;
    struct scan *scan;
    struct scan_batch batch;
    rows_out->count = 0;
    txn_begin_statement(txn);
    enum status status = scan_open(txn, &spec, &fiber->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            CHECK(rows_out->count < ARRAY_COUNT(rows_out->ids));
            struct slice row = batch.rows[i].bytes;
            rows_out->ids[rows_out->count] = test_cluster_column(fiber, table, row, 0);
            rows_out->values[rows_out->count++] = test_cluster_column(fiber, table, row, 1);
        }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Builds the program that the shards run for the assignment value = value + parameter 0. */
static struct slice addition(struct test_cluster_fiber *fiber) {
    struct program_builder builder;
    struct buffer bytes = buffer_of(&fiber->arena);
    program_builder_open(&builder, &fiber->arena, 2);
    program_begin(&builder, SECTION_ASSIGN);
    program_operand sum =
        program_emit_arithmetic(&builder, ARITHMETIC_ADD, operand_column(1), operand_param(0));
    program_add_assignment(&builder, 1, sum);
    enum status status = program_builder_finish(&builder, &bytes);
    CHECK(status == STATUS_OK);
    return buffer_slice(&bytes);
}

/* Waits for the locks of the change's rows in index order, as sql/ does before it writes them. */
static enum status lock_rows(struct test_cluster_fiber *fiber, struct txn *txn,
                             const struct change_spec *change) {
    const struct scan_spec spec = {.table = change->table,
                                   .position_kind = change->position_kind,
                                   .positions = change->positions,
                                   .position_count = change->position_count,
                                   .lock_mode = LOCK_EXCLUSIVE,
                                   .locks_ranges = 1};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(txn, &spec, &fiber->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK) {}
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status test_cluster_change_rows(struct test_cluster_fiber *fiber, struct txn *txn,
                                     const struct table *table, int64_t more,
                                     struct change_result *result_out) {
    struct buffer range = buffer_of(&fiber->arena), parameters = buffer_of(&fiber->arena);
    struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    struct value value = integer(more);
    pack_range(&range, &all);
    value_encode(&value, &parameters);
    struct change_spec spec = {.table = table,
                               .kind = CHANGE_UPDATE,
                               .position_kind = POSITION_RANGES,
                               .positions = buffer_slice(&range),
                               .position_count = 1,
                               .program = addition(fiber),
                               .parameters = buffer_slice(&parameters),
                               .extent = WRITE_WHOLE_STATEMENT};
    txn_begin_statement(txn);
    enum status status = txn_change(txn, &spec, &fiber->arena, result_out);
    /* The UPDATE that was pushed down to the shards has met a lock. Wait for the locks, and try
     * again. */
    if (status == STATUS_UNSUPPORTED) {
        status = lock_rows(fiber, txn, &spec);
        if (status == STATUS_OK) status = txn_change(txn, &spec, &fiber->arena, result_out);
    }
    if (status != STATUS_OK) {
        enum status undone = txn_fail_statement(txn);
        CHECK(undone == STATUS_OK || txn_is_over(txn));
    }
    return status;
}

enum status test_cluster_change_all(struct test_cluster_fiber *fiber, struct txn *txn,
                                    const struct table *table, int64_t more) {
    struct change_result result;
    return test_cluster_change_rows(fiber, txn, table, more, &result);
}

enum status test_cluster_commit(struct txn *txn) {
    uint64_t floor;
    return txn_commit(txn, &floor);
}

enum status test_cluster_insert_now(struct test_cluster_fiber *fiber, const struct table *table,
                                    int64_t id, int64_t value) {
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    uint64_t floor;
    enum status status = test_cluster_insert(fiber, txn, table, id, value);
    if (status == STATUS_OK) return test_cluster_commit(txn);
    txn_rollback(txn, &floor);
    return status;
}

enum status test_cluster_get_now(struct test_cluster_fiber *fiber, const struct table *table,
                                 int64_t id, int64_t *value_out) {
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    enum status status = test_cluster_get(fiber, txn, table, id, value_out);
    enum status committed = test_cluster_commit(txn);
    return status == STATUS_OK ? committed : status;
}
