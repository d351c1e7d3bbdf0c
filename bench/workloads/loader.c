/* loader.c: the INSERT statements that load a benchmark's tables. */
#include "bench/workloads/loader.h"

#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>

#include "bench/workloads/statement.h"

/* A statement stays below 1 MiB, which the max_allowed_packet of any server admits. */
enum { STATEMENT_BYTES = 256 * 1024, ROW_BYTES_MAX = 4096 };

static void server_insert(struct client *client, struct slice statement) {
    bool is_in_doubt = false;
    do {
        bench_text_of(client, statement);
        /* A statement is atomic, so a duplicate shows that the attempt in doubt has committed. */
        if (is_in_doubt && client->failure == CLIENT_FATAL &&
            client->link.error_number == ER_DUP_ENTRY)
            client->failure = CLIENT_OK;
        is_in_doubt |= client->failure == CLIENT_IN_DOUBT;
    } while (client_recover(client));
}

struct loader loader_open(struct client *client, const char *table) {
    struct loader loader = {client, table, server_insert, buffer_of(&client->arena)};
    buffer_reserve(&loader.text, STATEMENT_BYTES + 2 * ROW_BYTES_MAX);
    return loader;
}

void loader_add(struct loader *loader, const char *format, ...) {
    char row[ROW_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    const int size = vsnprintf(row, sizeof row, format, arguments);
    va_end(arguments);
    CHECK(size > 0 && size < ROW_BYTES_MAX);
    if (loader->text.size == 0)
        buffer_printf(&loader->text, "INSERT INTO %s VALUES (", loader->table);
    else
        buffer_append(&loader->text, SLICE_LITERAL(",("));
    buffer_append(&loader->text, slice_of(row, (size_t)size));
    buffer_append_byte(&loader->text, ')');
    loader->client->row_count++;
    if (loader->text.size >= STATEMENT_BYTES) loader_flush(loader);
}

void loader_flush(struct loader *loader) {
    if (loader->text.size > 0 && client_is_ok(loader->client))
        loader->insert(loader->client, buffer_slice(&loader->text));
    loader->text.size = 0;
}
