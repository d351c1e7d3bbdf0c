/* upload.h: the bytes that a client sends to a built-in procedure, as for LOAD DATA LOCAL. */
#ifndef SQL_STATEMENT_UPLOAD_H
#define SQL_STATEMENT_UPLOAD_H

#include "sql/statement/statement.h"

struct client_upload {
    struct session *session;
    enum { UPLOAD_UNREQUESTED, UPLOAD_OPEN, UPLOAD_ENDED } state;
    /* A copy of the client's last packet, which itself is valid only until the fiber waits. */
    struct buffer packet;
    struct slice piece; /* The unread part of that copy. */
};

/* The upload lives in the arena of the present frame. Its first read asks the client for a file. */
struct client_upload upload_of(struct session *session);
/* Makes upload->piece non-empty, or returns END. */
MUST_USE enum status upload_fill(struct client_upload *upload);
/* Removes up to `size` bytes from upload->piece, and returns them. */
struct slice upload_take_some(struct client_upload *upload, size_t size);
/* Copies the next bytes into the frame's arena. Returns CORRUPT if there are too few. */
MUST_USE enum status upload_take(struct client_upload *upload, size_t size,
                                 struct slice *bytes_out);
/* Discards the rest, because the client reads no reply before it has sent everything (LOAD-3). */
void upload_drain(struct client_upload *upload);

#endif
