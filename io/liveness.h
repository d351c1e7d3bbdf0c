/* io/liveness.h: proof that a process of this host is dead, a fraction of a millisecond after its
 * end.
 *
 * A process holds robust mutexes in a page that is a file, one for each of its threads that writes
 * or sends. The kernel marks them when a thread ends, whatever ended it, and before it takes the
 * process's memory apart; sockets are closed only after that.
 *
 * The page has notices, too: words that others may read at any time, and that end with the process.
 */
#ifndef IO_LIVENESS_H
#define IO_LIVENESS_H

#include "io/loop.h"

/* ---- to be watched ---- */

struct liveness_page;

#define LIVENESS_NOTICES_MAX 10240

/* Makes a new page at `path`; an older one there is for the dead. The calling thread holds the
 * first mutex. The page is held until the process ends. */
struct liveness_page *liveness_hold(const char *path);
/* The calling thread holds one as well; `liveness_page` may be NULL. */
void liveness_join(struct liveness_page *liveness_page);
/* For who holds the page; `liveness_page` may be NULL. Others see it when this returns. A notice
 * beyond the last one stays 0. */
void liveness_post(struct liveness_page *liveness_page, uint32_t notice, uint64_t word);

/* ---- to read ---- */

/* NULL: there is no such page, or nobody holds it. */
const struct liveness_page *liveness_map(const char *path);
/* `liveness_page` may be NULL. */
void liveness_unmap(const struct liveness_page *liveness_page);
/* What was posted there last. 0: nothing, or who posted it is gone. */
uint64_t liveness_notice(const struct liveness_page *liveness_page, uint32_t notice);

/* ---- to watch ---- */

struct liveness_watcher;

/* `on_dead` is called in the loop once for each watch whose process is dead. */
struct liveness_watcher *liveness_watcher_open(struct loop *loop, void *context,
                                               void (*on_dead)(void *context, uint64_t tag));
/* Watches that still wait are left to the end of this process. */
void liveness_watcher_close(struct liveness_watcher *watcher);
/* A thread waits for it. A page that is not there, or is none, tells nothing, ever. */
void liveness_watch(struct liveness_watcher *watcher, const char *path, uint64_t tag);

#endif
