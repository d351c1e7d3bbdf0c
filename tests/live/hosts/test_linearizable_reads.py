"""Tests that reads by key are linearizable on every host, while the primaries' hosts are cut off, paused and killed (T10, T15).

Each key is a counter that only rises. Its reads are then linearizable if none is below a value that any client had written or read
before the read began, and none is above the values that had been sent when it ended.
"""
import contextlib
import itertools
import threading
import time

import pymysql
import pytest

from hosts import Hosts, needs_hosts
from live import paused, wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]
CONTROLLER_HOST, DATA_HOSTS = 1, (2, 3, 4)
KEY_COUNT = 6
SYSTEM_SHARD = 1


class Counters:
    """A writer and two readers on each host. One reader takes snapshots, and the other reads the newest versions."""

    def __init__(self, hosts):
        self.lock, self.is_over, self.wrong = threading.Lock(), False, []
        self.known, self.sent = [0] * KEY_COUNT, [0] * KEY_COUNT
        actions = (self.write, self.read_newest, self.read_at_snapshot)
        self.success_counts = dict.fromkeys(itertools.product(DATA_HOSTS, actions), 0)
        self.threads = [threading.Thread(target=self.run, args=(hosts[number], number, action)) for number, action in self.success_counts]

    def learn(self, key, value):
        with self.lock:
            self.known[key] = max(self.known[key], value)

    def write(self, cursor, key):
        with self.lock:
            self.sent[key] += 1
            value = self.sent[key]
        cursor.execute("UPDATE counters SET n = GREATEST(n, %s) WHERE id = %s", (value, key))
        self.learn(key, value)

    def read_newest(self, cursor, key, least=None):
        least = self.known[key] if least is None else least
        cursor.execute("SELECT n FROM counters WHERE id = %s", (key,))
        (value,) = cursor.fetchone()
        if not least <= value <= self.sent[key]:
            self.wrong.append(f"key {key} was read as {value}, but must be from {least} to {self.sent[key]}")
        self.learn(key, value)

    def read_at_snapshot(self, cursor, key):
        least = self.known[key]
        cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        self.read_newest(cursor, key, least)
        cursor.execute("COMMIT")

    def run(self, host, number, action):
        keys = itertools.cycle(range(KEY_COUNT))
        while not self.is_over:
            time.sleep(0.02)
            with contextlib.suppress(pymysql.MySQLError), host.connect(database="d") as connection, connection.cursor() as cursor:
                while not self.is_over:
                    action(cursor, next(keys))
                    self.success_counts[number, action] += 1
                    time.sleep(0.002)

    def await_progress(self, numbers):
        """Waits until each client of these hosts has reached every key."""
        before = dict(self.success_counts)
        assert wait_until(lambda: all(self.success_counts[client] > count + KEY_COUNT for client, count in before.items() if client[0] in numbers))

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over = True
        for thread in self.threads:
            thread.join()


@contextlib.contextmanager
def cut_from_the_controller(hosts, number, _store):
    """The primary goes on renewing its lease, and its own SQL daemon does not learn of the failover."""
    hosts.cut(number, CONTROLLER_HOST)
    try:
        yield
    finally:
        hosts.heal()


@contextlib.contextmanager
def cut_from_all(hosts, number, _store):
    hosts.cut(number, *{CONTROLLER_HOST, *DATA_HOSTS} - {number})
    try:
        yield
    finally:
        hosts.heal()


def pause(hosts, number, store):
    return paused([hosts[number].pid(store), hosts[number].pid(store.replace("store", "sql"))])


@contextlib.contextmanager
def kill(hosts, number, store):
    hosts[number].kill(store)
    yield
    hosts[number].start(store)


def test_no_read_is_stale():
    with Hosts(4) as hosts:
        hosts.start_cluster(stores=DATA_HOSTS, sql=DATA_HOSTS)
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.counters (id INT PRIMARY KEY, n INT NOT NULL)",
                    "INSERT INTO d.counters VALUES " + ", ".join(f"({key}, 0)" for key in range(KEY_COUNT))):
            hosts[DATA_HOSTS[0]].query(sql)
        with Counters(hosts) as counters:
            for fault in (cut_from_the_controller, pause, cut_from_all, kill, cut_from_the_controller):
                assert wait_until(lambda: all(len(in_sync) == len(DATA_HOSTS) for _, _, in_sync in hosts.shards().values()), 120), hosts.shards()
                counters.await_progress(DATA_HOSTS)
                store = hosts.shards()[SYSTEM_SHARD][1]
                number = DATA_HOSTS[int(store.removeprefix("store")) - 1]
                with fault(hosts, number, store):
                    assert wait_until(lambda: store not in {primary for _, primary, _ in hosts.shards().values()}), hosts.shards()
                    counters.await_progress(set(DATA_HOSTS) - {number})
            counters.await_progress(DATA_HOSTS)
        assert not counters.wrong, f"FINDING wrong data: {counters.wrong[:5]}"
