/* sim/workload/archivers.h: two archivers upload a simulated cluster's binlog to one store (B3).
 *
 * An archiver only reads the cluster, so this runs after a stream has ended, and reveals its
 * transactions step by step. The archivers run the tool's own code for uploads, segments and
 * retention, and hold no lock. Either may pause for long or crash at any request, the store loses
 * requests and replies, dumps break inside transactions, and the cluster purges its binlog. A
 * backup is only a place in the stream here, because sim/workload/backup_client.h covers its rows.
 *
 *   (ARCHIVERS-1) From each backup that the head calls restorable, segments lead to the head
 *       without a gap, and have exactly the bytes of the stream.
 *   (ARCHIVERS-2) No transaction after the head has committed by the head's time.
 *   (ARCHIVERS-3) After the faults, the end of the stream becomes restorable.
 */
#ifndef SIM_WORKLOAD_ARCHIVERS_H
#define SIM_WORKLOAD_ARCHIVERS_H

#include "base/arena.h"
#include "base/random.h"

struct history;

struct archivers_options {
    const struct buffer *files; /* The binlog files of one stream. */
    uint32_t file_count;
    const char *stream; /* Its UUID. */
    struct history *history;
    struct random *random;
    struct chunk_source *source;
};

/* Reports violations to the history. Returns the number of changes of the store that it checked. */
uint64_t archivers_run(const struct archivers_options *options);

#endif
