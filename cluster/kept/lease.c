/* lease.c: keeps snapshots for backups, together with the tables that they contain (B1).
 *
 *     free --kept_take--> taking --the dictionary is as expected--> held --expiry, release--> free
 *     free --kept_renew, if the shards still serve the snapshot---> held
 *
 * The dictionary is a table of the system shard (V7), so the snapshot itself tells which dictionary
 * version belongs to it, and which definition each table had. meta/state/state.h lists the keys.
 *
 *   (LEASE-1) A lease exists before its snapshot is requested, and while its dictionary version is
 *       the daemon's newest. Every report of a later version therefore mentions the lease, and the
 *       controller frees no rows without such a report from every live daemon.
 *   (LEASE-2) A daemon keeps another daemon's snapshot only if it is below a fresh one, because a
 *       read above the counter would break T3. It reads with the fresh snapshot's fence (T9).
 *   (LEASE-3) The lease decides only how long a backup may take. If it ends early, or if a daemon
 *       joins too late, reads fail: shards refuse ended snapshots (V1) and dropped tables, and the
 *       scan refuses rows of a later row version.
 */
#include "cluster/kept/lease.h"

#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/dictionary/reader.h"
#include "cluster/txn/txn.h"

/* ---- leases ---- */

static struct kept_lease *lease_find(struct cluster *cluster, const struct kept_name *name) {
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++) {
        struct kept_lease *lease = &cluster->kept.items[i];
        if (lease->state == KEPT_HELD && lease->name.snapshot == name->snapshot &&
            lease->name.cluster_id == name->cluster_id)
            return lease;
    }
    return NULL;
}

/* Returns a lease that defers all drops after `version`, or NULL if none is free. */
static struct kept_lease *lease_begin(struct cluster *cluster, uint32_t version) {
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++) {
        struct kept_lease *lease = &cluster->kept.items[i];
        if (lease->state != KEPT_FREE) continue;
        struct txn *holder = lease->holder;
        if (holder == NULL) holder = arena_new(&cluster->cluster_arena, struct txn);
        holder->cluster = cluster;
        *lease = (struct kept_lease){.state = KEPT_TAKING,
                                     .serial = ++cluster->kept.serial_last,
                                     .version = version,
                                     .table_id_end = UINT32_MAX,
                                     .holder = holder};
        return lease;
    }
    return NULL;
}

static void leases_report_again(struct cluster *cluster) {
    cluster->schemas.reported_version = 0;
    cluster_report_schema(cluster);
}

static void lease_extend(struct cluster *cluster, struct kept_lease *lease, uint32_t lease_ms) {
    lease->lease_ms = lease_ms;
    lease->until_us = cluster->now_us + (uint64_t)lease_ms * 1000;
    cluster->kept.due_us = MIN(cluster->kept.due_us, lease->until_us);
    effects_deadline(cluster->out, cluster->kept.due_us);
}

static void lease_end(struct cluster *cluster, struct kept_lease *lease) {
    snapshot_drop(cluster, lease->holder);
    lease->state = KEPT_FREE;
    lease->serial = 0;
    leases_report_again(cluster);
}

void kept_release(struct cluster *cluster, const struct kept_name *name) {
    struct kept_lease *lease = lease_find(cluster, name);
    if (lease != NULL) lease_end(cluster, lease);
}

uint32_t kept_count_below(const struct cluster *cluster, uint64_t timestamp) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++) {
        const struct kept_lease *lease = &cluster->kept.items[i];
        if (lease->state == KEPT_HELD && lease->name.snapshot < timestamp) count++;
    }
    return count;
}

void kept_leases_on_deadline(struct cluster *cluster) {
    cluster->kept.due_us = UINT64_MAX;
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++) {
        struct kept_lease *lease = &cluster->kept.items[i];
        if (lease->state != KEPT_HELD) continue;
        if (lease->until_us <= cluster->now_us)
            lease_end(cluster, lease);
        else
            cluster->kept.due_us = MIN(cluster->kept.due_us, lease->until_us);
    }
}

void kept_leases_forget(struct cluster *cluster) {
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++)
        if (cluster->kept.items[i].state != KEPT_FREE) lease_end(cluster, &cluster->kept.items[i]);
}

void kept_leases_report(const struct cluster *cluster, struct learned *learned_io) {
    if (PLANTED(HIDE_KEPT)) return;
    for (uint32_t i = 0; i < KEPT_SNAPSHOTS_MAX; i++) {
        const struct kept_lease *lease = &cluster->kept.items[i];
        if (lease->state == KEPT_FREE) continue;
        if (learned_io->kept_table_id_end == 0 || lease->version < learned_io->kept_version)
            learned_io->kept_version = lease->version;
        learned_io->kept_table_id_end = MAX(learned_io->kept_table_id_end, lease->table_id_end);
    }
}

/* ---- the dictionary at a snapshot ---- */

enum status kept_read_table(struct txn *txn, uint32_t table_id, struct arena *arena,
                            const struct table **table_out) {
    struct slice value;
    const char *name = arena_printf(arena, "table/%010u", (unsigned)table_id);
    enum status status = dictionary_pair_read(txn, slice_of_text(name), arena, &value);
    if (status != STATUS_OK) return status;
    if (value.size <= TABLE_VALUE_HEAD_BYTES) return STATUS_NOT_FOUND;
    *table_out = schema_table_decode(txn->cluster->schemas.newest,
                                     slice_part(value, TABLE_VALUE_HEAD_BYTES, value.size), arena);
    return *table_out == NULL ? STATUS_CORRUPT : STATUS_OK;
}

/* ---- taking and joining ---- */

static void lease_hold(struct kept_lease *lease, struct txn *txn,
                       const struct dictionary_state *state, uint32_t lease_ms) {
    lease->state = KEPT_HELD;
    lease->name = (struct kept_name){state->cluster_id, txn->snapshot};
    lease->table_id_end = state->table_id_end;
    snapshot_share(lease->holder, txn);
    lease_extend(txn->cluster, lease, lease_ms);
    leases_report_again(txn->cluster);
}

enum status kept_take(struct cluster *cluster, struct waiter *waiter, const struct schema *schema,
                      uint32_t lease_ms, struct kept_name *name_out) {
    const struct schema *newest = schema_current(cluster);
    if (newest == NULL || newest->version != schema->version) return STATUS_OLD_SCHEMA;
    struct kept_lease *lease = lease_begin(cluster, schema->version); /* LEASE-1 */
    if (lease == NULL) return STATUS_BUSY;
    const uint64_t serial = lease->serial;
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    struct dictionary_state state = {0};
    enum status status = txn_need_snapshot(txn);
    if (status == STATUS_OK) status = dictionary_state_read(txn, &state);
    *name_out = (struct kept_name){state.cluster_id, txn->snapshot};
    bool is_other = state.version != schema->version && !PLANTED(TRUST_OWN_DICTIONARY);
    /* Two backups may get the same snapshot, and the end of one would then release the other's. */
    bool is_shared = lease_find(cluster, name_out) != NULL;
    if (status == STATUS_OK && (is_other || is_shared || lease->serial != serial))
        status = STATUS_OLD_SCHEMA;
    if (status == STATUS_OK)
        lease_hold(lease, txn, &state, lease_ms);
    else if (lease->serial == serial)
        lease_end(cluster, lease);
    dictionary_reader_close(txn);
    return status;
}

/* Moves a transaction to the named snapshot, and reads the dictionary there (LEASE-2). */
static enum status reader_join(struct txn *txn, const struct kept_name *name,
                               struct dictionary_state *state_out) {
    enum status status = txn_need_snapshot(txn);
    if (status != STATUS_OK) return status;
    if (name->snapshot == 0 || name->snapshot > txn->snapshot) return STATUS_SNAPSHOT_ENDED;
    snapshot_go_back(txn, name->snapshot);
    status = dictionary_state_read(txn, state_out);
    if (status != STATUS_OK) return status;
    if (txn->incarnation != txn->cluster->incarnation) return STATUS_UNAVAILABLE;
    return state_out->cluster_id == name->cluster_id ? STATUS_OK : STATUS_SNAPSHOT_ENDED;
}

enum status kept_renew(struct cluster *cluster, struct waiter *waiter, const struct kept_name *name,
                       uint32_t lease_ms) {
    struct kept_lease *lease = lease_find(cluster, name);
    if (lease != NULL) {
        lease_extend(cluster, lease, lease_ms);
        return STATUS_OK;
    }
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    struct dictionary_state state;
    enum status status = reader_join(txn, name, &state);
    /* Another fiber may have joined meanwhile. */
    if (status == STATUS_OK && lease_find(cluster, name) == NULL) {
        lease = lease_begin(cluster, state.version);
        if (lease != NULL)
            lease_hold(lease, txn, &state, lease_ms);
        else
            status = STATUS_BUSY;
    }
    dictionary_reader_close(txn);
    return status;
}

struct txn *kept_open_txn(struct cluster *cluster, struct waiter *waiter,
                          const struct kept_name *name) {
    struct kept_lease *lease = lease_find(cluster, name);
    if (lease == NULL) return NULL;
    lease_extend(cluster, lease, lease->lease_ms);
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    snapshot_share(txn, lease->holder);
    return txn;
}
