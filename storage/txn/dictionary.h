/* storage/txn/dictionary.h: the controller's reads and writes of the data dictionary, which is a
 * table of the system shard (V7). */
#ifndef STORAGE_TXN_DICTIONARY_H
#define STORAGE_TXN_DICTIONARY_H

#include "storage/txn/participant.h"

/* Returns whether damage has kept some rows out of memory. The controller must then wait. */
bool shard_dictionary_is_cold(const struct shard *shard);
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

bool shard_dictionary_is_missing(const struct shard *shard);
/* Returns whether a write of the controller is open or committing. */
bool shard_dictionary_is_changing(const struct shard *shard);
/* The two readers below need this to be true. They see the committed pairs. */
bool shard_dictionary_is_readable(const struct shard *shard);
/* Returns the first piece of a pair's value, or an empty slice. */
struct slice shard_dictionary_value(struct shard *shard, struct slice name, struct effects *out);
/* Counts the pending drops up to count_max, and appends the u32 ids of their tables. */
uint32_t shard_dictionary_drops(struct shard *shard, uint32_t count_max, struct buffer *ids,
                                struct effects *out);

#endif
