/* redact.c: the second line of defence of `tessera diagnose`.
 *
 * The first is that the command reads no file with rows or statements, and copies no secret. But a
 * daemon's log repeats some SQL errors, which can quote rows, and the answers of other servers.
 * These rules apply to every line, and rather remove too much:
 *
 *   (REDACT-1) A line ends at its first single quote, because SQL errors quote values in that way.
 *       They do not escape quotes within a value, so its end cannot be found. Only an error number
 *       at the end of the line stays.
 *   (REDACT-2) The message of a scheduled event goes in the same way, because SIGNAL can put any
 *       value there without quotes. That of a replication channel follows its quoted name.
 *   (REDACT-3) The host's own secrets, the user and password of a URL, and long hexadecimal numbers
 *       such as join tokens are removed.
 */
#include "tool/status/diagnose/redact.h"

#include <ctype.h>

/* A shorter secret could be an ordinary word, which the gaps in the text would then give away. */
enum { SECRET_BYTES_MIN = 8, HEX_DIGITS_MIN = 48 };

static struct slice slice_from(struct slice text, size_t at) {
    return slice_part(text, at, text.size - at);
}

/* Returns the position of the first `needle` from `at` on, or text.size. */
static size_t find(struct slice text, size_t at, const char *needle) {
    const uint8_t *found =
        at >= text.size ? NULL : memmem(text.data + at, text.size - at, needle, strlen(needle));
    return found == NULL ? text.size : (size_t)(found - text.data);
}

static bool starts_with(struct slice text, struct slice prefix) {
    return text.size >= prefix.size && text.data[0] == prefix.data[0] &&
           memcmp(text.data, prefix.data, prefix.size) == 0;
}

static void redactor_add(struct redactor *redactor, struct slice secret) {
    while (secret.size > 0 && isspace(secret.data[0])) secret = slice_from(secret, 1);
    while (secret.size > 0 && isspace(secret.data[secret.size - 1])) secret.size--;
    if (secret.size >= SECRET_BYTES_MIN && redactor->secret_count < REDACTOR_SECRETS_MAX)
        redactor->secrets[redactor->secret_count++] = arena_copy(redactor->arena, secret);
}

void redactor_learn(struct redactor *redactor, struct slice contents) {
    for (size_t at = 0, end; at < contents.size; at = end + 1) {
        end = find(contents, at, "\n");
        const struct slice line = slice_part(contents, at, end - at);
        const size_t sign = find(line, 0, "=");
        redactor_add(redactor, line);
        if (sign < line.size) redactor_add(redactor, slice_from(line, sign + 1));
    }
}

/* ---- REDACT-1 and REDACT-2 ---- */

/* Returns whether the quote is the apostrophe of "the host's" or "the shards' logs". */
static bool is_possessive(struct slice line, size_t at) {
    if (at == 0 || !isalnum(line.data[at - 1]) || at + 1 == line.size) return false;
    if (line.data[at + 1] == ' ') return line.data[at - 1] == 's';
    return line.data[at + 1] == 's' && (at + 2 == line.size || line.data[at + 2] == ' ');
}

/* Returns where the part of a line starts that may have values, or line.size. */
static size_t message_start(struct slice line) {
    size_t quote = find(line, 0, "'");
    while (quote < line.size && is_possessive(line, quote)) quote = find(line, quote + 1, "'");
    /* The line is "Event Scheduler: [definer][event] message". */
    const size_t names_end = find(line, find(line, 0, "Event Scheduler: ["), "] ");
    return names_end < line.size ? MIN(quote, names_end + 2) : quote;
}

/* Returns the end of a message if that is like " (error 1062)", or else nothing. */
static struct slice error_suffix(struct slice message) {
    const struct slice head = SLICE_LITERAL(" (error ");
    if (message.size == 0 || message.data[message.size - 1] != ')') return SLICE_EMPTY;
    size_t at = message.size - 1;
    while (at > 0 && message.size - at <= 5 && isdigit(message.data[at - 1])) at--;
    const struct slice suffix = slice_from(message, at - MIN(at, head.size));
    return starts_with(suffix, head) ? suffix : SLICE_EMPTY;
}

/* ---- REDACT-3. Each function returns the size of what must go at `at`, or 0. ---- */

static size_t user_info_size(struct slice line, size_t at) {
    if (at < 3 || memcmp(line.data + at - 3, "://", 3) != 0) return 0;
    size_t size = 0;
    for (size_t i = at; i < line.size && !isspace(line.data[i]); i++)
        if (line.data[i] == '@') size = i - at;
    return size;
}

static size_t hex_size(struct slice line, size_t at) {
    if (at > 0 && isxdigit(line.data[at - 1])) return 0;
    size_t end = at;
    while (end < line.size && isxdigit(line.data[end])) end++;
    return end - at >= HEX_DIGITS_MIN ? end - at : 0;
}

static size_t removed_size(const struct redactor *redactor, struct slice line, size_t at) {
    size_t size = MAX(user_info_size(line, at), hex_size(line, at));
    for (uint32_t i = 0; i < redactor->secret_count; i++)
        if (starts_with(slice_from(line, at), redactor->secrets[i]))
            size = MAX(size, redactor->secrets[i].size);
    return size;
}

static void redact_line(const struct redactor *redactor, struct slice line, struct buffer *out) {
    const struct slice head = slice_part(line, 0, message_start(line));
    for (size_t at = 0; at < head.size;) {
        const size_t size = removed_size(redactor, head, at);
        if (size > 0)
            buffer_append(out, SLICE_LITERAL(REDACTED));
        else
            buffer_append_byte(out, head.data[at]);
        at += MAX(size, (size_t)1);
    }
    if (head.size == line.size) return;
    buffer_append(out, SLICE_LITERAL(REDACTED));
    buffer_append(out, error_suffix(slice_from(line, head.size)));
}

void redact_lines(const struct redactor *redactor, struct slice text, struct buffer *out) {
    for (size_t at = 0, end; at < text.size; at = end + 1) {
        end = find(text, at, "\n");
        redact_line(redactor, slice_part(text, at, end - at), out);
        buffer_append_byte(out, '\n');
    }
}

void redact_json(const struct redactor *redactor, struct slice text, struct buffer *out) {
    for (size_t at = 0; at < text.size; at++) {
        buffer_append_byte(out, text.data[at]);
        if (text.data[at] != '"') continue;
        size_t end = at + 1;
        while (end < text.size && text.data[end] != '"') end += text.data[end] == '\\' ? 2 : 1;
        end = MIN(end, text.size);
        redact_line(redactor, slice_part(text, at + 1, end - at - 1), out);
        buffer_append_byte(out, '"');
        at = end;
    }
}
