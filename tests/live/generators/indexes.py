"""Does an index, an order or a LIMIT change what a condition says? Rounds of differ.py.

A round has two tables with the same rows, p without indexes and k with some, in partitions perhaps, and asks k. What must come follows from the truth of the
condition for each row and from the rank of each value, both asked of p where nothing can be looked up (conditions.py)."""
import random

import pymysql

from conditions import any_of, condition, fields, indexes, rows, some_of
from tree import fewer_rows, reduced

CONDITIONS = 12  # of a round
KINDS = ("", "", "TEMPORARY ")
TWICE = 1137  # a temporary table stands once in a statement
NOT_SHOWN = 1369  # by the view, what would be written
LEGAL = {1292, 1264, 1366, 1690}  # a literal that UPDATE does not take; the same for SELECT is a warning


class Difference(Exception):
    """Statements that show it, and both answers."""

    def __init__(self, statements, got, expected):
        super().__init__("\n".join(f"{statement};" for statement in statements))
        self.statements, self.got, self.expected = statements, got, expected


def ask(cursor, statement):
    """Rows, or the error's number."""
    try:
        cursor.execute(statement)
        return cursor.fetchall()
    except pymysql.err.MySQLError as error:
        return error.args[0]


class World:
    """The tables of a round, and what is asked once for all its conditions."""

    def __init__(self, cursor, fields_, rows_, keys, kind="", division=""):
        self.cursor, self.fields, self.rows, self.keys = cursor, fields_, rows_, keys
        self.kind, self.division = kind, division
        columns = ", ".join(f"{field.name} {field.type}" for field in fields_)
        self.statements = [
            "DROP TEMPORARY TABLE IF EXISTS k",
            "DROP TABLE IF EXISTS p, k",
            f"CREATE TABLE p (id INT PRIMARY KEY, {columns}, mark INT)",
            f"CREATE {kind}TABLE k (id INT, {columns}, mark INT{keys}){division}",
        ]
        if rows_:
            self.statements += [
                "INSERT INTO p VALUES " + ", ".join(f"({', '.join(row)}, 0)" for row in rows_),
                "INSERT INTO k SELECT * FROM p",
            ]
        for statement in self.statements:
            cursor.execute(statement)
        self.ranks = {field.name: self.rank(field) for field in fields_}

    def rank(self, field):
        """Of each id: how many rows are smaller; -1 of NULL."""
        number = "+ 0" if field.type.startswith(("ENUM", "SET")) else ""
        self.cursor.execute(
            f"SELECT x.id, IF(x.{field.name} IS NULL, -1, (SELECT COUNT(*) FROM p y WHERE y.{field.name} {number} < "
            f"x.{field.name} {number})) FROM p x"
        )
        return dict(self.cursor.fetchall())

    def truth(self, where):
        """The ids for which the condition holds; or the error's number."""
        answer = ask(self.cursor, f"SELECT id, ({where}) FROM p")
        return answer if isinstance(answer, int) else {id_ for id_, holds in answer if holds == 1}

    def ids(self, statement):
        answer = ask(self.cursor, statement)
        return answer if isinstance(answer, int) else [row[0] for row in answer]


    def changed(self, statement, left):
        """(the error's number or None, what `left` gives then); and it is taken back."""
        self.cursor.execute("BEGIN")
        answer = ask(self.cursor, statement)
        ids = self.ids(left)
        self.cursor.execute("ROLLBACK")
        return answer if isinstance(answer, int) else None, ids


def primary(chance):
    return f", PRIMARY KEY (id{chance.choice(('', '', ' DESC'))})"


def division(chance, fields_):
    """Half of the ranges have subpartitions."""
    key, text = partitions(chance, fields_)
    if " RANGE " not in text or chance.random() < 0.5:
        return key, text
    ways = ["HASH (id)", "LINEAR HASH (id DIV 2)", "KEY (id)"]
    for field in fields_ if "PRIMARY" not in key else ():
        ways += [f"KEY ({field.name})"] * field.type.startswith(("INT", "BIGINT", "VARCHAR", "DATE"))
        ways += [f"HASH (TO_DAYS({field.name}))"] * field.type.startswith("DATE")
    return key, text.replace(" (PARTITION a", f" SUBPARTITION BY {chance.choice(ways)} SUBPARTITIONS 3 (PARTITION a")


def partitions(chance, fields_):
    """PARTITION BY, and the key that it leaves: a unique one would have to have its column."""
    by_id = [" HASH (id) PARTITIONS 3", " KEY (id) PARTITIONS 5", " LINEAR HASH (id) PARTITIONS 3"]
    by_id.append(" RANGE (id) (PARTITION a VALUES LESS THAN (4), PARTITION b VALUES LESS THAN (9), PARTITION c VALUES LESS THAN MAXVALUE)")
    field, way = chance.choice(fields_), chance.randrange(4)
    dated, bound = field.type.startswith("DATE"), chance.choice([text for text in field.stored if text != "NULL"])
    last = "PARTITION z VALUES LESS THAN"
    if field.type.startswith("TIMESTAMP"):
        seconds, limit = (f"FLOOR(UNIX_TIMESTAMP({each}))" for each in (field.name, bound))
        return ", KEY (id)", f" PARTITION BY RANGE ({seconds}) (PARTITION a VALUES LESS THAN ({limit}), {last} MAXVALUE)"
    if way == 0 or not (dated or field.type.startswith(("INT", "BIGINT", "VARCHAR"))):
        return primary(chance), " PARTITION BY" + chance.choice(by_id)
    if way == 1:
        return ", KEY (id)", f" PARTITION BY KEY ({field.name}) PARTITIONS 3"
    if way == 2 and dated:
        number = chance.choice(("YEAR", "TO_DAYS"))
        return ", KEY (id)", (
            f" PARTITION BY RANGE ({number}({field.name})) (PARTITION a VALUES LESS THAN ({number}({bound})), {last} MAXVALUE)"
        )
    return ", KEY (id)", f" PARTITION BY RANGE COLUMNS ({field.name}) (PARTITION a VALUES LESS THAN ({bound}), {last} (MAXVALUE))"


# ---- the questions: each makes its choices, and gives a function of world and condition: (statements, got, expected) ----


class Order:
    """ORDER BY one or two columns and id, with a LIMIT perhaps."""

    def __init__(self, chance, fields_):
        self.names = [(field.name, chance.random() < 0.5) for field in some_of(chance, fields_, chance.choice((1, 1, 2)))]
        self.names.append(("id", chance.random() < 0.5))
        self.limit, self.offset = chance.choice((None, 1, 3, 7)), chance.choice((0, 0, 2))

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


def plain(chance, fields_):
    """Without an order: the same ids."""
    table = chance.choice("kkp")

    def question(world, where):
        statement = f"SELECT id FROM {table} WHERE {where}"
        got = world.ids(statement)
        return [statement], got if isinstance(got, int) else sorted(got), sorted(world.truth(where))

    return question


def ordered(chance, fields_):
    order, table = Order(chance, fields_), chance.choice("kkp")

    def question(world, where):
        statement = f"SELECT id FROM {table} WHERE {where}{order.text(True)}"
        return [statement], world.ids(statement), order.sort(world, world.truth(where), True)

    return question


def half_ordered(chance, fields_):
    """Without id behind it: ranks come in order, whichever of the equal rows."""
    name, is_down, limit = any_of(chance, fields_).name, chance.random() < 0.5, chance.randrange(1, 9)

    def question(world, where):
        statement = f"SELECT id FROM k WHERE {where} ORDER BY {name}{' DESC' * is_down} LIMIT {limit}"
        got, truth = world.ids(statement), world.truth(where)
        expected = sorted((world.ranks[name][id_] for id_ in truth), reverse=is_down)[:limit]
        if isinstance(got, int) or len(set(got) & truth) != len(got):
            return [statement], got, f"ids of {sorted(truth)}"
        return [statement], [world.ranks[name][id_] for id_ in got], expected

    return question


def changed(chance, fields_):
    """UPDATE and DELETE of the first rows of an order, or of all."""
    order = Order(chance, fields_) if chance.random() < 0.6 else None
    field = chance.choice(fields_)
    change, left = chance.choice(
        (
            ("UPDATE k SET mark = 1", "SELECT id FROM k WHERE mark = 1 ORDER BY id"),
            (
                f"UPDATE k SET mark = 1, {field.name} = {chance.choice(field.stored)}",
                "SELECT id FROM k WHERE mark = 1 ORDER BY id",
            ),
            ("DELETE FROM k", "SELECT id FROM p WHERE id NOT IN (SELECT id FROM k) ORDER BY id"),
        )
    )

    def question(world, where):
        statement = f"{change} WHERE {where}{order.text(False) if order else ''}"
        truth = world.truth(where)
        world.cursor.execute("BEGIN")
        answer = ask(world.cursor, statement)
        got = answer if isinstance(answer, int) else world.ids(left)
        world.cursor.execute("ROLLBACK")
        if isinstance(got, int) and got in LEGAL:
            return [statement], got, got
        return ["BEGIN", statement, left], got, sorted(order.sort(world, truth, False) if order else truth)

    return question


def summed(chance, fields_):
    """Aggregates and groups over an index against those over a list of ids."""
    name = chance.choice(fields_).name
    text = chance.choice(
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
        return [statement], ask(world.cursor, statement), ask(world.cursor, text.format("p", f"id IN ({listed})"))

    return question


def joined(chance, fields_):
    """A join on a column, the condition in ON or in WHERE."""
    name, is_outer, is_inside = chance.choice(fields_).name, chance.random() < 0.6, chance.random() < 0.6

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
        got = ask(world.cursor, statement)
        return [statement], got if isinstance(got, int) else sorted(got, key=str), sorted(expected, key=str)

    return question


def viewed(chance, fields_):
    """A view's condition and the statement's together; WITH CHECK OPTION nothing is written that the view would not show."""
    inner, field = condition(chance, fields_), chance.choice(fields_)
    value, check = chance.choice(field.stored), chance.choice(("", " WITH CHECK OPTION"))
    change = chance.choice(("", "DELETE FROM v", f"UPDATE v SET mark = 1, {field.name} = {value}"))
    view = f"CREATE OR REPLACE VIEW v AS SELECT * FROM k WHERE {inner.text()}{check}"

    def question(world, where):
        truth = world.truth(inner.text())
        if isinstance(truth, int) or isinstance(ask(world.cursor, view), int):  # no view shows a temporary table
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
        chance = random.Random(f"{self.seed} indexes {number}")
        fields_ = fields(chance)
        kind = chance.choice(KINDS)
        is_divided = kind == "" and chance.random() < 0.5
        key, divided = division(chance, fields_) if is_divided else (primary(chance), "")
        world = World(cursor, fields_, rows(chance, fields_), key + indexes(chance, fields_), kind, divided)
        for _ in range(CONDITIONS):
            node = condition(chance, fields_)
            if isinstance(world.truth(node.text()), int):
                continue
            for _ in range(3):
                question = chance.choice(QUESTIONS)(chance, fields_)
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
        for key in world.keys.split(", KEY")[1:]:  # those that it does without
            fewer = World(world.cursor, world.fields, rows_, world.keys.replace(", KEY" + key, "", 1), world.kind, world.division)
            if self.differs(fewer, question, node):
                world = fewer
        world = World(world.cursor, world.fields, rows_, world.keys, world.kind, world.division)
        statements, got, expected = question(world, node.text())
        return Difference(world.statements + statements, got, expected)
