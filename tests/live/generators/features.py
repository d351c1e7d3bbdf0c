"""A differential test of a table with random variants (sim/workload/table_variants.def) against a plain one.

Several connections, each with its own settings and on alternating SQL daemons, take these steps:

    change    A statement must have the same outcome on both tables.
    collide   A statement meets the locks of an open transaction. The plain table runs the two in turn.
    expire    Rows that expire in the one table are deleted from the other.
    alter     A schema change must keep the value of every column, also of the invisible ones.
    query     A query must give the same rows.

After each step the tables must have equal rows.
"""
import concurrent.futures
import itertools
import re
import random

import variants
from generators.indexes import Difference, run_sql

CONNECTIONS = 3
STEPS = 40  # in each case
VALUES = 8  # So few values make most statements meet existing and locked rows.
COLUMNS = "id INT PRIMARY KEY, u INT, a INT, s VARCHAR(10)"
KEYS = ("", ", KEY (a)", ", UNIQUE KEY (u)", ", UNIQUE KEY (u), KEY (a, s)")
ORDER = "ORDER BY id, u, a, s"

# In these statements, @ is the table, each # is a small number, and $ is an id that no row has.
CONDITIONS = ("id = #", "u = #", "a = #", "id IN (#, #, #)", "a BETWEEN # AND #", "u > #", "s = 's#'", "a = # OR u = #")
# A new row meets at most one key, because the variants change the order in which keys are checked.
ROWS = ("(#, NULL, #, 's#')", "($, #, #, 's#')")
CHANGES = (
    "INSERT INTO @ VALUES {rows}",
    "INSERT IGNORE INTO @ VALUES {rows}",
    "REPLACE INTO @ VALUES {rows}",
    "INSERT INTO @ VALUES {rows} ON DUPLICATE KEY UPDATE a = a + 1, s = VALUES(s)",
    "UPDATE @ SET a = #, s = 's#' WHERE {where}",
    "UPDATE @ SET a = (a + 1) % 8",
    "UPDATE @ SET u = # WHERE {where}",
    f"UPDATE IGNORE @ SET u = u + 1 WHERE {{where}} {ORDER}",
    f"UPDATE IGNORE @ SET id = # WHERE {{where}} {ORDER} LIMIT 2",
    "UPDATE @ x JOIN (SELECT # AS n) d ON x.a = d.n SET x.s = CONCAT('s', d.n)",
    f"DELETE FROM @ WHERE {{where}} {ORDER} LIMIT 2",
    f"SELECT * FROM @ WHERE {{where}} {ORDER} FOR UPDATE",
    f"SELECT * FROM @ WHERE {{where}} {ORDER} FOR SHARE",
)
QUERIES = (
    f"SELECT * FROM @ WHERE {{where}} {ORDER}",
    "SELECT COUNT(*), MIN(a), MAX(u) FROM @",
    "SELECT a, COUNT(*), SUM(u) FROM @ WHERE {where} GROUP BY a ORDER BY a",
    "SELECT x.id, y.id FROM @ x LEFT JOIN @ y ON y.u = x.a ORDER BY 1, 2",
    "SELECT id FROM @ WHERE u IN (SELECT a FROM @) ORDER BY id DESC LIMIT 3",
)
REBUILDS = ("ALTER TABLE @ FORCE", "OPTIMIZE TABLE @", "ALTER TABLE @ MODIFY u BIGINT", "ALTER TABLE @ MODIFY s VARCHAR(1#) NOT NULL",
            "ALTER TABLE @ ADD KEY (s)")


def outcome(cursor, statement):
    """Returns the error number, or the rows with the count of affected ones. REPLACE counts an equal
    row once or twice, depending on the table's keys."""
    rows = run_sql(cursor, statement)
    return rows if isinstance(rows, int) or statement.startswith("REPLACE") else (rows, cursor.rowcount)


class Case:
    def __init__(self, rng, observer, cursors):
        self.rng, self.observer, self.cursors = rng, observer, cursors
        self.history, self.new_ids = [], itertools.count(30)
        self.unused_variants = rng.sample(variants.TABLE_VARIANTS, len(variants.TABLE_VARIANTS))

    def draw(self, statements):
        rows = ", ".join(self.rng.choices(ROWS, k=self.rng.choice((1, 1, 3))))
        text = self.rng.choice(statements).format(rows=rows, where=self.rng.choice(CONDITIONS))
        return "".join(str(self.rng.randrange(VALUES) if c == "#" else next(self.new_ids) if c == "$" else c) for c in text)

    def run(self, cursor, statement, table="varied"):
        statement = statement.replace(" @", f" {table}")
        if table == "varied":
            self.history.append(f"/* {self.cursors.index(cursor) + 1} */ {statement}")
        return outcome(cursor, statement)

    def expect(self, got, expected):
        if got != expected:
            raise Difference(self.history, str(got)[:1000], str(expected)[:1000])

    def succeed(self, cursor, statement, table="varied", refusals=()):
        answer = self.run(cursor, statement, table)
        if isinstance(answer, int) and answer not in refusals:
            self.expect(f"error {answer}", "success")

    def compare(self, cursor, statement):
        self.expect(self.run(cursor, statement), self.run(cursor, statement, "plain"))

    def begin(self):
        first, keys = self.cursors[0], self.rng.choice(KEYS)
        # A variant that changes answers goes to both tables.
        shared = [each for each in self.unused_variants[:3] if each.effect != variants.NEUTRAL]
        self.unused_variants = [each for each in self.unused_variants if each.effect == variants.NEUTRAL]
        setup = ["DROP TABLE IF EXISTS @", f"CREATE TABLE @ ({COLUMNS}{keys})",
                 "INSERT INTO @ VALUES " + ", ".join(self.draw([f"({n}, {n}, #, 's#')"]) for n in range(1, VALUES - 1)),
                 *(statement for each in shared for statement in variants.statements_of(each, "@", "id", "a"))]
        for table, statement in itertools.product(("plain", "varied"), setup):
            self.succeed(first, statement, table)
        for _ in range(self.rng.randrange(1, 8)):
            self.add_variant(first)
        for cursor in self.cursors:
            for statement in variants.draw_settings(self.rng, only_neutral=False):
                self.succeed(cursor, statement)

    def add_variant(self, cursor):
        for statement in variants.statements_of(self.unused_variants.pop(), "@", "id", "a"):
            # With this setting, MySQL too refuses to leave a table without a primary key.
            cursor.execute("SELECT @@sql_generate_invisible_primary_key")
            if int(cursor.fetchone()[0]) and re.findall(r"(\w+) PRIMARY KEY", statement) == ["DROP"]:
                return
            self.succeed(cursor, statement, refusals=variants.REFUSALS)

    def column_names(self):
        self.observer.execute("SHOW COLUMNS FROM varied")
        return [row[0] for row in self.observer.fetchall()]

    def change(self, cursor):
        self.compare(cursor, self.draw(CHANGES))

    def query(self, cursor):
        self.compare(cursor, self.draw(QUERIES))

    def collide(self, holder):
        other = self.rng.choice([cursor for cursor in self.cursors if cursor is not holder])
        statement, end = self.draw(CHANGES), self.rng.choice(("COMMIT", "ROLLBACK"))
        self.succeed(holder, "BEGIN")
        for _ in range(self.rng.randrange(1, 4)):
            self.change(holder)
        state = f"SELECT state FROM information_schema.PROCESSLIST WHERE id = {other.connection.thread_id()}"
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            answer = thread.submit(self.run, other, statement)
            while concurrent.futures.wait([answer], 0.005).not_done and "Waiting for" not in str(run_sql(self.observer, state)):
                pass
            self.succeed(holder, end)
        self.expect(answer.result(), self.run(other, statement, "plain"))

    def expire(self, cursor):
        if "v_ends" in self.column_names():
            where = self.draw(CONDITIONS)
            self.expect(self.run(cursor, f"UPDATE @ SET v_ends = '2001-01-01' WHERE {where}"),
                        self.run(cursor, f"DELETE FROM @ WHERE {where}", "plain"))

    def alter(self, cursor):
        columns = ", ".join(f"IF(LENGTH({name}) > 80, MD5({name}), {name})" for name in self.column_names())
        everything = f"SELECT {columns} FROM varied ORDER BY {columns}"
        before = run_sql(self.observer, everything)
        if self.unused_variants and self.rng.random() < 0.5:
            self.add_variant(cursor)
        else:
            self.succeed(cursor, self.draw(REBUILDS))
        self.observer.execute(everything)
        self.expect(self.observer.fetchall(), before)

    def play(self):
        self.begin()
        steps = (self.change, self.collide, self.expire, self.alter, self.query)
        for step in self.rng.choices(steps, (5, 10, 1, 2, 2), k=STEPS):
            step(self.rng.choice(self.cursors))
            self.expect(*(run_sql(self.observer, f"SELECT * FROM {table} {ORDER}") for table in ("varied", "plain")))
        self.expect(run_sql(self.observer, "CHECK TABLE varied"), (("d.varied", "check", "status", "OK"),))


class Features:
    name = "features"
    settings = ()

    def __init__(self, options, known):
        self.seed, self.asked, self.ports = options.seed, 0, None

    def case(self, client, number):
        self.ports = self.ports or client.cluster.sql_ports() or [client.cluster.port]
        connections = [client.open_connection(self.ports[at % len(self.ports)], database="d") for at in range(CONNECTIONS)]
        self.asked += STEPS
        try:
            Case(random.Random(f"{self.seed} features {number}"), client, [each.cursor() for each in connections]).play()
        finally:
            if not all(connection.open for connection in connections):
                client.restart()
            for connection in connections:
                connection.close()
