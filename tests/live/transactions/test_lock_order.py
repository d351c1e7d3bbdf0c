"""Tests that locks are taken and rows are returned in index order on eight shards (X15, X16).

Four clients run patterns that never deadlock on InnoDB, so any error fails the test. The other
tests check which rows a statement has locked, with NOWAIT from a second SQL daemon. If MYSQL_PORT
is set, the tests run against that server instead.
"""
import contextlib
import os
import random
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until

CLIENTS, TRIES = 4, 400
ER_LOCK_WAIT_TIMEOUT, ER_LOCK_NOWAIT = 1205, 3572


@contextlib.contextmanager
def client(port):
    """Yields a function that runs a statement and returns its first column, or its count of changed rows."""
    with pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, read_timeout=120) as connection:
        cursor = connection.cursor()

        def run(sql):
            cursor.execute(sql)
            return [row[0] for row in cursor.fetchall()] if cursor.description else cursor.rowcount

        if not run("SHOW DATABASES LIKE 'lock_order'"):
            run("CREATE DATABASE lock_order")
        run("USE lock_order")
        yield run


@pytest.fixture(scope="module")
def ports():
    if "MYSQL_PORT" in os.environ:
        yield [int(os.environ["MYSQL_PORT"])]
    else:
        with Cluster("--storage", "4", "--shards", "4", "--sql", "2") as cluster:
            yield cluster.sql_ports()


def fill(run, table, count):
    run(f"DROP TABLE IF EXISTS {table}")
    run(f"CREATE TABLE {table} (id INT PRIMARY KEY, state INT, v INT, KEY (state, id))")
    for first in range(1, count + 1, 5000):
        run(f"INSERT INTO {table} VALUES " + ",".join(f"({i},0,{i})" for i in range(first, min(first + 5000, count + 1))))


def error_of(run, sql):
    try:
        run(sql)
    except pymysql.MySQLError as error:
        return error.args[0]
    return None


def locked_among(run, ids):
    return [i for i in ids if error_of(run, f"SELECT id FROM t WHERE id = {i} FOR UPDATE NOWAIT") == ER_LOCK_NOWAIT]


# ---- patterns of four clients; each returns the number of rows that it has deleted ----

def queue(run, _, options=""):
    jobs = run(f"SELECT id FROM t WHERE state = 0 ORDER BY id LIMIT 1 FOR UPDATE {options}")
    return run(f"DELETE FROM t WHERE id = {jobs[0]}")


def queue_that_skips(run, rng):
    return queue(run, rng, "SKIP LOCKED")


def purge(run, _):
    return run("DELETE FROM t WHERE v > 0 ORDER BY id LIMIT 2")


def sorted_batch(run, rng):
    ids = sorted(rng.sample(range(1, 25), 5))
    id_list = ",".join(map(str, ids))
    for sql in rng.choice([[f"SELECT id FROM t WHERE id IN ({id_list}) ORDER BY id FOR UPDATE"],
                              [f"UPDATE t SET v = v + 1 WHERE id IN ({id_list})"],
                              [f"UPDATE t SET v = v + 1 WHERE id BETWEEN {ids[0]} AND {ids[2]}"],
                              [f"UPDATE t SET v = v + 1 WHERE id = {i}" for i in ids]]):
        run(sql)
    return 0


@pytest.mark.parametrize("pattern, deleted_each", [(queue, 1), (queue_that_skips, 1), (purge, 2), (sorted_batch, 0)])
def test_pattern_never_deadlocks(ports, pattern, deleted_each):
    def work(number):
        rng, deleted = random.Random(number), 0
        with client(ports[number % len(ports)]) as run:
            for _ in range(TRIES):
                run("BEGIN")
                deleted += pattern(run, rng)
                run("COMMIT")
        return deleted

    expected = CLIENTS * TRIES * deleted_each
    with client(ports[0]) as run, ThreadPoolExecutor(CLIENTS) as pool:
        fill(run, "t", expected + 100)
        deleted = sum(pool.map(work, range(CLIENTS)))
        assert deleted == expected, f"{deleted} rows were deleted, not {expected}"
        assert run("SELECT COUNT(*) FROM t") == [100], "a row was deleted twice"


# ---- which rows are locked ----

REPEATABLE, COMMITTED = "REPEATABLE READ", "READ COMMITTED"
LOCKED_ROWS = [
    (REPEATABLE, "SELECT id FROM t ORDER BY id LIMIT 3 FOR UPDATE", [1, 2, 3]),
    (REPEATABLE, "SELECT id FROM t ORDER BY id DESC LIMIT 2 FOR UPDATE SKIP LOCKED", [39, 40]),
    (REPEATABLE, "SELECT id FROM t WHERE HEX(v) = '4' ORDER BY id LIMIT 1 FOR UPDATE", [1, 2, 3, 4]),
    (REPEATABLE, "SELECT t.id FROM t STRAIGHT_JOIN other o ON o.id = t.v WHERE o.v > 1 ORDER BY t.id LIMIT 2 "
                 "FOR UPDATE OF t SKIP LOCKED", [1, 2, 3]),
    (REPEATABLE, "SELECT v FROM t WHERE state = 0 ORDER BY state, id DESC LIMIT 1 FOR UPDATE SKIP LOCKED", [40]),
    (REPEATABLE, "DELETE FROM t LIMIT 2", [1, 2]),
    (REPEATABLE, "UPDATE other SET v = (SELECT v FROM t WHERE id = 7) WHERE id = 1", [7]),
    (COMMITTED, "UPDATE other SET v = (SELECT v FROM t WHERE id = 7) WHERE id = 1", []),
    (COMMITTED, "DELETE FROM other WHERE id = 1 AND v = (SELECT v FROM t WHERE id = 7)", [7]),
    (COMMITTED, "UPDATE t SET v = 0 WHERE HEX(v) = '9'", [9]),
    (COMMITTED, "DELETE FROM t WHERE (SELECT v + 1 FROM other o WHERE o.id = t.v) = 9", [8]),
    (COMMITTED, "SELECT t.id FROM other o STRAIGHT_JOIN t ON t.state = o.state AND t.v = o.v + 1 WHERE o.id = 4 FOR UPDATE", [5]),
    (REPEATABLE, "UPDATE other o STRAIGHT_JOIN t ON t.id = 1 + o.id % 2 SET o.v = t.v", [1, 2]),
]
JOINED = "t STRAIGHT_JOIN other o ON o.id = t.v"
SEVERAL_STEPS = [
    (f"SELECT t.id FROM {JOINED} FOR UPDATE", list(range(1, 41))),
    (f"UPDATE {JOINED} SET t.v = o.v + 1", 40),
    (f"DELETE o FROM {JOINED}", 40),
    ("UPDATE t SET v = 1 + (SELECT v FROM other o WHERE o.id = t.id)", 40),
    ("INSERT INTO other SELECT * FROM t ON DUPLICATE KEY UPDATE v = 0", 80),
]


@pytest.mark.parametrize("level, sql, expected", LOCKED_ROWS, ids=[f"{level}: {sql}" for level, sql, _ in LOCKED_ROWS])
def test_statement_locks_exactly_these_rows(ports, level, sql, expected):
    with client(ports[0]) as a, client(ports[-1]) as b:
        fill(a, "t", 40)
        fill(a, "other", 40)
        a(f"SET TRANSACTION ISOLATION LEVEL {level}")
        a("BEGIN")
        a(sql)
        a("SELECT COUNT(*) FROM t")  # This read reaches every shard after the release of the rejected rows.
        locked = locked_among(b, range(1, 41))
        a("ROLLBACK")
        assert locked == expected, f"locked {locked}"


def test_a_waiter_holds_only_earlier_rows(ports):
    with client(ports[0]) as a, client(ports[-1]) as b:
        fill(a, "t", 40)
        a("BEGIN")
        a("SELECT id FROM t WHERE id = 5 FOR UPDATE")
        b("SET innodb_lock_wait_timeout = 1")
        b("BEGIN")
        assert error_of(b, "UPDATE t SET v = 0") == ER_LOCK_WAIT_TIMEOUT, "the UPDATE did not wait"
        locked = locked_among(a, range(1, 41))
        assert locked == [1, 2, 3, 4], f"locked {locked}"
        a("INSERT INTO t VALUES (41,0,0)")


@pytest.mark.parametrize("sql, expected", SEVERAL_STEPS, ids=[sql for sql, _ in SEVERAL_STEPS])
def test_a_waiter_on_a_second_table_holds_only_earlier_rows(ports, sql, expected):
    """The statement waits for row 3 of `other`, which belongs to row 3 of t."""
    with client(ports[0]) as a, client(ports[-1]) as b, client(ports[0]) as probe, ThreadPoolExecutor(1) as pool:
        fill(a, "t", 40)
        fill(a, "other", 40)
        a("BEGIN")
        a("SELECT id FROM other WHERE id = 3 FOR UPDATE")
        b("BEGIN")
        waiter = pool.submit(b, sql)
        await_waiter(probe)
        locked = locked_among(a, range(1, 41))  # A holds these from now on, so B would deadlock if it had locked ahead.
        a("COMMIT")
        assert locked == [1, 2, 3], f"locked {locked}"
        assert waiter.result() == expected, f"the statement returned {waiter.result()}"


def await_waiter(run, count=1):
    waits = "SELECT DISTINCT requesting_thread_id FROM performance_schema.data_lock_waits" if "MYSQL_PORT" in os.environ else (
        "SELECT 1 FROM information_schema.processlist WHERE state = 'Waiting for row lock'")
    assert wait_until(lambda: len(run(waits)) >= count, 30), "too few statements wait"


def test_a_statement_restart_is_invisible(ports):
    """A statement that restarts after a lock wait must not skip AUTO_INCREMENT values, run a
    handler, or repeat an assignment."""
    with client(ports[0]) as a, client(ports[-1]) as b, client(ports[0]) as probe, ThreadPoolExecutor(1) as pool:
        fill(a, "t", 10)
        fill(a, "other", 10)
        a("CREATE TABLE copy (n INT PRIMARY KEY AUTO_INCREMENT, v INT) /*T![shard_run_length] SHARD_RUN_LENGTH = 1 */")
        a("CREATE TRIGGER copied AFTER INSERT ON copy FOR EACH ROW BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION SET @failed = 1; "
          "UPDATE other SET v = -v WHERE id = NEW.v; END")
        for sql in "INSERT INTO copy (v) SELECT v FROM t", "UPDATE t STRAIGHT_JOIN other USING (id) SET t.v = 0 WHERE @n := @n + t.id":
            b("SET @n = 0")
            a("BEGIN")
            a("SELECT id FROM other WHERE id = 7 FOR UPDATE")
            waiter = pool.submit(b, sql)
            await_waiter(probe)
            a("COMMIT")
            assert waiter.result() == 10, f"{waiter.result()} rows were written"
        assert b("SELECT n FROM copy") == list(range(1, 11)), "the ids have a gap"
        assert b("SELECT SUM(v) FROM other") == [-55], "a trigger did not run exactly once"
        assert b("SELECT CONCAT_WS(' ', @n, @failed)") == ["55"], "a side effect of the first run has stayed"


def test_a_child_row_that_waits_for_its_parent_is_not_written_yet(ports):
    with client(ports[0]) as a, client(ports[-1]) as b, client(ports[0]) as probe, ThreadPoolExecutor(1) as pool:
        a("CREATE TABLE parent (id INT PRIMARY KEY)")
        a("CREATE TABLE child (id INT PRIMARY KEY, p INT, v INT, FOREIGN KEY (p) REFERENCES parent (id))")
        a("INSERT INTO parent VALUES (1)")
        a("BEGIN")
        a("SELECT id FROM parent WHERE id = 1 FOR UPDATE")
        waiter = pool.submit(b, "INSERT INTO child VALUES (5, 1, 0)")
        await_waiter(probe)
        assert a("UPDATE child FORCE INDEX (p) SET v = 1 WHERE p = 1") == 0, "the child is there too early"
        assert error_of(probe, "SELECT v FROM child WHERE id = 5 FOR UPDATE NOWAIT") == ER_LOCK_NOWAIT, \
            "the child's key is free"
        a("COMMIT")
        assert waiter.result() == 1, "the child was not inserted"


def test_a_parent_does_not_deadlock_with_a_child_that_moves_to_it(ports):
    """The child is written for a moment before it waits for its parent (FOREIGN-KEY-7), and a search may meet it then."""
    with ThreadPoolExecutor(1) as pool, client(ports[0]) as a, client(ports[-1]) as b:
        a("CREATE TABLE author (id INT PRIMARY KEY)")
        a("CREATE TABLE book (id INT PRIMARY KEY, author INT, FOREIGN KEY (author) REFERENCES author (id))")
        a("INSERT INTO author VALUES (1), (2)")
        a("INSERT INTO book VALUES (1, 1)")
        a(f"SET SESSION TRANSACTION ISOLATION LEVEL {COMMITTED}")  # A range lock would keep the child out.
        for _ in range(200):
            a("BEGIN")
            a("SELECT id FROM author WHERE id = 2 FOR UPDATE")
            b("BEGIN")
            move = pool.submit(b, "UPDATE book SET author = 2 WHERE id = 1")
            assert not any(a("SELECT id FROM book FORCE INDEX (author) WHERE author = 2 FOR UPDATE") for _ in range(5))
            a("ROLLBACK")
            assert move.result() == 1
            b("ROLLBACK")


SEARCHES = ["SELECT id FROM t WHERE state = 7 FOR UPDATE", "SELECT v FROM t WHERE state > 5 ORDER BY state LIMIT 1 FOR SHARE",
            "DELETE FROM t WHERE state = 7"]


@pytest.mark.parametrize("level", [REPEATABLE, COMMITTED])
@pytest.mark.parametrize("undo", ["ROLLBACK", "ROLLBACK TO before_update"])
@pytest.mark.parametrize("sql", SEARCHES)
def test_a_scan_stops_waiting_for_a_row_whose_index_entry_is_undone(ports, sql, undo, level):
    """Row 3 stays locked after the undo, either by its writer or by the transaction that was first in its queue."""
    with ThreadPoolExecutor(2) as pool, client(ports[0]) as writer, client(ports[0]) as first, client(ports[-1]) as scanner:
        fill(writer, "t", 40)
        for step in "BEGIN", "UPDATE t SET v = 0 WHERE id = 3", "SAVEPOINT before_update", "UPDATE t SET state = 7 WHERE id = 3":
            writer(step)
        first("BEGIN")
        queued = pool.submit(first, "SELECT v FROM t WHERE id = 3 FOR UPDATE")
        await_waiter(writer)
        scanner(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
        scan = pool.submit(scanner, sql)
        await_waiter(writer, 2)
        writer(undo)
        has_ended = wait_until(scan.done, 10)
        writer("ROLLBACK")
        assert queued.result() == [3]
        first("ROLLBACK")
        assert not scan.result()
        assert has_ended, "the scan has waited for a row that is not in its range"


@pytest.mark.parametrize("autocommit", [0, 1])
def test_an_insert_that_waits_has_written_its_earlier_rows_in_the_same_shard(ports, autocommit):
    with client(ports[0]) as a, client(ports[-1]) as b, client(ports[0]) as probe, ThreadPoolExecutor(1) as pool:
        a("DROP TABLE IF EXISTS line")
        a("CREATE TABLE line (owner INT, id INT, PRIMARY KEY (owner, id)) PARTITION BY KEY (owner)")
        a("INSERT INTO line VALUES (1, 10), (1, 20), (1, 30)")
        a("BEGIN")
        a("SELECT id FROM line WHERE owner = 1 AND id > 30 FOR SHARE")
        b(f"SET autocommit = {autocommit}")
        waiter = pool.submit(b, "INSERT INTO line VALUES (1, 5), (1, 25), (1, 35)")
        await_waiter(probe)
        error = error_of(probe, "SELECT id FROM line WHERE owner = 1 AND id < 10 FOR SHARE NOWAIT")
        a("COMMIT")
        assert (error, waiter.result()) == (ER_LOCK_NOWAIT, 3)
        b("COMMIT")
        assert probe("SELECT id FROM line ORDER BY id") == [5, 10, 20, 25, 30, 35]


# A statement that has assigned a variable cannot restart row by row (X16), so its batch has to wait.
MOVED_KEYS = [
    ("UPDATE line SET id = (@n := IF(id = 10, 5, 35)) WHERE owner = 1 AND id IN (10, 20)", "PRIMARY", "id"),
    ("UPDATE line SET v = (@n := IF(id = 10, 5, 35)) WHERE owner = 1 AND id IN (10, 20)", "v", "v"),
    ("REPLACE INTO line VALUES (1, 20, 21), (1, 5, 5), (1, 35, 35)", "PRIMARY", "id"),
    ("INSERT INTO line VALUES (1, 20, 0), (1, 5, 5), (1, 35, 35) ON DUPLICATE KEY UPDATE v = 21", "PRIMARY", "id"),
]


@pytest.mark.parametrize("sql, index, column", MOVED_KEYS, ids=[sql for sql, _, _ in MOVED_KEYS])
def test_a_batch_that_begins_with_an_update_has_written_its_earlier_keys_when_it_waits(ports, sql, index, column):
    search = f"SELECT {column} FROM line FORCE INDEX ({index}) WHERE owner = 1 AND {column}"
    with client(ports[0]) as a, client(ports[-1]) as b, client(ports[0]) as probe, ThreadPoolExecutor(1) as pool:
        a("DROP TABLE IF EXISTS line")
        a("CREATE TABLE line (owner INT, id INT, v INT, PRIMARY KEY (owner, id), KEY v (owner, v)) PARTITION BY KEY (owner)")
        a("INSERT INTO line VALUES (1, 8, 8), (1, 10, 10), (1, 20, 20), (1, 30, 30)")
        a("BEGIN")
        a(f"{search} > 30 FOR SHARE")
        waiter = pool.submit(b, sql)
        await_waiter(probe)
        error = error_of(probe, f"{search} < 7 FOR SHARE NOWAIT")
        a("COMMIT")
        waiter.result()
        assert error == ER_LOCK_NOWAIT
        assert probe(f"{search} % 10 = 5 ORDER BY 1") == [5, 35]


def test_read_committed_releases_a_rejected_row_that_was_just_inserted(ports):
    """The shards release an insert's locks after its client has the answer, so the update often
    waits for a moment. That wait must not make the update keep the lock."""
    with client(ports[0]) as a, client(ports[-1]) as b:
        fill(a, "t", 0)
        b("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        for first in range(0, 2000, 10):
            b("BEGIN")
            a("INSERT INTO t VALUES " + ",".join(f"({first + i},0,5)" for i in range(10)))
            b(f"UPDATE t SET state = 1 WHERE id = {first} AND v < 4")
            assert locked_among(a, [first]) == []
            b("COMMIT")


def test_a_large_copy_locks_its_source_and_keeps_its_order(ports):
    """The source is so large that range locks replace its row locks."""
    with client(ports[0]) as a, client(ports[-1]) as b:
        fill(a, "t", 40000)
        fill(a, "other", 0)
        a("BEGIN")
        a("INSERT INTO other SELECT * FROM t WHERE id <= 39000")
        locked = locked_among(b, [1, 20000, 38998, 38999, 39000, 39500])
        assert locked == [1, 20000, 38998, 38999, 39000], f"locked {locked}"
        assert b("SELECT v FROM t WHERE id = 38999 FOR SHARE NOWAIT") == [38999], "a reader was kept out"
        a("COMMIT")
        assert b("SELECT id FROM other") == list(range(1, 39001)), "a scan is not in key order"
        joined = b("SELECT t.id FROM t STRAIGHT_JOIN other o ON o.id = 39001 - t.v WHERE t.id BETWEEN 1 AND 3000")
        assert joined == list(range(1, 3001)), "a join is not in the order of its first table"
