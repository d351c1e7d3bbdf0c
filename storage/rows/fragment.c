/* fragment.c: the set of a shard's table fragments, and reads and writes of single rows.
 *
 *     fragments:  fragment slots | directory by table id | writers | garbage | retired memory
 *     fragment:   hash index -> rows <- ordered indexes (index 0 is the primary key)
 *
 *     states of a slot:  FREE -> OPEN -> DROPPING -> DROPPED -> FREE
 *
 * A dropped fragment disappears from the directory at once, and its rows are freed incrementally.
 * Garbage queue entries refer to a fragment by its slot, so the slot stays in state DROPPED until
 * the last such entry is gone.
 *
 * Every write puts a new version on top of the row's version chain. It first allocates all that it
 * needs, in this order: the row, the version, a garbage queue entry, index entries, and an entry in
 * the writer's write set. If an allocation fails, the earlier ones are released and the row is
 * unchanged.
 */
#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/lsm/estimate.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/fragment_tally.h"
#include "storage/rows/intent.h"

/* ---- the fragments of a shard ---- */

struct fragments *fragments_open(const struct fragments_options *options) {
    CHECK(options->fragment_count_max > 0 && options->fragment_count_max <= FRAGMENTS_MAX);
    struct arena *arena = options->arena;
    struct fragments *fragments = arena_new(arena, struct fragments);
    fragments->memory = options->memory;
    fragments->arena = arena;
    fragments->slot_max = options->fragment_count_max;
    fragments->free_first = FRAGMENT_NONE;
    uint32_t block_count = (fragments->slot_max + FRAGMENT_BLOCK - 1) / FRAGMENT_BLOCK;
    fragments->blocks = arena_array(arena, struct fragment *, block_count);
    fragments->key = buffer_of(arena);
    fragments->other_key = buffer_of(arena);
    fragments->prefix = fragments->chain = buffer_of(arena);
    fragments->tree = options->tree;
    fragments->checks_loads = options->checks_loads;
    fragments->spills_small = options->spills_small;
    list_open(&fragments->spills);
    list_open(&fragments->watchers);
    map_open(&fragments->pin_counts, arena->source);
    map_open(&fragments->resolved, arena->source);
    writers_open(&fragments->writers, options->memory, arena, options->writer_count);
    return fragments;
}

bool fragments_have_slots(const struct fragments *fragments, enum memory_need need) {
    uint32_t kept = fragments->slot_max / (need == MEMORY_APPLY ? 32 : 16);
    return fragments->used_count < fragments->slot_max - kept;
}

/* ---- slots ---- */

void fragment_free(struct fragment *fragment) {
    struct fragments *fragments = fragment->owner;
    CHECK(fragments->used_count > 0);
    fragment->state = FRAGMENT_FREE;
    fragment->next_free = fragments->free_first;
    fragments->free_first = fragment->slot;
    fragments->used_count--;
}

/* Allocates a fragment slot. Returns NULL if all slot_max slots are in use. */
static struct fragment *fragment_take(struct fragments *fragments) {
    if (fragments->used_count == fragments->slot_max) return NULL;
    uint32_t slot = fragments->free_first;
    if (slot == FRAGMENT_NONE) {
        slot = fragments->slot_count++;
        if (slot % FRAGMENT_BLOCK == 0)
            fragments->blocks[slot / FRAGMENT_BLOCK] =
                arena_array(fragments->arena, struct fragment, FRAGMENT_BLOCK);
    } else {
        fragments->free_first = fragment_at(fragments, slot)->next_free;
    }
    struct fragment *fragment = fragment_at(fragments, slot);
    CHECK(fragment->state == FRAGMENT_FREE);
    fragments->used_count++;
    *fragment = (struct fragment){.owner = fragments, .state = FRAGMENT_OPEN, .slot = slot};
    return fragment;
}

struct writers *fragments_writers(struct fragments *fragments) {
    return &fragments->writers;
}

bool fragments_have_room(const struct fragments *fragments, enum memory_need need,
                         size_t definition_bytes) {
    size_t indexes_bytes = TABLE_INDEX_COUNT_MAX * sizeof(struct fragment_index);
    /* one page, for the list of the trees of indexes that the change drops */
    uint32_t page_count = 1;
    page_count += (uint32_t)(indexes_bytes / MEMORY_PAGE_BYTES + 1);
    page_count += (uint32_t)(definition_bytes / MEMORY_PAGE_BYTES + 1);
    return memory_has_pages(fragments->memory, page_count, need);
}

uint64_t fragment_row_count(const struct fragment *fragment) { return fragment->row_count; }

uint64_t fragments_garbage_bytes(const struct fragments *fragments) {
    return fragments->garbage.bytes;
}

/* Returns the index of the first directory entry whose table id is at least `table_id`. */
static uint32_t place_search(const struct fragments *fragments, uint32_t table_id) {
    uint32_t low = 0, high = fragments->place_count;
    CHECK(high <= fragments->place_capacity);
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (fragments->places[middle].table_id < table_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct fragment *fragments_next(const struct fragments *fragments, uint32_t table_id) {
    uint32_t at = place_search(fragments, table_id);
    if (at == fragments->place_count) return NULL;
    struct fragment *fragment = fragment_at(fragments, fragments->places[at].slot);
    CHECK(fragment->state == FRAGMENT_OPEN && fragment->table_id >= table_id);
    return fragment;
}

struct fragment *fragments_find(const struct fragments *fragments, uint32_t table_id) {
    struct fragment *fragment = fragments_next(fragments, table_id);
    return fragment != NULL && fragment->table_id == table_id ? fragment : NULL;
}

static void places_grow(struct fragments *fragments) {
    uint32_t capacity = MAX(2 * fragments->place_capacity, (uint32_t)FRAGMENT_BLOCK);
    struct fragment_place *places = arena_array(fragments->arena, struct fragment_place, capacity);
    if (fragments->place_count > 0)
        memcpy(places, fragments->places, fragments->place_count * sizeof *places);
    fragments->places = places;
    fragments->place_capacity = capacity;
}

static void place_insert(struct fragments *fragments, uint32_t table_id, uint32_t slot) {
    uint32_t at = place_search(fragments, table_id);
    if (fragments->place_count == fragments->place_capacity) places_grow(fragments);
    memmove(&fragments->places[at + 1], &fragments->places[at],
            (fragments->place_count - at) * sizeof(fragments->places[0]));
    fragments->places[at] = (struct fragment_place){table_id, slot};
    fragments->place_count++;
}

static void place_remove(struct fragments *fragments, uint32_t table_id) {
    uint32_t at = place_search(fragments, table_id);
    CHECK(at < fragments->place_count && fragments->places[at].table_id == table_id);
    fragments->place_count--;
    memmove(&fragments->places[at], &fragments->places[at + 1],
            (fragments->place_count - at) * sizeof(fragments->places[0]));
}

/* ---- creating, altering and dropping a fragment ---- */

/* Allocates the index array for a new schema. Indexes that the fragment already has, matched by id,
 * keep their trees. */
static enum status indexes_make(struct fragment *fragment, const struct fragment_schema *schema,
                                uint32_t *allocation_out) {
    uint32_t count = schema->definition->index_count;
    struct memory *memory = fragment_memory(fragment);
    size_t size = count * sizeof(struct fragment_index);
    enum status status = memory_take(memory, size, MEMORY_APPLY, allocation_out);
    if (status != STATUS_OK) return status;
    struct fragment_index *indexes = memset(memory_at(memory, *allocation_out), 0, size);
    for (uint32_t i = 0; i < count; i++) {
        indexes[i].id = schema->definition->indexes[i].id;
        ordered_index_open(&indexes[i].tree, memory);
        if (fragment_has_cold_rows(fragment)) ordered_index_open_gap(&indexes[i].tree);
        for (uint32_t old = 0; old < fragment->index_count; old++)
            if (fragment->indexes[old].id == indexes[i].id) indexes[i] = fragment->indexes[old];
    }
    CHECK(fragment->index_count == 0 || indexes[0].id == fragment->indexes[0].id);
    return STATUS_OK;
}

static void index_give_distinct(struct fragment *fragment, struct fragment_index *index) {
    if (index->distinct != MEMORY_NONE)
        memory_give(fragment_memory(fragment), index->distinct, sizeof(struct distinct));
    index->distinct = MEMORY_NONE;
}

static bool indexes_hold(const struct fragment_index *indexes, uint32_t count, uint32_t id) {
    for (uint32_t i = 0; i < count; i++)
        if (indexes[i].id == id) return true;
    return false;
}

/* Queues the trees of indexes that are missing from the new index array, for fragments_empty to
 * free. */
static enum status indexes_leave(struct fragment *fragment, const struct fragment_index *indexes,
                                 uint32_t count) {
    struct fragments *owner = fragment->owner;
    struct ordered_index gone[TABLE_INDEX_COUNT_MAX];
    uint32_t gone_count = 0, allocation;
    for (uint32_t old = 0; old < fragment->index_count; old++) {
        const struct fragment_index *index = &fragment->indexes[old];
        if (index->tree.root == MEMORY_NONE || indexes_hold(indexes, count, index->id)) continue;
        gone[gone_count++] = index->tree;
    }
    if (gone_count > 0) {
        size_t bytes = fragment_trees_bytes(gone_count);
        enum status status = memory_take(owner->memory, bytes, MEMORY_APPLY, &allocation);
        if (status != STATUS_OK) return status;
        struct fragment_trees *trees = memory_at(owner->memory, allocation);
        *trees = (struct fragment_trees){owner->trees_first, gone_count, gone_count};
        memcpy(trees->trees, gone, gone_count * sizeof gone[0]);
        owner->trees_first = allocation;
    }
    for (uint32_t old = 0; old < fragment->index_count; old++) {
        if (indexes_hold(indexes, count, fragment->indexes[old].id)) continue;
        index_give_distinct(fragment, &fragment->indexes[old]);
        index_drop_space(fragment, &fragment->indexes[old]);
    }
    return STATUS_OK;
}

enum status fragment_set_schema(struct fragment *fragment, const struct fragment_schema *schema) {
    struct memory *memory = fragment_memory(fragment);
    uint32_t allocation, count = schema->definition->index_count;
    CHECK(fragment->state == FRAGMENT_OPEN);
    enum status status = indexes_make(fragment, schema, &allocation);
    if (status != STATUS_OK) return status;
    struct fragment_index *indexes = memory_at(memory, allocation);
    status = indexes_leave(fragment, indexes, count);
    if (status != STATUS_OK) {
        memory_give(memory, allocation, count * sizeof(struct fragment_index));
        return status;
    }
    if (fragment->indexes != NULL)
        memory_give(memory, fragment->indexes_handle,
                    fragment->index_count * sizeof(struct fragment_index));
    fragment->indexes = indexes;
    fragment->indexes_handle = allocation;
    fragment->index_count = count;
    fragment->schema = schema;
    fragment->own_priority = cache_priority_of(schema->definition);
    fragment->life = FRAGMENT_IN_USE;
    fragment_set_priority(fragment, fragment->own_priority);
    fragment_persist_schema(fragment);
    fragment_tally_forget(fragment);
    return STATUS_OK;
}

enum status fragment_open(struct fragments *fragments, const struct fragment_schema *schema,
                          struct fragment **fragment_out) {
    uint32_t table_id = (uint32_t)schema->definition->id;
    CHECK(table_id == schema->definition->id);
    if (fragments_find(fragments, table_id) != NULL) return STATUS_DUPLICATE;
    struct fragment *fragment = fragment_take(fragments);
    if (fragment == NULL) return STATUS_BUSY;
    fragment->table_id = table_id;
    enum status status = fragment_set_schema(fragment, schema);
    if (status != STATUS_OK) {
        fragment_free(fragment);
        return status;
    }
    place_insert(fragments, table_id, fragment->slot);
    *fragment_out = fragment;
    return STATUS_OK;
}

uint32_t fragment_table_id(const struct fragment *fragment) { return fragment->table_id; }

bool fragment_may_unload_schema(const struct fragment *fragment) {
    return fragment->garbage_count == 0 && fragment->pending_count == 0;
}

void fragment_unload_schema(struct fragment *fragment) { fragment->schema = NULL; }

void fragment_load_schema(struct fragment *fragment, const struct fragment_schema *schema) {
    CHECK(fragment->state == FRAGMENT_OPEN && fragment->schema == NULL);
    fragment->schema = schema;
}

const struct fragment_schema *fragment_schema_of(const struct fragment *fragment) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    return fragment->schema;
}

void row_forget(struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    bool is_newest = true;
    while (anchor->newest != MEMORY_NONE) {
        uint32_t version = anchor->newest;
        const struct version *going = version_at(memory, version);
        if (!is_newest && !version_is_pending(going))
            fragment->owner->garbage.bytes -= version_bytes(going);
        is_newest = is_newest && version_is_pending(going);
        anchor->newest = version_older(going);
        version_free(fragment, row, version);
    }
    fragment_retire(fragment, row, row_allocation_bytes(anchor));
}

bool fragment_drop(struct fragment *fragment, uint32_t budget) {
    CHECK(fragment->state == FRAGMENT_OPEN || fragment->state == FRAGMENT_DROPPING);
    CHECK(budget > 0);
    if (fragment->state == FRAGMENT_OPEN) place_remove(fragment->owner, fragment->table_id);
    fragment->state = FRAGMENT_DROPPING;
    fragment_set_priority(fragment, CACHE_NORMAL);
    fragment->count_scan = NULL;
    fragment_tally_forget(fragment);
    for (uint32_t i = 0; i < fragment->index_count; i++)
        index_drop_space(fragment, &fragment->indexes[i]);
    while (budget > 0) {
        uint32_t row = hash_index_take(&fragment->hash, &budget);
        if (row == MEMORY_NONE) break;
        row_forget(fragment, row);
        budget -= MIN(budget, 1u);
    }
    if (!hash_index_is_taken(&fragment->hash)) return false;
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        if (budget == 0) return false;
        uint64_t before = fragment->indexes[i].tree.node_count;
        if (!ordered_index_empty(&fragment->indexes[i].tree, budget)) return false;
        budget -= MIN(budget, (uint32_t)MIN(before, UINT32_MAX));
    }
    if (budget == 0 || !hash_index_close(&fragment->hash, budget)) return false;
    for (uint32_t i = 0; i < fragment->index_count; i++)
        index_give_distinct(fragment, &fragment->indexes[i]);
    memory_give(fragment_memory(fragment), fragment->indexes_handle,
                fragment->index_count * sizeof(struct fragment_index));
    CHECK(fragment->row_bytes == 0);
    fragment->indexes = NULL;
    fragment->index_count = 0;
    if (fragment->garbage_count > 0)
        fragment->state = FRAGMENT_DROPPED;
    else
        fragment_free(fragment);
    return true;
}

void fragments_close(struct fragments *fragments) {
    LIST_EACH(link, &fragments->watchers) list_remove(link);
    writer_spills_abandon(fragments);
    for (uint32_t slot = 0; slot < fragments->slot_count; slot++) {
        struct fragment *fragment = fragment_at(fragments, slot);
        bool has_memory = fragment->state == FRAGMENT_OPEN || fragment->state == FRAGMENT_DROPPING;
        while (has_memory && !fragment_drop(fragment, STEP_ROWS_MAX)) {}
    }
    while (!fragments_empty(fragments, STEP_ROWS_MAX)) {}
    writers_abandon(&fragments->writers);
    map_close(&fragments->pin_counts);
    map_close(&fragments->resolved);
    garbage_abandon(fragments);
    fragments_free_retired(fragments);
    CHECK(fragments->place_count == 0);
    CHECK(fragments->garbage.bytes == 0);
}

/* ---- read ---- */

enum version_found fragment_read(const struct fragment *fragment, const struct fragment_key *key,
                                 const struct version_view *view, struct version_read *read_out) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    uint32_t row = fragment_loaded_row(fragment, key), newest = MEMORY_NONE;
    if (row != MEMORY_NONE) {
        struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
        row_note_use(anchor);
        /* Otherwise fragment_load has counted the row. */
        if (fragment->residency != RESIDENCY_PARTIAL) fragment->owner->cache.hit_count++;
        newest = anchor->newest;
    }
    return version_find(&fragment->owner->writers, newest, view, read_out);
}

bool fragment_find_hashed(const struct fragment *fragment, uint64_t hash,
                          struct fragment_hashed *found_out) {
    const struct memory *memory = fragment_memory(fragment);
    const uint32_t row =
        fragment->hash.group_count == 0 ? MEMORY_NONE : hash_index_find_hash(&fragment->hash, hash);
    if (row == MEMORY_NONE || anchor_is_part(row_at(memory, row))) return false;
    uint32_t version = row_at(memory, row)->newest;
    *found_out = (struct fragment_hashed){.key = row_key(row_at(memory, row)),
                                          .is_vacant = version_is_absent_row(memory, version)};
    if (version != MEMORY_NONE && version_is_tombstone(version_at(memory, version)))
        version = version_older(version_at(memory, version));
    if (version != MEMORY_NONE) found_out->row = version_row(version_at(memory, version));
    return true;
}

bool fragment_key_is_vacant(const struct fragment *fragment, const struct fragment_key *key) {
    const struct writers *writers = &fragment->owner->writers;
    const struct version *newest =
        row_newest_unaborted(writers, fragment_loaded_row(fragment, key));
    if (newest == NULL) return true;
    return version_is_tombstone(newest) &&
           (!version_is_pending(newest) || version_is_unresolved(writers, newest));
}

uint32_t fragment_key_writer(const struct fragment *fragment, const struct fragment_key *key) {
    const struct memory *memory = fragment_memory(fragment);
    const uint32_t row = fragment_loaded_row(fragment, key);
    if (row == MEMORY_NONE) return WRITER_NONE;
    const struct version *newest = version_at(memory, row_at(memory, row)->newest);
    if (!version_is_pending(newest) || version_is_unresolved(&fragment->owner->writers, newest))
        return WRITER_NONE;
    return version_writer(newest);
}

void fragment_read_ahead(const struct fragment *fragment, const struct fragment_key *key) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    if (fragment->hash.group_count > 0) hash_index_fetch(&fragment->hash, key->hash);
}

enum { LINE_BYTES = 64, VERSION_FETCHED_BYTES_MAX = 8 * LINE_BYTES };

/* A lookup has up to three dependent cache misses: its hash bucket, the row's anchor, and the
 * newest version. Each pass starts one of them for all keys, so that they overlap. This is group
 * prefetching (Chen et al., "Improving Hash Join Performance through Prefetching", ICDE 2004). */
void fragment_read_group_ahead(const struct fragment *fragment, const uint64_t *hashes,
                               uint32_t count) {
    CHECK(fragment->state == FRAGMENT_OPEN && count <= FRAGMENT_GROUP_KEYS);
    if (fragment->hash.group_count == 0) return;
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchors[FRAGMENT_GROUP_KEYS];
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++) hash_index_fetch(&fragment->hash, hashes[i]);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t row = hash_index_guess(&fragment->hash, hashes[i]);
        if (row == MEMORY_NONE) continue;
        anchors[found] = row_at(memory, row);
        __builtin_prefetch(anchors[found++]);
    }
    for (uint32_t i = 0; i < found; i++) {
        if (anchors[i]->newest == MEMORY_NONE) continue;
        /* The version's size is not cached yet, so guess it from the row's own allocation. */
        const uint8_t *version = memory_at(memory, anchors[i]->newest);
        const uint32_t size =
            MIN(row_inline_bytes(anchors[i]), (uint32_t)VERSION_FETCHED_BYTES_MAX);
        for (uint32_t at = 0; at < size; at += LINE_BYTES) __builtin_prefetch(version + at);
        __builtin_prefetch(version + MAX(size, 1u) - 1);
    }
}

/* ---- write ---- */

/* The memory that a write has allocated so far. A failed write uses this record to release it. */
struct write_parts {
    uint32_t row, version, garbage;
    uint32_t older; /* the row's newest version before this write */
    bool is_new_row;
    bool is_linked; /* the new version's index entries were added */
    bool replaces;  /* the newest version is from the same statement and will be dropped */
    enum memory_need need;
};

/* Returns whether the write's key equals the primary key inside its row. Both arrive separately in
 * a message. Secondary index entries are built from the row, so a mismatch would corrupt them. */
static bool write_key_is_right(const struct fragment *fragment,
                               const struct fragment_write *write) {
    if (write->kind == WRITE_DELETE || fragment->index_count == 1) return true;
    if (row_is_part(write->row)) return true;
    struct buffer *key = &fragment->owner->key;
    key->size = 0;
    key_of_row(fragment->schema->primary, write->row, key);
    return slice_equal(buffer_slice(key), write->key.bytes);
}

static bool write_is_of_part(const struct fragment *fragment, const struct fragment_write *write,
                             uint32_t row) {
    if (write->kind != WRITE_DELETE && !row_is_part(write->row)) return false;
    return row == MEMORY_NONE || anchor_is_part(row_at(fragment_memory(fragment), row));
}

/* Resolves the row's pending versions if their writer is decided. That may remove the row. */
static inline enum status row_prepare_change(struct fragment *fragment,
                                             const struct fragment_key *key, uint32_t *row_io) {
    const struct memory *memory = fragment_memory(fragment);
    if (*row_io == MEMORY_NONE ||
        !version_is_unresolved(&fragment->owner->writers,
                               version_at(memory, row_at(memory, *row_io)->newest)))
        return STATUS_OK;
    const enum status status = row_resolve(fragment, *row_io);
    *row_io = fragment_row_find(fragment, key->bytes, key->hash);
    return status;
}

static enum status write_check(struct fragment *fragment, const struct fragment_write *write,
                               struct write_parts *parts) {
    const struct memory *memory = fragment_memory(fragment);
    if (!write_key_is_right(fragment, write)) return STATUS_INVALID;
    parts->row = write->is_key_unused
                     ? fragment_row_find(fragment, write->key.bytes, write->key.hash)
                     : fragment_loaded_row(fragment, &write->key);
    if (row_prepare_change(fragment, &write->key, &parts->row) != STATUS_OK) return STATUS_FULL;
    parts->is_new_row = parts->row == MEMORY_NONE;
    if (write->lacks_lock && !write_is_of_part(fragment, write, parts->row)) return STATUS_INVALID;
    parts->need = write->need;
    if (write->kind == WRITE_DELETE) parts->need = MAX(write->need, MEMORY_SHRINK);
    bool exists = false;
    if (!parts->is_new_row) {
        parts->older = row_at(memory, parts->row)->newest;
        const struct version *newest = version_at(memory, parts->older);
        exists = !version_is_tombstone(newest);
        const struct slice old = version_row(newest);
        if (write->replaced_trailer != NULL && row_is_stub(old))
            buffer_replace(write->replaced_trailer,
                           slice_part(old, stub_open(old).row.size, old.size));
        if (version_is_pending(newest)) {
            /* The pieces of a long row are stored as separate records (parts) and have no locks of
             * their own, because the row's lock covers them. Another transaction's pending write of
             * a part therefore means an invalid request, not a broken invariant. */
            bool is_part = anchor_is_part(row_at(memory, parts->row));
            if (is_part && version_writer(newest) != write->writer) return STATUS_INVALID;
            /* the writer holds the exclusive lock */
            CHECK(version_writer(newest) == write->writer);
            CHECK(version_statement(newest) <= write->statement);
            parts->replaces = version_statement(newest) == write->statement;
            if (parts->replaces) CHECK(version_mark(newest) == MARK_NONE);
        }
    }
    switch (write->kind) {
    case WRITE_INSERT: return exists ? STATUS_DUPLICATE : STATUS_OK;
    case WRITE_UPDATE:
    case WRITE_DELETE: return exists ? STATUS_OK : STATUS_NOT_FOUND;
    case WRITE_PUT: return STATUS_OK;
    }
    return STATUS_INVALID; /* the kind came from a message and is unknown */
}

static enum status write_take(struct fragment *fragment, const struct fragment_write *write,
                              struct write_parts *parts) {
    struct version_make make = {write->row, write->kind == WRITE_DELETE, .need = parts->need};
    /* The write set entry and the garbage queue entry are short-lived, so they may use the memory
     * reserve. */
    enum memory_need note_need = MAX(parts->need, MEMORY_SHRINK);
    const struct memory *memory = fragment_memory(fragment);
    enum status status = STATUS_OK;
    if (parts->is_new_row)
        status = row_make(fragment, &write->key, write->row.size, parts->need, &parts->row);
    if (status != STATUS_OK) return status;
    status = version_make(fragment, parts->row, &make, &parts->version);
    if (status != STATUS_OK) return status;
    version_set_pending(version_at(fragment_memory(fragment), parts->version), write->writer,
                        write->statement);
    if (write->restates) version_set_flag(version_at(memory, parts->version), VERSION_RESTATES);
    if (!parts->replaces && (!parts->is_new_row || make.is_tombstone))
        status = garbage_take(fragment->owner, note_need, &parts->garbage);
    if (status != STATUS_OK) return status;
    status = fragment_index_link(fragment, parts->row, parts->version, parts->older, parts->need);
    if (status != STATUS_OK || parts->replaces) return status;
    struct writer_entry entry = {fragment->slot, parts->row, write->statement, parts->garbage};
    status = writer_push_entry(&fragment->owner->writers, write->writer, entry, note_need);
    if (status != STATUS_OK) parts->is_linked = true;
    return status;
}

/* Releases what a failed write allocated. If index entries were added, it links the version into
 * the chain briefly, so that version_drop removes them. */
static void write_give(struct fragment *fragment, const struct write_parts *parts) {
    struct memory *memory = fragment_memory(fragment);
    if (parts->garbage != MEMORY_NONE) garbage_give(fragment->owner, parts->garbage);
    if (parts->is_linked) {
        CHECK(parts->version != MEMORY_NONE);
        version_set_older(version_at(memory, parts->version), parts->older);
        row_at(memory, parts->row)->newest = parts->version;
        version_drop(fragment, parts->row, MEMORY_NONE, parts->version);
    } else if (parts->version != MEMORY_NONE) {
        version_free(fragment, parts->row, parts->version);
    }
    if (parts->is_new_row && parts->row != MEMORY_NONE) row_remove(fragment, parts->row);
}

/* Returns whether a transaction is large enough to spill its rows when memory is needed. */
static bool writer_may_spill(const struct fragments *fragments, const struct writer_slot *writer) {
    if (fragments->spills_small && writer->id.txn_number % 2 == 0) return true;
    return writer->bytes + writer->replaced_bytes > memory_large_bytes(fragments->memory);
}

enum status fragment_write(struct fragment *fragment, const struct fragment_write *write) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    CHECK(writer_at(&fragment->owner->writers, write->writer)->state == WRITER_ACTIVE);
    struct memory *memory = fragment_memory(fragment);
    uint64_t used_before = memory->used_bytes;
    struct write_parts parts = {0};
    enum status status = write_check(fragment, write, &parts);
    if (status != STATUS_OK) return status;
    status = write_take(fragment, write, &parts);
    if (status != STATUS_OK) {
        write_give(fragment, &parts);
        return status;
    }
    int32_t live = row_live(fragment, parts.row);
    version_set_older(version_at(memory, parts.version), parts.older);
    row_at(memory, parts.row)->newest = parts.version;
    uint64_t used = MAX(memory->used_bytes, used_before); /* an index may have freed memory */
    writer_charge(&fragment->owner->writers, write->writer, used - used_before);
    struct writer_slot *writer = writer_at(&fragment->owner->writers, write->writer);
    if (parts.replaces)
        version_drop(fragment, parts.row, parts.version, parts.older);
    else if (!parts.is_new_row)
        writer->replaced_bytes += version_bytes(version_at(memory, parts.older)) +
                                  versions_retained_bytes(fragment, parts.older);
    fragment->pending_count += !parts.replaces;
    if (table_is_replicated(fragment->schema->definition)) writer->has_replicated = true;
    if (writer->spill == MEMORY_NONE && writer_may_spill(fragment->owner, writer))
        writer_spill_open(fragment->owner, write->writer);
    fragment_count_row(fragment, parts.row, row_live(fragment, parts.row) - live);
    return STATUS_OK;
}

/* ---- apply ---- */

/* Returns the row's newest committed version, and in *above_out the uncommitted version directly
 * above it. An uncommitted version records the indexes in which it was the first version with its
 * key. This function clears those records, because the committed version that will be inserted
 * below may have the same keys (FRAGMENT-INDEX-3). */
static uint32_t row_committed(const struct fragment *fragment, uint32_t row, uint32_t *above_out) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t at = row_at(memory, row)->newest;
    *above_out = MEMORY_NONE;
    CHECK(row != MEMORY_NONE);
    while (at != MEMORY_NONE && version_is_pending(version_at(memory, at))) {
        *above_out = at;
        version_set_added(version_at(memory, at), 0);
        at = version_older(version_at(memory, at));
    }
    return at;
}

/* Links a committed version, whose index entries exist, into the chain between the pending version
 * `above` (if any) and parts->older. */
static void apply_chain(struct fragment *fragment, const struct write_parts *parts, uint32_t above,
                        const struct fragment_image *image) {
    struct memory *memory = fragment_memory(fragment);
    struct version *version = version_at(memory, parts->version);
    int32_t live = row_live(fragment, parts->row);
    version_set_older(version, parts->older);
    version_set_committed(version, image->timestamp, image->position);
    row_persist_version(fragment, parts->row, version, image->position);
    if (above == MEMORY_NONE) {
        row_at(memory, parts->row)->newest = parts->version;
    } else {
        version_set_older(version_at(memory, above), parts->version);
        version_clear_flag(version_at(memory, above), VERSION_SAME_KEYS);
    }
    if (parts->older != MEMORY_NONE) {
        const struct version *older = version_at(memory, parts->older);
        fragment->owner->garbage.bytes += version_bytes(older);
    }
    fragment_count_row(fragment, parts->row, row_live(fragment, parts->row) - live);
    if (parts->garbage != MEMORY_NONE)
        garbage_note(fragment, parts->row, image->timestamp, parts->garbage);
}

static bool image_replaces(const struct fragment_image *image, const struct version *version) {
    return image->wins_tie && version_timestamp(version) == image->timestamp &&
           version_position(version) == (image->position & POSITION_MASK);
}

static enum status apply_image(struct fragment *fragment, const struct fragment_image *image) {
    struct memory *memory = fragment_memory(fragment);
    struct write_parts parts = {.need = MEMORY_APPLY};
    uint32_t above = MEMORY_NONE;
    parts.row = fragment_row_find(fragment, image->key.bytes, image->key.hash);
    if (row_prepare_change(fragment, &image->key, &parts.row) != STATUS_OK) return STATUS_FULL;
    parts.is_new_row = parts.row == MEMORY_NONE;
    if (!parts.is_new_row) {
        parts.older = row_committed(fragment, parts.row, &above);
        bool is_known =
            parts.older != MEMORY_NONE &&
            !version_precedes(version_at(memory, parts.older), image->timestamp, image->position);
        if (PLANTED(IGNORE_POSITION) && parts.older != MEMORY_NONE)
            is_known = version_timestamp(version_at(memory, parts.older)) >= image->timestamp;
        parts.replaces = is_known && image_replaces(image, version_at(memory, parts.older));
        if (is_known && !parts.replaces)
            return STATUS_OK; /* the row already has this version or a newer one (D4) */
    }
    size_t size = image->is_delete ? 0 : image->row.size;
    enum status status = STATUS_OK;
    if (parts.is_new_row) status = row_make(fragment, &image->key, size, MEMORY_APPLY, &parts.row);
    struct version_make make = {image->row, image->is_delete, .need = MEMORY_APPLY};
    if (status == STATUS_OK) status = version_make(fragment, parts.row, &make, &parts.version);
    if (status == STATUS_OK && (parts.older != MEMORY_NONE || image->is_delete))
        status = garbage_take(fragment->owner, MEMORY_APPLY, &parts.garbage);
    if (status == STATUS_OK)
        status = fragment_index_link(fragment, parts.row, parts.version, parts.older, parts.need);
    if (status != STATUS_OK) {
        write_give(fragment, &parts);
        return status;
    }
    apply_chain(fragment, &parts, above, image);
    /* The row was not loaded, so it may have committed intents, which are older than this image. */
    if (image->is_blind) intents_end_committed(fragment, image->key.bytes);
    if (parts.replaces) {
        fragment->owner->garbage.bytes -= version_bytes(version_at(memory, parts.older));
        version_drop(fragment, parts.row, parts.version, parts.older);
    }
    return STATUS_OK;
}

enum status fragment_apply(struct fragment *fragment, const struct fragment_image *image) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    CHECK(image->timestamp <= TIMESTAMP_MAX);
    if (fragment->residency == RESIDENCY_PARTIAL && !image->is_blind && !PLANTED(APPLY_UNLOADED)) {
        const enum status loaded = fragment_load(fragment, &image->key, MEMORY_APPLY);
        if (loaded != STATUS_OK) return loaded;
    }
    if (image->is_delete || !fragment->schema->may_reclaim) return apply_image(fragment, image);
    /* Strip dropped columns now. The row may predate a DROP COLUMN, and the background scan that
     * frees such columns would not visit it (FRAGMENT-RECLAIM-3). */
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct fragment_image kept = *image;
    kept.row = row_without_dropped(fragment, image->key.bytes, image->row, &scratch);
    enum status status = kept.row.size == 0 ? STATUS_OK : apply_image(fragment, &kept);
    arena_close(&scratch);
    return status;
}

/* ---- statistics ---- */

bool fragment_is_empty(const struct fragment *fragment) {
    if (fragment->hash.entry_count > 0) return false;
    return !fragment_has_cold_rows(fragment) || !fragment->indexes[0].tree.ends_in_gap;
}

uint64_t fragment_used_bytes(const struct fragment *fragment) {
    uint64_t bytes = fragment->row_bytes;
    if (fragment->hash.group_count > 0) bytes += hash_index_bytes(&fragment->hash);
    for (uint32_t i = 0; i < fragment->index_count; i++)
        bytes += ordered_index_bytes(&fragment->indexes[i].tree);
    return bytes;
}

uint64_t fragment_cold_count(const struct fragment *fragment) { return fragment->cold_count; }

static uint64_t loaded_bytes(struct lsm_space_size size, uint32_t index) {
    enum { ROW_OVERHEAD_BYTES = 48, ENTRY_OVERHEAD_BYTES = 16 }; /* beyond their size in a file */
    return size.plain_bytes +
           size.value_count * (index == 0 ? ROW_OVERHEAD_BYTES : ENTRY_OVERHEAD_BYTES);
}

/* Estimates the memory that the cold entries of an index would take. */
static uint64_t index_cold_bytes(const struct fragment *fragment, uint32_t index) {
    const uint64_t added_bytes = loaded_bytes(intents_added_size(fragment, index), index);
    /* The parts of long values may be cold although their rows are resident. */
    const uint64_t stored_bytes =
        index == 0 && fragment_has_cold_rows(fragment) ? fragment->indexes[0].stored_bytes : 0;
    const uint64_t absent_bytes = stored_bytes - MIN(stored_bytes, fragment->row_bytes);
    if (fragment->cold_count == 0 && absent_bytes == 0) return added_bytes;
    const struct lsm_space_size size =
        lsm_space_size(fragment->owner->tree, fragment->indexes[index].space);
    /* The files lack the newest rows, and may have several entries for each of the others. */
    const uint64_t stored_count =
        MAX(MIN(size.value_count, fragment->row_count), fragment->cold_count);
    const uint64_t bytes = loaded_bytes(size, index);
    const double cold_bytes =
        (double)bytes * (double)fragment->cold_count / (double)MAX(stored_count, (uint64_t)1);
    return added_bytes + MAX((uint64_t)cold_bytes, MIN(absent_bytes, size.plain_bytes));
}

uint32_t fragment_index_sizes(const struct fragment *fragment,
                              struct fragment_index_size sizes_out[TABLE_INDEX_COUNT_MAX]) {
    uint64_t left_bytes = fragment_used_bytes(fragment);
    for (uint32_t i = fragment->index_count; i-- > 0;) {
        const struct fragment_index *index = &fragment->indexes[i];
        sizes_out[i] = (struct fragment_index_size){
            index->id, i == 0 ? left_bytes : ordered_index_bytes(&index->tree)};
        left_bytes -= sizes_out[i].bytes;
        sizes_out[i].bytes += index_cold_bytes(fragment, i);
    }
    return fragment->index_count;
}

void fragment_statistics_of(const struct fragment *fragment,
                            struct fragment_statistics *statistics_out) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    *statistics_out = (struct fragment_statistics){
        .row_count = fragment_expected_row_count(fragment),
        .used_bytes = fragment_used_bytes(fragment),
        .index_count = fragment->index_count,
    };
    CHECK(fragment->index_count <= TABLE_INDEX_COUNT_MAX);
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        const struct fragment_index *index = &fragment->indexes[i];
        uint64_t distinct = i == 0 ? statistics_out->row_count : 0;
        if (index->distinct != MEMORY_NONE)
            distinct = distinct_estimate(memory_at(fragment_memory(fragment), index->distinct));
        statistics_out->used_bytes += index_cold_bytes(fragment, i);
        statistics_out->distinct[i] = MIN(distinct, statistics_out->row_count);
    }
}
