/* bench/workloads/tpcc.h: the parts of the TPC-C workload. Clauses are those of revision 5.11. */
#ifndef BENCH_WORKLOADS_TPCC_H
#define BENCH_WORKLOADS_TPCC_H

#include "bench/workloads/client.h"

enum { TPCC_DISTRICT_COUNT = 10, TPCC_LINES_MIN = 5, TPCC_LINES_MAX = 15, TPCC_TABLE_COUNT = 9 };
enum tpcc_ledger { TPCC_ORDERS, TPCC_PAYMENTS, TPCC_DELIVERIES, TPCC_STOCK_UPDATES };

/* The sizes of the data. This is the workload's state. */
struct tpcc {
    int warehouse_count, item_count;
    int customer_count;  /* Each district has this many customers, and at first as many orders. */
    int delivered_count; /* So many of those orders are delivered at first. */
    int last_name_count;
};

/* ---- tpcc_data.c ---- */

extern const struct bench_table tpcc_tables[TPCC_TABLE_COUNT];
uint32_t tpcc_open(struct bench *bench);
void tpcc_load(struct client *client, uint32_t job);
void tpcc_check(struct client *client);

/* Returns NURand(mask, low, high) of clause 2.1.6 with the given constant C. */
int tpcc_nurand(struct client *client, int mask, int constant, int low, int high);
/* Returns the last name with a number from 0 to 999 (clause 4.3.2.3), in the client's arena. */
const char *tpcc_last_name(struct client *client, int number);

#endif
