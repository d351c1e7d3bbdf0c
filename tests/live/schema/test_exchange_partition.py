#!/usr/bin/python3
"""exchange.py [SECONDS]: EXCHANGE PARTITION beside writers and readers of two SQL daemons.

Rows only change sides, so one statement over both tables sees each exactly once: beside exchanges, KILL QUERY, and after kill -9
of all daemons. Once with tables that are stored alike, once with those whose rows are copied. The last line is "N passed, N failed".
"""
import contextlib
import itertools
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, wait_until  # noqa: E402
from queries import error_of, run  # noqa: E402

SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 0.5
EXCHANGE = "ALTER TABLE parted EXCHANGE PARTITION p0 WITH TABLE plain"
KILLED, STRAY_ROW = 1317, 1737


def connect(cluster, daemon=0, database="x"):
    return pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[daemon], user="root", database=database, autocommit=True,
                           read_timeout=60)


def create(connection, chooser):
    """Even ids belong in p0."""
    columns = "(id INT PRIMARY KEY, n INT, UNIQUE KEY (n, id))"
    run(connection, "DROP TABLE IF EXISTS parted, plain")
    run(connection, f"CREATE TABLE parted {columns} PARTITION BY HASH ({chooser}) PARTITIONS 2")
    run(connection, f"CREATE TABLE plain {columns}")


def check_rows(connection, written):
    before = set(written)
    ids = [row[0] for row in run(connection, "SELECT id FROM parted UNION ALL SELECT id FROM plain")]
    expect(len(ids) == len(set(ids)), "a row is on both sides")
    expect(before <= set(ids), f"lost: {sorted(before - set(ids))[:5]}")


def beside_writers(cluster, chooser):
    changer, stops, written, ids, outcomes = connect(cluster), threading.Event(), [], itertools.count(0, 2), []
    create(changer, chooser)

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

    steps = [(write, connect(cluster)), (write, connect(cluster, 1)), (lambda c: check_rows(c, written), connect(cluster, 1)),
             (kill, connect(cluster)), (exchange, changer)]
    with ThreadPoolExecutor(len(steps)) as pool:
        running = [pool.submit(repeat, *step) for step in steps]
        time.sleep(SECONDS)
        is_enough = wait_until(lambda: outcomes.count(None) >= 3 and len(written) >= 20)
        stops.set()
    for each in running:
        each.result()
    expect(is_enough and set(outcomes) <= {None, KILLED}, f"{len(written)} rows, exchanges: {outcomes}")

    with ThreadPoolExecutor() as pool:
        pool.submit(lambda: any(error_of(changer, EXCHANGE) for _ in range(1000)))
        time.sleep(random.random() * 0.05)
        cluster.restart()
    after = connect(cluster, 1)
    check_rows(after, written)
    run(after, EXCHANGE)
    write(after)
    check_rows(after, written)


def behind_a_transaction(cluster, chooser):
    """It waits, can be killed there, and checks what was committed meanwhile."""
    changer, writer = connect(cluster), connect(cluster, 1)
    create(changer, chooser)
    run(writer, "BEGIN")
    run(writer, "INSERT INTO plain VALUES (1, 1)")
    with ThreadPoolExecutor() as pool, contextlib.closing(writer):
        for statement, number in ((f"KILL QUERY {changer.thread_id()}", KILLED), ("COMMIT", STRAY_ROW)):
            outcome = pool.submit(error_of, changer, EXCHANGE)
            wait_until(lambda: any(EXCHANGE in row for row in run(writer, "SHOW FULL PROCESSLIST")))
            time.sleep(0.1)
            run(writer, statement)
            expect(outcome.result(20) == number, f"{outcome.result()} after {statement}")
    run(changer, "INSERT INTO parted VALUES (2, 2)")
    expect(run(changer, "SELECT parted.id, plain.id FROM parted, plain") == ((2, 1),), "rows have moved")


def main():
    cases = Cases()
    with Cluster("--sql", "2") as cluster:
        run(connect(cluster, database=None), "CREATE DATABASE x")
        for way, chooser in (("swap", "id"), ("copy", "id + 2")):
            cases.run(f"{way} behind a transaction", behind_a_transaction, cluster, chooser)
            cases.run(f"{way} beside writers, and a restart", beside_writers, cluster, chooser)
    cases.end()


main()
