/* protocol/redis/resp.h: the server side of RESP 2 and 3, the wire format of Redis.
 *
 * Like the MySQL protocol beside it, this is a state machine without I/O. The caller passes in the
 * bytes that it receives, takes out batches of commands, and sends the bytes of the replies.
 */
#ifndef PROTOCOL_REDIS_RESP_H
#define PROTOCOL_REDIS_RESP_H

#include "base/arena.h"
#include "row/redis_message.h"

struct resp;

/* The decoder starts with the limits for a client that has not logged in. */
struct resp *resp_open(struct chunk_source *source);
void resp_close(struct resp *resp);
/* Sets the size of the largest word, which also bounds a command. 0 restores the limits for a
 * client that has not logged in. */
void resp_set_word_bytes_max(struct resp *resp, uint64_t bytes_max);

/* Copies received bytes. It may be called while the caller works on a batch. */
void resp_receive(struct resp *resp, struct slice bytes);
/* Returns false while so much input waits that the caller must stop reading the socket. */
bool resp_wants_bytes(const struct resp *resp);

enum resp_next {
    RESP_NOTHING,  /* No complete command has arrived. */
    RESP_COMMANDS, /* The batch is due. It has no command if its input was empty lines. */
    RESP_CLOSE,    /* The input is malformed. Send the unsent bytes, which say why, and close. */
};
struct resp_batch {
    const struct redis_command *commands;
    uint32_t count;
    size_t input_bytes; /* The input that was decoded, which counts as work. */
};
/* Decodes the commands that have arrived, up to a bound. They stay valid until the next call.
 * Before the login a batch has one command, because that command may change the limits. */
enum resp_next resp_next(struct resp *resp, struct resp_batch *batch_out);

/* Encodes items until all are done or enough bytes wait to be sent, and returns how many it has
 * finished. If that is less than `count`, the caller must wait until at most RESP_FLUSH_BYTES are
 * unsent, and call again with the remaining items. A long string is thus never copied whole. */
#define RESP_FLUSH_BYTES ((size_t)65536)
size_t resp_write(struct resp *resp, const struct redis_item *items, size_t count);
/* Appends an error as the last reply before the connection closes, however many bytes are
 * unsent. */
void resp_write_last(struct resp *resp, const struct redis_item *error);
/* Returns the encoded bytes that wait to be sent. They are valid until the next call. */
struct slice resp_unsent(const struct resp *resp);
void resp_sent(struct resp *resp, size_t size);

#endif
