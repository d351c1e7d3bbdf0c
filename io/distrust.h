/* io/distrust.h: files of a directory whose last sync failed.
 *
 * The system has marked the pages clean that it could not write, and goes on showing them. Whoever
 * reads them believes bytes that are on no disk (D3).
 */
#ifndef IO_DISTRUST_H
#define IO_DISTRUST_H

#include "base/check.h"

/* One line to stderr as die() has it; then the directory is marked, and the process ends with
 * EXIT_UNSYNCED: nobody goes on with these files by himself. */
_Noreturn void die_unsynced(const char *directory, const char *format, ...) PRINTF_LIKE(2, 3);
/* Before anything in it is read. If it is marked, memory forgets all that it holds of the files, so
 * that the disk is asked. Ends the process if that is not to be had. The mark also covers the files
 * of `subdirectory`, unless that is NULL. */
void directory_distrust(const char *directory, const char *subdirectory);

#endif
