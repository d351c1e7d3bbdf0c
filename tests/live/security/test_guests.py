"""Sends malformed requests to join, and floods of connections, to a controller's network port."""
import contextlib
import os
import random
import socket
import ssl
import struct

import pytest

from cluster.test_join import Machine
from frames import WIRE_VERSION, crc32c, sized
from live import wait_until

ADMIN, ADMIN_REPLY, ADMIN_JOIN, STRANGERS_MAX = 130, 131, 12, 256
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
CONTEXT.check_hostname, CONTEXT.verify_mode = False, ssl.CERT_NONE


@pytest.fixture(scope="module")
def first():
    with Machine("first") as machine:
        yield machine.found()


def frame(payload, command=ADMIN_JOIN, number=0, header=bytes(62)):
    body = bytes([ADMIN, WIRE_VERSION]) + header + struct.pack("<QBQ", 7, command, number) + sized(b"first") + sized(payload) + sized(b"")
    return struct.pack("<II", len(body) + 8, crc32c(body)) + body


def request(token, address=b"127.0.0.9"):
    numbers = struct.pack("<HBHHHHHH", 0, 0, 7400, 0, 11, 1, 201, 1)
    return sized(token) + numbers + os.urandom(32) + sized(b"guest") + sized(address) + b"\0" + sized(b"")


def ask(machine, data):
    """Returns the controller's reply to a guest, or no bytes if it hangs up."""
    with socket.create_connection(("127.0.0.1", machine.cluster_port), 30) as plain, CONTEXT.wrap_socket(plain) as secure, \
            contextlib.suppress(ConnectionError, ssl.SSLError):
        secure.sendall(data)
        return secure.recv(65536)
    return b""


def test_a_guest_can_only_ask_to_join(first):
    assert b"does not know this token" in ask(first, frame(request(bytes(16))))
    for command in set(range(50)) - {ADMIN_JOIN}:
        assert ask(first, frame(bytes(32), command, number=1)) == b""
    assert ask(first, frame(bytes(5000))) == b""
    assert ask(first, struct.pack("<I", 1 << 24)) == b""
    assert first.tool("replicas") == "2\n"


def test_malformed_requests_get_no_secret_and_change_nothing(first):
    pid, chance = first.pid("meta1"), random.Random(1)
    token = bytes.fromhex(first.invite()[2])[:16]
    assert b"cannot read the request" in ask(first, frame(request(token, address=b"a\nb")))
    assert b"does not know this token" in ask(first, frame(request(token)))  # It is not masked for the session.
    with open(f"{first.data}/secret", "rb") as file:
        secret = file.read().strip()
    for _ in range(200):
        payload = bytearray(request(chance.randbytes(16)))
        payload[chance.randrange(len(payload))] = chance.randrange(256)
        reply = ask(first, frame(payload[:chance.choice((None, chance.randrange(len(payload))))], header=chance.randbytes(62)))
        assert reply[8] == ADMIN_REPLY and secret not in reply
    assert first.pid("meta1") == pid and len(first.report()["hosts"]) == 1


def test_idle_strangers_use_few_descriptors_and_keep_no_host_out(first):
    descriptors = f"/proc/{first.pid('meta1')}/fd"
    before = len(os.listdir(descriptors))
    with contextlib.ExitStack() as stack, Machine("second") as second:
        for _ in range(3 * STRANGERS_MAX):
            stack.enter_context(socket.create_connection(("127.0.0.1", first.cluster_port), 30))
        assert wait_until(lambda: len(os.listdir(descriptors)) <= before + STRANGERS_MAX, 3)
        second.join(first.invite(), "--witness")
