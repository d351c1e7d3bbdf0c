/* test_socket.c: tests for Unix sockets, address strings and the passing of descriptors. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/socket.h"

static char directory[64], address[96];

static void setup(void) {
    snprintf(directory, sizeof directory, "/tmp/tessera-socket-XXXXXX");
    cr_assert_not_null(mkdtemp(directory));
    snprintf(address, sizeof address, "unix:%s/socket", directory);
}

static void teardown(void) {
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
}

TestSuite(socket, .init = setup, .fini = teardown);

Test(socket, bytes_go_both_ways_until_the_end) {
    int listening, client, server;
    struct socket_peer peer;
    char bytes[10];
    size_t size = 0;
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &listening), STATUS_OK);
    cr_assert_eq(socket_accept(listening, &server, &peer), STATUS_BUSY);
    cr_assert_eq(socket_connect(address, &client), STATUS_OK);
    cr_assert_eq(socket_accept(listening, &server, &peer), STATUS_OK);
    cr_assert_str_eq(peer.host, "localhost");
    cr_assert(peer.is_local);
    cr_assert_eq(socket_receive(server, bytes, sizeof bytes, &size), STATUS_BUSY);
    cr_assert_eq(socket_send(client, SLICE_LITERAL("hello"), &size), STATUS_OK);
    cr_assert_eq(size, 5);
    cr_assert_eq(socket_receive(server, bytes, sizeof bytes, &size), STATUS_OK);
    cr_assert_eq(size, 5);
    socket_close(client);
    cr_assert_eq(socket_receive(server, bytes, sizeof bytes, &size), STATUS_END);
    socket_close(server);
    socket_close(listening);
}

Test(socket, a_socket_in_use_is_busy_and_a_left_over_one_is_replaced) {
    int first, second;
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &first), STATUS_OK);
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &second), STATUS_BUSY);
    socket_close(first); /* The socket file stays, as after a crash. */
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &second), STATUS_OK);
    socket_close(second);
}

Test(socket, connecting_without_a_listener_is_unavailable) {
    int fd;
    cr_assert_eq(socket_connect(address, &fd), STATUS_UNAVAILABLE);
}

Test(socket, a_malformed_address_is_refused) {
    static const char *const texts[] = {"",      "127.0.0.1",    "127.0.0.1:",    ":80",
                                        "unix:", "host:1234567", "127.0.0.1:http"};
    int fd;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        cr_expect_eq(socket_listen(texts[i], SOCKET_OWNER, &fd), STATUS_INVALID, "%s", texts[i]);
}

Test(socket, the_bound_address_is_a_text_to_connect_to) {
    int fd;
    char text[SOCKET_ADDRESS_BYTES_MAX];
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &fd), STATUS_OK);
    socket_bound_address(fd, text);
    cr_assert_str_eq(text, address);
    socket_close(fd);
}

/* The receiver is a separate process, as it is in a real cluster. */
Test(socket, a_listening_socket_is_given_to_another_process) {
    int giving, shared, to, status;
    struct socket_peer peer;
    char other[128];
    snprintf(other, sizeof other, "%s.shared", address);
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &giving), STATUS_OK);
    cr_assert_eq(socket_listen(other, SOCKET_OWNER, &shared), STATUS_OK);
    pid_t pid = fork();
    if (pid == 0) {
        int taken, client;
        close(shared);
        if (socket_take(address, 5000, &taken, 1) != STATUS_OK) _exit(1);
        if (socket_connect(other, &client) != STATUS_OK) _exit(2);
        _exit(socket_accept(taken, &to, &peer) == STATUS_OK ? 0 : 3);
    }
    while (socket_accept(giving, &to, &peer) != STATUS_OK) continue;
    cr_assert_eq(socket_give(to, &shared, 1), STATUS_OK);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0);
}

Test(socket, taking_descriptors_fails_on_a_timeout_or_a_wrong_count) {
    int giving, to, taken;
    struct socket_peer peer;
    const int two[] = {0, 1};
    cr_expect_eq(socket_take(address, 10, &taken, 1), STATUS_UNAVAILABLE);
    cr_assert_eq(socket_listen(address, SOCKET_OWNER, &giving), STATUS_OK);
    cr_expect_eq(socket_take(address, 10, &taken, 1), STATUS_UNAVAILABLE);
    /* This is the connection that has timed out. */
    cr_assert_eq(socket_accept(giving, &to, &peer), STATUS_OK);
    socket_close(to);
    pid_t pid = fork();
    if (pid == 0) _exit(socket_take(address, 5000, &taken, 1) == STATUS_UNAVAILABLE ? 0 : 1);
    while (socket_accept(giving, &to, &peer) != STATUS_OK) continue;
    cr_assert_eq(socket_give(to, two, 2), STATUS_OK);
    int status;
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0);
}
