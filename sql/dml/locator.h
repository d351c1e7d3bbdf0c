/* locator.h: an applier's hash index over a table that has no key to identify a row.
 *
 * Without it, each segment of changes searches the table, so a statement that has changed all rows
 * takes quadratic time. A locator maps the hash of a row's values to its hidden row id. One scan
 * fills it, and the applier adds the rows that it writes.
 *
 *   (LOCATOR-1) An entry is only a hint. The applier locks the row and compares it, and searches
 *       the table if no hint is right. Rollbacks and other writers therefore do no harm.
 *   (LOCATOR-2) A locator is filled once the searches have passed over as many rows as the table
 *       has, so it at most doubles their cost. This is the rule of the ski rental problem.
 */
#ifndef SQL_DML_LOCATOR_H
#define SQL_DML_LOCATOR_H

#include "base/arena.h"

#define LOCATOR_COUNT 16

/* How closely a row must agree with a before-image. Each level ignores more than the one before. */
enum row_match {
    ROW_MATCH_EXACT,
    ROW_MATCH_AS_DUMPED,    /* REPLAY-FIND-4 */
    ROW_MATCH_BASE_COLUMNS, /* REPLAY-FIND-5 */
};

struct locator {
    struct locators *all;
    uint64_t table_id, schema_version;
    uint64_t passed_count; /* The rows that searches have read in vain (LOCATOR-2). */
    uint64_t last_use;
    enum row_match match;
    struct arena arena;
    /* For each column, whether the hash covers it. It is NULL while the locator is not filled. */
    const uint8_t *is_compared;
    struct locator_entry **buckets, *unused;
};

/* The locators of the tables that an applier has changed last. */
struct locators {
    struct locator items[LOCATOR_COUNT];
    uint64_t use_count;
    size_t bytes_max;
};
void locators_open(struct locators *all, struct chunk_source *source, size_t bytes_max);
void locators_close(struct locators *all);
/* Returns the locator of a table, which may take the place of the least recently used one. */
struct locator *locators_get(struct locators *all, uint64_t table_id, uint64_t schema_version);

/* Frees the entries, and marks the locator as not filled. */
void locator_clear(struct locator *locator);
/* Frees the entries, and marks the locator as filled. */
void locator_begin(struct locator *locator, struct slice is_compared);
/* Returns false if there is no memory for the entry. */
bool locator_add(struct locator *locator, uint64_t hash, uint64_t row_id);
/* Removes up to `count` entries with this hash, oldest first, and returns their number. */
uint32_t locator_take(struct locator *locator, uint64_t hash, uint32_t count,
                      uint64_t *row_ids_out);

#endif
