/* tool/members/run_peers.h: the peers of `tessera run`, and how empty ones find each other. */
#ifndef TOOL_MEMBERS_RUN_PEERS_H
#define TOOL_MEMBERS_RUN_PEERS_H

#include "tool/host/founding.h"
#include "tool/host/host.h"

struct run_peers {
    const char *list; /* The value of --peers. */
    char addresses[HOSTS_MAX][HOST_ENDPOINT_BYTES];
    uint32_t count, own_index, port;
    uint64_t timeout_scale;
    struct invite_token token; /* The standing token, which has no CA. */
    uint8_t token_hash[JOIN_TOKEN_HASH_BYTES];
};

/* These fill in the addresses and the token. They return false after printing a message. */
bool run_peers_parse(struct run_peers *peers, const char *list);
bool run_peers_read_secret(struct run_peers *peers, const char *path);
/* Returns how many peers have this address, and sets own_index to one of them. If `address` is
 * empty, it counts those on whose address this machine can listen. */
uint32_t run_peers_find_own(struct run_peers *peers, const char *address);

/* Asks a peer whether it is empty. It takes a few seconds at most. */
enum founding_peer run_peers_probe(const struct run_peers *peers, uint32_t index);
/* Returns whether a peer answers with a certificate that is not from the CA of the token. */
bool run_peers_has_other_authority(const struct run_peers *peers, uint32_t index);
/* Answers all probes on a listening socket with "empty". */
_Noreturn void run_peers_answer(const struct run_peers *peers, int listening_fd);

#endif
