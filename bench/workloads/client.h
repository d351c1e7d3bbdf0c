/* bench/workloads/client.h: the state of one benchmark thread, and its handling of failures.
 *
 * A failure stays in the client until client_recover clears it. Meanwhile all requests do nothing
 * and return empty results, and further failures are ignored. A transaction can therefore be
 * written as a straight sequence of statements:
 *
 *     do transfer(client); while (client_recover(client));
 */
#ifndef BENCH_WORKLOADS_CLIENT_H
#define BENCH_WORKLOADS_CLIENT_H

#include "base/random.h"
#include "bench/workloads/bench.h"
#include "io/memory.h"

enum client_failure {
    CLIENT_OK,
    CLIENT_ROLLED_BACK, /* Nothing was committed, and another attempt may succeed. */
    CLIENT_IN_DOUBT,    /* A commit was sent, and its outcome is unknown. */
    CLIENT_WRONG,       /* The server has returned a wrong result. */
    CLIENT_FATAL,       /* Another attempt would fail too. */
};

struct client {
    struct bench *bench;
    uint32_t index;
    struct heap heap;
    struct arena arena;         /* It is reset before each operation and each job. */
    struct arena lasting_arena; /* It lives as long as the client. */
    struct random random;
    void *state; /* The workload's own. */

    enum client_failure failure;
    char message[800];
    uint32_t failure_count;    /* The number of failures since the last success. */
    uint64_t failing_since_us; /* The time of the first of them. */

    struct sql_link link;
    struct prepared_cache *prepared;
    bool is_in_transaction;
    void *key_connection;   /* The connection of libtessera or hiredis, or NULL. */
    uint32_t address_index; /* The server to which the next connection goes. */
    /* Rises whenever a connection is dropped, and the requests in flight with it. */
    uint64_t generation;

    /* The current operation notes here how its commit would change each ledger. */
    int64_t deltas[BENCH_LEDGERS_MAX];
    /* The bounds of the change by all of this client's operations. Those in doubt widen them. */
    int64_t least_changes[BENCH_LEDGERS_MAX], greatest_changes[BENCH_LEDGERS_MAX];
    uint64_t row_count; /* The rows that were loaded, or that batches have read or written. */
};

void bench_clients_open(struct bench *bench);
/* Closes all connections. The clients open new ones when they need them. */
void bench_clients_disconnect(struct bench *bench);
void bench_clients_close(struct bench *bench);

static inline bool client_is_ok(const struct client *client) {
    return client->failure == CLIENT_OK;
}
/* Records a failure, unless the client has one already. */
void client_fail(struct client *client, enum client_failure failure, const char *format, ...)
    PRINTF_LIKE(3, 4);
#define client_expect(client, condition, ...)                                                      \
    ((condition) ? (void)0 : client_fail((client), CLIENT_WRONG, __VA_ARGS__))
/* Moves the failure of `other` to `client`, unless that has one which is as grave. */
void client_take_failure(struct client *client, struct client *other);

/* Ends an attempt, and returns whether to make another. In that case it has rolled the transaction
 * back, cleared the failure, and perhaps slept. A failure becomes CLIENT_FATAL when the attempts
 * have failed for the benchmark's timeout. */
bool client_recover(struct client *client);
/* Notes that a connection has failed, so that the next one goes to another server. */
void client_note_disconnection(struct client *client);

/* Returns a uniform number from low to high, inclusive. */
static inline int client_uniform(struct client *client, int low, int high) {
    return low + (int)random_below(&client->random, (uint64_t)(high - low) + 1);
}
/* Returns a string of `size` random characters of the alphabet, in the client's arena. */
char *client_string(struct client *client, const char *alphabet, int size);

#endif
