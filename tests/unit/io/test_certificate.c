/* test_certificate.c: tests the cluster's CA, the certificates of hosts, and TLS between hosts. */
#include <criterion/criterion.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "io/file.h"
#include "io/key_pair.h"
#include "io/tls.h"

static char root[64], first[96], second[96], clients[96];

static void setup(void) {
    snprintf(root, sizeof root, "/tmp/tessera-certificate-XXXXXX");
    cr_assert_not_null(mkdtemp(root));
    snprintf(first, sizeof first, "%s/first", root);
    snprintf(second, sizeof second, "%s/second", root);
    snprintf(clients, sizeof clients, "%s/tls", root);
}

static void teardown(void) {
    char command[96];
    snprintf(command, sizeof command, "rm -r %s", root);
    cr_assert_eq(system(command), 0);
}

TestSuite(certificate, .init = setup, .fini = teardown);

static struct certificate_facts facts_of(const char *directory, const char *name) {
    struct certificate_facts facts;
    cr_assert_eq(certificate_inspect(directory, name, &facts), STATUS_OK);
    return facts;
}

static struct fingerprint host_make(const char *directory, int64_t lifetime_s) {
    const struct certificate_request request = {
        "host one", {"10.0.0.1", "[fd00::1]", "db.example"}, lifetime_s};
    struct fingerprint key;
    cr_assert_eq(certificate_authority_make(directory, clients), STATUS_OK);
    cr_assert_eq(certificate_host_key_make(directory, &key), STATUS_OK);
    cr_assert_eq(certificate_host_sign(directory, &request), STATUS_OK);
    return key;
}

static struct fingerprint host_join(int64_t lifetime_s) {
    struct slice text;
    cr_assert_eq(certificate_authority_export(first, &text), STATUS_OK);
    cr_assert_eq(certificate_authority_import(second, text), STATUS_OK);
    free((void *)(uintptr_t)text.data);
    return host_make(second, lifetime_s);
}

struct session {
    struct tls *client, *server;
};

static void carry(struct tls *from, struct tls *to) {
    struct slice unsent = tls_unsent(from);
    cr_assert_eq(tls_feed(to, unsent), STATUS_OK);
    tls_sent(from, unsent.size);
}

/* Connects to the host `first`, and closes the client's context. */
static struct session session_open(struct tls_context *client) {
    struct tls_context *server;
    cr_assert_eq(tls_context_open_for_links(first, &server), STATUS_OK);
    struct session session = {tls_connect(client), tls_open(server)};
    tls_context_close(client);
    tls_context_close(server);
    carry(session.client, session.server);
    carry(session.server, session.client);
    carry(session.client, session.server);
    cr_assert(tls_is_established(session.client) && tls_is_established(session.server));
    cr_assert_str_eq(tls_version(session.server), "TLSv1.3");
    return session;
}

static struct session session_from(const char *directory) {
    struct tls_context *client;
    cr_assert_eq(tls_context_open_for_links(directory, &client), STATUS_OK);
    return session_open(client);
}

static void session_close(struct session session) {
    tls_close(session.client);
    tls_close(session.server);
}

static enum tls_trust trust_in(const char *directory) {
    struct session session = session_from(directory);
    enum tls_trust trust = tls_peer_of(session.server).trust;
    session_close(session);
    return trust;
}

Test(certificate, two_hosts_of_a_cluster_trust_each_other_and_learn_their_keys) {
    struct fingerprint first_key = host_make(first, 0), second_key = host_join(0);
    struct session session = session_from(second);
    struct tls_peer client = tls_peer_of(session.server), server = tls_peer_of(session.client);
    cr_assert(client.trust == TLS_TRUST_SIGNED && fingerprint_equal(&client.key, &second_key));
    cr_assert(server.trust == TLS_TRUST_SIGNED && fingerprint_equal(&server.key, &first_key));
    cr_assert_not(fingerprint_equal(&first_key, &second_key));
    session_close(session);
}

Test(certificate, only_the_two_ends_of_a_session_share_its_binding) {
    uint8_t client[TLS_BINDING_BYTES], server[TLS_BINDING_BYTES], other[TLS_BINDING_BYTES];
    host_make(first, 0);
    struct session session = session_from(NULL), another = session_from(NULL);
    tls_binding(session.client, client);
    tls_binding(session.server, server);
    tls_binding(another.server, other);
    cr_assert_arr_eq(client, server, sizeof client);
    cr_assert_arr_neq(client, other, sizeof client);
    session_close(session);
    session_close(another);
}

Test(certificate, another_cluster_and_a_self_signed_certificate_are_foreign) {
    host_make(first, 0);
    host_make(second, 0);
    cr_assert_eq(trust_in(second), TLS_TRUST_FOREIGN);
    cr_assert_eq(trust_in(NULL), TLS_TRUST_FOREIGN);
}

Test(certificate, a_guest_recognizes_the_cluster_by_the_fingerprint_of_its_ca) {
    host_make(first, 0);
    host_make(second, 0);
    struct fingerprint right = facts_of(first, CERTIFICATE_AUTHORITY_FILE).key;
    struct fingerprint wrong = facts_of(second, CERTIFICATE_AUTHORITY_FILE).key;
    struct session session = session_open(tls_context_open_for_guest());
    cr_assert_eq(tls_peer_of(session.server).trust, TLS_TRUST_ANONYMOUS);
    cr_assert(tls_peer_is_signed_by(session.client, &right));
    cr_assert_not(tls_peer_is_signed_by(session.client, &wrong));
    session_close(session);
}

Test(certificate, an_expired_certificate_is_refused_until_it_is_renewed_with_the_same_key) {
    bool is_renewed;
    host_make(first, 0);
    struct fingerprint key = host_join(-60);
    cr_assert_eq(trust_in(second), TLS_TRUST_EXPIRED);
    cr_assert(certificate_renew(second, &is_renewed) == STATUS_OK && is_renewed);
    cr_assert_eq(trust_in(second), TLS_TRUST_SIGNED);
    struct certificate_facts facts = facts_of(second, CERTIFICATE_HOST_FILE);
    cr_assert(fingerprint_equal(&facts.key, &key));
    cr_assert_gt(facts.renew_at_s, time(NULL) + 200 * KEY_PAIR_DAY_S);
    cr_assert_lt(facts.renew_at_s, facts.expires_at_s - 100 * KEY_PAIR_DAY_S);
    cr_assert(certificate_renew(second, &is_renewed) == STATUS_OK && !is_renewed);
}

Test(certificate, a_host_that_has_renewed_its_ca_is_still_trusted) {
    struct key_pair authority = {0};
    bool is_renewed;
    host_make(first, 0);
    host_join(0);
    cr_assert_eq(key_pair_load(&authority, second, "ca.pem", "ca-key.pem"), STATUS_OK);
    cr_assert_eq(key_pair_extend(authority.certificate, 60, &authority), STATUS_OK);
    cr_assert_eq(key_pair_write(&authority, KEY_PAIR_CERTIFICATE, second, "ca.pem"), STATUS_OK);
    key_pair_free(&authority);
    cr_assert(certificate_renew(second, &is_renewed) == STATUS_OK && is_renewed);
    cr_assert_gt(facts_of(second, "ca.pem").expires_at_s, time(NULL) + 3000 * KEY_PAIR_DAY_S);
    cr_assert_eq(trust_in(second), TLS_TRUST_SIGNED);
}

Test(certificate, the_steps_can_be_repeated_without_changing_a_key) {
    struct fingerprint key = host_make(first, 0), authority = facts_of(first, "ca.pem").key;
    struct fingerprint again = host_make(first, 0), authority_again = facts_of(first, "ca.pem").key;
    cr_assert(fingerprint_equal(&key, &again) && fingerprint_equal(&authority, &authority_again));
}

Test(certificate, wrong_input_ends_in_a_status) {
    struct tls_context *context;
    struct slice text;
    cr_assert_eq(tls_context_open_for_links(first, &context), STATUS_NOT_FOUND);
    cr_assert_eq(certificate_authority_import(second, SLICE_EMPTY), STATUS_INVALID);
    host_make(first, 0);
    cr_assert_eq(certificate_authority_export(first, &text), STATUS_OK);
    cr_assert_eq(certificate_authority_import(second, slice_part(text, 0, text.size - 60)),
                 STATUS_INVALID);
    free((void *)(uintptr_t)text.data);
    const struct certificate_request wrong[] = {{.host = ""}, {"a", {"b,DNS:c"}, 0}};
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        cr_assert_eq(certificate_host_sign(first, &wrong[i]), STATUS_INVALID);
}

static bool clients_can_verify(const char *address) {
    char path[PATH_MAX + 32];
    STACK_OF(X509) *chain = sk_X509_new_null();
    snprintf(path, sizeof path, "%s/server-cert.pem", clients);
    BIO *file = BIO_new_file(path, "r");
    for (X509 *next; (next = PEM_read_bio_X509(file, NULL, NULL, NULL)) != NULL;)
        sk_X509_push(chain, next);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    snprintf(path, sizeof path, "%s/ca.pem", clients);
    cr_assert(X509_STORE_load_file(store, path) &&
              X509_STORE_set_flags(store, X509_V_FLAG_X509_STRICT));
    cr_assert(X509_STORE_CTX_init(context, store, sk_X509_value(chain, 0), chain));
    bool can = X509_verify_cert(context) == 1 &&
               X509_check_ip_asc(sk_X509_value(chain, 0), address, 0) == 1;
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    sk_X509_pop_free(chain, X509_free);
    BIO_free(file);
    return can;
}

Test(certificate, clients_keep_their_ca_when_a_machine_gets_an_address) {
    cr_assert_eq(certificate_provide_for_clients(clients, NULL), STATUS_OK);
    cr_assert(clients_can_verify("127.0.0.1") && !clients_can_verify("10.0.0.1"));
    struct fingerprint before = facts_of(clients, "ca.pem").key;
    host_make(first, 0);
    cr_assert_eq(certificate_provide_for_clients(clients, first), STATUS_OK);
    struct fingerprint after = facts_of(clients, "ca.pem").key;
    cr_assert(fingerprint_equal(&before, &after));
    cr_assert(clients_can_verify("10.0.0.1") && clients_can_verify("fd00::1"));
    cr_assert(clients_can_verify("127.0.0.1"));
}

Test(certificate, the_operators_certificate_for_clients_is_left_alone) {
    struct key_pair own = {0};
    const struct key_pair_subject subject = {.name = "db.example", .lifetime_s = 60};
    cr_assert_eq(directory_make(clients), STATUS_OK);
    cr_assert_eq(key_pair_certify(&own, &subject, NULL), STATUS_OK);
    cr_assert_eq(key_pair_write(&own, KEY_PAIR_CERTIFICATE, clients, "server-cert.pem"), STATUS_OK);
    host_make(first, 0);
    cr_assert_eq(certificate_provide_for_clients(clients, first), STATUS_OK);
    struct fingerprint before = key_pair_fingerprint(own.key);
    struct fingerprint after = facts_of(clients, "server-cert.pem").key;
    cr_assert(fingerprint_equal(&before, &after));
    key_pair_free(&own);
}
