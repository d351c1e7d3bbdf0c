/* storage/lsm/sorted_block.h: the blocks of a sorted file.
 *
 *     entry:  | flags | shared | suffix | unfiltered | timestamp | position | value |
 *
 * An entry omits the bytes that its key shares with the first key of the block, and stores its two
 * numbers as differences from those of the first entry. LevelDB refers to the previous entry
 * instead. That saves more bytes before compression, but here each entry can be decoded alone, so
 * binary search and backward scans need no restart points.
 *
 * Roots and index pages have the same form. Their values are references, and each key is a
 * separator: no key of that child is above it, and no key of the next child is below it.
 *
 *   (SORTED-BLOCK-1) The thread that reads a block checks the bounds of all entries and lists their
 *       offsets, so the shard's thread decodes them without checks.
 *   (SORTED-BLOCK-2) If a data block has one entry, the index page may repeat that entry, with the
 *       reference and the head of the value as its value. A scan can then pass the block unread.
 */
#ifndef STORAGE_LSM_SORTED_BLOCK_H
#define STORAGE_LSM_SORTED_BLOCK_H

#include "storage/lsm/sorted_file.h"

/* The blocks on the path to an entry. */
enum block_depth { DEPTH_ROOT, DEPTH_INDEX, DEPTH_DATA, DEPTH_COUNT };

struct file_entry {
    struct slice full_key;
    struct lsm_version version;
    uint16_t prefix_size;      /* As in struct lsm_key. */
    bool has_newer, has_older; /* The previous or the next entry has the same key. */
};

static inline struct lsm_key file_entry_key(const struct file_entry *entry) {
    const struct slice key = entry->full_key;
    return (struct lsm_key){full_key_space(key),
                            {key.data + FULL_KEY_SPACE_BYTES, key.size - FULL_KEY_SPACE_BYTES},
                            entry->prefix_size};
}

/* Returns the number of leading bytes that are equal. */
static inline size_t full_key_shared(struct slice a, struct slice b) {
    const size_t size = MIN(a.size, b.size);
    size_t shared = 0;
    for (; shared + 8 <= size; shared += 8) {
        const uint64_t difference = load_le64(a.data + shared) ^ load_le64(b.data + shared);
        if (difference != 0) return shared + (size_t)__builtin_ctzll(difference) / 8;
    }
    while (shared < size && a.data[shared] == b.data[shared]) shared++;
    return shared;
}

/* ---- references ---- */

void block_reference_append(struct buffer *out, const struct block_reference *reference);
/* Malformed bytes give a reference that fits no file. */
struct block_reference block_reference_read(struct reader *reader);
/* Returns whether it is safe to allocate memory for the block and to read it. */
bool block_reference_fits(const struct block_reference *reference, const struct sorted_file *file);

/* ---- writing ---- */

struct block_builder {
    struct buffer bytes, first_key;
    uint64_t first_timestamp, first_position;
    size_t last_offset;
    uint32_t count;
};
struct block_builder block_builder_of(struct arena *arena);
void block_builder_clear(struct block_builder *builder);
/* Ignores entry->has_older, which block_builder_mark_older sets for the last entry. */
void block_builder_add(struct block_builder *builder, const struct file_entry *entry);
void block_builder_mark_older(struct block_builder *builder);
enum block_packing { BLOCK_PLAIN, BLOCK_TRY_LZ4 };
/* Appends the stored form of a block, and returns its reference without the offset. */
struct block_reference sorted_block_pack(struct slice plain, uint32_t entry_count,
                                         enum block_packing packing, struct buffer *out);

/* ---- reading ---- */

struct sorted_block {
    struct slice bytes, first_key;
    uint64_t first_timestamp, first_position;
    uint32_t count;
    uint32_t offsets[]; /* The bytes follow them. */
};
static inline size_t sorted_block_memory_bytes(const struct block_reference *reference) {
    return sizeof(struct sorted_block) + reference->entry_count * sizeof(uint32_t) +
           reference->plain_size;
}
/* Fills sorted_block_memory_bytes from the stored bytes. Returns false if they are damaged. */
bool sorted_block_unpack(const struct block_reference *reference, const uint8_t *stored,
                         struct sorted_block *block_out);
/* Returns the first index from `from` on whose key is not below the target, or block->count. */
uint32_t sorted_block_find(const struct sorted_block *block, struct slice target, uint32_t from);
/* Decodes an entry. Its key replaces the contents of `key`. */
void sorted_block_entry(const struct sorted_block *block, uint32_t index, struct buffer *key,
                        struct file_entry *entry_out);
bool sorted_block_key_has_prefix(const struct sorted_block *block, uint32_t index,
                                 struct slice prefix);
/* Returns the index page of a root's entry, or the data block of an index page's entry. */
struct block_reference sorted_block_child(const struct sorted_block *block, uint32_t index);
/* Decodes the entry that an index page repeats, with the head as its value, or returns false. */
bool sorted_block_repeated(const struct sorted_block *page, uint32_t index, struct buffer *key,
                           struct file_entry *entry_out);
struct block_reference sorted_block_filter(const struct sorted_block *root, uint32_t index);

#endif
