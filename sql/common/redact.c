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
                   {"master_password", ""}};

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
        if (!has_at(text, offset, introducers[i].first)) continue;
        size_t first_end = offset + strlen(introducers[i].first);
        size_t second = skip_space(text, first_end);
        if (introducers[i].second[0] == 0 || is_comment_mark(text, second)) return first_end;
        if (second > first_end && has_at(text, second, introducers[i].second))
            return second + strlen(introducers[i].second);
    }
    return 0;
}

/* Returns whether START REPLICA or a relative stands at `offset`. Its password follows the plain
 * word PASSWORD, which elsewhere is a common name of a column. */
static bool starts_replica(struct slice text, size_t offset) {
    if (!has_at(text, offset, "start")) return false;
    size_t second = skip_space(text, offset + strlen("start"));
    return has_at(text, second, "replica") || has_at(text, second, "slave") ||
           has_at(text, second, "group_replication") || is_comment_mark(text, second);
}

struct slice redact_passwords(struct slice text, struct arena *arena) {
    bool is_of_replica = false;
    for (size_t offset = 0; offset < text.size; offset++) {
        uint8_t letter = text.data[offset] | 0x20;
        size_t end =
            letter == 'i' || letter == 's' || letter == 'm' ? introducer_end(text, offset) : 0;
        is_of_replica = is_of_replica || (letter == 's' && starts_replica(text, offset));
        if (is_of_replica && has_at(text, offset, "password")) end = offset + strlen("password");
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
