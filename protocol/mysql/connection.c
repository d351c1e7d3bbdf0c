/* connection.c: the state machine of a client connection, from the greeting to the close.
 *
 *                     TLS
 *                     ^ |
 *                     | v
 *      (open) --> GREETING --> LOGIN ---------> READY ---------> EXECUTING <--> INFILE
 *                     |          |  ^            |  ^                 |           |
 *                     |          |  +------------+  +-----------------+           |
 *                     |          |   CHANGE_USER      command_done                |
 *                     +----------+---------------+--------------------+-----------+--> CLOSED
 *
 * LOGIN has states of its own, in login.c. A command that is too large for memory passes through
 * DROPPING on its way from READY to EXECUTING.
 *
 *   (PROTOCOL-CONNECTION-1) At most one effect is pending, in `due`, and it is returned once. No
 *       packet is consumed until the driver has answered it. A client may therefore pipeline
 *       commands, which wait in the input.
 *   (PROTOCOL-CONNECTION-2) The packet of the running command or login stays pinned in the input
 *       (BUFFER-1), because the decoded fields point into it.
 *   (PROTOCOL-CONNECTION-3) Until a client has logged in, a packet has at most 16 KiB and its
 *       buffered input at most 20 KiB. Two input buffers, the exchange and the output then stay
 *       below PRELOGIN_BYTES_MAX.
 *   (PROTOCOL-CONNECTION-4) All bytes after a TLS request go to the TLS library. None is read as a
 *       packet, so an attacker cannot inject clear-text commands into the secure session.
 *   (PROTOCOL-CONNECTION-5) The OK packet that ends a login is not compressed. If compression was
 *       negotiated, everything after it is, in both directions.
 *   (PROTOCOL-CONNECTION-6) A long packet is buffered only while the connection's memory limit
 *       allows it (base/meter.h). A command that does not fit is read to its end and reported as
 *       COMMAND_DROPPED, so that the client gets an error and keeps its connection. With
 *       compression or LOCAL INFILE data, the connection is closed instead.
 */
#include "protocol/mysql/connection.h"

#include "base/meter.h"

/* Input up to this size is exempt from the memory limit (PROTOCOL-CONNECTION-6). */
#define SHORT_PACKET_BYTES (256 * KIB)
/* Client libraries send a file in pieces of up to this size, even if max_allowed_packet is less. */
#define FILE_PIECE_BYTES ((size_t)16 * 1024)

enum connection_state { GREETING, TLS, LOGIN, READY, DROPPING, EXECUTING, INFILE, CLOSED };

static const struct machine_state states[] = {
    [GREETING] = {"greeting", TO(TLS) | TO(LOGIN) | TO(CLOSED)},
    [TLS] = {"tls", TO(GREETING) | TO(CLOSED)},
    [LOGIN] = {"login", TO(READY) | TO(CLOSED)},
    [READY] = {"ready", TO(EXECUTING) | TO(DROPPING) | TO(LOGIN) | TO(CLOSED)},
    [DROPPING] = {"dropping", TO(EXECUTING) | TO(CLOSED)},
    [EXECUTING] = {"executing", TO(READY) | TO(INFILE) | TO(CLOSED)},
    [INFILE] = {"infile", TO(EXECUTING) | TO(CLOSED)},
    [CLOSED] = {"closed", 0},
};

static_assert(2 * (LOGIN_BUFFER_BYTES_MAX + LOGIN_BUFFER_BYTES_MAX / INPUT_SPARE_DIVISOR) +
                      sizeof(struct login_exchange) + sizeof(struct protocol) + 8 * KIB <=
                  PRELOGIN_BYTES_MAX,
              "PROTOCOL-CONNECTION-3, with 8 KB of output");

struct protocol *protocol_open(struct chunk_source *source,
                               const struct protocol_options *options) {
    CHECK(options->packet_bytes_max > 0);
    CHECK(options->packet_bytes_max <= PACKET_BYTES_MAX);
    struct protocol *protocol = source->take(source, sizeof *protocol);
    *protocol = (struct protocol){
        .source = source,
        .transport = (uint8_t)options->transport,
        .packet_bytes_max = options->packet_bytes_max,
        .options = *options,
    };
    machine_open(&protocol->machine, states, GREETING);
    input_open(&protocol->input.bytes, source);
    input_open(&protocol->compressed, source);
    output_open(&protocol->output, source);
    output_open(&protocol->compressed_out, source);
    scramble_nonce(options->nonce_random, protocol->nonce);
    handshake_greet(protocol);
    return protocol;
}

void protocol_close(struct protocol *protocol) {
    login_close(protocol);
    input_close(&protocol->input.bytes);
    input_close(&protocol->compressed);
    output_close(&protocol->output);
    output_close(&protocol->compressed_out);
    protocol->source->give(protocol->source, protocol, sizeof *protocol);
}

static void connection_close(struct protocol *protocol) {
    if (protocol->machine.state == CLOSED) return;
    machine_move(&protocol->machine, CLOSED);
    /* Freeing the login's state makes the connection ignore a late result of the account lookup,
     * the decryption or the password check. */
    login_close(protocol);
    protocol->due = PROTOCOL_CLOSE;
}

void connection_fail(struct protocol *protocol, enum mysql_error error, struct slice message) {
    if (protocol->machine.state == CLOSED) return;
    if (message.size == 0) message = slice_of_text(mysql_error_format(error));
    reply_error(protocol, error, message);
    connection_close(protocol);
}

void protocol_end(struct protocol *protocol, enum mysql_error error, struct slice message) {
    if (error != ER_NONE) {
        connection_fail(protocol, error, message);
    } else {
        connection_close(protocol);
    }
}

/* ---- Input ---- */

static bool is_unauthenticated(const struct protocol *protocol) {
    uint8_t state = protocol->machine.state;
    return state == GREETING || state == TLS ||
           (state == LOGIN && protocol->exchange->login.cause == LOGIN_CONNECT);
}

void protocol_receive(struct protocol *protocol, struct slice bytes) {
    if (protocol->machine.state == CLOSED || bytes.size == 0) return;
    bool uses_compression = protocol->compression != COMPRESSION_NONE;
    struct input *input = uses_compression ? &protocol->compressed : &protocol->input.bytes;
    if (is_unauthenticated(protocol) && input_size(input) + bytes.size > LOGIN_BUFFER_BYTES_MAX) {
        /* Input is tightly limited until the client has logged in (PROTOCOL-CONNECTION-3). */
        connection_fail(protocol, ER_NET_PACKET_TOO_LARGE, SLICE_EMPTY);
        return;
    }
    memcpy(input_room(input, bytes.size), bytes.data, bytes.size);
    input_added(input, bytes.size);
}

static size_t received_size(const struct protocol *protocol) {
    return input_size(&protocol->input.bytes) + input_size(&protocol->compressed);
}

bool protocol_wants_bytes(const struct protocol *protocol) {
    switch ((enum connection_state)protocol->machine.state) {
    case GREETING:
    case LOGIN:
    case READY:
    case DROPPING: return true;
    case TLS:
    case CLOSED: return false;
    case INFILE: return protocol->lacks_packet || received_size(protocol) < AHEAD_BYTES_MAX;
    case EXECUTING: return received_size(protocol) < AHEAD_BYTES_MAX;
    }
    UNREACHABLE();
}

size_t protocol_announced_size(const struct protocol *protocol) {
    const struct input *input = &protocol->input.bytes;
    if (protocol->machine.state != READY || input_size(input) < PACKET_HEADER_BYTES) return 0;
    const size_t size =
        protocol->input.joined > 0 ? PACKET_PIECE_BYTES_MAX : load_le24(input->data + input->start);
    return size < PACKET_PIECE_BYTES_MAX ? size : 3 * size;
}

static void connection_drop_packet(struct protocol *protocol) {
    if (packet_drop(&protocol->input, &protocol->sequence) != STATUS_OK) return;
    machine_move(&protocol->machine, EXECUTING);
    protocol->due = PROTOCOL_COMMAND;
}

/* Handles a packet that exceeds the connection's memory limit (PROTOCOL-CONNECTION-6). */
static void connection_refuse_packet(struct protocol *protocol) {
    if (protocol->machine.state != READY || protocol->compression != COMPRESSION_NONE) {
        connection_fail(protocol, ER_DA_CONN_LIMIT,
                        SLICE_LITERAL("Connection closed. The packet exceeds its memory limit."));
        return;
    }
    command_note_dropped(protocol, packet_beginning(&protocol->input));
    machine_move(&protocol->machine, DROPPING);
    connection_drop_packet(protocol);
}

/* Takes the next complete packet from the input, or returns STATUS_END. After a protocol error it
 * closes the connection and also returns STATUS_END. */
static enum status connection_packet(struct protocol *protocol, struct slice *payload_out) {
    bool uses_compression = protocol->compression != COMPRESSION_NONE;
    enum packet_order order = uses_compression ? PACKET_ORDER_ADOPTED : PACKET_ORDER_CHECKED;
    size_t bytes_max =
        is_unauthenticated(protocol) ? LOGIN_PACKET_BYTES_MAX : (size_t)protocol->packet_bytes_max;
    if (protocol->machine.state == INFILE) bytes_max = MAX(bytes_max, FILE_PIECE_BYTES);
    enum status status;
    do {
        status = packet_take(&protocol->input, bytes_max, order, &protocol->sequence, payload_out);
        if (status != STATUS_END) break;
        if (received_size(protocol) > SHORT_PACKET_BYTES && !meter_has_room(protocol->source, 0)) {
            connection_refuse_packet(protocol);
            break;
        }
        if (!uses_compression) break;
        status = compression_take(protocol);
    } while (status == STATUS_OK);
    if (status == STATUS_OK || status == STATUS_END) return status;
    if (status == STATUS_TOO_LARGE) {
        connection_fail(protocol, ER_NET_PACKET_TOO_LARGE, SLICE_EMPTY);
    } else if (status == STATUS_CORRUPT) {
        connection_fail(protocol, ER_NET_UNCOMPRESS_ERROR, SLICE_EMPTY);
    } else {
        CHECK(status == STATUS_WRONG_ORDER);
        connection_fail(protocol, ER_NET_PACKETS_OUT_OF_ORDER, SLICE_EMPTY);
    }
    return STATUS_END;
}

bool protocol_has_input(const struct protocol *protocol) {
    return input_size(&protocol->input.bytes) > 0;
}

bool protocol_peek(const struct protocol *protocol, size_t *offset_io,
                   struct client_command *command_out) {
    const struct input *input = &protocol->input.bytes;
    if (protocol->machine.state != EXECUTING ||
        input_size(input) < *offset_io + PACKET_HEADER_BYTES)
        return false;
    const uint8_t *header = input->data + input->start + *offset_io;
    const size_t size = load_le24(header), end = *offset_io + PACKET_HEADER_BYTES + size;
    if (header[3] != 0 || size >= PACKET_PIECE_BYTES_MAX || size > protocol->packet_bytes_max ||
        end > input_size(input))
        return false;
    *offset_io = end;
    return command_decode(protocol, slice_of(header + PACKET_HEADER_BYTES, size), command_out) ==
           STATUS_OK;
}

/* ---- Packet handlers ---- */

static void on_greeting_packet(struct protocol *protocol, struct slice payload) {
    if (handshake_is_tls_request(protocol, payload)) {
        machine_move(&protocol->machine, TLS);
        protocol->due = PROTOCOL_START_TLS;
        return;
    }
    login_open(protocol, LOGIN_CONNECT);
    enum status status = handshake_read(protocol, payload);
    if (status != STATUS_OK) {
        bool is_old = status == STATUS_UNSUPPORTED;
        connection_fail(protocol, is_old ? ER_NOT_SUPPORTED_AUTH_MODE : ER_HANDSHAKE_ERROR,
                        SLICE_EMPTY);
        return;
    }
    /* The packet must not move, because decoded fields point into it (PROTOCOL-CONNECTION-2). */
    input_pin(&protocol->input.bytes);
    machine_move(&protocol->machine, LOGIN);
    login_begin(protocol);
}

/* Prepares for the next command, whose sequence numbers start at 0. The reply is compressed first,
 * because it needs the old numbers. */
static void connection_idle(struct protocol *protocol) {
    if (protocol->compression != COMPRESSION_NONE) compression_output(protocol);
    input_release(&protocol->input.bytes);
    protocol->sequence = protocol->compression_sequence = 0;
    output_shrink(&protocol->output);
    output_shrink(&protocol->compressed_out);
}

static void on_change_user(struct protocol *protocol, struct slice payload) {
    login_open(protocol, LOGIN_CHANGE_USER);
    if (handshake_read_change(protocol, payload) != STATUS_OK) {
        connection_fail(protocol, ER_MALFORMED_PACKET, SLICE_EMPTY);
        return;
    }
    /* The packet must not move, because decoded fields point into it (PROTOCOL-CONNECTION-2). */
    input_pin(&protocol->input.bytes);
    machine_move(&protocol->machine, LOGIN);
    login_begin(protocol);
}

static void on_command_packet(struct protocol *protocol, struct slice payload) {
    enum status status = command_decode(protocol, payload, &protocol->command);
    if (status != STATUS_OK) {
        bool is_unknown = status == STATUS_UNSUPPORTED;
        enum mysql_error error = is_unknown ? ER_UNKNOWN_COM_ERROR : ER_MALFORMED_PACKET;
        reply_error(protocol, error, slice_of_text(mysql_error_format(error)));
        connection_idle(protocol);
        return;
    }
    if (protocol->command.kind == COMMAND_QUIT) {
        connection_close(protocol);
    } else if (protocol->command.kind == COMMAND_CHANGE_USER) {
        on_change_user(protocol, slice_part(payload, 1, payload.size - 1));
    } else {
        /* The packet must not move, because decoded fields point into it (PROTOCOL-CONNECTION-2).
         */
        input_pin(&protocol->input.bytes);
        machine_move(&protocol->machine, EXECUTING);
        protocol->due = PROTOCOL_COMMAND;
    }
}

static void on_infile_packet(struct protocol *protocol, struct slice payload) {
    protocol->infile = payload;
    protocol->due = PROTOCOL_INFILE_DATA;
    if (payload.size == 0) machine_move(&protocol->machine, EXECUTING);
}

static bool connection_wants_packet(const struct protocol *protocol) {
    switch ((enum connection_state)protocol->machine.state) {
    case GREETING:
    case READY:
    case INFILE: return true;
    case LOGIN: return login_wants_packet(protocol);
    case TLS:
    case DROPPING:
    case EXECUTING:
    case CLOSED: return false;
    }
    UNREACHABLE();
}

static void on_packet(struct protocol *protocol, struct slice payload) {
    switch ((enum connection_state)protocol->machine.state) {
    case GREETING: on_greeting_packet(protocol, payload); return;
    case LOGIN: login_packet(protocol, payload); return;
    case READY: on_command_packet(protocol, payload); return;
    case INFILE: on_infile_packet(protocol, payload); return;
    case TLS:
    case DROPPING:
    case EXECUTING:
    case CLOSED: break;
    }
    UNREACHABLE();
}

/* ---- Effects ---- */

static void effect_fill(struct protocol *protocol, struct protocol_effect *effect) {
    struct login_exchange *exchange = protocol->exchange;
    switch (effect->kind) {
    /* All buffered bytes go to the TLS library, so that an attacker cannot inject a clear-text
     * command (PROTOCOL-CONNECTION-4). */
    case PROTOCOL_START_TLS: {
        struct input *input = &protocol->input.bytes;
        effect->tls_bytes = slice_of(input->data + input->start, input_size(input));
        input->start = input->end;
        return;
    }
    case PROTOCOL_LOGIN:
    case PROTOCOL_NEED_CREDENTIAL: effect->login = exchange->login; return;
    case PROTOCOL_NEED_DECRYPTION:
        effect->encrypted = slice_of(exchange->secret, exchange->secret_size);
        return;
    case PROTOCOL_NEED_VERIFICATION:
        effect->verification.password = slice_of(exchange->secret, exchange->secret_size);
        effect->verification.stored = slice_of(exchange->stored, exchange->stored_size);
        effect->verification.second = slice_of(exchange->second, exchange->second_size);
        return;
    case PROTOCOL_COMMAND: effect->command = protocol->command; return;
    case PROTOCOL_INFILE_DATA: effect->infile = protocol->infile; return;
    case PROTOCOL_NOTHING:
    case PROTOCOL_NEED_PUBLIC_KEY:
    case PROTOCOL_CLOSE: return;
    }
    UNREACHABLE();
}

void protocol_next(struct protocol *protocol, struct protocol_effect *effect_out) {
    struct slice payload;
    if (protocol->machine.state == DROPPING) connection_drop_packet(protocol);
    while (protocol->due == PROTOCOL_NOTHING && connection_wants_packet(protocol)) {
        /* The next packet is consumed only after the driver has answered the previous effect, such
         * as a command to run (PROTOCOL-CONNECTION-1). */
        protocol->lacks_packet = connection_packet(protocol, &payload) != STATUS_OK;
        if (protocol->lacks_packet) break;
        on_packet(protocol, payload);
    }
    *effect_out = (struct protocol_effect){.kind = protocol->due};
    protocol->due = PROTOCOL_NOTHING;
    effect_fill(protocol, effect_out);
}

/* ---- Answers from the driver ---- */

void protocol_set_client_host(struct protocol *protocol, struct slice host) {
    protocol->options.client_host = host;
}

void protocol_tls_started(struct protocol *protocol) {
    if (protocol->machine.state == CLOSED) return;
    CHECK(protocol->machine.state == TLS);
    protocol->transport = TRANSPORT_SECURE;
    machine_move(&protocol->machine, GREETING);
}

/* Turns compression on after the login. The existing buffers become those of the compressed stream.
 * The login's OK packet, which is still unsent, is therefore sent uncompressed, and input that has
 * already arrived is decompressed (PROTOCOL-CONNECTION-5). */
static void compression_begin(struct protocol *protocol) {
    CHECK(protocol->input.joined == 0);
    CHECK(input_size(&protocol->compressed) == 0);
    struct input empty_input = protocol->compressed;
    struct output empty_output = protocol->compressed_out;
    protocol->compressed = protocol->input.bytes;
    protocol->compressed_out = protocol->output;
    protocol->input.bytes = empty_input;
    protocol->output = empty_output;
    protocol->compression = (uint8_t)handshake_compression(protocol);
}

void protocol_accept(struct protocol *protocol, const struct reply_ok *ok) {
    if (protocol->machine.state == CLOSED) return;
    CHECK(protocol->machine.state == LOGIN);
    CHECK(login_is_authenticated(protocol));
    reply_ok(protocol, ok);
    login_close(protocol);
    machine_move(&protocol->machine, READY);
    connection_idle(protocol);
    if (protocol->compression == COMPRESSION_NONE &&
        handshake_compression(protocol) != COMPRESSION_NONE) {
        compression_begin(protocol);
    }
}

void protocol_refuse(struct protocol *protocol, enum mysql_error error, struct slice message) {
    if (protocol->machine.state == CLOSED) return;
    CHECK(protocol->machine.state == LOGIN);
    connection_fail(protocol, error, message);
}

void protocol_command_done(struct protocol *protocol) {
    if (protocol->machine.state == CLOSED) return;
    CHECK(protocol->machine.state == EXECUTING);
    CHECK(protocol->output.unfinished_at == OUTPUT_ALL_FINISHED);
    machine_move(&protocol->machine, READY);
    connection_idle(protocol);
}

void reply_infile_request(struct protocol *protocol, struct slice file_name) {
    if (protocol->machine.state == CLOSED) return;
    CHECK(protocol_has(protocol, CAPABILITY_LOCAL_FILES));
    packet_begin(&protocol->output);
    output_u8(&protocol->output, LENENC_NULL);
    output_bytes(&protocol->output, file_name);
    packet_end(&protocol->output, &protocol->sequence);
    machine_move(&protocol->machine, INFILE);
}

/* ---- Negotiated settings ---- */

uint32_t protocol_capabilities(const struct protocol *protocol) { return protocol->capabilities; }

struct protocol_denial protocol_denial(const struct protocol *protocol) {
    return protocol->denial;
}

void protocol_set_packet_bytes_max(struct protocol *protocol, uint32_t bytes) {
    CHECK(bytes > 0 && bytes <= PACKET_BYTES_MAX);
    protocol->packet_bytes_max = bytes;
}

void protocol_set_multi_statements(struct protocol *protocol, enum multi_statements choice) {
    if (choice == MULTI_STATEMENTS_ON) {
        protocol->capabilities |= CAPABILITY_MULTI_STATEMENTS;
    } else {
        protocol->capabilities &= ~(uint32_t)CAPABILITY_MULTI_STATEMENTS;
    }
}

/* ---- Output ---- */

static struct output *output_outer(struct protocol *protocol) {
    return protocol->compression == COMPRESSION_NONE ? &protocol->output
                                                     : &protocol->compressed_out;
}

struct slice protocol_unsent(struct protocol *protocol) {
    if (protocol->compression != COMPRESSION_NONE) compression_output(protocol);
    return output_whole(output_outer(protocol));
}

size_t protocol_unsent_size(const struct protocol *protocol) {
    return output_whole(&protocol->output).size + output_whole(&protocol->compressed_out).size;
}

void protocol_sent(struct protocol *protocol, size_t size) {
    output_sent(output_outer(protocol), size);
    if (protocol->machine.state == EXECUTING) return;
    output_shrink(&protocol->output);
    output_shrink(&protocol->compressed_out);
}
