/* load_reader.c: the tokenizer of LOAD DATA, which finds lines and fields and removes escapes.
 *
 *     line:   [starting by] field (field terminator field)* (line terminator | end of file)
 *     field:  quote text quote | text
 *
 * The escape character removes the special meaning of the byte after it.
 *
 *   (LOAD-READER-1) Terminators of any length are found by lookahead. `need` brings the required
 *       number of bytes into the window.
 *   (LOAD-READER-2) \N means NULL, and so does the unquoted word NULL if ENCLOSED BY is set. With
 *       neither an escape nor a quote character, NULL cannot be written.
 *   (LOAD-READER-3) A quote ends a quoted field only before a terminator or the end of the file. A
 *       doubled quote stands for one quote.
 *   (LOAD-READER-4) In character sets such as sjis, the second byte of a character may equal a
 *       backslash. Such a file is decoded as its pieces arrive, before it is searched for escapes.
 *   (LOAD-READER-5) A file that lacks the stated terminators is one huge field. To bound memory,
 *       the reader discards the bytes of a field beyond field_bytes_max, and marks it as too long.
 */
#include "sql/statement/load_reader.h"

#include "base/limits.h"
#include "base/wait.h"
#include "row/text/collation.h"

void load_reader_open(struct load_reader *reader, struct result_sink *sink,
                      struct chunk_source *source, const struct ast_file_format *format,
                      struct slice escape) {
    *reader =
        (struct load_reader){.sink = sink, .format = *format, .field_bytes_max = MESSAGE_BYTES_MAX};
    struct ast_file_format *own = &reader->format;
    if (!own->has_field_end) own->field_end = SLICE_LITERAL("\t");
    if (!own->has_escape) own->escape = escape;
    if (!own->has_line_end) own->line_end = SLICE_LITERAL("\n");
    for (size_t i = 0; i < ARRAY_COUNT(reader->windows); i++)
        arena_open(&reader->windows[i], source, 0);
}

void load_reader_close(struct load_reader *reader) {
    for (size_t i = 0; i < ARRAY_COUNT(reader->windows); i++) arena_close(&reader->windows[i]);
}

/* ---- bytes ---- */

/* Decodes a piece of a file in a character set such as sjis, whose second bytes may look like a
 * backslash (LOAD-READER-4). An incomplete last character is kept for the next piece. */
static struct slice text_of_piece(struct load_reader *reader, struct slice piece,
                                  struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    buffer_append(&bytes, reader->cut);
    buffer_append(&bytes, piece);
    struct slice all = buffer_slice(&bytes), text;
    size_t whole = reader->is_at_end ? all.size : charset_whole(reader->charset, all);
    reader->cut = slice_part(all, whole, all.size);
    enum status status =
        charset_convert(CHARSET_BINARY, reader->charset, slice_part(all, 0, whole), arena, &text);
    CHECK(status == STATUS_OK);
    return text;
}

/* Appends the file's next piece to the unread bytes. Returns false at the end of the file. */
static bool take_piece(struct load_reader *reader) {
    struct slice piece = SLICE_EMPTY;
    if (reader->is_at_end) return false;
    reader->status = reader->sink->infile_read(reader->sink, &piece);
    reader->is_at_end = reader->status != STATUS_OK || piece.size == 0;
    if (reader->is_at_end && reader->cut.size == 0) return false;
    reader->window ^= 1;
    struct arena *arena = &reader->windows[reader->window];
    if (arena->used_bytes > 0) arena_reset(arena);
    if (charset_is_recoded(reader->charset)) piece = text_of_piece(reader, piece, arena);
    size_t left = (size_t)(reader->end - reader->at);
    uint8_t *bytes = arena_alloc(arena, left + piece.size);
    if (left > 0) memcpy(bytes, reader->at, left);
    memcpy(bytes + left, piece.data, piece.size);
    reader->at = bytes;
    reader->end = bytes + left + piece.size;
    return true;
}

/* Reads ahead until `count` unread bytes are buffered. Returns false if the file ends first
 * (LOAD-READER-1). */
static bool need(struct load_reader *reader, size_t count) {
    while ((size_t)(reader->end - reader->at) < count)
        if (!take_piece(reader)) return false;
    return true;
}

static bool is_next(struct load_reader *reader, struct slice text) {
    if (text.size == 0 || !need(reader, text.size)) return false;
    return memcmp(reader->at, text.data, text.size) == 0;
}

static bool take(struct load_reader *reader, struct slice text) {
    if (!is_next(reader, text)) return false;
    reader->at += text.size;
    return true;
}

enum status load_reader_drain(struct load_reader *reader) {
    do reader->at = reader->end;
    while (take_piece(reader));
    return reader->status;
}

static void pass_byte(struct load_reader *reader) {
    reader->at++;
    waiter_count(reader->waiter, 1);
}

/* ---- lines ---- */

enum status load_reader_skip_line(struct load_reader *reader) {
    while (need(reader, 1)) {
        if (take(reader, reader->format.line_end)) return STATUS_OK;
        pass_byte(reader);
    }
    return reader->status == STATUS_OK ? STATUS_END : reader->status;
}

enum status load_reader_line(struct load_reader *reader) {
    struct slice start = reader->format.line_start;
    reader->line_is_over = 0;
    while (need(reader, 1)) {
        if (start.size == 0 || take(reader, start)) return STATUS_OK;
        pass_byte(reader);
    }
    return reader->status == STATUS_OK ? STATUS_END : reader->status;
}

/* ---- fields ---- */

static uint8_t unescaped(uint8_t byte) {
    switch (byte) {
    case '0': return 0;
    case 'b': return '\b';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'Z': return 26;
    }
    return byte;
}

/* Consumes a field or line terminator if one is next. Returns whether the field has ended. */
static bool take_terminator(struct load_reader *reader) {
    if (take(reader, reader->format.field_end)) return true;
    bool ends_line = take(reader, reader->format.line_end) || !need(reader, 1);
    reader->line_is_over = ends_line;
    return ends_line;
}

/* Consumes a quote inside a quoted field, and returns whether it closes the field. It does so only
 * before a terminator or the end of the file (LOAD-READER-3). */
static bool closes(struct load_reader *reader) {
    reader->at++;
    return is_next(reader, reader->format.field_end) || is_next(reader, reader->format.line_end) ||
           !need(reader, 1);
}

struct field_state {
    struct buffer text;
    uint64_t bytes_max;
    bool is_enclosed;
    bool is_escaped_null; /* The field so far is \N. */
};

/* Appends a byte, unless the field is already too long (LOAD-READER-5). */
static void keep_byte(struct field_state *field, uint8_t byte) {
    if (field->text.size <= field->bytes_max) buffer_append_byte(&field->text, byte);
}

/* Moves the next byte or escape sequence into the field. */
static void take_byte(struct load_reader *reader, struct field_state *field) {
    struct slice escape = reader->format.escape;
    bool is_escape = escape.size > 0 && *reader->at == escape.data[0] && need(reader, 2);
    if (!is_escape) {
        keep_byte(field, *reader->at);
        field->is_escaped_null = false;
    } else {
        field->is_escaped_null =
            field->text.size == 0 && reader->at[1] == 'N' && !field->is_enclosed;
        keep_byte(field, unescaped(reader->at[1]));
        reader->at++;
    }
    pass_byte(reader);
}

static void read_enclosed(struct load_reader *reader, struct field_state *field) {
    struct slice quote = reader->format.enclosed;
    while (need(reader, 1)) {
        if (*reader->at != quote.data[0]) {
            take_byte(reader, field);
            continue;
        }
        if (closes(reader)) {
            bool is_over = take_terminator(reader);
            CHECK(is_over);
            return;
        }
        bool is_doubled = take(reader, quote);
        /* A doubled quote stands for one quote, and so does a lone quote that does not close the
         * field. */
        (void)is_doubled;
        keep_byte(field, quote.data[0]);
    }
    reader->line_is_over = 1;
}

static void read_plain(struct load_reader *reader, struct field_state *field) {
    while (!take_terminator(reader)) take_byte(reader, field);
}

enum status load_reader_field(struct load_reader *reader, struct arena *arena,
                              struct load_field *field_out) {
    struct field_state field = {.text = buffer_of(arena), .bytes_max = reader->field_bytes_max};
    if (reader->line_is_over) return STATUS_END;
    field.is_enclosed = take(reader, reader->format.enclosed);
    if (field.is_enclosed)
        read_enclosed(reader, &field);
    else
        read_plain(reader, &field);
    field_out->text = buffer_slice(&field.text);
    field_out->is_too_long = field.text.size > field.bytes_max;
    bool may_be_bare = reader->format.enclosed.size > 0 && !field.is_enclosed;
    bool is_bare = may_be_bare && slice_equal(field_out->text, SLICE_LITERAL("NULL"));
    /* Both \N and an unquoted NULL mean NULL (LOAD-READER-2). */
    field_out->is_null = (field.is_escaped_null && field.text.size == 1) || is_bare;
    return reader->status;
}
