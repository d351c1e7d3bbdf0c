/* reply.c: the decoder of replies to COM_QUERY, COM_STMT_PREPARE and COM_STMT_EXECUTE.
 *
 *     FIRST --> COLUMNS --> ROWS --> FIRST        a result set
 *     FIRST --> PREPARED --> FIRST                the definitions that follow a statement's id
 *
 * The connection always has CAPABILITY_DEPRECATE_EOF, so no packet follows the definitions, and it
 * never allows several results for one command. The columns of each result are decoded anew,
 * because ALTER TABLE can change their types while a statement stays prepared.
 */
#include "client/codec.h"
#include "protocol/mysql/lenenc.h"
#include "protocol/mysql/protocol.h"

#define BINARY_CHARSET 63
/* A text row can begin with MARK_END too, but it is then at least this long. */
#define END_BYTES_LIMIT ((size_t)0xffffff)

enum state { FIRST, PREPARED, COLUMNS, ROWS };

static enum reply_event on_ok(struct reply_decoder *reply, struct reader *reader) {
    (void)reader_u8(reader);
    reply->affected_rows = reader_lenenc(reader);
    reply->insert_id = reader_lenenc(reader);
    bool has_more = (reader_u16(reader) & SERVER_MORE_RESULTS) != 0;
    return has_more ? REPLY_MALFORMED : REPLY_DONE;
}

static enum reply_event on_prepared(struct reply_decoder *reply, struct reader *reader) {
    if (reader_u8(reader) != MARK_OK) return REPLY_MALFORMED;
    reply->statement_id = reader_u32(reader);
    reply->definitions_left = reader_u16(reader);
    reply->parameter_count = reader_u16(reader);
    reply->definitions_left += reply->parameter_count;
    reply->state = PREPARED;
    return reply->definitions_left == 0 ? REPLY_DONE : REPLY_CONTINUES;
}

static enum reply_event on_column_count(struct reply_decoder *reply, struct reader *reader) {
    uint64_t count = reader_lenenc(reader);
    if (count == 0 || count > UINT16_MAX) return REPLY_MALFORMED;
    reply->column_count = reply->definitions_left = count;
    reply->state = COLUMNS;
    vector_clear(&reply->formats);
    bool has_room = vector_reserve(&reply->formats, count * sizeof(struct column_format)) &&
                    vector_reserve(&reply->row, count * sizeof(struct tessera_value));
    return has_room ? REPLY_CONTINUES : REPLY_NO_MEMORY;
}

static enum reply_event on_column(struct reply_decoder *reply, struct reader *reader) {
    enum { NAME_COUNT = 6 }; /* The catalog, the database, and two each for table and column. */
    for (int i = 0; i < NAME_COUNT; i++) (void)reader_lenenc_slice(reader);
    (void)reader_lenenc(reader);
    struct column_format format = {.is_binary = reader_u16(reader) == BINARY_CHARSET};
    (void)reader_u32(reader);
    format.type = reader_u8(reader);
    format.is_unsigned = (reader_u16(reader) & DEFINITION_UNSIGNED) != 0;
    vector_bytes(&reply->formats, &format, sizeof format);
    if (--reply->definitions_left == 0) reply->state = ROWS;
    return REPLY_CONTINUES;
}

static enum reply_event on_binary_row(struct reply_decoder *reply, struct reader *reader) {
    enum { NULL_BITS_UNUSED = 2 };
    const struct column_format *formats = (const void *)reply->formats.data;
    struct tessera_value *row = (void *)reply->row.data;
    if (reader_u8(reader) != MARK_OK) return REPLY_MALFORMED;
    struct slice nulls = reader_take(reader, (reply->column_count + NULL_BITS_UNUSED + 7) / 8);
    for (size_t i = 0; i < reply->column_count && !reader->failed; i++) {
        size_t bit = i + NULL_BITS_UNUSED;
        if ((nulls.data[bit / 8] >> bit % 8 & 1) != 0) {
            row[i] = tessera_null();
        } else {
            tessera_value_decode(reader, formats[i], &row[i]);
        }
    }
    return reader_left(reader) == 0 ? REPLY_ROW : REPLY_MALFORMED;
}

static enum reply_event on_text_row(struct reply_decoder *reply, struct reader *reader) {
    struct tessera_value *row = (void *)reply->row.data;
    for (size_t i = 0; i < reply->column_count; i++) {
        if (reader_left(reader) > 0 && *reader->at == LENENC_NULL) {
            (void)reader_u8(reader);
            row[i] = tessera_null();
        } else {
            struct slice text = reader_lenenc_slice(reader);
            row[i] = tessera_text_of((const char *)text.data, text.size);
        }
    }
    return reader_left(reader) == 0 ? REPLY_ROW : REPLY_MALFORMED;
}

static enum reply_event on_packet(struct reply_decoder *reply, enum reply_format format,
                                  struct reader *reader) {
    if (reader_left(reader) == 0) return REPLY_MALFORMED;
    uint8_t mark = *reader->at;
    if (mark == MARK_ERROR) return REPLY_ERROR;
    switch ((enum state)reply->state) {
    case FIRST:
        reply->column_count = 0;
        if (format == REPLY_TO_PREPARE) return on_prepared(reply, reader);
        return mark == MARK_OK ? on_ok(reply, reader) : on_column_count(reply, reader);
    case PREPARED: return --reply->definitions_left == 0 ? REPLY_DONE : REPLY_CONTINUES;
    case COLUMNS: return on_column(reply, reader);
    case ROWS:
        if (mark == MARK_END && reader_left(reader) < END_BYTES_LIMIT) return on_ok(reply, reader);
        return format == REPLY_TO_QUERY ? on_text_row(reply, reader) : on_binary_row(reply, reader);
    }
    return REPLY_MALFORMED;
}

enum reply_event tessera_reply_decode(struct reply_decoder *reply, enum reply_format format,
                                      struct slice payload) {
    struct reader reader = reader_of(payload);
    enum reply_event event = on_packet(reply, format, &reader);
    if (reader.failed) event = REPLY_MALFORMED;
    if (event != REPLY_CONTINUES && event != REPLY_ROW) tessera_reply_restart(reply);
    return event;
}

void tessera_reply_restart(struct reply_decoder *reply) { reply->state = FIRST; }

void tessera_reply_free(struct reply_decoder *reply) {
    tessera_vector_free(&reply->formats);
    tessera_vector_free(&reply->row);
}
