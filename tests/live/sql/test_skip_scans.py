"""Tests the skip scans and loose index scans whose seeks the shards make (storage/txn/participant_skip.c).

The reference is a table scan. For a replicated table, the SQL daemon makes the seeks (EXEC-SKIP-3)."""
import re

import pymysql
import pytest

from live import Cluster

TICK = ("(id INT PRIMARY KEY, probe INT, name VARCHAR(9), at INT, v INT, KEY pa (probe, at), KEY nv (name, v DESC), "
        "KEY p (probe))")
# The probes include NULL, 255 and the largest INT, whose keys end in the byte 0xff. One has only NULLs in `at`.
SCHEMA = f"""
CREATE DATABASE d; USE d;
CREATE TABLE n (i INT PRIMARY KEY);
INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 199) SELECT i FROM s;
CREATE TABLE tick {TICK};
INSERT INTO tick SELECT x, CASE x % 20 WHEN 0 THEN NULL WHEN 1 THEN 2147483647 ELSE 245 + x % 20 END,
    NULLIF(REPEAT('a', x % 6), 'aa'), IF(x % 20 = 3 OR x % 97 = 0, NULL, x DIV 20), NULLIF(x * 7 % 4001, 5)
    FROM (SELECT a.i * 200 + b.i x FROM n a, n b WHERE a.i < 100) d;
CREATE TABLE copied {TICK} COMMENT='NDB_TABLE=FULLY_REPLICATED=1';
INSERT INTO copied SELECT * FROM tick;
ANALYZE TABLE tick, copied;
"""
STATEMENTS = (
    "SELECT DISTINCT probe FROM {}",
    "SELECT DISTINCT name FROM {} WHERE name <> 'aaa'",
    "SELECT COUNT(DISTINCT probe) FROM {}",
    "SELECT probe, MAX(id) FROM {} GROUP BY probe",
    "SELECT probe, MIN(at), MAX(at) FROM {} GROUP BY probe",
    "SELECT name, MIN(v), MAX(v) FROM {} GROUP BY name",
    "SELECT probe, MIN(at), MAX(at) FROM {} WHERE at >= 256 AND at < 512 GROUP BY probe",
    "SELECT probe, MIN(at), MAX(at) FROM {} WHERE probe BETWEEN 248 AND 262 AND at > 700 GROUP BY probe",
    "SELECT probe, MAX(at) FROM {} WHERE at < 9 OR at BETWEEN 500 AND 600 GROUP BY probe",
    "SELECT name, MIN(v), MAX(v) FROM {} WHERE v BETWEEN 100 AND 3000 GROUP BY name",
    "SELECT probe, MIN(at), MAX(at) FROM {} WHERE v % 3 = 1 GROUP BY probe",
    "SELECT id FROM {} WHERE at = 256",
    "SELECT id FROM {} WHERE at IN (0, 255, 999)",
    "SELECT COUNT(*), SUM(id) FROM {} WHERE at BETWEEN 300 AND 302",
)


@pytest.fixture(scope="module", params=(None, "always"), ids=("in memory", "cold"))
def cursor(request):
    with Cluster("--shards", "4", "--replicas", "1", eviction=request.param) as cluster:
        cluster.mysql(SCHEMA)
        yield pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()


def rows(cursor, statement):
    cursor.execute(statement)
    return sorted(cursor.fetchall(), key=repr)


def compare(cursor, statement, table):
    expected = rows(cursor, statement.format(f"{table} IGNORE INDEX (pa, nv, p)"))
    assert rows(cursor, statement.format(table)) == expected, statement


@pytest.mark.parametrize("statement", STATEMENTS)
def test_the_rows_are_those_of_a_table_scan(cursor, statement):
    compare(cursor, statement, "tick")
    compare(cursor, statement, "copied")


@pytest.mark.parametrize("statement", STATEMENTS)
def test_the_requests_do_not_grow_with_the_groups(cursor, statement):
    plan = rows(cursor, "EXPLAIN ANALYZE " + statement.format("tick"))[0][0]
    assert "Index skip scan" in plan and int(re.search(r"requests=(\d+)", plan)[1]) <= 40, plan


def test_a_cached_plan_meets_many_new_groups_of_its_transaction(cursor):
    for statement in STATEMENTS:
        rows(cursor, statement.format("tick"))
    cursor.execute("BEGIN")
    cursor.execute("UPDATE tick SET probe = id DIV 2 WHERE id < 3000")
    cursor.execute("DELETE FROM tick WHERE id >= 19900")
    for statement in STATEMENTS:
        compare(cursor, statement, "tick")
    cursor.execute("ROLLBACK")
