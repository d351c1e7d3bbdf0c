/* operations.h: the progress of long operations, for tessera.operations and the process list. */
#ifndef SQL_CATALOG_MONITOR_OPERATIONS_H
#define SQL_CATALOG_MONITOR_OPERATIONS_H

#include "sql/session/session.h"
#include "sql/session/stage.h"

struct stage_progress {
    bool is_known; /* It is not for a stage that reads no rows. */
    uint64_t rows_done, rows_estimated;
};
/* Completes the progress of a stage of any SQL daemon from the statistics of its table. They give
 * the number of rows, and how far the shards have come with their backfills. May suspend. */
MUST_USE enum status stage_estimate(struct session *self, const struct session_stage *stage,
                                    struct stage_progress *progress_out);

/* Builds this daemon's reply to SQL_PEER_OPERATIONS. */
void operations_answer(const struct sql_server *server, struct buffer *out);

#endif
