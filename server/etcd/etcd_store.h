/* server/etcd/etcd_store.h: the configuration store of io/config_store.h, kept in etcd. */
#ifndef SERVER_ETCD_ETCD_STORE_H
#define SERVER_ETCD_ETCD_STORE_H

#include "server/etcd/etcd_gateway.h"

struct config_store;

/* A larger change returns STATUS_TOO_LARGE. etcd accepts 128 operations and 1.5 MiB by default. */
#define ETCD_CHANGE_PAIRS_MAX 100
#define ETCD_CHANGE_BYTES_MAX ((size_t)900 << 10)

/* The store compacts etcd's history after this many changes, and keeps as many. */
#define ETCD_COMPACTION_CHANGES 100

struct etcd_store_options {
    struct etcd_gateway_options gateway;
    const char *prefix; /* The beginning of all keys of this cluster. It is copied. */
};

/* Opens the store without waiting for etcd. A job that cannot reach it ends after 2 s at most. */
struct config_store *etcd_store_open(const struct etcd_store_options *options);
/* Returns the gateway of a store that etcd_store_open has opened. */
struct etcd_gateway *etcd_store_gateway(struct config_store *store);

#endif
