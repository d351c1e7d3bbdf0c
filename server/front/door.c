/* door.c: which of a host's SQL daemons takes the client that has just come?
 *
 *     client --> one queue of waiting clients <-- all daemons look at it
 *                                                 who has least to do takes, the others wait 1 ms
 *
 *   PATH        the unix socket                PATH.load  the page: a word for each daemon
 *   PATH.NNN    daemon NNN gives both sockets to whoever connects
 *   PATH.lock   held while somebody takes or makes the sockets
 *
 *   (DOOR-1) The queue belongs to no daemon: it lives as long as any of them does, so the end of
 *       one costs no client that still waits. Who starts takes the sockets from one that runs.
 *   (DOOR-2) Words are hints. A daemon that is dead, stopped or deep in work keeps its word, and
 *       costs clients the others' patience; after VAIN_WAITS of them it is passed over until its
 *       word changes.
 *       For max_connections the dead do not count: a daemon holds a lock on its byte of PATH.load.
 *   (DOOR-3) Clients that did something in this second or the last count first, then all: many who
 *       sleep weigh nothing against one who works.
 *
 * Taken instead of a listening socket for each daemon on one port (SO_REUSEPORT): there the kernel
 * spreads clients by hash, so 8 of them may meet on 3 daemons, and whoever waits at one that ends
 * is lost.
 */
#include "server/front/door.h"

#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define SECOND_US       1000000
#define VAIN_WAITS      8
#define TAKE_TIMEOUT_MS 200
#define LATE_TIMEOUT_MS 10000 /* it may have begun a moment ago, and make keys */
#define LOCK_TIMEOUT_MS 30000

/* | when the daemon began, 24 bits, never 0 | busy clients, 20 bits | clients, 20 bits | */
enum { COUNT_BITS = 20 };
#define COUNT_MAX (((uint64_t)1 << COUNT_BITS) - 1)
#define LOAD_MASK (((uint64_t)1 << (2 * COUNT_BITS)) - 1)

struct door_page {
    _Atomic uint64_t words[SQL_NODES_MAX]; /* 0: nobody was ever there */
    _Atomic uint32_t logged_in_counts[SQL_NODES_MAX];
};

/* (DOOR-2) How often a daemon with this word did not come. */
struct vain {
    uint64_t word;
    uint32_t waits;
};

struct door {
    struct door_options options;
    int fds[DOOR_SOCKETS];
    struct loop_watch giving;
    struct door_page *page;
    int page_fd; /* DOOR-2 */
    uint64_t born;
    uint64_t second;                       /* of busy_now; never 0 */
    uint64_t busy_now, busy_before, count; /* clients */
    struct vain vain[SQL_NODES_MAX];
};

static void door_path(const struct door *door, const char *suffix, char path_out[PATH_MAX]) {
    snprintf(path_out, PATH_MAX, "%s.%s", door->options.path, suffix);
}

static void door_gift_address(const struct door *door, uint32_t place,
                              char address_out[SOCKET_ADDRESS_BYTES_MAX]) {
    snprintf(address_out, SOCKET_ADDRESS_BYTES_MAX, "unix:%.107s.%u", door->options.path, place);
}

/* ---- what this daemon has to do ---- */

static void door_tell(struct door *door) {
    uint64_t busy = MIN(door->busy_now + door->busy_before, COUNT_MAX);
    uint64_t load = busy << COUNT_BITS | MIN(door->count, COUNT_MAX);
    atomic_store_explicit(&door->page->words[door->options.place],
                          door->born << (2 * COUNT_BITS) | load, memory_order_relaxed);
}

/* (DOOR-3) A turn's time may be older than what was seen already. */
static void door_keep_time(struct door *door, uint64_t now_us) {
    uint64_t second = now_us / SECOND_US + 1;
    if (second <= door->second) return;
    door->busy_before = second == door->second + 1 ? door->busy_now : 0;
    door->busy_now = 0;
    door->second = second;
}

void door_on_client(struct door *door, uint64_t now_us) {
    door_keep_time(door, now_us);
    door->count++;
    door_tell(door);
}

void door_on_client_gone(struct door *door, uint64_t second) {
    door->count--;
    if (second == door->second) door->busy_now--;
    if (second == door->second - 1 && door->busy_before > 0) door->busy_before--;
    door_tell(door);
}

void door_on_work(struct door *door, uint64_t now_us, uint64_t *second) {
    door_keep_time(door, now_us);
    if (*second == door->second) return;
    if (*second == door->second - 1 && door->busy_before > 0) door->busy_before--;
    *second = door->second;
    door->busy_now++;
    door_tell(door);
}

/* ---- who takes ---- */

static uint64_t door_word(const struct door *door, uint32_t place) {
    return atomic_load_explicit(&door->page->words[place], memory_order_relaxed);
}

static uint64_t door_load(const struct door *door, uint32_t place) {
    uint64_t word = door_word(door, place);
    const struct vain *vain = &door->vain[place];
    bool is_passed_over = word == vain->word && vain->waits >= VAIN_WAITS;
    return word == 0 || is_passed_over ? UINT64_MAX : word & LOAD_MASK;
}

bool door_is_ours(struct door *door, uint64_t now_us) {
    door_keep_time(door, now_us);
    door_tell(door);
    uint64_t own = door_load(door, door->options.place);
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++)
        if (door_load(door, i) < own) return false;
    return true;
}

void door_wait_was_vain(struct door *door) { /* DOOR-2 */
    uint64_t own = door_load(door, door->options.place);
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        struct vain *vain = &door->vain[i];
        uint64_t word = door_word(door, i);
        if (door_load(door, i) >= own) continue;
        vain->waits = vain->word == word ? vain->waits + 1 : 1;
        vain->word = word;
    }
}

static struct flock door_byte(uint32_t place, short kind) {
    return (struct flock){.l_type = kind, .l_whence = SEEK_SET, .l_start = place, .l_len = 1};
}

static bool door_is_alive(const struct door *door, uint32_t place) {
    struct flock lock = door_byte(place, F_WRLCK);
    return fcntl(door->page_fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

void door_set_logged_in_count(struct door *door, uint32_t count) {
    atomic_store(&door->page->logged_in_counts[door->options.place], count);
}

uint64_t door_logged_in_count(const struct door *door, uint64_t harmless_max) {
    uint64_t all = 0, living = 0;
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++)
        all += atomic_load(&door->page->logged_in_counts[i]);
    if (all <= harmless_max) return all;
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        uint32_t count = atomic_load(&door->page->logged_in_counts[i]);
        if (count > 0 && (i == door->options.place || door_is_alive(door, i))) living += count;
    }
    return living;
}

/* ---- the sockets ---- */

static bool door_take(struct door *door, uint32_t timeout_ms) { /* DOOR-1 */
    char address[SOCKET_ADDRESS_BYTES_MAX];
    for (uint32_t i = 0; i < SQL_NODES_MAX; i++) {
        if (i == door->options.place || door->page->words[i] == 0) continue;
        door_gift_address(door, i, address);
        if (socket_take(address, timeout_ms, door->fds, DOOR_SOCKETS) == STATUS_OK) return true;
    }
    return false;
}

static void door_make(struct door *door) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    const struct door_options *options = &door->options;
    snprintf(address, sizeof address, "unix:%.107s", options->path);
    door->fds[DOOR_UNIX] = socket_must_listen(address, SOCKET_EVERYBODY);
    door->fds[DOOR_TCP] = options->port_fd >= 0
                              ? dup(options->port_fd)
                              : socket_must_listen(options->address, SOCKET_EVERYBODY);
    if (door->fds[DOOR_TCP] < 0) die("no descriptor is left for clients");
}

static void door_map(struct door *door) {
    char path[PATH_MAX];
    door_path(door, "load", path);
    int fd = ownership_open(path, O_RDWR | O_CREAT);
    if (fd < 0 || ftruncate(fd, sizeof *door->page) != 0) die("cannot make %s", path);
    door->page = mmap(NULL, sizeof *door->page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (door->page == MAP_FAILED) die("cannot map %s", path);
    door->page_fd = fd;
    struct flock own = door_byte(door->options.place, F_WRLCK);
    if (fcntl(fd, F_OFD_SETLK, &own) != 0) say("another daemon has this one's place at the door");
}

static void door_on_visitor(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct door *door = CONTAINER_OF(watch, struct door, giving);
    struct socket_peer peer;
    int fd;
    if (socket_accept(watch->fd, &fd, &peer) != STATUS_OK) return;
    if (socket_give(fd, door->fds, DOOR_SOCKETS) != STATUS_OK)
        say("a daemon that wanted the clients' sockets is gone");
    socket_close(fd);
}

static void door_begin_giving(struct door *door) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    door_gift_address(door, door->options.place, address);
    loop_watch_open(&door->giving, door->options.loop, socket_must_listen(address, SOCKET_OWNER),
                    door_on_visitor);
    loop_watch_want(&door->giving, LOOP_READ);
}

/* ---- beginning: a door ends with its process ---- */

struct door *door_open(const struct door_options *options) {
    char path[PATH_MAX];
    int lock;
    struct door *door = calloc(1, sizeof *door);
    if (door == NULL) die("no memory for a door");
    CHECK(options->place < SQL_NODES_MAX);
    door->options = *options;
    door_path(door, "lock", path);
    enum status status = file_lock_wait(path, LOCK_TIMEOUT_MS, &lock);
    if (status != STATUS_OK) die("cannot lock %s: %s", path, status_text(status));
    door_map(door);
    door_set_logged_in_count(door, 0);
    if (!door_take(door, TAKE_TIMEOUT_MS) && !door_take(door, LATE_TIMEOUT_MS)) door_make(door);
    if (options->port_fd >= 0) close(options->port_fd);
    door_begin_giving(door);
    door->born = (clock_wall_us() / SECOND_US & 0xffffff) | 1 << 23;
    door_keep_time(door, clock_monotonic_us());
    door_tell(door);
    file_unlock(lock);
    return door;
}

int door_socket(const struct door *door, enum door_socket which) { return door->fds[which]; }
