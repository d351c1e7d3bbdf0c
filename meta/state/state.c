/* state.c: decodes the key-value pairs of the placement and the dictionary.
 *
 * state.h lists the keys and values. Names in keys are raw bytes, which are compared but never
 * parsed. A value that cannot be decoded gives STATUS_CORRUPT. The controller then stops, because
 * it would otherwise decide on an incomplete state.
 */
#include "meta/state/state.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "wire/second_copy.h"

#define REPAIR_DELAY_S_DEFAULT 600
#define DONE_BYTES             (META_DONE_MAX * sizeof(struct meta_done))

static void placement_open(struct meta_state *state) {
    struct placement *placement = &state->placement;
    struct arena *arena = &state->state_arena;
    state->map_entries = arena_array(arena, uint16_t, (size_t)(META_MAPS + 1) * BUCKET_COUNT);
    *placement = (struct placement){.shard_capacity = SHARDS_TOTAL_MAX,
                                    .repair_delay_s = REPAIR_DELAY_S_DEFAULT,
                                    .format_level = FORMAT_LEVEL,
                                    .weights_version = COLLATION_WEIGHTS_VERSION};
    placement->nodes = arena_array(arena, struct meta_node, META_NODES_STORED_MAX);
    placement->shards = arena_array(arena, struct configuration_shard, SHARDS_TOTAL_MAX);
    placement->ended = arena_array(arena, uint32_t, META_ENDED_MAX);
    placement->hosts = arena_array(arena, struct host_record, HOSTS_MAX);
}

static void dictionary_half_open(struct meta_state *state) {
    struct chunk_source *source = state->source;
    struct meta_dictionary *dictionary = &state->dictionary;
    *dictionary = (struct meta_dictionary){0};
    state->ledger = (struct owner_ledger){0};
    dictionary->version = 1;
    dictionary->next_table_id = 1;
    slice_map_open(&dictionary->databases, source, 0);
    slice_map_open(&dictionary->objects, source, 0);
    slice_map_open(&dictionary->by_name, source, 0);
    slice_map_open(&dictionary->parents, source, 0);
    map_open(&dictionary->tables, source);
    map_open(&dictionary->drops, source);
    map_open(&dictionary->statements, source);
    map_open(&dictionary->logged, source);
    map_open(&dictionary->done_by_nonce, source);
    dictionary->done = memset(source->take(source, DONE_BYTES), 0, DONE_BYTES);
    owner_ledger_open(state);
}

void state_open(struct meta_state *state, struct chunk_source *source) {
    *state = (struct meta_state){.source = source};
    arena_open(&state->state_arena, source, 0);
    placement_open(state);
    dictionary_half_open(state);
}

static void database_give(struct meta_state *state, struct meta_database *database) {
    size_t size = sizeof *database + database->name.size + database->bytes.size;
    state->source->give(state->source, database, size);
}

static void object_give(struct meta_state *state, struct meta_object *object) {
    size_t size = sizeof *object + object->key.size + object->bytes.size;
    state->source->give(state->source, object, size);
}

static void statements_close(struct meta_state *state, struct map *statements) {
    uint64_t cursor = 0;
    for (void *statement; (statement = map_next(statements, &cursor, NULL)) != NULL;)
        object_give(state, statement);
    map_close(statements);
}

static void table_give(struct meta_state *state, struct meta_table *table) {
    child_index_remove(state, table);
    state->source->give(state->source, table, table->size);
}

static void job_forget(struct meta_state *state, uint64_t slot) {
    struct slice *job = &state->dictionary.jobs[slot];
    if (job->size == 0) return;
    state->source->give(state->source, (void *)(uintptr_t)job->data, job->size);
    *job = SLICE_EMPTY;
    state->dictionary.job_count--;
}

static void dictionary_half_close(struct meta_state *state) {
    struct meta_dictionary *dictionary = &state->dictionary;
    uint64_t cursor = 0;
    owner_ledger_close(state);
    for (struct meta_table *table; (table = map_next(&dictionary->tables, &cursor, NULL)) != NULL;)
        table_give(state, table);
    map_close(&dictionary->tables);
    slice_map_close(&dictionary->parents);
    slice_map_close(&dictionary->by_name);
    cursor = 0;
    for (struct meta_drop *drop; (drop = map_next(&dictionary->drops, &cursor, NULL)) != NULL;)
        state->source->give(state->source, drop, sizeof *drop);
    map_close(&dictionary->drops);
    statements_close(state, &dictionary->statements);
    statements_close(state, &dictionary->logged);
    map_close(&dictionary->done_by_nonce);
    state->source->give(state->source, dictionary->done, DONE_BYTES);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) job_forget(state, slot);
    uint32_t at = 0;
    for (void *database; (database = slice_map_next(&dictionary->databases, &at, NULL)) != NULL;)
        database_give(state, database);
    at = 0;
    for (void *object; (object = slice_map_next(&dictionary->objects, &at, NULL)) != NULL;)
        object_give(state, object);
    slice_map_close(&dictionary->databases);
    slice_map_close(&dictionary->objects);
}

void state_close(struct meta_state *state) {
    dictionary_half_close(state);
    arena_close(&state->state_arena);
}

void state_clear_placement(struct meta_state *state) {
    arena_reset(&state->state_arena);
    placement_open(state);
}

void state_clear_dictionary(struct meta_state *state) {
    dictionary_half_close(state);
    dictionary_half_open(state);
}

/* ---- applying one stored key-value pair ---- */

static enum status read_end(const struct reader *reader) {
    return reader->failed || reader_left(reader) != 0 ? STATUS_CORRUPT : STATUS_OK;
}

static enum status apply_cluster(struct meta_state *state, struct reader *reader) {
    struct placement *placement = &state->placement;
    placement->is_formed = true;
    placement->durability = reader_u8(reader);
    placement->replicas_wanted = reader_u8(reader);
    placement->storage_nodes = reader_u16(reader);
    placement->incarnation_last = reader_u32(reader);
    placement->revision = reader_u64(reader);
    placement->dictionary_id = reader_u64(reader);
    placement->has_dictionary = reader_u8(reader) != 0;
    placement->timestamp_floor = reader_u64(reader);
    placement->table_id_floor = reader_u32(reader);
    return read_end(reader);
}

static enum status apply_leader(struct meta_state *state, struct reader *reader) {
    state->placement.leader = reader_u16(reader);
    state->placement.epoch = reader_u32(reader);
    state->placement.is_shared = reader_u8(reader) != 0;
    return read_end(reader);
}

static struct meta_node *node_place(struct placement *placement, uint16_t node) {
    uint32_t place = placement->node_count;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        if (placement->nodes[i].node == node) return &placement->nodes[i];
        if (placement->nodes[i].node > node) {
            place = i;
            break;
        }
    }
    if (placement->node_count == META_NODES_STORED_MAX) return NULL;
    memmove(&placement->nodes[place + 1], &placement->nodes[place],
            (placement->node_count - place) * sizeof *placement->nodes);
    placement->node_count++;
    placement->nodes[place] = (struct meta_node){.node = node};
    return &placement->nodes[place];
}

static void keep_text(struct meta_state *state, struct slice *kept, struct slice text) {
    if (!slice_equal(*kept, text)) *kept = arena_copy(&state->state_arena, text);
}

static enum status apply_level(struct meta_state *state, struct reader *reader) {
    state->placement.format_level = reader_u8(reader);
    state->placement.weights_version = reader_u16(reader);
    return read_end(reader);
}

static enum status apply_restarter(struct meta_state *state, struct reader *reader) {
    state->placement.restarter = reader_u64(reader);
    keep_text(state, &state->placement.restarter_name, reader_slice(reader));
    return read_end(reader);
}

static enum status apply_primary_zone(struct meta_state *state, struct reader *reader) {
    keep_text(state, &state->placement.primary_zone, reader_slice(reader));
    return read_end(reader);
}

static enum status apply_repair(struct meta_state *state, struct reader *reader) {
    state->placement.repair_delay_s = reader_u32(reader);
    state->placement.are_repairs_suspended = reader_u8(reader) != 0;
    return read_end(reader);
}

static enum status apply_replicas(struct meta_state *state, struct reader *reader) {
    state->placement.has_default_replicas = reader_u8(reader) != 0;
    return read_end(reader);
}

static enum status apply_binlog(struct meta_state *state, struct reader *reader) {
    binlog_state_read(reader, &state->placement.binlog);
    return read_end(reader);
}

static void node_derive_zone(const struct placement *placement, struct meta_node *node) {
    const struct host_record *host =
        host_of_node(placement->hosts, placement->host_count, node->node);
    node->zone = host == NULL ? SLICE_EMPTY : host->zone;
}

static enum status apply_node(struct meta_state *state, uint64_t number, struct reader *reader) {
    struct meta_node *node = node_place(&state->placement, (uint16_t)number);
    if (node == NULL || number > UINT16_MAX) return STATUS_CORRUPT;
    node->role = reader_u8(reader);
    node->is_live = reader_u8(reader) != 0;
    node->incarnation = reader_u32(reader);
    node->group = reader_u16(reader);
    node->nonce = reader_u64(reader);
    keep_text(state, &node->name, reader_slice(reader));
    keep_text(state, &node->address, reader_slice(reader));
    keep_text(state, &node->host, reader_slice(reader));
    node_derive_zone(&state->placement, node);
    node->recorded_incarnation = reader_u32(reader);
    node->recorded_nonce = reader_u64(reader);
    node->revision_max = reader_u64(reader);
    uint8_t departure = reader_u8(reader);
    if (departure > DEPARTURE_REMOVED) return STATUS_CORRUPT;
    node->departure = (enum departure)departure;
    node->left_group = reader_u16(reader);
    node->leaves_alone = reader_u8(reader) != 0;
    node->is_displaced = reader_u8(reader) != 0;
    uint8_t speed = reader_u8(reader);
    if (speed > SPEED_SIDELINED) return STATUS_CORRUPT;
    node->speed = (enum node_speed)speed;
    node->is_given_up = reader_u8(reader) != 0;
    node->sealing_incarnation = reader_u32(reader);
    node->is_sealed = reader_u8(reader) != 0;
    return read_end(reader);
}

static struct configuration_shard *shard_place(struct placement *placement, uint16_t shard) {
    uint32_t place = placement->shard_count;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        if (placement->shards[i].shard == shard) return &placement->shards[i];
        if (placement->shards[i].shard > shard) {
            place = i;
            break;
        }
    }
    if (placement->shard_count == placement->shard_capacity) return NULL;
    memmove(&placement->shards[place + 1], &placement->shards[place],
            (placement->shard_count - place) * sizeof *placement->shards);
    placement->shard_count++;
    placement->shards[place] = (struct configuration_shard){.shard = shard};
    return &placement->shards[place];
}

void placement_remove_shard(struct placement *placement, uint16_t shard) {
    const struct configuration_shard *found = placement_shard(placement, shard);
    if (found == NULL) return;
    uint32_t place = (uint32_t)(found - placement->shards);
    placement->shard_count--;
    memmove(&placement->shards[place], &placement->shards[place + 1],
            (placement->shard_count - place) * sizeof *placement->shards);
}

static enum status apply_shard(struct meta_state *state, uint64_t number, struct reader *reader) {
    if (number == 0 || number > SHARDS_TOTAL_MAX) return STATUS_CORRUPT;
    state->placement.shard_id_max = MAX(state->placement.shard_id_max, (uint16_t)number);
    if (reader_left(reader) == 0) {
        placement_remove_shard(&state->placement, (uint16_t)number);
        return STATUS_OK;
    }
    struct configuration_shard *shard = shard_place(&state->placement, (uint16_t)number);
    if (shard == NULL) return STATUS_CORRUPT;
    shard->group = reader_u16(reader);
    shard->term = reader_u32(reader);
    shard->version = reader_u32(reader);
    shard->primary = reader_u16(reader);
    shard->primary_incarnation = reader_u32(reader);
    shard->durability = reader_u8(reader);
    shard->replica_count = reader_u8(reader);
    if (shard->replica_count > GROUP_NODES_MAX) return STATUS_CORRUPT;
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        shard->replicas[i].node = reader_u16(reader);
        shard->replicas[i].incarnation = reader_u32(reader);
    }
    shard->ownership_version = reader_u32(reader);
    if (!configuration_shard_set_stage(shard, reader_u8(reader))) return STATUS_CORRUPT;
    return read_end(reader);
}

/* Decodes a run-length encoded bucket map into the preallocated slot `number` of
 * state->map_entries. Maps change too often to allocate each version in the arena. */
static enum status map_read(struct meta_state *state, uint64_t number, struct reader *reader,
                            struct configuration_map *map_out) {
    uint16_t *shards = state->map_entries + number * BUCKET_COUNT;
    uint32_t filled = 0;
    *map_out = (struct configuration_map){reader_u32(reader), shards};
    for (uint32_t runs = reader_u16(reader); runs > 0; runs--) {
        uint32_t count = reader_u16(reader);
        uint16_t shard = reader_u16(reader);
        if (count > BUCKET_COUNT - filled || shard > SHARDS_TOTAL_MAX) return STATUS_CORRUPT;
        for (; count > 0; count--) shards[filled++] = shard;
    }
    return filled == BUCKET_COUNT ? read_end(reader) : STATUS_CORRUPT;
}

static enum status apply_map(struct meta_state *state, uint64_t number, struct reader *reader) {
    if (number >= META_MAPS) return STATUS_CORRUPT;
    return map_read(state, number, reader, &state->placement.maps[number]);
}

static enum status apply_wanted(struct meta_state *state, struct reader *reader) {
    struct configuration_map map = {0};
    enum status status =
        reader_left(reader) == 0 ? STATUS_OK : map_read(state, META_MAPS, reader, &map);
    state->placement.wanted = map.shard_of_bucket;
    return status;
}

static enum status apply_rebalance(struct meta_state *state, struct reader *reader) {
    struct placement *placement = &state->placement;
    uint16_t shard_id_max = reader_u16(reader);
    placement->shard_id_max = MAX(placement->shard_id_max, shard_id_max);
    placement->is_paused = reader_u8(reader) != 0;
    placement->is_plan_due = reader_u8(reader) != 0;
    placement->is_repair_due = reader_u8(reader) != 0;
    placement->intact_table_id_min = reader_u32(reader);
    return read_end(reader);
}

static enum status apply_copies(struct meta_state *state, struct reader *reader) {
    const uint8_t flags = reader_u8(reader);
    state->placement.has_lagging_copy = (flags & 1) != 0;
    state->placement.is_dictionary_rolled_back = (flags & 2) != 0;
    return read_end(reader);
}

static enum status apply_ended(struct meta_state *state, struct reader *reader) {
    struct placement *placement = &state->placement;
    placement->ended_count = 0;
    while (reader_left(reader) > 0 && placement->ended_count < META_ENDED_MAX)
        placement->ended[placement->ended_count++] = reader_u32(reader);
    return read_end(reader);
}

static enum status apply_host(struct meta_state *state, uint64_t number, struct reader *reader) {
    struct placement *placement = &state->placement;
    struct host_record host;
    host_read(reader, &host);
    if (reader->failed || number == 0 || number != host.number) return STATUS_CORRUPT;
    host_copy_texts(&host, &state->state_arena);
    placement->hosts[number - 1] = host;
    placement->host_count = MAX(placement->host_count, (uint32_t)number);
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (host_nodes_have(&host.nodes, placement->nodes[i].node))
            node_derive_zone(placement, &placement->nodes[i]);
    return read_end(reader);
}

static enum status apply_tokens(struct meta_state *state, struct reader *reader) {
    struct placement *placement = &state->placement;
    placement->token_count = 0;
    while (reader_left(reader) >= JOIN_TOKEN_HASH_BYTES &&
           placement->token_count < JOIN_TOKENS_MAX) {
        struct join_token *token = &placement->tokens[placement->token_count++];
        for (size_t i = 0; i < sizeof token->hash; i++) token->hash[i] = reader_u8(reader);
        token->expires_at_s = reader_u64(reader);
    }
    return read_end(reader);
}

/* Allocates a database or object in one block with its key and bytes. The state's arena cannot free
 * single entries, so an account that creates and drops a routine in a loop would fill it. */
static void *entry_take(struct meta_state *state, size_t head_size, struct slice *key,
                        struct slice *bytes) {
    uint8_t *entry = state->source->take(state->source, head_size + key->size + bytes->size);
    uint8_t *at = entry + head_size;
    if (key->size > 0) memcpy(at, key->data, key->size);
    if (bytes->size > 0) memcpy(at + key->size, bytes->data, bytes->size);
    *key = slice_of(at, key->size);
    *bytes = slice_of(at + key->size, bytes->size);
    return entry;
}

static enum status apply_database(struct meta_state *state, struct slice name,
                                  struct reader *reader) {
    struct slice_map *databases = &state->dictionary.databases;
    struct meta_database *old;
    if (reader_left(reader) == 0) {
        old = slice_map_remove(databases, name);
    } else {
        uint32_t version = reader_u32(reader);
        struct slice bytes = reader_take(reader, reader_left(reader));
        struct meta_database *database = entry_take(state, sizeof *database, &name, &bytes);
        *database = (struct meta_database){.name = name, .bytes = bytes, .version = version};
        old = slice_map_put(databases, name, database);
    }
    if (old != NULL) database_give(state, old);
    owner_recount(state, OWNER_OF_DATABASE, name);
    return read_end(reader);
}

static enum status apply_object(struct meta_state *state, struct slice key, struct reader *reader) {
    struct slice_map *objects = &state->dictionary.objects;
    struct meta_object *old;
    if (reader_left(reader) == 0) {
        old = slice_map_remove(objects, key);
    } else {
        uint32_t version = reader_u32(reader);
        struct slice bytes = reader_take(reader, reader_left(reader));
        struct meta_object *object = entry_take(state, sizeof *object, &key, &bytes);
        *object = (struct meta_object){.key = key, .bytes = bytes, .version = version};
        old = slice_map_put(objects, key, object);
    }
    if (old != NULL) object_give(state, old);
    owner_recount(state, OWNER_OF_OBJECT, key);
    return read_end(reader);
}

static enum status apply_statement(struct meta_state *state, struct map *statements,
                                   struct slice nonce, struct slice value) {
    if (nonce.size != sizeof(uint64_t)) return STATUS_CORRUPT;
    struct meta_object *statement = map_remove(statements, load_le64(nonce.data));
    if (statement != NULL) object_give(state, statement);
    if (value.size == 0) return STATUS_OK;
    statement = entry_take(state, sizeof *statement, &nonce, &value);
    *statement = (struct meta_object){.key = nonce, .bytes = value};
    map_put(statements, load_le64(nonce.data), statement);
    return STATUS_OK;
}

static enum status apply_stream(struct meta_dictionary *dictionary, struct reader *reader) {
    dictionary->stream_generation = reader_u32(reader);
    dictionary->stream_table_id = reader_u32(reader);
    return reader->failed ? STATUS_CORRUPT : STATUS_OK;
}

/* Allocates a table in one block: | struct | database, 0, name | definition | */
static struct meta_table *table_make(struct chunk_source *source, const struct table_head *head,
                                     struct slice definition) {
    size_t key_size = head->database.size + 1 + head->name.size;
    size_t size = sizeof(struct meta_table) + key_size + definition.size;
    struct meta_table *table = source->take(source, size);
    uint8_t *key = (uint8_t *)(table + 1), *bytes = key + key_size;
    if (head->database.size > 0) memcpy(key, head->database.data, head->database.size);
    key[head->database.size] = 0;
    if (head->name.size > 0)
        memcpy(key + head->database.size + 1, head->name.data, head->name.size);
    memcpy(bytes, definition.data, definition.size);
    *table = (struct meta_table){
        .key = slice_of(key, key_size),
        .database = slice_of(key, head->database.size),
        .name = slice_of(key + head->database.size + 1, head->name.size),
        .definition_bytes = slice_of(bytes, definition.size),
        .size = size,
    };
    return table;
}

static void table_forget(struct meta_state *state, uint64_t id) {
    struct meta_dictionary *dictionary = &state->dictionary;
    struct meta_table *old = map_remove(&dictionary->tables, id);
    if (old == NULL) return;
    /* After TRUNCATE, the name may already belong to the new table. */
    if (slice_map_find(&dictionary->by_name, old->key) == old)
        slice_map_remove(&dictionary->by_name, old->key);
    owner_recount(state, OWNER_OF_TABLE, old->key);
    table_give(state, old);
}

static enum status apply_table(struct meta_state *state, uint64_t id, struct reader *reader) {
    if (reader_left(reader) == 0) {
        table_forget(state, id);
        return STATUS_OK;
    }
    uint32_t version = reader_u32(reader), next_index_id = reader_u32(reader);
    struct slice definition = reader_take(reader, reader_left(reader));
    struct table_head head;
    if (table_read_head(definition, &head) != STATUS_OK || head.id != id) return STATUS_CORRUPT;
    struct meta_table *table = table_make(state->source, &head, definition);
    table->id = (uint32_t)id;
    table->version = version;
    table->next_index_id = next_index_id;
    table_forget(state, id);
    map_put(&state->dictionary.tables, id, table);
    slice_map_put(&state->dictionary.by_name, table->key, table);
    owner_recount(state, OWNER_OF_TABLE, table->key);
    return head.foreign_key_count > 0 ? child_index_add(state, table) : STATUS_OK;
}

static enum status apply_drop(struct meta_state *state, uint64_t id, struct reader *reader) {
    struct map *drops = &state->dictionary.drops;
    struct meta_drop *drop = map_remove(drops, id);
    if (drop != NULL) state->source->give(state->source, drop, sizeof *drop);
    if (reader_left(reader) == 0) return STATUS_OK;
    drop = state->source->take(state->source, sizeof *drop);
    *drop = (struct meta_drop){.table_id = (uint32_t)id};
    drop->version = reader_u32(reader);
    while (reader_left(reader) > 1 && !reader->failed &&
           drop->index_table_count < TABLE_INDEX_COUNT_MAX)
        drop->index_tables[drop->index_table_count++] = reader_u32(reader);
    const uint8_t mark = reader_left(reader) == 1 ? reader_u8(reader) : 0;
    drop->is_of_columns = mark == DROP_OF_COLUMNS;
    drop->was_hidden = mark == DROP_OF_HIDDEN;
    map_put(drops, id, drop);
    return read_end(reader);
}

static enum status apply_job(struct meta_state *state, uint64_t slot, struct slice value) {
    if (slot >= META_JOBS_MAX) return STATUS_CORRUPT;
    job_forget(state, slot);
    if (value.size == 0) return STATUS_OK;
    void *bytes = state->source->take(state->source, value.size);
    state->dictionary.jobs[slot] = slice_of(memcpy(bytes, value.data, value.size), value.size);
    state->dictionary.job_count++;
    return STATUS_OK;
}

static void done_read(struct meta_dictionary *dictionary, uint64_t place, struct reader *reader) {
    struct meta_done *done = &dictionary->done[place];
    if (map_find(&dictionary->done_by_nonce, done->nonce) == done)
        map_remove(&dictionary->done_by_nonce, done->nonce);
    done->nonce = reader_u64(reader);
    done->status = reader_u8(reader);
    done->version = reader_u32(reader);
    done->table_id = reader_u32(reader);
    map_put(&dictionary->done_by_nonce, done->nonce, done);
}

static enum status apply_done(struct meta_state *state, struct reader *reader) {
    struct meta_dictionary *dictionary = &state->dictionary;
    uint64_t sequence = reader_u64(reader);
    dictionary->done_sequence = MAX(dictionary->done_sequence, sequence + 1);
    done_read(dictionary, sequence % META_DONE_MAX, reader);
    return read_end(reader);
}

static bool key_after(struct slice key, const char *prefix, struct slice *rest_out) {
    size_t size = strlen(prefix);
    if (key.size < size || memcmp(key.data, prefix, size) != 0) return false;
    *rest_out = slice_part(key, size, key.size);
    return true;
}

static uint64_t key_number(struct slice digits) {
    uint64_t number = 0;
    for (size_t i = 0; i < MIN(digits.size, (size_t)18); i++)
        number = 10 * number + (uint64_t)(digits.data[i] - '0');
    return number;
}

bool state_key_is_placement(struct slice key) {
    struct slice rest;
    return slice_equal(key, SLICE_LITERAL("cluster")) || slice_equal(key, SLICE_LITERAL("ended")) ||
           key_after(key, "node/", &rest) || key_after(key, "shard/", &rest) ||
           key_after(key, "host/", &rest) || slice_equal(key, SLICE_LITERAL("tokens")) ||
           key_after(key, "map/", &rest) || key_after(key, "floor/", &rest) ||
           slice_equal(key, SLICE_LITERAL("leader")) || slice_equal(key, STATE_KEY_LEVEL) ||
           slice_equal(key, SLICE_LITERAL("wanted")) || slice_equal(key, SLICE_LITERAL("shape")) ||
           slice_equal(key, SLICE_LITERAL("restarts")) || slice_equal(key, SLICE_LITERAL("zone")) ||
           slice_equal(key, SLICE_LITERAL("binlog")) || slice_equal(key, SLICE_LITERAL("repair")) ||
           slice_equal(key, SLICE_LITERAL("copies")) || slice_equal(key, SLICE_LITERAL("replicas"));
}

bool state_key_is_floor(struct slice key, uint16_t *node_out) {
    struct slice rest;
    if (!key_after(key, "floor/", &rest)) return false;
    *node_out = (uint16_t)key_number(rest);
    return true;
}

enum status state_apply(struct meta_state *state, const struct config_store_pair *pair) {
    struct reader reader = reader_of(pair->value);
    struct meta_dictionary *dictionary = &state->dictionary;
    struct slice rest;
    if (slice_equal(pair->key, SLICE_LITERAL("cluster"))) return apply_cluster(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("leader"))) return apply_leader(state, &reader);
    if (slice_equal(pair->key, STATE_KEY_LEVEL)) return apply_level(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("restarts"))) return apply_restarter(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("zone"))) return apply_primary_zone(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("repair"))) return apply_repair(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("binlog"))) return apply_binlog(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("copies"))) return apply_copies(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("replicas"))) return apply_replicas(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("wanted"))) return apply_wanted(state, &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("shape"))) return apply_rebalance(state, &reader);
    if (slice_equal(pair->key, STATE_KEY_DICTIONARY)) {
        dictionary->version = reader_u32(&reader);
        dictionary->next_table_id = reader_u32(&reader);
        return read_end(&reader);
    }
    if (slice_equal(pair->key, STATE_KEY_RELEASED)) {
        dictionary->released_version = reader_u32(&reader);
        return read_end(&reader);
    }
    if (key_after(pair->key, "job/", &rest)) return apply_job(state, key_number(rest), pair->value);
    if (slice_equal(pair->key, SLICE_LITERAL("ended"))) return apply_ended(state, &reader);
    if (key_after(pair->key, "done/", &rest)) return apply_done(state, &reader);
    if (key_after(pair->key, "node/", &rest)) return apply_node(state, key_number(rest), &reader);
    if (key_after(pair->key, "shard/", &rest)) return apply_shard(state, key_number(rest), &reader);
    if (key_after(pair->key, "map/", &rest)) return apply_map(state, key_number(rest), &reader);
    if (key_after(pair->key, "host/", &rest)) return apply_host(state, key_number(rest), &reader);
    if (slice_equal(pair->key, SLICE_LITERAL("tokens"))) return apply_tokens(state, &reader);
    if (key_after(pair->key, "database/", &rest)) return apply_database(state, rest, &reader);
    if (key_after(pair->key, "table/", &rest)) return apply_table(state, key_number(rest), &reader);
    if (key_after(pair->key, "object/", &rest)) return apply_object(state, rest, &reader);
    if (key_after(pair->key, "statement/", &rest))
        return apply_statement(state, &dictionary->statements, rest, pair->value);
    if (key_after(pair->key, "logged/", &rest))
        return apply_statement(state, &dictionary->logged, rest, pair->value);
    if (slice_equal(pair->key, DICTIONARY_KEY_STREAM_TABLES))
        return apply_stream(dictionary, &reader);
    if (key_after(pair->key, "owner/", &rest)) return owner_apply(state, rest, pair->value);
    if (key_after(pair->key, "drop/", &rest)) return apply_drop(state, key_number(rest), &reader);
    return STATUS_OK; /* Ignore unknown keys, which a later release may have written. */
}

/* ---- lookups ---- */

const struct meta_node *placement_node(const struct placement *placement, uint16_t node) {
    uint32_t low = 0, high = placement->node_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (placement->nodes[middle].node == node) return &placement->nodes[middle];
        if (placement->nodes[middle].node < node)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

const struct configuration_shard *placement_shard(const struct placement *placement,
                                                  uint16_t shard) {
    const struct cluster_configuration sorted = {.shards = placement->shards,
                                                 .shard_count = placement->shard_count};
    return configuration_shard_find(&sorted, shard);
}

const struct meta_table *dictionary_table(const struct meta_dictionary *dictionary,
                                          struct slice database, struct slice name) {
    uint8_t bytes[2 * IDENTIFIER_BYTES_MAX + 1];
    if (database.size + 1 + name.size > sizeof bytes) return NULL;
    if (database.size > 0) memcpy(bytes, database.data, database.size);
    bytes[database.size] = 0;
    if (name.size > 0) memcpy(bytes + database.size + 1, name.data, name.size);
    return slice_map_find(&dictionary->by_name, slice_of(bytes, database.size + 1 + name.size));
}

struct table_definition *meta_table_definition(const struct meta_table *table,
                                               struct arena *arena) {
    struct table_definition *definition;
    enum status status = table_decode(table->definition_bytes, arena, &definition);
    CHECK(status == STATUS_OK); /* The controller validated the definition before it stored it. */
    return definition;
}

uint32_t placement_copies_min(const struct placement *placement,
                              const struct configuration_shard *shard) {
    if (shard->is_retiring) return 1;
    uint32_t member_count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++)
        member_count += placement->nodes[i].group == shard->group;
    return second_copy_is_needed(placement->replicas_wanted, member_count) ? 2 : 1;
}

bool placement_lacks_second_copy(const struct placement *placement,
                                 const struct configuration_shard *shard) {
    return shard != NULL && shard->replica_count == 1 && placement_copies_min(placement, shard) > 1;
}

struct slice placement_encode(const struct placement *placement, struct arena *arena) {
    struct cluster_configuration configuration = {
        .revision = placement->revision,
        .durability = placement->durability,
        .replicas_wanted = placement->replicas_wanted,
        .is_placement_shared = placement->is_shared,
        .format_level = placement->format_level,
        .shard_id_max = placement->shard_id_max,
        .shard_count = placement->shard_count,
        .map_count = META_MAPS,
        .ended_count = placement->ended_count,
        .nodes = arena_array(arena, struct configuration_node, placement->node_count),
        .shards = placement->shards,
        .maps = (struct configuration_map *)(uintptr_t)placement->maps,
        .ended = placement->ended,
        .host_count = placement->host_count,
        .hosts = placement->hosts,
        .cluster_id = placement->dictionary_id,
        .intact_table_id_min = placement->intact_table_id_min,
        .binlog = placement->binlog,
    };
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->departure == DEPARTURE_REMOVED) continue;
        configuration.nodes[configuration.node_count++] = (struct configuration_node){
            node->node,  node->role, node->is_live, node->incarnation,
            node->group, node->name, node->address, (uint8_t)node->speed};
    }
    size_t size = configuration_encoded_size(&configuration);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    configuration_write(&writer, &configuration);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

bool incarnation_is_ended(const struct placement *placement, uint32_t incarnation) {
    for (uint32_t i = 0; i < placement->ended_count; i++)
        if (placement->ended[i] == incarnation) return true;
    return false;
}

bool replica_is_live(const struct placement *placement, uint16_t node, uint32_t incarnation) {
    const struct meta_node *found = placement_node(placement, node);
    return found != NULL && found->is_live && found->incarnation == incarnation &&
           found->incarnation != 0;
}

bool shard_has_live_primary(const struct placement *placement,
                            const struct configuration_shard *shard) {
    return shard != NULL && replica_is_live(placement, shard->primary, shard->primary_incarnation);
}

uint32_t placement_group_count(const struct placement *placement) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        if (placement->shards[i].term == 0) return 0;
        count = MAX(count, placement->shards[i].group);
    }
    return MIN(count, (uint32_t)NODE_GROUPS_MAX);
}

struct slice definition_bytes_of(const struct table_definition *definition, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    table_encode(definition, &bytes);
    return buffer_slice(&bytes);
}
