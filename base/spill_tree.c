/* spill_tree.c: a B+ tree with slotted nodes in spill pages.
 *
 *     node:  | header | offsets of the cells, in key order --> ..free.. <-- cells |
 *     cell:  | key size | value size | key | value, or the place of a page |
 *
 * A cell of an inner node has the lowest possible key of a child, and the child's place. The key of
 * its first cell is ignored. A long value has a page of its own. Long keys make their node larger
 * instead, so that a comparison never reads another page.
 *
 * A node without room for a cell is rebuilt as one or two new nodes, which also reclaims its
 * removed cells. Nodes are freed when they are empty, and never merged (Johnson and Shasha,
 * "B-trees with Inserts and Deletes: Why Free-at-Empty Is Better Than Merge-at-Half", JCSS 1993).
 */
#include "base/spill_tree.h"

#include "base/wait.h"
#include "base/yielding_copy.h"

#define NODE_BYTES       ((size_t)8192)
#define ROOT_BYTES_MIN   ((size_t)512)
#define INLINE_BYTES_MAX 2000u
#define VALUE_IN_PAGE    UINT32_MAX /* The value size of a cell that holds a place. */
#define CELL_HEAD_BYTES  8u
#define SEEK_WORK        128 /* WAIT-7 */

struct node {
    uint32_t count, cells_start;
    bool is_leaf;
    uint32_t offsets[];
};

struct cell {
    struct slice key, value;
    bool has_place;
};

/* ---- nodes ---- */

static struct node *node_of(struct spill_page *page) { return (struct node *)(void *)page->bytes; }

static const uint8_t *node_cell_bytes(const struct node *node, uint32_t index) {
    return (const uint8_t *)node + node->offsets[index];
}

static struct slice key_at(const uint8_t *bytes) {
    return slice_of(bytes + CELL_HEAD_BYTES, load_le32(bytes));
}

static struct cell cell_at(const uint8_t *bytes) {
    const struct slice key = key_at(bytes);
    const uint32_t size = load_le32(bytes + 4);
    const bool has_place = size == VALUE_IN_PAGE;
    return (struct cell){
        key, slice_of(key.data + key.size, has_place ? sizeof(struct spill_place) : size),
        has_place};
}

static struct cell node_cell(const struct node *node, uint32_t index) {
    return cell_at(node_cell_bytes(node, index));
}

static struct cell cell_of_page(struct slice key, const struct spill_page *page) {
    return (struct cell){key, slice_of(&page->place, sizeof page->place), true};
}

static struct spill_place cell_place(struct cell cell) {
    struct spill_place place;
    memcpy(&place, cell.value.data, sizeof place);
    return place;
}

/* Returns the room that a cell needs together with its offset. */
static size_t cell_room(struct cell cell) {
    return sizeof(uint32_t) + CELL_HEAD_BYTES + cell.key.size + cell.value.size;
}

static struct spill_page *node_add(struct spill_pages *pages, size_t size) {
    struct spill_page *page = spill_pages_add(pages, size);
    memset(page->bytes, 0, size);
    node_of(page)->cells_start = (uint32_t)size;
    return page;
}

static bool node_has_room(const struct node *node, struct cell cell) {
    return sizeof *node + node->count * sizeof(uint32_t) + cell_room(cell) <= node->cells_start;
}

static void node_insert(struct spill_page *page, uint32_t index, struct cell cell) {
    struct node *node = node_of(page);
    CHECK(node_has_room(node, cell));
    node->cells_start -= (uint32_t)(cell_room(cell) - sizeof(uint32_t));
    uint8_t *bytes = page->bytes + node->cells_start, *key = bytes + CELL_HEAD_BYTES;
    store_le32(bytes, (uint32_t)cell.key.size);
    store_le32(bytes + 4, cell.has_place ? VALUE_IN_PAGE : (uint32_t)cell.value.size);
    if (cell.key.size > 0) memcpy(key, cell.key.data, cell.key.size);
    if (cell.value.size > 0) memcpy(key + cell.key.size, cell.value.data, cell.value.size);
    memmove(&node->offsets[index + 1], &node->offsets[index],
            (node->count++ - index) * sizeof(uint32_t));
    node->offsets[index] = node->cells_start;
    page->is_dirty = true;
}

/* Removes a cell, and the page to which it refers. */
static void node_remove(struct spill_pages *pages, struct spill_page *page, uint32_t index) {
    struct node *node = node_of(page);
    const struct cell cell = node_cell(node, index);
    if (cell.has_place) spill_pages_remove(pages, cell_place(cell));
    /* The bytes of a row that is replaced again and again can be reused without a rebuild. */
    if (node->offsets[index] == node->cells_start)
        node->cells_start += (uint32_t)(cell_room(cell) - sizeof(uint32_t));
    memmove(&node->offsets[index], &node->offsets[index + 1],
            (--node->count - index) * sizeof(uint32_t));
    page->is_dirty = true;
}

/* Returns the number of a leaf's keys before the bound, or the child that contains the bound. */
static uint32_t node_search(const struct node *node, const struct spill_bound *bound) {
    uint32_t low = node->is_leaf ? 0 : 1, high = node->count;
    /* The last key is tried first, because keys often arrive in ascending order. */
    for (uint32_t middle = high - 1; low < high; middle = (low + high) / 2) {
        if (spill_key_is_before(key_at(node_cell_bytes(node, middle)), bound))
            low = middle + 1;
        else
            high = middle;
    }
    return node->is_leaf ? low : low - 1;
}

/* ---- reading ---- */

/* Extends the cursor's path from the node at `place` down to a leaf. */
static enum status descend(struct spill_cursor *cursor, struct spill_place place,
                           const struct spill_bound *bound) {
    for (;;) {
        struct spill_page *page;
        const enum status status = spill_pages_get(cursor->pages, place, &page);
        if (status != STATUS_OK) return status;
        const struct node *node = node_of(page);
        const uint32_t index = node_search(node, bound);
        CHECK(cursor->depth < SPILL_TREE_DEPTH_MAX);
        cursor->levels[cursor->depth++] = (struct spill_level){place, page, index, node->count};
        if (node->is_leaf) return STATUS_OK;
        place = cell_place(node_cell(node, index));
    }
}

enum status spill_tree_seek(const struct spill_tree *tree, struct spill_bound bound,
                            struct spill_cursor *cursor_out) {
    cursor_out->pages = tree->pages;
    cursor_out->depth = 0;
    if (tree->root.size == 0) return STATUS_OK;
    waiter_count(tree->pages->options.waiter, SEEK_WORK);
    const enum status status = spill_pages_trim(tree->pages);
    return status == STATUS_OK ? descend(cursor_out, tree->root, &bound) : status;
}

/* Moves the cursor to the near end of the neighbouring leaf. */
static enum status leaf_leave(struct spill_cursor *cursor, enum spill_direction direction) {
    const bool is_forward = direction == SPILL_FORWARD;
    const struct spill_bound end = {SLICE_EMPTY, is_forward ? SPILL_BEFORE : SPILL_AFTER_PREFIX};
    while (--cursor->depth > 0) {
        struct spill_level *level = &cursor->levels[cursor->depth - 1];
        if (level->index == (is_forward ? level->count - 1 : 0)) continue;
        level->index = is_forward ? level->index + 1 : level->index - 1;
        const enum status status = spill_pages_get(cursor->pages, level->place, &level->page);
        if (status != STATUS_OK) return status;
        return descend(cursor, cell_place(node_cell(node_of(level->page), level->index)), &end);
    }
    return STATUS_END;
}

enum status spill_cursor_step(struct spill_cursor *cursor, enum spill_direction direction,
                              struct slice *key_out) {
    if (cursor->depth == 0) return STATUS_END;
    const bool is_forward = direction == SPILL_FORWARD;
    struct spill_level *leaf = &cursor->levels[cursor->depth - 1];
    enum status status = spill_pages_trim(cursor->pages);
    if (status != STATUS_OK) return status;
    status = leaf->index == (is_forward ? leaf->count : 0)
                 ? leaf_leave(cursor, direction)
                 : spill_pages_get(cursor->pages, leaf->place, &leaf->page);
    if (status != STATUS_OK) return status;
    cursor->cell = node_cell_bytes(node_of(leaf->page), is_forward ? leaf->index++ : --leaf->index);
    *key_out = key_at(cursor->cell);
    return STATUS_OK;
}

enum status spill_cursor_value(const struct spill_cursor *cursor, struct slice *value_out) {
    const struct cell cell = cell_at(cursor->cell);
    struct spill_page *page;
    *value_out = cell.value;
    if (!cell.has_place) return STATUS_OK;
    const enum status status = spill_pages_get(cursor->pages, cell_place(cell), &page);
    if (status == STATUS_OK) *value_out = slice_of(page->bytes, page->place.size);
    return status;
}

/* Finds the path to the key's cell. After NOT_FOUND, it leads to where the cell would belong. */
static enum status find(const struct spill_tree *tree, struct slice key,
                        struct spill_cursor *path) {
    const enum status status = spill_tree_seek(tree, (struct spill_bound){key, SPILL_AFTER}, path);
    if (status != STATUS_OK) return status;
    if (path->depth == 0) return STATUS_NOT_FOUND;
    struct spill_level *leaf = &path->levels[path->depth - 1];
    if (leaf->index == 0) return STATUS_NOT_FOUND;
    path->cell = node_cell_bytes(node_of(leaf->page), leaf->index - 1);
    if (!slice_equal(key_at(path->cell), key)) return STATUS_NOT_FOUND;
    leaf->index--;
    return STATUS_OK;
}

enum status spill_tree_get(const struct spill_tree *tree, struct slice key,
                           struct slice *value_out) {
    struct spill_cursor path;
    const enum status status = find(tree, key, &path);
    return status == STATUS_OK ? spill_cursor_value(&path, value_out) : status;
}

/* ---- writing ---- */

/* The cells of a full node, and one more at `index`. */
struct overflow {
    const struct node *node;
    uint32_t index;
    struct cell cell;
    bool is_append; /* The new key is the largest of the tree. */
};

static struct cell overflow_cell(const struct overflow *cells, uint32_t index) {
    if (index == cells->index) return cells->cell;
    return node_cell(cells->node, index < cells->index ? index : index - 1);
}

static size_t overflow_bytes(const struct overflow *cells, uint32_t from, uint32_t to) {
    size_t bytes = sizeof(struct node);
    for (uint32_t i = from; i < to; i++) bytes += cell_room(overflow_cell(cells, i));
    return bytes;
}

/* Returns how many cells go to the left node. That may be all of them. */
static uint32_t overflow_middle(const struct spill_pages *pages, const struct overflow *cells) {
    const uint32_t count = cells->node->count + 1, count_min = cells->node->is_leaf ? 1 : 2;
    const size_t bytes = overflow_bytes(cells, 0, count);
    /* Spare room delays the next rebuild, but an undo must not split a node that it refills. */
    const size_t spare_bytes = pages->may_overdraw ? 0 : NODE_BYTES / 8;
    if (bytes + spare_bytes <= NODE_BYTES || count < 2 * count_min) return count;
    if (cells->is_append) return count - count_min; /* Ascending keys leave full nodes. */
    uint32_t middle = 0;
    for (size_t left = sizeof(struct node); left < bytes / 2 && middle < count - count_min;
         middle++)
        left += cell_room(overflow_cell(cells, middle));
    return MAX(middle, count_min);
}

static struct spill_page *overflow_build(struct spill_pages *pages, const struct overflow *cells,
                                         uint32_t from, uint32_t to, size_t size_min) {
    struct spill_page *page = node_add(pages, MAX(overflow_bytes(cells, from, to), size_min));
    node_of(page)->is_leaf = cells->node->is_leaf;
    for (uint32_t i = from; i < to; i++) node_insert(page, i - from, overflow_cell(cells, i));
    return page;
}

/* Makes a node the root, or the child to which the path's last level leads. */
static void path_link(struct spill_tree *tree, struct spill_cursor *path, struct spill_page *page) {
    if (path->depth == 0) {
        tree->root = page->place;
        return;
    }
    const struct spill_level *parent = &path->levels[path->depth - 1];
    const struct slice value = node_cell(node_of(parent->page), parent->index).value;
    memcpy(parent->page->bytes + (value.data - parent->page->bytes), &page->place, value.size);
    parent->page->is_dirty = true;
}

/* Gives the tree a new root above `child`, or a first leaf if that is NULL. */
static void root_add(struct spill_tree *tree, struct spill_cursor *path,
                     const struct spill_page *child) {
    struct spill_page *root = node_add(tree->pages, ROOT_BYTES_MIN);
    node_of(root)->is_leaf = child == NULL;
    if (child != NULL) node_insert(root, 0, cell_of_page(SLICE_EMPTY, child));
    tree->root = root->place;
    path->levels[path->depth++] = (struct spill_level){.place = root->place, .page = root};
}

static bool path_is_at_end(const struct spill_cursor *path) {
    for (uint32_t i = 0; i < path->depth; i++)
        if (path->levels[i].index + (i + 1 < path->depth) != path->levels[i].count) return false;
    return true;
}

/* Inserts the cell at the end of the path, and splits nodes upwards as far as necessary. */
static void path_insert(struct spill_tree *tree, struct spill_cursor *path, struct cell cell) {
    const bool is_append = path_is_at_end(path);
    if (path->depth == 0) root_add(tree, path, NULL);
    struct spill_level level = path->levels[--path->depth];
    while (!node_has_room(node_of(level.page), cell)) {
        const struct overflow cells = {node_of(level.page), level.index, cell, is_append};
        const uint32_t count = cells.node->count + 1, middle = overflow_middle(tree->pages, &cells);
        struct spill_page *left =
            overflow_build(tree->pages, &cells, 0, middle, MIN(4 * level.place.size, NODE_BYTES));
        struct spill_page *right =
            middle == count ? NULL : overflow_build(tree->pages, &cells, middle, count, NODE_BYTES);
        spill_pages_remove(tree->pages, level.place);
        path_link(tree, path, left);
        if (right == NULL) return;
        if (path->depth == 0) root_add(tree, path, left);
        cell = cell_of_page(node_cell(node_of(right), 0).key, right);
        level = path->levels[--path->depth];
        level.index++;
    }
    node_insert(level.page, level.index, cell);
}

enum status spill_tree_put(struct spill_tree *tree, struct slice key, struct slice value) {
    struct spill_cursor path;
    enum status status = spill_pages_make_room(tree->pages);
    if (status != STATUS_OK) return status;
    status = find(tree, key, &path);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) return status;
    /* All pages of the path are in memory, so nothing can fail any more (SPILL-TREE-1). */
    if (status == STATUS_OK) {
        const struct spill_level *leaf = &path.levels[path.depth - 1];
        node_remove(tree->pages, leaf->page, leaf->index);
    }
    struct cell cell = {.key = key, .value = value};
    if (value.size > INLINE_BYTES_MAX) {
        struct spill_page *page = spill_pages_add(tree->pages, value.size);
        yielding_copy(tree->pages->options.waiter, page->bytes, value);
        cell = cell_of_page(key, page);
    }
    path_insert(tree, &path, cell);
    return STATUS_OK;
}

enum status spill_tree_remove(struct spill_tree *tree, struct slice key) {
    struct spill_cursor path;
    const enum status status = find(tree, key, &path);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    while (path.depth > 0) {
        const struct spill_level *level = &path.levels[--path.depth];
        node_remove(tree->pages, level->page, level->index);
        if (node_of(level->page)->count > 0) return STATUS_OK;
    }
    spill_pages_remove(tree->pages, tree->root);
    *tree = spill_tree_of(tree->pages);
    return STATUS_OK;
}
