"""Generates predicates and FROM clauses over drawn tables (schemas.py), for oracles.py.

The oracles need no model of an expression's value, so types may be mixed. An expression must only
have the same value for a row wherever it stands in a statement.
"""
from typing import NamedTuple

from generators.schemas import INTEGERS, KEY_FUNCTIONS, Column
from generators.tree import Node

JOINED_ROWS_MAX = 700  # No table joins a FROM clause if the cross product would then exceed this.
COMPARISONS = ("=", "=", "=", "<>", "<", "<=", ">", ">=", "<=>")
JOINS = ("JOIN", "JOIN", "STRAIGHT_JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN")
PATTERNS = ("'a%'", "'A%'", "'ab%'", "'a'", "'a_'", "'%b'", "'%'", "''", "'1%'")
ODD_CONSTANTS = ("0", "1", "-1", "0.4", "-0.0", "0.6e0", "1e-300", "1700000000", "''", "' 1'", "'1x'", "'0.4'", "'-1'", "'1e3'", "'x'", "TRUE")
CHOICES = ("COALESCE({}, {})", "IFNULL({}, {})", "NULLIF({}, {})", "GREATEST({}, {})", "LEAST({}, {})", "CASE {} WHEN {} THEN {} END")
FUNCTIONS = {
    "number": ("({} + {})", "({} - {})", "({} * {})", "({} DIV {})", "({} % {})", "({} & {})", "({} | {})", "({} ^ {})", "(- {})",
               "(+ {})", "ABS({})", "FLOOR({})", "BIT_COUNT({})", "CAST({} AS SIGNED)", "CAST({} AS UNSIGNED)",
               "CAST({} AS DECIMAL(9, 1))"),
    "text": ("CONCAT({}, {})", "CONCAT_WS('', {}, {})", "UPPER({})", "LOWER({})", "LEFT({}, 1)", "TRIM({})", "CAST({} AS CHAR)",
             "CAST({} AS BINARY)", "(CONVERT({} USING utf8mb4) COLLATE utf8mb4_0900_ai_ci)"),
    "bytes": ("CONCAT({}, {})", "LEFT({}, 1)", "REVERSE({})"),
    "date": ("DATE({})", "CAST({} AS DATETIME)", "({} + INTERVAL 1 DAY)", "LAST_DAY({})"),
    "time": ("CAST({} AS TIME)", "TIMEDIFF({}, {})"),
}
COUNT = Column("COUNT(*)", "INT")


class Source(NamedTuple):
    """A table, a view, a query or a FROM clause."""

    node: Node
    columns: list
    rows_max: int


def source_of(table):
    return Source(Node("name", table.name), table.keyed_columns(), max(1, len(table.rows)))


def listed(nodes):
    """Returns a list with commas, from which shrinking can remove any item."""
    first = Node("list", "{}", nodes[0])
    return Node("list", "{}, {}", first, listed(nodes[1:])) if nodes[1:] else first


def named(column):
    return Node("column", column.name)


class ExpressionWriter:
    """A `scope` is the list of the columns that an expression may use, with qualified names. `mixing`
    is the probability that an operand ignores the type of the others."""

    def __init__(self, rng, sources, mixing):
        self.rng, self.sources, self.mixing, self.alias_count = rng, sources, mixing, 0

    def pick(self, *ways):
        return self.rng.choice(ways)()

    def some(self, columns):
        return self.rng.sample(columns, self.rng.randint(1, min(3, len(columns))))

    def searched(self, columns):
        """Picks a column for a condition, and favours those that an index can search."""
        return self.rng.choices(columns, [4 if column.leads_key else 1 for column in columns])[0]

    # ---- expressions ----

    def constant(self, like):
        literals = ODD_CONSTANTS if self.rng.random() < self.mixing else like.literals
        return Node("value", "NULL" if self.rng.random() < 0.06 else self.rng.choice(literals))

    def column(self, scope, like):
        """Returns another column that is comparable with `like`, or a constant if none exists."""
        others = [each for each in scope if each != like and (each.family == like.family or self.rng.random() < self.mixing)]
        return Node("value", self.rng.choice(others).name) if others else self.constant(like)

    def value(self, scope, like, depth):
        """Returns an expression that is comparable with the column `like`."""
        if self.rng.random() < self.mixing:
            like = self.rng.choice(scope)
        if depth <= 0 or self.rng.random() < 0.7:
            return self.column(scope, like) if self.rng.random() < 0.5 else self.constant(like)
        return self.computed(scope, like, self.value(scope, like, depth - 1), depth - 1)

    def computed(self, scope, like, first, depth):
        def call(texts):
            text = self.rng.choice(texts)
            return Node("value", text, first, *(self.value(scope, like, depth) for _ in range(text.count("{}") - 1)))

        return self.pick(
            lambda: call(FUNCTIONS[like.family]),
            lambda: call(FUNCTIONS[like.family]),
            lambda: call(CHOICES),
            lambda: Node("value", "IF({}, {}, {})", self.predicate(scope, depth), first, self.value(scope, like, depth)),
        )

    def comparison(self, scope, depth):
        column, second = self.searched(scope), self.rng.choice(scope)
        left, operator, no = Node("value", column.name), self.rng.choice(COMPARISONS), self.rng.choice(("", "", "NOT "))
        if self.rng.random() < 0.2:
            left = self.computed(scope, column, left, depth - 1)

        def operand():
            return self.value(scope, column, depth)

        def pair():
            return Node("row", "({}, {})", operand(), self.value(scope, second, 0))

        if self.rng.random() < 0.45:
            return Node("bool", f"({{}} {operator} {{}})", *self.rng.sample((left, operand()), 2))
        return self.pick(
            lambda: Node("bool", f"({{}} {no}BETWEEN {{}} AND {{}})", left, operand(), operand()),
            lambda: Node("bool", f"({{}} {no}BETWEEN {{}} AND {{}})", operand(), left, operand()),
            lambda: Node("bool", f"({{}} {no}IN ({{}}))", left, listed([operand() for _ in range(self.rng.randint(1, 3))])),
            lambda: Node("bool", f"({{}} {no}IN ({{}}))", left, listed([self.constant(column) for _ in range(3)])),
            lambda: Node("bool", f"({{}} IS {no}NULL)", left),
            lambda: Node("bool", f"({{}} {no}LIKE {self.rng.choice(PATTERNS)})", left),
            lambda: Node("bool", f"(({{}}, {second.name}) {operator} {{}})", left, pair()),
            lambda: Node("bool", f"(({{}}, {second.name}) {no}IN ({{}}))", left, listed([pair(), pair()])),
            lambda: Node("bool", f"({self.rng.choice(KEY_FUNCTIONS[column.family])} {operator} {self.rng.randrange(3)})", left),
            lambda: Node("bool", "({})", left),
        )

    def key_search(self, scope):
        """Compares the first column of a key with a constant, or with any column of the same row."""
        column = self.rng.choice([each for each in scope if each.leads_key] or scope)
        comparable = [each.name for each in scope if each.family == column.family]
        other = self.constant(column) if self.rng.random() < 0.3 else Node("value", self.rng.choice(comparable))
        return Node("bool", f"({column.name} {self.rng.choice(COMPARISONS)} {{}})", other)

    def predicate(self, scope, depth):
        if depth <= 0 or self.rng.random() < 0.4:
            return self.comparison(scope, depth)
        if self.sources and self.rng.random() < 0.2:
            return self.subquery(scope, depth - 1)
        test = f"({{}} IS {self.rng.choice(('', 'NOT '))}{self.rng.choice(('TRUE', 'FALSE', 'UNKNOWN'))})"
        rare = f"({{}} {self.rng.choice(('XOR', 'XOR', '=', '<', '<=>'))} {{}})"
        text = self.rng.choice(("({} AND {})",) * 3 + ("({} OR {})",) * 2 + ("(NOT {})", test, rare))
        return Node("bool", text, *(self.predicate(scope, depth - 1) for _ in range(text.count("{}"))))

    def subquery(self, scope, depth):
        """Returns a predicate with a subquery, which may be correlated."""
        inner = self.relation(depth)
        item, second = self.searched(inner.columns), self.rng.choice(inner.columns)
        where = self.pick(lambda: self.where(inner.columns, depth), lambda: Node("part", " WHERE {}", self.on(scope, inner.columns, depth)))
        left, rest = self.column(scope, item), Node("rest", "FROM {}{}", inner.node, where)
        operator, no = self.rng.choice(COMPARISONS[:-1]), self.rng.choice(("", "NOT "))
        # MIN and MAX may return any of several strings that their collation takes for equal.
        aggregate = self.rng.choice(("COUNT",) if item.family == "text" else ("COUNT", "MIN", "MAX"))
        return self.pick(
            lambda: Node("bool", f"({no}EXISTS (SELECT 1 {{}}))", rest),
            lambda: Node("bool", f"({{}} {no}IN (SELECT {item.name} {{}}))", left, rest),
            lambda: Node("bool", f"(({{}}, {{}}) {no}IN (SELECT {item.name}, {second.name} {{}}))", left, self.column(scope, second), rest),
            lambda: Node("bool", f"({{}} {operator} {self.rng.choice(('ANY', 'ALL'))} (SELECT {item.name} {{}}))", left, rest),
            lambda: Node("bool", f"({{}} {operator} (SELECT {aggregate}({item.name}) {{}}))",
                         self.column(scope, COUNT) if aggregate == "COUNT" else left, rest),
        )

    # ---- clauses ----

    def where(self, scope, depth):
        return Node("part", " WHERE {}", self.predicate(scope, depth)) if self.rng.random() < 0.5 else Node("part", "")

    def on(self, outer, inner, depth):
        """Returns a join condition. Most have an equality, so that the join can use a key."""
        column = self.searched(inner)
        equal, other = Node("bool", f"({column.name} = {{}})", self.column(outer, column)), self.predicate(outer + inner, depth)
        return self.rng.choice((equal, equal, other, Node("bool", "({} AND {})", equal, other)))

    def relation(self, depth):
        """Returns a table, a view or a derived table under a new alias."""
        source = self.query(depth - 1) if depth > 0 and self.rng.random() < 0.15 else self.rng.choice(self.sources)
        self.alias_count += 1
        alias = f"x{self.alias_count}"
        return Source(Node("source", f"{{}} AS {alias}", source.node),
                      [column._replace(name=f"{alias}.{column.name}") for column in source.columns], source.rows_max)

    def source(self, depth):
        """Returns a FROM clause."""
        source = self.relation(depth)
        for _ in range(self.rng.choice((0, 0, 0, 1, 1, 2))):
            left, right = self.rng.sample((source, self.relation(depth)), 2)
            if left.rows_max * right.rows_max <= JOINED_ROWS_MAX:
                on = self.on(left.columns, right.columns, depth) if self.rng.random() < 0.85 else Node("bool", "TRUE")
                source = Source(Node("source", f"({{}} {self.rng.choice(JOINS)} {{}} ON {{}})", left.node, right.node, on),
                                left.columns + right.columns, left.rows_max * right.rows_max)
        return source

    def query(self, depth):
        """Returns a query in parentheses, for a view or a derived table."""
        source = self.source(depth)
        columns = self.some(source.columns)
        names, integer = ", ".join(column.name for column in columns), [each for each in source.columns if each.type in INTEGERS]
        items = ", ".join(f"{column.name} AS {letter}" for column, letter in zip(columns, "abc"))
        extra = self.pick(lambda: Node("value", "1"), lambda: Node("value", "(NOT {})", self.predicate(source.columns, 0)),
                          lambda: Node("value", "COALESCE({}, 2)", self.column(integer, COUNT) if integer else Node("value", "NULL")))
        plain = f"{items}, {{0}} AS n FROM {{1}}{{2}}"
        shapes = [plain, plain, plain, f"{items}, COUNT(*) OVER (PARTITION BY {columns[0].name}) AS n FROM {{1}}{{2}}"]
        # A UNION drops the zeros, but a condition that is pushed into its operands sees them, in MySQL too.
        if all("ZEROFILL" not in column.type for column in source.columns):
            shapes.append(f"{plain} UNION ALL SELECT {names}, 0 FROM {{1}}{{3}}")
        if all(column.family != "text" for column in columns):  # These may keep any of several equal strings.
            shapes += [f"DISTINCT {plain}", f"{items}, COUNT(*) AS n FROM {{1}}{{2}} GROUP BY {names}", f"{plain} ORDER BY {names}, {len(columns) + 1} LIMIT 3"]
        node = Node("query", f"(SELECT {self.rng.choice(shapes)})", extra, source.node, *(self.where(source.columns, depth) for _ in range(2)))
        return Source(node, [*(column._replace(name=letter) for column, letter in zip(columns, "abc")), Column("n", "INT")], source.rows_max)
