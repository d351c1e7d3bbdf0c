"""A load for tests of planned changes, under which no statement may fail and no transaction may abort.

Each client is a thread with one connection, and checks an invariant of its own. No two clients can deadlock on InnoDB,
so ER_LOCK_DEADLOCK (1213) always means that the cluster has aborted a transaction.
"""
import random
import threading
import time

import pymysql

from live import expect, wait_until
from timing import since

ACCOUNT_COUNT = 4096
BALANCE = 1000
DEADLOCK = 1213


def create(connection, archive_rows):
    """Creates the database `bank`. Its table `archive` has about 1 KiB in each of archive_rows rows, a multiple of 4,096."""
    with connection.cursor() as cursor:
        cursor.execute("CREATE DATABASE bank")
        cursor.execute("USE bank")
        cursor.execute("CREATE TABLE account (id INT PRIMARY KEY, number INT NOT NULL, balance BIGINT NOT NULL, UNIQUE (number))")
        cursor.execute("CREATE TABLE transfer (id BIGINT PRIMARY KEY, payer INT NOT NULL, payee INT NOT NULL)")
        cursor.execute("CREATE TABLE booking (id BIGINT PRIMARY KEY, room INT NOT NULL, KEY (room))")
        cursor.execute("CREATE TABLE altered (id INT PRIMARY KEY, v INT NOT NULL)")
        cursor.execute("CREATE TABLE archive (id INT PRIMARY KEY, filler VARBINARY(1000) NOT NULL)")
        cursor.executemany("INSERT INTO account VALUES (%s, %s, %s)", [(i, -i, BALANCE) for i in range(ACCOUNT_COUNT)])
        cursor.execute("INSERT INTO altered SELECT id, id FROM account")
        for first in range(0, archive_rows, ACCOUNT_COUNT):
            cursor.execute("INSERT INTO archive SELECT id + %s, REPEAT(MD5(id + %s), 31) FROM account", (first, first))


class Client(threading.Thread):
    """Repeats `work` until `stops` is set. `waits` has the span of each statement."""
    pause = 0.01

    def __init__(self, connect, number):
        super().__init__(daemon=True)
        self.connection = connect(database="bank")
        self.cursor, self.random = self.connection.cursor(), random.Random(number)
        self.number, self.next_id = number, number * 10**9
        self.waits, self.errors, self.acknowledged, self.aborted = [], [], set(), set()
        self.round_count, self.stops = 0, False

    def query(self, sql, *arguments):
        start = time.monotonic()
        self.cursor.execute(sql, arguments)
        self.waits.append(since(start))
        return self.cursor.fetchall()

    def run(self):
        while not self.stops and self.connection.open:
            self.next_id += 1
            try:
                self.work()
                self.acknowledged.add(self.next_id)
                self.round_count += 1
            except (pymysql.Error, AssertionError) as error:
                self.errors.append((type(self).__name__, *error.args))
                if error.args[0] == DEADLOCK:
                    self.aborted.add(self.next_id)
                if self.connection.open:
                    self.connection.rollback()
            time.sleep(self.pause)


class Teller(Client):
    """Moves one unit between two accounts, which it locks in the order of their ids."""

    def work(self):
        payer, payee = sorted(self.random.sample(range(ACCOUNT_COUNT), 2))
        self.query("BEGIN")
        self.query("UPDATE account SET balance = balance - 1 WHERE id = %s", payer)
        self.query("UPDATE account SET balance = balance + 1 WHERE number = %s", -payee)
        self.query("INSERT INTO transfer VALUES (%s, %s, %s)", self.next_id, payer, payee)
        self.query("UPDATE altered SET v = v + 1 WHERE id = %s", payer)
        self.query("COMMIT")


class Booker(Client):
    """Locks the bookings of room 1, and checks that no other booking appears before it adds its own."""

    def work(self):
        self.query("BEGIN")
        before = self.query("SELECT id FROM booking FORCE INDEX (room) WHERE room = 1 FOR UPDATE")
        time.sleep(0.005)
        expect(self.query("SELECT id FROM booking FORCE INDEX (room) WHERE room = 1 FOR UPDATE") == before, "a phantom appeared")
        for (booking,) in before:
            self.query("DELETE FROM booking WHERE id = %s", booking)
        self.query("INSERT INTO booking VALUES (%s, 1)", self.next_id)
        self.query("COMMIT")


class Rival(Client):
    """Inserts into the range that the Booker locks. It waits for whole transactions of the Booker, whose statements
    are measured one by one, so it records no waits of its own."""
    pause = 0.03

    def work(self):
        self.cursor.execute("INSERT INTO booking VALUES (%s, 1)", (self.next_id,))


class Auditor(Client):
    """Keeps one snapshot for three seconds, in which the accounts must not change."""
    pause = 0.5

    def work(self):
        self.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        sums = set()
        for _ in range(6):
            sums |= set(self.query("SELECT COUNT(*), SUM(balance), SUM(balance * id) FROM account"))
            time.sleep(0.5)
        self.query("COMMIT")
        expect([row[:2] for row in sums] == [(ACCOUNT_COUNT, ACCOUNT_COUNT * BALANCE)], f"one snapshot has the sums {sums}")


class Migrator(Client):
    """Changes a table that the Tellers write. Its statements may take long, so it records no waits."""
    pause = 1

    def work(self):
        has_index = self.cursor.execute("SHOW COLUMNS FROM altered LIKE 'extra'")
        self.cursor.execute("ALTER TABLE altered " + ("DROP KEY v, DROP extra" if has_index else "ADD KEY v (v), ADD extra INT"))


class Load:
    """`with Load() as load:` stops the clients of `load.start` at its end."""

    def __init__(self):
        self.clients = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for client in self.clients:
            client.stops = True
        for client in self.clients:
            client.join()

    def start(self, connect, *kinds):
        for kind in kinds:
            self.clients.append(kind(connect, len(self.clients) + 1))
            self.clients[-1].start()

    def expect_progress(self):
        counts = [client.round_count for client in self.clients]
        expect(wait_until(lambda: all(client.round_count > count for client, count in zip(self.clients, counts)), 60),
               f"a client is stuck. The errors are {self.errors()[-5:]}")

    def errors(self):
        return [error for client in self.clients for error in client.errors]

    def take_waits(self):
        """Returns the waits since the last call."""
        waits = []
        for client in self.clients:
            taken, client.waits = client.waits, []
            waits += taken
        return waits

    def verify(self, query, archive_rows):
        """Checks the rows after the clients have stopped."""
        tellers = [client for client in self.clients if isinstance(client, Teller)]
        transfers = query("SELECT id, payer, payee FROM bank.transfer")
        ids, balances = {row[0] for row in transfers}, dict.fromkeys(range(ACCOUNT_COUNT), BALANCE)
        expect(len(ids) == len(transfers), "a transfer appears twice")
        expect(all(client.acknowledged <= ids for client in tellers), "an acknowledged transfer is lost")
        expect(not any(client.aborted & ids for client in tellers), "an aborted transfer has committed")
        for _, payer, payee in transfers:
            balances[payer] -= 1
            balances[payee] += 1
        expect(dict(query("SELECT id, balance FROM bank.account")) == balances, "the balances do not match the transfers")
        expect(query("SELECT SUM(v - id) FROM bank.altered") == ((len(transfers),),), "the altered table has lost an update")
        archive = query("SELECT COUNT(*), SUM(filler = REPEAT(MD5(id), 31)) FROM bank.archive")
        expect(archive == ((archive_rows, archive_rows),), f"the archive has (rows, intact rows) = {archive}")
        verdicts = query("CHECK TABLE bank.account, bank.booking, bank.altered")
        expect(all(row[3] == "OK" for row in verdicts), f"CHECK TABLE says {verdicts}")
