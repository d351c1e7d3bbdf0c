/* server/tool/binlog.h: the part of `tessera binlog` that `tessera up --binlog` shares. */
#ifndef SERVER_TOOL_BINLOG_H
#define SERVER_TOOL_BINLOG_H

#include "server/process/deployment.h"
#include "wire/binlog_state.h"

/* Turns the binlog on, or changes the limits that are not 0, and waits until consumers can read.
 * Returns false after printing a message. */
bool binlog_turn_on(const struct deployment *deployment, const struct binlog_limits *limits);

#endif
