/* client.c: the life cycle of the benchmark's clients, and their retries. */
#include "bench/workloads/client.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/backoff.h"
#include "bench/workloads/key_batch.h"
#include "bench/workloads/statement.h"
#include "io/loop.h"

enum { BACKOFF_US_MIN = 250, BACKOFF_US_MAX = 128000 };

void bench_clients_open(struct bench *bench) {
    bench->clients = arena_array(bench->arena, struct client, bench->thread_count);
    for (uint32_t i = 0; i < bench->thread_count; i++) {
        struct client *client = &bench->clients[i];
        client->bench = bench;
        client->index = i;
        client->address_index = i % bench->servers.count;
        heap_open(&client->heap);
        arena_open(&client->arena, &client->heap.source, 0);
        arena_open(&client->lasting_arena, &client->heap.source, 0);
    }
}

void bench_clients_disconnect(struct bench *bench) {
    for (uint32_t i = 0; i < bench->thread_count; i++) {
        struct client *client = &bench->clients[i];
        if (client->key_connection != NULL) key_transport_of(bench)->disconnect(client);
        bench_sql_disconnect(client);
    }
}

void bench_clients_close(struct bench *bench) {
    bench_clients_disconnect(bench);
    for (uint32_t i = 0; i < bench->thread_count; i++) {
        struct client *client = &bench->clients[i];
        arena_close(&client->arena);
        arena_close(&client->lasting_arena);
        heap_close(&client->heap);
    }
}

void client_fail(struct client *client, enum client_failure failure, const char *format, ...) {
    if (!client_is_ok(client)) return;
    client->failure = failure;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(client->message, sizeof client->message, format, arguments);
    va_end(arguments);
}

void client_take_failure(struct client *client, struct client *other) {
    if (other->failure > client->failure) {
        client->failure = other->failure;
        memcpy(client->message, other->message, sizeof client->message);
    }
    if (other != client) other->failure = CLIENT_OK;
}

void client_note_disconnection(struct client *client) {
    client->generation++;
    client->address_index = (client->address_index + 1) % client->bench->servers.count;
}

static void client_give_up(struct client *client) {
    const size_t size = strlen(client->message);
    snprintf(client->message + size, sizeof client->message - size,
             ". No attempt has succeeded for %u s (--timeout).", client->bench->timeout_s);
    client->failure = CLIENT_FATAL;
}

bool client_recover(struct client *client) {
    if (client->failure != CLIENT_ROLLED_BACK && client->failure != CLIENT_IN_DOUBT) {
        /* A transaction that has found a wrong result must not keep its locks. */
        if (!client_is_ok(client)) bench_sql_abandon(client);
        client->failure_count = 0;
        return false;
    }
    bench_sql_abandon(client);
    const uint64_t now_us = clock_monotonic_us();
    if (client->failure_count == 0) client->failing_since_us = now_us;
    if (now_us - client->failing_since_us >= client->bench->timeout_s * UINT64_C(1000000)) {
        client_give_up(client);
        return false;
    }
    if (client->bench->has_failed) return false;
    /* The victim of a deadlock tries again at once. Repeated failures suggest a failover. */
    if (client->failure_count > 0)
        usleep((useconds_t)backoff_at(client->failure_count - 1, BACKOFF_US_MIN, BACKOFF_US_MAX));
    client->failure_count++;
    client->failure = CLIENT_OK;
    return true;
}

char *client_string(struct client *client, const char *alphabet, int size) {
    const size_t letter_count = strlen(alphabet);
    char *text = arena_alloc(&client->arena, (size_t)size + 1);
    uint64_t bits = 0;
    for (int i = 0; i < size; i++, bits >>= 8) {
        if (i % 8 == 0) bits = random_u64(&client->random);
        text[i] = alphabet[(bits & 0xff) * letter_count >> 8];
    }
    text[size] = '\0';
    return text;
}
