/* journal.h: the transactions of a source that one local transaction applies (S9).
 *
 * An applier commits many transactions at once, and the shards log only the net change of each row.
 * The journal lets a stream node take such a batch apart again. It has a *step* for each
 * transaction of the source, and every row write with the number of its step.
 *
 *   journal  | count | step .. | write .. |
 *   step     | origin | session state | branch |
 *   origin   | UUID: 16 | tag | number | server id | commit time | u8 precedes_rows |
 *   write    | step | table id | row before | row after |
 *
 * Numbers are varints, and so are the sizes in front of all other fields.
 *
 *   (JOURNAL-1) A journal has either all writes of its local transaction, or none. Without any, the
 *       rows that the shards have logged belong to its first step.
 */
#ifndef BINLOG_FORMAT_JOURNAL_H
#define BINLOG_FORMAT_JOURNAL_H

#include "binlog/format/gtid.h"

/* The identity that a transaction keeps on every server (A2). A field that is 0 gets the value of
 * a transaction that has begun in this cluster. */
struct binlog_origin {
    struct gtid gtid;
    uint32_t server_id;
    uint64_t commit_us;
    /* This is the CREATE TABLE of a CREATE TABLE .. SELECT, whose rows have the same GTID. */
    bool precedes_rows;
};
void binlog_origin_encode(const struct binlog_origin *origin, struct buffer *out);
/* Fails the reader if the bytes are malformed. */
struct binlog_origin binlog_origin_decode(struct reader *reader);

struct journal_step {
    struct binlog_origin origin;
    struct slice session_state;
    /* If this is not empty, the step is no transaction. It gives its origin to the prepared XA
     * branch with this XID, which is about to commit. */
    struct slice branch;
};

/* Whole rows in the format of row/format/row.h. One is empty for an insert or a delete. */
struct journal_write {
    uint32_t step;
    uint32_t table_id; /* The id of the definition, and not of a partition. */
    struct slice before, after;
};

/* ---- writing ---- */

struct binlog_journal {
    struct buffer steps, writes;
    uint32_t step_count;
    /* Writes are recorded while this is true. It becomes false when they grow too large. */
    bool has_all_writes;
    uint32_t writing_step; /* The step to which the next writes belong. */
    size_t kept_size;      /* The size of `writes` at the last journal_keep_writes. */
};

static inline struct binlog_journal journal_of(struct arena *arena) {
    return (struct binlog_journal){.steps = buffer_of(arena), .writes = buffer_of(arena)};
}
void journal_add_step(struct binlog_journal *journal, const struct journal_step *step);
void journal_add_write(struct binlog_journal *journal, uint32_t table_id, struct slice before,
                       struct slice after);
/* A statement that starts over first drops the writes since the last one has succeeded. */
static inline void journal_keep_writes(struct binlog_journal *journal) {
    journal->kept_size = journal->writes.size;
}
static inline void journal_rewind(struct binlog_journal *journal) {
    journal->writes.size = journal->kept_size;
}
/* Returns the bytes in the journal's arena. They are empty if it has no step. */
struct slice journal_encode(const struct binlog_journal *journal);

/* ---- reading ---- */

struct decoded_journal {
    struct journal_step *steps;
    struct journal_write *writes; /* They are sorted by step, and otherwise keep their order. */
    uint32_t step_count, write_count;
};
/* The result is in `arena` and points into the bytes. Returns CORRUPT if they are malformed. */
MUST_USE enum status journal_decode(struct slice bytes, struct arena *arena,
                                    struct decoded_journal *journal_out);

#endif
