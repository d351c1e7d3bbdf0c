"""Generates a table and the statements that search it. Each list below is one dimension of the test.

In the templates, {c} is the searched column or expression, {k} is the number of a value, and {v} is a value.
{3}, {5}, {8} and {12} are rare values in ascending order, and {31} is the greatest value, which most rows may have.
"""
import collections
import copy
import random
import re

RARE_ROWS, COMMON = 30, 31
SMALL, LARGE = 200, 1500

# `value` is how the rows are filled, and `spellings` are other ways to name a value, or something near it.
# A generated column is computed from the column `s` by `expression`, which the statements then repeat.
Column = collections.namedtuple("Column", "type value spellings source stored expression", defaults=(None, None, None))

NUMBERS = ["'{k}'", "{k}.0", "{k}.5", "{k}e0", "'{k}.5'", "' {k}'", "{k} + 0", "-(-{k})", "{k} * 2 / 2", "0x{k:02x}", "b'{k:b}'",
           "CAST({k} AS UNSIGNED)", "CAST({k} AS CHAR)", "BINARY '{k}'", "CAST({k} AS JSON)", "JSON_EXTRACT('[{k}]', '$[0]')",
           "JSON_UNQUOTE(JSON_EXTRACT('[{k}]', '$[0]'))", "JSON_VALUE('[{k}]', '$[0]')"]
TEXT = "'m{k:02}'"
TEXTS = ["'M{k:02}'", "'m{k:02} '", "'m{k:02}é'", "'m{k:02}" + 30 * "x" + "'", "BINARY {v}", "_binary {v}", "_latin1 {v}", "N{v}",
         "{v} COLLATE utf8mb4_bin", "{v} COLLATE utf8mb4_0900_bin", "{v} COLLATE utf8mb4_general_ci",
         "CONVERT({v} USING latin1)", "CONVERT({v} USING utf8mb4)", "CAST({v} AS CHAR)", "UNHEX(HEX({v}))",
         "CONCAT('m', '{k:02}')", "LOWER({v})", "JSON_UNQUOTE(JSON_QUOTE({v}))", "JSON_EXTRACT(JSON_ARRAY({v}), '$[0]')",
         "JSON_VALUE(JSON_ARRAY({v}), '$[0]')"]
DAY = "'2024-01-{k:02}'"
DAYS = ["202401{k:02}", "202401{k:02}000000", "'202401{k:02}'", "'24-1-{k}'", "'2024-01-{k:02} 12:00:00'", "'2024-01-{k:02} 00:00:00.5'",
        "DATE {v}", "TIMESTAMP({v})", "{v} + INTERVAL 0 DAY", "STR_TO_DATE({v}, '%Y-%m-%d')", "FROM_UNIXTIME(UNIX_TIMESTAMP({v}))",
        "BINARY {v}", "JSON_UNQUOTE(JSON_QUOTE({v}))"]
MEMBERS = ", ".join(TEXT.format(k=k) for k in range(1, COMMON + 1))
NAMES = ["'M{k:02}'", "'m{k:02} '", "BINARY {v}", "{v} COLLATE utf8mb4_bin", "JSON_UNQUOTE(JSON_QUOTE({v}))", "'other'"]
DOCUMENT = "JSON_OBJECT('f', {v})"

COLUMNS = [
    *(Column(name, "{k}", NUMBERS) for name in ("INT", "TINYINT", "BIGINT UNSIGNED", "DECIMAL(8,2)", "DOUBLE", "FLOAT")),
    Column("BIT(8)", "{k}", ["b'{k:b}'", "0x{k:02x}", "{k}.0", "{k}e0", "{k} + 0"]),
    Column("YEAR", "20{k:02}", ["'20{k:02}'", "20{k:02}.0", "2000 + {k}", "YEAR('20{k:02}-01-01')"]),
    *(Column(name, TEXT, TEXTS) for name in (
        "VARCHAR(20)", "CHAR(8)", "TEXT", "VARCHAR(20) COLLATE utf8mb4_bin", "VARCHAR(20) COLLATE utf8mb4_unicode_ci",
        "VARCHAR(20) CHARSET latin1", "VARCHAR(20) CHARSET utf8mb3", "CHAR(8) CHARSET ascii", "VARCHAR(20) CHARSET utf16",
        "VARBINARY(20)", "BINARY(3)")),
    *(Column(name, DAY, DAYS) for name in ("DATE", "DATETIME", "DATETIME(3)", "TIMESTAMP")),
    Column("TIME", "'10:{k:02}:00'", ["10{k:02}00", "'10:{k:02}'", "TIME {v}", "MAKETIME(10, {k}, 0)"]),
    Column(f"ENUM({MEMBERS})", TEXT, NAMES + 3 * ["{k}"] + ["{k}.0", "{k} + 0"]),
    Column(f"ENUM({MEMBERS}, '', {', '.join(repr(f'x{i}') for i in range(300))})", TEXT, NAMES + ["{k}", "''"]),
    Column(f"SET({MEMBERS})", TEXT, NAMES + 3 * ["(1 << {k}) >> 1"]),
    Column("VARCHAR(20) COLLATE utf8mb4_bin", TEXT, TEXTS[:-2], "JSON", DOCUMENT, "s->>'$.f'"),
    Column("VARCHAR(20)", TEXT, ["CONCAT('m', '{k:02}')"], "JSON", DOCUMENT, "JSON_UNQUOTE(JSON_EXTRACT(s, '$.f'))"),
    Column("INT", "{k}", NUMBERS[:4], "JSON", DOCUMENT, "s->'$.f'"),
    Column("INT UNSIGNED", "{k}", NUMBERS[:4], "JSON", DOCUMENT, "CAST(s->>'$.f' AS UNSIGNED)"),
    Column("INT", "{k}", NUMBERS, "INT", "{v} - 1", "s + 1"),
    Column("DECIMAL(8,2)", "{k}", NUMBERS[:4], "DECIMAL(8,2)", "{v} / 2", "s * 2"),
    Column("SMALLINT", "20{k:02}", ["'20{k:02}'"], "DATE", "MAKEDATE({v}, 9)", "YEAR(s)"),
    Column("DATE", DAY, DAYS[2:], "DATETIME", "{v} + INTERVAL 1 HOUR", "DATE(s)"),
    Column("VARCHAR(10)", TEXT, TEXTS, "VARCHAR(40)", "UPPER({v})", "LOWER(s)"),
    Column("CHAR(10)", TEXT, TEXTS, "VARCHAR(40)", "SUBSTR({v}, 2)", "CONCAT('m', s)"),
]

# {c} is the key part. The column `a` is 1 in all rows, and the conditions say so if an index starts with it.
INDEXES = ["KEY k ({c})", "KEY k ({c})", "UNIQUE KEY k ({c})", "KEY k ({c} DESC)", "KEY k ({c}, a)", "KEY k (a, {c})",
           "UNIQUE KEY k ({c}, b)", "PRIMARY KEY ({c}, id)"]

# Other ways to supply a value. The table `o` has value number k in its row k.
SOURCES = ["@v{k}", "?{k}", "same({v})", "(SELECT {v})", "(SELECT v FROM o WHERE k = {k})", "(SELECT MAX(v) FROM o WHERE k = {k})",
           "COALESCE(NULL, {v})", "IF(NOW() > 0, {v}, NULL)", "CASE @@autocommit WHEN 1 THEN {v} END"]

COMPARISONS = ["{c} = {5}", "{c} = {5}", "{5} = {c}", "{c} <=> {5}", "{c} IN ({3}, {8})", "{c} < {5}", "{c} BETWEEN {3} AND {8}"]
CONDITIONS = COMPARISONS + [
    "{c} IS NULL", "ISNULL({c})", "{c} <=> NULL", "{c} = NULL", "{c} IS NOT NULL", "NOT {c} IS NULL", "{c} = {5} OR {c} IS NULL",
    "{c} <> {31}", "NOT {c} = {31}", "{c} NOT IN ({31}, {5})", "{c} NOT IN ({31})", "{c} NOT BETWEEN {5} AND {31}",
    "{c} <> {5} AND {c} <> {31}", "{c} < {8} AND {c} <> {5}", "{c} IN ({3}, NULL, {8})", "{c} IN ({5})",
    "NOT {c} > {5}", "NOT {c} <> {5}", "NOT NOT {c} = {5}", "NOT ({c} > {5} OR n > 100)", "NOT ({c} <> {3} AND {c} <> {8})",
    "NOT {c} NOT IN ({3}, {8})", "NOT {c} NOT BETWEEN {3} AND {8}", "NOT {c} IS NOT NULL", "NOT ({c} < {3} OR {c} > {8})",
    "({c} = {5}) IS TRUE", "({c} > {5}) IS FALSE", "({c} > {5}) IS NOT TRUE", "({c} = {5}) = TRUE", "{c} = {5} XOR FALSE",
    "{c} <= {31} AND {c} < {5}", "{c} >= {3} AND {c} > {8} AND {c} < {12}", "{c} BETWEEN {3} AND {31} AND {c} < {8}",
    "{c} IN ({3}, {31}) AND {c} < {8}", "{c} IN ({3}, {31}) AND {c} IN ({3}, {8})", "{c} = {31} AND {c} = {5}",
    "{c} > {3} AND ({c} < {5} OR {c} = {8})", "({c} > {3} AND {c} < {5}) OR ({c} > {8} AND {c} < {12})",
    "({c} = {3} AND n = 0) OR ({c} = {8} AND n = 1)", "{5} BETWEEN {c} AND {31}", "{5} IN ({c}, NULL)",
    "{c} = {5} OR FALSE", "1 = 0 OR {c} = {5}", "{5} IS NULL OR {c} = {5}", "{c} = {5} OR (n = 0 AND 1 = 0)", "{c} = {5} OR id IS NULL",
    "{c} = {5} OR b = 9", "{c} = {5} OR id = 9", "{c} < {3} OR b IN (9, 10) OR id = 12", "NOT ({c} <> {5} AND b <> 9)",
    "n = 0 AND ({c} = {5} OR (b = 9 OR id = 12))", "{c} = {31} AND b < 5", "{c} < {5} AND id > 0", "{c} = {31} AND id BETWEEN 40 AND 44",
    "({c}, a) = ({5}, 1)", "({c}, a) IN (({3}, 1), ({8}, 1))", "({c}, a) < ({5}, 1)", "({c}, a) <=> ({5}, 1)",
    "({c}, a) = (SELECT v, 1 FROM o WHERE k = 5)", "{c} IN (SELECT v FROM o WHERE k < 4)", "{c} = ANY (SELECT v FROM o WHERE k = 5)",
    "EXISTS (SELECT 1 FROM o WHERE v = {c} AND k < 4)", "({c}, a) IN (SELECT v, 1 FROM o WHERE k < 4)", "{c} IN (SELECT {5})",
]
TEXT_CONDITIONS = ["{c} LIKE {5}", "{c} LIKE 'm0%'", "{c} LIKE 'm0_'", "{c} LIKE CONCAT({5}, '%')", "{c} LIKE 'm|0%' ESCAPE '|'",
                   "{c} LIKE BINARY 'm0%'", "NOT {c} NOT LIKE 'm0%'", "{c} LIKE 'm%' AND {c} < {5}", "{c} LIKE 'm0%' OR {c} = {12}"]

# {w} is the condition. The view `w` shows all of `t`.
STATEMENTS = ["SELECT id, n FROM t WHERE {w} FOR UPDATE", "UPDATE t SET n = n + 1 WHERE {w}", "DELETE FROM t WHERE {w}",
              "SELECT id, n FROM t WHERE {w}"]
RARE_STATEMENTS = [
    "SELECT id, n FROM t WHERE {w} FOR SHARE", "SELECT COUNT(*), SUM(n) FROM t WHERE {w} FOR UPDATE",
    "SELECT id, n FROM w WHERE {w} FOR UPDATE", "UPDATE w SET n = n + 1 WHERE {w}", "INSERT INTO sink SELECT id, n FROM t WHERE {w}",
    "SELECT id, n FROM (SELECT * FROM t) d WHERE {w}", "SELECT id, n FROM t FORCE INDEX ({index}) WHERE {w} FOR UPDATE",
    "UPDATE t SET n = (@n := n + 1) WHERE {w}", "SELECT id, n FROM t WHERE {w} ORDER BY id DESC FOR UPDATE",
    "UPDATE t SET n = n + 1 WHERE {w} ORDER BY id DESC LIMIT 2", "DELETE FROM t WHERE {w} ORDER BY c LIMIT 2",
    "SELECT id, n FROM o LEFT JOIN t ON {w} WHERE k = 1 FOR UPDATE", "UPDATE o, t SET n = n + 1 WHERE k = 1 AND ({w})",
]
# These statements have a condition of their own. {a} is the condition on the column `a`, or TRUE.
FIXED_STATEMENTS = [
    "SELECT id, n FROM o JOIN t ON {c} = v WHERE k < 4 AND {a} FOR UPDATE", "DELETE t FROM o JOIN t ON {c} <=> v WHERE k < 4 AND {a}",
    "UPDATE o JOIN t ON {c} = v SET n = n + 1 WHERE k = 5 AND {a}", "UPDATE o JOIN t ON {c} < v SET n = n + 1 WHERE k = 5 AND {a}",
    "UPDATE o JOIN t ON {c} = text SET n = n + 1 WHERE k < 4 AND {a}", "UPDATE o JOIN t ON {c} = v OR b = k + 1 SET n = 1 WHERE k = 5 AND {a}",
    "UPDATE t JOIN (SELECT {3} AS v UNION ALL SELECT {8}) d ON {c} = v SET n = n + 1 WHERE {a}",
    "SELECT k, (SELECT SUM(n) FROM t WHERE {c} = v AND {a} FOR UPDATE) FROM o WHERE k < 4",
    "SELECT id, n FROM t WHERE {c} > {3} AND {a} ORDER BY {c} LIMIT 2 FOR UPDATE",
    "UPDATE t SET n = n + 1 WHERE {c} < {12} AND {a} ORDER BY {c} DESC LIMIT 2",
]

# These combinations of a column's type and a statement are not drawn. Each is a known difference.
OMITTED = [
    r"(THEN|0,) (0x|b\\?')",  # In MySQL, such a literal in IF or CASE is a number in a filter, but a string in an index key.
    r"SELECT (0x|b\\?')",  # MySQL removes a subquery without FROM, so its literal stays a number. In Tessera it is a string.
    r"(UPDATE [tow]|DELETE|INSERT).*\(NULL, (0x|b\\?')",  # MySQL's strict mode overlooks a string that is no number in an index key.
    r"^TIME:.*(IN \(\(?\?|UNION|= text)",  # MySQL compares a TIME with such strings as a string or as a DATETIME, and finds no row.
    r"utf16:.*JSON_EXTRACT",  # MySQL does not convert the column for a comparison with JSON, and finds no row.
    r"USING utf8mb4\).* AND c = ",  # MySQL sees that the equalities contradict each other, although it can use no index.
    r"^(ENUM|SET).*BETWEEN.*('other'|'')",  # MySQL sees that both limits are equal, and Tessera has no range of names.
    r"utf16:.*BETWEEN (IF|CASE|COAL)",  # MySQL misses a row at a limit of the range.
    r"ascii:.*é",  # Both servers refuse the value, but in a list with different error numbers.
    r"""(sql=|FROM )["']SELECT(?!.* FOR ).*\b(b|id) (=|<>|IN) \(?9""",  # Without locks, a scan of LARGE rows may cost less than an index merge.
]

# `setup` runs before `sql`. It sets the variables and prepares the statement.
Case = collections.namedtuple("Case", "setup sql")


class Table:
    """The table `t` of one seed. Consecutive seeds take the entries of COLUMNS in turn."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.column = COLUMNS[seed % len(COLUMNS)]
        self.index = self.random.choice(INDEXES[:-1] if self.column.expression else INDEXES)
        self.is_primary = self.index.startswith("PRIMARY")
        self.row_count = LARGE if self.random.random() < 0.2 else SMALL
        self.is_sparse = self.index == "UNIQUE KEY k ({c})" or not self.is_primary and self.random.random() < 0.2
        self.definition = self.draw_definition()

    def draw_definition(self):
        column = self.column
        has_prefix = column.type == "TEXT" or column.type.startswith("VAR") and self.random.random() < 0.25
        columns = f"c {column.type}"
        if column.expression:
            columns = f"s {column.source}, {columns} AS ({column.expression}) {self.random.choice(['VIRTUAL', 'STORED'])}"
        return (f"CREATE TABLE t (id INT NOT NULL, a INT DEFAULT 1, b INT, n INT DEFAULT 0, {columns}, "
                f"{'UNIQUE' if self.is_primary else 'PRIMARY'} KEY (id), KEY (b), {self.index.format(c='c(3)' if has_prefix else 'c')})")

    def without_index(self):
        """Returns the same table with no index on `c`. The index moves to `id`, because statements name it in hints."""
        table = copy.copy(self)
        start, separator, _ = self.definition.rpartition("KEY (b), ")
        table.definition = f"{start}{separator}{'PRIMARY KEY' if self.is_primary else 'KEY k'} (id))"
        return table

    def value(self, k):
        return self.column.value.format(k=k)

    def stored_value(self, row):
        is_null = row > RARE_ROWS if self.is_sparse else row == RARE_ROWS and not self.is_primary
        return "NULL" if is_null else (self.column.stored or "{v}").format(v=self.value(min(row, COMMON)))

    def schema(self):
        rows = ", ".join(f"({row}, {row}, {self.stored_value(row)})" for row in range(1, self.row_count + 1))
        values = ", ".join(f"({k}, {self.value(k)}, {self.value(k)})" for k in range(1, COMMON + 1))
        kind = re.sub(r"COLLATE utf8mb4", r"CHARSET utf8mb4 \g<0>", self.column.type)
        return [self.definition, f"INSERT INTO t (id, b, {'s' if self.column.expression else 'c'}) VALUES {rows}",
                f"CREATE TABLE o (k INT PRIMARY KEY, v {kind}, text VARCHAR(20) COLLATE utf8mb4_bin)", f"INSERT INTO o VALUES {values}",
                "CREATE TABLE sink (id INT, n INT)", "CREATE VIEW w AS SELECT * FROM t",
                f"CREATE FUNCTION same (x {kind}) RETURNS {kind} DETERMINISTIC RETURN x", "ANALYZE TABLE t, o"]

    def draw_case(self):
        """A case is unusual in one dimension, and sometimes in others too. Otherwise MySQL would rarely use an index."""
        choice, unusual = self.random.choice, self.random.choice(["spelling", "spelling", "source", "condition", "condition", "statement"])

        def draw(dimension, usual, others):
            return choice(others if dimension == unusual or self.random.random() < 0.08 else usual)

        spelling, source = draw("spelling", ["{v}"], self.column.spellings), draw("source", ["{v}"], SOURCES)
        condition = draw("condition", COMPARISONS, CONDITIONS + (TEXT_CONDITIONS if self.column.value == TEXT else []))
        statement = draw("statement", STATEMENTS, RARE_STATEMENTS + FIXED_STATEMENTS)
        leading = "a = 1" if "(a," in self.index else "TRUE"
        values = [spelling.format(k=k, v=self.value(k)) for k in range(COMMON + 1)]
        sql = statement.replace("{w}", condition if leading == "TRUE" else f"{leading} AND ({condition})").format(
            *(source.format(k=k, v=value) for k, value in enumerate(values)),
            c=self.column.expression or "c", a=leading, index="PRIMARY" if self.is_primary else "k")
        numbers = re.findall(r"(?:@v|\?)(\d+)", sql)
        setup = [f"SET @v{k} = {values[int(k)]}" for k in numbers]
        if "?" in sql:
            setup.append('PREPARE p FROM "' + re.sub(r"\?\d+", "?", sql) + '"')
            sql = "EXECUTE p USING " + ", ".join(f"@v{k}" for k in numbers)
        case = Case(setup, sql)
        return self.draw_case() if any(re.search(pattern, f"{self.column.type}: {case}") for pattern in OMITTED) else case
