/* describe.c: the state of a store and of its shards, as `tessera status --json` shows it. */
#include "storage/node/store_private.h"

#include "row/json/json_build.h"
#include "row/table/dictionary_table.h"
#include "storage/feed/feed.h"
#include "storage/log/recovery.h"
#include "storage/log/space.h"
#include "storage/move/move.h"
#include "storage/move/retirement.h"
#include "storage/node/past.h"
#include "storage/replica/copy_fetch.h"
#include "storage/replica/leader_lease.h"
#include "storage/report/compare.h"
#include "storage/report/table_sizes.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "storage/shard/hand_over.h"
#include "storage/state/gathering.h"
#include "storage/txn/follower_read.h"
#include "storage/txn/orphan_resolver.h"
#include "storage/txn/participant.h"

static bool is_index_table(struct slice definition) {
    struct table_head head;
    return table_read_head(definition, &head) == STATUS_OK &&
           fragment_is_index_table(head.options, head.name);
}

/* Adds the number of rows in the shard's tables, without the dictionary, the index tables and the
 * dropped ones, and an estimate of those in memory. It reads two counters for each table. */
static void describe_rows(const struct shard *shard, struct json_builder *json) {
    uint64_t count = 0, resident_count = 0, cursor = 0;
    const struct shard_table *table;
    while ((table = map_next(&shard->schema.tables, &cursor, NULL)) != NULL) {
        if (table->is_dropped || table_id_is_dictionary(table->table_id)) continue;
        if (is_index_table(schema_definition_of(&shard->schema, table))) continue;
        if (fragment_is_retired(table->fragment)) continue;
        const uint64_t row_count = fragment_expected_row_count(table->fragment);
        count += row_count;
        resident_count += MIN(row_count, fragment_resident_count(table->fragment));
    }
    json_add_number(json, "rows", count);
    json_add_number(json, "resident_rows", resident_count);
}

static void shard_describe(struct shard *shard, struct json_builder *shards) {
    const struct shard_log *log = &shard->log;
    struct json_builder json = json_build_object(shards->arena);
    struct json_builder in_sync = json_build_array(shards->arena);
    for (uint32_t i = 0; i < shard->configured.replica_count; i++)
        json_add_number(&in_sync, NULL, shard->configured.replicas[i].node);
    json_add_number(&json, "id", shard->id);
    json_add_text(&json, "role", machine_state_name(&shard->role));
    json_add_number(&json, "term", shard->term);
    json_add_number(&json, "version", shard->version);
    json_add_number(&json, "primary", shard->configured.primary);
    describe_rows(shard, &json);
    json_add_number(&json, "appended", log->appended);
    json_add_number(&json, "persisted", log->kept);
    json_add_number(&json, "synced", log->synced);
    json_add_number(&json, "confirmed", log->confirmed);
    json_add_number(&json, "applied", log->applied);
    json_add_number(&json, "max_read_timestamp", shard->times.max_read_timestamp);
    json_add_number(&json, "max_commit_timestamp", shard->times.max_commit_timestamp);
    json_add_number(&json, "gc_horizon", shard->horizon.complete_below);
    json_add_number(&json, "gc_snapshots", shard->horizon.snapshot_count);
    json_add_bool(&json, "has_work", shard_has_work(shard));
    json_add_number(&json, "transactions", shard->participants->pool.count);
    json_add_number(&json, "commits", shard->participants->commit_count);
    json_add_number(&json, "aborts", shard->participants->abort_count);
    json_add_number(&json, "waits", shard->participants->wait_count);
    json_add_number(&json, "locks", lock_count(shard->locks));
    json_add_number(&json, "outcomes", outcome_count(&shard->outcomes));
    json_add_number(&json, "garbage_bytes", fragments_garbage_bytes(shard->fragments));
    json_add_bool(&json, "takes_leases", leader_lease_is_enabled(shard));
    json_add_number(&json, "backup_reads", follower_read_count(shard));
    orphan_resolver_describe(shard, &json);
    copy_fetch_describe(shard, &json);
    compare_describe(shard, &json);
    retirement_describe(shard, &json);
    hand_over_describe(shard, &json);
    move_describe(shard, &json);
    feed_describe(shard, &json);
    table_sizes_describe(shard, &json);
    json_add(&json, "in_sync", &in_sync.value);
    json_add(shards, NULL, &json.value);
}

static bool store_is_spare(const struct store *store) {
    const struct cluster_configuration *configuration = store->common.configuration;
    return configuration != NULL &&
           configuration_is_spare(configuration, store->common.options.node);
}

static void describe_allocations(const struct memory *memory, struct json_builder *json) {
    struct json_builder totals = json_build_object(json->arena);
    json_add_number(&totals, "used_count", memory->allocation_count);
    json_add_number(&totals, "used_bytes", memory->used_bytes);
    json_add_number(&totals, "freed_count", (memory->touch_count - memory->allocation_count) / 2);
    json_add_number(&totals, "freed_bytes", memory->freed_bytes);
    json_add(json, "allocations", &totals.value);
}

void store_describe(const struct store *store, struct json_builder *json) {
    struct json_builder shards = json_build_array(json->arena);
    for (uint32_t i = 0; i < store->shard_count; i++) shard_describe(store->shards[i], &shards);
    json_add_number(json, "node", store->common.options.node);
    json_add_number(json, "incarnation", store->common.incarnation);
    json_add_text(json, "state", machine_state_name(&store->agent.machine));
    json_add_text(json, "waits_because", store->agent.wait_reason);
    json_add_bool(json, "draining", store->common.is_draining);
    json_add_bool(json, "may_stop", store_is_prepared(store));
    json_add_number(json, "revision", store->agent.revision);
    json_add_bool(json, "is_spare", store_is_spare(store));
    json_add_number(json, "memory_used", store->common.memory.used_bytes);
    json_add_number(json, "memory_bytes", store->common.budget.total_bytes);
    json_add_number(json, "transaction_bytes", store->common.accounts.bytes);
    json_add_bool(json, "refuses_writes", participant_refuses_writes(&store->common));
    evict_describe(store, json);
    describe_allocations(&store->common.memory, json);
    if (store->recovery != NULL) {
        struct recovery_totals totals = recovery_totals(store->recovery);
        json_add_number(json, "recovery_read_bytes", totals.read_bytes);
        json_add_number(json, "recovery_file_bytes", totals.file_bytes);
        json_add_number(json, "recovery_records", totals.record_count);
    }
    json_add_number(json, "gathered_batches", store->common.gathering->gathered_count);
    json_add_number(json, "paired_writes", store->common.gathering->pairing.wait_count);
    redo_describe(store->common.redo, json);
    checkpoint_describe(store->common.checkpoint, json);
    lsm_describe(store->common.lsm, json);
    space_describe(store->space, json);
    damage_describe(store, json);
    disk_watch_describe(store, json);
    store_past_describe(store, json);
    json_add(json, "shards", &shards.value);
}
