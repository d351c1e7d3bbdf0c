/* link_stream.c: moves the bytes of a connection through its buffers and through TLS. */
#include "server/driver/link_stream.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "base/limits.h"
#include "io/log.h"
#include "io/memory.h"
#include "io/socket.h"
#include "io/tls.h"

#define KEPT_BYTES_MAX (1 * MIB)
#define PIECE_BYTES    (128 * KIB)

enum { PIECES_MAX = 8, RECORD_BYTES = 16384, RECORDS_PER_KEY = 1 << 22 };
enum { SMALL_PACKET_BYTES = 512, CLEAR_ROOM_BYTES = 1024 };

/* A buffer of this size is a mapping of huge pages (IO-MEMORY-4), which grows without a copy. */
#define MAPPED_BYTES_MIN (4 * MIB)

static void stream_bytes_grow(struct stream_bytes *bytes, size_t capacity) {
    uint8_t *const old = bytes->data;
    if (capacity >= MAPPED_BYTES_MIN) capacity += -capacity % MEMORY_ALIGNMENT_BYTES;
    if (capacity < MAPPED_BYTES_MIN) {
        bytes->data = realloc(old, capacity);
    } else if (bytes->capacity >= MAPPED_BYTES_MIN) {
        bytes->data = mremap(old, bytes->capacity, capacity, MREMAP_MAYMOVE);
    } else {
        bytes->data = memory_reserve(capacity);
        if (bytes->end > 0) memcpy(bytes->data, old, bytes->end);
        free(old);
    }
    if (bytes->data == NULL || bytes->data == MAP_FAILED) die_no_memory("a peer's bytes");
    bytes->capacity = capacity;
}

void stream_bytes_free(struct stream_bytes *bytes) {
    if (bytes->capacity >= MAPPED_BYTES_MIN)
        memory_release(bytes->data, bytes->capacity);
    else
        free(bytes->data);
    *bytes = (struct stream_bytes){0};
}

uint8_t *stream_bytes_room(struct stream_bytes *bytes, size_t more) {
    if (bytes->start == bytes->end) bytes->start = bytes->end = 0;
    if (bytes->capacity - bytes->end >= more) return bytes->data + bytes->end;
    size_t size = bytes->end - bytes->start;
    if (bytes->start > 0) memmove(bytes->data, bytes->data + bytes->start, size);
    bytes->start = 0;
    bytes->end = size;
    if (bytes->capacity - size < more)
        stream_bytes_grow(bytes, MAX(2 * bytes->capacity, size + more));
    return bytes->data + bytes->end;
}

void stream_bytes_shrink(struct stream_bytes *bytes) {
    if (bytes->start == bytes->end && bytes->capacity > KEPT_BYTES_MAX) stream_bytes_free(bytes);
}

void link_stream_close(struct link_stream *stream) {
    if (stream->tls != NULL) tls_close(stream->tls);
    stream_bytes_free(&stream->in);
    stream_bytes_free(&stream->out);
}

enum status link_stream_take(struct link_stream *stream, size_t size) {
    if (stream->tls == NULL) {
        stream->in.end += size;
        return STATUS_OK;
    }
    enum status status = tls_feed(stream->tls, slice_of(stream->in.data + stream->in.end, size));
    /* All of it is decrypted now, because the socket will not report these bytes again. */
    while (status == STATUS_OK) {
        size_t room_size = 0, got = 0;
        uint8_t *room = link_stream_room(stream, CLEAR_ROOM_BYTES, &room_size);
        status = tls_read(stream->tls, room, room_size, &got);
        stream->in.end += got;
    }
    return status == STATUS_BUSY ? STATUS_OK : status;
}

static void link_stream_encrypt(struct link_stream *stream, struct slice piece) {
    stream->record_count += (uint32_t)(piece.size / RECORD_BYTES) + 1;
    if (stream->record_count >= RECORDS_PER_KEY) { /* LINK-STREAM-3 */
        tls_update_key(stream->tls);
        stream->record_count = 0;
    }
    tls_write(stream->tls, piece);
    stream->out.start += piece.size;
    stream_bytes_shrink(&stream->out);
}

static enum status link_stream_send_encrypted(struct tls *tls, int fd, enum link_packets packets) {
    for (struct slice unsent; (unsent = tls_unsent(tls)).size > 0;) {
        size_t sent = 0;
        if (packets == LINK_PACKETS_SMALL)
            unsent.size = MIN(unsent.size, (size_t)SMALL_PACKET_BYTES);
        enum status status = packets == LINK_PACKETS_SMALL ? socket_send_packet(fd, unsent, &sent)
                                                           : socket_send(fd, unsent, &sent);
        tls_sent(tls, sent);
        if (status != STATUS_OK) return status;
        if (sent < unsent.size) return STATUS_BUSY;
    }
    return STATUS_OK;
}

enum status link_stream_send(struct link_stream *stream, int fd, enum link_packets packets) {
    for (uint32_t i = 0;; i++) {
        enum status status = link_stream_send_encrypted(stream->tls, fd, packets);
        struct slice clear = stream_bytes_held(&stream->out);
        if (status != STATUS_OK || clear.size == 0 || !tls_is_established(stream->tls))
            return status;
        if (i == PIECES_MAX) return STATUS_BUSY;
        link_stream_encrypt(stream, slice_part(clear, 0, MIN(clear.size, (size_t)PIECE_BYTES)));
    }
}
