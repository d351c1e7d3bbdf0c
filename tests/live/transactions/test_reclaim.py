"""Tests that open transactions survive the death of a storage daemon (X25)."""
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run

ER_DUP_ENTRY, ER_LOCK_WAIT_TIMEOUT, ER_LOCK_DEADLOCK, ER_LOCK_NOWAIT = 1062, 1205, 1213, 3572
LEVELS = ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4", "--sql", "2", "--memory", "512M") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


def session(cluster, *statements, daemon=0):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[daemon], user="root", database="d",
                                 autocommit=True, read_timeout=120, local_infile=True)
    for statement in statements:
        run(connection, statement)
    return connection


def fill(cluster, table):
    rows = ", ".join(f"({10 * i}, 100, {i}, NULL)" for i in range(1, 201))
    session(cluster, f"CREATE TABLE {table} (id INT PRIMARY KEY, v INT, u INT UNIQUE, b LONGBLOB, KEY (v)) SHARD_RUN_LENGTH = 1",
            f"INSERT INTO {table} VALUES {rows}").close()


def crash(cluster):
    """Kills each storage daemon in turn, so that every shard loses its primary."""
    for name in "store1", "store2":
        cluster.tool("kill", name)
        cluster.tool("start", name)
        assert wait_until(lambda: json.loads(cluster.tool("status", "--json"))["health"] == "healthy", 60)


@pytest.mark.unspilled
def test_idle_transactions_keep_their_writes_locks_and_savepoints(cluster, check):
    sessions = {}
    for number, level in enumerate(LEVELS):
        table = f"t{number}"
        fill(cluster, table)
        sessions[table] = connection = session(
            cluster, f"SET TRANSACTION ISOLATION LEVEL {level}", "BEGIN", f"UPDATE {table} SET v = v - 7 WHERE id <= 100",
            f"INSERT INTO {table} VALUES (5, 70, 0, REPEAT('x', 100000))", f"SELECT * FROM {table} WHERE id = 500 FOR SHARE",
            f"UPDATE {table} SET u = -u WHERE id = 500", "SAVEPOINT s", f"DELETE FROM {table} WHERE id >= 1900", daemon=number % 2)
        assert error_of(connection, f"INSERT INTO {table} VALUES (1, 1, 1000, NULL), (2, 1, 7, NULL)") == ER_DUP_ENTRY
    fill(cluster, "ranges")
    holder = session(cluster, "BEGIN", "SELECT * FROM ranges WHERE id BETWEEN 100 AND 200 FOR UPDATE")
    reader = session(cluster, "BEGIN", "SELECT SUM(v) FROM ranges")
    branch = session(cluster, "XA START 'x'", "UPDATE ranges SET v = 1 WHERE id = 1000")
    other = session(cluster, "SET innodb_lock_wait_timeout = 1", "UPDATE ranges SET v = 0 WHERE id = 2000", daemon=1)
    crash(cluster)

    check("a row lock stays", error_of(other, "SELECT * FROM ranges WHERE id = 150 FOR UPDATE NOWAIT") == ER_LOCK_NOWAIT)
    check("a range lock stays", error_of(other, "INSERT INTO ranges (id) VALUES (155)") == ER_LOCK_WAIT_TIMEOUT)
    check("a snapshot stays", run(reader, "SELECT SUM(v) FROM ranges") == ((20000,),))
    for statement in "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'":
        run(branch, statement)
    run(holder, "COMMIT")
    check("the branch commits", run(other, "SELECT v FROM ranges WHERE id = 1000") == ((1,),))
    for table, connection in sessions.items():
        check("its own writes stay", run(connection, f"SELECT COUNT(*), SUM(v) FROM {table}") == ((190, 18900),))
        run(connection, "ROLLBACK TO s")
        run(connection, "COMMIT")
        check("it commits", run(other, f"SELECT COUNT(*), SUM(v), MIN(u), SUM(LENGTH(b)) FROM {table}") == ((201, 20000, -50, 100000),))


@pytest.mark.unspilled
def test_a_waiting_statement_runs_once_and_a_large_transaction_aborts(cluster):
    fill(cluster, "waits")
    holder = session(cluster, "BEGIN", "UPDATE waits SET v = v + 1 WHERE id = 1000")
    waiter = session(cluster, "BEGIN", "UPDATE waits SET v = v + 1 WHERE id = 10", daemon=1)
    large = session(cluster, "BEGIN", "INSERT INTO waits VALUES (3001, 0, NULL, REPEAT('x', 2000000))", "DO 1")
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(run, waiter, "UPDATE waits SET v = v + 10 WHERE id <= 1500")
        assert wait_until(lambda: run(holder, "SELECT 1 FROM performance_schema.data_lock_waits"))
        crash(cluster)
        run(holder, "COMMIT")
        waiting.result()
    run(waiter, "COMMIT")
    with pytest.raises(pymysql.OperationalError, match=f"{ER_LOCK_DEADLOCK}.*too many locks and writes"):
        run(large, "COMMIT")
    assert run(holder, "SELECT SUM(v), COUNT(*) FROM waits") == ((21502, 200),)


@pytest.mark.unspilled
def test_a_transaction_with_thousands_of_undos_survives(cluster):
    connection = session(cluster, "CREATE TABLE undone (id INT PRIMARY KEY, u INT UNIQUE, v INT DEFAULT 0)", "BEGIN")
    for key in range(1500):
        run(connection, f"INSERT INTO undone (id, u) VALUES ({key}, {key // 2}) ON DUPLICATE KEY UPDATE v = v + 1")
        if key % 100 == 0:
            run(connection, "SAVEPOINT outer_one")
        for statement in "SAVEPOINT s", f"INSERT INTO undone VALUES ({-1 - key}, NULL, 1000)", "ROLLBACK TO s":
            run(connection, statement)
    run(connection, "ROLLBACK TO outer_one")
    crash(cluster)
    other = session(cluster, "SET innodb_lock_wait_timeout = 1", "INSERT INTO undone VALUES (-7, NULL, 0)", daemon=1)
    assert error_of(other, "INSERT INTO undone VALUES (5000, 3, 0)") == ER_LOCK_WAIT_TIMEOUT
    run(connection, "COMMIT")
    assert run(other, "SELECT COUNT(u), MAX(id), SUM(v) FROM undone") == ((701, 1400, 700),)


@pytest.mark.unspilled
def test_an_ordered_locking_scan_repeats_its_dry_run(cluster):
    fill(cluster, "ordered")
    scanner, other = session(cluster, "BEGIN", "UPDATE ordered SET v = v + 1"), session(cluster)
    query = "SELECT id FROM ordered ORDER BY id LIMIT 3 FOR UPDATE"
    with ThreadPoolExecutor() as pool:
        cluster.tool("kill", "store1")
        run(scanner, "UPDATE ordered SET v = v + 1")  # This waits for the reclaim in all shards.
        cluster.tool("kill", "store2")
        scan = pool.submit(run, scanner, query)
        assert wait_until(lambda: any(query in row for row in run(other, "SHOW FULL PROCESSLIST")))
        cluster.tool("start")
        assert scan.result() == ((10,), (20,), (30,))
    run(scanner, "COMMIT")
    assert wait_until(lambda: json.loads(cluster.tool("status", "--json"))["health"] == "healthy", 60)


@pytest.mark.unspilled
def test_busy_clients_get_no_error(cluster, tmp_path):
    fill(cluster, "busy")
    session(cluster, "CREATE TABLE jobs (id SERIAL, taken INT DEFAULT 0)", "CREATE TABLE loaded (a INT)")
    (tmp_path / "rows").write_text("1\n" * 300)
    stop = threading.Event()

    def repeat(number, statements_of):
        connection, count = session(cluster, daemon=number % 2), 0
        while not stop.is_set():
            for statement in statements_of(count):
                run(connection, statement)
            count += 1
        return count

    def transfer(count):
        low = 10 + count * 370 % 990
        return "BEGIN", f"UPDATE busy SET v = v - 1 WHERE id = {low}", f"UPDATE busy SET v = v + 1 WHERE id = {low + 1000}", "COMMIT"

    def take_job(_):
        return ("INSERT INTO jobs () VALUES ()", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "BEGIN", "SET @id = NULL",
                "SELECT id INTO @id FROM jobs WHERE taken = 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED",
                "UPDATE jobs SET taken = taken + 1 WHERE id = @id", "COMMIT")

    def load(_):
        return f"LOAD DATA LOCAL INFILE '{tmp_path}/rows' INTO TABLE loaded", "DO SLEEP(0.01)"

    session(cluster, "SET GLOBAL local_infile = 1"), session(cluster, "SET GLOBAL local_infile = 1", daemon=1)
    with ThreadPoolExecutor(8) as pool:
        clients = [pool.submit(repeat, number, kind) for number, kind in enumerate([transfer] * 4 + [take_job] * 2 + [load])]
        try:
            crash(cluster)
            crash(cluster)
        finally:
            stop.set()
        counts = [client.result() for client in clients]
    assert run(session(cluster), "SELECT (SELECT SUM(v) FROM busy), (SELECT COUNT(*) FROM loaded), COUNT(*), MAX(taken) FROM jobs") == (
        (20000, 300 * counts[6], counts[4] + counts[5], 1),)


def test_idle_transactions_do_not_fill_the_memory_of_connections():
    with Cluster("--storage", "1", "--memory", "512M", "--statement-memory", "64M") as small:
        small.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, b LONGBLOB)")
        idle = [session(small, "BEGIN", f"INSERT INTO t VALUES ({i}, REPEAT('x', 800000))") for i in range(60)]
        for connection in idle:
            run(connection, "COMMIT")
        assert run(idle[0], "SELECT COUNT(*) FROM t") == ((60,),)
