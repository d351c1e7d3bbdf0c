#!/usr/bin/python3
"""large_copy.py: a statement that writes locks what it reads, but not with one lock for each row (RANGE-LOCK-6).

Locks and rows share the memory of a storage daemon, so a lock for each row read would make the copy of a large table fail
with ER_RECORD_FILE_FULL (1114). Each case counts the locks of an open transaction, and checks that they still keep writers out."""
import os
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

ROWS = 2 ** 17
SCAN_LOCKS_MAX = 12000  # some 5,000 in each of the two shards
LOOKUP_LOCKS_MAX = 60000  # look-ups may also take 1% of the memory in each shard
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


def lock_count(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if node["role"] == "storage"]
    return sum(shard["locks"] for store in stores for shard in store["shards"])


def locks_are_few(cluster, sql, locks_max):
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
        expect(count <= locks_max, f"{count} locks")
        expect(error == ER_LOCK_NOWAIT, f"the last row that was read is not locked: {error}")


def main():
    cases = Cases()
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--memory", "128M") as cluster:
        fill(cluster)
        for sql, locks_max in STATEMENTS:
            cases.run(sql, locks_are_few, cluster, sql, locks_max)
    cases.end()


if __name__ == "__main__":
    main()
