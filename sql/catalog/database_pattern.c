/* database_pattern.c: comparisons between the database patterns of grants.
 *
 * A pattern is written as for LIKE: % matches any text, _ matches one character, and a backslash
 * takes the next character literally. GRANT limits a pattern to the length of an identifier.
 */
#include "sql/catalog/database_pattern.h"

enum element_kind { ELEMENT_LITERAL, ELEMENT_ONE, ELEMENT_ANY };

struct element {
    enum element_kind kind;
    struct slice character;
    size_t next; /* The offset of the following element. */
};

static struct element element_at(struct slice pattern, size_t offset) {
    uint8_t first = pattern.data[offset];
    if (first == '%' || first == '_')
        return (struct element){.kind = first == '%' ? ELEMENT_ANY : ELEMENT_ONE,
                                .next = offset + 1};
    if (first == '\\' && offset + 1 < pattern.size) offset++;
    size_t end = offset + 1;
    /* Skip the continuation bytes of a UTF-8 character. */
    while (end < pattern.size && (pattern.data[end] & 0xC0) == 0x80) end++;
    return (struct element){ELEMENT_LITERAL, slice_part(pattern, offset, end - offset), end};
}

static bool element_covers(const struct element *held, const struct element *wanted) {
    if (held->kind == ELEMENT_ONE) return wanted->kind != ELEMENT_ANY;
    return wanted->kind == ELEMENT_LITERAL && slice_equal(held->character, wanted->character);
}

/* This is glob matching that backtracks to the last %, with the elements of `wanted` as the text.
 */
bool database_pattern_covers(struct slice held, struct slice wanted) {
    size_t held_at = 0, wanted_at = 0, held_retry = 0, wanted_retry = 0;
    while (wanted_at < wanted.size) {
        const struct element text = element_at(wanted, wanted_at);
        if (held_at < held.size) {
            const struct element element = element_at(held, held_at);
            held_at = element.next;
            if (element.kind == ELEMENT_ANY) {
                held_retry = held_at;
                wanted_retry = wanted_at;
                continue;
            }
            wanted_at = text.next;
            if (element_covers(&element, &text)) continue;
        }
        if (held_retry == 0) return false;
        held_at = held_retry;
        wanted_at = wanted_retry = element_at(wanted, wanted_retry).next;
    }
    while (held_at < held.size && held.data[held_at] == '%') held_at++;
    return held_at == held.size;
}

/* A name without wildcards ranks highest. Among other patterns, the one whose first wildcard comes
 * later ranks higher, and at the same position _ ranks above %. */
size_t database_pattern_rank(struct slice pattern) {
    size_t literal_count = 0;
    for (size_t offset = 0; offset < pattern.size; literal_count++) {
        const struct element element = element_at(pattern, offset);
        if (element.kind != ELEMENT_LITERAL)
            return 2 * literal_count + (element.kind == ELEMENT_ONE);
        offset = element.next;
    }
    return SIZE_MAX;
}
