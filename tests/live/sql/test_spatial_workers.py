"""Tests of the processes in which GEOS and PROJ run (sql/expr/geometry/README.md)."""
import contextlib
import ctypes
import errno
import os
import re
import signal
import socket
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pymysql
import pytest

from live import ROOT, TOOL, Cluster, wait_until

SHORT = "SELECT ST_Area(ST_ConvexHull(MULTIPOINT(POINT(0, 0), POINT(4, 0), POINT(0, 4))))"
# It compares more than a billion pairs of points.
ENDLESS = "SELECT ST_IsSimple(CAST(ST_LineInterpolatePoints(LINESTRING(POINT(0, 0), POINT(9, 0)), 2e-5) AS GEOMETRYCOLLECTION))"


@pytest.fixture
def server(monkeypatch):
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "hidden")
    with ThreadPoolExecutor(4) as threads, Cluster("--embedded", "--memory", "512M") as cluster:
        cluster.threads, cluster.daemon = threads, cluster.pid("sql1")
        yield cluster


def workers(server):
    return [int(pid) for pid in Path(f"/proc/{server.daemon}/task/{server.daemon}/children").read_text().split()]


def start(server, sql, user="root"):
    """Returns the id of a new connection, and a future of the statement's value or error number."""
    connection = pymysql.connect(host="127.0.0.1", port=server.port, user=user, read_timeout=100)

    def run():
        with connection, connection.cursor() as cursor:
            try:
                cursor.execute(sql)
                return cursor.fetchone()[0]
            except pymysql.MySQLError as error:
                return error.args[0]

    return connection.thread_id(), server.threads.submit(run)


def test_long_calls_can_be_killed_and_leave_a_worker_to_other_accounts(server):
    assert workers(server) == []
    server.mysql("CREATE USER guest")
    calls = [start(server, ENDLESS, "guest") for _ in range(3)]
    assert wait_until(lambda: len(workers(server)) == 3)
    busy = set(workers(server))
    _, queued = start(server, SHORT, "guest")
    assert server.mysql(SHORT, "-N").strip() == "8"
    assert not queued.done()
    for connection_id, call in calls:
        server.mysql(f"KILL QUERY {connection_id}")
        assert (call.result(), queued.result()) == (1317, 8)
    assert wait_until(lambda: not busy & set(workers(server)))
    assert "libgeos" not in Path(f"/proc/{server.daemon}/maps").read_text()


def test_the_death_of_a_worker_fails_one_statement(server):
    _, call = start(server, ENDLESS)
    assert wait_until(lambda: workers(server))
    os.kill(workers(server)[0], signal.SIGKILL)
    assert call.result() == 3035
    assert start(server, SHORT)[1].result() == 8
    assert wait_until(lambda: "has died with signal 9" in Path(server.data, "sql1/tessera.log").read_text())


def test_a_worker_is_not_pinned_with_the_event_loop(server):
    processors = os.sched_getaffinity(0)
    os.sched_setaffinity(server.daemon, {min(processors)})
    assert start(server, SHORT)[1].result() == 8
    assert [os.sched_getaffinity(pid) for pid in workers(server)] == [processors]


def test_the_memory_of_a_worker_counts_against_its_statement(server):
    if "san.so" in Path(f"/proc/{server.daemon}/maps").read_text():
        pytest.skip("a sanitizer needs unlimited address space")
    circles = """SELECT ST_NumGeometries(ST_Buffer(ST_LineInterpolatePoints(LINESTRING(POINT(0, 0), POINT(9, 0)), 0.5), 1,
                 ST_Buffer_Strategy('point_circle', 65536)))"""
    server.mysql("CREATE USER guest; SET GLOBAL connection_memory_limit = 7000000")
    assert start(server, circles)[1].result() == 2
    assert start(server, circles.replace("0.5", "0.004"), "guest")[1].result() == 4082
    assert start(server, SHORT, "guest")[1].result() == 8
    assert "has died" not in Path(server.data, "sql1/tessera.log").read_text()


def test_a_worker_has_a_filter_and_no_secrets(server):
    def filter_count(pid):
        return int(re.search(r"Seccomp_filters:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1])

    assert start(server, SHORT)[1].result() == 8
    worker, = workers(server)
    assert filter_count(worker) == filter_count(server.daemon) + 1
    # Only a process with CAP_SYS_PTRACE may look into a worker.
    with contextlib.suppress(PermissionError):
        assert [b"=hidden" in Path(f"/proc/{pid}/environ").read_bytes() for pid in (server.daemon, worker)] == [True, False]
        assert sorted(os.listdir(f"/proc/{worker}/fd")) == ["0", "1", "2"]


def run_worker(**options):
    """Asks a new worker whether a point is valid. Returns its exit status, its reply and its log."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        point = struct.pack("<BIdd", 1, 1, 0, 0)
        ours.sendall(struct.pack("=4I64x", 8, len(point), 0, 0) + point)
        ours.shutdown(socket.SHUT_WR)
        done = subprocess.run([f"{TOOL}-spatial", "1"], stdin=theirs, stderr=subprocess.PIPE, text=True, timeout=100, check=False, **options)
        theirs.shutdown(socket.SHUT_WR)
        return done.returncode, ours.recv(4096, socket.MSG_WAITALL), done.stderr


def test_an_exploited_worker_reaches_nothing(tmp_path):
    library = str(tmp_path / "exploited_geos.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/exploited_geos.c"], check=True)
    status, reply, _ = run_worker(env={**os.environ, "LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0"})
    *calls, log = reply.decode().splitlines()
    assert status == 0 and calls
    assert [call for call in calls if not call.endswith(" refused")] == []
    assert log == "log refused" or re.search(rb"__[at]san_init", Path(f"{TOOL}-spatial").read_bytes())


def test_a_worker_without_a_filter_does_not_serve():
    allow, refuse, equals, pr_set_seccomp = 0x7FFF0000, 0x50000 | errno.EPERM, 4, 22
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    outer = ctypes.c_void_p(seccomp.seccomp_init(allow))

    def run_without(call, *conditions):
        assert seccomp.seccomp_rule_add_array(outer, refuse, seccomp.seccomp_syscall_resolve_name(call), len(conditions), b"".join(conditions)) == 0
        return run_worker(preexec_fn=lambda: seccomp.seccomp_load(outer))

    # systemd's @system-service lacks this call, but prctl can install a filter too.
    assert run_without(b"seccomp") == (0, struct.pack("=IIB", 0, 1, 1), "")
    status, reply, log = run_without(b"prctl", struct.pack("=IIQQ", 0, equals, pr_set_seccomp, 0))
    assert (status, reply) == (1, b"")
    assert "cannot confine itself" in log
