"""Tests the grouping that runs in the shards: computed keys, DISTINCT aggregates, index order and finished groups.

Each answer is compared with that of a plan in which the SQL daemon groups all rows itself. Small steps and replies make
groups span several replies."""
import re

import pytest

from live import Cluster
from queries import run
from replica import connect

ROWS = 12000
OFF = "aggregate_pushdown=off,long_reads=off"

# An order has one to nine lines. In a few lines, `note` is so long that a shard leaves a LIKE to the SQL daemon.
SCHEMA = f"""
CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ROWS};
CREATE TABLE line (o INT, n INT, q INT, price DECIMAL(30, 2), f DOUBLE, day DATE, at DATETIME(3), tag VARCHAR(9), k INT,
    u BIGINT UNSIGNED, note LONGTEXT, PRIMARY KEY (o, n), KEY (k), KEY tq (tag, q DESC)) PARTITION BY KEY (o);
INSERT INTO line WITH RECURSIVE s (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < {ROWS} - 1)
    SELECT i DIV 9 * 9 + (i % 9 > i % 7), i % 9, NULLIF(i * 7 % 50, 13), i * 250000000000000.25, i % 16 / 4,
        '1992-01-01' + INTERVAL i % 2500 DAY, '2020-01-01' + INTERVAL i MINUTE,
        NULLIF(CONCAT(IF(i % 2, 't', 'T'), i % 300), 't7'), IF(i % 99, i, NULL), 18446744073709551615 - i % 3,
        IF(i % 3001 = 1505, REPEAT('x', 1500000), 'x') FROM s;
CREATE TABLE spread (o INT, n INT, q INT, PRIMARY KEY (o, n));
CREATE TABLE parted (o INT, n INT, q INT, PRIMARY KEY (o, n)) PARTITION BY KEY (o) PARTITIONS 3;
CREATE TABLE by_line (o INT, n INT, q INT, PRIMARY KEY (o, n)) PARTITION BY HASH (n) PARTITIONS 20;
INSERT INTO spread SELECT o, n, q FROM line WHERE o < 2000;
INSERT INTO parted SELECT * FROM spread;
INSERT INTO by_line SELECT * FROM spread;
ANALYZE TABLE line, spread, parted, by_line"""

FINISHED, ORDERED, COMPUTED, DISTINCT = "finished_groups", "ordered_grouping", "group_expression_pushdown", "distinct_pushdown"
# Each query with those of the four rules that must fire.
QUERIES = (
    ("SELECT YEAR(day), COUNT(*), AVG(q) FROM line GROUP BY 1", {COMPUTED}),
    ("SELECT DATE(at), q % 3, MAX(price) FROM line GROUP BY 1, 2", {COMPUTED}),
    ("SELECT n * 1.25, f + 1, u - n, COUNT(*) FROM line GROUP BY 1, 2, 3", {COMPUTED}),
    ("SELECT UPPER(LEFT(tag, 2)), SUM(q) FROM line GROUP BY 1", {COMPUTED}),
    ("SELECT COUNT(*) FROM line GROUP BY LEFT(tag, 2)", {COMPUTED}),
    ("SELECT IF(q > 9, 'many ', 'few'), COALESCE(q, -1) < 0, COUNT(*) FROM line GROUP BY 1, 2", {COMPUTED}),
    ("SELECT LEFT(note, 2), COUNT(*) FROM line GROUP BY 1", {COMPUTED}),
    ("SELECT COUNT(DISTINCT price * price * 1.00000000000000000000000001) FROM line", set()),
    ("SELECT q / 7, COUNT(*) FROM line GROUP BY 1", set()),
    ("SELECT COUNT(DISTINCT q), SUM(DISTINCT q), AVG(DISTINCT q), COUNT(*), MIN(day) FROM line", {DISTINCT}),
    ("SELECT f, COUNT(DISTINCT YEAR(day)), COUNT(DISTINCT u, f) FROM line GROUP BY f", {DISTINCT, COMPUTED}),
    ("SELECT COUNT(DISTINCT q), COUNT(*) FROM line WHERE f < 0", {DISTINCT}),
    ("SELECT COUNT(DISTINCT k), COUNT(*) FROM line", {DISTINCT, ORDERED}),
    ("SELECT COUNT(DISTINCT o), SUM(q) FROM line WHERE f < 0", {DISTINCT, ORDERED}),
    ("SELECT COUNT(DISTINCT tag), COUNT(DISTINCT q, tag), SUM(n) FROM line FORCE INDEX (tq) WHERE tag > ''", {DISTINCT, ORDERED}),
    ("SELECT COUNT(DISTINCT q), SUM(DISTINCT q), SUM(n) FROM line FORCE INDEX (tq) WHERE tag > '' GROUP BY tag", {DISTINCT, ORDERED}),
    ("SELECT o, COUNT(DISTINCT n) c FROM line GROUP BY o HAVING c > 5", {DISTINCT, ORDERED}),
    ("SELECT k, COUNT(*) c FROM line GROUP BY k ORDER BY c DESC, k LIMIT 5", {ORDERED}),
    ("SELECT q, COUNT(*) c FROM line FORCE INDEX (tq) WHERE tag = 't20' GROUP BY q HAVING c > 1", {ORDERED}),
    ("SELECT o, AVG(q), SUM(price), MAX(at), MIN(u) FROM line WHERE o < 900 OR o > 11000 GROUP BY o", {ORDERED}),
    ("SELECT o, SUM(q) s FROM line GROUP BY o HAVING s > 200", {ORDERED, FINISHED}),
    ("SELECT o, SUM(q) FROM line GROUP BY o HAVING COUNT(*) < 2 AND AVG(q) > 40", {ORDERED, FINISHED}),
    ("SELECT o FROM line GROUP BY o HAVING MAX(tag) < 't12' OR SUM(price) - o * 2 < 0 OR MIN(day) = '1993-02-01'", {ORDERED, FINISHED}),
    ("SELECT o, COUNT(*) FROM line WHERE note NOT LIKE '%_y%' GROUP BY o HAVING COUNT(*) > 3", {ORDERED, FINISHED}),
    ("SELECT o, COUNT(*) FROM line WHERE o IN (9, 10, 18, 900, 901) AND n IN (1, 2, 7) AND q + 0 > 0 GROUP BY o "
     "HAVING COUNT(*) > 1", None),
    ("SELECT o, SUM(q) s FROM line GROUP BY o ORDER BY s DESC, o LIMIT 7, 5", {ORDERED, FINISHED}),
    ("SELECT o, SUM(f) s FROM line GROUP BY o HAVING COUNT(*) > 3 ORDER BY s, o DESC LIMIT 4", {ORDERED, FINISHED}),
    ("SELECT o, SUM(q) s FROM line GROUP BY o HAVING AVG(q) < 20 ORDER BY s DESC, o LIMIT 4", {ORDERED}),
    ("SELECT DISTINCT COUNT(*) c FROM line GROUP BY o ORDER BY c LIMIT 4", {ORDERED}),
    ("SELECT o, RANK() OVER (ORDER BY SUM(q)) FROM line GROUP BY o ORDER BY SUM(q) DESC, o LIMIT 3", {ORDERED}),
    ("SELECT COUNT(*) FROM spread WHERE o IN (SELECT o FROM line GROUP BY o HAVING SUM(q) > 200)", {ORDERED, FINISHED}),
    ("SELECT o, SUM(q) s FROM spread GROUP BY o HAVING s > 200", {ORDERED}),
    ("SELECT o, SUM(q) s FROM parted GROUP BY o HAVING s > 200", {ORDERED, FINISHED}),
    ("SELECT o, SUM(q) s FROM by_line GROUP BY o HAVING s > 200", {ORDERED}),
)


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "4", "--durability", "replicated", "--batch-rows", "100") as cluster:
        cluster.mysql(SCHEMA)
        yield cluster


@pytest.fixture
def connection(cluster):
    with connect(cluster.port) as connection:
        run(connection, "USE d")
        yield connection


def answer(connection, query, switch="default"):
    run(connection, f"SET tessera_switch = '{switch}'")
    rows = run(connection, query)
    run(connection, "SET tessera_switch = 'default'")
    return list(rows) if "LIMIT" in query else sorted(rows, key=repr)


def plan_of(connection, query, how="FORMAT=TREE"):
    return run(connection, f"EXPLAIN {how} {query}")[0][0]


@pytest.mark.parametrize("query, rules", QUERIES, ids=range(len(QUERIES)))
def test_the_shards_group_like_the_sql_daemon(connection, query, rules):
    plan = plan_of(connection, query)
    assert rules is None or {rule for rule in (FINISHED, ORDERED, COMPUTED, DISTINCT) if rule in plan} == rules, plan
    expected = answer(connection, query, OFF)
    assert answer(connection, query) == expected
    assert answer(connection, query, "long_reads=off") == expected


@pytest.mark.parametrize("query, sorts", (
    ("SELECT o, SUM(q) s FROM spread GROUP BY o HAVING s > 9", False),
    ("SELECT o AS x, n, SUM(q) FROM parted GROUP BY n, o ORDER BY x, n", False),
    ("SELECT q, COUNT(*) FROM line FORCE INDEX (tq) WHERE tag = 't20' GROUP BY q ORDER BY q DESC", False),
    ("SELECT q, COUNT(*) FROM line FORCE INDEX (tq) WHERE tag = 't20' GROUP BY q ORDER BY q", True),
    ("SELECT o, n, SUM(q) FROM spread GROUP BY o, n ORDER BY n, o", True),
    ("SELECT o, SUM(q) AS n FROM spread GROUP BY o ORDER BY n, o", True),
    ("SELECT o, SUM(q) FROM by_line GROUP BY o ORDER BY o", True),
))
def test_groups_in_the_wanted_order_are_not_sorted(connection, query, sorts):
    assert ("Sort" in plan_of(connection, query)) == sorts
    got = run(connection, query)
    run(connection, f"SET tessera_switch = '{OFF}'")
    assert got == run(connection, query)


def test_groups_are_sorted_if_a_writing_statement_makes_their_scan_lock(connection):
    run(connection, """CREATE FUNCTION keys_in_order() RETURNS TEXT READS SQL DATA RETURN
        (SELECT GROUP_CONCAT(o) FROM (SELECT o, SUM(q) s FROM spread WHERE o < 900 GROUP BY o HAVING s > 0 ORDER BY o) g)""")
    run(connection, "CREATE TABLE lists (list TEXT)")
    run(connection, "INSERT INTO lists VALUES (keys_in_order())")
    assert run(connection, "SELECT list FROM lists") == run(connection, "SELECT keys_in_order()")


def test_scans_that_lock_or_ask_no_shard_give_the_same_groups(connection):
    queries = ("SELECT o, SUM(q) s FROM {} GROUP BY o HAVING s > 200", "SELECT COUNT(DISTINCT o) FROM {}",
               "SELECT o, SUM(q) s FROM {} GROUP BY o ORDER BY s DESC, o LIMIT 5")
    expected = [answer(connection, query.format("parted"), OFF) for query in queries]
    run(connection, "CREATE TEMPORARY TABLE own (PRIMARY KEY (o, n)) SELECT * FROM parted")
    assert [answer(connection, query.format("own")) for query in queries] == expected
    run(connection, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    run(connection, "BEGIN")
    assert [answer(connection, query.format("parted")) for query in queries] == expected
    run(connection, "ROLLBACK")


def test_a_cached_plan_does_not_cut_a_key_to_the_length_of_earlier_literals(connection):
    for word, number in (("a", "1"), ("a much longer word", "1000000000000")):
        query = f"SELECT IF(q > 9, '{word}', ''), n * {number} v, COUNT(*) FROM line GROUP BY 1, 2"
        assert answer(connection, query) == answer(connection, query, OFF)


def test_an_overflow_in_a_key_names_its_expression(connection):
    with pytest.raises(Exception, match=r"1690.*`u` \+ .*`n`"):
        run(connection, "SELECT COUNT(*) FROM line GROUP BY u + n")


@pytest.mark.parametrize("query", ("SELECT MAX({}) FROM line", "SELECT o FROM line ORDER BY {} DESC LIMIT 1"))
def test_a_decimal_that_exceeds_its_type_is_not_clamped(connection, query):
    with pytest.raises(Exception, match="1690"):
        run(connection, query.format("price * price * 1.00000000000000000000000001"))


def test_pages_of_tied_groups_neither_skip_nor_repeat_one(connection):
    query = "SELECT o FROM parted GROUP BY o ORDER BY COUNT(*) DESC LIMIT {}, {}"
    assert [row for at in range(0, 60, 6) for row in run(connection, query.format(at, 6))] == list(run(connection, query.format(0, 60)))


@pytest.mark.parametrize("query, rows_max", (("SELECT YEAR(day), COUNT(*) FROM line GROUP BY 1", 4 * 7),
                                             ("SELECT COUNT(DISTINCT q) FROM line", 4 * 50),
                                             ("SELECT o FROM line GROUP BY o HAVING SUM(q) > 999", 4 * 2),
                                             ("SELECT o FROM line GROUP BY o ORDER BY SUM(q) LIMIT 5", 4 * (2 + 5))))
def test_few_rows_leave_the_shards(connection, query, rows_max):
    (scan,) = (line for line in plan_of(connection, query, "ANALYZE").split("\n") if "scan on line" in line)
    assert int(re.search(r"actual.*? rows=(\d+)", scan)[1]) <= rows_max, scan
