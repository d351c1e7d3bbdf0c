"""The deliberate differences from MySQL. Each rule has a line with its name in docs/MYSQL.md.

No rule excuses a statement that Tessera allows and MySQL denies for lack of a privilege, or a row that only Tessera shows.
"""
import dataclasses
import re

from case import OK, Case, is_error


@dataclasses.dataclass
class Difference:
    """A step with two outcomes."""
    case: Case
    at: int
    history: list  # MySQL's outcomes of all steps
    tessera: str

    def __post_init__(self):
        self.step, self.mysql = self.case.steps[self.at], self.history[self.at]

    @property
    def kind(self):
        """The same fault has the same kind in most cases, so a run reports each kind once and the shrinker preserves it."""
        def summary(outcome):
            return " ".join(outcome.split()[:3 if outcome.startswith("login") else 2]) if is_error(outcome) else re.sub("^rows .*", "rows", outcome)

        view = re.search(r"information_schema\.\w+", self.step.sql)
        statement = view[0] if view else re.match(r"(SHOW CREATE|SHOW|CREATE|ALTER|DROP|SET)? ?\w*", re.sub(r"(DEFINER|ALGORITHM) = \w+ |SQL SECURITY \w+ ", "", self.step.sql))[0]
        return f"{statement}: {summary(self.mysql)} on MySQL, {summary(self.tessera)} on Tessera"

    @property
    def is_stricter(self):
        """Whether Tessera has refused the statement, or has shown only a part of MySQL's rows."""
        return is_error(self.tessera) or self.tessera == "no rows" or rows_of(self.tessera) < rows_of(self.mysql) and self.tessera != OK

    @property
    def parts_histories(self):
        """Whether the servers may hold different data or grants from here on."""
        return not self.step.is_read_only and is_error(self.mysql) != is_error(self.tessera)


def rows_of(outcome):
    return set(outcome[5:].split(" ; ")) if outcome.startswith("rows ") else set()


def dropped_account(difference):
    """The step's account was dropped or renamed earlier in the case, and Tessera gives its session less than MySQL does."""
    ends_account = re.compile(rf"(DROP USER|DROP ROLE|RENAME USER) {difference.step.account}\b")
    earlier = zip(difference.case.steps[:difference.at], difference.history)
    return difference.is_stricter and any(ends_account.search(step.sql) and outcome == OK for step, outcome in earlier)


RULES = {
    "dropped-account": dropped_account,
}


def rule_for(difference):
    """Returns the name of the rule that excuses the difference, or None."""
    return next((name for name, applies in RULES.items() if applies(difference)), None)
