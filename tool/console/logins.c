/* logins.c: the table of logins, and the rate limit on wrong passwords.
 *
 *   (LOGINS-1) A login is valid only with its token, from the address that has created it, and
 *       until it has been idle or has existed for too long. Only the token's digest is kept.
 *   (LOGINS-2) A user with USER_LOGINS_MAX logins displaces one of their own, so one account cannot
 *       log the others out.
 *   (LOGINS-3) An attempt is charged before its password is checked, so parallel attempts gain
 *       nothing. A right password refunds only its own charge. The limit is the generic cell rate
 *       algorithm (ITU-T I.371), and an IPv6 /64 network counts as one address.
 */
#include "tool/console/logins.h"

#include <arpa/inet.h>

#include "base/hash.h"

static bool login_has_expired(const struct web_login *login, uint64_t now_us) {
    return now_us >= login->used_us + LOGIN_IDLE_US ||
           now_us >= login->created_us + LOGIN_LIFETIME_US;
}

void login_remove(struct web_login *login) { explicit_bzero(login, sizeof *login); }

void logins_expire(struct logins *logins, uint64_t now_us) {
    for (struct web_login *login = logins->slots; login < logins->slots + LOGINS_MAX; login++)
        if (login->id != 0 && login_has_expired(login, now_us)) login_remove(login);
}

/* LOGINS-2. A free slot has the time 0, so it is the least recently used one. */
static struct web_login *slot_for(struct logins *logins, const char *user) {
    struct web_login *oldest = logins->slots, *oldest_of_user = NULL;
    uint32_t user_count = 0;
    for (struct web_login *login = logins->slots; login < logins->slots + LOGINS_MAX; login++) {
        if (login->used_us < oldest->used_us) oldest = login;
        if (login->id == 0 || strcmp(login->credentials.user, user) != 0) continue;
        user_count++;
        if (oldest_of_user == NULL || login->used_us < oldest_of_user->used_us)
            oldest_of_user = login;
    }
    return user_count >= USER_LOGINS_MAX ? oldest_of_user : oldest;
}

struct web_login *logins_add(struct logins *logins, const struct login_credentials *credentials,
                             struct slice token, uint64_t now_us) {
    struct web_login *login = slot_for(logins, credentials->user);
    *login = (struct web_login){.id = ++logins->last_id,
                                .credentials = *credentials,
                                .created_us = now_us,
                                .used_us = now_us};
    digest_sha256(&token, 1, login->token_digest);
    return login;
}

struct web_login *logins_find(struct logins *logins, struct slice token, const char *host,
                              uint64_t now_us) {
    uint8_t digest[DIGEST_SHA256_BYTES];
    digest_sha256(&token, 1, digest);
    for (struct web_login *login = logins->slots; login < logins->slots + LOGINS_MAX; login++) {
        if (login->id == 0 || memcmp(login->token_digest, digest, sizeof digest) != 0) continue;
        if (login_has_expired(login, now_us) || strcmp(login->credentials.peer.host, host) != 0)
            return NULL; /* LOGINS-1 */
        login->used_us = now_us;
        return login;
    }
    return NULL;
}

struct web_login *logins_find_id(struct logins *logins, uint64_t id) {
    for (struct web_login *login = logins->slots; login < logins->slots + LOGINS_MAX; login++)
        if (login->id == id && id != 0) return login;
    return NULL;
}

/* ---- guessing (LOGINS-3) ---- */

static uint64_t *guess_bucket_of(struct logins *logins, const char *host) {
    struct in6_addr number;
    const struct slice key = inet_pton(AF_INET6, host, &number) == 1
                                 ? slice_of(&number, sizeof number / 2)
                                 : slice_of_text(host);
    const uint64_t hash = hash_bytes_seeded(key, logins->seed);
    return &logins->guesses_until_us[hash % LOGIN_GUESS_BUCKET_COUNT];
}

uint64_t logins_charge_guess(struct logins *logins, const char *host, uint64_t now_us) {
    uint64_t *until_us = guess_bucket_of(logins, host);
    const uint64_t charged_us = MAX(*until_us, now_us) + LOGIN_GUESS_INTERVAL_US;
    const uint64_t allowed_us = now_us + LOGIN_GUESS_BURST * LOGIN_GUESS_INTERVAL_US;
    if (charged_us > allowed_us) return charged_us - allowed_us;
    *until_us = charged_us;
    return 0;
}

void logins_refund_guess(struct logins *logins, const char *host) {
    uint64_t *until_us = guess_bucket_of(logins, host);
    *until_us -= MIN(*until_us, LOGIN_GUESS_INTERVAL_US);
}
