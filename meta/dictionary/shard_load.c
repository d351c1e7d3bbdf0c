/* shard_load.c: gives new shards the definitions of all tables, while schema changes go on (E3).
 *
 *     idle --> sending --> syncing --> loaded --> idle
 *
 * The controller serves all shards that lack the definitions together. It passes over the
 * dictionary, and sends SCHEMA_CREATE with the published definition of each table. A shard that
 * already has the table keeps it. Nothing of this is stored, so a new controller starts again.
 *
 *   (SHARD-LOAD-1) From the start of the first pass, every schema change needs the consent of these
 *       shards too. Definitions are read only while no write of the dictionary is in flight. So no
 *       step that changes a table in the shards is published without a shard that has the table.
 *   (SHARD-LOAD-2) A step for a table that such a shard still lacks waits, and that table is sent
 *       next. The shard thus takes the step from the same definition as all others.
 *   (SHARD-LOAD-3) EXCHANGE PARTITION can move a physical table from an entry that a pass has not
 *       reached to one that it has. Passes over the changed entries follow until there are none.
 *   (SHARD-LOAD-4) A shard stops loading only when it has a synced log, even if there are no
 *       tables. Until then, a replica that restarts with an empty log may become its primary.
 */
#include "base/grow.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "meta/state/physical_table.h"
#include "row/table/dictionary_table.h"

#define REFUSED_US 1000000

enum { IDLE, SENDING, SYNCING, LOADED };
static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(SENDING)},
    [SENDING] = {"sending", TO(SYNCING) | TO(IDLE)},
    [SYNCING] = {"syncing", TO(LOADED) | TO(IDLE)},
    [LOADED] = {"loaded", TO(IDLE)},
};

void shard_load_open(struct controller *controller) {
    struct shard_load *load = &controller->ddl_state->load;
    machine_open(&load->machine, states, IDLE);
    run_open(&load->run, controller->options.source);
    arena_open(&load->pass_arena, controller->options.source, 0);
}

void shard_load_close(struct controller *controller) {
    run_close(&controller->ddl_state->load.run);
    arena_close(&controller->ddl_state->load.pass_arena);
}

void shard_load_reset(struct controller *controller) {
    struct shard_load *load = &controller->ddl_state->load;
    if (load->machine.state != IDLE) machine_move(&load->machine, IDLE);
    load->run.is_active = false;
    load->pass_id_count = load->pass_version = 0;
    load->again_us = load->revision = 0;
    load->refusal = STATUS_OK;
}

/* Returns the lowest id of a new shard that still awaits the table definitions, or 0. */
static uint16_t loading_first(const struct placement *placement) {
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (placement->shards[i].is_loading) return placement->shards[i].shard;
    return 0;
}

/* Lists the tables that have changed since the last scan of the dictionary (SHARD-LOAD-3). */
static void pass_begin(struct shard_load *load, const struct meta_dictionary *dictionary) {
    arena_reset(&load->pass_arena);
    load->pass_ids = arena_array(&load->pass_arena, uint32_t, dictionary->tables.count);
    uint64_t cursor = 0;
    for (const struct meta_table *table;
         (table = map_next(&dictionary->tables, &cursor, NULL)) != NULL;)
        if (table->version > load->pass_version) load->pass_ids[load->pass_id_count++] = table->id;
    load->pass_version = dictionary->version;
}

static void table_enter(struct controller *controller, uint32_t id) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    struct shard_load *load = &controller->ddl_state->load;
    struct arena *arena = &load->run.run_arena;
    const struct meta_table *table = map_find(&dictionary->tables, id);
    if (table == NULL) return;
    struct table_definition definition =
        physical_for_shards(meta_table_definition(table, arena), arena);
    if (job_scope_of(&definition) == RUN_TO_SYSTEM &&
        !placement_replaces_system_shard(&controller->state.placement))
        return;
    definition.shadow = NULL; /* Shards need no link to the new table of an online rebuild. */
    physical_enter(controller, &load->run,
                   &(struct physical_change){.definition = &definition, .make = SCHEMA_CREATE});
    load->run_ids = array_grow(arena, load->run_ids, load->run_id_count, &load->run_id_capacity,
                               sizeof *load->run_ids);
    load->run_ids[load->run_id_count++] = id;
}

/* Starts sending the next table to the new shards, after any that schema changes wait for. */
static void run_next(struct controller *controller) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    struct shard_load *load = &controller->ddl_state->load;
    run_begin(controller, &load->run, RUN_TO_LOADING);
    load->run_id_count = load->run_id_capacity = 0;
    load->run_version = dictionary->version;
    if (load->machine.state == SENDING && load->pass_id_count == 0 && !PLANTED(SKIP_LOADING)) {
        release_up_to(controller, dictionary->version); /* RELEASE-2 */
        pass_begin(load, dictionary);
    }
    if (load->pass_id_count == 0) {
        if (load->machine.state == SENDING) machine_move(&load->machine, SYNCING);
        run_add(&load->run,
                &(struct schema_item){.change = SCHEMA_SYNC, .table_id = DICTIONARY_TABLE_ID});
        return;
    }
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        struct running_job *running = &controller->ddl_state->jobs[slot];
        if (!running->run.is_active || !running->run.has_met_missing) continue;
        running->run.has_met_missing = false;
        for (uint32_t i = 0; i < running->drained_count; i++)
            table_enter(controller, running->drained_ids[i]);
    }
    table_enter(controller, load->pass_ids[load->pass_id_count - 1]);
}

/* Returns whether a table being sent has changed. Resending it could revive a dropped table. */
static bool run_is_outdated(const struct shard_load *load,
                            const struct meta_dictionary *dictionary) {
    for (uint32_t i = 0; i < load->run_id_count; i++) {
        const struct meta_table *table = map_find(&dictionary->tables, load->run_ids[i]);
        if (table == NULL || table->version > load->run_version) return true;
    }
    return false;
}

/* Ends the current batch of definitions if it is acknowledged, refused or outdated. */
static void run_review(struct controller *controller) {
    struct shard_load *load = &controller->ddl_state->load;
    if (run_is_done(&load->run)) {
        load->refusal = STATUS_OK;
        if (load->machine.state == SENDING) {
            load->pass_id_count--;
        } else if (!release_is_due(controller)) {
            machine_move(&load->machine, LOADED);
            controller->is_placement_due = true;
        }
    } else if (load->run.failed != STATUS_OK) {
        load->refusal = load->run.failed;
        load->again_us = controller->now_us + REFUSED_US;
    } else if (!run_is_outdated(load, &controller->state.dictionary)) {
        return;
    }
    load->run.is_active = false;
}

void shard_load_work(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct shard_load *load = &controller->ddl_state->load;
    if (load->machine.state == IDLE && load->revision == placement->revision) return;
    uint16_t first = loading_first(placement);
    if (first == 0 || first > load->last_shard) shard_load_reset(controller);
    load->revision = placement->revision;
    if (first == 0) return;
    if (load->machine.state == IDLE) {
        machine_move(&load->machine, SENDING);
        load->last_shard = placement->shard_id_max;
    }
    if (load->run.is_active) run_review(controller);
    if (load->machine.state == LOADED || controller->now_us < load->again_us) return;
    if (!load->run.is_active) run_next(controller);
    run_work(controller, &load->run);
}

uint64_t shard_load_deadline(const struct controller *controller) {
    const struct shard_load *load = &controller->ddl_state->load;
    if (load->machine.state == IDLE || load->machine.state == LOADED) return UINT64_MAX;
    if (!load->run.is_active) return load->again_us;
    bool has_ended = run_is_done(&load->run) || load->run.failed != STATUS_OK;
    return has_ended ? 0 : run_deadline(&load->run);
}

void shard_load_decide(const struct controller *controller, struct decision *decision) {
    const struct shard_load *load = &controller->ddl_state->load;
    for (uint32_t i = 0; i < decision->proposed.shard_count && load->machine.state == LOADED; i++) {
        struct configuration_shard *shard = &decision->proposed.shards[i];
        if (!shard->is_loading || shard->shard > load->last_shard) continue;
        shard->is_loading = 0;
        decision_put_shard(decision, shard);
    }
}
