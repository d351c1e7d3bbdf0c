"""Differential tests on drawn schemas that need neither a second server nor a model.

Ternary logic partitioning (TLP): a predicate is true, false or NULL for each row, so the three
queries that select these rows together give the answer of the query without the predicate (Rigger
and Su, "Finding Bugs in Database Systems via Query Partitioning", OOPSLA, 2020).

Non-optimizing reference engine construction (NoREC): WHERE selects the rows for which the predicate
is true as a select item, where the planner cannot use it (Rigger and Su, "Detecting Optimization
Bugs in Database Engines via Non-Optimizing Reference Engine Construction", ESEC/FSE, 2020).

An oracle returns a function and the trees of its arguments. The function takes `run`, which runs a
statement, and the texts of the trees. It returns the answer and the expected answer.
"""
import collections
import random
import unicodedata
from typing import NamedTuple

import pymysql

from generators import schemas
from generators.expressions import COUNT, ExpressionWriter, listed, named, source_of
from generators.indexes import Difference
from generators.tree import Node, fewer_rows, reduced

CHECKS = 80  # in each case
TABLES = ("t1", "t2", "t3")
DEPTHS = (0, 0, 1, 2, 2, 3)  # The planner makes the most of simple predicates.
KEY_SEARCH_SHARE = 0.35  # Few other predicates can become the bounds of an index.
# The plan decides which rows an expression meets, so one statement of a check may fail alone with
# these errors. Any other error is a finding.
EXCUSED = {
    1264,  # ER_WARN_DATA_OUT_OF_RANGE
    1267, 1270, 1271,  # ER_CANT_AGGREGATE_2COLLATIONS, _3COLLATIONS and _NCOLLATIONS
    1292,  # ER_TRUNCATED_WRONG_VALUE
    1300,  # ER_INVALID_CHARACTER_STRING
    1365,  # ER_DIVISION_BY_ZERO
    1366,  # ER_TRUNCATED_WRONG_VALUE_FOR_FIELD
    1441,  # ER_DATETIME_FUNCTION_OVERFLOW
    1525,  # ER_WRONG_VALUE
    1690,  # ER_DATA_OUT_OF_RANGE
    3513,  # ER_INVALID_BITWISE_OPERANDS_SIZE
    3854,  # ER_CANNOT_CONVERT_STRING
}
EXCUSED_SHARE_MAX = 0.15
JUDGED_CHECKS_MIN = 10 * CHECKS  # A single case may well have a view that always fails.


def folded(rows):
    """Removes case, accents and padding, because a group may show any of its equal strings."""
    def fold(text):
        return "".join(each for each in unicodedata.normalize("NFD", text.casefold()) if not unicodedata.combining(each)).rstrip(" ")

    return [tuple(fold(value) if isinstance(value, str) else value for value in row) for row in rows]


def draw_partitions(rng):
    """Returns a function that writes the three queries, in a drawn order and spelling."""
    tests = rng.sample((rng.choice(("{}", "{}", "{}", "{} IS TRUE")), rng.choice(("NOT {}", "NOT {}", "NOT {}", "{} IS FALSE")), "{} IS NULL"), 3)
    return lambda before, predicate, after="": [f"{before} {test.format(predicate)}{after}" for test in tests]


def run_each(run, queries):
    return [row for query in queries for row in run(query)]


def run_union_all(run, queries):
    return run(" UNION ALL ".join(queries))


def draw_select(writer):
    """Returns select items, a FROM clause and a predicate."""
    if writer.rng.random() < KEY_SEARCH_SHARE:
        source = writer.relation(0)
        predicate = writer.key_search(source.columns)
    else:
        source = writer.source(1)
        predicate = writer.predicate(source.columns, writer.rng.choice(DEPTHS))
    return listed([named(column) for column in writer.some(source.columns)]), source.node, predicate


# ---- ternary logic partitioning ----


def partition_where(writer, _tables):
    partitions = draw_partitions(writer.rng)
    combine = writer.rng.choice((run_union_all, run_union_all, run_each))

    def answers(run, items, source, predicate):
        query = f"SELECT {items} FROM {source}"
        return combine(run, partitions(f"{query} WHERE", predicate)), run(query)

    return answers, draw_select(writer)


def partition_distinct(writer, _tables):
    """Removes duplicates with DISTINCT or with GROUP BY."""
    partitions = draw_partitions(writer.rng)
    is_grouped, is_union = writer.rng.random() < 0.5, writer.rng.random() < 0.5

    def answers(run, items, source, predicate):
        query, group = f"SELECT {'' if is_grouped else 'DISTINCT '}{items} FROM {source}", f" GROUP BY {items}" * is_grouped
        parts = partitions(f"{query} WHERE", predicate, group)
        if is_union:
            return folded(run(" UNION ".join(parts))), folded(run(query + group))
        return set(folded(run_each(run, parts))), set(folded(run(query + group)))

    return answers, draw_select(writer)


def draw_aggregate(rng, column):
    """Returns an aggregate function whose result does not depend on the order of the rows."""
    if column.type in schemas.INTEGERS or column.type.startswith("DECIMAL"):
        return rng.choice(("COUNT", "MIN", "MAX", "SUM"))
    return rng.choice(("COUNT", "MIN", "MAX"))


def partition_having(writer, _tables):
    partitions = draw_partitions(writer.rng)
    source, combine = writer.source(1), writer.rng.choice((run_union_all, run_each))
    keys, column = writer.some(source.columns), writer.rng.choice(source.columns)
    function = draw_aggregate(writer.rng, column)
    aggregate = (COUNT if function == "COUNT" else column)._replace(name=f"{function}({column.name})")
    # A predicate could tell the equal strings of a group apart.
    scope = [each for each in (*keys, aggregate, COUNT) if each.family != "text"]
    having = ExpressionWriter(writer.rng, [], writer.mixing).predicate(scope, writer.rng.choice(DEPTHS))

    def answers(run, items, source, where, predicate):
        query = f"SELECT {items}, COUNT(*) FROM {source}{where} GROUP BY {items}"
        return folded(combine(run, partitions(f"{query} HAVING", predicate))), folded(run(query))

    return answers, (listed([named(key) for key in keys]), source.node, writer.where(source.columns, 0), having)


def partition_aggregate(writer, _tables):
    partitions = draw_partitions(writer.rng)
    source = writer.source(1)
    column, key = writer.rng.choice(source.columns), writer.rng.choice((None, writer.rng.choice(source.columns).name))
    function = draw_aggregate(writer.rng, column)
    combined, group = "SUM" if function == "COUNT" else function, " GROUP BY k" if key else ""

    def answers(run, source, predicate):
        query = f"SELECT {function}({column.name}) AS v{f', {key} AS k' if key else ''} FROM {source}"
        parts = " UNION ALL ".join(partitions(f"{query} WHERE", predicate, group))
        return folded(run(f"SELECT {combined}(v){', k' if key else ''} FROM ({parts}) AS parts{group}")), folded(run(query + group))

    return answers, (source.node, writer.predicate(source.columns, writer.rng.choice(DEPTHS)))


# ---- NoREC ----


def rows_by_truth(run, items, source, predicate):
    """Returns the rows for which the predicate is true, and the others."""
    rows = run(f"SELECT {items}, {predicate} IS TRUE FROM {source}")
    return [row[:-1] for row in rows if row[-1]], [row[:-1] for row in rows if not row[-1]]


def selected_rows(writer, _tables):
    order = writer.rng.choice(("", "", " ORDER BY 1", " ORDER BY 1 DESC"))  # An order favours other indexes.

    def answers(run, items, source, predicate):
        return run(f"SELECT {items} FROM {source} WHERE {predicate}{order}"), rows_by_truth(run, items, source, predicate)[0]

    return answers, draw_select(writer)


def counted_rows(writer, _tables):
    def answers(run, source, predicate):
        return run(f"SELECT COUNT(*) FROM {source} WHERE {predicate}"), run(f"SELECT COALESCE(SUM({predicate} IS TRUE), 0) FROM {source}")

    return answers, draw_select(writer)[1:]


def changed_rows(writer, tables):
    """Compares the number of the rows that an UPDATE or DELETE affects, and the rows that it spares."""
    table = writer.rng.choice(tables)
    change = writer.rng.choice((f"UPDATE {table.name} SET mark = mark + 1", f"DELETE FROM {table.name}"))
    scope = [column._replace(name=f"{table.name}.{column.name}") for column in source_of(table).columns]
    others = [source_of(other) for other in tables if other is not table]  # A subquery may not read the changed table.
    items = ", ".join(column.name for column in table.columns)

    def answers(run, predicate):
        found, spared = rows_by_truth(run, items, table.name, predicate)
        run("BEGIN")
        try:
            run(f"{change} WHERE {predicate}")
            got = run_each(run, ("SELECT 'affected', ROW_COUNT()", f"SELECT {items} FROM {table.name} WHERE mark = 0"))
        finally:
            run("ROLLBACK")
        return got, [("affected", len(found)), *spared]

    return answers, (ExpressionWriter(writer.rng, others, writer.mixing).predicate(scope, writer.rng.choice(DEPTHS)),)


# ---- cases ----


class Outcome(NamedTuple):
    symptom: object  # None, "other rows", or an error number.
    statements: list
    got: str
    expected: str


def check(cursor, answers, arguments):
    statements = []

    def run(statement):
        statements.append(statement)
        cursor.execute(statement)
        return cursor.fetchall()

    try:
        got, expected = map(collections.Counter, answers(run, *(child.text() for child in arguments.children)))
    except pymysql.err.MySQLError as error:
        return Outcome(error.args[0], statements, f"error {error}", "an answer")
    return Outcome(None if got == expected else "other rows", statements,
                   f"{list((got - expected).elements())} beside {(got & expected).total()} right rows", str(list((expected - got).elements())))


def create_view(cursor, view):
    """Returns the statement in a list, which is empty if the view is refused for an excused reason."""
    statement = f"CREATE OR REPLACE VIEW drawn AS {view.text()}"
    try:
        cursor.execute(statement)
    except pymysql.err.MySQLError as error:
        if error.args[0] not in EXCUSED:
            raise
        return []
    return [statement]


def create_tables(cursor, tables):
    cursor.execute(f"DROP TABLE IF EXISTS {', '.join(TABLES)}")
    return [statement for table in tables for statement in table.create(cursor)]


class Oracles:
    """A subclass has a `name` and its `oracles`."""

    settings = ()

    def __init__(self, options, known):
        self.seed, self.known, self.asked, self.excused = options.seed, known, 0, collections.Counter()

    def case(self, cursor, number):
        rng = random.Random(f"{self.seed} {self.name} {number}")
        types = schemas.draw_types(rng)
        tables = [schemas.draw_table(rng, name, types) for name in TABLES]
        writer = ExpressionWriter(rng, [source_of(table) for table in tables], mixing=rng.choice((0, 0, 0.2, 0.5)))
        view = writer.query(0)
        # Strict mode refuses many conversions in UPDATE and DELETE.
        mode = ["SET sql_mode = 'ONLY_FULL_GROUP_BY'"] if rng.random() < 0.5 else []
        for statement in mode:
            cursor.execute(statement)
        create_tables(cursor, tables)
        if create_view(cursor, view.node):
            writer.sources.append(view._replace(node=Node("name", "drawn")))
        for _ in range(CHECKS):
            answers, trees = rng.choice(self.oracles)(writer, tables)
            arguments = Node("arguments", "{}" * len(trees), *trees)
            outcome = check(cursor, answers, arguments)
            self.asked += 1
            if outcome.symptom in EXCUSED:
                self.excused[outcome.symptom] += 1
            elif outcome.symptom is not None and not self.known.covers(outcome.statements):
                setup, outcome = self.smallest(cursor, (tables, view.node), answers, arguments, outcome)
                raise Difference(mode + setup + outcome.statements, outcome.got, outcome.expected)
        self.judge_errors()

    def judge_errors(self):
        """Fails if so many checks end in errors that the generator has become blind."""
        if self.asked >= JUDGED_CHECKS_MIN and self.excused.total() > EXCUSED_SHARE_MAX * self.asked:
            raise AssertionError(f"{self.name}, seed {self.seed}: too many of {self.asked} checks end in errors: {dict(self.excused)}")

    @staticmethod
    def smallest(cursor, schema, answers, arguments, outcome):
        """Returns the setup and the outcome of the smallest case with the same symptom."""
        tables, view = schema
        arguments = reduced(arguments, lambda less: check(cursor, answers, less).symptom == outcome.symptom)
        text = " ".join(check(cursor, answers, arguments).statements)
        has_view = "drawn" in text
        tables = [table for table in tables if table.name in text + view.text() * has_view]

        def create(lists):
            fewer = [schemas.Table(table.name, table.columns, *lists[at :: len(tables)]) for at, table in enumerate(tables)]
            return create_tables(cursor, fewer) + (create_view(cursor, view) if has_view else [])

        def fails(lists):
            create(lists)
            return check(cursor, answers, arguments).symptom == outcome.symptom

        setup = create(fewer_rows([getattr(table, field) for field in ("keys", "rows", "changes") for table in tables], fails))
        last = check(cursor, answers, arguments)
        return setup, last if last.symptom == outcome.symptom else outcome


class Partitioning(Oracles):
    name = "tlp"
    oracles = (partition_where,) * 3 + (partition_distinct, partition_having, partition_aggregate)


class NoRec(Oracles):
    name = "norec"
    oracles = (selected_rows, selected_rows, counted_rows, changed_rows)
