/* variable.h: the events with which MySQL passes values of its session to the next statement.
 *
 *   Intvar    | kind: u8 | value: u64 |
 *   Rand      | seed: u64 | seed: u64 |
 *   User_var  | name size: u32 | name | is NULL: u8 | type: u8 | collation: u32 | size: u32 |
 *             | value | flags: u8 |
 */
#ifndef BINLOG_FORMAT_VARIABLE_H
#define BINLOG_FORMAT_VARIABLE_H

#include "row/type/value.h"

#define BINLOG_INTVAR_LAST_INSERT_ID 1

/* Decodes the body of a User_var event. The results may borrow from it. Returns CORRUPT. */
MUST_USE enum status binlog_variable_decode(struct slice body, struct arena *arena,
                                            struct slice *name_out, struct value *value_out);

#endif
