/* tool/console/console.h: `tessera console`, the process that serves a host's web console. */
#ifndef TOOL_CONSOLE_CONSOLE_H
#define TOOL_CONSOLE_CONSOLE_H

/* Serves until a signal arrives, and returns the exit status of the program. */
int console_command(int argument_count, char **arguments);

#endif
