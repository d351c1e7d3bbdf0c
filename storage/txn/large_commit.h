/* storage/txn/large_commit.h: the waits that only a commit with many changes has (M2, L14, S4d). */
#ifndef STORAGE_TXN_LARGE_COMMIT_H
#define STORAGE_TXN_LARGE_COMMIT_H

#include "storage/txn/participant.h"
#include "wire/record.h"

#define COMMIT_RETRY_US 20000

/* This says whether the next log record of a commit must wait, and whether it joins a round. */
struct large_commit {
    enum transaction_state wait; /* the state in which it must wait, or TXN_ACTIVE */
    bool needs_round;
};

/* Returns the most bytes of changes in one part. participant_commit.c defines it. */
size_t txn_part_bytes_max(const struct shard *shard);

/* A small commit passes at once, unless the redo buffer is full (PARTICIPANT-COMMIT-1). */
struct large_commit large_commit_examine(struct shard *shard, struct shard_txn *txn);
/* Charges a part to the binlog's budget, and returns whether that is exceeded (S4d). */
bool large_commit_exceeds_budget(const struct shard *shard, struct shard_txn *txn, size_t bytes);
/* Returns whether the last changes must be sealed before the COMMIT or PREPARE follows. */
bool large_commit_needs_seal(const struct shard *shard, const struct shard_txn *txn,
                             const struct record_part *last);
/* Call this before the record is appended. */
void large_commit_note_record(struct shard *shard, const struct shard_txn *txn,
                              struct large_commit large, size_t bytes);
/* Call this after appending a part that the COMMIT or PREPARE does not follow at once. */
void large_commit_on_inner_part(struct shard *shard, struct shard_txn *txn,
                                const struct record_part *part);

#endif
