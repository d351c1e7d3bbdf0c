/* participant_limit.c: limits the memory that one transaction keeps in a storage daemon (L11).
 *
 * Only keys and locks count, because the values of rows can spill. The limit thus depends neither
 * on the progress of spilling nor on other transactions, and a refusal waits for no eviction.
 * It is checked before each request, so a transaction can exceed it by the work of one request.
 */
#include "storage/rows/fragment_spill.h"
#include "storage/txn/run.h"
#include "wire/txn_limit.h"

enum {
    LIMIT_PERCENT = 80, /* of the row memory that is not pinned */
    LOCK_BYTES = 36,    /* a lock and its share of the hash table */
};

uint64_t participant_kept_bytes(const struct shard *shard, const struct shard_txn *txn) {
    if (txn->slot == WRITER_NONE) return 0;
    return (uint64_t)lock_count_of(shard->locks, txn->slot) * LOCK_BYTES;
}

enum status txn_check_limit(struct run *run) {
    const struct store_common *store = run->shard->store;
    const struct memory *memory = &store->memory;
    if (participant_kept_bytes(run->shard, run->txn) <= memory_large_bytes(memory))
        return STATUS_OK;
    const uint64_t pinned_bytes =
        MIN(memory->pinned_bytes, memory_pin_bytes(memory, MEMORY_PINS_MAX));
    const uint64_t limit_bytes = (memory_limit_bytes(memory) - pinned_bytes) / 100 * LIMIT_PERCENT;
    if (store->txn_kept_bytes(run->shard, run->txn) <= limit_bytes) return STATUS_OK;
    run->limit_detail = TXN_LIMIT_DETAIL | (uint32_t)(limit_bytes / MIB);
    return STATUS_FULL;
}
