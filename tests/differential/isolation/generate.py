"""The generator, which turns a seed into a test case.

Every schema has a parent table `t`, a child table `c`, and a table `log` that statements and triggers only append
to. Keys, foreign key actions, triggers, partitions and AUTO_INCREMENT vary. Consecutive seeds share a schema,
because creating tables costs more than playing a case. Tables also draw from sim/workload/table_variants.def, and
connections from sim/workload/session_settings.def.

Each case uses only a few kinds of statements, and aims most of them at two hot rows. This is swarm testing (Groce et
al., ISSTA 2012). It makes combinations such as three upserts of one key common, which would be rare in a uniform
mix.

The locks that InnoDB takes depend on the query plan, and MySQL's optimizer prefers full scans of tiny tables. So
every statement forces its index and its join order, and reads a column that no secondary index covers.
"""
import random
import re

from case import CHANGES_PLANS, FILLER_IDS, GENERATED_ID_FIRST, Case, Step
from changes import SPARE, Changes
from launch import variants

SEEDS_PER_SCHEMA = 16
LEVELS = {"REPEATABLE READ": 5, "READ COMMITTED": 3, "SERIALIZABLE": 2, "READ UNCOMMITTED": 1}
FILLER_ROWS = {0: 92, 400: 7, len(FILLER_IDS): 1}  # Extra rows in t, with weights. 16,000 gives each of eight shards over 1,000.
COLUMNS = {"t": "id, u, k, v", "c": "id, t_id, v"}
TRIGGERS = (
    "BEFORE INSERT ON c FOR EACH ROW SET NEW.v = NEW.v + COALESCE((SELECT v FROM t WHERE id = NEW.t_id), 0)",
    "AFTER UPDATE ON c FOR EACH ROW UPDATE t SET v = v + 1 WHERE id = NEW.t_id",
    "AFTER UPDATE ON t FOR EACH ROW INSERT INTO log (id, v) VALUES (NEW.id, NEW.v)",
    "BEFORE DELETE ON t FOR EACH ROW INSERT INTO log (id, v) SELECT id, v FROM c FORCE INDEX (t_id) WHERE t_id = OLD.id",
)
VARIANT_SHARE = 0.6  # The share of the schemas that draw table variants.
DDL_SHARE = 0.06  # The share of the cases that have DDL, unless a run concentrates on it.


def weighted(rng, weights):
    return rng.choices(list(weights), list(weights.values()))[0]


class Schema:
    def __init__(self, rng, has_spares):
        self.is_partitioned = rng.random() < 0.15  # MySQL then allows no foreign key, and no unique key that lacks id.
        self.has_unique = not self.is_partitioned and rng.random() < 0.75
        self.has_counter = rng.random() < 0.35
        parent = f"id INT PRIMARY KEY{' AUTO_INCREMENT' * self.has_counter}, u INT, k INT, v INT NOT NULL, KEY k (k)"
        parent += ", UNIQUE KEY u (u)" * self.has_unique
        options = f" AUTO_INCREMENT = {GENERATED_ID_FIRST}" * self.has_counter
        if self.is_partitioned:
            options += " PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN (33), PARTITION p1 VALUES LESS THAN MAXVALUE)"
        child = "id INT PRIMARY KEY, t_id INT, v INT NOT NULL, KEY t_id (t_id)"
        if has_spares:
            parent, child = f"{parent}, {SPARE.format('t')}", f"{child}, {SPARE.format('c')}"
        if not self.is_partitioned and rng.random() < 0.5:
            on_delete, on_update = rng.choices(("CASCADE", "RESTRICT", "SET NULL"), (2, 1, 1), k=2)
            child += f", FOREIGN KEY (t_id) REFERENCES t (id) ON DELETE {on_delete} ON UPDATE {on_update}"
        triggers = rng.sample(TRIGGERS, rng.choice((0, 0, 0, 1, 1, 2)))
        self.statements = (
            f"CREATE TABLE t ({parent}){options}",
            f"CREATE TABLE c ({child})",
            f"CREATE TABLE log (n INT PRIMARY KEY AUTO_INCREMENT, id INT, v INT) AUTO_INCREMENT = {GENERATED_ID_FIRST}",
            *(f"CREATE TRIGGER trigger{i} {text}" for i, text in enumerate(triggers)))
        self.variants = tuple(draw_variants(rng, has_spares)) if rng.random() < VARIANT_SHARE else ()


def draw_variants(rng, has_ddl):
    """Yields the statements of random table variants. Only c may get another clustered index, because the model relies on that
    of t for SKIP LOCKED and for the order of unique keys. No table may if there is DDL, whose errors would depend on it."""
    for table in "tc":
        for variant in variants.draw(rng, variants.TABLE_VARIANTS, only_neutral=True):
            if variant.name == "last_rows":  # Its inserts take a lock that MySQL does not have (DML-RING-2).
                continue
            if not CHANGES_PLANS.search(variant.text) or table == "c" and not has_ddl:
                yield from variants.statements_of(variant, table, "id", "v")


def values(rows):
    return ", ".join("(" + ", ".join(map(str, row)) + ")" for row in rows)


def filler(count):
    numbers = "WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < {})"
    if count <= 1000:
        return f"INSERT INTO t (id, v) {numbers.format(count - 1)} SELECT 1000 + n, 0 FROM s"
    return (f"INSERT INTO t (id, v) {numbers.format(999)} "
            f"SELECT 1000 + 1000 * a.n + b.n, 0 FROM s a, s b WHERE a.n < {count // 1000}")


class Statements:
    """Generates the statements of one case. The keys of the initial rows are multiples of 10, and absent keys end in
    5."""

    def __init__(self, rng, schema):
        self.rng, self.schema = rng, schema
        self.keys = [10 * i for i in range(1, rng.randint(3, 9) + 1)]
        self.hot = rng.sample(self.keys, 2)
        self.absent_share = rng.choice((0, 0.1, 0.4))
        self.free_unique_share = rng.choice((0.2, 0.7, 0.7))

    def first_rows(self):
        rng = self.rng
        unique = rng.sample(self.keys, len(self.keys))
        if rng.random() < 0.5:  # The hot unique keys then belong to the hot rows.
            unique = self.keys
        parents = [(key, u, rng.choice(self.keys), rng.randrange(10)) for key, u in zip(self.keys, unique)]
        children = [(key, rng.choice(self.keys + self.hot), rng.randrange(10)) for key in self.keys[:5]]
        return [f"INSERT INTO t ({COLUMNS['t']}) VALUES {values(parents)}", f"INSERT INTO c ({COLUMNS['c']}) VALUES {values(children)}"]

    def key(self, absent_share=None):
        key = self.rng.choice(self.hot if self.rng.random() < 0.6 else self.keys)
        return key + 5 * (self.rng.random() < (self.absent_share if absent_share is None else absent_share))

    def some_keys(self, absent_share=None):
        return sorted({self.key(absent_share) for _ in range(self.rng.randint(2, 5))})

    def number(self):
        return self.rng.randint(1, 9)

    def table(self):
        return self.rng.choice("tttc")

    def access(self, table, alias=""):
        """Returns an index, its column, and a condition that this index serves."""
        rng = self.rng
        columns = ["id", "id", "t_id"] if table == "c" else ["id", "id", "id", "k"] + ["u"] * self.schema.has_unique
        column, low = rng.choice(columns), self.key()
        condition = weighted(rng, {
            f"= {low}": 5,
            f"IN ({', '.join(map(str, self.some_keys()))})": 2,
            f"BETWEEN {low - rng.choice((0, 7, 10))} AND {low + rng.choice((7, 10, 20, 30))}": 3,
            f"{rng.choice(('<', '<=', '>', '>='))} {low}": 1,
            "> 0": 1})
        condition = f"{alias}{column} {condition}"
        if rng.random() < 0.25:
            condition += f" AND {alias}v {rng.choice(('<', '>'))} {self.number()}"
        return "PRIMARY" if column == "id" else column, column, condition

    def source(self, table):
        index, _, condition = self.access(table)
        return f"{table} FORCE INDEX ({index}) WHERE {condition}"

    def order(self, column):
        direction = " DESC" * (self.rng.random() < 0.25 and not self.schema.is_partitioned)  # MySQL may sort partitions for DESC.
        return f" ORDER BY {column}{direction}" + f", id{direction}" * (column not in ("id", "u"))

    def limit(self):
        return f" LIMIT {self.rng.randint(1, 3)}"

    def lock(self):
        return self.rng.choice((" FOR UPDATE", " FOR UPDATE", " FOR SHARE"))

    def new_row(self, table, key):
        if table == "c":
            return key, self.key(), self.number()
        return "NULL" if self.schema.has_counter and self.rng.random() < 0.4 else key, self.key(self.free_unique_share), self.key(), self.number()

    def new_rows(self, table, absent_share):
        keys = [self.key(absent_share)] if self.rng.random() < 0.6 else self.some_keys(absent_share)
        return f"INTO {table} ({COLUMNS[table]}) VALUES {values(self.new_row(table, key) for key in keys)}"

    def join(self):
        outer, inner, index, on = self.rng.choice((("c", "t", "PRIMARY", "t.id = c.t_id"), ("t", "c", "t_id", "c.t_id = t.id")))
        outer_index, _, condition = self.access(outer, f"{outer}.")
        if re.match(r"\w\.(id|u) (= \d+|IN \(\d+\))", condition):  # MySQL locks a const table before it tests any filter.
            condition = condition.split(" AND ")[0]
        return f"{outer} FORCE INDEX ({outer_index}) STRAIGHT_JOIN {inner} FORCE INDEX ({index}) ON {on}", condition

    # ---- the kinds of statements ----

    def plain_read(self):
        table = self.table()
        return f"SELECT {COLUMNS[table]} FROM {self.source(table)}"

    def locking_read(self):
        table = self.table()
        index, column, condition = self.access(table)
        order = self.order(column) if self.rng.random() < 0.5 else ""
        return f"SELECT {COLUMNS[table]} FROM {table} FORCE INDEX ({index}) WHERE {condition}{order}{self.lock()}"

    def queue_read(self):
        index, column = self.rng.choice((("PRIMARY", "id"), ("k", "k")))
        condition = f"{column} > {self.rng.choice((0, 0, self.key()))}" + self.rng.choice(("", f" AND v > {self.number() // 2}"))
        policy = self.rng.choice(("", "", " SKIP LOCKED", " SKIP LOCKED", " NOWAIT"))
        return (f"SELECT {COLUMNS['t']} FROM t FORCE INDEX ({index}) WHERE {condition}"
                f"{self.order(column)}{self.limit()}{self.lock()}{policy}")

    def locking_join(self):
        tables, condition = self.join()
        return f"SELECT t.id, t.v, c.id, c.v FROM {tables} WHERE {condition}{self.lock()}"

    def point_update(self):
        return f"UPDATE {self.table()} SET v = v + {self.number()} WHERE id = {self.key(0)}"

    def update(self):
        table = self.table()
        index, column, condition = self.access(table)
        tail = self.order(column) + self.limit() if self.rng.random() < 0.2 else ""
        return f"UPDATE {table} FORCE INDEX ({index}) SET v = v * 2 + {self.number()} WHERE {condition}{tail}"

    def key_update(self):
        table, column = self.rng.choice((("t", "id"), ("t", "u"), ("t", "k"), ("c", "t_id")))
        return f"UPDATE {table} SET {column} = {self.key(0.1 if table == 'c' else 0.7)} WHERE id = {self.key()}"

    def sorted_batch(self):
        keys = ", ".join(map(str, self.some_keys(0)))
        return f"UPDATE t FORCE INDEX (PRIMARY) SET v = v + {self.number()} WHERE id IN ({keys}) ORDER BY id"

    def delete(self):
        table = self.table()
        index, column, condition = self.access(table)
        tail = self.order(column) + self.limit() if self.rng.random() < 0.3 else ""
        return f"DELETE /*+ INDEX({table} `{index}`) */ FROM {table} WHERE {condition}{tail}"

    def insert(self):
        return f"INSERT {self.new_rows(self.table(), 0.85)}"

    def insert_ignore(self):
        return f"INSERT IGNORE {self.new_rows(self.table(), 0.6)}"

    def upsert(self):
        return f"INSERT {self.new_rows(self.table(), 0.3)} ON DUPLICATE KEY UPDATE v = v + {self.number()}"

    def unique_upsert(self):
        key = "NULL" if self.schema.has_counter else self.rng.randrange(101, 999)
        return (f"INSERT INTO t ({COLUMNS['t']}) VALUES ({key}, {self.key()}, {self.key()}, 0) "
                f"ON DUPLICATE KEY UPDATE v = v + {self.number()}")

    def replace(self):
        return f"REPLACE {self.new_rows(self.table(), 0.4)}"

    def insert_select(self):
        return self.rng.choice((
            f"INSERT INTO log (id, v) SELECT id, v FROM {self.source(self.table())}",
            f"INSERT INTO log (id, v) SELECT COUNT(*), SUM(v) FROM {self.source(self.table())}",
            f"INSERT INTO c ({COLUMNS['c']}) SELECT id + {self.number()}, id, v FROM {self.source('t')}",
            f"REPLACE INTO c ({COLUMNS['c']}) SELECT id, id, v FROM {self.source('t')}"))

    def guarded_insert(self):
        parent = self.key(0)
        return (f"INSERT INTO c ({COLUMNS['c']}) SELECT {self.key(1)}, {parent}, {self.number()} FROM DUAL WHERE "
                f"(SELECT COALESCE(SUM(v), 0) FROM c FORCE INDEX (t_id) WHERE t_id = {parent}) < {2 * self.number()}")

    def joined_update(self):
        tables, condition = self.join()
        return f"UPDATE {tables} SET {self.rng.choice(('c.v = c.v + t.v', 't.v = t.v + 1'))} WHERE {condition} AND c.v >= 0"

    def joined_delete(self):
        tables, condition = self.join()
        while re.match(r"c\.t_id [^=]", condition):  # MySQL may scan the target of a DELETE in spite of FORCE INDEX
            tables, condition = self.join()
        return f"DELETE c FROM {tables} WHERE {condition} AND t.v > {self.number() // 2}"

    def subquery_write(self):
        index, _, condition = self.access("c")
        parent = "(SELECT v FROM t WHERE t.id = c.t_id)"
        return self.rng.choice((
            f"UPDATE c FORCE INDEX ({index}) SET v = v + COALESCE({parent}, 0) WHERE {condition}",
            f"DELETE /*+ INDEX(c `{index}`) */ FROM c WHERE {condition} AND {parent} > {self.number() // 2}",
            f"UPDATE t SET v = (SELECT COALESCE(SUM(v), 0) FROM {self.source('c')}) WHERE id = {self.key(0)}",
            f"INSERT INTO log (id, v) VALUES (0, (SELECT v FROM t WHERE id = {self.key()}))"))

    KINDS = (plain_read, locking_read, queue_read, locking_join, point_update, update, key_update, sorted_batch, delete, insert,
             insert_ignore, upsert, unique_upsert, replace, insert_select, guarded_insert, joined_update, joined_delete,
             subquery_write)

    # ---- transactions ----

    def undone_part(self, kinds):
        """Returns a savepoint, a write, and a rollback to the savepoint. Another statement follows the rollback in
        the same request, so that it reaches the shards while they are still undoing the write."""
        write, after = (self.rng.choice(kinds)(self) for _ in range(2))
        if self.rng.random() < 0.6:
            write = f"UPDATE t FORCE INDEX (PRIMARY) SET v = v + {self.number()} WHERE id > 0"
        if self.rng.random() < 0.6:
            after = self.rng.choice((f"SELECT {COLUMNS['t']}", "INSERT INTO log (id, v) SELECT id, v")) + f" FROM {self.source('t')}"
        snapshot = [self.plain_read()] * (self.rng.random() < 0.6)  # Fetching the snapshot after the rollback would give the shards time to undo.
        return [*snapshot, "SAVEPOINT s", write, f"ROLLBACK TO SAVEPOINT s; {after}"]

    def transaction(self, connection, kinds, savepoint_share):
        rng = self.rng
        body = [rng.choice(kinds)(self) for _ in range(rng.randint(1, 4))]
        form = weighted(rng, {"BEGIN": 12, "START TRANSACTION WITH CONSISTENT SNAPSHOT": 1, "XA": 2, "autocommit": 3})
        if form == "autocommit":
            return body[:2]
        if rng.random() < savepoint_share:
            at = rng.randint(0, len(body))
            body[at:at] = self.undone_part(kinds)
        ending = "COMMIT" if rng.random() < 0.8 else "ROLLBACK"
        if form != "XA":
            return [form, *body, ending]
        xid = f"'xid{connection}'"
        body.insert(0, "INSERT INTO log (id, v) VALUES (0, 0)")  # At XA PREPARE, MySQL releases the locks of a branch without writes.
        if ending == "COMMIT" and rng.random() < 0.25:
            return [f"XA START {xid}", *body, f"XA END {xid}", f"XA COMMIT {xid} ONE PHASE"]
        return [f"XA START {xid}", *body, f"XA END {xid}", f"XA PREPARE {xid}", f"XA {ending} {xid}"]


def interleave(rng, scripts):
    """Returns a random interleaving that keeps the order of each connection's statements. COMMIT and ROLLBACK tend
    to come late, so that the transactions overlap."""
    steps = []
    while scripts:
        weights = {name: 1 if Step(name, script[0]).is_ending else 4 for name, script in scripts.items()}
        name = weighted(rng, weights)
        steps.append(Step(name, scripts[name].pop(0)))
        if not scripts[name]:
            del scripts[name]
    return tuple(steps)


def generate(seed, has_large_tables, ddl_share=DDL_SHARE):
    """Returns the case for a seed. A table may have 16,000 rows if has_large_tables is set and it has no variants,
    and about 400 at most otherwise. The case has DDL with the probability ddl_share."""
    has_ddl = random.Random(f"ddl {seed}").random() < ddl_share
    schema = Schema(random.Random(f"schema {seed // SEEDS_PER_SCHEMA}"), has_ddl)
    rng = random.Random(seed)
    statements = Statements(rng, schema)
    rows = statements.first_rows()
    filler_rows = weighted(rng, FILLER_ROWS)
    if filler_rows:
        rows.append(filler(filler_rows if has_large_tables and not schema.variants else min(filler_rows, 400)))
    kinds = rng.sample(Statements.KINDS, rng.choice((1, 2, 2, 3, 4, 6)))
    kinds += rng.sample((Statements.point_update, Statements.plain_read), rng.randint(0, 2))
    savepoint_share = 0.7 if filler_rows else 0.08
    names = "ABC"[:rng.choice((1, 2, 2, 3))] if has_ddl else "ABCD"[:rng.choice((2, 2, 3, 3, 4))]
    scripts = {name: statements.transaction(name, kinds, savepoint_share) for name in names}
    if has_ddl:
        for name in "D" + "C" * (len(names) < 3 and rng.random() < 0.3):
            scripts[name] = Changes(rng, schema, statements).script(kinds)
    level, steps = weighted(rng, LEVELS), interleave(rng, dict(scripts))
    if any("DROP PRIMARY KEY" in sql for sql in schema.variants):
        steps = tuple(Step(step.connection, re.sub(r"(?<= c) FORCE INDEX \(PRIMARY\)| /\*\+ INDEX\(c `PRIMARY`\) \*/", "", step.sql)) for step in steps)
    settings = tuple(Step(name, sql) for name in scripts for sql in variants.draw_settings(rng, only_neutral=False))
    becomes_parent = any("REFERENCES t " in step.sql for step in steps)  # A table with a time to live cannot be referenced.
    fitting = tuple(sql for sql in schema.variants if not (becomes_parent and re.match(r"ALTER TABLE t .*TTL=", sql)))
    return Case(str(seed), level, schema.statements, tuple(rows), steps, fitting, settings)
