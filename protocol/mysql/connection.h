/* protocol/mysql/connection.h: the state of one connection, private to this module. */
#ifndef PROTOCOL_MYSQL_CONNECTION_H
#define PROTOCOL_MYSQL_CONNECTION_H

#include "base/machine.h"
#include "protocol/mysql/packet.h"
#include "protocol/mysql/protocol.h"
#include "protocol/mysql/scramble.h"

enum compression { COMPRESSION_NONE, COMPRESSION_ZLIB, COMPRESSION_ZSTD };

/* The limits for a client that has not logged in: the size of one packet, and of all its buffered
 * input. */
#define LOGIN_PACKET_BYTES_MAX ((size_t)16 * 1024)
#define LOGIN_BUFFER_BYTES_MAX ((size_t)20 * 1024)
/* This fits a password that is encrypted with an RSA key of 4,096 bits. */
#define SECRET_BYTES_MAX ((size_t)512)
/* While a command runs, the connection stops reading once this much further input is buffered. */
#define AHEAD_BYTES_MAX ((size_t)64 * 1024)

/* The state of one authentication exchange. It is allocated for each login, and wiped and freed at
 * its end. */
struct login_exchange {
    struct machine machine; /* login.c defines the states. */
    /* Its slices point into the login packet, which is kept in place in the input buffer. */
    struct login login;
    struct slice response, plugin;
    enum scramble_plugin account_plugin;
    uint8_t found; /* The account exists. */
    /* The client sent a password, which ER_ACCESS_DENIED_ERROR (1045) mentions. */
    uint8_t password_used;
    uint16_t stored_size, second_size, secret_size;
    uint8_t stored[SCRAMBLE_STORED_BYTES_MAX], second[SCRAMBLE_STORED_BYTES_MAX];
    uint16_t denial, denial_size;
    char denial_text[MYSQL_ERROR_TEXT_MAX];
    /* The account's entry in the fast-path cache of caching_sha2_password, which is a quick hash of
     * the password. After a full authentication, it is the new entry. */
    uint8_t cache_digest[SCRAMBLE_CACHE_BYTES];
    uint8_t cache_digest_size;
    uint8_t nonce[PROTOCOL_NONCE_BYTES];
    /* The password as it was received, encrypted or in clear text. */
    uint8_t secret[SECRET_BYTES_MAX];
};

/* The progress within the result row that is being written. */
struct reply_position {
    size_t column_index;
    size_t value_at;   /* The bytes of that column's long value that have been written so far. */
    bool has_null_map; /* The unfinished packet contains the NULL bitmap of a binary row. */
};

struct protocol {
    struct machine machine; /* connection.c defines the states. */
    struct chunk_source *source;
    /* The kind of the next effect (a request to the driver) that protocol_next will return. It is
     * an enum protocol_effect_kind. */
    uint8_t due;
    uint8_t sequence;             /* The sequence number of the next packet, in either direction. */
    uint8_t compression_sequence; /* The sequence number of the next compressed packet. */
    uint8_t compression;          /* The enum compression that is in effect. */
    uint8_t zstd_level;
    uint8_t transport; /* An enum transport. */
    struct protocol_denial denial;
    bool lacks_packet; /* The last attempt to take a packet found no whole one. */
    uint32_t capabilities, packet_bytes_max;
    struct protocol_options options;
    uint8_t nonce[PROTOCOL_NONCE_BYTES]; /* The nonce that the greeting carried. */
    struct login_exchange *exchange;     /* NULL unless a login is in progress. */
    struct client_command command;       /* Valid when `due` is PROTOCOL_COMMAND. */
    struct slice infile;                 /* Valid when `due` is PROTOCOL_INFILE_DATA. */
    struct packet_input input;           /* Received packets, after decompression. */
    struct input compressed;             /* Received packets that are still compressed. */
    struct output output;                /* Packets to send, before compression. */
    struct output compressed_out;        /* Packets to send, after compression. */
    struct reply_position row;
};

static inline bool protocol_has(const struct protocol *protocol, uint32_t capability) {
    return (protocol->capabilities & capability) != 0;
}

/* Sends an ERR packet and closes the connection. If `message` is empty, the error's standard text
 * is sent. */
void connection_fail(struct protocol *protocol, enum mysql_error error, struct slice message);

/* Writes the server's greeting into the output. */
void handshake_greet(struct protocol *protocol);
bool handshake_is_tls_request(const struct protocol *protocol, struct slice payload);
/* Reads the client's handshake response into protocol->capabilities and protocol->exchange. Returns
 * STATUS_CORRUPT if it is malformed, and STATUS_UNSUPPORTED for a client older than MySQL 4.1. */
MUST_USE enum status handshake_read(struct protocol *protocol, struct slice payload);
/* Reads a COM_CHANGE_USER packet, without its first byte, into protocol->exchange. Returns
 * STATUS_CORRUPT if it is malformed. */
MUST_USE enum status handshake_read_change(struct protocol *protocol, struct slice payload);
/* Returns the compression that the negotiated capabilities select. */
enum compression handshake_compression(const struct protocol *protocol);

/* Allocates protocol->exchange for a new login. */
void login_open(struct protocol *protocol, enum login_cause cause);
/* Wipes and frees protocol->exchange, if there is one. */
void login_close(struct protocol *protocol);
/* Starts the authentication, after the login packet has been read into the exchange. */
void login_begin(struct protocol *protocol);
bool login_wants_packet(const struct protocol *protocol);
void login_packet(struct protocol *protocol, struct slice payload);
bool login_is_authenticated(const struct protocol *protocol);

/* Decodes a packet into *command. Returns STATUS_CORRUPT if it is malformed, and
 * STATUS_UNSUPPORTED if the command is unknown. */
MUST_USE enum status command_decode(const struct protocol *protocol, struct slice payload,
                                    struct client_command *command);
/* Fills protocol->command for a packet that is being discarded, of which only the beginning is
 * known. */
void command_note_dropped(struct protocol *protocol, struct slice beginning);

/* Skips `count` query attributes of a COM_QUERY. The reader fails if they are malformed. */
void parameters_skip(struct reader *reader, uint64_t count);

/* Decompresses one packet into protocol->input. Returns STATUS_END if more bytes are needed,
 * STATUS_CORRUPT for invalid data, and STATUS_WRONG_ORDER for a wrong sequence number. */
MUST_USE enum status compression_take(struct protocol *protocol);
/* Compresses the complete packets of protocol->output into protocol->compressed_out. */
void compression_output(struct protocol *protocol);

#endif
