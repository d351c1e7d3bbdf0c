"""Tests that a query about one shard key is one request, and a list of keys one for each shard (K6)."""
import re

import pytest

from live import Cluster
from queries import run
from replica import connect, value

SHARDS = 8
CLOCK = "SET time_zone = '+02:00', timestamp = 1900000000"
# Each of 120 cards has 200 events. `history` has 3,000 rows for each of two cards.
SCHEMA = f"""CREATE DATABASE d; USE d; {CLOCK};
CREATE TABLE n (i INT PRIMARY KEY);
INSERT INTO n WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 200) SELECT i FROM s;
CREATE TABLE cards (id INT PRIMARY KEY, name VARCHAR(20), most INT, opened DATETIME) STORAGE MEMORY;
INSERT INTO cards SELECT i, CONCAT('card ', i), 400 + i, NOW() - INTERVAL 1 DAY FROM n WHERE i <= 120;
CREATE TABLE events (card INT, at DATETIME, cents INT, shop VARCHAR(9), risk DOUBLE, seen TIMESTAMP, PRIMARY KEY (card, at),
    KEY (card, shop), KEY (cents)) STORAGE MEMORY SHARD_KEY = (card);
INSERT INTO events SELECT id, NOW() - INTERVAL i * 17 MINUTE, (id + i) * 37 % 1009, CONCAT('shop ', i % 7), 1e0 / i,
    NOW() - INTERVAL i MINUTE FROM cards, n;
CREATE TABLE disputes (card INT, at DATETIME, reason INT, PRIMARY KEY (card, at)) STORAGE MEMORY SHARD_KEY = (card);
INSERT INTO disputes SELECT card, at, cents % 3 FROM events WHERE cents % 10 = 0;
CREATE TABLE logins (card INT, at DATETIME, PRIMARY KEY (card, at)) STORAGE MEMORY SHARD_KEY = (card) COMMENT 'NDB_TABLE=TTL=60@at';
INSERT INTO logins SELECT card, at + INTERVAL 100 YEAR FROM disputes;
CREATE TABLE history (card INT, id INT, PRIMARY KEY (card, id)) STORAGE MEMORY SHARD_KEY = (card);
INSERT INTO history SELECT 7 + a.i % 2, a.i * 200 + b.i FROM n a, n b WHERE a.i <= 30;
CREATE TABLE users (tenant VARCHAR(9), id INT, age INT, PRIMARY KEY (tenant, id)) STORAGE MEMORY;
INSERT INTO users SELECT CONCAT('t', id % 2), id, id % 50 FROM cards;
CREATE TABLE clicks (tenant VARCHAR(9), id INT, number INT, PRIMARY KEY (tenant, id, number)) STORAGE MEMORY SHARD_KEY = (tenant, id);
INSERT INTO clicks SELECT tenant, id, i FROM users, n WHERE i <= 10;
ANALYZE TABLE cards, events, disputes, logins, history, users, clicks"""
NO_PUSHDOWN = ("SET optimizer_switch = 'engine_condition_pushdown=off', tessera_switch = 'bundled_reads=off,colocated_joins=off,"
               "broadcast_joins=off,aggregate_pushdown=off,first_rows_pushdown=off'")
WINDOWS = "SUM(IF(at > NOW() - INTERVAL 1 HOUR, cents, 0)), COUNT(CASE WHEN seen > NOW() - INTERVAL 1 HOUR THEN 1 END), MAX(cents)"
JOIN = "cards c JOIN events e ON e.card = c.id"
LEFT = "cards c LEFT JOIN events e ON e.card = c.id AND e.at > NOW() - INTERVAL 1 DAY"
NEWEST = "SELECT * FROM events WHERE card = 7 ORDER BY at DESC LIMIT 10"
ONE_KEY = {
    "windows": f"SELECT {WINDOWS}, MAX(seen) FROM events WHERE card = 7",
    "statistics": "SELECT AVG(cents), STDDEV(cents), COUNT(DISTINCT shop) FROM events WHERE card = @card",
    "first_and_last": "SELECT MIN(at), MAX(at) FROM events WHERE card = 7",
    "groups": "SELECT shop, SUM(cents) s FROM events WHERE card = 7 GROUP BY shop HAVING s > 0 ORDER BY s",
    "distinct": "SELECT DISTINCT shop FROM events WHERE card = 7",
    "either": "SELECT COUNT(*) FROM events WHERE card = 7 AND (shop = 'shop 1' OR cents = 296)",
    "newest": NEWEST,
    "largest": "SELECT cents FROM events WHERE card = 7 ORDER BY cents DESC LIMIT 3",
    "of_newest": f"SELECT AVG(cents) FROM ({NEWEST}) d",
    "window_function": f"SELECT name, cents - LAG(cents) OVER (ORDER BY at) FROM {JOIN} WHERE c.id = 7",
    "join": f"SELECT name, {WINDOWS} FROM {JOIN} WHERE c.id = 7 GROUP BY c.id",
    "join_groups": f"SELECT shop, SUM(risk), SUM(cents > most) FROM {JOIN} WHERE e.card = @card GROUP BY shop",
    "join_newest": f"SELECT name, cents FROM {JOIN} WHERE c.id = 7 ORDER BY at DESC LIMIT 5",
    "join_of_newest": f"SELECT name, cents FROM ({NEWEST}) d JOIN cards c ON c.id = d.card",
    "join_by_index": f"SELECT name, at FROM {JOIN} WHERE e.card = 7 AND cents = 296",
    "since_opening": f"SELECT cents FROM {JOIN} AND e.at > c.opened WHERE c.id = 7",
    "left_join": f"SELECT name, COUNT(cents) FROM {LEFT} WHERE c.id = 7 GROUP BY name",
    "left_parent": "SELECT cents, name FROM events e LEFT JOIN cards c ON c.id = e.card WHERE e.card = 7",
    "left_groups": "SELECT name, s FROM cards c LEFT JOIN (SELECT card, SUM(cents) s FROM events GROUP BY card) d ON d.card = c.id WHERE c.id = 7",
    "three_tables": f"SELECT name, cents, reason FROM {JOIN} LEFT JOIN disputes d USING (card, at) WHERE c.id = 7 ORDER BY at DESC LIMIT 20",
    "three_summed": f"SELECT reason, SUM(cents), MAX(most) FROM {JOIN} JOIN disputes d USING (card, at) WHERE c.id = 7 GROUP BY reason",
    "subqueries": "SELECT (SELECT SUM(cents) FROM events WHERE card = 7), (SELECT COUNT(*) FROM disputes WHERE card = 7)",
    "correlated": "SELECT name, (SELECT SUM(cents) FROM events WHERE card = c.id), "
                  "(SELECT shop FROM events WHERE card = c.id ORDER BY at DESC LIMIT 1) FROM cards c WHERE id = 7",
    "above_average": "SELECT COUNT(*) FROM events WHERE card = 7 AND risk > (SELECT AVG(risk) FROM events WHERE card = 7)",
    "last_event": "SELECT cents FROM events WHERE card = 7 AND at = (SELECT MAX(at) FROM disputes WHERE card = 7)",
    "key_and_subquery": "SELECT cents FROM events WHERE card = 7 AND card = (SELECT MAX(card) FROM disputes WHERE card = 7)",
    "point_and_subquery": "SELECT cents FROM events WHERE card = 7 AND at = NOW() - INTERVAL 17 MINUTE "
                          "AND at > (SELECT opened FROM cards WHERE id = 7)",
    "exists": "SELECT name FROM cards c WHERE id = 7 AND EXISTS (SELECT * FROM events WHERE card = c.id AND cents > most)",
    "not_exists": "SELECT cents FROM events e WHERE card = 7 AND NOT EXISTS (SELECT * FROM disputes d WHERE d.card = e.card AND d.at = e.at)",
    "in": "SELECT SUM(cents) FROM events WHERE card = 7 AND at IN (SELECT at FROM disputes WHERE card = 7)",
    "lateral": "SELECT name, cents FROM cards c, LATERAL (SELECT cents FROM events WHERE card = c.id ORDER BY at DESC LIMIT 3) d WHERE id = 7",
    "cte": f"WITH r AS ({NEWEST}) SELECT name, cents FROM r, cards WHERE id = 7 AND cents > (SELECT AVG(cents) FROM r)",
    "cte_by_key": "WITH a AS (SELECT card, SUM(cents) s FROM events WHERE card = 7 GROUP BY card) "
                  "SELECT name, s FROM cards LEFT JOIN a ON card = id WHERE id = 7",
    "union": " UNION ALL ".join(f"SELECT SUM(cents) FROM events WHERE card = 7 AND at > NOW() - INTERVAL {days} DAY" for days in range(1, 9)),
    "expiring": "SELECT name, at FROM cards c JOIN logins l ON l.card = c.id WHERE c.id = 7",
    "composite": "SELECT age, number FROM users LEFT JOIN clicks USING (tenant, id) WHERE tenant = 'T1' AND id = 7",
    "large": "SELECT SUM(id) FROM history WHERE card = 7",
    "large_twice": "SELECT (SELECT SUM(id) FROM history WHERE card = c.id), (SELECT AVG(id) FROM history WHERE card = c.id) FROM cards c WHERE id = 7",
    "large_join": "SELECT name, SUM(h.id) FROM cards c JOIN history h ON h.card = c.id WHERE c.id = 7 GROUP BY name",
}
KEYS = tuple(key for key in range(1, 121) if key % 6)
MANY_KEYS = {
    "windows": f"SELECT card, {WINDOWS} FROM events WHERE card IN {KEYS} GROUP BY card",
    "last": f"SELECT card, MAX(at) FROM events WHERE card IN {KEYS} GROUP BY card",
    "seen": f"SELECT card, MIN(seen) m FROM events WHERE card IN {KEYS} GROUP BY card HAVING m > NOW() - INTERVAL 201 MINUTE",
    "statistics": f"SELECT card, ROUND(STDDEV(cents)), COUNT(DISTINCT shop), MAX(at) FROM events WHERE card IN {KEYS} AND risk > 0.1 GROUP BY card",
    "range": f"SELECT card, SUM(cents) FROM events WHERE card IN {KEYS} AND at > NOW() - INTERVAL 1 DAY GROUP BY card",
    "join": f"SELECT c.id, name, {WINDOWS} FROM {JOIN} WHERE c.id IN {KEYS} GROUP BY c.id",
    "join_by_child": f"SELECT card, SUM(risk * most) FROM {JOIN} WHERE e.card IN {KEYS} GROUP BY card ORDER BY card",
    "join_range": f"SELECT c.id, SUM(cents) FROM {JOIN} WHERE c.id IN {KEYS} AND at > NOW() - INTERVAL 1 DAY GROUP BY c.id",
    "left_join": f"SELECT c.id, COUNT(DISTINCT shop) FROM {LEFT} WHERE c.id IN {KEYS} GROUP BY c.id",
    "composite": "SELECT tenant, id, SUM(age * number) FROM users JOIN clicks USING (tenant, id) "
                 f"WHERE (tenant, id) IN {tuple((f't{key % 2}', key) for key in KEYS)} GROUP BY tenant, id",
}


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", str(SHARDS), "--replicas", "1", "--storage", "1", "--durability", "replicated") as cluster:
        cluster.mysql(SCHEMA)
        yield cluster


@pytest.fixture
def connection(cluster):
    with connect(cluster.port, database="d") as connection:
        run(connection, f"{CLOCK}, @card = 7")
        yield connection


def measure(connection, query, figure):
    return int(re.search(rf"{figure}=(\d+)", value(connection, "EXPLAIN ANALYZE " + query))[1])


def requests_of(connection, query):
    """Also checks that EXPLAIN ANALYZE counts what a real execution sends, and that pushdown keeps the rows."""
    status = "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'"
    before, rows, after = (run(connection, text) for text in (status, query, status))
    requests = measure(connection, query, "requests")
    assert requests == int(after[0][1]) - int(before[0][1])
    run(connection, NO_PUSHDOWN)
    assert rows and rows == run(connection, query)
    run(connection, "SET optimizer_switch = DEFAULT, tessera_switch = DEFAULT")
    return requests


@pytest.mark.parametrize("name", ONE_KEY)
def test_a_query_about_one_key_is_one_request(connection, name):
    assert requests_of(connection, ONE_KEY[name]) == 1
    run(connection, "BEGIN")
    run(connection, "INSERT INTO events VALUES (7, NOW(), 5, 'new', 0, NOW())")
    run(connection, "UPDATE cards SET name = 'changed' WHERE id = 7")
    assert requests_of(connection, ONE_KEY[name]) == 1
    run(connection, "ROLLBACK")


@pytest.mark.parametrize("name", MANY_KEYS)
def test_a_list_of_keys_is_one_request_for_each_shard(connection, name):
    assert requests_of(connection, MANY_KEYS[name]) == SHARDS


@pytest.mark.parametrize("name", ("windows", "join", "join_groups", "correlated", "large_twice"))
def test_only_the_aggregates_leave_the_shard(connection, name):
    assert measure(connection, ONE_KEY[name], "bytes") < 1000


def test_the_shards_aggregate_the_timestamps_of_a_join(connection):
    run(connection, "CREATE TABLE holders (id INT PRIMARY KEY, since TIMESTAMP) SELECT id, opened AS since FROM cards")
    run(connection, "ANALYZE TABLE holders")
    query = (f"SELECT c.*, UNIX_TIMESTAMP(since), ANY_VALUE(since), COUNT(seen), MAX(seen) FROM {LEFT.replace('cards', 'holders')} "
             f"AND cents % 100 = 0 WHERE c.id IN {KEYS} GROUP BY c.id")
    assert requests_of(connection, query) == SHARDS


def test_the_shards_compare_the_names_of_an_enum(connection):
    run(connection, "CREATE TABLE actions (card INT, id INT, kind ENUM('view', 'Buy', '1', 'é') CHARSET latin1, PRIMARY KEY (card, id)) SHARD_KEY = (card)")
    run(connection, "INSERT IGNORE INTO actions SELECT 7, i, NULLIF(FLOOR(SQRT(i)) % 6, 5) FROM n")
    for test in "= 'buy'", "= ''", "= '1'", "<> 'É'", "< 'c'", "<=> 'none'", "NOT IN ('view', 'none')", "LIKE 'v%'", "= name":
        query = f"SELECT SUM(kind {test}), COUNT(kind {test}) FROM cards c JOIN actions ON card = c.id WHERE c.id = 7"
        assert requests_of(connection, query) == 1
        assert measure(connection, query, "bytes") < 200, test


def test_the_scans_that_a_bundle_cannot_finish_continue_by_themselves(connection):
    assert requests_of(connection, " UNION ALL ".join(["SELECT SUM(cents) FROM events WHERE card = 7"] * 20)) > 1
    assert requests_of(connection, "SELECT h.id, name FROM history h LEFT JOIN cards c ON c.id = card WHERE card = 7 LIMIT 2500") > 1


def test_a_frequent_key_keeps_the_number_of_requests(connection):
    run(connection, "CREATE TABLE skewed LIKE history")
    run(connection, "INSERT INTO skewed SELECT IF(a.i <= 20, b.i, 7), a.i * 200 + b.i FROM n a, n b")
    run(connection, "ANALYZE TABLE skewed")
    assert requests_of(connection, "SELECT name, SUM(s.id) FROM cards c JOIN skewed s ON s.card = c.id WHERE c.id = 7 GROUP BY c.id") == 1
    assert requests_of(connection, f"SELECT card, MAX(id) FROM skewed WHERE card IN {KEYS[:60]} GROUP BY card") == SHARDS


@pytest.mark.parametrize("size", (4000, 200_000))
def test_long_values_of_rejected_rows_stay_in_the_shard(connection, size):
    table = f"documents_{size}"
    run(connection, f"CREATE TABLE {table} (card INT, id INT, version INT, body MEDIUMBLOB, PRIMARY KEY (card, id)) STORAGE MEMORY SHARD_KEY = (card)")
    run(connection, f"INSERT INTO {table} SELECT 7, i, i, REPEAT('x', {size}) FROM n WHERE i <= 40")
    run(connection, f"ANALYZE TABLE {table}")
    newest = f"FROM {table} WHERE card = 7 AND version = (SELECT MAX(version) FROM {table} WHERE card = 7)"
    joined = f"FROM cards c JOIN {table} d ON d.card = c.id AND d.id = c.most - 400 WHERE c.id = 7"
    for rest in (newest, joined):
        assert measure(connection, f"SELECT body {rest}", "bytes") < 2 * size
        assert requests_of(connection, f"SELECT version {rest}") == 1


def test_a_scan_that_never_runs_raises_nothing(connection):
    for condition in (f"cents * {2**62} > 0", "risk > @card / 0"):
        assert run(connection, f"SELECT (SELECT COUNT(*) FROM events WHERE card = c.id AND {condition}) FROM cards c WHERE id = 7 AND most < 0") == ()
        assert run(connection, "SHOW WARNINGS") == ()
