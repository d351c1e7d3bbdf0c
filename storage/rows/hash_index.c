/* hash_index.c: linear hashing with buckets of one cache line.
 *
 * Linear hashing grows the table one bucket at a time, so no insert pays for a full rehash (Litwin,
 * "Linear Hashing: A New Tool for File and Table Addressing", VLDB 1980). The buckets, called
 * groups here, lie in segments under a directory (Larson, "Dynamic Hash Tables", CACM 1988):
 *
 *   root -> | directory page |..      directory page -> | segment |.. x 256
 *   segment -> | group |.. x 64       group, one cache line: | 12 tags | overflow | 12 rows |
 *
 * A tag is 8 bits of the hash, and 0 marks an empty entry. A lookup reads only the rows whose tag
 * matches, which is about 1 in 255 of the other rows in its group.
 *
 * With 2^level <= group_count < 2^(level + 1), the groups below group_count - 2^level have been
 * split in this round. When the groups are more than two thirds full on average, an insert splits
 * the next group into itself and a new last group, which rehashes about a dozen rows. Segments and
 * directory pages are allocated when the last group first needs them. The root doubles in size, and
 * takes 32 KiB at a billion rows.
 *
 *   (HASH-INDEX-1) A hash's group is given by its bits 32 and up, modulo 2^(level + 1), minus
 *       2^level if that group does not exist yet. The tag is bits 24 to 31. The topmost bits choose
 *       the shard (key_bucket), so they vary least within a fragment and are used last.
 *   (HASH-INDEX-2) A split never allocates overflow groups, because those of the old group suffice
 *       for both new chains.
 *   (HASH-INDEX-3) When memory is short, groups are not split. Overflow chains then grow longer,
 *       but the index stays correct.
 *
 * When the groups are less than a sixth full, a removal undoes the last split. Otherwise each table
 * that has once filled the cache would keep a part of it.
 */
#include "storage/rows/hash_index.h"

#include "base/hash.h"
#include "storage/rows/memory_compact.h"

enum {
    GROUP_ENTRIES = 12,
    GROUP_ENTRIES_MEAN = 8,   /* a higher mean number of entries per bucket triggers a split */
    GROUP_ENTRIES_SPARSE = 2, /* a lower one triggers a merge */
    SEGMENT_GROUPS = 64,
    DIRECTORY_SEGMENTS = 256,
    ROOT_PAGES_FIRST = 4,
    LEVEL_FIRST = 6,
};

struct hash_group {
    uint8_t tags[GROUP_ENTRIES];
    uint32_t overflow; /* handle of the next group in the chain, or MEMORY_NONE */
    uint32_t rows[GROUP_ENTRIES];
};
static_assert(sizeof(struct hash_group) == 64, "one cache line");
static_assert(1 << LEVEL_FIRST == SEGMENT_GROUPS, "a new index has one full segment");

#define SEGMENT_BYTES   (SEGMENT_GROUPS * sizeof(struct hash_group))
#define DIRECTORY_BYTES (DIRECTORY_SEGMENTS * sizeof(uint32_t))

static const uint64_t every_byte = 0x0101010101010101;

/* ---- addressing ---- */

static uint8_t tag_of(uint64_t hash) {
    uint8_t tag = (uint8_t)(hash >> 24);
    return tag != 0 ? tag : 1;
}

/* Returns the number of the bucket (group) that holds the entries with this hash (HASH-INDEX-1). */
static uint32_t group_of(const struct row_hash_index *index, uint64_t hash) {
    uint32_t half = 1u << index->level;
    uint32_t group = (uint32_t)(hash >> 32) & (2 * half - 1);
    return group < index->group_count ? group : group & (half - 1);
}

static uint32_t *directory_slot(const struct row_hash_index *index, uint32_t segment) {
    const uint32_t *root = memory_at(index->memory, index->root);
    uint32_t *page = memory_at(index->memory, root[segment / DIRECTORY_SEGMENTS]);
    return &page[segment % DIRECTORY_SEGMENTS];
}

static struct hash_group *group_at(const struct row_hash_index *index, uint32_t group) {
    uint32_t segment = *directory_slot(index, group / SEGMENT_GROUPS);
    struct hash_group *groups = memory_at(index->memory, segment);
    return &groups[group % SEGMENT_GROUPS];
}

static struct hash_group *group_overflow(const struct row_hash_index *index,
                                         const struct hash_group *group) {
    if (group->overflow == MEMORY_NONE) return NULL;
    return memory_at(index->memory, group->overflow);
}

/* Compares several tags at once, and returns a word with bit 8 * n + 7 set for each entry n whose
 * tag equals `tag`. The lowest set bit is exact, but higher ones may be false positives, so callers
 * must verify them. `from` is 0 for the first eight tags and 8 for the last four. */
static uint64_t group_match(const struct hash_group *group, uint8_t tag, uint32_t from) {
    uint64_t tags = from == 0 ? load_le64(group->tags) : load_le32(group->tags + 8);
    uint64_t ends = from == 0 ? every_byte << 7 : every_byte << 7 & UINT32_MAX;
    uint64_t differs = tags ^ every_byte * tag;
    return (differs - every_byte) & ~differs & ends;
}

/* Returns the index of the group's first empty entry, or GROUP_ENTRIES if it is full. */
static uint32_t group_empty_place(const struct hash_group *group) {
    uint64_t low = group_match(group, 0, 0);
    if (low != 0) return (uint32_t)__builtin_ctzll(low) / 8;
    uint64_t high = group_match(group, 0, 8);
    if (high != 0) return 8 + (uint32_t)__builtin_ctzll(high) / 8;
    return GROUP_ENTRIES;
}

static bool group_is_empty(const struct hash_group *group) {
    return load_le64(group->tags) == 0 && load_le32(group->tags + 8) == 0;
}

/* ---- open and close ---- */

static enum status hash_index_add_segment(struct row_hash_index *index, enum memory_need need);

enum status hash_index_open(struct row_hash_index *index, struct memory *memory,
                            enum memory_need need) {
    CHECK(memory != NULL);
    *index = (struct row_hash_index){.memory = memory, .root_capacity = ROOT_PAGES_FIRST};
    enum status status =
        memory_take(memory, ROOT_PAGES_FIRST * sizeof(uint32_t), need, &index->root);
    if (status != STATUS_OK) return status;
    status = hash_index_add_segment(index, need);
    if (status != STATUS_OK) {
        memory_give(memory, index->root, ROOT_PAGES_FIRST * sizeof(uint32_t));
        return status;
    }
    index->group_count = SEGMENT_GROUPS;
    index->level = LEVEL_FIRST;
    CHECK(index->segment_count == 1);
    return STATUS_OK;
}

static void group_give_overflow(struct row_hash_index *index, struct hash_group *group) {
    while (group->overflow != MEMORY_NONE) {
        uint32_t handle = group->overflow;
        struct hash_group *next = memory_at(index->memory, handle);
        group->overflow = next->overflow;
        memory_give(index->memory, handle, sizeof(*next));
        CHECK(index->overflow_count > 0);
        index->overflow_count--;
    }
}

static void hash_index_drop_segment(struct row_hash_index *index) {
    CHECK(index->segment_count > 0);
    uint32_t segment = --index->segment_count;
    uint32_t *slot = directory_slot(index, segment);
    struct hash_group *groups = memory_at(index->memory, *slot);
    for (uint32_t i = 0; i < SEGMENT_GROUPS; i++) group_give_overflow(index, &groups[i]);
    memory_give(index->memory, *slot, SEGMENT_BYTES);
    *slot = MEMORY_NONE;
    if (segment % DIRECTORY_SEGMENTS != 0) return;
    const uint32_t *root = memory_at(index->memory, index->root);
    memory_give(index->memory, root[segment / DIRECTORY_SEGMENTS], DIRECTORY_BYTES);
}

bool hash_index_close(struct row_hash_index *index, uint32_t budget) {
    CHECK(budget > 0);
    index->entry_count = 0;
    index->group_count = 0;
    for (; index->segment_count > 0 && budget > 0; budget--) hash_index_drop_segment(index);
    if (index->segment_count > 0) return false;
    if (index->root != MEMORY_NONE)
        memory_give(index->memory, index->root, index->root_capacity * sizeof(uint32_t));
    index->root = MEMORY_NONE;
    CHECK(index->overflow_count == 0);
    return true;
}

uint32_t hash_index_take(struct row_hash_index *index, uint32_t *budget) {
    for (; index->group_count > 0 && *budget > 0; index->group_count--, (*budget)--) {
        struct hash_group *group = group_at(index, index->group_count - 1);
        for (; group != NULL; group = group_overflow(index, group)) {
            for (uint32_t i = 0; i < GROUP_ENTRIES; i++) {
                if (group->tags[i] == 0) continue;
                CHECK(index->entry_count > 0);
                index->entry_count--;
                group->tags[i] = 0;
                return group->rows[i];
            }
        }
    }
    CHECK(index->entry_count == 0 || index->group_count > 0);
    return MEMORY_NONE;
}

uint64_t hash_index_bytes(const struct row_hash_index *index) {
    CHECK(index->segment_count > 0);
    uint64_t directories = (index->segment_count - 1) / DIRECTORY_SEGMENTS + 1;
    return index->segment_count * SEGMENT_BYTES + directories * DIRECTORY_BYTES +
           index->overflow_count * sizeof(struct hash_group) +
           index->root_capacity * sizeof(uint32_t);
}

/* ---- find ---- */

uint32_t hash_index_find(const struct row_hash_index *index, struct slice key, uint64_t hash) {
    CHECK(index->group_count > 0);
    CHECK(key.size <= UINT16_MAX);
    uint8_t tag = tag_of(hash);
    const struct hash_group *group = group_at(index, group_of(index, hash));
    for (; group != NULL; group = group_overflow(index, group)) {
        for (uint32_t from = 0; from <= 8; from += 8) {
            uint64_t matches = group_match(group, tag, from);
            for (; matches != 0; matches &= matches - 1) {
                uint32_t row = group->rows[from + (uint32_t)__builtin_ctzll(matches) / 8];
                const struct row_anchor *anchor = row_at(index->memory, row);
                if (row != MEMORY_NONE && slice_equal(row_key(anchor), key)) return row;
            }
        }
    }
    return MEMORY_NONE;
}

uint32_t hash_index_find_hash(const struct row_hash_index *index, uint64_t hash) {
    CHECK(index->group_count > 0);
    const struct hash_group *group = group_at(index, group_of(index, hash));
    for (; group != NULL; group = group_overflow(index, group)) {
        for (uint32_t i = 0; i < GROUP_ENTRIES; i++) {
            if (group->tags[i] == tag_of(hash) &&
                hash_bytes(row_key(row_at(index->memory, group->rows[i]))) == hash)
                return group->rows[i];
        }
    }
    return MEMORY_NONE;
}

void hash_index_fetch(const struct row_hash_index *index, uint64_t hash) {
    CHECK(index->group_count > 0);
    __builtin_prefetch(group_at(index, group_of(index, hash)));
}

uint32_t hash_index_guess(const struct row_hash_index *index, uint64_t hash) {
    CHECK(index->group_count > 0);
    const struct hash_group *group = group_at(index, group_of(index, hash));
    for (uint32_t from = 0; from <= 8; from += 8) {
        const uint64_t matches = group_match(group, tag_of(hash), from);
        if (matches != 0) return group->rows[from + (uint32_t)__builtin_ctzll(matches) / 8];
    }
    return MEMORY_NONE;
}

/* ---- growth ---- */

static enum status hash_index_grow_root(struct row_hash_index *index, enum memory_need need) {
    uint32_t grown, size = index->root_capacity * (uint32_t)sizeof(uint32_t);
    enum status status = memory_take(index->memory, 2 * size, need, &grown);
    if (status != STATUS_OK) return status;
    memcpy(memory_at(index->memory, grown), memory_at(index->memory, index->root), size);
    memory_give(index->memory, index->root, size);
    index->root = grown;
    index->root_capacity *= 2;
    return STATUS_OK;
}

static enum status hash_index_add_directory(struct row_hash_index *index, enum memory_need need) {
    CHECK(index->segment_count % DIRECTORY_SEGMENTS == 0);
    uint32_t page_number = index->segment_count / DIRECTORY_SEGMENTS, page;
    CHECK(page_number <= index->root_capacity);
    if (page_number == index->root_capacity) {
        enum status status = hash_index_grow_root(index, need);
        if (status != STATUS_OK) return status;
    }
    enum status status = memory_take(index->memory, DIRECTORY_BYTES, need, &page);
    if (status != STATUS_OK) return status;
    uint32_t *root = memory_at(index->memory, index->root);
    root[page_number] = page;
    return STATUS_OK;
}

static enum status hash_index_add_segment(struct row_hash_index *index, enum memory_need need) {
    uint32_t segment;
    enum status status = memory_take(index->memory, SEGMENT_BYTES, need, &segment);
    if (status != STATUS_OK) return status;
    if (index->segment_count % DIRECTORY_SEGMENTS == 0) {
        status = hash_index_add_directory(index, need);
        if (status != STATUS_OK) {
            memory_give(index->memory, segment, SEGMENT_BYTES);
            return status;
        }
    }
    memset(memory_at(index->memory, segment), 0, SEGMENT_BYTES);
    *directory_slot(index, index->segment_count) = segment;
    index->segment_count++;
    return STATUS_OK;
}

/* The state of a bucket split. It distributes the old bucket's entries over two buckets, and reuses
 * the old bucket's overflow groups for their overflow chains. */
struct split {
    struct row_hash_index *index;
    struct hash_group *tails[2];
    uint32_t spare; /* list of reusable overflow groups, linked by `overflow` */
};

static void split_append(struct split *split, uint32_t side, uint8_t tag, uint32_t row) {
    struct hash_group *tail = split->tails[side];
    uint32_t place = group_empty_place(tail);
    if (place == GROUP_ENTRIES) {
        /* A split needs no allocation, because the old bucket's overflow groups always suffice for
         * both new buckets (HASH-INDEX-2). */
        CHECK(split->spare != MEMORY_NONE);
        tail->overflow = split->spare;
        tail = memory_at(split->index->memory, tail->overflow);
        split->spare = tail->overflow;
        *tail = (struct hash_group){0};
        split->tails[side] = tail;
        place = 0;
    }
    CHECK(tail->tags[place] == 0);
    tail->tags[place] = tag;
    tail->rows[place] = row;
}

static void split_group(struct split *split, const struct hash_group *old, uint32_t new_group) {
    const struct memory *memory = split->index->memory;
    for (uint32_t i = 0; i < GROUP_ENTRIES; i++)
        if (old->tags[i] != 0) __builtin_prefetch(memory_at(memory, old->rows[i]));
    for (uint32_t i = 0; i < GROUP_ENTRIES; i++) {
        if (old->tags[i] == 0) continue;
        uint64_t hash = hash_bytes(row_key(row_at(memory, old->rows[i])));
        CHECK(tag_of(hash) == old->tags[i]);
        split_append(split, group_of(split->index, hash) == new_group, old->tags[i], old->rows[i]);
    }
}

/* Performs one step of linear hashing: splits the next bucket (group) in order into itself and a
 * new last bucket. */
static void hash_index_split(struct row_hash_index *index) {
    uint32_t new_group = index->group_count, old_group = new_group - (1u << index->level);
    CHECK(old_group < 1u << index->level);
    struct hash_group *base = group_at(index, old_group), old = *base;
    struct split split = {.index = index, .tails = {base, group_at(index, new_group)}};
    index->group_count++;
    *base = (struct hash_group){0};
    CHECK(group_is_empty(split.tails[1]));
    for (;;) {
        uint32_t next = old.overflow;
        split_group(&split, &old, new_group);
        if (next == MEMORY_NONE) break;
        struct hash_group *group = memory_at(index->memory, next);
        old = *group;
        group->overflow = split.spare; /* its entries were copied, so it can be reused */
        split.spare = next;
    }
    struct hash_group spares = {.overflow = split.spare};
    group_give_overflow(index, &spares);
    if (index->group_count == 2u << index->level) index->level++;
}

static void hash_index_grow(struct row_hash_index *index, enum memory_need need) {
    if (index->entry_count <= (uint64_t)index->group_count * GROUP_ENTRIES_MEAN) return;
    if (index->group_count == UINT32_MAX) return;
    if (index->group_count == index->segment_count * SEGMENT_GROUPS) {
        CHECK(index->group_count % SEGMENT_GROUPS == 0);
        /* Without memory for a new segment, skip the split (HASH-INDEX-3). */
        if (hash_index_add_segment(index, need == MEMORY_APPLY ? need : MEMORY_GROW) != STATUS_OK)
            return;
    }
    hash_index_split(index);
}

/* ---- insert and remove ---- */

static enum status group_add_overflow(struct row_hash_index *index, struct hash_group *tail,
                                      enum memory_need need) {
    uint32_t handle;
    CHECK(tail->overflow == MEMORY_NONE);
    enum status status = memory_take(index->memory, sizeof(*tail), need, &handle);
    if (status != STATUS_OK) return status;
    struct hash_group *group = memory_at(index->memory, handle);
    *group = (struct hash_group){0};
    tail->overflow = handle;
    index->overflow_count++;
    return STATUS_OK;
}

enum status hash_index_insert(struct row_hash_index *index, uint64_t hash, uint32_t row,
                              enum memory_need need) {
    CHECK(index->group_count > 0);
    CHECK(row != MEMORY_NONE);
    struct hash_group *group = group_at(index, group_of(index, hash));
    uint32_t place = group_empty_place(group);
    while (place == GROUP_ENTRIES) {
        if (group->overflow == MEMORY_NONE) {
            enum status status = group_add_overflow(index, group, need);
            if (status != STATUS_OK) return status;
        }
        group = group_overflow(index, group);
        place = group_empty_place(group);
    }
    group->tags[place] = tag_of(hash);
    group->rows[place] = row;
    index->entry_count++;
    hash_index_grow(index, need);
    return STATUS_OK;
}

static uint32_t group_entry_count(const struct hash_group *group) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < GROUP_ENTRIES; i++) count += group->tags[i] != 0;
    return count;
}

/* Appends the last group to the chain from which it was split, unless memory is lacking. */
static void hash_index_merge(struct row_hash_index *index) {
    const uint32_t number = index->group_count - 1;
    const uint32_t level = index->level - (number < 1u << index->level);
    struct hash_group *last = group_at(index, number);
    struct hash_group *tail = group_at(index, number - (1u << level));
    while (tail->overflow != MEMORY_NONE) tail = group_overflow(index, tail);
    if (group_entry_count(tail) + group_entry_count(last) > GROUP_ENTRIES) {
        if (group_add_overflow(index, tail, MEMORY_APPLY) != STATUS_OK) return;
        tail = group_overflow(index, tail);
    }
    struct split merge = {.index = index, .tails = {tail}};
    for (uint32_t i = 0; i < GROUP_ENTRIES; i++)
        if (last->tags[i] != 0) split_append(&merge, 0, last->tags[i], last->rows[i]);
    tail->overflow = last->overflow;
    *last = (struct hash_group){0};
    index->group_count = number;
    index->level = level;
    if (number % SEGMENT_GROUPS == 0) hash_index_drop_segment(index);
}

void hash_index_remove(struct row_hash_index *index, uint64_t hash, uint32_t row) {
    CHECK(index->entry_count > 0);
    if (index->entry_count < (uint64_t)index->group_count * GROUP_ENTRIES_SPARSE &&
        index->group_count > SEGMENT_GROUPS)
        hash_index_merge(index);
    struct hash_group *group = group_at(index, group_of(index, hash)), *before = NULL;
    for (; group != NULL; before = group, group = group_overflow(index, group)) {
        uint32_t place = 0;
        while (place < GROUP_ENTRIES && (group->tags[place] == 0 || group->rows[place] != row))
            place++;
        if (place == GROUP_ENTRIES) continue;
        CHECK(group->tags[place] == tag_of(hash));
        group->tags[place] = 0;
        group->rows[place] = MEMORY_NONE;
        index->entry_count--;
        if (before == NULL || !group_is_empty(group)) return;
        uint32_t handle = before->overflow;
        before->overflow = group->overflow;
        memory_give(index->memory, handle, sizeof(*group));
        index->overflow_count--;
        return;
    }
    UNREACHABLE(); /* the caller guarantees that the entry exists */
}

void hash_index_move(struct row_hash_index *index, uint64_t hash, uint32_t row, uint32_t moved) {
    struct hash_group *group = group_at(index, group_of(index, hash));
    for (; group != NULL; group = group_overflow(index, group)) {
        for (uint32_t place = 0; place < GROUP_ENTRIES; place++) {
            if (group->tags[place] == 0 || group->rows[place] != row) continue;
            group->rows[place] = moved;
            return;
        }
    }
    UNREACHABLE(); /* the caller guarantees that the entry exists */
}

void hash_index_compact(struct row_hash_index *index, uint32_t segment) {
    CHECK(segment < index->segment_count);
    struct memory *memory = index->memory;
    if (segment == 0)
        index->root = memory_move(memory, index->root, index->root_capacity * sizeof(uint32_t));
    uint32_t *directory = (uint32_t *)memory_at(memory, index->root) + segment / DIRECTORY_SEGMENTS;
    *directory = memory_move(memory, *directory, DIRECTORY_BYTES);
    uint32_t *slot = directory_slot(index, segment);
    *slot = memory_move(memory, *slot, SEGMENT_BYTES);
    struct hash_group *groups = memory_at(memory, *slot);
    for (uint32_t i = 0; i < SEGMENT_GROUPS && index->overflow_count > 0; i++)
        for (struct hash_group *group = &groups[i]; group->overflow != MEMORY_NONE;
             group = memory_at(memory, group->overflow))
            group->overflow = memory_move(memory, group->overflow, sizeof(*group));
}
