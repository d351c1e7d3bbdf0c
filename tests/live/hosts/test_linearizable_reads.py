"""Tests that reads by key are linearizable on every host, while hosts are cut off, paused and killed (T10, T15 to T17).
Each of three hosts has a primary and two backups, so each fault meets both a lease and loans.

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
from live import wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]
DATA_HOSTS = (1, 2, 3)
CONTROLLER_PORT = 7400
KEY_COUNT = 6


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


def leader_of(host):
    """Returns the number of the leading controller's host and that controller's report, as this host sees them."""
    for node in host.status()["nodes"]:
        if node["detail"].get("meta", {}).get("state") == "leading":
            return int(node["host"].split(".")[2]), node["detail"]["meta"]
    return None, {"nodes": [], "shards": []}


def settled_leader_of(host):
    """Works like leader_of, but waits out an election, or a controller that is too busy to answer."""
    answers = []
    assert wait_until(lambda: answers.append(leader_of(host)) or answers[-1][0] is not None, 60)
    return answers[-1]


def in_sync_stores(host):
    """Returns {shard: the names of its in-sync replicas, with the primary first}."""
    _, report = leader_of(host)
    names = {node["node"]: node["name"] for node in report["nodes"]}
    return {shard["shard"]: [names[node] for node in sorted(shard["in_sync"], key=lambda node: node != shard["primary"])]
            for shard in report["shards"]}


def backup_read_count(host):
    return sum(shard["backup_reads"] for node in host.status()["nodes"] if node["name"] == f"store{host.number}"
               for shard in node["detail"]["store"]["shards"])


def pids_of(host, *kinds):
    return [str(node["pid"]) for node in host.status()["nodes"] if node["name"] in {f"{kind}{host.number}" for kind in kinds}]


@contextlib.contextmanager
def paused(host, pids):
    host.run("sh", "-c", f"kill -STOP {' '.join(pids)}")
    try:
        yield
    finally:
        host.run("sh", "-c", f"kill -CONT {' '.join(pids)}")


@contextlib.contextmanager
def cut_from_the_controllers(hosts, number):
    """The host goes on renewing its leases and loans, and its own SQL daemon does not learn of the failover."""
    with paused(hosts[number], pids_of(hosts[number], "meta")):
        for other in set(DATA_HOSTS) - {number}:
            hosts.add_rule(number, other, f"ipproto tcp dport {CONTROLLER_PORT} blackhole")
            hosts.add_rule(other, number, f"ipproto tcp sport {CONTROLLER_PORT} blackhole")
        try:
            yield
        finally:
            hosts.heal()


@contextlib.contextmanager
def cut_from_all(hosts, number):
    hosts.cut(number, *set(DATA_HOSTS) - {number})
    try:
        yield
    finally:
        hosts.heal()


def pause(hosts, number):
    return paused(hosts[number], pids_of(hosts[number], "store", "sql"))


@contextlib.contextmanager
def kill(hosts, number):
    """The supervisors are paused, so that the daemons stay dead."""
    host = hosts[number]
    pids = pids_of(host, "store", "sql", "meta")
    with paused(host, [host.run("cut", "-d", " ", "-f", "4", f"/proc/{pid}/stat").strip() for pid in pids]):
        host.run("sh", "-c", f"kill -KILL {' '.join(pids)}")
        yield


def test_no_read_is_stale():
    with Hosts(len(DATA_HOSTS)) as hosts:
        hosts[1].tool("up", "--background", "--address", hosts[1].address, "--storage", "1", "--replicas", "1", "--shards", "3",
                      "--sql", "1", "--memory", "192M", "--trust-clocks")
        hosts[1].tool("scale", "--pause")
        for number in DATA_HOSTS[1:]:
            hosts[number].join(hosts[1].invite())
        hosts[1].tool("replicas", "3")
        hosts[1].tool("scale", "--resume")
        assert hosts.await_etcd()
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.counters (id INT PRIMARY KEY, n INT NOT NULL)",
                    "INSERT INTO d.counters VALUES " + ", ".join(f"({key}, 0)" for key in range(KEY_COUNT))):
            hosts[1].query(sql)
        with Counters(hosts) as counters:
            for fault in (cut_from_the_controllers, pause, cut_from_all, kill, cut_from_the_controllers):
                assert wait_until(lambda: {len(names) for names in in_sync_stores(hosts[1]).values()} == {len(DATA_HOSTS)}, 120)
                counters.await_progress(DATA_HOSTS)
                leader, _ = settled_leader_of(hosts[1])
                primaries = [int(names[0].removeprefix("store")) for _, names in sorted(in_sync_stores(hosts[1]).items())]
                number = next(number for number in (*primaries, *DATA_HOSTS) if number != leader)
                assert set(primaries) == {number} or wait_until(lambda: backup_read_count(hosts[number]) > 0)
                with fault(hosts, number):
                    assert wait_until(lambda: f"store{number}" not in sum(in_sync_stores(hosts[leader]).values(), []), 60)
                    counters.await_progress(set(DATA_HOSTS) - {number})
            counters.await_progress(DATA_HOSTS)
        assert not counters.wrong, f"FINDING wrong data: {counters.wrong[:5]}"
