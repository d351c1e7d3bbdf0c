/* bench/workloads/redis_link.h: a client's pipelined connection of the Redis protocol. It is kept
 * in client->key_connection. The functions report problems with client_fail, and do nothing while
 * the client has a failure. */
#ifndef BENCH_WORKLOADS_REDIS_LINK_H
#define BENCH_WORKLOADS_REDIS_LINK_H

#include <hiredis/hiredis.h>

#include "bench/workloads/client.h"

/* Connects and logs in, unless the client is connected. */
void redis_link_connect(struct client *client);
void redis_link_disconnect(struct client *client);

/* Queues a command. The client must be connected, or have a failure. */
void redis_link_append(struct client *client, const struct slice *words, uint32_t count);
/* Sends as much of the queue as the socket takes. The rest goes while replies are awaited. */
void redis_link_flush(struct client *client);
/* Waits for the next reply, which is valid until the next call. Returns NULL after a failure, which
 * an error reply is too. Any failure closes the connection. */
const redisReply *redis_link_receive(struct client *client);
/* Connects, sends a command in the format of redisCommand, and returns its reply. */
const redisReply *redis_link_call(struct client *client, const char *format, ...);

#endif
