/* login.h: the client's side of the MySQL handshake, as a state machine without I/O. */
#ifndef CLIENT_LOGIN_H
#define CLIENT_LOGIN_H

#include "client/codec.h"

#define LOGIN_NONCE_BYTES ((size_t)20)

struct client_login {
    const struct tessera_options *options; /* No string that the login sends is NULL. */
    struct stream *stream;
    bool is_local;  /* The connection is a Unix socket. */
    bool is_secure; /* The password may be sent as it is. */
    bool is_native; /* The plugin is mysql_native_password and not caching_sha2_password. */
    uint8_t state, packet_count;
    uint32_t capabilities;
    uint8_t nonce[LOGIN_NONCE_BYTES];
};

enum login_step {
    LOGIN_CONTINUES,
    /* Send the output, make a TLS handshake, and call tessera_login_secured. */
    LOGIN_NEEDS_TLS,
    LOGIN_SUCCEEDED,
    /* The failure has TESSERA_UNAVAILABLE if another host may accept the login. */
    LOGIN_FAILED,
};

/* To begin, zero the struct and set its first three fields. */
enum login_step tessera_login_on_packet(struct client_login *login, struct slice payload,
                                        struct failure *failure_out);
void tessera_login_secured(struct client_login *login);

#endif
