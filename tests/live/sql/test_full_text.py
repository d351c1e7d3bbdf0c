"""Tests that a full-text index stays consistent with its table across rollbacks and crashes.

Writers insert, update and delete short texts while daemons are killed. For each word, MATCH must
find exactly the rows that contain it, and CHECK TABLE must find no damage.
"""
import random
import subprocess
import threading
import time

import pymysql
import pytest

from live import CLIENT_OPTIONS, EMBEDDED, REPLICATED, Cluster, wait_until

WORDS = ["apple", "banana", "cherry", "damson", "elder", "feijoa", "grape", "hazel", "ilama", "jujube"]
WRITERS, ROWS = 4, 200
LAYOUTS = {"embedded": EMBEDDED, "replicated": REPLICATED}


@pytest.fixture(scope="module", params=LAYOUTS)
def cluster(request):
    with Cluster(*LAYOUTS[request.param]) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, title VARCHAR(200), body TEXT, n INT, "
                      "FULLTEXT KEY words (title, body)); INSERT INTO d.t VALUES (-1, 'apple', 'banana cherry', 0)")
        yield cluster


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


def run_with_retries(cluster, sql, arguments=()):
    """Runs the statement, retrying while the daemons restart, and returns its rows."""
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
    """Compares the index with the texts in one snapshot, and returns the number of rows."""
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
                    assert sorted(found) == wanted, f"{word}: {sorted(found)} instead of {wanted}"
                return len(rows)
        except (pymysql.err.MySQLError, OSError):
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def check_table(cluster):
    for row in run_with_retries(cluster, "CHECK TABLE t"):
        assert row[3] == "OK", f"CHECK TABLE: {row}"


def test_the_index_survives_the_crash_of_each_daemon(cluster, seed):
    writers = [Writer(cluster.port, seed * 100 + i) for i in range(WRITERS)]
    for writer in writers:
        writer.start()
    for node in [name for name in cluster.nodes() if name.startswith(("stored", "sql", "store"))]:
        time.sleep(1.5)
        cluster.crash(node)
        time.sleep(0.5)
        compare(cluster)
    wait_until(lambda: all(writer.written > 0 for writer in writers))
    for writer in writers:
        writer.is_over = True
    for writer in writers:
        writer.join(60)
    assert all(writer.written > 0 for writer in writers), "some writer never wrote"
    assert compare(cluster) > 1, "no written row is left"
    check_table(cluster)


def test_the_index_survives_a_crash_of_all_daemons(cluster):
    cluster.restart()
    assert compare(cluster) > 0, "no row is left"
    check_table(cluster)


def test_the_index_survives_a_dump_and_restore(cluster):
    dumped = subprocess.run(["mariadb-dump", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{cluster.port}", "-uroot", "d", "t"],
                            stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout
    assert "FULLTEXT KEY `words` (`title`,`body`)" in dumped, "the dump has no FULLTEXT KEY"
    before = run_with_retries(cluster, "SELECT * FROM t ORDER BY id")
    cluster.mysql("DROP TABLE d.t")
    cluster.mysql(dumped, "d")
    assert run_with_retries(cluster, "SELECT * FROM t ORDER BY id") == before, "the rows are others"
    compare(cluster)
