/* byte_size.c: parses the sizes of files in DDL statements. */
#include "sql/common/byte_size.h"

enum status byte_size_parse(struct slice text, uint64_t *bytes_out) {
    static const char *const units[] = {"K", "M", "G"};
    uint32_t shift = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(units) && text.size > 0; i++)
        if (slice_is_word(slice_part(text, text.size - 1, 1), units[i])) shift = 10 * (i + 1);
    uint64_t number;
    if (text_parse_u64(slice_part(text, 0, text.size - (shift > 0)), &number) != STATUS_OK)
        return STATUS_INVALID;
    if (number > (shift > 0 ? (uint64_t)INT32_MAX : (uint64_t)INT64_MAX)) return STATUS_TOO_LARGE;
    *bytes_out = number << shift;
    return STATUS_OK;
}
