/* tool/host/console_node.h: starts a host's web console, and tells its address.
 *
 * The status line of the console's pid file is its URL, or else the reason why it does not listen.
 */
#ifndef TOOL_HOST_CONSOLE_NODE_H
#define TOOL_HOST_CONSOLE_NODE_H

#include "io/file.h"
#include "tool/host/start.h"

#define CONSOLE_SCHEME "https://"

/* Starts the console unless it runs or is turned off. A failure is only logged. */
void console_node_start(const struct deployment *deployment, struct start *start_out);
/* Waits for a few seconds at most, until a starting console has tried to open its port. */
void console_node_await(const struct deployment *deployment, const struct start *start);
/* Gets the URL. Returns false if the console does not listen. */
bool console_node_url(const struct deployment *deployment, char url_out[FILE_STATUS_BYTES_MAX]);
/* Prints `before` and a line with the URL or the problem, unless the console is turned off. */
void console_node_print(const struct deployment *deployment, const char *before);
/* Restarts a console that runs another program than this command, as after an upgrade to a release
 * in another directory. If none runs, it says how to start one. */
void console_node_renew(const struct deployment *deployment);

#endif
