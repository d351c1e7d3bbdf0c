"""Runs concurrent clients against the database `bank`, optionally while statements or daemons are
killed. The tests of isolation and of foreign keys subclass Client."""
import collections
import random
import threading
import time

import pymysql

from live import expect, wait_until

REFUSED = {1213, 1205}  # ER_LOCK_DEADLOCK, ER_LOCK_WAIT_TIMEOUT
INTERRUPTED, NO_SUCH_THREAD = 1317, 1094
LOST = {0, 1053, 2003, 2006, 2013, 2055}  # A killed connection gets ER_SERVER_SHUTDOWN (1053), as in MySQL.
KILL_EACH_SECONDS = 1.5


class Workload:
    """The state that the clients share: the outcome of each transaction, and the violations found
    so far."""

    def __init__(self, ports, may_lose_connections, seed):
        self.ports, self.may_lose_connections, self.seed = ports, may_lose_connections, seed
        self.stops = threading.Event()
        self.lock = threading.Lock()
        self.violations, self.counts = [], {}
        self.acknowledged, self.refused = set(), set()
        self.counted = collections.Counter()  # The acknowledged increments of each counter.
        self.unsure = collections.Counter()  # The increments whose COMMIT got no answer.

    def violation(self, text):
        with self.lock:
            self.violations.append(text)
        print("BROKEN", text, flush=True)

    def count(self, what):
        with self.lock:
            self.counts[what] = self.counts.get(what, 0) + 1


class Client(threading.Thread):
    """Calls turn() repeatedly, and handles the errors that any statement may get."""

    def __init__(self, workload, number):
        super().__init__(daemon=True)
        self.workload, self.number = workload, number
        self.random = random.Random(workload.seed * 1000 + number)
        self.connection = None
        self.next = number * 10**7

    def connect(self):
        port = self.workload.ports[self.number % len(self.workload.ports)]
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="bank", autocommit=True,
                                          read_timeout=60)
        self.on_connect()

    def on_connect(self):
        pass

    def execute(self, cursor, sql):
        """Repeats the statement if it is interrupted, because KILL QUERY undoes only that
        statement."""
        while True:
            try:
                return cursor.execute(sql)
            except pymysql.err.OperationalError as error:
                if error.args[0] != INTERRUPTED:
                    raise
                self.workload.count("interrupted")

    def rows(self, sql):
        with self.connection.cursor() as cursor:
            self.execute(cursor, sql)
            return cursor.fetchall()

    def changed(self, sql):
        with self.connection.cursor() as cursor:
            return self.execute(cursor, sql)

    def value(self, sql):
        return self.rows(sql)[0][0]

    def on_error(self, number):
        """Called after a failed turn. After a lost connection the outcome is unknown, and any other
        error means that the statement had no effect."""

    def run(self):
        while not self.workload.stops.is_set():
            try:
                if self.connection is None:
                    self.connect()
                self.turn()
                self.workload.count(type(self).__name__)
            except pymysql.err.Error as error:
                self.failed(error.args[0], str(error))
            except (OSError, AttributeError) as error:
                self.failed(0, str(error))

    def failed(self, number, text):
        self.workload.count(f"error {number}")
        self.on_error(number)
        if number not in REFUSED and not (self.workload.may_lose_connections and number in LOST):
            self.workload.violation(f"{type(self).__name__}: unexpected {text}")
        if number in REFUSED:
            self.changed_quietly("ROLLBACK")
        if number in LOST:
            self.connection = None
            time.sleep(0.05)

    def changed_quietly(self, sql):
        try:
            self.changed(sql)
        except (pymysql.err.Error, OSError, AttributeError):
            self.connection = None


class Killer(Client):
    """Sends KILL QUERY to a random running statement, and occasionally KILL CONNECTION."""

    def turn(self):
        time.sleep(self.random.random() * 0.02)
        running = [row[0] for row in self.rows("SHOW PROCESSLIST") if row[4] == "Query" and row[0] != self.connection.thread_id()]
        if not running:
            return
        way = "KILL" if self.random.random() < 0.03 else "KILL QUERY"
        try:
            self.changed(f"{way} {self.random.choice(running)}")
        except pymysql.err.Error as error:
            if error.args[0] != NO_SUCH_THREAD:
                raise


def kill_now_and_then(cluster, workload, until):
    """Kills or pauses one daemon at a time, and waits until the cluster has recovered before the
    next fault."""
    rng = random.Random(workload.seed)
    nodes = [node["name"] for node in cluster.status() if node["name"].startswith("store")] * 2 + ["sql2"]
    while time.monotonic() + KILL_EACH_SECONDS < until:
        time.sleep(KILL_EACH_SECONDS * (0.5 + rng.random() / 2))
        victim = rng.choice(nodes)
        way = rng.choice(["kill", "pause"])
        cluster.tool(way, victim)
        workload.count(f"{way} of a node")
        time.sleep(0.3)
        cluster.tool("start" if way == "kill" else "resume", victim)
        while not all(node.get("state") in (None, "ready", "up", "serving", "live") for node in cluster.status()):
            time.sleep(0.1)
        time.sleep(0.7)


def run_clients(cluster, kinds, has_kills, seconds, seed, is_enough):
    """Runs one client of each class in `kinds` for `seconds`, and returns their shared state. On a
    slow machine the clients go on until is_enough(state) is true. With `has_kills`, daemons are
    killed and paused meanwhile."""
    ports = [int(node["address"].rsplit(":", 1)[1]) for node in cluster.status() if node["name"].startswith("sql")] or [cluster.port]
    workload = Workload(ports, has_kills or Killer in kinds, seed)
    clients = [kind(workload, 1 + i) for i, kind in enumerate(kinds)]
    until = time.monotonic() + seconds
    for client in clients:
        client.start()
    if has_kills:
        kill_now_and_then(cluster, workload, until)
    time.sleep(max(0, until - time.monotonic()))
    wait_until(lambda: is_enough(workload), 120)
    workload.stops.set()
    for client in clients:
        client.join(120)
        expect(not client.is_alive(), f"a {type(client).__name__} hangs")
    print("     " + ", ".join(f"{what} {count}" for what, count in sorted(workload.counts.items())), flush=True)
    expect(not workload.violations, f"{len(workload.violations)} broken promises, first: {workload.violations[:1]}")
    return workload
