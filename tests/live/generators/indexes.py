"""A differential test of whether an index, an ORDER BY or a LIMIT changes the rows that a condition
selects.

Each case has two tables with the same rows. Table p has no indexes. Table k has random indexes, and
may be partitioned. The expected answer is computed from p, using the truth of the condition for
each row and the rank of each value (conditions.py).
"""
import random
import re

import pymysql

from generators.conditions import any_of, condition, fields, indexes, rows, some_of
from generators.schemas import ID, Column, draw_keys
from generators.tree import fewer_rows, reduced

CONDITIONS = 12  # in each case
KINDS = ("", "", "TEMPORARY ")
TWICE = 1137  # ER_CANT_REOPEN_TABLE: a statement may name a temporary table only once.
NOT_SHOWN = 1369  # ER_VIEW_CHECK_FAILED
LEGAL = {1292, 1264, 1366, 1690}  # UPDATE rejects some literals for which SELECT only warns.


class Difference(Exception):
    """Two answers differ. The exception has the statements that show it, and both answers."""

    def __init__(self, statements, got, expected):
        super().__init__("\n".join(f"{statement};" for statement in statements))
        self.statements, self.got, self.expected = statements, got, expected


def run_sql(cursor, statement):
    """Returns the rows, or the error number."""
    try:
        cursor.execute(statement)
        return cursor.fetchall()
    except pymysql.err.MySQLError as error:
        return error.args[0]


class World:
    """The two tables of a case, and the rank of each value."""

    def __init__(self, cursor, fields_, rows_, keys, kind="", division=""):
        self.cursor, self.fields, self.rows, self.keys = cursor, fields_, rows_, keys
        self.kind, self.division = kind, division
        columns = ", ".join(f"{field.name} {field.type}" for field in fields_)
        self.statements = [
            "DROP TEMPORARY TABLE IF EXISTS k",
            "DROP TABLE IF EXISTS p, k",
            f"CREATE TABLE p (id INT PRIMARY KEY, {columns}, mark INT)",
            f"CREATE {kind}TABLE k (id INT NOT NULL, {columns}, mark INT{keys}){division}",
        ]
        if rows_:
            self.statements += [
                "INSERT INTO p VALUES " + ", ".join(f"({', '.join(row)}, 0)" for row in rows_),
                "INSERT INTO k SELECT * FROM p",
            ]
        for statement in self.statements:
            cursor.execute(statement)
        self.statements += cursor.vary("k", "mark", only_neutral=False)
        self.ranks = {field.name: self.rank(field) for field in fields_}

    def rank(self, field):
        """Maps each id to the number of rows with a smaller value in the column. NULL has the rank
        -1."""
        number = "+ 0" if field.type.startswith(("ENUM", "SET")) else ""
        self.cursor.execute(
            f"SELECT x.id, IF(x.{field.name} IS NULL, -1, (SELECT COUNT(*) FROM p y WHERE y.{field.name} {number} < "
            f"x.{field.name} {number})) FROM p x"
        )
        return dict(self.cursor.fetchall())

    def truth(self, where):
        """Returns the ids for which the condition is true, or the error number."""
        answer = run_sql(self.cursor, f"SELECT id, ({where}) FROM p")
        return answer if isinstance(answer, int) else {id_ for id_, holds in answer if holds == 1}

    def ids(self, statement):
        answer = run_sql(self.cursor, statement)
        return answer if isinstance(answer, int) else [row[0] for row in answer]


    def changed(self, statement, left):
        """Runs a change and rolls it back. Returns its error number or None, and the ids that the
        query `left` found after it."""
        self.cursor.execute("BEGIN")
        answer = run_sql(self.cursor, statement)
        ids = self.ids(left)
        self.cursor.execute("ROLLBACK")
        return answer if isinstance(answer, int) else None, ids


def primary(rng):
    return f", PRIMARY KEY (id{rng.choice(('', '', ' DESC'))})"


def drawn_keys(rng, fields_):
    return "".join(f", {key}" for key in draw_keys(rng, [ID, *(Column(field.name, field.type) for field in fields_)], distinct=ID))


def division(rng, fields_):
    """Like partitions(), but adds subpartitions to half of the RANGE partitionings."""
    key, text = partitions(rng, fields_)
    if " RANGE " not in text or rng.random() < 0.5:
        return key, text
    ways = ["HASH (id)", "LINEAR HASH (id DIV 2)", "KEY (id)"]
    for field in fields_ if "PRIMARY" not in key else ():
        ways += [f"KEY ({field.name})"] * field.type.startswith(("INT", "BIGINT", "VARCHAR", "DATE"))
        ways += [f"HASH (TO_DAYS({field.name}))"] * field.type.startswith("DATE")
    return key, text.replace(" (PARTITION a", f" SUBPARTITION BY {rng.choice(ways)} SUBPARTITIONS 3 (PARTITION a")


def partitions(rng, fields_):
    """Returns the key on id and a PARTITION BY clause. The key is unique only if the table is
    partitioned by id."""
    by_id = [" HASH (id) PARTITIONS 3", " KEY (id) PARTITIONS 5", " LINEAR HASH (id) PARTITIONS 3"]
    by_id.append(" RANGE (id) (PARTITION a VALUES LESS THAN (4), PARTITION b VALUES LESS THAN (9), PARTITION c VALUES LESS THAN MAXVALUE)")
    field, way = rng.choice(fields_), rng.randrange(4)
    dated, bound = field.type.startswith("DATE"), rng.choice([text for text in field.stored if text != "NULL"])
    last = "PARTITION z VALUES LESS THAN"
    if field.type.startswith("TIMESTAMP"):
        seconds, limit = (f"FLOOR(UNIX_TIMESTAMP({each}))" for each in (field.name, bound))
        return ", KEY (id)", f" PARTITION BY RANGE ({seconds}) (PARTITION a VALUES LESS THAN ({limit}), {last} MAXVALUE)"
    if way == 0 or not (dated or field.type.startswith(("INT", "BIGINT", "VARCHAR"))):
        return primary(rng), " PARTITION BY" + rng.choice(by_id)
    if way == 1:
        return ", KEY (id)", f" PARTITION BY KEY ({field.name}) PARTITIONS 3"
    if way == 2 and dated:
        number = rng.choice(("YEAR", "TO_DAYS"))
        return ", KEY (id)", (
            f" PARTITION BY RANGE ({number}({field.name})) (PARTITION a VALUES LESS THAN ({number}({bound})), {last} MAXVALUE)"
        )
    return ", KEY (id)", f" PARTITION BY RANGE COLUMNS ({field.name}) (PARTITION a VALUES LESS THAN ({bound}), {last} (MAXVALUE))"


# ---- the kinds of query ----
# Each returns a function of the tables and a condition, which returns (statements, answer, expected answer).


class Order:
    """An ORDER BY on one or two columns and id, with an optional LIMIT."""

    def __init__(self, rng, fields_):
        self.names = [(field.name, rng.random() < 0.5) for field in some_of(rng, fields_, rng.choice((1, 1, 2)))]
        self.names.append(("id", rng.random() < 0.5))
        self.limit, self.offset = rng.choice((None, 1, 3, 7)), rng.choice((0, 0, 2))

    def text(self, can_skip):
        offset = f" OFFSET {self.offset}" if can_skip and self.offset else ""
        limit = f" LIMIT {self.limit}{offset}" if self.limit else ""
        return " ORDER BY " + ", ".join(name + " DESC" * is_down for name, is_down in self.names) + limit

    def sort(self, world, ids, can_skip):
        ids = sorted(ids)
        for name, is_down in reversed(self.names):
            ids.sort(key=lambda id_: id_ if name == "id" else world.ranks[name][id_], reverse=is_down)
        skipped = self.offset if can_skip and self.limit else 0
        return ids[skipped : skipped + self.limit] if self.limit else ids


def plain(rng, fields_):
    """Selects without an order, so only the set of ids is compared."""
    table = rng.choice("kkp")

    def question(world, where):
        statement = f"SELECT id FROM {table} WHERE {where}"
        got = world.ids(statement)
        return [statement], got if isinstance(got, int) else sorted(got), sorted(world.truth(where))

    return question


def ordered(rng, fields_):
    order, table = Order(rng, fields_), rng.choice("kkp")

    def question(world, where):
        statement = f"SELECT id FROM {table} WHERE {where}{order.text(True)}"
        return [statement], world.ids(statement), order.sort(world, world.truth(where), True)

    return question


def half_ordered(rng, fields_):
    """Orders by a column without id as a tie-breaker, so the ranks are compared instead of the ids."""
    name, is_down, limit = any_of(rng, fields_).name, rng.random() < 0.5, rng.randrange(1, 9)

    def question(world, where):
        statement = f"SELECT id FROM k WHERE {where} ORDER BY {name}{' DESC' * is_down} LIMIT {limit}"
        got, truth = world.ids(statement), world.truth(where)
        expected = sorted((world.ranks[name][id_] for id_ in truth), reverse=is_down)[:limit]
        if isinstance(got, int) or len(set(got) & truth) != len(got):
            return [statement], got, f"ids of {sorted(truth)}"
        return [statement], [world.ranks[name][id_] for id_ in got], expected

    return question


def changed(rng, fields_):
    """Updates or deletes all matching rows, or the first ones of an order."""
    order = Order(rng, fields_) if rng.random() < 0.6 else None
    field = rng.choice(fields_)
    change, left = rng.choice(
        (
            ("UPDATE k SET mark = 1", "SELECT id FROM k WHERE mark = 1 ORDER BY id"),
            (
                f"UPDATE k SET mark = 1, {field.name} = {rng.choice(field.stored)}",
                "SELECT id FROM k WHERE mark = 1 ORDER BY id",
            ),
            ("DELETE FROM k", "SELECT id FROM p WHERE id NOT IN (SELECT id FROM k) ORDER BY id"),
        )
    )

    def question(world, where):
        statement = f"{change} WHERE {where}{order.text(False) if order else ''}"
        truth = world.truth(where)
        world.cursor.execute("BEGIN")
        answer = run_sql(world.cursor, statement)
        got = answer if isinstance(answer, int) else world.ids(left)
        world.cursor.execute("ROLLBACK")
        if isinstance(got, int) and got in LEGAL:
            return [statement], got, got
        return ["BEGIN", statement, left], got, sorted(order.sort(world, truth, False) if order else truth)

    return question


def summed(rng, fields_):
    """Compares aggregates over an index with the same aggregates over a list of ids."""
    name = rng.choice(fields_).name
    text = rng.choice(
        (
            f"SELECT COUNT(*), COUNT({name}), MIN(id), MAX(id) FROM {{}} WHERE {{}}",
            f"SELECT HEX(MIN({name})), HEX(MAX({name})), COUNT(DISTINCT {name}) FROM {{}} WHERE {{}}",
            f"SELECT COUNT(*), MIN(id) FROM {{}} WHERE {{}} GROUP BY {name} ORDER BY 2",
            f"SELECT COUNT(*) FROM (SELECT DISTINCT {name} FROM {{}} WHERE {{}}) x",
        )
    )

    def question(world, where):
        statement = text.format("k", where)
        listed = ", ".join(map(str, sorted(world.truth(where)))) or "NULL"
        return [statement], run_sql(world.cursor, statement), run_sql(world.cursor, text.format("p", f"id IN ({listed})"))

    return question


def joined(rng, fields_):
    """Joins on a column, with the condition in a derived table or in a subquery of the ON clause."""
    name, is_outer, is_inside = rng.choice(fields_).name, rng.random() < 0.6, rng.random() < 0.6

    def question(world, where):
        way = "LEFT JOIN" if is_outer else "JOIN"
        statement = (
            f"SELECT p.id, k.id FROM p {way} (SELECT * FROM k WHERE {where}) k ON k.{name} = p.{name}"
            if not is_inside
            else f"SELECT p.id, k.id FROM p {way} k ON k.{name} = p.{name} AND k.id IN (SELECT id FROM k WHERE {where})"
        )
        truth, ranks, expected = world.truth(where), world.ranks[name], []
        for left in ranks:
            found = [right for right in truth if ranks[left] >= 0 and ranks[right] == ranks[left]]
            expected += [(left, right) for right in found or ([None] if is_outer else [])]
        got = run_sql(world.cursor, statement)
        return [statement], got if isinstance(got, int) else sorted(got, key=str), sorted(expected, key=str)

    return question


def viewed(rng, fields_):
    """Combines the condition with that of a view. WITH CHECK OPTION must reject a row that the view
    would not show."""
    inner, field = condition(rng, fields_), rng.choice(fields_)
    value, check = rng.choice(field.stored), rng.choice(("", " WITH CHECK OPTION"))
    change = rng.choice(("", "DELETE FROM v", f"UPDATE v SET mark = 1, {field.name} = {value}"))
    view = f"CREATE OR REPLACE VIEW v AS SELECT * FROM k WHERE {inner.text()}{check}"

    def question(world, where):
        truth = world.truth(inner.text())
        if isinstance(truth, int) or isinstance(run_sql(world.cursor, view), int):  # A view cannot read a temporary table.
            return [view], None, None
        found = truth & world.truth(where)
        if not change:
            statement = f"SELECT id FROM v WHERE {where} ORDER BY id"
            return [view, statement], world.ids(statement), sorted(found)
        statement = f"{change} WHERE {where}"
        got, left = world.changed(statement, "SELECT id FROM k WHERE mark = 0 ORDER BY id")
        if got in LEGAL:
            return [view, statement], None, None
        expected = sorted({int(row[0]) for row in world.rows} - found)
        if check and change.startswith("UPDATE") and found:
            listed = f"id IN ({', '.join(map(str, found))})"
            set_ = f"UPDATE p SET {field.name} = {value} WHERE {listed}"
            _, lost = world.changed(set_, f"SELECT id FROM p WHERE {listed} AND ({inner.text()}) IS NOT TRUE")
            if lost:
                return [view, statement], got, NOT_SHOWN
        return [view, "BEGIN", statement], left if got is None else got, expected

    return question


QUESTIONS = (plain, ordered, ordered, half_ordered, changed, changed, summed, joined, viewed)


class Indexes:
    name = "indexes"
    settings = ()

    def __init__(self, options, known):
        self.seed, self.known, self.asked = options.seed, known, 0

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} indexes {number}")
        fields_ = fields(rng)
        kind = rng.choice(KINDS)
        is_divided = kind == "" and rng.random() < 0.5
        key, divided = division(rng, fields_) if is_divided else (drawn_keys(rng, fields_), "")
        world = World(cursor, fields_, rows(rng, fields_), key + indexes(rng, fields_), kind, divided)
        for _ in range(CONDITIONS):
            node = condition(rng, fields_)
            if isinstance(world.truth(node.text()), int):
                continue
            for _ in range(3):
                question = rng.choice(QUESTIONS)(rng, fields_)
                self.asked += 1
                if self.differs(world, question, node) and not self.known.covers(question(world, node.text())[0]):
                    raise self.smallest(world, question, node)

    @staticmethod
    def differs(world, question, node):
        if isinstance(world.truth(node.text()), int):
            return False
        _, got, expected = question(world, node.text())
        return got not in (expected, TWICE)

    def smallest(self, world, question, node):
        node = reduced(node, lambda less: self.differs(world, question, less))

        def fails(tables):
            return self.differs(World(world.cursor, world.fields, tables[0], world.keys, world.kind, world.division), question, node)

        rows_ = fewer_rows([world.rows], fails)[0]
        world = World(world.cursor, world.fields, rows_, world.keys, world.kind, world.division)
        for key in re.split("(?=, (?:UNIQUE )?KEY)", world.keys)[1:]:  # Drop each index that the difference does not need.
            fewer = World(world.cursor, world.fields, rows_, world.keys.replace(key, "", 1), world.kind, world.division)
            if self.differs(fewer, question, node):
                world = fewer
        world = World(world.cursor, world.fields, rows_, world.keys, world.kind, world.division)
        statements, got, expected = question(world, node.text())
        return Difference(world.statements + statements, got, expected)
