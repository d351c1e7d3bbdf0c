/* bench/workloads/hopsfs.h: the parts of the file system workload.
 *
 * The loaded directories form a complete tree, numbered level by level from the root, which is 1.
 * They never move. The loaded files have the following ids, and may move but are never deleted.
 * Inodes that a run creates have large random ids. An inode's name is "i" and its id.
 */
#ifndef BENCH_WORKLOADS_HOPSFS_H
#define BENCH_WORKLOADS_HOPSFS_H

#include "bench/workloads/client.h"

enum { HOPSFS_TABLE_COUNT = 4, HOPSFS_FAN_OUT = 4, HOPSFS_DEPTH_MAX = 14 };
enum { HOPSFS_REPLICA_COUNT = 3, HOPSFS_SMALL_BYTES_MAX = 1024 };
enum { HOPSFS_BLOCK_BYTES = 128 << 20, HOPSFS_INODE_LEDGER = 0 };

/* The workload's state. */
struct hopsfs {
    uint32_t directory_count, file_count;
    /* For each loaded file, the directory in which it was last seen. A hint may be stale. */
    _Atomic uint32_t *hints;
    /* For each number of components, the statement that reads a whole path. */
    const char *path_patterns[HOPSFS_DEPTH_MAX + 1];
};

/* Returns 0 for the root. */
static inline uint32_t hopsfs_parent_of(uint32_t directory) {
    return (directory + HOPSFS_FAN_OUT - 2) / HOPSFS_FAN_OUT;
}

/* The contents of a file follow from its id. */
struct hopsfs_file {
    int64_t id, size;
    int block_count; /* A small file has no blocks, and keeps its bytes in a row. */
};

/* ---- hopsfs_data.c ---- */

extern const struct bench_table hopsfs_tables[HOPSFS_TABLE_COUNT];
/* Sets bench->state but for its patterns, and returns the number of load jobs. */
uint32_t hopsfs_open_data(struct bench *bench);
void hopsfs_load(struct client *client, uint32_t job);
void hopsfs_check(struct client *client);

struct hopsfs_file hopsfs_file_of(int64_t id);
int64_t hopsfs_block_size(const struct hopsfs_file *file, int block);
/* Returns the datanode that holds a replica of a block. */
int hopsfs_storage_of(const struct hopsfs_file *file, int block, int replica);
/* Returns the bytes of a small file, in the client's arena. */
const char *hopsfs_small_data(struct client *client, const struct hopsfs_file *file);

#endif
