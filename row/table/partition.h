/* partition.h: mapping rows to partitions (PARTITION BY), and partition pruning.
 *
 * A row's partition depends on the order-preserving key (key.h) of the partitioning columns. So
 * placing a row and pruning for a range both come down to comparing bytes:
 *
 *   RANGE  a row belongs to the first partition whose bound is greater than its key
 *   LIST   each listed value's key maps to one partition
 *   HASH   the number modulo the partition count, or its low bits if LINEAR
 *   KEY    like HASH, applied to a hash of the key
 *
 * Partitions are identified by their index in partitioning->items (table.h). With subpartitions,
 * that array lists the subpartitions. The first rule then gives the index of a partition's first
 * subpartition, and a second rule gives the offset to add.
 */
#ifndef ROW_TABLE_PARTITION_H
#define ROW_TABLE_PARTITION_H

#include "row/format/key.h"

struct partition_bound;
struct partition_rule {
    const struct partitioning *partitioning;
    const struct key_layout *key; /* the key layout of the partitioning columns */
    /* RANGE has one bound for each partition, in partition order. LIST has one for each listed
     * value, sorted by key. */
    const struct partition_bound *bounds;
    uint32_t bound_count;
    const struct partition_rule *sub; /* the rule for subpartitions, or NULL */
};
/* Builds the rule that maps a table's rows to partitions and subpartitions. Returns NULL if the
 * table is not partitioned. */
const struct partition_rule *partition_rule_of(const struct table_definition *table,
                                               const struct row_layout *row, struct arena *arena);
/* Builds the rule for one level of partitioning, ignoring its subpartitions. */
struct partition_rule *partition_rule_of_level(const struct partitioning *partitioning,
                                               const struct row_layout *row, struct arena *arena);

/* Returns whether a rule is unambiguous: RANGE bounds must strictly increase, and no LIST value may
 * appear twice. */
bool partition_rule_is_unambiguous(const struct partition_rule *rule);

#define PARTITION_NONE (-1)
/* Returns the index of the row's partition or subpartition, or PARTITION_NONE if none accepts the
 * row. It allocates temporary keys in `arena`. */
int32_t partition_of_row(const struct partition_rule *rule, struct slice row, struct arena *arena);
/* Works like partition_of_row for the key of the partitioning columns, and ignores subpartitions.
 */
int32_t partition_of_key(const struct partition_rule *rule, struct slice key);
/* Returns the hash of such a key under PARTITION BY KEY (partition_hash.c). */
uint32_t partition_hash(const struct key_layout *layout, struct slice key);
/* Returns whether a new order or type of the columns gives the same values another hash. */
bool partition_hash_changes(const struct table_definition *from, const struct table_definition *to);

/* The byte ranges of the partitioning columns within the keys of an index. */
struct partition_pieces {
    struct {
        uint32_t at, size; /* size 0 means up to the end of the key */
        /* The partitioning columns come first, then the subpartitioning columns. */
    } items[2 * INDEX_PART_COUNT_MAX];
    uint32_t count;
};
/* Locates the partitioning columns within the keys of an index. Returns false if such a key does
 * not reveal the partition, for example because a column is missing or has no fixed offset. */
bool partition_pieces_of(const struct partition_rule *rule, const struct key_layout *index,
                         struct partition_pieces *out);
/* Works like partition_of_row for an index key. `pieces` comes from partition_pieces_of. */
int32_t partition_of_index_key(const struct partition_rule *rule,
                               const struct partition_pieces *pieces, struct slice key,
                               struct arena *arena);

/* A set of partitions, as ascending indexes into partitioning->items. */
struct partition_set {
    const uint16_t *places;
    uint32_t count;
    /* An NDB table has no partitions, and is pruned by its shard key instead. The set then has the
     * count 1 and no places, and lists the buckets that may hold rows. */
    uint32_t bucket_count;
    const uint16_t *buckets;
};
/* Sets marks[i] for each partition i that may hold a key from `lower` up to but not including
 * *upper. An empty *upper is unbounded. If `upper` is NULL, `lower` is a single complete key. */
void partition_mark(const struct partition_rule *rule, const struct slice lower,
                    const struct slice *upper, uint8_t *marks);
/* Returns the set of partitions whose byte in `marks` is non-zero, or all of them if `marks` is
 * NULL. */
struct partition_set partition_set_of(const struct partitioning *partitioning, const uint8_t *marks,
                                      struct arena *arena);
/* Returns the index of the named partition, or of its first subpartition, or PARTITION_NONE. Names
 * are case-insensitive. partition_find_sub does the same for a subpartition's name. */
int32_t partition_find(const struct partitioning *partitioning, struct slice name);
int32_t partition_find_sub(const struct partitioning *partitioning, struct slice name);
/* Sets the bytes in `marks` that belong to the named partition or subpartition. Returns false if
 * the name is unknown. */
bool partition_mark_name(const struct partitioning *partitioning, struct slice name,
                         uint8_t *marks);
/* Returns a partition's name as EXPLAIN shows it, such as p0, or p0_s1 for a subpartition. */
struct slice partition_full_name(const struct partition_definition *item, struct arena *arena);

#endif
