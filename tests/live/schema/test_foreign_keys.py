#!/usr/bin/python3
"""orphans.py [SECONDS]: children come and parents go, all at once; no child is ever without its parent.

Some insert children in transactions and alone, some delete parents (refused, with all their children, or leaving them
with NULL), some give parents and children other keys. Lookers join both in one snapshot all the time, over every path;
in the end it is looked at once more. SECONDS (12) are divided among the shapes; SEED repeats the clients' choices.

Then a foreign key is added to a table with rows, beside writers on two SQL daemons: it is refused, or there is no orphan."""
import concurrent.futures
import sys
import time

import pymysql

from bank import SECONDS, Client, Killer, clients_run  # noqa: E402
from live import Cases, Cluster, expect, wait_until

PARENTS = 30
REFUSED = {1062, 1451, 1452}
CHILDREN = {"held": "NO ACTION", "followed": "CASCADE", "freed": "SET NULL"}
ORPHANS = ["SELECT COUNT(*) FROM {0} c LEFT JOIN parent p ON p.id = c.pid WHERE c.pid IS NOT NULL AND p.id IS NULL",
           "SELECT COUNT(*) FROM {0} WHERE pid IS NOT NULL AND pid NOT IN (SELECT id FROM parent)"]


class Relative(Client):
    """What a foreign key refuses is no fault."""

    def turn(self):
        try:
            self.work()
        except pymysql.err.Error as error:
            if error.args[0] not in REFUSED:
                raise
            self.bank.count(f"refused {error.args[0]}")
            self.changed("ROLLBACK")

    def parent(self):
        return self.random.randrange(PARENTS)

    def table(self):
        return self.random.choice(list(CHILDREN))


class Planter(Relative):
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


class Pruner(Relative):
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


class Looker(Relative):
    def work(self):
        self.changed("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        for table in CHILDREN:
            sql = self.random.choice(ORPHANS).format(table)
            count = self.value(sql)
            if count != 0:
                self.bank.breaks(f"{count} orphans: {sql}")
        self.changed("COMMIT")


def orphans_run(c, kinds, has_kills, seconds):
    c.mysql("CREATE DATABASE bank; USE bank; CREATE TABLE parent (id INT PRIMARY KEY);"
            + "".join(f"CREATE TABLE {name} (id BIGINT PRIMARY KEY, pid INT, FOREIGN KEY (pid) REFERENCES parent (id)"
                      f" ON DELETE {action} ON UPDATE {action});" for name, action in CHILDREN.items())
            + f"INSERT INTO parent VALUES {', '.join(f'({i})' for i in range(PARENTS))}")
    bank = clients_run(c, kinds, has_kills, seconds)
    for table in CHILDREN:
        for sql in ORPHANS:
            expect(c.mysql(f"USE bank; {sql.format(table)}").split() == ["COUNT(*)", "0"], f"orphans in {table}")
        c.mysql(f"USE bank; SELECT * FROM {table} FOR UPDATE NOWAIT")
    expect(bank.counts.get("Planter", 0) > 10 and bank.counts.get("Pruner", 0) > 10, "nothing was done")


# ---- a key that comes ----

ADD = "ALTER TABLE kid ADD CONSTRAINT late FOREIGN KEY (pid) REFERENCES parent (id) ON DELETE CASCADE, LOCK = NONE"
KIDS = 10000


class Session:
    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="late", autocommit=True,
                                          read_timeout=30)

    def error(self, *statements):
        """The number of the first one that fails; None: none does."""
        try:
            for sql in statements:
                self.connection.query(sql)
        except pymysql.err.Error as error:
            return error.args[0]
        return None

    def do(self, *statements):
        error = self.error(*statements)
        expect(error is None, f"{error}: {statements}")

    def value(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[-1]

    def is_refused(self):
        """Whether the key refuses an orphan; none is left."""
        error = self.error("BEGIN", "INSERT INTO kid VALUES (-1, -1)")
        self.do("ROLLBACK")
        return error == 1452

    def has_nothing(self):
        return "late" not in self.value("SHOW CREATE TABLE kid") and not self.is_refused()


class Late:
    """Tables without the key, and sessions of both SQL daemons; the ALTER is asked of the second."""

    def __init__(self, c):
        self.c, self.ports = c, c.sql_ports()
        self.pool = concurrent.futures.ThreadPoolExecutor(8)
        c.mysql("CREATE DATABASE late; USE late; CREATE TABLE parent (id INT PRIMARY KEY);"
                "CREATE TABLE kid (id INT PRIMARY KEY, pid INT);"
                f"INSERT INTO parent VALUES {', '.join(f'({i})' for i in range(PARENTS))};"
                f"INSERT INTO kid VALUES {', '.join(f'({i}, {i % PARENTS})' for i in range(KIDS))}")
        self.old, self.other = Session(self.ports[0]), Session(self.ports[0])

    def add(self, *settings):
        """Once the key refuses; what the ALTER will say."""
        self.requester = Session(self.ports[1])
        self.requester.do(*settings)
        outcome = self.pool.submit(self.requester.error, ADD)
        expect(wait_until(self.other.is_refused, 10), "the key refuses nothing")
        return outcome

    def add_waiting(self):
        """The same once the ALTER waits for its metadata lock."""
        outcome = self.pool.submit(Session(self.ports[1]).error, ADD)
        waiting = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"
        expect(wait_until(lambda: self.other.value(waiting) == 1, 10), "the ALTER does not wait")
        return outcome

    def orphans(self):
        return self.other.value(ORPHANS[0].format("kid"))


def old_transactions(late):
    """They have written without a look at the key, and end when it is known."""
    old, other = late.old, late.other
    old.do("ALTER TABLE kid ADD KEY own (pid)")
    for unchecked, mending in [(f"INSERT INTO kid VALUES ({KIDS}, {PARENTS})", f"DELETE FROM kid WHERE id = {KIDS}"),
                               ("DELETE FROM parent WHERE id = 1", "INSERT INTO parent VALUES (1)")]:
        old.do("BEGIN", unchecked)
        is_key_known = "parent" in unchecked  # a transaction that has used the child is waited for before the key comes
        outcome = late.add() if is_key_known else late.add_waiting()
        other.do("SET innodb_lock_wait_timeout = 1", "UPDATE kid SET pid = 3 WHERE id = 0", "UPDATE kid SET pid = 0 WHERE id = 0",
                 "INSERT INTO parent VALUES (-2)", "DELETE FROM parent WHERE id = -2")
        if is_key_known:
            expect(other.error("DELETE FROM parent WHERE id = 2") == 1451, "a key that may go again has an action")
        expect("late" not in other.value("SHOW CREATE TABLE kid"), "a key that may go again is shown")
        expect(not outcome.done(), f"{unchecked} is not waited for")
        old.do("COMMIT")
        expect(outcome.result() == 1452, f"behind {unchecked}: {outcome.result()}")
        expect(other.has_nothing(), "something is left of a key that failed")
        other.do(mending)
    old.do("ALTER TABLE kid DROP KEY own")
    expect(other.value("SELECT COUNT(*) FROM kid") == KIDS, "rows are gone")


def write_beside(port, number, outcomes):
    """Parents come, get a child and go, until the ALTER is over. The careless leave the child. The longest wait."""
    session, longest, key = Session(port), 0, 10**6 * (number + 1)
    while not outcomes or not outcomes[0].done():
        key += 1
        is_careless = number >= 4 and outcomes
        for sql in [f"INSERT INTO parent VALUES ({key})", f"INSERT INTO kid VALUES ({key}, {key})",
                    f"DELETE FROM kid WHERE id = {-key if is_careless else key}", f"DELETE FROM parent WHERE id = {key}"]:
            start = time.monotonic()
            error = session.error(sql)
            longest = max(longest, time.monotonic() - start)
            expect(error is None or (error == 1451 and is_careless), f"{error}: {sql}")
    return longest


def writers(late):
    for numbers in [range(4), range(2, 6), range(3, 5)]:
        outcomes = []
        waits = [late.pool.submit(write_beside, late.ports[n % 2], n, outcomes) for n in numbers]
        time.sleep(0.1)
        outcomes.append(late.pool.submit(Session(late.ports[1]).error, ADD))
        error, longest = outcomes[0].result(), max(wait.result() for wait in waits)
        print(f"     ALTER {error}, {late.orphans()} orphans, longest write {longest * 1000:.0f} ms", flush=True)
        expect(error is None or (error == 1452 and numbers[-1] >= 4), f"the ALTER says {error}")
        expect((error is None) == (late.orphans() == 0), f"the ALTER says {error} of {late.orphans()} orphans")
        expect(longest < 1, "a writer was held up")  # of a busy machine; old_transactions() shows that nobody waits
        if error is None:
            late.other.do("ALTER TABLE kid DROP FOREIGN KEY late, DROP KEY late")
        expect(late.other.has_nothing(), "something is left")
        late.other.do(f"DELETE FROM kid WHERE id >= {KIDS}", f"DELETE FROM parent WHERE id >= {PARENTS}")


def ended_early(late):
    """The key and its index are there, and an open transaction keeps the proof from beginning."""
    late.old.do("BEGIN", "INSERT INTO parent VALUES (-3)")
    for settings, end, errors in [([], lambda: late.other.do(f"KILL QUERY {late.requester.connection.thread_id()}"), {1317}),
                                  (["SET lock_wait_timeout = 1"], lambda: None, {1205}),
                                  ([], lambda: late.c.tool("kill", "sql2"), {2006, 2013})]:
        outcome = late.add(*settings)
        end()
        expect(outcome.result() in errors, f"{outcome.result()} is not of {errors}")
        expect(wait_until(late.other.has_nothing, 10), f"something is left behind {errors}")
    late.old.do("COMMIT", ADD, "DELETE FROM parent WHERE id = 2")
    expect(late.orphans() == 0, "orphans")


def main():
    cases = Cases()
    kinds = [Planter] * 6 + [Pruner] * 3 + [Looker] * 2
    pool = ["--storage", "2", "--replicas", "2", "--sql", "2"]
    seconds = SECONDS if len(sys.argv) > 1 else 12
    for name, more, has_kills, options in [("embedded", [], False, ["--embedded"]),
                                           ("replicated pool", [], False, pool),
                                           ("replicated pool, statements killed", [Killer], False, pool),
                                           ("replicated pool with kills", [], True, pool)]:
        with Cluster(*options) as c:
            cases.run(name, orphans_run, c, kinds + more, has_kills, seconds * (0.4 if has_kills else 0.2))
            if name == "replicated pool":
                late = Late(c)
                cases.run("a new key waits for older transactions, and nobody for it", old_transactions, late)
                cases.run("a new key beside writers", writers, late)
                cases.run("a new key whose ALTER is killed, is late, or loses its daemon", ended_early, late)
    cases.end()


if __name__ == "__main__":
    main()
