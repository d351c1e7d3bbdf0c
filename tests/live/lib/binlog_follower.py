"""A consumer that follows the binlog while daemons fail, and that measures its pauses."""
import contextlib
import glob
import os
import threading
import time

import pymysql

from binlog_dump import GTID, WRITE_ROWS, XID, Consumer, number_of
from live import wait_until
from timing import since

BLOCKS = 0


def files_of(directory):
    """Returns {name: bytes} of the binlog files that a stream node has on its disk."""
    paths = glob.glob(os.path.join(directory, "binlog*.[0-9]*[0-9]"))
    files = {}
    for path in paths:
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:  # The node may be purging it.
            files[os.path.basename(path)] = file.read()
    return files


class Follower(threading.Thread):
    """Reads one dump from the start, without ever reconnecting. It notes when each transaction has arrived whole, and
    collects the pairs that the clients of ledger.py have inserted."""

    def __init__(self, port, first_gtid=""):
        """`first_gtid` stands for the data that is older than the stream, if there is any (S10)."""
        super().__init__(daemon=True)
        self.consumer = Consumer(port).from_gtids(first_gtid, BLOCKS)
        self.count, self.pairs, self.error = 1 if first_gtid else 0, [], None
        self.arrival_times, self.arrived = [], threading.Condition()
        self.start()

    def run(self):
        keys = []
        try:
            for event in self.consumer:
                if event.type == GTID:
                    assert number_of(event) == self.count + 1 and not keys
                    self.count += 1
                if event.type == WRITE_ROWS:  # A row is a byte for NULLs and two BIGINTs, after 12 bytes of header.
                    keys += [int.from_bytes(event.body[at + 1:at + 9], "little") for at in range(12, len(event.body), 17)]
                if event.type == XID:
                    assert sorted(keys) == [min(keys), min(keys) + 1], f"transaction {self.count} has the rows {keys}"
                    with self.arrived:
                        self.pairs.append(min(keys))
                        self.arrival_times.append(time.monotonic())
                        keys = []
                        self.arrived.notify_all()
        except (AssertionError, pymysql.err.MySQLError, OSError) as error:
            self.error = error

    def has_advanced(self):
        count = len(self.pairs)
        return wait_until(lambda: len(self.pairs) > count + 10 or self.error, 60) and not self.error

    def latencies(self, cursor, count, idle_seconds):
        """Commits lone pairs, and returns the spans from the start of each commit until its arrival."""
        found = []
        for first in range(0, 2 * count, 2):
            time.sleep(idle_seconds)
            start = time.monotonic()
            cursor.execute("INSERT INTO ledger.pair VALUES (%s, %s), (%s, %s)", (first, first, first + 1, first))
            with self.arrived:
                assert self.arrived.wait_for(lambda: self.pairs[-1:] == [first], 30), self.error
            found.append(since(start))
        return found

    def expect_table(self, cursor):
        """Checks that the stream has exactly the pairs of the table, each once."""
        cursor.execute("SELECT DISTINCT first FROM ledger.pair ORDER BY 1")
        pairs = [first for first, in cursor.fetchall()]
        assert wait_until(lambda: len(self.pairs) >= len(pairs) or self.error, 60)
        assert self.error is None, repr(self.error)
        assert sorted(self.pairs) == pairs
