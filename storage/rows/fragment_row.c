/* fragment_row.c: allocation and deferred freeing of rows and their versions.
 *
 *     a row's allocation:  | anchor, 8 bytes | key | padding to 16 | space for one version |
 *
 * A row of up to INLINE_BYTES_MAX bytes gets inline space for one version, rounded up to the size
 * class. ROW_INLINE_USED tells whether that space is occupied. All other versions are allocated
 * separately. version.c describes the layout.
 *
 *   (FRAGMENT-ROW-1) A row is in the hash index and in the primary ordered index exactly as long as
 *       it exists.
 *   (FRAGMENT-ROW-2) A part of a long value (row/format/stub.h) is stored and versioned like a row.
 *       It has no secondary index entries and is not counted. Only scans that copy the whole
 *       fragment return it.
 *   - A row without versions exists only during a single call.
 *   - Removed rows and versions are retired, which means that they are freed at the end of the
 *     current step (the handling of one event). Slices into them stay valid until then. Inline
 *     space, however, may be reused at once.
 */
#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"

#define HASH_PAGES_FIRST 3 /* pages for a new hash index's root, directory and segment */

enum { INLINE_BYTES_MAX = 8192 };
static_assert(INLINE_BYTES_MAX + VERSION_HEADER_BYTES + KEY_ENCODED_BYTES_MAX + 64 <=
                  MEMORY_PAGE_BYTES / 2,
              "a row's allocation has a size class");
static_assert(MEMORY_PAGE_BYTES / 2 / MEMORY_UNIT_BYTES <= ROW_INLINE_UNITS_MASK,
              "the inline capacity fits its bit field");
static_assert(KEY_ENCODED_BYTES_MAX < 1 << ROW_KEY_SIZE_BITS, "a key size fits its bit field");

/* ---- deferred freeing ---- */

/* The list node of a row or version that is waiting to be freed at the end of the current event.
 * The node overwrites only the header of that allocation, so slices of the key and of the row's
 * bytes stay readable. */
struct retired {
    uint32_t next;
    uint32_t size;
};
static_assert(sizeof(struct retired) <= sizeof(struct row_anchor),
              "retiring an anchor does not overwrite its key");
static_assert(sizeof(struct retired) <= VERSION_TOMBSTONE_BYTES,
              "retiring a version does not overwrite its row");

void fragment_retire(struct fragment *fragment, uint32_t handle, size_t size) {
    CHECK(handle != MEMORY_NONE);
    CHECK(size <= MEMORY_ALLOCATION_BYTES_MAX);
    struct fragments *owner = fragment->owner;
    struct retired *retired = memory_at(owner->memory, handle);
    *retired = (struct retired){owner->retired_first, (uint32_t)size};
    owner->retired_first = handle;
    CHECK(fragment->row_bytes >= memory_class_bytes(size));
    fragment->row_bytes -= memory_class_bytes(size);
    fragment_recount(fragment);
}

bool fragments_step_end(struct fragments *fragments, uint32_t budget) {
    CHECK(fragments->memory != NULL);
    for (; fragments->retired_first != MEMORY_NONE && budget > 0; budget--) {
        uint32_t handle = fragments->retired_first;
        const struct retired *retired = memory_at(fragments->memory, handle);
        fragments->retired_first = retired->next;
        CHECK(retired->size > 0);
        memory_give(fragments->memory, handle, retired->size);
    }
    return fragments->retired_first == MEMORY_NONE;
}

void fragments_free_retired(struct fragments *fragments) {
    while (!fragments_step_end(fragments, UINT32_MAX)) {}
}

/* ---- rows ---- */

/* Returns the bytes to allocate for a row's header, key and, unless too large, one version. */
static size_t anchor_allocation_bytes(size_t key_size, size_t size) {
    size_t bytes = (size_t)row_anchor_units((uint32_t)key_size) * MEMORY_UNIT_BYTES;
    return memory_class_bytes(bytes + (size <= INLINE_BYTES_MAX ? VERSION_HEADER_BYTES + size : 0));
}

size_t row_bytes_needed(size_t key_size, size_t size) {
    size_t apart = size <= INLINE_BYTES_MAX ? 0 : memory_class_bytes(VERSION_HEADER_BYTES + size);
    return anchor_allocation_bytes(key_size, size) + apart;
}

enum status row_allocate(struct fragment *fragment, struct slice key, size_t size,
                         enum memory_need need, uint32_t *row_out) {
    struct memory *memory = fragment_memory(fragment);
    uint32_t anchor_bytes = row_anchor_units((uint32_t)key.size) * MEMORY_UNIT_BYTES;
    size_t bytes = anchor_allocation_bytes(key.size, size);
    enum status status = memory_take(memory, bytes, need, row_out);
    if (status != STATUS_OK) return status;
    struct row_anchor *anchor = row_at(memory, *row_out);
    *anchor = (struct row_anchor){
        .key_size = key.size & ((1u << ROW_KEY_SIZE_BITS) - 1),
        .inline_units = (uint16_t)memory_units(bytes - anchor_bytes),
    };
    if (key.size > 0) memcpy(anchor->key, key.data, key.size);
    CHECK(row_allocation_bytes(anchor) == bytes);
    fragment->row_bytes += bytes;
    return STATUS_OK;
}

/* Creates the hash index when the first row is added. */
static enum status fragment_open_hash(struct fragment *fragment, enum memory_need need) {
    struct memory *memory = fragment_memory(fragment);
    CHECK(fragment->hash.group_count == 0);
    if (!memory_has_pages(memory, HASH_PAGES_FIRST, MAX(need, MEMORY_SHRINK))) return STATUS_FULL;
    return hash_index_open(&fragment->hash, memory, MEMORY_APPLY);
}

enum status row_make(struct fragment *fragment, const struct fragment_key *key, size_t size,
                     enum memory_need need, uint32_t *row_out) {
    CHECK(fragment->state == FRAGMENT_OPEN);
    if (key->bytes.size > KEY_ENCODED_BYTES_MAX) return STATUS_TOO_LARGE;
    if (fragment->hash.group_count == 0) {
        enum status opened = fragment_open_hash(fragment, need);
        if (opened != STATUS_OK) return opened;
    }
    uint32_t row;
    enum status status = row_allocate(fragment, key->bytes, size, need, &row);
    if (status != STATUS_OK) return status;
    struct ordered_index *primary = &fragment->indexes[0].tree;
    status = ordered_index_insert(primary, key->bytes, row, need);
    if (status == STATUS_OK) {
        status = hash_index_insert(&fragment->hash, key->hash, row, need);
        if (status == STATUS_OK) {
            /* Set *row_out only on success. After an error the caller removes any row that it was
             * given from both indexes, and a failed row is not in them. */
            *row_out = row;
            return STATUS_OK;
        }
        enum status undone = ordered_index_remove(primary, key->bytes);
        CHECK(undone == STATUS_OK);
    }
    CHECK(status != STATUS_DUPLICATE);
    fragment_retire(fragment, row, row_allocation_bytes(row_at(fragment_memory(fragment), row)));
    return status;
}

void row_remove(struct fragment *fragment, uint32_t row) {
    struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
    CHECK(anchor->newest == MEMORY_NONE);
    CHECK((anchor->inline_units & (ROW_INLINE_USED | ROW_QUEUED | ROW_PARKED)) == 0);
    hash_index_remove(&fragment->hash, hash_bytes(row_key(anchor)), row);
    enum status status = ordered_index_remove(&fragment->indexes[0].tree, row_key(anchor));
    CHECK(status == STATUS_OK); /* every row is in the primary index (FRAGMENT-ROW-1) */
    fragment_retire(fragment, row, row_allocation_bytes(anchor));
}

int32_t row_live(const struct fragment *fragment, uint32_t row) {
    const struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
    CHECK(anchor->key_size <= KEY_ENCODED_BYTES_MAX);
    if (anchor->newest == MEMORY_NONE || anchor_is_part(anchor)) return 0;
    return version_is_tombstone(version_at(fragment_memory(fragment), anchor->newest)) ? 0 : 1;
}

/* ---- versions ---- */

enum status version_make(struct fragment *fragment, uint32_t row, const struct version_make *make,
                         uint32_t *version_out) {
    struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    size_t size = make->bytes.size;
    size_t bytes = make->is_tombstone ? VERSION_TOMBSTONE_BYTES : VERSION_HEADER_BYTES + size;
    CHECK(size <= UINT32_MAX);
    if ((anchor->inline_units & ROW_INLINE_USED) == 0 && bytes <= row_inline_bytes(anchor)) {
        *version_out = row_inline_version(anchor, row);
        sanitize_unpoison(memory_at(memory, *version_out), row_inline_bytes(anchor));
        row_set_flag(anchor, ROW_INLINE_USED);
    } else {
        enum status status = memory_take(memory, bytes, make->need, version_out);
        if (status != STATUS_OK) return status;
        fragment->row_bytes += memory_class_bytes(bytes);
    }
    fragment_recount(fragment);
    struct version *version = version_at(memory, *version_out);
    version->low = version->high = 0; /* a struct assignment would overrun a 16-byte tombstone */
    if (make->is_tombstone) {
        version_set_flag(version, VERSION_TOMBSTONE);
        return STATUS_OK;
    }
    if (row_is_part(make->bytes)) row_set_flag(anchor, ROW_IS_PART);
    version->size = (uint32_t)size;
    if (size > 0) memcpy(version->bytes, make->bytes.data, size);
    return STATUS_OK;
}

void version_free(struct fragment *fragment, uint32_t row, uint32_t version) {
    struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    CHECK(version != MEMORY_NONE);
    if (row_has_inline(anchor, row, version)) {
        CHECK((anchor->inline_units & ROW_INLINE_USED) != 0);
        row_clear_flag(anchor, ROW_INLINE_USED);
        sanitize_poison(memory_at(memory, version), row_inline_bytes(anchor));
        return;
    }
    fragment_retire(fragment, version, version_bytes(version_at(memory, version)));
}

void version_drop(struct fragment *fragment, uint32_t row, uint32_t newer, uint32_t version) {
    struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    fragment_index_unlink(fragment, row, newer, version);
    uint32_t older = version_older(version_at(memory, version));
    if (newer == MEMORY_NONE) {
        CHECK(anchor->newest == version);
        anchor->newest = older;
    } else {
        CHECK(version_older(version_at(memory, newer)) == version);
        version_set_older(version_at(memory, newer), older);
    }
    version_free(fragment, row, version);
}

void row_move_version_inline(struct fragment *fragment, uint32_t row) {
    struct memory *memory = fragment_memory(fragment);
    struct row_anchor *anchor = row_at(memory, row);
    CHECK(anchor->newest != MEMORY_NONE);
    if ((anchor->inline_units & ROW_INLINE_USED) != 0) return;
    const struct version *newest = version_at(memory, anchor->newest);
    size_t bytes = version_bytes(newest);
    if (version_is_pending(newest) || bytes > row_inline_bytes(anchor)) return;
    uint32_t from = anchor->newest, to = row_inline_version(anchor, row);
    CHECK(from != to);
    sanitize_unpoison(memory_at(memory, to), row_inline_bytes(anchor));
    memcpy(memory_at(memory, to), newest, bytes);
    row_set_flag(anchor, ROW_INLINE_USED);
    anchor->newest = to;
    version_free(fragment, row, from);
}
