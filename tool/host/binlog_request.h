/* tool/host/binlog_request.h: turns the cluster's binlog on or off (S6).
 *
 * Both functions return false after printing a message.
 */
#ifndef TOOL_HOST_BINLOG_REQUEST_H
#define TOOL_HOST_BINLOG_REQUEST_H

#include "server/process/deployment.h"
#include "wire/binlog_state.h"

/* Turns the binlog on, or changes the limits that are not 0, and waits until consumers can read. */
bool binlog_turn_on(const struct deployment *deployment, const struct binlog_limits *limits);
bool binlog_turn_off(const struct deployment *deployment);

#endif
