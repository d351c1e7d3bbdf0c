/* server/driver/redo_directory.h: creates a store's redo/ directory. */
#ifndef SERVER_DRIVER_REDO_DIRECTORY_H
#define SERVER_DRIVER_REDO_DIRECTORY_H

#define REDO_DIRECTORY "redo"
#define REDO_MARKER    "has-redo"

/* Call this before the storage node reads its files. When it returns, `directory` has a durable
 * subdirectory redo/ that no other user can change, unless an earlier one was deleted. On a
 * failure, the process ends with a message that names the cause and the remedy. */
void redo_directory_prepare(const char *directory);

#endif
