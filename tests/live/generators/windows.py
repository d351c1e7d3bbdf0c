"""A differential test that runs generated window functions on Tessera and on SQLite.

If the result of a function depends on the order of peer rows, its window orders by id last, so that
there are no peers. Most tables are small, but some are large enough for the executor to fold their
frames in several pieces.
"""
import functools
import json
import operator
import random
import re
import sqlite3
import statistics
from decimal import Decimal

from generators.indexes import Difference, run_sql
from generators.schemas import ID, Column, create_table, draw_keys

QUERIES = 40  # in each case
SIZES = (0, 1, 5, 12, 12, 30, 700)
COLUMNS = [ID, *(Column(name, "INT") for name in "abc"), Column("s", "VARCHAR(10)")]
WORDS = ("", "a", "b", "ab", "B", "abc", "zz")
SUMS = ("SUM({})", "SUM({} * 0.25e0)", "AVG({})", "COUNT({})", "MIN({})", "MAX({})", "COUNT(*)")
VALUES = ("FIRST_VALUE({})", "LAST_VALUE({})", "NTH_VALUE({}, {})")
NEIGHBOURS = ("LAG({})", "LEAD({})", "LAG({}, {})", "LEAD({}, {})", "LAG({}, {}, {})", "LEAD({}, {}, {})")
PLACES = ("RANK()", "DENSE_RANK()", "PERCENT_RANK()", "CUME_DIST()")


def bits(combine, start):
    return lambda values: functools.reduce(combine, values, start)


def spread(function, least):
    return lambda values: function(values) if len(values) >= least else None


# SQLite lacks most of these aggregates, and gets MIN and MAX wrong over wide frames. It therefore only
# returns the values of each frame, and Python computes the aggregate.
OURS = {
    "MIN": spread(min, 1),
    "MAX": spread(max, 1),
    "BIT_AND": bits(operator.and_, 2**64 - 1),
    "BIT_OR": bits(operator.or_, 0),
    "BIT_XOR": bits(operator.xor, 0),
    "VAR_POP": spread(statistics.pvariance, 1),
    "STDDEV_POP": spread(statistics.pstdev, 1),
    "VAR_SAMP": spread(statistics.variance, 2),
    "STDDEV_SAMP": spread(statistics.stdev, 2),
}
NAMES = re.compile(rf"\b({'|'.join(OURS)})\((?=[^()]*\) OVER)")


def computed(value):
    name, colon, values = value.partition(":") if isinstance(value, str) else ("", "", "")
    if not colon:
        return value
    return OURS[name]([number for number in json.loads(values) if number is not None])


def told(lite, query):
    """Returns SQLite's answer to the query."""
    rows = lite.execute(NAMES.sub(r"'\1:' || json_group_array(", query)).fetchall()
    return [tuple(map(computed, row)) for row in rows]


def lite_with(statements):
    lite = sqlite3.connect(":memory:")
    for statement in statements:
        lite.execute(statement)
    return lite


def value_equals(got, expected):
    if expected is None or not isinstance(got, (float, Decimal)):
        return got == expected
    error = 6e-5 if isinstance(got, Decimal) else 1e-9 * max(1, abs(expected))  # A DECIMAL result has four decimal places.
    return abs(float(got) - expected) <= error


def rows_equal(got, expected):
    return (
        not isinstance(got, int)
        and len(got) == len(expected)
        and all(all(map(value_equals, row, other)) for row, other in zip(got, expected))
    )


class Windows:
    """Generates queries over the table w, and compares their answers."""

    name = "windows"
    settings = (
        "SET NAMES utf8mb4 COLLATE utf8mb4_bin",
        "SET sql_mode = 'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES'",
    )

    def __init__(self, options, known):
        self.seed, self.known, self.asked = options.seed, known, 0
        self.rng = random.Random(0)

    # ---- windows ----

    def column(self):
        return self.rng.choice(("a", "b", "c", "id", "a + b", "s"))

    def partition(self):
        keys = self.rng.sample(("a", "b", "c", "s", "a % 2"), self.rng.choice((0, 0, 1, 1, 1, 2)))
        return f"PARTITION BY {', '.join(keys)} " if keys else ""

    def keys(self, is_total):
        names = self.rng.sample(("a", "b", "c", "s", "b - a"), self.rng.choice((0, 1, 1, 2)))
        names = [name + self.rng.choice(("", "", " DESC")) for name in names]
        if is_total:
            names.append("id" + self.rng.choice(("", " DESC")))
        return f"ORDER BY {', '.join(names)} " if names else ""

    def edge(self, side, most=4):
        """Returns a frame bound as (position, text). A frame is valid if its start has no later
        position than its end."""
        number = self.rng.choice((0, 1, 2, 3, most))
        first = (0, "UNBOUNDED PRECEDING") if side == "start" else (4, "UNBOUNDED FOLLOWING")
        return self.rng.choice(
            (first, (1, f"{number} PRECEDING"), (2, "CURRENT ROW"), (3, f"{number} FOLLOWING"))
        )

    def frame(self, unit, most=4):
        if self.rng.random() < 0.2:
            return f"{unit} {self.rng.choice(('UNBOUNDED PRECEDING', '2 PRECEDING', 'CURRENT ROW'))}"
        while True:
            start, end = self.edge("start", most), self.edge("end", most)
            if start[0] <= end[0]:
                return f"{unit} BETWEEN {start[1]} AND {end[1]}"

    def window(self, is_framed):
        """Returns a window for a function whose result does not depend on the order of peer rows."""
        way = self.rng.choice(("plain", "rows", "rows", "range", "groups"))
        if way == "plain" or not is_framed:
            return self.partition() + self.keys(False)
        if way == "groups":
            return self.partition() + self.keys(False) + self.frame("GROUPS", self.rng.choice((4, 40)))
        if way == "rows":
            return self.partition() + self.keys(True) + self.frame("ROWS", self.rng.choice((4, 40, 400)))
        order = self.rng.choice(("a", "b", "c", "id", "a + b")) + self.rng.choice(("", " DESC"))
        return f"{self.partition()}ORDER BY {order} {self.frame('RANGE')}"

    def total(self):
        return self.partition() + self.keys(True)

    def function(self):
        number, other = self.rng.randrange(1, 5), self.rng.choice(("0", "id", "NULL"))
        way = self.rng.choice(("sum", "sum", "sum", "value", "neighbour", "place", "number"))
        if way == "sum":
            column = self.rng.choice(("a", "b", "c", "a + b"))
            call = self.rng.choice(SUMS).format(column)
            if self.rng.random() < 0.3:
                call = f"{self.rng.choice(list(OURS))}({column})"
            return f"{call} OVER ({self.window(True)})"
        if way == "value":
            window = self.total()
            if self.rng.random() < 0.7:
                window += self.frame("ROWS")
            return f"{self.rng.choice(VALUES).format(self.column(), number)} OVER ({window})"
        if way == "neighbour":
            call = self.rng.choice(NEIGHBOURS).format(self.rng.choice(("a", "b", "id")), number - 1, other)
            return f"{call} OVER ({self.total()})"
        if way == "place":
            return f"{self.rng.choice(PLACES)} OVER ({self.window(False)})"
        return f"{self.rng.choice(('ROW_NUMBER()', f'NTILE({number})'))} OVER ({self.total()})"

    # ---- queries ----

    def where(self):
        return self.rng.choice(("", "", "", " WHERE a > 1", " WHERE b IS NOT NULL", " WHERE a = 2 AND c < 5"))

    def query(self):
        functions = [self.function() for _ in range(self.rng.choice((1, 1, 2, 4)))]
        way = self.rng.random()
        if way < 0.6:
            limit = self.rng.choice(("", "", " LIMIT 3", " LIMIT 2, 5"))
            return f"SELECT id, {', '.join(functions)} FROM w{self.where()} ORDER BY id{limit}"
        if way < 0.7:
            by = NAMES.sub("SUM(", functions[0]).replace("AVG(", "SUM(")  # Averages are rounded to four places, which creates ties.
            return f"SELECT id FROM w{self.where()} ORDER BY {by}, id"
        if way < 0.8:
            return (
                f"SELECT a, SUM(b), SUM(SUM(b)) OVER (ORDER BY a), RANK() OVER (ORDER BY COUNT(*) DESC, a), MAX(MIN(c)) OVER () "
                f"FROM w{self.where()} GROUP BY a ORDER BY a"
            )
        keys = self.rng.choice(("a", "b", "c"))
        condition = self.rng.choice(("r = 1", "r <= 2", f"{keys} = 2", f"{keys} > 1 AND r < 3", "r > b"))
        order = f"ORDER BY {self.rng.choice(('b', 'c DESC', 'a'))}, id"
        inner = f"SELECT w.*, ROW_NUMBER() OVER (PARTITION BY {keys} {order}) r, {functions[0]} f FROM w{self.where()}"
        return f"SELECT * FROM ({inner}) x WHERE {condition} ORDER BY id"

    # ---- cases ----

    def rows(self):
        few = self.rng.choice((2, 4, 9))
        return [
            (
                at,
                *(None if self.rng.random() < 0.15 else self.rng.randrange(0, few) for _ in range(3)),
                None if self.rng.random() < 0.15 else self.rng.choice(WORDS),
            )
            for at in range(1, self.rng.choice(SIZES) + 1)
        ]

    @staticmethod
    def fill(rows, keys):
        """Returns the statements that create and fill the table."""
        values = ", ".join(f"({', '.join('NULL' if value is None else repr(value) for value in row)})" for row in rows)
        insert = [f"INSERT INTO w VALUES {values}"] if rows else []
        return ["DROP TABLE IF EXISTS w", create_table("w", COLUMNS, keys), *insert]

    def create(self, cursor, rows, keys):
        """Creates the table with its variants, and returns the statements."""
        for statement in self.fill(rows, keys):
            cursor.execute(statement)
        return self.fill(rows, keys) + cursor.vary("w", "a", only_neutral=False)

    def answers(self, cursor, rows, keys, query):
        """Returns Tessera's answer and SQLite's."""
        self.create(cursor, rows, keys)
        return run_sql(cursor, query), told(lite_with(self.fill(rows, [])), query)

    def case(self, cursor, number):
        self.rng = random.Random(f"{self.seed} windows {number}")
        rows, keys = self.rows(), draw_keys(self.rng, COLUMNS, distinct=ID)
        lite = lite_with(self.fill(rows, []))
        self.create(cursor, rows, keys)
        for _ in range(QUERIES):
            query = self.query()
            self.asked += 1
            is_right = rows_equal(run_sql(cursor, query), told(lite, query))
            if not is_right and not self.known.covers([query]):
                raise self.smallest(cursor, rows, keys, query)

    def smallest(self, cursor, rows, keys, query):
        """Returns the Difference with as few rows as still show it."""
        step = max(1, len(rows) // 2)
        while step:
            at = 0
            while at < len(rows):
                fewer = rows[:at] + rows[at + step :]
                if rows_equal(*self.answers(cursor, fewer, keys, query)):
                    at += step
                else:
                    rows = fewer
            step //= 2
        got, expected = self.answers(cursor, rows, keys, query)
        return Difference([*self.create(cursor, rows, keys), query], got, expected)
