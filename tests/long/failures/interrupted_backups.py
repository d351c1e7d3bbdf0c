#!/usr/bin/env python3
"""interrupted_backups.py [SECONDS [CASE..]]: kills daemons during a backup and during a restore, beside transfers and DDL.

The case `speed` prints the processor time of a backup and a restore beside that of mydumper and myloader. SECONDS is
ignored, because the work is fixed. The last line is "N passed, M failed".
"""
import functools
import glob
import os
import resource
import signal
import subprocess
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import bank  # noqa: E402
from live import BUILD, Cases, Cluster, cpu_seconds, expect, output_of, wait_until  # noqa: E402

TESSERA = os.path.join(BUILD, "bin", "tessera")
ARCHIVE_ROWS = 8 * bank.ACCOUNT_COUNT
SOURCE = "--storage", "2", "--shards", "4", "--sql", "2", "--memory", "2G"
TARGET = "--storage", "3", "--replicas", "3", "--shards", "3", "--sql", "2", "--memory", "2G"
SMALL_FILES = "--jobs", "2", "--file-size", "128K"
SPEED_ROWS = 2**18


def connect(port, **options):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, **options)


def query(cluster, statement):
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchall()


def start(*arguments):
    return subprocess.Popen([TESSERA, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(process, status=0):
    said = process.communicate(timeout=600)[0]
    expect(process.returncode == status, f"{process.args[1:3]} has exited with {process.returncode}: {said}")
    return said


def freeze_when(process, condition):
    """Stops the command with SIGSTOP once the condition holds, so that a fault strikes in the middle of its work."""
    deadline = time.monotonic() + 120
    while not condition() and process.poll() is None and time.monotonic() < deadline:
        time.sleep(0.005)
    process.send_signal(signal.SIGSTOP)
    expect(process.poll() is None and condition(), "the command was not caught at its work")


class Recycler(bank.Client):
    """Replaces a table by a rebuilt or a new one. The table always has all accounts."""
    pause = 0.2

    def work(self):
        self.cursor.execute(f"ALTER TABLE recycled MODIFY v {self.random.choice(('INT', 'BIGINT'))}")
        self.cursor.execute("CREATE TABLE recycled_new (PRIMARY KEY (id)) SELECT id, id AS v FROM recycled")
        self.cursor.execute("RENAME TABLE recycled TO recycled_old, recycled_new TO recycled")
        self.cursor.execute("DROP TABLE recycled_old")


class Story:
    """The cases share the source cluster."""

    def __init__(self, source):
        self.source = source
        with connect(source.port) as connection:
            bank.create(connection, ARCHIVE_ROWS)
        source.mysql("CREATE TABLE bank.recycled (PRIMARY KEY (id)) SELECT id, id AS v FROM bank.account")

    def store(self, prefix):
        return os.path.join(self.source.directory, prefix)

    def files(self, prefix):
        return glob.glob(self.store(prefix) + "/backups/*/rows/*")

    def start_backup(self, prefix):
        """Returns a backup that is frozen after some of its files."""
        backup = start("backup", self.store(prefix), *SMALL_FILES, "--data", self.source.data)
        freeze_when(backup, lambda: len(self.files(prefix)) >= 20)
        return backup

    @staticmethod
    def expect_consistent(cluster):
        bank.Load().verify(functools.partial(query, cluster), ARCHIVE_ROWS)
        expect(query(cluster, "SELECT COUNT(*), SUM(v = id) FROM bank.recycled") == ((bank.ACCOUNT_COUNT,) * 2,), "recycled is not whole")

    def under_load(self):
        """Transfers and DDL go on while a backup is paused. The restore into another shape loses daemons."""
        with bank.Load() as load:
            load.start(functools.partial(connect, self.source.port), bank.Teller, bank.Teller, bank.Migrator, Recycler)
            load.expect_progress()
            earlier = set().union(*(client.acknowledged for client in load.clients[:2]))
            backup = self.start_backup("load")
            later = {client.number: client.next_id for client in load.clients[:2]}
            for _ in range(3):
                load.expect_progress()
            backup.send_signal(signal.SIGCONT)
            finish(backup)
        expect(not load.errors(), f"clients have noticed the backup: {load.errors()[:3]}")
        expect("is intact" in finish(start("backup", "verify", self.store("load"))), "verify says nothing")
        with Cluster(*TARGET) as target:
            restore = start("restore", self.store("load"), "--data", target.data)
            freeze_when(restore, lambda: "tessera_restore_table" in target.mysql("SHOW FULL PROCESSLIST"))
            restore.send_signal(signal.SIGCONT)
            target.tool("kill", "sql1")
            target.tool("kill", "store2")
            finish(restore)
            self.expect_consistent(target)
            ids = {row[0] for row in query(target, "SELECT id FROM bank.transfer")}
            expect(earlier <= ids, "a transfer from before the backup is missing")
            expect(all(id <= later[id // 10**9] for id in ids), "the backup has a transfer from after its snapshot")

    def deaths(self):
        """The SQL daemon that took the snapshot dies, and so do a storage daemon and the controller."""
        tables = "bank.account, bank.transfer, bank.archive"
        before = query(self.source, f"CHECKSUM TABLE {tables}")
        backup = self.start_backup("deaths")
        for node in "sql1", "store1":
            self.source.tool("kill", node)
        expect(wait_until(lambda: self.source.mysql("SELECT COUNT(*) FROM bank.account", "-N", check=False) == "4096\n"), "no failover")
        self.source.tool("restart", "meta1")
        self.source.mysql("CREATE TABLE bank.saved LIKE bank.archive; INSERT INTO bank.saved SELECT * FROM bank.archive;"
                          "DROP TABLE bank.archive; RENAME TABLE bank.saved TO bank.archive")
        backup.send_signal(signal.SIGCONT)
        finish(backup)
        self.source.tool("start")
        finish(start("restore", self.store("deaths"), "--database", "bank", "--as", "then", "--data", self.source.data))
        after = query(self.source, f"CHECKSUM TABLE {tables.replace('bank', '`then`')}")
        expect([row[1] for row in before] == [row[1] for row in after], f"the checksums {before} are {after}")
        self.source.mysql("DROP DATABASE `then`")

    def expiry(self):
        """The snapshot of a killed backup ends by itself, and the next run begins anew."""
        backup = start("backup", self.store("expiry"), *SMALL_FILES, "--hold", "5", "--data", self.source.data)
        freeze_when(backup, lambda: len(self.files("expiry")) >= 5)
        backup.kill()
        backup.communicate()
        time.sleep(10)
        said = finish(start("backup", self.store("expiry"), "--data", self.source.data))
        expect("its snapshot has ended" in said, said)
        expect("unfinished" not in finish(start("backup", "list", self.store("expiry"))), "the unfinished backup is still there")

    def speed(self):
        """Prints the processor seconds of the command and of all daemons, for rows like sysbench's."""
        with Cluster(*SOURCE) as cluster:
            cluster.mysql("CREATE DATABASE sb; USE sb; CREATE TABLE t (id INT PRIMARY KEY AUTO_INCREMENT, k INT NOT NULL,"
                          "c CHAR(120) NOT NULL, pad CHAR(60) NOT NULL, KEY (k)); INSERT INTO t VALUES (1, 0, '', '');" + "".join(
                              f"INSERT INTO t SELECT id + {2**i}, CRC32(id + {2**i}) % {SPEED_ROWS}, LEFT(SHA2(id + {2**i}, 512), 119),"
                              f"LEFT(SHA2(-id - {2**i}, 256), 59) FROM t;" for i in range(SPEED_ROWS.bit_length() - 1)))
            pids = [cluster.pid(node) for node in cluster.nodes()]
            store, dump = (os.path.join(cluster.directory, name) for name in ("store", "dump"))
            login = "--host", "127.0.0.1", "--port", str(cluster.port), "--user", "root", "--threads", "4"

            def measure(name, *command):
                def used():
                    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), *map(cpu_seconds, pids)
                before, began = used(), time.monotonic()
                output_of(command)
                own, *daemons = (after - first for after, first in zip(used(), before))
                print(f"  {name:16} {time.monotonic() - began:6.2f} s, and of the processor {own + sum(daemons):6.2f} s:",
                      f"the command {own:.2f},", *(f"{node} {seconds:.2f}" for node, seconds in zip(cluster.nodes(), daemons)))

            measure("tessera backup", TESSERA, "backup", store, "--data", cluster.data)
            measure("mydumper", "mydumper", *login, "--database", "sb", "--outputdir", dump, "--compress", "--rows", "100000")
            measure("tessera restore", TESSERA, "restore", store, "--database", "sb", "--as", "ours", "--data", cluster.data)
            measure("myloader", "myloader", *login, "--directory", dump, "--database", "theirs")
            sums = {row[1] for row in query(cluster, "CHECKSUM TABLE sb.t, ours.t, theirs.t")}
            expect(len(sums) == 1, "the copies differ")


def main():
    cases = Cases()
    with Cluster(*SOURCE) as source:
        story = Story(source)
        for name in sys.argv[2:] or ("under_load", "deaths", "expiry", "speed"):
            cases.run(name, getattr(story, name))
    cases.end()


main()
