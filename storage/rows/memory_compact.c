/* memory_compact.c: decides when row memory is compacted, and which pages are emptied.
 *
 * A page with one remaining row cannot serve another size class. A pass therefore evacuates the
 * sparsest pages of each class into the holes of the others, like the greedy cleaner of Rosenblum
 * and Ousterhout ("The Design and Implementation of a Log-Structured File System", ACM TOCS 1992).
 * The gain is the number of pages that this can free. Allocations do not name their owners, so a
 * pass has to visit all rows.
 *
 * If enough pages are free but a run of them is refused, a pass instead moves the highest pages of
 * slots into the lowest free pages, and each run as far down as it fits.
 *
 *   (MEMORY-COMPACT-1) A pass begins only if it can gain 1/32 of the rows' memory. A freed page
 *       thus costs visits to at most 32 pages of rows, and moving less than one. Unless a request
 *       waits, the gain must also exceed the free pages.
 *   (MEMORY-COMPACT-2) A page that a pass could not empty is the last choice of the next pass,
 *       which fills it instead. After two futile passes, none begins until memory is freed or the
 *       store allows a retry.
 *   (MEMORY-COMPACT-3) New rows may take the holes on which a pass has counted. Its moves may then
 *       borrow a third of the reserve, which the emptied pages repay.
 */
#include "storage/rows/memory_compact.h"

#include "base/sanitize.h"
#include "storage/rows/memory_private.h"

enum {
    GAIN_PART = 32,         /* MEMORY-COMPACT-1 */
    SWEEP_COUNT = 16,       /* sweep n closes the pages that are at most n + 1 sixteenths full */
    FUTILE_PART = 8,        /* a pass is futile if it frees at most this part of its closed pages */
    FUTILE_COUNT_MAX = 2,   /* MEMORY-COMPACT-2 */
    RETRY_FREED_PART = 256, /* freeing this part of the used memory allows another pass */
    LOAN_PART = 3,          /* MEMORY-COMPACT-3 */
    PAGES_PER_WORK_ROW = 64,
    DISCARD_PAGES_MAX = 2048, /* in one call */
    REPAID_PART = 32, /* Bursts recur, so a call of memory_lend takes back only this part. */
};

/* ---- when a pass begins ---- */

static uint32_t pages_available(const struct memory *memory, uint32_t kept_count) {
    const uint32_t free_count = memory->page_free_count + memory->page_empty_count;
    return free_count - MIN(free_count, kept_count);
}

static uint32_t gain_min(const struct memory *memory) {
    return (memory->page_count - memory->kept_page_count[MEMORY_GROW]) / GAIN_PART + 1;
}

static uint32_t class_gain(const struct memory *memory, uint32_t list) {
    const uint32_t first = memory->partial[list];
    /* A kept empty page counts as free already, and the other pages are full (ROWS-MEMORY-4). */
    if (first == 0 || memory->pages[first].used_count == 0) return 0;
    const uint32_t slots = memory_page_slots(list);
    return memory->list_page_count[list] - (memory->list_slot_count[list] + slots - 1) / slots;
}

static uint32_t memory_gain(const struct memory *memory) {
    uint32_t gain = 0;
    for (uint32_t list = 0; list < CLASS_COUNT; list++) gain += class_gain(memory, list);
    return gain;
}

uint32_t memory_attainable_pages(const struct memory *memory) {
    return pages_available(memory, 0) + memory_gain(memory);
}

static bool memory_has_gain(const struct memory *memory, uint32_t page_count) {
    return hole_pages(memory) >= page_count && memory_gain(memory) >= page_count;
}

/* A decided change has no alternative, so it gets a pass however little is free. */
static bool memory_lacks_run(const struct memory *memory) {
    const struct memory_compaction *own = &memory->compaction;
    return own->is_run_refused && (own->run_need == MEMORY_APPLY ||
                                   memory_has_pages(memory, gain_min(memory), own->run_need));
}

bool memory_want_room(struct memory *memory) {
    struct memory_compaction *own = &memory->compaction;
    memory->eviction.is_wanted = true;
    if (memory->used_bytes < own->begin_used_bytes - own->begin_used_bytes / RETRY_FREED_PART)
        memory_compact_retry(memory);
    own->is_wanted = memory_is_compacting(memory) ||
                     (own->futile_count < FUTILE_COUNT_MAX &&
                      (memory_lacks_run(memory) || memory_has_gain(memory, gain_min(memory))));
    return own->is_wanted;
}

void memory_compact_retry(struct memory *memory) { memory->compaction.futile_count = 0; }

static void pass_begin(struct memory *memory, enum compaction_goal goal, uint32_t quota) {
    struct memory_compaction *own = &memory->compaction;
    CHECK(own->stage == COMPACTION_IDLE);
    memory_reclaim(memory);
    own->stage = COMPACTION_CLOSING;
    own->goal = goal;
    own->quota = quota;
    own->page = memory->page_top;
    own->sweep = own->low_page = own->closed_count = own->freed_count = 0;
    own->has_moved_run = false;
    own->begin_used_bytes = memory->used_bytes;
    own->pass_count++;
    for (uint32_t list = 0; list < CLASS_COUNT; list++)
        own->class_quotas[list] = class_gain(memory, list);
}

bool memory_compact_begin(struct memory *memory) {
    struct memory_compaction *own = &memory->compaction;
    if (!own->is_wanted) {
        const uint32_t hole_count = hole_pages(memory);
        own->pinned_gain = MIN(own->pinned_gain, hole_count);
        const uint32_t free_count =
            pages_available(memory, memory->kept_page_count[MEMORY_GROW] + memory->lent_page_count);
        if (hole_count < free_count) return false;
        const uint32_t worthwhile = own->pinned_gain + gain_min(memory);
        if (!memory_has_gain(memory, MAX(worthwhile, free_count))) return false;
    } else if (memory_lacks_run(memory) &&
               (own->futile_count > 0 || !memory_has_gain(memory, gain_min(memory)))) {
        pass_begin(memory, COMPACTION_RUNS,
                   pages_available(memory, memory->kept_page_count[own->run_need]));
        return true;
    }
    pass_begin(memory, COMPACTION_PAGES, memory_gain(memory));
    return true;
}

void memory_compact_exercise(struct memory *memory) {
    pass_begin(memory, COMPACTION_EXERCISE,
               pages_available(memory, memory->kept_page_count[MEMORY_GROW]) / 4);
}

/* ---- pages beyond the limit, which stay resident once they were touched ---- */

static uint32_t limit_page(const struct memory *memory) {
    return MAX(memory->page_count - memory->kept_page_count[MEMORY_SHRINK], memory->own_page_count);
}

bool memory_compact_excess(struct memory *memory) {
    uint32_t count = 0;
    for (uint32_t page = limit_page(memory); page < memory->page_top; page++)
        count += !page_is_free(memory, page);
    if (count <= memory->margin_page_count || memory_is_short(memory)) return false;
    memory->compaction.run_need = MEMORY_SHRINK;
    pass_begin(memory, COMPACTION_RUNS, count);
    return true;
}

void memory_discard_excess(struct memory *memory, uint32_t *page_io,
                           void (*discard)(uint8_t *pages, size_t size)) {
    const uint32_t limit = limit_page(memory);
    if (memory->page_top <= limit) return;
    uint32_t end = *page_io > limit ? *page_io : memory->page_top;
    *page_io = end - MIN(end - limit, (uint32_t)DISCARD_PAGES_MAX);
    while (end > *page_io) {
        uint32_t first = end;
        while (first > *page_io && page_is_free(memory, first - 1)) first--;
        uint8_t *pages = memory_at(memory, first * PAGE_UNITS);
        const size_t size = (size_t)(end - first) * MEMORY_PAGE_BYTES;
        if (size > 0) discard(pages, size);
        if (end == memory->page_top) {
            sanitize_unpoison(pages, size); /* ROWS-MEMORY-3 */
            memory->page_top = first;
        }
        end = first - 1;
    }
}

/* ---- pages for the rest of the process (M1) ---- */

/* Discards the `count` highest free pages that are resident, because the lowest are used first.
 * Returns the pages that were resident before. The kernel may fill discarded pages again to form a
 * huge page, so each call repeats the discards in one window of the region. */
static uint32_t pages_discard(struct memory *memory, uint64_t count,
                              void (*discard)(uint8_t *pages, size_t size)) {
    const uint32_t window =
        memory->compaction.lend_count++ % (memory->page_top / DISCARD_PAGES_MAX + 1);
    uint32_t resident_count = memory->page_top;
    size_t size = 0;
    for (uint32_t page = memory->page_top; page-- > 0;) { /* Page 0 is never free. */
        bool goes = page_is_free(memory, page);
        if (goes && memory->pages[page].state == PAGE_DISCARDED) {
            resident_count--;
            goes = page / DISCARD_PAGES_MAX == window;
        } else {
            goes = goes && count > 0;
            count -= goes;
        }
        if (goes) {
            memory->pages[page].state = PAGE_DISCARDED;
            size += MEMORY_PAGE_BYTES;
        } else if (size > 0) {
            discard(memory_at(memory, (page + 1) * PAGE_UNITS), size);
            size = 0;
        }
    }
    return resident_count;
}

void memory_lend(struct memory *memory, uint64_t resident_bytes, uint64_t goal_bytes,
                 void (*discard)(uint8_t *pages, size_t size)) {
    const uint64_t all = resident_bytes / MEMORY_PAGE_BYTES, goal = goal_bytes / MEMORY_PAGE_BYTES;
    const uint64_t lent = memory->lent_page_count, limit = limit_page(memory);
    const uint64_t excess = all > goal ? MIN(all - goal + lent, (uint64_t)DISCARD_PAGES_MAX) : 0;
    const uint64_t own = pages_discard(memory, excess, discard);
    const uint64_t with_full_cache = all - MIN(all, own) + limit;
    const uint64_t needed = with_full_cache - MIN(with_full_cache, goal);
    const uint64_t unpaid = lent * (REPAID_PART - 1) / REPAID_PART;
    memory->lent_page_count = (uint32_t)MIN(MAX(needed, unpaid), limit / 3 * 2);
}

/* ---- closing and reopening pages ---- */

/* Returns whether the pass should empty the page at its cursor. If so, it sets room aside for the
 * contents. */
static bool page_choose(struct memory *memory, const struct memory_page *entry) {
    struct memory_compaction *own = &memory->compaction;
    switch (own->goal) {
    case COMPACTION_PAGES: {
        if (own->class_quotas[entry->list] == 0) return false;
        const uint32_t slots = memory_page_slots(entry->list);
        const uint32_t sweep = entry->state == PAGE_PINNED
                                   ? SWEEP_COUNT
                                   : (entry->used_count * (uint32_t)SWEEP_COUNT - 1) / slots;
        if (entry->used_count == slots || sweep > own->sweep) return false;
        own->class_quotas[entry->list]--;
        return true;
    }
    case COMPACTION_RUNS:
        if (own->low_page < own->page)
            own->low_page = memory_find_free_page(memory, own->low_page + 1);
        return own->low_page < own->page;
    case COMPACTION_EXERCISE: return (own->page + own->pass_count) % 2 == 0;
    }
    UNREACHABLE();
}

static void page_sweep(struct memory *memory) {
    struct memory_compaction *own = &memory->compaction;
    struct memory_page *entry = &memory->pages[--own->page];
    /* This skips runs too, and short-lived allocations (ROWS-MEMORY-5). */
    if (page_is_free(memory, own->page) || entry->list >= CLASS_COUNT) return;
    if (own->stage == COMPACTION_REOPENING) {
        if (entry->state == PAGE_CLOSED)
            memory_reopen_page(memory, own->page);
        else
            entry->state = PAGE_OPEN;
    } else if (own->quota > 0 && entry->used_count > 0 && entry->state != PAGE_CLOSED &&
               page_choose(memory, entry)) {
        memory_close_page(memory, own->page);
        own->closed_count++;
        own->quota--;
    }
}

static void pass_end(struct memory *memory) {
    struct memory_compaction *own = &memory->compaction;
    own->stage = COMPACTION_IDLE;
    own->is_wanted = own->is_run_refused = false;
    own->room_count++;
    if (own->goal == COMPACTION_EXERCISE) return;
    const bool is_futile =
        !own->has_moved_run && own->freed_count <= own->closed_count / FUTILE_PART;
    own->futile_count = is_futile ? own->futile_count + 1 : 0;
    own->pinned_gain = is_futile ? memory_gain(memory) : 0;
}

void memory_compact_sweep(struct memory *memory, uint32_t budget) {
    struct memory_compaction *own = &memory->compaction;
    CHECK(own->stage == COMPACTION_CLOSING || own->stage == COMPACTION_REOPENING);
    for (uint32_t i = 0; i / PAGES_PER_WORK_ROW < budget && own->page > memory->own_page_count; i++)
        page_sweep(memory);
    if (own->page > memory->own_page_count) return;
    if (own->stage == COMPACTION_REOPENING)
        pass_end(memory);
    else if (own->goal == COMPACTION_PAGES && own->quota > 0 && own->sweep++ < SWEEP_COUNT)
        own->page = memory->page_top;
    else
        own->stage = COMPACTION_MOVING;
}

void memory_compact_on_visited(struct memory *memory) {
    CHECK(memory->compaction.stage == COMPACTION_MOVING);
    memory->compaction.stage = COMPACTION_REOPENING;
    memory->compaction.page = memory->page_top;
}

/* ---- moving allocations ---- */

bool memory_should_move(const struct memory *memory, uint32_t handle) {
    const struct memory_compaction *own = &memory->compaction;
    const struct memory_page *entry = &memory->pages[handle / PAGE_UNITS];
    if (own->stage != COMPACTION_MOVING || handle == MEMORY_NONE) return false;
    return entry->list == LIST_RUN ? own->goal != COMPACTION_PAGES : entry->state == PAGE_CLOSED;
}

uint32_t memory_copy_slot(struct memory *memory, uint32_t handle, size_t size) {
    struct memory_compaction *own = &memory->compaction;
    const struct memory_page *entry = &memory->pages[handle / PAGE_UNITS];
    CHECK(entry->state == PAGE_CLOSED);
    const uint32_t kept =
        memory->kept_page_count[own->goal == COMPACTION_RUNS ? own->run_need : MEMORY_GROW];
    const uint32_t loan =
        (memory->kept_page_count[MEMORY_GROW] - memory->kept_page_count[MEMORY_SHRINK]) / LOAN_PART;
    const bool has_room =
        memory->partial[entry->list] != 0 || pages_available(memory, kept - MIN(kept, loan)) > 0;
    uint32_t copy;
    if (!has_room || memory_take(memory, size, MEMORY_APPLY, &copy) != STATUS_OK)
        return MEMORY_NONE;
    sanitize_unpoison(memory_at(memory, handle), size); /* the owner may have poisoned a part */
    memcpy(memory_at(memory, copy), memory_at(memory, handle), size);
    own->moved_bytes += size;
    return copy;
}

uint32_t memory_move(struct memory *memory, uint32_t handle, size_t size) {
    if (!memory_should_move(memory, handle)) return handle;
    if (memory->pages[handle / PAGE_UNITS].list == LIST_RUN) {
        const uint32_t lowered = memory_lower_run(memory, handle, size);
        if (lowered == handle) return handle;
        memory->compaction.has_moved_run = true;
        memory->compaction.moved_bytes += size;
        memory->compaction.room_count++;
        return lowered;
    }
    const uint32_t copy = memory_copy_slot(memory, handle, size);
    if (copy == MEMORY_NONE) return handle;
    memory_give(memory, handle, size);
    return copy;
}
