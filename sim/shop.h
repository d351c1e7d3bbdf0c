/* sim/shop.h: clients that speak SQL and keep a shop, and what must hold for what they see.
 *
 *   goods   id AUTO_INCREMENT, code UNIQUE, kind with an index, amount; indexes and columns come
 *           and go under load
 *   bank    a fixed sum of money that transfers move about
 *   reviews each of one of the goods, by a foreign key; they go with it
 *   stays   one guest at most for a room and a night; no unique key says so, clients look first
 *   boxes   on racks, which come and go; a foreign key says so now and then
 *
 * A code belongs to the client that has drawn it; nobody else inserts, renames or deletes its row,
 * so its owner always knows whether it is there, however many others change its kind and amount.
 *   (SHOP-1) A code that was acknowledged is there, under the id that was told; one that is
 *       certainly absent is not; by primary key, by unique key and at the end by a scan.
 *   (SHOP-2) A second row with a code that is there is refused.
 *   (SHOP-3) In one snapshot every index gives the same rows as the table (V2).
 *   (SHOP-4) Every snapshot of the bank has the same sum.
 *   (SHOP-5) No two rows have been told the same LAST_INSERT_ID.
 *   (SHOP-6) A column added later has its default in every row.
 *   (SHOP-7) No snapshot has a review of what is not there.
 *   (SHOP-8) No night of a room is booked twice (X12).
 *   (SHOP-9) Once a foreign key has been added, no box is without its rack.
 */
#ifndef SIM_SHOP_H
#define SIM_SHOP_H

#include "sim/sql_client.h"

#define SHOP_CODES_MAX 8000
#define SHOP_OWN_MAX   32

struct shop_code {
    uint8_t fate; /* enum fate */
    bool is_seen; /* by the audit */
    int64_t id;   /* 0: not told */
};

struct shop_history {
    struct shop_code codes[SHOP_CODES_MAX];
    uint32_t code_count;
    bool is_audited;
};

struct shop_client {
    struct sql_client sql_client;
    struct shop_history *history;
    uint32_t own[SHOP_OWN_MAX], own_count; /* codes */
};

/* Pause and turn of the options are the shop's own. */
void shop_client_open(struct shop_client *client, const struct sql_client_options *options,
                      struct shop_history *history);

#endif
