"""Turns the binlog on and off, and restarts, loses and fills the stream daemons of one machine."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

import ledger
from binlog_dump import Consumer
from binlog_follower import Follower, files_of
from live import EMBEDDED, ROOT, Cluster, wait_until
from small_disk import SmallDisk

POSITION_IS_GONE = 1236


def binlog_of(cluster):
    return json.loads(cluster.tool("status", "--json"))["binlog"]


def await_healthy(cluster):
    assert wait_until(lambda: json.loads(cluster.tool("status", "--json"))["health"] == "healthy", 60), cluster.tool("status")


def cursor_of(cluster):
    return ledger.connect(cluster.port).cursor()


@contextlib.contextmanager
def followed_load(cluster, check):
    """Runs two clients and a consumer, and compares the stream with the table at the end."""
    ledger.create(cluster.port)
    follower, clients = Follower(cluster.port), [ledger.Client(cluster.port, number, pause=0.002) for number in (1, 2)]
    for client in clients:
        client.start()
    assert follower.has_advanced(), follower.error
    yield follower
    assert follower.has_advanced(), follower.error
    ledger.verify(cluster.port, clients, check)
    follower.expect_table(cursor_of(cluster))


def expect_equal_files(cluster, one, other):
    assert wait_until(lambda: files_of(f"{cluster.data}/{one}") == files_of(f"{cluster.data}/{other}") != {})


SLOW_RM = """#!/bin/sh
# Removes one file of a stream node, and then waits for the test.
case "$2" in *stream1) /bin/rm "$2/format-level"; touch {0}/begun; timeout 60 sh -c 'until [ -e {0}/go ]; do sleep 0.05; done';; esac
/bin/rm "$@"; [ -e {0}/go ] && touch {0}/done
"""


def test_commands_work_while_a_stream_node_is_deleted(tmp_path, monkeypatch):
    """STREAM-NODES-3"""
    (tmp_path / "rm").write_text(SLOW_RM.format(tmp_path))
    (tmp_path / "rm").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "1", "--binlog") as cluster:
        cluster.tool("binlog", "off")
        try:
            assert wait_until((tmp_path / "begun").exists)
            cluster.tool("binlog", "on")
        finally:
            (tmp_path / "go").touch()
        assert wait_until((tmp_path / "done").exists)
        assert [path.name for path in pathlib.Path(cluster.data).glob("*stream*")] == ["stream1"]

        # A command has found the directory, which is deleted before the command reads its level.
        other, library = pathlib.Path(cluster.data, "stream9"), tmp_path / "vanishing_level.so"
        other.mkdir(0o700)
        for name in ("format-level", "pid"):
            shutil.copy(f"{cluster.data}/stream1/{name}", other)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/vanishing_level.c"], check=True)
        with monkeypatch.context() as patch:
            patch.setenv("LD_PRELOAD", str(library))
            patch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
            patch.setenv("VANISHING", str(other))
            cluster.tool("binlog", "on")
        assert not other.exists()


def test_a_statement_that_waits_for_a_position_outlasts_the_end_of_the_binlog():
    with Cluster() as cluster, ThreadPoolExecutor() as pool:
        ledger.create(cluster.port)
        cluster.tool("binlog", "on")
        cluster.tool("kill", "stream1")
        row_count = pool.submit(cursor_of(cluster).execute, "SELECT @@gtid_executed")
        assert wait_until(lambda: "Waiting for binlog" in cluster.mysql("SHOW PROCESSLIST"))
        cluster.tool("binlog", "off")
        assert row_count.result() == 1


def test_a_consumer_goes_on_while_stream_daemons_are_killed_and_lose_their_files(check):
    with Cluster("--hosts", "2") as cluster:
        assert "binlog: off" in cluster.tool("binlog", "status")
        cluster.tool("binlog", "on", "--file-size", "16K")
        await_healthy(cluster)
        uuid = binlog_of(cluster)["uuid"]
        with followed_load(cluster, check) as follower:
            cluster.tool("kill", "stream1")
            assert follower.has_advanced(), follower.error
            assert "stream1 is down" in cluster.tool("status")
            cluster.tool("start")
            await_healthy(cluster)
            cluster.tool("kill", "stream2")
            shutil.rmtree(f"{cluster.data}/stream2")
            assert wait_until(lambda: files_of(f"{cluster.data}/stream2"))
            await_healthy(cluster)
        expect_equal_files(cluster, "stream1", "stream2")
        assert binlog_of(cluster)["uuid"] == uuid

        cluster.mysql("PURGE BINARY LOGS TO 'binlog.000002'")
        assert wait_until(lambda: not any("binlog.000001" in files_of(f"{cluster.data}/stream{n}") for n in (1, 2)))

        cluster.tool("binlog", "off")
        assert wait_until(lambda: follower.error) and follower.error.args[0] == POSITION_IS_GONE
        assert wait_until(lambda: not any(name.startswith("stream") for name in os.listdir(cluster.data)))
        await_healthy(cluster)


def test_an_embedded_server_keeps_its_binlog_across_a_crash():
    with Cluster(*EMBEDDED, "--binlog") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT PRIMARY KEY); INSERT INTO d.t VALUES (1); SHOW BINARY LOG STATUS")
        before = list(Consumer(cluster.port).from_gtids(""))
        cluster.restart()
        cluster.mysql("INSERT INTO d.t VALUES (2); SHOW BINARY LOG STATUS")
        assert list(Consumer(cluster.port).from_gtids(""))[:len(before)] == before
        assert "after transaction 4" in cluster.tool("binlog", "status")


@pytest.mark.slow
@pytest.mark.real_timeouts
def test_the_binlog_survives_failovers_restarts_and_scaling(check):
    with Cluster("--storage", "4", "--hosts", "2", "--binlog") as cluster:
        await_healthy(cluster)
        uuid = binlog_of(cluster)["uuid"]
        with followed_load(cluster, check) as follower:
            for node in ("store1", "store4", "meta1", "store2", "stream2"):
                cluster.tool("kill", node)
                assert follower.has_advanced(), (node, follower.error)
                cluster.tool("start")
                await_healthy(cluster)
            cluster.tool("pause", "stream1")
            assert follower.has_advanced(), follower.error
            cluster.tool("resume", "stream1")
            for count in ("6", "2"):
                cluster.tool("scale", "--storage", count)
                assert follower.has_advanced(), follower.error
        for restart in (lambda: cluster.tool("restart", "--rolling"), lambda: cluster.tool("restart"), cluster.restart):
            restart()
            await_healthy(cluster)
            Follower(cluster.port).expect_table(cursor_of(cluster))
        expect_equal_files(cluster, "stream1", "stream2")
        assert binlog_of(cluster)["uuid"] == uuid


@pytest.mark.slow
def test_the_loss_of_the_only_stream_node_begins_a_new_stream():
    with Cluster("--binlog") as cluster:
        ledger.create(cluster.port)
        follower, before = Follower(cluster.port), binlog_of(cluster)
        cluster.tool("kill", "stream1")
        shutil.rmtree(f"{cluster.data}/stream1")
        assert wait_until(lambda: follower.error) and follower.error.args[0] == POSITION_IS_GONE
        await_healthy(cluster)
        assert binlog_of(cluster)["uuid"] != before["uuid"]
        for dump in (lambda consumer: consumer.from_position("binlog.000001", 4), lambda consumer: consumer.from_gtids(f"{before['uuid']}:1")):
            with pytest.raises(pymysql.err.MySQLError, match=str(POSITION_IS_GONE)):
                list(dump(Consumer(cluster.port)))


@pytest.mark.slow
def test_a_recovered_cluster_begins_a_new_stream():
    with Cluster("--binlog") as cluster:
        ledger.create(cluster.port)
        uuid = binlog_of(cluster)["uuid"]
        cluster.tool("down")
        shutil.rmtree(f"{cluster.data}/meta1")
        cluster.tool("recover")
        cluster.up()
        await_healthy(cluster)
        assert binlog_of(cluster)["uuid"] != uuid and "binlog2.000001" in cluster.mysql("SHOW BINARY LOGS")
        cluster.mysql("INSERT INTO ledger.pair VALUES (0, 0), (1, 0)")
        with pytest.raises(pymysql.err.MySQLError, match=str(POSITION_IS_GONE)):  # This consumer lacks the recovered tables (S10).
            list(Consumer(cluster.port).from_gtids(""))
        Follower(cluster.port, f"{binlog_of(cluster)['uuid']}:1").expect_table(cursor_of(cluster))


@pytest.mark.slow
def test_an_embedded_server_keeps_its_binlog_when_it_becomes_a_cluster():
    with Cluster(*EMBEDDED, "--binlog") as cluster:
        ledger.create(cluster.port)
        uuid = binlog_of(cluster)["uuid"]
        cluster.tool("scale", "--storage", "2")
        await_healthy(cluster)
        cluster.mysql("INSERT INTO ledger.pair VALUES (0, 0), (1, 0)")
        Follower(cluster.port).expect_table(cursor_of(cluster))
        assert binlog_of(cluster)["uuid"] == uuid


@pytest.mark.slow
def test_files_are_purged_by_size_and_by_age(check):
    with Cluster() as cluster:
        cluster.tool("binlog", "on", "--file-size", "16K", "--keep-size", "128K")
        with followed_load(cluster, check):
            assert wait_until(lambda: binlog_of(cluster)["first_file"] > 1, 60)
        assert wait_until(lambda: 96 << 10 < sum(map(len, files_of(f"{cluster.data}/stream1").values())) <= 128 << 10)
        oldest = min(files_of(f"{cluster.data}/stream1"))
        cluster.tool("restart", "stream1")
        os.remove(f"{cluster.data}/stream1/{oldest}")
        with pytest.raises(pymysql.err.MySQLError, match=str(POSITION_IS_GONE)):
            list(Consumer(cluster.port).from_position(oldest, 4))
        assert wait_until(lambda: oldest not in cluster.mysql("SHOW BINARY LOGS"))
        cluster.tool("binlog", "on", "--keep", "1s")
        assert wait_until(lambda: len(files_of(f"{cluster.data}/stream1")) == 1)


@pytest.mark.slow
def test_a_full_disk_stops_neither_the_commits_nor_the_stream(check):
    with SmallDisk("tmpfs", 128) as disk, Cluster() as cluster:
        cluster.tool("binlog", "on", "--file-size", "1M")
        cluster.tool("stop", "stream1")
        disk.take(f"{cluster.data}/stream1")
        cluster.tool("start")
        with followed_load(cluster, check) as follower:
            disk.fill()
            assert wait_until(lambda: "nearly full" in cluster.tool("binlog", "status", check=False))
            assert follower.has_advanced(), follower.error
            disk.empty()
            await_healthy(cluster)
        cluster.restart()
        await_healthy(cluster)
        Follower(cluster.port).expect_table(cursor_of(cluster))
