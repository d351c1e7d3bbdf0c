/* server_url.c: parses the addresses that `tessera import` and `tessera bench` take. */
#include "tool/link/server_url.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/codec/hex.h"

const char *server_url_decode(struct arena *arena, struct slice text) {
    const char *from = (const char *)text.data;
    char *decoded = arena_alloc_zeroed(arena, text.size + 1), *to = decoded;
    for (size_t i = 0; i < text.size; i++, to++) {
        if (from[i] == '%' && hex_decode(slice_part(text, i + 1, 2), 1, to))
            i += 2;
        else
            *to = from[i];
    }
    return decoded;
}

bool server_url_parse(struct arena *arena, const char *text, struct server_url *url_out) {
    const char *scheme_end = strstr(text, "://");
    if (scheme_end == NULL) return false;
    const char *user = scheme_end + 3, *at_sign = strrchr(user, '@');
    const char *host = at_sign == NULL ? user : at_sign + 1, *slash = host + strcspn(host, "/");
    *url_out = (struct server_url){
        .scheme = arena_text(arena, slice_of(text, (size_t)(scheme_end - text))),
        .path = *slash == '\0' ? slash : slash + 1};
    if (at_sign != NULL) {
        const struct slice account = slice_of(user, (size_t)(at_sign - user));
        const size_t user_size = MIN(strcspn(user, ":"), account.size);
        url_out->user = server_url_decode(arena, slice_part(account, 0, user_size));
        if (user_size < account.size)
            url_out->password =
                server_url_decode(arena, slice_part(account, user_size + 1, account.size));
    }
    const size_t host_size = (size_t)(slash - host);
    url_out->has_port = memchr(host, ':', host_size) != NULL && slash[-1] != ']';
    return sql_address_parse(slice_of(host, host_size), &url_out->address);
}

bool server_url_apply(const struct server_url *url, const char *password_variable,
                      struct sql_servers *servers) {
    const char *password = url->password != NULL ? url->password : getenv(password_variable);
    if (password != NULL && strlen(password) >= sizeof servers->password) return false;
    snprintf(servers->password, sizeof servers->password, "%s", password == NULL ? "" : password);
    servers->user = url->user;
    servers->addresses[0] = url->address;
    servers->count = 1;
    return true;
}
