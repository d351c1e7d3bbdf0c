"""Tests the upserts that write their rows without reading the old ones (X23).

The tests count a statement's requests, and compare its results with those that it has when the
rule blind_upsert is switched off.
"""
import random
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from pymysql.constants import CLIENT

from live import Cluster, wait_until
from queries import error_of, run

ER_LOCK_NOWAIT = 3572
ASSIGN = "AS new ON DUPLICATE KEY UPDATE v = new.v, n = new.n"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4", "--sql", "2") as pool:
        pool.mysql("CREATE DATABASE d")
        yield pool


def connect(port, **options):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=120, **options)


@pytest.fixture
def sessions(cluster):
    ports = cluster.sql_ports()
    with connect(ports[0]) as ann, connect(ports[-1]) as bob:
        yield ann, bob


def create(session, table, columns="k INT PRIMARY KEY, v TEXT, n INT, KEY (n)", options=""):
    run(session, f"DROP TABLE IF EXISTS {table}")
    run(session, f"CREATE TABLE {table} ({columns}) {options}")


def request_count(session):
    return int(run(session, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1])


def counted(session, sql):
    """Returns the statement's affected rows and the number of its requests."""
    before = request_count(session)
    return session.cursor().execute(sql), request_count(session) - before


@pytest.mark.parametrize("verb, tail, unchanged", [("REPLACE", "", 1), ("INSERT", ASSIGN, 0)], ids=["replace", "update"])
def test_an_upsert_of_all_columns_needs_one_request(sessions, verb, tail, unchanged):
    ann, _ = sessions
    create(ann, "t")
    results = [counted(ann, f"{verb} t VALUES (1, '{text}', 1) {tail}") for text in "abb"]
    assert results == [(1, 1), (2, 1), (unchanged, 1)]
    run(ann, "SET tessera_switch = 'blind_upsert=off'")
    assert counted(ann, f"{verb} t VALUES (2, 'c', 1) {tail}") == (1, 2)


def test_a_row_that_the_transaction_has_locked_needs_no_request(sessions):
    ann, _ = sessions
    create(ann, "t")
    run(ann, "BEGIN")
    assert [counted(ann, f"REPLACE t VALUES (1, '{text}', 1)") for text in "ab"] == [(1, 1), (2, 0)]
    run(ann, "COMMIT")
    assert run(ann, "SELECT v FROM t") == (("b",),)


def test_an_identical_row_is_locked_but_not_written(sessions):
    ann, bob = sessions
    create(ann, "t")
    run(ann, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    run(bob, "INSERT t VALUES (1, 'a', 1)")
    assert counted(ann, f"INSERT t VALUES (1, 'a', 1) {ASSIGN}") == (0, 1)
    assert run(ann, "SELECT v FROM t WHERE k = 1") == ()
    assert error_of(bob, "SELECT v FROM t WHERE k = 1 FOR SHARE NOWAIT") == ER_LOCK_NOWAIT


def test_only_a_new_key_waits_for_a_locked_range(sessions):
    ann, bob = sessions
    create(ann, "t")
    run(ann, "INSERT t VALUES (1, 'a', 10)")
    run(ann, "BEGIN")
    run(ann, "SELECT k FROM t FORCE INDEX (n) WHERE n > 50 FOR SHARE")
    run(bob, "REPLACE t VALUES (1, 'b', 20)")
    with ThreadPoolExecutor(1) as pool:
        waiter = pool.submit(run, bob, "REPLACE t VALUES (2, 'bob', 60)")
        assert wait_until(lambda: run(ann, "SELECT 1 FROM performance_schema.data_lock_waits"))
        run(ann, "INSERT t VALUES (2, 'ann', 70)")  # The waiter holds no lock on its key (X12).
        run(ann, "COMMIT")
        waiter.result()
    assert run(ann, "SELECT v FROM t ORDER BY k") == (("b",), ("bob",))


def test_an_expired_row_counts_as_absent(sessions):
    ann, _ = sessions
    create(ann, "t", "k INT PRIMARY KEY, at DATETIME", "COMMENT 'NDB_TABLE=TTL=0@at'")
    run(ann, "INSERT t VALUES (1, '2001-01-01')")
    assert ann.cursor().execute("REPLACE t VALUES (1, NULL)") == 1


@pytest.mark.unspilled
def test_sorted_batches_never_deadlock(ports):
    """A batch that has spilled can deadlock, because its undo may keep a range of later keys locked (L11)."""
    def work(number):
        rng = random.Random(number)
        with connect(ports[number % 2]) as session:
            for turn in range(60):
                rows = ", ".join(f"({k}, 'a', {turn})" for k in sorted(rng.sample(range(12), 4)))
                for sql in ["BEGIN", f"REPLACE t VALUES {rows}", "COMMIT"] if turn % 2 else [f"INSERT t VALUES {rows} {ASSIGN}"]:
                    run(session, sql)

    with connect(ports[0]) as session:
        create(session, "t")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))


LONG = "REPEAT('x', 1500000)"
TABLES = {
    "collation": ("k VARCHAR(8) PRIMARY KEY, v TEXT, n INT", ["'a'", "'A'", "'b'", "'B'", "'c'"], ["'x'", "'X'", "NULL"]),
    "prefix": ("k VARBINARY(8), v TEXT, n INT, PRIMARY KEY (k(1))", ["'a1'", "'a2'", "'b'", "'c'"], ["'x'", "'y'"]),
    "counter": ("k INT AUTO_INCREMENT PRIMARY KEY, v TEXT, n INT", ["1", "2", "3", "40", "41"], ["'x'", "'y'"]),
    "generated": ("k INT PRIMARY KEY, v TEXT, n INT, g INT AS (n + k), s INT AS (LENGTH(v)) STORED, KEY (g), KEY ((n * 2))",
                  list("12345"), ["'x'", "'yy'"]),
    "warnings": ("k INT PRIMARY KEY, v VARCHAR(2), n INT, g INT AS (v + 0) STORED", list("123"), ["'1'", "'1x'", "'123'"]),
    "long": ("k INT PRIMARY KEY, v LONGTEXT, n INT", list("12345"), ["'x'", "'y'", "'x'", "'y'", "'z'", LONG]),
}


def outcome_of(session, sql):
    with session.cursor() as cursor:
        cursor.execute(sql)
        reply = cursor.rowcount, cursor.lastrowid, cursor._result.message, cursor._result.warning_count
    return reply, run(session, "SELECT k, MD5(v), n FROM t ORDER BY k")


@pytest.mark.parametrize("flags", [0, CLIENT.FOUND_ROWS], ids=["changed", "found"])
@pytest.mark.parametrize("name", TABLES)
def test_results_equal_those_of_an_upsert_that_reads(cluster, name, flags):
    columns, keys, texts = TABLES[name]
    rng, statements = random.Random(name + str(flags)), []
    for _ in range(30):
        rows = ", ".join(f"({rng.choice(keys)}, {rng.choice(texts)}, {rng.randrange(2)})" for _ in range(rng.choice([1, 1, 4])))
        statements += rng.choices([f"REPLACE t (k, v, n) VALUES {rows}", f"INSERT t (k, v, n) VALUES {rows} {ASSIGN}",
                                   f"INSERT t (k, v, n) VALUES {rows} {ASSIGN}, k = new.k",
                                   f"DELETE FROM t WHERE k = {rng.choice(keys)}", "BEGIN", "COMMIT"], [3, 3, 2, 1, 1, 1])
    # The stored rows get an older format, and then a column that ON DUPLICATE KEY UPDATE leaves alone.
    statements[10:10] = ["ALTER TABLE t ADD gone INT", "UPDATE t SET gone = 1", "ALTER TABLE t DROP gone"]
    statements[25:25] = ["ALTER TABLE t ADD added INT DEFAULT 5"]
    results = {}
    for switch in ("on", "off"):
        with connect(cluster.port, client_flag=flags, sql_mode="") as session:
            create(session, "t", columns, "SHARD_RUN_LENGTH = 1" if "k INT" in columns else "")
            run(session, f"SET tessera_switch = 'blind_upsert={switch}'")
            results[switch] = [(sql, outcome_of(session, sql)) for sql in statements]
    assert results["on"] == results["off"]
