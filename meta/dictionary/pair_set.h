/* meta/dictionary/pair_set.h: sets of the dictionary's key-value pairs in their stored form.
 *
 * A set is a slice_map from each key to its struct config_store_pair. The pairs are immutable and
 * have reference counts, so that all sets share one copy of their bytes.
 */
#ifndef META_DICTIONARY_PAIR_SET_H
#define META_DICTIONARY_PAIR_SET_H

#include "base/slice_map.h"
#include "wire/step.h"

/* Adds a copy of the key and the value, which may be empty, and returns it. Like pair_set_share, it
 * replaces a pair with the same key. */
struct config_store_pair *pair_set_put(struct slice_map *set, struct slice key, struct slice value);
/* Adds a member of another set. */
void pair_set_share(struct slice_map *set, struct config_store_pair *pair);
void pair_set_remove(struct slice_map *set, struct slice key);
/* Frees the set's memory. The set can be used again. */
void pair_set_clear(struct slice_map *set);
/* Replaces the members of `to` by those of `from`, which becomes empty. */
void pair_set_move(struct slice_map *to, struct slice_map *from);
/* Returns the key's value, which is empty if the key is absent. */
struct slice pair_set_value(const struct slice_map *set, struct slice key);
/* Returns an array of set->count pairs, which borrow their bytes from the set. */
struct config_store_pair *pair_set_list(const struct slice_map *set, struct arena *arena);

#endif
