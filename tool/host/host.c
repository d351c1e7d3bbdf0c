/* host.c: a host's address, key and certificate, and the text of a token. */
#include "tool/host/host.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <unistd.h>

#include "base/codec/hex.h"
#include "io/log.h"
#include "io/memory.h"
#include "io/pinned_keys.h"
#include "io/resolver.h"
#include "tool/link/admin_request.h"

enum { NAME_WAIT_S = 60, NAME_LOOK_MS = 50 };

/* ---- the options ---- */

void host_options(struct deployment_host *given, struct setting rows_out[HOST_OPTION_COUNT]) {
    const struct setting rows[HOST_OPTION_COUNT] = {
        {.name = "address",
         .kind = SETTING_WORD,
         .value = given->address,
         .least = 1,
         .greatest = sizeof given->address - 1,
         .what = "HOST",
         .help = "The IP address or DNS name at which the cluster's other hosts reach this one."},
        {.name = "listen",
         .kind = SETTING_WORD,
         .value = given->listen,
         .least = 1,
         .greatest = sizeof given->listen - 1,
         .what = "HOST",
         .help = "The address on which to listen for other hosts, such as 0.0.0.0 behind NAT. "
                 "Default: --address."},
        {.name = "name",
         .kind = SETTING_WORD,
         .value = given->name,
         .greatest = sizeof given->name - 1,
         .what = "NAME",
         .help = "This host's name in the cluster. Default: its --address."},
        {.name = "zone",
         .kind = SETTING_WORD,
         .value = given->zone,
         .least = 1,
         .greatest = sizeof given->zone - 1,
         .what = "NAME",
         .help =
             "The zone of this host, such as a rack or an availability zone. Replicas spread over "
             "zones. Default: the host keeps its zone, and a new one is a zone of its own."},
        {.name = "cluster-port",
         .kind = SETTING_NUMBER,
         .value = &given->port,
         .least = 1,
         .greatest = UINT16_MAX - HOST_PORT_NODES - 2,
         .what = "N",
         .help = "The first of the consecutive TCP ports for other hosts. There are three, and one "
                 "more for each storage, SQL or stream daemon. Default: 7400."},
    };
    memcpy(rows_out, rows, sizeof rows);
}

bool host_zone_check(const char *zone) {
    if (host_name_is_valid(slice_of_text(zone))) return true;
    log_error("a zone's name has 1 to %d letters, digits and characters of . : _ -",
              HOST_NAME_BYTES_MAX);
    return false;
}

bool host_address_check(const char *option, const char *address) {
    const char *colon = strchr(address, ':');
    bool has_port = colon != NULL && strchr(colon + 1, ':') == NULL;
    if (!has_port && host_name_is_valid(slice_of_text(address))) return true;
    log_error("%s must be an IP address or a DNS name without spaces, brackets or a port, not "
              "\"%s\". The port "
              "is set with --cluster-port.",
              option, address);
    return false;
}

bool host_options_check(const struct deployment_host *given) {
    if (given->address[0] != '\0' && !host_address_check("--address", given->address)) return false;
    if (given->listen[0] != '\0' && !host_address_check("--listen", given->listen)) return false;
    if (given->name[0] != '\0' && !host_name_is_valid(slice_of_text(given->name)))
        log_error("--name may have only letters, digits and the characters . : _ -");
    else
        return given->zone[0] == '\0' || host_zone_check(given->zone);
    return false;
}

struct deployment_host host_options_apply(const struct deployment_host *given,
                                          const struct deployment_host *kept) {
    struct deployment_host host = *kept;
    bool is_named = strcmp(kept->name, kept->address) != 0;
    if (given->address[0] != '\0') strcpy(host.address, given->address);
    if (!is_named) memcpy(host.name, host.address, sizeof host.name);
    if (given->name[0] != '\0') strcpy(host.name, given->name);
    if (given->listen[0] != '\0') strcpy(host.listen, given->listen);
    if (given->port != 0) host.port = given->port;
    if (host.port == 0 && host.address[0] != '\0') host.port = HOST_PORT_DEFAULT;
    return host;
}

bool host_options_differ(const struct deployment_host *a, const struct deployment_host *b) {
    return strcmp(a->address, b->address) != 0 || strcmp(a->name, b->name) != 0 ||
           a->port != b->port;
}

bool host_is_loopback(const char *address) {
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
           strncmp(address, "[::1]", 5) == 0 || strcmp(address, "localhost") == 0 ||
           strncmp(address, "localhost:", 10) == 0;
}

bool host_open_to_clients(const struct deployment_host *host, struct up_clients *clients) {
    const char *address = host->address;
    if (address[0] == '\0' || host_is_loopback(address) || clients->was_given[0]) return false;
    struct resolved resolved;
    if (resolver_wait(address, &resolved) == STATUS_OK) address = resolved.addresses[0];
    strcpy(clients->options.bind_address, strchr(address, ':') != NULL ? "::" : "0.0.0.0");
    clients->was_given[0] = true;
    return true;
}

/* Returns whether other hosts can connect to the socket that listens on the host's address. The
 * kernel also lets a socket listen on a wildcard, multicast or broadcast address. */
static bool listener_check(const char *address, int fd) {
    char bound[SOCKET_ADDRESS_BYTES_MAX];
    struct in_addr number;
    socket_bound_address(fd, bound);
    *strrchr(bound, ':') = '\0';
    bool is_group = inet_pton(AF_INET, bound, &number) == 1 &&
                    (IN_MULTICAST(ntohl(number.s_addr)) || number.s_addr == INADDR_BROADCAST);
    if (socket_is_wildcard(fd) || is_group)
        log_error("other hosts cannot connect to %s. Give this host's own address as --address.",
                  address);
    /* Debian maps a machine's own name to 127.0.1.1. */
    else if (host_is_loopback(bound) && !host_is_loopback(address))
        log_error("%s is the loopback address %s on this host, so other hosts could not connect. "
                  "Give an IP address as --address, or correct /etc/hosts.",
                  address, bound);
    else
        return true;
    return false;
}

/* Waits until a host name leads to this machine. A container's name often appears seconds after
 * its start, or still has the address of the previous container. */
static void name_await(const char *name) {
    char endpoint[HOST_ENDPOINT_BYTES], numeric[SOCKET_ADDRESS_BYTES_MAX];
    if (resolver_is_numeric(name)) return;
    host_endpoint(slice_of_text(name), 0, endpoint);
    for (uint32_t waited_ms = 0; waited_ms < NAME_WAIT_S * 1000; waited_ms += NAME_LOOK_MS) {
        if (socket_resolve_own(endpoint, numeric) == STATUS_OK) return;
        if (waited_ms == 1000)
            log_warning("waiting up to %d s until %s resolves to an address of this host",
                        NAME_WAIT_S, name);
        usleep(NAME_LOOK_MS * 1000);
    }
}

bool host_check_ports(const struct deployment_host *host, uint32_t count) {
    char endpoint[HOST_ENDPOINT_BYTES];
    if (host->port + count - 1 > UINT16_MAX) {
        log_error("this host needs %u consecutive ports. Choose a lower --cluster-port.", count);
        return false;
    }
    name_await(deployment_host_listen(host));
    for (uint32_t i = 0; i < count; i++) {
        int fd;
        host_endpoint(slice_of_text(deployment_host_listen(host)), (uint32_t)host->port + i,
                      endpoint);
        enum status status = socket_listen(endpoint, SOCKET_OWNER, &fd);
        if (status != STATUS_OK) {
            log_error("cannot listen on %s: %s %s", endpoint, socket_listen_status_text(status),
                      status == STATUS_INVALID
                          ? "--address must be one of this host's own, unless --listen is."
                          : "--cluster-port selects other ports.");
            return false;
        }
        bool is_reachable = host->listen[0] != '\0' || listener_check(host->address, fd);
        close(fd);
        if (!is_reachable) return false;
    }
    return true;
}

/* ---- the host's identity ---- */

static bool certificates_check(const char *directory, enum status status) {
    if (status != STATUS_OK)
        log_error("cannot prepare the certificates in %s: %s", directory,
                  certificate_status_text(status));
    return status == STATUS_OK;
}

bool host_make_key(const struct deployment *deployment, struct fingerprint *key_out) {
    char directory[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER, directory);
    return certificates_check(directory, certificate_host_key_make(directory, key_out));
}

bool host_get_public_key(const struct deployment *deployment, struct host_record *host) {
    static_assert(HOST_PUBLIC_KEY_BYTES == PINNED_KEY_BYTES, "the record holds such a key");
    char directory[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER, directory);
    return certificates_check(directory, pinned_keys_get_own(directory, host->public_key));
}

bool host_sign(const struct deployment *deployment) {
    char directory[DEPLOYMENT_PATH_BYTES_MAX];
    const struct certificate_request request = {.host = deployment->host.name,
                                                .addresses = {deployment->host.address}};
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER, directory);
    return certificates_check(directory, certificate_host_sign(directory, &request));
}

bool host_found(const struct deployment *deployment) {
    char directory[DEPLOYMENT_PATH_BYTES_MAX], client_directory[DEPLOYMENT_PATH_BYTES_MAX];
    struct fingerprint key;
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER, directory);
    deployment_path(deployment, NULL, "tls", client_directory);
    return certificates_check(directory, certificate_authority_make(directory, client_directory)) &&
           host_make_key(deployment, &key) && host_sign(deployment);
}

bool host_announce(const struct deployment *deployment) {
    char directory[DEPLOYMENT_PATH_BYTES_MAX], controllers[HOST_CONTROLLERS_BYTES];
    struct certificate_facts facts;
    struct heap heap;
    struct arena arena;
    if (deployment->host.address[0] == '\0' || deployment_controllers(deployment, controllers))
        return true;
    deployment_path(deployment, NULL, CERTIFICATE_FOLDER, directory);
    if (!certificates_check(directory,
                            certificate_inspect(directory, CERTIFICATE_HOST_FILE, &facts)))
        return false;
    struct host_record host = deployment_host_record(deployment);
    if (!host_get_public_key(deployment, &host)) return false;
    host.number = 1;
    memcpy(host.key_fingerprint, facts.key.bytes, sizeof host.key_fingerprint);
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const struct admin request = {.command = ADMIN_FOUND, .payload = host_encode(&host, &arena)};
    struct admin_result result = admin_request(deployment, &request, &arena);
    if (result.status != STATUS_OK) log_error("cannot record this host: %s", result.reason);
    arena_close(&arena);
    heap_close(&heap);
    return result.status == STATUS_OK;
}

/* ---- tokens ---- */

const struct fingerprint *token_authority(const struct invite_token *token) {
    return fingerprint_equal(&token->authority, &(struct fingerprint){0}) ? NULL
                                                                          : &token->authority;
}

void token_format(const struct invite_token *token, char text_out[TOKEN_TEXT_BYTES]) {
    hex_encode(slice_of(token, sizeof *token), HEX_LOWER, text_out);
    text_out[TOKEN_TEXT_BYTES - 1] = '\0';
}

bool token_parse(const char *text, struct invite_token *token_out) {
    return hex_decode(slice_of_text(text), sizeof *token_out, token_out);
}
