/* storage/lsm/sorted_file.h: the description of a sorted file, which is all that stays in memory.
 *
 *     file:     | section | section | ... | root |
 *     section:  | data block | data block | ... | filter page | index page |
 *
 * The description refers to the root, the root to the two pages of each section, and an index page
 * to its data blocks. docs/internals/formats.md has the bytes.
 *
 *   (SORTED-FILE-1) A block's checksum is stored in the reference to it, as in ZFS. An intact block
 *       from another place or another file therefore counts as damaged too.
 *   (SORTED-FILE-2) The versions of a key are adjacent and newest first. They may span blocks, but
 *       never the files of a run.
 */
#ifndef STORAGE_LSM_SORTED_FILE_H
#define STORAGE_LSM_SORTED_FILE_H

#include "base/arena.h"
#include "base/machine.h"
#include "base/status.h"
#include "storage/lsm/entry.h"

/* A full key is the key space in big endian and then the key, so slice_compare orders full keys. */
#define FULL_KEY_SPACE_BYTES 8
#define FULL_KEY_BYTES_MAX   (FULL_KEY_SPACE_BYTES + UINT16_MAX)
static inline uint64_t full_key_space(struct slice full_key) { return load_be64(full_key.data); }

struct block_reference {
    uint64_t offset;
    uint32_t stored_size, plain_size; /* They are equal unless the block is compressed. */
    uint32_t entry_count;             /* It is 0 for a filter page. */
    uint32_t checksum;
};

#define SORTED_FILE_LISTED_MAX 32
struct listed_space {
    uint64_t space, plain_bytes;
    uint64_t entry_count, tombstone_count;
    struct lsm_expiry expiry; /* The earliest among the newest versions. */
};

/* Describes the newest version of each row in a block or a file, so that replicas can tell what
 * its loss means (R13). Nothing is known if position_max is 0. */
struct row_summary {
    uint64_t position_min, position_max;
    bool has_tombstones;
};

/* The keys of one key space that an unreadable block may have had (hole.h). */
struct file_hole {
    uint64_t offset;           /* That of the block. */
    struct slice lower, upper; /* Full keys. The hole includes `lower` and excludes `upper`. */
    struct row_summary rows;
    enum hole_state { HOLE_OPEN, HOLE_LOST, HOLE_COPIED, HOLE_FILLED } state;
    uint64_t generation;     /* The write buffer that ends HOLE_COPIED. */
    uint64_t purge_position; /* The argument of lsm_hole_set_copied, or 0. */
};

struct sorted_file {
    uint64_t number; /* The owner sets it, because it is no part of the encoding. */
    uint64_t size, fingerprint;
    struct slice first_key, last_key; /* Both are full keys of entries. */
    uint64_t entry_count, tombstone_count;
    uint64_t key_count;   /* It is below entry_count if the file has old versions. */
    uint64_t plain_bytes; /* The size of the data blocks before compression. */
    uint64_t timestamp_min, timestamp_max;
    struct row_summary rows;
    uint64_t space_count;
    struct listed_space *listed; /* The largest key spaces, in no order. */
    uint32_t listed_count;
    struct block_reference root;
    bool is_damaged;  /* A cursor sets it when it returns DAMAGED. No task reads it. */
    bool is_surveyed; /* `holes` has all damage that is known. */
    uint32_t hole_count;
    struct file_hole *holes; /* They ascend both by offset and by key. */
};

/* Files whose key ranges ascend and do not overlap, such as a level or the output of a flush. */
struct sorted_run {
    struct sorted_file *const *files;
    uint32_t count;
};

void sorted_file_encode(const struct sorted_file *file, struct buffer *out);
/* Decodes a description into one allocation, which sorted_file_close frees. Returns CORRUPT, and
 * then allocates nothing. */
MUST_USE enum status sorted_file_open(struct slice description, struct chunk_source *source,
                                      struct sorted_file *file_out);
void sorted_file_close(struct sorted_file *file, struct chunk_source *source);
/* Returns the figures of a key space. Those that the file does not list count as equal. */
struct listed_space sorted_file_space(const struct sorted_file *file, uint64_t space);
/* These return the index of the first hole of a block, and of the first that ends after a full key.
 * It is hole_count if there is none. */
uint32_t sorted_file_hole_at(const struct sorted_file *file, uint64_t offset);
uint32_t sorted_file_hole_from(const struct sorted_file *file, struct slice full_key);
/* Returns whether a key lies in a hole whose state is in the bit set. */
bool sorted_file_hole_has(const struct sorted_file *file, struct slice full_key, uint32_t states);
/* Returns the index of the first file whose last key is not below the full key, or run->count. */
uint32_t sorted_run_find(const struct sorted_run *run, struct slice full_key);

#endif
