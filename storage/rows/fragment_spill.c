/* fragment_spill.c: keeps the bytes of a large transaction's rows in a key space of its own (L11).
 *
 *     memory:  anchor -> pending header, reference -> committed header, reference
 *     tree:    number -> | u32 size of the record | u32 size | pending row | u32 size | old row |
 *
 * The records are numbered in the order of the write set, so a commit or a rollback reads the key
 * space sequentially. No checkpoint names the key space, because the redo log has every transaction
 * that must survive a restart.
 *
 *   (FRAGMENT-SPILL-1) All versions of a row are spilled together, except tombstones, which have no
 *       bytes. The chain does not change until they are loaded again.
 *   (FRAGMENT-SPILL-2) A spilled row has at most one committed version and no entry in a garbage
 *       queue, so garbage collection never meets it.
 *   (FRAGMENT-SPILL-3) Only a fragment with cold rows has spilled ones. Requests therefore load
 *       their keys already (L2).
 *   (FRAGMENT-SPILL-4) Loading a row moves no anchor and changes no index, so cursors stay valid.
 *   (FRAGMENT-SPILL-5) A record is read from the write buffer until that is flushed. A commit or a
 *       rollback thus never waits for a flush that a full disk prevents.
 *   - Stubs stay in memory, because they are needed to find their parts. Parts spill like rows.
 */
#include "storage/rows/fragment_spill.h"

#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/rows/fragment_private.h"

enum {
    CHAIN_VERSIONS_MAX = 4, /* A row with more versions stays in memory. */
    GAIN_BYTES_MIN = 48,    /* So does a row that would free less. */
    READ_AHEAD_RECORDS = 2048,
    REVISIT_PART = 64, /* A new pass must be able to spill this fraction of the writes. */
    SPILLED_VERSION_BYTES = 2 * MEMORY_UNIT_BYTES,
    HASH_ENTRY_BYTES = 8,
    AVERAGED_ROWS_MIN = 256, /* The trees of fewer rows consist mostly of free space. */
};
#define RECORD_TIMESTAMP 1

/* The first record that went into a write buffer. */
struct spill_mark {
    uint64_t generation;
    uint32_t number;
};

/* It exists from the write that makes a transaction large until its write set is empty. */
struct writer_spill {
    struct list_link link;
    uint32_t writer;
    uint32_t record_count;
    uint64_t space;             /* 0 before the first record */
    struct spill_mark marks[2]; /* the last two buffers, newest first; older ones are flushed */
    uint64_t spilled_count;     /* the pending versions in spilled rows */
    /* The pass over the write set: its place, the entries before that, and how many of those a new
     * pass might spill. */
    struct fragment_written_cursor cursor;
    uint64_t passed_count, revisit_count;
    /* The result of writer_kept_bytes, and the size of the write set to which it belongs. */
    uint64_t kept_bytes, kept_count;
};

/* The contents of a spilled version. */
struct __attribute__((packed)) spill_reference {
    uint32_t number;
    const uint8_t *buffered; /* the record, until its write buffer is flushed */
};
static_assert(VERSION_HEADER_BYTES + sizeof(struct spill_reference) <= SPILLED_VERSION_BYTES,
              "a spilled version takes two units");

static struct writer_spill *spill_of(const struct fragments *fragments, uint32_t writer) {
    const uint32_t handle = writer_at(&fragments->writers, writer)->spill;
    return handle == MEMORY_NONE ? NULL : memory_at(fragments->memory, handle);
}

bool fragments_have_spilled(const struct fragments *fragments) {
    return fragments->spilled_count > 0;
}

bool fragment_has_spilled(const struct fragment *fragment) { return fragment->spilled_count > 0; }

bool writer_has_spilled(const struct fragments *fragments, uint32_t writer) {
    const struct writer_spill *spill = spill_of(fragments, writer);
    return spill != NULL && spill->spilled_count > 0;
}

void writer_spill_open(struct fragments *fragments, uint32_t writer) {
    uint32_t handle;
    if (memory_take(fragments->memory, sizeof(struct writer_spill), MEMORY_SHRINK, &handle) !=
        STATUS_OK)
        return; /* The next write tries again. */
    writer_at(&fragments->writers, writer)->spill = handle;
    struct writer_spill *spill = spill_of(fragments, writer);
    *spill = (struct writer_spill){.writer = writer};
    list_push_last(&fragments->spills, &spill->link);
}

static void spill_close(struct fragments *fragments, struct writer_spill *spill) {
    struct writer_slot *slot = writer_at(&fragments->writers, spill->writer);
    if (spill->space != 0) lsm_space_drop(fragments->tree, spill->space);
    list_remove(&spill->link);
    memory_give(fragments->memory, slot->spill, sizeof *spill);
    slot->spill = MEMORY_NONE;
}

void writer_spills_abandon(struct fragments *fragments) {
    LIST_EACH(link, &fragments->spills)
    spill_close(fragments, CONTAINER_OF(link, struct writer_spill, link));
}

uint64_t writer_kept_bytes(const struct fragments *fragments, uint32_t writer) {
    const struct writer_spill *spill = spill_of(fragments, writer);
    return spill == NULL ? 0 : spill->kept_bytes;
}

/* Estimates the memory of a row's anchor and index entries. */
static uint64_t row_key_bytes(const struct fragment *fragment, const struct row_anchor *anchor) {
    uint64_t tree_bytes = 0;
    for (uint32_t i = 0; i < fragment->index_count; i++)
        tree_bytes += ordered_index_bytes(&fragment->indexes[i].tree);
    return (uint64_t)row_anchor_units(anchor->key_size) * MEMORY_UNIT_BYTES + HASH_ENTRY_BYTES +
           tree_bytes / MAX(fragment_resident_count(fragment), (uint64_t)AVERAGED_ROWS_MIN);
}

void writer_spill_charge(struct fragment *fragment, uint32_t writer, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    const uint32_t older = version_older(version_at(memory, anchor->newest));
    struct writer_spill *spill = spill_of(fragment->owner, writer);
    spill->kept_count = writer_at(&fragment->owner->writers, writer)->write_count;
    spill->kept_bytes += sizeof(struct writer_entry);
    if (older != MEMORY_NONE) spill->kept_bytes += sizeof(struct garbage_entry);
    if (fragment->priority >= CACHE_PINNED) return; /* Its rows count as pinned memory. */
    spill->kept_bytes += SPILLED_VERSION_BYTES;
    if (older == MEMORY_NONE)
        spill->kept_bytes += row_key_bytes(fragment, anchor);
    else if (!version_is_pending(version_at(memory, older)))
        spill->kept_bytes += row_key_bytes(fragment, anchor) + SPILLED_VERSION_BYTES;
}

void writer_spill_follow(struct fragments *fragments, uint32_t writer) {
    const struct writer_slot *slot = writer_at(&fragments->writers, writer);
    struct writer_spill *spill = spill_of(fragments, writer);
    if (slot->write_count < spill->kept_count) {
        /* Entries do not record their size, so this subtracts the average. */
        spill->kept_bytes -=
            spill->kept_bytes / spill->kept_count * (spill->kept_count - slot->write_count);
        spill->kept_count = slot->write_count;
    }
    if (slot->write_count == 0) {
        CHECK(spill->spilled_count == 0);
        spill_close(fragments, spill);
    } else if (spill->passed_count >= slot->write_count) {
        const struct writer_chunk *last = memory_at(fragments->memory, slot->chunk_last);
        spill->cursor = (struct fragment_written_cursor){slot->chunk_last, last->count};
        spill->passed_count = slot->write_count;
    }
}

/* ---- version chains ---- */

/* The versions of a row, newest first. */
struct chain_list {
    uint32_t versions[CHAIN_VERSIONS_MAX];
    uint32_t count, pending_count;
};

/* Returns false if the chain is too long. */
static bool chain_list_of(const struct memory *memory, uint32_t row, struct chain_list *list_out) {
    *list_out = (struct chain_list){0};
    for (uint32_t at = row_at(memory, row)->newest; at != MEMORY_NONE;) {
        if (list_out->count == CHAIN_VERSIONS_MAX) return false;
        list_out->versions[list_out->count++] = at;
        list_out->pending_count += version_is_pending(version_at(memory, at));
        at = version_older(version_at(memory, at));
    }
    return true;
}

/* Returns a spilled version of the row, or NULL if the row is not spilled (FRAGMENT-SPILL-1). */
static const struct version *row_spilled_version(const struct memory *memory, uint32_t row) {
    uint32_t at = row_at(memory, row)->newest;
    for (uint32_t i = 0; i < CHAIN_VERSIONS_MAX && at != MEMORY_NONE; i++) {
        const struct version *version = version_at(memory, at);
        if (!version_is_tombstone(version)) return version_is_spilled(version) ? version : NULL;
        at = version_older(version);
    }
    return NULL;
}

bool row_has_spilled_version(const struct memory *memory, uint32_t row) {
    return row_spilled_version(memory, row) != NULL;
}

/* Allocates the other form of each version for the row `target`, with contents[i] as its bytes or
 * its reference. The copies are linked, but no anchor leads to them. After FULL there are none. */
static enum status chain_list_copy(struct fragment *fragment, const struct chain_list *list,
                                   uint32_t target, const struct slice *contents,
                                   struct chain_list *copy_out) {
    const struct memory *memory = fragment_memory(fragment);
    *copy_out = *list;
    uint32_t older = MEMORY_NONE;
    for (uint32_t i = list->count; i-- > 0; older = copy_out->versions[i]) {
        const struct version *version = version_at(memory, list->versions[i]);
        const struct version_make make = {contents[i], version_is_tombstone(version), MEMORY_APPLY,
                                          .is_spilled = !version_is_spilled(version)};
        const enum status status = version_make(fragment, target, &make, &copy_out->versions[i]);
        if (status != STATUS_OK) {
            while (++i < list->count) version_free(fragment, target, copy_out->versions[i]);
            return status;
        }
        struct version *copy = version_at(memory, copy_out->versions[i]);
        copy->low = version->low;
        copy->high = version->high;
        version_set_older(copy, older);
    }
    return STATUS_OK;
}

static void chain_list_free(struct fragment *fragment, uint32_t row,
                            const struct chain_list *list) {
    for (uint32_t i = 0; i < list->count; i++) version_free(fragment, row, list->versions[i]);
}

/* ---- reading records ---- */

static bool record_is_buffered(const struct lsm_tree *tree, const struct writer_spill *spill,
                               uint32_t number) {
    const struct spill_mark *mark = &spill->marks[number < spill->marks[0].number];
    return number >= mark->number && mark->generation > lsm_flushed(tree).generation;
}

static void records_read_ahead(struct lsm_tree *tree, uint64_t space, uint32_t number,
                               enum spill_access access, struct arena *scratch) {
    if (access == SPILL_ONE || !lsm_may_prefetch(lsm_of_tree(tree))) return;
    const bool is_backward = access == SPILL_BACKWARD;
    const uint64_t first =
        is_backward ? number - MIN(number, (uint32_t)READ_AHEAD_RECORDS) : number;
    uint8_t lower[sizeof(uint64_t)], upper[sizeof(uint64_t)];
    store_be64(lower, first);
    store_be64(upper, is_backward ? number : first + READ_AHEAD_RECORDS);
    const struct lsm_range range = {.space = space,
                                    .lower = {slice_of(lower, sizeof lower), LSM_BEFORE},
                                    .upper = {slice_of(upper, sizeof upper), LSM_AFTER},
                                    .is_backward = is_backward,
                                    .is_long = true};
    struct lsm_history found;
    (void)!lsm_cursor_next(lsm_cursor_open(tree, &range, scratch), &found);
}

struct spill_place spilled_row_place(const struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    const struct writer_spill *spill =
        spill_of(fragment->owner, version_writer(version_at(memory, row_at(memory, row)->newest)));
    struct spill_reference reference;
    memcpy(&reference, row_spilled_version(memory, row)->bytes, sizeof reference);
    struct spill_place place = {.space = spill->space, .number = reference.number};
    if (record_is_buffered(fragment->owner->tree, spill, reference.number)) /* FRAGMENT-SPILL-5 */
        place.buffered = slice_of(reference.buffered, load_le32(reference.buffered));
    return place;
}

enum status spilled_row_read(const struct fragment *fragment, uint32_t row,
                             enum spill_access access, struct arena *scratch,
                             struct slice *record_out) {
    const struct spill_place place = spilled_row_place(fragment, row);
    *record_out = place.buffered;
    if (place.buffered.size > 0) return STATUS_OK;
    struct lsm_tree *tree = fragment->owner->tree;
    uint8_t bytes[sizeof(uint64_t)];
    store_be64(bytes, place.number);
    const struct lsm_key key = {place.space, slice_of(bytes, sizeof bytes), sizeof bytes};
    const struct arena_mark mark = arena_mark(scratch);
    struct lsm_history found;
    const enum status status = lsm_get(tree, &key, RECORD_TIMESTAMP, scratch, &found);
    if (status == STATUS_OK) *record_out = found.versions[0].value;
    if (status == STATUS_NOT_CACHED)
        records_read_ahead(tree, place.space, place.number, access, scratch);
    arena_release(scratch, &mark);
    return status == STATUS_NOT_FOUND ? STATUS_DAMAGED : status;
}

struct slice spilled_version_row(const struct memory *memory, const struct version *newest,
                                 const struct version *wanted, struct slice record) {
    if (!version_is_spilled(wanted)) return version_row(wanted);
    struct reader reader = reader_of(record);
    (void)reader_u32(&reader);
    for (const struct version *at = newest;; at = version_at(memory, version_older(at))) {
        const struct slice bytes = reader_take(&reader, reader_u32(&reader));
        CHECK(!reader.failed);
        if (at == wanted) return bytes;
    }
}

enum status spilled_version_read(const struct fragment *fragment, uint32_t row,
                                 enum spill_access access, struct arena *arena,
                                 const struct version **version_io) {
    const struct memory *memory = fragment_memory(fragment);
    struct slice record;
    const enum status status = spilled_row_read(fragment, row, access, arena, &record);
    if (status != STATUS_OK) return status;
    const struct version *newest = version_at(memory, row_at(memory, row)->newest);
    const struct slice bytes = spilled_version_row(memory, newest, *version_io, record);
    struct version *copy = arena_alloc(arena, sizeof *copy + bytes.size);
    *copy = (struct version){(*version_io)->low, (*version_io)->high, (uint32_t)bytes.size};
    memcpy(copy->bytes, bytes.data, bytes.size);
    *version_io = copy;
    return STATUS_OK;
}

enum status fragment_written_read(struct fragment_written *written, struct arena *scratch) {
    const struct fragment *fragment = written->fragment;
    if (!row_is_spilled(fragment, written->anchor)) return STATUS_OK;
    const enum status status =
        spilled_row_read(fragment, written->anchor, SPILL_FORWARD, scratch, &written->spilled);
    if (status != STATUS_OK) return status;
    written->row = spilled_version_row(fragment_memory(fragment), written->newest, written->newest,
                                       written->spilled);
    return STATUS_OK;
}

static enum status cold_part_read(const struct fragment *fragment, struct slice key,
                                  struct arena *scratch, struct slice *part_out) {
    if (!fragment_has_cold_rows(fragment) || PLANTED(OMIT_COLD_PART)) return STATUS_OK;
    struct lsm_history history;
    const enum status status = cold_row_get(fragment, key, SNAPSHOT_NEWEST, scratch, &history);
    if (status == STATUS_OK) *part_out = history.versions[0].value;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* A part never changes (STUB-3), so any version other than a tombstone has its bytes. */
enum status fragment_read_part(const struct fragment *fragment, struct slice key,
                               struct arena *scratch, struct slice *part_out) {
    const struct memory *memory = fragment_memory(fragment);
    const uint32_t row = fragment_row_find(fragment, key, key_hash(key));
    *part_out = SLICE_EMPTY;
    if (row == MEMORY_NONE) return cold_part_read(fragment, key, scratch, part_out);
    const struct version *newest = version_at(memory, row_at(memory, row)->newest);
    const struct version *version = newest;
    while (version_is_tombstone(version) && version_older(version) != MEMORY_NONE)
        version = version_at(memory, version_older(version));
    struct slice record = SLICE_EMPTY;
    if (version_is_spilled(version)) {
        const enum status status = spilled_row_read(fragment, row, SPILL_FORWARD, scratch, &record);
        if (status != STATUS_OK || PLANTED(OMIT_SPILLED_PART)) return status;
    }
    *part_out = spilled_version_row(memory, newest, version, record);
    return STATUS_OK;
}

/* ---- loading ---- */

static enum status row_install(struct fragment *fragment, uint32_t row, struct slice record) {
    const struct memory *memory = fragment_memory(fragment);
    const struct version *newest = version_at(memory, row_at(memory, row)->newest);
    struct writer_spill *spill = spill_of(fragment->owner, version_writer(newest));
    struct chain_list spilled, loaded;
    struct slice contents[CHAIN_VERSIONS_MAX] = {0};
    (void)chain_list_of(memory, row, &spilled);
    for (uint32_t i = 0; i < spilled.count; i++)
        contents[i] =
            spilled_version_row(memory, newest, version_at(memory, spilled.versions[i]), record);
    const enum status status = chain_list_copy(fragment, &spilled, row, contents, &loaded);
    if (status != STATUS_OK) return status;
    row_at(memory, row)->newest = loaded.versions[0];
    chain_list_free(fragment, row, &spilled);
    spill->spilled_count -= spilled.pending_count;
    spill->revisit_count++;
    fragment->spilled_count--;
    fragment->owner->spilled_count--;
    fragment->owner->copy_work += 1 + record.size / BYTES_PER_WORK_ROW;
    return STATUS_OK;
}

enum status spilled_row_load(struct fragment *fragment, uint32_t row, enum spill_access access,
                             enum memory_need need) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct slice record;
    const enum status status = spilled_row_read(fragment, row, access, &scratch, &record);
    arena_close(&scratch);
    if (status != STATUS_OK) return status;
    const uint32_t page_count = (uint32_t)(record.size / MEMORY_PAGE_BYTES);
    if (!memory_has_pages(fragment_memory(fragment), page_count, need)) return STATUS_FULL;
    return row_install(fragment, row, record);
}

static enum status entry_load(struct fragments *fragments, const struct writer_entry *entry,
                              enum spill_access access) {
    struct fragment *fragment = fragment_at(fragments, entry->fragment_slot);
    if (!row_is_spilled(fragment, entry->row)) return STATUS_OK;
    return spilled_row_load(fragment, entry->row, access, MEMORY_APPLY);
}

enum status writer_load_next(struct fragments *fragments, uint32_t writer) {
    if (!writer_has_spilled(fragments, writer)) return STATUS_OK;
    const struct writer_slot *slot = writer_at(&fragments->writers, writer);
    if (slot->state != WRITER_COMMITTED)
        return entry_load(fragments, writer_newest(&fragments->writers, writer), SPILL_BACKWARD);
    const struct writer_chunk *first = memory_at(fragments->memory, slot->chunk_first);
    return entry_load(fragments, &first->entries[slot->taken_count], SPILL_FORWARD);
}

enum status writer_load_all(struct fragments *fragments, uint32_t writer) {
    uint32_t chunk = 0, index = 0;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && writer_has_spilled(fragments, writer))
        status =
            entry_load(fragments, writer_entry_next(&fragments->writers, writer, &chunk, &index),
                       SPILL_FORWARD);
    return status;
}

/* ---- spilling one row ---- */

enum row_verdict { ROW_STAYS, ROW_STAYS_FOR_NOW, ROW_SPILLS, ROW_MOVES_AND_SPILLS };

/* A row's inline space is freed only by moving its anchor. That needs all write set entries that
 * refer to it, so it is done only if there is one. */
static enum row_verdict row_judge(const struct fragment *fragment, uint32_t row,
                                  const struct chain_list *list) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, row);
    if (!fragment_is_evictable(fragment)) return ROW_STAYS;
    const bool moves = list->pending_count == 1 && row_inline_bytes(anchor) > 0;
    size_t gain = moves ? row_inline_bytes(anchor) : 0, cost = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct version *version = version_at(memory, list->versions[i]);
        if (version_is_spilled(version) || row_is_stub(version_row(version))) return ROW_STAYS;
        if (version_is_tombstone(version)) continue;
        if (!row_has_inline(anchor, row, list->versions[i])) gain += version_bytes(version);
        cost += VERSION_HEADER_BYTES + sizeof(struct spill_reference);
    }
    if (cost == 0 || (gain < cost + GAIN_BYTES_MIN && !fragment->owner->spills_small))
        return ROW_STAYS;
    if (list->count > list->pending_count + 1 ||
        (anchor->inline_units & (ROW_QUEUED | ROW_PARKED)) != 0 || row_has_pin(fragment, anchor))
        return ROW_STAYS_FOR_NOW; /* FRAGMENT-SPILL-2 */
    return moves ? ROW_MOVES_AND_SPILLS : ROW_SPILLS;
}

static struct slice record_encode_chain(const struct memory *memory, const struct chain_list *list,
                                        struct arena *arena) {
    size_t size = sizeof(uint32_t) * (1 + list->count);
    for (uint32_t i = 0; i < list->count; i++)
        size += version_row(version_at(memory, list->versions[i])).size;
    struct buffer record = buffer_of(arena);
    buffer_reserve(&record, size);
    buffer_append_le32(&record, (uint32_t)size);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct slice bytes = version_row(version_at(memory, list->versions[i]));
        buffer_append_le32(&record, (uint32_t)bytes.size);
        if (bytes.size > 0) buffer_append(&record, bytes);
    }
    return buffer_slice(&record);
}

static struct spill_reference record_append_chain(struct fragments *fragments,
                                                  struct writer_spill *spill,
                                                  const struct chain_list *list) {
    struct arena scratch;
    arena_open(&scratch, fragments->arena->source, 0);
    const struct slice record = record_encode_chain(fragments->memory, list, &scratch);
    if (spill->space == 0) spill->space = lsm_space_create(fragments->tree);
    const uint64_t generation = lsm_generation(fragments->tree);
    if (generation != spill->marks[0].generation) {
        spill->marks[1] = spill->marks[0];
        spill->marks[0] = (struct spill_mark){generation, spill->record_count};
    }
    uint8_t key[sizeof(uint64_t)];
    store_be64(key, spill->record_count);
    const struct lsm_entry entry = {{spill->space, slice_of(key, sizeof key), sizeof key},
                                    {.timestamp = RECORD_TIMESTAMP, .value = record}};
    const struct slice buffered = lsm_append_borrow(fragments->tree, &entry);
    fragments->copy_work += record.size / BYTES_PER_WORK_ROW;
    arena_close(&scratch);
    return (struct spill_reference){spill->record_count++, buffered.data};
}

/* Replaces the versions of the entry's row by references, which `target` then leads to. */
static enum status chain_spill(struct fragment *fragment, struct writer_spill *spill,
                               const struct chain_list *list, uint32_t target) {
    const struct memory *memory = fragment_memory(fragment);
    const struct spill_reference reference = record_append_chain(fragment->owner, spill, list);
    struct slice contents[CHAIN_VERSIONS_MAX] = {0};
    for (uint32_t i = 0; i < list->count; i++) contents[i] = slice_of(&reference, sizeof reference);
    struct chain_list spilled;
    const enum status status = chain_list_copy(fragment, list, target, contents, &spilled);
    if (status != STATUS_OK) return status;
    row_at(memory, target)->newest = spilled.versions[0];
    spill->spilled_count += spilled.pending_count;
    fragment->spilled_count++;
    fragment->owner->spilled_count++;
    return STATUS_OK;
}

/* Spills a row under a new anchor without inline space. Adds its work to *work_io. */
static enum status row_spill_moved(struct fragment *fragment, struct writer_spill *spill,
                                   const struct chain_list *list, struct writer_entry *entry,
                                   uint32_t *work_io) {
    const struct memory *memory = fragment_memory(fragment);
    const struct row_anchor *anchor = row_at(memory, entry->row);
    uint32_t moved;
    enum status status = row_allocate(fragment, row_key(anchor), SIZE_MAX, MEMORY_APPLY, &moved);
    if (status != STATUS_OK) return status;
    struct row_anchor *copy = row_at(memory, moved);
    status = chain_spill(fragment, spill, list, moved);
    if (status != STATUS_OK) {
        fragment_retire(fragment, moved, row_allocation_bytes(copy));
        return status;
    }
    copy->generation = anchor->generation;
    row_set_flag(copy, anchor->inline_units & (ROW_RECLAIM_DUE | ROW_IS_PART));
    *work_io += row_indexes_follow(fragment, entry->row, moved);
    chain_list_free(fragment, entry->row, list);
    fragment_retire(fragment, entry->row, row_allocation_bytes(anchor));
    entry->row = moved;
    return STATUS_OK;
}

/* ---- the pass over a write set ---- */

/* Returns false if a third buffer of the transaction would be unflushed, or the tree is behind. */
static bool spill_has_room(const struct fragments *fragments, const struct writer_spill *spill) {
    const struct lsm_tree *tree = fragments->tree;
    if (lsm_pressure(lsm_of_tree(tree)) >= LSM_PRESSED) return false;
    return lsm_generation(tree) == spill->marks[0].generation ||
           spill->marks[1].generation <= lsm_flushed(tree).generation;
}

/* Returns false if the pass must stop before this entry. */
static bool entry_spill(struct fragments *fragments, struct writer_spill *spill,
                        struct writer_entry *entry, struct fragment_spilling *spilling) {
    struct fragment *fragment = fragment_at(fragments, entry->fragment_slot);
    struct chain_list list;
    const enum row_verdict verdict = chain_list_of(fragments->memory, entry->row, &list)
                                         ? row_judge(fragment, entry->row, &list)
                                         : ROW_STAYS;
    spill->revisit_count += verdict == ROW_STAYS_FOR_NOW;
    if (verdict == ROW_STAYS || verdict == ROW_STAYS_FOR_NOW) return true;
    if (!fragment_prepare_eviction(fragment)) { /* FRAGMENT-SPILL-3 */
        spilling->needs_flush = true;
        return false;
    }
    if (!spill_has_room(fragments, spill)) {
        spilling->needs_room = true;
        return false;
    }
    const uint64_t copy_work = fragments->copy_work;
    uint32_t work = 1;
    const enum status status = verdict == ROW_SPILLS
                                   ? chain_spill(fragment, spill, &list, entry->row)
                                   : row_spill_moved(fragment, spill, &list, entry, &work);
    if (status != STATUS_OK) return false;
    if (verdict == ROW_SPILLS) chain_list_free(fragment, entry->row, &list);
    spilling->budget -= (uint32_t)MIN(spilling->budget, work + fragments->copy_work - copy_work);
    spilling->spilled_count++;
    return true;
}

/* Estimates the memory of the transaction's rows that are not spilled. */
static uint64_t spill_held_bytes(const struct fragments *fragments,
                                 const struct writer_spill *spill) {
    const struct writer_slot *slot = writer_at(&fragments->writers, spill->writer);
    return (slot->bytes + slot->replaced_bytes) / slot->write_count *
           (slot->write_count - spill->spilled_count);
}

/* Returns whether the pass has entries left, or a new one is worth its cost. */
static bool spill_is_due(const struct fragments *fragments, const struct writer_spill *spill) {
    const struct writer_slot *slot = writer_at(&fragments->writers, spill->writer);
    if (slot->state != WRITER_ACTIVE && slot->state != WRITER_PREPARED) return false;
    if (spill->record_count == UINT32_MAX) return false;
    return spill->passed_count < slot->write_count ||
           spill->revisit_count > slot->write_count / REVISIT_PART;
}

static void spill_advance(struct fragments *fragments, struct writer_spill *spill,
                          struct fragment_spilling *spilling) {
    const uint64_t write_count = writer_at(&fragments->writers, spill->writer)->write_count;
    if (spill->passed_count == write_count) {
        spill->cursor = (struct fragment_written_cursor){0};
        spill->passed_count = spill->revisit_count = 0;
    }
    while (spilling->budget > 0 && spill->passed_count < write_count &&
           spill->record_count < UINT32_MAX) {
        struct fragment_written_cursor next = spill->cursor;
        struct writer_entry *entry =
            writer_entry_next(&fragments->writers, spill->writer, &next.chunk, &next.index);
        if (!entry_spill(fragments, spill, entry, spilling)) return;
        spill->cursor = next;
        if (spill->passed_count++ % VISITS_PER_WORK_ROW == 0)
            spilling->budget -= MIN(spilling->budget, 1u);
    }
}

void fragments_spill(struct fragments *fragments, struct fragment_spilling *spilling) {
    struct writer_spill *largest = NULL;
    uint64_t largest_bytes = spilling->held_bytes_max;
    LIST_EACH(link, &fragments->spills) {
        struct writer_spill *spill = CONTAINER_OF(link, struct writer_spill, link);
        if (!spill_is_due(fragments, spill) || spill_held_bytes(fragments, spill) <= largest_bytes)
            continue;
        largest = spill;
        largest_bytes = spill_held_bytes(fragments, spill);
    }
    if (largest != NULL) spill_advance(fragments, largest, spilling);
}
