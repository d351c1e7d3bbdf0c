"""The three dimensions of the test: the values on the wire, the places of a placeholder, and the protocol's flags."""
import collections
import struct

import raw_client as b
from raw_client import Parameter, sized

READ_ONLY_CURSOR, PARAMETER_COUNT_AVAILABLE = 1, 8
# With `repeats`, the answer is that of a second execution, which omits the types.
Flags = collections.namedtuple("Flags", "capabilities execute has_long_data repeats", defaults=(0, 0, False, False))


def number(kind, value):
    code = b.NUMBER_FORMATS[kind & 0xFF]
    return Parameter(kind, struct.pack("<" + (code.upper() if kind & b.UNSIGNED else code), value))


def string(kind, text):
    return Parameter(kind, sized(text.encode()))


def date(kind, *fields):
    """The fields are year, month, day, and optionally hour, minute, second and microsecond."""
    return Parameter(kind, sized(struct.pack("<" + "HBBBBBI"[:len(fields)], *fields)))


def time(*fields):
    """The fields are the sign, days, hours, minutes, seconds, and optionally microseconds."""
    return Parameter(b.TIME, sized(struct.pack("<" + "BIBBBI"[:len(fields)], *fields)))


TEXTS = ["3", "95", "0", "-5", "1.5", "1e2", " 7 ", "007", "9007199254740993", "18446744073709551615", "0.123456789012345678",
         "", "abc", "ABC", "12abc", "b", "2024-01-31", "2024-01-31 10:20:30.25", "2024-02-30", "0000-00-00",
         "10:20:30", "[1, 2]", "é"]

VALUES = {
    "null bit": Parameter(b.LONG, is_null=True),
    "null": Parameter(b.NULL, is_null=True),
    "tiny": number(b.TINY, -2),
    "tiny unsigned": number(b.TINY | b.UNSIGNED, 200),
    "short": number(b.SHORT, 2024),
    "long": number(b.LONG, 3),
    "long 0": number(b.LONG, 0),
    "long unsigned": number(b.LONG | b.UNSIGNED, 20240131),
    "longlong": number(b.LONGLONG, 9007199254740993),
    "longlong unsigned": number(b.LONGLONG | b.UNSIGNED, 2**64 - 1),
    "float": number(b.FLOAT, 0.25),
    "float 19.99": number(b.FLOAT, 19.99),
    "double": number(b.DOUBLE, 2.5),
    "double whole": number(b.DOUBLE, 3),
    "decimal": string(b.DECIMAL, "2.50"),
    "newdecimal": string(b.NEWDECIMAL, "-1234.123456789012345678"),
    "date": date(b.DATE, 2024, 1, 31),
    "zero date": date(b.DATE),
    "datetime": date(b.DATETIME, 2024, 1, 31, 10, 20, 30),
    "timestamp": date(b.TIMESTAMP, 2024, 1, 31, 10, 20, 30, 250000),
    "time": time(0, 0, 10, 20, 30),
    "time 30 hours": time(0, 0, 30, 1, 2, 500000),
    **{f"'{text}'": string(b.VAR_STRING, text) for text in TEXTS},
    "string": string(b.STRING, "7"),
    "varchar": string(b.VARCHAR, "2.5"),
    "json": string(b.JSON, '{"a": 1}'),
    "tiny blob": string(b.TINY_BLOB, "7"),
    "blob": string(b.BLOB, "ABC"),
    "medium blob": string(b.MEDIUM_BLOB, "2024-01-31"),
    "long blob": string(b.LONG_BLOB, "é"),
}

FLAGS = {
    "plain": Flags(),
    "no EOF": Flags(b.DEPRECATE_EOF),
    "attributes allowed": Flags(b.QUERY_ATTRIBUTES),
    "attribute": Flags(b.QUERY_ATTRIBUTES | b.DEPRECATE_EOF, PARAMETER_COUNT_AVAILABLE),
    "cursor": Flags(execute=READ_ONLY_CURSOR),
    "long data": Flags(has_long_data=True),
    "types omitted": Flags(b.QUERY_ATTRIBUTES, PARAMETER_COUNT_AVAILABLE, repeats=True),
}

# The columns of table t, as name: (type, the value in row 1). The other rows hold only NULL and a key.
COLUMNS = {
    "whole": ("INT", "7"),
    "serial": ("BIGINT", "9007199254740993"),
    "positive": ("BIGINT UNSIGNED", "95"),
    "exact": ("DECIMAL(36,18)", "2.5"),
    "approximate": ("DOUBLE", "1.5"),
    "single": ("FLOAT", "0.25"),
    "bits": ("BIT(8)", "3"),
    "a_year": ("YEAR", "2024"),
    "a_date": ("DATE", "'2024-01-31'"),
    "a_time": ("TIME", "'10:20:30'"),
    "a_datetime": ("DATETIME(3)", "'2024-01-31 10:20:30.250'"),
    "a_timestamp": ("TIMESTAMP", "'2024-01-31 10:20:30'"),
    "an_enum": ("ENUM('a','b','3')", "'b'"),
    "a_set": ("SET('a','b')", "'b'"),
    "word": ("VARCHAR(40)", "'abc'"),
    "latin": ("VARCHAR(40) CHARSET latin1", "'é'"),
    "long_word": ("TEXT", "'007'"),
    "bytes": ("VARBINARY(40)", "'abc'"),
    "document": ("JSON", "'3'"),
}
NUMBERS = ["whole", "serial", "positive", "exact", "approximate"]
INDEXED = ["whole", "serial", "positive", "exact", "a_date", "a_datetime", "word"]


def beside(columns, *patterns):
    return [pattern.replace("@", column) for pattern in patterns for column in columns]


def calls(names, arguments="?"):
    return [f"{name}({arguments})" for name in names.split()]


EXPRESSIONS = [
    *beside(COLUMNS, "@ = ?", "? < @", "COALESCE(?, @)"),
    *beside(NUMBERS + ["a_date", "a_datetime", "word"], "@ + ?", "GREATEST(@, ?)", "IFNULL(@, ?) < ?", "@ IN (?, ?)", "@ BETWEEN ? AND ?"),
    *beside(["whole", "exact", "approximate"], "? - @", "@ * ?", "@ / ?", "? / @", "@ DIV ?", "@ % ?", "LEAST(?, @)", "IF(id, ?, @)",
            "NULLIF(?, @)", "CASE @ WHEN ? THEN 1 END", "CASE WHEN id THEN ? ELSE @ END", "@ + (? + ?)", "-? + @",
            "? IN (SELECT @ FROM t)", "(SELECT MAX(@) FROM t) > ?", "(@, word) >= (?, 'abc')"),
    "?", "? IS NULL", "NOT ?", "? AND id", "IF(?, 1, 0)", "? = ?", "? + ?", "? / ?", "-?", "? + 1", "? * 0.5", "10 * ?", "? + 1e0", "? = 95",
    "? > '100'", "whole + exact + ?", "? + ? + whole", "COALESCE(?, ?)", "COALESCE(?, ?) + whole", "GREATEST(?, whole, ?)", "whole & ?",
    "whole << ?", "word LIKE ?", "? LIKE '%3%'", "? = 'abc'", "LOWER(?)", "word REGEXP ?", "? COLLATE utf8mb4_bin = word", "(?, ?) IN ((3, 'abc'), (7, '7'))",
    "(?, ?) = (SELECT whole, word FROM t WHERE id = 1)", "(whole, ?) = (?, word)", "? <=> whole", "@v := ?", "twice(?)", "day_of(?)",
    *(f"CAST(? AS {target})" for target in "SIGNED UNSIGNED DECIMAL(30,4) DOUBLE CHAR BINARY DATE DATETIME(3) TIME JSON".split()),
    *calls("ABS CEIL FLOOR ROUND SIGN SQRT HEX LENGTH CHAR_LENGTH UPPER QUOTE MD5 CHAR BIN"),
    *calls("ROUND TRUNCATE FORMAT POW CONCAT LEFT MOD", "?, 2"), *calls("LEFT SUBSTRING", "word, ?"), "ROUND(exact, ?)",
    "ELT(?, 'a', 'b', 'c')", "FIELD(?, 3, 7)", "FIND_IN_SET(?, 'b,3')", "LOCATE(?, word)", "CONCAT(word, ?)", "CONV(?, 10, 16)",
    *calls("DATE TIME TIMESTAMP YEAR HOUR WEEKDAY LAST_DAY TO_DAYS TIME_TO_SEC SEC_TO_TIME UNIX_TIMESTAMP FROM_UNIXTIME"),
    "? + INTERVAL 1 DAY", "? - INTERVAL 1 HOUR", "a_date + INTERVAL ? DAY", "a_datetime + INTERVAL ? SECOND",
    "a_datetime + INTERVAL ? HOUR_MINUTE", "ADDDATE(a_date, ?)", "DATEDIFF(?, a_date)", "TIMESTAMPDIFF(SECOND, a_date, ?)",
    "TIMESTAMPADD(DAY, ?, a_date)", "EXTRACT(YEAR_MONTH FROM ?)", "ADDTIME(a_datetime, ?)", "TIMEDIFF(a_time, ?)", "DATE_FORMAT(?, '%Y %H')",
    "CONVERT_TZ(?, '+00:00', '+01:00')", "MAKEDATE(2024, ?)",
    "JSON_ARRAY(?)", "JSON_OBJECT('k', ?)", "JSON_SET('{}', '$.k', ?)", "JSON_EXTRACT(?, '$')", "JSON_CONTAINS('[3, 7]', ?)",
    "JSON_VALID(?)", "? MEMBER OF ('[3, \"abc\"]')",
    *calls("SUM AVG MAX COUNT GROUP_CONCAT"), "SUM(whole * ?)", "LAG(whole, 1, ?) OVER ()",
]

QUERIES = [
    *(f"SELECT {expression} FROM t WHERE id = 1" for expression in EXPRESSIONS),
    *(f"SELECT id FROM t WHERE {condition} ORDER BY id" for condition in beside(INDEXED, "@ = ?", "@ > ?", "@ IN (?, 0)")),
    *(f"SELECT id FROM t {tail}" for tail in (
        "WHERE id = ?", "WHERE ? ORDER BY id", "ORDER BY id LIMIT ?", "ORDER BY id LIMIT ?, 2", "WHERE id > ? ORDER BY id LIMIT 2 OFFSET ?",
        "GROUP BY id HAVING SUM(whole) > ?")),
    "SELECT COUNT(*) FROM (SELECT id FROM t LIMIT ?) d",
    "SELECT id FROM t WHERE id = 1 UNION ALL SELECT ?",
    "SELECT x + 1 FROM (SELECT ? AS x) d",
    "SELECT LAG(id, ?) OVER (ORDER BY id) FROM t ORDER BY id",
    "SELECT NTILE(?) OVER (ORDER BY id) FROM t ORDER BY id",
    "SELECT SUM(id) OVER (ORDER BY id ROWS ? PRECEDING) FROM t ORDER BY id",
    "CALL add_one(?)",
]

# The places, as statement: the query that shows what it has stored, or None if the statement itself returns rows.
PLACES = {
    **dict.fromkeys(QUERIES),
    **{f"INSERT INTO t (id, {column}) VALUES (9, ?)": f"SELECT {column} FROM t WHERE id = 9" for column in COLUMNS},
    **{statement.replace("@", column): f"SELECT {column} FROM t WHERE id = 1" for column in NUMBERS + ["a_datetime", "word"] for statement in (
        "UPDATE t SET @ = ? WHERE id = 1", "UPDATE t SET @ = @ + ? WHERE id = 1", "UPDATE t SET @ = GREATEST(@, ?) WHERE id = 1",
        "UPDATE t SET @ = COALESCE(?, @) WHERE id = 1", "INSERT INTO t (id) VALUES (1) ON DUPLICATE KEY UPDATE @ = @ + ?")},
    **{statement.replace("@", column): f"SELECT {column} FROM t WHERE id = 9" for column in ("serial", "exact", "word") for statement in (
        "INSERT INTO t (id, @) VALUES (9, ? + ?)", "INSERT INTO t (id, @) SELECT 9, ?", "INSERT IGNORE INTO t SET id = 9, @ = ?")},
    **dict.fromkeys(["DELETE FROM t WHERE id = ?", "DELETE FROM t WHERE word = ?", "DELETE FROM t WHERE a_date >= ?",
                     "DELETE FROM t ORDER BY id LIMIT ?"], "SELECT COUNT(*) FROM t"),
    **dict.fromkeys(["SET @v = ?", "SET @v = ? + 1", "DO @v := GREATEST(100, ?)"], "SELECT CONCAT(@v)"),
}

SESSION = "SET time_zone = '+00:00', timestamp = 1700000000"
SETUP = [
    f"CREATE TABLE t (id INT PRIMARY KEY, {', '.join(f'{name} {kind}' for name, (kind, _) in COLUMNS.items())}, "
    f"{', '.join(f'KEY ({name})' for name in INDEXED)})",
    f"INSERT INTO t VALUES (1, {', '.join(value for _, value in COLUMNS.values())})",
    "INSERT INTO t (id) VALUES (2), (3), (7)",
    "CREATE FUNCTION twice(n DECIMAL(30,10)) RETURNS DECIMAL(40,10) DETERMINISTIC RETURN n * 2",
    "CREATE FUNCTION day_of(d DATE) RETURNS INT DETERMINISTIC RETURN DAY(d)",
    "CREATE PROCEDURE add_one(n BIGINT) SELECT n + 1",
]
