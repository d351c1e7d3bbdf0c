/* server/etcd/etcd_members.h: the hosts that run the members of the cluster's own etcd.
 *
 * They are the hosts that have a controller. Each controller copies them from the configuration to
 * a file in its directory, because it must find etcd before it can read the placement from there.
 * The etcd member of the same host reads that file too.
 */
#ifndef SERVER_ETCD_ETCD_MEMBERS_H
#define SERVER_ETCD_ETCD_MEMBERS_H

#include "server/etcd/etcd_gateway.h"
#include "wire/configuration.h"

#define ETCD_MEMBERS_FILE  "etcd-members"
#define ETCD_MEMBER_COUNT  HOST_CONTROLLERS_MAX
#define ETCD_URL_BYTES_MAX (HOST_ENDPOINT_BYTES + 8)

struct etcd_member {
    uint32_t host_number; /* The serial of the host's record, or 0 if this place is vacant. */
    uint16_t port;        /* The first of the host's ports. */
    char address[HOST_NAME_BYTES_MAX + 1];
};

struct etcd_members {
    uint64_t revision; /* The revision of the configuration in which they were last changed. */
    /* The placement has moved to this etcd, so no member may ever create a new one. */
    bool is_in_use;
    struct etcd_member members[ETCD_MEMBER_COUNT]; /* Indexed by controller number minus 1. */
};

/* Returns whether both have the same host in every place. The revisions may differ. */
bool etcd_members_are_same(const struct etcd_members *a, const struct etcd_members *b);
/* Updates the members from a configuration, unless it is older. Returns whether they changed. */
bool etcd_members_learn(struct etcd_members *members,
                        const struct cluster_configuration *configuration);
/* Returns whether the cluster needs its etcd, which it does from the third controller on. */
bool etcd_members_are_needed(const struct etcd_members *members);

/* Formats a member's URL. `offset` is HOST_PORT_ETCD_CLIENT or HOST_PORT_ETCD_PEER. */
void etcd_member_url(const struct etcd_member *member, enum host_port_offset offset,
                     char url_out[ETCD_URL_BYTES_MAX]);
/* Lists the client URLs for etcd_gateway_open, beginning with that of the controller `first`. */
void etcd_members_urls(const struct etcd_members *members, uint16_t first,
                       char urls_out[ETCD_URLS_BYTES_MAX]);

/* Reads the file in a controller's directory. A missing file means that there are no members.
 * Returns CORRUPT or a status of file_read_owned on failure. */
MUST_USE enum status etcd_members_read(const char *directory, struct etcd_members *members_out);
MUST_USE enum status etcd_members_write(const char *directory, const struct etcd_members *members);

/* The public keys of the hosts that have a controller. */
struct etcd_keys {
    uint32_t count;
    uint8_t keys[ETCD_MEMBER_COUNT][HOST_PUBLIC_KEY_BYTES];
};
struct etcd_keys etcd_members_keys(const struct cluster_configuration *configuration);
/* Writes the certificates with which etcd and its clients accept only these keys
 * (io/pinned_keys.h). Call it before etcd_members_write, because a member starts when it sees that
 * file. */
MUST_USE enum status etcd_members_pin(const char *directory, const char *certificates,
                                      const struct etcd_keys *keys);
/* Returns the paths of those files and of the host's key, in `arena`. */
struct http_credentials etcd_members_credentials(const char *directory, const char *certificates,
                                                 struct arena *arena);

#endif
