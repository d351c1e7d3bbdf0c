#!/usr/bin/python3
"""booking.py [SECONDS]: clients look whether a night is free, and book it then; no unique key helps them.

Whichever way they look, no night is ever booked twice: what was looked through with locks gets no new rows. What keeps
others waiting goes with its owner, however he ends. Embedded, and on a pool with two SQL daemons, where the rows of a
night lie in several shards; a deadlock over shards is found at once, not by a time-out."""
import os
import random
import sys
import threading
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402
from queries import error_of, run  # noqa: E402

SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 4
DEADLOCK, INTERRUPTED, LOCK_TIMEOUT = 1213, 1317, 1205
CLIENTS, ROOMS, NIGHTS = 8, 4, 40
LOOKS = [
    "SELECT id FROM stay WHERE room = {room} AND night = {night} FOR UPDATE",
    "SELECT id FROM stay WHERE room = {room} AND night = {night} FOR SHARE",
    "SELECT id FROM stay WHERE room = {room} AND night BETWEEN {night} AND {night} + 1 FOR UPDATE",
    "SELECT id FROM stay WHERE night = {night} AND room = {room} LIMIT 1 FOR UPDATE",
]
WAITS_MS = 400  # for a deadlock over shards, on a busy machine


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="hotel", autocommit=True, read_timeout=30)


def fresh(c):
    c.mysql("CREATE DATABASE IF NOT EXISTS hotel; USE hotel; DROP TABLE IF EXISTS stay; "
            "CREATE TABLE stay (id INT AUTO_INCREMENT PRIMARY KEY, room INT, night INT, KEY (room, night))")


class Later(threading.Thread):
    """A statement that is to wait; `result` is the number of its error or None."""

    def __init__(self, connection, sql):
        super().__init__(daemon=True)
        self.connection, self.sql, self.result = connection, sql, 0
        self.start()
        self.join(0.2)
        expect(self.is_alive(), f"{sql}: did not wait: {self.result}")

    def run(self):
        self.result = error_of(self.connection, self.sql)

    def end(self, seconds=5):
        self.join(seconds)
        expect(not self.is_alive(), f"{self.sql}: still waits after {seconds} s")
        return self.result


class Guest(threading.Thread):
    def __init__(self, port, seed, stops):
        super().__init__(daemon=True)
        self.port, self.random, self.stops = port, random.Random(seed), stops
        self.booked = self.deadlocks = 0
        self.slowest_ms, self.broken = 0.0, None

    def book(self, connection):
        room, night = self.random.randrange(ROOMS), self.random.randrange(NIGHTS)
        if self.random.random() < 0.1:
            return run(connection, f"DELETE FROM stay WHERE room = {room} AND night = {night}")
        if self.random.random() < 0.2:
            run(connection, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        run(connection, "BEGIN")
        if run(connection, self.random.choice(LOOKS).format(room=room, night=night)):
            return run(connection, "ROLLBACK")
        run(connection, f"INSERT INTO stay (room, night) VALUES ({room}, {night})")
        run(connection, "COMMIT")
        self.booked += 1

    def run(self):
        connection = connect(self.port)
        while not self.stops.is_set() and self.broken is None:
            begin = time.monotonic()
            try:
                self.book(connection)
            except pymysql.err.Error as error:
                if error.args[0] != DEADLOCK:
                    self.broken = str(error)
                self.deadlocks += 1
            self.slowest_ms = max(self.slowest_ms, (time.monotonic() - begin) * 1000)


def never_twice(c):
    fresh(c)
    ports, stops = c.sql_ports(), threading.Event()
    guests = [Guest(ports[i % len(ports)], i, stops) for i in range(CLIENTS)]
    for guest in guests:
        guest.start()
    time.sleep(SECONDS)
    stops.set()
    for guest in guests:
        guest.join(30)
        expect(not guest.is_alive() and guest.broken is None, f"a guest: {guest.broken}")
    twice = run(connect(c.port), "SELECT room, night, COUNT(*) FROM stay GROUP BY room, night HAVING COUNT(*) > 1")
    booked = sum(guest.booked for guest in guests)
    print(f"  {booked} nights booked, {sum(guest.deadlocks for guest in guests)} deadlocks, the longest try "
          f"{max(guest.slowest_ms for guest in guests):.0f} ms")
    expect(not twice, f"booked twice: {twice}")
    expect(booked > 50, f"only {booked} nights were booked")


def ends_of_owners(c):
    """An INSERT waits for a range; its owner commits, is killed, or dies; or the INSERT itself is killed."""
    fresh(c)
    insert = "INSERT INTO stay (room, night) VALUES (1, 1)"
    for how in "commit", "kill", "death", "kill of the INSERT":
        owner, other, boss = connect(c.port), connect(c.sql_ports()[-1]), connect(c.port)
        run(owner, "BEGIN")
        run(owner, "SELECT id FROM stay WHERE room = 1 FOR UPDATE")
        later = Later(other, insert)
        if how == "commit":
            run(owner, "COMMIT")
        elif how == "kill":
            run(boss, f"KILL {owner.thread_id()}")
        elif how == "death":
            owner._force_close()
        else:
            run(connect(c.sql_ports()[-1]), f"KILL QUERY {other.thread_id()}")
        result = later.end(1)
        expect(result == (INTERRUPTED if how == "kill of the INSERT" else None), f"{how}: {result}")
        rows = run(boss, "SELECT COUNT(*) FROM stay")[0][0]
        expect(rows == (0 if how == "kill of the INSERT" else 1), f"{how}: {rows} rows")
        if how == "kill of the INSERT":
            run(owner, "COMMIT")
        run(boss, "DELETE FROM stay")


def deadlocks_are_found(c):
    """Both have looked, both insert, into whichever shards: one is told at once, the other goes on."""
    fresh(c)
    one, two = connect(c.port), connect(c.sql_ports()[-1])
    for night in range(8):
        for client in one, two:
            run(client, "BEGIN")
            run(client, f"SELECT id FROM stay WHERE room = 1 AND night = {night} FOR UPDATE")
        insert = f"INSERT INTO stay (room, night) VALUES (1, {night})"
        first = Later(one, insert)
        begin = time.monotonic()
        second = error_of(two, insert)
        results = {second, first.end()}
        took_ms = (time.monotonic() - begin) * 1000
        expect(results == {None, DEADLOCK}, f"night {night}: {results}")
        expect(took_ms < WAITS_MS, f"night {night}: {took_ms:.0f} ms")
        run(one, "COMMIT")
        run(two, "COMMIT")
    expect(run(one, "SELECT COUNT(*) FROM stay")[0][0] == 8, "not one stay a night")


def main():
    cases = Cases()
    shapes = {"embedded": ["--embedded"], "pool": ["--storage", "2", "--replicas", "2", "--sql", "2"]}
    for shape, options in shapes.items():
        with Cluster(*options) as c:
            for case in never_twice, ends_of_owners, deadlocks_are_found:
                cases.run(f"{shape}: {case.__name__.replace('_', ' ')}", case, c)
    cases.end()


if __name__ == "__main__":
    main()
