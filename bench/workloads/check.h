/* bench/workloads/check.h: the checks of a benchmark's data. They run on the main thread, and add
 * their outcomes to bench->checks. */
#ifndef BENCH_WORKLOADS_CHECK_H
#define BENCH_WORKLOADS_CHECK_H

#include "bench/workloads/client.h"

/* Ends a check, which has failed if the client has CLIENT_WRONG. It clears that failure, so that
 * the next check can run. The name is borrowed. */
void check_conclude(struct client *client, const char *name);
/* Checks that a query, which printf makes of the arguments, returns no row. */
void check_no_rows(struct client *client, const char *name, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Checks that two queries give the same sum for each key. Each returns the columns of `keys` and a
 * column `amount`, and `second` has the names of `first`. A key that only one of them returns has
 * the sum 0 in the other. */
void check_sums(struct client *client, const char *name, const char *keys, const char *first,
                const char *second);

/* Adds a ledger, whose query returns one number. Ledgers get their indexes in the order of the
 * calls, from 0. */
void check_add_ledger(struct bench *bench, const char *name, const char *query);
/* The first reads the ledgers before a run. The second checks their changes after it. */
void check_open_ledgers(struct client *client);
void check_close_ledgers(struct client *client);

#endif
