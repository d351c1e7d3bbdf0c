/* wire/join.h: the payloads of ADMIN_JOIN, with which a host joins a cluster, and of its reply. */
#ifndef WIRE_JOIN_H
#define WIRE_JOIN_H

#include "base/status.h"
#include "wire/host.h"

#define JOIN_TOKEN_BYTES      16
#define JOIN_TOKEN_HASH_BYTES 32 /* SHA-256 */

struct join_request {
    struct slice token; /* The random part of the token, which has JOIN_TOKEN_BYTES. */
    /* The host as it describes itself. Of the node numbers, only the two counts matter. A storage
     * count of 0 lets the controller choose. */
    struct host_record host;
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
};

struct slice join_request_encode(const struct join_request *request, struct arena *arena);
struct slice join_grant_encode(const struct join_grant *grant, struct arena *arena);
/* These return CORRUPT if the bytes are malformed. The decoded slices point into `bytes`. */
MUST_USE enum status join_request_decode(struct slice bytes, struct join_request *request_out);
MUST_USE enum status join_grant_decode(struct slice bytes, struct join_grant *grant_out);

#endif
