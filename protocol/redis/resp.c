/* resp.c: decodes Redis commands and encodes their replies.
 *
 *     array:   *2 CRLF $3 CRLF GET CRLF $1 CRLF k CRLF      which client libraries send
 *     inline:  GET k LF                                     which people type
 *
 * The specification is "Redis serialization protocol" at redis.io. The texts of the errors are
 * those of Redis 7.0, because clients and their tests match them.
 *
 *   (RESP-1) Memory grows with the bytes that have arrived, and never with a size that a header
 *       claims. The words of an array point into the input buffer, which stays pinned meanwhile.
 *   (RESP-2) The decoder resumes an incomplete array where it has stopped, so a command that
 *       arrives in many pieces takes linear time.
 *   (RESP-3) Many clients send a whole pipeline before they read any reply. While replies cannot be
 *       sent, the decoder therefore accepts much more input, or both sides would wait for ever.
 *   (RESP-4) Input counts against the memory limits of its connection. Beyond them, the decoder
 *       reads little ahead, and a long command is an error.
 */
#include "protocol/redis/resp.h"

#include <ctype.h>
#include <stdio.h>

#include "base/codec/hex.h"
#include "base/grow.h"
#include "base/limits.h"
#include "base/meter.h"
#include "base/text.h"
#include "protocol/buffer/buffer.h"

#define BATCH_COMMANDS_MAX 1024
#define WORDS_MAX          (1024 * 1024)
#define LINE_BYTES_MAX     (64 * KIB)
#define READ_AHEAD_BYTES   (256 * KIB)
/* A batch ends after this much input, so that a stalled pipeline is not decoded in one turn. */
#define BATCH_BYTES_MAX (2 * READ_AHEAD_BYTES)
/* This much input, or this much memory for the words of a command, is allowed at any limit. */
#define SHORT_BYTES (16 * KIB)
/* A stalled pipeline may hold this many commands of the largest size (RESP-3). */
#define STALLED_COMMANDS_MAX 4

#define PRELOGIN_WORDS_MAX       10
#define PRELOGIN_WORD_BYTES_MAX  (16 * KIB)
#define PRELOGIN_INPUT_BYTES_MAX (20 * KIB)
static_assert(2 * PRELOGIN_INPUT_BYTES_MAX < PRELOGIN_BYTES_MAX, "the buffer has spare room");

#define EMPTY_WORD_BYTES 6 /* $0 CRLF CRLF */
#define HEADER_BYTES_MAX (TEXT_I64_BYTES_MAX + 8)

/* The progress in an array. The offset counts from its first byte. */
struct array_cursor {
    size_t offset;
    uint32_t word_count, done_count;
};

struct resp {
    struct input input;
    struct output output;
    struct arena batch_arena;
    uint64_t word_bytes_max; /* It is 0 before the login. */
    /* The array at the start of the input, if its header has arrived but not all its words. */
    struct array_cursor incomplete;
    size_t string_at; /* The bytes of a long string that resp_write has encoded so far. */
    uint8_t version;
    bool is_starved; /* The last resp_next has found no complete command. */
    /* The last resp_write has left items, so its caller waits for the client to read. The size of
     * the output does not show that, because TLS or a partial send may have taken most of it. */
    bool is_stalled;
    char error[48]; /* Why the input is malformed, or empty. */
};

struct resp *resp_open(struct chunk_source *source) {
    struct resp *resp = source->take(source, sizeof *resp);
    *resp = (struct resp){.version = 2};
    input_open(&resp->input, source);
    output_open(&resp->output, source);
    arena_open(&resp->batch_arena, source, 0);
    return resp;
}

void resp_close(struct resp *resp) {
    struct chunk_source *source = resp->input.source;
    arena_close(&resp->batch_arena);
    output_close(&resp->output);
    input_close(&resp->input);
    source->give(source, resp, sizeof *resp);
}

void resp_set_word_bytes_max(struct resp *resp, uint64_t bytes_max) {
    resp->word_bytes_max = bytes_max;
}

static bool is_logged_in(const struct resp *resp) { return resp->word_bytes_max != 0; }

/* A command may hold a value of the largest size beside its other words. */
static uint64_t command_bytes_max(const struct resp *resp) {
    return is_logged_in(resp) ? resp->word_bytes_max + LINE_BYTES_MAX : PRELOGIN_INPUT_BYTES_MAX;
}

void resp_receive(struct resp *resp, struct slice bytes) {
    if (bytes.size == 0 || resp->error[0] != '\0') return;
    memcpy(input_room(&resp->input, bytes.size), bytes.data, bytes.size);
    input_added(&resp->input, bytes.size);
}

static bool may_hold(const struct resp *resp, size_t size) { /* RESP-4 */
    return size <= SHORT_BYTES || meter_has_room(resp->input.source, 0);
}

bool resp_wants_bytes(const struct resp *resp) {
    size_t size = input_size(&resp->input);
    if (!is_logged_in(resp)) return size <= PRELOGIN_INPUT_BYTES_MAX;
    /* A starved decoder must see more bytes, either to finish its command or to refuse it. */
    if (!resp->is_starved && !may_hold(resp, size)) return false;
    if (size < READ_AHEAD_BYTES) return true;
    if (resp->is_stalled) return size < STALLED_COMMANDS_MAX * command_bytes_max(resp); /* RESP-3 */
    return resp->is_starved && size <= command_bytes_max(resp);
}

/* ---- arrays ----
 *
 * The decoding functions return OK, END if more bytes are needed, or INVALID with resp->error. */

static enum status refuse(struct resp *resp, const char *reason) {
    snprintf(resp->error, sizeof resp->error, "%s", reason);
    return STATUS_INVALID;
}

/* Reads the number on the header line at *offset_io, and advances past that line. Returns TOO_LARGE
 * for an endless line, and CORRUPT if the line has no number. */
static inline enum status take_header(struct slice bytes, size_t *offset_io, int64_t *number_out) {
    const uint8_t *start = bytes.data + *offset_io + 1, *end = bytes.data + bytes.size;
    const uint8_t *at = start;
    int64_t number = 0;
    for (; at < end && at - start < 9 && *at >= '0' && *at <= '9'; at++)
        number = number * 10 + (*at - '0');
    bool is_short_number =
        at < end && *at == '\r' && at > start && (*start != '0' || at == start + 1);
    if (!is_short_number) at = memchr(start, '\r', (size_t)(end - start));
    if (at == NULL) return (size_t)(end - start) > LINE_BYTES_MAX ? STATUS_TOO_LARGE : STATUS_END;
    if (at + 1 == end) return STATUS_END;
    if (!is_short_number && !redis_parse_integer(slice_of(start, (size_t)(at - start)), &number))
        return STATUS_CORRUPT;
    *offset_io = (size_t)(at + 2 - bytes.data);
    *number_out = number;
    return STATUS_OK;
}

static enum status take_array_header(struct resp *resp, struct slice bytes,
                                     struct array_cursor *cursor_out) {
    size_t offset = 0;
    int64_t count = 0;
    enum status status = take_header(bytes, &offset, &count);
    if (status == STATUS_END) return status;
    if (status == STATUS_TOO_LARGE) return refuse(resp, "too big mbulk count string");
    if (status != STATUS_OK || count > WORDS_MAX) return refuse(resp, "invalid multibulk length");
    if (!is_logged_in(resp) && count > PRELOGIN_WORDS_MAX)
        return refuse(resp, "unauthenticated multibulk length");
    *cursor_out = (struct array_cursor){.offset = offset, .word_count = (uint32_t)MAX(count, 0)};
    return STATUS_OK;
}

static inline enum status take_word(struct resp *resp, struct slice bytes, size_t *offset_io,
                                    struct slice *word_out) {
    size_t offset = *offset_io;
    if (offset == bytes.size) return STATUS_END;
    int64_t size = 0;
    enum status status = take_header(bytes, &offset, &size);
    if (status == STATUS_END) return status;
    if (status == STATUS_TOO_LARGE) return refuse(resp, "too big bulk count string");
    uint8_t mark = bytes.data[*offset_io];
    if (mark != '$') {
        snprintf(resp->error, sizeof resp->error, "expected '$', got '%c'", mark == 0 ? ' ' : mark);
        return STATUS_INVALID;
    }
    if (status != STATUS_OK || size < 0) return refuse(resp, "invalid bulk length");
    if (!is_logged_in(resp) && (uint64_t)size > PRELOGIN_WORD_BYTES_MAX)
        return refuse(resp, "unauthenticated bulk length");
    if (is_logged_in(resp) && (uint64_t)size > resp->word_bytes_max)
        return refuse(resp, "invalid bulk length");
    if (bytes.size - offset < (size_t)size + 2) return STATUS_END;
    *word_out = slice_of(bytes.data + offset, (size_t)size);
    *offset_io = offset + (size_t)size + 2;
    return STATUS_OK;
}

/* Advances the cursor over the words that have arrived, and stores them unless `words` is NULL. */
static enum status take_words(struct resp *resp, struct slice bytes, struct array_cursor *cursor,
                              struct slice *words) {
    for (; cursor->done_count < cursor->word_count; cursor->done_count++) {
        struct slice word;
        enum status status = take_word(resp, bytes, &cursor->offset, &word);
        if (status != STATUS_OK) return status;
        if (words != NULL) words[cursor->done_count] = word;
    }
    return STATUS_OK;
}

static enum status take_array(struct resp *resp, struct slice bytes,
                              struct redis_command *command_out, size_t *size_out) {
    struct array_cursor cursor;
    if (resp->incomplete.word_count > 0) { /* RESP-2 */
        enum status status = take_words(resp, bytes, &resp->incomplete, NULL);
        if (status != STATUS_OK) return status;
        resp->incomplete = (struct array_cursor){0};
    }
    enum status status = take_array_header(resp, bytes, &cursor);
    if (status != STATUS_OK) return status;
    struct slice *words = NULL;
    if (cursor.word_count <= bytes.size / EMPTY_WORD_BYTES) /* RESP-1 */
        words = arena_alloc(&resp->batch_arena, cursor.word_count * sizeof *words);
    status = take_words(resp, bytes, &cursor, words);
    if (status == STATUS_END) resp->incomplete = cursor;
    *command_out = (struct redis_command){words, cursor.word_count};
    *size_out = cursor.offset;
    return status;
}

/* ---- inline commands ---- */

/* Reads what follows a backslash between double quotes. */
static uint8_t take_escape(struct reader *line) {
    uint8_t byte = reader_u8(line);
    if (byte == 'x' && reader_left(line) >= 2 && hex_decode(slice_of(line->at, 2), 1, &byte)) {
        (void)reader_take(line, 2);
        return byte;
    }
    switch (byte) {
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'b': return '\b';
    case 'a': return '\a';
    }
    return byte;
}

/* Copies the text up to the closing quote. Returns false unless that quote ends the word. */
static bool take_quoted(struct reader *line, uint8_t quote, struct writer *word) {
    while (reader_left(line) > 0) {
        uint8_t byte = reader_u8(line);
        if (byte == quote) return reader_left(line) == 0 || isspace(*line->at);
        if (byte == '\\' && reader_left(line) > 0 && (quote == '"' || *line->at == '\''))
            byte = take_escape(line);
        writer_u8(word, byte);
    }
    return false;
}

static bool take_inline_word(struct reader *line, struct writer *word) {
    while (reader_left(line) > 0 && !isspace(*line->at)) {
        uint8_t byte = reader_u8(line);
        if (byte == '"' || byte == '\'') return take_quoted(line, byte, word);
        writer_u8(word, byte);
    }
    return true;
}

static enum status take_inline(struct resp *resp, struct slice bytes,
                               struct redis_command *command_out, size_t *size_out) {
    const uint8_t *end = memchr(bytes.data, '\n', MIN(bytes.size, LINE_BYTES_MAX + 1));
    if (end == NULL)
        return bytes.size > LINE_BYTES_MAX ? refuse(resp, "too big inline request") : STATUS_END;
    size_t size = (size_t)(end - bytes.data);
    struct reader line = reader_of(slice_of(bytes.data, size));
    struct writer text = writer_of(arena_alloc(&resp->batch_arena, size), size);
    struct slice *words = NULL;
    uint32_t count = 0, capacity = 0;
    for (;;) {
        while (reader_left(&line) > 0 && isspace(*line.at)) line.at++;
        if (reader_left(&line) == 0) break;
        if (!is_logged_in(resp) && count == PRELOGIN_WORDS_MAX)
            return refuse(resp, "unauthenticated multibulk length");
        const uint8_t *start = text.at;
        if (!take_inline_word(&line, &text)) return refuse(resp, "unbalanced quotes in request");
        words = array_grow(&resp->batch_arena, words, count, &capacity, sizeof *words);
        words[count++] = slice_of(start, (size_t)(text.at - start));
    }
    *command_out = (struct redis_command){words, count};
    *size_out = size + 1;
    return STATUS_OK;
}

/* ---- batches ---- */

/* Consumes one command. It has no words if it was an empty line or an empty array. */
static enum status take_command(struct resp *resp, struct redis_command *command_out) {
    struct input *input = &resp->input;
    if (input_size(input) == 0) return STATUS_END;
    struct slice bytes = slice_of(input->data + input->start, input_size(input));
    size_t size = 0;
    enum status status = bytes.data[0] == '*' ? take_array(resp, bytes, command_out, &size)
                                              : take_inline(resp, bytes, command_out, &size);
    if (status == STATUS_INVALID) return status;
    if (status != STATUS_OK) size = bytes.size;
    if (size > command_bytes_max(resp))
        return refuse(resp, is_logged_in(resp) ? "command is larger than max_allowed_packet"
                                               : "unauthenticated command is too large");
    const size_t word_count = status == STATUS_OK ? command_out->word_count : 0;
    if (!may_hold(resp, size + word_count * sizeof(struct slice)))
        return refuse(resp, "command exceeds a memory limit of the account");
    if (status == STATUS_OK) input->start += size;
    return status;
}

static void write_protocol_error(struct resp *resp) {
    char text[sizeof resp->error + 32];
    snprintf(text, sizeof text, "ERR Protocol error: %s", resp->error);
    const struct redis_item item = {.kind = REDIS_ERROR, .text = slice_of_text(text)};
    resp_write_last(resp, &item);
}

enum resp_next resp_next(struct resp *resp, struct resp_batch *batch_out) {
    struct redis_command *commands = NULL;
    uint32_t count = 0, capacity = 0;
    uint32_t count_max = is_logged_in(resp) ? BATCH_COMMANDS_MAX : 1;
    input_release(&resp->input);
    arena_reset(&resp->batch_arena);
    const size_t start = resp->input.start;
    bool is_full = false;
    while (!is_full && resp->error[0] == '\0') {
        struct redis_command command = {0};
        struct arena_mark mark = arena_mark(&resp->batch_arena);
        enum status status = take_command(resp, &command);
        if (status == STATUS_OK && command.word_count > 0) {
            commands = array_grow(&resp->batch_arena, commands, count, &capacity, sizeof *commands);
            commands[count++] = command;
        } else {
            arena_release(&resp->batch_arena, &mark);
        }
        if (status != STATUS_OK) break;
        is_full = count == count_max || resp->input.start - start >= BATCH_BYTES_MAX ||
                  arena_over_budget(&resp->batch_arena);
    }
    *batch_out = (struct resp_batch){commands, count, resp->input.start - start};
    resp->is_starved = count == 0 && !is_full;
    if (!resp->is_starved) {
        input_pin(&resp->input);
        return RESP_COMMANDS;
    }
    if (resp->error[0] == '\0') return RESP_NOTHING;
    write_protocol_error(resp);
    return RESP_CLOSE;
}

/* ---- replies ---- */

static inline uint8_t *put_line_end(uint8_t *at) {
    memcpy(at, "\r\n", 2);
    return at + 2;
}

static inline uint8_t *put_header(uint8_t *at, uint8_t mark, int64_t number) {
    *at++ = mark;
    if (number >= 0 && number < 100) {
        if (number >= 10) *at++ = (uint8_t)('0' + number / 10);
        *at++ = (uint8_t)('0' + number % 10);
    } else {
        at += text_format_i64((char *)at, number);
    }
    return put_line_end(at);
}

static void write_header(struct resp *resp, uint8_t mark, int64_t number) {
    output_wrote(&resp->output,
                 put_header(output_room(&resp->output, HEADER_BYTES_MAX), mark, number));
}

/* A line break in the text would end the reply early, so it becomes a space. */
static void write_line(struct resp *resp, uint8_t mark, struct slice text) {
    uint8_t *at = output_room(&resp->output, text.size + 3);
    *at++ = mark;
    for (size_t i = 0; i < text.size; i++)
        *at++ = text.data[i] == '\r' || text.data[i] == '\n' ? ' ' : text.data[i];
    output_wrote(&resp->output, put_line_end(at));
}

static void write_null(struct resp *resp, uint8_t old_mark) {
    if (resp->version == 3)
        write_line(resp, '_', SLICE_EMPTY);
    else
        write_header(resp, old_mark, -1);
}

/* Writes the next piece of a string, and returns whether it was the last. */
static inline bool write_string(struct resp *resp, const struct redis_item *item) {
    size_t size = MIN(item->text.size - resp->string_at, 2 * RESP_FLUSH_BYTES);
    uint8_t *at = output_room(&resp->output, size + 2 * HEADER_BYTES_MAX);
    if (resp->string_at == 0 && item->kind == REDIS_VERBATIM && resp->version == 3) {
        at = put_header(at, '=', (int64_t)item->text.size + 4);
        memcpy(at, "txt:", 4);
        at += 4;
    } else if (resp->string_at == 0) {
        at = put_header(at, '$', (int64_t)item->text.size);
    }
    if (size > 0) memcpy(at, item->text.data + resp->string_at, size);
    bool is_last = resp->string_at + size == item->text.size;
    resp->string_at = is_last ? 0 : resp->string_at + size;
    output_wrote(&resp->output, is_last ? put_line_end(at + size) : at + size);
    return is_last;
}

/* Returns false if only a piece of the item was written. */
static inline bool write_item(struct resp *resp, const struct redis_item *item) {
    bool is_new = resp->version == 3;
    switch (item->kind) {
    case REDIS_STRING:
    case REDIS_VERBATIM: return write_string(resp, item);
    case REDIS_STATUS: write_line(resp, '+', item->text); break;
    case REDIS_ERROR: write_line(resp, '-', item->text); break;
    case REDIS_INTEGER: write_header(resp, ':', item->number); break;
    case REDIS_NULL: write_null(resp, '$'); break;
    case REDIS_NULL_ARRAY: write_null(resp, '*'); break;
    case REDIS_ARRAY: write_header(resp, '*', item->number); break;
    case REDIS_SET: write_header(resp, is_new ? '~' : '*', item->number); break;
    case REDIS_MAP: write_header(resp, is_new ? '%' : '*', item->number * (is_new ? 1 : 2)); break;
    case REDIS_BOOLEAN:
        if (is_new)
            write_line(resp, '#', slice_of(item->number != 0 ? "t" : "f", 1));
        else
            write_header(resp, ':', item->number);
        break;
    case REDIS_DOUBLE:
    case REDIS_BIG_NUMBER:
        if (!is_new) return write_string(resp, item);
        write_line(resp, item->kind == REDIS_DOUBLE ? ',' : '(', item->text);
        break;
    case REDIS_VERSION: resp->version = (uint8_t)item->number; break;
    }
    return true;
}

size_t resp_write(struct resp *resp, const struct redis_item *items, size_t count) {
    size_t done = 0;
    while (done < count && resp->output.size - resp->output.sent <= RESP_FLUSH_BYTES)
        done += write_item(resp, &items[done]);
    resp->is_stalled = done < count;
    return done;
}

void resp_write_last(struct resp *resp, const struct redis_item *error) {
    if (resp->string_at == 0) write_line(resp, '-', error->text);
}

struct slice resp_unsent(const struct resp *resp) {
    return output_whole(&resp->output);
}

void resp_sent(struct resp *resp, size_t size) {
    output_sent(&resp->output, size);
    if (resp->is_starved) output_shrink(&resp->output);
}
