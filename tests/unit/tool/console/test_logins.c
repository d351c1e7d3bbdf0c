/* Tests the expiry and the bounds of the console's logins, and the limit on wrong passwords. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tool/console/logins.h"

#define START_US UINT64_C(1000000)
#define HOST     "10.0.0.1"

static struct logins logins;

static void add(const char *user, const char *token, uint64_t now_us) {
    struct login_credentials credentials = {.password = "word", .peer = {.host = HOST}};
    snprintf(credentials.user, sizeof credentials.user, "%s", user);
    (void)logins_add(&logins, &credentials, slice_of_text(token), now_us);
}

static bool has(const char *token, uint64_t now_us) {
    return logins_find(&logins, slice_of_text(token), HOST, now_us) != NULL;
}

Test(logins, a_login_needs_its_token_and_its_address) {
    add("ann", "token", START_US);
    cr_assert(has("token", START_US));
    cr_assert_not(has("toke", START_US));
    cr_assert_not(has("", START_US));
    cr_assert_null(logins_find(&logins, slice_of_text("token"), "10.0.0.2", START_US));
}

Test(logins, an_idle_login_expires_and_its_password_is_wiped) {
    add("ann", "token", START_US);
    cr_assert_not(has("token", START_US + LOGIN_IDLE_US));
    logins_expire(&logins, START_US + LOGIN_IDLE_US);
    cr_assert_null(memmem(&logins, sizeof logins, "word", 4));
}

Test(logins, a_busy_login_expires_too) {
    uint64_t now_us = START_US;
    add("ann", "token", now_us);
    while (has("token", now_us) && now_us < 2 * LOGIN_LIFETIME_US) now_us += LOGIN_IDLE_US / 2;
    cr_assert_eq(now_us, START_US + LOGIN_LIFETIME_US);
}

Test(logins, a_user_displaces_only_their_own_logins) {
    char token[32];
    add("ann", "first", START_US);
    for (unsigned i = 0; i < 2 * LOGINS_MAX; i++) {
        snprintf(token, sizeof token, "%u", i);
        add("bob", token, START_US + 1 + i);
    }
    cr_assert(has("first", 2 * START_US));
    cr_assert(has(token, 2 * START_US));
    cr_assert_not(has("0", 2 * START_US));
}

Test(logins, guesses_have_a_burst_and_then_a_rate) {
    for (unsigned i = 0; i < LOGIN_GUESS_BURST; i++)
        cr_assert_eq(logins_charge_guess(&logins, HOST, START_US), 0);
    cr_assert_eq(logins_charge_guess(&logins, HOST, START_US), LOGIN_GUESS_INTERVAL_US);
    cr_assert_eq(logins_charge_guess(&logins, "10.0.0.2", START_US), 0);
    const uint64_t later_us = START_US + LOGIN_GUESS_INTERVAL_US;
    cr_assert_eq(logins_charge_guess(&logins, HOST, later_us), 0);
    logins_refund_guess(&logins, HOST); /* A right password forgives no earlier guess. */
    cr_assert_eq(logins_charge_guess(&logins, HOST, later_us), 0);
    cr_assert_neq(logins_charge_guess(&logins, HOST, later_us), 0);
}

Test(logins, an_ipv6_network_counts_as_one_address) {
    for (unsigned i = 0; i < LOGIN_GUESS_BURST; i++)
        cr_assert_eq(logins_charge_guess(&logins, "2001:db8::1", START_US), 0);
    cr_assert_neq(logins_charge_guess(&logins, "2001:db8::ffff:2", START_US), 0);
    cr_assert_eq(logins_charge_guess(&logins, "2001:db8:0:1::1", START_US), 0);
}
