/* server/process/directory_level.h: the format level that a daemon's directory records (E7).
 *
 * The file holds the level and the version of the collation weights. A daemon writes it before
 * any other file, and checks it before it writes anything. It thus leaves a directory of another
 * level untouched, and needs no controller to refuse it.
 */
#ifndef SERVER_PROCESS_DIRECTORY_LEVEL_H
#define SERVER_PROCESS_DIRECTORY_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

/* Returns whether this program reads a directory of `level`, which is 0 if none is recorded. If
 * not, it logs what to do. */
bool directory_level_accept(const char *directory, uint64_t level);
/* Gets the directory's level, or 0 if no daemon has used the directory. Returns false after logging
 * what to do if this program must not use it. */
bool directory_level_check(const char *directory, uint8_t *level_out);
/* Records a level durably. Returns false after logging a warning. */
bool directory_level_record(const char *directory, uint8_t level);

#endif
