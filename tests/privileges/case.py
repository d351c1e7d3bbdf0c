"""Cases, their outcomes, and the text format of both.

    case 17
    admin: GRANT SELECT (a) ON bank.t1 TO ann
    ann: SELECT a FROM bank.t1
    = rows 11 ; 12
    ann: SELECT * FROM bank.t1
    = error 1142

A step names the account that sends it. A line with "=" is MySQL's recorded outcome of the step above; "ok" is left out.
An error is followed by the names of the objects that its message reveals. Lines that start with "#" are comments.
"""
import dataclasses
import re
from typing import NamedTuple

# Every name that a case may use. The player removes these databases and accounts before each case.
ADMIN = "admin"  # holds all privileges, and no case changes it
USERS = ("ann", "bob", "eve")
ROLES = ("role1", "role2")
SPARE_ACCOUNTS = ("zoe", "zoe@localhost")  # do not exist at the start
DATABASES = ("app_1", "appx1", "bank")  # the first name, read as a pattern, also matches the second
SPARE_DATABASE = "app_2"
OBJECT_NAME = re.compile(r"\b(?:[tvfpge]\d|col_\w)\b")  # tables, views, functions, procedures, triggers, events, columns

OK, LOST = "ok", "lost"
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
    def is_read_only(self):
        """A view or a function may write, so a query that names one does not count."""
        return bool(READS.match(self.sql)) and (self.sql.startswith("SHOW") or not CALLS_PROGRAM.search(self.sql))


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    steps: tuple

    def text(self, outcomes=None):
        lines = [f"case {self.name}"]
        for step, outcome in zip(self.steps, outcomes or [OK] * len(self.steps)):
            lines += [str(step)] if outcome == OK else [str(step), f"= {outcome}"]
        return "\n".join(lines) + "\n"

    def without_steps(self, numbers):
        return Case(self.name, tuple(step for i, step in enumerate(self.steps) if i not in numbers))


def is_error(outcome):
    return outcome.startswith(("error", "login error"))


def parse(text):
    """Yields each case with its recorded outcomes."""
    for block in re.split(r"^case ", text, flags=re.MULTILINE)[1:]:
        name, *lines = block.splitlines()
        steps, outcomes = [], []
        for line in lines:
            if line.startswith("= "):
                outcomes[-1] = line[2:]
            elif match := re.match(r"(\w+): (.*)", line):
                steps.append(Step(*match.groups()))
                outcomes.append(OK)
        yield Case(name, tuple(steps)), outcomes
