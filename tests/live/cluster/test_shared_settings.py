"""Tests that persisted variables, roles and grants are the same on two SQL daemons, both
immediately and after a daemon restarts."""
import subprocess
import time

import pymysql
import pytest

from commands import at, attempt
from live import CLIENT_OPTIONS, Cluster
from queries import error_of, run

PATIENCE = 30


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT)")
        yield cluster


def run_sql(port, sql, user="root"):
    command = ["mariadb", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{port}", f"-u{user}", "-N", "--batch"]
    return subprocess.run(command, input=sql, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout.strip()


def same(port, sql, wanted, user="root"):
    got = run_sql(port, sql, user)
    assert got == wanted, f"{sql}: {got!r}, not {wanted!r}"


def test_set_persist_applies_to_both_daemons(ports):
    first, second = ports
    for n in range(5):
        same(first, f"SET PERSIST long_query_time = {n + 1}", "")
        same(second, "SELECT @@long_query_time", f"{n + 1}.000000")


def test_init_connect_runs_for_ordinary_accounts_on_both_daemons(ports):
    first, second = ports
    same(first, "CREATE TABLE d.visits (name TEXT); CREATE USER guest, stranger, lapsed; GRANT INSERT ON d.visits TO guest;"
                "ALTER USER lapsed PASSWORD EXPIRE;"
                "SET GLOBAL init_connect = 'SELECT 1; INSERT INTO d.visits VALUES (CURRENT_USER()); SET @place = DATABASE()'", "")
    try:
        with pymysql.connect(host="127.0.0.1", port=second, user="guest", database="d") as guest:
            assert run(guest, "SELECT @place") == (("d",),)
            assert error_of(guest, "DO 1; DO 2") == 1064
        refusal = run_sql(second, "DO 1", "stranger")
        assert "ERROR 1184" in refusal and "init_connect command failed with error 1142" in refusal
        assert "ERROR 1820" in attempt("mariadb", *at(second, "lapsed"), "--connect-expired-password", "-e", "DO 1").stdout
        same(second, "SELECT name FROM d.visits", "guest@%")
    finally:
        same(first, "SET GLOBAL init_connect = DEFAULT", "")
    same(second, "SELECT 2", "2", "stranger")
    same(first, "DROP USER guest, stranger, lapsed; DROP TABLE d.visits", "")


def test_a_restarted_daemon_loads_the_persisted_values(cluster, ports):
    """SET PERSIST_ONLY takes effect only in the daemon that restarts."""
    first, second = ports
    same(first, "SET PERSIST long_query_time = 5", "")
    same(second, "SET PERSIST_ONLY wait_timeout = 1234; SET GLOBAL long_query_time = 77; SELECT @@GLOBAL.wait_timeout", "28800")
    cluster.crash("sql2")
    end = time.monotonic() + PATIENCE
    while run_sql(second, "SELECT @@GLOBAL.wait_timeout, @@GLOBAL.long_query_time") != "1234\t5.000000":
        assert time.monotonic() < end, "the new daemon has other values"
        time.sleep(0.1)
    same(first, "SELECT @@GLOBAL.wait_timeout", "28800")


def test_role_changes_apply_to_the_other_daemon_at_once(ports):
    first, second = ports
    same(first, "CREATE ROLE r; CREATE USER ann; GRANT SELECT ON d.* TO r", "")
    for _ in range(5):
        same(first, "GRANT r TO ann; SET DEFAULT ROLE r TO ann", "")
        same(second, "SELECT CURRENT_ROLE(), COUNT(*) FROM d.t", "`r`@`%`\t0", "ann")
        same(first, "REVOKE r FROM ann", "")
        assert "1142" in run_sql(second, "SELECT COUNT(*) FROM d.t", "ann"), "a role that was revoked is in force"


def test_concurrent_grants_on_both_daemons_are_all_kept(ports):
    """An account is stored as one object, so a concurrent change could overwrite the other daemon's
    grant."""
    first, second = ports
    same(first, "CREATE USER bob; " + "".join(f"CREATE TABLE d.a{n} (a INT); CREATE TABLE d.b{n} (a INT);" for n in range(20)), "")
    grants = [subprocess.Popen(["mariadb", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{port}", "-uroot", "-e",
                                "".join(f"GRANT SELECT ON d.{name}{n} TO bob;" for n in range(20))])
              for port, name in ((first, "a"), (second, "b"))]
    assert [grant.wait(60) for grant in grants] == [0, 0], "a GRANT failed"
    same(first, "SELECT COUNT(*) FROM mysql.tables_priv WHERE user = 'bob'", "40")


def test_uuid_short_rises_on_each_daemon_and_never_repeats(cluster):
    def draw():
        query = "SELECT " + ", ".join(["UUID_SHORT()"] * 100)
        return [[int(value) for value in run_sql(port, query).split()] for port in cluster.sql_ports()]

    before = draw()
    cluster.restart()
    first, second = (old + new for old, new in zip(before, draw()))
    assert first == sorted(set(first)) and second == sorted(set(second))
    assert len(first) == len(second) == 200 and first[-1] < second[0]
