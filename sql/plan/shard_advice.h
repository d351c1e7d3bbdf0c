/* sql/plan/shard_advice.h: changes of a table that would let a statement use fewer shards (K4).
 *
 * The planner derives advice from the form of a scan or an INSERT. EXPLAIN and the monitoring table
 * of statements on many shards later put it into words.
 *
 *   (SHARD-ADVICE-1) Advice consists of numbers, and applies to one version of a table. It thus has
 *       a fixed size, reveals no name, and lapses when the table is changed.
 *   (SHARD-ADVICE-2) An advised shard key is a prefix of the present one. Every statement that asks
 *       one shard now would therefore still do so.
 */
#ifndef SQL_PLAN_SHARD_ADVICE_H
#define SQL_PLAN_SHARD_ADVICE_H

#include "base/arena.h"

struct cluster;
struct plan_scan;
struct schema;
struct table;
struct waiter;

/* With fewer shards than this, asking all of them costs too little to deserve a note in EXPLAIN or
 * a GLOBAL index. */
#define SHARD_ADVICE_MANY_SHARDS 5
#define SHARD_ADVICE_COUNT_MAX   4 /* for one plan or digest */

/* SQL daemons send each other these numbers. */
enum shard_advice_kind {
    ADVICE_NONE,
    ADVICE_SHARD_KEY,     /* Keep only the first `part_count` parts of the shard key. */
    ADVICE_RUN_LENGTH,    /* Store runs of consecutive values together. */
    ADVICE_GLOBAL_INDEX,  /* Add a GLOBAL index on the first parts of the index at `place`. */
    ADVICE_GLOBAL_COLUMN, /* Add a GLOBAL index on the column at `place`. */
};

struct shard_advice {
    uint64_t table_id, schema_version;
    uint16_t place, part_count;
    uint8_t kind; /* enum shard_advice_kind */
};

struct shard_advice_list {
    struct shard_advice items[SHARD_ADVICE_COUNT_MAX]; /* The newest is first. */
    uint32_t count;
};

/* These return ADVICE_NONE if no change would help. */
struct shard_advice shard_advice_of_scan(const struct plan_scan *scan);
struct shard_advice shard_advice_of_insert(const struct table *table);
/* Makes the advice the newest of the list, unless it is ADVICE_NONE. A full list loses its oldest.
 */
void shard_advice_add(struct shard_advice_list *list, const struct shard_advice *advice);
/* Returns the table of the advice, or NULL if the advice does not apply to it in this schema. */
const struct table *shard_advice_table(const struct shard_advice *advice,
                                       const struct schema *schema);

struct shard_advice_reader {
    struct cluster *cluster;
    const struct schema *schema;
    struct waiter *waiter; /* With NULL, only statistics that have already arrived are used. */
    struct arena *arena;   /* Receives the texts. */
};
struct shard_advice_text {
    struct slice sentence;  /* It is empty if the cluster is too small for the change to help. */
    struct slice statement; /* The ALTER TABLE, or empty if the user must weigh the change. */
};
/* Puts advice for `table` into words. It may suspend the fiber briefly for the table's statistics.
 */
struct shard_advice_text shard_advice_describe(const struct shard_advice_reader *reader,
                                               const struct table *table,
                                               const struct shard_advice *advice);

#endif
