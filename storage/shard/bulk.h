/* storage/shard/bulk.h: a shard's part in bulk loads (L12). The primary verifies and logs each
 * request, and every replica applies the record to its fragment (storage/rows/fragment_bulk.h).
 */
#ifndef STORAGE_SHARD_BULK_H
#define STORAGE_SHARD_BULK_H

#include "storage/state/state.h"
#include "wire/step.h"

struct bulk_requests *bulk_open(struct shard *shard);
void bulk_close(struct shard *shard);
/* Refuses the requests that wait for their records. */
void bulk_step_down(struct shard *shard, struct effects *out);
void bulk_on_request(struct shard *shard, const struct message *message, struct effects *out);
/* Answers the requests whose records are applied. A primary calls it at the end of a turn. */
void bulk_turn_end(struct shard *shard, struct effects *out);
bool bulk_is_quiescent(const struct shard *shard);

/* These apply a record as a whole, or return NOT_CACHED while they wait for the LSM tree. */
MUST_USE enum status bulk_apply_rows(struct shard *shard, const struct record *record);
MUST_USE enum status bulk_apply_end(struct shard *shard, const struct record *record);

#endif
