"""Cases, their outcomes, and the text format of both.

    case 17
    admin: GRANT SELECT (a) ON bank.t1 TO ann
    ann: SELECT a FROM bank.t1
    = rows 11 ; 12
    ann: SELECT * FROM bank.t1
    = error 1142

Each step starts with the account that sends it. A line that starts with "=" holds MySQL's outcome of the step above, and is left
out if that outcome is "ok". An error number is followed by the names of the objects that the error's message reveals.
A line that starts with "~" holds the name of an experiment (experiments.py) and MySQL's outcome of the step under it.
A line that starts with "#" is a comment.
"""
import dataclasses
import re
from typing import NamedTuple

# These are all the names that a case may use. The player removes these databases and accounts before each case.
ADMIN = "admin"  # This account holds all privileges, and no case changes them.
USERS = ("ann", "bob", "eve")
ROLES = ("role1", "role2")
SPARE_ACCOUNTS = ("zoe", "zoe@localhost")  # These do not exist when a case starts.
DATABASES = ("app_1", "appx1", "bank")  # As a pattern in a GRANT, the first name also matches the second.
SPARE_DATABASE = "app_2"
OBJECT_NAME = re.compile(r"\b(?:[tvfpge]\d|col_\w)\b")  # Matches a table, view, function, procedure, trigger, event or column.

OK, NO_ROWS, LOST, ENDLESS_EVENT = "ok", "no rows", "lost", "the event never ends"
NO_SUCH_TABLE = 1146
RECONNECT = "reconnect"
READS = re.compile(r"(USE \w+; )?(SELECT|SHOW|DESCRIBE|EXPLAIN|TABLE|WITH|CHECK|CHECKSUM|HANDLER|LOCK|USE)\b")
CALLS_PROGRAM = re.compile(r"\b[fpv]\d\b")


class Step(NamedTuple):
    account: str
    sql: str

    def __str__(self):
        return f"{self.account}: {self.sql}"

    @property
    def runs_event(self):
        """Whether the step creates an event that runs once, immediately."""
        return "AT CURRENT_TIMESTAMP" in self.sql

    @property
    def is_read_only(self):
        """Whether the step cannot change anything. A query of a view or a function may, because the function may write."""
        return bool(READS.match(self.sql)) and (self.sql.startswith("SHOW") or not CALLS_PROGRAM.search(self.sql))


class Retry(NamedTuple):
    """MySQL's outcome of a step under an experiment (experiments.py)."""
    experiment: str
    outcome: str


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    steps: tuple
    retries: dict = dataclasses.field(default_factory=dict)  # The recorded Retry of a step, by the step's index.

    def text(self, outcomes=None):
        lines = [f"case {self.name}"]
        for at, (step, outcome) in enumerate(zip(self.steps, outcomes or [OK] * len(self.steps))):
            lines += [str(step)] if outcome == OK else [str(step), f"= {outcome}"]
            if retry := self.retries.get(at):
                lines.append(f"~ {retry.experiment} {retry.outcome}")
        return "\n".join(lines) + "\n"

    def first_steps(self, count):
        return Case(self.name, self.steps[:count], self.retries)

    def without_steps(self, numbers):
        return Case(self.name, tuple(step for i, step in enumerate(self.steps) if i not in numbers))


def is_error(outcome):
    return outcome.startswith(("error", "login error"))


def agree(mysql, tessera):
    """Returns whether two outcomes count as equal. Tessera's error message may reveal fewer names than MySQL's, but no others."""
    return mysql == tessera or is_error(mysql) and is_error(tessera) and set(tessera.split()) <= set(mysql.split())


def states_may_differ(step, mysql, tessera):
    """Returns whether the servers may hold different data or grants after these outcomes of the step."""
    return not agree(mysql, tessera) and (step.runs_event or not step.is_read_only and is_error(mysql) != is_error(tessera))


def parse(text):
    """Yields each case with its recorded outcomes."""
    for block in re.split(r"^case ", text, flags=re.MULTILINE)[1:]:
        name, *lines = block.splitlines()
        steps, outcomes, retries = [], [], {}
        for line in lines:
            if line.startswith("= "):
                outcomes[-1] = line[2:]
            elif line.startswith("~ "):
                retries[len(steps) - 1] = Retry(*line[2:].split(" ", 1))
            elif match := re.match(r"(\w+): (.*)", line):
                steps.append(Step(*match.groups()))
                outcomes.append(OK)
        yield Case(name, tuple(steps), retries), outcomes
