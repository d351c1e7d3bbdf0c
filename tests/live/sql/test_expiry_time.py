"""Tests that expiry agrees with snapshots and with the order of commits (X17), and survives a wrong clock (X21)."""
import contextlib
import os
import subprocess

import pymysql
import pytest

from expiring import FUTURE, PAST, TTL, is_purged, release_purge, stored_count
from live import ROOT, Cluster, free_port, wait_until
from queries import error_of, run
from replica import connect, run_all, value
from resp import Client

ER_DUP_ENTRY, ER_LOCK_DEADLOCK = 1062, 1213
LEVELS = ["READ-UNCOMMITTED", "READ-COMMITTED", "REPEATABLE-READ", "SERIALIZABLE"]
RENEW = f"UPDATE e SET t = {FUTURE} WHERE id = 1"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "8", "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql(f"CREATE DATABASE d; CREATE TABLE d.e (id INT PRIMARY KEY, seat INT, t DATETIME(6), KEY (seat)) {TTL}")
        yield cluster


@pytest.fixture
def sessions(ports):
    with connect(ports[0], database="d") as ann, connect(ports[1], database="d") as bob:
        yield ann, bob


def run_before_expiry(sessions, level, of_ann, of_bob="DO 0"):
    """Runs the statements while row 1 holds seat 7, and then waits until its original time has passed.

    If the machine was too slow for that, it tries again with a longer life.
    """
    ann, bob = sessions
    for life_ms in (200, 1000, 5000, 25000):
        run_all(ann, f"ROLLBACK\nSET transaction_isolation = '{level}'")
        run_all(bob, f"DELETE FROM e\nSET @t = UTC_TIMESTAMP(6) + INTERVAL {life_ms}000 MICROSECOND\nINSERT e VALUES (1, 7, @t)")
        with contextlib.suppress(pymysql.OperationalError):
            run_all(ann, of_ann)
            run_all(bob, of_bob)
            if value(bob, "SELECT UTC_TIMESTAMP(6) < @t"):
                assert wait_until(lambda: value(bob, "SELECT UTC_TIMESTAMP(6) > @t + INTERVAL 1000 MICROSECOND"), 60)
                return
    pytest.fail("the statements did not succeed within the row's life")


@pytest.mark.parametrize("begin", ["START TRANSACTION WITH CONSISTENT SNAPSHOT", "BEGIN\nSELECT * FROM plain"])
def test_a_snapshot_has_a_row_that_was_renewed_after_it(sessions, begin):
    run(sessions[0], "CREATE TABLE IF NOT EXISTS plain (id INT)")
    run_before_expiry(sessions, "REPEATABLE-READ", begin, RENEW)
    for condition in ("TRUE", "id = 1", "seat = 7"):
        assert run(sessions[0], f"SELECT id FROM e WHERE {condition}") == ((1,),)


@pytest.mark.parametrize("level", LEVELS)
def test_an_older_transaction_neither_sees_nor_renews_a_second_hold(sessions, level):
    ann, bob = sessions
    run_before_expiry(sessions, level, "BEGIN\nSELECT * FROM e WHERE id = 99")
    run(bob, f"INSERT e VALUES (2, 7, {FUTURE})")
    assert run(ann, "SELECT id FROM e") == ((1 if level == "REPEATABLE-READ" else 2,),)
    assert run(ann, "SELECT id FROM e FOR UPDATE") == ((2,),)
    run_all(ann, f"{RENEW}\nCOMMIT")
    assert run(bob, "SELECT id FROM e") == ((2,),)


@pytest.mark.parametrize("level, renewal", zip(LEVELS, [RENEW, "UPDATE e SET t = NULL, id = 5", RENEW,
                                                        "INSERT e VALUES (1, 7, NULL) ON DUPLICATE KEY UPDATE t = NULL"]))
def test_a_renewal_cannot_commit_after_the_row_has_expired(sessions, level, renewal):
    ann, bob = sessions
    run_before_expiry(sessions, level, f"BEGIN\n{renewal}")
    assert not run(bob, "SELECT id FROM e")
    with pytest.raises(pymysql.OperationalError, match=f"{ER_LOCK_DEADLOCK}.*has expired"):
        run(ann, "COMMIT")
    assert not run(bob, "SELECT id FROM e")


@pytest.mark.parametrize("level", ["REPEATABLE-READ", "SERIALIZABLE"])
def test_another_change_commits_after_the_row_has_expired(sessions, level):
    run_before_expiry(sessions, level, "BEGIN\nUPDATE e SET seat = 8\nINSERT e VALUES (2, 7, NULL)")
    run(sessions[0], "COMMIT")
    assert run(sessions[1], "SELECT id FROM e") == ((2,),)


@pytest.mark.parametrize("level", LEVELS[:3])
def test_a_transaction_finds_its_locked_row_again(sessions, level):
    ann, bob = sessions
    run_before_expiry(sessions, level, "BEGIN\nSELECT * FROM e WHERE seat = 7 FOR UPDATE")
    run_all(ann, "UPDATE e SET seat = 8 WHERE id = 1\nINSERT e SELECT 2, seat, NULL FROM e\nCOMMIT")
    assert run(bob, "SELECT id, seat FROM e") == ((2, 8),)


@pytest.mark.parametrize("level", LEVELS)
def test_a_late_renewal_of_a_locked_row_is_not_lost_silently(sessions, level):
    run_before_expiry(sessions, level, "BEGIN\nSELECT * FROM e WHERE id = 1 FOR UPDATE")
    assert error_of(sessions[0], RENEW) == ER_LOCK_DEADLOCK


@pytest.mark.parametrize("use", ["SELECT seat FROM e WHERE id = 1", "UPDATE e SET seat = 7 WHERE id = 1"])
def test_a_serializable_transaction_cannot_commit_after_seeing_two_holds(sessions, use):
    ann, bob = sessions
    run_before_expiry(sessions, "SERIALIZABLE", f"BEGIN\n{use}")
    run(bob, f"INSERT e VALUES (2, 7, {FUTURE})")
    assert run(ann, "SELECT id FROM e ORDER BY id") == ((1,), (2,)), "its reads are repeatable"
    assert error_of(ann, "COMMIT") == ER_LOCK_DEADLOCK


def test_a_wrong_clock_deletes_nothing_and_is_reported(tmp_path, monkeypatch):
    library, port = str(tmp_path / "wrong_clock.so"), free_port()
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, os.path.join(ROOT, "tests/live/programs/wrong_clock.c")], check=True)
    monkeypatch.setenv("WRONG_CLOCKS", str(tmp_path))
    monkeypatch.setenv("LD_PRELOAD", library)
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    with Cluster("--redis-port", str(port)) as skewed, connect(skewed.port) as ann, Client(port) as redis:
        run_all(ann, f"CREATE DATABASE d\nUSE d\nCREATE TABLE e (id INT PRIMARY KEY, t DATETIME, KEY (t)) {TTL}\n"
                     "INSERT e VALUES (1, UTC_TIMESTAMP() + INTERVAL 1 HOUR)")
        assert redis("SET", "k", "v", "EX", 3600) == "OK"
        release_purge(ann)
        switch = tmp_path / str(skewed.pid("sql1"))
        switch.touch()
        assert error_of(ann, "INSERT e VALUES (1, NULL)") == ER_DUP_ENTRY
        assert wait_until(lambda: "7200 s ahead" in " ".join(skewed.tool("status").split()))
        run_all(ann, f"ALTER TABLE e COMMENT 'NDB_TABLE=TTL=1@t'\nINSERT e VALUES (2, {PAST})")
        assert is_purged(ann, "e") and stored_count(ann, "e") == 1
        assert redis("GET", "k") == b"v"
        assert "sql1 is 7200 s ahead" in skewed.tool("logs", "meta1")
        switch.unlink()
        assert wait_until(lambda: "ahead" not in skewed.tool("status"))
