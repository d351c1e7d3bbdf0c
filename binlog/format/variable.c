/* variable.c: decodes the User_var event (variable.h). */
#include "binlog/format/variable.h"

#include <math.h>

#include "binlog/format/private.h"

enum result_type { RESULT_STRING = 0, RESULT_REAL = 1, RESULT_INT = 2, RESULT_DECIMAL = 4 };
#define FLAG_UNSIGNED 1

static struct value read_string(struct reader *reader, uint32_t collation_id, struct arena *arena) {
    const struct collation *collation = collation_find(collation_id);
    struct slice text = read_rest(reader);
    if (collation != NULL &&
        charset_convert(CHARSET_BINARY, collation->charset, text, arena, &text) == STATUS_OK)
        return value_of_string(text, collation->id);
    reader_fail(reader);
    return value_null();
}

static struct value read_real(struct reader *reader) {
    const uint64_t bits = reader_u64(reader);
    double number;
    memcpy(&number, &bits, sizeof number);
    if (isfinite(number)) return value_of_double(number);
    reader_fail(reader);
    return value_null();
}

static struct value read_decimal(struct reader *reader, struct arena *arena) {
    const uint32_t precision = reader_u8(reader), scale = reader_u8(reader);
    const struct decimal decimal = decimal_binary_decode(reader, precision, scale);
    return reader->failed ? value_null() : value_of_decimal(&decimal, arena);
}

enum status binlog_variable_decode(struct slice body, struct arena *arena, struct slice *name_out,
                                   struct value *value_out) {
    struct reader reader = reader_of(body);
    *name_out = reader_take(&reader, reader_u32(&reader));
    *value_out = value_null();
    if (reader_u8(&reader) != 0) return STATUS_OK;
    const uint8_t type = reader_u8(&reader);
    const uint32_t collation = reader_u32(&reader);
    struct reader value = reader_of(reader_take(&reader, reader_u32(&reader)));
    const bool is_unsigned = reader_left(&reader) > 0 && (reader_u8(&reader) & FLAG_UNSIGNED) != 0;
    if (reader.failed) return STATUS_CORRUPT;
    switch (type) {
    case RESULT_STRING: *value_out = read_string(&value, collation, arena); break;
    case RESULT_REAL: *value_out = read_real(&value); break;
    case RESULT_DECIMAL: *value_out = read_decimal(&value, arena); break;
    case RESULT_INT:
        *value_out = is_unsigned ? value_of_uint(reader_u64(&value))
                                 : value_of_int((int64_t)reader_u64(&value));
        break;
    default: return STATUS_CORRUPT;
    }
    return value.failed ? STATUS_CORRUPT : STATUS_OK;
}
