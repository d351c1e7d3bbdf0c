/* limit.c: counts an account's queries, updates, connections and failed logins against its limits.
 *
 * The hourly counts use a fixed window that starts with the first use. After FAILED_LOGIN_ATTEMPTS
 * consecutive failures, an account is locked for PASSWORD_LOCK_TIME. A correct password before
 * that, or ACCOUNT UNLOCK, resets the failures.
 *
 *   (LIMIT-1) Only accounts with limits have counters. A sweep removes those that have been idle
 *       for an hour and have no session and no failed login.
 *   (LIMIT-2) Each SQL daemon counts its own use and adds what the other daemons last reported. It
 *       polls them at each login, and at a statement if their report is older than OTHERS_OLD_US.
 *       An account can therefore exceed a limit by what it does elsewhere between two polls.
 *   (LIMIT-3) Only consecutive failures count. A correct password on any daemon resets the failures
 *       on all of them, and so does the end of a lock. A daemon learns of a reset only at its next
 *       poll, so each report's failures count only if they are newer than the newest reset.
 */
#include "sql/catalog/limit.h"
#include "cluster/rpc/sql_peer.h"
#include "sql/catalog/role.h"

#include <stdio.h>

#include "base/slice_map.h"
#include "row/mysql_error.h"
#include "row/text/collation.h"
#include "sql/catalog/sql_peer.h"

#define HOUR_US ((uint64_t)3600 * 1000000)
#define DAY_US  (24 * HOUR_US)
/* The number of accounts with counters at which the counters of idle accounts are first removed. */
#define USES_AT_ONCE 1024

/* The age at which the other daemons' counts are polled again (LIMIT-2). */
#define OTHERS_OLD_US     1000000
#define OTHERS_TIMEOUT_MS 500

/* The numbers that a SQL daemon reports about an account. */
enum use_number {
    USE_SESSIONS,
    USE_HOUR, /* The hourly counts start here, in the order of enum limited. */
    USE_FAILURES = USE_HOUR + LIMITED_COUNT,
    USE_FAILED_US, /* The time of the last failed login. */
    USE_RESET_US,  /* The time up to which failed logins no longer count (LIMIT-3). */
    USE_NUMBERS,
};

struct account_use {
    struct slice key; /* The user, a zero byte and the host. */
    struct account_use *next_free;
    uint64_t hour_us; /* The start of the account's current one-hour counting window. */
    uint64_t counts[LIMITED_COUNT];
    uint64_t failures, failed_us, reset_us;
    uint64_t others[USE_NUMBERS]; /* The combined report of the other daemons (LIMIT-2). */
    /* The time at which the other SQL daemons were last polled for the account's counts. */
    uint64_t polled_us;
    uint32_t key_capacity;
};

struct limit_list {
    struct arena arena;
    struct slice_map by_key;
    struct account_use *free;
    uint32_t sweep_at;
};

struct limit_list *limit_list_open(struct arena *arena, struct chunk_source *source,
                                   uint64_t seed) {
    struct limit_list *list = arena_new(arena, struct limit_list);
    arena_open(&list->arena, source, 0);
    slice_map_open(&list->by_key, source, seed);
    list->sweep_at = USES_AT_ONCE;
    return list;
}

void limit_list_close(struct limit_list *list) {
    slice_map_close(&list->by_key);
    arena_close(&list->arena);
}

/* ---- the list ---- */

static bool has_limits(const struct sql_server *server, const struct account *account) {
    uint64_t any = settings_global(server, VARIABLE_max_user_connections).u;
    for (uint32_t i = 0; i <= ACCOUNT_FAILED_LOGINS; i++) any |= account->numbers[i];
    return any != 0;
}

static bool is_in_use(const struct sql_server *server, const struct account_use *use) {
    LIST_EACH(link, &server->sessions) {
        if (CONTAINER_OF(link, struct session, link)->use == use) return true;
    }
    return false;
}

/* Recycles the counters of idle accounts (LIMIT-1). */
static void sweep(struct sql_server *server) {
    struct limit_list *list = server->limits;
    struct account_use *use;
    uint32_t cursor = 0;
    while ((use = slice_map_next(&list->by_key, &cursor, NULL)) != NULL) {
        bool is_old = server->wall_us > MAX(use->hour_us, use->failed_us) + HOUR_US;
        if (!is_old || use->failures > 0 || is_in_use(server, use)) continue;
        slice_map_remove(&list->by_key, use->key);
        use->next_free = list->free;
        list->free = use;
    }
    list->sweep_at = MAX((uint32_t)USES_AT_ONCE, 2 * list->by_key.count);
}

static struct account_use *use_new(struct limit_list *list, struct slice key) {
    struct account_use *use = list->free;
    if (use != NULL) list->free = use->next_free;
    uint8_t *memory =
        use != NULL && use->key_capacity >= key.size ? (uint8_t *)use->key.data : NULL;
    uint32_t capacity = memory != NULL ? use->key_capacity : (uint32_t)MAX(key.size, (size_t)64);
    if (memory == NULL) memory = arena_alloc(&list->arena, capacity);
    if (use == NULL) use = arena_new(&list->arena, struct account_use);
    memcpy(memory, key.data, key.size);
    *use = (struct account_use){.key = slice_of(memory, key.size), .key_capacity = capacity};
    return use;
}

struct account_use *limit_use(struct sql_server *server, const struct account *account) {
    uint8_t memory[(USER_CHARS_MAX + 1) * 4 + HOST_CHARS_MAX];
    struct limit_list *list = server->limits;
    size_t user = account->user.size, size = user + 1 + account->host.size;
    if (!has_limits(server, account) || size > sizeof memory) return NULL;
    if (user > 0) memcpy(memory, account->user.data, user);
    memory[user] = 0;
    if (account->host.size > 0) memcpy(memory + user + 1, account->host.data, account->host.size);
    struct account_use *use = slice_map_find(&list->by_key, slice_of(memory, size));
    if (use != NULL) return use;
    if (list->by_key.count >= list->sweep_at) sweep(server);
    use = use_new(list, slice_of(memory, size));
    slice_map_put(&list->by_key, use->key, use);
    return use;
}

void limit_forget_all(struct sql_server *server) {
    struct account_use *use;
    uint32_t cursor = 0;
    while ((use = slice_map_next(&server->limits->by_key, &cursor, NULL)) != NULL) {
        use->hour_us = 0;
        memset(use->others + USE_HOUR, 0, sizeof use->counts);
    }
}

enum status limits_flush(struct session *session) {
    struct peer_query_answers answers;
    limit_forget_all(session->server);
    return sql_peers_query(session, SQL_PEER_FORGET_USE, SLICE_EMPTY, &answers);
}

/* ---- the counts of other SQL daemons ---- */

static uint64_t sessions_of(const struct sql_server *server, const struct account *account) {
    uint64_t count = 0;
    LIST_EACH(link, &server->sessions) {
        const struct identity *identity = CONTAINER_OF(link, struct session, link)->identity;
        count += slice_equal(identity->account.user, account->user) &&
                 slice_equal(identity->account.host, account->host);
    }
    return count;
}

/* Discards the failed logins up to `reset_us` (LIMIT-3). */
static void reset_failures(struct account_use *use, uint64_t reset_us) {
    use->reset_us = MAX(use->reset_us, reset_us);
    if (use->failed_us <= use->reset_us) use->failures = 0;
    if (use->others[USE_FAILED_US] <= use->reset_us) use->others[USE_FAILURES] = 0;
}

/* Decodes one daemon's report. The report is empty if that daemon has no such account. */
static void report_decode(struct slice text, struct arena *arena, uint64_t *numbers_out) {
    struct reader reader = reader_of(text);
    memset(numbers_out, 0, USE_NUMBERS * sizeof *numbers_out);
    for (uint32_t i = 0; i < USE_NUMBERS && reader_left(&reader) > 0; i++) {
        const struct value said = value_decode(&reader, arena);
        if (reader.failed || said.kind != VALUE_UINT) return;
        numbers_out[i] = said.u;
    }
}

/* Adds the reports to `numbers`, which holds the newest reset that this daemon knows. */
static void reports_merge(const struct peer_query_answers *answers, struct arena *arena,
                          uint64_t *numbers) {
    uint64_t report[USE_NUMBERS];
    for (uint32_t i = 0; i < answers->count; i++) {
        report_decode(answers->items[i].text, arena, report);
        numbers[USE_RESET_US] = MAX(numbers[USE_RESET_US], report[USE_RESET_US]);
    }
    for (uint32_t i = 0; i < answers->count; i++) {
        report_decode(answers->items[i].text, arena, report);
        if (report[USE_FAILED_US] <= numbers[USE_RESET_US]) report[USE_FAILURES] = 0;
        for (uint32_t n = 0; n <= USE_FAILURES; n++) numbers[n] += report[n];
        numbers[USE_FAILED_US] = MAX(numbers[USE_FAILED_US], report[USE_FAILED_US]);
    }
}

/* Polls the other SQL daemons for the account's counts. A daemon that does not answer counts as
 * zero. The fiber waits, so the caller must look up the account and its counters again afterwards.
 */
static void poll_peers(struct sql_server *server, struct waiter *waiter,
                       const struct account *account, const struct account_use *use,
                       uint64_t *numbers_out) {
    struct arena arena;
    struct peer_query_answers answers = {0};
    arena_open(&arena, server->source, 0);
    struct buffer text = buffer_of(&arena);
    const struct value names[] = {value_of_binary(account->user), value_of_binary(account->host)};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) value_encode(&names[i], &text);
    const struct peer_query_spec spec = {
        .topic = SQL_PEER_USE, .text = buffer_slice(&text), .timeout_ms = OTHERS_TIMEOUT_MS};
    memset(numbers_out, 0, USE_NUMBERS * sizeof *numbers_out);
    numbers_out[USE_RESET_US] = MAX(use->reset_us, account->numbers[ACCOUNT_UNLOCKED_US]);
    if (cluster_query_peers(server->options.cluster, waiter, &spec, &arena, &answers) == STATUS_OK)
        reports_merge(&answers, &arena, numbers_out);
    arena_close(&arena);
}

static void others_take(const struct sql_server *server, struct account_use *use,
                        const uint64_t *numbers) {
    memcpy(use->others, numbers, sizeof use->others);
    use->polled_us = server->wall_us;
    reset_failures(use, numbers[USE_RESET_US]);
}

void limit_answer(struct sql_server *server, struct reader *question, struct arena *arena,
                  struct buffer *out) {
    const struct value user = value_decode(question, arena);
    const struct value host = value_decode(question, arena);
    const struct account *account =
        question->failed
            ? NULL
            : account_list_find(server->accounts, sql_peer_text(&user), sql_peer_text(&host));
    const struct account_use *use = account == NULL ? NULL : limit_use(server, account);
    if (use == NULL) return;
    uint64_t numbers[USE_NUMBERS] = {[USE_SESSIONS] = sessions_of(server, account),
                                     [USE_FAILURES] = use->failures,
                                     [USE_FAILED_US] = use->failed_us,
                                     [USE_RESET_US] = use->reset_us};
    if (server->wall_us < use->hour_us + HOUR_US)
        memcpy(numbers + USE_HOUR, use->counts, sizeof use->counts);
    for (uint32_t i = 0; i < USE_NUMBERS; i++) {
        const struct value number = value_of_uint(numbers[i]);
        value_encode(&number, out);
    }
}

/* ---- hourly limits ---- */

static const struct {
    enum account_number number;
    const char *name;
} limited[LIMITED_COUNT] = {
    [LIMITED_QUERIES] = {ACCOUNT_QUERIES, "max_questions"},
    [LIMITED_UPDATES] = {ACCOUNT_UPDATES, "max_updates"},
    [LIMITED_CONNECTIONS] = {ACCOUNT_CONNECTIONS, "max_connections_per_hour"},
};

/* Counts one use, and starts a new hour if the last one is over. Returns false at the limit. */
static bool count(const struct sql_server *server, struct account_use *use, enum limited what,
                  uint64_t max) {
    if (use->hour_us == 0 || server->wall_us >= use->hour_us + HOUR_US) {
        memset(use->counts, 0, sizeof use->counts);
        use->hour_us = MAX(server->wall_us, (uint64_t)1);
    }
    if (max != 0 && use->counts[what] + use->others[USE_HOUR + what] >= max) return false;
    use->counts[what]++;
    return true;
}

enum status limit_count_slow(struct session *session, enum limited what) {
    /* role_holders also refreshes session->use, the account's counters, if the accounts have
     * changed. */
    const struct account *account = role_holders(session)->items[0];
    if (session->use == NULL) return STATUS_OK;
    uint64_t max = account->numbers[limited[what].number];
    bool is_old = session->server->wall_us > session->use->polled_us + OTHERS_OLD_US;
    if (max != 0 && is_old) {
        uint64_t others[USE_NUMBERS];
        /* Setting the time before the poll keeps other sessions of the account from polling too
         * while this one waits. */
        session->use->polled_us = session->server->wall_us;
        poll_peers(session->server, session->waiter, account, session->use, others);
        account = role_holders(session)->items[0];
        if (session->use == NULL) return STATUS_OK;
        others_take(session->server, session->use, others);
    }
    if (count(session->server, session->use, what, max)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_USER_LIMIT_REACHED,
                             arena_text(session->frame->arena, account->user), limited[what].name,
                             (long)max);
}

/* ---- logins ---- */

static const struct account *account_of(const struct sql_server *server,
                                        const struct sql_account *account) {
    return account_list_find(server->accounts, account->user, account->host_pattern);
}

static void refuse(struct sql_refusal *refusal, enum mysql_error error, const char *user,
                   const char *what, uint64_t max) {
    refusal->error = (uint16_t)error;
    mysql_error_print(error, refusal->text, sizeof refusal->text, user, what, (long)max);
}

static uint64_t failures_of(const struct account_use *use) {
    return use->failures + use->others[USE_FAILURES];
}

/* Returns the time for a new failure or reset. It follows all known ones, as in a Lamport clock,
 * because the clocks of the hosts may differ. */
static uint64_t event_time_us(const struct sql_server *server, const struct account_use *use) {
    uint64_t failed_us = MAX(use->failed_us, use->others[USE_FAILED_US]);
    uint64_t latest_us = MAX(failed_us, use->reset_us);
    return MAX(server->wall_us, latest_us + 1);
}

/* Returns the number of days for which failed logins still lock the account, or 0 if they do not.
 */
static uint64_t days_locked(const struct sql_server *server, const struct account *account,
                            struct account_use *use) {
    uint64_t max = account->numbers[ACCOUNT_FAILED_LOGINS];
    uint64_t days = account->numbers[ACCOUNT_LOCK_DAYS], now_us = server->wall_us;
    uint64_t failed_us = MAX(use->failed_us, use->others[USE_FAILED_US]);
    reset_failures(use, account->numbers[ACCOUNT_UNLOCKED_US]);
    if (max == 0 || days == 0 || failures_of(use) < max) return 0;
    if (days == UINT64_MAX) return days;
    uint64_t until_us = failed_us + days * DAY_US;
    if (now_us < until_us) return (until_us - now_us + DAY_US - 1) / DAY_US;
    reset_failures(use, until_us);
    return 0;
}

static void refuse_locked(struct sql_refusal *refusal, const struct account *account,
                          const struct sql_login *login, uint64_t left) {
    uint64_t days = account->numbers[ACCOUNT_LOCK_DAYS];
    char all[24] = "unlimited", rest[24] = "unlimited";
    if (days != UINT64_MAX) {
        snprintf(all, sizeof all, "%llu", (unsigned long long)days);
        snprintf(rest, sizeof rest, "%llu", (unsigned long long)left);
    }
    refusal->error = ER_USER_ACCESS_DENIED_FOR_USER_ACCOUNT_BLOCKED_BY_PASSWORD_LOCK;
    mysql_error_print((enum mysql_error)refusal->error, refusal->text, sizeof refusal->text,
                      login->user, login->host, all, rest,
                      (unsigned)account->numbers[ACCOUNT_FAILED_LOGINS]);
}

void sql_account_refresh(struct sql_server *server, struct waiter *waiter,
                         const struct sql_account *account_handle) {
    const struct account *account = account_of(server, account_handle);
    uint64_t others[USE_NUMBERS];
    struct account_use *use = account == NULL ? NULL : limit_use(server, account);
    if (use == NULL) return;
    poll_peers(server, waiter, account, use, others);
    account = account_of(server, account_handle);
    use = account == NULL ? NULL : limit_use(server, account);
    if (use != NULL) others_take(server, use, others);
}

bool sql_account_denies(struct sql_server *server, const struct sql_account *found,
                        const struct sql_login *login, struct sql_refusal *refusal) {
    const struct account *account = account_of(server, found);
    struct account_use *use = account != NULL ? limit_use(server, account) : NULL;
    if (use == NULL) return false;
    uint64_t left = days_locked(server, account, use);
    uint64_t days = account->numbers[ACCOUNT_LOCK_DAYS];
    bool is_last = days != 0 && account->numbers[ACCOUNT_FAILED_LOGINS] != 0 &&
                   failures_of(use) + 1 >= account->numbers[ACCOUNT_FAILED_LOGINS];
    if (left == 0 && !is_last) return false;
    refuse_locked(refusal, account, login, left != 0 ? left : days);
    return true;
}

void sql_account_failed(struct sql_server *server, const struct sql_account *account_handle) {
    const struct account *account = account_of(server, account_handle);
    struct account_use *use = account != NULL ? limit_use(server, account) : NULL;
    if (use == NULL || days_locked(server, account, use) != 0) return;
    use->failures++;
    use->failed_us = event_time_us(server, use);
}

bool sql_account_is_locked_out(struct sql_server *server, const struct sql_account *found,
                               const struct sql_login *login, struct sql_refusal *refusal) {
    const struct account *account = account_of(server, found);
    struct account_use *use = account != NULL ? limit_use(server, account) : NULL;
    uint64_t left = use != NULL ? days_locked(server, account, use) : 0;
    if (left != 0) refuse_locked(refusal, account, login, left);
    return left != 0;
}

bool sql_account_refuses(struct sql_server *server, const struct sql_account *found,
                         const struct sql_login *login, struct sql_refusal *refusal) {
    const struct account *account = account_of(server, found);
    struct account_use *use = account != NULL ? limit_use(server, account) : NULL;
    if (account == NULL) return false;
    if (sql_account_is_locked_out(server, found, login, refusal)) return true;
    uint64_t at_once = account->numbers[ACCOUNT_USER_CONNECTIONS];
    if (at_once == 0) at_once = settings_global(server, VARIABLE_max_user_connections).u;
    uint64_t sessions =
        sessions_of(server, account) + (use == NULL ? 0 : use->others[USE_SESSIONS]);
    if (at_once != 0 && sessions >= at_once) {
        refuse(refusal, ER_USER_LIMIT_REACHED, login->user, "max_user_connections", at_once);
        return true;
    }
    if (use == NULL) return false;
    reset_failures(use, event_time_us(server, use));
    uint64_t max = account->numbers[ACCOUNT_CONNECTIONS];
    if (count(server, use, LIMITED_CONNECTIONS, max)) return false;
    refuse(refusal, ER_USER_LIMIT_REACHED, login->user, limited[LIMITED_CONNECTIONS].name, max);
    return true;
}
