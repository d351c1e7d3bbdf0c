"""Tests that the traffic between hosts is encrypted, and that changing or intercepting it fails."""
import contextlib
import select
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from etcd import needs_etcd
from hosts import DISK, Hosts, needs_hosts
from live import TOOL, wait_until

pytestmark = needs_hosts

ETH_P_ALL = 3
SO_RCVBUFFORCE = 33
TLS_HANDSHAKE, TLS_APPLICATION_DATA, TLS_RECORD_KINDS = 22, 23, range(20, 24)


@contextlib.contextmanager
def capture(host):
    """Collects every packet that enters or leaves the host, into the list that it yields."""
    with host.network():
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    with tap:
        tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 256 << 20)
        tap.bind(("eth0", 0))
        packets = []
        yield packets
        while select.select([tap], [], [], 0)[0]:
            packets.append(tap.recv(1 << 17))


def streams_of(packets):
    """Reassembles the TCP streams. Returns the bytes of each, by its two ends and its first sequence number."""
    streams, current = {}, {}
    for packet in packets:
        if packet[12:14] != b"\x08\x00" or packet[23] != socket.IPPROTO_TCP:
            continue
        segment = packet[14 + 4 * (packet[14] & 15):]
        source, target, sequence = struct.unpack_from("!HHI", segment)
        ends, data = (source, target, packet[26:34]), segment[4 * (segment[12] >> 4):]
        if segment[13] & 2:  # This is a SYN.
            current[ends] = sequence + 1
        elif data:
            streams.setdefault((*ends, current[ends]), {})[(sequence - current[ends]) % 2**32] = data
    for key, pieces in streams.items():
        streams[key] = bytearray()
        for offset, data in sorted(pieces.items()):
            assert offset <= len(streams[key]), "the capture has lost a packet"
            streams[key][offset:offset + len(data)] = data
    return streams


def encrypted_ports(packets):
    """Checks that every TCP stream is TLS from its first byte to its last, and returns the ports with application data.
    A search for words would not suffice, because the placement is compressed and etcd's gateway uses Base64."""
    ports = set()
    for (source, target, *_), stream in streams_of(packets).items():
        assert stream[0] == TLS_HANDSHAKE
        at = 0
        while at + 5 <= len(stream):
            kind, major, _, size = struct.unpack_from("!BBBH", stream, at)
            assert kind in TLS_RECORD_KINDS and major == 3, f"bytes in clear from port {source} to {target}"
            ports |= {source, target} if kind == TLS_APPLICATION_DATA else set()
            at += 5 + size
    return ports


def test_a_capture_contains_no_row_name_or_secret():
    with Hosts(3) as hosts, capture(hosts[3]) as from_sql, capture(hosts[2]) as from_store:
        hosts.start_cluster(stores=[1, 2], sql=[3])
        secret = hosts[1].run("cat", f"{DISK}/secret").strip()
        for sql in ("CREATE DATABASE hidden_database", "CREATE USER hidden_account IDENTIFIED BY 'x'",
                    "CREATE TABLE hidden_database.hidden_table (id INT PRIMARY KEY, hidden_column TEXT)",
                    "INSERT INTO hidden_database.hidden_table VALUES (1, REPEAT('hidden row ', 5000)), (2, 'hidden row')"):
            hosts[3].query(sql)
        assert hosts[3].query("SELECT hidden_column FROM hidden_database.hidden_table WHERE id = 1")[0][0] == "hidden row " * 5000
        assert "store2" in hosts[3].run(TOOL, "status", "--meta", "10.0.1.1:7000", "--secret-file", f"{DISK}/secret")
        with hosts[3].network(), socket.socket(type=socket.SOCK_DGRAM) as sender:
            sender.sendto(b"the capture works", (hosts[2].address, 9))
    for captured in (from_sql, from_store):
        packets = b"".join(captured)
        assert encrypted_ports(captured)
        assert len(packets) > 55000 and b"the capture works" in packets
        for text in ("hidden", "store2", "meta1", "host2", secret[:16]):
            assert text.encode() not in packets


@needs_etcd
def test_a_capture_of_joining_hosts_contains_no_token_key_or_row():
    with Hosts(3) as hosts, capture(hosts[1]) as captured:
        hosts[1].found()
        for sql in ("CREATE DATABASE hidden", "CREATE TABLE hidden.t (a TEXT)", "INSERT INTO hidden.t VALUES (REPEAT('hidden row ', 5000))"):
            hosts[1].query(sql)
        invitation = hosts[1].invite()
        for number in (2, 3):
            hosts[number].join(invitation)
        assert hosts.settle()
        assert hosts[3].query("SELECT a FROM hidden.t")[0][0] == "hidden row " * 5000
        secret = hosts[3].run("cat", f"{DISK}/data/secret")
        hosts[1].tool("stop", "etcd1")  # The controller must now use another host's port for etcd's clients.
        hosts[2].invite()
    assert encrypted_ports(captured) >= set(range(7400, 7405))  # These are the controller, etcd, and two daemons.
    packets = b"".join(captured)
    assert len(packets) > 55000
    for text in (b"hidden", b"store2", b"PRIVATE KEY", secret[:16].encode(), bytes.fromhex(invitation[2][:16])):
        assert text not in packets


@pytest.fixture(scope="module")
def hosts():
    with Hosts(3) as hosts:
        hosts.start_cluster(stores=[1], sql=[1])
        yield hosts


def client_context(version=ssl.TLSVersion.TLSv1_3):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, version
    return context


@contextlib.contextmanager
def relay(hosts, port, wrap=lambda near, far: (near, far), change=lambda data: data):
    """Forwards the connections to this port of host 3 to the controller, one after the other."""
    def forward(near, far):
        while not is_over.is_set():
            for source in select.select([near, far], [], [], 0.1)[0]:
                data = source.recv(1 << 16)
                if not data:
                    return
                (far if source is near else near).sendall(change(data) if source is far else data)

    def serve():
        while not is_over.is_set():
            with contextlib.suppress(OSError), listener.accept()[0] as near, \
                    socket.create_connection((hosts[1].address, 7000), 10) as far:
                near, far = wrap(near, far)
                with near, far:
                    forward(near, far)

    is_over = threading.Event()
    with hosts[3].network():
        listener = socket.create_server((hosts[3].address, port))
        listener.settimeout(0.1)
        thread = threading.Thread(target=serve)
        thread.start()
    try:
        yield f"{hosts[3].address}:{port}"
    finally:
        is_over.set()
        thread.join()
        listener.close()


def test_a_relay_that_ends_tls_cannot_pass_the_proof_of_the_secret_on(hosts, tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a",
                    "-keyout", tmp_path / "key", "-out", tmp_path / "cert"], check=True, capture_output=True)
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(tmp_path / "cert", tmp_path / "key")
    with relay(hosts, 7000, lambda near, far: (server.wrap_socket(near, True), client_context().wrap_socket(far))) as address:
        hosts[2].add("sql2", "--meta", address)
        assert wait_until(lambda: "something between the hosts intercepts TLS" in hosts[1].log("meta1"))
        hosts[2].kill("sql2")
    assert "ready to serve" not in hosts[2].log("sql2")


def test_a_changed_byte_closes_the_link(hosts):
    is_changing = threading.Event()
    with relay(hosts, 7001, change=lambda data: data[:-1] + bytes([data[-1] ^ is_changing.is_set()])) as address:
        hosts[2].add("sql3", "--meta", address)
        assert wait_until(lambda: "ready to serve" in hosts[2].log("sql3"))
        is_changing.set()
        assert wait_until(lambda: "encrypted bytes were changed on the way" in hosts[2].log("sql3"))
        hosts[2].kill("sql3")


def test_older_versions_of_tls_are_refused_with_a_log_line(hosts):
    with hosts[3].network(), socket.create_connection((hosts[1].address, 7100), 30) as stranger, pytest.raises(OSError):
        client_context(ssl.TLSVersion.TLSv1_2).wrap_socket(stranger)
    assert wait_until(lambda: "refused a connection from 10.0.3.1: it is another release" in hosts[1].log("store1"))
