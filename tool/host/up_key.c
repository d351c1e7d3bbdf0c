/* up_key.c: the option --master-key of `tessera up` and `tessera join`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/file.h"
#include "server/process/daemon.h"
#include "server/process/directory_key.h"
#include "server/process/secret.h"
#include "tool/host/up.h"
#include "tool/tool.h"

struct setting up_key_setting(char **value) {
    return tool_text_setting("master-key", value, "SOURCE", DAEMON_MASTER_KEY_HELP);
}

/* Makes the path absolute. Links stay, because secret managers exchange their targets. */
static bool source_store(struct deployment *deployment, const char *source) {
    char here[PATH_MAX] = "";
    const char *path = master_key_path(source);
    if (path[0] != '/' && getcwd(here, sizeof here) == NULL) die_errno("cannot find %s", path);
    const int size = snprintf(deployment->master_key, sizeof deployment->master_key, "%.*s%s%s%s",
                              (int)(path - source), source, here, path[0] == '/' ? "" : "/", path);
    if (size < (int)sizeof deployment->master_key &&
        strpbrk(deployment->master_key, " \t\r\n") == NULL)
        return true;
    log_error("the path of --master-key must have fewer than %zu characters and no spaces. Put a "
              "command with arguments into a script.",
              sizeof deployment->master_key);
    return false;
}

static bool source_check_place(const char *source, const char *directory) {
    char key[PATH_MAX], data[PATH_MAX];
    if (realpath(master_key_path(source), key) == NULL || realpath(directory, data) == NULL ||
        strncmp(key, data, strlen(data)) != 0 || key[strlen(data)] != '/')
        return true;
    log_error("the master key %s lies in the data directory, so every copy of the data would "
              "include it. Move it elsewhere.",
              source);
    return false;
}

bool up_key_choose(struct deployment *deployment, const char *directory, const char *given) {
    struct master_keys masters;
    if (given == NULL) return true;
    if (!source_store(deployment, given) || !source_check_place(given, directory) ||
        !directory_key_read_masters(deployment->master_key, &masters))
        return false;
    master_keys_wipe(&masters);
    return true;
}

bool up_key_check(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct master_keys masters;
    const char *source = deployment_master_key(deployment);
    bool is_good = true;
    if (deployment->storage == 0) return true; /* A witness has no data. */
    deployment_path(deployment, NULL, "secret", path);
    if (file_exists(path)) {
        const struct slice secret = secret_read(path);
        is_good = secret_check_encryption(secret, source);
        secret_free(secret);
    }
    if (!is_good || (source != NULL && !directory_key_read_masters(source, &masters))) return false;
    for (uint32_t i = 0, count = deployment_nodes(deployment, nodes); is_good && i < count; i++) {
        deployment_path(deployment, NULL, nodes[i].name, path);
        is_good = directory_key_check(path, source == NULL ? NULL : &masters);
    }
    master_keys_wipe(&masters);
    return is_good;
}

const char *up_key_missing_path(const struct deployment *deployment) {
    const char *source = deployment_master_key(deployment);
    if (source == NULL || deployment->storage == 0) return NULL;
    const char *path = master_key_path(source);
    return access(path, F_OK) != 0 && errno == ENOENT ? path : NULL;
}
