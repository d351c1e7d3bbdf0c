"""Tests that a statement locks the rows it reads without taking one lock per row (X12a).

Locks and rows share the memory of a storage daemon. With one lock for each row read, the copy of a
large table would fail with ER_RECORD_FILE_FULL (1114). Each test counts the locks of an open
transaction, and checks that they still block writers.
"""
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until

ROWS = 2 ** 17
SCAN_LOCKS_MAX = 12000  # Each of the two shards takes about 5,000.
LOOKUP_LOCKS_MAX = 60000  # Lookups may also fill 1% of the memory of each shard.
ER_LOCK_NOWAIT = 3572

# The planner expects few rows to pass this condition, so it joins them by look-ups.
ALL_ROWS = "SIGN(a.id) = 1 AND ABS(a.id) * 0 = 0 AND LENGTH(a.id) * 0 = 0"
STATEMENTS = [
    ("INSERT INTO total SELECT 2, SUM(v) FROM t", SCAN_LOCKS_MAX),
    ("INSERT INTO total SELECT 2, SUM(v) FROM t FORCE INDEX (v) WHERE v > 0", SCAN_LOCKS_MAX),
    ("UPDATE total, t SET total.v = 1 WHERE total.id = 1 AND LENGTH(t.id) + t.v = total.v", SCAN_LOCKS_MAX),
    (f"INSERT INTO total SELECT 2, COUNT(t.v) FROM ids a STRAIGHT_JOIN t ON t.id = a.id WHERE {ALL_ROWS}", LOOKUP_LOCKS_MAX),
    (f"INSERT INTO total SELECT 2, COUNT(t.v) FROM ids a LEFT JOIN t ON t.id = a.id * 2 - 2 WHERE {ALL_ROWS}", LOOKUP_LOCKS_MAX),
    ("INSERT IGNORE INTO t SELECT id, id FROM ids", LOOKUP_LOCKS_MAX),
]
REPEATABLE, COMMITTED = "REPEATABLE READ", "READ COMMITTED"
EXCLUSIVE_STATEMENTS = [
    (REPEATABLE, "UPDATE t SET v = -7 WHERE v + 0 = 7", SCAN_LOCKS_MAX),
    (REPEATABLE, "UPDATE t FORCE INDEX (v) SET v = -7 WHERE v > 0 AND id + 0 = 7", SCAN_LOCKS_MAX),
    (REPEATABLE, "DELETE FROM t WHERE v + RAND() < 2", SCAN_LOCKS_MAX),
    (REPEATABLE, "SELECT COUNT(v) FROM t FOR UPDATE SKIP LOCKED", LOOKUP_LOCKS_MAX),
    (REPEATABLE, "INSERT INTO t SELECT id, id FROM ids ON DUPLICATE KEY UPDATE v = VALUES(v)", LOOKUP_LOCKS_MAX),
    (COMMITTED, "UPDATE t SET v = v + 0 WHERE v % 3 > 0", LOOKUP_LOCKS_MAX),
    (COMMITTED, f"SELECT COUNT(t.v) FROM ids a STRAIGHT_JOIN t ON t.id = a.id WHERE {ALL_ROWS} FOR UPDATE", LOOKUP_LOCKS_MAX),
    (REPEATABLE, f"SELECT COUNT(t.v) FROM ids a STRAIGHT_JOIN t ON t.v = a.id * 2 WHERE {ALL_ROWS} FOR UPDATE", LOOKUP_LOCKS_MAX),
]


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True, read_timeout=120)


def fill(cluster):
    doublings = "".join(f"INSERT INTO ids SELECT id + {2 ** i} FROM ids;" for i in range(ROWS.bit_length() - 1))
    cluster.mysql("CREATE DATABASE d; USE d; CREATE TABLE total (id INT PRIMARY KEY, v BIGINT); INSERT INTO total VALUES (1, 0);"
                  f"CREATE TABLE ids (id INT PRIMARY KEY); INSERT INTO ids VALUES (1); {doublings}"
                  "CREATE TABLE t (id INT PRIMARY KEY, v INT, KEY (v)) SELECT id, id AS v FROM ids; ANALYZE TABLE ids, t")


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--memory", "128M") as cluster:
        fill(cluster)
        yield cluster


def lock_count(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if node["role"] == "storage"]
    return sum(shard["locks"] for store in stores for shard in store["shards"])


def is_locked(session, key, mode):
    try:
        assert session.query(f"SELECT v FROM t WHERE id = {key} FOR {mode} NOWAIT") == 1
        return False
    except pymysql.MySQLError as refusal:
        assert refusal.args[0] == ER_LOCK_NOWAIT
        return True


@pytest.mark.parametrize("level, sql, locks_max, is_exclusive",
                         [(REPEATABLE, *case, False) for case in STATEMENTS] + [(*case, True) for case in EXCLUSIVE_STATEMENTS])
def test_few_locks_cover_all_rows_read(cluster, level, sql, locks_max, is_exclusive):
    with connect(cluster) as holder, connect(cluster) as other:
        holder.query(f"SET TRANSACTION ISOLATION LEVEL {level}")
        holder.begin()
        holder.query(sql)
        assert lock_count(cluster) <= locks_max
        assert is_locked(other, ROWS, "UPDATE")
        assert is_locked(other, ROWS, "SHARE") == is_exclusive
        holder.rollback()


@pytest.mark.parametrize("order", ["id", "id DESC", "v", "v DESC"])
def test_a_scanned_range_locks_exactly_its_rows(cluster, order):
    column = order.split()[0]
    first, last = (10001, 30000) if "DESC" in order else (100, 20099)
    with connect(cluster) as holder, connect(cluster) as other:
        holder.begin()
        holder.query(f"SELECT id FROM t FORCE INDEX ({'v' if column == 'v' else 'PRIMARY'}) WHERE {column} BETWEEN 100 AND 30000 "
                     f"ORDER BY {order} LIMIT 20000 FOR UPDATE")
        assert lock_count(cluster) <= SCAN_LOCKS_MAX
        assert other.query(f"SELECT id FROM t WHERE id BETWEEN {first} AND {last} FOR SHARE SKIP LOCKED") == 0
        assert not any(is_locked(other, key, "UPDATE") for key in (*range(first - 9, first), *range(last + 1, last + 10)))
        holder.rollback()


def test_skip_locked_leaves_the_skipped_rows_free(cluster):
    with connect(cluster) as holder, connect(cluster) as other:
        other.begin()
        other.query(f"SELECT v FROM t WHERE id = {ROWS - 99} FOR UPDATE")
        holder.begin()
        holder.query("SELECT COUNT(v) FROM t FOR UPDATE SKIP LOCKED")
        other.rollback()
        assert [key for key in range(ROWS - 110, ROWS - 90) if not is_locked(other, key, "SHARE")] == [ROWS - 99]
        holder.rollback()


def test_an_escalated_scan_waits_for_another_and_is_reported(cluster):
    with ThreadPoolExecutor() as pool, connect(cluster) as other, connect(cluster) as holder, connect(cluster) as watcher:
        holder.begin()
        holder.query("SELECT id FROM t FORCE INDEX (v) WHERE v BETWEEN 20000 AND 40000 ORDER BY v DESC FOR UPDATE")
        scan = pool.submit(other.query, "SELECT id FROM t FORCE INDEX (PRIMARY) WHERE id <= 21000 FOR SHARE")
        assert wait_until(lambda: watcher.query("SELECT 1 FROM sys.innodb_lock_waits WHERE waiting_lock_mode = 'S,REC_NOT_GAP' "
                                                f"AND blocking_lock_mode = 'X' AND blocking_pid = {holder.thread_id()}") == 1)
        assert is_locked(watcher, 19999, "UPDATE")
        assert holder.query("UPDATE t SET v = 0 WHERE id = 20000") == 1
        holder.rollback()
        assert scan.result() == 21000
