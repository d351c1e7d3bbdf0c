/* switch.h: system variables that are a list of flags, such as "index_merge=on,semijoin=off". */
#ifndef SQL_SESSION_SWITCH_H
#define SQL_SESSION_SWITCH_H

#include "sql/session/variable.h"

struct switch_change {
    enum variable variable;
    struct slice before;   /* The current value, which lists all flags. */
    struct slice commands; /* The value given to SET, with items such as "flag=on" or "default". */
};
/* Applies the commands and returns the full list of flags in *out. After INVALID, *out is the
 * illegal command. */
MUST_USE enum status switch_change(const struct switch_change *change, struct arena *arena,
                                   struct slice *out);

#endif
