/* sim/depot.h: clients whose rows, transactions and tables have sizes, and what must hold for what
 * they see.
 *
 *   parcel   rows of one byte up to the limit; each belongs to the client that sent it,
 *            who replaces and removes it unread
 *   crowd    many rows that only ever change together, in one statement
 *   prize    a version that is raised by who names the last one: compare and set
 *   heap<n>  tables of one client's own: filled until nothing more fits, emptied, filled again,
 *            dropped
 *
 *   (DEPOT-1) A parcel is there as it was acknowledged, with all its bytes.
 *   (DEPOT-2) Every snapshot of the crowd has one wave: all rows or none were changed, forwards,
 *       and back by ROLLBACK.
 *   (DEPOT-3) Who was told that he changed a prize has changed it; who was told that nothing
 *       matched has not.
 *   (DEPOT-4) What was emptied takes as many rows again.
 *   (DEPOT-5) An idle transaction sees the same twice, or is told clearly that it cannot.
 *   (DEPOT-6) Only who has seen the crowd changes it. Gaps are not locked (docs/MYSQL.md): an
 *       UPDATE that meets the transaction that fills it finds nothing in shards that have no row
 *       yet, waits in the others, and changes a part.
 */
#ifndef SIM_DEPOT_H
#define SIM_DEPOT_H

#include "sim/sql_client.h"

#define DEPOT_PARCELS_MAX 6000
#define DEPOT_TOKENS_MAX  6000
#define DEPOT_PRIZES      4
#define DEPOT_OWN_MAX     24

/* Stamps are drawn once; one decides the size and the bytes of a body. 0: no row. */
struct depot_parcel {
    uint32_t stamp; /* acknowledged */
    uint32_t next;  /* asked for; UNKNOWN or TRYING: there is one of the two */
    uint8_t fate;   /* enum fate, of `next` */
    bool is_seen;   /* by the audit */
};

struct depot_history {
    struct depot_parcel parcels[DEPOT_PARCELS_MAX];
    uint8_t tokens[DEPOT_TOKENS_MAX]; /* enum fate: of each try for a prize */
    uint32_t parcel_count, stamp_count, token_count, heap_count;
    uint64_t prizes, waves, undone, emptied; /* won; committed; rolled back; of heaps */
    bool is_audited;
};

struct depot_client {
    struct sql_client sql_client;
    struct depot_history *history;
    uint32_t value_bytes_max, crowd_rows;
    bool only_writes;                       /* all day, without a SELECT */
    bool has_crowd;                         /* as last seen */
    uint32_t own[DEPOT_OWN_MAX], own_count; /* parcels */
    uint32_t heap;                          /* 0: none of its own yet */
    int64_t versions[DEPOT_PRIZES];         /* as last seen */
};

struct depot_options {
    struct sql_client_options sql_client; /* pause and turn are the depot's own */
    struct depot_history *history;
    uint32_t value_bytes_max, crowd_rows;
    bool only_writes;
};

void depot_client_open(struct depot_client *client, const struct depot_options *options);

#endif
