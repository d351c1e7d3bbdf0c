"""Tests ALTER TABLE ... EXCHANGE PARTITION with concurrent writers and readers on two SQL daemons.

An exchange only moves rows between two tables, so a statement that reads both must see each row
exactly once. That must hold during exchanges, after KILL QUERY, and after a crash of all daemons.
Each test runs once with tables whose storage can be swapped, and once with tables whose rows must
be copied.
"""
import contextlib
import itertools
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run

SECONDS = 0.5
PARTITION_EXPRESSIONS = {"swap": "id", "copy": "id + 2"}
EXCHANGE = "ALTER TABLE parted EXCHANGE PARTITION p0 WITH TABLE plain"
KILLED, STRAY_ROW = 1317, 1737


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE x")
        yield cluster


def connect(cluster, daemon=0, database="x"):
    return pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[daemon], user="root", database=database, autocommit=True,
                           read_timeout=60)


def create(connection, expression):
    """Creates both tables. Rows with even ids belong in partition p0."""
    columns = "(id INT PRIMARY KEY, n INT, UNIQUE KEY (n, id))"
    run(connection, "DROP TABLE IF EXISTS parted, plain")
    run(connection, f"CREATE TABLE parted {columns} PARTITION BY HASH ({expression}) PARTITIONS 2")
    run(connection, f"CREATE TABLE plain {columns}")


def check_rows(connection, written):
    before = set(written)
    ids = [row[0] for row in run(connection, "SELECT id FROM parted UNION ALL SELECT id FROM plain")]
    assert len(ids) == len(set(ids)), "a row is on both sides"
    assert before <= set(ids), f"lost: {sorted(before - set(ids))[:5]}"


@pytest.mark.parametrize("expression", PARTITION_EXPRESSIONS.values(), ids=PARTITION_EXPRESSIONS)
def test_every_row_is_seen_once_during_exchanges_and_a_crash(cluster, expression, seconds):
    changer, stops, written, ids, outcomes = connect(cluster), threading.Event(), [], itertools.count(0, 2), []
    create(changer, expression)

    def write(connection):
        id_ = next(ids)
        run(connection, f"INSERT INTO {random.choice(('parted', 'plain'))} VALUES ({id_}, {id_})")
        written.append(id_)

    def exchange(connection):
        outcomes.append(error_of(connection, EXCHANGE))
        time.sleep(0.02)

    def kill(connection):
        time.sleep(random.random() * 0.2)
        run(connection, f"KILL QUERY {changer.thread_id()}")

    def repeat(step, connection):
        while not stops.is_set():
            step(connection)

    steps = [(write, connect(cluster)), (write, connect(cluster, 1)), (lambda reader: check_rows(reader, written), connect(cluster, 1)),
             (kill, connect(cluster)), (exchange, changer)]
    with ThreadPoolExecutor(len(steps)) as pool:
        running = [pool.submit(repeat, *step) for step in steps]
        time.sleep(seconds)
        is_enough = wait_until(lambda: outcomes.count(None) >= 3 and len(written) >= 20, 120)
        stops.set()
    for each in running:
        each.result()
    assert is_enough and set(outcomes) <= {None, KILLED}, f"{len(written)} rows, exchanges: {outcomes}"

    with ThreadPoolExecutor() as pool:
        pool.submit(lambda: any(error_of(changer, EXCHANGE) for _ in range(1000)))
        time.sleep(random.random() * 0.05)
        cluster.restart()
    after = connect(cluster, 1)
    check_rows(after, written)
    run(after, EXCHANGE)
    write(after)
    check_rows(after, written)


@pytest.mark.parametrize("expression", PARTITION_EXPRESSIONS.values(), ids=PARTITION_EXPRESSIONS)
def test_an_exchange_waits_for_an_open_transaction(cluster, expression):
    """The waiting exchange can be killed, and it validates the rows that were committed while it
    waited."""
    changer, writer = connect(cluster), connect(cluster, 1)
    create(changer, expression)
    run(writer, "BEGIN")
    run(writer, "INSERT INTO plain VALUES (1, 1)")
    with ThreadPoolExecutor() as pool, contextlib.closing(writer):
        for statement, number in ((f"KILL QUERY {changer.thread_id()}", KILLED), ("COMMIT", STRAY_ROW)):
            outcome = pool.submit(error_of, changer, EXCHANGE)
            wait_until(lambda: any(EXCHANGE in row for row in run(writer, "SHOW FULL PROCESSLIST")))
            time.sleep(0.1)
            run(writer, statement)
            assert outcome.result(20) == number, f"{outcome.result()} after {statement}"
    run(changer, "INSERT INTO parted VALUES (2, 2)")
    assert run(changer, "SELECT parted.id, plain.id FROM parted, plain") == ((2, 1),), "rows have moved"
