/* relay.h: turns one commit of the cluster into the transactions of the binlog (S9).
 *
 * A commit of a client is one transaction. That of an applier is as many as its journal has steps.
 * In two cases a transaction of a source takes two commits, and the relay holds the first:
 *
 *     CREATE TABLE .. SELECT            the statement, until the rows with its GTID commit
 *     XA COMMIT under SET gtid_next     the origin, until the branch commits
 *
 *   (RELAY-1) A held CREATE TABLE is written alone, under a GTID of this cluster, as soon as
 *       another statement or a row of its table comes first. A consumer can therefore apply
 *       everything.
 */
#ifndef BINLOG_STREAM_RELAY_H
#define BINLOG_STREAM_RELAY_H

#include "binlog/stream/changes.h"

struct relay {
    struct stream_schema *schema;
    struct arena *txn_arena;
    /* The transactions of the current commit, in txn_arena. The caller completes their identity. */
    struct render_txn *txns;
    uint32_t txn_count, txn_capacity;

    struct arena relay_arena;
    struct buffer statement; /* The bytes of the held stream_statement, or none. */
    struct gtid statement_gtid;
    uint32_t table_id;    /* The table that it creates. */
    struct buffer branch; /* The XID that branch_origin waits for, or none. */
    struct binlog_origin branch_origin;
};

/* The relay must not move afterwards. */
void relay_open(struct relay *relay, struct stream_schema *schema, struct arena *txn_arena);
void relay_close(struct relay *relay);

/* Each of these two replaces relay->txns. */
void relay_statement(struct relay *relay, const struct stream_statement *statement);
/* `changes` are the rows that the shards have logged. They are not read if the journal has some. */
void relay_rows(struct relay *relay, const struct annotated *annotated,
                const struct changes *changes);

/* These write and read what is held, for a checkpoint. Malformed bytes fail the reader. */
void relay_save(const struct relay *relay, struct buffer *out);
void relay_load(struct relay *relay, struct reader *reader);

#endif
