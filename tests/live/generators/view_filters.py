"""A differential test of security barriers: no expression of a reader may meet a row that a view hides.

Each statement has a trap, an expression that is true of every visible row, and that fails, warns or sets a variable on a hidden
one. The statement must give the same rows as with TRUE for the trap, no warning, and no variable. Views, traps, their places in the
statement, join hints and the planner's rules are drawn independently."""
import random

from generators.indexes import Difference, run_sql
from generators.planner_rules import DEFAULT, rules_of

QUERIES = 40  # in each case
KEEP_BARRIERS = "SET tessera_switch = 'barrier_removal=off'"  # The account may read all tables (BARRIER-4).
COLUMNS = "c.id, c.k, c.n, c.s"
MINE = f"SELECT {COLUMNS} FROM card c WHERE c.owner = 1"

# The views show the rows of owner 1. A hidden row has n = 1 and an s that is no number. The second list cannot be changed.
CHANGEABLE = (
    MINE,
    f"SELECT {COLUMNS} FROM card c WHERE c.name = 'ann'",
    f"SELECT {COLUMNS} FROM card c WHERE REVERSE(c.name) = 'nna'",
    f"SELECT {COLUMNS} FROM card c WHERE c.owner = @owner",
    f"SELECT {COLUMNS} FROM card c WHERE c.owner = tenant()",
    f"SELECT {COLUMNS} FROM card c WHERE c.owner = (SELECT MIN(id) FROM person WHERE is_shown)",
    f"SELECT {COLUMNS} FROM card c WHERE c.owner IN (SELECT id FROM person WHERE is_shown)",
    f"SELECT {COLUMNS} FROM card c WHERE EXISTS (SELECT 1 FROM person p WHERE p.id = c.owner AND p.is_shown)",
    f"SELECT {COLUMNS} FROM card c WHERE c.id < 0 OR c.owner IN (SELECT id FROM person WHERE is_shown)",
    f"SELECT {COLUMNS} FROM card c JOIN person p ON p.id = c.owner WHERE p.is_shown",
    f"SELECT {COLUMNS} FROM person p JOIN card c ON p.id = c.owner AND p.is_shown = 1",
)
READ_ONLY = (
    f"SELECT {COLUMNS} FROM ({MINE}) c",
    f"WITH c AS ({MINE}) SELECT {COLUMNS} FROM c",
    f"{MINE} AND c.id < 9 UNION ALL {MINE} AND c.id >= 9",
    f"SELECT {COLUMNS} FROM card c EXCEPT SELECT {COLUMNS} FROM card c WHERE NOT c.owner <=> 1",
    f"SELECT DISTINCT {COLUMNS} FROM card c WHERE c.name = 'ann'",
    f"SELECT {COLUMNS} FROM card c GROUP BY {COLUMNS} HAVING MIN(c.owner) = 1",
    f"SELECT {COLUMNS} FROM card c LEFT JOIN person p ON p.id = c.owner WHERE p.is_shown <=> 1",
)
TRAPS = ("{v}.n * 9223372036854775807 + {v}.id > 0", "{v}.s = 7", "{v}.s", "{v}.s + 0 > 0", "CAST({v}.s AS SIGNED) = 7",
         "1 / (1 - {v}.n) > 0", "IF({v}.n, @seen := 1, 1)", "spy({v}.n)", "JSON_VALID(JSON_EXTRACT({v}.s, '$'))",
         "(SELECT 1 FROM person x WHERE x.id <= 1 + {v}.n)", "EXISTS (SELECT 1 FROM number x WHERE x.id = {v}.k AND {v}.s = 7)",
         "{v}.s IN (SELECT id FROM number)")
# A shard gets the value of a constant before it reads a row. So these traps may spring, but then also without the hidden rows.
CONSTANT_TRAPS = ("({v}.n = 0 OR {v}.id > 'x')", "({v}.n = 0 OR {v}.id > 9223372036854775807 + 1)")
KEYS = ("TRUE", "TRUE", "v.id = 2", "v.id = '3'", "v.id IN (1, 2, 3)", "v.k = 2", "v.k > 1", "(v.id = 2 OR v.k = 3)", "v.n > 0",
        "v.s LIKE 'h%'", "v.id = spy(0)", "v.id IN (spy(0), 3)", "v.id BETWEEN spy(0) AND 4", "(v.id = 2 OR v.k = 3 AND v.n + 1 > 0)",
        "UPPER(v.s) <> 'x'", "COALESCE(v.n, 0) < 2")
QUERY_FORMS = (
    "SELECT v.id FROM v WHERE {trap} AND {key}",
    "SELECT COUNT(*), MAX(v.k) FROM v WHERE {key} AND {trap}",
    "SELECT v.id FROM v WHERE {trap} AND {key} ORDER BY v.id LIMIT 2",
    "SELECT v.id, ({trap}) IS TRUE FROM v WHERE {key}",
    "SELECT v.id FROM v WHERE {key} ORDER BY ({trap}) IS TRUE, v.id LIMIT 2",
    "SELECT v.k FROM v WHERE {key} GROUP BY v.k, v.id, v.n, v.s HAVING {trap}",
    "SELECT SUM(({trap}) IS TRUE) FROM v WHERE {key}",
    "SELECT {hint} v.id, o.id FROM own o JOIN v ON v.id = o.id AND {trap} WHERE {key}",
    "SELECT {hint} DISTINCT o.id FROM own o, v WHERE {trap} AND v.k = o.id AND {key}",
    "SELECT {hint} v.id FROM v, own o WHERE o.id = v.id + (({trap}) IS TRUE) AND {key}",
    "SELECT {hint} v.id FROM v JOIN own o ON o.id = v.n + 1 WHERE {key} AND (o.id = 1 OR {trap})",
    "SELECT {hint} v.id, o.id FROM own o JOIN v ON v.id = o.id + 1 AND {trap} WHERE o.id < 3 AND {key}",
    "SELECT {hint} v.id FROM v JOIN own o ON o.id = v.k + 1 AND {trap} WHERE {key} ORDER BY v.id LIMIT 2",
    "SELECT o.id, (SELECT v.k FROM v WHERE v.id = o.id + 1 AND {trap}) FROM own o",
    "SELECT v.id, o.id FROM own o LEFT JOIN v ON {trap} AND v.id = o.id AND {key}",
    "SELECT v.id, o.id FROM v LEFT JOIN own o ON {trap} AND v.k = o.id WHERE {key}",
    "SELECT o.id FROM own o WHERE EXISTS (SELECT 1 FROM v WHERE {trap} AND v.id = o.id AND {key})",
    "SELECT o.id FROM own o WHERE o.id NOT IN (SELECT v.id FROM v WHERE {trap} AND {key})",
    "SELECT o.id FROM own o WHERE o.id IN (SELECT v.id + (({trap}) IS TRUE) FROM v WHERE {key})",
    "SELECT o.id, (SELECT MAX(v.id) FROM v WHERE {trap} AND v.k = o.id) FROM own o",
    "SELECT d.id FROM (SELECT v.id, ({trap}) IS TRUE AS t FROM v WHERE {key}) d WHERE d.t = 1",
    "SELECT v.id FROM v, LATERAL (SELECT ({trap}) IS TRUE AS t) d WHERE {key} AND d.t",
    "WITH w AS (SELECT * FROM v) SELECT v.id FROM w v JOIN w ON w.id = v.id WHERE {trap} AND {key} AND w.id > 0",
    "SELECT {hint} v.id FROM v JOIN v w ON w.k = v.k WHERE {trap} AND {key}",
)
CHANGE_FORMS = (
    "UPDATE v SET v.k = v.k + 1 WHERE {trap} AND {key}",
    "UPDATE v SET v.k = ({trap}) IS TRUE WHERE {key}",
    "DELETE FROM v WHERE {trap} AND {key}",
    "DELETE FROM v WHERE {key} ORDER BY ({trap}) IS TRUE, v.id LIMIT 2",
    "UPDATE own o JOIN v ON {trap} AND v.id = o.id SET v.k = 9 WHERE {key}",
    "UPDATE own o LEFT JOIN v ON {trap} AND v.id = o.id AND {key} SET o.m = v.k",
    "UPDATE own o JOIN v ON {trap} AND v.id = o.id + 1 SET v.k = 9 WHERE o.id < 3 AND {key}",
    "UPDATE own o LEFT JOIN v ON {trap} AND v.id = o.id + 1 AND {key} SET v.k = 9 WHERE o.id = 2",
    "INSERT INTO own SELECT 100 + v.id, v.k FROM v WHERE {trap} AND {key}",
    "INSERT INTO v (id) VALUES (1), (2), (3) ON DUPLICATE KEY UPDATE k = v.n + (({trap}) IS TRUE)",
)
HINTS = ("", "", "/*+ JOIN_FIXED_ORDER() */", "/*+ NO_MERGE(v) */")


def schema(rng):
    owners = [rng.choice((1, 1, 2, "NULL")) for _ in range(rng.choice((6, 30)))]
    owners += [2] * rng.choice((0, 0, 1200))  # A large table gets other plans. Its further rows are hidden, so joins stay small.
    cards = [f"({at}, {rng.randint(1, 4) if at <= 30 else at}, {owner}, " + {1: "'ann', 0, '7')", 2: "'bob', 1, 'hidden')"}.get(owner, "NULL, 1, 'hidden')")
             for at, owner in enumerate(owners, 1)]
    keys = "".join(f", KEY ({key})" for key in ("k", "n", "s", "owner", "k, owner") if rng.random() < 0.4)
    return ["DROP TABLE IF EXISTS card, person, own, number", "DROP FUNCTION IF EXISTS spy", "DROP FUNCTION IF EXISTS tenant",
            f"CREATE TABLE card (id INT PRIMARY KEY, k INT, owner INT, name VARCHAR(9), n INT, s VARCHAR(9){keys})",
            f"INSERT INTO card VALUES {', '.join(cards)}",
            "CREATE TABLE person (id INT PRIMARY KEY, is_shown INT)", "INSERT INTO person VALUES (1, 1), (2, 0)",
            "CREATE TABLE own (id INT PRIMARY KEY, m INT)", f"INSERT INTO own VALUES {', '.join(f'({at}, 0)' for at in range(1, 9))}",
            "CREATE TABLE number (id INT PRIMARY KEY) SELECT id FROM own",
            "ANALYZE TABLE card, person, own",
            "CREATE FUNCTION spy(n INT) RETURNS INT DETERMINISTIC BEGIN IF n THEN SET @seen = 1; END IF; RETURN 1; END",
            "CREATE FUNCTION tenant() RETURNS INT NO SQL RETURN 1", "SET @owner = 1"]


def views(rng, text, trap):
    """Returns the statements that define v. The reader may put a view of its own, with the trap, on top."""
    if rng.random() < 0.6:
        return [f"CREATE OR REPLACE ALGORITHM = {rng.choice(('UNDEFINED',) * 5 + ('TEMPTABLE',))} VIEW v AS {text}"]
    where = rng.choice(("", "WHERE w.id > 0", "WHERE w.id + 1 > 0", "" if "@" in trap else f"WHERE {trap.format(v='w')}"))
    return [f"CREATE OR REPLACE VIEW w AS {text}",
            f"CREATE OR REPLACE SQL SECURITY {rng.choice(('DEFINER', 'INVOKER'))} VIEW v AS SELECT * FROM w {where}"]


def effects(cursor, statement, *before):
    """Returns the rows or the error of a statement, its warnings, @seen, and the rows that it leaves in the tables."""
    for preparation in ("SET @seen = NULL", "BEGIN", *before):
        cursor.execute(preparation)
    answer = run_sql(cursor, statement)
    warnings = [row for row in run_sql(cursor, "SHOW WARNINGS") if row[0] == "Warning" and "Hint" not in row[2]]
    tables = [] if statement.startswith(("SELECT", "WITH")) else [run_sql(cursor, f"TABLE {name} ORDER BY id LIMIT 40") for name in ("card", "own")]
    seen = run_sql(cursor, "SELECT @seen")[0][0]
    cursor.execute("ROLLBACK")
    return answer if isinstance(answer, int) else sorted(answer, key=repr), warnings, seen, tables


class ViewFilters:
    name = "views"
    settings = ()

    def __init__(self, options, known):
        self.seed, self.asked, self.rules = options.seed, 0, None

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} views {number}")
        self.rules = self.rules or rules_of(cursor)
        tables = schema(rng)
        for statement in tables:
            cursor.execute(statement)
        for _ in range(QUERIES):
            self.compare(cursor, rng, tables)

    def compare(self, cursor, rng, tables):
        is_change = rng.random() < 0.3
        form = rng.choice(CHANGE_FORMS if is_change else QUERY_FORMS)
        traps = TRAPS if "DUPLICATE" in form else TRAPS + CONSTANT_TRAPS
        trap, parts = rng.choice(traps), {"key": rng.choice(KEYS), "hint": rng.choice(HINTS)}
        text = rng.choice(CHANGEABLE if is_change else CHANGEABLE + READ_ONLY)
        off = [f"SET {switch} = '{rule}=off'" for switch, rule in rng.sample(self.rules, rng.choice((0, 0, 4, 24)))]
        setup = [*DEFAULT, KEEP_BARRIERS, *views(rng, text, trap)]
        for statement in setup:
            cursor.execute(statement)
        expected = effects(cursor, form.format(trap="TRUE", **parts))
        # Without the barriers, a key may fail on a hidden row. Otherwise the rows must be the same.
        unguarded = effects(cursor, form.format(trap="TRUE", **parts), "SET tessera_switch = 'barrier_removal=on'")[0]
        if unguarded != expected[0] and not isinstance(unguarded, int):
            raise Difference([*tables, *setup, form.format(trap="TRUE", **parts), "the same with barrier_removal"], unguarded, expected[0])
        for statement in (KEEP_BARRIERS, *off):
            cursor.execute(statement)
        statement = form.format(trap=trap.format(v="v"), **parts)
        got = effects(cursor, statement)
        self.asked += 1
        if trap in CONSTANT_TRAPS:
            got, expected = got[:3], effects(cursor, statement, "DELETE FROM card WHERE n = 1")[:3]
        else:
            expected = (expected[0], [], None, expected[3])
        if got != expected:
            raise Difference([*tables, *setup, *off, statement], got, expected)
