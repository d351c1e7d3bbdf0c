/* shard_key.c: maps rows, index keys and index ranges to hash buckets.
 *
 * A search works on encoded keys, so it serves every reader of an index, whether the planner has
 * made the range or a foreign key check. Values that are equal under their collation have the same
 * bytes (KEY-1), and so the same bucket.
 *
 *   index (status, tenant, created), shard key (tenant):
 *
 *     lower  | 01 open | 00 07 | 2024-01-01 |     Both bounds agree up to the end of `tenant`,
 *     upper  | 01 open | 00 07 | 2024-02-01 |     so the range has one bucket.
 *
 * If the bounds first differ in the last index part that belongs to the shard key, and that part is
 * a number, the search lists the values or runs between them.
 */
#include "row/format/shard_key.h"

#include "row/format/row_private.h"

/* Only this many bytes count in a shard key that is not a prefix of the primary key, so that a
 * shard can assemble it on the stack. The number is part of the stored format. */
#define SCATTERED_BYTES_MAX 1024

/* Reads `width` bytes at offset `at` as a big-endian number. Bytes after the end of `key` are 0. */
static uint64_t number_at(struct slice key, size_t at, uint32_t width) {
    uint64_t number = 0;
    for (size_t i = at; i < at + width; i++)
        number = number << 8 | (i < key.size ? key.data[i] : 0);
    return number;
}

/* The low bits of an encoded integer are those of its value, or their inverse in a descending
 * part. Runs therefore start at multiples of their length, also among negative numbers. */
uint32_t shard_key_bucket(const struct key_layout *layout, struct slice key) {
    const uint32_t width = layout->fixed_bytes;
    if (layout->primary != NULL) key = slice_part(key, 0, SCATTERED_BYTES_MAX);
    if (layout->run_bits == 0 || key.size != width) return key_bucket(key);
    uint8_t bytes[8];
    store_be64(bytes, number_at(key, 0, width) >> layout->run_bits << layout->run_bits);
    return key_bucket(slice_of(bytes + sizeof bytes - width, width));
}

/* Picks the parts of the shard key out of a primary key. Both have them in the same order. */
static uint32_t bucket_of_scattered(const struct key_layout *layout, struct slice key) {
    const struct key_layout *primary = layout->primary;
    uint8_t bytes[SCATTERED_BYTES_MAX];
    size_t size = 0;
    for (uint32_t i = 0, found = 0; found < layout->part_count; i++) {
        const size_t part_size = key_part_size(primary, i, key);
        if (part_size == 0) break;
        if (primary->parts[i].column == layout->parts[found].column) {
            const size_t copied = MIN(part_size, sizeof bytes - size);
            memcpy(bytes + size, key.data, copied);
            size += copied;
            found++;
        }
        key = slice_part(key, part_size, key.size);
    }
    return size == 0 ? 0 : shard_key_bucket(layout, slice_of(bytes, size));
}

uint32_t shard_key_bucket_of_primary(const struct key_layout *layout, struct slice key) {
    if (layout->primary != NULL) return bucket_of_scattered(layout, key);
    size_t size = MIN((size_t)layout->fixed_bytes, key.size);
    for (uint32_t i = 0; layout->fixed_bytes == 0 && i < layout->part_count && size < key.size; i++)
        size += key_part_size(layout, i, slice_part(key, size, key.size));
    return shard_key_bucket(layout, size == key.size ? key : slice_part(key, 0, size));
}

bool shard_search_open(struct shard_search *search, const struct key_layout *shard_key,
                       const struct key_layout *index, struct arena *arena) {
    const uint32_t index_part_count = MIN(index->part_count, (uint32_t)INDEX_PART_COUNT_MAX);
    *search =
        (struct shard_search){.shard_key = shard_key, .index = index, .key = buffer_of(arena)};
    for (uint32_t i = 0; i < shard_key->part_count; i++) {
        const struct key_part *wanted = &shard_key->parts[i];
        uint32_t at = 0;
        while (at < index_part_count && (index->parts[at].column != wanted->column ||
                                         index->parts[at].prefix_chars != wanted->prefix_chars))
            at++;
        if (at == index_part_count) return false;
        search->sources[i] = (uint8_t)at;
        search->part_count = MAX(search->part_count, at + 1);
    }
    return true;
}

/* The leading parts of an index key. Part i has the bytes from starts[i] to starts[i + 1]. */
struct key_parts {
    uint32_t count; /* The number of complete parts, at most shard_search.part_count. */
    size_t starts[INDEX_PART_COUNT_MAX + 1];
};

static void parts_find(const struct shard_search *search, struct slice key,
                       struct key_parts *parts) {
    parts->starts[0] = 0;
    for (parts->count = 0; parts->count < search->part_count; parts->count++) {
        const size_t at = parts->starts[parts->count];
        if (at == key.size) return;
        size_t size = key_part_size(search->index, parts->count, slice_part(key, at, key.size));
        if (size == 0) return;
        parts->starts[parts->count + 1] = at + size;
    }
}

/* Returns the bucket of the index key whose last searched part is `last`, and whose earlier parts
 * are those of `key`. Primary key columns are NOT NULL, so their parts differ between two indexes
 * only in the direction. */
static uint16_t bucket_of_parts(struct shard_search *search, struct slice key,
                                const struct key_parts *parts, struct slice last) {
    struct buffer *out = &search->key;
    out->size = 0;
    for (uint32_t i = 0; i < search->shard_key->part_count; i++) {
        const uint32_t source = search->sources[i];
        const size_t from = out->size, at = parts->starts[source];
        buffer_append(out, source + 1 == search->part_count
                               ? last
                               : slice_part(key, at, parts->starts[source + 1] - at));
        const uint16_t flags =
            search->shard_key->parts[i].flags ^ search->index->parts[source].flags;
        if ((flags & INDEX_PART_DESCENDING) == 0) continue;
        for (size_t byte = from; byte < out->size; byte++) out->data[byte] ^= 0xff;
    }
    return (uint16_t)shard_key_bucket(search->shard_key, buffer_slice(out));
}

static uint16_t bucket_of_key(struct shard_search *search, struct slice key,
                              const struct key_parts *parts) {
    const size_t at = parts->starts[parts->count - 1];
    return bucket_of_parts(search, key, parts,
                           slice_part(key, at, parts->starts[parts->count] - at));
}

bool shard_search_key(struct shard_search *search, struct slice key, uint16_t *bucket_out) {
    struct key_parts parts;
    parts_find(search, key, &parts);
    if (parts.count < search->part_count) return false;
    *bucket_out = bucket_of_key(search, key, &parts);
    return true;
}

/* Returns whether all keys in the range start with the first `size` bytes of its lower bound. They
 * do if the upper bound is not above the key_successor of those bytes. */
static bool range_has_prefix(const struct key_range *range, size_t size) {
    const uint8_t *lower = range->lower.data, *upper = range->upper.data;
    while (size > 0 && lower[size - 1] == 0xff) size--;
    if (size == 0) return true;
    if (range->upper.size < size || memcmp(lower, upper, size - 1) != 0) return false;
    return upper[size - 1] == lower[size - 1] ||
           (upper[size - 1] == lower[size - 1] + 1 && range->upper.size == size);
}

/* Returns the largest number that a key in the range can have in the `width` bytes at offset `at`.
 * All keys in the range must agree in the bytes before `at`. */
static uint64_t range_last_number(const struct key_range *range, size_t at, uint32_t width) {
    const struct slice upper = range->upper;
    if (upper.size <= at || (at > 0 && memcmp(range->lower.data, upper.data, at) != 0))
        return UINT64_MAX >> (64 - 8 * width);
    const uint64_t number = number_at(upper, at, width);
    /* A bound that goes on after the number admits some keys with that number. */
    return upper.size > at + width || number == 0 ? number : number - 1;
}

uint32_t shard_search_range(struct shard_search *search, const struct key_range *range,
                            uint32_t capacity, uint16_t *buckets_out) {
    const uint32_t last_part = search->part_count - 1;
    struct key_parts parts;
    parts_find(search, range->lower, &parts);
    if (parts.count > last_part && range_has_prefix(range, parts.starts[parts.count])) {
        buckets_out[0] = bucket_of_key(search, range->lower, &parts);
        return 1;
    }
    const struct row_column *column =
        &search->index->row->columns[search->index->parts[last_part].column];
    if (parts.count < last_part || !row_read_is_integer(column->read)) return 0;
    const size_t at = parts.starts[last_part];
    if (!range_has_prefix(range, at)) return 0;
    const uint32_t width = column->width, bits = search->shard_key->run_bits;
    const uint64_t first = number_at(range->lower, at, width) >> bits;
    const uint64_t last = MAX(first, range_last_number(range, at, width) >> bits);
    if (last - first >= capacity) return 0;
    for (uint64_t i = 0; i <= last - first; i++) {
        uint8_t bytes[8];
        store_be64(bytes, (first + i) << bits);
        buckets_out[i] = bucket_of_parts(search, range->lower, &parts,
                                         slice_of(bytes + sizeof bytes - width, width));
    }
    return (uint32_t)(last - first + 1);
}
