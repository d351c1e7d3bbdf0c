#!/usr/bin/python3
"""Values of 100 MB, with max_allowed_packet raised: every way in gives the same bytes back, and their memory is given back.

On two storage daemons that hold the same rows. tests/suite/changes/long_values.test has what SQL does with them."""
import os
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
import longs  # noqa: E402
from live import Cases, Cluster, expect, wait_until  # noqa: E402
from longs import Value, answers, digest_of  # noqa: E402
from queries import error_of, run  # noqa: E402

SIZE = 100_000_000
NODES = ("store1", "store2", "sql1")


def ways_in(connection):
    first, second, third = Value(SIZE, 1), Value(SIZE, 2, "abc 'ä€"), Value(SIZE, 3)
    longs.by_literal(connection, "INSERT INTO t (id, bytes) VALUES (1, _binary", first, ")")
    expect(digest_of(connection, "SELECT bytes FROM t WHERE id = 1") == first.digest(), "a literal")
    longs.by_parameter(connection, "REPLACE INTO t (id, text) VALUES (1, ?)", second)
    expect(digest_of(connection, "SELECT text FROM t") == second.digest(), "a parameter")
    longs.by_long_data(connection, "UPDATE t SET text = NULL, bytes = ? WHERE id = 1", third)
    answers(connection, "SELECT SHA1(bytes), text FROM t", (third.digest(), None))


def usual_budget(c):
    """Who has not raised it is told, where two copies are too much for him."""
    c.mysql("SET GLOBAL max_allowed_packet = 67108864")
    connection = longs.connect(c.port)
    c.mysql("SET GLOBAL max_allowed_packet = 268435456")
    expect(error_of(connection, "UPDATE t SET text = '', id = 2, bytes = bytes, more = bytes, most = bytes") == 1038, "no 1038")
    answers(connection, "SELECT id, LENGTH(more) FROM t", (1, None))


def dumped(c, connection):
    (before,) = run(connection, "SELECT CRC32(bytes) FROM t")
    options = ["--no-defaults", "-h127.0.0.1", f"-P{c.port}", "-uroot", "--max-allowed-packet=1G", "d"]
    dump = subprocess.run(["mariadb-dump", *options, "t"], stdout=subprocess.PIPE, check=True, timeout=120).stdout
    subprocess.run(["mariadb", *options], input=dump, check=True, timeout=120)
    answers(connection, "SELECT CRC32(bytes) FROM t", before)


def killed(c, connection):
    """Between its parts."""
    victim, errors, before = longs.connect(c.port), [], longs.row_bytes(c)
    (victim_id,), = run(victim, "SELECT CONNECTION_ID()")
    run(victim, "BEGIN")
    insert = "INSERT INTO t (id, bytes) SELECT n, REPEAT('k', 70000000) FROM (VALUES ROW(2), ROW(3), ROW(4), ROW(5)) AS four (n)"
    thread = threading.Thread(target=lambda: errors.append(error_of(victim, insert)))
    thread.start()
    while thread.is_alive() and longs.row_bytes(c) < before + 1_000_000:
        pass
    run(connection, f"KILL QUERY {victim_id}")
    thread.join()
    run(victim, "COMMIT")
    expect(errors in ([1317], [None]), f"{errors}")
    answers(connection, "SELECT COUNT(*), SUM(LENGTH(bytes)) FROM t WHERE id > 1", (0, None) if errors[0] else (4, 280000000))


def given_back(c, connection):
    expect(longs.row_bytes(c) > 0.9 * SIZE, f"{longs.row_bytes(c)} bytes before")
    run(connection, "DELETE FROM t")
    expect(wait_until(lambda: longs.row_bytes(c) < 1_000_000), f"{longs.row_bytes(c)} bytes stay")


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--memory", "3G") as c:
        pids = {node: c.pid(node) for node in NODES}
        c.mysql("SET GLOBAL max_allowed_packet = 268435456; CREATE DATABASE d;"
                "CREATE TABLE d.t (id INT PRIMARY KEY, bytes LONGBLOB, text LONGTEXT, more LONGBLOB, most LONGBLOB)")
        connection = longs.connect(c.port)
        cases.run("a literal, a parameter and long data are read as they were sent", ways_in, connection)
        cases.run("the budget of a statement follows max_allowed_packet", usual_budget, c)
        cases.run("a dump is read again", dumped, c, connection)
        cases.run("a killed INSERT leaves nothing", killed, c, connection)
        cases.run("DELETE gives the memory back", given_back, c, connection)
        cases.fact("no daemon has ended", {node: c.pid(node) for node in NODES} == pids)
    cases.end()


if __name__ == "__main__":
    main()
