/* storage/txn/wait_list.h: a shard's list of the requests that wait for a lock. */
#ifndef STORAGE_TXN_WAIT_LIST_H
#define STORAGE_TXN_WAIT_LIST_H

#include "storage/state/state.h"
#include "wire/step.h"

/* Answers LOCK_WAITS (wire/request.h) with the list of this shard's requests that wait for a lock,
 * for SHOW PROCESSLIST. */
void wait_list_on_request(struct shard *shard, const struct message *message, struct effects *out);

#endif
