/* server/process/daemon_notes.h: the files in which a daemon notes parts of the configuration for
 * the tool and for its own next start: CONTROLLERS_FILE, STREAMS_FILE and the format level.
 *
 * A thread writes them, because a sync on the event loop would make a slow disk look like a dead
 * daemon (N7). After a failure, the next configuration tries again.
 */
#ifndef SERVER_PROCESS_DAEMON_NOTES_H
#define SERVER_PROCESS_DAEMON_NOTES_H

#include "server/process/daemon.h"

struct daemon_notes;

struct daemon_notes *daemon_notes_open(const struct daemon *daemon);
/* Starts to write what has changed. Returns whether no write is in progress. */
bool daemon_notes_update(struct daemon_notes *notes);
/* Brings the files up to date, and waits for that. */
void daemon_notes_close(struct daemon_notes *notes);

#endif
