/* tool/host/host.h: what `tessera up --address`, `invite` and `join` share. */
#ifndef TOOL_HOST_HOST_H
#define TOOL_HOST_HOST_H

#include "io/certificate.h"
#include "tool/host/up_clients.h"
#include "wire/join.h"

/* ---- the options --address, --name and --cluster-port ---- */

enum { HOST_OPTION_COUNT = 5 };
/* Writes the definitions of the options. `given` must be zeroed, and keeps 0 for an absent one. */
void host_options(struct deployment_host *given, struct setting rows_out[HOST_OPTION_COUNT]);
/* Returns false after printing a message about `option` if the text is no address of a host. */
bool host_address_check(const char *option, const char *address);
/* Checks the options. Returns false after printing a message. */
bool host_options_check(const struct deployment_host *given);
/* Returns `kept` with the given options, and with the defaults of those that neither has. */
struct deployment_host host_options_apply(const struct deployment_host *given,
                                          const struct deployment_host *kept);
bool host_options_differ(const struct deployment_host *a, const struct deployment_host *b);
/* Returns whether an address, which may have a port, plainly names the loopback interface. */
bool host_is_loopback(const char *address);
/* Makes the SQL daemons of a host with a network address accept clients on all interfaces, unless
 * --bind-address was given. Returns whether it has done so. */
bool host_open_to_clients(const struct deployment_host *host, struct up_clients *clients);
/* Returns whether this machine can listen for other hosts on `count` ports from the host's first
 * one, and prints a message if it cannot. */
bool host_check_ports(const struct deployment_host *host, uint32_t count);

/* ---- the host's identity. The functions return false after printing a message. ---- */

/* Creates the host's key unless it has one. */
bool host_make_key(const struct deployment *deployment, struct fingerprint *key_out);
/* Copies the public half of that key to the record. Returns false after printing a message. */
bool host_get_public_key(const struct deployment *deployment, struct host_record *host);
/* Signs a certificate for the host's key, name and address. */
bool host_sign(const struct deployment *deployment);
/* Gives the first host of a cluster a CA, a key and a certificate. */
bool host_found(const struct deployment *deployment);
/* Records the first host in the placement, unless other hosts have joined it already. */
bool host_announce(const struct deployment *deployment);
/* Returns false after printing a message if the text cannot name a zone. */
bool host_zone_check(const char *zone);
/* Puts a host of the cluster into a zone, or into none if `zone` is empty. Prints the outcome. */
bool host_label_zone(const struct deployment *deployment, const char *host, const char *zone);

/* ---- tokens ---- */

/* A token is written as the hexadecimal digits of both fields. */
struct invite_token {
    uint8_t random[JOIN_TOKEN_BYTES]; /* Both the host and the cluster prove that they know it. */
    struct fingerprint authority;     /* The cluster's CA, which tells it from other clusters. */
};
enum { TOKEN_TEXT_BYTES = 2 * sizeof(struct invite_token) + 1 };
/* Returns the token's CA, or NULL for a standing token (N8), which is older than the CA. */
const struct fingerprint *token_authority(const struct invite_token *token);
void token_format(const struct invite_token *token, char text_out[TOKEN_TEXT_BYTES]);
bool token_parse(const char *text, struct invite_token *token_out);

#endif
