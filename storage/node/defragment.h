/* storage/node/defragment.h: runs the compaction of row memory over all shards of a store (V13). */
#ifndef STORAGE_NODE_DEFRAGMENT_H
#define STORAGE_NODE_DEFRAGMENT_H

#include "base/scheduler.h"
#include "storage/rows/fragment.h"

struct store;

struct defragment {
    struct scheduler_entry job;
    uint32_t shard_index, table_id; /* the table that the pass is visiting */
    struct fragment_compaction progress;
    uint64_t begin_us; /* when the last pass began */
    /* When the running pass continues. Between passes, it is the end of the backoff after the last
     * one. */
    uint64_t resume_us;
    uint64_t excess_us;    /* when the pages beyond the limit may be emptied again */
    uint32_t discard_page; /* the cursor of memory_discard_excess */
};

/* Begins or continues a pass if that is due. No request may be running. */
void defragment_on_deadline(struct store *store);
/* Gives the memory beyond the limit back, after decided changes or a higher limit have used it. */
void defragment_on_beat(struct store *store);
/* Compacts a little for a log record that lacks memory. Returns false if compaction cannot help. */
bool defragment_make_room(struct store *store);
/* Does the same even after futile passes, if memory has changed since. It is the last resort. */
bool defragment_insist(struct store *store);
uint64_t defragment_deadline(const struct store *store);

#endif
