#!/usr/bin/env python3
"""gibibyte_value.py SECONDS: tests a value of nearly 1 GiB on two replicas.

The value is written as a literal, with COM_STMT_SEND_LONG_DATA, and with CONCAT. Meanwhile the writes of another
session must not wait long. The value must read back unchanged from an old snapshot, after SIGKILL of each storage
daemon, and after SIGKILL of all daemons.

The test ignores SECONDS. It takes some minutes and about 14 GiB of memory, and it uses a smaller value on a machine
with less than 22 GiB. The last line is "N passed, M failed".
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import longs  # noqa: E402
from live import Cases, Cluster, expect, wait_until  # noqa: E402
from longs import Value, answers, digest_of  # noqa: E402
from queries import run  # noqa: E402
from timing import JUDGES_TIMES  # noqa: E402

GIB = 1 << 30
MACHINE_BYTES = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
SIZE = min(GIB - (16 << 20), MACHINE_BYTES // 22)  # The escaped literal must fit into a packet of 1 GiB.
STATEMENT_BYTES = SIZE * 7 // 2  # Three copies of the value fit beside the daemon's other memory, and a fourth one does not.
WAIT_S_MAX = 3  # The longest allowed wait of another session. It assumes an otherwise idle machine.
STORES = ("store1", "store2")
FIRST, SECOND = Value(SIZE, 1), Value(SIZE, 2)
SELECT = "SELECT bytes FROM t WHERE id = 1"


def is_whole(c):
    return all(sorted(node["in_sync"]) == list(STORES) for node in c.status() if node["role"] == "storage")


def served(bystander):
    longest_s = bystander.end()
    print(f"     another session waited {longest_s:.2f} s at most", flush=True)
    expect(longest_s < WAIT_S_MAX or not JUDGES_TIMES, "that is too long")


def beside_others(cases, name, c, work):
    bystander = longs.Bystander(c.port)
    cases.run(name, work, longs.connect(c.port))
    cases.run("others are served meanwhile", served, bystander)


def inserted(connection):
    longs.by_literal(connection, "INSERT INTO t VALUES (1, 0, _binary", FIRST, ")")
    expect(digest_of(connection, SELECT) == FIRST.digest(), "other bytes")


def replaced(connection):
    old = longs.connect(connection.port)
    run(old, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    longs.by_long_data(connection, "UPDATE t SET bytes = ? WHERE id = 1", SECOND)
    expect(digest_of(old, SELECT) == FIRST.digest(), "the snapshot has other bytes")
    old.close()
    expect(digest_of(connection, SELECT) == SECOND.digest(), "other bytes")


def changed(connection):
    run(connection, "UPDATE t SET n = n + 1")
    run(connection, "UPDATE t SET bytes = CONCAT(bytes, 'end')")
    answers(connection, "SELECT n, LENGTH(bytes) FROM t WHERE RIGHT(bytes, 3) = 'end'", (1, SECOND.size + 3))


def is_there(c):
    expect(digest_of(longs.connect(c.port), SELECT) == SECOND.digest(b"end"), "other bytes")


def fails_over(c):
    for store in STORES:
        expect(wait_until(lambda: is_whole(c), 300), c.tool("status", check=False))
        c.tool("kill", store)
        is_there(c)
        c.tool("start", store, timeout=300)
    expect(wait_until(lambda: is_whole(c), 300), c.tool("status", check=False))


def restarts(c):
    c.restart()
    is_there(c)


def exceeds_memory(c):
    """A storage daemon has 4.8 times the value's size, so the transaction must move its five copies to disk."""
    connection = longs.connect(c.port)
    run(connection, "BEGIN")
    for key in range(2, 7):
        run(connection, f"INSERT INTO t SELECT {key}, n, bytes FROM t WHERE id = 1")
    expect(digest_of(connection, "SELECT bytes FROM t WHERE id = 2") == SECOND.digest(b"end"), "other bytes")
    answers(connection, "SELECT COUNT(*) FROM t", (6,))
    run(connection, "ROLLBACK")
    answers(connection, "SELECT COUNT(*) FROM t", (1,))


def given_back(c):
    run(longs.connect(c.port), "DELETE FROM t")
    expect(wait_until(lambda: longs.row_bytes(c) < 1 << 20), f"{longs.row_bytes(c)} bytes stay")


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--memory", f"{12 * SIZE >> 20}M", "--statement-memory", f"{STATEMENT_BYTES >> 20}M") as c:
        c.mysql("SET PERSIST max_allowed_packet = 1073741824; CREATE DATABASE d;"
                "CREATE TABLE d.t (id INT PRIMARY KEY, n INT, bytes LONGBLOB, KEY (bytes(10)))")
        beside_others(cases, f"a literal of {FIRST.size} bytes", c, inserted)
        beside_others(cases, "long data in its place, beside a snapshot", c, replaced)
        beside_others(cases, "UPDATE of another column, and by CONCAT", c, changed)
        cases.run("it is there when a storage daemon is killed", fails_over, c)
        cases.run("it is there when all daemons were killed", restarts, c)
        cases.run("one transaction has more copies than fit into memory", exceeds_memory, c)
        cases.run("DELETE gives the memory back", given_back, c)
    cases.end()


if __name__ == "__main__":
    main()
