/* sql/common/byte_size.h: the sizes of files in DDL statements, such as 1048576 or 128M. */
#ifndef SQL_COMMON_BYTE_SIZE_H
#define SQL_COMMON_BYTE_SIZE_H

#include "base/text.h"

/* Parses a number of bytes with an optional suffix K, M or G. Returns TOO_LARGE if the digits
 * before a suffix exceed INT32_MAX, or others exceed INT64_MAX, and INVALID for any other text. */
MUST_USE enum status byte_size_parse(struct slice text, uint64_t *bytes_out);

#endif
