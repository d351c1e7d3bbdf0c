"""Fuzzer cases on tables with many rows of tens of kilobytes, or a few rows of megabytes. Other
sessions must be served meanwhile.

The server is embedded, so a long step of a shard delays the watching session just as a long turn of
a statement does.
"""
import random

from generators.functions import GROWN, Sizes, log_uniform
from generators.case_runner import Step

WORDS = "CONCAT(REPEAT('é', 8), ' Straße ', REPEAT('щ', 8), ' ab ')"  # 45 bytes
TABLE = "(id INT PRIMARY KEY, a INT, b LONGTEXT, c LONGTEXT COLLATE utf8mb4_general_ci, j JSON)"


def filling(table, rows, words):
    """Returns the INSERT for a table. The values of b differ only at their end, and c is mostly
    spaces, so comparisons must read both completely."""
    return (
        f"INSERT INTO {table} SELECT id, id % 7, CONCAT(REPEAT({WORDS}, {words}), id), CONCAT(id % 2, SPACE({words} * 15), id), "
        f"CONCAT('[', REPEAT('1, ', {words} * 2), id, ']') FROM short WHERE id <= {rows}"
    )


SCHEMA = (
    "CREATE DATABASE f",
    "USE f",
    f"CREATE TABLE short {TABLE}",
    "INSERT INTO short WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT i, i, i, i, '[1]' FROM n",
    f"CREATE TABLE middling {TABLE}",
    filling("middling", 300, 1000),
    f"CREATE TABLE huge {TABLE}",
    filling("huge", 2, 120000),
    f"CREATE TEMPORARY TABLE own {TABLE}",
    filling("own", 300, 1000),
)
TABLES = ("middling", "middling", "huge", "huge", "own")
ARGS = "t.b t.b t.b t.c t.c t.j UPPER(t.b) '1' 'x' '%x%' '%b_x%' '$[last]' 3 100000 t.a".split()
# Expressions that the shards evaluate.
PUSHED = """
t.b
t.c
t.j
LOWER(t.b)
RIGHT(t.b, 3)
LEFT(t.b, 5000000)
SUBSTRING(t.b, -2)
t.b LIKE '%x%'
t.b LIKE '%1'
t.b LIKE '%EEEEEEEE STRAx%'
t.c = '1'
t.c IN ('0', '1', 'x')
t.b = UPPER(t.b)
t.b < t.j
t.b + 0
IF(t.a, t.b, '')
""".strip().splitlines()
# In these templates {e} is an expression and {t} is a table.
STATEMENTS = """
SELECT COUNT(*) FROM {t} t WHERE {e}
SELECT COUNT(*) FROM {t} t WHERE ({e}) = 'x' OR ({e}) = 'y' OR ({e}) = 'z'
SELECT SUM(LENGTH({e})) FROM {t} t
SELECT LENGTH(MIN({e})), LENGTH(MAX({e})) FROM {t} t
SELECT id FROM {t} t ORDER BY {e} LIMIT 2
SELECT id FROM {t} t ORDER BY {e}
SELECT COUNT(*) FROM {t} t GROUP BY {e}
SELECT COUNT(*) FROM {t} t GROUP BY {e} WITH ROLLUP
SELECT COUNT(DISTINCT {e}) FROM {t} t
SELECT COUNT(*) FROM (SELECT DISTINCT {e} FROM {t} t) d
SELECT COUNT(*) FROM (SELECT {e} FROM {t} t UNION SELECT b FROM huge) d
SELECT COUNT(*) FROM (SELECT {e} FROM {t} t INTERSECT SELECT b FROM middling) d
SELECT COUNT(*) FROM {t} t JOIN middling u ON u.b = ({e})
SELECT COUNT(*) FROM {t} t JOIN huge u ON u.b < ({e})
SELECT COUNT(*) FROM short s JOIN {t} t ON t.id = s.a WHERE {e}
SELECT COUNT(*) FROM short s JOIN {t} t ON t.a < s.a AND IF(s.a, {e}, 0)
SELECT COUNT(*) FROM {t} t WHERE ({e}) IN (SELECT b FROM middling)
SELECT COUNT(*) FROM {t} t WHERE ({e}) > ALL (SELECT b FROM huge)
SELECT RANK() OVER (PARTITION BY a ORDER BY {e}) FROM {t} t
SELECT LENGTH(MAX({e}) OVER (ORDER BY id ROWS 3 PRECEDING)) FROM {t} t
SELECT LENGTH(GROUP_CONCAT({e} ORDER BY {e})) FROM {t} t
SELECT LENGTH(JSON_OBJECTAGG({e}, id)), LENGTH(JSON_ARRAYAGG({e})) FROM {t} t
SELECT LENGTH(@v := {e}) FROM {t} t
UPDATE {t} t SET a = a + 1 WHERE {e}
UPDATE {t} t SET b = {e}
DELETE FROM {t} t WHERE {e}
""".strip().splitlines()
# Long conditions that are evaluated for each of a thousand rows.
LONG = [each for each in GROWN if " FROM t" in each[2](1) and "CTE" not in each[0] and "joins" not in each[0]]


class Heavy(Sizes):
    """Each case runs one kind of statement on a random table with a random expression. Its changes
    are rolled back."""

    name = "heavy"

    def what(self, number):
        return self.statement(number)[0]

    def statement(self, number):
        """Returns the kind of the statement and its text."""
        rng = random.Random(f"{self.seed} heavy {number}")
        if number % 10 == 9:
            what, most, text_of = rng.choice(LONG)
            return what, text_of(max(1, log_uniform(rng, most))).replace(" FROM t", " FROM short")
        form = STATEMENTS[number % len(STATEMENTS)]
        if rng.random() < 0.5 or not form.startswith("SELECT"):  # max_execution_time limits only SELECT.
            expression = rng.choice(PUSHED)
        else:
            expression = self.expression(rng, rng.randrange(1 << 20), lambda: rng.choice(ARGS))
        text = form.format(t=rng.choice(TABLES), e=expression)
        return text, text

    def steps(self, number):
        return [Step("text", text) for text in ("BEGIN", self.statement(number)[1], "ROLLBACK")]
