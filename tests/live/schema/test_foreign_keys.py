"""Tests that concurrent writers never leave a child row without its parent.

Some clients insert children. Others delete parents or change keys, under NO ACTION, CASCADE and SET
NULL. Readers continuously search one snapshot for orphans. --seconds is divided among the
deployments, and --seed repeats the clients' choices.

The remaining tests add a foreign key to a table that has rows, while two SQL daemons write to it.
Either the ALTER TABLE fails, or the table has no orphan.
"""
import concurrent.futures
import time

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from timing import since
from workload import Client, Killer, run_clients

SECONDS = 12
PARENTS = 30
REFUSED = {1062, 1451, 1452}
CHILDREN = {"held": "NO ACTION", "followed": "CASCADE", "freed": "SET NULL"}
ORPHANS = ["SELECT COUNT(*) FROM {0} c LEFT JOIN parent p ON p.id = c.pid WHERE c.pid IS NOT NULL AND p.id IS NULL",
           "SELECT COUNT(*) FROM {0} WHERE pid IS NOT NULL AND pid NOT IN (SELECT id FROM parent)"]


class ForeignKeyClient(Client):
    """A client for which a foreign key violation is an expected outcome."""

    def turn(self):
        try:
            self.work()
        except pymysql.err.Error as error:
            if error.args[0] not in REFUSED:
                raise
            self.workload.count(f"refused {error.args[0]}")
            self.changed("ROLLBACK")

    def parent(self):
        return self.random.randrange(PARENTS)

    def table(self):
        return self.random.choice(list(CHILDREN))


class ChildWriter(ForeignKeyClient):
    def insert(self):
        self.next += 10
        rows = ", ".join(f"({self.next + i}, {self.parent()})" for i in range(self.random.choice([1, 1, 1, 3])))
        self.changed(f"INSERT INTO {self.table()} VALUES {rows}")

    def work(self):
        if self.random.random() < 0.5:
            return self.insert()
        self.changed(f"SET TRANSACTION ISOLATION LEVEL {self.random.choice(['READ COMMITTED', 'REPEATABLE READ'])}")
        self.changed("BEGIN")
        for _ in range(self.random.randint(1, 4)):
            self.insert()
        if self.random.random() < 0.3:
            self.changed(f"UPDATE {self.table()} SET pid = {self.parent()} WHERE pid = {self.parent()} LIMIT 5")
        self.changed(self.random.choice(["COMMIT", "COMMIT", "COMMIT", "ROLLBACK"]))


class ParentWriter(ForeignKeyClient):
    def work(self):
        which = self.parent()
        if self.random.random() < 0.7:
            self.changed(f"DELETE FROM held WHERE pid = {which}")
        way = self.random.random()
        if way < 0.5:
            self.changed(f"DELETE FROM parent WHERE id = {which}")
        elif way < 0.7:
            self.changed("BEGIN")
            self.changed(f"DELETE FROM parent WHERE id IN ({which}, {self.parent()})")
            self.changed(self.random.choice(["COMMIT", "ROLLBACK"]))
        else:
            self.changed(f"UPDATE parent SET id = {self.parent()} WHERE id = {which}")
        self.changed(f"INSERT IGNORE INTO parent VALUES ({which}), ({self.parent()}), ({self.parent()})")


class Reader(ForeignKeyClient):
    def work(self):
        self.changed("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        for table in CHILDREN:
            sql = self.random.choice(ORPHANS).format(table)
            count = self.value(sql)
            if count != 0:
                self.workload.violation(f"{count} orphans: {sql}")
        self.changed("COMMIT")


def is_enough(workload):
    return workload.counts.get("ChildWriter", 0) > 10 and workload.counts.get("ParentWriter", 0) > 10


def run_workload(cluster, kinds, has_kills, seconds, seed):
    cluster.mysql("CREATE DATABASE bank; USE bank; CREATE TABLE parent (id INT PRIMARY KEY);"
            + "".join(f"CREATE TABLE {name} (id BIGINT PRIMARY KEY, pid INT, FOREIGN KEY (pid) REFERENCES parent (id)"
                      f" ON DELETE {action} ON UPDATE {action});" for name, action in CHILDREN.items())
            + f"INSERT INTO parent VALUES {', '.join(f'({i})' for i in range(PARENTS))}")
    workload = run_clients(cluster, kinds, has_kills, seconds, seed, is_enough)
    for table in CHILDREN:
        for sql in ORPHANS:
            assert cluster.mysql(f"USE bank; {sql.format(table)}").split() == ["COUNT(*)", "0"], f"orphans in {table}"
        cluster.mysql(f"USE bank; SELECT * FROM {table} FOR UPDATE NOWAIT")
    assert is_enough(workload), "the clients did too little"


# Each deployment has its options, its additional clients, and a flag that says whether daemons are killed.
DEPLOYMENTS = {
    "embedded": (EMBEDDED, [], False),
    "replicated": ((*REPLICATED, "--sql", "2"), [], False),
    "replicated-statements-killed": ((*REPLICATED, "--sql", "2"), [Killer], False),
    "replicated-daemons-killed": ((*REPLICATED, "--sql", "2"), [], True),
}


@pytest.mark.parametrize("deployment", DEPLOYMENTS)
@pytest.mark.real_timeouts
def test_no_child_loses_its_parent(deployment, seconds, seed):
    options, more, has_kills = DEPLOYMENTS[deployment]
    with Cluster(*options) as cluster:
        kinds = [ChildWriter] * 6 + [ParentWriter] * 3 + [Reader] * 2 + more
        run_workload(cluster, kinds, has_kills, seconds * (0.4 if has_kills else 0.2), seed)


# ---- adding a foreign key ----

ADD = "ALTER TABLE kid ADD CONSTRAINT late FOREIGN KEY (pid) REFERENCES parent (id) ON DELETE CASCADE, LOCK = NONE"
KIDS = 10000


class Session:
    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="late", autocommit=True,
                                          read_timeout=30)

    def error(self, *statements):
        """Returns the error number of the first statement that fails, or None."""
        try:
            for sql in statements:
                self.connection.query(sql)
        except pymysql.err.Error as error:
            return error.args[0]
        return None

    def do(self, *statements):
        error = self.error(*statements)
        assert error is None, f"{error}: {statements}"

    def value(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[-1]

    def is_refused(self):
        """Returns whether the foreign key rejects an orphan. The attempt is rolled back."""
        error = self.error("BEGIN", "INSERT INTO kid VALUES (-1, -1)")
        self.do("ROLLBACK")
        return error == 1452

    def sees_new_key(self):
        """Returns whether an ALTER TABLE has announced the foreign key, and has not validated it yet."""
        return self.value("SELECT COUNT(*) FROM performance_schema.metadata_locks "
                          "WHERE object_name = 'parent' AND lock_type = 'SHARED_UPGRADABLE'") > 0

    def has_nothing(self):
        return "late" not in self.value("SHOW CREATE TABLE kid") and not self.is_refused()


class NewKey:
    """Tables that do not have the foreign key yet, and sessions on both SQL daemons. The second
    daemon runs the ALTER TABLE."""

    def __init__(self, cluster):
        self.cluster, self.ports = cluster, cluster.sql_ports()
        self.pool = concurrent.futures.ThreadPoolExecutor(8)
        cluster.mysql("CREATE DATABASE late; USE late; CREATE TABLE parent (id INT PRIMARY KEY);"
                "CREATE TABLE kid (id INT PRIMARY KEY, pid INT);"
                f"INSERT INTO parent VALUES {', '.join(f'({i})' for i in range(PARENTS))};"
                f"INSERT INTO kid VALUES {', '.join(f'({i}, {i % PARENTS})' for i in range(KIDS))}")
        self.old, self.other = Session(self.ports[0]), Session(self.ports[0])

    def add(self, *settings):
        """Starts the ALTER TABLE and waits until it has announced the new key. Returns a future of
        the statement's error number."""
        self.requester = Session(self.ports[1])
        self.requester.do(*settings)
        outcome = self.pool.submit(self.requester.error, ADD)
        assert wait_until(self.other.sees_new_key), "the key is not announced"
        return outcome

    def add_waiting(self):
        """Like add(), but returns as soon as the ALTER TABLE waits for its metadata lock."""
        outcome = self.pool.submit(Session(self.ports[1]).error, ADD)
        waiting = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"
        assert wait_until(lambda: self.other.value(waiting) == 1), "the ALTER does not wait"
        return outcome

    def orphans(self):
        return self.other.value(ORPHANS[0].format("kid"))


@pytest.fixture(scope="module")
def new_key():
    with Cluster(*REPLICATED, "--sql", "2") as cluster:
        yield NewKey(cluster)


def test_a_new_key_waits_for_older_transactions(new_key):
    """The older transactions wrote without checking the key, and they commit after the key has been
    announced. Other writers must not wait."""
    old, other = new_key.old, new_key.other
    old.do("ALTER TABLE kid ADD KEY own (pid)")
    for unchecked, mending in [(f"INSERT INTO kid VALUES ({KIDS}, {PARENTS})", f"DELETE FROM kid WHERE id = {KIDS}"),
                               ("DELETE FROM parent WHERE id = 1", "INSERT INTO parent VALUES (1)")]:
        old.do("BEGIN", unchecked)
        is_key_known = "parent" in unchecked  # ALTER first waits for transactions that used the child.
        outcome = new_key.add() if is_key_known else new_key.add_waiting()
        other.do("SET innodb_lock_wait_timeout = 1", "UPDATE kid SET pid = 3 WHERE id = 0", "UPDATE kid SET pid = 0 WHERE id = 0",
                 "INSERT INTO parent VALUES (-2)", "DELETE FROM parent WHERE id = -2")
        if is_key_known:
            other.do("DELETE FROM parent WHERE id = 2", "INSERT INTO parent VALUES (2)")  # This must not cascade.
        assert "late" not in other.value("SHOW CREATE TABLE kid"), "a key that may go again is shown"
        assert not outcome.done(), f"{unchecked} is not waited for"
        old.do("COMMIT")
        assert outcome.result() == 1452, f"after {unchecked}: {outcome.result()}"
        assert other.has_nothing(), "something is left of a key that failed"
        other.do(mending)
    old.do("ALTER TABLE kid DROP KEY own")
    assert other.value("SELECT COUNT(*) FROM kid") == KIDS, "rows are gone"


def write_meanwhile(port, number, outcomes):
    """Inserts and deletes parents and children until the ALTER TABLE ends, and returns the span of each
    statement. Writers with a number of 4 or more try to leave orphans."""
    session, spans, key = Session(port), [], 10**6 * (number + 1)
    while not outcomes or not outcomes[0].done():
        key += 1
        is_careless = number >= 4 and outcomes
        for sql in [f"INSERT INTO parent VALUES ({key})", f"INSERT INTO kid VALUES ({key}, {key})",
                    f"DELETE FROM kid WHERE id = {-key if is_careless else key}", f"DELETE FROM parent WHERE id = {key}"]:
            start = time.monotonic()
            error = session.error(sql)
            spans.append(since(start))
            assert error is None, f"{error}: {sql}"
    return spans


@pytest.mark.alone
def test_a_new_key_with_concurrent_writers(new_key, timing):
    for numbers in [range(4), range(2, 6), range(3, 5)]:
        outcomes = []
        waits = [new_key.pool.submit(write_meanwhile, new_key.ports[n % 2], n, outcomes) for n in numbers]
        time.sleep(0.1)
        outcomes.append(new_key.pool.submit(Session(new_key.ports[1]).error, ADD))
        error, spans = outcomes[0].result(), [span for wait in waits for span in wait.result()]
        print(f"     ALTER {error}, {new_key.orphans()} orphans", flush=True)
        assert error is None or (error == 1452 and numbers[-1] >= 4), f"the ALTER says {error}"
        assert (error is None) == (new_key.orphans() == 0), f"the ALTER says {error} of {new_key.orphans()} orphans"
        timing.expect("a write during the ALTER", 1, spans)
        if error is None:
            new_key.other.do("ALTER TABLE kid DROP FOREIGN KEY late, DROP KEY late")
        assert new_key.other.has_nothing(), "something is left"
        new_key.other.do(f"DELETE FROM kid WHERE id >= {KIDS}", f"DELETE FROM parent WHERE id >= {PARENTS}")


def test_an_interrupted_alter_leaves_no_key(new_key):
    """An open transaction delays the validation of the key. The ALTER TABLE is then killed, times
    out, or loses its daemon."""
    new_key.old.do("BEGIN", "INSERT INTO parent VALUES (-3)")
    for settings, end, errors in [([], lambda: new_key.other.do(f"KILL QUERY {new_key.requester.connection.thread_id()}"), {1317}),
                                  (["SET lock_wait_timeout = 1"], lambda: None, {1205}),
                                  ([], lambda: new_key.cluster.tool("kill", "sql2"), {2006, 2013})]:
        outcome = new_key.add(*settings)
        end()
        assert outcome.result() in errors, f"{outcome.result()} is not of {errors}"
        assert wait_until(new_key.other.has_nothing), f"something is left behind {errors}"
    new_key.old.do("COMMIT", ADD, "DELETE FROM parent WHERE id = 2")
    assert new_key.orphans() == 0, "orphans"
