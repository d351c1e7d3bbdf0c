"""A differential test that runs generated queries (queries.py, shapes.py) with the planner's rules
switched off, one by one and all at once."""
import os
import random
import re

from pymysql.constants.CR import CR_SERVER_LOST

from generators.against_sqlite import ROWS, Agreed, literal, plain
from generators.indexes import Difference, run_sql
from generators.queries import COLUMNS, TABLES, Writer, draw_table_keys
from generators.schemas import create_table
from generators.shapes import ShapeWriter
from generators.tree import MYSQL, fewer_rows, reduced

QUERIES = 40  # in each case
SHAPE_ROWS = 5  # fewer rows, because these queries join more tables
DEFINED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "sql", "plan", "rule.def")
SWITCHES = ("optimizer_switch", "tessera_switch")
DEFAULT = [f"SET {switch} = 'default'" for switch in SWITCHES]


def rules_of(cursor):
    """Returns (switch, rule) for each rule of the planner. MySQL's other optimizer flags have no
    effect."""
    with open(DEFINED, encoding="utf-8") as file:
        known = set(re.findall(r'^R\(\w+, "(\w+)"\)', file.read(), re.M))
    found = []
    for switch in SWITCHES:
        cursor.execute(f"SELECT @@{switch}")
        found += [(switch, flag.split("=")[0]) for flag in cursor.fetchall()[0][0].split(",") if flag.split("=")[0] in known]
    assert len(found) == len(known), f"{known} are switched by {found}"
    return found


def draw_rules_off(rng, rules):
    """Returns the statements that switch off one rule, or all of them."""
    one = rng.choice(rules)
    flags = {}
    for switch, rule in rules if rng.random() < 0.3 else [one]:
        flags.setdefault(switch, []).append(f"{rule}=off")
    return [f"SET {switch} = '{','.join(off)}'" for switch, off in flags.items()]


class World:
    """The tables of a case, and the set of rules that is switched off."""

    columns = COLUMNS
    definitions = ()  # These statements create views and functions after the tables.

    def __init__(self, cursor, tables, keys, off):
        self.cursor, self.tables, self.keys, self.off = cursor, tables, keys, off
        self.statements = [f"DROP TABLE IF EXISTS {', '.join(self.columns)}"]
        for name, rows in zip(self.columns, tables):
            self.statements.append(create_table(name, self.columns[name], keys[name]))
            if rows:
                values = ", ".join(f"({', '.join(map(literal, row))})" for row in rows)
                self.statements.append(f"INSERT INTO {name} VALUES {values}")
        self.statements += self.definitions
        for statement in self.statements:
            cursor.execute(statement)
        for name, columns in self.columns.items():
            self.statements += cursor.vary(name, columns[1].name, only_neutral=False)

    def run_sql(self, node, switches):
        for switch in switches:
            self.cursor.execute(switch)
        is_change = node.kind == "change"
        if is_change:
            self.cursor.execute("BEGIN")
        answer = run_sql(self.cursor, node.text(MYSQL))
        if is_change:
            rest = [run_sql(self.cursor, f"SELECT * FROM {name} ORDER BY id") for name in self.columns]
            self.cursor.execute("ROLLBACK")
            return answer if isinstance(answer, int) else rest
        if isinstance(answer, int):
            return answer
        return plain(answer) if "ORDER BY" in node.children[-1].text() else sorted(plain(answer), key=repr)

    def answers(self, node):
        expected = self.run_sql(node, self.off)
        return self.run_sql(node, DEFAULT), expected

    def differs(self, node):
        got, expected = self.answers(node)
        return got != expected or got == CR_SERVER_LOST


class Rules:
    name = "rules"
    settings = ("SET NAMES utf8mb4 COLLATE utf8mb4_bin", "SET sql_mode = 'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES'")

    def __init__(self, options, known):
        self.seed, self.known, self.asked, self.rules = options.seed, known, 0, None

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} rules {number}")
        self.rules = self.rules or rules_of(cursor)
        writer, rows = (Writer(rng), ROWS) if number % 2 == 0 else (ShapeWriter(rng), SHAPE_ROWS)
        tables = [
            [(at, *(Agreed.value(rng, name) for name in names[1:])) for at in range(1, rows + 1)]
            for names in TABLES.values()
        ]
        world = World(cursor, tables, draw_table_keys(rng), off=[])
        for _ in range(QUERIES):
            node = writer.change() if rng.random() < 0.1 else writer.query()
            world.off = draw_rules_off(rng, self.rules)
            self.check(world, node)

    def check(self, world, node):
        self.asked += 1
        if world.differs(node) and not self.known.covers([node.text()]):
            raise self.smallest(world, node)

    @staticmethod
    def smallest(world, node):
        node = reduced(node, world.differs)

        def fails(fewer):
            return type(world)(world.cursor, fewer, world.keys, world.off).differs(node)

        world = type(world)(world.cursor, fewer_rows(world.tables, fails), world.keys, world.off)
        got, expected = world.answers(node)
        return Difference([*world.statements, node.text(), f"the same after {'; '.join(world.off)}"], got, expected)
