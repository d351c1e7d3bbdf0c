/* private.h: the serialised and in-memory forms of a pushed-down program.
 *
 * A serialised program has these fields, with all numbers little endian:
 *
 *   version u8 | flags u8 | registers u16 | params u16 | filter u16 | limit u16 |
 *   three sections: start u16, end u16 |
 *   counts u16: code, types, outputs, groups, aggregates, orders |
 *   code, 12 bytes each | types | outputs, groups: operand u16, type u16 |
 *   aggregates: function u16, operand u16, type u16 | orders: column u16, flags u16
 *
 * A program with PROGRAM_ORDERED_GROUPS may be followed by its finisher, in the same form.
 */
#ifndef ROW_PROGRAM_PRIVATE_H
#define ROW_PROGRAM_PRIVATE_H

#include "base/format_level.h"
#include "base/work_budget.h"
#include "row/format/row_parts.h"
#include "row/program/program.h"
#include "row/text/collation.h"

enum program_flag { PROGRAM_ORDERED_GROUPS = 1 };

struct program_code {
    uint8_t op;  /* enum program_op */
    uint8_t aux; /* for PROGRAM_ARITHMETIC: enum arithmetic_op */
    uint16_t dst;
    uint16_t a, b, c, d;
};
static_assert(sizeof(struct program_code) == 12, "the struct is part of the wire format");

static inline bool program_op_compares(uint8_t op) {
    return op >= PROGRAM_EQ && op <= PROGRAM_NULL_SAFE_EQ;
}
/* Returns the results of an ordering for which a comparison is true. */
static inline uint32_t program_orders_of(uint8_t op) {
    enum { LESS = 1, EQUAL = 2, GREATER = 4 };
    static const uint8_t orders[] = {
        [PROGRAM_EQ] = EQUAL,
        [PROGRAM_NE] = LESS | GREATER,
        [PROGRAM_LT] = LESS,
        [PROGRAM_LE] = LESS | EQUAL,
        [PROGRAM_GT] = GREATER,
        [PROGRAM_GE] = GREATER | EQUAL,
        [PROGRAM_NULL_SAFE_EQ] = EQUAL,
    };
    return orders[op];
}
/* These two return whether the field is an operand with one value. */
static inline bool program_code_has_b(const struct program_code *code) {
    return (code->op >= PROGRAM_EQ && code->op <= PROGRAM_XOR) || code->op == PROGRAM_LIKE ||
           code->op == PROGRAM_ARITHMETIC || code->op == PROGRAM_DISTANCE ||
           (code->op == PROGRAM_JSON && code->b != OPERAND_NONE) ||
           (code->op >= PROGRAM_IN_BLOOM_FILTER && code->op <= PROGRAM_SUBSTRING);
}
static inline bool program_code_has_d(const struct program_code *code) {
    return (code->op == PROGRAM_SUBSTRING || code->op == PROGRAM_DISTANCE) &&
           code->d != OPERAND_NONE;
}

struct program_output_item { /* an output or a group key */
    uint16_t operand, type;
};
struct program_aggregate {
    uint16_t function, operand, type;
};
struct program_order {
    uint16_t column, flags;
};
static_assert(sizeof(struct program_output_item) == 4, "the struct is part of the wire format");
static_assert(sizeof(struct program_aggregate) == 6, "the struct is part of the wire format");
static_assert(sizeof(struct program_order) == 4, "the struct is part of the wire format");

struct program_section_range {
    uint16_t start, end;
};

struct program {
    const struct row_layout *input;
    const struct row_layout *output;
    uint16_t register_count, param_count;
    program_operand filter, limit;
    struct program_section_range sections[SECTION_COUNT];
    uint16_t code_count, type_count, output_count, group_count, aggregate_count, order_count;
    const struct program_code *code;
    const struct column_type *types;
    /* The output expressions, or the GROUP BY keys. A program never has both. */
    const struct program_output_item *outputs;
    const struct program_aggregate *aggregates;
    const struct key_layout *order; /* the sort key of output rows, or NULL */
    /* If every output expression just copies an input column, these are those columns. Otherwise
     * NULL. */
    const uint16_t *plain_columns;
    const uint16_t *assigned;
    uint32_t assigned_count;
    /* The fixed CPU cost per row of each section (filter, output, assignments), for the work
     * budget. Strings and IN lists are charged separately. */
    uint32_t work_costs[SECTION_COUNT];
    bool collects_long_texts; /* whether a group key or aggregate argument can be a long string */
    bool has_ordered_groups;
    bool outputs_distances;
    bool reads_json;                /* Some instruction is PROGRAM_JSON. */
    const struct program *finisher; /* the program for finished groups, or NULL */
};

struct collected;      /* the groups and sorted rows (collect.c) */
struct ordered_groups; /* the open group (ordered_groups.c) */

struct program_run {
    const struct program *program;
    const struct value *params;
    struct arena *arena, *scratch;
    struct work_budget work_budget;
    struct convert_options options;
    struct value *registers;
    /* The row's values if they are already decoded, or NULL. Assignments modify them. */
    struct value *row_values;
    struct value *output_values; /* one value for each output column */
    struct row_parts row;
    struct collected *collected;
    struct ordered_groups *ordered_groups;
    struct program_paths *paths;  /* the state of PROGRAM_JSON, or NULL if the program has none */
    struct program_run *finisher; /* the run of program->finisher, or NULL */
    uint64_t limit;
    uint32_t warning_count;
    enum status warning_first;
    bool strict;         /* set during ASSIGN_STRICT, where warnings are errors */
    uint16_t bad_column; /* the column of the latest STORE, for reporting its failure */
};

/* Runs one section of the pushed-down program (its filter, outputs or assignments) on a row, and
 * leaves the results in the registers. */
MUST_USE enum status program_run_section(struct program_run *run, enum program_section section,
                                         struct slice row);
/* Works like program_output for a row on which SECTION_OUTPUT has just run. */
MUST_USE enum status program_encode_output(struct program_run *run, struct slice row,
                                           struct buffer *out, struct slice *row_out);
struct program_operands {
    const struct value *a, *b, *d; /* `b` and `d` are NULL if the instruction lacks them. */
};
struct byte_range {
    uint64_t from, to;
};
/* Returns the bytes that an instruction may read of a string `a` that has `size` bytes and begins
 * with `head`. A further operand that is not known yet must be the SQL value NULL. */
struct byte_range program_text_range(const struct program_code *code,
                                     const struct program_operands *operands, uint32_t size,
                                     struct slice head);
/* Executes one instruction other than a jump. */
MUST_USE enum status program_execute(struct program_run *run, const struct program_code *code,
                                     const struct program_operands *operands, struct value *dst);
/* Allocates run->paths, or forgets what it knows of the previous row. */
void program_json_begin_row(struct program_run *run);
/* Executes PROGRAM_JSON. Returns INVALID if the path is malformed or has a wildcard. */
MUST_USE enum status program_json(struct program_run *run, const struct program_code *code,
                                  const struct program_operands *operands, struct value *dst);
/* Returns whether the filter certainly rejects a row that has these values. */
bool program_rejects_values(struct program_run *run, struct value *values);
const struct value *program_column_value(struct program_run *run, uint32_t column,
                                         struct value *place);
/* Returns the value of an operand for the current row. A column may be decoded into *place. */
static inline const struct value *
program_operand_value(struct program_run *run, program_operand operand, struct value *place) {
    uint32_t index = operand & 0x3fff;
    if (operand < OPERAND_PARAM) return &run->registers[index];
    if (operand < OPERAND_COLUMN) return &run->params[index];
    return program_column_value(run, index, place);
}
/* Converts a value to `type` unless it already fits. NULL stays NULL. */
MUST_USE enum status program_value_as(struct program_run *run, const struct column_type *type,
                                      const struct value *value, struct value *out);
/* Returns whether a status of program_value_as must fail the request. A computed decimal may have
 * more digits than its type, and its clamped value would be a wrong answer. */
static inline bool program_conversion_fails(enum status status, const struct column_type *type) {
    return status == STATUS_UNSUPPORTED ||
           (status == STATUS_OUT_OF_RANGE && type->kind == COLUMN_DECIMAL);
}
/* Returns the work of reading a whole value: its size for a string or JSON document, and otherwise
 * 0. */
static inline uint64_t program_value_work(const struct value *value) {
    return value->kind == VALUE_STRING || value->kind == VALUE_JSON ? value->size : 0;
}
/* Charges work to the run's budget. Returns BUSY if that exceeds the budget's limit. */
MUST_USE static inline enum status program_spend(struct program_run *run, uint64_t work_budget) {
    return work_budget == 0 || work_budget_spend(&run->work_budget, work_budget) ? STATUS_OK
                                                                                 : STATUS_BUSY;
}
void program_warn(struct program_run *run, enum status status);

static inline bool program_type_same(const struct column_type *a, const struct column_type *b) {
    return a->kind == b->kind && a->flags == b->flags && a->precision == b->precision &&
           a->scale == b->scale && a->collation == b->collation && a->length == b->length &&
           a->member_count == b->member_count;
}
static inline const struct column_type *program_type(const struct program *program, uint16_t type) {
    return &program->types[type];
}

#endif
