/* defragment.c: visits the tables of all shards for the compaction of row memory, and paces that
 * work.
 *
 * The shards share their pages, so only the store can empty one. The allocator decides when a pass
 * is worth its cost (storage/rows/memory_compact.c). A pass pauses for clients like other
 * long work (storage/state/job.h), unless a request waits for it or free pages run low. A backup
 * never waits for memory, so it would otherwise exceed its limit. Passes that gain nothing are
 * followed by a backoff of several times their length.
 */
#include "storage/node/store_private.h"
#include "storage/rows/memory_compact.h"

#define BACKOFF_US_MIN 50000u
#define BACKOFF_FACTOR 8u
#define EXCESS_US      2000000u

static void table_enter(struct defragment *own, uint32_t table_id) {
    own->table_id = table_id;
    own->progress.segment = own->progress.index = 0;
    own->progress.resume.size = 0;
}

/* Visits the next tables of a shard. Returns true after the last one. */
static bool shard_visit(struct defragment *own, struct shard *shard, uint32_t budget) {
    while (budget > 0) {
        struct shard_table *table = schema_next(&shard->schema, own->table_id);
        if (table == NULL) return true;
        if (table->table_id != own->table_id) table_enter(own, table->table_id);
        if (!schema_compact(&shard->schema, table, &own->progress, &budget)) return false;
        if (table->table_id == UINT32_MAX) return true;
        table_enter(own, table->table_id + 1);
    }
    return false;
}

static void pass_continue(struct store *store) {
    struct defragment *own = &store->defragment;
    struct memory *memory = &store->common.memory;
    const bool is_urgent =
        !memory_has_level(memory, MEMORY_LEVEL_FULL) && memory->compaction.goal == COMPACTION_PAGES;
    uint32_t budget = store->common.options.step_rows / (is_urgent ? 1 : 4) + 1;
    if (!is_urgent && !memory->compaction.is_wanted)
        budget = job_budget_of(&store->common, &own->job, budget);
    if (budget == 0) return;
    const uint64_t room_count = memory->compaction.room_count, now_us = store->common.now_us;
    if (memory->compaction.stage != COMPACTION_MOVING) {
        memory_compact_sweep(memory, budget);
    } else if (own->shard_index == store->shard_count) {
        own->shard_index = 0;
        memory_compact_on_visited(memory);
    } else if (shard_visit(own, store->shards[own->shard_index], budget)) {
        lock_table_compact(store->shards[own->shard_index++]->locks);
        table_enter(own, 0);
    }
    /* The end of the turn wakes the requests that wait for memory. */
    if (memory->compaction.room_count != room_count) store->schedule.is_turn_end_due = true;
    if (!memory_is_compacting(memory))
        own->resume_us = now_us + BACKOFF_US_MIN + BACKOFF_FACTOR * (now_us - own->begin_us);
    else
        own->resume_us = now_us;
    if (memory_is_compacting(memory) && store->common.jobs.running == &own->job)
        scheduler_push(&store->common.scheduler, &own->job);
}

void defragment_on_deadline(struct store *store) {
    struct defragment *own = &store->defragment;
    struct memory *memory = &store->common.memory;
    const bool may_resume = store->common.now_us >= own->resume_us;
    if (memory_is_compacting(memory)) {
        if (may_resume || memory->compaction.is_wanted) pass_continue(store);
        return;
    }
    if (may_resume) memory_compact_retry(memory);
    if (!memory_compact_begin(memory)) {
        if (!may_resume || !store->common.options.compacts_always) return;
        memory_compact_exercise(memory);
    }
    own->begin_us = own->resume_us = store->common.now_us;
    pass_continue(store);
}

void defragment_on_beat(struct store *store) {
    struct defragment *own = &store->defragment;
    struct store_common *common = &store->common;
    if (common->options.discard_pages == NULL || memory_is_compacting(&common->memory)) return;
    memory_discard_excess(&common->memory, &own->discard_page, common->options.discard_pages);
    if (common->now_us < MAX(own->resume_us, own->excess_us)) return;
    own->excess_us = common->now_us + EXCESS_US;
    if (memory_compact_excess(&common->memory)) own->begin_us = own->resume_us = common->now_us;
}

bool defragment_make_room(struct store *store) {
    if (!memory_want_room(&store->common.memory)) return false;
    defragment_on_deadline(store);
    return true;
}

bool defragment_insist(struct store *store) {
    struct memory *memory = &store->common.memory;
    if (memory->used_bytes != memory->compaction.begin_used_bytes) memory_compact_retry(memory);
    return defragment_make_room(store);
}

uint64_t defragment_deadline(const struct store *store) {
    const struct memory *memory = &store->common.memory;
    if (memory->compaction.is_wanted) return store->common.now_us;
    if (store->defragment.job.queue != NULL) return UINT64_MAX;
    return memory_is_compacting(memory) ? store->defragment.resume_us : UINT64_MAX;
}
