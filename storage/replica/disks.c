/* disks.c: how a shard reacts to the full and stalled disks of its replicas (D6, R10).
 *
 *                         primary                 in-sync backup            learner
 *     disk is full        writes are refused      writes are refused        goes on, if it can
 *     disk has stalled    a backup takes over     leaves the in-sync set    is dropped
 *
 * A backup with a full disk stays in sync. It then receives the DROP or DELETE that frees its
 * space, and the shard does not silently run with one replica less.
 */
#include "base/planted.h"
#include "storage/replica/private.h"
#include "storage/state/message.h"

static const struct group_disk *disk_of(const struct shard *shard, uint16_t node,
                                        uint32_t incarnation) {
    return group_disk_find(&shard->store->disks, node, incarnation);
}

static const struct group_disk *fullest_disk(const struct shard *shard) {
    const struct group_disk *fullest = &shard->store->disks.own;
    if (PLANTED(IGNORE_FULL_BACKUP)) return fullest;
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        const struct replica_peer *peer = &shard->replication->peers[i];
        const struct group_disk *disk = disk_of(shard, peer->node, peer->incarnation);
        if (disk != NULL && replica_may_leave(peer) && disk->level > fullest->level) fullest = disk;
    }
    return fullest;
}

enum status replica_check_disks(struct shard *shard, enum disk_level refusing,
                                const struct message_header *request, struct effects *out) {
    const struct group_disk *disk = fullest_disk(shard);
    if (disk->level < refusing) return STATUS_OK;
    struct message *message = shard_message(shard, MESSAGE_DISK_FULL, request->from_node, 0, out);
    message->disk_full.description = arena_copy(out->arena, slice_of_text(disk->description));
    return STATUS_DISK_FULL;
}

uint8_t replica_backlog_percent(const struct shard *shard) {
    uint8_t percent = shard->store->disks.own.backlog_percent;
    if (shard->store->disks.other_count == 0) return percent;
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        const struct replica_peer *peer = &shard->replication->peers[i];
        const struct group_disk *disk = disk_of(shard, peer->node, peer->incarnation);
        if (disk != NULL && replica_may_leave(peer)) percent = MAX(percent, disk->backlog_percent);
    }
    return percent;
}

bool replica_disk_can_learn(const struct shard *shard, uint16_t node, uint32_t incarnation) {
    const struct group_disk *disk = disk_of(shard, node, incarnation);
    return disk == NULL || (!disk->is_stalled && disk->level != DISK_EXHAUSTED);
}

static void backup_propose_take_over(struct shard *shard, struct effects *out) {
    const struct configuration_shard *configured = &shard->configured;
    const struct group_disk *disk =
        disk_of(shard, configured->primary, configured->primary_incarnation);
    if (disk == NULL || !disk->is_stalled || PLANTED(KEEP_STALLED)) return;
    struct message *message =
        shard_message(shard, MESSAGE_PROPOSE, shard->store->leader.node, shard->id, out);
    message->propose = (struct propose){PROPOSAL_TAKE_OVER, disk->node, disk->incarnation};
}

void replica_on_disks(struct shard *shard, struct effects *out) {
    if (shard->role.state == SHARD_BACKUP) backup_propose_take_over(shard, out);
    if (!shard_leads(shard)) return;
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        struct replica_peer *peer = &shard->replication->peers[i];
        if (replica_disk_can_learn(shard, peer->node, peer->incarnation)) continue;
        if (peer->machine.state == REPLICA_COPYING || peer->machine.state == REPLICA_CATCHING)
            replica_lose(shard, peer);
        else if (replica_may_leave(peer) &&
                 disk_of(shard, peer->node, peer->incarnation)->is_stalled)
            replica_leave(shard, peer, out);
    }
    replica_forget_gone(shard);
}
