"""A differential test that runs generated queries and changes (queries.py) on Tessera and on
SQLite."""
import random
import sqlite3
from decimal import Decimal

from generators.indexes import Difference, run_sql
from generators.queries import COLUMNS, TABLES, TEXTS, WORDS, Writer, draw_table_keys
from generators.schemas import create_table
from generators.tree import MYSQL, SQLITE, fewer_rows, reduced

QUERIES = 40  # in each case
ROWS = 14
REFUSED = {1093}  # ER_UPDATE_TABLE_USED: only SQLite lets a change read its own table.
ALL = "SELECT * FROM {} ORDER BY id"


def plain(rows):
    """Converts decimals to integers, because SUM returns a DECIMAL in MySQL and an integer in
    SQLite."""
    return [tuple(int(value) if isinstance(value, Decimal) else value for value in row) for row in rows]


def literal(value):
    return "NULL" if value is None else repr(value)


def for_sqlite(node):
    """Returns the statement in SQLite's dialect. The subqueries of an UPDATE read a copy of the
    table, because SQLite would otherwise see the rows that it has already changed."""
    text = node.text(SQLITE)
    verb, table = text.split()[:2]
    return text.replace(f"{table} AS ", f"{table}_before AS ") if verb == "UPDATE" else text


class Pair:
    """The same tables in Tessera and in SQLite."""

    def __init__(self, cursor, tables, keys):
        self.cursor, self.tables, self.lite = cursor, tables, sqlite3.connect(":memory:", isolation_level=None)
        self.lite.execute("PRAGMA case_sensitive_like = ON")
        self.statements = [f"DROP TABLE IF EXISTS {', '.join(TABLES)}"]
        for name, rows in zip(TABLES, tables):
            self.lite.execute(create_table(name, COLUMNS[name], ["PRIMARY KEY (id)"]))
            self.statements.append(create_table(name, COLUMNS[name], keys[name]))
            if rows:
                insert = f"INSERT INTO {name} VALUES " + ", ".join(f"({', '.join(map(literal, row))})" for row in rows)
                self.lite.execute(insert)
                self.statements.append(insert)
            self.lite.execute(f"CREATE TABLE {name}_before AS SELECT * FROM {name}")
        for statement in self.statements:
            cursor.execute(statement)
        for name, columns in TABLES.items():
            self.statements += cursor.vary(name, columns[1], only_neutral=False)

    def answers(self, node):
        """Returns Tessera's answer and SQLite's. Both are None if only one of them supports the
        statement."""
        is_change = node.kind == "change"
        self.lite.execute("BEGIN")
        self.cursor.execute("BEGIN")
        try:
            expected = plain(self.lite.execute(for_sqlite(node)).fetchall())
            got = run_sql(self.cursor, node.text(MYSQL))
            if got in REFUSED:
                return None, None
            if is_change and not isinstance(got, int):
                table = node.text().split()[2 if node.text().startswith("DELETE") else 1]
                got, expected = run_sql(self.cursor, ALL.format(table)), self.lite.execute(ALL.format(table)).fetchall()
        except sqlite3.Error:
            return None, None
        finally:
            self.lite.execute("ROLLBACK")
            self.cursor.execute("ROLLBACK")
        if isinstance(got, int):
            return f"error {got}", expected
        got = plain(got)
        if not is_change and "ORDER BY" not in node.children[-1].text():
            got, expected = sorted(got, key=repr), sorted(expected, key=repr)
        return got, expected

    def differs(self, node):
        got, expected = self.answers(node)
        return got != expected


class Agreed:
    name = "sqlite"
    settings = (
        "SET NAMES utf8mb4 COLLATE utf8mb4_bin",
        "SET sql_mode = 'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES'",  # With this mode, x / 0 is also NULL in a change.
    )

    def __init__(self, options, known):
        self.seed, self.known, self.asked = options.seed, known, 0

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} sqlite {number}")
        tables = [
            [(at, *(self.value(rng, name) for name in names[1:])) for at in range(1, ROWS + 1)]
            for names in TABLES.values()
        ]
        keys = draw_table_keys(rng)
        pair, writer = Pair(cursor, tables, keys), Writer(rng, derived_depth=0)
        for _ in range(QUERIES):
            node = writer.change() if rng.random() < 0.2 else writer.query()
            self.asked += 1
            if pair.differs(node) and not self.known.covers([node.text()]):
                raise self.smallest(pair, node, keys)

    @staticmethod
    def value(rng, name):
        if rng.random() < 0.2:
            return None
        return rng.choice(WORDS) if name in TEXTS else rng.randrange(0, 7)

    @staticmethod
    def smallest(pair, node, keys):
        node = reduced(node, pair.differs)
        tables = fewer_rows(pair.tables, lambda fewer: Pair(pair.cursor, fewer, keys).differs(node))
        pair = Pair(pair.cursor, tables, keys)
        got, expected = pair.answers(node)
        return Difference([*pair.statements, node.text()], got, expected)
