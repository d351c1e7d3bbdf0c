/* image.h: converts a row of a table into a row of its shadow table, during an online rebuild
 * (V10).
 *
 * The result is called the row's image. The ALTER TABLE and all concurrent writers compute images,
 * in any SQL daemon, and must get the same bytes. An image therefore depends only on the row and on
 * a struct conversion, which the ALTER stores in the old table's definition. The values, warnings
 * and errors are those of the INSERT .. SELECT that a blocking copy runs.
 */
#ifndef SQL_DML_IMAGE_H
#define SQL_DML_IMAGE_H

#include "sql/dml/private.h"

/* Everything besides the two definitions that an image depends on. */
struct conversion {
    /* For each column of the shadow table, the old column that fills it, or -1. A new hidden row id
     * is derived from the old primary key. */
    const int32_t *sources;
    uint32_t source_count;
    /* The remaining fields are the start time and the settings of the ALTER's session. */
    int64_t now_epoch_us;
    uint64_t packet_bytes_max;
    uint32_t sql_mode, eval_mode, temporal_flags;
    uint8_t division_scale, week_format, cipher_mode, cipher_key_bytes;
    uint8_t keeps_zero;  /* A 0 in the AUTO_INCREMENT column stays. */
    uint8_t trusts_rows; /* See struct exec_copy. */
    struct slice locale;
    /* The time zone is an offset such as "+05:30", or the contents of a TZif file, because a name
     * could mean different rules on different hosts. Both are empty for UTC. */
    struct slice zone_offset, zone_rules;
};
struct slice conversion_encode(const struct conversion *conversion, struct arena *arena);

/* Returns whether a dropped primary key becomes a row id that keeps the order of the rows. */
bool image_key_is_number(const struct key_layout *key);

/* The state for computing the images of one table's rows. */
struct image_maker;
struct image_options {
    const struct table *table; /* The old table, whose definition has a shadow table. */
    const struct schema *schema;
    bool is_in_binlog; /* A row that the binlog could not carry does not fit (S4). */
    /* The caller's context. It supplies the fiber and the callbacks, but no setting. */
    const struct eval_context *eval;
    struct diagnostics *diagnostics; /* Receives the warnings and errors of all calls. */
    struct arena *arena;             /* Holds the maker. */
    struct arena *scratch;           /* Each call empties it. */
};
MUST_USE enum status image_open(const struct image_options *options, struct image_maker **out);
const struct table *image_shadow(const struct image_maker *maker);

/* Computes the image of `row` in `arena`. Returns OK or
 *     INVALID          the row does not fit the new definition; the diagnostics have the error
 *     UNSUPPORTED      the image would need a generated AUTO_INCREMENT value or row id
 *     FULL, CANCELLED  the image is unknown; another call may succeed
 * The diagnostics must have no error on entry. */
MUST_USE enum status image_make(struct image_maker *maker, struct slice row, struct arena *arena,
                                struct slice *image_out);
/* Computes the primary key of the image, and fails like image_make. It converts other columns only
 * if the key depends on them, so it may succeed for a row that has no image. */
MUST_USE enum status image_key(struct image_maker *maker, struct slice row, struct arena *arena,
                               struct slice *key_out);
/* Reports ER_DUP_ENTRY (1062) for an image, under the name of the old table. Returns UNSUPPORTED
 * instead if only the hashes of two old keys have collided as row ids. */
MUST_USE enum status image_report_duplicate(struct image_maker *maker,
                                            const struct txn_error *error);

/* Returns whether a request has failed only because of the shadow table, so that the writer's own
 * statement can go on. */
bool image_is_refusal(const struct txn *txn, enum status status);
/* A writer marks the shadow table as stale if it cannot delete an image that may be outdated. The
 * ALTER then has to start again (MIRROR-3). The mark is durable when the call returns. */
MUST_USE enum status image_mark_stale(struct cluster *cluster, struct waiter *waiter,
                                      const struct table *shadow);
/* Returns OLD_SCHEMA if the shadow table is marked as stale. */
MUST_USE enum status image_check_stale(struct cluster *cluster, struct waiter *waiter,
                                       const struct table *shadow);

#endif
