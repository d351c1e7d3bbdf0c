#!/usr/bin/env python3
"""crash_with_full_memory.py SECONDS [ROUNDS]: tests that acknowledged updates survive a crash of all daemons with full memory.

Rows overflow the 256 MB of two storage daemons, and clients update them. Then every daemon gets SIGKILL, and the
cluster must restart within the same memory. Each row must have at least the acknowledged updates and at most the
attempted ones. The test repeats this ROUNDS times (default 10), or until SECONDS have passed. The last line is "N
passed, M failed".
"""
import collections
import multiprocessing
import os
import random
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "limits"))
from checkpoint_stalls import BATCH, Cases, Cluster, connect, expect, fills, is_in_sync, stores, together, value  # noqa: E402

WRITERS, BUSY_SECONDS, AGAIN_SECONDS = 4, 8, 120
LOST = (1205, 1213, 2006, 2013)


def has_evicted(cluster):
    return any(store["store"]["row_cache"]["evictions"] for store in stores(cluster))


def fill_up(cluster):
    """Inserts rows until the first are evicted, and returns their number."""
    cursor, rows = connect(cluster.port).cursor(), 0
    while not has_evicted(cluster):
        for _ in range(5):
            cursor.execute("INSERT INTO t VALUES " + ",".join(f"({i},'{value()}')" for i in range(rows, rows + BATCH)))
            rows += BATCH
    cursor.execute("CREATE TABLE n (id INT PRIMARY KEY, n INT)")
    for first in range(0, rows, BATCH):
        cursor.execute("INSERT INTO n VALUES " + ",".join(f"({i},0)" for i in range(first, first + BATCH)))
    return rows


def update(port, number, rows, told):
    """Updates this writer's share of the rows until the connection is lost. The table n counts the updates of each
    row. The acknowledged and attempted counts then go into the queue `told`."""
    acknowledged, asked, refused = collections.Counter(), collections.Counter(), 0
    connection = connect(port)
    while True:
        row = random.randrange(rows // WRITERS) * WRITERS + number
        asked[row] += 1
        try:
            connection.cursor().execute("UPDATE t JOIN n USING (id) SET s = %s, n = n + 1 WHERE id = %s", (value(), row))
            acknowledged[row] += 1
        except pymysql.err.MySQLError as error:
            refused += error.args[0] not in LOST
            if error.args[0] in (2006, 2013) or error.args[0] == 0:
                break
    told.put((dict(acknowledged), dict(asked), refused))


def ends(cluster, rows, asked_before, known_before):
    told = multiprocessing.Queue()
    clients = together(update, [(cluster.port, number, rows, told) for number in range(WRITERS)])
    time.sleep(BUSY_SECONDS)
    cluster.restart()
    answers = [told.get(timeout=AGAIN_SECONDS) for _ in clients]
    started = time.monotonic()
    while not is_in_sync(cluster) and time.monotonic() < started + AGAIN_SECONDS:
        time.sleep(0.2)
    for acknowledged, asked, _ in answers:
        known_before.update(acknowledged)
        asked_before.update(asked)
    cursor = connect(cluster.port).cursor()
    cursor.execute("SELECT COUNT(*), SUM(LENGTH(s)) FROM t")
    expect(cursor.fetchone() == (rows, rows * 1000), "rows are missing or cut")
    cursor.execute("SELECT id, n FROM n")
    odd = [(row, n, known_before[row], asked_before[row]) for row, n in cursor.fetchall()
           if not known_before[row] <= n <= asked_before[row]]
    print(f"     {sum(sum(a[0].values()) for a in answers)} updates, {sum(a[2] for a in answers)} refused",
          flush=True)
    expect(not odd, f"(row, updates, acknowledged, asked for): {odd[:5]}")
    expect(is_in_sync(cluster), "not in sync again")


def main():
    seconds, rounds = float(sys.argv[1]) if len(sys.argv) > 1 else 300, int(sys.argv[2]) if len(sys.argv) > 2 else 10
    cases, end = Cases(), time.monotonic() + seconds
    asked, known, rows = collections.Counter(), collections.Counter(), []
    with Cluster("--storage", "2", "--replicas", "2", "--memory", "256M") as cluster:
        cases.run("the memory is filled", lambda: (fills(cluster, 0), rows.append(fill_up(cluster))))
        for number in range(1, rounds + 1):
            if cases.failed > 0 or (number > 1 and time.monotonic() > end):
                break
            cases.run(f"end {number} of all daemons", ends, cluster, rows[0], asked, known)
    cases.end()


if __name__ == "__main__":
    main()
