"""Draws statements in which a guard protects an expression that fails, warns, counts or locks.

The rows of `t` with `ok = 1` are safe for the expressions that read a row. The others have two partners in `u`, a divisor of
zero, a number that overflows and a text that is no number. Guards are inequalities, because MySQL moves equalities.
"""
import random

SCHEMA = [
    "CREATE TABLE t (id INT PRIMARY KEY, ok INT NOT NULL, good INT, bad INT, k INT, divisor INT, big BIGINT, word VARCHAR(9), result BIGINT)",
    "CREATE TABLE u (id INT PRIMARY KEY, k INT, plain INT, v INT, KEY (k))",
    "CREATE TABLE w (id INT PRIMARY KEY, v INT)",
    "CREATE TABLE flag (id INT PRIMARY KEY, ok INT)",
    "CREATE TABLE sink (id INT PRIMARY KEY, v BIGINT)",
    "CREATE FUNCTION counted(x BIGINT) RETURNS BIGINT NOT DETERMINISTIC NO SQL BEGIN SET @calls = @calls + 1; RETURN x; END",
    "CREATE FUNCTION checked(x INT) RETURNS INT DETERMINISTIC BEGIN IF x = 0 THEN SIGNAL SQLSTATE '45000'; END IF; RETURN x; END",
]
# Each of these is harmless for the safe rows of {t}.
OF_A_ROW = [
    "(SELECT v FROM u FORCE INDEX (k) WHERE u.k = {t}.k)",
    "(SELECT v FROM u WHERE u.plain = {t}.k)",
    "(SELECT v FROM u WHERE u.id = {t}.id)",
    "(SELECT counted(v) FROM u WHERE u.id = {t}.id)",
    "(SELECT v DIV {t}.divisor FROM u WHERE u.id = {t}.id)",
    "(SELECT MAX(v + {t}.big) FROM u FORCE INDEX (k) WHERE u.k = {t}.k)",
    "(SELECT (SELECT v FROM u FORCE INDEX (k) WHERE u.k = o.k) FROM u o WHERE o.id = {t}.id)",
    "(EXISTS (SELECT 1 FROM u WHERE u.id = {t}.id AND checked(v * {t}.ok) > 0) + 0)",
    "(({t}.id IN (SELECT v + {t}.big FROM u FORCE INDEX (k) WHERE u.k = {t}.k)) + 0)",
    "(((SELECT v, id FROM u FORCE INDEX (k) WHERE u.k = {t}.k) = (1, 1)) + 0)",
    "({t}.big * 2)", "(7 DIV {t}.divisor)", "(7 % {t}.divisor)", "CAST({t}.word AS SIGNED)", "counted({t}.id)", "checked({t}.ok)",
]
OVERFLOW = "(9223372036854775807 + 1)"
# These show whenever one row reaches them.
OF_NO_ROW = ["(SELECT v FROM w)", "(SELECT MAX(v + 9223372036854775807) FROM w)", "(SELECT MAX(counted(v)) FROM w)", "(SELECT MAX(v) FROM w)",
             "(SELECT MAX(v DIV (id - 1)) FROM w)", OVERFLOW]
# {safe} is true or false, and {unsafe} is its opposite. {value} is NULL for the unsafe rows, and {other} for the safe ones.
GUARDS = [
    "IF({safe}, {e}, 5)", "IF({unsafe}, 5, {e})", "IF({value} > 0 AND {t}.id < {e}, 1, 2)",
    "CASE WHEN {safe} THEN {e} END", "CASE WHEN {unsafe} THEN 5 ELSE {e} END", "CASE WHEN {unsafe} THEN 5 WHEN {t}.id < {e} THEN 6 END",
    "CASE {value} IS NULL WHEN 0 THEN {e} WHEN 1 THEN 5 END", "CASE {value} WHEN {e} THEN 1 ELSE 2 END",
    "COALESCE({other}, {e})", "COALESCE(NULL, {other}, {e}, 3)", "IFNULL({other}, {e})",
    "({safe} AND {t}.id < {e})", "({unsafe} OR {t}.id < {e})", "(NOT ({unsafe} OR {t}.id < {e}))",
    "({value} < {e})", "({value} XOR {t}.id < {e})", "({value} BETWEEN 0 AND {e})", "({value} IN (0, {e} + {t}.id))",
    "CAST(ELT(1 + ({safe}), 5, {e}) AS SIGNED)", "LENGTH(CONCAT({value}, {e}))", "GREATEST({value}, {e})", "SIGN({value} * 1.5 + {e})",
    "((({safe}), {t}.id) = (1, {e}))",
]
# {g} is a guarded expression. {safe} and {e} are a guard and an unguarded expression, which the statement keeps apart itself.
QUERIES = [
    "SELECT id, {g} FROM t", "SELECT id, {g}, {g} FROM t", "SELECT id FROM t WHERE id < {g}", "SELECT COUNT(*) FROM t WHERE id < {g}",
    "SELECT id, {e} FROM t WHERE {safe}", "SELECT id FROM t WHERE {safe} AND id + 0 < {e}", "SELECT id FROM t WHERE {unsafe} OR id + 0 < {e}",
    "SELECT COUNT(*) FROM t WHERE ({value} > 0 AND id + 0 < {e}) OR id + 0 > 99", "SELECT SUM({g}), COUNT(*) FROM t",
    "SELECT id % 2, MAX({g}) FROM t GROUP BY 1", "SELECT id, {g} FROM t GROUP BY id", "SELECT DISTINCT {g} FROM t",
    "SELECT id, {g}, SUM(id) OVER (ORDER BY id) FROM t", "SELECT id, SUM({g}) OVER (ORDER BY id) FROM t",
    "SELECT id FROM t ORDER BY {g}, id LIMIT 3", "SELECT id, {e} FROM t ORDER BY ok DESC, id LIMIT 1",
    "SELECT id, {g} FROM t UNION ALL SELECT id, v FROM w", "SELECT SUM(x) FROM (SELECT id, {g} AS x FROM t) d",
    "SELECT IF({safe}, x, 5) FROM (SELECT t.*, {plain} AS x FROM t) t",
    "SELECT t.id, j.v FROM t LEFT JOIN u j ON j.id = t.id AND j.v < {g}", "SELECT t.id, j.v FROM t LEFT JOIN u j ON j.id = t.id + 50 AND j.v < {e}",
    "SELECT t.id, j.v FROM t LEFT JOIN u j ON j.id = t.id AND {safe} AND j.v < {e}",
    "SELECT t.id, {g} FROM t STRAIGHT_JOIN u j ON j.id = t.id", "SELECT j.id, (SELECT {g} FROM t WHERE t.id = j.id) FROM u j",
    "SELECT t.id, j.v FROM t LEFT JOIN u j ON {safe} AND j.id > {plain}",
    "SELECT id, {g} FROM t HAVING id > 1", "SELECT id, {e} FROM t GROUP BY id HAVING MIN(ok) > 0", "SELECT id, {g} FROM t ORDER BY id LIMIT 2, 3",
    "SELECT t.id, d.x FROM t, LATERAL (SELECT {g} AS x) d", "SELECT id FROM t WHERE EXISTS (SELECT {e} FROM w)",
]
CHANGES = [
    "UPDATE t SET result = {g}", "UPDATE t SET result = {e} WHERE {safe}", "UPDATE t SET result = 1 WHERE id + 0 < {g}",
    "UPDATE t SET result = 1 WHERE {safe} AND id + 0 < {e}", "UPDATE t SET ok = ok, result = {g}", "DELETE FROM t WHERE id + 0 < {g}",
    "DELETE FROM t WHERE {unsafe} OR id + 0 < {e}", "INSERT INTO sink SELECT id, {g} FROM t", "INSERT INTO sink SELECT id, {e} FROM t WHERE {safe}",
    "INSERT INTO t (id, ok) VALUES (1, 1), (2, 1), (3, 1) ON DUPLICATE KEY UPDATE result = {g}",
    "INSERT INTO sink VALUES (1, (SELECT {g} FROM t WHERE id < 2)), (2, IF(@calls < 0, (SELECT v FROM w), 2))",
]


class Statement:
    def __init__(self, chance):
        self.chance = chance

    def condition(self):
        """Returns a guard, its opposite, and two values. Most guards pass the safe rows, and some pass none or all."""
        kind = self.chance.choices(["row", "daemon", "subquery", "none", "all"], [5, 2, 2, 3, 1])[0]
        flag = {"row": "t.ok", "daemon": "LENGTH(REPEAT('x', t.ok))", "subquery": "(SELECT ok FROM flag WHERE flag.id = t.id)",
                "none": "t.ok - 2", "all": "t.ok + 1"}[kind]
        value, other = {"none": ("t.result", "t.id"), "all": ("t.id", "t.result")}.get(kind, ("t.good", "t.bad"))
        return {"safe": f"{flag} > 0", "unsafe": f"{flag} < 1", "value": value, "other": other}

    def hazard(self):
        return self.chance.choice(OF_A_ROW if self.chance.random() < 0.75 else OF_NO_ROW).format(t="t")

    def guarded(self, depth=0):
        inner = self.guarded(depth + 1) if depth < 2 and self.chance.random() < 0.25 else self.hazard()
        # MySQL computes a constant at once if it is compared with a BIGINT column.
        guards = [guard for guard in GUARDS if inner != OVERFLOW or not guard.startswith("({value}")]
        return self.chance.choice(guards).format(e=inner, t="t", **self.condition())

    def text(self):
        place = self.chance.choice(QUERIES + CHANGES)
        while "{g}" in place:
            guarded = self.guarded()
            # MySQL knows that t.id is never NULL, and drops a sort key that is then constant without computing it.
            if "ORDER BY {g}" not in place or not guarded.startswith(f"CASE t.id IS NULL WHEN 0 THEN {OVERFLOW}"):
                place = place.replace("{g}", guarded, 1)
        plain = self.chance.choice([hazard for hazard in OF_A_ROW if "SELECT" not in hazard and "counted" not in hazard])
        # A condition on a table and a constant alone sees all rows of that table in a hash join, also in MySQL.
        hazard = self.hazard()
        while hazard == OVERFLOW and "JOIN" in place:
            hazard = self.hazard()
        return place.format(e=hazard, plain=plain.format(t="t"), **self.condition())


def case_of(seed, count):
    """Returns the statements that create and fill the tables, and `count` statements to compare."""
    chance = random.Random(seed)
    flags = [1, 0, *(chance.randrange(2) for _ in range(chance.choice([2, 6, 38])))]
    chance.shuffle(flags)
    t, u = [], []
    for number, ok in enumerate(flags, 1):
        t.append(f"({number}, 1, {number}, NULL, {number}, 2, {number}, '4', NULL)" if ok else
                 f"({number}, 0, NULL, {number}, {number}, 0, 9223372036854775807, 'four', NULL)")
        u += [f"({number}, {number}, {number}, {number + ok})", *([] if ok else [f"({number + 100}, {number}, {number}, 1)"])]
    rows = [f"INSERT INTO t VALUES {', '.join(t)}", f"INSERT INTO u VALUES {', '.join(u)}", "INSERT INTO w VALUES (1, 3), (2, 4)",
            "INSERT INTO flag SELECT id, ok FROM t"]
    return SCHEMA + rows, [Statement(chance).text() for _ in range(count)]
