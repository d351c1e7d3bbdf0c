/* redo_space.c: preallocation and release of the redo log's segment files.
 *
 *     new segment file:  | batches | zeros |
 *
 *   (REDO-SPACE-1) The file is extended with zeros in large writes, ahead of the batches. Syncing a
 *       batch then does not change the file's size, which would cost a metadata write. Zeros never
 *       overwrite a batch, whether it is complete or in flight.
 *   (REDO-SPACE-2) A write that enters a new page of the file fills that page with zeros after the
 *       batch. For a partial write to an uncached page, the kernel would first read the page from
 *       disk.
 *   - Trimmed files are recycled (redo_map_keep_file), so their space is already allocated.
 */
#include "storage/log/redo_private.h"

struct slice redo_space_take(struct redo_segment *segment, uint64_t offset, uint8_t *batch,
                             size_t size) {
    uint64_t end = offset + size, rest = -end % REDO_PAGE_BYTES;
    segment->file_bytes = MAX(segment->file_bytes, end);
    bool enters_page = size + rest >= REDO_PAGE_BYTES;
    /* Fill a new page, so that the kernel need not read it first (REDO-SPACE-2). */
    size_t zeros = enters_page ? MIN(rest, segment->file_bytes - end) : 0;
    memset(batch + size, 0, zeros);
    return slice_of(batch, size + zeros);
}

void redo_space_extend(struct redo *redo, struct redo_segment *segment, struct effects *out) {
    uint64_t start = segment->number * redo->map.segment_bytes;
    uint64_t used = redo->append_lsn - start;
    CHECK(used <= redo->map.segment_bytes);
    if (redo->extending_to != 0 || segment->file_bytes == redo->map.segment_bytes) return;
    if (segment->file_bytes - used > redo->extend_bytes / 2) return;
    uint64_t size = MIN(redo->extend_bytes, redo->map.segment_bytes - segment->file_bytes);
    redo->extending_to = segment->file_bytes + size;
    redo->extending_number = segment->number;
    struct disk_op op = {.kind = DISK_WRITE,
                         .tag = redo_tag(REDO_TAG_EXTEND, 0),
                         .file = redo_file(segment->file_number),
                         .offset = segment->file_bytes,
                         .bytes = slice_of(redo->zeros, size)};
    effects_disk(out, &op);
}

void redo_space_on_extended(struct redo *redo) {
    CHECK(redo->extending_to != 0);
    struct redo_segment *segment =
        redo_map_segment(&redo->map, redo->extending_number * redo->map.segment_bytes);
    if (segment != NULL) {
        CHECK(segment->file_bytes <= redo->extending_to);
        segment->file_bytes = redo->extending_to;
    }
    redo->extending_to = 0;
}

/* ---- freeing space ---- */

uint64_t redo_space_bytes_since(const struct redo *redo, uint64_t lsn) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < redo->map.segment_count; i++) {
        const struct redo_segment *segment = &redo->map.segments[i];
        uint64_t from = MAX(lsn, segment->number * redo->map.segment_bytes);
        if (segment->end > from) bytes += segment->end - from;
    }
    return bytes;
}

uint64_t redo_space_spare_bytes(struct redo *redo, uint64_t lsn) {
    const struct redo_map *map = &redo->map;
    uint64_t bytes = 0, limit = redo_trim_limit(redo, lsn);
    for (uint32_t i = 0; i < map->free_count; i++) bytes += map->free_files[i].file_bytes;
    for (uint32_t i = 0; i + 1 < map->segment_count; i++)
        if ((map->segments[i].number + 1) * map->segment_bytes <= limit)
            bytes += map->segments[i].file_bytes;
    return bytes;
}

void redo_space_remove(struct redo *redo, uint64_t file_number, struct effects *out) {
    struct disk_op op = {
        .kind = DISK_REMOVE, .tag = redo_tag(REDO_TAG_REMOVE, 0), .file = redo_file(file_number)};
    effects_disk(out, &op);
    redo->removals_begun++;
}

void redo_space_release(struct redo *redo, uint64_t lsn, struct effects *out) {
    struct redo_map *map = &redo->map;
    redo_trim(redo, lsn, out);
    while (map->free_count > 0)
        redo_space_remove(redo, map->free_files[--map->free_count].file_number, out);
}
