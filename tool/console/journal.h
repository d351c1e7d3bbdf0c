/* tool/console/journal.h: the events that a survey of the cluster reveals. */
#ifndef TOOL_CONSOLE_JOURNAL_H
#define TOOL_CONSOLE_JOURNAL_H

#include "tool/console/survey.h"

/* Adds the events between two surveys to the array `events`, with the parameters of the script
 * add_events. `before` is NULL for the first survey. An event may be added again. */
void journal_compare(const struct console_survey *before, const struct console_survey *now,
                     struct json_builder *events);

#endif
