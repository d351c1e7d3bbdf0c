/* run.c: the interpreter for pushed-down programs.
 *
 * This is a register machine with 12-byte instructions. An operand can name a column or a parameter
 * directly, so a typical filter is a single instruction. The registers are cleared before each
 * section. An unwritten register is therefore NULL, and no register points into an earlier row.
 *
 * A truth value is the integer 1, the integer 0 or NULL. The run counts warnings and remembers the
 * status of the first. In a strict assignment, a warning is an error.
 *
 *   (PROGRAM-RUN-1) An instruction charges a string to the work budget before it reads the string.
 *       Most instructions charge the whole string. Comparisons, LIKE, LENGTH and the substrings may
 *       need only a little of it, so they charge for the part that they read.
 *   (PROGRAM-RUN-2) No instruction reads a byte outside its program_text_range, so the other bytes
 *       of a long value may be undefined. LENGTH takes the size of a cut value from its stub.
 */
#include "base/yielding_copy.h"
#include "row/format/local_stub.h"
#include "row/program/bloom_filter.h"
#include "row/program/private.h"
#include "row/text/substring.h"
#include "row/type/distance.h"
#include "row/type/temporal.h"

void program_warn(struct program_run *run, enum status status) {
    if (status == STATUS_OK) return;
    if (run->warning_count == 0) run->warning_first = status;
    run->warning_count++;
}

const struct value *program_column_value(struct program_run *run, uint32_t column,
                                         struct value *place) {
    if (run->row_values != NULL) return &run->row_values[column];
    row_read(run->program->input, &run->row, column, run->scratch, place);
    return place;
}

enum status program_value_as(struct program_run *run, const struct column_type *type,
                             const struct value *value, struct value *out) {
    *out = *value;
    if (value->kind == VALUE_NULL || value_is_assignable(value, type)) return STATUS_OK;
    return value_convert(value, type, &run->options, run->scratch, out);
}

/* --- operations --- */

/* Returns a SQL truth value. `is_true` must be 0 or 1. */
static struct value truth(int is_true) {
    struct value value;
    value_put(&value, value_head_of(VALUE_INT, 0), (uint64_t)is_true);
    return value;
}

static int truth_in(const struct value *value) {
    if (value->kind == VALUE_NULL) return -1;
    return value->kind == VALUE_INT ? value->i != 0 : value_truth(value);
}

static struct value truth_of(int three_valued) {
    return three_valued < 0 ? value_null() : truth(three_valued);
}

static uint16_t known_collation(const struct program_code *code) {
    return code->c == COLLATION_NONE ? COLLATION_BINARY : code->c;
}

/* Compares two values on the slow path, which charges the work budget. This covers long strings,
 * JSON and values of different kinds. */
static enum status order_of_others(struct program_run *run, uint16_t collation,
                                   const struct value *a, const struct value *b, int *order_out) {
    *order_out = 0;
    if (value_are_long_texts(a, b)) {
        *order_out =
            collation_compare_long(collation, value_slice(a), value_slice(b), &run->work_budget);
        return work_budget_is_exhausted(&run->work_budget) ? STATUS_BUSY : STATUS_OK;
    }
    enum status status = program_spend(run, program_value_work(a) + program_value_work(b));
    if (status != STATUS_OK) return status;
    if (a->kind != VALUE_JSON || b->kind != VALUE_JSON)
        return value_compare_under(a, b, collation, order_out);
    *order_out = value_compare_yielding(a, b, collation, run->work_budget.waiter);
    return STATUS_OK;
}

/* Compares two non-NULL values, with inline fast paths for integers and short strings. */
static inline enum status order_of(struct program_run *run, const struct program_code *code,
                                   const struct value *a, const struct value *b, int *order_out) {
    if (value_orders_by_int(a, b))
        *order_out = (a->i > b->i) - (a->i < b->i);
    else if (a->kind == VALUE_STRING && b->kind == VALUE_STRING && !value_are_long_texts(a, b))
        *order_out = collation_compare(known_collation(code), value_slice(a), value_slice(b));
    else
        return order_of_others(run, known_collation(code), a, b, order_out);
    return STATUS_OK;
}

/* Executes a comparison and stores 1 for true, 0 for false or -1 for NULL in *truth_out. */
static inline __attribute__((always_inline)) enum status
compare(struct program_run *run, const struct program_code *code, const struct value *a,
        const struct value *b, int *truth_out) {
    if (a->kind == VALUE_NULL || b->kind == VALUE_NULL) {
        *truth_out = code->op == PROGRAM_NULL_SAFE_EQ ? a->kind == b->kind : -1;
        return STATUS_OK;
    }
    int order;
    enum status status = order_of(run, code, a, b, &order);
    *truth_out = (int)(program_orders_of(code->op) >> ((order >= 0) + (order > 0)) & 1);
    return status;
}

static struct value logic(uint8_t op, int a, int b) {
    if (op == PROGRAM_AND) {
        if (a == 0 || b == 0) return truth(false);
        return a < 0 || b < 0 ? value_null() : truth(true);
    }
    if (op == PROGRAM_OR) {
        if (a > 0 || b > 0) return truth(true);
        return a < 0 || b < 0 ? value_null() : truth(false);
    }
    return a < 0 || b < 0 ? value_null() : truth(a != b);
}

static enum status in_list(struct program_run *run, const struct program_code *code,
                           const struct value *a, struct value *out) {
    const struct value *list = &run->params[code->b & 0x3fff];
    bool has_null = false;
    *out = value_null();
    if (a->kind == VALUE_NULL) return STATUS_OK;
    if (program_spend(run, code->d * (a->kind == VALUE_STRING ? WORK_PER_ITEM : 1u)) != STATUS_OK)
        return STATUS_BUSY;
    for (uint32_t i = 0; i < code->d; i++) {
        int order;
        if (list[i].kind == VALUE_NULL) {
            has_null = true;
            continue;
        }
        enum status status = order_of(run, code, a, &list[i], &order);
        if (status != STATUS_OK) return status;
        if (order == 0) {
            *out = truth(true);
            return STATUS_OK;
        }
    }
    if (!has_null) *out = truth(false);
    return STATUS_OK;
}

static enum status like(struct program_run *run, const struct program_code *code,
                        const struct value *a, const struct value *b, struct value *out) {
    uint8_t a_memory[VALUE_TEXT_BYTES_MAX], b_memory[VALUE_TEXT_BYTES_MAX];
    if (a->kind == VALUE_NULL || b->kind == VALUE_NULL) {
        *out = value_null();
        return STATUS_OK;
    }
    const struct slice text = value_text(a, a_memory), pattern = value_text(b, b_memory);
    bool matches =
        collation_like_long(known_collation(code), text, pattern, code->d, &run->work_budget);
    *out = truth(matches);
    return work_budget_is_exhausted(&run->work_budget) ? STATUS_BUSY : STATUS_OK;
}

/* Handles the status of an arithmetic operation. An error is returned. A warning is counted and
 * becomes OK, except in a strict assignment, where it is returned too. */
static enum status handle_arithmetic_status(struct program_run *run, enum status status) {
    if (status == STATUS_OK || status == STATUS_OUT_OF_RANGE) return status;
    bool is_warning =
        status == STATUS_DIVISION_BY_ZERO || status == STATUS_TRUNCATED || status == STATUS_INVALID;
    if (!is_warning || (run->strict && run->row_values != NULL)) return status;
    program_warn(run, status);
    return STATUS_OK;
}

static enum status cast(struct program_run *run, const struct program_code *code,
                        const struct value *a, struct value *out) {
    const struct column_type *type = program_type(run->program, code->d);
    struct value made;
    enum status status = value_convert(a, type, &run->options, run->scratch, &made);
    bool no_date = status == STATUS_INVALID && column_kind_is_temporal(type->kind);
    *out = no_date ? value_null() : made;
    if (status == STATUS_UNSUPPORTED) return status;
    program_warn(run, status);
    return STATUS_OK;
}

/* A parameter may fit a column, and yet be ill-formed or have a code that Unicode lacks. */
static bool may_be_refused(const struct value *text) {
    if (text->kind != VALUE_STRING) return false;
    const uint8_t charset = collation_charset(text->collation)->id;
    return charset == CHARSET_GB18030 || charset_check(charset, value_slice(text)) != text->size;
}

static enum status store(struct program_run *run, const struct program_code *code,
                         const struct value *a) {
    const struct column_type *type = &run->program->input->columns[code->d].type;
    struct value *column = &run->row_values[code->d];
    run->bad_column = code->d;
    if (a->kind == VALUE_NULL && !column_type_is_nullable(type)) {
        if (run->strict) return STATUS_INVALID;
        program_warn(run, STATUS_INVALID);
        *column = column_type_zero(type);
        return STATUS_OK;
    }
    struct value made;
    enum status status = program_value_as(run, type, a, &made);
    if (status == STATUS_OK && column_kind_is_text(type->kind) && may_be_refused(&made))
        status = value_convert(a, type, &run->options, run->scratch, &made);
    if (status == STATUS_UNSUPPORTED || (status != STATUS_OK && run->strict)) return status;
    program_warn(run, status);
    *column = made;
    return STATUS_OK;
}

static struct value in_bloom_filter(const struct program_code *code, const struct value *a,
                                    const struct value *bloom_filter) {
    if (a->kind == VALUE_NULL) return value_null();
    if (a->kind == VALUE_JSON || bloom_filter->kind != VALUE_STRING || bloom_filter->size == 0)
        return truth(true);
    return truth(bloom_filter_may_contain(value_slice(bloom_filter),
                                          bloom_filter_hash(a, known_collation(code))));
}

/* --- string functions --- */

/* Reads an integer argument, clamped to INT64_MAX. Returns false if the value is not an integer. */
static bool number_of(const struct value *value, int64_t *out) {
    if (value->kind == VALUE_UINT) {
        *out = (int64_t)MIN(value->u, (uint64_t)INT64_MAX);
    } else if (value->kind == VALUE_INT) {
        *out = value->i;
    } else {
        return false;
    }
    return true;
}

#define PIECE_BYTES    16384 /* A fiber can yield between the pieces of a long string. */
#define CHAR_BYTES_MAX 4
static_assert(PROGRAM_SUBSTRING - PROGRAM_LEFT == SUBSTRING_FROM, "both lists have one order");

static bool has_long_chars(const struct charset *charset) {
    return charset->bytes_per_char_max > 1 || charset_is_recoded(charset->id);
}

/* Reads the numbers of LEFT, RIGHT or SUBSTRING. Returns false if one is NULL. */
static bool part_numbers(const struct program_operands *operands, int64_t *b_out,
                         int64_t *count_out) {
    *count_out = INT64_MAX;
    return number_of(operands->b, b_out) &&
           (operands->d == NULL || number_of(operands->d, count_out));
}

/* Returns the bytes that decide the first `chars` characters of a string which begins with `head`.
 */
static struct byte_range prefix_range(const struct charset *charset, struct slice head,
                                      uint64_t chars) {
    if (!has_long_chars(charset)) return (struct byte_range){0, chars};
    const size_t end = chars < head.size ? charset_offset(charset->id, head, chars) : head.size;
    const bool is_exact = end < head.size && (head.data[end] & 0xc0) != 0x80;
    return (struct byte_range){0, is_exact ? end + 1 : chars * CHAR_BYTES_MAX};
}

/* Returns whether a LIKE pattern is short, and has % at most at its end. */
static bool is_prefix_pattern(const struct value *pattern) {
    if (pattern->kind != VALUE_STRING || pattern->size > COLLATION_BYTES_SHORT) return false;
    size_t size = pattern->size;
    while (size > 0 && pattern->bytes[size - 1] == '%') size--;
    return size == 0 || memchr(pattern->bytes, '%', size) == NULL;
}

struct byte_range program_text_range(const struct program_code *code,
                                     const struct program_operands *operands, uint32_t size,
                                     struct slice head) {
    const struct byte_range all = {0, size};
    const bool is_part = code->op >= PROGRAM_LEFT && code->op <= PROGRAM_SUBSTRING;
    if (!is_part && code->op != PROGRAM_LENGTH && code->op != PROGRAM_LIKE) return all;
    const struct charset *charset = collation_charset(known_collation(code));
    int64_t b, count;
    if (code->op == PROGRAM_LENGTH) return has_long_chars(charset) ? all : (struct byte_range){0};
    if (code->op == PROGRAM_LIKE) /* One more character shows whether the text ends there. */
        return is_prefix_pattern(operands->b) ? prefix_range(charset, head, operands->b->size + 1)
                                              : all;
    if (!part_numbers(operands, &b, &count)) return all;
    const uint64_t place = (uint64_t)MIN(MAX(b, INT64_C(0)), (int64_t)size);
    if (code->op == PROGRAM_LEFT) return prefix_range(charset, head, place);
    if (code->op == PROGRAM_RIGHT || b < 0) { /* The result depends on where the value ends. */
        const uint64_t last = code->op == PROGRAM_RIGHT ? place : MIN(0 - (uint64_t)b, all.to);
        return (struct byte_range){has_long_chars(charset) ? 0 : size - last, size};
    }
    const uint64_t end = place + (uint64_t)MIN(MAX(count, INT64_C(0)), (int64_t)size);
    if (has_long_chars(charset)) return prefix_range(charset, head, end);
    return (struct byte_range){place - (place > 0), end};
}

/* Converts a string to upper or lower case. A long string is converted in pieces, so that a fiber
 * can yield between them. */
static struct slice in_case(struct program_run *run, uint16_t collation, struct slice text,
                            enum letter_case to) {
    if (text.size <= PIECE_BYTES) return collation_change_case(collation, text, to, run->scratch);
    struct buffer changed = buffer_of(run->scratch);
    uint8_t charset = collation_charset(collation)->id;
    buffer_reserve(&changed, text.size);
    for (size_t at = 0; at < text.size;) {
        const struct slice piece = charset_piece(charset, text, at, PIECE_BYTES);
        yielding_append(run->work_budget.waiter, &changed,
                        collation_change_case(collation, piece, to, run->scratch));
        waiter_count(run->work_budget.waiter, piece.size);
        at += piece.size;
    }
    return buffer_slice(&changed);
}

static struct value changed_text(struct program_run *run, const struct program_code *code,
                                 const struct program_operands *operands) {
    const struct value *a = operands->a;
    if (a->kind != VALUE_STRING) return value_null();
    const uint16_t collation = known_collation(code);
    const struct text text = {value_slice(a), collation_charset(collation)->id,
                              run->work_budget.waiter};
    int64_t b, count;
    if (code->op == PROGRAM_LENGTH) return value_of_int((int64_t)substring_length(&text));
    if (code->op <= PROGRAM_SUBSTRING)
        return part_numbers(operands, &b, &count)
                   ? value_of_string(substring_of(&text, code->op - PROGRAM_LEFT, b, count),
                                     collation)
                   : value_null();
    enum letter_case to = code->op == PROGRAM_UPPER ? LETTER_UPPER : LETTER_LOWER;
    return value_of_string(in_case(run, collation, value_slice(a), to), collation);
}

/* --- date functions --- */

static struct value date_part(uint8_t op, const struct value *a) {
    if (a->kind != VALUE_DATE && a->kind != VALUE_DATETIME) return value_null();
    const struct date_time t = temporal_unpack(a->i);
    switch (op) {
    case PROGRAM_YEAR: return value_of_int(t.year);
    case PROGRAM_QUARTER: return value_of_int((t.month + 2) / 3);
    case PROGRAM_MONTH: return value_of_int(t.month);
    case PROGRAM_DAY: return value_of_int(t.day);
    default: return value_of_temporal(VALUE_DATE, temporal_date_of(a->i), 0);
    }
}

/* --- instructions --- */

static bool jumps(uint8_t op, const struct value *a) {
    switch (op) {
    case PROGRAM_JUMP_IF_TRUE: return truth_in(a) > 0;
    case PROGRAM_JUMP_IF_FALSE: return truth_in(a) == 0;
    case PROGRAM_JUMP_UNLESS_TRUE: return truth_in(a) <= 0;
    case PROGRAM_JUMP_IF_NULL: return a->kind == VALUE_NULL;
    default: return a->kind != VALUE_NULL;
    }
}

/* Returns the CPU cost of reading an instruction's string operand `a`, which is charged to the work
 * budget in advance (PROGRAM-RUN-1). It is 0 for instructions that do not read the bytes or that
 * charge as they read. */
static uint64_t text_work(const struct program_code *code, const struct value *a,
                          const struct program_operands *operands) {
    switch (code->op) {
    case PROGRAM_MOVE:
    case PROGRAM_IS_NULL:
    case PROGRAM_IS_NOT_NULL:
    case PROGRAM_JUMP_IF_NULL:
    case PROGRAM_JUMP_IF_NOT_NULL:
    case PROGRAM_IN:
    case PROGRAM_JSON:
    case PROGRAM_LIKE: return 0;
    case PROGRAM_LEFT:
    case PROGRAM_RIGHT:
    case PROGRAM_SUBSTRING:
    case PROGRAM_LENGTH: {
        const struct byte_range read = program_text_range(code, operands, a->size, SLICE_EMPTY);
        return MIN(read.to, (uint64_t)a->size) - read.from;
    }
    case PROGRAM_DISTANCE: return distance_work(a);
    default: return a->size;
    }
}

static inline enum status charge_operand(struct program_run *run, const struct program_code *code,
                                         const struct value *operand,
                                         const struct program_operands *operands) {
    if (program_value_work(operand) == 0) return STATUS_OK;
    return program_spend(run, text_work(code, operand, operands));
}

enum status program_execute(struct program_run *run, const struct program_code *code,
                            const struct program_operands *operands, struct value *dst) {
    const struct value *a = operands->a, *b = operands->b;
    if (program_op_compares(code->op)) {
        int is_true;
        const enum status status = compare(run, code, a, b, &is_true);
        *dst = truth_of(is_true);
        return status;
    }
    if (charge_operand(run, code, a, operands) != STATUS_OK) return STATUS_BUSY;
    switch ((enum program_op)code->op) {
    case PROGRAM_AND:
    case PROGRAM_OR:
    case PROGRAM_XOR:
        if (charge_operand(run, code, b, NULL) != STATUS_OK) return STATUS_BUSY;
        *dst = logic(code->op, truth_in(a), truth_in(b));
        return STATUS_OK;
    case PROGRAM_ARITHMETIC:
        if (charge_operand(run, code, b, NULL) != STATUS_OK) return STATUS_BUSY;
        return handle_arithmetic_status(
            run, value_arithmetic((enum arithmetic_op)code->aux, a, b, run->scratch, dst));
    case PROGRAM_LIKE: return like(run, code, a, b, dst);
    case PROGRAM_IN: return in_list(run, code, a, dst);
    case PROGRAM_IN_BLOOM_FILTER: *dst = in_bloom_filter(code, a, b); return STATUS_OK;
    case PROGRAM_LEFT:
    case PROGRAM_RIGHT:
    case PROGRAM_SUBSTRING:
    case PROGRAM_LENGTH:
    case PROGRAM_LOWER:
    case PROGRAM_UPPER: *dst = changed_text(run, code, operands); return STATUS_OK;
    case PROGRAM_YEAR:
    case PROGRAM_QUARTER:
    case PROGRAM_MONTH:
    case PROGRAM_DAY:
    case PROGRAM_DATE: *dst = date_part(code->op, a); return STATUS_OK;
    case PROGRAM_DISTANCE: return distance_compute(a, b, operands->d, dst);
    case PROGRAM_JSON: return program_json(run, code, operands, dst);
    case PROGRAM_MOVE: *dst = *a; return STATUS_OK;
    case PROGRAM_NOT: {
        int is_true = truth_in(a);
        *dst = truth_of(is_true < 0 ? -1 : !is_true);
        return STATUS_OK;
    }
    case PROGRAM_IS_NULL: *dst = truth(a->kind == VALUE_NULL); return STATUS_OK;
    case PROGRAM_IS_NOT_NULL: *dst = truth(a->kind != VALUE_NULL); return STATUS_OK;
    case PROGRAM_IS_TRUE: *dst = truth(truth_in(a) > 0); return STATUS_OK;
    case PROGRAM_IS_FALSE: *dst = truth(truth_in(a) == 0); return STATUS_OK;
    case PROGRAM_NEGATE: return handle_arithmetic_status(run, value_negate(a, run->scratch, dst));
    case PROGRAM_BIT_NOT: return handle_arithmetic_status(run, value_bit_not(a, dst));
    case PROGRAM_CAST: return cast(run, code, a, dst);
    case PROGRAM_STORE: return store(run, code, a);
    case PROGRAM_EQ:
    case PROGRAM_NE:
    case PROGRAM_LT:
    case PROGRAM_LE:
    case PROGRAM_GT:
    case PROGRAM_GE:
    case PROGRAM_NULL_SAFE_EQ:
    case PROGRAM_JUMP:
    case PROGRAM_JUMP_IF_TRUE:
    case PROGRAM_JUMP_IF_FALSE:
    case PROGRAM_JUMP_UNLESS_TRUE:
    case PROGRAM_JUMP_IF_NULL:
    case PROGRAM_JUMP_IF_NOT_NULL: break;
    }
    UNREACHABLE();
}

/* Returns the place of a column's cut, or the number of cuts if it has none. */
static uint32_t stub_place_of(const struct stub *stub, const struct row_column *column) {
    uint32_t place = 0;
    while (place < stub->cut_count && stub_cut_at(stub, place).slot != column->slot) place++;
    return place;
}

/* Corrects the result of LENGTH if the stub has cut the column's value (PROGRAM-RUN-2). */
static void length_of_cut(const struct program *program, struct slice row, uint32_t column,
                          struct value *length_io) {
    const struct stub stub = stub_open(row);
    const uint32_t place = stub_place_of(&stub, &program->input->columns[column]);
    if (place < stub.cut_count) *length_io = value_of_int(stub_cut_at(&stub, place).size);
}

enum status program_run_section(struct program_run *run, enum program_section section,
                                struct slice row) {
    const struct program *program = run->program;
    struct program_section_range range = program->sections[section];
    if (run->row_values == NULL) run->row = row_open(program->input, row.data);
    work_budget_add(&run->work_budget, program->work_costs[section]);
    if (range.start == range.end) return STATUS_OK;
    memset(run->registers, 0, program->register_count * sizeof(struct value));
    if (program->reads_json) program_json_begin_row(run);
    const struct program_code *first = program->code, *end = first + range.end;
    enum status status = STATUS_OK;
    for (const struct program_code *next = first + range.start;
         next < end && status == STATUS_OK;) {
        const struct program_code *code = next++;
        struct value places[3];
        if (program_op_compares(code->op)) {
            int is_true;
            status = compare(run, code, program_operand_value(run, code->a, &places[0]),
                             program_operand_value(run, code->b, &places[1]), &is_true);
            run->registers[code->dst] = truth_of(is_true);
            /* Most filters consist of comparisons that are each followed by this jump. Executing
             * the pair together saves a dispatch and a register load. */
            if (next < end && next->op == PROGRAM_JUMP_UNLESS_TRUE && next->a == code->dst)
                next = is_true > 0 ? next + 1 : first + next->d;
        } else if (code->op == PROGRAM_JUMP) {
            next = first + code->d;
        } else if (code->op > PROGRAM_JUMP && code->op <= PROGRAM_JUMP_IF_NOT_NULL) {
            const struct value *a = program_operand_value(run, code->a, &places[0]);
            status = charge_operand(run, code, a, NULL);
            if (status == STATUS_OK && jumps(code->op, a)) next = first + code->d;
        } else {
            const struct program_operands operands = {
                program_operand_value(run, code->a, &places[0]),
                program_code_has_b(code) ? program_operand_value(run, code->b, &places[1]) : NULL,
                program_code_has_d(code) ? program_operand_value(run, code->d, &places[2]) : NULL};
            status = program_execute(run, code, &operands, &run->registers[code->dst]);
            if (code->op == PROGRAM_LENGTH && code->a >= OPERAND_COLUMN && row_is_stub(row))
                length_of_cut(program, row, code->a - OPERAND_COLUMN, &run->registers[code->dst]);
        }
    }
    return status;
}

/* --- entry points --- */

static enum status limit_of(const struct program *program, const struct value *params,
                            uint64_t *limit_out) {
    *limit_out = UINT64_MAX;
    if (program->limit == OPERAND_NONE) return STATUS_OK;
    const struct value *limit = &params[program->limit & 0x3fff];
    bool legal = limit->kind == VALUE_UINT || (limit->kind == VALUE_INT && limit->i >= 0);
    if (legal) *limit_out = limit->u;
    return legal ? STATUS_OK : STATUS_INVALID;
}

static enum status run_open(const struct program *program, const struct value *params,
                            struct arena *arena, struct program_run **out) {
    struct program_run *run = arena_new(arena, struct program_run);
    run->program = program;
    run->params = params;
    run->arena = arena;
    run->scratch = arena;
    run->registers = arena_array(arena, struct value, program->register_count);
    memset(run->registers, 0, program->register_count * sizeof(struct value));
    run->output_values = arena_array(arena, struct value, program->output->column_count);
    enum status status = limit_of(program, params, &run->limit);
    if (status == STATUS_OK) *out = run;
    return status;
}

enum status program_start(const struct program *program, const struct value *params,
                          uint32_t param_count, struct arena *arena, struct program_run **out) {
    *out = NULL;
    if (param_count < program->param_count) return STATUS_INVALID;
    struct program_run *finisher = NULL;
    enum status status = program->finisher == NULL
                             ? STATUS_OK
                             : run_open(program->finisher, params, arena, &finisher);
    if (status == STATUS_OK) status = run_open(program, params, arena, out);
    if (status == STATUS_OK) (*out)->finisher = finisher;
    return status;
}

enum status program_start_encoded(const struct program *program, struct slice params,
                                  struct arena *arena, struct program_run **out) {
    struct value *values = arena_array(arena, struct value, program->param_count + 1u);
    struct reader reader = reader_of(params);
    uint32_t count = 0;
    while (count < program->param_count && reader_left(&reader) > 0 && !reader.failed)
        values[count++] = value_decode(&reader, arena);
    return reader.failed ? STATUS_CORRUPT : program_start(program, values, count, arena, out);
}

void program_set_scratch(struct program_run *run, struct arena *scratch) { run->scratch = scratch; }

void program_begin_step(struct program_run *run, const struct program *program,
                        struct arena *scratch) {
    run->program = program;
    run->scratch = scratch;
    run->work_budget.spent = 0;
    if (run->finisher == NULL) return;
    run->finisher->program = program->finisher;
    run->finisher->scratch = scratch;
}

struct work_budget *program_work(struct program_run *run) {
    return &run->work_budget;
}
uint32_t program_warnings(const struct program_run *run, enum status *first_out) {
    *first_out = run->warning_first;
    return run->warning_count;
}

enum status program_accepts(struct program_run *run, struct slice row, bool *accepts_out) {
    const struct program *program = run->program;
    *accepts_out = true;
    if (program->filter == OPERAND_NONE) return STATUS_OK;
    enum status status = program_run_section(run, SECTION_FILTER, row);
    if (status != STATUS_OK) return status;
    struct value place;
    const struct value *condition = program_operand_value(run, program->filter, &place);
    status = program_spend(run, program_value_work(condition));
    if (status == STATUS_OK) *accepts_out = truth_in(condition) > 0;
    return status;
}

bool program_rejects_values(struct program_run *run, struct value *values) {
    bool accepts;
    run->row_values = values;
    const enum status status = program_accepts(run, SLICE_EMPTY, &accepts);
    run->row_values = NULL;
    return status == STATUS_OK && !accepts;
}

/* Converts each output expression to the type of its output column. For example, 1 becomes 1.0 in a
 * DECIMAL(3,1) column. */
static enum status output_values(struct program_run *run) {
    const struct program *program = run->program;
    for (uint32_t i = 0; i < program->output_count; i++) {
        struct value place;
        const struct value *value = program_operand_value(run, program->outputs[i].operand, &place);
        const struct column_type *type = program_type(program, program->outputs[i].type);
        enum status status = program_value_as(run, type, value, &run->output_values[i]);
        if (program_conversion_fails(status, type)) return status;
        program_warn(run, status);
    }
    return STATUS_OK;
}

/* Returns whether the output row consists of bytes of the input row, which are copied at once. */
static bool output_is_copied(const struct program_run *run, struct slice row) {
    const struct program *program = run->program;
    const bool may_yield = run->work_budget.waiter != NULL && row.size > YIELDING_COPY_CHUNK_BYTES;
    return program->output == program->input || (program->plain_columns != NULL && !may_yield);
}

enum status program_encode_output(struct program_run *run, struct slice row, struct buffer *out,
                                  struct slice *row_out) {
    const struct program *program = run->program;
    size_t start = out->size;
    CHECK(!program_has_groups(program));
    if (program->output == program->input) {
        buffer_append(out, row);
    } else if (output_is_copied(run, row)) {
        row_project(program->input, row, program->plain_columns, program->output, out);
    } else {
        const enum status status = output_values(run);
        if (status != STATUS_OK) return status;
        return row_encode_yielding(program->output, run->output_values, run->work_budget.waiter,
                                   out, row_out);
    }
    *row_out = slice_of(out->data + start, out->size - start);
    return STATUS_OK;
}

enum status program_output(struct program_run *run, struct slice row, struct buffer *out,
                           struct slice *row_out) {
    const enum status status =
        output_is_copied(run, row) ? STATUS_OK : program_run_section(run, SECTION_OUTPUT, row);
    return status == STATUS_OK ? program_encode_output(run, row, out, row_out) : status;
}

struct slice program_output_stub(const struct program *program, struct slice row,
                                 struct arena *arena) {
    if (program->output == program->input) return row;
    if (program->plain_columns == NULL) return SLICE_EMPTY;
    const struct stub stub = stub_open(row);
    struct buffer out = buffer_of(arena);
    row_project(program->input, row, program->plain_columns, program->output, &out);
    const struct row_place *places = row_open(program->output, out.data).places;
    struct stub_cut *cuts = arena_array(arena, struct stub_cut, stub.cut_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < program->output_count; i++) {
        const struct row_column *column = &program->input->columns[program->plain_columns[i]];
        const uint32_t place = stub_place_of(&stub, column);
        if (place == stub.cut_count) continue;
        if (count == stub.cut_count) return SLICE_EMPTY;
        cuts[count] = stub_cut_at(&stub, place);
        cuts[count++].variable = places[i].variable_before;
    }
    return stub_append_trailer(&stub, cuts, count, out.size, &out);
}

static bool row_changed(struct program_run *run, struct slice row) {
    const struct program *program = run->program;
    for (uint32_t i = 0; i < program->assigned_count; i++) {
        uint32_t column = program->assigned[i];
        struct value old = row_value(program->input, row, column, run->scratch);
        const struct row_column *layout = &program->input->columns[column];
        if (!row_same_stored_bytes(layout, &old, &run->row_values[column])) return true;
    }
    return false;
}

enum status program_assign(struct program_run *run, struct slice row, enum assign_mode mode,
                           struct buffer *out, struct assign_result *result_out) {
    const struct program *program = run->program;
    struct value *values = arena_array(run->scratch, struct value, program->input->column_count);
    row_values(program->input, row, run->scratch, values);
    *result_out = (struct assign_result){.changed = false};
    run->row_values = values;
    run->strict = mode == ASSIGN_STRICT;
    run->bad_column = program->assigned_count > 0 ? program->assigned[0] : 0;
    enum status status = program_run_section(run, SECTION_ASSIGN, row);
    if (status == STATUS_OK) {
        work_budget_add(&run->work_budget, work_of_copy(row.size));
        result_out->changed = row_changed(run, row);
        status = row_encode(program->input, values, out, &result_out->row);
    }
    result_out->bad_column = run->bad_column;
    run->row_values = NULL;
    run->strict = false;
    return status;
}
