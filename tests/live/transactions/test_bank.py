"""Checks the isolation guarantees continuously while many clients transfer money, count and read.

Transfers run at READ COMMITTED and REPEATABLE READ. They use locking reads, relative updates,
savepoints, and statements that fail halfway. Every reader that sums the accounts, by any access
path, must find the initial total. At the end the balances must match the journal, and the journal
must hold every acknowledged transfer and no refused one.

Variants interrupt statements with KILL, or kill and pause daemons. --seconds is divided among the
variants. --seed repeats the clients' choices, but not their timing.
"""
import time

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster
from workload import LOST, REFUSED, Client, Killer, run_clients

SECONDS = 12
ACCOUNTS, MONEY, BRANCHES, COUNTERS = 40, 1000, 4, 3
LEVELS = ["READ COMMITTED", "REPEATABLE READ"]


class Transfer(Client):
    """Moves money between two accounts in one of several ways, and adds a row to the journal."""

    def turn(self):
        self.next += 1
        source, target = self.random.sample(range(ACCOUNTS), 2)
        amount = self.random.randint(1, 50)
        level = self.random.choice(LEVELS)
        self.changed(f"SET TRANSACTION ISOLATION LEVEL {level}")
        self.changed("BEGIN")
        way = self.random.choice([self.by_locks, self.by_locks, self.relative, self.one_statement, self.by_branch])
        way(source, target, amount)
        if self.random.random() < 0.2:
            self.detour(source)
        if level == "READ COMMITTED" and self.random.random() < 0.2:
            total = self.value(self.random.choice(Reader.PATHS))
            if total != ACCOUNTS * MONEY:
                self.workload.violation(f"with its own changes a transfer sees {total}")
        self.changed(f"INSERT INTO journal VALUES ({self.next}, {source}, {target}, {amount})")
        if self.random.random() < 0.1:
            self.changed("ROLLBACK")
            with self.workload.lock:
                self.workload.refused.add(self.next)
            return
        self.changed("COMMIT")
        with self.workload.lock:
            self.workload.acknowledged.add(self.next)
        if self.random.random() < 0.1 and not self.rows(f"SELECT 1 FROM journal WHERE id = {self.next}"):
            self.workload.violation("a session does not see what it has committed")

    def on_error(self, number):
        if number in REFUSED and self.next not in self.workload.acknowledged:
            with self.workload.lock:
                self.workload.refused.add(self.next)

    def by_locks(self, source, target, amount):
        a = self.value(f"SELECT balance FROM account WHERE id = {source} FOR UPDATE")
        b = self.value(f"SELECT balance FROM account WHERE id = {target} FOR UPDATE")
        self.changed(f"UPDATE account SET balance = {a - amount} WHERE id = {source}")
        self.changed(f"UPDATE account SET balance = {b + amount} WHERE id = {target}")

    def relative(self, source, target, amount):
        self.changed(f"UPDATE account SET balance = balance - {amount} WHERE id = {source}")
        self.changed(f"UPDATE account SET balance = balance + {amount} WHERE id = {target}")

    def one_statement(self, source, target, amount):
        changed = self.changed(f"UPDATE account SET balance = balance + IF(id = {source}, -{amount}, {amount}) "
                               f"WHERE id IN ({source}, {target})")
        if changed != 2:
            self.workload.violation(f"one statement changed {changed} rows of 2")

    def by_branch(self, source, target, amount):
        """Also moves the account to another branch, which changes an index that the readers use."""
        rows = dict(self.rows(f"SELECT id, balance FROM account WHERE id IN ({source}, {target}) FOR UPDATE"))
        branch = self.random.randrange(BRANCHES)
        self.changed(f"UPDATE account SET balance = {rows[source] - amount}, branch = {branch} WHERE id = {source}")
        self.changed(f"INSERT INTO account VALUES ({target}, 0, 0, '') ON DUPLICATE KEY UPDATE balance = balance + {amount}")

    def detour(self, source):
        """Does work that is undone again, by a savepoint or by an error in the middle of a
        statement."""
        if self.random.random() < 0.5:
            self.changed("SAVEPOINT s")
            self.changed(f"UPDATE account SET balance = balance + 777 WHERE id = {source}")
            self.changed("ROLLBACK TO SAVEPOINT s")
            return
        other = self.next + 5 * 10**6
        try:
            self.changed(f"INSERT INTO journal VALUES ({other}, 0, 0, 1000000), ({other + 1}, 0, 0, 1), (0, 0, 0, 1)")
            self.workload.violation("a duplicate key was taken")
        except pymysql.err.IntegrityError:
            pass


class Reader(Client):
    """Sums all accounts by different access paths, either in one snapshot or with one snapshot per
    statement."""

    PATHS = [
        "SELECT SUM(balance) FROM account",
        "SELECT SUM(s) FROM (SELECT branch, SUM(balance) AS s FROM account GROUP BY branch) x",
        f"SELECT SUM(balance) FROM account WHERE branch BETWEEN 0 AND {BRANCHES}",
        f"SELECT SUM(balance) FROM account FORCE INDEX (by_branch) WHERE branch IN ({', '.join(map(str, range(BRANCHES)))})",
        f"SELECT SUM(balance) FROM account WHERE id IN ({', '.join(map(str, range(ACCOUNTS)))})",
        "SELECT SUM(a.balance) FROM account a JOIN account b ON a.id = b.id",
        "SELECT SUM(balance) FROM (SELECT balance FROM account ORDER BY balance DESC LIMIT 1000) x",
    ]

    def turn(self):
        level = self.random.choice([None, "REPEATABLE READ", "REPEATABLE READ", "READ COMMITTED"])
        if level is None:
            return self.look("autocommit")
        self.changed(f"SET TRANSACTION ISOLATION LEVEL {level}")
        self.changed(self.random.choice(["BEGIN", "START TRANSACTION WITH CONSISTENT SNAPSHOT", "START TRANSACTION READ ONLY"]))
        seen = {self.look(level) for _ in range(3)} if level == "READ COMMITTED" else self.look_at_one_moment()
        self.changed("COMMIT")
        return seen

    def look(self, level):
        sql = self.random.choice(self.PATHS)
        total = self.value(sql)
        if total != ACCOUNTS * MONEY:
            self.workload.violation(f"{level}: {sql} is {total}")
        return total

    def look_at_one_moment(self):
        first = self.rows("SELECT id, balance, branch FROM account ORDER BY id")
        journal = self.rows("SELECT source, target, amount FROM journal")
        if sum(row[1] for row in first) != ACCOUNTS * MONEY:
            self.workload.violation(f"REPEATABLE READ: the rows make {sum(row[1] for row in first)}")
        balances = balances_of(journal)
        wrong = [(i, b, balances[i]) for i, b, _ in first if b != balances[i]]
        if wrong:
            self.workload.violation(f"REPEATABLE READ: accounts and journal of different moments: {wrong[:5]}")
        self.look("REPEATABLE READ")
        time.sleep(self.random.random() * 0.05)
        self.look("REPEATABLE READ")
        again = self.rows("SELECT id, balance, branch FROM account FORCE INDEX (by_branch) WHERE branch >= 0")
        if sorted(again) != sorted(first):
            self.workload.violation(f"REPEATABLE READ: not repeatable: {sorted(set(again) ^ set(first))[:6]}")


class Counter(Client):
    """Increments a counter under a lock, so no increment may be lost. A read without a lock must
    see every increment that was acknowledged before it."""

    def on_connect(self):
        self.changing = None

    def turn(self):
        which = self.random.randrange(COUNTERS)
        if self.random.random() < 0.4:
            return self.look(which)
        self.changed(f"SET TRANSACTION ISOLATION LEVEL {self.random.choice(LEVELS)}")
        self.changed("BEGIN")
        if self.random.random() < 0.5:
            self.rows("SELECT * FROM counter")  # Takes a snapshot that is older than the lock.
        value = self.value(f"SELECT value FROM counter WHERE id = {which} FOR UPDATE")
        self.changed(f"UPDATE counter SET value = {value + 1} WHERE id = {which}")
        self.changing = which
        self.changed("COMMIT")
        self.changing = None
        with self.workload.lock:
            self.workload.counted[which] += 1

    def look(self, which):
        with self.workload.lock:
            least = self.workload.counted[which]
        level = self.random.choice(LEVELS)
        if self.random.random() < 0.5:
            value = self.value(f"SELECT value FROM counter WHERE id = {which}")
        else:
            self.changed(f"SET TRANSACTION ISOLATION LEVEL {level}")
            self.changed("BEGIN")
            value = dict(self.rows("SELECT id, value FROM counter"))[which]
            self.changed("COMMIT")
        if value < least:
            self.workload.violation(f"a stale read: counter {which} is {value}, acknowledged before were {least}")

    def on_error(self, number):
        if number in LOST and self.changing is not None:
            with self.workload.lock:
                self.workload.unsure[self.changing] += 1
        self.changing = None


class Doctor(Client):
    """Provokes write skew at SERIALIZABLE. One doctor of each pair must stay on call, and each
    checks both rows before going off call."""

    def turn(self):
        pair, own = self.random.randrange(3), self.random.randrange(2)
        self.changed("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        self.changed("BEGIN")
        on_call = self.value(f"SELECT SUM(on_call) FROM doctor WHERE pair = {pair}")
        if on_call < 1:
            self.workload.violation(f"nobody of pair {pair} is on call")
        self.changed(f"UPDATE doctor SET on_call = {0 if on_call == 2 else 1} WHERE id = {pair * 2 + own}")
        self.changed("COMMIT")


class Mover(Client):
    """Moves pieces between places that have a unique index. No two pieces may share a place, and no
    piece may be lost."""

    def turn(self):
        which, place = self.random.randrange(8), self.random.randrange(12)
        try:
            self.changed(f"UPDATE piece SET place = {place} WHERE id = {which}")
        except pymysql.err.IntegrityError:
            pass
        self.changed("BEGIN")
        taken = self.rows(f"SELECT id FROM piece WHERE place = {place} FOR UPDATE")
        self.changed("DELETE FROM piece WHERE id = 7")
        try:
            self.changed(f"INSERT INTO piece VALUES (7, {place})")
            if taken and taken[0][0] != 7:
                self.workload.violation(f"two pieces on place {place}")
            self.changed("COMMIT")
        except pymysql.err.IntegrityError:
            if not taken:
                self.workload.count("place taken meanwhile")
            self.changed("ROLLBACK")
        pieces = self.rows("SELECT id, place FROM piece")
        if len(pieces) != 8 or len({place for _, place in pieces}) != 8:
            self.workload.violation(f"pieces: {pieces}")


def balances_of(journal):
    balances = {i: MONEY for i in range(ACCOUNTS)}
    for source, target, amount in journal:
        balances[source] -= amount
        balances[target] += amount
    return balances


def set_up(cluster):
    cluster.mysql("CREATE DATABASE bank; USE bank;"
            "CREATE TABLE account (id INT PRIMARY KEY, balance INT, branch INT, note VARCHAR(20), KEY by_branch (branch));"
            "CREATE TABLE journal (id BIGINT PRIMARY KEY, source INT, target INT, amount INT);"
            "CREATE TABLE counter (id INT PRIMARY KEY, value INT);"
            "CREATE TABLE doctor (id INT PRIMARY KEY, pair INT, on_call INT, KEY (pair));"
            "CREATE TABLE piece (id INT PRIMARY KEY, place INT, UNIQUE (place));"
            f"INSERT INTO account VALUES {', '.join(f'({i}, {MONEY}, {i % BRANCHES}, 0)' for i in range(ACCOUNTS))};"
            "INSERT INTO journal VALUES (0, 0, 0, 0);"
            f"INSERT INTO counter VALUES {', '.join(f'({i}, 0)' for i in range(COUNTERS))};"
            "INSERT INTO doctor VALUES (0, 0, 1), (1, 0, 1), (2, 1, 1), (3, 1, 0), (4, 2, 1), (5, 2, 1);"
            f"INSERT INTO piece VALUES {', '.join(f'({i}, {i})' for i in range(8))}")


def check_end(cluster, workload):
    last = Client(workload, 0)
    last.connect()
    journal = last.rows("SELECT source, target, amount FROM journal")
    accounts = dict(last.rows("SELECT id, balance FROM account"))
    assert accounts == balances_of(journal), "the accounts are not what the journal says"
    there = {row[0] for row in last.rows("SELECT id FROM journal")} - {0}
    assert workload.acknowledged <= there, f"acknowledged and lost: {sorted(workload.acknowledged - there)[:5]}"
    assert not workload.refused & there, f"refused and there: {sorted(workload.refused & there)[:5]}"
    for which, value in last.rows("SELECT id, value FROM counter"):
        sure = workload.counted[which]
        assert sure <= value <= sure + workload.unsure[which], f"counter {which}: {value}, acknowledged {sure}"
    for table in ("account", "journal", "counter", "doctor", "piece"):
        last.rows(f"SELECT * FROM {table} FOR UPDATE NOWAIT")  # Fails if a lock is left.
    assert workload.acknowledged and workload.counted.total(), "nothing was done"


# Each deployment has its options, and a flag that says whether daemons are killed.
DEPLOYMENTS = {
    "two-groups": (("--storage", "2", "--replicas", "1", "--sql", "2"), False),
    "replicated": ((*REPLICATED, "--sql", "2"), False),
    "replicated-daemons-killed": ((*REPLICATED, "--sql", "2"), True),
    "one-shard-daemons-killed": ((*REPLICATED, "--shards", "1", "--sql", "2"), True),
    "embedded": (EMBEDDED, False),
}


@pytest.mark.parametrize("killers", [0, 2], ids=["undisturbed", "statements-killed"])
@pytest.mark.parametrize("deployment", DEPLOYMENTS)
@pytest.mark.real_timeouts
def test_invariants_hold(deployment, killers, seconds, seed):
    options, has_kills = DEPLOYMENTS[deployment]
    kinds = [Transfer] * 5 + [Reader] * 3 + [Counter] * 3 + [Doctor] * 2 + [Mover] * 2 + [Killer] * killers
    with Cluster(*options) as cluster:
        set_up(cluster)
        workload = run_clients(cluster, kinds, has_kills, seconds * (0.25 if has_kills else 1 / 12), seed,
                           is_enough=lambda workload: workload.acknowledged and workload.counted.total())
        check_end(cluster, workload)
