/* alter_replay.h: repeats another cluster's ALTER TABLE from its definitions (A3). */
#ifndef SQL_DDL_ALTER_REPLAY_H
#define SQL_DDL_ALTER_REPLAY_H

#include "sql/ddl/ddl.h"

/* The values are stored. */
enum alter_detail_flag {
    ALTER_DETAIL_REBUILDS = 1,
    ALTER_DETAIL_BLOCKS_WRITERS = 2,
    ALTER_DETAIL_LOWERS_COUNTER = 4,
    ALTER_DETAIL_ONLY_DROPS_KEYS = 8,
    ALTER_DETAIL_RECOMPUTES = 16,
    ALTER_DETAIL_TESTS_ROWS = 32, /* The opposite of alter_trusts_rows, which affects NULLs too. */
};

/* The settings of an ALTER that its two definitions lack. The Query event has its time and zone.
 *
 *     | flags: u8 | count: u8 | (is text: u8, value) .. | (descending: u8, column of ORDER BY) .. |
 */
struct alter_details {
    uint8_t flags; /* enum alter_detail_flag */
    uint32_t setting_count;
    struct alter_setting {
        enum variable variable;
        struct value value;
    } * settings; /* The variables on which the converted rows depend. */
    struct ast_orders order;
};
#define ALTER_SETTING_COUNT_MAX 8

/* Encodes the details of an ALTER that is about to send `change`. */
struct slice alter_details_encode(const struct ddl_alter *alter, const struct ddl_change *change);
/* Empty bytes stand for a change in place. Returns false if the bytes are malformed. */
MUST_USE bool alter_details_decode(struct slice bytes, struct arena *arena,
                                   struct alter_details *details_out);

struct alter_replay {
    /* The source's settled definitions, under the local name. The caller has checked that the local
     * table has the columns, indexes and partitions of `before`, and has applied the settings. */
    const struct table_definition *before, *after;
    struct alter_details details;
    struct ddl_change rename; /* From ddl_rename_plan, or zeroed. */
};
/* Returns OLD_SCHEMA, without an error, if the caller must check the local table again. */
MUST_USE enum status alter_replay_run(struct session *session, const struct alter_replay *replay);

#endif
