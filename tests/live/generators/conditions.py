"""Generates tables with many column types, indexes, and conditions for the differential test in
indexes.py.

The reference answer evaluates a condition once for each row, as a select item on a table without
indexes. No index, pushdown or ordering can influence it there. The reference order of a column
comes from counting the smaller values.
"""
from generators.tree import Node

# The literals of each type. Rows store the first ones. The others lie between those, or have another type.
TYPES = {
    "INT": (6, ("1", "2", "3", "-5", "7", "1000", "2.5", "'2'", "1e3", "-2147483648", "99999999999", "0")),
    "BIGINT UNSIGNED": (
        5,
        ("0", "1", "2", "18446744073709551615", "9223372036854775808", "-1", "1.5", "'1'", "9223372036854775807"),
    ),
    "DECIMAL(8,2)": (6, ("1.50", "2.25", "-0.01", "0", "99.99", "3", "1.505", "1", "1e2", "'1.5'", "2.2500", "1e30", "-9999999")),
    "DOUBLE": (6, ("0.5", "-1e10", "1e300", "0", "2", "0.1", "1", "'0.5'", "-2")),
    "VARCHAR(12)": (7, ("'a'", "'B'", "'b'", "''", "'ab'", "'é'", "'zz'", "'a '", "'aa'", "'e'", "'c'")),
    "VARCHAR(12) COLLATE utf8mb4_bin": (6, ("'a'", "'B'", "'b'", "''", "'ab'", "'a%'", "'A'", "'zz'")),
    "VARCHAR(12) CHARACTER SET gbk": (6, ("'a'", "'中'", "'b'", "''", "'丁'", "'ab'", "'B'", "'a '", "'é'")),
    "VARCHAR(9) CHARACTER SET utf16 COLLATE utf16_unicode_ci": (5, ("'a'", "'é'", "'😀'", "''", "'ab'", "'E'", "'b'")),
    "CHAR(4) CHARACTER SET latin1": (5, ("'a'", "'é'", "''", "'ß'", "'ab'", "'E'", "'ss'", "'b '")),
    "CHAR(4)": (5, ("'a'", "'b'", "'ab'", "''", "'x y'", "'b '", "'abc'")),
    "VARBINARY(6)": (5, ("x'00'", "'a'", "x'FF00'", "''", "'ab'", "x'61'", "x'FF'")),
    "DATE": (
        5,
        (
            "'2024-02-29'",
            "'1999-12-31'",
            "'2024-01-01'",
            "'2000-01-01'",
            "'2024-03-01'",
            "DATE '2024-01-01'",
            "'2024-02-29 10:00:00'",
            "20240101",
        ),
    ),
    "DATETIME(3)": (
        5,
        (
            "'2024-02-29 12:00:00.5'",
            "'1999-12-31 23:59:59.999'",
            "'2024-01-01'",
            "'2000-01-01 00:00:01'",
            "'2024-02-29 12:00:00.499'",
            "'2024-02-29'",
            "TIMESTAMP '2024-01-01 00:00:00'",
        ),
    ),
    "TIMESTAMP(1)": (
        5,
        (
            "'2024-02-29 12:00:00.5'",
            "'1999-12-31 23:59:59.9'",
            "'2024-01-01'",
            "'2000-01-01'",
            "'2024-02-29 12:00:00'",
            "'2024-02-29 12:00:00.49'",
            "'1960-01-01'",
            "'2099-01-01'",
            "DATE '2024-01-01'",
        ),
    ),
    "TIME": (5, ("'10:00:00'", "'-10:00:00'", "'00:00:00'", "'838:59:59'", "'10:00:01'", "'9:00'", "TIME '10:00:00'", "'10:00:00.6'", "'900:00'")),
    "YEAR": (5, ("1999", "2024", "2155", "1901", "0", "2023", "'2024'", "24", "3000", "1800", "-1", "1999.5")),
    "DATETIME": (3, ("'2024-02-29 12:00:00'", "'9999-12-31 23:59:59'", "'1000-01-01'", "'2024-02-29 11:59:59.7'")),
    "TINYINT UNSIGNED": (3, ("0", "1", "255", "256", "-1", "254.5", "-0.4", "1e30", "'1e30'", "18446744073709551615")),
    "FLOAT": (5, ("0.1", "0.5", "-3e38", "16777216", "0", "16777217", "1e39", "-1e39", "1e-50", "0.1e0")),
    "BIT(9)": (4, ("0", "1", "511", "b'10'", "512", "-1", "1.5", "'1'")),
    "BINARY(2)": (4, ("'a'", "'ab'", "''", "x'FFFF'", "x'6100'", "'abc'", "x'610000'")),
    "SET('x','a')": (4, ("'x'", "'a'", "'x,a'", "''", "'a,x'", "1", "3")),
    "ENUM('x','a','m')": (3, ("'x'", "'a'", "'m'", "1", "2")),
}
# Applications compare dates with these values, although no row stores them.
ENDS = ("'9999-12-31 23:59:59.999999'", "'0000-00-00'", "'2024-00-00'", "'2024-02-29T12:00:00.000Z'", "0", "2024", "1700000000",
        "20240231", "20241301000000", "99999999999999999")
COLUMNS = 5
ROWS = 40


class Field:
    def __init__(self, name, type_):
        self.name, self.type = name, type_
        self.stored, self.literals = TYPES[type_][1][: TYPES[type_][0]], TYPES[type_][1]
        if type_.startswith(("DATE", "TIMESTAMP")):
            self.literals += ENDS


def any_of(rng, fields_):
    """Picks a column. The first column is favoured, so that an index, an order and a condition
    often concern the same one."""
    return fields_[0] if rng.random() < 0.5 else rng.choice(fields_)


def some_of(rng, fields_, count):
    first = any_of(rng, fields_)
    return [first, *(field for field in rng.sample(fields_, count) if field is not first)][:count]


def fields(rng):
    return [Field(name, type_) for name, type_ in zip("abcde", rng.sample(tuple(TYPES), COLUMNS))]


def rows(rng, fields_):
    return [
        (str(at), *("NULL" if rng.random() < 0.2 else rng.choice(field.stored) for field in fields_))
        for at in range(1, ROWS + 1)
    ]


def indexes(rng, fields_):
    """Returns the definitions of one to four indexes, each with one to three columns."""
    made = []
    for _ in range(rng.randrange(1, 5)):
        parts = some_of(rng, fields_, rng.choice((1, 1, 1, 2, 2, 3)))
        made.append(
            ", KEY ("
            + ", ".join(f"{part.name}{prefix(rng, part)}{rng.choice(('', '', ' DESC'))}" for part in parts)
            + ")"
        )
    return "".join(made)


def prefix(rng, field):
    return "(1)" if field.type.startswith("VARCHAR") and rng.random() < 0.3 else ""


def condition(rng, fields_, depth=2, alias=""):
    """Returns a random condition. `alias`, which includes its dot, is put before each column name."""
    if depth > 0 and rng.random() < 0.6:
        one, other = (condition(rng, fields_, depth - 1, alias) for _ in range(2))
        return rng.choice(
            (
                lambda: Node("bool", "({0} AND {1})", one, other),
                lambda: Node("bool", "({0} OR {1})", one, other),
                lambda: Node("bool", "({0} AND {1})", one, other),
                lambda: Node("bool", "(NOT {0})", one),
            )
        )()
    field = any_of(rng, fields_)
    name = alias + field.name
    first, second, third = (rng.choice(field.literals) if rng.random() < 0.95 else "NULL" for _ in range(3))
    way = rng.randrange(12)
    if way < 5:
        return Node("bool", f"{name} {rng.choice(('=', '=', '<', '<=', '>', '>=', '<>', '<=>'))} {first}")
    if way < 6:
        return Node("bool", f"{first} {rng.choice(('=', '<', '>='))} {name}")
    if way < 7:
        return Node("bool", f"{name} {rng.choice(('', 'NOT '))}BETWEEN {first} AND {second}")
    if way < 9:
        return Node("bool", f"{name} {rng.choice(('', '', 'NOT '))}IN ({first}, {second}, {third})")
    if way < 10:
        return Node("bool", f"{name} IS {rng.choice(('', 'NOT '))}NULL")
    if way < 11 and "CHAR" in field.type:
        return Node(
            "bool", f"{name} {rng.choice(('', 'NOT '))}LIKE '{rng.choice(('a%', '%', 'a', 'b_', '%b', 'A%'))}'"
        )
    other = rng.choice(fields_)
    return Node("bool", f"({name}, {alias}{other.name}) = ({first}, {rng.choice(other.literals)})")
