"""Generates queries, changes and tables whose meaning is the same in SQLite and in MySQL.

It uses small integers, strings that compare by their bytes, and NULL. It avoids averages,
fractions, conversions between numbers and strings, scalar subqueries with several rows, and any
order that the query does not determine.
"""
from generators.schemas import ID, Column, draw_keys
from generators.tree import Node

TABLES = {"t1": ("id", "a", "b", "s"), "t2": ("id", "a", "c", "s"), "t3": ("id", "b", "c", "r")}
TEXTS = {"s", "r"}
WORDS = ("", "a", "b", "ab", "B", "abc", "zz")
COLUMNS = {table: [ID, *(Column(name, "VARCHAR(10)" if name in TEXTS else "INT") for name in names[1:])] for table, names in TABLES.items()}
INSIDE = (
    "(WITH {own} AS (SELECT {{0}} AS v FROM {{1}} {{2}}) SELECT {name}(v) FROM {own})",
    "(WITH {own} AS (SELECT DISTINCT {{0}} AS v FROM {{1}} {{2}}) SELECT {name}(p.v) FROM {own} p JOIN {own} q ON p.v <= q.v)",
    "(SELECT {name}(v) FROM (SELECT {{0}} AS v FROM {{1}} {{2}} UNION SELECT NULL) AS {own})",
)


def draw_table_keys(rng):
    return {table: draw_keys(rng, columns, distinct=ID) for table, columns in COLUMNS.items()}


class Writer:
    """Writes random queries. A `scope` is the list of (alias, table) whose columns an expression
    may use."""

    def __init__(self, rng, derived_depth=9):
        self.rng, self.names, self.derived_depth = rng, 0, derived_depth

    def pick(self, *ways):
        return self.rng.choice(ways)()

    def alias(self):
        self.names += 1
        return f"x{self.names}"

    def column(self, scope, kind):
        named = [
            f"{alias}.{name}" for alias, columns in scope for name in columns if (name in TEXTS) == (kind == "text")
        ]
        return Node(kind, self.rng.choice(named)) if named else self.constant(kind)

    def constant(self, kind):
        if self.rng.random() < 0.1:
            return Node(kind, "NULL")
        return Node(kind, f"'{self.rng.choice(WORDS)}'" if kind == "text" else str(self.rng.randrange(-2, 9)))

    # ---- expressions ----

    def value(self, scope, kind, depth):
        if depth <= 0 or self.rng.random() < 0.4:
            return self.column(scope, kind) if self.rng.random() < 0.7 else self.constant(kind)
        return self.number(scope, depth - 1) if kind == "int" else self.word(scope, depth - 1)

    def number(self, scope, depth):
        one, other = (self.value(scope, "int", depth) for _ in range(2))
        return self.pick(
            lambda: Node("int", "({0} + {1})", one, other),
            lambda: Node("int", "({0} - {1})", one, other),
            lambda: Node("int", "({0} DIV {1})", one, other, sqlite="({0} / {1})"),
            lambda: Node("int", "({0} % {1})", one, other),
            lambda: Node("int", "ABS({0})", one),
            lambda: Node("int", f"({{0}} {self.rng.choice(('AND', 'OR', '<'))} {{1}})", one, other),
            lambda: Node("int", "COALESCE({0}, {1})", one, other),
            lambda: Node("int", "NULLIF({0}, {1})", one, other),
            lambda: Node("int", "CHAR_LENGTH({0})", self.value(scope, "text", depth), sqlite="LENGTH({0})"),
            lambda: Node("int", "CASE WHEN {0} THEN {1} ELSE {2} END", self.condition(scope, depth), one, other),
            lambda: Node("int", "CASE {0} WHEN {1} THEN {2} END", one, other, self.value(scope, "int", depth)),
            lambda: self.scalar(scope, "int", depth),
        )

    def word(self, scope, depth):
        one, other = (self.value(scope, "text", depth) for _ in range(2))
        return self.pick(
            lambda: Node("text", "CONCAT({0}, {1})", one, other, sqlite="({0} || {1})"),
            lambda: Node("text", "UPPER({0})", one),
            lambda: Node("text", "SUBSTR({0}, 1, 2)", one),
            lambda: Node("text", "COALESCE({0}, {1})", one, other),
            lambda: Node("text", "CASE WHEN {0} THEN {1} ELSE {2} END", self.condition(scope, depth), one, other),
            lambda: self.scalar(scope, "text", depth),
        )

    def scalar(self, scope, kind, depth):
        """Returns a scalar subquery. It is an aggregate, so it has exactly one row."""
        source, inner = self.source(scope, depth)
        name = self.rng.choice(("MIN", "MAX") if kind == "text" else ("MIN", "MAX", "SUM", "COUNT"))
        shape = "(SELECT {name}({{0}}) FROM {{1}} {{2}})"
        if self.rng.random() < 0.2:  # Put the correlation into a deeper subquery.
            shape = self.rng.choice(INSIDE)
        return Node(
            kind,
            shape.format(name=name, own=self.alias()),
            self.value(inner, kind, depth - 1),
            source,
            self.part("WHERE {0}", self.condition([*scope, *inner], depth)),
        )

    def condition(self, scope, depth):
        if depth > 0 and self.rng.random() < 0.5:
            return self.pick(
                lambda: Node(
                    "bool", "({0} AND {1})", self.condition(scope, depth - 1), self.condition(scope, depth - 1)
                ),
                lambda: Node(
                    "bool", "({0} OR {1})", self.condition(scope, depth - 1), self.condition(scope, depth - 1)
                ),
                lambda: Node("bool", "(NOT {0})", self.condition(scope, depth - 1)),
                lambda: Node("bool", "({0} IS NULL)", self.condition(scope, depth - 1)),
                lambda: self.member(scope, depth - 1),
            )
        kind = self.rng.choice(("int", "int", "text"))
        one, other, third = (self.value(scope, kind, depth - 1) for _ in range(3))
        return self.pick(
            lambda: Node(
                "bool", f"({{0}} {self.rng.choice(('=', '=', '<>', '<', '<=', '>', '>='))} {{1}})", one, other
            ),
            lambda: Node("bool", "({0} <=> {1})", one, other, sqlite="({0} IS {1})"),
            lambda: Node("bool", "({0} IS NULL)", one),
            lambda: Node("bool", "({0} IS NOT NULL)", one),
            lambda: Node("bool", "({0} BETWEEN {1} AND {2})", one, other, third),
            lambda: Node("bool", "({0} IN ({1}, {2}))", one, other, third),
            lambda: Node("bool", "({0} NOT IN ({1}, {2}))", one, other, third),
            lambda: Node(
                "bool",
                f"({{0}} LIKE '{self.rng.choice(('a%', '%b', '_b%', '%'))}')",
                self.value(scope, "text", depth - 1),
            ),
        )

    def member(self, scope, depth):
        """Returns an IN or EXISTS subquery, which may be correlated."""
        source, inner = self.source(scope, depth)
        where = self.part("WHERE {0}", self.condition([*inner, *scope], depth))
        no = self.rng.choice(("", "NOT "))
        if self.rng.random() < 0.5:
            return Node("bool", f"({no}EXISTS (SELECT 1 FROM {{0}} {{1}}))", source, where)
        kind = self.rng.choice(("int", "text"))
        query = Node("query", "SELECT {0} FROM {1} {2}", self.value(inner, kind, depth - 1), source, where)
        if self.rng.random() < 0.2:
            way = self.rng.choice(("UNION", "UNION ALL"))
            query = Node("query", f"{{0}} {way} SELECT {{1}}", query, self.value(scope, kind, depth - 1))
        return Node("bool", f"({{0}} {no}IN ({{1}}))", self.value(scope, kind, depth), query)

    # ---- queries ----

    def part(self, text, *children, probability=0.7):
        return Node("part", text, *children) if self.rng.random() < probability else Node("part", "")

    def table(self):
        name, alias = self.rng.choice(tuple(TABLES)), self.alias()
        return Node("table", f"{name} AS {alias}"), (alias, TABLES[name])

    def source(self, outer, depth):
        """Returns the FROM clause and its scope."""
        node, first = self.table()
        scope = [first]
        for _ in range(self.rng.choice((0, 0, 0, 1, 1, 2)) if depth > 0 else 0):
            way = self.rng.choice(("JOIN", "LEFT JOIN", "LEFT JOIN"))
            other, named = self.table() if self.rng.random() < 0.8 else self.derived(depth - 1)
            scope.append(named)
            node = Node("source", f"{{0}} {way} {{1}} ON {{2}}", node, other, self.on(scope, depth))
        return node, scope

    def on(self, scope, depth):
        """Returns a join condition. It is usually an equality with the last table, so that the join
        can use lookups."""
        equal = Node("bool", "({0} = {1})", self.column(scope[:-1], "int"), self.column(scope[-1:], "int"))
        if self.rng.random() < 0.4:
            return equal
        return Node("bool", "({0} AND {1})", equal, self.condition(scope, depth - 1))

    def derived(self, depth):
        """Returns a derived table. Its nesting is limited, because SQLite gives wrong NULLs for a
        subquery in the select list of a left join's inner table."""
        inner = min(depth, self.derived_depth)
        alias, (source, scope) = self.alias(), self.source([], depth)
        where = self.part("WHERE {0}", self.condition(scope, depth))
        if self.rng.random() < 0.5:
            return Node(
                "table",
                f"(SELECT {{0}} AS a, COUNT(*) AS b, MAX({{1}}) AS s FROM {{2}} {{3}} GROUP BY 1) AS {alias}",
                self.column(scope, "int"),
                self.value(scope, "text", inner),
                source,
                where,
            ), (alias, ("a", "b", "s"))
        return Node(
            "table",
            f"(SELECT {self.rng.choice(('', 'DISTINCT '))}{{0}} AS a, {{1}} AS s FROM {{2}} {{3}}) AS {alias}",
            self.value(scope, "int", inner),
            self.value(scope, "text", inner),
            source,
            where,
        ), (alias, ("a", "s"))

    def query(self, depth=2):
        """Returns a query. If it has a LIMIT, it is ordered by all select items."""
        if depth > 0 and self.rng.random() < 0.15:
            way = self.rng.choice(("UNION", "UNION ALL", "INTERSECT", "EXCEPT"))
            return Node(
                "query", f"{{0}} {way} {{1}} {{2}}", self.simple(depth - 1), self.simple(depth - 1), self.order(2)
            )
        node = self.pick(lambda: self.simple(depth), lambda: self.simple(depth), lambda: self.grouped(depth))
        return Node("query", "{0} {1}", node, self.order(2 if node.kind == "simple" else 3))

    def simple(self, depth):
        source, scope = self.source([], depth)
        return Node(
            "simple",
            f"SELECT {self.rng.choice(('', 'DISTINCT '))}{{0}}, {{1}} FROM {{2}} {{3}}",
            self.value(scope, "int", depth),
            self.value(scope, "text", depth),
            source,
            self.part("WHERE {0}", self.condition(scope, depth)),
        )

    def grouped(self, depth):
        source, scope = self.source([], depth)
        kind = self.rng.choice(("int", "text"))
        having = self.part(
            f"HAVING {self.rng.choice(('COUNT(*)', 'MIN({0})', 'COUNT(DISTINCT {0})'))} > 1",
            self.value(scope, "int", 0),
            probability=0.3,
        )
        return Node(
            "grouped",
            "SELECT {0}, COUNT(*), "
            + self.rng.choice(("SUM({1})", "MIN({1})", "COUNT(DISTINCT {1})", "MAX({1})"))
            + " FROM {2} {3} GROUP BY 1 {4}",
            self.column(scope, kind),
            self.value(scope, "int", depth),
            source,
            self.part("WHERE {0}", self.condition(scope, depth)),
            having,
        )

    def order(self, items):
        if self.rng.random() < 0.4:
            return Node("part", "")
        places = list(range(1, items + 1))
        self.rng.shuffle(places)
        order = ", ".join(f"{place}{self.rng.choice(('', ' DESC'))}" for place in places)
        limit = self.part(f"LIMIT {self.rng.randrange(1, 12)}{self.rng.choice(('', ' OFFSET 2'))}", probability=0.5)
        return Node("part", f"ORDER BY {order} {limit.text()}")  # Shrinking must not separate the LIMIT from its order.

    def change(self):
        """An UPDATE or DELETE of one table."""
        table = self.rng.choice(tuple(TABLES))
        scope = [(table, TABLES[table])]
        where = self.part("WHERE {0}", Node("bool", "{0}", self.condition(scope, 2)), probability=0.9)
        if self.rng.random() < 0.4:
            return Node("change", f"DELETE FROM {table} {{0}}", where)
        number = self.rng.choice([name for name in TABLES[table][1:] if name not in TEXTS])
        return Node("change", f"UPDATE {table} SET {number} = {{0}} {{1}}", self.value(scope, "int", 1), where)
