/* storage/lsm/id_set.h: an ordered set of key space ids, which are mostly consecutive.
 *
 * It is a sorted array of bitmap words without the empty ones, so 262,144 ids take 64 KiB.
 */
#ifndef STORAGE_LSM_ID_SET_H
#define STORAGE_LSM_ID_SET_H

#include "base/arena.h"

struct id_word {
    uint64_t number, bits; /* Bit i stands for the id 64 * number + i. */
};
/* A set is empty if all members but `source` are 0. */
struct id_set {
    struct chunk_source *source;
    struct id_word *words;
    uint32_t count, capacity;
};

/* Frees the set's memory, and leaves it empty. */
void id_set_close(struct id_set *set);
void id_set_add(struct id_set *set, uint64_t id);
void id_set_remove(struct id_set *set, uint64_t id);
bool id_set_has(const struct id_set *set, uint64_t id);
/* The ranges of these two include both ends. */
uint64_t id_set_count(const struct id_set *set, uint64_t first, uint64_t last);
void id_set_add_range(struct id_set *set, const struct id_set *from, uint64_t first, uint64_t last);
/* Returns the ids that are in both sets, in ascending order. Its cost depends on the first set. */
uint64_t *id_set_intersect(const struct id_set *set, const struct id_set *other,
                           struct arena *arena, uint32_t *count_out);

#endif
