/* estimate.c: sizes from the descriptions of files, and sampling by weighted descents.
 *
 * A descent chooses a file, a section and a block, each in proportion to its entries. It then
 * rejects an entry that a newer one has replaced, so that each live key is equally likely (Olken
 * and Rotem, "Random Sampling from B+ Trees", VLDB 1989).
 */
#include "storage/lsm/estimate.h"

#include "storage/lsm/private.h"
#include "storage/lsm/sorted_block.h"
#include "storage/lsm/view.h"

/* In a run with many more files than this, one file stands for its neighbours. */
#define EXAMINED_FILES 128

static uint32_t stride_of(struct sorted_run files) { return (files.count / EXAMINED_FILES) | 1; }

uint64_t lsm_tree_plain_bytes(const struct lsm_tree *tree) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < tree->run_count; i++) bytes += tree->runs[i].plain_bytes;
    return bytes;
}

struct lsm_space_size lsm_space_size(const struct lsm_tree *tree, uint64_t space) {
    struct lsm_space_size size = {0};
    for (uint32_t age = 0; age < tree->view_count; age++) {
        const struct sorted_run files = run_of_space(tree->view[age], space);
        for (uint32_t i = 0; i < files.count; i += stride_of(files)) {
            const uint32_t count = MIN(stride_of(files), files.count - i);
            const struct listed_space part = sorted_file_space(files.files[i], space);
            if (part.entry_count == 0) continue;
            size.plain_bytes += count * part.plain_bytes;
            size.entry_count += count * part.entry_count;
            size.value_count +=
                count * (part.entry_count - MIN(part.entry_count, part.tombstone_count));
            size.timestamp_max = MAX(size.timestamp_max, files.files[i]->timestamp_max);
        }
    }
    return size;
}

/* ---- sampling; each choice turns *place_io into the place within the chosen item ---- */

static uint32_t choose_evenly(uint32_t count, double *place_io) {
    const uint32_t index = MIN((uint32_t)(*place_io * count), count - 1);
    *place_io = *place_io * count - index;
    return index;
}

static struct sorted_file *choose_file(const struct lsm_tree *tree, uint64_t space,
                                       double *place_io) {
    double left = *place_io * (double)lsm_space_size(tree, space).entry_count;
    for (uint32_t age = 0; age < tree->view_count; age++) {
        const struct sorted_run files = run_of_space(tree->view[age], space);
        for (uint32_t i = 0; i < files.count; i += stride_of(files)) {
            const uint32_t count = MIN(stride_of(files), files.count - i);
            const double weight =
                (double)(count * sorted_file_space(files.files[i], space).entry_count);
            if (left < weight) {
                *place_io = left / weight;
                return files.files[i + choose_evenly(count, place_io)];
            }
            left -= weight;
        }
    }
    return NULL;
}

static struct block_reference choose_child(const struct sorted_block *block, uint32_t begin,
                                           uint32_t end, double *place_io) {
    double left = 0;
    for (uint32_t i = begin; i < end; i++)
        left += *place_io * sorted_block_child(block, i).entry_count;
    struct block_reference child = sorted_block_child(block, begin);
    while (++begin < end && left >= child.entry_count) {
        left -= child.entry_count;
        child = sorted_block_child(block, begin);
    }
    *place_io = left / MAX(child.entry_count, 1u);
    return child;
}

static uint32_t space_begin(const struct sorted_block *block, uint64_t space) {
    uint8_t key[FULL_KEY_SPACE_BYTES];
    store_be64(key, space);
    return sorted_block_find(block, slice_of(key, sizeof key), 0);
}

static enum status choose_entry(struct lsm_tree *tree, uint64_t space, double place,
                                struct buffer *key, struct file_entry *entry_out) {
    struct sorted_file *file = choose_file(tree, space, &place);
    if (file == NULL) return STATUS_NOT_FOUND;
    struct block_reference reference = file->root;
    for (enum block_depth depth = DEPTH_ROOT;; depth++) {
        const struct sorted_block *block;
        const enum block_use use = depth == DEPTH_DATA ? BLOCK_FOR_SCAN : BLOCK_FOR_INDEX;
        const enum status status = block_cache_get(tree->lsm->cache, file, &reference, use, &block);
        if (status != STATUS_OK) return status;
        /* The first child whose separator is beyond the key space may still begin within it. */
        const uint32_t begin = space_begin(block, space);
        const uint32_t end =
            MIN(space_begin(block, space + 1) + (depth != DEPTH_DATA), block->count);
        if (begin >= end) return STATUS_NOT_FOUND;
        if (depth == DEPTH_DATA) {
            sorted_block_entry(block, begin + choose_evenly(end - begin, &place), key, entry_out);
            return STATUS_OK;
        }
        reference = choose_child(block, begin, end, &place);
    }
}

enum status lsm_sample(struct lsm_tree *tree, uint64_t space, double place, struct arena *arena,
                       struct lsm_history *history_out) {
    struct buffer full_key = buffer_of(arena);
    struct file_entry entry;
    enum status status = choose_entry(tree, space, place, &full_key, &entry);
    if (status != STATUS_OK) return status;
    if (entry.has_newer || entry.version.is_tombstone) return STATUS_NOT_FOUND;
    const struct lsm_key key = file_entry_key(&entry);
    status = lsm_get(tree, &key, UINT64_MAX, arena, history_out);
    if (status != STATUS_OK) return status;
    const struct lsm_version *newest = &history_out->versions[0];
    const bool is_live = !newest->is_tombstone && newest->timestamp == entry.version.timestamp;
    return is_live ? STATUS_OK : STATUS_NOT_FOUND;
}
