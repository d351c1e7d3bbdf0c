"""A differential test that runs deeply nested statements (nested_queries.py) with and without the
planner's rules. A statement whose answer may depend on its plan is only explained, so that the plan
verifier (sql/plan/verify.c) checks it."""
import random

from generators.nested_queries import COLUMNS, FUNCTION, SOURCES, TARGET, VIEWS, NestedWriter
from generators.planner_rules import Rules, World, draw_rules_off, rules_of
from generators.schemas import ID, draw_keys
from generators.tree import Node

STATEMENTS = 100  # in each case
ROWS = 5
REFUSED_MAX = 20  # A statement that fails in both ways shows nothing, so a case may have only this many.


class NestedWorld(World):
    columns = dict.fromkeys((*SOURCES, TARGET), COLUMNS)
    definitions = (f"CREATE FUNCTION IF NOT EXISTS {FUNCTION}",
                   *(f"CREATE OR REPLACE VIEW {name} AS {query}" for name, query in VIEWS.items()))
    refused_count = 0

    def answers(self, node):
        answers = super().answers(node)
        self.refused_count += all(isinstance(answer, int) for answer in answers)
        if node.kind == "explain":
            return [answer if isinstance(answer, int) else "a plan" for answer in answers]
        return answers


def draw_row(rng, row_id):
    return row_id, *(None if column.is_nullable and rng.random() < 0.2 else rng.randint(1, ROWS) for column in COLUMNS[1:])


class Nested(Rules):
    name = "nested"
    settings = ("SET sql_mode = ''",)

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} nested {number}")
        self.rules = self.rules or rules_of(cursor)
        keys = {name: draw_keys(rng, COLUMNS, distinct=ID) for name in NestedWorld.columns}
        tables = [[draw_row(rng, at + 1) for at in range(ROWS)] for _ in keys]
        world = NestedWorld(cursor, tables, keys, off=[])
        for _ in range(STATEMENTS):
            is_deterministic = rng.random() < 0.5
            node = NestedWriter(rng, is_deterministic).statement()
            world.off = draw_rules_off(rng, self.rules)
            self.check(world, node if is_deterministic else Node("explain", "EXPLAIN {}", node))
        assert world.refused_count <= REFUSED_MAX, f"{world.refused_count} statements of case {number} end in errors"
