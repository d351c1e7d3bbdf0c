/* estimate.c: sizes from the descriptions of files, and sampling by weighted descents.
 *
 * A descent chooses a file, a section and a block, each in proportion to its entries. It then
 * rejects an entry that a newer one has replaced, so that each live key is equally likely (Olken
 * and Rotem, "Random Sampling from B+ Trees", VLDB 1989).
 */
#include "storage/lsm/estimate.h"

#include "row/format/stub.h"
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

/* A cached block, and the range of its entries that may belong to the sampled key space. */
struct space_block {
    const struct sorted_block *block;
    enum block_depth depth;
    uint32_t begin, end;
};

/* The sampled key space in one file. */
struct descent {
    struct block_cache *cache;
    struct sorted_file *file;
    uint64_t space;
};

static uint32_t space_begin(const struct sorted_block *block, uint64_t space) {
    uint8_t key[FULL_KEY_SPACE_BYTES];
    store_be64(key, space);
    return sorted_block_find(block, slice_of(key, sizeof key), 0);
}

static enum status space_block_get(const struct descent *descent, struct block_reference reference,
                                   enum block_depth depth, struct space_block *block_out) {
    const struct sorted_block *block;
    const enum block_use use = depth == DEPTH_DATA ? BLOCK_FOR_SCAN : BLOCK_FOR_INDEX;
    const enum status status =
        block_cache_get(descent->cache, descent->file, &reference, use, &block);
    if (status != STATUS_OK) return status;
    /* The first child whose separator is beyond the key space may still begin within it. */
    const uint32_t end = space_begin(block, descent->space + 1) + (depth != DEPTH_DATA);
    *block_out = (struct space_block){block, depth, space_begin(block, descent->space),
                                      MIN(end, block->count)};
    return STATUS_OK;
}

/* Counts a child's entries in the key space. Only the first and the last child can also hold other
 * spaces. Their own totals would give the ends of a small index most of its sample. */
static enum status child_weigh(const struct descent *descent, const struct space_block *parent,
                               uint32_t index, uint32_t *weight_out) {
    const struct block_reference reference = sorted_block_child(parent->block, index);
    const bool is_edge = index == parent->begin || index + 1 == parent->end;
    *weight_out = reference.entry_count;
    if (!is_edge || descent->file->space_count == 1) return STATUS_OK;
    struct space_block child;
    const enum status status = space_block_get(descent, reference, parent->depth + 1, &child);
    if (status == STATUS_OK) *weight_out = child.end - child.begin;
    return status;
}

static enum status choose_child(const struct descent *descent, const struct space_block *parent,
                                double *place_io, uint32_t *index_out) {
    double left = 0;
    uint32_t index, weight = 0;
    for (index = parent->begin; index < parent->end; index++) {
        const enum status status = child_weigh(descent, parent, index, &weight);
        if (status != STATUS_OK) return status;
        left += *place_io * weight;
    }
    for (index = parent->begin;; index++, left -= weight) {
        const enum status status = child_weigh(descent, parent, index, &weight);
        if (status != STATUS_OK) return status;
        if (left < weight || index + 1 == parent->end) break;
    }
    *place_io = left / MAX(weight, 1u);
    *index_out = index;
    return STATUS_OK;
}

static enum status choose_entry(struct lsm_tree *tree, uint64_t space, double place,
                                struct buffer *key, struct file_entry *entry_out) {
    const struct descent descent = {tree->lsm->cache, choose_file(tree, space, &place), space};
    if (descent.file == NULL) return STATUS_NOT_FOUND;
    struct block_reference reference = descent.file->root;
    for (enum block_depth depth = DEPTH_ROOT;; depth++) {
        struct space_block at;
        enum status status = space_block_get(&descent, reference, depth, &at);
        if (status != STATUS_OK) return status;
        if (at.begin >= at.end) return STATUS_NOT_FOUND;
        if (depth == DEPTH_DATA) {
            const uint32_t index = at.begin + choose_evenly(at.end - at.begin, &place);
            sorted_block_entry(at.block, index, key, entry_out);
            return STATUS_OK;
        }
        uint32_t child = 0;
        status = choose_child(&descent, &at, &place, &child);
        if (status != STATUS_OK) return status;
        if (depth == DEPTH_INDEX && sorted_block_repeated(at.block, child, key, entry_out) &&
            row_is_part(entry_out->version.value) && full_key_space(entry_out->full_key) == space)
            return STATUS_OK;
        reference = sorted_block_child(at.block, child);
    }
}

static bool head_is_of_part(const void *context, struct slice key, struct slice head) {
    (void)context, (void)key;
    return row_is_part(head);
}

/* Works like lsm_get, but does not read the part of a long value, which no sample keeps. */
static enum status part_get(struct lsm_tree *tree, const struct lsm_key *key, struct arena *arena,
                            struct lsm_history *history_out) {
    const struct lsm_range range = {key->space,
                                    {key->bytes, LSM_BEFORE},
                                    {key->bytes, LSM_AFTER},
                                    .heads.suffices = head_is_of_part};
    const enum status status = lsm_cursor_next(lsm_cursor_open(tree, &range, arena), history_out);
    return status == STATUS_END ? STATUS_NOT_FOUND : status;
}

enum status lsm_sample(struct lsm_tree *tree, uint64_t space, double place, struct arena *arena,
                       struct lsm_history *history_out) {
    struct buffer full_key = buffer_of(arena);
    struct file_entry entry;
    enum status status = choose_entry(tree, space, place, &full_key, &entry);
    if (status != STATUS_OK) return status;
    if (entry.has_newer || entry.version.is_tombstone) return STATUS_NOT_FOUND;
    const struct lsm_key key = file_entry_key(&entry);
    status = row_is_part(entry.version.value) ? part_get(tree, &key, arena, history_out)
                                              : lsm_get(tree, &key, UINT64_MAX, arena, history_out);
    if (status != STATUS_OK) return status;
    const struct lsm_version *newest = &history_out->versions[0];
    const bool is_live = !newest->is_tombstone && newest->timestamp == entry.version.timestamp;
    return is_live ? STATUS_OK : STATUS_NOT_FOUND;
}
