/* key_batch.c: chooses the keys of batches, and verifies the rows that they return.
 *
 * Each row has a version, and all its other values follow from its table, key and version. A reader
 * thus finds a wrong, misplaced or half-written row without knowing what was written.
 *
 *   (BENCH-KEY-BATCH-1) Each key is written by one client only, with rising versions. Once a write
 *       is acknowledged, every read that is sent later must find at least its version. That finds
 *       lost writes and stale reads.
 *   (BENCH-KEY-BATCH-2) A write in doubt might still take effect after a later one, so its keys are
 *       exempt from that rule for the rest of the run.
 */
#include "bench/workloads/key_batch.h"

#include "base/hash.h"
#include "bench/workloads/check.h"
#include "bench/workloads/run.h"

enum { JOB_KEYS = 500 };
#define VERSION_UNKNOWN UINT32_MAX

/* The state of one client. */
struct key_client {
    struct key_request *requests; /* One for each slot. */
    uint32_t last_version;
};

const struct key_transport *key_transport_of(const struct bench *bench) {
    if (bench_uses_redis(bench)) return &key_redis_transport;
    return bench->api == API_LIBRARY ? &key_library_transport : &key_text_transport;
}

/* ---- rows ---- */

static void text_fill(char *out, uint32_t size, uint64_t seed) {
    for (uint32_t at = 0; at < size; at += 8) {
        /* Each byte becomes one of the 16 letters from A. */
        const uint64_t letters = (hash_pair(seed, at) & 0x0f0f0f0f0f0f0f0f) + 0x4141414141414141;
        memcpy(out + at, &letters, MIN(size - at, 8u));
    }
}

void key_row_make(const struct key_set *set, uint32_t table, uint32_t key, uint32_t version,
                  struct key_row *row_out) {
    const struct keyed_table *definition = &set->tables[table];
    const uint64_t seed = hash_pair((uint64_t)table << 32 | key, version);
    char *text = row_out->texts;
    row_out->cells[0].integer = version;
    for (uint32_t i = 1; i < definition->column_count; i++) {
        const struct keyed_column *column = &definition->columns[i];
        const uint64_t bits = hash_pair(seed, i);
        switch (column->type) {
        case KEY_INTEGER: row_out->cells[i].integer = (int64_t)(bits % 1000000); break;
        /* Like most computed features, the number needs about 16 digits. */
        case KEY_REAL: row_out->cells[i].real = (double)(bits >> 11) * 0x1p-43; break;
        case KEY_TEXT:
            text_fill(text, column->text_size, bits);
            row_out->cells[i].text = slice_of(text, column->text_size);
            text += column->text_size;
            break;
        }
    }
}

static bool cell_equal(enum key_type type, const union key_cell *a, const union key_cell *b) {
    switch (type) {
    case KEY_INTEGER: return a->integer == b->integer;
    case KEY_REAL: return a->real == b->real;
    case KEY_TEXT: return slice_equal(a->text, b->text);
    }
    UNREACHABLE();
}

void key_row_verify(struct client *client, const struct key_request *request, uint32_t table,
                    uint32_t place, const union key_cell *cells) {
    const struct key_set *set = client->bench->state;
    const struct keyed_table *definition = &set->tables[table];
    const uint32_t key = request->keys[place];
    if (cells == NULL) {
        client_fail(client, CLIENT_WRONG, "key %u of %s is missing", key, definition->name);
        return;
    }
    const uint32_t version = (uint32_t)cells[0].integer;
    struct key_row right;
    key_row_make(set, table, key, version, &right);
    for (uint32_t i = 0; i < definition->column_count; i++)
        client_expect(client, cell_equal(definition->columns[i].type, &cells[i], &right.cells[i]),
                      "key %u of %s has a wrong %s", key, definition->name,
                      definition->columns[i].name);
    if (request->least_versions == NULL) return;
    const uint32_t least =
        request->least_versions[(table - request->first_table) * request->key_count + place];
    client_expect(client, version >= least || least == VERSION_UNKNOWN,
                  "key %u of %s has version %u, although version %u was acknowledged", key,
                  definition->name, version, least);
}

/* ---- versions ---- */

static _Atomic uint32_t *versions_of(const struct key_set *set, uint32_t table) {
    return set->versions + (size_t)table * set->key_count;
}

/* BENCH-KEY-BATCH-1 */
static void request_note_least_versions(const struct key_set *set, struct key_request *request) {
    uint32_t *least = request->least_versions;
    for (uint32_t i = 0; least != NULL && i < request->table_count; i++) {
        _Atomic uint32_t *versions = versions_of(set, request->first_table + i);
        for (uint32_t k = 0; k < request->key_count; k++) *least++ = versions[request->keys[k]];
    }
}

static void request_end_write(const struct key_set *set, struct key_request *request,
                              uint32_t version) {
    request->is_write = false;
    if (set->versions == NULL) return;
    _Atomic uint32_t *versions = versions_of(set, request->first_table);
    for (uint32_t k = 0; k < request->key_count; k++)
        if (versions[request->keys[k]] != VERSION_UNKNOWN) versions[request->keys[k]] = version;
}

/* A connection that is lost takes all writes in flight with it (BENCH-KEY-BATCH-2). */
static void client_doubt_writes(struct client *client) {
    struct key_client *own = client->state;
    for (uint32_t slot = 0; slot < client->bench->in_flight; slot++)
        if (own->requests[slot].is_write)
            request_end_write(client->bench->state, &own->requests[slot], VERSION_UNKNOWN);
}

/* ---- operations ---- */

/* Draws one key from each of `key_count` equal parts of first, first + step, and so on. */
static void request_draw_keys(struct client *client, struct key_request *request, uint32_t first,
                              uint32_t step) {
    const struct key_set *set = client->bench->state;
    const uint64_t choice_count = (set->key_count - first + step - 1) / step;
    const uint32_t count = (uint32_t)MIN(client->bench->batch_size, choice_count);
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t choice = random_range(&client->random, i * choice_count / count,
                                             (i + 1) * choice_count / count - 1);
        request->keys[i] = first + (uint32_t)choice * step;
    }
    request->key_count = count;
}

static void request_send(struct client *client, const struct key_request *request) {
    key_transport_of(client->bench)->send(client, request);
    if (!client_is_ok(client)) client_doubt_writes(client);
}

void key_batch_send_read(struct client *client, const struct bench_operation *operation,
                         uint32_t first_table, uint32_t table_count) {
    struct key_client *own = client->state;
    struct key_request *request = &own->requests[operation->slot];
    request->first_table = first_table;
    request->table_count = table_count;
    request->is_write = false;
    request_draw_keys(client, request, 0, 1);
    request_note_least_versions(client->bench->state, request);
    request_send(client, request);
}

void key_batch_send_write(struct client *client, const struct bench_operation *operation,
                          uint32_t table) {
    struct key_client *own = client->state;
    struct key_request *request = &own->requests[operation->slot];
    request->first_table = table;
    request->table_count = 1;
    request->is_write = true;
    request->version = ++own->last_version;
    request_draw_keys(client, request, client->index, client->bench->thread_count);
    request_send(client, request);
}

void key_batch_finish(struct client *client, const struct bench_operation *operation) {
    struct key_client *own = client->state;
    struct key_request *request = &own->requests[operation->slot];
    const uint64_t generation = client->generation;
    key_transport_of(client->bench)->receive(client, request);
    if (client->generation != generation) client_doubt_writes(client);
    if (client_is_ok(client)) {
        client->row_count += (uint64_t)request->table_count * request->key_count;
        if (request->is_write) request_end_write(client->bench->state, request, request->version);
    }
    request->is_write = false;
}

/* ---- all keys ---- */

static void key_client_open(struct client *client, const struct key_set *set) {
    const struct bench *bench = client->bench;
    struct arena *arena = &client->lasting_arena;
    struct key_client *own = client->state = arena_new(arena, struct key_client);
    own->requests = arena_array(arena, struct key_request, bench->in_flight);
    for (uint32_t slot = 0; slot < bench->in_flight; slot++) {
        struct key_request *request = &own->requests[slot];
        request->slot = slot;
        request->keys = arena_array(arena, uint32_t, bench->batch_size);
        if (set->versions != NULL)
            request->least_versions =
                arena_array(arena, uint32_t, (size_t)set->table_count * bench->batch_size);
    }
}

static uint32_t key_set_job_count(const struct key_set *set) {
    return set->table_count * ((set->key_count + JOB_KEYS - 1) / JOB_KEYS);
}

uint32_t key_set_open(struct bench *bench, const struct key_set *model) {
    CHECK(model->table_count <= KEY_TABLES_MAX && model->key_count >= bench->thread_count);
    struct key_set *set = bench->state = arena_new(bench->arena, struct key_set);
    *set = *model;
    if (bench->has_checks)
        set->versions =
            arena_array(bench->arena, _Atomic uint32_t, (size_t)set->table_count * set->key_count);
    for (uint32_t i = 0; i < bench->thread_count; i++) key_client_open(&bench->clients[i], set);
    return key_set_job_count(set);
}

static struct key_request job_request(struct client *client, uint32_t job) {
    const struct key_set *set = client->bench->state;
    const uint32_t first = job / set->table_count * JOB_KEYS;
    struct key_request request = {.first_table = job % set->table_count,
                                  .table_count = 1,
                                  .keys = arena_array(&client->arena, uint32_t, JOB_KEYS),
                                  .key_count = MIN(set->key_count - first, (uint32_t)JOB_KEYS)};
    for (uint32_t i = 0; i < request.key_count; i++) request.keys[i] = first + i;
    return request;
}

static void job_exchange(struct client *client, const struct key_request *request) {
    const struct key_transport *transport = key_transport_of(client->bench);
    do {
        transport->send(client, request);
        if (client_is_ok(client)) transport->receive(client, request);
    } while (client_recover(client));
    client->row_count += request->key_count;
}

void key_set_load(struct client *client, uint32_t job) {
    struct key_request request = job_request(client, job);
    request.is_write = true;
    job_exchange(client, &request);
}

static void key_set_check_job(struct client *client, uint32_t job) {
    struct key_request request = job_request(client, job);
    request.least_versions = arena_array(&client->arena, uint32_t, JOB_KEYS);
    request_note_least_versions(client->bench->state, &request);
    job_exchange(client, &request);
}

void key_set_check(struct client *client) {
    (void)run_jobs(client->bench, key_set_job_count(client->bench->state), key_set_check_job);
    /* A job that has failed may have left replies unread. */
    if (!client_is_ok(client)) bench_clients_disconnect(client->bench);
    check_conclude(client, "all keys have right values, and no acknowledged write is lost");
}
