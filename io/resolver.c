/* resolver.c: a cache in front of getaddrinfo, which serves stale addresses while the name server
 * fails (RFC 8767).
 *
 * Only getaddrinfo follows all of the host's configuration, such as nsswitch.conf, but it blocks
 * and cannot be cancelled. Each lookup therefore has a detached thread. A name that hangs delays no
 * other name, and no exit of the process.
 *
 *   (RESOLVER-1) A name has at most one lookup in progress, and FRESH_US pass before the next.
 *   (RESOLVER-2) A failed lookup changes no address, even if the server denies that the name
 *       exists. Container platforms withdraw the name of a host that is merely not ready.
 *   (RESOLVER-3) A new name replaces the one whose last lookup is oldest, but never one with a
 *       lookup in progress, because the thread points to that entry.
 *   (RESOLVER-4) Daemons keep the addresses of each name in a file, one on each line, for processes
 *       that start while the name server fails. Those use the file only after their first lookup
 *       has failed or has taken REFRESH_WAIT_US. Each good lookup repairs a wrong or missing file.
 */
#include "io/resolver.h"

#include <inttypes.h>
#include <limits.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "io/file.h"
#include "io/loop.h"

#define FRESH_US        1000000
#define FIRST_WAIT_US   15000000 /* The C library gives each of three servers 5 s. */
#define REFRESH_WAIT_US 250000
#define LOOK_US         2000

enum { NAMES_MAX = 512 }; /* This is twice the number of hosts that a cluster can have. */
enum { FILE_BYTES_MAX = RESOLVER_ADDRESSES_MAX * RESOLVER_NUMERIC_BYTES, FILE_NAME_BYTES = 32 };

struct entry {
    char name[RESOLVER_NAME_BYTES_MAX + 1];
    struct resolved resolved;
    bool is_in_progress, is_writing;
    uint64_t begun_us, ended_us; /* The times of the last lookup. Each is 0 if there is none. */
};

static struct {
    pthread_once_t once;
    pthread_mutex_t mutex;
    char folder[PATH_MAX - FILE_NAME_BYTES]; /* It is empty if no addresses are shared. */
    enum resolver_sharing sharing;
    uint32_t count;
    struct entry entries[NAMES_MAX];
} cache = {.once = PTHREAD_ONCE_INIT, .mutex = PTHREAD_MUTEX_INITIALIZER};

static void cache_lock(void) { pthread_mutex_lock(&cache.mutex); }
static void cache_unlock(void) { pthread_mutex_unlock(&cache.mutex); }

/* The threads of the lookups do not exist in a forked child. */
static void cache_on_forked(void) {
    for (uint32_t i = 0; i < cache.count; i++) cache.entries[i].is_in_progress = false;
    cache_unlock();
}

static void cache_begin(void) { (void)pthread_atfork(cache_lock, cache_unlock, cache_on_forked); }

static int address_compare(const void *a, const void *b) {
    const int by_family = (strchr(a, ':') != NULL) - (strchr(b, ':') != NULL);
    return by_family != 0 ? by_family : strcmp(a, b);
}

/* Calls getaddrinfo, which blocks unless `flags` has AI_NUMERICHOST. */
static struct resolved addresses_of(const char *name, int flags) {
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    struct resolved resolved = {0};
    struct addrinfo *first = NULL;
    if (getaddrinfo(name, NULL, &hints, &first) != 0) return resolved;
    for (const struct addrinfo *at = first; at != NULL && resolved.count < RESOLVER_ADDRESSES_MAX;
         at = at->ai_next) {
        if (getnameinfo(at->ai_addr, at->ai_addrlen, resolved.addresses[resolved.count],
                        RESOLVER_NUMERIC_BYTES, NULL, 0, NI_NUMERICHOST) == 0)
            resolved.count++;
    }
    freeaddrinfo(first);
    qsort(resolved.addresses, resolved.count, RESOLVER_NUMERIC_BYTES, address_compare);
    return resolved;
}

/* ---- the shared files (RESOLVER-4) ---- */

void resolver_share(const char *folder, enum resolver_sharing sharing) {
    cache_lock();
    if (cache.folder[0] == '\0') {
        snprintf(cache.folder, sizeof cache.folder, "%s", folder);
        cache.sharing = sharing;
    }
    cache_unlock();
}

/* Returns false if no addresses are shared. A host name may be too long for a file's name. */
static bool shared_path(const char *name, char path_out[PATH_MAX]) {
    cache_lock();
    const bool is_shared = cache.folder[0] != '\0';
    snprintf(path_out, PATH_MAX, "%s/%016" PRIx64 ".addresses", cache.folder,
             hash_bytes(slice_of_text(name)));
    cache_unlock();
    return is_shared;
}

static struct resolved shared_read(const char *path) {
    struct resolved resolved = {0};
    struct slice bytes;
    if (file_read(path, FILE_BYTES_MAX, &bytes) != STATUS_OK) return resolved;
    char *text = (char *)(uintptr_t)bytes.data;
    for (char *rest = text; rest != NULL && resolved.count < RESOLVER_ADDRESSES_MAX;) {
        const char *line = strsep(&rest, "\n");
        if (rest != NULL && resolver_is_numeric(line))
            snprintf(resolved.addresses[resolved.count++], RESOLVER_NUMERIC_BYTES, "%s", line);
    }
    free(text);
    return resolved;
}

static void shared_write(const char *path, const struct resolved *resolved) {
    char text[FILE_BYTES_MAX + 1], *end = text;
    for (uint32_t i = 0; i < resolved->count; i++)
        end = stpcpy(stpcpy(end, resolved->addresses[i]), "\n");
    (void)!file_write(path, slice_of(text, (size_t)(end - text)));
}

/* ---- lookups ---- */

/* The main function of a lookup's thread. Shape fixed by pthread. */
static void *lookup_main(void *argument) {
    struct entry *entry = argument;
    char path[PATH_MAX];
    const bool is_shared = shared_path(entry->name, path);
    const struct resolved shared = is_shared ? shared_read(path) : (struct resolved){0};
    cache_lock();
    if (entry->resolved.count == 0) entry->resolved = shared;
    cache_unlock();
    const struct resolved resolved = addresses_of(entry->name, 0);
    cache_lock();
    if (resolved.count > 0) entry->resolved = resolved; /* RESOLVER-2 */
    /* A name has one writer, so that threads cannot pile up on a stalled disk. */
    const bool writes = is_shared && cache.sharing == RESOLVER_READS_AND_WRITES &&
                        resolved.count > 0 && memcmp(&resolved, &shared, sizeof shared) != 0 &&
                        !entry->is_writing;
    entry->is_writing |= writes;
    entry->ended_us = clock_monotonic_us();
    entry->is_in_progress = false;
    cache_unlock();
    if (!writes) return NULL;
    shared_write(path, &resolved);
    cache_lock();
    entry->is_writing = false;
    cache_unlock();
    return NULL;
}

static void lookup_begin_if_due(struct entry *entry) {
    const uint64_t now_us = clock_monotonic_us();
    sigset_t all, before;
    pthread_t thread;
    if (entry->is_in_progress || (entry->ended_us != 0 && now_us < entry->ended_us + FRESH_US))
        return; /* RESOLVER-1 */
    entry->begun_us = now_us;
    /* The thread must not receive a signal that the process blocks later to wait for it. */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    entry->is_in_progress = pthread_create(&thread, NULL, lookup_main, entry) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (entry->is_in_progress)
        pthread_detach(thread);
    else
        entry->ended_us = now_us;
}

/* Finds or adds a name. Returns NULL if all entries have a lookup in progress (RESOLVER-3). */
static struct entry *entry_of(const char *name) {
    struct entry *victim = NULL;
    for (struct entry *entry = cache.entries; entry < cache.entries + cache.count; entry++) {
        if (strcmp(entry->name, name) == 0) return entry;
        if (!entry->is_in_progress && !entry->is_writing &&
            (victim == NULL || entry->begun_us < victim->begun_us))
            victim = entry;
    }
    if (cache.count < NAMES_MAX) victim = &cache.entries[cache.count++];
    if (victim == NULL) return NULL;
    *victim = (struct entry){0};
    snprintf(victim->name, sizeof victim->name, "%s", name);
    return victim;
}

/* Returns a copy of the name's entry. */
static struct entry cache_read(const char *name) {
    struct entry copy = {.resolved = addresses_of(name, AI_NUMERICHOST)};
    if (copy.resolved.count > 0 || strlen(name) > RESOLVER_NAME_BYTES_MAX) return copy;
    pthread_once(&cache.once, cache_begin);
    cache_lock();
    struct entry *entry = entry_of(name);
    if (entry != NULL) {
        lookup_begin_if_due(entry);
        copy = *entry;
    }
    cache_unlock();
    if (copy.ended_us == 0 && clock_monotonic_us() < copy.begun_us + REFRESH_WAIT_US)
        copy.resolved.count = 0; /* RESOLVER-4 */
    return copy;
}

static enum status entry_result(const struct entry *entry, struct resolved *resolved_out) {
    *resolved_out = entry->resolved;
    if (entry->resolved.count > 0) return STATUS_OK;
    return entry->is_in_progress && entry->ended_us == 0 ? STATUS_BUSY : STATUS_NOT_FOUND;
}

enum status resolver_peek(const char *name, struct resolved *resolved_out) {
    const struct entry entry = cache_read(name);
    return entry_result(&entry, resolved_out);
}

enum status resolver_wait(const char *name, struct resolved *resolved_out) {
    struct entry entry = cache_read(name);
    /* The time counts from the start of the lookup, so that all callers share one wait. */
    const uint64_t begun_us = entry.begun_us;
    while (entry.is_in_progress &&
           clock_monotonic_us() <
               begun_us + (entry.resolved.count > 0 ? REFRESH_WAIT_US : FIRST_WAIT_US)) {
        usleep(LOOK_US);
        entry = cache_read(name);
    }
    return entry_result(&entry, resolved_out);
}

bool resolver_is_numeric(const char *name) { return addresses_of(name, AI_NUMERICHOST).count > 0; }
