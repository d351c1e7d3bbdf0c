"""The deliberate differences from MySQL. Each rule has a line with its name in docs/MYSQL.md.

Only the last four let Tessera allow or show more. In three of them MySQL overlooks a grant that exists.
"""
import dataclasses
import re

from case import NO_SUCH_TABLE, OK, Case, is_error

DATABASE_DENIED, TABLE_DENIED, COLUMN_DENIED, VIEW_INVALID = 1044, 1142, 1143, 1356
DENIALS = (DATABASE_DENIED, TABLE_DENIED, COLUMN_DENIED, VIEW_INVALID, 1045, 1227, 1370)  # the last: account, global privilege, routine
NO_SUCH_DATABASE, NEEDS_PRIVILEGE, NOT_UPDATABLE, NO_EXPLAIN = 1049, 1227, 1288, 1345
UNWRITABLE = (NOT_UPDATABLE, 1348, 1393, 1394, 1395, 1471)  # the reasons why a view cannot be changed
NO_SUCH_OBJECT = (NO_SUCH_TABLE, 1305, 1360, 1539)  # the last: routine, trigger, event


@dataclasses.dataclass
class Difference:
    """A step with two outcomes."""
    case: Case
    at: int
    history: list  # MySQL's outcomes of all steps
    tessera: str

    def __post_init__(self):
        self.step, self.mysql = self.case.steps[self.at], self.history[self.at]

    def follows(self, pattern):
        """Whether an earlier step that matches the pattern has succeeded."""
        return any(re.search(pattern, step.sql) and outcome == OK for step, outcome in zip(self.case.steps[:self.at], self.history))

    def runs(self, pattern):
        """Whether the step matches the pattern, or may run a stored or prepared statement that does."""
        may_run_others = re.search(r"\b[fp]\d\(|^(EXECUTE|INSERT|REPLACE|UPDATE|DELETE)", self.step.sql)
        return bool(re.search(pattern, self.step.sql) or may_run_others and self.follows(rf"^(CREATE|PREPARE) .*({pattern})"))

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


def number_of(outcome):
    return int(outcome.split()[1]) if outcome.startswith("error") else None


def rows_of(outcome):
    return set(outcome[5:].split(" ; ")) if outcome.startswith("rows ") else set()


def dropped_account(difference):
    """The step's account was dropped or renamed earlier in the case, and Tessera gives its session less than MySQL does."""
    return difference.is_stricter and difference.follows(rf"(DROP USER|DROP ROLE|RENAME USER) {difference.step.account}\b")


def denial_first(difference):
    """The statement fails on both servers. MySQL reports another of its faults before it looks at the privileges."""
    return number_of(difference.tessera) in DENIALS and number_of(difference.mysql) not in (None, *DENIALS)


def needs_select(difference):
    """MySQL accepts a weaker privilege on a table that the statement reads, or names a column in its denial."""
    return (number_of(difference.tessera) in (TABLE_DENIED, COLUMN_DENIED, VIEW_INVALID, NO_EXPLAIN)
            and (re.match(r"CHECK TABLE|HANDLER|EXPLAIN .*\.v\d", difference.step.sql) or difference.runs(r"JOIN \S+ y SET")
                 or re.match(r"(CREATE|ALTER) .*VIEW", difference.step.sql) and number_of(difference.mysql) == COLUMN_DENIED))


def missing_database(difference):
    numbers = {number_of(difference.mysql), number_of(difference.tessera)}
    return NO_SUCH_DATABASE in numbers and numbers <= {NO_SUCH_DATABASE, *NO_SUCH_OBJECT}


def missing_before_write(difference):
    """Tessera has checked another privilege on the table before it reports the missing table, so the error reveals nothing."""
    return (number_of(difference.mysql) == TABLE_DENIED and number_of(difference.tessera) in (NO_SUCH_TABLE, NOT_UPDATABLE)
            and difference.runs(r"FOR UPDATE|ON DUPLICATE|DELETE \S+ FROM"))


def joined_update(difference):
    return (number_of(difference.mysql) in DENIALS and number_of(difference.tessera) in DENIALS
            and difference.runs(r"UPDATE \S+ x(,| JOIN)"))


def unwritable_view(difference):
    return number_of(difference.mysql) in UNWRITABLE and number_of(difference.tessera) in UNWRITABLE


def locks_through_views(difference):
    return number_of(difference.tessera) == VIEW_INVALID and not is_error(difference.mysql) and difference.runs(r"\.v\d FOR UPDATE")


def nested_system_user(difference):
    return (number_of(difference.tessera) == NEEDS_PRIVILEGE and difference.runs(r"DEFAULT ROLE role|GRANT \w+ TO|REVOKE \w+ FROM")
            and difference.follows(r"GRANT SYSTEM_USER") and difference.follows(r"GRANT \w+ TO"))


def mixed_levels(difference):
    """MySQL does not look at the grants on a table if wider grants cover the change itself, and then finds no SELECT on a column."""
    return (number_of(difference.mysql) == COLUMN_DENIED and difference.follows(r"GRANT (INSERT|UPDATE|DELETE) ON \S+\.\* ")
            and difference.follows(r"GRANT (SELECT|UPDATE|ALL) (\S+ )?ON \w+\.\w+ "))


def reader_hides_columns(difference):
    """The reader of a view has a grant on a table of which the definer may read only some columns."""
    tables = re.findall(r"GRANT SELECT \(\S+ ON (\S+)", "\n".join(step.sql for step in difference.case.steps[:difference.at]))
    return number_of(difference.mysql) == VIEW_INVALID and any(difference.follows(rf"GRANT .* ON {table} TO {difference.step.account}") for table in tables)


def routines_with_roles(difference):
    shows_routines_or_databases = r"information_schema\.(ROUTINES|PARAMETERS|SCHEMATA)|^(USE|SHOW (DATABASES|FULL TABLES|TRIGGERS|CREATE (DATABASE|FUNCTION|PROCEDURE)))"
    shows_more = re.search(shows_routines_or_databases, difference.step.sql) and not difference.is_stricter
    enters_database = number_of(difference.mysql) == DATABASE_DENIED and re.search(r"^(USE|SHOW)|\b[fp]\d\(", difference.step.sql)
    return ((shows_more or enters_database) and difference.follows(r"GRANT role")
            and difference.follows(rf"GRANT .* ON (FUNCTION|PROCEDURE) \S+ TO (role|{difference.step.account})"))


def grant_on_invalid_view(difference):
    return number_of(difference.mysql) == VIEW_INVALID and re.match(r"GRANT \w+ \(", difference.step.sql)


RULES = {
    "dropped-account": dropped_account,
    "denial-first": denial_first,
    "needs-select": needs_select,
    "missing-database": missing_database,
    "missing-before-write": missing_before_write,
    "joined-update": joined_update,
    "unwritable-view": unwritable_view,
    "locks-through-views": locks_through_views,
    "nested-system-user": nested_system_user,
    "mixed-levels": mixed_levels,
    "reader-hides-columns": reader_hides_columns,
    "routines-with-roles": routines_with_roles,
    "grant-on-invalid-view": grant_on_invalid_view,
}


def rule_for(difference):
    """Returns the name of the rule that excuses the difference, or None."""
    return next((name for name, applies in RULES.items() if applies(difference)), None)
