"""A differential test of the JSON functions on a JSON column and on a text column with the same
documents.

The text is parsed into a tree. The JSON column is read lazily, and partly in the shards.
"""
import json
import random
import re

from generators.indexes import Difference, run_sql

ROWS, STEPS = 12, 60  # in each case
KEYS = ("a", "b", "ab", "", 'q"', "\\", "é", "x\ny", "],{")
SCALARS = (None, True, False, 0, 1, 1.0, 2, 3, -7, 2.5, 2**40, 2**64 - 1, "", "a", "ab", "1", 'a"]', "\\", "é\t", "[{," * 30, "\\" * 70)
CELLS = ("[0]", "[0]", "[1]", "[2]", "[last]", "[last - 1]", "[9]")
WILD = (".*", "[*]", "[0 to 1]", "[last - 1 to last]", "**.a", "**[0]")
# In these, @ is the document, P a path, W one that may have wildcards, D another document and V a value.
VALUES = ("@->W", "@->>W", "JSON_EXTRACT(@, W, W)", "JSON_EXTRACT(@, P, W, P, P, W)", "JSON_EXTRACT(@->P, P)", "JSON_LENGTH(@)",
          "JSON_LENGTH(@, W)", "JSON_TYPE(@->P)", "JSON_KEYS(@, P)", "JSON_VALUE(@, W)", "JSON_VALUE(@, P RETURNING SIGNED)",
          "JSON_CONTAINS(@, D)", "JSON_CONTAINS(@, D, P)", "JSON_CONTAINS(@, @->P)", "JSON_CONTAINS(@->P, @->P)",
          "JSON_CONTAINS_PATH(@, 'all', W, P)", "JSON_OVERLAPS(@, D)", "JSON_OVERLAPS(@->P, @)", "V MEMBER OF (@)",
          "JSON_SET(@, P, V, P, V)", "JSON_INSERT(@, P, V)", "JSON_REPLACE(@, P, V, P, V)", "JSON_REMOVE(@, P, P)",
          "JSON_ARRAY_APPEND(@, P, V, P, V)", "JSON_ARRAY_INSERT(@, P, V)", "JSON_MERGE_PRESERVE(@, D, @, D)",
          "JSON_MERGE_PATCH(@, D, D)", "JSON_MERGE_PATCH(D, @, @->P, D)", "JSON_SEARCH(@, 'all', 'a%')",
          "JSON_SEARCH(@, 'one', '%', NULL, W, P)", "JSON_ARRAY(@->P, @->W)", "CONCAT(@->>P, @->>P)",
          "@->P + 1", "@->>P + 1", "JSON_UNQUOTE(@)", "JSON_VALUE(@, P DEFAULT 'x' ON EMPTY)", "JSON_VALUE(@, P RETURNING JSON)")
CONDITIONS = ("@->P = V", "@->P > V", "@->>P = 'a'", "@->>W < 'b'", "@->>P LIKE 'a%'", "@->P IS NULL", "JSON_LENGTH(@, P) > 1",
              "@->>P IN ('1', 'null')", "@->P <=> @->P", "@->P", "@->P BETWEEN 1 AND 2", "JSON_CONTAINS(@, D, P)")
QUERIES = ("SELECT id, {value}, {other} FROM t ORDER BY id", "SELECT id, {value} FROM t WHERE {condition} ORDER BY id",
           "SELECT {value} FROM t WHERE id = 3", "SELECT COUNT({value}), SUM(JSON_LENGTH(@)) FROM t WHERE {condition}",
           "SELECT @->>P AS k, COUNT(*) FROM t GROUP BY k ORDER BY k", "SELECT id, {value} FROM t ORDER BY @->>P, id LIMIT 5",
           "SELECT o.id, {value} FROM (SELECT id FROM t) o LEFT JOIN t ON t.id = o.id + 4 AND {condition} ORDER BY 1",
           "SELECT id, x.* FROM t, JSON_TABLE(@, W COLUMNS (n FOR ORDINALITY, a JSON PATH W, b CHAR(9) PATH P, "
           "NESTED PATH W COLUMNS (m FOR ORDINALITY, c INT PATH '$', d INT EXISTS PATH P))) x ORDER BY id, n, m")


def quoted(text):
    return "'" + text.replace("\\", "\\\\") + "'"


class Documents:
    name = "documents"
    settings = ("SET NAMES utf8mb4",)

    def __init__(self, options, _known):
        self.seed, self.asked, self.rng = options.seed, 0, random.Random(0)

    def value(self, depth):
        kind, count = self.rng.randrange(5) if depth else 0, self.rng.randrange(8)
        if kind == 0:
            return self.rng.choice(SCALARS)
        items = [self.value(self.rng.randrange(depth)) for _ in range(count)]
        return items if kind < 3 else dict(zip(self.rng.choices(KEYS[:self.rng.choice((3, 9))], k=count), items, strict=True))

    def document(self, depth):
        return quoted(json.dumps(self.value(depth)))

    def path(self, wild):
        members = ["." + json.dumps(key) for key in (*KEYS, *KEYS[:3], *KEYS[:2])]
        legs = self.rng.choices((*members, *CELLS, *CELLS), k=self.rng.choice((0, 1, 1, 1, 2, 2, 3)))
        if wild and self.rng.random() < 0.5:
            legs.insert(self.rng.randrange(len(legs) + 1), self.rng.choice(WILD))
        return quoted("$" + "".join(legs))

    def query(self):
        form = self.rng.choice(QUERIES).format(value=self.rng.choice(VALUES), other=self.rng.choice(VALUES),
                                               condition=self.rng.choice(CONDITIONS))
        parts = {"P": lambda: self.path(False), "W": lambda: self.path(True), "D": lambda: self.document(2),
                 "V": lambda: self.rng.choice(("1", "'a'", "2.50", "DATE '2020-01-02'", f"CAST({self.document(1)} AS JSON)"))}
        return re.sub(r"\b[PWDV]\b", lambda letter: parts[letter[0]](), form)

    def case(self, cursor, number):
        self.rng = random.Random(f"{self.seed} documents {number}")
        rows = ", ".join(f"({row}, {self.document(3) if row else 'NULL'})" for row in range(ROWS))
        done = ["DROP TABLE IF EXISTS t", "CREATE TABLE t (id INT PRIMARY KEY, s LONGTEXT, j JSON)",
                f"INSERT INTO t (id, s) VALUES {rows}", "UPDATE t SET j = s", "UPDATE t SET s = j"]  # This normalizes the text.
        for statement in done:
            cursor.execute(statement)
        for _ in range(STEPS):
            statement = self.query()
            self.asked += 1
            got, expected = (run_sql(cursor, statement.replace("@", column)) for column in "js")
            if got != expected:
                raise Difference([*done, statement.replace("@", "j")], got, expected)
