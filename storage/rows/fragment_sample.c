/* fragment_sample.c: samples of index keys and rows for the planner's selectivity estimates.
 *
 * The planner cannot wait for a shard each time it estimates a range. It therefore fetches, every
 * few seconds, keys that divide each index into parts of about equal size, which form an equi-depth
 * histogram. Each key costs one descent of the B+ tree. Nothing is stored for the histogram, so
 * writes pay nothing and it is never stale when it is computed.
 *
 * The planner estimates other conditions by evaluating them on a few whole rows, found in the same
 * way. The rows are taken in bit-reversed order (0, 8, 4, 12, 2, ...), so they are spread evenly
 * even if the size limit ends the sample early. Each shard shifts its sample positions. Rows are
 * distributed by hash, so the same positions would give every shard the same values of a key's
 * first column.
 *
 * A sampled row need not be committed. A commit over several shards is acknowledged while its rows
 * are still prepared, so an ANALYZE TABLE that follows a bulk load would otherwise find none.
 *
 * Resident and cold rows are the two strata of a stratified sample. Reading the files takes time,
 * so their sample is kept. Each use omits those of its entries whose rows are resident then, so
 * that it stays valid while rows are loaded and evicted.
 */
#include "storage/rows/fragment_sample.h"

#include <stdlib.h>

#include "row/format/stub.h"
#include "storage/lsm/estimate.h"
#include "storage/rows/fragment_private.h"
#include "wire/request.h"

#define SHIFTS 8 /* different offsets of the sample positions among shards */
/* Each sampled row adds to the planning time of every query, so a small fragment gives a smaller
 * sample. */
#define SMALL_ROWS_MAX     2048
#define SMALL_SAMPLE_ROWS  16
#define COLD_SHARE         32 /* Cold rows are ignored while they are at most one in this many. */
#define DRIFT_SHARE        8  /* A change of the entries by this fraction outdates a sample. */
#define COLD_KEYS_MAX      (SAMPLE_ROWS_MAX + 2) /* The last two are the ends of the index. */
#define STEP_KEYS          16
#define END_TOMBSTONES_MAX 64 /* The search for an end gives up after this many. */

struct cold_key {
    uint64_t row_hash;
    uint32_t offset;   /* of the key in the sample's data. The row follows the key. */
    uint16_t row_size; /* It is 0 unless the sample has the row. */
    uint8_t size;      /* It is 0 if no live entry was found. */
};

struct cold_index {
    uint64_t space;
    struct lsm_space_size size;
    struct cold_key keys[COLD_KEYS_MAX];
};

/* The data, which are the bytes of the keys and rows, follow the indexes. */
struct cold_sample {
    uint32_t index_count, taken_count, shift;
    uint32_t data_size, rows_size;
    struct cold_index indexes[];
};

static size_t data_offset(uint32_t index_count) {
    return sizeof(struct cold_sample) + index_count * sizeof(struct cold_index);
}

static struct slice data_at(const struct cold_sample *sample, uint32_t offset, size_t size) {
    return slice_of((const uint8_t *)sample + data_offset(sample->index_count) + offset, size);
}

static void data_append(struct cold_sample *sample, const uint8_t *bytes, size_t size) {
    memcpy((uint8_t *)sample + cold_sample_used_bytes(sample), bytes, size);
    sample->data_size += (uint32_t)size;
}

static uint32_t place_of(uint32_t number) {
    uint32_t place = 0;
    for (uint32_t bit = 1; bit < SAMPLE_ROWS_MAX; bit *= 2, number /= 2)
        place = place * 2 + number % 2;
    return place;
}
static_assert((SAMPLE_ROWS_MAX & (SAMPLE_ROWS_MAX - 1)) == 0, "bit reversal needs a power of two");

/* ---- sampling the files ---- */

bool fragment_needs_cold_sample(const struct fragment *fragment) {
    return fragment->cold_count > fragment->row_count / COLD_SHARE;
}

size_t cold_sample_bytes(const struct fragment *fragment) {
    return data_offset(fragment->index_count) + SAMPLE_ROWS_BYTES +
           (size_t)fragment->index_count * COLD_KEYS_MAX * SAMPLE_KEY_BYTES_MAX;
}

size_t cold_sample_used_bytes(const struct cold_sample *sample) {
    return data_offset(sample->index_count) + sample->data_size;
}

void cold_sample_begin(struct cold_sample *sample, const struct fragment *fragment,
                       uint32_t shard) {
    memset(sample, 0, data_offset(fragment->index_count));
    sample->index_count = fragment->index_count;
    sample->shift = shard % SHIFTS;
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        sample->indexes[i].space = fragment->indexes[i].space;
        sample->indexes[i].size = lsm_space_size(fragment->owner->tree, fragment->indexes[i].space);
    }
}

static enum status cold_entry_find(const struct cold_sample *sample, struct lsm_tree *tree,
                                   struct arena *arena, struct lsm_history *history_out) {
    const uint32_t index = sample->taken_count / COLD_KEYS_MAX,
                   number = sample->taken_count % COLD_KEYS_MAX;
    const uint64_t space = sample->indexes[index].space;
    if (number < SAMPLE_ROWS_MAX) {
        const double place = place_of(number) + (index == 0 ? (double)sample->shift / SHIFTS : 0);
        return lsm_sample(tree, space, place / SAMPLE_ROWS_MAX, arena, history_out);
    }
    const struct lsm_range all = {
        .space = space, .upper.side = LSM_AFTER_PREFIX, .is_backward = number > SAMPLE_ROWS_MAX};
    struct lsm_cursor *cursor = lsm_cursor_open(tree, &all, arena);
    for (uint32_t i = 0; i < END_TOMBSTONES_MAX; i++) {
        const enum status status = lsm_cursor_next(cursor, history_out);
        if (status != STATUS_OK || !history_out->versions[0].is_tombstone) return status;
    }
    return STATUS_NOT_FOUND;
}

static void cold_entry_keep(struct cold_sample *sample, const struct lsm_history *history) {
    const uint32_t index = sample->taken_count / COLD_KEYS_MAX;
    struct cold_key *kept = &sample->indexes[index].keys[sample->taken_count % COLD_KEYS_MAX];
    const struct slice key = history->key.bytes, row = history->versions[0].value;
    kept->offset = sample->data_size;
    kept->size = (uint8_t)MIN(key.size, (size_t)SAMPLE_KEY_BYTES_MAX);
    data_append(sample, key.data, kept->size);
    kept->row_hash =
        key_hash(index == 0 ? key : entry_primary_key(&history->key, &history->versions[0]));
    if (index > 0 || row_is_part(row) || row_is_stub(row) ||
        row.size > SAMPLE_ROWS_BYTES - sample->rows_size)
        return;
    kept->row_size = (uint16_t)row.size;
    sample->rows_size += kept->row_size;
    data_append(sample, row.data, row.size);
}

enum status cold_sample_advance(struct cold_sample *sample, const struct fragments *fragments) {
    for (uint32_t i = 0; i < STEP_KEYS; i++, sample->taken_count++) {
        if (sample->taken_count == sample->index_count * COLD_KEYS_MAX) return STATUS_END;
        struct arena scratch;
        arena_open(&scratch, fragments->arena->source, 0);
        struct lsm_history history;
        const enum status status = cold_entry_find(sample, fragments->tree, &scratch, &history);
        if (status == STATUS_OK) cold_entry_keep(sample, &history);
        arena_close(&scratch);
        if (status == STATUS_NOT_CACHED) return status;
    }
    return STATUS_OK;
}

static const struct cold_index *cold_index_of(const struct cold_sample *sample, uint64_t space) {
    for (uint32_t i = 0; sample != NULL && i < sample->index_count; i++)
        if (sample->indexes[i].space == space) return &sample->indexes[i];
    return NULL;
}

enum sample_drift cold_sample_drift(const struct cold_sample *sample,
                                    const struct fragment *fragment) {
    enum sample_drift drift = SAMPLE_DRIFT_NONE;
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        const struct cold_index *cold = cold_index_of(sample, fragment->indexes[i].space);
        if (cold == NULL) return SAMPLE_DRIFT_MUCH;
        const struct lsm_space_size size = lsm_space_size(fragment->owner->tree, cold->space);
        const uint64_t then = cold->size.entry_count, now = size.entry_count;
        if (MAX(then, now) - MIN(then, now) > then / DRIFT_SHARE) return SAMPLE_DRIFT_MUCH;
        if (size.timestamp_max != cold->size.timestamp_max) drift = SAMPLE_DRIFT_SOME;
    }
    return drift;
}

static bool key_is_cold(const struct fragment *fragment, const struct cold_key *key) {
    return key->size > 0 && (fragment->hash.group_count == 0 ||
                             hash_index_find_hash(&fragment->hash, key->row_hash) == MEMORY_NONE);
}

/* ---- histograms ---- */

static void sample_key(const struct ordered_cursor *cursor, struct buffer *out) {
    size_t at = out->size;
    buffer_append_byte(out, 0);
    ordered_key(cursor, out);
    out->size = MIN(out->size, at + 1 + SAMPLE_KEY_BYTES_MAX);
    out->data[at] = (uint8_t)(out->size - at - 1);
}

static void sample_index(const struct ordered_index *tree, struct buffer *out) {
    uint32_t parts = (uint32_t)MIN(tree->entry_count, (uint64_t)SAMPLE_KEYS_MAX - 1);
    size_t at = out->size;
    struct ordered_cursor cursor;
    buffer_append_byte(out, 0);
    for (uint32_t i = 0; i < parts && ordered_seek_part(tree, i, parts, &cursor); i++) {
        sample_key(&cursor, out);
        out->data[at]++;
    }
    if (parts == 0 || !ordered_seek_last(tree, &cursor)) return;
    sample_key(&cursor, out);
    out->data[at]++;
}

/* A key, and the number of rows from it to the next key of its stratum. */
struct weighted_key {
    struct slice key;
    double rows;
};

struct weighted_keys {
    struct weighted_key items[SAMPLE_KEYS_MAX + COLD_KEYS_MAX];
    uint32_t count;
    double rows;
};

static void keys_add(struct weighted_keys *keys, struct slice key, double rows) {
    keys->items[keys->count++] = (struct weighted_key){key, rows};
    keys->rows += rows;
}

static int keys_compare(const void *a, const void *b) {
    const struct weighted_key *left = a, *right = b;
    return slice_compare(left->key, right->key);
}

static void keys_add_resident(struct weighted_keys *keys, const struct fragment *fragment,
                              uint32_t index, struct arena *arena) {
    struct buffer histogram = buffer_of(arena);
    sample_index(&fragment->indexes[index].tree, &histogram);
    struct reader reader = reader_of(buffer_slice(&histogram));
    const uint32_t count = reader_u8(&reader);
    const double rows = (double)(fragment->row_count - fragment->cold_count);
    for (uint32_t i = 1; i <= count; i++)
        keys_add(keys, reader_take(&reader, reader_u8(&reader)),
                 i < count ? rows / (count - 1) : 0);
}

static void keys_add_cold(struct weighted_keys *keys, const struct fragment *fragment,
                          const struct cold_sample *sample, const struct cold_index *cold) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < SAMPLE_ROWS_MAX; i++) count += key_is_cold(fragment, &cold->keys[i]);
    for (uint32_t i = 0; i < COLD_KEYS_MAX; i++)
        if (key_is_cold(fragment, &cold->keys[i]))
            keys_add(keys, data_at(sample, cold->keys[i].offset, cold->keys[i].size),
                     i < SAMPLE_ROWS_MAX ? (double)fragment->cold_count / count : 0);
}

static void sample_strata(const struct fragment *fragment, uint32_t index,
                          const struct cold_sample *sample, struct buffer *out) {
    const struct cold_index *cold = cold_index_of(sample, fragment->indexes[index].space);
    struct weighted_keys keys = {0};
    if (cold != NULL) {
        keys_add_resident(&keys, fragment, index, out->arena);
        keys_add_cold(&keys, fragment, sample, cold);
    }
    qsort(keys.items, keys.count, sizeof *keys.items, keys_compare);
    const uint32_t count = (uint32_t)MIN(fragment->row_count + 1,
                                         (uint64_t)MIN(keys.count, (uint32_t)SAMPLE_KEYS_MAX));
    buffer_append_byte(out, (uint8_t)count);
    double below = 0;
    for (uint32_t i = 0, at = 0; i < count; i++) {
        /* Half a row keeps rounding errors from choosing the previous key. */
        const double wanted = i == 0 ? 0 : keys.rows * i / (count - 1) + 0.5;
        while (at + 1 < keys.count && below + keys.items[at].rows < wanted)
            below += keys.items[at++].rows;
        buffer_append_byte(out, (uint8_t)keys.items[at].key.size);
        buffer_append(out, keys.items[at].key);
    }
}

void fragment_sample(const struct fragment *fragment, const struct cold_sample *cold,
                     struct buffer *out) {
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        if (fragment_needs_cold_sample(fragment))
            sample_strata(fragment, i, cold, out);
        else
            sample_index(&fragment->indexes[i].tree, out);
    }
}

void fragment_sample_sketches(const struct fragment *fragment, struct buffer *out) {
    static_assert(DISTINCT_KEPT == SKETCH_HASHES_MAX, "a full sketch is recognized by its size");
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        const uint32_t handle = fragment->indexes[i].distinct;
        const struct distinct *sketch =
            handle == MEMORY_NONE ? NULL : memory_at(fragment_memory(fragment), handle);
        const uint32_t count = sketch == NULL ? 0 : sketch->count;
        buffer_append_byte(out, (uint8_t)count);
        for (uint32_t k = 0; k < count; k++) buffer_append_le64(out, sketch->smallest[k]);
    }
}

/* ---- rows ---- */

static struct slice resident_row_at(const struct fragment *fragment, uint32_t place) {
    const struct memory *memory = fragment_memory(fragment);
    struct ordered_cursor cursor;
    if (!ordered_seek_part(&fragment->indexes[0].tree, place, SAMPLE_ROWS_MAX * SHIFTS, &cursor))
        return SLICE_EMPTY;
    const struct row_anchor *row = row_at(memory, ordered_row(&cursor));
    if (anchor_is_part(row) || row->newest == MEMORY_NONE) return SLICE_EMPTY;
    return version_row(version_at(memory, row->newest));
}

static struct slice cold_row_next(const struct fragment *fragment, const struct cold_sample *cold,
                                  uint32_t *number_io) {
    while (*number_io < SAMPLE_ROWS_MAX) {
        const struct cold_key *key = &cold->indexes[0].keys[(*number_io)++];
        if (key->row_size > 0 && key_is_cold(fragment, key))
            return data_at(cold, key->offset + key->size, key->row_size);
    }
    return SLICE_EMPTY;
}

void fragment_sample_rows(const struct fragment *fragment, const struct cold_sample *cold,
                          uint32_t shard, struct buffer *out) {
    const bool has_cold = fragment_needs_cold_sample(fragment);
    if (has_cold && cold == NULL) return;
    const size_t from = out->size;
    const uint32_t count =
        fragment->row_count > SMALL_ROWS_MAX ? SAMPLE_ROWS_MAX : SMALL_SAMPLE_ROWS;
    const uint32_t shift = shard % SHIFTS * (SAMPLE_ROWS_MAX / count);
    for (uint32_t i = 0, resident_count = 0, cold_number = 0; i < count; i++) {
        /* The strata alternate, so that each has its share wherever the sample ends. */
        const bool is_cold =
            has_cold && (i - resident_count) * fragment->row_count < (i + 1) * fragment->cold_count;
        const struct slice bytes =
            is_cold ? cold_row_next(fragment, cold, &cold_number)
                    : resident_row_at(fragment, place_of(resident_count++) * SHIFTS + shift);
        uint8_t size[2];
        if (is_cold && bytes.size == 0) return;
        if (bytes.size == 0 || row_is_stub(bytes) ||
            out->size - from + sizeof size + bytes.size > SAMPLE_ROWS_BYTES)
            continue;
        store_le16(size, (uint16_t)bytes.size);
        buffer_append(out, slice_of(size, sizeof size));
        buffer_append(out, bytes);
    }
}
