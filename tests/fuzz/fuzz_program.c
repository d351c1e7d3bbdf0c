/* fuzz_program.c: fuzzes the interpreter of pushdown programs. A program that passes validation
 * must not crash, loop forever or produce malformed rows. An input is a program, or else a u16
 * size, a program of that size, and its joins. */
#include "base/work_budget.h"
#include "row/program/batch.h"
#include "row/program/pushed_join.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { COLUMN_COUNT = 4, PARAM_COUNT = 10, ROW_COUNT = 3 };

static const struct column_type types[COLUMN_COUNT] = {
    {.kind = COLUMN_INT, .flags = COLUMN_NOT_NULL, .collation = 63},
    {.kind = COLUMN_VARCHAR, .length = 10, .collation = 255},
    {.kind = COLUMN_DECIMAL, .precision = 30, .scale = 5, .collation = 63},
    {.kind = COLUMN_DATETIME, .collation = 63},
};

static struct slice make_row(const struct row_layout *layout, int64_t id, struct buffer *out) {
    struct value values[COLUMN_COUNT] = {value_of_int(id),
                                         value_of_string(SLICE_LITERAL("some text"), 255),
                                         value_null(), value_of_temporal(VALUE_DATETIME, 0, 0)};
    if (id == 1) values[1] = value_null();
    if (id == 2) values[2] = (struct value){.kind = VALUE_DECIMAL, .scale = 5, .i = -123456};
    struct slice row;
    CHECK(row_encode(layout, values, out, &row) == STATUS_OK);
    return row;
}

static void run_in_order(const struct program *program, struct program_run *run,
                         struct arena *arena) {
    const struct row_layout *output = program_output_layout(program);
    struct slice row;
    for (int64_t i = 0; i < 2 * ROW_COUNT; i++) {
        struct buffer in = buffer_of(arena);
        struct group_change change;
        row = make_row(program_input_layout(program), i, &in);
        if (program_group_in_order(run, row, &change) != STATUS_OK) return;
        CHECK(change.ended.size == 0 || row_verify(output, change.ended) == STATUS_OK);
    }
    if (program_cut_group(run, &row) != STATUS_OK) return;
    CHECK(row_verify(output, row) == STATUS_OK);
    struct program_run *top = program_top_groups(run);
    if (top == NULL || program_finish(top) != STATUS_OK) return;
    while (program_next(top, &row) == STATUS_OK) CHECK(row_verify(output, row) == STATUS_OK);
}

/* Every search of an index finds the same rows. */
struct all_rows {
    struct pushed_join_reader reader;
    struct arena *arena;
    int64_t next[PUSHED_JOIN_COUNT_MAX];
};

static enum status all_rows_seek(struct pushed_join_reader *reader, uint32_t place,
                                 const struct value *keys) {
    (void)keys;
    ((struct all_rows *)reader)->next[place] = 0;
    return STATUS_OK;
}

static enum status all_rows_next(struct pushed_join_reader *reader, uint32_t place,
                                 struct slice *row_out) {
    struct all_rows *rows = (struct all_rows *)reader;
    struct buffer out = buffer_of(rows->arena);
    if (rows->next[place] == ROW_COUNT) return STATUS_END;
    *row_out = make_row(reader->layouts[place], rows->next[place]++, &out);
    return STATUS_OK;
}

/* Returns whether the run can still be finished. */
static bool run_joins(struct program_run *run, struct slice bytes, const struct row_layout *layout,
                      struct arena *arena) {
    struct all_rows rows = {{.seek = all_rows_seek, .next = all_rows_next}, .arena = arena};
    struct pushed_joins joins;
    struct pushed_join_run *join_run;
    for (uint32_t i = 0; i < PUSHED_JOIN_COUNT_MAX; i++) rows.reader.layouts[i] = layout;
    program_work(run)->limit = STEP_WORK_MAX;
    enum status status = pushed_joins_decode(bytes, arena, &joins);
    if (status == STATUS_OK)
        status = pushed_join_start(&joins, run, &rows.reader, arena, &join_run);
    for (int64_t i = 0; i < ROW_COUNT && (status == STATUS_OK || status == STATUS_BUSY); i++) {
        struct buffer in = buffer_of(arena);
        status = pushed_join_collect(join_run, make_row(layout, i, &in));
    }
    return status == STATUS_OK || status == STATUS_BUSY;
}

static void run(const struct program *program, struct slice joins, const struct row_layout *layout,
                struct arena *arena) {
    struct value params[PARAM_COUNT] = {value_of_int(1),
                                        value_of_uint(UINT64_MAX),
                                        value_of_double(-1.5),
                                        value_of_string(SLICE_LITERAL("%e_"), 255),
                                        value_null(),
                                        value_of_int(5),
                                        value_of_string(SLICE_LITERAL("12x"), 45),
                                        value_of_temporal(VALUE_TIME, 3600000000, 0),
                                        value_of_binary(SLICE_LITERAL("a vector")),
                                        value_of_binary(SLICE_LITERAL("COSINE"))};
    struct program_run *run;
    struct slice row;
    if (program_start(program, params, PARAM_COUNT, arena, &run) != STATUS_OK) return;
    if (program_has_ordered_groups(program)) run_in_order(program, run, arena);
    const uint8_t *rows[ROW_COUNT];
    for (int64_t i = 0; i < ROW_COUNT; i++)
        rows[i] = make_row(layout, i, &(struct buffer){.arena = arena}).data;
    struct program_batch *batch = program_batch_open(run, STEP_WORK_MAX);
    uint64_t passed;
    const bool is_known = program_batch_filter(batch, rows, ROW_COUNT, &passed);
    if (is_known) program_batch_evaluate(batch, passed);
    for (int64_t i = 0; i < ROW_COUNT; i++) {
        struct buffer in = buffer_of(arena), out = buffer_of(arena);
        struct slice input = make_row(layout, i, &in), output;
        struct assign_result result;
        bool accepted;
        enum status status = program_accepts(run, input, &accepted);
        CHECK(!is_known || (status == STATUS_OK && accepted == ((passed & BIT(i)) != 0)));
        if (!program_has_groups(program) &&
            program_output(run, input, &out, &output) == STATUS_OK) {
            CHECK(row_verify(program_output_layout(program), output) == STATUS_OK);
        }
        if (program_assign(run, input, ASSIGN_LENIENT, &out, &result) == STATUS_OK) {
            CHECK(row_verify(layout, result.row) == STATUS_OK);
        }
        if (program_is_collected(program)) status = program_collect(run, input);
        (void)status;
    }
    if (!program_is_collected(program)) return;
    if (joins.size > 0 && !run_joins(run, joins, layout, arena)) return;
    if (program_finish(run) != STATUS_OK) return;
    while (program_next(run, &row) == STATUS_OK) {
        CHECK(row_verify(program_output_layout(program), row) == STATUS_OK);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct program *program;
    arena_open(&arena, &chunks.source, 0);
    struct row_layout *layout = row_layout_of_types(types, COLUMN_COUNT, &arena);
    struct reader reader = reader_of(slice_of(data, size));
    const struct slice first = reader_take(&reader, reader_u16(&reader));
    if (program_open(slice_of(data, size), layout, &arena, &program) == STATUS_OK)
        run(program, SLICE_EMPTY, layout, &arena);
    else if (program_open(first, layout, &arena, &program) == STATUS_OK)
        run(program, reader_take(&reader, reader_left(&reader)), layout, &arena);
    arena_close(&arena);
    return 0;
}
