/* storage/state/message.h: what a shard sends, and how it answers. */
#ifndef STORAGE_STATE_MESSAGE_H
#define STORAGE_STATE_MESSAGE_H

#include "wire/step.h"

struct shard;

/* A message from this shard to another shard's primary, or to a node: header filled but for
 * request_id. */
struct message *shard_message(struct shard *shard, enum message_kind kind, uint16_t to_node,
                              uint16_t to_shard, struct effects *out);
/* The answer to a request, with L as the timestamp shown (T4), term, version and fence. */
struct message *shard_answer(struct shard *shard, const struct message *request,
                             enum message_kind kind, struct effects *out);
/* The same, under construction; leader_check_answer sends it. */
void shard_answer_open(const struct shard *shard, const struct message *request,
                       enum message_kind kind, struct message *answer_out);
/* Answers that the request is refused, in the form that its kind has. */
void shard_refuse(struct shard *shard, const struct message *request, enum status status,
                  struct effects *out);
/* The same, where the kind of the answer is known. */
void shard_refuse_kind(struct shard *shard, const struct message *request,
                       enum message_kind answer_kind, enum status status, struct effects *out);
/* Returns the header that shard_message would write, for a message that is sent later. */
struct message_header shard_header(const struct shard *shard, enum message_kind kind,
                                   uint16_t to_node, uint16_t to_shard);

#endif
