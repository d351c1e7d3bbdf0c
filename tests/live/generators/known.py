"""The faults that the nets know: a list beside the program that shrinks with each fix.

    crash expr_eval.c: state != NULL
        DO RAND(5)

A kind stands at the start of a line, and the statements that show it are indented below it. A run passes over these kinds
when it meets them, and fails when the statements of one no longer show it: then its lines go. A kind that comes by chance has
no statements."""


import re

import pymysql


class Known:
    def __init__(self, path):
        self.path, self.cases = path, {}
        kind = None
        with open(path, encoding="utf-8") as file:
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
    """The same for wrong answers. They have no kind of their own: the line of a kind is a pattern for the statements that are
    passed over when their answer is wrong, and the indented line of a statement with a wrong answer ends with what is right:

    IN .* ORDER BY .* DESC
        SELECT a FROM t WHERE a IN (1, 3) ORDER BY a DESC LIMIT 1 => 3"""

    def covers(self, statements):
        return any(re.search(kind, statement) for kind in self.cases for statement in statements)

    def gone(self, cursor):
        """Kinds whose statements have the right answers."""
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
