/* sql/common/redact.h: removal of passwords from statement texts that are shown or logged. */
#ifndef SQL_COMMON_REDACT_H
#define SQL_COMMON_REDACT_H

#include "base/arena.h"

/* Returns `text` itself if it cannot hold a password. Otherwise returns a copy in the arena, in
 * which "<secret>" replaces all that follows the keywords that introduce the password. */
struct slice redact_passwords(struct slice text, struct arena *arena);
/* Does the same from the first quote on, for a text that has failed to parse. A misspelled keyword
 * may precede its password, and a missing quote may turn its strings inside out. */
struct slice redact_strings(struct slice text, struct arena *arena);

#endif
