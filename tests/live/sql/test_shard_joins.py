"""Tests that joins run in the shards, and that the rows which a shard cannot join still count (K5)."""
import random
import re

import pymysql
import pytest

from expiring import FUTURE, PAST
from live import Cluster
from queries import run
from replica import connect, value

ORDERS = 20000
SCHEMA = f"""CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ORDERS};
CREATE TABLE orders (id INT PRIMARY KEY, shop INT, total INT, state VARCHAR(9)) STORAGE MEMORY;
INSERT INTO orders WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {ORDERS})
    SELECT i, i % 100, i, ELT(1 + i % 3, 'new', 'paid', 'sent') FROM s;
CREATE TABLE items (orders INT, number INT, amount INT, PRIMARY KEY (orders, number)) STORAGE MEMORY PARTITION BY KEY (orders);
INSERT INTO items SELECT id, number, number FROM orders, (SELECT 1 AS number UNION SELECT 2) n WHERE id % 2 = 0;
CREATE TABLE shops (id INT PRIMARY KEY, city VARCHAR(9));
INSERT INTO shops SELECT id - 1, CONCAT('city ', id % 4) FROM orders WHERE id <= 100;
ANALYZE TABLE orders, items, shops"""
OFF = "SET tessera_switch = 'colocated_joins=off,broadcast_joins=off'"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "8", "--durability", "replicated") as cluster:
        cluster.mysql(SCHEMA)
        yield cluster


@pytest.fixture
def connection(cluster):
    with connect(cluster.port, database="d") as connection:
        yield connection


def plan_of(connection, query):
    return value(connection, "EXPLAIN FORMAT=TREE " + query)


def outcome(connection, query):
    try:
        return run(connection, query)
    except pymysql.MySQLError as error:
        return error.args


def pushed_outcome(connection, query):
    """Checks that the query is pushed down and that this does not change its outcome, which it returns."""
    assert "Join in the shards" in plan_of(connection, query)
    got = outcome(connection, query)
    run(connection, OFF)
    assert "Join in the shards" not in plan_of(connection, query)
    assert got == outcome(connection, query)
    run(connection, "SET tessera_switch = DEFAULT")
    return got


def bytes_of(connection, query):
    return int(re.search(r"bytes=(\d+)", value(connection, "EXPLAIN ANALYZE " + query))[1])


@pytest.mark.parametrize("query", (
    "SELECT SUM(a.total + b.total) FROM orders a JOIN orders b ON a.id = b.id",
    "SELECT state, COUNT(*), SUM(amount) FROM orders o LEFT JOIN items i ON i.orders = o.id GROUP BY state ORDER BY state",
    "SELECT COUNT(*) FROM orders o WHERE NOT EXISTS (SELECT * FROM items i WHERE i.orders = o.id AND i.amount > o.shop)",
    "SELECT o.id, number FROM orders o JOIN items i ON i.orders = o.id ORDER BY total * amount DESC, o.id, number LIMIT 2",
    "SELECT city, SUM(total) FROM orders o JOIN shops s ON s.id = o.shop GROUP BY city ORDER BY city",
    "SELECT city, SUM(amount) FROM orders o LEFT JOIN items i ON i.orders = o.id LEFT JOIN shops s ON s.id = o.shop GROUP BY city ORDER BY city",
))
def test_only_the_results_of_a_join_leave_the_shards(connection, query):
    pushed_outcome(connection, query)
    pushed_bytes = bytes_of(connection, query)
    run(connection, OFF)
    assert pushed_bytes * 25 < bytes_of(connection, query)


def requests_of(connection, query):
    return int(re.search(r"requests=(\d+)", value(connection, "EXPLAIN ANALYZE " + query))[1])


@pytest.fixture(scope="module")
def sales(cluster):
    cluster.mysql("""USE d;
    CREATE TABLE sales (id INT PRIMARY KEY, orders INT, code VARCHAR(9), day DATE, price DECIMAL(9, 2), weight DOUBLE, KEY (orders))
        STORAGE MEMORY;
    INSERT INTO sales SELECT i, i DIV 2, CONCAT('c', i), '1900-01-01' + INTERVAL i DAY, i, i / 4
        FROM (SELECT id * 5 - n AS i FROM orders, (SELECT id - 1 AS n FROM orders WHERE id <= 5) n) numbers;
    ANALYZE TABLE sales""")


def test_the_join_order_lets_the_shards_join(connection, sales):
    query = "SELECT SUM(t.price) FROM orders o JOIN sales s ON s.orders = o.id JOIN sales t ON t.id = s.id WHERE o.total <= 3000"
    pushed_outcome(connection, query)
    pushed_bytes = bytes_of(connection, query)
    run(connection, "SET tessera_switch = 'shard_join_order=off'")
    assert pushed_bytes * 2 < bytes_of(connection, query)


def rows_examined(connection, query):
    count = "SELECT COUNT_FETCH FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_NAME = 'sales'"
    before = value(connection, count)
    run(connection, query)
    return value(connection, count) - before


def test_the_shards_look_up_few_broadcast_keys_and_scan_for_many(connection, sales):
    query = "SELECT COUNT(*), SUM(price * total) FROM sales s JOIN orders o IGNORE INDEX (PRIMARY) ON s.orders = o.id WHERE o.shop < {} AND s.id > 900"
    for shops, is_looked_up in ((10, True), (50, False)):
        text = query.format(shops).replace(" JOIN", " STRAIGHT_JOIN")
        pushed_outcome(connection, text)
        assert (rows_examined(connection, text) < 50000) == is_looked_up


@pytest.mark.parametrize("inner", ("SELECT DISTINCT id, REPEAT(state, 300) AS text FROM orders WHERE shop < 10",
                                   "SELECT DISTINCT IF(id < 600, 7, id) AS id, CONCAT(id, REPEAT(state, 300)) AS text FROM orders WHERE id < 2500"))
def test_a_large_hash_table_is_sent_in_passes(connection, sales, inner):
    """The key 7 of the second table has too many rows, so the SQL daemon joins the rows of the first pass."""
    query = f"SELECT COUNT(*), SUM(price) FROM sales s STRAIGHT_JOIN ({inner}) d ON s.orders = d.id WHERE d.text > s.code OR s.id % 2"
    pushed_outcome(connection, query)
    assert rows_examined(connection, query) < 50000


@pytest.mark.parametrize("key, memory", (("UPPER(code)", "DEFAULT"), ("day", 100000), ("price", "DEFAULT"), ("weight", "DEFAULT")))
def test_a_bloom_filter_takes_many_keys_of_any_type(connection, sales, key, memory):
    run(connection, f"SET tmp_table_size = {memory}")
    column = re.search("[a-z]+", key)[0]
    query = f"SELECT COUNT(*), BIT_XOR(s.id) FROM sales s STRAIGHT_JOIN (SELECT {key} AS k FROM sales WHERE id <= 40000 LIMIT 40000) d ON s.{column} = d.k"
    assert run(connection, query) == ((40000, 40000),)
    (scan,) = (line for line in value(connection, "EXPLAIN ANALYZE " + query).split("\n") if "with Bloom filter" in line)
    assert int(re.search(r"actual.*? rows=(\d+)", scan)[1]) < 42000


def test_a_large_lookup_join_needs_few_requests(connection, sales):
    query = "SELECT BIT_XOR(s.id) FROM orders o STRAIGHT_JOIN sales s ON s.orders = o.id WHERE o.shop < 50"
    assert "Batched" in plan_of(connection, query)
    expected, requests = run(connection, query), requests_of(connection, query)
    run(connection, "SET tessera_switch = 'long_reads=off'")
    assert run(connection, query) == expected and requests * 2 < requests_of(connection, query)


@pytest.mark.parametrize("rule, measure, query", (
    ("join_bloom_filters", bytes_of, "SELECT BIT_XOR(s.id) FROM orders o STRAIGHT_JOIN sales s ON s.orders = o.id "
     "STRAIGHT_JOIN (SELECT id FROM shops LIMIT 100) d ON d.id = s.price WHERE o.id < 3000 AND CRC32(s.code) + s.weight"),
    ("join_bloom_filters", bytes_of, "SELECT COUNT(*), SUM(id) FROM shops WHERE id + 0 IN (SELECT total FROM orders WHERE CRC32(state))"),
    ("automatic_index", requests_of, "SELECT @last := id, (SELECT MAX(CONCAT(number, city)) FROM items i LEFT JOIN shops s ON s.id = i.orders "
     "AND s.city <> 'city 2' WHERE i.orders = o.id) FROM orders o WHERE id < 400")))
def test_a_rule_saves_traffic_and_keeps_the_rows(connection, sales, rule, measure, query):
    got, traffic = run(connection, query), measure(connection, query)
    run(connection, f"SET tessera_switch = '{rule}=off'")
    assert got == run(connection, query) and traffic * 2 < measure(connection, query)


def test_batches_of_rows_give_the_results_of_the_sql_daemon(cluster, connection):
    cluster.mysql("""USE d; CREATE TABLE mixed (t TINYINT, g INT, id INT, m MEDIUMINT, b BIGINT, p DECIMAL(4, 1), q DECIMAL(18, 11),
        u INT UNSIGNED, day DATE, s VARCHAR(99), PRIMARY KEY (g, id)) PARTITION BY KEY (g);
    INSERT INTO mixed SELECT NULLIF(id % 7 - 3, 2), id DIV 3, id, 9 - id % 31, IF(id = 777, 1 << 62, -id), NULLIF(id % 50 / 5 - 3, 1), id * 999.5,
        id % 5, '2020-01-01' + INTERVAL NULLIF(id % 9, 4) DAY, CONCAT('a', ELT(id % 5, 'b', 'B', 'ä', 'c'), REPEAT('x', id % 19)) FROM orders WHERE id < 3000;
    ALTER TABLE mixed ADD late INT DEFAULT 2; UPDATE mixed SET late = t WHERE id > 2000; ANALYZE TABLE mixed""")
    numbers = "t m b p q u late 2 1.5 (#+#) (#-#) (#*#) IF(?,#,#) COALESCE(#,#)".split()
    tests = ("#<#", "#>=#", "#<>#", "#<=>#", "# BETWEEN # AND #", "# IN (1,2,NULL)", "# IS NULL", "#", "(? OR ?)", "(? AND ?)", "(NOT (?))",
             "s='ABx'", "s>'abxxxxxxxx'", "s LIKE 'aa%x'", "SUBSTR(s,2,u) IN ('b','cx')", "day>'2020-01-03'", "day<'2020-01-05 01:00'")
    rng = random.Random(1)
    for _ in range(200):
        query = rng.choice(("SELECT COUNT(*), COUNT(#), MAX(#) FROM mixed WHERE ?", "SELECT t, SUM(#) FROM mixed WHERE ? GROUP BY t ORDER BY t",
                            "SELECT g, SUM(#) x FROM mixed WHERE ? GROUP BY g HAVING x > COUNT(t) - 3 AND g % 9 = 0 ORDER BY g"))
        while re.search("[#?]", query):
            query = re.sub("[#?]", lambda hole: rng.choice(numbers if hole[0] == "#" else tests), query)
        run(connection, "SET tessera_switch = DEFAULT, optimizer_switch = DEFAULT")
        got = outcome(connection, query)
        run(connection, "SET tessera_switch = 'aggregate_pushdown=off', optimizer_switch = 'engine_condition_pushdown=off'")
        expected = outcome(connection, query)
        assert got[:1] == expected[:1] == (1690,) or (got == expected and all(isinstance(row, tuple) for row in got)), query


def test_explain_shows_where_each_join_runs(connection):
    query = "SELECT COUNT(amount) FROM orders o LEFT JOIN items i ON i.orders = o.id"
    assert "in the shards: co-located, using PRIMARY" in plan_of(connection, query)
    outer, inner = run(connection, "EXPLAIN FORMAT=TRADITIONAL " + query)
    assert "Using pushed aggregates" in outer[11] and "Using pushed join (co-located, using PRIMARY)" in inner[11]
    assert '"pushed_join": "co-located, using PRIMARY"' in value(connection, "EXPLAIN FORMAT=JSON " + query)


def test_a_join_stays_in_the_sql_daemon_if_it_locks_or_its_order_shows(connection):
    join = "FROM orders o LEFT JOIN items i ON i.orders = o.id"
    for query in (f"SELECT COUNT(amount) {join} FOR SHARE", f"SELECT state, COUNT(amount) {join} WHERE o.id IN (1, 2, 3) GROUP BY state",
                  f"SELECT o.id {join} ORDER BY amount LIMIT 3"):
        assert "in the shards" not in plan_of(connection, query)


def test_a_serializable_transaction_locks_the_rows_of_a_join(cluster, connection):
    query = "SELECT SUM(amount) FROM orders o LEFT JOIN items i ON i.orders = o.id WHERE o.id IN (2, 4)"
    assert pushed_outcome(connection, query) == ((6,),)
    run(connection, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    run(connection, "BEGIN")
    assert run(connection, query) == ((6,),)
    with connect(cluster.port, database="d") as other:
        assert outcome(other, "SELECT * FROM items WHERE orders = 2 FOR UPDATE NOWAIT")[0] == 3572


def test_the_sql_daemon_joins_a_row_with_too_many_matches(connection):
    run(connection, "BEGIN")
    run(connection, "INSERT INTO items SELECT 7, id, 1 FROM orders WHERE id <= 3000")
    query = "SELECT state, COUNT(amount) FROM orders o LEFT JOIN items i ON i.orders = o.id GROUP BY state ORDER BY state"
    assert sum(count for _, count in pushed_outcome(connection, query)) == ORDERS + 3000


@pytest.mark.parametrize("inner", ("(SELECT DISTINCT total AS shop, state FROM orders)", "(SELECT DISTINCT id % 2 AS shop, id FROM orders WHERE id < 600)"))
def test_a_hash_table_is_not_sent_if_it_is_large_or_has_a_frequent_key(connection, inner):
    query = f"SELECT COUNT(d.shop) FROM orders o LEFT JOIN {inner} d ON d.shop = o.shop"
    pushed_outcome(connection, query)
    assert "never executed" not in value(connection, "EXPLAIN ANALYZE " + query)


def test_a_hash_table_is_not_sent_if_it_lacks_the_selective_key(connection):
    query = ("SELECT COUNT(d.id) FROM orders o LEFT JOIN (SELECT DISTINCT id % 2 AS shop, id FROM orders WHERE id < 100) d "
             "ON d.shop = o.shop AND d.id = o.total + 1")
    pushed_outcome(connection, query)
    assert "never executed" not in value(connection, "EXPLAIN ANALYZE " + query)


def test_a_join_is_not_colocated_if_its_searches_would_reject_most_rows(connection):
    run(connection, "CREATE TABLE visits (shop INT, id INT, total INT, PRIMARY KEY (shop, id)) STORAGE MEMORY PARTITION BY KEY (shop)")
    run(connection, "INSERT INTO visits SELECT id % 300, id, total FROM orders")
    run(connection, "ANALYZE TABLE visits")
    query = "SELECT COUNT(b.total) FROM visits a LEFT JOIN visits b ON b.shop = a.shop"
    assert "co-located" in plan_of(connection, query)
    for condition in ("b.total = a.total + 1", "b.total = 7", "b.id = 7 WHERE a.shop = 7"):
        assert "co-located" not in plan_of(connection, f"{query} AND {condition}")


def test_long_rows_are_joined_even_if_they_spill(connection):
    run(connection, "CREATE TABLE texts (id INT PRIMARY KEY, body LONGTEXT)")
    run(connection, "INSERT INTO texts SELECT id, CONCAT(REPEAT('x', IF(id % 4, 1, 2000000)), id % 8) FROM orders WHERE id <= 16")
    run(connection, "SET tmp_table_size = 1024")
    query = "SELECT COUNT(b.id) FROM texts a LEFT JOIN texts b ON b.id = a.id AND b.body > 'xx' AND a.body = b.body"
    assert pushed_outcome(connection, query) == ((4,),)


def test_an_overflow_names_its_expression(connection):
    query = f"SELECT SUM(amount + 1), SUM(amount * total * {2**50}) FROM orders o LEFT JOIN items i ON i.orders = o.id"
    number, message = pushed_outcome(connection, query)
    assert number == 1690 and "+" not in message


def test_expired_inner_rows_do_not_match(connection):
    run(connection, "CREATE TABLE offers (id INT PRIMARY KEY, ends DATETIME) COMMENT 'NDB_TABLE=TTL=0@ends'")
    run(connection, "BEGIN")  # No purge can delete uncommitted rows.
    run(connection, f"INSERT INTO offers SELECT id, IF(id % 2, {PAST}, {FUTURE}) FROM orders WHERE id <= 20")
    query = "SELECT COUNT(f.id) FROM orders o LEFT JOIN offers f ON f.id = o.id WHERE o.id <= 30"
    assert pushed_outcome(connection, query) == ((10,),)


def test_a_table_that_is_newer_than_the_snapshot_is_refused(cluster, connection):
    run(connection, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    cluster.mysql("CREATE TABLE d.late (id INT PRIMARY KEY); INSERT INTO d.late VALUES (1)")
    assert pushed_outcome(connection, "SELECT COUNT(l.id) FROM orders o LEFT JOIN late l ON l.id = o.id")[0] == 1412
