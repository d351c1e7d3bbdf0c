/* base/spill_pages.h: a buffer pool for pages of any size, with a spill file behind it.
 *
 * The file is created at the first eviction, so a small owner never has one.
 *
 *   (SPILL-PAGES-1) Only spill_pages_trim and spill_pages_make_room evict pages. Between two such
 *       calls, pointers to pages stay valid. So a caller can read all pages that it needs, and then
 *       change them without any step that could fail.
 *   (SPILL-PAGES-2) A page stays in memory if the file may not grow for it. That fails only
 *       spill_pages_make_room, so the owner can still read and remove its data.
 */
#ifndef BASE_SPILL_PAGES_H
#define BASE_SPILL_PAGES_H

#include "base/list.h"
#include "base/map.h"
#include "base/spill_files.h"

struct waiter;

/* The place of a page in the file. A size of 0 means no page. */
struct spill_place {
    uint64_t offset, size;
};

struct spill_page {
    struct list_link link;
    struct spill_place place;
    bool is_dirty; /* The caller sets it when it changes the bytes. */
    bool is_refused;
    _Alignas(8) uint8_t bytes[];
};

struct spill_options {
    struct chunk_source *source; /* The cache shrinks while the source is short of memory. */
    struct spill_files *files;   /* If it is NULL, all pages stay in memory. */
    struct waiter *waiter;       /* The fiber that yields during long work, or NULL. */
    uint64_t cache_bytes;
};

struct spill_pages {
    struct spill_options options;
    /* The owner is undoing or removing data, so spill_pages_make_room ignores SPILL-PAGES-2. */
    bool may_overdraw;
    struct spill_file *file;
    uint64_t end, file_size; /* The end of the last place, and of the last one that was written. */
    struct map by_offset;
    struct list cached;     /* The least recently used page is the first. */
    struct list refused;    /* SPILL-PAGES-2 */
    uint64_t cached_bytes;  /* The size of the pages in `cached`. */
    struct buffer *unused;  /* For each size class, the offsets of freed places. It may be NULL. */
    struct arena own_arena; /* Holds `unused`. */
};

/* Allocates nothing. The struct must not move afterwards. */
void spill_pages_open(struct spill_pages *pages, const struct spill_options *options);
/* Frees all pages and the file, without waiting. The struct can be used again. */
void spill_pages_clear(struct spill_pages *pages);

/* Returns a dirty page, all of whose bytes the caller must fill. */
struct spill_page *spill_pages_add(struct spill_pages *pages, uint64_t size);
void spill_pages_remove(struct spill_pages *pages, struct spill_place place);

/* These may suspend the fiber, and pass on the errors of base/spill_files.h. CANCELLED loses no
 * page. */
MUST_USE enum status spill_pages_get(struct spill_pages *pages, struct spill_place place,
                                     struct spill_page **page_out);
/* Evicts the pages that exceed the cache. */
MUST_USE enum status spill_pages_trim(struct spill_pages *pages);
/* Does the same before data is added, and returns FULL while the file may not grow. */
MUST_USE enum status spill_pages_make_room(struct spill_pages *pages);
/* Extends the file, so that further pages of this total size will not be refused. */
MUST_USE enum status spill_pages_reserve(struct spill_pages *pages, uint64_t bytes);

#endif
