"""Clients that write while daemons fail, and that record the answer to every transaction.

Each transaction inserts a pair of rows. Afterwards every acknowledged pair must exist, no pair may
be incomplete, and no pair may exist whose transaction failed with ER_LOCK_DEADLOCK (1213).
"""
import math
import random
import threading
import time

import pymysql

from live import wait_until
from timing import gaps, since

RETRIABLE = {1213, 1205}
LOST = {2006, 2013, 2003, 0}


def connect(port, database="ledger", read_timeout=30):
    """Here and below, `port` may also be a function that opens the connection."""
    if callable(port):
        return port()
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database=database, autocommit=True,
                           connect_timeout=5, read_timeout=read_timeout)


def create(port):
    with connect(port, None).cursor() as cursor:
        cursor.execute("CREATE DATABASE ledger")
        cursor.execute("CREATE TABLE ledger.pair (id BIGINT PRIMARY KEY, first BIGINT NOT NULL)")


class Client(threading.Thread):
    """Inserts pairs of rows, either in one statement or in two statements of a transaction. `lost`
    lists the connection errors that the test tolerates. `pause` is the time between transactions."""

    def __init__(self, port, number, lost=(), pause=0):
        super().__init__(daemon=True)
        self.port, self.number, self.lost, self.pause = port, number, lost, pause
        self.acknowledged, self.refused, self.unexpected = set(), set(), []
        self.next = number * 10**9
        self.last_ok, self.commit_times = time.monotonic(), []
        self.stops = False
        self.connection = None

    def write(self, first, way):
        with self.connection.cursor() as cursor:
            if way == 0:
                cursor.execute("INSERT INTO pair VALUES (%s, %s), (%s, %s)", (first, first, first + 1, first))
                return
            cursor.execute("BEGIN")
            cursor.execute("INSERT INTO pair VALUES (%s, %s)", (first, first))
            cursor.execute("INSERT INTO pair VALUES (%s, %s)", (first + 1, first))
            cursor.execute("COMMIT")

    def once(self, way):
        first, self.next = self.next, self.next + 2
        try:
            if self.connection is None:
                self.connection = connect(self.port)
            self.write(first, way)
            self.acknowledged.add(first)
            self.last_ok = time.monotonic()
            self.commit_times.append(self.last_ok)
        except pymysql.err.MySQLError as error:
            self.on_error(first, error)
        except OSError as error:
            if not self.lost:
                self.unexpected.append(repr(error))
            self.connection = None

    def on_error(self, first, error):
        number = error.args[0] if error.args else 0
        if number == 1213:
            self.refused.add(first)
        if number in RETRIABLE:
            try:
                self.connection.rollback()
                return
            except (pymysql.err.MySQLError, OSError):
                pass
        elif number not in self.lost:
            self.unexpected.append(str(error)[:200])
        self.connection = None
        time.sleep(0.02)

    def run(self):
        rng = random.Random(self.number)
        while not self.stops:
            self.once(rng.randrange(2))
            time.sleep(self.pause)


def start_clients(port, count, lost=(), pause=0.01):
    clients = [Client(port, number, lost, pause) for number in range(1, count + 1)]
    for client in clients:
        client.start()
    return clients


def stall(clients):
    """Returns the seconds from now until any client's next transaction is acknowledged."""
    start = time.monotonic()
    return since(start).seconds if wait_until(lambda: any(client.last_ok > start for client in clients), 60) else math.inf


def await_commits(clients):
    """Waits for several commits of each client, because the first may be from before a fault, or miss the failed shard."""
    counts = {client: len(client.commit_times) for client in clients}
    assert wait_until(lambda: all(len(client.commit_times) >= count + 5 for client, count in counts.items()), 60), \
        f"a client does not commit. The last errors are {[client.unexpected[-1:] for client in clients]}"


def waits(clients, start):
    """Waits until all clients commit, and returns the spans since `start` in which a client had no commit."""
    await_commits(clients)
    return [span for client in clients for span in gaps([*client.commit_times, time.monotonic()], start)]


def verify(port, clients, check):
    """Stops the clients and compares their records with the table. `check` is the fixture of that
    name."""
    for client in clients:
        client.stops = True
    for client in clients:
        client.join(40)
    check("every client ended", not any(client.is_alive() for client in clients))
    with connect(port).cursor() as cursor:
        cursor.execute("SELECT id, first FROM pair")
        found = {}
        for key, first in cursor.fetchall():
            found.setdefault(first, []).append(key)
    acknowledged = set().union(*(client.acknowledged for client in clients))
    refused = set().union(*(client.refused for client in clients))
    missing = [first for first in acknowledged if first not in found]
    torn = [first for first, keys in found.items() if sorted(keys) != [first, first + 1]]
    undead = [first for first in refused if first in found]
    unexpected = [text for client in clients for text in client.unexpected]
    check(f"{len(acknowledged)} acknowledged transactions are there", acknowledged and not missing, f"{len(missing)}: {missing[:5]}")
    check("every transaction is whole", not torn, f"{len(torn)}: {torn[:5]}")
    check(f"{len(refused)} transactions answered 1213 are not there", not undead, f"{len(undead)}: {undead[:5]}")
    check("no other errors", not unexpected, f"{len(unexpected)}: {sorted(set(unexpected))[:5]}")
    print(f"{len(acknowledged)} acknowledged, {len(refused)} refused, {len(found)} found", flush=True)
