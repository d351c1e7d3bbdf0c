/* vector.h: vectors of floats and their text form.
 *
 * As in MySQL 9, a vector is a binary string of 1 to VECTOR_DIMENSION_COUNT_MAX elements. Each
 * element is a finite little-endian IEEE 754 float32. The bytes need no alignment.
 */
#ifndef ROW_TYPE_VECTOR_H
#define ROW_TYPE_VECTOR_H

#include "row/type/value.h"

#define VECTOR_ELEMENT_SIZE        4
#define VECTOR_DIMENSION_COUNT_MAX 16383
#define VECTOR_SIZE_MAX            (VECTOR_DIMENSION_COUNT_MAX * VECTOR_ELEMENT_SIZE)

/* Returns whether a vector can have `size` bytes. */
static inline bool vector_size_is_valid(size_t size) {
    return size > 0 && size <= VECTOR_SIZE_MAX && size % VECTOR_ELEMENT_SIZE == 0;
}
/* Returns whether the bytes have a valid size, and no element is NaN or infinite. */
bool vector_is_valid(struct slice bytes);
/* Returns whether a value is a string of such a size. Many drivers send bytes as a character
 * string, but a text such as '[1.5, 2]' must not pass for the 8 bytes of a vector. */
static inline bool vector_may_be(const struct value *value) {
    return value->kind == VALUE_STRING && vector_size_is_valid(value->size) &&
           (value->collation == COLLATION_BINARY || value->bytes[0] != '[' ||
            value->bytes[value->size - 1] != ']');
}

/* Appends the vector that a text such as "[1, 2.5e3]" stands for. Returns TOO_LARGE if it is too
 * long, and INVALID for any other fault. `out` may have grown after a failure. */
MUST_USE enum status vector_from_text(struct slice text, struct buffer *out);
/* Appends MySQL's text of a valid vector, which rounds each element to six digits. */
void vector_to_text(struct slice vector, struct buffer *out);

#endif
