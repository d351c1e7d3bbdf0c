/* storage/state/message.h: construction of the messages and replies that a shard sends. */
#ifndef STORAGE_STATE_MESSAGE_H
#define STORAGE_STATE_MESSAGE_H

#include "wire/step.h"

struct shard;

/* Emits a message from this shard. The caller fills in the body and, if needed, request_id. */
struct message *shard_message(struct shard *shard, enum message_kind kind, uint16_t to_node,
                              uint16_t to_shard, struct effects *out);
/* Emits the reply to a request. Its header carries the shard's term, configuration version, count
 * of failovers (fence) and max commit timestamp (T4). */
struct message *shard_answer(struct shard *shard, const struct message *request,
                             enum message_kind kind, struct effects *out);
/* Like shard_answer, but only builds the reply, which leader_check_answer may have to delay. */
void shard_answer_open(const struct shard *shard, const struct message *request,
                       enum message_kind kind, struct message *answer_out);
/* Refuses a request with the kind of reply that its sender expects. Does nothing if the sender
 * expects none. */
void shard_refuse(struct shard *shard, const struct message *request, enum status status,
                  struct effects *out);
/* Refuses a request routed by a stale bucket map, and says which buckets the shard owns (E3). */
void shard_refuse_old_map(struct shard *shard, const struct message *request, struct effects *out);
/* Refuses a request with a reply of the given kind. */
void shard_refuse_kind(struct shard *shard, const struct message *request,
                       enum message_kind answer_kind, enum status status, struct effects *out);
/* Returns the header that shard_message would write, for a message that is sent later. */
struct message_header shard_header(const struct shard *shard, enum message_kind kind,
                                   uint16_t to_node, uint16_t to_shard);

#endif
