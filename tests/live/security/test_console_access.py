"""Attacks the web console: wrong addresses, other sites, guessed passwords, former accounts and slow clients."""
import contextlib
import os
import re
import socket
import subprocess
import sys
import time

import pytest

from console import Console
from live import EMBEDDED, ROOT, Cluster, output_of, wait_until


@pytest.fixture(scope="module")
def url(cluster):
    return cluster.console_url()


def code_of(reply):
    return reply.status, reply.body["error"]["code"]


def test_nothing_but_the_pages_is_served_without_a_login(url):
    stranger = Console(url)
    assert stranger.ok("/api/session")["user"] is None
    for cookie in (None, f"__Host-tessera-{stranger.port}=", f"__Host-tessera-{stranger.port}={'0' * 64}"):
        stranger.cookie = cookie
        assert stranger.request("/api/sql", {"sql": "SELECT 1"}).status == stranger.request("/api/health").status == 401


def test_the_cookie_is_protected_and_ends_with_the_logout(url):
    console = Console(url)
    attributes = console.try_login().headers["Set-Cookie"].split("; ")
    assert {"Secure", "HttpOnly", "SameSite=Strict", "Path=/"} <= set(attributes)
    thief = Console(url, source="127.0.0.5")
    thief.cookie = console.cookie = f"other=1; {console.cookie}; last=2"
    assert thief.ok("/api/session")["user"] is None and console.ok("/api/session")["account"] == "root@localhost"
    cookie = console.cookie
    console.ok("/api/logout", {})
    console.cookie = cookie
    assert console.ok("/api/session")["user"] is None


def test_plain_http_gets_no_api(url):
    console = Console(url).log_in()
    assert console.request("/api/health", plain=True).status == console.try_login(plain=True).status == 403
    reply = console.request("/", plain=True)
    assert (reply.status, reply.headers["Location"]) == (307, f"{url}/")


def test_every_reply_has_a_strict_policy(url):
    for path in ("/", "/api/health", "/nothing"):
        headers = Console(url).request(path).headers
        assert "default-src 'none'" in headers["Content-Security-Policy"] and "unsafe" not in headers["Content-Security-Policy"]
        assert headers["X-Content-Type-Options"] == "nosniff" and "Access-Control-Allow-Origin" not in headers


@pytest.mark.parametrize("headers", [{"Origin": "https://evil.example"}, {"Origin": "null"}, {"Origin": "https://127.0.0.1:1"},
                                     {"Sec-Fetch-Site": "same-site"}, {"Content-Type": "text/plain"}, {"X-Tessera-Console": None},
                                     {"Host": "evil.example", "Origin": "https://evil.example"}], ids=str)
def test_a_request_from_another_site_is_refused(url, headers):
    console = Console(url).log_in()
    assert console.request("/api/sql", {"sql": "SELECT 1"}, {"Origin": url, "Sec-Fetch-Site": "same-origin"}).status == 200
    assert console.request("/api/sql", {"sql": "SELECT 1"}, headers).status == console.try_login(headers=headers).status == 403


def test_a_rebound_name_gets_no_metrics_and_a_proxy_no_empty_password(url):
    assert Console(url).request("/metrics", headers={"Host": "evil.example:3380"}, plain=True).status == 403
    assert Console(url).request("/metrics", headers={"Host": "localhost:3380"}, plain=True).status == 200
    assert Console(url).try_login(headers={"X-Forwarded-For": "192.0.2.1"}).status == 403


def test_the_account_is_chosen_by_the_browsers_address(cluster, url):
    cluster.mysql("CREATE USER placed@'127.0.0.3' IDENTIFIED BY 'word' REQUIRE SSL")
    assert Console(url, source="127.0.0.3").log_in("placed", "word").rows("SELECT CURRENT_USER()") == [["placed@127.0.0.3"]]
    reply = Console(url, source="127.0.0.4").try_login("placed", "word")
    assert code_of(reply) == (401, 1045) and "'placed'@'127.0.0.4'" in reply.body["error"]["message"]


def remote_browser_scene():
    """Runs in a private network, in which 192.0.2.1 does not count as this host."""
    output_of(["sh", "-ec", "ip link set lo up; ip address add 192.0.2.1/32 dev lo"])
    with Cluster(*EMBEDDED, "--bind-address", "0.0.0.0") as cluster:
        assert cluster.console_url() == "https://127.0.0.1:3380"
        remote = Console("https://192.0.2.1:3380")
        assert code_of(remote.try_login()) == (401, 1130)
        cluster.mysql("CREATE USER app@'192.0.2.%' IDENTIFIED BY 'word'")
        assert code_of(remote.try_login()) == code_of(remote.try_login(headers={"Host": "localhost"})) == (401, 1045)
        assert remote.log_in("app", "word").rows("SELECT USER()") == [["app@192.0.2.1"]]


def test_a_remote_browser_is_never_root_at_localhost():
    if subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("a network namespace needs root")
    path = os.pathsep.join([os.path.dirname(__file__), f"{ROOT}/tests/live/lib"])
    output_of(["unshare", "--net", sys.executable, "-Bc", "import test_console_access as t; t.remote_browser_scene()"],
              env={**os.environ, "PYTHONPATH": path})


LOGIN_WITH_HEADER = r"""
import socket, struct, sys
with socket.socket(socket.AF_UNIX if sys.argv[1][0] == "/" else socket.AF_INET) as link:
    link.connect(sys.argv[1] if sys.argv[1][0] == "/" else ("127.0.0.1", int(sys.argv[1])))
    link.recv(1000)
    login = struct.pack("<IIB23x", 0x88200, 1 << 20, 255) + b"far\0\0caching_sha2_password\0"
    link.sendall(b"PROXY TCP4 192.0.2.7 0.0.0.0 99 0\r\n" + struct.pack("<I", len(login) | 1 << 24) + login)
    print("admitted" if link.recv(1000)[4:5] == b"\0" else "refused")
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="a second user needs root")
def test_only_the_clusters_own_user_may_name_another_address():
    with Cluster(*EMBEDDED, "--no-console") as cluster:
        os.chmod(cluster.directory, 0o755)
        path = f"{cluster.directory}/mysql.sock"
        cluster.mysql("CREATE USER far@'192.0.2.7'; CREATE USER other IDENTIFIED BY 'word'")
        cluster.tool("down")
        cluster.tool("up", "--background", "--socket", path)
        program = ["/usr/bin/python3", "-c", LOGIN_WITH_HEADER]
        assert output_of([*program, path]) == "admitted\n"
        assert output_of([*program, path], user=65534) == output_of([*program, str(cluster.port)]) == "refused\n"


def test_privileges_apply(cluster, url):
    cluster.mysql("CREATE USER plain, watcher; CREATE ROLE watching; GRANT PROCESS ON *.* TO watching; GRANT watching TO watcher;"
                  "SET DEFAULT ROLE watching TO watcher; GRANT SELECT ON `x PROCESS ON *.* TO y`.* TO plain")
    plain = Console(url).log_in("plain")
    assert plain.sql("SELECT * FROM mysql.user")["error"]["code"] == 1142
    assert plain.health()["is_reduced"] and cluster.data not in str(plain.health())
    assert not Console(url).log_in("watcher").health()["is_reduced"]


def test_no_file_of_the_console_can_be_loaded(cluster, url):
    cluster.mysql("SET GLOBAL local_infile = ON; CREATE DATABASE loot; CREATE TABLE loot.t (line TEXT)")
    console = Console(url).log_in()
    assert "error" in console.sql(f"LOAD DATA LOCAL INFILE '{cluster.data}/secret' INTO TABLE loot.t")
    assert console.rows("SELECT * FROM loot.t") == []


@pytest.mark.parametrize("change", ["DROP USER leaver", "ALTER USER leaver ACCOUNT LOCK", "ALTER USER leaver IDENTIFIED BY 'new'"])
def test_a_former_account_loses_its_login(cluster, url, change):
    cluster.mysql("DROP USER IF EXISTS leaver; CREATE USER leaver IDENTIFIED BY 'word'")
    console = Console(url).log_in("leaver", "word")
    cluster.mysql(change)
    assert console.request("/api/sql", {"sql": "SELECT 1"}).status == console.request("/api/health").status == 401


@pytest.mark.slow
def test_an_open_health_page_loses_its_login_too(cluster, url):
    cluster.mysql("CREATE USER viewer")
    console = Console(url).log_in("viewer")
    cluster.mysql("DROP USER viewer")
    assert wait_until(lambda: console.request("/api/health").status == 401)


def test_guessing_is_throttled_for_one_address(url):
    guesser = Console(url, source="127.0.0.66")
    replies = [guesser.try_login("root", f"guess{number}") for number in range(30)]
    assert [reply.status for reply in replies[:10]] == [401] * 10
    assert any(reply.status == 429 and int(reply.headers["Retry-After"]) <= 6 for reply in replies)
    Console(url, source="127.0.0.67").log_in()


@pytest.mark.parametrize("body", [{}, {"user": ""}, {"user": "root\0x"}, {"user": "x" * 200}, {"user": "root", "password": "\0"},
                                  {"user": "root", "password": 0}], ids=lambda body: repr(body)[:40])
def test_a_malformed_login_is_refused(url, body):
    assert Console(url).request("/api/login", body).status == 400


def test_idle_and_hostile_connections_lock_no_one_out(cluster, url):
    console = Console(url).log_in()
    pid, descriptors = cluster.pid("console"), f"/proc/{cluster.pid('console')}/fd"
    with contextlib.ExitStack() as stack:
        for number in range(400):
            link = stack.enter_context(socket.create_connection((console.host, console.port), source_address=(f"127.0.1.{number % 9 + 1}", 0)))
            link.sendall([b"", b"GET / HTTP/1.1\r\nHost: loc", b"\x16\x03\x01\x02\x00\x01", b"\x16junk\r\n\r\n", b"junk\r\n\r\n"][number % 5])
        assert console.rows("SELECT 1") == [["1"]]
        assert len(os.listdir(descriptors)) < 128 + 100
    assert console.request("/api/sql", b" " * (2 << 20)).status == 413
    assert cluster.pid("console") == pid


def statuses_of(url, requests):
    """Sends the bytes without TLS, and returns the status of each reply until the console hangs up."""
    console = Console(url)
    with socket.create_connection((console.host, console.port), timeout=60) as link:
        link.sendall(requests)
        return [int(status) for status in re.findall(rb"HTTP/1.1 (\d+) ", link.makefile("rb").read())]


CHUNKED = b"POST /api/login HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"


@pytest.mark.parametrize("start", [CHUNKED, CHUNKED + b"1;", CHUNKED + b"1\r\nx", CHUNKED + b"0\r\nX: ", b"GET /", b"GET / HTTP/1.1\r\nX: "],
                         ids=["chunk size", "extension", "chunk end", "trailer", "path", "header"])
def test_an_endless_line_is_refused(url, start):
    assert statuses_of(url, start + b"1" * 1_200_000) == [431]
    assert Console(url).ok("/api/session")["user"] is None


def test_pipelined_requests_are_answered_in_order(url):
    rest = b" HTTP/1.1\r\nHost: localhost\r\nCookie: other=" + b"x" * 12_000 + b"\r\n\r\n"
    requests = b"HEAD /metrics" + rest + b"GET /" + rest + b"PUT /metrics" + rest + CHUNKED + b"2\r\n{}\r\n0\r\n\r\n"
    assert statuses_of(url, requests * 5 + b"GET / HTTP/1.0\r\n\r\n") == [200, 307, 405, 403] * 5 + [400]


@pytest.mark.slow
def test_a_trickling_client_is_dropped(url):
    console = Console(url)
    with socket.create_connection((console.host, console.port)) as link, pytest.raises(ConnectionError):
        link.sendall(b"GET / HTTP/1.1\r\nX: ")
        for _ in range(300):
            link.sendall(b"x")
            time.sleep(0.2)
