/* directory.c: records and reports the identity of a storage daemon's files. The invariants are in
 * directory.h. */
#include "storage/node/directory.h"

#include "row/table/dictionary_table.h"
#include "storage/log/checkpoint.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "wire/pack.h"

void directory_open(struct directory *directory, struct chunk_source *source) {
    *directory = (struct directory){0};
    arena_open(&directory->configuration_arena, source, 0);
}

void directory_close(struct directory *directory) { arena_close(&directory->configuration_arena); }

void directory_forget(struct directory *directory) {
    directory->identity = (struct record_identity){0};
    directory->revision = 0;
    directory->configuration = SLICE_EMPTY;
}

/* ---- recovery and checkpoints ---- */

void directory_recover_identity(struct store *store, const struct record_identity *identity) {
    struct record_identity *known = &store->directory.identity;
    struct store_common *common = &store->common;
    if (common->stop_reason != NULL) return;
    if (identity->node != common->options.node) {
        store_stop(
            common, STOP_REFUSED,
            arena_printf(&common->store_arena,
                         "this directory holds the files of daemon %u, but the daemon runs with "
                         "--node=%u. Give each storage daemon its own directory back. If this "
                         "daemon's directory is lost, start it with an empty one, and it "
                         "copies its rows from another replica.",
                         identity->node, common->options.node));
    } else if (known->cluster_id != 0 && known->cluster_id != identity->cluster_id) {
        store_stop(common, STOP_REFUSED,
                   "the checkpoint and the redo log in this directory belong to different "
                   "clusters. Put back this daemon's own files. If they are lost, start it with an "
                   "empty directory, and it copies its rows from another replica.");
    } else if (identity->incarnation >= known->incarnation) {
        *known = *identity;
    }
}

void directory_take_configuration(struct directory *directory, uint64_t revision,
                                  struct slice configuration) {
    if (revision < directory->revision) return;
    directory->revision = revision;
    arena_reset(&directory->configuration_arena);
    directory->configuration = arena_copy(&directory->configuration_arena, configuration);
}

void directory_append_items(const struct directory *directory, struct buffer *items) {
    const struct record_identity *own = &directory->identity;
    const struct item identity = {
        .kind = ITEM_IDENTITY,
        .identity = {own->cluster_id, own->node, own->incarnation, own->nonce}};
    const struct item revision = {.kind = ITEM_REVISION,
                                  .revision = {directory->revision, directory->configuration}};
    if (own->cluster_id != 0) item_append(items, &identity);
    item_append(items, &revision);
}

/* ---- logging ---- */

/* Appends one of the store's own records, and sets its position. Returns false if the redo buffer
 * has no room. */
static bool directory_append(struct store *store, struct record *record, struct effects *out) {
    struct redo *redo = store->common.redo;
    if (!redo_has_room(redo)) return false;
    record->term = 1;
    record->position = redo_appended_position(redo, 0) + 1;
    struct buffer buffer = buffer_of(out->arena);
    if (redo_append(redo, record_append(&buffer, record)) != STATUS_OK) return false;
    redo_applied(redo, 0, record->position);
    store_want_turn_end(&store->common);
    return true;
}

bool directory_record(struct store *store, uint64_t cluster_id, struct effects *out) {
    const struct store_common *common = &store->common;
    CHECK(common->is_recovered && common->incarnation != 0);
    struct record record = {.kind = RECORD_IDENTITY,
                            .identity = {cluster_id, common->options.node, common->incarnation,
                                         common->options.registration_nonce}};
    if (!directory_append(store, &record, out)) return false;
    store->directory.identity = record.identity;
    store->directory.identity_position = record.position;
    return true;
}

bool directory_is_recorded(const struct store *store) {
    CHECK(store->directory.identity_position != 0);
    return redo_synced_position(store->common.redo, 0) >= store->directory.identity_position;
}

void directory_log_configuration(struct store *store, const struct configuration *configuration,
                                 struct effects *out) {
    struct record record = {.kind = RECORD_REVISION,
                            .revision = {configuration->revision, configuration->configuration}};
    directory_take_configuration(&store->directory, configuration->revision,
                                 configuration->configuration);
    if (record_size(&record) > redo_record_bytes_max(store->common.redo))
        record.revision.configuration = SLICE_EMPTY;
    (void)directory_append(store, &record, out);
}

/* ---- reports to the controller ---- */

static uint32_t shard_table_id_max(const struct shard *shard) {
    uint32_t id = 0;
    for (const struct shard_table *table; (table = schema_next(&shard->schema, id + 1)) != NULL &&
                                          table->table_id < DICTIONARY_TABLE_ID;)
        id = table->table_id;
    return id;
}

void directory_describe(const struct store *store, struct register_node *request,
                        struct arena *arena) {
    const struct directory *directory = &store->directory;
    request->seen_revision = directory->revision;
    request->cluster_id = directory->identity.cluster_id;
    request->recorded_incarnation = directory->identity.incarnation;
    request->recorded_nonce = directory->identity.nonce;
    request->is_damaged = directory->damage != NULL;
    request->configuration = arena_copy(arena, directory->configuration);
    struct buffer logs = buffer_of(arena);
    for (uint32_t i = 0; i < store->shard_count && !request->is_damaged; i++) {
        const struct shard *shard = store->shards[i];
        /* A replica that is still copying the shard reports zeros, like one with a new disk, so
         * that it is not chosen as primary. */
        uint64_t position = backup_replica_is_complete(shard) ? shard->log.appended : 0;
        pack_u16(&logs, shard->id);
        pack_u32(&logs, position == 0 ? 0 : shard_log_term(shard, position));
        pack_u64(&logs, position);
        /* Only disaster recovery needs these maxima, and only from a newly started daemon. */
        if (store->common.incarnation != 0) continue;
        request->timestamp_max = MAX(request->timestamp_max, shard->times.max_commit_timestamp);
        request->table_id_max = MAX(request->table_id_max, shard_table_id_max(shard));
    }
    request->stores = buffer_slice(&logs);
}

struct slice directory_log_floors(const struct store *store, struct arena *arena) {
    struct buffer floors = buffer_of(arena);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        if (shard->role.state < SHARD_BACKUP) continue;
        pack_u16(&floors, shard->id);
        pack_u64(&floors, MIN(shard->log.confirmed, shard->log.synced));
    }
    return buffer_slice(&floors);
}
