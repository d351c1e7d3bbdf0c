/* storage/txn/wait_list.h: tells SQL daemons why their requests wait in this shard. */
#ifndef STORAGE_TXN_WAIT_LIST_H
#define STORAGE_TXN_WAIT_LIST_H

#include "storage/txn/participant.h"

/* Replies with the list of this shard's waiting requests. */
void wait_list_on_request(struct shard *shard, const struct message *message, struct effects *out);

/* Returns the reason for which the transaction's commit waits now. */
enum listed_wait_kind wait_list_commit_kind(const struct shard *shard, const struct shard_txn *txn);
/* Stops timing a request's waits, and encodes their durations for its reply in `arena`. */
struct slice wait_list_encode(const struct shard *shard, struct wait_clock *clock,
                              struct arena *arena);
/* Refuses a suspended request like shard_refuse, and tells how long it has waited. */
void wait_list_refuse(struct shard *shard, struct request *request, enum status status,
                      struct effects *out);

#endif
