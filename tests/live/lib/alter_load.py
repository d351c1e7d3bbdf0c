"""Runs each kind of ALTER TABLE on a table that eight clients keep writing to.

Each writer owns the rows whose id has its number as the remainder, and records in a ledger what the server has
acknowledged. Writers never touch the same row, so any error is the fault of the ALTER. After each ALTER, the table must
equal the ledgers. The writers are processes, because Python's threads would delay each other and distort the latencies.
"""
import dataclasses
import multiprocessing
import random
import time
import zlib

import pymysql

WRITERS = 8
PAUSE_SECONDS = 0.002  # A writer pauses this long between transactions, so that the clients leave the daemons some processor time.
TENANTS = 100

# Each statement applies to the table as the statements before it have left it.
INSTANT = (
    "ADD COLUMN front INT NOT NULL DEFAULT 7 FIRST",
    "ADD COLUMN middle VARCHAR(20) DEFAULT 'x' AFTER tenant",
    "DROP COLUMN filler",
    "ADD COLUMN doubled BIGINT AS (amount * 2) VIRTUAL",
    "DROP COLUMN doubled",
    "RENAME COLUMN middle TO centre",
    "ALTER COLUMN front SET DEFAULT 8",
    "MODIFY state ENUM('new', 'paid', 'void') NOT NULL DEFAULT 'new'",
    "ADD COLUMN halved BIGINT AS (amount DIV 2) VIRTUAL",
)
ONLINE = (
    "ADD INDEX by_halved (halved)",
    "DROP COLUMN halved",
    "ADD INDEX by_amount (amount)",
    "ADD CONSTRAINT is_positive CHECK (id >= 0)",
    "ADD CONSTRAINT of_tenant FOREIGN KEY (tenant) REFERENCES tenant (id)",
    "MODIFY amount BIGINT NOT NULL",
    "DROP FOREIGN KEY of_tenant, DROP INDEX of_tenant, DROP INDEX by_amount",
    "MODIFY note VARCHAR(60) NOT NULL",
    "CONVERT TO CHARACTER SET utf8mb4",
    "ADD COLUMN tripled BIGINT AS (amount * 3) STORED",
    "ADD INDEX by_upper ((UPPER(note)))",
    "DROP INDEX by_upper, DROP COLUMN tripled",
    "DROP PRIMARY KEY, ADD PRIMARY KEY (tenant, id)",
    "PARTITION BY KEY (tenant)",
    "PARTITION BY HASH (id) PARTITIONS 4",
    "REMOVE PARTITIONING",
    "ADD UNIQUE KEY by_id (id)",
    "DROP INDEX by_id, ADD COLUMN extra INT, ADD UNIQUE KEY by_id_and_tenant (id, tenant)",
)
STATEMENTS = (*(f"{change}, ALGORITHM = INSTANT" for change in INSTANT),
              *(f"LOCK = NONE {change}" if "PARTITION" in change else f"{change}, LOCK = NONE" for change in ONLINE))


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="shop", autocommit=True, read_timeout=1800)


def first_row(key):
    """Returns the amount and the note with which a row is loaded."""
    return key % 1000, f"note {key}"


def checksum_of(key, row):
    return zlib.crc32(f"{key}:{row[0]}:{row[1]}".encode()) if row else 0


@dataclasses.dataclass
class Ledger:
    """What one writer knows of its rows, and what it has seen during the last ALTER."""
    number: int
    row_count: int  # The number of rows that were loaded, for all writers together.
    changed: dict = dataclasses.field(default_factory=dict)  # The rows that differ from the loaded ones. None is a deleted row.
    errors: list = dataclasses.field(default_factory=list)
    statement_count: int = 0
    slowest_seconds: float = 0

    def row(self, key):
        return self.changed.get(key, first_row(key) if key < self.row_count else None)


class Writer:
    """Sends random transactions of one to three writes, and keeps the ledger."""

    def __init__(self, port, ledger, seed):
        self.cursor, self.ledger, self.random = connect(port).cursor(), ledger, random.Random(seed)

    def execute(self, sql):
        start = time.monotonic()
        try:
            return self.cursor.execute(sql)
        finally:
            self.ledger.statement_count += 1
            self.ledger.slowest_seconds = max(self.ledger.slowest_seconds, time.monotonic() - start)

    def write(self, key):
        """Changes the row in a random way, and returns its new amount and note, or None if it was deleted."""
        old, where = self.ledger.row(key), f"WHERE tenant = {key % TENANTS} AND id = {key}"
        new = self.random.randrange(1000, 10**6), f"note {self.random.getrandbits(40)}"
        values = f"INTO entry (id, tenant, amount, note) VALUES ({key}, {key % TENANTS}, {new[0]}, '{new[1]}')"
        choices = [(f"INSERT {values}", 1, new)] if old is None else [
            (f"UPDATE entry SET amount = amount + 1 {where}", 1, (old[0] + 1, old[1])),
            (f"UPDATE entry SET amount = {new[0]}, note = '{new[1]}' {where}", 1, new),
            (f"INSERT {values} ON DUPLICATE KEY UPDATE amount = amount + 1", 2, (old[0] + 1, old[1])),
            (f"REPLACE {values}", 2, new),
            (f"DELETE FROM entry {where}", 1, None)]
        sql, expected, row = self.random.choice(choices)
        if (affected := self.execute(sql)) != expected:
            self.ledger.errors.append(f"{sql}: {affected} rows affected")
        return row

    def transaction(self):
        slots = self.ledger.row_count * 11 // 10 // WRITERS  # A tenth of the keys lies beyond the loaded rows.
        keys = {self.random.randrange(slots) * WRITERS + self.ledger.number for _ in range(self.random.choice((1, 1, 2, 3)))}
        if len(keys) > 1:
            self.execute("BEGIN")
        rows = {key: self.write(key) for key in sorted(keys)}
        is_undone = len(keys) > 1 and self.random.random() < 0.2
        if len(keys) > 1:
            self.execute("ROLLBACK" if is_undone else "COMMIT")
        if not is_undone:
            self.ledger.changed.update(rows)


def write_until(stop, started, results, *arguments):
    writer = Writer(*arguments)
    started.wait()
    while not stop.is_set() and not writer.ledger.errors:
        try:
            writer.transaction()
        except pymysql.err.MySQLError as error:
            writer.ledger.errors.append(str(error))
        time.sleep(PAUSE_SECONDS)
    writer.cursor.connection.close()
    results.put(writer.ledger)


@dataclasses.dataclass
class Report:
    seconds: float  # The duration of the ALTER.
    statement_count: int  # The writers' statements from just before the ALTER until just after it.
    slowest_seconds: float
    faults: list


class Load:
    """The table `shop.entry` with `row_count` rows, in a running cluster."""

    def __init__(self, cluster, row_count):
        self.ports, self.row_count, self.round = cluster.sql_ports() or [cluster.port], row_count, 0
        self.ledgers = [Ledger(number, row_count) for number in range(WRITERS)]
        self.loaded_checksum = sum(checksum_of(key, first_row(key)) for key in range(row_count))
        cluster.mysql("DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; CREATE TABLE shop.tenant (id INT PRIMARY KEY)")
        with connect(self.ports[0]) as connection, connection.cursor() as cursor:
            cursor.execute("INSERT INTO tenant VALUES " + ",".join(f"({key})" for key in range(TENANTS)))
            cursor.execute("CREATE TABLE entry (id BIGINT PRIMARY KEY, tenant INT NOT NULL, filler CHAR(20) DEFAULT 'twenty characters', "
                           "amount INT NOT NULL, note VARCHAR(40), state ENUM('new', 'paid') NOT NULL DEFAULT 'new') CHARSET latin1")
            for first in range(0, row_count, 5000):
                keys = range(first, min(first + 5000, row_count))
                cursor.execute("INSERT INTO entry (id, tenant, amount, note) VALUES "
                               + ",".join("({}, {}, {}, '{}')".format(key, key % TENANTS, *first_row(key)) for key in keys))

    def differences(self, cursor):
        """Compares the number of rows and a checksum with the ledgers, and checks the indexes."""
        count, checksum = self.row_count, self.loaded_checksum
        for key, row in (item for ledger in self.ledgers for item in ledger.changed.items()):
            loaded = first_row(key) if key < self.row_count else None
            count += bool(row) - bool(loaded)
            checksum += checksum_of(key, row) - checksum_of(key, loaded)
        cursor.execute("SELECT COUNT(*), SUM(CRC32(CONCAT(id, ':', amount, ':', note))) FROM entry")
        if (found := tuple(map(int, cursor.fetchone()))) != (count, checksum):
            yield f"the table has the count and checksum {found}, but the ledgers have {count, checksum}"
        cursor.execute("CHECK TABLE entry")
        yield from (f"CHECK TABLE: {row[3]}" for row in cursor.fetchall() if row[3] != "OK")

    def alter(self, change):
        """Runs the ALTER TABLE beside the writers, and returns a Report."""
        context = multiprocessing.get_context("fork")
        stop, started, results = context.Event(), context.Barrier(WRITERS + 1, timeout=120), context.Queue()
        self.round += 1
        for old in self.ledgers:
            arguments = self.ports[old.number % len(self.ports)], Ledger(old.number, old.row_count, old.changed), self.round * WRITERS + old.number
            context.Process(target=write_until, args=(stop, started, results, *arguments), daemon=True).start()
        faults = []
        with connect(self.ports[self.round % len(self.ports)]) as connection, connection.cursor() as cursor:
            started.wait()
            time.sleep(0.1)
            start = time.monotonic()
            try:
                cursor.execute(f"ALTER TABLE entry {change}")
            except pymysql.err.MySQLError as error:
                faults.append(f"the ALTER failed: {error}")
            seconds = time.monotonic() - start
            time.sleep(0.1)
            stop.set()
            self.ledgers = [results.get(timeout=120) for _ in range(WRITERS)]
            faults += [*(error for ledger in self.ledgers for error in ledger.errors), *self.differences(cursor)]
        return Report(seconds, sum(ledger.statement_count for ledger in self.ledgers),
                      max(ledger.slowest_seconds for ledger in self.ledgers), faults)
