/* bench/workloads/key_batch.h: batches of reads or writes by key, which the workloads keys and
 * features make, and the transports that carry them to a server. */
#ifndef BENCH_WORKLOADS_KEY_BATCH_H
#define BENCH_WORKLOADS_KEY_BATCH_H

#include "bench/workloads/client.h"

enum { KEY_COLUMNS_MAX = 11, KEY_TEXT_BYTES_MAX = 100, KEY_TABLES_MAX = 10 };

struct keyed_column {
    const char *name;
    enum key_type { KEY_INTEGER, KEY_REAL, KEY_TEXT } type;
    uint32_t text_size; /* Every value of a KEY_TEXT column has this many bytes. */
};

/* A table with the keys from 0 to key_count - 1, in the column `id`. A composite table splits each
 * key into the columns `tenant` and `id` (key_split). */
struct keyed_table {
    const char *name;
    bool is_composite;
    const struct keyed_column *columns; /* The columns outside the key. The first is `version`. */
    uint32_t column_count;
};

/* The tables of a workload. This is the workload's state. */
struct key_set {
    const struct keyed_table *tables;
    uint32_t table_count, key_count;
    bool uses_multi_key_commands; /* Redis strings go through MGET and MSET, not GET and SET. */
    /* For each table and key, the last version that this process knows to be committed. It is NULL
     * without checks. */
    _Atomic uint32_t *versions;
};

/* The same keys in one or more consecutive tables. */
struct key_request {
    uint32_t first_table, table_count;
    uint32_t *keys; /* They are distinct and ascending. */
    uint32_t key_count;
    bool is_write;
    uint32_t version; /* A write gives its rows this version. */
    uint32_t slot;    /* Tells the client's requests in flight apart. */
    /* For each table and key, a read must find at least this version. It may be NULL. */
    uint32_t *least_versions;
};

union key_cell {
    int64_t integer;
    double real;
    struct slice text;
};

/* ---- for the workloads ---- */

/* Sets bench->state, and returns the number of jobs for key_set_load. */
uint32_t key_set_open(struct bench *bench, const struct key_set *model);
void key_set_load(struct client *client, uint32_t job);
void key_set_check(struct client *client);
/* These send a batch of random keys. key_batch_finish reads and checks its answer. */
void key_batch_send_read(struct client *client, const struct bench_operation *operation,
                         uint32_t first_table, uint32_t table_count);
void key_batch_send_write(struct client *client, const struct bench_operation *operation,
                          uint32_t table);
void key_batch_finish(struct client *client, const struct bench_operation *operation);

/* ---- for the transports ---- */

/* All functions report problems with client_fail. Requests are received in the order of sending. */
struct key_transport {
    void (*connect)(struct client *client);
    /* Closes client->key_connection. A transport that does not use that field needs none. */
    void (*disconnect)(struct client *client);
    /* Connects if necessary. */
    void (*send)(struct client *client, const struct key_request *request);
    /* For a read, it passes each row to key_row_verify, and expects a row for each key. */
    void (*receive)(struct client *client, const struct key_request *request);
};
extern const struct key_transport key_text_transport, key_library_transport, key_redis_transport;
const struct key_transport *key_transport_of(const struct bench *bench);

enum { KEY_TENANT_SIZE = 100 };
/* Writes the values of a key's columns, and returns their number. */
static inline uint32_t key_split(const struct keyed_table *table, uint32_t key,
                                 uint32_t parts_out[2]) {
    parts_out[0] = table->is_composite ? key / KEY_TENANT_SIZE : key;
    parts_out[1] = key % KEY_TENANT_SIZE;
    return table->is_composite ? 2 : 1;
}

struct key_row {
    union key_cell cells[KEY_COLUMNS_MAX];
    char texts[KEY_TEXT_BYTES_MAX]; /* The bytes of all text cells. */
};
/* Computes the one right row of a key with this version. */
void key_row_make(const struct key_set *set, uint32_t table, uint32_t key, uint32_t version,
                  struct key_row *row_out);
/* Checks the row that was read for request->keys[place]. `cells` is NULL if there was none. */
void key_row_verify(struct client *client, const struct key_request *request, uint32_t table,
                    uint32_t place, const union key_cell *cells);

#endif
