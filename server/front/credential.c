/* credential.c: authenticates a client and opens its session.
 *
 * The protocol machine requests one thing after the other, such as the account's credential or a
 * password check. This file answers each request on the connection's fiber. Slow work, namely
 * salted hashes and RSA, runs on a worker thread.
 *
 *   (CREDENTIAL-1) A request to the worker owns copies of all its inputs. A connection that closes
 *       meanwhile abandons the request, which then frees itself on completion.
 *   (CREDENTIAL-2) An unknown account also gets a credential, with `found` false. The exchange then
 *       looks the same and fails only at its end, so it does not reveal which accounts exist.
 *   (CREDENTIAL-3) The cache for the fast path of caching_sha2_password maps an account to the
 *       digest from its last full authentication. An entry also has the stored hash against which
 *       it was checked, and is ignored once that hash changes.
 *   (CREDENTIAL-4) A TCP client on this host also matches accounts at "localhost", as if its
 *       address had been resolved. A host pattern without wildcards takes precedence over one with
 *       wildcards.
 *   (CREDENTIAL-5) Each client host has its own queue for the worker. A password check takes
 *       milliseconds and needs no valid account, so with a single queue an attacker could delay all
 *       logins indefinitely.
 */
#include <openssl/crypto.h>
#include <stdlib.h>

#include "server/front/connection.h"

enum { CACHE_DIGEST_BYTES = 32, CACHE_COUNT_MAX = 10000, SECRET_BYTES_MAX = 512 };

/* ---- requests to the worker thread ---- */

/* The most password checks that one client host may have at the worker thread, so that it cannot
 * delay the logins of others (CREDENTIAL-5). With two, the worker does not have to wait for the
 * event loop between jobs. */
enum { HOST_JOBS_MAX = 2 };

struct worker_request {
    struct worker_job job;
    struct waiter *waiter; /* NULL if the connection has abandoned the request (CREDENTIAL-1). */
    struct worker *worker;
    struct admission_queue *host;
    struct list_link link; /* Links the request into its host's `jobs` until it is submitted. */
    const struct rsa_pair *rsa;
    uint8_t secret[SECRET_BYTES_MAX], stored[2][SCRAMBLE_STORED_BYTES_MAX];
    /* stored[1] is the hash of the account's secondary password, or empty. */
    size_t secret_size, stored_sizes[2];
    enum status status;
    bool is_done;
};

static void request_free(struct worker_request *request) {
    OPENSSL_cleanse(request->secret, sizeof request->secret);
    free(request);
}

static void host_submit_jobs(struct admission_queue *host) {
    while (host->submitted_count < HOST_JOBS_MAX && !list_is_empty(&host->jobs)) {
        struct worker_request *request =
            CONTAINER_OF(list_pop_first(&host->jobs), struct worker_request, link);
        host->submitted_count++;
        worker_submit(request->worker, &request->job);
    }
}

static void request_on_done(struct worker_job *job) {
    struct worker_request *request = CONTAINER_OF(job, struct worker_request, job);
    request->is_done = true;
    request->host->submitted_count--;
    host_submit_jobs(request->host);
    if (request->waiter == NULL)
        request_free(request);
    else
        waiter_wake(request->waiter);
}

static void request_run_decryption(struct worker_job *job) {
    struct worker_request *request = CONTAINER_OF(job, struct worker_request, job);
    request->status = rsa_decrypt(request->rsa, slice_of(request->secret, request->secret_size),
                                  request->secret, sizeof request->secret, &request->secret_size);
}

static void request_run_verification(struct worker_job *job) {
    struct worker_request *request = CONTAINER_OF(job, struct worker_request, job);
    struct slice secret = slice_of(request->secret, request->secret_size);
    request->status = STATUS_DENIED;
    for (size_t i = 0; i < ARRAY_COUNT(request->stored) && request->status != STATUS_OK; i++)
        if (request->stored_sizes[i] > 0)
            request->status = scramble_verify_stored(
                secret, slice_of(request->stored[i], request->stored_sizes[i]));
}

static struct worker_request *request_open(struct connection *connection, struct slice secret) {
    struct worker_request *request = calloc(1, sizeof *request);
    if (request == NULL) die_no_memory("a login");
    request->job.done = request_on_done;
    request->waiter = &connection->waiter;
    request->worker = connection->front->worker;
    request->host = admission_queue_of(connection);
    request->rsa = connection->front->rsa;
    request->secret_size = MIN(secret.size, sizeof request->secret);
    if (request->secret_size > 0) memcpy(request->secret, secret.data, request->secret_size);
    return request;
}

void credential_abandon(struct connection *connection) {
    struct worker_request *request = connection->worker_request;
    if (request == NULL) return;
    connection->worker_request = NULL;
    request->waiter = NULL;
    bool is_submitted = !list_holds(&request->link);
    if (!is_submitted) list_remove(&request->link);
    if (!is_submitted || request->is_done) request_free(request);
}

/* Submits the request and suspends the fiber until it is done. After STATUS_CANCELLED, the request
 * is abandoned and the caller must not use it. */
static enum status request_await(struct connection *connection, struct worker_request *request) {
    connection->worker_request = request;
    list_push_last(&request->host->jobs, &request->link);
    host_submit_jobs(request->host);
    while (!request->is_done) {
        if (waiter_wait(&connection->waiter, WAIT_WORKER) == WAIT_WOKEN) continue;
        if (request->is_done) break;
        credential_abandon(connection);
        return STATUS_CANCELLED;
    }
    connection->worker_request = NULL;
    return STATUS_OK;
}

void credential_decrypt(struct connection *connection, struct slice encrypted) {
    struct worker_request *request = request_open(connection, encrypted);
    request->job.run = request_run_decryption;
    if (encrypted.size > sizeof request->secret || request->rsa == NULL) {
        protocol_give_decrypted(connection->protocol, STATUS_DENIED, SLICE_EMPTY);
        request_free(request);
        return;
    }
    if (request_await(connection, request) != STATUS_OK) return;
    protocol_give_decrypted(connection->protocol, request->status,
                            slice_of(request->secret, request->secret_size));
    request_free(request);
}

void credential_verify(struct connection *connection, const struct verification *verification) {
    struct worker_request *request = request_open(connection, verification->password);
    request->job.run = request_run_verification;
    const struct slice stored[] = {verification->stored, verification->second};
    for (size_t i = 0; i < ARRAY_COUNT(stored); i++) {
        request->stored_sizes[i] = MIN(stored[i].size, sizeof request->stored[i]);
        if (request->stored_sizes[i] > 0)
            memcpy(request->stored[i], stored[i].data, request->stored_sizes[i]);
    }
    if (request_await(connection, request) != STATUS_OK) return;
    protocol_give_verdict(connection->protocol, request->status);
    request_free(request);
}

void credential_give_public_key(struct connection *connection) {
    while (connection->front->rsa == NULL)
        if (waiter_wait(&connection->waiter, WAIT_WORKER) == WAIT_CANCELLED) return;
    protocol_give_public_key(connection->protocol, rsa_public_key(connection->front->rsa));
}

/* ---- the fast-path cache (CREDENTIAL-3) ---- */

struct cached_password {
    uint8_t digest[CACHE_DIGEST_BYTES];
    size_t stored_size, key_size;
    uint8_t stored[2 * SCRAMBLE_STORED_BYTES_MAX];
    uint8_t key[]; /* The user name, a zero byte, and the host pattern. */
};

/* Concatenates the hashes of the account's primary and secondary password. A change of either thus
 * invalidates the cache entry, and forces a full authentication. */
static struct slice stored_of(const struct connection *connection, uint8_t *memory, size_t size) {
    const struct sql_account *account = &connection->account;
    if (account->stored.size + account->second.size > size) return SLICE_EMPTY;
    if (account->stored.size > 0) memcpy(memory, account->stored.data, account->stored.size);
    if (account->second.size > 0)
        memcpy(memory + account->stored.size, account->second.data, account->second.size);
    return slice_of(memory, account->stored.size + account->second.size);
}

static struct slice cache_key(const struct connection *connection, uint8_t *memory, size_t size) {
    const struct sql_account *account = &connection->account;
    size_t key_size = account->user.size + 1 + account->host_pattern.size;
    if (key_size > size) return SLICE_EMPTY;
    if (account->user.size > 0) memcpy(memory, account->user.data, account->user.size);
    memory[account->user.size] = 0;
    if (account->host_pattern.size > 0)
        memcpy(memory + account->user.size + 1, account->host_pattern.data,
               account->host_pattern.size);
    return slice_of(memory, key_size);
}

static struct slice cache_find(struct connection *connection) {
    uint8_t memory[512], both[2 * SCRAMBLE_STORED_BYTES_MAX];
    struct slice key = cache_key(connection, memory, sizeof memory);
    const struct cached_password *cached = slice_map_find(&connection->front->passwords, key);
    if (key.size == 0 || cached == NULL) return SLICE_EMPTY;
    if (!slice_equal(stored_of(connection, both, sizeof both),
                     slice_of(cached->stored, cached->stored_size)))
        return SLICE_EMPTY;
    return slice_of(cached->digest, sizeof cached->digest);
}

static void cache_put(struct connection *connection, struct slice digest) {
    uint8_t memory[512], both[2 * SCRAMBLE_STORED_BYTES_MAX];
    struct slice_map *passwords = &connection->front->passwords;
    struct slice key = cache_key(connection, memory, sizeof memory);
    struct slice stored = stored_of(connection, both, sizeof both);
    if (key.size == 0 || digest.size != CACHE_DIGEST_BYTES || stored.size == 0) return;
    if (passwords->count >= CACHE_COUNT_MAX) credential_forget_all(connection->front);
    struct cached_password *cached = calloc(1, sizeof *cached + key.size);
    if (cached == NULL) die_no_memory("a login");
    memcpy(cached->digest, digest.data, digest.size);
    memcpy(cached->key, key.data, key.size);
    cached->key_size = key.size;
    cached->stored_size = stored.size;
    if (stored.size > 0) memcpy(cached->stored, stored.data, stored.size);
    free(slice_map_put(passwords, slice_of(cached->key, key.size), cached));
}

void credential_forget_all(struct front *front) {
    uint32_t cursor = 0;
    struct cached_password *cached;
    while ((cached = slice_map_next(&front->passwords, &cursor, NULL)) != NULL) {
        OPENSSL_cleanse(cached->digest, sizeof cached->digest);
        free(cached);
    }
    slice_map_close(&front->passwords);
}

/* ---- accounts ---- */

static bool has_wildcard(struct slice host_pattern) {
    if (host_pattern.size == 0) return true;
    return memchr(host_pattern.data, '%', host_pattern.size) != NULL ||
           memchr(host_pattern.data, '_', host_pattern.size) != NULL;
}

static enum status account_find(struct connection *connection, struct slice user,
                                struct sql_account *account_out) {
    struct sql_server *server = connection->front->server;
    enum status status = sql_account_find(server, &connection->waiter, user,
                                          connection_host(connection), account_out);
    bool is_best = status == STATUS_OK && !has_wildcard(account_out->host_pattern);
    bool is_known_here = connection->peer.is_local && connection->peer.port != 0;
    if (is_best || !is_known_here || (status != STATUS_OK && status != STATUS_NOT_FOUND))
        return status;
    /* A TCP client on this host also matches accounts at "localhost" (CREDENTIAL-4). */
    struct sql_account here;
    enum status found =
        sql_account_find(server, &connection->waiter, user, SLICE_LITERAL("localhost"), &here);
    if (found != STATUS_OK) return found == STATUS_NOT_FOUND ? status : found;
    if (status == STATUS_NOT_FOUND || !has_wildcard(here.host_pattern)) *account_out = here;
    return STATUS_OK;
}

static struct slice bytes_keep(uint8_t **at, struct slice bytes) {
    struct slice kept = slice_of(*at, bytes.size);
    if (bytes.size > 0) memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return kept;
}

/* Copies the account into the connection, because the session and the cache use it after the
 * lookup's memory is gone. */
static void account_keep(struct connection *connection, const struct sql_account *account) {
    size_t size = account->user.size + account->host_pattern.size + account->plugin.size +
                  account->stored.size + account->second.size;
    uint8_t *bytes = malloc(size + 1), *at = bytes;
    if (bytes == NULL) die_no_memory("a login");
    connection->account = *account;
    connection->account.user = bytes_keep(&at, account->user);
    connection->account.host_pattern = bytes_keep(&at, account->host_pattern);
    connection->account.plugin = bytes_keep(&at, account->plugin);
    connection->account.stored = bytes_keep(&at, account->stored);
    connection->account.second = bytes_keep(&at, account->second);
    free(connection->login_bytes);
    connection->login_bytes = bytes;
}

/* The user and host of a login as C strings, for error messages. */
struct login_names {
    char user[IDENTIFIER_BYTES_MAX + 1];
    struct sql_login login;
};

static void names_take(struct login_names *names, const struct connection *connection,
                       const struct login *login) {
    size_t size = MIN(login->user.size, sizeof names->user - 1);
    if (size > 0) memcpy(names->user, login->user.data, size);
    names->user[size] = '\0';
    names->login = (struct sql_login){names->user, connection->peer.host};
}

void credential_give(struct connection *connection, const struct login *login) {
    struct login_names names;
    struct sql_refusal refusal;
    struct sql_account account = {0};
    struct credential credential = {0};
    enum status status = account_find(connection, login->user, &account);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        protocol_end(connection->protocol, ER_SERVER_SHUTDOWN, SLICE_EMPTY);
        return;
    }
    account_keep(connection, &account);
    /* The login of an unknown account continues and fails only at its end, so that the client
     * cannot tell which accounts exist (CREDENTIAL-2). */
    credential.found = status == STATUS_OK;
    credential.plugin = connection->account.plugin;
    credential.stored = connection->account.stored;
    if (credential.found) credential.cache_digest = cache_find(connection);
    credential.second = connection->account.second;
    names_take(&names, connection, login);
    if (credential.found)
        sql_account_refresh(connection->front->server, &connection->waiter, &connection->account);
    if (credential.found && sql_account_denies(connection->front->server, &connection->account,
                                               &names.login, &refusal)) {
        credential.denial = (enum mysql_error)refusal.error;
        credential.denial_text = slice_of_text(refusal.text);
    }
    entropy_fill(credential.nonce_random, sizeof credential.nonce_random);
    protocol_give_credential(connection->protocol, &credential);
}

/* ---- opening the session ---- */

static void login_refuse(struct connection *connection, const struct login *login,
                         enum mysql_error error) {
    char message[MYSQL_ERROR_TEXT_MAX];
    struct login_names names;
    names_take(&names, connection, login);
    connection->front->counters->aborted_connects++;
    protocol_refuse(connection->protocol, error,
                    mysql_error_print(error, message, sizeof message, names.user,
                                      connection->peer.host, "YES"));
}

static void login_close_session(struct connection *connection) {
    if (connection->session == NULL) return;
    command_forget_statements(connection);
    session_close(connection->session);
    connection->session = NULL;
}

static void login_open_session(struct connection *connection, const struct login *login) {
    const struct tls *tls = connection->tls;
    bool is_local_address = connection->peer.is_local;
    struct session_options options = {
        .waiter = &connection->waiter,
        .meter = &connection->meter,
        .connection_id = connection->id,
        .user = login->user,
        .host = is_local_address ? SLICE_LITERAL("localhost") : connection_host(connection),
        .account_user = connection->account.user,
        .account_host = connection->account.host_pattern,
        .account_id = connection->account.id,
        .capabilities = protocol_capabilities(connection->protocol),
        .collation_id = login->collation_id,
        .tls_version = tls == NULL ? NULL : tls_version(tls),
        .tls_cipher = tls == NULL ? NULL : tls_cipher(tls),
        .attributes = login->attributes.bytes,
        .must_change_password = connection->account.password_expired,
    };
    connection->session = session_open(connection->front->server, &options);
    connection->collation_id = login->collation_id;
    protocol_set_packet_bytes_max(
        connection->protocol,
        (uint32_t)MIN(session_packet_bytes_max(connection->session), PACKET_BYTES_MAX));
}

/* Selects the database that the login names. If that fails, it refuses the login with the error
 * that USE would give, and returns false. */
static bool login_use(struct connection *connection, struct slice database) {
    struct result *result = &connection->result;
    struct arena arena;
    if (database.size == 0) return true;
    arena_open(&arena, &connection->meter.source, 0);
    result_begin(result, RESULT_KEPT, &arena);
    enum status status = session_use(connection->session, database, &result->sink);
    if (status != STATUS_OK) {
        uint16_t number = result->error_number == 0 ? ER_BAD_DB_ERROR : result->error_number;
        login_close_session(connection);
        protocol_refuse(connection->protocol, (enum mysql_error)number, result->error_message);
    }
    arena_close(&arena);
    return status == STATUS_OK;
}

/* Applies max_connections, and the limit on how many of those connections one account may take. The
 * session has to exist by now, because its roles decide whether the client is an administrator. */
static bool login_is_admitted(struct connection *connection) {
    struct sql_refusal refusal;
    if (session_admit(connection->session, admission_on_login(connection), &refusal)) return true;
    login_close_session(connection);
    admission_on_end(connection);
    connection->front->counters->aborted_connects++;
    protocol_refuse(connection->protocol, (enum mysql_error)refusal.error,
                    slice_of_text(refusal.text));
    return false;
}

/* Refuses the login and returns true if the account has reached one of its resource limits. */
static bool login_is_limited(struct connection *connection, const struct login *login) {
    struct login_names names;
    struct sql_refusal refusal;
    names_take(&names, connection, login);
    sql_account_refresh(connection->front->server, &connection->waiter, &connection->account);
    if (!sql_account_refuses(connection->front->server, &connection->account, &names.login,
                             &refusal))
        return false;
    connection->front->counters->aborted_connects++;
    protocol_refuse(connection->protocol, (enum mysql_error)refusal.error,
                    slice_of_text(refusal.text));
    return true;
}

void credential_note_end(struct connection *connection) {
    if (protocol_was_denied(connection->protocol))
        sql_account_failed(connection->front->server, &connection->account);
}

void credential_log_in(struct connection *connection, const struct login *login) {
    const struct sql_account *account = &connection->account;
    uint32_t capabilities = protocol_capabilities(connection->protocol);
    login_close_session(connection);
    if (account->is_locked) {
        login_refuse(connection, login, ER_ACCOUNT_HAS_BEEN_LOCKED);
        return;
    }
    if (account->needs_tls && connection->tls == NULL && connection->peer.port != 0) {
        login_refuse(connection, login, ER_ACCESS_DENIED_ERROR);
        return;
    }
    if (account->password_expired && (capabilities & CAPABILITY_EXPIRED_PASSWORDS) == 0) {
        login_refuse(connection, login, ER_MUST_CHANGE_PASSWORD_LOGIN);
        return;
    }
    if (login_is_limited(connection, login)) return;
    if (login->cache_digest.size > 0) cache_put(connection, login->cache_digest);
    login_open_session(connection, login);
    if (!login_is_admitted(connection) || !login_use(connection, login->database)) return;
    protocol_accept(connection->protocol,
                    &(struct reply_ok){.status = session_status_flags(connection->session)});
}

/* ---- new passwords, for CREATE USER ---- */

enum status credential_make_password(void *context, struct slice plugin, struct slice password,
                                     struct arena *arena, struct slice *stored_out) {
    (void)context;
    if (password.size > PROTOCOL_PASSWORD_BYTES_MAX) return STATUS_TOO_LARGE;
    uint8_t salt[SCRAMBLE_SALT_BYTES], *memory = arena_alloc(arena, SCRAMBLE_STORED_BYTES_MAX);
    entropy_fill(salt, sizeof salt);
    bool is_native = slice_equal(plugin, SLICE_LITERAL("mysql_native_password"));
    *stored_out = is_native ? scramble_make_native(password, memory)
                            : scramble_make_stored(password, salt, memory);
    return STATUS_OK;
}

enum status credential_check_password(void *context, struct slice plugin, struct slice password,
                                      struct slice stored) {
    (void)context;
    uint8_t memory[SCRAMBLE_STORED_BYTES_MAX];
    if (!slice_equal(plugin, SLICE_LITERAL("mysql_native_password")))
        return scramble_verify_stored(password, stored);
    return slice_equal(scramble_make_native(password, memory), stored) ? STATUS_OK : STATUS_DENIED;
}
