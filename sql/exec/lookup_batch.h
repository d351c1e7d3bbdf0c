/* sql/exec/lookup_batch.h: looks up the keys of many outer rows in one scan.
 *
 *     outer rows --> stored batch --> key of each --> sorted, without duplicates --> one scan
 *
 * The lookup join (exec/lookup.c) and correlated subqueries (exec/gather.c) share this code. An
 * "ordinal" is the number of a distinct key or range in the request. Each row that the scan returns
 * carries the ordinal of the key or range that found it.
 */
#ifndef SQL_EXEC_LOOKUP_BATCH_H
#define SQL_EXEC_LOOKUP_BATCH_H

#include "sql/exec/execution.h"

/* ---- outer rows ---- */

#define OUTER_BATCH_FIRST 16 /* the size of the first batch if a LIMIT may stop the reader */
#define OUTER_BATCH_MAX   512

struct outer_batch {
    struct arena *arena; /* holds the batch and the rows that are found for it */
    struct waiter *waiter;
    struct row_store rows;
    /* The input's latest row. It is restored before the next batch is read, because the input may
     * be a join that reloads only some values (LOOKUP-BATCH-1). */
    struct slot_image left;
    uint32_t size; /* the number of rows in the next batch */
    uint32_t size_max;
    /* how many batches so far were limited to the rows that the consumer still needed (exec_demand)
     */
    uint32_t demanded_count;
    size_t found_bytes_max; /* most bytes that lookup_result_take copies for one batch */
    /* if keeps_sources is set, the locked table row from which each outer row came */
    struct scan_source *sources;
    const bool *is_skipped; /* for each outer row, whether it needs no key; NULL if all do */
    bool keeps_sources;
    bool is_input_done;
};
/* Prepares to read batches from the input of `node`. */
void outer_batch_open(struct outer_batch *outer_batch, struct execution *execution,
                      const struct plan_node *node);
/* Replaces the batch with the input's next rows. Returns STATUS_END if no row is left. */
MUST_USE enum status outer_batch_read(struct outer_batch *outer_batch, struct execution *execution,
                                      struct stage *input);
/* Makes the next batch larger, up to size_max. */
void outer_batch_grow(struct outer_batch *outer_batch, const struct stage *input);
void outer_batch_rewind(struct outer_batch *outer_batch);

/* ---- the keys to look up ---- */

/* One key or range that an outer row looks up. */
struct lookup_key {
    struct access_position position;
    uint64_t prefix; /* the key's first 8 bytes as a number, which decides most comparisons */
    uint32_t outer;  /* the number of the outer row in the batch */
};
struct lookup_keys {
    struct lookup_key *requests;
    uint32_t request_count;
    uint32_t *firsts; /* for each distinct key, its first entry in `requests`, plus an end marker */
    /* the distinct keys, sorted; a key's index here is called its ordinal */
    struct access_list positions;
    bool has_lists; /* some outer row has several keys or ranges */
};
MUST_USE enum status lookup_keys_find(struct lookup_keys *lookup_keys,
                                      const struct outer_batch *outer_batch,
                                      struct execution *execution, const struct access_path *path);

/* ---- the rows found for each outer row ---- */

struct lookup_result {
    struct scan_batch taken; /* the rows in the order in which they arrived */
    uint32_t capacity;       /* of taken.rows */
    size_t bytes;            /* the memory of the rows */
    bool is_whole;           /* the scan has ended, so `taken` has all its rows */
    /* The remaining fields are set only if is_whole is true. */
    struct scan_row *rows; /* the rows, sorted by group (LOOKUP-BATCH-3) */
    uint32_t *firsts;      /* for each group, its first entry in `rows`, plus an end marker */
    uint32_t *groups;      /* for each outer row, its group; ROW_NONE if it has no key */
    uint32_t group_count;
};
/* Adds copies of the scan's rows to the result, which is zeroed at first, until the scan ends or
 * they exceed outer_batch->found_bytes_max. If it ends, also groups them by outer row. */
MUST_USE enum status lookup_result_take(struct lookup_result *lookup_result,
                                        const struct lookup_keys *lookup_keys,
                                        const struct outer_batch *outer_batch, struct scan *scan);
/* Returns the rows that were found for one outer row. The result must be complete (is_whole). */
struct scan_batch lookup_result_rows(const struct lookup_result *lookup_result, uint32_t outer);
/* Returns the result for the outer rows and keys of a batch, which shares the rows of the complete
 * result for the keys `fetched`. Returns NULL if those lack a key. Neither set may have lists. */
struct lookup_result *lookup_result_share(const struct lookup_result *whole,
                                          const struct lookup_keys *fetched,
                                          const struct lookup_keys *wanted,
                                          const struct outer_batch *outer_batch);

#endif
