/* index_lookup.c: routes lookups in a secondary index through the index's table (K3).
 *
 * Each shard indexes its own rows, so a lookup in a secondary index would have to ask every shard.
 * An index table is sharded by the index's key, and each of its entries holds the primary key of a
 * row. A lookup therefore reads the entries first, and then asks only the shards of their rows:
 *
 *     keys --hash--> index table --primary keys--> shards --the same keys--> rows
 *
 * The second request is the one that all shards would have got. Filters, aggregates, limits, locks
 * and the order of the rows thus work as in any other scan.
 *
 *   (INDEX-LOOKUP-1) Entries and rows are read at the same snapshot, and a transaction commits both
 *       together. So the entries name the shard of every committed row that the snapshot sees.
 *   (INDEX-LOOKUP-2) A backfill writes entries after their rows. A snapshot that is older than the
 *       table's definition may therefore lack entries, and does not use the index table.
 *   (INDEX-LOOKUP-3) The entries are read without the transaction's own writes, and each shard in
 *       which it has written to the table is asked too. Its own entries would not do. An UPDATE
 *       makes the newest version of a row visible, whose key may have no entry at the snapshot.
 *   (INDEX-LOOKUP-4) A lookup of one unique key needs no snapshot if one of its two reads decides
 *       the result alone (T8). That is the case if the first finds no entry, or if the second finds
 *       a row. Otherwise the key may have moved in between, and the lookup starts again.
 *   (INDEX-LOOKUP-5) For a locking request the entry is only a guess, and is read without a lock.
 *       A row with the key is the only one, so other shards have nothing to lock. If the guessed
 *       shard has no such row, the caller asks all shards.
 *   (INDEX-LOOKUP-6) A lookup keeps at most VISITS_MAX pairs of a key and a shard in memory. If it
 *       needs more, it asks all shards. So does a lookup in a GLOBAL index whose keys have so many
 *       matches that nearly every shard has one, and it reads no further entries.
 *   (INDEX-LOOKUP-7) Both reads are routed by one bucket map, and follow moved buckets as any scan
 *       does. Only that same map is sure to give the transaction's own rows to the shards that it
 *       has written to. So a transaction that has written under another map asks all shards.
 */
#include "cluster/scan/index_lookup.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "row/table/partition.h"

/* With fewer shards, asking all of them costs at most two more requests. It saves a round trip
 * whenever the statement needs a snapshot anyway. */
#define SHARDS_MIN 5
#define VISITS_MAX (1u << 18)
/* Keys that average this many matches in each shard have rows in nearly all of them. */
#define MATCHES_PER_SHARD_MAX 4
/* The ordinal of a visit that stands for all keys of the scan. */
#define ORDINAL_ALL UINT32_MAX

/* A key that must be looked up in one shard of one partition. */
struct visit {
    uint16_t partition; /* The partition, counted from 1, or 0 for an unpartitioned table. */
    uint16_t shard;
    uint32_t ordinal; /* The index of the key among the scan's keys. */
};

/* A key of the scan, in the forms that the two requests need. */
struct lookup_key {
    struct slice position; /* The packed point or range, as the scan's caller has given it. */
    struct slice entry;    /* The key without NULL markers, by which the index table is sharded. */
};

struct lookup {
    struct txn *txn;
    struct split_spec spec;
    struct arena *arena;
    struct route_map *map; /* The caller of lookup_open must hold it. */
    const struct index_table *index_table;
    struct lookup_key *keys;
    struct partition_set partitions; /* It has no places if the table is not partitioned. */
    struct visit *visits;
    uint32_t visit_count, visit_capacity;
};

bool cluster_uses_index_table(const struct cluster *cluster, const struct table *table,
                              uint32_t index) {
    return cluster_shard_count(cluster, table) >= SHARDS_MIN && table->past == NULL &&
           schema_table_of(table)->index_tables[index].row_partition != NULL &&
           table->definition->indexes[index].state == INDEX_PUBLIC &&
           !cluster_has_lost_entries(cluster, table);
}

/* ---- keys ---- */

/* Reads the next point or range. Returns false unless it covers exactly the index entries that
 * begin with *prefix_out. */
static bool position_take(const struct lookup *lookup, struct reader *reader,
                          struct slice *prefix_out) {
    struct pack_range range;
    if (lookup->spec.position_kind == POSITION_POINTS) return unpack_point(reader, prefix_out);
    if (!unpack_range(reader, &range)) return false;
    *prefix_out = range.lower;
    if (range.flags == RANGE_UPPER_PREFIX) return slice_equal(range.lower, range.upper);
    bool is_half_open = range.flags == RANGE_UPPER_OPEN || range.flags == RANGE_UPPER_NONE;
    const struct slice upper = range.flags == RANGE_UPPER_NONE ? SLICE_EMPTY : range.upper;
    return is_half_open && slice_equal(upper, key_successor(range.lower, lookup->arena));
}

/* Returns false unless every point or range of the scan is one complete key without a NULL. */
static bool lookup_open(struct lookup *lookup, struct txn *txn, const struct split_spec *spec,
                        struct arena *arena) {
    const struct table *table = spec->table;
    *lookup = (struct lookup){.txn = txn, .spec = *spec, .arena = arena, .partitions.count = 1};
    lookup->map = route_map_of(&txn->cluster->route, table);
    if (spec->position_count == 0 || spec->position_count > VISITS_MAX) return false;
    lookup->index_table = &schema_table_of(table)->index_tables[spec->index];
    lookup->keys = arena_array(arena, struct lookup_key, spec->position_count);
    struct reader reader = reader_of(spec->positions);
    for (uint32_t i = 0; i < spec->position_count; i++) {
        const size_t at = spec->positions.size - reader_left(&reader);
        struct buffer entry = buffer_of(arena);
        struct slice key;
        if (!position_take(lookup, &reader, &key) ||
            !key_without_null_markers(table->index_keys[spec->index], key, &entry))
            return false;
        const size_t size = spec->positions.size - reader_left(&reader) - at;
        lookup->keys[i] =
            (struct lookup_key){slice_part(spec->positions, at, size), buffer_slice(&entry)};
    }
    if (table->partitions != NULL)
        lookup->partitions = spec->partitions != NULL
                                 ? *spec->partitions
                                 : partition_set_of(table->partitions->partitioning, NULL, arena);
    return true;
}

/* Returns the number of the lookup's partition `at`, counted as in struct visit. */
static uint16_t lookup_partition(const struct lookup *lookup, uint32_t at) {
    return lookup->spec.table->partitions == NULL ? 0
                                                  : (uint16_t)(lookup->partitions.places[at] + 1);
}

static bool lookup_is_global(const struct lookup *lookup) {
    return lookup->spec.table->definition->indexes[lookup->spec.index].is_global;
}

static bool lookup_is_one_unique_key(const struct lookup *lookup) {
    return lookup->spec.position_count == 1 && lookup->partitions.count == 1 &&
           !lookup_is_global(lookup);
}

static uint16_t shard_of_key(const struct lookup *lookup, uint32_t ordinal) {
    const struct route_map *map = lookup->map;
    return map
        ->shards[route_place(map, lookup->index_table->partition, lookup->keys[ordinal].entry)];
}

/* Returns the shard of the row to which an entry of the index table belongs. */
static uint16_t shard_of_row(const struct lookup *lookup, struct slice entry) {
    const struct route_map *map = lookup->map;
    const struct arena_mark mark = arena_mark(lookup->arena);
    struct buffer key = buffer_of(lookup->arena);
    key_of_row(lookup->index_table->row_partition, entry, &key);
    const uint16_t shard =
        map->shards[route_place(map, lookup->spec.table->partition_key, buffer_slice(&key))];
    arena_release(lookup->arena, &mark);
    return shard;
}

/* ---- grouping keys by shard ---- */

/* Returns false if the lookup has too many visits (INDEX-LOOKUP-6). */
static bool visit_add(struct lookup *lookup, struct visit visit) {
    if (lookup->visit_count == VISITS_MAX) return false;
    lookup->visits = array_grow(lookup->arena, lookup->visits, lookup->visit_count,
                                &lookup->visit_capacity, sizeof *lookup->visits);
    lookup->visits[lookup->visit_count++] = visit;
    return true;
}

static uint64_t visit_rank(const struct visit *visit) {
    return (uint64_t)visit->partition << 48 | (uint64_t)visit->shard << 32 | visit->ordinal;
}

static int visit_order(const void *a, const void *b) {
    const uint64_t left = visit_rank(a), right = visit_rank(b);
    return (left > right) - (left < right);
}

enum lookup_side { SIDE_ENTRIES, SIDE_ROWS };

/* Builds the request for `count` sorted visits to one shard of one partition. */
static struct scan_split split_of_visits(const struct lookup *lookup, const struct visit *visits,
                                         uint32_t count, enum lookup_side side) {
    struct scan_split split = {.shard = visits[0].shard, .partition = visits[0].partition};
    if (visits[count - 1].ordinal == ORDINAL_ALL) {
        split.positions = lookup->spec.positions;
        split.position_count = lookup->spec.position_count;
        return split;
    }
    uint32_t *ordinals = arena_array(lookup->arena, uint32_t, count);
    struct buffer positions = buffer_of(lookup->arena);
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0 && visits[i].ordinal == visits[i - 1].ordinal) continue;
        const struct lookup_key *key = &lookup->keys[visits[i].ordinal];
        ordinals[split.position_count++] = visits[i].ordinal;
        if (side == SIDE_ROWS)
            buffer_append(&positions, key->position);
        else if (lookup_is_global(lookup))
            pack_range(&positions,
                       &(struct pack_range){RANGE_UPPER_PREFIX, key->entry, key->entry});
        else
            pack_point(&positions, key->entry);
    }
    split.positions = buffer_slice(&positions);
    split.ordinals = ordinals;
    return split;
}

/* Turns the visits into one request for each shard of each partition, and empties their list. */
static struct scan_targets targets_of_visits(struct lookup *lookup, enum lookup_side side) {
    const struct visit *visits = lookup->visits;
    const uint32_t count = lookup->visit_count;
    if (count > 1) qsort(lookup->visits, count, sizeof *visits, visit_order);
    struct scan_split *splits = NULL;
    uint32_t split_count = 0, capacity = 0;
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && visits[end].partition == visits[first].partition &&
               visits[end].shard == visits[first].shard)
            end++;
        splits = array_grow(lookup->arena, splits, split_count, &capacity, sizeof *splits);
        splits[split_count++] = split_of_visits(lookup, visits + first, end - first, side);
    }
    lookup->visit_count = 0;
    return (struct scan_targets){.splits = splits, .count = split_count, .map = lookup->map};
}

/* ---- reading entries at a snapshot ---- */

static bool visit_entries(struct lookup *lookup) {
    for (uint32_t i = 0; i < lookup->spec.position_count; i++) {
        const uint16_t shard = shard_of_key(lookup, i);
        for (uint32_t at = 0; at < lookup->partitions.count; at++)
            if (!visit_add(lookup, (struct visit){lookup_partition(lookup, at), shard, i}))
                return false;
    }
    return true;
}

/* Returns whether the transaction may have written rows of the table in this shard. */
static bool has_own_rows(const struct lookup *lookup, const struct txn_shard *shard) {
    return (shard->written_tables & txn_table_bit(lookup->spec.table)) != 0 &&
           route_map_has_shard(lookup->map, shard->shard) && !PLANTED(OMIT_OWN_SHARDS);
}

/* Adds the shards in which the transaction has written to the table (INDEX-LOOKUP-3). */
static bool visit_own_rows(struct lookup *lookup) {
    const struct txn *txn = lookup->txn;
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        if (!has_own_rows(lookup, &txn->shards[i])) continue;
        struct visit visit = {.shard = txn->shards[i].shard, .ordinal = ORDINAL_ALL};
        for (uint32_t at = 0; at < lookup->partitions.count; at++) {
            visit.partition = lookup_partition(lookup, at);
            if (!visit_add(lookup, visit)) return false;
        }
    }
    return true;
}

/* Returns whether the lookup could save requests. It cannot if it must ask nearly all shards for
 * the transaction's own rows, or if so many keys times partitions make it too large. */
static bool lookup_is_worthwhile(const struct lookup *lookup) {
    const struct txn *txn = lookup->txn;
    if (txn->written_map_serial != 0 && txn->written_map_serial != lookup->map->serial)
        return false; /* INDEX-LOOKUP-7 */
    uint32_t own_count = 0;
    for (uint32_t i = 0; i < txn->shard_count; i++)
        own_count += has_own_rows(lookup, &txn->shards[i]);
    return own_count + 2 < lookup->map->shard_count &&
           (uint64_t)lookup->spec.position_count * lookup->partitions.count <= VISITS_MAX;
}

/* Returns the number of entries at which the lookup gives up, or 0 for none (INDEX-LOOKUP-6). */
static uint32_t lookup_entry_limit(const struct lookup *lookup) {
    const uint64_t shard_count = lookup->map->shard_count;
    const uint64_t limit = MATCHES_PER_SHARD_MAX * shard_count * lookup->spec.position_count *
                           lookup->partitions.count;
    return lookup_is_global(lookup) ? (uint32_t)MIN(limit, (uint64_t)VISITS_MAX) : 0;
}

/* Adds a visit for the row of each entry that `scan` returns. Returns END after the last one, and
 * TOO_LARGE if there are too many. */
static enum status visit_rows(struct lookup *lookup, struct scan *scan) {
    struct scan_batch batch;
    enum status status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct scan_row *entry = &batch.rows[i];
            if (entry->ordinal >= lookup->spec.position_count) return STATUS_CORRUPT;
            const struct visit visit = {scan_part_of_row(scan, entry)->partition,
                                        shard_of_row(lookup, entry->bytes), entry->ordinal};
            if (!visit_add(lookup, visit) || lookup->visit_count == scan->spec.row_limit)
                return STATUS_TOO_LARGE;
        }
    return status;
}

/* Reads the entries of all keys at the transaction's snapshot, and sets *targets_io to the shards
 * of their rows. It leaves *targets_io unchanged if the index table cannot help. */
static enum status lookup_at_snapshot(struct lookup *lookup, struct scan_targets *targets_io) {
    struct txn *txn = lookup->txn;
    const struct table *table = lookup->spec.table;
    enum status status = txn_need_snapshot(txn);
    if (status != STATUS_OK) return status;
    bool may_lack_entries = txn->snapshot_schema < table->definition->schema_version &&
                            !PLANTED(TRUST_OLD_SNAPSHOT); /* INDEX-LOOKUP-2 */
    if (may_lack_entries || !lookup_is_worthwhile(lookup) || !visit_entries(lookup))
        return STATUS_OK;
    struct entry_table entries;
    entry_table_open(&entries, table, lookup->spec.index);
    struct scan_targets targets = targets_of_visits(lookup, SIDE_ENTRIES);
    targets.entries_of = &lookup->spec;
    const struct scan_spec spec = {.table = &entries.schema_table.table,
                                   .position_kind =
                                       lookup_is_global(lookup) ? POSITION_RANGES : POSITION_POINTS,
                                   .row_limit = lookup_entry_limit(lookup),
                                   .position_count = lookup->spec.position_count,
                                   .takes_stubs = 1};
    struct scan *scan;
    status = scan_open_targets(txn, &spec, &targets, lookup->arena, &scan);
    if (status == STATUS_OK) {
        status = visit_rows(lookup, scan);
        scan_close(scan);
    }
    if (status == STATUS_END && visit_own_rows(lookup))
        *targets_io = targets_of_visits(lookup, SIDE_ROWS);
    if (status == STATUS_END || status == STATUS_TOO_LARGE) return STATUS_OK;
    txn_set_error(
        txn, &(struct txn_error){.status = status, .table = table, .index = lookup->spec.index});
    return status;
}

/* ---- reading one entry without a snapshot ---- */

enum entry_view { VIEW_COMMITTED, VIEW_DIRTY };

/* Reads the newest version of the entry for the lookup's one unique key. Returns OK and the shard
 * of its row, NOT_FOUND if there is no entry, or CANCELLED. It returns UNAVAILABLE after any
 * refusal, and leaves the retries to the scan that the caller then opens. */
static enum status entry_read_newest(const struct lookup *lookup, enum entry_view view,
                                     uint16_t *shard_out) {
    struct txn *txn = lookup->txn;
    struct cluster *cluster = txn->cluster;
    struct rpc rpc = {.waiter = txn->waiter, .arena = lookup->arena};
    struct buffer point = buffer_of(cluster->out->arena);
    pack_point(&point, lookup->keys[0].entry);
    struct message *message = rpc_to_shard(cluster, &rpc, MESSAGE_READ, shard_of_key(lookup, 0));
    leader_checks_begin(cluster, &rpc, message);
    message->header.scheduling = txn_scheduling(txn);
    message->header.map_version = route_map_version(lookup->map, rpc.shard);
    message->header.schema_version = (uint32_t)lookup->spec.table->definition->schema_version;
    message->read.incarnation = txn->incarnation;
    message->read.is_dirty = view == VIEW_DIRTY;
    message->read.table_id = scan_entry_table_id(&lookup->spec, lookup_partition(lookup, 0));
    message->read.position_kind = POSITION_POINTS;
    message->read.positions = buffer_slice(&point);
    txn->read_count++;
    txn_count_request(txn);
    txn_note_request(txn, rpc.shard);
    enum status status = rpc_wait(cluster, &rpc);
    if (status != STATUS_OK) return status;
    const struct rows *rows = &rpc.answer.rows;
    if (rpc.answer.header.kind != MESSAGE_ROWS || rows->status != STATUS_OK || rows->more)
        return STATUS_UNAVAILABLE;
    struct reader reader = reader_of(rows->rows);
    struct pack_row entry;
    if (!unpack_row(&reader, &entry)) return reader.failed ? STATUS_UNAVAILABLE : STATUS_NOT_FOUND;
    *shard_out = shard_of_row(lookup, entry.bytes);
    return STATUS_OK;
}

/* Looks one unique key up without a snapshot (INDEX-LOOKUP-4). Returns END if that has not decided
 * the result. */
static enum status lookup_newest(const struct lookup *lookup, const struct scan_spec *spec,
                                 struct scan **scan_out) {
    struct scan_split split = {.partition = lookup_partition(lookup, 0),
                               .positions = spec->positions,
                               .position_count = 1};
    enum status status = entry_read_newest(lookup, VIEW_COMMITTED, &split.shard);
    if (status == STATUS_UNAVAILABLE) return STATUS_END;
    if (status == STATUS_CANCELLED) return status;
    const struct scan_targets targets = {
        .splits = &split, .count = status == STATUS_OK, .map = lookup->map};
    status = scan_open_targets(lookup->txn, spec, &targets, lookup->arena, scan_out);
    if (status != STATUS_OK || targets.count == 0) return status;
    status = scan_await_parts(*scan_out);
    bool is_decided = (*scan_out)->parts[0]->state == PART_FULL || PLANTED(TRUST_OLD_ENTRY);
    if (status == STATUS_OK && is_decided) return STATUS_OK;
    scan_close(*scan_out);
    return status == STATUS_OK ? STATUS_END : status;
}

/* Without leases, each of two newest reads would wait for a leader check. A snapshot waits for only
 * one, and the near replicas then answer both reads. */
static bool lookup_prefers_snapshot(const struct lookup *lookup) {
    const struct cluster *cluster = lookup->txn->cluster;
    const struct route_shard *route = route_shard_find(&cluster->route, shard_of_key(lookup, 0));
    return route != NULL && route->nearest != NULL && route->configured->replica_count > 1 &&
           leader_checks_are_needed(cluster, route->shard);
}

enum status index_lookup_open(struct txn *txn, const struct scan_spec *spec,
                              const struct scan_targets *all, struct arena *arena,
                              struct scan **scan_out) {
    const struct split_spec keys = scan_split_spec(spec);
    struct lookup lookup;
    /* An uncommitted row and its entry are written in parallel, so a dirty read could miss it. */
    bool is_usable = !txn_reads_dirty(txn) && lookup_open(&lookup, txn, &keys, arena);
    /* The reply of an aggregate does not tell whether the shard has found a row. */
    if (is_usable && scan_spec_may_be_newest(txn, spec) && lookup_is_one_unique_key(&lookup) &&
        !spec->is_collected && !lookup_prefers_snapshot(&lookup)) {
        enum status status = lookup_newest(&lookup, spec, scan_out);
        if (status != STATUS_END) return status;
    }
    struct scan_targets targets = *all;
    enum status status = is_usable ? lookup_at_snapshot(&lookup, &targets) : STATUS_OK;
    if (status != STATUS_OK) return status;
    if (targets.splits == NULL && targets.count > 0)
        targets = scan_targets_everywhere(all->map, &keys, arena);
    return scan_open_targets(txn, spec, &targets, arena, scan_out);
}

enum status index_lookup_guess(struct txn *txn, const struct split_spec *spec, struct arena *arena,
                               uint16_t *shard_out) {
    struct lookup lookup;
    if (!cluster_uses_index_table(txn->cluster, spec->table, spec->index) ||
        !lookup_open(&lookup, txn, spec, arena) || !lookup_is_one_unique_key(&lookup))
        return STATUS_NOT_FOUND;
    /* A dirty read also finds the rows that this transaction has inserted. */
    route_map_hold(lookup.map);
    enum status status = entry_read_newest(&lookup, VIEW_DIRTY, shard_out);
    route_map_release(lookup.map);
    return status == STATUS_UNAVAILABLE ? STATUS_NOT_FOUND : status;
}
