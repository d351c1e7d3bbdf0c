/* meta/state/state.h: the controller's durable state, as key-value pairs and as structs.
 *
 * The placement is one value of the configuration store, which packs these pairs
 * (meta/core/placement_store.h):
 *
 *     key                 value (little endian; a string has a varint length)
 *     cluster             u8 durability, u8 replicas per shard, u16 storage nodes, u32 last
 *                         incarnation, u64 revision, u64 dictionary id, u8 whether the system shard
 *                         has the dictionary, u64 timestamp floor, u32 table id floor
 *     node/00011          u8 role, u8 live, u32 incarnation, u16 group, u64 nonce, name, address,
 *                         host, u32 recorded incarnation, u64 its nonce, u64 highest revision that
 *                         the node can have seen, u8 departure, u16 group that the node has left,
 *                         u8 whether it leaves alone, u8 whether it is displaced, u8 speed,
 *                         u8 whether it is given up, u32 incarnation that must seal its logs,
 *                         u8 whether it has
 *     shard/00001         u16 group, u32 term, u32 version, u16 primary, u32 its incarnation,
 *                         u8 durability, u8 count, in-sync (u16 node, u32 incarnation) ..,
 *                         u32 ownership version, u8 stage
 *     map/00000           u32 version, u16 runs, (u16 buckets, u16 shard) ..
 *     wanted              the bucket map that the moves work towards, in the same form
 *     shape               u16 highest shard id, u8 is paused, u8 plan is due, u8 repair is due,
 *                         u32 lowest intact table id
 *     ended               u32 ended incarnation of a SQL daemon ..
 *     host/00001          the record of a host (wire/host.c)
 *     tokens              (32 bytes of SHA-256, u64 expiry in seconds since 1970) ..
 *     leader              u16 leading controller, u32 its epoch, u8 whether the placement has
 *                         moved to the shared store
 *     level               u8 format level, u16 version of the collation weights
 *     restarts            u64 id of the command that restarts the nodes, its description
 *     zone                the zone that primaries prefer (E8)
 *     repair              u32 delay in seconds, u8 whether repairs are suspended (E15)
 *     copies              u8 whether a copy of the dictionary may lack a change (R16)
 *     binlog              the stream and its nodes (wire/binlog_state.c)
 *     floor/00011         how far the node's logs have been (meta/member/log_floor.c)
 *
 * The dictionary is a table of the system shard (V7).
 *
 *     epoch               written by the shard (storage/txn/dictionary.c)
 *     copied              the age of a copy in another shard (meta/dictionary/dictionary_copy.h)
 *     statement/NONCE     the database and text of a running job's statement, for the history
 *     logged/NONCE        what that statement adds to the binlog (binlog_statement.c)
 *     stream/statement, stream/tables    for the stream nodes (row/table/dictionary_table.h)
 *     dictionary          u32 version, u32 next table id
 *     database/NAME       u32 version, bytes
 *     table/0000000017    u32 version, u32 next index id, definition (row/table/table.h)
 *     object/DB\0NAME     u32 version, bytes
 *     owner/KIND KEY      the account that is charged for that entry (meta/state/owner.h)
 *     job/00001           the schema change in progress in that slot (meta/job/job.c)
 *     drop/0000000017     u32 first version without the table, u32 id of an index table ..
 *                         or: u32 first version without some of the table's columns, u8 1
 *                         The first form ends with u8 2 if no client has seen the table.
 *     released            u32 version up to which the history needs no drop (H5)
 *     done/00017          a recent DDL result: u64 sequence number, u64 nonce, u8 status,
 *                         u32 version, u32 table
 *
 *   (STATE-1) A decision changes either the placement or the dictionary. The former compares the
 *       revision of the stored value, and the latter the dictionary's epoch and revision. So two
 *       controllers can never both commit a decision that is based on the same state.
 *   (STATE-2) The in-memory state changes only through pairs that are committed. The same
 *       function, state_apply, handles pairs that were loaded and pairs that were just written.
 */
#ifndef META_STATE_STATE_H
#define META_STATE_STATE_H

#include "base/map.h"
#include "base/slice_map.h"
#include "meta/meta.h"
#include "meta/state/owner.h"
#include "row/table/table.h"
#include "wire/join.h"
#include "wire/pack.h"

#define META_NODES_STORED_MAX (META_NODES_MAX + NODES_MAX + SQL_NODES_MAX + NODE_STREAM_COUNT)
#define META_ENDED_MAX        4096
#define META_DONE_MAX         4096
#define META_JOBS_MAX         64
#define JOIN_TOKENS_MAX       16
#define META_MAPS             2
#define REVISION_ANY          UINT64_MAX
#define STATE_KEY_DICTIONARY  SLICE_LITERAL("dictionary")
#define STATE_KEY_LEVEL       SLICE_LITERAL("level")
#define STATE_KEY_RELEASED    SLICE_LITERAL("released")

/* How far a node has got in leaving the cluster. These values are stored, so keep their order. */
enum departure { DEPARTURE_NONE, DEPARTURE_LEAVING, DEPARTURE_EXITING, DEPARTURE_REMOVED };

struct meta_node {
    uint16_t node;
    uint8_t role;
    bool is_live;
    uint32_t incarnation;
    uint16_t group;
    /* Identifies the registration request for which the node got its `incarnation` number, so that
     * a repeated request keeps that number. */
    uint64_t nonce;
    struct slice name, address;
    struct slice host; /* The name of the node's host. It is a label, not a network address. */
    /* The availability zone of the node's host, or empty. It is copied from the host's record. */
    struct slice zone;
    /* The last registration that a storage node has confirmed as written to its data directory. A
     * directory that shows an earlier one is an old copy. */
    uint32_t recorded_incarnation;
    uint64_t recorded_nonce;
    /* The newest placement revision that the node can have seen. If it reports a later one, our
     * placement is an old copy. REVISION_ANY while this leader is sending it updates. */
    uint64_t revision_max;
    enum departure departure;
    /* The node group that this node has left, until it has erased that group's rows. Else 0. */
    uint16_t left_group;
    bool leaves_alone; /* Only this daemon leaves the cluster, and its host stays. */
    bool is_displaced; /* It is being replaced in its group, to free it for another group. */
    enum node_speed speed;
    bool is_given_up; /* It has been dead or slow for so long that its replicas move (E15). */
    /* The last incarnation that was told to seal its logs, or 0, and whether it has done so
     * (E16). */
    uint32_t sealing_incarnation;
    bool is_sealed;
};

/* Returns whether a storage node has written its current registration number (incarnation) to disk.
 * Only then may it be an in-sync replica, or an old copy of its files could pass as current
 * (N4a). */
static inline bool meta_node_is_admitted(const struct meta_node *node) {
    return node->incarnation != 0 && node->recorded_incarnation == node->incarnation;
}

/* Returns whether the planners may count on a storage node to hold replicas. */
static inline bool meta_node_stays(const struct meta_node *node) {
    return node->departure == DEPARTURE_NONE && !node->is_given_up;
}

static inline bool meta_node_is_departing(const struct meta_node *node) {
    return node->departure == DEPARTURE_LEAVING || node->departure == DEPARTURE_EXITING;
}

/* Returns whether the nodes are in one zone. A host without a label is a zone of its own (E8). */
static inline bool meta_nodes_share_zone(const struct meta_node *a, const struct meta_node *b) {
    return slice_equal(a->zone, b->zone) && (a->zone.size > 0 || slice_equal(a->host, b->host));
}

/* A token with which hosts may join the cluster (meta/member/hosts.h). */
struct join_token {
    uint8_t hash[JOIN_TOKEN_HASH_BYTES];
    uint64_t expires_at_s; /* Seconds since 1970. */
};

/* The cluster's nodes, shards and bucket maps, which the controller sends to all nodes in
 * CONFIGURATION messages. */
struct placement {
    bool is_formed;
    uint8_t durability, replicas_wanted;
    bool has_default_replicas; /* The operator has never given a number (REPLICA-COUNT-1). */
    uint16_t storage_nodes;    /* The storage nodes from which the groups were first formed. */
    uint32_t incarnation_last;
    uint64_t revision;
    /* A random number that ties this placement to its dictionary in the system shard, or 0. */
    uint64_t dictionary_id;
    bool has_dictionary;   /* The system shard has the whole dictionary. */
    bool has_lagging_copy; /* Another group's copy of the dictionary may lack a change (R16). */
    /* The system shard continues from an old log, and its accounts are not suspended yet (R9). */
    bool is_dictionary_rolled_back;
    /* After `tessera recover`, new timestamps and table ids must exceed these, to avoid reuse. */
    uint64_t timestamp_floor;
    uint32_t table_id_floor;
    uint32_t intact_table_id_min; /* See struct cluster_configuration. */
    uint16_t leader;              /* The controller that was last elected, or 0. */
    uint32_t epoch;               /* That leader's election term, which rises with each election. */
    bool is_shared;               /* The placement has migrated from meta.sqlite to etcd. */
    uint8_t format_level;         /* The newest version of the data formats that nodes may write. */
    uint16_t weights_version;     /* The version of the collation tables that built all keys. */
    /* The id and description of the command that holds the lease for a rolling restart, or 0. */
    uint64_t restarter;
    struct slice restarter_name;
    struct slice primary_zone; /* The zone that primaries prefer, or empty (E8). */
    uint32_t repair_delay_s;   /* How long a node may be dead or slow before it is given up. */
    bool are_repairs_suspended;
    struct binlog_state binlog;
    uint32_t node_count, shard_count, ended_count;
    struct meta_node *nodes; /* Sorted by node number, with capacity META_NODES_STORED_MAX. */
    struct configuration_shard *shards; /* Sorted by shard number, with capacity shard_capacity. */
    uint32_t shard_capacity;
    /* The registration numbers (incarnations) of SQL daemons that are dead, sorted, with capacity
     * META_ENDED_MAX. */
    uint32_t *ended;
    struct configuration_map maps[META_MAPS];
    /* The shard that should own each hash bucket of user rows after rebalancing, or NULL. */
    const uint16_t *wanted;
    uint16_t shard_id_max; /* The highest id that a shard has ever had. */
    bool is_paused;        /* The operator has paused rebalancing. */
    bool is_plan_due;      /* The node groups have changed, so `wanted` must be computed again. */
    bool is_repair_due;    /* After `tessera recover`, a bucket may have no owner or two. */
    /* hosts[i] has the number i + 1. Only decision_put_host may change a proposed record. */
    struct host_record *hosts;
    uint32_t host_count, token_count;
    struct join_token tokens[JOIN_TOKENS_MAX];
};

struct meta_database {
    struct slice name, bytes;
    uint32_t version;
};
/* A table in the dictionary. Its definition stays encoded to save memory, and meta_table_definition
 * decodes it on demand. */
struct meta_table {
    uint32_t id, version, next_index_id;
    struct slice key; /* The database name, a zero byte, and the table name. */
    struct slice database, name;
    struct slice definition_bytes;
    size_t size; /* The size of the allocation, which also holds the bytes of the slices. */
    /* The entries that list this table under its foreign keys' parents. */
    struct child_link *links;
    uint32_t link_count;
};
/* A dictionary entry whose bytes only SQL daemons interpret, such as a view or an account. */
struct meta_object {
    struct slice key; /* The database name, a zero byte, and the object name. */
    struct slice bytes;
    uint32_t version;
};
/* A dropped table whose rows the shards still have to delete, or a table whose dropped columns they
 * may free. */
struct meta_drop {
    uint32_t table_id;
    uint32_t version;
    uint32_t index_tables[TABLE_INDEX_COUNT_MAX];
    uint32_t index_table_count;
    bool is_of_columns; /* The table stays, and only its dropped columns are freed. */
    bool was_hidden;    /* No client has seen the table, so the history does not keep it. */
};
/* The last byte of the stored value of a drop, if it has one. */
enum drop_mark { DROP_OF_COLUMNS = 1, DROP_OF_HIDDEN = 2 };
/* The result of a finished DDL request, kept so that a repeated request gets the same reply. */
struct meta_done {
    uint64_t nonce;
    uint8_t status;
    uint32_t version, table_id;
};

struct meta_dictionary {
    uint32_t version, next_table_id;
    struct slice_map databases; /* Maps a name to its struct meta_database. */
    struct map tables;          /* Maps a table id to its struct meta_table. */
    struct slice_map by_name;   /* Maps meta_table.key to its struct meta_table. */
    struct slice_map parents;   /* Maps a table's name to the tables that reference it. */
    struct slice_map objects;   /* Maps meta_object.key to its struct meta_object. */
    /* Maps the nonce of a running DDL request to its SQL text, in a struct meta_object. */
    struct map statements;
    struct map logged; /* Maps the same nonce to the event that the request adds to the binlog. */
    /* The binlog that is being given all table definitions, and the last table id that it got. */
    uint32_t stream_generation, stream_table_id;
    struct map drops;          /* Maps a table id to its struct meta_drop. */
    uint32_t released_version; /* The history has given up the drops up to this version (H5). */
    /* The encoded schema change jobs. A free slot has an empty slice. */
    struct slice jobs[META_JOBS_MAX];
    uint32_t job_count;
    /* A ring of the results of the last META_DONE_MAX DDL requests. */
    struct meta_done *done;
    struct map done_by_nonce;
    uint64_t done_sequence; /* The sequence number of the next result. */
};

struct meta_state {
    struct chunk_source *source;
    struct arena state_arena; /* Holds the placement, and is freed when that is reloaded. */
    struct placement placement;
    uint16_t *map_entries; /* The storage for all bucket maps, including placement.wanted. */
    struct meta_dictionary dictionary;
    struct owner_ledger ledger;
};

void state_open(struct meta_state *state, struct chunk_source *source);
void state_close(struct meta_state *state);
/* These empty the placement or the dictionary before it is loaded again. */
void state_clear_placement(struct meta_state *state);
void state_clear_dictionary(struct meta_state *state);
/* Returns whether the key belongs to the placement and not to the dictionary. */
bool state_key_is_placement(struct slice key);
/* Returns whether the key holds a node's last known log positions, which state_apply ignores. */
bool state_key_is_floor(struct slice key, uint16_t *node_out);
/* Applies a committed key-value pair to the in-memory state (STATE-2). An empty value deletes the
 * key. Returns STATUS_CORRUPT if the value cannot be decoded. */
MUST_USE enum status state_apply(struct meta_state *state, const struct config_store_pair *pair);

/* One atomic change of the placement or of the dictionary, under construction. It has the key-value
 * pairs to write, and the state of nodes and shards (`proposed`) that will result from them. */
struct decision {
    struct meta_state *state;
    struct arena *arena;
    struct placement proposed;
    bool is_placement_changed, is_dictionary_changed;
    /* The decision declares a SQL daemon dead, or replaces its registration by a new one. */
    bool has_ended_daemon;
    /* The change enlarges the dictionary, so it may not use the system shard's memory reserve. */
    bool is_growth;
    struct buffer history; /* The DDL statements that finish here, for the DDL history. */
    /* The values after this decision. */
    uint32_t dictionary_version, next_table_id, released_version;
    /* Maps a key to its struct config_store_pair, until decision_finish. */
    struct slice_map by_key;
    struct config_store_pair *pairs; /* The pairs to write. Set by decision_finish. */
    uint32_t pair_count;
};
void decision_open(struct decision *decision, struct meta_state *state, struct arena *arena);
/* These return a node or shard of the proposed placement, or NULL. After changing it, the caller
 * must call decision_put_node or decision_put_shard. */
struct meta_node *proposed_node(struct decision *decision, uint16_t node);
struct configuration_shard *proposed_shard(struct decision *decision, uint16_t shard);
/* Adds a node to the proposed placement, which must have capacity for it. */
struct meta_node *proposed_add_node(struct decision *decision, uint16_t node);
/* Appends a shard with a higher id than all others. This may move the proposed shards. */
void proposed_add_shard(struct decision *decision, const struct configuration_shard *shard);
/* Removes a shard from the proposed placement and from the store. */
void decision_remove_shard(struct decision *decision, uint16_t shard);
void decision_put_node(struct decision *decision, const struct meta_node *node);
void decision_put_shard(struct decision *decision, const struct configuration_shard *shard);
/* Writes the proposed leader, epoch and is_shared, without raising the placement's revision. */
void decision_put_leader(struct decision *decision);
void decision_put_level(struct decision *decision);
/* Writes the holder of the lease for rolling restarts, without raising the revision. */
void decision_put_restarter(struct decision *decision);
void decision_put_primary_zone(struct decision *decision);
void decision_put_repair(struct decision *decision);
void decision_put_default_replicas(struct decision *decision);
void decision_put_binlog(struct decision *decision);
void decision_put_map(struct decision *decision, uint32_t number);
/* Writes the target bucket map of rebalancing, which is proposed.wanted. */
void decision_put_wanted(struct decision *decision);
/* Writes the proposed shard_id_max, is_paused, is_plan_due, is_repair_due and
 * intact_table_id_min. */
void decision_put_rebalance(struct decision *decision);
/* Replaces the host's record in the proposed placement, or appends it if the host is new. */
void decision_put_host(struct decision *decision, const struct host_record *host);
void decision_put_copies(struct decision *decision);
void decision_put_tokens(struct decision *decision);
/* Removes all nodes, shards and log positions from the proposed placement and from the store. The
 * caller must reload the store afterwards, because state_apply cannot remove nodes. */
void decision_clear_placement(struct decision *decision);
void decision_put_floors(struct decision *decision, uint16_t node, struct slice floors);
void decision_end_incarnation(struct decision *decision, uint32_t incarnation);
/* Raises the dictionary version and returns it. Call it before the functions below that write
 * dictionary entries, because they stamp the entries with that version. */
uint32_t decision_next_version(struct decision *decision);
uint32_t decision_next_table_id(struct decision *decision);
void decision_put_database(struct decision *decision, struct slice name, struct slice bytes);
void decision_drop_database(struct decision *decision, struct slice name);
void decision_put_table(struct decision *decision, uint32_t id, uint32_t next_index_id,
                        struct slice definition);
/* Returns the table's definition with the decision's changes so far, or an empty slice if the
 * decision drops it. */
struct slice decision_table(const struct decision *decision, const struct meta_table *table);
/* Removes a table from the dictionary but keeps its rows, which another definition takes over. */
void decision_forget_table(struct decision *decision, uint32_t id);
void decision_drop_table(struct decision *decision, const struct meta_table *table);
void decision_put_object(struct decision *decision, struct slice key, struct slice bytes);
void decision_drop_object(struct decision *decision, struct slice key);
/* Writes the record of which account is charged for a dictionary entry. `key` is the complete key
 * in the dictionary, and an empty `owner` deletes the record. */
void decision_put_owner(struct decision *decision, struct slice key, struct slice owner);
void decision_put_job(struct decision *decision, uint16_t slot, struct slice job);
/* Schedules a table and the internal tables of its unique indexes to be dropped in the shards, once
 * no SQL daemon uses a dictionary version from before this decision. It ignores drop->version. */
void decision_put_drop(struct decision *decision, const struct meta_drop *drop);
/* Schedules the message that lets the shards free the dropped columns of a physical table. */
void decision_put_reclaim(struct decision *decision, uint32_t table_id);
void decision_end_drop(struct decision *decision, uint32_t table_id);
void decision_put_released(struct decision *decision, uint32_t version);
/* Remembers the text of an accepted request until decision_put_done ends that request. If it ends
 * with STATUS_OK, the text becomes a row of the dictionary's history. */
void decision_put_statement(struct decision *decision, const struct ddl *ddl);
void decision_put_done(struct decision *decision, const struct meta_done *done);
/* Adds or replaces the pair for a key. An empty value deletes it. Both slices are borrowed. */
void decision_put(struct decision *decision, struct slice key, struct slice value);
/* Adds the updated version counters, and collects all changes in `pairs`. Call it exactly once,
 * before the decision is written. Returns false if there is nothing to write. */
bool decision_finish(struct decision *decision);
struct slice object_key(struct arena *arena, struct slice database, struct slice name);

/* Encodes the placement for a CONFIGURATION message, in the arena. */
struct slice placement_encode(const struct placement *placement, struct arena *arena);
const struct meta_node *placement_node(const struct placement *placement, uint16_t node);
const struct configuration_shard *placement_shard(const struct placement *placement,
                                                  uint16_t shard);
/* Returns whether a new system shard is still getting the tables of a lost one (R16). */
static inline bool placement_replaces_system_shard(const struct placement *placement) {
    return placement->shard_count > 0 && placement->shards[0].is_loading;
}
void placement_remove_shard(struct placement *placement, uint16_t shard);
/* Returns whether this registration (incarnation) of a SQL daemon was declared dead or has been
 * replaced by a later one. */
bool incarnation_is_ended(const struct placement *placement, uint32_t incarnation);
/* Returns whether this registration (incarnation) is the node's latest, and not declared dead. */
bool replica_is_live(const struct placement *placement, uint16_t node, uint32_t incarnation);
/* Returns whether the shard exists and its primary is live. `shard` may be NULL. */
bool shard_has_live_primary(const struct placement *placement,
                            const struct configuration_shard *shard);
/* Returns the highest number of a node group, or 0 until every shard has had a primary. Lower
 * numbers may be unused. */
uint32_t placement_group_count(const struct placement *placement);
/* Returns the number of replicas that the shard needs for a commit, which is 1 or 2 (R18). */
uint32_t placement_copies_min(const struct placement *placement,
                              const struct configuration_shard *shard);
/* Returns whether the shard has too few in-sync replicas for a commit. `shard` may be NULL. */
bool placement_lacks_second_copy(const struct placement *placement,
                                 const struct configuration_shard *shard);
struct slice definition_bytes_of(const struct table_definition *definition, struct arena *arena);
struct table_definition *meta_table_definition(const struct meta_table *table, struct arena *arena);
const struct meta_table *dictionary_table(const struct meta_dictionary *dictionary,
                                          struct slice database, struct slice name);

/* ---- the statements of the binlog (binlog_statement.c) ---- */

/* Saves the binlog event of an accepted DDL request until the statement takes effect. */
void stream_on_request(struct decision *decision, const struct ddl *ddl);
/* Emits the saved binlog event, because the schema change becomes visible before its job ends. */
void stream_on_visible(struct decision *decision, uint64_t nonce);
/* Ends a DDL request in the binlog: publishes its event, or an undo event if it failed late. */
void stream_on_done(struct decision *decision, const struct meta_done *done);

/* ---- the tables whose foreign keys reference a table (child_index.c) ---- */

/* Indexes a table by the tables that it references. Returns CORRUPT if it cannot be decoded. */
MUST_USE enum status child_index_add(struct meta_state *state, struct meta_table *table);
void child_index_remove(struct meta_state *state, struct meta_table *table);

/* An iterator over the tables with foreign keys to one table. state_apply invalidates it. */
struct child_cursor {
    const struct list *children;
    struct list_link *next;
};
/* Starts to iterate over the tables that reference the table `key` (database, 0, name). */
struct child_cursor child_index_seek(const struct meta_dictionary *dictionary, struct slice key);
const struct meta_table *child_index_next(struct child_cursor *cursor);
/* Returns whether a table that references `key` has changed after dictionary version `version`. */
bool child_index_has_newer(const struct meta_dictionary *dictionary, struct slice key,
                           uint32_t version);

/* ---- requests with a list of changes (ddl_list.c) ---- */

/* An iterator over the changes of a request. A request that is not a DDL_LIST has one change. */
struct ddl_parts {
    const struct ddl *request;
    struct reader reader;
    uint32_t count;
};
struct ddl_parts ddl_parts_of(const struct ddl *request);
/* Returns the next change in the form of a request of its own, or false after the last one. */
bool ddl_parts_next(struct ddl_parts *parts, struct ddl *part_out);
/* Returns the definition in a request or change that defines a table. */
struct slice ddl_definition_of(const struct ddl *ddl);
/* Adds all changes of the request to the decision, or refuses it and adds none. */
MUST_USE enum status ddl_list_decide(struct decision *decision, const struct ddl *request);

#endif
