/* storage/state/ownership.h: the buckets that a shard owns, and those whose rows it must hide (E3).
 *
 *                 import             READY               OWN
 *     target:  -----------> hidden --------> arriving --------> owned
 *     source:     owned -----------> hidden ----------> (rows deleted)
 *                           CEDE
 *
 * A bucket is a hash partition that can move between shards. The target logs READY when it has the
 * rows, the source logs CEDE to give the bucket up, and the target logs OWN to take it.
 * storage/move/ changes this state on every replica when it applies a log record or a checkpoint
 * item. storage/txn/participant_scope.c checks each request against it.
 *
 *   (STATE-OWNERSHIP-1) Every stored row of a movable table is in an owned or in a hidden bucket,
 *       and no bucket is both.
 *   (STATE-OWNERSHIP-2) Until its log names a set, a shard owns the buckets that the
 *       configuration's map assigns to it at version 0. A backup that lags behind the map thus owns
 *       nothing.
 *   (STATE-OWNERSHIP-3) A request whose map_version equals quiet_version needs no further check.
 *       That is one comparison for every request to a shard that takes part in no move.
 */
#ifndef STORAGE_STATE_OWNERSHIP_H
#define STORAGE_STATE_OWNERSHIP_H

#include "wire/bucket_set.h"

struct shard;

/* A shard that refuses a misrouted request names the new owners from at most this many of its
 * latest bucket moves. The cluster's bucket map already shows earlier ones. */
#define OWNERSHIP_HINTS_MAX 8

struct ownership_hint {
    uint16_t shard;
    struct bucket_set buckets;
};

/* A zeroed struct describes a shard that has never taken part in a move. */
struct shard_ownership {
    /* Equals `version`, or UINT64_MAX during a move to disable the fast ownership check. */
    uint64_t quiet_version;
    uint32_t version;
    bool is_logged;  /* whether a log record has set `owned`; if not, the bucket map applies */
    bool is_watched; /* whether the primary tracks which buckets each transaction uses (E5) */
    bool is_changed; /* whether a set has changed, so that waiting requests need a new check */
    struct bucket_set owned;
    struct bucket_set hidden;   /* Rows of these buckets may be stored, but are never shown. */
    struct bucket_set arriving; /* about to be owned, so requests wait instead of failing */
    /* Newly owned buckets whose range locks, taken over from the previous owner, are not installed
     * yet for lack of memory. Locking requests for them wait (E6). */
    struct bucket_set unguarded;
    uint32_t hint_count;
    /* The shards to which buckets have moved from here, with the latest move last. */
    struct ownership_hint hints[OWNERSHIP_HINTS_MAX];
};

struct bucket_set ownership_owned(const struct shard *shard);
/* Replaces the set of owned buckets and its version. The rows of gained buckets become visible. The
 * rows of buckets that were only in the previous logged set become hidden (STATE-OWNERSHIP-1). */
void ownership_set(struct shard *shard, const struct bucket_set *owned, uint32_t version);
/* Replaces the set of buckets whose rows are being imported, or await deletion after a move. */
void ownership_set_hidden(struct shard *shard, const struct bucket_set *hidden);
bool ownership_has_hidden(const struct shard *shard);
/* Replaces the set of buckets that this shard expects to serve within milliseconds. They may be
 * hidden or owned. */
void ownership_set_arriving(struct shard *shard, const struct bucket_set *arriving);
void ownership_set_unguarded(struct shard *shard, const struct bucket_set *unguarded);
void ownership_begin_watch(struct shard *shard);
void ownership_end_watch(struct shard *shard);
/* Remembers where buckets have moved, in memory only, to redirect misrouted requests. */
void ownership_note_ceded(struct shard *shard, const struct bucket_set *buckets, uint16_t target);
/* Encodes the owned buckets and the new owners of others, to refuse a misrouted request. */
struct slice ownership_encode_owners(const struct shard *shard, struct arena *arena);

#endif
