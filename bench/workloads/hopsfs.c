/* hopsfs.c: the metadata operations of a distributed file system.
 *
 * The transactions and their mix are those of Niazi et al., "HopsFS: Scaling Hierarchical File
 * System Metadata Using NewSQL Databases", FAST, 2017. Each runs under READ COMMITTED. It reads the
 * components of its path in one batch, whose keys come from a cache of hints. It then locks the
 * last component, and for a change of the namespace also the parent, and works on the block tables.
 *
 *   (BENCH-HOPSFS-1) A transaction locks directories in the order of their ids, and files after
 *       them, so it cannot deadlock.
 *   (BENCH-HOPSFS-2) A client deletes only files that it has created itself, and no other client
 *       knows them. A file that is not where its hint says has therefore been moved, and exists.
 */
#include "bench/workloads/hopsfs.h"

#include "bench/workloads/statement.h"
#include "io/loop.h"

enum operation_kind { READ_FILE, STAT, LIST, CREATE, RENAME, DELETE, SET_OWNER, MAKE_DIRECTORY };
enum inode_lock { INODE_SHARED, INODE_EXCLUSIVE };
enum inode_column { COLUMN_ID, COLUMN_SIZE, COLUMN_CHILDREN, COLUMN_USER };
enum { CREATED_MAX = 1024 };

#define SELECT_INODES                                                                              \
    "SELECT id, size, children_num, user_id, permission, is_dir, modification_time, name "         \
    "FROM hdfs_inodes WHERE "
#define BY_KEY "partition_id = %ld AND parent_id = %ld AND name = %s"

/* An inode and the directory that holds it. */
struct entry {
    int64_t parent, id;
};

/* The state of a client: the newest files that it has created and not deleted. */
struct created_files {
    struct entry entries[CREATED_MAX];
    uint32_t count;
};

static const char *name_of(struct client *client, int64_t id) {
    return arena_printf(&client->arena, "i%ld", id);
}

static struct entry directory_entry(int64_t id) {
    return (struct entry){hopsfs_parent_of((uint32_t)id), id};
}

static int64_t random_directory(struct client *client) {
    const struct hopsfs *hopsfs = client->bench->state;
    return (int64_t)random_range(&client->random, 1, hopsfs->directory_count);
}

static int64_t now_ms(void) { return (int64_t)(clock_wall_us() / 1000); }

/* ---- paths and locks ---- */

/* Reads a directory and all its ancestors in one statement. */
static void path_read(struct client *client, int64_t directory) {
    const struct hopsfs *hopsfs = client->bench->state;
    struct bench_argument arguments[3 * HOPSFS_DEPTH_MAX];
    uint32_t count = 0;
    int64_t id_sum = 0;
    for (int64_t id = directory; id != 0; id = directory_entry(id).parent) {
        CHECK(count < ARRAY_COUNT(arguments));
        const struct bench_argument parent = {ARGUMENT_NUMBER, directory_entry(id).parent, NULL};
        arguments[count++] = parent;
        arguments[count++] = parent;
        arguments[count++] = (struct bench_argument){ARGUMENT_STRING, 0, name_of(client, id)};
        id_sum += id;
    }
    if (count == 0) return;
    const struct reply path =
        bench_query_with(client, hopsfs->path_patterns[count / 3], arguments, count);
    for (uint32_t i = 0; i < path.row_count; i++) id_sum -= reply_number(&path, i, COLUMN_ID);
    client_expect(client, path.row_count == count / 3 && id_sum == 0,
                  "the path of directory %ld is broken", directory);
}

/* Returns no row if the inode is not in that directory. */
static struct reply inode_lock(struct client *client, struct entry entry, enum inode_lock lock) {
    const char *name = name_of(client, entry.id);
    const struct reply inode = lock == INODE_SHARED
                                   ? bench_query(client, SELECT_INODES BY_KEY " LOCK IN SHARE MODE",
                                                 entry.parent, entry.parent, name)
                                   : bench_query(client, SELECT_INODES BY_KEY " FOR UPDATE",
                                                 entry.parent, entry.parent, name);
    client_expect(client, inode.row_count == 0 || reply_number(&inode, 0, COLUMN_ID) == entry.id,
                  "the name %s leads to another inode", name);
    return inode;
}

static struct reply directory_lock(struct client *client, int64_t id, enum inode_lock lock) {
    const struct entry entry = directory_entry(id);
    path_read(client, entry.parent);
    const struct reply inode = inode_lock(client, entry, lock);
    client_expect(client, inode.row_count == 1, "directory %ld is missing", id);
    return inode;
}

static void directory_count_entries(struct client *client, int64_t id, int change) {
    const struct entry entry = directory_entry(id);
    bench_change_row(client,
                     "UPDATE hdfs_inodes SET children_num = children_num + %d, "
                     "modification_time = %ld WHERE " BY_KEY,
                     change, now_ms(), entry.parent, entry.parent, name_of(client, id));
}

/* ---- the loaded files ---- */

static _Atomic uint32_t *hint_of(const struct client *client, int64_t id) {
    const struct hopsfs *hopsfs = client->bench->state;
    return &hopsfs->hints[id - hopsfs->directory_count - 1];
}

static struct entry random_file(struct client *client) {
    const struct hopsfs *hopsfs = client->bench->state;
    const int64_t id =
        hopsfs->directory_count + (int64_t)random_range(&client->random, 1, hopsfs->file_count);
    return (struct entry){*hint_of(client, id), id};
}

/* Locks a loaded file. If it has moved, this corrects the hint and has the operation repeated. */
static struct reply file_lock_hinted(struct client *client, struct entry entry,
                                     enum inode_lock lock) {
    const struct hopsfs *hopsfs = client->bench->state;
    const struct reply inode = inode_lock(client, entry, lock);
    if (inode.row_count == 1) {
        client_expect(client, reply_number(&inode, 0, COLUMN_SIZE) == hopsfs_file_of(entry.id).size,
                      "file %ld has a wrong size", entry.id);
        return inode;
    }
    const struct reply found =
        bench_query(client, "SELECT parent_id FROM hdfs_inodes WHERE id = %ld", entry.id);
    const int64_t parent = reply_number(&found, 0, 0);
    client_expect(client, found.row_count == 1 && parent >= 1 && parent <= hopsfs->directory_count,
                  "file %ld is not in exactly one directory", entry.id); /* BENCH-HOPSFS-2 */
    if (client_is_ok(client)) *hint_of(client, entry.id) = (uint32_t)parent;
    client_fail(client, CLIENT_ROLLED_BACK, "file %ld has moved", entry.id);
    return inode;
}

static struct entry file_open(struct client *client, enum inode_lock lock) {
    const struct entry entry = random_file(client);
    path_read(client, entry.parent);
    file_lock_hinted(client, entry, lock);
    return entry;
}

/* ---- contents ---- */

static void contents_read(struct client *client, const struct hopsfs_file *file) {
    if (file->block_count == 0) {
        const struct reply data = bench_query(
            client, "SELECT data FROM hdfs_inmemory_file_inode_data WHERE inode_id = %ld",
            file->id);
        client_expect(client, strcmp(reply_text(&data, 0, 0), hopsfs_small_data(client, file)) == 0,
                      "file %ld has wrong bytes", file->id);
        return;
    }
    const struct reply blocks =
        bench_query(client,
                    "SELECT num_bytes, block_id, generation_stamp FROM hdfs_block_infos "
                    "WHERE inode_id = %ld ORDER BY block_id",
                    file->id);
    const struct reply replicas =
        bench_query(client,
                    "SELECT storage_id, block_id FROM hdfs_replicas WHERE "
                    "inode_id = %ld ORDER BY block_id, storage_id",
                    file->id);
    bool are_right = blocks.row_count == (uint32_t)file->block_count &&
                     replicas.row_count == blocks.row_count * HOPSFS_REPLICA_COUNT;
    for (int block = 0; block < file->block_count; block++) {
        are_right &= reply_number(&blocks, (uint32_t)block, 0) == hopsfs_block_size(file, block);
        for (int i = 0; i < HOPSFS_REPLICA_COUNT; i++)
            are_right &= reply_number(&replicas, (uint32_t)(block * HOPSFS_REPLICA_COUNT + i), 0) ==
                         hopsfs_storage_of(file, block, i);
    }
    client_expect(client, are_right, "file %ld has wrong blocks or replicas", file->id);
}

static void contents_write(struct client *client, const struct hopsfs_file *file) {
    const int64_t id = file->id;
    if (file->block_count == 0)
        bench_change_row(client, "INSERT INTO hdfs_inmemory_file_inode_data VALUES (%ld, %s)", id,
                         hopsfs_small_data(client, file));
    for (int block = 0; block < file->block_count; block++) {
        bench_change_row(client, "INSERT INTO hdfs_block_infos VALUES (%ld, %d, %ld, 1)", id, block,
                         hopsfs_block_size(file, block));
        bench_query(
            client, "INSERT INTO hdfs_replicas VALUES (%ld, %d, %d), (%ld, %d, %d), (%ld, %d, %d)",
            id, block, hopsfs_storage_of(file, block, 0), id, block,
            hopsfs_storage_of(file, block, 1), id, block, hopsfs_storage_of(file, block, 2));
    }
}

static void contents_delete(struct client *client, const struct hopsfs_file *file) {
    if (file->block_count == 0) {
        bench_change_row(client, "DELETE FROM hdfs_inmemory_file_inode_data WHERE inode_id = %ld",
                         file->id);
        return;
    }
    bench_query(client, "DELETE FROM hdfs_replicas WHERE inode_id = %ld", file->id);
    bench_query(client, "DELETE FROM hdfs_block_infos WHERE inode_id = %ld", file->id);
}

/* ---- the operations ---- */

static void read_file(struct client *client) {
    const struct hopsfs_file file = hopsfs_file_of(file_open(client, INODE_SHARED).id);
    contents_read(client, &file);
}

static void list(struct client *client) {
    const int64_t id = random_directory(client);
    const struct reply directory = directory_lock(client, id, INODE_SHARED);
    const struct reply entries =
        bench_query(client, SELECT_INODES "partition_id = %ld AND parent_id = %ld", id, id);
    client_expect(client, entries.row_count == reply_number(&directory, 0, COLUMN_CHILDREN),
                  "directory %ld lists %u entries, but counts %s", id, entries.row_count,
                  reply_text(&directory, 0, COLUMN_CHILDREN));
}

static void set_owner(struct client *client) {
    const struct entry entry = file_open(client, INODE_EXCLUSIVE);
    bench_query(client, "UPDATE hdfs_inodes SET user_id = %d WHERE " BY_KEY,
                client_uniform(client, 1, 1000), entry.parent, entry.parent,
                name_of(client, entry.id));
}

static void inode_delete(struct client *client, struct entry entry) {
    bench_change_row(client, "DELETE FROM hdfs_inodes WHERE " BY_KEY, entry.parent, entry.parent,
                     name_of(client, entry.id));
    directory_count_entries(client, entry.parent, -1);
}

/* `size` is 0 for a directory. */
static void inode_insert(struct client *client, struct entry entry, int64_t size, int64_t user) {
    bench_change_row(client,
                     "INSERT INTO hdfs_inodes VALUES (%ld, %ld, %s, %ld, %d, %ld, 0, %ld, %d, %ld)",
                     entry.parent, entry.parent, name_of(client, entry.id), entry.id, size == 0,
                     size, user, size == 0 ? 0755 : 0644, now_ms());
    directory_count_entries(client, entry.parent, 1);
}

/* The parent is a part of the inode's key, so a move deletes the inode and inserts it again. */
static void rename_file(struct client *client) {
    const struct entry source = random_file(client), target = {random_directory(client), source.id};
    directory_lock(client, MIN(source.parent, target.parent), INODE_EXCLUSIVE); /* BENCH-HOPSFS-1 */
    directory_lock(client, MAX(source.parent, target.parent), INODE_EXCLUSIVE);
    const struct reply inode = file_lock_hinted(client, source, INODE_EXCLUSIVE);
    inode_delete(client, source);
    inode_insert(client, target, reply_number(&inode, 0, COLUMN_SIZE),
                 reply_number(&inode, 0, COLUMN_USER));
    if (bench_commit(client)) *hint_of(client, source.id) = (uint32_t)target.parent;
}

static void create(struct client *client, const struct bench_operation *operation) {
    struct created_files *created = client->state;
    struct entry entry;
    entry.parent = random_directory(client);
    entry.id = (int64_t)random_range(&client->random, UINT64_C(1) << 32, INT64_MAX / 2);
    const struct hopsfs_file file = hopsfs_file_of(entry.id);
    const bool is_file = operation->kind != MAKE_DIRECTORY;
    directory_lock(client, entry.parent, INODE_EXCLUSIVE);
    if (inode_lock(client, entry, INODE_EXCLUSIVE).row_count == 0) {
        inode_insert(client, entry, is_file ? file.size : 0, 1);
        if (is_file) contents_write(client, &file);
        client->deltas[HOPSFS_INODE_LEDGER] = 1;
    } else {
        client_expect(client, operation->is_in_doubt,
                      "inode %ld exists, although its creation was rolled back", entry.id);
    }
    if (!bench_commit(client) || !is_file) return;
    if (created->count < CREATED_MAX) created->count++;
    created->entries[created->count - 1] = entry;
}

static void delete_file(struct client *client, const struct bench_operation *operation) {
    struct created_files *created = client->state;
    const struct entry entry = created->entries[created->count - 1];
    const struct hopsfs_file file = hopsfs_file_of(entry.id);
    directory_lock(client, entry.parent, INODE_EXCLUSIVE);
    if (inode_lock(client, entry, INODE_EXCLUSIVE).row_count == 1) {
        inode_delete(client, entry);
        contents_delete(client, &file);
        client->deltas[HOPSFS_INODE_LEDGER] = -1;
    } else {
        client_expect(client, operation->is_in_doubt,
                      "file %ld is missing, although its creation was acknowledged", entry.id);
    }
    if (bench_commit(client)) created->count--;
}

static void hopsfs_run(struct client *client, const struct bench_operation *operation) {
    const struct created_files *created = client->state;
    bench_begin(client);
    switch ((enum operation_kind)operation->kind) {
    case READ_FILE: read_file(client); break;
    case STAT: file_open(client, INODE_SHARED); break;
    case LIST: list(client); break;
    case SET_OWNER: set_owner(client); break;
    case RENAME: rename_file(client); return;
    case CREATE:
    case MAKE_DIRECTORY: create(client, operation); return;
    /* Until the client has a file to delete, it creates one instead. */
    case DELETE: (created->count > 0 ? delete_file : create)(client, operation); return;
    }
    (void)bench_commit(client);
}

static uint32_t hopsfs_open(struct bench *bench) {
    const uint32_t job_count = hopsfs_open_data(bench);
    struct hopsfs *hopsfs = bench->state;
    const char *keys = "(%ld, %ld, %s)";
    for (uint32_t depth = 1; depth <= HOPSFS_DEPTH_MAX; depth++) {
        hopsfs->path_patterns[depth] = arena_printf(
            bench->arena, "%s(partition_id, parent_id, name) IN (%s)", SELECT_INODES, keys);
        keys = arena_printf(bench->arena, "%s, (%%ld, %%ld, %%s)", keys);
    }
    for (uint32_t i = 0; i < bench->thread_count; i++)
        bench->clients[i].state = arena_new(&bench->clients[i].lasting_arena, struct created_files);
    return job_count;
}

static const struct mix mixes[] = {
    {"spotify", {6870, 1700, 900, 270, 130, 75, 48, 2}, APIS_SQL, API_PREPARED},
    {"write_heavy", {2500, 1700, 900, 2000, 1500, 1000, 300, 100}, APIS_SQL, API_PREPARED},
};

const struct workload hopsfs_workload = {
    .name = "hopsfs",
    .tables = hopsfs_tables,
    .table_count = HOPSFS_TABLE_COUNT,
    .kinds = {"read_file", "stat", "list", "create", "rename", "delete", "set_owner", "mkdir"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 8,
    .session_statement = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
    .open = hopsfs_open,
    .load = hopsfs_load,
    .run = hopsfs_run,
    .check = hopsfs_check,
};
