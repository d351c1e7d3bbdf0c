#!/usr/bin/env python3
"""sqllogic.py [--slower RATIO] [--seconds S] FILE...: runs files of the sqllogictest corpus on Tessera and MariaDB.

The corpus is not part of this tree. It is the folder test/ of https://www.sqlite.org/sqllogictest.

Each record goes first to an embedded cluster and then to a private MariaDB. Tessera must give the answer that the
file records. For each file the script prints the number of right answers and the time of both servers. It abandons
a file after S seconds (default 600). Over all files, Tessera may take at most RATIO times as long as MariaDB
(default 1).

Two kinds of record are not counted if both servers give the same answer: a join of more than 61 tables, and a
statement whose recorded outcome holds only for SQLite (evidence/ has some). The last line is "N passed, M failed".
"""
import argparse
import hashlib
import os
import sys
import time

import MySQLdb  # This driver is written in C, so it adds little to the measured times.

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "tests", "live", "lib"))
from live import Cluster, mariadb  # noqa: E402

ENGINE = "mysql"
# This is what the sql_mode ANSI meant when the corpus was recorded. It lacked ONLY_FULL_GROUP_BY.
MODE = "REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE"
TOO_MANY_TABLES = 1116


def records(path):
    """Yields (kind, arguments of the header line, statement, expected lines) for each record that applies to MySQL."""
    with open(path, encoding="utf-8", errors="replace") as file:
        for block in file.read().split("\n\n"):
            lines = [line for line in block.split("\n") if line and not line.startswith("#")]
            is_ours = True
            while lines and lines[0].split()[0] in ("skipif", "onlyif"):
                what, engine = lines.pop(0).split()[:2]
                is_ours &= (engine == ENGINE) == (what == "onlyif")
            if not lines or not is_ours:
                continue
            head, rest = lines[0].split(), lines[1:]
            if head[0] == "halt":
                return
            if head[0] in ("statement", "query"):
                at = rest.index("----") if "----" in rest else len(rest)
                yield head[0], head[1:], "\n".join(rest[:at]), rest[at + 1 :]


def text_of(value, kind):
    if value is None:
        return "NULL"
    if kind == "I":
        return str(int(float(value))) if not isinstance(value, str) or value.strip("-").isdigit() else "0"
    if kind == "R":
        return f"{float(value):.3f}"
    text = value.decode("latin-1") if isinstance(value, bytes) else str(value)
    return "".join(letter if " " <= letter <= "~" else "@" for letter in text) or "(empty)"


def is_expected(rows, head, expected):
    types, sorting = head[0], head[1] if len(head) > 1 else "nosort"
    lines = [[text_of(value, kind) for value, kind in zip(row, types)] for row in rows]
    if sorting == "rowsort":
        lines.sort()
    values = [value for line in lines for value in line]
    if sorting == "valuesort":
        values.sort()
    if len(expected) == 1 and " values hashing to " in expected[0]:
        digest = hashlib.md5("".join(value + "\n" for value in values).encode("latin-1", "replace")).hexdigest()
        return expected[0] == f"{len(values)} values hashing to {digest}"
    return values == expected


class Server:
    def __init__(self, port):
        self.port, self.cursor, self.seconds = port, None, 0.0

    def begin(self):
        if self.cursor is not None:
            self.cursor.connection.close()
        self.cursor = MySQLdb.connect(host="127.0.0.1", port=self.port, user="root", autocommit=True, read_timeout=120).cursor()
        for statement in ("DROP DATABASE IF EXISTS logic", "CREATE DATABASE logic", "USE logic", f"SET sql_mode = '{MODE}'"):
            self.cursor.execute(statement)

    def ask(self, statement):
        """Runs the statement and adds its time to `seconds`. Returns the rows, or the error number."""
        begin = time.perf_counter()
        try:
            self.cursor.execute(statement)
            return self.cursor.fetchall()
        except MySQLdb.MySQLError as error:
            return error.args[0]
        finally:
            self.seconds += time.perf_counter() - begin


def play(path, own, peer, seconds):
    right = wrong = 0
    begun, end = (own.seconds, peer.seconds), time.monotonic() + seconds
    own.begin()
    peer.begin()
    for kind, head, statement, expected in records(path):
        answer = own.ask(statement)
        is_alike = peer.ask(statement) == answer
        if kind == "query":
            is_right = not isinstance(answer, int) and is_expected(answer, head, expected)
        else:
            is_right = isinstance(answer, int) == (head[0] == "error")
        if not is_right and is_alike and (kind == "statement" or answer == TOO_MANY_TABLES):
            continue
        right += is_right
        wrong += not is_right
        if not is_right and wrong <= 3:
            print(f"{path}: {statement}\n  gives {str(answer)[:200]}\n  not {' '.join(expected)[:200]}")
        if time.monotonic() > end:
            break
    here, there = own.seconds - begun[0], peer.seconds - begun[1]
    print(f"{path}: {right} right, {wrong} wrong, {here:.1f} s, MariaDB {there:.1f} s", flush=True)
    return right, wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--slower", type=float, default=1.0)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("files", nargs="+")
    options = parser.parse_args()
    with Cluster("--embedded") as cluster, mariadb() as port:
        own, peer = Server(cluster.port), Server(port)
        results = [play(path, own, peer, options.seconds) for path in options.files]
    ratio = own.seconds / max(peer.seconds, 1e-9)
    print(f"{own.seconds:.1f} s, on MariaDB {peer.seconds:.1f} s: {ratio:.2f} times as long")
    right, wrong = (sum(counts) for counts in zip(*results))
    print(f"{right} passed, {wrong + (ratio > options.slower)} failed")
    sys.exit(wrong > 0 or ratio > options.slower)


if __name__ == "__main__":
    main()
