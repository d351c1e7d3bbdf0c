/* storage/report/table_sizes.h: reports the sizes of a shard's tables. */
#ifndef STORAGE_REPORT_TABLE_SIZES_H
#define STORAGE_REPORT_TABLE_SIZES_H

#include "storage/state/state.h"

struct json_builder;

/* Adds the object "tables" to the description of a primary. It has the number of owned `buckets`,
 * the `largest` tables or partitions with their rows, and `other_rows_max`, which no other table
 * exceeds. A shard that stores rows of a bucket move adds nothing, because its counts include them.
 */
void table_sizes_describe(const struct shard *shard, struct json_builder *json);
/* Answers a SIZES request with the row count and the index sizes of each listed table. */
void table_sizes_on_request(struct shard *shard, const struct message *message,
                            struct effects *out);
/* Answers a QUOTA_USE request, and renews the share of the CPU that it names. */
void table_sizes_on_quota_use(struct shard *shard, const struct message *message,
                              struct effects *out);

#endif
