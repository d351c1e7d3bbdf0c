"""Test cases, the traces of playing them, and the text format of both.

A case is a schema, its first rows, and one interleaving of the statements of a few connections:

    case 17
    level REPEATABLE READ
    schema CREATE TABLE t (id INT PRIMARY KEY, v INT)
    variant ALTER TABLE t ADD KEY (v)
    rows INSERT INTO t VALUES (10, 1)
    setting A: SET time_zone = '+09:00'
    A: BEGIN
    A: UPDATE t SET v = 2 WHERE id = 10
    B: DELETE FROM t WHERE id = 10
    A: COMMIT

Lines that begin with '#' are comments. Each connection runs one transaction, or autocommit statements.
"""
import dataclasses
import hashlib
import re

GENERATED_ID_FIRST = 1000000  # AUTO_INCREMENT values start here, so that the player can recognise them.
FILLER_IDS = range(1000, 17000)  # The ids of the rows that make t large. These rows have NULL in u and k.
ROWS_SHOWN_MAX = 24
DEADLOCK = "error 1213"
CONSTRAINT_ERRORS = ("error 1062", "error 1451", "error 1452", "error 1761", "error 1762")  # duplicate and foreign keys
CONTROL = re.compile(r"(BEGIN|START TRANSACTION|COMMIT|ROLLBACK$|XA )")
INTERRUPT = "KILL QUERY"  # This step makes the player kill the blocked statement of the step's connection.
CHANGES_PLANS = re.compile(r"DROP PRIMARY KEY|PARTITION BY")  # Matches the table variants that replace the clustered index.
ENDING = re.compile(r"(COMMIT|ROLLBACK$|XA COMMIT|XA ROLLBACK)")


def tables_reached(case, step):
    """Returns the tables that the step names, and those to which a foreign key or a trigger may lead from them."""
    def names_in(sql):
        return {name.replace("renamed", "log") for name in re.findall(r"\b(t|c|log|renamed|copied|trigger\d)\b", sql)}

    tables = names_in(step.sql)
    links = [names_in(sql) for sql in (*case.schema, *(other.sql for other in case.steps)) if re.search("FOREIGN KEY|TRIGGER", sql)]
    for link in () if step.statement.startswith("SELECT") else links * 2:
        tables |= link if link & tables else set()
    return tables


def rows_text(rows, is_ordered):
    """Returns the rows as one string for a trace. AUTO_INCREMENT values become '*', because the two servers may skip
    different values."""
    def value_text(value):
        return "NULL" if value is None else "*" if int(value) >= GENERATED_ID_FIRST else str(int(value))

    texts = ["(" + ",".join(map(value_text, row)) + ")" for row in rows]
    text = "".join(texts if is_ordered else sorted(texts))
    if len(texts) > ROWS_SHOWN_MAX:
        return f"{len(texts)} rows with digest {hashlib.sha256(text.encode()).hexdigest()[:10]}"
    return text or "no rows"


@dataclasses.dataclass(frozen=True)
class Step:
    """One request that a connection sends. It may hold several statements, and the last one gives the outcome."""
    connection: str
    sql: str

    @property
    def statement(self):
        return self.sql.rsplit("; ", 1)[-1]

    @property
    def is_control(self):
        return CONTROL.match(self.sql) is not None

    @property
    def is_ending(self):
        return ENDING.match(self.sql) is not None

    @property
    def is_ddl(self):
        return self.sql.startswith(("ALTER", "TRUNCATE", "RENAME", "CREATE", "DROP"))

    @property
    def is_plain_read(self):
        return self.statement.startswith("SELECT") and not re.search(r" FOR (UPDATE|SHARE)", self.statement)


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    level: str
    schema: tuple
    rows: tuple
    steps: tuple
    variants: tuple = ()  # The ALTER TABLE statements of table variants. A server leaves out those that it refuses.
    settings: tuple = ()  # Steps that set session variables before the case starts.

    @property
    def has_known_plans(self):
        """Whether both servers scan the same indexes in the same order, so that their lock waits can be compared."""
        return not any(map(CHANGES_PLANS.search, self.variants))

    @property
    def tables(self):
        return [match[1] for sql in self.schema if (match := re.match(r"CREATE TABLE (\w+)", sql))]

    @property
    def locks_ranges(self):
        return self.level in ("REPEATABLE READ", "SERIALIZABLE")

    def is_autocommit(self, connection):
        return not any(step.connection == connection and step.is_control for step in self.steps)

    def without_steps(self, numbers):
        return dataclasses.replace(self, steps=tuple(step for i, step in enumerate(self.steps) if i not in numbers))

    def text(self):
        return "\n".join([f"case {self.name}", f"level {self.level}", *(f"schema {sql}" for sql in self.schema),
                          *(f"variant {sql}" for sql in self.variants), *(f"rows {sql}" for sql in self.rows),
                          *(f"setting {step.connection}: {step.sql}" for step in self.settings),
                          *(f"{step.connection}: {step.sql}" for step in self.steps)])


@dataclasses.dataclass(frozen=True)
class Wait:
    """A lock wait on MySQL, with the fields of performance_schema.data_locks. The wait for a metadata lock has the
    mode METADATA."""
    step: int
    table: str
    index: str
    mode: str
    record: str
    holder: str
    holder_mode: str


@dataclasses.dataclass
class Event:
    """Everything that happened from sending `step` until all running statements were blocked. `outcomes` maps the
    steps that finished in that time to their results."""
    step: int
    outcomes: dict = dataclasses.field(default_factory=dict)
    waits: list = dataclasses.field(default_factory=list, compare=False)


@dataclasses.dataclass
class Trace:
    """The history of playing a case on one server."""
    events: list = dataclasses.field(default_factory=list)
    final_rows: dict = dataclasses.field(default_factory=dict)
    has_small_batches: bool = False  # The server treats a few rows as it otherwise treats thousands.
    # The server's own outcomes of the steps whose events have MySQL's instead, because of the rule ddl-row-count.
    replaced_outcomes: dict = dataclasses.field(default_factory=dict)

    @property
    def outcomes(self):
        return {step: outcome for event in self.events for step, outcome in event.outcomes.items()}

    def blocked_after(self, event_count):
        """Returns the steps that are unfinished after that many events."""
        events = self.events[:event_count]
        return {event.step for event in events} - {step for event in events for step in event.outcomes}

    def text(self):
        """Returns the trace in the format that parse() reads after the text of a case."""
        lines = []
        for event in self.events:
            lines.append("|".join([f"sent {event.step}", *(f"{step}={outcome}" for step, outcome in event.outcomes.items())]))
            lines += ["wait " + "|".join(map(str, dataclasses.astuple(wait))) for wait in event.waits]
        return "\n".join(lines + [f"final {table} {rows}" for table, rows in self.final_rows.items()])

    def story(self, case):
        """Returns the trace as lines for a person to read: each statement with its outcome, in the order of the
        events."""
        lines = []
        for event in self.events:
            step = case.steps[event.step]
            lines.append(f"{step.connection}: {step.sql}  => {event.outcomes.get(event.step, 'BLOCKS')}")
            lines += [f"    {case.steps[number].connection} resumes => {outcome}"
                      for number, outcome in event.outcomes.items() if number != event.step]
            lines += [f"    {case.steps[wait.step].connection} wants {wait.mode} on {wait.table}.{wait.index} ({wait.record}); "
                      f"{wait.holder} has {wait.holder_mode}" for wait in event.waits]
        return lines + [f"final {table}: {rows}" for table, rows in self.final_rows.items()]


def parse_trace(lines):
    trace = Trace()
    for word, rest in lines:
        if word == "sent":
            step, *outcomes = rest.split("|")
            pairs = (outcome.split("=", 1) for outcome in outcomes)
            trace.events.append(Event(int(step), {int(number): outcome for number, outcome in pairs}))
        elif word == "wait":
            step, *fields = rest.split("|")
            trace.events[-1].waits.append(Wait(int(step), *fields))
        elif word == "final":
            table, rows = rest.split(" ", 1)
            trace.final_rows[table] = rows
    return trace


def parse(text):
    """Yields (case, trace) for each case in the text. The trace is empty unless one was recorded."""
    for block in re.split(r"^(?=case )", text, flags=re.MULTILINE)[1:]:
        lines = [line.split(" ", 1) for line in block.splitlines() if line.strip() and not line.startswith("#")]

        def values(keyword):
            return tuple(rest for word, rest in lines if word == keyword)

        steps = tuple(Step(word[:-1], rest) for word, rest in lines if word.endswith(":"))
        settings = tuple(Step(*text.split(": ", 1)) for text in values("setting"))
        yield Case(values("case")[0], values("level")[0], values("schema"), values("rows"), steps, values("variant"), settings), parse_trace(lines)
