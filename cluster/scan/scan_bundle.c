/* scan_bundle.c: sends the first reads of several scans in one request, and serves the scans from
 * its reply (K6).
 *
 *   (SCAN-BUNDLE-1) A bundle only saves requests. A scan that it has not answered sends its own, so
 *       this file handles no refusal, failover or move.
 *   (SCAN-BUNDLE-2) A reply without a snapshot is used only if it has all rows of all the
 *       statement's scans (T8). It is kept until the statement ends, because a scan may run several
 *       times.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/join.h"
#include "cluster/scan/scan.h"
#include "wire/bundle.h"

/* A scan with larger keys or parameters gains little, and would make the request too large. */
#define READ_BYTES_MAX (16 * KIB)

struct bundled_read {
    struct scan_spec *spec;
    struct scan_split split;
    struct rows reply;
};

/* The reads that go to one shard. */
struct shard_bundle {
    struct txn *txn;
    struct arena *arena;
    struct route_map *map;
    struct bundled_read *reads;
    uint32_t count, answered_count;
};

static bool reply_is_complete(const struct rows *reply) {
    return reply->more == ROWS_MORE_NONE && !reply->has_stubs;
}

static bool find_only_split(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                            struct scan_split *out) {
    const struct split_spec search = scan_split_spec(spec);
    struct scan_split one;
    uint32_t count;
    const struct scan_split *splits = scan_split(txn->cluster, &search, arena, &one, &count);
    if (count == 1) *out = splits[0];
    return count == 1;
}

/* ---- sending ---- */

bool txn_may_bundle(const struct txn *txn) {
    return txn_may_push_joins(txn) && txn->cluster->route.configuration != NULL;
}

static void bundle_offer(struct shard_bundle *bundle, struct scan_spec *spec) {
    const struct scan_join *join = spec->join;
    const size_t bytes =
        spec->positions.size + spec->program.size + spec->parameters.size +
        (join == NULL ? 0 : join->program.size + join->parameters.size + join->joins.size);
    struct bundled_read *read = &bundle->reads[bundle->count];
    read->spec = spec;
    bundle->count += bytes <= READ_BYTES_MAX && spec->table->past == NULL &&
                     spec->parameters.size <= bundle->txn->cluster->options.row_bytes_max &&
                     find_only_split(bundle->txn, spec, bundle->arena, &read->split) &&
                     read->split.shard == bundle->reads[0].split.shard;
}

static void bundle_take_replies(struct shard_bundle *bundle, const struct rows *answer) {
    struct reader replies = reader_of(answer->rows);
    if (bundle->count == 1) bundle->reads[bundle->answered_count++].reply = *answer;
    while (bundle->answered_count < bundle->count &&
           bundle_unpack_rows(&replies, &bundle->reads[bundle->answered_count].reply))
        bundle->answered_count++;
    bundle->txn->read_bytes += answer->rows.size;
}

/* Sends the request of the first scan with those of the others, and waits for the reply. */
static enum status bundle_exchange(struct shard_bundle *bundle, struct scan **scans) {
    struct buffer others = buffer_of(bundle->txn->cluster->out->arena);
    for (uint32_t i = 1; i < bundle->count; i++) {
        struct message read = {0};
        scan_part_fill_read(scans[i]->parts[0], NULL, &read);
        bundle_pack_read(&others, &read);
    }
    struct scan_part *part = scans[0]->parts[0];
    part->rpc.arena = bundle->arena;
    scans[0]->bundle = buffer_slice(&others);
    enum status status = scan_part_request(part);
    if (status == STATUS_OK) status = rpc_wait(bundle->txn->cluster, &part->rpc);
    txn_note_request(bundle->txn, part->shard);
    if (status == STATUS_OK && part->rpc.answer.header.kind == MESSAGE_ROWS &&
        rpc_status(&part->rpc) == STATUS_OK)
        bundle_take_replies(bundle, &part->rpc.answer.rows);
    return status == STATUS_UNAVAILABLE ? STATUS_OK : status; /* SCAN-BUNDLE-1 */
}

static bool part_is_refused_nearby(const struct scan_part *part) {
    return part->target == TARGET_NEAR_BACKUP && part->rpc.state == RPC_ANSWERED &&
           rpc_status(&part->rpc) == STATUS_BUSY;
}

static enum status bundle_send(struct shard_bundle *bundle, enum scan_extent extent) {
    struct scan *scans[BUNDLE_READS_MAX] = {0};
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bundle->count && status == STATUS_OK; i++) {
        struct bundled_read *read = &bundle->reads[i];
        const struct scan_targets targets = {
            .splits = &read->split, .count = 1, .map = bundle->map, .is_bundled = true};
        read->spec->extent = extent;
        read->spec->counting = SCAN_UNCOUNTED;
        status = expiry_await_time(bundle->txn, read->spec->table);
        if (status == STATUS_OK)
            status = scan_open_targets(bundle->txn, read->spec, &targets, bundle->arena, &scans[i]);
    }
    if (status == STATUS_OK) status = bundle_exchange(bundle, scans);
    if (status == STATUS_OK && part_is_refused_nearby(scans[0]->parts[0])) {
        scans[0]->parts[0]->avoids_backups = true; /* SCAN-9 */
        status = bundle_exchange(bundle, scans);
    }
    for (uint32_t i = 0; i < bundle->count && scans[i] != NULL; i++) scan_close(scans[i]);
    /* A table that is newer than the snapshot is an error only if its scan runs. */
    return status == STATUS_OLD_SNAPSHOT ? STATUS_OK : status;
}

static enum status bundle_send_newest(struct shard_bundle *bundle) {
    for (uint32_t i = 0; i < bundle->count; i++)
        if (txn_hides_expired(bundle->txn, bundle->reads[i].spec->table))
            return STATUS_OK; /* X17 */
    const enum status status = bundle_send(bundle, SCAN_WHOLE_STATEMENT);
    for (uint32_t i = 0; i < bundle->count; i++)
        if (i >= bundle->answered_count || !reply_is_complete(&bundle->reads[i].reply))
            bundle->answered_count = 0; /* SCAN-BUNDLE-2 */
    return status;
}

/* Returns whether the transaction's locked rows may answer the scan without a request (X18). */
static bool may_be_cached(struct txn *txn, const struct scan_spec *spec) {
    return spec->position_kind == POSITION_POINTS && txn->row_cache.tables != NULL &&
           row_cache_table(txn, spec->table) != NULL;
}

enum status scan_read_bundle(struct txn *txn, struct scan_spec *specs_io, uint32_t count,
                             enum scan_extent extent, struct arena *arena) {
    CHECK(count > 0 && count <= BUNDLE_READS_MAX);
    struct shard_bundle bundle = {
        .txn = txn, .arena = arena, .reads = arena_array(arena, struct bundled_read, count)};
    txn_classify(txn, count, SHORT_READ_KEYS_MAX);
    bundle.map = route_map_hold(route_map_of(&txn->cluster->route, specs_io[0].table));
    bool is_cached = true;
    for (uint32_t i = 0; i < count; i++) {
        bundle_offer(&bundle, &specs_io[i]);
        is_cached &= may_be_cached(txn, &specs_io[i]);
    }
    enum status status = STATUS_OK;
    if ((extent == SCAN_WHOLE_STATEMENT || PLANTED(BUNDLE_PART_NEWEST)) && bundle.count == count &&
        txn_may_read_newest(txn))
        status = bundle_send_newest(&bundle);
    if (status == STATUS_OK && bundle.answered_count == 0 && bundle.count > 1 && !is_cached)
        status = bundle_send(&bundle, SCAN_PART);
    route_map_release(bundle.map);
    for (uint32_t i = 0; i < bundle.answered_count; i++)
        bundle.reads[i].spec->bundled = &bundle.reads[i];
    return status;
}

/* ---- serving scans ---- */

static bool next_range(struct reader *positions, enum position_kind kind, struct pack_range *out) {
    if (kind == POSITION_RANGES) return unpack_range(positions, out);
    *out = (struct pack_range){.flags = RANGE_UPPER_PREFIX};
    return unpack_point(positions, &out->lower);
}

/* Returns -1, 0 or 1, as the key is below, in or above a point or a range of access_pack. */
static int key_place(struct slice key, const struct pack_range *range) {
    if (slice_compare(key, range->lower) < 0) return -1;
    if (range->flags & RANGE_UPPER_PREFIX) return !slice_has_prefix(key, range->lower);
    return (range->flags & RANGE_UPPER_NONE) == 0 && slice_compare(key, range->upper) >= 0;
}

/* Keeps the rows of a reply with keys that lie in the spec's positions. Both lists are sorted. */
static void reply_narrow(struct rows *reply_io, const struct scan_spec *spec, struct arena *arena) {
    const int after = (spec->flags & READ_DESCENDING) != 0 ? -1 : 1;
    struct reader rows = reader_of(reply_io->rows), positions = reader_of(spec->positions);
    struct buffer kept = buffer_of(arena);
    struct pack_range range;
    struct pack_row row = {0};
    bool has_row = unpack_row(&rows, &row);
    reply_io->row_count = 0;
    for (uint32_t i = 0; next_range(&positions, spec->position_kind, &range); i++) {
        for (; has_row; has_row = unpack_row(&rows, &row)) {
            struct reader bytes = reader_of(row.bytes);
            const int place = key_place(reader_take(&bytes, reader_u16(&bytes)), &range);
            if (place == after) break;
            if (place != 0) continue;
            pack_row(&kept, i, reader_take(&bytes, reader_left(&bytes)));
            reply_io->row_count++;
        }
    }
    reply_io->rows = buffer_slice(&kept);
}

static bool read_serves(const struct bundled_read *read, const struct scan_spec *spec) {
    const struct scan_spec *sent = read->spec;
    if ((sent->flags ^ spec->flags) & READ_DESCENDING) return false;
    if ((sent->flags & READ_WITH_KEYS) == 0)
        return slice_equal(sent->positions, spec->positions) &&
               (sent->row_limit == 0 || sent->row_limit == spec->row_limit);
    struct reader outer = reader_of(sent->positions), inner = reader_of(spec->positions);
    struct pack_range whole, range;
    bool serves = reply_is_complete(&read->reply) && unpack_range(&outer, &whole);
    while (serves && next_range(&inner, spec->position_kind, &range))
        serves = key_place(range.lower, &whole) == 0;
    return serves;
}

enum status scan_open_bundled(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                              struct scan **scan_out) {
    struct bundled_read *read = spec->bundled;
    struct scan_spec own = *spec;
    struct scan_split split = {.shard = read->split.shard, .partition = read->split.partition};
    if (!read_serves(read, spec)) return scan_open_in_shards(txn, spec, arena, scan_out);
    if (reply_is_complete(&read->reply))
        own.parameters = read->spec->parameters; /* A large Bloom filter would set keeps_program. */
    else if (spec->parameters.size > txn->cluster->options.row_bytes_max ||
             !find_only_split(txn, spec, arena, &split))
        return scan_open_in_shards(txn, spec, arena, scan_out);
    const struct scan_targets targets = {.splits = &split,
                                         .count = 1,
                                         .map = route_map_of(&txn->cluster->route, spec->table),
                                         .is_bundled = true};
    own.extent = read->spec->extent;
    enum status status = scan_open_targets(txn, &own, &targets, arena, scan_out);
    if (status != STATUS_OK) return status;
    struct scan *scan = *scan_out;
    struct rows reply = read->reply;
    if (read->spec->flags & READ_WITH_KEYS) reply_narrow(&reply, spec, &scan->scan_arena);
    txn->waiter->work += read->reply.rows.size; /* No wait for a reply ends the fiber's turn. */
    read->reply.examined = 0;                   /* The shard has examined the rows only once. */
    read->reply.join_examined = SLICE_EMPTY;
    scan->parts[0]->statement_below = scan_statement_below(scan);
    status = scan_part_take_rows(scan->parts[0], &reply);
    if (status != STATUS_OK) scan_close(scan);
    return status;
}
