"""Data and checks for the tests of `tessera compare`."""
import contextlib
import re
import subprocess
import threading
import time

import pymysql

from live import TOOL, expect
from queries import run
from replica import connect

EQUAL, FAILED, DIFFERENT = 0, 1, 10

# Each type has a value, and another one that is easily taken for it.
TYPES = [
    ("TINYINT", "0", "NULL"), ("SMALLINT", "-1", "1"), ("MEDIUMINT UNSIGNED", "16777215", "16777214"), ("INT(6) ZEROFILL", "7", "70"),
    ("BIGINT UNSIGNED", "18446744073709551615", "18446744073709551614"), ("DECIMAL(40, 30)", "1", "1." + "0" * 29 + "1"),
    ("FLOAT", "0.000001", "0.0000010000001"), ("DOUBLE", "0.3e0", "0.1e0 + 0.2e0"), ("DOUBLE", "0e0", "-0e0"),
    ("BIT(64)", "~0", "~1"), ("YEAR", "0", "2000"), ("DATE", "'2024-02-31'", "'2024-03-02'"), ("DATE", "'0000-00-00'", "NULL"),
    ("TIME(6)", "'-00:00:00.000001'", "'00:00:00.000001'"), ("DATETIME(6)", "'2026-01-01'", "'2026-01-01 00:00:00.000001'"),
    ("TIMESTAMP(6) NULL", "'2026-10-25 00:30:00'", "'2026-10-25 01:30:00'"),
    ("CHAR(2)", "'a'", "'A'"), ("VARCHAR(2) CHARSET latin1", "'é'", "'é '"), ("CHAR(2) CHARSET utf16", "'😀'", "'👍'"),
    ("BINARY(2)", "'a'", "'a '"), ("VARBINARY(2)", "'a'", "X'6100'"), ("TINYTEXT", "''", "NULL"), ("TEXT", "'NULL'", "NULL"),
    ("MEDIUMTEXT", "'e'", "'é'"), ("LONGTEXT", "'ss'", "'ß'"), ("TINYBLOB", "X'FF'", "X'FE'"), ("BLOB", "''", "X'00'"),
    ("MEDIUMBLOB", "'?'", "X'80'"), ("LONGBLOB", "'a'", "REPEAT('a', 300000)"),
    ("ENUM('👍', '?', '😀')", "'👍'", "'?'"), ("ENUM('', 'a')", "1", "0"), ("SET('👍', '😀')", "'👍'", "'😀'"),
    ("JSON", "JSON_OBJECT('a', 1.5)", "JSON_OBJECT('a', 1.5e0)"), ("JSON", "JSON_ARRAY(DATE '2026-01-01')", "JSON_ARRAY('2026-01-01')"),
    ("GEOMETRY", "POINT(0, 0.3e0)", "POINT(0, 0.1e0 + 0.2e0)"),
]
LAX = "SET sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00'"


def compare(cluster, other, *options, status=EQUAL):
    """Compares a cluster with a port or a backup, and returns the output."""
    other = f"mysql://root@127.0.0.1:{other}" if isinstance(other, int) else str(other)
    done = subprocess.run([TOOL, "compare", other, "--data", cluster.data, *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=1800, check=False)
    expect(done.returncode == status, f"exit status {done.returncode}:\n{done.stdout}")
    return done.stdout


def fill(connection, rows):
    columns = ", ".join(f"c{i} {kind}" for i, (kind, _, _) in enumerate(TYPES))
    for statement in (LAX, "CREATE DATABASE d CHARSET utf8mb4", f"CREATE TABLE d.types (id INT PRIMARY KEY, {columns})",
                      "CREATE TABLE d.hot (id INT PRIMARY KEY, n INT)", "INSERT INTO d.hot VALUES (1, 0), (2, 0)", "CREATE TABLE d.log (n INT)",
                      "INSERT INTO d.log VALUES (0)"):
        run(connection, statement)
    for first in range(0, rows, 1000):
        run(connection, f"INSERT INTO d.types WITH RECURSIVE n (i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i + 1 < "
                        f"{min(first + 1000, rows)}) SELECT i, {', '.join(value for _, value, _ in TYPES)} FROM n")


def change_each_type(connection, rows):
    """Changes one value of each column without logging it. Returns the keys and the columns."""
    changed = [(i * (rows - 1) // (len(TYPES) - 1), i) for i in range(len(TYPES))]
    run(connection, LAX + ", sql_log_bin = 0")
    for key, i in changed:
        run(connection, f"UPDATE d.types SET c{i} = NULL WHERE id = {key}")
        run(connection, f"UPDATE d.types SET c{i} = {TYPES[i][2]} WHERE id = {key}")
    run(connection, "SET sql_log_bin = 1")
    return changed


def expect_named(text, changed):
    named = re.findall(r"row \(id = (\d+)\) of `d`.`types`: c(\d+) is (.*) here and (.*) there", text)
    expect(sorted((int(key), int(i)) for key, i, here, there in named if here != there) == changed, text)
    expect(text.count("\nrow ") == len(changed) and "and 0 definitions" in text, text)


@contextlib.contextmanager
def hot_writes(port, pause=0.001):
    """Yields a list, which receives the duration of each write in seconds."""
    stop, errors, durations = threading.Event(), [], []

    def write():
        try:
            with connect(port) as connection:
                while not stop.wait(pause):
                    start = time.monotonic()
                    run(connection, "UPDATE d.hot, d.log SET hot.n = hot.n + 1, log.n = log.n + 1")
                    durations.append(time.monotonic() - start)
        except pymysql.Error as error:
            errors.append(error)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield durations
    finally:
        stop.set()
        writer.join()
    expect(not errors, errors)
