/* storage/rows/schema.h: the tables of a shard, as its log made them (V3).
 *
 *   - A schema version enters through the log and is in force once confirmed; replicas agree at
 *     equal positions.
 *   (ROWS-SCHEMA-1) At most two adjacent versions of a table are valid: what was planned with an
 *       older one than `previous` is refused (OLD_SCHEMA) and planned again.
 *   (ROWS-SCHEMA-2) Opened programs are kept by their bytes, for the definition they were opened
 *       with; a new definition forgets them.
 *   (ROWS-SCHEMA-3) An index on its way out is read by what was planned while it was public: it is
 *       kept up until the version before is used by nobody.
 *   (ROWS-SCHEMA-4) A backfill that finds no memory is stuck: nobody steps it again for its own
 *       sake, and who waits for it is told FULL. It goes on with the next turn that finds room, or
 *       ends with the index.
 *   (ROWS-SCHEMA-5) A table that nobody asks for is at rest: its definition's bytes and an empty
 *       fragment, some hundred bytes. Its layouts are made when somebody looks it up, and a bounded
 *       number of them stays. One whose fragment has pending versions or garbage stays awake, since
 *       commits and collection come to a fragment without looking the table up.
 */
#ifndef STORAGE_ROWS_SCHEMA_H
#define STORAGE_ROWS_SCHEMA_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "row/program/program.h"
#include "storage/log/record.h"
#include "storage/rows/fragment.h"

#define TABLE_PROGRAM_SLOTS 64 /* ROWS-SCHEMA-2; a power of two */

struct table_program {
    struct arena program_arena;
    uint64_t hash;
    struct slice bytes;
    const struct program *program; /* NULL: the slot is free */
};

struct shard_table {
    uint32_t table_id;
    uint32_t version;          /* schema version that made the definition */
    uint32_t previous;         /* oldest one still valid (ROWS-SCHEMA-1) */
    uint32_t use_count;        /* transactions that wrote to it */
    bool is_closing;           /* a change waits for them: new ones are refused */
    bool is_dropped;           /* not found any more; the fragment goes in schema_work */
    bool is_used;              /* looked up since schema_rest came by */
    struct fragment *fragment; /* NULL once it is gone */
    uint32_t definition_cell,
        definition_bytes;                 /* of row memory: for checkpoints, learners and waking */
    const struct fragment_schema *layout; /* NULL: at rest ROWS-SCHEMA-5 */
    struct arena layout_arena;
    struct table_program *programs; /* TABLE_PROGRAM_SLOTS in layout_arena; NULL: none yet */
    struct list_link awake_link;
    struct list_link work_link;    /* a drop or a backfill is under way */
    uint32_t backfill_index_id;    /* 0: none under way */
    bool is_backfill_stuck;        /* ROWS-SCHEMA-4 */
    struct buffer backfill_resume; /* primary key behind which it goes on */
    struct arena backfill_arena;
};

#define SCHEMA_DROPPED_KEPT                                                                        \
    1024 /* ids of tables dropped last: a CREATE that comes again late is none */

struct shard_schema {
    struct chunk_source *source;
    struct memory *memory; /* of the store */
    struct fragments *fragments;
    struct pool pool;    /* of struct shard_table */
    struct map tables;   /* table id -> struct shard_table */
    struct list awake;   /* ROWS-SCHEMA-5, looked up last: behind */
    struct list working; /* backfills under way, and dropped ones whose rows are not freed yet */
    uint32_t awake_count, work_count;
    uint32_t version_max;                  /* of all changes applied */
    uint32_t dropped[SCHEMA_DROPPED_KEPT]; /* a ring */
    uint32_t dropped_next;
};

void schema_open(struct shard_schema *schema, struct chunk_source *source, struct memory *memory,
                 struct fragments *fragments);
void schema_close(struct shard_schema *schema);

/* Awake; NULL when there is none, or it is dropped. */
struct shard_table *schema_find(struct shard_schema *schema, uint32_t table_id);
/* The same as it is, perhaps at rest. */
struct shard_table *schema_peek(const struct shard_schema *schema, uint32_t table_id);
struct slice schema_definition_of(const struct shard_schema *schema,
                                  const struct shard_table *table);
/* The table for a request that was planned with `version`: NOT_FOUND,
 * OLD_SCHEMA (ROWS-SCHEMA-1). */
MUST_USE enum status schema_use(struct shard_schema *schema, uint32_t table_id, uint32_t version,
                                struct shard_table **table_out);
/* Ordinal of an index by its id, for a request that was planned with `version`; INVALID when there
 * is none or it could not be read then (ROWS-SCHEMA-3). */
MUST_USE enum status table_index_ordinal(const struct shard_table *table, uint32_t version,
                                         uint32_t index_id, uint32_t *ordinal_out);
/* The program of these bytes, opened once. NULL for empty bytes. CORRUPT. */
MUST_USE enum status table_program_open(struct shard_schema *schema, struct shard_table *table,
                                        struct slice bytes, const struct program **program_out);

/* Whether a change can enter the log: DUPLICATE, NOT_FOUND, INVALID, CORRUPT; BUSY while
 * transactions that wrote to the table are open (V3): the table is closed to new ones meanwhile,
 * ask again. END: it is in force already. FULL: there are as many tables as a shard takes, or no
 * memory for one more; for one that replaces another, that is BUSY. */
MUST_USE enum status schema_check(struct shard_schema *schema, const struct record_schema *change,
                                  struct arena *scratch);
/* On every replica, once confirmed. FULL: the rows' memory is; BUSY: fragments of dropped tables
 * have no room to go. */
MUST_USE enum status schema_apply(struct shard_schema *schema, const struct record_schema *change);
/* The table as a checkpoint has it; the fragment is new. */
MUST_USE enum status schema_restore(struct shard_schema *schema, uint32_t table_id,
                                    uint32_t version, struct slice definition);
/* Works on drops and backfills that are under way, about `budget` rows in all; false: nothing is
 * left to do. */
bool schema_work(struct shard_schema *schema, uint32_t budget);
/* Of drops alone: backfills take memory. */
bool schema_make_room(struct shard_schema *schema, uint32_t budget);
/* Drops all tables, with as much work; true: none is left. */
bool schema_empty(struct shard_schema *schema, uint32_t budget);
/* Between steps: tables that nobody looked up lately go to rest, while too many are awake
 * ROWS-SCHEMA-5. */
void schema_rest(struct shard_schema *schema);
/* The table with the lowest id >= table_id that is not dropped, perhaps at rest; NULL at the end.
 * */
struct shard_table *schema_next(const struct shard_schema *schema, uint32_t table_id);

#endif
