/* rotate_key.c: `tessera rotate-key`, which wraps all keys of a host with a new master key.
 *
 * The operator's source has both keys meanwhile, and each file is replaced atomically. So every
 * daemon can start after a crash at any point. Running daemons keep their unwrapped keys.
 */
#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "io/log.h"
#include "io/memory.h"
#include "io/ownership.h"
#include "server/process/directory_key.h"
#include "tool/backup/schedule.h"
#include "tool/link/status_request.h"
#include "tool/tool.h"
#include "wire/admin_command.h"

static const char usage[] =
    "tessera rotate-key [options]\n"
    "\n"
    "Wraps the keys of this host's directories and of its scheduled backups with a new master\n"
    "key, while the cluster serves. First put the new key on a line above the old one. If the\n"
    "command is interrupted, run it again.";

/* Covers all subdirectories, and as "." the directory of a daemon that was started by hand. */
static bool directories_rewrap(const char *directory, const struct master_keys *masters) {
    uint32_t count = 0, done_count = 0;
    bool has_changed = false;
    DIR *entries = opendir(directory);
    if (entries == NULL) die_errno("cannot list %s", directory);
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/%s", directory, entry->d_name);
        if (strcmp(entry->d_name, "..") == 0 || !directory_key_exists(path)) continue;
        count++;
        done_count += directory_key_rewrap(path, masters, &has_changed);
    }
    closedir(entries);
    if (count == 0)
        log_error("%s has no encrypted directory. Check --data.", directory);
    else
        printf("%u of %u directories now need only the first key in %s\n", done_count, count,
               masters->source);
    if (count == 0 || done_count < count) return false;
    if (!has_changed)
        printf("note: they already had that key, so do not remove it. A new key belongs on a line "
               "above it.\n");
    return true;
}

static bool rotate(const char *directory, const char *source) {
    struct master_keys masters;
    if (!directory_key_read_masters(source, &masters)) return false;
    const bool is_done = directories_rewrap(directory, &masters);
    master_keys_wipe(&masters);
    return is_done;
}

static bool rotate_daemon(struct node_call *call, const char *source) {
    const char *directory = tool_data_directory(call->directory);
    if (!ownership_adopt(directory)) return false;
    if (deployment_read(directory, &call->deployment) == STATUS_NOT_FOUND)
        return rotate(directory, source);
    log_error("the daemons use the master key that cluster.conf names. Omit --master-key, or "
              "change its place with `tessera up --master-key`.");
    return false;
}

/* A running controller would otherwise go on asking joining hosts for the old key. */
static bool controller_tell(const struct deployment *deployment) {
    char fingerprint[KEY_FINGERPRINT_TEXT_BYTES];
    struct deployment_node node;
    struct heap heap;
    struct arena arena;
    if (deployment->host.address[0] == '\0' ||
        !deployment_find_role(deployment, ROLE_META, &node) ||
        deployment_node_pid(deployment, &node) == 0)
        return true;
    if (!directory_key_fingerprint(deployment->master_key, fingerprint)) return false;
    const struct admin command = {.command = ADMIN_SET_KEY_FINGERPRINT,
                                  .name = slice_of_text(fingerprint)};
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const enum status status = request_command(deployment, &node, &command, &arena);
    arena_close(&arena);
    heap_close(&heap);
    if (status != STATUS_OK)
        log_error("cannot tell %s of the new key: %s. Restart it.", node.name, status_text(status));
    return status == STATUS_OK;
}

int tool_rotate_key(int argument_count, char **arguments) {
    char *given = NULL;
    struct node_call call = {
        .name = "tessera rotate-key",
        .usage = usage,
        .takes = CALL_WITHOUT_NODE,
        .own = {tool_text_setting("master-key", &given, "SOURCE",
                                  "The keys of a daemon that you start without `tessera up`.")}};
    if (!tool_read_options(&call, argument_count, arguments)) return call.exit_status;
    if (given != NULL) return rotate_daemon(&call, given) ? 0 : 1;
    if (!tool_read_cluster(&call)) return call.exit_status;
    const char *source = deployment_master_key(&call.deployment);
    if (source == NULL) {
        log_error("this host has no master key. `tessera up --master-key` encrypts a new cluster.");
        return 1;
    }
    if (rotate(call.deployment.directory, source) && controller_tell(&call.deployment) &&
        schedule_rotate_key(&call.deployment))
        return 0;
    log_error("the rotation is unfinished. Keep the old key, and run this command again.");
    return 1;
}
