/* login_guard.c: an authentication plugin for MariaDB Connector/C that keeps the password from a
 * peer without TLS.
 *
 * The library goes on without TLS if the peer does not offer it, and then runs any plugin that the
 * peer names. Several plugins send the password as it is, or encrypted with a key that the peer
 * supplies. No option prevents that, so this plugin is the first one of each login. It answers the
 * greeting without a proof, which makes a server name the account's plugin.
 *
 *   (LOGIN-GUARD-1) Without TLS, only the answer to a challenge is sent. The library's plugins do
 *       not run then, and the rest of the login follows CLIENT-HANDSHAKE-2.
 *   (LOGIN-GUARD-2) If TLS is required, a peer without it gets nothing at all.
 */
#include "tool/link/login_guard.h"

#include <mysql/plugin_auth.h>

#include "io/log.h"
#include "protocol/mysql/client_handshake.h"

#define GUARD_PLUGIN "tessera_login_guard"
/* mysql_clear_password and dialog are missing, because they are for verified servers only. */
#define TLS_PLUGINS                                                                                \
    "caching_sha2_password,mysql_native_password,sha256_password,client_ed25519,parsec"

/* The library's interface for authentication plugins. Its own declaration cannot be included,
 * because it depends on a header that the library does not install. */
enum { PLUGIN_TYPE = 2, PLUGIN_INTERFACE_VERSION = 0x0101 };
struct authentication_plugin {
    struct st_mysql_client_plugin head;
    int (*authenticate)(MYSQL_PLUGIN_VIO *vio, MYSQL *connection);
    void (*hash_password)(void); /* From version 3.4 on, a plugin may have this function. */
};

/* Answers the server's challenge, and leaves the verdict to the library (LOGIN-GUARD-1). It does
 * not read through `vio`, which hides a switch of plugins. */
static int login_without_tls(struct login_guard *guard, MYSQL_PLUGIN_VIO *vio, MYSQL *connection) {
    struct client_handshake handshake = {.password = slice_of_text(guard->servers->password)};
    enum handshake_step step;
    tessera_handshake_adopt(&handshake);
    for (;;) {
        const unsigned long size = mysql_net_read_packet(connection);
        if (size == packet_error) return CR_ERROR;
        step = tessera_handshake_on_packet(&handshake, slice_of(connection->net.read_pos, size), 0);
        if (step != HANDSHAKE_CONTINUES) break;
        if (handshake.part_count == 0) return CR_OK; /* caching_sha2_password has accepted. */
        const struct slice answer = handshake.parts[0];
        if (vio->write_packet(vio, answer.data, (int)answer.size) != 0) return CR_ERROR;
        if (handshake.is_native) return CR_OK;
    }
    if (step == HANDSHAKE_SUCCEEDED || step == HANDSHAKE_MALFORMED) {
        guard->refusal = "the server has not asked for a proof of the password";
        return CR_ERROR;
    }
    guard->refusal = "the server asks for the password on a connection without TLS, so it was not "
                     "sent. Use TLS, or an account with mysql_native_password";
    return CR_ERROR;
}

/* Shape fixed by MariaDB Connector/C. */
static int guard_authenticate(MYSQL_PLUGIN_VIO *vio, MYSQL *connection) {
    struct login_guard *guard = NULL;
    if (mysql_get_optionv(connection, MARIADB_OPT_USERDATA, GUARD_PLUGIN, &guard) != 0 ||
        guard == NULL)
        return CR_ERROR;
    const bool offers_tls = (connection->server_capabilities & CLIENT_SSL) != 0;
    if (guard->servers->tls == SQL_TLS_REQUIRED && !offers_tls) { /* LOGIN-GUARD-2 */
        guard->refusal = "the server does not offer TLS";
        return CR_ERROR;
    }
    /* The library makes the TLS handshake when it writes the first packet. */
    if (vio->write_packet(vio, NULL, 0) != 0) return CR_ERROR;
    if (mysql_get_ssl_cipher(connection) == NULL) return login_without_tls(guard, vio, connection);
    return mysql_optionsv(connection, MARIADB_OPT_RESTRICTED_AUTH, TLS_PLUGINS) == 0 ? CR_OK
                                                                                     : CR_ERROR;
}

void login_guard_register(void) {
    static struct authentication_plugin plugin = {
        .head = {.type = PLUGIN_TYPE,
                 .interface_version = PLUGIN_INTERFACE_VERSION,
                 .name = GUARD_PLUGIN},
        .authenticate = guard_authenticate};
    MYSQL *errors = mysql_init(NULL);
    if (errors == NULL) die_no_memory("a connection");
    if (mysql_client_register_plugin(errors, &plugin.head) == NULL)
        die("cannot add a plugin to the MySQL client library: %s", mysql_error(errors));
    mysql_close(errors);
}

void login_guard_attach(struct login_guard *guard, MYSQL *connection) {
    if (mysql_optionsv(connection, MARIADB_OPT_USERDATA, GUARD_PLUGIN, guard) != 0 ||
        mysql_optionsv(connection, MYSQL_DEFAULT_AUTH, GUARD_PLUGIN) != 0 ||
        mysql_optionsv(connection, MARIADB_OPT_RESTRICTED_AUTH, GUARD_PLUGIN) != 0)
        die("the MySQL client library cannot restrict its plugins. Install a newer libmariadb.");
}
