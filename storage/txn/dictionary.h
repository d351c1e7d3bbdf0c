/* storage/txn/dictionary.h: the controller's reads and writes of the data dictionary, which is a
 * table of the system shard (V7). */
#ifndef STORAGE_TXN_DICTIONARY_H
#define STORAGE_TXN_DICTIONARY_H

#include "storage/txn/participant.h"

/* These serve DICTIONARY_WRITE and DICTIONARY_READ. The caller has checked the role and the term.
 */
void shard_dictionary_on_write(struct shard *shard, const struct message *message,
                               struct effects *out);
void shard_dictionary_on_read(struct shard *shard, const struct message *message,
                              struct effects *out);
/* Chooses the commit timestamp of the controller's transaction, and writes the DDL history rows
 * that record it. The caller must append the COMMIT record in the same step (T7). Returns FULL,
 * TOO_LARGE or BUSY if the transaction has to be aborted. */
MUST_USE enum status shard_dictionary_seal(struct shard *shard, struct shard_txn *txn,
                                           struct effects *out);

#endif
