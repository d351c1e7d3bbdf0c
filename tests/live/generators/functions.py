"""Fuzzer cases that call every built-in function with arguments of all types, and cases with large
arguments that must not stall other sessions."""
import glob
import os
import random
import re
import threading
import time

import pymysql

from generators.case_runner import PATIENCE_SECONDS, Fault, Step
from live import ROOT
from generators.places import parameters_of

NAME = re.compile(r'(?:\.name = |FUNCTION_AGGREGATE, |[{(])"([A-Z][A-Z0-9_]*)"')
NAMES_MIN = 230  # Finding fewer names means that NAME no longer matches the sources.
ARGS_MAX = 6
WRONG_COUNT, NO_FUNCTION, SYNTAX = 1582, 1305, 1064
LEFT_OUT = {"SLEEP", "GET_LOCK", "BENCHMARK"}  # These functions are meant to take long.

UNITS = (
    "MICROSECOND SECOND MINUTE HOUR DAY WEEK MONTH QUARTER YEAR SECOND_MICROSECOND MINUTE_MICROSECOND MINUTE_SECOND "
    "HOUR_MICROSECOND HOUR_SECOND HOUR_MINUTE DAY_MICROSECOND DAY_SECOND DAY_MINUTE DAY_HOUR YEAR_MONTH"
).split()
TYPES = (
    "SIGNED",
    "UNSIGNED",
    "CHAR",
    "CHAR(5)",
    "CHAR(3) CHARACTER SET latin1",
    "BINARY",
    "BINARY(4)",
    "BINARY(0)",
    "DECIMAL(65,30)",
    "DECIMAL(5,2)",
    "DOUBLE",
    "FLOAT",
    "REAL",
    "DATE",
    "TIME(6)",
    "DATETIME",
    "DATETIME(3)",
    "YEAR",
    "JSON",
    "NCHAR(7)",
)
# Expressions that have a syntax of their own.
SHAPES = """
{a} + INTERVAL {b} {unit}
{a} - INTERVAL {b} {unit}
TIMESTAMPDIFF({unit}, {a}, {b})
TIMESTAMPADD({unit}, {a}, {b})
EXTRACT({unit} FROM {a})
CAST({a} AS {type})
CONVERT({a}, {type})
CONVERT({a} USING latin1)
CONVERT({a} USING binary)
CAST({a} AS {type}) = {b}
CHAR({a}, {b} USING utf8mb4)
TRIM(BOTH {a} FROM {b})
TRIM(TRAILING {a} FROM {b})
POSITION({a} IN {b})
SUBSTRING({a} FROM {b} FOR {c})
WEIGHT_STRING({a} AS CHAR(5))
WEIGHT_STRING({a} AS BINARY(5))
WEIGHT_STRING({a}, 9, 3, {b})
AES_ENCRYPT({a}, {b}, NULL, 'hkdf', {c})
GET_FORMAT(DATETIME, {a})
{a} LIKE {b}
{a} LIKE {b} ESCAPE '|'
{a} REGEXP {b}
{a} SOUNDS LIKE {b}
{a} BETWEEN {b} AND {c}
{a} IN ({b}, {c})
{a} = {b}
{a} <=> {b}
{a} < {b}
{a} + {b}
{a} - {b}
{a} * {b}
{a} / {b}
{a} DIV {b}
{a} % {b}
{a} << {b}
{a} >> {b}
{a} & {b}
{a} ^ {b}
-{a}
~{a}
NOT {a}
{a} XOR {b}
{a} MEMBER OF ({b})
JSON_VALUE({a}, '$.a' RETURNING {type} DEFAULT 1 ON EMPTY)
JSON_VALUE({a}, '$[0]' ERROR ON ERROR)
(SELECT SUM(x) FROM JSON_TABLE({a}, '$[*]' COLUMNS (n FOR ORDINALITY, x INT PATH '$' DEFAULT '2' ON ERROR)) j)
{a} = {b} COLLATE utf8mb4_cs_0900_ai_ci
{a} = {b} COLLATE utf8mb4_ja_0900_as_cs_ks
CONVERT({a} USING cp1251) < CONVERT({b} USING koi8r)
DISTANCE({a}, TO_VECTOR('[1]'), 'COSINE')
DISTANCE(CAST({a} AS BINARY(36)), CAST({b} AS BINARY(36)), 'EUCLIDEAN')
DISTANCE(x'0000803F', x'000080FF', {a})
FROM_VECTOR(TO_VECTOR(CONCAT('[', {a}, ',', {b}, ']')))
JSON_ARRAYAGG({a})
JSON_OBJECTAGG({a}, {b})
{a} COLLATE utf8mb4_bin
CASE {a} WHEN {b} THEN {c} ELSE {a} END
GROUP_CONCAT({a} ORDER BY {b} SEPARATOR ',')
COUNT(DISTINCT {a}, {b})
SUM(DISTINCT {a})
JSON_ARRAY({a}, SUM({b}))
MIN({a}) + MAX({b})
""".strip().splitlines()

ARGS = r"""
NULL
0
1
-1
2
3
255
-9223372036854775808
9223372036854775807
18446744073709551615
99999999999999999999999999999999999999999999999999999999999999999
0.000000000000000000000000000001
-1.5
1e308
-1e308
1e-320
-0e0
TRUE
''
'a'
'abc'
'ABC '
'é'
'日本'
'%'
'\\'
'12abc'
'1e400'
'-0'
' 7 '
'2024-02-30'
'2024-02-29 23:59:59.999999'
'0000-00-00'
'9999-12-31 23:59:59'
'-838:59:59'
'838:59:59.999999'
'1:1:1'
'1 1'
'%Y-%m-%d %H:%i:%s.%f %j %U %x %W'
'Europe/Rome'
'+14:00'
'DATE'
'utf8mb4'
'$'
'$.a[last]'
'$**.a'
'$[0 to 3]'
'one'
'all'
'[1, 2, {"a": [true, null, 1.5]}]'
'{"a": 1, "b": "x"}'
'{'
'(a|b)*c'
'[[:alpha:]]+'
'('
'::1'
'10.0.0.255'
'6ccd780c-baba-1026-9564-5b8c656024db'
'QUJD'
x''
x'FF'
x'00E9FE80'
_latin1 x'E9'
_binary 'abc'
b'1111111111'
DATE '2024-02-29'
TIME '-10:00:00.5'
TIMESTAMP '1970-01-01 00:00:01'
CAST('[1, [2, [3]]]' AS JSON)
CAST('null' AS JSON)
CAST('"text"' AS JSON)
CAST(-1 AS UNSIGNED)
CAST('1.5' AS DECIMAL(65,30))
CAST('ab' AS BINARY(3))
NOW(6)
t.a
t.b
t.c
t.d
t.e
t.j
u.b
u.n
u.s
u.g
u.h
u.y
u.w
u.k
u.z
_gbk x'D6D0C4'
_sjis x'83'
_utf16 x'D83D'
_ucs2 x'0061'
CONVERT('aé中' USING utf32)
CONVERT('é' USING latin1)
@n
?
""".strip().splitlines()
VALUES = (
    None,
    0,
    1,
    -1,
    1 << 63,
    (1 << 64) - 1,
    -(1 << 63),
    0.5,
    -1e308,
    b"",
    b"a",
    b"2024-01-31",
    b"12:00",
    b"[1]",
    b"$.a",
    b"\xc3\xa9" * 40,
)


def names():
    """Returns the function names that the sources in sql/ appear to define. A name that is no
    function gets ER_SP_DOES_NOT_EXIST (1305)."""
    found = {"MOD"}  # The grammar turns this call into an operator, so it has no entry.
    for path in glob.glob(os.path.join(ROOT, "sql", "*", "*.c")):
        with open(path, encoding="utf-8") as file:
            found.update(NAME.findall(file.read()))
    if len(found) < NAMES_MIN:
        raise RuntimeError(f"only {len(found)} functions were found in sql/")
    return sorted(found - LEFT_OUT)


class Functions:
    """The cases go through the functions and the special syntax forms in turn, with random
    arguments."""

    name = "functions"

    def __init__(self, options, known):
        self.seed, self.shapes, self.calls = options.seed, SHAPES, []

    def begin(self, runner):
        """Finds out how many arguments each function accepts."""
        for name in names() if not self.calls else ():
            counts = [
                count
                for count in range(ARGS_MAX)
                if runner.step(Step("text", f"SELECT {name}({', '.join(['NULL'] * count)})"))
                not in (WRONG_COUNT, NO_FUNCTION, SYNTAX)
            ]
            if counts:
                self.calls.append((name, counts))

    def steps(self, number):
        rng = random.Random(f"{self.seed} functions {number}")
        expression = self.expression(rng, number, lambda: rng.choice(ARGS))
        values = tuple(rng.choice(VALUES) for _ in range(parameters_of(expression)))
        text = f"SELECT {expression} FROM t LEFT JOIN u ON u.id = t.id"
        return [Step("binary" if values or rng.random() < 0.1 else "text", text, values)]

    def expression(self, rng, number, arg):
        at = number % (len(self.calls) + len(self.shapes))
        if at < len(self.calls):
            name, counts = self.calls[at]
            return f"{name}({', '.join(arg() for _ in range(rng.choice(counts)))})"
        shape = self.shapes[at - len(self.calls)]
        return shape.format(a=arg(), b=arg(), c=arg(), unit=rng.choice(UNITS), type=rng.choice(TYPES))

    def case(self, runner, number):
        runner.run(self.steps(number))


# ---- large arguments ----

PATTERNS = (
    "'a'",
    "'ab'",
    "'%'",
    "'a%'",
    "'é'",
    "'1'",
    "' '",
    "'['",
    "'[1,'",
    "','",
    "'(a'",
    "x'FF'",
    "'-'",
    "'a,b,'",
    "'{\"a\":'",
)
SIZE_MAX = 2_000_000
HUGE_MAX = 30_000_000  # One case in ten uses this bound.
# Regression cases: each of these statements must yield to other sessions.
HELD = """
SELECT LENGTH(TRIM(TRAILING 'ab' FROM REPEAT('ab', 1000000)))
SELECT LENGTH(TRIM(TRAILING 'é' FROM REPEAT('é', 1000000)))
SELECT JSON_LENGTH(CONCAT('[', REPEAT('1,', 1500000), '1]'))
SELECT JSON_VALID(CONCAT('[', REPEAT('1,', 20000000), '1]'))
SELECT LENGTH(REPLACE(REPEAT('a', 20000000), 'a', 'b'))
SELECT SUBSTRING_INDEX(REPEAT('a,', 20000000), ',', -1)
SELECT FIND_IN_SET('x', REPEAT('a,', 20000000))
SELECT REGEXP_INSTR(REPEAT('a', 20000000), 'b')
SELECT INSERT(REPEAT('é', 20000000), 10000000, 5, 'x') IS NULL
SELECT CAST(REPEAT(' ', 40000000) AS DATE)
SELECT REGEXP_SUBSTR(REPEAT('-', 13185), REPEAT('-', 400331))
SELECT 'x' REGEXP REPEAT('[\\\\p{Any}]', 30)
SELECT LENGTH(JSON_OBJECTAGG(REPEAT('{"a":', 2000000), 1))
SELECT LENGTH(GREATEST(REPEAT(' ', 7730279), ' ', ' ', ' '))
SELECT LENGTH(REGEXP_REPLACE(REPEAT(',', 25000000), 'x', 'y'))
SELECT IS_USED_LOCK(REPEAT('a', 45000000))
SELECT REPEAT('é', 5000000) LIKE REPEAT('E', 5000000)
SELECT LENGTH(REPLACE(REPEAT('ab', 9000000), REPEAT('ab', 8000000), 'x'))
""".strip().splitlines()


def log_uniform(rng, most):
    return int(most ** rng.random())


def large(rng, pattern, most):
    """Returns a large argument. Several arguments of a call share `pattern`, so that searches find
    one string in another."""
    way = rng.random()
    if way < 0.15:
        return pattern
    if way < 0.6:
        return f"REPEAT({pattern if way < 0.35 else rng.choice(PATTERNS)}, {log_uniform(rng, most)})"
    if way < 0.7:
        return f"CONCAT(REPEAT('[', {log_uniform(rng, 100)}), REPEAT(']', {log_uniform(rng, 100)}))"
    return rng.choice(ARGS[:-1])


def joined(text, separator=", "):
    """Returns a function of n that repeats the text n times, with # replaced by the number of the
    repetition."""
    return lambda n: separator.join(text.replace("#", str(i)) for i in range(n))


# Each entry has a name, the largest count, and a function that returns the statement for a count.
GROWN = (
    ("IN list", 20000, lambda n: f"SELECT COUNT(*) FROM t WHERE a IN ({joined('#')(n)})"),
    (
        "NOT IN list of texts",
        20000,
        lambda n: f"SELECT COUNT(*) FROM t WHERE b NOT IN ({joined(chr(39) + 'x#' + chr(39))(n)})",
    ),
    ("IN list of pairs", 5000, lambda n: f"SELECT COUNT(*) FROM t WHERE (a, id) IN ({joined('(#, #)')(n)})"),
    ("IN list without a table", 20000, lambda n: f"SELECT 5 IN ({joined('#')(n)})"),
    ("UNION ALL", 60000, lambda n: joined("SELECT #", " UNION ALL ")(n)),
    ("UNION", 20000, lambda n: joined("SELECT #", " UNION ")(n)),
    ("OR", 20000, lambda n: f"SELECT COUNT(*) FROM t WHERE {joined('a = #', ' OR ')(n)}"),
    ("AND", 20000, lambda n: f"SELECT COUNT(*) FROM t WHERE {joined('a <> #', ' AND ')(n)}"),
    ("sum", 20000, lambda n: f"SELECT {joined('#', ' + ')(n)}"),
    ("parentheses", 100000, lambda n: f"SELECT {'(' * n}1{')' * n}"),
    ("NOT", 100000, lambda n: f"SELECT {'NOT ' * n}1"),
    ("nested calls", 10000, lambda n: f"SELECT {'ABS(' * n}1{')' * n}"),
    ("nested subqueries", 1000, lambda n: f"SELECT {'(SELECT ' * n}1{')' * n}"),
    ("nested derived tables", 1000, lambda n: f"{'SELECT * FROM (' * n}SELECT 1{') x' * n}"),
    (
        "CTEs that double",
        30,
        lambda n: "WITH c0 AS (SELECT 1 AS x)"
        + "".join(f", c{i + 1} AS (SELECT a.x FROM c{i} a JOIN c{i} b)" for i in range(n))
        + f" SELECT COUNT(*) FROM c{n}",
    ),
    (
        "correlated CTEs that double",
        30,
        lambda n: "SELECT (WITH c0 AS (SELECT t.a AS x)"
        + "".join(f", c{i + 1} AS (SELECT a.x FROM c{i} a JOIN c{i} b)" for i in range(n))
        + f" SELECT COUNT(*) FROM c{n}) FROM t",
    ),
    ("CTEs", 2000, lambda n: f"WITH {joined('c# AS (SELECT # AS x)')(n)} SELECT * FROM c0"),
    ("joins", 80, lambda n: f"SELECT COUNT(*) FROM {joined('t AS t#')(n)} WHERE t0.id = 1"),
    (
        "joins on keys",
        61,
        lambda n: "SELECT COUNT(*) FROM t t0" + "".join(f" JOIN t t{i} ON t{i}.id = t{i - 1}.id" for i in range(1, n)),
    ),
    ("select items", 5000, lambda n: f"SELECT {joined('# AS c#')(n)}"),
    ("aggregates", 4000, lambda n: f"SELECT {joined('SUM(a + #)')(n)} FROM t"),
    ("arguments", 50000, lambda n: f"SELECT LENGTH(CONCAT({joined('#')(n)}))"),
    ("CASE", 20000, lambda n: f"SELECT CASE a {joined('WHEN # THEN #', ' ')(n)} END FROM t"),
    ("ORDER BY", 5000, lambda n: f"SELECT a FROM t ORDER BY {joined('a + #')(n)}"),
    ("GROUP BY", 2000, lambda n: f"SELECT COUNT(*) FROM t GROUP BY {joined('a + #')(n)}"),
    ("rows of VALUES", 60000, lambda n: f"SELECT COUNT(*) FROM (VALUES {joined('ROW(#)')(n)}) x"),
    ("SET", 20000, lambda n: f"SET {joined('@z = #')(n)}"),
    (
        "ENUM members",
        65535,
        lambda n: f"CREATE TABLE IF NOT EXISTS x (e ENUM({joined(chr(39) + 'm#' + chr(39))(n)})); "
        "INSERT INTO x VALUES (1); SELECT * FROM x; DROP TABLE x",
    ),
    (
        "columns",
        1017,
        lambda n: f"CREATE TABLE x ({joined('c# INT')(n)}); INSERT INTO x () VALUES (); SELECT * FROM x; DROP TABLE x",
    ),
    (
        "rows of INSERT",
        60000,
        lambda n: f"CREATE TABLE x (a INT, KEY (a)); INSERT INTO x VALUES {joined('(#)')(n)}; "
        "SELECT a FROM x ORDER BY a DESC LIMIT 3; UPDATE x SET a = a + 1; DELETE FROM x; DROP TABLE x",
    ),
    (
        "recursion",
        1000,
        lambda n: f"WITH RECURSIVE c AS (SELECT 1 AS n UNION ALL SELECT n + 1 FROM c WHERE n < {n}) SELECT COUNT(*) FROM c",
    ),
    ("literal", 8_000_000, lambda n: f"SELECT LENGTH('{'x' * n}')"),
    ("nested JSON", 200, lambda n: f"SELECT CAST('{'[' * n}{']' * n}' AS JSON)"),
    ("JSON keys", 50000, lambda n: f"SELECT JSON_LENGTH('{{{joined(chr(34) + 'k#' + chr(34) + ': #')(n)}}}')"),
    ("spaces", 8_000_000, lambda n: f"SELECT{' ' * n}1"),
    ("comment", 8_000_000, lambda n: f"SELECT /*{'x' * n}*/ 1"),
)


class Watch(threading.Thread):
    """Another session that sends SELECT 1 continuously.

    It measures each wait in the processor time of the daemon's thread. That is the work which the
    daemon did for others before it answered, and it does not depend on the load of the machine.
    """

    def __init__(self, watched):
        super().__init__(daemon=True)
        self.path = f"/proc/{watched.nodes['sql1']}/schedstat"
        self.connection, self.most, self.count = watched.connect(), 0, 0
        self.start()

    def ran_seconds(self):
        with open(self.path, encoding="ascii") as file:
            return int(file.read().split()[0]) / 1e9

    def run(self):
        try:
            with self.connection.cursor() as cursor:
                while True:
                    since = self.ran_seconds()
                    cursor.execute("SELECT 1")
                    self.most = max(self.most, self.ran_seconds() - since)
                    self.count += 1
                    time.sleep(0.001)
        except (pymysql.err.MySQLError, OSError):
            pass  # The daemon has crashed, which the main session reports.

    def worst(self):
        """Waits for the pending query, and returns the longest wait since the last call."""
        count, until = self.count + 2, time.monotonic() + PATIENCE_SECONDS
        while self.count < count and self.is_alive() and time.monotonic() < until:
            time.sleep(0.0005)
        most, self.most = self.most, 0
        return most


class Sizes(Functions):
    """Cases with large arguments or with many repetitions of one syntax element. Other sessions
    must be served meanwhile."""

    name = "sizes"

    def __init__(self, options, known):
        super().__init__(options, known)
        self.limit_seconds, self.watch = options.slow / 1000, None

    def begin(self, runner):
        super().begin(runner)
        runner.connection.query("SET max_execution_time = 1000")
        self.watch = Watch(runner.watched)

    def what(self, number):
        """Returns the name of the function, syntax form or repeated element that the case tests."""
        if number < len(HELD):
            return HELD[number]
        if number % 3 == 0:
            return GROWN[number // 3 % len(GROWN)][0]
        at = number % (len(self.calls) + len(self.shapes))
        return self.calls[at][0] if at < len(self.calls) else self.shapes[at - len(self.calls)]

    def steps(self, number):
        rng = random.Random(f"{self.seed} sizes {number}")
        if number < len(HELD):
            return [Step("text", HELD[number])]
        if number % 3 == 0:
            _, most, text_of = GROWN[number // 3 % len(GROWN)]
            return [Step("text", text) for text in text_of(max(1, log_uniform(rng, most))).split("; ")]
        pattern, most = rng.choice(PATTERNS), SIZE_MAX if rng.random() < 0.9 else HUGE_MAX
        return [Step("text", f"SELECT LENGTH({self.expression(rng, number, lambda: large(rng, pattern, most))})")]

    def case(self, runner, number):
        """Reports a stall only if it occurs three times in a row, because a late wake-up of the
        watching thread looks the same."""
        steps, worst = self.steps(number), []
        while len(worst) < 3:
            self.watch.worst()
            runner.run(steps)
            worst.append(self.watch.worst())
            if worst[-1] <= self.limit_seconds:
                return
        step = max(steps, key=lambda each: len(each.text))
        raise Fault(
            f"slow: {self.what(number)}",
            f"SELECT 1 waits {min(worst) * 1000:.0f} ms beside {str(step)[:200]} ({len(step.text)} bytes)",
        )
