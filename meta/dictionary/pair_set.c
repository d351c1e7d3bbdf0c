/* pair_set.c: sets of key-value pairs with reference counts. */
#include "meta/dictionary/pair_set.h"

struct shared_pair {
    struct config_store_pair pair;
    uint32_t set_count;
    uint8_t bytes[]; /* The key, followed by the value. */
};

static void pair_release(struct slice_map *set, struct shared_pair *shared) {
    if (shared == NULL || --shared->set_count > 0) return;
    set->source->give(set->source, shared,
                      sizeof *shared + shared->pair.key.size + shared->pair.value.size);
}

void pair_set_share(struct slice_map *set, struct config_store_pair *pair) {
    CONTAINER_OF(pair, struct shared_pair, pair)->set_count++;
    pair_release(set, slice_map_put(set, pair->key, pair));
}

struct config_store_pair *pair_set_put(struct slice_map *set, struct slice key,
                                       struct slice value) {
    struct shared_pair *shared =
        set->source->take(set->source, sizeof *shared + key.size + value.size);
    shared->set_count = 0;
    shared->pair =
        (struct config_store_pair){.key = slice_of(shared->bytes, key.size),
                                   .value = slice_of(shared->bytes + key.size, value.size)};
    if (key.size > 0) memcpy(shared->bytes, key.data, key.size);
    if (value.size > 0) memcpy(shared->bytes + key.size, value.data, value.size);
    pair_set_share(set, &shared->pair);
    return &shared->pair;
}

void pair_set_remove(struct slice_map *set, struct slice key) {
    pair_release(set, slice_map_remove(set, key));
}

void pair_set_clear(struct slice_map *set) {
    uint32_t at = 0;
    for (void *pair; (pair = slice_map_next(set, &at, NULL)) != NULL;) pair_release(set, pair);
    slice_map_close(set);
}

void pair_set_move(struct slice_map *to, struct slice_map *from) {
    pair_set_clear(to);
    *to = *from;
    slice_map_open(from, to->source, to->seed);
}

struct slice pair_set_value(const struct slice_map *set, struct slice key) {
    const struct config_store_pair *pair = slice_map_find(set, key);
    return pair == NULL ? SLICE_EMPTY : pair->value;
}

struct config_store_pair *pair_set_list(const struct slice_map *set, struct arena *arena) {
    struct config_store_pair *pairs = arena_array(arena, struct config_store_pair, set->count);
    for (uint32_t at = 0, i = 0; i < set->count; i++)
        pairs[i] = *(const struct config_store_pair *)slice_map_next(set, &at, NULL);
    return pairs;
}
