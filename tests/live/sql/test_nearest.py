"""Tests that searches for the nearest vectors run in the shards. generators/nearest.py checks their results."""
import contextlib
import re
import struct

import pytest

from live import Cluster
from queries import run
from raw_client import Parameter, RawClient, sized
from replica import connect, value

ROWS, SIZE = 12000, 4 * 384
SCHEMA = f"""CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ROWS};
CREATE TABLE t (owner INT, id INT, a INT, v VECTOR(384), PRIMARY KEY (owner, id), KEY (a)) STORAGE MEMORY PARTITION BY KEY (owner);
INSERT INTO t WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {ROWS})
    SELECT i % 20, i, i % 10, REPEAT(TO_VECTOR(CONCAT('[', i, ']')), 384) FROM s;
CREATE TABLE owners (owner INT PRIMARY KEY, name CHAR(9)) STORAGE MEMORY SELECT DISTINCT owner, 'name' AS name FROM t;
ANALYZE TABLE t, owners"""
CALL = "DISTANCE(v, @wanted, 'EUCLIDEAN')"


@pytest.fixture(scope="module")
def connection():
    with Cluster("--shards", "8", "--durability", "replicated") as cluster:
        cluster.mysql(SCHEMA)
        with connect(cluster.port, database="d") as connection:
            run(connection, "SET @wanted = REPEAT(TO_VECTOR('[1007.25]'), 384)")
            run(connection, "SET @text = FROM_VECTOR(@wanted), @metric = 'euclidean'")
            yield connection


def measured(connection, query, name):
    return int(re.search(rf"{name}=(\d+)", value(connection, "EXPLAIN ANALYZE " + query))[1])


@pytest.mark.parametrize("query, ids", (
    (f"SELECT id FROM t ORDER BY {CALL} LIMIT 2", [1007, 1008]),
    (f"SELECT id, {CALL} AS d FROM t ORDER BY d DESC, id LIMIT 2 OFFSET 1", [ROWS - 1, ROWS - 2]),
    (f"SELECT id, 1 - {CALL} FROM t WHERE a = 3 ORDER BY 2 DESC LIMIT 2", [1003, 1013]),
    (f"SELECT id, {CALL} FROM t WHERE {CALL} > 20 ORDER BY {CALL} LIMIT 2", [1006, 1009]),
    ("SELECT id FROM t ORDER BY VECTOR_DISTANCE(TO_VECTOR(@text), v, @metric) LIMIT 2", [1007, 1008]),
    ("SELECT id FROM t ORDER BY DISTANCE(v, (SELECT v FROM t WHERE owner = 1 AND id = 1), 'EUCLIDEAN') LIMIT 2", [1, 2]),
    (f"SELECT id FROM t WHERE id > (SELECT 100 * MAX(owner) FROM owners) ORDER BY {CALL} LIMIT 2", [1901, 1902]),
))
def test_the_vectors_stay_in_the_shards(connection, query, ids):
    assert [row[0] for row in run(connection, query)] == ids
    assert measured(connection, query, "bytes") < 3 * SIZE


@pytest.mark.parametrize("source", (
    "t JOIN owners o USING (owner)", "t JOIN owners o ON o.owner = t.a", "t LEFT JOIN owners o ON o.owner = t.a + 1",
    "t WHERE EXISTS (SELECT * FROM owners o WHERE o.owner = t.a AND name > '')", "(SELECT * FROM t WHERE a > 0) x",
))
def test_only_the_nearest_rows_of_a_join_leave_the_shards(connection, source):
    query = f"SELECT id, {CALL} AS d FROM {source} ORDER BY d LIMIT 2"
    assert [row[0] for row in run(connection, query)] == [1007, 1008]
    assert measured(connection, query, "bytes") < ROWS * SIZE / 50


@pytest.mark.parametrize("rest", (
    "WHERE HEX(a) <> '7'", "WHERE a NOT IN (SELECT owner FROM owners WHERE owner = 7)", "HAVING d > 10",
    "WHERE a IN (SELECT owner FROM owners WHERE owner <> 7)", "STRAIGHT_JOIN owners USING (owner) WHERE CONCAT(name, a) <> 'name7'",
))
def test_the_shards_compute_the_distances_for_a_filter_that_they_lack(connection, rest):
    query = f"SELECT id, {CALL} AS d FROM t {rest} ORDER BY d LIMIT 2"
    assert run(connection, query) == run(connection, f"SELECT id, {CALL} AS d FROM t WHERE id IN (1006, 1008) ORDER BY d")
    assert measured(connection, query, "bytes") < ROWS * SIZE / 20
    assert [row[0] for row in run(connection, query.replace("id,", "VECTOR_DIM(v),"))] == [384, 384]


def test_a_lookup_join_fetches_distances_instead_of_vectors(connection):
    query = "SELECT id, {} AS d FROM owners o STRAIGHT_JOIN t {} ON t.a = o.owner WHERE o.owner IN (6, 8) ORDER BY d, id LIMIT 2"
    for call in (CALL, "DISTANCE(v, REPEAT(TO_VECTOR(CONCAT('[', o.owner, ']')), 384), 'EUCLIDEAN')"):
        assert run(connection, query.format(call, "FORCE INDEX (a)")) == run(connection, query.format(call, "IGNORE INDEX (a)"))
    assert measured(connection, query.format(CALL, "FORCE INDEX (a)"), "bytes") < ROWS * SIZE / 50


def test_a_rejected_or_hidden_row_causes_no_error(connection):
    run(connection, "CREATE TABLE mixed (id INT PRIMARY KEY, v VECTOR) SELECT id, LEFT(v, 4 * id) AS v FROM t WHERE id < 3")
    run(connection, "CREATE VIEW nothing AS SELECT * FROM t WHERE HEX(a) = 'F'")
    query = "SELECT id FROM {} WHERE HEX(id) = '1' ORDER BY DISTANCE(v, TO_VECTOR('[1]'), 'DOT') LIMIT 2"
    assert run(connection, query.format("mixed")) == ((1,),)
    assert run(connection, query.format("nothing")) == ()


def test_a_plan_shows_a_vector_as_valid_text(connection):
    assert r"'\x00\x00\x80?'" in value(connection, "EXPLAIN FORMAT=TREE SELECT id FROM t ORDER BY DISTANCE(v, x'0000803F', 'DOT')")


def test_a_search_returns_the_columns_of_a_joined_derived_table(connection):
    query = f"SELECT id, n FROM t STRAIGHT_JOIN (SELECT a, MIN(id) AS n FROM t GROUP BY a) g ON g.a = t.a ORDER BY {CALL} LIMIT 2"
    assert run(connection, query) == ((1007, 7), (1008, 8))


@pytest.mark.parametrize("collation", (8, 255), ids=("latin1", "utf8mb4"))
@pytest.mark.parametrize("kind", (252, 254), ids=("blob", "string"))
def test_a_placeholder_takes_the_bytes_of_a_vector(connection, collation, kind):
    with contextlib.closing(RawClient(connection.port, collation=collation)) as client:
        statement = client.prepare("SELECT id FROM d.t ORDER BY DISTANCE(v, ?, 'EUCLIDEAN') LIMIT 1")
        for id in 1, 1007:
            rows = client.execute(statement, [Parameter(kind, sized(struct.pack("<f", id + 0.1) * 384))])
            assert [row[0] for row in rows] == [id]


@pytest.mark.parametrize("statements", (
    "{} FOR UPDATE",
    "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN; {}",
    "({0}) UNION ({0}) ORDER BY d",
    "SELECT t.id, d FROM ({}) near JOIN t USING (id) ORDER BY d",
    "CREATE TEMPORARY TABLE copied {}; SELECT * FROM copied ORDER BY d",
    "CREATE TEMPORARY TABLE later (id INT, d DOUBLE); INSERT INTO later {}; SELECT * FROM later ORDER BY d",
    "CREATE PROCEDURE search() {}; CALL search()",
))
def test_a_search_gives_the_same_rows_inside_other_statements(connection, statements):
    query = f"SELECT id, {CALL} AS d FROM t WHERE a = 3 ORDER BY d LIMIT 3"
    rows = [run(connection, text) for text in statements.format(query).split("; ")][-1]
    run(connection, "COMMIT")
    assert rows == run(connection, query)


def test_a_search_within_one_shard_key_is_one_request(connection):
    assert measured(connection, f"SELECT id FROM t WHERE owner = 3 AND id < 4000 ORDER BY {CALL} LIMIT 5", "requests") == 1


@pytest.mark.parametrize("dimension", (1536, 3072, 16383))
def test_long_vectors_stay_in_the_shards(connection, dimension):
    run(connection, f"CREATE TABLE t{dimension} (id INT PRIMARY KEY, v VECTOR({dimension})) "
                    f"SELECT id, REPEAT(LEFT(v, 4), {dimension}) AS v FROM t WHERE id <= 60")
    query = f"SELECT id FROM t{dimension} ORDER BY DISTANCE(v, REPEAT(TO_VECTOR('[1]'), {dimension}), 'DOT') LIMIT 50"
    assert [row[0] for row in run(connection, query)] == list(range(60, 10, -1))
    assert measured(connection, query, "bytes") < 4 * dimension


def test_a_limit_beyond_the_memory_of_a_request_is_sorted_in_small_parts(connection):
    query = f"SELECT id, v FROM t ORDER BY {CALL} LIMIT 5000, 1"
    assert run(connection, query)[0][0] == 5001
    assert measured(connection, query, "bytes") / measured(connection, query, "requests") < 300_000
