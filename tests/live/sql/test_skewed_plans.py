"""Tests the rows that statements examine and lock on skewed data, for forms that generators/applications.py does not draw."""
import os
import threading

import pymysql
import pytest

from generators.applications import SCHEMA, measured
from live import Cluster

LATEST = "(SELECT MAX(id) FROM ticket WHERE member = m.id)"
FIRST_SHOP = "(SELECT id FROM shop WHERE name = 'shop 1')"
VISITS = ("CREATE TABLE visit (id INT PRIMARY KEY, shop INT NOT NULL, day INT NOT NULL, KEY (shop, day))",
          "INSERT INTO visit SELECT id, id % 293 + 1, day FROM ticket", "ANALYZE TABLE visit")
# A lookup of a row on disk costs so much that the planner prefers scans, which examine more rows. test_cold_plans.py tests those plans.
ROWS_ARE_COLD = bool(os.environ.get("TESSERA_TEST_EVICTION"))


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "4", "--sql", "1", "--replicas", "1") as cluster:
        cluster.mysql(";".join(("CREATE DATABASE d", "USE d", *SCHEMA, *VISITS)))
        yield cluster


def outcome(cursor, statement, switch):
    """Returns the statement's rows, the state of the tables afterwards, and its work."""
    cursor.execute(f"SET tessera_switch = '{switch}'")
    cursor.execute("BEGIN")
    rows, work = measured(cursor, statement)
    assert not isinstance(rows, int), rows
    cursor.execute("SELECT COUNT(*), SUM(price), (SELECT COUNT(*) + SUM(is_staff) FROM member) FROM ticket")
    state = cursor.fetchall()
    cursor.execute("ROLLBACK")
    return (sorted(rows, key=repr), state), work


CHEAP = (
    (f"SELECT m.id, t.price FROM member m JOIN ticket t ON t.id = {LATEST} WHERE m.id BETWEEN 3000 AND 3009", "dependent_joins"),
    (f"SELECT m.id, t.price FROM member m LEFT JOIN ticket t ON t.id = {LATEST} WHERE m.shop = 200", "dependent_joins"),
    (f"SELECT m.id, t.price FROM member m JOIN ticket t ON t.id = {LATEST} ORDER BY m.id DESC LIMIT 5", "dependent_joins"),
    ("SELECT t.id, m.name FROM ticket t LEFT JOIN (reply r JOIN member m ON m.id = r.author) ON r.ticket = t.id WHERE t.id < 90", "dependent_joins"),
    ("SELECT t.id, m.name FROM ticket t LEFT JOIN (reply r JOIN member m ON m.id = r.author) ON r.ticket = t.id WHERE t.id < 500", "dependent_joins"),
    ("SELECT t.id, (SELECT MAX(s.name) FROM reply r JOIN ticket u ON u.id = r.author + 1 JOIN member s ON s.id = u.member WHERE r.ticket = t.id) "
     "FROM ticket t WHERE t.id < 400", "gathered_keys"),
    ("SELECT t.id, r.id FROM ticket t JOIN reply r ON r.id = t.member OR r.ticket = t.id WHERE t.id < 100", "gathered_keys"),
    ("SELECT t.id, r.id FROM ticket t LEFT JOIN reply r ON r.id = t.due OR r.ticket = t.id WHERE t.id < 100", "gathered_keys"),
    ("SELECT id, EXISTS (SELECT 1 FROM ticket t WHERE t.member = m.id) FROM member m ORDER BY id LIMIT 20", "early_limit"),
    ("SELECT id, (SELECT price FROM ticket t WHERE t.member = m.id ORDER BY t.id DESC LIMIT 1) FROM member m WHERE id < 20", "gathered_keys"),
    ("SELECT id, (SELECT MIN(id) FROM ticket WHERE member = m.id) FROM member m WHERE id < 20", "index_ends"),
    ("SELECT DISTINCT member FROM ticket ORDER BY member LIMIT 20", "loose_index_scan"),
    ("SELECT DISTINCT author FROM reply WHERE author < 300 ORDER BY author DESC LIMIT 250, 30", "loose_index_scan"),
    ("SELECT member, MIN(id) FROM ticket GROUP BY member LIMIT 20", "loose_index_scan"),
    (f"SELECT id FROM ticket WHERE shop IN {FIRST_SHOP} ORDER BY day DESC, id DESC LIMIT 9", "constant_tables"),
    ("SELECT id, EXISTS (SELECT 1 FROM ticket t WHERE t.shop = s.id) FROM shop s ORDER BY id LIMIT 50", "early_limit"),
    ("SELECT DISTINCT s.id FROM shop s JOIN ticket t ON t.shop = s.id WHERE t.price > 9 ORDER BY s.id LIMIT 5", "early_limit"),
    (f"UPDATE ticket SET price = 0 WHERE shop = {FIRST_SHOP} AND day > 995", "constant_tables"),
    ("DELETE t FROM ticket t JOIN shop s ON s.id = t.shop WHERE s.name = 'shop 1' AND t.day > 995", "constant_tables"),
    ("UPDATE member SET is_staff = 2 WHERE id > 5970 AND id NOT IN (SELECT member FROM ticket)", "early_limit"),
    ("DELETE m FROM member m LEFT JOIN ticket t ON t.member = m.id WHERE t.id IS NULL AND (m.id < 4 OR m.id > 5970)", "outer_to_anti"),
)


def test_each_statement_does_little_work_and_has_the_effect_of_a_plainer_plan(cluster):
    """The statements run in turn, because they lock the same rows."""
    cursor = connect(cluster)
    for statement, rule in CHEAP:
        got, work = outcome(cursor, statement, "default")
        assert work < 6000 or ROWS_ARE_COLD, statement
        plain = statement.replace(LATEST, f"{LATEST} AND t.member = m.id")  # Without the rule, this avoids a Cartesian product.
        assert got == outcome(cursor, plain, f"{rule}=off")[0], statement


@pytest.mark.parametrize("statement, work_max", (
    ("SELECT MIN(id) FROM ticket WHERE day >= 950", 6000),
    ("SELECT t.id FROM ticket t JOIN shop s ON s.id = t.shop WHERE s.tier = 1 AND t.day >= 930 ORDER BY t.id DESC LIMIT 20", 3000),
    ("SELECT id FROM ticket t WHERE day >= 950 AND EXISTS (SELECT 1 FROM reply r WHERE r.ticket = t.id) ORDER BY id DESC LIMIT 1", 3000),
    ("SELECT 1 FROM visit WHERE day >= 990 LIMIT 1", 3000),
    ("SELECT v.id FROM visit v JOIN shop s ON s.id = v.shop WHERE v.day >= 800 ORDER BY v.id DESC LIMIT 20", 3000),
))
def test_a_statement_that_repeats_reads_few_rows_in_spite_of_correlated_columns(cluster, statement, work_max):
    cursor = connect(cluster)
    expected, _ = measured(cursor, statement)
    rows, work = measured(cursor, statement)
    assert not isinstance(rows, int) and rows == expected
    assert work < work_max or ROWS_ARE_COLD


def test_a_distinct_under_a_limit_locks_only_its_first_rows(cluster):
    cursor, other = connect(cluster), connect(cluster)
    first = "SELECT DISTINCT n FROM pair ORDER BY n LIMIT 2"
    cursor.execute("CREATE TABLE pair (id INT PRIMARY KEY, n INT NOT NULL, KEY (n)) SELECT id, id DIV 4 AS n FROM ticket WHERE id <= 5000")
    cursor.execute("ANALYZE TABLE pair")
    cursor.execute(f"CREATE FUNCTION first_sum() RETURNS INT READS SQL DATA RETURN (SELECT SUM(n) FROM ({first}) d)")
    for isolation, statement, locked_max in (("SERIALIZABLE", first, 8), ("REPEATABLE READ", f"CREATE TEMPORARY TABLE firsts {first}", 8),
                                             ("REPEATABLE READ", "UPDATE member SET is_staff = first_sum() WHERE id = 1", 50)):
        cursor.execute(f"SET TRANSACTION ISOLATION LEVEL {isolation}")
        cursor.execute("BEGIN")
        cursor.execute(statement)
        free_count = other.execute("SELECT id FROM pair FOR UPDATE SKIP LOCKED")
        cursor.execute("ROLLBACK")
        assert 5000 - free_count <= locked_max, statement


def test_two_workers_take_different_rows_of_a_frequent_state_after_a_rare_one():
    with Cluster("--shards", "4", "--sql", "1", "--replicas", "1") as cluster:
        cluster.mysql(";".join(("CREATE DATABASE d", "USE d", *(each for each in SCHEMA if "reply" not in each), "ANALYZE TABLE ticket")))
        take = "SELECT id FROM ticket WHERE state = '{}' ORDER BY day LIMIT 2 FOR UPDATE SKIP LOCKED"
        connect(cluster).execute(take.format("open"))
        workers = [connect(cluster) for _ in range(2)]
        for worker, expected in zip(workers, ([1, 2], [4, 5])):
            worker.execute("BEGIN")
            worker.execute(take.format("closed"))
            assert [row[0] for row in worker.fetchall()] == expected


def test_a_streamed_scan_of_one_shard_reads_one_snapshot():
    """The first request of an autocommit statement has no snapshot, which suffices only if it is also the last (SCAN-1)."""
    with Cluster("--shards", "1", "--replicas", "1") as cluster:
        cluster.mysql("CREATE DATABASE d; USE d; CREATE TABLE entry (id INT PRIMARY KEY, day INT NOT NULL, amount INT NOT NULL, KEY (day));"
                      "SET cte_max_recursion_depth = 5000; INSERT INTO entry WITH RECURSIVE n (i) AS "
                      "(SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) SELECT i, i DIV 3, 0 FROM n; ANALYZE TABLE entry")
        is_done = threading.Event()

        def transfer(cursor):
            while not is_done.is_set():
                cursor.execute("UPDATE entry SET amount = amount + IF(id = 1, 1, -1) WHERE id IN (1, 4999)")

        writer, reader = threading.Thread(target=transfer, args=(connect(cluster),)), connect(cluster)
        sums = "SELECT day, SUM(amount) FROM entry GROUP BY day HAVING SUM(amount) <> 0 ORDER BY day LIMIT 20"
        reader.execute(f"EXPLAIN FORMAT=TREE {sums}")
        assert "in growing batches" in reader.fetchone()[0]
        writer.start()
        try:
            for _ in range(100):
                reader.execute(sums)
                assert sum(row[1] for row in reader.fetchall()) == 0
        finally:
            is_done.set()
            writer.join()
