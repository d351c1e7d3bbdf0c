/* login.c: the handshake and the two authentication plugins of MySQL.
 *
 *     GREETING --> [TLS] --> VERDICT <--> PUBLIC_KEY
 *
 * protocol/mysql/scramble.c explains the challenges and responses from the server's side.
 *
 *   (CLIENT-LOGIN-1) A client that needs TLS never goes on without it, and treats no bytes from
 *       before the TLS handshake as protected.
 *   (CLIENT-LOGIN-2) The password itself is sent only over TLS or a Unix socket, or encrypted with
 *       a key that the application has named or agreed to trust.
 */
#include "client/login.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "protocol/mysql/lenenc.h"
#include "protocol/mysql/protocol.h"

#define NATIVE_PLUGIN   "mysql_native_password"
#define SHA2_PLUGIN     "caching_sha2_password"
#define PACKETS_MAX     8
#define RSA_BYTES_MAX   1024
#define UTF8MB4_CHARSET 45

#define NEEDED_CAPABILITIES                                                                        \
    (CAPABILITY_PROTOCOL_41 | CAPABILITY_SECURE_CONNECTION | CAPABILITY_PLUGIN_AUTH |              \
     CAPABILITY_DEPRECATE_EOF)
/* With FOUND_ROWS, an update that changes nothing still tells whether its row exists. */
#define OWN_CAPABILITIES                                                                           \
    (NEEDED_CAPABILITIES | CAPABILITY_LONG_PASSWORD | CAPABILITY_LONG_FLAG |                       \
     CAPABILITY_TRANSACTIONS | CAPABILITY_FOUND_ROWS)

enum state { GREETING, VERDICT, PUBLIC_KEY };
enum { SHA2_REQUEST_KEY = 2, SHA2_ACCEPTED = 3, SHA2_SEND_PASSWORD = 4 };

static enum login_step fail(struct failure *failure_out, enum tessera_status status,
                            const char *text) {
    tessera_failure_set(failure_out, status, "%s", text);
    return LOGIN_FAILED;
}

static enum login_step fail_malformed(struct failure *failure_out) {
    return fail(failure_out, TESSERA_UNAVAILABLE, "the server does not speak the MySQL protocol");
}

static void put_string(struct vector *output, const char *text) {
    vector_bytes(output, text, strlen(text) + 1);
}

static void send_bytes(struct client_login *login, const void *data, size_t size) {
    tessera_packet_begin(login->stream);
    vector_bytes(&login->stream->output, data, size);
    tessera_packet_end(login->stream);
}

/* Both plugins answer with H(password) XOR H(H(H(password)), nonce), but mysql_native_password
 * hashes the nonce first. Returns the size. If OpenSSL lacks the hash, the response is empty, and
 * the server refuses it. */
static size_t scramble(const struct client_login *login, uint8_t *response_out) {
    const char *password = login->options->password;
    const EVP_MD *hash = login->is_native ? EVP_sha1() : EVP_sha256();
    size_t size = (size_t)EVP_MD_get_size(hash);
    uint8_t salted[EVP_MAX_MD_SIZE + LOGIN_NONCE_BYTES], mask[EVP_MAX_MD_SIZE];
    uint8_t *twice = login->is_native ? salted + LOGIN_NONCE_BYTES : salted;
    memcpy(login->is_native ? salted : salted + size, login->nonce, LOGIN_NONCE_BYTES);
    bool is_hashed = *password != '\0' &&
                     EVP_Digest(password, strlen(password), response_out, NULL, hash, NULL) == 1 &&
                     EVP_Digest(response_out, size, twice, NULL, hash, NULL) == 1 &&
                     EVP_Digest(salted, size + LOGIN_NONCE_BYTES, mask, NULL, hash, NULL) == 1;
    for (size_t i = 0; is_hashed && i < size; i++) response_out[i] ^= mask[i];
    explicit_bzero(salted, sizeof salted);
    explicit_bzero(mask, sizeof mask);
    return is_hashed ? size : 0;
}

static void begin_response(struct client_login *login) {
    enum { FILLER_BYTES = 23 };
    struct vector *output = &login->stream->output;
    tessera_packet_begin(login->stream);
    vector_integer(output, login->capabilities, 4);
    vector_integer(output, GIB, 4);
    vector_integer(output, UTF8MB4_CHARSET, 1);
    vector_zeros(output, FILLER_BYTES);
}

static void send_response(struct client_login *login) {
    struct vector *output = &login->stream->output;
    uint8_t response[EVP_MAX_MD_SIZE];
    size_t size = scramble(login, response);
    begin_response(login);
    put_string(output, login->options->user);
    vector_integer(output, size, 1);
    vector_bytes(output, response, size);
    if (login->options->database != NULL) put_string(output, login->options->database);
    put_string(output, login->is_native ? NATIVE_PLUGIN : SHA2_PLUGIN);
    tessera_packet_end(login->stream);
    login->state = VERDICT;
}

void tessera_login_secured(struct client_login *login) {
    login->is_secure = true;
    send_response(login);
}

/* Reads the nonce and the plugin, and returns the server's capabilities. */
static uint32_t read_greeting(struct client_login *login, struct reader *reader) {
    enum { VERSION = 10, NONCE_HEAD_BYTES = 8 };
    if (reader_u8(reader) != VERSION) reader_fail(reader);
    (void)reader_text_nul(reader);
    (void)reader_u32(reader); /* The connection's id. */
    struct slice head = reader_take(reader, NONCE_HEAD_BYTES);
    (void)reader_u8(reader);
    uint32_t capabilities = reader_u16(reader);
    (void)reader_take(reader, 3); /* The collation and the status. */
    capabilities |= (uint32_t)reader_u16(reader) << 16;
    (void)reader_take(reader, 11); /* The nonce's size and a filler. */
    struct slice tail = reader_take(reader, LOGIN_NONCE_BYTES - NONCE_HEAD_BYTES + 1);
    if (reader->failed) return 0;
    memcpy(login->nonce, head.data, NONCE_HEAD_BYTES);
    memcpy(login->nonce + NONCE_HEAD_BYTES, tail.data, LOGIN_NONCE_BYTES - NONCE_HEAD_BYTES);
    login->is_native = slice_equal(reader_text(reader), SLICE_LITERAL(NATIVE_PLUGIN));
    return capabilities;
}

static enum login_step on_greeting(struct client_login *login, struct reader *reader,
                                   struct failure *failure_out) {
    uint32_t offered = read_greeting(login, reader);
    if (reader->failed) return fail_malformed(failure_out);
    if ((offered & NEEDED_CAPABILITIES) != NEEDED_CAPABILITIES)
        return fail(failure_out, TESSERA_UNAVAILABLE, "the server is older than MySQL 5.7");
    login->capabilities = OWN_CAPABILITIES;
    if (login->options->database != NULL) login->capabilities |= CAPABILITY_CONNECT_WITH_DB;
    login->is_secure = login->is_local;
    enum tessera_tls mode = login->is_local ? TESSERA_TLS_DISABLED : login->options->tls;
    bool offers_tls = (offered & CAPABILITY_SSL) != 0;
    if (mode == TESSERA_TLS_DISABLED || (mode == TESSERA_TLS_DEFAULT && !offers_tls)) {
        send_response(login);
        return LOGIN_CONTINUES;
    }
    /* CLIENT-LOGIN-1 */
    if (!offers_tls) return fail(failure_out, TESSERA_UNAVAILABLE, "the server does not offer TLS");
    if (login->stream->consumed != login->stream->input.size) return fail_malformed(failure_out);
    login->capabilities |= CAPABILITY_SSL;
    begin_response(login);
    tessera_packet_end(login->stream);
    return LOGIN_NEEDS_TLS;
}

static enum login_step on_plugin_switch(struct client_login *login, struct reader *reader,
                                        struct failure *failure_out) {
    struct slice plugin = reader_text_nul(reader);
    login->is_native = slice_equal(plugin, SLICE_LITERAL(NATIVE_PLUGIN));
    if (!login->is_native && !slice_equal(plugin, SLICE_LITERAL(SHA2_PLUGIN))) {
        return fail(failure_out, TESSERA_DENIED,
                    "the account must use " SHA2_PLUGIN " or " NATIVE_PLUGIN);
    }
    struct slice nonce = reader_take(reader, LOGIN_NONCE_BYTES);
    if (reader->failed) return fail_malformed(failure_out);
    memcpy(login->nonce, nonce.data, LOGIN_NONCE_BYTES);
    uint8_t response[EVP_MAX_MD_SIZE];
    send_bytes(login, response, scramble(login, response));
    return LOGIN_CONTINUES;
}

/* Encrypts the password, masked with the nonce, by RSA-OAEP. Returns the size, or 0. */
static size_t encrypt_password(const struct client_login *login, EVP_PKEY *key,
                               uint8_t *encrypted_out) {
    const char *password = login->options->password;
    uint8_t masked[RSA_BYTES_MAX];
    size_t size = strlen(password) + 1, encrypted_size = RSA_BYTES_MAX;
    if (size > sizeof masked || EVP_PKEY_get_size(key) > RSA_BYTES_MAX) return 0;
    for (size_t i = 0; i < size; i++)
        masked[i] = (uint8_t)password[i] ^ login->nonce[i % LOGIN_NONCE_BYTES];
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
    bool is_done = context != NULL && EVP_PKEY_encrypt_init(context) > 0 &&
                   EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) > 0 &&
                   EVP_PKEY_encrypt(context, encrypted_out, &encrypted_size, masked, size) > 0;
    EVP_PKEY_CTX_free(context);
    explicit_bzero(masked, size);
    return is_done ? encrypted_size : 0;
}

/* Takes over `pem`, which may be NULL. */
static enum login_step send_encrypted(struct client_login *login, BIO *pem,
                                      struct failure *failure_out) {
    uint8_t encrypted[RSA_BYTES_MAX];
    /* The empty passphrase keeps OpenSSL from prompting at the terminal. */
    EVP_PKEY *key = pem == NULL ? NULL : PEM_read_bio_PUBKEY(pem, NULL, NULL, "");
    size_t size = key == NULL ? 0 : encrypt_password(login, key, encrypted);
    EVP_PKEY_free(key);
    BIO_free(pem);
    ERR_clear_error();
    if (size == 0) {
        return fail(failure_out, TESSERA_INVALID,
                    "the server's RSA key cannot be read, or the password is too long for it");
    }
    send_bytes(login, encrypted, size);
    login->state = VERDICT;
    return LOGIN_CONTINUES;
}

/* CLIENT-LOGIN-2 */
static enum login_step send_password(struct client_login *login, struct failure *failure_out) {
    const struct tessera_options *options = login->options;
    if (login->is_secure) {
        send_bytes(login, options->password, strlen(options->password) + 1);
        return LOGIN_CONTINUES;
    }
    if (options->server_public_key != NULL)
        return send_encrypted(login, BIO_new_file(options->server_public_key, "re"), failure_out);
    if (!options->get_server_public_key) {
        return fail(failure_out, TESSERA_DENIED,
                    SHA2_PLUGIN " needs a secure connection. Use TLS, or set server_public_key or "
                                "get_server_public_key");
    }
    send_bytes(login, &(uint8_t){SHA2_REQUEST_KEY}, 1);
    login->state = PUBLIC_KEY;
    return LOGIN_CONTINUES;
}

static enum login_step on_verdict(struct client_login *login, struct reader *reader,
                                  struct failure *failure_out) {
    uint8_t mark = reader_u8(reader);
    if (mark == MARK_OK) return LOGIN_SUCCEEDED;
    if (mark == MARK_END) return on_plugin_switch(login, reader, failure_out);
    uint8_t request = mark == MARK_MORE && !login->is_native ? reader_u8(reader) : 0;
    if (request == SHA2_ACCEPTED) return LOGIN_CONTINUES;
    if (request == SHA2_SEND_PASSWORD) return send_password(login, failure_out);
    return fail_malformed(failure_out);
}

/* All hosts have the same accounts and databases. Any other refusal, such as too many connections,
 * may concern only this host. */
static enum login_step on_error(struct slice payload, struct failure *failure_out) {
    enum tessera_status status = tessera_failure_decode(failure_out, payload);
    if (status != TESSERA_DENIED && failure_out->error.number != ER_BAD_DB_ERROR)
        failure_out->error.status = TESSERA_UNAVAILABLE;
    return LOGIN_FAILED;
}

enum login_step tessera_login_on_packet(struct client_login *login, struct slice payload,
                                        struct failure *failure_out) {
    struct reader reader = reader_of(payload);
    if (payload.size == 0 || ++login->packet_count > PACKETS_MAX)
        return fail_malformed(failure_out);
    if (payload.data[0] == MARK_ERROR) return on_error(payload, failure_out);
    switch ((enum state)login->state) {
    case GREETING: return on_greeting(login, &reader, failure_out);
    case VERDICT: return on_verdict(login, &reader, failure_out);
    case PUBLIC_KEY:
        if (reader_u8(&reader) != MARK_MORE) break;
        return send_encrypted(login, BIO_new_mem_buf(reader.at, (int)reader_left(&reader)),
                              failure_out);
    }
    return fail_malformed(failure_out);
}
