/* bits.c: evaluation of bit operators on binary strings.
 *
 * The operands of & | ^ must have the same length (ER_INVALID_BITWISE_OPERANDS_SIZE (3513)), which
 * is also that of the result. A shift treats the string as a big-endian number of fixed length, and
 * drops the bits that leave it.
 */
#include "sql/expr/bits.h"

#include "row/text/collation.h"
#include "sql/expr/coerce.h"
#include "sql/expr/operand.h"

bool bits_is_string(const struct expr *arg) {
    return coerce_is_text(arg) && arg->type.collation == COLLATION_BINARY;
}

static bool may_be_string(const struct expr *arg) {
    bool is_literal = arg->type.kind == COLUMN_BIT && arg->coercibility == COERCE_LITERAL;
    return is_literal || arg->type.kind == COLUMN_NULL || bits_is_string(arg);
}

bool bits_are_strings(enum arithmetic_op op, struct expr *const *args, uint32_t count) {
    if (op == ARITHMETIC_SHIFT_LEFT || op == ARITHMETIC_SHIFT_RIGHT) return bits_is_string(args[0]);
    if (op < ARITHMETIC_BIT_AND || op > ARITHMETIC_BIT_XOR) return false;
    bool has_string = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!may_be_string(args[i])) return false;
        has_string = has_string || bits_is_string(args[i]);
    }
    return has_string;
}

void bits_combine(enum arithmetic_op op, uint8_t *into, const uint8_t *bytes, size_t size) {
    for (size_t i = 0; i < size; i++) {
        if (op == ARITHMETIC_BIT_AND) into[i] &= bytes[i];
        if (op == ARITHMETIC_BIT_OR) into[i] |= bytes[i];
        if (op == ARITHMETIC_BIT_XOR) into[i] ^= bytes[i];
    }
}

/* Shifts `from` left by `count` bits into `to`, which must be zeroed and equally long. */
static void shift_left(struct slice from, uint64_t count, uint8_t *to) {
    size_t whole = (size_t)MIN(count / 8, (uint64_t)from.size), rest = count % 8;
    for (size_t i = whole; i < from.size; i++) {
        to[i - whole] = (uint8_t)(from.data[i] << rest);
        bool has_more = rest > 0 && i + 1 < from.size;
        if (has_more) to[i - whole] |= (uint8_t)(from.data[i + 1] >> (8 - rest));
    }
}
static void shift_right(struct slice from, uint64_t count, uint8_t *to) {
    size_t whole = (size_t)MIN(count / 8, (uint64_t)from.size), rest = count % 8;
    for (size_t i = whole; i < from.size; i++) {
        to[i] = (uint8_t)(from.data[i - whole] >> rest);
        bool has_more = rest > 0 && i > whole;
        if (has_more) to[i] |= (uint8_t)(from.data[i - whole - 1] << (8 - rest));
    }
}

static enum status eval_shift(const struct expr *expr, struct eval_context *context,
                              struct slice bytes, struct value *out) {
    struct value count;
    uint64_t bits;
    *out = value_null();
    enum status status = expr_eval(expr->args[1], context, &count);
    if (status != STATUS_OK || value_is_null(&count)) return status;
    /* A negative count acts as a huge unsigned one. */
    status = operand_to_bits(expr->args[1], context, &count, &bits);
    if (status != STATUS_OK) return status;
    uint8_t *shifted = arena_alloc_zeroed(context->arena, bytes.size);
    if (expr->operation == ARITHMETIC_SHIFT_LEFT)
        shift_left(bytes, bits, shifted);
    else
        shift_right(bytes, bits, shifted);
    *out = value_of_binary(slice_of(shifted, bytes.size));
    return STATUS_OK;
}

/* Evaluates an operand and copies its bytes into the context's arena, so that the caller may modify
 * them. */
static enum status read_bytes(const struct expr *arg, struct eval_context *context,
                              struct slice *bytes_out, bool *is_null_out) {
    struct value value;
    enum status status = expr_eval(arg, context, &value);
    if (status != STATUS_OK) return status;
    *is_null_out = value_is_null(&value);
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (!*is_null_out) *bytes_out = arena_copy(context->arena, value_text(&value, memory));
    return STATUS_OK;
}

enum status bits_eval(const struct expr *expr, struct eval_context *context, struct value *out) {
    struct slice bytes, next;
    bool is_null;
    enum arithmetic_op op = (enum arithmetic_op)expr->operation;
    *out = value_null();
    enum status status = read_bytes(expr->args[0], context, &bytes, &is_null);
    if (status != STATUS_OK || is_null) return status;
    uint8_t *made = (uint8_t *)bytes.data;
    if (expr->kind == EXPR_BIT_NOT) {
        for (size_t i = 0; i < bytes.size; i++) made[i] = (uint8_t)~made[i];
    } else if (op == ARITHMETIC_SHIFT_LEFT || op == ARITHMETIC_SHIFT_RIGHT) {
        return eval_shift(expr, context, bytes, out);
    }
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        status = read_bytes(expr->args[i], context, &next, &is_null);
        if (status != STATUS_OK || is_null) return status;
        if (next.size != bytes.size)
            return diagnostics_error(context->diagnostics, ER_INVALID_BITWISE_OPERANDS_SIZE);
        bits_combine(op, made, next.data, next.size);
    }
    *out = value_of_binary(bytes);
    return STATUS_OK;
}
