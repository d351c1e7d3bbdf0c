/* bench/workloads/loader.h: gathers generated rows into large INSERT statements. */
#ifndef BENCH_WORKLOADS_LOADER_H
#define BENCH_WORKLOADS_LOADER_H

#include "bench/workloads/client.h"

struct loader {
    struct client *client;
    const char *table;
    /* Runs a complete statement. loader_open chooses the benchmark's server. */
    void (*insert)(struct client *client, struct slice statement);
    struct buffer text;
};

/* The table must have a primary key, by which a repeated statement is recognized. The loader lives
 * in the client's arena. */
struct loader loader_open(struct client *client, const char *table);
/* Adds a row. The format gives its values as SQL, without the parentheses. */
void loader_add(struct loader *loader, const char *format, ...) PRINTF_LIKE(2, 3);
/* Inserts the remaining rows. */
void loader_flush(struct loader *loader);

#endif
