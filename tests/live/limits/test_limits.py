"""Tests each limit that a client can reach through SQL: one below it, at it, and one above it.

Up to the limit the statement must work. Above it the server must return MySQL's error, or the same
answer by another method. generators/limits.py builds the statements. A limit that
generators/limits.known lists is expected to fail.
"""
import os
import re

import pymysql
import pytest

from generators.known import Known
from generators.limits import ELSEWHERE, LIMITS, sources
from live import ROOT, import_from

reference, = import_from("lint", "reference")
PATIENCE_SECONDS = 120
DEFINED = sources()
KNOWN = Known("limits.known")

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
    """A connection that restarts the daemon and recreates the tables after a crash, so that later
    tests still run."""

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
                    connect_timeout=30,
                    read_timeout=PATIENCE_SECONDS,
                )
                break
            except pymysql.err.OperationalError:
                assert is_first, "the daemon does not start again"
                self.cluster.restart()
        self.cursor = connection.cursor()
        for statement in SCHEMA:
            self.cursor.execute(statement)

    def run_sql(self, statements):
        """Runs the statements. Returns the first value of the last result set, and the first error
        number."""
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


def check_around(client, limit, most):
    for n in (most - 1, most, most + 1):
        value, error = client.run_sql(limit.statements(n))
        if n > most and limit.error is not None:
            assert error == limit.error, f"{n} gives {error or value}, not error {limit.error}"
        else:
            assert error is None, f"{n} gives error {error}"
            assert limit.answer is None or int(value) == limit.answer(n), f"{n} gives {value}"


def test_every_limit_is_tested_here_or_elsewhere():
    with open(os.path.join(ROOT, "base", "limits.h"), encoding="utf-8") as file:
        names = set(re.findall(r"^#define (\w+_MAX)\b", file.read(), re.MULTILINE))
    missing = names - ELSEWHERE - {limit.name for limit in LIMITS}
    assert not missing, f"no test of {', '.join(sorted(missing))}"
    assert ELSEWHERE <= names | set(DEFINED), f"{ELSEWHERE - names} are no limits any more"


@pytest.fixture(scope="module")
def client(cluster):
    return Client(cluster)


def parameter(limit):
    name = f"{limit.name}: {limit.what}"
    return pytest.param(limit, id=name, marks=[pytest.mark.xfail(strict=True)] if name in KNOWN else [])


@pytest.mark.parametrize("limit", [parameter(limit) for limit in LIMITS])
def test_limit(client, limit):
    check_around(client, limit, reference.number_of(DEFINED[limit.name], DEFINED))
