"""The operands, expressions and statements whose product is compared with MySQL (README.md)."""
import re

# The columns of the one row of table t, as name: (type, value).
COLUMNS = {
    "tiny": ("TINYINT", "0"),
    "whole": ("INT", "7"),
    "negative": ("BIGINT", "-3"),
    "digits": ("INT UNSIGNED", "20240131"),
    "exact": ("DECIMAL(6,2)", "2.50"),
    "approximate": ("DOUBLE", "1.25"),
    "price": ("FLOAT(8,2)", "19.99"),
    "bits": ("BIT(8)", "65"),
    "a_year": ("YEAR", "2024"),
    "a_date": ("DATE", "'2024-01-31'"),
    "zero_date": ("DATE", "'0000-00-00'"),
    "a_time": ("TIME", "'10:20:30'"),
    "a_datetime": ("DATETIME(3)", "'2024-01-31 10:20:30.250'"),
    "a_timestamp": ("TIMESTAMP", "'2024-01-31 10:20:30'"),
    "an_enum": ("ENUM('a','b')", "'b'"),
    "a_set": ("SET('a','b')", "'a,b'"),
    "word": ("VARCHAR(30)", "'abc'"),
    "blank": ("VARCHAR(30)", "''"),
    "numeral": ("VARCHAR(30)", "'12'"),
    "spaced": ("VARCHAR(30)", "' 12 '"),
    "fraction": ("VARCHAR(30)", "'1.5'"),
    "suffixed": ("VARCHAR(30)", "'12abc'"),
    "date_text": ("VARCHAR(30)", "'2024-01-31'"),
    "no_date": ("VARCHAR(30)", "'2024-02-30'"),
    "zero_text": ("VARCHAR(30)", "'0000-00-00'"),
    "char_word": ("CHAR(5)", "'abc'"),
    "text_word": ("TEXT", "'abc'"),
    "byte_word": ("VARBINARY(5)", "'abc'"),
    "json_number": ("JSON", "'3'"),
    "json_word": ("JSON", "'\"abc\"'"),
    "json_list": ("JSON", "'[1]'"),
    "absent": ("VARCHAR(30)", "NULL"),
}
OPERANDS = [*COLUMNS, "0", "5", "1.5", "'abc'", "''", "'12'", "'1.5'", "'2024-02-30'", "CONCAT(word)", "IFNULL(word,0)"]


def calls(names, arguments="x"):
    return [f"{name}({arguments})" for name in names.split()]


# Each operand takes the place of x.
OPERATORS = [
    "x", "NOT x", "x AND whole", "tiny OR x", "x XOR whole", "x IS TRUE", "x IS NOT FALSE", "x IS NULL",
    "IF(x, 1, 0)", "CASE WHEN x THEN 1 END", "CASE x WHEN 7 THEN 1 END", "-x", "~x",
    *(f"x {operator} whole" for operator in "+ - * / DIV % | & << = < <=>".split()),
    "whole / x", "whole % x", "whole DIV x", "x = 19.99", "x >= 19.99", "x = exact", "x = price", "x = 'abc'", "x = a_date",
    "x < a_datetime", "x IN (7, 19.99)", "x BETWEEN 12 AND 19.99", "x LIKE '1%'",
]
FUNCTIONS = [
    *(f"CAST(x AS {target})" for target in "SIGNED UNSIGNED DECIMAL(4,1) DOUBLE CHAR(2) DATE DATETIME TIME YEAR JSON".split()),
    *calls("ABS SIGN CEIL FLOOR ROUND SQRT LN ATAN BIT_COUNT BIN HEX UNHEX LENGTH UPPER INET_ATON INET_NTOA"),
    *calls("ROUND TRUNCATE FORMAT POW GREATEST NULLIF COALESCE FIELD INTERVAL CONCAT LEFT", "x, 1"),
    *calls("LEFT RIGHT SUBSTRING", "word, x"), "ROUND(exact, x)", "ELT(x, 'a', 'b')", "MAKE_SET(x, 'a', 'b')",
    "LOCATE('b', word, x)", "SUBSTRING_INDEX(word, 'b', x)", "INSERT(word, x, 1, 'z')", "HEX(CHAR(x))", "CONV(x, 10, 16)",
    *calls("DATE TIME TIMESTAMP YEAR QUARTER MONTH DAY HOUR MICROSECOND WEEK WEEKDAY DAYOFYEAR DAYNAME MONTHNAME LAST_DAY"),
    *calls("TO_DAYS FROM_DAYS TIME_TO_SEC SEC_TO_TIME UNIX_TIMESTAMP FROM_UNIXTIME"),
    "EXTRACT(YEAR_MONTH FROM x)", "EXTRACT(MINUTE FROM x)", "x + INTERVAL 1 DAY", "a_date + INTERVAL x DAY",
    "a_date + INTERVAL x SECOND", "a_date + INTERVAL x HOUR_MINUTE", "DATEDIFF(x, a_date)", "TIMESTAMPDIFF(DAY, a_date, x)",
    "ADDTIME(a_datetime, x)", "TIMEDIFF(x, a_time)", "DATE_FORMAT(x, '%Y')", "TIME_FORMAT(x, '%H')",
    "STR_TO_DATE(x, '%Y-%m-%d')", "CONVERT_TZ(x, '+00:00', '+01:00')", "MAKEDATE(2024, x)", "MAKETIME(1, x, 0)",
    "LEAST(x, a_date)",
]
AGGREGATES = [
    *calls("SUM AVG MIN COUNT STD VAR_POP BIT_OR BIT_AND GROUP_CONCAT"), "SUM(DISTINCT x)",
    *(f"{call} OVER ()" for call in calls("SUM AVG STD BIT_XOR FIRST_VALUE")),
]

# The statements, as name: (text, a query that reads the stored value or counts the rows, expressions).
STATEMENTS = {
    "set": ("UPDATE t SET r = {}", "SELECT r FROM t", OPERATORS + FUNCTIONS),
    "where": ("DELETE FROM t WHERE {}", "SELECT COUNT(*) FROM t", OPERATORS),
    "insert": ("INSERT INTO u SELECT 1, {} FROM t", "SELECT r FROM u", AGGREGATES),
    "select": ("SELECT {} FROM t", None, OPERATORS + FUNCTIONS + AGGREGATES),
}

SETUP = [
    "SET time_zone = '+00:00', timestamp = 1700000000, sql_mode = ''",
    f"CREATE TABLE t (id INT PRIMARY KEY, r VARBINARY(200), {', '.join(f'{name} {kind}' for name, (kind, _) in COLUMNS.items())})",
    f"INSERT INTO t VALUES (1, NULL, {', '.join(value for _, value in COLUMNS.values())})",
    "CREATE TABLE u (id INT PRIMARY KEY, r VARBINARY(200))",
    "SET sql_mode = DEFAULT",
]


def applied(expression, operand):
    return re.sub(r"\bx\b", operand, expression)
