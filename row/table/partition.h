/* row/table/partition.h: which partition of a table has a row?
 *
 * Partitions are chosen by the key (row/format/key.h) of some columns, so a row is placed, and a
 * range of rows looked for, by comparing bytes:
 *   RANGE  bounds rise; a row is in the first partition whose bound is above its key
 *   LIST   each value's key has one partition
 *   HASH   the number modulo the count of partitions, LINEAR by its lowest bits; NULL is 0
 *   KEY    the same with a hash of the key
 *
 * Subpartitions have a rule of their own. A place is one among the table's items
 * (row/table/table.h): the first rule gives that of a partition's first subpartition, the second
 * what is added to it. */
#ifndef ROW_TABLE_PARTITION_H
#define ROW_TABLE_PARTITION_H

#include "row/format/key.h"

struct partition_bound;
struct partition_rule {
    const struct partitioning *partitioning;
    const struct key_layout *key; /* of its columns */
    /* RANGE: by partition. LIST: by key, as many as there are values */
    const struct partition_bound *bounds;
    uint32_t bound_count;
    const struct partition_rule *sub; /* NULL: there are no subpartitions */
};
/* NULL for a table without partitions. */
const struct partition_rule *partition_rule_of(const struct table_definition *table,
                                               const struct row_layout *row, struct arena *arena);
/* Without that of its subpartitions. */
struct partition_rule *partition_rule_of_level(const struct partitioning *partitioning,
                                               const struct row_layout *row, struct arena *arena);

/* RANGE: bounds rise. LIST: no value is there twice. */
bool partition_rule_is_clear(const struct partition_rule *rule);

#define PARTITION_NONE (-1)
/* The place of the partition, or PARTITION_NONE. Some bytes are taken from the arena. */
int32_t partition_of_row(const struct partition_rule *rule, struct slice row, struct arena *arena);
/* By this rule alone. */
int32_t partition_of_key(const struct partition_rule *rule, struct slice key);

/* Where the columns that choose a partition stand in the keys of an index. */
struct partition_pieces {
    struct {
        uint32_t at, size;             /* size 0: all that follows */
    } items[2 * INDEX_PART_COUNT_MAX]; /* the partition's, then the subpartition's */
    uint32_t count;
};
/* false: it cannot be told from a key. */
bool partition_pieces_of(const struct partition_rule *rule, const struct key_layout *index,
                         struct partition_pieces *out);
int32_t partition_of_index_key(const struct partition_rule *rule,
                               const struct partition_pieces *pieces, struct slice key,
                               struct arena *arena);

/* Partitions by their places, rising. */
struct partition_set {
    const uint16_t *places;
    uint32_t count;
};
/* Marks (a byte a place) what partition_of_key may give for keys of the range; of a single whole
 * key, `upper` is NULL. */
void partition_mark(const struct partition_rule *rule, const struct slice lower,
                    const struct slice *upper, uint8_t *marks);
/* NULL marks: all. */
struct partition_set partition_set_of(const struct partitioning *partitioning, const uint8_t *marks,
                                      struct arena *arena);
/* The place of the partition, or of its first subpartition; or PARTITION_NONE. Names are without
 * regard to case. */
int32_t partition_find(const struct partitioning *partitioning, struct slice name);
int32_t partition_find_sub(const struct partitioning *partitioning, struct slice name);
/* Marks the places of the partition or subpartition of this name. false: there is none. */
bool partition_mark_name(const struct partitioning *partitioning, struct slice name,
                         uint8_t *marks);
/* As EXPLAIN has it: p0, p0_s1. */
struct slice partition_full_name(const struct partition_definition *item, struct arena *arena);

#endif
