"""A differential test on tables that are large enough for index merges, Bloom filters in joins,
semijoins, antijoins and aggregate pushdown.

Each query is repeated without each planner rule that shaped its plan, and with all rows in memory.
"""
import random

from generators.indexes import Difference, run_sql
from live import tmp_table_size
from generators.planner_rules import DEFAULT, rules_of

QUERIES = 80  # in each case
IN_MEMORY = "SET tmp_table_size = DEFAULT"
ROWS = 20000
MUST_FIRE = {"index_merge", "join_bloom_filters", "broadcast_joins", "firstmatch", "aggregate_pushdown", "first_rows_pushdown", "automatic_index", "early_limit",
             "materialization", "subquery_materialization_cost_based", "dependent_joins", "loose_index_scan", "prefer_ordering_index"}
MANY = f"WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS})"
SCHEMA = (
    f"SET cte_max_recursion_depth = {ROWS}",
    "DROP TABLE IF EXISTS big, few, kinds",
    "CREATE TABLE big (id INT PRIMARY KEY, a INT, b INT, c INT, s VARCHAR(10), KEY (a), KEY (b), KEY (s))",
    f"INSERT INTO big {MANY} SELECT i, NULLIF(i * 7919 % 2003, 9), NULLIF(i * 104729 % 5003, 8), NULLIF(i * 31 % 4001, 7), "
    "i * 17 % 997 FROM n",
    "CREATE TABLE few (id INT PRIMARY KEY, a INT, c INT, s VARCHAR(10), KEY (a))",
    "INSERT INTO few SELECT id, a, c, s FROM big WHERE id % 7 = 0",
    "CREATE TABLE kinds (id INT PRIMARY KEY, k INT, c INT, KEY (k, c DESC))",
    "INSERT INTO kinds SELECT id, NULLIF(id % 5, 4), IF(id % 5 = 2, NULL, c) FROM big",
)

# In these templates {n} is a small number and {m} is any number. {or} is a disjunction over several
# indexes, and {x} is a condition on the table big that no index serves.
QUERIES_OF = """
SELECT id, b FROM big WHERE {or} ORDER BY id
SELECT COUNT(*), SUM(id) FROM big WHERE ({or}) AND {x}
SELECT COUNT(*), SUM(big.id), SUM(few.id) FROM big JOIN few ON few.c = big.c WHERE few.a < {n}
SELECT COUNT(*), SUM(big.id) FROM big JOIN few ON few.c = big.c AND few.s = big.s WHERE few.a < {n} AND {x}
SELECT COUNT(*), SUM(big.id), COUNT(few.id) FROM big LEFT JOIN few ON few.c = big.c AND few.a < {n} WHERE {x}
SELECT COUNT(*), SUM(id) FROM big WHERE c IN (SELECT c FROM few WHERE a < {n})
SELECT COUNT(*), SUM(id) FROM big WHERE c NOT IN (SELECT c FROM few WHERE a < {n} AND c IS NOT NULL) AND {x}
SELECT COUNT(*), SUM(id) FROM big WHERE EXISTS (SELECT 1 FROM few WHERE few.c = big.c AND few.a < {n})
SELECT COUNT(*), SUM(id) FROM big WHERE NOT EXISTS (SELECT 1 FROM few WHERE few.c = big.c AND few.a < {n})
SELECT COUNT(*), SUM(x.id) FROM big x JOIN big y ON y.c = x.b WHERE y.a = {n} AND x.id > {m}
SELECT few.s, COUNT(*), SUM(big.a), MAX(kinds.k) FROM big LEFT JOIN few ON few.id = big.id JOIN kinds ON kinds.id = big.id WHERE {x} GROUP BY few.s ORDER BY few.s
SELECT big.id, kinds.c FROM big JOIN kinds USING (id) WHERE {x} ORDER BY kinds.c + big.a DESC, big.id LIMIT {n}
SELECT a, COUNT(*), MIN(s), SUM(c) FROM big WHERE b < {n} GROUP BY a ORDER BY a
SELECT COUNT(*), MIN(c), MAX(s) FROM big WHERE {or} OR id < {n}
SELECT c, id FROM big WHERE {x} ORDER BY c DESC, id LIMIT 7
SELECT COUNT(*), SUM(id) FROM few WHERE c > (SELECT AVG(c) FROM big WHERE big.a = few.a)
SELECT SUM((SELECT COUNT(*) FROM big WHERE big.c <=> few.c AND {x})) FROM few WHERE id < 300 + {n}
SELECT COUNT(*), SUM(x.id) FROM big x JOIN few y ON y.c <=> x.c WHERE y.a < {n} OR y.c IS NULL
SELECT big.id, y.a FROM big JOIN big y ON y.id = big.c WHERE big.b < 600 ORDER BY big.b DESC, big.id DESC LIMIT {n}
SELECT big.id, y.a FROM big JOIN big y ON y.id = big.c WHERE big.id < 3000 AND (y.a + big.b) % 99 = {n} ORDER BY big.id LIMIT 5
SELECT COUNT(DISTINCT c), SUM(DISTINCT b), COUNT(DISTINCT s, a % 3) FROM big WHERE {x}
SELECT COUNT(*), SUM(c) FROM (SELECT c FROM big WHERE {x} EXCEPT ALL SELECT c FROM few UNION SELECT a FROM few WHERE c < {m}) u
SELECT SUM(id * r) FROM (SELECT id, RANK() OVER (PARTITION BY a % 5 ORDER BY c) AS r FROM big WHERE {x}) w WHERE r > {n}
SELECT COUNT(*), SUM(x.id) FROM big x JOIN (SELECT c, MAX(id) AS id FROM big GROUP BY c) y USING (c) WHERE x.id % 8 = 0 AND x.id < y.id - {m}
SELECT COUNT(*), SUM(id) FROM big WHERE id < 60 AND EXISTS (SELECT 1 FROM few WHERE few.a = big.a AND EXISTS (SELECT 1 FROM big y WHERE y.b = few.a AND y.a = {n}) LIMIT 1)
SELECT id, a NOT IN (SELECT b FROM big y), id NOT IN (SELECT a FROM big y) FROM big WHERE id < 4 AND id IN (SELECT b FROM big z WHERE z.c > {m}) ORDER BY id
SELECT few.id, COUNT(y.id) FROM few LEFT JOIN (big JOIN few y ON y.id = big.id) ON big.a = few.a AND y.c < 200 WHERE few.id < {n} GROUP BY few.id ORDER BY few.id
SELECT few.id, big.id, y.id, z.c FROM few LEFT JOIN (big LEFT JOIN few y ON y.id = big.c JOIN kinds z ON z.id = COALESCE(y.a, big.b)) ON big.a = few.a AND {x} WHERE few.id < 200 + {n} ORDER BY 1, 2
SELECT id, (SELECT SUM(y.c) FROM big JOIN big y ON y.b = big.c WHERE big.b = few.c AND NOT EXISTS (SELECT 1 FROM few z WHERE z.a = y.a)) FROM few WHERE id < 300 + {n} ORDER BY id
SELECT few.id, big.id FROM few JOIN big ON big.id = few.c OR big.a = few.a OR big.b = few.id WHERE few.id < 200 + {n} AND {x} ORDER BY 1, 2
SELECT few.id, big.id FROM few LEFT JOIN big ON (big.s = few.s AND {x}) OR big.b = few.c WHERE few.id < 200 + {n} ORDER BY 1, 2
SELECT id FROM few WHERE id < 200 + {n} AND NOT EXISTS (SELECT 1 FROM big WHERE (big.id = few.a OR big.b = few.c) AND {x}) ORDER BY id
SELECT id, (SELECT MIN(id) FROM big WHERE big.a = few.a), (SELECT c FROM big WHERE big.b = few.c ORDER BY id DESC LIMIT 1) FROM few WHERE id < {m} ORDER BY id
SELECT DISTINCT a FROM big WHERE {x} ORDER BY a DESC LIMIT {n}, 9
SELECT b, MIN(id) FROM big WHERE b > {m} OR b IS NULL GROUP BY b HAVING MIN(id) > 3000 ORDER BY b LIMIT {n}
SELECT big.b, COUNT(*), SUM(few.c) FROM big LEFT JOIN few ON few.a = big.a AND few.c < 90 WHERE {x} GROUP BY big.b HAVING COUNT(*) > 1 ORDER BY big.b DESC LIMIT {n}
SELECT DISTINCT big.a, few.s FROM big LEFT JOIN few ON few.id = big.c AND few.a < 60 WHERE {x} ORDER BY big.a, few.s DESC LIMIT {n}, 5
SELECT id FROM big WHERE a > {n} AND {x} ORDER BY b DESC, id DESC LIMIT 3
SELECT k, MIN(c), MAX(c) FROM kinds WHERE c > {m} OR c IS NULL AND id > {m} GROUP BY k ORDER BY k
SELECT k, MIN(c), MAX(c) FROM kinds WHERE id % 9 < {n} GROUP BY k ORDER BY k
SELECT few.id, big.c FROM few JOIN big ON big.id = (SELECT MAX(y.id) FROM big y WHERE y.a = few.a AND y.c < {m}) WHERE few.id < 8 + {n} DIV 4 ORDER BY few.id
UPDATE big SET c = (SELECT SUM(few.c) FROM few WHERE few.a = big.a) WHERE b < {n}
UPDATE big SET id = id + 100000, a = a + 1 WHERE {x} AND id < {m}
UPDATE big SET c = c + 1 WHERE {or}
UPDATE big SET s = 'x' WHERE {x} AND id < {m}
UPDATE big JOIN few ON few.c = big.c SET big.s = 'y' WHERE few.a < {n}
DELETE FROM big WHERE ({or}) AND {x}
""".strip().splitlines()
CONDITIONS = ("a = {n}", "b = {m}", "s = '{n}'", "a IN ({n}, {m})", "b BETWEEN {n} AND 60", "(a = {n} AND c > {m})")
PLAIN = ("big.c > {m}", "big.c % 7 = 3", "big.c IS NULL", "big.c + big.a < {m}", "big.s LIKE '1%'")
STATE = "SELECT COUNT(*), SUM(c), SUM(s = 'x'), SUM(s = 'y'), SUM(id) FROM big IGNORE INDEX (a, b, s)"


class Large:
    name = "large"
    settings = ("SET NAMES utf8mb4 COLLATE utf8mb4_bin",)

    def __init__(self, options, known):
        self.seed, self.known, self.asked, self.rules = options.seed, known, 0, None

    @staticmethod
    def statement(rng, text):
        def numbers(part):
            while "{n}" in part or "{m}" in part:
                part = part.replace("{n}", str(rng.randrange(60)), 1).replace("{m}", str(rng.randrange(5000)), 1)
            return part

        arms = " OR ".join(rng.sample(CONDITIONS, rng.choice((2, 2, 3))))
        return numbers(text.replace("{or}", arms).replace("{x}", rng.choice(PLAIN)))

    @staticmethod
    def answer(cursor, statement, settings):
        for setting in settings:
            cursor.execute(setting)
        if statement.startswith("SELECT"):
            return run_sql(cursor, statement)
        cursor.execute("BEGIN")
        answer = run_sql(cursor, statement)
        left = answer if isinstance(answer, int) else run_sql(cursor, STATE)
        cursor.execute("ROLLBACK")
        return left

    def fired(self, cursor, statement):
        """Returns (switch, rule) for each rule that shaped the plan. EXPLAIN does not name column
        pruning and change pushdown, so these are added."""
        plan = run_sql(cursor, f"EXPLAIN FORMAT=TREE {statement}")
        names = plan[0][0].rpartition("Rules: ")[2].strip().split(", ") + ["column_pruning" if statement[0] == "S" else "change_pushdown"]
        return [each for each in self.rules if each[1] in names]

    def case(self, cursor, number):
        if self.rules is None:
            self.rules = rules_of(cursor)
            for statement in SCHEMA:
                cursor.execute(statement)
        rng, met = random.Random(f"{self.seed} large {number}"), set()
        for at in range(QUERIES):
            statement = self.statement(rng, QUERIES_OF[at % len(QUERIES_OF)])
            got = self.answer(cursor, statement, [*DEFAULT, tmp_table_size(number)])
            if isinstance(got, int):
                raise Difference([*SCHEMA, statement], f"error {got}", "rows")
            rules = self.fired(cursor, statement)
            met.update(name for _, name in rules)
            self.asked += 1
            for off in [*([f"SET {switch} = '{name}=off'"] for switch, name in rules), [IN_MEMORY]]:
                expected = self.answer(cursor, statement, DEFAULT + off)
                if got != expected and not self.known.covers([statement]):
                    raise Difference([*SCHEMA, statement, f"the same after {off[0]}"], str(got)[:500], str(expected)[:500])
        cursor.execute(DEFAULT[0])
        if MUST_FIRE - met:
            raise Difference(["a round in which some rules have no part"], sorted(met), sorted(MUST_FIRE))
