/* cluster/cluster_private.h: the cluster handle from inside. */
#ifndef CLUSTER_CLUSTER_PRIVATE_H
#define CLUSTER_CLUSTER_PRIVATE_H

#include "base/random.h"
#include "cluster/cluster.h"
#include "cluster/dictionary/schema.h"
#include "cluster/rpc/backup_read.h"
#include "cluster/rpc/leader_check.h"
#include "cluster/rpc/route.h"
#include "cluster/rpc/rpc.h"
#include "cluster/txn/low_watermark.h"
#include "cluster/txn/named_lock.h"
#include "cluster/txn/sequence.h"
#include "cluster/txn/snapshot.h"

#define REQUEST_TIMEOUT_US 10000000 /* a request that finds no primary for so long is UNAVAILABLE */

struct cluster {
    struct cluster_options options; /* texts in cluster_arena */
    struct arena cluster_arena;     /* dies with the handle */
    struct effects *out;            /* of this step or turn */
    uint64_t now_us;
    struct random random;
    uint32_t incarnation;        /* 0: not registered */
    uint32_t schema_version_min; /* the dictionary's version when this incarnation began (V5) */
    uint64_t nonce;              /* of the registration */
    uint64_t register_at_us, retry_at_us;
    bool is_whole_to_ask; /* a push of the dictionary was of no use before meta could be told */
    uint64_t shown;       /* largest timestamp that any answer showed (T4) */
    struct route route;
    struct rpc_table rpcs;
    struct leader_checks leader_checks;
    struct spread spread;
    struct schemas schemas;
    struct snapshots snapshots;
    struct watermark_tracker low_watermark;
    struct name_claims name_claims;
    struct sequences sequences;
    struct list txns; /* all open */
    struct list free_txns, free_scans, free_parts, free_committers;
    struct list open_scans, open_calls, free_calls;
    struct list committers;
    struct list change_waiters; /* fibers that wait for a new configuration, dictionary or peer */
    struct list consultations;  /* what other SQL daemons ask, until it is taken */
    uint32_t incoming_query_count;
    struct waiter *peer_answer; /* the fiber that takes them, or NULL */
    struct map statistics;      /* table id -> struct statistics_entry */
    uint32_t statistics_asked;  /* shards that have not answered yet, of all tables */
    uint64_t statistics_hand;   /* where the next one of a dropped table is looked for */
    uint64_t local_count;       /* tables of sessions (temp_table.c) */
    uint64_t commit_count, abort_count, request_count;
};

/* A message with everything of the header that is known here. */
struct message *cluster_message(struct cluster *cluster, enum message_kind kind, uint16_t to_node);
struct message *cluster_message_to_shard(struct cluster *cluster, enum message_kind kind,
                                         const struct route_shard *shard);
/* It is answered or lost: whom it concerns is told. */
void cluster_on_rpc_done(struct cluster *cluster, struct rpc *rpc);
/* There is a connection to the meta node. */
bool cluster_sees_meta(const struct cluster *cluster);
/* Step me again by then: something could not be sent. */
void cluster_retry_by(struct cluster *cluster, uint64_t at_us);
/* Wakes all who wait for a change. */
void cluster_changed(struct cluster *cluster);
/* LEARNED, when the newest version or the oldest one in use rose (DICTIONARY-SCHEMA-2). */
void cluster_report_schema(struct cluster *cluster);

/* An arena for a call on a fiber that may be forgotten in its middle: the handle knows it. */
struct call_arena {
    struct list_link link; /* in open_calls or free_calls */
    struct arena arena;
};
struct call_arena *call_arena_take(struct cluster *cluster);
void call_arena_give(struct cluster *cluster, struct call_arena *call);

/* Whether the configuration lists another live SQL daemon. */
bool sql_peer_is_any(const struct cluster *cluster);
/* CONSULT came. */
void sql_peer_on_query(struct cluster *cluster, const struct message *message);

/* (fiber) Gives every row its entry in a new unique index; DUPLICATE: two rows have one key. */
MUST_USE enum status backfill_index(struct cluster *cluster, struct waiter *waiter,
                                    const struct table *table, uint32_t index);

/* Everything that these files keep is given back. */
void txns_close(struct cluster *cluster);
void scans_close(struct cluster *cluster);
void committers_close(struct cluster *cluster);
void statistics_close(struct cluster *cluster);

/* An ask of the statistics' cache was answered or lost. */
void statistics_on_answer(struct cluster *cluster, struct rpc *rpc);

#endif
