/* storage/state/disks.h: what a store knows about the disks of its node group (D6, R10).
 *
 * storage/node/disk_watch.c maintains this state. The shards read it to refuse writes and to choose
 * their replicas.
 */
#ifndef STORAGE_STATE_DISKS_H
#define STORAGE_STATE_DISKS_H

#include "base/limits.h"
#include "wire/replicate.h"

struct group_disk {
    uint16_t node;
    uint32_t incarnation;
    enum disk_level level;
    /* The disk has stalled while this store's disk worked, and has not recovered since. It is never
     * set for the store's own disk. */
    bool is_stalled;
    bool is_low;             /* whether it has no room for the rows of a bucket move (E4) */
    bool holds_log;          /* whether the node retains its log for a learner (IMPORT-4) */
    bool is_damaged;         /* whether a sorted file has failed its checksum, or is missing */
    uint8_t backlog_percent; /* how far flushes and compactions have fallen behind (L9) */
    uint32_t waited_beats; /* for how many heartbeats the node's log has waited for one operation */
    uint64_t wait_number;  /* identifies that operation */
    /* The heartbeats in which this store has synced its own log during that wait, and how many of
     * them prove a stall. */
    uint32_t probe_count, probe_count_needed;
    bool is_verified; /* whether it has checked all its sorted files since a peer reported damage */
    uint32_t silent_beats; /* the heartbeats since the node's last report */
    char description[DISK_DESCRIPTION_BYTES_MAX + 1];
};

struct group_disks {
    struct group_disk own;
    struct group_disk others[GROUP_NODES_MAX]; /* only the disks that are full or slow */
    uint32_t other_count;
    bool is_any_full; /* whether any disk of the group, including `own`, is short of space */
    /* Whether this disk is low on space. A long transaction then logs only as fast as the disk
     * writes (LARGE-COMMIT-1). */
    bool is_own_low;
    uint64_t rejoin_until_us;  /* until when a learner whose copy was abandoned may ask again */
    uint64_t spare_bytes;      /* how much of this disk bucket moves may still fill */
    uint64_t binlog_bytes_max; /* how much log it can keep for the stream nodes (S6a) */
};

/* Returns the disk of another node, or NULL if nothing is wrong with it. */
static inline const struct group_disk *group_disk_find(const struct group_disks *disks,
                                                       uint16_t node, uint32_t incarnation) {
    for (uint32_t i = 0; i < disks->other_count; i++)
        if (disks->others[i].node == node && disks->others[i].incarnation == incarnation)
            return &disks->others[i];
    return NULL;
}

#endif
