/* scale_embedded.c: turns the directory of an embedded server into that of a cluster.
 *
 * An embedded server runs the same three nodes as the smallest cluster, so only files move:
 *
 *     sql1/meta.sqlite*  -->  meta1/meta.sqlite*          sql1/store/  -->  store1/
 *     sql1/stream/       -->  stream1/, if the binlog has been on
 *
 *   (SCALE-EMBEDDED-1) While the files move, cluster.conf says `splitting`, and no command starts a
 *       daemon. Either form of the server would miss some files, and would create an empty cluster.
 *       Every step can be repeated, so `tessera scale` completes an interrupted split.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "server/process/directory_key.h"
#include "server/process/directory_level.h"
#include "tool/host/console_node.h"
#include "tool/host/up.h"
#include "tool/members/scale.h"

struct split {
    const struct deployment *deployment;
    struct deployment_node meta, store, sql;
};

/* Moves an entry of the SQL daemon's directory to the path `to`, unless that has been done. */
static bool entry_move(const struct split *split, const char *name, const char *to) {
    char from[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(split->deployment, &split->sql, name, from);
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0 || errno == ENOENT)
        return true;
    log_error("cannot move %s to %s: %s. Correct that, and run this command again.", from, to,
              strerror(errno));
    return false;
}

/* Gives a new directory the format level and the key of its files, and syncs its entries. */
static bool directory_finish(const struct split *split, const char *name) {
    char from[DEPLOYMENT_PATH_BYTES_MAX], path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(split->deployment, &split->sql, "", from);
    deployment_path(split->deployment, NULL, name, path);
    if (!file_exists(path)) return true;
    uint8_t level;
    if (!directory_level_check(from, &level) || !directory_level_record(path, level)) return false;
    if (!directory_key_copy(from, path)) return false;
    directory_sync(path);
    directory_sync(from);
    directory_sync(split->deployment->directory);
    return true;
}

static bool files_move(const struct deployment *deployment) {
    static const char *const placement_files[] = {"meta.sqlite", "meta.sqlite-wal",
                                                  "meta.sqlite-shm"};
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct split split = {.deployment = deployment};
    (void)deployment_find_role(deployment, ROLE_META, &split.meta);
    (void)deployment_find_role(deployment, ROLE_STORAGE, &split.store);
    (void)deployment_find_role(deployment, ROLE_SQL, &split.sql);
    deployment_path(deployment, NULL, split.meta.name, path);
    enum status status = directory_make(path);
    if (status != STATUS_OK) {
        log_error("cannot create %s: %s", path, file_status_text(status));
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(placement_files); i++) {
        deployment_path(deployment, &split.meta, placement_files[i], path);
        if (!entry_move(&split, placement_files[i], path)) return false;
    }
    deployment_path(deployment, NULL, "stream1", path);
    if (!entry_move(&split, "stream", path)) return false;
    deployment_path(deployment, NULL, split.store.name, path);
    return entry_move(&split, "store", path) && directory_finish(&split, split.meta.name) &&
           directory_finish(&split, split.store.name) && directory_finish(&split, "stream1");
}

bool scale_split_embedded(struct scale *scale) {
    struct deployment split = scale->call.deployment;
    if (split.is_embedded) {
        if (!up_key_check(&split)) return false;
        printf(
            "restarting the embedded server as separate daemons, which closes its connections\n");
        if (!tool_end_all(&split)) {
            log_error("the server did not stop, so nothing was changed.");
            return false;
        }
        split.is_embedded = false;
        split.scaling.is_splitting = true;
        if (!scale_store(scale, &split)) return false;
    }
    split.scaling.is_splitting = false;
    if (!files_move(&split) || !scale_store(scale, &split) || !scale_start_nodes(scale))
        return false;
    /* These two have stopped with the server, but are not among the cluster's nodes. */
    console_node_start(&split, &(struct start){0});
    return start_archiver(&split);
}
