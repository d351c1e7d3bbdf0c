"""Tests that locking reads prevent phantoms: clients check that a hotel night is free and then book
it.

The table has no unique key on the night, so only range locks can prevent a double booking. The
tests run on an embedded server, and on a cluster with two SQL daemons where the rows of one night
lie in several shards.
"""
import random
import threading
import time

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from queries import error_of, run

SECONDS = 4
LAYOUTS = {"embedded": EMBEDDED, "replicated": (*REPLICATED, "--sql", "2")}
DEADLOCK, INTERRUPTED, LOCK_TIMEOUT = 1213, 1317, 1205
CLIENTS, ROOMS, NIGHTS = 8, 4, 40
LOOKS = [
    "SELECT id FROM stay WHERE room = {room} AND night = {night} FOR UPDATE",
    "SELECT id FROM stay WHERE room = {room} AND night = {night} FOR SHARE",
    "SELECT id FROM stay WHERE room = {room} AND night BETWEEN {night} AND {night} + 1 FOR UPDATE",
    "SELECT id FROM stay WHERE night = {night} AND room = {room} LIMIT 1 FOR UPDATE",
]
DEADLOCK_SECONDS_MAX = 0.4


@pytest.fixture(scope="module", params=LAYOUTS)
def cluster(request):
    with Cluster(*LAYOUTS[request.param]) as cluster:
        yield cluster


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="hotel", autocommit=True, read_timeout=30)


def fresh(cluster):
    cluster.mysql("CREATE DATABASE IF NOT EXISTS hotel; USE hotel; DROP TABLE IF EXISTS stay; "
            "CREATE TABLE stay (id INT AUTO_INCREMENT PRIMARY KEY, room INT, night INT, KEY (room, night)) SHARD_RUN_LENGTH = 1")


class BlockedStatement(threading.Thread):
    """Starts a statement that must wait for a lock. `result` becomes its error number, or None."""

    def __init__(self, connection, sql):
        super().__init__(daemon=True)
        self.connection, self.sql, self.result = connection, sql, 0
        self.start()
        state = f"SELECT state FROM information_schema.processlist WHERE id = {connection.thread_id()}"
        with connect(connection.port) as observer:
            wait_until(lambda: not self.is_alive() or run(observer, state) == (("Waiting for row lock",),))
        assert self.is_alive(), f"{sql}: did not wait: {self.result}"

    def run(self):
        self.result = error_of(self.connection, self.sql)

    def end(self):
        self.join(10)  # The lock wait timeout is 50 s.
        assert not self.is_alive(), f"{self.sql}: still waits"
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


def test_no_night_is_booked_twice(cluster, seconds):
    fresh(cluster)
    ports, stops = cluster.sql_ports(), threading.Event()
    guests = [Guest(ports[i % len(ports)], i, stops) for i in range(CLIENTS)]
    for guest in guests:
        guest.start()
    time.sleep(seconds)
    wait_until(lambda: sum(guest.booked for guest in guests) > 50, 120)
    stops.set()
    for guest in guests:
        guest.join(30)
        assert not guest.is_alive() and guest.broken is None, f"a guest: {guest.broken}"
    twice = run(connect(cluster.port), "SELECT room, night, COUNT(*) FROM stay GROUP BY room, night HAVING COUNT(*) > 1")
    booked = sum(guest.booked for guest in guests)
    print(f"  {booked} nights booked, {sum(guest.deadlocks for guest in guests)} deadlocks, the longest try "
          f"{max(guest.slowest_ms for guest in guests):.0f} ms")
    assert not twice, f"booked twice: {twice}"
    assert booked > 50, f"only {booked} nights were booked"


def test_a_range_lock_ends_with_its_owner(cluster):
    """An INSERT waits for a locked range. Then the owner commits, is killed or disconnects, or the
    INSERT itself is killed."""
    fresh(cluster)
    insert = "INSERT INTO stay (room, night) VALUES (1, 1)"
    for how in "commit", "kill", "death", "kill of the INSERT":
        owner, other, boss = connect(cluster.port), connect(cluster.sql_ports()[-1]), connect(cluster.port)
        run(owner, "BEGIN")
        run(owner, "SELECT id FROM stay WHERE room = 1 FOR UPDATE")
        later = BlockedStatement(other, insert)
        if how == "commit":
            run(owner, "COMMIT")
        elif how == "kill":
            run(boss, f"KILL {owner.thread_id()}")
        elif how == "death":
            owner._force_close()
        else:
            run(connect(cluster.sql_ports()[-1]), f"KILL QUERY {other.thread_id()}")
        result = later.end()
        assert result == (INTERRUPTED if how == "kill of the INSERT" else None), f"{how}: {result}"
        rows = run(boss, "SELECT COUNT(*) FROM stay")[0][0]
        assert rows == (0 if how == "kill of the INSERT" else 1), f"{how}: {rows} rows"
        if how == "kill of the INSERT":
            run(owner, "COMMIT")
        run(boss, "DELETE FROM stay")


@pytest.mark.alone
def test_deadlocks_are_detected_without_a_timeout(cluster, timing):
    """Two transactions lock the same range and both insert into it. One must fail at once, and the
    other must go on."""
    fresh(cluster)
    one, two = connect(cluster.port), connect(cluster.sql_ports()[-1])
    for night in range(8):
        for client in one, two:
            run(client, "BEGIN")
            run(client, f"SELECT id FROM stay WHERE room = 1 AND night = {night} FOR UPDATE")
        insert = f"INSERT INTO stay (room, night) VALUES (1, {night})"
        first = BlockedStatement(one, insert)
        with timing.within(f"the deadlock of night {night} ends", DEADLOCK_SECONDS_MAX):
            results = {error_of(two, insert), first.end()}
        assert results == {None, DEADLOCK}, f"night {night}: {results}"
        run(one, "COMMIT")
        run(two, "COMMIT")
    assert run(one, "SELECT COUNT(*) FROM stay")[0][0] == 8, "not one stay a night"
