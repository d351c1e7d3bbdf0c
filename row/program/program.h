/* program.h: bytecode programs that the planner pushes down to the shards.
 *
 * A program filters rows and then projects, updates, aggregates or orders them. The planner builds
 * it once for a plan. Constants are parameters that are sent beside the program, so the bytes of a
 * cached plan never change.
 *
 * program_open verifies every operand, jump, type and list against the layout of the input rows. A
 * verified program that runs on valid rows is therefore memory-safe. It also always terminates,
 * because jumps only go forward.
 *
 * For each input row, the filter runs first (program_accepts). One of these follows:
 *   - program_output computes a row of output expressions.
 *   - program_assign computes the row with some columns replaced, for UPDATE.
 *   - program_collect adds the row to its group's aggregates, or to the first n rows in an order
 *     (top-n). The partial results are returned as rows.
 *   - program_group_in_order aggregates rows that arrive in the order of their groups.
 *
 * An operand is a column of the input row, a parameter or a register. Conditions use SQL's
 * three-valued logic, with the values NULL, 0 and 1. Comparisons follow value_compare, so the
 * planner casts both sides to comparable kinds.
 *
 * A run charges its work to a work budget. If the budget has a limit and a row exceeds it, the
 * function returns BUSY. Nothing of that row has been collected then, and its output is incomplete.
 */
#ifndef ROW_PROGRAM_PROGRAM_H
#define ROW_PROGRAM_PROGRAM_H

#include "row/format/key.h"
#include "row/type/arithmetic.h"
#include "row/type/convert.h"

#define PROGRAM_BYTES_MAX          ((size_t)1 << 20)
#define PROGRAM_REGISTER_COUNT_MAX 1024
#define PROGRAM_PARAM_COUNT_MAX    16384
#define PROGRAM_CODE_COUNT_MAX     32768
/* The most items in each list of a program: outputs, group keys, aggregates, sort columns and
 * types. */
#define PROGRAM_LIST_COUNT_MAX 4096

/* An instruction's operand. The top two bits select a register, a parameter or a column, and the
 * other bits are its index. */
typedef uint16_t program_operand;
#define OPERAND_REGISTER 0x0000u
#define OPERAND_PARAM    0x4000u
#define OPERAND_COLUMN   0x8000u
#define OPERAND_NONE     0xffffu
static inline program_operand operand_param(uint32_t index) {
    CHECK(index < PROGRAM_PARAM_COUNT_MAX);
    return (program_operand)(OPERAND_PARAM | index);
}
static inline program_operand operand_column(uint32_t index) {
    CHECK(index < TABLE_COLUMN_COUNT_MAX);
    return (program_operand)(OPERAND_COLUMN | index);
}

/* The opcodes. Their numbers are sent in messages, so they never change. The letters name the
 * fields of an instruction, and `c` is always a collation. */
#define PROGRAM_OP_LIST(O)                                                                         \
    O(MOVE, 0) /* dst = a */                                                                       \
    O(EQ, 1)   /* dst = (a = b); NULL if either is NULL */                                         \
    O(NE, 2)                                                                                       \
    O(LT, 3)                                                                                       \
    O(LE, 4)                                                                                       \
    O(GT, 5)                                                                                       \
    O(GE, 6)                                                                                       \
    O(NULL_SAFE_EQ, 7) /* <=> */                                                                   \
    O(AND, 8)          /* three-valued, both sides evaluated */                                    \
    O(OR, 9)                                                                                       \
    O(XOR, 10)                                                                                     \
    O(NOT, 11)                                                                                     \
    O(IS_NULL, 12)                                                                                 \
    O(IS_NOT_NULL, 13)                                                                             \
    O(IS_TRUE, 14)                                                                                 \
    O(IS_FALSE, 15)                                                                                \
    O(IN, 16)         /* dst = a IN (params b .. b + d - 1) */                                     \
    O(LIKE, 17)       /* dst = a LIKE b ESCAPE d; d is 0 for no escape */                          \
    O(ARITHMETIC, 18) /* dst = a aux b, aux: enum arithmetic_op */                                 \
    O(NEGATE, 19)                                                                                  \
    O(BIT_NOT, 20)                                                                                 \
    O(CAST, 21)             /* dst = a converted to types[d], with warnings */                     \
    O(JUMP, 22)             /* go to instruction d */                                              \
    O(JUMP_IF_TRUE, 23)     /* jump if a is true */                                                \
    O(JUMP_IF_FALSE, 24)    /* jump if a is false, but not if NULL */                              \
    O(JUMP_UNLESS_TRUE, 25) /* jump if a is false or NULL */                                       \
    O(JUMP_IF_NULL, 26)                                                                            \
    O(JUMP_IF_NOT_NULL, 27)                                                                        \
    O(STORE, 28)           /* column d = a, converted; only in SECTION_ASSIGN */                   \
    O(IN_BLOOM_FILTER, 29) /* dst = Bloom filter b may contain a */                                \
    O(LEFT, 30)            /* dst = LEFT(a, b) */                                                  \
    O(RIGHT, 31)           /* dst = RIGHT(a, b) */                                                 \
    O(SUBSTRING, 32)       /* dst = SUBSTRING(a, b, d); d is optional */                           \
    O(LOWER, 33)                                                                                   \
    O(UPPER, 34)                                                                                   \
    O(YEAR, 35) /* dst = YEAR(a), for a DATE or DATETIME */                                        \
    O(QUARTER, 36)                                                                                 \
    O(MONTH, 37)                                                                                   \
    O(DAY, 38)                                                                                     \
    O(DATE, 39)                                                                                    \
    O(DISTANCE, 40) /* dst = DISTANCE(a, b, d); only from FORMAT_LEVEL_0_10 on */                  \
    O(LENGTH, 41)   /* dst = CHAR_LENGTH(a) in c; only from FORMAT_LEVEL_0_12 on */                \
    O(JSON, 42)     /* dst = aux(a -> b), aux: enum program_json; from FORMAT_LEVEL_0_12 on */

#define PROGRAM_OP_ENUM(name, number) PROGRAM_##name = (number),
enum program_op { PROGRAM_OP_LIST(PROGRAM_OP_ENUM) };
#undef PROGRAM_OP_ENUM
#define PROGRAM_OP_COUNT 43

/* The instruction JSON returns the value that it finds, or the JSON_UNQUOTE or the JSON_LENGTH of
 * that value. Its path is a parameter without wildcards, or OPERAND_NONE for the root. */
enum program_json { PROGRAM_JSON_VALUE = 0, PROGRAM_JSON_TEXT = 1, PROGRAM_JSON_LENGTH = 2 };

/* The sections of a pushed-down program. Each has its own range of instructions and runs
 * separately. */
enum program_section {
    SECTION_FILTER = 0,
    SECTION_OUTPUT = 1, /* computes the outputs, or the group keys and aggregate arguments */
    SECTION_ASSIGN = 2,
};
#define SECTION_COUNT 3

enum aggregate_function {
    AGGREGATE_COUNT_ROWS = 0, /* COUNT(*), whose operand is OPERAND_NONE */
    AGGREGATE_COUNT = 1,      /* counts the non-NULL values */
    /* NULL if there are no values. The SQL layer computes AVG from SUM and COUNT. */
    AGGREGATE_SUM = 2,
    AGGREGATE_MIN = 3,
    AGGREGATE_MAX = 4,
    AGGREGATE_BIT_AND = 5,
    AGGREGATE_BIT_OR = 6,
    AGGREGATE_BIT_XOR = 7,
    AGGREGATE_FIRST = 8, /* ANY_VALUE, for columns that depend on the group key */
};
#define AGGREGATE_FUNCTION_COUNT 9

/* --- building, for the planner ---
 * Begin the sections in order, each at most once. The emit functions append to the current section
 * and return the register that holds their result. They do not report an exceeded limit;
 * program_builder_finish does. */

struct program_builder {
    struct arena *arena;
    struct buffer code, types, outputs, groups, aggregates, orders;
    uint32_t column_count; /* the number of columns in the input rows */
    uint32_t register_count, param_count;
    uint32_t section_start[SECTION_COUNT], section_end[SECTION_COUNT];
    uint32_t section; /* the current section, or SECTION_COUNT before the first */
    program_operand filter, limit;
    bool too_large;
    /* The planner sets this if the scan returns the rows of each group one after the other. */
    bool has_ordered_groups;
};

void program_builder_open(struct program_builder *builder, struct arena *arena,
                          uint32_t column_count);
void program_begin(struct program_builder *builder, enum program_section section);

program_operand program_emit_compare(struct program_builder *builder, enum program_op op,
                                     program_operand a, program_operand b, uint16_t collation);
/* Emits AND, OR or XOR. */
program_operand program_emit_logic(struct program_builder *builder, enum program_op op,
                                   program_operand a, program_operand b);
/* Emits NOT, an IS test, NEGATE, BIT_NOT, or one of the date functions from YEAR to DATE. */
program_operand program_emit_unary(struct program_builder *builder, enum program_op op,
                                   program_operand a);
program_operand program_emit_arithmetic(struct program_builder *builder, enum arithmetic_op op,
                                        program_operand a, program_operand b);
/* The values of an IN list, which are `count` consecutive parameters starting at first_param. */
struct program_in_list {
    uint32_t first_param, count;
    uint16_t collation;
};
program_operand program_emit_in(struct program_builder *builder, program_operand a,
                                const struct program_in_list *list);
/* Emits LIKE. `escape` is a code point below 65536, or 0 for no escape character. */
program_operand program_emit_like(struct program_builder *builder, program_operand a,
                                  program_operand pattern, uint16_t collation, uint16_t escape);
program_operand program_emit_in_bloom_filter(struct program_builder *builder, program_operand a,
                                             program_operand bloom_filter, uint16_t collation);
/* A call of LEFT, RIGHT, SUBSTRING, LOWER, UPPER or LENGTH on the string `a`. `b` and `d` are the
 * further arguments, or OPERAND_NONE where the call has none. */
struct program_text {
    enum program_op op;
    program_operand a, b, d;
    uint16_t collation; /* the result's collation; `a` must be in its character set */
};
program_operand program_emit_text(struct program_builder *builder, const struct program_text *text);
program_operand program_emit_distance(struct program_builder *builder, program_operand a,
                                      program_operand b, program_operand metric);
program_operand program_emit_json(struct program_builder *builder, enum program_json result,
                                  program_operand document, program_operand path);
program_operand program_emit_cast(struct program_builder *builder, program_operand a,
                                  const struct column_type *type);

/* Allocates a register. Together with moves and forward jumps, this implements CASE, IF, COALESCE
 * and short-circuit logic. */
program_operand program_new_register(struct program_builder *builder);
void program_emit_move(struct program_builder *builder, program_operand to, program_operand from);
/* Emits a jump without a target and returns its handle for program_patch_jump. `a` is the
 * condition, or OPERAND_NONE for PROGRAM_JUMP. */
uint32_t program_emit_jump(struct program_builder *builder, enum program_op op, program_operand a);
/* Makes the next instruction that is emitted the target of `jump`. */
void program_patch_jump(struct program_builder *builder, uint32_t jump);

void program_set_filter(struct program_builder *builder, program_operand condition);
/* Adds a column to the output row. A program has either outputs or groups and aggregates. In the
 * second case, the output row is the group keys followed by the aggregates. */
void program_add_output(struct program_builder *builder, program_operand operand,
                        const struct column_type *type);
void program_add_assignment(struct program_builder *builder, uint32_t column,
                            program_operand operand);
void program_add_group(struct program_builder *builder, program_operand operand,
                       const struct column_type *type);
/* Adds an aggregate. `type` is its result type: BIGINT for COUNT, BIGINT UNSIGNED for the bit
 * functions, DECIMAL or DOUBLE for SUM, and the operand's type for the others. */
void program_add_aggregate(struct program_builder *builder, enum aggregate_function function,
                           program_operand operand, const struct column_type *type);
/* Adds a column of the output row to the sort order of the collected rows. `flags` is 0 or
 * INDEX_PART_DESCENDING. */
void program_add_order(struct program_builder *builder, uint32_t output_column, uint16_t flags);
/* Limits the number of collected rows. `param` is a parameter that holds a non-negative integer,
 * which must include any OFFSET. */
void program_set_limit(struct program_builder *builder, program_operand param);
/* Appends the serialised program to `out`. Returns TOO_LARGE if it exceeds one of the PROGRAM_*_MAX
 * limits.
 *
 * A program with ordered groups may be followed by a second one, its finisher. The finisher's input
 * is the row of a group, and both use the same parameters. It may have only a filter, an order and
 * a limit. The planner adds it if no group has rows in two shards (ORDERED-GROUPS-1). */
MUST_USE enum status program_builder_finish(struct program_builder *builder, struct buffer *out);

/* --- opening and inspecting --- */

struct program;

/* Verifies a serialised program and copies it into `arena`. Returns CORRUPT unless it is a valid
 * program for rows of the layout `input`. */
MUST_USE enum status program_open(struct slice bytes, const struct row_layout *input,
                                  struct arena *arena, struct program **out);
bool program_has_filter(const struct program *program);
bool program_has_assignments(const struct program *program);
/* Returns whether the program has group keys or aggregates. */
bool program_has_groups(const struct program *program);
/* Returns whether the program groups or sorts rows, so that they go to program_collect instead of
 * program_output. */
bool program_is_collected(const struct program *program);
/* Returns whether the program is just COUNT(*), without a filter or groups. The caller may then use
 * program_count and skip reading the rows. */
bool program_only_counts(const struct program *program);
/* Returns whether the caller may use program_group_in_order instead of program_collect. */
bool program_has_ordered_groups(const struct program *program);
/* Returns whether the outputs compute a distance, which is bound by the speed of memory. */
bool program_outputs_distances(const struct program *program);
/* Returns the program that filters and sorts finished groups, or NULL. */
const struct program *program_finisher(const struct program *program);
uint32_t program_param_count(const struct program *program);
const struct row_layout *program_input_layout(const struct program *program);
/* Returns the layout of the output rows. This is the input layout if the program has no outputs,
 * groups or aggregates. */
const struct row_layout *program_output_layout(const struct program *program);
/* Returns the columns that the program assigns, in ascending order, and stores their number in
 * *count_out. */
const uint16_t *program_assigned_columns(const struct program *program, uint32_t *count_out);
/* Returns whether a section of the program (its filter, outputs or assignments) may read, output or
 * assign the value of a column. Testing the column for NULL does not count. */
bool program_uses_value(const struct program *program, enum program_section section,
                        uint32_t column);
/* Returns whether the program's results depend on no column but the `count` listed ones. */
bool program_reads_only(const struct program *program, const uint16_t *columns, uint32_t count);

/* --- running --- */

struct program_run;

/* Starts a run of a program over a series of rows. The program, the parameters and the arena must
 * outlive the run, and collected rows are allocated in the arena. Returns INVALID if parameters are
 * missing or the limit is not a non-negative integer. */
MUST_USE enum status program_start(const struct program *program, const struct value *params,
                                   uint32_t param_count, struct arena *arena,
                                   struct program_run **out);
/* Works like program_start for parameters that were encoded with value_encode. Returns CORRUPT if
 * they are malformed. */
MUST_USE enum status program_start_encoded(const struct program *program, struct slice params,
                                           struct arena *arena, struct program_run **out);
/* Sets the arena for temporary values, such as large decimals and cast strings. The caller may
 * reset it between rows. By default the run's own arena is used. */
void program_set_scratch(struct program_run *run, struct arena *scratch);
/* Continues a run after a pause, with a new scratch arena and a work budget of which nothing is
 * spent. The run's former program need not exist any more. `program` replaces it, and must come
 * from the same bytes and an equal input layout. */
void program_begin_step(struct program_run *run, const struct program *program,
                        struct arena *scratch);
struct work_budget;
/* Returns the run's work budget, which counts CPU work over all rows. A shard sets a limit in it,
 * because a shard cannot suspend. A caller on a fiber sets the budget's waiter instead, so that the
 * run yields to other fibers. */
struct work_budget *program_work(struct program_run *run);
/* Returns the number of warnings so far, such as divisions by zero and truncating casts, and stores
 * the status of the first one in *first_out. */
uint32_t program_warnings(const struct program_run *run, enum status *first_out);

/* A range of bytes in the long value of a column. */
struct program_bytes {
    uint32_t column, value_size;
    struct slice head; /* the first bytes of the value, which are known already */
    uint32_t offset, size;
};
/* Returns whether a section may read any of these bytes with the run's present parameters. If it
 * reads none after the head, it gives the same results on a stub as on the complete row. */
bool program_reads_bytes(const struct program_run *run, enum program_section section,
                         const struct program_bytes *bytes);
const struct program *program_of_run(const struct program_run *run);

/* Evaluates the filter on a row. Returns OUT_OF_RANGE for an arithmetic overflow, which is
 * ER_DATA_OUT_OF_RANGE (1690), INVALID for values that cannot be compared, and NO_DISTANCE. */
MUST_USE enum status program_accepts(struct program_run *run, struct slice row, bool *accepts_out);
/* Appends the output row to `out` and points *row_out at it. A program without outputs copies the
 * input row. */
MUST_USE enum status program_output(struct program_run *run, struct slice row, struct buffer *out,
                                    struct slice *row_out);

enum assign_mode {
    ASSIGN_STRICT,  /* a value that does not fit fails with the status from value_convert */
    ASSIGN_LENIENT, /* a value that does not fit is adjusted, with a warning */
};
/* The result of program_assign. */
struct assign_result {
    struct slice row;
    bool changed;        /* whether any column's value changed */
    uint16_t bad_column; /* on failure, the last column that the program tried to assign */
};
/* Applies the assignments to a row and appends the new row to `out`. As in MySQL, an assignment
 * sees the values of earlier ones. Assigning NULL to a NOT NULL column returns INVALID in strict
 * mode, and stores the type's zero value otherwise. Generated columns are not recomputed. */
MUST_USE enum status program_assign(struct program_run *run, struct slice row,
                                    enum assign_mode mode, struct buffer *out,
                                    struct assign_result *result_out);

/* Adds a row that passed the filter to its group, or to the top-n rows. */
MUST_USE enum status program_collect(struct program_run *run, struct slice row);
/* Counts `row_count` rows at once without reading them. It requires program_only_counts. */
void program_count(struct program_run *run, uint64_t row_count);
/* Works like program_collect for a run with groups that gets only this one row. No group key is
 * built, so the grouping values may have any length. */
MUST_USE enum status program_collect_alone(struct program_run *run, struct slice row);
/* Returns whether the run is a top-n that holds at least `bytes_min`, and that would need more than
 * `bytes_max` to reach its limit with rows of the same size. */
bool program_top_n_outgrows(const struct program_run *run, size_t bytes_min, size_t bytes_max);
/* program_finish ends the collection. program_next then returns one result row per call, and END
 * after the last. A program with aggregates but no group keys gives one row even without input.
 * Groups are neither sorted nor limited, because the SQL daemon must first merge them with those
 * of other shards. Top-n rows are always sorted and limited. */
MUST_USE enum status program_finish(struct program_run *run);
MUST_USE enum status program_next(struct program_run *run, struct slice *row_out);

/* --- grouping in index order ---
 * A run that uses these functions must not use program_collect, which ignores the finisher. The
 * row of a group is valid until the next call. */

struct group_change {
    bool has_begun; /* The row is the first of a group, so the previous group has ended. */
    /* The row of that group. It is empty if there was none, or if the finisher has taken it. */
    struct slice ended;
};
/* Adds a row that passed the filter. After BUSY, nothing has changed. */
MUST_USE enum status program_group_in_order(struct program_run *run, struct slice row,
                                            struct group_change *change_out);
/* Ends the current group as unfinished, and returns its row, or an empty slice if there is none.
 * The next group is unfinished too. Call it at the end, and before a row that bypasses the run. */
MUST_USE enum status program_cut_group(struct program_run *run, struct slice *group_out);
/* Returns the run from which program_finish and program_next take the top-n of the finished groups,
 * or NULL if the program has no such limit. */
struct program_run *program_top_groups(const struct program_run *run);

#endif
