/* history_level.c: replaces wire/past_level.c, so that a seed can run without restore points. */
#include "sim/core/history_level.h"

#include "base/format_level.h"
#include "wire/past_level.h"

bool history_level_is_absent;

bool past_level_has_history(uint32_t format_level) {
    return format_level >= FORMAT_LEVEL_0_12 && !history_level_is_absent;
}
