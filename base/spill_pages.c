/* spill_pages.c: the places of pages in a spill file, and their eviction in LRU order.
 *
 * A write goes to another thread, so pages are evicted in groups that share one write. Places have
 * four size classes for each power of two, and a freed place serves the next page of its class.
 */
#include "base/spill_pages.h"

#include "base/meter.h"
#include "base/wait.h"
#include "base/work_budget.h"

#define CACHE_BYTES_MIN   ((uint64_t)32 << 10)
#define SHORT_CACHE_BYTES ((uint64_t)512 << 10) /* The limit while memory is short. */
#define TRANSFER_BYTES    ((uint64_t)256 << 10)
#define SECTOR_BYTES      4096u
#define PLACE_POWER_MIN   8u
#define CLASS_COUNT       (4 * (42 - PLACE_POWER_MIN))
static_assert(TRANSFER_BYTES <= SPILL_PIECE_BYTES_MAX, "a group is written in one call");

static struct spill_page *page_of(struct list_link *link) {
    return CONTAINER_OF(link, struct spill_page, link);
}

static void page_cache(struct spill_pages *pages, struct spill_page *page) {
    page->is_refused = false;
    list_push_last(&pages->cached, &page->link);
    pages->cached_bytes += page->place.size;
}

static void page_unlink(struct spill_pages *pages, struct spill_page *page) {
    list_remove(&page->link);
    if (!page->is_refused) pages->cached_bytes -= page->place.size;
}

static struct spill_page *page_take(struct spill_pages *pages, struct spill_place place) {
    struct chunk_source *source = pages->options.source;
    struct spill_page *page = source->take(source, sizeof *page + place.size);
    *page = (struct spill_page){.place = place};
    map_put(&pages->by_offset, place.offset, page);
    page_cache(pages, page);
    return page;
}

static void page_give(struct spill_pages *pages, struct spill_page *page) {
    page_unlink(pages, page);
    map_remove(&pages->by_offset, page->place.offset);
    pages->options.source->give(pages->options.source, page, sizeof *page + page->place.size);
}

void spill_pages_open(struct spill_pages *pages, const struct spill_options *options) {
    *pages = (struct spill_pages){.options = *options};
    map_open(&pages->by_offset, options->source);
    list_open(&pages->cached);
    list_open(&pages->refused);
    arena_open(&pages->own_arena, options->source, 0);
}

void spill_pages_clear(struct spill_pages *pages) {
    list_append(&pages->cached, &pages->refused);
    LIST_EACH(link, &pages->cached) page_give(pages, page_of(link));
    map_close(&pages->by_offset);
    arena_close(&pages->own_arena);
    if (pages->file != NULL) pages->options.files->close(pages->options.files, pages->file);
    pages->file = NULL;
    pages->unused = NULL;
    pages->end = pages->file_size = 0;
}

/* ---- places ---- */

static uint32_t class_of(uint64_t size, uint64_t *rounded_out) {
    const uint64_t last = MAX(size - 1, (uint64_t)1 << PLACE_POWER_MIN);
    const uint32_t power = 63 - (uint32_t)__builtin_clzll(last);
    const uint64_t quarters = last >> (power - 2);
    const uint32_t size_class = 4 * (power - PLACE_POWER_MIN) + (uint32_t)quarters - 4;
    CHECK(size_class < CLASS_COUNT); /* The bytes have fitted into memory. */
    *rounded_out = (quarters + 1) << (power - 2);
    return size_class;
}

static uint64_t place_take(struct spill_pages *pages, uint64_t size) {
    uint64_t rounded;
    const uint32_t size_class = class_of(size, &rounded);
    if (pages->unused != NULL && pages->unused[size_class].size > 0) {
        struct buffer *unused = &pages->unused[size_class];
        unused->size -= sizeof(uint64_t);
        return load_le64(unused->data + unused->size);
    }
    /* The kernel need not read a sector that is overwritten as a whole. */
    if (rounded % SECTOR_BYTES == 0) pages->end += -pages->end % SECTOR_BYTES;
    pages->end += rounded;
    return pages->end - rounded;
}

struct spill_page *spill_pages_add(struct spill_pages *pages, uint64_t size) {
    struct spill_page *page = page_take(pages, (struct spill_place){place_take(pages, size), size});
    page->is_dirty = true;
    return page;
}

void spill_pages_remove(struct spill_pages *pages, struct spill_place place) {
    struct spill_page *page = map_find(&pages->by_offset, place.offset);
    uint64_t rounded;
    if (page != NULL) page_give(pages, page);
    /* The first few places are not worth the memory of the free lists. */
    if (pages->end <= CACHE_BYTES_MIN) return;
    if (pages->unused == NULL) {
        pages->unused = arena_array(&pages->own_arena, struct buffer, CLASS_COUNT);
        for (uint32_t i = 0; i < CLASS_COUNT; i++) pages->unused[i] = buffer_of(&pages->own_arena);
    }
    buffer_append_le64(&pages->unused[class_of(place.size, &rounded)], place.offset);
}

/* ---- reading ---- */

enum status spill_pages_get(struct spill_pages *pages, struct spill_place place,
                            struct spill_page **page_out) {
    struct spill_files *files = pages->options.files;
    struct spill_page *page = *page_out = map_find(&pages->by_offset, place.offset);
    if (page != NULL) {
        if (files == NULL || page->is_refused) return STATUS_OK;
        list_remove(&page->link);
        list_push_last(&pages->cached, &page->link);
        return STATUS_OK;
    }
    page = *page_out = page_take(pages, place);
    enum status status = STATUS_OK;
    for (uint64_t at = 0; at < place.size && status == STATUS_OK; at += TRANSFER_BYTES) {
        const size_t size = MIN(place.size - at, TRANSFER_BYTES);
        status = files->read(files, pages->file, place.offset + at, page->bytes + at, size);
        waiter_count(pages->options.waiter, size / 4);
    }
    if (status != STATUS_OK) page_give(pages, page);
    return status;
}

/* ---- eviction ---- */

/* Dirty pages that are evicted together. Only a single page may exceed TRANSFER_BYTES. */
struct page_group {
    struct spill_page *pages[SPILL_PIECES_MAX];
    uint32_t count;
    uint64_t bytes;
};

static uint64_t page_end(const struct spill_page *page) {
    return page->place.offset + page->place.size;
}

static enum status group_write(struct spill_pages *pages, const struct page_group *group) {
    struct spill_files *files = pages->options.files;
    struct spill_piece pieces[SPILL_PIECES_MAX];
    enum status status = pages->file != NULL ? STATUS_OK : files->open(files, &pages->file);
    for (uint64_t at = 0; at < group->bytes && status == STATUS_OK; at += TRANSFER_BYTES) {
        for (uint32_t i = 0; i < group->count; i++) {
            const struct spill_page *page = group->pages[i];
            pieces[i].offset = page->place.offset + at;
            pieces[i].bytes =
                slice_of(page->bytes + at, MIN(page->place.size - at, TRANSFER_BYTES));
        }
        status = files->write(files, pages->file, pieces, group->count);
        waiter_count(pages->options.waiter, work_of_copy(MIN(group->bytes, TRANSFER_BYTES)));
    }
    return status;
}

/* Sets aside the pages for which the file would have had to grow (SPILL-PAGES-2). Returns FULL if
 * there are none, because the file itself has then failed. */
static enum status group_refuse(struct spill_pages *pages, const struct page_group *group) {
    enum status status = STATUS_FULL;
    for (uint32_t i = 0; i < group->count; i++) {
        struct spill_page *page = group->pages[i];
        if (page_end(page) <= pages->file_size) continue;
        page_unlink(pages, page);
        page->is_refused = true;
        list_push_last(&pages->refused, &page->link);
        status = STATUS_OK;
    }
    return status;
}

/* Evicts the oldest page, and as many more as fit into `bytes_max`. */
static enum status evict(struct spill_pages *pages, uint64_t bytes_max) {
    struct page_group group = {0};
    uint64_t bytes = 0;
    LIST_EACH(link, &pages->cached) {
        struct spill_page *page = page_of(link);
        if (group.count == SPILL_PIECES_MAX || (bytes > 0 && bytes + page->place.size > bytes_max))
            break;
        bytes += page->place.size;
        if (page->is_dirty) {
            group.pages[group.count++] = page;
            group.bytes += page->place.size;
        } else {
            page_give(pages, page);
        }
    }
    const enum status status = group_write(pages, &group);
    if (status != STATUS_OK) return status == STATUS_FULL ? group_refuse(pages, &group) : status;
    for (uint32_t i = 0; i < group.count; i++) {
        pages->file_size = MAX(pages->file_size, page_end(group.pages[i]));
        page_give(pages, group.pages[i]);
    }
    return STATUS_OK;
}

static uint64_t cache_limit(const struct spill_options *options) {
    if (options->files == NULL) return UINT64_MAX;
    const uint64_t limit = MAX(options->cache_bytes, CACHE_BYTES_MIN);
    if (!options->source->is_short) return limit;
    const struct meter *meter = meter_of(options->source);
    return meter != NULL && meter->is_scarce ? CACHE_BYTES_MIN : MIN(limit, SHORT_CACHE_BYTES);
}

enum status spill_pages_trim(struct spill_pages *pages) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK && pages->cached_bytes > cache_limit(&pages->options))
        status = evict(pages, MIN(pages->cached_bytes / 2, TRANSFER_BYTES));
    return status;
}

enum status spill_pages_make_room(struct spill_pages *pages) {
    if (pages->may_overdraw) return spill_pages_trim(pages);
    LIST_EACH(link, &pages->refused) {
        list_remove(link);
        page_cache(pages, page_of(link));
    }
    const enum status status = spill_pages_trim(pages);
    return status == STATUS_OK && !list_is_empty(&pages->refused) ? STATUS_FULL : status;
}

enum status spill_pages_reserve(struct spill_pages *pages, uint64_t bytes) {
    struct spill_files *files = pages->options.files;
    if (files == NULL || pages->end + bytes <= pages->file_size) return STATUS_OK;
    const struct spill_piece last = {pages->end + bytes + TRANSFER_BYTES, SLICE_LITERAL("\0")};
    enum status status = pages->file != NULL ? STATUS_OK : files->open(files, &pages->file);
    if (status == STATUS_OK) status = files->write(files, pages->file, &last, 1);
    if (status == STATUS_OK) pages->file_size = last.offset;
    return status;
}
