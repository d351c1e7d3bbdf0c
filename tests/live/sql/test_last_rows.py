"""Tests tables with the option MAX_ROWS_PER_PK, with eight shards and two SQL daemons.

tests/sql/tables/last_rows.test has the definitions and the single statements.
"""
import base64
import concurrent.futures
import json
import random
import urllib.request

import pytest

from live import Cluster, free_port, wait_until
from queries import error_of, run
from replica import connect, value

LEVELS = ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
INSERTS = ("INSERT INTO t {}", "INSERT IGNORE INTO t {}", "REPLACE INTO t {}", "INSERT INTO t {} ON DUPLICATE KEY UPDATE v = v")
RINGS = "SELECT k, COUNT(*), MIN(ring_idx), MAX(ring_idx) FROM t GROUP BY k ORDER BY k"
ER_DUP_ENTRY = 1062


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--shards", "8", "--sql", "2", "--durability", "replicated", "--http-port", str(port)) as cluster:
        cluster.http = port
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.fixture
def ann(ports):
    with connect(ports[0], database="d", local_infile=True) as ann:
        yield ann
        assert run(ann, "CHECK TABLE t")[0][3] == "OK"


def create(session, size, more="", options=""):
    run(session, "DROP TABLE IF EXISTS t")
    run(session, f"CREATE TABLE t (k INT, ring_idx INT, v INT, PRIMARY KEY (k, ring_idx) {more}) "
                 f"COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK={size}' {options}")


@pytest.mark.parametrize("options", ("", "SHARD_KEY = (k, ring_idx)"))
def test_concurrent_inserts_take_turns(ann, ports, options):
    """The keys begin without rows, and each statement has them in another order. None may fail."""
    def insert(number):
        rng = random.Random(number)
        with connect(ports[number % 2], database="d") as session:
            run(session, f"SET SESSION TRANSACTION ISOLATION LEVEL {LEVELS[number]}")
            for _ in range(25):
                session.autocommit(rng.random() < 0.5)
                run(session, rng.choice(INSERTS).format("(k) VALUES " + ", ".join(f"({k})" for k in rng.sample(range(4), 4))))
                session.commit()

    create(ann, 3, options=options)
    with concurrent.futures.ThreadPoolExecutor(len(LEVELS)) as threads:
        writers = [threads.submit(insert, number) for number in range(len(LEVELS))]
        while concurrent.futures.wait(writers, 0.01).not_done:
            assert all(count == min(newest, 3) for _, count, _, newest in run(ann, RINGS))
    for writer in writers:
        writer.result()
    assert run(ann, RINGS) == tuple((k, 3, 98, 100) for k in range(4))


@pytest.mark.parametrize("first, second, expected", (
    ("SELECT * FROM t WHERE k = 1 AND ring_idx = 1 FOR UPDATE", "UPDATE t SET v = 1 WHERE k = 1", (1, 3, 2, 4)),
    ("SELECT * FROM t WHERE k = 1 FOR UPDATE", "INSERT INTO t (k) VALUES (1)", (1, 3, 3, 5))))
def test_waiting_insert_lets_the_holder_go_on(ann, ports, first, second, expected):
    create(ann, 3)
    run(ann, "INSERT INTO t (k) VALUES (1), (1), (1)")
    with connect(ports[1], database="d") as bob, concurrent.futures.ThreadPoolExecutor(1) as thread:
        run(ann, "BEGIN")
        run(ann, first)
        state = f"SELECT state FROM information_schema.PROCESSLIST WHERE id = {bob.thread_id()}"
        insert = thread.submit(run, bob, "INSERT INTO t (k) VALUES (1)")
        assert wait_until(lambda: value(ann, state) == "Waiting for row lock")
        run(ann, second)
        run(ann, "COMMIT")
        insert.result()
    assert run(ann, RINGS) == (expected,)


def test_concurrent_writes_by_key_append(ann, cluster):
    def write(number):
        body = {"filters": [{"column": "k", "value": 1}, {"column": "ring_idx", "value": 0}], "writeColumns": [{"column": "v", "value": number}]}
        headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"web:secret").decode()}
        url = f"http://127.0.0.1:{cluster.http}/0.1.0/d/t/pk-{'write' if number % 4 else 'insert'}"
        urllib.request.urlopen(urllib.request.Request(url, json.dumps(body).encode(), headers)).close()

    create(ann, 3, ", UNIQUE (v)")
    run(ann, "CREATE USER web IDENTIFIED BY 'secret'")
    run(ann, "GRANT ALL ON d.* TO web")
    with concurrent.futures.ThreadPoolExecutor(4) as threads:
        list(threads.map(write, range(40)))
    assert run(ann, RINGS) == ((1, 3, 38, 40),)


def model_insert(rows, statement, new_rows):
    """Inserts one row after the other into rings of three rows. Returns None after a duplicate."""
    for key, unique in new_rows:
        if statement.startswith("REPLACE"):
            rows = [row for row in rows if row[2] != unique]
        if all(row[2] != unique for row in rows):
            number = 1 + max((row[1] for row in rows if row[0] == key), default=0)
            rows = [row for row in rows if row[:2] != (key, number - 3)] + [(key, number, unique)]
        elif statement == INSERTS[0]:
            return None
    return rows


@pytest.mark.parametrize("more", ("", ", id SERIAL, j JSON DEFAULT ('[1]'), KEY (ring_idx, (CAST(j AS SIGNED ARRAY))), KEY (v, k) GLOBAL"))
def test_batch_equals_its_rows_in_turn(ann, more):
    rng, rows = random.Random(1), []
    create(ann, 3, ", UNIQUE (v)" + more)
    for _ in range(100):
        statement = rng.choice(INSERTS)
        new_rows = [(rng.randrange(3), rng.randrange(30)) for _ in range(rng.choice((1, 3, 12)))]
        expected = model_insert(rows, statement, new_rows)
        assert error_of(ann, statement.format(f"(k, v) VALUES {str(new_rows)[1:-1]}")) == (None if expected else ER_DUP_ENTRY)
        rows = sorted(expected or rows)
        assert list(run(ann, "SELECT k, ring_idx, v FROM t ORDER BY 1, 2")) == rows


def test_load_of_many_batches(ann, tmp_path):
    create(ann, 700, ", pad VARCHAR(2000) DEFAULT (REPEAT('x', 2000))")
    (tmp_path / "rows").write_text("".join(f"{v % 2}\t{v}\n" for v in range(3000)))
    run(ann, "SET GLOBAL local_infile = ON")
    run(ann, f"LOAD DATA LOCAL INFILE '{tmp_path}/rows' INTO TABLE t (k, v)")
    assert value(ann, "SELECT MIN(v) FROM t") == 1600
    run(ann, "INSERT INTO t (k, ring_idx) VALUES (1, 9000)")
    assert run(ann, RINGS) == ((0, 700, 801, 1500), (1, 1, 9000, 9000))


def test_insert_privilege_suffices_to_evict_long_rows(ann, ports):
    create(ann, 1, ", body LONGBLOB")
    run(ann, "CREATE USER writer")
    run(ann, "GRANT INSERT ON t TO writer")
    with connect(ports[0], database="d", user="writer") as writer:
        for size in (3000000, 1500000, 20000, 1):
            run(writer, f"INSERT INTO t (k, body) VALUES (1, REPEAT('a', 20000)), (1, REPEAT('b', {size}))")
            assert run(ann, f"SELECT body = REPEAT('b', {size}) FROM t") == ((1,),)


def test_skipped_duplicates_keep_no_copy_of_the_oldest_row(ann, ports):
    create(ann, 1, ", UNIQUE (v), body LONGBLOB")
    run(ann, "INSERT INTO t VALUES (1, 0, 1, REPEAT('a', 900000))")
    run(ann, "CREATE USER frugal")
    run(ann, "GRANT INSERT ON t TO frugal")
    run(ann, "SET GLOBAL tessera_account_max_memory_bytes = 32 << 20")
    with connect(ports[0], database="d", user="frugal") as frugal:
        error = error_of(frugal, "INSERT IGNORE INTO t (k, v) VALUES " + "(1, 1), " * 60 + "(1, 2)")
    run(ann, "SET GLOBAL tessera_account_max_memory_bytes = DEFAULT")
    assert (error, run(ann, RINGS)) == (None, ((1, 1, 2, 2),))
