/* json_tags.h: the type tags of a stored JSON document.
 *
 * MySQL keeps the SQL type of a value that is put into a document. A DATE prints as a string, but
 * it differs from that string in comparisons, casts and JSON_TYPE. Tessera stores a document as its
 * normalised text, so it appends one tag for each value whose type cannot be read from the text:
 *
 *   document:  | normal text | tag | tag | ... | size of the text: u32 | 0x01 |
 *   tag:       | offset of the value in the text: u32 | enum json_tag: u8 |
 *
 * Tags are sorted by offset. A document that needs no tag, such as any that was parsed from JSON
 * text, is stored as its text alone. The two forms cannot be confused, because a normalised text
 * escapes all control bytes. The text is a prefix of both forms, so a document is sent to a client
 * without being copied.
 */
#ifndef ROW_JSON_JSON_TAGS_H
#define ROW_JSON_JSON_TAGS_H

#include "base/arena.h"

/* The type tags of JSON values. A tag records a SQL type that the JSON text does not show, such as
 * DATE. These numbers are stored in rows, so they never change. */
enum json_tag {
    JSON_TAG_NONE = 0,
    JSON_TAG_SIGNED = 1,
    JSON_TAG_UNSIGNED = 2,
    JSON_TAG_DECIMAL = 3,
    JSON_TAG_DATE = 4,
    JSON_TAG_TIME = 5,
    JSON_TAG_DATETIME = 6,
    JSON_TAG_TIMESTAMP = 7,
    JSON_TAG_OPAQUE = 8,
};

struct json_parts {
    struct slice text, tags;
};

/* Splits a stored document into its text and its type tags. If the trailer is damaged, all bytes
 * count as text. */
struct json_parts json_tags_split(struct slice stored);
/* Returns the type tag of the value at text offset `offset`, or JSON_TAG_NONE. It removes that tag
 * and all earlier ones from *tags, so calls must use increasing offsets. */
enum json_tag json_tags_take(struct slice *tags, size_t offset);
/* Returns the type tags of the values whose offsets are at least `from` and less than `to`. */
struct slice json_tags_between(struct slice tags, size_t from, size_t to);

void json_tags_add(struct buffer *tags, size_t offset, enum json_tag tag);
/* Appends the type tags of a document whose text is copied to `offset` in a larger document.
 * The sum wraps around, so the negative of an offset moves the tags towards the start. */
void json_tags_add_all(struct buffer *tags, size_t offset, struct slice more);
/* Completes a stored document by appending the type tags and the trailer to its text. It does
 * nothing if there are no tags. */
void json_tags_seal(struct buffer *text, struct slice tags);
/* Returns the number of bytes that json_tags_seal appends. */
size_t json_tags_sealed_size(struct slice tags);

#endif
