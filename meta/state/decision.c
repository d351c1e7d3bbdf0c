/* decision.c: builds one atomic change of the placement or of the dictionary.
 *
 * A decision collects all changes that are due as key-value pairs. Nodes and shards are first
 * changed in a copy of the placement (`proposed`), and the caller then adds a pair for each change.
 * Dictionary entries become pairs directly. If a key is written twice, the later value wins.
 *
 * Nothing in this file changes the controller's state. The pairs are applied to it only after they
 * are committed (STATE-2).
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/grow.h"
#include "meta/state/physical_table.h"
#include "wire/past_level.h"

void decision_open(struct decision *decision, struct meta_state *state, struct arena *arena) {
    const struct placement *from = &state->placement;
    *decision = (struct decision){.state = state,
                                  .arena = arena,
                                  .proposed = *from,
                                  .history = buffer_of(arena),
                                  .dictionary_version = state->dictionary.version,
                                  .released_version = state->dictionary.released_version,
                                  .next_table_id = state->dictionary.next_table_id};
    slice_map_open(&decision->by_key, state->source, 0);
    struct placement *proposed = &decision->proposed;
    proposed->shard_capacity = from->shard_count;
    proposed->nodes = arena_alloc(arena, META_NODES_STORED_MAX * sizeof *proposed->nodes);
    proposed->shards = arena_array(arena, struct configuration_shard, proposed->shard_capacity);
    proposed->ended = arena_alloc(arena, META_ENDED_MAX * sizeof *proposed->ended);
    memcpy(proposed->nodes, from->nodes, from->node_count * sizeof *from->nodes);
    memcpy(proposed->shards, from->shards, from->shard_count * sizeof *from->shards);
    memcpy(proposed->ended, from->ended, from->ended_count * sizeof *from->ended);
}

/* ---- the proposed placement ---- */

struct meta_node *proposed_node(struct decision *decision, uint16_t node) {
    return (struct meta_node *)(uintptr_t)placement_node(&decision->proposed, node);
}

struct configuration_shard *proposed_shard(struct decision *decision, uint16_t shard) {
    return (struct configuration_shard *)(uintptr_t)placement_shard(&decision->proposed, shard);
}

struct meta_node *proposed_add_node(struct decision *decision, uint16_t node) {
    struct placement *proposed = &decision->proposed;
    CHECK(proposed->node_count < META_NODES_STORED_MAX && proposed_node(decision, node) == NULL);
    uint32_t place = proposed->node_count++;
    for (; place > 0 && proposed->nodes[place - 1].node > node; place--)
        proposed->nodes[place] = proposed->nodes[place - 1];
    proposed->nodes[place] = (struct meta_node){.node = node};
    return &proposed->nodes[place];
}

void proposed_add_shard(struct decision *decision, const struct configuration_shard *shard) {
    struct placement *proposed = &decision->proposed;
    CHECK(shard->shard <= SHARDS_TOTAL_MAX);
    CHECK(proposed->shard_count == 0 ||
          proposed->shards[proposed->shard_count - 1].shard < shard->shard);
    proposed->shards = array_grow(decision->arena, proposed->shards, proposed->shard_count,
                                  &proposed->shard_capacity, sizeof *proposed->shards);
    proposed->shards[proposed->shard_count++] = *shard;
    proposed->shard_id_max = MAX(proposed->shard_id_max, shard->shard);
}

/* ---- key-value pairs ---- */

/* The pairs are in a hash map because dropping a database with many partitions writes thousands of
 * them. */
void decision_put(struct decision *decision, struct slice key, struct slice value) {
    struct config_store_pair *pair = slice_map_find(&decision->by_key, key);
    if (pair == NULL) {
        pair = arena_new(decision->arena, struct config_store_pair);
        (void)slice_map_put(&decision->by_key, key, pair);
    }
    *pair = (struct config_store_pair){key, value, UINT64_MAX};
}

static struct slice key_numbered(struct decision *decision, const char *format, uint64_t number) {
    char *text = arena_alloc(decision->arena, 32);
    int size = snprintf(text, 32, format, number);
    return slice_of(text, (size_t)size);
}

static struct slice key_named(struct decision *decision, const char *prefix, struct slice name) {
    struct buffer key = buffer_of(decision->arena);
    buffer_append_text(&key, prefix);
    buffer_append(&key, name);
    return buffer_slice(&key);
}

static void put_u8(struct buffer *value, uint8_t number) { buffer_append_byte(value, number); }

void decision_put_node(struct decision *decision, const struct meta_node *node) {
    struct buffer value = buffer_of(decision->arena);
    put_u8(&value, node->role);
    put_u8(&value, node->is_live);
    pack_u32(&value, node->incarnation);
    pack_u16(&value, node->group);
    pack_u64(&value, node->nonce);
    buffer_append_sized(&value, node->name);
    buffer_append_sized(&value, node->address);
    buffer_append_sized(&value, node->host);
    pack_u32(&value, node->recorded_incarnation);
    pack_u64(&value, node->recorded_nonce);
    pack_u64(&value, node->revision_max);
    put_u8(&value, (uint8_t)node->departure);
    pack_u16(&value, node->left_group);
    put_u8(&value, node->leaves_alone);
    put_u8(&value, node->is_displaced);
    put_u8(&value, (uint8_t)node->speed);
    put_u8(&value, node->is_given_up);
    pack_u32(&value, node->sealing_incarnation);
    put_u8(&value, node->is_sealed);
    decision_put(decision, key_numbered(decision, "node/%05" PRIu64, node->node),
                 buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_shard(struct decision *decision, const struct configuration_shard *shard) {
    struct buffer value = buffer_of(decision->arena);
    pack_u16(&value, shard->group);
    pack_u32(&value, shard->term);
    pack_u32(&value, shard->version);
    pack_u16(&value, shard->primary);
    pack_u32(&value, shard->primary_incarnation);
    put_u8(&value, shard->durability);
    put_u8(&value, shard->replica_count);
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        pack_u16(&value, shard->replicas[i].node);
        pack_u32(&value, shard->replicas[i].incarnation);
    }
    pack_u32(&value, shard->ownership_version);
    put_u8(&value, configuration_shard_stage(shard));
    decision_put(decision, key_numbered(decision, "shard/%05" PRIu64, shard->shard),
                 buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_remove_shard(struct decision *decision, uint16_t shard) {
    placement_remove_shard(&decision->proposed, shard);
    decision_put(decision, key_numbered(decision, "shard/%05" PRIu64, shard), SLICE_EMPTY);
    decision_put_rebalance(decision); /* This stores shard_id_max, so the id is never reused. */
}

static struct slice map_encode(struct decision *decision, const struct configuration_map *map) {
    struct buffer value = buffer_of(decision->arena), runs = buffer_of(decision->arena);
    uint16_t run_count = 0;
    for (uint32_t at = 0; at < BUCKET_COUNT; run_count++) {
        uint32_t to = at + 1;
        while (to < BUCKET_COUNT && map->shard_of_bucket[to] == map->shard_of_bucket[at]) to++;
        pack_u16(&runs, (uint16_t)(to - at));
        pack_u16(&runs, map->shard_of_bucket[at]);
        at = to;
    }
    pack_u32(&value, map->map_version);
    pack_u16(&value, run_count);
    buffer_append(&value, buffer_slice(&runs));
    return buffer_slice(&value);
}

void decision_put_map(struct decision *decision, uint32_t number) {
    decision_put(decision, key_numbered(decision, "map/%05" PRIu64, number),
                 map_encode(decision, &decision->proposed.maps[number]));
    decision->is_placement_changed = true;
}

void decision_put_wanted(struct decision *decision) {
    const struct configuration_map map = {0, decision->proposed.wanted};
    decision_put(decision, SLICE_LITERAL("wanted"),
                 map.shard_of_bucket == NULL ? SLICE_EMPTY : map_encode(decision, &map));
    decision->is_placement_changed = true;
}

void decision_put_copies(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    put_u8(&value, (uint8_t)(decision->proposed.has_lagging_copy |
                             decision->proposed.is_dictionary_rolled_back << 1));
    decision_put(decision, SLICE_LITERAL("copies"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_rebalance(struct decision *decision) {
    const struct placement *proposed = &decision->proposed;
    struct buffer value = buffer_of(decision->arena);
    pack_u16(&value, proposed->shard_id_max);
    put_u8(&value, proposed->is_paused);
    put_u8(&value, proposed->is_plan_due);
    put_u8(&value, proposed->is_repair_due);
    pack_u32(&value, proposed->intact_table_id_min);
    decision_put(decision, SLICE_LITERAL("shape"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_host(struct decision *decision, const struct host_record *host) {
    struct placement *proposed = &decision->proposed;
    CHECK(host->number >= 1 && host->number <= MIN(proposed->host_count + 1, (uint32_t)HOSTS_MAX));
    /* Hosts rarely change, so a decision shares the state's array until one does. */
    if (proposed->hosts == decision->state->placement.hosts) {
        proposed->hosts = arena_array(decision->arena, struct host_record, HOSTS_MAX);
        memcpy(proposed->hosts, decision->state->placement.hosts,
               proposed->host_count * sizeof *proposed->hosts);
    }
    proposed->hosts[host->number - 1] = *host;
    proposed->host_count = MAX(proposed->host_count, (uint32_t)host->number);
    decision_put(decision, key_numbered(decision, "host/%05" PRIu64, host->number),
                 host_encode(host, decision->arena));
    decision->is_placement_changed = true;
}

void decision_put_tokens(struct decision *decision) {
    const struct placement *proposed = &decision->proposed;
    struct buffer value = buffer_of(decision->arena);
    for (uint32_t i = 0; i < proposed->token_count; i++) {
        buffer_append(&value, slice_of(proposed->tokens[i].hash, JOIN_TOKEN_HASH_BYTES));
        pack_u64(&value, proposed->tokens[i].expires_at_s);
    }
    decision_put(decision, SLICE_LITERAL("tokens"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_leader(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    pack_u16(&value, decision->proposed.leader);
    pack_u32(&value, decision->proposed.epoch);
    put_u8(&value, decision->proposed.is_shared);
    decision_put(decision, SLICE_LITERAL("leader"), buffer_slice(&value));
}

void decision_put_level(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    put_u8(&value, decision->proposed.format_level);
    pack_u16(&value, decision->proposed.weights_version);
    decision_put(decision, STATE_KEY_LEVEL, buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_primary_zone(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    buffer_append_sized(&value, decision->proposed.primary_zone);
    decision_put(decision, SLICE_LITERAL("zone"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_repair(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->proposed.repair_delay_s);
    put_u8(&value, decision->proposed.are_repairs_suspended);
    decision_put(decision, SLICE_LITERAL("repair"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_default_replicas(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    put_u8(&value, decision->proposed.has_default_replicas);
    decision_put(decision, SLICE_LITERAL("replicas"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

void decision_put_binlog(struct decision *decision) {
    struct writer writer =
        writer_of(arena_alloc(decision->arena, BINLOG_STATE_BYTES), BINLOG_STATE_BYTES);
    binlog_state_write(&writer, &decision->proposed.binlog);
    decision_put(decision, SLICE_LITERAL("binlog"), writer_written(&writer));
    decision->is_placement_changed = true;
}

void decision_put_restarter(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    pack_u64(&value, decision->proposed.restarter);
    buffer_append_sized(&value, decision->proposed.restarter_name);
    decision_put(decision, SLICE_LITERAL("restarts"), buffer_slice(&value));
}

void decision_put_floors(struct decision *decision, uint16_t node, struct slice floors) {
    decision_put(decision, key_numbered(decision, "floor/%05" PRIu64, node), floors);
}

void decision_clear_placement(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        uint16_t node = proposed->nodes[i].node;
        decision_put(decision, key_numbered(decision, "node/%05" PRIu64, node), SLICE_EMPTY);
        decision_put_floors(decision, node, SLICE_EMPTY);
    }
    for (uint32_t i = 0; i < proposed->shard_count; i++)
        decision_put(decision,
                     key_numbered(decision, "shard/%05" PRIu64, proposed->shards[i].shard),
                     SLICE_EMPTY);
    proposed->node_count = proposed->shard_count = 0;
}

/* Adds a SQL daemon's registration number (incarnation) to the sorted list of those that are dead.
 * When the list is full, the oldest is dropped, on the assumption that no shard still has any state
 * of it. */
void decision_end_incarnation(struct decision *decision, uint32_t incarnation) {
    struct placement *proposed = &decision->proposed;
    uint32_t place = proposed->ended_count;
    for (; place > 0 && proposed->ended[place - 1] >= incarnation; place--)
        if (proposed->ended[place - 1] == incarnation) return;
    if (proposed->ended_count == META_ENDED_MAX) {
        memmove(proposed->ended, proposed->ended + 1,
                (META_ENDED_MAX - 1) * sizeof *proposed->ended);
        proposed->ended_count--;
        if (place > 0) place--;
    }
    memmove(proposed->ended + place + 1, proposed->ended + place,
            (proposed->ended_count - place) * sizeof *proposed->ended);
    proposed->ended[place] = incarnation;
    proposed->ended_count++;
    decision->has_ended_daemon = true;
    struct buffer value = buffer_of(decision->arena);
    for (uint32_t i = 0; i < proposed->ended_count; i++) pack_u32(&value, proposed->ended[i]);
    decision_put(decision, SLICE_LITERAL("ended"), buffer_slice(&value));
    decision->is_placement_changed = true;
}

/* ---- dictionary ---- */

uint32_t decision_next_version(struct decision *decision) {
    decision->is_dictionary_changed = true;
    return ++decision->dictionary_version;
}

uint32_t decision_next_table_id(struct decision *decision) {
    decision->is_dictionary_changed = true;
    return decision->next_table_id++;
}

static struct slice versioned(struct decision *decision, struct slice bytes) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->dictionary_version);
    buffer_append(&value, bytes);
    decision->is_dictionary_changed = true;
    return buffer_slice(&value);
}

void decision_put_database(struct decision *decision, struct slice name, struct slice bytes) {
    decision_put(decision, key_named(decision, "database/", name), versioned(decision, bytes));
}

void decision_drop_database(struct decision *decision, struct slice name) {
    decision_put(decision, key_named(decision, "database/", name), SLICE_EMPTY);
    decision->is_dictionary_changed = true;
}

void decision_put_table(struct decision *decision, uint32_t id, uint32_t next_index_id,
                        struct slice definition) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->dictionary_version);
    pack_u32(&value, next_index_id);
    buffer_append(&value, definition);
    decision_put(decision, key_numbered(decision, "table/%010" PRIu64, id), buffer_slice(&value));
    decision->is_dictionary_changed = true;
}

struct slice decision_table(const struct decision *decision, const struct meta_table *table) {
    char key[32];
    int size = snprintf(key, sizeof key, "table/%010" PRIu32, table->id);
    const struct config_store_pair *pair =
        slice_map_find(&decision->by_key, slice_of(key, (size_t)size));
    if (pair == NULL) return table->definition_bytes;
    /* Skip the stored value's 8-byte header, which has the version and the next index id. */
    return pair->value.size == 0 ? SLICE_EMPTY : slice_part(pair->value, 8, pair->value.size);
}

void decision_forget_table(struct decision *decision, uint32_t id) {
    decision_put(decision, key_numbered(decision, "table/%010" PRIu64, id), SLICE_EMPTY);
}

void decision_drop_table(struct decision *decision, const struct meta_table *table) {
    decision_forget_table(decision, table->id);
    physical_drop(decision, meta_table_definition(table, decision->arena), NULL);
}

void decision_put_object(struct decision *decision, struct slice key, struct slice bytes) {
    decision_put(decision, key_named(decision, "object/", key), versioned(decision, bytes));
}

void decision_drop_object(struct decision *decision, struct slice key) {
    decision_put(decision, key_named(decision, "object/", key), SLICE_EMPTY);
    decision->is_dictionary_changed = true;
}

void decision_put_owner(struct decision *decision, struct slice key, struct slice owner) {
    decision_put(decision, key, owner);
    decision->is_dictionary_changed = true;
}

void decision_put_job(struct decision *decision, uint16_t slot, struct slice job) {
    decision_put(decision, key_numbered(decision, "job/%05" PRIu64, slot), job);
    decision->is_dictionary_changed = true;
}

void decision_put_drop(struct decision *decision, const struct meta_drop *drop) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->dictionary_version);
    for (uint32_t i = 0; i < drop->index_table_count; i++) pack_u32(&value, drop->index_tables[i]);
    if (drop->was_hidden && past_level_has_history(decision->proposed.format_level))
        put_u8(&value, DROP_OF_HIDDEN);
    decision_put(decision, key_numbered(decision, "drop/%010" PRIu64, drop->table_id),
                 buffer_slice(&value));
    decision->is_dictionary_changed = true;
}

void decision_put_reclaim(struct decision *decision, uint32_t table_id) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->dictionary_version);
    put_u8(&value, DROP_OF_COLUMNS);
    decision_put(decision, key_numbered(decision, "drop/%010" PRIu64, table_id),
                 buffer_slice(&value));
    decision->is_dictionary_changed = true;
}

void decision_end_drop(struct decision *decision, uint32_t table_id) {
    decision_put(decision, key_numbered(decision, "drop/%010" PRIu64, table_id), SLICE_EMPTY);
    decision->is_dictionary_changed = true;
}

void decision_put_released(struct decision *decision, uint32_t version) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, version);
    decision_put(decision, STATE_KEY_RELEASED, buffer_slice(&value));
    decision->released_version = version;
    decision->is_dictionary_changed = true;
}

static struct slice statement_key(struct decision *decision, uint64_t nonce) {
    uint8_t bytes[sizeof nonce];
    store_le64(bytes, nonce);
    return key_named(decision, "statement/", slice_of(bytes, sizeof bytes));
}

void decision_put_statement(struct decision *decision, const struct ddl *ddl) {
    if (ddl->statement.size == 0) return;
    stream_on_request(decision, ddl);
    struct buffer value = buffer_of(decision->arena);
    buffer_append_sized(&value, ddl->current_database);
    buffer_append(&value, ddl->statement);
    decision_put(decision, statement_key(decision, ddl->nonce), buffer_slice(&value));
}

/* Deletes the stored text of a request that ends, and moves it into the history if it succeeded. */
static void statement_end(struct decision *decision, const struct meta_done *done) {
    struct slice key = statement_key(decision, done->nonce);
    const struct config_store_pair *put = slice_map_find(&decision->by_key, key);
    const struct meta_object *stored =
        map_find(&decision->state->dictionary.statements, done->nonce);
    if (put == NULL && stored == NULL) return;
    stream_on_done(decision, done);
    struct reader value = reader_of(put != NULL ? put->value : stored->bytes);
    struct pack_history entry = {.version = done->version, .database = reader_slice(&value)};
    entry.statement = reader_take(&value, reader_left(&value));
    if (done->status == STATUS_OK && entry.statement.size > 0)
        pack_history(&decision->history, &entry);
    decision_put(decision, key, SLICE_EMPTY);
}

void decision_put_done(struct decision *decision, const struct meta_done *done) {
    statement_end(decision, done);
    uint64_t sequence = decision->state->dictionary.done_sequence;
    struct buffer value = buffer_of(decision->arena);
    pack_u64(&value, sequence);
    pack_u64(&value, done->nonce);
    put_u8(&value, done->status);
    pack_u32(&value, done->version);
    pack_u32(&value, done->table_id);
    decision_put(decision, key_numbered(decision, "done/%05" PRIu64, sequence % META_DONE_MAX),
                 buffer_slice(&value));
    decision->is_dictionary_changed = true;
}

struct slice object_key(struct arena *arena, struct slice database, struct slice name) {
    struct buffer key = buffer_of(arena);
    buffer_append(&key, database);
    buffer_append_byte(&key, 0);
    buffer_append(&key, name);
    return buffer_slice(&key);
}

/* ---- finishing the decision ---- */

static void put_cluster(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct buffer value = buffer_of(decision->arena);
    proposed->revision++;
    put_u8(&value, proposed->durability);
    put_u8(&value, proposed->replicas_wanted);
    pack_u16(&value, proposed->storage_nodes);
    pack_u32(&value, proposed->incarnation_last);
    pack_u64(&value, proposed->revision);
    pack_u64(&value, proposed->dictionary_id);
    put_u8(&value, proposed->has_dictionary);
    pack_u64(&value, proposed->timestamp_floor);
    pack_u32(&value, proposed->table_id_floor);
    decision_put(decision, SLICE_LITERAL("cluster"), buffer_slice(&value));
}

static void put_dictionary(struct decision *decision) {
    struct buffer value = buffer_of(decision->arena);
    pack_u32(&value, decision->dictionary_version);
    pack_u32(&value, decision->next_table_id);
    decision_put(decision, STATE_KEY_DICTIONARY, buffer_slice(&value));
}

bool decision_finish(struct decision *decision) {
    if (decision->is_placement_changed) put_cluster(decision);
    if (decision->is_dictionary_changed) put_dictionary(decision);
    decision->pairs =
        arena_array(decision->arena, struct config_store_pair, decision->by_key.count);
    uint32_t at = 0;
    for (const struct config_store_pair *pair;
         (pair = slice_map_next(&decision->by_key, &at, NULL)) != NULL;)
        decision->pairs[decision->pair_count++] = *pair;
    slice_map_close(&decision->by_key);
    return decision->pair_count > 0;
}
