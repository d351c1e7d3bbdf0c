#!/usr/bin/env python3
"""backup_to_s3.py: backups and point-in-time restores through MinIO, under transfers and schema changes (B1 to B3).

No client of the source may see an error at any time. The last line is "N passed, M failed".
"""
import functools
import json
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import bank  # noqa: E402
import minio  # noqa: E402
from live import TOOL, Cases, Cluster, expect, wait_until  # noqa: E402
from queries import run  # noqa: E402

OTHER_SHAPE = ("--storage", "3", "--replicas", "1", "--shards", "2")
# The Migrator adds and drops a column of `altered`, so the sums name the columns that stay.
SUMMED = {"account": "id, number, balance", "transfer": "id, payer, payee", "altered": "id, v", "noise": "id, MD5(bytes)"}
PREFIX = "a shop+1"  # It needs percent-encoding.


def connect(cluster, **options):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, **options)


def sum_of(connection, table, columns):
    return run(connection, f"SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', {columns}))) FROM {table}")[0]


def sums_of(connection):
    return {table: sum_of(connection, f"bank.{table}", columns) for table, columns in SUMMED.items()}


class World:
    def __init__(self, store, source, load):
        self.store, self.source, self.load, self.connection = store, source, load, connect(source)
        with open(f"{source.directory}/key", "w") as file:
            file.write(os.urandom(32).hex())
        self.scheduled = (store.location(f"{PREFIX}/scheduled"), "--key-file", file.name)
        self.manual = store.location(f"{PREFIX}/manual")

    def tool(self, *arguments, fails=False):
        result = subprocess.run([TOOL, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600)
        expect((result.returncode != 0) == fails and minio.SECRET_KEY not in result.stdout, result.stdout)
        return result.stdout

    def backups(self):
        return json.loads(self.source.tool("status", "--json"))["backups"]

    def await_span(self):
        """Waits until the present moment can be restored."""
        now = str(run(self.connection, "SELECT NOW(6)")[0][0])
        expect(wait_until(lambda: self.backups().get("latest", "") > now, 180), self.backups())

    def schedule(self):
        self.tool("backup", "schedule", *self.scheduled, "--upload-every", "1s", "--data", self.source.data)
        self.await_span()
        with open(f"/proc/{self.source.pid('sql1')}/maps") as maps:
            expect("libcurl" not in maps.read(), "a SQL daemon has loaded libcurl")

    def backup_into_another_shape(self):
        self.tool("backup", self.manual, "--file-size", "64M", "--jobs", "1", "--data", self.source.data)
        expect(max(self.store.sizes(f"{PREFIX}/manual").values()) > 8 << 20, "no object has needed a multipart upload")
        with Cluster(*OTHER_SHAPE) as target:
            self.tool("restore", self.manual, "--data", target.data)
            restored = connect(target, database="bank")
            expect(sums_of(restored)["noise"] == sums_of(self.connection)["noise"], "the table `noise` differs")
            wrong = run(restored, f"""SELECT id FROM account JOIN altered USING (id)
                LEFT JOIN (SELECT payer id, COUNT(*) paid FROM transfer GROUP BY payer) p USING (id)
                LEFT JOIN (SELECT payee id, COUNT(*) got FROM transfer GROUP BY payee) g USING (id)
                WHERE balance <> {bank.BALANCE} - IFNULL(paid, 0) + IFNULL(got, 0) OR v <> id + IFNULL(paid, 0)""")
            expect(not wrong and sums_of(restored)["transfer"][0] > 0, f"the accounts {wrong[:5]} do not match their transfers")

    def find_damage(self):
        self.tool("backup", "verify", self.manual)
        sizes = self.store.sizes(f"{PREFIX}/manual")
        key = max(sizes, key=sizes.get)
        _, whole = self.store.request("GET", key)
        self.store.request("PUT", key, body=whole[:-5000] + bytes([whole[-5000] ^ 1]) + whole[-4999:])
        expect(os.path.basename(key) in self.tool("backup", "verify", self.manual, fails=True), "a flipped byte is not named")
        self.store.request("DELETE", key)
        expect(os.path.basename(key) in self.tool("backup", "verify", self.manual, fails=True), "a missing object is not named")
        expect("--key-file" in self.tool("backup", "verify", self.scheduled[0], fails=True), "the key is not asked for")

    def list_beyond_one_page(self):
        with ThreadPoolExecutor(32) as pool:
            list(pool.map(lambda number: self.store.request("PUT", f"{PREFIX}/manual/backups/0{number}"), range(1001)))
        expect(re.search(r"\dZ +complete", self.tool("backup", "list", self.manual)), "the second page is missing")

    def lose_the_store(self):
        command = [TOOL, "backup", self.store.location("halfway"), "--file-size", "256K", "--jobs", "1", "--data", self.source.data]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as backup:
            while backup.poll() is None and len(self.store.sizes("halfway")) < 4:
                time.sleep(0.01)
            self.store.kill()
            try:
                expect(backup.poll() is None, "the backup has ended too early")
                expect(wait_until(lambda: "has not advanced" in self.source.tool("status"), 120), self.backups())
                self.load.expect_progress()
            finally:
                self.store.start()
            backup.communicate()
        if backup.returncode != 0:  # On a slow machine, the store is away for longer than a backup waits.
            self.tool(*command[1:])
        self.tool("backup", "verify", self.store.location("halfway"))
        self.await_span()
        expect(wait_until(lambda: not self.backups()["warnings"]), self.backups())

    def restore_to_a_gtid(self):
        self.source.tool("kill", "archiver")
        self.load.expect_progress()
        self.source.tool("start")
        while True:  # An ALTER may end the snapshot.
            run(self.connection, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
            try:
                executed, sums = run(self.connection, "SHOW BINARY LOG STATUS")[0][4], sums_of(self.connection)
                break
            except pymysql.OperationalError as error:
                expect(error.args[0] == 1412, error)
            finally:
                run(self.connection, "COMMIT")
        with Cluster(*OTHER_SHAPE) as target:
            self.tool("restore", *self.scheduled, "--until", re.sub(r":1-", ":", executed), "--data", target.data)
            expect(sums_of(connect(target)) == sums, f"{sums_of(connect(target))} is not {sums}")

    def restore_before_a_drop(self):
        for sql in ("UPDATE bank.archive SET filler = 'changed' WHERE id % 3 = 0", "ALTER TABLE bank.archive ADD n INT DEFAULT 5",
                    "DELETE FROM bank.archive WHERE id % 7 = 0"):
            run(self.connection, sql)
        sums = sum_of(self.connection, "bank.archive", "id, filler, n")
        moment = str(run(self.connection, "SELECT NOW(6)")[0][0])
        for sql in ("DO SLEEP(0.05)", "UPDATE bank.archive SET n = 6", "DROP TABLE bank.archive"):
            run(self.connection, sql)
        self.tool("restore", *self.scheduled, "--until", moment, "--table", "bank.archive", "--as", "rescued", "--data", self.source.data)
        expect(sum_of(self.connection, "bank.rescued", "id, filler, n") == sums, "the rescued table differs")

    def expect_no_errors(self):
        self.load.expect_progress()
        expect(not self.load.errors(), self.load.errors()[:5])


def main():
    cases = Cases()
    os.environ.update(AWS_ACCESS_KEY_ID=minio.ACCESS_KEY, AWS_SECRET_ACCESS_KEY=minio.SECRET_KEY)
    with minio.Minio() as store, Cluster("--binlog") as source, bank.Load() as load:
        connection = connect(source)
        bank.create(connection, bank.ACCOUNT_COUNT)
        run(connection, "CREATE TABLE noise (id INT PRIMARY KEY, bytes MEDIUMBLOB)")
        for number in range(24):
            run(connection, f"INSERT INTO noise VALUES ({number}, x'{os.urandom(1 << 20).hex()}')")
        load.start(functools.partial(connect, source), bank.Teller, bank.Teller, bank.Migrator)
        world = World(store, source, load)
        for step in (world.schedule, world.backup_into_another_shape, world.find_damage, world.list_beyond_one_page,
                     world.lose_the_store, world.restore_to_a_gtid, world.restore_before_a_drop, world.expect_no_errors):
            cases.run(step.__name__.replace("_", " "), step)
    cases.end()


main()
