/* stub.h: overflow storage for rows that are too long for one log record.
 *
 * Such a row is stored as a stub and a set of parts. The stub is the row with each long value
 * truncated ("cut"). The parts hold the complete bytes of those values, in chunks of about 1 MiB.
 *
 *   stub      | row flagged ROW_STUB | cut | cut .. | tag: u64 | part size: u32 | cut count: u16 |
 *   cut       | column: u16 | size of the complete value: u32 |
 *   part      | ROW_PART: u16 | bytes of the value |
 *   part key  | the row's primary key | tag: u64 | column: u16 | part number: u16 |
 *
 *   (STUB-1) A stub can be read as a row and has the same index keys as the complete row. A
 *       truncated value is still as long as the longest index prefix, and key lists (key_list.h)
 *       are never truncated. So no index needs to know about stubs, even if it is created later.
 *   (STUB-2) A part's key never equals a row's key, because no row key is a prefix of another
 *       (key.h).
 *   (STUB-3) Parts are immutable. New values get a new tag, so a part that is found by its key
 *       always belongs to the stub that the reader has.
 *
 * README.md in this folder describes the design.
 */
#ifndef ROW_FORMAT_STUB_H
#define ROW_FORMAT_STUB_H

#include "row/program/program.h"

/* The bytes that a stub keeps of a long value: the longest index prefix at 4 bytes per character
 * (STUB-1). */
#define STUB_KEPT_BYTES (4 * INDEX_KEY_BYTES_MAX)
/* The most parts of one row. A shard deletes all of them in a single step. */
#define STUB_PARTS_MAX        8192
#define STUB_KEY_SUFFIX_BYTES 12
/* A longer row is stored as a stub. The margin below 32 MiB leaves space in a log record for the
 * key and the record header. */
#define STUB_ROW_BYTES_MAX ((size_t)(32 * MIB - 16 * KIB))
/* With its headers, a part then fills whole memory pages. */
#define STUB_PART_BYTES ((uint32_t)(MIB - 64))

static inline bool row_has_mark(struct slice row, uint32_t mark) {
    return row.size >= ROW_HEADER_BYTES && (load_le16(row.data) & mark) != 0;
}
static inline bool row_is_stub(struct slice row) { return row_has_mark(row, ROW_STUB); }
static inline bool row_is_part(struct slice row) { return row_has_mark(row, ROW_PART); }

struct stub {
    struct slice row; /* the truncated row, without the trailer */
    struct slice cuts;
    uint64_t tag;
    uint32_t part_bytes;
};

/* --- creating stubs --- */

struct stub_options {
    const struct table_definition *table;
    const struct row_layout *layout;
    uint64_t tag;
    uint32_t part_bytes; /* the minimum part size; it grows if the row would have too many parts */
};
/* Builds the stub of a row in `arena`. Returns the row itself if it has no value that can be
 * truncated. */
struct slice stub_of_row(const struct stub_options *options, struct slice row, struct arena *arena);
/* Appends a complete row marked as a stub with no truncated values, or copies an existing stub. A
 * shard returns a row in this form to make the SQL daemon run the pushed-down program on it. The
 * form is never stored. */
void stub_append_uncut(struct slice row, struct buffer *out);
/* Works like row_project, but truncates long values as a stub does. A row and its stub therefore
 * give the same result, which index entries rely on. */
void stub_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                  const struct row_layout *projected, struct buffer *out);
/* Turns an updated row back into a stub that shares the parts of `stub`. The row *row_io must be at
 * the end of `bytes`, and the update must not have changed a truncated value. */
void stub_inherit_parts(struct slice stub, struct buffer *bytes, struct slice *row_io);

/* --- reading: these functions trust the stub, so verify untrusted bytes first --- */

/* Works like row_verify, but accepts a row or a stub. */
MUST_USE enum status stub_verify(const struct row_layout *layout, struct slice bytes);
/* Splits the bytes of a stub into the truncated row and the trailer's fields. */
struct stub stub_open(struct slice bytes);
/* Returns whether a section of the program uses a truncated value, so that running it on the stub
 * could give a wrong result. */
bool stub_lacks_used_value(struct slice stub, const struct program *program,
                           enum program_section section);
/* stub_expand builds a row in which each truncated value that `program` reads has its full size.
 * If `program` is NULL, all values do. The caller then copies the parts into that space
 * (stub_part_place). stub_whole_bytes returns an upper bound on the size of this row. */
size_t stub_whole_bytes(const struct stub *stub, const struct program *program);
struct slice stub_expand(const struct stub *stub, const struct row_layout *layout,
                         const struct program *program, struct arena *arena);

/* --- parts --- */

struct stub_part {
    uint32_t cut; /* the 1-based index of the truncated value; 0 before the first part */
    uint16_t column, number;
    uint32_t offset, size; /* the part's byte range within the value */
};
/* Advances *part_io to the stub's next part. Start with a zeroed struct. Returns false after the
 * last part. */
bool stub_next_part(const struct stub *stub, struct stub_part *part_io);
/* Appends the key under which a part is stored. `row_key` is the primary key of the stub's row. */
void stub_part_key(const struct stub *stub, struct slice row_key, const struct stub_part *part,
                   struct buffer *out);
/* Returns the primary key of the row to which a part's key belongs, or an empty slice if the key is
 * too short to be a part's. */
struct slice stub_row_key(struct slice part_key);
/* Returns whether `part_key` names one of the stub's parts and `part` has that part's size. */
bool stub_has_part(const struct stub *stub, struct slice part_key, struct slice part);
/* Returns the bytes that a part covers in a complete row, or in a row from stub_expand. Returns
 * an empty slice if the value is still truncated in that row. */
struct slice stub_part_place(const struct row_layout *layout, struct slice row,
                             const struct stub_part *part);
/* Appends the stored form of a part: the ROW_PART header, then `bytes`. */
void stub_part_encode(struct slice bytes, struct buffer *out);
static inline struct slice stub_part_bytes(struct slice part) {
    return slice_part(part, ROW_HEADER_BYTES, part.size);
}

#endif
