#!/usr/bin/python3
"""expiry_purge_rate.py SECONDS: tests that the purge of expired rows keeps memory flat under the fastest insert load (X17).

Eight connections to two SQL daemons insert 1,000 rows with each statement, without a pause, into a table whose rows
live for one second. That runs for half of the time with an index on the expiry column, and for half without. With
600 seconds, each case takes five minutes. In each case:

  - No statement fails, and no reader sees a row that had expired when its statement began.
  - The table never stores more rows than were inserted in the last LAG_SECONDS_MAX seconds.
  - The resident memory of all daemons grows by at most 20% in the second half, or by BUFFERS_MIB if that is more.
  - The table is empty soon after the load has ended.

The last line is "N passed, M failed".
"""
import concurrent.futures
import dataclasses
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from expiring import counter, fill, is_purged, stored_count  # noqa: E402
from live import Cases, Cluster, expect, resident_kb  # noqa: E402
from queries import run  # noqa: E402
from replica import connect, run_all, value  # noqa: E402

TTL_SECONDS, LAG_SECONDS_MAX, GROWTH_MAX = 1, 10, 1.2
BUFFERS_MIB = 64  # A short or slow run is still touching the redo buffers of the storage daemons for the first time.
WRITERS_PER_DAEMON, BATCH_ROWS = 4, 1000
TABLE = ("CREATE TABLE e (id BIGINT AUTO_INCREMENT PRIMARY KEY, k INT, t TIMESTAMP(6) NOT NULL DEFAULT NOW(6) {}) "
         f"COMMENT 'NDB_TABLE=TTL={TTL_SECONDS}@t'")
# Each read returns the earliest time among its rows. They look where expired rows are still stored.
READS = ("SELECT UNIX_TIMESTAMP(MIN(t)) FROM e",
         "SELECT UNIX_TIMESTAMP(MIN(t)) FROM (SELECT t FROM e ORDER BY id LIMIT 100) oldest",
         "SELECT UNIX_TIMESTAMP(MIN(t)) FROM e WHERE id IN ({ids})",
         "SELECT UNIX_TIMESTAMP(MIN(t)) FROM seed JOIN e ON e.id = {id} - 100 * seed.k")


@dataclasses.dataclass
class Sample:
    seconds: float
    inserted: int
    stored: int
    resident_mib: int


class Load:
    def __init__(self):
        self.is_over, self.batches, self.read_count = threading.Event(), [], 0

    def write(self, port):
        with connect(port, database="d") as connection:
            while not self.is_over.is_set():
                run(connection, "INSERT INTO e (k) SELECT k FROM seed")
                self.batches.append(None)

    def read(self, port):
        with connect(port, database="d") as connection:
            while not self.is_over.wait(0.5):
                id = value(connection, "SELECT COALESCE(MIN(id), 0) FROM e")
                for read in READS:
                    since = time.time()
                    earliest = value(connection, read.format(id=id + 1000, ids=", ".join(str(id + i * 997) for i in range(-50, 50))))
                    expect(earliest is None or float(earliest) + TTL_SECONDS > since, f"{read} has seen an expired row")
                    self.read_count += earliest is not None


def watch(cluster, connection, load, tasks, seconds):
    """Takes a sample every second, until the time is over or a task has failed."""
    pids, start, samples = [cluster.pid(node) for node in cluster.nodes()], time.monotonic(), []
    while time.monotonic() < start + seconds and not any(task.done() for task in tasks):
        time.sleep(1)
        samples.append(Sample(time.monotonic() - start, len(load.batches) * BATCH_ROWS, stored_count(connection, "e"),
                              sum(map(resident_kb, pids)) // 1024))
    return samples


def lag_seconds(samples, sample):
    """Returns how long before the sample the insertion of as many rows as it has found stored began."""
    return sample.seconds - max((earlier.seconds for earlier in samples if earlier.inserted <= sample.inserted - sample.stored), default=0)


def judge(samples, connection, load):
    middle, last = samples[len(samples) // 2], samples[-1]
    lag = max(lag_seconds(samples, sample) for sample in samples)
    step = max(len(samples) // 10, 1)
    print(f"     {last.inserted} rows at {last.inserted / last.seconds:.0f}/s, {load.read_count} checked reads; rows were stored for "
          f"at most {lag:.1f} s; writers were delayed for {counter(connection, 'Tessera_expiry_insert_delay_ms') / 1000:.1f} s in all")
    print("     thousands of stored rows:", *(sample.stored // 1000 for sample in samples[step - 1::step]))
    print("     resident MiB:", *(sample.resident_mib for sample in samples[step - 1::step]), flush=True)
    expect(load.read_count > 0, "no read has found a row")
    expect(lag <= LAG_SECONDS_MAX, "the purge falls behind")
    first_half_mib = max(sample.resident_mib for sample in samples if sample.seconds <= middle.seconds)
    expect(last.resident_mib <= max(first_half_mib * GROWTH_MAX, first_half_mib + BUFFERS_MIB), "memory grows")


def stays_flat(index, seconds):
    with Cluster("--shards", "4", "--sql", "2", "--memory", "1G") as cluster, connect(cluster.port) as connection:
        run_all(connection, f"CREATE DATABASE d\nUSE d\n{TABLE.format(index)}\nCREATE TABLE seed (k INT PRIMARY KEY)")
        fill(connection, "seed", "id", BATCH_ROWS)
        load, ports = Load(), cluster.sql_ports()
        with concurrent.futures.ThreadPoolExecutor(len(ports) * (WRITERS_PER_DAEMON + 1)) as pool:
            tasks = [pool.submit(work, port) for port in ports for work in (load.read, *[load.write] * WRITERS_PER_DAEMON)]
            try:
                samples = watch(cluster, connection, load, tasks, seconds)
            finally:
                load.is_over.set()
            for task in tasks:
                task.result()
        judge(samples, connection, load)
        time.sleep(TTL_SECONDS)
        expect(is_purged(connection, "e") and stored_count(connection, "e") == 0, "expired rows stay")


def main():
    seconds = max(int(sys.argv[1]) // 2 if len(sys.argv) > 1 else 0, 20)
    cases = Cases()
    cases.run("with an index on the expiry column", stays_flat, ", KEY (t)", seconds)
    cases.run("without an index", stays_flat, "", seconds)
    cases.end()


if __name__ == "__main__":
    main()
