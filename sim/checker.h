/* sim/checker.h: what must hold of every step, whatever clients see of it.
 *
 *   (CHECKER-1) R2: who has spoken for a shard in a term does nothing any more for a message of an
 *       earlier one.
 *   (CHECKER-2) One node and incarnation leads a shard in a term.
 *   (CHECKER-3) A storage node ends by itself only for a reason that lies outside of it: it was
 *       replaced, or its disk has rotted.
 *   (CHECKER-4) No step is long: it touches as many cells as 1,000 rows may have, and no more.
 *   (CHECKER-5) No message and no write is longer than a batch and one record.
 *   (CHECKER-6) Versions that are superseded never fill half of the memory for long (CORE V1),
 *       whoever idles or never reads. For a moment they may: one UPDATE of all rows does it, or
 *       writers while a new system shard has not heard from all SQL daemons yet. Nobody can know
 *       what may go while he does not hear the system shard, or it and a SQL daemon are cut off.
 * But for the work and the memory of a step it sees effects alone, so it holds for any way to keep
 * these rules.
 */
#ifndef SIM_CHECKER_H
#define SIM_CHECKER_H

#include "meta/meta.h"
#include "sim/history.h"
#include "storage/inspect.h"
#include "wire/step.h"

#define CHECKER_NODES_MAX  32
#define CHECKER_SHARDS_MAX 32
#define CHECKER_TERMS_MAX  256
/* The longest of storage/'s batches, and room for headers. */
#define CHECKER_BATCH_BYTES (MIB + 4 * KIB)

struct checker {
    struct history *history;
    struct {
        uint16_t node;
        uint32_t incarnation;
        uint32_t terms[CHECKER_SHARDS_MAX]; /* the highest it has spoken in (CHECKER-1) */
    } nodes[CHECKER_NODES_MAX];
    uint32_t node_count;
    struct {
        uint16_t node;
        uint32_t incarnation; /* 0: nobody has led in this term */
    } leaders[CHECKER_SHARDS_MAX][CHECKER_TERMS_MAX];
    struct checker_store {
        uint64_t touched, backup_reads, pieces_read, commits_held;
        uint64_t garbage_since_us; /* CHECKER-6; 0: there is little */
        bool serves;
    } stores[CHECKER_NODES_MAX];
    uint16_t system_node;        /* leads the system shard, as far as is known; 0: none yet */
    uint32_t system_term;        /* ... in this term */
    uint64_t touched_max;        /* in one step */
    size_t size_max;             /* CHECKER-5 */
    uint64_t rotten;             /* CHECKER-3 bit n: storage node NODE_STORAGE_FIRST + n */
    uint64_t failovers;          /* terms but the first that somebody has led */
    uint64_t prepared;           /* PREPAREDs that said yes */
    uint16_t prepared_to;        /* the SQL daemon that the last one went to */
    uint64_t xa_commits;         /* DECIDEs that ask a primary of a later term to commit */
    uint16_t xa_commit_from;     /* the SQL daemon that sent the last one */
    uint64_t copies, copy_parts; /* full copies begun; their parts */
    uint64_t backup_reads;       /* T11 */
    uint64_t pieces_read;        /* of logs on disk, for replicas that catch up */
    uint64_t commits_held;       /* for them */
};

/* A sim_observer; the context is a struct checker. */
void checker_observe(void *context, uint16_t node, const struct message *message,
                     const struct effects *effects);

/* CHECKER-6: the node does not know which snapshots live. */
void checker_excuse(struct checker *checker, uint16_t node);
/* After the same step: what the store of that node looks like now; NULL: it does not serve yet. */
void checker_look(struct checker *checker, uint16_t node, const struct message *message,
                  const struct inspect_store *store);

#endif
