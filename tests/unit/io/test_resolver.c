/* test_resolver.c: the cache of host names. tests/live/hosts/test_names.py has a name server. */
#include <criterion/criterion.h>

#include "io/resolver.h"
#include "io/socket.h"

Test(resolver, a_numeric_address_needs_no_lookup) {
    const char *addresses[] = {"192.0.2.1:7", "[2001:db8::1]:7", "unix:/some/path"};
    char numeric[SOCKET_ADDRESS_BYTES_MAX];
    for (uint32_t i = 0; i < ARRAY_COUNT(addresses); i++) {
        cr_assert_not(socket_address_has_name(addresses[i]));
        cr_assert_eq(socket_resolve(addresses[i], i, numeric), STATUS_OK);
        cr_assert_str_eq(numeric, addresses[i]);
    }
}

Test(resolver, a_peek_does_not_wait_for_the_first_lookup) {
    struct resolved resolved;
    char numeric[SOCKET_ADDRESS_BYTES_MAX];
    cr_assert_eq(resolver_peek("localhost", &resolved), STATUS_BUSY);
    cr_assert_eq(resolver_wait("localhost", &resolved), STATUS_OK);
    cr_assert_eq(socket_resolve_own("localhost:7", numeric), STATUS_OK);
    cr_assert_str_eq(numeric, "127.0.0.1:7");
}

Test(resolver, a_name_that_is_too_long_is_not_found) {
    char name[RESOLVER_NAME_BYTES_MAX + 2] = "";
    struct resolved resolved;
    memset(name, 'a', sizeof name - 1);
    cr_assert_eq(resolver_peek(name, &resolved), STATUS_NOT_FOUND);
}
