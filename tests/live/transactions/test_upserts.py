"""Tests that concurrent upserts queue instead of deadlocking, and that AUTO_INCREMENT values rise.

The cluster has eight shards and two SQL daemons. Four clients run each pattern TRIES times in all.
InnoDB takes the locks of every pattern in one order, so any error, above all ER_LOCK_DEADLOCK
(1213), is a failure. The cost of upserts is measured in requests, which the SQL daemons count.
"""
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run

LAYOUT = ("--storage", "4", "--shards", "4", "--sql", "2")
TRIES = 400
CLIENTS, KEYS = 4, 12
COUNT = "ON DUPLICATE KEY UPDATE n = n + 1"
BY_PRIMARY = "k INT PRIMARY KEY, u INT, n INT"
BY_UNIQUE = "id INT AUTO_INCREMENT PRIMARY KEY, k INT UNIQUE, u INT, n INT"
BY_TWO = "id INT AUTO_INCREMENT PRIMARY KEY, k INT UNIQUE, u INT UNIQUE, n INT"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*LAYOUT) as cluster:
        yield cluster


@pytest.fixture
def own_cluster():
    """After a restart the controller moves primaries, which would abort the transactions of other tests."""
    with Cluster(*LAYOUT) as cluster:
        yield cluster


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=60)


def fresh(cluster, columns, options=""):
    cluster.mysql(f"CREATE DATABASE IF NOT EXISTS d; USE d; DROP TABLE IF EXISTS t; CREATE TABLE t ({columns}) SHARD_RUN_LENGTH = 1 {options}")


def into(keys):
    return "INTO t (k, u, n) VALUES " + ", ".join(f"({key}, {key}, 1)" for key in keys)


def one_key(rng, _):
    return [rng.randrange(2)]


def new_key(_, attempt):
    """All clients bring the same new key at about the same time."""
    return [attempt]


def sorted_keys(rng, _):
    return sorted(rng.sample(range(KEYS), rng.randint(2, 8)))


def sorted_new_keys(rng, attempt):
    return [2 * attempt + key for key in sorted_keys(rng, attempt)]


def counting(rng, keys):
    if rng.random() < 0.3:
        return [f"INSERT {into([key])} {COUNT}" for key in keys]
    return [f"INSERT {into(keys)} {COUNT}"]


def mixed(rng, keys):
    """Every statement visits the keys in rising order."""
    upserts = [f"INSERT {into(keys)} {COUNT}", f"REPLACE {into(keys)}", f"INSERT IGNORE {into(keys)}"]
    if rng.random() < 0.6:
        return [rng.choice(upserts)]
    other = rng.choice(["UPDATE t SET n = n + 1 WHERE k = {}", "DELETE FROM t WHERE k = {}",
                           "SELECT n FROM t WHERE k = {} FOR UPDATE"])
    return [other.format(key) for key in keys]


PATTERNS = {
    "one row by a unique key": (BY_UNIQUE, one_key, counting),
    "a new row by two unique keys": (BY_TWO, new_key, counting),
    "one row with other statements": (BY_UNIQUE, one_key, mixed),
    "sorted batches by the primary key": (BY_PRIMARY, sorted_keys, mixed),
    "sorted batches of new rows by two unique keys": (BY_TWO, sorted_new_keys, counting),
    "sorted batches with other statements": (BY_UNIQUE, sorted_keys, mixed),
}


# A batch by the primary key that is forced to spill can deadlock, because its undo may keep later keys locked (L11).
@pytest.mark.parametrize("columns, keys_of, statements_of", [
    pytest.param(*pattern, id=name, marks=pytest.mark.unspilled if pattern[0] == BY_PRIMARY else ()) for name, pattern in PATTERNS.items()])
def test_pattern_never_deadlocks(cluster, ports, columns, keys_of, statements_of):
    fresh(cluster, columns)
    errors, counts = [], []

    def client(number):
        rng = random.Random(number)
        with connect(ports[number % len(ports)]) as connection:
            for attempt in range(TRIES // CLIENTS):
                keys = keys_of(rng, attempt)
                statements = statements_of(rng, keys)
                if len(statements) > 1 or rng.random() < 0.5:
                    statements = ["BEGIN", *statements, "COMMIT"]
                for sql in statements:
                    error = error_of(connection, sql)
                    if error is not None:
                        errors.append((error, sql))
                        connection.rollback()
                        break
                else:
                    counts.append(len(keys))

    clients = [threading.Thread(target=client, args=(number,)) for number in range(CLIENTS)]
    for thread in clients:
        thread.start()
    for thread in clients:
        thread.join()
    assert not errors, f"{len(errors)} of {TRIES} tries failed: {errors[:3]}"
    assert len(counts) == TRIES, f"{len(counts)} of {TRIES} tries ended"
    if statements_of is counting:
        total = run(connect(cluster.port), "SELECT SUM(n) FROM t")[0][0]
        assert total == sum(counts), f"the rows count {total} upserts of {sum(counts)}"


def requests_of(cluster, connection, statements):
    """Unlike the counter of a session, that of a daemon includes the requests of commits."""
    def sent():
        cluster.wait_until_quiescent()
        return sum(node["detail"]["cluster"]["requests"] for node in cluster.status() if node["name"].startswith("sql"))

    before = sent()
    for sql in statements:
        run(connection, sql)
    return sent() - before


@pytest.mark.parametrize("columns", [BY_PRIMARY, BY_UNIQUE], ids=["primary", "unique"])
def test_a_batch_costs_at_most_two_inserts(cluster, ports, columns):
    fresh(cluster, columns)
    connection = connect(ports[0])
    batches = [into(range(first, first + 200)) for first in range(0, 4000, 200)]
    # An upsert that reads cannot prepare with its writes (X24), so it is compared with an INSERT that does not either.
    insert = requests_of(cluster, connection, [sql for batch in batches for sql in ("BEGIN", f"INSERT {batch}", "COMMIT")])
    for form in f"INSERT {{}} {COUNT}", "REPLACE {}", "INSERT IGNORE {}":
        cost = requests_of(cluster, connection, [form.format(batch) for batch in batches])
        assert cost <= 2 * insert, f"{form}: {cost} requests, but {insert} for INSERT"
    form = "INSERT INTO t (k, u, n) SELECT k, u, n FROM s ON DUPLICATE KEY UPDATE n = t.n + s.n"
    cluster.mysql("USE d; DROP TABLE IF EXISTS s; CREATE TABLE s SELECT k, u, n FROM t")
    cost = requests_of(cluster, connection, [form])
    assert cost <= 2 * insert, f"{form}: {cost} requests, but {insert} for INSERT"


def insert_id(connection):
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO t (n) VALUES (1)")
        return cursor.lastrowid


def test_auto_increment_values_rise_across_daemons(cluster, ports):
    fresh(cluster, BY_UNIQUE)
    connections = [connect(port) for port in ports]
    ids = [insert_id(connections[i % 2]) for i in range(200)]
    assert ids == list(range(1, 201)), f"{ids}"
    run(connections[0], "INSERT INTO t (id) VALUES (500)")
    assert insert_id(connections[1]) == 501, "an explicit value did not raise the counter"
    fresh(cluster, "n INT")
    for i in range(20):
        run(connections[i % 2], f"INSERT INTO t VALUES ({i})")
    assert run(connections[0], "SELECT n FROM t") == tuple((i,) for i in range(20)), "rows without a key are out of order"


@pytest.mark.parametrize("keys, level", [("PRIMARY KEY (k, id)", "REPEATABLE READ"), ("KEY (k, id)", "READ COMMITTED")])
def test_concurrent_inserts_count_within_groups(cluster, ports, keys, level):
    """Each group starts empty, and the clients name their groups in opposite orders."""
    def insert(client):
        with connect(ports[client % 2]) as connection:
            run(connection, f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            for k in range(KEYS):
                run(connection, f"INSERT {'IGNORE' * (client // 2)} INTO t (k) VALUES ({k + client % 2}), ({k + 1 - client % 2})")

    fresh(cluster, f"k INT NOT NULL, id INT AUTO_INCREMENT, {keys}", "ENGINE = MyISAM")
    with ThreadPoolExecutor(CLIENTS) as pool, connect(ports[0]) as connection:
        list(pool.map(insert, range(CLIENTS)))
        expected = tuple((k, i + 1) for k in range(KEYS + 1) for i in range(CLIENTS if k in (0, KEYS) else 2 * CLIENTS))
        assert run(connection, "SELECT k, id FROM t ORDER BY k, id") == expected


def test_a_cached_range_belongs_to_one_daemon(cluster, ports):
    fresh(cluster, BY_UNIQUE, "AUTO_ID_CACHE = 100")
    connections = [connect(port) for port in ports]
    ids = [insert_id(connections[i % 2]) for i in range(4)]
    assert ids == [1, 101, 2, 102], f"{ids}"
    run(connections[1], "INSERT INTO t (id) VALUES (3)")
    run(connections[0], f"INSERT INTO t (n) VALUES (1) {COUNT}")
    assert run(connections[0], "SELECT n FROM t WHERE id = 3") == ((None,),), "an upsert met its own generated value"
    run(connections[0], "ALTER TABLE t AUTO_ID_CACHE = 0")
    ids = [insert_id(connections[i % 2]) for i in range(4)]
    assert ids == list(range(ids[0], ids[0] + 4)) and ids[0] > 200, f"{ids}"


def test_a_lowered_counter_survives_a_restart(own_cluster):
    cluster, ports = own_cluster, own_cluster.sql_ports()
    fresh(cluster, BY_UNIQUE, "AUTO_ID_CACHE = 10")
    connections = [connect(port) for port in ports]
    for i in range(6):
        insert_id(connections[i % 2])
    run(connections[0], "DELETE FROM t WHERE id > 2")
    run(connections[0], "ALTER TABLE t AUTO_INCREMENT = 1")
    assert insert_id(connections[1]) == 3, "a daemon kept its range"
    run(connections[1], "ALTER TABLE t AUTO_INCREMENT = 1, AUTO_ID_CACHE = 0")
    cluster.restart()
    wait_until(lambda: error_of(connect(cluster.port), "SELECT * FROM t") is None)
    assert insert_id(connect(cluster.port)) == 4, "the counter did not stay where it was set"
