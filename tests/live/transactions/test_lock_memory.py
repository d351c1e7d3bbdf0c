"""Tests that a writing statement locks the rows it reads without taking one lock per row
(RANGE-LOCK-6).

Locks and rows share the memory of a storage daemon. With one lock for each row read, the copy of a
large table would fail with ER_RECORD_FILE_FULL (1114). Each test counts the locks of an open
transaction, and checks that they still block writers.
"""
import pymysql
import pytest

from live import Cluster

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


@pytest.mark.parametrize("sql, locks_max", STATEMENTS)
def test_few_locks_cover_all_rows_read(cluster, sql, locks_max):
    with connect(cluster) as copier, connect(cluster) as writer:
        copier.begin()
        copier.query(sql)
        count = lock_count(cluster)
        try:
            writer.query(f"SELECT v FROM t WHERE id = {ROWS} FOR UPDATE NOWAIT")
            error = None
        except pymysql.MySQLError as refusal:
            error = refusal.args[0]
        copier.rollback()
        assert count <= locks_max, f"{count} locks"
        assert error == ER_LOCK_NOWAIT, f"the last row that was read is not locked: {error}"
