/* cluster/past/change.h: lists risky transactions and schema changes in the history (H4). */
#ifndef CLUSTER_PAST_CHANGE_H
#define CLUSTER_PAST_CHANGE_H

#include "cluster/past.h"

/* The values are stored. */
enum past_change_kind {
    PAST_OF_ROWS = 1,
    PAST_OF_ROWS_IN_PART = 2, /* Some of its tables or positions are unknown. */
    PAST_OF_SCHEMA = 3,
    PAST_OF_DROP = 4, /* DROP TABLE, TRUNCATE or DROP DATABASE */
};
enum past_writes {
    PAST_LEAVES_ROWS = 1,  /* The transaction has inserted or updated rows. */
    PAST_REMOVES_KEYS = 2, /* It has deleted rows, or may have changed their primary keys. */
};
struct past_changed_table {
    uint64_t id;                 /* 0 if the name was not that of a table before the change. */
    uint8_t writes;              /* enum past_writes */
    struct slice database, name; /* An empty name stands for the whole database. */
};
/* The author of a change. */
struct past_label {
    struct slice user, host;
    struct slice statement; /* The digest text, which has no values. */
};
/* The contents of past_change.detail. */
struct past_detail {
    enum past_change_kind kind;
    struct past_label label;
    struct past_changed_table *tables;
    struct past_position *positions;
    uint32_t table_count, position_count;
};
/* Returns false if the bytes are malformed. The texts point into them. */
bool past_detail_decode(struct slice bytes, struct arena *arena, struct past_detail *detail_out);

/* Takes the point before a change with PAST_BEGIN_COMMIT or PAST_BEGIN_DDL. The result has
 * before == 0 if there is none, and the change then goes on unlisted. */
struct past_change past_change_begin(struct cluster *cluster, struct waiter *waiter,
                                     enum past_op op);
/* Lists the change, or reports its failure if `detail` is NULL. KILL does not prevent that. */
void past_change_end(struct cluster *cluster, struct waiter *waiter, struct past_change change,
                     const struct past_detail *detail);

#endif
