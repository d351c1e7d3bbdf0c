/* shared_listener.c: balances new clients among the SQL daemons of a host.
 *
 * All daemons poll the same listening sockets. The least busy one accepts a new client, and the
 * others wait for 1 ms. PATH is the path of the Unix socket:
 *
 *     PATH.load   the shared page, with one load word for each daemon
 *     PATH.NNN    a socket on which daemon NNN passes the descriptors to a starting daemon
 *     PATH.lock   locked while a daemon fetches or creates the sockets
 *
 *   (SHARED-LISTENER-1) The listen queue exists as long as any daemon holds the sockets, so no
 *       waiting client is lost when one daemon exits. A starting daemon fetches the sockets from a
 *       running one.
 *   (SHARED-LISTENER-2) Load words are only hints. A dead, paused or stalled daemon keeps its word,
 *       and so delays clients by 1 ms. After MISSED_ACCEPTS_MAX such delays, the others ignore it
 *       until its word changes. Each live daemon also locks its own byte of PATH.load, so that the
 *       clients of a dead one do not count towards max_connections.
 *   (SHARED-LISTENER-3) Load is compared first by the number of clients that were active in this
 *       second or the previous one, and then by the number of all clients. So one active client
 *       outweighs any number of idle ones.
 *
 * SO_REUSEPORT would be simpler, but the kernel then assigns clients by hash. Eight clients may
 * thus land on three daemons, and the queue of a daemon that exits is lost. */
#include "server/front/shared_listener.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/file.h"
#include "io/loop.h"
#include "io/ownership.h"

#define SECOND_US          1000000
#define MISSED_ACCEPTS_MAX 8
#define TAKE_TIMEOUT_MS    200
/* The timeout of the second attempt to fetch the listening sockets from another SQL daemon. It is
 * long because that daemon may still be starting. */
#define LATE_TIMEOUT_MS 10000
#define LOCK_TIMEOUT_MS 30000

/* Each SQL daemon publishes its load in shared memory as one 64-bit load word, with this layout:
 *
 *     | start time of the daemon, 24 bits, never 0 | active clients, 20 bits | clients, 20 bits |
 */
enum { COUNT_BITS = 20 };
#define COUNT_MAX (((uint64_t)1 << COUNT_BITS) - 1)
#define LOAD_MASK (((uint64_t)1 << (2 * COUNT_BITS)) - 1)

struct shared_listener_page {
    /* Each daemon's published client counts (its load word), or 0 if it accepts no clients. */
    _Atomic uint64_t words[SQL_NODES_MAX];
    _Atomic uint32_t logged_in_counts[SQL_NODES_MAX];
    _Atomic bool has_started[SQL_NODES_MAX];
};

/* Counts how often a daemon has failed to accept a client while its published load stayed the same.
 * After too many failures it is ignored (SHARED-LISTENER-2). */
struct missed_accepts {
    uint64_t word;
    uint32_t waits;
};

struct shared_listener {
    struct shared_listener_options options;
    int fds[SHARED_LISTENER_SOCKETS];
    struct loop_watch handover;
    struct shared_listener_page *page;
    int page_fd; /* Holds the byte lock that shows that this daemon is alive (SHARED-LISTENER-2). */
    uint64_t start_stamp;
    bool has_left;
    uint64_t second; /* The second that busy_now refers to. It is never 0. */
    /* The clients last active in this second, those last active in the previous one, and all
     * clients. */
    uint64_t busy_now, busy_before, count;
    struct missed_accepts missed[SQL_NODES_MAX];
};

static void shared_listener_path(const struct shared_listener *shared_listener, const char *suffix,
                                 char path_out[PATH_MAX]) {
    snprintf(path_out, PATH_MAX, "%s.%s", shared_listener->options.path, suffix);
}

static void shared_listener_handover_address(const struct shared_listener *shared_listener,
                                             uint32_t place,
                                             char address_out[SOCKET_ADDRESS_BYTES_MAX]) {
    snprintf(address_out, SOCKET_ADDRESS_BYTES_MAX, "unix:%.107s.%u", shared_listener->options.path,
             place);
}

/* ---- this daemon's load ---- */

static void shared_listener_publish_load(struct shared_listener *shared_listener) {
    if (shared_listener->has_left) return;
    uint64_t busy = MIN(shared_listener->busy_now + shared_listener->busy_before, COUNT_MAX);
    uint64_t load = busy << COUNT_BITS | MIN(shared_listener->count, COUNT_MAX);
    atomic_store_explicit(&shared_listener->page->words[shared_listener->options.place],
                          shared_listener->start_stamp << (2 * COUNT_BITS) | load,
                          memory_order_relaxed);
}

/* Rolls the counts of active clients over when a new second has begun (SHARED-LISTENER-3). `now_us`
 * may be older than an earlier call's, because callers pass the time at which their event loop
 * iteration began. */
static void shared_listener_keep_time(struct shared_listener *shared_listener, uint64_t now_us) {
    uint64_t second = now_us / SECOND_US + 1;
    if (second <= shared_listener->second) return;
    shared_listener->busy_before =
        second == shared_listener->second + 1 ? shared_listener->busy_now : 0;
    shared_listener->busy_now = 0;
    shared_listener->second = second;
}

void shared_listener_on_client(struct shared_listener *shared_listener, uint64_t now_us) {
    shared_listener_keep_time(shared_listener, now_us);
    shared_listener->count++;
    shared_listener_publish_load(shared_listener);
}

void shared_listener_on_client_gone(struct shared_listener *shared_listener, uint64_t second) {
    shared_listener->count--;
    if (second == shared_listener->second) shared_listener->busy_now--;
    if (second == shared_listener->second - 1 && shared_listener->busy_before > 0)
        shared_listener->busy_before--;
    shared_listener_publish_load(shared_listener);
}

void shared_listener_on_work(struct shared_listener *shared_listener, uint64_t now_us,
                             uint64_t *second) {
    shared_listener_keep_time(shared_listener, now_us);
    if (*second == shared_listener->second) return;
    if (*second == shared_listener->second - 1 && shared_listener->busy_before > 0)
        shared_listener->busy_before--;
    *second = shared_listener->second;
    shared_listener->busy_now++;
    shared_listener_publish_load(shared_listener);
}

/* ---- choosing the daemon ---- */

static uint64_t shared_listener_word(const struct shared_listener *shared_listener,
                                     uint32_t place) {
    return atomic_load_explicit(&shared_listener->page->words[place], memory_order_relaxed);
}

static uint64_t shared_listener_load(const struct shared_listener *shared_listener,
                                     uint32_t place) {
    uint64_t word = shared_listener_word(shared_listener, place);
    const struct missed_accepts *missed = &shared_listener->missed[place];
    bool is_passed_over = word == missed->word && missed->waits >= MISSED_ACCEPTS_MAX;
    return word == 0 || is_passed_over ? UINT64_MAX : word & LOAD_MASK;
}

bool shared_listener_should_accept(struct shared_listener *shared_listener, uint64_t now_us) {
    shared_listener_keep_time(shared_listener, now_us);
    shared_listener_publish_load(shared_listener);
    uint64_t own = shared_listener_load(shared_listener, shared_listener->options.place);
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++)
        if (shared_listener_load(shared_listener, i) < own) return false;
    return true;
}

void shared_listener_on_missed_accept(struct shared_listener *shared_listener) {
    uint64_t own = shared_listener_load(shared_listener, shared_listener->options.place);
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        struct missed_accepts *missed = &shared_listener->missed[i];
        uint64_t word = shared_listener_word(shared_listener, i);
        if (shared_listener_load(shared_listener, i) >= own) continue;
        missed->waits = missed->word == word ? missed->waits + 1 : 1;
        missed->word = word;
    }
}

static struct flock shared_listener_byte(uint32_t place, short kind) {
    return (struct flock){.l_type = kind, .l_whence = SEEK_SET, .l_start = place, .l_len = 1};
}

static bool shared_listener_is_alive(const struct shared_listener *shared_listener,
                                     uint32_t place) {
    struct flock lock = shared_listener_byte(place, F_WRLCK);
    return fcntl(shared_listener->page_fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

void shared_listener_on_ready(struct shared_listener *shared_listener) {
    atomic_store(&shared_listener->page->has_started[shared_listener->options.place], true);
}

bool shared_listener_has_ready_daemon(const struct shared_listener *shared_listener) {
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++)
        if (atomic_load(&shared_listener->page->has_started[i]) &&
            shared_listener_word(shared_listener, i) != 0 &&
            shared_listener_is_alive(shared_listener, i))
            return true;
    return false;
}

void shared_listener_set_logged_in_count(struct shared_listener *shared_listener, uint32_t count) {
    atomic_store(&shared_listener->page->logged_in_counts[shared_listener->options.place], count);
}

uint64_t shared_listener_logged_in_count(const struct shared_listener *shared_listener,
                                         uint64_t harmless_max) {
    uint64_t all = 0, living = 0;
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++)
        all += atomic_load(&shared_listener->page->logged_in_counts[i]);
    if (all <= harmless_max) return all;
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        uint32_t count = atomic_load(&shared_listener->page->logged_in_counts[i]);
        if (count > 0 &&
            (i == shared_listener->options.place || shared_listener_is_alive(shared_listener, i)))
            living += count;
    }
    return living;
}

/* ---- the sockets ---- */

static_assert(SHARED_LISTENER_SOCKETS <= SOCKET_FDS_MAX, "one message passes all sockets");

/* Lists the sockets that have an address, and returns their number. Only those are passed on. */
static uint32_t shared_listener_wanted(const struct shared_listener *shared_listener,
                                       enum shared_listener_socket *wanted_out) {
    uint32_t count = 0;
    for (enum shared_listener_socket i = 0; i < SHARED_LISTENER_SOCKETS; i++)
        if (shared_listener->options.addresses[i][0] != '\0') wanted_out[count++] = i;
    return count;
}

/* Fetches the listening sockets from any running daemon (SHARED-LISTENER-1). Returns false if none
 * provides them. */
static bool shared_listener_take(struct shared_listener *shared_listener, uint32_t timeout_ms) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    enum shared_listener_socket wanted[SHARED_LISTENER_SOCKETS];
    int fds[SHARED_LISTENER_SOCKETS];
    const uint32_t count = shared_listener_wanted(shared_listener, wanted);
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        if (i == shared_listener->options.place || shared_listener->page->words[i] == 0) continue;
        shared_listener_handover_address(shared_listener, i, address);
        if (socket_take(address, timeout_ms, fds, count) != STATUS_OK) continue;
        for (uint32_t k = 0; k < count; k++) shared_listener->fds[wanted[k]] = fds[k];
        return true;
    }
    return false;
}

static void shared_listener_make(struct shared_listener *shared_listener) {
    const struct shared_listener_options *options = &shared_listener->options;
    enum shared_listener_socket wanted[SHARED_LISTENER_SOCKETS];
    const uint32_t count = shared_listener_wanted(shared_listener, wanted);
    for (uint32_t k = 0; k < count; k++) {
        bool is_inherited = wanted[k] == SHARED_LISTENER_TCP && options->port_fd >= 0;
        int fd = is_inherited ? dup(options->port_fd)
                              : socket_must_listen(options->addresses[wanted[k]], SOCKET_EVERYBODY);
        if (fd < 0) die_errno("cannot duplicate the shared TCP socket");
        shared_listener->fds[wanted[k]] = fd;
    }
}

static void shared_listener_map(struct shared_listener *shared_listener) {
    char path[PATH_MAX];
    shared_listener_path(shared_listener, "load", path);
    int fd = ownership_open(path, O_RDWR | O_CREAT);
    /* Allocate all blocks now, because a store into a hole would raise SIGBUS on a full disk. */
    if (fd < 0 || (errno = posix_fallocate(fd, 0, sizeof *shared_listener->page)) != 0)
        die_errno("cannot create %s", path);
    shared_listener->page =
        mmap(NULL, sizeof *shared_listener->page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared_listener->page == MAP_FAILED) die_errno("cannot map %s", path);
    shared_listener->page_fd = fd;
    struct flock own = shared_listener_byte(shared_listener->options.place, F_WRLCK);
    if (fcntl(fd, F_OFD_SETLK, &own) != 0)
        log_warning("another SQL daemon holds this daemon's slot in the shared listener. Give each "
                    "daemon its own --node.");
}

static void shared_listener_on_handover(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct shared_listener *shared_listener = CONTAINER_OF(watch, struct shared_listener, handover);
    struct socket_peer peer;
    enum shared_listener_socket wanted[SHARED_LISTENER_SOCKETS];
    int fd, fds[SHARED_LISTENER_SOCKETS];
    if (socket_accept(watch->fd, &fd, &peer) != STATUS_OK) return;
    const uint32_t count = shared_listener_wanted(shared_listener, wanted);
    for (uint32_t k = 0; k < count; k++) fds[k] = shared_listener->fds[wanted[k]];
    if (socket_give(fd, fds, count) != STATUS_OK)
        log_info("a SQL daemon disconnected before it received the shared sockets");
    socket_close(fd);
}

static void shared_listener_open_handover(struct shared_listener *shared_listener) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    shared_listener_handover_address(shared_listener, shared_listener->options.place, address);
    loop_watch_open(&shared_listener->handover, shared_listener->options.loop,
                    socket_must_listen(address, SOCKET_OWNER), shared_listener_on_handover);
    loop_watch_want(&shared_listener->handover, LOOP_READ);
}

/* ---- opening ---- */

static void shared_listener_enter(struct shared_listener *shared_listener) {
    char path[PATH_MAX];
    int lock;
    shared_listener_path(shared_listener, "lock", path);
    enum status status = file_lock_wait(path, LOCK_TIMEOUT_MS, &lock);
    if (status != STATUS_OK) die("cannot lock %s: %s", path, file_status_text(status));
    if (shared_listener->page == NULL) {
        shared_listener_map(shared_listener);
        shared_listener_set_logged_in_count(shared_listener, 0);
        atomic_store(&shared_listener->page->has_started[shared_listener->options.place], false);
    }
    if (!shared_listener_take(shared_listener, TAKE_TIMEOUT_MS) &&
        !shared_listener_take(shared_listener, LATE_TIMEOUT_MS))
        shared_listener_make(shared_listener);
    if (shared_listener->options.port_fd >= 0) close(shared_listener->options.port_fd);
    shared_listener->options.port_fd = -1;
    shared_listener_open_handover(shared_listener);
    shared_listener->start_stamp = (clock_wall_us() / SECOND_US & 0xffffff) | 1 << 23;
    shared_listener_keep_time(shared_listener, clock_monotonic_us());
    shared_listener_publish_load(shared_listener);
    file_unlock(lock);
}

struct shared_listener *shared_listener_open(const struct shared_listener_options *options) {
    struct shared_listener *shared_listener = calloc(1, sizeof *shared_listener);
    if (shared_listener == NULL) die_no_memory("the shared listener");
    CHECK(options->place < SQL_NODES_MAX);
    shared_listener->options = *options;
    shared_listener_enter(shared_listener);
    return shared_listener;
}

void shared_listener_return(struct shared_listener *shared_listener) {
    CHECK(shared_listener->has_left);
    shared_listener->has_left = false;
    shared_listener_enter(shared_listener);
}

void shared_listener_leave(struct shared_listener *shared_listener) {
    int fd = shared_listener->handover.fd;
    shared_listener->has_left = true;
    atomic_store(&shared_listener->page->words[shared_listener->options.place], 0);
    loop_watch_close(&shared_listener->handover);
    socket_close(fd);
}

int shared_listener_socket(const struct shared_listener *shared_listener,
                           enum shared_listener_socket which) {
    return shared_listener->options.addresses[which][0] == '\0' ? -1 : shared_listener->fds[which];
}
