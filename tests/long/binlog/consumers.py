#!/usr/bin/env python3
"""consumers.py [SECONDS]: a MySQL 8.4 replica, mysqlbinlog and the zongji library follow a cluster (S4).

Clients write all column types, swap unique values, and use cascades, triggers, partitions, long values, XA and online
ALTERs, while daemons are killed and buckets move. No consumer may ever see half a transaction, and all must end with
the cluster's tables. The last line is "N passed, M failed".
"""
import collections
import contextlib
import hashlib
import itertools
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from binlog_dump import Consumer  # noqa: E402
from bucket_mover import BucketMover  # noqa: E402
from live import PROGRAMS, Cases, Cluster, expect, import_from, install_node_packages, wait_until  # noqa: E402
from queries import error_of, run  # noqa: E402

launch, = import_from("differential/isolation", "launch")
SHARD_COUNT, ROW_COUNT = 4, 40
TABLE_MAP = 19
LONG_BYTES = 33 << 20  # A row of this size is stored in parts.
ER_BINLOG_LOGGING_IMPOSSIBLE = 1598
# After these errors a client connects again: a deadlock, a lock timeout, a rolled back branch, and lost connections.
PASSING_ERRORS = {1213, 1205, 1402, 1614, 1053, 2003, 2006, 2013}

TEXTS = ("''", "'a '", "'é'", "'Ünï'")
# Each type has the values that a column of it gets. zongji reads those of PLAIN_TYPES as a query returns them.
PLAIN_TYPES = {
    "TINYINT": ("-128", "127"), "TINYINT UNSIGNED": ("255",), "SMALLINT": ("-32768",), "MEDIUMINT": ("-8388608", "8388607"),
    "MEDIUMINT UNSIGNED": ("16777215",), "YEAR": ("1901", "2155"), "INT UNSIGNED": ("4294967295",),
    "BIGINT": ("-9223372036854775808", "5"), "BIGINT UNSIGNED": ("18446744073709551615",), "DOUBLE": ("1e300", "-0.1"),
    "DECIMAL(65,30)": ("-" + "9" * 35 + "." + "9" * 30, "0", "1234567890.0987654321"), "DECIMAL(10,2)": ("-0.01", "12345678.9"),
    "DATE": ("'9999-12-31'", "'1000-01-01'"), "TIME": ("'-838:59:59'", "'12:00:01'"), "DATETIME": ("'9999-12-31 23:59:59'",),
    "DATETIME(6)": ("'2024-02-29 12:34:56.999999'",), "TIMESTAMP(3)": ("'2038-01-19 03:14:07.999'", "'1970-01-01 00:00:01.001'"),
    "CHAR(255)": TEXTS, "VARCHAR(63)": (*TEXTS, "'😀'"), "VARCHAR(64)": TEXTS, "VARCHAR(9) CHARSET latin1": TEXTS,
    "VARBINARY(300)": ("x'00ff00'", "REPEAT('b', 300)"), "TINYTEXT": TEXTS, "MEDIUMBLOB": ("''", "REPEAT('m', 300)"), "BIT(13)": ("4097", "0"),
    "ENUM('x', 'é', 'a,b')": ("'é'", "'a,b'"), "SET('a', 'b', 'c')": ("''", "'a,c'"),
    "JSON": ("'null'", "'[]'", """'{"bb": [true, -1, 32768, 1.5], "a": {"é": "\\\\n"}}'"""),
}
OTHER_TYPES = {
    "FLOAT": ("0.1", "-3.4e38"), "FLOAT(7,2)": ("1.25",), "INT(5) ZEROFILL": ("7",), "DECIMAL(9,9)": ("-0.999999999",), "YEAR": ("0",),
    "DATE": ("'0000-00-00'", "'2024-00-00'"), "TIME(1)": ("'-00:00:00.1'",), "TIME(4)": ("'-01:02:03.0004'",),
    "TIME(6)": ("'-00:00:01.000001'", "'838:59:59'"), "DATETIME(2)": ("0", "'1000-01-01 00:00:00.01'"), "TIMESTAMP": ("0",),
    "BIT(1)": ("1",), "BIT(64)": ("18446744073709551615",), "BINARY(4)": ("'a'", "x'00'", "'a '"), "CHAR(0)": ("''",),
    "CHAR(3) CHARSET utf32": TEXTS, "CHAR(200) CHARSET ucs2": TEXTS, "TEXT CHARSET utf16": (*TEXTS, "'😀'"),
    "VARCHAR(5) CHARSET utf16le": TEXTS, "LONGTEXT CHARSET gbk": ("'中文'",), "VARCHAR(5) CHARSET gb18030": ("'中😀'",),
    "CHAR(4) CHARSET sjis": ("'日本ｱ'",), "VARCHAR(4) CHARSET ujis": ("'日本'",), "VARCHAR(4) CHARSET euckr": ("'한글'",),
    "VARCHAR(4) CHARSET big5": ("'中文'",), "VARCHAR(4) CHARSET koi8r": ("'да'",), "VARCHAR(4) CHARSET utf8mb3": TEXTS,
    "LONGBLOB": ("REPEAT('l', 70000)",), "ENUM('x', 'é') CHARSET utf16": ("'é'", "'none'"), "ENUM('x', 'é') CHARSET latin1": ("'x'", "'é'"),
    f"ENUM({', '.join(repr(f'e{i}') for i in range(300))})": ("'e299'",), f"SET({', '.join(repr(f's{i}') for i in range(40))})": ("'s0,s39'",),
    "POINT": ("POINT(1, 2)",), "GEOMETRY": ("ST_GeomFromText('LINESTRING(0 0, 1 1)', 4326)",),
    "JSON": ("JSON_ARRAY(1.50, -12345678901.000000001, DATE '2024-02-29', TIME '-100:00:00.5', TIMESTAMP '2024-02-29 01:02:03.4')",
             "JSON_ARRAY(CAST(7 AS UNSIGNED), 18446744073709551615, 1e-300, CAST(REPEAT('x', 58) AS BINARY))",
             "JSON_OBJECT('n', -70000, 'small', JSON_ARRAY(70000), 'text', REPEAT('a', 66000))", "CAST(0.5 AS JSON)"),
}
TYPED_TABLES = {"plain_types": PLAIN_TYPES, "other_types": OTHER_TYPES}
NUMBERS = ", ".join(f"({i})" for i in range(ROW_COUNT))
SCHEMA = (
    *(f"CREATE TABLE {name} (id INT PRIMARY KEY, {', '.join(f'c{i} {kind}' for i, kind in enumerate(types))})"
      for name, types in TYPED_TABLES.items()),
    "CREATE TABLE finished (id INT PRIMARY KEY)",
    "CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL DEFAULT 0)",
    f"INSERT INTO accounts (id) VALUES {NUMBERS}",
    "CREATE TABLE seats (id INT PRIMARY KEY, seat INT UNIQUE, name VARCHAR(9), UNIQUE ((LOWER(name))), twice INT AS (seat * 2),"
    " thrice INT AS (seat * 3) STORED)",
    "INSERT INTO seats (id, seat, name) SELECT id, id, CONCAT('N', id) FROM accounts",
    "CREATE TABLE parents (id INT PRIMARY KEY)",
    "CREATE TABLE children (id INT AUTO_INCREMENT PRIMARY KEY, parent INT, friend INT,"
    " FOREIGN KEY (parent) REFERENCES parents (id) ON DELETE CASCADE ON UPDATE CASCADE,"
    " FOREIGN KEY (friend) REFERENCES parents (id) ON DELETE SET NULL ON UPDATE SET NULL)",
    "CREATE TABLE births (parent INT, note VARCHAR(9))",
    "CREATE TRIGGER birth AFTER INSERT ON children FOR EACH ROW INSERT INTO births VALUES (NEW.parent, 'born')",
    "CREATE TABLE parts (id INT, day INT, words TEXT, PRIMARY KEY (id, day)) PARTITION BY RANGE (day)"
    " (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20), PARTITION p2 VALUES LESS THAN MAXVALUE)",
    "INSERT INTO parts SELECT id, id, 'new' FROM accounts",
    "CREATE TABLE searched (name VARCHAR(20), words TEXT, tags JSON, secret INT INVISIBLE DEFAULT 3, PRIMARY KEY (name(8)), FULLTEXT (words),"
    " KEY ((CAST(tags AS UNSIGNED ARRAY))))",
    "CREATE TABLE altered (id INT PRIMARY KEY, v INT, w INT, KEY (w))",
    "INSERT INTO altered SELECT id, 0, id FROM accounts",
    "CREATE TABLE longs (id INT PRIMARY KEY, u INT UNIQUE, n INT DEFAULT 0, body LONGBLOB)",
)
ZONGJI_TABLES = ("accounts", "seats", "parents", "children", "births", "parts", "plain_types")
ALTERS = (
    "ALTER TABLE altered ADD x VARCHAR(9) NOT NULL DEFAULT 'added' AFTER id", "ALTER TABLE altered ADD g INT AS (v + 1)",
    "ALTER TABLE altered ADD UNIQUE u (w)", "ALTER TABLE altered DROP g", "ALTER TABLE altered MODIFY v BIGINT",
    "ALTER TABLE altered ADD y INT DEFAULT 4, ADD KEY (y)", "ALTER TABLE altered DROP KEY u", "ALTER TABLE altered DROP x, DROP y",
    "ALTER TABLE altered MODIFY v INT",
)
LONG_WRITES = (
    f"REPLACE INTO longs (id, u, body) VALUES (1, 1, REPEAT('a', {LONG_BYTES})), (2, 2, 'short')",
    "UPDATE longs SET n = n + 1",
    "BEGIN; UPDATE longs SET u = -u; UPDATE longs SET u = 3 + u; UPDATE longs SET n = n + 1; COMMIT",
    "UPDATE longs SET body = CONCAT(body, 'b'), id = id + 2 WHERE id = 1",
    "UPDATE longs SET n = n + 1",
)
HALVES = """SELECT (SELECT SUM(balance) <> 0 FROM accounts), (SELECT COUNT(*) <> COUNT(seat) OR SUM(seat) <> SUM(id) FROM seats),
    (SELECT COUNT(*) FROM children WHERE parent NOT IN (SELECT id FROM parents)), (SELECT COUNT(*) FROM parts) - (SELECT COUNT(*) FROM seats)"""


def connect(port, database="d"):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database=database, autocommit=True, read_timeout=120,
                           init_command="SET sql_mode = '', time_zone = '+00:00', innodb_lock_wait_timeout = 5")


# ---- the load: each function returns the statements of one transaction ----

def transfer_updates(chance):
    one, other = sorted(chance.sample(range(ROW_COUNT), 2))
    return [f"UPDATE accounts SET balance = balance - 7 WHERE id = {one}", f"UPDATE accounts SET balance = balance + 7 WHERE id = {other}"]


def transfer(chance):
    return ["BEGIN", *transfer_updates(chance), chance.choice(("COMMIT", "COMMIT", "ROLLBACK"))]


def xa_transfer(chance):
    xid = f"'{chance.getrandbits(60)}'"
    return [f"XA START {xid}", *transfer_updates(chance), f"XA END {xid}", f"XA PREPARE {xid}", f"XA COMMIT {xid}"]


def swap(chance):
    one, other = chance.sample(range(ROW_COUNT), 2)
    column = chance.choice(("seat", "name"))
    return ["BEGIN", *(f"SELECT {column} INTO @v{id} FROM seats WHERE id = {id} FOR UPDATE" for id in (one, other)),
            f"UPDATE seats SET {column} = NULL WHERE id = {one}", f"UPDATE seats SET {column} = @v{one} WHERE id = {other}",
            f"UPDATE seats SET {column} = @v{other} WHERE id = {one}", "COMMIT"]


def family(chance):
    one, other = chance.sample(range(8), 2)
    return chance.choice((
        ["BEGIN", f"INSERT IGNORE INTO parents VALUES ({one}), ({other})",
         f"INSERT INTO children (parent, friend) VALUES ({one}, {other}), ({one}, NULL)", "COMMIT"],
        [f"DELETE FROM parents WHERE id = {one}"], [f"UPDATE IGNORE parents SET id = {other} WHERE id = {one}"],
        [f"UPDATE births SET parent = parent + 1 WHERE parent BETWEEN {one} AND {one + 1} LIMIT 5"],
        [f"DELETE FROM births WHERE parent >= {one} LIMIT 3"]))


def partitions(chance):
    return [f"UPDATE parts SET day = (day + 7) % 30, words = '{chance.random()}' WHERE id % 13 = {chance.randrange(13)}"]


def searches(chance):
    return [f"REPLACE INTO searched VALUES ('name {chance.randrange(9)} and more', 'word{chance.randrange(99)}', '[1, {chance.randrange(2, 9)}]')"]


def typed_row(table, id, choose):
    return f"REPLACE INTO {table} VALUES ({id}, {', '.join(choose(values) for values in TYPED_TABLES[table].values())})"


def types(chance):
    return [typed_row(chance.choice(list(TYPED_TABLES)), chance.randrange(9), lambda values: chance.choice((*values, "NULL")))]


def altered_rows(chance):
    id = chance.randrange(ROW_COUNT)
    return [chance.choice((f"UPDATE altered SET v = v + 1 WHERE id % 9 = {id % 9}", f"REPLACE INTO altered (id, v, w) VALUES ({id}, 0, {id})"))]


class Load:
    def __init__(self, ports):
        self.ports, self.is_over, self.counts = ports, threading.Event(), collections.Counter()

    def repeat(self, work):
        """Calls work(connection) until the load is over or it returns True, and connects again after a failure."""
        while not self.is_over.is_set():
            try:
                with connect(random.choice(self.ports)) as connection:
                    if work(connection):
                        return
            except pymysql.MySQLError as error:
                if error.args[0] not in PASSING_ERRORS:
                    raise
                time.sleep(0.05)

    def write(self, *makers):
        def work(connection):
            if xa_transfer in makers:
                commit_prepared(connection)
            while not self.is_over.wait(0.01):
                maker = random.choice(makers)
                for statement in maker(random):
                    run(connection, statement)
                self.counts[maker.__name__] += 1
        self.repeat(work)

    def write_in_turn(self, name, scripts, repeated_errors=()):
        """Runs each script until it is acknowledged. If an attempt in doubt has succeeded, the next gets one of repeated_errors."""
        for script in scripts:
            attempts = itertools.count()

            def work(connection, script=script, attempts=attempts):
                allowed = repeated_errors if next(attempts) > 0 else ()
                try:
                    for statement in script.split("; "):
                        run(connection, statement)
                except pymysql.MySQLError as error:
                    if error.args[0] not in allowed:
                        raise
                self.counts[name] += 1
                return True
            self.repeat(work)
            if self.is_over.wait(0.2):
                return


def commit_prepared(connection):
    for *_, xid in run(connection, "XA RECOVER"):
        error_of(connection, f"XA COMMIT '{xid.decode() if isinstance(xid, bytes) else xid}'")


def is_healthy(cluster):
    return '"health": "healthy"' in cluster.tool("status", "--json")


def disturb(cluster, load, seconds):
    """Kills each daemon in turn while buckets move. Its supervisor restarts it."""
    names = [name for name in cluster.nodes() if name.startswith(("stream", "store", "sql"))]
    until = time.monotonic() + seconds
    with BucketMover(cluster, SHARD_COUNT, pause=0.7):
        for count, name in enumerate(itertools.cycle(random.sample(names, len(names)))):
            has_done_all = load.counts["long"] >= len(LONG_WRITES) and load.counts["alter"] >= len(ALTERS)
            if load.is_over.is_set() or (count >= len(names) and time.monotonic() > until and has_done_all):
                return
            expect(time.monotonic() < until + 300, f"the load is stuck: {load.counts}")
            # On a slow machine the long writes need more time between two kills.
            time.sleep(1.5 + max(0, time.monotonic() - until) / 4)
            pid = cluster.pid(name)
            os.kill(pid, signal.SIGKILL)
            load.counts["kill"] += 1
            expect(wait_until(lambda: not os.path.exists(f"/proc/{pid}") and is_healthy(cluster), 120), cluster.tool("status"))


def watch(port, load):
    with connect(port) as replica:
        while not load.is_over.wait(0.01):
            expect(not any(halves := run(replica, HALVES)[0]), f"the replica shows half a transaction: {halves}")
            load.counts["look"] += 1


def run_load(cluster, replica_port, seconds):
    await_replica(cluster, replica_port)
    load = Load(cluster.sql_ports())
    with ThreadPoolExecutor(8) as pool:
        clients = [pool.submit(load.write, transfer, swap, partitions), pool.submit(load.write, xa_transfer, family),
                   pool.submit(load.write, transfer, types, searches, altered_rows), pool.submit(watch, replica_port, load),
                   pool.submit(load.write_in_turn, "alter", itertools.cycle(ALTERS), (1060, 1061, 1091)),
                   pool.submit(load.write_in_turn, "long", LONG_WRITES, (1062,))]
        for client in clients:
            client.add_done_callback(lambda done: done.exception() and load.is_over.set())
        try:
            disturb(cluster, load, seconds)
        finally:
            load.is_over.set()
            with connect(cluster.port) as connection:
                commit_prepared(connection)
    for client in clients:
        client.result()
    print(f"# {dict(load.counts)}")
    expect(len(load.counts) == 12, "some kind of write has never succeeded")


# ---- the checks ----

def replica_status(port):
    with connect(port, None) as connection, connection.cursor(pymysql.cursors.DictCursor) as cursor:
        cursor.execute("SHOW REPLICA STATUS")
        return cursor.fetchone()


def await_replica(cluster, port):
    with connect(cluster.port) as source, connect(port, None) as replica:
        [(executed,)] = run(source, "SELECT @@gtid_executed")
        for _ in range(300):
            if run(replica, f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{executed}', 1)") == ((0,),):
                return
            if (status := replica_status(port))["Replica_SQL_Running"] == "No" or status["Replica_IO_Running"] == "No":
                break
        errors = run(replica, "SELECT last_error_message FROM performance_schema.replication_applier_status_by_worker")
        raise AssertionError(f"the replica stays at {status['Executed_Gtid_Set']} of {executed}: {status['Last_IO_Error']} {errors}")


def contents(port):
    """Returns the rows as the server prints them, in the columns' own character sets."""
    def short(value):
        return value if value is None or len(value) < 300 else hashlib.sha256(value).hexdigest()

    with connect(port) as connection:
        tables = [name for name, in run(connection, "SHOW TABLES")]
        columns = {table: ", ".join(f"CAST({name} AS BINARY)" for name, *_ in run(connection, f"SHOW COLUMNS FROM {table}")) for table in tables}
        return {table: collections.Counter(tuple(map(short, row)) for row in run(connection, f"SELECT {columns[table]} FROM {table}"))
                for table in tables}


def expect_equal_tables(cluster, port):
    ours, theirs = contents(cluster.port), contents(port)
    expect(set(ours) == set(theirs), f"only one has {set(ours) ^ set(theirs)}")
    for table, rows in ours.items():
        lost, came = sorted(rows - theirs[table], key=repr), sorted(theirs[table] - rows, key=repr)
        differing = [pair for pair in zip(lost[0], came[0]) if pair[0] != pair[1]] if lost and came else lost[:1] + came[:1]
        expect(not lost and not came, f"{table}: MySQL lacks {len(lost)} rows and has {len(came)} others: {differing}")


def replica_is_equal(cluster, port):
    await_replica(cluster, port)
    expect_equal_tables(cluster, port)


def table_maps(port):
    """Returns the Table_map events of a server's binlog, without their table ids."""
    consumer = Consumer(port).from_gtids("")
    with consumer.connection:
        return {event.body[6:] for event in consumer if event.type == TABLE_MAP}


def every_value_arrives(cluster, port):
    """The replica logs the rows again, and describes the tables in its own words."""
    with connect(cluster.port) as connection:
        for table, number in itertools.product(TYPED_TABLES, range(5)):
            run(connection, typed_row(table, 100 + number, lambda values, number=number: values[number % len(values)]))
        for statement in (*searches(random), "INSERT INTO births VALUES (0, 'first')"):
            run(connection, statement)
    replica_is_equal(cluster, port)
    ours, theirs = table_maps(cluster.port), table_maps(port)
    for our, their in zip(sorted(ours), sorted(theirs), strict=True):
        at = len(os.path.commonprefix([our, their]))
        expect(our == their, f"the map {our[:20]} has {our[at:at + 60]} at byte {at}, but MySQL's has {their[at:at + 60]}")
    expect(len(ours) >= 8, "a table has no map")


def rows_without_a_key_are_found(cluster, port):
    """The replica must match whole before-images, which here have every type, and columns that the rows do not store."""
    with connect(cluster.port) as connection:
        for table in TYPED_TABLES:
            for statement in ("CREATE TABLE keyless LIKE {}", "ALTER TABLE keyless DROP PRIMARY KEY", *2 * ["INSERT INTO keyless SELECT * FROM {}"],
                              "ALTER TABLE keyless ADD added DECIMAL(5,2) NOT NULL DEFAULT 1.5 FIRST", "ALTER TABLE keyless ADD g INT AS (id + 1)",
                              "UPDATE keyless SET id = id + 1", "DELETE FROM keyless ORDER BY id LIMIT 3", "RENAME TABLE keyless TO keyless_{}"):
                run(connection, statement.format(table))
    replica_is_equal(cluster, port)


def impossible_rows_are_refused(cluster):
    with connect(cluster.port) as connection:
        run(connection, "CREATE TABLE refused (j JSON, b LONGBLOB)")
        long_key = "INSERT INTO refused VALUES (JSON_OBJECT(REPEAT('k', 65536), 1), NULL)"
        expect(error_of(connection, long_key) == ER_BINLOG_LOGGING_IMPOSSIBLE, long_key)
        run(connection, "INSERT INTO refused VALUES (JSON_OBJECT(REPEAT('k', 65535), REPEAT('v', 70000)), NULL)")


def zongji_is_equal(cluster, follower, output):
    with connect(cluster.port) as connection:
        run(connection, "INSERT INTO finished VALUES (1)")
    with contextlib.suppress(subprocess.TimeoutExpired):
        follower.wait(300)
    output.seek(0)
    expect(follower.returncode == 0, output.read()[-1900:])
    output.seek(0)
    print(f"# zongji: {output.readlines()[-1].strip()}")


def mysqlbinlog_replays(cluster, port):
    programs, options = os.path.join(launch.mysql_directory(), "bin"), ["--no-defaults", "--host=127.0.0.1", "--user=root"]
    with connect(port, None) as connection, tempfile.TemporaryFile() as script:
        for statement in ("STOP REPLICA", "RESET REPLICA ALL", "DROP DATABASE d", "RESET BINARY LOGS AND GTIDS"):
            run(connection, statement)
        subprocess.run([f"{programs}/mysqlbinlog", *options, f"--port={cluster.port}", "--read-from-remote-server", "--to-last-log",
                        "--verify-binlog-checksum", "binlog.000001"], stdout=script, check=True, timeout=600)
        script.seek(0)
        subprocess.run([f"{programs}/mysql", *options, f"--port={port}", "--binary-mode", "--max-allowed-packet=1G"], stdin=script,
                       check=True, timeout=1800)
    expect_equal_tables(cluster, port)


def main():
    seconds, cases = int(sys.argv[1]) if len(sys.argv) > 1 else 60, Cases()
    install_node_packages("@vlasky/zongji@0.9.0")
    mysql_options = ("--server-id=2", "--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--character-set-server=utf8mb4",
                     "--binlog-row-metadata=FULL", "--max-allowed-packet=1G")
    with Cluster("--hosts", "2", "--shards", str(SHARD_COUNT), "--sql", "2") as cluster, launch.private_mysql(*mysql_options) as port, \
            tempfile.TemporaryFile("w+") as output:
        cluster.tool("binlog", "on", "--file-size", "1M")
        cluster.mysql("SET GLOBAL max_allowed_packet = 1073741824; CREATE DATABASE d")
        with connect(cluster.port) as source, connect(port, None) as replica:
            for statement in SCHEMA:
                run(source, statement)
            run(replica, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {cluster.port}, SOURCE_USER = 'root',"
                         " SOURCE_AUTO_POSITION = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 1000")
            run(replica, "START REPLICA")
        follower = subprocess.Popen(["node", os.path.join(PROGRAMS, "binlog_follower.js"), ",".join(map(str, cluster.sql_ports())), "d",
                                     ",".join(ZONGJI_TABLES)], stdout=output, stderr=output)
        try:
            cases.run("every value arrives, and the table maps are MySQL's", every_value_arrives, cluster, port)
            cases.run("rows without a key are found", rows_without_a_key_are_found, cluster, port)
            cases.run("impossible rows are refused", impossible_rows_are_refused, cluster)
            cases.run("the replica shows only whole transactions", run_load, cluster, port, seconds / 2)
            cases.run("the replica ends equal", replica_is_equal, cluster, port)
            cases.run("zongji sees whole transactions and ends equal", zongji_is_equal, cluster, follower, output)
            cases.run("the output of mysqlbinlog ends equal", mysqlbinlog_replays, cluster, port)
        finally:
            follower.kill()
            follower.wait()
            launch.print_crashes(cluster)
    cases.end()


if __name__ == "__main__":
    main()
