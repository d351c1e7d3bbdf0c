/* connection.c: moves bytes between a client's socket and its dialect (dialect.h), and runs its
 * commands on a fiber.
 *
 *            login step or command        task ends
 *     IDLE ----------------------> WORKING ----------> IDLE
 *       |                             |
 *       | client gone,                | client gone, timeout or KILL: the task is cancelled
 *       | timeout or KILL             v
 *       +------------------------> LEAVING --the session is closed--> freed
 *
 * An idle connection (IDLE) has no fiber and no stack. Received bytes go to the dialect at
 * once. When the dialect has a login step or a command ready, the connection starts a task (a
 * pooled fiber), which runs until no such work is left.
 *
 *   (FRONT-CONNECTION-1) A connection does one recv for each readiness event, and one send at the
 *       end of a turn. It also sends when a result set has buffered more than 64 KB. It polls for
 *       writability only after a partial send.
 *   (FRONT-CONNECTION-2) Everything that may wait runs on the task, and the task never frees the
 *       connection. The socket's callbacks only wake or cancel the task.
 *   (FRONT-CONNECTION-3) The idle timer is not moved for each command. When it fires, the
 *       connection checks the time of its last activity and rearms it. A busy client thus costs no
 *       timer updates.
 *   (FRONT-CONNECTION-4) The last task of a connection clears its cancellation before it closes the
 *       session, so that the rollback can wait for the shards' replies.
 *   (FRONT-CONNECTION-5) If the client speaks first, the end of its input cancels nothing. The
 *       requests that have arrived still run, and the connection closes after them.
 */
#include "server/front/connection.h"

#include <stdlib.h>

#include "io/log.h"
#include "io/tls.h"
#include "server/front/login.h"
#include "server/front/password.h"
#include "server/front/shared_listener.h"

#define LOGIN_WRITE_TIMEOUT_S 60 /* It replaces net_write_timeout until there is a session. */
/* How long a closing connection may take to send its last bytes. */
#define LINGER_US       1000000
#define TLS_PIECE_BYTES ((size_t)128 * 1024)
/* A socket may take megabytes at once. After this much, the rest waits for the loop's next turn. */
#define SEND_BYTES_MAX (256 * KIB)
/* The first byte of a ClientHello (RFC 8446, 5.1). No request of RESP or HTTP begins with it. */
#define TLS_HANDSHAKE_RECORD 22

enum { IDLE, WORKING, LEAVING };

static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(WORKING) | TO(LEAVING)},
    [WORKING] = {"working", TO(IDLE) | TO(LEAVING)},
    [LEAVING] = {"leaving", 0},
};

static struct connection *connection_of(struct loop_watch *watch) {
    return CONTAINER_OF(watch, struct connection, watch);
}

struct slice connection_host(const struct connection *connection) {
    return slice_of_text(connection->peer.host);
}

static void connection_mark_dirty(struct connection *connection) {
    if (!list_holds(&connection->dirty))
        list_push_last(&connection->front->dirty, &connection->dirty);
}

static void connection_watch(struct connection *connection, unsigned write_interest) {
    if (connection->machine.state == LEAVING) {
        loop_watch_want(&connection->watch, write_interest);
        return;
    }
    bool reads = !connection->has_sent_all && connection->dialect->wants_bytes(connection);
    loop_watch_want(&connection->watch, (reads ? LOOP_READ : LOOP_NOTHING) | write_interest);
}

/* ---- sending ---- */

/* Returns the next bytes to send on the socket. With TLS, it first encrypts a piece of the pending
 * output. The piece is small because the connection's memory limit does not cover the buffers of
 * TLS. */
static struct slice connection_unsent(struct connection *connection) {
    struct slice unsent = connection->dialect->unsent(connection);
    if (connection->tls == NULL) return unsent;
    if (unsent.size > 0 && tls_is_established(connection->tls) &&
        tls_unsent(connection->tls).size == 0) {
        unsent.size = MIN(unsent.size, TLS_PIECE_BYTES);
        tls_write(connection->tls, unsent);
        connection->dialect->sent(connection, unsent.size);
    }
    return tls_unsent(connection->tls);
}

static enum status connection_send(struct connection *connection) {
    enum status status = STATUS_OK;
    struct slice unsent = connection_unsent(connection);
    for (size_t left = SEND_BYTES_MAX, sent; unsent.size > 0 && status == STATUS_OK; left -= sent) {
        if (left == 0) return STATUS_BUSY;
        unsent.size = MIN(unsent.size, left);
        status = socket_send(connection->watch.fd, unsent, &sent);
        connection->front->counters->bytes_sent += sent;
        if (connection->tls == NULL)
            connection->dialect->sent(connection, sent);
        else
            tls_sent(connection->tls, sent);
        if (status == STATUS_OK && sent < unsent.size) status = STATUS_BUSY;
        if (status == STATUS_OK) unsent = connection_unsent(connection);
    }
    return status;
}

static void connection_leave(struct connection *connection, enum cancel_cause cause);

void connection_flush(struct connection *connection) {
    switch ((int)connection_send(connection)) {
    case STATUS_OK: connection_watch(connection, LOOP_NOTHING); return;
    /* The socket has not taken all bytes, so wait until it is writable (FRONT-CONNECTION-1). */
    case STATUS_BUSY: connection_watch(connection, LOOP_WRITE); return;
    }
    connection_leave(connection, CANCEL_CONNECTION);
}

static size_t connection_unsent_size(struct connection *connection) {
    size_t size = connection->dialect->unsent_size(connection);
    if (connection->tls == NULL) return size;
    /* During a handshake the dialect's output cannot be sent, so waiting for it would never end. */
    return (tls_is_established(connection->tls) ? size : 0) + tls_unsent(connection->tls).size;
}

/* Suspends the fiber until at most `size_max` bytes are unsent. Returns STATUS_CANCELLED after
 * `timeout_us`, on a cancellation, or if the client has gone. */
static enum status connection_push(struct connection *connection, size_t size_max,
                                   uint64_t timeout_us) {
    struct waiter *waiter = &connection->waiter;
    uint64_t until_us = clock_monotonic_us() + timeout_us;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && connection_unsent_size(connection) > size_max) {
        enum status sent = connection_send(connection);
        if (sent == STATUS_OK) continue;
        if (sent == STATUS_END) return STATUS_CANCELLED;
        connection_watch(connection, LOOP_WRITE);
        waiter->deadline_us = until_us;
        if (waiter_wait(waiter, WAIT_CLIENT) == WAIT_CANCELLED || waiter->now_us >= until_us)
            status = STATUS_CANCELLED;
        waiter->deadline_us = UINT64_MAX;
    }
    return status;
}

enum status connection_drain(struct connection *connection) {
    const uint64_t timeout_s = connection->session == NULL
                                   ? LOGIN_WRITE_TIMEOUT_S
                                   : session_write_timeout_s(connection->session);
    const enum status status =
        connection_push(connection, PROTOCOL_FLUSH_BYTES, timeout_s * 1000000);
    /* The client could not read an error either, and its transaction would keep its locks. */
    if (status != STATUS_OK && connection->waiter.cancel == CANCEL_NOT)
        connection_leave(connection, CANCEL_CONNECTION);
    return status;
}

enum status connection_await(struct connection *connection) {
    connection_mark_dirty(connection);
    connection_watch(connection, LOOP_NOTHING);
    /* A stalled upload holds locks like an idle transaction, so it has the same timeout. */
    struct waiter *waiter = &connection->waiter;
    const uint64_t until_us =
        clock_monotonic_us() + (uint64_t)session_idle_timeout_s(connection->session) * 1000000;
    waiter->deadline_us = until_us;
    const enum wait_result result = waiter_wait(waiter, WAIT_CLIENT_DATA);
    waiter->deadline_us = UINT64_MAX;
    if (result == WAIT_CANCELLED) return STATUS_CANCELLED;
    if (waiter->now_us < until_us) return STATUS_OK;
    connection_leave(connection, CANCEL_CONNECTION);
    return STATUS_CANCELLED;
}

/* Wakes the fiber if it waits to send or to receive. */
static void wake_for_client(struct connection *connection) {
    enum wait_reason reason = connection->waiter.reason;
    if (reason == WAIT_CLIENT || reason == WAIT_CLIENT_DATA) waiter_wake(&connection->waiter);
}

/* ---- the task ---- */

void connection_close_session(struct connection *connection) {
    if (connection->session == NULL) return;
    login_log_end(connection);
    if (connection->dialect->forget_session != NULL)
        connection->dialect->forget_session(connection);
    session_close(connection->session);
    connection->session = NULL;
}

/* Closes the session (FRONT-CONNECTION-4), and then waits briefly for the last bytes to be sent. */
static void connection_shut_down(struct connection *connection) {
    waiter_clear_cancel(&connection->waiter);
    connection_close_session(connection);
    if (connection_push(connection, 0, LINGER_US) != STATUS_OK) return;
}

/* The body of a connection's task, which runs on a fiber from the pool. It handles login requests
 * and commands until none is ready (FRONT-CONNECTION-2). */
static void connection_work(struct task *task, void *argument) {
    struct connection *connection = argument;
    while (connection->machine.state == WORKING && connection->step == DIALECT_WORK) {
        waiter_begin_statement(&connection->waiter);
        connection->dialect->work(connection, task);
        arena_reset(&task->arena);
        connection->step = connection->dialect->next(connection);
    }
    if (connection->machine.state == WORKING &&
        (connection->step == DIALECT_CLOSE || connection->has_sent_all))
        machine_move(&connection->machine, LEAVING);
    if (connection->machine.state == LEAVING) connection_shut_down(connection);
}

static void connection_uncount(struct connection *connection) {
    struct front *front = connection->front;
    front->connection_count--;
    if (front->shared_listener != NULL)
        shared_listener_on_client_gone(front->shared_listener, connection->shared_listener_second);
    front->counters->threads_connected = front->connection_count;
}

static void connection_free(struct connection *connection) {
    struct front *front = connection->front;
    CHECK(connection->session == NULL);
    waiter_close(&connection->waiter);
    deadline_disarm(&front->deadlines, &connection->deadline);
    loop_watch_close(&connection->watch);
    socket_close(connection->watch.fd);
    connection->dialect->close(connection);
    if (connection->tls != NULL) tls_close(connection->tls);
    list_remove(&connection->link);
    if (list_holds(&connection->dirty)) list_remove(&connection->dirty);
    admission_on_end(connection);
    if (connection->is_client) connection_uncount(connection);
    free(connection->login_bytes);
    free(connection);
}

static uint64_t connection_timeout_us(const struct connection *connection) {
    uint64_t seconds = connection->session == NULL
                           ? sql_server_limits(connection->front->server).connect_timeout_s
                           : session_idle_timeout_s(connection->session);
    return seconds * 1000000;
}

/* Starts the idle period after a command. The timer is moved only if the command has shortened the
 * timeout (FRONT-CONNECTION-3). */
static void connection_begin_idle(struct connection *connection) {
    if (connection->session != NULL) connection->active_us = connection->front->now_us;
    uint64_t until_us =
        MIN(connection->active_us + connection_timeout_us(connection), connection->limit_us);
    if (until_us < connection->deadline.at_us)
        deadline_arm(&connection->front->deadlines, &connection->deadline, until_us);
}

static void connection_on_finished(void *argument) {
    struct connection *connection = argument;
    if (connection->machine.state == LEAVING) {
        connection_free(connection);
        return;
    }
    machine_move(&connection->machine, IDLE);
    connection_mark_dirty(connection);
    connection_begin_idle(connection);
    if (connection->waiter.cancel == CANCEL_CONNECTION)
        connection_leave(connection, CANCEL_CONNECTION);
    else if (connection->front->is_draining)
        connection_end_if_unused(connection);
}

static void connection_start(struct connection *connection) {
    const struct task_entry entry = {connection_work, connection_on_finished, connection};
    /* Ignore a KILL QUERY that arrived while the connection was idle. */
    waiter_clear_cancel(&connection->waiter);
    task_start(&connection->front->tasks, &connection->waiter, &entry);
}

/* Starts a task (a fiber from the pool) if the dialect has a login request or a
 * command ready. */
static void connection_proceed(struct connection *connection) {
    connection->step = connection->dialect->next(connection);
    if (connection->step == DIALECT_WAIT && !connection->has_sent_all) {
        connection_mark_dirty(connection);
        return;
    }
    const bool is_new = connection->session == NULL || !session_has_work_open(connection->session);
    if (is_new) connection->work_since_us = connection->front->now_us;
    machine_move(&connection->machine, WORKING);
    connection_start(connection);
    if (is_new)
        task_await_admission(&connection->front->tasks, &connection->waiter,
                             connection->arrival_kind);
    connection->arrival_kind = is_new ? ARRIVAL_STATEMENT : ARRIVAL_TRANSACTION;
}

/* Starts to close the connection, in any state. A running command is cancelled, and the connection
 * is freed when its session is closed. */
static void connection_leave(struct connection *connection, enum cancel_cause cause) {
    if (connection->machine.state == LEAVING) {
        /* The session is already closing, and its rollback must not be cancelled
         * (FRONT-CONNECTION-4). */
        loop_watch_want(&connection->watch, LOOP_NOTHING);
        wake_for_client(connection);
        return;
    }
    bool is_working = connection->machine.state == WORKING;
    machine_move(&connection->machine, LEAVING);
    connection_watch(connection, LOOP_NOTHING);
    if (is_working)
        waiter_cancel(&connection->waiter, cause);
    else
        connection_start(connection);
}

/* ---- receiving ---- */

static void connection_accept_tls(struct connection *connection) {
    connection->tls = client_tls_accept(&connection->front->tls);
    tls_request_certificate(connection->tls);
    connection->front->counters->tls_accepts++;
}

enum status connection_start_tls(struct connection *connection, struct slice received) {
    connection_accept_tls(connection);
    connection_mark_dirty(connection);
    return tls_feed(connection->tls, received);
}

static enum status connection_receive_tls(struct connection *connection, struct slice received) {
    uint8_t *scratch = connection->front->scratch;
    enum status status = tls_feed(connection->tls, received);
    connection_mark_dirty(connection);
    while (status == STATUS_OK) {
        size_t size = 0;
        status = tls_read(connection->tls, scratch, FRONT_SCRATCH_BYTES, &size);
        if (status == STATUS_OK) connection->dialect->receive(connection, slice_of(scratch, size));
    }
    return status == STATUS_BUSY ? STATUS_OK : STATUS_END;
}

static enum status connection_receive(struct connection *connection, struct slice received) {
    struct front *front = connection->front;
    front->counters->bytes_received += received.size;
    connection->active_us = front->now_us;
    if (front->shared_listener != NULL && connection->is_client)
        shared_listener_on_work(front->shared_listener, front->now_us,
                                &connection->shared_listener_second);
    if (connection->may_start_tls) {
        connection->may_start_tls = false;
        if (received.data[0] == TLS_HANDSHAKE_RECORD && client_tls_is_enabled(&front->tls))
            connection_accept_tls(connection);
    }
    if (connection->tls != NULL) return connection_receive_tls(connection, received);
    connection->dialect->receive(connection, received);
    return STATUS_OK;
}

static void connection_on_readable(struct connection *connection) {
    struct front *front = connection->front;
    size_t size = 0;
    enum status status =
        socket_receive(connection->watch.fd, front->scratch, FRONT_SCRATCH_BYTES, &size);
    if (status == STATUS_BUSY) return;
    if (status == STATUS_OK)
        status = connection_receive(connection, slice_of(front->scratch, size));
    if (status != STATUS_OK && !connection->dialect->client_speaks_first) {
        if (connection->session != NULL && connection->machine.state == WORKING)
            front->counters->aborted_clients++;
        connection_leave(connection, CANCEL_CONNECTION);
        return;
    }
    if (status != STATUS_OK) connection->has_sent_all = true; /* FRONT-CONNECTION-5 */
    if (connection->machine.state == IDLE) {
        connection_proceed(connection);
    } else {
        wake_for_client(connection);
        connection_watch(connection, connection->watch.interest & LOOP_WRITE);
    }
}

static void connection_on_writable(struct connection *connection) {
    wake_for_client(connection);
    connection_flush(connection);
    if (connection->front->is_draining) connection_end_if_unused(connection);
}

static void connection_on_ready(struct loop_watch *watch, enum loop_interest what) {
    if (what == LOOP_READ)
        connection_on_readable(connection_of(watch));
    else
        connection_on_writable(connection_of(watch));
}

/* ---- opening, timeouts and closing ---- */

/* Returns whether the dialect tries to log in a client that has not asked for it. */
static bool connection_log_in_late(struct connection *connection, uint64_t now_us) {
    if (connection->machine.state != IDLE || connection->dialect->log_in_late == NULL ||
        (connection->tls != NULL && !tls_is_established(connection->tls)) ||
        !connection->dialect->log_in_late(connection))
        return false;
    connection->active_us = now_us;
    connection->limit_us = now_us + connection_timeout_us(connection);
    deadline_arm(&connection->front->deadlines, &connection->deadline, connection->limit_us);
    connection_proceed(connection);
    return true;
}

void connection_on_deadline(struct connection *connection, uint64_t now_us) {
    /* The client may have been active since the timer was armed (FRONT-CONNECTION-3). */
    uint64_t until_us =
        MIN(connection->active_us + connection_timeout_us(connection), connection->limit_us);
    bool is_busy = connection->machine.state == WORKING && connection->session != NULL;
    if (is_busy) until_us = now_us + connection_timeout_us(connection);
    if (until_us > now_us) {
        deadline_arm(&connection->front->deadlines, &connection->deadline, until_us);
        return;
    }
    if (connection->session == NULL) {
        if (!connection_log_in_late(connection, now_us)) connection_displace(connection);
        return;
    }
    connection->dialect->end(connection, ER_CLIENT_INTERACTION_TIMEOUT);
    connection_leave(connection, CANCEL_CONNECTION);
}

void connection_set_limit(struct connection *connection, uint64_t limit_us) {
    connection->limit_us = limit_us;
    if (limit_us < connection->deadline.at_us)
        deadline_arm(&connection->front->deadlines, &connection->deadline, limit_us);
}

void connection_displace(struct connection *connection) {
    if (connection->is_client) connection->front->counters->aborted_connects++;
    connection_leave(connection, CANCEL_CONNECTION);
}

bool connection_has_work(const struct connection *connection) {
    if (connection->session == NULL || connection->machine.state == LEAVING) return false;
    if (session_is_dumping(connection->session)) return false;
    return connection->machine.state == WORKING || session_has_work_open(connection->session);
}

void connection_end_if_unused(struct connection *connection) {
    /* A dump never ends by itself. Its consumer resumes at another daemon. */
    if (connection->session != NULL && session_is_dumping(connection->session))
        connection_leave(connection, CANCEL_CONNECTION);
    if (connection->machine.state != IDLE) return;
    /* A health check may be about to send its request. It does not delay the daemon's exit. */
    if (!connection->is_client) return;
    if (connection->session != NULL && session_has_work_open(connection->session)) return;
    /* The client may still be reading a result, which would get only LINGER_US. */
    if (connection_send(connection) == STATUS_BUSY) return;
    connection->dialect->end(connection, ER_SERVER_SHUTDOWN);
    connection_leave(connection, CANCEL_CONNECTION);
}

void connection_on_parked_wake(struct waiter *waiter) {
    struct connection *connection = CONTAINER_OF(waiter, struct connection, waiter);
    if (waiter->cancel >= CANCEL_CONNECTION && connection->machine.state == IDLE)
        connection_leave(connection, waiter->cancel);
}

void connection_count_as_client(struct connection *connection) {
    struct front *front = connection->front;
    if (connection->is_client) return;
    connection->is_client = true;
    front->connection_count++;
    if (front->shared_listener != NULL)
        shared_listener_on_client(front->shared_listener, front->now_us);
    front->counters->connections++;
    front->counters->threads_connected = front->connection_count;
    front->counters->max_used_connections =
        MAX(front->counters->max_used_connections, front->connection_count);
}

void connection_open(struct front *front, const struct dialect *dialect, int fd,
                     const struct socket_peer *peer) {
    struct connection *connection = calloc(1, sizeof *connection);
    if (connection == NULL) die_no_memory("a connection");
    connection->front = front;
    connection->dialect = dialect;
    connection->peer = *peer;
    connection->id = front_next_connection_id(front);
    connection->active_us = front->now_us;
    connection->limit_us = UINT64_MAX;
    connection->may_start_tls = dialect->client_speaks_first;
    machine_open(&connection->machine, states, IDLE);
    tasks_waiter_open(&front->tasks, &connection->waiter);
    meter_open(&connection->meter, front->options.source);
    loop_watch_open(&connection->watch, front->options.loop, fd, connection_on_ready);
    list_push_last(&front->connections, &connection->link);
    admission_on_connect(connection);
    if (!dialect->serves_probes) connection_count_as_client(connection);
    deadline_arm(&front->deadlines, &connection->deadline,
                 connection->active_us + connection_timeout_us(connection));
    dialect->open(connection);
    connection_mark_dirty(connection);
    connection_watch(connection, LOOP_NOTHING);
}

void connection_close(struct connection *connection) {
    task_abandon(&connection->front->tasks, &connection->waiter);
    password_abandon(connection);
    connection_close_session(connection);
    connection_free(connection);
}
