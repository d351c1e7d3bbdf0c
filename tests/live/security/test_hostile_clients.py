"""Sends malformed, oversized and random input to an embedded server. The server must answer as
MySQL would or close the connection, and it must keep serving other clients."""
import os
import random
import resource
import socket
import ssl
import subprocess
import time

import pytest

from live import CLIENT_OPTIONS, EMBEDDED, Cluster, cpu_seconds, paused, resident_kb, wait_until, wait_until_idle

IDLE_CONNECTIONS = 5000
RESERVED_CONNECTIONS = 8  # Administrators may exceed max_connections by this many.


@pytest.fixture(scope="module")
def cluster():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Cluster(*EMBEDDED) as cluster:
        cluster.first_pid = cluster.pid("sql1")
        yield cluster


@pytest.fixture(scope="module")
def port(cluster):
    return cluster.port


@pytest.fixture(scope="module")
def address(port):
    return ("127.0.0.1", port)


@pytest.fixture(scope="module")
def pid(cluster):
    return cluster.first_pid


def idle_cpu_seconds(pid):
    wait_until_idle([pid])
    before = cpu_seconds(pid)
    time.sleep(2)
    return cpu_seconds(pid) - before


def connect(address, timeout=60):
    family = socket.AF_UNIX if isinstance(address, str) else socket.AF_INET
    sock = socket.socket(family)
    sock.settimeout(timeout)
    sock.connect(address)
    return sock


def drain(sock):
    """Returns all bytes that arrive until the server closes the connection, or None if it stays
    open."""
    received = b""
    try:
        while True:
            piece = sock.recv(65536)
            if not piece:
                return received
            received += piece
    except ConnectionError:
        return received
    except TimeoutError:
        return None


def exchange(address, data, timeout=60):
    with connect(address, timeout) as sock:
        try:
            sock.sendall(data)
        except OSError:
            pass
        return drain(sock)


def selects_one(port):
    run = subprocess.run(["mariadb", *CLIENT_OPTIONS, "-h", "127.0.0.1", "-P", str(port), "-u", "root", "-N",
                          "-B", "-e", "SELECT 1"], capture_output=True, text=True, timeout=120)
    return run.stdout.strip() == "1"


def test_an_ordinary_client_is_served(port):
    assert selects_one(port)


def test_malformed_packets_before_login(cluster, port, address, check):
    cluster.mysql("SET GLOBAL connect_timeout = 600")  # A timeout must not be mistaken for a refusal.
    answer = exchange(address, b"\xff\xff\xff\x01")
    check("a header of 16 MiB before login is refused", answer is not None)
    check("a packet of 16 MiB before login is refused", exchange(address, b"\xff\xff\xff\x01" + bytes(16 << 20)) is not None)
    check("an HTTP request is refused", exchange(address, b"GET / HTTP/1.1\r\nHost: x\r\n\r\n") is not None)
    check("an empty packet is refused", exchange(address, b"\0\0\0\x01") is not None)
    check("a wrong packet number is refused", exchange(address, b"\x20\0\0\x07" + bytes(32)) is not None)
    check("clients are served afterwards", selects_one(port))


def test_random_bytes(cluster, port, address, check):
    peer = os.path.join(cluster.data, "sql1", "peer.sock")
    rng = random.Random(20240101)
    for _ in range(300):
        exchange(address, rng.randbytes(rng.randrange(1, 400)), 0.02)
    check("noise on the client port changes nothing", selects_one(port))
    for _ in range(300):
        exchange(peer, rng.randbytes(rng.randrange(1, 400)), 0.02)
    start = time.monotonic()
    answer = exchange(peer, b"\x40\0\0\0" + bytes(60))
    check("a peer without the secret is closed", answer == b"" and time.monotonic() - start < 5)  # The greeting times out after 5 s.
    check("noise on the peers' socket changes nothing", selects_one(port))


def login(sock, user=b"root", answer=b""):
    """Sends a handshake response with the given authentication data, and returns answer_of() the
    reply."""
    sock.recv(65536)
    capabilities = 0x000FA685 | 0x00080000
    body = capabilities.to_bytes(4, "little") + (1 << 24).to_bytes(4, "little") + b"\xff" + bytes(23)
    body += user + b"\0" + bytes([len(answer)]) + answer + b"caching_sha2_password\0"
    sock.sendall(len(body).to_bytes(3, "little") + b"\x01" + body)
    return answer_of(sock)


def answer_of(sock):
    """Returns the first byte and the error number (or 0) of the next packet. Returns (None, 0) if
    the server has closed the connection."""
    received = b""
    try:
        while len(received) < 4 or len(received) < 4 + int.from_bytes(received[:3], "little"):
            piece = sock.recv(65536)
            if not piece:
                return None, 0
            received += piece
    except ConnectionError:
        return None, 0
    return received[4], int.from_bytes(received[5:7], "little") if received[4] == 0xff else 0


def run_sql(sock, text):
    body = b"\x03" + text
    packets = b""
    for number, at in enumerate(range(0, len(body) + 1, 0xffffff)):
        piece = body[at:at + 0xffffff]
        packets += len(piece).to_bytes(3, "little") + bytes([number % 256]) + piece
    try:
        sock.sendall(packets)
    except ConnectionError:
        pass  # The server may have sent an error before it closed the connection.
    return answer_of(sock)


def test_wrong_credentials(port, address, check):
    for user, answer in ((b"root", b"x" * 32), (b"nobody", b""), (b"nobody", b"y" * 32), (b"", b""), (b"a" * 200, b"z" * 20)):
        with connect(address) as sock:
            kind, number = login(sock, user, answer)
            check(f"{user[:10]} with {len(answer)} wrong bytes is denied", kind is None or kind == 1 or number == 1045)
    check("clients are served afterwards", selects_one(port))


def test_hostile_statements_and_commands(port, address, check):
    rng = random.Random(4711)
    with connect(address) as sock:
        check("root logs in", login(sock)[0] == 0)
        for depth in (100, 1000, 10000, 100000):
            answers = {run_sql(sock, b"SELECT " + opening * depth + b"1" + closing * depth)
                       for opening, closing in ((b"(", b")"), (b"-", b""), (b"NOT ", b""), (b"CASE WHEN 1 THEN ", b" END"),
                                                (b"(SELECT ", b")"), (b"ABS(", b")"), (b"1+(", b")"), (b"'a' LIKE ", b""))}
            check(f"{depth} nested expressions are answered", all(kind is not None for kind, _ in answers))
        words = [b"SELECT", b"FROM", b"(", b")", b",", b"'", b'"', b"`", b"1", b"x", b"*", b"WHERE", b"/*", b"*/", b"--", b";", b"@@",
                 b"@", b"?", b"0x", b"\\", b"\xff\xfe", b"JOIN", b"UPDATE", b"SET", b"=", b"ORDER BY", b"\0", b"INSERT INTO"]
        numbers = set()
        for _ in range(2000):
            kind, number = run_sql(sock, b" ".join(rng.choice(words) for _ in range(rng.randrange(1, 30))))
            numbers.add(number)
            if kind is None:
                break
        check("random tokens are answered with errors such as ER_PARSE_ERROR", 1064 in numbers and kind is not None)
        for command in range(0, 256):
            with connect(address) as other:
                login(other)
                body = bytes([command]) + rng.randbytes(rng.randrange(0, 40))
                other.sendall(len(body).to_bytes(3, "little") + b"\0" + body)
                other.close()
        check("every command with noise changes nothing", selects_one(port))
        kind, number = run_sql(sock, b"SELECT '" + b"x" * (70 << 20) + b"'")
        check("a packet over max_allowed_packet gets 1153 or a close", kind is None or number == 1153)
    check("clients are served afterwards", selects_one(port))


def connection_error(address):
    with connect(address) as sock:
        return login(sock)[1]


def test_thousands_of_unfinished_handshakes(cluster, port, address, pid, check):
    before = resident_kb(pid)
    cluster.mysql("SET GLOBAL connect_timeout = 600")  # Their expiry must not fall into the measurement.
    idle = [connect(address) for _ in range(IDLE_CONNECTIONS)]
    check(f"{IDLE_CONNECTIONS} unfinished handshakes do not keep others out", selects_one(port))
    grown = resident_kb(pid) - before
    check(f"each costs at most 64 KB ({grown // (IDLE_CONNECTIONS // 1000)} KB a thousand)",
         grown <= 64 * IDLE_CONNECTIONS)
    check("unfinished handshakes use no processor time", idle_cpu_seconds(pid) < 0.025)
    cluster.mysql("SET GLOBAL connect_timeout = DEFAULT")
    with connect(address) as sock:
        check("an unfinished handshake times out", drain(sock) is not None)
    for sock in idle:
        sock.close()
    check("clients are served afterwards", selects_one(port))


def test_tls_starts_while_the_daemon_is_overloaded(address, pid):
    """Each closed connection needs a task, so a ClientHello arrives before a new task can run."""
    output = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    hello = output.read()
    idle, clients = ([connect(address) for _ in range(count)] for count in (IDLE_CONNECTIONS, 40))
    for sock in clients:
        sock.recv(65536)
    with paused([pid]):
        for sock in idle:
            sock.close()
        for sock in clients:
            sock.sendall(b"\x20\0\0\x01" + 0x000FAE85.to_bytes(4, "little") + bytes(4) + b"\xff" + bytes(23))  # SSLRequest
    for sock in clients:
        time.sleep(0.01)
        sock.sendall(hello)
    for sock in clients:
        with sock:
            assert sock.recv(1) == hello[:1]  # The type of a handshake record.


def test_thousands_of_idle_connections(cluster, port, address, pid, check):
    cluster.mysql("SET GLOBAL connect_timeout = 600")  # Each login's timer fires once, which must not fall into the measurement.
    subprocess.run(["mariadb", *CLIENT_OPTIONS, "-h", "127.0.0.1", "-P", str(port), "-u", "root", "-e",
                    f"SET GLOBAL max_connections = {IDLE_CONNECTIONS - RESERVED_CONNECTIONS}"], check=True, timeout=120)
    before = resident_kb(pid)
    idle = []
    for _ in range(IDLE_CONNECTIONS):
        sock = connect(address)
        if login(sock)[0] != 0:
            break
        idle.append(sock)
    check(f"{len(idle)} of {IDLE_CONNECTIONS} connections are logged in", len(idle) == IDLE_CONNECTIONS)
    check("one more gets 1040", connection_error(address) == 1040)
    grown = resident_kb(pid) - before
    check(f"each costs less than 40 KB ({grown // (len(idle) // 1000 + 1)} KB a thousand)", grown <= 40 * len(idle))
    check("idle connections use no processor time", idle_cpu_seconds(pid) < 0.035)
    check("each is served", all(run_sql(sock, b"SELECT 1")[0] == 1 for sock in idle[::50]))
    for sock in idle:
        sock.close()
    check("clients are served afterwards", wait_until(lambda: selects_one(port)))
    cluster.mysql("SET GLOBAL connect_timeout = DEFAULT")


def test_a_client_waits_while_the_daemon_has_no_descriptors(cluster, address, pid):
    def complaints():
        return log.text().count("cannot accept a client")

    log = cluster.log_mark("sql1")
    wait_until_idle([pid])  # A new daemon generates its keys first.
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (1, limits[1]))  # With 0, poll() would fail too.
    try:
        sock = connect(address)
        assert wait_until(complaints)
        before = cpu_seconds(pid)
        time.sleep(1)
        used = cpu_seconds(pid) - before
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    with sock:
        assert login(sock)[0] == 0
    assert complaints() == 1
    assert used < 0.1


def test_a_peer_waits_while_the_daemon_has_no_descriptors(cluster, pid):
    wait_until_idle([pid])
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (1, limits[1]))
    try:
        sock = connect(os.path.join(cluster.data, "sql1", "peer.sock"))
        before = cpu_seconds(pid)
        time.sleep(1)
        used = cpu_seconds(pid) - before
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    with sock:
        sock.shutdown(socket.SHUT_WR)
        assert sock.recv(1) == b""  # The daemon can close the connection only after it has accepted it.
    assert used < 0.1


def test_the_daemon_has_not_restarted(cluster):
    assert cluster.pid("sql1") == cluster.first_pid
