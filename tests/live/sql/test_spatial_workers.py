"""Tests of the processes in which GEOS and PROJ run (sql/expr/geometry/README.md)."""
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pymysql
import pytest

from live import Cluster, wait_until

SHORT = "SELECT ST_Area(ST_ConvexHull(MULTIPOINT(POINT(0, 0), POINT(4, 0), POINT(0, 4))))"
# It compares more than a billion pairs of points.
ENDLESS = "SELECT ST_IsSimple(CAST(ST_LineInterpolatePoints(LINESTRING(POINT(0, 0), POINT(9, 0)), 2e-5) AS GEOMETRYCOLLECTION))"


@pytest.fixture
def server():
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
