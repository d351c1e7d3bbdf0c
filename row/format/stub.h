/* stub.h: overflow storage for rows with long values.
 *
 * Such a row is stored as a stub and a set of parts. The stub is the row with each long value
 * truncated ("cut"). The parts hold the complete bytes of those values, in chunks of up to 1 MiB.
 *
 *   stub      | row flagged ROW_STUB | cut | cut .. | tag: u64 | part size: u32 | cut count: u16 |
 *   cut       | slot of the column: u16 | size of the complete value: u32 |
 *   part      | ROW_PART: u16 | bytes of the value |
 *   part key  | the row's primary key | tag: u64 | slot: u16 | part number: u16 |
 *
 * A SQL daemon makes the stub of a row of many megabytes. A shard makes a shorter row's, which
 * is a local stub (local_stub.h). Its cut count has the flag STUB_LOCAL, each cut has a tag of its
 * own, and the parts omit the bytes that the stub has kept.
 *
 *   local cut | slot: u16 | size: u32 | variable: u16 | offset: u16 | tag: u64 |
 *
 *   (STUB-1) A stub can be read as a row and has the same index keys as the complete row. A
 *       truncated value is still as long as the longest index prefix, and key lists (key_list.h)
 *       are never truncated. So no index needs to know about stubs, even if it is created later.
 *       A local stub keeps less, so a new index with a long prefix rebuilds the table.
 *   (STUB-2) A part's key never equals a row's key, because no row key is a prefix of another
 *       (key.h).
 *   (STUB-3) Parts are immutable. New values get a new tag, so a part that is found by its key
 *       always belongs to the stub that the reader has.
 *   (STUB-4) Readers ignore the cut of a dropped column, so a shard may remove that column's parts
 *       and the cut in any order.
 *
 * README.md in this folder describes the design.
 */
#ifndef ROW_FORMAT_STUB_H
#define ROW_FORMAT_STUB_H

#include "row/program/program.h"

/* The bytes of a long value that stay in the stub, which is the truncated form of a long row. They
 * cover the longest index prefix at 4 bytes per character (STUB-1). */
#define STUB_KEPT_BYTES (4 * INDEX_KEY_BYTES_MAX)
/* The most parts (chunks of long values) of one row. The count is limited because a shard deletes
 * all of them at once. */
#define STUB_PARTS_MAX        8192
#define STUB_KEY_SUFFIX_BYTES 12
/* A longer row must be stored as a stub (the row with its long values truncated) plus chunks of
 * those values. The margin below 32 MiB leaves space in a log record for the key and the record
 * header. */
#define STUB_ROW_BYTES_MAX ((size_t)(32 * MIB - 16 * KIB))
/* The largest size of a part of a long value. It is a little below 1 MiB, so that the part
 * and its headers together fill whole memory pages. */
#define STUB_PART_BYTES ((uint32_t)(MIB - 64))
/* A part of this size takes about one quantum at each hop, and fills whole memory pages too. */
#define STUB_SMALL_PART_BYTES ((uint32_t)(128 * KIB - 64))
/* The fixed fields at the end of a stub: the tag, the part size and the cut count. */
#define STUB_TAIL_BYTES         14
#define STUB_LOCAL              0x8000u
#define LOCAL_CUTS_MAX          256 /* InnoDB has room for fewer such columns. */
#define LOCAL_CUT_BYTES         18
#define LOCAL_TRAILER_BYTES_MAX (LOCAL_CUTS_MAX * LOCAL_CUT_BYTES + STUB_TAIL_BYTES)
/* A shard splits and joins a row in one step, so it leaves a longer one to the SQL daemon. */
#define LOCAL_ROW_BYTES_MAX (2 * MIB)

/* A header with both marks is neither a stub nor a part, and so fails every verification. */
static inline bool row_has_mark(struct slice row, uint32_t mark) {
    return row.size >= ROW_HEADER_BYTES && (load_le16(row.data) & (ROW_STUB | ROW_PART)) == mark;
}
static inline bool row_is_stub(struct slice row) { return row_has_mark(row, ROW_STUB); }
static inline bool row_is_part(struct slice row) { return row_has_mark(row, ROW_PART); }
static inline bool row_is_local_stub(struct slice row) {
    return row_is_stub(row) && (load_le16(row.data + row.size - 2) & STUB_LOCAL) != 0;
}
/* Returns whether the row is a stub whose parts a SQL daemon fetches with later requests. */
static inline bool row_needs_fetch(struct slice row) {
    return row_is_stub(row) && !row_is_local_stub(row);
}

struct stub {
    struct slice row; /* the row with its long values truncated, without the stub's trailer */
    struct slice cuts;
    uint64_t tag; /* It is 0 in a local stub. */
    uint32_t part_bytes;
    uint16_t cut_count;
    bool is_local;
};

struct stub_cut {
    uint64_t tag;
    uint32_t size; /* the size of the complete value */
    uint16_t slot;
    /* These two are 0 unless the stub is local. The first is the value's place among the row's
     * variable-width values, which the layout no longer tells after DROP COLUMN. */
    uint16_t variable;
    uint16_t offset; /* the byte of the value at which its first part begins */
};
struct stub_cut stub_cut_at(const struct stub *stub, uint32_t place);

/* --- creating stubs --- */

struct stub_options {
    const struct table_definition *table;
    const struct row_layout *layout;
    uint64_t tag;
    /* The minimum size of the chunks (parts) in which long values are stored. The size grows if the
     * row would have too many parts. */
    uint32_t part_bytes;
    /* For a local stub: LOCAL_WIDE_ROW_BYTES, or less in tests. */
    uint32_t wide_row_bytes;
};
/* Builds the stub of a row, which is the row with its long values truncated, in `arena`. Returns
 * the row itself if it has no value that can be truncated. */
struct slice stub_of_row(const struct stub_options *options, struct slice row, struct arena *arena);
/* Returns whether a column lists the row's keys for an inverted index, and so is never cut. */
bool stub_is_key_list(const struct table_definition *table, uint32_t column);
/* Turns the row in the last row_size bytes of `out` into a stub with these cuts, unless there are
 * none, and returns it. `form` gives the fields of the tail. */
struct slice stub_append_trailer(const struct stub *form, const struct stub_cut *cuts,
                                 uint32_t count, size_t row_size, struct buffer *out);
/* Appends a complete row marked as a stub (the truncated form of a long row) although no value is
 * truncated, or copies an existing stub. A shard returns a row in this form to make the SQL daemon
 * evaluate the pushed-down filter or projection on it instead. The form is never stored. */
void stub_append_uncut(struct slice row, struct buffer *out);
/* Works like row_project, but truncates long values in the same way as a stub, which is the stored
 * form of a long row. A row and its stub therefore give the same result, which index entries rely
 * on. */
void stub_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                  const struct row_layout *projected, struct buffer *out);
/* Finishes an UPDATE that ran on `stub`, the stored form of a long row with its long values
 * truncated. It marks the updated row as a stub that refers to the same stored chunks (parts) of
 * those values. The row *row_io must be at the end of `bytes`, and the update must not have changed
 * a truncated value. */
void stub_inherit_parts(const struct row_layout *layout, struct slice stub, struct buffer *bytes,
                        struct slice *row_io);
/* Encodes a row or a stub again in the newest row version, which omits the dropped columns. A stub
 * keeps the parts of its other columns, and becomes a plain row if there are none. */
struct slice stub_renew(const struct row_layout *layout, struct slice stored, struct arena *arena);

/* --- reading: these functions trust the stub, so verify untrusted bytes first --- */

/* Works like row_verify, but also accepts a stub, which is a row with its long values truncated. */
MUST_USE enum status stub_verify(const struct row_layout *layout, struct slice bytes);
/* Also accepts a stub that was stored before one of its truncated columns was dropped (STUB-4). */
MUST_USE enum status stub_verify_stored(const struct row_layout *layout, struct slice bytes);
/* Splits the bytes of a stub (the stored form of a long row) into the row with its truncated values
 * and the fields of the trailer that describes them. */
struct stub stub_open(struct slice bytes);
/* Returns whether a section of a pushed-down program reads bytes that this stub (the stored form of
 * a long row) has cut off. Running the section on the stub could then give a wrong result. */
bool stub_lacks_used_value(struct slice stub, const struct program_run *run,
                           enum program_section section);
/* Does the same for the cut at one place of the stub's list. */
bool stub_cut_is_read(const struct stub *stub, uint32_t place, const struct program_run *run,
                      enum program_section section);
/* stub_expand starts to rebuild a long row from its stub, in which the long values are truncated.
 * It reserves the full size for each such value that the pushed-down `program` reads, or for all of
 * them if `program` is NULL. The caller then copies the stored chunks (parts) into that space
 * (stub_part_place). stub_whole_bytes returns an upper bound on the size of this row. */
size_t stub_whole_bytes(const struct stub *stub, const struct row_layout *layout,
                        const struct program *program);
struct slice stub_expand(const struct stub *stub, const struct row_layout *layout,
                         const struct program *program, struct arena *arena);

/* --- parts --- */

struct stub_part {
    uint32_t cut;          /* the 1-based index of the truncated value; 0 before the first part */
    uint16_t slot, number; /* the slot of the value's column (row.h), and the part's number */
    uint32_t offset, size; /* the part's byte range within the value */
    uint32_t value_size;
};
/* Advances *part_io to the next part (stored chunk) of the long values that are truncated in the
 * stub. Start with a zeroed struct. Returns false after the last part. */
bool stub_next_part(const struct stub *stub, struct stub_part *part_io);
/* Returns whether the filter or the outputs of a run read any byte of the part. Without a run, all
 * parts count as read. The others may stay undefined in a row that only the run sees. */
bool stub_part_is_read(const struct stub *stub, const struct stub_part *part,
                       const struct program_run *run);
/* Appends the key under which a part (one chunk of a row's long value) is stored. `row_key` is the
 * primary key of that row. */
void stub_part_key(const struct stub *stub, struct slice row_key, const struct stub_part *part,
                   struct buffer *out);
/* Takes the key of a part (one chunk of a long value), and returns the primary key of the row that
 * owns it. Returns an empty slice if the key is too short to be a part's. */
struct slice stub_row_key(struct slice part_key);
/* Returns whether the part with this key belongs to a column that has been dropped. */
bool stub_part_is_dropped(const struct row_layout *layout, struct slice part_key);
/* Returns whether `part_key` names one of the parts (chunks of long values) that the stub refers
 * to, and `part` has that part's size. */
bool stub_has_part(const struct stub *stub, struct slice part_key, struct slice part);
/* Returns the bytes that a part (one chunk of a long value) covers in a complete row, or in a row
 * from stub_expand. Returns an empty slice if the value is still truncated in that row, or if its
 * column has been dropped. */
struct slice stub_part_place(const struct row_layout *layout, struct slice row,
                             const struct stub_part *part);
/* Appends the stored form of a part (one chunk of a long value): the ROW_PART header, then `bytes`.
 */
void stub_part_encode(struct slice bytes, struct buffer *out);
static inline struct slice stub_part_bytes(struct slice part) {
    return slice_part(part, ROW_HEADER_BYTES, part.size);
}

#endif
