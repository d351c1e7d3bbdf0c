/* sql/exec/broadcast.h: the hash tables that a scan sends to the shards for its broadcast joins. */
#ifndef SQL_EXEC_BROADCAST_H
#define SQL_EXEC_BROADCAST_H

#include "sql/exec/lookup_batch.h"
#include "sql/plan/shard_join.h"

/* The tables and keys of one execution. It scans in one pass, unless it looks up the keys of a
 * broadcast join. Each pass then has some of these keys, and only their rows of that join. */
struct broadcast {
    const struct plan_shard_join *plan;
    /* For each join, its inner rows in the SQL daemon, and their table for the current pass. They
     * are NULL and empty for a co-located join. */
    const struct value_table *rows[PUSHED_JOIN_COUNT_MAX];
    struct slice tables[PUSHED_JOIN_COUNT_MAX];
    bool fits; /* The tables that all passes share can be sent. */
    bool is_probed;
    /* If is_probed, the keys, the first one of the next pass, and the room for a pass's table. */
    struct lookup_keys keys;
    uint32_t next_key;
    size_t pass_bytes_max;
};

/* Reads the inner sides of the plan's broadcast joins, chooses how to read the scanned table, and
 * builds the shared tables in `arena`. The hash joins keep their rows. */
MUST_USE enum status broadcast_open(const struct plan_shard_join *plan, struct execution *execution,
                                    struct arena *arena, struct broadcast *out);
/* If is_probed, takes the keys of the next pass and builds their table in `arena`. Returns END if
 * no key is left. *fits_out is false if the SQL daemon must join the rows of this pass. */
MUST_USE enum status broadcast_next_pass(struct broadcast *broadcast, struct execution *execution,
                                         struct arena *arena, struct access_positions *keys_out,
                                         bool *fits_out);

#endif
