/* tool/status/etcd_note.h: what `tessera status` says about etcd. A controller reports the health
 * of the members in its status, which is the parameter `reply`. It may be NULL. */
#ifndef TOOL_STATUS_ETCD_NOTE_H
#define TOOL_STATUS_ETCD_NOTE_H

#include "row/json/json.h"

/* Returns a note on the members that are not healthy, or NULL if there are none. The note continues
 * a sentence that begins with the controller's name. */
const char *etcd_note_of(const struct json *reply, struct arena *arena);
/* Returns whether there is such a note. */
bool etcd_note_is_due(const struct json *reply);
/* Returns the number of members that the note is about. */
uint32_t etcd_note_failing_count(const struct json *reply);
/* Returns a line that sums up the members, or NULL if the controller uses no etcd. */
const char *etcd_note_summary(const struct json *reply, struct arena *arena);
/* Returns whether the controller uses an etcd, and all its members are healthy. */
bool etcd_note_is_whole(const struct json *reply);

#endif
