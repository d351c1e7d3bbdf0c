/* hopsfs_data.c: the tables of the file system, its first tree, and the checks of the tree.
 *
 * The tables are the central ones of HopsFS, with fewer columns. Inodes are sharded by their
 * parent, so one shard lists a directory. Blocks, replicas and the bytes of small files are sharded
 * by their inode. Tessera gets the table options with which HopsFS creates them in NDB.
 */
#include "bench/workloads/hopsfs.h"

#include "base/hash.h"
#include "bench/workloads/check.h"
#include "bench/workloads/loader.h"

enum { FILE_COUNT = 20000, FILES_PER_DIRECTORY = 16, JOB_DIRECTORIES = 100, DATANODE_COUNT = 100 };

#define NDB_OPTIONS "ENGINE=ndbcluster COMMENT='NDB_TABLE=READ_BACKUP=1' PARTITION BY KEY "

const struct bench_table hopsfs_tables[HOPSFS_TABLE_COUNT] = {
    {"hdfs_inodes",
     "partition_id BIGINT NOT NULL, parent_id BIGINT NOT NULL, "
     "name VARCHAR(255) CHARACTER SET latin1 COLLATE latin1_bin NOT NULL, id BIGINT NOT NULL, "
     "is_dir TINYINT NOT NULL, size BIGINT NOT NULL, children_num INT NOT NULL, user_id INT, "
     "permission SMALLINT, modification_time BIGINT, PRIMARY KEY (partition_id, parent_id, name)",
     {"id"},
     NDB_OPTIONS "(partition_id)"},
    {"hdfs_block_infos",
     "inode_id BIGINT NOT NULL, block_id BIGINT NOT NULL, num_bytes BIGINT, "
     "generation_stamp BIGINT, PRIMARY KEY (inode_id, block_id)",
     {NULL},
     NDB_OPTIONS "(inode_id)"},
    {"hdfs_replicas",
     "inode_id BIGINT NOT NULL, block_id BIGINT NOT NULL, storage_id INT NOT NULL, "
     "PRIMARY KEY (inode_id, block_id, storage_id)",
     {"storage_id"},
     NDB_OPTIONS "(inode_id)"},
    {"hdfs_inmemory_file_inode_data",
     "inode_id BIGINT NOT NULL PRIMARY KEY, data VARBINARY(1024) NOT NULL",
     {NULL},
     NDB_OPTIONS "(inode_id)"},
};

/* ---- files ---- */

/* A fifth of the files are small. The others have 1.3 blocks on average, as at Spotify. */
struct hopsfs_file hopsfs_file_of(int64_t id) {
    static const int block_counts[] = {0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 3};
    const uint64_t bits = hash_u64((uint64_t)id);
    const int count = block_counts[bits % ARRAY_COUNT(block_counts)];
    const int64_t rest =
        (int64_t)(bits >> 32) % (count == 0 ? HOPSFS_SMALL_BYTES_MAX : HOPSFS_BLOCK_BYTES);
    return (struct hopsfs_file){.id = id,
                                .size = (int64_t)MAX(count - 1, 0) * HOPSFS_BLOCK_BYTES + rest + 1,
                                .block_count = count};
}

int64_t hopsfs_block_size(const struct hopsfs_file *file, int block) {
    return MIN(file->size - (int64_t)block * HOPSFS_BLOCK_BYTES, (int64_t)HOPSFS_BLOCK_BYTES);
}

int hopsfs_storage_of(const struct hopsfs_file *file, int block, int replica) {
    const uint64_t first = hash_pair((uint64_t)file->id, (uint64_t)block);
    return (int)(first % (DATANODE_COUNT - HOPSFS_REPLICA_COUNT + 1)) + replica;
}

const char *hopsfs_small_data(struct client *client, const struct hopsfs_file *file) {
    char *data = arena_alloc_zeroed(&client->arena, (size_t)file->size + 1);
    for (int64_t i = 0; i < file->size; i++) data[i] = (char)('a' + (file->id + i) % 26);
    return data;
}

/* ---- the first tree ---- */

uint32_t hopsfs_open_data(struct bench *bench) {
    struct hopsfs *hopsfs = bench->state = arena_new(bench->arena, struct hopsfs);
    hopsfs->directory_count = bench_scaled(bench, FILE_COUNT / FILES_PER_DIRECTORY, 2);
    hopsfs->file_count = hopsfs->directory_count * FILES_PER_DIRECTORY;
    hopsfs->hints = arena_array(bench->arena, _Atomic uint32_t, hopsfs->file_count);
    for (uint32_t i = 0; i < hopsfs->file_count; i++)
        hopsfs->hints[i] = i / FILES_PER_DIRECTORY + 1;
    check_add_ledger(bench, "every acknowledged creation and deletion is stored",
                     "SELECT COUNT(*) FROM hdfs_inodes");
    return (hopsfs->directory_count + JOB_DIRECTORIES - 1) / JOB_DIRECTORIES;
}

struct tree_loaders {
    struct loader inodes, blocks, replicas, small_files;
};

static void load_file(struct tree_loaders *loaders, uint32_t directory, int64_t id) {
    const struct hopsfs_file file = hopsfs_file_of(id);
    loader_add(&loaders->inodes, "%u,%u,'i%ld',%ld,0,%ld,0,1,420,0", directory, directory, id, id,
               file.size);
    if (file.block_count == 0)
        loader_add(&loaders->small_files, "%ld,'%s'", id,
                   hopsfs_small_data(loaders->inodes.client, &file));
    for (int block = 0; block < file.block_count; block++) {
        loader_add(&loaders->blocks, "%ld,%d,%ld,1", id, block, hopsfs_block_size(&file, block));
        for (int replica = 0; replica < HOPSFS_REPLICA_COUNT; replica++)
            loader_add(&loaders->replicas, "%ld,%d,%d", id, block,
                       hopsfs_storage_of(&file, block, replica));
    }
}

static uint32_t subdirectory_count(const struct hopsfs *hopsfs, uint32_t directory) {
    const uint32_t before_first = (directory - 1) * HOPSFS_FAN_OUT + 1;
    if (before_first >= hopsfs->directory_count) return 0;
    return MIN(hopsfs->directory_count - before_first, (uint32_t)HOPSFS_FAN_OUT);
}

void hopsfs_load(struct client *client, uint32_t job) {
    const struct hopsfs *hopsfs = client->bench->state;
    const uint32_t last = MIN((job + 1) * JOB_DIRECTORIES, hopsfs->directory_count);
    struct tree_loaders loaders = {
        loader_open(client, hopsfs_tables[0].name), loader_open(client, hopsfs_tables[1].name),
        loader_open(client, hopsfs_tables[2].name), loader_open(client, hopsfs_tables[3].name)};
    for (uint32_t id = job * JOB_DIRECTORIES + 1; id <= last; id++) {
        const uint32_t parent = hopsfs_parent_of(id);
        loader_add(&loaders.inodes, "%u,%u,'i%u',%u,1,0,%u,1,493,0", parent, parent, id, id,
                   FILES_PER_DIRECTORY + subdirectory_count(hopsfs, id));
        for (uint32_t i = 1; i <= FILES_PER_DIRECTORY; i++)
            load_file(&loaders, id, hopsfs->directory_count + (id - 1) * FILES_PER_DIRECTORY + i);
    }
    loader_flush(&loaders.inodes);
    loader_flush(&loaders.blocks);
    loader_flush(&loaders.replicas);
    loader_flush(&loaders.small_files);
}

/* ---- the checks ---- */

static void check_namespace(struct client *client) {
    const struct hopsfs *hopsfs = client->bench->state;
    check_no_rows(client, "every inode has one name",
                  "SELECT id FROM hdfs_inodes GROUP BY id HAVING COUNT(*) > 1");
    check_no_rows(
        client, "every inode but the root is in a directory, and in its partition",
        "SELECT i.id FROM hdfs_inodes i LEFT JOIN hdfs_inodes p ON p.id = i.parent_id AND "
        "p.is_dir = 1 WHERE (p.id IS NULL) <> (i.id = 1) OR i.partition_id <> i.parent_id");
    /* Directories do not move, and each has a higher id than its parent. That excludes cycles. */
    check_no_rows(client, "every directory can be reached from the root",
                  "SELECT id FROM hdfs_inodes WHERE is_dir = 1 AND parent_id >= id");
    check_sums(client, "every directory has as many entries as it counts", "id",
               "SELECT id, children_num AS amount FROM hdfs_inodes WHERE children_num <> 0",
               "SELECT parent_id, COUNT(*) FROM hdfs_inodes WHERE id <> 1 GROUP BY parent_id");
    check_no_rows(client, "no loaded file or directory is lost",
                  "SELECT COUNT(*) FROM hdfs_inodes WHERE id <= %u HAVING COUNT(*) <> %u",
                  hopsfs->directory_count + hopsfs->file_count,
                  hopsfs->directory_count + hopsfs->file_count);
}

void hopsfs_check(struct client *client) {
    check_namespace(client);
    check_sums(client, "blocks and small files' bytes add up to the sizes of existing files", "id",
               "SELECT id, size AS amount FROM hdfs_inodes",
               "SELECT inode_id, num_bytes FROM hdfs_block_infos UNION ALL "
               "SELECT inode_id, LENGTH(data) FROM hdfs_inmemory_file_inode_data");
    check_sums(client, "every block has three replicas, and every replica has a block",
               "inode_id, block_id", "SELECT inode_id, block_id, 3 AS amount FROM hdfs_block_infos",
               "SELECT inode_id, block_id, COUNT(*) FROM hdfs_replicas GROUP BY 1, 2");
}
