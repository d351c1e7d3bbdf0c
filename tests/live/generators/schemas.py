"""Draws the schemas of the differential tests.

draw_keys() serves the generators whose queries need certain columns and rows. draw_table() also
draws the columns, the rows, and some changes to them.
"""
import re
from typing import NamedTuple

from generators import conditions

# This type gets no prefix key. 'ß' equals 'ss' but their prefixes differ, so such a key misses rows in MySQL too.
EXPANDING = "VARCHAR(5) COLLATE utf8mb4_unicode_ci"
# The format is that of conditions.TYPES.
TYPES = {
    **conditions.TYPES,
    "SMALLINT": (8, ("0", "1", "2", "3", "4", "-1", "32767", "-32768", "32768", "0.5")),
    "INT UNSIGNED": (5, ("0", "1", "2", "3", "4294967295", "-1", "4294967296", "2.0")),
    "BIGINT": (7, ("0", "1", "2", "-1", "9007199254740993", "9223372036854775807", "-9223372036854775808", "9007199254740992",
                   "9223372036854775808")),
    "MEDIUMINT(3) ZEROFILL": (4, ("0", "1", "2", "16777215", "'001'", "-1")),
    "BOOL": (3, ("TRUE", "FALSE", "2", "-1", "128")),
    "DECIMAL(30,0)": (5, ("0", "1", "2", "-1", "18446744073709551616", "0.4", "1.5")),
    "TEXT": (8, ("'a'", "'A'", "'ab'", "'abc'", "''", "' '", "'1'", "'0.5x'", "'abd'")),
    "VARCHAR(5) COLLATE utf8mb4_0900_ai_ci": (8, ("'a'", "'A'", "'a '", "'á'", "'ab'", "''", "'Ab'", "'b'", "'abcdef'")),
    EXPANDING: (6, ("'ß'", "'ss'", "'st'", "'a'", "'A '", "''", "'SS'")),
    "VARCHAR(5) COLLATE utf8mb4_0900_as_cs": (6, ("'a'", "'A'", "'á'", "'aB'", "''", "'2'", "'b'")),
    "VARCHAR(5) COLLATE utf8mb4_general_ci": (8, ("'a'", "'A'", "'a '", "'a\\t'", "'Ab'", "''", "'1'", "'01'", "'á'")),
    "BLOB": (6, ("'a'", "'A'", "'abc'", "''", "x'6100'", "'1'", "'ab'")),
}
INTEGERS = tuple(name for name in TYPES if "INT" in name)
# The values of one family compare with each other without a conversion that loses their meaning.
FAMILIES = {"number": "INT|BOOL|DECIMAL|DOUBLE|FLOAT|BIT|YEAR", "text": "CHAR|TEXT|ENUM|SET", "bytes": "BINARY|BLOB",
            "date": "DATE|TIMESTAMP", "time": "TIME"}
# The expressions of functional key parts. None of them can fail.
KEY_FUNCTIONS = {"number": ("SIGN({})", "({} > 1)"), "text": ("CHAR_LENGTH({})",), "bytes": ("LENGTH({})",),
                 "date": ("({} IS NULL)",), "time": ("HOUR({})",)}
ROW_COUNTS = (0, 1, 2, 4, 4, 8, 8, 8, 16, 16, 40, 150)


class Column(NamedTuple):
    name: str
    type: str
    is_nullable: bool = True
    leads_key: bool = False

    @property
    def family(self):
        return next(family for family, pattern in FAMILIES.items() if re.search(pattern, self.type))

    @property
    def literals(self):
        return TYPES[self.type][1]

    def definition(self):
        return f"{self.name} {self.type}{'' if self.is_nullable else ' NOT NULL'}"

    def draw_value(self, rng):
        return "NULL" if self.is_nullable and rng.random() < 0.2 else rng.choice(self.literals[: TYPES[self.type][0]])


ID = Column("id", "INT", is_nullable=False)
MARK = Column("mark", "INT", is_nullable=False)  # It is 0 in every row, so an UPDATE can mark the rows that it finds.


def draw_key_part(rng, column, may_be_functional):
    text = column.name
    if may_be_functional and rng.random() < 0.1:
        text = f"({rng.choice(KEY_FUNCTIONS[column.family]).format(text)})"
    elif column.type in ("TEXT", "BLOB") or (re.search("CHAR|BINARY", column.type) and column.type != EXPANDING and rng.random() < 0.25):
        text += f"({rng.choice((1, 2))})"
    return text + rng.choice(("", "", "", " DESC"))


def draw_keys(rng, columns, distinct=None):
    """Returns the definitions of a table's keys. The rows are clustered by a primary key, by a unique
    key without NULLs, or by no key. If a column is `distinct`, then every unique key contains it, so
    that the keys refuse no row."""
    not_null = [column for column in columns if not column.is_nullable]
    first = rng.choice(("PRIMARY KEY", "UNIQUE KEY", None)) if not_null else None
    kinds = [(first, not_null)] if first else []
    kinds += [(rng.choice(("KEY", "KEY", "UNIQUE KEY")), columns) for _ in range(rng.choice((0, 0, 1, 2, 3, 4)))]
    keys, parts = [], []
    for kind, allowed in kinds:
        overlap = parts[: rng.choice((0, 0, 1, 2))]
        drawn = rng.sample(allowed, min(len(allowed), rng.choice((1, 1, 2, 2, 3))))
        required = [distinct] if distinct and kind != "KEY" else []
        parts = list(dict.fromkeys(rng.choice((overlap + drawn, drawn + overlap)) + required))
        texts = [draw_key_part(rng, part, kind != "PRIMARY KEY" and part not in required) for part in parts]
        keys.append(f"{kind} ({', '.join(texts)})")
    return keys


def create_table(name, columns, keys=()):
    return f"CREATE TABLE {name} ({', '.join([*(column.definition() for column in columns), *keys])})"


class Table(NamedTuple):
    """A drawn table. Its statements stay valid without any of its keys, rows or changes."""

    name: str
    columns: list  # All but MARK.
    keys: list
    rows: list
    changes: list

    def keyed_columns(self):
        """Returns the columns, with `leads_key` set for those that come first in a key."""
        leading = {re.search("[a-z]+", key)[0] for key in self.keys}
        return [column._replace(leads_key=column.name in leading) for column in self.columns]

    def create(self, cursor):
        """Creates the table, and returns the statements. Rows that a unique key refuses are left out."""
        statements = [create_table(self.name, [*self.columns, MARK], self.keys)]
        if self.rows:
            statements.append(f"INSERT IGNORE INTO {self.name} VALUES {', '.join(self.rows)}")
        for statement in statements:
            cursor.execute(statement)
        if ID in self.columns:  # The variants need a column of distinct integers.
            column = next((each for each in self.columns[1:] if each.type in INTEGERS), MARK)
            statements += cursor.vary(self.name, column.name, only_neutral=False)
        for statement in self.changes:
            cursor.execute(statement)
        return statements + self.changes


def draw_types(rng):
    """Returns the few types that the tables of a case share, so that their columns have equal values."""
    return [rng.choice(INTEGERS), *rng.sample(tuple(TYPES), rng.choice((1, 2, 4)))]


def draw_change(rng, name, columns):
    target, searched = rng.choice(columns), rng.choice(columns)
    where = f"WHERE {searched.name} <=> {searched.draw_value(rng)}"
    return rng.choice((f"UPDATE IGNORE {name} SET {target.name} = {target.draw_value(rng)} {where}", f"DELETE FROM {name} {where}",
                       f"ANALYZE TABLE {name}"))


def draw_table(rng, name, types):
    drawn = [Column(letter, rng.choice(types), rng.random() < 0.5) for letter in "abcde"[: rng.randint(1, 5)]]
    columns = [ID, *drawn] if rng.random() < 0.5 else drawn
    keys = draw_keys(rng, [*columns, MARK] if rng.random() < 0.15 else columns, rng.choice((ID, None)) if ID in columns else None)
    rows = [f"({', '.join(str(at) if column == ID else column.draw_value(rng) for column in columns)}, 0)"
            for at in range(rng.choice(ROW_COUNTS))]
    return Table(name, columns, keys, rows, [draw_change(rng, name, drawn) for _ in range(rng.choice((0, 0, 1, 3)))])
