/* server/tool/backup/until.h: restores to a point in time (B3). */
#ifndef SERVER_TOOL_BACKUP_UNTIL_H
#define SERVER_TOOL_BACKUP_UNTIL_H

#include "server/tool/backup/backup.h"

/* Restores the newest backup before `target`, or options->id, and applies the uploaded binlog up to
 * and including the target. That is a time, a GTID or "latest". Returns false after a message. */
bool restore_until(const struct backup_access *access, const struct restore_options *options,
                   const char *target);

#endif
