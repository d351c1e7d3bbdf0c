/* tool/console/logins.h: the browsers that are logged in, and the limit on guessing passwords.
 *
 * The functions do no I/O. They get the monotonic time and random bytes as arguments.
 */
#ifndef TOOL_CONSOLE_LOGINS_H
#define TOOL_CONSOLE_LOGINS_H

#include "base/codec/digest.h"
#include "io/socket.h"

#define LOGIN_IDLE_US     (UINT64_C(30) * 60 * 1000000)
#define LOGIN_LIFETIME_US (UINT64_C(12) * 3600 * 1000000)
/* An address may try LOGIN_GUESS_BURST wrong passwords at once, and then one in each interval. */
#define LOGIN_GUESS_INTERVAL_US UINT64_C(6000000)

enum {
    LOGINS_MAX = 256,
    USER_LOGINS_MAX = 32,
    LOGIN_GUESS_BURST = 10,
    LOGIN_GUESS_BUCKET_COUNT = 4096,
    LOGIN_USER_BYTES_MAX = 129,
    LOGIN_PASSWORD_BYTES_MAX = 1024,
    LOGIN_ACCOUNT_BYTES_MAX = 400,
};

struct login_credentials {
    char user[LOGIN_USER_BYTES_MAX], password[LOGIN_PASSWORD_BYTES_MAX];
    struct socket_peer peer; /* The browser's address. */
};

struct web_login {
    uint64_t id; /* It is never used again. 0 marks a free slot. */
    uint8_t token_digest[DIGEST_SHA256_BYTES];
    struct login_credentials credentials;
    uint64_t created_us, used_us;
    /* The results of the last check of the account, and its end. */
    char account[LOGIN_ACCOUNT_BYTES_MAX];
    bool has_process_privilege;
    uint64_t checked_us;
};

/* It must start zeroed, except for `seed`. */
struct logins {
    uint64_t seed, last_id;
    struct web_login slots[LOGINS_MAX];
    /* For each group of addresses, the time at which all its wrong passwords are forgotten. */
    uint64_t guesses_until_us[LOGIN_GUESS_BUCKET_COUNT];
};

/* Adds a login with a secret token. It may end the least recently used one to make room. */
struct web_login *logins_add(struct logins *logins, const struct login_credentials *credentials,
                             struct slice token, uint64_t now_us);
/* Returns the login that has this token and browser's address, and counts that as a use. Returns
 * NULL if there is none, or if it has expired. */
struct web_login *logins_find(struct logins *logins, struct slice token, const char *host,
                              uint64_t now_us);
/* Returns NULL if the login has ended. */
struct web_login *logins_find_id(struct logins *logins, uint64_t id);
/* Wipes the login's password, and frees its slot. */
void login_remove(struct web_login *login);
/* Removes the logins that have expired. */
void logins_expire(struct logins *logins, uint64_t now_us);

/* Counts an attempt to log in as a wrong password, and returns 0. If the address has made too many,
 * it counts nothing, and returns how long the address must wait. */
uint64_t logins_charge_guess(struct logins *logins, const char *host, uint64_t now_us);
/* Takes that charge back, because the attempt was no wrong guess. */
void logins_refund_guess(struct logins *logins, const char *host);

#endif
