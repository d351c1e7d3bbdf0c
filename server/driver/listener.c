/* listener.c: the sockets on which a daemon accepts other daemons and tools.
 *
 *   (LISTENER-1) A listener for a host name follows that name (N7). It has no socket until the name
 *       resolves to an address of this host, and it moves when the name gets another such address.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "io/log.h"
#include "io/timer.h"
#include "server/driver/peers_private.h"

#define ACCEPT_RETRY_US 100000
#define FOLLOW_US       3000000

struct listener {
    struct peers *peers;
    struct loop_watch watch; /* Its descriptor is -1 while there is no socket. */
    struct list_link link;
    /* The address to follow, which may be empty, and the numeric one of the socket (LISTENER-1). */
    char address[SOCKET_ADDRESS_BYTES_MAX], bound[SOCKET_ADDRESS_BYTES_MAX];
    struct timer timer;
    uint64_t retry_us;
    const char *problem; /* The cause of a failure that was logged last, or NULL. */
};

static void listener_on_ready(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct listener *listener = CONTAINER_OF(watch, struct listener, watch);
    struct socket_peer from;
    int fd;
    struct peers *peers = listener->peers;
    enum status status = socket_accept(watch->fd, &fd, &from);
    if (status == STATUS_FULL) {
        /* No descriptor is free. The peer stays in the listen queue, so the loop would spin if it
         * kept watching the socket. listeners_resume watches it again. */
        loop_watch_want(watch, LOOP_NOTHING);
        peers->deadline_us = MIN(peers->deadline_us, clock_monotonic_us() + ACCEPT_RETRY_US);
    }
    if (status != STATUS_OK) return;
    /* Close the oldest stranger (PEERS-1). */
    if (peers->stranger_count == peers->stranger_count_max)
        link_close(CONTAINER_OF(list_first(&peers->strangers), struct link, stranger));
    struct link *link = link_open(peers, fd, socket_is_unix(fd) ? CHALLENGING : SECURING);
    memcpy(link->host, from.host, sizeof link->host);
    list_push_last(&peers->strangers, &link->stranger);
    peers->stranger_count++;
}

static void listener_drop_socket(struct listener *listener) {
    const int fd = listener->watch.fd;
    if (fd < 0) return;
    loop_watch_close(&listener->watch);
    socket_close(fd);
}

static void listener_take_socket(struct listener *listener, int fd) {
    listener_drop_socket(listener);
    loop_watch_open(&listener->watch, listener->peers->options.loop, fd, listener_on_ready);
    loop_watch_want(&listener->watch, LOOP_READ);
}

/* Listens on a numeric address. Returns NULL, or the cause of a failure. */
static const char *listener_move(struct listener *listener, const char *numeric) {
    int fd;
    if (strcmp(numeric, listener->bound) == 0) return NULL;
    enum status status = socket_listen(numeric, SOCKET_OWNER, &fd);
    if (status != STATUS_OK) return socket_listen_status_text(status);
    listener_take_socket(listener, fd);
    snprintf(listener->bound, sizeof listener->bound, "%s", numeric);
    log_info("listening for other hosts on %s", numeric);
    return NULL;
}

/* LISTENER-1 */
static void listener_follow(struct timer *timer) {
    struct listener *listener = CONTAINER_OF(timer, struct listener, timer);
    char numeric[SOCKET_ADDRESS_BYTES_MAX];
    const char *problem = NULL;
    enum status status = socket_resolve_own(listener->address, numeric);
    if (status == STATUS_OK)
        problem = listener_move(listener, numeric);
    else if (status != STATUS_BUSY)
        problem = "it does not resolve to an address of this host yet. Check DNS.";
    if (problem != NULL && problem != listener->problem)
        log_error("cannot listen for other hosts on %s: %s", listener->address, problem);
    listener->problem = problem;
    listener->retry_us = backoff_next(listener->retry_us, RETRY_US_MIN, RETRY_US_MAX);
    timer_arm(timer, listener->watch.fd < 0 ? listener->retry_us : FOLLOW_US);
}

static struct listener *listener_open(struct peers *peers) {
    struct listener *listener = calloc(1, sizeof *listener);
    if (listener == NULL) die_no_memory("a listener");
    listener->peers = peers;
    listener->watch.fd = -1;
    timer_open(&listener->timer, peers->options.loop, listener_follow);
    list_push_last(&peers->listeners, &listener->link);
    return listener;
}

void peers_accept_on(struct peers *peers, int listening_fd) {
    listener_take_socket(listener_open(peers), listening_fd);
}

void peers_listen(struct peers *peers, const char *address) {
    struct listener *listener = listener_open(peers);
    snprintf(listener->address, sizeof listener->address, "%s", address);
    listener_follow(&listener->timer);
}

void listeners_resume(struct peers *peers) {
    LIST_EACH(link, &peers->listeners) {
        struct listener *listener = CONTAINER_OF(link, struct listener, link);
        if (listener->watch.fd >= 0) loop_watch_want(&listener->watch, LOOP_READ);
    }
}

void listeners_close(struct peers *peers) {
    LIST_EACH(link, &peers->listeners) {
        struct listener *listener = CONTAINER_OF(link, struct listener, link);
        listener_drop_socket(listener);
        timer_close(&listener->timer);
        free(listener);
    }
}
