/* past_level.c: the first format level with a history.
 *
 * The file has nothing else, because the simulator links its own (sim/core/history_level.c).
 */
#include "wire/past_level.h"

#include "base/format_level.h"

bool past_level_has_history(uint32_t format_level) { return format_level >= FORMAT_LEVEL_0_12; }
