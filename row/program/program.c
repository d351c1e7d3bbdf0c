/* program.c: the verifier for pushed-down programs.
 *
 * A program arrives as untrusted bytes. program_open verifies them once, so that the interpreter
 * needs no bounds checks.
 *
 *   (PROGRAM-1) Every operand names a register, parameter or column that exists.
 *   (PROGRAM-2) Jumps go forward and stay in their section, so a section of n instructions executes
 *       at most n.
 *   (PROGRAM-3) Every collation and type is known. STORE appears only in SECTION_ASSIGN.
 *   (PROGRAM-4) A program does not have both outputs and groups. Its sort order names only columns
 *       of the output row.
 *   (PROGRAM-5) Only a program with ordered groups has a finisher, which returns its input rows
 *       unchanged.
 *
 * The kinds of the operands depend on the values, so the instructions check them at run time.
 */
#include "row/program/private.h"

static struct slice take_items(struct reader *reader, size_t count, size_t size) {
    return reader_take(reader, count * size);
}

/* Copies an array out of the serialised program, where it may be misaligned. */
static const void *copy_items(struct arena *arena, struct slice bytes) {
    void *copy = arena_alloc(arena, bytes.size);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    return copy;
}

struct lists { /* the parsed but still unverified lists that struct program does not keep */
    const struct program_order *orders;
};

static bool read_program(struct reader *reader, struct program *program, struct lists *lists,
                         struct arena *arena) {
    if (reader_u8(reader) != FORMAT_LEVEL) return false;
    const uint8_t flags = reader_u8(reader);
    if ((flags & ~PROGRAM_ORDERED_GROUPS) != 0) return false;
    program->has_ordered_groups = flags != 0;
    program->register_count = reader_u16(reader);
    program->param_count = reader_u16(reader);
    program->filter = reader_u16(reader);
    program->limit = reader_u16(reader);
    for (uint32_t i = 0; i < SECTION_COUNT; i++) {
        program->sections[i].start = reader_u16(reader);
        program->sections[i].end = reader_u16(reader);
    }
    program->code_count = reader_u16(reader);
    program->type_count = reader_u16(reader);
    program->output_count = reader_u16(reader);
    program->group_count = reader_u16(reader);
    program->aggregate_count = reader_u16(reader);
    program->order_count = reader_u16(reader);
    bool bounded =
        program->register_count <= PROGRAM_REGISTER_COUNT_MAX &&
        program->param_count <= PROGRAM_PARAM_COUNT_MAX &&
        program->code_count <= PROGRAM_CODE_COUNT_MAX &&
        program->type_count <= PROGRAM_LIST_COUNT_MAX &&
        program->output_count <= PROGRAM_LIST_COUNT_MAX &&
        (uint32_t)program->group_count + program->aggregate_count <= PROGRAM_LIST_COUNT_MAX &&
        program->order_count <= PROGRAM_LIST_COUNT_MAX;
    if (reader->failed || !bounded) return false;
    program->code =
        copy_items(arena, take_items(reader, program->code_count, sizeof(struct program_code)));
    struct column_type *types = arena_array(arena, struct column_type, program->type_count);
    for (uint32_t i = 0; i < program->type_count && !reader->failed; i++) {
        column_type_decode(reader, arena, &types[i]);
    }
    program->types = types;
    size_t item = sizeof(struct program_output_item);
    struct slice outputs = take_items(reader, program->output_count, item);
    struct slice groups = take_items(reader, program->group_count, item);
    program->outputs = copy_items(arena, program->output_count > 0 ? outputs : groups);
    program->aggregates = copy_items(
        arena, take_items(reader, program->aggregate_count, sizeof(struct program_aggregate)));
    lists->orders =
        copy_items(arena, take_items(reader, program->order_count, sizeof(struct program_order)));
    return !reader->failed;
}

/* --- verification --- */

/* Returns whether an operand names an existing register, parameter or column (PROGRAM-1). */
static bool operand_legal(const struct program *program, program_operand operand) {
    uint32_t index = operand & 0x3fff;
    switch (operand & 0xc000) {
    case OPERAND_REGISTER: return index < program->register_count;
    case OPERAND_PARAM: return index < program->param_count;
    case OPERAND_COLUMN: return index < program->input->column_count;
    default: return false;
    }
}

static bool dst_legal(const struct program *program, const struct program_code *code) {
    return code->dst < program->register_count;
}

static bool collation_legal(uint16_t id) {
    return id == COLLATION_NONE || collation_find(id) != NULL;
}

static bool in_legal(const struct program *program, const struct program_code *code) {
    uint32_t first = code->b & 0x3fff;
    return (code->b & 0xc000) == OPERAND_PARAM && code->d > 0 &&
           first + code->d <= program->param_count;
}

/* Verifies the instruction at index `place`, which belongs to `section`. */
static bool code_legal(const struct program *program, uint32_t place,
                       enum program_section section) {
    const struct program_code *code = &program->code[place];
    if (code->op >= PROGRAM_OP_COUNT) return false;
    bool a_legal = operand_legal(program, code->a), b_legal = operand_legal(program, code->b);
    switch ((enum program_op)code->op) {
    case PROGRAM_EQ:
    case PROGRAM_NE:
    case PROGRAM_LT:
    case PROGRAM_LE:
    case PROGRAM_GT:
    case PROGRAM_GE:
    case PROGRAM_NULL_SAFE_EQ:
    case PROGRAM_LIKE:
    case PROGRAM_IN_BLOOM_FILTER:
        return a_legal && b_legal && dst_legal(program, code) && collation_legal(code->c);
    case PROGRAM_AND:
    case PROGRAM_OR:
    case PROGRAM_XOR: return a_legal && b_legal && dst_legal(program, code);
    case PROGRAM_ARITHMETIC:
        return a_legal && b_legal && dst_legal(program, code) && code->aux < ARITHMETIC_OP_COUNT;
    case PROGRAM_MOVE:
    case PROGRAM_NOT:
    case PROGRAM_IS_NULL:
    case PROGRAM_IS_NOT_NULL:
    case PROGRAM_IS_TRUE:
    case PROGRAM_IS_FALSE:
    case PROGRAM_YEAR:
    case PROGRAM_QUARTER:
    case PROGRAM_MONTH:
    case PROGRAM_DAY:
    case PROGRAM_DATE:
    case PROGRAM_NEGATE:
    case PROGRAM_BIT_NOT: return a_legal && dst_legal(program, code);
    case PROGRAM_IN:
        return a_legal && in_legal(program, code) && dst_legal(program, code) &&
               collation_legal(code->c);
    case PROGRAM_LEFT:
    case PROGRAM_RIGHT:
    case PROGRAM_SUBSTRING:
        return a_legal && b_legal && dst_legal(program, code) && collation_legal(code->c) &&
               (code->d == OPERAND_NONE || operand_legal(program, code->d));
    case PROGRAM_DISTANCE:
        return a_legal && b_legal && dst_legal(program, code) && operand_legal(program, code->d);
    case PROGRAM_JSON:
        return a_legal && dst_legal(program, code) && code->aux <= PROGRAM_JSON_LENGTH &&
               (code->b == OPERAND_NONE || (b_legal && (code->b & 0xc000) == OPERAND_PARAM));
    case PROGRAM_LENGTH:
    case PROGRAM_LOWER:
    case PROGRAM_UPPER: return a_legal && dst_legal(program, code) && collation_legal(code->c);
    case PROGRAM_CAST: return a_legal && dst_legal(program, code) && code->d < program->type_count;
    case PROGRAM_JUMP: return code->d > place && code->d <= program->sections[section].end;
    case PROGRAM_JUMP_IF_TRUE:
    case PROGRAM_JUMP_IF_FALSE:
    case PROGRAM_JUMP_UNLESS_TRUE:
    case PROGRAM_JUMP_IF_NULL:
    case PROGRAM_JUMP_IF_NOT_NULL: /* Jumps go forward within the section (PROGRAM-2). */
        return a_legal && code->d > place && code->d <= program->sections[section].end;
    case PROGRAM_STORE: /* Only the section for UPDATE's assignments may store (PROGRAM-3). */
        return a_legal && section == SECTION_ASSIGN && code->d < program->input->column_count;
    }
    return false;
}

static bool sections_legal(const struct program *program) {
    uint32_t covered = 0;
    for (uint32_t i = 0; i < SECTION_COUNT; i++) {
        struct program_section_range range = program->sections[i];
        if (range.start > range.end || range.end > program->code_count) return false;
        covered += range.end - range.start;
        for (uint32_t place = range.start; place < range.end; place++) {
            if (!code_legal(program, place, (enum program_section)i)) return false;
        }
    }
    return covered == program->code_count;
}

static bool aggregate_legal(const struct program *program, const struct program_aggregate *item) {
    if (item->function >= AGGREGATE_FUNCTION_COUNT || item->type >= program->type_count) {
        return false;
    }
    uint8_t kind = program->types[item->type].kind;
    bool is_unsigned = column_type_is_unsigned(&program->types[item->type]);
    switch ((enum aggregate_function)item->function) {
    case AGGREGATE_COUNT_ROWS: return item->operand == OPERAND_NONE && kind == COLUMN_BIGINT;
    case AGGREGATE_COUNT: return operand_legal(program, item->operand) && kind == COLUMN_BIGINT;
    case AGGREGATE_BIT_AND:
    case AGGREGATE_BIT_OR:
    case AGGREGATE_BIT_XOR:
        return operand_legal(program, item->operand) && kind == COLUMN_BIGINT && is_unsigned;
    case AGGREGATE_SUM:
        return operand_legal(program, item->operand) &&
               (kind == COLUMN_DECIMAL || kind == COLUMN_DOUBLE);
    case AGGREGATE_MIN:
    case AGGREGATE_MAX:
    case AGGREGATE_FIRST: return operand_legal(program, item->operand);
    }
    return false;
}

static bool lists_legal(const struct program *program) {
    bool has_groups = program->group_count > 0 || program->aggregate_count > 0;
    /* A program has output expressions or groups, never both (PROGRAM-4). */
    if (program->output_count > 0 && has_groups) return false;
    if (program->has_ordered_groups && program->group_count == 0) return false;
    uint32_t items = MAX(program->output_count, program->group_count);
    for (uint32_t i = 0; i < items; i++) {
        const struct program_output_item *item = &program->outputs[i];
        if (!operand_legal(program, item->operand) || item->type >= program->type_count) {
            return false;
        }
    }
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        if (!aggregate_legal(program, &program->aggregates[i])) return false;
    }
    bool filter_legal = program->filter == OPERAND_NONE || operand_legal(program, program->filter);
    bool limit_legal =
        program->limit == OPERAND_NONE ||
        ((program->limit & 0xc000) == OPERAND_PARAM && operand_legal(program, program->limit));
    return filter_legal && limit_legal;
}

/* --- derived data --- */

static void derive_output(struct program *program, struct arena *arena) {
    uint32_t items = MAX(program->output_count, program->group_count);
    uint32_t count = items + program->aggregate_count;
    program->output = program->input;
    if (count == 0) return;
    struct column_type *types = arena_array(arena, struct column_type, count);
    uint16_t *columns = arena_array(arena, uint16_t, count);
    bool plain = program->output_count > 0;
    for (uint32_t i = 0; i < items; i++) {
        program_operand operand = program->outputs[i].operand;
        types[i] = *program_type(program, program->outputs[i].type);
        columns[i] = operand & 0x3fff;
        plain = plain && (operand & 0xc000) == OPERAND_COLUMN &&
                program_type_same(&types[i], &program->input->columns[columns[i]].type);
    }
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        types[items + i] = *program_type(program, program->aggregates[i].type);
    }
    program->output = row_layout_of_types(types, count, arena);
    if (plain) program->plain_columns = columns;
}

/* Builds the sort key layout of the output rows. Returns false if the order has an unknown flag or
 * names a column that the output lacks (PROGRAM-4). */
static bool derive_order(struct program *program, const struct lists *lists, struct arena *arena) {
    if (program->order_count == 0) return true;
    struct key_part *parts = arena_array(arena, struct key_part, program->order_count);
    for (uint32_t i = 0; i < program->order_count; i++) {
        const struct program_order *order = &lists->orders[i];
        if (order->column >= program->output->column_count) return false;
        if ((order->flags & ~INDEX_PART_DESCENDING) != 0) return false;
        parts[i] = (struct key_part){order->column, order->flags, 0};
    }
    program->order = key_layout_of_parts(program->output, parts, program->order_count, arena);
    return true;
}

static void derive_assigned(struct program *program, struct arena *arena) {
    struct program_section_range range = program->sections[SECTION_ASSIGN];
    uint32_t column_count = program->input->column_count, count = 0;
    if (range.start == range.end) return;
    uint8_t *is_assigned = arena_alloc_zeroed(arena, column_count);
    for (uint32_t i = range.start; i < range.end; i++) {
        if (program->code[i].op == PROGRAM_STORE) is_assigned[program->code[i].d] = 1;
    }
    uint16_t *columns = arena_array(arena, uint16_t, column_count);
    for (uint32_t i = 0; i < column_count; i++) {
        if (is_assigned[i]) columns[count++] = (uint16_t)i;
    }
    program->assigned = columns;
    program->assigned_count = count;
}

/* Returns whether an operand can be a long string. A column is judged by its own type, and a
 * computed value by the result type with index `made`. */
static bool may_be_long(const struct program *program, program_operand operand, uint16_t made) {
    if (operand == OPERAND_NONE) return false;
    bool is_column = (operand & 0xc000) == OPERAND_COLUMN;
    const struct column_type *type =
        is_column ? &program->input->columns[operand & 0x3fff].type : program_type(program, made);
    return column_type_bytes_max(type) >= COLLATION_BYTES_SHORT;
}

static void derive_work_costs(struct program *program) {
    for (uint32_t i = 0; i < SECTION_COUNT; i++) {
        uint32_t code_count = (uint32_t)(program->sections[i].end - program->sections[i].start);
        program->work_costs[i] = WORK_PER_ITEM * code_count;
    }
    const struct program_section_range output = program->sections[SECTION_OUTPUT];
    for (uint32_t i = output.start; i < output.end; i++)
        program->outputs_distances |= program->code[i].op == PROGRAM_DISTANCE;
    for (uint32_t i = 0; i < program->code_count; i++)
        program->reads_json |= program->code[i].op == PROGRAM_JSON;
    program->work_costs[SECTION_OUTPUT] +=
        WORK_PER_ITEM * (uint32_t)(program->group_count + program->aggregate_count);
    for (uint32_t i = 0; i < program->group_count; i++)
        program->collects_long_texts |=
            may_be_long(program, program->outputs[i].operand, program->outputs[i].type);
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        const struct program_aggregate *item = &program->aggregates[i];
        program->collects_long_texts |=
            item->function != AGGREGATE_COUNT && may_be_long(program, item->operand, item->type);
    }
}

/* Reads and verifies the next program. Returns NULL if it is not valid. */
static struct program *program_take(struct reader *reader, const struct row_layout *input,
                                    struct arena *arena) {
    struct program *program = arena_new(arena, struct program);
    struct lists lists = {NULL};
    program->input = input;
    if (!read_program(reader, program, &lists, arena)) return NULL;
    if (!sections_legal(program) || !lists_legal(program)) return NULL;
    derive_output(program, arena);
    if (!derive_order(program, &lists, arena)) return NULL;
    derive_assigned(program, arena);
    derive_work_costs(program);
    return program;
}

enum status program_open(struct slice bytes, const struct row_layout *input, struct arena *arena,
                         struct program **out) {
    struct reader reader = reader_of(bytes);
    *out = NULL;
    if (bytes.size > PROGRAM_BYTES_MAX) return STATUS_CORRUPT;
    struct program *program = program_take(&reader, input, arena);
    if (program == NULL) return STATUS_CORRUPT;
    if (program->has_ordered_groups && reader_left(&reader) > 0) {
        const struct program *finisher = program_take(&reader, program->output, arena);
        if (finisher == NULL || finisher->output != finisher->input) /* PROGRAM-5 */
            return STATUS_CORRUPT;
        program->finisher = finisher;
        program->param_count = MAX(program->param_count, finisher->param_count);
    }
    if (reader_left(&reader) > 0) return STATUS_CORRUPT;
    *out = program;
    return STATUS_OK;
}

/* --- inspection --- */

bool program_has_filter(const struct program *program) { return program->filter != OPERAND_NONE; }
bool program_has_assignments(const struct program *program) { return program->assigned_count > 0; }

bool program_has_groups(const struct program *program) {
    return program->group_count > 0 || program->aggregate_count > 0;
}
bool program_is_collected(const struct program *program) {
    return program_has_groups(program) || program->order != NULL;
}
bool program_only_counts(const struct program *program) {
    for (uint32_t i = 0; i < program->aggregate_count; i++)
        if (program->aggregates[i].function != AGGREGATE_COUNT_ROWS) return false;
    const struct program_section_range *output = &program->sections[SECTION_OUTPUT];
    return program->aggregate_count > 0 && program->group_count == 0 &&
           program->filter == OPERAND_NONE && output->start == output->end;
}
bool program_has_ordered_groups(const struct program *program) {
    return program->has_ordered_groups;
}
bool program_outputs_distances(const struct program *program) { return program->outputs_distances; }
const struct program *program_finisher(const struct program *program) { return program->finisher; }
uint32_t program_param_count(const struct program *program) { return program->param_count; }
const struct row_layout *program_input_layout(const struct program *program) {
    return program->input;
}
const struct row_layout *program_output_layout(const struct program *program) {
    return program->output;
}
const uint16_t *program_assigned_columns(const struct program *program, uint32_t *count_out) {
    *count_out = program->assigned_count;
    return program->assigned;
}

/* Returns whether an instruction reads or assigns a column's value. An instruction field that is
 * not an operand may happen to look like that column. The result is then true, which is the safe
 * answer. */
static bool code_uses_value(const struct program_code *code, uint32_t column) {
    const program_operand operand = operand_column(column);
    bool tests_null = code->op == PROGRAM_IS_NULL || code->op == PROGRAM_IS_NOT_NULL ||
                      code->op == PROGRAM_JUMP_IF_NULL || code->op == PROGRAM_JUMP_IF_NOT_NULL;
    if (code->op == PROGRAM_STORE && code->d == column) return true;
    return !tests_null && (code->a == operand || code->b == operand || code->d == operand);
}

static bool lists_use_value(const struct program *program, program_operand operand) {
    for (uint32_t i = 0; i < MAX(program->output_count, program->group_count); i++)
        if (program->outputs[i].operand == operand) return true;
    for (uint32_t i = 0; i < program->aggregate_count; i++) {
        const struct program_aggregate *aggregate = &program->aggregates[i];
        if (aggregate->operand == operand && aggregate->function != AGGREGATE_COUNT) return true;
    }
    return program->output == program->input;
}

static bool results_use_value(const struct program *program, enum program_section section,
                              uint32_t column) {
    if (section == SECTION_FILTER) return program->filter == operand_column(column);
    return section == SECTION_OUTPUT && lists_use_value(program, operand_column(column));
}

bool program_uses_value(const struct program *program, enum program_section section,
                        uint32_t column) {
    const struct program_section_range range = program->sections[section];
    for (uint32_t i = range.start; i < range.end; i++)
        if (code_uses_value(&program->code[i], column)) return true;
    return results_use_value(program, section, column);
}

/* Works like program_reads_bytes for an instruction that uses the value. */
static bool code_reads_bytes(const struct program_run *run, const struct program_code *code,
                             const struct program_bytes *bytes) {
    const program_operand operand = operand_column(bytes->column);
    if (code->a != operand || code->b == operand || code->d == operand ||
        run->program->input->columns[bytes->column].read != READ_STRING)
        return true;
    const struct value unknown = value_null();
    struct program_operands operands = {0};
    if (program_code_has_b(code))
        operands.b = code->b / OPERAND_PARAM == 1 ? &run->params[code->b & 0x3fff] : &unknown;
    if (program_code_has_d(code))
        operands.d = code->d / OPERAND_PARAM == 1 ? &run->params[code->d & 0x3fff] : &unknown;
    const struct byte_range read =
        program_text_range(code, &operands, bytes->value_size, bytes->head);
    return MAX(read.from, (uint64_t)bytes->offset) <
           MIN(read.to, (uint64_t)bytes->offset + bytes->size);
}

bool program_reads_bytes(const struct program_run *run, enum program_section section,
                         const struct program_bytes *bytes) {
    const struct program *program = run->program;
    const struct program_section_range range = program->sections[section];
    for (const struct program_code *code = program->code + range.start;
         code < program->code + range.end; code++)
        if (code_uses_value(code, bytes->column) && code_reads_bytes(run, code, bytes)) return true;
    return results_use_value(program, section, bytes->column);
}

const struct program *program_of_run(const struct program_run *run) { return run->program; }

/* As in code_uses_value, a field that only looks like a column gives the safe answer. */
static bool is_other_column(program_operand operand, const uint16_t *columns, uint32_t count) {
    if (operand < OPERAND_COLUMN || operand == OPERAND_NONE) return false;
    for (uint32_t i = 0; i < count; i++)
        if (operand == operand_column(columns[i])) return false;
    return true;
}

bool program_reads_only(const struct program *program, const uint16_t *columns, uint32_t count) {
    bool reads_other =
        program->output == program->input || is_other_column(program->filter, columns, count);
    for (uint32_t i = 0; i < program->code_count && !reads_other; i++) {
        const struct program_code *code = &program->code[i];
        reads_other = is_other_column(code->a, columns, count) ||
                      is_other_column(code->b, columns, count) ||
                      is_other_column(code->d, columns, count);
    }
    for (uint32_t i = 0; i < MAX(program->output_count, program->group_count); i++)
        reads_other |= is_other_column(program->outputs[i].operand, columns, count);
    for (uint32_t i = 0; i < program->aggregate_count; i++)
        reads_other |= is_other_column(program->aggregates[i].operand, columns, count);
    return !reads_other;
}
