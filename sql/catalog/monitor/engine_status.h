/* engine_status.h: the text of SHOW ENGINE INNODB STATUS. */
#ifndef SQL_CATALOG_MONITOR_ENGINE_STATUS_H
#define SQL_CATALOG_MONITOR_ENGINE_STATUS_H

#include "base/arena.h"
#include "base/status.h"

struct session;

/* Builds the text for the whole cluster in the frame's arena, and suspends the fiber for that.
 * Fails with ER_SPECIFIC_ACCESS_DENIED_ERROR (1227) without PROCESS. */
MUST_USE enum status engine_status_text(struct session *session, struct slice *text_out);

#endif
