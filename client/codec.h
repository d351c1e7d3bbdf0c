/* codec.h: the client's side of the MySQL protocol's formats: packets, values and replies.
 *
 * Nothing here does I/O or knows about batches. All bytes from the server are untrusted.
 */
#ifndef CLIENT_CODEC_H
#define CLIENT_CODEC_H

#include "client/failure.h"
#include "client/memory.h"
#include "protocol/mysql/client_packet.h"

/* ---- packet.c ---- */

/* The bytes of both directions of a connection. */
struct stream {
    struct vector input, output;
    size_t consumed, sent; /* The bytes at the start of each vector that are done with. */
    size_t packet_at;      /* The offset in `output` of the packet that is being written. */
    uint8_t sequence;      /* The number of the next packet to send. */
};

static inline size_t stream_unsent(const struct stream *stream) {
    return stream->output.size - stream->sent;
}

/* To send a packet, begin it, append its payload to stream->output, and end it. A packet that
 * begins a command restarts the sequence numbers. */
void tessera_packet_begin(struct stream *stream);
void tessera_packet_begin_command(struct stream *stream, uint8_t command);
void tessera_packet_end(struct stream *stream);
/* Sends COM_QUERY. */
void tessera_packet_query(struct stream *stream, const char *sql);

/* Consumes the next packet. The payload is valid until more input is added. */
enum packet_result tessera_packet_take(struct stream *stream, size_t size_max,
                                       struct slice *payload_out);

/* ---- value.c ---- */

#define PARAMETER_TYPE_BYTES ((size_t)2)

/* The part of a column definition that decoding needs. */
struct column_format {
    uint8_t type; /* enum mysql_type */
    bool is_unsigned, is_binary;
};

/* Returns what is wrong with a value from the application, or NULL. */
const char *tessera_value_fault(const struct tessera_value *value);
/* Appends a valid value as a parameter, and stores its type at the offset `type_at`. */
void tessera_value_encode(struct vector *to, size_t type_at, const struct tessera_value *value);
/* Reads a value of a binary row that is not NULL. Its bytes point into the reader's input. */
void tessera_value_decode(struct reader *reader, struct column_format format,
                          struct tessera_value *value_out);

static inline bool value_has_bytes(const struct tessera_value *value) {
    return value->type == TESSERA_TEXT || value->type == TESSERA_BYTES ||
           value->type == TESSERA_DECIMAL;
}

/* ---- reply.c ---- */

/* The command that a reply answers. */
enum reply_format { REPLY_TO_QUERY, REPLY_TO_PREPARE, REPLY_TO_EXECUTE };

enum reply_event {
    REPLY_CONTINUES,
    REPLY_ROW,  /* `row` has the values, whose bytes point into the packet. */
    REPLY_DONE, /* This and the following events end the reply. */
    REPLY_ERROR,
    REPLY_MALFORMED,
    REPLY_NO_MEMORY,
};

/* The decoder of one reply after the other. A zeroed one expects the start of a reply. */
struct reply_decoder {
    uint8_t state;
    size_t definitions_left;
    size_t column_count;
    struct vector formats; /* struct column_format */
    struct vector row;     /* struct tessera_value */
    uint64_t affected_rows, insert_id;
    uint32_t statement_id;
    uint16_t parameter_count;
};

enum reply_event tessera_reply_decode(struct reply_decoder *reply, enum reply_format format,
                                      struct slice payload);
/* Forgets a reply that has been decoded in part. */
void tessera_reply_restart(struct reply_decoder *reply);
void tessera_reply_free(struct reply_decoder *reply);

#endif
