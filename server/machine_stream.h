/* server/machine_stream.h: opens the state machine of a stream node under a daemon's driver. */
#ifndef SERVER_MACHINE_STREAM_H
#define SERVER_MACHINE_STREAM_H

#include "binlog/stream/stream_node.h"
#include "server/process/daemon.h"

/* Works like the functions of machines.h. */
struct stream_node *machines_open_stream(struct daemon *daemon, const char *directory,
                                         const char *node_name, uint16_t node,
                                         struct driven **driven_out);

#endif
