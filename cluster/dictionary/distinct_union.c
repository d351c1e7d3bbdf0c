/* distinct_union.c: the union of the shards' sketches. distinct_union.h has the design. */
#include "cluster/dictionary/distinct_union.h"

#include "wire/request.h"

static void union_lower_threshold(struct distinct_union *all, uint64_t threshold) {
    all->threshold = all->is_sampled ? MIN(all->threshold, threshold) : threshold;
    all->is_sampled = true;
    while (all->count > 0 && all->hashes[all->count - 1] >= all->threshold) all->count--;
}

static void union_insert(struct distinct_union *all, uint64_t hash) {
    if (all->is_sampled && hash >= all->threshold) return;
    uint32_t at = all->count;
    while (at > 0 && all->hashes[at - 1] > hash) at--;
    if (at > 0 && all->hashes[at - 1] == hash) return;
    memmove(&all->hashes[at + 1], &all->hashes[at], (all->count++ - at) * sizeof hash);
    all->hashes[at] = hash;
    if (all->count > DISTINCT_UNION_KEPT) union_lower_threshold(all, all->hashes[all->count - 1]);
}

void distinct_union_add(struct distinct_union *all, const struct distinct_report *shard) {
    const size_t count = shard->sketch.size / 8;
    all->row_count += shard->row_count;
    /* Every shard sees nearly all of a few values, and only its own part of many. */
    const bool is_many = shard->estimate > shard->row_count / 2;
    all->guess = is_many ? all->guess + shard->estimate : MAX(all->guess, shard->estimate);
    if (shard->estimate == 0) return;
    all->lacks_sketch |= count == 0;
    if (count >= SKETCH_HASHES_MAX)
        union_lower_threshold(all, load_le64(shard->sketch.data + 8 * (count - 1)));
    for (size_t i = 0; i < count; i++) union_insert(all, load_le64(shard->sketch.data + 8 * i));
}

uint64_t distinct_union_estimate(const struct distinct_union *all) {
    if (all->lacks_sketch) return all->guess;
    const double scale = all->is_sampled ? 0x1p64 / ((double)all->threshold + 1) : 1;
    return (uint64_t)MIN((double)all->row_count, all->count * scale);
}
