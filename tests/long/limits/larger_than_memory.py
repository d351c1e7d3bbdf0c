#!/usr/bin/env python3
"""Imports, restores, alters, copies and moves a table that is larger than memory, and then cuts the power. It needs root.

Ledger clients write throughout. After each stage the table must still have the checksum that it has on MySQL. The cluster
is on a file system of its own, so the power failure loses what was not synced. No daemon may have a step of more than 50 ms of
CPU time. The last line is "N passed, M failed".
"""
import argparse
import collections
import glob
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import ledger  # noqa: E402
import pymysql  # noqa: E402
from live import Cases, Cluster, expect, import_from, pause_and_wait, wait_until  # noqa: E402
from queries import run  # noqa: E402
from small_disk import SmallDisk, are_in_sync, stores_of  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")

ROWS_PER_MIB = 512
VISITED_ROWS = 50
COMMAND_SECONDS = 3600
CHECKSUMS = ("SELECT COUNT(*), SUM(CRC32(CONCAT(id, ',', k, body))) FROM {}.t",
             "SELECT COUNT(*), SUM(id ^ k) FROM {}.t FORCE INDEX (k) WHERE k >= 0")


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, read_timeout=COMMAND_SECONDS)


def memory_option(mebibytes, storage_count):
    """Returns the option that gives each storage daemon that much memory. Together they get four fifths."""
    return "--memory", f"{mebibytes * storage_count * 5 // 4}M"


class Visitor(ledger.Client):
    """Also counts a visit in random rows of the large table with each pair, and all its transactions in `big.tally`."""

    def __init__(self, port, number, row_count):
        super().__init__(port, number, pause=0.2)
        self.ids = range(row_count)

    def write(self, first, _):
        with self.connection.cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.execute("UPDATE big.t SET visits = visits + 1 WHERE id IN %s", (random.sample(self.ids, VISITED_ROWS),))
            cursor.execute("UPDATE big.tally SET n = n + 1")
            super().write(first, 0)
            cursor.execute("COMMIT")


class Stages:
    def __init__(self, cluster, disk, options, cases):
        self.cluster, self.disk, self.options, self.cases = cluster, disk, options, cases
        self.row_count, self.checksums = options.data * ROWS_PER_MIB, None
        self.slow_counts = collections.Counter()
        self.visitor = Visitor(cluster.port, 3, self.row_count)
        ledger.create(cluster.port)
        self.clients = [ledger.Client(cluster.port, number, pause=0.01) for number in (1, 2)]
        for client in self.clients:
            client.start()

    def tool(self, *arguments):
        self.cluster.tool(*arguments, timeout=COMMAND_SECONDS)

    def query(self, sql):
        with connect(self.cluster.port) as connection:
            return run(connection, sql)

    def expect_intact(self, database):
        found = [self.query(sql.format(database)) for sql in CHECKSUMS]
        expect(found == self.checksums, f"{database}.t has the checksums {found}, and MySQL had {self.checksums}")
        ((visits, count),) = self.query(f"SELECT SUM(visits), (SELECT n FROM {database}.tally) FROM {database}.t")
        expect(visits == count * VISITED_ROWS, f"{count} transactions have left {visits} visits")

    def report(self):
        """Prints the peak memory and the new slow steps of each daemon."""
        peaks = []
        for node in filter(lambda node: node["detail"], self.cluster.status()):
            process = pathlib.Path("/proc", str(node["pid"]))
            peak = int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]) // 1024
            (process / "clear_refs").write_text("5")  # This resets the peak.
            peaks.append(f"{node['name']} {peak}")
            for kind, steps in node["detail"]["slow_steps"]["kinds"].items():
                if count := steps["count"] - self.slow_counts[node["pid"], kind]:
                    print(f"     {node['name']}: {count} slow steps of {kind}; the longest so far took {steps['max_us'] // 1000} ms")
                    self.slow_counts[node["pid"], kind] += count
        print("     peak resident MiB:", ", ".join(peaks), flush=True)

    def run(self, stage):
        start = time.monotonic()
        try:
            stage()
            end = time.monotonic()
            print(f"     {end - start:.1f} s without the checks", flush=True)
            expect(wait_until(lambda: all(client.last_ok > end for client in self.clients), 120), "a client is stuck")
            self.expect_intact("big")
        except subprocess.CalledProcessError as error:
            raise AssertionError(error.stdout[-1500:]) from None
        finally:
            self.report()

    def import_from_mysql(self):
        with launch.private_mysql() as port, connect(port) as mysql:
            run(mysql, "SET sql_log_bin = 0")
            run(mysql, "CREATE DATABASE big")
            run(mysql, "CREATE TABLE big.tally (n INT NOT NULL) SELECT 0 AS n")
            run(mysql, "CREATE TABLE big.t (id INT PRIMARY KEY, k BIGINT NOT NULL, visits INT NOT NULL, body VARBINARY(2048), KEY (k))")
            for first in range(0, self.row_count, ROWS_PER_MIB):
                run(mysql, f"INSERT INTO big.t WITH RECURSIVE r (n) AS (SELECT {first} UNION ALL SELECT n + 1 FROM r WHERE n + 1 < "
                           f"{first + ROWS_PER_MIB}) SELECT n, CRC32(n), 0, CONCAT(RANDOM_BYTES(1024), RANDOM_BYTES(1024)) FROM r")
            run(mysql, "ANALYZE TABLE big.t")
            self.checksums = [run(mysql, sql.format("big")) for sql in CHECKSUMS]
            self.tool("import", f"mysql://root@127.0.0.1:{port}/big", "--cut-over")
        self.clients.append(self.visitor)
        self.visitor.start()

    def back_up_and_restore(self):
        store, acknowledged_count = os.path.join(self.cluster.directory, "backup"), len(self.visitor.acknowledged)
        self.tool("backup", store)
        self.tool("restore", store, "--database", "big", "--as", "restored")
        self.expect_intact("restored")
        expect(self.query("SELECT n FROM restored.tally")[0][0] >= acknowledged_count, "the backup lacks earlier commits")
        self.query("DROP DATABASE restored")

    def alter_online(self):
        self.query("ALTER TABLE big.t MODIFY visits BIGINT NOT NULL, ADD KEY (body(8)), FORCE, LOCK = NONE")

    def copy_to_a_new_replica(self):
        """Replaces store2 by an empty daemon, and then reads from that one alone."""
        self.tool("stop", "store2")
        shutil.rmtree(os.path.join(self.cluster.data, "store2"))
        self.tool("start", "store2")
        expect(wait_until(lambda: are_in_sync(self.cluster) or time.sleep(1), COMMAND_SECONDS), "store2 does not get in sync")
        self.report()
        self.tool("stop", "store1")
        self.expect_intact("big")
        self.tool("start", "store1")

    def move_buckets(self):
        self.tool("scale", "--storage", "4", *memory_option(self.options.memory, 4))
        rows = {name: node["rows"] for name, node in stores_of(self.cluster).items()}
        expect(len(rows) == 4 and min(rows.values()) > self.row_count / 4, f"the daemons have {rows} rows")

    def pause_in_a_compaction(self):
        """Stops a daemon that writes two sorted files at once. Only one of them can belong to a flush."""
        def is_compacting(name):
            return len(glob.glob(f"{self.cluster.data}/{name}/sorted/*.new")) >= 2

        stores, end = stores_of(self.cluster), time.monotonic() + 300
        while time.monotonic() < end:
            for name in filter(is_compacting, stores):
                pause_and_wait([stores[name]["pid"]])
                if is_compacting(name):
                    return
                os.kill(stores[name]["pid"], signal.SIGCONT)
            time.sleep(0.005)
        raise AssertionError("no compaction was caught")

    def lose_power_in_a_compaction(self):
        pause, self.visitor.pause = self.visitor.pause, 0
        self.report()  # The daemons' counts end with them.
        self.pause_in_a_compaction()
        for client in self.clients:
            client.lost = ledger.LOST
        self.cluster.kill()
        self.disk.lose_power()
        self.visitor.pause, start = pause, time.monotonic()
        self.cluster.up()
        print(f"     the restart took {time.monotonic() - start:.1f} s", flush=True)

    def verify(self):
        ledger.verify(self.cluster.port, self.clients, self.cases.fact)
        pairs = self.query(f"SELECT COUNT(*) DIV 2 FROM ledger.pair WHERE id >= {self.visitor.number * 10**9}")
        expect(self.query("SELECT n FROM big.tally") == pairs, "the visits do not match the ledger")
        verdicts = self.query("CHECK TABLE big.t")
        expect(all(row[3] == "OK" for row in verdicts), f"CHECK TABLE says {verdicts}")

    def expect_no_slow_step(self):
        self.report()
        expect(not +self.slow_counts, f"{sum(self.slow_counts.values())} steps took more than 50 ms of CPU time")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seconds", nargs="?", help="ignored")
    parser.add_argument("--memory", type=int, default=64, metavar="MIB", help="of each storage daemon (default and least: 64)")
    parser.add_argument("--data", type=int, metavar="MIB", help="the values of the table (default: ten times --memory)")
    options, cases = parser.parse_args(), Cases()
    options.data = options.data or 10 * options.memory
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        print("skipped: a private file system needs root and a loop device")
        cases.end()
    cluster = Cluster("--no-console", *memory_option(options.memory, 2))
    with SmallDisk("ext4", 2048 + 20 * options.data, in_memory=False) as disk:
        cluster.data = os.path.join(disk.path, "data")
        with cluster:
            stages = Stages(cluster, disk, options, cases)
            for stage in (stages.import_from_mysql, stages.back_up_and_restore, stages.alter_online, stages.copy_to_a_new_replica,
                          stages.move_buckets, stages.lose_power_in_a_compaction):
                cases.run(stage.__name__.replace("_", " "), stages.run, stage)
                if cases.failed:
                    print(cluster.log_tails())
                    break
            cases.run("nothing is lost", stages.verify)
            cases.run("no step is slow", stages.expect_no_slow_step)
    cases.end()


if __name__ == "__main__":
    main()
