#!/usr/bin/env python3
"""replica_catch_up.py SECONDS [MEGABYTES]: tests that a restarted storage daemon catches up under a heavy write load.

Two storage daemons hold MEGABYTES of rows (default 1000), which writers update as fast as they can. The test kills
and restarts the two daemons alternately, until SECONDS have passed but at least once. Each time the daemon must
rejoin the in-sync set. The last line is "N passed, M failed".
"""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "limits"))
from checkpoint_stalls import Cases, Cluster, expect, fills, is_in_sync, stores, together, write  # noqa: E402

WRITERS = 4
AGAIN_SECONDS = 180


def log_bytes(cluster):
    return max(store["store"]["redo_appended_lsn"] for store in stores(cluster))


def usual_rate(cluster):
    """Returns the megabytes of redo log written per second while no replica is catching up. This is the baseline,
    because a catch-up uses processor time and may slow commits down."""
    since, log = time.monotonic(), log_bytes(cluster)
    time.sleep(3)
    return (log_bytes(cluster) - log) / (time.monotonic() - since) / 1e6


def comes_back(cluster, name):
    print(f"     {usual_rate(cluster):.0f} MB/s of log before", flush=True)
    cluster.tool("kill", name)
    killed, log = time.monotonic(), log_bytes(cluster)
    cluster.tool("start", name, check=False, timeout=AGAIN_SECONDS)
    started = time.monotonic()
    while not is_in_sync(cluster) and time.monotonic() < started + AGAIN_SECONDS:
        time.sleep(0.2)
    ended = time.monotonic()
    rate = (log_bytes(cluster) - log) / (ended - killed) / 1e6
    print(f"     started after {started - killed:.1f} s, in sync after {ended - killed:.1f} s; {rate:.0f} MB/s of log", flush=True)
    expect(is_in_sync(cluster), f"not in sync: {cluster.tool('status')}")


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    rows = int(sys.argv[2] if len(sys.argv) > 2 else 1000) * 1000
    cases, end = Cases(), time.monotonic() + seconds
    with Cluster("--storage", "2", "--replicas", "2") as cluster:
        cases.run(f"{rows} rows come", fills, cluster, rows)
        writers = together(write, [(cluster.port, rows, float("inf"))] * WRITERS)
        while cases.failed == 0 and (cases.passed == 1 or time.monotonic() < end):
            name = f"store{1 + cases.passed % 2}"
            cases.run(f"{name} is in sync again", comes_back, cluster, name)
        cases.run("the writers went on", lambda: expect(all(writer.is_alive() for writer in writers), "one failed"))
        for writer in writers:
            writer.kill()
    cases.end()


if __name__ == "__main__":
    main()
