"""Tests tessera.recent_changes and FLASHBACK TRANSACTION (H4). The generated tests follow --seed and --seconds."""
import json
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from replica import catch_up, connect, contents, expect_equal, run_all, value

SECONDS = 2
CONFLICT, DUPLICATE, TABLE_DENIED, REFUSED, READ_ONLY, TABLE_CHANGED, HAS_CHILD, NO_PARENT = 1020, 1062, 1142, 1210, 1290, 1412, 1451, 1452


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4") as cluster:
        yield cluster


@pytest.fixture
def root(cluster):
    with connect(cluster.port) as connection:
        run_all(connection, "CREATE DATABASE d\nUSE d\nSET cte_max_recursion_depth = 100000")
        yield connection
        run(connection, "DROP DATABASE IF EXISTS d")


def numbers(count):
    return f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})"


def newest(connection):
    return value(connection, "SELECT COALESCE(MAX(id), 0) FROM tessera.recent_changes")


def listed(connection, script):
    """Runs the statements, and returns the changes that they have added to the list."""
    before = newest(connection)
    run_all(connection, script)
    return run(connection, f"SELECT tables, row_count, statement, `undo` FROM tessera.recent_changes WHERE id > {before} ORDER BY id")


def mistake(connection, script):
    """Runs a risky transaction, and returns the statement that takes it back."""
    (change,) = listed(connection, script)
    return change[3]


def failure(connection, sql):
    with pytest.raises(pymysql.Error) as raised:
        run(connection, sql)
    return raised.value.args


def plain(root, count=300):
    run_all(root, f"CREATE TABLE t (id INT PRIMARY KEY, v INT, u INT UNIQUE)\nINSERT INTO t {numbers(count)} SELECT i, 0, i FROM n")


def test_only_risky_changes_are_listed(root):
    run_all(root, f"CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v INT)\nINSERT INTO t {numbers(200)} SELECT i, 0 FROM n")
    for script in ("UPDATE t SET v = 1 WHERE id < 100", "UPDATE t SET v = 2 LIMIT 5", "INSERT INTO t SELECT id + 1000, v FROM t",
                   "BEGIN\nDELETE FROM t\nROLLBACK", "BEGIN\nSAVEPOINT s\nDELETE FROM t\nROLLBACK TO s\nDELETE FROM t WHERE id = 1001\nCOMMIT",
                   "CREATE TEMPORARY TABLE own SELECT * FROM t\nDELETE FROM own\nDROP TABLE own", "DROP TABLE IF EXISTS missing"):
        assert listed(root, script) == (), script
    assert listed(root, "UPDATE t SET v = 77 WHERE id <= 100") == (
        ("d.t", 100, "UPDATE `t` SET `v` = ? WHERE `id` <= ?", f"FLASHBACK TRANSACTION {newest(root)}"),)
    assert listed(root, "BEGIN\n" + "UPDATE t SET v = v + 1 WHERE id <= 50\n" * 20 + "COMMIT")[0][1] == 1000
    moment, account = run(root, f"SELECT time, account FROM tessera.recent_changes WHERE id = {newest(root)}")[0]
    assert account.startswith("root@") and value(root, f"SELECT MAX(v) FROM t AS OF TIMESTAMP '{moment}'") == 77
    changes = listed(root, "ALTER TABLE t ADD w INT\nTRUNCATE t\nDROP TABLE t\nDROP DATABASE d")
    assert [(tables, rows, undo) for tables, rows, _, undo in changes] == [
        ("d.t", 0, None), ("d.t", 0, None), ("d.t", 0, "FLASHBACK TABLE `d`.`t`"), ("d.*", 0, "FLASHBACK DATABASE `d`")]
    assert error_of(root, f"FLASHBACK TRANSACTION {newest(root)}") == error_of(root, "FLASHBACK TRANSACTION 999999") == REFUSED


TABLES = ("(id INT PRIMARY KEY, v INT, u INT, b TEXT, KEY (v))", "(id INT, v INT, u INT, b TEXT)",
          "(id INT, v INT, u INT UNIQUE, b TEXT, g INT AS (v + id) STORED, h INT AS (-u), PRIMARY KEY (id DESC), KEY (h), FULLTEXT (b))",
          "(id INT PRIMARY KEY, v INT, u INT, b TEXT) PARTITION BY HASH (id) PARTITIONS 3",
          "(id INT, v INT, u INT, b TEXT, KEY (u) GLOBAL) PARTITION BY RANGE (v) (PARTITION p VALUES LESS THAN (3), PARTITION q VALUES LESS "
          "THAN MAXVALUE)")
MISTAKES = ("DELETE FROM t", "UPDATE t SET v = v + 2 WHERE id BETWEEN 3 AND 200", "UPDATE t SET id = id + 7 ORDER BY id DESC",
            "REPLACE INTO t (id, v, u) SELECT id, 9, u FROM t WHERE id < 150 UNION SELECT 5000, 1, 5000",
            "BEGIN\nUPDATE t SET u = -u\nUPDATE t SET u = 1201 + u, b = 'other words'\nDELETE FROM t WHERE id % 7 = 0\n"
            "INSERT INTO t (id, u) VALUES (14, NULL), (7000, 7000), (7001, 7001)\nDELETE FROM t WHERE id = 7001\nCOMMIT")


@pytest.mark.parametrize("definition", TABLES, ids=("plain", "keyless", "generated", "partitioned", "keyless_partitioned"))
def test_each_kind_of_mistake_is_undone(root, definition):
    run_all(root, f"CREATE TABLE t {definition}\nINSERT INTO t (id, v, u, b) {numbers(1200)} SELECT i, i % 5, i, 'some text' FROM n")
    before = contents(root, "d")
    for script in MISTAKES:
        if script.startswith("REPLACE") and "PRIMARY" not in definition:
            continue
        run(root, mistake(root, script))
        assert contents(root, "d") == before, script
    assert run(root, "CHECK TABLE t")[-1][3] == "OK"


def test_long_values_come_back_and_an_undo_can_be_undone(root):
    run_all(root, f"CREATE TABLE t (id INT PRIMARY KEY, b LONGBLOB)\nINSERT INTO t {numbers(3)} SELECT i, REPEAT(i, i * i * 1000000) FROM n")
    digest = "SELECT id, MD5(b) FROM t ORDER BY id"
    before = run(root, digest)
    for script in ("UPDATE t SET b = CONCAT(LEFT(b, 3000000), 'x')", "DELETE FROM t"):
        undo = mistake(root, script)
        after = run(root, digest)
        redo = mistake(root, undo)
        assert run(root, digest) == before
        undo = mistake(root, redo)
        assert run(root, digest) == after
        assert root.cursor().execute(undo) == 3 and run(root, digest) == before


def test_conflicts_are_named_or_skipped(root):
    plain(root)
    undo = mistake(root, "BEGIN\nUPDATE t SET v = 1, u = u + 1000 WHERE id <= 150\nDELETE FROM t WHERE id > 150\nCOMMIT")
    run_all(root, "UPDATE t SET v = 2 WHERE id = 5\nDELETE FROM t WHERE id = 6\nINSERT INTO t VALUES (200, 2, NULL)")
    present = contents(root, "d")
    number, message = failure(root, undo)
    assert number == CONFLICT and "3 rows have changed" in message and "d.t (5), d.t (6), d.t (200)" in message
    assert contents(root, "d") == present
    run(root, "INSERT INTO t VALUES (900, 2, 7), (901, 2, 201)")
    assert root.cursor().execute(f"{undo} SKIP CONFLICTS") == 295
    assert [(warning[1], warning[2][:6]) for warning in run(root, "SHOW WARNINGS")] == [(CONFLICT, "5 rows")]
    assert run(root, "SELECT * FROM t WHERE v <> 0 ORDER BY id") == ((5, 2, 1005), (7, 1, 1007), (200, 2, None), (900, 2, 7), (901, 2, 201))


def test_constraints_are_checked_and_no_cascade_runs(root):
    plain(root)
    run_all(root, "CREATE TABLE c (id INT PRIMARY KEY, u INT, FOREIGN KEY (u) REFERENCES t (u) ON DELETE CASCADE ON UPDATE CASCADE)\n"
                  "INSERT INTO c VALUES (1, 1), (2, 2)")
    for script, later, error, repair in (("DELETE FROM c", "DELETE FROM t WHERE id = 1", NO_PARENT, "INSERT INTO t VALUES (1, 0, 1)"),
                                         ("UPDATE t SET u = -u", "INSERT INTO c VALUES (3, -3)", HAS_CHILD, "DELETE FROM c WHERE id = 3"),
                                         ("DELETE FROM t", "INSERT INTO t VALUES (999, 0, 9)", DUPLICATE, "DELETE FROM t WHERE id = 999")):
        before = contents(root, "d")
        undo = mistake(root, script)
        run(root, later)
        present = contents(root, "d")
        assert error_of(root, undo) == error and contents(root, "d") == present
        run_all(root, f"{repair}\n{undo}")
        assert contents(root, "d") == before


def test_a_table_may_be_renamed_or_indexed_but_not_altered(root):
    plain(root)
    undo = mistake(root, "DELETE FROM t")
    run_all(root, "ALTER TABLE t AUTO_INCREMENT = 50\nALTER TABLE t MODIFY v INT DEFAULT 3 COMMENT 'new'")
    run_all(root, f"RENAME TABLE t TO r\nCREATE INDEX k ON r (v)\nBEGIN\n{undo}")
    assert value(root, "SELECT COUNT(*) FROM r FORCE INDEX (k) WHERE v = 0") == 300
    assert listed(root, "ROLLBACK") == () and value(root, "SELECT COUNT(*) FROM r") == 0
    for change in ("ALTER TABLE r ADD CHECK (v > 0)", "TRUNCATE r", "DROP TABLE r"):
        run(root, change)
        number, message = failure(root, undo)
        assert number == TABLE_CHANGED and "AS OF" in message


def test_an_undo_needs_the_right_to_the_past_and_to_write(cluster, root):
    plain(root)
    run_all(root, "CREATE USER app, stranger\nGRANT SELECT, INSERT, UPDATE, DELETE ON d.* TO app, stranger")
    with connect(cluster.port, user="app", database="d") as app, connect(cluster.port, user="stranger", database="d") as stranger:
        undo = mistake(app, "DELETE FROM t")
        assert newest(stranger) == 0 and error_of(stranger, undo) == REFUSED and error_of(app, undo) == TABLE_DENIED
        run_all(root, "GRANT DROP ON d.* TO app, stranger\nREVOKE INSERT ON d.* FROM stranger")
        assert newest(stranger) == newest(app) and error_of(stranger, undo) == TABLE_DENIED
        run(root, "SET GLOBAL read_only = ON")
        refusal = error_of(app, undo)
        run(root, "SET GLOBAL read_only = OFF")
        assert refusal == READ_ONLY and app.cursor().execute(undo) == 300


def test_an_undo_respects_table_locks(cluster, root):
    plain(root)
    undo = mistake(root, "DELETE FROM t")
    with connect(cluster.port, database="d") as other:
        run_all(other, "LOCK TABLES t READ")
        run(root, "SET lock_wait_timeout = 1")
        assert (error_of(other, undo), error_of(root, undo)) == (1099, 1205)
        run_all(other, f"LOCK TABLES t WRITE\n{undo}")
        assert value(other, "SELECT COUNT(*) FROM t") == 300


def test_concurrent_writers_keep_their_work(cluster, root):
    plain(root, 2000)

    def write(first):
        with connect(cluster.port, database="d") as connection:
            count = 0
            while not is_done:
                count += connection.cursor().execute(f"UPDATE t SET v = v + 1 WHERE id = {first + count % 20 * 4}")
            return count

    is_done = False
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, first) for first in (1, 3)]
        try:
            for _ in range(3):
                assert root.cursor().execute(mistake(root, "DELETE FROM t WHERE id IN (" + ", ".join(map(str, range(2, 2001, 2))) + ")")) == 1000
        finally:
            is_done = True
    assert run(root, "SELECT COUNT(*), SUM(v) FROM t") == ((2000, sum(writer.result() for writer in writers)),)


# ---- generated histories ----

TENANTS = range(4)
SHOP = """CREATE TABLE a (k INT, id INT, u INT, v INT, PRIMARY KEY (k, id), UNIQUE (k, u))
CREATE TABLE b (k INT, id INT, a INT, up INT, v INT, PRIMARY KEY (k, id), FOREIGN KEY (k, a) REFERENCES a (k, \
id) ON DELETE CASCADE ON UPDATE CASCADE, FOREIGN KEY (k, up) REFERENCES b (k, id) ON DELETE CASCADE)
CREATE TABLE c (k INT, id INT, parent_k INT, u INT, v INT, FOREIGN KEY (parent_k, u) REFERENCES a (k, u) ON DELETE SET NULL ON UPDATE CASCADE, \
KEY (k))
CREATE TABLE log (k INT, id INT, v INT)
CREATE TRIGGER deleted AFTER DELETE ON a FOR EACH ROW INSERT INTO log VALUES (OLD.k, OLD.id, OLD.v)
CREATE TRIGGER inserted AFTER INSERT ON b FOR EACH ROW UPDATE c SET v = v + 1 WHERE k = NEW.k AND id = NEW.id
""" + "".join(f"CREATE TABLE tick{k} (n INT)\nINSERT INTO tick{k} VALUES (0), (0)\n" for k in TENANTS)


def random_statement(rng, k):
    x, y = rng.randrange(30), rng.randrange(30)
    rows = f"k = {k} AND id BETWEEN {x} AND {x + rng.choice((0, 2, 9))}"
    series = f"{numbers(12)} SELECT {k}, i + {x},"
    return rng.choice((
        f"INSERT IGNORE INTO a {series} i + {y}, 0 FROM n", f"INSERT IGNORE INTO b {series} i + {y}, IF(i % 3, NULL, i + {x} - 1), 0 FROM n",
        f"INSERT IGNORE INTO c {series} {k}, i + {y}, 0 FROM n", f"REPLACE INTO a VALUES ({k}, {x}, {y}, 5)",
        f"INSERT INTO a VALUES ({k}, {x}, NULL, 0) ON DUPLICATE KEY UPDATE v = v + 1",
        f"DELETE FROM {rng.choice(('a', 'b', 'c', 'log'))} WHERE {rows}",
        f"UPDATE {rng.choice('abc')} SET v = v + 1 WHERE {rows}", f"UPDATE a SET id = id + 1 WHERE {rows} ORDER BY id DESC",
        f"UPDATE a SET u = u + 1 WHERE k = {k} ORDER BY u DESC", f"UPDATE a SET u = u - 1 WHERE k = {k} ORDER BY u"))


def transact(connection, statements):
    """Returns the errors of the statements, which only constraints may cause."""
    errors = [error_of(connection, statement) for statement in ("BEGIN", *statements, "COMMIT")]
    assert set(errors) <= {None, DUPLICATE, HAS_CHILD, NO_PARENT, 1761}, statements
    return errors


def play_round(rng, shop, twin):
    """Some tenants make mistakes, which the twin never sees. The others do the same work in both databases."""
    careless, undos = rng.sample(TENANTS, 2), {k: [] for k in TENANTS}
    for k in rng.choices(TENANTS, k=8):
        statements = [random_statement(rng, k) for _ in range(rng.randint(1, 6))]
        if k in careless:
            transact(shop, [*statements, f"UPDATE tick{k} SET n = n + 1"])
            undos[k].append(f"FLASHBACK TRANSACTION {newest(shop)}")
        else:
            assert transact(shop, statements) == transact(twin, statements)
    while pending := [stack for stack in undos.values() if stack]:
        run(shop, rng.choice(pending).pop())
    expect_equal(twin, shop, "twin", "d")


def play(cluster, shop, rng, seconds):
    with connect(cluster.port) as twin:
        run_all(twin, f"CREATE DATABASE twin\nUSE twin\n{SHOP}")
        run_all(shop, SHOP)
        for k in TENANTS:
            for side in (shop, twin):
                run_all(side, f"INSERT INTO a {numbers(30)} SELECT {k}, i, i, 0 FROM n\n"
                        f"INSERT INTO b SELECT k, id, id, NULL, 0 FROM a WHERE k = {k}\n"
                              f"INSERT INTO c SELECT k, id, k, u, 0 FROM a WHERE k = {k}")
        end = time.monotonic() + seconds
        play_round(rng, shop, twin)
        while time.monotonic() < end:
            play_round(rng, shop, twin)
        run(twin, "DROP DATABASE twin")


def test_undone_random_transactions_leave_no_trace(cluster, root, seed, seconds):
    play(cluster, root, random.Random(seed), seconds)


def test_a_standby_and_a_point_in_time_restore_follow(seed):
    small = ("--storage", "1", "--replicas", "1", "--shards", "2", "--durability", "replicated", "--binlog")
    with Cluster(*small) as east, Cluster(*small) as west, connect(east.port) as source, connect(west.port) as standby:
        run_all(standby, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {east.port}, SOURCE_USER = 'root', SOURCE_SSL = 1\n"
                         "START REPLICA")
        run_all(source, "CREATE DATABASE d\nUSE d")
        east.tool("backup", "schedule", f"{east.directory}/store", "--upload-every", "1s")
        assert wait_until(lambda: "latest" in json.loads(east.tool("status", "--json"))["backups"], 60)
        play(east, source, random.Random(seed + 1), 0)
        run(source, mistake(source, "DELETE FROM a"))
        catch_up(source, standby)
        expect_equal(source, standby, "d")
        east.tool("restore", f"{east.directory}/store", "--until", "latest", "--database", "d", "--as", "restored")
        expect_equal(source, source, "d", "restored")
