/* wire/join.h: the payloads of ADMIN_JOIN, with which a host joins a cluster, and of its reply.
 *
 * A certificate does not prove that a server is the cluster, because a removed host has the CA's
 * key. So both ends prove that they know the token, as in SCRAM with channel binding (RFC 5802).
 * The cluster knows only the token's hash.
 *
 *     request:  token XOR HMAC(hash, "host" + binding)
 *     grant:    HMAC(hash, "cluster" + binding)
 *
 *   (JOIN-1) A server without the hash learns nothing of the token, and cannot use the request in
 *       another TLS session. A host accepts no grant from such a server.
 */
#ifndef WIRE_JOIN_H
#define WIRE_JOIN_H

#include "base/status.h"
#include "wire/host.h"

#define JOIN_TOKEN_BYTES      16
#define JOIN_TOKEN_HASH_BYTES 32 /* SHA-256 */
#define JOIN_PROOF_BYTES      32

struct join_request {
    struct slice masked_token; /* The result of join_token_mask. */
    /* The host as it describes itself. Of the node numbers, only the two counts matter. A storage
     * count of 0 lets the controller choose. */
    struct host_record host;
    bool has_etcd_options;    /* The host was given options for an etcd that the operator runs. */
    struct slice etcd_prefix; /* The option --etcd-prefix, or empty. */
};

/* The part of a grant that the controller only passes on from its driver. */
struct join_access {
    struct slice secret;    /* The cluster's secret (server/driver/peer_auth.h). */
    struct slice authority; /* The CA's certificate and key (io/certificate.h). */
    /* The options --etcd and --etcd-prefix, which are empty unless the operator runs the etcd. */
    struct slice etcd_urls, etcd_prefix;
};

struct join_grant {
    struct host_record host;
    uint8_t durability, replicas;
    struct slice controllers; /* The list of host_controllers. */
    struct slice hosts;       /* The records of all hosts, one after the other (host_write). */
    struct join_access access;
    struct slice proof; /* The result of join_grant_prove. */
};

/* The secrets of one attempt to join, which both ends know. */
struct join_session {
    uint8_t token_hash[JOIN_TOKEN_HASH_BYTES];
    struct slice binding; /* The channel binding of the TLS session. */
};

/* Hides the random part of a token in place. A second call restores it. */
void join_token_mask(const struct join_session *session, uint8_t token_io[JOIN_TOKEN_BYTES]);
void join_grant_prove(const struct join_session *session, uint8_t proof_out[JOIN_PROOF_BYTES]);

struct slice join_request_encode(const struct join_request *request, struct arena *arena);
struct slice join_grant_encode(const struct join_grant *grant, struct arena *arena);
/* These return CORRUPT if the bytes are malformed. The decoded slices point into `bytes`. */
MUST_USE enum status join_request_decode(struct slice bytes, struct join_request *request_out);
MUST_USE enum status join_grant_decode(struct slice bytes, struct join_grant *grant_out);

#endif
