/* wire/past_level.h: decides whether a cluster has a history at its format level (H1). */
#ifndef WIRE_PAST_LEVEL_H
#define WIRE_PAST_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

/* All daemons ask this function before they send a message of the history or wait for one. */
bool past_level_has_history(uint32_t format_level);

#endif
