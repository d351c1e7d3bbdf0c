"""Builds the statements with which tests/live/limits/test_limits.py tests each limit that SQL can
reach.

The values of the limits are read from the sources, so a raised limit is tested at its new value. A
Limit with an error must give that error above its value. A Limit without one marks a switch between
two methods, and the answer must be right on both sides.
"""
import glob
import os
import re
from typing import Callable, NamedTuple, Optional

from live import ROOT

DEFINE = re.compile(r"^#define (\w+_MAX) +(.*?)(?: *(?:/\*.*|//.*))?$", re.MULTILINE)


def sources():
    """Maps the name of each #define that ends in _MAX to the text of its value."""
    found = {}
    for directory in ("base", "row", "sql"):
        for path in glob.glob(os.path.join(ROOT, directory, "**", "*.[ch]"), recursive=True):
            with open(path, encoding="utf-8") as file:
                found.update(DEFINE.findall(file.read()))
    return found


class Limit(NamedTuple):
    name: str  # the #define
    what: str
    statements: Callable[[int], str]  # separated by "; "
    error: Optional[int] = None  # the error above the limit
    answer: Optional[Callable[[int], object]] = None  # the first value of the last result set


def many(text, separator=", ", first=0):
    """Returns a function of n that repeats the text n times, with # replaced by the number of the
    repetition."""
    return lambda n: separator.join(text.replace("#", str(i)) for i in range(first, first + n))


def table(columns):
    """Returns a function of n that creates the table x with columns(n), uses it, and drops it."""
    return lambda n: f"CREATE TABLE x ({columns(n)}); INSERT INTO x () VALUES (); SELECT COUNT(*) FROM x; DROP TABLE x"


def one(_):
    return 1


BIG_ROWS = 18000  # of the table big


def size(n):
    return n


LIMITS = (
    Limit(
        "RENAME_PAIRS_MAX",
        "renames of a statement",
        lambda n: f"CREATE TABLE r0 (a INT); RENAME TABLE {', '.join(f'r{i} TO r{i + 1}' for i in range(n))}; "
        f"SELECT COUNT(*) + 1 FROM r{n}; DROP TABLE IF EXISTS r0, r{n}",
        1235,
        one,
    ),
    Limit(
        "IDENTIFIER_CHARS_MAX",
        "name of a table",
        lambda n: f"CREATE TABLE {'é' * n} (a INT); INSERT INTO {'é' * n} VALUES (1); "
        f"SELECT a FROM {'é' * n}; DROP TABLE {'é' * n}",
        1059,
        one,
    ),
    Limit(
        "IDENTIFIER_CHARS_MAX",
        "name of a column",
        lambda n: f"CREATE TABLE x ({'c' * n} INT); INSERT INTO x VALUES (1); "
        f"SELECT {'c' * n} FROM x; DROP TABLE x",
        1059,
        one,
    ),
    Limit(
        "IDENTIFIER_CHARS_MAX",
        "name of an index",
        lambda n: f"CREATE TABLE x (a INT, KEY {'k' * n} (a)); DROP TABLE x",
        1059,
    ),
    Limit(
        "IDENTIFIER_CHARS_MAX",
        "name of a database",
        lambda n: f"CREATE DATABASE {'d' * n}; DROP DATABASE {'d' * n}",
        1059,
    ),
    Limit(
        "IDENTIFIER_CHARS_MAX",
        "name of a view",
        lambda n: f"CREATE VIEW {'v' * n} AS SELECT 1; SELECT * FROM {'v' * n}; DROP VIEW {'v' * n}",
        1059,
        one,
    ),
    Limit(
        "USER_VARIABLE_NAME_MAX",
        "name of a user variable",
        lambda n: f"SET @{'u' * n} = 1; SELECT @{'u' * n}",
        3061,
        one,
    ),
    Limit(
        "LOCK_NAME_CHARS_MAX",
        "name of a lock",
        lambda n: f"SELECT GET_LOCK('{'l' * n}', 0); SELECT RELEASE_LOCK('{'l' * n}')",
        3057,
        one,
    ),
    Limit("COLUMNS_MAX", "columns", table(many("c# INT")), 1117, one),
    Limit("INDEXES_MAX", "indexes", table(lambda n: "a INT, " + many("KEY k# (a)")(n)), 1069, one),
    Limit(
        "KEY_PARTS_MAX", "parts of a key", table(lambda n: many("c# INT")(n) + f", KEY ({many('c#')(n)})"), 1070, one
    ),
    Limit(
        "KEY_BYTES_MAX",
        "bytes of a key",
        lambda n: f"CREATE TABLE x (b VARBINARY({n}), KEY (b)); INSERT INTO x VALUES (REPEAT(x'00', {n})); "
        f"SELECT LENGTH(b) FROM x WHERE b = REPEAT(x'00', {n}); DROP TABLE x",
        1071,
        size,
    ),
    Limit(
        "KEY_BYTES_MAX",
        "bytes of a value that a key is compared with",
        lambda n: "CREATE TABLE x (b VARBINARY(3000), KEY (b)); "
        f"INSERT INTO x VALUES (REPEAT(x'00', 3000)); SELECT COUNT(*) FROM x WHERE b < REPEAT(x'00', {n}); DROP TABLE x",
        None,
        one,
    ),
    Limit(
        "TABLE_COMMENT_CHARS_MAX",
        "comment of a table",
        lambda n: f"CREATE TABLE x (a INT) COMMENT '{'é' * n}'; DROP TABLE x",
        1628,
    ),
    Limit(
        "INDEX_COMMENT_CHARS_MAX",
        "comment of an index",
        lambda n: f"CREATE TABLE x (a INT, KEY (a) COMMENT '{'é' * n}'); DROP TABLE x",
        1688,
    ),
    Limit(
        "ENUM_MEMBER_COUNT_MAX",
        "members of an ENUM",
        lambda n: f"CREATE TABLE x (e ENUM({many(chr(39) + 'm#' + chr(39))(n)})); "
        f"INSERT INTO x VALUES ({n}); SELECT e + 0 FROM x; DROP TABLE x",
        3504,
        size,
    ),
    Limit(
        "SET_MEMBER_COUNT_MAX",
        "members of a SET",
        lambda n: f"CREATE TABLE x (s SET({many(chr(39) + 'm#' + chr(39))(n)})); "
        f"INSERT INTO x VALUES ('m{n - 1}'); SELECT s + 0 FROM x; DROP TABLE x",
        1097,
        lambda n: 1 << n - 1,
    ),
    Limit(
        "BIT_LENGTH_MAX",
        "bits",
        lambda n: f"CREATE TABLE x (b BIT({n})); INSERT INTO x VALUES (1); SELECT b + 0 FROM x; DROP TABLE x",
        1439,
        one,
    ),
    Limit(
        "DECIMAL_PRECISION_MAX",
        "digits of a DECIMAL",
        lambda n: f"CREATE TABLE x (d DECIMAL({n})); INSERT INTO x VALUES ({'9' * n}); "
        f"SELECT LENGTH(d) FROM x WHERE d = {'9' * n}; DROP TABLE x",
        1426,
        size,
    ),
    Limit(
        "DECIMAL_SCALE_MAX",
        "scale of a DECIMAL",
        lambda n: f"CREATE TABLE x (d DECIMAL(40,{n})); INSERT INTO x VALUES (0.{'9' * n}); "
        "SELECT LENGTH(d) - 2 FROM x; DROP TABLE x",
        1425,
        size,
    ),
    Limit(
        "DECIMAL_SCALE_MAX", "scale of a CAST", lambda n: f"SELECT LENGTH(CAST(0.5 AS DECIMAL(40,{n}))) - 2", 1425, size
    ),
    Limit(
        "FSP_MAX",
        "digits of a second",
        lambda n: f"CREATE TABLE x (d DATETIME({n}) DEFAULT NOW({n})); DROP TABLE x",
        1426,
    ),
    Limit(
        "CHAR_LENGTH_MAX",
        "characters of a CHAR",
        lambda n: f"CREATE TABLE x (c CHAR({n})); INSERT INTO x VALUES (REPEAT('é', {n})); "
        "SELECT CHAR_LENGTH(c) FROM x; DROP TABLE x",
        1074,
        size,
    ),
    Limit("USER_CHARS_MAX", "name of a user", lambda n: f"CREATE USER {'u' * n}; DROP USER {'u' * n}", 1470),
    Limit("HOST_CHARS_MAX", "name of a host", lambda n: f"CREATE USER u@'{'h' * n}'; DROP USER u@'{'h' * n}'", 1470),
    Limit("JOIN_TABLES_MAX", "tables of a join", lambda n: f"SELECT COUNT(*) FROM {many('one t#')(n)}", 1116, one),
    Limit(
        "JSON_DEPTH_MAX",
        "depth of a document",
        lambda n: f"SELECT JSON_VALID('{'[' * n}{']' * n}'); SELECT CAST('{'[' * n}{']' * n}' AS JSON) " "IS NULL",
        3157,
        lambda n: 0,
    ),
    Limit(
        "SELECT_DEPTH_MAX",
        "subqueries in each other",
        lambda n: f"SELECT {'(SELECT ' * (n - 1)}1{')' * (n - 1)}",
        1473,
        one,
    ),
    # The following limits only switch between two methods.
    Limit(
        "ACCESS_INTERVALS_MAX",
        "values of an IN on a key",
        lambda n: f"SELECT COUNT(*) FROM big WHERE a IN ({many('#')(n)})",
        None,
        lambda n: min(n, BIG_ROWS),
    ),
    Limit(
        "ACCESS_INTERVALS_MAX",
        "values of an IN, the last first",
        lambda n: f"SELECT a FROM big WHERE a IN ({many('#')(n)}) ORDER BY a DESC LIMIT 1",
        None,
        lambda n: min(n, BIG_ROWS) - 1,
    ),
    Limit(
        "PROGRAM_PARAM_COUNT_MAX",
        "values of an IN on no key",
        lambda n: f"SELECT COUNT(*) FROM big WHERE a + 0 IN ({many('#')(n)})",
        None,
        size,
    ),
    Limit("PROGRAM_LIST_COUNT_MAX", "sums", lambda n: f"SELECT {many('SUM(# + a)')(n)} FROM one", None, lambda n: 1),
    Limit(
        "NORMALISED_COUNT_MAX",
        "literals of a cached statement",
        lambda n: f"SELECT {' + '.join(['1'] * min(n, 190))}, CONCAT({many('#')(n)}) IS NULL",
        None,
        lambda n: min(n, 190),
    ),
    Limit(
        "NORMALISED_TEXT_MAX",
        "bytes of a cached statement",
        lambda n: f"SELECT LENGTH('{'x' * (n - 16)}')",
        None,
        lambda n: n - 16,
    ),
    Limit(
        "LIFT_DEPTH_MAX", "nesting of a cached statement", lambda n: f"SELECT {'ABS(' * n}7{')' * n}", None, lambda n: 7
    ),
    Limit(
        "INSERT_LITERALS_MAX",
        "rows of a cached INSERT",
        lambda n: f"CREATE TABLE y (a INT); INSERT INTO y VALUES {many('(#)')(n)}; "
        "SELECT COUNT(*) FROM y; DROP TABLE y",
        None,
        size,
    ),
    Limit(
        "BATCH_ROWS_MAX",
        "rows of a batch",
        lambda n: f"CREATE TABLE y (a INT); INSERT INTO y SELECT a FROM big WHERE a < {n}; "
        "SELECT COUNT(*) FROM y; DROP TABLE y",
        None,
        size,
    ),
    Limit(
        "BATCH_BYTES_MAX",
        "bytes of a row",
        lambda n: f"CREATE TABLE y (a LONGBLOB); INSERT INTO y VALUES (REPEAT('x', {n})), ('a'); "
        "SELECT MAX(LENGTH(a)) FROM y; DROP TABLE y",
        None,
        size,
    ),
    Limit(
        "OUTER_BATCH_MAX",
        "look-ups of a batch",
        lambda n: f"SELECT COUNT(*) FROM big x JOIN big y ON y.a = x.a WHERE x.a < {n}",
        None,
        size,
    ),
    Limit(
        "ROW_INLINE_BYTES_MAX",
        "bytes of a value in a row",
        lambda n: f"CREATE TABLE y (a LONGBLOB); INSERT INTO y VALUES (REPEAT('x', {n})); "
        "UPDATE y SET a = CONCAT(a, 'y'); SELECT LENGTH(a) FROM y; DROP TABLE y",
        None,
        lambda n: n + 1,
    ),
    Limit(
        "STEP_WORK_MAX",
        "bytes that a condition reads",
        lambda n: f"CREATE TABLE y (a LONGTEXT); INSERT INTO y VALUES (REPEAT('x', {n})), ('a'), (REPEAT('x', 2 * {n})), "
        f"(REPEAT('x', {n})); SELECT SUM(LENGTH(a)) FROM y WHERE RIGHT(a, 1) = 'X'; DROP TABLE y",
        None,
        lambda n: 4 * n,
    ),
)

# These limits have no entry above. Some bound the cluster or its messages, and some are too large for
# a test. test_hostile_clients.py covers those of the protocol, and test_yielding.py the expression depth.
ELSEWHERE = set(
    """NODES_MAX HOST_STORAGE_NODES_MAX REPLICAS_MAX GROUP_NODES_MAX NODE_GROUPS_MAX SHARDS_MAX SHARDS_TOTAL_MAX SQL_NODES_MAX META_NODES_MAX KEY_ENCODED_BYTES_MAX
IDENTIFIER_BYTES_MAX VALUE_BYTES_MAX PACKET_BYTES_MAX PACKET_PIECE_BYTES_MAX PRELOGIN_BYTES_MAX MESSAGE_BYTES_MAX
CONNECTIONS_MAX STATEMENT_PARAMETERS_MAX STEP_ROWS_MAX
EXPRESSION_DEPTH_MAX""".split()
)
