/* server/process/directory_level.h: the format level that a daemon's directory records (E7).
 *
 * The file holds the level and the version of the collation weights, as in "2 14". A directory
 * without it has FORMAT_LEVEL_FIRST and FORMAT_WEIGHTS_FIRST. An older program thus refuses the
 * directory before it opens any other file, and without asking a controller.
 */
#ifndef SERVER_PROCESS_DIRECTORY_LEVEL_H
#define SERVER_PROCESS_DIRECTORY_LEVEL_H

#include "server/process/setting.h"

#define DIRECTORY_LEVEL_FILE "format-level"

/* Returns the directory's level. If this program must not use the directory, the process exits with
 * a message and EXIT_REFUSED. */
uint8_t directory_level_check(const char *directory);
/* Records a level durably. Returns false after logging a warning. */
bool directory_level_record(const char *directory, uint8_t level);

/* Returns the definition of the option --format-level. */
struct setting directory_level_setting(uint64_t *value);

#endif
