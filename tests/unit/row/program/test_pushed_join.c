#include "base/work_budget.h"
#include "row/program/broadcast_table.h"
#include "row/program/pushed_join.h"
#include "tests/unit/row/tables.h"

/* Both tables have the columns (key, amount). The program computes COUNT(*) and the sum of the
 * squares of the inner amounts. */
enum { KEY, AMOUNT };
enum { INNER_KEY, INNER_AMOUNT, PARAM_COUNT };
enum { INNER_ROWS_MAX = 2000 };

struct bench {
    struct pushed_join_reader reader;
    struct fixture fixture;
    struct arena *arena;
    struct row_layout *layout;
    struct slice inner[INNER_ROWS_MAX];
    uint32_t inner_count, inner_at;
    uint32_t cold_at; /* The reader fails before this row. */
    struct value params[PARAM_COUNT];
    struct pushed_joins joins;
    struct program *program;
    struct program_run *run;
    struct pushed_join_run *join_run;
};

static const struct pushed_join_column inner_columns[] = {{KEY, INNER_KEY}, {AMOUNT, INNER_AMOUNT}};

static enum status bench_seek(struct pushed_join_reader *reader, uint32_t place,
                              const struct value *keys) {
    (void)place, (void)keys;
    ((struct bench *)reader)->inner_at = 0;
    return STATUS_OK;
}

/* Every row is a candidate (PUSHED-JOIN-2). */
static enum status bench_next(struct pushed_join_reader *reader, uint32_t place,
                              struct slice *row_out) {
    struct bench *b = (struct bench *)reader;
    (void)place;
    if (b->inner_at == b->cold_at) return STATUS_NOT_CACHED;
    if (b->inner_at == b->inner_count) return STATUS_END;
    *row_out = b->inner[b->inner_at++];
    return STATUS_OK;
}

static struct slice row_of(struct bench *b, struct value key, int64_t amount) {
    const struct value values[] = {key, value_of_int(amount)};
    struct buffer out = buffer_of(b->arena);
    struct slice row;
    cr_assert_eq(row_encode(b->layout, values, &out, &row), STATUS_OK);
    return row;
}

static void inner_add(struct bench *b, int64_t key, int64_t amount) {
    b->inner[b->inner_count++] = row_of(b, value_of_int(key), amount);
}

static struct slice bytes_of(struct bench *b, struct program_builder *builder) {
    struct buffer bytes = buffer_of(b->arena);
    cr_assert_eq(program_builder_finish(builder, &bytes), STATUS_OK);
    return buffer_slice(&bytes);
}

static struct slice condition_of(struct bench *b) {
    struct program_builder builder;
    program_builder_open(&builder, b->arena, 2);
    program_begin(&builder, SECTION_FILTER);
    program_set_filter(&builder, program_emit_compare(&builder, PROGRAM_EQ, operand_column(KEY),
                                                      operand_param(INNER_KEY), COLLATION_BINARY));
    return bytes_of(b, &builder);
}

static void bench_open(struct bench *b, enum pushed_join_kind kind) {
    const struct column_type number = column_type_bigint(0), types[] = {number, number};
    const struct column_type sum = column_type_decimal(DECIMAL_PRECISION_MAX, 0);
    memset(b, 0, sizeof *b);
    b->arena = fixture_open(&b->fixture);
    b->layout = row_layout_of_types(types, 2, b->arena);
    b->reader = (struct pushed_join_reader){{b->layout}, bench_seek, bench_next};
    b->cold_at = UINT32_MAX;
    b->joins.items[b->joins.count++] = (struct pushed_join){.kind = kind,
                                                            .keys = {operand_column(KEY)},
                                                            .key_count = 1,
                                                            .columns = inner_columns,
                                                            .column_count = 2,
                                                            .condition = condition_of(b)};
    struct program_builder builder;
    program_builder_open(&builder, b->arena, 2);
    program_begin(&builder, SECTION_OUTPUT);
    program_add_aggregate(&builder, AGGREGATE_COUNT_ROWS, OPERAND_NONE, &number);
    const program_operand amount = operand_param(INNER_AMOUNT);
    program_add_aggregate(&builder, AGGREGATE_SUM,
                          program_emit_arithmetic(&builder, ARITHMETIC_MUL, amount, amount), &sum);
    cr_assert_eq(program_open(bytes_of(b, &builder), b->layout, b->arena, &b->program), STATUS_OK);
}

/* Sends the joins through their encoding. */
static enum status bench_start(struct bench *b) {
    struct buffer bytes = buffer_of(b->arena);
    struct pushed_joins *decoded = arena_new(b->arena, struct pushed_joins);
    for (uint32_t i = 0; i < b->joins.count; i++) pushed_join_encode(&b->joins.items[i], &bytes);
    cr_assert_eq(program_start(b->program, b->params, PARAM_COUNT, b->arena, &b->run), STATUS_OK);
    const enum status status = pushed_joins_decode(buffer_slice(&bytes), b->arena, decoded);
    if (status != STATUS_OK) return status;
    return pushed_join_start(decoded, b->run, &b->reader, b->arena, &b->join_run);
}

static enum status join(struct bench *b, struct value key) {
    return pushed_join_collect(b->join_run, row_of(b, key, 0));
}

static const char *result(struct bench *b) {
    struct buffer out = buffer_of(b->arena);
    struct slice row;
    cr_assert_eq(program_finish(b->run), STATUS_OK);
    cr_assert_eq(program_next(b->run, &row), STATUS_OK);
    row_print(program_output_layout(b->program), row, &out);
    return arena_text(b->arena, buffer_slice(&out));
}

Test(pushed_join, each_kind_returns_its_rows) {
    static const char *const expected[] = {[PUSHED_JOIN_INNER] = "(3, 29)",
                                           [PUSHED_JOIN_LEFT] = "(5, 29)",
                                           [PUSHED_JOIN_SEMI] = "(2, 20)",
                                           [PUSHED_JOIN_ANTI] = "(2, NULL)"};
    for (uint32_t kind = 0; kind < ARRAY_COUNT(expected); kind++) {
        struct bench b;
        bench_open(&b, (enum pushed_join_kind)kind);
        inner_add(&b, 1, 2);
        inner_add(&b, 1, 3);
        inner_add(&b, 2, 4);
        cr_assert_eq(bench_start(&b), STATUS_OK);
        for (int64_t key = 1; key <= 3; key++) cr_assert_eq(join(&b, value_of_int(key)), STATUS_OK);
        cr_assert_eq(join(&b, value_null()), STATUS_OK);
        cr_assert_str_eq(result(&b), expected[kind]);
        fixture_close(&b.fixture);
    }
}

Test(pushed_join, an_outer_row_counts_fully_or_not_at_all_under_any_budget) {
    struct bench b;
    bench_open(&b, PUSHED_JOIN_INNER);
    for (int i = 0; i < 10; i++) inner_add(&b, 1, 1);
    uint32_t joined_count = 0;
    for (uint64_t limit = 1; limit < 2000; limit += 3) {
        cr_assert_eq(bench_start(&b), STATUS_OK);
        program_work(b.run)->limit = limit;
        const enum status status = join(&b, value_of_int(1));
        cr_assert(status == STATUS_OK || status == STATUS_BUSY);
        cr_assert_str_eq(result(&b), status == STATUS_OK ? "(10, 10)" : "(0, NULL)");
        cr_assert(status == STATUS_BUSY || program_work(b.run)->spent <= limit);
        cr_assert_eq(program_work(b.run)->limit, limit);
        joined_count += status == STATUS_OK;
    }
    cr_assert(joined_count > 0 && joined_count < 600);
    fixture_close(&b.fixture);
}

Test(pushed_join, an_outer_row_that_cannot_be_finished_leaves_no_trace) {
    struct bench b;
    bench_open(&b, PUSHED_JOIN_INNER);
    inner_add(&b, 1, 5);
    inner_add(&b, 1, INT64_MAX); /* The square overflows in one of several matches, */
    inner_add(&b, 2, INT64_MAX); /* and in the only match. */
    inner_add(&b, 3, 7);
    while (b.inner_count < INNER_ROWS_MAX) inner_add(&b, 4, 1);
    cr_assert_eq(bench_start(&b), STATUS_OK);
    cr_assert_eq(join(&b, value_of_int(1)), STATUS_BUSY);
    cr_assert_eq(join(&b, value_of_int(2)), STATUS_BUSY);
    cr_assert_eq(join(&b, value_of_int(4)), STATUS_BUSY);
    cr_assert_eq(join(&b, value_of_int(3)), STATUS_OK);
    b.cold_at = 10;
    cr_assert_eq(join(&b, value_of_int(3)), STATUS_NOT_CACHED);
    cr_assert_str_eq(result(&b), "(1, 49)");
    fixture_close(&b.fixture);
}

Test(pushed_join, operands_that_do_not_exist_are_refused) {
    static const struct pushed_join_column no_column = {2, 0}, no_param = {0, PARAM_COUNT};
    struct bench b;
    bench_open(&b, PUSHED_JOIN_INNER);
    struct pushed_join wrong[7];
    for (uint32_t i = 0; i < ARRAY_COUNT(wrong); i++) wrong[i] = b.joins.items[0];
    wrong[0].keys[0] = operand_column(2);
    wrong[1].keys[0] = operand_param(PARAM_COUNT);
    wrong[2].keys[0] = OPERAND_REGISTER;
    wrong[3].columns = &no_column, wrong[3].column_count = 1;
    wrong[4].columns = &no_param, wrong[4].column_count = 1;
    wrong[5].condition = SLICE_EMPTY;
    wrong[6].filter = SLICE_LITERAL("no program");
    for (uint32_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        b.joins.items[0] = wrong[i];
        cr_assert_eq(bench_start(&b), STATUS_CORRUPT, "case %u", i);
    }
    fixture_close(&b.fixture);
}

/* Has the keys from 0 to 99, each with the amounts 1 and 2. */
static struct broadcast_builder broadcast_sample(struct bench *b) {
    struct broadcast_builder builder = broadcast_builder_of(b->arena);
    for (int64_t i = 0; i < 200; i++) {
        const struct value row[] = {value_of_int(i % 100), value_of_int(1 + i / 100)};
        broadcast_add(&builder, broadcast_hash(row, b->joins.items[0].collations, 1), row, 2);
    }
    return builder;
}

Test(pushed_join, a_hash_table_gives_all_matches_in_their_order) {
    static const char *const expected[] = {[PUSHED_JOIN_INNER] = "(200, 500)",
                                           [PUSHED_JOIN_LEFT] = "(250, 500)",
                                           [PUSHED_JOIN_SEMI] = "(100, 100)",
                                           [PUSHED_JOIN_ANTI] = "(50, NULL)"};
    for (uint32_t kind = 0; kind < ARRAY_COUNT(expected); kind++) {
        struct bench b;
        bench_open(&b, (enum pushed_join_kind)kind);
        const struct broadcast_builder builder = broadcast_sample(&b);
        cr_assert_eq(broadcast_finish(&builder, 1).size, 0);
        b.joins.items[0].hash_table = broadcast_finish(&builder, 200);
        cr_assert_eq(bench_start(&b), STATUS_OK);
        for (int64_t key = 0; key < 150; key++)
            cr_assert_eq(join(&b, value_of_int(key)), STATUS_OK);
        cr_assert_str_eq(result(&b), expected[kind]);
        fixture_close(&b.fixture);
    }
}

Test(pushed_join, a_damaged_hash_table_ends_in_a_status) {
    struct bench b;
    bench_open(&b, PUSHED_JOIN_INNER);
    const struct broadcast_builder builder = broadcast_sample(&b);
    const struct slice table = broadcast_finish(&builder, 200);
    uint32_t corrupt_count = 0;
    for (size_t at = 0; at < 700; at++) {
        const struct slice copy = arena_copy(b.arena, table);
        ((uint8_t *)(uintptr_t)copy.data)[at] ^= 0xa5;
        b.joins.items[0].hash_table = copy;
        enum status status = bench_start(&b);
        for (int64_t key = 0; key < 100 && status != STATUS_CORRUPT; key++)
            status = join(&b, value_of_int(key));
        corrupt_count += status == STATUS_CORRUPT;
    }
    cr_assert_gt(corrupt_count, 100);
    fixture_close(&b.fixture);
}

/* A SQL daemon and a shard of different releases must agree on these. */
Test(pushed_join, the_hashes_of_keys_never_change) {
    const struct value keys[] = {value_of_int(-7),
                                 {.kind = VALUE_DECIMAL, .scale = 2, .i = 1250},
                                 value_of_temporal(VALUE_TIME, 3600000000, 0),
                                 text_value("Stra\u00dfe ", 255),
                                 text_value("Stra\u00dfe ", 255),
                                 text_value("Stra\u00dfe ", 255)};
    const uint16_t collations[] = {
        0, 0, 0, COLLATION_UTF8MB4_0900_AI_CI, COLLATION_UTF8MB3_GENERAL_CI, COLLATION_BINARY};
    const uint32_t hash = broadcast_hash(keys, collations, ARRAY_COUNT(keys));
    cr_assert_eq(hash, 0x7d1e290du, "%#x", hash);
}
