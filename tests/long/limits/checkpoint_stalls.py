#!/usr/bin/env python3
"""checkpoint_stalls.py SECONDS [MEGABYTES]: tests that checkpoints stall no backup so long that it leaves the in-sync set.

Two storage daemons hold MEGABYTES of rows (default 500) with random text. Writers update many rows to cause one
checkpoint after another. tests/measure.py has the latencies beside checkpoints. The last line is "N passed, M failed".
"""
import multiprocessing
import os
import random
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect  # noqa: E402

ROW_BYTES, BATCH = 1000, 500
WRITERS, PAUSE = 2, 0.03
TEXT = bytes(random.choices(range(97, 123), k=1 << 20)).decode()


def value():
    at = random.randrange(len(TEXT) - ROW_BYTES)
    return TEXT[at:at + ROW_BYTES]


def connect(port, read_timeout=60):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="s", autocommit=True, read_timeout=read_timeout)


def fill(port, first, end):
    cursor = connect(port).cursor()
    for start in range(first, end, BATCH):
        rows = ",".join(f"({i},'{value()}')" for i in range(start, min(start + BATCH, end)))
        cursor.execute("INSERT INTO t VALUES " + rows)


def write(port, rows, until, pause=0):
    """Updates 500 consecutive rows at a time until the time `until`, and sleeps for `pause` seconds in between."""
    connection = None
    while time.monotonic() < until:
        first = random.randrange(rows)
        try:
            connection = connection or connect(port)
            connection.cursor().execute("UPDATE t SET s = CONCAT(SUBSTR(s, 2), LEFT(s, 1)) WHERE id BETWEEN %s AND %s", (first, first + 499))
        except pymysql.err.MySQLError as error:
            if error.args[0] not in (1205, 1213, 2006, 2013):
                raise
            connection = connection if error.args[0] in (1205, 1213) else None
        time.sleep(pause)


def together(function, arguments):
    processes = [multiprocessing.Process(target=function, args=a) for a in arguments]
    for process in processes:
        process.start()
    return processes


def ended(processes):
    for process in processes:
        process.join(600)
    expect(all(process.exitcode == 0 for process in processes), "a client failed")


def stores(cluster):
    """Returns the status report of each storage daemon that responds."""
    return [node["detail"] for node in cluster.status() if "store" in node["detail"]]


def versions(cluster):
    return sorted({(shard["id"], shard["term"], shard["version"]) for store in stores(cluster) for shard in store["store"]["shards"]})


def is_in_sync(cluster):
    told = stores(cluster)
    return len(told) == 2 and all(len(shard["in_sync"]) == 2 for store in told for shard in store["store"]["shards"])


def fills(cluster, rows):
    cluster.mysql("CREATE DATABASE s; CREATE TABLE s.t (id INT PRIMARY KEY, s VARCHAR(1000))")
    ended(together(fill, [(cluster.port, rows * i // 2, rows * (i + 1) // 2) for i in range(2)]))
    expect(is_in_sync(cluster), "a backup left while the rows came")


def goes_on(cluster, rows, seconds):
    def new_checkpoints():
        return [store["store"]["checkpoints_published"] - then for store, then in zip(stores(cluster), published)]

    before, published = versions(cluster), [store["store"]["checkpoints_published"] for store in stores(cluster)]
    for _ in range(10):  # A slow machine may need longer for a checkpoint.
        ended(together(write, [(cluster.port, rows, time.monotonic() + max(seconds, 10), PAUSE)] * WRITERS))
        if min(new_checkpoints()) > 0:
            break
    print(f"     {new_checkpoints()} checkpoints", flush=True)
    expect(min(new_checkpoints()) > 0, "no checkpoint was made")
    expect(versions(cluster) == before, f"the in-sync set changed: {before}, {versions(cluster)}")


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    rows = int(sys.argv[2] if len(sys.argv) > 2 else 500) * 1000
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2") as cluster:
        cases.run(f"{rows} rows come", fills, cluster, rows)
        cases.run("the backups stay in sync beside checkpoints", goes_on, cluster, rows, seconds)
    cases.end()


if __name__ == "__main__":
    main()
