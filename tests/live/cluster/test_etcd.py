"""Tests the configuration store on a real etcd, and `tessera up --etcd`."""
import contextlib
import http.server
import json
import os
import pathlib
import socket
import subprocess
import threading

import pytest

from etcd import Etcd, make_certificates, needs_etcd
from live import BUILD, TOOL, Cluster, free_port, paused, wait_until

pytestmark = [needs_etcd, pytest.mark.real_timeouts]

SUITE = os.path.join(BUILD, "tests", "unit", "server", "test_driver_config_store")


@pytest.fixture(scope="module")
def plain():
    with Etcd() as etcd:
        yield etcd


@pytest.fixture(scope="module")
def secure():
    with Etcd(3, tls=True) as etcd:
        yield etcd


def run_suite(name, urls, files=(), hedge_ms=5000):
    """Runs one suite of test_config_store.c, and returns its output. A long hedge_ms keeps a slow
    machine from turning a refusal into an unknown outcome."""
    variables = {"URLS": ",".join(urls), "HEDGE_MS": str(hedge_ms), **dict(zip(("CA", "CERT", "KEY"), files))}
    run = subprocess.run([SUITE, "--jobs=1", f"--filter={name}/*"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                         env={**os.environ, **{f"TEST_ETCD_{key}": value for key, value in variables.items()}}, timeout=300, check=False)
    assert run.returncode == 0 and "Tested: 0" not in run.stdout, run.stdout
    return run.stdout


@contextlib.contextmanager
def fake_member(answer):
    """Yields the URL of a server that replies with answer(path, body), or hangs up if that is None."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            reply = answer(self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            with contextlib.suppress(OSError):
                self.wfile.write(b"" if reply is None else b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(reply), reply))

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_the_suite_of_both_stores_passes_over_http(plain):
    run_suite("config_store", [plain.urls[0].replace("127.0.0.1", "localhost")])


def test_the_suite_of_both_stores_passes_over_tls_when_the_first_member_is_down(secure):
    run_suite("config_store", [f"https://127.0.0.1:{free_port()}", *secure.urls], secure.files)


def test_the_history_is_compacted(plain):
    revision = plain.call("kv/range", {"key": "AA=="})["header"]["revision"]
    run_suite("etcd_history", plain.urls)
    assert wait_until(lambda: "compacted" in plain.call("kv/range", {"key": "AA==", "revision": revision}).get("message", ""))


def test_a_lost_reply_never_makes_a_change_twice(plain):
    def answer(path, body):
        reply = json.dumps(plain.call(path.removeprefix("/v3/"), body)).encode()
        return None if path.endswith("txn") else reply

    with fake_member(answer) as url:
        run_suite("etcd_lost_replies", [url, *plain.urls], hedge_ms=1000)


def test_a_silent_member_is_skipped(plain):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        run_suite("etcd_silent_member", [f"http://127.0.0.1:{silent.getsockname()[1]}", *plain.urls], hedge_ms=500)


HEADER = b'{"header": {"cluster_id": "1", "revision": "1"}, '


@pytest.mark.parametrize("reply", [b"", b"[", b"{}", HEADER + b'"kvs": [{"key": "!"}]}', HEADER + b'"more": "%s"}' % (b"a" * (5 << 20))],
                         ids=["empty", "not JSON", "no header", "foreign key", "too large"])
def test_an_invalid_reply_is_an_error(reply):
    with fake_member(lambda *_: reply) as url:
        run_suite("etcd_broken", [url], hedge_ms=20)


def test_both_sides_check_the_certificates(secure, tmp_path):
    ca, cert, key = secure.files
    other_ca, other_cert, other_key = make_certificates(tmp_path)
    run_suite("etcd_unreachable", [f"https://127.0.0.1:{free_port()}"], secure.files, hedge_ms=20)
    run_suite("etcd_unreachable", secure.urls, (other_ca, cert, key), hedge_ms=20)
    run_suite("etcd_unreachable", [secure.urls[0].replace("127.0.0.1", "localhost")], secure.files, hedge_ms=20)
    run_suite("etcd_broken", secure.urls, (ca, other_cert, other_key), hedge_ms=20)


@pytest.mark.parametrize("options, message", [
    (["--etcd=10.0.0.1:2379"], "URLs of the form"),
    (["--etcd=http://127.0.0.1:1,"], "URLs of the form"),
    (["--etcd-prefix=/a/"], "need --etcd"),
    (["--etcd=https://127.0.0.1:1", "--etcd-cert=/a"], "together"),
    (["--etcd=http://127.0.0.1:1", "--etcd-ca=/a"], "https://"),
    (["--etcd=https://127.0.0.1:1", "--etcd-ca=/no/such/file"], "cannot be read"),
    (["--etcd=http://127.0.0.1:1", "--embedded"], "cannot be combined"),
    (["--etcd=http://127.0.0.1:1", "--timeout=3", "--port=0"], "cannot use etcd at http://127.0.0.1:1: cannot connect"),
])
def test_wrong_options_are_explained(options, message, tmp_path):
    run = subprocess.run([TOOL, "up", "--background", "--data", tmp_path / "data", *options], capture_output=True, text=True, timeout=120, check=False)
    assert run.returncode == 1 and message in run.stdout + run.stderr, run
    assert not (tmp_path / "data").exists()


def test_a_cluster_fails_over_while_the_leader_of_etcd_is_silent(secure):
    with Cluster(*secure.options()) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3)")
        assert not list(pathlib.Path(cluster.data).glob("*/meta.sqlite"))
        assert wait_until(lambda: "etcd: 3 of 3 members are healthy" in cluster.tool("status"))
        assert wait_until(lambda: cluster.tool("status").startswith("The cluster is healthy"))

        assert wait_until(lambda: secure.leader() is not None)
        leader = secure.leader() or 0
        with paused([secure.processes[leader].pid]):
            cluster.tool("kill", "store1")
            assert wait_until(lambda: "ERROR" not in cluster.mysql("REPLACE INTO d.t VALUES (4), (5), (6), (7)", check=False))
            assert wait_until(lambda: f"meta1 cannot use etcd at {secure.urls[leader]}" in cluster.tool("status"))

        cluster.tool("down")
        assert "cannot change" in cluster.tool("up", "--etcd-prefix=/other/", check=False)
        cluster.tool("up", "--background", "--etcd", ",".join(secure.urls[1:]))
        assert cluster.mysql("SELECT COUNT(*) FROM d.t", "-N") == "7\n"
        assert wait_until(lambda: "etcd: 2 of 2 members" in cluster.tool("status"))


def test_a_cluster_serves_without_etcd_and_recovers_a_lost_placement():
    with Etcd() as etcd, Cluster(*etcd.options()) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
        etcd.kill(0)
        cluster.mysql("INSERT INTO d.t VALUES (1), (2), (3)")
        assert wait_until(lambda: "No member is healthy" in cluster.tool("status"))
        cluster.mysql("INSERT INTO d.t VALUES (4)")
        etcd.start(0)
        cluster.tool("restart", "store1")
        cluster.tool("down")
        assert "deleted" in etcd.call("kv/deleterange", {"key": "AA==", "range_end": "AA=="})
        assert "tessera recover" in cluster.tool("up", "--background", check=False)
        cluster.tool("recover")
        cluster.up()
        assert cluster.mysql("SELECT COUNT(*) FROM d.t", "-N") == "4\n"
