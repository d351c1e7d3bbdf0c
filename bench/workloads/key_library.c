/* key_library.c: carries batches of keys through libtessera.
 *
 * A read is a batch outside a transaction. A write is one transaction of upserts, so it is atomic
 * as with SQL text. The library could connect again by itself, but the client drops a connection
 * that has failed, so that all transports repeat their requests by the same rules.
 */
#include <stdlib.h>

#include "bench/workloads/key_batch.h"
#include "client/tessera.h"
#include "io/log.h"

struct library_link {
    struct tessera_connection *connection;
    struct tessera_table *tables[KEY_TABLES_MAX];
    struct tessera_batch *batches[BENCH_IN_FLIGHT_MAX]; /* One for each slot. */
};

/* ---- the connection ---- */

static void library_disconnect(struct client *client) {
    struct library_link *link = client->key_connection;
    tessera_close(link->connection);
    free(link);
    client->key_connection = NULL;
}

static enum client_failure failure_of(enum tessera_status status) {
    if (status == TESSERA_UNKNOWN_OUTCOME) return CLIENT_IN_DOUBT;
    const bool may_pass = status == TESSERA_CONFLICT || status == TESSERA_ABORTED ||
                          status == TESSERA_UNAVAILABLE || status == TESSERA_TIMEOUT ||
                          status == TESSERA_SCHEMA_CHANGED;
    return may_pass ? CLIENT_ROLLED_BACK : CLIENT_FATAL;
}

static void library_fail(struct client *client, const struct tessera_error *error) {
    client_fail(client, failure_of(error->status), "libtessera: %s: %s",
                tessera_status_name(error->status), error->message);
    library_disconnect(client);
    client_note_disconnection(client);
}

static const char *hosts_of(struct client *client) {
    const struct sql_address *address = &client->bench->servers.addresses[client->address_index];
    if (address->port == 0) return address->name;
    return arena_printf(&client->arena, strchr(address->name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                        address->name, address->port);
}

static enum tessera_tls tls_of(const struct sql_servers *servers) {
    if (servers->ca_file != NULL || servers->tls == SQL_TLS_PREFERRED) return TESSERA_TLS_DEFAULT;
    return servers->tls == SQL_TLS_DISABLED ? TESSERA_TLS_DISABLED : TESSERA_TLS_REQUIRED;
}

static void library_connect(struct client *client) {
    const struct bench *bench = client->bench;
    const struct key_set *set = bench->state;
    if (!client_is_ok(client) || client->key_connection != NULL) return;
    struct library_link *link = client->key_connection = calloc(1, sizeof *link);
    if (link == NULL) die_no_memory("a connection");
    const struct tessera_options options = {.size = sizeof options,
                                            .hosts = hosts_of(client),
                                            .user = bench->servers.user,
                                            .password = bench->servers.password,
                                            .database = bench->database,
                                            .tls = tls_of(&bench->servers),
                                            .tls_ca = bench->servers.ca_file,
                                            .timeout_ms = bench->timeout_s * 1000};
    enum tessera_status status = tessera_connect(&options, &link->connection);
    for (uint32_t i = 0; status == TESSERA_OK && i < set->table_count; i++)
        status = tessera_table_open(link->connection,
                                    &(struct tessera_table_options){.name = set->tables[i].name},
                                    &link->tables[i]);
    if (status != TESSERA_OK) {
        library_fail(client, tessera_last_error(link->connection));
        return;
    }
    for (uint32_t slot = 0; slot < bench->in_flight; slot++) {
        link->batches[slot] = tessera_batch_open(link->connection);
        if (link->batches[slot] == NULL) die_no_memory("a batch");
    }
}

/* ---- sending ---- */

static struct tessera_value value_of(enum key_type type, const union key_cell *cell) {
    switch (type) {
    case KEY_INTEGER: return tessera_int(cell->integer);
    case KEY_REAL: return tessera_double(cell->real);
    case KEY_TEXT: return tessera_text_of((const char *)cell->text.data, cell->text.size);
    }
    UNREACHABLE();
}

/* The batch keeps a failure, and tessera_submit reports it. */
static void batch_add(struct client *client, const struct key_request *request, uint32_t index,
                      uint32_t key) {
    const struct library_link *link = client->key_connection;
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    struct tessera_batch *batch = link->batches[request->slot];
    uint32_t parts[2];
    (void)key_split(table, key, parts);
    const struct tessera_value key_values[2] = {tessera_int(parts[0]), tessera_int(parts[1])};
    if (!request->is_write) {
        (void)tessera_read(batch, link->tables[index], key_values, TESSERA_LOCK_NONE);
        return;
    }
    struct key_row row;
    struct tessera_value values[KEY_COLUMNS_MAX];
    key_row_make(set, index, key, request->version, &row);
    for (uint32_t i = 0; i < table->column_count; i++)
        values[i] = value_of(table->columns[i].type, &row.cells[i]);
    (void)tessera_upsert(batch, link->tables[index], key_values, values);
}

static void library_send(struct client *client, const struct key_request *request) {
    library_connect(client);
    if (!client_is_ok(client)) return;
    const struct library_link *link = client->key_connection;
    struct tessera_batch *batch = link->batches[request->slot];
    (void)tessera_batch_reset(batch);
    for (uint32_t i = 0; i < request->table_count; i++)
        for (uint32_t k = 0; k < request->key_count; k++)
            batch_add(client, request, request->first_table + i, request->keys[k]);
    if (tessera_submit(batch, request->is_write ? TESSERA_COMMIT : TESSERA_AUTOCOMMIT) ==
        TESSERA_OK)
        tessera_step(link->connection, NULL);
    else
        library_fail(client, tessera_last_error(link->connection));
}

/* ---- receiving ---- */

/* Returns false if the value is not of the type. */
static bool cell_of(enum key_type type, const struct tessera_value *value,
                    union key_cell *cell_out) {
    switch (type) {
    case KEY_INTEGER: cell_out->integer = value->as.i64; return value->type == TESSERA_INT;
    case KEY_REAL: cell_out->real = value->as.f64; return value->type == TESSERA_DOUBLE;
    case KEY_TEXT:
        if (value->type != TESSERA_TEXT) return false;
        cell_out->text = slice_of(value->as.bytes.data, value->as.bytes.size);
        return true;
    }
    UNREACHABLE();
}

static void result_verify(struct client *client, const struct key_request *request, uint32_t index,
                          uint32_t place, const struct tessera_result *result) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *table = &set->tables[index];
    union key_cell cells[KEY_COLUMNS_MAX];
    bool is_whole = result->row_count == 1 && result->column_count == table->column_count;
    for (uint32_t i = 0; is_whole && i < table->column_count; i++)
        is_whole = cell_of(table->columns[i].type, &result->values[i], &cells[i]);
    client_expect(client, is_whole || result->row_count == 0,
                  "key %u of %s has a NULL or a value of a wrong type", request->keys[place],
                  table->name);
    key_row_verify(client, request, index, place, is_whole ? cells : NULL);
}

static void library_receive(struct client *client, const struct key_request *request) {
    const struct library_link *link = client->key_connection;
    struct tessera_batch *batch = link->batches[request->slot];
    if (tessera_wait(batch) != TESSERA_OK) {
        library_fail(client, tessera_batch_error(batch));
        return;
    }
    for (uint32_t i = 0; !request->is_write && i < request->table_count; i++)
        for (uint32_t k = 0; k < request->key_count; k++)
            result_verify(client, request, request->first_table + i, k,
                          tessera_batch_result(batch, (size_t)i * request->key_count + k));
}

const struct key_transport key_library_transport = {.connect = library_connect,
                                                    .disconnect = library_disconnect,
                                                    .send = library_send,
                                                    .receive = library_receive};
