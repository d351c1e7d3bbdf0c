#!/usr/bin/env python3
"""moving_buckets.py [SECONDS]: statements give the same results while buckets move all the time (E3a).

For a third of the time, clients repeat statements that reach the shards in different ways, and compare the results with
those from before the first move. For another third, large joins and groupings are compared with their results without the
planner's rules for them. For the rest, random files of the SQL suite run. The last line is "N passed, M failed".
"""
import os
import pathlib
import random
import re
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

LIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live")
sys.path[:0] = [os.path.join(LIVE, "lib"), LIVE]
from bucket_mover import BucketMover  # noqa: E402
from live import Cases, Cluster, expect  # noqa: E402
from queries import run  # noqa: E402
from replica import value  # noqa: E402
from sqltests import FILES, SHARDED_SETTINGS, Runner  # noqa: E402

SHARD_COUNT = 6
CLIENT_COUNT = 3
# Files are left out if they depend on estimates, which a move disturbs, or on which of two equal strings MIN returns.
LEFT_OUT = re.compile(rb"LENGTH\(MIN\(|AS score|TABLE_ROWS|CARDINALITY|DATA_LENGTH|TABLE STATUS|SHOW (INDEX|KEYS)|EXPLAIN|Tessera_shard_requests", re.IGNORECASE)
TABLES = (
    "CREATE TABLE n (i INT PRIMARY KEY)",
    "INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 49) SELECT i FROM s",
    "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, u INT UNIQUE, g INT, k INT, words TEXT, tags JSON, KEY (g) GLOBAL, KEY (k),"
    " FULLTEXT (words), KEY ((CAST(tags AS UNSIGNED ARRAY))))",
    "INSERT INTO t SELECT a.i * 50 + b.i + 1, b.i * 50 + a.i, (a.i * 50 + b.i) DIV 2, b.i,"
    " CONCAT('word', a.i % 3, ' term', b.i % 5, REPEAT(' padding', 60)), JSON_ARRAY(a.i % 4, 4 + b.i % 4) FROM n a, n b",
    "CREATE TABLE p (a INT, b INT, v INT, PRIMARY KEY (a, b)) PARTITION BY HASH (b) PARTITIONS 4",
    "INSERT INTO p SELECT a.i, b.i, a.i * b.i FROM n a, n b",
    "CREATE TABLE l (id INT PRIMARY KEY, body LONGBLOB)",
    "INSERT INTO l SELECT i, REPEAT(CHAR(65 + i), 1500000) FROM n WHERE i < 2",
)
READS = (
    "SELECT * FROM t",
    "SELECT id, words FROM t ORDER BY id DESC LIMIT 1500",
    "SELECT id, words FROM t FORCE INDEX (k) WHERE k > 3 ORDER BY k, id",
    "SELECT COUNT(*) FROM t",
    "SELECT k, COUNT(*), SUM(u) FROM t GROUP BY k ORDER BY k",
    "SELECT id FROM t ORDER BY u * 7 % 1009, id LIMIT 20",
    "SELECT id FROM t WHERE u = 77",
    "SELECT id FROM t WHERE g IN (5, 600, 601) ORDER BY id",
    "SELECT u FROM t WHERE id BETWEEN 250 AND 270",
    "SELECT id, words FROM t WHERE MATCH (words) AGAINST ('+word1' IN BOOLEAN MODE) ORDER BY id",
    "SELECT id, words FROM t WHERE JSON_OVERLAPS(tags, '[1, 5]') ORDER BY id",
    "SELECT a.id, b.id FROM t a JOIN t b ON b.u = a.id WHERE a.k < 9 ORDER BY a.id",
    "SELECT * FROM p",
    "SELECT * FROM p WHERE a IN (3, 4, 9) AND b IN (1, 2, 7) ORDER BY a, b",
    "SELECT id, MD5(body) FROM l",
)
# Each of these runs in a transaction that is rolled back. The pause lets buckets move between two statements.
TRANSACTIONS = (
    ("SELECT id, words FROM t WHERE id < 900 FOR UPDATE",),
    ("SELECT id FROM t WHERE k = 7 ORDER BY id LIMIT 5 FOR SHARE", "DO SLEEP(0.02)", "SELECT id FROM t WHERE u = 9999 FOR UPDATE"),
    ("UPDATE p SET v = v + 1", "SELECT SUM(v) FROM p"),
    ("UPDATE p SET v = -1 WHERE a > 10 LIMIT 30", "SELECT a, b FROM p WHERE v < 0"),
    ("UPDATE t SET k = 99 WHERE u = 5", "DO SLEEP(0.02)", "SELECT id, k FROM t WHERE u = 5"),
    ("INSERT INTO t (id, u, g) SELECT 5000 + i, 5000 + i, 1 FROM n", "DO SLEEP(0.02)", "SELECT id FROM t WHERE g = 1 ORDER BY id"),
    ("DELETE FROM p WHERE b = 3", "SELECT COUNT(*) FROM p"),
    ("CHECK TABLE t",),
)
SALE_COUNT = 20000
LARGE_TABLES = (
    f"SET cte_max_recursion_depth = {SALE_COUNT}",
    "CREATE TABLE sales (id INT PRIMARY KEY, shop INT, code VARCHAR(9), KEY (shop))",
    f"INSERT INTO sales WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {SALE_COUNT})"
    " SELECT i, i DIV 4, CONCAT('c', i) FROM s",
    "CREATE TABLE items (sale INT, n INT, amount INT, PRIMARY KEY (sale, n)) PARTITION BY KEY (sale)",
    "INSERT INTO items SELECT id, n, id % 7 + n FROM sales, (SELECT 1 AS n UNION SELECT 2) n",
    "CREATE TABLE picks (id INT PRIMARY KEY, k INT, text TEXT)",
    "INSERT INTO picks SELECT id, id DIV 2 * 31, CONCAT(id, REPEAT('x', 8000)) FROM sales WHERE id <= 300",
    "ANALYZE TABLE sales, items, picks",
)
# Each query has the rule that it must use. The texts of `picks` are too large for one pass of key lookups.
LARGE_READS = {
    "SELECT COUNT(*), SUM(s.shop * p.id) FROM sales s STRAIGHT_JOIN picks p ON s.id = p.k": "join_key_lookups",
    "SELECT COUNT(*), SUM(s.id * p.id) FROM sales s STRAIGHT_JOIN picks p ON s.shop = p.k AND p.text < s.code": "join_key_lookups",
    "SELECT COUNT(*), SUM(amount) FROM sales s JOIN items i ON i.sale = s.id WHERE s.id % 3 = 0": "colocated_joins",
    "SELECT SUM(amount) FROM sales h JOIN sales s ON s.shop = h.id JOIN items i ON i.sale = s.id WHERE h.shop < 300": "shard_join_order",
    "SELECT BIT_XOR(s.id) FROM sales s STRAIGHT_JOIN picks p ON s.code = CONCAT('C', p.k)": "join_bloom_filters",
    "SELECT sale, SUM(amount) a FROM items GROUP BY sale HAVING a > 13 ORDER BY sale": "needless_order",
}


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="moving", autocommit=True, read_timeout=120)


def results_of(connection, statements):
    with connection.cursor() as cursor:
        return [(cursor.execute(statement), cursor.fetchall()) for statement in statements]


def repeat(port, expected, seconds, seed):
    chance, until = random.Random(seed), time.monotonic() + seconds
    with connect(port) as connection:
        while time.monotonic() < until:
            statements = chance.choice(list(expected))
            expect(results_of(connection, statements) == expected[statements], f"{statements} has another result")


def same_results(cluster, seconds):
    cluster.mysql("CREATE DATABASE moving")
    with connect(cluster.port) as connection:
        results_of(connection, TABLES)
        reads = {(read,): results_of(connection, (read,)) for read in READS}
        writes = {statements: results_of(connection, statements)
                  for statements in (("BEGIN", *transaction, "ROLLBACK") for transaction in TRANSACTIONS)}
    # Only one client locks rows, so a deadlock or a timeout is always an error.
    with BucketMover(cluster, SHARD_COUNT), ThreadPoolExecutor(CLIENT_COUNT) as pool:
        clients = [pool.submit(repeat, cluster.port, reads if number > 0 else writes, seconds, number) for number in range(CLIENT_COUNT)]
        for client in clients:
            client.result()
    cluster.mysql("DROP DATABASE moving")
    expect(reroute_count(cluster) > 0, "no request has met a move")


def sales_read(connection):
    count = "SELECT COUNT_FETCH FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_NAME = 'sales'"
    return value(connection, count)


def same_without_rules(cluster, seconds):
    """A move disturbs the estimates, so not every execution needs to use its rule."""
    cluster.mysql("CREATE DATABASE moving")
    with connect(cluster.port) as connection:
        results_of(connection, LARGE_TABLES)
        rules = {*LARGE_READS.values(), "broadcast_joins", "ordered_grouping", "long_reads"}
        run(connection, f"SET tessera_switch = '{','.join(f'{rule}=off' for rule in rules)}'")
        expected = {query: run(connection, query) for query in LARGE_READS}
        run(connection, "SET tessera_switch = DEFAULT")
        unused, reroutes, until = set(LARGE_READS), reroute_count(cluster), time.monotonic() + seconds
        with BucketMover(cluster, SHARD_COUNT):
            while time.monotonic() < until:
                for query, rule in LARGE_READS.items():
                    before = sales_read(connection)
                    expect(run(connection, query) == expected[query], f"{query} has another result")
                    # Only the execution decides between the key lookups and a scan.
                    has_run = rule != "join_key_lookups" or 0 < sales_read(connection) - before < SALE_COUNT / 2
                    if has_run and rule in value(connection, f"EXPLAIN FORMAT=TREE {query}"):
                        unused.discard(query)
    cluster.mysql("DROP DATABASE moving")
    expect(not unused, f"these queries have never used their rules: {unused}")
    expect(reroute_count(cluster) > reroutes, "no request has met a move")


def reroute_count(cluster):
    return sum(node["detail"]["cluster"]["reroutes"] for node in cluster.status() if node["role"] == "sql")


def suite_file(runner, path):
    _, failed, failures = runner.run(path)
    expect(failed == 0, failures)


def main():
    seconds, cases = int(sys.argv[1]) if len(sys.argv) > 1 else 60, Cases()
    with Cluster("--shards", str(SHARD_COUNT), "--durability", "replicated") as cluster, tempfile.TemporaryDirectory() as directory:
        cluster.mysql(SHARDED_SETTINGS)
        cases.run("the same results", same_results, cluster, seconds / 3)
        cases.run("the same results without rules", same_without_rules, cluster, seconds / 3)
        runner, until = Runner(directory, cluster.port), time.monotonic() + seconds / 3
        with BucketMover(cluster, SHARD_COUNT):
            for path in random.sample(FILES, len(FILES)):
                if time.monotonic() < until and not LEFT_OUT.search(pathlib.Path(path).read_bytes()):
                    cases.run(os.path.basename(path), suite_file, runner, path)
        print(f"{reroute_count(cluster)} requests were rerouted")
    cases.end()


if __name__ == "__main__":
    main()
