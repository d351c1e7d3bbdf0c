/* tool/status/disk_note.h: the notes of `tessera status` on full and stalled disks, and on replicas
 * that differ. */
#ifndef TOOL_STATUS_DISK_NOTE_H
#define TOOL_STATUS_DISK_NOTE_H

#include "row/json/json.h"

/* Returns the most urgent note for the status of a store, or NULL if all is well or `store` is
 * NULL. The note continues a sentence that begins with the node's name. */
const char *disk_note_of(const struct json *store, struct arena *arena);
/* These return whether the store refuses writes for lack of space, whether its disk has
 * stalled, and whether it has found a damaged file. `store` may be NULL. */
bool disk_note_is_full(const struct json *store);
bool disk_note_is_stalled(const struct json *store);
bool disk_note_is_damaged(const struct json *store);

#endif
