/* sim/core/history_level.h: lets a seed run as if no format level had a history. */
#ifndef SIM_CORE_HISTORY_LEVEL_H
#define SIM_CORE_HISTORY_LEVEL_H

#include <stdbool.h>

/* Applies to all nodes in this process. Set it before the first node starts. */
extern bool history_level_is_absent;

#endif
