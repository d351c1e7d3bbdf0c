/* io/liveness.h: detects the death of a process on this host within a fraction of a millisecond.
 *
 * A process has a liveness page, which is a memory-mapped file. Each of its threads that writes or
 * sends holds a robust mutex there. The kernel marks that mutex when the thread ends for any
 * reason. This happens before the kernel frees the process's memory, whereas sockets close only
 * after that.
 */
#ifndef IO_LIVENESS_H
#define IO_LIVENESS_H

#include "io/loop.h"

/* ---- the owner of a page ---- */

struct liveness_page;

/* Creates this process's liveness page (a mapped file that shows other processes when it dies) at
 * `path`, replacing that of an earlier process. The calling thread holds the page's first mutex
 * until the process ends. */
struct liveness_page *liveness_hold(const char *path);
/* Makes the calling thread hold a mutex of the liveness page too, so that the process counts as
 * dead only after this thread has ended. Does nothing if `liveness_page` is NULL. */
void liveness_join(struct liveness_page *liveness_page);

/* ---- watching for deaths ---- */

struct liveness_watcher;

/* Creates a watcher. It calls `on_dead` on the loop's thread, once for each watched process that
 * dies. */
struct liveness_watcher *liveness_watcher_open(struct loop *loop, void *context,
                                               void (*on_dead)(void *context, uint64_t tag));
/* Stops the reports. Threads that are still waiting cannot be interrupted, so they remain until
 * this process exits. */
void liveness_watcher_close(struct liveness_watcher *watcher);
/* Starts a thread that waits for the death of the page's owner, and then reports `tag`. If `path`
 * is not a valid page, nothing is ever reported. */
void liveness_watch(struct liveness_watcher *watcher, const char *path, uint64_t tag);

#endif
