"""Runs the steps of a fuzzer case on a watched cluster, classifies faults, and shrinks a failing
case."""
import collections
import random
import re
import struct
import time
from typing import NamedTuple

import pymysql

import variants
from generators.watched_cluster import GONE, kind_of

HISTORY_STEPS = 400  # A crash may depend on this many earlier steps.
REDUCE_SECONDS = 40
PATIENCE_SECONDS = 45  # The tables are small, so a longer wait means a hang.
MARK = re.compile(r"'[^']*'|\?")  # A ? inside a string is not a parameter.


class Step(NamedTuple):
    way: str  # "text" uses literals, "execute" uses PREPARE and EXECUTE, and "binary" uses COM_STMT_EXECUTE.
    text: str  # with a ? for each value
    values: tuple = ()

    def __str__(self):
        if self.way == "text":
            return self.literal()
        shown = f" with {', '.join(literal_of(value) for value in self.values)}" if self.values else ""
        return f"{self.way}: {self.text}{shown}"

    def literal(self):
        values = iter(self.values)
        return MARK.sub(lambda mark: literal_of(next(values)) if mark[0] == "?" else mark[0], self.text)


class Fault(Exception):
    """A failure of the server. `kind` identifies it (see watched_cluster.py), and `detail` is for
    the reader. After a fatal fault the cluster must be replaced."""

    def __init__(self, kind, detail="", is_fatal=False):
        super().__init__(kind)
        self.kind, self.detail, self.is_fatal, self.steps = kind, detail, is_fatal, None


def literal_of(value):
    if value is None:
        return "NULL"
    if isinstance(value, bytes):
        return "'" + value.decode("utf8", "replace").replace("\\", "\\\\").replace("'", "''") + "'"
    return repr(value)


class CaseRunner:
    def __init__(self, watched, schema):
        self.watched, self.schema, self.connection = watched, schema, None
        self.history = collections.deque(maxlen=HISTORY_STEPS)
        self.variants, self.settings = [], []
        self.prepare()

    def vary(self, seed, only_neutral):
        """Recreates the schema with other variants of the tables t and u, and with other settings."""
        rng = random.Random(seed)
        self.variants = [*variants.draw_variants(rng, "t", "id", "a"), *variants.draw_variants(rng, "u", "id", "a")]
        self.settings = [variants.reset_settings(), *variants.draw_settings(rng, only_neutral)]
        self.history.clear()
        self.prepare()

    def prepare(self):
        """Recreates the schema and opens a new session."""
        self.close()
        self.connection = self.watched.connect(read_timeout=PATIENCE_SECONDS)
        with self.connection.cursor() as cursor:
            cursor.execute("DROP DATABASE IF EXISTS f")
            for statement in self.schema:
                cursor.execute(statement)
            variants.apply(cursor, self.variants)

    def close(self):
        if self.connection is not None and self.connection.open:
            self.connection.close()

    def restart(self):
        self.close()
        self.watched.restart()
        self.history.clear()
        self.prepare()

    def run(self, steps):
        """Returns the rows or the error number of each step. Raises Fault."""
        answers = []
        try:
            for setting in self.settings:  # The previous steps may have changed them.
                self.step(Step("text", setting))
            for step in steps:
                self.history.append(step)
                answers.append(self.step(step))
            node = self.watched.ended()
            if node is not None:
                raise self.end_of(node, steps[-1])
        except Fault as fault:
            fault.steps = list(steps)
            raise
        return answers

    def step(self, step):
        try:
            if step.way == "binary":
                return self.connection.prepared(step.text, step.values)
            with self.connection.cursor() as cursor:
                if step.way == "execute":
                    self.execute(cursor, step)
                else:
                    cursor.execute(step.literal())
                return cursor.fetchall()
        except pymysql.err.MySQLError as error:
            return self.judge(step, error)
        except (OSError, AttributeError, ValueError, AssertionError, IndexError, struct.error) as error:
            raise Fault(
                f"answer that the driver cannot read: {type(error).__name__}", f"{step}\n{error}", is_fatal=True
            ) from None

    @staticmethod
    def execute(cursor, step):
        names = [f"@p{i}" for i in range(len(step.values))]
        for name, value in zip(names, step.values):
            cursor.execute(f"SET {name} = {literal_of(value)}")
        cursor.execute("PREPARE s FROM " + literal_of(step.text.encode()))
        cursor.execute("EXECUTE s" + (" USING " + ", ".join(names) if names else ""))

    def judge(self, step, error):
        number = error.args[0] if error.args and isinstance(error.args[0], int) else 0
        if number == 1105:
            raise Fault(f"error 1105: {re.sub('[0-9]+', 'N', str(error.args[1]))[:80]}", str(step))
        if number not in GONE:
            return number
        for _ in range(20):  # A crashing daemon writes its report before it exits.
            node = self.watched.ended()
            if node is not None:
                raise self.end_of(node, step)
            time.sleep(0.1)
        raise Fault("no answer" if "timed out" in str(error) else "lost connection", f"{step}\n{error}", is_fatal=True)

    def end_of(self, node, step):
        log = self.watched.log(node)
        return Fault(kind_of(log), f"{node} ended at {step}\n{tail_of(log)}", is_fatal=True)

    # ---- shrinking ----

    def shows(self, steps, kind):
        try:
            self.run(steps)
        except Fault as fault:
            if fault.is_fatal:
                self.restart()
            return fault.kind == kind
        self.prepare()
        return False

    def shortest(self, fault):
        """Returns the fewest steps that still show the fault, or None if it does not recur. If the
        case alone does not show it, the steps before the case are tried too."""
        until = time.monotonic() + REDUCE_SECONDS
        before = list(self.history)
        if fault.is_fatal:
            self.restart()
        for steps in (fault.steps, before[-20:], before):
            if time.monotonic() < until and self.shows(steps, fault.kind):
                break
        else:
            return None
        size = max(1, len(steps) // 2)
        while size > 0:
            at = 0
            while at < len(steps) > 1 and time.monotonic() < until:
                fewer = steps[:at] + steps[at + size :]
                if fewer and self.shows(fewer, fault.kind):
                    steps = fewer
                else:
                    at += size
            size //= 2
        return steps


def tail_of(log, lines=30):
    """Returns the crash report in a log, or else its last lines."""
    all_lines = log.splitlines()
    for at, line in enumerate(all_lines):
        if any(sign in line for sign in ("broken invariant", "runtime error", "AddressSanitizer", "has crashed")):
            return "\n".join(all_lines[at : at + lines])
    return "\n".join(all_lines[-lines:])
