"""The load of upgrade_from_release.py. Each client keeps to one host, so that both releases get all kinds of statements.

A SQL daemon that restarts closes its connections between transactions (docs/operating/restarts.md). A client then
connects again and repeats its statement, as a connection pool would. Every other error fails the test.
"""
import functools
import time

import bank
import pymysql
from cluster.test_orderly_restart import CLOSED
from live import expect, wait_until
from queries import run

ARCHIVE_ROWS = bank.ACCOUNT_COUNT
# A daemon drops a message that it does not understand, and the sender may hide that by a retry after a timeout.
STATEMENT_SECONDS_MAX = 20
TABLES = (
    "CREATE TABLE card (id INT PRIMARY KEY, owner VARCHAR(20) COLLATE utf8mb4_0900_as_cs, rate DOUBLE(8, 2), KEY (owner))",
    "CREATE TABLE payment (card INT, number INT, cents DECIMAL(8, 2), shop INT, at DATETIME, PRIMARY KEY (card, number), KEY (shop), "
    "FOREIGN KEY (card) REFERENCES card (id)) SHARD_KEY = (card)",
    "CREATE TABLE receipt (id BIGINT PRIMARY KEY, copies INT, body LONGTEXT)",
    "CREATE TABLE counter (id INT PRIMARY KEY, twin INT, n BIGINT, UNIQUE (twin))",
    "INSERT INTO card SELECT id, CONCAT('Owner ', id % 20), id / 10 FROM account WHERE id < 100",
    "INSERT INTO payment SELECT id % 100, id, id % 97 / 4, id % 31, '2026-01-01' + INTERVAL id HOUR FROM account WHERE id < 2000",
    "ANALYZE TABLE card, payment, account")
# The shards compute parts of these. Add a query whenever a release pushes more down, or sends it in a new form.
QUERIES = (
    "SELECT owner, (SELECT SUM(cents) FROM payment WHERE card = c.id), (SELECT cents FROM payment WHERE card = c.id ORDER BY number DESC LIMIT 1) "
    "FROM card c WHERE id = 7",
    "SELECT owner, number FROM card JOIN payment ON card = id WHERE id = 8 ORDER BY number",
    "SELECT COUNT(*), SUM(IF(at > '2026-02-01', cents, 0)), AVG(cents), MAX(owner) FROM card LEFT JOIN payment ON card = id WHERE id = 9",
    "SELECT id FROM card WHERE id = 10 UNION ALL SELECT COUNT(DISTINCT shop) FROM payment WHERE card = 10 ORDER BY 1",
    "SELECT id, n FROM card, LATERAL (SELECT number n FROM payment WHERE card = id ORDER BY at DESC LIMIT 2) p WHERE id = 11 ORDER BY n",
    "SELECT id, COUNT(*), SUM(cents) FROM card JOIN payment ON card = id WHERE id IN (1, 2, 3, 50, 99) GROUP BY id ORDER BY id",
    "SELECT owner, COUNT(*), MIN(at) FROM card JOIN payment ON card = id WHERE cents > 20 GROUP BY owner ORDER BY owner",
    "SELECT card, SUM(cents) s FROM payment GROUP BY card HAVING COUNT(*) > 3 ORDER BY s DESC, card LIMIT 5",
    "SELECT COUNT(*) FROM card WHERE NOT EXISTS (SELECT 1 FROM payment WHERE card = id AND cents > 23)",
    "SELECT COUNT(*), SUM(cents) FROM payment WHERE number IN (SELECT id * 7 FROM card WHERE owner = 'Owner 3')",
    "SELECT COUNT(*), SUM(a.number) FROM payment p JOIN account a ON a.id = p.number JOIN card c ON c.id = p.shop WHERE c.rate < 0.3",
    "SELECT card, number FROM payment WHERE shop = 3 AND (card, number) > (50, 0) ORDER BY card, number LIMIT 5",
    "SELECT id FROM card WHERE rate * 3 = 0.9 OR UPPER(owner) COLLATE utf8mb4_sv_0900_ai_ci LIKE 'owner 19' ORDER BY id",
    "SELECT MONTH(at) m, COUNT(DISTINCT shop), SUM(cents / 4) FROM payment GROUP BY m ORDER BY m")


def connect(host, **options):
    return pymysql.connect(host="127.0.0.1", port=host.port, user="root", autocommit=True, read_timeout=2 * STATEMENT_SECONDS_MAX, **options)


class Reconnecting(bank.Client):
    pause = 0.2

    def query(self, sql, *arguments):
        def has_run():
            is_in_transaction = self.connection.server_status & pymysql.constants.SERVER_STATUS.SERVER_STATUS_IN_TRANS
            deadline = time.monotonic() + STATEMENT_SECONDS_MAX
            try:
                if not self.connection.open:
                    self.connection.connect()
                self.cursor.execute(sql, arguments or None)
                return True
            except pymysql.OperationalError as error:
                if is_in_transaction or error.args[0] not in CLOSED:
                    raise
                if self.connection.open:
                    self.connection.close()
                return False
            finally:
                expect(time.monotonic() < deadline, f"{sql} has taken more than {STATEMENT_SECONDS_MAX} s")

        expect(wait_until(has_run, 120), "the SQL daemon does not come back")
        return self.cursor.fetchall()


class Teller(Reconnecting, bank.Teller):
    pass


class Booker(Reconnecting, bank.Booker):
    pass


class Auditor(Reconnecting, bank.Auditor):
    pause = 5


class Rival(Reconnecting):
    """Inserts into the range that the Booker locks."""

    def work(self):
        self.query("INSERT INTO booking VALUES (%s, 1)", self.next_id)


class Analyst(Reconnecting):
    """Expects the release's own answers. Every second round is a transaction, whose reads have a snapshot."""
    pause = 2

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.answers = {sql: self.query(sql) for sql in QUERIES}

    def work(self):
        if self.next_id % 2:
            self.query("BEGIN")
        for sql, answer in self.answers.items():
            rows = self.query(sql)
            expect(rows and rows == answer, f"{sql} gives {rows} instead of {answer}")
        self.query("COMMIT")


class Clerk(Reconnecting):
    """Writes long values, and reads those that the other hosts have written."""
    pause = 2

    def work(self):
        copies = self.random.choice((10, 300, 3000))
        self.query("REPLACE INTO receipt VALUES (%s, %s, REPEAT(MD5(%s), %s))", self.number, copies, copies, copies)
        expect(not self.query("SELECT id FROM receipt WHERE NOT body <=> REPEAT(MD5(copies), copies)"), "a long value has changed")


class Counter(Reconnecting):
    """Reads the counters that the other hosts' Counters have raised, in each way that a lease may serve. It then raises one of its own."""
    pause = 0.02
    acknowledged_counts = {}  # All Counters share it.

    def work(self):
        for read in ("SELECT n FROM counter WHERE id = %s", "SELECT n FROM counter WHERE twin = %s", "SELECT MAX(n) FROM counter WHERE id + 0 = %s"):
            for has_snapshot in (False, True):
                key, count = self.random.choice(list(self.acknowledged_counts.items()) or [(0, 0)])
                if has_snapshot:
                    self.query("BEGIN")
                rows = self.query(read, key)
                self.query("COMMIT")
                expect(count == 0 or (rows and (rows[0][0] or 0) >= count), f"{read % key} is stale: {rows} after the commit of {count}")
        key = self.number * 100 + self.next_id % 4
        self.query("INSERT INTO counter VALUES (%s, %s, %s) ON DUPLICATE KEY UPDATE n = VALUES(n)", key, key, self.next_id)
        self.acknowledged_counts[key] = self.next_id


class Accountant(Reconnecting):
    """Nearly always has a large transaction open, which is small enough to move with a primary (CARRY_PROMPT_ITEMS_MAX)."""
    row_count, hold_seconds, commit_count = 2 * bank.ACCOUNT_COUNT, 3, 0

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.table = type(self).__name__.lower()
        self.query(f"CREATE TABLE {self.table} (id INT PRIMARY KEY, n INT) SELECT a.id * {bank.ACCOUNT_COUNT} + b.id AS id, 0 AS n "
                   f"FROM account a, account b WHERE a.id < {self.row_count // bank.ACCOUNT_COUNT}")

    def work(self):
        self.query("BEGIN")
        self.query(f"UPDATE {self.table} SET n = n + 1")
        time.sleep(self.hold_seconds)
        self.query("COMMIT")
        self.commit_count += 1
        rows = self.query(f"SELECT COUNT(*), MIN(n), MAX(n) FROM {self.table}")
        expect(rows == ((self.row_count, self.commit_count, self.commit_count),), f"{self.table} has {rows} after {self.commit_count} commits")


class Archivist(Accountant):
    """Its transactions are too large to move, so a rolling restart waits for one of its pauses (docs/reference/failures.md)."""
    row_count, pause = 50 * bank.ACCOUNT_COUNT, 4


def start(load, hosts):
    with connect(hosts[0]) as connection:
        bank.create(connection, ARCHIVE_ROWS)
        for statement in TABLES:
            run(connection, statement)
    for host, kinds in zip(hosts, ((Booker, Accountant), (Rival, Archivist), (Auditor,))):
        load.start(functools.partial(connect, host), Teller, Analyst, Clerk, Counter, *kinds)
