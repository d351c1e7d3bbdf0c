/* meta/state/physical_table.h: the physical tables that the shards store for one SQL table, which
 * are its partitions and the internal tables of its UNIQUE and GLOBAL indexes. */
#ifndef META_STATE_PHYSICAL_TABLE_H
#define META_STATE_PHYSICAL_TABLE_H

#include "meta/state/state.h"

/* Gives the definition a private copy of its partition array, and returns it for modification. */
struct partition_definition *physical_own_partitions(struct table_definition *definition,
                                                     struct arena *arena);
/* Assigns table ids to those partitions of `definition`, and to those internal tables of its unique
 * indexes, that the previous definition `before` does not have. `before` may be NULL. */
void physical_assign_ids(struct decision *decision, struct table_definition *definition,
                         const struct table_definition *before);
/* Updates each partition's array of index table ids to match the index list of `definition`. An
 * index table is the internal table that enforces a unique index. `definition` is an intermediate
 * step of an ALTER TABLE from `now` to `target`, and each id comes from `target`, or else from
 * `now`. */
void physical_follow(struct table_definition *definition, const struct table_definition *target,
                     const struct table_definition *now, struct arena *arena);
/* Clears the ids of all partitions and indexes, so that they get new ones. */
void physical_clear_ids(struct table_definition *definition, struct arena *arena);
/* Returns the definition to send to the shards, in which built but hidden indexes are public. */
struct table_definition physical_for_shards(const struct table_definition *definition,
                                            struct arena *arena);
/* Returns the total size of the definitions that one shard would store for this table, which has
 * one for each partition and unique index. It stops counting once they are too large. */
uint64_t physical_bytes(const struct table_definition *definition, struct arena *arena);
/* Returns false if the definitions that a shard would store for this table's partitions and unique
 * indexes are too large together. */
bool physical_fit(const struct table_definition *definition, struct arena *arena);
/* Returns whether two definitions of a partitioned table differ only in their partitions. */
bool physical_are_kept(const struct table_definition *before, const struct table_definition *after,
                       struct arena *arena);
/* Returns whether the change of partitions needs no row to be written. That requires that the rows
 * of each remaining partition still belong there, and that a partitioned table gets no new unique
 * index. */
bool physical_may_change(const struct table_definition *before,
                         const struct table_definition *after);
/* Returns whether the change drops a partition, and thus its rows. */
bool physical_drops_partition(const struct table_definition *before,
                              const struct table_definition *after);
/* Schedules the drop of the physical tables that `before` has and `after` lacks. If `after` is
 * NULL, all are dropped (physical_table.c). */
void physical_drop(struct decision *decision, const struct table_definition *before,
                   const struct table_definition *after);

/* The sorted ids under which the shards store a table's partitions and internal index tables. */
struct physical_ids {
    uint64_t *ids;
    uint32_t count;
};

struct physical_ids physical_ids_of(const struct table_definition *definition, struct arena *arena);
bool physical_ids_have(const struct physical_ids *all, uint64_t id);
/* Returns whether `after` starts a new version of the row format, as dropping a column does. */
bool physical_begins_row_version(const struct table_definition *before,
                                 const struct table_definition *after);
/* Returns the pending record that frees the dropped columns of a physical table, or NULL. */
const struct meta_drop *physical_reclaim_find(const struct meta_state *state, uint64_t table_id);
/* Returns whether the history lets the shards carry out the drop (H5). */
bool drop_is_released(const struct meta_state *state, const struct meta_drop *drop);

#endif
