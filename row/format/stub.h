/* row/format/stub.h: a row that is too long for one record, as a shard has it: a stub, and parts.
 *
 *   stub  | a row whose long values are cut, ROW_STUB in its header | cuts | tag | part size | n |
 *   cut   | u16 column | u32 size of the whole value |                      u64     u32        u16
 *   part  | u16 ROW_PART | bytes of a value |
 *   its key   | the row's primary key | tag | u16 column | u16 number |
 *
 *   (STUB-1) A stub can be read as a row, and has all keys that the whole row has: what is kept of
 *       a value is as long as any prefix of a key, and lists of keys are never cut. So indexes know
 *       nothing of stubs, not even one that is made later.
 *   (STUB-2) No key is the beginning of another one (row/format/key.h), so that of a part is no
 *       row's.
 *   (STUB-3) Parts never change. Other values get another tag; a part that is found is the right
 *       one.
 *
 * See NOTES: Long values. */
#ifndef ROW_FORMAT_STUB_H
#define ROW_FORMAT_STUB_H

#include "row/program/program.h"

#define STUB_KEPT_BYTES       (4 * INDEX_KEY_BYTES_MAX) /* STUB-1, at 4 bytes a character */
#define STUB_PARTS_MAX        8192                      /* of one row: they go in one step */
#define STUB_KEY_SUFFIX_BYTES 12
/* A longer row becomes a stub: a record holds this, its key and its own header. */
#define STUB_ROW_BYTES_MAX ((size_t)(32 * MIB - 16 * KIB))
#define STUB_PART_BYTES    ((uint32_t)(MIB - 64)) /* with its headers it fills its pages */

static inline bool row_has_mark(struct slice row, uint32_t mark) {
    return row.size >= ROW_HEADER_BYTES && (load_le16(row.data) & mark) != 0;
}
static inline bool row_is_stub(struct slice row) { return row_has_mark(row, ROW_STUB); }
static inline bool row_is_part(struct slice row) { return row_has_mark(row, ROW_PART); }

struct stub {
    struct slice row; /* without what stands behind it */
    struct slice cuts;
    uint64_t tag;
    uint32_t part_bytes;
};

/* --- making --- */

struct stub_recipe {
    const struct table_definition *table;
    const struct row_layout *layout;
    uint64_t tag;
    uint32_t part_bytes; /* at least; more where they would be too many */
};
/* In the arena; the row itself when it has no value to cut. */
struct slice stub_of_row(const struct stub_recipe *recipe, struct slice row, struct arena *arena);
/* Appends a stub from which nothing is cut, and of a stub that one: for a SQL daemon that is to run
 * a program itself. It is never stored. */
void stub_append_uncut(struct slice row, struct buffer *out);
/* As row_project, with no more of a value than a stub keeps: so a row and its stub give the same.
 * For entries of indexes. */
void stub_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                  const struct row_layout *projected, struct buffer *out);
/* The row at the end of `bytes`, made of the stub's values by changing some that are not cut,
 * becomes a stub with the same parts. */
void stub_follow(struct slice stub, struct buffer *bytes, struct slice *row_io);

/* --- reading: the stub is one that was made here, or that stub_verify passed --- */

/* As row_verify, for a row or a stub. */
MUST_USE enum status stub_verify(const struct row_layout *layout, struct slice bytes);
struct stub stub_open(struct slice bytes);
/* Would that section of the program give something else for the whole row? */
bool stub_misleads(struct slice stub, const struct program *program, enum program_section section);
/* The row that a program, or without one anybody, may take for the whole: what it reads of cut
 * values has its length, but the bytes are the caller's to put in. So many bytes at most: */
size_t stub_whole_bytes(const struct stub *stub, const struct program *program);
struct slice stub_make_room(const struct stub *stub, const struct row_layout *layout,
                            const struct program *program, struct arena *arena);

/* --- parts --- */

struct stub_part {
    uint32_t cut; /* from 1; 0: before the first part */
    uint16_t column, number;
    uint32_t offset, size; /* in the value */
};
/* The next one; a zeroed one is before the first. false: there is none. */
bool stub_next_part(const struct stub *stub, struct stub_part *part_io);
void stub_part_key(const struct stub *stub, struct slice row_key, const struct stub_part *part,
                   struct buffer *out);
/* The key of the row that a part's key is of; empty: it is none. */
struct slice stub_row_key(struct slice part_key);
/* Is it the key of one of the stub's parts, and as long as that? */
bool stub_has_part(const struct stub *stub, struct slice part_key, struct slice part);
/* Where its bytes are in the whole row, or in one of stub_make_room; empty: that has no room. */
struct slice stub_part_place(const struct row_layout *layout, struct slice row,
                             const struct stub_part *part);
void stub_part_encode(struct slice bytes, struct buffer *out);
static inline struct slice stub_part_bytes(struct slice part) {
    return slice_part(part, ROW_HEADER_BYTES, part.size);
}

#endif
