#!/usr/bin/python3
"""branches.py: what XA PREPARE has promised, after the machines are gone.

A transaction manager books each payment in two branches, of two sessions at two SQL daemons: it prepares both, writes
its decision down, tells both. Meanwhile daemons are killed, now and then all of them. What it finds prepared afterwards
(XA RECOVER) it ends by its book. In the end each payment is whole or not there at all."""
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
from queries import error_of, run  # noqa: E402

NOTA = 1397
ACCOUNTS = 40
CHAOS_SECONDS = 12


def connect(port, seconds=20):
    until = time.monotonic() + seconds
    while True:
        try:
            return pymysql.connect(host="127.0.0.1", port=port, user="root", database="bank", autocommit=True, read_timeout=15)
        except (pymysql.err.MySQLError, OSError):
            if time.monotonic() > until:
                raise
            time.sleep(0.1)


def fresh(c):
    c.mysql("DROP DATABASE IF EXISTS bank; CREATE DATABASE bank; USE bank; CREATE TABLE account (id INT PRIMARY KEY, amount INT);"
            "CREATE TABLE entry (payment INT, side CHAR(1), PRIMARY KEY (payment, side));"
            f"INSERT INTO account VALUES {', '.join(f'({i}, 0)' for i in range(ACCOUNTS))}")


def survives_everything(c):
    """Prepared at one daemon, all killed, committed and rolled back at another."""
    fresh(c)
    ports = c.sql_ports()
    first = connect(ports[0])
    for name, account in (("keep", 1), ("drop", 2)):
        for sql in (f"XA START '{name}'", f"UPDATE account SET amount = 5 WHERE id = {account}",
                    f"INSERT INTO entry VALUES ({account}, 'a')", f"XA END '{name}'", f"XA PREPARE '{name}'"):
            run(first, sql)
    open_one = connect(ports[0])
    run(open_one, "XA START 'unprepared'")
    run(open_one, "UPDATE account SET amount = 5 WHERE id = 3")
    c.restart()
    other = connect(ports[-1])
    names = sorted(row[3] for row in run(other, "XA RECOVER"))
    expect([bytes(name, "ascii") if isinstance(name, str) else name for name in names] == [b"drop", b"keep"], f"prepared: {names}")
    expect(run(other, "SELECT SUM(amount) FROM account") == ((0,),), "readers see what is not decided")
    run(other, "SET innodb_lock_wait_timeout = 1")
    expect(error_of(other, "UPDATE account SET amount = 1 WHERE id = 1") == 1205, "the row is not locked any more")
    expect(error_of(other, "XA START 'keep'") == 1440, "the name is free")
    run(other, "XA COMMIT 'keep'")
    run(other, "XA ROLLBACK 'drop'")
    expect(run(other, "SELECT id, amount FROM account WHERE amount <> 0") == ((1, 5),), "not what was decided")
    expect(run(other, "SELECT payment FROM entry") == ((1,),), "not what was decided")
    run(other, "UPDATE account SET amount = 0")
    expect(run(other, "XA RECOVER") == (), "there are some left")


class Manager:
    def __init__(self, ports, worker):
        self.ports, self.random, self.worker = ports, random.Random(worker), worker
        self.decided = set()  # the book
        self.is_over = False
        self.count = worker * 1000000
        self.failure = None

    def work(self):
        while not self.is_over:
            try:
                self.pay()
            except (pymysql.err.MySQLError, OSError):
                time.sleep(0.05)
            except Exception as error:  # of the thread: told at the end
                self.failure = repr(error)
                return

    def pay(self):
        self.count += 1
        payment, sides = self.count, [(connect(port), side) for port, side in zip((self.ports[0], self.ports[-1]), "ab")]
        try:
            accounts = self.random.sample(range(ACCOUNTS), 2)
            for (connection, side), account, amount in zip(sides, accounts, (-1, 1)):
                for sql in ("SET innodb_lock_wait_timeout = 1", f"XA START '{payment}', '{side}'",
                            f"UPDATE account SET amount = amount + {amount} WHERE id = {account}",
                            f"INSERT INTO entry VALUES ({payment}, '{side}')", f"XA END '{payment}', '{side}'"):
                    run(connection, sql)
            for connection, side in sides:
                run(connection, f"XA PREPARE '{payment}', '{side}'")
            self.decided.add(payment)
            for connection, side in reversed(sides):
                run(connection, f"XA COMMIT '{payment}', '{side}'")
        finally:
            for connection, _ in sides:
                if connection.open:
                    connection._force_close()


def recover(port, decided):
    """Ends all that is prepared, by the book; again while something is in the way."""
    connection, until = connect(port), time.monotonic() + 30
    while True:
        try:
            left = run(connection, "XA RECOVER")
            if not left:
                return
            for form, size, _, data in left:
                text = data if isinstance(data, str) else data.decode()
                payment, side = text[:size], text[size:]
                word = "COMMIT" if int(payment) in decided else "ROLLBACK"
                error = error_of(connection, f"XA {word} '{payment}', '{side}', {form}")
                expect(error in (None, NOTA) or time.monotonic() < until, f"XA {word}: {error}")
        except (pymysql.err.MySQLError, OSError):
            expect(time.monotonic() < until, "XA RECOVER has no answer")
            connection = connect(port)


def payments_are_whole(c):
    fresh(c)
    ports, chance = c.sql_ports(), random.Random(7)
    managers = [Manager(ports, worker) for worker in range(1, 5)]
    threads = [threading.Thread(target=manager.work, daemon=True) for manager in managers]
    for thread in threads:
        thread.start()
    until = time.monotonic() + CHAOS_SECONDS
    while time.monotonic() < until:
        time.sleep(chance.uniform(0.5, 1.5))
        victims = c.nodes() if chance.random() < 0.3 else [chance.choice([name for name in c.nodes() if not name.startswith("meta")])]
        for name in victims:
            try:
                os.kill(c.pid(name), signal.SIGKILL)
            except (ValueError, OSError, subprocess.CalledProcessError):
                pass  # it is starting again
    for manager in managers:
        manager.is_over = True
    for thread in threads:
        thread.join(60)
    expect(all(manager.failure is None for manager in managers), f"{[manager.failure for manager in managers]}")
    decided = set().union(*(manager.decided for manager in managers))
    recover(ports[0], decided)
    connection = connect(ports[-1])
    sides = dict(run(connection, "SELECT payment, COUNT(*) FROM entry GROUP BY payment"))
    expect(set(sides.values()) <= {2}, f"half a payment: {[payment for payment, count in sides.items() if count != 2]}")
    expect(set(sides) == decided, f"lost {sorted(decided - set(sides))[:5]}, not decided {sorted(set(sides) - decided)[:5]}")
    expect(run(connection, "SELECT SUM(amount) FROM account") == ((0,),), "money has come or gone")
    expect(len(decided) > 20, f"only {len(decided)} payments")


def main():
    cases = Cases()
    with Cluster("--embedded") as c:
        cases.run("a prepared branch survives a killed server", survives_everything, c)
    with Cluster("--storage", "2", "--replicas", "2", "--sql", "2") as c:
        cases.run("a prepared branch survives killed machines", survives_everything, c)
        cases.run("payments over two branches are whole", payments_are_whole, c)
    cases.end()


if __name__ == "__main__":
    main()
