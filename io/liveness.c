/* liveness.c: failure detection with robust mutexes (pthread_mutexattr_setrobust(3)).
 *
 * A thread that waits for a robust mutex gets EOWNERDEAD when the owner dies. The page has this
 * layout:
 *
 *     | magic | count | mutex of thread 0 | of thread 1 | ... | padding |
 *
 *   (LIVENESS-1) The owner never unlocks its mutexes. So a watcher that acquires one knows that the
 *       owning thread is dead. It gets EOWNERDEAD, or plain success if another watcher came first.
 *   (LIVENESS-2) A process counts as dead only when all its mutexes were acquired, because a
 *       surviving thread could still send or write.
 *   (LIVENESS-3) A restarted process creates a new file. Watchers of the old process keep the old
 *       page mapped.
 */
#include "io/liveness.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "io/file.h"
#include "io/mailbox.h"
#include "io/ownership.h"

/* On arm64, glibc refuses a stack of less than 128 KiB (PTHREAD_STACK_MIN). */
enum { LIVENESS_THREADS_MAX = 32, WATCH_STACK_BYTES = 128 << 10 };
#define LIVENESS_MAGIC UINT64_C(0x7465737365726131)

struct liveness_page {
    uint64_t magic;
    _Atomic uint32_t count; /* The number of mutexes in use. */
    pthread_mutex_t mutexes[LIVENESS_THREADS_MAX];
};

/* Release 0.11 watches only a file of at least this size. This release accepts one without the
 * padding, so the next series can drop it. */
#define LIVENESS_FILE_BYTES (sizeof(struct liveness_page) + sizeof(pthread_mutex_t) + 80 * KIB)

struct liveness_watcher {
    struct mailbox box;
    struct loop_watch watch;
    void *context;
    void (*on_dead)(void *context, uint64_t tag);
    _Atomic uint32_t ref_count; /* The owner has one reference, and so has each thread. */
};

struct watch {
    struct mail mail;
    struct liveness_watcher *watcher;
    struct liveness_page *liveness_page;
    uint64_t tag;
    bool is_dead; /* False if waiting for a mutex failed with an error. */
};

static void liveness_make_mutexes(struct liveness_page *liveness_page) {
    pthread_mutexattr_t attributes;
    bool is_made = pthread_mutexattr_init(&attributes) == 0 &&
                   pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED) == 0 &&
                   pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST) == 0;
    for (uint32_t i = 0; i < LIVENESS_THREADS_MAX && is_made; i++)
        is_made = pthread_mutex_init(&liveness_page->mutexes[i], &attributes) == 0;
    if (!is_made) die("cannot create a robust mutex. Tessera needs a kernel with robust futexes.");
    pthread_mutexattr_destroy(&attributes);
}

struct liveness_page *liveness_hold(const char *path) {
    if (!ownership_check_entry(path)) die_errno("cannot create %s", path);
    (void)unlink(path); /* Watchers of an earlier process keep the old file (LIVENESS-3). */
    int fd = ownership_open(path, O_RDWR | O_CREAT | O_EXCL);
    if (fd < 0) die_errno("cannot create %s", path);
    /* Allocate all blocks now, because a store into a hole would raise SIGBUS on a full disk.
     * posix_fallocate returns its error and does not set errno. */
    errno = posix_fallocate(fd, 0, LIVENESS_FILE_BYTES);
    if (errno != 0) die_errno("cannot create %s", path);
    struct liveness_page *liveness_page =
        mmap(NULL, sizeof *liveness_page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (liveness_page == MAP_FAILED) die_errno("cannot map %s", path);
    close(fd);
    liveness_make_mutexes(liveness_page);
    liveness_join(liveness_page);
    liveness_page->magic = LIVENESS_MAGIC;
    return liveness_page;
}

void liveness_join(struct liveness_page *liveness_page) {
    if (liveness_page == NULL) return;
    uint32_t index = atomic_fetch_add(&liveness_page->count, 1);
    CHECK(index < LIVENESS_THREADS_MAX);
    if (pthread_mutex_lock(&liveness_page->mutexes[index]) != 0)
        die("cannot lock a robust mutex. Tessera needs a kernel with robust futexes.");
}

/* ---- watching ---- */

static void page_unmap(struct liveness_page *liveness_page) {
    munmap(liveness_page, sizeof *liveness_page);
}

/* Maps a liveness page. Returns NULL if the file is missing or not a valid page. */
static struct liveness_page *page_map(const char *path) {
    struct stat stat_buffer;
    int fd = ownership_open(path, O_RDWR);
    if (fd < 0) return NULL;
    struct liveness_page *liveness_page = MAP_FAILED;
    if (fstat(fd, &stat_buffer) == 0 && stat_buffer.st_size >= (off_t)sizeof *liveness_page)
        liveness_page =
            mmap(NULL, sizeof *liveness_page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (liveness_page == MAP_FAILED) return NULL;
    if (liveness_page->magic == LIVENESS_MAGIC) return liveness_page;
    page_unmap(liveness_page);
    return NULL;
}

/* Waits for a thread's mutex. Returns true if that thread is dead (LIVENESS-1), and false after an
 * error. */
static bool mutex_await(pthread_mutex_t *mutex) {
    int outcome = pthread_mutex_lock(mutex);
    if (outcome == EOWNERDEAD) (void)pthread_mutex_consistent(mutex);
    if (outcome != 0 && outcome != EOWNERDEAD) return outcome == ENOTRECOVERABLE;
    (void)pthread_mutex_unlock(mutex); /* Let the next watcher acquire it. */
    return true;
}

static void watcher_release(struct liveness_watcher *watcher) {
    if (atomic_fetch_sub(&watcher->ref_count, 1) > 1) return;
    mailbox_close(&watcher->box);
    free(watcher);
}

/* Waits until all threads of the watched process are dead, and reports to the loop. Shape fixed by
 * pthread. */
static void *watch_main(void *argument) {
    struct watch *watch = argument;
    watch->is_dead = true;
    for (uint32_t i = 0; watch->is_dead && i < MIN(atomic_load(&watch->liveness_page->count),
                                                   (uint32_t)LIVENESS_THREADS_MAX);
         i++) /* The process counts as dead only when all its threads are (LIVENESS-2). */
        watch->is_dead = mutex_await(&watch->liveness_page->mutexes[i]);
    struct liveness_watcher *watcher = watch->watcher; /* The loop frees the watch. */
    mailbox_post(&watcher->box, &watch->mail);
    watcher_release(watcher);
    return NULL;
}

static void watcher_on_mail(struct loop_watch *loop_watch, enum loop_interest what) {
    (void)what;
    struct liveness_watcher *watcher = CONTAINER_OF(loop_watch, struct liveness_watcher, watch);
    struct mail *mail = mailbox_take(&watcher->box);
    while (mail != NULL) {
        struct watch *watch = CONTAINER_OF(mail, struct watch, mail);
        mail = mail->next;
        if (watch->is_dead) watcher->on_dead(watcher->context, watch->tag);
        page_unmap(watch->liveness_page);
        free(watch);
    }
}

struct liveness_watcher *liveness_watcher_open(struct loop *loop, void *context,
                                               void (*on_dead)(void *context, uint64_t tag)) {
    struct liveness_watcher *watcher = calloc(1, sizeof *watcher);
    if (watcher == NULL) die_no_memory("the liveness monitor");
    atomic_init(&watcher->ref_count, 1);
    watcher->context = context;
    watcher->on_dead = on_dead;
    mailbox_open(&watcher->box);
    loop_doorbell_open(&watcher->watch, loop, mailbox_fd(&watcher->box), watcher_on_mail);
    return watcher;
}

void liveness_watcher_close(struct liveness_watcher *watcher) {
    loop_watch_close(&watcher->watch);
    watcher_release(watcher);
}

void liveness_watch(struct liveness_watcher *watcher, const char *path, uint64_t tag) {
    pthread_attr_t attributes;
    pthread_t thread;
    struct liveness_page *liveness_page = page_map(path);
    if (liveness_page == NULL) return;
    struct watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) die_no_memory("the liveness monitor");
    *watch = (struct watch){.watcher = watcher, .liveness_page = liveness_page, .tag = tag};
    atomic_fetch_add(&watcher->ref_count, 1);
    bool is_started = pthread_attr_init(&attributes) == 0 &&
                      pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0 &&
                      pthread_attr_setstacksize(&attributes, WATCH_STACK_BYTES) == 0 &&
                      pthread_create(&thread, &attributes, watch_main, watch) == 0;
    if (!is_started) die_no_thread("the liveness monitor");
    pthread_attr_destroy(&attributes);
}
