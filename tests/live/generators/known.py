"""Reads a list of known faults, which lets a fuzzer run go on until they are fixed.

    crash expr_eval.c: state != NULL
        DO RAND(5)

A line that starts in the first column names a kind of fault, and the indented statements below it
show the fault. A run ignores these kinds. It fails when the statements no longer show their fault,
so that a fix also removes the entry. A fault that depends on timing has no statements.
"""
import os
import re

import pymysql


class Known:
    def __init__(self, name):
        self.cases = {}
        kind = None
        with open(os.path.join(os.path.dirname(__file__), name), encoding="utf-8") as file:
            for line in file:
                if line.startswith("#") or not line.strip():
                    continue
                if line[0] in " \t":
                    self.cases[kind].append(line.strip())
                else:
                    kind = line.strip()
                    self.cases[kind] = []

    def __contains__(self, kind):
        return kind in self.cases


class KnownAnswers(Known):
    """A list of known wrong answers. The first line of an entry is a regular expression for the
    statements whose wrong answers are ignored. An indented statement ends with its right answer:

        IN .* ORDER BY .* DESC
            SELECT a FROM t WHERE a IN (1, 3) ORDER BY a DESC LIMIT 1 => 3
    """

    def covers(self, statements):
        return any(re.search(kind, statement) for kind in self.cases for statement in statements)

    def gone(self, cursor):
        """Returns the entries whose statements now have the right answers."""
        return [
            kind
            for kind, statements in self.cases.items()
            if all(is_right(cursor, statement) for statement in statements)
        ]


def is_right(cursor, statement):
    text, arrow, expected = statement.partition(" => ")
    try:
        cursor.execute(text)
        rows = "; ".join(
            "|".join("NULL" if value is None else str(value) for value in row) for row in cursor.fetchall()
        )
    except pymysql.err.MySQLError as error:
        rows = f"error {error.args[0]}"
    return not arrow or rows == expected.strip()
