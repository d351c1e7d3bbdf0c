"""Tests LOCK TABLES, FLUSH TABLES WITH READ LOCK and cached AUTO_INCREMENT ranges across two SQL daemons."""
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run

ER_LOCK_WAIT_TIMEOUT = 1205
COUNT = "SELECT COUNT(*) FROM t"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=120)


@pytest.fixture
def one(ports):
    """A session on the first SQL daemon. The table t is new and has one row."""
    connection = connect(ports[0])
    for sql in ("DROP TABLE IF EXISTS t", "CREATE TABLE t (a INT PRIMARY KEY)", "INSERT INTO t VALUES (1)"):
        run(connection, sql)
    yield connection
    connection._force_close()


@pytest.fixture
def two(ports):
    """A session on the second SQL daemon."""
    with connect(ports[1]) as connection:
        yield connection


def wait_until_running(port, connection):
    shown = f"SELECT 1 FROM information_schema.processlist WHERE id = {connection.thread_id()} AND info IS NOT NULL"
    with connect(port) as observer:
        assert wait_until(lambda: run(observer, shown)), "the statement does not wait"


@pytest.mark.parametrize("mode, sql", [("WRITE", "SELECT * FROM t"), ("WRITE", "INSERT INTO t VALUES (3)"),
                                       ("READ", "DELETE FROM t"), ("READ", "ALTER TABLE t ADD COLUMN b INT")])
def test_a_table_lock_blocks_the_other_daemon(one, two, mode, sql):
    run(one, f"LOCK TABLES t {mode}")
    run(two, "SET lock_wait_timeout = 1")
    assert error_of(two, sql) == ER_LOCK_WAIT_TIMEOUT


def test_a_read_lock_lets_the_other_daemon_read(one, two):
    run(one, "LOCK TABLES t READ")
    assert run(two, COUNT) == ((1,),)


def test_a_waiter_proceeds_when_the_holder_disconnects(ports, one, two):
    run(one, "LOCK TABLES t WRITE")
    run(one, "INSERT INTO t VALUES (2)")
    with ThreadPoolExecutor(1) as pool:
        counted = pool.submit(run, two, COUNT)
        wait_until_running(ports[1], two)
        one.close()
        assert counted.result() == ((2,),)


def test_a_dump_can_take_its_snapshot_while_a_transaction_is_open(one, two, check):
    run(two, "BEGIN")
    run(two, "INSERT INTO t VALUES (4)")
    run(one, "FLUSH TABLES WITH READ LOCK")
    assert error_of(one, "CREATE TABLE never (a INT)") is not None
    check("the uncommitted row is invisible", run(one, COUNT) == ((1,),))
    run(one, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    run(one, "UNLOCK TABLES")
    run(two, "COMMIT")
    check("the snapshot outlasts the lock", run(one, COUNT) == ((1,),))
    run(one, "COMMIT")
    check("the transaction commits after the lock is released", run(one, COUNT) == ((2,),))


def test_an_explicit_value_may_come_from_the_cached_range_of_another_daemon(one, two, check):
    run(one, "CREATE TABLE n (id INT AUTO_INCREMENT PRIMARY KEY, a INT) AUTO_ID_CACHE = 16")
    run(one, "INSERT INTO n (a) VALUES (1)")
    run(two, "INSERT INTO n (a) VALUES (2)")
    (taken,), = run(two, "SELECT LAST_INSERT_ID() + 1")
    check("the explicit values are accepted", error_of(one, f"INSERT INTO n VALUES ({taken}, 3), ({taken} + 2, 3)") is None)
    check("INSERT skips the values that are taken", error_of(two, "INSERT INTO n (a) VALUES (4), (5)") is None)
    check("REPLACE succeeds", error_of(two, "REPLACE INTO n (a) VALUES (6)") is None)
    check("no row was replaced", run(one, "SELECT COUNT(*) FROM n") == ((7,),))
    check("the values of one statement are consecutive", run(one, "SELECT MAX(id) - MIN(id) FROM n WHERE a IN (4, 5)") == ((1,),))


def test_table_locks_end_with_their_daemon(cluster, ports, one, two, check):
    run(one, "LOCK TABLES t WRITE")
    cluster.tool("kill", "sql1")
    check("the other daemon can read", run(two, COUNT) == ((1,),))
    statements = ("LOCK TABLES t WRITE", "INSERT INTO t VALUES (5)", "UNLOCK TABLES")
    check("the other daemon can lock the table", not any(error_of(two, sql) for sql in statements))
    cluster.tool("start", "sql1")
    check("the restarted daemon holds no lock", run(connect(ports[0]), COUNT) == ((2,),))
