"""Tests that prepared XA branches survive the crash of any daemon, or of all daemons.

A transaction manager books each payment in two branches on two SQL daemons. It prepares both,
records its decision, and commits both, while daemons are killed. Afterwards it resolves the
branches that XA RECOVER lists according to its records. Each payment must then be complete or
absent.
"""
import os
import random
import signal
import subprocess
import threading
import time

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from queries import error_of, run

NOTA = 1397
ACCOUNTS = 40
SECONDS = 12
LAYOUTS = {"embedded": EMBEDDED, "replicated": (*REPLICATED, "--sql", "2")}


@pytest.fixture(scope="module", params=LAYOUTS)
def cluster(request):
    with Cluster(*LAYOUTS[request.param]) as cluster:
        yield cluster


def connect(port, seconds=60):
    until = time.monotonic() + seconds
    while True:
        try:
            return pymysql.connect(host="127.0.0.1", port=port, user="root", database="bank", autocommit=True, read_timeout=60)
        except (pymysql.err.MySQLError, OSError):
            if time.monotonic() > until:
                raise
            time.sleep(0.1)


def fresh(cluster):
    cluster.mysql("DROP DATABASE IF EXISTS bank; CREATE DATABASE bank; USE bank; CREATE TABLE account (id INT PRIMARY KEY, amount INT);"
            "CREATE TABLE entry (payment INT, side CHAR(1), PRIMARY KEY (payment, side));"
            f"INSERT INTO account VALUES {', '.join(f'({i}, 0)' for i in range(ACCOUNTS))}")


def test_prepared_branches_survive_a_crash_of_all_daemons(cluster):
    """The branches are prepared on one SQL daemon and, after the crash, committed and rolled back
    on another."""
    fresh(cluster)
    ports = cluster.sql_ports()
    first = connect(ports[0])
    for name, account in (("keep", 1), ("drop", 2)):
        for sql in (f"XA START '{name}'", f"UPDATE account SET amount = 5 WHERE id = {account}",
                    f"INSERT INTO entry VALUES ({account}, 'a')", f"XA END '{name}'", f"XA PREPARE '{name}'"):
            run(first, sql)
    open_one = connect(ports[0])
    run(open_one, "XA START 'unprepared'")
    run(open_one, "UPDATE account SET amount = 5 WHERE id = 3")
    cluster.restart()
    other = connect(ports[-1])
    names = sorted(row[3] for row in run(other, "XA RECOVER"))
    assert [bytes(name, "ascii") if isinstance(name, str) else name for name in names] == [b"drop", b"keep"], \
        f"prepared: {names}"
    assert run(other, "SELECT SUM(amount) FROM account") == ((0,),), "readers see what is not decided"
    run(other, "SET innodb_lock_wait_timeout = 1")
    assert error_of(other, "UPDATE account SET amount = 1 WHERE id = 1") == 1205, "the row is not locked any more"
    assert error_of(other, "XA START 'keep'") == 1440, "the name is free"
    run(other, "XA COMMIT 'keep'")
    run(other, "XA ROLLBACK 'drop'")
    assert run(other, "SELECT id, amount FROM account WHERE amount <> 0") == ((1, 5),), "not what was decided"
    assert run(other, "SELECT payment FROM entry") == ((1,),), "not what was decided"
    run(other, "UPDATE account SET amount = 0")
    assert run(other, "XA RECOVER") == (), "there are some left"


class Manager:
    def __init__(self, ports, worker):
        self.ports, self.random, self.worker = ports, random.Random(worker), worker
        self.decided = set()  # The payments that the manager has decided to commit.
        self.is_over = False
        self.count = worker * 1000000
        self.failure = None

    def work(self):
        while not self.is_over:
            try:
                self.pay()
            except (pymysql.err.MySQLError, OSError):
                time.sleep(0.05)
            except Exception as error:  # The test reports it after the thread has ended.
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
    """Commits or rolls back every prepared branch according to the managers' decisions, and retries
    while daemons restart."""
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
                assert error in (None, NOTA) or time.monotonic() < until, f"XA {word}: {error}"
        except (pymysql.err.MySQLError, OSError):
            assert time.monotonic() < until, "XA RECOVER has no answer"
            connection = connect(port)


@pytest.mark.parametrize("cluster", ["replicated"], indirect=True)
def test_payments_are_atomic_while_daemons_crash(cluster, seconds):
    fresh(cluster)
    ports, rng = cluster.sql_ports(), random.Random(7)
    managers = [Manager(ports, worker) for worker in range(1, 5)]
    threads = [threading.Thread(target=manager.work, daemon=True) for manager in managers]
    for thread in threads:
        thread.start()
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        time.sleep(rng.uniform(0.5, 1.5))
        victims = cluster.nodes() if rng.random() < 0.3 else [rng.choice([name for name in cluster.nodes() if not name.startswith("meta")])]
        for name in victims:
            try:
                os.kill(cluster.pid(name), signal.SIGKILL)
            except (ValueError, OSError, subprocess.CalledProcessError):
                pass  # The daemon is being restarted.
    wait_until(lambda: sum(len(manager.decided) for manager in managers) > 20, 60)
    for manager in managers:
        manager.is_over = True
    for thread in threads:
        thread.join(60)
    assert all(manager.failure is None for manager in managers), f"{[manager.failure for manager in managers]}"
    decided = set().union(*(manager.decided for manager in managers))
    recover(ports[0], decided)
    connection = connect(ports[-1])
    sides = dict(run(connection, "SELECT payment, COUNT(*) FROM entry GROUP BY payment"))
    assert set(sides.values()) <= {2}, f"half a payment: {[payment for payment, count in sides.items() if count != 2]}"
    assert set(sides) == decided, f"lost {sorted(decided - set(sides))[:5]}, not decided {sorted(set(sides) - decided)[:5]}"
    assert run(connection, "SELECT SUM(amount) FROM account") == ((0,),), "money has come or gone"
    assert len(decided) > 20, f"only {len(decided)} payments"
