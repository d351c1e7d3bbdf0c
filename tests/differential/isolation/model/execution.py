"""Runs one statement on the row versions that its isolation level allows.

A statement takes effect at the moment when it ends. Writes and locking reads see the newest committed rows, and other reads
see a snapshot. Both also see the writes of their own transaction. A statement has more than one possible result only where
a trace does not show enough:

- A statement that has waited may have taken its snapshot at any moment since it was sent.
- Without range locks, a scan that has waited may have passed a row before another transaction made it qualify.
- A dirty read may see any row that a blocked statement is going to write.
- SKIP LOCKED and NOWAIT may meet a lock on any row that another transaction has examined.
- A large statement, or one that changes a primary key, may report any of the constraints that it breaks.
- A write that changes no visible column may change an invisible column of a table variant.
"""
import dataclasses
import itertools
import re
from typing import NamedTuple

from case import FILLER_IDS, rows_text
from model.schema import DUPLICATE, HAS_CHILD, LOCK_NOWAIT, NO_PARENT, NO_SUCH_TABLE, TABLE_CHANGED, TABLE_IN_USE, Schema, calculate
from model.syntax import Call, Column, Query

SHARED, EXCLUSIVE = 1, 2
ROW_BY_ROW_MAX = 400  # A statement that examines more rows may check its constraints in batches.


class Moment(NamedTuple):
    """The database between two statements. Only READ UNCOMMITTED fills the last two fields."""
    schema: Schema
    rows: dict  # The committed rows.
    transactions: dict = {}  # By connection.
    dirty: dict = {}  # The writes of the open transactions. None stands for a deleted row.
    pending: dict = {}  # Maps each blocked connection to the row versions that its statement may have written so far.


@dataclasses.dataclass
class Context:
    """Everything that the result of a statement depends on."""
    level: str
    moments: tuple  # From sending the statement until now.
    writes: dict  # The earlier writes of the statement's transaction.
    first_id: int  # The statement's first AUTO_INCREMENT value.
    postings: dict  # Maps (table, column, value) to the keys of all rows that have ever had this value.
    connection: str = ""
    snapshot: Moment = None  # The transaction's snapshot, if it has one.
    locks_reads: bool = False
    foreign_writes: dict = dataclasses.field(default_factory=dict)
    foreign_locks: dict = dataclasses.field(default_factory=dict)  # The mode in which other transactions certainly hold each row.
    possible_locks: dict = dataclasses.field(default_factory=dict)  # The mode in which they may hold or want it.

    @property
    def locks_ranges(self):
        return self.level in ("REPEATABLE READ", "SERIALIZABLE")


def strongest(*lock_sets):
    return dict(sorted((item for locks in lock_sets for item in locks.items()), key=lambda item: item[1]))


def conflicts(locks, key, mode):
    return key in locks and EXCLUSIVE in (locks[key], mode)


def is_aggregate(expression):
    return isinstance(expression, Call) and (expression.operator in ("SUM", "COUNT") or any(map(is_aggregate, expression.arguments)))


def group_of(key):
    """All filler rows share their choices, because there are too many for one choice each."""
    return (key[0], "filler") if FILLER_IDS.start <= key[1] < 2 * FILLER_IDS.stop else key


class Execution:
    """One way to run a statement. `plan` lists the option to take at each of the first choices."""

    def __init__(self, context, statement, plan):
        self.context, self.statement, self.plan, self.choices = context, statement, plan, {}
        self.schema, self.committed = context.moments[-1][:2]
        self.writes, self.versions = dict(context.writes), {}
        self.locks, self.examined = {}, {}
        self.errors, self.possible_errors = [], set()
        self.must_wait = False  # The statement needs a lock that another transaction holds.
        self.current = statement  # The statement, or the DML statement of a trigger, that decides how rows are read.
        self.ids = itertools.count(context.first_id)
        self.note_missing_trigger_tables()
        self.result = self.run(statement, {})

    @property
    def outcomes(self):
        successes = [] if self.errors or self.must_wait else [self.result]
        moves_key = self.statement.assignment and self.statement.assignment[0].name == "id"
        errors = self.errors if moves_key or len(self.examined) > ROW_BY_ROW_MAX else self.errors[:1]
        return [*successes, *(f"error {number}" for number in {*errors, *self.possible_errors})]

    def choose(self, subject, options):
        if len(options) > 1 and subject not in self.choices:
            place = len(self.choices)
            self.choices[subject] = (self.plan[place] if place < len(self.plan) else 0, len(options))
        return options[self.choices[subject][0] % len(options) if len(options) > 1 else 0]

    # ---- row versions and locks ----

    def newest(self, key):
        return self.writes.get(key, self.committed.get(key))

    def unlocked_version(self, key):
        context = self.context
        if key in self.writes:
            return self.writes[key]
        if context.level != "READ UNCOMMITTED":
            snapshots = list({id(moment.rows): moment for moment in context.moments}.values())
            return (context.snapshot or self.choose("snapshot", snapshots)).rows.get(key)
        versions = []
        for moment in context.moments:
            pending = (row for name, rows in moment.pending.items() if name != context.connection for row in rows.get(key, ()))
            for row in moment.dirty.get(key, moment.rows.get(key)), *pending:
                versions += [row] * (row not in versions)
        return self.choose(("dirty", group_of(key)), versions)

    def has_passed(self, key, is_as_now, held=None, earlier=()):
        """Returns whether the statement has missed the row, because it came by when is_as_now(version) was false. From that
        moment on, it must have had the locks `held` on the earlier rows of its scan. `earlier` has the keys that may precede the row
        with the same indexed value."""
        if self.context.locks_ranges or key in self.writes or key in self.locks:
            return False
        moments = self.context.moments[-2::-1]
        misses = [at for at, moment in enumerate(moments) if key not in moment.rows or not is_as_now(moment.rows[key])]
        for at, moment in enumerate(moments if misses else ()):
            others = [other for name, other in moment.transactions.items() if name != self.context.connection]
            if any(conflicts(other.locks, *lock) for other in others for lock in (held or {}).items()):
                return False
            # Only the semi-consistent read of an UPDATE passes a row whose uncommitted version would qualify.
            must_wait = self.current.verb != "UPDATE" and any(other.writes.get(key) and is_as_now(other.writes[key]) for other in others)
            must_wait |= any(self.was_stopped_by(other, moments[at:], is_as_now) for other in earlier)
            if at in misses and not must_wait:
                return self.choose(("passed", group_of(key)), (False, True))
        return False

    def was_stopped_by(self, key, moments, qualifies):
        """Returns whether the row has qualified at all these moments, and one other transaction has held it exclusively."""
        holders = moments[0].transactions.keys() - {self.context.connection}
        return any(all(moment.transactions[name].locks.get(key) == EXCLUSIVE and key in moment.rows and qualifies(moment.rows[key])
                       for moment in moments) for name in holders)

    def meets_uncommitted(self, query, key, row):
        """Returns whether a locking scan must wait for this version, which another transaction wrote before the scan began."""
        may_pass = query.policy or self.current.verb == "UPDATE" and not self.context.locks_ranges
        return not may_pass and query is self.statement.queries[0] and any(
            other.writes.get(key) is row for other in self.context.moments[0].transactions.values())

    def examine(self, key, mode):
        self.examined[key] = max(mode, self.examined.get(key, 0))

    def lock(self, key, mode):
        self.examine(key, mode)
        self.locks[key] = max(mode, self.locks.get(key, 0))
        self.must_wait |= conflicts(self.context.foreign_locks, key, mode)

    def skips(self, key, mode):
        return conflicts(self.context.foreign_locks, key, mode) or (
            conflicts(self.context.possible_locks, key, mode) and self.choose(("skip", group_of(key)), (False, True)))

    @property
    def source_mode(self):
        """Returns the lock that InnoDB takes on rows which the statement only reads."""
        if self.current.verb == "DELETE":
            return SHARED
        verb, query = self.current.verb, self.current.queries[0]
        if verb == "SELECT":
            return EXCLUSIVE if query.lock == "UPDATE" else SHARED if query.lock or self.context.locks_reads else None
        reads_snapshot = len(query.sources) == 1 if verb == "UPDATE" else query.sources or query.conditions
        return None if reads_snapshot and not self.context.locks_ranges else SHARED

    # ---- queries ----

    def value(self, expression, scope, group=()):
        """`scope` maps table names to their current rows, and the empty name to the innermost of them."""
        if isinstance(expression, Column):
            return scope[expression.table][expression.name]
        if isinstance(expression, Query):
            return next(iter(self.select(expression, scope)), [None])[0]
        if not isinstance(expression, Call):
            return expression
        if expression.operator in ("SUM", "COUNT"):
            values = [self.value(expression.arguments[0], member) for member in group]
            return len(values) if expression.operator == "COUNT" else sum(values) if values else None
        return calculate(expression.operator, [self.value(argument, scope, group) for argument in expression.arguments])

    def index_range(self, source, scope):
        """Returns the column of the scanned index, and the keys of all rows that have ever been in the scanned range."""
        if not source.conditions:
            return "id", {key for posting, keys in self.context.postings.items() if posting[0] == source.table for key in keys}
        operator, (column, *bounds) = source.conditions[0]
        bounds = [self.value(bound, scope) for bound in bounds]
        values = bounds if operator in ("=", "IN") else [
            value for table, name, value in self.context.postings
            if (table, name) == (source.table, column.name) and calculate(operator, [value, *bounds])]
        return column.name, {key for value in values for key in self.context.postings.get((source.table, column.name, value), ())}

    def scan(self, query, source, scope, mode):
        """Yields the scope of each qualifying row, in the order of the index."""
        def passes(row, conditions):
            return row is not None and all(self.value(condition, scope | {"": row, source.table: row}) for condition in conditions)

        column, keys = self.index_range(source, scope)
        snapshot, held = self.context.snapshot, {}
        if not mode and snapshot and snapshot.schema.tables[source.table].version != self.schema.tables[source.table].version:
            self.possible_errors.add(TABLE_CHANGED)
        entries = [(key, self.newest(key) if mode else self.unlocked_version(key), True) for key in sorted(keys)]
        entries += [(key, self.context.foreign_writes.get(key), False) for key in keys if mode]
        entries = [entry for entry in entries if passes(entry[1], source.conditions[:1])]
        for key, row, is_visible in sorted(entries, key=lambda entry: (entry[1][column], entry[0]), reverse=query.is_descending):
            if mode:
                self.examine(key, mode)
            if query.policy == "NOWAIT" and conflicts(self.context.possible_locks, key, mode):
                self.possible_errors.add(LOCK_NOWAIT)
            if not is_visible and self.meets_uncommitted(query, key, row):
                self.must_wait = True
            if not is_visible or not passes(row, source.conditions[1:]) or query.policy == "SKIP" and self.skips(key, mode):
                continue
            equals = self.context.postings.get((source.table, column, row[column]), ()) if mode and not query.policy else ()
            earlier = [other for other in equals if (other > key if query.is_descending else other < key)]
            if mode and self.has_passed(key, lambda old: old[column] == row[column] and passes(old, source.conditions), held, earlier):
                continue
            if len(query.sources) == 1:  # A join may still reject and unlock the row.
                held[key] = mode
            yield scope | {"": row, source.table: row}

    def matches(self, query, scope, target=""):
        """Returns the scopes of the query's rows, and locks these rows."""
        modes = {source.table: EXCLUSIVE if source.table == target else self.source_mode for source in query.sources}

        def joined(sources, outer):
            if not sources:
                return [outer] * all(self.value(condition, outer) for condition in query.conditions)
            return (match for row in self.scan(query, sources[0], outer, modes[sources[0].table]) for match in joined(sources[1:], row))

        matches = list(itertools.islice(joined(query.sources, scope), query.limit))
        for match, (table, mode) in itertools.product(matches, modes.items()):
            if mode:
                self.lock(self.key_of(table, match[table]), mode)
        return matches

    def select(self, query, scope):
        matches = self.matches(query, scope)
        scopes = [scope] if any(map(is_aggregate, query.outputs)) else matches
        return [[self.value(output, row, matches) for output in query.outputs] for row in scopes]

    # ---- rows, constraints and triggers ----

    def key_of(self, table, row):
        return table, row[self.schema.tables[table].primary]

    def differs(self, table, old, new):
        definition = self.schema.tables[table]
        return definition.values(old) != definition.values(new) or (
            definition.has_invisible_columns and self.choose(("differs", group_of(self.key_of(table, old))), (False, True)))

    def find(self, table, column, value):
        """Returns the rows with this value, for a constraint. The search must wait while another transaction adds or removes one."""
        found = []
        for key in sorted(self.context.postings.get((table, column, value), ())):
            row = self.newest(key)
            has_value, will_have_value = ((version or {}).get(column) == value for version in (row, self.context.foreign_writes.get(key, row)))
            self.must_wait |= has_value != will_have_value and (has_value or len(self.context.moments) == 1)
            if has_value or will_have_value:
                self.examine(key, SHARED)
            found += [row] * has_value
        return found

    def duplicate(self, table, row, old=None):
        """Returns the first unique column in which the row has a duplicate, together with that duplicate, or None."""
        columns = (column for column in self.schema.tables[table].unique_columns if not old or old[column] != row[column])
        return next(((column, other) for column in columns for other in self.find(table, column, row[column])), None)

    def violations(self, table, row, old):
        definition = self.schema.tables[table]
        errors = list(definition.violations(row))
        if self.duplicate(table, row, old):
            errors.append(DUPLICATE)
        if definition.foreign_keys and row["t_id"] is not None and not (old and old["t_id"] == row["t_id"]):
            if not self.find("t", "id", row["t_id"]) or self.has_passed(("t", row["t_id"]), bool):
                errors.append(NO_PARENT)
        return errors

    def store(self, key, row):
        self.lock(key, EXCLUSIVE)
        self.writes[key] = row
        if not conflicts(self.context.foreign_locks, key, EXCLUSIVE):
            self.versions.setdefault(key, []).append(row)
        for column, value in (row or {}).items():
            if value is not None:
                self.context.postings.setdefault((key[0], column, value), set()).add(key)

    def write(self, table, old, new):
        """Inserts, updates or deletes a row. After a violation the statement goes on, so that it finds its other violations too."""
        if new:
            self.errors += self.violations(table, new, old)
            self.store(self.key_of(table, new), new)
        if old and (not new or self.key_of(table, new) != self.key_of(table, old)):
            self.store(self.key_of(table, old), None)
            for clauses in self.schema.foreign_keys_to(table):
                self.act_on_children(clauses, old, new)

    def act_on_children(self, clauses, old, new):
        action = re.search(rf"ON {'UPDATE' if new else 'DELETE'} (CASCADE|SET NULL)", clauses)
        for child in self.find("c", "t_id", old["id"]):
            if action:
                self.write("c", child, child | {"t_id": None} if action[1] == "SET NULL" else new and child | {"t_id": new["id"]})
            else:
                self.errors.append(HAS_CHILD)

    def fire(self, event, table, **rows):
        for body in self.schema.triggered(event, table):
            if body.table in self.statement.tables:
                self.errors.append(TABLE_IN_USE)
            else:
                outer, self.current = self.current, self.current if body.verb == "SET" else body
                self.run(body, rows)
                self.current = outer

    def note_missing_trigger_tables(self):
        """A server may open the tables of a trigger before it knows whether the trigger fires."""
        if self.statement.table and any(body.tables - self.schema.tables.keys() for _, body in self.schema.triggers.values()):
            self.possible_errors.add(NO_SUCH_TABLE)

    # ---- statements; each method returns the number of affected rows ----

    def update(self, table, scope, assignment):
        old = scope[table]
        new = old | {assignment[0].name: self.value(assignment[1], scope)}
        if is_changed := self.differs(table, old, new):
            self.write(table, old, new)
        self.fire("AFTER UPDATE", table, OLD=old, NEW=new)
        return int(is_changed)

    def delete(self, table, row):
        self.fire("BEFORE DELETE", table, OLD=row)
        self.write(table, row, None)
        return 1

    def replace(self, table, row):
        """MySQL overwrites a duplicate of the last unique key, unless a trigger or a foreign key could tell that from a delete."""
        definition, count = self.schema.tables[table], 1
        is_observable = self.schema.triggered("BEFORE DELETE", table) or self.schema.foreign_keys_to(table)
        while duplicate := self.duplicate(table, row):
            column, old = duplicate
            if column == definition.unique_columns[-1] and not is_observable and not self.differs(table, old, row):
                self.lock(self.key_of(table, old), EXCLUSIVE)
                return count
            count += self.delete(table, old)
        self.write(table, None, row)
        return count

    def insert(self, statement, values):
        table, definition = statement.table, self.schema.tables[statement.table]
        row = {name: definition.default(name) for name in definition.columns} | dict(zip(statement.columns or definition.columns, values))
        self.fire("BEFORE INSERT", table, NEW=row)
        if row[definition.primary] is None:
            row[definition.primary] = next(self.ids)
        if statement.verb == "REPLACE":
            return self.replace(table, row)
        if statement.assignment and (duplicate := self.duplicate(table, row)):
            self.errors.extend(definition.violations(row))
            self.examine(self.key_of(table, row), EXCLUSIVE)
            return 2 * self.update(table, dict.fromkeys(("", table), duplicate[1]), statement.assignment)
        if statement.is_ignore and (self.duplicate(table, row) or self.violations(table, row, None)):
            return 0
        self.write(table, None, row)
        return 1

    def run(self, statement, scope):
        """Runs the statement or the body of one of its triggers, and returns its outcome in case it succeeds."""
        table = statement.table
        if statement.tables - self.schema.tables.keys():
            return self.errors.append(NO_SUCH_TABLE)
        if statement.verb == "SET":
            return scope["NEW"].update({statement.assignment[0].name: self.value(statement.assignment[1], scope)})
        if statement.verb == "SELECT":
            return rows_text(self.select(statement.queries[0], scope), statement.queries[0].is_ordered)
        if statement.verb in ("INSERT", "REPLACE"):
            return f"ok {sum(self.insert(statement, values) for query in statement.queries for values in self.select(query, scope))}"
        matches = {self.key_of(table, match[table]): match for match in self.matches(statement.queries[0], scope, table)}.values()
        if statement.verb == "UPDATE":
            return f"ok {sum(self.update(table, match, statement.assignment) for match in matches)}"
        return f"ok {sum(self.delete(table, match[table]) for match in matches)}"


def executions(context, statement):
    """Yields an Execution for each combination of the statement's choices."""
    plan = []
    while True:
        execution = Execution(context, statement, plan)
        yield execution
        choices = list(execution.choices.values())
        while choices and choices[-1][0] + 1 == choices[-1][1]:
            choices.pop()
        if not choices:
            return
        plan = [option for option, _ in choices]
        plan[-1] += 1
