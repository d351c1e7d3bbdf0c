/* storage/txn/hot_keys.h: the keys that a shard's requests use or wait for most often. */
#ifndef STORAGE_TXN_HOT_KEYS_H
#define STORAGE_TXN_HOT_KEYS_H

#include "storage/txn/participant.h"

struct hot_keys *hot_keys_open(struct arena *arena, uint16_t shard_id);
/* Counts one key of the request, if it has any. Returns after how many requests the caller should
 * pass the next sample. A backup sends the key to its primary, which alone reports. */
uint32_t hot_keys_sample(struct shard *shard, const struct message *message, struct effects *out);
void hot_keys_on_sample(struct shard *shard, const struct message *message, struct effects *out);
/* Counts a request that begins to wait for a lock on this key. */
void hot_keys_count_wait(struct shard *shard, const struct awaited_key *awaited);
/* Appends an item REPORT_ITEM_HOT_KEY (wire/lock_report.h) for each frequent key. */
void hot_keys_report(struct shard *shard, struct buffer *items);

#endif
