/* render.h: the binlog events of one committed transaction (S4).
 *
 *   rows  | Gtid | BEGIN | deletes | updates | inserts | Xid |
 *   DDL   | Gtid | the evaluated change | Query |
 *   empty | Gtid | BEGIN | COMMIT |        CREATE .. SELECT  | Gtid | BEGIN | Query | rows | Xid |
 *
 * The input is the net change of each row. The rows are written in groups, each of which a consumer
 * sees as one statement: a Table_map, and then rows events of that table.
 *
 *   (RENDER-1) The bytes depend only on the transaction and on the position of its first event, so
 *       all stream nodes write the same (S6).
 *   (RENDER-2) A consumer that enforces unique keys can apply the rows in their order. Deletes free
 *       their keys first, and inserts take theirs last. If several updates of a table change unique
 *       keys, each of them is written as a delete and an insert. So is an update whose two images
 *       might not fit into one event.
 *   (RENDER-3) One step reads and writes a bounded number of bytes, plus one row.
 */
#ifndef BINLOG_RENDER_RENDER_H
#define BINLOG_RENDER_RENDER_H

#include "base/map.h"
#include "binlog/format/event.h"
#include "binlog/format/journal.h"
#include "row/format/row.h"

/* One version of a table's definition, prepared for rendering. It also serves the partitions. */
struct render_table;
/* The result lives in `arena` and borrows the definition. Keep it as long as the definition. */
struct render_table *render_table_open(const struct table_definition *definition,
                                       struct arena *arena);
const struct row_layout *render_table_layout(const struct render_table *table);

/* The net change of one primary key, as stored rows. `before` is empty for an insert, `after` for
 * a delete, and both if the transaction inserted and deleted the row. Neither is a stub. */
struct render_change {
    struct render_table *table; /* the definition in force at the commit (S5) */
    struct slice before, after;
};

/* Changes that do not fit into memory. The renderer reads them several times. The source must bound
 * the work of a step itself, by suspending the fiber on which the renderer then runs. */
struct render_source {
    void (*rewind)(struct render_source *source);
    /* Returns the next change, which is valid until the next call, or NULL from the end on. */
    const struct render_change *(*next)(struct render_source *source);
    struct map tables; /* Its keys are the ids of the definitions that have changes. */
};

struct render_txn {
    struct binlog_origin origin; /* none of its numbers is 0 */
    uint64_t number;             /* its place in the stream, from 1 */
    uint64_t commit_us;          /* the wall clock of this cluster, in microseconds since 1970 */
    struct slice session_state;
    /* A DDL statement, or NULL. It excludes changes, unless origin.precedes_rows is set. */
    const struct binlog_query *statement;
    bool may_be_empty; /* It is written even if no row changes, because its GTID is used up. */
    /* The changes are a valid sequence of writes instead of net changes, and are not reordered. */
    bool keeps_order;
    /* In any order that all stream nodes share. The events are smallest if the changes of a table
     * are adjacent. */
    const struct render_change *changes;
    size_t change_count;
    struct render_source *source; /* If it is not NULL, it replaces `changes`. */
};

struct renderer;
struct renderer *renderer_open(struct chunk_source *source);
void renderer_close(struct renderer *renderer);

/* Starts a transaction whose first event will be at file offset `position`, and abandons any
 * earlier one. The struct is copied, but all that it points to must stay until the last step. */
void render_begin(struct renderer *renderer, const struct render_txn *txn, uint64_t position);
/* Gives the next whole events, which are valid until the next call on the renderer. Returns
 *   OK         these are the last events
 *   BUSY       more steps must follow; there may be no events in this one
 *   END        no row changes visibly, so there are no events at all and the GTID stays unused
 *   CORRUPT    a row is not of its table's layout
 *   TOO_LARGE  a row needs an event above BINLOG_EVENT_BYTES_MAX
 * END and the errors come before the transaction's first event. */
MUST_USE enum status render_step(struct renderer *renderer, struct slice *events_out);

#endif
