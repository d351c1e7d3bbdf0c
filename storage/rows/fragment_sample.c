/* fragment_sample.c: which keys does an index hold, and what is in the rows, about?
 *
 * The planner asks how many rows a range has before it knows which one it will ask about, and
 * cannot wait for each. So it gets, every few seconds, some keys that cut each index into parts of
 * about equal size. They are found by as many ways down the tree, whatever its size, and nothing is
 * kept for them: no change of a row pays, and they are never old.
 *
 * Conditions about other columns it tries on some whole rows. They are found in the same way; an
 * order that halves the gaps each time (0, 8, 4, 12, 2, ..) spreads them well wherever it ends.
 * Shards look at places of their own: a table's rows are in all of them by hash, so at the same
 * places they would all find the same values of a key's first column.
 *
 * A sampled row need not be committed. A commit over several shards is acknowledged while its rows
 * are still prepared, so an ANALYZE TABLE that follows a bulk load would otherwise find none.
 */
#include "storage/rows/fragment_private.h"
#include "wire/request.h"

#define SHIFTS 8 /* of the places in different shards */
/* Each row of the sample costs every plan some time, which only a large table repays. */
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
static_assert((SAMPLE_ROWS_MAX & (SAMPLE_ROWS_MAX - 1)) == 0, "places are bits turned round");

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
