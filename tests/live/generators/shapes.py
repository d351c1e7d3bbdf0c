"""Generates queries that SQLite lacks or interprets differently. Their reference answer comes from
Tessera with other planner rules."""
from generators.queries import TABLES, Writer
from generators.tree import Node

AS = ("a", "s")


class ShapeWriter(Writer):
    """Every derived table has the columns that AS lists. A query with a LIMIT is ordered by all its
    select items."""

    def pair(self, scope, depth):
        return self.value(scope, "int", depth), self.value(scope, "text", depth)

    def block(self, outer, depth):
        """Returns a query with the columns that AS lists. It may be correlated with the tables of
        `outer`."""
        source, own = self.source(outer, depth - 1)
        scope, name = [*own, *outer], self.alias()
        where = self.part("WHERE {0}", self.condition(scope, depth - 1))
        plain = Node("block", "SELECT {0} AS a, {1} AS s FROM {2} {3}", *self.pair(scope, depth - 1), source, where)
        key, word = self.column(own, "int"), self.column(own, "text")
        way = self.rng.choice(("UNION", "UNION ALL", "EXCEPT", "INTERSECT", "EXCEPT ALL"))
        window = self.rng.choice(("RANK()", "COUNT(*)", "MAX({0})"))
        return self.pick(
            lambda: plain,
            lambda: Node("block", "SELECT {0} AS a, {1} AS s", *self.pair(outer, 0)),
            lambda: Node("block", f"({{0}}) ORDER BY a{self.rng.choice(('', ' DESC'))}, s LIMIT 3", plain),
            lambda: Node("block", f"({{0}}) {way} ({{1}})", plain, self.block(outer, depth - 1) if depth > 0 else plain),
            lambda: Node("block", f"WITH {name} AS ({{0}}) SELECT * FROM {name}", plain),
            lambda: Node("block", f"WITH {name} AS ({{0}}) SELECT p.a, q.s FROM {name} p JOIN {name} q USING (a)", plain),
            lambda: self.shared(name, self.block(outer, depth - 1) if depth > 0 else plain),
            lambda: Node("block", f"WITH RECURSIVE {name} AS ({{0}} UNION SELECT a + 3, s FROM {name} WHERE a < 4) SELECT * FROM {name}",
                         Node("seed", "SELECT CAST({0} AS SIGNED) AS a, CAST({1} AS CHAR(99)) AS s FROM {2} {3}", *plain.children)),
            lambda: Node("block", "SELECT DISTINCT {0} AS a, {1} AS s FROM {2} {3}", *plain.children),
            lambda: Node("block", "SELECT COUNT({0}) AS a, MIN({1}) AS s FROM {2} {3}", key, word, source, where),
            lambda: Node("block", "SELECT {0} AS a, MAX({1}) AS s FROM {2} {3} GROUP BY 1", key, word, source, where),
            lambda: Node("block", "SELECT {0} AS a, MAX({1}) AS s FROM {2} {3} GROUP BY 1 WITH ROLLUP", key, word, source, where),
            lambda: Node("block", f"SELECT {window} OVER (PARTITION BY {{1}} ORDER BY {{0}}) AS a, {{1}} AS s FROM {{2}} {{3}}",
                         key, word, source, where),
        )

    def shared(self, name, block):
        """Returns a join of two references to a CTE, each with a condition of its own."""
        p, q, way = self.alias(), self.alias(), self.rng.choice(("JOIN", "JOIN", "LEFT JOIN"))
        text = f"WITH {name} AS ({{0}}) SELECT {p}.a, {q}.s FROM {name} {p} {way} {name} {q} ON {p}.a <= {q}.a WHERE {{1}} AND {{2}}"
        return Node("block", text, block, self.condition([(p, AS)], 0), self.condition([(q, AS)], 0))

    def source(self, outer, depth):
        if depth <= 0 or self.rng.random() < 0.4:
            return super().source(outer, depth)
        (left, first), (right, second), name = self.table(), self.table(), self.alias()
        way, own = self.rng.choice(("JOIN", "LEFT JOIN")), (name, AS)
        shape = self.rng.randrange(5)
        if shape == 0:
            return Node("source", f"({{0}}) AS {name}", self.block(outer, depth - 1)), [own]
        if shape == 1:
            block, scope = self.block([first, *outer], depth - 1), [first, own]
            return Node("source", f"{{0}} {way} LATERAL ({{1}}) AS {name} ON {{2}}", left, block, self.condition(scope, 0)), scope
        if shape == 2:
            block, scope = self.block(outer, depth - 1), [first, own]
            way = self.rng.choice((way, "RIGHT JOIN"))
            return Node("source", f"{{0}} {way} ({{1}}) AS {name} ON {{2}}", left, block, self.on(scope, depth - 1)), scope
        table = self.rng.choice(tuple(TABLES))
        inner = [second, (name, TABLES[table])]
        nested = f"{{0}} {self.rng.choice(('LEFT', 'RIGHT'))} JOIN ({{1}} {way} {table} AS {name} ON {{2}}) ON {{3}}"
        return Node("source", nested, left, right, self.on(inner, depth - 1), self.on([first, *inner][::-1], depth - 1)), [first, *inner]

    def member(self, scope, depth):
        if self.rng.random() < 0.4:
            return super().member(scope, depth)
        block, (number, word), name = self.block(scope, depth), self.pair(scope, 0), self.alias()
        compared = f"{self.rng.choice(('=', '<>', '<', '>='))} {self.rng.choice(('ANY', 'ALL'))}"
        no = self.rng.choice(("", "NOT "))
        return self.pick(
            lambda: Node("bool", f"(({{0}}, {{1}}) {no}IN (SELECT * FROM ({{2}}) AS {name}))", number, word, block),
            lambda: Node("bool", f"({{0}} {compared} (SELECT a FROM ({{1}}) AS {name}))", number, block),
            lambda: Node("bool", f"({no}EXISTS ({{0}}))", block),
        )
