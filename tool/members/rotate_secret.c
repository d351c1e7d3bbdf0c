/* rotate_secret.c: `tessera rotate-secret`, which replaces the secret and the CA online (N9).
 *
 *     step      a daemon proves   and accepts   CA
 *     accept    old               old, new      old
 *     switch    new               old, new      new
 *     drop      new               new           new
 *
 *   (ROTATE-SECRET-1) A step begins when all daemons have stored the previous one. Every host thus
 *       always accepts the secret that any other proves.
 *   (ROTATE-SECRET-2) "Old" stands for all secrets that this host accepts. After an interruption,
 *       the command can therefore begin again on any host, and needs no record of its progress.
 *   (ROTATE-SECRET-3) If the hosts may have different CAs after such an interruption, the command
 *       gives them all the one of this host.
 *   (ROTATE-SECRET-4) The last step repeats the CA for a host that has missed the second one.
 *   (ROTATE-SECRET-5) The last step runs twice. A host that joins during the first round may still
 *       get both secrets from the leader, and only the second round has it on its list.
 */
#include <stdio.h>
#include <unistd.h>

#include "base/timeout.h"
#include "io/certificate.h"
#include "io/entropy.h"
#include "io/log.h"
#include "io/memory.h"
#include "server/driver/peer_auth.h"
#include "server/process/credentials.h"
#include "server/process/secret.h"
#include "tool/link/restart_lease.h"
#include "tool/link/roster.h"
#include "tool/tool.h"
#include "wire/admin_command.h"

#define LOOK_US        20000
#define RESTART_US     3000000
#define STORE_US       30000000
#define AUTHORITY_HEAD "\n-----BEGIN "

struct rotation {
    const struct deployment *deployment;
    bool replaces_authority, is_forced;
    char secret_path[DEPLOYMENT_PATH_BYTES_MAX], folder[PATH_MAX];
    const char *certificates; /* NULL on a host without certificates. */
    struct arena arena;
    struct restart_lease lease;
};

/* Moves a text from malloc to the arena. */
static const char *text_keep(struct rotation *rotation, struct slice text) {
    const char *kept = arena_text(&rotation->arena, text);
    if (text.size > 0) secret_free(text);
    return kept;
}

static bool status_check(enum status status, const char *action) {
    if (status != STATUS_OK) log_error("cannot %s: %s", action, certificate_status_text(status));
    return status == STATUS_OK;
}

/* ---- the three steps ---- */

/* Waits for a daemon that restarts, as a storage daemon does when it has left its group. An exit
 * during the handshake looks like a refusal, so only the second refusal counts. */
static enum status daemon_update(const struct roster *roster, const struct roster_daemon *daemon,
                                 const struct admin *command) {
    const uint64_t began_us = clock_monotonic_us();
    const uint64_t restart_us =
        daemon->is_live ? timeout_scaled(roster->deployment->clients.timeout_scale, RESTART_US) : 0;
    for (uint32_t refusal_count = 0;; usleep(LOOK_US)) {
        const enum status status = roster_command(roster, daemon, command);
        const uint64_t waited_us = clock_monotonic_us() - began_us;
        if (status == STATUS_BUSY && waited_us < STORE_US) continue;
        if (status == STATUS_UNAVAILABLE && waited_us < restart_us) continue;
        if ((status != STATUS_DENIED && status != STATUS_INVALID) || ++refusal_count == 2)
            return status;
    }
}

/* A daemon that is down reads the files that another daemon of its host has written. */
static bool host_update(const struct rotation *rotation, const struct roster *roster,
                        const struct roster_host *host, const struct admin *command) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->daemon_count; i++) {
        const struct roster_daemon *daemon = &host->daemons[i];
        const enum status status = daemon_update(roster, daemon, command);
        count += status == STATUS_OK;
        const bool is_down =
            !daemon->is_live && (status == STATUS_UNAVAILABLE || rotation->is_forced);
        if (status == STATUS_OK || is_down) continue;
        log_error(
            "%s has not taken the change: %s. Read its log, and run the command again. If its "
            "host is down, you can add --force.",
            daemon->name, status_text(status));
        return false;
    }
    if (count > 0) return true;
    if (rotation->is_forced && !host->is_own) {
        printf("  left out the host %s, which will need --import\n", host->name);
        return true;
    }
    log_error("the host %s does not answer. Start it and run the command again, or add --force.",
              host->name);
    return false;
}

/* This host is the last, so that it reaches a host that has joined during the previous step. */
static bool step_run(struct rotation *rotation, const char *secret, const char *authority,
                     const char *outcome) {
    const struct admin command = {.command = ADMIN_SET_CREDENTIALS,
                                  .number = entropy_u64() | 1,
                                  .name = slice_of_text(authority),
                                  .payload = slice_of_text(secret)};
    struct roster roster;
    if (!roster_fetch(rotation->deployment, &rotation->arena, &roster)) return false;
    for (uint32_t i = 0; i < 2 * roster.host_count; i++) {
        const struct roster_host *host = &roster.hosts[i % roster.host_count];
        if (host->is_own != (i >= roster.host_count)) continue;
        if (!restart_lease_confirm(&rotation->lease) ||
            !host_update(rotation, &roster, host, &command))
            return false;
    }
    printf("  the daemons %s\n", outcome);
    fflush(stdout);
    return true;
}

static bool steps_run(struct rotation *rotation) {
    char new[SECRET_TEXT_BYTES];
    struct arena *arena = &rotation->arena;
    struct slice made = SLICE_EMPTY;
    const char *old = text_keep(rotation, secret_read(rotation->secret_path));
    secret_generate(slice_of_text(old), new);
    enum status status = STATUS_OK;
    if (rotation->replaces_authority)
        status = certificate_authority_generate(&made);
    else if (rotation->certificates != NULL && peer_auth_is_rotating(slice_of_text(old)))
        status = certificate_authority_export(rotation->certificates, &made); /* ROTATE-SECRET-3 */
    const char *authority = text_keep(rotation, made);
    return status_check(status, "prepare the CA") &&
           step_run(rotation, arena_printf(arena, "%s" PEER_AUTH_SEPARATOR "%s", old, new), "",
                    "accept the new secret") &&
           step_run(rotation, arena_printf(arena, "%s" PEER_AUTH_SEPARATOR "%s", new, old),
                    authority, "use the new secret") &&
           step_run(rotation, new, authority, "give only the new secret to joining hosts") &&
           step_run(rotation, new, authority, "refuse the old secret");
}

static bool rotation_run(struct rotation *rotation) {
    if (!restart_lease_take(&rotation->lease, rotation->deployment, "tessera rotate-secret"))
        return false;
    const bool is_done = steps_run(rotation);
    restart_lease_give(&rotation->lease);
    if (is_done && rotation->replaces_authority)
        printf("The secret and the CA are replaced. Give the clients %s/ca.pem, and then run ALTER "
               "INSTANCE RELOAD TLS on each host.\n",
               rotation->certificates);
    else if (is_done)
        printf("The secret is replaced.\n");
    return is_done;
}

/* ---- a host that was down. The text has the secret, a newline, and the CA. ---- */

static bool rotation_export(struct rotation *rotation) {
    struct slice authority;
    if (!status_check(certificate_authority_export(rotation->certificates, &authority),
                      "read the CA"))
        return false;
    printf("%s\n%s", text_keep(rotation, secret_read(rotation->secret_path)),
           text_keep(rotation, authority));
    return fflush(stdout) == 0;
}

static bool rotation_import(struct rotation *rotation) {
    char text[SECRET_FILE_BYTES_MAX + CERTIFICATE_AUTHORITY_BYTES_MAX + 2];
    text[fread(text, 1, sizeof text - 1, stdin)] = '\0';
    const char *end = strstr(text, AUTHORITY_HEAD);
    const enum status status =
        end == NULL
            ? STATUS_INVALID
            : credentials_store(rotation->secret_path, rotation->certificates,
                                slice_of(text, (size_t)(end - text)), slice_of_text(end + 1));
    if (status == STATUS_INVALID) {
        log_error("standard input does not have the output of `tessera rotate-secret --export`");
        return false;
    }
    if (status == STATUS_OK) printf("This host has the secret and the CA. Start or restart it.\n");
    return status_check(status, "store the secret and the CA");
}

int tool_rotate_secret(int argument_count, char **arguments) {
    struct rotation rotation = {0};
    bool exports = false, imports = false;
    struct node_call call = {
        .name = "tessera rotate-secret",
        .usage =
            "tessera rotate-secret [--data DIR] [--ca] [--force] [--export | --import]\n\n"
            "Replaces the secret with which the daemons authenticate each other, on all hosts.",
        .takes = CALL_WITHOUT_NODE,
        .own = {
            tool_flag_setting("ca", &rotation.replaces_authority,
                              "Also replace the CA. Clients that trust it need the new one."),
            tool_flag_setting("force", &rotation.is_forced, "Leave out hosts that are down."),
            tool_flag_setting("export", &exports, "Only print the secret and the CA with its key."),
            tool_flag_setting("import", &imports,
                              "On a host that was left out, read them from standard input.")}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    rotation.deployment = &call.deployment;
    deployment_path(&call.deployment, NULL, "secret", rotation.secret_path);
    rotation.certificates = secret_certificates(rotation.secret_path, rotation.folder);
    const int choice_count = exports + imports + rotation.replaces_authority;
    if (choice_count > (rotation.certificates != NULL)) {
        log_error(
            "--ca, --export and --import exclude each other, and need a host with an --address");
        return 1;
    }
    struct heap heap;
    heap_open(&heap);
    arena_open(&rotation.arena, &heap.source, 0);
    const bool is_done = exports   ? rotation_export(&rotation)
                         : imports ? rotation_import(&rotation)
                                   : rotation_run(&rotation);
    arena_close(&rotation.arena);
    heap_close(&heap);
    return is_done ? 0 : 1;
}
