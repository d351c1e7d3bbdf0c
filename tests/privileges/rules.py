"""The deliberate differences from MySQL. Each rule has a line with its name in docs/reference/mysql-privileges.md.

Only the rules from `temporary-tables` on let Tessera allow or show more. In all but the first and the last of these, MySQL
overlooks a grant that exists.
"""
import dataclasses
import re

from case import ADMIN, OK, Case, is_error

DATABASE_DENIED, ACCOUNT_DENIED, TABLE_DENIED, COLUMN_DENIED, NEEDS_PRIVILEGE, ROUTINE_DENIED = 1044, 1045, 1142, 1143, 1227, 1370
DENIALS = (DATABASE_DENIED, ACCOUNT_DENIED, TABLE_DENIED, COLUMN_DENIED, NEEDS_PRIVILEGE, ROUTINE_DENIED)
NO_SUCH_DATABASE, CANNOT_REOPEN, NOT_UPDATABLE, NO_SUCH_ROUTINE, NO_EXPLAIN, VIEW_INVALID = 1049, 1137, 1288, 1305, 1345, 1356
NAMED_TWICE, NO_SUCH_GRANT, WRONG_OBJECT, ACCOUNT_FAULT = 1066, 1147, 1347, 1396
UNWRITABLE = (NOT_UPDATABLE, 1348, 1393, 1394, 1395, 1471)  # the reasons why a view cannot be changed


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
        return bool(re.search(pattern, self.step.sql) or self.may_run_others and self.follows(rf"^(CREATE|PREPARE) .*({pattern})"))

    @property
    def may_run_others(self):
        return bool(re.search(r"\b[fp]\d\(|^(EXECUTE|INSERT|REPLACE|UPDATE|DELETE)", self.step.sql))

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


def names_of(error):
    """Returns the objects that the message names and the statement does not."""
    return set(error.split()[2:])


def rows_of(outcome):
    return set(outcome[5:].split(" ; ")) if outcome.startswith("rows ") else set()


def dropped_account(difference):
    """The step's account was dropped or renamed earlier in the case, and Tessera gives its session less than MySQL does."""
    has_lost_roles = "CURRENT_ROLE" in difference.step.sql and difference.tessera == difference.mysql.split("|")[0] + "|NONE"
    return (difference.is_stricter or has_lost_roles) and difference.follows(rf"(DROP USER|DROP ROLE|RENAME USER) {difference.step.account}\b")


def both_refuse(difference):
    """The statement fails on both servers, and Tessera's error tells the account nothing that MySQL withholds.

    Where MySQL denies access, this never excuses an error about the existence or the structure of an object."""
    mysql, tessera = number_of(difference.mysql), number_of(difference.tessera)
    if mysql is None or tessera is None:
        return False
    names_no_more = names_of(difference.tessera) <= names_of(difference.mysql)
    if mysql == VIEW_INVALID:  # It hides what the view contains, so Tessera may only deny access, or refuse to change the view.
        return names_no_more and tessera in (*DENIALS, *UNWRITABLE)
    if mysql not in DENIALS:
        return names_no_more or tessera in (*DENIALS, VIEW_INVALID) or mysql in UNWRITABLE and tessera in UNWRITABLE
    if tessera == VIEW_INVALID:  # It confirms the view, so MySQL must have looked into the view too.
        return names_no_more and (mysql in (COLUMN_DENIED, ROUTINE_DENIED) or bool(names_of(difference.mysql)))
    return names_no_more and tessera in DENIALS


def needs_select(difference):
    """MySQL accepts a weaker privilege on a table that the statement reads."""
    if (query := re.match(r"SELECT \* FROM (\S+)$", difference.step.sql)) and not is_error(difference.tessera):
        return not is_error(difference.mysql) and difference.follows(rf"EVENT .* UPDATE {query[1]} x JOIN \S+ y SET")  # shows the event's effect
    if number_of(difference.tessera) not in (TABLE_DENIED, COLUMN_DENIED, VIEW_INVALID, NO_EXPLAIN):
        return False
    if re.match(r"(CREATE|ALTER) .*VIEW", difference.step.sql):
        return difference.follows(r"GRANT (?!SELECT|CREATE VIEW|role)\w+ .*ON ")
    if difference.runs(r"(CHECKSUM|ANALYZE|OPTIMIZE) TABLE|CREATE TABLE \S+ LIKE|NATURAL JOIN|USING \(id"):
        return difference.follows(r"GRANT SELECT \(")
    return re.match(r"CHECK TABLE|HANDLER|EXPLAIN .*\.v\d", difference.step.sql) or difference.runs(r"JOIN \S+ y SET")


def revoke_beyond_columns(difference):
    revoke = re.match(r"REVOKE (\w+) ON (\S+) ", difference.step.sql)
    return revoke and number_of(difference.tessera) == TABLE_DENIED and difference.follows(rf"GRANT {revoke[1]} \(\S+ ON {re.escape(revoke[2])} ")


def unread_view_columns(difference):
    return (number_of(difference.tessera) == VIEW_INVALID and not is_error(difference.mysql) and difference.runs(r"FROM .*\.v\d")
            and difference.follows(r"GRANT SELECT \(\S+ ON \w+\.t\d|VIEW .*\.f\d\(\) AS col_a"))


def revoked_role(difference):
    """The account has lost a role. MySQL still lists it, and may choose another one of two grants on patterns."""
    account = difference.step.account
    if not difference.follows(rf"REVOKE role\d FROM {account}|DROP ROLE role"):
        return False
    if re.search("CURRENT_ROLE|ENABLED_ROLES", difference.step.sql):
        return difference.tessera.count("role") < difference.mysql.count("role")
    granted = "\n".join(step.sql for step in difference.case.steps[:difference.at])
    patterns = set(re.findall(rf"GRANT .* ON `(\S+)`\.\* TO {account}", granted))
    overlap = len({pattern[0] for pattern in patterns}) < len(patterns)
    is_denied = {number_of(difference.mysql), number_of(difference.tessera)} & {DATABASE_DENIED, TABLE_DENIED, ROUTINE_DENIED}
    return overlap and is_denied and difference.follows(rf"GRANT role\d TO {account}")


def trigger_rights_at_once(difference):
    """The statement fires a trigger that has run before, and a privilege was revoked in between."""
    is_repeated = any(step.sql == difference.step.sql for step in difference.case.steps[:difference.at])
    return (number_of(difference.tessera) == COLUMN_DENIED and difference.runs(r"^(INSERT|REPLACE|UPDATE|DELETE)")
            and difference.follows(r"TRIGGER .*(NEW|OLD)\.") and is_repeated and difference.follows(r"^(REVOKE|DROP ROLE)"))


def own_definer_roles(difference):
    """The account has activated roles, and runs a program of which it is the definer itself."""
    account = difference.step.account
    steps = difference.case.steps[:difference.at]
    is_definer = any(re.match(rf"CREATE (DEFINER = {account} {'|' if step.account == account else ''})(TRIGGER|PROCEDURE|FUNCTION)", step.sql) for step in steps)
    return (number_of(difference.tessera) in DENIALS and is_definer and difference.may_run_others
            and any(step.account == account and re.match("SET ROLE (ALL|role)", step.sql) for step in steps))


def password_in_procedure(difference):
    return difference.tessera == f"login error {ACCOUNT_DENIED}" and difference.follows(r"CREATE .*PROCEDURE .*(PASSWORD|IDENTIFIED BY) .*'\w")


def missing_account(difference):
    return difference.mysql == OK and number_of(difference.tessera) == ACCOUNT_FAULT and difference.runs("DEFAULT ROLE NONE")


def dropped_routine(difference):
    return number_of(difference.tessera) == NO_SUCH_ROUTINE and re.match("GRANT .* ON (FUNCTION|PROCEDURE)", difference.step.sql) and difference.follows("DROP DATABASE")


def temporary_tables(difference):
    """This is no matter of privileges: the statement names the session's own temporary table."""
    if view := re.match(r"ALTER VIEW \w+\.t\d .* FROM (\S+)", difference.step.sql):
        return number_of(difference.tessera) == WRONG_OBJECT and difference.follows(f"CREATE TEMPORARY TABLE {view[1]}")
    if number_of(difference.mysql) == number_of(difference.tessera) == CANNOT_REOPEN:
        return True
    if shown := re.match(r"SHOW COLUMNS FROM (\S+)", difference.step.sql):
        own = f"CREATE TEMPORARY TABLE {shown[1]} "
        return not is_error(difference.mysql) and any(step.account == difference.step.account and step.sql.startswith(own) and outcome == OK
                                                      for step, outcome in zip(difference.case.steps[:difference.at], difference.history))
    table = re.match(r"(?:UPDATE|ALTER TABLE|CREATE TABLE) (\S+)", difference.step.sql)
    is_refused = number_of(difference.mysql) in (CANNOT_REOPEN, NO_SUCH_DATABASE, NAMED_TWICE)
    return is_refused and table and difference.follows(f"CREATE TEMPORARY TABLE {table[1]}")


def grant_option_alone(difference):
    return (number_of(difference.tessera) == DATABASE_DENIED and re.match("USE|SHOW", difference.step.sql) and difference.follows(r"GRANT role")
            and difference.follows(r"\.\* TO \w+ WITH GRANT OPTION") and difference.follows(r"REVOKE .* ON \S+\.\* "))


def update_semantics(difference):
    """This is no matter of privileges, but the generator makes such statements."""
    if number_of(difference.tessera) == NOT_UPDATABLE:
        return difference.runs(r"UPDATE \S+\.v\d |, \S+\.v\d y SET") and difference.follows(r"VIEW .* FROM ((\S+) y\) AS col_b FROM \2|\S+\.v\d x JOIN|\S+ x JOIN \S+\.v\d)")
    return (difference.step.sql == "SELECT @result" and difference.follows(r"^UPDATE (\S+) x, \1 y")
            and difference.follows(r"TRIGGER .* SET @result = OLD"))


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


def reader_with_roles(difference):
    """MySQL checks the columns in a condition of a definer's view against the reader, who has a role, instead of the definer."""
    names_inner_table = number_of(difference.mysql) == COLUMN_DENIED and any(name[0] == "t" for name in names_of(difference.mysql))
    condition = "JOIN" if names_inner_table else "WHERE" if number_of(difference.mysql) == VIEW_INVALID else None
    return (condition and difference.follows(rf"GRANT role\d TO {difference.step.account}")
            and difference.runs(r"\.v\d") and difference.follows(rf"^CREATE (?!.*INVOKER).*VIEW .* {condition} "))


def patterns_in_programs(difference):
    """A definer with default roles holds a grant on a pattern, and its routine or event lies in a database that may match."""
    steps = difference.case.steps[:difference.at]
    for step in steps:
        program = re.match(r"CREATE (?:DEFINER = (\w+) )?(EVENT|PROCEDURE|FUNCTION) (\w+)\.(\w+)(?!.*INVOKER)", step.sql)
        if not program:
            continue
        definer, kind, database, name = program[1] or step.account, *program.groups()[1:]
        patterns = re.findall(rf"ON `(\S+)`\.\* TO (?:{definer}|role)", "\n".join(other.sql for other in steps))
        if not difference.follows(f"DEFAULT ROLE ALL TO {definer}") or not any(one != database and one[0] == database[0] for one in patterns):
            continue
        if kind == "EVENT":  # Its effect shows only in a later query of a table that it names.
            query = re.match(r"SELECT \* FROM (\S+)$", difference.step.sql)
            if query and query[1] in step.sql and not is_error(difference.mysql) and not is_error(difference.tessera):
                return True
        elif number_of(difference.mysql) in DENIALS and f"{database}.{name}(" in difference.step.sql:
            return True
    return False


def routines_with_roles(difference):
    shows_routines_or_databases = r"information_schema\.(ROUTINES|PARAMETERS|SCHEMATA)|^(USE|SHOW (DATABASES|FULL TABLES|TRIGGERS|CREATE (DATABASE|FUNCTION|PROCEDURE)))"
    shows_more = re.search(shows_routines_or_databases, difference.step.sql) and not difference.is_stricter
    enters_database = number_of(difference.mysql) == DATABASE_DENIED and re.search(r"^(USE|SHOW)|\b[fp]\d\(", difference.step.sql)
    return ((shows_more or enters_database) and difference.follows(r"GRANT role")
            and difference.follows(rf"GRANT .* ON (FUNCTION|PROCEDURE) \S+ TO (role|{difference.step.account})|^CREATE (FUNCTION|PROCEDURE)"))


def revoke_references(difference):
    revoke = re.match(r"REVOKE REFERENCES ON (\S+) ", difference.step.sql)
    return revoke and number_of(difference.mysql) == NO_SUCH_GRANT and difference.follows(rf"GRANT REFERENCES \(\S+ ON {re.escape(revoke[1])} ")


def grant_on_invalid_view(difference):
    mysql = number_of(difference.mysql)
    is_invalid = mysql == VIEW_INVALID or mysql == COLUMN_DENIED and difference.step.account == ADMIN
    return is_invalid and re.match(r"GRANT \w+ \(\S+ ON \w+\.v", difference.step.sql)


RULES = {
    "dropped-account": dropped_account,
    "both-refuse": both_refuse,
    "needs-select": needs_select,
    "revoke-beyond-columns": revoke_beyond_columns,
    "unread-view-columns": unread_view_columns,
    "trigger-rights-at-once": trigger_rights_at_once,
    "own-definer-roles": own_definer_roles,
    "password-in-procedure": password_in_procedure,
    "missing-account": missing_account,
    "dropped-routine": dropped_routine,
    "grant-option-alone": grant_option_alone,
    "update-semantics": update_semantics,
    "locks-through-views": locks_through_views,
    "nested-system-user": nested_system_user,
    "temporary-tables": temporary_tables,
    "revoked-role": revoked_role,
    "mixed-levels": mixed_levels,
    "reader-hides-columns": reader_hides_columns,
    "reader-with-roles": reader_with_roles,
    "patterns-in-programs": patterns_in_programs,
    "routines-with-roles": routines_with_roles,
    "revoke-references": revoke_references,
    "grant-on-invalid-view": grant_on_invalid_view,
}


def rule_for(difference):
    """Returns the name of the rule that excuses the difference, or None."""
    return next((name for name, applies in RULES.items() if applies(difference)), None)
