/* replica_client.c: the conversation of a replica with its source.
 *
 *     GREETING --> [SECURING] --> LOGIN --> SELECT_HEAD --> SELECT_ROW --> SELECT_END
 *                                 |   ^                                        |
 *                      KEY --> ENCRYPTING       STREAM <-- REGISTER <-- SET <--+
 *
 * The commands are those of MySQL's own replica (sql/rpl_replica.cc).
 *
 *   (REPLICA-CLIENT-1) A client that was told to use TLS never goes on without it, and takes no
 *       input from before the handshake for protected.
 *   (REPLICA-CLIENT-2) The input buffer grows only for bytes that have arrived, up to the size of
 *       one event, and shrinks again after it.
 */
#include "protocol/mysql/replica_client.h"

#include <inttypes.h>

#include "base/limits.h"
#include "base/machine.h"
#include "base/text.h"
#include "protocol/mysql/lenenc.h"
#include "protocol/mysql/scramble.h"

#define HEAD_BYTES        ((size_t)4)
#define PIECE_BYTES_MAX   ((size_t)0xffffff) /* A longer payload continues in the next packet. */
#define INPUT_BYTES_USUAL ((size_t)256 * KIB)
#define EVENT_BYTES_MAX   ((size_t)GIB + MIB)
#define REPLY_BYTES_MAX   ((size_t)64 * KIB)
#define NONCE_BYTES       20
#define LOGIN_ROUNDS_MAX  8

enum { PACKET_OK = 0, PACKET_MORE = 1, PACKET_EOF = 0xfe, PACKET_ERROR = 0xff };
enum { SHA2_ASK_KEY = 2, SHA2_FAST_OK = 3, SHA2_SEND_PASSWORD = 4 };
enum { COM_QUERY_CODE = 0x03, COM_REGISTER_CODE = 0x15, COM_DUMP_GTID_CODE = 0x1e };
/* The numbers that SHOW REPLICA STATUS has for these failures in MySQL. */
enum {
    SOURCE_BINLOG_ERROR = 1236,
    CR_SERVER_LOST = 2013,
    CR_SSL_CONNECTION_ERROR = 2026,
    CR_MALFORMED_PACKET = 2027,
    CR_AUTH_PLUGIN_CANNOT_LOAD = 2059,
    CR_AUTH_PLUGIN_ERR = 2061,
    REPLICA_BINLOG_ERROR = 13114,
    REPLICA_FATAL_ERROR = 13117,
};

enum state {
    GREETING,
    SECURING,
    LOGIN,
    KEY,
    ENCRYPTING,
    SELECT_HEAD,
    SELECT_ROW,
    SELECT_END,
    SET,
    REGISTER,
    STREAM,
    OVER
};
static const struct machine_state states[] = {
    [GREETING] = {"greeting", TO(SECURING) | TO(LOGIN) | TO(OVER)},
    [SECURING] = {"securing", TO(LOGIN)},
    [LOGIN] = {"login", TO(KEY) | TO(ENCRYPTING) | TO(SELECT_HEAD) | TO(OVER)},
    [KEY] = {"key", TO(ENCRYPTING) | TO(OVER)},
    [ENCRYPTING] = {"encrypting", TO(LOGIN)},
    [SELECT_HEAD] = {"select_head", TO(SELECT_ROW) | TO(OVER)},
    [SELECT_ROW] = {"select_row", TO(SELECT_END) | TO(OVER)},
    [SELECT_END] = {"select_end", TO(SET) | TO(OVER)},
    [SET] = {"set", TO(REGISTER) | TO(OVER)},
    [REGISTER] = {"register", TO(STREAM) | TO(OVER)},
    [STREAM] = {"stream", TO(OVER)},
    [OVER] = {"over", 0},
};

struct replica_client {
    struct arena arena;
    struct replica_client_options options;
    struct machine machine;
    /* The bytes from `begin` to `end` have been received and not consumed. */
    uint8_t *input;
    size_t capacity, begin, end;
    struct buffer output;
    uint8_t sequence;
    uint8_t nonce[NONCE_BYTES];
    enum scramble_plugin plugin;
    uint32_t round_count;
    struct replica_source source;
    struct replica_step waiting; /* The step that SECURING, ENCRYPTING and OVER repeat. */
};

static const struct replica_step go_on = {.kind = REPLICA_NEEDS_INPUT};

struct replica_client *replica_client_open(const struct replica_client_options *options,
                                           struct chunk_source *source) {
    struct arena arena;
    arena_open(&arena, source, 0);
    struct replica_client *client = arena_new(&arena, struct replica_client);
    *client = (struct replica_client){.arena = arena,
                                      .options = *options,
                                      .input = source->take(source, INPUT_BYTES_USUAL),
                                      .capacity = INPUT_BYTES_USUAL};
    client->output = buffer_of(&client->arena);
    machine_open(&client->machine, states, GREETING);
    return client;
}

void replica_client_close(struct replica_client *client) {
    struct arena arena = client->arena; /* A copy, because the client lives in its own arena. */
    arena.source->give(arena.source, client->input, client->capacity);
    arena_close(&arena);
}

const struct replica_source *replica_client_source(const struct replica_client *client) {
    return &client->source;
}

static struct replica_step wait_in(struct replica_client *client, enum state state,
                                   struct replica_step step) {
    machine_move(&client->machine, (uint8_t)state);
    client->waiting = step;
    return step;
}

static struct replica_step fail(struct replica_client *client, uint16_t number, const char *text) {
    bool is_final = number == REPLICA_BINLOG_ERROR || number == REPLICA_FATAL_ERROR;
    return wait_in(client, OVER,
                   (struct replica_step){.kind = is_final ? REPLICA_REFUSED : REPLICA_FAILED,
                                         .bytes = slice_of_text(text),
                                         .error_number = number});
}

static struct replica_step fail_malformed(struct replica_client *client) {
    return fail(client, CR_MALFORMED_PACKET, "Malformed packet");
}

/* ---- packets ---- */

uint8_t *replica_client_room(struct replica_client *client, size_t *size_out) {
    struct chunk_source *source = client->arena.source;
    size_t kept = client->end - client->begin, capacity = client->capacity;
    if (kept == capacity) capacity = MIN(2 * capacity, EVENT_BYTES_MAX + 2 * PIECE_BYTES_MAX);
    if (kept < INPUT_BYTES_USUAL / 2) capacity = INPUT_BYTES_USUAL; /* REPLICA-CLIENT-2 */
    uint8_t *input = capacity == client->capacity ? client->input : source->take(source, capacity);
    if (input != client->input || client->begin > 0)
        memmove(input, client->input + client->begin, kept);
    if (input != client->input) source->give(source, client->input, client->capacity);
    client->input = input;
    client->capacity = capacity;
    client->begin = 0;
    client->end = kept;
    *size_out = capacity - kept;
    return input + kept;
}

void replica_client_received(struct replica_client *client, size_t size) {
    CHECK(size <= client->capacity - client->end);
    client->end += size;
}

/* Removes the next payload from the input. Returns BUSY if it is incomplete, and TOO_LARGE. */
static enum status take_payload(struct replica_client *client, struct slice *payload_out) {
    size_t size_max = client->machine.state == STREAM ? EVENT_BYTES_MAX : REPLY_BYTES_MAX;
    size_t at = client->begin, size = 0, piece;
    do {
        if (client->end - at < HEAD_BYTES) return STATUS_BUSY;
        piece = load_le24(client->input + at);
        if ((size += piece) > size_max) return STATUS_TOO_LARGE;
        if (client->end - at - HEAD_BYTES < piece) return STATUS_BUSY;
        client->sequence = (uint8_t)(client->input[at + 3] + 1);
        at += HEAD_BYTES + piece;
    } while (piece == PIECE_BYTES_MAX);
    uint8_t *payload = client->input + client->begin + HEAD_BYTES;
    for (size_t done = PIECE_BYTES_MAX; done < size; done += PIECE_BYTES_MAX)
        memmove(payload + done, payload + done + done / PIECE_BYTES_MAX * HEAD_BYTES,
                MIN(size - done, PIECE_BYTES_MAX));
    client->begin = at;
    *payload_out = slice_of(payload, size);
    return STATUS_OK;
}

static void send_payload(struct replica_client *client, struct slice payload) {
    for (bool has_more = true; has_more;) {
        const struct slice piece = slice_part(payload, 0, PIECE_BYTES_MAX);
        uint8_t head[HEAD_BYTES];
        store_le24(head, (uint32_t)piece.size);
        head[3] = client->sequence++;
        buffer_append(&client->output, slice_of(head, sizeof head));
        buffer_append(&client->output, piece);
        payload = slice_part(payload, piece.size, payload.size);
        has_more = piece.size == PIECE_BYTES_MAX;
    }
}

struct slice replica_client_take_output(struct replica_client *client) {
    const struct slice output = buffer_slice(&client->output);
    client->output.size = 0;
    return output;
}

static struct writer writer_for(struct replica_client *client, size_t variable_bytes) {
    size_t size = variable_bytes + 256;
    return writer_of(arena_alloc(&client->arena, size), size);
}

/* ---- logging in ---- */

/* Both plugins answer with H(password) XOR H(H(H(password)), nonce), but mysql_native_password
 * hashes the nonce first. */
static struct slice scramble(struct replica_client *client) {
    const struct slice password = client->options.password;
    bool is_native = client->plugin == SCRAMBLE_NATIVE;
    void (*hash)(const struct slice *, size_t, uint8_t *) = is_native ? digest_sha1 : digest_sha256;
    size_t size = is_native ? DIGEST_SHA1_BYTES : DIGEST_SHA256_BYTES;
    uint8_t *response = arena_alloc(&client->arena, size), twice[DIGEST_SHA256_BYTES];
    struct slice parts[2];
    if (password.size == 0) return SLICE_EMPTY;
    hash(&password, 1, response);
    hash(&(struct slice){response, size}, 1, twice);
    parts[is_native] = slice_of(twice, size);
    parts[!is_native] = slice_of(client->nonce, NONCE_BYTES);
    hash(parts, 2, twice);
    for (size_t i = 0; i < size; i++) response[i] ^= twice[i];
    return slice_of(response, size);
}

static void put_login_head(const struct replica_client *client, struct writer *writer) {
    enum { UTF8MB4_GENERAL_CI = 45 };
    const uint8_t filler[23] = {0};
    writer_u32(writer, CAPABILITY_LONG_PASSWORD | CAPABILITY_LONG_FLAG | CAPABILITY_PROTOCOL_41 |
                           CAPABILITY_TRANSACTIONS | CAPABILITY_SECURE_CONNECTION |
                           CAPABILITY_PLUGIN_AUTH |
                           (client->options.uses_tls ? CAPABILITY_SSL : 0));
    writer_u32(writer, GIB);
    writer_u8(writer, UTF8MB4_GENERAL_CI);
    writer_bytes(writer, slice_of(filler, sizeof filler));
}

static void send_login(struct replica_client *client) {
    const struct slice response = scramble(client);
    struct writer writer = writer_for(client, client->options.user.size);
    put_login_head(client, &writer);
    writer_bytes(&writer, client->options.user);
    writer_u8(&writer, 0);
    writer_u8(&writer, (uint8_t)response.size);
    writer_bytes(&writer, response);
    writer_bytes(&writer, scramble_plugin_name(client->plugin));
    writer_u8(&writer, 0);
    send_payload(client, writer_written(&writer));
    machine_move(&client->machine, LOGIN);
}

void replica_client_secured(struct replica_client *client) { send_login(client); }

static struct replica_step on_greeting(struct replica_client *client, struct reader *reader) {
    uint8_t version = reader_u8(reader);
    (void)reader_text_nul(reader);
    (void)reader_u32(reader); /* the connection id */
    const struct slice first = reader_take(reader, 8);
    (void)reader_u8(reader);
    uint16_t capabilities = reader_u16(reader);
    (void)reader_take(reader, 16); /* a collation, flags, more capabilities and filler */
    const struct slice second = reader_take(reader, NONCE_BYTES - 8 + 1);
    if (reader->failed || version != 10) return fail_malformed(client);
    memcpy(client->nonce, first.data, 8);
    memcpy(client->nonce + 8, second.data, NONCE_BYTES - 8);
    client->plugin = scramble_plugin_of(reader_text(reader));
    if (client->plugin == SCRAMBLE_UNKNOWN) client->plugin = SCRAMBLE_CACHING_SHA2;
    if (!client->options.uses_tls) {
        send_login(client);
        return go_on;
    }
    if ((capabilities & CAPABILITY_SSL) == 0 || client->begin != client->end) /* REPLICA-CLIENT-1 */
        return fail(client, CR_SSL_CONNECTION_ERROR,
                    "SSL connection error: SSL is required but the server doesn't support it");
    struct writer writer = writer_for(client, 0);
    put_login_head(client, &writer);
    send_payload(client, writer_written(&writer));
    return wait_in(client, SECURING, (struct replica_step){.kind = REPLICA_START_TLS});
}

static struct slice terminated_password(struct replica_client *client) {
    const struct slice password = client->options.password;
    return slice_of(arena_text(&client->arena, password), password.size + 1);
}

static struct replica_step ask_to_encrypt(struct replica_client *client, struct slice key) {
    const struct slice password = client->options.password;
    uint8_t *masked = (uint8_t *)arena_text(&client->arena, password);
    scramble_unmask(masked, password.size + 1, client->nonce); /* XOR is its own inverse. */
    return wait_in(client, ENCRYPTING,
                   (struct replica_step){.kind = REPLICA_ENCRYPT,
                                         .bytes = slice_of(masked, password.size + 1),
                                         .key = key});
}

void replica_client_encrypted(struct replica_client *client, struct slice encrypted) {
    send_payload(client, encrypted);
    machine_move(&client->machine, LOGIN);
}

static struct replica_step send_password(struct replica_client *client) {
    const struct replica_client_options *options = &client->options;
    if (options->uses_tls) {
        send_payload(client, terminated_password(client));
        return go_on;
    }
    if (options->public_key.size > 0) return ask_to_encrypt(client, options->public_key);
    if (!options->gets_public_key)
        return fail(client, CR_AUTH_PLUGIN_ERR,
                    "Authentication plugin 'caching_sha2_password' reported error: Authentication "
                    "requires secure connection. Set SOURCE_SSL = 1 or GET_SOURCE_PUBLIC_KEY = 1.");
    send_payload(client, slice_of(&(uint8_t){SHA2_ASK_KEY}, 1));
    machine_move(&client->machine, KEY);
    return go_on;
}

static struct replica_step on_plugin_switch(struct replica_client *client, struct reader *reader) {
    client->plugin = scramble_plugin_of(reader_text_nul(reader));
    if (client->plugin == SCRAMBLE_UNKNOWN)
        return fail(client, CR_AUTH_PLUGIN_CANNOT_LOAD,
                    "The account must use caching_sha2_password or mysql_native_password");
    const struct slice nonce = reader_take(reader, NONCE_BYTES);
    if (reader->failed) return fail_malformed(client);
    memcpy(client->nonce, nonce.data, NONCE_BYTES);
    send_payload(client, scramble(client));
    return go_on;
}

/* ---- commands ---- */

static struct replica_step send_command(struct replica_client *client, const struct writer *writer,
                                        enum state next) {
    CHECK(!writer->failed);
    client->sequence = 0;
    send_payload(client, writer_written(writer));
    machine_move(&client->machine, (uint8_t)next);
    return next == STREAM ? (struct replica_step){.kind = REPLICA_REQUESTED} : go_on;
}

static struct replica_step send_query(struct replica_client *client, const char *text,
                                      enum state next) {
    struct writer writer = writer_for(client, strlen(text));
    writer_u8(&writer, COM_QUERY_CODE);
    writer_bytes(&writer, slice_of_text(text));
    return send_command(client, &writer, next);
}

static struct replica_step on_login_reply(struct replica_client *client, struct reader *reader) {
    uint8_t kind = reader_u8(reader);
    if (++client->round_count > LOGIN_ROUNDS_MAX) return fail_malformed(client);
    if (kind == PACKET_OK)
        return send_query(client,
                          "SELECT UNIX_TIMESTAMP(), @@GLOBAL.server_id, @@GLOBAL.server_uuid, "
                          "@@GLOBAL.gtid_mode",
                          SELECT_HEAD);
    if (kind == PACKET_EOF) return on_plugin_switch(client, reader);
    uint8_t request = reader_u8(reader);
    if (kind == PACKET_MORE && request == SHA2_FAST_OK) return go_on;
    return kind == PACKET_MORE && request == SHA2_SEND_PASSWORD ? send_password(client)
                                                                : fail_malformed(client);
}

static struct replica_step on_row(struct replica_client *client, struct reader *reader) {
    uint64_t id;
    if (text_parse_u64(reader_lenenc_slice(reader), &client->source.clock_s) != STATUS_OK ||
        text_parse_u64(reader_lenenc_slice(reader), &id) != STATUS_OK || id > UINT32_MAX)
        return fail_malformed(client);
    client->source.server_id = (uint32_t)id;
    client->source.server_uuid = arena_copy(&client->arena, reader_lenenc_slice(reader));
    if (!slice_equal(reader_lenenc_slice(reader), SLICE_LITERAL("ON")))
        return fail(client, REPLICA_FATAL_ERROR,
                    "Fatal error: the source must have a binlog, and gtid_mode = ON");
    machine_move(&client->machine, SELECT_END);
    return go_on;
}

/* MySQL 8.0 before 8.0.26 knows only the first name of each pair. */
static struct replica_step send_settings(struct replica_client *client) {
    uint64_t period_ns = (uint64_t)client->options.heartbeat_ms * 1000000;
    const char *uuid = arena_text(&client->arena, client->options.server_uuid);
    return send_query(
        client,
        arena_printf(&client->arena,
                     "SET @master_heartbeat_period = %" PRIu64
                     ", @source_heartbeat_period = %" PRIu64
                     ", @master_binlog_checksum = 'CRC32', @source_binlog_checksum = 'CRC32', "
                     "@slave_uuid = '%s', @replica_uuid = '%s'",
                     period_ns, period_ns, uuid, uuid),
        SET);
}

static struct replica_step send_registration(struct replica_client *client) {
    const uint8_t unreported[13] = {0}; /* host, user, password, port, rank and source id */
    struct writer writer = writer_for(client, 0);
    writer_u8(&writer, COM_REGISTER_CODE);
    writer_u32(&writer, client->options.server_id);
    writer_bytes(&writer, slice_of(unreported, sizeof unreported));
    return send_command(client, &writer, REGISTER);
}

static struct replica_step send_dump_request(struct replica_client *client) {
    enum { THROUGH_GTID = 4, FIRST_POSITION = 4 };
    struct writer writer = writer_for(client, client->options.gtids.size);
    writer_u8(&writer, COM_DUMP_GTID_CODE);
    writer_u16(&writer, THROUGH_GTID);
    writer_u32(&writer, client->options.server_id);
    writer_u32(&writer, 0); /* no file name */
    writer_u64(&writer, FIRST_POSITION);
    writer_u32(&writer, (uint32_t)client->options.gtids.size);
    writer_bytes(&writer, client->options.gtids);
    return send_command(client, &writer, STREAM);
}

static struct replica_step on_error(struct replica_client *client, struct reader *reader) {
    (void)reader_u8(reader);
    uint16_t number = reader_u16(reader);
    if (reader_left(reader) > 0 && *reader->at == '#') (void)reader_take(reader, 6); /* SQLSTATE */
    const char *text =
        arena_text(&client->arena, reader_take(reader, MIN(reader_left(reader), KIB)));
    if (number != SOURCE_BINLOG_ERROR) return fail(client, number, text);
    return fail(
        client, REPLICA_BINLOG_ERROR,
        arena_printf(&client->arena,
                     "Got fatal error 1236 from source when reading data from binary log: '%s'",
                     text));
}

static struct replica_step on_payload(struct replica_client *client, struct slice payload) {
    if (payload.size == 0) return fail_malformed(client);
    struct reader reader = reader_of(payload);
    const struct slice rest = slice_part(payload, 1, payload.size);
    uint8_t kind = payload.data[0];
    if (kind == PACKET_ERROR) return on_error(client, &reader);
    switch ((enum state)client->machine.state) {
    case GREETING: return on_greeting(client, &reader);
    case LOGIN: return on_login_reply(client, &reader);
    case KEY: return kind == PACKET_MORE ? ask_to_encrypt(client, rest) : fail_malformed(client);
    case SELECT_HEAD:
        if (kind == PACKET_EOF) machine_move(&client->machine, SELECT_ROW);
        return go_on;
    case SELECT_ROW: return on_row(client, &reader);
    case SELECT_END: return kind == PACKET_EOF ? send_settings(client) : fail_malformed(client);
    case SET: return kind == PACKET_OK ? send_registration(client) : fail_malformed(client);
    case REGISTER: return kind == PACKET_OK ? send_dump_request(client) : fail_malformed(client);
    case STREAM:
        if (kind == PACKET_OK) return (struct replica_step){.kind = REPLICA_EVENT, .bytes = rest};
        return fail(client, CR_SERVER_LOST, "The source has ended the binlog dump");
    case SECURING:
    case ENCRYPTING:
    case OVER: break;
    }
    UNREACHABLE();
}

struct replica_step replica_client_step(struct replica_client *client) {
    for (;;) {
        enum state state = client->machine.state;
        struct slice payload;
        if (state == SECURING || state == ENCRYPTING || state == OVER) return client->waiting;
        enum status status = take_payload(client, &payload);
        if (status == STATUS_BUSY) return go_on;
        const struct replica_step step =
            status == STATUS_OK ? on_payload(client, payload) : fail_malformed(client);
        if (step.kind != REPLICA_NEEDS_INPUT) return step;
    }
}
