#!/usr/bin/env python3
"""alter.py: ALTER TABLE copies rows while others read and write, while it is killed, and while storage daemons die.

The rows of the table at the end are those that were acknowledged, whatever happened to the copies. The last line is
"N passed, N failed"."""
import os
import sys
import threading
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cluster  # noqa: E402

ROWS = 20000
RETRIABLE = {1205, 1213}
passed = failed = 0


def fact(text, holds, detail=""):
    global passed, failed
    if holds:
        passed += 1
    else:
        failed += 1
        print(f"FAIL {text} {detail}")


class Clients(threading.Thread):
    """Inserts rows with numbers of their own and counts the table, until it is told to stop."""

    def __init__(self, port, first):
        super().__init__(daemon=True)
        self.port, self.first, self.kept, self.errors = port, first, set(), set()
        self.smallest, self.is_over = ROWS, False

    def run(self):
        with connect(self.port) as connection, connection.cursor() as cursor:
            number = self.first
            while not self.is_over:
                number += 1
                try:
                    cursor.execute("INSERT INTO t (a) VALUES (%s)", (number,))
                    self.kept.add(number)
                    cursor.execute("SELECT COUNT(*) FROM t")
                    self.smallest = min(self.smallest, cursor.fetchone()[0])
                except pymysql.err.MySQLError as error:
                    self.errors.add(error.args[0])


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", autocommit=True)


def outcome(port, sql, holder):
    """Runs it on a connection of its own, whose number is in holder[0] meanwhile."""
    with connect(port) as connection, connection.cursor() as cursor:
        holder.append(connection.thread_id())
        try:
            cursor.execute(sql)
            holder.append(None)
        except pymysql.err.MySQLError as error:
            holder.append(error.args[0])


def kill(cursor, thread):
    try:
        cursor.execute(f"KILL QUERY {thread}")
    except pymysql.err.MySQLError as error:
        if error.args[0] != 1094:  # it was faster
            raise


def beside(port, sql, act):
    """The statement's error number (None: it went well) with `act(thread id)` done while it runs."""
    holder = []
    thread = threading.Thread(target=outcome, args=(port, sql, holder))
    thread.start()
    while not holder:
        time.sleep(0.001)
    time.sleep(0.15)
    act(holder[0])
    thread.join(60)
    return holder[1] if len(holder) > 1 else "it hangs"


def fill(cluster):
    cluster.mysql("CREATE DATABASE test; CREATE TABLE test.t (id INT PRIMARY KEY AUTO_INCREMENT, a BIGINT, UNIQUE KEY a (a))")
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        for first in range(0, ROWS, 5000):
            cursor.execute("INSERT INTO t (a) VALUES " + ",".join(f"({n})" for n in range(first, first + 5000)))


def columns(cursor):
    cursor.execute("SHOW COLUMNS FROM t")
    return [row[0] for row in cursor.fetchall()]


class Changers(threading.Thread):
    """Changes the dictionary, so that others wait for their turn."""

    def __init__(self, port, name):
        super().__init__(daemon=True)
        self.port, self.name, self.is_over = port, name, False

    def run(self):
        with connect(self.port) as connection, connection.cursor() as cursor:
            while not self.is_over:
                cursor.execute(f"CREATE TABLE {self.name} (a INT)")
                cursor.execute(f"DROP TABLE {self.name}")


def renames(port, cursor):
    """How often a table was without its trigger after a RENAME that was killed at some moment."""
    changers = [Changers(port, f"changed{n}") for n in range(4)]
    missing = 0
    cursor.execute("CREATE TABLE r0 (a INT)")
    cursor.execute("CREATE TRIGGER r_trigger BEFORE INSERT ON r0 FOR EACH ROW SET NEW.a = 7")
    for changer in changers:
        changer.start()
    name = "r0"
    for number in range(1, 31):
        holder = []
        thread = threading.Thread(target=outcome, args=(port, f"RENAME TABLE {name} TO r{number}", holder))
        thread.start()
        while not holder:
            time.sleep(0.001)
        time.sleep(0.002 * number)
        kill(cursor, holder[0])
        thread.join(60)
        cursor.execute("SHOW TABLES LIKE 'r%'")
        name = cursor.fetchall()[0][0]
        cursor.execute("SELECT event_object_table FROM information_schema.triggers WHERE trigger_name = 'r_trigger'")
        missing += cursor.fetchall() != ((name,),)
    for changer in changers:
        changer.is_over = True
        changer.join(30)
    cursor.execute(f"DROP TABLE {name}")
    return missing


class Triggers(threading.Thread):
    """Makes triggers of a table whose name changes between s0 and s1."""

    def __init__(self, port, name):
        super().__init__(daemon=True)
        self.port, self.name, self.made, self.errors = port, name, [], set()

    def run(self):
        with connect(self.port) as connection, connection.cursor() as cursor:
            for number in range(400):
                name = f"{self.name}_{len(self.made)}"
                try:
                    cursor.execute(f"CREATE TRIGGER {name} BEFORE INSERT ON s{number % 2} FOR EACH ROW SET NEW.a = 7")
                    self.made.append(name)
                except pymysql.err.MySQLError as error:
                    self.errors.add(error.args[0])
                if len(self.made) == 10:
                    return


def triggers_at_once(port, cursor):
    """Triggers that were acknowledged and are not there, and errors."""
    cursor.execute("CREATE TABLE s0 (a INT)")
    makers = [Triggers(port, f"m{n}") for n in range(4)]
    for maker in makers:
        maker.start()
    while any(maker.is_alive() for maker in makers):
        cursor.execute("RENAME TABLE s0 TO s1")
        cursor.execute("RENAME TABLE s1 TO s0")
    cursor.execute("SELECT trigger_name FROM information_schema.triggers WHERE event_object_table = 's0'")
    there = {row[0] for row in cursor.fetchall()}
    cursor.execute("DROP TABLE s0")
    return set().union(*(maker.made for maker in makers)) - there, set().union(*(maker.errors for maker in makers))


MADE = {
    "procedure": "CREATE PROCEDURE p{}() SELECT 1",
    "view": "CREATE VIEW v{} AS SELECT 1",
    "event": "CREATE EVENT e{} ON SCHEDULE EVERY 1 DAY DO DELETE FROM t WHERE 0",
    "user": "CREATE USER u{}",
    "table": "CREATE TABLE t{} (a INT)",
}


def made_at_once(port, statement):
    """How often each of ten names was made, or dropped, when four sessions do it at the same moment."""
    barrier, made = threading.Barrier(4), []

    def make():
        with connect(port) as connection, connection.cursor() as cursor:
            for n in range(10):
                barrier.wait()
                try:
                    cursor.execute(statement.format(n))
                    made.append(n)
                except pymysql.err.MySQLError as error:
                    expected = error.args[0] in (1050, 1051, 1304, 1396, 1537)
                    made.extend([] if expected else [error.args])

    threads = [threading.Thread(target=make) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    return sorted(made, key=str)


def run(cluster):
    port = cluster.port
    fill(cluster)
    clients = [Clients(port, 10**6 * (n + 1)) for n in range(2)]
    for client in clients:
        client.start()
    with connect(port) as connection, connection.cursor() as cursor:
        fact("a copy under load goes well", beside(port, "ALTER TABLE t ADD x INT FIRST", lambda _: None) is None)
        fact("its column is there", columns(cursor) == ["x", "id", "a"], columns(cursor))
        number = beside(port, "ALTER TABLE t DROP COLUMN x", lambda thread: kill(cursor, thread))
        fact("a killed copy says so, or was done", number in (1317, None), number)
        fact("and leaves the table as it was", columns(cursor) == (["x", "id", "a"] if number else ["id", "a"]))
        for store in ("store1", "store2"):
            before = columns(cursor)
            error = beside(port, f"ALTER TABLE t ADD {store} INT FIRST", lambda _: cluster.tool("kill", store))
            fact("a copy outlives a storage daemon", error is None, error)
            fact("and adds its column", columns(cursor) == [store] + before, columns(cursor))
            cluster.tool("start", store)
            time.sleep(3)
        for client in clients:
            client.is_over = True
            client.join(30)
            fact("clients saw retriable errors only", client.errors <= RETRIABLE, client.errors)
            fact("and never a table without its rows", client.smallest >= ROWS, client.smallest)
        cursor.execute("SELECT a FROM t")
        numbers = sorted(row[0] for row in cursor.fetchall())
        wanted = sorted(set(range(ROWS)).union(*(client.kept for client in clients)))
        fact("every acknowledged row is there once", set(wanted) <= set(numbers) and len(set(numbers)) == len(numbers))
        missing = renames(port, cursor)
        fact("a table that got another name has its triggers, whenever the RENAME was killed", missing == 0, missing)
        lost, errors = triggers_at_once(port, cursor)
        fact("triggers that are made at once, while the table is renamed, all stay", lost == set(), lost)
        for kind, statement in MADE.items():
            made = made_at_once(port, statement)
            fact(f"of four who make one {kind} one succeeds", made == list(range(10)), made)
            for n in range(10):
                cursor.execute(f"DROP {kind} {kind[0]}{n}")
        for n in range(10):
            cursor.execute(MADE["table"].format(n))
        dropped = made_at_once(port, "DROP TABLE t{}")
        fact("of four who drop one table one succeeds", dropped == list(range(10)), dropped)
        fact("and fail only where the table has the other name", errors <= {1146}, errors)
        cursor.execute("SHOW TABLES")
        fact("no other table is left", cursor.fetchall() == (("t",),))


with Cluster("--storage", "2", "--replicas", "2") as pool:
    run(pool)
print(f"{passed} passed, {failed} failed")
sys.exit(failed > 0)
