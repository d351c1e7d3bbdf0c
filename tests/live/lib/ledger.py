"""Clients that write while daemons fail, and remember what they were told.

Every acknowledged transaction has to be there exactly once and whole, and none that was answered 1213.
"""
import random
import threading
import time

import pymysql

RETRIABLE = {1213, 1205}
LOST = {2006, 2013, 2003, 0}


def connect(port, database="ledger"):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database=database, autocommit=True,
                           connect_timeout=5, read_timeout=30)


def create(port):
    with connect(port, None).cursor() as cursor:
        cursor.execute("CREATE DATABASE ledger")
        cursor.execute("CREATE TABLE ledger.pair (id BIGINT PRIMARY KEY, first BIGINT NOT NULL)")


class Client(threading.Thread):
    """Inserts pairs of rows, in one statement or in two of one transaction. `lost`: errors that may end its connection."""

    def __init__(self, port, number, lost=()):
        super().__init__(daemon=True)
        self.port, self.number, self.lost = port, number, lost
        self.acknowledged, self.refused, self.odd = set(), set(), []
        self.next = number * 10**9
        self.last_ok = time.monotonic()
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
        except pymysql.err.MySQLError as error:
            self.on_error(first, error)
        except OSError as error:
            if not self.lost:
                self.odd.append(repr(error))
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
            self.odd.append(str(error)[:200])
        self.connection = None
        time.sleep(0.02)

    def run(self):
        chance = random.Random(self.number)
        while not self.stops:
            self.once(chance.randrange(2))


def start_clients(port, count, lost=()):
    clients = [Client(port, number, lost) for number in range(1, count + 1)]
    for client in clients:
        client.start()
    return clients


def stall(clients, since):
    """Seconds from `since` until somebody was acknowledged."""
    until = time.monotonic() + 20
    while time.monotonic() < until:
        newest = max(client.last_ok for client in clients)
        if newest > since:
            return newest - since
        time.sleep(0.005)
    return 20.0


def check(port, clients, fact):
    """Ends the clients, and compares what they were told with what is there."""
    for client in clients:
        client.stops = True
    for client in clients:
        client.join(40)
    fact("every client ended", not any(client.is_alive() for client in clients))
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
    odd = [text for client in clients for text in client.odd]
    fact(f"{len(acknowledged)} acknowledged transactions are there", acknowledged and not missing, f"{len(missing)}: {missing[:5]}")
    fact("every transaction is whole", not torn, f"{len(torn)}: {torn[:5]}")
    fact(f"{len(refused)} transactions answered 1213 are not there", not undead, f"{len(undead)}: {undead[:5]}")
    fact("no other errors", not odd, f"{len(odd)}: {sorted(set(odd))[:5]}")
    print(f"{len(acknowledged)} acknowledged, {len(refused)} refused, {len(found)} found", flush=True)
