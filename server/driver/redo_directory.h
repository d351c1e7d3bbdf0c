/* server/driver/redo_directory.h: creates a store's redo/ directory, and moves old logs into it. */
#ifndef SERVER_DRIVER_REDO_DIRECTORY_H
#define SERVER_DRIVER_REDO_DIRECTORY_H

#define REDO_DIRECTORY "redo"

/* Call this before the storage node reads its files. When it returns, `directory` has a durable
 * subdirectory redo/ that no other user can change and that holds all files of the redo log, unless
 * that log was deleted. If that cannot be achieved without the risk of losing data, the process
 * ends with a message that names the cause and the remedy. */
void redo_directory_prepare(const char *directory);

#endif
