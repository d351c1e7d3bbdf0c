"""Tests that the lists and ranges of many outer rows share a request (LOOKUP-8).

The reference for the rows and their order is the same join with FOR SHARE, which looks up one outer row at a time."""
import pymysql
import pytest

from live import Cluster

NOTE = "(id INT PRIMARY KEY, post INT, kind VARCHAR(9), at INT, KEY pk (post, kind), KEY at (at))"
# 200 posts, and 20,000 notes of 2,000 posts.
SCHEMA = f"""
CREATE DATABASE d; USE d;
CREATE TABLE post (id INT PRIMARY KEY, at INT);
INSERT INTO post WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 199)
    SELECT i, NULLIF(i * 37 % 150, 9) FROM s;
CREATE TABLE note {NOTE};
INSERT INTO note SELECT x, x % 2000, ELT(1 + x % 7, 'vote', 'text', 'Text', 'flag', 'edit', 'vote'), x * 7 % 10000
    FROM (SELECT a.id * 200 + b.id x FROM post a, post b WHERE a.id < 100) d;
CREATE TABLE parted {NOTE} PARTITION BY HASH (id) PARTITIONS 3;
INSERT INTO parted SELECT * FROM note;
ANALYZE TABLE post, note, parted;
"""
CONDITIONS = (
    "n.post = p.id AND n.kind IN ('vote', 'text')",
    "n.post = p.at AND (n.kind IS NULL OR n.kind > 'flag')",
    "n.post IN (p.id, p.at, 7)",
    "n.id IN (p.id, p.at)",
    "n.at BETWEEN p.at AND p.at + p.id % 5",
    "(n.at BETWEEN p.at AND p.at + 2 OR n.at = p.id + 500)",
    "n.post = p.id AND n.kind <> 'vote' AND n.at > p.at * 50",
    "n.id > 19990 + p.id % 20",
)


@pytest.fixture(scope="module")
def cursor():
    with Cluster("--shards", "8", "--replicas", "1") as cluster:
        cluster.mysql(SCHEMA)
        yield pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()


def rows(cursor, statement):
    cursor.execute(statement)
    return cursor.fetchall()


def counted(cursor, statement):
    """Returns the statement's rows, and the number of its requests to shards."""
    counter = "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'"
    before = int(rows(cursor, counter)[0][1])
    return rows(cursor, statement), int(rows(cursor, counter)[0][1]) - before


@pytest.mark.parametrize("condition", CONDITIONS)
def test_a_join_returns_the_same_rows_in_the_same_order_with_few_requests(cursor, condition):
    statement = f"SELECT p.id, n.id FROM post p LEFT JOIN note n ON {condition} WHERE p.id < 40"
    got, requests = counted(cursor, statement)
    assert got == rows(cursor, statement + " FOR SHARE")
    assert requests < 100


@pytest.mark.parametrize("condition", CONDITIONS[:3])
def test_the_matches_of_an_outer_row_stay_in_the_order_of_the_partitions(cursor, condition):
    statement = f"SELECT p.id, n.id FROM post p LEFT JOIN parted n ON {condition} WHERE p.id < 20"
    assert rows(cursor, statement) == rows(cursor, statement + " FOR SHARE")


@pytest.mark.parametrize("condition", CONDITIONS)
@pytest.mark.parametrize("form", (
    "SELECT p.id FROM post p WHERE p.id < 40 AND EXISTS (SELECT 1 FROM note n {}) ORDER BY p.id",
    "SELECT p.id FROM post p WHERE p.id < 40 AND NOT EXISTS (SELECT 1 FROM note n {}) ORDER BY p.id",
    "SELECT (SELECT SUM(n.id) FROM note n {}) FROM post p WHERE p.id < 40",
    "SELECT (SELECT n.id FROM note n {} ORDER BY n.post DESC, n.kind DESC, n.id DESC LIMIT 1) FROM post p WHERE p.id < 40",
))
def test_a_subquery_finds_the_rows_of_a_table_scan(cursor, form, condition):
    expected = rows(cursor, form.format(f"IGNORE INDEX (PRIMARY, pk, at) WHERE {condition}"))
    assert rows(cursor, form.format(f"WHERE {condition}")) == expected


def test_a_subquery_with_a_list_needs_few_requests(cursor):
    statement = f"SELECT (SELECT MAX(n.at) FROM note n WHERE {CONDITIONS[0]}) FROM post p WHERE p.id < 40"
    assert counted(cursor, statement)[1] < 100


@pytest.mark.parametrize("tail", ("", "LIMIT 70000"))
def test_overlapping_ranges_with_too_many_matches_to_store_keep_the_outer_order(cursor, tail):
    got = rows(cursor, "SELECT p.id, n.id FROM post p LEFT JOIN note n ON n.id BETWEEN p.id AND p.id + IF(p.id % 4, 0, 14999) "
                       f"WHERE p.id < 32 {tail}")
    expected = [(p, n) for p in range(32) for n in range(p, p + (1 if p % 4 else 15000))]
    assert [p for p, _ in got] == [p for p, _ in expected][:70000 if tail else None]
    assert len(set(got)) == len(got) and set(got) <= set(expected)


@pytest.mark.parametrize("statement", (
    "SELECT (SELECT MAX(id) FROM note n {} WHERE n.id < p.at) FROM post p",
    "SELECT (SELECT MIN(at) FROM note n {} WHERE n.at > p.at * 70) FROM post p",
    "SELECT (SELECT at FROM note n {} WHERE n.at <= p.at * 9 AND n.kind = 'flag' ORDER BY at DESC LIMIT 1) FROM post p",
    "SELECT x.at FROM post p LEFT JOIN LATERAL (SELECT at FROM note n {} WHERE n.at < p.at ORDER BY at DESC LIMIT 1) x ON TRUE",
    "SELECT x.id FROM post p, LATERAL (SELECT id FROM note n {} WHERE n.post = p.at ORDER BY id DESC LIMIT 3) x",
    "SELECT x.c FROM post p, LATERAL (SELECT COUNT(*) c FROM note n {} WHERE n.post IN (p.id, p.at)) x",
))
def test_first_rows_and_lateral_tables_need_few_requests(cursor, statement):
    statement += " WHERE p.id < 40"
    got, requests = counted(cursor, statement.format(""))
    assert got == rows(cursor, statement.format("IGNORE INDEX (PRIMARY, pk, at)"))
    assert requests < 100


def test_a_plan_for_the_first_row_serves_other_limits(cursor):
    cursor.execute("PREPARE last FROM 'SELECT SUM(x.id) FROM post p, "
                   "LATERAL (SELECT id FROM note n WHERE n.id < p.id ORDER BY id DESC LIMIT ?) x WHERE p.id < 9'")
    for limit in (1, 2, 0, 1):
        cursor.execute(f"SET @limit = {limit}")
        expected = sum(n for p in range(9) for n in range(max(p - limit, 0), p))
        assert (rows(cursor, "EXECUTE last USING @limit")[0][0] or 0) == expected


@pytest.mark.parametrize("assignments, is_batched", (
    ("at = (SELECT SUM(n.at) FROM note n WHERE n.post = p.id)", True),
    ("at = at + (SELECT MAX(n.at) FROM note n WHERE n.post = p.id AND n.kind = 'vote') - (SELECT at FROM note n WHERE n.id = p.id + 1)", True),
    ("at = id + 5, at = (SELECT COUNT(*) + p.at FROM note n WHERE n.post = p.at)", False),  # The subquery reads the new value.
    ("at = (SELECT SUM(n.at) FROM note n WHERE n.post = p.id AND p.id % 2)", False),  # A batch would lock the notes of all posts.
))
def test_an_update_from_a_subquery_changes_and_locks_the_same_rows_with_few_requests(cursor, assignments, is_batched):
    other = pymysql.connect(host="127.0.0.1", port=cursor.connection.port, user="root", database="d", autocommit=True).cursor()
    outcomes = []
    for switch in ("off", "on"):
        rows(cursor, f"SET tessera_switch = 'gathered_keys={switch}'")
        rows(cursor, "BEGIN")
        _, requests = counted(cursor, f"UPDATE post p SET {assignments} WHERE p.id < 100")
        outcomes.append((rows(cursor, "SELECT * FROM post"), rows(other, "SELECT COUNT(*), SUM(id) FROM note FOR UPDATE SKIP LOCKED")))
        rows(cursor, "ROLLBACK")
    assert outcomes[0] == outcomes[1]
    assert (requests < 150) == is_batched, requests
