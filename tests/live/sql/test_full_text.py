#!/usr/bin/env python3
"""full_text.py: a full-text index has the words of its rows and no others, whatever ends in the middle.

Writers insert, change and delete short texts, some of them in transactions that they roll back, while daemons are killed. After each kill
and at the end MATCH finds, for each word, the rows whose text has it, and CHECK TABLE finds as many rows through each index.
At last the table goes through mysqldump and back. The last line is "N passed, N failed"."""
import os
import random
import signal
import subprocess
import sys
import threading
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

WORDS = ["apple", "banana", "cherry", "damson", "elder", "feijoa", "grape", "hazel", "ilama", "jujube"]
WRITERS, ROWS = 4, 200


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=30)


class Writer(threading.Thread):
    def __init__(self, port, seed):
        super().__init__(daemon=True)
        self.port, self.random, self.is_over, self.written = port, random.Random(seed), False, 0

    def text(self):
        return " ".join(self.random.choices(WORDS, k=self.random.randrange(8)))

    def change(self, cursor):
        number = self.random.randrange(ROWS)
        kind = self.random.randrange(4)
        if kind == 0:
            cursor.execute("DELETE FROM t WHERE id = %s", (number,))
        elif kind == 1:
            cursor.execute("UPDATE t SET body = %s WHERE id = %s", (self.text(), number))
        elif kind == 2:
            cursor.execute("UPDATE t SET n = n + 1 WHERE MATCH (title, body) AGAINST (%s) LIMIT 3", (self.random.choice(WORDS),))
        else:
            cursor.execute("REPLACE INTO t VALUES (%s, %s, %s, 0)", (number, self.text(), self.text()))

    def run(self):
        while not self.is_over:
            try:
                with connect(self.port) as connection, connection.cursor() as cursor:
                    while not self.is_over:
                        cursor.execute("BEGIN")
                        for _ in range(self.random.randrange(1, 4)):
                            self.change(cursor)
                        cursor.execute("ROLLBACK" if self.random.random() < 0.3 else "COMMIT")
                        self.written += 1
            except (pymysql.err.MySQLError, OSError):
                time.sleep(0.05)


def patient(cluster, sql, arguments=()):
    """The rows, once the daemons answer again."""
    until = time.monotonic() + 60
    while True:
        try:
            with connect(cluster.port) as connection, connection.cursor() as cursor:
                cursor.execute(sql, arguments)
                return cursor.fetchall()
        except (pymysql.err.MySQLError, OSError):
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def compare(cluster):
    """One snapshot: what the index finds, and what the texts have."""
    until = time.monotonic() + 60
    while True:
        try:
            with connect(cluster.port) as connection, connection.cursor() as cursor:
                cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
                cursor.execute("SELECT id, CONCAT(title, ' ', body) FROM t")
                rows = cursor.fetchall()
                for word in WORDS:
                    cursor.execute("SELECT id FROM t WHERE MATCH (title, body) AGAINST (%s)", (word,))
                    found = [row[0] for row in cursor.fetchall()]
                    wanted = sorted(number for number, text in rows if word in text.split())
                    expect(sorted(found) == wanted, f"{word}: {sorted(found)} instead of {wanted}")
                return len(rows)
        except (pymysql.err.MySQLError, OSError):
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def check(cluster):
    for row in patient(cluster, "CHECK TABLE t"):
        expect(row[3] == "OK", f"CHECK TABLE: {row}")


def kills(cluster, seed):
    writers = [Writer(cluster.port, seed * 100 + i) for i in range(WRITERS)]
    for writer in writers:
        writer.start()
    for node in [name for name in cluster.nodes() if name.startswith(("stored", "sql", "store"))]:
        time.sleep(1.5)
        os.kill(cluster.pid(node), signal.SIGKILL)
        time.sleep(0.5)
        compare(cluster)
    for writer in writers:
        writer.is_over = True
    for writer in writers:
        writer.join(60)
    expect(all(writer.written > 0 for writer in writers), "some writer never wrote")
    expect(compare(cluster) > 0, "no row is left")
    check(cluster)


def restart(cluster):
    cluster.restart()
    expect(compare(cluster) > 0, "no row is left")
    check(cluster)


def dump(cluster):
    dumped = subprocess.run(["mariadb-dump", "--no-defaults", "-h127.0.0.1", f"-P{cluster.port}", "-uroot", "d", "t"],
                            stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout
    expect("FULLTEXT KEY `words` (`title`,`body`)" in dumped, "the dump has no FULLTEXT KEY")
    before = patient(cluster, "SELECT * FROM t ORDER BY id")
    cluster.mysql("DROP TABLE d.t")
    cluster.mysql(dumped, "d")
    expect(patient(cluster, "SELECT * FROM t ORDER BY id") == before, "the rows are others")
    compare(cluster)


def run(cases, name, shape):
    with Cluster(*shape) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, title VARCHAR(200), body TEXT, n INT, "
                      "FULLTEXT KEY words (title, body))")
        cases.run(f"{name}: kills", kills, cluster, len(shape))
        cases.run(f"{name}: all daemons at once", restart, cluster)
        cases.run(f"{name}: mysqldump and back", dump, cluster)


def main():
    cases = Cases()
    run(cases, "embedded", ["--embedded"])
    run(cases, "pool", ["--storage", "2", "--replicas", "2"])
    cases.end()


main()
