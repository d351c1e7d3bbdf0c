/* batch.c: vectorized execution of pushed-down programs.
 *
 * Each operand is a vector with a value for each row, and an instruction handles all rows before
 * the next one starts (Boncz et al., "MonetDB/X100: Hyper-Pipelining Query Execution", CIDR 2005).
 * Jumps go forward (PROGRAM-2), so a jump only sets its rows aside until their target is reached.
 *
 * This file has loops of its own only for numbers and dates that fit into 64 bits. The interpreter
 * (run.c) executes the instruction for every other row.
 */
#include "row/program/batch.h"

#include "row/program/private.h"

/* A larger program runs row by row. These limits keep a batch at about half a megabyte. */
#define ITEM_COUNT_MAX    128
#define OPERAND_COUNT_MAX 2048
#define MEMO_BITS         7

struct vector {
    uint64_t filled;     /* The rows that have a value. */
    struct vector *next; /* The next vector of the same kind of operand. */
    struct value values[PROGRAM_BATCH_ROWS];
};

/* The result of a predicate for one short value. */
struct memo {
    const struct program_code *code;
    uint64_t head, words[2];
    struct value result;
};

enum operand_kind { KIND_REGISTER, KIND_PARAM, KIND_COLUMN, KIND_COUNT };

struct program_batch {
    struct program_run *run;
    uint64_t work_max;
    bool has_given_up; /* It is final, so that a step wastes work at most once. */
    const uint8_t *rows[PROGRAM_BATCH_ROWS];
    struct vector **vectors[KIND_COUNT], *used[KIND_COUNT];
    uint64_t *jumped; /* For each instruction, the rows that have jumped to it. */
    const struct value **inputs;
    struct memo *memos;
};

/* ---- vectors ---- */

static struct vector *vector_of(struct program_batch *batch, program_operand operand) {
    const uint32_t kind = operand / OPERAND_PARAM;
    struct vector **vector = &batch->vectors[kind][operand % OPERAND_PARAM];
    if (*vector != NULL) return *vector;
    *vector = arena_alloc(batch->run->scratch, sizeof **vector);
    (*vector)->filled = 0;
    (*vector)->next = batch->used[kind];
    return batch->used[kind] = *vector;
}

static void vectors_clear(struct program_batch *batch, enum operand_kind kind) {
    for (struct vector *each = batch->used[kind]; each != NULL; each = each->next) each->filled = 0;
}

static void values_fill(struct value value, uint64_t rows, struct value *out) {
    for (; rows != 0; rows &= rows - 1) out[rows_first(rows)] = value;
}

/* Decodes a column. All rows have the same header, so their sections begin at the same offsets. */
static void column_read(const struct program_batch *batch, uint32_t index, uint64_t rows,
                        struct value *out) {
    const struct row_layout *layout = batch->run->program->input;
    const struct row_column *column = &layout->columns[index];
    const uint8_t *first = batch->rows[0];
    struct row_parts parts = row_open(layout, first);
    const ptrdiff_t fixed = parts.fixed - first, ends = parts.ends - first;
    const ptrdiff_t variable = parts.variable - first;
    const bool is_word =
        column->read == READ_INT || column->read == READ_DECIMAL || column->read == READ_DATE;
    if (!is_word || column->slot >= parts.count || variable < 8) {
        for (; rows != 0; rows &= rows - 1) {
            const uint8_t *row = batch->rows[rows_first(rows)];
            parts.nulls = row + ROW_HEADER_BYTES;
            parts.fixed = row + fixed;
            parts.ends = row + ends;
            parts.variable = row + variable;
            row_read(layout, &parts, index, batch->run->scratch, &out[rows_first(rows)]);
        }
        return;
    }
    /* Load eight bytes of the row that contain the value, and shift the others out. */
    const struct row_place place = parts.places[index];
    const struct value one = row_fixed_value(column, (const uint8_t[8]){1}, NULL);
    const ptrdiff_t end = fixed + place.fixed_before + column->width, from = end < 8 ? 0 : end - 8;
    const uint64_t head = value_head(&one), unit = one.u, raise = BIT(8 * (from + 8 - end));
    const int lower = 64 - 8 * column->width;
    for (; rows != 0; rows &= rows - 1) {
        const uint8_t *row = batch->rows[rows_first(rows)];
        const int64_t stored = (int64_t)(load_le64(row + from) * raise) >> lower;
        const bool is_null = null_bit(&place, row + ROW_HEADER_BYTES);
        value_put(&out[rows_first(rows)], is_null ? VALUE_NULL : head, (uint64_t)stored * unit);
    }
}

const struct value *program_batch_values(struct program_batch *batch, program_operand operand,
                                         uint64_t rows) {
    struct vector *vector = vector_of(batch, operand);
    const uint32_t index = operand % OPERAND_PARAM;
    rows &= ~vector->filled;
    vector->filled |= rows;
    if (rows == 0) return vector->values;
    if (operand >= OPERAND_COLUMN)
        column_read(batch, index, rows, vector->values);
    else
        values_fill(operand < OPERAND_PARAM ? value_null() : batch->run->params[index], rows,
                    vector->values);
    return vector->values;
}

/* ---- instructions ---- */

struct instruction {
    const struct program_code *code;
    const struct value *a, *b, *d; /* `b` and `d` are NULL if they are no operands. */
    struct value *out;
};

/* Lets the interpreter execute the instruction for one row. */
static bool interpret(struct program_run *run, const struct instruction *vectors, uint32_t row) {
    const struct program_code *code = vectors->code;
    const struct program_operands operands = {&vectors->a[row],
                                              vectors->b == NULL ? NULL : &vectors->b[row],
                                              vectors->d == NULL ? NULL : &vectors->d[row]};
    return program_execute(run, code, &operands, &vectors->out[row]) == STATUS_OK;
}

/* Copies all bytes of a value into two words. Returns false if they do not fit. */
static bool value_pack(const struct value *value, uint64_t words_out[2]) {
    const uint32_t size = value->size;
    words_out[0] = value->u;
    words_out[1] = 0;
    if (value->kind != VALUE_STRING || size == 0 || size > 16)
        return size == 0 && !value_holds_bytes(value);
    const uint8_t *first = value->bytes, *end = first + size;
    words_out[0] = size >= 8 ? load_le64(first) : size >= 4 ? load_le32(first) : first[0];
    words_out[1] = size >= 8   ? load_le64(end - 8)
                   : size >= 4 ? load_le32(end - 4)
                               : (uint64_t)first[size / 2] << 8 | end[-1];
    return true;
}

/* Tests a value against constants. Collations are slow, and most such columns have few values. */
static bool interpret_once(struct program_batch *batch, const struct instruction *vectors,
                           uint32_t row) {
    const uint64_t head = value_head(&vectors->a[row]), odd = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t words[2];
    if (!value_pack(&vectors->a[row], words)) return interpret(batch->run, vectors, row);
    const uint64_t hash = (words[0] * odd + words[1] + vectors->code->dst) * odd;
    struct memo *memo = &batch->memos[hash >> (64 - MEMO_BITS)];
    if (memo->code != vectors->code || memo->head != head || memo->words[0] != words[0] ||
        memo->words[1] != words[1]) {
        if (!interpret(batch->run, vectors, row)) return false;
        *memo = (struct memo){vectors->code, head, {words[0], words[1]}, vectors->out[row]};
    }
    vectors->out[row] = memo->result;
    return true;
}

static bool is_small(const struct value *value) {
    return value->kind == VALUE_INT || (value->kind == VALUE_DECIMAL && value->size == 0);
}

/* Returns the factor that gives `a` at least the scale of `b`, or 0 if that is too large. */
static int64_t scale_factor(const struct value *a, const struct value *b) {
    int64_t factor = b->scale - a->scale <= 9;
    for (uint32_t scale = a->scale; scale < b->scale; scale++) factor *= 10;
    return factor;
}

enum kernel { KERNEL_COMPARE, KERNEL_AND, KERNEL_ADD, KERNEL_SUBTRACT, KERNEL_MULTIPLY };

/* Computes the rows whose operands have the types of those of the row `model`, which the
 * interpreter has computed. Returns the other rows, and those that overflow. */
static inline __attribute__((always_inline)) uint64_t
kernel_run(enum kernel kernel, const struct instruction *vectors, uint32_t model, uint64_t rows) {
    const struct value *a = vectors->a, *b = vectors->b;
    struct value *out = vectors->out;
    const uint64_t a_head = value_head(&a[model]), b_head = value_head(&b[model]);
    const uint64_t out_head = value_head(&out[model]);
    const bool aligns = kernel != KERNEL_MULTIPLY && kernel != KERNEL_AND && is_small(&a[model]);
    const int64_t a_factor = aligns ? scale_factor(&a[model], &b[model]) : 1;
    const int64_t b_factor = aligns ? scale_factor(&b[model], &a[model]) : 1;
    const uint32_t orders = kernel == KERNEL_COMPARE ? program_orders_of(vectors->code->op) : 0;
    const int64_t limit = INT64_C(1000000000000000000);
    if (a_factor == 0 || b_factor == 0) return rows;
    uint64_t others = 0;
    for (; rows != 0; rows &= rows - 1) {
        const uint32_t row = rows_first(rows);
        int64_t x = 0, y = 0, result = 0;
        bool fails = value_head(&a[row]) != a_head || value_head(&b[row]) != b_head ||
                     __builtin_mul_overflow(a[row].i, a_factor, &x) ||
                     __builtin_mul_overflow(b[row].i, b_factor, &y);
        switch (kernel) {
        case KERNEL_COMPARE: result = orders >> ((x >= y) + (x > y)) & 1; break;
        case KERNEL_AND: result = (x != 0) & (y != 0); break;
        case KERNEL_ADD: fails = fails || __builtin_add_overflow(x, y, &result); break;
        case KERNEL_SUBTRACT: fails = fails || __builtin_sub_overflow(x, y, &result); break;
        case KERNEL_MULTIPLY: fails = fails || __builtin_mul_overflow(x, y, &result); break;
        }
        if (fails || result <= -limit || result >= limit)
            others |= BIT(row);
        else
            value_put(&out[row], out_head, (uint64_t)result);
    }
    return others;
}

static bool is_calendar(const struct value *value) {
    return value->kind == VALUE_DATE || value->kind == VALUE_DATETIME;
}

static uint64_t kernel_choose(const struct instruction *vectors, uint32_t model, uint64_t rows) {
    const struct program_code *code = vectors->code;
    if (vectors->b == NULL || !is_small(&vectors->out[model])) return rows;
    const struct value *a = &vectors->a[model], *b = &vectors->b[model];
    const bool are_small = is_small(a) && is_small(b);
    if (program_op_compares(code->op) && (are_small || (is_calendar(a) && is_calendar(b))))
        return kernel_run(KERNEL_COMPARE, vectors, model, rows);
    if (are_small && code->op == PROGRAM_AND) return kernel_run(KERNEL_AND, vectors, model, rows);
    if (!are_small || code->op != PROGRAM_ARITHMETIC || a->scale + b->scale > DECIMAL_SCALE_MAX)
        return rows;
    if (code->aux == ARITHMETIC_ADD) return kernel_run(KERNEL_ADD, vectors, model, rows);
    if (code->aux == ARITHMETIC_SUB) return kernel_run(KERNEL_SUBTRACT, vectors, model, rows);
    return code->aux == ARITHMETIC_MUL ? kernel_run(KERNEL_MULTIPLY, vectors, model, rows) : rows;
}

static bool batch_execute(struct program_batch *batch, const struct program_code *code,
                          uint64_t rows) {
    struct vector *result = vector_of(batch, code->dst);
    /* Most filters end by testing a register that is never written. */
    if (code->op == PROGRAM_IS_NULL && code->a < OPERAND_PARAM &&
        vector_of(batch, code->a)->filled == 0) {
        values_fill(value_of_int(1), rows, result->values);
        result->filled |= rows;
        return true;
    }
    const struct instruction vectors = {
        code, program_batch_values(batch, code->a, rows),
        program_code_has_b(code) ? program_batch_values(batch, code->b, rows) : NULL,
        program_code_has_d(code) ? program_batch_values(batch, code->d, rows) : NULL,
        result->values};
    result->filled |= rows;
    for (; code->op == PROGRAM_MOVE && rows != 0; rows &= rows - 1)
        vectors.out[rows_first(rows)] = vectors.a[rows_first(rows)];
    if (rows == 0) return true;
    const uint32_t model = rows_first(rows);
    if (vectors.out == vectors.a || vectors.out == vectors.b) return false; /* It loses `model`. */
    if (!interpret(batch->run, &vectors, model)) return false;
    rows = kernel_choose(&vectors, model, rows - BIT(model));
    const bool is_test = program_op_compares(code->op) || code->op == PROGRAM_LIKE;
    const bool has_memos =
        code->op == PROGRAM_IN || (is_test && rows != 0 && code->b / OPERAND_PARAM == KIND_PARAM &&
                                   vectors.b[model].kind == VALUE_STRING);
    if (has_memos && batch->memos == NULL)
        batch->memos = arena_array(batch->run->scratch, struct memo, BIT(MEMO_BITS));
    for (; rows != 0; rows &= rows - 1)
        if (!(has_memos ? interpret_once(batch, &vectors, rows_first(rows))
                        : interpret(batch->run, &vectors, rows_first(rows))))
            return false;
    return true;
}

/* Returns the rows for which a jump is taken. */
static uint64_t batch_jump(struct program_batch *batch, uint8_t op, program_operand operand,
                           uint64_t rows) {
    if (op == PROGRAM_JUMP) return rows;
    const struct value *values = program_batch_values(batch, operand, rows);
    uint64_t nulls = 0, trues = 0, others = 0;
    for (uint64_t left = rows; left != 0; left &= left - 1) {
        const uint32_t row = rows_first(left);
        if (__builtin_expect(values[row].kind == VALUE_INT || values[row].kind == VALUE_UINT, 1))
            trues |= (uint64_t)(values[row].i != 0) << row;
        else if (values[row].kind == VALUE_NULL)
            nulls |= BIT(row);
        else
            others |= BIT(row);
    }
    if (op == PROGRAM_JUMP_IF_NULL) return nulls;
    if (op == PROGRAM_JUMP_IF_NOT_NULL) return rows & ~nulls;
    batch->has_given_up |= others != 0;
    if (op == PROGRAM_JUMP_IF_TRUE) return trues;
    return rows & ~trues & (op == PROGRAM_JUMP_IF_FALSE ? ~nulls : rows);
}

static void section_run(struct program_batch *batch, enum program_section section, uint64_t rows) {
    const struct program *program = batch->run->program;
    const struct program_section_range range = program->sections[section];
    const uint64_t work = (uint64_t)__builtin_popcountll(rows) * program->work_costs[section];
    batch->has_given_up |= program_spend(batch->run, work) != STATUS_OK;
    vectors_clear(batch, KIND_REGISTER);
    memset(batch->jumped, 0, program->code_count * sizeof *batch->jumped);
    for (uint32_t at = range.start; at < range.end && !batch->has_given_up; at++) {
        const struct program_code *code = &program->code[at];
        rows |= batch->jumped[at];
        if (rows == 0) continue;
        if (code->op >= PROGRAM_JUMP && code->op <= PROGRAM_JUMP_IF_NOT_NULL) {
            const uint64_t taken = batch_jump(batch, code->op, code->a, rows);
            batch->jumped[code->d] |= taken;
            rows &= ~taken;
        } else {
            batch->has_given_up = !batch_execute(batch, code, rows);
        }
    }
}

/* ---- entry points ---- */

/* Lets the batch work on a copy of its run, and returns the original (PROGRAM-BATCH-1). */
static struct program_run *trial_begin(struct program_batch *batch, struct program_run *copy) {
    struct program_run *run = batch->run;
    *copy = *run;
    copy->work_budget.limit = MAX((run->work_budget.spent + batch->work_max) / 2, UINT64_C(1));
    batch->run = copy;
    return run;
}

static bool trial_end(struct program_batch *batch, struct program_run *run) {
    batch->has_given_up |= batch->run->warning_count != run->warning_count ||
                           work_budget_is_exhausted(&batch->run->work_budget);
    if (!batch->has_given_up) run->work_budget.spent = batch->run->work_budget.spent;
    batch->run = run;
    return !batch->has_given_up;
}

struct program_batch *program_batch_open(struct program_run *run, uint64_t work_max) {
    const struct program *program = run->program;
    const uint32_t input_count = (uint32_t)program->group_count + program->aggregate_count;
    const uint32_t counts[] = {program->register_count, program->param_count,
                               program->input->column_count};
    struct program_batch *batch = arena_new(run->scratch, struct program_batch);
    batch->run = run;
    batch->work_max = work_max;
    /* The JSON paths of a row share their work, so they run one after the other. */
    batch->has_given_up = program->reads_json ||
                          program->code_count + input_count > ITEM_COUNT_MAX ||
                          counts[0] + counts[1] + counts[2] > OPERAND_COUNT_MAX;
    if (batch->has_given_up) return batch;
    for (uint32_t kind = 0; kind < KIND_COUNT; kind++)
        batch->vectors[kind] = arena_array(run->scratch, struct vector *, counts[kind] + 1);
    batch->jumped = arena_array(run->scratch, uint64_t, program->code_count + 1u);
    batch->inputs = arena_array(run->scratch, const struct value *, input_count + 1);
    return batch;
}

bool program_batch_filter(struct program_batch *batch, const uint8_t *const *rows, uint32_t count,
                          uint64_t *accepted_out) {
    CHECK(count > 0 && count <= PROGRAM_BATCH_ROWS);
    uint32_t differences = load_le16(rows[0]) & (ROW_STUB | ROW_PART);
    for (uint32_t i = 0; i < count; i++) differences |= load_le16(rows[i]) ^ load_le16(rows[0]);
    if (differences != 0 || batch->has_given_up) return false;
    memcpy(batch->rows, rows, count * sizeof *rows);
    vectors_clear(batch, KIND_COLUMN);
    *accepted_out = UINT64_MAX >> (PROGRAM_BATCH_ROWS - count);
    if (!program_has_filter(batch->run->program)) return true;
    struct program_run copy, *run = trial_begin(batch, &copy);
    section_run(batch, SECTION_FILTER, *accepted_out);
    const program_operand filter = run->program->filter;
    if (filter < OPERAND_PARAM) *accepted_out &= vector_of(batch, filter)->filled;
    if (!batch->has_given_up)
        *accepted_out = batch_jump(batch, PROGRAM_JUMP_IF_TRUE, filter, *accepted_out);
    return trial_end(batch, run);
}

const struct value *const *program_batch_evaluate(struct program_batch *batch, uint64_t rows) {
    struct program_run copy, *run = trial_begin(batch, &copy);
    const struct program *program = run->program;
    const uint32_t key_count = program->group_count;
    section_run(batch, SECTION_OUTPUT, rows);
    for (uint32_t i = 0; i < key_count + program->aggregate_count && !batch->has_given_up; i++) {
        const program_operand operand = i < key_count ? program->outputs[i].operand
                                                      : program->aggregates[i - key_count].operand;
        if (operand == OPERAND_NONE) continue;
        const struct value *values = batch->inputs[i] = program_batch_values(batch, operand, rows);
        for (uint64_t left = rows; program->collects_long_texts && left != 0; left &= left - 1)
            work_budget_add(&copy.work_budget, program_value_work(&values[rows_first(left)]));
    }
    return trial_end(batch, run) ? batch->inputs : NULL;
}
