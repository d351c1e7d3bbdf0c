#!/usr/bin/python3
"""limits.py: one below each limit, at it and above it, through SQL (nets/limits.py has them).

Up to a limit things work; above it comes MySQL's error, or the same answer in another way; and the daemon lives. A limit of base/limits.h
that is neither there nor out of reach is a failure. What nets/limits.known names is passed over, and must still fail."""
import os
import re
import sys

import pymysql

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "nets"), os.path.join(HERE, "lib")]
from known import Known  # noqa: E402
from limits import ELSEWHERE, LIMITS, number_of, sources  # noqa: E402
from live import ROOT, Cases, Cluster, expect  # noqa: E402

PATIENCE_SECONDS = 20

SCHEMA = """
CREATE DATABASE IF NOT EXISTS l
USE l
DROP TABLE IF EXISTS x, y, one, big
CREATE TABLE one (a INT)
INSERT INTO one VALUES (1)
CREATE TABLE big (a INT PRIMARY KEY, b INT, KEY (b))
SET cte_max_recursion_depth = 20000
INSERT INTO big WITH RECURSIVE c AS (SELECT 0 AS n UNION ALL SELECT n + 1 FROM c WHERE n < 17999) SELECT n, n % 300 FROM c
""".strip().splitlines()


class Client:
    """Connects again, and makes the tables again, after a daemon ended."""

    def __init__(self, cluster):
        self.cluster, self.cursor = cluster, None

    def connect(self):
        for is_first in (True, False):
            try:
                connection = pymysql.connect(
                    host="127.0.0.1",
                    port=self.cluster.port,
                    user="root",
                    autocommit=True,
                    connect_timeout=5,
                    read_timeout=PATIENCE_SECONDS,
                )
                break
            except pymysql.err.OperationalError:
                expect(is_first, "the daemon does not start again")
                self.cluster.restart()
        self.cursor = connection.cursor()
        for statement in SCHEMA:
            self.cursor.execute(statement)

    def ask(self, statements):
        """(the last first value that came, the first error)"""
        if self.cursor is None:
            self.connect()
        value = error_first = None
        for statement in statements.split("; "):
            try:
                self.cursor.execute(statement)
                rows = self.cursor.fetchall()
                value = rows[0][0] if rows else value
            except (pymysql.err.MySQLError, OSError) as error:
                number = error.args[0] if error.args else 0
                error_first = error_first or number
                if number in (0, 2006, 2013):
                    self.cursor = None
                    raise AssertionError(
                        f"the connection was lost: {statement[:200]} .. ({len(statement)} bytes)"
                    ) from None
        return value, error_first


def check(client, limit, most):
    for n in (most - 1, most, most + 1):
        value, error = client.ask(limit.statements(n))
        if n > most and limit.error is not None:
            expect(error == limit.error, f"{n} gives {error or value}, not error {limit.error}")
        else:
            expect(error is None, f"{n} gives error {error}")
            expect(limit.answer is None or int(value) == limit.answer(n), f"{n} gives {value}")


def check_known(client, limit, most):
    """A limit that limits.known lists is still wrong."""
    try:
        check(client, limit, most)
    except AssertionError:
        return
    raise AssertionError("it is right now: take it out of limits.known")


def all_are_here(defined):
    with open(os.path.join(ROOT, "base", "limits.h"), encoding="utf-8") as file:
        names = set(re.findall(r"^#define (\w+_MAX)\b", file.read(), re.MULTILINE))
    missing = names - ELSEWHERE - {limit.name for limit in LIMITS}
    expect(not missing, f"no test of {', '.join(sorted(missing))}")
    expect(ELSEWHERE <= names | set(defined), f"{ELSEWHERE - names} are no limits any more")


def main():
    cases, defined, known = Cases(), sources(), Known(os.path.join(HERE, "nets", "limits.known"))
    cases.run("each limit is tested here or elsewhere", all_are_here, defined)
    with Cluster("--embedded") as cluster:
        client = Client(cluster)
        for limit in LIMITS:
            name = f"{limit.name}: {limit.what}"
            cases.run(
                name, check_known if name in known else check, client, limit, number_of(defined[limit.name], defined)
            )
    cases.end()


if __name__ == "__main__":
    main()
