/* tool/link/server_url.h: addresses of the form SCHEME://[USER[:PASSWORD]@]HOST[:PORT][/PATH]. */
#ifndef TOOL_LINK_SERVER_URL_H
#define TOOL_LINK_SERVER_URL_H

#include "tool/link/sql_link.h"

struct server_url {
    const char *scheme;
    const char *user, *password; /* Each is decoded, or NULL if the address has none. */
    struct sql_address address;  /* Without a port, it has that of MySQL. */
    bool has_port;
    const char *path; /* The text after the slash, which is not decoded. It may be empty. */
};

/* Returns false if the text is not such an address. The result points into `text` and the arena. */
bool server_url_parse(struct arena *arena, const char *text, struct server_url *url_out);
/* Returns the text with its percent escapes replaced. */
const char *server_url_decode(struct arena *arena, struct slice text);
/* Makes the address the only one of `servers`, and sets their account. An address without a
 * password takes that of the environment variable. Returns false if the password is too long. */
bool server_url_apply(const struct server_url *url, const char *password_variable,
                      struct sql_servers *servers);

#endif
