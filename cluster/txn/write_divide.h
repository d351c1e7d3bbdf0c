/* cluster/txn/write_divide.h: the operations of a batch, for a caller that sends them itself. */
#ifndef CLUSTER_TXN_WRITE_DIVIDE_H
#define CLUSTER_TXN_WRITE_DIVIDE_H

#include "cluster/rpc/route_map.h"
#include "cluster/write.h"

/* Some operations (struct pack_op) for one stored table in one shard. */
struct divided_ops {
    uint32_t table_id;
    uint16_t shard;
    struct slice ops;
};
struct write_taker {
    struct route_map *map;
    /* It may suspend the fiber. A status other than OK ends the division. */
    enum status (*take_ops)(struct write_taker *taker, const struct divided_ops *divided);
};
/* Divides the writes among the shards by the taker's map. The taker also gets the entries of index
 * tables, and the parts of long rows. Returns its status, or one of those of txn_write. */
MUST_USE enum status write_divide(struct txn *txn, const struct write_spec *spec,
                                  struct write_taker *taker, struct arena *arena);

#endif
