/* row/json_tags.h: the type tags of a stored JSON document.
 *
 * MySQL keeps the SQL type of a value that is put into a document. A DATE prints as a string, but
 * it differs from that string in comparisons, casts and JSON_TYPE. Tessera stores a document as its
 * normal text, so it appends one tag for each value whose type cannot be read from the text:
 *
 *   document:  | normal text | tag | tag | ... | size of the text: u32 | 0x01 |
 *   tag:       | offset of the value in the text: u32 | enum json_tag: u8 |
 *
 * Tags are sorted by offset. A document that needs no tag, such as any that was parsed from a text,
 * is its text alone. The two forms cannot be confused, because a normal text escapes all control
 * bytes. Since the text is a prefix in both, a document is sent to a client without being copied.
 */
#ifndef ROW_JSON_TAGS_H
#define ROW_JSON_TAGS_H

#include "base/arena.h"

/* These numbers are stored in rows, so they never change. */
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

/* Splits the bytes of a VALUE_JSON. Bytes with a damaged trailer count as text. */
struct json_parts json_tags_split(struct slice stored);
/* Returns the tag of the value at `offset` and removes it from *tags, together with all earlier
 * ones. A reader calls this with rising offsets. */
enum json_tag json_tags_take(struct slice *tags, size_t offset);

void json_tags_add(struct buffer *tags, size_t offset, enum json_tag tag);
/* Adds the tags of a document whose text is copied to `offset` of a larger one. */
void json_tags_add_all(struct buffer *tags, size_t offset, struct slice more);
/* Appends the tags, if there are any, and the trailer to a complete text. */
void json_tags_seal(struct buffer *text, struct slice tags);
/* Returns the number of bytes that json_tags_seal appends. */
size_t json_tags_sealed_size(struct slice tags);

#endif
