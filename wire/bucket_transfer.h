/* wire/bucket_transfer.h: the messages between the source and the target of a move (E4, E5).
 *
 *     source                                        target
 *       IMPORT: BEGIN, ROWS .., READY ----------->    logs each step
 *       <------------------------------ IMPORTED
 *       logs CEDE, or gives up
 *       CESSION: yes or no ---------------------->    logs OWN, or goes on importing
 *       <------------------------- CESSION_TAKEN
 *
 * All of them travel between primaries, and none has a refusal. Their senders repeat them instead.
 * A move copies one portion of buckets, and a round is one attempt to cut some of them over. The
 * ids of both have the source's term in their upper 32 bits, and never repeat.
 */
#ifndef WIRE_BUCKET_TRANSFER_H
#define WIRE_BUCKET_TRANSFER_H

#include "wire/message_field.h"

enum import_step {
    /* It offers `buckets`, each of which has about bucket_bytes of rows and indexes. */
    IMPORT_BEGIN = 1,
    IMPORT_ROWS = 2,  /* It carries row versions, encoded as in the IMPORT log record. */
    IMPORT_READY = 3, /* It asks the target to promise that it will take `buckets` in `round`. */
    /* The next two steps have no number of their own, and repeat the last one that was sent. */
    IMPORT_PROBE = 4, /* It asks for a reply, and shows that the source is alive. */
    IMPORT_END = 5,   /* The source has given the move up. There is no reply. */
};

/* IMPORT: source -> target. It is one step of a move. `sequence` numbers the steps from 1, and the
 * target accepts them only in that order. */
#define IMPORT_FIELDS(F)                                                                           \
    F(u16, from_shard)                                                                             \
    F(u64, move_id)                                                                                \
    F(u64, sequence)                                                                               \
    F(u8, step) F(bytes, buckets) F(u64, bucket_bytes) F(u64, round) F(bytes, rows)

/* IMPORTED: target -> source. The target has logged the steps up to `accepted`, and its replicas
 * have those up to `stored`. `buckets` are those of the offer that it takes, and are set while
 * `stored` is 1. ready_position is the log position of its last READY record. The status is one of:
 *   OK
 *   BUSY, WRONG_ORDER  The source must send the steps after `accepted` again.
 *   OLD_SCHEMA         The same, because the target cannot read some row with its definitions.
 *   FULL, DISK_FULL    The target has no room. It has ended the move, as for any other status.
 */
#define IMPORTED_FIELDS(F)                                                                         \
    F(u16, from_shard)                                                                             \
    F(u64, move_id)                                                                                \
    F(u8, status)                                                                                  \
    F(u64, accepted)                                                                               \
    F(u64, stored) F(bytes, buckets) F(u64, ready_position) F(u8, has_clients)

/* CESSION: source -> target. It is the final decision of a round. If is_ceded is set, the other
 * fields repeat the source's CEDE record, and the source sends it until CESSION_TAKEN arrives. */
#define CESSION_FIELDS(F)                                                                          \
    F(u16, from_shard)                                                                             \
    F(u64, round)                                                                                  \
    F(u8, is_ceded)                                                                                \
    F(u64, ready_position)                                                                         \
    F(u64, max_commit_timestamp) F(u64, history_start) F(bytes, ranges)

/* QUERY_CESSION: target -> source. It asks for CESSION, which comes once the round is decided.
 * CESSION_TAKEN: target -> source. The target's OWN record of this round is durable. */
#define QUERY_CESSION_FIELDS(F) F(u16, from_shard) F(u64, round)
#define CESSION_TAKEN_FIELDS(F) QUERY_CESSION_FIELDS(F)

MESSAGE_STRUCT(import, IMPORT_FIELDS)
MESSAGE_STRUCT(imported, IMPORTED_FIELDS)
MESSAGE_STRUCT(cession, CESSION_FIELDS)
MESSAGE_STRUCT(query_cession, QUERY_CESSION_FIELDS)
MESSAGE_STRUCT(cession_taken, CESSION_TAKEN_FIELDS)

#endif
