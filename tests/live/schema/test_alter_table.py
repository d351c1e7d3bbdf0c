"""Tests ALTER TABLE and other DDL under concurrent load, KILL QUERY, and crashes of storage
daemons.

Whatever happens to a table copy, the table must end up with exactly the acknowledged rows.
"""
import threading
import time

import pymysql
import pytest

from live import REPLICATED, Cluster, wait_until

ROWS = 20000
RETRIABLE = {1205, 1213}


class Clients(threading.Thread):
    """Inserts rows with numbers that no other client uses, and counts the table after each, until
    it is stopped."""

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
    """Runs the statement on a new connection. Appends the connection id to `holder`, and later the
    error number or None."""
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
        if error.args[0] != 1094:  # ER_NO_SUCH_THREAD: the statement has already finished.
            raise


def run_while(port, sql, act):
    """Runs the statement and calls act(connection id) while it runs. Returns the error number, or
    None."""
    holder = []
    thread = threading.Thread(target=outcome, args=(port, sql, holder))
    thread.start()
    while not holder:
        time.sleep(0.001)
    time.sleep(0.15)
    act(holder[0])
    thread.join(300)
    return holder[1] if len(holder) > 1 else "it hangs"


def fill(cluster):
    cluster.mysql("CREATE DATABASE test; CREATE TABLE test.t (id INT PRIMARY KEY AUTO_INCREMENT, a BIGINT, UNIQUE KEY a (a)) SHARD_RUN_LENGTH = 2")
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        for first in range(0, ROWS, 5000):
            cursor.execute("INSERT INTO t (a) VALUES " + ",".join(f"({n})" for n in range(first, first + 5000)))


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED) as cluster:
        fill(cluster)
        yield cluster


@pytest.fixture
def cursor(cluster):
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        yield cursor


def columns(cursor):
    cursor.execute("SHOW COLUMNS FROM t")
    return [row[0] for row in cursor.fetchall()]


class Changers(threading.Thread):
    """Creates and drops a table continuously, so that other schema changes have to queue."""

    def __init__(self, port, name):
        super().__init__(daemon=True)
        self.port, self.name, self.is_over = port, name, False

    def run(self):
        with connect(self.port) as connection, connection.cursor() as cursor:
            while not self.is_over:
                cursor.execute(f"CREATE TABLE {self.name} (a INT)")
                cursor.execute(f"DROP TABLE {self.name}")


def renames(port, cursor):
    """Kills RENAME TABLE at different moments. Returns how often the table was then without its
    trigger."""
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
    """Creates triggers on a table whose name alternates between s0 and s1."""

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
    """Returns the acknowledged triggers that are missing, and the error numbers that CREATE TRIGGER
    got."""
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
    """Four sessions run the statement at the same moment, for each of ten names. Returns the number
    of the name once for each success."""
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


def all_in_sync(cluster):
    return all(len(node["in_sync"]) == 2 and node["state"] == "serving" for node in cluster.status() if node["role"] == "storage")


def test_a_table_copy_survives_load_kills_and_crashes(cluster, cursor, check):
    port = cluster.port
    clients = [Clients(port, 10**6 * (n + 1)) for n in range(2)]
    for client in clients:
        client.start()
    try:
        check("a copy under load succeeds", run_while(port, "ALTER TABLE t ADD x INT FIRST, ALGORITHM=COPY", lambda _: None) is None)
        check("the copy adds its column", columns(cursor) == ["x", "id", "a"], columns(cursor))
        number = run_while(port, "ALTER TABLE t DROP COLUMN x, ALGORITHM=COPY", lambda thread: kill(cursor, thread))
        check("a killed copy is interrupted or has finished", number in (1317, None), number)
        check("an interrupted copy leaves the table unchanged", columns(cursor) == (["x", "id", "a"] if number else ["id", "a"]))
        for store in ("store1", "store2"):
            before = columns(cursor)
            error = run_while(port, f"ALTER TABLE t ADD {store} INT FIRST, ALGORITHM=COPY", lambda _: cluster.tool("kill", store))
            check(f"a copy survives the crash of {store}", error is None, error)
            check("the copy adds its column", columns(cursor) == [store] + before, columns(cursor))
            cluster.tool("start", store)
            assert wait_until(lambda: all_in_sync(cluster), 120), cluster.tool("status")
    finally:
        for client in clients:
            client.is_over = True
    for client in clients:
        client.join(60)
        check("clients get only retriable errors", client.errors <= RETRIABLE, client.errors)
        check("clients never see the table without its rows", client.smallest >= ROWS, client.smallest)
    cursor.execute("SELECT a FROM t")
    numbers = [row[0] for row in cursor.fetchall()]
    acknowledged = set(range(ROWS)).union(*(client.kept for client in clients))
    check("every acknowledged row exists once", acknowledged <= set(numbers) and len(set(numbers)) == len(numbers))


def test_a_killed_rename_keeps_the_triggers(cluster, cursor):
    assert renames(cluster.port, cursor) == 0


def test_triggers_created_during_renames_are_kept(cluster, cursor, check):
    lost, errors = triggers_at_once(cluster.port, cursor)
    check("no acknowledged trigger is lost", lost == set(), lost)
    check("CREATE TRIGGER fails only with ER_NO_SUCH_TABLE", errors <= {1146}, errors)


@pytest.mark.parametrize("kind", MADE)
def test_one_of_four_concurrent_creates_succeeds(cluster, cursor, kind):
    assert made_at_once(cluster.port, MADE[kind]) == list(range(10))
    for n in range(10):
        cursor.execute(f"DROP {kind} {kind[0]}{n}")


def test_one_of_four_concurrent_drops_succeeds(cluster, cursor):
    for n in range(10):
        cursor.execute(MADE["table"].format(n))
    assert made_at_once(cluster.port, "DROP TABLE t{}") == list(range(10))


def test_no_intermediate_table_is_left(cursor):
    cursor.execute("SHOW TABLES")
    assert cursor.fetchall() == (("t",),)
