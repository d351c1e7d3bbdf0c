/* history.c: records the first violation of a run. */
#include "sim/checker/history.h"

#include <stdarg.h>
#include <stdio.h>

#define FOUND_NAME(name, words) [FOUND_##name] = (words),
static const char *const found_names[] = {[FOUND_NOTHING] = "nothing", FOUND_LIST(FOUND_NAME)};
#undef FOUND_NAME

const char *found_name(enum found found) { return found_names[found]; }

PRINTF_LIKE(3, 0)
static void history_record(struct history *history, enum found found, const char *format,
                           va_list args) {
    bool is_looked_for = history->only == FOUND_NOTHING || history->only == found;
    if (history->found != FOUND_NOTHING || !is_looked_for) return;
    if (history->has_wrong_clocks &&
        (found == FOUND_LEASE || found == FOUND_STALE || found == FOUND_FUTURE))
        return;
    history->found = found;
    vsnprintf(history->violation, sizeof history->violation, format, args);
    if (history->on_violation != NULL) history->on_violation(history);
}

void history_violation(struct history *history, enum found found, const char *format, ...) {
    va_list args;
    va_start(args, format);
    history_record(history, found, format, args);
    va_end(args);
}

void history_loss(struct history *history, enum found found, const char *format, ...) {
    if (history->power_failures > 0) return;
    va_list args;
    va_start(args, format);
    history_record(history, found, format, args);
    va_end(args);
}

void history_interruption(struct history *history, const char *format, ...) {
    va_list args;
    va_start(args, format);
    (void)vsnprintf(history->interruption, sizeof history->interruption, format, args);
    va_end(args);
    history->interruptions++;
}
