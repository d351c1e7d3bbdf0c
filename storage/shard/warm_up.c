/* warm_up.c: the warm-up, which loads cold rows into free memory in the background.
 *
 *     DICTIONARY -> PINNED -> SMALL -> LARGE -> LOW -> DONE     each stage passes over the tables
 *                     ^-- memory is free again, or a table was pinned --'
 *
 *   (WARM-UP-1) A restored replica needs only the dictionary before it replays and serves.
 *   (WARM-UP-2) Only pinned tables displace other rows. The later stages end before eviction
 *       would begin, because a row that a client has used is the better guess.
 *   (WARM-UP-3) A restored replica declines a planned hand-over during its first warm-up, but
 *       for at most COLD_US_MAX.
 *   (WARM-UP-4) No further warm-up begins during a bulk load. It would take most of the processor
 *       from the count of keys for which the load's client waits.
 */
#include "storage/lsm/cursor.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"
#include "storage/system/stored_dictionary.h"

#define TABLE_WORK_ROWS 32u /* the cost of opening a table */
#define SMALL_ROWS_MAX  100000
#define COLD_US_MAX     30000000u /* less than the commands of `tessera` wait for progress */
#define RETRY_US        20000u

enum load_stage { LOAD_DICTIONARY, LOAD_PINNED, LOAD_SMALL, LOAD_LARGE, LOAD_LOW, LOAD_DONE };

struct shard_loader {
    enum load_stage stage;
    uint64_t table_id; /* The stage has passed all tables with lower ids. */
    struct fragment_warm_up pass;
    uint64_t ticket; /* The blocks for which the loader waits, or 0. */
    uint64_t resume_us, cold_until_us;
    /* The fragments' counters when the warm-up began, or UINT64_MAX if it has left rows out. */
    uint64_t eviction_count, cold_pin_count;
};

void shard_warm_up_open(struct shard *shard) {
    shard->loader = arena_new(&shard->rows_arena, struct shard_loader);
    shard->loader->stage = LOAD_DONE;
    shard->loader->pass.resume = buffer_of(&shard->rows_arena);
}

static void table_enter(struct shard_loader *loader, uint64_t table_id) {
    loader->table_id = table_id;
    loader->pass.resume.size = 0;
}

static void stage_enter(struct shard_loader *loader, enum load_stage stage) {
    loader->stage = stage;
    if (stage == LOAD_DONE) loader->cold_until_us = 0;
    table_enter(loader, 0);
}

void shard_load_begin(struct shard *shard) {
    stage_enter(shard->loader, LOAD_DICTIONARY);
    shard->loader->cold_until_us = shard->store->now_us + COLD_US_MAX;
}

static enum load_stage stage_of(const struct fragment *fragment) {
    if (!fragment_has_cold_rows(fragment)) return LOAD_DONE;
    switch (fragment_priority(fragment)) {
    case CACHE_DICTIONARY: return LOAD_DICTIONARY;
    case CACHE_PINNED: return LOAD_PINNED;
    case CACHE_NORMAL:
        return fragment_row_count(fragment) <= SMALL_ROWS_MAX ? LOAD_SMALL : LOAD_LARGE;
    case CACHE_LOW: return LOAD_LOW;
    }
    UNREACHABLE();
}

/* Returns END after the stage's last table, OK when the budget is spent, or as fragment_load. */
static enum status stage_continue(struct shard *shard, uint32_t budget) {
    struct shard_loader *loader = shard->loader;
    const enum memory_need need = loader->stage == LOAD_DICTIONARY ? MEMORY_APPLY : MEMORY_GROW;
    if (loader->ticket != 0 && !lsm_ticket_is_served(shard->store->lsm, loader->ticket))
        return fragments_await_tree(shard->fragments);
    loader->ticket = 0;
    for (; budget > 0; budget -= MIN(budget, 1u)) {
        if (loader->table_id > UINT32_MAX) return STATUS_END;
        const struct shard_table *table = schema_next(&shard->schema, (uint32_t)loader->table_id);
        if (table == NULL) return STATUS_END;
        if (table->table_id != loader->table_id) table_enter(loader, table->table_id);
        /* A table may have shrunk since its stage, so LOAD_LARGE takes the small ones too. */
        const enum load_stage stage = stage_of(table->fragment);
        if (stage == loader->stage || (stage == LOAD_SMALL && loader->stage == LOAD_LARGE)) {
            table = schema_find(&shard->schema, table->table_id);
            const enum status status = fragment_warm(table->fragment, &loader->pass, need, &budget);
            if (status == STATUS_NOT_CACHED) {
                loader->ticket = lsm_ticket(shard->store->lsm);
                return fragments_await_tree(shard->fragments);
            }
            if (status != STATUS_END) return status;
            budget -= MIN(budget, TABLE_WORK_ROWS);
        }
        table_enter(loader, loader->table_id + 1);
    }
    return STATUS_OK;
}

enum status shard_load_rows(struct shard *shard) {
    if (!shard->is_loading) return STATUS_OK;
    if (shard->loader->stage != LOAD_DICTIONARY) return STATUS_CORRUPT; /* SHARD_END is missing. */
    const enum status status = stage_continue(shard, shard->store->step_rows);
    if (status == STATUS_DAMAGED && shard->store->may_lack_dictionary) {
        table_enter(shard->loader, shard->loader->table_id + 1);
        return STATUS_END;
    }
    if (status != STATUS_END) return status == STATUS_OK ? STATUS_END : status;
    stage_enter(shard->loader, LOAD_PINNED);
    shard->is_loading = false;
    return STATUS_OK;
}

/* ---- the background ---- */

bool shard_warm_up_is_running(const struct shard *shard) {
    return shard->loader->stage != LOAD_DONE && !shard->is_loading &&
           backup_replica_follows_log(shard);
}

bool shard_warm_up_is_cold(const struct shard *shard) {
    return shard->store->now_us < shard->loader->cold_until_us;
}

/* Skips the stages for which there is no memory (WARM-UP-2). */
static void stages_skip(struct shard *shard) {
    struct shard_loader *loader = shard->loader;
    struct store_common *store = shard->store;
    if (loader->stage == LOAD_DICTIONARY) return;
    if (loader->stage == LOAD_PINNED) {
        if (!memory_pins_exceed(&store->memory, MEMORY_PINS_FULL)) return;
        loader->cold_pin_count = UINT64_MAX;
        stage_enter(loader, LOAD_SMALL);
    }
    if (memory_has_level(&store->memory, MEMORY_LEVEL_WARM) &&
        store->options.eviction_mode != EVICT_ALWAYS)
        return;
    store->has_filled_memory = true;
    loader->eviction_count = UINT64_MAX;
    loader->ticket = 0;
    stage_enter(loader, LOAD_DONE);
}

void shard_warm_up_work(struct shard *shard) {
    struct shard_loader *loader = shard->loader;
    struct store_common *store = shard->store;
    if (!shard_warm_up_is_running(shard)) return;
    if (loader->ticket == 0 && store->now_us < loader->resume_us) return;
    stages_skip(shard);
    if (loader->stage == LOAD_DONE) return;
    loader->resume_us = store->now_us + RETRY_US;
    /* The warm-up must not refill the room that eviction is making for a large row. */
    const bool lacks_memory =
        memory_is_short(&store->memory) || store->now_us < store->memory_wanted_until_us;
    if (loader->ticket == 0 && (lacks_memory || !lsm_may_prefetch(store->lsm))) return;
    const uint32_t rows = job_budget(shard, JOB_WARM_UP, store->even_rows / 2 + 1);
    const enum status status = rows == 0 ? STATUS_NOT_CACHED : stage_continue(shard, rows);
    if (status != STATUS_FULL) loader->resume_us = store->now_us;
    if (status == STATUS_FULL || status == STATUS_NOT_CACHED) return;
    if (status == STATUS_END)
        stage_enter(loader, loader->stage + 1);
    else if (status != STATUS_OK)
        table_enter(loader, loader->table_id + 1); /* A damaged table stays cold. */
    job_continue(shard, JOB_WARM_UP);
    store_want_turn_end(store); /* It unloads the definitions of the finished tables. */
}

uint64_t shard_warm_up_deadline(const struct shard *shard) {
    if (!shard_warm_up_is_running(shard) || shard->loader->ticket != 0) return UINT64_MAX;
    if (shard->jobs[JOB_WARM_UP].queue != NULL) return UINT64_MAX;
    return MAX(shard->loader->resume_us, shard->store->now_us);
}

void shard_warm_up_want(struct shard *shard) { shard->loader->eviction_count = UINT64_MAX; }

void shard_warm_up_on_beat(struct shard *shard) {
    struct shard_loader *loader = shard->loader;
    const struct memory *memory = &shard->store->memory;
    if (shard->is_loading) return;
    /* The shard's wake-up may have come while the warm-up was suspended. */
    if (loader->ticket != 0) shard_warm_up_work(shard);
    if (loader->stage != LOAD_DICTIONARY && shard_dictionary_is_cold(shard))
        stage_enter(loader, LOAD_DICTIONARY);
    if (loader->stage != LOAD_DONE || shard->store->now_us < shard->store->bulk_until_us) return;
    const uint64_t eviction_count = fragments_cache_totals(shard->fragments).eviction_count;
    const uint64_t cold_pin_count = fragments_cold_pin_count(shard->fragments);
    const enum memory_pin_level pins =
        loader->cold_pin_count == UINT64_MAX ? MEMORY_PINS_HIGH : MEMORY_PINS_FULL;
    if ((cold_pin_count == loader->cold_pin_count || memory_pins_exceed(memory, pins)) &&
        (eviction_count == loader->eviction_count ||
         !memory_has_level(memory, MEMORY_LEVEL_AMPLE) ||
         shard->store->options.eviction_mode == EVICT_ALWAYS))
        return;
    loader->eviction_count = eviction_count;
    loader->cold_pin_count = cold_pin_count;
    stage_enter(loader, LOAD_PINNED);
}
