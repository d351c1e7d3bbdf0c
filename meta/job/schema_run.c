/* schema_run.c: sends a list of schema changes (a run) to a set of shards, with retries.
 *
 * Each shard gets the items in order, and gets the next one when its primary has acknowledged the
 * previous one. SCHEMA messages are idempotent, because a shard answers OK to a change that it
 * already has. So the controller resends an item after a failover, after a reconnect, and after
 * AGAIN_US without a reply. A restarted controller begins again with the first item.
 *
 * Shards come and go while a run lasts. A new one starts with the first item, even if all others
 * have finished, and the run no longer waits for one that was removed.
 */
#include "base/grow.h"
#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "meta/job/sql_daemon.h"
#include "meta/state/physical_table.h"

#define BUSY_US  5000
#define AGAIN_US 3000000
/* Another definition is sent only while fewer bytes than this are unanswered, by all jobs together.
 * Without the limit, a large definition for many shards would overflow the connection to their
 * storage daemon. */
#define UNANSWERED_BYTES_MAX (16 * MIB)

void run_open(struct schema_run *run, struct chunk_source *source) {
    *run = (struct schema_run){0};
    arena_open(&run->run_arena, source, 0);
}

void run_close(struct schema_run *run) { arena_close(&run->run_arena); }

static bool run_covers(const struct controller *controller, const struct schema_run *run,
                       const struct configuration_shard *shard) {
    bool is_served = shard->is_loading && shard->shard <= controller->ddl_state->load.last_shard;
    switch (run->scope) {
    /* A new shard takes part in schema changes once it has begun to receive the definitions. */
    case RUN_TO_ALL: return !shard->is_loading || is_served;
    case RUN_TO_SYSTEM: return shard->shard == SHARD_SYSTEM;
    case RUN_TO_LOADING: return is_served;
    }
    UNREACHABLE();
}

/* Returns whether run->shards lists exactly the shards that must get the messages. Counts those. */
static bool run_has_scope(const struct controller *controller, const struct schema_run *run,
                          uint32_t *count_out) {
    const struct placement *placement = &controller->state.placement;
    bool is_same = true;
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        if (!run_covers(controller, run, &placement->shards[i])) continue;
        is_same &=
            count < run->shard_count && run->shards[count].shard == placement->shards[i].shard;
        count++;
    }
    *count_out = count;
    return is_same && count == run->shard_count;
}

/* Brings the list of shards up to date, and keeps their progress. Returns whether it has changed.
 */
static bool run_follow_shards(const struct controller *controller, struct schema_run *run) {
    const struct placement *placement = &controller->state.placement;
    uint32_t count, at = 0;
    run->revision = placement->revision;
    run->last_shard = controller->ddl_state->load.last_shard;
    if (run_has_scope(controller, run, &count)) return false;
    struct run_shard *shards = arena_array(&run->run_arena, struct run_shard, count);
    count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        uint16_t shard = placement->shards[i].shard;
        if (!run_covers(controller, run, &placement->shards[i])) continue;
        while (at < run->shard_count && run->shards[at].shard < shard) at++;
        bool is_known = at < run->shard_count && run->shards[at].shard == shard;
        shards[count++] = is_known ? run->shards[at] : (struct run_shard){.shard = shard};
    }
    run->shards = shards;
    run->shard_count = count;
    return true;
}

void run_begin(struct controller *controller, struct schema_run *run, enum run_scope scope) {
    arena_reset(&run->run_arena);
    run->item_count = run->item_capacity = run->shard_count = 0;
    run->failed = STATUS_OK;
    run->scope = scope;
    run->is_active = true;
    run->has_met_busy = run->has_met_missing = false;
    (void)run_follow_shards(controller, run);
}

void run_add(struct schema_run *run, const struct schema_item *item) {
    run->items = array_grow(&run->run_arena, run->items, run->item_count, &run->item_capacity,
                            sizeof *run->items);
    run->items[run->item_count++] = *item;
}

bool run_is_done(const struct schema_run *run) {
    if (!run->is_active || run->failed != STATUS_OK) return false;
    for (uint32_t i = 0; i < run->shard_count; i++)
        if (run->shards[i].item < run->item_count) return false;
    return true;
}

static void run_send(struct controller *controller, struct schema_run *run,
                     struct run_shard *shard) {
    const struct configuration_shard *configured =
        placement_shard(&controller->state.placement, shard->shard);
    shard->again_us = controller->now_us + BUSY_US;
    if (configured == NULL || configured->primary == 0) return;
    const struct schema_item *item = &run->items[shard->item];
    struct message *message = controller_message_to_shard(controller, MESSAGE_SCHEMA, configured);
    shard->request_id = ++controller->ddl_state->request_sequence;
    shard->again_us = controller->now_us + AGAIN_US;
    shard->term = configured->term;
    shard->was_loading = configured->is_loading;
    message->header.request_id = shard->request_id;
    message->header.schema_version = item->version;
    message->put_schema = (struct put_schema){
        .schema_change = item->change,
        .table_id = item->table_id,
        .version = item->version,
        .index_id = item->index_id,
        .definition = arena_copy(controller->out->arena, item->definition),
        .revision = item->revision,
    };
}

static bool is_due(const struct controller *controller, const struct run_shard *shard) {
    const struct configuration_shard *configured =
        placement_shard(&controller->state.placement, shard->shard);
    bool is_new_term = configured != NULL && configured->term != shard->term;
    return shard->again_us <= controller->now_us || is_new_term;
}

static size_t unanswered_bytes(const struct schema_run *run, const struct run_shard *shard) {
    return shard->request_id == 0 ? 0 : run->items[shard->item].definition.size;
}

static size_t unanswered_bytes_of_all(const struct ddl_state *ddl_state) {
    size_t bytes = 0;
    for (uint32_t slot = 0; slot <= META_JOBS_MAX; slot++) {
        const struct schema_run *run =
            slot < META_JOBS_MAX ? &ddl_state->jobs[slot].run : &ddl_state->load.run;
        if (!run->is_active || run->failed != STATUS_OK) continue;
        for (uint32_t i = 0; i < run->shard_count; i++)
            bytes += unanswered_bytes(run, &run->shards[i]);
    }
    return bytes;
}

void run_work(struct controller *controller, struct schema_run *run) {
    if (!run->is_active || run->failed != STATUS_OK) return;
    bool is_current = run->revision == controller->state.placement.revision &&
                      run->last_shard == controller->ddl_state->load.last_shard;
    if (!is_current && run_follow_shards(controller, run)) controller->is_decision_wanted = true;
    size_t bytes = SIZE_MAX; /* The unacknowledged bytes of all jobs, computed on first use. */
    for (uint32_t i = 0; i < run->shard_count; i++) {
        struct run_shard *shard = &run->shards[i];
        if (shard->item == run->item_count || !is_due(controller, shard)) continue;
        if (bytes == SIZE_MAX) bytes = unanswered_bytes_of_all(controller->ddl_state);
        if (shard->request_id == 0 && bytes >= UNANSWERED_BYTES_MAX) {
            shard->again_us = controller->now_us + BUSY_US;
            continue;
        }
        bytes -= unanswered_bytes(run, shard);
        run_send(controller, run, shard);
        bytes += unanswered_bytes(run, shard);
    }
}

void run_on_open(struct controller *controller, struct schema_run *run, uint16_t node) {
    if (!run->is_active || run->failed != STATUS_OK) return;
    for (uint32_t i = 0; i < run->shard_count; i++) {
        const struct configuration_shard *configured =
            placement_shard(&controller->state.placement, run->shards[i].shard);
        if (configured != NULL && configured->primary == node)
            run->shards[i].again_us = controller->now_us;
    }
}

uint64_t run_deadline(const struct schema_run *run) {
    uint64_t at_us = UINT64_MAX;
    if (!run->is_active || run->failed != STATUS_OK) return at_us;
    for (uint32_t i = 0; i < run->shard_count; i++)
        if (run->shards[i].item < run->item_count) at_us = MIN(at_us, run->shards[i].again_us);
    return at_us;
}

static bool status_is_final(enum status status) {
    return status == STATUS_DUPLICATE || status == STATUS_NOT_FOUND || status == STATUS_INVALID ||
           status == STATUS_CORRUPT || status == STATUS_FULL || status == STATUS_TOO_LARGE ||
           status == STATUS_UNSUPPORTED || status == STATUS_DAMAGED || status == STATUS_TRUNCATED ||
           status == STATUS_DISK_FULL;
}

bool run_on_done(struct controller *controller, struct schema_run *run,
                 const struct message *message) {
    uint64_t request_id = message->header.request_id;
    if (!run->is_active || request_id == 0) return false;
    for (uint32_t i = 0; i < run->shard_count; i++) {
        struct run_shard *shard = &run->shards[i];
        if (shard->request_id != request_id) continue;
        enum status status = (enum status)message->done.status;
        run->has_met_busy |= status == STATUS_BUSY;
        shard->request_id = 0;
        shard->again_us = controller->now_us;
        /* A new shard may not have received the table yet, so this error is retried. */
        bool is_missing = status == STATUS_NOT_FOUND && shard->was_loading;
        bool is_loaded = status == STATUS_DUPLICATE && run->scope == RUN_TO_LOADING;
        run->has_met_missing |= is_missing;
        if (status == STATUS_OK || status == STATUS_END || is_loaded)
            shard->item++;
        else if (status_is_final(status) && !is_missing)
            run->failed = status;
        else
            shard->again_us = controller->now_us + BUSY_US;
        controller->is_decision_wanted = true;
        return true;
    }
    return false;
}

/* ---- the messages for a table definition ---- */

static void enter_one(struct schema_run *run, const struct table_definition *definition,
                      const struct physical_table *physical, uint8_t change) {
    struct arena *arena = &run->run_arena;
    const struct schema_item item = {
        .change = change,
        .table_id = (uint32_t)physical->id,
        .version = (uint32_t)definition->schema_version,
        .definition = definition_bytes_of(table_of_physical(definition, physical, arena), arena)};
    run_add(run, &item);
}

static bool keeps_dropped_columns(struct controller *controller,
                                  const struct table_definition *definition) {
    struct physical_table physical = {0};
    while (definition->slots != NULL && table_next_physical(definition, &physical)) {
        const struct meta_drop *drop = physical_reclaim_find(&controller->state, physical.id);
        if (drop != NULL &&
            (!drop_is_released(&controller->state, drop) || sql_daemons_keep(controller, drop)))
            return true;
    }
    return false;
}

/* Returns whether a unique index's internal table needs a new definition, because one of its
 * columns accepts more values than before, or because an inherited option changes. */
static bool index_table_changes(const struct physical_change *change, uint32_t index,
                                struct arena *arena) {
    if (table_option_difference(change->definition, change->before, TRAIT_PHYSICAL) != NULL)
        return true;
    const uint16_t *columns;
    const struct table_definition *after =
        table_of_index(change->definition, index, arena, &columns);
    for (uint32_t i = 0; i < after->column_count; i++) {
        int32_t old = table_same_column(change->definition, columns[i], change->before);
        const struct column_type *type = &after->columns[i].type;
        if (old < 0 || change->before->columns[old].type.length != type->length ||
            change->before->columns[old].type.member_count != type->member_count)
            return true;
    }
    return false;
}

/* Adds the shards' messages for a changed table definition to `run`. New partitions and index
 * tables come first, so that a shard that runs out of memory has altered nothing
 * (PHYSICAL-TABLE-2). */
void physical_enter(struct controller *controller, struct schema_run *run,
                    const struct physical_change *change) {
    const struct physical_ids before = physical_ids_of(change->before, &run->run_arena);
    struct table_definition altered = physical_for_shards(change->definition, &run->run_arena);
    struct table_slots provisional;
    /* A provisional definition keeps the values of dropped columns, for a rollback or old reads. */
    if (physical_begins_row_version(change->before, &altered) ||
        keeps_dropped_columns(controller, &altered)) {
        provisional = *altered.slots;
        provisional.is_provisional = 1;
        altered.slots = &provisional;
    }
    bool is_altered[TABLE_INDEX_COUNT_MAX] = {change->alter != 0};
    for (uint32_t i = 1; i < altered.index_count && change->before != NULL && is_altered[0]; i++)
        is_altered[i] =
            index_has_table(&altered.indexes[i]) && index_table_changes(change, i, &run->run_arena);
    for (int pass = 0; pass < 2; pass++) {
        struct physical_table physical = {0};
        while (table_next_physical(change->definition, &physical)) {
            bool is_there = physical_ids_have(&before, physical.id);
            if (!is_there && pass == 0) enter_one(run, change->definition, &physical, change->make);
            if (is_there && pass == 1 && is_altered[physical.index])
                enter_one(run, &altered, &physical, change->alter);
        }
    }
}
