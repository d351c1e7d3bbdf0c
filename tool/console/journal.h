/* tool/console/journal.h: the events that a survey of the cluster reveals. */
#ifndef TOOL_CONSOLE_JOURNAL_H
#define TOOL_CONSOLE_JOURNAL_H

#include "tool/console/survey.h"

/* These add to the array `events`, with the parameters of the script add_events. An event may be
 * added again. `before` is an earlier survey, or NULL. */

/* Adds the changes of the daemons' states and of the cluster's health. */
void journal_compare(const struct console_survey *before, const struct console_survey *now,
                     struct json_builder *events);
/* Adds the controllers' events, except for those that `before` had already. */
void journal_copy(const struct console_survey *before, const struct console_survey *now,
                  struct json_builder *events);
/* Adds that the console was told to stop, so that a planned stop does not look like a crash. */
void journal_note_stop(const struct console_survey *now, struct json_builder *events);

#endif
