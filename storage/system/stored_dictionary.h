/* storage/system/stored_dictionary.h: the shard's own reads of the data dictionary (V7, H1, H5). */
#ifndef STORAGE_SYSTEM_STORED_DICTIONARY_H
#define STORAGE_SYSTEM_STORED_DICTIONARY_H

#include "storage/state/state.h"

/* Returns whether damage has kept some rows out of memory. The controller must then wait. */
bool shard_dictionary_is_cold(const struct shard *shard);
bool shard_dictionary_is_missing(const struct shard *shard);
/* The two readers below need this to be true. They see the committed pairs. */
bool shard_dictionary_is_readable(const struct shard *shard);
/* Returns the first piece of a pair's value, or an empty slice. */
struct slice shard_dictionary_value(struct shard *shard, struct slice name, struct effects *out);
/* Counts the pending drops up to count_max, and appends the u32 ids of their tables. */
uint32_t shard_dictionary_drops(struct shard *shard, uint32_t count_max, struct buffer *ids,
                                struct effects *out);

#endif
