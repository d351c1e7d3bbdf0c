/* storage/report/compare.h: the background comparison of a shard's replicas by checksums (R11). */
#ifndef STORAGE_REPORT_COMPARE_H
#define STORAGE_REPORT_COMPARE_H

#include "storage/state/state.h"
#include "wire/step.h"

struct json_builder;

struct comparison *compare_open(struct shard *shard);
void compare_close(struct comparison *comparison);
/* Lets a primary compare the next range of rows if one is due. Call it with each heartbeat. */
void compare_on_beat(struct shard *shard, struct effects *out);
void compare_on_compare(struct shard *shard, const struct message *message, struct effects *out);
void compare_on_compared(struct shard *shard, const struct message *message, struct effects *out);
/* Answers the primary's waiting request to compare checksums. Call it when a backup replica has
 * applied its log up to exactly shard->compare_position. */
void compare_on_applied(struct shard *shard, struct effects *out);
/* Continues with a range whose blocks were not cached. */
void compare_on_tree(struct shard *shard, struct effects *out);
/* Adds the results of comparing the replicas to a primary's status. */
void compare_describe(struct shard *shard, struct json_builder *json);

#endif
