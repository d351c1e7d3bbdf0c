/* cursor.h: a result of any size that is stored, and then read once from its beginning. */
#ifndef SQL_QUERY_CURSOR_H
#define SQL_QUERY_CURSOR_H

#include "sql/query/answer.h"

/* A zeroed struct is a closed cursor. An open one must not move. */
struct result_cursor {
    struct session *session; /* NULL while the cursor is closed. */
    /* Its sink receives the result. It has the columns, and the rows that stay in memory. */
    struct recorder recorder;
    enum status (*record_row)(struct result_sink *sink, const struct value *values, uint32_t count);
    struct arena arena;
    struct cursor_file *file; /* The other rows, or NULL. */
    uint64_t keep_bytes;
    uint64_t row_count, fetched_count;
};

void result_cursor_open(struct result_cursor *cursor, struct session *session);
/* Frees the cursor's memory and file, if it is open. */
void result_cursor_close(struct result_cursor *cursor);
static inline bool result_cursor_is_open(const struct result_cursor *cursor) {
    return cursor->session != NULL;
}
static inline bool result_cursor_has_row(const struct result_cursor *cursor) {
    return cursor->fetched_count < cursor->row_count;
}
/* Returns the next row, which must exist. It is valid until the next call. An error goes to the
 * session's diagnostics, and does not move the cursor. */
MUST_USE enum status result_cursor_fetch(struct result_cursor *cursor,
                                         const struct value **row_out);

#endif
