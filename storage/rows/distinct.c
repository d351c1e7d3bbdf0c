/* distinct.c: the k minimum values (KMV) sketch for counting distinct keys.
 *
 * The hashes of distinct keys are spread evenly over 64 bits. If the k-th smallest hash lies at the
 * fraction f of that range, about (k - 1) / f distinct keys were seen (Beyer, Haas, Reinwald,
 * Sismanis and Gemulla, "On Synopses for Distinct-Value Estimation Under Multiset Operations",
 * SIGMOD 2007). Most additions end after one comparison with the largest stored hash. The sketch
 * cannot remove keys, so the caller caps the estimate at the number of rows.
 *
 *   (ROWS-DISTINCT-1) smallest[] is strictly ascending, so a repeated key is counted once.
 */
#include "storage/rows/distinct.h"

#include <string.h>

void distinct_add(struct distinct *distinct, uint64_t hash) {
    uint32_t count = distinct->count;
    CHECK(count <= DISTINCT_KEPT);
    if (count == DISTINCT_KEPT && hash >= distinct->smallest[count - 1]) return;
    uint32_t at = count;
    while (at > 0 && distinct->smallest[at - 1] > hash) at--;
    if (at > 0 && distinct->smallest[at - 1] == hash) return; /* a repeated key (ROWS-DISTINCT-1) */
    if (count < DISTINCT_KEPT) count = ++distinct->count;
    memmove(&distinct->smallest[at + 1], &distinct->smallest[at],
            (count - 1 - at) * sizeof(distinct->smallest[0]));
    distinct->smallest[at] = hash;
    CHECK(at == 0 || distinct->smallest[at - 1] < hash);
}

uint64_t distinct_estimate(const struct distinct *distinct) {
    CHECK(distinct->count <= DISTINCT_KEPT);
    if (distinct->count < DISTINCT_KEPT) return distinct->count;
    uint64_t last = distinct->smallest[DISTINCT_KEPT - 1];
    CHECK(last >= DISTINCT_KEPT - 1);
    return (uint64_t)(((unsigned __int128)(DISTINCT_KEPT - 1) << 64) / last);
}
