/* chain.c: keeps the log records of multi-record transactions until their outcome is applied. */
#include "storage/txn/chain.h"

struct chains *chains_open(struct shard *shard) {
    struct chains *chains = arena_new(&shard->store->store_arena, struct chains);
    chains->source = shard->store->options.source;
    list_open(&chains->all);
    return chains;
}

void chain_free(struct chain *chain) {
    if (chain == NULL) return;
    list_remove(&chain->link);
    struct arena arena = chain->chain_arena;
    arena_close(&arena);
}

void chains_forget(struct chains *chains) {
    LIST_EACH(link, &chains->all) chain_free(CONTAINER_OF(link, struct chain, link));
}

void chains_close(struct chains *chains) { chains_forget(chains); }

void chains_begin_term(struct chains *chains) {
    LIST_EACH(link, &chains->all) {
        struct chain *chain = CONTAINER_OF(link, struct chain, link);
        if (!chain->is_claimed) chain_free(chain);
    }
}

struct chain *chain_find(const struct chains *chains, uint64_t first) {
    LIST_EACH(link, &chains->all) {
        struct chain *chain = CONTAINER_OF(link, struct chain, link);
        if (chain->first == first) return chain;
    }
    return NULL;
}

struct chain *chain_of(const struct chains *chains, uint64_t position) {
    LIST_EACH(link, &chains->all) {
        struct chain *chain = CONTAINER_OF(link, struct chain, link);
        /* A transaction that is logged in several parts has its COMMIT or PREPARE record directly
         * after the last part (CHAIN-1). */
        if (chain->is_closed && chain->last + 1 == position) return chain;
    }
    return NULL;
}

struct chain *chain_claim(const struct chains *chains, uint64_t position) {
    struct chain *chain = chain_of(chains, position);
    if (chain != NULL) chain->is_claimed = true;
    return chain;
}

static struct chain *chain_begin(struct chains *chains, uint64_t first) {
    struct arena arena;
    arena_open(&arena, chains->source, 0);
    struct chain *chain = arena_new(&arena, struct chain);
    chain->first = first;
    chain->chain_arena = arena;
    list_push_last(&chains->all, &chain->link);
    return chain;
}

static void chain_add(struct chain *chain, struct slice part) {
    if (chain->part_count == chain->part_capacity) {
        uint32_t capacity = MAX(2 * chain->part_capacity, 16u);
        struct slice *parts = arena_array(&chain->chain_arena, struct slice, capacity);
        if (chain->part_count > 0) memcpy(parts, chain->parts, chain->part_count * sizeof *parts);
        chain->parts = parts;
        chain->part_capacity = capacity;
    }
    chain->parts[chain->part_count++] = arena_copy(&chain->chain_arena, part);
}

void chain_apply_part(struct shard *shard, const struct record *record, struct slice bytes) {
    CHECK(record->kind == RECORD_PART);
    const struct record_part *part = &record->part;
    struct chain *chain = chain_find(shard->chains, part->first_position);
    if (part->state == PART_VOID) {
        chain_free(chain);
        return;
    }
    if (part->first_position == 0) chain = chain_begin(shard->chains, record->position);
    /* The transaction's first part is unknown, which means that a loaded checkpoint or copy already
     * contains its changes (CHAIN-3). */
    if (chain == NULL) return;
    chain_add(chain, bytes);
    chain->last = record->position;
    chain->is_closed = part->state == PART_LAST;
}

struct slice chain_part_ops(const struct chain *chain, uint32_t part) {
    CHECK(part < chain->part_count);
    struct record record;
    enum status status = record_decode(chain->parts[part], &record);
    /* the record was already decoded once */
    CHECK(status == STATUS_OK && record.kind == RECORD_PART);
    return record.part.ops;
}

enum status chain_apply(struct shard *shard, struct chain *chain, uint64_t timestamp,
                        uint64_t position) {
    if (chain == NULL || chain->applied_count == chain->part_count) return STATUS_OK;
    enum status status =
        shard_apply_ops(shard, chain_part_ops(chain, chain->applied_count), timestamp, position);
    if (status != STATUS_OK) return status;
    chain->applied_count++;
    return STATUS_END;
}
