"""One scenario of server-side prepared statements, which every driver must play with the same results.

Each driver has a small program, programs/steps.* or Steps.java, that knows nothing of the scenario. It
reads one statement from each line of its input, followed by the parameters as KIND:VALUE, all
separated by tabs. It binds them as an application of that driver would, so some drivers send numbers
as text. For each statement it prints one line: ERROR and a message, or the rows. Spaces separate the
rows and commas the values. A value is NULL, or else its text in hexadecimal.

A line that begins with "?" asks for the types of the statement's parameters instead.
"""
import datetime
import math
import subprocess
from decimal import Decimal


class Float(float):
    """A number that a driver binds with single precision, if it can."""


DESCRIBED = "SELECT id FROM steps WHERE k > ? AND price < ? AND ratio < ? AND name <> ? LIMIT ?"
COLUMNS = ("i TINYINT, n INT, b BIGINT, u BIGINT UNSIGNED, d DECIMAL(30,10), f FLOAT, g DOUBLE, v VARCHAR(20), t TEXT,"
           " x VARBINARY(20), l BLOB, e DATE, h TIME, k DATETIME(6), q TIMESTAMP(3) NULL, m ENUM('a','b')")
# Every driver can carry these values. Connector/Python's C extension narrows a double to a float and reads an
# unsigned BIGINT as signed, and pyodbc keeps one digit of a second's fraction. A later step covers the rest as text.
VALUES = (-128, 2**31 - 1, -2**63, 2**63 - 1, Decimal("99999999999999999999.9999999999"), Float(0.25), -1048576.5,
          "\U0001F600 it's", "x" * 20000, bytes(range(120, 140)), bytes(range(256)) * 100, datetime.date(2024, 2, 29),
          datetime.timedelta(hours=23, minutes=59, seconds=58), datetime.datetime(9999, 12, 31, 23, 59, 59, 900000),
          datetime.datetime(2037, 12, 31, 23, 59, 59, 500000), "b")
PAGE = "SELECT id, k FROM steps WHERE k > ? ORDER BY k LIMIT ? OFFSET ?"
INSERT = f"INSERT INTO steps_types VALUES (?{', ?' * len(VALUES)})"

# Each step is a statement, its parameters, and the rows that it returns.
STEPS = [
    ("DROP TABLE IF EXISTS steps, steps_types", (), []),
    ("CREATE TABLE steps (id INT PRIMARY KEY, k INT, name VARCHAR(20), price DECIMAL(30,2), ratio DOUBLE, KEY (k))", (), []),
    ("INSERT INTO steps WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200)"
     " SELECT n, 10 * n, 'x', 12345678901234567.89, 10 FROM s", (), []),
    (PAGE, (0, 2, 0), [(1, 10), (2, 20)]),
    (PAGE, (995, 3, 20), [(120, 1200), (121, 1210), (122, 1220)]),
    (PAGE, ("1980", "5", "1"), [(200, 2000)]),
    ("INSERT INTO steps (id, k, name) VALUES (201, ?, ?)", (None, "Ada"), []),
    ("SELECT k, name FROM steps WHERE id = ?", (201,), [(None, "Ada")]),
    ("UPDATE steps SET price = price + ?, k = GREATEST(k, ?), ratio = ratio * ? WHERE id = ?", ("0.01", "95", Float(0.25), 10), []),
    ("SELECT price, k, ratio FROM steps WHERE id = ?", ("10",), [(Decimal("12345678901234567.90"), 100, 2.5)]),
    ("SELECT price - ?, k * ? FROM steps WHERE id = 1", (Decimal("0.09"), Float(0.25)), [(Decimal("12345678901234567.80"), 2.5)]),
    (f"CREATE TABLE steps_types (id INT PRIMARY KEY, {COLUMNS})", (), []),
    (INSERT, (1, *VALUES), []),
    (INSERT, (2, *[None] * len(VALUES)), []),
    (INSERT, (3, *VALUES), []),
    ("SELECT * FROM steps_types WHERE id >= ? ORDER BY id", (1,), [(1, *VALUES), (2, *[None] * len(VALUES)), (3, *VALUES)]),
    ("SELECT id FROM steps_types WHERE b = ? AND u = ? AND d = ? AND e = ? AND h = ? AND k = ? ORDER BY id",
     tuple(VALUES[index] for index in (2, 3, 4, 11, 12, 13)), [(1,), (3,)]),
    ("UPDATE steps_types SET u = ?, g = ?, k = ? WHERE id = 3", (2**64 - 1, "1e300", "2024-02-29 01:02:03.000004"), []),
    ("SELECT CONCAT(u), g, CONCAT(k) FROM steps_types WHERE id = 3", (), [(2**64 - 1, 1e300, "2024-02-29 01:02:03.000004")]),
]
KINDS = {type(None): "null", int: "int", Decimal: "decimal", Float: "float", float: "double", str: "text", bytes: "bytes",
         datetime.date: "date", datetime.timedelta: "time", datetime.datetime: "datetime"}


def spelled(value):
    if isinstance(value, datetime.timedelta):
        minutes, seconds = divmod(int(value.total_seconds()), 60)
        return f"{minutes // 60:02}:{minutes % 60:02}:{seconds:02}"
    return value.hex() if isinstance(value, bytes) else str(value)


def is_same(printed, expected):
    """Compares by value, because each language spells numbers and times in its own way."""
    if printed == "NULL" or expected is None:
        return printed == "NULL" and expected is None
    data = bytes.fromhex(printed)
    if isinstance(expected, float):
        return math.isclose(float(data), expected, rel_tol=1e-15)
    if isinstance(expected, (int, Decimal)):
        return Decimal(data.decode()) == expected
    if isinstance(expected, datetime.datetime):
        return datetime.datetime.fromisoformat(data.decode()) == expected
    return data == (expected if isinstance(expected, bytes) else spelled(expected).encode())


def differences(line, rows):
    if line.startswith("ERROR"):
        return [line]
    printed = [row.split(",") for row in line.split()]
    if [len(row) for row in printed] != [len(row) for row in rows]:
        return [f"expected {len(rows)} rows, and got {line[:200]!r}"]
    return [f"expected {expected!r:.60}, and got {value if value == 'NULL' else bytes.fromhex(value)!r:.60}"
            for pair in zip(printed, rows) for value, expected in zip(*pair) if not is_same(value, expected)]


def play(command, parameter_types=None, more_steps=()):
    """Plays the scenario with a driver's program, and returns a description of each wrong result. If the driver
    reports the types of parameters, `parameter_types` has its names for those of DESCRIBED."""
    steps = [*STEPS, *more_steps, *([("?" + DESCRIBED, (), [parameter_types])] if parameter_types else [])]
    lines = ["\t".join([statement, *(f"{KINDS[type(value)]}:{spelled(value)}" for value in values)])
             for statement, values, _ in steps]
    run = subprocess.run(command, input="\n".join(lines) + "\n", capture_output=True, encoding="utf-8", timeout=300)
    printed = run.stdout.splitlines()
    if run.returncode != 0 or len(printed) != len(steps):
        return [f"the program failed after {len(printed)} steps: {run.stdout[-500:]} {run.stderr[-2000:]}"]
    return [f"{statement[:100]}: {difference}" for (statement, _, rows), line in zip(steps, printed)
            for difference in differences(line, rows)]
