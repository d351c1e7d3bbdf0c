/* tool/demo/demo_client.h: the smallest MySQL client that `tessera demo` needs. It logs in as
 * root without a password through a Unix socket, and runs statements with the text protocol. */
#ifndef TOOL_DEMO_DEMO_CLIENT_H
#define TOOL_DEMO_DEMO_CLIENT_H

#include "io/io.h"

enum { DEMO_COLUMNS_MAX = 4, DEMO_PACKET_BYTES_MAX = 2048 };

struct demo_client {
    int fd;          /* -1 while there is no connection. */
    char error[256]; /* The cause of the last failure. */
    uint8_t packet[DEMO_PACKET_BYTES_MAX];
    size_t packet_size;
};

/* Receives the rows of a result whose columns are all integers. */
struct demo_rows {
    void (*on_row)(void *context, const int64_t columns[DEMO_COLUMNS_MAX]);
    void *context;
};

/* Returns OK, or UNAVAILABLE and leaves the client closed. */
MUST_USE enum status demo_client_open(struct demo_client *client, const char *socket_path);
void demo_client_close(struct demo_client *client);
/* Runs one statement, and passes its rows to `rows`, which may be NULL. Returns
 *   OK
 *   ABORTED      the server has sent an error
 *   UNAVAILABLE  the connection has failed or timed out, and is closed now */
MUST_USE enum status demo_client_run(struct demo_client *client, const char *statement,
                                     const struct demo_rows *rows);

#endif
