/* tool/members/binlog.h: the part of `tessera binlog` that `tessera up --binlog` shares. */
#ifndef TOOL_MEMBERS_BINLOG_H
#define TOOL_MEMBERS_BINLOG_H

#include "server/process/deployment.h"
#include "wire/binlog_state.h"

/* Turns the binlog on, or changes the limits that are not 0, and waits until consumers can read.
 * Returns false after printing a message. */
bool binlog_turn_on(const struct deployment *deployment, const struct binlog_limits *limits);
/* Parses an option's time such as 90s, 30m, 12h or 7d. `text` is NULL if the option was not given.
 * Returns false after printing a message. */
bool duration_option(const char *name, const char *text, uint64_t otherwise_s,
                     uint64_t *seconds_out);

#endif
