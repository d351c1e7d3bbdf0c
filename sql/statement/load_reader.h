/* load_reader.h: splits a streamed file into lines and fields, by the options of LOAD DATA. */
#ifndef SQL_STATEMENT_LOAD_READER_H
#define SQL_STATEMENT_LOAD_READER_H

#include "sql/parse/ast.h"
#include "sql/sql.h"

struct load_field {
    struct slice text;
    uint8_t is_null;
    uint8_t is_too_long; /* The field exceeds field_bytes_max, and `text` is only its start. */
};

struct load_reader {
    struct result_sink *sink; /* Supplies the file, one piece at a time. */
    /* The FIELDS and LINES options, with their defaults filled in. */
    struct ast_file_format format;
    struct arena windows[2]; /* The unread bytes are in one of these arenas, which alternate. */
    uint8_t window;
    uint8_t charset; /* The file's character set. BINARY means no conversion. */
    /* The first bytes of a character that the last piece of the file left incomplete. */
    struct slice cut;
    const uint8_t *at, *end;
    /* The waiter with which the reader yields to other fibers in long lines. If NULL, it never
     * yields. */
    struct waiter *waiter;
    uint64_t field_bytes_max; /* It is 64 MiB at first, and the caller may change it. */
    uint8_t is_at_end;        /* The last piece has arrived. */
    uint8_t line_is_over;
    enum status status; /* The result of reading the last piece. */
};

/* Opens a reader. Options that `format` omits get MySQL's defaults, and `escape` is the default for
 * ESCAPED BY. */
void load_reader_open(struct load_reader *reader, struct result_sink *sink,
                      struct chunk_source *source, const struct ast_file_format *format,
                      struct slice escape);
void load_reader_close(struct load_reader *reader);
/* Skips past the next line terminator, ignoring quotes and escapes. Returns END if there is none.
 */
MUST_USE enum status load_reader_skip_line(struct load_reader *reader);
/* Starts the next line, after its STARTING BY prefix. Returns END at the end of the file. */
MUST_USE enum status load_reader_line(struct load_reader *reader);
/* Reads the line's next field into `arena`. Returns END if the line has no more fields. */
MUST_USE enum status load_reader_field(struct load_reader *reader, struct arena *arena,
                                       struct load_field *field_out);
/* Discards the rest of the file, because the client reads no reply until it has sent all of it. */
MUST_USE enum status load_reader_drain(struct load_reader *reader);

#endif
