"""Writes deeply nested statements over integer tables for nested.py. Any clause may hold a subquery,
which may read the columns and the select aliases of the blocks around it."""
from generators.schemas import ID, Column
from generators.tree import Node

SOURCES = ("t1", "t2", "t3")
TARGET = "target"  # A subquery may not read the table that its statement changes.
COLUMNS = [ID, Column("a", "INT", is_nullable=False), Column("b", "INT"), Column("c", "INT")]
VIEWS = {
    "filtered": "SELECT id, a, b + 1 AS b, c FROM t1 WHERE id <> a",
    "joined": "SELECT t1.id, t2.a, 1 AS b, t2.c FROM t1 LEFT JOIN t2 ON t1.a = t2.id",
    "correlated": "SELECT id, a, (SELECT MAX(b) FROM t2 WHERE t2.a = t3.id) AS b, c FROM t3 WHERE a IN (SELECT id FROM t1)",
}
FUNCTION = "same(x DOUBLE) RETURNS DOUBLE READS SQL DATA RETURN x"
# In these forms, {0} and {1} are columns. A bare number would be a position in ORDER BY.
CONSTANT = "(0 + 2)"
VALUES = (CONSTANT, "({0} + {1})", "COALESCE({0}, 0)", "({0} + FLOOR(RAND()))", "({0} IS NULL)", "({0} * 1e0)", "same({0})",
          "(SELECT {0})", "({0} IN (SELECT b FROM t2))", "(SELECT MAX(a) FROM t1 WHERE id = {0})")
PLAN_DEPENDENT_VALUES = ("(@v := {0})", "@v", "(SELECT @v := {0})", "ANY_VALUE({0})")
FILTERS = ("{0} IS NULL", "{0} IN (1, 2, {1})", "{0} = 2", "{0} > 2", "{0} = 5", "1 = 0")
AGGREGATES = ("MIN({})", "MAX({})", "SUM({})", "COUNT({})", "COUNT(DISTINCT {})")
JOINS = ("JOIN", "JOIN", "JOIN", "STRAIGHT_JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN")
SET_OPERATORS = ("UNION", "UNION ALL", "UNION ALL", "EXCEPT", "INTERSECT")
JOINS_MAX = 4
ABSENT = Node("part", "")


def listed(nodes):
    return Node("list", ", ".join("{}" for _ in nodes), *nodes)


def columns_of(alias):
    return [f"{alias}.{column.name}" for column in COLUMNS]


class NestedWriter:
    """Writes one statement. `own` lists the names that the current block provides, and `outer` lists
    those of the blocks around it. The budgets bound the statement's work, so it needs no timeout."""

    def __init__(self, rng, is_deterministic):
        self.rng, self.is_deterministic, self.name_count, self.ctes = rng, is_deterministic, 0, []
        self.budgets = {"blocks": rng.randint(1, 3) if is_deterministic else rng.randint(2, 4), "joins": JOINS_MAX}

    def chance(self, probability):
        return self.rng.random() < probability

    def pick(self, *choices):
        return self.rng.choice(choices)

    def spends(self, budget, probability):
        if self.budgets[budget] == 0 or not self.chance(probability):
            return False
        self.budgets[budget] -= 1
        return True

    def new_name(self):
        self.name_count += 1
        return f"q{self.name_count}"

    def column(self, own, outer):
        return self.rng.choice((outer if self.chance(0.3) else own) or own or outer or [CONSTANT])

    def scalar_subquery(self, outer):
        return Node("int", "({})", self.query(outer, 1, "LIMIT 1"))

    def value(self, own, outer):
        if self.spends("blocks", 0.1):
            return self.scalar_subquery(own + outer)
        if self.chance(0.04):
            return Node("int", "({} + {})", self.value(own, outer), self.value(own, outer))
        if self.chance(0.04):
            return Node("int", "({})", self.condition(own, outer))
        forms = VALUES if self.is_deterministic or self.chance(0.9) else PLAN_DEPENDENT_VALUES
        form = self.pick(*forms) if self.chance(0.3) else "{0}"
        return Node("int", form.format(self.column(own, outer), self.column(own, outer)))

    def subquery_condition(self, own, outer):
        if self.chance(0.4):
            return Node("bool", self.pick("EXISTS ({})", "NOT EXISTS ({})"), self.query(own + outer, 1))
        operator, width = self.pick(("IN", 1), ("IN", 1), ("IN", 2), ("NOT IN", 1), ("NOT IN", 2), ("> ALL", 1), ("< ANY", 1))
        row = listed([self.value(own, outer) for _ in range(width)])
        return Node("bool", f"({{}}) {operator} ({{}})", row, self.query(own + outer, width))

    def condition(self, own, outer):
        if self.spends("blocks", 0.25):
            return self.subquery_condition(own, outer)
        if self.chance(0.25):
            return Node("bool", f"({{}} {self.pick('AND', 'AND', 'OR')} {{}})", self.condition(own, outer), self.condition(own, outer))
        left = self.column(own, [])
        if self.chance(0.2):
            return Node("bool", self.pick(*FILTERS).format(left, self.column(own, outer)))
        right = Node("int", self.pick(*outer)) if outer and self.chance(0.5) else self.value(own, outer)
        return Node("bool", f"{left} {self.pick('=', '=', '=', '<', '>=', '<=>')} {{}}", right)

    def filter_clause(self, keyword, probability, own, outer):
        return Node("part", f" {keyword} {{}}", self.condition(own, outer)) if self.chance(probability) else ABSENT

    def table(self, lateral, outer):
        """Returns a table reference and its columns. `lateral` lists the columns to its left."""
        alias = self.new_name()
        pair = [f"{alias}.a", f"{alias}.b"]
        if self.spends("blocks", 0.3):
            keyword, visible = ("LATERAL ", lateral + outer) if lateral and self.chance(0.4) else ("", outer)
            return Node("table", f"{keyword}({{}}) {alias} (a, b)", self.query(visible, 2)), pair
        if self.ctes and self.chance(0.6):
            return Node("table", f"{self.pick(*self.ctes)} {alias}"), pair
        if self.chance(0.03):
            array = f"JSON_ARRAY({self.column(lateral, outer)}, 2)"
            return Node("table", f"JSON_TABLE({array}, '$[*]' COLUMNS (a INT PATH '$', b FOR ORDINALITY)) {alias}"), pair
        return Node("table", f"{self.pick(*SOURCES, *SOURCES, *VIEWS)} {alias}"), columns_of(alias)

    def joins(self, left, own, outer):
        """Joins any number of tables to `left`, whose columns are `own`. Returns the join and its columns."""
        while self.spends("joins", 0.4):
            join = self.pick(*JOINS)
            right, added = self.table([] if join == "RIGHT JOIN" else own, outer)
            if self.chance(0.25):
                nest, added = self.joins(right, added, outer)
                right = right if nest is right else Node("table", "({})", nest)
            left = Node("table", f"{{}} {join} {{}} ON {{}}", left, right, self.condition(added, own + outer))
            own = own + added
        return left, own

    def aggregate(self, own, outer):
        """The argument has a column of this block, because an outer block would otherwise compute the aggregate."""
        addend = Node("part", " + {}", self.value(own, outer)) if self.chance(0.2) else ABSENT
        return Node("int", self.pick(*AGGREGATES).format(self.pick(*own) + "{}"), addend)

    def group_by(self, keys):
        return Node("group", f" GROUP BY {', '.join(keys)}{' WITH ROLLUP' if self.chance(0.25) else ''}") if keys else ABSENT

    def select_list(self, width, own, outer, aggregates):
        """Returns the items, and the aliases that other expressions may read."""
        items, aliases = [], []
        for _ in range(width):
            alias = self.new_name()
            if aliases and self.spends("blocks", 0.2):
                item = self.scalar_subquery(aliases + own)
            elif aggregates and (not own or self.chance(0.5)):
                item = self.pick(*aggregates)
            else:
                item = self.value(own, outer)
            if self.chance(0.1):
                window = f"{self.pick('SUM({0})', 'MAX({0})', 'RANK()')} OVER ({self.pick('PARTITION', 'ORDER')} BY {{1}})"
                item = Node("int", window, item, self.pick(self.value(own, []), *aggregates))
            else:
                aliases.append(alias)
            items.append(Node("item", f"{{}} AS {alias}", item))
        return listed(items), aliases

    def select(self, outer, width):
        """Returns a query block, and the names that its ORDER BY may read."""
        if self.chance(0.06):
            return Node("select", "SELECT {}", listed([self.value([], outer) for _ in range(width)])), []
        tables, own = self.joins(*self.table([], outer), outer)
        where, group, aggregates = self.filter_clause("WHERE", 0.65, own, outer), ABSENT, []
        if self.chance(0.3):
            aggregates = [self.aggregate(own, outer) for _ in range(2)]
            own = self.rng.sample(own, self.pick(0, 1, 1, 2))
            group = self.group_by(own)
        items, aliases = self.select_list(width, own, outer, aggregates)
        if not aggregates and not self.is_deterministic and self.chance(0.12):
            group = self.group_by(aliases[:1])
        having = self.filter_clause("HAVING", 0.15, aliases, outer)
        verb, sortable = ("SELECT DISTINCT", aliases) if self.chance(0.15) else ("SELECT", aliases + own)
        return Node("select", verb + " {} FROM {}{}{}{}", items, tables, where, group, having), sortable

    def with_clause(self, name, outer):
        if self.chance(0.7):
            return Node("part", f"WITH {name} (a, b) AS ({{}}) ", self.query(outer, 2))
        alias = self.new_name()
        # The recursion ends, because UNION removes duplicates and the step computes no new values.
        step = f"SELECT {alias}.a, {alias}.b FROM {name} JOIN {self.pick(*SOURCES, *VIEWS)} {alias} ON {{}}"
        return Node("part", f"WITH RECURSIVE {name} (a, b) AS ({{}} UNION {step}) ", self.select(outer, 2)[0],
                    self.condition(columns_of(alias), [f"{name}.a", f"{name}.b", *outer]))

    def operand(self, outer, width):
        return Node("select", "({})", self.query(outer, width)) if self.chance(0.4) else self.select(outer, width)[0]

    def order_by(self, sortable, width, limit):
        """The keys include all select items, so that a LIMIT keeps the same rows under every plan."""
        first = Node("part", self.pick("{}, ", "{} DESC, "), self.value(sortable, [])) if sortable and self.chance(0.5) else ABSENT
        positions = ", ".join(f"{at + 1}{self.pick('', '', ' DESC')}" for at in range(width))
        return Node("part", f" ORDER BY {{}}{positions} {limit or self.pick('', 'LIMIT 2', 'LIMIT 1, 3')}", first)

    def query(self, outer, width, limit=None):
        outer_ctes, with_clause = self.ctes, ABSENT
        if self.spends("blocks", 0.12):
            name = self.new_name()
            with_clause = self.with_clause(name, outer)
            self.ctes = [*outer_ctes, name]
        if self.spends("blocks", 0.2):
            operands = self.operand(outer, width), self.operand(outer, width)
            body, sortable = Node("select", f"{{}} {self.pick(*SET_OPERATORS)} {{}}", *operands), []
        else:
            body, sortable = self.select(outer, width)
        order = self.order_by(sortable, width, limit) if limit or self.chance(0.35) else ABSENT
        self.ctes = outer_ctes
        return Node("query", "{}{}{}", with_clause, body, order)

    def upsert(self):
        tables, own = self.joins(*self.table([], []), [])
        select = f"SELECT {self.pick('', '', 'DISTINCT ')}{{}}, {self.pick('1', 'COUNT(*) OVER ()')} FROM {{}} WHERE {{}}"
        order = self.pick("", " ORDER BY 1", " ORDER BY 1 LIMIT 9")
        return Node("change", f"INSERT INTO {TARGET} (id, a) {select}{order} ON DUPLICATE KEY UPDATE {TARGET}.b = {{}}",
                    self.value(own, []), tables, self.condition(own, []), self.value(own, columns_of(TARGET)))

    def change(self):
        tables, own = self.joins(Node("table", TARGET), columns_of(TARGET), [])
        where = self.filter_clause("WHERE", 0.9, own, [])
        if self.chance(0.4):
            return Node("change", f"DELETE {TARGET} FROM {{}}{{}}", tables, where)
        return Node("change", f"UPDATE {{}} SET {TARGET}.c = {{}}{{}}", tables, self.value(columns_of(TARGET), []), where)

    def statement(self):
        if not self.is_deterministic and self.chance(0.15):
            return self.upsert()  # Its result depends on the order of the selected rows.
        return self.change() if self.chance(0.1) else self.query([], self.pick(1, 2, 2))
