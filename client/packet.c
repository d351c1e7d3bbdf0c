/* packet.c: the packets in the input and output buffers of a connection. */
#include "client/codec.h"
#include "protocol/mysql/protocol.h"

void tessera_packet_begin(struct stream *stream) {
    stream->packet_at = stream->output.size;
    vector_zeros(&stream->output, PIECE_HEADER_BYTES);
}

void tessera_packet_begin_command(struct stream *stream, uint8_t command) {
    stream->sequence = 0;
    tessera_packet_begin(stream);
    vector_integer(&stream->output, command, 1);
}

void tessera_packet_end(struct stream *stream) {
    struct vector *output = &stream->output;
    if (output->failed) return;
    size_t size = output->size - stream->packet_at - PIECE_HEADER_BYTES;
    if (vector_push(output, client_packet_growth(size)) == NULL) return;
    client_packet_split(output->data + stream->packet_at, size, &stream->sequence);
}

void tessera_packet_query(struct stream *stream, const char *sql) {
    tessera_packet_begin_command(stream, COMMAND_QUERY);
    vector_text(&stream->output, sql);
    tessera_packet_end(stream);
}

enum packet_result tessera_packet_take(struct stream *stream, size_t size_max,
                                       struct slice *payload_out) {
    const struct vector *input = &stream->input;
    struct client_packet packet;
    enum packet_result result =
        client_packet_join(input->data, stream->consumed, input->size, size_max, &packet);
    if (result != PACKET_TAKEN) return result;
    stream->consumed = packet.end;
    stream->sequence = packet.reply_sequence;
    *payload_out = packet.payload;
    return PACKET_TAKEN;
}
