/* test_peer_auth.c: tests of the handshake against replay, reflection and relay. */
#include <criterion/criterion.h>

#include "server/driver/peer_auth.h"

enum { CONNECTOR_NODE = 201, ACCEPTOR_NODE = 11 };

static const char secret[] = "the secret of this cluster";
static struct peer_auth connector, acceptor;

static void challenges_exchange(void) {
    struct message challenge = peer_auth_challenge(&connector);
    cr_assert(peer_auth_take_challenge(&acceptor, &challenge));
    challenge = peer_auth_challenge(&acceptor);
    cr_assert(peer_auth_take_challenge(&connector, &challenge));
}

static void setup(void) {
    peer_auth_open(&connector, PEER_AUTH_CONNECTOR, CONNECTOR_NODE, slice_of_text(secret));
    peer_auth_open(&acceptor, PEER_AUTH_ACCEPTOR, ACCEPTOR_NODE, slice_of_text(secret));
    challenges_exchange();
}

TestSuite(peer_auth, .init = setup);

static struct message connector_hello(void) {
    return peer_auth_hello(&connector, ROLE_SQL, 7, ACCEPTOR_NODE);
}

static struct message acceptor_hello(void) {
    return peer_auth_hello(&acceptor, ROLE_STORAGE, 3, CONNECTOR_NODE);
}

Test(peer_auth, both_sides_accept_each_other) {
    struct message first = connector_hello(), second = acceptor_hello();
    cr_assert(peer_auth_verify(&acceptor, &first));
    cr_assert(peer_auth_verify(&connector, &second));
}

Test(peer_auth, both_sides_reject_another_secret) {
    connector.secret = SLICE_LITERAL("a guess");
    struct message first = connector_hello(), second = acceptor_hello();
    cr_assert_not(peer_auth_verify(&acceptor, &first));
    cr_assert_not(peer_auth_verify(&connector, &second));
}

/* A proof covers the nonces of both sides (PEER-AUTH-1). */
Test(peer_auth, a_recorded_connection_cannot_be_replayed) {
    struct message first = connector_hello(), second = acceptor_hello();
    struct peer_auth later;
    struct message challenge = peer_auth_challenge(&connector);
    peer_auth_open(&later, PEER_AUTH_ACCEPTOR, ACCEPTOR_NODE, slice_of_text(secret));
    cr_assert(peer_auth_take_challenge(&later, &challenge));
    cr_assert_not(peer_auth_verify(&later, &first));

    challenge = peer_auth_challenge(&acceptor);
    peer_auth_open(&later, PEER_AUTH_CONNECTOR, CONNECTOR_NODE, slice_of_text(secret));
    cr_assert(peer_auth_take_challenge(&later, &challenge));
    cr_assert_not(peer_auth_verify(&later, &second));
}

/* The proof names its own sender as the receiver, so only the side tells it apart
 * (PEER-AUTH-2). */
Test(peer_auth, a_proof_cannot_be_reflected) {
    struct message own = peer_auth_hello(&connector, ROLE_SQL, 7, CONNECTOR_NODE);
    cr_assert_not(peer_auth_verify(&connector, &own));
}

/* A proof covers the receiver's node number (PEER-AUTH-3). */
Test(peer_auth, a_proof_for_one_node_opens_no_other) {
    struct message hello = peer_auth_hello(&connector, ROLE_SQL, 7, ACCEPTOR_NODE + 1);
    cr_assert_not(peer_auth_verify(&acceptor, &hello));
    hello.header.to_node = ACCEPTOR_NODE;
    cr_assert_not(peer_auth_verify(&acceptor, &hello));
}

Test(peer_auth, a_changed_hello_is_rejected) {
    struct message hello = connector_hello();
    struct message changed[] = {hello, hello, hello, hello, hello};
    changed[0].hello.node++;
    changed[1].hello.role = ROLE_META;
    changed[2].hello.incarnation++;
    changed[3].hello.proof.size--;
    changed[4].hello.proof.size = 0;
    for (size_t i = 0; i < ARRAY_COUNT(changed); i++)
        cr_assert_not(peer_auth_verify(&acceptor, &changed[i]), "change %zu", i);
}

Test(peer_auth, messages_out_of_order_and_short_nonces_are_rejected) {
    struct message hello = connector_hello(), challenge = peer_auth_challenge(&connector);
    cr_assert_not(peer_auth_take_challenge(&acceptor, &hello));
    cr_assert_not(peer_auth_verify(&acceptor, &challenge));
    challenge.challenge.nonce.size--;
    cr_assert_not(peer_auth_take_challenge(&acceptor, &challenge));
}

/* An attacker in the middle has a different TLS session with each end (PEER-AUTH-5). */
Test(peer_auth, a_proof_is_valid_only_in_its_own_tls_session) {
    acceptor.binding[TLS_BINDING_BYTES - 1] = 1;
    struct message first = connector_hello(), second = acceptor_hello();
    cr_assert_not(peer_auth_verify(&acceptor, &first));
    cr_assert_not(peer_auth_verify(&connector, &second));
}
