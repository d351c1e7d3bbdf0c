/* admission.c: the per-host queues of connections that have not logged in yet. admission.h
 * describes the policy. */
#include "base/hash.h"
#include "io/entropy.h"
#include "io/file.h"
#include "server/front/connection.h"
#include "server/front/shared_listener.h"

/* This many logins can be in progress even when max_connections is reached. */
#define LOGINS_MIN 256
/* This fraction of the descriptors is left for files and for the other daemons. */
#define SPARE_DIVISOR 16

void admission_open(struct admission *admission) {
    uint64_t descriptors = descriptors_raise(0);
    *admission = (struct admission){.seed = entropy_u64(),
                                    .socket_count_max = descriptors - descriptors / SPARE_DIVISOR};
    for (size_t i = 0; i < ARRAY_COUNT(admission->queues); i++) {
        list_open(&admission->queues[i].connections);
        list_open(&admission->queues[i].jobs);
    }
}

static uint64_t logins_min(const struct admission *admission) {
    return MIN((uint64_t)LOGINS_MIN, admission->socket_count_max / SPARE_DIVISOR);
}

uint64_t admission_connections_max(const struct admission *admission) {
    return admission->socket_count_max - logins_min(admission);
}

static void close_one_waiting(struct admission *admission) {
    struct admission_queue *longest = &admission->queues[0];
    for (size_t i = 1; i < ARRAY_COUNT(admission->queues); i++)
        if (admission->queues[i].count > longest->count) longest = &admission->queues[i];
    struct connection *oldest =
        CONTAINER_OF(list_first(&longest->connections), struct connection, admission_link);
    admission_on_end(oldest);
    connection_displace(oldest);
}

struct admission_queue *admission_queue_of(struct connection *connection) {
    struct admission *admission = &connection->front->admission;
    if (connection->peer.port == 0) return &admission->queues[0];
    uint64_t hash = hash_bytes_seeded(connection_host(connection), admission->seed);
    return &admission->queues[1 + hash % (ADMISSION_QUEUE_COUNT - 1)];
}

void admission_on_connect(struct connection *connection) {
    struct admission *admission = &connection->front->admission;
    uint64_t room = sql_server_limits(connection->front->server).connections_max;
    room -= MIN(room, (uint64_t)admission->logged_in_count);
    if (admission->waiting_count >= room + logins_min(admission)) close_one_waiting(admission);
    struct admission_queue *queue = admission_queue_of(connection);
    connection->admission_queue = queue;
    list_push_last(&queue->connections, &connection->admission_link);
    queue->count++;
    admission->waiting_count++;
}

static void set_logged_in_count(struct front *front, uint32_t count) {
    front->admission.logged_in_count = count;
    if (front->shared_listener != NULL)
        shared_listener_set_logged_in_count(front->shared_listener, count);
}

void admission_on_end(struct connection *connection) {
    struct front *front = connection->front;
    if (connection->admission_queue != NULL) {
        list_remove(&connection->admission_link);
        connection->admission_queue->count--;
        connection->admission_queue = NULL;
        front->admission.waiting_count--;
    }
    if (connection->is_logged_in) set_logged_in_count(front, front->admission.logged_in_count - 1);
    connection->is_logged_in = false;
}

void admission_on_logout(struct connection *connection) {
    admission_on_end(connection);
    admission_on_connect(connection);
}

uint64_t admission_on_login(struct connection *connection) {
    struct front *front = connection->front;
    admission_on_end(connection); /* With COM_CHANGE_USER, the connection is already counted. */
    connection->is_logged_in = true;
    set_logged_in_count(front, front->admission.logged_in_count + 1);
    if (front->shared_listener == NULL) return front->admission.logged_in_count;
    return shared_listener_logged_in_count(front->shared_listener,
                                           sql_server_limits(front->server).uncontended_max);
}
