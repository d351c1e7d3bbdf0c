"""The model's table definitions, and the effect of the DDL in generate.py and changes.py on them and on the rows.

The rows of all tables are in one dict, which maps (table, primary key) to a dict of column values.
"""
import copy
import dataclasses
import operator
import re

from model.syntax import Call, Column, NotModelled, Parser, parse

# MySQL's error numbers.
BAD_NULL, TABLE_EXISTS, UNKNOWN_TABLE, NO_SUCH_COLUMN, COLUMN_EXISTS, INDEX_EXISTS, DUPLICATE = 1048, 1050, 1051, 1054, 1060, 1061, 1062
CANNOT_DROP, NO_SUCH_TABLE, NO_SUCH_INDEX, OUT_OF_RANGE, TRIGGER_EXISTS, TABLE_CHANGED = 1091, 1146, 1176, 1264, 1359, 1412
TABLE_IN_USE, HAS_CHILD, NO_PARENT, KEY_LACKS_PARTITION, NOT_PARTITIONED, IS_PARENT = 1442, 1451, 1452, 1503, 1505, 1701
FOREIGN_KEY_EXISTS, LOCK_NOWAIT, CHECK_FAILED, NO_SUCH_CHECK, CHECK_EXISTS = 1826, 3572, 3819, 3821, 3822

OPERATORS = {"+": operator.add, "*": operator.mul, "=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt,
             ">=": operator.ge, "IN": lambda value, *others: value in others, "BETWEEN": lambda value, low, high: low <= value <= high}
SMALLINT_MAX = 32767


def calculate(name, values):
    if name == "COALESCE":
        return next((value for value in values if value is not None), None)
    return None if None in values else OPERATORS[name](*values)


def value_in(row, expression):
    if isinstance(expression, Call):
        return calculate(expression.operator, [value_in(row, argument) for argument in expression.arguments])
    return row[expression.name] if isinstance(expression, Column) else expression


def split(text):
    """Splits a list of definitions or actions at the commas outside parentheses."""
    return re.split(r", (?![^()]*\))", text)


class Table:
    def __init__(self, options):
        self.columns = {}  # Maps each name to the rest of the column's definition, in the order of SELECT *.
        self.primary = "id"
        self.indexes = {}  # Maps each name to (is unique, the text of its columns).
        self.checks = {}  # Maps each name to its condition.
        self.foreign_keys = {}  # Maps each name to its clauses. Every foreign key leads from t_id to t.id.
        first_partition = re.search(r"LESS THAN \((\d+)\)", options)
        self.first_partition_end = first_partition and int(first_partition[1])
        self.is_hashed = False
        self.has_invisible_columns = False  # A table variant has added columns whose values the model does not know.
        self.version = 0  # The number of times that DDL may have rebuilt the table or an index, which old snapshots cannot read.

    @property
    def unique_columns(self):
        return [self.primary, *(columns for is_unique, columns in self.indexes.values() if is_unique and columns in self.columns)]

    @property
    def layout(self):
        """The properties that no server changes without rewriting every row: the partitioning, and the type of the column v."""
        return self.is_hashed, self.first_partition_end, self.columns.get("v", "").partition(" ")[0]

    def default(self, name):
        default = re.search(r"DEFAULT (\d+)", self.columns[name])
        return default and int(default[1])

    def values(self, row):
        return [value_in(row, parse(re.search(r"AS \((.*)\)", text)[1], Parser.expression)) if " AS " in text else row[name]
                for name, text in self.columns.items()]

    def violations(self, row):
        """Yields the errors of the constraints that concern one row alone."""
        for name, text in self.columns.items():
            if "NOT NULL" in text and row[name] is None:
                yield BAD_NULL
            elif "SMALLINT" in text and row[name] > SMALLINT_MAX:
                yield OUT_OF_RANGE
        yield from (CHECK_FAILED for condition in self.checks.values() if value_in(row, condition) is False)


@dataclasses.dataclass
class Schema:
    tables: dict = dataclasses.field(default_factory=dict)
    triggers: dict = dataclasses.field(default_factory=dict)  # Maps each name to (a text such as "AFTER UPDATE ON t", Statement).

    def triggered(self, event, table):
        return [body for when, body in self.triggers.values() if when == f"{event} ON {table}"]

    def foreign_keys_to(self, table):
        return list(self.tables["c"].foreign_keys.values()) if table == "t" and "c" in self.tables else []


class Change:
    """Applies one DDL statement to copies of a schema and its rows. If `errors` is not empty, the statement fails with one of them."""

    def __init__(self, schema, rows, sql):
        self.schema, self.rows, self.errors = copy.deepcopy(schema), dict(rows), set()
        self.name = self.table = None
        self.rewrites_rows = False
        self.row_counts = {0}  # The numbers of affected rows that the statement may report.
        self.dispatch(self.STATEMENTS, sql)

    def dispatch(self, handlers, text):
        for pattern, handler in handlers.items():
            if match := re.fullmatch(pattern, text):
                return handler(self, *match.groups())
        raise NotModelled(text)

    def require(self, condition, error):
        if not condition:
            self.errors.add(error)
        return condition

    def open(self, name, error=NO_SUCH_TABLE):
        self.name, self.table = name, self.schema.tables.get(name)
        return self.require(self.table, error)

    def own_rows(self):
        return {key: row for key, row in self.rows.items() if key[0] == self.name}

    def add(self, named, name, value, error):
        self.require(name not in named, error)
        named[name] = value

    def drop(self, named, name, error):
        return self.require(name in named, error) and named.pop(name)

    # ---- statements ----

    def create(self, name, definitions, options):
        self.add(self.schema.tables, name, Table(options), TABLE_EXISTS)
        self.open(name)
        for definition in split(definitions):
            self.dispatch(self.ACTIONS, f"ADD {definition}")

    def alter(self, name, actions):
        if not self.open(name):
            return
        self.table.version += bool(re.search(r"MODIFY|STORED|COPY|PARTITION|ADD (UNIQUE )?INDEX", actions)) or self.table.has_invisible_columns
        layout = self.table.layout
        for action in split(actions):
            self.dispatch(self.ACTIONS, action)
        self.require(not self.table.first_partition_end or len(self.table.unique_columns) == 1, KEY_LACKS_PARTITION)
        if not self.errors:
            self.validate(self.own_rows().values())
        self.rewrites_rows = self.table.layout != layout
        if self.rewrites_rows:
            self.row_counts.clear()
        if not all(re.match(r"RENAME|ALTER|DROP (CHECK|FOREIGN)", action) for action in split(actions)):
            self.row_counts.add(len(self.own_rows()))  # The rule ddl-row-count.

    def validate(self, rows):
        for row in rows:
            self.errors.update(self.table.violations(row))
            self.require(not self.table.foreign_keys or row["t_id"] is None or ("t", row["t_id"]) in self.rows, NO_PARENT)
        for column in self.table.unique_columns:
            values = [row[column] for row in rows if row[column] is not None]
            self.require(len(set(values)) == len(values), DUPLICATE)

    def delete_rows(self, end=float("inf")):
        self.rows = {key: row for key, row in self.rows.items() if key[0] != self.name or key[1] >= end}

    def truncate(self, name):
        if self.open(name) and self.require(not self.schema.foreign_keys_to(name), IS_PARENT):
            self.table.version += 1
            self.delete_rows()

    def drop_table(self, name):
        if self.open(name, UNKNOWN_TABLE):
            del self.schema.tables[name]
            self.delete_rows()

    def rename_tables(self, pairs):
        for old, new in re.findall(r"(\w+) TO (\w+)", pairs):
            self.require(new not in self.schema.tables, TABLE_EXISTS)
            if self.open(old):
                self.rename_table(new)

    STATEMENTS = {
        r"CREATE TABLE (\w+) \((.*?)\)((?: AUTO_INCREMENT = \d+)?(?: PARTITION BY .*)?)": create,
        r"ALTER TABLE (\w+) (.*)": alter,
        r"TRUNCATE TABLE (\w+)": truncate,
        r"DROP TABLE (\w+)": drop_table,
        r"RENAME TABLE (.*)": rename_tables,
        r"CREATE TRIGGER (\w+) (.*) FOR EACH ROW (.*)":
            lambda self, name, when, body: self.add(self.schema.triggers, name, (when, parse(body)), TRIGGER_EXISTS),
        r"DROP TRIGGER IF EXISTS (\w+)": lambda self, name: self.schema.triggers.pop(name, None),
    }

    # ---- the actions of ALTER TABLE ----

    def rename_table(self, new):
        self.add(self.schema.tables, new, self.schema.tables.pop(self.name), TABLE_EXISTS)
        self.rows = {(new if table == self.name else table, key): row for (table, key), row in self.rows.items()}
        self.name = new

    def define_column(self, name, text):
        columns = self.table.columns | {name: text}
        if place := re.search(r" (?:FIRST|AFTER (\w+))$", text):
            names = [other for other in columns if other != name]
            names.insert(names.index(place[1]) + 1 if place[1] else 0, name)
            columns = {other: columns[other] for other in names}
        self.table.columns = columns

    def add_column(self, name, text):
        self.require(name not in self.table.columns, COLUMN_EXISTS)
        self.define_column(name, text)
        if "PRIMARY KEY" in text:
            self.table.primary = name
        self.rows |= {key: row | {name: self.table.default(name)} for key, row in self.own_rows().items()}

    def modify_column(self, name, text):
        if self.require(name in self.table.columns, NO_SUCH_COLUMN):
            self.define_column(name, text)

    def drop_column(self, name):
        self.drop(self.table.columns, name, CANNOT_DROP)
        self.table.indexes = {index: parts for index, parts in self.table.indexes.items() if parts[1] != name}

    def rename_column(self, old, new):
        table = self.table
        if self.require(old in table.columns, NO_SUCH_COLUMN) and self.require(new not in table.columns, COLUMN_EXISTS):
            table.columns = {new if name == old else name: text for name, text in table.columns.items()}
            table.indexes = {name: (is_unique, new if parts == old else parts) for name, (is_unique, parts) in table.indexes.items()}
            self.rows |= {key: row | {new: row[old]} for key, row in self.own_rows().items()}

    def rename_index(self, old, new):
        if index := self.drop(self.table.indexes, old, NO_SUCH_INDEX):
            self.add(self.table.indexes, new, index, INDEX_EXISTS)

    def disable_check(self, name):
        self.require(name in self.table.checks, NO_SUCH_CHECK)
        self.table.checks[name] = True

    def truncate_partition(self):
        if self.require(self.table.first_partition_end, NOT_PARTITIONED):
            self.delete_rows(self.table.first_partition_end)

    def partition_by_hash(self):
        self.table.is_hashed = True

    def remove_partitioning(self):
        self.require(self.table.first_partition_end, NOT_PARTITIONED)
        self.table.first_partition_end = None

    ACTIONS = {
        r"ADD (UNIQUE )?(?:KEY|INDEX) (\w+) \((.*)\)":
            lambda self, unique, name, parts: self.add(self.table.indexes, name, (bool(unique), parts), INDEX_EXISTS),
        r"ADD CONSTRAINT (\w+) CHECK \((.*)\)":
            lambda self, name, text: self.add(self.table.checks, name, parse(text, Parser.condition), CHECK_EXISTS),
        r"ADD (?:CONSTRAINT (\w+) )?FOREIGN KEY \(t_id\) REFERENCES t \(id\)(.*)":
            lambda self, name, clauses: self.add(self.table.foreign_keys, name or "c_ibfk_1", clauses, FOREIGN_KEY_EXISTS),
        r"ADD (?:COLUMN )?([a-z_]+) (.*)": add_column,
        r"MODIFY (\w+) (.*)": modify_column,
        r"ALTER (\w+) SET (DEFAULT \d+)": modify_column,
        r"ALTER INDEX (\w+) INVISIBLE": lambda self, name: self.require(name in self.table.indexes, NO_SUCH_INDEX),
        r"ALTER CHECK (\w+) NOT ENFORCED": disable_check,
        r"DROP COLUMN (\w+)": drop_column,
        r"DROP INDEX (\w+)": lambda self, name: self.drop(self.table.indexes, name, CANNOT_DROP),
        r"DROP CHECK (\w+)": lambda self, name: self.drop(self.table.checks, name, NO_SUCH_CHECK),
        r"DROP FOREIGN KEY (\w+)": lambda self, name: self.drop(self.table.foreign_keys, name, CANNOT_DROP),
        r"RENAME COLUMN (\w+) TO (\w+)": rename_column,
        r"RENAME INDEX (\w+) TO (\w+)": rename_index,
        r"RENAME TO (\w+)": rename_table,
        r"TRUNCATE PARTITION p0": truncate_partition,
        r"REMOVE PARTITIONING": remove_partitioning,
        r"PARTITION BY HASH .*": partition_by_hash,
        r"ALGORITHM = COPY": lambda self: None,
    }
