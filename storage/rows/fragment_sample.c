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
 */
#include "storage/rows/fragment_private.h"
#include "wire/request.h"

#define SHIFTS 8 /* different offsets of the sample positions among shards */
/* Each sampled row adds to the planning time of every query, so a small fragment gives a smaller
 * sample. */
#define SMALL_ROWS_MAX    2048
#define SMALL_SAMPLE_ROWS 16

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

void fragment_sample(const struct fragment *fragment, struct buffer *out) {
    for (uint32_t i = 0; i < fragment->index_count; i++)
        sample_index(&fragment->indexes[i].tree, out);
}

static uint32_t place_of(uint32_t number) {
    uint32_t place = 0;
    for (uint32_t bit = 1; bit < SAMPLE_ROWS_MAX; bit *= 2, number /= 2)
        place = place * 2 + number % 2;
    return place;
}
static_assert((SAMPLE_ROWS_MAX & (SAMPLE_ROWS_MAX - 1)) == 0, "bit reversal needs a power of two");

void fragment_sample_rows(const struct fragment *fragment, uint32_t shard, struct buffer *out) {
    const struct fragments *owner = fragment->owner;
    const size_t from = out->size;
    const uint32_t count =
        fragment->row_count > SMALL_ROWS_MAX ? SAMPLE_ROWS_MAX : SMALL_SAMPLE_ROWS;
    for (uint32_t i = 0; i < count && fragment->index_count > 0; i++) {
        struct ordered_cursor cursor;
        uint8_t size[2];
        uint32_t place = place_of(i) * SHIFTS + shard % SHIFTS * (SAMPLE_ROWS_MAX / count);
        if (!ordered_seek_part(&fragment->indexes[0].tree, place, SAMPLE_ROWS_MAX * SHIFTS,
                               &cursor))
            return;
        const struct row_anchor *row = row_at(owner->memory, ordered_row(&cursor));
        if (anchor_is_part(row) || row->newest == MEMORY_NONE) continue;
        const struct version *version = version_at(owner->memory, row->newest);
        if (version_is_tombstone(version)) continue;
        const struct slice bytes = version_row(version);
        if (out->size - from + sizeof size + bytes.size > SAMPLE_ROWS_BYTES) continue;
        store_le16(size, (uint16_t)bytes.size);
        buffer_append(out, slice_of(size, sizeof size));
        buffer_append(out, bytes);
    }
}
