/* storage/node/disk_watch.h: the exchange of reports on full and stalled disks within a node group,
 * and the detection of a stall (D6, R10). The results are in storage/state/disks.h. */
#ifndef STORAGE_NODE_DISK_WATCH_H
#define STORAGE_NODE_DISK_WATCH_H

#include "wire/disk_task.h"

struct json_builder;
struct store;

/* An operation of the disk, and the heartbeats for which it has lasted. */
struct watched_wait {
    uint64_t number;
    uint32_t beats;
};

struct disk_watch {
    struct watched_wait log, tasks[TASK_COMPACTION + 1];
    bool is_task_slow;     /* a task has used half of its allowance (DISK-WATCH-5) */
    uint64_t sync_count;   /* the syncs of the redo log at the previous heartbeat */
    uint64_t synced_at_us; /* the end of the last sync that was reported to the controller */
    uint64_t sync_us;      /* the duration of that sync */
    /* The average wait for a processor, and when to sample it, or UINT64_MAX (DISK-WATCH-7). */
    uint64_t cpu_wait_us, cpu_sample_at_us;
    /* The test writes that must still succeed before this disk's stall is over (DISK-WATCH-3). */
    uint32_t recovery_probes;
    uint64_t throttled_beats; /* the heartbeats at which a backlog has slowed writers (L9) */
    uint32_t excess_beats;    /* how far they have recently outnumbered the other heartbeats */
    bool was_troubled;        /* the last report said that the disk was full, slow or stalled */
};

void disk_watch_open(struct store *store);
/* Checks for stalled disks and reports this disk's state to the group, once per heartbeat. */
void disk_watch_on_beat(struct store *store, struct effects *out);
/* Only sends that report. */
void disk_watch_report(struct store *store, struct effects *out);
/* Call it at the beginning of the first step that is not before cpu_sample_at_us. */
void disk_watch_sample_cpu(struct store *store);
/* Returns for how long this store delays a commit, by its disk or by its waits for a processor
 * (R14). Returns 0 if the log has not been synced since the previous call. */
uint32_t disk_watch_take_delay_us(struct store *store);
void disk_watch_on_report(struct store *store, const struct message *message, struct effects *out);
/* Records how full this store's disk is, and tells the other nodes at once about a change. */
void disk_watch_set_level(struct store *store, enum disk_level level, struct effects *out);
void disk_watch_describe(const struct store *store, struct json_builder *json);

#endif
