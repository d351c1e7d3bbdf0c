"""A differential test of the joins that run in the shards (K5).

Each query is repeated with the joins in the SQL daemon. Both must give the same rows in the same
order, the same warnings, and the same error. Half of the queries follow writes of their transaction.
"""
import random
import re

import pymysql

from generators.indexes import Difference

QUERIES = 40  # in each case
# A case with plain tables must use each rule. A rule shapes about one query in eight, so one such case in 200 needs more
# than QUERIES. The chance that it needs more than this number is below one in a million.
QUERIES_MAX = 120
RULES = ("broadcast_joins", "colocated_joins")
ON = "SET tessera_switch = 'default'"
OFF = f"SET tessera_switch = '{','.join(f'{rule}=off' for rule in RULES)}'"

NUMBERS = ("0", "1", "2", "3", "4", "5", "6", "77", "100")
TEXTS = ("''", "'a'", "'A'", "'a '", "'ä'", "'b'", "'ss'", "'ß'", "'1'")
DAYS = tuple(f"'2024-01-0{day}'" for day in range(1, 8))
# Each case draws the types of its keys from one family. Only some pairs of them are co-located.
KEY_FAMILIES = (
    (NUMBERS, ("INT", "BIGINT", "INT UNSIGNED", "DECIMAL(9, 2)", "DOUBLE", "VARCHAR(9)")),
    (NUMBERS, ("DECIMAL(30, 2)", "DECIMAL(30, 1)", "SMALLINT")),
    (TEXTS, ("VARCHAR(9) COLLATE utf8mb4_0900_ai_ci", "VARCHAR(20) COLLATE utf8mb4_0900_ai_ci", "VARCHAR(9) COLLATE utf8mb4_bin")),
    (TEXTS, ("CHAR(4) COLLATE utf8mb4_general_ci", "VARCHAR(4) COLLATE utf8mb4_general_ci", "CHAR(4) CHARSET latin1", "VARBINARY(9)")),
    (DAYS, ("DATE", "DATETIME", "DATETIME(3)", "TIMESTAMP")),
)
# The ways to define a table whose shard key is `id`. The first has one row for each id.
SHAPES = (
    "PRIMARY KEY (id))",
    "PRIMARY KEY (id, n)) PARTITION BY KEY (id)",
    "PRIMARY KEY (id, n), KEY (id, a)) PARTITION BY KEY (id)",
    "PRIMARY KEY (id, n), UNIQUE KEY (id, n, a)) ENGINE NDB PARTITION BY KEY (id)",
    "PRIMARY KEY (n, id), KEY (id)) ENGINE NDB PARTITION BY KEY (id)",
    "PRIMARY KEY (id DESC, n)) PARTITION BY KEY (id)",
    "PRIMARY KEY (id, n)) PARTITION BY KEY (id) PARTITIONS 2",
)
TABLES = ("t", "u", "v")
# In these templates {x} is the table that is being joined, and {y} is any table so far.
EQUALITIES = ("{x}.id = {y}.id",) * 6 + ("{x}.id = {y}.k", "{x}.k = {y}.id", "{x}.k <=> {y}.k AND {x}.n = {y}.n", "{x}.a = {y}.n",
                                         "{x}.id = {y}.id AND {x}.n = {y}.n", "{x}.id = {y}.id AND {x}.a = {y}.a", "{x}.s = {y}.s")
CONDITIONS = ("{x}.a > 1", "{x}.a IS NULL", "{x}.n < {y}.n", "{x}.a <> {y}.a", "{x}.s LIKE 'a%'", "{x}.n IN (1, 3)",
              "({x}.a = 2 OR {y}.s = 'b')", "{x}.a + {y}.n > 3", "{x}.big * {y}.n > 1", "{x}.a DIV {y}.a = 1", "{x}.n > '1x'",
              "COALESCE({x}.a, {y}.a) = 1", "{x}.n <= (SELECT MAX(a) FROM t)")
AGGREGATES = ("COUNT(*)", "COUNT({y}.a)", "COUNT({y}.id)", "SUM({y}.a)", "SUM({y}.a * {x}.n)", "AVG({y}.price)", "MIN({y}.price)",
              "MAX({y}.n)", "SUM({y}.big + {x}.n)", "SUM(CASE WHEN {y}.s = 'a' THEN {x}.price ELSE 0 END)", "MAX({y}.id)")
WRITES = ("UPDATE {x} SET a = n, price = price + 1 WHERE n < 3", "DELETE FROM {x} WHERE a = 2",
          "INSERT IGNORE INTO {x} (id, n, a) SELECT id, 9, 1 FROM t")


def outcome(client, statement):
    try:
        client.execute(statement)
    except pymysql.err.MySQLError as error:
        return error.args
    rows = client.fetchall()
    client.execute("SHOW WARNINGS")
    return rows, client.fetchall()


def are_two_overflows(query, got, expected):
    """Returns whether both outcomes are ER_DATA_OUT_OF_RANGE (1690), for two different expressions of the query.
    If several expressions overflow, the order of the rows decides which one is evaluated first."""
    written = set(re.findall(r"\w+\.big [*+] \w+\.n", query))
    messages = [each[1].replace("`d`.", "").replace("`", "") for each in (got, expected) if each[0] == 1690]
    named = {text for text in written for message in messages if message == f"BIGINT value is out of range in '({text})'"}
    return len(named) == 2


class ShardJoins:
    name = "joins"
    settings = ("SET NAMES utf8mb4",)

    def __init__(self, options, known):
        self.seed, self.asked = options.seed, 0

    @staticmethod
    def tables(client, rng, is_plain):
        """Creates the tables, and returns the statements. Plain tables are certain to be co-located."""
        values, types = KEY_FAMILIES[0] if is_plain else rng.choice(KEY_FAMILIES)
        usual, statements = types[0] if is_plain else rng.choice(types), [f"DROP TABLE IF EXISTS {', '.join(TABLES)}"]
        for table in TABLES:
            kind = usual if is_plain or table == "t" or rng.random() < 0.7 else rng.choice(types)
            shape = SHAPES[0] if table == "t" else SHAPES[1] if is_plain else rng.choice(SHAPES)
            rows = ", ".join(
                f"({rng.choice(values)}, {rng.randrange(1, 5)}, {rng.choice(values + ('NULL',))}, {rng.choice(NUMBERS[:4] + ('NULL',))}, "
                f"{rng.choice(TEXTS + ('NULL',))}, {rng.randrange(999) / 100}, {2**63 - 2 if rng.random() < 0.03 else 1})"
                for _ in range(rng.choice((1, 12, 30, 30))))
            statements += [f"CREATE TABLE {table} (id {kind} NOT NULL, n INT NOT NULL, k {kind if is_plain else rng.choice(types)} NULL, a INT, "
                           f"s VARCHAR(9) COLLATE utf8mb4_0900_ai_ci, price DECIMAL(9, 2), big BIGINT, {shape}",
                           f"INSERT IGNORE INTO {table} VALUES {rows}"]
        for statement in statements:
            client.execute(statement)
        return statements + (client.vary("t", "a") if "INT" in usual and not is_plain else [])

    @staticmethod
    def query(rng):
        def some(templates, x=None):
            return rng.choice(templates).format(x=x or rng.choice(names), y=rng.choice(names))

        names, text, where = ["x0"], f"{rng.choice(TABLES)} x0", []
        for at in range(1, rng.choice((2, 2, 3, 4))):
            name, kind = f"x{at}", rng.choice(("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "EXISTS", "NOT EXISTS"))
            table = rng.choice(TABLES) if rng.random() < 0.9 else f"(SELECT DISTINCT * FROM {rng.choice(TABLES)})"
            on = " AND ".join([some(EQUALITIES, name)] + [some(CONDITIONS, name) for _ in range(rng.choice((0, 0, 1, 2)))])
            if kind.endswith("EXISTS"):
                where.append(f"{kind} (SELECT * FROM {table} {name} WHERE {on})")
            else:
                text += f" {kind} {table} {name} ON {on}"
                names.append(name)
        where += [some(CONDITIONS) for _ in range(rng.choice((0, 0, 1)))]
        text += f" WHERE {' AND '.join(where)}" if where else ""
        aggregates, key = ", ".join(some(AGGREGATES) for _ in range(2)), some(("{y}.a", "{y}.n", "{y}.id", "{y}.s", "{x}.n, {y}.a"))
        all_keys = ", ".join(f"{name}.id{rng.choice(('', ' DESC'))}, {name}.n" for name in names)
        return rng.choice((
            f"SELECT {aggregates} FROM {text}",
            f"SELECT {aggregates} FROM {text}",
            f"SELECT {key}, {aggregates} FROM {text} GROUP BY {key} ORDER BY {key}",
            f"SELECT {key}, {aggregates} FROM {text} GROUP BY {key}",
            f"SELECT {key}, {names[-1]}.price FROM {text} ORDER BY {some(('{y}.s', '{y}.a DESC', '{x}.a + {y}.n'))}, {all_keys} LIMIT 1, 4",
            f"SELECT {key} FROM {text} ORDER BY x0.id LIMIT 3",
            f"SELECT o.id, (SELECT COUNT(*) FROM {text} {'AND' if where else 'WHERE'} x0.id = o.id) FROM t o",
        ))

    def case(self, client, number):
        rng = random.Random(f"{self.seed} joins {number}")
        is_plain = number % 4 == 0
        statements, fired = self.tables(client, rng, is_plain), set()
        for at in range(QUERIES_MAX if is_plain else QUERIES):
            if at >= QUERIES and fired == set(RULES):
                break
            if at == QUERIES // 2:
                writes = ["BEGIN", *(write.format(x=rng.choice(TABLES[1:])) for write in WRITES)]
                statements += writes
                for write in writes:
                    client.execute(write)
            query = self.query(rng)
            client.execute(OFF)
            expected = outcome(client, query)
            client.execute(ON)
            got = outcome(client, query)
            self.asked += 1
            if got != expected and not are_two_overflows(query, got, expected):
                client.execute("ROLLBACK")
                raise Difference([*statements, query, f"the same after {OFF}"], got, expected)
            if is_plain:
                plan = str(outcome(client, f"EXPLAIN FORMAT=TREE {query}"))
                fired.update(rule for rule in RULES if rule in plan)
        client.execute("ROLLBACK")
        if is_plain and fired != set(RULES):
            raise Difference(["a case in which some rules have no part"], sorted(fired), sorted(RULES))


class Probes:
    """Joins that are large enough for Bloom filters, for lookups of broadcast keys, and for another join order."""
    name = "probes"
    settings = ("SET NAMES utf8mb4",)
    RULES = ("join_bloom_filters", "join_key_lookups", "shard_join_order")
    ROWS = {"t": 300, "u": 4000, "v": 9000}
    # For each list of values in KEY_FAMILIES, an expression that makes a key of a number.
    KEYS = {NUMBERS: "{}", TEXTS: "IF(i % 2, HEX({0}), LOWER(HEX({0})))", DAYS: "'2024-01-01' + INTERVAL {} DAY"}
    EQUALITIES = ("{x}.id = {y}.id", "{x}.id = {y}.k", "{x}.k = {y}.id", "{x}.k = {y}.k", "{x}.k = {y}.k AND {x}.a = {y}.n")
    CONDITIONS = ("{x}.a > 1", "{x}.a IS NULL", "{x}.n < {y}.n", "{x}.a <> {y}.a", "{x}.price < 3", "{x}.price BETWEEN 2 AND 70")

    def __init__(self, options, known):
        self.seed, self.asked = options.seed, 0

    def tables(self, client, rng, is_plain):
        values, types = KEY_FAMILIES[0] if is_plain else rng.choice(KEY_FAMILIES)
        usual = types[0] if is_plain else rng.choice(types)
        statements = [f"DROP TABLE IF EXISTS {', '.join(TABLES)}", "SET cte_max_recursion_depth = 9000"]
        for table, count in self.ROWS.items():
            # A comparison of a string with a number warns for each pair, and can use no index.
            kinds = [usual if is_plain or rng.random() < 0.6 or "VARCHAR(9)" == usual else rng.choice(types[:5]) for _ in range(2)]
            shape = SHAPES[0] if table == "t" else SHAPES[1] if is_plain else rng.choice(SHAPES)
            key, other = (self.KEYS[values].format(number) for number in ("i % 3001", "i * 7 % 2003"))
            statements += [f"CREATE TABLE {table} (id {kinds[0]} NOT NULL, n INT NOT NULL, k {kinds[1]} NULL, a INT, price DECIMAL(9, 2), "
                           f"KEY (k, a), KEY (price), {shape}",
                           f"INSERT IGNORE INTO {table} WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {count}) "
                           f"SELECT {key}, i % 4, IF(i % 50, {other}, NULL), NULLIF(i % 5, 4), i % 997 / 10 FROM s"]
        statements.append(f"ANALYZE TABLE {', '.join(TABLES)}")
        for statement in statements:
            client.execute(statement)
        return statements

    def query(self, rng):
        names, text, where = ["x0"], f"{rng.choice(TABLES[1:])} x0", []
        for at in range(1, rng.choice((2, 3, 3, 4))):
            name, kind = f"x{at}", rng.choice(("JOIN", "JOIN", "JOIN", "STRAIGHT_JOIN", "LEFT JOIN", "EXISTS", "NOT EXISTS"))
            parts = [rng.choice(self.EQUALITIES), *rng.sample(self.CONDITIONS, rng.randrange(3))]
            table, on = rng.choice(TABLES), " AND ".join(parts).format(x=name, y=rng.choice(names))
            if kind.endswith("EXISTS"):
                where.append(f"{kind} (SELECT * FROM {table} {name} WHERE {on})")
            else:
                text += f" {kind} {table} {name} ON {on}"
                names.append(name)
        where += [rng.choice(self.CONDITIONS).format(x="x0", y=rng.choice(names)) for _ in range(rng.randrange(2))]
        text += f" WHERE {' AND '.join(where)}" if where else ""
        return f"SELECT {rng.choice(names)}.n, COUNT(*), SUM({rng.choice(names)}.price * x0.a) FROM {text} GROUP BY 1 ORDER BY 1"

    def case(self, client, number):
        rng = random.Random(f"{self.seed} probes {number}")
        is_plain = number % 4 == 0
        statements, fired = self.tables(client, rng, is_plain), set()
        off = f"SET tessera_switch = '{','.join(f'{rule}=off' for rule in RULES + self.RULES)},long_reads=off'"
        for at in range(QUERIES_MAX if is_plain else QUERIES):
            if at >= QUERIES and fired == set(self.RULES):
                break
            query = self.query(rng)
            client.execute(off)
            expected = outcome(client, query)
            client.execute(ON)
            got = outcome(client, query)
            self.asked += 1
            if got != expected:
                raise Difference([*statements, query, f"the same after {off}"], got, expected)
            plan = str(outcome(client, f"EXPLAIN FORMAT=TREE {query}"))
            fired.update(rule for rule in self.RULES if rule in plan)
        if is_plain and fired != set(self.RULES):
            raise Difference(["a case in which some rules have no part"], sorted(fired), sorted(self.RULES))


class NamedKeys(ShardJoins):
    """Queries about one shard key or a list of them (K6). They keep their rows without any pushdown, and also their order
    without bundles and pushed joins."""
    name = "keys"
    UNBUNDLED = "SET tessera_switch = 'bundled_reads=off,colocated_joins=off,broadcast_joins=off'"
    UNPUSHED = ("SET tessera_switch = 'aggregate_pushdown=off,first_rows_pushdown=off,equality_propagation=off,gathered_keys=off', "
                "optimizer_switch = 'engine_condition_pushdown=off'")
    # Each <name> is replaced by one of its texts. The results are exact numbers, and every LIMIT has a total order.
    GRAMMAR = {
        "table": TABLES,
        "one": ("= <key>", "= <key>", "= <key>", "= @key", "= <other>"),
        "some": ("<one>", "IN (<key>, <other>, <other>, <other>)"),
        "join": ("JOIN", "LEFT JOIN", "STRAIGHT_JOIN"),
        "on": ("y.id = x.id<and>", "y.id = x.id<and>", "x.id = y.id<and><and>", "y.id <one><and>"),
        "and": ("", "", " AND y.n = x.n", " AND y.n = x.a", " AND y.a = x.n", " AND y.n > x.a", " AND y.n IN (x.a, 3)", " AND y.n < 3", " AND y.a > 0"),
        "third": ("", "", " <join> <table> z ON z.id = y.id AND z.n = x.n", " <join> t z ON z.id = x.id", " <join> t z ON z.id = y.k"),
        "sum": ("COUNT(*)", "SUM(IF(y.n > 2, y.price, 0))", "AVG(y.a)", "MAX(y.n)", "MIN(y.price)", "COUNT(DISTINCT y.s)", "BIT_OR(y.a)"),
        "way": ("", " DESC"),
        "pairs": ("(<other>, 1), (<other>, 2), (<other>, 3), (<other>, 4), (<other>, 9)",),
        "newest": ("SELECT * FROM <table> WHERE id <one> ORDER BY n<way>, id LIMIT 2",),
        "from": ("<table> x <join> <table> y ON <on><third> WHERE x.id <some>",) * 3 + (
            "<table> x <join> <table> y ON <on> WHERE (x.id, x.n) IN (<pairs>, <pairs>, <pairs>, <pairs>)",
            "<table> x JOIN <table> y ON y.id = x.id<and> WHERE y.id <some>", "(<newest>) x <join> <table> y ON <on>"),
        "scalar": ("(SELECT <sum> FROM <table> y WHERE <on>)", "(SELECT y.n FROM <table> y WHERE <on> ORDER BY y.n<way> LIMIT 1)",
                   "EXISTS (SELECT * FROM <table> y WHERE <on>)", "NOT EXISTS (SELECT * FROM <table> y WHERE <on>)"),
        "query": ("SELECT x.n, y.n, y.price FROM <from>", "SELECT <sum>, <sum> FROM <from>", "SELECT <sum>, <sum> FROM <from> GROUP BY x.id",
                  "SELECT y.a, <sum> FROM <from> GROUP BY y.a, y.id", "SELECT x.a, <sum> FROM <from> GROUP BY x.a HAVING COUNT(*) > 1",
                  "SELECT x.n, y.n FROM <from> ORDER BY x.n<way>, y.n LIMIT 3", "SELECT y.n, SUM(y.price) OVER (ORDER BY y.n) FROM <from>",
                  "SELECT x.n, <scalar>, <scalar> FROM <table> x WHERE x.id <some>", "SELECT x.price FROM <table> x WHERE x.id <some> AND <scalar>",
                  "SELECT x.price FROM <table> x WHERE x.id <one> AND x.n >= (<scalar>)",
                  "SELECT x.n, d.c FROM <table> x, LATERAL (SELECT <sum> c FROM <table> y WHERE <on>) d WHERE x.id <one>",
                  "SELECT x.n, d.c FROM t x <join> (SELECT id, <sum> c FROM <table> y GROUP BY id) d ON d.id = x.id WHERE x.id <some>",
                  "WITH y AS (<newest>) SELECT <sum> FROM y UNION ALL SELECT a FROM y UNION ALL SELECT a FROM <table> WHERE id <one>"),
    }

    def case(self, client, number):
        rng = random.Random(f"{self.seed} keys {number}")
        statements, is_bundled = self.tables(client, rng, number % 4 == 0), False
        client.execute("SELECT @@tmp_table_size < 100000")
        spills = client.fetchall()[0][0]  # Spilled groups come in the order of their hashes.
        client.execute("SELECT QUOTE(CAST(id AS CHAR)) FROM t UNION ALL SELECT QUOTE(CAST(id AS CHAR)) FROM u")
        keys = [re.sub(r"^'([\d.]+)'$", r"\1", key) if number % 4 == 0 else key for key, in client.fetchall()]
        for at in range(QUERIES):
            grammar, query = {**self.GRAMMAR, "key": [rng.choice(keys)], "other": [*keys, "NULL"]}, "<query>"
            while re.search(r"<\w+>", query):
                query = re.sub(r"<(\w+)>", lambda hole: rng.choice(grammar[hole[1]]), query)
            writes = ["BEGIN", *(write.format(x=rng.choice(TABLES[1:])) for write in WRITES)] if at == QUERIES // 2 else []
            statements += writes
            default = f"SET tessera_switch = 'default', optimizer_switch = 'default', @key = {grammar['key'][0]}"
            results = []
            for statement in (*writes, default):
                client.execute(statement)
            is_bundled = is_bundled or "bundled_reads" in str(outcome(client, f"EXPLAIN FORMAT=TREE {query}"))
            for switch in (self.UNBUNDLED, self.UNPUSHED, default):
                results.append(outcome(client, query)[0])
                client.execute(switch)
            self.asked += 1
            unordered = [rows if isinstance(rows, int) else sorted(rows, key=str) for rows in results]
            for got, expected, switch in ((*(unordered if spills and "GROUP BY" in query else results)[:2], self.UNBUNDLED), (*unordered[1:], self.UNPUSHED)):
                if got != expected or got == 1064:
                    client.execute("ROLLBACK")
                    raise Difference([*statements, default, query, f"the same after {switch}"], got, expected)
        client.execute("ROLLBACK")
        if number % 4 == 0 and not is_bundled:
            raise Difference(["a case without a bundle"], [], ["bundled_reads"])
