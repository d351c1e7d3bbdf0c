/* sorted_block.c: the encoding, validation and search of blocks. */
#include "storage/lsm/sorted_block.h"

#include "base/codec/crc32c.h"
#include "base/codec/lz4_block.h"
#include "base/limits.h"

enum { FLAG_TOMBSTONE = 1, FLAG_HAS_NEWER = 2, FLAG_HAS_OLDER = 4, FLAGS_ALL = 7 };

/* Besides its key and value, an entry has its flags and six varints. */
#define ENTRY_OVERHEAD_MIN (1 + 6)
#define ENTRY_OVERHEAD_MAX (1 + 6 * 10)
#define PLAIN_BYTES_MAX    GIB
#define LZ4_RATIO_MAX      255

/* ---- references ---- */

static_assert(sizeof(struct block_reference) == 24, "disk format");

void block_reference_append(struct buffer *out, const struct block_reference *reference) {
    buffer_append(out, slice_of(reference, sizeof *reference));
}

struct block_reference block_reference_read(struct reader *reader) {
    struct block_reference reference = {.offset = UINT64_MAX};
    const struct slice bytes = reader_take(reader, sizeof reference);
    if (bytes.size > 0) memcpy(&reference, bytes.data, sizeof reference);
    return reference;
}

bool block_reference_fits(const struct block_reference *reference, const struct sorted_file *file) {
    const uint64_t stored = reference->stored_size, plain = reference->plain_size;
    return reference->offset < file->size && stored <= file->size - reference->offset &&
           stored > 0 && stored <= plain && plain <= stored * LZ4_RATIO_MAX &&
           plain <= PLAIN_BYTES_MAX && reference->entry_count <= plain / ENTRY_OVERHEAD_MIN;
}

/* ---- writing ---- */

/* The zigzag code gives short varints to small differences of either sign. */
static uint64_t zigzag(uint64_t difference) { return difference << 1 ^ -(difference >> 63); }
static uint64_t unzigzag(uint64_t code) { return code >> 1 ^ -(code & 1); }

struct block_builder block_builder_of(struct arena *arena) {
    return (struct block_builder){.bytes = buffer_of(arena), .first_key = buffer_of(arena)};
}

void block_builder_clear(struct block_builder *builder) {
    builder->bytes.size = builder->first_key.size = 0;
    builder->first_timestamp = builder->first_position = 0;
    builder->count = 0;
}

void block_builder_add(struct block_builder *builder, const struct file_entry *entry) {
    const struct slice key = entry->full_key;
    const struct lsm_version *version = &entry->version;
    const size_t shared = full_key_shared(buffer_slice(&builder->first_key), key);
    CHECK(entry->prefix_size <= key.size - FULL_KEY_SPACE_BYTES);
    buffer_reserve(&builder->bytes, ENTRY_OVERHEAD_MAX + key.size + version->value.size);
    builder->last_offset = builder->bytes.size;
    uint8_t *at = builder->bytes.data + builder->bytes.size;
    *at++ = (uint8_t)((version->is_tombstone ? FLAG_TOMBSTONE : 0) |
                      (entry->has_newer ? FLAG_HAS_NEWER : 0));
    at = varint_write(at, shared);
    at = varint_write(at, key.size - shared);
    slice_copy_to(&at, slice_part(key, shared, key.size));
    at = varint_write(at, key.size - FULL_KEY_SPACE_BYTES - entry->prefix_size);
    at = varint_write(at, zigzag(version->timestamp - builder->first_timestamp));
    at = varint_write(at, zigzag(version->position - builder->first_position));
    at = varint_write(at, version->value.size);
    slice_copy_to(&at, version->value);
    builder->bytes.size = (size_t)(at - builder->bytes.data);
    if (builder->count++ > 0) return;
    buffer_append(&builder->first_key, key);
    builder->first_timestamp = version->timestamp;
    builder->first_position = version->position;
}

void block_builder_mark_older(struct block_builder *builder) {
    CHECK(builder->count > 0);
    builder->bytes.data[builder->last_offset] |= FLAG_HAS_OLDER;
}

struct block_reference sorted_block_pack(struct slice plain, uint32_t entry_count,
                                         enum block_packing packing, struct buffer *out) {
    CHECK(plain.size > 0 && plain.size <= PLAIN_BYTES_MAX);
    buffer_reserve(out, plain.size);
    uint8_t *stored = out->data + out->size;
    /* Saving less than an eighth is not worth a decompression for every read. */
    size_t size = packing == BLOCK_PLAIN ? 0 : lz4_block_pack(plain, stored, plain.size * 7 / 8);
    if (size == 0) {
        size = plain.size;
        memcpy(stored, plain.data, size);
    }
    out->size += size;
    return (struct block_reference){.stored_size = (uint32_t)size,
                                    .plain_size = (uint32_t)plain.size,
                                    .entry_count = entry_count,
                                    .checksum = crc32c(0, slice_of(stored, size))};
}

/* ---- validation (SORTED-BLOCK-1) ---- */

static bool entries_list(struct sorted_block *block) {
    struct reader reader = reader_of(block->bytes);
    for (uint32_t i = 0; i < block->count; i++) {
        block->offsets[i] = (uint32_t)(reader.at - block->bytes.data);
        const uint8_t flags = reader_u8(&reader);
        const uint64_t shared = reader_varint(&reader);
        const struct slice suffix = reader_slice(&reader);
        const uint64_t unfiltered = reader_varint(&reader);
        const uint64_t timestamp = reader_varint(&reader);
        const uint64_t position = reader_varint(&reader);
        reader_slice(&reader);
        const uint64_t key_size = shared + suffix.size;
        if (reader.failed || flags > FLAGS_ALL || shared > block->first_key.size ||
            key_size < FULL_KEY_SPACE_BYTES || key_size > FULL_KEY_BYTES_MAX ||
            unfiltered > key_size - FULL_KEY_SPACE_BYTES)
            return false;
        if (i > 0) continue;
        block->first_key = suffix;
        block->first_timestamp = unzigzag(timestamp);
        block->first_position = unzigzag(position);
    }
    return reader_left(&reader) == 0;
}

bool sorted_block_unpack(const struct block_reference *reference, const uint8_t *stored,
                         struct sorted_block *block_out) {
    const struct slice packed = slice_of(stored, reference->stored_size);
    if (crc32c(0, packed) != reference->checksum) return false;
    uint8_t *plain = (uint8_t *)(block_out->offsets + reference->entry_count);
    *block_out = (struct sorted_block){.bytes = {plain, reference->plain_size},
                                       .count = reference->entry_count};
    if (packed.size == reference->plain_size)
        memcpy(plain, stored, packed.size);
    else if (!lz4_block_unpack(packed, plain, reference->plain_size))
        return false;
    return block_out->count == 0 || entries_list(block_out);
}

/* ---- reading validated blocks ---- */

static inline uint64_t take_varint(const uint8_t **at) {
    uint64_t byte = *(*at)++, number = byte & 0x7f;
    for (uint32_t shift = 7; byte >= 0x80; shift += 7) {
        byte = *(*at)++;
        number |= (byte & 0x7f) << shift;
    }
    return number;
}

static inline struct slice take_slice(const uint8_t **at) {
    const size_t size = take_varint(at);
    *at += size;
    return slice_of(*at - size, size);
}

static inline const uint8_t *after_flags(const struct sorted_block *block, uint32_t index) {
    return block->bytes.data + block->offsets[index] + 1;
}

/* Returns whether a key is below a target with which it shares exactly `shared` bytes. */
static inline bool is_below(struct slice key, struct slice target, size_t shared) {
    return shared < target.size && (shared == key.size || key.data[shared] < target.data[shared]);
}

uint32_t sorted_block_find(const struct sorted_block *block, struct slice target, uint32_t from) {
    const size_t common = full_key_shared(block->first_key, target);
    if (!is_below(block->first_key, target, common)) return from;
    uint32_t low = from, high = block->count;
    /* The end of a short range is next to its beginning, so that place is tried first. */
    for (uint32_t middle = MIN(low + 1, high - 1); low < high; middle = (low + high) / 2) {
        const uint8_t *at = after_flags(block, middle);
        const size_t shared = take_varint(&at);
        /* Such a key differs from the target in the same byte as the first key does. */
        bool is_low = shared > common;
        if (!is_low) {
            const struct slice suffix = take_slice(&at);
            const struct slice rest = {target.data + shared, target.size - shared};
            is_low = is_below(suffix, rest, full_key_shared(suffix, rest));
        }
        if (is_low)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void sorted_block_entry(const struct sorted_block *block, uint32_t index, struct buffer *key,
                        struct file_entry *entry_out) {
    const uint8_t *at = after_flags(block, index);
    const uint8_t flags = at[-1];
    const size_t shared = take_varint(&at);
    const struct slice suffix = take_slice(&at);
    key->size = 0;
    buffer_reserve(key, shared + suffix.size);
    memcpy(key->data, block->first_key.data, shared);
    memcpy(key->data + shared, suffix.data, suffix.size);
    key->size = shared + suffix.size;
    entry_out->full_key = buffer_slice(key);
    entry_out->prefix_size = (uint16_t)(key->size - FULL_KEY_SPACE_BYTES - take_varint(&at));
    entry_out->has_newer = (flags & FLAG_HAS_NEWER) != 0;
    entry_out->has_older = (flags & FLAG_HAS_OLDER) != 0;
    struct lsm_version *version = &entry_out->version;
    version->timestamp = unzigzag(take_varint(&at)) + (index > 0 ? block->first_timestamp : 0);
    version->position = unzigzag(take_varint(&at)) + (index > 0 ? block->first_position : 0);
    version->value = take_slice(&at);
    version->is_tombstone = (flags & FLAG_TOMBSTONE) != 0;
}

bool sorted_block_key_has_prefix(const struct sorted_block *block, uint32_t index,
                                 struct slice prefix) {
    const uint8_t *at = after_flags(block, index);
    const struct slice head = slice_part(prefix, 0, take_varint(&at));
    return slice_has_prefix(block->first_key, head) &&
           slice_has_prefix(take_slice(&at), slice_part(prefix, head.size, prefix.size));
}

static struct reader value_reader(const struct sorted_block *block, uint32_t index) {
    const uint8_t *at = after_flags(block, index);
    take_varint(&at);
    take_slice(&at);
    for (int i = 0; i < 3; i++) take_varint(&at);
    return reader_of(take_slice(&at));
}

struct block_reference sorted_block_child(const struct sorted_block *block, uint32_t index) {
    struct reader reader = value_reader(block, index);
    return block_reference_read(&reader);
}

bool sorted_block_repeated(const struct sorted_block *page, uint32_t index, struct buffer *key,
                           struct file_entry *entry_out) {
    struct reader reader = value_reader(page, index);
    if (reader_left(&reader) != sizeof(struct block_reference) + LSM_HEAD_BYTES) return false;
    sorted_block_entry(page, index, key, entry_out);
    block_reference_read(&reader);
    entry_out->version.value = reader_take(&reader, LSM_HEAD_BYTES);
    return true;
}

struct block_reference sorted_block_filter(const struct sorted_block *root, uint32_t index) {
    struct reader reader = value_reader(root, index);
    block_reference_read(&reader);
    return block_reference_read(&reader);
}
