/* recent_changes.h: the visibility of a change that the history lists (H4). */
#ifndef SQL_CATALOG_MONITOR_RECENT_CHANGES_H
#define SQL_CATALOG_MONITOR_RECENT_CHANGES_H

#include "cluster/past/change.h"

struct session;

/* Returns whether the session's account has made the change, or may read the past of its tables. */
bool recent_change_is_visible(struct session *session, const struct past_list *list,
                              const struct past_change *change, const struct past_detail *detail);

#endif
