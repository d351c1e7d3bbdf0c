/* redact.c: removal of passwords from statement texts that are shown or logged.
 *
 * The text is searched as plain bytes and not parsed. A password may stand in a statement with a
 * syntax error, in the body of a routine, or inside a string that is meant for PREPARE. For the
 * same reason the end of a password cannot be told, so the rest of the text is dropped.
 */
#include "sql/common/redact.h"

static const struct {
    const char *first, *second;
} introducers[] = {{"identified", "by"},
                   {"identified", "with"},
                   {"set", "password"},
                   {"source_password", ""},
                   {"master_password", ""},
                   {"mysql://", ""}, /* The CONNECTION of a FEDERATED table. */
                   {"aes_encrypt", ""},
                   {"aes_decrypt", ""},
                   {"validate_password_strength", ""}};

/* The unquoted word PASSWORD is also a common column name, so its context decides its meaning. */
enum password_word {
    /* Only the former function PASSWORD('text') has a secret. */
    PASSWORD_IS_NAME,
    /* After CREATE or ALTER, so has the option PASSWORD = 'text'. */
    PASSWORD_MAY_BE_OPTION,
    /* In START REPLICA, CREATE SERVER and their relatives, a secret always follows. */
    PASSWORD_IS_OPTION,
};

static bool has_at(struct slice text, size_t offset, const char *word) {
    struct slice wanted = slice_of_text(word);
    return slice_equal_nocase(slice_part(text, offset, wanted.size), wanted);
}

/* Skips white space, including escapes such as \n, because the statement may be inside a string
 * literal. */
static size_t skip_space(struct slice text, size_t offset) {
    while (offset < text.size) {
        if (text.data[offset] == '\\' && offset + 1 < text.size)
            offset += 2;
        else if (text.data[offset] <= ' ')
            offset++;
        else
            break;
    }
    return offset;
}

static bool is_comment_mark(struct slice text, size_t offset) {
    return has_at(text, offset, "/*") || has_at(text, offset, "*/") || has_at(text, offset, "--") ||
           has_at(text, offset, "#");
}

/* If keywords that introduce a password, such as IDENTIFIED BY, stand at `offset`, returns their
 * end, and otherwise 0. An SQL comment after the first keyword may hide the second keyword, so the
 * first followed by a comment also counts as a match. */
static size_t introducer_end(struct slice text, size_t offset) {
    for (size_t i = 0; i < ARRAY_COUNT(introducers); i++) {
        if ((text.data[offset] | 0x20) != introducers[i].first[0] ||
            !has_at(text, offset, introducers[i].first))
            continue;
        size_t first_end = offset + strlen(introducers[i].first);
        size_t second = skip_space(text, first_end);
        if (introducers[i].second[0] == 0 || is_comment_mark(text, second)) return first_end;
        if (second > first_end && has_at(text, second, introducers[i].second))
            return second + strlen(introducers[i].second);
    }
    return 0;
}

/* Returns what the word PASSWORD means in a statement that begins at `offset`. */
static enum password_word password_word_after(struct slice text, size_t offset) {
    if (has_at(text, offset, "start")) {
        const size_t second = skip_space(text, offset + strlen("start"));
        const bool is_replica = has_at(text, second, "replica") || has_at(text, second, "slave") ||
                                has_at(text, second, "group_replication") ||
                                is_comment_mark(text, second);
        return is_replica ? PASSWORD_IS_OPTION : PASSWORD_IS_NAME;
    }
    const size_t end = has_at(text, offset, "create")  ? offset + strlen("create")
                       : has_at(text, offset, "alter") ? offset + strlen("alter")
                                                       : offset;
    const size_t second = skip_space(text, end);
    if (end == offset || (second == end && !is_comment_mark(text, end))) return PASSWORD_IS_NAME;
    return has_at(text, second, "server") ? PASSWORD_IS_OPTION : PASSWORD_MAY_BE_OPTION;
}

/* Skips the bytes that may stand between a keyword and the quote of its string. */
static size_t skip_to_quote(struct slice text, size_t offset, uint8_t separator) {
    for (; offset < text.size; offset++) {
        const uint8_t byte = text.data[offset];
        if (byte > ' ' && byte != separator && byte != '\\') break;
    }
    return offset;
}

static bool may_begin_string(struct slice text, size_t offset) {
    return has_at(text, offset, "'") || has_at(text, offset, "\"") || is_comment_mark(text, offset);
}

/* Returns whether a secret follows the word PASSWORD that ends at `end`. A quote directly after the
 * word is taken to close a string, as in COMMENT 'the password'. */
static bool secret_follows(struct slice text, size_t end, enum password_word meaning) {
    /* A text that has been redacted is recognized again. */
    if (meaning == PASSWORD_IS_OPTION || has_at(text, end, " <secret>")) return true;
    const size_t next = skip_space(text, end), value = skip_to_quote(text, end, '=');
    if (has_at(text, next, "(")) return may_begin_string(text, skip_to_quote(text, next, '('));
    return meaning == PASSWORD_MAY_BE_OPTION &&
           (value > end ? may_begin_string(text, value) : is_comment_mark(text, end));
}

struct slice redact_passwords(struct slice text, struct arena *arena) {
    enum password_word meaning = PASSWORD_IS_NAME;
    for (size_t offset = 0; offset < text.size; offset++) {
        const uint8_t letter = text.data[offset] | 0x20;
        const bool may_introduce =
            letter == 'i' || letter == 's' || letter == 'm' || letter == 'a' || letter == 'v';
        size_t end = may_introduce ? introducer_end(text, offset) : 0;
        if (letter == 's' || letter == 'c' || letter == 'a') {
            const enum password_word found = password_word_after(text, offset);
            meaning = MAX(meaning, found);
        }
        if (letter == 'p' && has_at(text, offset, "password") &&
            secret_follows(text, offset + strlen("password"), meaning))
            end = offset + strlen("password");
        if (end == 0) continue;
        struct buffer shown = buffer_of(arena);
        buffer_append(&shown, slice_part(text, 0, end));
        buffer_append(&shown, SLICE_LITERAL(" <secret>"));
        return buffer_slice(&shown);
    }
    return text;
}

struct slice redact_strings(struct slice text, struct arena *arena) {
    for (size_t offset = 0; offset < text.size; offset++) {
        if (text.data[offset] != '\'' && text.data[offset] != '"') continue;
        struct buffer shown = buffer_of(arena);
        buffer_append(&shown, slice_part(text, 0, offset));
        buffer_append(&shown, SLICE_LITERAL("<secret>"));
        return buffer_slice(&shown);
    }
    return text;
}
