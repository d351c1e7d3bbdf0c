#!/usr/bin/env python3
"""import_managed.py: moves a MySQL into Tessera with the grants that a managed server allows, with and without GTIDs.

The account has neither RELOAD, SUPER nor SYSTEM_VARIABLES_ADMIN. The writers insert rows, so a snapshot at a wrong position
loses a row or stops the channel. The last line is "N passed, M failed".
"""
import contextlib
import itertools
import os
import random
import select
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import TOOL, Cases, Cluster, expect, import_from, wait_until  # noqa: E402
from queries import error_of, run  # noqa: E402
from replica import connect, expect_equal, run_all, value  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")

ER_DUP_ENTRY, ER_LOCK_DEADLOCK, ER_OPTION_PREVENTS_STATEMENT, ER_NO_REFERENCED_ROW_2 = 1062, 1213, 1290, 1452
SMALL = ("--storage", "1", "--replicas", "1", "--shards", "2", "--durability", "replicated")
SETUP = """
SET GLOBAL read_only = OFF
DROP DATABASE IF EXISTS shop
DROP DATABASE IF EXISTS other
DROP USER IF EXISTS mover, app
CREATE USER mover, app
GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO mover
GRANT SELECT, INSERT, UPDATE ON *.* TO app
CREATE DATABASE shop
CREATE DATABASE other
CREATE TABLE shop.a (id INT AUTO_INCREMENT PRIMARY KEY)
CREATE TABLE shop.b LIKE shop.a
CREATE TABLE other.a LIKE shop.a
CREATE TABLE other.b LIKE shop.a
"""
SURPRISES = """
CREATE TABLE shop.place (p POINT NOT NULL SRID 0, SPATIAL KEY (p))
CREATE TABLE shop.area (p POLYGON NOT NULL SRID 0, SPATIAL KEY (p)) ENGINE MyISAM
CREATE TABLE shop.post (t TEXT, FULLTEXT (t)) ENGINE MyISAM
CREATE TABLE shop.page (t TEXT, FULLTEXT (t)) COMMENT ' ENGINE=MyISAM'
CREATE TABLE shop.cache (n INT) ENGINE MEMORY
CREATE DEFINER = app VIEW shop.v AS SELECT * FROM shop.a
CREATE DEFINER = app SQL SECURITY INVOKER VIEW shop.w AS SELECT * FROM shop.a
CREATE DEFINER = app TRIGGER shop.t BEFORE DELETE ON shop.a FOR EACH ROW SET @n = 1
SET GLOBAL group_concat_max_len = 5000
"""
# No change here is harmless when it is applied twice or left out.
TANGLE = """
CREATE TABLE shop.parent (id INT PRIMARY KEY, u INT UNIQUE, n INT DEFAULT 0)
CREATE TABLE shop.child (id INT AUTO_INCREMENT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE)
CREATE TABLE shop.tree (id INT PRIMARY KEY, c INT, up INT, FOREIGN KEY (c) REFERENCES child (id) ON DELETE SET NULL, \
    FOREIGN KEY (up) REFERENCES tree (id) ON DELETE CASCADE)
CREATE TABLE shop.keyless (n INT)
CREATE TABLE shop.typed (k VARCHAR(9) CHARSET latin1, b BINARY(4), d DATETIME(3), j JSON, e ENUM('x', 'y'), f FLOAT, PRIMARY KEY (k, b, d))
CREATE TRIGGER shop.logs AFTER INSERT ON shop.child FOR EACH ROW INSERT INTO keyless VALUES (NEW.p)
"""
CHANGES = ("INSERT INTO parent (id) VALUES ({a})", "DELETE FROM parent WHERE id = {a}", "UPDATE parent SET id = {b} WHERE id = {a}",
           "UPDATE parent SET u = IF(u IS NULL, {b}, NULL) WHERE id = {a}", "UPDATE parent SET n = 1 - n WHERE id = {a}",
           "INSERT INTO child (p) VALUES ({a}), ({b})", "UPDATE child SET p = {b} WHERE p = {a}",
           "INSERT INTO tree SELECT {a}, MAX(id), (SELECT MAX(id) FROM tree WHERE id < {b}) FROM child", "DELETE FROM tree WHERE id = {a}",
           "INSERT INTO keyless VALUES (1)", "DELETE FROM keyless WHERE n = {a} LIMIT 1", "INSERT INTO other.a VALUES ()",
           "INSERT INTO typed VALUES ('é{a}', 'a', '2027-01-02 03:04:05.6', JSON_OBJECT('n', 0, 's', REPEAT('x', 99)), 'x', 0.1)",
           "UPDATE typed SET j = JSON_SET(j, '$.n', {b}), e = 3 - e, f = f + 0.1 WHERE k = 'é{a}'",
           "UPDATE typed SET k = UPPER(k) WHERE k = 'é{a}'", "DELETE FROM typed WHERE k = 'é{a}'")
TYPED = """
CREATE TABLE shop.typed (n INT, b BINARY(4), e ENUM('2', '1'), t TIMESTAMP(3), c CHAR(5), f FLOAT, d DOUBLE, s DOUBLE(20, 10), j JSON, \
    l VARCHAR(9) CHARSET latin1, PRIMARY KEY (n, b, e, t, c))
"""
TYPED_ROW = "INSERT INTO shop.typed VALUES ({}, 'a', '1', '2027-01-02 03:04:05.6', 'é ', 0.1, 0.5, 0.123456789, JSON_OBJECT('n', 1.50), 'é')"
SESSIONS = ("DO 1", "SET binlog_row_image = MINIMAL, binlog_row_value_options = PARTIAL_JSON", "SET binlog_transaction_compression = ON")


class Move:
    def __init__(self, port, cluster):
        self.port, self.cluster = port, cluster
        self.mysql, self.tessera = connect(port), connect(cluster.port)
        run_all(self.mysql, SETUP)

    def start(self, *options, databases="shop", command="import"):
        return subprocess.Popen([TOOL, command, f"mysql://mover@127.0.0.1:{self.port}/{databases}", "--data", self.cluster.data, *options],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def tool(self, *options, status=0, **choices):
        return finish(self.start(*options, **choices), status)

    @contextlib.contextmanager
    def writers(self, count, database="shop", user="app", open_s=0, rest_s=0):
        """Each transaction stays open for open_s after its first row."""
        stop = threading.Event()

        def write(number):
            with connect(self.port, user=user, database=database) as connection:
                time.sleep(open_s * number / count)
                while not stop.wait(rest_s):
                    for statement in ("BEGIN", "INSERT INTO b VALUES ()", f"DO SLEEP({open_s})", "INSERT INTO a VALUES ()", "COMMIT"):
                        if error := error_of(connection, statement):
                            expect(error == ER_OPTION_PREVENTS_STATEMENT, f"{statement}: {error}")
                            run(connection, "ROLLBACK")
                            stop.wait(0.01)
                            break

        with ThreadPoolExecutor(count) as pool:
            futures = [pool.submit(write, number) for number in range(count)]
            try:
                yield
            finally:
                stop.set()
            for future in futures:
                future.result()

    def cut_over(self):
        command = self.start("--cut-over")
        text = ""
        while "Set read_only = ON there now" not in text and (line := command.stdout.readline()):
            text += line
        run(self.mysql, "SET GLOBAL read_only = ON")
        text += finish(command, seen=text)
        expect("All 2 tables are equal" in text and "Move your clients" in text, text)
        expect(value(self.mysql, "SELECT COUNT(*) FROM shop.a") > 0, "nothing was written")
        expect_equal(self.mysql, self.tessera, "shop")
        expect("All 2 tables are equal" in self.tool(command="compare"), "the tables differ")

    @contextlib.contextmanager
    def tangle(self, seed):
        """Random transactions commit all the time, so that the binlog's end is seldom the position of a snapshot."""
        stop = threading.Event()

        def write(number):
            chance = random.Random(f"{seed} {number}")
            with connect(self.port, database="shop") as connection:
                run(connection, SESSIONS[number])
                while not stop.wait(0.002):
                    changes = [change.format(a=chance.randrange(20), b=chance.randrange(20)) for change in chance.choices(CHANGES, k=3)]
                    for statement in ("BEGIN", *changes[:chance.randint(1, 3)], "COMMIT"):
                        error = error_of(connection, statement)
                        expect(not error or error in (ER_DUP_ENTRY, ER_LOCK_DEADLOCK, ER_NO_REFERENCED_ROW_2), f"{statement}: {error}")

        run_all(self.mysql, TANGLE)
        with ThreadPoolExecutor(len(SESSIONS)) as pool:
            futures = [pool.submit(write, number) for number in range(len(SESSIONS))]
            try:
                yield
            finally:
                stop.set()
            for future in futures:
                future.result()

    def takes_no_lock(self):
        """The account could lock, and an open transaction would make the lock wait."""
        locks = "SHOW GLOBAL STATUS WHERE variable_name IN ('Com_flush', 'Com_lock_tables')"
        run(self.mysql, "GRANT RELOAD, LOCK TABLES ON *.* TO mover")
        before = run(self.mysql, locks)
        with self.tangle(os.environ.get("SEED", "1")), self.writers(2, open_s=5):
            expect(wait_until(lambda: "rechecking" in self.tool(), 120), "no comparison needs equal snapshots")
        self.tool()
        expect_equal(self.mysql, self.tessera, "shop")
        expect(run(self.mysql, locks) == before, "the command has taken a lock")

    def cuts_over_a_busy_source(self):
        with self.writers(4, open_s=0.03), self.writers(1, "other", rest_s=0.002):
            self.tool()
            self.cut_over()

    def locates_rows_of_all_types(self):
        """A row is committed just before each snapshot, and another just after it. Only their lookups tell the position."""
        run_all(self.mysql, TYPED)
        numbers = itertools.count()

        def relay(client):
            with client, socket.create_connection(("127.0.0.1", self.port)) as server, connect(self.port) as writer:
                while data := (sender := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                    if sender is client and b"CONSISTENT SNAPSHOT" in data:
                        run(writer, TYPED_ROW.format(next(numbers)))
                        server.sendall(data)
                        sender, data = server, server.recv(1 << 16)
                        run(writer, TYPED_ROW.format(next(numbers)))
                    (client if sender is server else server).sendall(data)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=relay, args=(listener.accept()[0],), daemon=True).start()

        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=accept, daemon=True).start()
            self.cluster.tool("import", f"mysql://root@127.0.0.1:{listener.getsockname()[1]}/shop", "--source-ssl=disabled", "--threads=1", "--timeout=20")
        expect(next(numbers) > 0, "no snapshot has passed the relay")

    def refuses_a_snapshot(self):
        """The position stands still, but a session owns a transaction as it does in the middle of a commit (IMPORT-SNAPSHOT-2)."""
        gtid = "ANONYMOUS" if value(self.mysql, "SELECT @@gtid_mode") == "OFF" else "11111111-1111-1111-1111-111111111111:1"
        with connect(self.port) as holder:
            run_all(holder, f"SET gtid_next = '{gtid}'\nBEGIN\nINSERT INTO shop.b VALUES ()")
            text = self.tool("--timeout=2", status=1)
        expect("no snapshot with a known position" in text and not run(self.tessera, "SHOW DATABASES LIKE 'shop'"), text)

    def needs_the_writes_to_end(self):
        run(self.mysql, "GRANT LOCK TABLES ON *.* TO mover")
        expect("still writable" in self.tool("--cut-over", "--timeout=2", status=1), "a writable source is accepted")
        run(self.mysql, "SET GLOBAL read_only = ON")
        with self.writers(1, user="root", rest_s=0.05):
            expect("still writes `shop`" in self.tool("--cut-over", status=1), "a privileged writer is overlooked")
        with self.writers(1, "other", user="root", rest_s=0.05):
            self.tool("--cut-over")
        expect_equal(self.mysql, self.tessera, "shop")

    def sees_writes_without_a_time(self):
        run_all(self.mysql, "GRANT LOCK TABLES ON *.* TO mover\nALTER TABLE shop.a ENGINE MEMORY\nSET GLOBAL read_only = ON")
        self.tool()
        command = self.start("--cut-over")
        while "Cutting over" not in (line := command.stdout.readline()) and line:
            pass
        while command.poll() is None:
            run_all(self.mysql, "INSERT INTO shop.a VALUES ()\nDO SLEEP(0.1)")
        expect("still writes `shop`.`a`" in finish(command, 1), "the MEMORY table is overlooked")

    def sees_a_new_table(self):
        run(self.mysql, "SET GLOBAL read_only = ON")
        command = self.start("--cut-over")
        while "Cutting over" not in (line := command.stdout.readline()) and line:
            pass
        while command.poll() is None:
            run_all(self.mysql, "CREATE TABLE IF NOT EXISTS shop.n LIKE shop.a\nINSERT INTO shop.n VALUES ()\nDO SLEEP(0.1)")
        expect("still writes `shop`.`n`" in finish(command, 1), "the new table is overlooked")

    def sees_the_channel_of_its_source(self):
        """The command sets super_read_only itself, but that does not stop MySQL's own replication."""
        run(self.mysql, "GRANT SYSTEM_VARIABLES_ADMIN, LOCK TABLES ON *.* TO mover")
        with launch.private_mysql("--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--server-id=77") as port, connect(port) as primary:
            run_all(primary, "SET sql_log_bin = 0\nCREATE DATABASE shop\nCREATE TABLE shop.a (id INT AUTO_INCREMENT PRIMARY KEY)\nSET sql_log_bin = 1")
            run_all(self.mysql, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {port}, SOURCE_USER = 'root', "
                                "SOURCE_AUTO_POSITION = 1\nSTART REPLICA")
            command = self.start("--cut-over")
            while command.poll() is None:
                run_all(primary, "INSERT INTO shop.a VALUES ()\nDO SLEEP(0.1)")
            run_all(self.mysql, "STOP REPLICA\nRESET REPLICA ALL")
        expect("still writes `shop`.`a`" in finish(command, 1), "the replicated writes are overlooked")
        self.tool("--cut-over")
        expect_equal(self.mysql, self.tessera, "shop")

    def needs_the_events_to_end(self):
        run_all(self.mysql, "CREATE EVENT shop.e ON SCHEDULE EVERY 1 DAY DO DO 1\nSET GLOBAL read_only = ON")
        expect("event_scheduler = OFF" in self.tool("--cut-over", "--timeout=2", status=1), "the events would run on both sides")
        run(self.mysql, "SET GLOBAL event_scheduler = OFF")
        self.tool("--cut-over")

    def waits_for_prepared_transactions(self):
        """The cut-over learns of one from the channel, or with XA_RECOVER_ADMIN from MySQL."""
        prepare = "XA START 'x'\nINSERT INTO shop.a VALUES ()\nXA END 'x'\nXA PREPARE 'x'"
        run_all(self.mysql, f"GRANT XA_RECOVER_ADMIN ON *.* TO mover\n{prepare}")
        expect("prepared XA" in self.tool("--timeout=2", status=1), "the snapshot lacks prepared rows")
        run(self.mysql, "XA COMMIT 'x'")
        self.tool()
        run_all(self.mysql, f"{prepare}\nSET GLOBAL read_only = ON")
        expect("prepared XA" in self.tool("--cut-over", status=1), "XA RECOVER is overlooked")
        run(self.mysql, "REVOKE XA_RECOVER_ADMIN ON *.* FROM mover")
        expect("prepared XA" in self.tool("--cut-over", status=1), "the channel's prepared rows are overlooked")
        run(self.mysql, "XA COMMIT 'x'")
        self.tool("--cut-over")
        expect_equal(self.mysql, self.tessera, "shop")

    def skips_the_heartbeat(self):
        run(self.mysql, "CREATE TABLE mysql.rds_heartbeat2 (id INT PRIMARY KEY)")
        expect(self.tool(databases="").count("rds_heartbeat2 is left out") == 1, "the note is not printed once")
        run_all(self.mysql, "SET binlog_format = STATEMENT\nINSERT INTO mysql.rds_heartbeat2 VALUES (1)\nSET binlog_format = ROW")
        self.tool(databases="")

    def warns(self):
        run_all(self.mysql, SURPRISES)
        text = self.tool("--check")
        run(self.mysql, "SET GLOBAL group_concat_max_len = DEFAULT")
        lines = text.splitlines()
        for phrase, objects in (("MEMORY tables", "1 object: `shop`.`cache`"),
                                ("MyISAM tables become", "2 objects: `shop`.`area`, `shop`.`post`"), ("FULLTEXT keys", "1 object: `shop`.`post`"),
                                ("The definer `app`@`%`", "2 objects: `shop`.`t`, `shop`.`v`")):
            expect([after.strip() for line, after in zip(lines, lines[1:]) if phrase in line] == [objects], text)
        expect("group_concat_max_len is '5000' on MySQL" in text and "read the 5 warnings" in text, text)
        expect("The definer" not in self.tool("--check", databases=""), "an account that is imported is missed")


def finish(command, status=0, seen=""):
    with command:
        text = command.stdout.read()
    expect(command.returncode == status, f"exit status {command.returncode}:\n{seen}{text}")
    return text


def run_case(port, case):
    with Cluster(*SMALL) as cluster:
        case(Move(port, cluster))


def main():
    cases = Cases()
    snapshots = (Move.takes_no_lock, Move.cuts_over_a_busy_source, Move.locates_rows_of_all_types, Move.refuses_a_snapshot)
    others = (Move.needs_the_writes_to_end, Move.warns, Move.skips_the_heartbeat,
              Move.sees_writes_without_a_time, Move.sees_a_new_table, Move.sees_the_channel_of_its_source,
              Move.needs_the_events_to_end, Move.waits_for_prepared_transactions)
    for mode, chosen in (("ON", snapshots + others), ("OFF", snapshots)):
        with launch.private_mysql(f"--gtid-mode={mode}", f"--enforce-gtid-consistency={mode}", "--character-set-server=utf8mb4") as port:
            for case in chosen:
                cases.run(f"gtid_mode = {mode}: the import {case.__name__.replace('_', ' ')}", run_case, port, case)
    cases.end()


if __name__ == "__main__":
    main()
