/* server/process/program.h: the installed programs, which may be newer than this process (E7). */
#ifndef SERVER_PROCESS_PROGRAM_H
#define SERVER_PROCESS_PROGRAM_H

#include <limits.h>
#include <stdbool.h>

/* Gets the absolute path under which this process's program is installed. The file there may have
 * been replaced since the start. The process exits if the path is unknown. */
void program_own_path(char path_out[PATH_MAX]);
/* Gets the path of a program in the same directory. */
void program_path(const char *name, char path_out[PATH_MAX]);
/* Returns whether another file than the one that this process runs is installed under its path. */
bool program_is_replaced(void);
/* Returns whether the process `pid` runs the same file as this one. */
bool program_is_run_by(int pid);
/* Returns whether the program of the process `pid` is known to have another path than this one. */
bool program_has_other_path(int pid);

#endif
